//! What a node remembers of its measurements, and the warnings that follow from them. Pure: the time is a parameter.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;
use troupe_connections::upstream::NodeMemory;
use troupe_protocol::api::{Remedy, RemedyAction, Warning, WarningCode, WarningScope};
use troupe_protocol::failure::Failure;
use troupe_protocol::server::{ServerName, ServerUsage};
use troupe_protocol::text::memory_in_words;

use super::policy::{MeasuredProcess, MemoryPressure, used_bytes};

/// A process without a limit is named when it has doubled, and has grown by this much or by a quarter of the node's limit.
const GROWTH_BYTES_MIN: u64 = 1_000_000_000;
/// How long the end of a process is a warning.
const END_SHOWN_FOR: Duration = Duration::from_secs(3_600);
/// A server whose limit is too low ends again and again.
const EVENT_INTERVAL_MIN: Duration = Duration::from_secs(60);
const WARNINGS_MAX: usize = 20;

/// The last measurement, and what has happened to each server on this node.
#[derive(Default)]
pub(crate) struct UsageLedger {
    measured_at: Option<Instant>,
    node: Option<NodeMemory>,
    processes: Vec<MeasuredProcess>,
    by_process: BTreeMap<u32, ProcessHistory>,
    by_server: BTreeMap<ServerName, ServerHistory>,
}

#[derive(Clone, Copy, Default)]
struct ProcessHistory {
    cpu_ms: u64,
    /// Its memory at the first measurement after its start.
    first_bytes: Option<u64>,
}

#[derive(Default)]
struct ServerHistory {
    // Of the last measurement.
    processes: u64,
    memory_bytes: u64,
    recent_cpu_ms: u64,
    cpu_percent: u64,
    /// Of the last measurement at which it had a process.
    is_complete: bool,
    cpu_ms: u64,
    last_end: Option<(Instant, Failure)>,
    /// By whether the event is about an end, and not about an idle process.
    announced_at: BTreeMap<bool, Instant>,
}

