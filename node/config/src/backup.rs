//! `[backup]`: scheduled backups.

use serde::{Deserialize, Serialize};

use super::{Bounded, HOUR_MS, SECOND_MS};

/// `[backup]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BackupConfig {
    /// An existing folder for this node's backups; empty: no scheduled backups.
    pub folder: String,
    /// Interval between backups.
    pub interval_ms: Bounded<SECOND_MS, { 365 * 24 * HOUR_MS }>,
    /// Number of backups to keep; the oldest are deleted first.
    pub files_max: Bounded<1, 10_000>,
    /// Whether backups contain the files of documents.
    pub documents: bool,
    /// File with the passphrase that encrypts the backups. A schedule without one goes on in clear text, with an error in the status.
    pub passphrase_file: String,
}

impl Default for BackupConfig {
    fn default() -> Self {
        Self {
            folder: String::new(),
            interval_ms: const { Bounded::new(24 * HOUR_MS) },
            files_max: const { Bounded::new(7) },
            documents: true,
            passphrase_file: String::new(),
        }
    }
}
