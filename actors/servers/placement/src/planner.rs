//! The leader's loop: asks the nodes about the servers, plans, and writes the placements that have changed. `resting` has the
//! servers that a round leaves out, and `leftovers` what it removes.

mod leftovers;
mod resting;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use tokio::time::Instant;
use troupe_protocol::api::Severity;
use troupe_protocol::cluster::{Generation, Membership, Placement, PlacementChange};
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_store::replicated::WRITE_TIMEOUT;

use crate::context::PlacementContext;
use crate::error::PlacementError;
use crate::needs::ServerRequirements;
use crate::plan::{NodeLoads, NodeReport, PeopleLoads, PlanInput};
use resting::RestingServers;

/// The pause between two rounds while something waits for a node.
const UNSETTLED_PAUSE: Duration = Duration::from_millis(500);
/// A node that has just started or failed gives no reports for a moment.
const SILENCE_LOGGED_AFTER: Duration = Duration::from_secs(10);
/// So that the changes fit into one entry of the log.
const CHANGES_AT_ONCE_MAX: usize = 32;

struct Planner {
    shared: Arc<PlacementContext>,
    /// Since when this node has seen each member up, in that start of the member.
    up_since: BTreeMap<(NodeId, Generation), Instant>,
    resting: RestingServers,
    /// The members that gave no reports in the last round.
    silent: BTreeMap<NodeId, SilentNodes>,
}

/// What the enabled servers have on each node.
#[derive(Default)]
struct ClusterLoads {
    servers: NodeLoads,
    people: PeopleLoads,
}

impl ClusterLoads {
    fn add(&mut self, needs: &ServerRequirements, placement: Option<&Placement>) {
        match placement {
            Some(placement) if needs.is_enabled && needs.is_share() => self.people.add(needs, placement),
            Some(placement) if needs.is_enabled => self.servers.add(placement),
            _ => {}
        }
    }

    fn remove(&mut self, needs: &ServerRequirements, placement: Option<&Placement>) {
        match placement {
            Some(placement) if needs.is_enabled && needs.is_share() => self.people.remove(needs, placement),
            Some(placement) if needs.is_enabled => self.servers.remove(placement),
            _ => {}
        }
    }
}

struct SilentNodes {
    since: Instant,
    is_logged: bool,
}

/// Never returns.
pub(crate) async fn run(shared: Arc<PlacementContext>) {
    let mut epochs = shared.cluster.epochs();
    let mut servers = shared.registry.subscribe();
    let mut planner = Planner {
        up_since: BTreeMap::new(),
        resting: RestingServers::new(shared.cluster.membership()),
        silent: BTreeMap::new(),
        shared,
    };
    loop {
        epochs.mark_unchanged();
        servers = servers.resubscribe();
        let pause = planner.round().await.unwrap_or_else(|error| {
            tracing::debug!(%error, "cannot place servers yet");
            UNSETTLED_PAUSE
        });
        tokio::select! {
            Ok(()) = epochs.changed() => {}
            _ = servers.recv() => {}
            () = planner.shared.share_wanted.notified() => {}
            () = tokio::time::sleep(pause) => {}
        }
    }
}

impl Planner {
    /// Returns the pause until the next round.
    async fn round(&mut self) -> Result<Duration, PlacementError> {
        let membership = self.shared.cluster.membership();
        let long_up = self.note_members(&membership);
        let shared = Arc::clone(&self.shared);
        if !shared.cluster.leads() {
            self.silent.clear();
            shared.wanted_shares.lock().clear();
            // An election changes no epoch.
            return Ok(UNSETTLED_PAUSE);
        }
        leftovers::remove(&shared, &membership).await?;
        let registry = shared.registry.view();
        let mut servers = self.units_to_place(&membership);
        let current = |needs: &ServerRequirements| {
            let placement = membership.placements.get(&needs.name.key())?;
            (placement.registered_at == needs.registered_at).then_some(&**placement)
        };
        let mut loads = ClusterLoads::default();
        for needs in &servers {
            loads.add(needs, current(needs));
        }
        let revision_of = |needs: &ServerRequirements| {
            let entry = registry.entry(needs.name.server.as_str());
            entry.map_or(0, |entry| entry.revision)
        };
        self.resting.begin_round(&membership);
        servers.retain(|needs| {
            current(needs)
                .is_none_or(|placement| !self.resting.contains(needs, revision_of(needs), placement))
        });
        let reports = self.reports(&membership, &servers).await;
        if shared.cluster.membership().epoch != membership.epoch {
            return Ok(Duration::ZERO);
        }
        let mut changes = Vec::new();
        let mut are_all_settled = true;
        for (needs, reports) in servers.iter().zip(&reports) {
            let before = current(needs);
            loads.remove(needs, before);
            let plan = PlanInput {
                needs,
                membership: &membership,
                reports,
                loads: &loads.servers,
                people: &loads.people,
                long_up: &long_up,
                now: clock::now(),
            };
            let after = plan.next(before);
            loads.add(needs, after.as_ref());
            let have_all_reported = membership
                .eligible()
                .all(|member| reports.contains_key(&member.id));
            let is_settled = have_all_reported && after.as_ref().is_none_or(is_at_rest);
            are_all_settled &= is_settled;
            let Some(after) = after else {
                continue;
            };
            if Some(&after) != before {
                changes.push((needs, before, after));
            } else if is_settled {
                self.resting.insert(needs, revision_of(needs), &after);
            }
        }
        for changes in changes.chunks(CHANGES_AT_ONCE_MAX) {
            self.write(&membership, changes).await?;
        }
        Ok(if are_all_settled {
            self.resting.remaining()
        } else {
            UNSETTLED_PAUSE
        })
    }

