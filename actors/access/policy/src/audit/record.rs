//! The records of the chain, and their digests. Pure.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use troupe_protocol::access::{AuditEvent, AuditId, AuditPerson};
use troupe_protocol::difference::FieldChange;
use ulid::Ulid;

/// A record has the IDs from its own on, one for each entry.
pub(super) const RECORD_ENTRIES_MAX: usize = 1_000;
const DIGEST_BYTES: usize = 32;
/// Shown with each entry whose texts the chain no longer protects, so that a change of them is noticed.
const ERASED: &str = "texts changed by an erasure";

/// Names a record with its content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ChainLink {
    pub id: AuditId,
    pub digest: String,
}

/// Both ends of a chain.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChainHead {
    pub(super) last: Option<ChainLink>,
    /// The anchor: records with lower IDs were removed for their age.
    #[serde(rename = "kept_from")]
    pub(super) retained_from: Option<AuditId>,
    pub(super) entries: u64,
}

/// What differs between the entries of a record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ChainEntry {
    pub action: String,
    pub subject: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub person: Option<AuditPerson>,
    /// Field, former value and new value.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<(String, Option<String>, Option<String>)>,
    /// Present once an erasure has taken the salt out of the record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proof: Option<EntryProof>,
}

impl ChainEntry {
    fn is_erased(&self) -> bool {
        matches!(self.proof, Some(EntryProof::Erased(_)))
    }
}

/// What an entry needs for its digest, in hexadecimal digits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum EntryProof {
    /// The entry's own salt.
    Salt(String),
    /// The digest of its former texts. Without their salt, a guess of them cannot be tested.
    Erased(String),
}

/// Entries of one write.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct ChainRecord {
    /// What the entries have in common, with the ID and the digest of the record.
    pub common: AuditEvent,
    pub entries: Vec<ChainEntry>,
    pub salt: String,
    pub previous: Option<ChainLink>,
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
            digest.update(json_of(&(&entry.action, person.map(|person| person.id))));
            digest.update(self.digest_of_texts(index));
        }
        hex::encode(digest.finalize())
    }

    /// Counts the entries whose texts the digest no longer covers.
    pub fn erased_entries(&self) -> u64 {
        self.entries.iter().filter(|entry| entry.is_erased()).count() as u64
    }

    fn salt_of(&self, index: usize) -> Vec<u8> {
        match &self.entries[index].proof {
            Some(EntryProof::Salt(salt)) => bytes_of(salt),
            _ => Sha256::digest(json_of(&(&self.salt, index))).to_vec(),
        }
    }

    fn digest_of_texts(&self, index: usize) -> Vec<u8> {
        let common = &self.common;
        let entry = &self.entries[index];
        if let Some(EntryProof::Erased(digest)) = &entry.proof {
            return bytes_of(digest);
        }
        let name = entry.person.as_ref().map(|person| &person.name);
        let mut texts = Sha256::new();
        texts.update(self.salt_of(index));
        texts.update(json_of(&(&common.principal, &common.user, &common.detail)));
        texts.update(json_of(&(&entry.subject, name, &entry.changes)));
        texts.finalize().to_vec()
    }

    /// Replaces an entry by one with other texts, and keeps the digest of the record. `common` must still have its former texts.
    pub fn replace_texts(&mut self, index: usize, mut entry: ChainEntry) {
        for other in 0..self.entries.len() {
            if self.entries[other].proof.is_none() {
                self.entries[other].proof = Some(EntryProof::Salt(hex::encode(self.salt_of(other))));
            }
        }
        self.salt.clear();
        entry.proof = Some(EntryProof::Erased(hex::encode(self.digest_of_texts(index))));
        self.entries[index] = entry;
    }

    /// The entries, oldest first.
    pub fn into_events(self) -> impl DoubleEndedIterator<Item = AuditEvent> {
        let common = self.common;
        self.entries.into_iter().enumerate().map(move |(index, entry)| {
            let mut detail = common.detail.clone();
            if entry.is_erased() {
                detail =
                    Some(detail.map_or_else(|| ERASED.to_owned(), |detail| format!("{detail}; {ERASED}")));
            }
            let changes = entry.changes.into_iter();
            AuditEvent {
                detail,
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

/// Empty unless it has the length of a digest: a longer proof could stand in for the entries after its own.
fn bytes_of(proof: &str) -> Vec<u8> {
    let bytes = hex::decode(proof)
        .ok()
        .filter(|bytes| bytes.len() == DIGEST_BYTES);
    bytes.unwrap_or_default()
}

pub(super) fn id_after(id: AuditId, steps: usize) -> AuditId {
    AuditId::from_ulid(Ulid(id.as_ulid().0.saturating_add(steps as u128)))
}

pub(super) fn json_of(value: &impl Serialize) -> Vec<u8> {
    // Only maps with keys other than strings can fail.
    serde_json::to_vec(value).unwrap_or_default()
}
