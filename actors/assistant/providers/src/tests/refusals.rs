//! How requests in Chat Completions are written, and how they change after refusals.

use super::*;

fn hello() -> Answer {
    Answer::events(&[HEL, LO])
}

fn picture() -> ChatMessage {
    ChatMessage::Picture(Picture {
        media_type: "image/png".to_owned(),
        data: "AAAA".repeat(50_000).into(),
    })
}

fn roles(request: &Value) -> String {
    let messages = request["messages"].as_array().unwrap().iter();
    let roles: Vec<&str> = messages
        .map(|message| message["role"].as_str().unwrap())
        .collect();
    roles.join(" ")
}

#[tokio::test]
async fn each_call_gets_an_id_of_its_own_and_a_result() {
    let script = Script::start(vec![hello()]).await;
    let messages = vec![
        calling(&["", ""]),
        result("", "first"),
        picture(),
        result("", ""),
        calling(&["a", "b"]),
        result("b", "last"),
    ];
    ask(&client(&script), &request(messages)).await.unwrap();
    let sent = &script.seen()[0];
    assert_eq!(roles(sent), "user assistant tool tool user assistant tool tool");
    let messages = &sent["messages"];
    let results =
        [2, 3, 6, 7].map(|place| json!([messages[place]["tool_call_id"], messages[place]["content"]]));
    assert_eq!(
        json!(results),
        json!([
            ["call00000", "first"],
            ["call00001", "(empty)"],
            ["call00002", "(no result)"],
            ["call00003", "last"]
        ])
    );
    assert_eq!(messages[5]["tool_calls"][1]["id"], "call00003");
    assert_eq!(messages[4]["content"][1]["type"], "image_url");
}

#[tokio::test]
async fn extra_members_are_added_and_removed() {
    let script = Script::start(vec![hello()]).await;
    let mut settings = settings(&script);
    settings.extra =
        serde_json::from_value(json!({"top_k": 20, "stream_options": null, "temperature": null})).unwrap();
    complete(&ChatClient::new(settings).unwrap()).await.0.unwrap();
    let sent = &script.seen()[0];
    assert_eq!(sent["top_k"], 20);
    assert_eq!(
        (sent.get("stream_options"), sent.get("temperature")),
        (None, None)
    );
}

#[tokio::test]
async fn a_rate_limit_says_nothing_about_the_context() {
    let limited = refusal(
        429,
        "Tokens per minute limit exceeded - too many tokens processed.",
    );
    let script = Script::start(vec![limited.header("retry-after", "0"), hello()]).await;
    let client = client(&script);
    complete(&client).await.0.unwrap();
    assert_eq!((client.context_tokens(), client.totals().retries), (None, 1));
}

#[tokio::test]
async fn a_picture_is_no_sign_of_a_short_context() {
    let script = Script::start(vec![Answer::events(&[HEL, LO, COUNTED])]).await;
    let client = client(&script);
    ask(&client, &request(vec![user("What is this?"), picture()]))
        .await
        .unwrap();
    assert_eq!(client.context_tokens(), None);
}

#[tokio::test]
async fn an_error_event_before_any_text_is_tried_again() {
    let overloaded = r#"{"error":{"code":502,"message":"Overloaded"}}"#;
    let answers = vec![
        Answer::events(&[overloaded]),
        hello(),
        Answer::events(&[HEL, overloaded]),
    ];
    let script = Script::start(answers).await;
    let client = client(&script);
    assert_eq!(complete(&client).await.0.unwrap().text, "Hello");
    assert_eq!(complete(&client).await.0.unwrap_err().status(), Some(502));
}

#[tokio::test]
async fn a_filtered_reply_is_marked() {
    let filtered = r#"{"choices":[{"delta":{},"finish_reason":"content_filter"}]}"#;
    let script = Script::start(vec![Answer::events(&[HEL, filtered])]).await;
    assert_eq!(
        complete(&client(&script)).await.0.unwrap().ending,
        FinishReason::Filtered
    );
}

