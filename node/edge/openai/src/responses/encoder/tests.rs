#![allow(clippy::unwrap_used)]

use serde_json::{Value, json};
use troupe_protocol::id::{ConversationId, TurnId};
use ulid::Ulid;

use super::*;

const ANSWER: &str = "It is 21:30 in 東京 😀.";

fn encoder() -> ResponseEncoder {
    let place = ResponsePlace {
        conversation_id: ConversationId::from_ulid(Ulid(1)),
        turn_id: TurnId::from_ulid(Ulid(2)),
    };
    let head = ResponseHead {
        model: "troupe".to_owned(),
        created_at: 7,
        previous_response_id: None,
        prompt_bytes: 25,
        options: ResponseOptions::default(),
    };
    ResponseEncoder::new(place, head)
}

/// A turn with one call: running, answered by the tool, ended.
fn turn(steps: usize, failed: bool) -> Turn {
    let result = json!({"content": [{"type": "text", "text": "21:30"}], "isError": failed});
    let call = json!({"server": "time", "tool": "get_current_time", "arguments": {"timezone": "Asia/Tokyo"},
        "result": (steps > 1).then_some(result), "failed": steps > 1 && failed, "duration_ms": null});
    let turn = json!({"id": Ulid(2).to_string(), "correlation_id": "000000000000000000000000000000ab",
        "at": "2026-11-23T09:00:00Z", "question": "what time is it in Tokyo?",
        "answer": if steps > 2 { ANSWER } else { "" }, "status": if steps > 2 { "answered" } else { "calling" },
        "route": null, "calls": [call], "duration_ms": null, "problem": null});
    serde_json::from_value(turn).unwrap()
}

fn piece(offset: u32, text: &str) -> ConversationEvent {
    ConversationEvent::AnswerChunk {
        turn_id: TurnId::from_ulid(Ulid(2)),
        offset,
        text: text.to_owned(),
    }
}

fn to_json(events: &[StreamEvent]) -> Vec<Value> {
    events
        .iter()
        .map(|event| serde_json::to_value(event).unwrap())
        .collect()
}

#[test]
fn a_turn_is_streamed_in_the_order_that_clients_expect() {
    let mut encoder = encoder();
    let mut events = encoder.opening();
    events.extend(encoder.on(&ConversationEvent::TurnChanged { turn: turn(1, false) }));
    events.extend(encoder.on(&ConversationEvent::TurnChanged { turn: turn(2, false) }));
    events.extend(encoder.on(&piece(0, "It is ")));
    events.extend(encoder.on(&piece(0, "It is ")));
    events.extend(encoder.on(&ConversationEvent::TurnEnded { turn: turn(3, false) }));
    let sent = to_json(&events);
    let types: Vec<&str> = sent.iter().map(|event| event["type"].as_str().unwrap()).collect();
    let expected = [
        "response.created",
        "response.in_progress",
        "response.output_item.added",
        "response.mcp_call.in_progress",
        "response.mcp_call_arguments.delta",
        "response.mcp_call_arguments.done",
        "response.mcp_call.completed",
        "response.output_item.done",
        "response.output_item.added",
        "response.content_part.added",
        "response.output_text.delta",
        "response.output_text.delta",
        "response.output_text.done",
        "response.content_part.done",
        "response.output_item.done",
        "response.completed",
    ];
    assert_eq!(types, expected);
    for (number, (event, what)) in sent.iter().zip(&events).enumerate() {
        assert_eq!(event["sequence_number"], number);
        assert_eq!(event["type"], <&str>::from(&what.what));
    }
    let deltas: String = sent
        .iter()
        .filter_map(|event| event["delta"].as_str())
        .skip(1)
        .collect();
    assert_eq!(deltas, ANSWER);
    let response = &sent.last().unwrap()["response"];
    assert_eq!(response["status"], "completed");
    assert_eq!(response["output"][0]["output"], "21:30");
    assert_eq!(response["output"][1]["content"][0]["text"], ANSWER);
    assert_eq!(response["usage"]["total_tokens"], 14);
    assert_eq!(*response, serde_json::to_value(encoder.into_response()).unwrap());
}

#[test]
fn a_failed_call_has_an_error_instead_of_an_output() {
    let mut encoder = encoder();
    let events = to_json(&encoder.on(&ConversationEvent::TurnEnded { turn: turn(3, true) }));
    assert_eq!(events[4]["type"], "response.mcp_call.failed");
    let item = &events[5]["item"];
    assert_eq!(
        (&item["status"], &item["output"]),
        (&json!("failed"), &Value::Null)
    );
    assert_eq!(
        item["error"],
        json!({"type": "mcp_tool_execution_error", "content": "21:30"})
    );
}

#[test]
fn a_response_that_fails_says_why() {
    let failed = to_json(&encoder().fail("the node is stopping".to_owned(), false));
    assert_eq!(failed[0]["type"], "response.failed");
    assert_eq!(
        failed[0]["response"]["error"],
        json!({"code": "server_error", "message": "the node is stopping"})
    );
}
