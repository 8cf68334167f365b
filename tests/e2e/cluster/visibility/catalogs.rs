//! Catalogues, requests for their entries, and servers that are installed or imported.

use axum::{Json, Router};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use troupe_tests::upstream::HttpUpstream;

use super::client::Client;
use super::reads::get;

/// An MCP registry with one entry. It ends when dropped.
struct Registry {
    url: String,
    entry: watch::Sender<Value>,
    serving: JoinHandle<()>,
}

impl Registry {
    async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (entry, published) = watch::channel(Value::Null);
        let app: Router = Router::new().fallback(move || {
            let server = published.borrow().clone();
            std::future::ready(Json(json!({ "servers": [{ "server": server }], "metadata": {} })))
        });
        let serving = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
        Self { url, entry, serving }
    }

    fn publish(&self, version: &str, server_url: &str) {
        self.entry.send_replace(json!({
            "name": "com.example/greeter",
            "description": "Greets",
            "version": version,
            "remotes": [{ "type": "streamable-http", "url": server_url }],
        }));
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        self.serving.abort();
    }
}

pub async fn make_changes(client: &mut Client) {
    change_catalogs(client).await;
    change_imported_servers(client).await;
}

async fn change_catalogs(client: &mut Client) {
    let upstream = HttpUpstream::start().await;
    let registry = Registry::start().await;
    let search = "/api/v1/catalog-entries?search=greeter";
    registry.publish("1.2.3", &upstream.url);
    client
        .put("/api/v1/catalogs/company", json!({ "url": registry.url }))
        .await;
    client
        .expect_all(&[get("/api/v1/catalogs").has("company"), get(search).has("1.2.3")])
        .await;

    let requests = "/api/v1/catalog-entries/greeter/requests";
    client.post(requests, json!({ "reason": "for customers" })).await;
    client
        .expect(get("/api/v1/catalog-requests").has("pending"))
        .await;
    client.delete(requests).await;
    client
        .expect(get("/api/v1/catalog-requests").lacks("pending"))
        .await;

    client
        .post("/api/v1/catalog-entries/greeter/install", json!({}))
        .await;
    client.expect(get("/api/v1/servers/greeter").has("1.2.3")).await;
    registry.publish("1.2.4", &upstream.url);
    client.post("/api/v1/catalogs/company/refresh", json!({})).await;
    client
        .expect_all(&[
            get(search).has("1.2.4"),
            get("/api/v1/catalog-upgrades").has("greeter"),
        ])
        .await;
    client.post("/api/v1/servers/greeter/upgrade", json!({})).await;
    client
        .expect_all(&[
            get("/api/v1/servers/greeter").has("1.2.4"),
            get("/api/v1/catalog-upgrades").lacks("greeter"),
        ])
        .await;

    client.delete("/api/v1/servers/greeter").await;
    client.delete("/api/v1/catalogs/company").await;
    client
        .expect_all(&[
            get("/api/v1/catalogs").lacks("company"),
            get(search).lacks("greeter"),
        ])
        .await;
}

async fn change_imported_servers(client: &mut Client) {
    let upstream = HttpUpstream::start().await;
    let file = json!({ "mcpServers": { "wiki": { "url": upstream.url } } });
    client
        .post("/api/v1/servers/import", json!({ "content": file.to_string() }))
        .await;
    client.expect(get("/api/v1/servers").has("wiki")).await;
    client.delete("/api/v1/servers/wiki").await;
}
