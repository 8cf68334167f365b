//! Virtual servers over a real store.

#![allow(clippy::unwrap_used)]

use serde_json::json;
use troupe_protocol::virtual_server::VirtualKind;

use super::*;
use troupe_runtime::{Root, SystemConfig, testkit};

async fn start(store: &Store) -> (Root, VirtualServersHandle) {
    let system = System::new(SystemConfig::default());
    let (child, handle) = child(&system, ActorPath::new("node/virtual_servers"), store);
    (testkit::start(&system, vec![child]).await.unwrap(), handle)
}

fn name(text: &str) -> ServerName {
    ServerName::new(text).unwrap()
}

fn of(tool: &str) -> troupe_protocol::virtual_server::VirtualDefinition {
    serde_json::from_value(json!({ "items": [
        { "server": "time", "name": tool },
        { "kind": "resource_template", "server": "files", "name": "file:///{name}" },
        { "kind": "resource", "server": "notes", "name": "file:///today", "as": "notes://today" },
    ] }))
    .unwrap()
}

async fn put_desk(handle: &VirtualServersHandle, tool: &str) {
    let desk = VirtualServer::checked(name("desk"), of(tool), "node").unwrap();
    handle.tree().put("desk", &desk).await.unwrap();
    handle.refresh().await;
}

#[tokio::test]
async fn what_was_put_is_found_replaced_removed_and_outlives_the_actor() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    let (root, handle) = start(&store).await;
    let mut changes = handle.subscribe();
    put_desk(&handle, "now").await;
    assert_eq!(changes.recv().await.unwrap(), name("desk"));
    put_desk(&handle, "then").await;
    root.shutdown().await;

    let (root, handle) = start(&store).await;
    let desk = handle.get("desk").unwrap();
    assert_eq!((desk.updated_by.as_str(), handle.view().len()), ("node", 1));
    assert!(desk.find(VirtualKind::Tool, "then").is_some() && desk.find(VirtualKind::Tool, "now").is_none());
    assert_eq!(desk.find_resource("notes://today").unwrap().server, name("notes"));
    assert_eq!(
        desk.find_resource("file:///today").unwrap().server,
        name("files"),
        "the other's address"
    );
    assert!(desk.find_resource("file:///a/b").is_none());
    assert_eq!(desk.summary().resources_count, 2);
    handle.tree().remove("desk").await.unwrap();
    handle.refresh().await;
    assert!(handle.view().is_empty());
    root.shutdown().await;
}

#[test]
fn a_wrong_definition_is_refused() {
    let refused = VirtualServer::checked(name("desk"), Default::default(), "node").unwrap_err();
    assert!(matches!(refused, VirtualServerError::Invalid { .. }), "{refused}");
}
