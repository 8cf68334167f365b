//! A connection to a browser's DevTools: commands answered by number, events taken as they come.
//!
//! One task reads and writes; it is owned by the connection and ends with it, and when the browser goes away. Then every
//! command that waits hears so at once.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::{SinkExt, StreamExt};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream, connect_async_with_config};
use tokio_util::task::AbortOnDropHandle;

use super::super::source::SourceError;
use super::frames::PageFrames;

/// Commands that wait to be written.
const COMMANDS_MAX: usize = 1_024;
/// Commands without an answer; beyond this number, commands whose caller is gone are dropped.
const UNANSWERED_MAX: usize = 4_096;
/// Largest message that is taken from a browser, in bytes.
const MESSAGE_BYTES_MAX: usize = 64 * 1024 * 1024;
/// An idle connection is closed after this time, because a connected browser does more work.
const IDLE: Duration = Duration::from_secs(60);

type CdpSocket = WebSocketStream<MaybeTlsStream<TcpStream>>;
type CdpResponse = oneshot::Sender<Result<Value, String>>;

struct CdpCommand {
    session: Option<Arc<str>>,
    method: &'static str,
    params: Value,
    answer: CdpResponse,
}

/// A live connection to a browser.
pub struct CdpConnection {
    commands: mpsc::Sender<CdpCommand>,
    /// The newest picture of each page that sends pictures.
    pub frames: Arc<PageFrames>,
    is_closed: Arc<AtomicBool>,
    _running: AbortOnDropHandle<()>,
}

impl CdpConnection {
    /// Connects to the DevTools of a browser at this WebSocket address.
    pub async fn open(address: &str) -> Result<Self, SourceError> {
        let config = WebSocketConfig::default()
            .max_message_size(Some(MESSAGE_BYTES_MAX))
            .max_frame_size(Some(MESSAGE_BYTES_MAX));
        let (socket, _) = connect_async_with_config(address, Some(config), true)
            .await
            .map_err(|error| {
                SourceError::Unreachable(format!("the browser did not accept the connection: {error}"))
            })?;
        let (commands, waiting) = mpsc::channel(COMMANDS_MAX);
        let frames = Arc::new(PageFrames::default());
        let is_closed = Arc::new(AtomicBool::new(false));
        let running = ConnectionTask {
            socket,
            waiting,
            unanswered: HashMap::new(),
            last_id: 0,
            frames: Arc::clone(&frames),
            is_closed: Arc::clone(&is_closed),
        };
        #[expect(
            clippy::disallowed_methods,
            reason = "the task is owned by the connection and ends with it"
        )]
        let running = AbortOnDropHandle::new(tokio::spawn(running.run()));
        Ok(Self {
            commands,
            frames,
            is_closed,
            _running: running,
        })
    }

    /// Whether the browser has gone away.
    pub fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Acquire)
    }

    /// Sends a command to the browser or one of its pages.
    pub async fn command(
        &self,
        session: Option<&Arc<str>>,
        method: &'static str,
        params: Value,
    ) -> Result<Value, SourceError> {
        let gone = || SourceError::Unreachable("the browser disconnected; retry".to_owned());
        let (answer, answered) = oneshot::channel();
        let command = CdpCommand {
            session: session.cloned(),
            method,
            params,
            answer,
        };
        self.commands.send(command).await.map_err(|_| gone())?;
        let result = answered.await.map_err(|_| gone())?;
        result.map_err(|reason| SourceError::CommandFailed { method, reason })
    }
}

struct ConnectionTask {
    socket: CdpSocket,
    waiting: mpsc::Receiver<CdpCommand>,
    unanswered: HashMap<u64, CdpResponse>,
    last_id: u64,
    frames: Arc<PageFrames>,
    is_closed: Arc<AtomicBool>,
}

impl Drop for ConnectionTask {
    fn drop(&mut self) {
        self.is_closed.store(true, Ordering::Release);
    }
}

impl ConnectionTask {
    async fn run(mut self) {
        let mut last_used = tokio::time::Instant::now();
        loop {
            let idle = tokio::time::sleep_until(last_used + IDLE);
            tokio::select! {
                command = self.waiting.recv() => {
                    let Some(command) = command else { return };
                    last_used = tokio::time::Instant::now();
                    if self.send(command).await.is_err() { return }
                }
                message = self.socket.next() => {
                    let Some(Ok(message)) = message else { return };
                    if let Message::Text(text) = message && self.take(&text).await.is_err() { return }
                }
                () = idle => return,
            }
        }
    }

    async fn send(&mut self, command: CdpCommand) -> Result<(), ()> {
        if self.unanswered.len() >= UNANSWERED_MAX {
            self.unanswered.retain(|_, answer| !answer.is_closed());
        }
        self.last_id += 1;
        self.unanswered.insert(self.last_id, command.answer);
        self.write(
            self.last_id,
            command.session.as_deref(),
            command.method,
            command.params,
        )
        .await
    }

    async fn write(&mut self, id: u64, session: Option<&str>, method: &str, params: Value) -> Result<(), ()> {
        let mut message = json!({ "id": id, "method": method, "params": params });
        if let Some(session) = session {
            message["sessionId"] = session.into();
        }
        let sent = self.socket.send(Message::text(message.to_string())).await;
        sent.map_err(|_| ())
    }

    async fn take(&mut self, text: &str) -> Result<(), ()> {
        let Ok(mut message) = serde_json::from_str::<Value>(text) else {
            return Err(()); // no browser
        };
        if let Some(id) = message["id"].as_u64() {
            if let Some(answer) = self.unanswered.remove(&id) {
                let result = match message["error"]["message"].as_str() {
                    Some(error) => Err(error.chars().take(300).collect()),
                    None => Ok(message["result"].take()),
                };
                let _ = answer.send(result); // the caller may be gone
            }
            return Ok(());
        }
        let session = message["sessionId"].as_str().unwrap_or_default().to_owned();
        match message["method"].as_str() {
            Some("Page.screencastFrame") => {
                let mut params = message["params"].take();
                let number = params["sessionId"].take();
                self.frames.put(&session, params);
                // The browser sends the next picture only after an acknowledgement.
                self.last_id += 1;
                let acknowledged = json!({ "sessionId": number });
                self.write(
                    self.last_id,
                    Some(&session),
                    "Page.screencastFrameAck",
                    acknowledged,
                )
                .await
            }
            Some("Target.detachedFromTarget") => {
                let session = message["params"]["sessionId"].as_str().unwrap_or_default();
                self.frames.forget(session);
                Ok(())
            }
            Some("Inspector.targetCrashed") => {
                self.frames.forget(&session);
                Ok(())
            }
            _ => Ok(()),
        }
    }
}
