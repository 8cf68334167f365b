//! Data folders of earlier versions open and compact whole. `tests/data_folders/README.md` says how to add one.

mod backup;
mod command_home;
mod people;
mod servers;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::machine::Machines;
use troupe_tests::{Api, Node, NodeOptions, eventually};

const SOON: Duration = Duration::from_secs(60);

/// The members of `expected.json` that these tests know. Any other would go unchecked.
const MEMBERS: [&str; 27] = [
    "admin_key",
    "audit_actions",
    "audit_count",
    "backup",
    "browser_sessions",
    "calls",
    "collections",
    "continued",
    "documents",
    "environment",
    "how_to_use",
    "keys",
    "large_secret_chars",
    "other_keys",
    "questions",
    "reads",
    "refused_keys",
    "requests",
    "secret_names",
    "secret_value",
    "server_names",
    "servers",
    "stand_in_port",
    "talks",
    "user_key",
    "virtual",
    "written_by",
];

/// Makes a test for each release, and the list of them.
macro_rules! releases {
    ($($test:ident: $release:literal,)*) => {
        const RELEASES: &[&str] = &[$($release),*];
        $(
            #[tokio::test]
            async fn $test() {
                opens($release).await;
            }
        )*
    };
}

releases! {
    a_node_opens_the_folder_of_0_1: "0.1.0",
    a_node_opens_the_folder_of_0_2: "0.2.0",
    a_node_opens_the_folder_of_0_3: "0.3.0",
    a_node_opens_the_folder_of_0_4: "0.4.0",
    a_node_opens_the_folder_of_0_5: "0.5.0",
    a_node_opens_the_folder_of_0_6: "0.6.0",
}

#[test]
fn every_archive_has_a_test() {
    for entry in std::fs::read_dir(archives()).expect("the archives") {
        let name = entry.expect("a file").file_name();
        if let Some(release) = name.to_string_lossy().strip_suffix(".tar.gz") {
            assert!(RELEASES.contains(&release), "add {release} to `releases!`");
        }
    }
}

fn archives() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("data_folders")
}

/// Unpacks the archive of a release, and returns its `expected.json`.
fn unpack(release: &str, into: &Path) -> Value {
    let unpacked = Command::new("tar")
        .arg("-xzpf")
        .arg(archives().join(format!("{release}.tar.gz")))
        .arg("-C")
        .arg(into)
        .status();
    assert!(unpacked.expect("tar runs").success());
    let expected = std::fs::read_to_string(into.join("expected.json")).expect("expected.json");
    serde_json::from_str(&expected).expect("JSON")
}

/// Options for a node with the environment and the time of the unpacked archive.
fn options_of_then(machines: &Machines, folder: &Path, expected: &Value) -> NodeOptions {
    let mut options = machines.put(0, NodeOptions::default());
    // Sessions, approvals and conversations expire, so the node's clock goes on from when the archive was made.
    let made = std::fs::metadata(folder.join("expected.json")).and_then(|file| file.modified());
    machines.set_time(0, made.expect("the time of the file"));
    for (name, value) in expected["environment"].as_object().into_iter().flatten() {
        options = options.environment(name, value.as_str().expect("a value"));
    }
    options
}

async fn opens(release: &str) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let stored = unpack(release, folder.path());
    let expected = servers::expect_after_migration(release, stored.clone());
    for member in expected.as_object().expect("an object").keys() {
        assert!(MEMBERS.contains(&member.as_str()), "nothing checks {member}");
    }
    // Before the node starts: after a failed probe, it would wait half a minute for the next.
    let model_got = match expected["stand_in_port"].as_u64() {
        Some(port) => people::serve_stand_ins(port).await,
        None => Arc::default(),
    };
    let machines = Machines::new();
    let options = options_of_then(&machines, folder.path(), &expected);
    let mut node = options.clone().data(folder.path().join("data")).create();
    node.use_key(expected["admin_key"].as_str().expect("a key"));
    node.start_again().await;
    node.wait_migrated().await;
    is_as_expected(&node, &expected).await;
    node.cli(&["node", "compact"]).await.ok();
    is_as_expected(&node, &expected).await;
    if expected.get("reads").is_some() {
        people::are_as_expected(&node, &expected, &model_got).await;
    }
    // Releases up to 0.4 kept the copies of catalogues there; they are blobs now.
    assert!(!node.data().join("catalogs").exists());
    takes_changes(&node, &expected).await;
    node.kill().await;
    node.start_again().await;
    keeps_changes(&node, &expected).await;
    if expected.get("backup").is_some() {
        node.kill().await;
        backup::restores(options.start().await, folder.path(), &stored).await;
    }
}

