//! Who has changed the rights of users and groups since a backup. The present records say what was lost, and the chain says whether
//! that was meant: an earlier restore, or the removal of a server, demotes nobody.

use std::collections::{HashMap, HashSet};

use serde::de::DeserializeOwned;
use troupe_protocol::access::{AuditEvent, Role, UserId};

use super::{Withdrawals, former, is_by_restore};

/// The fields of a user that give rights.
const RIGHTS: [&str; 3] = ["role", "groups", "claims"];

#[derive(Debug, Default)]
pub(super) struct RightChanges {
    /// The users whose rights something else than a restore has changed, each with the field.
    meant: HashSet<(UserId, &'static str)>,
    /// The users whom a restore has added, changed or removed.
    restored: HashSet<UserId>,
    /// The role, groups and claims of users at their last removal.
    removed: HashMap<UserId, (Role, Vec<String>, Vec<String>)>,
    changed_groups: HashSet<String>,
    /// The servers that were removed or renamed.
    gone_servers: HashSet<String>,
}

impl RightChanges {
    pub(super) fn reads(event: &AuditEvent) -> bool {
        let action = event.action.as_str();
        action.starts_with("user.") || ["group.put", "server.change", "server.remove"].contains(&action)
    }

    /// The events are in the order of their times.
    pub(super) fn of(events: &[AuditEvent]) -> Self {
        let mut found = Self::default();
        for event in events {
            match (event.action.as_str(), &event.person) {
                ("group.put", _) if !is_by_restore(event) => {
                    found.changed_groups.insert(event.subject.clone());
                }
                ("server.remove", _) => {
                    found.gone_servers.insert(event.subject.clone());
                }
                ("server.change", _) => found.gone_servers.extend(parsed::<String>(event, "name")),
                (action, Some(person)) if action.starts_with("user.") => found.add_user(person.id, event),
                _ => {}
            }
        }
        found
    }

    fn add_user(&mut self, user: UserId, event: &AuditEvent) {
        let is_removal = event.action == "user.remove";
        if is_removal && let Some(role) = parsed(event, "role") {
            // An entry leaves out empty lists.
            let list = |field| parsed::<Vec<String>>(event, field).unwrap_or_default();
            self.removed.insert(user, (role, list("groups"), list("claims")));
        }
        if is_by_restore(event) {
            self.restored.insert(user);
        } else if !is_removal {
            let is_changed = |field: &&str| event.changes.iter().any(|change| change.field == *field);
            let changed = RIGHTS.into_iter().filter(is_changed);
            self.meant.extend(changed.map(|field| (user, field)));
        }
    }
}

fn parsed<T: DeserializeOwned>(event: &AuditEvent, field: &str) -> Option<T> {
    serde_json::from_str(former(event, field)?).ok()
}

impl Withdrawals {
    /// Whether a loss in a user's `role`, `groups` or `claims` counts as a demotion. It does unless only a restore can have caused it.
    pub fn is_demotion(&self, user: UserId, field: &'static str) -> bool {
        let changes = &self.right_changes;
        !self.are_complete || !changes.restored.contains(&user) || changes.meant.contains(&(user, field))
    }

    /// The role, groups and claims that a user had at the last removal.
    pub fn rights_at_removal(&self, user: UserId) -> Option<(Role, &[String], &[String])> {
        let (role, groups, claims) = self.right_changes.removed.get(&user)?;
        Some((*role, groups.as_slice(), claims.as_slice()))
    }

    /// Whether something else than a restore may have changed a group.
    pub fn include_group(&self, name: &str) -> bool {
        !self.are_complete || self.right_changes.changed_groups.contains(name)
    }

    /// Whether a server was removed or renamed, which takes its name from its owners.
    pub fn is_server_gone(&self, name: &str) -> bool {
        self.right_changes.gone_servers.contains(name)
    }
}
