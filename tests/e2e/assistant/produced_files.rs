//! Images and files of results are documents of their conversation.

use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::{Api, NodeOptions, parts};

use super::model_loop::script::{Script, Step, calls, follow_up, texts};

fn address(file: &Value) -> String {
    format!("/api/v1/documents/{}/file", file["id"].as_str().unwrap())
}

fn files(answer: &Value) -> Vec<Value> {
    let calls = answer["calls"].as_array().unwrap().iter();
    calls
        .filter_map(|call| call["files"].as_array())
        .flatten()
        .cloned()
        .collect()
}

async fn download(api: &Api, file: &Value) -> Vec<u8> {
    let response = api.request(Method::GET, &address(file)).send().await.unwrap();
    assert_eq!(response.status(), 200, "{file}");
    let header = |name: &str| response.headers()[name].to_str().unwrap().to_owned();
    assert_eq!(header("content-type"), file["media_type"].as_str().unwrap());
    assert!(header("content-disposition").ends_with(file["name"].as_str().unwrap()));
    assert!(header("content-disposition").starts_with("attachment"));
    assert!(header("content-security-policy").contains("sandbox"));
    response.bytes().await.unwrap().to_vec()
}

async fn delete_conversation(api: &Api, answer: &Value) {
    let id = answer["conversation_id"].as_str().unwrap();
    api.delete(&format!("/api/v1/conversations/{id}")).await.ok();
}

/// A bitmap of 160 by 160 pixels: more than a step of a turn holds.
fn bitmap() -> Vec<u8> {
    let pixels_bytes: u32 = 160 * 160 * 3;
    let header = [
        54 + pixels_bytes,
        0,
        54,
        40,
        160,
        160,
        (24 << 16) | 1,
        0,
        pixels_bytes,
        0,
        0,
        0,
        0,
    ];
    let mut file = b"BM".to_vec();
    file.extend(header.into_iter().flat_map(u32::to_le_bytes));
    file.extend((0..pixels_bytes).map(|at| at as u8));
    file
}

#[tokio::test]
async fn files_of_servers_are_downloaded_and_go_with_their_conversation() {
    let folder = tempfile::tempdir().unwrap();
    let Some(everything) = parts::everything() else {
        return;
    };
    let Some(filesystem) = parts::filesystem(folder.path()) else {
        return;
    };
    let sound = b"RIFF\x04\0\0\0WAVE\0\0\0\0";
    std::fs::write(folder.path().join("chart.bmp"), bitmap()).unwrap();
    std::fs::write(folder.path().join("bell.wav"), sound).unwrap();
    let script = Script::start(200_000, 0).await;
    let node = NodeOptions::default().start().await;
    tokio::join!(
        node.add_server("everything", &everything),
        node.add_server("disk", &filesystem)
    );
    let without_model = node.ask("run get-tiny-image").await;
    let tiny = files(&without_model).remove(0);
    assert_eq!(tiny["name"], "get-tiny-image.png");

    script.connect(&node).await;
    let media = |name: &str| {
        (
            "disk__read_media_file",
            json!({ "path": folder.path().join(name) }),
        )
    };
    let link = json!({ "server": "everything", "uri": "demo://resource/dynamic/blob/1" });
    script.then([
        Step::Calls(vec![
            media("chart.bmp"),
            media("bell.wav"),
            ("everything__get-tiny-image", json!({})),
            (
                "everything__get-resource-reference",
                json!({ "resourceType": "Blob" }),
            ),
            ("everything__get-resource-links", json!({ "count": 1 })),
        ]),
        calls("troupe__read_resource", link),
        calls(
            "troupe__read_document",
            json!({ "document": "read_resource.txt" }),
        ),
        Step::Says("Here they are."),
    ]);
    let answer = node.ask("fetch the files").await;
    let made = files(&answer);
    let results = texts(&script.last_request(), "tool");
    assert_eq!(made.len(), 5, "{results:?}");
    assert!(download(&node.api, &made[0]).await == bitmap());
    assert_eq!(download(&node.api, &made[1]).await, sound);
    assert!(
        results[0].contains(made[0]["id"].as_str().unwrap()),
        "{results:?}"
    );
    assert!(results[4].contains("read_resource"), "{results:?}");
    assert!(results[6].contains("This is a base64 blob"), "{results:?}");
    assert_eq!(
        node.api.get("/api/v1/documents").await.ok()["documents"],
        json!([])
    );

    let eve = json!({ "name": "eve", "role": "user" });
    let eve = node.api.post("/api/v1/keys", &eve).await.ok();
    let eve = node.api.with_key(eve["key"].as_str());
    assert_eq!(eve.get(&address(&made[0])).await.status, 404);

    delete_conversation(&node.api, &answer).await;
    for file in &made {
        assert_eq!(node.api.get(&address(file)).await.status, 404);
    }
    // The other conversation has the same bytes.
    assert!(download(&node.api, &tiny).await.starts_with(b"\x89PNG"));
}

