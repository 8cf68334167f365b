//! `/v1/responses`: responses that continue each other. Each is a turn of a conversation, which all nodes know and which expires a
//! day after its last question.
//!
//! # Layout
//! - [`place`]: ids; [`encoder`]: a turn as a response, whole or streamed. Both pure.

mod encoder;
mod place;

use axum::{
    Json,
    extract::State,
    response::{IntoResponse, Response},
};
use serde::Deserialize;
use troupe_conversation::{ConversationError, TurnPosition};
use troupe_edge::{ApiJson, ApiPath, ApiQuery, Caller};
use troupe_protocol::{
    conversation::{ConversationEvent, Turn, TurnStatus},
    error::Code,
    id::{ConversationId, TurnId},
    language_model::ModelUsage,
    openai::{
        content::text_of,
        responses::{
            event::StreamEvent,
            request::ResponseRequest,
            response::{DeletedResponse, Item, ItemList, Part, Response as Body, ResponseOptions, Status},
        },
    },
};
use troupe_runtime::clock;
use ulid::Ulid;

use self::place::ResponsePlace;
use super::{
    error::{HandlerResult, OpenAiRefusal},
    housekeeping::{self, Housekeeping, Prompt},
    models, pieces,
    turn::{Continuation, RunningTurn},
};
use crate::responses::encoder::ResponseHead;
use crate::state::OpenAiState;

/// Answers a question, whole or streamed. When the client hangs up, the turn is cancelled.
pub async fn create(
    State(state): State<OpenAiState>,
    caller: Caller,
    ApiJson(request): ApiJson<ResponseRequest>,
) -> HandlerResult<Response> {
    let format = request.text.as_ref().and_then(|text| text.format.as_ref());
    if let Some(asked) = Housekeeping::of(&prompt_of(&request), format) {
        let selected = models::select(&state, &request.model)?;
        let (answer, usage) = housekeeping::answer(&state, &asked, &selected, &caller.principal).await;
        return Ok(without_turn(&request, &answer, usage.as_ref()));
    }
    let said = request.said().map_err(OpenAiRefusal::unsupported)?;
    let prompt_bytes = said.bytes;
    let previous = previous(&state, &request, &caller).await?;
    let continuation = Continuation {
        after: previous.map(position),
        is_stored: request.is_stored(),
        ..Continuation::default()
    };
    let begun = RunningTurn::begin_after(&state, &caller.principal, &request.model, said, continuation);
    let mut turn = begun.await?;
    let place = ResponsePlace {
        conversation_id: turn.conversation_id(),
        turn_id: turn.turn_id(),
    };
    let mut encoder = encoder::ResponseEncoder::new(place, head(&request, prompt_bytes));
    if request.streams() {
        return Ok(pieces::response(turn, encoder));
    }
    let turn = turn.until_ended().await.map_err(OpenAiRefusal::after_beginning)?;
    encoder.on(&ConversationEvent::TurnEnded { turn });
    Ok(Json(encoder.into_response()).into_response())
}

/// The response that a request continues.
async fn previous(
    state: &OpenAiState,
    request: &ResponseRequest,
    caller: &Caller,
) -> HandlerResult<Option<ResponsePlace>> {
    let stated = request
        .previous_response_id
        .as_deref()
        .filter(|id| !id.is_empty());
    let id = stated.or_else(|| request.previous_item_id());
    if let Some((place, _)) = id.and_then(ResponsePlace::of) {
        let checked = state
            .conversations
            .turns()
            .check_turn(position(place), &caller.principal);
        match checked.await {
            Ok(()) => return Ok(Some(place)),
            Err(error) if error.code() == Code::ConversationNotFound => {}
            Err(error) => return Err(error.into()),
        }
    }
    match stated {
        Some(id) => {
            let reason = format!(
                "is {id:?}, but this response does not exist; send the earlier messages in `input` \
                 instead"
            );
            Err(OpenAiRefusal::at("previous_response_id", reason).coded("previous_response_not_found"))
        }
        // The earlier messages come with the request.
        None => Ok(None),
    }
}

/// Parameters of a request for a response.
#[derive(Debug, Deserialize)]
pub struct ResponseQuery {
    #[serde(default)]
    stream: bool,
}

/// Returns a response.
pub async fn show(
    State(state): State<OpenAiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
    ApiQuery(reading): ApiQuery<ResponseQuery>,
) -> HandlerResult<Json<Body>> {
    if reading.stream {
        let reason = "must be false, because only a new response can be streamed";
        return Err(OpenAiRefusal::at("stream", reason));
    }
    let (place, model, turn, previous) = stored(&state, &caller, &id).await?;
    let head = ResponseHead {
        model: model.clone(),
        created_at: seconds(turn.at.unix_ms()),
        previous_response_id: previous.map(|turn_id| ResponsePlace { turn_id, ..place }.response_id(&model)),
        prompt_bytes: turn.question.len() as u64,
        options: ResponseOptions::default(),
    };
    let mut encoder = encoder::ResponseEncoder::new(place, head);
    let is_cancelled = turn.status == TurnStatus::Cancelled;
    encoder.on(&if turn.status.is_final() && !is_cancelled {
        ConversationEvent::TurnEnded { turn }
    } else {
        ConversationEvent::TurnChanged { turn }
    });
    if is_cancelled {
        encoder.fail("the question was cancelled".to_owned(), false);
    }
    Ok(Json(encoder.into_response()))
}

