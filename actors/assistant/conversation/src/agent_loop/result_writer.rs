//! Results that a step cannot hold.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use troupe_protocol::conversation::{ResultTable, ToolCall};
use troupe_protocol::error::Code;
use troupe_protocol::error::{Coded, Problem};
use troupe_protocol::id::ConversationId;
use troupe_runtime::blocking;
use troupe_store::StoreError;
use troupe_store::WriteError;

use crate::agent_loop::{ModelInput, ResultId};
use crate::state::{RESULT_BYTES_KEY, RESULT_BYTES_MAX};
use crate::storage::ContentUnavailable;
use crate::storage::contents::stored;
use crate::storage::contents::{ContentName, ContentStore, PreparedContent};
use troupe_tools::results::table::TableText;
use troupe_tools::results::{is_error, value_of};

/// Large results and pictures that one turn keeps.
const KEPT_BYTES_MAX: usize = 32 * 1024 * 1024;
/// A stored text without its result is cut if it is longer.
const TEXT_BYTES_MAX: usize = 4 * 1024 * 1024;
/// A single row is better read as text.
const TABLE_ROWS_MIN: usize = 2;

/// Release 0.3 stored only the reading. Beside a result, the reading is not used.
#[derive(Serialize, Deserialize)]
struct StoredResult {
    #[serde(flatten)]
    reading: ModelInput,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    result: Option<Value>,
}

/// What is stored of a result.
#[derive(Debug, PartialEq)]
pub enum ConversationResult {
    /// A `CallToolResult`.
    Whole(Value),
    /// The beginning of its text, which says that it is cut.
    Part(String),
}

impl ConversationResult {
    /// `of_step` is the result as its step has it.
    pub(crate) async fn load(
        contents: &ContentStore,
        conversation: ConversationId,
        id: ResultId,
        of_step: Value,
    ) -> Result<Self, ContentUnavailable> {
        let key = ContentStore::key(conversation, id.turn, ContentName::Result(id.call));
        Ok(Self::of(contents.load(key).await?, of_step))
    }

    fn of(stored: Option<StoredResult>, of_step: Value) -> Self {
        let reading = match stored {
            Some(StoredResult {
                result: Some(result), ..
            }) => return Self::Whole(result),
            _ if of_step["_meta"][RESULT_BYTES_KEY].is_null() => return Self::Whole(of_step),
            Some(stored) => stored.reading,
            None => return Self::Part(ModelInput::of_step(&of_step).text),
        };
        if reading.text.len() > TEXT_BYTES_MAX {
            return Self::Part(reading.text);
        }
        let mut content = vec![json!({ "type": "text", "text": reading.text })];
        for picture in reading.pictures {
            content.push(json!({ "type": "image", "mimeType": picture.media_type, "data": picture.data }));
        }
        Self::Whole(json!({ "content": content, "isError": is_error(&of_step) }))
    }

    /// # Errors
    /// When it is only a part.
    pub fn whole(self, name: &str) -> Result<Value, ResultError> {
        match self {
            Self::Whole(result) => Ok(result),
            Self::Part(_) => Err(ResultError::NotWhole(name.to_owned())),
        }
    }

    /// The text that a model reads. Blocks.
    pub fn into_text(self) -> String {
        match self {
            Self::Whole(result) => ModelInput::of_step(&result).text,
            Self::Part(text) => text,
        }
    }
}

/// Keeps the result of one call.
pub(crate) struct ResultWriter {
    pub contents: ContentStore,
    pub conversation: ConversationId,
    pub id: ResultId,
    /// What the turn has kept so far.
    pub kept_bytes: Arc<AtomicUsize>,
}

