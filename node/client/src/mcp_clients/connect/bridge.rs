//! Converts lines to requests, and responses to lines.

use std::{
    io::{self, Write as _},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};

use futures::StreamExt;
use http::{
    HeaderMap, HeaderValue, StatusCode,
    header::{ACCEPT, CONTENT_TYPE},
};
use parking_lot::Mutex;
use reqwest::{Method, RequestBuilder, Response};
use sse_stream::SseByteStream;
use tokio::{sync::mpsc, task::JoinSet, time::Instant};
use troupe_protocol::{
    error::Problem,
    jsonrpc::{Kind, Message, edit, push_line},
    mcp::{header, method},
    retry::Backoff,
};
use url::Url;

use super::line::ClientLine;
use super::members;
use super::session::{Session, Sessions};
use super::window::ClientWindow;
use crate::Target;
use crate::client::{CONNECT_TIMEOUT, Client, NoConnection};
use crate::error::CliError;

/// How long to wait for a node before a request fails: long enough for a restart.
const NODE_WAIT_MAX: Duration = Duration::from_secs(30);
/// Pauses between attempts to reach the node, and between attempts to open the stream of notices.
const BACKOFF: Backoff = Backoff {
    first: Duration::from_millis(200),
    max: Duration::from_secs(10),
};
/// Time for one node to take a heartbeat or a report of the end, before the next node is tried.
const REPORT_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout for ending the window and the session, for all nodes together.
const END_TIMEOUT: Duration = Duration::from_secs(5);

/// The address of the node, and the key.
#[derive(Debug)]
struct NodeEndpoint {
    url: Url,
    key: Option<String>,
}

/// Why a request has no response.
enum DeliveryError {
    /// The request was not sent, so it can be repeated.
    NotSent(String),
    /// The request was sent, or can never be sent.
    Failed(String),
}

/// Connects the standard streams of a client with a node.
pub struct Bridge {
    target: Target,
    server: Option<String>,
    has_legacy_urls: bool,
    way: Mutex<Option<Arc<NodeEndpoint>>>,
    /// Number of nodes that did not answer; selects the next one.
    turn: AtomicUsize,
    sessions: Sessions,
    window: ClientWindow,
    out: mpsc::Sender<Vec<u8>>,
    http: reqwest::Client,
    /// The stream of notices of a legacy client.
    listening: Mutex<JoinSet<()>>,
    /// Whether the client's log says that the bridge is waiting for a node.
    is_waiting: AtomicBool,
}

impl Bridge {
    /// # Errors
    /// When this machine cannot make HTTP requests.
    pub fn new(
        target: Target,
        server: Option<String>,
        has_legacy_urls: bool,
        out: mpsc::Sender<Vec<u8>>,
    ) -> Result<Self, CliError> {
        // No timeout for responses: the node limits calls and streams.
        let http = crate::system::http_builder()
            .connect_timeout(CONNECT_TIMEOUT)
            .build()
            .map_err(|error| CliError::Failed(format!("cannot create an HTTP client: {error}")))?;
        Ok(Self {
            target,
            server,
            has_legacy_urls,
            way: Mutex::default(),
            turn: AtomicUsize::new(0),
            sessions: Sessions::default(),
            window: ClientWindow::new()?,
            out,
            http,
            listening: Mutex::default(),
            is_waiting: AtomicBool::new(false),
        })
    }

    /// Looks for a node before the first message, so that the client's log shows immediately if none responds.
    pub async fn look_for_node(&self) {
        let mut reached = self.reach().await;
        for _ in 1..self.nodes() {
            if !matches!(reached, Err(DeliveryError::NotSent(_))) {
                break;
            }
            reached = self.reach().await;
        }
        match reached {
            Ok(()) => {}
            Err(DeliveryError::NotSent(why)) => self.note_waiting(&why),
            Err(DeliveryError::Failed(why)) => note(&why),
        }
    }

    async fn reach(&self) -> Result<(), DeliveryError> {
        let way = self.way()?;
        let request = self.request(Method::HEAD, &way).timeout(CONNECT_TIMEOUT);
        match request.send().await {
            Err(error) if error.is_connect() => Err(self.not_connected(&way, &error)),
            _ => Ok(()),
        }
    }

    fn note_waiting(&self, why: &str) {
        if !self.is_waiting.swap(true, Ordering::Relaxed) {
            note(&format!("waiting for a node ({why})"));
        }
    }

    /// Writes a message for the client.
    pub async fn print(&self, message: &str) {
        let mut line = Vec::with_capacity(message.len() + 1);
        push_line(&mut line, message);
        let _ = self.out.send(line).await; // without a reader, the command ends
    }

