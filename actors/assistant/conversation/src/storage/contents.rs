//! Values of a conversation that may be larger than a record: the pages of its transcript, large results, and the stages of scripts.
//!
//! A value is JSON text. A short one is a single record. A long one is written first: as a blob, or else in parts under a name of its own.
//! The record that names it is written together with a step, so a value exists exactly if its step does.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::stream::{self, BoxStream, StreamExt};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use troupe_blobs::BlobReference;
use troupe_protocol::id::{ConversationId, TurnId};
use troupe_runtime::{Deadline, blocking};
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError, WriteError};
use ulid::Ulid;

use super::blobs::{ContentBlobs, ContentUnavailable};

const TREE: &str = "conversation.contents";
const SCHEMA_VERSION: u16 = 1;
/// Longest value that is not worth a blob, whose file takes a block of the disk.
pub(super) const INLINE_BYTES_MAX: usize = 4 * 1024;
/// Blobs that one reader fetches at the same time.
pub(super) const READS_AT_ONCE: usize = 8;
/// Longest value that shares a write with steps.
const SHORT_BYTES_MAX: usize = 8 * 1024;
/// A part fits into a record even if each of its bytes is escaped, and two fit into a write.
const PART_BYTES_MAX: usize = 44 * 1024;
const PARTS_PER_WRITE: usize = 2;
/// A record with its key, without a text.
const RECORD_BYTES: usize = 300;

const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Replace, PersonalData::ErasedByOwner, Audit::None);

/// A stored value, or a part of one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StoredContent {
    Text(String),
    /// The text is in the records `PREFIX/0000` and so on.
    Parts {
        prefix: String,
        count: usize,
    },
}

/// A value that exists once this record is written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PreparedContent {
    key: String,
    record: ContentRecord,
}

impl PreparedContent {
    pub(super) fn of_blob(key: String, reference: BlobReference) -> Self {
        let record = ContentRecord::Blob(reference);
        Self { key, record }
    }

