//! Tasks of modern servers for legacy clients.
//!
//! | Request of the client | Requests to the server |
//! |---|---|
//! | Tool call as a task | Tool call that declares the extension. If the server responds at once, the client receives the result |
//! | Tool call | Tool call without the extension, so the server creates no task |
//! | `tasks/get` | `tasks/get` |
//! | `tasks/result` | `tasks/get` until the task has ended, and `tasks/update` with the client's answers |
//! | `tasks/cancel` | `tasks/cancel`, then `tasks/get` |

use std::collections::HashSet;
use std::time::Duration;

use serde_json::value::RawValue;
use tokio::sync::mpsc;
use tokio::time::Instant;
use troupe_protocol::jsonrpc::{RawMessage, RawReply, edit};
use troupe_protocol::mcp::extensions;
use troupe_protocol::mcp::{method, names};
use troupe_protocol::server::ServerName;

use super::RequestExchanger;
use crate::endpoint::McpEndpoint;
use crate::gateway::McpClient;
use crate::gateway::exchange::Exchange;
use crate::gateway::input::{self, InputRequest};
use crate::gateway::refusal::GatewayRefusal;
use crate::gateway::tasks::{CALL_TIME_MAX, mapping};
use crate::sessions::session::Session;

/// The interval between two `tasks/get`, in milliseconds: the server's `pollIntervalMs` within these bounds.
const POLL_MS_MIN: u64 = 50;
const POLL_MS_USUAL: u64 = 500;
const POLL_MS_MAX: u64 = 5_000;

impl RequestExchanger {
    /// Handles tool calls as tasks and requests about tasks; returns `None` for other requests.
    pub(super) async fn task_of_modern(
        &self,
        exchange: &Exchange<'_>,
        session: &Session,
        params: Option<&RawValue>,
    ) -> Option<Result<RawReply, GatewayRefusal>> {
        if !extensions::has_tasks(&exchange.upstream.info().capabilities) {
            return None;
        }
        let knowing = McpClient {
            capabilities: mapping::knowing(&exchange.client.capabilities)?,
            ..exchange.client.clone()
        };
        let exchange = Exchange {
            client: &knowing,
            upstream: exchange.upstream.clone(),
            task_tool: exchange.task_tool.clone(),
            ..*exchange
        };
        let wants_task = || params.is_some_and(|params| edit::member(params, "task").is_some());
        match exchange.method {
            method::TOOLS_CALL if wants_task() => {
                let params = params.and_then(mapping::without_task);
                Some(self.begin_task(&exchange, session, params).await)
            }
            method::TASKS_GET | method::TASKS_RESULT | method::TASKS_CANCEL => {
                Some(self.ask_for_task(&exchange, session, params).await)
            }
            _ => None,
        }
    }

    async fn begin_task(
        &self,
        exchange: &Exchange<'_>,
        session: &Session,
        params: Option<Box<RawValue>>,
    ) -> Result<RawReply, GatewayRefusal> {
        let reply = Box::pin(self.in_rounds(exchange, session, params)).await?;
        let RawReply::Result(result) = &reply else {
            return Ok(reply);
        };
        let Some(created) = mapping::created_for_legacy(result) else {
            return Ok(reply);
        };
        self.task_tracker.note_task(exchange, &created);
        Ok(RawReply::Result(created))
    }

    async fn ask_for_task(
        &self,
        exchange: &Exchange<'_>,
        session: &Session,
        params: Option<&RawValue>,
    ) -> Result<RawReply, GatewayRefusal> {
        let (id, _) = self.task_tracker.own_task(exchange, params)?;
        match exchange.method {
            method::TASKS_RESULT => self.result_of(exchange, session, &id).await,
            method::TASKS_CANCEL => match self.about(exchange, method::TASKS_CANCEL, &id, None).await? {
                RawReply::Result(_) => self.seen_by_legacy(exchange, &id).await,
                refused @ RawReply::Error(_) => Ok(refused),
            },
            _ => self.seen_by_legacy(exchange, &id).await,
        }
    }

    async fn seen_by_legacy(&self, exchange: &Exchange<'_>, id: &str) -> Result<RawReply, GatewayRefusal> {
        let garbled =
            || GatewayRefusal::of_protocol(exchange.server, "the task in the response is not an object");
        match self.about(exchange, method::TASKS_GET, id, None).await? {
            RawReply::Result(task) => Ok(RawReply::Result(mapping::legacy(&task).ok_or_else(garbled)?)),
            refused @ RawReply::Error(_) => Ok(refused),
        }
    }

