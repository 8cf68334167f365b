//! What the gateway does to a tool call before access rules see it: it drops the arguments that the key names, reads texts by
//! the schemas that Troupe owns, and unwraps `call_tool`, whose call then takes the way of a call by name.

use futures::future::BoxFuture;
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use tokio::time::Instant;
use troupe_connections::upstream::{Params, UpstreamHandle};
use troupe_outbound::UpstreamError;
use troupe_policy::{early, guards};
use troupe_protocol::access::Principal;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits, json_string};
use troupe_protocol::jsonrpc::{RawReply, string_of};
use troupe_protocol::mcp::{Era, arguments, code, method, names, wants_input};
use troupe_protocol::server::{Audience, ServerName};

use super::aggregate::with_member;
use super::refusal::GatewayRefusal;
use super::{ClientRequest, Gateway, REQUEST_STATE, tasks, translate};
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

impl Gateway {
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
                        self.count_refusal(&endpoint, &principal, method::TOOLS_CALL, &refusal);
                    }
                    if matches!(&refusal, GatewayRefusal::Upstream(error) if !error.is_certainly_not_executed())
                    {
                        advice = ". Before you repeat the call, check whether it took effect";
                    }
                    self.told_to(audience, refusal).into_tool_answer(&endpoint, era)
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
            let upstream = self.connect_for(builtin, &request).await?;
            let reply =
                Box::pin(self.exchange(builtin, upstream, request.clone(), None, Instant::now())).await?;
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
                let unknown = || self.unresolved(principal, &name, GatewayRefusal::UnknownTool(name.clone()));
                (self.known_name(&server).ok_or_else(unknown)?, tool)
            }
            (None, None, Some(name)) => {
                let (server, tool) = self.resolve_tool(principal, &name).await?;
                (server, tool.into_owned())
            }
            _ => {
                return Err(invalid(
                    "call_tool requires `server` and `tool`, as find_tools returns them",
                ));
            }
        };
        if server.is_builtin() && !self.has_builtin_tool(&tool).await {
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
            Some(name) => self.known_tool(&name),
            None => Some((self.known_name(&wrapped.server?)?, wrapped.tool?)),
        }
    }

    /// [Reads](arguments::read_texts) the texts in the arguments of a tool call by the tool's schema; `None` if the call is
    /// not understood here. Only for servers that Troupe implements: others may accept more than their schemas say.
    pub(super) async fn read_texts(
        &self,
        upstream: &UpstreamHandle,
        params: &mut Option<Params>,
    ) -> Option<()> {
        let [name, given] = edit::find(params.as_deref()?, ["name", "arguments"]);
        let name = string_of(name?)?.into_owned();
        let given: Value = serde_json::from_str(given?.get()).ok()?;
        let tools = upstream.tools(self.deadline(upstream.name())).await.ok()?;
        let schema = tools.iter().find(|tool| tool.name == name)?.tool().input_schema;
        let mut read = given.clone();
        arguments::read_texts(&mut read, &schema, &schema);
        if read != given {
            *params = with_member(params.as_deref(), "arguments", read.to_string()).map(Params::from);
        }
        Some(())
    }

    /// Whether Troupe wrote the schemas of this server's tools.
    pub(super) fn owns_schemas(&self, server: &ServerName) -> bool {
        let registered = self.parts.registry.load();
        let transport = registered
            .entry(server.as_str())
            .and_then(|entry| entry.operation.transport.as_ref());
        server.is_builtin() || transport.is_some_and(|transport| transport.is_described())
    }
}

/// Whether this request to this server is a call of `call_tool`.
pub(super) fn is_wrapped(server: &ServerName, request: &ClientRequest) -> bool {
    calls_builtin(server, request, names::CALL_TOOL)
}

/// Whether this request to this server is a call of this built-in tool.
pub(super) fn calls_builtin(server: &ServerName, request: &ClientRequest, tool: &str) -> bool {
    server.is_builtin()
        && request.method == method::TOOLS_CALL
        && request.envelope().name().is_some_and(|name| name == tool)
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

/// The message and the code of a JSON-RPC error object.
pub(super) fn error_text(error: &str) -> String {
    let error: Value = serde_json::from_str(error).unwrap_or_default();
    let message = error["message"].as_str().unwrap_or("the call failed");
    let code = error["data"]["code"]
        .as_str()
        .map_or_else(|| error["code"].to_string(), str::to_owned);
    format!("{message} ({code})")
}

/// A JSON-RPC error object as the result of a tool that failed.
pub(super) fn tool_error(client: Era, error: &str, advice: &str) -> String {
    let text = error_text(error) + advice;
    let mut result = json!({ "content": [{ "type": "text", "text": text }], "isError": true });
    if client == Era::Modern {
        result["resultType"] = "complete".into();
    }
    result.to_string()
}
