//! Why access rules came and went since a backup. Entries are matched by the text of their rule, because older ones lack the ID.

use std::collections::{HashMap, HashSet};

use troupe_protocol::access::{AccessRule, AuditEvent, NewAccessRule, RuleCaller};
use troupe_protocol::text::shortened;
use troupe_protocol::time::Timestamp;

use super::{Withdrawals, former, is_by_restore};
use crate::audit::kinds::SUBJECT_CHARS_MAX;

#[derive(Debug, Default)]
pub(super) struct RuleChanges {
    since: Option<Timestamp>,
    /// The rules that something else than a restore has added or changed.
    written: HashSet<String>,
    /// Whether the last removal of each rule was meant. One by a restore, or with the rule's server, was not.
    removals: HashMap<String, bool>,
    removed_users: HashSet<String>,
}

impl RuleChanges {
    pub(super) fn reads(event: &AuditEvent) -> bool {
        let action = event.action.as_str();
        ["access.add", "access.change", "access.remove"].contains(&action) || is_about_server(action)
    }

    pub(super) fn of(events: &[AuditEvent], since: Timestamp) -> Self {
        let mut found = Self {
            since: Some(since),
            ..Self::default()
        };
        // One write can remove a server and its rules.
        let mut events = Vec::from_iter(events);
        events.sort_by_key(|event| (event.at, !is_about_server(&event.action)));
        let mut gone_servers = HashSet::new();
        for event in events {
            let subject = event.subject.clone();
            match event.action.as_str() {
                "server.remove" | "virtual.remove" => {
                    gone_servers.insert(subject);
                }
                action if is_about_server(action) => {
                    gone_servers.remove(&subject);
                }
                "access.add" | "access.change" if !is_by_restore(event) => {
                    found.written.insert(subject);
                }
                "access.remove" => {
                    let servers = former(event, "servers").map(serde_json::from_str::<Vec<String>>);
                    let follows_servers = servers
                        .and_then(Result::ok)
                        .is_some_and(|servers| servers.iter().all(|server| gone_servers.contains(server)));
                    let is_meant = !is_by_restore(event) && !follows_servers;
                    found.removals.insert(subject, is_meant);
                }
                "user.remove" if !is_by_restore(event) => {
                    found.removed_users.insert(subject);
                }
                _ => {}
            }
        }
        found
    }
}

fn is_about_server(action: &str) -> bool {
    action.starts_with("server.") || action.starts_with("virtual.")
}

fn subject_of(rule: &NewAccessRule) -> String {
    shortened(&rule.describe(), SUBJECT_CHARS_MAX)
}

impl Withdrawals {
    /// Whether a present rule was added or changed since the backup, and not only by a restore.
    pub fn is_later_rule(&self, rule: &AccessRule) -> bool {
        let changes = &self.rule_changes;
        changes.written.contains(&subject_of(&rule.definition))
            || changes.since.is_some_and(|since| since < rule.created_at)
    }

    /// Whether a rule of the backup that no longer exists was removed on purpose.
    pub fn is_rule_withdrawn(&self, rule: &NewAccessRule) -> bool {
        match self.rule_changes.removals.get(&subject_of(rule)) {
            Some(is_meant) => *is_meant,
            // It was changed before its removal.
            None => self.are_complete && !rule.servers.iter().all(|server| self.is_server_gone(server)),
        }
    }

    /// Whether a caller is a user who was removed since the backup.
    pub fn is_removed_user(&self, caller: &RuleCaller) -> bool {
        matches!(caller, RuleCaller::User(name) if self.rule_changes.removed_users.contains(name))
    }
}
