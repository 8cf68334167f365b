//! The server `tests/servers/workbench.mjs`, its own account of events, and calls of its tools.

use serde_json::json;
use tempfile::TempDir;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::node::lasting_address;
use troupe_tests::parts::CommandLine;
use troupe_tests::window::Window;
use troupe_tests::{Node, ServerProcess, eventually, parts};

pub const PER_SESSION: &[&str] = &["--sharing", "per_session"];

pub struct Workbench {
    pub command: CommandLine,
    folder: TempDir,
}

impl Workbench {
    /// `None` if the test is skipped for lack of the server.
    pub fn new() -> Option<Self> {
        let mut command = parts::script("workbench")?;
        let folder = tempfile::tempdir().unwrap();
        command.push(folder.path().display().to_string());
        Some(Self { command, folder })
    }

    /// Registers the command as `own`, with `per_session`, and a URL as `web`, with default settings.
    pub async fn add_own_and_web(&self, node: &Node) -> ServerProcess {
        node.add_server_with("own", PER_SESSION, &self.command).await;
        serve_url(node, "web", &[], &self.command).await
    }

    pub fn count_event(&self, event: &str) -> usize {
        let events = std::fs::read_to_string(self.folder.path().join("events")).unwrap_or_default();
        events.lines().filter(|line| *line == event).count()
    }

    pub async fn wait_event(&self, event: &str) {
        let has_happened = async || (self.count_event(event) > 0).then_some(());
        eventually(event, SETTLED_WITHIN, has_happened).await;
    }

    /// Lets the calls with this job go on.
    pub fn release(&self, job: &str) {
        std::fs::write(self.folder.path().join(format!("{job}.go")), "").unwrap();
    }
}

/// Starts a command with a port as its last argument, and registers its URL.
pub async fn serve_url(node: &Node, name: &str, options: &[&str], command: &[String]) -> ServerProcess {
    let address = lasting_address();
    let mut command = command.to_vec();
    command.push(address.port().to_string());
    let server = ServerProcess::start(&command, &[]).await;
    let url = format!("http://{address}/mcp");
    let mut arguments = vec!["server", "add", name, "--url", &url];
    arguments.extend(options);
    node.cli(&arguments).await.ok();
    server
}

/// Adds an item. Returns all items, and the notice if there is one.
pub async fn add(window: &mut Window, server: &str, item: &str) -> String {
    window
        .call(&format!("{server}__add"), json!({ "item": item }))
        .await
}

/// Asserts that a result has these items and the notice of a lost process.
#[track_caller]
pub fn assert_told(result: &str, items: &str) {
    let expected = format!("{items}\nThe earlier process of this server has ended");
    assert!(result.starts_with(&expected), "{result}");
}
