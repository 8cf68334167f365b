//! A question in progress, for chats and realtime sessions.

use std::time::Duration;

use tokio::time::{Instant, timeout_at};
use troupe_conversation::{ConversationError, NewTurn, TurnPosition, TurnStream};
use troupe_documents::{NewDocument, UploadMode};
use troupe_edge::audited::AuditScope;
use troupe_protocol::{
    access::Principal,
    conversation::{ConversationEvent, Turn, TurnStatus},
    document::{ATTACHMENTS_MAX, Attachment, CollectionName, DocumentId},
    error::Code,
    id::{ConversationId, TurnId},
    openai::{content::SentFile, question::ChatQuestion},
};

use super::{
    error::{HandlerResult, OpenAiRefusal},
    models, thread,
};
use crate::state::OpenAiState;

/// What a question continues, and whether its answer is kept for clients that name it later.
#[derive(Debug, Clone, Copy, Default)]
pub struct Continuation {
    /// The previous turn. Without one, the earlier messages identify the conversation.
    pub after: Option<TurnPosition>,
    /// Whether the turn can be read later.
    pub is_stored: bool,
    /// The conversation of a realtime session.
    pub conversation: Option<ConversationId>,
    /// Whether the answer is read aloud.
    pub is_spoken: bool,
    pub interrupts_answer: bool,
}

/// A turn in progress. Dropping it before its end cancels the turn.
pub struct RunningTurn {
    stream: TurnStream,
    turn_id: TurnId,
    model: String,
    said: ChatQuestion,
    /// The files of this question.
    file_ids: Vec<DocumentId>,
    continuation: Continuation,
    until: Instant,
    principal: Principal,
    state: OpenAiState,
}

impl RunningTurn {
    /// Asks the question in the conversation that the earlier messages identify, else in a new one.
    pub async fn begin(
        state: &OpenAiState,
        principal: &Principal,
        model: &str,
        said: ChatQuestion,
    ) -> HandlerResult<Self> {
        Self::begin_after(state, principal, model, said, Continuation::default()).await
    }

    /// As [`begin`](Self::begin), after a given turn.
    pub async fn begin_after(
        state: &OpenAiState,
        principal: &Principal,
        model: &str,
        mut said: ChatQuestion,
        continuation: Continuation,
    ) -> HandlerResult<Self> {
        let selected = models::select(state, model)?;
        let text = said.question.clone();
        let instructions = std::mem::take(&mut said.instructions);
        let attachments = attached(state, std::mem::take(&mut said.files), principal).await?;
        let file_ids = attachments.iter().map(|attachment| attachment.id).collect();
        let mut earlier_files = std::mem::take(&mut said.earlier_files);
        earlier_files.drain(..(earlier_files.len() + attachments.len()).saturating_sub(ATTACHMENTS_MAX));
        let mut earlier_attachments = Vec::new();
        for file in earlier_files {
            // A file that is refused must not end the chat.
            earlier_attachments.extend(attached(state, vec![file], principal).await.unwrap_or_default());
        }
        let new = NewTurn {
            text,
            instructions: Some(instructions).filter(|text| !text.is_empty()),
            attachments,
            earlier_attachments,
            history: said.before.clone(),
            model: selected.language_model,
            scope: selected.scope,
            thread: thread::before(model, &said),
            conversation: continuation.conversation,
            is_spoken: continuation.is_spoken,
            interrupts_answer: continuation.interrupts_answer,
        };
        let until = Instant::now() + state.config.conversation.turn_timeout_ms.millis();
        let Continuation { after, is_stored, .. } = continuation;
        let begun = match after {
            Some(after) => {
                state
                    .conversations
                    .turns()
                    .begin_after(after, new, principal)
                    .await
            }
            None if is_stored => state.conversations.ephemeral().begin_stored(new, principal).await,
            None => state.conversations.ephemeral().begin(new, principal).await,
        };
        let stream = begun.map_err(|error| not_begun(&error))?;
        let turn_id = stream.turn_id().ok_or_else(|| {
            let detail = "an internal error interrupted the question; ask the question again";
            OpenAiRefusal::new(Code::Internal, detail)
        })?;
        Ok(Self {
            stream,
            turn_id,
            model: model.to_owned(),
            said,
            file_ids,
            continuation,
            until,
            principal: principal.clone(),
            state: state.clone(),
        })
    }

    /// The conversation.
    pub fn conversation_id(&self) -> ConversationId {
        self.stream.conversation_id()
    }

    /// The turn.
    pub fn turn_id(&self) -> TurnId {
        self.turn_id
    }

    /// Has the turn end as soon as no call runs that may change something.
    pub async fn interrupt(&self) {
        let interrupted = self
            .state
            .conversations
            .interrupt(self.conversation_id(), &self.principal);
        if let Err(error) = interrupted.await {
            tracing::warn!(%error, "cannot interrupt a turn; the next question waits for its end");
        }
    }

