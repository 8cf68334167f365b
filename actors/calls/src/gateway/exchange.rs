//! A client's request on its way to a connected server: who asks, and what it can do for the server.

use std::sync::Arc;

use tokio::sync::mpsc;
use tokio::time::Instant;
use troupe_connections::upstream::{CallOptions, CallTimeout, CallerId, UpstreamHandle};
use troupe_outbound::{ResultUse, ScriptHost};
use troupe_policy::CallSource;
use troupe_protocol::jsonrpc::RawMessage;
use troupe_protocol::mcp::{LogLevel, Profile};
use troupe_protocol::server::ServerName;

use super::{McpClient, options_within};
use crate::endpoint::McpEndpoint;
use crate::sessions::session::Session;

/// A request on its way.
pub(crate) struct Exchange<'a> {
    pub server: &'a ServerName,
    pub upstream: UpstreamHandle,
    pub client: &'a McpClient,
    pub endpoint: &'a McpEndpoint,
    pub method: &'a str,
    /// The called tool, if the call may become a task.
    pub tool: Option<&'a str>,
    /// The tool whose call became the task that the request is about.
    pub task_tool: Option<Arc<str>>,
    pub notifications: Option<&'a mpsc::Sender<RawMessage>>,
    /// What the client can do for a legacy server.
    pub profile: Profile,
    pub timeout: CallTimeout,
    /// Tells the client apart from others that use the same process.
    pub caller: CallerId,
    /// From which level on it has said that it wants log messages.
    pub log_level: Option<LogLevel>,
    /// When the client's request arrived.
    pub began: Instant,
    /// Makes the calls of the script that the request runs.
    pub script: Option<&'a Arc<dyn ScriptHost>>,
    pub is_in_script: bool,
    /// Whether the request is a long call whose client is answered before it ends.
    pub answers_early: bool,
    /// Whether a legacy client has requested the long call as a task. It then accepts no other result.
    pub becomes_task: bool,
    /// See [`ClientRequest::is_notice_declared`].
    pub is_notice_declared: bool,
}

impl Exchange<'_> {
    /// The options of a request to the server, whose notifications go there.
    pub(super) fn options(&self, notifications: Option<mpsc::Sender<RawMessage>>) -> CallOptions {
        CallOptions {
            source: source_of(self.endpoint),
            task_tool: self.task_tool.clone(),
            log_level: self.log_level,
            began: Some(self.began),
            caller: Some(self.caller),
            script: self.script.cloned(),
            result_use: if self.is_in_script {
                ResultUse::Script
            } else {
                ResultUse::Reading
            },
            answers_early: self.answers_early,
            answers_at_once: self.becomes_task,
            is_notice_declared: self.is_notice_declared,
            ..options_within(self.timeout, self.client, notifications)
        }
    }
}

/// The way in of calls at this endpoint.
pub(super) fn source_of(endpoint: &McpEndpoint) -> CallSource {
    match endpoint {
        McpEndpoint::Aggregate => CallSource::Mcp,
        McpEndpoint::Server(_) => CallSource::Server,
        McpEndpoint::Virtual(name) => CallSource::Virtual(name.clone()),
    }
}

/// What a client can do for a legacy server during one request.
pub(super) fn profile_of(client: &McpClient, session: Option<&Session>, has_stream: bool) -> Profile {
    match session {
        Some(session) if has_stream => session.profile,
        // Without a stream, the client cannot be asked.
        Some(session) => session.profile.without_abilities(),
        None => Profile::of(&client.capabilities),
    }
}
