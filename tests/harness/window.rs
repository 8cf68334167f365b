//! A window of an agent: a real `troupe connect`, and a client of either generation that makes one request at a time.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use tokio::time::timeout;

use crate::binary;
use crate::cluster::SETTLED_WITHIN;
use crate::mcp::Era;
use crate::node::Node;

/// How a window is opened.
pub struct WindowOptions {
    /// The arguments of `troupe`.
    pub arguments: Vec<String>,
    pub era: Era,
    pub capabilities: Value,
    /// The project folder.
    pub root: PathBuf,
}

impl WindowOptions {
    /// A window at `/mcp` with the administrator's key, forms and roots.
    pub fn new(node: &Node, era: Era) -> Self {
        let url = node.url("");
        let arguments = ["connect", "--node", url.as_str(), "--key", node.key.as_str()];
        Self {
            arguments: arguments.map(str::to_owned).to_vec(),
            era,
            capabilities: json!({ "elicitation": { "form": {} }, "roots": { "listChanged": true } }),
            root: node.scratch(),
        }
    }

    /// Starts the command and greets the node.
    pub async fn open(self) -> Window {
        let mut command = Command::new(binary::path());
        command.args(&self.arguments).kill_on_drop(true);
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().expect("troupe starts");
        let mut window = Window {
            forms: Vec::new(),
            has_sent_roots: false,
            input: child.stdin.take().expect("it is piped"),
            output: BufReader::new(child.stdout.take().expect("it is piped")).lines(),
            child,
            options: self,
            request_id: 0,
            request_params: Value::Null,
        };
        window.greet().await;
        window
    }
}

/// An open window, which accepts every form. Dropping it kills the command.
pub struct Window {
    /// The messages of the forms that it has got.
    pub forms: Vec<String>,
    pub has_sent_roots: bool,
    child: Child,
    input: ChildStdin,
    output: Lines<BufReader<ChildStdout>>,
    options: WindowOptions,
    request_id: u64,
    request_params: Value,
}

impl Window {
    /// Opens a window with the options of [`WindowOptions::new`].
    pub async fn open(node: &Node, era: Era) -> Self {
        WindowOptions::new(node, era).open().await
    }

    /// The process ID of `troupe connect`.
    pub fn pid(&self) -> u32 {
        self.child.id().expect("the command runs")
    }

    /// Closes the command's input, as an agent does at its end, and waits for the exit.
    pub async fn close(mut self) {
        drop(self.input);
        let exit = timeout(SETTLED_WITHIN, self.child.wait()).await;
        assert!(exit.expect("the command ends").expect("its status").success());
    }

    /// Calls a tool, which must succeed, and returns the text of the result.
    pub async fn call(&mut self, tool: &str, arguments: Value) -> String {
        success_text(&self.try_call(tool, arguments).await)
    }

    /// Calls a tool and returns the response.
    pub async fn try_call(&mut self, tool: &str, arguments: Value) -> Value {
        self.begin_call(tool, arguments).await;
        self.read_response().await
    }

    /// Sends a call and does not wait for the response.
    pub async fn begin_call(&mut self, tool: &str, arguments: Value) {
        let params = json!({ "name": tool, "arguments": arguments });
        self.send_request("tools/call", params).await;
    }

    pub async fn cancel_call(&mut self) {
        let params = json!({ "requestId": self.request_id });
        self.notify("notifications/cancelled", params).await;
    }

    /// Answers questions until the last request has its final response.
    pub async fn read_response(&mut self) -> Value {
        loop {
            let message = self.read().await;
            if message["method"].is_string() {
                if let Some(id) = message.get("id") {
                    let result = self.answer(&message);
                    self.write(json!({ "id": id, "result": result })).await;
                }
            } else if message["id"] == self.request_id {
                if message["result"]["resultType"] != "input_required" {
                    return message;
                }
                self.repeat_with_answers(&message["result"]).await;
            }
        }
    }

