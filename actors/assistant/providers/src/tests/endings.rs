//! Which replies in Chat Completions are whole, and what the others cost.

use super::*;

const CALL: &str = r#"{"choices":[{"delta":{"tool_calls":[{"index":0,"id":"a","function":{"name":"time__now","arguments":"{}"}}]}}]}"#;

#[tokio::test]
async fn only_known_endings_are_whole_and_make_calls() {
    let unknown = |reason: &str| (json!(reason), FinishReason::Unknown(reason.to_owned()));
    let whole = ["stop", "tool_calls", "eos", "eos_token", "stop_sequence"];
    let others = [
        unknown("insufficient_system_resource"),
        unknown("abort"),
        unknown("error"),
        (json!("content_filter"), FinishReason::Filtered),
        (json!(""), FinishReason::Missing),
        (Value::Null, FinishReason::Missing),
    ];
    let whole = whole.map(|reason| (json!(reason), FinishReason::Complete));
    for (reason, ending) in whole.into_iter().chain(others) {
        let last = json!({"choices": [{"delta": {}, "finish_reason": reason}]}).to_string();
        let script = Script::start(vec![Answer::events(&[HEL, CALL, &last, "[DONE]"])]).await;
        let reply = complete(&client(&script)).await.0.unwrap();
        assert_eq!(
            reply.calls.len(),
            usize::from(ending == FinishReason::Complete),
            "{reason}"
        );
        assert_eq!((reply.text.as_str(), reply.ending), ("Hel", ending));
    }
}

#[tokio::test]
async fn a_blank_timesheet_arrives_whole() {
    let row = format!("|{}\n", " ____________ |".repeat(7));
    let piece = json!({"choices": [{"delta": {"content": row}}]}).to_string();
    for rows in [20, 200] {
        let mut pieces = vec![piece.as_str(); rows];
        pieces.push(LO);
        let script = Script::start(vec![Answer::events(&pieces)]).await;
        let reply = complete(&client(&script)).await.0.unwrap();
        assert_eq!(
            (reply.text, reply.ending),
            (row.repeat(rows) + "lo", FinishReason::Complete)
        );
    }
}

#[tokio::test]
async fn each_attempt_is_counted_and_a_refusal_is_free() {
    let script = Script::start(vec![
        refusal(429, "Rate limit reached").header("retry-after", "0"),
        Answer::events(&[COUNTED]),
        Answer::events(&[HEL, LO, COUNTED]),
    ])
    .await;
    let client = client(&script);
    let asked = request(vec![user("hello")]);
    let mut spent = TokenUsage::default();
    let deadline = Deadline::within(Duration::from_secs(60));
    let reply = client.complete(&asked, &mut |_| (), &mut spent, deadline).await;
    assert_eq!(reply.unwrap().usage.input_tokens, 1_000);
    assert_eq!((spent.input_tokens, client.totals().input_tokens), (2_000, 2_000));
}
