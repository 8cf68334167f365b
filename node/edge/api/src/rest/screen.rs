//! Captures of the caller's screen. They exist only for the caller.

use std::time::Duration;

use axum::{
    Json,
    body::Body,
    extract::{Request, State},
    response::{IntoResponse, Response},
};
use http::{HeaderValue, StatusCode, header};
use serde::Deserialize;
use troupe_edge::body::{BodyLimits, read_body};
use troupe_edge::{ApiError, ApiJson, ApiQuery, ApiResult, Caller, peer};
use troupe_glazyr::messages::FramePlace;
use troupe_glazyr::{ScreenPicture, WantedParts};
use troupe_protocol::{
    error::Code,
    known_fields::KnownFields,
    screen::{ScreenContext, ScreenShared, ScreenSwitch},
};
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

/// Maximum length of titles and addresses, in characters.
const TITLE_CHARS_MAX: usize = 2_000;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(show_screen, send_screen, forget_screen))
        .routes(routes!(show_frame))
        .routes(routes!(show_switch, set_switch))
}

/// How recent the capture must be.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct LookQuery {
    /// Maximum age of the capture in milliseconds. If the latest capture is older, Troupe takes a new one. Absent:
    /// return the latest capture, whatever its age.
    max_age_ms: Option<u64>,
}

/// The content of a screenshot.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct PictureQuery {
    /// The title of the window or page.
    title: Option<String>,
    /// URL of the page, if the screenshot shows a web page.
    url: Option<String>,
}

/// Returns the latest capture of the caller's screen as text.
#[utoipa::path(
    get, path = "/api/v1/screen", tag = "screen", params(LookQuery), responses((status = 200, body = ScreenContext))
)]
async fn show_screen(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<LookQuery>,
) -> ApiResult<Json<ScreenContext>> {
    let context = match query.max_age_ms {
        None => state.glazyr.newest(&caller.principal).await?,
        Some(max_age_ms) => look(&state, &caller, WantedParts::WORDS, max_age_ms).await?,
    };
    Ok(Json(context))
}

async fn look(
    state: &ApiState,
    caller: &Caller,
    want: WantedParts,
    max_age_ms: u64,
) -> ApiResult<ScreenContext> {
    let max_age = Duration::from_millis(max_age_ms);
    let looked = state
        .glazyr
        .look(&caller.principal, want, max_age, state.work_deadline());
    Ok(looked.await?)
}

/// Uploads a screenshot of the caller's screen as the request body, image/jpeg or image/png. It replaces the previous
/// one.
#[utoipa::path(
    post, path = "/api/v1/screen", tag = "screen", params(PictureQuery),
    request_body(content = Vec<u8>, content_type = "image/jpeg"),
    responses((status = 200, body = ScreenShared))
)]
async fn send_screen(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<PictureQuery>,
    request: Request,
) -> ApiResult<Json<ScreenShared>> {
    let given = request.headers().get(header::CONTENT_TYPE);
    let given = given.and_then(|given| given.to_str().ok()).unwrap_or_default();
    if !matches!(given, "image/jpeg" | "image/png") {
        let detail = format!("unsupported Content-Type {given:?}; allowed: image/jpeg, image/png");
        return Err(ApiError::new(Code::UnsupportedMediaType, detail));
    }
    let edge = &state.config.edge;
    let limits = BodyLimits {
        bytes_max: edge.body_bytes_max.count(),
        timeout: edge.body_timeout_ms.millis(),
        timeout_setting: "edge.body_timeout_ms",
        because: "edge.body_bytes_max",
        budget: &state.bodies,
    };
    let body = read_body(request, &limits).await?;
    let shortened = |text: String| text.chars().take(TITLE_CHARS_MAX).collect::<String>();
    let picture = ScreenPicture {
        bytes: body.shared(),
        title: query.title.map(shortened).unwrap_or_default(),
        url: query.url.map(shortened).filter(|url| !url.is_empty()),
    };
    let audited = state.auditing(&caller, "screen.send", "");
    let sent = state.glazyr.send(&caller.principal, picture).await;
    audited.ended(&sent);
    let context = sent?;
    Ok(Json(ScreenShared {
        seq: context.seq,
        captured_at: context.captured_at,
        summary_text: context.summary_text,
    }))
}

/// Deletes all captures of the caller's screen.
#[utoipa::path(
    delete, path = "/api/v1/screen", tag = "screen", responses((status = 204, description = "deleted"))
)]
async fn forget_screen(State(state): State<ApiState>, caller: Caller) -> ApiResult<StatusCode> {
    let audited = state.auditing(&caller, "screen.forget", "");
    let forgotten = state.glazyr.forget(&caller.principal).await;
    audited.ended(&forgotten);
    forgotten?;
    Ok(StatusCode::NO_CONTENT)
}

/// Downloads the latest screenshot of the caller's screen.
#[utoipa::path(
    get, path = "/api/v1/screen/frame", tag = "screen", params(LookQuery),
    responses((status = 200, content_type = "image/jpeg", body = Vec<u8>))
)]
async fn show_frame(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<LookQuery>,
) -> ApiResult<Response> {
    if let Some(max_age_ms) = query.max_age_ms {
        let want = WantedParts {
            frame: true,
            ..WantedParts::WORDS
        };
        look(&state, &caller, want, max_age_ms).await?;
    }
    let (bytes, media_type) = match state.glazyr.frame(&caller.principal).await? {
        FramePlace::Here { bytes, media_type } => (bytes, media_type),
        FramePlace::At(node) => {
            let asked = Request::get("/api/v1/screen/frame")
                .body(Body::empty())
                .map_err(|error| ApiError::new(Code::Internal, error.to_string()))?;
            return peer::send(
                &state.peers,
                node,
                asked,
                &caller.principal,
                state.work_deadline(),
            )
            .await;
        }
    };
    let media_type = HeaderValue::from_str(&media_type).unwrap_or(HeaderValue::from_static("image/jpeg"));
    let headers = [
        (header::CONTENT_TYPE, media_type),
        (header::CACHE_CONTROL, HeaderValue::from_static("no-store")),
        (
            header::X_CONTENT_TYPE_OPTIONS,
            HeaderValue::from_static("nosniff"),
        ),
    ];
    Ok((headers, bytes).into_response())
}

/// Returns whether screen reading is on.
#[utoipa::path(
    get, path = "/api/v1/screen/switch", tag = "screen", responses((status = 200, body = ScreenSwitch))
)]
async fn show_switch(State(state): State<ApiState>) -> ApiResult<Json<ScreenSwitch>> {
    Ok(Json(state.glazyr.switch()?))
}

/// Turns screen reading on or off for all nodes.
#[utoipa::path(
    put, path = "/api/v1/screen/switch", tag = "screen", request_body = ScreenSwitch,
    responses((status = 200, body = ScreenSwitch))
)]
async fn set_switch(
    State(state): State<ApiState>,
    caller: Caller,
    ApiJson(KnownFields(switch)): ApiJson<KnownFields<ScreenSwitch>>,
) -> ApiResult<Json<ScreenSwitch>> {
    let audited = state.auditing(&caller, "screen.switch", if switch.on { "on" } else { "off" });
    let set = state.glazyr.set_switch(switch).await;
    audited.ended(&set);
    Ok(Json(set?))
}
