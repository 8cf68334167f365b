//! Messages of legacy clients: `initialize` opens a session, and all other messages belong to one.
//!
//! A client that loses its connection has not cancelled its call (2025-11-25, basic/transports, "Sending Messages"),
//! so the call goes on without it; only `notifications/cancelled`, DELETE and the deadline end it early. A long call
//! continues by itself, so its client then counts as having left.

use std::sync::Arc;

use axum::response::Response;
use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode};
use serde_json::value::RawValue;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use troupe_calls::sessions::replay::NOTICES;
use troupe_calls::{
    CallInSession, ClientRequest, GatewayRefusal, GatewayResponse, McpClient, NewSession, Notice,
    ServerIntroduction, Session,
};
use troupe_connections::upstream::WindowEvent;
use troupe_protocol::access::Principal;
use troupe_protocol::jsonrpc::{Kind, Message, RawMessage, RawReply, edit};
use troupe_protocol::mcp::{ClientCapabilities, Era, ProtocolVersion, header, method};
use troupe_runtime::{boxed, trace};

use crate::context::MessageContext;
use crate::event_stream::{self, NoticeStream};
use crate::fault::RequestFault;
use crate::reply::{ReplyTo, accepted};
use crate::resumption::{self, LastSeen, PendingCall, ResumableSession};
use crate::{era, forward};

/// Maximum size of the client's description of itself, in bytes: the session stores it.
const CAPABILITIES_BYTES_MAX: usize = 16 * 1024;
/// Notifications of one call that may wait for a slow client; further ones are dropped. A server may log many lines at once.
pub(super) const NOTIFICATIONS_MAX: usize = 1_024;

/// A message of a legacy client.
pub(super) async fn receive(
    context: &MessageContext<'_>,
    message: &Message<'_>,
    headers: &HeaderMap,
) -> Result<Response, RequestFault> {
    if message.kind == Kind::Request && message.method() == method::INITIALIZE {
        return boxed(|| initialize(context, message)).await;
    }
    if forward::may_be_elsewhere(context)
        && let Some(answer) =
            boxed(|| forward::to_node_of_session(context, Method::POST, headers, Some(message))).await?
    {
        return Ok(answer);
    }
    let session = session_of(context).await?;
    match message.kind {
        Kind::Request => call(context, message, session).await,
        Kind::Notification => {
            take_notification(context, &session, message);
            Ok(accepted())
        }
        Kind::Response => {
            take_response(&session, message);
            Ok(accepted())
        }
    }
}

/// The owner of the sessions: the key, or all callers without one.
pub(super) fn owner_of(principal: &Principal) -> String {
    principal.identity()
}

/// The session that the request belongs to.
pub(super) async fn session_of(context: &MessageContext<'_>) -> Result<Arc<Session>, RequestFault> {
    let id = match (context.headers.session_id, &context.body) {
        (Some(id), _) => id,
        (None, Some(_)) => return Err(RequestFault::no_session()),
        // Clients try GET to find out which transport an address has.
        (None, None) => return Err(RequestFault::no_session().normal_step()),
    };
    let session = context.state.gateway.session(id, &context.principal).await;
    let session = session.filter(|session| session.settled.endpoint == context.endpoint);
    let session = session.ok_or_else(|| {
        if context.state.sessions.is_elsewhere(id) {
            RequestFault::no_node("the session is moving between nodes")
        } else {
            RequestFault::unknown_session()
        }
    })?;
    era::check_legacy_version(&context.headers)?;
    Ok(session)
}

async fn initialize(context: &MessageContext<'_>, message: &Message<'_>) -> Result<Response, RequestFault> {
    let settled = settle(context, message)?;
    let version = settled.protocol_version;
    let reply_to = reply_to(context, message);
    let introduction = match context
        .state
        .gateway
        .introducer()
        .introduce(&context.endpoint, Era::Legacy, &context.principal)
        .await
    {
        Ok(introduction) => introduction,
        Err(refusal) => return Ok(reply_to.answer(refusal.into_answer(Era::Legacy))),
    };
    let session = context
        .state
        .sessions
        .open(settled)
        .await
        .map_err(|error| RequestFault::unavailable(error.to_string()))?;
    let mut response = reply_to.answer(GatewayResponse::Result(
        initialize_result(version, &introduction).into(),
    ));
    let id = HeaderValue::from_str(session.id.as_str())
        .map_err(|error| RequestFault::unavailable(error.to_string()))?;
    response
        .headers_mut()
        .insert(HeaderName::from_static(header::SESSION_ID), id);
    Ok(response)
}

