//! Clients of the OpenAI API use a node whose tools are real: the official ones (JavaScript, Python), the AI SDK and the Agents SDK.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::process::Command;
use troupe_tests::{ClusterOptions, Node, NodeOptions, parts};

/// All that a client does.
const CLIENT_WITHIN: Duration = Duration::from_secs(240);
/// A virtual server that has no other tool than the time.
pub const CLOCK: &str = "clock";

/// A node with the time server, and a virtual server that offers one of its tools.
pub async fn node_with_time(options: NodeOptions) -> Option<Node> {
    let time = parts::time()?;
    let node = options.start().await;
    node.add_server("time", &time).await;
    let clock = json!({"items": [{"server": "time", "name": "get_current_time"}]});
    node.api
        .put(&format!("/api/v1/virtual/{CLOCK}"), &clock)
        .await
        .ok();
    Some(node)
}

/// Runs a client; answers the JSON it printed.
async fn run_client(client: &[String], node: &Node) -> Value {
    let output = Command::new(&client[0])
        .args(&client[1..])
        .args([&node.url("/v1"), &node.key, CLOCK])
        .env("HOME", node.scratch())
        .kill_on_drop(true)
        .output();
    let output = tokio::time::timeout(CLIENT_WITHIN, output).await;
    let output = output.expect("the client ends").expect("the client runs");
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.success(),
        "{client:?}: {printed}\n{}",
        String::from_utf8_lossy(&output.stderr)
    );
    serde_json::from_str(&printed).unwrap_or_else(|error| panic!("{error} in {printed}"))
}

pub fn assert_called(calls: &Value, tool: &str, seen: &Value) {
    let calls = calls.as_array().unwrap();
    assert_eq!(calls.len(), 1, "{seen:#}");
    assert_eq!(
        (&calls[0]["server"], &calls[0]["tool"], &calls[0]["failed"]),
        (&json!("time"), &json!(tool), &json!(false)),
        "{seen:#}"
    );
}

fn assert_chats(seen: &Value) {
    for models in ["troupe", CLOCK, "minilm-l6-v2"] {
        assert!(
            seen["models"].as_array().unwrap().contains(&json!(models)),
            "{seen:#}"
        );
    }
    assert_eq!(seen["model"], "troupe");
    for how in ["whole", "streamed"] {
        let answer = &seen[how];
        assert!(
            answer["content"].as_str().unwrap().contains("in Tokyo"),
            "{seen:#}"
        );
        assert_eq!(answer["finish"], "stop", "{seen:#}");
        let thinking = answer["thinking"].as_str().unwrap();
        assert!(
            thinking.contains("→ time/get_current_time") && thinking.contains("← time/get_current_time"),
            "{seen:#}"
        );
        let tokens = |name: &str| answer["usage"][name].as_u64().unwrap();
        assert!(tokens("prompt_tokens") > 0, "{seen:#}");
        assert_eq!(
            tokens("prompt_tokens") + tokens("completion_tokens"),
            tokens("total_tokens"),
            "{seen:#}"
        );
    }
    assert_called(&seen["whole"]["calls"], "get_current_time", seen);
    assert!(seen["streamed"]["deltas"].as_u64().unwrap() > 0, "{seen:#}");

    let followed = &seen["followed"];
    assert_eq!(followed["asked"]["status"], "argument_needed", "{seen:#}");
    assert_eq!(followed["asked"]["calls"], json!([]), "{seen:#}");
    assert_eq!(followed["answered"]["status"], "answered", "{seen:#}");
    assert_called(&followed["answered"]["calls"], "convert_time", seen);

    assert_eq!(seen["within"]["model"], CLOCK);
    assert_called(&seen["within"]["calls"], "get_current_time", seen);
}

fn assert_refusals(seen: &Value) {
    let expected = [
        (
            "wrongModel",
            "NotFoundError",
            404,
            "model_not_found",
            json!("model"),
        ),
        (
            "noSuchModel",
            "NotFoundError",
            404,
            "model_not_found",
            json!("model"),
        ),
        (
            "image",
            "BadRequestError",
            400,
            "invalid_value",
            json!("messages[0].content[0].image_url.url"),
        ),
        (
            "wrongKey",
            "AuthenticationError",
            401,
            "invalid_api_key",
            Value::Null,
        ),
    ];
    for (what, kind, status, code, param) in expected {
        let error = &seen[what];
        assert_eq!(error["kind"], kind, "{seen:#}");
        assert_eq!(error["status"], status, "{seen:#}");
        assert_eq!(error["code"], code, "{seen:#}");
        assert_eq!(error["param"], param, "{seen:#}");
        assert!(!error["message"].as_str().unwrap().is_empty(), "{seen:#}");
    }
    assert!(
        seen["wrongModel"]["message"].as_str().unwrap().contains("gpt-5"),
        "{seen:#}"
    );
}

