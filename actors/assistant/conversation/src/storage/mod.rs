//! Conversations on the disk, the same on all nodes: one record for each, and one for the steps of each write.
//!
//! The steps tell a node that continues a turn after a crash how far it came. A record has the number of its first step, and is written
//! only where there is none of that number. Every writer continues after a whole record, so if a former owner is still at work, one of
//! the two gets a conflict. State is **owned** by the conversation's actor, which rebuilds it from here.

pub(super) mod allowed_tools;
mod blobs;
pub(super) mod contents;
mod index;
pub mod record;
mod step_results;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use troupe_blobs::BlobService;
use troupe_protocol::access::Principal;
use troupe_protocol::event::{FlowEvent, FlowStep, StepsRecord};
use troupe_protocol::id::{ConversationId, TurnId};
use troupe_runtime::Deadline;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::{RecordVersion, TreeFeed, Versioned, WRITE_TIMEOUT};
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError, WriteError, retry_on_conflict};

use allowed_tools::AllowedToolStore;
pub use blobs::{ContentUnavailable, incomplete_conversations};
use contents::{ContentStore, PreparedContent};
use index::ConversationIndex;
use record::{ConversationOwner, ConversationRecord, InstructionsRecord, LastSaved, UnfinishedTurn};

const CONVERSATIONS_TREE: &str = "conversations";
const STEPS_TREE: &str = "conversation.steps";
const UNFINISHED_TREE: &str = "conversation.unfinished";
const LAST_SAVED_TREE: &str = "conversation.last_saved";
const INSTRUCTIONS_TREE: &str = "conversation.instructions";
const SCHEMA_VERSION: u16 = 1;
/// The trees of this family.
pub const TREES: &[&str] = &[CONVERSATIONS_TREE, STEPS_TREE, UNFINISHED_TREE];
/// How long a majority may take to confirm what was acknowledged.
const LINEARIZE_TIMEOUT: Duration = Duration::from_secs(2);
/// Records of steps removed with one write, and as many contents.
const REMOVED_AT_ONCE: usize = 512;
/// The steps of one write, in bytes of JSON with their keys. The rest of the write is for records that belong to them.
const STEPS_BYTES_MAX: usize = 160 * 1024;
const STEP_KEYS_BYTES: usize = 300;
/// How long a new conversation waits for its first question; the request that opened it has ended by then.
const UNSTORED_MS_MAX: i64 = 60_000;

const CONVERSATIONS_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::ErasedByOwner, Audit::None);
const STEPS_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::ErasedByOwner, Audit::None);
const UNFINISHED_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::ErasedByOwner, Audit::None);
const LAST_SAVED_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::ErasedByOwner, Audit::None);
const INSTRUCTIONS_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::ErasedByOwner, Audit::None);

/// A record, and the version that it takes the place of.
pub(super) type ToSave = (ConversationRecord, Option<RecordVersion>);

/// The trees of this family.
#[derive(Clone)]
pub struct ConversationTrees {
    store: Store,
    /// New conversations of this node. Their first change stores them.
    unstored: Arc<Mutex<HashMap<ConversationId, ConversationRecord>>>,
    last_saved: ReplicatedTree<LastSaved>,
    instructions: ReplicatedTree<InstructionsRecord>,
    conversations: ReplicatedTree<ConversationRecord>,
    steps: ReplicatedTree<StepsRecord>,
    unfinished: ReplicatedTree<UnfinishedTurn>,
    pub(super) allowed_tools: AllowedToolStore,
    pub(super) contents: ContentStore,
    pub(super) index: ConversationIndex,
}

