//! What was withdrawn since a backup was made, as the chain knows it.

mod demotions;
mod rules;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::time::Duration;

use troupe_protocol::access::{AuditEvent, KeyId, UserId};
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_runtime::try_blocking;
use troupe_store::replicated::WRITE_TIMEOUT;

use self::demotions::RightChanges;
use self::rules::RuleChanges;
use super::record::ChainHead;
use super::restore::BY_RESTORE;
use super::{AuditError, AuditHandle};
use crate::erasure::{self, user_of_pseudonym};

/// An entry gets its time before it is written, and from the clock of any node.
const TIME_TOLERANCE: Duration = Duration::from_secs(60);
const ACTIONS: [&str; 4] = ["key.revoke", "key.rotate", "user.remove", "person.erase"];

#[derive(Debug, Default)]
pub struct Withdrawals {
    pub erased: BTreeSet<UserId>,
    /// The users whose last removal was meant, or who were deactivated when a restore removed them.
    pub removed: HashSet<UserId>,
    /// The end dates that users had when they were last removed.
    pub removed_end_dates: HashMap<UserId, Timestamp>,
    /// Whether the chain reaches back to the backup.
    pub are_complete: bool,
    right_changes: RightChanges,
    rule_changes: RuleChanges,
    key_ids: HashSet<KeyId>,
    /// The time of the last entry that has only the key's name: a rotation, or a revocation by release 0.4.
    key_names: HashMap<String, Timestamp>,
}

impl Withdrawals {
    /// Whether a key was revoked or rotated. One that went with its user, or by a restore, was not.
    pub fn include_key(&self, id: KeyId, name: &str, created_at: Timestamp) -> bool {
        self.key_ids.contains(&id) || self.key_names.get(name).is_some_and(|at| created_at <= *at)
    }

    fn of(mut events: Vec<AuditEvent>, since: Timestamp) -> Self {
        events.sort_by_key(|event| (event.at, event.id));
        let mut found = Self {
            right_changes: RightChanges::of(&events),
            rule_changes: RuleChanges::of(&events, since),
            ..Self::default()
        };
        events.retain(|event| ACTIONS.contains(&event.action.as_str()));
        let mut removals = HashSet::new();
        for event in events.iter().filter(|event| event.action == "user.remove") {
            let Some(person) = &event.person else { continue };
            removals.insert((person.id, event.at));
            match former(event, "expires_at").map(serde_json::from_str) {
                Some(Ok(end)) => found.removed_end_dates.insert(person.id, end),
                _ => found.removed_end_dates.remove(&person.id),
            };
            if !is_by_restore(event) || former(event, "is_deactivated") == Some("true") {
                found.removed.insert(person.id);
            } else {
                found.removed.remove(&person.id);
            }
        }
        for event in &events {
            if is_by_restore(event) {
                continue;
            }
            let person = event.person.as_ref().map(|person| person.id);
            if !event.action.starts_with("key.") {
                // Without tolerance: an erasure cannot be undone, and the same account may have returned since.
                if since <= event.at
                    && let Some(user) = user_of_pseudonym(&event.subject)
                {
                    found.erased.insert(person.unwrap_or(user));
                }
            } else if person.is_none_or(|person| !removals.contains(&(person, event.at))) {
                found.add_key(event);
            }
        }
        found
    }

    fn add_key(&mut self, event: &AuditEvent) {
        if let Some(id) = former(event, "id").and_then(|id| serde_json::from_str(id).ok()) {
            self.key_ids.insert(id);
        } else {
            self.key_names.insert(event.subject.clone(), event.at);
        }
    }
}

fn is_by_restore(event: &AuditEvent) -> bool {
    let detail = event.detail.as_ref();
    detail.is_some_and(|detail| detail.starts_with(BY_RESTORE))
}

/// The value of a field before the change, as JSON.
fn former<'a>(event: &'a AuditEvent, field: &str) -> Option<&'a str> {
    let change = event.changes.iter().find(|change| change.field == field)?;
    change.from.as_deref()
}

impl AuditHandle {
    /// Reads the whole chain. `backed_up` is its head in the backup.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn withdrawals_since(
        &self,
        since: Timestamp,
        backed_up: Option<ChainHead>,
    ) -> Result<Withdrawals, AuditError> {
        self.flush(Deadline::within(WRITE_TIMEOUT)).await?;
        let chain = self.chain().clone();
        try_blocking(move || {
            let mut recent = HashMap::new();
            let mut reaches_back = false;
            for record in chain.records.scan_prefix("") {
                let (_, record) = record?;
                reaches_back |= record.common.at <= since.plus(TIME_TOLERANCE);
                if since <= record.common.at.plus(TIME_TOLERANCE) {
                    let id = record.common.id;
                    let previous = record.previous.clone();
                    let events = record.into_events().filter(|event| {
                        ACTIONS.contains(&event.action.as_str())
                            || RightChanges::reads(event)
                            || RuleChanges::reads(event)
                    });
                    recent.insert(id, (previous, Vec::from_iter(events)));
                }
            }
            // The backup has the effects of its own entries, whatever their time.
            let mut link = backed_up.and_then(|head| head.last);
            while let Some((previous, _)) = link.and_then(|link| recent.remove(&link.id)) {
                link = previous;
            }
            let events = recent.into_values().flat_map(|(_, events)| events).collect();
            let mut found = Withdrawals::of(events, since);
            found.are_complete = reaches_back;
            for record in erasure::open_trees(&chain.store).scan_prefix("") {
                let (_, unfinished) = record?;
                if unfinished.removed_at.is_none() {
                    found.erased.insert(unfinished.user);
                }
            }
            Ok(found)
        })
        .await
    }
}
