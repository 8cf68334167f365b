//! An MCP client by hand, which sends each request to a node of the test's choice.

use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::{Answer, Api, eventually};

pub const MODERN: &str = "2026-07-28";
pub const OWN_CALLS: &str = "/api/v1/me/calls";

/// A client of 2026-07-28.
#[derive(Clone)]
pub struct Caller {
    pub apis: Vec<Api>,
    pub key: String,
    path: &'static str,
    capabilities: Value,
}

impl Caller {
    pub fn new(apis: &[Api], key: &str) -> Self {
        Self {
            apis: apis.iter().map(|api| api.with_key(Some(key))).collect(),
            key: key.to_owned(),
            path: "/mcp",
            capabilities: json!({}),
        }
    }

    /// The same caller at another address.
    pub fn at(&self, path: &'static str) -> Self {
        Self { path, ..self.clone() }
    }

    /// The same caller with the Tasks extension.
    pub fn with_tasks(&self) -> Self {
        let capabilities = json!({ "extensions": { "io.modelcontextprotocol/tasks": {} } });
        Self {
            capabilities,
            ..self.clone()
        }
    }

    /// The same caller with forms.
    pub fn with_forms(&self) -> Self {
        let mut caller = self.clone();
        caller.capabilities["elicitation"] = json!({ "form": {} });
        caller
    }

    /// The response to a request.
    pub async fn ask(&self, node: usize, method: &str, params: Value) -> Value {
        let name = params["name"].as_str().or(params["taskId"].as_str());
        let request = self.apis[node]
            .request(Method::POST, self.path)
            .header("accept", "application/json, text/event-stream")
            .header("mcp-protocol-version", MODERN)
            .header("mcp-method", method)
            .header("mcp-name", name.unwrap());
        let message = modern_request(method, params, &self.capabilities);
        Answer::of(request.json(&message)).await.json()
    }

    pub async fn call(&self, node: usize, tool: &str, arguments: &Value) -> Value {
        let params = json!({ "name": tool, "arguments": arguments });
        self.ask(node, "tools/call", params).await
    }

    /// Makes a call that is answered early. Returns the ID of the call.
    pub async fn begin(&self, node: usize, tool: &str, arguments: &Value) -> String {
        running_id(&self.call(node, tool, arguments).await)
    }

    /// Repeats a call while it is still running, as a model does. Returns the last response.
    pub async fn finish(&self, node: usize, tool: &str, arguments: &Value) -> Value {
        eventually(
            &format!("the end of {tool} {arguments}"),
            SETTLED_WITHIN,
            async || {
                let response = self.call(node, tool, arguments).await;
                early_id(&response).is_none().then_some(response)
            },
        )
        .await
    }

    /// Waits until the caller's list has this call in this state. The list delivers no outcome.
    pub async fn wait_state(&self, node: usize, id: &str, state: &str) {
        eventually(&format!("call {id} {state}"), SETTLED_WITHIN, async || {
            let page = self.apis[node].try_get(OWN_CALLS).await?;
            let call = page["items"]
                .as_array()?
                .iter()
                .find(|call| call["long_call"] == id)?;
            (call["state"] == state).then_some(())
        })
        .await;
    }

    /// The state of a call.
    pub async fn state(&self, node: usize, id: &str) -> Value {
        let mut detail = self.apis[node].get(&format!("{OWN_CALLS}/{id}")).await.ok();
        detail["call"]["state"].take()
    }

    /// Calls `read_result` until the call is no longer running.
    pub async fn read(&self, node: usize, id: &str) -> Value {
        self.finish(node, "read_result", &json!({ "result": id })).await
    }
}

pub fn modern_request(method: &str, mut params: Value, capabilities: &Value) -> Value {
    params["_meta"] = json!({
        "io.modelcontextprotocol/protocolVersion": MODERN,
        "io.modelcontextprotocol/clientCapabilities": capabilities,
    });
    json!({ "jsonrpc": "2.0", "id": 1, "method": method, "params": params })
}

/// The arguments of a call that ends when the test releases it.
pub fn held(entry: &str) -> Value {
    json!({ "entry": entry, "held": true })
}

/// The first text of a response's result.
pub fn text(response: &Value) -> &str {
    response["result"]["content"][0]["text"]
        .as_str()
        .unwrap_or_default()
}

/// The ID of the call, if the response is an early answer.
fn early_id(response: &Value) -> Option<&str> {
    response["result"]["_meta"]["troupe/longCall"]["id"].as_str()
}

#[track_caller]
pub fn running_id(response: &Value) -> String {
    let id = early_id(response).unwrap_or_else(|| panic!("not an early answer: {response}"));
    id.to_owned()
}

/// The ID of the ended call whose result is out of date, if the response refers to one.
pub fn earlier_id(response: &Value) -> Option<&str> {
    response["result"]["_meta"]["troupe/earlierCall"]["id"].as_str()
}

pub fn is_unknown(response: &Value) -> bool {
    response.to_string().contains("outcome unknown")
}

#[track_caller]
pub fn assert_booked(response: &Value, entry: &str) {
    assert_eq!(text(response), format!("booked {entry}"), "{response}");
    assert_ne!(response["result"]["isError"], true, "{response}");
}

/// Asserts an error that contains these words, and nothing of the server's result.
#[track_caller]
pub fn assert_refused(response: &Value, words: &str) {
    let is_error = response["error"].is_object() || response["result"]["isError"] == true;
    let whole = response.to_string();
    assert!(
        is_error && whole.contains(words),
        "no error with {words:?}: {response}"
    );
    assert!(!whole.contains("booked"), "{response}");
}
