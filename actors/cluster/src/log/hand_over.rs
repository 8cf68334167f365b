//! Leadership transfer: when the leader is no longer a voter, or its node is about to stop.
//!
//! Voters grant no vote while they hear from a leader. So the leader stops its heartbeats and accepts no
//! writes; once the voters may vote, it asks one of them to start an election. Writes on all nodes wait
//! meanwhile, for less than a second.

use std::sync::atomic::Ordering;
use std::time::Duration;

use troupe_protocol::id::NodeId;
use troupe_protocol::wire as encoding;

use super::core::LogCore;
use super::error::LogError;
use super::wire::LogRequest;
use troupe_runtime::Deadline;

/// A margin for clocks and messages, added to the time after which voters may vote.
const MARGIN: Duration = Duration::from_millis(50);
/// If no other node is elected within this time, this node continues to lead.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(2);

/// Transfers the leadership to a node. Returns once any other node leads.
pub(super) async fn run(core: &LogCore, to: NodeId, deadline: Deadline) -> Result<(), LogError> {
    let _silence = HandoverGuard::begin(core);
    let free_after = Duration::from_millis(core.settings.election_max_ms) + MARGIN;
    tokio::time::sleep(free_after).await;
    let question = encoding::encode(&LogRequest::StandForElection);
    let question = question.map_err(|error| core.fatal(error))?;
    let within = deadline.earlier(Deadline::within(ELECTION_TIMEOUT));
    let asked = core.network.transport.ask(to, question.into(), within).await;
    asked.map_err(|error| LogError::NoQuorum {
        reason: format!("cannot transfer leadership to node {to}: {error}"),
    })?;
    let mut leaders = core.leader.subscribe();
    let other = leaders.wait_for(|leader| leader.is_some_and(|(leader, _)| leader != core.own));
    match tokio::time::timeout_at(within.instant(), other).await {
        Ok(_) => Ok(()),
        Err(_) => Err(LogError::NoQuorum {
            reason: "no other node was elected".to_owned(),
        }),
    }
}

/// While this guard exists, this node sends no heartbeats and accepts no writes.
struct HandoverGuard<'a>(&'a LogCore);

impl<'a> HandoverGuard<'a> {
    fn begin(core: &'a LogCore) -> Self {
        core.hands_over.store(true, Ordering::SeqCst);
        core.raft().runtime_config().heartbeat(false);
        Self(core)
    }
}

impl Drop for HandoverGuard<'_> {
    fn drop(&mut self) {
        self.0.raft().runtime_config().heartbeat(true);
        self.0.hands_over.store(false, Ordering::SeqCst);
    }
}
