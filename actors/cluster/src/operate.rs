//! Operators' commands on members: invite, drain, promote, demote, remove.

use std::time::Duration;

use troupe_protocol::cluster::{Epoch, Member, MemberState, PlacementChange, Role};
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_protocol::text::counted;
use troupe_protocol::wire::AsJson;

use super::admission::IssuedInvitation;
use super::context::PeerAccess;
use super::error::ClusterError;
use super::handle::ClusterHandle;
use super::host::NewWork;
use super::link::ServiceError;
use super::log::{LogError, MemberCommand};
use super::placement::PlacedCounts;
use crate::rpc::{self, Rpc};
use troupe_runtime::Deadline;

/// How long other nodes may take to say how many placed actors they run.
pub(super) const COUNT_TIMEOUT: Duration = Duration::from_millis(400);
/// How often a draining node is asked how many placed actors it still runs.
const COUNT_AGAIN: Duration = Duration::from_millis(100);
/// Maximum time for the running work of a node that an operator drains, before its placed actors move.
const FINISH_TIMEOUT_MAX: Duration = Duration::from_secs(10);
/// How many servers an error names.
const SERVERS_NAMED_MAX: usize = 20;

/// Invites, drains, promotes and removes nodes.
#[derive(Clone, Copy)]
pub struct ClusterOperations<'a> {
    cluster: &'a ClusterHandle,
}

impl ClusterHandle {
    pub fn operations(&self) -> ClusterOperations<'_> {
        ClusterOperations { cluster: self }
    }
}

impl<'a> ClusterOperations<'a> {
    /// How many placed actors a node runs.
    pub(super) async fn placed_at(
        self,
        node: NodeId,
        deadline: Deadline,
    ) -> Result<PlacedCounts, ClusterError> {
        self.cluster
            .ask_node(node, rpc::PLACED_COUNTS, &(), deadline)
            .await
    }

    /// The permanent, unique identifier of this cluster.
    pub fn authority(self) -> Result<String, ClusterError> {
        Ok(self.reach()?.admission.authority())
    }

    /// Invites one newcomer.
    ///
    /// # Errors
    /// When no majority stores the invitation.
    pub async fn invite(self, deadline: Deadline) -> Result<IssuedInvitation, ClusterError> {
        self.invite_for(None, deadline).await
    }

    /// Invites a node that joins by itself.
    pub(super) async fn invite_node(
        self,
        node: NodeId,
        deadline: Deadline,
    ) -> Result<IssuedInvitation, ClusterError> {
        self.invite_for(Some(node), deadline).await
    }

    async fn invite_for(
        self,
        node: Option<NodeId>,
        deadline: Deadline,
    ) -> Result<IssuedInvitation, ClusterError> {
        let reach = self.reach()?;
        let invited = reach
            .admission
            .invite(&reach.cluster_address, node, deadline)
            .await;
        invited.map_err(ClusterError::Refused)
    }

    /// Lets the placed actors of this node finish their running work, before [`hand_over`](Self::hand_over). New work waits for
    /// their next node. Ends at the deadline at the latest.
    pub async fn finish_work(self, deadline: Deadline) {
        self.cluster
            .shared
            .hosts
            .finish_work(NewWork::Waits, deadline)
            .await;
    }

    /// Lets a member finish its running work, and then has it [hand over](Self::hand_over) its placed actors. It takes new work
    /// until then, so that one long call holds up no other server.
    pub async fn drain(self, node: NodeId, deadline: Deadline) -> Result<(), ClusterError> {
        if self.state_to_drain(node)? == MemberState::Up {
            self.wait_for(rpc::AWAIT_WORK, node, deadline).await;
        }
        self.hand_over(node, deadline).await?;
        if !self.is_down(node) {
            self.wait_for(rpc::AWAIT_WORK, node, deadline).await;
        }
        Ok(())
    }

    /// Waits until a member has finished something. At least half of the time remains for the next step, which follows either way.
    async fn wait_for(self, end: Rpc<(), bool>, node: NodeId, deadline: Deadline) {
        let within = Deadline::within((deadline.remaining() / 2).min(FINISH_TIMEOUT_MAX));
        if let Err(error) = self.cluster.ask_node(node, end, &(), within).await {
            tracing::debug!(%node, %error, "going on before a node has finished all of its work");
        }
    }

