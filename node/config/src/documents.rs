//! `[documents]`: uploaded files.

use serde::{Deserialize, Serialize};

use super::{Bounded, HOUR_MS, HttpUrl, KIB, MIB, MINUTE_MS, SECOND_MS};

/// `[documents]`
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct DocumentsConfig {
    pub file_bytes_max: Bounded<KIB, { 256 * MIB }>,
    /// Timeout of an upload.
    pub upload_timeout_ms: Bounded<SECOND_MS, HOUR_MS>,
    /// Memory for the indexes of documents; 0 for a share of the node's.
    pub index_bytes_max: Bounded<0, { 100 * MIB * MIB }>,
    /// gRPC address of a Qdrant server that holds the embeddings; empty: each node holds them in memory.
    pub qdrant_url: HttpUrl,
    pub qdrant_collection: String,
    /// File with the API key for Qdrant; empty: none.
    pub qdrant_key_file: String,
    /// Timeout of a search in Qdrant.
    pub qdrant_timeout_ms: Bounded<10, MINUTE_MS>,
}

impl Default for DocumentsConfig {
    fn default() -> Self {
        Self {
            file_bytes_max: const { Bounded::new(64 * MIB) },
            upload_timeout_ms: const { Bounded::new(10 * MINUTE_MS) },
            index_bytes_max: const { Bounded::new(0) },
            qdrant_url: HttpUrl::default(),
            qdrant_collection: "troupe_passages".to_owned(),
            qdrant_key_file: String::new(),
            qdrant_timeout_ms: const { Bounded::new(SECOND_MS) },
        }
    }
}
