//! Skills of servers at `/mcp` and at virtual servers.

use rmcp::model::{ClientRequest, CustomRequest};
use serde_json::{Value, json};
use troupe_tests::Node;
use troupe_tests::mcp::{self, Client, Era};

const GREETING: &str = "skill://greeting/SKILL.md";
const REFUNDS: &str = "skill://refunds/SKILL.md";

async fn start() -> Node {
    let node = Node::start().await;
    let command = [
        "node".to_owned(),
        format!("{}/servers/skills.mjs", env!("CARGO_MANIFEST_DIR")),
    ];
    node.add_server("hr", &command).await;
    node.add_server("shop", &command).await;
    node
}

async fn ask(client: &Client, method: &str, params: Value) -> Result<Value, String> {
    let request = ClientRequest::CustomRequest(CustomRequest::new(method, Some(params)));
    let result = client
        .send_request(request)
        .await
        .map_err(|error| error.to_string())?;
    Ok(json!(result))
}

fn has_skills(client: &Client) -> bool {
    json!(*client.peer_info().unwrap())["capabilities"]["extensions"]["io.modelcontextprotocol/skills"]
        .is_object()
}

/// Loads each listed skill as a host does. Returns the addresses of the skills.
async fn load_all(client: &Client) -> Vec<String> {
    let listed = ask(client, "skills/list", json!({})).await.unwrap();
    let mut uris = Vec::new();
    for skill in listed["skills"].as_array().unwrap() {
        let got = ask(client, "skills/get", json!({ "uri": skill["uri"] }))
            .await
            .unwrap();
        assert_eq!(got["skill"], *skill);
        for file in skill["resources"].as_array().unwrap() {
            let read = ask(client, "resources/read", json!({ "uri": file["uri"] }))
                .await
                .unwrap();
            assert_eq!(file["size"], read["contents"][0]["text"].as_str().unwrap().len());
        }
        uris.push(skill["uri"].as_str().unwrap().to_owned());
    }
    uris
}

#[tokio::test]
async fn skills_of_all_servers_follow_the_rules_for_resources() {
    let node = start().await;
    let key = node
        .api
        .post("/api/v1/keys", &json!({ "name": "ada", "role": "user" }))
        .await
        .ok();
    // A right to all tools is none to resources.
    node.cli(&["access", "allow", "key:ada", "hr", "--tool", "*"])
        .await
        .ok();
    node.cli(&["access", "allow", "role:admin", "hr"]).await.ok();
    let of = |server: &str| [GREETING, REFUNDS].map(|uri| format!("troupe://{server}/{uri}"));
    for era in Era::BOTH {
        let admin = node.mcp("/mcp", era).await;
        assert!(has_skills(&admin));
        assert_eq!(load_all(&admin).await, [of("hr"), of("shop")].concat());

        let ada = mcp::connect(&node.url("/mcp"), key["key"].as_str(), era).await;
        assert_eq!(load_all(&ada).await, of("shop"));
        let refused = ask(&ada, "skills/get", json!({ "uri": of("hr")[0] }))
            .await
            .unwrap_err();
        assert!(refused.contains("denied"), "{refused}");
        let at_server = mcp::connect(&node.url("/mcp/servers/hr"), key["key"].as_str(), era).await;
        assert!(ask(&at_server, "skills/list", json!({})).await.is_err());
    }
}

#[tokio::test]
async fn a_virtual_server_offers_the_skills_whose_files_it_has() {
    let node = start().await;
    let file = |name: &str| json!({ "server": "shop", "kind": "resource", "name": name });
    let folder = json!({ "server": "shop", "kind": "resource_template", "name": "skill://refunds/{+path}" });
    for (items, expected) in [
        (json!([{ "server": "shop", "name": "refund" }]), vec![]),
        (json!([file(GREETING), file(REFUNDS)]), vec![GREETING]),
        (
            json!([file(REFUNDS), file("skill://refunds/examples/mail.md")]),
            vec![REFUNDS],
        ),
        (json!([folder]), vec![REFUNDS]),
    ] {
        node.api
            .put("/api/v1/virtual/desk", &json!({ "items": items }))
            .await
            .ok();
        let client = node.mcp("/mcp/virtual/desk", Era::Modern).await;
        assert_eq!(has_skills(&client), !expected.is_empty());
        assert_eq!(load_all(&client).await, expected);
        for uri in [GREETING, REFUNDS] {
            let got = ask(&client, "skills/get", json!({ "uri": uri })).await;
            assert_eq!(got.is_ok(), expected.contains(&uri), "{got:?}");
        }
    }
}
