//! Tasks, translated between the core protocol of 2025-11-25 and the extension of 2026-07-28.
//!
//! # Layout
//! - `mapping`: tasks in the format of each era (pure)
//! - `table`: the owners of tasks, and open requests for input; `elsewhere`: the owners of tasks that other nodes know
//! - `exposed`: tasks behind `/mcp` and virtual servers
//! - `of_legacy`: tasks of legacy servers for modern clients. The [exchanger](super::exchanger) has the opposite case
//!
//! Between peers of one era, requests about tasks pass unchanged, but only from the task's owner. The state of a task stays
//! at its server. Behind `/mcp` and virtual servers, the task's ID contains the server's name.
//!
//! Differences between the eras:
//! - `tasks/list` is refused, because the extension does not have this method. (Between legacy peers, a client receives its
//!   own tasks. At `/mcp` and virtual servers, legacy clients receive their tasks that this node knows.)
//! - A legacy server receives the client's capabilities only when the connection starts. So a task belongs to the
//!   connection with the capabilities that the client had when it created the task.
//! - Legacy servers cannot create tasks at modern clients (`tasks.requests.elicitation` in the capabilities of a client).
//! - `notifications/tasks` and `notifications/tasks/status` are not translated: both eras require clients to poll.

mod elsewhere;
pub(super) mod exposed;
pub(super) mod mapping;
pub(super) mod of_legacy;
mod table;

use std::sync::Arc;
use std::time::Duration;

pub(super) use elsewhere::shared_table;
pub(super) use mapping::{created_id, id_of, legacy_server_has, tools_for_legacy};
pub(super) use table::TaskTable;

use serde_json::value::RawValue;
use table::Task;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_connections::upstream::{Envelope, Params};
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::Profile;
use troupe_protocol::mcp::extensions;
use troupe_protocol::mcp::{Era, method};
use troupe_protocol::server::ServerName;

use super::exchange::{Exchange, source_of};
use super::permitted::denied;
use super::refusal::GatewayRefusal;
use super::{McpClient, options_within};
use crate::sessions::messages::SessionsHandle;
use troupe_connections::upstream::CallOptions;

/// Timeout for the result of a task, including the time that the client takes to answer requests for input.
pub(super) const CALL_TIME_MAX: Duration = Duration::from_secs(3_600);

/// Knows whose each task is, on whichever node it began.
pub(super) struct TaskTracker {
    pub upstreams: UpstreamsHandle,
    pub sessions: SessionsHandle,
    pub tasks: Arc<TaskTable>,
}

impl TaskTracker {
    /// Checks whether this client may make requests about the task in the parameters. Returns the tool whose call created the task
    /// if access rules must still allow the tool; they need not for `tasks/cancel`.
    ///
    /// # Errors
    /// If another client created the task: the error is the same as for an unknown task. Also if no node knows the tool, and the access
    /// rules treat the tools of the server differently.
    pub(super) fn check_task(
        &self,
        exchange: &Exchange<'_>,
        params: Option<&RawValue>,
    ) -> Result<Option<Arc<str>>, GatewayRefusal> {
        match exchange.method {
            method::TASKS_GET | method::TASKS_RESULT | method::TASKS_UPDATE | method::TASKS_CANCEL => {
                let (_, task) = self.own_task(exchange, params)?;
                let tool = task.and_then(|task| task.tool);
                let principal = &exchange.client.principal;
                let server = exchange.server;
                let gate = self.upstreams.gate();
                if exchange.method == method::TASKS_CANCEL {
                    Ok(None)
                } else if tool.is_some() || gate.shows_all_tools(principal, server.as_str()) {
                    Ok(tool)
                } else {
                    let reason = "the record of this task was lost, so access rules cannot be checked. Call the tool again";
                    Err(denied(server, "the task", reason))
                }
            }
            _ => Ok(None),
        }
    }

