//! Servers from files of other programs.
//!
//! # Layout
//! - `text`: JSON with comments, TOML and YAML as one kind of value; `format`: recognises what a file contains
//! - `client`: configuration files of MCP clients
//! - `server_json`: entries of the official MCP registry; `legacy_registry`: their form of May 2025
//! - `catalog`: JSON lines of a catalogue, with the tools that each server says it has
//! - `listing`: any of these entries as a version in a catalogue
//! - `plan`: compares the entries with the registered servers; `reimport`: with servers of an earlier import
//! - `sandbox`: the permissions of an import into the sandbox
//!
//! A server is enabled at once only if the user imported it on purpose (a client's file, a single manifest) and no value is
//! missing: importing a registry must not start hundreds of processes.

mod catalog;
mod client;
mod format;
mod legacy_registry;
mod listing;
mod plan;
mod reimport;
mod sandbox;
mod server_json;
mod text;

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};
use troupe_protocol::server::manifest::{META_ADVERTISED_TOOLS, META_IMPORTED, SCHEMA_URL};
use troupe_protocol::server::validate::{DESCRIPTION_CHARS_MAX, TITLE_CHARS_MAX, breaks_line};
use troupe_protocol::server::{
    AdvertisedTool, Fault, ImportFormat, ImportSource, OfficialStatus, RawJson, RejectedImport, ServerJson,
    ServerName,
};
use troupe_protocol::text::without_byte_order_mark;

use crate::draft::DraftTransport;
use crate::draft::missing::MissingValue;
use crate::error::RegistryError;
use crate::proposal::{EnteredValues, SandboxLimits};
use crate::state::accompanying::AccompanyingRecords;
use format::DetectedFormat;
pub use listing::{ListedVersion, entries_in};
pub(crate) use plan::plan;
pub(super) use server_json::name_hints;

/// The most entries of one import.
const ENTRIES_MAX: usize = 10_000;
/// The most bytes of a manifest, as in the official registry.
const MANIFEST_BYTES_MAX: usize = 128 * 1024;
/// The most bytes of a manifest as it is stored, so that it fits a record.
const STORED_MANIFEST_BYTES_MAX: usize = 88 * 1024;

/// The most bytes of the tools that a server says it has.
const ADVERTISED_TOOLS_BYTES_MAX: usize = 56 * 1024;

/// What an import knows of the node that runs it.
#[derive(Debug, Clone, Default)]
pub struct ImportContext {
    /// URLs of the node, without `/mcp`: entries that point there are left out.
    pub node_urls: Vec<String>,
    /// Environment variables of the node that are the same for every program, such as `HOME` and `PATH`.
    pub variables: BTreeMap<String, String>,
    pub sandbox_limits: SandboxLimits,
    /// The entries of the built-in catalogue.
    pub recipes: &'static [ServerJson],
    pub accompanying: AccompanyingRecords,
}

/// A server that was read.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ImportItem {
    /// Its place in the import, from 0.
    pub index: usize,
    /// Names it might have here, the best first.
    pub name_hints: Vec<String>,
    pub manifest: ServerJson,
    pub status: OfficialStatus,
    pub transport: Option<DraftTransport>,
    /// Values that the user has to set.
    pub missing: Vec<MissingValue>,
    /// Whether equal placeholders of several servers stand for one value.
    pub shares_values: bool,
    /// Whether to enable the server when no value is missing.
    pub enabled: bool,
    /// Commands for the access rules that keep tools off, if the server is disabled only for want of them.
    pub tool_rules: Option<String>,
    pub labels: Vec<String>,
    /// What the official shape has no place for, kept under [`META_IMPORTED`].
    pub originals: Map<String, Value>,
    /// What was left out or changed.
    pub notes: Vec<String>,
}

/// What was read, and what could not be.
#[derive(Debug, Clone, Default)]
pub(crate) struct ParsedImport {
    pub items: Vec<ImportItem>,
    pub rejected: Vec<RejectedImport>,
    /// Entries that connect a client to Troupe: index and name.
    pub own: Vec<(usize, String)>,
    /// The digest of the file's path or URL.
    pub file: Option<String>,
    /// Servers that may be replaced, although they are not from this file.
    pub replace: Vec<ServerName>,
    /// The values of the commands, by the index of their entry.
    pub entered: BTreeMap<usize, EnteredValues>,
    /// What the node can allow, if the commands are to run in the sandbox.
    pub sandbox: Option<SandboxLimits>,
}

