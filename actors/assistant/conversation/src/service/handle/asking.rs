//! Asking a question and waiting for its answer.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::broadcast;
use troupe_protocol::access::Principal;
use troupe_protocol::conversation::{AskAnswer, ConversationEvent, Scope, Turn, TurnStatus, UserInput};
use troupe_protocol::document::DocumentId;
use troupe_protocol::id::{ConversationId, TurnId};

use super::ConversationsHandle;
use super::long_message::question_in;
use crate::error::ConversationError;
use crate::messages::MessageDetails;
use crate::storage::record::EphemeralConversation;
use troupe_runtime::Deadline;

/// Example questions for a new conversation.
const EXAMPLES_MAX: usize = 4;
/// How long finding example questions, or those that may come next, may take.
const EXAMPLES_TIMEOUT: Duration = Duration::from_secs(5);

impl ConversationsHandle {
    /// Asks a question without documents and waits for the answer.
    ///
    /// # Errors
    /// As [`ask_about`](Self::ask_about).
    pub async fn ask(
        &self,
        text: &str,
        conversation_id: Option<ConversationId>,
        principal: &Principal,
        deadline: Deadline,
    ) -> Result<AskAnswer, ConversationError> {
        self.ask_about(
            text,
            MessageDetails::default(),
            conversation_id,
            principal,
            deadline,
        )
        .await
    }

    /// Asks a question with these details and waits for the answer. Without a conversation, it opens one that expires a day
    /// after its last turn. The conversation keeps a chosen `model`.
    ///
    /// # Errors
    /// When the conversation cannot be opened, as [`say`](Self::say), and when the answer is late; the turn continues in that case.
    pub async fn ask_about(
        &self,
        text: &str,
        details: MessageDetails,
        conversation_id: Option<ConversationId>,
        principal: &Principal,
        deadline: Deadline,
    ) -> Result<AskAnswer, ConversationError> {
        let model = details.model.clone();
        self.preferences().check_model(model.as_deref())?;
        let id = match conversation_id {
            Some(id) => id,
            None => {
                question_in(text)?;
                let single_question = EphemeralConversation::stored();
                self.open_expiring(single_question, principal).await?
            }
        };
        self.check_owner(id, principal).await?;
        if model.is_some() && model != self.preferences().model_of(id) {
            self.preferences().use_model(id, model, principal).await?;
        }
        let mut events = self.subscribe(id, principal)?;
        let input = UserInput {
            text: text.to_owned(),
        };
        let turn_id = self.say_with(id, input, details, principal).await?;
        let ended = async {
            loop {
                match events.recv().await.map(Arc::unwrap_or_clone) {
                    Ok(ConversationEvent::TurnEnded { turn }) if turn.id == turn_id => return Ok(turn),
                    Ok(ConversationEvent::Deleted) => return Err(ConversationError::Deleted(id)),
                    Ok(_) => {}
                    // The missed events may include the end of the turn.
                    Err(broadcast::error::RecvError::Lagged(_)) => {
                        if let Some(turn) = self.ended_turn(id, turn_id, principal).await? {
                            return Ok(turn);
                        }
                    }
                    Err(broadcast::error::RecvError::Closed) => return Err(ConversationError::Deleted(id)),
                }
            }
        };
        let turn = tokio::time::timeout_at(deadline.instant(), ended)
            .await
            .map_err(|_| ConversationError::DeadlineExceeded(id))??;
        Ok(AskAnswer {
            conversation_id: id,
            turn,
        })
    }

    /// Questions that work with the tools which the principal may use now.
    pub async fn examples(&self, principal: &Principal) -> Vec<String> {
        let mut examples = self.follow_ups(&[], &Scope::All, principal).await;
        examples.truncate(EXAMPLES_MAX);
        examples
    }

    /// Questions that may follow these, the latest last, and that work with the tools of this scope.
    pub async fn follow_ups(
        &self,
        questions: &[String],
        scope: &Scope,
        principal: &Principal,
    ) -> Vec<String> {
        let tools = self
            .shared
            .tools(scope, principal, Deadline::within(EXAMPLES_TIMEOUT))
            .await
            .without_denied();
        self.shared
            .services
            .phrasebook
            .suggestions(questions, &tools)
            .await
    }

    /// The phrasebook's answer from the tables of these documents, with its confidence.
    pub async fn figure(
        &self,
        question: &str,
        documents: &[DocumentId],
        principal: &Principal,
        deadline: Deadline,
    ) -> Option<(String, f32)> {
        let tools = self
            .shared
            .tools(&Scope::All, principal, deadline)
            .await
            .counted();
        let ending = self
            .shared
            .services
            .phrasebook
            .figure(question, documents, &tools)
            .await?;
        (ending.status == TurnStatus::Answered).then_some((ending.text, ending.confidence))
    }

    pub(crate) async fn ended_turn(
        &self,
        id: ConversationId,
        turn_id: TurnId,
        principal: &Principal,
    ) -> Result<Option<Turn>, ConversationError> {
        let conversation = self.get(id, principal).await?;
        Ok(conversation
            .history
            .into_iter()
            .find(|turn| turn.id == turn_id && turn.status.is_final()))
    }
}
