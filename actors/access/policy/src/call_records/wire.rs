//! Messages between nodes about call records. Pinned, because nodes of two releases run side by side. Records are sent as lines of
//! their files.

use serde::{Deserialize, Serialize};
use troupe_protocol::id::NodeId;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RecordsRequest {
    /// Keep a copy of these lines.
    Keep {
        node: NodeId,
        /// The id of the first record.
        first: String,
        lines: String,
    },
    /// A page of a `CallRecordQuery` in JSON.
    Find {
        query: String,
    },
    /// Keep a copy of this journal of notes, in JSON.
    KeepSheet {
        #[serde(rename = "sheet")]
        journal: String,
    },
    /// The generation of the node, and the heads of all journals that it has.
    ListSheets,
    ReadSheet {
        id: String,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RecordsResponse {
    Kept,
    /// A `CallRecordPage` in JSON.
    Found {
        page: String,
    },
    /// The answer to `ListSheets` or `ReadSheet`.
    Sheets {
        json: String,
    },
}

#[cfg(test)]
mod tests {
    use super::*;
    use troupe_cluster::pinned::Pinned;

    #[test]
    fn messages_are_pinned() {
        Pinned::new("call_records")
            .with::<RecordsRequest>("question")
            .with::<RecordsResponse>("answer")
            .check();
    }
}
