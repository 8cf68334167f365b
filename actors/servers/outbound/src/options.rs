//! The settings of a connection beside its transport.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use troupe_protocol::mcp::Era;
use troupe_protocol::server::{Libraries, McpGeneration, Operation, Sandbox, Sharing, Transport};
use troupe_protocol::time::Timestamp;

use crate::PersonalProcess;

/// The settings of a connection beside its transport. A change restarts the server.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ConnectOptions {
    /// Whether clients use the same process, whatever their capabilities are.
    pub has_one_process: bool,
    /// Whether that process is told of roots, so that it shows whether it needs them.
    pub declares_roots: bool,
    pub era_policy: EraPolicy,
    /// Who shares an MCP session at a URL. The restart after a change ends the sessions, so that changing it back revives none.
    pub session_sharing: Option<Sharing>,
    /// Trusted certificates in PEM format.
    pub ca_certificate: Option<String>,
    /// The names of the client's headers that the server gets.
    pub pass_headers: Vec<String>,
    pub sandbox: Option<Sandbox>,
    /// Whether a process without a sandbox may reach the node's secrets.
    pub unconfined: bool,
    pub file_persistence: FilePersistence,
    pub libraries: Libraries,
    pub test_files: TestFiles,
    /// Whether a process that has just answered gets time to save before it is stopped.
    pub may_save_late: bool,
    /// Time without calls after which a process stops.
    pub idle_stop: Option<Duration>,
    /// Present for the process of a further person.
    pub personal: Option<Arc<PersonalProcess>>,
}

/// In which generation of MCP a call reaches a server that has both.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum EraPolicy {
    /// In that of its client.
    OfClient,
    /// In the modern one, except for legacy clients that accept requests.
    #[default]
    OfAnsweringClient,
    /// In the legacy one, where the process can ask all clients.
    LegacyFirst,
    /// In the one that an administrator has chosen.
    Chosen(Era),
}

impl EraPolicy {
    pub fn of(operation: &Operation) -> Self {
        if operation.is_process() {
            return Self::of_command(operation);
        }
        if operation.transport.as_ref().is_some_and(Transport::is_described) {
            return Self::Chosen(Era::Modern);
        }
        Self::of_url(operation.generation)
    }

    pub fn of_url(generation: Option<McpGeneration>) -> Self {
        match generation {
            Some(McpGeneration::Legacy) => Self::Chosen(Era::Legacy),
            Some(McpGeneration::Modern) => Self::Chosen(Era::Modern),
            Some(McpGeneration::Auto) | None => Self::OfClient,
        }
    }

    /// The policy of a command with these settings, whatever their transport is.
    pub fn of_command(operation: &Operation) -> Self {
        match operation.generation {
            Some(McpGeneration::Legacy) => Self::Chosen(Era::Legacy),
            Some(McpGeneration::Modern) => Self::Chosen(Era::Modern),
            _ if operation.sharing == Sharing::PerSession => Self::OfClient,
            Some(McpGeneration::Auto) if operation.stateless => Self::OfClient,
            _ if operation.process_per_capabilities => Self::OfAnsweringClient,
            Some(McpGeneration::Auto) | None => Self::LegacyFirst,
        }
    }

    /// Whether the first process or connection begins in the legacy generation.
    pub fn prefers_legacy(self) -> bool {
        matches!(self, Self::LegacyFirst | Self::Chosen(Era::Legacy))
    }
}

/// The files of a sandbox that outlive its process.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum FilePersistence {
    #[default]
    Nothing,
    Packages,
    /// With the home folders, which a later server of the same name does not get.
    All {
        registered_at: Timestamp,
    },
}

/// The files of a sandboxed server in a test.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum TestFiles {
    /// An empty home. The allowed paths stay unchanged.
    #[default]
    Empty,
    /// A copy of the home and the layer in this folder. The allowed paths stay unchanged.
    CopyOf(PathBuf),
    /// An empty home and the real allowed paths: the first start of a new server that cannot be tested.
    FirstStart,
}

fn session_sharing(operation: &Operation) -> Option<Sharing> {
    if !operation.has_url() {
        return None;
    }
    let is_default = operation.sharing.is_shared() && operation.sharing_chosen == Some(false);
    if is_default || !operation.accounts.are_shared() {
        return Some(Sharing::PerPrincipal);
    }
    Some(operation.sharing)
}

impl ConnectOptions {
    /// Whether an administrator has declared that the server keeps nothing between calls.
    pub fn is_stateless(&self) -> bool {
        !self.may_save_late
    }

    pub fn of(operation: &Operation) -> Self {
        Self {
            has_one_process: operation.has_one_process(),
            declares_roots: operation.has_one_process() && operation.sharing_chosen == Some(false),
            era_policy: EraPolicy::of(operation),
            session_sharing: session_sharing(operation),
            ca_certificate: operation.ca_certificate.clone(),
            pass_headers: operation.pass_headers.clone(),
            sandbox: operation.sandbox.clone(),
            unconfined: operation.unconfined,
            file_persistence: FilePersistence::Nothing,
            libraries: operation.libraries,
            test_files: TestFiles::default(),
            may_save_late: !operation.stateless,
            idle_stop: operation.idle_stop_ms.map(Duration::from_millis),
            personal: None,
        }
    }
}
