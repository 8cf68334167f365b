//! A new node has no models: `troupe doctor` takes that for healthy, and limited answers say how to install them.

use axum::Router;
use axum::routing::get;
use reqwest::Method;
use reqwest::multipart::{Form, Part};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use troupe_testbed::node::clean_command;
use troupe_tests::api::Answer;
use troupe_tests::{Node, binary};

const FETCH: &str = "`troupe model fetch`";
/// A WAV file with two samples of 16 bits at 16 kHz.
const SILENCE: &[u8] =
    b"RIFF\x28\0\0\0WAVEfmt \x10\0\0\0\x01\0\x01\0\x80\x3e\0\0\0\x7d\0\0\x02\0\x10\0data\x04\0\0\0\0\0\0\0";

#[tokio::test]
async fn the_doctor_has_only_notes_for_a_new_node() {
    let node = Node::start().await;
    // Neither npx nor another program for servers is installed.
    let doctor = async |arguments: &[&str], model: &str| {
        let mut doctor = clean_command(binary::path());
        doctor
            .arg("doctor")
            .args(arguments)
            .arg("--data")
            .arg(node.data());
        doctor
            .env("PATH", node.scratch())
            .env("TROUPE_EMBEDDING_MODEL", model);
        let printed = doctor.output().await.unwrap();
        assert!(printed.status.success(), "{printed:?}");
        String::from_utf8(printed.stdout).unwrap()
    };
    let warnings = |report: String| -> Vec<Value> {
        let report: Value = serde_json::from_str(&report).unwrap();
        let checks = report["checks"].as_array().unwrap().iter();
        // The limit on open files is the machine's.
        let warnings = checks.filter(|check| check["verdict"] != "ok" && check["check"] != "open files");
        warnings.map(|check| check["check"].clone()).collect()
    };
    assert_eq!(warnings(doctor(&["--json"], "").await), [""; 0]);
    let text = doctor(&[], "").await;
    for (check, advice) in [("speech to text", FETCH), ("uvx", "install uv")] {
        let line = text.lines().find(|line| line.starts_with(check)).unwrap();
        assert!(line.contains("  note  ") && line.contains(advice), "{text}");
    }
    let with_chosen_model = doctor(&["--json"], "multilingual-minilm-l12-v2").await;
    assert_eq!(warnings(with_chosen_model), ["model files"]);
}

#[tokio::test]
async fn limited_results_offer_the_models_except_to_the_role_user() {
    let node = Node::start().await;
    let user = node
        .cli(&["key", "add", "ada", "--role", "user", "--json"])
        .await
        .json();
    let as_user = ["--key", user["key"].as_str().unwrap()];
    let [text, photo] = ["rent.txt", "photo.png"].map(|name| node.scratch().join(name).display().to_string());
    std::fs::write(&text, "The rent is 900 euros a month.").unwrap();
    std::fs::write(&photo, b"\x89PNG\r\n\x1a\n").unwrap();
    for (command, limit) in [
        (&["tool", "find", "clock"][..], "only keywords"),
        (&["document", "search", "housing"], "only keywords"),
        (&["ask", "frobnicate the widget"], "only keywords"),
        (
            &["ask", "--document", &text, "what is the rent?"],
            "only keywords",
        ),
        (&["document", "add", &photo], "to read images"),
        (&["ask", "--image", &photo, "what does it say?"], "to read images"),
    ] {
        let printed = node.cli(command).await;
        assert!(
            printed.stderr.contains(limit) && printed.stderr.contains(FETCH),
            "{command:?}: {printed:?}"
        );
        assert!(printed.stderr.contains("`troupe model install "), "{printed:?}");
        for flags in [&as_user[..], &["--json"]] {
            let printed = node.cli(&[command, flags].concat()).await;
            assert!(
                !format!("{printed:?}").contains("model fetch"),
                "{command:?}: {printed:?}"
            );
        }
    }
    let complete = node.cli(&["ask", "what time is it?"]).await;
    assert_eq!((complete.code, complete.stderr.as_str()), (Some(0), ""));
}

