//! Batches: several messages in one body. Only revision 2025-03-26 has them (basic/index, "Batches").

use std::sync::Arc;

use axum::response::Response;
use futures::future::join_all;
use http::{HeaderMap, Method, StatusCode};
use serde_json::value::RawValue;
use troupe_calls::Session;
use troupe_protocol::jsonrpc::{Kind, Message, ParseError};
use troupe_protocol::mcp::{Era, ProtocolVersion, method};

use crate::context::MessageContext;
use crate::fault::RequestFault;
use crate::reply::{accepted, json};
use crate::{event_stream, forward, legacy};

/// Largest number of messages in a batch.
const MESSAGES_MAX: usize = 100;

/// Processes all messages at the same time and answers the requests among them together.
///
/// The answer has no room for notifications, so no server can ask the client anything during these calls.
pub(super) async fn receive(
    context: &MessageContext<'_>,
    body: &[u8],
    headers: &HeaderMap,
) -> Result<Response, RequestFault> {
    if context.headers.session_id.is_none() {
        return Err(RequestFault::not_a_message(&ParseError::Batch));
    }
    if let Some(answer) = forward::to_node_of_session(context, Method::POST, headers, None).await? {
        return Ok(answer);
    }
    let session = legacy::session_of(context).await?;
    if session.settled.protocol_version != ProtocolVersion::V2025_03_26 {
        return Err(RequestFault::not_a_message(&ParseError::Batch));
    }
    let messages: Vec<&RawValue> = serde_json::from_slice(body).unwrap_or_default();
    if messages.is_empty() || messages.len() > MESSAGES_MAX {
        let reason = format!("a batch must have 1 to {MESSAGES_MAX} messages");
        return Err(RequestFault::invalid_request(reason));
    }
    let answering = messages
        .iter()
        .map(|message| answer(context, &session, message.get()));
    let answers: Vec<String> = join_all(answering).await.into_iter().flatten().collect();
    if answers.is_empty() {
        return Ok(accepted());
    }
    let answers = format!("[{}]", answers.join(","));
    Ok(if context.accepts.json {
        json(StatusCode::OK, answers)
    } else {
        event_stream::single_event(&answers)
    })
}

/// The response to one message; `None` if the message is not a request.
async fn answer(context: &MessageContext<'_>, session: &Arc<Session>, text: &str) -> Option<String> {
    let refuse = |fault: RequestFault| {
        let response = fault.to_json();
        context.count(fault);
        Some(response)
    };
    let message = match Message::parse_str(text) {
        Ok(message) => message,
        Err(error) => return refuse(RequestFault::not_a_message(&error)),
    };
    match message.kind {
        Kind::Request if message.method() == method::INITIALIZE => {
            let fault = RequestFault::invalid_request("`initialize` must not be part of a batch");
            refuse(fault.of(&message))
        }
        Kind::Request => {
            let id = message.id?.get();
            let Some(in_session) = session.begin_call(id) else {
                let refused = context.too_many_calls().into_answer(Era::Legacy);
                return Some(refused.to_response(id));
            };
            let request = legacy::client_request(context, &message, session, None);
            let answered = context.state.gateway.answer(request);
            let answer = legacy::answer_unless_cancelled(in_session, answered).await;
            Some(answer.to_response(id))
        }
        Kind::Notification => {
            legacy::take_notification(context, session, &message);
            None
        }
        Kind::Response => {
            legacy::take_response(session, &message);
            None
        }
    }
}