impl UsageLedger {
    pub(crate) fn record(&mut self, node: Option<NodeMemory>, processes: Vec<MeasuredProcess>, now: Instant) {
        for server in self.by_server.values_mut() {
            server.processes = 0;
            server.memory_bytes = 0;
            server.recent_cpu_ms = 0;
        }
        let earlier = std::mem::take(&mut self.by_process);
        for process in &processes {
            let usage = process.usage;
            let mut history = earlier.get(&process.id).copied().unwrap_or_default();
            let server = self.by_server.entry(process.server.clone()).or_default();
            server.is_complete = usage.is_complete && (server.is_complete || server.processes == 0);
            server.processes += 1;
            server.memory_bytes += usage.memory_bytes();
            // The time of a tree falls when a descendant leaves it.
            server.recent_cpu_ms += usage.cpu_ms.saturating_sub(history.cpu_ms);
            if usage.is_complete || usage.cpu_ms > history.cpu_ms {
                history.cpu_ms = usage.cpu_ms;
            }
            if usage.is_complete && !process.is_starting {
                history.first_bytes.get_or_insert(usage.memory_bytes());
            }
            self.by_process.insert(process.id, history);
        }
        let elapsed = self
            .measured_at
            .map_or(Duration::MAX, |at| now.saturating_duration_since(at));
        let elapsed_ms = u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX);
        for server in self.by_server.values_mut() {
            server.cpu_ms += server.recent_cpu_ms;
            server.cpu_percent = server.recent_cpu_ms * 100 / elapsed_ms.max(1);
        }
        self.measured_at = Some(now);
        self.node = node;
        self.processes = processes;
    }

    pub(crate) fn retain_servers(&mut self, exists: impl Fn(&ServerName) -> bool) {
        self.by_server.retain(|name, _| exists(name));
    }

    /// Records that a process of the server was ended, or was stopped while idle. Returns whether an event is due.
    pub(crate) fn note_action(&mut self, name: &ServerName, end: Option<Failure>, now: Instant) -> bool {
        let server = self.by_server.entry(name.clone()).or_default();
        let last = server.announced_at.get(&end.is_some());
        let is_due = last.is_none_or(|at| now.saturating_duration_since(*at) >= EVENT_INTERVAL_MIN);
        if is_due {
            server.announced_at.insert(end.is_some(), now);
        }
        if let Some(failure) = end {
            server.last_end = Some((now, failure));
        }
        is_due
    }

    pub(crate) fn node(&self) -> Option<NodeMemory> {
        self.node
    }

    pub fn pressure(&self) -> MemoryPressure {
        self.node.map_or(MemoryPressure::Low, |node| {
            MemoryPressure::of(node, &self.processes)
        })
    }

    /// The usage of a server that now has this number of processes.
    pub(crate) fn usage_of(&self, name: &ServerName, running: u64) -> ServerUsage {
        let unknown = ServerUsage {
            processes: Some(running),
            ..ServerUsage::UNKNOWN
        };
        match self.by_server.get(name) {
            None if running == 0 => ServerUsage::ZERO,
            Some(server) if running == 0 => ServerUsage {
                cpu_ms: server.is_complete.then_some(server.cpu_ms),
                ..ServerUsage::ZERO
            },
            Some(server) if server.is_complete => ServerUsage {
                processes: Some(running),
                memory_bytes: (server.processes > 0).then_some(server.memory_bytes),
                cpu_ms: Some(server.cpu_ms),
                cpu_percent: (server.processes > 0).then_some(server.cpu_percent),
            },
            _ => unknown,
        }
    }

    /// One for the node if it is short of memory, and one for each server that was ended or has grown.
    pub(crate) fn warnings(&self, node_name: &str, now: Instant) -> Vec<Warning> {
        let mut reasons = BTreeMap::new();
        for process in &self.processes {
            if let Some(first_bytes) = self.grown_from(process) {
                let reason = format!(
                    "its process on {node_name} has grown from {} to {} of memory, and has no limit",
                    memory_in_words(first_bytes),
                    memory_in_words(process.usage.memory_bytes())
                );
                reasons.insert(&process.server, reason);
            }
        }
        for (name, server) in &self.by_server {
            if let Some((at, failure)) = &server.last_end
                && now.saturating_duration_since(*at) < END_SHOWN_FOR
            {
                reasons.insert(name, format!("within the last hour on {node_name}, {failure}"));
            }
        }
        let mut warnings = Vec::from_iter(self.node_warning(node_name));
        for (name, reason) in reasons.into_iter().take(WARNINGS_MAX) {
            let advice =
                format!("check the server for a leak, or run `troupe server set {name} --memory SIZE`");
            let title = format!("{name} uses too much memory");
            let warning = Warning::new(WarningCode::ServerMemory, WarningScope::Server, title, reason)
                .with_title_in_text()
                .with_subject(name.as_str())
                .with_remedy(Remedy::new(
                    RemedyAction::EditServer,
                    "Set the memory limit",
                    advice,
                ));
            warnings.push(warning);
        }
        warnings
    }

    /// The first size of a process that looks like a leak.
    fn grown_from(&self, process: &MeasuredProcess) -> Option<u64> {
        let first_bytes = self.by_process.get(&process.id)?.first_bytes?;
        let quarter = self.node.map_or(u64::MAX, |node| node.limit_bytes / 4);
        let growth = process.usage.memory_bytes().saturating_sub(first_bytes);
        let has_grown = growth >= GROWTH_BYTES_MIN.min(quarter).max(first_bytes);
        (has_grown && process.limit_bytes.is_none()).then_some(first_bytes)
    }

    fn node_warning(&self, node_name: &str) -> Option<Warning> {
        let node = self.node?;
        if self.pressure() < MemoryPressure::Short {
            return None;
        }
        let mut reason = format!(
            "node {node_name} and its servers use {} of {} of memory",
            memory_in_words(used_bytes(node, &self.processes)),
            memory_in_words(node.limit_bytes)
        );
        let largest = self
            .by_server
            .iter()
            .max_by_key(|(_, server)| server.memory_bytes);
        if let Some((name, server)) = largest.filter(|(_, server)| server.memory_bytes > 0) {
            reason += &format!(
                ", and the largest server is {name} with {}",
                memory_in_words(server.memory_bytes)
            );
        }
        let title = format!("{node_name} is short of memory");
        let remedy = Remedy::manual(
            "Add memory",
            "give the node more memory, or move servers to other nodes",
        );
        Some(
            Warning::new(WarningCode::MemoryAlmostUsed, WarningScope::Node, title, reason)
                .with_remedy(remedy),
        )
    }
}
