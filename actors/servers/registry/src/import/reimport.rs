//! Compares a server with its entry in a client's file that is imported again. Pure.
//!
//! An import marks the manifest of a server, and records the names of the variables and headers of the entry. The next import
//! uses the names to tell values that were removed from the file from values that an administrator has added in Troupe. The mark also
//! names the file, because the files of different projects use the same names for their servers.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use sha2::{Digest, Sha256};
use troupe_outbound::runner::PackageRunner;
use troupe_protocol::access::SecretTemplate;
use troupe_protocol::server::manifest::{
    META_IMPORTED, META_IMPORTED_FILE, META_IMPORTED_PACKAGE, META_IMPORTED_VALUES,
};
use troupe_protocol::server::{Operation, RawJson, ServerJson, Transport};
use url::Url;

use super::super::draft::{DraftTransport, DraftValue, LOCAL_NAMESPACE};
use super::super::record::ServerRecord;
use crate::recipe::RecipeNeeds;

/// Where a registered server is from, as an import sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ServerSource {
    SameFile,
    OtherFile,
    /// Its import or the present one names no file.
    UnknownFile,
    Manual,
}

impl ServerSource {
    /// `file` is the digest of the file that is being imported.
    pub fn of(record: &ServerRecord, file: Option<&str>) -> Self {
        let mut versions = record.versions.iter();
        if !versions.any(|version| version.manifest.meta.contains_key(META_IMPORTED)) {
            return Self::Manual;
        }
        let latest = record.latest();
        let stored = latest.and_then(|latest| latest.manifest.meta.get(META_IMPORTED_FILE));
        match stored.zip(file) {
            Some((stored, file)) if stored.to_value() == file => Self::SameFile,
            Some(_) => Self::OtherFile,
            None => Self::UnknownFile,
        }
    }

    /// Why the import must not change the server unasked.
    pub fn objection(self) -> Option<&'static str> {
        match self {
            Self::SameFile => None,
            Self::OtherFile => Some("was imported from another file"),
            Self::UnknownFile => Some("is not known to be from this file"),
            Self::Manual => Some("was added manually"),
        }
    }
}

/// Manifests are shown and exported, and a path or URL may be private.
pub(super) fn file_digest(file: &str) -> Option<String> {
    (!file.is_empty()).then(|| hex::encode(&Sha256::digest(file)[..16]))
}

/// Whether a manifest is from the registry API of a Troupe node, which lists a server with the address at that node.
pub(super) fn is_listed_by_troupe(manifest: &ServerJson) -> bool {
    let path = format!("/mcp/servers/{}", manifest.short_name());
    manifest.name.starts_with(LOCAL_NAMESPACE)
        && manifest.packages.is_empty()
        && matches!(manifest.remotes.as_slice(), [only] if only.url.ends_with(&path))
}

/// Marks a manifest as imported from an entry that has variables or headers with these names, in the file with this digest.
pub(super) fn mark_imported(manifest: &mut ServerJson, value_names: &[String], file: Option<&str>) {
    match file {
        Some(file) => {
            let file = RawJson::from_value(&json!(file));
            manifest.meta.insert(META_IMPORTED_FILE.to_owned(), file)
        }
        None => manifest.meta.remove(META_IMPORTED_FILE),
    };
    let mark = || RawJson::from_value(&json!({}));
    manifest.meta.entry(META_IMPORTED.to_owned()).or_insert_with(mark);
    let names = RawJson::from_value(&json!(value_names));
    manifest.meta.insert(META_IMPORTED_VALUES.to_owned(), names);
}

/// The names of the variables or headers of an entry.
pub(super) fn value_names(entry: &mut Option<DraftTransport>) -> Vec<String> {
    let values = entry.iter_mut().flat_map(|entry| entry.values_mut().keys());
    values.cloned().collect()
}

/// Adds the variables and headers that an administrator has set in Troupe to an entry. They may be credentials, so an entry that
/// now names another program, image or host does not get them.
pub(super) fn keep_added_values(entry: &mut DraftTransport, record: &ServerRecord) {
    let imported = record
        .latest()
        .and_then(|latest| latest.manifest.meta.get(META_IMPORTED_VALUES));
    let Some(imported) = imported else {
        return;
    };
    let Some(before) = &record.operation.transport else {
        return;
    };
    if !has_same_recipient(entry, before) {
        return;
    }
    let imported: Vec<String> = serde_json::from_value(imported.to_value()).unwrap_or_default();
    let values = entry.values_mut();
    for (name, template) in before.templates() {
        let is_name = |other: &String| other.eq_ignore_ascii_case(name);
        if !imported.iter().any(is_name) && !values.keys().any(is_name) {
            values.insert(name.to_owned(), DraftValue::Keep(template.clone()));
        }
    }
}

