//! Tasks at `/mcp` and at virtual servers, which combine several servers. There, the ID of a task begins with the server's
//! name, `server__ID`, like the name of a tool.

use std::borrow::Cow;
use std::time::Duration;

use serde_json::Value;
use serde_json::value::RawValue;
use tokio::sync::mpsc;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits, json_string};
use troupe_protocol::jsonrpc::{Kind, Message, RawMessage};
use troupe_protocol::mcp::extensions;
use troupe_protocol::mcp::{Descriptor, Era, method, names};
use troupe_protocol::server::ServerName;
use troupe_protocol::upstream::UpstreamInfo;

use super::mapping::{self, RELATED_TASK};
use crate::gateway::ClientRequest;
use crate::gateway::refusal::GatewayRefusal;

/// What the methods of notifications about tasks begin with, in both eras.
const TASKS_NOTIFICATIONS: &str = "notifications/tasks";
/// How many tasks are on a page of `tasks/list`.
pub const PAGE_TASKS: usize = 50;
/// Maximum number of concurrent `tasks/get` for a page, and their timeout.
pub const AT_ONCE_MAX: usize = 8;
pub const CAPTURE_TIME_MAX: Duration = Duration::from_secs(5);

/// A request about a task, with the parameters for the task's server.
pub(crate) struct AboutTask {
    pub server: ServerName,
    pub params: Option<Box<RawValue>>,
}

/// Whether a server supports tool calls as tasks.
pub(crate) fn server_has(info: &UpstreamInfo) -> bool {
    match info.era {
        Era::Legacy => mapping::legacy_server_has(&info.capabilities),
        Era::Modern => extensions::has_tasks(&info.capabilities),
    }
}

/// Adds support for tool calls as tasks to the capabilities of an endpoint.
pub(crate) fn announce(capabilities: &mut Value, client: Era) {
    match client {
        Era::Legacy => {
            let of_tools = serde_json::json!({ "tools": { "call": {} } });
            capabilities["tasks"] = serde_json::json!({ "list": {}, "cancel": {}, "requests": of_tools });
        }
        Era::Modern => capabilities["extensions"][extensions::TASKS] = serde_json::json!({}),
    }
}

/// Finds the server of the task in a request.
///
/// # Errors
/// If the endpoint has no such server, or the client's era does not have the method.
pub(crate) fn about(
    request: &ClientRequest,
    is_part: impl Fn(&str) -> bool,
) -> Result<AboutTask, GatewayRefusal> {
    // Modern clients receive the result with `tasks/get`.
    if request.client.era == Era::Modern && request.method == method::TASKS_RESULT {
        return Err(GatewayRefusal::MethodNotFound(request.method.to_string()));
    }
    if request.client.era == Era::Modern && !mapping::client_knows(&request.client.capabilities) {
        return Err(GatewayRefusal::NeedsTasks);
    }
    let params = request.params.as_deref();
    let exposed = params.and_then(mapping::id_of).ok_or_else(|| {
        GatewayRefusal::InvalidParams("params.taskId is required and must be a string".to_owned())
    })?;
    let unknown = || {
        GatewayRefusal::InvalidParams(format!(
            "task {exposed} does not exist; task IDs have the form SERVER__TASK"
        ))
    };
    let (server, id) = names::split_name(&exposed, is_part).ok_or_else(unknown)?;
    let server = ServerName::new(server).map_err(|_| unknown())?;
    let params = params.and_then(|params| mapping::with(params, &[("taskId", json_string(id).into())], &[]));
    Ok(AboutTask { server, params })
}

/// The result with the exposed id of its task; nothing if the result has no task.
pub(crate) fn exposed(method: &str, server: &ServerName, result: &str) -> Option<Box<str>> {
    let result: &RawValue = serde_json::from_str(result).ok()?;
    let changed = match method {
        method::TOOLS_CALL => match edit::member(result, "task") {
            Some(task) => {
                let task = with_exposed_id(server, task)?;
                mapping::with(result, &[("task", Cow::Borrowed(task.get()))], &[])
            }
            None => {
                mapping::created_id(result)?;
                with_exposed_id(server, result)
            }
        },
        method::TASKS_GET | method::TASKS_CANCEL => with_exposed_id(server, result),
        method::TASKS_RESULT => with_exposed_mark(server, result),
        _ => None,
    };
    changed.map(Into::into)
}

