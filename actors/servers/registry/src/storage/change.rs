//! The batches that carry out a change of the registry.
//!
//! A change was decided on a state; its batches say so with guards on the servers that it touches, so that it applies only
//! if no node has changed these servers meanwhile.

use std::collections::BTreeMap;
use std::sync::Arc;

use troupe_protocol::server::ServerName;
use troupe_store::replicated::RECORD_BATCH_BYTES_MAX;
use troupe_store::{RecordBatch, StoreError, WriteError};

use super::{RegistryStorage, SERVER_PREFIX, VERSION_PREFIX};
use crate::record::{
    DeletedServer, RecordWrite, ServerRecord, StoredRecord, deleted_writes, manifest_key, removal_writes,
    server_key, server_writes,
};
use crate::soft_deleted;
use crate::state::{RegistryChange, RegistryState};

/// Small batches are written together up to this size.
const TOGETHER_BYTES_MAX: usize = RECORD_BATCH_BYTES_MAX / 2;

/// A part of what carries out a change; the parts are written in their order.
#[derive(Debug)]
pub(crate) struct ChangePart {
    pub batch: RecordBatch,
    /// Whether the change has happened without it already, and this only clears away what is left.
    is_remainder: bool,
}

impl ChangePart {
    fn of(batch: RecordBatch) -> Self {
        Self {
            batch,
            is_remainder: false,
        }
    }

    fn remainder(batch: RecordBatch) -> Self {
        Self {
            batch,
            is_remainder: true,
        }
    }
}

impl RegistryStorage {
    /// The parts that carry out a change which was decided on `state`, in order. What is sealed for a server comes along
    /// in `secrets`, by its name.
    pub fn parts(
        &self,
        state: &RegistryState,
        change: &RegistryChange,
        mut secrets: BTreeMap<ServerName, RecordBatch>,
    ) -> Result<Vec<ChangePart>, StoreError> {
        let mut batches = Vec::new();
        for record in &change.puts {
            let sealed = secrets.remove(&record.name).unwrap_or_default();
            // Accounts must not return before their origin does.
            let is_whole = sealed
                .changes
                .iter()
                .any(|change| change.tree == soft_deleted::TREE);
            let batch = self.put(state, record, change, sealed)?;
            push_together(&mut batches, if is_whole { vec![batch] } else { pieces(batch) });
        }
        let mut parts: Vec<ChangePart> = batches.into_iter().map(ChangePart::of).collect();
        for record in change.removes.iter().filter_map(|name| state.servers().get(name)) {
            parts.extend(self.removal(state, record, change, secrets.remove(&record.name))?);
        }
        Ok(parts)
    }

    fn put(
        &self,
        state: &RegistryState,
        record: &ServerRecord,
        change: &RegistryChange,
        sealed: RecordBatch,
    ) -> Result<RecordBatch, StoreError> {
        let mut batch = self.guarded(&record.name);
        batch.append(sealed);
        let before = state.servers().get(&record.name);
        let manifest_name = record.manifest_name();
        if before.is_none() {
            let key = manifest_key(manifest_name);
            self.tree.guard_into(&mut batch, &key, None);
            let server = record.name.clone();
            self.write_into(&mut batch, (key, Some(StoredRecord::Manifest { server })))?;
            // What a removal that was cut off has left behind would turn up again.
            for left_over in self.version_keys(&record.name) {
                self.tree.remove_into(&mut batch, &left_over?);
            }
        }
        if change.forgets.iter().any(|forgotten| forgotten == manifest_name)
            && let Some(deleted) = state.deleted().get(manifest_name)
        {
            self.all_into(&mut batch, deleted_writes(deleted, false))?;
        }
        // The head last: should the batch have to be cut in pieces, the server changes with the last of them.
        let mut writes = server_writes(before.map(AsRef::as_ref), record);
        writes.rotate_left(1);
        self.all_into(&mut batch, writes)?;
        Ok(batch)
    }

