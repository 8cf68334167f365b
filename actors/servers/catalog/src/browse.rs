//! What can be read of the catalogues: entries, newer versions and warnings.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use troupe_protocol::api::{Page, PageQuery, Severity, Warning};
use troupe_protocol::server::catalog::{CatalogEntry, CatalogEntryDetail, CatalogEntryQuery, OutdatedServer};
use troupe_protocol::server::official::LATEST;
use troupe_protocol::server::{Audience, OfficialStatus, ServerName};
use troupe_registry::install;

use crate::copy::{Entry, Version};
use crate::{CatalogError, Catalogs, now};

/// What the score of an entry is multiplied by if it cannot be installed, or is deprecated.
const UNUSABLE: f32 = 0.5;
/// A registry is often down for a moment.
const STALE_AFTER_MS: i64 = 24 * 3_600_000;
const NAMES_SHOWN_MAX: usize = 5;

impl Catalogs {
    /// The entries that fit a search, best first; without one, all by name. Deleted entries are left out.
    pub fn search(&self, query: &PageQuery) -> Page<CatalogEntry> {
        let (copies, words) = (
            self.copies.load_full(),
            query.search.as_deref().unwrap_or_default().trim(),
        );
        let mut hits = Vec::new();
        for (catalog, copy) in copies.iter() {
            let scores = if words.is_empty() {
                vec![1.0; copy.entries.len()]
            } else {
                copy.index.scores(words)
            };
            for (entry, mut score) in copy.entries.iter().zip(scores) {
                if is_named(&entry.name, words) {
                    score = (score + 1.0) * 4.0;
                }
                if entry.distributions.is_empty() || entry.latest().status == OfficialStatus::Deprecated {
                    score *= UNUSABLE;
                }
                hits.extend((score > 0.0 && !entry.is_deleted()).then_some((score, catalog, entry)));
            }
        }
        hits.sort_by(|a, b| b.0.total_cmp(&a.0));
        let Page {
            items,
            next_cursor,
            total,
            unanswered,
        } = Page::slice(hits.into_iter(), query.cursor.as_deref(), query.limit);
        let items = items
            .into_iter()
            .map(|(_, catalog, entry)| self.listed(catalog, entry, entry.latest()))
            .collect();
        Page {
            items,
            next_cursor,
            total,
            unanswered,
        }
    }

    fn listed(&self, catalog: &ServerName, entry: &Entry, version: &Version) -> CatalogEntry {
        let registry = self.parts.registry.view();
        let installed = registry.entries().filter(|server| {
            let origin = server.operation.origin.as_ref();
            origin.is_some_and(|origin| origin.entry == entry.name && origin.catalog == *catalog)
        });
        CatalogEntry {
            catalog: catalog.clone(),
            name: entry.name.clone(),
            title: entry.title.clone(),
            description: entry.description.clone(),
            version: version.version.clone(),
            status: version.status,
            distributions: entry.distributions.clone(),
            installed_as: installed.map(|server| server.name.clone()).collect(),
        }
    }

    /// An entry by its name, or by the part after the slash if only one entry has that.
    ///
    /// # Errors
    /// When no entry fits, or several do.
    pub fn entry(
        &self,
        name: &str,
        query: &CatalogEntryQuery,
        audience: Audience,
    ) -> Result<CatalogEntryDetail, CatalogError> {
        let copies = self.copies.load_full();
        if let Some(catalog) = query
            .catalog
            .as_ref()
            .filter(|catalog| !copies.contains_key(catalog.as_str()))
        {
            return Err(CatalogError::NotFound(catalog.clone()));
        }
        let chosen = copies.iter().filter(|(catalog, _)| {
            query
                .catalog
                .as_ref()
                .is_none_or(|wanted| catalog.as_str() == wanted)
        });
        let found = chosen.flat_map(|(catalog, copy)| {
            let entries = copy
                .entries
                .iter()
                .filter(|entry| entry.name == name || (is_named(&entry.name, name) && !entry.is_deleted()));
            entries.map(move |entry| (catalog, copy, entry))
        });
        let found: Vec<_> = found.collect();
        let [(catalog, copy, entry)] = found[..] else {
            let names = found
                .iter()
                .take(NAMES_SHOWN_MAX)
                .map(|(catalog, _, entry)| format!("{} --catalog {catalog}", entry.name));
            return Err(CatalogError::EntryNotFound(match found.len() {
                0 if copies.is_empty() => {
                    "there is no catalogue; an administrator adds one with `troupe catalog add`".to_owned()
                }
                0 => format!("no entry has the name {name:?}; find it with `troupe catalog search WORDS`"),
                count => format!(
                    "{count} entries have the name {name:?}; choose one: {}",
                    names.collect::<Vec<_>>().join(", ")
                ),
            }));
        };
        let versions = entry
            .versions
            .iter()
            .filter(|version| version.status != OfficialStatus::Deleted);
        let versions: Vec<String> = versions.map(|version| version.version.clone()).collect();
        let version = match query.version.as_deref() {
            None | Some(LATEST) => entry.latest(),
            Some(wanted) => entry.version(wanted).ok_or_else(|| {
                let latest = versions[..versions.len().min(NAMES_SHOWN_MAX)].join(", ");
                CatalogError::EntryNotFound(format!(
                    "{} has no version {wanted:?}; its latest versions: {latest}",
                    entry.name
                ))
            })?,
        };
        let manifest = copy
            .manifest(version)
            .map_err(|error| CatalogError::Unreadable(error.to_string()))?;
        let manifest = audience.manifest(&Arc::new(manifest));
        let setup = match version.status {
            OfficialStatus::Deleted => {
                Err("the catalogue has deleted this version, which often means spam or malware".to_owned())
            }
            _ => install::setup(&manifest, query.via.as_deref()),
        };
        let registry = self.parts.registry.view();
        // Other users must not learn which names are taken.
        let is_free =
            |name: &ServerName| audience == Audience::Others || registry.entry(name.as_str()).is_none();
        Ok(CatalogEntryDetail {
            entry: CatalogEntry {
                distributions: install::distributions(&manifest),
                description: manifest.description.clone(),
                ..self.listed(catalog, entry, version)
            },
            server_name: install::server_names(&entry.name).find(is_free),
            problem: setup.as_ref().err().cloned(),
            setup: setup.ok(),
            manifest,
            versions,
        })
    }

