//! The results of calls, which are most of a turn's bytes. A stored step has a stub in place of a result that is in a blob, so that lists
//! and searches read nothing from other nodes.

use std::borrow::Cow;

use futures::future::join_all;
use futures::stream::{self, StreamExt};
use serde_json::{Value, json};
use troupe_protocol::event::{FlowEvent, FlowStep};
use troupe_tools::results::is_error;

use super::blobs::ContentUnavailable;
use super::contents::{ContentName, ContentStore, INLINE_BYTES_MAX, PreparedContent, READS_AT_ONCE};
use crate::state::RESULT_BYTES_KEY;

/// The key of a step's result, and the result.
fn result_of(event: &mut FlowEvent) -> Option<(String, &mut Value)> {
    let FlowStep::McpResponseReady { call, result, .. } = &mut event.step else {
        return None;
    };
    let name = ContentName::StepResult(*call);
    Some((
        ContentStore::key(event.conversation_id, event.turn_id, name),
        result,
    ))
}

impl ContentStore {
    /// The steps as they are stored, and the references that belong into the same write.
    pub(crate) async fn extract_results<'a>(
        &self,
        steps: &'a [FlowEvent],
    ) -> (Cow<'a, [FlowEvent]>, Vec<PreparedContent>) {
        let has_result = |event: &FlowEvent| matches!(event.step, FlowStep::McpResponseReady { .. });
        if !steps.iter().any(has_result) {
            return (Cow::Borrowed(steps), Vec::new());
        }
        let mut steps = steps.to_vec();
        let mut extractions = Vec::new();
        for (key, result) in steps.iter_mut().filter_map(result_of) {
            let text = result.to_string();
            if text.len() > INLINE_BYTES_MAX {
                extractions.push(async move {
                    let bytes = text.len();
                    let reference = self.blobs.store(text.into()).await?;
                    *result = stub(result, bytes);
                    Some(PreparedContent::of_blob(key, reference))
                });
            }
        }
        let references = join_all(extractions).await.into_iter().flatten().collect();
        (Cow::Owned(steps), references)
    }

    /// Replaces the stubs in stored steps by their results.
    ///
    /// # Errors
    /// When a stub stays. The other results are inserted.
    pub(crate) async fn insert_results(&self, steps: &mut [FlowEvent]) -> Result<(), ContentUnavailable> {
        let mut insertions = Vec::new();
        for (key, result) in steps.iter_mut().filter_map(result_of) {
            // Only the reference says that this is a stub: a server can return anything.
            if let Some(reference) = self.blobs.reference(&key)? {
                insertions.push(async move {
                    *result = self.blobs.read(&reference).await?;
                    Ok(())
                });
            }
        }
        let inserted: Vec<_> = stream::iter(insertions)
            .buffer_unordered(READS_AT_ONCE)
            .collect()
            .await;
        inserted.into_iter().collect()
    }
}

/// What a person sees while the result cannot be read. It is marked as an excerpt, so that nothing computes with it.
fn stub(result: &Value, bytes: usize) -> Value {
    json!({
        "content": [{ "type": "text", "text": "[Error: this result is on nodes that cannot be reached.]" }],
        "isError": is_error(result),
        "_meta": { RESULT_BYTES_KEY: bytes },
    })
}