impl ConversationTrees {
    /// Blocks while it builds the index, if that is missing.
    pub fn open(store: &Store) -> Result<Self, StoreError> {
        let conversations = store.replicated(CONVERSATIONS_TREE, SCHEMA_VERSION, CONVERSATIONS_LIFE_CYCLE);
        Ok(Self {
            store: store.clone(),
            unstored: Arc::default(),
            allowed_tools: AllowedToolStore::open(store),
            contents: ContentStore::open(store),
            index: ConversationIndex::open(&conversations)?,
            conversations,
            steps: store.replicated(STEPS_TREE, SCHEMA_VERSION, STEPS_LIFE_CYCLE),
            unfinished: store.replicated(UNFINISHED_TREE, SCHEMA_VERSION, UNFINISHED_LIFE_CYCLE),
            last_saved: store.replicated(LAST_SAVED_TREE, SCHEMA_VERSION, LAST_SAVED_LIFE_CYCLE),
            instructions: store.replicated(INSTRUCTIONS_TREE, SCHEMA_VERSION, INSTRUCTIONS_LIFE_CYCLE),
        })
    }

    /// Lets it store and read the contents that are not in the log.
    #[must_use]
    pub fn with_blobs(mut self, service: BlobService) -> Self {
        self.contents.blobs.service = Some(service);
        self
    }

    /// Which conversations change from now on, by their keys.
    pub fn follow(&self) -> TreeFeed {
        self.store.follow(&[CONVERSATIONS_TREE])
    }

    pub fn conversation(&self, id: ConversationId) -> Result<Option<ConversationRecord>, StoreError> {
        Ok(self.known(id)?.map(|(record, _)| record))
    }

    /// A conversation with the version of its record, which an unstored one lacks.
    fn known(&self, id: ConversationId) -> Result<Option<ToSave>, StoreError> {
        // In this order, because a record leaves the memory after it has reached the disk.
        let unstored = self.unstored.lock().get(&id).cloned();
        Ok(match self.versioned(id)? {
            Some(Versioned { value, version }) => Some((value, Some(version))),
            None => unstored.map(|record| (record, None)),
        })
    }

    /// Opens a conversation without a write of its own. Only this node knows it until its first change.
    pub fn open_unstored(&self, record: ConversationRecord) {
        let oldest_ms = record.summary.created_at.unix_ms() - UNSTORED_MS_MAX;
        let mut unstored = self.unstored.lock();
        unstored.retain(|_, record| record.summary.created_at.unix_ms() > oldest_ms);
        unstored.insert(record.summary.id, record);
    }

    pub fn is_unstored(&self, id: ConversationId) -> bool {
        self.unstored.lock().contains_key(&id)
    }

    /// Stores the conversation if it is unstored.
    pub async fn ensure_stored(&self, id: ConversationId) -> Result<(), WriteError> {
        if self.is_unstored(id) {
            self.change(id, |_| ()).await?;
        }
        Ok(())
    }

    /// Changes a conversation, if it exists. A late write of a former owner neither restores a deleted conversation nor overwrites
    /// a newer record.
    pub async fn change(
        &self,
        id: ConversationId,
        change: impl Fn(&mut ConversationRecord),
    ) -> Result<Option<ConversationRecord>, WriteError> {
        self.change_with(id, change, RecordBatch::default()).await
    }

    /// As [`change`](Self::change), in one write with other records.
    async fn change_with(
        &self,
        id: ConversationId,
        change: impl Fn(&mut ConversationRecord),
        others: RecordBatch,
    ) -> Result<Option<ConversationRecord>, WriteError> {
        let key = id.to_string();
        retry_on_conflict!({
            let mut batch = others.clone();
            let mut known = self.known(id)?;
            if let Some((record, version)) = &mut known {
                change(record);
                self.conversations.guard_into(&mut batch, &key, *version);
                self.conversations.put_into(&mut batch, &key, record)?;
            } else if batch.is_empty() {
                return Ok(None);
            }
            let written = self.write(batch).await;
            self.unstored.lock().remove(&id);
            match written {
                // The other records are not decided here, so their conflict is the caller's answer.
                Err(WriteError::Conflict(conflict)) if conflict.tree != CONVERSATIONS_TREE => {
                    return Err(conflict.into());
                }
                written => written.map(|()| known.map(|(record, _)| record)),
            }
        })
    }

