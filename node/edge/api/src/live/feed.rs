//! This node's events as lines of JSON, for the other nodes of the cluster and for scripts.

use std::{convert::Infallible, time::Duration};

use axum::{
    body::Body,
    extract::State,
    response::{IntoResponse, Response},
};
use bytes::{BufMut, Bytes, BytesMut};
use futures::{StreamExt, stream::select_all};
use http::{HeaderValue, header};
use serde::Deserialize;
use troupe_edge::headers::UNBUFFERED;
use troupe_edge::{ApiError, ApiQuery, ApiResult, Caller};
use troupe_protocol::{access::Principal, error::Code, live::LiveEvent, server::Audience};
use utoipa::IntoParams;

use super::shown;
use crate::live_channels::EventText;
use crate::state::ApiState;

/// Interval at which the caller's credentials are checked, because they can expire.
pub const CHECK_INTERVAL: Duration = Duration::from_secs(20);

/// The requested events.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct FeedQuery {
    /// Comma-separated topics: `servers`, `actors`, `events`, `status`.
    topics: String,
}

/// Streams the events of this node as lines of JSON until the client disconnects.
#[utoipa::path(
    get, path = "/api/v1/live/feed", tag = "node", params(FeedQuery),
    responses((status = 200, content_type = "application/x-ndjson", body = LiveEvent))
)]
pub async fn feed(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<FeedQuery>,
) -> ApiResult<Response> {
    let mut events = Vec::new();
    for topic in query.topics.split(',').map(str::trim) {
        let known = topic.parse().ok();
        let channel = known.and_then(|known| state.live.topic(known, Audience::Others));
        let channel = channel.ok_or_else(|| {
            let detail = format!("unknown topic {topic:?}; allowed: servers, actors, events, status");
            ApiError::new(Code::InvalidField, detail)
        })?;
        events.push(shown(channel, &state, &caller.principal));
    }
    let lines = select_all(events)
        .map(|text| Ok::<_, Infallible>(line_of(&text)))
        .take_until(ended(state, caller.principal.as_ref().clone()));
    let kind = HeaderValue::from_static("application/x-ndjson");
    let headers = [(header::CONTENT_TYPE, kind), UNBUFFERED];
    Ok((headers, Body::from_stream(lines)).into_response())
}

/// Completes when the node stops or the caller loses its role.
async fn ended(state: ApiState, principal: Principal) {
    let mut changes = state.access.policy().changes();
    while state.keeps_role(&principal) {
        tokio::select! {
            () = state.stopping.cancelled() => return,
            Ok(()) = changes.changed() => {}
            () = tokio::time::sleep(CHECK_INTERVAL) => {}
        }
    }
}

fn line_of(text: &EventText) -> Bytes {
    let mut line = BytesMut::with_capacity(text.len() + 1);
    line.put_slice(text.as_bytes());
    line.put_u8(b'\n');
    line.freeze()
}
