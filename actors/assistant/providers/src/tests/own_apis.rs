//! How the providers' own APIs fail. Whole conversations with them are in `tests/e2e/assistant/providers/`.

use troupe_protocol::language_model::ModelApi::{Anthropic, Gemini, Responses};

use super::*;

fn client_of(script: &Script, api: ModelApi) -> Arc<ChatClient> {
    let api = Some(api);
    ChatClient::new(EndpointSettings {
        api,
        ..settings(script)
    })
    .unwrap()
}

/// A stream whose events are named by their `type`.
fn stream(events: Value) -> Answer {
    let written = |event: &Value| {
        format!(
            "event: {}\ndata: {event}\n\n",
            event["type"].as_str().unwrap_or("message")
        )
    };
    Answer {
        body: events.as_array().unwrap().iter().map(written).collect(),
        ..Answer::events(&[])
    }
}

fn response(status: &str, member: &str, value: Value) -> Value {
    json!({"type": format!("response.{status}"), "response": {"id": "r", "model": "m", "status": status, member: value}})
}

fn anthropic(block: Value, stop_reason: &str) -> Answer {
    stream(
        json!([{"type": "content_block_start", "content_block": block}, {"type": "content_block_stop"},
        {"type": "message_delta", "delta": {"stop_reason": stop_reason}}, {"type": "message_stop"}]),
    )
}

fn gemini(reason: &str) -> Answer {
    stream(json!([{"candidates": [{"content": {"parts": [{"text": ""}]}, "finishReason": reason}]}]))
}

#[tokio::test]
async fn a_request_that_is_too_long_is_recognised() {
    let exceeded = json!({"code": "context_length_exceeded", "message": "Your input is too much."});
    let counted = "The input token count exceeds the maximum number of tokens allowed 1048576.";
    for (api, answer, tokens) in [
        (
            Responses,
            stream(json!([response("failed", "error", exceeded.clone())])),
            512,
        ),
        (
            Responses,
            stream(json!([{"type": "error", "error": exceeded}])),
            512,
        ),
        (
            Anthropic,
            refusal(400, "prompt is too long: 200251 tokens > 200000 maximum"),
            200_000,
        ),
        (
            Anthropic,
            refusal(413, "Request exceeds the maximum allowed number of bytes."),
            512,
        ),
        (Gemini, refusal(400, counted), 1_048_576),
    ] {
        let script = Script::start(vec![answer]).await;
        let error = complete(&client_of(&script, api)).await.0.unwrap_err();
        assert!(
            matches!(error, EndpointError::TooLong { tokens_max } if tokens_max == tokens),
            "{api}: {error}"
        );
    }
}

#[tokio::test]
async fn a_filtered_reply_is_marked() {
    let incomplete = response(
        "incomplete",
        "incomplete_details",
        json!({"reason": "content_filter"}),
    );
    for (api, answer) in [
        (Responses, stream(json!([incomplete]))),
        (
            Anthropic,
            anthropic(
                json!({"type": "tool_use", "id": "a", "name": "time__now"}),
                "refusal",
            ),
        ),
        (Gemini, gemini("SAFETY")),
        (
            Gemini,
            stream(json!([{"promptFeedback": {"blockReason": "PROHIBITED_CONTENT"}}])),
        ),
    ] {
        let script = Script::start(vec![answer]).await;
        let reply = complete(&client_of(&script, api)).await.0.unwrap();
        assert!(
            reply.ending == FinishReason::Filtered && reply.calls.is_empty(),
            "{api}: {reply:?}"
        );
    }
}

#[tokio::test]
async fn overload_and_broken_streams_are_tried_again() {
    let overloaded = json!({"type": "error", "error": {"type": "overloaded_error", "message": "Overloaded"}});
    let busy = refusal(429, "Rate limit reached").header("retry-after", "0");
    let completed = stream(json!([response("completed", "output", json!([]))]));
    let said = anthropic(json!({"type": "text"}), "end_turn");
    for (api, answers) in [
        (Responses, vec![busy, stream(json!([])), completed]),
        (
            Anthropic,
            vec![stream(json!([overloaded])), stream(json!([])), said],
        ),
        (
            Gemini,
            vec![
                gemini("MALFORMED_FUNCTION_CALL"),
                stream(json!([])),
                gemini("STOP"),
            ],
        ),
    ] {
        let script = Script::start(answers).await;
        let client = client_of(&script, api);
        complete(&client).await.0.unwrap();
        assert_eq!(client.totals().retries, 2, "{api}");
    }
}