/// Responses that continue each other, the second one streamed.
fn assert_responds(seen: &Value) {
    let responses = &seen["responses"];
    for (which, place) in [
        ("first", "Tokyo"),
        ("second", "Paris"),
        ("branch", "London"),
        ("retrieved", "Paris"),
    ] {
        let text = responses[which]["text"].as_str().unwrap();
        assert!(text.contains(place), "{which}: {responses:#}");
        assert_eq!(
            responses[which]["calls"],
            json!(["get_current_time"]),
            "{which}: {responses:#}"
        );
    }
    assert_eq!(responses["first"]["instructions"], "Be brief.");
    assert!(
        responses["first"]["usage"]["input_tokens"].as_u64().unwrap() > 0,
        "{responses:#}"
    );
    assert_eq!(responses["input"], "and in Paris?");
    let events = responses["second"]["events"].as_array().unwrap();
    assert_eq!(events.first(), Some(&json!("response.created")));
    assert_eq!(events.last(), Some(&json!("response.completed")));
    for (what, status, code) in [
        ("deleted", 404, "not_found"),
        ("unknown", 400, "previous_response_not_found"),
    ] {
        let error = &responses[what];
        assert_eq!(
            (&error["status"], &error["code"]),
            (&json!(status), &json!(code)),
            "{what}: {responses:#}"
        );
    }
    let legacy = &seen["legacy"];
    let message = legacy["message"].as_str().unwrap();
    assert!(
        legacy["status"] == 404 && message.contains("/v1/chat/completions"),
        "{legacy:#}"
    );
}

fn assert_embeds(seen: &Value) {
    assert_eq!(seen["embedding"], Value::Null, "{seen:#}");
    let embedded = &seen["embedded"];
    assert_eq!(embedded["dimensions"], json!([384, 384, 384]), "{seen:#}");
    assert_eq!(embedded["same"], true, "{seen:#}");
    let cosine = |name: &str| embedded[name].as_f64().unwrap();
    assert!(cosine("near") > cosine("far") + 0.2, "{seen:#}");
}

#[tokio::test]
async fn the_official_clients_chat_stream_list_models_and_embed() {
    let Some(javascript) = parts::openai_javascript() else {
        return;
    };
    let Some(python) = parts::openai_python() else {
        return;
    };
    let Some(models) = parts::models() else {
        return;
    };
    let options = NodeOptions::default().models(models);
    let Some(node) = node_with_time(options).await else {
        return;
    };
    node.wait_embedding_model().await;
    let is_able_to_speak = parts::speech_models().is_some();
    for (client, is_python) in [(javascript, false), (python, true)] {
        let seen = run_client(&client, &node).await;
        assert_chats(&seen);
        assert_refusals(&seen);
        assert_responds(&seen);
        assert_embeds(&seen);
        if is_able_to_speak && is_python {
            let heard = seen["heard"].as_str().unwrap().to_lowercase();
            assert!(heard.contains("what time is it in tokyo"), "{heard}");
        }
    }
    let kept = node.api.get("/api/v1/conversations").await.ok();
    assert_eq!(
        kept["total"], 0,
        "chats of other programs are not in the list: {kept:#}"
    );
}

#[tokio::test]
async fn the_ai_sdk_and_the_agents_sdk_work_with_their_default_settings() {
    let Some(ai_sdk) = parts::openai_ai_sdk() else {
        return;
    };
    let Some(agents) = parts::openai_agents() else {
        return;
    };
    let Some(models) = parts::models() else {
        return;
    };
    let options = NodeOptions::default().models(models);
    let Some(node) = node_with_time(options).await else {
        return;
    };
    node.wait_embedding_model().await;
    let seen = run_client(&ai_sdk, &node).await;
    for (which, place) in [("first", "Tokyo"), ("second", "Paris")] {
        let answer = &seen[which];
        assert!(answer["text"].as_str().unwrap().contains(place), "{seen:#}");
        assert_eq!(
            answer["calls"],
            json!([["time", "mcp.get_current_time"]]),
            "{seen:#}"
        );
        assert_eq!(answer["finish"], "stop", "{seen:#}");
    }
    assert!(
        seen["chat"]["text"].as_str().unwrap().contains("Tokyo"),
        "{seen:#}"
    );
    assert_eq!(seen["dimensions"], 384, "{seen:#}");
    if parts::speech_models().is_some() {
        let spoken = &seen["spoken"];
        assert_eq!(spoken["mediaType"], "audio/mpeg", "{seen:#}");
        let heard = spoken["heard"].as_str().unwrap().to_lowercase();
        assert!(heard.contains("what time is it in tokyo"), "{seen:#}");
    }
    let seen = run_client(&agents, &node).await;
    for (which, place) in [("first", "Tokyo"), ("second", "Paris"), ("third", "London")] {
        assert!(seen[which]["text"].as_str().unwrap().contains(place), "{seen:#}");
        assert_eq!(seen[which]["calls"], json!(["get_current_time"]), "{seen:#}");
    }
}

/// What a realtime answer says, and the tools that were called for it.
fn said_and_called(response: &Value) -> (&str, Vec<&str>) {
    assert_eq!(response["status"], "completed", "{response:#}");
    let output = response["output"].as_array().unwrap();
    let calls = output.iter().filter(|item| item["type"] == "mcp_call");
    let called = calls.map(|call| call["name"].as_str().unwrap()).collect();
    let said = &output.last().unwrap()["content"][0];
    let text = said["text"].as_str().or(said["transcript"].as_str());
    (text.unwrap(), called)
}

