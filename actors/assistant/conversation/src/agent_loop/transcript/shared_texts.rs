//! A model mostly reads a result as its step has stored it, so a page leaves that text out. It refers only to results of its own turn: they
//! are written before the page or with it, and removed together with it.

use futures::TryStreamExt;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use troupe_protocol::conversation::Turn;
use troupe_protocol::id::{ConversationId, TurnId};

use super::{TranscriptEntry, TranscriptPage};
use crate::storage::ContentUnavailable;
use crate::storage::contents::{ContentName, ContentStore};

/// A shorter text is not worth the read of a further blob.
const SHARED_BYTES_MIN: usize = 1024;

/// The text of an entry lacks its first so many bytes, which are those of a call's result.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct SharedText {
    entry: usize,
    turn: TurnId,
    call: u32,
    bytes: usize,
}

fn first_text(result: &Value) -> Option<&str> {
    result["content"][0]["text"].as_str()
}

fn common_bytes(text: &str, other: &str) -> usize {
    let equal = text.bytes().zip(other.bytes()).take_while(|(a, b)| a == b);
    text.floor_char_boundary(equal.count())
}

impl TranscriptPage {
    /// Leaves out the texts that the steps of its turn have in blobs.
    pub(crate) fn share_texts(&mut self, contents: &ContentStore, id: ConversationId, turn: &Turn) {
        let mut texts = Vec::new();
        for (number, call) in (0..).zip(&turn.calls) {
            if let Some(text) = call.result.as_ref().and_then(first_text)
                && text.len() >= SHARED_BYTES_MIN
                && contents.is_in_blob(&ContentStore::key(id, turn.id, ContentName::StepResult(number)))
            {
                texts.push((number, text));
            }
        }
        self.leave_out(turn.id, &texts);
    }

    fn leave_out(&mut self, turn: TurnId, texts: &[(u32, &str)]) {
        for (place, entry) in self.entries.iter_mut().enumerate() {
            let TranscriptEntry::Result { reading, .. } = entry else {
                continue;
            };
            let common = texts
                .iter()
                .map(|(call, text)| (common_bytes(&reading.text, text), *call));
            if let Some((bytes @ SHARED_BYTES_MIN.., call)) = common.max() {
                reading.text.drain(..bytes);
                self.shared.push(SharedText {
                    entry: place,
                    turn,
                    call,
                    bytes,
                });
            }
        }
    }

    fn put_back(&mut self, shared: &SharedText, result: &Value) -> Option<()> {
        let TranscriptEntry::Result { reading, .. } = self.entries.get_mut(shared.entry)? else {
            return None;
        };
        reading
            .text
            .insert_str(0, first_text(result)?.get(..shared.bytes)?);
        Some(())
    }
}

/// Makes the pages whole.
pub(super) async fn restore(
    pages: &mut [TranscriptPage],
    contents: &ContentStore,
    id: ConversationId,
) -> Result<(), ContentUnavailable> {
    let key = |shared: &SharedText| ContentStore::key(id, shared.turn, ContentName::StepResult(shared.call));
    let keys = pages.iter().flat_map(|page| &page.shared).map(key).collect();
    let mut results = contents.load_all::<Value>(keys);
    for page in pages {
        for shared in std::mem::take(&mut page.shared) {
            let result = results.try_next().await?.flatten().ok_or(ContentUnavailable)?;
            page.put_back(&shared, &result).ok_or(ContentUnavailable)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;
    use crate::agent_loop::ModelInput;

    /// Pages are stored: a later release has to read this one.
    #[test]
    fn a_page_keeps_only_what_its_results_lack() {
        let common = "ä".repeat(SHARED_BYTES_MIN);
        let text = format!("{common}ö[result]");
        let reading = ModelInput {
            text,
            pictures: Vec::new(),
        };
        let whole = TranscriptPage {
            entries: vec![TranscriptEntry::Result {
                reading,
                is_error: false,
            }],
            ..TranscriptPage::default()
        };
        // Its next letter has the same first byte.
        let stored = format!("{common}ü");
        let mut page = whole.clone();
        let turn = "01MADG79WQXVGB229PDVSYM3CG".parse().unwrap();
        page.leave_out(turn, &[(0, "another"), (1, &stored)]);
        let expected = concat!(
            r#"{"restarts":false,"entries":[{"result":{"reading":{"text":"ö[result]"},"is_error":false}}],"tools":null,"#,
            r#""position":null,"shared":[{"entry":0,"turn":"01MADG79WQXVGB229PDVSYM3CG","call":1,"bytes":2048}]}"#
        );
        assert_eq!(serde_json::to_string(&page).unwrap(), expected);
        let shared = page.shared.remove(0);
        assert_eq!(
            page.put_back(&shared, &json!({ "content": [{ "text": "short" }] })),
            None
        );
        page.put_back(&shared, &json!({ "content": [{ "text": stored }] }))
            .unwrap();
        assert_eq!(page, whole);
    }
}
