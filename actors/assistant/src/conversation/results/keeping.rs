//! Results that a step cannot hold.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::{Value, json};
use troupe_protocol::conversation::{ResultTable, ToolCall};
use troupe_protocol::id::ConversationId;

use crate::conversation::state::RESULT_BYTES_MAX;
use crate::conversation::storage::contents::{ContentName, Contents, PreparedContent};
use crate::conversation::thinking::{Reading, ResultId};
use crate::conversation::work::stored;

/// Large results and pictures that one turn keeps, on every node.
const KEPT_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Keeps the result of one call.
pub(in crate::conversation) struct Keeping {
    pub contents: Contents,
    pub conversation: ConversationId,
    pub id: ResultId,
    /// What the turn has kept so far.
    pub kept_bytes: Arc<AtomicUsize>,
}

impl Keeping {
    /// The content, if the step cannot hold the result or if it has pictures; and the result as a table, if it has rows.
    pub async fn keep(self, result: &Value) -> (Option<PreparedContent>, Option<ResultTable>) {
        if !Reading::has_pictures(result) && result.to_string().len() <= RESULT_BYTES_MAX {
            return (None, None);
        }
        let reading = Reading::of(result).await;
        if self.kept_bytes.fetch_add(reading.bytes(), Ordering::Relaxed) > KEPT_BYTES_MAX {
            return (None, None);
        }
        let key = Contents::key(self.conversation, self.id.turn, ContentName::Result(self.id.call));
        (stored(&self.contents, key, &reading).await, None)
    }
}

/// The call with its whole result, for a script.
pub(in crate::conversation) fn with_whole_result(
    contents: &Contents,
    conversation: ConversationId,
    id: ResultId,
    mut call: ToolCall,
) -> ToolCall {
    let key = Contents::key(conversation, id.turn, ContentName::Result(id.call));
    if let Some(Reading { text, .. }) = contents.get(&key) {
        call.result = Some(json!({ "content": [{ "type": "text", "text": text }], "isError": call.failed }));
    }
    call
}
