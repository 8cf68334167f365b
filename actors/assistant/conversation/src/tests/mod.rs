#![allow(clippy::unwrap_used)]

use std::collections::VecDeque;
use std::sync::Arc;

use futures::future::BoxFuture;
use futures::stream::{BoxStream, StreamExt};
use parking_lot::Mutex;
use serde_json::value::to_raw_value;
use serde_json::{Value, json};
use tokio::sync::Notify;
use troupe_cluster::ClusterHandle;
use troupe_cluster::testkit::{Net, alone};
use troupe_multimodal::embedding::{Embedder, OwnModel};
use troupe_multimodal::pool::ModelPool;
use troupe_multimodal::reranking::Reranker;
use troupe_protocol::access::Principal;
use troupe_protocol::conversation::{ConversationEvent, Scope, Turn, TurnStatus, UserInput};
use troupe_protocol::error::Code;
use troupe_protocol::event::{FlowEvent, FlowStep};
use troupe_protocol::id::{ActorPath, ConversationId, TurnId};
use troupe_protocol::mcp::{Descriptor, ListKind, ToolDescriptor};
use troupe_protocol::server::ServerName;
use troupe_registry::virtual_servers;
use troupe_runtime::testkit::{self, Crash, PATIENCE, eventually, soon};
use troupe_runtime::{Deadline, Root, System, SystemConfig};
use troupe_store::{Store, WriteError};

use super::state::ConversationState;
use super::*;
use troupe_router::sources::{LiveServer, ToolChange};
use troupe_router::{RouterHandle, RouterServices, ToolSource};
use troupe_tools::Arguments;

mod ephemeral;
mod holding;
mod interruptions;
mod nodes;
mod phrases;
mod replacing;
mod saving;
mod turns;
mod write_failures;

/// One server with the tools of a test.
struct OneServer(Vec<Value>);

impl ToolSource for OneServer {
    fn live(&self) -> Vec<LiveServer> {
        vec![LiveServer {
            name: "s".parse().unwrap(),
            description: String::new(),
            is_connected: true,
        }]
    }

    fn is_registered(&self, _: &ServerName) -> bool {
        true
    }

    fn tools<'a>(
        &'a self,
        _: &'a ServerName,
        _: Deadline,
    ) -> BoxFuture<'a, Result<Arc<Vec<ToolDescriptor>>, String>> {
        let read = |tool: &Value| Descriptor::read(ListKind::Tools, &to_raw_value(tool).unwrap()).unwrap();
        let tools = self.0.iter().map(read).collect();
        Box::pin(async move { Ok(Arc::new(tools)) })
    }

    fn changes(&self) -> BoxStream<'static, ToolChange> {
        futures::stream::pending().boxed()
    }
}

/// Answers calls as a script says; an empty script never answers.
#[derive(Default)]
struct Script {
    answers: Mutex<VecDeque<Result<Value, CallFailure>>>,
    calls: Mutex<Vec<(String, Arguments, String)>>,
    called: Notify,
    dropped: Arc<Mutex<u32>>,
    /// Whether its calls wait for an approver.
    is_held: bool,
}

struct CountDrop(Arc<Mutex<u32>>);

impl Drop for CountDrop {
    fn drop(&mut self) {
        *self.0.lock() += 1;
    }
}

impl ToolCaller for Script {
    fn call<'a>(
        &'a self,
        _: &'a str,
        tool: &'a str,
        arguments: Arguments,
        principal: &'a Principal,
        _: Deadline,
    ) -> BoxFuture<'a, Result<Value, CallFailure>> {
        Box::pin(async move {
            self.calls
                .lock()
                .push((tool.to_owned(), arguments, principal.name.clone()));
            self.called.notify_one();
            let answer = self.answers.lock().pop_front();
            match answer {
                Some(answer) => answer,
                None => {
                    let _count = CountDrop(Arc::clone(&self.dropped));
                    std::future::pending().await
                }
            }
        })
    }

    fn waits_for_approval(&self, _: &str, _: &str, _: Arguments, _: &Principal) -> bool {
        self.is_held
    }
}

struct Node {
    conversations: ConversationsHandle,
    system: System,
    root: Root,
}

