//! The health reports of all servers: written by the probers, read by all other parts.
//!
//! A report changes with each probe, which for thousands of servers is often; the view of all is made only when
//! it is read.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use tokio::sync::broadcast;
use troupe_cluster::shared_status::SharedStatus;
use troupe_protocol::error::Code;
use troupe_protocol::health::{HealthEvent, HealthHistory, HealthReport, HealthStatus};
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_registry::HealthByServer;

use super::history::ProbeHistory;
use super::placed::HealthNews;

/// How many events a slow subscriber may be behind before it has to read the view again.
const EVENTS_MAX: usize = 1_024;

#[derive(Debug, Default)]
struct ServerHealth {
    report: Arc<HealthReport>,
    history: ProbeHistory,
    /// What this node has published last, unless another node has reported since.
    published: Option<Arc<HealthReport>>,
}

/// The status as it counts for the uptime.
fn counted_as(report: &HealthReport) -> HealthStatus {
    if report.has_outage() {
        HealthStatus::Offline
    } else {
        report.status
    }
}

/// Which node reports the health of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum HealthSource {
    Here,
    /// It knows since when, and how it was before this node looked.
    OtherNode,
}

/// How all servers fare.
#[derive(Debug)]
pub(crate) struct HealthTable {
    known: Mutex<HashMap<ServerName, ServerHealth>>,
    view: ArcSwap<HealthByServer>,
    is_stale: AtomicBool,
    events: broadcast::Sender<HealthEvent>,
    now: fn() -> Timestamp,
    /// What the other nodes are let know.
    pub news: Arc<SharedStatus>,
}

impl HealthTable {
    pub fn new(now: fn() -> Timestamp) -> Self {
        Self {
            news: Arc::default(),
            known: Mutex::default(),
            view: ArcSwap::default(),
            is_stale: AtomicBool::new(false),
            events: broadcast::Sender::new(EVENTS_MAX),
            now,
        }
    }

    pub fn now(&self) -> Timestamp {
        (self.now)()
    }

    pub fn subscribe(&self) -> broadcast::Receiver<HealthEvent> {
        self.events.subscribe()
    }

    /// The reports of all servers.
    pub fn view(&self) -> Arc<HealthByServer> {
        if self.is_stale.swap(false, Ordering::AcqRel) {
            let known = self.known.lock();
            let view: HealthByServer = known
                .iter()
                .map(|(name, known)| (name.clone(), Arc::clone(&known.report)))
                .collect();
            // Stored under the lock, so that an older view never replaces a newer one.
            self.view.store(Arc::new(view));
        }
        self.view.load_full()
    }

    pub fn report(&self, name: &ServerName) -> Option<Arc<HealthReport>> {
        self.known.lock().get(name).map(|known| Arc::clone(&known.report))
    }

    pub fn history(&self, name: &ServerName) -> HealthHistory {
        let now = self.now();
        self.known
            .lock()
            .get_mut(name)
            .map(|known| known.history.report(now))
            .unwrap_or_default()
    }

    /// Changes the report of a server that this node probes, and lets the other nodes know.
    pub fn update(
        &self,
        name: &ServerName,
        probe: Option<Option<f64>>,
        change: impl FnOnce(&mut HealthReport),
    ) -> Arc<HealthReport> {
        let report = self.change(name, probe, HealthSource::Here, change);
        let (key, news) = self.next_news(name, &report);
        self.news.publish_json(key, &(name, news));
        report
    }

    /// After a takeover this is the whole report, because a restarted node no longer gets it from the former prober.
    fn next_news(&self, name: &ServerName, report: &Arc<HealthReport>) -> (String, HealthNews) {
        let mut known = self.known.lock();
        let published = known
            .get_mut(name)
            .and_then(|known| known.published.replace(Arc::clone(report)));
        HealthNews::of(name, &published.unwrap_or_default(), report)
    }

    /// Takes over what another node let know.
    pub fn hear(&self, name: &ServerName, news: HealthNews) {
        let before = self.report(name).unwrap_or_default();
        let mut now = HealthReport::clone(&before);
        news.apply(&mut now);
        let has_answered = now.failures_in_a_row == 0 && now.last_probe == now.last_active;
        let probe = (now.last_probe != before.last_probe && now.last_probe.is_some())
            .then_some(if has_answered { now.latency_ms } else { None });
        self.change(name, probe, HealthSource::OtherNode, |report| *report = now);
    }

