//! Conversations by kind and owner, in the order of their last use. On the disk of each node: there may be millions.

use troupe_protocol::id::ConversationId;
use troupe_store::replicated::Index;
use troupe_store::{ReplicatedTree, StoreError};

use super::record::{ConversationKind, ConversationOwner, ConversationRecord};

/// The prefix of conversations whose summary counts no turn.
const WITHOUT_TURNS: &str = "empty/";
/// Of the hash of an owner.
const OWNER_DIGITS: usize = 32;

type IndexEntry = Result<ConversationRecord, StoreError>;

#[derive(Clone)]
pub struct ConversationIndex(Index<ConversationRecord>);

impl ConversationIndex {
    pub(super) fn open(conversations: &ReplicatedTree<ConversationRecord>) -> Result<Self, StoreError> {
        conversations.indexed(keys).map(Self)
    }

    /// The owner's conversations of a kind, beginning with the one that was unused the longest.
    pub fn of_owner(
        &self,
        owner: &ConversationOwner,
        kind: ConversationKind,
    ) -> impl DoubleEndedIterator<Item = IndexEntry> + use<'_> {
        self.0.scan(&owner_prefix(owner, kind))
    }

    pub fn count(&self, owner: &ConversationOwner, kind: ConversationKind) -> Result<usize, StoreError> {
        self.0.count(&owner_prefix(owner, kind))
    }

    /// The conversations of a kind, of all owners.
    pub fn of_kind(&self, kind: ConversationKind) -> impl Iterator<Item = IndexEntry> + use<'_> {
        self.0.scan(kind_prefix(kind))
    }

    pub fn without_turns(&self) -> Result<Vec<ConversationId>, StoreError> {
        let records = self.0.scan(WITHOUT_TURNS);
        records.map(|record| Ok(record?.summary.id)).collect()
    }
}

fn keys(record: &ConversationRecord) -> Vec<String> {
    let id = record.summary.id;
    let used_ms = record.summary.updated_at.unix_ms().max(0);
    let prefix = owner_prefix(&record.owner, record.kind());
    let mut keys = vec![format!("{prefix}{used_ms:012x}/{id}")];
    keys.extend((record.summary.turns == 0).then(|| format!("{WITHOUT_TURNS}{id}")));
    keys
}

fn kind_prefix(kind: ConversationKind) -> &'static str {
    match kind {
        ConversationKind::Saved => "saved/",
        ConversationKind::SingleQuestion => "single/",
        ConversationKind::ByThread => "thread/",
    }
}

fn owner_prefix(owner: &ConversationOwner, kind: ConversationKind) -> String {
    format!("{}{:.OWNER_DIGITS$}/", kind_prefix(kind), owner.key())
}
