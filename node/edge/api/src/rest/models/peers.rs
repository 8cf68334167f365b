//! Requests to the models of other nodes, and the offers by which nodes know of them.

use std::sync::Arc;
use std::time::Duration;

use axum::{
    body::{Body, to_bytes},
    extract::{Request, State},
};
use bytes::Bytes;
use futures::future::BoxFuture;
use http::StatusCode;
use troupe_cluster::ClusterHandle;
use troupe_cluster::shared_status::{SharedStatus, StatusPage, StatusReader, StatusRpc, read_all};
use troupe_edge::peer::{PeerClient, try_send};
use troupe_edge::{ApiError, ApiPath, ApiResult, Caller};
use troupe_multimodal::pool::{ModelPeers, ModelPool};
use troupe_protocol::cluster::{ClusterFormat, MemberState};
use troupe_protocol::{access::Principal, error::Code, id::NodeId, wire::BODY_BYTES_MAX};
use troupe_runtime::Deadline;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

const RPC: StatusRpc = StatusRpc::new("model_offers");
const OFFERS_KEY: &str = "offers";
/// For a request with its wait in the queue. The other node's `edge.request_timeout_ms` usually ends it first.
const TIMEOUT: Duration = Duration::from_secs(150);

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(run_model))
}

/// Runs a model of this node for another node. Only other nodes may send this request.
#[utoipa::path(
    post, path = "/api/v1/cluster/models/{name}/requests", tag = "cluster", params(("name" = String, Path)),
    request_body(content = Vec<u8>, content_type = "application/octet-stream"),
    responses((status = 200, content_type = "application/octet-stream", body = Vec<u8>))
)]
async fn run_model(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    body: Body,
) -> ApiResult<Bytes> {
    if caller.principal.identity() != Principal::node().identity() {
        let detail = "only nodes of the cluster can send this request; use /v1/audio or /v1/embeddings";
        return Err(ApiError::new(Code::Forbidden, detail));
    }
    let request = to_bytes(body, BODY_BYTES_MAX).await;
    let request = request
        .map_err(|error| ApiError::new(Code::InvalidField, format!("cannot read the body: {error}")))?;
    let response = state.model_pool.serve(&name, request).await;
    response.ok_or_else(|| ApiError::new(Code::NotFound, "this node has no model for this request"))
}

/// Sends requests to that route of other nodes.
pub struct ClusterPeers {
    cluster: ClusterHandle,
    client: PeerClient,
    /// Outlives the actor that fills it, so that other nodes need not notice a restart.
    offers: Arc<SharedStatus>,
}

impl ClusterPeers {
    pub fn new(cluster: ClusterHandle) -> Self {
        let offers = Arc::new(SharedStatus::default());
        offers.serve(&cluster, RPC);
        Self {
            client: PeerClient::for_repeatable_requests(cluster.clone()),
            cluster,
            offers,
        }
    }
}

struct OfferReader(ModelPool);

impl StatusReader for OfferReader {
    fn heard(&self, node: NodeId, page: &StatusPage) {
        // A node that has just started has no entry yet.
        if let Some((_, offers)) = page.entries.iter().find(|(key, _)| key == OFFERS_KEY) {
            self.0
                .heard(node, serde_json::from_str(offers).unwrap_or_default());
        }
    }

    fn lost(&self, node: NodeId) {
        self.0.lost(node);
    }
}

impl ModelPeers for ClusterPeers {
    fn exchange_offers(&self, pool: ModelPool) -> BoxFuture<'static, ()> {
        let status = Arc::clone(&self.offers);
        let mut offers = pool.own_offers();
        offers.mark_changed();
        let publishing = async move {
            while offers.changed().await.is_ok() {
                status.publish_json(OFFERS_KEY, &*offers.borrow_and_update());
            }
        };
        let reading = read_all(self.cluster.clone(), RPC, Arc::new(OfferReader(pool)));
        Box::pin(async move {
            tokio::join!(publishing, reading);
        })
    }

    fn name_of(&self, node: NodeId) -> Option<String> {
        Some(self.cluster.membership().members.get(&node)?.name.to_string())
    }

    fn round_trip_to(&self, node: NodeId) -> Duration {
        self.cluster.distance(node).unwrap_or_default()
    }

    fn offering_nodes(&self) -> Vec<NodeId> {
        let membership = self.cluster.membership();
        let members = membership.members.values();
        let offering = members
            .filter(|member| member.state != MemberState::Down && member.format() >= ClusterFormat::V7);
        offering
            .map(|member| member.id)
            .filter(|node| *node != self.cluster.node_id())
            .collect()
    }

    fn send(
        &self,
        node: NodeId,
        model: &'static str,
        request: Bytes,
    ) -> BoxFuture<'static, Result<Bytes, String>> {
        let client = self.client.clone();
        let request =
            Request::post(format!("/api/v1/cluster/models/{model}/requests")).body(Body::from(request));
        Box::pin(async move {
            let request = request.map_err(|error| error.to_string())?;
            let response = try_send(
                &client,
                node,
                request,
                &Principal::node(),
                Deadline::within(TIMEOUT),
            )
            .await;
            let response = response.map_err(|error| error.to_string())?;
            match response.status() {
                StatusCode::OK => to_bytes(response.into_body(), BODY_BYTES_MAX)
                    .await
                    .map_err(|error| error.to_string()),
                other => Err(format!("it returned HTTP {other}")),
            }
        })
    }
}
