//! `/v1/audio`: files are written down and texts are spoken, by the node's own models or by another endpoint, which here is
//! another node.

use reqwest::Method;
use reqwest::multipart::{Form, Part};
use serde_json::{Value, json};
use troupe_tests::api::Answer;
use troupe_tests::{Node, NodeOptions, parts};

const QUESTION: &str = "What time is it in Tokyo?";

/// Whether the question was understood, however it is written.
fn is_question(text: &str) -> bool {
    let letters = |text: &str| text.to_lowercase().replace(|c: char| !c.is_alphabetic(), "");
    letters(text) == letters(QUESTION)
}

async fn transcribe(node: &Node, file: Vec<u8>, format: &'static str) -> Answer {
    let form = Form::new()
        .text("model", "moonshine-tiny-en")
        .text("response_format", format)
        .part("file", Part::bytes(file).file_name("speech"));
    let request = node.api.request(Method::POST, "/v1/audio/transcriptions");
    Answer::of(request.multipart(form)).await
}

async fn speak(node: &Node, change: Value) -> reqwest::Response {
    let mut body = json!({"model": "hibari", "voice": "heart", "input": QUESTION});
    for (name, value) in change.as_object().unwrap() {
        body[name] = value.clone();
    }
    let request = node.api.request(Method::POST, "/v1/audio/speech");
    request.json(&body).send().await.unwrap()
}

#[tokio::test]
async fn node_without_models_uses_another_node_for_speech() {
    let Some(models) = parts::speech_models() else {
        return;
    };
    let able = NodeOptions::default().models(models).start().await;
    let key = able.data().join("admin.key");
    let unable = NodeOptions::default()
        .environment("TROUPE_SPEECH_URL", &able.url("/v1"))
        .environment("TROUPE_SPEECH_TRANSCRIPTION_MODEL", "moonshine-tiny-en")
        .environment("TROUPE_SPEECH_SPEECH_MODEL", "hibari")
        .environment("TROUPE_SPEECH_KEY_FILE", &key.display().to_string())
        .environment("TROUPE_SPEECH_TRANSCRIPTION_PRICE", "6")
        .environment("TROUPE_SPEECH_SPEECH_PRICE", "1000000")
        .start()
        .await;
    for node in [&able, &unable] {
        let spoken = speak(node, json!({})).await;
        assert_eq!(spoken.headers()["content-type"], "audio/wav");
        let file = spoken.bytes().await.unwrap().to_vec();
        let written = transcribe(node, file.clone(), "verbose_json").await.ok();
        assert!(is_question(written["text"].as_str().unwrap()), "{written:#}");
        let seconds = written["duration"].as_f64().unwrap();
        assert!((1.5..4.0).contains(&seconds), "{written:#}");
        let text = transcribe(node, file, "text").await;
        assert!(text.status == 200 && is_question(&text.text), "{text:?}");
    }
    // 1 for each of 25 characters, and 0.1 for each second of sound, which was written down twice.
    let figures = unable.api.get("/metrics").await.text;
    let cost = "troupe_endpoint_cost_total{endpoint=\"speech\"} ";
    let cost = figures.lines().find_map(|line| line.strip_prefix(cost));
    let cost: f64 = cost.unwrap().parse().unwrap();
    assert!((25.3..25.8).contains(&cost), "{figures}");
    let opus = speak(&able, json!({"response_format": "opus"})).await;
    assert_eq!(opus.headers()["content-type"], "audio/ogg");
    let file = opus.bytes().await.unwrap().to_vec();
    assert!(file.len() < 15_000, "{} bytes", file.len());
    let written = transcribe(&able, file, "text").await;
    assert!(written.status == 200 && is_question(&written.text), "{written:?}");
    for change in [
        json!({"response_format": "mp3"}),
        json!({"model": "tts-1", "voice": "alloy"}),
    ] {
        let mp3 = speak(&able, change).await;
        assert_eq!(mp3.headers()["content-type"], "audio/mpeg");
        let file = mp3.bytes().await.unwrap().to_vec();
        let written = transcribe(&able, file, "text").await;
        assert!(written.status == 200 && is_question(&written.text), "{written:?}");
    }
    let shorter = speak(&able, json!({"speed": 2.0, "response_format": "pcm"})).await;
    let normal = speak(&able, json!({"response_format": "pcm"})).await;
    let [shorter, normal] = [
        shorter.bytes().await.unwrap().len(),
        normal.bytes().await.unwrap().len(),
    ];
    assert!(shorter * 3 < normal * 2, "{shorter} {normal}");
}

