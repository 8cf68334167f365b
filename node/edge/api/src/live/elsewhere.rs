//! Events of other nodes, requested only while a client of this node subscribes to them.

use std::{collections::BTreeSet, io, time::Duration};

use axum::body::Body;
use futures::TryStreamExt;
use http::{Method, Request, Uri};
use tokio::task::JoinSet;
use tokio_util::{
    codec::{FramedRead, LinesCodec},
    io::StreamReader,
};
use troupe_edge::{ApiError, ApiResult, peer};
use troupe_protocol::{access::Principal, cluster::MemberState, error::Code, id::NodeId};
use troupe_runtime::Deadline;
use troupe_runtime::Ticker;

use crate::state::ApiState;

/// Interval at which subscribers and members are checked; also the pause before reconnecting to a lost node.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Timeout for opening a feed.
const FEED_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum size of an event of another node.
const EVENT_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Follows the other nodes while there are subscribers. Never returns.
pub async fn listen(state: &ApiState) {
    let mut followed: BTreeSet<NodeId> = BTreeSet::new();
    let mut topics = Vec::new();
    let mut following = JoinSet::new();
    let mut ticker = Ticker::new(POLL_INTERVAL);
    loop {
        let watched = state.live.elsewhere.watched();
        if watched != topics {
            following.shutdown().await;
            followed.clear();
            topics = watched;
        }
        if !topics.is_empty() {
            for node in others(state).difference(&followed.clone()).copied() {
                followed.insert(node);
                let state = state.clone();
                let topics = topics.join(",");
                following.spawn(async move {
                    if let Err(error) = follow(&state, node, &topics).await {
                        tracing::debug!(%node, error = %error.problem(), "event stream from another node ended");
                    }
                    node
                });
            }
        }
        ticker.tick().await;
        while let Some(ended) = following.try_join_next() {
            match ended {
                Ok(node) => followed.remove(&node),
                Err(_) => continue, // the task was cancelled
            };
        }
    }
}

fn others(state: &ApiState) -> BTreeSet<NodeId> {
    let membership = state.cluster.membership();
    let members = membership.members.values();
    members
        .filter(|member| member.id != state.node_id && member.state != MemberState::Down)
        .map(|member| member.id)
        .collect()
}

async fn follow(state: &ApiState, node: NodeId, topics: &str) -> ApiResult<()> {
    let lost = |error: String| ApiError::new(Code::NodeUnreachable, error);
    let mut request = Request::new(Body::empty());
    *request.method_mut() = Method::GET;
    *request.uri_mut() = format!("/api/v1/live/feed?topics={topics}")
        .parse::<Uri>()
        .map_err(|error| lost(error.to_string()))?;
    let within = Deadline::within(FEED_TIMEOUT);
    let response = peer::send(&state.peers, node, request, &Principal::node(), within).await?;
    if !response.status().is_success() {
        return Err(lost(format!("the node returned HTTP {}", response.status())));
    }
    let bytes = response.into_body().into_data_stream().map_err(io::Error::other);
    let mut lines = FramedRead::new(
        StreamReader::new(bytes),
        LinesCodec::new_with_max_length(EVENT_BYTES_MAX),
    );
    while let Some(line) = lines.try_next().await.map_err(|error| lost(error.to_string()))? {
        state.live.elsewhere.put(line);
    }
    Ok(())
}
