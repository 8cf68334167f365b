//! Each kind of MCP client with each kind of MCP server: everything that works between them directly also works
//! through a node, even during a call.

#![allow(
    deprecated,
    reason = "sampling and logging are deprecated, and clients of all revisions use them"
)]

use std::fmt::Debug;
use std::sync::Mutex;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures::FutureExt;
use futures::future::join_all;
use rmcp::model::{
    CallToolRequest, CallToolRequestParams, GetPromptRequestParams, JsonObject, LoggingLevel,
    ReadResourceRequestParams, RequestMetaObject, SetLevelRequestParams,
};
use rmcp::service::{PeerRequestOptions, RunningService};
use rmcp::transport::TokioChildProcess;
use rmcp::{ClientServiceExt, RoleClient};
use serde_json::{Value, json};
use tokio::process::Command;
use tokio::time::{sleep, timeout};
use troupe_tests::conformance::Fixture;
use troupe_tests::mcp::{self, Era, Person};
use troupe_tests::{Node, binary};

const RESOURCE: &str = "test://static-text";
const PROMPT: &str = "test_simple_prompt";
const FIXTURE: &str = env!("CARGO_BIN_EXE_conformance-server");
/// Timeout of a request, on a busy machine.
const ANSWERED_WITHIN: Duration = Duration::from_secs(60);
/// A notification may arrive after the answer of its call.
const NOTIFIED_WITHIN: Duration = Duration::from_secs(30);
/// Interval at which log messages are fetched that arrive after the response of their call.
const FETCH_EVERY: Duration = Duration::from_millis(50);

/// A long call takes longer than its timeout, which each progress notification restarts. A step takes 200 ms.
const LONG_CALL_STEPS: u32 = 30;
const LONG_CALL_TIMEOUT_MS: u32 = 5_000;

/// A server with its eras and transport.
struct Server {
    name: &'static str,
    eras: &'static str,
    transport: Transport,
    process_per_capabilities: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum Transport {
    Stdio,
    StreamableHttp,
    Sse,
}

const fn server(name: &'static str, eras: &'static str, transport: Transport) -> Server {
    Server {
        name,
        eras,
        transport,
        process_per_capabilities: false,
    }
}

const OF_BOTH_ERAS: [Server; 4] = [
    server("stdio", "both", Transport::Stdio),
    Server {
        process_per_capabilities: true,
        ..server("processes", "both", Transport::Stdio)
    },
    server("http", "both", Transport::StreamableHttp),
    server("sse", "both", Transport::Sse),
];
const OF_ONE_ERA: [Server; 3] = [
    server("legacy-stdio", "legacy", Transport::Stdio),
    server("legacy-http", "legacy", Transport::StreamableHttp),
    server("modern-http", "modern", Transport::StreamableHttp),
];

/// The address or command at which a client reaches the server.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Entrance {
    AllServers,
    OneServer,
    VirtualServer,
    Sse,
    Connect,
    ConnectToOne,
}

const ENTRANCES: [Entrance; 6] = [
    Entrance::AllServers,
    Entrance::OneServer,
    Entrance::VirtualServer,
    Entrance::Sse,
    Entrance::Connect,
    Entrance::ConnectToOne,
];

const TOOLS: [&str; 9] = [
    "test_simple_text",
    "test_long_call",
    "test_elicitation",
    "test_sampling",
    "test_tool_with_progress",
    "test_tool_with_logging",
    "test_elicitation_with_logging",
    "test_wait_until_cancelled",
    "test_waits",
];