/// Appends the arguments that an earlier import has taken from the recipe, unless the entry now decides otherwise.
pub(super) fn keep_recipe_arguments(
    entry: &mut Option<DraftTransport>,
    recipe: &RecipeNeeds,
    stored: &Operation,
) {
    if let Some(DraftTransport::Stdio { args, .. }) = entry
        && let Some(stored) = PackageRunner::of_transport(stored.transport.as_ref())
    {
        args.extend(recipe.arguments_kept_from(&stored.args));
    }
}

/// Gives an entry the version of an upgrade, if it names the package as it did before. Returns that package.
pub(super) fn keep_upgraded_package(
    entry: &mut Option<DraftTransport>,
    record: &ServerRecord,
) -> Option<String> {
    let Some(DraftTransport::Stdio { command, args, .. }) = entry else {
        return None;
    };
    let imported = record
        .latest()?
        .manifest
        .meta
        .get(META_IMPORTED_PACKAGE)?
        .to_value();
    let runner = PackageRunner::of(command, args)?;
    let stored = PackageRunner::of_transport(record.operation.transport.as_ref())?;
    let package = stored.packages.first()?;
    let is_same_name = runner.registry_package() == stored.registry_package();
    if imported != *runner.packages.first()? || imported == *package || !is_same_name {
        return None;
    }
    *args = runner.args_with_package(args, package)?;
    Some(package.clone())
}

/// Whether the same program or origin receives the values.
fn has_same_recipient(entry: &DraftTransport, before: &Transport) -> bool {
    let origin = |url: &str| Url::parse(url).ok().map(|url| url.origin());
    match (entry, before) {
        (
            DraftTransport::Stdio { command, args, .. },
            Transport::Stdio {
                command: old_command,
                args: old_args,
                ..
            },
        ) => command == old_command && operands(args) == operands(old_args),
        (
            DraftTransport::StreamableHttp { url, .. } | DraftTransport::Sse { url, .. },
            Transport::StreamableHttp { url: old_url, .. } | Transport::Sse { url: old_url, .. },
        ) => url == old_url || origin(url).is_some_and(|new| Some(new) == origin(old_url)),
        _ => false,
    }
}

/// The arguments that are no options, without the versions of packages.
fn operands(args: &[String]) -> Vec<&str> {
    let words = args.iter().filter(|arg| !arg.starts_with('-'));
    let without_version = words.map(
        |word| match word.rsplit_once("==").or_else(|| word.rsplit_once('@')) {
            Some((name, version))
                if version == "latest" || version.starts_with(|c: char| c.is_ascii_digit()) =>
            {
                name
            }
            _ => word,
        },
    );
    without_version.collect()
}

/// The members in which two transports differ.
pub(super) fn differences(before: Option<&Transport>, after: &Transport) -> Vec<String> {
    let mut members = Vec::new();
    let mut compare = |member: &str, is_same: bool| {
        if !is_same {
            members.push(member.to_owned());
        }
    };
    match (before, after) {
        (
            Some(Transport::Stdio {
                command, args, cwd, ..
            }),
            Transport::Stdio {
                command: new_command,
                args: new_args,
                cwd: new_cwd,
                ..
            },
        ) => {
            compare("command", command == new_command);
            compare("args", args == new_args);
            compare("cwd", cwd == new_cwd);
        }
        (
            Some(Transport::StreamableHttp { url, .. } | Transport::Sse { url, .. }),
            Transport::StreamableHttp { url: new_url, .. } | Transport::Sse { url: new_url, .. },
        ) => {
            compare("url", url == new_url);
            compare("type", before.map(Transport::kind) == Some(after.kind()));
        }
        (Some(before), _) => return vec![format!("type ({} to {})", before.kind(), after.kind())],
        (None, _) => return vec!["type".to_owned()],
    }
    let templates = |transport: &Transport| -> BTreeMap<String, SecretTemplate> {
        let templates = transport.templates();
        templates
            .map(|(name, template)| (name.to_owned(), template.clone()))
            .collect()
    };
    let old = before.map(templates).unwrap_or_default();
    let new = templates(after);
    let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    let changed = names.into_iter().filter(|name| old.get(*name) != new.get(*name));
    members.extend(changed.map(|name| {
        if new.contains_key(name) {
            name.clone()
        } else {
            format!("{name} (removed)")
        }
    }));
    members
}
