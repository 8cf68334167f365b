//! Long calls as tasks. The task has the call's ID and is read from the call's record, so every node answers for it.
//!
//! A task is written in the format of 2025-11-25, and [mapped](super::tasks::mapping) for modern clients.

pub(super) mod long_call;

use std::sync::Arc;

use futures::StreamExt;
use futures::future::BoxFuture;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value, json};
use tokio::time::timeout;
use troupe_connections::upstream::LongCallOutcome;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_outbound::StillRunning;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::jsonrpc::edit::{self, json_string};
use troupe_protocol::long_call::{LongCall, LongCallState};
use troupe_protocol::mcp::names;
use troupe_protocol::mcp::{Era, Profile, method};
use troupe_protocol::server::ServerName;
use troupe_runtime::OpaqueArc;

use super::ClientRequest;
use super::call_tool::RequestForwarder;
use super::long_calls::LongCallReader;
use super::long_calls::declarations::TaskDeclarations;
use super::long_calls::questions::input_requests;
use super::params::with_member;
use super::permitted::ServerDirectory;
use super::refusal::{CHECK_FIRST, GatewayRefusal};
use super::reply::error_text;
use super::tasks::TaskTable;
use super::tasks::exposed::{AT_ONCE_MAX, CAPTURE_TIME_MAX, PAGE_TASKS};
use super::tasks::{CALL_TIME_MAX, exposed, mapping};
use crate::answer::GatewayResponse;
use crate::translation::bridge;

const POLL_INTERVAL_MS: u64 = 1_000;

/// Answers requests about tasks that no single server has: lists, and Troupe's long calls.
pub(in crate::gateway) struct ExposedTasks {
    pub upstreams: UpstreamsHandle,
    pub tasks: Arc<TaskTable>,
    pub directory: OpaqueArc<ServerDirectory>,
    pub long_calls: OpaqueArc<LongCallReader>,
    pub task_declarations: OpaqueArc<TaskDeclarations>,
    pub forwarder: OpaqueArc<RequestForwarder>,
}

