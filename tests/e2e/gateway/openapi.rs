//! Services with an OpenAPI document, registered as servers: real documents, called at a service that is really there.

use std::sync::{Arc, Mutex};

use axum::Router;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::mcp::Era;
use troupe_tests::{Cluster, Node, eventually, node, parts};

/// Answers every request with what it was, and remembers it.
struct Service {
    base_url: String,
    seen: Arc<Mutex<Vec<Value>>>,
    serving: JoinHandle<()>,
}

impl Drop for Service {
    fn drop(&mut self) {
        self.serving.abort();
    }
}

async fn answer(State(seen): State<Arc<Mutex<Vec<Value>>>>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let body = axum::body::to_bytes(body, 1 << 20).await.unwrap();
    let header = |name: &str| {
        parts
            .headers
            .get(name)
            .and_then(|value| value.to_str().ok())
            .unwrap_or("-")
            .to_owned()
    };
    let asked = json!({
        "asked": format!("{} {}", parts.method, parts.uri),
        "authorization": header("authorization"),
        "api_key": header("api_key"),
        "body": String::from_utf8_lossy(&body),
    });
    seen.lock().unwrap().push(asked.clone());
    axum::Json(asked).into_response()
}

impl Service {
    async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let base_url = format!("http://{}/api", listener.local_addr().unwrap());
        let seen = Arc::<Mutex<Vec<Value>>>::default();
        let app = Router::new().fallback(answer).with_state(Arc::clone(&seen));
        let serving = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
        Self {
            base_url,
            seen,
            serving,
        }
    }
}

async fn call(node: &Node, server: &str, tool: &str, arguments: Value) -> Value {
    node.call_tool(server, tool, arguments).await["structuredContent"].clone()
}

async fn tools_count(node: &Node, server: &str) -> u64 {
    let detail = node.wait_online(server).await;
    assert_eq!(detail["transport"], "openapi", "{detail:#}");
    detail["tools_count"].as_u64().unwrap()
}

#[tokio::test]
async fn real_documents_of_both_versions_and_forms_become_tools() {
    let Some(documents) = parts::openapi_documents() else {
        return;
    };
    let node = Node::start().await;
    let service = Service::start().await;
    for (name, file, tools) in [
        ("petstore-json", "3.0/json/petstore.json", 20),
        ("petstore-yaml", "3.0/yaml/petstore.yaml", 20),
        ("petstore-next", "3.1/json/petstore.json", 20),
        ("petstore-old", "2.0/json/petstore.json", 20),
        ("star-trek", "3.0/json/star-trek.json", 100),
        ("large", "3.1/json/readme.json", 50),
        ("circular", "3.0/json/circular.json", 1),
        ("trains", "3.1/yaml/train-travel.yaml", 5),
    ] {
        let file = documents.join(file).display().to_string();
        let options = [
            "server",
            "add",
            name,
            "--openapi",
            &file,
            "--base-url",
            &service.base_url,
        ];
        node.cli(&options).await.ok();
        let count = tools_count(&node, name).await;
        assert!(count >= tools, "{name} has {count} tools");
    }
    for name in ["petstore-json", "petstore-yaml", "petstore-next", "petstore-old"] {
        let asked = call(&node, name, "getPetById", json!({ "petId": 7 })).await;
        assert_eq!(asked["asked"], "GET /api/pet/7", "{name}");
        let asked = call(
            &node,
            name,
            "findPetsByStatus",
            json!({ "status": ["sold", "pending"] }),
        )
        .await;
        assert_eq!(
            asked["asked"], "GET /api/pet/findByStatus?status=sold&status=pending",
            "{name}"
        );
        let pet = json!({ "name": "Rex", "photoUrls": ["https://h/1"] });
        // Members of the body are arguments; release 0.1 took the body as one.
        for arguments in [pet.clone(), json!({ "body": pet })] {
            let asked = call(&node, name, "addPet", arguments).await;
            let sent: Value = serde_json::from_str(asked["body"].as_str().unwrap()).unwrap();
            assert_eq!(sent, pet, "{name}");
        }
    }
    // What clients of MCP see is the same.
    let client = node.mcp("/mcp/servers/petstore-json", Era::Legacy).await;
    let tools = client.list_all_tools().await.expect("tools");
    let tool = tools
        .iter()
        .find(|tool| tool.name == "deletePet")
        .expect("deletePet");
    assert_eq!(
        tool.annotations.as_ref().and_then(|hints| hints.destructive_hint),
        Some(true)
    );
}