impl Server {
    /// Registers the server, and a virtual server that renames its tools.
    async fn start(&self, node: &Node) -> Option<Fixture> {
        let name = self.name;
        let (fixture, mut new) = match self.transport {
            Transport::Stdio => (
                None,
                json!({ "name": name, "command": FIXTURE, "args": [self.eras, "--stdio"] }),
            ),
            Transport::StreamableHttp => {
                let fixture = Fixture::start(FIXTURE, self.eras).await;
                let new = json!({ "name": name, "url": fixture.url });
                (Some(fixture), new)
            }
            Transport::Sse => {
                let fixture = Fixture::start_sse(FIXTURE, self.eras).await;
                let new = json!({ "name": name, "url": fixture.url, "transport": "sse" });
                (Some(fixture), new)
            }
        };
        if self.process_per_capabilities {
            new["process_per_capabilities"] = json!(true);
        } else if self.transport == Transport::Stdio && self.eras == "both" {
            // A shared process would use one era for all clients.
            new["stateless"] = json!(true);
        }
        new["tool_timeouts_ms"] = json!({ "test_long_call": LONG_CALL_TIMEOUT_MS });
        node.api.post("/api/v1/servers", &new).await.ok();
        node.wait_online(name).await;
        let tools = TOOLS.map(|tool| json!({ "server": name, "name": tool, "as": format!("chosen_{tool}") }));
        let mut items = Vec::from(tools);
        items.push(json!({ "kind": "resource", "server": name, "name": RESOURCE }));
        items.push(
            json!({ "kind": "prompt", "server": name, "name": PROMPT, "as": format!("chosen_{PROMPT}") }),
        );
        let path = format!("/api/v1/virtual/{name}");
        node.api.put(&path, &json!({ "items": items })).await.ok();
        fixture
    }

    /// Connects a client without the node.
    async fn connect(&self, url: &str, era: Era) -> Result<RunningService<RoleClient, Person>> {
        let person = Person::default();
        Ok(match self.transport {
            Transport::Stdio => {
                let mut command = Command::new(FIXTURE);
                command.args([self.eras, "--stdio"]);
                let transport = TokioChildProcess::new(command)?;
                person.serve_with_lifecycle(transport, era.lifecycle()).await?
            }
            Transport::StreamableHttp => mcp::connect_as(person, url, None, era).await?,
            Transport::Sse => mcp::connect_sse(person, url, "none", era).await?,
        })
    }

    /// The eras that clients and the server can use without the node.
    fn common_eras(&self) -> &'static [Era] {
        match (self.eras, self.transport) {
            ("modern", _) => &[Era::Modern],
            ("legacy", _) | (_, Transport::Sse) => &[Era::Legacy],
            _ => &Era::BOTH,
        }
    }

    /// The era in which the server handles a client of this era, if it supports both: that of the client. The fixture has
    /// tasks, so its shared process is modern, and legacy clients that answer questions get a second one.
    fn era_for(&self, client: Era) -> Option<Era> {
        (self.eras == "both" && self.transport != Transport::Sse).then_some(client)
    }
}

impl Entrance {
    /// The prefixes of the names of tools and prompts, and of the addresses of resources.
    fn prefixes(self, server: &str) -> (String, String) {
        match self {
            Self::AllServers | Self::Sse | Self::Connect => {
                (format!("{server}__"), format!("troupe://{server}/"))
            }
            Self::OneServer | Self::ConnectToOne => Default::default(),
            Self::VirtualServer => ("chosen_".to_owned(), String::new()),
        }
    }

    async fn connect(
        self,
        node: &Node,
        server: &str,
        era: Era,
    ) -> Result<RunningService<RoleClient, Person>> {
        let person = Person::default();
        let over_http =
            async |path: &str| mcp::connect_as(person.clone(), &node.url(path), Some(&node.key), era).await;
        let over_stdio = async |server: &[&str]| {
            let mut command = Command::new(binary::path());
            command.arg("connect").args(server).arg("--data").arg(node.data());
            let transport = TokioChildProcess::new(command).expect("troupe starts");
            let connecting = person.clone().serve_with_lifecycle(transport, era.lifecycle());
            connecting.await.map_err(Box::new)
        };
        Ok(match self {
            Self::AllServers => over_http("/mcp").await?,
            Self::OneServer => over_http(&format!("/mcp/servers/{server}")).await?,
            Self::VirtualServer => over_http(&format!("/mcp/virtual/{server}")).await?,
            Self::Sse => mcp::connect_sse(person.clone(), &node.url("/mcp/sse"), &node.key, era).await?,
            Self::Connect => over_stdio(&[]).await?,
            Self::ConnectToOne => over_stdio(&[server]).await?,
        })
    }
}

