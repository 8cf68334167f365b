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
    settings.extra = serde_json::from_value(json!({"top_k": 20, "stream_options": null})).unwrap();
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
    assert!(complete(&client(&script)).await.0.unwrap().is_filtered);
}

#[tokio::test]
async fn a_model_without_sight_gets_a_text_for_each_picture() {
    let refused = || refusal(400, "messages[0].content must be a string");
    let asked = request(vec![user("What is this?"), picture()]);
    // The second model has accepted a picture, so the refusal is about this one picture.
    for (answers, with_picture) in [
        (
            vec![refused(), hello(), hello(), hello()],
            [true, false, false, false],
        ),
        (
            vec![hello(), refused(), hello(), hello()],
            [true, true, false, true],
        ),
    ] {
        let script = Script::start(answers).await;
        let client = client(&script);
        for _ in 0..3 {
            ask(&client, &asked).await.unwrap();
        }
        for (sent, has_picture) in script.seen().iter().zip(with_picture) {
            let text = sent["messages"][0]["content"].as_str();
            assert_eq!(
                text.map(|text| text.contains("left out")),
                (!has_picture).then_some(true)
            );
        }
    }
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
    let (client, asked) = (client(&script), request(vec![user("a"), user("b")]));
    for is_answered in [false, true, true] {
        assert_eq!(ask(&client, &asked).await.is_ok(), is_answered);
    }
    let (plain, filled) = ("user user", "user assistant user");
    let sent: Vec<String> = script.seen().iter().map(roles).collect();
    assert_eq!(sent, [plain, filled, plain, filled, filled]);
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
    let asked = request(vec![user("hello"), replied(reply), user("again")]);
    let mut other = settings(&script);
    other.model = "other".to_owned();
    for client in [&ChatClient::new(other).unwrap(), &client, &client] {
        ask(client, &asked).await.unwrap();
    }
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