    /// Has a member hand over its placed actors, and waits until it has, except for servers that
    /// [stay](Self::check_drained). Calls of servers that take longer than seconds finish on the
    /// member afterwards; other running work is aborted.
    ///
    /// # Errors
    /// [`ClusterError::DeadlineExceeded`] while the member still runs some; the drain continues.
    pub async fn hand_over(self, node: NodeId, deadline: Deadline) -> Result<(), ClusterError> {
        let state = self.state_to_drain(node)?;
        self.set_state(node, state, MemberState::Draining, deadline)
            .await?;
        let draining_since = self.reach()?.log.membership().borrow().epoch;
        while !deadline.is_over() {
            // The epoch is cleared once all nodes have settled for it, including the draining one: its calls
            // and turns have ended.
            let view = self.cluster.shared.view.load_full();
            let has_settled = view.cleared >= draining_since;
            let mut placements = view.membership.placements.values();
            let have_servers_left = !placements.any(|placement| placement.is_leaving(node));
            if has_settled && have_servers_left && self.runs_nothing(node, deadline).await {
                return Ok(());
            }
            tokio::time::sleep(COUNT_AGAIN).await;
        }
        Err(ClusterError::DeadlineExceeded)
    }

    /// Checks that no server has stayed on a member that was drained.
    ///
    /// # Errors
    /// With the first of these servers, and their reasons.
    pub fn check_drained(self, node: NodeId) -> Result<(), ClusterError> {
        let membership = self.cluster.membership();
        let servers = membership.servers_on(node);
        if servers.is_empty() {
            return Ok(());
        }
        let mut named = Vec::new();
        for server in servers.iter().take(SERVERS_NAMED_MAX) {
            let mut placements = membership.placements_of(server).map(|(_, placement)| placement);
            let staying = placements.find(|placement| placement.nodes.contains(&node));
            let reason = staying.and_then(|placement| placement.stays.as_deref());
            named.push(format!(
                "{server} ({})",
                reason.unwrap_or("its move has not finished")
            ));
        }
        let detail = format!(
            "{name} still runs {}: {}. Calls to them fail while {name} is switched off. To move a server all the same, run \
             `troupe server move SERVER NODE --leave-files`",
            counted(servers.len(), "server"),
            named.join(", "),
            name = self.cluster.name_of(node),
        );
        Err(ClusterError::Refused(ServiceError::new(
            Code::ServerStays,
            detail,
        )))
    }

    /// Changes placements. A change whose placement has changed since it was decided has no effect.
    pub async fn place(self, changes: Vec<PlacementChange>, deadline: Deadline) -> Result<(), ClusterError> {
        self.change(MemberCommand::Place(AsJson(changes)), deadline)
            .await?;
        // So that the caller reads its own change.
        let applied = self.reach()?.log.membership().borrow().epoch;
        self.wait_for_epoch(applied, deadline).await
    }

    /// Waits until this node's view has the membership of this epoch, or a later one.
    pub async fn wait_for_epoch(self, epoch: Epoch, deadline: Deadline) -> Result<(), ClusterError> {
        let mut epochs = self.cluster.epochs();
        let reached = epochs.wait_for(|(current, _)| *current >= epoch);
        match tokio::time::timeout_at(deadline.instant(), reached).await {
            Ok(Ok(_)) => Ok(()),
            _ => Err(ClusterError::DeadlineExceeded),
        }
    }

    /// The state of a member that other nodes can replace.
    fn state_to_drain(self, node: NodeId) -> Result<MemberState, ClusterError> {
        let membership = self.cluster.membership();
        let member = membership
            .members
            .get(&node)
            .ok_or_else(|| ClusterError::NodeNotFound(node.to_string()))?;
        if member.state == MemberState::Up && membership.eligible().count() == 1 {
            let detail = format!(
                "cannot drain {}, because no other node is up; stop the node instead",
                member.name
            );
            return Err(ClusterError::Refused(ServiceError::new(
                Code::MajorityNeeded,
                detail,
            )));
        }
        Ok(member.state)
    }

    async fn runs_nothing(self, node: NodeId, deadline: Deadline) -> bool {
        let within = deadline.earlier(Deadline::within(COUNT_TIMEOUT));
        match self.placed_at(node, within).await {
            Ok(placed) => placed.total() == 0,
            Err(_) => self.is_down(node),
        }
    }

    fn is_down(self, node: NodeId) -> bool {
        let membership = self.cluster.membership();
        let member = membership.members.get(&node);
        member.is_none_or(|member| member.state == MemberState::Down)
    }

    /// Ends a drain.
    pub async fn undrain(self, node: NodeId, deadline: Deadline) -> Result<(), ClusterError> {
        let membership = self.cluster.membership();
        let member = membership
            .members
            .get(&node)
            .ok_or_else(|| ClusterError::NodeNotFound(node.to_string()))?;
        let drains_when_back = membership.drain_when_back.contains(&node);
        let state = match member.state {
            MemberState::Draining => MemberState::Up,
            MemberState::Down if drains_when_back => MemberState::Down,
            _ => return Ok(()),
        };
        self.set_state(node, member.state, state, deadline).await
    }

    async fn set_state(
        self,
        id: NodeId,
        from: MemberState,
        state: MemberState,
        deadline: Deadline,
    ) -> Result<(), ClusterError> {
        self.change(MemberCommand::SetState { id, from, state }, deadline)
            .await
    }

