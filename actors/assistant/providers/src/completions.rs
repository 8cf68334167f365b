//! OpenAI's Chat Completions API, as local servers and most services offer it. Source: OpenAI API reference, "Create chat completion".

use std::time::SystemTime;

use futures::{StreamExt, TryStreamExt};
use reqwest::header::CONTENT_TYPE;
use serde_json::{Map, Value, json};
use sse_stream::SseByteStream;
use troupe_protocol::retry;

use super::dialogue::{
    Dialogue, DialogueCall, DialogueContent, DialogueReply, DialogueStep, NO_SIGNATURE, NOTHING,
};
use super::error::EndpointError;
use super::listener::{ANSWER_BYTES_MAX, TextListener};
use super::parameters::accepted_name;
use super::request::{FunctionDeclaration, ToolChoice};
use super::{EndpointSettings, PreparedRequest};
use crate::quirks::{ProviderQuirks, ReasoningReplay};

/// Bytes that are read of a refusal.
const REFUSAL_BYTES_MAX: usize = 16 * 1024;

pub(super) async fn ask(
    client: &reqwest::Client,
    settings: &EndpointSettings,
    asked: &PreparedRequest<'_>,
    listener: &mut TextListener<'_>,
) -> Result<(), EndpointError> {
    let service = settings.service();
    let post = service.authorized(client.post(service.url("/chat/completions")));
    let post = post.json(&body(settings, asked));
    let response = post.send().await.map_err(EndpointError::unreachable)?;
    let status = response.status();
    if !status.is_success() {
        let retry_after = retry::retry_after(response.headers(), SystemTime::now());
        let body = read_start(response, REFUSAL_BYTES_MAX).await.unwrap_or_default();
        return Err(EndpointError::refused(status.as_u16(), &body, retry_after));
    }
    let kind = response
        .headers()
        .get(CONTENT_TYPE)
        .and_then(|kind| kind.to_str().ok());
    if !kind.is_some_and(|kind| kind.contains("event-stream")) {
        let body = read_start(response, ANSWER_BYTES_MAX).await?;
        return listener.assembly.take_whole(&body);
    }
    read_stream(response, listener).await
}

fn body(settings: &EndpointSettings, asked: &PreparedRequest<'_>) -> Map<String, Value> {
    let PreparedRequest { dialogue, quirks, .. } = asked;
    let mut body = Map::new();
    let mut add = |name: &str, value: Value| {
        if quirks.sends(name) {
            body.insert(name.to_owned(), value);
        }
    };
    add("model", json!(settings.model));
    add("messages", Value::Array(messages(dialogue, *quirks)));
    if !dialogue.tools.is_empty() {
        add(
            "tools",
            dialogue.tools.iter().map(FunctionDeclaration::to_json).collect(),
        );
        add("tool_choice", tool_choice(&asked.request.tool_choice));
        if quirks.reasoning_off {
            add("reasoning_effort", json!("none"));
        }
    }
    if let Some(temperature) = asked.temperature {
        add("temperature", json!(temperature));
    }
    add("stream", json!(true));
    add("stream_options", json!({"include_usage": true}));
    settings.add_extra(&mut body);
    body
}

fn tool_choice(choice: &ToolChoice) -> Value {
    match choice {
        ToolChoice::Auto => json!("auto"),
        ToolChoice::None => json!("none"),
        ToolChoice::Required => json!("required"),
        ToolChoice::Function(name) => json!({"type": "function", "function": {"name": accepted_name(name)}}),
    }
}

fn messages(dialogue: &Dialogue<'_>, quirks: ProviderQuirks) -> Vec<Value> {
    let mut messages = Vec::new();
    if !dialogue.system.is_empty() {
        messages.push(json!({"role": "system", "content": dialogue.system}));
    }
    for step in &dialogue.steps {
        match step {
            DialogueStep::User(content) => add_user(&mut messages, content, quirks),
            DialogueStep::Assistant(reply) => {
                messages.push(assistant(reply, quirks));
                let result = |call: &DialogueCall<'_>| json!({"role": "tool", "tool_call_id": call.id, "content": call.result.text});
                messages.extend(reply.calls.iter().map(result));
                if let Some(pictures) = reply.pictures_of_results() {
                    add_user(&mut messages, &pictures, quirks);
                }
            }
        }
    }
    messages
}

