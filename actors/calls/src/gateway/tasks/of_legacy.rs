//! Tasks of legacy servers for modern clients.
//!
//! | Request of the client | Requests to the server |
//! |---|---|
//! | Tool call with the extension | Tool call as a task, if the tool supports tasks |
//! | Tool call without the extension, of a tool that requires tasks | None: the client receives error -32021 |
//! | `tasks/get` | `tasks/get`, and `tasks/result` for tasks that have ended or require input |
//! | `tasks/update` | Responses to the requests that the server has sent on the stream of `tasks/result` |
//! | `tasks/cancel` | `tasks/cancel`; succeeds for tasks that have already ended |

use std::time::Duration;

use serde_json::value::RawValue;
use tokio::sync::mpsc;
use tokio::time::timeout;
use troupe_connections::upstream::{CallOptions, QuestionsTo, ServerQuestion};
use troupe_protocol::jsonrpc::{ErrorObject, RawReply, code as jsonrpc_code, edit};
use troupe_protocol::mcp::{ListKind, method};
use troupe_runtime::Deadline;
use troupe_runtime::OpaqueArc;

use super::CALL_TIME_MAX;
use super::TaskTracker;
use super::mapping::{self, TaskSupport};
use super::table::Task;
use crate::gateway::connector::ServerConnector;
use crate::gateway::exchange::Exchange;
use crate::gateway::refusal::GatewayRefusal;
use crate::sessions::messages::SessionsHandle;
use crate::suspended::QUESTION_BATCH_WINDOW;

/// Timeout for the first request for input after a task has the status `input_required`.
const ASK_TIMEOUT: Duration = Duration::from_millis(1_000);

/// Serves the tasks of legacy servers to modern clients.
pub(in crate::gateway) struct LegacyTasks {
    pub sessions: SessionsHandle,
    pub connector: OpaqueArc<ServerConnector>,
    pub task_tracker: OpaqueArc<TaskTracker>,
}

impl LegacyTasks {
    /// The parameters for a tool call of this modern client at a legacy server.
    ///
    /// # Errors
    /// If the tool requires tasks, and the client does not support tasks.
    pub(crate) async fn perhaps_a_task(
        &self,
        exchange: &Exchange<'_>,
        params: Option<Box<RawValue>>,
    ) -> Result<Option<Box<RawValue>>, GatewayRefusal> {
        let Some(given) = params else { return Ok(None) };
        if !mapping::legacy_server_has(&exchange.upstream.info().capabilities) {
            return Ok(Some(given));
        }
        let name = edit::string_member(&given, "name");
        let tools = exchange
            .upstream
            .list(ListKind::Tools, self.connector.deadline(exchange.server))
            .await?;
        let tool = tools.iter().find(|tool| Some(&*tool.name) == name.as_deref());
        let support = tool.map_or(TaskSupport::Forbidden, |tool| TaskSupport::of(&tool.raw));
        let knows = mapping::client_knows(&exchange.client.capabilities);
        let changed = match support {
            TaskSupport::Required if !knows => return Err(GatewayRefusal::NeedsTasks),
            TaskSupport::Required | TaskSupport::Optional if knows => mapping::as_task(&given),
            // The member `task` of earlier revisions has no meaning in a modern request.
            _ => mapping::without_task(&given),
        };
        Ok(Some(changed.unwrap_or(given)))
    }

    /// Converts the reply to such a call.
    pub(crate) fn perhaps_begun(&self, exchange: &Exchange<'_>, reply: RawReply) -> RawReply {
        let RawReply::Result(result) = &reply else {
            return reply;
        };
        match mapping::created_for_modern(result) {
            Some(created) => {
                self.task_tracker.note_task(exchange, &created);
                RawReply::Result(created)
            }
            None => reply,
        }
    }

    /// `tasks/get`, `tasks/update` and `tasks/cancel`.
    pub(crate) async fn task_of_legacy(
        &self,
        exchange: &Exchange<'_>,
        params: Option<Box<RawValue>>,
    ) -> Result<RawReply, GatewayRefusal> {
        if !mapping::client_knows(&exchange.client.capabilities) {
            return Err(GatewayRefusal::NeedsTasks);
        }
        let (id, task) = self.task_tracker.own_task(exchange, params.as_deref())?;
        match exchange.method {
            method::TASKS_GET => self.look_at(exchange, &id, task.as_ref()).await,
            method::TASKS_UPDATE => self.update(exchange, &id, task.as_ref(), params.as_deref()).await,
            _ => self.cancel_task(exchange, &id).await,
        }
    }

    async fn look_at(
        &self,
        exchange: &Exchange<'_>,
        id: &str,
        known: Option<&Task>,
    ) -> Result<RawReply, GatewayRefusal> {
        let seen = match self.ask_about(exchange, method::TASKS_GET, id).await? {
            RawReply::Result(seen) => seen,
            refused @ RawReply::Error(_) => return Ok(refused),
        };
        let garbled =
            || GatewayRefusal::of_protocol(exchange.server, "the task in the response is not an object");
        let task = match mapping::status(&seen).as_deref() {
            Some("completed" | "failed") => {
                let outcome = self.ask_about(exchange, method::TASKS_RESULT, id).await?;
                mapping::ended_for_modern(&seen, &outcome)
            }
            Some("input_required") => {
                if let Some(known) = known {
                    self.listen_for_input_requests(exchange, id, known);
                    self.wait_for_input_requests(known).await;
                }
                wishing(&seen, known)
            }
            _ => mapping::modern(&seen, &[]),
        };
        Ok(RawReply::Result(task.ok_or_else(garbled)?))
    }

