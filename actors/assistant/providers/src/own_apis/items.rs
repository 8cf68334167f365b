//! The messages of Anthropic and the input of the Responses API. `genai` would sort and join the provider's items. Pure.

use serde_json::{Value, json};

use super::super::Picture;
use super::super::dialogue::{Dialogue, DialogueCall, DialogueContent, DialogueReply, DialogueStep};
use super::super::native::is_text;

/// Anthropic's `messages`.
pub(super) fn messages(dialogue: &Dialogue<'_>) -> Vec<Value> {
    let text = |text: &str| json!({"type": "text", "text": text});
    let call = |call: &DialogueCall<'_>| json!({"type": "tool_use", "id": call.id, "name": call.name, "input": call.arguments});
    let result = |call: &DialogueCall<'_>| json!({"type": "tool_result", "tool_use_id": call.id, "content": blocks(&call.result), "is_error": call.is_error});
    let mut messages = Vec::new();
    let mut last_reply = 0;
    for step in &dialogue.steps {
        match step {
            DialogueStep::User(content) => messages.push(json!({"role": "user", "content": blocks(content)})),
            DialogueStep::Assistant(reply) => {
                last_reply = messages.len();
                messages.push(json!({"role": "assistant", "content": in_order(reply, text, call)}));
                if !reply.calls.is_empty() {
                    let results: Vec<Value> = reply.calls.iter().map(result).collect();
                    messages.push(json!({"role": "user", "content": results}));
                }
            }
        }
    }
    // Anthropic caches up to a marker: the previous request, and this request.
    for end in [last_reply, messages.len()] {
        let content = messages[..end]
            .last_mut()
            .and_then(|message| message["content"].as_array_mut());
        if let Some(block) = content.and_then(|blocks| blocks.last_mut()) {
            block["cache_control"] = json!({"type": "ephemeral"});
        }
    }
    messages
}

fn blocks(content: &DialogueContent<'_>) -> Vec<Value> {
    let picture = |picture: &&Picture| json!({"type": "image", "source": {"type": "base64", "media_type": picture.media_type, "data": &*picture.data}});
    let text = json!({"type": "text", "text": content.text});
    std::iter::once(text)
        .chain(content.pictures.iter().map(picture))
        .collect()
}

/// The `input` of the Responses API.
pub(super) fn input(dialogue: &Dialogue<'_>) -> Vec<Value> {
    let text = |text: &str| json!({"type": "message", "role": "assistant", "content": [{"type": "output_text", "text": text}]});
    let call = |call: &DialogueCall<'_>| json!({"type": "function_call", "call_id": call.id, "name": call.name, "arguments": json!(call.arguments).to_string()});
    let result = |call: &DialogueCall<'_>| json!({"type": "function_call_output", "call_id": call.id, "output": call.result.text});
    let mut input = Vec::new();
    if !dialogue.system.is_empty() {
        input.push(json!({"role": "system", "content": dialogue.system}));
    }
    for step in &dialogue.steps {
        match step {
            DialogueStep::User(content) => input.push(user(content)),
            DialogueStep::Assistant(reply) => {
                input.extend(in_order(reply, text, call));
                input.extend(reply.calls.iter().map(result));
                input.extend(reply.pictures_of_results().as_ref().map(user));
            }
        }
    }
    input
}

fn user(content: &DialogueContent<'_>) -> Value {
    if content.pictures.is_empty() {
        return json!({"role": "user", "content": content.text});
    }
    let mut parts = vec![json!({"type": "input_text", "text": content.text})];
    for picture in &content.pictures {
        let url = format!("data:{};base64,{}", picture.media_type, picture.data);
        parts.push(json!({"type": "input_image", "detail": "auto", "image_url": url}));
    }
    json!({"role": "user", "content": parts})
}

/// The items of a reply as they came. A reply of another model has only its text and its calls.
fn in_order(
    reply: &DialogueReply<'_>,
    text: fn(&str) -> Value,
    call: fn(&DialogueCall<'_>) -> Value,
) -> Vec<Value> {
    let mut calls = reply.calls.iter().map(call);
    let mut items = Vec::new();
    for item in &reply.items {
        match item {
            Value::Null => items.extend(calls.next()),
            item => items.push(item.clone()),
        }
    }
    if !items.iter().any(is_text) {
        items.extend(reply.text.map(text));
    }
    items.extend(calls);
    items
}
