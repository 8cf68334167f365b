//! The models of a feature on all nodes, and their installation.
//!
//! Each node downloads for itself, and only while an administrator's request lasts. No wish is stored, so a node that was down or
//! joins later uses the models of the others.

use std::io;
use std::time::Duration;

use axum::{
    Json,
    body::Body,
    extract::{Request, State},
    response::Response,
};
use futures::future::join_all;
use futures::{StreamExt, TryStreamExt};
use http::{Method, StatusCode};
use serde::Deserialize;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::codec::{FramedRead, LinesCodec};
use tokio_util::io::StreamReader;
use troupe_edge::{ApiError, ApiQuery, ApiResult, Caller, peer};
use troupe_multimodal::features::FeatureInstaller;
use troupe_protocol::cluster::{Member, MemberState};
use troupe_protocol::error::Code;
use troupe_protocol::model::{ClusterModels, FeatureState, FeatureStatus, ModelFeature, NodeModels};
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::{STEPS_WAITING_MAX, stream_progress};
use crate::everywhere::{RequestScope, as_it_is};
use crate::state::ApiState;

/// Longest line of another node's progress.
const LINE_BYTES_MAX: usize = 64 * 1024;
/// How long an installation waits for the vectors of the tools. Thousands of tools take longer, and the status counts them.
const TOOL_VECTORS_TIMEOUT: Duration = Duration::from_secs(30);
const TOOL_VECTORS_POLL_INTERVAL: Duration = Duration::from_millis(100);

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(show_cluster_models, install_cluster_models))
}

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct FeatureQuery {
    /// The feature: speech, search, documents, images, or chat (default).
    #[param(value_type = Option<String>)]
    feature: Option<ModelFeature>,
}

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct InstallQuery {
    /// The feature: speech, search, documents, images, or chat (default).
    #[param(value_type = Option<String>)]
    feature: Option<ModelFeature>,
    /// Only the nodes with this name or label. The others use their models.
    on: Option<String>,
}

/// Returns the models that each node lacks for a feature. Downloads nothing.
#[utoipa::path(
    get, path = "/api/v1/cluster/models", tag = "node",
    params(FeatureQuery, ("node" = Option<String>, Query, description = "name or ID of a member, or all (default)")),
    responses((status = 200, body = ClusterModels))
)]
async fn show_cluster_models(
    State(state): State<ApiState>,
    caller: Caller,
    scope: RequestScope,
    ApiQuery(query): ApiQuery<FeatureQuery>,
) -> Json<ClusterModels> {
    let members = other_members(&state, &scope);
    let others = scope.ask_others::<ClusterModels>(&state, &caller, as_it_is).await;
    let own = installer(&state).status(query.feature.unwrap_or_default());
    let mut nodes = vec![own_models(&state, own)];
    for member in &members {
        if let Some((_, answer)) = others.answers.iter().find(|(node, _)| *node == member.id) {
            nodes.extend(answer.nodes.iter().cloned());
        } else {
            nodes.push(member_models(member, unreachable_status()));
        }
    }
    nodes.sort_by(|one, other| one.name.cmp(&other.name));
    Json(ClusterModels { nodes })
}

/// Has each node download and load the models that it lacks for a feature, and streams the progress as lines of JSON. The
/// last line of each node is `ready`, `failed` or `unreachable`. Disconnecting stops the downloads; the received
/// data is kept.
#[utoipa::path(
    post, path = "/api/v1/cluster/models", tag = "node",
    params(InstallQuery, ("node" = Option<String>, Query, description = "name or ID of a member, or all (default)")),
    responses((status = 200, content_type = "application/x-ndjson", body = NodeModels))
)]
async fn install_cluster_models(
    State(state): State<ApiState>,
    caller: Caller,
    scope: RequestScope,
    ApiQuery(query): ApiQuery<InstallQuery>,
) -> ApiResult<Response> {
    let feature = query.feature.unwrap_or_default();
    let mut members = other_members(&state, &scope);
    let mut is_wanted_here = true;
    if let Some(on) = &query.on {
        let membership = state.cluster.membership();
        members.retain(|member| membership.matches(member, on));
        is_wanted_here = membership
            .members
            .get(&state.node_id)
            .is_some_and(|own| membership.matches(own, on));
        if members.is_empty() && !is_wanted_here {
            let detail = format!("no node has the name or label {on:?}; see `troupe node list`");
            return Err(ApiError::new(Code::InvalidField, detail));
        }
    }
    let (lines, progress) = mpsc::channel(STEPS_WAITING_MAX);
    let work = async move {
        let here = async {
            if !is_wanted_here {
                return;
            }
            let audited = state.auditing(&caller, "model.install", &feature.to_string());
            let installer = installer(&state);
            let mut report = |status| {
                // A later message replaces one that does not fit.
                let _ = lines.try_send(own_models(&state, status));
            };
            let installed = installer.install(feature, &mut report).await;
            audited.ended(&installed);
            if installed.is_ok() && installer.uses_local_embeddings(feature) {
                wait_for_tool_vectors(&state).await;
            }
            let last = match installed {
                Ok(()) => FeatureStatus::new(FeatureState::Ready),
                Err(error) => FeatureStatus {
                    state: FeatureState::Failed,
                    detail: Some(error.to_string()),
                    ..installer.status(feature)
                },
            };
            // Sending fails only if the client has disconnected.
            let _ = lines.send(own_models(&state, last)).await;
        };
        let mut elsewhere = Vec::new();
        for member in &members {
            elsewhere.push(install_at(&state, &caller, member, feature, &lines));
        }
        tokio::join!(here, join_all(elsewhere));
    };
    Ok(stream_progress(progress, work))
}

