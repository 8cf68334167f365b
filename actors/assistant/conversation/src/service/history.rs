//! Conversations that begin with a transcript: the messages that a client brings, or those of the conversation that they branch from.

use std::sync::Arc;

use troupe_protocol::access::EarlierRead;
use troupe_protocol::id::{ConversationId, TurnId};
use troupe_protocol::openai::question::Speaker;
use troupe_runtime::clock;
use troupe_store::WriteError;
use ulid::Ulid;

use super::context::ConversationContext;
use crate::agent_loop::{ModelInput, Transcript, TranscriptEntry, TranscriptReply};
use crate::calling::received::store_reads;
use crate::storage::contents::{ContentName, ContentStore};
use crate::{ConversationError, TurnPosition};

/// The newest messages that are kept of a client's history: more than any model reads.
const HISTORY_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Writes the transcript with which a conversation begins.
#[derive(Clone, Copy)]
pub(crate) struct TranscriptWriter<'a> {
    pub(crate) shared: &'a Arc<ConversationContext>,
}

impl TranscriptWriter<'_> {
    pub(crate) async fn begin_with_history(
        self,
        id: ConversationId,
        history: &[(Speaker, String)],
    ) -> Result<(), WriteError> {
        if !self.shared.services.router.language_models().is_any() {
            return Ok(());
        }
        let mut bytes = 0;
        let too_old = history.iter().rposition(|(_, text)| {
            bytes += text.len();
            bytes > HISTORY_BYTES_MAX
        });
        let entry = |(speaker, text): &(Speaker, String)| match (speaker, text.clone()) {
            (Speaker::User, text) => TranscriptEntry::Person(ModelInput {
                text,
                ..ModelInput::default()
            }),
            (Speaker::Assistant, text) => TranscriptEntry::Reply(TranscriptReply {
                text,
                ..TranscriptReply::default()
            }),
        };
        let entries = history[too_old.map_or(0, |place| place + 1)..].iter().map(entry);
        let left_out = too_old.map(|place| {
            (
                Speaker::User,
                format!("[The first {} messages are left out.]", place + 1),
            )
        });
        let entries = left_out.iter().map(entry).chain(entries);
        self.begin_with(id, Transcript::of(entries.collect())).await?;
        // An earlier answer may quote any server.
        if history
            .iter()
            .any(|(speaker, _)| matches!(speaker, Speaker::Assistant))
        {
            store_reads(
                &self.shared.trees.contents,
                id,
                vec![EarlierRead::unknown(clock::now())],
            )
            .await?;
        }
        Ok(())
    }

    /// Copies what a responder knows of a conversation up to this turn.
    pub(crate) async fn copy_transcript(
        self,
        from: TurnPosition,
        to: ConversationId,
    ) -> Result<(), ConversationError> {
        let contents = &self.shared.trees.contents;
        let memo_of = |id| ContentStore::key(id, from.turn_id, ContentName::Memo);
        if let Some(memo) = contents.get::<serde_json::Value>(&memo_of(from.conversation_id)) {
            contents.put(memo_of(to), &memo).await?;
        }
        let transcript =
            Transcript::load(contents, from.conversation_id, |turn| turn <= from.turn_id).await?;
        Ok(self.begin_with(to, transcript.copy()).await?)
    }

    async fn begin_with(self, id: ConversationId, transcript: Transcript) -> Result<(), WriteError> {
        if transcript.entries.is_empty() {
            return Ok(());
        }
        // Without its record, the page would never expire.
        self.shared.trees.ensure_stored(id).await?;
        // This page comes before those of all turns.
        let key = ContentStore::key(id, TurnId::from_ulid(Ulid::nil()), ContentName::Page(0));
        self.shared.trees.contents.put(key, &transcript.into_page()).await
    }
}
