//! Stand-ins for Chat Completions at OpenAI, Azure and DeepSeek.
//!
//! Sources: platform.openai.com/docs/api-reference/chat; learn.microsoft.com/azure/foundry/openai/reference;
//! api-docs.deepseek.com/guides/thinking_mode.

use serde_json::{Value, json};

use super::stand_in::{News, OUTPUT_TOKENS, Prompt, Provider, Reply, halves, items, require, text_of};

pub const NEEDS_EFFORT_NONE: &str = "Function tools with reasoning_effort are not supported for gpt-5.6 in \
    /v1/chat/completions. To use function tools, use /v1/responses or set reasoning_effort to 'none'.";
pub const NEEDS_REASONING: &str =
    "The `reasoning_content` in the thinking mode must be passed back to the API.";
pub const TEXT_ONLY: &str =
    "Failed to deserialize the JSON body into the target type: unknown variant `image_url`, expected `text`";

pub static OPENAI: Provider = Provider {
    base: "/v1",
    api: None,
    model: "gpt-5.6",
    chat: "/v1/chat/completions",
    key_header: ("authorization", "Bearer "),
    get: |path| {
        (path == "/v1/models").then(|| json!({ "data": [{ "id": "gpt-5.6" }, { "id": "whisper-1" }] }))
    },
    read: |_, request| {
        require(
            request["tools"].is_null() || request["reasoning_effort"] == "none",
            NEEDS_EFFORT_NONE,
        )?;
        read_openai(request)
    },
    write: |reply| write(reply, None),
};

pub static AZURE: Provider = Provider {
    base: "/openai/deployments/chat-eu?api-version=2024-10-21",
    api: None,
    model: "chat-eu",
    chat: "/openai/deployments/chat-eu/chat/completions?api-version=2024-10-21",
    key_header: ("api-key", ""),
    get: |_| None,
    read: |_, request| read_openai(request),
    write: |reply| {
        // The verdict of the content filter comes first, without a choice.
        let verdict = json!({ "choices": [], "prompt_filter_results": [{ "prompt_index": 0 }] });
        [vec![verdict], write(reply, None)].concat()
    },
};

pub static DEEPSEEK: Provider = Provider {
    base: "/v1",
    api: None,
    model: "deepseek-v4-pro",
    chat: "/v1/chat/completions",
    key_header: ("authorization", "Bearer "),
    get: |path| (path == "/v1/models").then(|| json!({ "data": [{ "id": "deepseek-v4-pro" }] })),
    read: |_, request| {
        for message in items(&request["messages"]) {
            require(
                items(&message["content"])
                    .iter()
                    .all(|part| part["type"] == "text"),
                TEXT_ONLY,
            )?;
            let has_calls = message["tool_calls"].is_array();
            require(
                !has_calls || message["reasoning_content"].is_string(),
                NEEDS_REASONING,
            )?;
        }
        read(request)
    },
    write: |reply| {
        let reasoning = reply.issue(format!("Thought {} of DeepSeek.", reply.number));
        write(reply, Some(&reasoning))
    },
};

fn read_openai(request: &Value) -> Result<Prompt, String> {
    for message in items(&request["messages"]) {
        let known = ["role", "content", "tool_calls", "tool_call_id"];
        let is_known = message
            .as_object()
            .unwrap()
            .keys()
            .all(|name| known.contains(&name.as_str()));
        require(is_known, "Additional properties are not allowed in a message")?;
        for call in items(&message["tool_calls"]) {
            require(
                text_of(&call["id"]).len() <= 40,
                "Invalid 'tool_calls[0].id': string too long.",
            )?;
        }
    }
    read(request)
}

fn read(request: &Value) -> Result<Prompt, String> {
    const UNANSWERED: &str = "An assistant message with 'tool_calls' must be followed by tool messages responding to each 'tool_call_id'.";
    let has_tools = !items(&request["tools"]).is_empty();
    require(
        has_tools || request["tool_choice"].is_null(),
        "'tool_choice' is only allowed when 'tools' are specified",
    )?;
    let mut prompt = Prompt::default();
    prompt.parts.push(request["tools"].to_string());
    let mut awaited: Vec<&Value> = Vec::new();
    for message in items(&request["messages"]) {
        prompt.parts.push(message.to_string());
        let content = &message["content"];
        if message["role"] == "tool" {
            let place = awaited.iter().position(|id| **id == message["tool_call_id"]);
            awaited.remove(place.ok_or(
                "A message with role 'tool' must be a response to a preceding message with 'tool_calls'.",
            )?);
            require(
                content.is_string(),
                "Image URLs are only allowed for messages with role 'user'.",
            )?;
            prompt.news.push(News::Result(text_of(content)));
            continue;
        }
        require(awaited.is_empty(), UNANSWERED)?;
        if message["role"] == "assistant" {
            awaited.extend(items(&message["tool_calls"]).iter().map(|call| &call["id"]));
            prompt.news.clear();
        } else if message["role"] == "user" {
            prompt.news.push(News::Text(text_of(content)));
            prompt.news.extend(items(content).iter().map(|part| {
                if part["image_url"]["url"].is_string() {
                    News::Picture
                } else {
                    News::Text(text_of(&part["text"]))
                }
            }));
        }
    }
    require(awaited.is_empty(), UNANSWERED)?;
    prompt.cached_parts = prompt.parts.len();
    Ok(prompt)
}

fn write(reply: &mut Reply, reasoning: Option<&str>) -> Vec<Value> {
    let mut deltas = vec![json!({ "role": "assistant", "content": null, "refusal": null })];
    let thoughts = reasoning.into_iter().flat_map(halves);
    deltas.extend(thoughts.map(|piece| json!({ "content": null, "reasoning_content": piece })));
    deltas.extend(halves(&reply.text).map(|piece| json!({ "content": piece })));
    for (index, (name, arguments)) in reply.calls.clone().into_iter().enumerate() {
        let id = reply.issue(format!("call_of_{}_{index}", reply.number));
        let function = json!({ "name": name, "arguments": "" });
        deltas.push(
            json!({ "tool_calls": [{ "index": index, "id": id, "type": "function", "function": function }] }),
        );
        let piece =
            |piece: &str| json!({ "tool_calls": [{ "index": index, "function": { "arguments": piece } }] });
        deltas.extend(halves(&arguments.to_string()).map(piece));
    }
    let chunk = |delta: Value, reason: Option<&str>| json!({ "choices": [{ "index": 0, "delta": delta, "finish_reason": reason }] });
    let mut usage = json!({ "prompt_tokens": reply.input_tokens, "completion_tokens": OUTPUT_TOKENS });
    match reasoning {
        Some(_) => usage["prompt_cache_hit_tokens"] = json!(reply.cached_tokens),
        None => usage["prompt_tokens_details"] = json!({ "cached_tokens": reply.cached_tokens }),
    }
    let reason = if reply.calls.is_empty() {
        "stop"
    } else {
        "tool_calls"
    };
    let end = [
        chunk(json!({}), Some(reason)),
        json!({ "choices": [], "usage": usage }),
        json!("[DONE]"),
    ];
    deltas
        .into_iter()
        .map(|delta| chunk(delta, None))
        .chain(end)
        .collect()
}