    /// The next event. Cancel-safe.
    pub async fn next(&mut self) -> HandlerResult<ConversationEvent> {
        let limit = self.state.config.conversation.turn_timeout_ms.millis();
        tokio::select! {
            () = self.state.stopping.cancelled() => {
                let detail = "the node is stopping and cancelled this question; ask the question again";
                Err(OpenAiRefusal::new(Code::ShuttingDown, detail))
            }
            () = withdrawn(&self.state, &self.principal) => {
                let detail = "the question was cancelled, because the API key or its user no longer has access";
                Err(OpenAiRefusal::new(Code::Unauthenticated, detail))
            }
            event = next_in_time(&mut self.stream, &mut self.until, limit) => match event {
                Some(event) => Ok(self.with_notes_on_files(event?)),
                None => {
                    let limit_ms = limit.as_millis();
                    let detail = format!("no answer within {limit_ms} ms (conversation.turn_timeout_ms); \
                        the question was cancelled");
                    Err(OpenAiRefusal::new(Code::DeadlineExceeded, detail))
                }
            },
        }
    }

    /// Ends the answer with how its text files were read. These clients show nothing else about a file.
    fn with_notes_on_files(&self, mut event: ConversationEvent) -> ConversationEvent {
        if let ConversationEvent::TurnEnded { turn } = &mut event
            && !self.file_ids.is_empty()
        {
            for (name, note) in self
                .state
                .documents
                .notes_on_text_files(&self.file_ids, &self.principal)
            {
                if !turn.answer.contains(&note) {
                    turn.answer.push_str(&format!("\n\n(Note on {name}: {note})"));
                }
            }
        }
        event
    }

    /// Lets the next question continue from this answer, before a client can ask it.
    pub async fn ended(&self, turn: &Turn) -> HandlerResult<()> {
        if turn.status == TurnStatus::Cancelled {
            return Err(OpenAiRefusal::new(
                Code::CallCancelled,
                "the question was cancelled",
            ));
        }
        if self.continuation.after.is_some() {
            return Ok(()); // the client names this turn with its next question
        }
        let thread = thread::after(&self.model, &self.said, &turn.answer);
        if let Err(error) = self.stream.keep_as(thread).await {
            tracing::warn!(%error, "cannot save the thread of a chat; its next question starts a new conversation");
        }
        Ok(())
    }

    /// The complete turn.
    pub async fn until_ended(&mut self) -> HandlerResult<Turn> {
        loop {
            if let ConversationEvent::TurnEnded { turn } = self.next().await? {
                self.ended(&turn).await?;
                return Ok(turn);
            }
        }
    }
}

/// The next event, or nothing once the time is over. A turn with a long call gets the time again.
async fn next_in_time(
    stream: &mut TurnStream,
    until: &mut Instant,
    limit: Duration,
) -> Option<Result<ConversationEvent, ConversationError>> {
    loop {
        match timeout_at(*until, stream.next()).await {
            Err(_) if stream.has_long_calls() => *until += limit,
            event => return event.ok(),
        }
    }
}

/// Completes when the key of the principal is revoked, or its user is deactivated.
async fn withdrawn(state: &OpenAiState, principal: &Principal) {
    let policy = state.access.policy();
    let mut changes = policy.changes();
    let _ = changes.wait_for(|_| !policy.load().is_known(principal)).await;
}

/// Stores the files of a question for a day, as documents of the caller. Equal files are stored once.
async fn attached(
    state: &OpenAiState,
    files: Vec<SentFile>,
    principal: &Principal,
) -> HandlerResult<Vec<Attachment>> {
    if files.len() > ATTACHMENTS_MAX {
        let reason = format!(
            "must have at most {ATTACHMENTS_MAX} images and files in the question, not {}",
            files.len()
        );
        return Err(OpenAiRefusal::at("messages", reason));
    }
    let mut ids = Vec::with_capacity(files.len());
    for file in files {
        let new = NewDocument {
            name: file.name,
            media_type: file.media_type,
            encoding: None,
            path: None,
            collection: CollectionName::default(),
            file: file.bytes.into(),
            mode: UploadMode::AttachBriefly,
        };
        let audited = AuditScope::begin(&state.audit_log, principal, "document.add", &new.name);
        let added = state.documents.writer().add(new, principal).await;
        audited.ended(&added);
        ids.push(added?.id);
    }
    Ok(state.documents.attachments(&ids, principal).await?)
}

/// Whether the turn has started is unknown, unless the request was rejected because of load.
fn not_begun(error: &ConversationError) -> OpenAiRefusal {
    let refusal = OpenAiRefusal::new(error.code(), error.to_string());
    if error.code().is_for_load() {
        refusal
    } else {
        refusal.after_beginning()
    }
}
