//! A reply of a language model outside a conversation, and without tools.

use troupe_protocol::{access::Principal, language_model::ModelUsage};
use troupe_providers::{ChatClient, ChatMessage, ChatRequest, FinishReason, ToolChoice};
use troupe_runtime::Deadline;

use crate::state::OpenAiState;

/// The text and what it took. Nothing if the caller's limits forbid the request, or the model gives no whole reply.
pub async fn request(
    state: &OpenAiState,
    model: &ChatClient,
    messages: Vec<ChatMessage>,
    principal: &Principal,
    deadline: Deadline,
) -> Option<(String, ModelUsage)> {
    let asked = ChatRequest {
        messages,
        tools: Vec::new(),
        tool_choice: ToolChoice::None,
    };
    let meter = &state.meter;
    meter.admit(principal, model.name(), deadline).await.ok()?;
    let mut spent = Default::default();
    let replied = model
        .complete(&asked, &mut |_: &str| {}, &mut spent, deadline)
        .await;
    let usage = model.priced(spent);
    if usage.tokens() > 0 {
        meter.spent(principal, &usage).await;
    }
    match replied {
        Ok(reply) => (reply.ending == FinishReason::Complete).then_some((reply.text, usage)),
        Err(error) => {
            tracing::debug!(%error, "the language model did not answer a request outside a conversation");
            None
        }
    }
}