    fn units_to_place(&self, membership: &Membership) -> Vec<ServerRequirements> {
        let mut units = self.shared.all_units();
        // A disabled server needs a node for the home of a backup, and for its migration.
        units.retain(|needs| {
            let may_have_files = needs.awaits_migration || (needs.is_carried() && needs.files.is_some());
            let is_placed = membership.placements.contains_key(&needs.name.key())
                || needs.former_placement(membership).is_some();
            needs.is_enabled || may_have_files || is_placed
        });
        for wanted in std::mem::take(&mut *self.shared.wanted_shares.lock()) {
            if !units.iter().any(|needs| needs.name == wanted) {
                units.extend(self.shared.needs(&wanted));
            }
        }
        units
    }

    /// Returns the members that have been up for long enough that their servers return.
    fn note_members(&mut self, membership: &Membership) -> BTreeSet<NodeId> {
        let earlier = std::mem::take(&mut self.up_since);
        let mut long_up = BTreeSet::new();
        for member in membership.eligible() {
            let run = (member.id, member.generation);
            let since = earlier.get(&run).copied().unwrap_or_else(Instant::now);
            self.up_since.insert(run, since);
            if since.elapsed() >= self.shared.move_back_after {
                long_up.insert(member.id);
            }
        }
        long_up
    }

    /// For each server, the reports of the nodes that answer.
    async fn reports(
        &mut self,
        membership: &Membership,
        servers: &[ServerRequirements],
    ) -> Vec<BTreeMap<NodeId, NodeReport>> {
        let shared = &self.shared;
        let nodes = membership
            .members
            .keys()
            .filter(|node| membership.is_alive(**node));
        let asking =
            nodes.map(|node| async move { (*node, shared.peers().reports_of(*node, servers).await) });
        let mut reports = vec![BTreeMap::new(); servers.len()];
        // A node that has just failed must not delay the failover by its silence.
        let mut epochs = self.shared.cluster.epochs();
        let outdated = async move {
            epochs
                .wait_for(|(epoch, _)| *epoch > membership.epoch)
                .await
                .is_ok()
        };
        let answers = tokio::select! {
            answers = join_all(asking) => answers,
            true = outdated => Vec::new(),
        };
        self.log_silent_nodes(&answers);
        for (node, answer) in answers {
            for (of_server, report) in reports.iter_mut().zip(answer.unwrap_or_default()) {
                of_server.extend(report.map(|report| (node, report)));
            }
        }
        reports
    }

    /// Logs each lasting silence once.
    fn log_silent_nodes<T>(&mut self, answers: &[(NodeId, Result<T, PlacementError>)]) {
        let mut earlier = std::mem::take(&mut self.silent);
        for (node, answer) in answers {
            let Err(error) = answer else {
                continue;
            };
            let mut silence = earlier.remove(node).unwrap_or_else(|| SilentNodes {
                since: Instant::now(),
                is_logged: false,
            });
            if !silence.is_logged && silence.since.elapsed() >= SILENCE_LOGGED_AFTER {
                silence.is_logged = true;
                tracing::warn!(
                    node = self.shared.cluster.name_of(*node),
                    %error,
                    "a node does not report which servers it can run, so it gets no further ones"
                );
            }
            self.silent.insert(*node, silence);
        }
    }

    async fn write(
        &self,
        membership: &Membership,
        planned: &[(&ServerRequirements, Option<&Placement>, Placement)],
    ) -> Result<(), PlacementError> {
        let mut changes = Vec::new();
        for (needs, _, after) in planned {
            let stored = membership.placements.get(&needs.name.key());
            changes.push(PlacementChange {
                server: needs.name.key(),
                decided_on: stored.map_or(0, |stored| stored.revision),
                placement: Some(after.clone()),
            });
        }
        let shared = &self.shared;
        shared
            .cluster
            .operations()
            .place(changes.clone(), Deadline::within(WRITE_TIMEOUT))
            .await?;
        let mut announcing = Vec::new();
        for ((needs, before, after), change) in planned.iter().zip(&changes) {
            if let Some(before) = before
                && shared.took_effect(change)
                && let Some((severity, text)) = self.event(needs, before, after)
            {
                announcing.push(shared.announce(&needs.name, severity, text));
            }
        }
        join_all(announcing).await;
        Ok(())
    }

    /// The target of a planned move announces that one.
    fn event(
        &self,
        needs: &ServerRequirements,
        before: &Placement,
        after: &Placement,
    ) -> Option<(Severity, String)> {
        let from = before.distinct_nodes();
        let to = after.distinct_nodes();
        if from != to {
            return self
                .shared
                .mover()
                .describe_move(needs, &from, &to, &after.reason);
        }
        let reason = after.stays.as_ref()?;
        if before.stays.is_some() || !needs.is_enabled || needs.uses_common_files {
            return None;
        }
        let text = format!("{} stays on {}: {reason}.", needs.name, self.shared.names_of(&to));
        Some((Severity::Warning, text))
    }
}

/// Whether only a change of the members or of the server can change this placement soon.
fn is_at_rest(placement: &Placement) -> bool {
    placement.moving.is_none() && placement.stays.is_none() && placement.nodes[0] == placement.home
}