#[tokio::test]
async fn a_document_is_replicated_with_its_credentials_and_changed() {
    let service = Service::start().await;
    let cluster = Cluster::start(2).await;
    let document = format!(
        "openapi: 3.1.0\ninfo: {{title: Stock, version: '1'}}\nservers: [{{url: '{}'}}]\npaths:\n  /stock/{{item}}:\n    \
         get: {{operationId: stock, security: [{{token: []}}], parameters: [{{name: item, in: path}}]}}\ncomponents:\n  \
         securitySchemes: {{token: {{type: http, scheme: bearer}}}}\n# {}\n",
        service.base_url,
        "x".repeat(200_000),
    );
    let new =
        json!({ "name": "stock", "openapi": { "document": document, "security": { "token": "planted" } } });
    let detail = cluster.nodes[0].api.post("/api/v1/servers", &new).await.ok();
    assert!(
        !detail.to_string().contains("planted") && !detail.to_string().contains("xxxx"),
        "{detail:#}"
    );
    assert_eq!(detail["title"], "Stock");
    for node in &cluster.nodes {
        node.api.get("/api/v1/servers/stock").await.ok();
        let asked = call(node, "stock", "stock", json!({ "item": "pears" })).await;
        assert_eq!(asked["asked"], "GET /api/stock/pears");
        assert_eq!(asked["authorization"], "Bearer [secret]");
        let seen = service.seen.lock().unwrap();
        let last = seen.iter().rfind(|seen| seen["asked"] == asked["asked"]);
        assert_eq!(last.unwrap()["authorization"], "Bearer planted");
    }

    // A new document does not move the service.
    let moved = document
        .replace("/stock/", "/stock2/")
        .replace(&service.base_url, &format!("http://{}", node::free_address()));
    let change = json!({ "openapi": { "document": moved } });
    cluster.nodes[1]
        .api
        .patch("/api/v1/servers/stock", &change)
        .await
        .ok();
    for node in &cluster.nodes {
        // Each node replaces its connection in the background.
        eventually("a call by the new document", SETTLED_WITHIN, async || {
            let asked = call(node, "stock", "stock", json!({ "item": "pears" })).await;
            (asked["asked"] == "GET /api/stock2/pears").then_some(())
        })
        .await;
    }
    let wrong = json!({ "name": "wrong", "openapi": { "document": "{}" } });
    cluster.nodes[0]
        .api
        .post("/api/v1/servers", &wrong)
        .await
        .problem(422, "T2015");
    let unused = format!("http://{}/openapi.json", node::free_address());
    let gone = json!({ "name": "wrong", "openapi": { "url": unused } });
    cluster.nodes[0]
        .api
        .post("/api/v1/servers", &gone)
        .await
        .problem(502, "T2016");
    cluster.nodes[0].api.delete("/api/v1/servers/stock").await.ok();
    assert!(!service.seen.lock().unwrap().is_empty());
}

#[tokio::test]
async fn a_document_behind_a_login_asks_for_a_header() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/openapi.json", listener.local_addr().unwrap());
    let app = Router::new().fallback(|| async { axum::http::StatusCode::UNAUTHORIZED });
    let serving = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
    let node = Node::start().await;
    let add = ["server", "add", "shop", "--openapi", &url, "--secret", "key=k"];
    let said = node.cli(&add).await.failed();
    serving.abort();
    assert!(said.contains("HTTP 401") && said.contains("--header"), "{said}");
}

#[tokio::test]
async fn a_wrong_argument_is_the_callers_mistake() {
    let node = Node::start().await;
    let service = Service::start().await;
    let parameter =
        json!({ "name": "petId", "in": "path", "required": true, "schema": { "type": "integer" } });
    let document = json!({
        "openapi": "3.0.3", "info": { "title": "Shop", "version": "1" },
        "paths": { "/pet/{petId}": { "get": {
            "operationId": "getPet", "parameters": [parameter], "responses": { "200": { "description": "a pet" } },
        } } },
    });
    let openapi = json!({ "document": document.to_string(), "base_url": service.base_url });
    let new = json!({ "name": "shop", "openapi": openapi });
    node.api.post("/api/v1/servers", &new).await.ok();
    node.wait_online("shop").await;
    let wrong = json!({ "a\n2026-12-22T00:00:00.000000Z  INFO troupe: forged": 1, "petId": 7 });
    for (arguments, said) in [(json!({}), "`petId` is missing"), (wrong, "the argument `a")] {
        let body = json!({ "arguments": arguments });
        let answer = node
            .api
            .post("/api/v1/servers/shop/tools/getPet/call", &body)
            .await;
        let problem = answer.problem(422, "T5002");
        assert!(problem["detail"].to_string().contains(said), "{problem}");
    }
    let client = node.mcp("/mcp/servers/shop", Era::Legacy).await;
    let call = rmcp::model::CallToolRequestParams::new("getPet");
    let error = client.call_tool(call).await.unwrap_err().to_string();
    assert!(error.contains("-32602") && error.contains("petId"), "{error}");
    assert_eq!(
        service
            .seen
            .lock()
            .unwrap()
            .iter()
            .filter(|seen| seen["asked"] != "HEAD /api")
            .count(),
        0
    );
    let log = node.log();
    assert!(
        !log.contains("request failed") && !log.contains("forged"),
        "{log}"
    );
    let detail = node.api.get("/api/v1/servers/shop").await.ok();
    assert_eq!(
        (&detail["status"], &detail["last_error"]),
        (&json!("online"), &Value::Null)
    );
}

#[tokio::test]
async fn parts_of_a_document_that_are_left_out_are_named() {
    let node = Node::start().await;
    let service = Service::start().await;
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
    write(
        "api.yaml",
        "openapi: 3.1.0\ninfo: {title: Split}\nwebhooks: {sold: {}}\npaths:\n  /users: {$ref: users.yaml}\n  /gone: {$ref: gone.yaml}\n",
    );
    write("users.yaml", "get: {operationId: listUsers}");
    let file = folder.path().join("api.yaml").display().to_string();
    let added = node
        .cli(&[
            "server",
            "add",
            "split",
            "--openapi",
            &file,
            "--base-url",
            &service.base_url,
        ])
        .await
        .ok();
    for part in [
        "1 tool",
        "the reference gone.yaml in /gone cannot be resolved",
        "webhooks are left out",
    ] {
        assert!(added.contains(part), "{added}");
    }
    assert_eq!(
        call(&node, "split", "listUsers", json!({})).await["asked"],
        "GET /api/users"
    );
    let detail = node.api.get("/api/v1/servers/split").await.ok();
    let notes = &detail["operation"]["transport"]["document"]["notes"];
    assert_eq!(notes.as_array().map(Vec::len), Some(2), "{detail:#}");
}
