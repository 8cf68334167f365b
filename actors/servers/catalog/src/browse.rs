//! What can be read of the catalogues: entries, newer versions and warnings.

use std::collections::BTreeMap;
use std::sync::Arc;

use troupe_protocol::api::{
    Page, PageQuery, Remedy, RemedyAction, Severity, Warning, WarningCode, WarningScope,
};
use troupe_protocol::server::catalog::InstallRequestState;
use troupe_protocol::server::catalog::{CatalogEntry, CatalogEntryDetail, CatalogEntryQuery, OutdatedServer};
use troupe_protocol::server::official::LATEST;
use troupe_protocol::server::{Audience, OfficialStatus, ServerName};
use troupe_registry::{compare_versions, install, is_downgrade};
use troupe_runtime::clock;

use crate::copies::OpenCatalog;
use crate::copy::{CopyLine, EntryVersion};
use crate::names::{FoundEntry, is_named, resolve};
use crate::{CatalogError, Catalogs};

/// What the score of an entry is multiplied by if it cannot be installed, or is deprecated.
const UNUSABLE: f32 = 0.5;
/// The same for a recipe. Its words count less than in a large catalogue, where they are rarer.
const RECIPE: f32 = 2.0;
/// A registry is often down for a moment.
const STALE_AFTER_MS: i64 = 24 * 3_600_000;
const VERSIONS_SHOWN_MAX: usize = 5;

/// The groups of a search's results, in their order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum SearchRank {
    /// A recipe with the words as its publisher, or in its short name.
    Recipe,
    Publisher,
    Other,
}

impl Catalogs {
    /// All catalogues, or the one of this name.
    pub(super) fn opened(&self, only: Option<&str>) -> Vec<OpenCatalog> {
        let chosen = self
            .all()
            .filter(|(name, _)| only.is_none_or(|only| name.as_str() == only));
        chosen
            .map(|(name, record)| self.copies.open(name, &record))
            .collect()
    }

