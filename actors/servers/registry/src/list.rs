//! The console's list of servers as a function of the view and of how the servers fare.

use std::cmp::Ordering;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use troupe_protocol::failure::Failure;
use troupe_protocol::health::{HealthHistory, HealthReport, HealthStatus};
use troupe_protocol::server::list::{LIST_SERVERS_DEFAULT, LIST_SERVERS_MAX, SEARCH_CHARS_MAX, SortKey};
use troupe_protocol::server::{
    Audience, Operation, Sandbox, ServerDetail, ServerEntry, ServerName, ServerPage, ServerQuery, ServerSort,
    ServerSummary, StatusCounts, Transport,
};
use troupe_protocol::upstream::StartProgress;
use troupe_runtime::clock;

use super::error::RegistryError;
use super::search::{MatchRank, SearchTerms};
use super::view::{ListedServer, RegistryView};

/// How servers fare, by name.
pub type HealthByServer = HashMap<ServerName, Arc<HealthReport>>;

/// A server that fits a query.
struct SearchHit<'a> {
    listed: &'a ListedServer,
    report: Option<&'a HealthReport>,
    fit: MatchRank,
    is_failing: bool,
}

impl RegistryView {
    /// A page of the servers that fit a query.
    ///
    /// # Errors
    /// [`RegistryError::Query`] names the parameter that is wrong.
    pub fn list(
        &self,
        query: &ServerQuery,
        health: &HealthByServer,
        audience: Audience,
    ) -> Result<ServerPage, RegistryError> {
        self.list_shown(query, health, &BTreeSet::new(), audience, |_| true, |_| true)
    }

    /// The same for a caller who is shown only some servers. Names of tools are searched only at servers that show the caller
    /// all of them. `failing` has the servers whose calls fail; in the order by status, they follow those that are offline.
    ///
    /// # Errors
    /// As [`Self::list`].
    pub fn list_shown(
        &self,
        query: &ServerQuery,
        health: &HealthByServer,
        failing: &BTreeSet<String>,
        audience: Audience,
        is_shown: impl Fn(&ServerName) -> bool,
        shows_all_tools: impl Fn(&ServerName) -> bool,
    ) -> Result<ServerPage, RegistryError> {
        let limit = checked_limit(query.limit)?;
        let search = checked_search(query.search.as_deref())?;
        let mut hits = self.hits(&search, query, health, failing, shows_all_tools);
        hits.retain(|hit| is_shown(&hit.listed.entry.name));
        match query.sort {
            Some(sort) => hits.sort_by(|a, b| in_order(sort, a, b)),
            // The servers of a view come by name, and the sort is stable.
            None if !search.is_empty() => hits.sort_by_key(|hit| hit.fit),
            None => {}
        }
        let start = query
            .cursor
            .as_deref()
            .map_or(Ok(0), |cursor| start_after(cursor, &hits))?;
        let end = hits.len().min(start.saturating_add(limit));
        let page = hits.get(start..end).unwrap_or_default();
        let next_cursor = if end < hits.len() {
            page.last().map(|last| cursor_after(end, &last.listed.entry.name))
        } else {
            None
        };
        let items = page
            .iter()
            .map(|hit| ServerSummary {
                is_failing: hit.is_failing,
                ..summary(hit.listed, hit.report, audience)
            })
            .collect();
        Ok(ServerPage {
            items,
            next_cursor,
            total: u32::try_from(hits.len()).unwrap_or(u32::MAX),
        })
    }

    /// A server's line in the list.
    pub fn summary(&self, name: &str, health: &HealthByServer, audience: Audience) -> Option<ServerSummary> {
        let listed = self.servers.get(name)?;
        Some(summary(listed, health.get(name).map(AsRef::as_ref), audience))
    }

    /// All there is to say of a server.
    pub fn detail(
        &self,
        name: &str,
        health: &HealthByServer,
        history: HealthHistory,
        audience: Audience,
    ) -> Option<ServerDetail> {
        let entry = self.get(name)?;
        let report = health.get(name).map(|report| self.report(name, report, audience));
        let report = report.unwrap_or_else(|| HealthReport {
            status: status_of(&entry, None),
            ..HealthReport::default()
        });
        let transport = entry.operation.transport.as_ref();
        let mut operation = Operation {
            transport: transport.map(|transport| audience.transport(transport)),
            ..entry.operation.clone()
        };
        if audience != Audience::Administrators {
            operation.ca_certificate = None;
            operation.origin = None;
            for deployment in &mut operation.deployments {
                deployment.command.clear();
            }
            if let Some(last) = &mut operation.last_upgrade {
                last.former_command = None;
            }
            operation.sandbox = operation.sandbox.map(|_| Sandbox::default());
        }
        Some(ServerDetail {
            summary: self.summary(name, health, audience)?,
            manifest: audience.manifest(&entry.manifest),
            operation,
            masked_target: None,
            restrictions: Vec::new(),
            refusals: Vec::new(),
            package: None,
            is_unpinned: audience == Audience::Administrators
                && crate::process::is_unpinned(&entry.operation),
            cannot_allow_hosts: false,
            proposed_permissions: None,
            placement: None,
            usage: None,
            access: None,
            sharing_note: None,
            sharing_effect: None,
            accounts_disconnected: None,
            official: entry.official.clone(),
            versions: self.version_names(name)?,
            revision: entry.revision,
            created_at: entry.created_at,
            updated_at: entry.updated_at,
            health: report,
            history,
        })
    }