fn with_exposed_id(server: &ServerName, task: &RawValue) -> Option<Box<RawValue>> {
    let id = names::exposed_name(server.as_str(), &mapping::id_of(task)?);
    mapping::with(task, &[("taskId", json_string(&id).into())], &[])
}

/// The same object with the id in the mark that it belongs to a task, if it has one, as it is here.
pub(crate) fn with_exposed_mark(server: &ServerName, object: &RawValue) -> Option<Box<RawValue>> {
    let mark = edit::member(edit::member(object, "_meta")?, RELATED_TASK)?;
    let id = names::exposed_name(server.as_str(), &mapping::id_of(mark)?);
    mapping::related(object, &id)
}

/// A server's notification with exposed task IDs; `None` if it contains no task ID.
fn with_exposed_ids(server: &ServerName, message: &RawMessage) -> Option<RawMessage> {
    // Most notifications do not concern tasks.
    let message = message.as_str();
    let message = message
        .contains("task")
        .then(|| Message::parse_str(message).ok())??;
    // Requests already have exposed IDs.
    if message.kind != Kind::Notification {
        return None;
    }
    let params = message.params?;
    let is_about_task = message.method().starts_with(TASKS_NOTIFICATIONS);
    let with_id = is_about_task.then(|| with_exposed_id(server, params)).flatten();
    let with_mark = with_exposed_mark(server, with_id.as_deref().unwrap_or(params));
    let params = with_mark.or(with_id)?;
    let changed = edit::call(None, message.method(), Some(&params), &ObjectEdits::default());
    RawMessage::new(changed).ok()
}

/// Waits for a server's response, and forwards notifications before the response with exposed task IDs.
pub(crate) async fn telling<Answered>(
    server: &ServerName,
    to_client: &mpsc::Sender<RawMessage>,
    mut from_server: mpsc::Receiver<RawMessage>,
    answer: impl Future<Output = Answered>,
) -> Answered {
    let exposed = |message: RawMessage| with_exposed_ids(server, &message).unwrap_or(message);
    let mut answer = std::pin::pin!(answer);
    let mut next = None;
    loop {
        tokio::select! {
            biased;
            Ok(room) = to_client.reserve(), if next.is_some() => {
                if let Some(message) = next.take() {
                    room.send(message);
                }
            }
            Some(message) = from_server.recv(), if next.is_none() => next = Some(exposed(message)),
            answer = &mut answer => {
                let rest = std::iter::from_fn(|| from_server.try_recv().ok()).map(exposed);
                for message in next.into_iter().chain(rest) {
                    // Bounded; what does not fit is dropped, as notifications may be.
                    let _ = to_client.try_send(message);
                }
                return answer;
            }
        }
    }
}