async fn is_as_expected(node: &Node, expected: &Value) {
    let api = &node.api;
    let status = api.get("/api/v1/status").await.ok();
    assert_eq!(status["unreadable_records_total"], 0, "{status:#}");
    assert_eq!(
        names(&api.get("/api/v1/servers?limit=500").await.ok(), "name"),
        texts(&expected["server_names"])
    );
    for (name, server) in expected["servers"].as_object().expect("servers") {
        let detail = api.get(&format!("/api/v1/servers/{name}")).await.ok();
        for field in [
            "name",
            "title",
            "description",
            "version",
            "versions",
            "manifest",
            "labels",
            "owner",
            "created_at",
        ] {
            assert_eq!(
                find(&detail, field),
                &server[field],
                "{field} of {name}: {detail:#}"
            );
        }
        servers::assert_migrated(name, &detail["operation"], &server["operation"]);
    }
    let name = expected["virtual"]["name"].as_str().expect("a name");
    let shown = api.get(&format!("/api/v1/virtual/{name}")).await.ok();
    assert_eq!(shown["definition"], expected["virtual"]);
    let secrets = api.get("/api/v1/secrets?limit=500").await.ok();
    assert_eq!(names(&secrets, "name"), texts(&expected["secret_names"]));
    let keys = api.get("/api/v1/keys?limit=500").await.ok();
    let mut roles: Vec<Value> = items(&keys)
        .iter()
        .map(|key| json!([key["name"], key["role"]]))
        .collect();
    roles.sort_by_key(Value::to_string);
    assert_eq!(Value::from(roles), expected["keys"]);
    api.with_key(expected["user_key"].as_str())
        .get("/api/v1/me")
        .await
        .ok();
    conversations(api, expected).await;
    documents(api, expected).await;
    let audited = api.get("/api/v1/audit?limit=500").await.ok();
    assert!(items(&audited).len() as u64 >= expected["audit_count"].as_u64().expect("a count"));
    let actions = names(&audited, "action");
    for action in texts(&expected["audit_actions"]) {
        assert!(actions.contains(&action), "no audit event {action}");
    }
    // The process reads both secrets from its environment, one of them stored in pieces.
    node.wait_online("proc").await;
    let said = |answer: Value| {
        answer["content"][0]["text"]
            .as_str()
            .unwrap_or_default()
            .to_owned()
    };
    let small = said(node.call_tool("proc", "header", json!({})).await);
    assert_eq!(small, expected["secret_value"]);
    let large = said(node.call_tool("proc", "large", json!({})).await);
    assert_eq!(large.chars().count(), expected["large_secret_chars"]);
}

async fn conversations(api: &Api, expected: &Value) {
    for talk in expected["talks"].as_array().expect("conversations") {
        let id = talk["id"].as_str().expect("an id");
        let conversation = api.get(&format!("/api/v1/conversations/{id}")).await.ok();
        for field in ["title", "pinned"] {
            assert_eq!(find(&conversation, field), &talk[field], "{conversation:#}");
        }
        let turns = conversation["history"].as_array().expect("turns").iter();
        let turns: Vec<Value> = turns
            .map(|turn| json!([turn["question"], turn["status"], turn["answer"]]))
            .collect();
        assert_eq!(Value::from(turns), talk["turns"], "{conversation:#}");
    }
}

