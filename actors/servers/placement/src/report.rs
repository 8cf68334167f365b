//! What people see of placements. `shares` has the warnings about a server's people, and `takeover` asks the other nodes.

mod shares;
mod takeover;

use std::collections::BTreeMap;

use troupe_protocol::api::{Remedy, RemedyAction, Warning, WarningCode, WarningScope};
use troupe_protocol::cluster::{Membership, Placement, PlacementUnit};
use troupe_protocol::server::{ServerName, ServerPlacement};
use troupe_protocol::time::Timestamp;

use crate::context::PlacementContext;
use crate::needs::{LocalFiles, ServerRequirements};
use crate::record::CopyProblem;

/// Describes placements, and warns of their risks.
#[derive(Clone, Copy)]
pub(crate) struct PlacementReporter<'a> {
    pub context: &'a PlacementContext,
}

impl PlacementReporter<'_> {
    pub async fn describe(self, name: &ServerName) -> Option<ServerPlacement> {
        let (needs, placement) = self.context.placed(&PlacementUnit::first(name)).ok()?;
        let on_failure = self.on_failure(&needs, &placement).await;
        let membership = self.context.cluster.membership();
        let is_alone = membership.members.len() == 1;
        let name_of = |node| self.context.cluster.name_of(node);
        let shares = self.context.shares_of(name);
        let mut people: BTreeMap<String, u32> = BTreeMap::new();
        for files in shares
            .iter()
            .filter_map(|share| share.files.as_ref())
            .filter(|files| files.home_count > 0)
        {
            *people.entry(name_of(files.holder)).or_default() += files.home_count;
        }
        let records = shares
            .iter()
            .chain([&needs])
            .filter_map(|unit| unit.files.as_ref());
        let copies = shares
            .iter()
            .chain([&needs])
            .filter_map(|unit| self.copied_at(unit));
        Some(ServerPlacement {
            nodes: placement.distinct_nodes().into_iter().map(name_of).collect(),
            people,
            reason: placement.reason.clone(),
            home: (!needs.is_stateless).then(|| name_of(placement.home)),
            second: placement.second.map(name_of),
            copied_at: copies.max(),
            revertible_to: records.filter_map(|files| files.revertible_to()).min(),
            is_copy_behind: !is_alone
                && shares
                    .iter()
                    .chain([&needs])
                    .any(|unit| unit.is_copy_behind(&membership)),
            on_failure: Some(on_failure),
            // On a single Mac, that would be said of each command.
            bound_by: needs
                .binding()
                .filter(|files| !is_alone || *files != LocalFiles::Unseen)
                .map(|files| files.to_string()),
            moving_to: placement.moving.as_ref().map(|moving| name_of(moving.to)),
        })
    }

    /// The time of a unit's copy, if its second node has it.
    fn copied_at(self, needs: &ServerRequirements) -> Option<Timestamp> {
        let copy = needs.files.as_ref()?.copy.as_ref()?;
        let second = self.context.placement_of(needs)?.second?;
        (needs.is_carried() && copy.nodes.contains(&second)).then_some(copy.taken_at)
    }

    async fn on_failure(self, needs: &ServerRequirements, placement: &Placement) -> String {
        let node = self.context.cluster.name_of(placement.nodes[0]);
        if placement.distinct_nodes().len() > 1 {
            return "If one of these nodes fails, the others take its calls.".to_owned();
        }
        let membership = self.context.cluster.membership();
        if let Some(files) = needs.binding() {
            return format!("It stays there, and its calls fail while {node} is away: {files}.");
        }
        if !has_choice_of_nodes(needs, &membership) {
            return format!("Its calls fail while {node} is away, because there is no other node for it.");
        }
        let checks = self.check_takeovers(&[(needs.clone(), placement.nodes[0])]).await;
        if let Some(check) = checks.iter().find(|check| !check.is_possible) {
            return format!(
                "Its calls fail while {node} is away, because {}.",
                check.obstacle()
            );
        }
        if needs.is_copy_behind(&membership) {
            return format!(
                "Its calls fail while {node} is away, until the copy of its private home folder has caught up."
            );
        }
        let takeover = format!("If {node} fails, another node that can run it takes over");
        if needs.is_carried() {
            format!("{takeover}, with the files of its private home folder.")
        } else if self.context.watches_writes(needs) && needs.stays_with_files {
            format!("{takeover}, unless the server has written to the disk of {node} by then.")
        } else {
            format!("{takeover}.")
        }
    }

    pub fn warnings(self) -> Vec<Warning> {
        let membership = self.context.cluster.membership();
        let registry = self.context.registry.view();
        let mut warnings = Vec::new();
        for needs in registry
            .enabled()
            .filter_map(|entry| self.context.needs_of(entry))
        {
            let placement = self.context.placement_of(&needs);
            let of_nodes = self.warning_on_nodes(&needs, placement.as_deref(), &membership);
            let stays = placement
                .as_ref()
                .is_some_and(|placement| placement.stays.is_some());
            let of_shares = self.warnings_on_shares(&needs.name.server, &membership, stays);
            let of_files =
                placement.and_then(|placement| self.warning_on_files(&needs, &placement, &membership));
            let of_people = self.context.warning_on_common_files(&needs.name.server);
            for warning in [of_nodes, of_files, of_people]
                .into_iter()
                .flatten()
                .chain(of_shares)
            {
                warnings.push(warning.with_subject(needs.name.server.as_str()));
            }
        }
        warnings
    }

    fn warning_on_nodes(
        self,
        needs: &ServerRequirements,
        placement: Option<&Placement>,
        membership: &Membership,
    ) -> Option<Warning> {
        let name = &needs.name;
        let is_allowed = |member| needs.allows(member, membership);
        if let Some(on) = needs.on.as_ref()
            && !membership.members.values().any(is_allowed)
        {
            let reason = format!("no node has the name or label {on}");
            let remedy = choose_placement(format!(
                "start a node with --label {on}, or run `troupe server set {name} --on NODE`"
            ));
            return Some(
                Warning::new(
                    WarningCode::ServerMisplaced,
                    WarningScope::Server,
                    format!("{name} has no node"),
                    reason,
                )
                .with_remedy(remedy),
            );
        }
        let placement = placement.filter(|placement| placement.moving.is_none())?;
        let first = placement.nodes[0];
        let node = self.context.cluster.name_of(first);
        let move_server = |lead: &str| {
            let target = self.target_of(needs, placement, membership);
            let advice = format!("{lead}run `troupe server move {name} {target} --leave-files`");
            Remedy::new(RemedyAction::OpenServer, "Move server", advice)
        };
        if let Some(files) = &placement.stays {
            let (place, remedy) = if membership.is_alive(first) {
                (
                    format!("the server still runs on {node}, which drains"),
                    move_server("to move it all the same, "),
                )
            } else if !membership.members.contains_key(&first) {
                (
                    "the server's node is not a member of this cluster".to_owned(),
                    move_server(""),
                )
            } else {
                (
                    format!("the server waits for {node}"),
                    move_server("start that node, or "),
                )
            };
            let title = format!("{name} stays with its files");
            return Some(
                Warning::new(
                    WarningCode::ServerStays,
                    WarningScope::Server,
                    title,
                    format!("{place}: {files}"),
                )
                .with_remedy(remedy),
            );
        }
        if let Some(on) = &needs.on
            && membership
                .members
                .get(&first)
                .is_some_and(|member| !is_allowed(member))
        {
            let reason = format!("the server runs on {node}, which does not match {on}");
            let title = format!("{name} is on the wrong node");
            return Some(
                Warning::new(WarningCode::ServerMisplaced, WarningScope::Setup, title, reason)
                    .with_remedy(move_server("")),
            );
        }
        let running = placement.distinct_nodes().len();
        if running >= needs.replicas {
            return None;
        }
        let reason = format!(
            "the server has {running} of {} replicas, because no further node can run it",
            needs.replicas
        );
        let remedy = choose_placement(format!(
            "add a node, or run `troupe server set {name} --replicas {running}`"
        ));
        Some(
            Warning::new(
                WarningCode::ReplicasMissing,
                WarningScope::Server,
                format!("{name} lacks replicas"),
                reason,
            )
            .with_remedy(remedy),
        )
    }

    /// The node for the advice to move a unit: its second one, or else any that it may run on.
    fn target_of(self, needs: &ServerRequirements, placement: &Placement, membership: &Membership) -> String {
        let others = membership
            .eligible()
            .filter(|member| needs.allows(member, membership) && !placement.runs_on(member.id));
        let target = others.min_by_key(|member| placement.second != Some(member.id));
        target.map_or_else(|| "NODE".to_owned(), |member| member.name.to_string())
    }

    fn warning_on_files(
        self,
        needs: &ServerRequirements,
        placement: &Placement,
        membership: &Membership,
    ) -> Option<Warning> {
        let name = &needs.name;
        let node = self.context.cluster.name_of(placement.nodes[0]);
        let trouble = needs.files.as_ref().and_then(|files| files.trouble.as_ref());
        let trouble = if needs.is_carried() { trouble } else { None };
        match trouble {
            Some(CopyProblem::TooLarge) => {
                let reason = LocalFiles::TooLarge;
                let text =
                    format!("the server stays on {node}, and its files are in no copy or backup: {reason}");
                let remedy = Remedy::manual("Remove files", "make the server's home folder smaller");
                return Some(
                    Warning::new(
                        WarningCode::ServerBound,
                        WarningScope::Setup,
                        format!("{name} cannot fail over"),
                        text,
                    )
                    .with_remedy(remedy),
                );
            }
            Some(CopyProblem::Failing(reason)) => {
                let text = format!(
                    "the copy of the server's files is outdated, so its calls would fail while {node} is away: {reason}"
                );
                let remedy = Remedy::new(
                    RemedyAction::OpenNode,
                    "Check nodes",
                    "check the disks and links of the nodes",
                );
                return Some(
                    Warning::new(
                        WarningCode::ServerCopyOutdated,
                        WarningScope::Server,
                        format!("The copy of {name} is behind"),
                        text,
                    )
                    .with_remedy(remedy),
                );
            }
            None => {}
        }
        // A server that waits for its node has a warning already.
        if let Some(files) = needs.binding()
            && placement.stays.is_none()
            && has_choice_of_nodes(needs, membership)
        {
            let mut reason = files.to_string();
            if files == LocalFiles::Written {
                reason += " (see the server's log)";
            }
            let reason =
                format!("{name} cannot leave {node}, so its calls fail while that node is away: {reason}");
            let mut advice = format!(
                "to keep it there, run `troupe server set {name} --on {node}`; if these files are only caches, set --only-caches"
            );
            if matches!(files, LocalFiles::Written | LocalFiles::Unseen) {
                advice += "; if they are in HOME, --sandbox gives it an empty home folder that fails over";
            }
            let remedy = choose_placement(advice);
            return Some(
                Warning::new(
                    WarningCode::ServerBound,
                    WarningScope::Setup,
                    format!("{name} cannot fail over"),
                    reason,
                )
                .with_remedy(remedy),
            );
        }
        None
    }
}

fn choose_placement(advice: String) -> Remedy {
    Remedy::new(RemedyAction::EditServer, "Choose placement", advice)
}

/// Otherwise the operator knows that the server depends on one node.
fn has_choice_of_nodes(needs: &ServerRequirements, membership: &Membership) -> bool {
    let members = membership.members.values();
    members.filter(|member| needs.allows(member, membership)).count() > 1
}