/// A client that is connected to a server through the node.
pub struct Cell {
    pub client: RunningService<RoleClient, Person>,
    pub era: Era,
    /// The era that Troupe must use with the server, if it supports both.
    pub server_era: Option<Era>,
    /// The prefix of the names of tools and prompts.
    pub name_prefix: String,
    /// The prefix of the addresses of resources.
    pub uri_prefix: String,
    /// Identifies this combination of client and server.
    pub name: String,
}

impl Cell {
    async fn open(node: &Node, server: &Server, entrance: Entrance, era: Era) -> Result<Self> {
        let name = format!("{} server, {entrance:?}, {era:?} client", server.name);
        let connecting = entrance.connect(node, server.name, era);
        let client = timeout(ANSWERED_WITHIN, connecting)
            .await
            .context("no answer")??;
        // The older HTTP transport exists only in the legacy era.
        let era = if entrance == Entrance::Sse {
            Era::Legacy
        } else {
            era
        };
        let (name_prefix, uri_prefix) = entrance.prefixes(server.name);
        Ok(Self {
            client,
            era,
            server_era: server.era_for(era),
            name_prefix,
            uri_prefix,
            name,
        })
    }

    fn call_of(&self, tool: &str, arguments: Value) -> CallToolRequestParams {
        let arguments: JsonObject = serde_json::from_value(arguments).expect("an object");
        let mut call =
            CallToolRequestParams::new(format!("{}{tool}", self.name_prefix)).with_arguments(arguments);
        if self.era == Era::Modern {
            let mut meta = RequestMetaObject::new();
            meta.set_log_level(LoggingLevel::Info);
            call.meta = Some(meta);
        }
        call
    }

    async fn call(&self, tool: &str, arguments: Value) -> Result<String> {
        let answer = self.client.call_tool(self.call_of(tool, arguments));
        let result = timeout(ANSWERED_WITHIN, answer).await.context("no answer")??;
        let text = mcp::text(&result);
        ensure!(result.is_error != Some(true), "{text}");
        Ok(text)
    }

    async fn lists_tools(&self) -> Result<()> {
        let listed = self.client.list_all_tools().await?;
        for tool in TOOLS {
            let name = format!("{}{tool}", self.name_prefix);
            ensure!(
                listed.iter().any(|listed| listed.name == name),
                "{name} is missing"
            );
        }
        Ok(())
    }

    async fn calls_a_tool(&self) -> Result<()> {
        let text = self.call("test_simple_text", json!({})).await?;
        ensure!(text == "This is a simple text response for testing.", "{text}");
        Ok(())
    }

    async fn reads_a_resource(&self) -> Result<()> {
        let uri = format!("{}{RESOURCE}", self.uri_prefix);
        let listed = self.client.list_all_resources().await?;
        ensure!(listed.iter().any(|listed| listed.uri == uri), "{uri} is missing");
        let reading = self.client.read_resource(ReadResourceRequestParams::new(&uri));
        let read = serde_json::to_value(reading.await?)?;
        ensure!(read["contents"][0]["uri"] == uri, "{read}");
        Ok(())
    }

    async fn gets_a_prompt(&self) -> Result<()> {
        let name = format!("{}{PROMPT}", self.name_prefix);
        let listed = self.client.list_all_prompts().await?;
        ensure!(
            listed.iter().any(|listed| listed.name == name),
            "{name} is missing"
        );
        let prompt = self.client.get_prompt(GetPromptRequestParams::new(&name)).await?;
        ensure!(prompt.messages.len() == 1, "{prompt:?}");
        Ok(())
    }

    async fn asks_the_user(&self) -> Result<()> {
        let text = self
            .call("test_elicitation", json!({ "message": "Who are you?" }))
            .await?;
        ensure!(text.contains("action=accept") && text.contains("ada"), "{text}");
        received(
            &self.client.service().asked,
            &["Who are you?".to_owned()],
            NOTIFIED_WITHIN,
        )
        .await
    }

