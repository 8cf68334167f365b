//! Requests during which a server may want input from the client: in rounds, on the call's stream, or with the call parked.

use std::borrow::Cow;
use std::pin::pin;
use std::sync::Arc;

use serde_json::value::RawValue;
use tokio::sync::mpsc;
use tokio_util::sync::{CancellationToken, DropGuard};
use troupe_connections::upstream::{CallOptions, Params, QuestionsTo, ServerQuestion};
use troupe_protocol::jsonrpc::{RawMessage, RawReply, edit};
use troupe_protocol::mcp::{LogLevel, meta, method, wants_input};

use super::{NOTIFICATIONS_WAITING_MAX, RequestExchanger};
use crate::endpoint::McpEndpoint;
use crate::gateway::exchange::Exchange;
use crate::gateway::input::{self, INPUT_ROUNDS_MAX};
use crate::gateway::refusal::GatewayRefusal;
use crate::gateway::url_elicitation::{self, UrlDeclined};
use crate::gateway::{REQUEST_STATE, tasks};
use crate::sessions::session::Session;
use crate::suspended::{ParkedCall, ParkingError, ParkingHandle, RoundEnd, RoundListener, StateOwner};
use crate::translation::bridge;

impl RequestExchanger {
    /// Makes a request of a modern server, and makes it again with the client's input as often as the server wants some.
    pub(super) async fn in_rounds(
        &self,
        exchange: &Exchange<'_>,
        session: &Session,
        mut params: Option<Box<RawValue>>,
    ) -> Result<RawReply, GatewayRefusal> {
        let Some(to_client) = exchange.notifications else {
            return self.without_questions(exchange, params.map(Params::from)).await;
        };
        let server = exchange.server;
        params = bridge::with_log_level(params, session.log_level().as_str());
        for _ in 0..INPUT_ROUNDS_MAX {
            let options = exchange.options(Some(to_client.clone()));
            let request = exchange
                .upstream
                .request(exchange.method, params.clone(), options);
            let reply = request.await?;
            match &reply {
                RawReply::Result(result) if wants_input(result) => {
                    params =
                        Some(input::gather(server, session, to_client, params.as_deref(), result).await?);
                }
                _ => return Ok(reply),
            }
        }
        Err(input::too_many_rounds(server))
    }

    /// Makes a request of a legacy server, and puts to the client what the server asks meanwhile.
    pub(super) async fn with_questions(
        &self,
        exchange: &Exchange<'_>,
        session: &Arc<Session>,
        params: Option<Params>,
    ) -> Result<RawReply, GatewayRefusal> {
        let Some(to_client) = exchange.notifications else {
            return self.without_questions(exchange, params).await;
        };
        let (to, mut questions) = QuestionsTo::channel(exchange.profile);
        let options = CallOptions {
            questions: Some(to),
            ..exchange.options(Some(to_client.clone()))
        };
        let mut request = pin!(exchange.upstream.call(exchange.method, params, options));
        // Cancelled when this call ends.
        let mut call_ended: Option<(CancellationToken, DropGuard)> = None;
        loop {
            tokio::select! {
                biased;
                reply = &mut request => return Ok(reply?),
                Some(question) = questions.recv() => {
                    let (call_ended, _) = call_ended.get_or_insert_with(|| {
                        let token = CancellationToken::new();
                        (token.clone(), token.drop_guard())
                    });
                    let putting = put(exchange, session, to_client, question, call_ended.clone());
                    self.sessions.finish(Box::pin(putting));
                }
            }
        }
    }

