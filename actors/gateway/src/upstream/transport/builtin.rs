//! Servers that are part of the node. Calls to them use the same path as all others, without a transport.

use std::sync::Arc;

use futures::future::BoxFuture;
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};
use troupe_protocol::access::Principal;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::jsonrpc::{self, RawReply, edit};
use troupe_protocol::mcp::{ToolDescriptor, method};
use troupe_protocol::upstream::UpstreamInfo;

use crate::policy::CallGate;
use troupe_runtime::Deadline;

use super::frame;
use super::local_call::LocalCall;
use crate::upstream::call::calls::{CallTable, NewCall};
use crate::upstream::error::{Failure, UpstreamError};
use crate::upstream::messages::CallOptions;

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

    /// Whether this tool calls other servers, whose own timeouts then apply.
    fn calls_servers(&self, _tool: &str) -> bool {
        false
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

/// A built-in server, and the calls in flight to it.
pub(in crate::upstream) struct Builtin {
    pub server: Arc<dyn BuiltinServer>,
    pub calls: Arc<CallTable>,
    pub gate: Arc<CallGate>,
}

impl Builtin {
    pub async fn request(
        &self,
        method: &str,
        params: Option<&RawValue>,
        options: &CallOptions,
    ) -> Result<RawReply, UpstreamError> {
        let server = self.calls.server();
        let call = NewCall {
            method: method.into(),
            name: frame::name_of(method, params),
            principal: options.principal.clone(),
            correlation_id: troupe_runtime::trace::current().map(|context| context.correlation_id),
            progress: None,
            questions: None,
        };
        let mut open = self
            .calls
            .begin(call)
            .map_err(|failure| failure.into_error(server, method))?;
        let (server, method_name, began) = (server.clone(), method.to_owned(), open.began);
        let tool = frame::name_of(method, params).unwrap_or_default();
        let timeout = options.timeout.filter(|_| !self.server.calls_servers(&tool));
        let deadline = timeout.map_or(options.deadline, |timeout| {
            options.deadline.earlier(Deadline::within(timeout))
        });
        let call = LocalCall::within(deadline);
        tokio::select! {
            biased;
            reply = answer(&*self.server, method, params, options.principal.as_deref(), &call) => {
                reply.map_err(|failure| failure.into_error(&server, &method_name))
            }
            Ok(()) = &mut open.cancelled => Err(UpstreamError::Cancelled { server, method: method_name }),
            () = tokio::time::sleep_until(deadline.instant()) => Err(UpstreamError::DeadlineExceeded {
                server,
                method: method_name,
                waited_ms: u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX),
            }),
        }
    }
}

/// Answers a request to a built-in server. Fails if the connection to a service behind the server is lost.
pub(in crate::upstream) async fn answer(
    server: &dyn BuiltinServer,
    method: &str,
    params: Option<&RawValue>,
    principal: Option<&Principal>,
    local: &LocalCall,
) -> Result<RawReply, Failure> {
    Ok(match method {
        method::PING | method::DISCOVER => result(&Value::Object(serde_json::Map::new())),
        method::TOOLS_LIST => result(&serde_json::json!({ "tools": &*server.tools() })),
        method::TOOLS_CALL => return call(server, params, principal, local).await,
        other => error(
            jsonrpc::code::METHOD_NOT_FOUND,
            &format!("method not found: {other}"),
        ),
    })
}

async fn call(
    server: &dyn BuiltinServer,
    params: Option<&RawValue>,
    principal: Option<&Principal>,
    local: &LocalCall,
) -> Result<RawReply, Failure> {
    let Some(name) = params.and_then(|params| edit::string_member(params, "name")) else {
        return Ok(error(
            jsonrpc::code::INVALID_PARAMS,
            "params.name is required and must be a string",
        ));
    };
    let arguments = params.and_then(|params| edit::member(params, "arguments"));
    let arguments = match arguments.map(|arguments| serde_json::from_str::<Value>(arguments.get())) {
        None => Value::Object(serde_json::Map::new()),
        Some(Ok(arguments @ Value::Object(_))) => arguments,
        Some(_) => {
            return Ok(error(
                jsonrpc::code::INVALID_PARAMS,
                "params.arguments must be an object",
            ));
        }
    };
    // Calls without a principal get the fewest rights.
    let anonymous = Principal::anonymous();
    let principal = principal.unwrap_or(&anonymous);
    let called = server.call_with_progress(&name, arguments, principal, local);
    match called.await {
        Ok(value) => Ok(result(&value)),
        Err(BuiltinError::Unreachable(reason)) => Err(Failure::NotSent(reason)),
        Err(BuiltinError::Lost(reason)) => Err(Failure::Lost(reason)),
        Err(refusal) => {
            let data = format!(r#"{{"code":"{}"}}"#, refusal.code());
            Ok(refused(
                jsonrpc::code::INVALID_PARAMS,
                &refusal.to_string(),
                Some(&data),
            ))
        }
    }
}

fn result(value: &Value) -> RawReply {
    match to_raw_value(value) {
        Ok(raw) => RawReply::Result(raw),
        Err(failure) => error(jsonrpc::code::INTERNAL_ERROR, &failure.to_string()),
    }
}

fn error(code: i64, message: &str) -> RawReply {
    refused(code, message, None)
}

fn refused(code: i64, message: &str, data: Option<&str>) -> RawReply {
    let object = edit::error_object(code, message, data);
    RawReply::Error(RawValue::from_string(object).unwrap_or_else(|_| RawValue::NULL.to_owned()))
}
