//! Chats, documents, collections, instructions, language models and screens.

use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::stage::Stage;

use super::client::Client;
use super::reads::get;
use super::text;

const SCREENSHOT: &[u8] =
    include_bytes!("../../../../actors/assistant/multimodal/src/vision/pages/screen.png");
const SEARCH: &str = "/api/v1/documents/search?q=rent";

pub async fn make_changes(client: &mut Client) {
    change_chats(client).await;
    change_responses(client).await;
    change_documents(client).await;
    change_instructions(client).await;
    change_allowed_tools(client).await;
    change_language_models(client).await;
    change_screens(client).await;
}

async fn change_chats(client: &mut Client) {
    let chat = client.post("/api/v1/conversations", json!({})).await;
    let id = text(&chat["id"]);
    client.expect(get("/api/v1/conversations").has(id)).await;
    let path = format!("/api/v1/conversations/{id}");
    client.patch(&path, json!({ "title": "Holidays" })).await;
    client
        .expect_all(&[
            get("/api/v1/conversations").has("Holidays"),
            get(&path).has("Holidays"),
        ])
        .await;
    client.delete(&path).await;
    client
        .expect_all(&[get("/api/v1/conversations").lacks(id), get(&path).has_status(404)])
        .await;
}

async fn change_responses(client: &mut Client) {
    let response = client
        .post("/v1/responses", json!({ "model": "troupe", "input": "hello" }))
        .await;
    let path = format!("/v1/responses/{}", text(&response["id"]));
    client.wait_for(&get(&path)).await;
    client.delete(&path).await;
    client.expect(get(&path).has_status(404)).await;
}

async fn upload_lease(client: &mut Client, amount: &str) -> Value {
    let path = "/api/v1/documents?collection=contracts&name=lease.txt&path=lease.txt";
    let request = client.api().request(Method::POST, path);
    client
        .send(request.body(format!("The rent is {amount} a month.")))
        .await
        .ok()
}

/// Uploads the next version of a document, and expects it in lists and searches. Returns its path in the API.
async fn add_lease(client: &mut Client, amount: &str) -> String {
    let document = upload_lease(client, amount).await;
    let id = text(&document["id"]);
    client.expect(get("/api/v1/documents").has(id)).await;
    // Processing is asynchronous. A node that shows the document as ready finds its text.
    let path = format!("/api/v1/documents/{id}");
    client.wait_for(&get(&path).has(r#""status":"ready""#)).await;
    client.expect(get(SEARCH).has(amount)).await;
    path
}

async fn change_documents(client: &mut Client) {
    let report = json!({
        "source": "laptop:/contracts", "exclude": [], "has_default_excludes": true, "is_watching": false,
        "is_unfinished": false, "failed": 0, "unreadable": 0, "failures": [], "awaits_confirmation": false,
    });
    client
        .post("/api/v1/collections", json!({ "name": "contracts" }))
        .await;
    client
        .expect(get("/api/v1/collections/contracts").has("contracts"))
        .await;
    client.put("/api/v1/collections/contracts/sync", report).await;
    client
        .expect_all(&[
            get("/api/v1/collections").has("contracts"),
            get("/api/v1/collections/contracts/sync").has("laptop"),
        ])
        .await;
    client
        .patch("/api/v1/collections/contracts", json!({ "shared": true }))
        .await;
    client
        .expect(get("/api/v1/collections").has(r#""shared":true"#))
        .await;

    add_lease(client, "900 euros").await;
    let path = add_lease(client, "950 euros").await;
    client.patch(&path, json!({ "path": "archive/lease.txt" })).await;
    client
        .expect_all(&[
            get("/api/v1/documents").has("archive/"),
            get(SEARCH).has("archive/").lacks("900 euros"),
        ])
        .await;
    client.delete(&path).await;
    client
        .expect_all(&[
            get("/api/v1/documents").lacks("lease"),
            get(SEARCH).lacks("euros"),
            get(&path).has_status(404),
        ])
        .await;

    add_lease(client, "990 euros").await;
    client
        .delete("/api/v1/collections/contracts?with_documents=true")
        .await;
    client
        .expect_all(&[
            get("/api/v1/collections").lacks("contracts"),
            get("/api/v1/documents").lacks("lease"),
            get(SEARCH).lacks("euros"),
        ])
        .await;
}

async fn change_instructions(client: &mut Client) {
    let path = "/api/v1/instructions";
    client.put(path, json!({ "text": "Be brief." })).await;
    client.expect(get(path).has("Be brief.")).await;
    client.put(path, json!({ "text": "" })).await;
    client.expect(get(path).lacks("Be brief.")).await;
}

async fn change_allowed_tools(client: &mut Client) {
    let path = "/api/v1/allowed-tools";
    client
        .put(
            path,
            json!({ "server": "shop", "tool": "find_order", "tool_digest": "0" }),
        )
        .await;
    client.expect(get(path).has("find_order")).await;
    client
        .delete(&format!("{path}?server=shop&tool=find_order"))
        .await;
    client.expect(get(path).lacks("find_order")).await;
}

async fn change_language_models(client: &mut Client) {
    let stage = Stage::start(&[]).await;
    let list = "/api/v1/language-models";
    client
        .put(
            "/api/v1/language-model",
            json!({ "name": "small", "url": stage.model_url }),
        )
        .await;
    client.expect(get(list).has("small")).await;
    client
        .post(list, json!({ "name": "large", "url": stage.model_url }))
        .await;
    client.expect(get(list).has("large")).await;
    client
        .patch("/api/v1/language-model", json!({ "default": "large" }))
        .await;
    client
        .expect(get(list).has(r#""name":"large","is_default":true"#))
        .await;
    client.delete("/api/v1/language-models/small").await;
    client.expect(get(list).lacks("small")).await;
    client.delete("/api/v1/language-model").await;
    client.expect(get(list).lacks("large")).await;
}

async fn change_screens(client: &mut Client) {
    let request = client.api().request(Method::POST, "/api/v1/screen?title=Payroll");
    client
        .send(request.header("content-type", "image/png").body(SCREENSHOT))
        .await;
    client.expect(get("/api/v1/screen").has("Payroll")).await;
    client.delete("/api/v1/screen").await;
    client.expect(get("/api/v1/screen").has_status(404)).await;
    client.put("/api/v1/screen/switch", json!({ "on": false })).await;
    client.expect(get("/api/v1/screen/switch").has("false")).await;
    client.put("/api/v1/screen/switch", json!({ "on": true })).await;
    client.expect(get("/api/v1/screen/switch").has("true")).await;
}
