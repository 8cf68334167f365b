//! Requests whose outcome is unknown, because the node of their session failed: which may be repeated, and the record of the others.

use std::sync::Arc;

use serde_json::value::RawValue;
use tokio::time::Instant;
use troupe_connections::upstream::is_harmless;
use troupe_policy::CallContext;
use troupe_protocol::access::Principal;
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_protocol::jsonrpc::edit;
use troupe_protocol::mcp::method;
use troupe_protocol::server::ServerName;
use troupe_runtime::trace;

use super::Gateway;
use super::exchange::source_of;
use crate::endpoint::Endpoint;

impl Gateway {
    /// What records a tool call as lost with the node of its session, which can no longer record it.
    pub fn loss_recorder(
        &self,
        endpoint: &Endpoint,
        principal: Arc<Principal>,
        params: &RawValue,
        began: Instant,
    ) -> Option<impl FnOnce(NodeId) + Send + use<>> {
        let name = edit::string_member(params, "name")?;
        let (server, tool) = match endpoint {
            Endpoint::Server(server) | Endpoint::Virtual(server) => (server.clone(), &*name),
            Endpoint::Aggregate => self.resolve(&name)?,
        };
        // Without the arguments, which no guard has checked here.
        let params = serde_json::value::to_raw_value(&serde_json::json!({ "name": tool })).ok()?;
        let (upstreams, source, step) = (
            self.parts.upstreams.clone(),
            source_of(endpoint),
            trace::current(),
        );
        Some(move |node| {
            let call = CallContext::new(&source, &principal, &server, method::TOOLS_CALL, Some(&params));
            trace::entered(step, || {
                upstreams.gate().meter().interruptions.note(node, Some(&server));
                upstreams
                    .gate()
                    .record_unsent(&call, began, Code::NodeUnreachable);
            });
        })
    }

    /// Whether a request at this endpoint is idempotent: it lists or reads, or calls a tool that the server declares idempotent
    /// (`says_so`). Unknown tools are not.
    pub fn is_repeatable(
        &self,
        endpoint: &Endpoint,
        requested: &str,
        params: Option<&RawValue>,
        says_so: impl Fn(&ServerName, &str) -> bool,
    ) -> bool {
        if requested != method::TOOLS_CALL {
            return is_harmless(requested);
        }
        let Some(name) = params.and_then(|params| edit::string_member(params, "name")) else {
            return false;
        };
        match endpoint {
            Endpoint::Server(server) => says_so(server, &name),
            Endpoint::Aggregate => {
                let found = self.resolve(&name);
                found.is_some_and(|(server, tool)| says_so(&server, tool))
            }
            // What a name stands for there may have changed since.
            Endpoint::Virtual(_) => false,
        }
    }
}
