//! Long calls as their clients see them: the answer that a call is still running, and `read_result` with the call's ID.
//! Clients with tasks get a [task](super::exposed_tasks) instead.
//!
//! The gateway answers `read_result` itself, because the result needs the era of the client and the addresses of the endpoint.
//! The right to call the tool decides who reads its result.
//!
//! # Layout
//! - here: the early answer and `read_result`; `declarations`: which tools can run as tasks
//! - `earlier`: the answer in place of a result that is out of date; `questions`: the server's questions to a client that waits by ID

pub(super) mod declarations;
mod earlier;
pub(super) mod questions;

use std::fmt::Write as _;
use std::time::Duration;

use serde_json::json;
use serde_json::value::RawValue;
use troupe_connections::upstream::LongCallOutcome;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_outbound::{StillRunning, UpstreamError};
use troupe_policy::guards::{has_notice, with_notice, with_structured_notice};
use troupe_policy::{Action, Arguments};
use troupe_protocol::access::{Principal, ToolAnnotations};
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::{RawReply, edit};
use troupe_protocol::long_call::{LongCall, LongCallId};
use troupe_protocol::mcp::names::{self, READ_RESULT};
use troupe_protocol::mcp::{Descriptor, Era, method, wants_input};
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_protocol::server::{Audience, ServerName};
use troupe_protocol::virtual_server::{VirtualItem, VirtualKind};
use troupe_registry::RegistryHandle;
use troupe_registry::VirtualServersHandle;
use troupe_runtime::Deadline;
use troupe_runtime::OpaqueArc;

use super::links::{LinkSealer, address_at};
use super::permitted::ServerDirectory;
use super::refusal::GatewayRefusal;
use super::reply::{tool_error, translate, with_addresses};
use super::{ClientRequest, input, tasks};
use crate::answer::GatewayResponse;
use crate::endpoint::McpEndpoint;

/// The key of `_meta` with the ID of a call that is still running.
const META_KEY: &str = "troupe/longCall";
/// The longest wait of `read_result`: half the usual timeout of clients.
const READ_WAIT_MAX: Duration = Duration::from_secs(30);

/// Waits for long calls, and words their outcomes for clients.
pub struct LongCallReader {
    pub(super) upstreams: UpstreamsHandle,
    pub(super) registry: RegistryHandle,
    pub(super) virtual_servers: VirtualServersHandle,
    pub(super) directory: OpaqueArc<ServerDirectory>,
    pub(super) links: OpaqueArc<LinkSealer>,
}

impl LongCallReader {
    /// Whether some tool of the server has `answer_within`.
    pub(super) fn has_long_calls(&self, server: &str) -> bool {
        self.registry.load().with_long_calls.contains_key(server)
    }

    /// Whether a call at this endpoint can be a long call. Needs no parameters, so that other calls pay nothing for the option.
    pub fn may_have_long_calls(&self, endpoint: &McpEndpoint) -> bool {
        match endpoint {
            // The built-in `call_tool` reaches every server.
            McpEndpoint::Server(server) if !server.is_builtin() => self.has_long_calls(server.as_str()),
            _ => !self.registry.load().with_long_calls.is_empty(),
        }
    }

    /// Whether the request is a long call of an MCP client. Scripts and the REST API wait for the end.
    pub(super) fn answers_early(&self, server: &ServerName, request: &ClientRequest) -> bool {
        let is_of_client = request.is_of_mcp_client();
        if !is_of_client || request.method != method::TOOLS_CALL || !self.has_long_calls(server.as_str()) {
            return false;
        }
        let tool = request.envelope().name();
        tool.is_some_and(|tool| self.upstreams.answer_within(server, &tool).is_some())
    }

    /// Whether this built-in tool is `read_result`, and the principal can make long calls. `/mcp` then lists it for every key.
    pub(super) fn is_needed_reader(&self, principal: &Principal, tool: &Descriptor) -> bool {
        if tool.name != READ_RESULT {
            return false;
        }
        let registered = self.registry.view();
        let mut servers = registered.with_long_calls.values();
        servers.any(|entry| entry.operation.enabled && self.directory.shows(principal, &entry.name))
    }

