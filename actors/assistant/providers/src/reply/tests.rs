#![allow(clippy::unwrap_used)]
use serde_json::json;

use super::*;

fn whole(body: &[u8], request: &ChatRequest) -> Result<ChatReply, EndpointError> {
    let mut assembly = PartialReply::default();
    assembly.take_whole(body)?;
    assembly.finish(request)
}

fn assembled(deltas: &[Value]) -> ChatReply {
    let mut assembly = PartialReply::default();
    for delta in deltas {
        assembly
            .take(&json!({"choices": [{"index": 0, "delta": delta}]}).to_string())
            .unwrap();
    }
    assembly.end(FinishReason::Complete);
    assembly.finish(&ChatRequest::default()).unwrap()
}

fn calls(reply: &ChatReply) -> Vec<(&str, &str, String)> {
    let shown = |call: &FunctionCall| Value::Object(call.arguments.clone()).to_string();
    reply
        .calls
        .iter()
        .map(|call| (call.id.as_str(), call.name.as_str(), shown(call)))
        .collect()
}

#[test]
fn calls_are_put_together_by_their_index() {
    let reply = assembled(&[
        json!({"role": "assistant", "content": null, "tool_calls": [
            {"index": 0, "id": "a", "type": "function", "function": {"name": "add", "arguments": ""}}]}),
        json!({"tool_calls": [{"index": 0, "function": {"arguments": "{\"x\":"}}]}),
        json!({"tool_calls": [{"index": 1, "id": "b", "function": {"name": "now"}}]}),
        json!({"tool_calls": [{"index": 0, "function": {"arguments": "1}"}}]}),
    ]);
    assert_eq!(
        calls(&reply),
        [
            ("a", "add", r#"{"x":1}"#.to_owned()),
            ("b", "now", "{}".to_owned())
        ]
    );
}

#[test]
fn whole_calls_without_index_or_under_the_same_one_stay_apart() {
    let call =
        |id, name| json!({"id": id, "function": {"name": name, "arguments": {"city": "Oslo"}}, "index": 0});
    let same_index = assembled(&[
        json!({"tool_calls": [call("a", "x")]}),
        json!({"tool_calls": [call("b", "y")]}),
    ]);
    assert_eq!(same_index.calls.len(), 2);
    let bare = |name| json!({"function": {"name": name, "arguments": {"city": "Oslo"}}});
    let no_index = assembled(&[json!({"tool_calls": [bare("x"), bare("y")]})]);
    assert_eq!(
        calls(&no_index),
        [
            ("call_0", "x", r#"{"city":"Oslo"}"#.to_owned()),
            ("call_1", "y", r#"{"city":"Oslo"}"#.to_owned())
        ]
    );
}

#[test]
fn whole_calls_with_the_same_index_and_no_id_stay_apart() {
    let call = |arguments| json!({"tool_calls": [{"index": 0, "id": "", "function": {"name": "x", "arguments": arguments}}]});
    let signed =
        json!({"tool_calls": [{"index": 0, "extra_content": {"google": {"thought_signature": "s"}}}]});
    let reply = assembled(&[call("{\"a\":"), call("1}"), signed, call("{\"a\":2}")]);
    assert_eq!(
        calls(&reply),
        [
            ("call_0", "x", r#"{"a":1}"#.to_owned()),
            ("call_1", "x", r#"{"a":2}"#.to_owned())
        ]
    );
    assert_eq!(
        reply.native.unwrap().parts,
        json!({"signatures": {"call_0": {"google": {"thought_signature": "s"}}}})
    );
}

#[test]
fn a_repeated_call_counts_once_and_ends_the_answer() {
    let piece = |place: usize| {
        let call = json!({"index": place, "id": format!("id{place}"),
            "function": {"name": "add_task", "arguments": "{\"title\": \"Milk\"}"}});
        json!({"choices": [{"index": 0, "delta": {"tool_calls": [call]}}]}).to_string()
    };
    let mut assembly = PartialReply::default();
    let taken = (0..100).take_while(|place| {
        assembly.take(&piece(*place)).unwrap();
        !assembly.is_endless()
    });
    assert_eq!(taken.count(), REPEATED_CALLS_MAX + 1);
    let reply = assembly.finish(&ChatRequest::default()).unwrap();
    assert_eq!(reply.ending, FinishReason::RepeatedCalls);
    assert_eq!(
        calls(&reply),
        [("id0", "add_task", r#"{"title":"Milk"}"#.to_owned())]
    );
}

#[test]
fn a_token_limit_costs_only_the_last_call() {
    let body = |calls: Value| {
        json!({"choices": [{"message": {"tool_calls": calls}, "finish_reason": "length"}]}).to_string()
    };
    let whole_call = json!({"id": "a", "function": {"name": "now", "arguments": "{\"city\": \"Oslo\"}"}});
    let cut_call = json!({"id": "b", "function": {"name": "now", "arguments": "{\"city\": \"Ber"}});
    let read = |calls| whole(body(calls).as_bytes(), &ChatRequest::default());
    let reply = read(json!([whole_call, cut_call])).unwrap();
    assert_eq!(calls(&reply), [("a", "now", r#"{"city":"Oslo"}"#.to_owned())]);
    let begun = json!({"id": "b", "function": {"name": "delete_all", "arguments": ""}});
    assert_eq!(read(json!([whole_call, begun])).unwrap().calls.len(), 1);
    assert!(matches!(
        read(json!([cut_call])),
        Err(EndpointError::Arguments { .. })
    ));
}

#[test]
fn what_is_no_json_object_is_named() {
    let body = json!({"choices": [{"message": {"tool_calls": [
        {"id": "1", "function": {"name": "add", "arguments": "{x: 1}"}}]}, "finish_reason": "tool_calls"}]});
    let error = whole(body.to_string().as_bytes(), &ChatRequest::default()).unwrap_err();
    assert!(
        error.to_string().starts_with("called add with invalid arguments"),
        "{error}"
    );
}

#[test]
fn too_many_calls_cost_only_the_last_ones() {
    let call = |n: usize| json!({"id": format!("id{n}"), "function": {"name": "add", "arguments": {"n": n}}});
    let reply = assembled(&[json!({"tool_calls": (0..200).map(call).collect::<Value>()})]);
    assert_eq!(
        (reply.calls.len(), reply.ending),
        (CALLS_MAX, FinishReason::TooManyCalls)
    );
}

#[test]
fn reasoning_that_is_not_kept_is_noted() {
    let reasoning: String = (0..100_000).map(|number| format!("{number}, ")).collect();
    let reply = assembled(&[json!({"reasoning": reasoning, "content": "Yes."})]);
    assert_eq!(
        (reply.native, reply.notes),
        (None, vec![REASONING_DROPPED.to_owned()])
    );
}

#[test]
fn a_last_chunk_may_have_null_choices() {
    let mut assembly = PartialReply::default();
    assembly
        .take(r#"{"choices": [{"delta": {"content": "Hi"}, "finish_reason": "stop"}]}"#)
        .unwrap();
    assembly
        .take(r#"{"choices": null, "usage": {"prompt_tokens": 7, "completion_tokens": 1}}"#)
        .unwrap();
    let reply = assembly.finish(&ChatRequest::default()).unwrap();
    assert_eq!((reply.text.as_str(), reply.usage.input_tokens), ("Hi", 7));
}
