//! A response without a new message, such as a greeting or "are you still there?". It is no turn, so it can neither call a tool nor
//! approve a call.

use std::time::Duration;

use troupe_protocol::access::Principal;
use troupe_protocol::language_model::ModelUsage;
use troupe_protocol::openai::question::{Speaker, joined};
use troupe_protocol::text::shortened;
use troupe_providers::ChatMessage;
use troupe_runtime::Deadline;

use crate::plain_reply;
use crate::state::OpenAiState;

/// The remark if no language model writes one.
const FIXED_SENTENCE: &str = "I am listening.";
const TASK: &str = "You are Troupe, the assistant of an organisation. You cannot call tools now, so do not claim to have done \
    anything. Your words may be read aloud. Use one or two short sentences, in the person's language.";
const NO_MESSAGE: &str = "[The person has said nothing new.]";
/// Timeout for each language model.
const MODEL_TIMEOUT: Duration = Duration::from_secs(20);
/// The last messages that a model reads, and the length of each.
const MESSAGES_MAX: usize = 6;
const MESSAGE_CHARS_MAX: usize = 1_000;

/// What a remark follows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemarkRequest {
    pub session_instructions: String,
    /// Those of the response; may be empty.
    pub instructions: String,
    pub history: Vec<(Speaker, String)>,
}

pub struct WrittenRemark {
    pub text: String,
    pub usage: Option<ModelUsage>,
}

impl RemarkRequest {
    /// Has the chosen language model or its fallback write the remark.
    pub async fn write(
        self,
        state: OpenAiState,
        model: Option<String>,
        principal: Principal,
    ) -> WrittenRemark {
        let models = state.router.language_models().all();
        let messages = self.into_messages(models.instructions.clone().unwrap_or_default());
        for model in models.in_order(model.as_deref()) {
            let deadline = Deadline::within(MODEL_TIMEOUT);
            let replied = plain_reply::request(&state, &model, messages.clone(), &principal, deadline).await;
            if let Some((text, usage)) = replied
                && !text.trim().is_empty()
            {
                let usage = Some(usage);
                return WrittenRemark { text, usage };
            }
        }
        WrittenRemark {
            text: FIXED_SENTENCE.to_owned(),
            usage: None,
        }
    }

    /// The history is quoted in one message, because many chat templates accept only roles that alternate.
    fn into_messages(self, of_administrator: String) -> Vec<ChatMessage> {
        let mut parts = Vec::new();
        for (speaker, text) in &self.history[self.history.len().saturating_sub(MESSAGES_MAX)..] {
            let by = match speaker {
                Speaker::User => "The person",
                Speaker::Assistant => "You",
            };
            parts.push(format!("{by} said: {:?}", shortened(text, MESSAGE_CHARS_MAX)));
        }
        parts.extend([NO_MESSAGE.to_owned(), self.instructions]);
        let system = joined(&[TASK.to_owned(), of_administrator, self.session_instructions]);
        vec![ChatMessage::System(system), ChatMessage::User(joined(&parts))]
    }
}
