//! The memory and processor time of a server's processes.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What the processes of a server and their descendants use. A figure is `null` if any part of it cannot be measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ServerUsage {
    /// Number of processes that Troupe has started, without their descendants.
    pub processes: Option<u64>,
    /// Memory in bytes. Shared pages count once (PSS). Swapped pages count, and cached files do not.
    pub memory_bytes: Option<u64>,
    /// Processor time in milliseconds since the start of the node, including that of ended processes.
    pub cpu_ms: Option<u64>,
    /// Use of the processor in the last seconds, in percent of one core.
    pub cpu_percent: Option<u64>,
}

impl ServerUsage {
    /// Of a server that has not run.
    pub const ZERO: Self = Self {
        processes: Some(0),
        memory_bytes: Some(0),
        cpu_ms: Some(0),
        cpu_percent: Some(0),
    };
    /// Of a node that does not report.
    pub const UNKNOWN: Self = Self {
        processes: None,
        memory_bytes: None,
        cpu_ms: None,
        cpu_percent: None,
    };

    /// The usage of two nodes together.
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        let sum = |one: Option<u64>, other: Option<u64>| Some(one?.saturating_add(other?));
        Self {
            processes: sum(self.processes, other.processes),
            memory_bytes: sum(self.memory_bytes, other.memory_bytes),
            cpu_ms: sum(self.cpu_ms, other.cpu_ms),
            cpu_percent: sum(self.cpu_percent, other.cpu_percent),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sum_with_an_unknown_part_is_unknown() {
        let known = ServerUsage {
            memory_bytes: Some(7),
            ..ServerUsage::ZERO
        };
        assert_eq!(known.plus(known).memory_bytes, Some(14));
        assert_eq!(known.plus(ServerUsage::UNKNOWN), ServerUsage::UNKNOWN);
    }
}
