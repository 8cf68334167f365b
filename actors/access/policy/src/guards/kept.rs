//! Results that are too large for a conversation: stored on the node, with a link for the client.
//!
//! The record of a kept result is replicated. Its content is on the node that made the call and on a [second one](super::copies);
//! all others fetch it from there. Only the caller can read the result, and only while the caller may still call the tool.

use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use serde_json::json;
use serde_json::value::RawValue;
use troupe_protocol::id::NodeId;
use troupe_protocol::jsonrpc::edit;
use troupe_protocol::mcp::{Era, code};
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_store::{BlobId, RecordBatch, Store, StoreError, WriteError};
use ulid::Ulid;

use super::storage::GuardTrees;

/// How the address of a kept result begins.
pub(crate) const KEPT_SCHEME: &str = "troupe-result://";
/// How long a kept result can be read. Files to which no document refers are removed after an hour.
const KEPT_FOR: Duration = Duration::from_secs(50 * 60);
/// How much of a result's text stays in the result.
const BEGINNING_CHARS: usize = 1_000;
/// Most kept results in the cluster; further ones are passed on whole.
const KEPT_MAX: usize = 10_000;
/// The most expired results that are removed when one is kept.
const REMOVED_AT_ONCE_MAX: usize = 16;
const WRITTEN_WITHIN: Duration = Duration::from_secs(8);

/// Fetches a file from another node, if that node has it.
pub type FetchBlob =
    dyn Fn(NodeId, BlobId, Deadline) -> BoxFuture<'static, Result<Option<Bytes>, String>> + Send + Sync;

/// The record of a kept result.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct KeptResult {
    /// A node that has the content: the one that made the call, until it leaves.
    pub node: NodeId,
    /// The node that copies the content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy: Option<NodeId>,
    pub blob: String,
    /// The identity of the caller.
    pub identity: String,
    pub server: ServerName,
    pub tool: String,
    pub expires_at: Timestamp,
}

impl KeptResult {
    /// Whether this node has the content, or is to copy it.
    pub(super) fn is_on(&self, node: NodeId) -> bool {
        self.node == node || self.copy == Some(node)
    }
}

/// A large result.
pub(super) struct LargeResult<'a> {
    pub node: NodeId,
    /// The node that is to have a copy.
    pub copy: Option<NodeId>,
    pub identity: String,
    pub server: &'a ServerName,
    pub tool: &'a str,
    pub result: &'a RawValue,
}

impl LargeResult<'_> {
    /// Stores the result. Returns the link that the client gets instead.
    ///
    /// # Errors
    /// When the result cannot be written.
    pub async fn keep(
        &self,
        store: &Store,
        trees: &GuardTrees,
        era: Era,
    ) -> Result<Box<RawValue>, WriteError> {
        let id = Ulid::generate().to_string();
        // The ID makes the file unique: the same content may be stored for another caller.
        let content = Bytes::from(format!("{id}\n{}", self.result.get()));
        let blob = store.blobs().put(content).await?;
        let now = Timestamp::from(jiff::Timestamp::now());
        let kept_ms = i64::try_from(KEPT_FOR.as_millis()).unwrap_or(i64::MAX);
        let kept = KeptResult {
            node: self.node,
            copy: self.copy,
            blob: blob.as_str().to_owned(),
            identity: self.identity.clone(),
            server: self.server.clone(),
            tool: self.tool.to_owned(),
            expires_at: Timestamp::from_unix_ms(now.unix_ms().saturating_add(kept_ms)),
        };
        let mut batch = RecordBatch::default();
        trees.kept.put_into(&mut batch, &id, &kept)?;
        for (id, over) in over(trees, now)? {
            trees.kept.remove_into(&mut batch, &id);
            if over.is_on(self.node)
                && let Ok(blob) = over.blob.parse::<BlobId>()
            {
                store.blobs().remove(&blob).await?;
            }
        }
        store
            .write_records(batch, Deadline::within(WRITTEN_WITHIN))
            .await?;
        Ok(self.link(&id, kept.expires_at, era))
    }

    /// The result with its beginning and a link in place of its content.
    fn link(&self, id: &str, expires_at: Timestamp, era: Era) -> Box<RawValue> {
        let bytes = self.result.get().len();
        let text = format!(
            "{}\n\n[The result is shortened. The linked resource contains all {bytes} bytes until {expires_at}.]",
            beginning(self.result)
        );
        let link = json!({
            "type": "resource_link",
            "uri": format!("{KEPT_SCHEME}{id}"),
            "name": format!("{}-result.json", self.tool),
            "mimeType": "application/json",
            "description": format!("The whole result of {}. Available until {expires_at}.", self.tool),
            "size": bytes,
        });
        let mut result = json!({ "content": [{ "type": "text", "text": text }, link] });
        if edit::member(self.result, "isError").is_some_and(|is_error| is_error.get() == "true") {
            result["isError"] = true.into();
        }
        if era == Era::Modern {
            result["resultType"] = "complete".into();
        }
        RawValue::from_string(result.to_string()).unwrap_or_else(|_| self.result.to_owned())
    }
}

