//! The leader adjusts the voters and learners of the log to the membership.

use std::collections::BTreeSet;
use std::time::Duration;

use openraft::{ChangeMembers, EmptyNode};
use tokio::time::Instant;
use troupe_protocol::id::NodeId;

use super::command::LogCommand;
use super::core::LogCore;
use super::error::LogError;
use super::raft::{Metrics, RaftNode};
use super::state::{DownSince, LeaderView, MembershipStep, next_step};
use super::{forward, hand_over};
use troupe_runtime::Deadline;

/// How often the configuration is checked when no change triggers a check.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The timeout of a step, after which it is retried.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);
/// How long openraft may take to report a change.
const SETTLE: Duration = Duration::from_millis(50);
/// A removed node gets no more entries. This is its time to receive the entry of its removal, also with a slow disk.
const LAST_WORDS: Duration = Duration::from_millis(500);
/// A member that lacks at most this number of entries counts as up to date.
const CAUGHT_UP_ENTRIES: u64 = 200;

/// Reconciles whenever the membership or the leader changes, and periodically, until cancelled.
pub(super) async fn run(core: &LogCore) {
    let mut membership = core.views.membership.clone();
    let mut leader = core.leader.subscribe();
    let mut down = DownSince::default();
    stand_if_alone(core).await;
    loop {
        down.note(&core.membership(), Instant::now());
        let leads = core.leader_now().is_some_and(|(leader, _)| leader == core.own);
        if leads && let Some(step) = next_step(&situation(core, &down)) {
            let described = step.describe(&core.membership());
            tracing::info!(step = %described, "changing the log configuration to match the membership");
            match carry_out(core, step).await {
                Ok(()) => {
                    tokio::time::sleep(SETTLE).await;
                    continue;
                }
                Err(error) => tracing::warn!(%error, "cannot change the log configuration"),
            }
        }
        tokio::select! {
            changed = membership.changed() => if changed.is_err() { return },
            changed = leader.changed() => if changed.is_err() { return },
            () = tokio::time::sleep(POLL_INTERVAL) => {}
        }
    }
}

/// A sole voter elects itself at once, because no other node can lead.
async fn stand_if_alone(core: &LogCore) {
    // openraft's metrics may not show the voters yet.
    let raft = core.raft();
    let voters = raft.with_raft_state(|state| {
        let voters = state.membership_state.effective().voter_ids();
        voters.map(|voter| voter.0).collect::<Vec<NodeId>>()
    });
    let is_alone = voters.await.is_ok_and(|voters| voters == [core.own]);
    if is_alone
        && core.leader_now().is_none()
        && let Err(error) = core.raft().trigger().elect().await
    {
        tracing::warn!(%error, "the only voter could not start an election");
    }
}

/// Members that have nearly all entries, as the leader knows.
pub(super) fn caught_up(metrics: &Metrics) -> BTreeSet<NodeId> {
    let last = metrics.last_log_index.unwrap_or_default();
    let has_nearly_all = |matched: u64| last.saturating_sub(matched) <= CAUGHT_UP_ENTRIES;
    let replication = metrics.replication.iter().flatten();
    let caught_up =
        replication.filter(|(_, matched)| matched.is_some_and(|matched| has_nearly_all(matched.index)));
    caught_up.map(|(node, _)| node.0).chain([metrics.id.0]).collect()
}

fn situation(core: &LogCore, down: &DownSince<Instant>) -> LeaderView {
    let metrics = core.raft().metrics();
    let metrics = metrics.borrow();
    let groups = metrics.membership_config.membership().get_joint_config().iter();
    let replace_after = core.settings.replace_voter_after;
    LeaderView {
        own: Some(core.own),
        membership: core.membership().as_ref().clone(),
        voters: groups
            .map(|group| group.iter().map(|voter| voter.0).collect())
            .collect(),
        configured: metrics
            .membership_config
            .nodes()
            .map(|(node, _)| node.0)
            .collect(),
        caught_up: caught_up(&metrics),
        long_down: down.of_which(|since| since.elapsed() >= replace_after),
        voters_max: core.settings.voters_max,
    }
}

async fn carry_out(core: &LogCore, step: MembershipStep) -> Result<(), LogError> {
    let change = match step {
        MembershipStep::Write(command) => {
            let deadline = Deadline::within(STEP_TIMEOUT);
            forward::write(core, LogCommand::Member(command), deadline).await?;
            return Ok(());
        }
        MembershipStep::HandOver(to) => {
            return hand_over::run(core, to, Deadline::within(STEP_TIMEOUT)).await;
        }
        MembershipStep::AddLearners(nodes) => {
            let nodes = raft_nodes(nodes).into_iter();
            ChangeMembers::AddNodes(nodes.map(|node| (node, EmptyNode {})).collect())
        }
        MembershipStep::SetVoters(nodes) => ChangeMembers::ReplaceAllVoters(raft_nodes(nodes)),
        MembershipStep::Drop(nodes) => {
            tokio::time::sleep(LAST_WORDS).await;
            ChangeMembers::RemoveNodes(raft_nodes(nodes))
        }
    };
    // Former voters stay learners until they are dropped.
    let raft = core.raft();
    let changed = raft.change_membership(change, true);
    match tokio::time::timeout(STEP_TIMEOUT, changed).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(error)) => Err(LogError::NoQuorum {
            reason: error.to_string(),
        }),
        Err(_) => Err(LogError::OutcomeUnknown {
            reason: "the configuration change was not committed in time".to_owned(),
        }),
    }
}

fn raft_nodes(nodes: BTreeSet<NodeId>) -> BTreeSet<RaftNode> {
    nodes.into_iter().map(RaftNode).collect()
}
