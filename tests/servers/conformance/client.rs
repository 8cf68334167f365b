//! What the server asks of a client and sends to it during a call.

use std::time::Duration;

use futures::future::try_join_all;
use rmcp::model::*;
use rmcp::service::RequestContext;
use rmcp::{ErrorData, RoleServer};
use serde_json::{Value, json};

/// Between two things that a tool tells.
pub const PAUSE: Duration = Duration::from_millis(50);
/// A step of a long call.
const STEP: Duration = Duration::from_millis(200);

pub fn is_modern(context: &RequestContext<RoleServer>) -> bool {
    context
        .protocol_version()
        .is_some_and(|version| version == ProtocolVersion::V_2026_07_28)
}

/// Asks a legacy client, everything at once.
pub async fn ask(
    context: &RequestContext<RoleServer>,
    requests: InputRequests,
) -> Result<InputResponses, ErrorData> {
    let asked = requests.into_iter().map(|(key, request)| async move {
        let request: ServerRequest = match request {
            InputRequest::CreateMessage(request) => request.into(),
            InputRequest::Elicitation(request) => request.into(),
            InputRequest::ListRoots(request) => request.into(),
            _ => return Err(ErrorData::internal_error("there are no other requests", None)),
        };
        let failed =
            |reason: String| ErrorData::internal_error(format!("the client was asked: {reason}"), None);
        let given = context
            .peer
            .send_request(request)
            .await
            .map_err(|error| failed(error.to_string()))?;
        let given: Value = serde_json::to_value(given).map_err(|error| failed(error.to_string()))?;
        Ok((key, given))
    });
    Ok(try_join_all(asked).await?.into_iter().collect())
}

/// Logs a line, if the client wants lines: a modern one says so with each request.
pub async fn log(context: &RequestContext<RoleServer>, line: &str) {
    let wanted = if is_modern(context) {
        context.meta.log_level()
    } else {
        Some(LoggingLevel::Info)
    };
    if let Some(level) = wanted {
        let message = LoggingMessageNotificationParam::new(level, json!(line)).with_logger("fixture");
        let _ = context.peer.notify_logging_message(message).await;
    }
}

/// Takes [`STEP`] for each step, and reports each.
pub async fn work(context: &RequestContext<RoleServer>, steps: u64) {
    let token = context.meta.get_progress_token();
    for step in 1..=steps {
        tokio::time::sleep(STEP).await;
        if let Some(token) = &token {
            let done = step as f64;
            let total = steps as f64;
            let progress = ProgressNotificationParam::new(token.clone(), done).with_total(total);
            let _ = context.peer.notify_progress(progress).await;
        }
    }
}

pub async fn tell_progress(context: &RequestContext<RoleServer>) {
    let token = context.meta.get_progress_token();
    for done in [0.0, 50.0, 100.0] {
        if let Some(token) = &token {
            let progress = ProgressNotificationParam::new(token.clone(), done).with_total(100.0);
            let _ = context.peer.notify_progress(progress).await;
        }
        tokio::time::sleep(PAUSE).await;
    }
}