async fn documents(api: &Api, expected: &Value) {
    let listed = api.get("/api/v1/collections").await.ok();
    for (name, shared) in expected["collections"].as_object().expect("collections") {
        let mut collections = listed["collections"].as_array().expect("a list").iter();
        assert!(
            collections.any(|found| found["name"] == *name && found["shared"] == *shared),
            "{listed:#}"
        );
    }
    for document in expected["documents"].as_array().expect("documents") {
        let id = document["id"].as_str().expect("an id");
        let shown = api.get(&format!("/api/v1/documents/{id}")).await.ok();
        assert_eq!(shown["name"], document["name"]);
        assert_eq!(shown["collection"], document["collection"]);
        let file = api.request(Method::GET, &format!("/api/v1/documents/{id}/file"));
        let file = file.send().await.expect("an answer");
        assert_eq!(file.status(), 200);
        assert_eq!(file.bytes().await.expect("the file").len(), document["bytes"]);
        let query = document["query"].as_str().expect("a query").replace(' ', "%20");
        eventually("the document found", SOON, async || {
            let found = api.get(&format!("/api/v1/documents/search?q={query}")).await.ok();
            found.to_string().contains(id).then_some(())
        })
        .await;
        let address = shown["address"].as_str().expect("an address");
        assert_eq!(
            api.get(&format!("/api/v1/documents/lookup?name={address}"))
                .await
                .ok()["id"],
            id
        );
        let found = api
            .get(&format!("/api/v1/documents/search?q={address}"))
            .await
            .ok();
        assert_eq!(found["passages"][0]["document_id"], id, "{address}");
        eventually(&format!("the state of {document}"), SOON, async || {
            let shown = api.get(&format!("/api/v1/documents/{id}")).await.ok();
            (shown["status"] == document["status"] && shown["passages"] == document["passages"]).then_some(())
        })
        .await;
    }
}

const SERVER: &str = "added";

async fn takes_changes(node: &Node, expected: &Value) {
    let command = ["python3", "-c", "pass"].map(str::to_owned);
    let mut arguments = vec!["server", "add", SERVER, "--wait", "0", "--"];
    arguments.extend(command.iter().map(String::as_str));
    node.cli(&arguments).await.ok();
    let talk = expected["talks"][0]["id"].as_str().expect("an id");
    let path = format!("/api/v1/conversations/{talk}");
    node.api.patch(&path, &json!({ "title": "Changed" })).await.ok();
    node.api
        .put("/api/v1/secrets/added", &json!({ "value": "pepper" }))
        .await
        .ok();
    node.api.delete("/api/v1/virtual/desk").await.ok();
}

async fn keeps_changes(node: &Node, expected: &Value) {
    let api = &node.api;
    let servers = names(&api.get("/api/v1/servers?limit=500").await.ok(), "name");
    assert!(servers.iter().any(|name| name == SERVER), "{servers:?}");
    let talk = expected["talks"][0]["id"].as_str().expect("an id");
    let conversation = api.get(&format!("/api/v1/conversations/{talk}")).await.ok();
    assert_eq!(find(&conversation, "title"), "Changed");
    let secrets = api.get("/api/v1/secrets?limit=500").await.ok();
    assert!(names(&secrets, "name").iter().any(|name| name == "added"));
    api.get("/api/v1/virtual/desk").await.problem(404, "T2011");
}

fn items(page: &Value) -> &[Value] {
    page["items"].as_array().map(Vec::as_slice).unwrap_or_default()
}

/// A field of each item, in order, each value once.
fn names(page: &Value, field: &str) -> Vec<String> {
    let mut names: Vec<String> = items(page)
        .iter()
        .filter_map(|item| find(item, field).as_str().map(str::to_owned))
        .collect();
    names.sort();
    names.dedup();
    names
}

fn texts(list: &Value) -> Vec<String> {
    let texts = list.as_array().expect("a list").iter();
    texts
        .filter_map(|text| text.as_str().map(str::to_owned))
        .collect()
}

/// A field of an object, or of one directly below it.
fn find<'a>(object: &'a Value, field: &str) -> &'a Value {
    let below = object.as_object().into_iter().flat_map(|object| object.values());
    let mut places = std::iter::once(object).chain(below);
    places.find_map(|place| place.get(field)).unwrap_or(&Value::Null)
}
