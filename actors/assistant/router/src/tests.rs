#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;

use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use parking_lot::Mutex;
use serde_json::json;
use serde_json::value::to_raw_value;
use tokio::sync::broadcast;
use tokio_stream::wrappers::BroadcastStream;
use troupe_protocol::access::Principal;
use troupe_protocol::mcp::{Descriptor, ListKind, ToolDescriptor};
use troupe_protocol::server::ServerName;

use super::actor::READ_BACKOFF;
use super::sources::{LiveServer, ToolChange};
use super::*;
use troupe_multimodal::embedding::OwnModel;
use troupe_multimodal::pool::ModelPool;
use troupe_runtime::testkit::{PATIENCE, eventually, start};
use troupe_runtime::{Deadline, SystemConfig};

/// Servers that come and go as a test says.
struct Servers {
    tools: Mutex<BTreeMap<ServerName, Vec<ToolDescriptor>>>,
    changes: broadcast::Sender<ToolChange>,
}

impl Servers {
    fn set(&self, server: &str, tools: &[(&str, &str)]) {
        let tool = |(name, description): &(&str, &str)| {
            let schema = json!({"type": "object", "properties": {"timezone": {"type": "string"}}});
            let raw = to_raw_value(&json!({"name": name, "description": description, "inputSchema": schema}))
                .unwrap();
            Descriptor::read(ListKind::Tools, &raw).unwrap()
        };
        let name: ServerName = server.parse().unwrap();
        self.tools
            .lock()
            .insert(name.clone(), tools.iter().map(tool).collect());
        let _ = self.changes.send(ToolChange::Servers);
        let _ = self.changes.send(ToolChange::Tools(name));
    }

    fn remove(&self, server: &str) {
        self.tools.lock().retain(|name, _| name.as_str() != server);
        let _ = self.changes.send(ToolChange::Servers);
    }
}

impl ToolSource for Servers {
    fn live(&self) -> Vec<LiveServer> {
        let tools = self.tools.lock();
        tools
            .keys()
            .map(|name| LiveServer {
                name: name.clone(),
                description: String::new(),
                is_connected: !name.as_str().starts_with("idle"),
            })
            .collect()
    }

    fn is_registered(&self, server: &ServerName) -> bool {
        self.tools.lock().contains_key(server)
    }

    fn has_personal_accounts(&self, server: &ServerName) -> bool {
        server.as_str().ends_with("personal")
    }

    fn tools<'a>(
        &'a self,
        server: &'a ServerName,
        _: Deadline,
    ) -> BoxFuture<'a, Result<Arc<Vec<ToolDescriptor>>, String>> {
        let tools = self.tools.lock().get(server).cloned();
        Box::pin(async move { tools.map(Arc::new).ok_or_else(|| "gone".to_owned()) })
    }

    fn changes(&self) -> BoxStream<'static, ToolChange> {
        BroadcastStream::new(self.changes.subscribe())
            .filter_map(|change| async { change.ok() })
            .boxed()
    }
}

fn services_without_storage() -> (Arc<Servers>, RouterServices) {
    let (changes, _) = broadcast::channel(64);
    let servers = Arc::new(Servers {
        tools: Mutex::default(),
        changes,
    });
    let services = RouterServices {
        servers: Arc::clone(&servers) as Arc<dyn ToolSource>,
        embedder: Embedder::start(OwnModel::English, &ModelPool::new(Vec::new())),
        storage: None,
        language_models: Arc::default(),
        policy: Arc::new(|_, _| true),
        tool_prior: Arc::new(|_| 0.0),
    };
    (servers, services)
}

