//! MCP clients of both eras, from the official Rust SDK.

#![allow(
    deprecated,
    reason = "sampling, roots and logging are deprecated, and clients of all revisions use them"
)]

use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::{StreamExt, sink, stream};
use reqwest::Url;
use rmcp::model::{
    CallToolRequestParams, CallToolResult, ClientCapabilities, ClientConfig, ClientJsonRpcMessage,
    CreateMessageRequestParams, CreateMessageResult, ElicitRequestParams, ElicitResult, ElicitationAction,
    Implementation, LoggingMessageNotificationParam, ProgressNotificationParam, ProtocolVersion,
    ResourceUpdatedNotificationParam, SamplingMessage, ServerJsonRpcMessage,
};
use rmcp::service::{ClientInitializeError, NotificationContext, RequestContext, RunningService};
use rmcp::transport::StreamableHttpClientTransport;
use rmcp::transport::streamable_http_client::StreamableHttpClientTransportConfig;
use rmcp::{ClientHandler, ClientLifecycleMode, ClientServiceExt, ErrorData, RoleClient};
use serde_json::{Value, json};

use crate::api::http_client;
use crate::events::Events;

pub type Client = RunningService<RoleClient, ClientConfig>;

/// The two families of protocol revisions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Era {
    /// 2025-11-25 and earlier: `initialize`, sessions.
    Legacy,
    /// 2026-07-28: `server/discover`, no sessions.
    Modern,
}

impl Era {
    pub const BOTH: [Self; 2] = [Self::Legacy, Self::Modern];

    pub fn lifecycle(self) -> ClientLifecycleMode {
        match self {
            Self::Legacy => ClientLifecycleMode::Initialize,
            Self::Modern => ClientLifecycleMode::Discover {
                preferred_versions: vec![ProtocolVersion::V_2026_07_28],
            },
        }
    }
}

/// Connects to a streamable HTTP endpoint.
pub async fn try_connect(
    url: &str,
    key: Option<&str>,
    era: Era,
) -> Result<Client, Box<ClientInitializeError>> {
    connect_as(ClientConfig::default(), url, key, era).await
}

/// Connects as a client that can do what the handler can.
pub async fn connect_as<Handler: ClientHandler>(
    handler: Handler,
    url: &str,
    key: Option<&str>,
    era: Era,
) -> Result<RunningService<RoleClient, Handler>, Box<ClientInitializeError>> {
    let mut config = StreamableHttpClientTransportConfig::with_uri(url);
    if let Some(key) = key {
        config = config.auth_header(key);
    }
    let transport = StreamableHttpClientTransport::with_client(http_client(), config);
    handler
        .serve_with_lifecycle(transport, era.lifecycle())
        .await
        .map_err(Box::new)
}

/// Connects to an HTTP+SSE endpoint. Clients of the modern era discover that it serves the legacy era alone.
pub async fn connect_sse<Handler: ClientHandler>(
    handler: Handler,
    url: &str,
    key: &str,
    era: Era,
) -> Result<RunningService<RoleClient, Handler>, Box<ClientInitializeError>> {
    let opening = http_client().get(url).header("accept", "text/event-stream");
    let opened = opening.bearer_auth(key).send().await.expect("an answer");
    let mut events = Events::proxied(opened);
    let endpoint = events.event().await.expect("the event `endpoint`");
    let (_, post_to) = endpoint.split_once("data: ").expect("an address");
    let post_to = Url::parse(url).expect("a URL").join(post_to).expect("an address");
    let client = http_client();
    let key = key.to_owned();
    let to_server = sink::unfold((), move |(), message: ClientJsonRpcMessage| {
        let sent = client
            .post(post_to.clone())
            .bearer_auth(&key)
            .json(&message)
            .send();
        async move { sent.await?.error_for_status().map(|_| ()) }
    });
    let from_server = stream::unfold(events, |mut events| async move {
        let message: ServerJsonRpcMessage = serde_json::from_value(events.next().await?).expect("a message");
        Some((message, events))
    });
    let lifecycle = match era {
        Era::Legacy => ClientLifecycleMode::Initialize,
        Era::Modern => ClientLifecycleMode::Auto {
            preferred_versions: vec![ProtocolVersion::V_2026_07_28],
            legacy_version: Some(ProtocolVersion::V_2025_11_25),
        },
    };
    handler
        .serve_with_lifecycle((Box::pin(to_server), from_server.boxed()), lifecycle)
        .await
        .map_err(Box::new)
}

