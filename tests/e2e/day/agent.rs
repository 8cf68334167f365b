//! A real agent, run by `tests/clients/agents/main.py`, whose model makes the calls that the test dictates.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process_group};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use tokio::time::timeout;
use troupe_tests::parts::{self, CommandLine};

/// Only ends a hang.
const TURN_WITHIN: Duration = Duration::from_secs(180);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Client {
    ClaudeCode,
    Codex,
    GeminiCli,
}

impl Client {
    /// Its name for `troupe client add`.
    pub fn name(self) -> &'static str {
        match self {
            Self::ClaudeCode => "claude-code",
            Self::Codex => "codex",
            Self::GeminiCli => "gemini-cli",
        }
    }

    pub fn program(self) -> Option<CommandLine> {
        match self {
            Self::ClaudeCode => parts::claude_code(),
            Self::Codex => parts::codex(),
            Self::GeminiCli => parts::gemini_cli(),
        }
    }
}

/// What a request to the model says about MCP servers.
#[derive(Debug, Default, Deserialize)]
pub struct ModelRequest {
    /// Definitions by the names that the model sees.
    pub tools: BTreeMap<String, Value>,
    /// By entry of the client's configuration.
    pub instructions: BTreeMap<String, String>,
    /// The result of the latest call, in the form of the model's API.
    pub result: Value,
}

pub struct Agent {
    pub latest: ModelRequest,
    process: Child,
    requests: Lines<BufReader<ChildStdout>>,
    log: PathBuf,
}

impl Agent {
    /// Begins a conversation in the folder `work`, with the entries that are configured in `home` and these further ones.
    pub async fn start(client: Client, home: &Path, work: &Path, entries: &Value) -> Self {
        Self::start_with_variables(client, home, work, entries, &[]).await
    }

    /// Codex waits for the entries in `home` only as long as it does for a person.
    pub async fn start_codex_with_default_waits(home: &Path, work: &Path) -> Self {
        let variables = [("AGENT_DEFAULT_WAITS", "1")];
        Self::start_with_variables(Client::Codex, home, work, &json!({}), &variables).await
    }

    async fn start_with_variables(
        client: Client,
        home: &Path,
        work: &Path,
        entries: &Value,
        variables: &[(&str, &str)],
    ) -> Self {
        // Windows share their home.
        let log = home
            .join(work.file_name().expect("a folder's name"))
            .with_extension("log");
        let mut process = Command::new("python3")
            .envs(variables.iter().copied())
            .arg("-B")
            .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/clients/agents/main.py"))
            .arg(client.name())
            .arg(home)
            .arg(entries.to_string())
            .args(client.program().expect("the client is set up"))
            .current_dir(work)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(File::create(&log).expect("a log file"))
            .process_group(0)
            .spawn()
            .expect("Python starts");
        let requests = BufReader::new(process.stdout.take().expect("a pipe")).lines();
        let mut agent = Self {
            latest: ModelRequest::default(),
            process,
            requests,
            log,
        };
        agent.wait_for_request("the start").await;
        agent
    }

    /// Lets the model call a tool, and returns the result as the model gets it.
    pub async fn call(&mut self, entry: &str, tool: &str, arguments: &Value) -> Value {
        let line = format!(
            "{}\n",
            json!({ "entry": entry, "tool": tool, "arguments": arguments })
        );
        let calls = self.process.stdin.as_mut().expect("a pipe");
        calls.write_all(line.as_bytes()).await.expect("the agent runs");
        self.wait_for_request(&line).await;
        self.latest.result.clone()
    }

    /// Lets the model end the conversation.
    pub async fn finish(&mut self) {
        drop(self.process.stdin.take());
        let ended = timeout(TURN_WITHIN, self.process.wait()).await;
        let is_success = matches!(ended, Ok(Ok(status)) if status.success());
        assert!(is_success, "the agent ended with {ended:?}:\n{}", self.log());
    }

    async fn wait_for_request(&mut self, after: &str) {
        let Ok(Ok(Some(line))) = timeout(TURN_WITHIN, self.requests.next_line()).await else {
            panic!("the model got no request after {after}:\n{}", self.log());
        };
        self.latest = serde_json::from_str(&line).expect("a description of the request");
    }

    fn log(&self) -> String {
        std::fs::read_to_string(&self.log).expect("the log file")
    }
}

impl Drop for Agent {
    fn drop(&mut self) {
        let group = self.process.id().and_then(|id| Pid::from_raw(id.cast_signed()));
        if let Some(group) = group {
            let _ = kill_process_group(group, Signal::KILL);
        }
    }
}

/// The texts of a result, without the escapes of JSON that clients put into texts.
pub fn text(result: &Value) -> String {
    match result {
        Value::String(text) => text.replace("\\\"", "\""),
        Value::Array(items) => items.iter().map(text).collect::<Vec<_>>().join("\n"),
        Value::Object(fields) => fields.values().map(text).collect::<Vec<_>>().join("\n"),
        other => other.to_string(),
    }
}
