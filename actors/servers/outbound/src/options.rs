//! The settings of a connection beside its transport.

use std::time::Duration;

use troupe_protocol::server::{Operation, Sandbox};
use troupe_protocol::time::Timestamp;

/// The settings of a connection beside its transport. A change restarts the server.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ConnectOptions {
    /// Whether clients use the same process, whatever their capabilities are.
    pub has_one_process: bool,
    /// Whether that process is told of roots, so that it shows whether it needs them.
    pub declares_roots: bool,
    /// Trusted certificates in PEM format.
    pub ca_certificate: Option<String>,
    /// The names of the client's headers that the server gets.
    pub pass_headers: Vec<String>,
    pub sandbox: Option<Sandbox>,
    pub kept_files: KeptFiles,
    /// Time without calls after which a process stops.
    pub idle_stop: Option<Duration>,
}

/// The files of a sandbox that outlive its process.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum KeptFiles {
    #[default]
    Nothing,
    Packages,
    /// With the home folders, which a later server of the same name does not get.
    All {
        registered_at: Timestamp,
    },
}

impl ConnectOptions {
    pub fn of(operation: &Operation) -> Self {
        Self {
            has_one_process: operation.has_one_process(),
            declares_roots: operation.has_one_process() && operation.sharing_chosen == Some(false),
            ca_certificate: operation.ca_certificate.clone(),
            pass_headers: operation.pass_headers.clone(),
            sandbox: operation.sandbox.clone(),
            kept_files: KeptFiles::Nothing,
            idle_stop: operation.idle_stop_ms.map(Duration::from_millis),
        }
    }
}
