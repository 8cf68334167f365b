//! `[store]`: the data folder.

use serde::{Deserialize, Serialize};

use super::{Bounded, HOUR_MS, SECOND_MS};

/// `[store]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct StoreConfig {
    /// Time within which deleted data leaves the disk.
    pub erase_within_ms: Bounded<SECOND_MS, { 365 * 24 * HOUR_MS }>,
}

impl Default for StoreConfig {
    fn default() -> Self {
        Self {
            erase_within_ms: const { Bounded::new(24 * HOUR_MS) },
        }
    }
}
