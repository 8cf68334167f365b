//! A stand-in for Anthropic's Messages API, with a model that always thinks.
//!
//! Sources: platform.claude.com/docs, "Messages", "Streaming", "Handling tool calls", "Prompt caching", "Thinking with tool use" and
//! "Preserved thinking".

use axum::http::HeaderMap;
use serde_json::{Value, json};

use super::stand_in::{
    News, OUTPUT_TOKENS, Prompt, Provider, Reply, halves, items, require, signature, text_of,
};

pub static ANTHROPIC: Provider = Provider {
    base: "/v1",
    api: Some("anthropic"),
    model: "claude-sonnet-5",
    chat: "/v1/messages",
    key_header: ("x-api-key", ""),
    get: |path| {
        let model = json!({ "type": "model", "id": "claude-sonnet-5", "max_input_tokens": 200_000 });
        match path {
            "/v1/models" => Some(json!({ "data": [model], "has_more": false })),
            "/v1/models/claude-sonnet-5" => Some(model),
            _ => None,
        }
    },
    read,
    write,
};

fn read(headers: &HeaderMap, request: &Value) -> Result<Prompt, String> {
    require(
        headers.contains_key("anthropic-version"),
        "anthropic-version: header is required",
    )?;
    require(request["model"] == "claude-sonnet-5", "model: not found")?;
    require(request["max_tokens"].is_u64(), "max_tokens: Field required")?;
    require(
        request["temperature"].is_null(),
        "`temperature` may only be set to 1 when thinking is enabled",
    )?;
    let has_schemas = items(&request["tools"])
        .iter()
        .all(|tool| tool["input_schema"]["type"] == "object");
    require(has_schemas, "tools.0.custom.input_schema: Field required")?;
    let markers = request.to_string().matches("\"cache_control\"").count();
    require(
        markers <= 4,
        "A maximum of 4 blocks with cache_control may be provided.",
    )?;
    let mut prompt = Prompt::default();
    add_part(&mut prompt, &request["tools"]);
    add_part(&mut prompt, &request["system"]);
    let mut awaited = Vec::new();
    let mut ids = Vec::new();
    for message in items(&request["messages"]) {
        let blocks = items(&message["content"]);
        let results = blocks.iter().take_while(|block| block["type"] == "tool_result");
        let is_answered = results.map(|result| &result["tool_use_id"]).eq(awaited.drain(..));
        require(
            is_answered,
            "`tool_use` ids were found without `tool_result` blocks immediately after",
        )?;
        if message["role"] == "assistant" {
            check_thinking(blocks, &prompt)?;
            for call in blocks.iter().filter(|block| block["type"] == "tool_use") {
                let id = text_of(&call["id"]);
                let is_plain = id.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c));
                require(
                    is_plain && !id.is_empty(),
                    "tool_use.id: String should match pattern '^[a-zA-Z0-9_-]+$'",
                )?;
                require(!ids.contains(&id), "`tool_use` ids must be unique")?;
                ids.push(id);
                awaited.push(&call["id"]);
            }
            prompt.news.clear();
        } else {
            require(message["role"] == "user", "messages: Unexpected role")?;
            add_news(&mut prompt.news, blocks, News::Text);
        }
        let is_empty = |block: &Value| block["type"] == "text" && text_of(&block["text"]).trim().is_empty();
        require(
            !blocks.iter().any(is_empty),
            "text content blocks must be non-empty",
        )?;
        add_part(&mut prompt, message);
    }
    require(
        !prompt.news.is_empty(),
        "The conversation must end with a user message.",
    )?;
    Ok(prompt)
}