    /// Waits for the task's result. Until then, the client receives the server's requests for input.
    async fn result_of(
        &self,
        exchange: &Exchange<'_>,
        session: &Session,
        id: &str,
    ) -> Result<RawReply, GatewayRefusal> {
        let until = Instant::now() + CALL_TIME_MAX;
        let mut asked = HashSet::new();
        loop {
            let task = match self.about(exchange, method::TASKS_GET, id, None).await? {
                RawReply::Result(task) => task,
                refused @ RawReply::Error(_) => return Ok(refused),
            };
            if let Some(outcome) = mapping::outcome_for_legacy(&task, id) {
                return Ok(outcome);
            }
            let requests = edit::member(&task, "inputRequests").map(input::requests_of);
            let requests = not_asked_yet(requests.unwrap_or_default(), &mut asked);
            if let Some(to_client) = exchange.notifications
                && !requests.is_empty()
            {
                let exposed = match exchange.endpoint {
                    McpEndpoint::Server(_) => id.to_owned(),
                    _ => names::exposed_name(exchange.server.as_str(), id),
                };
                let responses = answers(exchange.server, session, to_client, &requests, &exposed).await?;
                let updated = self.about(exchange, method::TASKS_UPDATE, id, Some(&responses));
                if let refused @ RawReply::Error(_) = updated.await? {
                    return Ok(refused);
                }
            }
            let pause = mapping::interval_ms(&task).unwrap_or(POLL_MS_USUAL);
            let pause = Duration::from_millis(pause.clamp(POLL_MS_MIN, POLL_MS_MAX));
            if Instant::now() + pause > until {
                return Err(GatewayRefusal::too_late(
                    exchange.server,
                    exchange.method,
                    CALL_TIME_MAX,
                ));
            }
            tokio::time::sleep(pause).await;
        }
    }

    async fn about(
        &self,
        exchange: &Exchange<'_>,
        method: &str,
        id: &str,
        input_responses: Option<&str>,
    ) -> Result<RawReply, GatewayRefusal> {
        let mut params = String::from("{\"taskId\":");
        edit::push_string(&mut params, id);
        if let Some(responses) = input_responses {
            params.push_str(",\"inputResponses\":");
            params.push_str(responses);
        }
        params.push('}');
        let options = self.task_tracker.options_about_task(exchange);
        let asked = exchange.upstream.request(method, mapping::raw(&params), options);
        Ok(asked.await?)
    }
}

/// The requests that the client has not received yet. A server lists a request until it has processed the answer. `asked` has the
/// keys of the last list, which are unique within a task.
fn not_asked_yet(
    listed: Vec<(String, InputRequest)>,
    asked: &mut HashSet<String>,
) -> Vec<(String, InputRequest)> {
    let keys = listed.iter().map(|(key, _)| key.clone()).collect();
    let before = std::mem::replace(asked, keys);
    let new = listed.into_iter().filter(|(key, _)| !before.contains(key));
    new.collect()
}

/// The client's answers to the server's requests, as an object. A form without an answer counts as cancelled.
///
/// # Errors
/// If the client does not answer another request: the server accepts no errors as answers.
async fn answers(
    server: &ServerName,
    session: &Session,
    to_client: &mpsc::Sender<RawMessage>,
    requests: &[(String, InputRequest)],
    id: &str,
) -> Result<String, GatewayRefusal> {
    let mut answers = "{".to_owned();
    for (key, request) in requests {
        let params = request.params().and_then(|params| mapping::related(params, id));
        let is_declared = session.profile.admits(request.method(), params.as_deref());
        let reply = if is_declared {
            input::ask_client(session, to_client, request.method(), params.as_deref()).await
        } else {
            Err(format!("the client does not support {}", request.method()))
        };
        let answer = match reply.and_then(|reply| input::granted(request.method(), reply)) {
            Ok(answer) => answer.get().to_owned(),
            Err(_) if request.method() == method::ELICITATION_CREATE => r#"{"action":"cancel"}"#.to_owned(),
            Err(reason) => return Err(input::refused(server, reason)),
        };
        if answers.len() > 1 {
            answers.push(',');
        }
        edit::push_string(&mut answers, key);
        answers.push(':');
        answers.push_str(&answer);
    }
    answers.push('}');
    Ok(answers)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_client_receives_each_request_of_a_task_once() {
        let mut asked = HashSet::new();
        let mut new = |listed: &str| {
            let listed = RawValue::from_string(listed.to_owned()).unwrap();
            let new = not_asked_yet(input::requests_of(&listed), &mut asked);
            new.into_iter().map(|(key, _)| key).collect::<Vec<_>>()
        };
        assert_eq!(new(r#"{"a":{"method":"roots/list"}}"#), ["a"]);
        let both = r#"{"a":{"method":"roots/list"},"b":{"method":"roots/list"}}"#;
        assert_eq!(new(both), ["b"]);
        assert!(new(both).is_empty());
    }
}
