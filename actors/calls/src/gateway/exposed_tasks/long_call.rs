//! Requests that name a long call by its ID: as a task, or in `read_result`.

use std::time::Duration;

use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::edit;
use troupe_protocol::long_call::LongCallId;
use troupe_protocol::mcp::method;

use super::ExposedTasks;
use crate::answer::GatewayResponse;
use crate::gateway::refusal::GatewayRefusal;
use crate::gateway::{ClientRequest, tasks};

impl ExposedTasks {
    /// Answers a request that [names](named_in) this ID; `None` if the request is about something else, such as a server's task.
    pub(in crate::gateway) async fn about_long_call(
        &self,
        id: LongCallId,
        request: &ClientRequest,
    ) -> Result<Option<GatewayResponse>, GatewayRefusal> {
        let is_tool_call = request.method == method::TOOLS_CALL;
        if is_tool_call && !self.long_calls.calls_reader(request) {
            return Ok(None);
        }
        // A server's own task can have such an ID, and the search for a missing record needs the cluster's majority.
        if !self.long_calls.may_have_long_calls(&request.endpoint) && !self.upstreams.has_long_call(id) {
            return Ok(None);
        }
        let (call, outcome) = match self.long_calls.wait_for(id, request, Duration::ZERO).await {
            Err(error) if error.code() == Code::LongCallNotFound => return Ok(None),
            found => found?,
        };
        // The token of a client may be for this address alone.
        if self.upstreams.gate().is_grant(&request.client.principal)
            && !self.long_calls.leads_to(&request.endpoint, &call.server)
        {
            return Ok(None);
        }
        if is_tool_call {
            self.long_calls.read_result(request, call, outcome).await
        } else {
            self.task_of_long_call(request, call, outcome).await.map(Some)
        }
    }
}

/// The task or the argument `result` of a request, if it has the form of a long call's ID.
pub(in crate::gateway) fn named_in(request: &ClientRequest) -> Option<LongCallId> {
    let params = request.params.as_deref()?;
    let id = match request.method.as_str() {
        method::TASKS_GET | method::TASKS_RESULT | method::TASKS_UPDATE | method::TASKS_CANCEL => {
            tasks::id_of(params)
        }
        method::TOOLS_CALL => {
            // Only arguments that contain the word are parsed.
            let arguments = request.envelope().arguments;
            edit::string_member(
                arguments.filter(|arguments| edit::may_have(arguments.get(), "result"))?,
                "result",
            )
        }
        _ => None,
    };
    id?.trim().parse().ok()
}
