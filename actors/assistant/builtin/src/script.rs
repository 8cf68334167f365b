//! The tools that run a script and that wait.
//!
//! Each script runs in a process of its own, as a calculation does. The way in makes its calls ([`ScriptHost`]).

use std::io::{self, Write as _};
use std::path::Path;
use std::process::ExitCode;
use std::rc::Rc;
use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::Child;
use tokio::process::{ChildStdin, ChildStdout};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::timeout;
use troupe_outbound::ScriptCall;
use troupe_outbound::{LocalCall, ScriptHost};
use troupe_policy::CallContext;
use troupe_policy::guards::notices_of;
use troupe_protocol::access::Principal;
use troupe_protocol::error::Code;
use troupe_protocol::mcp::method;
use troupe_protocol::mcp::names::READ_RESULT;
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;
use troupe_script::engine::{self, MessageSender};
use troupe_script::messages::{HostRequest, HostResponse, ScriptMessage, StartMessage};
use troupe_script::report::ScriptReport;
use troupe_script::{MEMORY_BYTES_MAX, MESSAGE_BYTES_MAX, ScriptError, WORK_SECONDS_MAX};

use super::calculator::hidden_command;
use super::{files, results};
use crate::launcher::SCRIPTS_MAX;
use crate::launcher::SCRIPTS_OF_CALLER_MAX;
use crate::reply::{failure, read, refused, said};
use crate::services::BuiltinServices;
use crate::truncation;
use troupe_documents::parser_process::limit_process;
use troupe_tools::SERVER_NAME;
use troupe_tools::results::data::{link_of_guard, value_of};

/// The command of the program that runs a script; hidden from people.
pub const COMMAND: &str = "run-script";
const START_TIMEOUT: Duration = Duration::from_secs(30);
/// A script ends this long before the deadline of its call, so that its report arrives.
const REPORT_TIMEOUT: Duration = Duration::from_secs(2);

/// Arguments of `run_script`.
#[derive(Deserialize)]
pub(super) struct RunScript {
    code: String,
}

/// Arguments of `wait`.
#[derive(Deserialize)]
pub(super) struct WaitArguments {
    seconds: u64,
}

/// Runs a script. Dropping the future ends its process and cancels its calls.
pub(super) async fn run(
    services: &BuiltinServices,
    RunScript { code }: RunScript,
    principal: &Principal,
    call: &LocalCall,
) -> Value {
    let Some(host) = call.script.as_deref() else {
        return refused(
            Code::CallForbidden,
            "scripts run only in the chat and at MCP endpoints",
        );
    };
    let scripts = &services.scripts;
    let deadline = call.deadline;
    let wait_max = START_TIMEOUT.min(deadline.remaining() / 2);
    let Ok(Some(_place)) = timeout(wait_max, scripts.place(principal)).await else {
        let reason = format!(
            "a node runs {SCRIPTS_MAX} scripts at once, and {SCRIPTS_OF_CALLER_MAX} for one caller; retry when one has ended"
        );
        return refused(Code::TooManyRequests, reason);
    };
    let suspended = host
        .take_process()
        .and_then(|process| process.downcast::<SuspendedScript>().ok());
    let process = match suspended {
        Some(suspended) => suspended.process,
        None => match ScriptProcess::spawn(&scripts.program) {
            Ok(process) => process,
            Err(error) => return refused(Code::Internal, format!("cannot start the script: {error}")),
        },
    };
    let mut run = ScriptRun {
        services,
        principal,
        host,
        deadline,
        process,
    };
    let left = deadline.remaining();
    let time_max = left - REPORT_TIMEOUT.min(left / 5);
    let ended = timeout(time_max, run.drive(code)).await;
    match ended.unwrap_or(Err(ScriptError::Deadline)) {
        // The call record must not show a pause as a failure.
        Err(ScriptError::Suspended) => {
            if let Some(permit) = scripts.permit_to_wait() {
                host.keep_process(Box::new(SuspendedScript {
                    process: run.process,
                    _permit: permit,
                }));
            }
            said("The script waits for calls that have not been made yet.")
        }
        ended => run.process.report.into_result(ended),
    }
}

/// The process of a script, and what it has done so far.
struct ScriptProcess {
    /// Ends the process when it is dropped.
    _child: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
    report: ScriptReport,
    /// What the script waits for while it is suspended.
    pending: Option<RequestBatch>,
}

struct RequestBatch {
    requests: Vec<HostRequest>,
    calls: Vec<ScriptCall>,
}

struct SuspendedScript {
    process: ScriptProcess,
    _permit: OwnedSemaphorePermit,
}

impl ScriptProcess {
    fn spawn(program: &Path) -> io::Result<Self> {
        // The same time zone on every node, because a script may continue on another one.
        let mut child = hidden_command(program, COMMAND).env("TZ", "UTC").spawn()?;
        Ok(Self {
            input: child.stdin.take().ok_or(io::ErrorKind::BrokenPipe)?,
            output: BufReader::new(child.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?),
            _child: child,
            report: ScriptReport::default(),
            pending: None,
        })
    }
}

/// One run of a script.
struct ScriptRun<'a> {
    services: &'a BuiltinServices,
    principal: &'a Principal,
    host: &'a dyn ScriptHost,
    deadline: Deadline,
    process: ScriptProcess,
}

