//! Ends a node as a crash would. The order is a replicated record, so that two drills at once cannot cost the majority.

use std::time::Duration;

use rustix::process::{Signal, getpid, kill_process};
use troupe_protocol::cluster::{Generation, Member, MemberState, Role};
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_store::{RecordBatch, WriteError};

use super::EventsHandle;

/// The record with the ID of the node, the number of its start, and the time of the order.
const ORDER: &str = "drill";
/// A node that hears of its drill later ignores it.
const ORDER_VALID_S: u64 = 30;
/// Time for the response and the audit log, if the node ends itself.
const LAST_MOMENT: Duration = Duration::from_secs(1);
/// That of a process which SIGKILL has ended.
const KILLED_STATUS: i32 = 137;

#[derive(Debug, thiserror::Error)]
pub enum DrillError {
    #[error("a drill of node {0} is not possible, because {1}")]
    Refused(String, &'static str),
    #[error(transparent)]
    Write(#[from] WriteError),
}

impl Coded for DrillError {
    fn code(&self) -> Code {
        match self {
            Self::Refused(..) => Code::MajorityNeeded,
            Self::Write(error) => error.code(),
        }
    }
}

/// Starts a drill, and ends this node if it is the target.
#[derive(Clone, Copy)]
pub struct FailoverDrills<'a> {
    pub(crate) handle: &'a EventsHandle,
}

impl FailoverDrills<'_> {
    /// Orders a member to end.
    ///
    /// # Errors
    /// When the cluster would not survive that.
    pub async fn start(self, member: &Member, deadline: Deadline) -> Result<(), DrillError> {
        self.handle.store.linearize(deadline).await?;
        let earlier = self
            .handle
            .states
            .get_versioned(ORDER)
            .map_err(WriteError::from)?;
        if let Some(reason) = self.obstacle(member) {
            return Err(DrillError::Refused(member.name.to_string(), reason));
        }
        let order = format!("{} {} {}", member.id, member.generation, clock::unix_s());
        let mut batch = RecordBatch::default();
        self.handle
            .states
            .guard_into(&mut batch, ORDER, earlier.map(|earlier| earlier.version));
        self.handle
            .states
            .put_into(&mut batch, ORDER, &order)
            .map_err(WriteError::from)?;
        Ok(self.handle.write(batch).await?)
    }

    fn obstacle(self, ending: &Member) -> Option<&'static str> {
        let membership = self.handle.cluster.membership();
        let is_up = |member: &Member| {
            let is_linked = self
                .handle
                .cluster
                .links()
                .is_some_and(|links| links.is_up(member.id));
            member.state == MemberState::Up && (is_linked || member.id == self.handle.cluster.node_id())
        };
        let voters = || {
            membership
                .members
                .values()
                .filter(|member| member.role == Role::Voter)
        };
        let staying = voters()
            .filter(|voter| voter.id != ending.id && is_up(voter))
            .count();
        let voters_in_log = self
            .handle
            .cluster
            .log()
            .map_or(0, |log| log.status().voters as usize);
        let obstacles = [
            (!is_up(ending), "the node is not up; see `troupe node list`"),
            (
                staying * 2 <= voters().count(),
                "no majority of the voters would remain; start or add nodes first",
            ),
            (
                voters_in_log != voters().count(),
                "the voters are changing; retry in a moment",
            ),
            (
                membership.eligible().any(|member| self.is_drilled(member)),
                "another drill is running; wait for its report",
            ),
        ];
        obstacles
            .into_iter()
            .find_map(|(applies, reason)| applies.then_some(reason))
    }

    /// Whether this run of the member was just ordered to end.
    fn is_drilled(self, member: &Member) -> bool {
        self.is_run_drilled(member.id, &member.generation.to_string())
    }

    pub(super) fn is_run_drilled(self, node: NodeId, generation: &str) -> bool {
        self.ordered_at_s(node, generation)
            .is_some_and(|at_s| at_s.abs_diff(clock::unix_s()) < ORDER_VALID_S)
    }

    /// Whether the last drill was that of the member's latest run.
    pub fn has_ended(self, member: &Member) -> bool {
        self.ordered_at_s(member.id, &member.generation.to_string())
            .is_some()
    }

    fn ordered_at_s(self, node: NodeId, generation: &str) -> Option<i64> {
        let order = self.handle.states.get(ORDER).ok()??;
        order.strip_prefix(&format!("{node} {generation} "))?.parse().ok()
    }

    /// Ends the process when that is ordered.
    pub(super) async fn wait_for_drill(self, generation: Generation) {
        let mut changes = self.handle.states.follow();
        loop {
            let own = self
                .handle
                .cluster
                .membership()
                .members
                .get(&self.handle.cluster.node_id())
                .cloned();
            // After a restart, the log still has the earlier run for a moment.
            if own.is_some_and(|own| own.generation == generation && self.is_drilled(&own)) {
                break;
            }
            if changes.next().await.is_none() {
                return;
            }
        }
        tracing::warn!("ending this node for a drill");
        tokio::time::sleep(LAST_MOMENT).await;
        let _ = kill_process(getpid(), Signal::KILL); // has no effect on the first process of a container
        std::process::exit(KILLED_STATUS);
    }
}
