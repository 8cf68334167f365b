//! Transfers blobs between nodes.

use axum::{
    body::Body,
    extract::{Request, State},
};
use bytes::Bytes;
use futures::future::BoxFuture;
use http::StatusCode;
use http_body_util::{BodyExt, Limited};
use troupe_assistant::documents::Carrier;
use troupe_edge::peer::send;
use troupe_edge::state::WeakEdgeState;
use troupe_edge::{ApiError, ApiPath, ApiResult, Caller};
use troupe_protocol::{access::Principal, error::Code, id::NodeId};
use troupe_runtime::Deadline;
use troupe_store::{BLOB_BYTES_MAX, BlobId};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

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
) -> ApiResult<Bytes> {
    if caller.principal.identity() != Principal::node().identity() {
        let detail = "only nodes of the cluster can fetch files by their SHA-256; use \
                      /api/v1/documents/{id}/file";
        return Err(ApiError::new(Code::Forbidden, detail));
    }
    let missing = || ApiError::new(Code::NotFound, format!("this node does not have the file {id}"));
    let blob: BlobId = id.parse().map_err(|_| missing())?;
    match state.documents.blob(&blob).await? {
        None => state.catalogs.file(&blob).await.ok_or_else(missing),
        Some(content) => Ok(content),
    }
}

/// Fetches blobs from other nodes.
pub struct PeerCarrier(pub WeakEdgeState);

impl Carrier for PeerCarrier {
    fn fetch(
        &self,
        from: NodeId,
        id: BlobId,
        deadline: Deadline,
    ) -> BoxFuture<'static, Result<Option<Bytes>, String>> {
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
            let body = Limited::new(answer.into_body(), BLOB_BYTES_MAX).collect();
            let body = tokio::time::timeout_at(deadline.instant(), body).await;
            let body = body.map_err(|_| format!("node {name} did not respond in time"))?;
            Ok(Some(body.map_err(|error| error.to_string())?.to_bytes()))
        })
    }
}