    /// Makes a request to a legacy server that may ask the client for input, or continues a suspended call whose client is
    /// back with the input.
    pub(super) async fn parking(
        &self,
        exchange: &Exchange<'_>,
        params: Option<Box<RawValue>>,
    ) -> Result<RawReply, GatewayRefusal> {
        let state = params
            .as_deref()
            .and_then(|params| edit::string_member(params, REQUEST_STATE));
        let state = state
            .filter(|state| ParkingHandle::is_ours(state))
            .map(Cow::into_owned);
        let params = match state {
            Some(_) => params,
            None => {
                url_elicitation::repeated(params).map_err(|UrlDeclined| GatewayRefusal::InputRefused {
                    server: exchange.server.clone(),
                    reason: "the user did not open the requested URL".to_owned(),
                })?
            }
        };
        // Only some clients want log messages, and a legacy server does not know which.
        let is_plain = !exchange.profile.can_be_asked() && exchange.notifications.is_none();
        if state.is_none() && (is_plain || !may_want_input(exchange.method)) {
            return self.without_questions(exchange, params.map(Params::from)).await;
        }
        let whose = StateOwner {
            principal: &exchange.client.principal,
            endpoint: exchange.endpoint,
            server: exchange.server,
            method: exchange.method,
            params: params.as_deref(),
        };
        let (mut call, round) = match state {
            Some(state) => {
                let (mut call, round) = self.parking.take(&whose, &state).await?;
                let responses = params
                    .as_deref()
                    .and_then(|params| edit::member(params, "inputResponses"));
                call.take_answers(responses);
                (call, round)
            }
            None => (self.begin(exchange, params.clone()), 0),
        };
        let meta = params.as_deref().and_then(|params| edit::member(params, "_meta"));
        let listener = RoundListener {
            notifications: exchange.notifications,
            progress_token: meta.and_then(|meta| edit::member(meta, meta::PROGRESS_TOKEN)),
            log_level: meta
                .and_then(|meta| edit::string_member(meta, meta::LOG_LEVEL))
                .and_then(|level| LogLevel::of(&level)),
            profile: exchange.profile,
        };
        match call.go_on(&listener).await {
            RoundEnd::Answered(reply) => Ok(reply?),
            RoundEnd::Asked => {
                let result = self.parking.park(&whose, call, round + 1).await?;
                let result = RawValue::from_string(result)
                    .map_err(|error| ParkingError::Unavailable(error.to_string()))?;
                Ok(RawReply::Result(result))
            }
        }
    }

    /// Begins a call that can be parked: it owns all that it needs.
    fn begin(&self, exchange: &Exchange<'_>, params: Option<Box<RawValue>>) -> ParkedCall {
        let (to, questions) = QuestionsTo::channel(exchange.profile);
        let (notify, notifications) = mpsc::channel(NOTIFICATIONS_WAITING_MAX);
        let options = CallOptions {
            questions: Some(to),
            // Each request of a modern client says what it wants of that.
            log_level: Some(LogLevel::Debug),
            ..exchange.options(Some(notify))
        };
        let upstream = exchange.upstream.clone();
        let method: Arc<str> = exchange.method.into();
        let call = async move { upstream.request(&method, params, options).await };
        ParkedCall::new(Box::pin(call), questions, notifications)
    }
}

/// Whether a modern client may be answered with a wish for input (2026-07-28, basic/patterns/mrtr, "Supported Requests").
pub(super) fn may_want_input(method: &str) -> bool {
    matches!(
        method,
        method::TOOLS_CALL | method::PROMPTS_GET | method::RESOURCES_READ
    )
}

/// Puts a question to the client and gives the server the answer, whatever it is. A question that may belong to another call
/// of the client outlasts this one.
fn put(
    exchange: &Exchange<'_>,
    session: &Arc<Session>,
    to_client: &mpsc::Sender<RawMessage>,
    question: ServerQuestion,
    call_ended: CancellationToken,
) -> impl Future<Output = ()> + Send + use<> {
    let params = question.params.as_deref();
    let of_task = match exchange.endpoint {
        McpEndpoint::Server(_) => None,
        _ => params.and_then(|params| tasks::exposed::with_exposed_mark(exchange.server, params)),
    };
    let session = Arc::clone(session);
    let to_client = to_client.clone();
    async move {
        if to_client.is_closed() {
            // The question goes to another call of the client, if there is one.
            return;
        }
        let params = of_task.as_deref().or(question.params.as_deref());
        let answer = tokio::select! {
            answer = input::ask_client(&session, &to_client, &question.method, params) => answer,
            () = call_ended.cancelled(), if !question.may_belong_to_others() => return,
        };
        match answer {
            Ok(reply) => question.answer(&reply),
            Err(reason) => question.fail(&reason),
        }
    }
}
