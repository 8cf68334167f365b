//! Which processes have to end for their memory. Pure.
//!
//! Only what the node and its servers use counts. So neither the page cache nor another program ever ends a server.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use troupe_connections::upstream::{NodeMemory, TreeUsage};
use troupe_protocol::failure::FailureCause;
use troupe_protocol::server::ServerName;

// In percent of the node's limit.
const HALF_USED_PERCENT: u64 = 50;
const SHORT_PERCENT: u64 = 75;
const STOP_IDLE_PERCENT: u64 = 80;
const END_LARGEST_PERCENT: u64 = 90;
/// If the node's own process fills the limit, the end of a smaller process than this is no help.
const WORTH_ENDING_PERCENT: u64 = 5;
/// A shorter pause is one between the calls of a job.
const IDLE_MIN: Duration = Duration::from_secs(10);

/// A process of a server, as it has just been measured.
#[derive(Debug, Clone)]
pub(crate) struct MeasuredProcess {
    pub id: u32,
    pub server: ServerName,
    pub usage: TreeUsage,
    /// The server's `--memory`.
    pub limit_bytes: Option<u64>,
    pub is_starting: bool,
    /// `None` unless it belongs to one person, window or session.
    pub personal_idle_time: Option<Duration>,
    pub person: Option<String>,
}

/// What happens to a process.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum MemoryAction {
    StopIdle,
    End(FailureCause),
}

impl MemoryAction {
    pub fn is_end(&self) -> bool {
        matches!(self, Self::End(_))
    }
}

/// How full a node is. The steps are wide, so that the usual ups and downs change no placement.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum MemoryPressure {
    /// Also for a node that cannot tell, so that it still gets its share of the servers.
    #[default]
    Low,
    HalfUsed,
    Short,
}

impl MemoryPressure {
    pub(crate) fn of(node: NodeMemory, processes: &[MeasuredProcess]) -> Self {
        match percent_of(node, used_bytes(node, processes)) {
            SHORT_PERCENT.. => Self::Short,
            HALF_USED_PERCENT.. => Self::HalfUsed,
            _ => Self::Low,
        }
    }
}

/// What the node and its servers have resident.
pub(crate) fn used_bytes(node: NodeMemory, processes: &[MeasuredProcess]) -> u64 {
    let of_servers: u64 = processes.iter().map(|process| process.usage.resident_bytes).sum();
    node.own_bytes + of_servers
}

fn percent_of(node: NodeMemory, bytes: u64) -> u64 {
    bytes.saturating_mul(100) / node.limit_bytes.max(1)
}

/// The actions, each with the index of its process.
pub(crate) fn decide(node: Option<NodeMemory>, processes: &[MeasuredProcess]) -> Vec<(usize, MemoryAction)> {
    let mut actions = Vec::new();
    let mut staying = Vec::new();
    for (index, process) in processes.iter().enumerate() {
        let used_bytes = process.usage.memory_bytes();
        // An installation can need more than the server does.
        match process
            .limit_bytes
            .filter(|limit| used_bytes > *limit && !process.is_starting)
        {
            Some(limit_bytes) => {
                let cause = FailureCause::OutOfMemory {
                    used_bytes,
                    limit_bytes,
                    is_limit_of_node: false,
                };
                actions.push((index, MemoryAction::End(cause)));
            }
            None => staying.push((index, process)),
        }
    }
    if let Some(node) = node {
        actions.extend(relieve(node, staying));
    }
    actions
}

/// Stops idle personal processes, first those of the person who holds the most memory. If that is not enough, ends the largest
/// process.
fn relieve(node: NodeMemory, mut processes: Vec<(usize, &MeasuredProcess)>) -> Vec<(usize, MemoryAction)> {
    let mut used_bytes = node.own_bytes;
    let mut bytes_by_person: BTreeMap<Option<&str>, u64> = BTreeMap::new();
    for &(_, process) in &processes {
        used_bytes += process.usage.resident_bytes;
        if process.personal_idle_time.is_some() {
            *bytes_by_person.entry(process.person.as_deref()).or_default() += process.usage.resident_bytes;
        }
    }
    let is_node_at_fault = percent_of(node, node.own_bytes) >= STOP_IDLE_PERCENT;
    processes.retain(|(_, process)| {
        let bytes = process.usage.resident_bytes;
        bytes > 0 && (!is_node_at_fault || percent_of(node, bytes) >= WORTH_ENDING_PERCENT)
    });
    let mut actions = Vec::new();
    while percent_of(node, used_bytes) >= STOP_IDLE_PERCENT {
        let idle = processes.iter().enumerate().filter_map(|(at, &(_, process))| {
            let idle_time = process.personal_idle_time.filter(|time| *time >= IDLE_MIN)?;
            Some((
                bytes_by_person.get(&process.person.as_deref()).copied(),
                idle_time,
                at,
            ))
        });
        let Some((_, _, at)) = idle.max() else {
            break;
        };
        let (index, process) = processes.swap_remove(at);
        used_bytes -= process.usage.resident_bytes;
        *bytes_by_person.entry(process.person.as_deref()).or_default() -= process.usage.resident_bytes;
        actions.push((index, MemoryAction::StopIdle));
    }
    // One at a time: the next measurement shows what that has freed.
    let largest = processes
        .into_iter()
        .max_by_key(|(_, process)| process.usage.resident_bytes);
    if let Some((index, process)) = largest
        && percent_of(node, used_bytes) >= END_LARGEST_PERCENT
    {
        let cause = FailureCause::OutOfMemory {
            used_bytes: process.usage.memory_bytes(),
            limit_bytes: node.limit_bytes,
            is_limit_of_node: true,
        };
        actions.push((index, MemoryAction::End(cause)));
    }
    actions
}

/// Keeps an end only if the measurement before has ended the same process. While a process starts another, their memory can count
/// twice.
pub(crate) fn confirm(actions: &mut Vec<(usize, MemoryAction)>, earlier: &[(usize, MemoryAction)]) {
    actions.retain(|(index, action)| {
        !action.is_end()
            || earlier
                .iter()
                .any(|(other, action)| other == index && action.is_end())
    });
}
