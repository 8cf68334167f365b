//! Setup files, restores, erasures, drains and moves.

use reqwest::Method;
use serde_json::json;
use troupe_tests::cluster::notes;

use super::client::Client;
use super::reads::get;

pub async fn make_changes(client: &mut Client) {
    apply_setups(client).await;
    restore_backup(client).await;
    erase_user(client).await;
    move_server(client).await;
    drain_node(client).await;
}

async fn apply_setups(client: &mut Client) {
    let files = json!([{ "name": "company.toml", "text": "[groups.legal]" }]);
    client
        .post("/api/v1/setup", json!({ "source": "company", "files": files }))
        .await;
    client
        .expect_all(&[
            get("/api/v1/groups").has("legal"),
            get("/api/v1/setup/sources").has("legal"),
        ])
        .await;
    client.delete("/api/v1/groups/legal").await;
    client.expect(get("/api/v1/setup").lacks("legal")).await;
}

async fn restore_backup(client: &mut Client) {
    let backup = client.api().download_backup().await;
    client
        .post("/api/v1/groups", json!({ "name": "latecomers" }))
        .await;
    client
        .post("/api/v1/conversations", json!({ "title": "After the backup" }))
        .await;
    let path = "/api/v1/cluster/restore?confirm=replace-everything";
    let request = client.api().request(Method::POST, path);
    client.send(request.body(backup)).await;
    client
        .expect_all(&[
            get("/api/v1/groups").lacks("latecomers"),
            get("/api/v1/conversations").lacks("After the backup"),
        ])
        .await;
}

async fn erase_user(client: &mut Client) {
    client.post("/api/v1/users", json!({ "name": "leaver" })).await;
    client.post("/api/v1/users/leaver/erasure", json!({})).await;
    client.expect(get("/api/v1/users").lacks("leaver")).await;
}

async fn move_server(client: &mut Client) {
    client
        .post(
            "/api/v1/servers",
            json!({ "name": "notes", "command": notes::PROGRAM }),
        )
        .await;
    client.check_server("notes").await;
    for node in ["node-1", "node-2"] {
        client
            .post("/api/v1/servers/notes/move", json!({ "node": node }))
            .await;
        client
            .expect(get("/api/v1/servers/notes").has(&format!(r#""nodes":["{node}"]"#)))
            .await;
    }
    client.post("/api/v1/cluster/rebalance", json!({})).await;
    client
        .expect(get("/api/v1/servers/notes").has(r#""nodes":["node-2"]"#))
        .await;
    client.delete("/api/v1/servers/notes").await;
}

async fn drain_node(client: &mut Client) {
    client
        .post(
            "/api/v1/cluster/members/node-2/drain",
            json!({ "confirm": "node-2" }),
        )
        .await;
    client
        .expect(get("/api/v1/cluster").has(r#""state":"draining""#))
        .await;
    client
        .post("/api/v1/cluster/members/node-2/undrain", json!({}))
        .await;
    client
        .expect(get("/api/v1/cluster").lacks(r#""state":"draining""#))
        .await;
}