    /// The head goes first, and with it the server; then what is left of it, when that is too much for one batch.
    fn removal(
        &self,
        state: &RegistryState,
        record: &ServerRecord,
        change: &RegistryChange,
        dropped_secrets: Option<RecordBatch>,
    ) -> Result<Vec<ChangePart>, StoreError> {
        let mut head = self.guarded(&record.name);
        head.append(dropped_secrets.unwrap_or_default());
        self.tree
            .remove_into(&mut head, &manifest_key(record.manifest_name()));
        let mut rest = RecordBatch::default();
        let (heads, versions): (Vec<RecordWrite>, Vec<RecordWrite>) = removal_writes(record)
            .into_iter()
            .partition(|(key, _)| key.starts_with(SERVER_PREFIX));
        self.all_into(&mut head, heads)?;
        self.all_into(&mut rest, versions)?;
        let is_removed = |key: &str| rest.changes.iter().any(|change| change.key == key);
        let unreadable: Result<Vec<String>, StoreError> = self
            .version_keys(&record.name)
            .filter(|key| key.as_ref().map_or(true, |key| !is_removed(key)))
            .collect();
        for key in unreadable? {
            self.tree.remove_into(&mut rest, &key);
        }
        let is_its = |deleted: &&Arc<DeletedServer>| deleted.manifest_name() == record.manifest_name();
        for deleted in change.remembers.iter().filter(is_its) {
            self.all_into(&mut rest, deleted_writes(deleted, true))?;
        }
        for forgotten in change
            .forgets
            .iter()
            .filter_map(|forgotten| state.deleted().get(forgotten))
        {
            self.all_into(&mut rest, deleted_writes(forgotten, false))?;
        }
        if head.bytes() + rest.bytes() <= RECORD_BATCH_BYTES_MAX {
            head.append(rest);
            return Ok(vec![ChangePart::of(head)]);
        }
        self.tree.guard_into(&mut rest, &server_key(&record.name), None);
        let mut parts = vec![ChangePart::of(head)];
        parts.extend(pieces(rest).into_iter().map(ChangePart::remainder));
        Ok(parts)
    }

    /// The keys of a server's versions, those of unreadable ones included.
    fn version_keys(&self, name: &ServerName) -> impl Iterator<Item = Result<String, StoreError>> + use<> {
        self.tree.keys_with_prefix(&format!("{VERSION_PREFIX}{name}/"))
    }

    /// Writes a part of a change.
    pub async fn write(&self, part: ChangePart) -> Result<(), WriteError> {
        match self.store.write_whole(part.batch).await {
            // The same name was registered again, which removed the rest.
            Err(WriteError::Conflict(_)) if part.is_remainder => Ok(()),
            written => written,
        }
    }

    fn guarded(&self, name: &ServerName) -> RecordBatch {
        let mut batch = RecordBatch::default();
        self.tree
            .guard_into(&mut batch, &server_key(name), self.heads.get(name).copied());
        batch
    }

    fn all_into(&self, batch: &mut RecordBatch, writes: Vec<RecordWrite>) -> Result<(), StoreError> {
        writes
            .into_iter()
            .try_for_each(|write| self.write_into(batch, write))
    }

    fn write_into(&self, batch: &mut RecordBatch, (key, record): RecordWrite) -> Result<(), StoreError> {
        match record {
            Some(record) => self.tree.put_into(batch, &key, &record),
            None => {
                self.tree.remove_into(batch, &key);
                Ok(())
            }
        }
    }
}

/// A batch, cut so that each piece fits an entry of the log; each has all the guards.
pub(super) fn pieces(batch: RecordBatch) -> Vec<RecordBatch> {
    if batch.check().is_ok() {
        return vec![batch];
    }
    let RecordBatch { guards, changes } = batch;
    let piece = || RecordBatch {
        guards: guards.clone(),
        changes: Vec::new(),
    };
    let mut pieces = vec![piece()];
    for change in changes {
        let mut last = pieces.pop().unwrap_or_else(piece);
        last.changes.push(change);
        if last.check().is_err()
            && last.changes.len() > 1
            && let Some(change) = last.changes.pop()
        {
            pieces.push(last);
            last = piece();
            last.changes.push(change);
        }
        pieces.push(last);
    }
    pieces
}

/// Appends batches; one that fits is made part of the last.
fn push_together(batches: &mut Vec<RecordBatch>, more: Vec<RecordBatch>) {
    for batch in more {
        match batches.last_mut() {
            Some(last) if last.bytes() + batch.bytes() <= TOGETHER_BYTES_MAX => last.append(batch),
            _ => batches.push(batch),
        }
    }
}