#[tokio::test]
async fn a_model_writes_files_until_the_quota_is_reached() {
    let script = Script::start(200_000, 0).await;
    let options = NodeOptions::default().environment("TROUPE_CAPACITY_DOCUMENTS_PER_USER_MAX", "2");
    let node = script.node_with(options).await;
    let create = |name: &str, text: &str| calls("troupe__create_file", json!({ "name": name, "text": text }));
    let drawing = "<svg xmlns='http://www.w3.org/2000/svg'/>";
    script.then([
        create("totals.csv", "item,amount\n=A1,-2\nTür,44\n"),
        create("chart.svg", drawing),
        calls(
            "troupe__query_tables",
            json!({ "sql": "SELECT sum(amount) * 1000 AS total FROM totals" }),
        ),
        Step::Says("Done."),
        create("third.txt", "too many"),
        Step::Says("It was not saved."),
    ]);
    let answer = node.ask("write the totals").await;
    let made = files(&answer);
    let results = texts(&script.last_request(), "tool");
    let csv = "\u{feff}item,amount\r\n'=A1,-2\r\nTür,44\r\n";
    assert_eq!(download(&node.api, &made[0]).await, csv.as_bytes());
    assert_eq!(download(&node.api, &made[1]).await, drawing.as_bytes());
    assert_eq!(made[1]["media_type"], "image/svg+xml");
    assert!(results[2].contains("42000"), "{results:?}");

    let refused = follow_up(&node, &answer, "and one more").await;
    let result = texts(&script.last_request(), "tool").pop().unwrap();
    assert!(files(&refused).is_empty());
    assert!(
        result.contains("\"third.txt\" was not saved") && result.contains("quota"),
        "{result}"
    );

    delete_conversation(&node.api, &answer).await;
    script.then([create("note.txt", "hello"), Step::Says("Saved.")]);
    let request = json!({ "model": "troupe", "messages": [{ "role": "user", "content": "write a note" }] });
    let completion = node.api.post("/v1/chat/completions", &request).await.ok();
    let file = &completion["troupe"]["calls"][0]["files"][0];
    assert_eq!(download(&node.api, file).await, b"hello");
    let steps = completion["choices"][0]["message"]["reasoning_content"].to_string();
    assert!(steps.contains(&address(file)), "{steps}");
}

#[tokio::test]
async fn a_virtual_server_limits_the_resources_that_are_read() {
    let Some(everything) = parts::everything() else {
        return;
    };
    let script = Script::start(200_000, 0).await;
    let node = script.node().await;
    node.add_server("everything", &everything).await;
    let items = json!({ "items": [
        { "server": "troupe", "name": "read_resource" },
        { "kind": "resource_template", "server": "everything", "name": "demo://resource/dynamic/text/{resourceId}" },
    ] });
    node.api.put("/api/v1/virtual/texts", &items).await.ok();
    let read = |kind: &str| {
        let uri = format!("demo://resource/dynamic/{kind}/1");
        calls(
            "troupe__read_resource",
            json!({ "server": "everything", "uri": uri }),
        )
    };
    script.then([read("text"), read("blob"), Step::Says("Read.")]);
    let request = json!({ "model": "texts", "messages": [{ "role": "user", "content": "read both" }] });
    node.api.post("/v1/chat/completions", &request).await.ok();
    let results = texts(&script.last_request(), "tool");
    assert!(results[0].contains("This is a plaintext resource"), "{results:?}");
    assert!(results[1].contains("does not offer the resource"), "{results:?}");
}
