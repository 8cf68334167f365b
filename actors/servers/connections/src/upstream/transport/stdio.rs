//! A link to a server that is a child process. Standard input and output carry one JSON-RPC message per line.
//!
//! One task owns the process and reads and writes all its streams. The task ends when the process ends, when its
//! output ends, or on request. Callers put lines into its bounded queue and receive their answers through the call
//! table.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::{ChildStderr, ChildStdin, ChildStdout};
use tokio::sync::mpsc;
use tokio_util::codec::FramedRead;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;
use troupe_packages::installations::bundle;
use troupe_processes::process;
use troupe_protocol::failure::{Failure, FailureCause, FailureRemedy};
use troupe_protocol::jsonrpc::{self, Message, ParseError, RawReply, edit};
use troupe_protocol::mcp::method;
use troupe_protocol::server::SandboxSupport;
use troupe_protocol::upstream::LogSource;
use troupe_sandbox::Refusals;

use super::connection_context::ConnectionContext;
use super::dependencies::ConnectionDependencies;
use super::endpoint::ResolvedEndpoint;
use super::incoming::messages_of_batch;
use super::startup::Startup;
use super::web_server::says_it_listens;
use crate::upstream::failure::TransportFailure;
use crate::upstream::in_flight::questions::AnswerTo;
use crate::upstream::processes::ServerProcesses;
use lines::{Line, LineDecoder};
use private_folder::PrivateFolder;
use sandboxed::{Confinement, InstallConfirmation};
use spawn::ProcessSurroundings;

mod lines;
pub(in crate::upstream) mod preparation;
mod private_folder;
pub(in crate::upstream) mod sandboxed;
mod spawn;

use troupe_processes::CommandLine;
use troupe_processes::confined::{SecretExposure, SecretProtection};
use troupe_processes::process::{GroupSignal, Pipes, ProcessTree, SpawnError, input_read};
use troupe_processes::single_process::{ProcessPermit, RunningProcess};

/// Capacity of the queue of lines for one server.
const WRITE_QUEUE_LINES_MAX: usize = 1_024;
/// Maximum size of the lines in this queue, in bytes.
const WRITE_QUEUE_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Maximum number of lines per system call.
const WRITE_BATCH_LINES_MAX: usize = 64;
/// How long to wait for the rest of standard error after the process has ended.
const LAST_WORDS_WAIT: Duration = Duration::from_millis(100);
/// How long to wait for the exit status of a process that has closed its output.
const EXIT_STATUS_WAIT: Duration = Duration::from_millis(500);

/// A queued line, and the call whose request it is.
struct QueuedLine {
    line: String,
    call: Option<u64>,
}

/// A link to a child process.
pub(in crate::upstream) struct StdioLink {
    queue: mpsc::Sender<QueuedLine>,
    queued_bytes: Arc<AtomicUsize>,
    message_bytes_max: usize,
    connection_context: Arc<ConnectionContext>,
    stop: CancellationToken,
    pump: parking_lot::Mutex<Option<AbortOnDropHandle<()>>>,
    process: Option<u32>,
    permit: ProcessPermit,
    pub sandbox: Option<SandboxSupport>,
    pub refusals: Option<Arc<Refusals>>,
    pub confirmation: Option<Arc<InstallConfirmation>>,
    pub exposure: Option<SecretExposure>,
}

