//! Entries of the official MCP registry: one `server.json`, a list of them, or a page of the registry's API, in the form of
//! any published schema.
//!
//! Members that decide how a server runs must be valid. Any other invalid member is left out, with a note.

use serde_json::{Map, Value};
use troupe_protocol::server::{Fault, FieldError, OfficialStatus, ServerJson};

use super::super::error::RegistryError;
use super::{ImportItem, ParsedImport, legacy_registry};
use crate::draft::derive::{self, SuppliedValues};

/// Members that only inform people.
const INFORMATIVE: [&str; 6] = ["$schema", "title", "websiteUrl", "repository", "icons", "_meta"];
/// Where the registry keeps what it says of an entry itself, since September 2025 and before.
pub(super) const REGISTRY_META: [&str; 2] = [
    "io.modelcontextprotocol.registry/official",
    "x-io.modelcontextprotocol.registry",
];

pub(super) fn read(content: Value) -> Result<ParsedImport, RegistryError> {
    let (entries, is_single) = match content {
        Value::Array(entries) => (entries, false),
        Value::Object(mut object) => match object.remove("servers") {
            Some(Value::Array(entries)) => (entries, false),
            Some(_) => return Err(RegistryError::import("the field `servers` must be a list")),
            None => (vec![Value::Object(object)], true),
        },
        _ => {
            return Err(RegistryError::import(
                "the file must contain a server.json document, a list of such documents, or {\"servers\": […]}",
            ));
        }
    };
    let mut read = ParsedImport::default();
    for (index, entry) in entries.into_iter().enumerate() {
        let status = status_of(&entry);
        let manifest = unwrapped(entry);
        let name = manifest["name"].as_str().unwrap_or_default().to_owned();
        let item = match status.as_deref() {
            Some("deleted") => Err("the registry has deleted this entry".to_owned()),
            _ if legacy_registry::is_entry(&manifest) => legacy_registry::convert_item(index, manifest),
            _ => item(index, manifest, is_single),
        };
        let item = item.map(|item| with_status(item, status.as_deref()));
        read.push_result(index, &name, item);
    }
    Ok(read)
}

/// A page of the registry's API wraps each manifest.
pub(super) fn unwrapped(mut entry: Value) -> Value {
    let manifest = entry
        .get_mut("server")
        .filter(|server| server.is_object())
        .map(Value::take);
    manifest.unwrap_or(entry)
}

/// What the registry says of an entry: `active`, `deprecated` or `deleted`.
pub(super) fn status_of(entry: &Value) -> Option<String> {
    let manifest = entry.get("server").filter(|server| server.is_object());
    let places = [Some(entry), manifest].into_iter().flatten();
    let statuses = places.flat_map(|place| {
        let metas = REGISTRY_META
            .iter()
            .flat_map(move |key| [place["_meta"].get(*key), place.get(*key)]);
        metas
            .chain([Some(place)])
            .flatten()
            .filter_map(|meta| meta["status"].as_str())
    });
    let statuses: Vec<&str> = statuses.collect();
    let is_gone = statuses.contains(&"deleted");
    let status = if is_gone {
        Some(&"deleted")
    } else {
        statuses.first()
    };
    status.map(|status| (*status).to_owned())
}

fn with_status(mut item: ImportItem, status: Option<&str>) -> ImportItem {
    if status == Some("deprecated") {
        item.status = OfficialStatus::Deprecated;
        item.notes
            .push("the registry marks this server as deprecated; look for a successor".to_owned());
    }
    item
}

pub(super) fn item(index: usize, manifest: Value, is_single: bool) -> Result<ImportItem, String> {
    let mut manifest = in_current_form(manifest);
    let unnamed = without_unnamed(&mut manifest);
    let (manifest, mut notes) = lenient(manifest)?;
    notes.extend(unnamed);
    for (index, package) in manifest.packages.iter().enumerate() {
        let unknown = package
            .extra
            .keys()
            .map(|member| format!("packages[{index}].{member}"));
        notes.extend(unknown.map(|member| format!("the field `{member}` is unknown and has no effect")));
    }
    let is_reachable = !(manifest.packages.is_empty() && manifest.remotes.is_empty());
    let mut item = from_manifest(index, manifest, is_single);
    if item.transport.is_none() {
        if is_single && is_reachable {
            return Err(item.notes.join("; "));
        }
        if !is_reachable {
            notes.push(
                "the entry has neither packages nor remotes, so the server cannot be started".to_owned(),
            );
        }
    }
    item.notes.splice(0..0, notes);
    Ok(item)
}

/// Reads a manifest without its invalid informative members.
fn lenient(mut value: Value) -> Result<(ServerJson, Vec<String>), String> {
    let mut notes = Vec::new();
    if let Value::Object(members) = &mut value
        && !members.get("description").is_some_and(Value::is_string)
    {
        members.insert("description".to_owned(), Value::from(""));
    }
    loop {
        let read = ServerJson::from_value(value.clone());
        let fault = match &read {
            Ok(manifest) => {
                let mut faults = manifest.faults().into_iter();
                faults.find(|fault| is_informative(fault) && !is_cut_later(fault))
            }
            Err(fault) => Some(fault.clone()).filter(is_informative),
        };
        let (Some(fault), Value::Object(members)) = (fault, &mut value) else {
            return read
                .map(|manifest| (manifest, notes))
                .map_err(|fault| fault.to_string());
        };
        let member = member_of(&fault).to_owned();
        if members.shift_remove(&member).is_none() {
            return read
                .map(|manifest| (manifest, notes))
                .map_err(|fault| fault.to_string());
        }
        notes.push(format!(
            "`{member}` is left out, because `{}` {}",
            fault.field, fault.detail
        ));
    }
}