#[tokio::test]
async fn programs_find_what_is_missing_in_fields() {
    let node = Node::start().await;
    let status = node.api.get("/api/v1/status").await.ok();
    assert_eq!(status["reading"]["fetch_commands"], json!(["troupe model fetch"]));

    let photo = node.scratch().join("photo.png");
    std::fs::write(&photo, b"\x89PNG\r\n\x1a\n").unwrap();
    node.cli(&["document", "add", &photo.display().to_string()]).await;
    let documents = node.api.get("/api/v1/documents").await.ok();
    assert_eq!(
        documents["documents"][0]["problem"]["reason"]["kind"],
        "image_model_missing"
    );

    let question = json!({ "text": "hello", "client": { "time_zone": "Mars/Olympus" } });
    let refused = node.api.post("/api/v1/ask", &question).await;
    assert_eq!(refused.json()["reason"]["kind"], "unknown_time_zone");
}

#[tokio::test]
async fn only_administrators_read_the_command_for_a_missing_model() {
    let node = Node::start().await;
    let key = json!({ "name": "laptop", "role": "user" });
    let key = node.api.post("/api/v1/keys", &key).await.ok();
    let user = node.api.with_key(key["key"].as_str());
    for (api, is_administrator) in [(&node.api, true), (&user, false)] {
        let speech = json!({ "model": "tts-1", "input": "Hello." });
        let embeddings = json!({ "model": "minilm-l6-v2", "input": "Hello." });
        let recording = Part::bytes(SILENCE).file_name("silence.wav");
        let form = Form::new().text("model", "whisper-1").part("file", recording);
        let transcription = api.request(Method::POST, "/v1/audio/transcriptions");
        for refused in [
            api.post("/v1/audio/speech", &speech).await,
            api.post("/v1/embeddings", &embeddings).await,
            Answer::of(transcription.multipart(form)).await,
        ] {
            assert_eq!(refused.status, 503, "{refused:?}");
            assert_eq!(refused.text.contains(FETCH), is_administrator, "{refused:?}");
            assert_eq!(
                refused.text.contains("an administrator can install it"),
                !is_administrator
            );
        }
    }
}

#[tokio::test]
async fn one_failed_download_does_not_stop_the_others() {
    const CONTENT: &str = "weights";
    const DIGEST: &str = "9a129038d9a00aed0cf6a7ea059ca50a813449061ab87848cf1a13eafdf33b2c";
    // The mirror lacks the built-in models, too.
    let files = Router::new()
        .route("/changed/model.onnx", get(async || "other weights"))
        .route("/whole/model.onnx", get(async || CONTENT));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let mut mirror = JoinSet::new();
    mirror.spawn(async move { axum::serve(listener, files).await.unwrap() });

    let folder = tempfile::tempdir().unwrap();
    let models = ["absent", "changed", "whole"].map(|name| {
        let file = json!({ "path": format!("{name}/model.onnx"), "sha256": DIGEST });
        json!({ "name": name, "purpose": "", "licence": "MIT", "publisher": "us", "files": [file] })
    });
    let list = folder.path().join("list.json");
    std::fs::write(&list, json!({ "models": models }).to_string()).unwrap();
    let settings = format!("[models]\nmirror_url = \"http://{address}\"\nlist_file = \"list.json\"\n");
    std::fs::write(folder.path().join("cluster.toml"), settings).unwrap();

    let mut fetch = clean_command(binary::path());
    fetch
        .args(["model", "fetch", "--config", "cluster.toml", "--data", "data"])
        .current_dir(folder.path());
    let printed = fetch.output().await.unwrap();
    let notes = String::from_utf8_lossy(&printed.stderr);
    assert_eq!(printed.status.code(), Some(1), "{notes}");
    for words in [
        "absent is not installed",
        "changed is not installed",
        "whole: installed",
    ] {
        assert!(notes.contains(words), "{notes}");
    }
    let installed = folder.path().join("data/models");
    assert_eq!(
        std::fs::read_to_string(installed.join("whole/model.onnx")).unwrap(),
        CONTENT
    );
    assert!(!installed.join("changed/model.onnx").exists());
}