/// The tools of a modern server for legacy clients: each supports calls as tasks.
pub fn for_legacy(tools: &[Descriptor]) -> Vec<Descriptor> {
    let changed = |tool: &Descriptor| {
        let raw = mapping::tool_for_legacy(&tool.raw)?;
        Some(Descriptor {
            name: tool.name.clone(),
            raw: raw.into(),
        })
    };
    tools
        .iter()
        .map(|tool| changed(tool).unwrap_or_else(|| tool.clone()))
        .collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::endpoint::McpEndpoint;
    use crate::gateway::McpClient;
    use troupe_protocol::access::Principal;
    use troupe_protocol::mcp::ClientCapabilities;

    fn asked(era: Era, method: &str, params: &str) -> ClientRequest {
        ClientRequest {
            endpoint: McpEndpoint::Aggregate,
            client: McpClient {
                era,
                url_era: era,
                principal: Principal::anonymous().into(),
                capabilities: ClientCapabilities::new(
                    mapping::raw(r#"{"extensions":{"io.modelcontextprotocol/tasks":{}}}"#).unwrap(),
                ),
            },
            method: method.into(),
            params: mapping::raw(params).map(Into::into),
            notifications: None,
            session: None,
            param_headers: None,
            in_script: None,
            disconnected: None,
        }
    }

    #[test]
    fn an_exposed_id_leads_back_to_its_server_and_task() {
        let server: ServerName = "jobs".parse().unwrap();
        for (method, own, here) in [
            (
                "tools/call",
                r#"{"task":{"taskId":"t__1","n":1e400}}"#,
                r#"{"task":{"taskId":"jobs__t__1","n":1e400}}"#,
            ),
            (
                "tools/call",
                r#"{"resultType":"task","taskId":"t"}"#,
                r#"{"resultType":"task","taskId":"jobs__t"}"#,
            ),
            (
                "tasks/get",
                r#"{"taskId":"t","status":"working"}"#,
                r#"{"taskId":"jobs__t","status":"working"}"#,
            ),
            (
                "tasks/result",
                r#"{"content":[],"_meta":{"io.modelcontextprotocol/related-task":{"taskId":"t"}}}"#,
                r#"{"content":[],"_meta":{"io.modelcontextprotocol/related-task":{"taskId":"jobs__t"}}}"#,
            ),
        ] {
            assert_eq!(exposed(method, &server, own).as_deref(), Some(here), "{method}");
        }
        let of_tool = r#"{"content":[],"taskId":"t"}"#;
        assert_eq!(
            exposed("tools/call", &server, of_tool),
            None,
            "the tool's own word"
        );

        let found = about(
            &asked(Era::Legacy, "tasks/get", r#"{"taskId":"jobs__t__1","x":1}"#),
            |name| name == "jobs",
        )
        .unwrap();
        assert_eq!(found.server.as_str(), "jobs");
        assert_eq!(found.params.unwrap().get(), r#"{"taskId":"t__1","x":1}"#);
    }

    #[test]
    fn only_task_notifications_get_exposed_ids() {
        let server: ServerName = "jobs".parse().unwrap();
        let forwarded = |text: &str| {
            let message = RawMessage::new(text.to_owned()).unwrap();
            with_exposed_ids(&server, &message).map(|message| message.into_text().into_string())
        };
        for (own, here) in [
            (
                r#"{"jsonrpc":"2.0","method":"notifications/tasks/status","params":{"taskId":"t","n":1e400}}"#,
                r#"{"jsonrpc":"2.0","method":"notifications/tasks/status","params":{"taskId":"jobs__t","n":1e400}}"#,
            ),
            (
                r#"{"jsonrpc":"2.0","method":"notifications/message","params":{"data":1,"_meta":{"io.modelcontextprotocol/related-task":{"taskId":"t"}}}}"#,
                r#"{"jsonrpc":"2.0","method":"notifications/message","params":{"data":1,"_meta":{"io.modelcontextprotocol/related-task":{"taskId":"jobs__t"}}}}"#,
            ),
        ] {
            assert_eq!(forwarded(own).as_deref(), Some(here));
        }
        for other in [
            r#"{"jsonrpc":"2.0","method":"notifications/message","params":{"data":{"taskId":"t"}}}"#,
            r#"{"jsonrpc":"2.0","id":1,"method":"elicitation/create","params":{"_meta":{"io.modelcontextprotocol/related-task":{"taskId":"jobs__t"}}}}"#,
        ] {
            assert_eq!(forwarded(other), None, "{other}");
        }
    }

    #[test]
    fn unknown_tasks_are_refused() {
        let of = |era, method, params| about(&asked(era, method, params), |name| name == "jobs");
        for params in [
            r#"{"taskId":"t"}"#,
            r#"{"taskId":"others__t"}"#,
            r#"{"taskId":5}"#,
        ] {
            let refused = of(Era::Modern, "tasks/get", params).map(|_| ()).unwrap_err();
            assert!(matches!(refused, GatewayRefusal::InvalidParams(_)), "{refused}");
        }
        let refused = of(Era::Modern, "tasks/result", r#"{"taskId":"jobs__t"}"#);
        assert!(matches!(refused, Err(GatewayRefusal::MethodNotFound(_))));
    }

    #[test]
    fn capabilities_have_the_format_of_the_clients_era() {
        let announced = |era| {
            let mut capabilities = serde_json::json!({ "tools": {} });
            announce(&mut capabilities, era);
            capabilities
        };
        assert!(announced(Era::Legacy)["tasks"]["requests"]["tools"]["call"].is_object());
        assert!(announced(Era::Modern)["extensions"][extensions::TASKS].is_object());
    }
}
