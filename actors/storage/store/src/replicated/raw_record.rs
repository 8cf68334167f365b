//! Records of any replicated tree, without their type: to keep them elsewhere, or under another key.

use std::ops::Bound;

use serde::{Deserialize, Serialize};

use super::batch::{RecordBatch, RecordBytes, RecordChange};
use crate::envelope::{self, RecordAddress};
use crate::tree::end_of_prefix;
use crate::{Store, StoreError};

/// A record, and the place where it belongs.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RawRecord {
    pub tree: String,
    pub key: String,
    schema: u16,
    pub value: serde_json::Value,
}

impl RawRecord {
    /// The record that a change puts; `None` for a removal, or if it is damaged.
    pub fn of(change: RecordChange) -> Option<Self> {
        let RecordChange { tree, key, record } = change;
        let record = record?;
        let place = RecordAddress {
            tree: &tree,
            key: key.as_bytes(),
        };
        let opened = envelope::open(place, &record.0).ok()?;
        let schema = opened.schema;
        let value = serde_json::from_slice(opened.payload).ok()?;
        Some(Self {
            tree,
            key,
            schema,
            value,
        })
    }

    pub fn put_into(&self, batch: &mut RecordBatch) {
        let place = RecordAddress {
            tree: &self.tree,
            key: self.key.as_bytes(),
        };
        let record = envelope::seal(place, self.schema, self.value.to_string().as_bytes());
        batch.changes.push(self.change(Some(RecordBytes(record))));
    }

    pub fn remove_into(&self, batch: &mut RecordBatch) {
        batch.changes.push(self.change(None));
    }

    fn change(&self, record: Option<RecordBytes>) -> RecordChange {
        let tree = self.tree.clone();
        let key = self.key.clone();
        RecordChange { tree, key, record }
    }
}

impl Store {
    /// The records of a replicated tree that have one of these texts at a JSON pointer.
    ///
    /// # Errors
    /// When the engine cannot read.
    pub fn records_with(
        &self,
        tree: &'static str,
        pointer: &str,
        texts: &[String],
    ) -> Result<Vec<RawRecord>, StoreError> {
        let mut records = self.raw_records(tree, "")?;
        records.retain(|record| {
            let found = record.value.pointer(pointer).and_then(|found| found.as_str());
            texts.iter().any(|text| Some(text.as_str()) == found)
        });
        Ok(records)
    }

    /// The records of a replicated tree whose keys begin with `prefix`, except damaged ones.
    ///
    /// # Errors
    /// When the engine cannot read.
    pub fn raw_records(&self, tree: &'static str, prefix: &str) -> Result<Vec<RawRecord>, StoreError> {
        let from = Bound::Included(prefix.as_bytes().to_vec());
        let mut records = Vec::new();
        for record in self.core().range(tree, from, end_of_prefix(prefix)) {
            let (key, bytes) = record.map_err(|error| self.core().failed(&error))?;
            records.extend(RawRecord::of(RecordChange {
                tree: tree.to_owned(),
                key: String::from_utf8_lossy(&key).into_owned(),
                record: Some(RecordBytes(bytes)),
            }));
        }
        Ok(records)
    }
}