impl ScriptRun<'_> {
    /// Serves the process until the script ends, and returns what the script returned.
    async fn drive(&mut self, code: String) -> Result<Option<String>, ScriptError> {
        let start = self.host.start();
        let mut to_send = Some(match self.process.pending.take() {
            Some(batch) => self.answer(batch).await?,
            None => format!("{}\n", json!(StartMessage { code, start })),
        });
        loop {
            if let Some(line) = to_send.take() {
                let sent = self.process.input.write_all(line.as_bytes()).await;
                sent.map_err(|_| ScriptError::Died)?;
            }
            let mut line = Vec::new();
            let mut limited = (&mut self.process.output).take(MESSAGE_BYTES_MAX);
            let received = limited.read_until(b'\n', &mut line).await;
            if limited.limit() == 0 {
                return Err(ScriptError::MessageTooLarge);
            }
            if received.is_err() || !line.ends_with(b"\n") {
                return Err(ScriptError::Died);
            }
            let message = serde_json::from_slice::<ScriptMessage>(&line);
            match message.map_err(|error| ScriptError::Unreadable(error.to_string()))? {
                ScriptMessage::Print(text) => self.process.report.print(&text),
                ScriptMessage::File(file) => self.process.report.add_file(file, create_file)?,
                ScriptMessage::Wants(requests) => {
                    let calls = self.process.report.begin_calls(&requests)?;
                    to_send = Some(self.answer(RequestBatch { requests, calls }).await?);
                }
                ScriptMessage::Returned(text) => return Ok(text),
                ScriptMessage::Failed(error) => return Err(ScriptError::Thrown(error)),
                ScriptMessage::OutOfTime => return Err(ScriptError::OutOfTime),
                ScriptMessage::OutOfMemory => return Err(ScriptError::OutOfMemory),
            }
        }
    }

    /// The line with the answers to a batch.
    async fn answer(&mut self, batch: RequestBatch) -> Result<String, ScriptError> {
        let Some(mut outcomes) = self.host.call(batch.calls.clone()).await else {
            self.process.pending = Some(batch);
            return Err(ScriptError::Suspended);
        };
        for (index, outcome) in outcomes.iter_mut().enumerate() {
            for notice in outcome.result.iter().flat_map(notices_of) {
                self.process.report.add_notice(index, notice);
            }
            if let Some(reason) = outcome.result.as_ref().ok().and_then(failure_of) {
                outcome.result = Err(reason);
            }
        }
        self.process.report.end_calls(&outcomes);
        let mut outcomes = outcomes.into_iter();
        let mut answers = Vec::new();
        for want in batch.requests {
            let mut answer = match want {
                HostRequest::Call(_) => outcomes.next().ok_or(ScriptError::Suspended)?.result,
                HostRequest::Result(name) => self.stored(&name).await,
            };
            // A script must not compute with the beginning of a result.
            if let Some(link) = answer.as_ref().ok().and_then(link_of_guard) {
                answer = self.earlier(&link).await;
            }
            let answer = answer
                .and_then(truncation::require_whole)
                .map(|result| value_of(&result));
            answers.push(self.process.report.encode(&answer)?);
        }
        Ok(format!("[{}]\n", answers.join(",")))
    }

    /// A result that the script names. For rules with `after`, this counts as a call of `read_result`.
    async fn stored(&self, name: &str) -> HostResponse {
        self.host.note_stored_result();
        let upstreams = (self.services.upstreams)().ok_or("the node is stopping")?;
        let server = ServerName::new(SERVER_NAME).map_err(|error| error.to_string())?;
        let source = upstreams.source();
        let request = CallContext {
            task_tool: Some(READ_RESULT),
            ..CallContext::new(&source, self.principal, &server, method::TASKS_RESULT, None)
        };
        upstreams
            .gate()
            .mark_request(&request)
            .await
            .map_err(|error| error.to_string())?;
        self.earlier(name).await
    }

    /// An earlier `CallToolResult`.
    async fn earlier(&self, name: &str) -> HostResponse {
        let (Ok(result) | Err(result)) =
            results::whole(self.services, name, self.principal, self.deadline).await;
        failure_of(&result).map_or(Ok(result), Err)
    }
}

/// A text file of a script is made like any other, so that text in a CSV file stays text.
fn create_file(name: &str, text: &str) -> Value {
    match read(json!({ "name": name, "text": text })) {
        Ok(arguments) => files::create(arguments),
        Err(error) => failure(&error),
    }
}

/// What a tool said, if it failed.
fn failure_of(result: &Value) -> Option<String> {
    (result["isError"] == true).then(|| match value_of(result) {
        Value::String(text) => text,
        value => value.to_string(),
    })
}

/// Waits, unless the call would time out first.
pub(super) async fn wait(WaitArguments { seconds }: WaitArguments, deadline: Deadline) -> Value {
    let time = Duration::from_secs(seconds);
    let left = deadline.remaining();
    if time >= left {
        let reason = format!(
            "the time limit of this call ends in {} s; wait less",
            left.as_secs()
        );
        return refused(Code::ArgumentsInvalid, reason);
    }
    tokio::time::sleep(time).await;
    said(&format!("Waited {seconds} s."))
}

/// Runs the command [`COMMAND`]: runs one script over standard input and output.
pub fn serve_process() -> ExitCode {
    // The engine's own limits come first. These end the work that the engine cannot interrupt.
    limit_process(2 * MEMORY_BYTES_MAX as u64, WORK_SECONDS_MAX + 2);
    let send: MessageSender = Rc::new(|line: &str| {
        // The node may be gone.
        let _ = writeln!(io::stdout(), "{line}");
    });
    let lines = io::stdin().lines().map_while(Result::ok);
    engine::serve(lines, &send, Duration::from_secs(WORK_SECONDS_MAX));
    ExitCode::SUCCESS
}
