//! Whether another node could take a server over. Only each node knows whether it has the program.

use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::api::{Remedy, Warning, WarningCode, WarningScope};
use troupe_protocol::cluster::Membership;
use troupe_protocol::id::NodeId;
use troupe_protocol::server::ServerEntry;

use super::{PlacementReporter, has_choice_of_nodes};
use crate::context::TakeoverNotes;
use crate::needs::ServerRequirements;

const WARNINGS_FRESH_FOR: Duration = Duration::from_secs(10);
const NODES_NAMED_MAX: usize = 3;

/// What the nodes that a server may run on say about it.
#[derive(Default)]
pub(super) struct TakeoverCheck {
    pub is_possible: bool,
    runs_on_own_node: bool,
    /// For each other node that cannot run it: its name and reason.
    refusals: Vec<String>,
    /// Whether a node is down, or has not answered.
    is_incomplete: bool,
}

impl TakeoverCheck {
    /// Why no node would take over.
    pub fn obstacle(&self) -> String {
        let named = &self.refusals[..self.refusals.len().min(NODES_NAMED_MAX)];
        match (named, self.is_incomplete) {
            ([], _) => "no other node for it is available".to_owned(),
            (_, true) => format!(
                "no other node that is available can run it ({})",
                named.join("; ")
            ),
            (_, false) => format!("no other node can run it ({})", named.join("; ")),
        }
    }
}

impl PlacementReporter<'_> {
    /// For each server and its node. One node after the other is asked about those that none has accepted yet, so most need one request.
    pub(super) async fn check_takeovers(
        self,
        servers: &[(ServerRequirements, NodeId)],
    ) -> Vec<TakeoverCheck> {
        let membership = self.context.cluster.membership();
        let mut checks: Vec<TakeoverCheck> = servers.iter().map(|_| TakeoverCheck::default()).collect();
        let mut members = Vec::from_iter(membership.members.values());
        members.sort_by_key(|member| member.id != self.context.own);
        for member in members {
            let mut open: Vec<_> = servers.iter().zip(&mut checks).collect();
            open.retain(|((needs, _), check)| !check.is_possible && needs.allows(member, &membership));
            let asked: Vec<_> = open.iter().map(|((needs, _), _)| needs.clone()).collect();
            let mut reports = Vec::new();
            if membership.eligible().any(|eligible| eligible.id == member.id) {
                reports = self
                    .context
                    .peers()
                    .reports_of(member.id, &asked)
                    .await
                    .unwrap_or_default();
            }
            reports.resize(open.len(), None);
            for (((_, own_node), check), report) in open.into_iter().zip(reports) {
                match report.map(|report| report.cannot_run) {
                    found if member.id == *own_node => check.runs_on_own_node = found == Some(None),
                    Some(Some(reason)) => check.refusals.push(format!("on {}, {reason}", member.name)),
                    Some(None) => check.is_possible = true,
                    None => check.is_incomplete = true,
                }
            }
        }
        checks
    }

    /// A server that has no other warning about its failover, with its node.
    fn expects_takeover(
        self,
        entry: &ServerEntry,
        membership: &Membership,
    ) -> Option<(ServerRequirements, NodeId)> {
        let needs = self.context.needs_of(entry)?;
        let placement = self.context.placement_of(&needs)?;
        let is_free = needs.binding().is_none() && placement.stays.is_none() && needs.replicas == 1;
        (is_free && has_choice_of_nodes(&needs, membership)).then(|| (needs, placement.nodes[0]))
    }

    /// See [`PlacementHandle::takeover_warnings`](crate::PlacementHandle::takeover_warnings).
    pub async fn takeover_warnings(self) -> Vec<Warning> {
        let membership = self.context.cluster.membership();
        if membership.members.len() == 1 || !self.context.cluster.holds_lease() {
            return Vec::new();
        }
        let registry = self.context.registry.view();
        let commands = || registry.enabled().filter(|entry| entry.operation.is_process());
        let revisions: Vec<_> = commands()
            .map(|entry| (entry.name.clone(), entry.revision))
            .collect();
        if let Some(known) = &*self.context.takeover_notes.lock()
            && (known.epoch, &known.servers) == (membership.epoch, &revisions)
            && known.made_at.elapsed() < WARNINGS_FRESH_FOR
        {
            return known.warnings.clone();
        }
        let servers: Vec<_> = commands()
            .filter_map(|entry| self.expects_takeover(entry, &membership))
            .collect();
        let mut warnings = Vec::new();
        for ((needs, node), check) in servers.iter().zip(self.check_takeovers(&servers).await) {
            // A node that is away, and a server that runs nowhere, have their own warnings.
            if check.is_possible || check.is_incomplete || !check.runs_on_own_node {
                continue;
            }
            let name = &needs.name.server;
            let node = self.context.cluster.name_of(*node);
            let reason = format!(
                "the calls of {name} fail while {node} is away, because {}",
                check.obstacle()
            );
            let advice =
                format!("provide that on another node, or run `troupe server set {name} --on {node}`");
            let title = format!("{name} cannot fail over");
            let warning = Warning::new(WarningCode::ServerBound, WarningScope::Setup, title, reason);
            warnings.push(
                warning
                    .with_remedy(Remedy::manual("Prepare a node", advice))
                    .with_subject(name.as_str()),
            );
        }
        *self.context.takeover_notes.lock() = Some(TakeoverNotes {
            servers: revisions,
            epoch: membership.epoch,
            made_at: Instant::now(),
            warnings: warnings.clone(),
        });
        warnings
    }
}
