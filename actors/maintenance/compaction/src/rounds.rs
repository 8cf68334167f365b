//! The leader asks one node after another to compact.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;
use troupe_cluster::Rpc;
use troupe_cluster::ServiceError;
use troupe_protocol::cluster::NodeCompaction;
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;
use troupe_runtime::clock;

use crate::work::Compactor;

const RPC: Rpc<CompactionRequest, Vec<NodeCompaction>> = Rpc::new("compaction");
const TURN_TIMEOUT: Duration = Duration::from_hours(1);
const ROUND_TIMEOUT: Duration = Duration::from_hours(12);

/// The answer has the nodes that have compacted.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
enum CompactionRequest {
    /// To the leader: all nodes compact now.
    CompactAll,
    Sweep,
    Compact,
    CompactIfDue,
}

type CompactionResult = Result<Vec<NodeCompaction>, ServiceError>;

pub fn serve(compactor: &Arc<Compactor>) {
    compactor
        .cluster
        .serve_with(RPC, compactor, |compactor, request, _| async move {
            answer_here(&compactor, request).await
        });
}

async fn answer_here(compactor: &Arc<Compactor>, question: CompactionRequest) -> CompactionResult {
    let is_due = compactor.schedule.lock().is_due(clock::now());
    match question {
        CompactionRequest::CompactAll => {
            run_alone(&compactor.round, compact_all(Arc::clone(compactor))).await
        }
        CompactionRequest::Sweep => {
            compactor.catch_up().await?;
            compactor.sweep().await?;
            Ok(Vec::new())
        }
        CompactionRequest::CompactIfDue if !is_due => Ok(Vec::new()),
        CompactionRequest::Compact | CompactionRequest::CompactIfDue => {
            let compacted = run_alone(&compactor.turn, Arc::clone(compactor).compact()).await?;
            Ok(vec![compacted])
        }
    }
}

/// Does the work under the lock, and to its end: a client or a proxy may stop waiting long before.
async fn run_alone<T: Send + 'static>(
    lock: &Arc<Mutex<()>>,
    work: impl Future<Output = Result<T, ServiceError>> + Send + 'static,
) -> Result<T, ServiceError> {
    let held = Arc::clone(lock).lock_owned().await;
    #[expect(
        clippy::disallowed_methods,
        reason = "it outlives the request; the lock that it holds keeps it the only one"
    )]
    let task = tokio::spawn(async move {
        let _held = held;
        work.await
    });
    task.await.map_err(|_| ServiceError::stopping())?
}

pub async fn ask_leader(compactor: &Compactor) -> CompactionResult {
    compactor.catch_up().await?;
    let leader = compactor.log.status().leader;
    let leader =
        leader.ok_or_else(|| ServiceError::new(Code::NoQuorum, "the cluster has no leader; retry later"))?;
    ask(compactor, leader, CompactionRequest::CompactAll, ROUND_TIMEOUT).await
}

/// Never returns.
pub async fn give_turns(compactor: Arc<Compactor>) {
    let look_every = compactor.schedule.lock().look_every();
    loop {
        tokio::time::sleep(look_every).await;
        let _round = compactor.round.lock().await;
        let membership = compactor.cluster.membership();
        for &node in membership.members.keys() {
            // Each node warns of its own failure.
            if compactor.cluster.leads()
                && let Err(error) = ask(&compactor, node, CompactionRequest::CompactIfDue, TURN_TIMEOUT).await
            {
                tracing::debug!(%node, %error, "a node has not taken its turn to compact");
            }
        }
    }
}

async fn compact_all(compactor: Arc<Compactor>) -> CompactionResult {
    let membership = compactor.cluster.membership();
    // One node deletes expired records for all, so it must do so before any compacts. A failure shows again in the node's turn.
    let mut sweeps = Vec::new();
    for &node in membership.members.keys() {
        sweeps.push(ask(&compactor, node, CompactionRequest::Sweep, TURN_TIMEOUT));
    }
    join_all(sweeps).await;
    let mut compacted = Vec::new();
    let mut failures = Vec::new();
    let mut code = None;
    for member in membership.members.values() {
        match ask(&compactor, member.id, CompactionRequest::Compact, TURN_TIMEOUT).await {
            Ok(answer) => compacted.extend(answer),
            Err(error) => {
                failures.push(format!("node {} has not compacted ({error})", member.name));
                code = code.or(Some(error.code));
            }
        }
    }
    let Some(code) = code else {
        return Ok(compacted);
    };
    let others = if compacted.is_empty() {
        ""
    } else {
        ". All other nodes have compacted"
    };
    Err(ServiceError::new(
        code,
        format!("{}{others}", failures.join("; ")),
    ))
}

async fn ask(
    compactor: &Compactor,
    node: NodeId,
    question: CompactionRequest,
    within: Duration,
) -> CompactionResult {
    let cluster = &compactor.cluster;
    if !cluster.membership().is_alive(node) {
        return Err(ServiceError::new(
            Code::NodeUnreachable,
            "the node is down; start it, then retry",
        ));
    }
    let answer = cluster
        .ask_node(node, RPC, &question, Deadline::within(within))
        .await;
    answer.map_err(|error| ServiceError::new(error.code(), cluster.describe(&error)))
}

#[cfg(test)]
mod tests {
    use troupe_cluster::pinned::Pinned;

    use super::*;

    #[test]
    fn messages_keep_their_structure() {
        Pinned::new("compaction")
            .with::<CompactionRequest>("question")
            .with::<Vec<NodeCompaction>>("answer")
            .check();
    }
}
