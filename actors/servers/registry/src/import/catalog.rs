//! A catalogue as JSON lines: `{"server", "name", "author", "description", "repository", "label", "tools"}`.
//!
//! Its entries say nothing about how a server is reached, so they are registered without a transport, disabled; the
//! tools that a server says it has are kept, so that they can be searched.

use serde::Deserialize;
use serde_json::Map;
use troupe_protocol::server::{AdvertisedTool, OfficialStatus, Repository, ServerJson};

use super::super::error::RegistryError;
use super::{ImportItem, ParsedImport, advertise};

#[derive(Debug, Deserialize)]
pub(super) struct CatalogRow {
    server: String,
    #[serde(default)]
    name: String,
    #[serde(default)]
    author: String,
    #[serde(default)]
    description: String,
    #[serde(default)]
    repository: String,
    #[serde(default)]
    label: String,
    #[serde(default)]
    tools: Vec<AdvertisedTool>,
}

/// Whether the first line is an entry of a catalogue.
pub(super) fn is_catalog(content: &str) -> bool {
    let line = content.lines().find(|line| !line.trim().is_empty());
    line.is_some_and(|line| serde_json::from_str::<CatalogRow>(line).is_ok())
}

pub(super) fn read(content: &str) -> Result<ParsedImport, RegistryError> {
    let mut read = ParsedImport::default();
    let lines = content.lines().filter(|line| !line.trim().is_empty());
    for (index, line) in lines.enumerate() {
        match serde_json::from_str::<CatalogRow>(line) {
            Ok(row) => {
                let name = row.server.clone();
                read.push_result(index, &name, Ok(item(index, row)));
            }
            Err(error) => read.reject(
                index,
                "",
                format!("the line is not a valid catalogue row ({error})"),
            ),
        }
    }
    if read.items.is_empty() && !read.rejected.is_empty() {
        let reason = &read.rejected[0].reason;
        return Err(RegistryError::import(format!(
            "the catalogue has no valid line. First error: {reason}"
        )));
    }
    Ok(read)
}

pub(super) fn item(index: usize, row: CatalogRow) -> ImportItem {
    let mut notes = Vec::new();
    let repository = repository(&row.repository);
    if repository.is_none() && !row.repository.is_empty() {
        notes.push(format!(
            "the repository {:?} is not a URL and is left out",
            row.repository
        ));
    }
    // The author is `@owner/server` or only the server.
    let short = row.author.rsplit('/').next().unwrap_or(&row.author).to_owned();
    let mut manifest = ServerJson {
        name: format!("catalog/{}", identifier(&row.server)),
        title: Some(row.name.clone()).filter(|title| !title.trim().is_empty()),
        description: row.description,
        version: "0.0.0-catalog".to_owned(),
        repository,
        ..ServerJson::default()
    };
    advertise(&mut manifest, &row.tools);
    let labels = Some(row.label)
        .filter(|label| !label.trim().is_empty())
        .into_iter()
        .collect();
    let name_hints = vec![short, row.author, row.name, row.server];
    ImportItem {
        index,
        name_hints,
        manifest,
        status: OfficialStatus::Active,
        transport: None,
        missing: Vec::new(),
        shares_values: false,
        enabled: false,
        labels,
        tool_rules: None,
        originals: Map::new(),
        notes,
    }
}

/// The catalogue's identifier of a server in the characters that a manifest's name may have.
fn identifier(server: &str) -> String {
    let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    server
        .chars()
        .filter(|c| *c != '@')
        .map(|c| if fits(c) { c } else { '-' })
        .take(180)
        .collect()
}

fn repository(address: &str) -> Option<Repository> {
    let url = url::Url::parse(address)
        .ok()
        .filter(|url| matches!(url.scheme(), "http" | "https"))?;
    let source = match url.host_str()? {
        "github.com" => "github",
        "gitlab.com" => "gitlab",
        _ => "other",
    };
    Some(Repository {
        url: address.to_owned(),
        source: source.to_owned(),
        ..Repository::default()
    })
}