fn installer(state: &ApiState) -> FeatureInstaller<'_> {
    FeatureInstaller {
        models: &state.models,
        embedder: state.router.embedder(),
        pool: &state.model_pool,
        speech: &state.speech,
        vision: &state.vision,
    }
}

/// So that the first question after an installation finds its tool by meaning.
async fn wait_for_tool_vectors(state: &ApiState) {
    let deadline = Instant::now() + TOOL_VECTORS_TIMEOUT;
    while Instant::now() < deadline {
        let index = state.router.status().progress;
        if index.tools_embedded >= index.tools {
            return;
        }
        tokio::time::sleep(TOOL_VECTORS_POLL_INTERVAL).await;
    }
}

/// Has another node install the feature, and passes its progress on. The last line always tells how that ended.
async fn install_at(
    state: &ApiState,
    caller: &Caller,
    member: &Member,
    feature: ModelFeature,
    lines: &mpsc::Sender<NodeModels>,
) {
    let last = match request_installation(state, caller, member, feature).await {
        Ok(body) => relay_progress(body, lines).await,
        Err(status) => status,
    };
    // Sending fails only if the client has disconnected.
    let _ = lines.send(member_models(member, last)).await;
}

/// The stream of the member's progress, or the reason why the member installs nothing.
async fn request_installation(
    state: &ApiState,
    caller: &Caller,
    member: &Member,
    feature: ModelFeature,
) -> Result<Body, FeatureStatus> {
    if member.state == MemberState::Down {
        return Err(unreachable_status());
    }
    let failed = |detail: String| FeatureStatus::with_detail(FeatureState::Failed, detail);
    let request = Request::builder()
        .method(Method::POST)
        .uri(format!(
            "/api/v1/cluster/models?feature={feature}&node={}",
            member.id
        ))
        .body(Body::empty())
        .map_err(|error| failed(format!("cannot ask the node: {error}")))?;
    let deadline = state.work_deadline();
    let response = peer::try_send(&state.peers, member.id, request, &caller.principal, deadline).await;
    let response = response.map_err(|error| {
        tracing::info!(node = %member.name, %error, "cannot ask another node to install models");
        unreachable_status()
    })?;
    match response.status() {
        StatusCode::OK => Ok(response.into_body()),
        status => Err(failed(format!("the node returned HTTP {status}; see its log"))),
    }
}

/// Passes on the lines of a running installation, and returns its last status.
async fn relay_progress(body: Body, lines: &mpsc::Sender<NodeModels>) -> FeatureStatus {
    let reader = StreamReader::new(body.into_data_stream().map_err(io::Error::other));
    let mut received = FramedRead::new(reader, LinesCodec::new_with_max_length(LINE_BYTES_MAX));
    while let Some(Ok(line)) = received.next().await {
        let Ok(models) = serde_json::from_str::<NodeModels>(&line) else {
            break;
        };
        if !models.status.state.is_in_progress() {
            return models.status;
        }
        // A later message replaces one that does not fit.
        let _ = lines.try_send(models);
    }
    unreachable_status()
}

/// The members in the scope of a request, without this node.
fn other_members(state: &ApiState, scope: &RequestScope) -> Vec<Member> {
    if matches!(scope, RequestScope::Here) {
        return Vec::new();
    }
    let membership = state.cluster.membership();
    let members = membership.members.values();
    members
        .filter(|member| member.id != state.node_id)
        .cloned()
        .collect()
}

fn own_models(state: &ApiState, status: FeatureStatus) -> NodeModels {
    NodeModels {
        id: state.node_id,
        name: state.node_name.clone(),
        status,
    }
}

fn member_models(member: &Member, status: FeatureStatus) -> NodeModels {
    NodeModels {
        id: member.id,
        name: member.name.clone(),
        status,
    }
}

fn unreachable_status() -> FeatureStatus {
    let detail = "the node is down or does not respond, and may lack the models";
    FeatureStatus::with_detail(FeatureState::Unreachable, detail.to_owned())
}