    /// The installed servers that have a newer version, or whose version is withdrawn.
    pub fn outdated(&self) -> Vec<OutdatedServer> {
        let (copies, registry) = (self.copies.load(), self.parts.registry.view());
        let outdated = registry.entries().filter_map(|server| {
            let origin = server.operation.origin.as_ref()?;
            let (entry, version) = (
                copies.get(&origin.catalog)?.entry(&origin.entry),
                &origin.installed.version,
            );
            let status = entry
                .and_then(|entry| entry.version(version))
                .map_or(OfficialStatus::Deleted, |known| known.status);
            let latest = entry
                .filter(|entry| !entry.is_deleted())
                .map(|entry| &entry.latest().version);
            let latest = latest.filter(|latest| *latest != version).cloned();
            (latest.is_some() || status != OfficialStatus::Active).then(|| OutdatedServer {
                server: server.name.clone(),
                entry: origin.entry.clone(),
                version: version.clone(),
                status,
                latest,
            })
        });
        outdated.collect()
    }

    /// Withdrawn versions that are in use, catalogues that are out of date, and requests that wait.
    pub fn warnings(&self) -> Vec<Warning> {
        let warning = |code: &str, severity, text, subject: &str| Warning {
            code: code.to_owned(),
            severity,
            text,
            subject: subject.to_owned(),
        };
        let mut warnings = Vec::new();
        for OutdatedServer {
            server,
            version,
            status,
            latest,
            ..
        } in self.outdated()
        {
            let (code, what) = match status {
                OfficialStatus::Active => continue,
                OfficialStatus::Deprecated => ("entry_deprecated", "marks it as deprecated"),
                OfficialStatus::Deleted => (
                    "entry_deleted",
                    "has deleted it, which often means spam or malware",
                ),
            };
            let remedy = match latest {
                Some(_) => format!("run `troupe catalog upgrade {server}`"),
                None => format!("look for a successor, and run `troupe server remove {server}`"),
            };
            let text = format!("{server} has version {version}, but its catalogue {what}; {remedy}");
            warnings.push(warning(code, Severity::Warning, text, server.as_str()));
        }
        for (name, record) in self.all() {
            if record.error.is_some() && now().unix_ms() - record.refreshed_at.unix_ms() > STALE_AFTER_MS {
                let text = format!(
                    "catalogue {name} could not be refreshed for more than a day; `troupe catalog list` has the reason"
                );
                warnings.push(warning("catalog_stale", Severity::Warning, text, ""));
            }
        }
        let text = match self.pending_requests.load(Ordering::Relaxed) {
            0 => return warnings,
            1 => "1 request to install a server waits".to_owned(),
            count => format!("{count} requests to install servers wait"),
        };
        warnings.push(warning(
            "install_requests",
            Severity::Info,
            format!("{text} for an administrator; see `troupe catalog requests`"),
            "",
        ));
        warnings
    }
}

/// Whether this is the name of an entry, or its part after the slash.
pub(super) fn is_named(entry: &str, name: &str) -> bool {
    let start = entry.len().wrapping_sub(name.len());
    entry
        .get(start..)
        .is_some_and(|end| end.eq_ignore_ascii_case(name))
        && (start == 0 || entry[..start].ends_with('/'))
}
