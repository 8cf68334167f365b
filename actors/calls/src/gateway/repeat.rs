//! Requests whose outcome is unknown, because the node of their session failed: which may be repeated, and the record of the others.

use std::sync::Arc;

use serde_json::value::RawValue;
use tokio::time::Instant;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_connections::upstream::is_idempotent;
use troupe_policy::CallCause;
use troupe_policy::CallContext;
use troupe_protocol::access::Principal;
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_protocol::jsonrpc::edit;
use troupe_protocol::mcp::{ListKind, method, names};
use troupe_protocol::server::ServerName;
use troupe_protocol::virtual_server::VirtualKind;
use troupe_registry::VirtualServersHandle;
use troupe_runtime::OpaqueArc;
use troupe_runtime::trace;

use super::call_tool::RequestForwarder;
use super::exchange::source_of;
use super::long_calls::LongCallReader;
use super::permitted::ServerDirectory;
use crate::endpoint::McpEndpoint;

/// Says whether a request may be made again after the loss of its node.
pub struct RetryClassifier {
    pub(super) upstreams: UpstreamsHandle,
    pub(super) virtual_servers: VirtualServersHandle,
    pub(super) directory: OpaqueArc<ServerDirectory>,
    pub(super) long_calls: OpaqueArc<LongCallReader>,
    pub(super) forwarder: OpaqueArc<RequestForwarder>,
}

impl RetryClassifier {
    /// What records a tool call as lost with the node of its session, which can no longer record it. A long call has its own
    /// record.
    pub fn loss_recorder(
        &self,
        endpoint: &McpEndpoint,
        principal: Arc<Principal>,
        params: &RawValue,
        began: Instant,
    ) -> Option<impl FnOnce(NodeId) + Send + use<>> {
        if self.is_long_call(endpoint, params) {
            return None;
        }
        let name = edit::string_member(params, "name")?;
        let (server, tool) = match endpoint {
            McpEndpoint::Server(server) | McpEndpoint::Virtual(server) => (server.clone(), &*name),
            McpEndpoint::Aggregate => self.directory.resolve(&name)?,
        };
        // Without the arguments, which no guard has checked here.
        let params = serde_json::value::to_raw_value(&serde_json::json!({ "name": tool })).ok()?;
        let upstreams = self.upstreams.clone();
        let source = source_of(endpoint);
        let step = trace::current();
        Some(move |node| {
            let mut call = CallContext::new(&source, &principal, &server, method::TOOLS_CALL, Some(&params));
            call.began = Some(began);
            trace::entered(step, || {
                upstreams.gate().meter().interruptions.note(node, Some(&server));
                upstreams
                    .gate()
                    .record_unsent(&call, Code::NodeUnreachable, CallCause::default());
            });
        })
    }

    /// Whether a tool call is certainly a long call, which an equal call joins once the caller's node is down.
    pub fn is_long_call(&self, endpoint: &McpEndpoint, params: &RawValue) -> bool {
        if !self.long_calls.may_have_long_calls(endpoint) {
            return false;
        }
        let called = match self.called_tool(endpoint, params) {
            Some((server, tool)) if server.is_builtin() && tool == names::CALL_TOOL => {
                self.forwarder.wrapped_tool(params)
            }
            called => called,
        };
        called.is_some_and(|(server, tool)| self.upstreams.answer_within(&server, &tool).is_some())
    }

    /// The server and its own name for the called tool, as far as this node knows without asking a server.
    fn called_tool(&self, endpoint: &McpEndpoint, params: &RawValue) -> Option<(ServerName, String)> {
        let name = edit::string_member(params, "name")?;
        match endpoint {
            McpEndpoint::Server(server) => Some((server.clone(), name.into_owned())),
            McpEndpoint::Aggregate => self.directory.known_tool(&name),
            McpEndpoint::Virtual(server) => {
                let server = self.virtual_servers.get(server.as_str())?;
                let item = server.find(VirtualKind::Tool, &name)?;
                if !item.is_whole() {
                    return Some((item.server.clone(), item.name.clone()));
                }
                if server.wholes(VirtualKind::Tool).count() == 1 {
                    return Some((item.server.clone(), name.into_owned()));
                }
                for whole in server.wholes(VirtualKind::Tool) {
                    let tools = self
                        .upstreams
                        .lists()
                        .cached_list(&whole.server, ListKind::Tools)?;
                    if tools.iter().any(|tool| tool.name == name)
                        && !server.names(&whole.server, VirtualKind::Tool, &name)
                    {
                        return Some((whole.server.clone(), name.into_owned()));
                    }
                }
                None
            }
        }
    }

    /// Whether a request at this endpoint is idempotent: it lists or reads, or calls a tool that the server declares idempotent
    /// (`says_so`). Unknown tools are not.
    pub fn is_repeatable(
        &self,
        endpoint: &McpEndpoint,
        requested: &str,
        params: Option<&RawValue>,
        says_so: impl Fn(&ServerName, &str) -> bool,
    ) -> bool {
        if requested != method::TOOLS_CALL {
            return is_idempotent(requested);
        }
        let Some(name) = params.and_then(|params| edit::string_member(params, "name")) else {
            return false;
        };
        match endpoint {
            McpEndpoint::Server(server) => says_so(server, &name),
            McpEndpoint::Aggregate => {
                let found = self.directory.resolve(&name);
                found.is_some_and(|(server, tool)| says_so(&server, tool))
            }
            // What a name stands for there may have changed since.
            McpEndpoint::Virtual(_) => false,
        }
    }
}
