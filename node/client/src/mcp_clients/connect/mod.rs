//! `troupe connect`: serves MCP over standard input and output for clients that start a command.
//!
//! Each line is sent to the node as a request, and the messages of the responses are printed as lines in the order of their
//! arrival. Both eras work. A restart or change of the node is invisible to the client: the session is created again.
//!
//! # Layout
//! - here: reading and writing lines; `line`: one line, pure
//! - `bridge`: converts lines to requests, and responses to lines; `session`: the session of a legacy client
//! - `window`: the name and the heartbeats of the client's window; `signals`: the signals that end it
//! - `members`: the addresses of the other nodes, for the time in which the client's own node is down

mod bridge;
mod line;
pub mod members;
mod session;
mod signals;
mod window;

use std::{
    collections::HashMap,
    io::{self, BufRead as _, Read as _},
    process::ExitCode,
    sync::Arc,
    time::Duration,
};

use clap::Args;
use tokio::{
    io::AsyncWriteExt,
    sync::mpsc,
    task::{AbortHandle, JoinSet},
};
use troupe_protocol::access::KeyId;
use troupe_protocol::jsonrpc::{Kind, MESSAGE_BYTES_MAX};
use troupe_protocol::mcp::method;

use self::signals::{StopSignals, exit_by_signal};
use self::{bridge::Bridge, line::ClientLine};
use super::client_key;
use crate::Target;
use crate::error::CliError;

pub const LEGACY_URLS_FLAG: &str = "--legacy-urls";
/// Maximum number of lines that wait to be written.
const LINES_MAX: usize = 256;
/// Time for running requests to finish after the client has closed its end.
const FINISH_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Args)]
pub struct ConnectArgs {
    /// Offer the client only the tools of this server [default: the tools of all servers, named SERVER__TOOL].
    server: Option<String>,
    /// Use the key with this ID, which `troupe client add` has saved in the data folder.
    #[arg(long, value_name = "ID")]
    client_key: Option<KeyId>,
    /// Call servers with a URL in the legacy generation of MCP, if they have both. For a client that does so itself, but
    /// uses 2026-07-28 for commands such as this one. `troupe client add` sets it for Codex.
    #[arg(long)]
    legacy_urls: bool,
}

/// Runs until the client closes its end or sends a stop signal.
pub async fn run(target: &Target, args: ConnectArgs) -> Result<ExitCode, CliError> {
    let (out, lines) = mpsc::channel(LINES_MAX);
    let target = match args.client_key {
        Some(id) => client_key::with_key(target, id)?,
        None => target.clone(),
    };
    let bridge = Arc::new(Bridge::new(target, args.server, args.legacy_urls, out)?);
    let mut writing = JoinSet::new();
    writing.spawn(write_lines(lines));
    let mut signals = StopSignals::listen();
    let serve_and_end = async {
        let served = tokio::select! {
            served = serve(Arc::clone(&bridge)) => served,
            _ = writing.join_next() => Ok(()), // the client reads no more
            never = bridge.send_heartbeats() => match never {},
        };
        bridge.end().await;
        served
    };
    tokio::select! {
        served = serve_and_end => {
            served.map_err(|error| CliError::Failed(format!("cannot read standard input: {error}")))?;
        }
        signal = signals.receive() => {
            bridge.end().await;
            return Ok(exit_by_signal(signal));
        }
    }
    drop(bridge); // the last that writes lines
    tokio::select! {
        _ = writing.join_next() => Ok(ExitCode::SUCCESS),
        signal = signals.receive() => Ok(exit_by_signal(signal)),
    }
}