impl ExposedTasks {
    /// The client's long calls at these servers, then its other tasks there that this node knows; each newest first.
    pub(crate) async fn list_tasks(
        &self,
        request: &ClientRequest,
        is_part: impl Fn(&ServerName) -> bool,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let principal = &*request.client.principal;
        let mut long_calls = self.upstreams.long_calls(Some(principal)).await?;
        long_calls.retain(|call| self.task_declarations.makes_tasks_for(&call.server));
        let mut own: Vec<(ServerName, Box<str>)> = Vec::new();
        for call in long_calls.iter().rev() {
            own.push((call.server.clone(), call.id.to_string().into()));
        }
        own.extend(self.tasks.of_owner(&principal.identity()));
        own.retain(|(server, _)| is_part(server));
        let cursor = request
            .params
            .as_deref()
            .and_then(|params| edit::member(params, "cursor"));
        if let Some(cursor) = cursor {
            let is_last = |(server, id): &(ServerName, Box<str>)| {
                json_string(&names::exposed_name(server.as_str(), id)) == cursor.get()
            };
            let last = own.iter().position(is_last);
            let last = last.ok_or_else(|| {
                GatewayRefusal::InvalidParams(
                    "params.cursor must be the nextCursor of the previous page".to_owned(),
                )
            })?;
            own.drain(..=last);
        }
        let has_more = own.len() > PAGE_TASKS;
        own.truncate(PAGE_TASKS);
        let next = if has_more { own.last() } else { None };
        let next = next.map(|(server, id)| names::exposed_name(server.as_str(), id));
        let looking = own
            .into_iter()
            .map(|(server, id)| -> BoxFuture<'_, Option<Box<str>>> {
                if let Some(call) = long_calls.iter().find(|call| call.id.to_string() == *id) {
                    let task: Box<str> = task_of(call, None).to_string().into();
                    return Box::pin(std::future::ready(Some(task)));
                }
                let params = format!("{{\"taskId\":{}}}", json_string(&id));
                let look = ClientRequest {
                    endpoint: request.endpoint.clone(),
                    client: request.client.clone(),
                    method: method::TASKS_GET.into(),
                    params: mapping::raw(&params).map(Into::into),
                    notifications: None,
                    session: request.session.clone(),
                    param_headers: None,
                    in_script: None,
                    disconnected: None,
                };
                Box::pin(async move {
                    let seen = self.forwarder.forward(&server, look, None, None, |_| None);
                    match timeout(CAPTURE_TIME_MAX, seen).await {
                        Ok(Ok(GatewayResponse::Result(task))) => Some(task),
                        // The task has expired, or its server is unavailable.
                        _ => None,
                    }
                })
            });
        let looking: Vec<BoxFuture<'_, Option<Box<str>>>> = looking.collect();
        let tasks: Vec<Option<Box<str>>> = futures::stream::iter(looking)
            .buffered(AT_ONCE_MAX)
            .collect()
            .await;
        let tasks: Vec<Box<str>> = tasks.into_iter().flatten().collect();
        let next = next.map_or_else(String::new, |next| {
            format!(",\"nextCursor\":{}", json_string(&next))
        });
        Ok(GatewayResponse::Result(
            format!("{{\"tasks\":[{}]{next}}}", tasks.join(",")).into(),
        ))
    }

    /// `tasks/get`, `tasks/result`, `tasks/update` and `tasks/cancel`.
    pub(crate) async fn task_of_long_call(
        &self,
        request: &ClientRequest,
        mut call: LongCall,
        mut outcome: Option<LongCallOutcome>,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let era = request.client.era;
        let requested = request.method.as_str();
        if matches!(
            (era, requested),
            (Era::Modern, method::TASKS_RESULT) | (Era::Legacy, method::TASKS_UPDATE)
        ) {
            return Err(GatewayRefusal::MethodNotFound(requested.to_owned()));
        }
        if era == Era::Modern && !mapping::client_knows(&request.client.capabilities) {
            return Err(GatewayRefusal::NeedsTasks);
        }
        if requested == method::TASKS_RESULT && outcome.is_none() {
            let task_id = call.id.to_string();
            let of_task = |params: &RawValue| mapping::related(params, &task_id);
            (call, outcome) = self
                .long_calls
                .wait_and_ask(call.id, request, CALL_TIME_MAX, &of_task)
                .await?;
        }
        let mut questions = Vec::new();
        if outcome.is_none() && requested == method::TASKS_UPDATE {
            self.long_calls.take_answers(call.id, request).await;
        } else if outcome.is_none() && requested == method::TASKS_GET {
            questions = self.long_calls.open_questions(call.id, request).await;
        }
        let carries_outcome = matches!(
            (era, requested),
            (Era::Legacy, method::TASKS_RESULT) | (Era::Modern, method::TASKS_GET)
        );
        if carries_outcome && let Some(ended) = outcome.take() {
            let upstreams = &self.upstreams;
            let is_declared = request.is_notice_declared();
            let told = upstreams.with_structured_notice(&call, &request.client.principal, ended, is_declared);
            outcome = Some(told.await);
            upstreams.deliver_long_call(call.id);
        }
        if let Some(Ok(RawReply::Result(result))) = outcome.as_ref().map(|outcome| &outcome.reply)
            && let Some(own) = mapping::created_id(result)
        {
            return Box::pin(self.follow(request, &call, &own)).await;
        }
        if requested == method::TASKS_CANCEL && outcome.is_none() {
            let principal = self
                .directory
                .principal_at(&request.client.principal, &request.endpoint);
            call = self
                .upstreams
                .cancel_long_call(call.id, Some(&*principal))
                .await?;
        }
        let answer = outcome.map(|outcome| self.long_calls.answer_of(request, &call.server, outcome));
        let garbled = || GatewayRefusal::of_protocol(&call.server, "the result of the tool is not an object");
        let mut task = task_of(&call, answer.as_ref());
        if !questions.is_empty() {
            task["status"] = "input_required".into();
        }
        let result = match (era, requested, answer) {
            (_, method::TASKS_RESULT, None) => {
                return Err(GatewayRefusal::too_late(&call.server, requested, CALL_TIME_MAX));
            }
            (_, method::TASKS_RESULT, Some(GatewayResponse::Result(result))) => {
                edit::known(&result).and_then(|result| mapping::related(result, &call.id.to_string()))
            }
            (_, method::TASKS_RESULT, Some(error)) => return Ok(error),
            (Era::Legacy, method::TASKS_CANCEL, Some(_)) => {
                return Err(GatewayRefusal::InvalidParams(format!(
                    "task {} has already ended",
                    call.id
                )));
            }
            (Era::Legacy, ..) => to_raw_value(&task).ok(),
            (_, method::TASKS_GET, None) if !questions.is_empty() => {
                asking_modern(&task, &input_requests(&questions))
            }
            (_, method::TASKS_GET, answer) => for_modern(
                &task,
                if call.state != LongCallState::Cancelled {
                    answer
                } else {
                    None
                },
            ),
            _ => mapping::raw("{}"),
        };
        let result = result.ok_or_else(garbled)?;
        Ok(GatewayResponse::Result(match era {
            Era::Legacy => result.into(),
            Era::Modern => bridge::completed(requested, result.get()).into(),
        }))
    }

    /// Asks the server about the task that it has made of a long call. The client knows only the call's ID.
    async fn follow(
        &self,
        request: &ClientRequest,
        call: &LongCall,
        own: &str,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let server = &call.server;
        let client = &request.client;
        let id = call.id.to_string();
        if self.tasks.get(server, own).is_none() {
            let owner = client.principal.identity();
            let profile = Profile::of(&client.capabilities);
            self.tasks
                .begun(server, own, &owner, profile, Some(call.tool.as_str()));
        }
        let mut forwarded = request.clone();
        forwarded.client.principal = Arc::new(
            self.directory
                .principal_at(&client.principal, &request.endpoint)
                .into_owned(),
        );
        let params = with_member(request.params.as_deref(), "taskId", json_string(own));
        let address = |uri: &str| self.long_calls.address_in(&request.endpoint, server, uri);
        let result = match self
            .forwarder
            .forward(server, forwarded, params, None, address)
            .await?
        {
            GatewayResponse::Result(result) => result,
            error @ GatewayResponse::Error { .. } => return Ok(error),
        };
        let renamed = edit::known(&result).and_then(|result| match request.method.as_str() {
            method::TASKS_RESULT => mapping::related(result, &id),
            _ => mapping::id_of(result).and_then(|_| with_member(Some(result), "taskId", json_string(&id))),
        });
        Ok(GatewayResponse::Result(renamed.map_or(result, Into::into)))
    }
}