    /// The health of a server, with the details for this audience.
    pub fn report(&self, name: &str, report: &HealthReport, audience: Audience) -> HealthReport {
        let entry = self.servers.get(name).map(|listed| &listed.entry);
        let transport = entry.and_then(|entry| entry.operation.transport.as_ref());
        let failure = last_failure(report, transport, audience);
        HealthReport {
            last_error: failure.as_ref().map(Failure::to_string),
            failure: failure.as_ref().map(Failure::details),
            unmasked_failure: None,
            search_path: None,
            hung_at: None,
            blocking_call: None,
            starting: start_progress(report),
            ..report.clone()
        }
    }

    /// How many servers there are of each status.
    pub fn status_counts(&self, health: &HealthByServer) -> StatusCounts {
        let mut counts = StatusCounts::default();
        for entry in self.entries() {
            counts.add(status_of(entry, health.get(&entry.name).map(AsRef::as_ref)));
        }
        counts
    }

    /// The enabled servers that are offline, by name.
    pub fn offline(&self, health: &HealthByServer) -> Vec<ServerName> {
        let is_offline = |entry: &&Arc<ServerEntry>| {
            status_of(entry, health.get(&entry.name).map(AsRef::as_ref)) == HealthStatus::Offline
        };
        let offline = self.entries().filter(is_offline);
        offline.map(|entry| entry.name.clone()).collect()
    }

    fn hits<'a>(
        &'a self,
        search: &SearchTerms,
        query: &ServerQuery,
        health: &'a HealthByServer,
        failing: &BTreeSet<String>,
        shows_all_tools: impl Fn(&ServerName) -> bool,
    ) -> Vec<SearchHit<'a>> {
        let hit = |listed: &'a Arc<ListedServer>| {
            let report = health.get(&listed.entry.name).map(AsRef::as_ref);
            let status = status_of(&listed.entry, report);
            if query.status.is_some_and(|wanted| wanted != status) {
                return None;
            }
            let is_failing = failing.contains(listed.entry.name.as_str());
            let counts_as_failing = status.is_shown_as_failing(is_failing);
            if query.failing.is_some_and(|wanted| wanted != counts_as_failing) {
                return None;
            }
            let searches_tools = !search.is_empty() && shows_all_tools(&listed.entry.name);
            let tools = searches_tools.then(|| report.map_or("", |report| &*report.tool_names));
            let fit = search.fit(&listed.text, tools)?;
            Some(SearchHit {
                listed,
                report,
                fit,
                is_failing,
            })
        };
        self.servers.values().filter_map(hit).collect()
    }
}

/// The health of a server. After a server was disabled or enabled, its report may be out of date for a moment.
fn status_of(entry: &ServerEntry, report: Option<&HealthReport>) -> HealthStatus {
    match report {
        _ if !entry.operation.enabled => HealthStatus::Disabled,
        Some(report) if report.status != HealthStatus::Disabled => report.status,
        _ => HealthStatus::Testing,
    }
}

/// What last went wrong, for this audience. Only administrators see the PATH that was searched for a missing command.
fn last_failure(report: &HealthReport, transport: Option<&Transport>, audience: Audience) -> Option<Failure> {
    let failure = report.last_failure()?.for_audience(audience, transport);
    Some(match &report.search_path {
        Some(path) if audience == Audience::Administrators => {
            failure.with_advice(format!("The node's PATH: {path}"))
        }
        _ => failure,
    })
}

