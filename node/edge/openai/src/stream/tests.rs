#![allow(clippy::unwrap_used)]

use serde_json::{Value, json};

use super::*;

fn head(functions: usize) -> ChunkHead {
    ChunkHead {
        id: "chatcmpl-1".to_owned(),
        created: 7,
        model: "troupe".to_owned(),
        prompt_bytes: 25,
        functions,
    }
}

const ANSWER: &str = "It is 21:30 in 東京 😀.";

/// How the turn looks after so many steps: asked, tool chosen, called, answered by the tool, over.
fn turn(steps: usize) -> Turn {
    let route = json!({"server": "time", "tool": "get_current_time", "arguments": {"timezone": "Asia/Tokyo"},
        "confidence": 0.5, "decision": "call", "candidates": [], "planner": "rules", "sources": [], "why": "It fits."});
    let call = json!({"server": "time", "tool": "get_current_time", "arguments": {"timezone": "Asia/Tokyo"},
        "result": (steps > 3).then(|| json!({"content": []})), "failed": false, "duration_ms": (steps > 3).then_some(45)});
    let calls = if steps > 2 { vec![call] } else { Vec::new() };
    let turn = json!({"id": "00000000000000000000000001", "correlation_id": "000000000000000000000000000000ab",
        "at": "2026-11-23T09:00:00Z", "question": "what time is it in Tokyo?",
        "answer": if steps > 4 { ANSWER } else { "" },
        "status": match steps { 1 | 2 => "routing", 3 | 4 => "calling", _ => "answered" },
        "route": (steps > 1).then_some(route), "calls": calls, "duration_ms": null, "problem": null});
    serde_json::from_value(turn).unwrap()
}

fn piece(offset: u32, text: &str) -> ConversationEvent {
    ConversationEvent::AnswerChunk {
        turn_id: turn(1).id,
        offset,
        text: text.to_owned(),
    }
}

fn to_json(chunks: Vec<Chunk>) -> Vec<Value> {
    chunks
        .iter()
        .map(|chunk| serde_json::to_value(chunk).unwrap())
        .collect()
}

/// All chunks of a turn, as JSON lines.
fn everything(mut encoder: ChunkEncoder) -> String {
    let mut chunks = encoder.opening();
    chunks.extend(encoder.on(&ConversationEvent::TurnStarted { turn: turn(1) }));
    for steps in 2..=4 {
        chunks.extend(encoder.on(&ConversationEvent::TurnChanged { turn: turn(steps) }));
    }
    chunks.extend(encoder.on(&piece(0, "It is 21:30 ")));
    chunks.extend(encoder.on(&piece(12, "in 東京 😀.")));
    chunks.extend(encoder.on(&ConversationEvent::TurnEnded { turn: turn(5) }));
    let lines = chunks.iter().map(|chunk| serde_json::to_string(chunk).unwrap());
    lines.collect::<Vec<_>>().join("\n")
}

/// A chunk with this in it, as it is written.
fn line(delta: &str, finish_reason: &str, more: &str) -> String {
    format!(
        r#"{{"id":"chatcmpl-1","object":"chat.completion.chunk","created":7,"model":"troupe","choices":[{{"index":0,"delta":{delta},"logprobs":null,"finish_reason":{finish_reason}}}]{more}}}"#
    )
}

const ROUTE: &str = r#""troupe":{"activity":"route_chosen","server":"time","tool":"get_current_time","decision":"call","confidence":0.5,"why":"It fits."}"#;
const STARTED: &str = r#""troupe":{"activity":"call_started","server":"time","tool":"get_current_time","arguments":{"timezone":"Asia/Tokyo"}}"#;
const ENDED: &str = r#""troupe":{"activity":"call_ended","server":"time","tool":"get_current_time","failed":false,"duration_ms":45}"#;
const OVER: &str = r#""troupe":{"activity":"ended","turn_id":"00000000000000000000000001","correlation_id":"000000000000000000000000000000ab","status":"answered","calls":[{"server":"time","tool":"get_current_time","arguments":{"timezone":"Asia/Tokyo"},"failed":false,"duration_ms":45}]}"#;

