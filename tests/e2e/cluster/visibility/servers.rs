//! Servers with their tools, and virtual servers.

use serde_json::json;
use tempfile::NamedTempFile;
use troupe_tests::stage::Stage;
use troupe_tests::upstream::HttpUpstream;

use super::CHANGING_SERVER;
use super::client::Client;
use super::reads::get;

pub async fn make_changes(client: &mut Client) {
    change_servers_with_urls(client).await;
    change_servers_with_commands(client).await;
    change_virtual_servers(client).await;
}

async fn change_servers_with_urls(client: &mut Client) {
    let first = HttpUpstream::start().await;
    let second = Stage::start(&[]).await;
    let search = "/api/v1/tools/search?q=echo+order";
    client
        .post("/api/v1/servers", json!({ "name": "shop", "url": first.url }))
        .await;
    client.expect(get("/api/v1/servers").has(r#""shop""#)).await;
    client.check_server("shop").await;
    client.expect(get(search).has("echo")).await;

    // No read comes between the change and its check, as with `troupe server set`.
    client
        .patch("/api/v1/servers/shop", json!({ "url": second.tools_url }))
        .await;
    client.check_server("shop").await;
    client
        .expect_all(&[
            get(search).has("show_order").lacks("echo"),
            get("/api/v1/tools?server=shop").has("show_order").lacks("echo"),
            get("/api/v1/servers/shop/tools").has("show_order").lacks("echo"),
        ])
        .await;

    client
        .patch("/api/v1/servers/shop", json!({ "enabled": false }))
        .await;
    client
        .expect_all(&[
            get("/api/v1/servers/shop").has(r#""enabled":false"#),
            get(search).lacks("show_order"),
        ])
        .await;
    client
        .patch("/api/v1/servers/shop", json!({ "enabled": true }))
        .await;
    client.check_server("shop").await;
    client.expect(get(search).has(r#""shop""#)).await;

    client
        .post("/api/v1/servers/shop/rename", json!({ "name": "market" }))
        .await;
    client
        .expect_all(&[
            get("/api/v1/servers").has(r#""market""#),
            get(search).lacks(r#""shop""#),
        ])
        .await;
    client.check_server("market").await;
    client.expect(get(search).has(r#""market""#)).await;
    client.delete("/api/v1/servers/market").await;
    client
        .expect_all(&[
            get("/api/v1/servers").lacks(r#""market""#),
            get(search).lacks("show_order"),
        ])
        .await;
}

async fn change_servers_with_commands(client: &mut Client) {
    let first = NamedTempFile::new().unwrap();
    let second = NamedTempFile::new().unwrap();
    std::fs::write(&first, "bake_bread: Prepares food.").unwrap();
    std::fs::write(&second, "cook_soup: Prepares food.").unwrap();
    let search = "/api/v1/tools/search?q=food";
    let server = json!({ "name": "kitchen", "command": CHANGING_SERVER, "args": [first.path()] });
    client.post("/api/v1/servers", server).await;
    client.check_server("kitchen").await;
    client.expect(get(search).has("bake_bread")).await;

    let command = json!({ "command": CHANGING_SERVER, "args": [second.path()] });
    client.patch("/api/v1/servers/kitchen", command).await;
    client.check_server("kitchen").await;
    client
        .expect(get(search).has("cook_soup").lacks("bake_bread"))
        .await;

    // The tools change while the settings stay.
    std::fs::write(&second, "fry_eggs: Prepares food.").unwrap();
    client.check_server("kitchen").await;
    client
        .expect(get(search).has("fry_eggs").lacks("cook_soup"))
        .await;
    std::fs::write(&second, "").unwrap();
    client.check_server("kitchen").await;
    client.expect(get(search).lacks("fry_eggs")).await;
    std::fs::write(&second, "boil_rice: Prepares food.").unwrap();
    client.post("/api/v1/servers/kitchen/restart", json!({})).await;
    client.expect(get(search).has("boil_rice")).await;

    client.delete("/api/v1/servers/kitchen").await;
    client.expect(get(search).lacks("boil_rice")).await;
}

async fn change_virtual_servers(client: &mut Client) {
    let items = json!([{ "server": "troupe", "name": "list_servers" }]);
    for title in ["Front desk", "Help desk"] {
        client
            .put("/api/v1/virtual/desk", json!({ "title": title, "items": items }))
            .await;
        client.expect(get("/api/v1/virtual").has(title)).await;
    }
    client.delete("/api/v1/virtual/desk").await;
    client.expect(get("/api/v1/virtual").lacks("desk")).await;
}
