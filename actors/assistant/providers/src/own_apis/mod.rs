//! The providers' own APIs, through `genai`: OpenAI's Responses, Anthropic's Messages, and Gemini's.
//!
//! Here: the exchange and its reply. `request`, `items`: what is sent. `events`: what `genai` does not pass on.

mod events;
mod items;
mod request;

use std::sync::Arc;
use std::time::SystemTime;

use futures::StreamExt;
use genai::adapter::AdapterKind;
use genai::chat::{ChatStreamEvent, ContentPart, StreamEnd};
use genai::resolver::{AuthData, Endpoint};
use genai::{ModelIden, ServiceTarget};
use parking_lot::Mutex;
use serde_json::Value;
use troupe_protocol::language_model::ModelApi;
use troupe_protocol::retry::retry_after;

use super::ending::FinishReason;
use super::error::EndpointError;
use super::listener::{ANSWER_BYTES_MAX, TextListener};
use super::native::Thought;
use super::reply::PartialReply;
use super::{EndpointSettings, PreparedRequest};
use events::RawEvents;

/// genai derives options from a model's name, and cuts endings such as `-max` off. It gets this name; the request has the real one.
const ANY_MODEL: &str = "model";

pub(super) async fn ask(
    client: &genai::Client,
    settings: &EndpointSettings,
    asked: &PreparedRequest<'_>,
    listener: &mut TextListener<'_>,
) -> Result<(), EndpointError> {
    let api = settings.service().api;
    let (request, options) = request::written(settings, asked);
    let events = Arc::new(Mutex::new(RawEvents::default()));
    let of_sink = Arc::clone(&events);
    let options = options.with_raw_frame_fn(move |_, frame| of_sink.lock().take(frame.data));
    let response = client.exec_chat_stream(target(settings), request, Some(&options));
    let mut stream = response.await.map_err(translated)?.stream;
    let mut has_text = false;
    while !listener.assembly.is_endless() {
        let event = stream.next().await;
        let mut raw = events.lock();
        listener.assembly.usage = raw.usage();
        if raw.bytes > ANSWER_BYTES_MAX {
            return Err(EndpointError::TooLarge(ANSWER_BYTES_MAX));
        }
        if let Some(failure) = &raw.failure {
            return Err(EndpointError::in_stream(failure));
        }
        if raw.is_blocked {
            listener.assembly.end(FinishReason::Filtered);
            break;
        }
        match event.ok_or(EndpointError::Interrupted)? {
            Ok(ChatStreamEvent::Chunk(mut chunk)) => {
                if std::mem::take(&mut raw.begins_text) && has_text {
                    chunk.content.insert_str(0, "\n\n");
                }
                has_text |= !chunk.content.is_empty();
                let said = listener.assembly.take_text(&chunk.content);
                listener.tell(&said);
            }
            Ok(ChatStreamEvent::ReasoningChunk(chunk)) => listener.assembly.listen(&chunk.content),
            Ok(ChatStreamEvent::End(end)) => {
                let said = listener.assembly.take_text(&raw.refusal);
                listener.tell(&said);
                listener.assembly.parts.items = raw.take_items();
                return take_end(&mut listener.assembly, end, api, raw.reason.as_deref());
            }
            Ok(_) => {}
            // genai takes a chunk without `candidates` for an error, and goes on after it.
            Err(genai::Error::ChatResponse { body, .. })
                if api == ModelApi::Gemini && body.get("error").is_none() => {}
            Err(error) => return Err(translated(error)),
        }
    }
    Ok(())
}

/// With its own URL and headers, genai reads no key from the environment.
fn target(settings: &EndpointSettings) -> ServiceTarget {
    let service = settings.service();
    let (adapter, url) = match service.api {
        ModelApi::Anthropic => (AdapterKind::Anthropic, service.url("/messages")),
        ModelApi::Gemini => {
            let model = settings.model.trim_start_matches("models/");
            let mut url = service.url(&format!("/models/{model}:streamGenerateContent"));
            url.query_pairs_mut().append_pair("alt", "sse");
            (AdapterKind::Gemini, url)
        }
        ModelApi::Responses | ModelApi::ChatCompletions => {
            (AdapterKind::OpenAIResp, service.url("/responses"))
        }
    };
    ServiceTarget {
        endpoint: Endpoint::from_owned(settings.base_url.as_str()),
        auth: AuthData::RequestOverride {
            url: url.into(),
            headers: service.headers().into(),
        },
        model: ModelIden::new(adapter, ANY_MODEL),
    }
}

/// `reason` says more than the status of a response.
fn take_end(
    assembly: &mut PartialReply,
    end: StreamEnd,
    api: ModelApi,
    reason: Option<&str>,
) -> Result<(), EndpointError> {
    // genai also ends a stream that broke off.
    let stop = end.captured_stop_reason.ok_or(EndpointError::Interrupted)?;
    let reason = reason.unwrap_or(stop.raw());
    // Another attempt usually mends this mistake of Gemini.
    if reason == "MALFORMED_FUNCTION_CALL" {
        return Err(EndpointError::in_stream(&Value::from(reason)));
    }
    assembly.end(FinishReason::named(reason));
    for part in end.captured_content.into_iter().flatten() {
        let thoughts = &mut assembly.parts.thoughts;
        match part {
            ContentPart::ThoughtSignature(signature) if api == ModelApi::Gemini => {
                thoughts.push(Thought::Signature(signature));
            }
            ContentPart::ToolCall(call) => {
                // Only Gemini signs calls; genai lists each signature twice.
                let signature = call.thought_signatures.into_iter().flatten().next();
                let signature = if api == ModelApi::Gemini { signature } else { None };
                thoughts.retain(
                    |thought| !matches!(thought, Thought::Signature(own) if Some(own) == signature.as_ref()),
                );
                // genai makes up such IDs if Gemini gives none.
                let id = Some(call.call_id).filter(|id| !id.starts_with("call#"));
                assembly.take_whole_call(id, call.fn_name, call.fn_arguments, signature.map(Value::String));
            }
            _ => {}
        }
    }
    Ok(())
}

fn translated(error: genai::Error) -> EndpointError {
    match error {
        genai::Error::HttpError {
            status,
            body,
            headers,
            ..
        } => {
            let requested = retry_after(&headers, SystemTime::now());
            EndpointError::refused(status.as_u16(), body.as_bytes(), requested)
        }
        genai::Error::ChatResponse { body, .. } => EndpointError::in_stream(&body),
        genai::Error::StreamParse { serde_error, .. } => EndpointError::Unexpected(serde_error.to_string()),
        genai::Error::WebStream { error, cause, .. } => match error.downcast::<genai::Error>() {
            Ok(inner) => translated(*inner),
            Err(error) => match error.downcast::<reqwest::Error>() {
                Ok(error) if error.is_body() || error.is_decode() => EndpointError::in_body(*error),
                Ok(error) => EndpointError::unreachable(*error),
                Err(_) => EndpointError::Unexpected(cause),
            },
        },
        other => EndpointError::Unexpected(other.to_string()),
    }
}
