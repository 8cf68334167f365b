//! `/v1/realtime`: conversations over a WebSocket, as clients of the Realtime API hold them.
//!
//! # Layout
//! - here: the route; [`client`]: one client, from the first event to the last
//! - [`talk`]: settings and items of a session; [`answered`]: the messages that have counted. Pure
//! - [`audio_input`]: the microphone; [`pending`]: the next response, pure
//! - [`answer`]: a turn as events of a response, pure; [`remark`]: a response without a new message

mod answer;
mod answered;
mod audio_input;
mod client;
mod pending;
mod remark;
mod talk;

use axum::{
    extract::{State, WebSocketUpgrade, ws::rejection::WebSocketUpgradeRejection},
    response::{IntoResponse, Response},
};
use serde::Deserialize;
use troupe_edge::{ApiQuery, Caller};
use troupe_protocol::error::Code;

use super::{
    error::{HandlerResult, OpenAiRefusal},
    models,
};
use crate::state::OpenAiState;
use client::RealtimeClient;

/// Maximum size of a client event: more than a minute of audio.
const EVENT_BYTES_MAX: usize = 4 * 1024 * 1024;
/// The subprotocol that the official clients send, besides the one with a browser's key.
const PROTOCOL: &str = "realtime";

/// The query parameters.
#[derive(Debug, Deserialize)]
pub struct SessionQuery {
    model: Option<String>,
    intent: Option<String>,
}

/// Upgrades to a WebSocket.
pub async fn open(
    State(state): State<OpenAiState>,
    caller: Caller,
    ApiQuery(options): ApiQuery<SessionQuery>,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> HandlerResult<Response> {
    if options.intent.is_some() {
        return Err(OpenAiRefusal::at(
            "intent",
            "is not supported; use `model` instead",
        ));
    }
    let model = options.model.unwrap_or_else(|| models::ROUTER.to_owned());
    models::select(&state, &model)?;
    let upgrade = upgrade.map_err(|refused| {
        let detail = format!("this path requires a WebSocket upgrade: {}", refused.body_text());
        OpenAiRefusal::new(Code::InvalidField, detail)
    })?;
    let place = state.enter_live(&caller.principal).ok_or_else(|| {
        let detail = "the node has reached its limit of live clients (edge.live_clients_max); retry";
        OpenAiRefusal::new(Code::TooManyRequests, detail)
    })?;
    let upgrade = upgrade
        .protocols([PROTOCOL])
        .max_message_size(EVENT_BYTES_MAX)
        .max_frame_size(EVENT_BYTES_MAX);
    let client = RealtimeClient::new(state, caller, model, place);
    Ok(upgrade.on_upgrade(|socket| client.run(socket)).into_response())
}
