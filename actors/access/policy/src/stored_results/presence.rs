//! The callers and runners of long calls on this node, and the question to the other nodes about theirs.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;
use troupe_cluster::ClusterHandle;
use troupe_cluster::Rpc;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::long_call::{CallProgress, LongCallId};
use troupe_runtime::Deadline;

use super::ResultsContext;
use super::record::CallPresence;

const RPC: Rpc<Vec<LongCallId>, Vec<CallPresence>> = Rpc::new("long_calls");
/// Timeout for the answers of other nodes.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// A caller that waits on this node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct WaitingCaller {
    pub call: LongCallId,
    /// The identity of an original caller; `None` for one that has joined.
    pub original: Option<String>,
}

/// A request of a server to the client of a long call, such as `elicitation/create`. Pinned.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct OpenQuestion {
    /// Random, so that an answer fits no other question.
    pub number: u64,
    pub method: String,
    pub(super) params: Option<String>,
}

/// A question that a runner on this node holds.
#[derive(Debug)]
pub(super) struct HeldQuestion {
    pub call: LongCallId,
    pub may_belong_to_others: bool,
    pub question: OpenQuestion,
    pub answer_to: oneshot::Sender<RawReply>,
}

#[derive(Debug, Default)]
pub(super) struct LocalCalls {
    pub callers: Vec<WaitingCaller>,
    /// The calls that this node runs, with their last progress.
    pub runs: HashMap<LongCallId, Option<CallProgress>>,
    /// The runs whose end is being stored.
    pub ending: HashSet<LongCallId>,
    /// Deliveries that are not written yet.
    pub delivered: HashSet<LongCallId>,
    /// Calls that precede a change of their caller, although the record may not say so yet.
    pub changed: HashSet<LongCallId>,
    /// Oldest first.
    pub questions: Vec<HeldQuestion>,
}

impl LocalCalls {
    /// One answer for each ID.
    pub fn presences(&self, ids: &[LongCallId]) -> Vec<CallPresence> {
        let presence = |id: &LongCallId| {
            let callers = || self.callers.iter().filter(|caller| caller.call == *id);
            let progress = self.runs.get(id).cloned().flatten();
            CallPresence {
                has_original_caller: callers().any(|caller| caller.original.is_some()),
                has_caller: callers().next().is_some(),
                is_delivered: self.delivered.contains(id),
                progress: progress.map(|last| (last.progress, last.total, last.message)),
            }
        };
        ids.iter().map(presence).collect()
    }
}

/// This node's table, which answers other nodes.
pub(super) fn shared(cluster: &ClusterHandle) -> Arc<Mutex<LocalCalls>> {
    let here = Arc::<Mutex<LocalCalls>>::default();
    cluster.serve_with(RPC, &here, |here, ids, _| async move {
        Ok(here.lock().presences(&ids))
    });
    here
}

impl ResultsContext {
    /// What all nodes know about these calls. The callers of a node that does not answer count as having left.
    pub(super) async fn presences(&self, ids: &[LongCallId]) -> HashMap<LongCallId, CallPresence> {
        let mut all: HashMap<LongCallId, CallPresence> = HashMap::new();
        let answers: Vec<Vec<CallPresence>> = self.ask_others(RPC, ids).await;
        let own = self.here.lock().presences(ids);
        for answer in answers.into_iter().chain([own]) {
            for (id, presence) in ids.iter().zip(answer) {
                let known = all.remove(id).unwrap_or_default();
                all.insert(*id, known.and(presence));
            }
        }
        all
    }

    /// Asks the other nodes that are up about these calls. Returns the answers that arrive in time.
    pub(super) async fn ask_others<A: DeserializeOwned>(
        &self,
        rpc: Rpc<Vec<LongCallId>, A>,
        ids: &[LongCallId],
    ) -> Vec<A> {
        if ids.is_empty() {
            return Vec::new();
        }
        let membership = self.cluster.membership();
        let request = ids.to_vec();
        let deadline = Deadline::within(self.cluster.with_stall(RESPONSE_TIMEOUT));
        let mut asked = Vec::new();
        for node in membership.members.keys() {
            if *node != self.cluster.node_id() && membership.is_alive(*node) {
                asked.push(self.cluster.ask_node(*node, rpc, &request, deadline));
            }
        }
        join_all(asked).await.into_iter().flatten().collect()
    }
}