impl StdioLink {
    /// Starts the process after the server's last one has ended. The caller does the handshake.
    #[expect(
        clippy::disallowed_methods,
        reason = "the task is owned by the link and ends with it"
    )]
    pub async fn start(
        endpoint: &ResolvedEndpoint,
        dependencies: &ConnectionDependencies,
        connection_context: &Arc<ConnectionContext>,
    ) -> Result<Self, SpawnError> {
        let ResolvedEndpoint::Stdio {
            command,
            args,
            cwd,
            env,
            ..
        } = endpoint
        else {
            return Err(SpawnError::refused("", "the server has no command".to_owned()));
        };
        let ConnectionDependencies {
            settings, startup, ..
        } = dependencies;
        let permit = startup.single_process.permit().await;
        // Again, because one attempt to connect may start several processes.
        if let Some(processes) = &dependencies.processes {
            processes.before_start().await.map_err(SpawnError::Files)?;
        }
        startup.begin(command, args, &settings.installations).await;
        let server = connection_context.calls.server();
        let bundled = bundle::program(server, command, args, env, &settings.installations).await;
        let bundled = bundled.map_err(SpawnError::Bundle)?;
        let (command, args, env) = match &bundled {
            Some(bundled) => (&bundled.command, &bundled.args, &bundled.env),
            None => (command, args, env),
        };
        let bundle = bundled.as_ref().map(|bundled| bundled.folder.as_str());
        let cwd = cwd.as_deref().or(bundle);
        let person = dependencies.identity.person();
        startup.take_turn(&settings.start_queue, person).await;
        connection_context.log.begin_phase(&format!("starting {command}"));
        let line = CommandLine {
            command,
            args,
            cwd,
            env,
            bundle,
        };
        let _launch = match &dependencies.processes {
            Some(processes) => Some(processes.launches.read().await),
            None => None,
        };
        let (mut tree, pipes, surroundings) = Box::pin(spawn::spawn(&line, dependencies)).await?;
        let ProcessSurroundings {
            confinement,
            protection,
            private,
        } = surroundings;
        if let Some(restriction) = protection.home_restriction() {
            connection_context.log.note(&restriction);
        }
        let exposure = protection.exposure.clone();
        let confined = confinement.as_ref().map(|confinement| &confinement.running);
        let (sandbox, refusals) = confined.map(|own| (own.support(), own.refusals())).unzip();
        let confirmation = confinement.as_ref().and_then(Confinement::confirmation);
        if let Some(guard) = &settings.orphan_guard {
            tree.guard(guard, command);
        }
        limit(&tree, command, settings.process_limits)?;
        tracing::debug!(server = %connection_context.calls.server(), process = tree.id(), "started");
        let process = tree.id();
        let running = startup.single_process.started(process);
        let of_server = dependencies.processes.as_ref();
        let of_server =
            of_server.map(|processes| (processes.running.started(process), Arc::clone(processes)));
        let (queue, lines) = mpsc::channel(WRITE_QUEUE_LINES_MAX);
        let queued_bytes = Arc::new(AtomicUsize::new(0));
        let stop = CancellationToken::new();
        let pump = ProcessIo {
            connection_context: Arc::clone(connection_context),
            queue: queue.downgrade(),
            queued_bytes: Arc::clone(&queued_bytes),
            stop: stop.clone(),
            message_bytes_max: settings.message_bytes_max,
            stop_timeout: Duration::from_millis(settings.stop_timeout_ms),
            startup: Arc::clone(startup),
            permit: permit.clone(),
            confinement,
            protection,
            _private: private,
            _of_server: of_server,
            _running: running,
        };
        let pump = AbortOnDropHandle::new(tokio::spawn(pump.run(tree, pipes, lines)));
        Ok(Self {
            queue,
            queued_bytes,
            message_bytes_max: settings.message_bytes_max,
            connection_context: Arc::clone(connection_context),
            stop,
            pump: parking_lot::Mutex::new(Some(pump)),
            process,
            permit,
            sandbox,
            refusals,
            confirmation,
            exposure,
        })
    }

    /// Sends a request and waits for its answer. The call must be in the table.
    pub async fn call(&self, id: u64, line: String) -> Result<RawReply, TransportFailure> {
        let answer = self
            .connection_context
            .calls
            .arm(id, self.connection_context.connection);
        if let Err(failure) = self.send(line, Some(id)) {
            return Err(match failure {
                // The process ended a moment ago, and its last output is still being read.
                TransportFailure::NotSent(_) => {
                    let wait = 2 * LAST_WORDS_WAIT + EXIT_STATUS_WAIT;
                    let _ = tokio::time::timeout(wait, self.connection_context.ended()).await;
                    TransportFailure::NotSent(self.connection_context.reason())
                }
                other => other,
            });
        }
        let lost = || TransportFailure::Lost(self.connection_context.reason());
        answer.await.unwrap_or_else(|_| Err(lost()))
    }

    /// Queues a line that has no answer.
    pub fn send(&self, line: String, call: Option<u64>) -> Result<(), TransportFailure> {
        if line.len() > self.message_bytes_max {
            return Err(TransportFailure::TooLarge(self.message_bytes_max));
        }
        enqueue(&self.queue, &self.queued_bytes, line, call).map_err(|refused| match refused {
            QueueRefusal::Full => TransportFailure::Overloaded(
                "too many messages are waiting to be written to the process; retry later".to_owned(),
            ),
            QueueRefusal::Closed => TransportFailure::NotSent(self.connection_context.reason()),
        })
    }

    /// Closes the input of the process and waits until it and all processes that it started have ended.
    pub async fn close(&self) {
        self.stop.cancel();
        let pump = self.pump.lock().take();
        if let Some(pump) = pump {
            // The task ends by itself within three times this duration; otherwise it is aborted, and the processes
            // are killed.
            let _ = pump.await;
        }
    }
}