    async fn asks_the_model(&self) -> Result<()> {
        let text = self
            .call("test_sampling", json!({ "prompt": "Capital of France?" }))
            .await?;
        ensure!(text == "LLM response: Paris", "{text}");
        Ok(())
    }

    async fn reports_progress(&self) -> Result<()> {
        self.call("test_tool_with_progress", json!({})).await?;
        received(
            &self.client.service().progress,
            &[0.0, 50.0, 100.0],
            NOTIFIED_WITHIN,
        )
        .await
    }

    async fn outlasts_the_timeout(&self) -> Result<()> {
        self.call("test_long_call", json!({ "steps": LONG_CALL_STEPS }))
            .await?;
        let steps: Vec<f64> = (1..=LONG_CALL_STEPS).map(f64::from).collect();
        received(&self.client.service().progress, &steps, NOTIFIED_WITHIN).await
    }

    async fn logs(&self) -> Result<()> {
        let server = self.client.peer_info().context("no description")?;
        ensure!(
            server.capabilities.logging.is_some(),
            "logging is not among the capabilities"
        );
        if self.era == Era::Legacy {
            self.client
                .set_level(SetLevelRequestParams::new(LoggingLevel::Info))
                .await?;
        }
        self.call("test_tool_with_logging", json!({})).await?;
        let expected = [
            "Tool execution completed",
            "Tool execution started",
            "Tool processing data",
        ];
        self.logged(&expected.map(str::to_owned)).await
    }

    /// Waits until the client has exactly these log messages. Servers may send them outside the stream of their call:
    /// messages that arrive after the response reach the client with its next call.
    async fn logged(&self, expected: &[String]) -> Result<()> {
        let started = Instant::now();
        loop {
            self.calls_a_tool().await?;
            let outcome = received(&self.client.service().logged, expected, FETCH_EVERY).await;
            if outcome.is_ok() || started.elapsed() >= NOTIFIED_WITHIN {
                return outcome;
            }
        }
    }

    async fn cancels_a_call(&self) -> Result<()> {
        let arguments = json!({ "name": self.name });
        let call = CallToolRequest::new(self.call_of("test_wait_until_cancelled", arguments.clone()));
        let call = self
            .client
            .send_cancellable_request(call.into(), PeerRequestOptions::no_options())
            .await?;
        let counted = async |expected: Value| -> Result<()> {
            loop {
                let counts = self.call("test_waits", arguments.clone()).await?;
                if serde_json::from_str::<Value>(&counts)? == expected {
                    return Ok(());
                }
                sleep(Duration::from_millis(10)).await;
            }
        };
        timeout(ANSWERED_WITHIN, counted(json!({ "waiting": 1, "cancelled": 0 })))
            .await
            .context("the call does not arrive")??;
        call.cancel(Some("enough".to_owned())).await?;
        timeout(ANSWERED_WITHIN, counted(json!({ "waiting": 0, "cancelled": 1 })))
            .await
            .context("the cancellation does not arrive")?
    }

    /// The user answers when both questions have arrived.
    async fn asks_and_logs_in_parallel_calls(&self) -> Result<()> {
        let person = self.client.service();
        person.forms_awaited.store(2, Ordering::Relaxed);
        let ask = async |question: &str| {
            let answer = self.call("test_elicitation_with_logging", json!({ "message": question }));
            answer.await.with_context(|| question.to_owned())
        };
        let answers = tokio::join!(ask("left"), ask("right"));
        person.forms_awaited.store(0, Ordering::Relaxed);
        for (answer, question) in [(answers.0?, "left"), (answers.1?, "right")] {
            ensure!(
                answer.starts_with(&format!("{question}: ada")),
                "{question}: {answer}"
            );
            let revision = self.server_era.map_or("", |era| match era {
                Era::Legacy => "2025-11-25",
                Era::Modern => "2026-07-28",
            });
            ensure!(answer.contains(revision), "served in another era: {answer}");
        }
        let logged = [
            "left: answered",
            "left: asking",
            "right: answered",
            "right: asking",
        ];
        self.logged(&logged.map(str::to_owned)).await
    }

