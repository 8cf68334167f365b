//! Records outside a store, as backups hold them: their values, and chunks made of them.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::batch::{RecordBytes, RecordChange};
use super::core::raw_key;
use super::snapshot::SnapshotChunk;
use crate::envelope::{self, RecordAddress};

impl RecordChange {
    /// The value of the record, or nothing for a removal. Ignores the schema version: use a
    /// [`ReplicatedTree`](super::ReplicatedTree) for records of a store.
    ///
    /// # Errors
    /// The reason why the record cannot be read.
    pub fn value<V: DeserializeOwned>(&self) -> Result<Option<V>, String> {
        let Some(record) = &self.record else {
            return Ok(None);
        };
        let named = |reason: String| {
            format!(
                "record {:?} of tree `{}` is invalid ({reason})",
                self.key, self.tree
            )
        };
        let opened = envelope::open(self.place(), &record.0).map_err(|error| named(error.to_string()))?;
        let value = serde_json::from_slice(opened.payload).map_err(|error| named(error.to_string()))?;
        Ok(Some(value))
    }

    /// The same change with another value, in the schema version that the record has.
    ///
    /// # Errors
    /// The reason why the record cannot be read or written.
    pub fn with_value<V: Serialize>(&self, value: &V) -> Result<Self, String> {
        let record = self
            .record
            .as_ref()
            .ok_or("a change that removes a record has no value")?;
        let schema = envelope::open(self.place(), &record.0)
            .map_err(|error| error.to_string())?
            .schema;
        let payload = serde_json::to_vec(value).map_err(|error| error.to_string())?;
        Ok(Self {
            tree: self.tree.clone(),
            key: self.key.clone(),
            record: Some(RecordBytes(envelope::seal(self.place(), schema, &payload))),
        })
    }

    fn place(&self) -> RecordAddress<'_> {
        RecordAddress {
            tree: &self.tree,
            key: self.key.as_bytes(),
        }
    }
}

/// The chunk that holds these records: the reverse of [`records_of_chunk`](super::records_of_chunk). Nothing when there are
/// none.
pub fn chunk_of_records(records: &[RecordChange]) -> Option<Vec<u8>> {
    let mut chunk = SnapshotChunk::default();
    for change in records {
        if let Some(record) = &change.record {
            chunk.push(&raw_key(&change.tree, &change.key), &record.0);
        }
    }
    chunk.close()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::super::records_of_chunk;
    use super::*;
    use crate::life_cycle::LifeCycle;
    use crate::{RecordBatch, Store};

    #[test]
    fn records_survive_a_chunk_and_take_a_new_value() {
        let folder = tempfile::tempdir().unwrap();
        let tree = Store::open(folder.path())
            .unwrap()
            .replicated::<u32>("numbers", 3, LifeCycle::TEST);
        let mut batch = RecordBatch::default();
        tree.put_into(&mut batch, "one", &1).unwrap();
        tree.put_into(&mut batch, "two", &2).unwrap();
        let chunk = chunk_of_records(&batch.changes).unwrap();
        assert_eq!(records_of_chunk(&chunk).unwrap(), batch.changes);
        assert_eq!(batch.changes[1].value::<u32>().unwrap(), Some(2));
        let mut changed = RecordBatch::default();
        tree.put_into(&mut changed, "two", &7).unwrap();
        assert_eq!(batch.changes[1].with_value(&7).unwrap(), changed.changes[0]);
        assert_eq!(chunk_of_records(&[]), None);
        let damage = records_of_chunk(&chunk[1..]).unwrap_err();
        assert_eq!(damage, "the data is damaged (the checksum of a chunk is wrong)");
    }
}