/// The member of the manifest in which a fault is.
fn member_of(fault: &FieldError) -> &str {
    fault.field.split(['.', '[']).next().unwrap_or_default()
}

/// Long titles are cut, and line breaks in them replaced, when the entry is checked.
fn is_cut_later(fault: &FieldError) -> bool {
    member_of(fault) == "title" && fault.fault != Fault::Empty
}

fn is_informative(fault: &FieldError) -> bool {
    INFORMATIVE.contains(&member_of(fault))
}

/// Converts the forms of 2025: names with underscores (until September), and transports without a type.
fn in_current_form(mut manifest: Value) -> Value {
    let Some(members) = manifest.as_object_mut() else {
        return manifest;
    };
    camel_case(members, &["website_url"]);
    // The registry writes an empty repository where there is none.
    let is_blank = |value: &Value| value.is_null() || value == "";
    let repository = members.get("repository").and_then(Value::as_object);
    if repository.is_some_and(|repository| repository.values().all(is_blank)) {
        members.shift_remove("repository");
    }
    for remote in entries_of(members, "remotes") {
        camel_case(remote, &["transport_type"]);
        if let Some(kind) = remote.shift_remove("transportType") {
            remote.entry("type").or_insert(kind);
        }
        current_transport(remote);
        entries_of(remote, "headers").for_each(current_input);
    }
    for package in entries_of(members, "packages") {
        camel_case(
            package,
            &[
                "registry_type",
                "registry_base_url",
                "file_sha256",
                "runtime_hint",
                "runtime_arguments",
                "package_arguments",
                "environment_variables",
            ],
        );
        let transport = package
            .entry("transport")
            .or_insert_with(|| serde_json::json!({"type": "stdio"}));
        if let Some(transport) = transport.as_object_mut() {
            current_transport(transport);
        }
        // An empty text stands for none.
        for member in ["version", "registryBaseUrl", "fileSha256", "runtimeHint"] {
            if package.get(member).and_then(Value::as_str) == Some("") {
                package.shift_remove(member);
            }
        }
        for list in ["runtimeArguments", "packageArguments", "environmentVariables"] {
            entries_of(package, list).for_each(current_input);
        }
    }
    manifest
}

/// Removes variables and headers without a name, which nothing can receive.
fn without_unnamed(manifest: &mut Value) -> Vec<String> {
    let mut notes = Vec::new();
    let Some(members) = manifest.as_object_mut() else {
        return notes;
    };
    for (list, inputs) in [("packages", "environmentVariables"), ("remotes", "headers")] {
        for (index, entry) in entries_of(members, list).enumerate() {
            let Some(inputs_here) = entry.get_mut(inputs).and_then(Value::as_array_mut) else {
                continue;
            };
            let count = inputs_here.len();
            inputs_here.retain(|input| input["name"].as_str().is_some_and(|name| !name.trim().is_empty()));
            if inputs_here.len() < count {
                notes.push(format!(
                    "entries without a name in `{list}[{index}].{inputs}` are left out"
                ));
            }
        }
    }
    notes
}

fn current_input(input: &mut Map<String, Value>) {
    camel_case(input, &["is_required", "is_secret", "is_repeated", "value_hint"]);
}

fn current_transport(transport: &mut Map<String, Value>) {
    let kind = transport.get("type").and_then(Value::as_str);
    if matches!(
        kind,
        Some("http" | "streamable" | "streamable_http" | "streamableHttp")
    ) {
        transport.insert("type".to_owned(), Value::from("streamable-http"));
    }
}

fn entries_of<'a>(
    object: &'a mut Map<String, Value>,
    list: &str,
) -> impl Iterator<Item = &'a mut Map<String, Value>> {
    let entries = object.get_mut(list).and_then(Value::as_array_mut);
    entries.into_iter().flatten().filter_map(Value::as_object_mut)
}

/// Renames members, as `is_required` to `isRequired`.
fn camel_case(object: &mut Map<String, Value>, members: &[&str]) {
    for member in members {
        let Some(value) = object.shift_remove(*member) else {
            continue;
        };
        let mut words = member.split('_');
        let mut name = words.next().unwrap_or_default().to_owned();
        for word in words {
            name.extend(word.chars().take(1).map(|c| c.to_ascii_uppercase()));
            name.extend(word.chars().skip(1));
        }
        object.entry(name).or_insert(value);
    }
}

/// The entry of a manifest, reached as the manifest says.
pub(super) fn from_manifest(index: usize, manifest: ServerJson, enabled: bool) -> ImportItem {
    let derived = derive::transport(&manifest, &SuppliedValues::default());
    ImportItem {
        index,
        name_hints: name_hints(&manifest.name),
        manifest,
        status: OfficialStatus::Active,
        transport: derived.transport,
        missing: derived.missing,
        shares_values: false,
        enabled,
        labels: Vec::new(),
        tool_rules: None,
        originals: Map::new(),
        notes: derived.unusable.iter().map(ToString::to_string).collect(),
    }
}

/// For `io.github.user/weather`: `weather`, `user-weather`, `io.github.user-weather`.
pub(crate) fn name_hints(manifest_name: &str) -> Vec<String> {
    let (namespace, short) = manifest_name.rsplit_once('/').unwrap_or(("", manifest_name));
    let owner = namespace.rsplit('.').next().unwrap_or_default();
    vec![
        short.to_owned(),
        format!("{owner}-{short}"),
        format!("{namespace}-{short}"),
    ]
}