/// Adds tasks to the capabilities at a server's own address, where `tasks/list` would go to the server.
pub(crate) fn announce(capabilities: &mut Value, client: Era) {
    // The capabilities are the server's, and may have any form.
    if let Some(members) = capabilities.as_object_mut() {
        members.retain(|name, value| name != "extensions" || value.is_object());
    }
    exposed::announce(capabilities, client);
    if let Some(Value::Object(tasks)) = capabilities.get_mut("tasks") {
        tasks.remove("list");
    }
}

/// The result of a tool call that has become a task.
pub(crate) fn created(call: &StillRunning, client: Era) -> GatewayResponse {
    let created = json!({ "task": working(call) }).to_string();
    let for_client = match client {
        Era::Legacy => None,
        Era::Modern => edit::known(&created).and_then(mapping::created_for_modern),
    };
    GatewayResponse::Result(for_client.map_or_else(|| created.into(), Into::into))
}

fn working(call: &StillRunning) -> Value {
    let mut task = json!({
        "taskId": call.id, "status": "working", "createdAt": call.began_at, "lastUpdatedAt": call.began_at,
        "ttl": null, "pollInterval": POLL_INTERVAL_MS,
    });
    let waiting = call
        .approval
        .map(|approval| format!("The call waits for approval {approval}."));
    if let Some(message) = waiting.or_else(|| call.progress.clone()) {
        task["statusMessage"] = message.into();
    }
    task
}

