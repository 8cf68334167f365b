//! The records of the chain, and their digests. Pure.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use troupe_protocol::access::{AuditEvent, AuditId, AuditPerson};
use troupe_protocol::difference::FieldChange;
use ulid::Ulid;

/// A record has the IDs from its own on, one for each entry.
pub(super) const RECORD_ENTRIES_MAX: usize = 1_000;

/// Names a record with its content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Link {
    pub id: AuditId,
    pub digest: String,
}

/// Both ends of a chain.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChainHead {
    pub(super) last: Option<Link>,
    /// The anchor: records with lower IDs were removed for their age.
    pub(super) kept_from: Option<AuditId>,
    pub(super) entries: u64,
}

/// What differs between the entries of a record.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Entry {
    pub action: String,
    pub subject: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub person: Option<AuditPerson>,
    /// Field, former value and new value.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<(String, Option<String>, Option<String>)>,
}

/// Entries of one write.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct ChainRecord {
    /// What the entries have in common, with the ID and the digest of the record.
    pub common: AuditEvent,
    pub entries: Vec<Entry>,
    pub salt: String,
    pub previous: Option<Link>,
    /// For a restore: the chain of the backup, whose records are part of this chain from here on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub joined: Option<ChainHead>,
}

impl ChainRecord {
    /// Names and other texts count only through a salted digest for each entry. They can be replaced by it to erase a person.
    pub fn digest(&self) -> String {
        let common = &self.common;
        let mut digest = Sha256::new();
        digest.update(json_of(&(common.id, common.at, common.node, common.user_id)));
        digest.update(json_of(&(common.role, common.outcome, common.correlation_id)));
        digest.update(json_of(&(&self.previous, &self.joined)));
        for (index, entry) in self.entries.iter().enumerate() {
            let person = entry.person.as_ref();
            let mut texts = Sha256::new();
            texts.update(Sha256::digest(json_of(&(&self.salt, index))));
            texts.update(json_of(&(&common.principal, &common.user, &common.detail)));
            texts.update(json_of(&(
                &entry.subject,
                person.map(|person| &person.name),
                &entry.changes,
            )));
            digest.update(json_of(&(&entry.action, person.map(|person| person.id))));
            digest.update(texts.finalize());
        }
        hex::encode(digest.finalize())
    }

    /// The entries, oldest first.
    pub fn into_events(self) -> impl DoubleEndedIterator<Item = AuditEvent> {
        let common = self.common;
        self.entries.into_iter().enumerate().map(move |(index, entry)| {
            let changes = entry.changes.into_iter();
            AuditEvent {
                id: id_after(common.id, index),
                action: entry.action,
                subject: entry.subject,
                person: entry.person,
                changes: changes
                    .map(|(field, from, to)| FieldChange { field, from, to })
                    .collect(),
                ..common.clone()
            }
        })
    }
}

pub(super) fn id_after(id: AuditId, steps: usize) -> AuditId {
    AuditId::from_ulid(Ulid(id.as_ulid().0.saturating_add(steps as u128)))
}

pub(super) fn json_of(value: &impl Serialize) -> Vec<u8> {
    // Only maps with keys other than strings can fail.
    serde_json::to_vec(value).unwrap_or_default()
}
