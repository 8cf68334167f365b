//! The warnings about a server's people: one for each cause and node, however many shares it concerns.

use std::collections::BTreeMap;

use troupe_protocol::api::{Remedy, RemedyAction, Severity, Warning, WarningCode, WarningScope};
use troupe_protocol::cluster::Membership;
use troupe_protocol::id::NodeId;
use troupe_protocol::server::ServerName;

use super::{PlacementReporter, has_choice_of_nodes};
use crate::record::CopyProblem;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum ShareTrouble {
    /// With the reason, and the node for a move.
    Stays(String, String),
    TooLarge,
    CopyFails(String),
    HasLocalFiles(&'static str),
}

impl PlacementReporter<'_> {
    /// `first_stays` says that the first process has a warning, which covers the shares that follow it.
    pub(super) fn warnings_on_shares(
        self,
        server: &ServerName,
        membership: &Membership,
        first_stays: bool,
    ) -> Vec<Warning> {
        let mut people: BTreeMap<(ShareTrouble, NodeId), usize> = BTreeMap::new();
        let mut target = None;
        for needs in self.context.shares_of(server) {
            let Some(placement) = self.context.placement_of(&needs) else {
                continue;
            };
            let copy_problem = needs.files.as_ref().and_then(|files| files.trouble.clone());
            let trouble = match (&placement.stays, copy_problem) {
                (Some(_), _) if first_stays && needs.uses_common_files => continue,
                (Some(reason), _) => {
                    let target = target.get_or_insert_with(|| self.target_of(&needs, &placement, membership));
                    ShareTrouble::Stays(reason.clone(), target.clone())
                }
                (None, Some(CopyProblem::TooLarge)) => ShareTrouble::TooLarge,
                (None, Some(CopyProblem::Failing(reason))) => ShareTrouble::CopyFails(reason),
                _ => match needs.binding().and_then(|files| files.of_person()) {
                    Some(reason) if has_choice_of_nodes(&needs, membership) => {
                        ShareTrouble::HasLocalFiles(reason)
                    }
                    _ => continue,
                },
            };
            *people.entry((trouble, placement.nodes[0])).or_default() += needs.weight();
        }
        let warnings = people.into_iter().map(|((trouble, node), count)| {
            let people = if count == 1 {
                "1 person".to_owned()
            } else {
                format!("{count} people")
            };
            warning(
                server,
                trouble,
                &format!("{people} on {}", self.context.cluster.name_of(node)),
            )
        });
        warnings.collect()
    }
}

/// `people` is their number with their node.
fn warning(server: &ServerName, trouble: ShareTrouble, people: &str) -> Warning {
    let cannot_fail_over = |reason: String| {
        let title = format!("Some people of {server} cannot fail over");
        let reason = format!("the calls of {people} fail while that node is away: {reason}");
        Warning::new(WarningCode::ServerBound, WarningScope::Setup, title, reason)
    };
    match trouble {
        ShareTrouble::Stays(reason, target) => {
            let title = format!("Some people of {server} stay with their files");
            let reason = format!("the processes of {people} cannot leave that node: {reason}");
            let advice =
                format!("bring that node back, or run `troupe server move {server} {target} --leave-files`");
            Warning::new(WarningCode::ServerStays, WarningScope::Server, title, reason)
                .with_remedy(Remedy::new(RemedyAction::OpenServer, "Move server", advice))
        }
        ShareTrouble::TooLarge => cannot_fail_over(
            "a home folder is larger than upstream.home_bytes_max, and is in no copy or backup".to_owned(),
        )
        .with_remedy(Remedy::manual(
            "Remove files",
            "have its owner make it smaller, or raise that setting",
        )),
        ShareTrouble::CopyFails(reason) => {
            let title = format!("The copy of {server} is behind");
            let reason = format!("the copy of the files of {people} is outdated, so their calls would fail while that node is away: {reason}");
            let remedy = Remedy::new(
                RemedyAction::OpenNode,
                "Check nodes",
                "check the disks and links of the nodes",
            );
            Warning::new(
                WarningCode::ServerCopyOutdated,
                WarningScope::Server,
                title,
                reason,
            )
            .with_remedy(remedy)
        }
        ShareTrouble::HasLocalFiles(reason) => cannot_fail_over(reason.to_owned())
        .with_severity(Severity::Info)
        .with_remedy(Remedy::manual(
            "Keep files in the home",
            format!("run it in the sandbox, or if it keeps only caches outside HOME, run `troupe server set {server} --only-caches`"),
        )),
    }
}
