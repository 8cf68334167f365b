//! Between values and the bytes of records, for the trees that hold them.

use std::marker::PhantomData;
use std::path::Path;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::StoreError;
use crate::bounds::{KEY_BYTES_MAX, RECORD_BYTES_MAX};
use crate::engine::EngineError;
use crate::envelope::{self, HEADER_BYTES, RecordAddress};

/// Encodes and decodes the records of one tree.
pub(super) struct Codec<V> {
    folder: Arc<Path>,
    tree: &'static str,
    schema_version: u16,
    records: PhantomData<fn() -> V>,
}

impl<V> Clone for Codec<V> {
    fn clone(&self) -> Self {
        Self {
            folder: Arc::clone(&self.folder),
            ..*self
        }
    }
}

impl<V: Serialize + DeserializeOwned> Codec<V> {
    /// `folder` is the data folder, for error messages.
    pub(super) fn new(folder: &Path, tree: &'static str, schema_version: u16) -> Self {
        Self {
            folder: folder.into(),
            tree,
            schema_version,
            records: PhantomData,
        }
    }

    /// For copies of the records in another tree.
    pub(super) fn in_tree(self, tree: &'static str) -> Self {
        Self { tree, ..self }
    }

    pub(super) fn tree(&self) -> &'static str {
        self.tree
    }

    /// The schema version that this program writes.
    pub(super) fn schema_version(&self) -> u16 {
        self.schema_version
    }

    /// The record of a value.
    pub(super) fn encode(&self, key: &str, value: &V) -> Result<Vec<u8>, StoreError> {
        self.refuse_above("the key", key, key.len(), KEY_BYTES_MAX)?;
        let payload =
            serde_json::to_vec(value).map_err(|error| self.misshapen(key, self.schema_version, &error))?;
        self.refuse_above("the record", key, HEADER_BYTES + payload.len(), RECORD_BYTES_MAX)?;
        Ok(envelope::seal(
            self.place(key.as_bytes()),
            self.schema_version,
            &payload,
        ))
    }

    /// The value of a record. The type of a tree also reads its earlier schema versions.
    pub(super) fn decode(&self, key: &str, record: &[u8]) -> Result<V, StoreError> {
        let opened = envelope::open(self.place(key.as_bytes()), record)
            .map_err(|error| self.corrupt(key, error.to_string()))?;
        if opened.schema > self.schema_version {
            return Err(StoreError::SchemaTooNew {
                tree: self.tree.to_owned(),
                key: key.to_owned(),
                found: opened.schema,
                known: self.schema_version,
            });
        }
        serde_json::from_slice(opened.payload).map_err(|error| self.misshapen(key, opened.schema, &error))
    }

    /// A key as text.
    pub(super) fn key_text(&self, key: &[u8]) -> Result<String, StoreError> {
        let text = std::str::from_utf8(key).map(str::to_owned);
        text.map_err(|_| self.corrupt(&String::from_utf8_lossy(key), "its key is not UTF-8".to_owned()))
    }

    /// Refuses to overwrite a record that cannot be read.
    pub(super) fn refuse_overwrite(&self, key: &str, record: &[u8]) -> Result<(), StoreError> {
        let Err(error) = self.decode(key, record) else {
            return Ok(());
        };
        match error.record_problem() {
            Some(reason) => Err(StoreError::Protected {
                tree: self.tree.to_owned(),
                key: key.to_owned(),
                reason,
            }),
            None => Err(error),
        }
    }

    pub(super) fn refuse_above(
        &self,
        what: &'static str,
        key: &str,
        bytes: usize,
        bytes_max: usize,
    ) -> Result<(), StoreError> {
        if bytes <= bytes_max {
            return Ok(());
        }
        let key = key.chars().take(80).collect();
        Err(StoreError::TooLarge {
            what,
            tree: self.tree.to_owned(),
            key,
            bytes,
            bytes_max,
        })
    }

    pub(super) fn failed(&self, error: &EngineError) -> StoreError {
        StoreError::engine(&self.folder, error)
    }

    fn place<'a>(&self, key: &'a [u8]) -> RecordAddress<'a> {
        RecordAddress { tree: self.tree, key }
    }

    fn corrupt(&self, key: &str, reason: String) -> StoreError {
        StoreError::Corrupt {
            folder: self.folder.to_path_buf(),
            tree: self.tree.to_owned(),
            key: key.to_owned(),
            reason,
        }
    }

    fn misshapen(&self, key: &str, schema: u16, error: &serde_json::Error) -> StoreError {
        StoreError::Shape {
            tree: self.tree.to_owned(),
            key: key.to_owned(),
            schema,
            reason: error.to_string(),
        }
    }
}