    /// Whether the list of tools has this one.
    pub async fn lists_tool(&mut self, name: &str) -> bool {
        self.send_request("tools/list", json!({})).await;
        let response = self.read_response().await;
        let tools = response["result"]["tools"].as_array();
        let tools = tools.unwrap_or_else(|| panic!("no list: {response}"));
        tools.iter().any(|tool| tool["name"] == name)
    }

    /// Moves to another project folder, and says so.
    pub async fn change_root(&mut self, root: &Path) {
        self.options.root = root.to_owned();
        self.notify("notifications/roots/list_changed", json!({})).await;
    }

    async fn greet(&mut self) {
        if self.options.era == Era::Modern {
            self.send_request("server/discover", json!({})).await;
        } else {
            let params = json!({
                "protocolVersion": "2025-11-25",
                "capabilities": self.options.capabilities,
                "clientInfo": { "name": "window", "version": "1" },
            });
            self.send_request("initialize", params).await;
        }
        let greeting = self.read_response().await;
        assert!(greeting["result"].is_object(), "{greeting}");
        if self.options.era == Era::Legacy {
            self.notify("notifications/initialized", json!({})).await;
        }
    }

    fn answer(&mut self, question: &Value) -> Value {
        if question["method"] == "roots/list" {
            self.has_sent_roots = true;
            let uri = format!("file://{}", self.options.root.display());
            return json!({ "roots": [{ "uri": uri }] });
        }
        assert_eq!(question["method"], "elicitation/create", "{question}");
        let message = question["params"]["message"].as_str().expect("a message");
        self.forms.push(message.to_owned());
        json!({ "action": "accept", "content": { "sure": true } })
    }

    async fn repeat_with_answers(&mut self, result: &Value) {
        let mut params = self.request_params.take();
        params["requestState"] = result["requestState"].clone();
        params["inputResponses"] = json!({});
        for (name, question) in result["inputRequests"].as_object().into_iter().flatten() {
            params["inputResponses"][name] = self.answer(question);
        }
        self.send_request("tools/call", params).await;
    }

    async fn send_request(&mut self, method: &str, params: Value) {
        self.request_id += 1;
        self.request_params = self.add_metadata(params);
        let request = json!({ "id": self.request_id, "method": method, "params": self.request_params });
        self.write(request).await;
    }

    async fn notify(&mut self, method: &str, params: Value) {
        let params = self.add_metadata(params);
        self.write(json!({ "method": method, "params": params })).await;
    }

    fn add_metadata(&self, mut params: Value) -> Value {
        if self.options.era == Era::Modern {
            params["_meta"] = json!({
                "io.modelcontextprotocol/protocolVersion": "2026-07-28",
                "io.modelcontextprotocol/clientInfo": { "name": "window", "version": "1" },
                "io.modelcontextprotocol/clientCapabilities": self.options.capabilities,
            });
        }
        params
    }

    async fn write(&mut self, mut message: Value) {
        message["jsonrpc"] = json!("2.0");
        let line = format!("{message}\n");
        let written = self.input.write_all(line.as_bytes()).await;
        written.expect("the command reads");
    }

    async fn read(&mut self) -> Value {
        let line = timeout(SETTLED_WITHIN, self.output.next_line()).await;
        let line = line.unwrap_or_else(|_| panic!("no response to {}", self.request_params));
        let line = line.expect("text").expect("the command goes on");
        serde_json::from_str(&line).expect("a line of JSON")
    }
}

/// The text blocks of a successful call's response, joined by newlines.
#[track_caller]
pub fn success_text(response: &Value) -> String {
    assert_ne!(response["result"]["isError"], true, "{response}");
    let blocks = response["result"]["content"].as_array();
    let blocks = blocks.unwrap_or_else(|| panic!("no result: {response}"));
    let texts: Vec<&str> = blocks.iter().filter_map(|block| block["text"].as_str()).collect();
    texts.join("\n")
}