#[tokio::test]
async fn a_refused_picture_is_left_out_of_its_own_conversation_only() {
    let refused = refusal(400, "messages[0].content must be a string");
    let script = Script::start(vec![refused, hello(), hello(), hello(), hello()]).await;
    let client = client(&script);
    let first = request(vec![user("What is this?"), picture()]);
    let reply = ask(&client, &first).await.unwrap();
    assert!(reply.notes[0].contains("pictures"), "{reply:?}");
    let mut later = first.clone();
    later.messages.extend([replied(reply), user("And this?")]);
    assert!(ask(&client, &later).await.unwrap().notes.is_empty());
    later.messages.push(picture());
    ask(&client, &later).await.unwrap();
    ask(&client, &first).await.unwrap();
    let pictures =
        |sent: &Value| ["data:image", "left out"].map(|sign| sent.to_string().matches(sign).count());
    let sent: Vec<[usize; 2]> = script.seen().iter().map(pictures).collect();
    assert_eq!(sent, [[1, 0], [0, 1], [0, 1], [1, 1], [1, 0]]);
}

#[tokio::test]
async fn a_refusal_by_a_content_filter_changes_nothing() {
    for (status, error) in [
        (
            400,
            json!({"code": "content_filter", "message": "The image was filtered."}),
        ),
        (
            400,
            json!({"code": "invalid_prompt", "message": "Your prompt was flagged."}),
        ),
        (
            400,
            json!({"type": "invalid_request_error", "message": "Output blocked by content filtering policy"}),
        ),
        (
            403,
            json!({"code": 403, "message": "Your input was flagged", "metadata": {"reasons": ["violence"]}}),
        ),
    ] {
        let script = Script::start(vec![Answer::json(json!({"error": error})).status(status)]).await;
        let client = client(&script);
        let refused = ask(&client, &request(vec![user("What is this?"), picture()])).await;
        assert!(matches!(refused, Err(EndpointError::Filtered)), "{error}");
        assert_eq!((client.outage(), client.has_just_failed()), (None, false));
    }
}

#[tokio::test]
async fn a_request_above_the_rate_limit_is_too_long() {
    let above =
        "Request too large for gpt-5 in organization o on tokens per min (TPM): Limit 9000, Requested 10936.";
    let spent =
        "Rate limit reached for gpt-5 on tokens per min (TPM): Limit 9000, Used 8000, Requested 2000.";
    let spent = refusal(429, spent).header("retry-after", "0");
    let script = Script::start(vec![spent, refusal(429, above)]).await;
    let error = complete(&client(&script)).await.0.unwrap_err();
    assert!(
        matches!(error, EndpointError::TooLong { tokens_max: 9_000 }),
        "{error}"
    );
    assert_eq!(script.seen().len(), 2);
}

#[tokio::test]
async fn a_guess_about_the_context_is_not_kept() {
    let script = Script::start(vec![refusal(400, "Your input exceeds the context window.")]).await;
    let client = client(&script);
    assert!(matches!(
        complete(&client).await.0,
        Err(EndpointError::TooLong { .. })
    ));
    assert_eq!(client.context_tokens(), None);
}