    async fn write(&self, batch: RecordBatch) -> Result<(), WriteError> {
        self.store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await
    }

    /// A principal's own instructions, or else those of a user that was linked to it.
    pub fn instructions_of(&self, principal: &Principal) -> Result<Option<String>, StoreError> {
        for owner in ConversationOwner::all_of(principal) {
            if let Some(record) = self.instructions.get(&owner.key())? {
                return Ok(Some(record.text));
            }
        }
        Ok(None)
    }

    /// Replaces all these instructions; an empty text removes them.
    pub async fn put_instructions(&self, principal: &Principal, text: &str) -> Result<(), WriteError> {
        let own = ConversationOwner::of(principal);
        let mut batch = RecordBatch::default();
        let record = InstructionsRecord {
            text: text.to_owned(),
        };
        for owner in ConversationOwner::all_of(principal) {
            if owner == own && !text.is_empty() {
                self.instructions.put_into(&mut batch, &owner.key(), &record)?;
            } else {
                self.instructions.remove_into(&mut batch, &owner.key());
            }
        }
        self.write(batch).await
    }

    /// The conversation that this owner saved last.
    pub fn last_saved(&self, owner: &ConversationOwner) -> Result<Option<Versioned<LastSaved>>, StoreError> {
        self.last_saved.get_versioned(&owner.key())
    }

    /// Writes a saved conversation, in place of `before` if it has a record already.
    ///
    /// # Errors
    /// A conflict when its owner has saved another since `last` was read, or the record has changed.
    pub async fn save(
        &self,
        record: &ConversationRecord,
        before: Option<RecordVersion>,
        last: Option<RecordVersion>,
    ) -> Result<(), WriteError> {
        let id = record.summary.id;
        let owner = record.owner.key();
        let key = id.to_string();
        let mut batch = RecordBatch::default();
        self.last_saved.guard_into(&mut batch, &owner, last);
        self.last_saved.put_into(&mut batch, &owner, &LastSaved { id })?;
        self.conversations.guard_into(&mut batch, &key, before);
        self.conversations.put_into(&mut batch, &key, record)?;
        self.write(batch).await
    }

    /// A conversation with the version of its record.
    pub fn versioned(&self, id: ConversationId) -> Result<Option<Versioned<ConversationRecord>>, StoreError> {
        self.conversations.get_versioned(&id.to_string())
    }

    /// Whether a conversation has any step.
    pub fn has_steps(&self, id: ConversationId) -> Result<bool, StoreError> {
        let first = self.steps.keys_with_prefix(&format!("{id}/")).next();
        first.transpose().map(|key| key.is_some())
    }

    /// The turns of a conversation, oldest first.
    pub fn turns(&self, id: ConversationId) -> Result<Vec<TurnId>, StoreError> {
        let mut turns = Vec::new();
        for key in self.steps.keys_with_prefix(&format!("{id}/")) {
            let key = key?;
            let turn = turn_prefix(&key).rsplit('/').next();
            let turn: Option<TurnId> = turn.and_then(|turn| turn.parse().ok());
            if turn.as_ref() != turns.last() {
                turns.extend(turn);
            }
        }
        Ok(turns)
    }

    /// Writes a new conversation.
    pub async fn put(&self, record: &ConversationRecord) -> Result<(), WriteError> {
        self.conversations
            .put(&record.summary.id.to_string(), record)
            .await
    }

    /// Waits until reads show everything that was acknowledged before, at any node.
    pub async fn linearize(&self) -> Result<(), WriteError> {
        self.steps.linearize(Deadline::within(LINEARIZE_TIMEOUT)).await
    }

    /// Whether there is a record of this conversation, readable or not.
    pub fn has(&self, id: ConversationId) -> Result<bool, StoreError> {
        Ok(self.is_unstored(id) || self.conversations.contains(&id.to_string())?)
    }