/// The parameters on which client and node agree.
pub(super) fn settle(
    context: &MessageContext<'_>,
    message: &Message<'_>,
) -> Result<NewSession, RequestFault> {
    let param = |key: &str| message.params.and_then(|params| edit::member(params, key));
    let wanted = message
        .params
        .and_then(|params| edit::string_member(params, "protocolVersion"));
    let wanted = wanted.ok_or_else(|| {
        RequestFault::invalid_params("params.protocolVersion is required and must be a string")
    })?;
    let capabilities = param("capabilities").filter(|capabilities| capabilities.get().starts_with('{'));
    if capabilities.is_some_and(|capabilities| capabilities.get().len() > CAPABILITIES_BYTES_MAX) {
        let message = format!("params.capabilities exceeds {CAPABILITIES_BYTES_MAX} bytes");
        return Err(RequestFault::invalid_params(message));
    }
    let capabilities = capabilities.map(ClientCapabilities::new);
    Ok(NewSession {
        owner: owner_of(&context.principal).into(),
        endpoint: context.endpoint.clone(),
        protocol_version: negotiated(&wanted),
        client_capabilities: capabilities.unwrap_or_default(),
        client: client_name(param("clientInfo")).into(),
    })
}

/// The client's revision if it is spoken here, else our latest (2025-11-25, basic/lifecycle, "Version Negotiation").
fn negotiated(wanted: &str) -> ProtocolVersion {
    let known = wanted
        .parse()
        .ok()
        .filter(|version: &ProtocolVersion| version.era() == Era::Legacy);
    known.unwrap_or(ProtocolVersion::LATEST_LEGACY)
}

fn client_name(info: Option<&RawValue>) -> String {
    let part = |key: &str| {
        info.and_then(|info| edit::string_member(info, key))
            .unwrap_or_default()
    };
    format!("{} {}", part("name"), part("version"))
        .trim()
        .chars()
        .take(200)
        .collect()
}

pub(super) fn initialize_result(version: ProtocolVersion, introduction: &ServerIntroduction) -> String {
    let mut result = format!(
        r#"{{"protocolVersion":"{version}","capabilities":{},"serverInfo":{}"#,
        introduction.capabilities, introduction.server_info
    );
    if let Some(instructions) = &introduction.instructions {
        result.push_str(",\"instructions\":");
        edit::push_string(&mut result, instructions);
    }
    result.push('}');
    result
}

pub(super) fn reply_to(context: &MessageContext<'_>, message: &Message<'_>) -> ReplyTo {
    let id = message.id.map_or("null", RawValue::get);
    ReplyTo {
        id: id.into(),
        era: Era::Legacy,
        accepts: context.accepts,
        resumable: None,
        connected: None,
    }
}

async fn call(
    context: &MessageContext<'_>,
    message: &Message<'_>,
    session: Arc<Session>,
) -> Result<Response, RequestFault> {
    let may_be_long = context
        .state
        .gateway
        .long_calls()
        .may_have_long_calls(&context.endpoint);
    let disconnected = may_be_long.then(CancellationToken::new);
    let reply_to = ReplyTo {
        connected: disconnected.clone().map(CancellationToken::drop_guard),
        resumable: ResumableSession::new(&session, &context.state.sessions),
        ..reply_to(context, message)
    };
    let Some(in_session) = session.begin_call(&reply_to.id) else {
        let refusal = context.too_many_calls();
        return Ok(reply_to.answer(refusal.into_answer_at(&context.endpoint, Era::Legacy)));
    };
    let (notifications, received) = context
        .accepts
        .event_stream
        .then(|| mpsc::channel(NOTIFICATIONS_MAX))
        .map_or((None, None), |(sender, receiver)| (Some(sender), Some(receiver)));
    let mut request = client_request(context, message, &session, notifications);
    request.disconnected = disconnected;
    let gateway = context.state.gateway.clone();
    let body = context.body.clone();
    let answered = async move {
        let _counted = body;
        answer_unless_cancelled(in_session, gateway.answer(request)).await
    };
    let call: PendingCall = Box::pin(trace::within(trace::current(), answered));
    Ok(reply_to
        .call(
            context.state.sessions.unhurried(call),
            received,
            &context.state.timers,
        )
        .await)
}

/// The request of the session's client, for the gateway.
pub(super) fn client_request(
    context: &MessageContext<'_>,
    message: &Message<'_>,
    session: &Arc<Session>,
    notifications: Option<mpsc::Sender<RawMessage>>,
) -> ClientRequest {
    ClientRequest {
        endpoint: context.endpoint.clone(),
        client: McpClient {
            era: Era::Legacy,
            url_era: Era::Legacy,
            principal: context.principal.clone(),
            capabilities: session.settled.client_capabilities.clone(),
        },
        method: message.method().into(),
        params: message.params.map(Into::into),
        notifications,
        session: Some(Arc::clone(session)),
        param_headers: None,
        in_script: None,
        disconnected: None,
    }
}

pub(super) async fn answer_unless_cancelled(
    in_session: CallInSession,
    answer: impl Future<Output = GatewayResponse>,
) -> GatewayResponse {
    tokio::select! {
        answer = answer => answer,
        () = in_session.cancelled() => GatewayRefusal::Cancelled.into_answer(Era::Legacy),
    }
}

