//! A call of a method, and its result.

use std::time::Duration;

use bytes::BufMut;
use prost_reflect::{DynamicMessage, SerializeOptions};
use serde_json::{Value, json};
use tokio::time::{Instant, timeout};
use tonic::Status;
use troupe_outbound::LocalCall;

use super::channel::GrpcService;
use super::codec::DynamicCodec;
use super::foreign_types::ForeignTypes;
use super::method::Method;
use super::status::{describe, is_from_service};
use crate::openapi::{failed, text_block};

/// Messages of one stream.
const MESSAGES_MAX: usize = 10_000;
/// Shortest time between two notifications about the progress of a stream.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(500);
/// A stream without new messages ends this much before the call times out, so that the caller gets the messages so far.
const TIMEOUT_MARGIN: Duration = Duration::from_secs(1);

/// Unset fields without presence are included, as a count of 0 says something.
const OPTIONS: SerializeOptions = SerializeOptions::new().skip_default_fields(false);

/// Calls a unary method.
pub(super) async fn unary(
    service: &GrpcService,
    method: &Method,
    message: DynamicMessage,
    call: &LocalCall,
) -> Result<Value, Status> {
    let request = service.request(message, call.timeout(), call.caller.as_ref());
    let codec = DynamicCodec(method.output.clone());
    let answer = service.unary(request, method.path.clone(), codec).await?;
    let bytes_max = service.message_bytes_max;
    Ok(
        match ForeignTypes::new(service, method)
            .json_of(answer, bytes_max)
            .await?
        {
            Some(json) => {
                service.count(json.len())?;
                result_of(&json)
            }
            None => failed(&format!(
                "the response exceeds {bytes_max} bytes as JSON. Request less data, or raise \
             upstream.message_bytes_max in cluster.toml"
            )),
        },
    )
}

/// Calls a server-streaming method, and collects the messages of the stream.
pub(super) async fn stream(
    service: &GrpcService,
    method: &Method,
    message: DynamicMessage,
    call: &LocalCall,
) -> Result<Value, Status> {
    let request = service.request(message, call.deadline.remaining(), call.caller.as_ref());
    let codec = DynamicCodec(method.output.clone());
    let mut stream = service.stream(request, method.path.clone(), codec).await?;
    let mut messages = Vec::new();
    let mut bytes_left = service.message_bytes_max;
    let mut types = ForeignTypes::new(service, method);
    let mut reported_at = Instant::now();
    let end = loop {
        let next = stream.message();
        let next = if messages.is_empty() {
            next.await
        } else {
            let patience = patience(call.timeout());
            match timeout(patience, next).await {
                Ok(next) => next,
                Err(_) => {
                    break Some(format!(
                        "no further message arrived within {} ms",
                        patience.as_millis()
                    ));
                }
            }
        };
        let message = match next {
            Ok(Some(message)) => message,
            Ok(None) => break None,
            Err(status) if is_from_service(&status) && !messages.is_empty() => {
                let mut result = result_of_stream(&messages, Some(&describe(&status)));
                result["isError"] = Value::Bool(true);
                return Ok(result);
            }
            Err(status) => return Err(status),
        };
        let Some(json) = types.json_of(message, bytes_left).await? else {
            let limit = service.message_bytes_max;
            break Some(format!(
                "the messages exceed the limit of {limit} bytes (upstream.message_bytes_max)"
            ));
        };
        service.count(json.len())?;
        bytes_left -= json.len();
        messages.push(json);
        if messages.len() == MESSAGES_MAX {
            break Some(format!("the limit of {MESSAGES_MAX} messages is reached"));
        }
        call.restart_timeout();
        if reported_at.elapsed() >= PROGRESS_INTERVAL {
            reported_at = Instant::now();
            call.report(messages.len(), &format!("{} messages", messages.len()));
        }
    };
    let end = end.map(|reason| {
        format!(
            "Troupe ended the stream, because {reason}. Messages received: {}.",
            messages.len()
        )
    });
    Ok(result_of_stream(&messages, end.as_deref()))
}

/// How long a stream may pause, if its call times out after so long.
fn patience(timeout: Duration) -> Duration {
    timeout - TIMEOUT_MARGIN.min(timeout / 10)
}

/// The JSON of a message; nothing if the JSON has more bytes than this. As unset fields are included, the JSON can be hundreds of
/// times as large as the message.
pub(super) fn json_of(message: &DynamicMessage, bytes_max: usize) -> Result<Option<String>, Status> {
    let invalid = |error: String| {
        Status::internal(format!(
            "cannot convert the response of the service to JSON: {error}"
        ))
    };
    let mut json = Vec::<u8>::new().limit(bytes_max).writer();
    let written = message.serialize_with_options(&mut serde_json::Serializer::new(&mut json), &OPTIONS);
    match written {
        Ok(()) => {
            let json = String::from_utf8(json.into_inner().into_inner());
            json.map(Some).map_err(|error| invalid(error.to_string()))
        }
        // The limit is reached.
        Err(error) if error.is_io() => Ok(None),
        Err(error) => Err(invalid(error.to_string())),
    }
}

fn result_of(json: &str) -> Value {
    let mut result = json!({ "content": [text_block(json)] });
    // Structured content has to be an object.
    if let Ok(value @ Value::Object(_)) = serde_json::from_str(json) {
        result["structuredContent"] = value;
    }
    result
}

/// All messages, each as JSON, and why the stream ended early.
fn result_of_stream(messages: &[String], end: Option<&str>) -> Value {
    let mut result = result_of(&format!(r#"{{"messages":[{}]}}"#, messages.join(",")));
    if let (Some(end), Some(content)) = (end, result["content"].as_array_mut()) {
        content.push(text_block(end));
    }
    result
}