    /// Changes the report of a server. Sends an event when the status changed or `probe` has the outcome of a probe.
    fn change(
        &self,
        name: &ServerName,
        probe: Option<Option<f64>>,
        source: HealthSource,
        change: impl FnOnce(&mut HealthReport),
    ) -> Arc<HealthReport> {
        let now = self.now();
        let mut known = self.known.lock();
        let known = known.entry(name.clone()).or_default();
        let mut report = HealthReport::clone(&known.report);
        let before = report.status;
        let starting_before = report.starting.clone();
        change(&mut report);
        report.outage_ended_at = known.report.outage_ended_at;
        // Checks that met an open circuit have not seen the fault, so later ones cannot tell its end.
        if known.report.has_outage()
            && !report.has_outage()
            && known.report.last_error_code != Some(Code::CircuitOpen.to_string())
        {
            report.outage_ended_at = Some(now);
        }
        let is_told = source == HealthSource::OtherNode;
        if is_told {
            known.published = None;
        }
        if report.since.is_none() || (report.status != before && !is_told) {
            report.since = Some(now);
        }
        known.history.status_is(counted_as(&report), now);
        // A report that is new to this node tells of a time that its history lacks.
        if let Some(crashes) = report.crashes
            && known.report.last_probe.is_some()
            && !known.report.has_outage()
        {
            known
                .history
                .was_down_for(crashes.down_ms_since(known.report.crashes));
        }
        if let Some(latency_ms) = probe {
            known.history.probed(latency_ms, now);
        }
        let observed_here = known.history.uptime(now);
        if !is_told || report.uptime_24h.is_none() {
            report.uptime_24h = observed_here;
        }
        known.report = Arc::new(report);
        self.is_stale.store(true, Ordering::Release);
        let report = Arc::clone(&known.report);
        let has_changed = report.status != before || report.starting != starting_before || probe.is_some();
        if has_changed && self.events.receiver_count() > 0 {
            let now = Some(HealthReport::clone(&report));
            let _ = self.events.send(HealthEvent {
                name: name.clone(),
                before,
                now,
            });
        }
        report
    }

    /// Forgets a server that is no longer registered.
    pub fn remove(&self, name: &ServerName) {
        let Some(known) = self.known.lock().remove(name) else {
            return;
        };
        self.is_stale.store(true, Ordering::Release);
        let before = known.report.status;
        let _ = self.events.send(HealthEvent {
            name: name.clone(),
            before,
            now: None,
        });
    }

    /// The servers with a report.
    pub fn names(&self) -> Vec<ServerName> {
        self.known.lock().keys().cloned().collect()
    }

    /// A server is enabled and another node probes it: nothing is known of it until that tells.
    pub fn expect(&self, name: &ServerName) {
        let status = self.report(name).map(|report| report.status);
        if status.is_none_or(|status| status == HealthStatus::Disabled) {
            self.change(name, None, HealthSource::Here, |report| {
                report.status = HealthStatus::Testing
            });
        }
    }

    /// Marks a server as disabled. The rest of its report stays.
    pub fn disable(&self, name: &ServerName) {
        self.change(name, None, HealthSource::Here, |report| {
            report.status = HealthStatus::Disabled;
            report.failures_in_a_row = 0;
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_takes_over_publishes_the_whole_report_once() {
        let name = ServerName::new("shop").unwrap();
        let board = HealthTable::new(Timestamp::default);
        let report = board.update(&name, None, |report| report.status = HealthStatus::Online);
        board.hear(
            &name,
            HealthNews::Report(Box::new(HealthReport::clone(&report)), String::new()),
        );
        assert!(matches!(
            board.next_news(&name, &report).1,
            HealthNews::Report(..)
        ));
        assert!(matches!(board.next_news(&name, &report).1, HealthNews::Probed(_)));
    }

    #[test]
    fn only_an_outage_that_checks_have_seen_has_an_end() {
        let name = ServerName::new("shop").unwrap();
        for (code, has_end) in [(Code::UpstreamUnreachable, true), (Code::CircuitOpen, false)] {
            let board = HealthTable::new(Timestamp::default);
            board.update(&name, None, |report| {
                report.status = HealthStatus::Offline;
                report.last_error_code = Some(code.to_string());
            });
            let report = board.update(&name, None, |report| report.status = HealthStatus::Online);
            assert_eq!(report.outage_ended_at.is_some(), has_end);
        }
    }
}