    /// The name under which the principal can call `read_result` at this endpoint.
    pub(super) fn reader_at(&self, endpoint: &McpEndpoint, principal: &Principal) -> Option<String> {
        let name = match endpoint {
            McpEndpoint::Aggregate => return Some(READ_RESULT.to_owned()),
            McpEndpoint::Server(server) => server.is_builtin().then(|| READ_RESULT.to_owned())?,
            McpEndpoint::Virtual(name) => {
                let server = self.virtual_servers.get(name.as_str())?;
                let builtin = || {
                    server
                        .items_of(VirtualKind::Tool)
                        .filter(|item| item.server.is_builtin())
                };
                let is_free = server
                    .find(VirtualKind::Tool, READ_RESULT)
                    .is_some_and(|item| item.is_whole());
                match builtin().find(|item| item.name == READ_RESULT) {
                    Some(item) => item.exposed_name().to_owned(),
                    None if is_free && builtin().any(|item| item.is_whole()) => READ_RESULT.to_owned(),
                    None => return None,
                }
            }
        };
        self.may_call_reader(endpoint, principal).then_some(name)
    }

    /// Whether access rules allow `read_result` itself.
    fn may_call_reader(&self, endpoint: &McpEndpoint, principal: &Principal) -> bool {
        let action = Action::Tool {
            name: READ_RESULT,
            annotations: ToolAnnotations::READ,
            arguments: Arguments::Any,
        };
        let principal = self.directory.principal_at(principal, endpoint);
        self.upstreams.gate().allows(&principal, BUILTIN_SERVER, &action)
    }

    /// Whether a call at this endpoint can reach the server.
    pub(super) fn leads_to(&self, endpoint: &McpEndpoint, server: &ServerName) -> bool {
        // The built-in `call_tool` reaches every server.
        let reaches = |item: &VirtualItem| {
            item.server == *server
                || (item.server.is_builtin() && (item.is_whole() || item.name == names::CALL_TOOL))
        };
        match endpoint {
            McpEndpoint::Aggregate => true,
            McpEndpoint::Server(named) => named == server || named.is_builtin(),
            McpEndpoint::Virtual(name) => self
                .virtual_servers
                .get(name.as_str())
                .is_some_and(|found| found.items_of(VirtualKind::Tool).any(reaches)),
        }
    }

    pub(super) fn calls_reader(&self, request: &ClientRequest) -> bool {
        let Some(name) = request.envelope().name() else {
            return false;
        };
        match &request.endpoint {
            McpEndpoint::Aggregate => self
                .directory
                .resolve(&name)
                .is_some_and(|(server, tool)| server.is_builtin() && tool == READ_RESULT),
            endpoint => self
                .reader_at(endpoint, &request.client.principal)
                .is_some_and(|reader| reader == name),
        }
    }

    /// The client's long call, with its outcome if it ends within this time. Delivers nothing.
    pub(super) async fn wait_for(
        &self,
        id: LongCallId,
        request: &ClientRequest,
        time: Duration,
    ) -> Result<(LongCall, Option<LongCallOutcome>), UpstreamError> {
        let principal = self
            .directory
            .principal_at(&request.client.principal, &request.endpoint);
        self.upstreams
            .look_at_long_call(id, &principal, Deadline::within(time))
            .await
    }

