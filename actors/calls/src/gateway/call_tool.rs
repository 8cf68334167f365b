//! What the gateway does to a tool call before access rules see it: it drops the arguments that the key names, and
//! unwraps `call_tool`, whose call then takes the way of a call by name.

use futures::future::BoxFuture;
use serde::Deserialize;
use serde_json::value::RawValue;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::Instant;
use troupe_outbound::UpstreamError;
use troupe_policy::{early, guards};
use troupe_protocol::access::Principal;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits, json_string};
use troupe_protocol::jsonrpc::{RawReply, string_of};
use troupe_protocol::mcp::{Era, code, method, names, wants_input};
use troupe_protocol::server::{Audience, ServerName};
use troupe_runtime::OpaqueArc;
use troupe_runtime::boxed;

use super::connector::ServerConnector;
use super::counting::RefusalCounter;
use super::exchanger::{NOTIFICATIONS_WAITING_MAX, RequestExchanger};
use super::params::{calls_builtin, with_member};
use super::permitted::ServerDirectory;
use super::refusal::GatewayRefusal;
use super::reply::{tool_error, translate, with_addresses};
use super::resolve::NameResolver;
use super::script::ScriptHosts;
use super::{ClientRequest, REQUEST_STATE, tasks};
use crate::answer::GatewayResponse;
use crate::endpoint::McpEndpoint;
use troupe_protocol::jsonrpc::code::INVALID_PARAMS;

/// The arguments of `call_tool`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CallToolArguments {
    server: Option<String>,
    tool: Option<String>,
    /// The name that `/mcp` lists, instead of `server` and `tool`.
    name: Option<String>,
    arguments: Option<Box<RawValue>>,
}

/// Forwards a request whose server is known, or the call inside `call_tool`.
pub(super) struct RequestForwarder {
    pub connector: OpaqueArc<ServerConnector>,
    pub directory: OpaqueArc<ServerDirectory>,
    pub counter: OpaqueArc<RefusalCounter>,
    pub resolver: OpaqueArc<NameResolver>,
    pub scripts: OpaqueArc<ScriptHosts>,
    pub exchanger: OpaqueArc<RequestExchanger>,
}

