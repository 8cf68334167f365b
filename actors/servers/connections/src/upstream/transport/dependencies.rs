//! What a transport needs to open a connection.

use std::sync::Arc;
use troupe_outbound::ConnectOptions;
use troupe_processes::confined::CommandCallers;
use troupe_protocol::mcp::Profile;
use troupe_server_log::LogRing;

use super::connection_context::OnNotice;
use super::endpoint::UpstreamSettings;
use super::startup::Startup;
use super::stdio::sandboxed::{InstallAttempt, TestRun};
use crate::upstream::connection_key::ConnectionIdentity;
use crate::upstream::in_flight::CallTable;
use crate::upstream::processes::ServerProcesses;
use crate::upstream::session::ResumableSession;

/// The parts that all connections to one server need.
#[derive(Clone)]
pub(in crate::upstream) struct ConnectionDependencies {
    pub calls: Arc<CallTable>,
    pub log: Arc<LogRing>,
    pub on_notice: OnNotice,
    pub settings: Arc<UpstreamSettings>,
    /// The capabilities of the clients that use the connection.
    pub profile: Profile,
    /// Whether the connection must use the legacy generation.
    pub is_legacy: bool,
    pub identity: ConnectionIdentity,
    /// The MCP session that an earlier connection of these clients has left at the server.
    pub session: Option<ResumableSession>,
    pub options: ConnectOptions,
    pub callers: CommandCallers,
    pub startup: Arc<Startup>,
    /// `None` for a trial, which uses none of the server's files.
    pub processes: Option<Arc<ServerProcesses>>,
    pub install_attempt: InstallAttempt,
    /// Present in the trial of a sandboxed server.
    pub test: Option<Arc<TestRun>>,
}

impl ConnectionDependencies {
    /// Whether the process serves clients with any capabilities.
    pub fn is_for_all_clients(&self) -> bool {
        self.options.has_one_process && (!self.is_legacy || self.profile == Profile::all_shared())
    }
}