    /// Sends a request. The client gets the response, or the reason why there is none.
    pub async fn ask(&self, line: &ClientLine) {
        self.window.note_request();
        if let Err(why) = self.try_ask(line).await
            && let Some(answer) = line.failure(&why)
        {
            self.print(&answer).await;
        }
    }

    /// Forwards a notification or a response.
    pub async fn notify(self: &Arc<Self>, line: &ClientLine) {
        if self.sessions.current().is_some() || line.version.is_some() {
            self.forward(line).await;
        } else if line.method == method::NOTIFICATION_ROOTS_CHANGED {
            // Without a session, the roots belong to the window.
            self.forward(&ClientLine::modern_notification(&line.method)).await;
        } else {
            note("dropped a message, because the MCP client has not initialized a session");
        }
    }

    async fn forward(self: &Arc<Self>, line: &ClientLine) {
        match self.post_in_session(line).await {
            Ok(response) if response.status().is_success() => {
                if line.is_initialized() {
                    self.sessions.note_initialized(line);
                    self.listen();
                }
            }
            Ok(response) => note(&format!("the node rejected a message: {}", response.status())),
            Err(why) => note(&why),
        }
    }

    /// Keeps telling the nodes that the window is open.
    pub async fn send_heartbeats(&self) -> ! {
        let line = ClientLine::modern_notification(method::NOTIFICATION_WINDOW_OPEN);
        let send = async || self.report(|way| self.post_request(&line, way)).await;
        self.window.send_heartbeats(send).await
    }

    /// Ends the window and the session, at the same time: the client may kill this command soon.
    pub async fn end(&self) {
        self.listening.lock().abort_all();
        let end_window = async {
            if self.window.is_active() {
                let line = ClientLine::modern_notification(method::NOTIFICATION_WINDOW_CLOSED);
                self.report(|way| self.post_request(&line, way)).await;
            }
        };
        let end_session = async {
            if let Some(session) = self.sessions.end() {
                self.report(|way| in_session(self.request(Method::DELETE, way), &session))
                    .await;
            }
        };
        let end_both = futures::future::join(end_window, end_session);
        let _ = tokio::time::timeout(END_TIMEOUT, end_both).await; // they expire anyway
    }

    /// Sends an idempotent request to the current node, or else to the first other one that takes it.
    /// Does not wait for a node to start, and does not change which node gets the client's messages.
    async fn report(&self, build: impl Fn(&NodeEndpoint) -> RequestBuilder) -> Option<Response> {
        let current = self.way.lock().clone();
        if let Some(way) = &current
            && let Some(response) = send_report(build(way)).await
        {
            return Some(response);
        }
        for node in members::targets(&self.target) {
            if let Ok(way) = self.find_endpoint(&node)
                && current.as_ref().is_none_or(|current| current.url != way.url)
                && let Some(response) = send_report(build(&way)).await
            {
                return Some(response);
            }
        }
        None
    }

    async fn try_ask(&self, line: &ClientLine) -> Result<(), String> {
        if line.is_initialize() {
            return self.initialize(line, true).await;
        }
        let response = self.post_in_session(line).await?;
        self.pass_on(line, response, true).await.map(drop)
    }

    /// Starts a session.
    async fn initialize(&self, line: &ClientLine, is_told: bool) -> Result<(), String> {
        let response = self.post(line, None).await?;
        let id = response.headers().get(header::SESSION_ID).cloned();
        let version = self.pass_on(line, response, is_told).await?;
        if let Some(id) = id {
            let version = version.and_then(|version| HeaderValue::from_str(&version).ok());
            self.sessions.begin(line, Session { id, version });
        }
        Ok(())
    }

    /// Sends a line in the session, which is created again if the node no longer knows it.
    async fn post_in_session(&self, line: &ClientLine) -> Result<Response, String> {
        let session = if line.version.is_none() {
            self.sessions.current()
        } else {
            None
        };
        let response = self.post(line, session.as_deref()).await?;
        match session {
            Some(forgotten) if response.status() == StatusCode::NOT_FOUND => {
                self.renew(&forgotten).await?;
                let session = self.sessions.current();
                self.post(line, session.as_deref()).await
            }
            _ => Ok(response),
        }
    }