#[tokio::test]
async fn a_long_retry_after_is_not_waited_for() {
    let script = Script::start(vec![
        refusal(429, "Rate limit reached").header("retry-after", "45"),
    ])
    .await;
    let client = client_of(&script, Anthropic);
    assert_eq!(complete(&client).await.0.unwrap_err().status(), Some(429));
    assert!(matches!(
        client.outage(),
        Some(Outage::Refused { status: 429, .. })
    ));
}

#[tokio::test]
async fn thinking_that_has_become_invalid_is_left_out_and_newer_thinking_is_sent() {
    let thinking = |signature| {
        anthropic(
            json!({"type": "thinking", "thinking": "", "signature": signature}),
            "end_turn",
        )
    };
    let invalid = "messages.1.content.0: Invalid `signature` in `thinking` block. The block is bound to a different conversation.";
    let script = Script::start(vec![
        thinking("older"),
        refusal(400, invalid),
        thinking("newer"),
        thinking(""),
    ])
    .await;
    let client = client_of(&script, Anthropic);
    let mut asked = request(vec![user("hello")]);
    for _ in 0..3 {
        let reply = ask(&client, &asked).await.unwrap();
        asked.messages.extend([replied(reply), user("go on")]);
    }
    let signatures = |sent: &Value| ["older", "newer"].map(|signature| sent.to_string().contains(signature));
    let sent: Vec<[bool; 2]> = script.seen().iter().map(signatures).collect();
    assert_eq!(
        sent,
        [[false, false], [true, false], [false, false], [false, true]]
    );
}

#[tokio::test]
async fn gemini_gets_the_placeholder_for_calls_that_it_did_not_make() {
    let missing = refusal(
        400,
        "Function call is missing a thought_signature in functionCall parts.",
    );
    let script = Script::start(vec![missing, gemini("STOP")]).await;
    let asked = request(vec![
        user("hello"),
        calling(&["a", "b"]),
        result("a", "1"),
        result("b", "2"),
    ]);
    ask(&client_of(&script, Gemini), &asked).await.unwrap();
    let call = json!({"name": "time__now", "args": {}});
    assert_eq!(
        script.seen()[1]["contents"][1]["parts"],
        json!([{"functionCall": call, "thoughtSignature": "skip_thought_signature_validator"}, {"functionCall": call}])
    );
}

#[tokio::test]
async fn responses_get_the_model_and_extra_members_as_they_are_set() {
    let unsupported = json!({"error": {"message": "Encrypted content is not supported with this model.", "param": "include"}});
    let completed = stream(json!([response("completed", "output", json!([]))]));
    let script = Script::start(vec![Answer::json(unsupported).status(400), completed]).await;
    let settings = EndpointSettings {
        model: "gpt-codex-max".to_owned(),
        api: Some(Responses),
        extra: serde_json::from_value(json!({"service_tier": "flex", "tool_choice": null})).unwrap(),
        ..settings(&script)
    };
    complete(&ChatClient::new(settings).unwrap()).await.0.unwrap();
    let mut sent = script.seen().remove(1);
    sent.as_object_mut()
        .unwrap()
        .retain(|name, _| name != "input" && name != "tools");
    assert_eq!(
        sent,
        json!({"model": "gpt-codex-max", "store": false, "stream": true, "service_tier": "flex"})
    );
}

#[tokio::test]
async fn an_unknown_ending_is_named_and_makes_no_call() {
    let call = json!({"type": "tool_use", "id": "a", "name": "time__now"});
    let incomplete = response(
        "incomplete",
        "incomplete_details",
        json!({"reason": "max_messages"}),
    );
    for (api, answer, reason) in [
        (Anthropic, anthropic(call, "pause_turn"), "pause_turn"),
        (Responses, stream(json!([incomplete])), "max_messages"),
        (Gemini, gemini("OTHER"), "OTHER"),
    ] {
        let script = Script::start(vec![answer]).await;
        let reply = complete(&client_of(&script, api)).await.0.unwrap();
        assert_eq!(
            (reply.ending, reply.calls),
            (FinishReason::Unknown(reason.to_owned()), Vec::new())
        );
    }
}

#[tokio::test]
async fn a_cut_call_is_paid_and_cache_writes_cost_more() {
    let usage = json!({"input_tokens": 0, "cache_creation_input_tokens": 50_000, "output_tokens": 1});
    let script = Script::start(vec![stream(json!([
        {"type": "message_start", "message": {"usage": usage}},
        {"type": "content_block_start", "content_block": {"type": "tool_use", "id": "a", "name": "time__now"}},
        {"type": "content_block_delta", "delta": {"partial_json": "{\"zone\": \"Eur"}},
        {"type": "message_delta", "delta": {"stop_reason": "max_tokens"}, "usage": {"output_tokens": 32_000}},
        {"type": "message_stop"},
    ]))])
    .await;
    let client = client_of(&script, Anthropic);
    let error = complete(&client).await.0.unwrap_err();
    assert!(error.to_string().contains("token limit"), "{error}");
    let totals = client.totals();
    assert_eq!((totals.input_tokens, totals.output_tokens), (50_000, 32_000));
    assert!((totals.cost - (0.125 + 0.32)).abs() < 1e-9, "{}", totals.cost);
}