/// Handles lines until the input ends, and finishes running requests.
async fn serve(bridge: Arc<Bridge>) -> io::Result<()> {
    let (lines, mut input) = mpsc::channel(1);
    // A read cannot be cancelled, and the runtime would wait for one of its own before the process ends.
    std::thread::Builder::new().spawn(move || read_lines(&lines))?;
    let mut requests = RunningRequests::default();
    let looking = Arc::clone(&bridge);
    requests.tasks.spawn(async move { looking.look_for_node().await });
    loop {
        tokio::select! {
            line = input.recv() => match line {
                Some(bytes) => take_line(&bridge, &mut requests, &bytes?).await,
                None => break,
            },
            Some(_) = requests.tasks.join_next() => requests.forget_finished(),
            Some(_) = requests.subscriptions.join_next() => requests.forget_finished(),
        }
    }
    let all_finished = async { while requests.tasks.join_next().await.is_some() {} };
    let _ = tokio::time::timeout(FINISH_TIMEOUT, all_finished).await; // the rest ends with the session
    Ok(())
}

async fn take_line(bridge: &Arc<Bridge>, requests: &mut RunningRequests, bytes: &[u8]) {
    if bytes.trim_ascii().is_empty() {
        return;
    }
    let line = match ClientLine::read(bytes) {
        Ok(line) => line,
        Err(answer) => return bridge.print(&answer).await,
    };
    // Later lines need the session.
    if line.kind == Kind::Request && line.is_initialize() {
        return bridge.ask(&line).await;
    }
    if line.kind == Kind::Request {
        requests.start(Arc::clone(bridge), line);
        return;
    }
    // Over HTTP, a modern client cancels a request by disconnecting.
    if let Some(id) = &line.cancels
        && requests.cancel_modern(id)
    {
        return;
    }
    // In order, and before all later messages.
    bridge.notify(&line).await;
}

/// Running requests, by the ID that the client wrote.
#[derive(Default)]
struct RunningRequests {
    tasks: JoinSet<()>,
    /// These requests never finish, so the end of the command does not wait for them.
    subscriptions: JoinSet<()>,
    by_id: HashMap<String, RunningRequest>,
}

struct RunningRequest {
    task: AbortHandle,
    is_modern: bool,
}

impl RunningRequests {
    fn start(&mut self, bridge: Arc<Bridge>, line: ClientLine) {
        let id = line.id.clone().unwrap_or_default();
        let is_modern = line.version.is_some();
        let tasks = if line.method == method::SUBSCRIPTIONS_LISTEN {
            &mut self.subscriptions
        } else {
            &mut self.tasks
        };
        let task = tasks.spawn(async move { bridge.ask(&line).await });
        self.by_id.insert(id, RunningRequest { task, is_modern });
    }

    /// Cancels a request of a modern client; returns whether it was running.
    fn cancel_modern(&mut self, id: &str) -> bool {
        let in_hand = self.by_id.get(id).filter(|in_hand| in_hand.is_modern);
        in_hand.inspect(|in_hand| in_hand.task.abort()).is_some()
    }

    fn forget_finished(&mut self) {
        self.by_id.retain(|_, in_hand| !in_hand.task.is_finished());
    }
}

/// Reads lines until the input ends or the receiver is gone. A line that is too long is cut at a length
/// that the node certainly rejects, and its rest is rejected, too.
fn read_lines(lines: &mpsc::Sender<io::Result<Vec<u8>>>) {
    loop {
        let mut input = io::stdin().lock().take(MESSAGE_BYTES_MAX as u64 + 2);
        let mut bytes = Vec::new();
        let line = match input.read_until(b'\n', &mut bytes) {
            Ok(0) => return,
            Ok(_) => Ok(bytes),
            Err(error) => Err(error),
        };
        if lines.blocking_send(line).is_err() {
            return;
        }
    }
}

/// Writes lines until they end or the reader is gone.
async fn write_lines(mut lines: mpsc::Receiver<Vec<u8>>) {
    let mut output = tokio::io::stdout();
    while let Some(line) = lines.recv().await {
        let written = output.write_all(&line).await;
        if written.is_err() || output.flush().await.is_err() {
            return;
        }
    }
}