/// Whether there is room for another result beside this many records. The next write removes expired records.
pub(super) fn has_room(trees: &GuardTrees, records: usize) -> bool {
    let now = jiff::Timestamp::now().into();
    records < KEPT_MAX || over(trees, now).is_ok_and(|over| !over.is_empty())
}

/// Some records that have expired. The oldest come first, and all are valid for the same time.
fn over(trees: &GuardTrees, now: Timestamp) -> Result<Vec<(String, KeptResult)>, StoreError> {
    let is_over = |record: &Result<(String, KeptResult), StoreError>| {
        record.as_ref().map_or(true, |(_, kept)| kept.expires_at <= now)
    };
    let records = trees.kept.scan_prefix("").take_while(is_over);
    records.take(REMOVED_AT_ONCE_MAX).collect()
}

/// The beginning of the texts in a result, or else of its structured content.
fn beginning(result: &RawValue) -> String {
    let content = edit::member(result, "content").map_or("[]", RawValue::get);
    let items: Vec<&RawValue> = serde_json::from_str(content).unwrap_or_default();
    let texts = items
        .into_iter()
        .filter_map(|item| edit::string_member(item, "text"));
    let mut beginning = String::new();
    for text in texts {
        if !beginning.is_empty() {
            beginning.push('\n');
        }
        let left = BEGINNING_CHARS.saturating_sub(beginning.chars().count());
        beginning.extend(text.chars().take(left));
        if left == 0 {
            break;
        }
    }
    match edit::member(result, "structuredContent") {
        Some(structured) if beginning.is_empty() => structured.get().chars().take(BEGINNING_CHARS).collect(),
        _ => beginning,
    }
}

/// The answer to `resources/read` for a kept result.
pub(super) fn contents(uri: &str, file: &[u8], era: Era) -> Option<Box<RawValue>> {
    let text = std::str::from_utf8(file).ok()?;
    let (_, text) = text.split_once('\n')?;
    let mut result = json!({ "contents": [{ "uri": uri, "mimeType": "application/json", "text": text }] });
    if era == Era::Modern {
        result["resultType"] = "complete".into();
    }
    RawValue::from_string(result.to_string()).ok()
}

/// The error for an address at which there is nothing to read.
pub(super) fn not_found(uri: &str) -> Box<RawValue> {
    let data = json!({ "uri": uri }).to_string();
    let message = "the result has expired or belongs to another caller; repeat the call";
    let error = edit::error_object(code::RESOURCE_NOT_FOUND, message, Some(&data));
    RawValue::from_string(error).unwrap_or_else(|_| RawValue::NULL.to_owned())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_link_has_the_beginning_of_the_result() {
        let text = "é".repeat(5_000);
        let result = json!({ "content": [{ "type": "text", "text": text }], "isError": true });
        let result = RawValue::from_string(result.to_string()).unwrap();
        let large = LargeResult {
            node: NodeId::from_ulid(Ulid(1)),
            copy: None,
            identity: "name:ana".into(),
            server: &ServerName::new("crm").unwrap(),
            tool: "export",
            result: &result,
        };
        let link = large.link("01X", Timestamp::default(), Era::Modern);
        let link: serde_json::Value = serde_json::from_str(link.get()).unwrap();
        let shown = link["content"][0]["text"].as_str().unwrap();
        assert_eq!(shown.matches('é').count(), BEGINNING_CHARS);
        assert_eq!(link["content"][1]["uri"], "troupe-result://01X");
        assert_eq!(link["isError"], true);
        assert_eq!(link["resultType"], "complete");
    }

    #[test]
    fn a_result_without_text_begins_with_its_structured_content() {
        let result = r#"{"content":[],"structuredContent":{"rows":[1]}}"#;
        assert_eq!(
            beginning(serde_json::from_str(result).unwrap()),
            r#"{"rows":[1]}"#
        );
    }

    #[tokio::test]
    async fn expired_results_make_room() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        let trees = GuardTrees::open(&store);
        assert!(has_room(&trees, 0) && !has_room(&trees, KEPT_MAX));
        let valid = jiff::Timestamp::now().as_millisecond() + 60_000;
        for (id, expires_ms, has_room_then) in [("01B", valid, false), ("01A", 0, true)] {
            let kept = KeptResult {
                node: NodeId::from_ulid(Ulid(1)),
                copy: None,
                blob: String::new(),
                identity: "name:ana".into(),
                server: ServerName::new("crm").unwrap(),
                tool: "export".into(),
                expires_at: Timestamp::from_unix_ms(expires_ms),
            };
            trees.kept.put(id, &kept).await.unwrap();
            assert_eq!(has_room(&trees, KEPT_MAX), has_room_then, "{id}");
        }
    }

    #[test]
    fn a_kept_result_is_read_as_it_was() {
        let read = contents("troupe-result://01X", b"01X\n{\"content\":[]}", Era::Legacy).unwrap();
        let read: serde_json::Value = serde_json::from_str(read.get()).unwrap();
        assert_eq!(read["contents"][0]["text"], "{\"content\":[]}");
    }
}
