//! `troupe connect`, with which clients that start a command reach the node.

mod window;

use std::process::Stdio;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use troupe_tests::{Node, binary, parts};

const SOON: Duration = Duration::from_secs(60);

fn connect(node: &Node, server: &[&str]) -> Command {
    let mut command = Command::new(binary::path());
    command.arg("connect").args(server).arg("--data").arg(node.data());
    command.kill_on_drop(true);
    command
}

/// A client that writes lines and reads lines.
struct Bare {
    child: Child,
    input: Option<ChildStdin>,
    output: Lines<BufReader<ChildStdout>>,
}

impl Bare {
    fn start(mut command: Command) -> Self {
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let input = child.stdin.take();
        let output = BufReader::new(child.stdout.take().unwrap()).lines();
        Self { child, input, output }
    }

    async fn write(&mut self, line: &str) {
        let input = self.input.as_mut().unwrap();
        input.write_all(format!("{line}\n").as_bytes()).await.unwrap();
    }

    /// The answer to this id; what else comes before it is passed over.
    async fn answer_to(&mut self, id: u64) -> Value {
        let found = async {
            loop {
                let line = self.output.next_line().await.unwrap();
                let message: Value = serde_json::from_str(&line.expect("the command goes on")).unwrap();
                if message["id"] == id {
                    return message;
                }
            }
        };
        tokio::time::timeout(SOON, found).await.expect("an answer")
    }

    async fn ask(&mut self, id: u64, method: &str, params: Value) -> Value {
        let request = json!({ "jsonrpc": "2.0", "id": id, "method": method, "params": params });
        self.write(&request.to_string()).await;
        self.answer_to(id).await
    }
}

fn modern(mut params: Value) -> Value {
    params["_meta"] = json!({
        "io.modelcontextprotocol/protocolVersion": "2026-07-28",
        "io.modelcontextprotocol/clientInfo": { "name": "bare", "version": "1" },
        "io.modelcontextprotocol/clientCapabilities": {},
    });
    params
}