/// The text of the reply in these events, and the next request.
async fn continued(api: ModelApi, events: Vec<Value>) -> (String, Value) {
    let script = Script::start(vec![stream(json!(events)), stream(json!(events))]).await;
    let client = client_of(&script, api);
    let mut asked = request(vec![user("hello")]);
    let reply = ask(&client, &asked).await.unwrap();
    let text = reply.text.clone();
    asked.messages.extend([replied(reply), user("go on")]);
    ask(&client, &asked).await.unwrap();
    (text, script.seen().remove(1))
}

#[tokio::test]
async fn messages_go_back_apart_and_with_their_phase() {
    let message = |phase: &str, text: &str| json!({"type": "message", "role": "assistant", "phase": phase, "content": [{"type": "output_text", "text": text}]});
    let items = [
        message("commentary", "One moment."),
        json!({"type": "reasoning", "summary": [], "encrypted_content": "e"}),
        message("final_answer", "It is fine."),
    ];
    let mut events = Vec::new();
    for (index, item) in items.iter().enumerate() {
        events.push(json!({"type": "response.output_item.added", "output_index": index, "item": item}));
        if let Some(text) = item["content"][0]["text"].as_str() {
            events.push(json!({"type": "response.output_text.delta", "delta": text}));
        }
        events.push(json!({"type": "response.output_item.done", "output_index": index, "item": item}));
    }
    events.push(response("completed", "output", json!([])));
    let (text, next) = continued(Responses, events).await;
    assert_eq!(text, "One moment.\n\nIt is fine.");
    assert_eq!(next["input"].as_array().unwrap()[1..4], items);
}

#[tokio::test]
async fn thinking_and_text_go_back_in_their_order() {
    let blocks = [
        json!({"type": "thinking", "thinking": "Hm.", "signature": "a"}),
        json!({"type": "text", "text": "I look."}),
        json!({"type": "thinking", "thinking": "So.", "signature": "b"}),
        json!({"type": "tool_use", "id": "toolu_1", "name": "time__now", "input": {}}),
    ];
    let mut events = Vec::new();
    for block in &blocks {
        if block["type"] == "text" {
            events
                .push(json!({"type": "content_block_start", "content_block": {"type": "text", "text": ""}}));
            events.push(json!({"type": "content_block_delta", "delta": {"text": block["text"]}}));
        } else {
            events.push(json!({"type": "content_block_start", "content_block": block}));
        }
        events.push(json!({"type": "content_block_stop"}));
    }
    events.push(json!({"type": "message_delta", "delta": {"stop_reason": "tool_use"}}));
    events.push(json!({"type": "message_stop"}));
    let (_, next) = continued(Anthropic, events).await;
    assert_eq!(next["messages"][1]["content"], json!(blocks));
}

#[tokio::test]
async fn a_chunk_of_gemini_needs_no_candidates() {
    let script = Script::start(vec![stream(json!([
        {"candidates": [{"content": {"parts": [{"text": "Hel"}]}}]},
        {"usageMetadata": {"promptTokenCount": 9, "totalTokenCount": 11}},
        {"candidates": [{"content": {"parts": [{"text": "lo"}]}, "finishReason": "STOP"}]},
    ]))])
    .await;
    let reply = complete(&client_of(&script, Gemini)).await.0.unwrap();
    assert_eq!((reply.text.as_str(), reply.usage.input_tokens), ("Hello", 9));
}

#[tokio::test]
async fn a_tool_keeps_its_schema_until_the_provider_refuses_it() {
    let refused = refusal(400, "tools.0.custom.input_schema: JSON schema is invalid.");
    let script = Script::start(vec![refused, anthropic(json!({"type": "text"}), "end_turn")]).await;
    let variant = |n: usize| json!({"type": "object", "properties": {format!("p{n}"): {"type": "string"}}});
    let variants: Vec<Value> = (0..9).map(variant).collect();
    let mut asked = request(vec![user("hello")]);
    asked.tools[0].parameters = json!({"type": "object", "properties": {"shape": {"oneOf": variants}}});
    ask(&client_of(&script, Anthropic), &asked).await.unwrap();
    let sent = script.seen();
    assert_eq!(sent[0]["tools"][0]["input_schema"], asked.tools[0].parameters);
    assert_eq!(
        sent[1]["tools"][0]["input_schema"]["properties"]["shape"]["anyOf"],
        json!(variants)
    );
}
