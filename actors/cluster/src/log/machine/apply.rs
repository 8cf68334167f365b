//! Applies entries to the state.

use std::sync::Arc;

use openraft::EntryPayload;
use troupe_protocol::wire;
use troupe_store::replicated::{Entries, LogIndex};
use troupe_store::{RECORD_BYTES_MAX, RecordBatch, StoreError};

use super::{MachineError, MachineState, ONLY_KEY, number};
use crate::log::command::{LogCommand, MemberCommand, RequestId, WriteOutcome, WriteRequest};
use crate::log::members;
use crate::log::raft::{Outcomes, RaftEntry, StoredMembership};
use crate::log::requests::{RecentRequests, record_key};

/// What the entries of one batch may change, in bytes. The store takes batches of up to 2 MiB at once, and the state machine adds
/// records of its own. A single entry writes less, but may replace or remove more: then the store applies it in steps.
const BATCH_BYTES_MAX: usize = 1024 * 1024;
/// An upper bound for the size of a placement's record.
const PLACEMENT_BYTES: usize = 8 * 1024;

impl MachineState {
    /// Applies entries in order. After a pause they may be many, so several batches of the store may be needed: each has whole
    /// entries, and the position after them.
    pub(super) fn apply(&mut self, entries: Vec<RaftEntry>) -> Result<Vec<Outcomes>, MachineError> {
        let mut outcomes = Vec::with_capacity(entries.len());
        for batch in batches(entries, bytes_of) {
            outcomes.extend(self.apply_batch(batch)?);
        }
        Ok(outcomes)
    }

    fn apply_batch(&mut self, entries: Vec<RaftEntry>) -> Result<Vec<Outcomes>, MachineError> {
        let Some(last) = entries.last().map(|entry| entry.log_id) else {
            return Ok(Vec::new());
        };
        let position = wire::encode(&Some(last))?;
        let state = self.state.clone();
        let outcomes = state.apply_with(&position, |applying| {
            let mut own = RecordBatch::default();
            let mut outcomes = Vec::with_capacity(entries.len());
            for entry in entries {
                outcomes.push(self.apply_entry(entry, applying, &mut own)?);
            }
            self.keep_digest(&mut own)?;
            if !own.is_empty() {
                let unguarded = applying.records(LogIndex(number(Some(&last))), own)?;
                debug_assert!(unguarded.is_ok(), "a batch without guards has no conflicts");
            }
            Ok(outcomes)
        })?;
        self.applied = Some(last);
        self.publish();
        Ok(outcomes)
    }

    fn keep_digest(&mut self, own: &mut RecordBatch) -> Result<(), StoreError> {
        let latest = self.shared.lock().digests.latest();
        match latest {
            Some(digest) => self.trees.digest.put_into(own, ONLY_KEY, &digest)?,
            None if self.has_digest => self.trees.digest.remove_into(own, ONLY_KEY),
            None => {}
        }
        self.has_digest = latest.is_some();
        Ok(())
    }

    fn apply_entry(
        &mut self,
        entry: RaftEntry,
        applying: &mut Entries<'_, '_>,
        own: &mut RecordBatch,
    ) -> Result<Outcomes, StoreError> {
        let log_id = entry.log_id;
        let at = number(Some(&log_id));
        let requests = match entry.payload {
            EntryPayload::Blank => Vec::new(),
            EntryPayload::Membership(configuration) => {
                self.configuration = StoredMembership::new(Some(entry.log_id), configuration);
                self.trees
                    .configuration
                    .put_into(own, ONLY_KEY, &self.configuration)?;
                Vec::new()
            }
            EntryPayload::Normal(entry) => entry.requests,
        };
        let ids: Vec<RequestId> = requests.iter().map(|request| request.id).collect();
        let mut outcomes = Vec::with_capacity(requests.len());
        let mut to_remember: Vec<(RequestId, WriteOutcome)> = Vec::with_capacity(requests.len());
        for request in requests {
            let id = request.id;
            let repeated = to_remember.iter().find(|(other, _)| *other == id);
            let known = repeated.map(|(_, outcome)| outcome.clone());
            let outcome = match known.or_else(|| self.requests.outcome(id, at).cloned()) {
                Some(outcome) => outcome,
                None => {
                    let outcome = self.apply_request(request, at, applying, own)?;
                    to_remember.push((id, outcome.clone()));
                    outcome
                }
            };
            outcomes.push(outcome);
        }
        if let Some(record) = self.requests.remember(at, &to_remember) {
            self.trees.requests.put_into(own, &record_key(at), &record)?;
        }
        let named = ids.into_iter().zip(&outcomes);
        self.shared.lock().digests.applied(&log_id, named, self.format);
        Ok(Outcomes(outcomes))
    }