/// A client with a user, who is called ada and fills in forms, and with a language model. It notes all
/// requests and notifications.
#[derive(Debug, Clone, Default)]
pub struct Person {
    pub asked: Arc<Mutex<Vec<String>>>,
    /// The user fills in no form before so many have arrived.
    pub forms_awaited: Arc<AtomicUsize>,
    pub updated: Arc<Mutex<Vec<String>>>,
    pub progress: Arc<Mutex<Vec<f64>>>,
    pub logged: Arc<Mutex<Vec<String>>>,
}

impl ClientHandler for Person {
    fn get_info(&self) -> ClientConfig {
        let capabilities = ClientCapabilities::builder()
            .enable_elicitation()
            .enable_sampling()
            .build();
        ClientConfig::new(capabilities, Implementation::new("test", "1"))
    }

    async fn create_elicitation(
        &self,
        request: ElicitRequestParams,
        _: RequestContext<RoleClient>,
    ) -> Result<ElicitResult, ErrorData> {
        let ElicitRequestParams::FormElicitationParams { message, .. } = request else {
            return Ok(ElicitResult::new(ElicitationAction::Decline));
        };
        self.asked.lock().unwrap().push(message);
        while self.asked.lock().unwrap().len() < self.forms_awaited.load(Ordering::Relaxed) {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        let form = json!({ "username": "ada", "email": "ada@example.org" });
        Ok(ElicitResult::new(ElicitationAction::Accept).with_content(form))
    }

    async fn create_message(
        &self,
        _: CreateMessageRequestParams,
        _: RequestContext<RoleClient>,
    ) -> Result<CreateMessageResult, ErrorData> {
        let answer = SamplingMessage::assistant_text("Paris");
        Ok(CreateMessageResult::new(answer, "atlas".to_owned()))
    }

    async fn on_resource_updated(
        &self,
        update: ResourceUpdatedNotificationParam,
        _: NotificationContext<RoleClient>,
    ) {
        self.updated.lock().unwrap().push(update.uri);
    }

    async fn on_progress(&self, report: ProgressNotificationParam, _: NotificationContext<RoleClient>) {
        self.progress.lock().unwrap().push(report.progress);
    }

    async fn on_logging_message(
        &self,
        message: LoggingMessageNotificationParam,
        _: NotificationContext<RoleClient>,
    ) {
        let text = message.data.as_str().unwrap_or_default().to_owned();
        self.logged.lock().unwrap().push(text);
    }
}

/// A client that lets servers work in one folder.
#[derive(Debug, Clone)]
pub struct Worker {
    pub folder: Arc<Mutex<PathBuf>>,
}

impl ClientHandler for Worker {
    fn get_info(&self) -> ClientConfig {
        let capabilities = ClientCapabilities::builder()
            .enable_roots()
            .enable_roots_list_changed()
            .build();
        ClientConfig::new(capabilities, Implementation::new("test", "1"))
    }

    async fn list_roots(
        &self,
        _: RequestContext<RoleClient>,
    ) -> Result<rmcp::model::ListRootsResult, ErrorData> {
        let folder = format!("file://{}", self.folder.lock().unwrap().display());
        let root = rmcp::model::Root::new(folder);
        Ok(rmcp::model::ListRootsResult::new(vec![root]))
    }
}

/// Has the client work in another folder, and say so.
pub async fn work_in(client: &RunningService<RoleClient, Worker>, folder: PathBuf) {
    *client.service().folder.lock().unwrap() = folder;
    client.notify_roots_list_changed().await.expect("it is told");
}

/// Connects, and panics when that fails.
pub async fn connect(url: &str, key: Option<&str>, era: Era) -> Client {
    try_connect(url, key, era)
        .await
        .unwrap_or_else(|error| panic!("{era:?} client at {url}: {error}"))
}

/// Calls a tool with arguments given as a JSON object.
pub async fn call<Handler: ClientHandler>(
    client: &RunningService<RoleClient, Handler>,
    tool: &str,
    arguments: Value,
) -> Result<CallToolResult, rmcp::ServiceError> {
    let Value::Object(arguments) = arguments else {
        panic!("arguments are an object")
    };
    client
        .call_tool(CallToolRequestParams::new(tool.to_owned()).with_arguments(arguments))
        .await
}

/// The names of all tools, in the server's order.
pub async fn tool_names(client: &Client) -> Vec<String> {
    let tools = client.list_all_tools().await.expect("tools/list answers");
    tools.into_iter().map(|tool| tool.name.into_owned()).collect()
}

/// The text of a tool's result, its text blocks joined by newlines.
pub fn text(result: &CallToolResult) -> String {
    let blocks: Vec<&str> = result
        .content
        .iter()
        .filter_map(|block| block.as_text())
        .map(|text| text.text.as_str())
        .collect();
    blocks.join("\n")
}