impl StdioLink {
    /// Suspends or resumes the process and all processes that it started. Returns whether that was possible.
    pub fn suspend(&self, is_suspended: bool) -> bool {
        let signal = if is_suspended {
            GroupSignal::Suspend
        } else {
            GroupSignal::Resume
        };
        // Held during the signal, so that signals are counted in the order in which they are sent.
        let mut suspensions = self.connection_context.suspensions.lock();
        let is_done = self
            .process
            .is_some_and(|process| process::signal_group(process, signal));
        suspensions.set(is_suspended && is_done);
        is_done
    }

    /// Allows the server's next process to start while this one still has calls in flight.
    pub fn allow_next_process(&self) {
        self.permit.release();
    }

    /// Kills the process and all processes that it started, and waits for their end.
    pub async fn kill(&self) {
        let pump = self.pump.lock().take();
        if let Some(pump) = pump {
            pump.abort();
            let _ = pump.await;
        }
    }
}

impl Drop for StdioLink {
    /// Ends the process as [`close`](Self::close) does, without waiting.
    fn drop(&mut self) {
        self.stop.cancel();
        if let Some(pump) = self.pump.lock().take() {
            drop(pump.detach());
        }
    }
}

/// After an error, the caller drops the tree, which ends the process.
fn limit(tree: &ProcessTree, command: &str, limits: process::ProcessLimits) -> Result<(), SpawnError> {
    tree.limit(limits).map_err(|reason| {
        let reason = format!("the memory and file limits of the process cannot be set ({reason})");
        SpawnError::refused(command, reason)
    })
}

enum QueueRefusal {
    Full,
    Closed,
}

fn enqueue(
    queue: &mpsc::Sender<QueuedLine>,
    queued_bytes: &AtomicUsize,
    line: String,
    call: Option<u64>,
) -> Result<(), QueueRefusal> {
    let bytes = line.len();
    if queued_bytes.fetch_add(bytes, Ordering::Relaxed) + bytes > WRITE_QUEUE_BYTES_MAX {
        queued_bytes.fetch_sub(bytes, Ordering::Relaxed);
        return Err(QueueRefusal::Full);
    }
    queue.try_send(QueuedLine { line, call }).map_err(|error| {
        queued_bytes.fetch_sub(bytes, Ordering::Relaxed);
        match error {
            mpsc::error::TrySendError::Full(_) => QueueRefusal::Full,
            mpsc::error::TrySendError::Closed(_) => QueueRefusal::Closed,
        }
    })
}

/// The task that owns the process.
struct ProcessIo {
    connection_context: Arc<ConnectionContext>,
    queue: mpsc::WeakSender<QueuedLine>,
    queued_bytes: Arc<AtomicUsize>,
    stop: CancellationToken,
    message_bytes_max: usize,
    stop_timeout: Duration,
    startup: Arc<Startup>,
    permit: ProcessPermit,
    confinement: Option<Confinement>,
    protection: SecretProtection,
    _private: Option<PrivateFolder>,
    /// Dropped last, after the process has ended.
    _of_server: Option<(RunningProcess, Arc<ServerProcesses>)>,
    _running: RunningProcess,
}