fn summary(listed: &ListedServer, report: Option<&HealthReport>, audience: Audience) -> ServerSummary {
    let entry = &listed.entry;
    let transport = entry.operation.transport.as_ref();
    ServerSummary {
        name: entry.name.clone(),
        title: entry.title().to_owned(),
        description: entry.manifest.description.clone(),
        version: entry.manifest.version.clone(),
        transport: report
            .and_then(|report| report.transport.clone())
            .or_else(|| transport.map(|transport| transport.kind().to_owned())),
        endpoint: transport.map(|transport| audience.endpoint(transport)),
        era: report.and_then(|report| report.era),
        capabilities: report
            .map(|report| report.capabilities.clone())
            .unwrap_or_default(),
        tools_count: report
            .and_then(|report| report.tools_count)
            .or(listed.advertised_tools_count),
        enabled: entry.operation.enabled,
        status: status_of(entry, report),
        is_failing: false,
        latency_ms: report.and_then(|report| report.latency_ms),
        uptime_24h: report.and_then(|report| report.uptime_24h),
        last_active: report.and_then(|report| report.last_active),
        last_error: report
            .filter(|report| report.failures_in_a_row > 0)
            .and_then(|report| last_failure(report, transport, audience))
            .map(|failure| failure.to_string()),
        starting: report.and_then(start_progress),
        idle: false,
        labels: entry.operation.labels.clone(),
        owner: entry.operation.owner.clone(),
    }
}

/// Progress of a server's start, with its text.
fn start_progress(report: &HealthReport) -> Option<StartProgress> {
    let progress = report.starting.clone()?;
    Some(progress.at(clock::now()))
}

fn checked_limit(limit: Option<u32>) -> Result<usize, RegistryError> {
    let limit = limit.map_or(LIST_SERVERS_DEFAULT, |limit| limit as usize);
    if (1..=LIST_SERVERS_MAX).contains(&limit) {
        return Ok(limit);
    }
    Err(RegistryError::Query {
        parameter: "limit",
        detail: format!("is {limit}; allowed: 1 to {LIST_SERVERS_MAX}"),
    })
}

fn checked_search(text: Option<&str>) -> Result<SearchTerms, RegistryError> {
    let text = text.unwrap_or_default();
    if text.chars().count() > SEARCH_CHARS_MAX {
        let detail = format!("has more than {SEARCH_CHARS_MAX} characters");
        return Err(RegistryError::Query {
            parameter: "search",
            detail,
        });
    }
    Ok(SearchTerms::new(text))
}

fn worst_first(hit: &SearchHit<'_>) -> (bool, bool, HealthStatus) {
    let status = status_of(&hit.listed.entry, hit.report);
    (status != HealthStatus::Offline, !hit.is_failing, status)
}

fn in_order(sort: ServerSort, a: &SearchHit<'_>, b: &SearchHit<'_>) -> Ordering {
    let by_key = match sort.key {
        SortKey::Name => a.listed.entry.name.cmp(&b.listed.entry.name),
        SortKey::Title => a.listed.text.title().cmp(b.listed.text.title()),
        SortKey::Status => worst_first(a).cmp(&worst_first(b)),
        SortKey::Updated => a.listed.entry.updated_at.cmp(&b.listed.entry.updated_at),
        SortKey::Latency => return nothing_last(sort, a, b, |report| report.latency_ms),
        SortKey::Uptime => return nothing_last(sort, a, b, |report| report.uptime_24h),
        SortKey::LastActive => {
            return nothing_last(sort, a, b, |report| {
                report.last_active.map(|at| at.unix_ms() as f64)
            });
        }
    };
    if sort.descending { by_key.reverse() } else { by_key }
}

/// The order by a number that not every report has; those without come last in both directions.
fn nothing_last(
    sort: ServerSort,
    a: &SearchHit<'_>,
    b: &SearchHit<'_>,
    number: impl Fn(&HealthReport) -> Option<f64>,
) -> Ordering {
    match (a.report.and_then(&number), b.report.and_then(&number)) {
        (Some(a), Some(b)) if sort.descending => b.total_cmp(&a),
        (Some(a), Some(b)) => a.total_cmp(&b),
        (a, b) => b.is_some().cmp(&a.is_some()),
    }
}

/// The cursor says after which server the next page begins, and where that was: should the server be gone by then,
/// its place is the best that is left.
fn cursor_after(place: usize, name: &ServerName) -> String {
    URL_SAFE_NO_PAD.encode(format!("{place}:{name}"))
}

fn start_after(cursor: &str, hits: &[SearchHit<'_>]) -> Result<usize, RegistryError> {
    let wrong = || RegistryError::Query {
        parameter: "cursor",
        detail: "is invalid; use next_cursor of the previous page unchanged".to_owned(),
    };
    let decoded = URL_SAFE_NO_PAD.decode(cursor).map_err(|_| wrong())?;
    let decoded = String::from_utf8(decoded).map_err(|_| wrong())?;
    let (place, name) = decoded.split_once(':').ok_or_else(wrong)?;
    let place: usize = place.parse().map_err(|_| wrong())?;
    let is_last = |hit: &SearchHit<'_>| hit.listed.entry.name.as_str() == name;
    if place
        .checked_sub(1)
        .and_then(|last| hits.get(last))
        .is_some_and(is_last)
    {
        return Ok(place);
    }
    Ok(hits.iter().position(is_last).map_or(place, |last| last + 1))
}

#[cfg(test)]
mod tests;