#[tokio::test]
async fn a_client_survives_a_restart_of_its_node() {
    let Some(time) = parts::time() else { return };
    let mut node = Node::start().await;
    node.add_server("time", &time).await;
    let mut client = Bare::start(connect(&node, &["time"]));
    let hello = json!({ "protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": { "name": "bare", "version": "1" } });
    let begun = client.ask(1, "initialize", hello).await;
    assert_eq!(begun["result"]["protocolVersion"], "2025-11-25", "{begun}");
    client
        .write(r#"{"jsonrpc":"2.0","method":"notifications/initialized"}"#)
        .await;
    let call = json!({ "name": "get_current_time", "arguments": { "timezone": "Asia/Tokyo" } });
    let before = client.ask(2, "tools/call", call.clone()).await;
    assert!(before.to_string().contains("+09:00"), "{before}");

    node.kill().await;
    let request = json!({ "jsonrpc": "2.0", "id": 3, "method": "tools/call", "params": call });
    client.write(&request.to_string()).await; // the node is not running yet
    node.start_again().await;
    let after = client.answer_to(3).await;
    assert!(after.to_string().contains("+09:00"), "{after}");
}

#[tokio::test]
async fn invalid_lines_are_answered_and_open_calls_finish() {
    let Some(everything) = parts::everything() else {
        return;
    };
    let node = Node::start().await;
    node.add_server("everything", &everything).await;
    let mut client = Bare::start(connect(&node, &["everything"]));
    client.write("not a message").await;
    client
        .write(r#"{"jsonrpc":"2.0","id":1,"method":"tools/list","params":7}"#)
        .await;
    let refused = client.answer_to(1).await;
    assert!(refused["error"]["code"].is_i64(), "{refused}");
    let unknown = client
        .ask(2, "tools/call", modern(json!({ "name": "no_such_tool" })))
        .await;
    assert!(unknown.to_string().contains("no_such_tool"), "{unknown}");

    let echo = modern(json!({ "name": "echo", "arguments": { "message": "grüße\nzwei" } }));
    let request = json!({ "jsonrpc": "2.0", "id": 3, "method": "tools/call", "params": echo });
    client.write(&request.to_string()).await;
    client.input = None; // the client closes its end; the answer comes all the same
    let answer = client.answer_to(3).await;
    assert!(answer.to_string().contains("grüße\\nzwei"), "{answer}");
    let ended = tokio::time::timeout(SOON, client.child.wait()).await;
    assert!(ended.expect("the command ends").unwrap().success());
}

#[tokio::test]
async fn a_server_that_is_not_registered_is_named_in_the_answer() {
    let node = Node::start().await;
    let mut client = Bare::start(connect(&node, &["unknown"]));
    let answer = client.ask(1, "tools/list", modern(json!({}))).await;
    assert!(answer["error"].to_string().contains("unknown"), "{answer}");
}

#[tokio::test]
async fn a_disabled_server_is_reported_as_disabled() {
    let node = Node::start().await;
    let add = ["server", "add", "shop", "--disabled", "--", "true"];
    node.cli(&add).await.ok();
    let mut client = Bare::start(connect(&node, &["shop"]));
    let answer = client.ask(1, "tools/list", modern(json!({}))).await;
    assert_eq!(answer["error"]["data"]["code"], "T2007", "{answer}");
    assert!(
        answer["error"].to_string().contains("server shop is disabled"),
        "{answer}"
    );
}

/// What the command writes to standard error first.
async fn first_note(mut command: Command) -> String {
    command.stdin(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    let mut notes = BufReader::new(child.stderr.take().unwrap()).lines();
    let note = tokio::time::timeout(SOON, notes.next_line()).await;
    note.expect("a note at once")
        .unwrap()
        .expect("the command goes on")
}

#[tokio::test]
async fn a_missing_node_and_a_wrong_scheme_are_reported_at_once() {
    let folder = tempfile::tempdir().unwrap();
    let to = |target: &[&str]| {
        let mut command = Command::new(binary::path());
        command.arg("connect").args(target).kill_on_drop(true);
        command
    };
    let data = folder.path().display().to_string();
    let said = first_note(to(&["--data", &data])).await;
    assert!(said.starts_with("troupe: waiting for a node"), "{said}");
    assert!(said.contains(&data), "{said}");

    let address = troupe_tests::node::free_address();
    let said = first_note(to(&["--node", &format!("http://{address}")])).await;
    assert!(said.starts_with("troupe: waiting for a node"), "{said}");
    assert!(said.contains(&address.to_string()), "{said}");

    let node = Node::start().await;
    let https = format!("https://{}", node.listen);
    let said = first_note(to(&["--node", &https])).await;
    assert!(said.contains("does not use TLS"), "{said}");
    let status = troupe_tests::cli::run(folder.path(), &["status", "--node", &https]).await;
    assert_eq!(status.code, Some(3));
    assert!(status.stderr.contains("does not use TLS"), "{status:?}");
}

#[tokio::test]
async fn a_client_reaches_the_node_with_the_entry_that_client_add_writes() {
    let node = Node::start().await;
    let home = tempfile::tempdir().unwrap();
    let client = async |arguments: &[&str]| {
        let mut command = Command::new(binary::path());
        command.arg("client").args(arguments).arg("--json").arg("--data");
        command.arg(node.data()).env("HOME", home.path());
        let printed = command.env_remove("XDG_CONFIG_HOME").output().await.unwrap();
        assert!(printed.status.success(), "{printed:?}");
        serde_json::from_slice::<Value>(&printed.stdout).unwrap()
    };
    let file = home.path().join(".cursor/mcp.json");
    assert_eq!(client(&["add", "cursor"]).await["change"], "added");
    let settings: Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    let entry = &settings["mcpServers"]["troupe"];

    // Desktop programs have neither the shell's PATH nor its working directory.
    let mut command = Command::new(entry["command"].as_str().unwrap());
    let arguments = entry["args"].as_array().unwrap();
    command.args(arguments.iter().map(|argument| argument.as_str().unwrap()));
    command.env_clear().current_dir("/").kill_on_drop(true);
    let mut started = Bare::start(command);
    let tools = started.ask(1, "tools/list", modern(json!({}))).await;
    assert!(tools.to_string().contains("find_tools"), "{tools}");

    let listed = client(&["list"]).await;
    let cursor = listed
        .as_array()
        .unwrap()
        .iter()
        .find(|listed| listed["client"] == "cursor");
    assert_eq!(cursor.unwrap()["entries"], json!(["troupe"]));
    assert_eq!(client(&["remove", "cursor"]).await["change"], "removed");
    let settings: Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    assert_eq!(settings, json!({ "mcpServers": {} }));
}

#[tokio::test]
async fn lines_that_follow_initialize_at_once_are_in_its_session() {
    let node = Node::start().await;
    let mut client = Bare::start(connect(&node, &[]));
    let params = json!({ "protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": { "name": "pipe", "version": "1" } });
    let lines = [
        json!({ "jsonrpc": "2.0", "id": 1, "method": "initialize", "params": params }),
        json!({ "jsonrpc": "2.0", "method": "notifications/initialized" }),
        json!({ "jsonrpc": "2.0", "id": 2, "method": "tools/list" }),
    ];
    client.write(&lines.map(|line| line.to_string()).join("\n")).await;
    let listed = client.answer_to(2).await;
    assert!(listed["result"]["tools"].is_array(), "{listed}");
}

/// A home folder with the files of clients.
struct Home {
    folder: tempfile::TempDir,
    data: std::path::PathBuf,
}

impl Home {
    fn new(node: &Node) -> Self {
        Self {
            folder: tempfile::tempdir().unwrap(),
            data: node.data().to_owned(),
        }
    }

    /// Runs `troupe client` for Cursor; returns whether it succeeded, and its notes.
    async fn try_cursor(&self, verb: &str, flags: &[&str]) -> (bool, String) {
        let mut command = Command::new(binary::path());
        command.args(["client", verb, "cursor"]).args(flags);
        command
            .arg("--data")
            .arg(&self.data)
            .current_dir(self.folder.path());
        command
            .env("HOME", self.folder.path())
            .env_remove("XDG_CONFIG_HOME");
        let printed = command.output().await.unwrap();
        (
            printed.status.success(),
            String::from_utf8(printed.stderr).unwrap(),
        )
    }

    async fn cursor(&self, verb: &str, flags: &[&str]) -> String {
        let (has_succeeded, notes) = self.try_cursor(verb, flags).await;
        assert!(has_succeeded, "{notes}");
        notes
    }

    fn file(&self) -> String {
        std::fs::read_to_string(self.folder.path().join(".cursor/mcp.json")).unwrap()
    }
}

/// The keys with the role `user`.
async fn user_keys(node: &Node) -> Vec<Value> {
    let listed = node.api.get("/api/v1/keys").await.ok();
    let mut keys = listed["items"].as_array().unwrap().clone();
    keys.retain(|key| key["role"] == "user");
    keys
}

#[tokio::test]
async fn a_client_has_one_key_of_its_own_until_it_is_removed() {
    let node = Node::start().await;
    let home = Home::new(&node);
    home.cursor("add", &["--dry-run"]).await;
    assert!(user_keys(&node).await.is_empty());

    home.cursor("add", &["--project"]).await;
    let file = home.file();
    home.cursor("add", &["--project"]).await;
    assert_eq!(home.file(), file);
    let keys = user_keys(&node).await;
    assert_eq!((keys.len(), &keys[0]["name"]), (1, &json!("cursor")));
    let fit = json!({ "name_length_max": 51, "usable_tools_only": true, "dropped_arguments": [], "hides_unused_document_tools": true });
    assert_eq!(keys[0]["client"], fit);
    let id = keys[0]["id"].as_str().unwrap();
    assert!(file.contains(id) && !file.contains("trp_"), "{file}");

    // The key shares the administrator's data.
    let path = node.data().join(format!("client-{id}.key"));
    let api = node.api.with_key(Some(&std::fs::read_to_string(&path).unwrap()));
    let conversation = node.api.post("/api/v1/conversations", &json!({})).await.json();
    let conversation = conversation["id"].as_str().unwrap();
    api.get(&format!("/api/v1/conversations/{conversation}"))
        .await
        .ok();

    let mut client = Bare::start(connect(&node, &["--client-key", id]));
    let listed = client.ask(1, "tools/list", modern(json!({}))).await.to_string();
    assert!(
        listed.contains("run_script") && !listed.contains("list_documents"),
        "{listed}"
    );
    node.cli(&[
        "document",
        "add",
        concat!(env!("CARGO_MANIFEST_DIR"), "/README.md"),
    ])
    .await
    .ok();
    assert!(
        client
            .ask(2, "tools/list", modern(json!({})))
            .await
            .to_string()
            .contains("list_documents")
    );

    // `troupe connect` uses this key, and not the administrator's.
    node.cli(&["key", "revoke", "cursor"]).await.ok();
    let mut client = Bare::start(connect(&node, &["--client-key", id]));
    let refused = client.ask(1, "tools/list", modern(json!({}))).await;
    assert!(refused["error"].is_object(), "{refused}");
    assert!(!home.cursor("add", &[]).await.contains("different keys"));
    assert!(!path.exists() && !home.file().contains(id));

    let notes = home.cursor("add", &["--name", "second"]).await;
    assert!(notes.contains("different keys"), "{notes}");
    home.cursor("remove", &[]).await;
    let keys = user_keys(&node).await;
    assert_eq!((keys.len(), &keys[0]["name"]), (1, &json!("cursor-2")));

    // The keys of one user share what they have read.
    home.cursor("remove", &["--name", "second"]).await;
    node.cli(&["user", "add", "ada"]).await.ok();
    for name in ["one", "two"] {
        let key = node.cli(&["key", "add", name, "--user", "ada"]).await.ok();
        let notes = home.cursor("add", &["--name", name, "--key", key.trim()]).await;
        assert!(!notes.contains("different keys"), "{notes}");
    }
}

#[tokio::test]
async fn no_entry_gets_the_administrator_key_and_a_given_key_stays() {
    let mut node = Node::start().await;
    let home = Home::new(&node);
    let file = home.folder.path().join(".cursor/mcp.json");
    node.kill().await;
    let (has_succeeded, said) = home.try_cursor("add", &[]).await;
    assert!(!has_succeeded && said.contains("only a running node"), "{said}");
    assert!(!file.exists());
    node.start_again().await;

    // An entry without a key reads the administrator's.
    let keyless = json!({ "command": "troupe", "args": ["connect", "--data", node.data()] });
    std::fs::create_dir_all(file.parent().unwrap()).unwrap();
    std::fs::write(&file, json!({ "mcpServers": { "troupe": keyless } }).to_string()).unwrap();
    home.cursor("add", &[]).await;
    let keys = user_keys(&node).await;
    assert!(home.file().contains(keys[0]["id"].as_str().unwrap()));

    let add = [
        "key",
        "add",
        "n8n",
        "--drop-argument=toolCallId",
        "--name-length-max=40",
    ];
    let key = node.cli(&add).await.ok();
    assert!(
        node.cli(&["key", "list"])
            .await
            .ok()
            .contains("names up to 40, drops toolCallId")
    );
    let refused = node.cli(&["key", "add", "short", "--name-length-max=31"]).await;
    assert!(refused.failed().contains("32 to 128"));
    home.cursor("add", &["--key", key.trim()]).await;
    home.cursor("add", &[]).await;
    assert!(home.file().contains(key.trim()));
    home.cursor("remove", &[]).await;

    let other = json!({ "mcpServers": { "troupe": { "command": "other" } } });
    std::fs::write(home.folder.path().join(".cursor/mcp.json"), other.to_string()).unwrap();
    assert!(!home.try_cursor("add", &[]).await.0);
    assert_eq!(user_keys(&node).await.len(), 1);
}

#[tokio::test]
async fn client_list_names_an_entry_whose_server_was_renamed() {
    let node = Node::start().await;
    let Some(studio) = parts::script("studio") else {
        return;
    };
    node.add_server_with("studio", &[], &studio).await;
    let home = tempfile::tempdir().unwrap();
    let troupe = async |line: &str| {
        let mut command = Command::new(binary::path());
        command.args(line.split(' ')).arg("--data").arg(node.data());
        let printed = command
            .env_clear()
            .env("HOME", home.path())
            .output()
            .await
            .unwrap();
        assert!(printed.status.success(), "{printed:?}");
        String::from_utf8(printed.stdout).unwrap()
    };
    troupe("client add cursor --server studio").await;
    let healthy = troupe("client list").await;

    troupe("server rename studio office").await;
    let remedy = "client add cursor --name troupe-studio --server";
    let listed = troupe("client list").await;
    assert!(listed.contains(remedy) && !healthy.contains(remedy), "{listed}");
    troupe(&format!("{remedy} office")).await;
    assert_eq!(troupe("client list").await, healthy);
}