impl ProcessIo {
    async fn run(self, tree: ProcessTree, pipes: Pipes, lines: mpsc::Receiver<QueuedLine>) {
        let _end = ProcessEnd {
            connection_context: Arc::clone(&self.connection_context),
            startup: Arc::clone(&self.startup),
            permit: self.permit.clone(),
        };
        let mut tree = tree; // dropped before the guard
        let Pipes {
            stdin,
            stdout,
            stderr,
        } = pipes;
        let errors = self.keep_stderr(stderr);
        tokio::pin!(errors);
        let mut errors_open = true;
        let reason = {
            // The end of this block drops the process's input and the queue, which closes both.
            let reading = self.read(stdout);
            let writing = self.write(stdin, lines);
            let exposed = self.protection.lost(tree.id());
            let ended = tree.ended();
            tokio::pin!(reading, writing, ended, exposed);
            loop {
                tokio::select! {
                    reason = &mut reading => break reason,
                    reason = &mut writing => break reason,
                    reason = &mut ended => break reason,
                    reason = &mut exposed => break reason,
                    () = self.stop.cancelled() => break "the connection was closed".to_owned(),
                    () = &mut errors, if errors_open => errors_open = false,
                }
            }
        };
        if errors_open && !self.stop.is_cancelled() {
            // The last lines of the server usually explain an early end.
            let _ = tokio::time::timeout(LAST_WORDS_WAIT, &mut errors).await;
        }
        let wait = if self.stop.is_cancelled() {
            LAST_WORDS_WAIT
        } else {
            EXIT_STATUS_WAIT
        };
        let status = tokio::time::timeout(wait, tree.ended()).await.ok();
        self.connection_context
            .lost(self.failure(status.unwrap_or(reason)));
        if self.startup.is_installing() {
            tree.interrupt().await;
        } else {
            tree.stop(self.stop_timeout).await;
        }
    }

    /// The end of the process, with the output that explains it.
    fn failure(&self, description: String) -> Failure {
        let failure = Failure::new(FailureCause::ProcessEnded { description });
        if self.stop.is_cancelled() {
            return failure;
        }
        let context = &self.connection_context;
        let variable = context.log.missing_variable();
        failure
            .with_last_output(
                context.log.last_words(),
                context.has_had_calls.load(Ordering::Relaxed),
            )
            .with_remedy(variable.map(|name| FailureRemedy::AddVariable { name }))
    }

    /// Reads messages until the process closes its output.
    async fn read(&self, stdout: ChildStdout) -> String {
        let stdout = self.startup.single_process.counted(stdout);
        let mut lines =
            FramedRead::with_capacity(stdout, LineDecoder::new(self.message_bytes_max), 16 * 1024);
        loop {
            match lines.next().await {
                Some(Ok(Line::Whole(line))) => {
                    self.connection_context.calls.wait_for_room(line.len()).await;
                    self.received(line);
                }
                Some(Ok(Line::TooLong { id })) => self.passed_over(id),
                Some(Err(error)) => {
                    return format!("cannot read the standard output of the process ({error})");
                }
                None => return "the process closed its output".to_owned(),
            }
        }
    }

    /// A message was too long. Its caller gets an error, if the caller is known.
    fn passed_over(&self, id: Option<u64>) {
        let connection_context = &self.connection_context;
        let bytes_max = self.message_bytes_max;
        connection_context.log.note(&format!(
            "dropped a message of more than {bytes_max} bytes (upstream.message_bytes_max)"
        ));
        let failure = TransportFailure::TooLarge(bytes_max);
        match id {
            Some(id) => {
                // The caller may have stopped waiting.
                connection_context.calls.complete(id, Err(failure));
            }
            None => connection_context.calls.fail_only_waiting(failure),
        }
    }

    fn received_message(&self, message: &Message<'_>) {
        let answer_to = || match &self.confinement {
            Some(confinement) if message.method() == method::ROOTS_LIST => {
                sandboxed::roots::refusing_writes(confinement.running.refusals(), self.answer_to())
            }
            _ => self.answer_to(),
        };
        let answer = self.connection_context.received(message, None, answer_to);
        if let Some(answer) = answer {
            (self.answer_to())(answer);
        }
    }

    /// Completes a call in the memory of its line: a large result is not copied.
    fn received_result(&self, id: u64, line: Vec<u8>, span: Range<usize>) {
        let reply = edit::into_part(line, span).map(RawReply::Result);
        if let Some(answer) = reply.and_then(|reply| self.connection_context.received_reply(id, reply)) {
            (self.answer_to())(answer);
        }
    }

