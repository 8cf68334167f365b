//! What people decide about calls: accounts, approvals, held tools and success rates.

use reqwest::Method;
use serde_json::{Value, json};
use tempfile::NamedTempFile;
use tokio::task::JoinHandle;
use troupe_tests::Answer;
use troupe_tests::upstream::HttpUpstream;

use super::client::Client;
use super::reads::get;
use super::{CHANGING_SERVER, text};

pub async fn make_changes(client: &mut Client) {
    change_accounts(client).await;

    let tools = NamedTempFile::new().unwrap();
    std::fs::write(&tools, "count_customers: Counts the customers.").unwrap();
    // Callers can cancel only long calls, which the last field turns on.
    let server = json!({
        "name": "crm", "command": CHANGING_SERVER, "args": [tools.path()],
        "tool_answer_within_ms": { "count_customers": 90_000 },
    });
    client.post("/api/v1/servers", server).await;
    client.check_server("crm").await;
    client
        .expect(get("/api/v1/tools?server=crm").has("count_customers"))
        .await;
    reset_success_rates(client).await;
    decide_calls(client).await;
    accept_changed_tool(client, &tools).await;
    client.delete("/api/v1/servers/crm").await;
}

async fn change_accounts(client: &mut Client) {
    let upstream = HttpUpstream::start().await;
    let headers = json!({ "Authorization": "Bearer ${secret:mine/token}" });
    let server = json!({ "name": "mail", "url": upstream.url, "headers": headers, "accounts": "personal" });
    client.post("/api/v1/servers", server).await;
    client
        .put(
            "/api/v1/accounts/mail",
            json!({ "values": { "token": "a-token" } }),
        )
        .await;
    client
        .expect(get("/api/v1/accounts").has(r#""is_connected":true"#))
        .await;
    client.delete("/api/v1/accounts/mail").await;
    client
        .expect(get("/api/v1/accounts").has(r#""is_connected":false"#))
        .await;
    client.delete("/api/v1/servers/mail").await;
}

/// Waits until a list has this text at all nodes. Returns its first item.
async fn wait_for_item(client: &Client, path: &str, wanted: &str) -> Value {
    client.wait_for(&get(path).has(wanted)).await;
    client.api().get(path).await.ok()["items"][0].clone()
}

async fn reset_success_rates(client: &mut Client) {
    let path = "/api/v1/tools/outcomes?server=crm";
    client
        .post("/api/v1/ask", json!({ "text": "count the customers" }))
        .await;
    client.wait_for(&get(path).has("count_customers")).await;
    client.delete(path).await;
    client.expect(get(path).lacks("count_customers")).await;
}

fn start_call(client: &Client) -> JoinHandle<Answer> {
    let api = client.api();
    let body = json!({ "arguments": {} });
    tokio::spawn(async move {
        api.post("/api/v1/servers/crm/tools/count_customers/call", &body)
            .await
    })
}

async fn decide_calls(client: &mut Client) {
    // Callers cannot approve their own calls.
    client
        .post("/api/v1/users", json!({ "name": "lead", "role": "admin" }))
        .await;
    let key = json!({ "name": "approver", "role": "admin", "user": "lead" });
    let key = client.post("/api/v1/keys", key).await;
    let rule = json!({ "effect": "ask", "callers": ["role:admin"], "servers": ["crm"] });
    let rule = client.post("/api/v1/access/rules", rule).await;

    let call = start_call(client);
    let approval = wait_for_item(client, "/api/v1/approvals", "pending").await;
    let path = format!("/api/v1/approvals/{}", text(&approval["id"]));
    let lead = client.api().with_key(Some(text(&key["key"])));
    let decision = json!({ "approved": true });
    client
        .send(lead.request(Method::POST, &path).json(&decision))
        .await;
    client.expect(get("/api/v1/approvals").lacks("pending")).await;
    call.await.unwrap().ok();

    let call = start_call(client);
    let waiting = wait_for_item(client, "/api/v1/me/calls", "waiting_for_approval").await;
    let path = format!("/api/v1/me/calls/{}", text(&waiting["long_call"]));
    client.delete(&path).await;
    client.expect(get(&path).has("cancelled")).await;
    assert!(call.await.unwrap().status >= 400);

    client
        .delete(&format!("/api/v1/access/rules/{}", text(&rule["id"])))
        .await;
    client.delete("/api/v1/users/lead").await;
}

async fn accept_changed_tool(client: &mut Client, tools: &NamedTempFile) {
    client
        .put(
            "/api/v1/guards/definitions",
            json!({ "hold_changed_tools": true }),
        )
        .await;
    std::fs::write(tools, "count_customers: Counts the subscribers.").unwrap();
    client.check_server("crm").await;
    // Listing the tools makes the node compare them.
    client.api().get("/api/v1/servers/crm/tools").await.ok();
    let change = wait_for_item(client, "/api/v1/tools/changes", "subscribers").await;
    let path = "/api/v1/servers/crm/tools/count_customers/accept";
    client.post(path, json!({ "digest": change["digest"] })).await;
    client
        .expect_all(&[
            get("/api/v1/tools/changes").lacks("subscribers"),
            get("/api/v1/tools/search?q=subscribers").has("subscribers"),
        ])
        .await;
    client.delete("/api/v1/guards/definitions").await;
}