    /// The features that fail, with the reasons.
    pub async fn failures(&self) -> Vec<String> {
        let checks = [
            ("tools", self.lists_tools().boxed_local()),
            ("call", self.calls_a_tool().boxed_local()),
            ("resource", self.reads_a_resource().boxed_local()),
            ("prompt", self.gets_a_prompt().boxed_local()),
            ("elicitation", self.asks_the_user().boxed_local()),
            ("sampling", self.asks_the_model().boxed_local()),
            ("progress", self.reports_progress().boxed_local()),
            ("logging", self.logs().boxed_local()),
            ("cancellation", self.cancels_a_call().boxed_local()),
            (
                "parallel calls",
                self.asks_and_logs_in_parallel_calls().boxed_local(),
            ),
        ];
        let mut failures = Vec::new();
        for (name, check) in checks {
            if let Err(error) = check.await {
                failures.push(format!("{}: {name}: {error:#}", self.name));
            }
            let person = self.client.service();
            for notes in [&person.asked, &person.logged] {
                notes.lock().unwrap().clear();
            }
            person.progress.lock().unwrap().clear();
        }
        failures
    }
}

/// Waits until exactly these notes were received, in any order.
async fn received<Note: Clone + Debug + PartialOrd>(
    notes: &Mutex<Vec<Note>>,
    expected: &[Note],
    within: Duration,
) -> Result<()> {
    let started = Instant::now();
    loop {
        let mut now = notes.lock().unwrap().clone();
        now.sort_by(|one, other| one.partial_cmp(other).expect("they have an order"));
        if now == expected {
            return Ok(());
        }
        ensure!(
            started.elapsed() < within,
            "received {now:?}, expected {expected:?}"
        );
        sleep(Duration::from_millis(5)).await;
    }
}

/// Uses one server as each client, one after the other: its calls belong to one client at a time.
async fn failures_at(node: &Node, server: &Server, fixture: Option<&Fixture>) -> Vec<String> {
    let mut failures = Vec::new();
    for era in server.common_eras() {
        let url = fixture.map_or("", |fixture| &fixture.url);
        let cell = Cell {
            client: server.connect(url, *era).await.expect("a server without a node"),
            era: *era,
            server_era: Some(*era),
            name_prefix: String::new(),
            uri_prefix: String::new(),
            name: format!("{} server without a node, {era:?} client", server.name),
        };
        failures.extend(cell.failures().await);
        let _ = cell.client.cancel().await;
    }
    for entrance in ENTRANCES {
        for era in Era::BOTH {
            // A former caller's cancelled call keeps a shared process's questions from another window for a minute.
            if server.transport == Transport::Stdio
                && matches!(entrance, Entrance::Connect | Entrance::ConnectToOne)
            {
                node.cli(&["server", "restart", server.name]).await.ok();
            }
            match Cell::open(node, server, entrance, era).await {
                Ok(cell) => {
                    failures.extend(cell.failures().await);
                    if entrance == Entrance::OneServer
                        && let Err(error) = cell.outlasts_the_timeout().await
                    {
                        failures.push(format!("{}: long call: {error:#}", cell.name));
                    }
                    let _ = cell.client.cancel().await;
                }
                Err(error) => {
                    let name = server.name;
                    failures.push(format!("{name} server, {entrance:?}, {era:?} client: {error:#}"));
                }
            }
        }
    }
    failures
}

#[tokio::test]
async fn every_client_uses_servers_of_both_eras() {
    every_client_uses(&OF_BOTH_ERAS).await;
}

#[tokio::test]
#[ignore = "make test-clients"]
async fn every_client_uses_servers_of_one_era() {
    every_client_uses(&OF_ONE_ERA).await;
}

async fn every_client_uses(servers: &[Server]) {
    let node = Node::start().await;
    let fixtures = join_all(servers.iter().map(|server| server.start(&node))).await;
    let used = servers.iter().zip(&fixtures);
    let used = used.map(|(server, fixture)| failures_at(&node, server, fixture.as_ref()));
    let failures = join_all(used).await;
    let failures = failures.concat();
    assert!(
        failures.is_empty(),
        "{} failures:\n{}",
        failures.len(),
        failures.join("\n")
    );
}
