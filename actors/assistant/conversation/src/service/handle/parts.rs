//! The parts of [`ConversationsHandle`], one for each job.

use super::ConversationsHandle;
use crate::service::ephemeral::EphemeralConversations;
use crate::service::handle::choosing::ChatPreferences;
use crate::service::history::TranscriptWriter;
use crate::service::live::LocalActors;
use crate::service::placed::RequestDispatcher;
use crate::service::results::ResultLookup;
use crate::service::searching::ConversationSearcher;
use crate::service::turns_by_id::TurnsById;

impl ConversationsHandle {
    pub fn ephemeral(&self) -> EphemeralConversations<'_> {
        EphemeralConversations { conversations: self }
    }

    pub(crate) fn transcripts(&self) -> TranscriptWriter<'_> {
        TranscriptWriter { shared: &self.shared }
    }

    pub fn turns(&self) -> TurnsById<'_> {
        TurnsById { conversations: self }
    }

    pub fn results(&self) -> ResultLookup<'_> {
        ResultLookup { conversations: self }
    }

    pub fn searcher(&self) -> ConversationSearcher<'_> {
        ConversationSearcher { conversations: self }
    }

    pub fn local_actors(&self) -> LocalActors<'_> {
        LocalActors { conversations: self }
    }

    pub(crate) fn dispatcher(&self) -> RequestDispatcher<'_> {
        RequestDispatcher { conversations: self }
    }

    pub fn preferences(&self) -> ChatPreferences<'_> {
        ChatPreferences { conversations: self }
    }
}
