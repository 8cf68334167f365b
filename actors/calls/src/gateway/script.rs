//! The calls of a script of an MCP client. Each is a request of that client, and takes the way of a call by name.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::Weak;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};

use futures::future::{BoxFuture, join_all};
use parking_lot::Mutex;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value, json};
use troupe_connections::upstream::UpstreamHandle;
use troupe_outbound::{SCRIPT_RESULTS_BYTES_MAX, ScriptCall, ScriptHost, ScriptOutcome, ScriptStart};
use troupe_protocol::access::{ToolAnnotation, ToolAnnotations};
use troupe_protocol::content_reference;
use troupe_protocol::error::Coded;
use troupe_protocol::jsonrpc::{RawReply, edit};
use troupe_protocol::mcp::{ClientCapabilities, Era, Profile, method, names};
use troupe_protocol::server::ServerName;
use troupe_runtime::OpaqueArc;
use troupe_runtime::clock;

use super::GatewayParts;
use super::connector::ServerConnector;
use super::params::calls_builtin;
use super::refusal::GatewayRefusal;
use super::reply::error_text;
use super::{ClientRequest, Gateway};
use crate::answer::GatewayResponse;
use crate::endpoint::McpEndpoint;

const READS_AT_ONCE: usize = 8;
const NEEDS_INPUT: &str = "the tool requests user input, which a script cannot give; call the tool directly";

/// What the gateway learns about one call of a script on the way to its server.
#[derive(Debug, Default)]
pub struct CallInScript {
    /// The capabilities of the window that runs the script. They choose the connection, which has the window's state.
    pub(super) window_profile: Option<Profile>,
    is_wrapped: AtomicBool,
    is_read_only: AtomicBool,
    may_have_changed: AtomicBool,
}

impl CallInScript {
    /// The call is one of `call_tool`, so its name does not say which tool it calls.
    pub(super) fn note_wrapped(&self) {
        self.is_wrapped.store(true, Relaxed);
    }

    pub(super) fn note_end(&self, exchanged: &Result<(Era, RawReply), GatewayRefusal>) {
        let is_unsent =
            matches!(exchanged, Err(GatewayRefusal::Upstream(error)) if error.is_certainly_not_executed());
        let may_have_changed = !is_unsent && !self.is_read_only.load(Relaxed);
        self.may_have_changed.store(may_have_changed, Relaxed);
    }
}

struct ClientHost {
    gateway: Gateway,
    /// The request from which those of the calls are made.
    request: ClientRequest,
    window_profile: Option<Profile>,
    /// The names of the tools that have turned out to be read-only. Only their calls run at the same time.
    reads: Mutex<HashSet<String>>,
    results_bytes: AtomicUsize,
}

/// Gives each script the host that makes its calls.
pub(super) struct ScriptHosts {
    pub connector: OpaqueArc<ServerConnector>,
    pub gateway: Weak<GatewayParts>,
}

impl ScriptHosts {
    /// What makes the calls of the script, if this request runs one.
    pub(super) fn script_host(
        &self,
        server: &ServerName,
        request: &ClientRequest,
    ) -> Option<Arc<dyn ScriptHost>> {
        if !calls_builtin(server, request, names::RUN_SCRIPT) {
            return None;
        }
        let mut request = request.clone();
        request.params = None;
        request.param_headers = None;
        // The address of the built-in server has no names for other tools.
        if matches!(request.endpoint, McpEndpoint::Server(_)) {
            request.endpoint = McpEndpoint::Aggregate;
        }
        let mut window_profile = None;
        // A modern client answers a question by repeating its request, which would repeat the script's changes. So it is not asked.
        if request.client.era == Era::Modern {
            let client = &mut request.client;
            window_profile = client.principal.window.map(|_| Profile::of(&client.capabilities));
            // Another node finds the window's connection by its extensions.
            let extensions = window_profile.unwrap_or_default().without_abilities();
            let capabilities = RawValue::from_string(extensions.to_capabilities());
            client.capabilities = capabilities.map(ClientCapabilities::new).unwrap_or_default();
            request.notifications = None;
        }
        Some(Arc::new(ClientHost {
            gateway: Gateway {
                parts: OpaqueArc::upgrade(&self.gateway)?,
            },
            request,
            window_profile,
            reads: Mutex::default(),
            results_bytes: AtomicUsize::new(0),
        }))
    }