    /// The steps of a conversation, oldest first. A turn with an unreadable step is left out: going on from the others
    /// could repeat a call. Large results are stubs, which [`ContentStore::insert_results`] replaces.
    pub fn steps(&self, id: ConversationId) -> Result<Vec<FlowEvent>, StoreError> {
        let prefix = format!("{id}/");
        let records = self.steps.scan_prefix(&prefix);
        let mut records = records.collect::<Result<BTreeMap<_, _>, _>>()?;
        let mut incomplete = BTreeSet::new();
        for key in self.steps.keys_with_prefix(&prefix) {
            let key = key?;
            if !records.contains_key(&key) {
                incomplete.insert(turn_prefix(&key).to_owned());
            }
        }
        records.retain(|key, _| !incomplete.contains(turn_prefix(key)));
        Ok(records.into_values().flat_map(StepsRecord::unpack).collect())
    }

    /// The steps of one turn.
    pub fn steps_of_turn(&self, id: ConversationId, turn: TurnId) -> Result<Vec<FlowEvent>, StoreError> {
        let records = self.steps.scan_prefix(&format!("{id}/{turn}/"));
        let records = records.collect::<Result<Vec<_>, _>>()?.into_iter();
        Ok(records.flat_map(|(_, record)| record.unpack()).collect())
    }

    /// Writes steps of a turn, all or none, the first as the `number`th. The same write marks the turn as begun with its
    /// first step, and as over with its last; with both it also makes this change to the conversation's record, and returns that.
    ///
    /// # Errors
    /// A conflict when another node has written a step of this number.
    pub async fn put_steps(
        &self,
        number: usize,
        steps: &[FlowEvent],
        begun: Option<&UnfinishedTurn>,
        summarise: impl Fn(&mut ConversationRecord),
    ) -> Result<Option<ConversationRecord>, WriteError> {
        self.put_steps_with(number, steps, begun, &[], summarise).await
    }

    /// As [`put_steps`](Self::put_steps), together with the values that belong to them.
    pub(super) async fn put_steps_with(
        &self,
        number: usize,
        steps: &[FlowEvent],
        begun: Option<&UnfinishedTurn>,
        contents: &[PreparedContent],
        summarise: impl Fn(&mut ConversationRecord),
    ) -> Result<Option<ConversationRecord>, WriteError> {
        let mut batch = RecordBatch::default();
        let (stored, references) = self.contents.extract_results(steps).await;
        for content in contents.iter().chain(&references) {
            self.contents.put_into(&mut batch, content)?;
        }
        for (position, record) in StepsRecord::pack(&stored) {
            let first = &steps[position];
            let number = number + position;
            let key = format!("{}/{}/{number:06}", first.conversation_id, first.turn_id);
            self.steps.guard_into(&mut batch, &key, None);
            self.steps.put_into(&mut batch, &key, &record)?;
        }
        let conversation = steps.last().map(|last| last.conversation_id.to_string());
        let is_over = steps.last().is_some_and(is_end);
        match (conversation, begun) {
            (Some(key), None) if is_over => self.unfinished.remove_into(&mut batch, &key),
            (Some(key), Some(begun)) if !is_over => self.unfinished.put_into(&mut batch, &key, begun)?,
            _ => {}
        }
        match steps.iter().find(|step| step.step.starts_work() || is_end(step)) {
            Some(step) => self.change_with(step.conversation_id, summarise, batch).await,
            None => self.write(batch).await.map(|()| None),
        }
    }

    /// Removes the steps of a turn.
    pub async fn remove_turn(&self, id: ConversationId, turn_id: TurnId) -> Result<(), WriteError> {
        self.remove_steps(&format!("{id}/{turn_id}/"), None).await
    }

    /// Removes a conversation with all its steps.
    pub async fn remove(&self, id: ConversationId) -> Result<(), WriteError> {
        self.remove_steps(&format!("{id}/"), Some(&id.to_string())).await
    }

