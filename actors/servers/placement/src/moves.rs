//! Planned moves: how an administrator begins one, and how its target carries it out.
//!
//! The target installs the packages while the server still runs elsewhere. Then it takes the placement, waits until the former process
//! has finished its calls and ended, takes the files, and starts. A stateless server starts before it takes the placement,
//! and a share starts nothing: its people's next calls do.

use std::time::Duration;

use futures::future::join_all;
use troupe_protocol::api::Severity;
use troupe_protocol::cluster::{Member, MemberState, Membership, Placement, PlacementUnit, PlannedMove};
use troupe_protocol::id::NodeId;
use troupe_protocol::server::{Audience, ServerMove, ServerName};
use troupe_protocol::text::shortened;
use troupe_runtime::Deadline;
use troupe_runtime::clock;

use crate::context::PlacementContext;
use crate::error::PlacementError;
use crate::needs::ServerRequirements;
use crate::plan::{give_up, nodes_after};
use crate::rebalance::BalancingMove;

/// How long an administrator waits for a move.
const MOVE_TIMEOUT: Duration = Duration::from_secs(290);
/// Only ends a hang: a start has its own timeout.
const START_TIMEOUT: Duration = Duration::from_secs(3_600);
const TARGET_RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
const ASK_AGAIN_AFTER: Duration = Duration::from_millis(200);
const REASON_CHARS_MAX: usize = 300;
const BY_ADMINISTRATOR: &str = "an administrator chose that node";
const FOR_BALANCE: &str = "an operator rebalanced the servers";

/// Moves servers between nodes.
#[derive(Clone, Copy)]
pub(crate) struct ServerMover<'a> {
    pub context: &'a PlacementContext,
}

