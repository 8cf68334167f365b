//! Stored records that a node cannot read.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

/// The nodes that store a tree of records.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, ToSchema, strum::Display,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum TreeScope {
    /// All nodes store the same records.
    Replicated,
    /// Each node stores its own records.
    Local,
}

/// A stored record that the node cannot read. The node skips the record and does not overwrite it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UnreadableRecord {
    /// Name of the tree that contains the record.
    pub tree: String,
    /// Key of the record.
    pub key: String,
    /// Nodes that store the tree.
    pub scope: TreeScope,
    /// Reason why the node cannot read the record.
    pub reason: String,
}

/// An unreadable record with its content.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ExportedRecord {
    /// The record.
    #[serde(flatten)]
    pub record: UnreadableRecord,
    /// Schema version of the record; absent if the header is damaged.
    pub schema_version: Option<u16>,
    /// Content of the record; absent if it is damaged.
    #[schema(value_type = Object)]
    pub value: Option<Value>,
    /// All bytes of the record in Base64, including the header.
    pub bytes_base64: String,
}