impl ResultWriter {
    /// The content, if the step cannot hold the result or if it has pictures; and the result as a table, if it has rows.
    pub async fn keep(self, result: &Value) -> (Option<PreparedContent>, Option<ResultTable>) {
        let id = self.id;
        if !ModelInput::has_pictures(result) && result.to_string().len() <= RESULT_BYTES_MAX {
            return (None, table_of(result, &value_of(result), id));
        }
        let result = result.clone();
        let prepared = blocking(move || {
            let value = value_of(&result);
            let table = table_of(&result, &value, id);
            let result = without_repetition(result, &value);
            let reading = ModelInput::default();
            let bytes = result.to_string().len();
            let result = Some(result);
            (StoredResult { reading, result }, bytes, table)
        });
        let Ok((result, bytes, table)) = prepared.await else {
            return (None, None);
        };
        if self.kept_bytes.fetch_add(bytes, Ordering::Relaxed) > KEPT_BYTES_MAX {
            return (None, None);
        }
        let key = ContentStore::key(self.conversation, id.turn, ContentName::Result(id.call));
        match stored(&self.contents, key, &result).await {
            Some(content) => (Some(content), table),
            None => (None, None),
        }
    }
}

fn table_of(result: &Value, value: &Value, id: ResultId) -> Option<ResultTable> {
    let rows = TableText::of(result, value)?.only_table()?.1.lines().count();
    (rows >= TABLE_ROWS_MIN).then(|| ResultTable {
        name: id.to_string(),
        rows: rows as u32,
    })
}

/// Removes the structured content if the blocks have the same value, as they do for most servers.
fn without_repetition(mut result: Value, value: &Value) -> Value {
    let structured = result.get_mut("structuredContent").map(Value::take);
    if let Some(structured) = structured
        && value_of(&result) != *value
    {
        result["structuredContent"] = structured;
    }
    result
}

/// The call with its whole result, for a script. A script never gets a part of a result.
pub(crate) async fn with_whole_result(
    contents: &ContentStore,
    conversation: ConversationId,
    id: ResultId,
    mut call: ToolCall,
) -> ToolCall {
    if let Some(of_step) = call.result.take() {
        let loaded = ConversationResult::load(contents, conversation, id, of_step).await;
        match loaded
            .map_err(ResultError::from)
            .and_then(|kept| kept.whole(&id.to_string()))
        {
            Ok(result) => call.result = Some(result),
            Err(error) => call.problem = Some(Problem::new(error.code(), error.to_string())),
        }
    }
    call
}

#[derive(Debug, thiserror::Error)]
pub enum ResultError {
    #[error(
        "result {0:?} does not exist, has expired or belongs to another caller; repeat the call only if it changes nothing"
    )]
    NotFound(String),
    #[error(
        "the call was made, but only the beginning of its result {0} is stored, so Troupe does not compute with it or export it. \
         Request less data at a time"
    )]
    NotWhole(String),
    #[error(transparent)]
    Content(#[from] ContentUnavailable),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error(transparent)]
    Panic(#[from] tokio::task::JoinError),
}

impl Coded for ResultError {
    fn code(&self) -> Code {
        match self {
            Self::NotFound(_) | Self::NotWhole(_) => Code::NotFound,
            Self::Content(error) => error.code(),
            Self::Store(error) => error.code(),
            Self::Write(error) => error.code(),
            Self::Panic(_) => Code::Internal,
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::agent_loop::truncate;

    #[test]
    fn a_part_never_passes_for_the_whole() {
        let of_step =
            json!({ "content": [{ "type": "text", "text": "a,b" }], "_meta": { RESULT_BYTES_KEY: 99_999 } });
        let kept = |text: Option<&str>| {
            let stored = text.map(|text| serde_json::from_value(json!({ "text": text })).unwrap());
            ConversationResult::of(stored, of_step.clone())
        };
        assert_eq!(value_of(&kept(Some("[1]")).whole("r").unwrap()), json!([1]));
        let cut = truncate(&"a".repeat(TEXT_BYTES_MAX + 1), TEXT_BYTES_MAX);
        assert!(kept(Some(&cut)).whole("r").is_err() && kept(None).whole("r").is_err());
        assert!(kept(None).into_text().contains("was not kept"));
    }

    #[test]
    fn structured_content_is_kept_only_if_it_says_more() {
        for (structured, is_kept) in [(json!({ "content": "a,b" }), false), (json!({ "id": 7 }), true)] {
            let result =
                json!({ "content": [{ "type": "text", "text": "a,b" }], "structuredContent": structured });
            let kept = without_repetition(result.clone(), &value_of(&result));
            assert_eq!(value_of(&kept), value_of(&result));
            assert_eq!(kept["structuredContent"].is_object(), is_kept);
        }
    }
}
