//! Requests that chat programs make by themselves: titles, tags, follow-up questions, search queries, autocompletion.
//!
//! These are no questions of people, so no tool is called. The connected language model answers. Without one, rules derive the
//! answer from the text, and follow-up questions from the available tools.
//!
//! # Layout
//! - [`request`]: recognises these requests and knows the form of their answers; [`transcript`]: the chat that they quote;
//!   [`title`]: titles and tags by rule. All pure.

mod request;
mod title;
mod transcript;

use std::time::Duration;

use troupe_protocol::{access::Principal, language_model::ModelUsage};
use troupe_providers::ChatMessage;
use troupe_runtime::Deadline;

pub use request::{Housekeeping, Prompt};

use crate::models::ModelSelection;
use crate::plain_reply;
use crate::state::OpenAiState;

/// Timeout of the language model. Rules answer immediately, and chat programs do not wait for long.
const MODEL_TIME_MAX: Duration = Duration::from_secs(20);

/// Answers such a request of this caller. The usage is that of the language model, if one replied.
pub async fn answer(
    state: &OpenAiState,
    request: &Housekeeping,
    selected: &ModelSelection,
    principal: &Principal,
) -> (String, Option<ModelUsage>) {
    let (text, usage) = by_model(state, request, selected, principal).await.unzip();
    if let Some(answer) = text.and_then(|text| request.checked(&text)) {
        return (answer, usage);
    }
    let follow_ups = if request.wants_follow_ups() {
        let conversations = &state.conversations;
        conversations
            .follow_ups(request.questions(), &selected.scope, principal)
            .await
    } else {
        Vec::new()
    };
    (request.by_rules(&follow_ups), usage)
}

/// The reply of the selected language model, if there is one and the caller's limits allow the request.
async fn by_model(
    state: &OpenAiState,
    request: &Housekeeping,
    selected: &ModelSelection,
    principal: &Principal,
) -> Option<(String, ModelUsage)> {
    let models = state.router.language_models().all();
    let model = models
        .in_order(selected.language_model.as_deref())
        .into_iter()
        .next()?;
    let messages = vec![
        ChatMessage::System(request.prompt.instructions.clone()),
        ChatMessage::User(request.prompt.text.clone()),
    ];
    plain_reply::request(
        state,
        &model,
        messages,
        principal,
        Deadline::within(MODEL_TIME_MAX),
    )
    .await
}
