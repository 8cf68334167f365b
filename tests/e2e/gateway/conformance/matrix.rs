//! What the fixture passes directly, it passes by every way in: registered by URL and as a stateless command, at each
//! entrance, for clients of both revisions. A shared command passes it in the generation that is chosen for it.

use serde_json::json;
use troupe_tests::conformance::Fixture;
use troupe_tests::node::free_address;
use troupe_tests::{Node, NodeOptions, ServerProcess, parts};

use super::{FIXTURE, LEGACY, MODERN, Revision, assert_failures, run};

const SERVER: &str = "fixture";

#[derive(Debug, Clone, Copy)]
enum Kind {
    Url,
    Command,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Entrance {
    OwnAddress,
    AllServers,
    VirtualServer,
    /// The suite runs one scenario or all. Its start costs more than the scenarios without a tool call, so they run here too.
    CallTool,
}

impl Kind {
    async fn register(self, node: &Node) -> Option<Fixture> {
        match self {
            Self::Url => Some(Fixture::start_at(node, SERVER, FIXTURE, "both").await),
            Self::Command => {
                let command = [FIXTURE, "both", "--stdio"].map(str::to_owned);
                node.add_server_with(SERVER, &["--stateless"], &command).await;
                None
            }
        }
    }
}

impl Entrance {
    /// The URL for the suite, and the relay behind it if the entrance changes names.
    async fn open(self, node: &Node) -> (String, Option<ServerProcess>) {
        match self {
            Self::OwnAddress => (node.url(&format!("/mcp/servers/{SERVER}")), None),
            Self::VirtualServer => {
                let whole = json!({ "items": [{ "server": SERVER, "name": "*" }] });
                node.api.put("/api/v1/virtual/whole", &whole).await.ok();
                (node.url("/mcp/virtual/whole"), None)
            }
            Self::AllServers => start_relay(node, "names").await,
            Self::CallTool => start_relay(node, "call_tool").await,
        }
    }

    /// The scenarios that cannot apply.
    fn inapplicable(self, revision: &Revision) -> &'static [&'static str] {
        if self == Self::CallTool && revision.name == MODERN.name {
            // Clients mirror arguments in headers as the schema of the called tool says, and that of `call_tool` names none.
            return &["http-custom-header-server-validation"];
        }
        &[]
    }
}

async fn start_relay(node: &Node, mode: &str) -> (String, Option<ServerProcess>) {
    let address = free_address();
    let relay = parts::conformance_relay(address.port(), &node.api.base, SERVER, mode);
    let relay = ServerProcess::start(&relay.expect("it needs only the suite's Node.js"), &[]).await;
    (format!("http://{address}/mcp"), Some(relay))
}

async fn passes(kind: Kind, entrance: Entrance) {
    let Some(suite) = parts::conformance() else { return };
    let node = NodeOptions::default().arguments(&["--open"]).start().await;
    let _fixture = kind.register(&node).await;
    let (url, _relay) = entrance.open(&node).await;
    for revision in [LEGACY, MODERN] {
        let report = run(&suite, &revision, &url).await;
        let what = format!("conformance {}, {kind:?} at {entrance:?}", revision.name);
        assert_failures(&what, &report, entrance.inapplicable(&revision));
    }
}

#[tokio::test]
async fn a_url_passes_at_its_own_address() {
    passes(Kind::Url, Entrance::OwnAddress).await;
}

#[tokio::test]
async fn a_url_passes_at_mcp() {
    passes(Kind::Url, Entrance::AllServers).await;
}

#[tokio::test]
async fn a_url_passes_at_a_virtual_server() {
    passes(Kind::Url, Entrance::VirtualServer).await;
}

#[tokio::test]
async fn a_url_passes_through_call_tool() {
    passes(Kind::Url, Entrance::CallTool).await;
}

#[tokio::test]
async fn a_command_passes_at_its_own_address() {
    passes(Kind::Command, Entrance::OwnAddress).await;
}

#[tokio::test]
async fn a_shared_command_passes_in_its_generation() {
    let Some(suite) = parts::conformance() else { return };
    let node = NodeOptions::default().arguments(&["--open"]).start().await;
    let command = [FIXTURE, "both", "--stdio"].map(str::to_owned);
    for (name, options, revision) in [
        ("default", &[][..], LEGACY),
        ("chosen", &["--generation", "modern"][..], MODERN),
    ] {
        node.add_server_with(name, options, &command).await;
        let report = run(&suite, &revision, &node.url(&format!("/mcp/servers/{name}"))).await;
        assert_failures(
            &format!("conformance {}, a shared command", revision.name),
            &report,
            &[],
        );
    }
}

#[tokio::test]
async fn a_command_passes_at_mcp() {
    passes(Kind::Command, Entrance::AllServers).await;
}

#[tokio::test]
async fn a_command_passes_at_a_virtual_server() {
    passes(Kind::Command, Entrance::VirtualServer).await;
}

#[tokio::test]
async fn a_command_passes_through_call_tool() {
    passes(Kind::Command, Entrance::CallTool).await;
}