    /// Options of a request about the client's task.
    pub(super) fn options_about_task(&self, exchange: &Exchange<'_>) -> CallOptions {
        let timeout = self.upstreams.call_timeout(exchange.server);
        CallOptions {
            source: source_of(exchange.endpoint),
            task_tool: exchange.task_tool.clone(),
            ..options_within(timeout, exchange.client, None)
        }
    }

    /// Stores the owner of a new task between peers of one era, and removes the tasks of other clients from lists.
    pub(super) fn seen_task(&self, exchange: &Exchange<'_>, reply: RawReply) -> RawReply {
        let RawReply::Result(result) = &reply else {
            return reply;
        };
        match exchange.method {
            method::TOOLS_CALL => self.note_task(exchange, result),
            method::TASKS_LIST => {
                let owner = exchange.client.principal.identity();
                let is_own = |id: &str| {
                    let task = self.tasks.find(exchange.server, id, &owner);
                    task.is_ok_and(|task| task.is_some())
                };
                if let Some(shown) = mapping::tasks_shown(result, is_own) {
                    return RawReply::Result(shown);
                }
            }
            _ => {}
        }
        reply
    }

    /// The task that the parameters name, if this node knows it.
    pub(super) fn own_task(
        &self,
        exchange: &Exchange<'_>,
        params: Option<&RawValue>,
    ) -> Result<(String, Option<Task>), GatewayRefusal> {
        let id = params.and_then(mapping::id_of).ok_or_else(|| {
            GatewayRefusal::InvalidParams("params.taskId is required and must be a string".to_owned())
        })?;
        let owner = exchange.client.principal.identity();
        let task = self.tasks.find(exchange.server, &id, &owner);
        let task = task.map_err(|_| GatewayRefusal::InvalidParams(format!("task {id} does not exist")))?;
        Ok((id.into_owned(), task))
    }

    /// The client's capabilities when it created the task of a request.
    pub(crate) fn profile_of_task(
        &self,
        server: &ServerName,
        client: &McpClient,
        method: &str,
        params: Option<&RawValue>,
    ) -> Option<Profile> {
        if !method.starts_with("tasks/") {
            return None;
        }
        let id = params.and_then(mapping::id_of)?;
        let task = self.tasks.find(server, &id, &client.principal.identity());
        task.ok().flatten().map(|task| task.profile)
    }

    pub(crate) fn note_task(&self, exchange: &Exchange<'_>, created: &RawValue) {
        if let Some(id) = mapping::created_id(created) {
            let owner = exchange.client.principal.identity();
            self.tasks
                .begun(exchange.server, &id, &owner, exchange.profile, exchange.tool);
        }
    }
}

/// Whether the response to this request may contain tasks. Other responses are not parsed.
pub(super) fn may_tell_of_tasks(method: &str, client: &McpClient, envelope: Envelope<'_>) -> bool {
    let wants_task = || match client.era {
        Era::Legacy => envelope.task.is_some(),
        Era::Modern => client.capabilities.as_str().contains(extensions::TASKS),
    };
    match method {
        method::TOOLS_CALL => wants_task(),
        method::TASKS_LIST => true,
        _ => false,
    }
}

/// Whether the client takes a task as the result of the tool call with these parameters.
pub(super) fn takes_task(client: &McpClient, envelope: Envelope<'_>) -> bool {
    may_tell_of_tasks(method::TOOLS_CALL, client, envelope)
        && (client.era == Era::Legacy || mapping::client_knows(&client.capabilities))
}

/// Capabilities and parameters without tasks, for servers and endpoints that have none.
pub(super) fn without_tasks(
    mut client: McpClient,
    method: &str,
    params: Option<Params>,
) -> (McpClient, Option<Params>) {
    if mapping::client_knows(&client.capabilities)
        && let Some(unknowing) = mapping::unknowing(&client.capabilities)
    {
        client.capabilities = unknowing;
    }
    if method == method::TOOLS_CALL
        && Envelope::of(params.as_ref()).task.is_some()
        && let Some(plain) = params.as_deref().and_then(mapping::without_task)
    {
        return (client, Some(plain.into()));
    }
    (client, params)
}