    async fn change(self, command: MemberCommand, deadline: Deadline) -> Result<(), ClusterError> {
        let written = self.reach()?.log.change(command, deadline).await;
        written.map(drop).map_err(|error| self.refused(&error))
    }

    /// Makes a member a voter.
    pub async fn promote(self, node: NodeId, deadline: Deadline) -> Result<(), ClusterError> {
        let promoted = self.reach()?.log.promote(node, deadline).await;
        promoted.map(drop).map_err(|error| self.refused(&error))
    }

    /// Makes a voter a learner.
    ///
    /// # Errors
    /// When no majority stores the change, or no voter would be left.
    pub async fn demote(self, node: NodeId, deadline: Deadline) -> Result<(), ClusterError> {
        let demoted = self.reach()?.log.demote(node, deadline).await;
        demoted.map(drop).map_err(|error| self.refused(&error))
    }

    /// Removes a member permanently, with the data that belongs to it alone. Drains it first if it is alive.
    ///
    /// # Errors
    /// As [`drain`](Self::drain), and when no voter would be left, or too few that are up.
    pub async fn remove(self, node: NodeId, deadline: Deadline) -> Result<(), ClusterError> {
        if !self.is_down(node) {
            if self.state_to_drain(node)? == MemberState::Up {
                self.wait_for(rpc::FINISH_WORK, node, deadline).await;
            }
            self.hand_over(node, deadline).await?;
            self.check_drained(node)?;
            self.wait_for(rpc::FINISH_REQUESTS, node, deadline).await;
        }
        self.remove_while(|| true, node, deadline).await.map(drop)
    }

    /// Removes a member that is down; returns whether it was removed. The member may start at any time, which ends the removal
    /// before its next step.
    pub(super) async fn remove_if_down(self, node: NodeId, deadline: Deadline) -> Result<bool, ClusterError> {
        self.remove_while(|| self.is_down(node), node, deadline).await
    }

    /// Demotes a member, and waits until it has left Raft's voters. The first step of a removal, because
    /// members refuse the connections of a removed node.
    ///
    /// # Errors
    /// When no voter would be left, or too few that are up.
    pub async fn end_vote(self, node: NodeId, deadline: Deadline) -> Result<(), ClusterError> {
        let membership = self.cluster.membership();
        let member = membership.members.get(&node);
        if member.is_some_and(|member| member.role == Role::Voter) {
            self.demote(node, deadline).await?;
        }
        let unneeded = self.reach()?.log.is_done_without(node, deadline).await;
        unneeded.map_err(|error| self.refused(&error))
    }

    /// Removes a member in steps. Returns false, and takes no further step, once the condition does not hold.
    async fn remove_while(
        self,
        condition: impl Fn() -> bool + Send + Sync,
        node: NodeId,
        deadline: Deadline,
    ) -> Result<bool, ClusterError> {
        let membership = self.cluster.membership();
        let member = membership.members.get(&node);
        self.end_vote(node, deadline).await?;
        let reach = self.reach()?;
        if !condition() {
            return Ok(false);
        }
        let forgotten = reach.admission.forget_that_of(node, deadline).await;
        forgotten.map_err(ClusterError::Refused)?;
        if !condition() {
            return Ok(false);
        }
        if let Some(member) = member {
            self.remove_records_of(member).await?;
        }
        if !condition() {
            return Ok(false);
        }
        self.change(MemberCommand::Remove { id: node }, deadline).await?;
        Ok(true)
    }

    /// Removes what belongs to the member alone. Its name identifies these records, because names of members are unique.
    async fn remove_records_of(self, member: &Member) -> Result<(), ClusterError> {
        let steps = self.cluster.shared.before_removal.read().clone();
        for step in steps {
            step(member.name.clone()).await.map_err(ClusterError::Refused)?;
        }
        Ok(())
    }

    fn reach(self) -> Result<&'a PeerAccess, ClusterError> {
        let alone = || {
            ClusterError::Refused(ServiceError::new(
                Code::NoQuorum,
                "this node does not belong to a cluster",
            ))
        };
        self.cluster.shared.reach.get().ok_or_else(alone)
    }

    fn refused(self, error: &LogError) -> ClusterError {
        let ServiceError { code, detail } = ServiceError::from(error);
        ClusterError::Refused(ServiceError::new(code, self.cluster.with_names(detail)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::MemberRefusal;

    #[test]
    fn errors_have_names_of_members_in_place_of_their_ids() {
        let node = NodeId::from_ulid(ulid::Ulid(7));
        let cluster = ClusterHandle::alone(node);
        let refused = cluster
            .operations()
            .refused(&LogError::Refused(MemberRefusal::LastVoter(node)));
        assert_eq!(refused.code(), Code::MajorityNeeded);
        let lost = cluster.describe(&ClusterError::Lost { node });
        for text in [refused.to_string(), lost] {
            let has_name = text.contains(" alone ") && !text.contains(&node.to_string());
            assert!(has_name, "{text}");
        }
    }
}
