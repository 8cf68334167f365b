//! The roles that users gain or lose, and the rights that their groups delegate to them. Pure.

use std::collections::{BTreeMap, BTreeSet};

use troupe_policy::Policy;
use troupe_protocol::access::{User, listed};
use troupe_protocol::consequence::{Consequence, ConsequenceKind};

/// For the users that exist under both policies.
pub(super) fn changed(before: &Policy, after: &Policy) -> Vec<Consequence> {
    let mut users: BTreeMap<(ConsequenceKind, String), Vec<String>> = BTreeMap::new();
    for former in before.users() {
        let Some(user) = after.user(former.id) else {
            continue;
        };
        let had = delegated(before, former);
        let has = delegated(after, user);
        let mut lost = Vec::from_iter(had.difference(&has).cloned());
        let mut gained = Vec::from_iter(has.difference(&had).cloned());
        if user.role < former.role {
            lost.push(format!("the role {}", former.role));
        } else if user.role > former.role {
            gained.push(format!("the role {}", user.role));
        }
        for (kind, rights) in [(ConsequenceKind::Loss, lost), (ConsequenceKind::Gain, gained)] {
            if !rights.is_empty() {
                users
                    .entry((kind, listed(&rights)))
                    .or_default()
                    .push(format!("user:{}", user.name));
            }
        }
    }
    let describe = |((kind, rights), users): ((ConsequenceKind, String), Vec<String>)| {
        let verb = if kind == ConsequenceKind::Loss {
            "lose"
        } else {
            "gain"
        };
        let ending = if users.len() == 1 { "s" } else { "" };
        kind.of(format!("{} {verb}{ending} {rights}", listed(&users)))
    };
    users.into_iter().map(describe).collect()
}

fn delegated(policy: &Policy, user: &User) -> BTreeSet<String> {
    let own = policy.groups_of(user);
    let mut rights = BTreeSet::new();
    for group in policy.groups().filter(|group| own.contains(&group.name)) {
        let delegation = &group.delegation;
        rights.extend(
            delegation
                .owns
                .iter()
                .map(|server| format!("the ownership of {server}")),
        );
        rights.extend(delegation.audits.then(|| "the rights of an auditor".to_owned()));
        rights.extend(delegation.plans.then(|| "the rights of a planner".to_owned()));
    }
    rights
}