pub(super) fn task_of(call: &LongCall, answer: Option<&GatewayResponse>) -> Value {
    let mut task = working(&StillRunning::from(call.clone()));
    // Clients show the message of a failed task, and do not ask for its result.
    let (status, message) = match (call.state, answer) {
        (LongCallState::WaitingForApproval | LongCallState::Running, _) => return task,
        (LongCallState::Cancelled, _) => ("cancelled", "The call was cancelled.".to_owned()),
        (LongCallState::Unknown, _) => (
            "failed",
            format!("The tool was called, outcome unknown. {CHECK_FIRST}."),
        ),
        (_, Some(GatewayResponse::Error { object, .. })) => ("failed", error_text(object)),
        (LongCallState::Failed, _) => ("failed", "The call failed; its result has the reason.".to_owned()),
        (LongCallState::Succeeded, _) => ("completed", "The call has ended.".to_owned()),
    };
    task["status"] = status.into();
    task["statusMessage"] = message.into();
    task["lastUpdatedAt"] = json!(call.ended_at.unwrap_or(call.began_at));
    task["ttl"] = json!(call.expires_at.map(|at| at.unix_ms() - call.began_at.unix_ms()));
    task
}

/// The task with the open questions of its server.
fn asking_modern(task: &Value, requests: &str) -> Option<Box<RawValue>> {
    let task = to_raw_value(task).ok()?;
    let requests = mapping::raw(requests)?;
    mapping::modern(&task, &[("inputRequests", &*requests)])
}

/// The task with its result or error, if it has one.
fn for_modern(task: &Value, answer: Option<GatewayResponse>) -> Option<Box<RawValue>> {
    let task = to_raw_value(task).ok()?;
    match answer {
        None => mapping::modern(&task, &[]),
        Some(GatewayResponse::Result(result)) => {
            mapping::ended_for_modern(&task, &RawReply::Result(mapping::raw(&result)?))
        }
        Some(GatewayResponse::Error { object, .. }) => {
            mapping::ended_for_modern(&task, &RawReply::Error(mapping::raw(&object)?))
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::gateway::long_calls::tests::{ID, result_of, running};
    use troupe_protocol::mcp::extensions;

    #[test]
    fn the_task_has_the_id_and_progress_of_the_call() {
        let legacy = result_of(created(&running(), Era::Legacy));
        let modern = result_of(created(&running(), Era::Modern));
        for task in [&legacy["task"], &modern] {
            assert_eq!(task["taskId"], ID);
            assert_eq!(task["status"], "working");
            assert_eq!(task["statusMessage"], "3 of 10");
        }
        assert_eq!(modern["resultType"], "task");
        assert_eq!(modern["pollIntervalMs"], POLL_INTERVAL_MS);
    }

    #[test]
    fn a_modern_task_contains_the_result() {
        let answer = GatewayResponse::Result(r#"{"content":[],"n":1e400}"#.into());
        let task = for_modern(&working(&running()), Some(answer)).unwrap();
        assert_eq!(mapping::status(&task).unwrap(), "completed");
        assert!(
            task.get().contains(r#""result":{"content":[],"n":1e400}"#),
            "{task}"
        );
    }

    #[test]
    fn a_servers_own_address_announces_no_list_of_tasks() {
        let mut capabilities = json!({ "extensions": 7 });
        announce(&mut capabilities, Era::Legacy);
        assert!(mapping::legacy_server_has(&capabilities));
        assert!(capabilities["tasks"].get("list").is_none());
        announce(&mut capabilities, Era::Modern);
        assert!(extensions::has_tasks(&capabilities));
    }
}