    /// Creates a new session in place of an unknown one, unless another request has already done so.
    async fn renew(&self, forgotten: &Arc<Session>) -> Result<(), String> {
        let _only_one = self.sessions.renewal.lock().await;
        let is_renewed = !self
            .sessions
            .current()
            .is_some_and(|current| Arc::ptr_eq(&current, forgotten));
        if is_renewed {
            return Ok(());
        }
        let Some((initialize, initialized)) = self.sessions.beginning() else {
            return Ok(());
        };
        self.initialize(&initialize, false).await?;
        if let Some(initialized) = initialized {
            let session = self.sessions.current();
            self.post(&initialized, session.as_deref()).await?;
        }
        note("the node no longer has the session; a new session was started");
        Ok(())
    }

    /// Sends a line to the first node that answers, and waits until one does.
    async fn post(&self, line: &ClientLine, session: Option<&Session>) -> Result<Response, String> {
        let until = Instant::now() + NODE_WAIT_MAX;
        let mut attempts = 0;
        loop {
            let why = match self.try_post(line, session).await {
                Ok(response) => {
                    if self.is_waiting.swap(false, Ordering::Relaxed) {
                        note("connected");
                    }
                    return Ok(response);
                }
                Err(DeliveryError::Failed(why)) => return Err(why),
                Err(DeliveryError::NotSent(why)) => why,
            };
            attempts += 1;
            if attempts % self.nodes() != 0 {
                continue; // the next node may be up
            }
            self.note_waiting(&why);
            if Instant::now() >= until {
                return Err(why);
            }
            tokio::time::sleep(BACKOFF.first).await;
        }
    }

    async fn try_post(
        &self,
        line: &ClientLine,
        session: Option<&Session>,
    ) -> Result<Response, DeliveryError> {
        let way = self.way()?;
        let request = self.post_request(line, &way);
        let request = match session {
            Some(session) => in_session(request, session),
            None => request,
        };
        request.send().await.map_err(|error| {
            if error.is_connect() {
                self.not_connected(&way, &error)
            } else {
                DeliveryError::Failed(format!(
                    "the connection to the node at {} was lost; before you repeat the request, check whether it took effect",
                    way.url
                ))
            }
        })
    }

    fn post_request(&self, line: &ClientLine, way: &NodeEndpoint) -> RequestBuilder {
        let mut request = self
            .request(Method::POST, way)
            .header(CONTENT_TYPE, "application/json")
            .headers(line.headers())
            .body(line.text.clone());
        if self.has_legacy_urls {
            request = request.header(header::URL_GENERATION, "legacy");
        }
        request
    }

    fn way(&self) -> Result<Arc<NodeEndpoint>, DeliveryError> {
        let mut way = self.way.lock();
        if let Some(way) = way.as_ref() {
            return Ok(Arc::clone(way));
        }
        let node = members::target_of(&self.target, self.turn.load(Ordering::Relaxed));
        let endpoint = self.find_endpoint(&node).map_err(|error| match error {
            CliError::NoNode(why) => {
                self.turn.fetch_add(1, Ordering::Relaxed);
                DeliveryError::NotSent(why)
            }
            other => DeliveryError::Failed(other.to_string()),
        })?;
        Ok(Arc::clone(way.insert(Arc::new(endpoint))))
    }

    fn find_endpoint(&self, node: &Target) -> Result<NodeEndpoint, CliError> {
        let (url, key) = Client::find(node)?.mcp_endpoint(self.server.as_deref());
        Ok(NodeEndpoint { url, key })
    }

    /// Number of nodes that may answer.
    fn nodes(&self) -> usize {
        members::targets(&self.target).len()
    }

    /// The error for a node that does not answer. The next request goes to another node, or to the new address of this one.
    fn not_connected(&self, way: &Arc<NodeEndpoint>, error: &reqwest::Error) -> DeliveryError {
        let mut current = self.way.lock();
        if current.as_ref().is_some_and(|current| Arc::ptr_eq(current, way)) {
            *current = None;
            self.turn.fetch_add(1, Ordering::Relaxed);
        }
        let NoConnection { reason, is_lasting } = NoConnection::of(&way.url, error);
        if is_lasting && self.nodes() == 1 {
            DeliveryError::Failed(reason)
        } else {
            DeliveryError::NotSent(reason)
        }
    }

    fn request(&self, http_method: Method, way: &NodeEndpoint) -> RequestBuilder {
        let request = self.http.request(http_method, way.url.clone());
        let request = request.header(ACCEPT, "application/json, text/event-stream");
        let request = request.header(header::WINDOW, self.window.name());
        match &way.key {
            Some(key) => request.bearer_auth(key),
            None => request,
        }
    }