#[tokio::test]
async fn a_call_that_groq_refuses_is_a_mistake_of_the_model() {
    let error = json!({"error": {"code": "tool_use_failed", "type": "invalid_request_error",
        "message": "tool call validation failed: parameters for tool time__now did not match schema",
        "failed_generation": r#"{"name": "time__now", "arguments": {"zone": 1}}"#}});
    for answer in [
        Answer::events(&[&error.to_string()]),
        Answer::json(error).status(400),
    ] {
        let script = Script::start(vec![answer]).await;
        let client = client(&script);
        let error = complete(&client).await.0.unwrap_err();
        assert!(
            matches!(&error, EndpointError::Arguments { function, .. } if function == "time__now"),
            "{error}"
        );
        assert_eq!(client.outage(), None);
    }
}

#[tokio::test]
async fn the_person_and_the_model_learn_of_a_refused_tool() {
    let refused = || refusal(400, "Invalid schema for function 'odd'");
    let script = Script::start(vec![refused(), refused(), hello(), hello()]).await;
    let client = client(&script);
    let mut asked = request(vec![user("hello")]);
    let name = "odd".to_owned();
    asked.tools.push(FunctionTool {
        name,
        ..asked.tools[0].clone()
    });
    let reply = ask(&client, &asked).await.unwrap();
    assert!(reply.notes[0].ends_with("cannot use odd"), "{reply:?}");
    ask(&client, &asked).await.unwrap();
    let sent = script.seen();
    assert!(sent[2]["messages"][0].to_string().contains("cannot use odd"));
    assert_eq!(
        sent[3]["tools"][1]["function"]["name"], "odd",
        "another conversation"
    );
}

#[tokio::test]
async fn a_change_is_kept_only_if_it_helps() {
    let refused = || {
        refusal(
            400,
            "Conversation roles must alternate user/assistant/user/assistant/...",
        )
    };
    let script = Script::start(vec![
        refused(),
        refusal(402, "no credit"),
        refused(),
        hello(),
        hello(),
    ])
    .await;
    let client = client(&script);
    let mut asked = request(vec![user("a"), user("b")]);
    assert!(ask(&client, &asked).await.is_err());
    let reply = ask(&client, &asked).await.unwrap();
    asked.messages.extend([replied(reply), user("c")]);
    ask(&client, &asked).await.unwrap();
    let plain = "user user";
    let filled = "user assistant user";
    let sent: Vec<String> = script.seen().iter().map(roles).collect();
    assert_eq!(
        sent,
        [plain, filled, plain, filled, "user assistant user assistant user"]
    );
}

#[tokio::test]
async fn descriptions_are_whole_until_the_endpoint_refuses_them() {
    let refused = refusal(400, "Invalid 'tools[0].function.description': string too long.");
    let script = Script::start(vec![refused, hello()]).await;
    let mut asked = request(vec![user("hello")]);
    asked.tools[0].description = "d".repeat(5_000);
    ask(&client(&script), &asked).await.unwrap();
    let length = |sent: &Value| {
        sent["tools"][0]["function"]["description"]
            .as_str()
            .unwrap()
            .len()
    };
    assert_eq!(
        script.seen().iter().map(length).collect::<Vec<_>>(),
        [5_000, 1_024]
    );
}

#[tokio::test]
async fn reasoning_goes_back_to_its_model_until_that_refuses_it() {
    let thinking = Answer::events(&[r#"{"choices":[{"delta":{"reasoning":"Hm."}}]}"#, HEL, LO]);
    let refused = || refusal(400, "'messages.1': property 'reasoning' is unsupported");
    let script = Script::start(vec![thinking, hello(), refused(), refused(), hello(), hello()]).await;
    let client = client(&script);
    let reply = complete(&client).await.0.unwrap();
    let mut asked = request(vec![user("hello"), replied(reply), user("again")]);
    let mut other = settings(&script);
    other.model = "other".to_owned();
    ask(&ChatClient::new(other).unwrap(), &asked).await.unwrap();
    let reply = ask(&client, &asked).await.unwrap();
    asked.messages.extend([replied(reply), user("and again")]);
    ask(&client, &asked).await.unwrap();
    let has_reasoning = |sent: &Value| sent["messages"][1].to_string().contains("reasoning");
    let sent: Vec<bool> = script.seen().iter().map(has_reasoning).collect();
    assert_eq!(sent, [false, false, true, true, false, false]);
}

#[tokio::test]
async fn an_error_does_not_repeat_the_key() {
    let script = Script::start(vec![refusal(401, "sk-0123456789abc is no key")]).await;
    let mut settings = settings(&script);
    settings.api_key = Some("sk-0123456789abc".into());
    let error = complete(&ChatClient::new(settings).unwrap()).await.0.unwrap_err();
    assert_eq!(error.to_string(), "returned HTTP 401 (… is no key)");
}

#[tokio::test]
async fn a_server_error_about_a_broken_call_costs_no_tool() {
    let broken = || refusal(500, r#"Failed to parse tool call arguments: {"schema": "public"#);
    let script = Script::start(vec![broken(), broken(), hello()]).await;
    let mut asked = request(vec![user("hello")]);
    asked.tools.push(FunctionTool {
        name: "tables".to_owned(),
        ..asked.tools[0].clone()
    });
    ask(&client(&script), &asked).await.unwrap();
    assert_eq!(script.seen()[2]["tools"].as_array().unwrap().len(), 2);
}
