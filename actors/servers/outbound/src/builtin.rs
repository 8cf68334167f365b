//! Servers for which the node itself answers: its own tools, OpenAPI documents and gRPC services.

use std::sync::Arc;

use futures::future::BoxFuture;
use serde_json::Value;
use troupe_protocol::access::Principal;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::mcp::ToolDescriptor;
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::Deadline;

use crate::local_call::LocalCall;

/// A server that is part of the node and offers tools.
pub trait BuiltinServer: Send + Sync + 'static {
    /// Its name, era and capabilities.
    fn info(&self) -> Arc<UpstreamInfo>;

    fn tools(&self) -> Arc<Vec<ToolDescriptor>>;

    /// Calls a tool; `arguments` is an object. The result is a `CallToolResult`.
    fn call<'a>(
        &'a self,
        tool: &'a str,
        arguments: Value,
        principal: &'a Principal,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<Value, BuiltinError>>;

    /// Calls a tool that can report progress.
    fn call_with_progress<'a>(
        &'a self,
        tool: &'a str,
        arguments: Value,
        principal: &'a Principal,
        call: &'a LocalCall,
    ) -> BoxFuture<'a, Result<Value, BuiltinError>> {
        self.call(tool, arguments, principal, call.deadline)
    }

    /// Whether this node has what the tool needs to work for this principal.
    fn is_usable(&self, _tool: &str, _principal: &Principal) -> bool {
        true
    }

    /// Whether the service behind the server can be reached; without such a service, always true.
    fn reach(&self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Reads the tools again, if they may have changed.
    fn refresh(&self) -> BoxFuture<'_, ()> {
        Box::pin(std::future::ready(()))
    }

    /// Whether the connection to the service is lost. Calls then wait for a new connection.
    fn is_disconnected(&self) -> bool {
        false
    }
}

/// Why a tool was not run, or its result is lost. A tool that ran and failed answers with `isError`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BuiltinError {
    /// There is no such tool.
    #[error("unknown tool: {0}")]
    ToolNotFound(String),
    /// The arguments are wrong.
    #[error("invalid arguments ({0})")]
    InvalidArguments(String),
    /// The service behind the tool is unreachable. Nothing was sent.
    #[error("cannot connect to the service: {0}")]
    Unreachable(String),
    /// The connection to the service ended during the call, which may have taken effect.
    #[error("the connection to the service was lost during the call: {0}")]
    Lost(String),
}

impl Coded for BuiltinError {
    fn code(&self) -> Code {
        match self {
            Self::ToolNotFound(_) => Code::ToolNotFound,
            Self::InvalidArguments(_) => Code::ArgumentsInvalid,
            Self::Unreachable(_) => Code::UpstreamUnreachable,
            Self::Lost(_) => Code::UpstreamDied,
        }
    }
}