    /// Prepares a call of a script, once its server and tool are known.
    pub(super) async fn admit_in_script(
        &self,
        call: &CallInScript,
        upstream: &UpstreamHandle,
        request: &ClientRequest,
    ) -> Result<(), GatewayRefusal> {
        if calls_builtin(upstream.name(), request, names::RUN_SCRIPT) {
            return Err(GatewayRefusal::InvalidParams(
                "a script cannot run a script".to_owned(),
            ));
        }
        let params = request.params.as_deref();
        let name = params.and_then(|params| edit::string_member(params, "name"));
        let tools = upstream
            .tools(self.connector.deadline(upstream.name()))
            .await
            .unwrap_or_default();
        let tool = tools
            .iter()
            .find(|tool| name.as_deref() == Some(tool.name.as_str()));
        let annotations = tool.map(|tool| ToolAnnotations::of_tool(&tool.raw));
        let is_read_only = annotations.unwrap_or_default().has(ToolAnnotation::ReadOnly);
        call.is_read_only.store(is_read_only, Relaxed);
        Ok(())
    }
}

impl ClientHost {
    async fn make(&self, call: &ScriptCall) -> ScriptOutcome {
        if self.results_bytes.load(Relaxed) > SCRIPT_RESULTS_BYTES_MAX {
            return ScriptOutcome {
                result: Err("the call was not made, because the earlier results are too large".to_owned()),
                may_have_changed: false,
            };
        }
        if let Err(error) = content_reference::check_absent(&call.arguments) {
            return ScriptOutcome {
                result: Err(format!("{error} ({})", error.code())),
                may_have_changed: false,
            };
        }
        let learnt = Arc::new(CallInScript {
            window_profile: self.window_profile,
            ..CallInScript::default()
        });
        let request = ClientRequest {
            method: method::TOOLS_CALL.into(),
            params: to_raw_value(&json!({ "name": call.name, "arguments": call.arguments }))
                .ok()
                .map(Into::into),
            in_script: Some(Arc::clone(&learnt)),
            ..self.request.clone()
        };
        let result = match self.gateway.answer(request).await {
            GatewayResponse::Result(result) => {
                self.results_bytes.fetch_add(result.len(), Relaxed);
                complete(&result)
            }
            GatewayResponse::Error { object, .. } => Err(error_text(&object)),
        };
        if learnt.is_read_only.load(Relaxed) && !learnt.is_wrapped.load(Relaxed) {
            self.reads.lock().insert(call.name.clone());
        }
        ScriptOutcome {
            result,
            may_have_changed: learnt.may_have_changed.load(Relaxed),
        }
    }

    /// How many of the first calls may run at the same time.
    fn at_once(&self, calls: &[ScriptCall]) -> usize {
        let reads = self.reads.lock();
        let first = calls.iter().take(READS_AT_ONCE);
        first.take_while(|call| reads.contains(&call.name)).count().max(1)
    }
}

impl ScriptHost for ClientHost {
    fn start(&self) -> ScriptStart {
        ScriptStart {
            seed: fastrand::u32(..),
            unix_ms: clock::unix_ms(),
        }
    }

    fn call(&self, calls: Vec<ScriptCall>) -> BoxFuture<'_, Option<Vec<ScriptOutcome>>> {
        Box::pin(async move {
            let mut outcomes = Vec::new();
            while outcomes.len() < calls.len() {
                let rest = &calls[outcomes.len()..];
                let mut making = Vec::new();
                for call in &rest[..self.at_once(rest)] {
                    making.push(self.make(call));
                }
                outcomes.extend(join_all(making).await);
            }
            Some(outcomes)
        })
    }
}

/// A `CallToolResult`, unless the server has answered with something else.
fn complete(result: &str) -> Result<Value, String> {
    let result: Value =
        serde_json::from_str(result).map_err(|error| format!("the result is invalid: {error}"))?;
    match result["resultType"].as_str() {
        None | Some("complete") => Ok(result),
        Some("input_required") => Err(NEEDS_INPUT.to_owned()),
        Some(other) => Err(format!(
            "a script cannot use a result of the type {other:?}; call the tool directly"
        )),
    }
}