impl ParsedImport {
    fn reject(&mut self, index: usize, name: impl Into<String>, reason: impl Into<String>) {
        self.rejected.push(RejectedImport {
            index: as_u32(index),
            name: name.into(),
            reason: reason.into(),
            would_replace: None,
        });
    }

    /// Takes an entry that was read, or the reason why it could not be.
    fn push_result(&mut self, index: usize, name: &str, item: Result<ImportItem, String>) {
        match item.and_then(checked) {
            Ok(item) => self.items.push(item),
            Err(reason) => self.reject(index, name, reason),
        }
    }
}

pub(crate) fn read(source: &ImportSource, context: &ImportContext) -> Result<ParsedImport, RegistryError> {
    let content = without_byte_order_mark(&source.content);
    if content.trim().is_empty() {
        return Err(RegistryError::import("the file is empty"));
    }
    let mut read = match source.format {
        Some(ImportFormat::McpServers) => {
            client::read(&text::parse(content)?, context, source.folder.as_deref())
        }
        Some(ImportFormat::ServerJson) => server_json::read(text::parse(content)?),
        Some(ImportFormat::Seed) => legacy_registry::read(text::parse(content)?),
        Some(ImportFormat::Catalog) => catalog::read(content),
        None if catalog::is_catalog(content) => catalog::read(content),
        None => {
            let value = text::parse(content)?;
            match format::recognise(&value)? {
                DetectedFormat::Client => client::read(&value, context, source.folder.as_deref()),
                DetectedFormat::Registry => server_json::read(value),
            }
        }
    }?;
    read.file = source.file.as_deref().and_then(reimport::file_digest);
    read.replace.clone_from(&source.replace);
    let entries = read.items.len() + read.rejected.len();
    if entries > ENTRIES_MAX {
        return Err(RegistryError::import(format!(
            "the file has {entries} entries; the limit is {ENTRIES_MAX}"
        )));
    }
    read.entered = sandbox::values_of(&read.items, context);
    read.sandbox = source.sandbox.then(|| context.sandbox_limits.clone());
    Ok(read)
}

/// Makes an entry fit the official shape, keeping what had to be cut, and checks it.
fn checked(mut item: ImportItem) -> Result<ImportItem, String> {
    let manifest = &mut item.manifest;
    let mut originals = std::mem::take(&mut item.originals);
    if manifest.description.trim().is_empty() {
        manifest.description = manifest
            .title
            .clone()
            .unwrap_or_else(|| manifest.short_name().to_owned());
        item.notes
            .push("the entry has no description; Troupe uses the name as the description".to_owned());
    }
    cut(
        &mut manifest.description,
        DESCRIPTION_CHARS_MAX,
        "description",
        &mut originals,
    );
    if let Some(title) = &mut manifest.title {
        *title = title.replace(breaks_line, " ");
        cut(title, TITLE_CHARS_MAX, "title", &mut originals);
    }
    if !originals.is_empty() {
        manifest.meta.insert(
            META_IMPORTED.to_owned(),
            RawJson::from_value(&Value::Object(originals)),
        );
    }
    manifest.schema = Some(SCHEMA_URL.to_owned());
    // A variable that is not declared is a value that the user has to set.
    let mut faults = manifest.faults().into_iter();
    if let Some(fault) = faults.find(|error| error.fault != Fault::UrlVariable) {
        return Err(fault.to_string());
    }
    if let Some(transport) = &item.transport {
        transport.check().map_err(|error| error.to_string())?;
    }
    shrink_advertised_tools(&mut item);
    shrink_manifest(&mut item)?;
    Ok(item)
}

