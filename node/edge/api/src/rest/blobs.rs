//! Transfers blobs between nodes.

use std::io;

use axum::{
    body::Body,
    extract::{Request, State},
    response::{IntoResponse, Response},
};
use futures::future::BoxFuture;
use futures::{StreamExt, TryStreamExt};
use http::{HeaderValue, StatusCode, header};
use tokio_util::io::ReaderStream;
use troupe_blobs::{BlobStream, BlobTransport, ServedBlob};
use troupe_edge::peer::{PeerClient, try_send};
use troupe_edge::{ApiError, ApiPath, ApiResult, Caller};
use troupe_protocol::{access::Principal, error::Code, id::NodeId};
use troupe_runtime::Deadline;
use troupe_store::BlobId;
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
    let (bytes, body) = match state.blobs.serve(&blob).await?.ok_or_else(missing)? {
        ServedBlob::Content(content) => (content.len() as u64, Body::from(content)),
        ServedBlob::File { file, bytes } => {
            let pieces = ReaderStream::with_capacity(tokio::fs::File::from_std(file), PIECE_BYTES);
            (bytes, Body::from_stream(pieces))
        }
    };
    let headers = [
        (
            header::CONTENT_TYPE,
            HeaderValue::from_static("application/octet-stream"),
        ),
        // Only after a response of known length does the other node reuse its connection.
        (header::CONTENT_LENGTH, HeaderValue::from(bytes)),
    ];
    Ok((headers, body).into_response())
}

/// Requests blobs from that route of other nodes.
pub struct PeerTransport(pub PeerClient);

impl BlobTransport for PeerTransport {
    fn request(
        &self,
        from: NodeId,
        id: &BlobId,
        deadline: Deadline,
    ) -> BoxFuture<'static, io::Result<Option<BlobStream>>> {
        let peers = self.0.clone();
        let request = Request::get(format!("/api/v1/cluster/blobs/{id}")).body(Body::empty());
        Box::pin(async move {
            let request = request.map_err(io::Error::other)?;
            let response = try_send(&peers, from, request, &Principal::node(), deadline).await;
            let response = response.map_err(io::Error::other)?;
            match response.status() {
                StatusCode::OK => {
                    let pieces = response.into_body().into_data_stream();
                    Ok(Some(pieces.map_err(io::Error::other).boxed()))
                }
                StatusCode::NOT_FOUND => Ok(None),
                other => Err(io::Error::other(format!("the node returned HTTP {other}"))),
            }
        })
    }
}
