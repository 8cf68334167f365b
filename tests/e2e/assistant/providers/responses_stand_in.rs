//! A stand-in for OpenAI's Responses API, for an organisation that is not verified and keeps no data.
//!
//! Sources: platform.openai.com/docs/api-reference/responses; the guides "Reasoning models" and "Function calling".

use axum::http::HeaderMap;
use serde_json::{Value, json};

use super::stand_in::{
    News, OUTPUT_TOKENS, Prompt, Provider, Reply, halves, items, require, signature, text_of,
};

pub static OPENAI_RESPONSES: Provider = Provider {
    base: "/v1",
    api: Some("responses"),
    model: "gpt-5.6",
    chat: "/v1/responses",
    key_header: ("authorization", "Bearer "),
    get: |path| (path == "/v1/models").then(|| json!({ "data": [{ "id": "gpt-5.6" }] })),
    read,
    write,
};

fn read(_: &HeaderMap, request: &Value) -> Result<Prompt, String> {
    require(
        request["model"] == "gpt-5.6",
        "The requested model does not exist.",
    )?;
    require(
        request["temperature"].is_null(),
        "Unsupported parameter: 'temperature' is not supported with this model.",
    )?;
    require(
        request["reasoning"]["summary"].is_null(),
        "Your organization must be verified to generate reasoning summaries.",
    )?;
    // OpenAI accepts requests without these, but then stores them, returns no reasoning, or makes every argument required.
    let is_stateless =
        request["store"] == false && request["include"] == json!(["reasoning.encrypted_content"]);
    let is_lenient = items(&request["tools"])
        .iter()
        .all(|tool| tool["strict"] == false && tool["name"].is_string());
    require(is_stateless && is_lenient, "The stand-in expects other options.")?;
    let mut prompt = Prompt::default();
    prompt.parts.push(request["tools"].to_string());
    let mut awaited: Vec<&Value> = Vec::new();
    for item in items(&request["input"]) {
        prompt.parts.push(item.to_string());
        match (item["type"].as_str(), item["role"].as_str()) {
            (Some("reasoning"), _) => {
                let encrypted = text_of(&item["encrypted_content"]);
                let is_valid = encrypted
                    .split_once('.')
                    .is_some_and(|(number, signed)| signed == signature(number));
                require(
                    is_valid && item["summary"].is_array(),
                    "The encrypted content could not be verified.",
                )?;
            }
            (Some("function_call"), _) => {
                awaited.push(&item["call_id"]);
                prompt.news.clear();
            }
            (Some("function_call_output"), _) => {
                let place = awaited.iter().position(|id| **id == item["call_id"]);
                awaited.remove(place.ok_or("No tool call found for function call output.")?);
                prompt.news.push(News::Result(text_of(&item["output"])));
            }
            (_, Some("assistant")) => {
                let is_output = items(&item["content"])
                    .iter()
                    .all(|part| part["type"] == "output_text");
                require(is_output, "Supported values are: 'output_text' and 'refusal'.")?;
                prompt.news.clear();
            }
            (_, Some("user")) => {
                prompt.news.push(News::Text(text_of(&item["content"])));
                prompt.news.extend(items(&item["content"]).iter().map(|part| {
                    if part["type"] == "input_image" {
                        News::Picture
                    } else {
                        News::Text(text_of(&part["text"]))
                    }
                }));
            }
            (_, role) => require(role == Some("system"), "Invalid input item.")?,
        }
    }
    require(awaited.is_empty(), "No tool output found for function call.")?;
    prompt.cached_parts = prompt.parts.len();
    Ok(prompt)
}

fn write(reply: &mut Reply) -> Vec<Value> {
    let number = reply.number.to_string();
    let encrypted = reply.issue(format!("{number}.{}", signature(&number)));
    let mut output =
        vec![json!({ "type": "reasoning", "id": "rs_1", "summary": [], "encrypted_content": encrypted })];
    if !reply.text.is_empty() {
        let content = json!([{ "type": "output_text", "text": reply.text }]);
        output.push(json!({ "type": "message", "id": "msg_1", "role": "assistant", "content": content }));
    }
    for (place, (name, arguments)) in reply.calls.clone().into_iter().enumerate() {
        let id = reply.issue(format!("call_r{number}_{place}"));
        output.push(json!({ "type": "function_call", "id": "fc_1", "call_id": id, "name": name, "arguments": arguments.to_string() }));
    }
    let mut events =
        vec![json!({ "type": "response.created", "response": { "id": "resp_1", "status": "in_progress" } })];
    for (index, item) in output.iter().enumerate() {
        let begun = json!({ "type": item["type"], "call_id": item["call_id"], "name": item["name"] });
        events.push(json!({ "type": "response.output_item.added", "output_index": index, "item": begun }));
        let (kind, whole) = if item["type"] == "message" {
            ("response.output_text.delta", reply.text.clone())
        } else {
            (
                "response.function_call_arguments.delta",
                text_of(&item["arguments"]),
            )
        };
        let pieces = halves(&whole).into_iter().filter(|piece| !piece.is_empty());
        events.extend(pieces.map(|piece| json!({ "type": kind, "output_index": index, "delta": piece })));
        events.push(json!({ "type": "response.output_item.done", "output_index": index, "item": item }));
    }
    let usage = json!({ "input_tokens": reply.input_tokens, "input_tokens_details": { "cached_tokens": reply.cached_tokens },
        "output_tokens": OUTPUT_TOKENS, "output_tokens_details": { "reasoning_tokens": OUTPUT_TOKENS / 2 },
        "total_tokens": reply.input_tokens + OUTPUT_TOKENS });
    let response = json!({ "id": "resp_1", "status": "completed", "model": "gpt-5.6", "output": output, "usage": usage });
    events.push(json!({ "type": "response.completed", "response": response }));
    events
}
