//! A stand-in for the Gemini API, connected by the OpenAI-compatible URL that release 0.2 has stored.
//!
//! Sources: ai.google.dev/api/generate-content; ai.google.dev/gemini-api/docs/thought-signatures.

use axum::http::HeaderMap;
use serde_json::{Value, json};

use super::stand_in::{
    News, OUTPUT_TOKENS, Prompt, Provider, Reply, halves, items, require, signature, text_of,
};

pub static GEMINI: Provider = Provider {
    base: "/v1beta/openai",
    api: Some("gemini"),
    model: "gemini-3-flash",
    chat: "/v1beta/models/gemini-3-flash:streamGenerateContent?alt=sse",
    key_header: ("x-goog-api-key", ""),
    get: |path| {
        let model = json!({ "name": "models/gemini-3-flash", "inputTokenLimit": 1_048_576,
            "supportedGenerationMethods": ["generateContent", "countTokens"] });
        let other = json!({ "name": "models/veo-3", "supportedGenerationMethods": ["predictLongRunning"] });
        match path {
            "/v1beta/models" => Some(json!({ "models": [model, other] })),
            "/v1beta/models/gemini-3-flash" => Some(model),
            _ => None,
        }
    },
    read,
    write,
};

fn having<'a>(content: &'a Value, member: &'a str) -> impl Iterator<Item = &'a Value> {
    items(&content["parts"])
        .iter()
        .filter(move |part| !part[member].is_null())
}

fn read(_: &HeaderMap, request: &Value) -> Result<Prompt, String> {
    let known = [
        "contents",
        "tools",
        "toolConfig",
        "systemInstruction",
        "generationConfig",
    ];
    let is_known = request
        .as_object()
        .unwrap()
        .keys()
        .all(|name| known.contains(&name.as_str()));
    require(
        is_known,
        "Invalid JSON payload received. Unknown name: Cannot find field.",
    )?;
    let mut prompt = Prompt::default();
    prompt.parts.extend([
        request["tools"].to_string(),
        request["systemInstruction"].to_string(),
    ]);
    let contents = items(&request["contents"]);
    // Signatures are required in the current turn, which begins with the last text of the user.
    let turn = contents
        .iter()
        .rposition(|content| content["role"] == "user" && having(content, "text").count() > 0);
    let mut before = &Value::Null;
    for (place, content) in contents.iter().enumerate() {
        prompt.parts.push(content.to_string());
        let called = having(before, "functionCall").map(|part| &part["functionCall"]["name"]);
        let answered = having(content, "functionResponse").map(|part| &part["functionResponse"]["name"]);
        require(
            called.eq(answered),
            "The number of function response parts must equal the number of function call parts.",
        )?;
        if let Some(first) = having(content, "functionCall").next() {
            require(
                before["role"] == "user",
                "A function call turn must come immediately after a user turn or a function response turn.",
            )?;
            match first["thoughtSignature"].as_str() {
                None => require(
                    Some(place) < turn,
                    "Function call is missing a thought_signature in functionCall parts.",
                )?,
                Some("skip_thought_signature_validator") => {}
                Some(sent) => require(
                    is_signed(sent, &first["functionCall"]),
                    "Corrupted thought signature.",
                )?,
            }
        }
        if content["role"] == "model" {
            prompt.news.clear();
        } else {
            prompt.news.extend(items(&content["parts"]).iter().map(|part| {
                match (
                    &part["functionResponse"]["response"],
                    &part["inline_data"]["data"],
                ) {
                    (Value::Object(response), _) => News::Result(text_of(&response["content"])),
                    (_, Value::String(_)) => News::Picture,
                    _ => News::Text(text_of(&part["text"])),
                }
            }));
        }
        before = content;
    }
    prompt.cached_parts = prompt.parts.len();
    Ok(prompt)
}

fn is_signed(sent: &str, call: &Value) -> bool {
    sent.split_once('.')
        .is_some_and(|(_, signed)| signed == signature(&call.to_string()))
}

/// Each call comes whole, and without an ID. The first call has the signature; without calls, an empty last part has it.
fn write(reply: &mut Reply) -> Vec<Value> {
    let pieces = halves(&reply.text).into_iter().filter(|piece| !piece.is_empty());
    let mut parts: Vec<Value> = pieces.map(|piece| json!({ "text": piece })).collect();
    let first = parts.len();
    let calls = reply.calls.iter();
    parts.extend(calls.map(|(name, args)| json!({ "functionCall": { "name": name, "args": args } })));
    parts.push(json!({ "text": "" }));
    let signed = signature(&parts[first]["functionCall"].to_string());
    parts[first]["thoughtSignature"] = json!(reply.issue(format!("{}.{signed}", reply.number)));
    let usage = json!({ "promptTokenCount": reply.input_tokens, "cachedContentTokenCount": reply.cached_tokens,
        "candidatesTokenCount": OUTPUT_TOKENS / 2, "thoughtsTokenCount": OUTPUT_TOKENS / 2,
        "totalTokenCount": reply.input_tokens + OUTPUT_TOKENS });
    let chunk = |part: &Value| json!({ "candidates": [{ "content": { "role": "model", "parts": [part] } }], "usageMetadata": usage });
    let mut events: Vec<Value> = parts.iter().map(chunk).collect();
    events.last_mut().unwrap()["candidates"][0]["finishReason"] = json!("STOP");
    events
}