#[tokio::test]
async fn the_official_realtime_client_holds_a_written_conversation_without_any_model() {
    let Some(client) = parts::openai_realtime() else {
        return;
    };
    let Some(node) = node_with_time(NodeOptions::default()).await else {
        return;
    };
    let seen = run_client(&client, &node).await;
    assert_eq!(seen["session"]["model"], "troupe", "{seen:#}");
    let (_, called) = said_and_called(&seen["asked"]);
    assert!(called.is_empty(), "an argument is missing: {seen:#}");
    let (_, called) = said_and_called(&seen["answered"]);
    assert_eq!(called, ["convert_time"], "{seen:#}");
    let (text, called) = said_and_called(&seen["text"]);
    assert!(text.contains("in Tokyo"), "{seen:#}");
    assert_eq!(called, ["get_current_time"], "{seen:#}");
    assert!(seen["deltas"].as_u64().unwrap() > 0, "{seen:#}");
    let call = ["arguments.done", ".in_progress", ".completed"];
    let calls = seen["calls"].as_array().unwrap();
    let ends = calls.iter().zip(call.iter().cycle());
    assert!(
        ends.clone().count() == 6
            && ends
                .clone()
                .all(|(event, end)| event.as_str().unwrap().ends_with(end)),
        "{seen:#}"
    );
    let refused = &seen["refused"];
    assert_eq!(
        (&refused["event_id"], &refused["param"]),
        (&json!("mine"), &json!("response_id"))
    );
    let (_, called) = said_and_called(&seen["within"]);
    assert_eq!(called, ["get_current_time"], "{seen:#}");
}

/// All steps below these, by their messages, and the nodes they happened on.
fn steps<'a>(spans: &'a Value, messages: &mut Vec<&'a str>, nodes: &mut Vec<&'a str>) {
    for span in spans.as_array().unwrap() {
        messages.push(span["message"].as_str().unwrap());
        nodes.extend(span["node"].as_str());
        steps(&span["children"], messages, nodes);
    }
}

#[tokio::test]
async fn a_question_is_asked_aloud_at_one_node_and_answered_by_a_server_at_another() {
    let Some(client) = parts::openai_realtime() else {
        return;
    };
    let Some(models) = parts::speech_models() else {
        return;
    };
    let Some(time) = parts::time() else {
        return;
    };
    let cluster = ClusterOptions::default().environment("TROUPE_MODELS", &models.display().to_string());
    let cluster = cluster.start(3).await;
    cluster.nodes[0].add_server("time", &time).await;
    let clock = json!({"items": [{"server": "time", "name": "get_current_time"}]});
    let path = format!("/api/v1/virtual/{CLOCK}");
    cluster.nodes[0].api.put(&path, &clock).await.ok();
    let owner = cluster.owner("mcp-server-time").await;
    let node = &cluster.nodes[(owner + 1) % 3];
    // While three nodes load their models, an index can take longer than the check waits.
    node.wait_tools("time").await;
    node.api.get(&path).await.ok();
    let seen = run_client(&client, node).await;
    let aloud = &seen["aloud"];
    for written in ["written", "heard"] {
        let text = aloud[written].as_str().unwrap().to_lowercase();
        assert!(text.contains("what time is it in tokyo"), "{aloud:#}");
    }
    let types = aloud["types"].as_array().unwrap();
    for event in [
        "input_audio_buffer.speech_started",
        "input_audio_buffer.speech_stopped",
        "input_audio_buffer.committed",
        "response.output_audio_transcript.delta",
        "response.output_audio.done",
    ] {
        assert!(types.contains(&json!(event)), "{event}: {aloud:#}");
    }
    let (text, called) = said_and_called(&aloud["response"]);
    assert!(text.contains("Tokyo"), "{aloud:#}");
    assert_eq!(called, ["get_current_time"], "{aloud:#}");
    let answer = aloud["answer"].as_str().unwrap().to_lowercase();
    assert!(answer.contains("tokyo"), "what is heard is the answer: {aloud:#}");
    let traces = node.api.get("/api/v1/traces").await.ok();
    let mut items = traces["items"].as_array().unwrap().iter();
    let heard = items
        .find(|trace| trace["title"] == "transcribe")
        .expect("a trace of what was heard");
    let id = heard["correlation_id"].as_str().unwrap();
    let trace = node.api.get(&format!("/api/v1/traces/{id}")).await.ok();
    let mut messages = Vec::new();
    let mut nodes = Vec::new();
    steps(&trace["roots"], &mut messages, &mut nodes);
    for step in ["transcribe", "UserQueryReceived", "McpResponseReady", "speak"] {
        assert!(messages.contains(&step), "{step}: {trace:#}");
    }
    nodes.sort_unstable();
    nodes.dedup();
    assert!(nodes.len() > 1, "{trace:#}");
}
