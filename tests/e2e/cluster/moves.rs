//! Servers that move to another node while clients call them, list their tools, or connect through the node that has stopped.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::AsyncWriteExt;
use tokio::process::Command;
use troupe_tests::api::Api;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::journal::folder_in_memory;
use troupe_tests::{Answer, Cluster, ClusterOptions, binary, eventually, process};

/// Longer than a busy machine needs.
const DRAIN_TIMEOUT_MS: &str = "60000";
/// Only ends a hang.
const STOPPED_WITHIN: Duration = Duration::from_secs(120);

/// `act` and `look` write a line to the file `log` beside the script, and answer with the process ID once `log.go` exists.
/// `look` only reads.
const SCRIPT: &str = r#"
say() { printf '%s\n' "{\"jsonrpc\":\"2.0\",\"id\":$id,$1}"; }
answer() {
  echo "$1" >> "$log"
  while [ ! -e "$log.go" ]; do sleep 0.1; done
  say "\"result\":{\"content\":[{\"type\":\"text\",\"text\":\"$$\"}]}"
}
log=${0%/*}/log
while IFS= read -r line; do
  id=${line#*\"id\":}; id=${id%%,*}
  case $line in
    *'"method":"notifications/'*) ;;
    *'"method":"initialize"'*) say '"result":{"protocolVersion":"2025-11-25","capabilities":{"tools":{}},"serverInfo":{"name":"gate","version":"1"}}' ;;
    *'"method":"tools/list"'*) say '"result":{"tools":[{"name":"act","inputSchema":{"type":"object"}},{"name":"look","inputSchema":{"type":"object"},"annotations":{"readOnlyHint":true}}]}' ;;
    *'"name":"act"'*) answer act ;;
    *'"name":"look"'*) answer look ;;
    *'"method":"ping"'*) say '"result":{}' ;;
    *) say '"error":{"code":-32601,"message":"Method not found"}' ;;
  esac
done
"#;

/// The server `gate`, which answers calls when the test says so.
struct Gate {
    folder: TempDir,
}

impl Gate {
    async fn register(cluster: &Cluster) -> Self {
        let folder = folder_in_memory();
        let gate = Self { folder };
        let script = gate.folder.path().join("gate.sh");
        std::fs::write(&script, SCRIPT).expect("a script");
        let command = ["sh".to_owned(), text_of(&script)];
        cluster.nodes[0].add_server("gate", &command).await;
        for node in &cluster.nodes {
            node.wait_online("gate").await;
        }
        gate
    }

    fn log(&self) -> PathBuf {
        self.folder.path().join("log")
    }

    /// How often a tool was called.
    fn calls(&self, tool: &str) -> usize {
        let log = std::fs::read_to_string(self.log()).unwrap_or_default();
        log.lines().filter(|line| *line == tool).count()
    }

    async fn wait_calls(&self, tool: &str, calls: usize) {
        let called = async || (self.calls(tool) == calls).then_some(());
        eventually(&format!("{calls} calls of {tool}"), SETTLED_WITHIN, called).await;
    }

    /// Lets all calls finish.
    fn open(&self) {
        std::fs::write(self.folder.path().join("log.go"), "").expect("a file");
    }
}

fn text_of(path: &Path) -> String {
    path.display().to_string()
}

/// Calls a tool of the gate through this node; returns the ID of the process that answered.
async fn call(api: &Api, tool: &str) -> String {
    let path = format!("/api/v1/servers/gate/tools/{tool}/call");
    let answer = api.post(&path, &json!({ "arguments": {} })).await.ok();
    let text = answer["result"]["content"][0]["text"].as_str();
    text.unwrap_or_else(|| panic!("{answer:#}")).to_owned()
}

/// A request for the tools of all servers by a client without a session.
fn list_request() -> Value {
    let meta = json!({
        "io.modelcontextprotocol/protocolVersion": "2026-07-28",
        "io.modelcontextprotocol/clientCapabilities": {},
    });
    json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/list", "params": { "_meta": meta } })
}

/// Whether this node lists the tools of the gate.
async fn lists_gate(api: &Api) -> bool {
    let request = api
        .request(Method::POST, "/mcp")
        .json(&list_request())
        .header("accept", "application/json, text/event-stream")
        .header("mcp-protocol-version", "2026-07-28")
        .header("mcp-method", "tools/list");
    let listed = Answer::of(request).await.ok();
    listed["result"]["tools"].to_string().contains("gate__look")
}

/// What `troupe connect` prints for a list request, with the data folder of a node that is down.
async fn list_by_command(data: &Path) -> String {
    let mut command = Command::new(binary::path());
    command.args(["connect", "--data"]).arg(data).kill_on_drop(true);
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = command.spawn().expect("the command starts");
    let mut input = child.stdin.take().expect("its input");
    let line = format!("{}\n", list_request());
    input.write_all(line.as_bytes()).await.expect("it reads");
    drop(input); // the command ends after its answer
    let ended = tokio::time::timeout(SETTLED_WITHIN, child.wait_with_output()).await;
    let output = ended.expect("the command ends").expect("its output");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Waits until a node has stored where the others listen for clients.
async fn wait_members_stored(cluster: &Cluster, node: usize) {
    let file = cluster.nodes[node].data().join("members.json");
    let others = cluster
        .nodes
        .iter()
        .enumerate()
        .filter(|(other, _)| *other != node);
    let others: Vec<String> = others.map(|(_, other)| other.listen.to_string()).collect();
    eventually("the addresses of the other nodes", SETTLED_WITHIN, async || {
        let stored = std::fs::read_to_string(&file).ok()?;
        others.iter().all(|other| stored.contains(other)).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_planned_stop_finishes_running_calls_and_new_calls_wait() {
    let options = ClusterOptions::default().environment("TROUPE_CLUSTER_DRAIN_TIMEOUT_MS", DRAIN_TIMEOUT_MS);
    let mut cluster = options.start(3).await;
    let gate = Gate::register(&cluster).await;
    let owner = cluster.owner("gate.sh").await;
    wait_members_stored(&cluster, owner).await;
    let caller = &cluster.nodes[(owner + 1) % 3].api;
    let other = &cluster.nodes[(owner + 2) % 3].api;
    let stopping = async {
        gate.wait_calls("act", 1).await;
        process::signal(cluster.nodes[owner].pid(), "TERM");
        let is_waiting = async || {
            let log = cluster.nodes[owner].log();
            log.contains("waiting for the running calls").then_some(())
        };
        eventually("the node waits for the call", SETTLED_WITHIN, is_waiting).await;
        let (new, ()) = tokio::join!(call(other, "act"), async { gate.open() });
        new
    };
    let (running, new) = tokio::join!(call(caller, "act"), stopping);
    assert_ne!(running, new, "the next process executes the new call");
    assert_eq!(gate.calls("act"), 2, "each call was executed once");
    let code = cluster.nodes[owner].wait_exit(STOPPED_WITHIN).await;
    assert_eq!(code, Some(0), "an orderly stop");

    let listed = list_by_command(&cluster.nodes[owner].data()).await;
    assert!(listed.contains("find_tools"), "{listed}");
}

#[tokio::test]
async fn after_the_loss_of_a_node_read_only_calls_are_repeated_and_tools_stay_listed() {
    let mut cluster = Cluster::start(3).await;
    let gate = Gate::register(&cluster).await;
    let owner = cluster.owner("gate.sh").await;
    wait_members_stored(&cluster, owner).await;
    let caller = cluster.nodes[(owner + 1) % 3].api.clone();
    eventually("the tools are listed", SETTLED_WITHIN, async || {
        lists_gate(&caller).await.then_some(())
    })
    .await;
    let killing = async {
        gate.wait_calls("look", 1).await;
        cluster.kill(owner).await;
        eventually("the call is repeated", SETTLED_WITHIN, async || {
            assert!(
                lists_gate(&caller).await,
                "the tools of the moving server are missing"
            );
            (gate.calls("look") >= 2).then_some(())
        })
        .await;
        gate.open();
    };
    let ((), _process) = tokio::join!(killing, call(&caller, "look"));
    assert_eq!(gate.calls("look"), 2, "repeated once");

    let listed = list_by_command(&cluster.nodes[owner].data()).await;
    assert!(listed.contains("find_tools"), "{listed}");
}