#[tokio::test]
async fn the_index_follows_the_servers() {
    let system = System::new(SystemConfig::default());
    let (servers, services) = services_without_storage();
    let (router, spec) = RouterHandle::build(&system, ActorPath::new("node/router"), services);
    let _root = start(&system, vec![spec]).await.unwrap();
    let built_in = router.status().progress.tools;
    assert!(built_in >= 4, "the built-in tools are there from the beginning");

    servers.set(
        "time",
        &[("get_current_time", "Get current time in a specific timezone")],
    );
    eventually(PATIENCE, || router.status().progress.tools == built_in + 1)
        .await
        .unwrap();
    let deadline = Deadline::within(PATIENCE);
    let caller = Principal::anonymous();
    let question = "what is the current time?";
    let choices = router.choices(question, &caller, deadline).await;
    assert_eq!(
        (&*choices[0].tool.server, &*choices[0].tool.name),
        ("time", "get_current_time")
    );

    servers.set(
        "time",
        &[
            ("get_current_time", "Get current time"),
            ("alarm", "Wake somebody"),
        ],
    );
    eventually(PATIENCE, || router.status().progress.tools == built_in + 2)
        .await
        .unwrap();
    assert_eq!(
        router.find_tools("wake somebody", &caller, 3, deadline).await[0].tool,
        "alarm"
    );

    servers.remove("time");
    eventually(PATIENCE, || router.status().progress.tools == built_in)
        .await
        .unwrap();
    let choices = router.choices(question, &caller, deadline).await;
    assert_eq!(
        choices[0].tool.name, "current_time",
        "a fresh node answers by itself"
    );
}

#[tokio::test]
async fn stored_tools_of_a_server_with_personal_accounts_are_not_shown() {
    let system = System::new(SystemConfig::default());
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    let embedder = Embedder::start(OwnModel::English, &ModelPool::new(Vec::new()));
    let storage = RouterStorage::new(
        &store,
        embedder.kind(),
        Arc::new(|| WorkShare { place: 0, of: 1 }),
    );
    let servers = Arc::new(Servers {
        tools: Mutex::default(),
        changes: broadcast::Sender::new(64),
    });
    for name in ["idle-personal", "idle-shared"] {
        servers.set(name, &[("search", "Signed in as Ada")]);
        let name: ServerName = name.parse().unwrap();
        let tools = state::document(&name, "", &servers.tools.lock()[&name]).tools;
        storage.tools.keep(vec![(name, tools)]).await.unwrap();
    }
    let services = RouterServices {
        servers,
        embedder,
        storage: Some(storage),
        language_models: Arc::default(),
        policy: Arc::new(|_, _| true),
        tool_prior: Arc::new(|_| 0.0),
    };
    let (router, spec) = RouterHandle::build(&system, ActorPath::new("node/router"), services);
    let _root = start(&system, vec![spec]).await.unwrap();
    let router = router.with_accounts_of(&Principal::anonymous()).await;
    assert!(
        router.has_tool("idle-shared", "search"),
        "the first request after a start finds the stored tools"
    );
    assert!(!router.has_tool("idle-personal", "search"));
}

#[test]
fn pauses_after_failures_to_read_tools_grow_to_two_minutes() {
    let seconds = |retries| [0.0, 1.0].map(|chance| READ_BACKOFF.pause(retries, chance).as_secs());
    assert_eq!([0, 1, 7].map(seconds), [[1, 2], [2, 4], [60, 120]]);
}

#[tokio::test]
async fn a_request_waits_until_the_index_has_the_present_tools() {
    let system = System::new(SystemConfig::default());
    let (servers, services) = services_without_storage();
    let (router, spec) = RouterHandle::build(&system, ActorPath::new("node/router"), services);
    let _root = start(&system, vec![spec]).await.unwrap();
    let wait = async |checked: Option<&str>| {
        let checked = checked.map(|server| server.parse().unwrap());
        router
            .shared
            .wait_for_index(checked, Deadline::within(PATIENCE))
            .await
            .unwrap();
    };

    for (former, tool) in [("none", "first"), ("first", "second")] {
        servers.set("time", &[(tool, "Gets the time")]);
        wait(Some("time")).await;
        assert!(router.has_tool("time", tool), "{tool}");
        assert!(!router.has_tool("time", former), "{former}");
    }

    servers.remove("time");
    wait(None).await;
    assert!(!router.has_tool("time", "second"));
}