#[test]
fn a_turn_becomes_chat_completion_chunks() {
    let expected = [
        line(r#"{"role":"assistant","content":""}"#, "null", ""),
        line(
            r#"{"reasoning_content":"It fits.\n"}"#,
            "null",
            &format!(",{ROUTE}"),
        ),
        line(
            r#"{"reasoning_content":"→ time/get_current_time {\"timezone\":\"Asia/Tokyo\"}\n"}"#,
            "null",
            &format!(",{STARTED}"),
        ),
        line(
            r#"{"reasoning_content":"← time/get_current_time 45 ms\n"}"#,
            "null",
            &format!(",{ENDED}"),
        ),
        line(r#"{"content":"It is 21:30 "}"#, "null", ""),
        line(r#"{"content":"in 東京 😀."}"#, "null", ""),
        line("{}", r#""stop""#, &format!(",{OVER}")),
    ];
    assert_eq!(everything(ChunkEncoder::new(head(0), false)), expected.join("\n"));
}

#[test]
fn usage_is_null_until_the_last_chunk() {
    let sent = everything(ChunkEncoder::new(head(0), true));
    let lines: Vec<Value> = sent
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    let (last, before) = lines.split_last().unwrap();
    assert!(before.iter().all(|line| line.get("usage") == Some(&Value::Null)));
    assert_eq!(last["choices"], json!([]));
    let usage = json!({"prompt_tokens": 7, "completion_tokens": 7, "total_tokens": 14});
    assert_eq!(last["usage"], usage);
}

#[test]
fn repeated_and_missed_chunks_do_not_change_the_answer() {
    let mut encoder = ChunkEncoder::new(head(0), false);
    let mut chunks = encoder.on(&piece(0, "It is "));
    chunks.extend(encoder.on(&piece(0, "It is ")));
    chunks.extend(encoder.on(&piece(18, "😀.")));
    chunks.extend(encoder.on(&ConversationEvent::TurnEnded { turn: turn(5) }));
    let contents = to_json(chunks);
    let contents: String = contents
        .iter()
        .filter_map(|chunk| chunk["choices"][0]["delta"]["content"].as_str())
        .collect();
    assert_eq!(contents, ANSWER);
}

#[test]
fn an_answer_that_was_sent_after_thoughts_is_not_repeated() {
    assert_eq!(rest_of(ANSWER, &format!("They ask for the time.{ANSWER}")), "");
    assert_eq!(rest_of(ANSWER, "Another text."), format!("\n\n{ANSWER}"));
}

#[test]
fn missed_steps_are_sent_at_the_end() {
    let mut encoder = ChunkEncoder::new(head(2), false);
    assert_eq!(encoder.opening().len(), 2, "a note about the client's functions");
    let chunks = to_json(encoder.on(&ConversationEvent::TurnEnded { turn: turn(5) }));
    let activities: Vec<&str> = chunks
        .iter()
        .filter_map(|chunk| chunk["troupe"]["activity"].as_str())
        .collect();
    assert_eq!(
        activities,
        ["route_chosen", "call_started", "call_ended", "ended"]
    );
}

#[test]
fn a_completion_matches_its_chunks() {
    let mut expected: Value = serde_json::from_str(&format!(
        r#"{{"id":"chatcmpl-1","object":"chat.completion","created":7,"model":"troupe","choices":[{{"index":0,"message":{{"role":"assistant","refusal":null}},"logprobs":null,"finish_reason":"stop"}}],"usage":{{"prompt_tokens":7,"completion_tokens":7,"total_tokens":14}},{OVER}}}"#
    ))
    .unwrap();
    let message = &mut expected["choices"][0]["message"];
    message["content"] = ANSWER.into();
    message["reasoning_content"] =
        "It fits.\n→ time/get_current_time {\"timezone\":\"Asia/Tokyo\"}\n← time/get_current_time 45 ms\n"
            .into();
    assert_eq!(
        serde_json::to_value(completion(head(0), &turn(5))).unwrap(),
        expected
    );
}

#[test]
fn a_different_text_of_another_node_is_sent_from_the_beginning() {
    let mut encoder = ChunkEncoder::new(head(0), false);
    let mut chunks = encoder.on(&piece(0, "The time is"));
    chunks.extend(encoder.on(&ConversationEvent::TurnEnded { turn: turn(5) }));
    let contents: String = to_json(chunks)
        .iter()
        .filter_map(|chunk| {
            chunk["choices"][0]["delta"]["content"]
                .as_str()
                .map(str::to_owned)
        })
        .collect();
    assert_eq!(contents, format!("The time is\n\n{ANSWER}"));
}