    /// The whole result; `None` if the client asks for a part of it, which the built-in server cuts out.
    pub(super) async fn read_result(
        &self,
        request: &ClientRequest,
        mut call: LongCall,
        mut outcome: Option<LongCallOutcome>,
    ) -> Result<Option<GatewayResponse>, GatewayRefusal> {
        if outcome.is_none() {
            let time = self.upstreams.answer_within(&call.server, &call.tool);
            let time = time.unwrap_or(READ_WAIT_MAX).min(READ_WAIT_MAX);
            let id = call.id;
            self.take_answers(id, request).await;
            (call, outcome) = tokio::select! {
                biased;
                waited = self.wait_and_ask(id, request, time, &|_| None) => waited?,
                requests = self.next_input_requests(id, request) => {
                    let result = format!(r#"{{"resultType":"input_required","inputRequests":{requests}}}"#);
                    return Ok(Some(GatewayResponse::Result(result.into())));
                }
            };
        }
        let Some(mut outcome) = outcome else {
            return Err(UpstreamError::StillRunning(Box::new(StillRunning::from(call))).into());
        };
        let notice = self
            .upstreams
            .outdated_notice(call.id, &request.client.principal)
            .await;
        outcome.reply = outcome.reply.map(|reply| with_notices(reply, notice));
        // A modern server needs the arguments again with the answers. So its question is left for the repeated call.
        if !matches!(&outcome.reply, Ok(RawReply::Result(result)) if wants_input(result)) {
            self.upstreams.deliver_long_call(call.id);
        }
        Ok(match self.answer_of(request, &call.server, outcome) {
            // As an error of the protocol, it would seem to concern `read_result`.
            GatewayResponse::Error { object, .. } => Some(GatewayResponse::Result(
                tool_error(request.client.era, &object, "").into(),
            )),
            _ if asks_for_part(request.params.as_deref())
                && self.may_call_reader(&request.endpoint, &request.client.principal) =>
            {
                None
            }
            whole => Some(whole),
        })
    }

    /// The outcome as the client would have received it for a call at this endpoint.
    pub(super) fn answer_of(
        &self,
        request: &ClientRequest,
        server: &ServerName,
        outcome: LongCallOutcome,
    ) -> GatewayResponse {
        let endpoint = &request.endpoint;
        let client = &request.client;
        let answer = match outcome.reply {
            Ok(RawReply::Result(result)) if wants_input(&result) => Err(input::refused(
                server,
                "the server asked after the call was answered early; call the tool again with the same arguments"
                    .to_owned(),
            )),
            Ok(RawReply::Result(result)) if tasks::created_id(&result).is_some() => Err(GatewayRefusal::NeedsTasks),
            Ok(reply) => translate(server, outcome.era, client.era, method::TOOLS_CALL, reply),
            Err(error) => Err(self.directory.told_to(Audience::of(&client.principal), error.into())),
        };
        let answer = answer.unwrap_or_else(|refusal| refusal.into_tool_answer(endpoint, client.era));
        let answer = with_addresses(method::TOOLS_CALL, answer, &|uri| {
            self.address_in(endpoint, server, uri)
        });
        if let McpEndpoint::Virtual(name) = endpoint
            && let Some(in_front) = self.virtual_servers.get(name.as_str())
        {
            return self
                .links
                .with_sealed_links(&in_front, &client.principal, server, answer);
        }
        answer
    }

    /// The address of a server's resource at this endpoint; `None` if it is the same.
    pub(super) fn address_in(
        &self,
        endpoint: &McpEndpoint,
        server: &ServerName,
        uri: &str,
    ) -> Option<String> {
        match endpoint {
            McpEndpoint::Aggregate => Some(names::exposed_uri(server.as_str(), uri)),
            McpEndpoint::Server(_) => None,
            McpEndpoint::Virtual(name) => {
                let in_front = self.virtual_servers.get(name.as_str())?;
                address_at(&in_front, server, uri)
            }
        }
    }
}

/// A reply for `read_result`, with this further notice. The client knows no output schema for that tool, so all notices fit.
fn with_notices(mut reply: RawReply, notice: Option<String>) -> RawReply {
    if let Some(notice) = notice {
        reply = with_notice(reply, notice);
    }
    match &reply {
        RawReply::Result(result) if has_notice(result.get()) => {
            with_structured_notice(result, None).map_or(reply, RawReply::Result)
        }
        _ => reply,
    }
}

fn asks_for_part(params: Option<&RawValue>) -> bool {
    let Some(arguments) = params.and_then(|params| edit::member(params, "arguments")) else {
        return false;
    };
    let given = edit::find(arguments, ["offset", "length"]);
    given
        .into_iter()
        .flatten()
        .any(|value| !matches!(value.get(), "0" | "null"))
}

/// The answer to a model whose call is still running. `reader` is the name of `read_result`, if the client can call it.
///
/// It is a tool error: no program takes it for the tool's result, and SDKs do not check it against an `outputSchema`.
pub(super) fn describe(call: &StillRunning, reader: Option<&str>, client: Era) -> GatewayResponse {
    let mut text = match call.approval {
        Some(approval) => format!(
            "The call waits for approval {approval} and has NOT finished. It runs when it is approved."
        ),
        None => "The call is still running and has NOT finished.".to_owned(),
    };
    let _ = write!(text, " It began at {}.", call.began_at);
    text.push_str(" It has not failed; do not start it another way. To get the result, ");
    if let Some(reader) = reader {
        let _ = write!(text, r#"call {reader} with {{"result":"{}"}}, or "#, call.id);
    }
    text.push_str(
        "repeat the call with exactly the same arguments. A repeat does not run it again, unless one of your clients has \
         received or discarded the outcome, the outcome has expired, or the tool is read-only and the result is out of date.",
    );
    if let Some(progress) = &call.progress {
        let _ = write!(text, "\nLast progress: {progress}");
    }
    error_result(&text, META_KEY, call.id, Code::StillRunning, client)
}

/// A tool error about a long call, with the ID and the code under this key of `_meta`.
fn error_result(text: &str, meta_key: &str, id: LongCallId, code: Code, client: Era) -> GatewayResponse {
    let mut result = json!({
        "content": [{ "type": "text", "text": text }],
        "isError": true,
        "_meta": { meta_key: { "id": id, "code": code.to_string() } },
    });
    if client == Era::Modern {
        result["resultType"] = "complete".into();
    }
    GatewayResponse::Result(result.to_string().into())
}

#[cfg(test)]
pub(super) mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::Value;

    pub const ID: &str = "01KB3Z5V9G8M4N2P6Q7R8S9T0W";

    pub fn running() -> StillRunning {
        StillRunning {
            id: ID.parse().unwrap(),
            server: ServerName::new("jobs").unwrap(),
            tool: "build".to_owned(),
            began_at: serde_json::from_value(json!("2026-01-01T00:00:00Z")).unwrap(),
            approval: None,
            progress: Some("3 of 10".to_owned()),
        }
    }

    pub fn result_of(answer: GatewayResponse) -> Value {
        let GatewayResponse::Result(result) = answer else {
            panic!("an error of the protocol");
        };
        serde_json::from_str(&result).unwrap()
    }

    #[test]
    fn a_model_reads_how_to_get_the_result() {
        let result = result_of(describe(&running(), Some("fetch"), Era::Modern));
        let text = result["content"][0]["text"].as_str().unwrap();
        for part in [
            "NOT finished",
            &format!(r#"call fetch with {{"result":"{ID}"}}"#),
            "3 of 10",
        ] {
            assert!(text.contains(part), "{text}");
        }
        assert_eq!(result["isError"], true);
        assert_eq!(result["resultType"], "complete");
        assert_eq!(result["_meta"][META_KEY]["id"], ID);
        assert!(result.get("structuredContent").is_none());
    }

    #[test]
    fn a_client_without_the_reader_repeats_its_call() {
        let waiting = StillRunning {
            approval: Some(ID.parse().unwrap()),
            ..running()
        };
        let result = result_of(describe(&waiting, None, Era::Legacy));
        let text = result["content"][0]["text"].as_str().unwrap();
        assert!(text.contains(&format!("waits for approval {ID}")), "{text}");
        assert!(text.contains("To get the result, repeat the call"), "{text}");
    }

    #[test]
    fn only_an_offset_or_a_length_asks_for_a_part() {
        for (arguments, is_part) in [
            (r#"{"result":"a"}"#, false),
            (r#"{"offset":0,"length":null}"#, false),
            (r#"{"offset":5}"#, true),
            (r#"{"length":5}"#, true),
        ] {
            let params = RawValue::from_string(format!(r#"{{"arguments":{arguments}}}"#)).unwrap();
            assert_eq!(asks_for_part(Some(&params)), is_part, "{arguments}");
        }
    }
}