    /// Receives the questions of the server, on the stream of `tasks/result` (2025-11-25,
    /// basic/utilities/tasks, "Input Required Status").
    fn listen_for_input_requests(&self, exchange: &Exchange<'_>, id: &str, task: &Task) {
        if !task.input_requests.begin_listening() {
            return;
        }
        let (to, questions) = QuestionsTo::channel(task.profile);
        let options = CallOptions {
            deadline: Deadline::within(CALL_TIME_MAX),
            timeout: None,
            questions: Some(to),
            ..self.task_tracker.options_about_task(exchange)
        };
        let upstream = exchange.upstream.clone();
        let params = task_params(id);
        let listening = InputListener(task.clone());
        self.sessions.finish(Box::pin(async move {
            let request = upstream.request(method::TASKS_RESULT, params, options);
            listening.until(request, questions).await;
        }));
    }

    async fn wait_for_input_requests(&self, task: &Task) {
        let asked = task.input_requests.asked.notified();
        let has_none = task.input_requests.open.lock().is_empty();
        if has_none && timeout(ASK_TIMEOUT, asked).await.is_ok() {
            tokio::time::sleep(QUESTION_BATCH_WINDOW).await;
        }
    }

    async fn update(
        &self,
        exchange: &Exchange<'_>,
        id: &str,
        task: Option<&Task>,
        params: Option<&RawValue>,
    ) -> Result<RawReply, GatewayRefusal> {
        let Some(task) = task else {
            // The server decides whether the task exists.
            return Ok(match self.ask_about(exchange, method::TASKS_GET, id).await? {
                RawReply::Result(_) => done(),
                refused @ RawReply::Error(_) => refused,
            });
        };
        if let Some(responses) = params.and_then(|params| edit::member(params, "inputResponses")) {
            task.input_requests.open.lock().answer(responses);
        }
        Ok(done())
    }

    async fn cancel_task(&self, exchange: &Exchange<'_>, id: &str) -> Result<RawReply, GatewayRefusal> {
        let refused = match self.ask_about(exchange, method::TASKS_CANCEL, id).await? {
            RawReply::Result(_) => return Ok(done()),
            RawReply::Error(error) => error,
        };
        let may_have_ended =
            ErrorObject::read(&refused).is_some_and(|error| error.code == jsonrpc_code::INVALID_PARAMS);
        if may_have_ended
            && let RawReply::Result(seen) = self.ask_about(exchange, method::TASKS_GET, id).await?
            && matches!(
                mapping::status(&seen).as_deref(),
                Some("completed" | "failed" | "cancelled")
            )
        {
            return Ok(done());
        }
        Ok(RawReply::Error(refused))
    }

    async fn ask_about(
        &self,
        exchange: &Exchange<'_>,
        method: &str,
        id: &str,
    ) -> Result<RawReply, GatewayRefusal> {
        let options = self.task_tracker.options_about_task(exchange);
        let asked = exchange.upstream.request(method, task_params(id), options);
        Ok(asked.await?)
    }
}

/// Receives the server's requests for the input of a task.
struct InputListener(Task);

impl InputListener {
    async fn until<Reply>(
        self,
        request: impl Future<Output = Reply>,
        mut questions: mpsc::Receiver<ServerQuestion>,
    ) {
        let mut request = std::pin::pin!(request);
        loop {
            tokio::select! {
                biased;
                Some(question) = questions.recv() => self.0.input_requests.ask(question),
                _ = &mut request => return,
            }
        }
    }
}

impl Drop for InputListener {
    fn drop(&mut self) {
        self.0.input_requests.end_listening();
    }
}

/// A task that requires input, with the server's requests. Until the first request arrives, the status is `working`.
fn wishing(seen: &RawValue, task: Option<&Task>) -> Option<Box<RawValue>> {
    let requests = task.map_or_else(
        || "{}".to_owned(),
        |task| task.input_requests.open.lock().to_requests(),
    );
    let working = mapping::raw("\"working\"")?;
    let requests = mapping::raw(&requests)?;
    if requests.get() == "{}" {
        return mapping::modern(seen, &[("status", &working)]);
    }
    mapping::modern(seen, &[("inputRequests", &requests)])
}

fn task_params(id: &str) -> Option<Box<RawValue>> {
    let mut params = String::from("{\"taskId\":");
    edit::push_string(&mut params, id);
    params.push('}');
    mapping::raw(&params)
}

/// An empty result.
fn done() -> RawReply {
    let empty = RawValue::from_string("{}".to_owned());
    RawReply::Result(empty.unwrap_or_else(|_| RawValue::NULL.to_owned()))
}