/// Returns the question of a response.
pub async fn input_items(
    State(state): State<OpenAiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> HandlerResult<Json<ItemList>> {
    let (place, _, turn, _) = stored(&state, &caller, &id).await?;
    let question_id = place.question_id();
    let question = Item::Message {
        id: question_id.clone(),
        status: Status::Completed,
        role: "user",
        content: vec![Part::InputText { text: turn.question }],
    };
    Ok(Json(ItemList {
        object: "list",
        data: [question],
        first_id: question_id.clone(),
        last_id: question_id,
        has_more: false,
    }))
}

/// Deletes a response.
pub async fn delete(
    State(state): State<OpenAiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> HandlerResult<Json<DeletedResponse>> {
    let (place, _) = ResponsePlace::of(&id).ok_or_else(|| not_found(&id))?;
    let deleted = state
        .conversations
        .turns()
        .delete_turn(position(place), &caller.principal);
    deleted.await.map_err(|error| refused(&error, &id))?;
    Ok(Json(DeletedResponse {
        id,
        object: "response",
        deleted: true,
    }))
}

/// A stored response: its place, its model, its turn and the turn before it.
async fn stored(
    state: &OpenAiState,
    caller: &Caller,
    id: &str,
) -> HandlerResult<(ResponsePlace, String, Turn, Option<TurnId>)> {
    let (place, model) = ResponsePlace::of(id).ok_or_else(|| not_found(id))?;
    let found = state
        .conversations
        .turns()
        .stored_turn(position(place), &caller.principal);
    let (turn, previous) = found.await.map_err(|error| refused(&error, id))?;
    Ok((place, model, turn, previous))
}

fn position(place: ResponsePlace) -> TurnPosition {
    TurnPosition {
        conversation_id: place.conversation_id,
        turn_id: place.turn_id,
    }
}

fn refused(error: &ConversationError, id: &str) -> OpenAiRefusal {
    match error.code() {
        Code::ConversationNotFound => not_found(id),
        code => OpenAiRefusal::new(code, error.to_string()),
    }
}

fn not_found(id: &str) -> OpenAiRefusal {
    let detail =
        format!("response {id:?} does not exist; the response may have expired, or `store` was false");
    OpenAiRefusal::new(Code::NotFound, detail)
}

fn head(request: &ResponseRequest, prompt_bytes: u64) -> ResponseHead {
    let usual = ResponseOptions::default();
    ResponseHead {
        model: request.model.clone(),
        created_at: clock::unix_s(),
        previous_response_id: request.previous_response_id.clone(),
        prompt_bytes,
        options: ResponseOptions {
            instructions: request.instructions.clone(),
            metadata: request.metadata.clone().unwrap_or(usual.metadata),
            temperature: request.temperature.unwrap_or(usual.temperature),
            top_p: request.top_p.unwrap_or(usual.top_p),
            max_output_tokens: request.max_output_tokens,
            store: request.is_stored(),
            ..ResponseOptions::default()
        },
    }
}

fn prompt_of(request: &ResponseRequest) -> Prompt {
    let mut prompt = Prompt::default();
    prompt.add("system", request.instructions.as_deref().unwrap_or_default());
    for message in request.messages() {
        // Invalid requests are rejected later.
        prompt.add(
            message.role,
            &text_of(&message.param, message.content).unwrap_or_default(),
        );
    }
    prompt
}

/// An answer to a housekeeping request. It belongs to no conversation.
fn without_turn(request: &ResponseRequest, answer: &str, usage: Option<&ModelUsage>) -> Response {
    let place = ResponsePlace {
        conversation_id: ConversationId::from_ulid(Ulid::generate()),
        turn_id: TurnId::from_ulid(Ulid::generate()),
    };
    let mut head = head(request, request.input.to_string().len() as u64);
    head.options.store = false;
    let mut encoder = encoder::ResponseEncoder::new(place, head);
    let mut events = encoder.opening();
    events.extend(encoder.answer(answer, usage));
    if request.streams() {
        pieces::whole(frames(&events))
    } else {
        Json(encoder.into_response()).into_response()
    }
}

impl pieces::StreamEncoder for encoder::ResponseEncoder {
    fn begin(&mut self) -> String {
        frames(&self.opening())
    }

    fn tell(&mut self, event: &ConversationEvent) -> String {
        frames(&self.on(event))
    }

    fn fail(&mut self, refusal: &OpenAiRefusal) -> String {
        let error = refusal.body().error;
        let is_for_load = error.kind == "rate_limit_error";
        frames(&encoder::ResponseEncoder::fail(self, error.message, is_for_load))
    }
}

fn frames(events: &[StreamEvent]) -> String {
    let frame = |event: &StreamEvent| {
        let kind: &str = (&event.what).into();
        format!("event: {kind}\n{}", pieces::frame(event))
    };
    events.iter().map(frame).collect()
}

fn seconds(unix_ms: i64) -> i64 {
    unix_ms.div_euclid(1_000)
}