fn tools() -> Vec<Value> {
    vec![
        json!({"name": "get_current_time", "description": "Get current time in a specific timezone",
            "annotations": {"readOnlyHint": true},
            "inputSchema": {"type": "object", "properties": {"timezone": {"type": "string"}}, "required": ["timezone"]}}),
        json!({"name": "send_mail", "description": "Send a mail message to somebody",
            "inputSchema": {"type": "object", "properties": {"email": {"type": "string"}}, "required": ["email"]}}),
    ]
}

async fn node(store: &Store, script: &Arc<Script>) -> Node {
    node_of(store, script, alone()).await
}

async fn node_of(store: &Store, script: &Arc<Script>, cluster: ClusterHandle) -> Node {
    node_with(store, script, cluster, ConversationSettings::default()).await
}

async fn node_with(
    store: &Store,
    script: &Arc<Script>,
    cluster: ClusterHandle,
    settings: ConversationSettings,
) -> Node {
    let servers: Arc<dyn ToolSource> = Arc::new(OneServer(tools()));
    let caller = Arc::clone(script) as Arc<dyn ToolCaller>;
    let system = System::new(SystemConfig::default());
    let servers_count = servers.live().len() as u32 + 1;
    let services = RouterServices {
        servers,
        embedder: Embedder::start(OwnModel::English, &ModelPool::new(Vec::new())),
        storage: None,
        language_models: Arc::default(),
        policy: Arc::new(|_, _| true),
        tool_prior: Arc::new(|_| 0.0),
    };
    let (virtual_spec, virtual_servers) =
        virtual_servers::child(&system, ActorPath::new("node/virtual_servers"), store);
    let (router, router_spec) = RouterHandle::build(&system, ActorPath::new("node/router"), services);
    let services = ConversationServices {
        for_model: Default::default(),
        files: None,
        store: store.clone(),
        blobs: troupe_blobs::testkit::service(store, cluster.clone()),
        router: router.clone(),
        caller,
        screen_reader: Arc::new(troupe_glazyr::NoScreen),
        settings,
        virtual_servers,
        cluster,
        phrasebook: Arc::new(phrases::Phrases),
        for_tools: ToolboxServices {
            documents: Arc::new(|_, _| false),
            document_matcher: Arc::new(|_, _| troupe_router::responder::DocumentMatch::Missing),
            closest_documents: Arc::new(|_, _| Vec::new()),
            reranker: Reranker::new(&ModelPool::new(Vec::new())),
            text_query: Arc::new(|_, _, _| Box::pin(std::future::pending())),
            calculation: Arc::new(|_| Box::pin(std::future::pending())),
        },
    };
    let (conversations, spec) =
        ConversationsHandle::build(&system, ActorPath::new("node/conversations"), services).unwrap();
    let root = testkit::start(&system, vec![virtual_spec, router_spec, spec])
        .await
        .unwrap();
    eventually(PATIENCE, || router.status().progress.servers == servers_count)
        .await
        .unwrap();
    Node {
        conversations,
        system,
        root,
    }
}

fn store() -> (tempfile::TempDir, Store) {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path()).unwrap();
    (folder, store)
}

fn no_quorum() -> WriteError {
    WriteError::NoQuorum {
        reason: "the others are away".to_owned(),
    }
}

fn ada() -> Principal {
    Principal {
        name: "ada".to_owned(),
        ..Principal::anonymous()
    }
}

fn text(text: &str) -> Value {
    json!({"content": [{"type": "text", "text": text}]})
}

fn scripted(answers: Vec<Result<Value, CallFailure>>) -> Arc<Script> {
    Arc::new(Script {
        answers: Mutex::new(answers.into()),
        ..Script::default()
    })
}

async fn actor_id(node: &Node, id: ConversationId) -> troupe_protocol::id::ActorId {
    let path = format!("node/conversations/{id}");
    node.system
        .directory()
        .reports()
        .into_iter()
        .find(|report| report.path.as_str() == path)
        .unwrap()
        .id
}

/// The last turn of a conversation, once it has ended.
async fn last_turn(node: &Node, id: ConversationId) -> Turn {
    let mut events = node.conversations.subscribe(id, &ada()).unwrap();
    let ended = async {
        loop {
            let history = node.conversations.get(id, &ada()).await.unwrap().history;
            let last = history.into_iter().next_back();
            if let Some(turn) = last.filter(|turn| turn.status.is_final()) {
                return turn;
            }
            events.recv().await.unwrap();
        }
    };
    tokio::time::timeout(PATIENCE, ended).await.unwrap()
}