    /// Prints the messages of a response up to the result. Returns the agreed revision if the request was `initialize`.
    async fn pass_on(
        &self,
        line: &ClientLine,
        response: Response,
        is_told: bool,
    ) -> Result<Option<String>, String> {
        let status = response.status();
        if is_event_stream(response.headers()) {
            let mut events = SseByteStream::new(Box::pin(response.bytes_stream()));
            while let Some(event) = events.next().await {
                let event =
                    event.map_err(|error| format!("the response of the node ended early: {error}"))?;
                let Some(data) = event.data.filter(|data| !data.is_empty()) else {
                    continue;
                };
                if is_told {
                    self.print(&data).await;
                }
                if let Ok(message) = Message::parse_str(&data)
                    && line.is_answered_by(&message)
                {
                    return Ok(version_in(&message));
                }
            }
            return Err("the response of the node is incomplete".to_owned());
        }
        let lost = |error: reqwest::Error| format!("the response of the node ended early: {error}");
        let body = response.bytes().await.map_err(lost)?;
        match Message::parse(&body) {
            Ok(message) if line.is_answered_by(&message) => {
                if is_told {
                    self.print(message.text).await;
                }
                Ok(version_in(&message))
            }
            // The node could not assign this error to the request; its text is more precise than one from here.
            Ok(Message {
                kind: Kind::Response,
                error: Some(error),
                ..
            }) if is_told && line.id.is_some() => {
                let id = line.id.as_deref().unwrap_or("null");
                self.print(&edit::response(id, "error", error.get())).await;
                Ok(None)
            }
            _ => Err(refusal(status, &body)),
        }
    }

    /// Opens the stream of notices, once.
    fn listen(self: &Arc<Self>) {
        let mut listening = self.listening.lock();
        while listening.try_join_next().is_some() {}
        if listening.is_empty() {
            let bridge = Arc::clone(self);
            listening.spawn(async move { bridge.keep_listening().await });
        }
    }

    async fn keep_listening(&self) {
        let mut retries = 0;
        while let Some(session) = self.sessions.current() {
            match self.open(&session).await {
                Ok(response) if response.status().is_success() => {
                    retries = 0;
                    self.pass_on_notices(response).await;
                }
                Ok(response) if response.status() == StatusCode::NOT_FOUND => {
                    if let Err(why) = self.renew(&session).await {
                        note(&why);
                    }
                }
                Ok(response) if response.status().is_client_error() => return,
                Ok(_) => *self.way.lock() = None,
                Err(_) => {} // the next attempt finds another way
            }
            tokio::time::sleep(BACKOFF.pause(retries, fastrand::f64())).await;
            retries = retries.saturating_add(1);
        }
    }

    async fn open(&self, session: &Session) -> Result<Response, DeliveryError> {
        let way = self.way()?;
        let opened = in_session(self.request(Method::GET, &way), session).send().await;
        opened.map_err(|error| self.not_connected(&way, &error))
    }

    async fn pass_on_notices(&self, response: Response) {
        let mut events = SseByteStream::new(Box::pin(response.bytes_stream()));
        while let Some(Ok(event)) = events.next().await {
            if let Some(data) = event.data.filter(|data| !data.is_empty()) {
                self.print(&data).await;
            }
        }
    }
}

/// `None` if the node is down, slow or unable to serve.
async fn send_report(request: RequestBuilder) -> Option<Response> {
    match request.timeout(REPORT_TIMEOUT).send().await {
        Ok(response) if !response.status().is_server_error() => Some(response),
        _ => None,
    }
}

fn in_session(request: RequestBuilder, session: &Session) -> RequestBuilder {
    let request = request.header(header::SESSION_ID, session.id.clone());
    match &session.version {
        Some(version) => request.header(header::PROTOCOL_VERSION, version.clone()),
        None => request,
    }
}

fn is_event_stream(headers: &HeaderMap) -> bool {
    headers
        .get(CONTENT_TYPE)
        .is_some_and(|form| form.as_bytes().starts_with(b"text/event-stream"))
}

fn version_in(answer: &Message<'_>) -> Option<String> {
    edit::string_member(answer.result?, "protocolVersion").map(|version| version.into_owned())
}

fn refusal(status: StatusCode, body: &[u8]) -> String {
    match serde_json::from_slice::<Problem>(body) {
        Ok(problem) => format!("{}: {}", problem.code, problem.detail),
        Err(_) => format!("the node returned HTTP {status}"),
    }
}

/// Writes to standard error, which clients log; standard output contains only messages.
fn note(text: &str) {
    let _ = writeln!(io::stderr().lock(), "troupe: {text}");
}
