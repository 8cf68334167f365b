//! A node on a data folder that holds records of a later version.

use std::path::Path;

use troupe_protocol::record::TreeScope;
use troupe_store::Store;
use troupe_store::life_cycle::{LifeCycle, PersonalData};

use super::*;
use crate::stored_trees;

const LATER_SCHEMA: u16 = 99;
const KEY: &str = "next-year";

/// Writes a record of a later schema version into every tree but the log's own, whose records a node cannot do without.
async fn write_later_records(data: &Path) -> Vec<&'static str> {
    let known = {
        let store = Store::open(data).unwrap();
        stored_trees::open(&store).unwrap();
        store.known_trees()
    };
    let store = Store::open(data).unwrap();
    let mut written = Vec::new();
    for (scope, tree) in known.into_iter().filter(|(_, tree)| !tree.starts_with("log.")) {
        let record = json!({ "from": "next year" });
        match scope {
            TreeScope::Replicated => {
                let tree = store.replicated::<Value>(tree, LATER_SCHEMA, LifeCycle::TEST);
                tree.put(KEY, &record).await.unwrap();
            }
            TreeScope::Local => {
                let tree = store
                    .tree::<Value>(tree, LATER_SCHEMA, PersonalData::None)
                    .unwrap();
                tree.put(KEY, &record).await.unwrap();
            }
        }
        written.push(tree);
    }
    let virtual_servers = store.replicated::<Value>("virtual_servers", 1, LifeCycle::TEST);
    let definition = |kind: &str| {
        json!({
            "name": kind, "updated_at": "2026-12-21T00:00:00Z", "updated_by": "admin",
            "definition": { "icon": "desk.png", "items": [{ "kind": kind, "server": "time", "name": "now" }] },
        })
    };
    virtual_servers.put("tool", &definition("tool")).await.unwrap();
    virtual_servers
        .put("workflow", &definition("workflow"))
        .await
        .unwrap();
    written.push("virtual_servers");
    written
}

#[tokio::test(flavor = "multi_thread")]
async fn records_of_a_later_version_are_skipped_named_and_protected() {
    let folder = tempfile::tempdir().unwrap();
    let data = folder.path().join("data");
    let mut written = write_later_records(&data).await;
    assert!(written.len() > 20, "{written:?}");
    written.sort_unstable();
    let bed = Bed::with(|config| config.node.data = data.display().to_string()).await;

    let inspected = async {
        loop {
            let status = bed.get("/api/v1/status").await.json();
            if status["unreadable_records"].as_array().unwrap().len() >= written.len() {
                return status;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    let status = tokio::time::timeout(Duration::from_secs(60), inspected)
        .await
        .unwrap();
    let named = status["unreadable_records"].as_array().unwrap();
    let mut trees: Vec<&str> = named
        .iter()
        .map(|record| record["tree"].as_str().unwrap())
        .collect();
    trees.sort_unstable();
    assert_eq!(trees, written);
    assert_eq!(status["unreadable_records_total"], written.len());
    let is_warning = |warning: &Value| warning["code"] == "unreadable_records";
    assert!(
        status["warnings"].as_array().unwrap().iter().any(is_warning),
        "{status:#}"
    );
    let of_later = named.iter().filter(|record| record["key"] == KEY);
    for record in of_later {
        let reason = record["reason"].as_str().unwrap();
        assert!(reason.starts_with("written by a later version"), "{record}");
    }

    // An unknown field is no obstacle; an unknown value costs its own record.
    let readable = bed.get("/api/v1/virtual/tool").await.json();
    assert_eq!(readable["definition"]["items"][0]["server"], "time");
    bed.get("/api/v1/virtual/workflow").await.problem(404, "T2011");
    let put = |name: &'static str| {
        let body = r#"{"items":[{"server":"time","name":"now"}]}"#;
        let request = bed
            .request(Method::PUT, &format!("/api/v1/virtual/{name}"))
            .header(header::CONTENT_TYPE, "application/json");
        bed.send(request.body(body.into()).unwrap())
    };
    assert_eq!(put("other").await.status, 200);
    put("workflow").await.problem(409, "T6005");

    let path = "/api/v1/records/virtual_servers/workflow";
    let exported = bed.get(path).await.json();
    assert_eq!(exported["value"]["definition"]["icon"], "desk.png");
    assert_eq!(exported["schema_version"], 1);
    assert_eq!(bed.delete(path).await.status, 204);
    bed.delete(path).await.problem(404, "T6006");
    assert_eq!(put("workflow").await.status, 200);
    let within = Deadline::within(Duration::from_secs(60));
    bed.node.state.audit_log.flush(within).await.unwrap();
    let audited = bed.get("/api/v1/audit?action=record.remove").await.json();
    assert_eq!(
        audited["items"][0]["subject"], "virtual_servers/workflow",
        "{audited:#}"
    );
    bed.node.shutdown().await;
}
