//! Turns whose next step cannot be stored.
//!
//! If the step was certainly not written, the turn ends with the reason. Its end is stored as soon as possible, and before anything
//! else, so that a restarted actor does not continue the turn. If the step may have been written, the actor restarts and continues
//! from the stored steps.

use std::time::Duration;

use troupe_protocol::error::Problem;
use troupe_protocol::event::FlowEvent;
use troupe_runtime::Context;
use troupe_store::WriteError;

use super::StepLog;
use crate::ConversationMessage;
use crate::service::actor::ConversationActor;
use crate::storage::contents::PreparedContent;

/// The pause before the next attempt to store the end of a turn.
pub(crate) const WRITE_AGAIN_AFTER: Duration = Duration::from_secs(5);

/// The end of a turn that is not stored yet.
pub(crate) struct UnwrittenEnd {
    /// Which step of the turn the first is.
    number: usize,
    steps: Vec<FlowEvent>,
    contents: Vec<PreparedContent>,
}

impl StepLog {
    /// The next steps could not be stored.
    pub(crate) fn not_written(&mut self, error: WriteError, ctx: &Context<ConversationActor>) {
        tracing::error!(conversation = %self.id, %error, "cannot store a step of the conversation");
        let Some(turn_id) = self.current.as_ref().map(|current| current.turn_id) else {
            return;
        };
        let has_begun = self.steps_stored() > self.state.steps_before_pause();
        match error {
            WriteError::Conflict(_) => self.is_overtaken = true,
            WriteError::OutcomeUnknown => {
                self.is_overtaken = true;
                self.refusal = (!has_begun).then_some(error);
            }
            error if has_begun => self.give_up(&error, ctx),
            error => {
                self.state.unsaid(turn_id);
                self.end_current();
                self.refusal = Some(error);
            }
        }
        self.held.release();
    }

    fn give_up(&mut self, error: &WriteError, ctx: &Context<ConversationActor>) {
        if let Some(current) = &self.current {
            self.state.heard(current.streamed.lock().clone());
        }
        let step = self.state.given_up(Problem::from(error));
        let Some(event) = step.and_then(|step| self.event(step)) else {
            return;
        };
        self.unwritten = Some(UnwrittenEnd {
            number: self.steps_stored(),
            steps: self.held.steps.iter().chain([&event]).cloned().collect(),
            contents: self.held.contents.clone(),
        });
        ctx.send_after(WRITE_AGAIN_AFTER, ConversationMessage::EndDue);
        self.publish(vec![event]);
    }

    /// Stores the end of a turn that could not be stored before.
    ///
    /// # Errors
    /// When it still cannot be stored, or another node has continued the turn.
    pub(crate) async fn write_end(&mut self) -> Result<(), WriteError> {
        let Some(UnwrittenEnd {
            number,
            steps,
            contents,
        }) = &self.unwritten
        else {
            return Ok(());
        };
        let summarise = self.summarise(&[]);
        let written = self
            .shared
            .trees
            .put_steps_with(*number, steps, None, contents, summarise);
        match written.await {
            Ok(summarised) => {
                self.unwritten = None;
                summarised
                    .into_iter()
                    .for_each(|record| self.tell_summary(record));
                Ok(())
            }
            Err(error) => {
                self.is_overtaken |= matches!(error, WriteError::Conflict(_));
                Err(error)
            }
        }
    }
}