    /// About what it adds to a write.
    pub(crate) fn bytes(&self) -> usize {
        match &self.record {
            ContentRecord::Log(StoredContent::Text(text)) => RECORD_BYTES + text.len(),
            ContentRecord::Log(StoredContent::Parts { .. }) | ContentRecord::Blob(_) => RECORD_BYTES,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum ContentRecord {
    Log(StoredContent),
    Blob(BlobReference),
}

/// What a value is, within its turn.
#[derive(Debug, Clone, Copy)]
pub(crate) enum ContentName {
    /// The page of the transcript that ends before the step of this number.
    Page(usize),
    /// The result of the call of this number.
    Result(u32),
    /// The result that the step of this call would have, if it is in a blob.
    StepResult(u32),
    /// The stage of a script that ends before the step of this number.
    Stage(usize),
    /// What the phrasebook wants to know later.
    Memo,
    /// The reads that no turn shows.
    Reads,
    /// Exists if the person spoke while a change was running.
    Interruption,
}

#[derive(Clone)]
pub(crate) struct ContentStore {
    store: Store,
    pub tree: ReplicatedTree<StoredContent>,
    pub blobs: ContentBlobs,
    /// Values of held steps, oldest first.
    unstored: Arc<[PreparedContent]>,
}

impl ContentStore {
    pub fn open(store: &Store) -> Self {
        Self {
            store: store.clone(),
            tree: store.replicated(TREE, SCHEMA_VERSION, LIFE_CYCLE),
            blobs: ContentBlobs::open(store),
            unstored: Arc::default(),
        }
    }

    /// Reads as if these values were written.
    pub fn with_unstored(&self, unstored: &[PreparedContent]) -> Self {
        Self {
            unstored: unstored.into(),
            ..self.clone()
        }
    }

    fn unstored(&self, key: &str) -> Option<&ContentRecord> {
        let latest = self.unstored.iter().rfind(|content| content.key == key);
        latest.map(|content| &content.record)
    }

    pub fn key(id: ConversationId, turn: TurnId, name: ContentName) -> String {
        match name {
            ContentName::Page(step) => format!("{id}/{turn}/page/{step:06}"),
            ContentName::Result(call) => format!("{id}/{turn}/result/{call:06}"),
            ContentName::StepResult(call) => format!("{id}/{turn}/step/{call:06}"),
            ContentName::Stage(step) => format!("{id}/{turn}/stage/{step:06}"),
            ContentName::Memo => format!("{id}/{turn}/memo"),
            ContentName::Interruption => format!("{id}/{turn}/interruption"),
            ContentName::Reads => format!("{id}/{turn}/reads"),
        }
    }

    /// Writes the blob or the parts of a value, if it needs any.
    pub async fn prepare(
        &self,
        key: String,
        value: &(impl Serialize + Sync),
    ) -> Result<PreparedContent, WriteError> {
        let text = serde_json::to_string(value).unwrap_or_default();
        // Values without a number are replaced, and are read without waiting.
        if text.len() > INLINE_BYTES_MAX
            && numbered(&key).is_some()
            && let Some(reference) = self.blobs.store(text.clone().into()).await
        {
            return Ok(PreparedContent::of_blob(key, reference));
        }
        if text.len() <= SHORT_BYTES_MAX {
            let record = ContentRecord::Log(StoredContent::Text(text));
            return Ok(PreparedContent { key, record });
        }
        let prefix = format!("{key}/{}", Ulid::generate());
        let mut rest = text.as_str();
        let mut count = 0;
        while !rest.is_empty() {
            let mut batch = RecordBatch::default();
            for _ in 0..PARTS_PER_WRITE {
                let (part, after) = rest.split_at(rest.floor_char_boundary(PART_BYTES_MAX));
                if !part.is_empty() {
                    let part = StoredContent::Text(part.to_owned());
                    self.tree
                        .put_into(&mut batch, &format!("{prefix}/{count:04}"), &part)?;
                    rest = after;
                    count += 1;
                }
            }
            self.store
                .write_records(batch, Deadline::within(WRITE_TIMEOUT))
                .await?;
        }
        let record = ContentRecord::Log(StoredContent::Parts { prefix, count });
        Ok(PreparedContent { key, record })
    }

    pub fn put_into(&self, batch: &mut RecordBatch, prepared: &PreparedContent) -> Result<(), StoreError> {
        match &prepared.record {
            ContentRecord::Log(content) => self.tree.put_into(batch, &prepared.key, content),
            ContentRecord::Blob(reference) => self.blobs.put_into(batch, &prepared.key, reference),
        }
    }

    /// Writes a value without a step.
    pub async fn put(&self, key: String, value: &(impl Serialize + Sync)) -> Result<(), WriteError> {
        let mut batch = RecordBatch::default();
        self.put_into(&mut batch, &self.prepare(key, value).await?)?;
        self.store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await
    }

    /// A value with a number, wherever it is. `None` as with [`get`](Self::get).
    pub async fn load<T>(&self, key: String) -> Result<Option<T>, ContentUnavailable>
    where
        T: DeserializeOwned + Send + 'static,
    {
        if let Some(reference) = self.reference(&key)? {
            return self.blobs.read(&reference).await.map(Some);
        }
        let contents = self.clone();
        let read = blocking(move || contents.get(&key)).await;
        read.map_err(|_| ContentUnavailable)
    }

    fn reference(&self, key: &str) -> Result<Option<BlobReference>, ContentUnavailable> {
        match self.unstored(key) {
            Some(ContentRecord::Blob(reference)) => Ok(Some(reference.clone())),
            _ => self.blobs.reference(key),
        }
    }

    pub fn is_in_blob(&self, key: &str) -> bool {
        matches!(self.reference(key), Ok(Some(_)))
    }

    /// As [`load`](Self::load), in the order of the keys, and reading ahead.
    pub fn load_all<T>(&self, keys: Vec<String>) -> BoxStream<'_, Result<Option<T>, ContentUnavailable>>
    where
        T: DeserializeOwned + Send + 'static,
    {
        let loads = stream::iter(keys).map(|key| self.load(key));
        loads.buffered(READS_AT_ONCE).boxed()
    }

    /// A value that is in the log. Nothing if there is no such value, or if it is damaged: what a model reads can be made again from
    /// the steps.
    pub fn get<T: DeserializeOwned>(&self, key: &str) -> Option<T> {
        let record = |key: &str| match self.unstored(key) {
            Some(ContentRecord::Log(content)) => Some(content.clone()),
            _ => self.tree.get(key).ok().flatten(),
        };
        let text = match record(key)? {
            StoredContent::Text(text) => text,
            StoredContent::Parts { prefix, count } => {
                let part = |number| match record(&format!("{prefix}/{number:04}"))? {
                    StoredContent::Text(text) => Some(text),
                    StoredContent::Parts { .. } => None,
                };
                (0..count).map(part).collect::<Option<String>>()?
            }
        };
        serde_json::from_str(&text).ok()
    }

    /// The keys of a conversation's pages with their turns, oldest first.
    pub fn pages(&self, id: ConversationId) -> Vec<(TurnId, String)> {
        self.keys_of(id, "page")
    }

    /// As [`pages`](Self::pages), for the stages of scripts.
    pub fn stages(&self, id: ConversationId) -> Vec<(TurnId, String)> {
        self.keys_of(id, "stage")
    }

    fn keys_of(&self, id: ConversationId, wanted: &str) -> Vec<(TurnId, String)> {
        let prefix = format!("{id}/");
        let keys = self
            .tree
            .keys_with_prefix(&prefix)
            .chain(self.blobs.keys(&prefix));
        let unstored = self.unstored.iter().map(|content| content.key.clone());
        let keys: BTreeSet<String> = keys
            .flatten()
            .chain(unstored.filter(|key| key.starts_with(&prefix)))
            .collect();
        let with_turn = |key: String| match numbered(&key)? {
            (turn, kind) if kind == wanted => Some((turn.parse().ok()?, key.clone())),
            _ => None,
        };
        keys.into_iter().filter_map(with_turn).collect()
    }
}

/// The turn and the kind of a value whose name has a number.
fn numbered(key: &str) -> Option<(&str, &str)> {
    match key.split('/').collect::<Vec<_>>()[..] {
        [_, turn, kind, _] => Some((turn, kind)),
        _ => None,
    }
}

/// Without the value, a responder reads what the steps have.
pub(crate) async fn stored(
    contents: &ContentStore,
    key: String,
    value: &(impl serde::Serialize + Sync),
) -> Option<PreparedContent> {
    let prepared = contents.prepare(key, value).await;
    prepared
        .inspect_err(|error| tracing::warn!(%error, "cannot store a content of a conversation"))
        .ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_long_value_exists_only_with_its_record() {
        let folder = tempfile::tempdir().unwrap();
        let contents = ContentStore::open(&Store::open(folder.path()).unwrap());
        let id = ConversationId::from_ulid(Ulid(1));
        let turn = TurnId::from_ulid(Ulid(2));
        let key = ContentStore::key(id, turn, ContentName::Page(3));
        let value = "\"\\".repeat(60_000) + &"日本".repeat(30_000);
        contents
            .prepare(key.clone(), &"stale".repeat(50_000))
            .await
            .unwrap();
        assert_eq!(
            (contents.get::<String>(&key), contents.pages(id)),
            (None, Vec::new())
        );
        contents.put(key.clone(), &value).await.unwrap();
        assert_eq!(contents.get(&key), Some(value));
        assert_eq!(contents.pages(id), [(turn, key)]);
    }
}
