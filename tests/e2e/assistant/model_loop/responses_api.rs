//! Translates between OpenAI's Responses API and Chat Completions, in which the scripted model reads and writes.

use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

pub fn to_chat_request(request: &Value) -> Value {
    let mut messages: Vec<Value> = Vec::new();
    for item in items(&request["input"]) {
        if item["type"] == "function_call" {
            if messages.last().is_none_or(|last| !last["tool_calls"].is_array()) {
                messages.push(json!({ "role": "assistant", "tool_calls": [] }));
            }
            let function = json!({ "name": item["name"], "arguments": item["arguments"] });
            let calls = messages.last_mut().unwrap()["tool_calls"].as_array_mut().unwrap();
            calls.push(json!({ "id": item["call_id"], "type": "function", "function": function }));
        } else if item["type"] == "function_call_output" {
            messages
                .push(json!({ "role": "tool", "tool_call_id": item["call_id"], "content": item["output"] }));
        } else {
            messages.push(json!({ "role": item["role"], "content": item["content"] }));
        }
    }
    let mut tools = Vec::new();
    for tool in items(&request["tools"]) {
        let function = json!({ "name": tool["name"], "description": tool["description"], "parameters": tool["parameters"] });
        tools.push(json!({ "type": "function", "function": function }));
    }
    json!({ "messages": messages, "tools": tools, "tool_choice": request["tool_choice"] })
}

pub async fn to_event_stream(completed: Response) -> Response {
    if !completed.status().is_success() {
        return completed;
    }
    let body = axum::body::to_bytes(completed.into_body(), usize::MAX).await;
    let completion: Value = serde_json::from_slice(&body.unwrap()).unwrap();
    let message = &completion["choices"][0]["message"];
    let mut events = Vec::new();
    let mut output = Vec::new();
    if let Some(text) = message["content"].as_str() {
        events.push(json!({ "type": "response.output_text.delta", "output_index": 0, "delta": text }));
        output.push(json!({ "type": "message", "role": "assistant", "content": [{ "type": "output_text", "text": text }] }));
    }
    for (index, call) in items(&message["tool_calls"]).iter().enumerate() {
        let arguments = &call["function"]["arguments"];
        let mut item =
            json!({ "type": "function_call", "call_id": call["id"], "name": call["function"]["name"] });
        events.push(json!({ "type": "response.output_item.added", "output_index": index, "item": item }));
        events.push(json!({ "type": "response.function_call_arguments.delta", "output_index": index, "delta": arguments }));
        item["arguments"] = arguments.clone();
        events.push(json!({ "type": "response.output_item.done", "output_index": index, "item": item }));
        output.push(item);
    }
    let usage = &completion["usage"];
    let usage =
        json!({ "input_tokens": usage["prompt_tokens"], "output_tokens": usage["completion_tokens"] });
    let response = json!({ "id": "resp_1", "status": "completed", "model": "scripted", "output": output, "usage": usage });
    events.push(json!({ "type": "response.completed", "response": response }));
    let mut stream = String::new();
    for event in events {
        stream += &format!("event: {}\ndata: {event}\n\n", event["type"].as_str().unwrap());
    }
    ([("content-type", "text/event-stream")], stream).into_response()
}
