//! Transfers blobs between nodes.

use std::path::PathBuf;

use axum::{
    BoxError,
    body::Body,
    extract::{Request, State},
    response::{IntoResponse, Response},
};
use bytes::Bytes;
use futures::future::BoxFuture;
use http::{StatusCode, header};
use http_body_util::{BodyExt, Limited};
use tokio::io::AsyncWriteExt;
use tokio_util::io::ReaderStream;
use troupe_assistant::documents::Carrier;
use troupe_catalog::CopyCarrier;
use troupe_edge::peer::send;
use troupe_edge::state::WeakEdgeState;
use troupe_edge::{ApiError, ApiPath, ApiResult, Caller};
use troupe_protocol::{access::Principal, error::Code, id::NodeId};
use troupe_runtime::Deadline;
use troupe_store::{BLOB_BYTES_MAX, BlobId};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

const PIECE_BYTES: usize = 64 * 1024;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(give_blob))
}

/// Returns the file with this SHA-256 hash. Only other nodes may send this request, because the file may belong to a
/// private document.
#[utoipa::path(
    get, path = "/api/v1/cluster/blobs/{id}", tag = "cluster", params(("id" = String, Path)),
    responses((status = 200, content_type = "application/octet-stream", body = Vec<u8>))
)]
async fn give_blob(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<Response> {
    if caller.principal.identity() != Principal::node().identity() {
        let detail = "only nodes of the cluster can fetch files by their SHA-256; use \
                      /api/v1/documents/{id}/file";
        return Err(ApiError::new(Code::Forbidden, detail));
    }
    let missing = || ApiError::new(Code::NotFound, format!("this node does not have the file {id}"));
    let blob: BlobId = id.parse().map_err(|_| missing())?;
    let content = match state.guards.kept().unstored_file(&blob) {
        Some(content) => Some(content),
        None => state.documents.blob(&blob).await?,
    };
    let body = match content {
        Some(content) => Body::from(content),
        None => {
            let file = state.catalogs.file(&blob).await.ok_or_else(missing)?;
            Body::from_stream(ReaderStream::with_capacity(file, PIECE_BYTES))
        }
    };
    Ok(([(header::CONTENT_TYPE, "application/octet-stream")], body).into_response())
}

/// Fetches blobs from other nodes.
pub struct PeerCarrier(pub WeakEdgeState);

impl PeerCarrier {
    /// Requests a blob, and has `take` read it; `None` if the node does not have it.
    fn receive<T, F>(
        &self,
        from: NodeId,
        id: BlobId,
        deadline: Deadline,
        take: impl FnOnce(Limited<Body>) -> F + Send + 'static,
    ) -> BoxFuture<'static, Result<Option<T>, String>>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, BoxError>> + Send + 'static,
    {
        let state = self.0.upgrade();
        Box::pin(async move {
            let state = state.ok_or("the node is stopping")?;
            let name = state.cluster.name_of(from);
            let request = Request::get(format!("/api/v1/cluster/blobs/{id}")).body(Body::empty());
            let request = request.map_err(|error| error.to_string())?;
            let answer = send(&state.peers, from, request, &Principal::node(), deadline).await;
            let answer = answer.map_err(|error| error.problem().detail.clone())?;
            match answer.status() {
                StatusCode::OK => {}
                StatusCode::NOT_FOUND => return Ok(None),
                other => return Err(format!("node {name} returned HTTP {other}")),
            }
            let taking = take(Limited::new(answer.into_body(), BLOB_BYTES_MAX));
            let taken = tokio::time::timeout_at(deadline.instant(), taking).await;
            let taken = taken.map_err(|_| format!("node {name} did not respond in time"))?;
            Ok(Some(taken.map_err(|error| error.to_string())?))
        })
    }
}

impl Carrier for PeerCarrier {
    fn fetch(
        &self,
        from: NodeId,
        id: BlobId,
        deadline: Deadline,
    ) -> BoxFuture<'static, Result<Option<Bytes>, String>> {
        self.receive(from, id, deadline, into_memory)
    }
}

impl CopyCarrier for PeerCarrier {
    fn download(
        &self,
        from: NodeId,
        id: BlobId,
        to: PathBuf,
        deadline: Deadline,
    ) -> BoxFuture<'static, Result<(), String>> {
        let received = self.receive(from, id, deadline, move |body| into_file(body, to));
        Box::pin(async move {
            received
                .await?
                .ok_or_else(|| "the node does not have the file".to_owned())
        })
    }
}

async fn into_memory(body: Limited<Body>) -> Result<Bytes, BoxError> {
    Ok(body.collect().await?.to_bytes())
}

async fn into_file(mut body: Limited<Body>, path: PathBuf) -> Result<(), BoxError> {
    let mut file = tokio::fs::File::create(path).await?;
    while let Some(frame) = body.frame().await {
        let piece = frame?.into_data().unwrap_or_default();
        file.write_all(&piece).await?;
    }
    Ok(file.flush().await?)
}