impl RequestForwarder {
    /// Asks a server on behalf of a client that sees several as one: with changed parameters where they had to be
    /// changed, within a time of its own where it has one, and with the addresses in the result as they are `exposed`.
    pub(super) async fn forward(
        &self,
        server: &ServerName,
        request: ClientRequest,
        changed: Option<Box<RawValue>>,
        time_max: Option<Duration>,
        exposed: impl Fn(&str) -> Option<String> + Send,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let request = ClientRequest {
            params: changed.map(Into::into).or(request.params),
            ..request
        };
        if is_wrapped(server, &request) {
            return self.call_wrapped(server, request).await;
        }
        let began = Instant::now();
        let upstream = self.connector.connect_for(server, &request).await?;
        let in_script = request.in_script.clone();
        if let Some(call) = &in_script {
            boxed(|| self.scripts.admit_in_script(call, &upstream, &request)).await?;
        }
        let client_era = request.client.era;
        let method = request.method.clone();
        let may_begin = || tasks::may_tell_of_tasks(&method, &request.client, request.envelope());
        let may_tell_of_task = method.starts_with("tasks/") || may_begin();
        let info = upstream.info();
        let to_client = request.notifications.clone();
        let to_client_of_tasks = if tasks::exposed::server_has(&info) {
            to_client
        } else {
            None
        };
        let exchanged = match to_client_of_tasks {
            None => {
                self.exchanger
                    .exchange(server, upstream, request, time_max, began)
                    .await
            }
            Some(to_client) => {
                let (notifications, from_server) = mpsc::channel(NOTIFICATIONS_WAITING_MAX);
                let request = ClientRequest {
                    notifications: Some(notifications),
                    ..request
                };
                // Of no type of its own: types of futures in futures can be too deep for the compiler.
                let exchange: BoxFuture<'_, _> = boxed(|| {
                    self.exchanger
                        .exchange(server, upstream, request, time_max, began)
                });
                tasks::exposed::telling(server, &to_client, from_server, exchange).await
            }
        };
        if let Some(call) = in_script {
            call.note_end(&exchanged);
        }
        let (server_era, reply) = exchanged?;
        let answer = translate(server, server_era, client_era, &method, reply)?;
        let result = match with_addresses(&method, answer, &exposed) {
            GatewayResponse::Result(result) => result,
            error @ GatewayResponse::Error { .. } => return Ok(error),
        };
        let of_task = may_tell_of_task.then(|| tasks::exposed::exposed(&method, server, &result));
        Ok(GatewayResponse::Result(of_task.flatten().unwrap_or(result)))
    }

    /// Makes the call inside a call of `call_tool`. Failures are results, which the model reads.
    ///
    /// # Errors
    /// If the call is still running, or has joined one whose result is out of date.
    pub(super) fn call_wrapped<'a>(
        &'a self,
        builtin: &'a ServerName,
        request: ClientRequest,
    ) -> BoxFuture<'a, Result<GatewayResponse, GatewayRefusal>> {
        Box::pin(async move {
            let era = request.client.era;
            let audience = Audience::of(&request.client.principal);
            let endpoint = request.endpoint.clone();
            let principal = request.client.principal.clone();
            let params = request.params.as_deref();
            let is_later_round = params.is_some_and(|params| edit::member(params, REQUEST_STATE).is_some());
            let mut advice = "";
            let answer = match self.unwrap_and_call(builtin, request).await {
                Ok(answer) => answer,
                Err(
                    long_call @ GatewayRefusal::Upstream(
                        UpstreamError::StillRunning(_) | UpstreamError::EarlierCall(_),
                    ),
                ) => return Err(long_call),
                Err(refusal) => {
                    if !early::is_counted() {
                        self.counter
                            .count_refusal(&endpoint, &principal, method::TOOLS_CALL, &refusal);
                    }
                    if matches!(&refusal, GatewayRefusal::Upstream(error) if !error.is_certainly_not_executed())
                    {
                        advice = ". Before you repeat the call, check whether it took effect";
                    }
                    self.directory
                        .told_to(audience, refusal)
                        .into_tool_answer(&endpoint, era)
                }
            };
            // The client knows no output schema for `call_tool`, whatever that of the tool inside allows.
            if let GatewayResponse::Result(result) = &answer
                && guards::has_notice(result)
                && let Some(told) =
                    edit::known(result).and_then(|result| guards::with_structured_notice(result, None))
            {
                return Ok(GatewayResponse::Result(told.into()));
            }
            Ok(match answer {
                // The client, not the model, has written the request state.
                GatewayResponse::Error {
                    code: INVALID_PARAMS, ..
                } if is_later_round => answer,
                // The client acts on these errors itself.
                GatewayResponse::Error {
                    code: code::URL_ELICITATION_REQUIRED | code::MISSING_CLIENT_CAPABILITY,
                    ..
                }
                | GatewayResponse::Result(_) => answer,
                GatewayResponse::Error { ref object, .. } => {
                    GatewayResponse::Result(tool_error(era, object, advice).into())
                }
            })
        })
    }

    async fn unwrap_and_call(
        &self,
        builtin: &ServerName,
        mut request: ClientRequest,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        // Mcp-Param headers follow the schema of `call_tool`, which asks for none.
        request.param_headers = None;
        if let Some(call) = &request.in_script {
            call.note_wrapped();
        }
        // Rules about a virtual server can deny `call_tool` itself, or require an approval. Only the gate's verdict counts:
        // the built-in server does not run this tool.
        if request.client.principal.via.is_some() {
            let upstream = self.connector.connect_for(builtin, &request).await?;
            let (_, reply) =
                Box::pin(
                    self.exchanger
                        .exchange(builtin, upstream, request.clone(), None, Instant::now()),
                )
                .await?;
            if matches!(&reply, RawReply::Result(result) if wants_input(result)) {
                return translate(
                    builtin,
                    Era::Modern,
                    request.client.era,
                    method::TOOLS_CALL,
                    reply,
                );
            }
        }
        let (server, params) = self
            .unwrapped(&request.client.principal, request.params.as_deref())
            .await?;
        request.params = params.map(Into::into);
        drop_arguments(&mut request);
        // Only `/mcp` leads to the tasks and resources of every server.
        let is_aggregate = request.endpoint == McpEndpoint::Aggregate;
        if !is_aggregate {
            (request.client, request.params) =
                tasks::without_tasks(request.client, method::TOOLS_CALL, request.params);
        }
        let is_exposed = is_aggregate && !server.is_builtin();
        let exposed = |uri: &str| is_exposed.then(|| names::exposed_uri(server.as_str(), uri));
        Box::pin(self.forward(&server, request, None, None, exposed)).await
    }

    /// The server and the parameters of the call inside. All members but `name` and `arguments` stay as they are.
    async fn unwrapped(
        &self,
        principal: &Principal,
        params: Option<&RawValue>,
    ) -> Result<(ServerName, Option<Box<RawValue>>), GatewayRefusal> {
        let invalid = |reason: &str| GatewayRefusal::InvalidParams(reason.to_owned());
        let given = params.and_then(|params| edit::member(params, "arguments"));
        let wrapped: CallToolArguments =
            serde_json::from_str(given.map_or("{}", RawValue::get)).map_err(|error| {
                invalid(&format!(
                    "{error}; the arguments of the tool belong in `arguments`"
                ))
            })?;
        let (server, tool) = match (wrapped.server, wrapped.tool, wrapped.name) {
            (Some(server), Some(tool), None) => {
                let name = names::exposed_name(&server, &tool);
                let unknown = || {
                    self.directory
                        .unresolved(principal, &name, GatewayRefusal::UnknownTool(name.clone()))
                };
                (self.directory.known_name(&server).ok_or_else(unknown)?, tool)
            }
            (None, None, Some(name)) => {
                let (server, tool) = self.resolver.resolve_tool(principal, &name).await?;
                (server, tool.into_owned())
            }
            _ => {
                return Err(invalid(
                    "call_tool requires `server` and `tool`, as find_tools returns them",
                ));
            }
        };
        if server.is_builtin() && !self.directory.has_builtin_tool(&tool).await {
            return Err(invalid(&format!(
                "tool {tool} does not exist; search for tools with find_tools"
            )));
        }
        if server.is_builtin() && tool != names::RUN_SCRIPT {
            return Err(invalid(
                "call_tool cannot call tools of the server troupe; call these tools directly",
            ));
        }
        // Models often write the object as JSON text.
        let given = wrapped.arguments.as_deref();
        let text = given.and_then(string_of);
        let object = text.as_deref().unwrap_or(given.map_or("{}", RawValue::get));
        let object = serde_json::from_str::<&RawValue>(object)
            .map(RawValue::get)
            .unwrap_or_default();
        if !object.starts_with('{') {
            return Err(invalid("`arguments` must be a JSON object"));
        }
        // A line break would end the message to a process. In JSON it can only be white space.
        let params = with_member(params, "arguments", object.replace(['\n', '\r'], " "));
        Ok((server, with_member(params.as_deref(), "name", json_string(&tool))))
    }

    /// The server and tool that these parameters of `call_tool` name, as far as this node knows without asking a server.
    pub(super) fn wrapped_tool(&self, params: &RawValue) -> Option<(ServerName, String)> {
        let wrapped: CallToolArguments =
            serde_json::from_str(edit::member(params, "arguments")?.get()).ok()?;
        match wrapped.name {
            Some(name) => self.directory.known_tool(&name),
            None => Some((self.directory.known_name(&wrapped.server?)?, wrapped.tool?)),
        }
    }
}

/// Whether this request to this server is a call of `call_tool`.
pub(super) fn is_wrapped(server: &ServerName, request: &ClientRequest) -> bool {
    calls_builtin(server, request, names::CALL_TOOL)
}

/// Removes the arguments that the caller's client adds to every tool call.
pub(super) fn drop_arguments(request: &mut ClientRequest) {
    let dropped = &request.client.principal.client.dropped_arguments;
    if dropped.is_empty() || request.method != method::TOOLS_CALL {
        return;
    }
    let edits = ObjectEdits {
        set: Vec::new(),
        remove: dropped.iter().map(String::as_str).collect(),
    };
    let params = request.params.as_deref();
    let kept = params.and_then(|params| edit::with_members(edit::member(params, "arguments")?, &edits));
    if let Some(changed) = kept.and_then(|kept| with_member(params, "arguments", kept)) {
        request.params = Some(changed.into());
    }
}