/// Drops what does not decide how the server runs from a manifest that does not fit a record.
fn shrink_manifest(item: &mut ImportItem) -> Result<(), String> {
    type Step = (fn(&mut ServerJson), &'static str);
    let steps: [Step; 3] = [
        (
            |manifest| {
                manifest.icons.clear();
                manifest.meta.retain(|key, _| key == META_ADVERTISED_TOOLS);
            },
            "the icons and `_meta` of the manifest",
        ),
        (
            |manifest| manifest.extra.clear(),
            "the unknown members of the manifest",
        ),
        (drop_descriptions, "the descriptions of inputs in the manifest"),
    ];
    let size = |manifest: &ServerJson| serde_json::to_string(manifest).map_or(usize::MAX, |text| text.len());
    let bytes = size(&item.manifest);
    if bytes > MANIFEST_BYTES_MAX {
        return Err(format!(
            "the manifest has {bytes} bytes; the limit is {MANIFEST_BYTES_MAX}"
        ));
    }
    for (shrink, what) in steps {
        if size(&item.manifest) <= STORED_MANIFEST_BYTES_MAX {
            return Ok(());
        }
        shrink(&mut item.manifest);
        item.notes.push(format!(
            "{what} are left out, because the manifest exceeds {STORED_MANIFEST_BYTES_MAX} bytes"
        ));
    }
    match size(&item.manifest) {
        bytes if bytes > STORED_MANIFEST_BYTES_MAX => Err(format!(
            "the packages and remotes of the manifest have {bytes} bytes; the limit is {STORED_MANIFEST_BYTES_MAX}"
        )),
        _ => Ok(()),
    }
}

fn drop_descriptions(manifest: &mut ServerJson) {
    for package in &mut manifest.packages {
        let arguments = package
            .runtime_arguments
            .iter_mut()
            .chain(&mut package.package_arguments);
        arguments.for_each(|argument| argument.input.description = None);
        let variables = package.environment_variables.iter_mut();
        variables.for_each(|variable| variable.input.description = None);
    }
    for remote in &mut manifest.remotes {
        remote
            .headers
            .iter_mut()
            .for_each(|header| header.input.description = None);
    }
}

/// Cuts a text at the end of a word; the whole text is kept under `key`.
fn cut(text: &mut String, chars_max: usize, key: &str, originals: &mut Map<String, Value>) {
    if text.chars().count() <= chars_max {
        return;
    }
    let whole = std::mem::take(text);
    let kept: String = whole.chars().take(chars_max - 1).collect();
    let end_of_word = kept
        .rfind(char::is_whitespace)
        .filter(|end| *end > chars_max / 2)
        .unwrap_or(kept.len());
    *text = format!(
        "{}…",
        kept[..end_of_word].trim_end_matches([' ', ',', '.', ';', ':', '\n'])
    );
    originals.insert(key.to_owned(), json!(whole));
}

/// Drops schemas, then descriptions, of advertised tools that would make the manifest too large for a record.
fn shrink_advertised_tools(item: &mut ImportItem) {
    type Step = (fn(&mut AdvertisedTool), &'static str);
    let steps: [Step; 2] = [
        (|tool| tool.input_schema = None, "the schemas of the tools"),
        (|tool| tool.description = None, "the descriptions of the tools"),
    ];
    for (shrink, what) in steps {
        let advertised = item.manifest.meta.get(META_ADVERTISED_TOOLS);
        if advertised.is_none_or(|raw| raw.as_str().len() <= ADVERTISED_TOOLS_BYTES_MAX) {
            return;
        }
        let mut tools = item.manifest.advertised_tools();
        tools.iter_mut().for_each(shrink);
        item.notes.push(format!(
            "{what} are left out, because the tools exceed {ADVERTISED_TOOLS_BYTES_MAX} bytes"
        ));
        advertise(&mut item.manifest, &tools);
    }
}

fn advertise(manifest: &mut ServerJson, tools: &[AdvertisedTool]) {
    if let Ok(value) = serde_json::to_value(tools) {
        manifest
            .meta
            .insert(META_ADVERTISED_TOOLS.to_owned(), RawJson::from_value(&value));
    }
}

fn as_u32(index: usize) -> u32 {
    u32::try_from(index).unwrap_or(u32::MAX)
}

#[cfg(test)]
pub(crate) mod tests;