/// Notifications have no response, so invalid ones are ignored. Those that do not concern the node go to the server.
pub(super) fn take_notification(context: &MessageContext<'_>, session: &Arc<Session>, message: &Message<'_>) {
    match message.method() {
        // The node itself has initialised the server.
        method::INITIALIZED | method::NOTIFICATION_PROGRESS => {}
        // Clients that share a server have different roots, so the client is asked for its roots during the call.
        method::NOTIFICATION_ROOTS_CHANGED => {
            let gateway = &context.state.gateway;
            gateway.roots_changed(session);
            gateway.report_window(&context.principal, WindowEvent::RootsChanged);
        }
        method::NOTIFICATION_CANCELLED => {
            let params = message.params;
            if let Some(request_id) = params.and_then(|params| edit::member(params, "requestId")) {
                session.cancel_call(request_id.get());
            }
        }
        other => context.state.gateway.notify(session, other, message.params),
    }
}

/// The client's answer to a request that a server made on a call's stream.
pub(super) fn take_response(session: &Session, message: &Message<'_>) {
    let reply = match (message.result, message.error) {
        (Some(result), _) => RawReply::Result(result.to_owned()),
        (None, Some(error)) => RawReply::Error(error.to_owned()),
        (None, None) => return,
    };
    if let Some(id) = message.id {
        session.deliver(id.get(), reply);
    }
}

/// Opens the session's stream of notices, or resumes this stream or that of a call after a disconnection.
pub(super) async fn open_stream(
    context: &MessageContext<'_>,
    headers: &HeaderMap,
) -> Result<Response, RequestFault> {
    let session = session_of(context).await?;
    let last_seen = if session.can_resume() {
        LastSeen::read(headers)
    } else {
        None
    };
    if let Some(LastSeen::Known(id)) = last_seen
        && id.stream != NOTICES
    {
        return resumption::of_call(context, session, id);
    }
    let in_session = session.open_stream();
    let must_end = in_session.must_end();
    let no_longer = context.no_longer_served();
    let fresh = context.state.gateway.subscriptions().notices(&context.endpoint);
    let (notices, goes_on) = session.feed(fresh, last_seen.is_some()).await;
    let listening = Arc::clone(&session);
    let may_hear = context.may_hear();
    let render = move |notice: &Notice| {
        if !may_hear(notice) {
            return None;
        }
        let message = render(&listening, notice)?;
        Some(resumption::notice_event(&listening, &message))
    };
    let opening = if last_seen.is_none() {
        resumption::opening_of_notices(&session)
    } else if let Some(LastSeen::Known(id)) = last_seen
        && goes_on
        && let Ok(replayed) = session.replay(id)
    {
        replayed.frames.concat().into()
    } else {
        // The missed notices are unknown, so the client must reload everything.
        let everything = Notice::everything(session.subscriptions());
        let frames: Vec<Bytes> = everything.iter().filter_map(&render).collect();
        frames.concat().into()
    };
    Ok(event_stream::of_notices(NoticeStream {
        opening,
        notices,
        render: Box::new(render),
        end: Box::pin(async move {
            tokio::select! {
                () = must_end => {}
                () = no_longer => {}
            }
        }),
        closing: String::new(),
        in_session: Some(in_session),
    }))
}

/// Formats a notice for this client; `None` if the client does not want it.
pub(super) fn render(session: &Session, notice: &Notice) -> Option<String> {
    let Notice::ResourceUpdated(uri) = notice else {
        return Some(edit::call(
            None,
            notice.method(),
            None,
            &edit::ObjectEdits::default(),
        ));
    };
    if !session.is_subscribed(uri) {
        return None;
    }
    let mut message = format!(
        r#"{{"jsonrpc":"2.0","method":"{}","params":{{"uri":"#,
        notice.method()
    );
    edit::push_string(&mut message, uri);
    message.push_str("}}");
    Some(message)
}

/// Ends the session at the client's request.
pub(super) async fn end_session(context: &MessageContext<'_>) -> Result<Response, RequestFault> {
    let session = session_of(context).await?;
    let ended = context.state.gateway.end_session(&session).await;
    ended.map_err(|error| RequestFault::unavailable(error.to_string()))?;
    let mut response = Response::default();
    *response.status_mut() = StatusCode::NO_CONTENT;
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clients_revision_is_taken_where_it_is_legacy_and_known() {
        for (wanted, agreed) in [
            ("2024-11-05", "2024-11-05"),
            ("2025-06-18", "2025-06-18"),
            ("2026-07-28", "2025-11-25"),
            ("1900-01-01", "2025-11-25"),
            ("", "2025-11-25"),
        ] {
            assert_eq!(negotiated(wanted).as_str(), agreed, "{wanted:?}");
        }
    }
}