    /// The entries that fit a search, best first; without one, the recipes and then all others by name. Deleted entries are left out.
    /// Among recipes that fit equally, the usual choices come first and the untested ones last.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn search(&self, query: &PageQuery) -> Result<Page<CatalogEntry>, CatalogError> {
        let words = query.search.as_deref().unwrap_or_default().trim();
        let catalogs = self.opened(None);
        let lower_case = words.to_lowercase();
        let mut hits = Vec::new();
        for catalog in &catalogs {
            let Some(copy) = &catalog.copy else { continue };
            let scores = if words.is_empty() {
                vec![1.0; copy.entries.len()]
            } else {
                copy.index.scores(words)
            };
            for (found, mut score) in FoundEntry::all_of(catalog).zip(scores) {
                let entry = found.entry;
                let is_of_publisher = found.is_published_by(words);
                if is_named(&entry.name, words) {
                    score = (score + 1.0) * 4.0;
                }
                if !entry.is_installable || entry.latest().status == OfficialStatus::Deprecated {
                    score *= UNUSABLE;
                }
                let mut rank = if is_of_publisher {
                    SearchRank::Publisher
                } else {
                    SearchRank::Other
                };
                if copy.is_builtin {
                    score *= RECIPE;
                    let short_name = entry.name.rsplit('/').next().unwrap_or_default();
                    if is_of_publisher || short_name.to_lowercase().contains(&lower_case) {
                        rank = SearchRank::Recipe;
                    }
                }
                if (score > 0.0 || is_of_publisher) && !entry.is_deleted() {
                    hits.push((rank, score, found));
                }
            }
        }
        hits.sort_by_key(|(_, _, found)| found.entry.position);
        hits.sort_by(|a, b| a.0.cmp(&b.0).then(b.1.total_cmp(&a.1)));
        let page = Page::slice(hits.into_iter(), query.cursor.as_deref(), query.limit);
        let mut items = Vec::new();
        for (_, _, found) in page.items {
            items.push(self.listed(found, found.entry.latest())?.0);
        }
        Ok(Page {
            items,
            next_cursor: page.next_cursor,
            total: page.total,
            unanswered: page.unanswered,
        })
    }

    fn listed(
        &self,
        found: FoundEntry,
        version: &EntryVersion,
    ) -> Result<(CatalogEntry, CopyLine), CatalogError> {
        let line = found.copy.line(version);
        let line = line.map_err(|error| CatalogError::Unreadable(error.to_string()))?;
        let catalog = &found.catalog.name;
        let manifest = &line.manifest;
        let registry = self.parts.registry.view();
        let installed = registry.entries().filter(|server| {
            let origin = server.operation.origin.as_ref();
            origin.is_some_and(|origin| origin.entry == manifest.name && origin.catalog == *catalog)
        });
        let installed_as = installed.map(|server| server.name.clone()).collect();
        let entry = CatalogEntry {
            catalog: catalog.clone(),
            name: manifest.name.clone(),
            title: manifest
                .title
                .as_deref()
                .unwrap_or(manifest.short_name())
                .to_owned(),
            description: manifest.description.clone(),
            version: manifest.version.clone(),
            status: line.status,
            distributions: install::distributions(manifest),
            installed_as,
            recipe: manifest.recipe(),
        };
        Ok((entry, line))
    }

    /// An entry by its name, or by the part after the slash if it has no rival.
    ///
    /// # Errors
    /// When no entry fits, or several may.
    pub fn entry(
        &self,
        name: &str,
        query: &CatalogEntryQuery,
        audience: Audience,
    ) -> Result<CatalogEntryDetail, CatalogError> {
        let catalogs = self.opened(query.catalog.as_deref());
        if catalogs.is_empty() {
            return Err(match &query.catalog {
                Some(catalog) => CatalogError::NotFound(catalog.clone()),
                None => CatalogError::EntryNotFound(
                    "there is no catalogue; an administrator adds one with `troupe catalog add`".to_owned(),
                ),
            });
        }
        let found = resolve(&catalogs, name)?;
        let entry = found.entry;
        let versions = entry
            .versions
            .iter()
            .filter(|version| version.status != OfficialStatus::Deleted);
        let versions: Vec<String> = versions.map(|version| version.version.to_string()).collect();
        let version = match query.version.as_deref() {
            None | Some(LATEST) => entry.latest(),
            Some(wanted) => entry.version(wanted).ok_or_else(|| {
                let latest = versions[..versions.len().min(VERSIONS_SHOWN_MAX)].join(", ");
                let so_far = if found.catalog.is_partial {
                    " in the part of the catalogue that is read so far"
                } else {
                    ""
                };
                CatalogError::EntryNotFound(format!(
                    "{} has no version {wanted:?}{so_far}; its latest versions: {latest}",
                    entry.name
                ))
            })?,
        };
        let (listed, line) = self.listed(found, version)?;
        let manifest = audience.manifest(&Arc::new(line.manifest));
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
            entry: listed,
            status_message: line.status_message,
            server_name: install::server_names(&entry.name).find(is_free),
            problem: setup.as_ref().err().cloned(),
            setup: setup.ok(),
            manifest,
            versions,
        })
    }

    /// The installed servers that have a newer version, or whose version is withdrawn.
    pub fn outdated(&self) -> Vec<OutdatedServer> {
        let registry = self.parts.registry.view();
        let outdated = registry.entries().filter_map(|server| {
            let origin = server.operation.origin.as_ref()?;
            let record = self.records.get(origin.catalog.as_str()).ok()??;
            let catalog = self.copies.open(origin.catalog.clone(), &record);
            let entry = catalog.copy.as_ref()?.entry(&origin.entry);
            let version = &origin.installed.version;
            let latest = entry
                .filter(|entry| !entry.is_deleted())
                .map(|entry| entry.latest().version.to_string());
            let mut latest = latest.filter(|latest| latest != version);
            let status = match entry.and_then(|entry| entry.version(version)) {
                Some(known) => known.status,
                // The recipes have only one version of a server.
                None if record.is_builtin && entry.is_some() => OfficialStatus::Active,
                None if record.is_builtin => OfficialStatus::Deprecated,
                None if catalog.is_partial => {
                    latest = latest.filter(|latest| compare_versions(latest, version).is_gt());
                    OfficialStatus::Active
                }
                None => OfficialStatus::Deleted,
            };
            // An older version is offered only in place of a withdrawn one.
            latest.take_if(|latest| status == OfficialStatus::Active && is_downgrade(version, latest));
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

    /// The installed servers whose catalogue has no copy on this node, by catalogue.
    pub(super) fn without_catalog(&self) -> BTreeMap<ServerName, Vec<ServerName>> {
        let mut unchecked: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for server in self.parts.registry.view().entries() {
            let Some(origin) = &server.operation.origin else {
                continue;
            };
            let record = self.records.get(origin.catalog.as_str()).ok().flatten();
            if record.is_none_or(|record| self.copies.open(origin.catalog.clone(), &record).copy.is_none()) {
                unchecked
                    .entry(origin.catalog.clone())
                    .or_default()
                    .push(server.name.clone());
            }
        }
        unchecked
    }

    /// Withdrawn versions that are in use, catalogues that are out of date, and requests that wait.
    pub fn warnings(&self) -> Vec<Warning> {
        let warning = |code: WarningCode, title: &str, reason: String, label: &str, advice: &str| {
            let remedy = Remedy::new(RemedyAction::OpenCatalog, label, advice);
            Warning::new(code, WarningScope::Setup, title, reason).with_remedy(remedy)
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
                OfficialStatus::Deprecated => (WarningCode::EntryDeprecated, "marks it as deprecated"),
                OfficialStatus::Deleted => (
                    WarningCode::EntryDeleted,
                    "has deleted it, which often means spam or malware",
                ),
            };
            let (label, advice) = match latest {
                Some(latest) if is_downgrade(&version, &latest) => (
                    "Upgrade",
                    format!("run `troupe catalog upgrade {server} --version {latest}`"),
                ),
                Some(_) => ("Upgrade", format!("run `troupe catalog upgrade {server}`")),
                None => (
                    "Find a successor",
                    format!("look for a successor, and run `troupe server remove {server}`"),
                ),
            };
            let reason = format!("{server} has version {version}, but its catalogue {what}");
            warnings.push(
                warning(code, "Withdrawn version", reason, label, &advice).with_subject(server.as_str()),
            );
        }
        for (catalog, servers) in self.without_catalog() {
            let servers: Vec<&str> = servers.iter().map(ServerName::as_str).collect();
            let reason = format!(
                "newer and deleted versions of {} are unknown, because catalogue {catalog} is missing or not read yet",
                servers.join(", ")
            );
            let advice = "see `troupe catalog list`, and add it with `troupe catalog add`";
            warnings.push(
                warning(
                    WarningCode::CatalogMissing,
                    "Missing catalogue",
                    reason,
                    "Add catalogue",
                    advice,
                )
                .with_severity(Severity::Info),
            );
        }
        for (name, record) in self.all() {
            if record.error.is_some()
                && clock::now().unix_ms() - record.refreshed_at.unix_ms() > STALE_AFTER_MS
            {
                let text = format!("catalogue {name} could not be refreshed for more than a day");
                warnings.push(warning(
                    WarningCode::CatalogStale,
                    "Outdated catalogue",
                    text,
                    "Check catalogue",
                    "`troupe catalog list` has the reason",
                ));
            }
        }
        let text = match self.requests.pending() {
            0 => return warnings,
            1 => "1 request to install a server waits".to_owned(),
            count => format!("{count} requests to install servers wait"),
        };
        let reason = format!("{text} for an administrator");
        let requests = warning(
            WarningCode::InstallRequests,
            "Requested servers",
            reason,
            "Review requests",
            "see `troupe catalog requests`",
        );
        warnings.push(requests.with_severity(Severity::Info));
        warnings
    }

    /// Rejects the pending requests for an entry, which may have left its catalogue.
    ///
    /// # Errors
    /// When there is none, a short name may stand for several entries, or a write fails.
    pub async fn reject(&self, entry: &str, catalog: Option<&str>) -> Result<(), CatalogError> {
        let entry = match resolve(&self.opened(catalog), entry) {
            Ok(found) => found.entry.name.to_string(),
            Err(error @ CatalogError::Ambiguous(_)) if !entry.contains('/') => return Err(error),
            Err(_) => entry.to_owned(),
        };
        match self
            .requests
            .decide(&entry, catalog, InstallRequestState::Rejected)
            .await?
            .len()
        {
            0 => Err(CatalogError::EntryNotFound(format!(
                "no request for {entry:?} is pending; see `troupe catalog requests`"
            ))),
            _ => Ok(()),
        }
    }
}