#[tokio::test]
async fn spanish_is_understood_with_a_multilingual_model() {
    let Some(models) = parts::speech_models() else {
        return;
    };
    let Some(languages) = parts::languages() else {
        return;
    };
    let said = std::fs::read(languages.join("es-agent-newlocation.wav")).unwrap();
    let transcribe = async |node: &Node, field: (&'static str, &'static str)| {
        let form = Form::new()
            .text(field.0, field.1)
            .text("response_format", "verbose_json")
            .part("file", Part::bytes(said.clone()).file_name("speech"));
        let form = match field.0 {
            "model" => form,
            _ => form.text("model", "moonshine-tiny-en"),
        };
        let request = node.api.request(Method::POST, "/v1/audio/transcriptions");
        Answer::of(request.multipart(form)).await
    };
    let fields = [("model", "whisper-base"), ("language", "es")];
    let options = NodeOptions::default().models(models);
    let node = options.clone().start().await;
    for field in fields {
        let refused = transcribe(&node, field).await;
        assert!(
            refused.status == 503 && refused.text.contains("troupe model fetch whisper-base"),
            "{refused:?}"
        );
    }
    let folder = languages.display().to_string();
    let node = options
        .environment("TROUPE_ROUTER_MODEL_DIR", &folder)
        .start()
        .await;
    for field in fields {
        let written = transcribe(&node, field).await.ok();
        assert_eq!(written["language"], "es", "{written:#}");
        let text = written["text"].as_str().unwrap().to_lowercase();
        assert!(text.contains("por favor"), "{written:#}");
    }
    let wrong = transcribe(&node, ("language", "spanish")).await;
    assert_eq!(wrong.json()["error"]["param"], "language", "{wrong:?}");
}

#[tokio::test]
async fn unsupported_speech_requests_give_reasons() {
    let node = Node::start().await;
    let cases: [(Vec<u8>, &str, u16, &str); 5] = [
        (Vec::new(), "json", 400, "T9001"),
        (b"%PDF-1.7 no sound".repeat(100), "json", 400, "T9001"),
        (vec![0; 30 * 1024 * 1024], "json", 400, "T9001"), // more than OpenAI accepts
        (vec![0; 50 * 1024 * 1024], "json", 413, "T1005"),
        (b"x".to_vec(), "mp3", 400, "T1002"),
    ];
    for (file, format, status, code) in cases {
        let answer = transcribe(&node, file, format).await;
        let error = &answer.json()["error"];
        assert_eq!(
            (answer.status, &error["troupe_code"]),
            (status, &json!(code)),
            "{answer:?}"
        );
    }
    for (change, status, param) in [
        (json!({"model": "tts-9"}), 400, json!("model")),
        (json!({"response_format": "aac"}), 400, json!("response_format")),
        (json!({"input": " "}), 400, json!("input")),
        (json!({"speed": 9}), 400, json!("speed")),
        (json!({"model": "kokoro", "voice": "alloy"}), 400, json!("voice")),
        (json!({"model": "kokoro", "voice": "af_heart"}), 503, Value::Null), // no model
        (json!({}), 503, Value::Null),
    ] {
        let answer = speak(&node, change).await;
        assert_eq!(answer.status(), status);
        let error: Value = answer.json().await.unwrap();
        assert_eq!(error["error"]["param"], param, "{error:#}");
    }
    let status = node.api.get("/api/v1/status").await.ok();
    for part in ["hearing", "speaking", "reading"] {
        assert_eq!(status[part]["state"], "missing", "{status:#}");
        assert!(
            status[part]["detail"]
                .as_str()
                .unwrap()
                .contains("libonnxruntime"),
            "{status:#}"
        );
    }
}