/// A marker is no part of the prompt. Nothing after the last marker is cached.
fn add_part(prompt: &mut Prompt, part: &Value) {
    let sent = part.to_string();
    let unmarked = sent.replace(r#","cache_control":{"type":"ephemeral"}"#, "");
    if unmarked != sent {
        prompt.cached_parts = prompt.parts.len() + 1;
    }
    prompt.parts.push(unmarked);
}

fn add_news(news: &mut Vec<News>, blocks: &[Value], of_text: fn(String) -> News) {
    for block in blocks {
        match block["type"].as_str() {
            Some("tool_result") => add_news(news, items(&block["content"]), News::Result),
            Some("image") if block["source"]["data"].is_string() => news.push(News::Picture),
            _ => news.push(of_text(text_of(&block["text"]))),
        }
    }
}

/// A block is signed together with everything before its message.
fn signed(thinking: &str, before: &Prompt) -> String {
    signature(&format!("{}{thinking}", before.parts.concat()))
}

fn check_thinking(blocks: &[Value], before: &Prompt) -> Result<(), String> {
    for block in blocks.iter().filter(|block| block["type"] == "thinking") {
        let is_valid = block["signature"] == signed(&text_of(&block["thinking"]), before);
        require(is_valid, "Invalid `signature` in `thinking` block.")?;
    }
    let is_own = blocks
        .iter()
        .any(|block| text_of(&block["id"]).starts_with("toolu_"));
    let has_thinking =
        blocks.len() > 2 && blocks[0]["type"] == "thinking" && blocks[1]["type"] == "redacted_thinking";
    require(
        !is_own || has_thinking,
        "`thinking` or `redacted_thinking` blocks cannot be modified.",
    )
}

fn write(reply: &mut Reply) -> Vec<Value> {
    let thinking = reply.issue(format!("Thought {} of Claude.", reply.number));
    let signature = reply.issue(signed(&thinking, &reply.prompt));
    let deltas = |kind: &str, member: &str, whole: &str| {
        halves(whole)
            .map(|piece| json!({ "type": kind, member: piece }))
            .to_vec()
    };
    let mut thoughts = deltas("thinking_delta", "thinking", &thinking);
    thoughts.push(json!({ "type": "signature_delta", "signature": signature }));
    let redacted = reply.issue(format!("redacted-{}-", reply.number));
    let mut blocks = vec![
        (
            json!({ "type": "thinking", "thinking": "", "signature": "" }),
            thoughts,
        ),
        (
            json!({ "type": "redacted_thinking", "data": redacted }),
            Vec::new(),
        ),
    ];
    if !reply.text.is_empty() {
        blocks.push((
            json!({ "type": "text", "text": "" }),
            deltas("text_delta", "text", &reply.text),
        ));
    }
    for (place, (name, arguments)) in reply.calls.clone().into_iter().enumerate() {
        let id = reply.issue(format!("toolu_{}_{place}", reply.number));
        let block = json!({ "type": "tool_use", "id": id, "name": name, "input": {} });
        blocks.push((
            block,
            deltas("input_json_delta", "partial_json", &arguments.to_string()),
        ));
    }
    // Tokens that are read from the cache or written to it are not among `input_tokens`.
    let usage = json!({ "input_tokens": 3, "cache_read_input_tokens": reply.cached_tokens,
        "cache_creation_input_tokens": reply.input_tokens - reply.cached_tokens - 3, "output_tokens": 1 });
    let mut events = vec![
        json!({ "type": "message_start", "message": { "role": "assistant", "content": [], "usage": usage } }),
        json!({ "type": "ping" }),
    ];
    for (index, (block, deltas)) in blocks.into_iter().enumerate() {
        events.push(json!({ "type": "content_block_start", "index": index, "content_block": block }));
        events.extend(
            deltas
                .iter()
                .map(|delta| json!({ "type": "content_block_delta", "index": index, "delta": delta })),
        );
        events.push(json!({ "type": "content_block_stop", "index": index }));
    }
    let reason = if reply.calls.is_empty() {
        "end_turn"
    } else {
        "tool_use"
    };
    events.push(json!({ "type": "message_delta", "delta": { "stop_reason": reason }, "usage": { "output_tokens": OUTPUT_TOKENS } }));
    events.push(json!({ "type": "message_stop" }));
    events
}
