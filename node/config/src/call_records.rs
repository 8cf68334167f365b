//! `[call_records]`: the record of calls.

use serde::{Deserialize, Serialize};
use troupe_policy::call_records::{ArgumentPolicy, CallRecordSettings, Retention};

use crate::{Bounded, HOUR_MS, MIB};

/// `[call_records]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct CallRecordsConfig {
    /// Whether calls are recorded.
    pub on: bool,
    /// Recording of arguments: none, hashed or full.
    pub arguments: ArgumentPolicy,
    /// How long records are kept.
    pub age_ms_max: Bounded<HOUR_MS, { 3_650 * 24 * HOUR_MS }>,
    /// Maximum size on this node's disk, including copies of other nodes' records.
    pub bytes_max: Bounded<MIB, { 1024 * 1024 * MIB }>,
}

impl CallRecordsConfig {
    /// The settings for the recorder; `None` if calls are not recorded.
    pub fn settings(&self) -> Option<CallRecordSettings> {
        self.on.then_some(CallRecordSettings {
            arguments: self.arguments,
            retention: Retention {
                bytes_max: self.bytes_max.get(),
                age_max: self.age_ms_max.millis(),
            },
        })
    }
}

impl Default for CallRecordsConfig {
    fn default() -> Self {
        Self {
            on: true,
            arguments: ArgumentPolicy::None,
            age_ms_max: const { Bounded::new(90 * 24 * HOUR_MS) },
            bytes_max: const { Bounded::new(1024 * MIB) },
        }
    }
}