    fn apply_request(
        &mut self,
        request: WriteRequest,
        at: u64,
        applying: &mut Entries<'_, '_>,
        own: &mut RecordBatch,
    ) -> Result<WriteOutcome, StoreError> {
        if RecentRequests::is_too_old(request.made_after, at) {
            return Ok(WriteOutcome::TooOld);
        }
        match request.command {
            LogCommand::Records(batch) => match applying.records(LogIndex(at), batch)? {
                Ok(()) => Ok(WriteOutcome::Applied),
                Err(conflict) => Ok(WriteOutcome::Conflict {
                    tree: conflict.tree,
                    key: conflict.key,
                }),
            },
            LogCommand::Member(command) => match members::after(&self.membership, &command) {
                Ok(None) => Ok(WriteOutcome::Applied),
                Ok(Some(next)) => {
                    self.trees.write_membership(own, &self.membership, &next)?;
                    self.format = next.format();
                    self.membership = Arc::new(next);
                    Ok(WriteOutcome::Applied)
                }
                Err(refusal) => Ok(WriteOutcome::Refused(refusal)),
            },
        }
    }
}

/// The approximate size of an entry's changes, in bytes.
fn bytes_of(entry: &RaftEntry) -> usize {
    let EntryPayload::Normal(entry) = &entry.payload else {
        return 0;
    };
    let changed = entry.requests.iter().map(|request| match &request.command {
        LogCommand::Records(batch) => changed_bytes(batch),
        LogCommand::Member(MemberCommand::Place(changes)) => changes.0.len() * PLACEMENT_BYTES,
        LogCommand::Member(_) => 0,
    });
    changed.sum()
}

/// The store also writes when it removes a record, up to the record's size. That size is not known here.
fn changed_bytes(batch: &RecordBatch) -> usize {
    let removals = batch.changes.iter().filter(|change| change.record.is_none());
    batch.bytes() + removals.count() * RECORD_BYTES_MAX
}

/// Divides entries, in order, into batches of at most [`BATCH_BYTES_MAX`]. A larger entry has a batch of its own.
fn batches<T>(entries: Vec<T>, bytes_of: impl Fn(&T) -> usize) -> Vec<Vec<T>> {
    let mut batches = Vec::<Vec<T>>::new();
    let mut batch_bytes = 0;
    for entry in entries {
        let bytes = bytes_of(&entry);
        match batches.last_mut() {
            Some(batch) if batch_bytes + bytes <= BATCH_BYTES_MAX => {
                batch_bytes += bytes;
                batch.push(entry);
            }
            _ => {
                batch_bytes = bytes;
                batches.push(vec![entry]);
            }
        }
    }
    batches
}

#[cfg(test)]
mod tests {
    use super::*;
    use troupe_store::RecordChange;

    #[test]
    fn removals_count_with_the_size_that_a_record_may_have() {
        let removal = |number: usize| RecordChange {
            tree: "documents".to_owned(),
            key: number.to_string(),
            record: None,
        };
        let batch = RecordBatch {
            guards: Vec::new(),
            changes: (0..20).map(removal).collect(),
        };
        assert!(changed_bytes(&batch) > BATCH_BYTES_MAX);
    }

    #[test]
    fn many_large_entries_are_applied_in_several_batches() {
        let half = BATCH_BYTES_MAX / 2;
        let divided = batches(vec![half, half, 0, 1, BATCH_BYTES_MAX * 2, 0, 1], |bytes| *bytes);
        assert_eq!(
            divided,
            [
                vec![half, half, 0],
                vec![1],
                vec![BATCH_BYTES_MAX * 2],
                vec![0, 1]
            ]
        );
        assert!(batches(Vec::new(), |bytes: &usize| *bytes).is_empty());
    }
}
