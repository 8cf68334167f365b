#![allow(clippy::unwrap_used)]
use serde_json::json;

use super::*;

fn turn(status: &str, answer: &str, calls: Value) -> Turn {
    let id = "00000000000000000000000001";
    let correlation_id = "0".repeat(31) + "1";
    let turn = json!({"id": id, "correlation_id": correlation_id, "at": "2026-01-01T00:00:00Z",
        "question": "?", "answer": answer, "status": status, "route": null, "calls": calls, "duration_ms": null,
        "problem": null});
    serde_json::from_value(turn).unwrap()
}

fn names(events: &[EventBody]) -> Vec<String> {
    let name = |events: &EventBody| {
        serde_json::to_value(events).unwrap()["type"]
            .as_str()
            .unwrap()
            .to_owned()
    };
    events.iter().map(name).collect()
}

fn spoken() -> SpokenResponse {
    SpokenResponse::new(
        Modality::Text,
        Some("c".to_owned()),
        None,
        4,
        Some("item_question".to_owned()),
    )
}

#[test]
fn events_of_a_turn_have_the_order_that_clients_expect() {
    let mut spoken = spoken();
    let call = |result: Value| json!([{"server": "time", "tool": "now", "arguments": {"zone": "UTC"}, "result": result, "failed": false, "duration_ms": 3}]);
    let began = ConversationEvent::TurnChanged {
        turn: turn("calling", "", call(Value::Null)),
    };
    let mut events = spoken.on(&began);
    assert!(spoken.on(&began).is_empty(), "nothing is sent twice");
    let result = json!({"content": [{"type": "text", "text": "noon"}]});
    let turn = turn("answered", "It is noon.", call(result));
    let chunk = |offset, text: &str| ConversationEvent::AnswerChunk {
        turn_id: turn.id,
        offset,
        text: text.to_owned(),
    };
    events.extend(spoken.on(&ConversationEvent::TurnChanged { turn: turn.clone() }));
    events.extend(spoken.on(&chunk(0, "It is")));
    events.extend(spoken.on(&chunk(0, "It is")));
    events.extend(spoken.on(&ConversationEvent::TurnEnded { turn: turn.clone() }));
    assert_eq!(
        names(&events),
        [
            "response.output_item.added",
            "conversation.item.added",
            "response.mcp_call_arguments.done",
            "response.mcp_call.in_progress",
            "response.mcp_call.completed",
            "response.output_item.done",
            "conversation.item.done",
            "response.output_item.added",
            "conversation.item.added",
            "response.content_part.added",
            "response.output_text.delta",
            "response.output_text.delta",
            "response.output_text.done",
            "response.content_part.done",
            "response.output_item.done",
            "conversation.item.done",
            "response.done",
        ]
    );
    for events in [&events[1], &events[6]] {
        let events = serde_json::to_value(events).unwrap();
        assert_eq!(events["previous_item_id"], "item_question", "{events:#}");
    }
    assert!(spoken.is_over());
    let output = serde_json::to_value(spoken.into_output()).unwrap();
    assert_eq!(
        (&output[0]["type"], &output[0]["output"]),
        (&json!("mcp_call"), &json!("noon"))
    );
    assert_eq!(
        output[1]["content"],
        json!([{"type": "output_text", "text": "It is noon."}])
    );
}

#[test]
fn spoken_answers_are_synthesised_sentence_by_sentence() {
    let mut spoken = SpokenResponse::new(Modality::Audio, Some("c".to_owned()), None, 4, None);
    let whole = turn("answered", "It is noon. In Paris.", json!([]));
    let first = ConversationEvent::AnswerChunk {
        turn_id: whole.id,
        offset: 0,
        text: "It is noon. In".to_owned(),
    };
    assert!(spoken.on(&first).is_empty());
    assert_eq!(spoken.next_sentence().as_deref(), Some("It is noon. "));
    assert_eq!(spoken.next_sentence(), None, "one at a time");
    let ended = ConversationEvent::TurnEnded { turn: whole };
    assert!(spoken.on(&ended).is_empty());
    let events = spoken.said(&[0.0; DELTA_SAMPLES + 1]);
    assert_eq!(
        names(&events)[2..],
        [
            "response.content_part.added",
            "response.output_audio_transcript.delta",
            "response.output_audio.delta",
            "response.output_audio.delta",
        ]
    );
    assert_eq!(spoken.next_sentence().as_deref(), Some("In Paris."));
    let events = spoken.said(&[]);
    assert_eq!(
        names(&events)[1..4],
        [
            "response.output_audio.done",
            "response.output_audio_transcript.done",
            "response.content_part.done"
        ]
    );
    assert!(spoken.is_over());
    let output = serde_json::to_value(spoken.into_output()).unwrap();
    let said = json!([{"type": "output_audio", "transcript": "It is noon. In Paris."}]);
    assert_eq!(output[0]["content"], said);
}

#[test]
fn interrupted_answers_keep_their_written_text() {
    let mut spoken = SpokenResponse::new(Modality::Audio, Some("c".to_owned()), None, 4, None);
    let turn = turn("approval_needed", "I would pay it. Shall I?", json!([]));
    assert!(spoken.on(&ConversationEvent::TurnEnded { turn }).is_empty());
    spoken.next_sentence();
    let events = spoken.stop(StopReason::Speech);
    assert_eq!(names(&events)[0], "response.output_item.added");
    let output = serde_json::to_value(spoken.into_output()).unwrap();
    assert_eq!(output[0]["content"][0]["transcript"], "I would pay it. Shall I?");
}

#[test]
fn a_different_text_of_another_node_is_sent_from_the_beginning() {
    let mut spoken = spoken();
    let turn = turn("answered", "It is noon.", json!([]));
    spoken.on(&ConversationEvent::AnswerChunk {
        turn_id: turn.id,
        offset: 0,
        text: "The time is".to_owned(),
    });
    spoken.on(&ConversationEvent::TurnEnded { turn });
    let output = serde_json::to_value(spoken.into_output()).unwrap();
    assert_eq!(output[0]["content"][0]["text"], "The time is\n\nIt is noon.");
}

#[test]
fn cancelled_responses_keep_their_text_and_the_reason() {
    let mut spoken = spoken();
    let id = turn("routing", "", json!([])).id;
    spoken.on(&ConversationEvent::AnswerChunk {
        turn_id: id,
        offset: 0,
        text: "It".to_owned(),
    });
    let events = spoken.stop(StopReason::Client);
    let done = serde_json::to_value(events.last().unwrap()).unwrap();
    assert_eq!(done["response"]["status"], "cancelled");
    assert_eq!(done["response"]["status_details"]["reason"], "client_cancelled");
    assert_eq!(done["response"]["output"][0]["status"], "incomplete");
}