impl ServerMover<'_> {
    /// The event of a move. A share has one only if it leaves files, because a new node gets many.
    pub fn describe_move(
        self,
        needs: &ServerRequirements,
        from: &[NodeId],
        to: &[NodeId],
        reason: &str,
    ) -> Option<(Severity, String)> {
        let from = self.context.names_of(from);
        let to = self.context.names_of(to);
        let text = format!("{} moved from {from} to {to}: {reason}.", needs.name);
        if needs.local_files().is_some() && !needs.uses_common_files {
            Some((
                Severity::Warning,
                format!("{text} Files that it has written on {from} did not move."),
            ))
        } else if needs.is_share() {
            tracing::info!("{text}");
            None
        } else {
            Some((Severity::Info, text))
        }
    }

    /// Carries out the move of a server to this node.
    pub async fn move_here(self, name: &PlacementUnit) -> Result<(), PlacementError> {
        let (needs, placement) = self.context.placed(name)?;
        let Some(moving) = placement
            .moving
            .clone()
            .filter(|moving| moving.to == self.context.own)
        else {
            return Ok(());
        };
        let is_current = |placement: &Placement| placement.moving.as_ref() == Some(&moving);
        let outcome = tokio::select! {
            outcome = self.take_over(name, &moving) => outcome,
            _ = self.context.wait_for(name, |placement| !is_current(placement)) => return Ok(()),
        };
        let node = self.context.cluster.name_of(self.context.own);
        if matches!(outcome, Err(PlacementError::Awake)) {
            let cancel = |placement: &mut Placement| {
                placement
                    .moving
                    .take_if(|current| *current == moving)
                    .map(drop)
                    .ok_or(PlacementError::NotHere)
            };
            return self.context.change_placement(name, cancel).await;
        }
        let failure = outcome.err().map(|error| {
            let error = shortened(&error.to_string(), REASON_CHARS_MAX);
            format!("its move to {node} failed ({error})")
        });
        let end = |placement: &mut Placement| {
            if !is_current(placement) {
                return Err(PlacementError::NotHere);
            }
            match &failure {
                Some(reason) => give_up(placement, reason.clone(), clock::now()),
                None => finish(placement, &moving),
            }
            Ok(())
        };
        self.context.change_placement(name, end).await?;
        let event = match failure {
            Some(reason) => {
                let former = self.context.cluster.name_of(moving.from);
                Some((
                    Severity::Warning,
                    format!("{name} is on {former} again: {reason}."),
                ))
            }
            None if moving.starts_first => {
                let after = self.context.placed(name)?.1.distinct_nodes();
                self.describe_move(&needs, &placement.distinct_nodes(), &after, &moving.reason)
            }
            None => self.describe_move(&needs, &[moving.from], &[moving.to], &moving.reason),
        };
        if let Some((severity, text)) = event {
            self.context.announce(name, severity, text).await;
        }
        Ok(())
    }

    async fn take_over(self, name: &PlacementUnit, moving: &PlannedMove) -> Result<(), PlacementError> {
        let is_share = name.share.is_some();
        let _turn = if is_share {
            self.context.moving_shares.acquire().await.ok()
        } else {
            None
        };
        if moving.must_start || (is_share && self.context.placed(name)?.0.is_enabled) {
            let installed = self.context.upstreams.packages().install(&name.server).await;
            installed.map_err(|error| {
                let error = self
                    .context
                    .upstreams
                    .diagnostics()
                    .error_for(Audience::Others, error);
                PlacementError::Start(error.to_string())
            })?;
        }
        if !self.context.placed(name)?.1.runs_on(self.context.own) {
            if is_share && !moving.must_start {
                self.check_asleep(name, moving.from).await?;
            }
            let take = |placement: &mut Placement| {
                if placement.moving.as_ref() != Some(moving) {
                    return Err(PlacementError::NotHere);
                }
                placement.relocate(vec![self.context.own], moving.reason.clone(), clock::now());
                Ok(())
            };
            self.context.change_placement(name, take).await?;
        }
        self.context
            .wait_for(name, |_| self.context.is_here(name))
            .await?;
        self.context.acquirer().acquire_patiently(name).await?;
        if moving.must_start && !is_share {
            let started = self
                .context
                .upstreams
                .local_servers()
                .start_here(&name.server, Deadline::within(START_TIMEOUT))
                .await;
            started.map_err(|error| PlacementError::Start(error.to_string()))?;
        }
        Ok(())
    }

    /// A share that was asleep when its move was planned stays if one of its people has called since.
    async fn check_asleep(self, name: &PlacementUnit, node: NodeId) -> Result<(), PlacementError> {
        let (needs, _) = self.context.placed(name)?;
        // A node that does not answer may have failed, and the planner then ends the move.
        let reports = self
            .context
            .peers()
            .reports_of(node, &[needs])
            .await
            .unwrap_or_default();
        match reports.first() {
            Some(Some(report)) if report.is_started => Err(PlacementError::Awake),
            _ => Ok(()),
        }
    }

    /// See [`PlacementHandle::move_server`](crate::PlacementHandle::move_server).
    pub async fn move_server(self, server: &ServerName, request: &ServerMove) -> Result<(), PlacementError> {
        let deadline = Deadline::within(MOVE_TIMEOUT);
        self.context.registry.linearized_view(deadline).await?;
        let (first, placement) = self.context.placed(&PlacementUnit::first(server))?;
        if first.is_stateless {
            return Err(PlacementError::Stateless(server.clone()));
        }
        let to = self
            .target(&first, &self.context.cluster.membership(), &request.node)
            .await?;
        let mut waiting = self.context.shares_of(server);
        waiting.retain(|needs| {
            self.context
                .placement_of(needs)
                .is_some_and(|placement| placement.stays.is_some())
        });
        // Otherwise `leave_files` would cost the files of a first process that nothing is wrong with.
        let moves_first = waiting.is_empty() || placement.stays.is_some();
        if moves_first {
            self.move_unit(&first, to, request.leave_files, deadline).await?;
        }
        let first_node = if moves_first { to } else { placement.nodes[0] };
        let moves = waiting.iter().map(|needs| {
            let to = if needs.uses_common_files { first_node } else { to };
            self.move_unit(needs, to, request.leave_files, deadline)
        });
        for moved in join_all(moves).await {
            // The planner has been faster with a share that follows the first process.
            if !matches!(moved, Err(PlacementError::Moving { .. })) {
                moved?;
            }
        }
        Ok(())
    }

    async fn move_unit(
        self,
        needs: &ServerRequirements,
        to: NodeId,
        leaves_files: bool,
        deadline: Deadline,
    ) -> Result<(), PlacementError> {
        let name = &needs.name;
        let begin = |placement: &mut Placement| self.begin_move(needs, placement, to, leaves_files);
        let from = self.context.placed(name)?.1.nodes[0];
        let is_away = !self.context.cluster.membership().is_alive(from);
        self.context.change_placement(name, begin).await?;
        if is_away && let Some((severity, text)) = self.describe_move(needs, &[from], &[to], BY_ADMINISTRATOR)
        {
            self.context.announce(name, severity, text).await;
        }
        self.wait_until_moved(name, to, deadline).await
    }

    /// Moves a server for balance, unless its placement or its files have changed since the plan.
    pub async fn move_for_balance(self, planned: &BalancingMove) -> Result<(), PlacementError> {
        let name = &planned.unit;
        let deadline = Deadline::within(MOVE_TIMEOUT);
        let begin = |placement: &mut Placement| {
            let (needs, _) = self.context.placed(name)?;
            if placement.nodes != [planned.from]
                || placement.moving.is_some()
                || needs.local_files().is_some()
            {
                let server = name.server.clone();
                let reason = "its node or its files have changed meanwhile".to_owned();
                return Err(PlacementError::MoveFailed { server, reason });
            }
            placement.moving = Some(PlannedMove {
                from: planned.from,
                to: planned.to,
                starts_first: false,
                must_start: planned.is_started,
                sets_home: true,
                reason: FOR_BALANCE.to_owned(),
            });
            Ok(())
        };
        self.context.change_placement(name, begin).await?;
        self.wait_until_moved(name, planned.to, deadline).await
    }

    async fn wait_until_moved(
        self,
        name: &PlacementUnit,
        to: NodeId,
        deadline: Deadline,
    ) -> Result<(), PlacementError> {
        let ended = self
            .context
            .wait_for(name, |placement| placement.moving.is_none());
        let ended = tokio::time::timeout_at(deadline.instant(), ended).await;
        ended.map_err(|_| PlacementError::StillMoving(name.server.clone()))??;
        let (_, placement) = self.context.placed(name)?;
        if placement.nodes != [to] {
            let server = name.server.clone();
            let reason = placement.reason.clone();
            return Err(PlacementError::MoveFailed { server, reason });
        }
        Ok(())
    }

    /// The node with this name or ID, if it can take the server.
    async fn target(
        self,
        needs: &ServerRequirements,
        membership: &Membership,
        node: &str,
    ) -> Result<NodeId, PlacementError> {
        let is_named = |member: &&Member| member.name.as_str() == node || member.id.to_string() == node;
        let member = membership.members.values().find(is_named);
        let member = member.ok_or_else(|| troupe_cluster::ClusterError::NodeNotFound(node.to_owned()))?;
        let unfit = |reason: String| PlacementError::Unfit {
            server: needs.name.server.clone(),
            node: member.name.to_string(),
            reason,
        };
        if member.state != MemberState::Up {
            return Err(unfit(format!("that node is {}", member.state)));
        }
        if let Some(on) = needs.on.as_ref()
            && !needs.allows(member, membership)
        {
            return Err(unfit(format!(
                "that node does not match --on {on}; change --on first"
            )));
        }
        // A node that has just started is up before it has all its links, and before it answers.
        let patience = Deadline::within(self.context.cluster.with_stall(TARGET_RESPONSE_TIMEOUT));
        let report = loop {
            let reports = self
                .context
                .peers()
                .reports_of(member.id, std::slice::from_ref(needs))
                .await;
            let missing = match reports.map(|mut reports| reports.pop().flatten()) {
                Ok(Some(report)) => break report,
                Ok(None) => "that node is still checking whether it can run the server; retry",
                Err(_) => "that node does not respond",
            };
            if patience.is_over() {
                return Err(unfit(missing.to_owned()));
            }
            tokio::time::sleep(ASK_AGAIN_AFTER).await;
        };
        match report.cannot_run {
            Some(reason) => Err(unfit(reason)),
            None => Ok(member.id),
        }
    }

    fn begin_move(
        self,
        needs: &ServerRequirements,
        placement: &mut Placement,
        to: NodeId,
        leaves_files: bool,
    ) -> Result<(), PlacementError> {
        let server = needs.name.server.clone();
        let from = placement.nodes[0];
        if let Some(moving) = &placement.moving {
            let node = self.context.cluster.name_of(moving.to);
            return Err(PlacementError::Moving { server, node });
        }
        let membership = self.context.cluster.membership();
        let left_behind = if from != to {
            needs.local_files().map(|files| files.to_string())
        } else {
            None
        };
        let left_behind = left_behind.or_else(|| needs.home_out_of_reach(&membership).map(str::to_owned));
        if let Some(reason) = left_behind {
            if !leaves_files {
                let node = self.context.cluster.name_of(from);
                return Err(PlacementError::Bound { server, node, reason });
            }
            placement.forced_to = Some(to);
        }
        placement.failed.remove(&to);
        if from == to || !membership.is_alive(from) {
            placement.relocate(vec![to], BY_ADMINISTRATOR.to_owned(), clock::now());
            placement.home = to;
        } else {
            placement.moving = Some(PlannedMove {
                from,
                to,
                starts_first: false,
                must_start: needs.is_enabled,
                sets_home: true,
                reason: BY_ADMINISTRATOR.to_owned(),
            });
        }
        Ok(())
    }
}

fn finish(placement: &mut Placement, moving: &PlannedMove) {
    if moving.starts_first {
        placement.relocate(
            nodes_after(placement, moving),
            moving.reason.clone(),
            clock::now(),
        );
    }
    if moving.sets_home {
        placement.home = placement.nodes[0];
    }
    placement.moving = None;
}