    /// The conversations with an unfinished turn.
    pub fn unfinished(&self) -> Result<Vec<(ConversationId, UnfinishedTurn)>, StoreError> {
        let entries = self.unfinished.scan_prefix("");
        let readable = entries.filter_map(|entry| match entry {
            Ok((key, unfinished)) => Some(Ok((key.parse().ok()?, unfinished))),
            Err(error) => Some(Err(error)),
        });
        readable.collect()
    }

    /// The unfinished turn of a conversation.
    pub fn unfinished_of(&self, id: ConversationId) -> Result<Option<UnfinishedTurn>, StoreError> {
        self.unfinished.get(&id.to_string())
    }

    /// Marks a conversation's turn as over.
    pub async fn end(&self, id: ConversationId) -> Result<(), WriteError> {
        self.unfinished.remove(&id.to_string()).await
    }

    /// Removes steps and their contents, and the conversation with this key. Its record goes with the last write, so that a repeat
    /// after a crash finds the rest. Its turn ends with the first: going on from a part of the steps could repeat a call.
    async fn remove_steps(&self, prefix: &str, conversation: Option<&str>) -> Result<(), WriteError> {
        loop {
            let mut batch = RecordBatch::default();
            for key in self.contents.tree.keys_with_prefix(prefix).take(REMOVED_AT_ONCE) {
                self.contents.tree.remove_into(&mut batch, &key?);
            }
            for key in self.steps.keys_with_prefix(prefix).take(REMOVED_AT_ONCE) {
                self.steps.remove_into(&mut batch, &key?);
            }
            let room = (2 * REMOVED_AT_ONCE).saturating_sub(batch.changes.len());
            for key in self.contents.blobs.keys(prefix).take(room) {
                self.contents.blobs.remove_into(&mut batch, &key?);
            }
            let is_last = batch.changes.len() < REMOVED_AT_ONCE;
            if let Some(key) = conversation {
                self.unfinished.remove_into(&mut batch, key);
                if is_last {
                    self.conversations.remove_into(&mut batch, key);
                }
            }
            if !batch.is_empty() {
                self.write(batch).await?;
            }
            if is_last {
                return Ok(());
            }
        }
    }
}

/// The part of a step's key that all steps of its turn have.
fn turn_prefix(key: &str) -> &str {
    key.rsplit_once('/').map_or(key, |(turn, _)| turn)
}

/// How many of the steps fit into one write; at least one, if there is any.
pub(super) fn fitting(steps: &[FlowEvent]) -> usize {
    let mut bytes = 0;
    let fitting = steps.iter().take_while(|step| {
        bytes += STEP_KEYS_BYTES + serde_json::to_string(step).map_or(0, |text| text.len());
        bytes <= STEPS_BYTES_MAX
    });
    fitting.count().max(1).min(steps.len())
}

fn is_end(event: &FlowEvent) -> bool {
    matches!(event.step, FlowStep::AnswerReady { .. })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_protocol::conversation::ConversationSummary;
    use troupe_protocol::time::Timestamp;

    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_change_does_not_restore_a_deleted_conversation() {
        let folder = tempfile::tempdir().unwrap();
        let trees = ConversationTrees::open(&Store::open(folder.path()).unwrap()).unwrap();
        let id = ConversationId::from_ulid(ulid::Ulid(1));
        let at = Timestamp::from_unix_ms(0);
        let summary = ConversationSummary {
            id,
            title: String::new(),
            pinned: false,
            created_at: at,
            updated_at: at,
            turns: 0,
            virtual_server: None,
            model: None,
            allowed_tools: Vec::new(),
        };
        let owner = ConversationOwner::of(&Principal::anonymous());
        let record = ConversationRecord {
            owner,
            summary,
            passing: None,
        };
        trees.put(&record).await.unwrap();
        let runtime = tokio::runtime::Handle::current();
        let removing = |record: &mut ConversationRecord| {
            tokio::task::block_in_place(|| runtime.block_on(trees.remove(id)).unwrap());
            record.summary.title = "old".to_owned();
        };
        assert_eq!(trees.change(id, removing).await.unwrap(), None);
        assert_eq!(trees.conversation(id).unwrap(), None);
    }
}
