//! Servers that are part of the node. Calls to them use the same path as all others, without a transport.

use std::sync::Arc;

use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};
use troupe_outbound::{BuiltinError, BuiltinServer, LocalCall, ProgressReceiver, UpstreamError};
use troupe_policy::CallGate;
use troupe_protocol::access::Principal;
use troupe_protocol::error::Coded;
use troupe_protocol::failure::Failure;
use troupe_protocol::jsonrpc::{self, Message, RawReply, edit};
use troupe_protocol::mcp::method;
use troupe_runtime::Deadline;
use troupe_runtime::fair_share::BudgetHolder;

use crate::upstream::failure::TransportFailure;
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::in_flight::{CallTable, NewCall};
use troupe_protocol::mcp::frame;

/// A built-in server, and the calls in flight to it.
pub(in crate::upstream) struct BuiltinConnection {
    pub server: Arc<dyn BuiltinServer>,
    pub calls: Arc<CallTable>,
    pub gate: Arc<CallGate>,
}

impl BuiltinConnection {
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
            long_call: None,
        };
        let mut open = self
            .calls
            .begin(call)
            .map_err(|failure| failure.into_error(server, method))?;
        let server = server.clone();
        let method_name = method.to_owned();
        let began = open.began;
        let deadline = options.timeout.map_or(options.deadline, |timeout| {
            options.deadline.earlier(Deadline::within(timeout))
        });
        let mut call = LocalCall::within(deadline);
        call.script.clone_from(&options.script);
        call.result_use = options.result_use;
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
) -> Result<RawReply, TransportFailure> {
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
) -> Result<RawReply, TransportFailure> {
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
        Err(BuiltinError::Unreachable(reason)) => {
            Err(TransportFailure::NotSent(Failure::quoted(reason).into()))
        }
        Err(BuiltinError::Lost(reason)) => Err(TransportFailure::Lost(Failure::quoted(reason).into())),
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

impl ProgressReceiver for CallTable {
    fn holder_of(&self, id: u64) -> BudgetHolder {
        Self::holder_of(self, id)
    }

    fn restart_timeout(&self, id: u64) {
        Self::restart_timeout(self, id);
    }

    fn progress(&self, id: u64, notification: &Message<'_>) {
        Self::progress(self, id, notification);
    }
}
