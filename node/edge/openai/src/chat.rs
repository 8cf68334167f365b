//! A chat completion: the last message is the question, and the messages before it identify the conversation.

use axum::{
    Json,
    extract::State,
    response::{IntoResponse, Response},
};
use troupe_edge::{ApiJson, Caller};
use troupe_protocol::{
    conversation::ConversationEvent,
    error::Code,
    openai::{
        chat::{ChatRequest, Chunk},
        content::text_of,
    },
};
use troupe_runtime::clock;

use super::{
    error::{HandlerResult, OpenAiRefusal},
    housekeeping::{self, Housekeeping, Prompt},
    models, pieces,
    stream::{ChunkEncoder, ChunkHead, completion, text_completion},
    turn::RunningTurn,
};
use crate::state::OpenAiState;

/// The last line of a complete stream.
const DONE: &str = "data: [DONE]\n\n";

/// Answers a question, at once or as a stream. When the client disconnects, the turn is cancelled.
pub async fn complete(
    State(state): State<OpenAiState>,
    caller: Caller,
    ApiJson(request): ApiJson<ChatRequest>,
) -> HandlerResult<Response> {
    if let Some(asked) = Housekeeping::of(&prompt_of(&request), request.response_format.as_ref()) {
        let selected = models::select(&state, &request.model)?;
        let (answer, usage) = housekeeping::answer(&state, &asked, &selected, &caller.principal).await;
        let prompt_bytes = asked.prompt.instructions.len() + asked.prompt.text.len();
        let head = head(&request, prompt_bytes as u64, 0);
        return Ok(if request.streams() {
            let chunks = ChunkEncoder::new(head, request.wants_usage()).text(answer, usage.as_ref());
            pieces::whole(frames(&chunks) + DONE)
        } else {
            Json(text_completion(head, answer, usage.as_ref())).into_response()
        });
    }
    let said = request.said().map_err(OpenAiRefusal::unsupported)?;
    let head = head(&request, said.bytes, said.functions);
    let mut turn = RunningTurn::begin(&state, &caller.principal, &request.model, said).await?;
    if request.streams() {
        return Ok(pieces::response(
            turn,
            ChunkEncoder::new(head, request.wants_usage()),
        ));
    }
    let turn = turn.until_ended().await.map_err(OpenAiRefusal::after_beginning)?;
    Ok(Json(completion(head, &turn)).into_response())
}

/// The endpoint for models that continue a text. OpenAI too answers with an error for chat models.
pub async fn complete_text() -> OpenAiRefusal {
    let detail = "this is a chat model, which /v1/completions does not support; use /v1/chat/completions. With LlamaIndex's \
        OpenAILike, set is_chat_model=True";
    OpenAiRefusal::new(Code::NotFound, detail).about("model")
}

fn head(request: &ChatRequest, prompt_bytes: u64, functions: usize) -> ChunkHead {
    ChunkHead {
        id: format!("chatcmpl-{}", ulid::Ulid::generate()),
        created: clock::unix_s(),
        model: request.model.clone(),
        prompt_bytes,
        functions,
    }
}

fn prompt_of(request: &ChatRequest) -> Prompt {
    let mut prompt = Prompt::default();
    for message in &request.messages {
        // Invalid requests are rejected later.
        let text = text_of("messages", &message.content).unwrap_or_default();
        prompt.add(&message.role, &text);
    }
    prompt
}

impl pieces::StreamEncoder for ChunkEncoder {
    fn begin(&mut self) -> String {
        frames(&self.opening())
    }

    fn tell(&mut self, event: &ConversationEvent) -> String {
        let mut lines = frames(&self.on(event));
        if matches!(event, ConversationEvent::TurnEnded { .. }) {
            lines.push_str(DONE);
        }
        lines
    }

    fn fail(&mut self, refusal: &OpenAiRefusal) -> String {
        pieces::frame(&refusal.body())
    }
}

fn frames(chunks: &[Chunk]) -> String {
    chunks.iter().map(pieces::frame).collect()
}
