//! The steps from a client's request to the connection of its server, and back to the answer.
//!
//! 1. [`Gateway::take_steps`] chooses by the endpoint. One of several servers first finds the server by the exposed name.
//! 2. The connector finds the connection, and the exchanger makes the request in the way that the two eras need.
//! 3. The reply is translated into the client's era, and a refusal is counted and put into words.
//!
//! What is rare branches off in a boxed future: a request about a long call, a subscription, a call that goes on.

use std::sync::Arc;

use futures::future::BoxFuture;
use tokio::time::Instant;
use troupe_outbound::UpstreamError;
use troupe_policy::early;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{Era, ListKind, method};
use troupe_protocol::server::{Audience, ServerName};
use troupe_runtime::boxed;

use super::log_level::{note_wanted, wanted_log_level};
use super::refusal::GatewayRefusal;
use super::reply::translate;
use super::{ClientRequest, Gateway, call_tool, exposed_tasks, long_calls, permitted, tasks};
use crate::answer::GatewayResponse;
use crate::endpoint::McpEndpoint;

impl Gateway {
    /// The answer to a request. What goes wrong on the way is an answer too.
    pub fn answer(&self, request: ClientRequest) -> BoxFuture<'_, GatewayResponse> {
        boxed(|| early::as_one_request(self.take_steps(request)))
    }

    async fn take_steps(&self, mut request: ClientRequest) -> GatewayResponse {
        call_tool::drop_arguments(&mut request);
        let era = request.client.era;
        let audience = Audience::of(&request.client.principal);
        let requested = request.method.clone();
        let is_tool_call = requested == method::TOOLS_CALL;
        let endpoint = request.endpoint.clone();
        let principal = Arc::clone(&request.client.principal);
        let takes_task = is_tool_call && tasks::takes_task(&request.client, request.envelope());

        // Route.
        let about_long_call = match exposed_tasks::long_call::named_in(&request) {
            Some(id) => boxed(|| self.parts.exposed_tasks.about_long_call(id, &request))
                .await
                .transpose(),
            None => None,
        };
        let answered = match (about_long_call, &endpoint) {
            (Some(answered), _) => answered,
            _ if is_subscriber(&request) => {
                boxed(|| self.parts.subscriptions.answer_subscriber(&request)).await
            }
            (_, McpEndpoint::Aggregate) => boxed(|| self.parts.aggregate.answer_for_all(request)).await,
            (_, McpEndpoint::Server(server)) => boxed(|| self.answer_for_server(server, request)).await,
            (_, McpEndpoint::Virtual(name)) => {
                boxed(|| self.parts.virtual_endpoints.answer_for_virtual(name, request)).await
            }
        };

        // Count.
        match &answered {
            Ok(_) => self.parts.counter.count_served(&principal, &requested),
            Err(_) if early::is_counted() => {}
            Err(refusal) => self
                .parts
                .counter
                .count_refusal(&endpoint, &principal, &requested, refusal),
        }

        // Answer.
        match answered.map_err(|refusal| self.parts.directory.told_to(audience, refusal)) {
            Err(GatewayRefusal::Upstream(UpstreamError::EarlierCall(call))) => {
                boxed(|| {
                    self.parts
                        .long_calls
                        .about_earlier_call(call, &endpoint, &principal, era, takes_task)
                })
                .await
            }
            Err(GatewayRefusal::Upstream(UpstreamError::StillRunning(call))) if takes_task => {
                exposed_tasks::created(&call, era)
            }
            Err(GatewayRefusal::Upstream(UpstreamError::StillRunning(call))) => long_calls::describe(
                &call,
                self.parts.long_calls.reader_at(&endpoint, &principal).as_deref(),
                era,
            ),
            Ok(answer) if matches!(endpoint, McpEndpoint::Server(_)) => answer,
            Ok(answer) => answer.without_status(),
            Err(refusal) if is_tool_call => refusal.into_tool_answer(&endpoint, era),
            Err(refusal) => refusal.into_answer_at(&endpoint, era),
        }
    }

    /// The answer at a server's own endpoint.
    async fn answer_for_server(
        &self,
        server: &ServerName,
        request: ClientRequest,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        if call_tool::is_wrapped(server, &request) {
            return self.parts.forwarder.call_wrapped(server, request).await;
        }
        let began = Instant::now();
        let upstream = self.parts.connector.connect_for(server, &request).await?;
        let wanted = wanted_log_level(&request)?;
        if let Some(answer) = answer_here(request.client.era, upstream.era(), &request.method) {
            note_wanted(wanted);
            return answer;
        }
        let client_era = request.client.era;
        let method = request.method.clone();
        let listed = permitted::kind_of(&method).map(|kind| (kind, request.client.principal.clone()));
        let (server_era, mut reply) = self
            .parts
            .exchanger
            .exchange(server, upstream, request, None, began)
            .await?;
        if let Some((kind, principal)) = listed {
            reply = self
                .parts
                .directory
                .permitted_page(&principal, server, kind, reply);
            if kind == ListKind::Tools && client_era == Era::Legacy {
                reply = self.parts.task_declarations.page_with_long_calls(server, reply);
            }
        }
        // A server that refuses the level sends what it sent before.
        note_wanted(if matches!(reply, RawReply::Result(_)) {
            wanted
        } else {
            None
        });
        translate(server, server_era, client_era, &method, reply)
    }
}

/// Whether a legacy client subscribes to a resource or unsubscribes. Not every such request reaches the server.
fn is_subscriber(request: &ClientRequest) -> bool {
    let method = request.method.as_str();
    request.client.era == Era::Legacy
        && matches!(
            method,
            method::RESOURCES_SUBSCRIBE | method::RESOURCES_UNSUBSCRIBE
        )
}

/// The response to methods that the server's era or the client's does not have; the server is not asked.
fn answer_here(client: Era, server: Era, method: &str) -> Option<Result<GatewayResponse, GatewayRefusal>> {
    let not_found = || Some(Err(GatewayRefusal::MethodNotFound(method.to_owned())));
    match (client, server, method) {
        // 2026-07-28 has taken these away (changelog).
        (
            Era::Modern,
            _,
            method::INITIALIZE
            | method::PING
            | method::LOGGING_SET_LEVEL
            | method::RESOURCES_SUBSCRIBE
            | method::RESOURCES_UNSUBSCRIBE
            | method::TASKS_RESULT,
        ) => not_found(),
        (Era::Legacy, _, method::DISCOVER | method::SUBSCRIPTIONS_LISTEN) => not_found(),
        // Between legacy peers each client is shown its own ([`crate::gateway::tasks`]); the extension has no such thing.
        (Era::Legacy, Era::Legacy, method::TASKS_LIST) => None,
        (_, _, method::TASKS_LIST) => not_found(),
        (Era::Legacy, Era::Modern, method::PING | method::LOGGING_SET_LEVEL) => {
            Some(Ok(GatewayResponse::Result("{}".into())))
        }
        _ => None,
    }
}