    fn received(&self, line: Bytes) {
        if line.iter().all(u8::is_ascii_whitespace) {
            return;
        }
        match Message::parse_within(&line, self.message_bytes_max) {
            Ok(message) => match message.id_u64().zip(message.result) {
                Some((id, result)) => {
                    let span = edit::span_in(&line, result);
                    self.received_result(id, line.into(), span);
                }
                None => self.received_message(&message),
            },
            Err(ParseError::Batch) => {
                for message in messages_of_batch(&line) {
                    self.received_message(&message);
                }
            }
            Err(error) => {
                // Many servers print other text to standard output, which is mostly harmless.
                self.connection_context.unreadable(&line, &error);
                let beginning = String::from_utf8_lossy(&line[..line.len().min(200)]).into_owned();
                if says_it_listens(&beginning) {
                    self.startup.listens();
                }
                self.connection_context.log.push(
                    LogSource::Stderr,
                    None,
                    &format!("invalid message on the standard output ({error}): {beginning}"),
                );
            }
        }
    }

    /// The sender for the answer to a request of the server.
    fn answer_to(&self) -> AnswerTo {
        let queue = self.queue.clone();
        let queued_bytes = Arc::clone(&self.queued_bytes);
        Box::new(move |line| {
            if let Some(queue) = queue.upgrade() {
                // A server that sends requests but does not read its input gets no answer.
                let _ = enqueue(&queue, &queued_bytes, line, None);
            }
        })
    }

    /// Writes queued lines, several with one system call.
    async fn write(&self, mut stdin: ChildStdin, mut lines: mpsc::Receiver<QueuedLine>) -> String {
        let mut batch = Vec::with_capacity(WRITE_BATCH_LINES_MAX);
        let mut buffer = Vec::with_capacity(8 * 1024);
        let mut has_written = false;
        loop {
            let received = tokio::select! {
                received = lines.recv_many(&mut batch, WRITE_BATCH_LINES_MAX) => received,
                () = input_read(&stdin), if has_written && self.startup.is_installing() => {
                    self.startup.installed();
                    continue;
                }
            };
            if received == 0 {
                return "the connection was closed".to_owned();
            }
            buffer.clear();
            for outgoing in &batch {
                jsonrpc::push_line(&mut buffer, &outgoing.line);
                self.queued_bytes
                    .fetch_sub(outgoing.line.len(), Ordering::Relaxed);
            }
            // From here on, the server may execute the requests, even if writing fails half-way.
            self.connection_context
                .calls
                .mark_sent(batch.iter().filter_map(|outgoing| outgoing.call));
            batch.clear();
            if let Err(error) = stdin.write_all(&buffer).await {
                return format!("cannot write to the standard input of the process ({error})");
            }
            has_written = true;
            buffer.shrink_to(64 * 1024);
        }
    }

    async fn keep_stderr(&self, stderr: ChildStderr) {
        let mut lines = BufReader::new(self.startup.single_process.counted(stderr));
        let mut line = Vec::new();
        loop {
            line.clear();
            // Limited: a longer line is cut at the length that the log allows.
            let mut limited =
                tokio::io::AsyncReadExt::take(&mut lines, troupe_server_log::LOG_LINE_BYTES_MAX as u64);
            match limited.read_until(b'\n', &mut line).await {
                Ok(0) | Err(_) => return,
                Ok(_) => {
                    let text = String::from_utf8_lossy(&line);
                    if says_it_listens(&text) {
                        self.startup.listens();
                    }
                    self.connection_context
                        .log
                        .push(LogSource::Stderr, None, text.trim_end());
                }
            }
        }
    }
}

/// Runs when the process and its task have ended, for whatever reason: ends the calls of the connection and allows
/// the next process to start.
struct ProcessEnd {
    connection_context: Arc<ConnectionContext>,
    startup: Arc<Startup>,
    permit: ProcessPermit,
}

impl Drop for ProcessEnd {
    fn drop(&mut self) {
        self.connection_context.lost("the connection ended unexpectedly");
        self.startup.process_ended();
        self.permit.release();
    }
}
