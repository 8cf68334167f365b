//! The models of this node, and their download.

pub mod installation;
pub mod peers;

use std::convert::Infallible;

use axum::{
    Json,
    body::Body,
    extract::State,
    response::{IntoResponse, Response},
};
use futures::{StreamExt, stream};
use http::{HeaderValue, header};
use serde::Serialize;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use troupe_edge::headers::UNBUFFERED;
use troupe_edge::{ApiPath, ApiResult, Caller};
use troupe_protocol::model::{FetchStep, ModelShelf};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

/// Maximum number of progress messages for a slow client; further ones are dropped.
pub(super) const STEPS_WAITING_MAX: usize = 64;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_models))
        .routes(routes!(fetch_model))
}

/// Lists the models that a node uses, with their installation state.
#[utoipa::path(get, path = "/api/v1/models", tag = "node", responses((status = 200, body = ModelShelf)))]
async fn list_models(State(state): State<ApiState>) -> ApiResult<Json<ModelShelf>> {
    Ok(Json(state.models.list()?))
}

/// Downloads the missing files of a model, and streams the progress as lines of JSON. Disconnecting stops the
/// download; the received data is kept.
#[utoipa::path(
    post, path = "/api/v1/models/{name}/fetch", tag = "node", params(("name" = String, Path, description = "name of the model")),
    responses((status = 200, content_type = "application/x-ndjson", body = FetchStep))
)]
async fn fetch_model(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Response> {
    state.models.check(&name)?;
    let audited = state.auditing(&caller, "model.fetch", &name);
    let (steps, progress) = mpsc::channel(STEPS_WAITING_MAX);
    let work = async move {
        let mut tell = |step| {
            // A later message replaces one that does not fit.
            let _ = steps.try_send(step);
        };
        let fetched = state.models.fetch(&name, &mut tell).await;
        audited.ended(&fetched);
        let last = match fetched {
            Ok(()) => FetchStep::Present,
            Err(error) => FetchStep::Failed {
                detail: error.to_string(),
            },
        };
        // Sending fails only if the client has disconnected.
        let _ = steps.send(last).await;
    };
    Ok(stream_progress(progress, work))
}

/// A response with a line of JSON for each step. The work runs while the response is read.
pub(super) fn stream_progress<Step: Serialize + Send + 'static>(
    progress: mpsc::Receiver<Step>,
    work: impl Future<Output = ()> + Send + 'static,
) -> Response {
    let silent = stream::once(work).filter_map(|()| async { None });
    let lines = stream::select(ReceiverStream::new(progress), silent).map(line_of::<Step>);
    let kind = HeaderValue::from_static("application/x-ndjson");
    let headers = [(header::CONTENT_TYPE, kind), UNBUFFERED];
    (headers, Body::from_stream(lines)).into_response()
}

fn line_of<Step: Serialize>(step: Step) -> Result<String, Infallible> {
    let line = serde_json::to_string(&step).unwrap_or_default();
    Ok(line + "\n")
}