fn add_user(messages: &mut Vec<Value>, content: &DialogueContent<'_>, quirks: ProviderQuirks) {
    let role_before = messages.last().and_then(|before| before["role"].as_str());
    if quirks.alternates && matches!(role_before, Some("user" | "tool")) {
        let mut filler = json!({"role": "assistant", "content": NOTHING});
        add_required_reasoning(&mut filler, quirks);
        messages.push(filler);
    }
    let pictures = content.pictures.iter().map(|picture| {
        let url = format!("data:{};base64,{}", picture.media_type, picture.data);
        json!({"type": "image_url", "image_url": {"url": url}})
    });
    let content: Value = if content.pictures.is_empty() {
        json!(content.text)
    } else {
        std::iter::once(json!({"type": "text", "text": content.text}))
            .chain(pictures)
            .collect()
    };
    messages.push(json!({"role": "user", "content": content}));
}

fn assistant(reply: &DialogueReply<'_>, quirks: ProviderQuirks) -> Value {
    let mut message = json!({"role": "assistant", "content": reply.text});
    if quirks.reasoning != ReasoningReplay::Never {
        for (name, value) in &reply.members {
            message[name] = value.clone();
        }
    }
    add_required_reasoning(&mut message, quirks);
    if !reply.calls.is_empty() {
        message["tool_calls"] = reply.calls.iter().map(tool_call).collect();
    }
    message
}

fn add_required_reasoning(message: &mut Value, quirks: ProviderQuirks) {
    if quirks.reasoning == ReasoningReplay::Always && message.get("reasoning_content").is_none() {
        // Some endpoints take an empty text for a missing one.
        message["reasoning_content"] = json!(" ");
    }
}

fn tool_call(call: &DialogueCall<'_>) -> Value {
    let function = json!({"name": call.name, "arguments": json!(call.arguments).to_string()});
    let mut written = json!({"id": call.id, "type": "function", "function": function});
    if let Some(signature) = &call.signature {
        written["extra_content"] = signature.clone();
    } else if call.lacks_signature {
        written["extra_content"] = json!({"google": {"thought_signature": NO_SIGNATURE}});
    }
    written
}

async fn read_stream(
    response: reqwest::Response,
    listener: &mut TextListener<'_>,
) -> Result<(), EndpointError> {
    let mut bytes_read = 0;
    let bytes = response
        .bytes_stream()
        .map_err(EndpointError::in_body)
        .and_then(move |chunk| {
            bytes_read += chunk.len();
            std::future::ready(if bytes_read > ANSWER_BYTES_MAX {
                Err(EndpointError::TooLarge(ANSWER_BYTES_MAX))
            } else {
                Ok(chunk)
            })
        });
    let mut events = SseByteStream::new(Box::pin(bytes));
    while let Some(event) = events.next().await {
        let Some(data) = event.map_err(EndpointError::of_stream)?.data else {
            continue;
        };
        if data.trim() == "[DONE]" {
            return Ok(());
        }
        let said = listener.assembly.take(&data)?;
        listener.tell(&said);
        if listener.assembly.is_endless() {
            return Ok(());
        }
    }
    // Some servers end without the last word; then the reason for the end is what shows that it is whole.
    if listener.assembly.has_ended() {
        Ok(())
    } else {
        Err(EndpointError::Interrupted)
    }
}

/// The body up to a bound; beyond it, an error.
async fn read_start(mut response: reqwest::Response, bytes_max: usize) -> Result<Vec<u8>, EndpointError> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(EndpointError::in_body)? {
        if body.len() + chunk.len() > bytes_max {
            return Err(EndpointError::TooLarge(bytes_max));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}
