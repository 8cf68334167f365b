//! Questions and conversations. A conversation exists only for its owner.

use std::time::Duration;

use axum::{Json, extract::State, response::IntoResponse};
use http::StatusCode;
use serde_json::{Value, json};
use troupe_conversation::{ConversationError, MessageDetails};
use troupe_edge::extract::OptionalJson;
use troupe_edge::{ApiError, ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_protocol::{
    api::{
        ApprovalDecision, AskRequest, ConversationPatch, FormReply, NewConversation, OwnInstructions, Page,
        PageQuery, SayAccepted, SayRequest,
    },
    conversation::{AskAnswer, Conversation, ConversationSummary, FoundConversation, UserInput},
    document::{ATTACHMENTS_MAX, Attachment, DocumentId},
    error::Code,
    id::ConversationId,
};
use troupe_runtime::Deadline;
use troupe_runtime::blocking;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(ask))
        .routes(routes!(list_examples))
        .routes(routes!(list_conversations, open_conversation))
        .routes(routes!(
            show_conversation,
            change_conversation,
            delete_conversation
        ))
        .routes(routes!(say))
        .routes(routes!(decide))
        .routes(routes!(answer_form))
        .routes(routes!(cancel_turn))
        .routes(routes!(interrupt_turn))
        .routes(routes!(show_instructions, set_instructions))
}

/// Asks a question and waits for the answer. To ask a follow-up question, send the `conversation_id` of the answer. A
/// conversation that starts with this request expires a day after its last question, unless it is renamed or pinned.
/// If the turn takes longer than the request may, it continues, and the error (504) names the conversation.
#[utoipa::path(
    post, path = "/api/v1/ask", tag = "conversations", request_body = AskRequest,
    responses((status = 200, body = AskAnswer))
)]
async fn ask(
    State(state): State<ApiState>,
    caller: Caller,
    ApiJson(request): ApiJson<AskRequest>,
) -> ApiResult<Json<AskAnswer>> {
    let deadline = Deadline::within(answer_timeout(&state));
    let conversations = &state.conversations;
    let details = MessageDetails {
        attachments: attached(&state, &request.attachments, &caller).await?,
        model: request.model,
        client: request.client,
        ..MessageDetails::default()
    };
    let answer = conversations
        .ask_about(
            &request.text,
            details,
            request.conversation_id,
            &caller.principal,
            deadline,
        )
        .await?;
    Ok(Json(answer))
}

/// The wait ends before the request times out, so that the error can name the conversation.
fn answer_timeout(state: &ApiState) -> Duration {
    let request = state.config.edge.request_timeout_ms.millis();
    request.saturating_sub(Duration::from_millis(500))
}

/// Lists example questions that the caller's tools can answer.
#[utoipa::path(
    get, path = "/api/v1/examples", tag = "conversations", responses((status = 200, body = Page<String>))
)]
async fn list_examples(State(state): State<ApiState>, caller: Caller) -> Json<Page<String>> {
    let examples = state.conversations.examples(&caller.principal).await;
    Json(Page::slice(examples.into_iter(), None, None))
}

/// Lists the caller's conversations: pinned ones first, then the latest. `search` finds words of titles, questions and
/// answers.
#[utoipa::path(
    get, path = "/api/v1/conversations", tag = "conversations", params(PageQuery),
    responses((status = 200, body = Page<FoundConversation>))
)]
async fn list_conversations(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> ApiResult<Json<Page<FoundConversation>>> {
    let search = query.search.filter(|search| !search.trim().is_empty());
    let conversations = match search {
        None => {
            let listed = state.conversations.list(&caller.principal)?.into_iter();
            listed.map(FoundConversation::from).collect()
        }
        Some(search) => {
            let conversations = state.conversations.clone();
            let searching = blocking(move || conversations.searcher().search(&search, &caller.principal));
            searching
                .await
                .map_err(|error| ApiError::new(Code::Internal, error.to_string()))??
        }
    };
    Ok(Json(Page::slice(
        conversations.into_iter(),
        query.cursor.as_deref(),
        query.limit,
    )))
}

/// Creates a conversation that does not expire.
#[utoipa::path(
    post, path = "/api/v1/conversations", tag = "conversations", request_body = Option<NewConversation>,
    responses((status = 201, body = ConversationSummary))
)]
async fn open_conversation(
    State(state): State<ApiState>,
    caller: Caller,
    OptionalJson(new): OptionalJson<NewConversation>,
) -> ApiResult<impl IntoResponse> {
    let opened = state.conversations.open_with(
        new.title.as_deref(),
        new.virtual_server,
        new.model,
        &caller.principal,
    );
    let summary = opened.await?;
    Ok((StatusCode::CREATED, Json(summary)))
}

/// Returns a conversation with its turns.
#[utoipa::path(
    get, path = "/api/v1/conversations/{id}", tag = "conversations", params(("id" = ConversationId, Path)),
    responses((status = 200, body = Conversation))
)]
async fn show_conversation(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<Json<Conversation>> {
    Ok(Json(
        state
            .conversations
            .get(conversation(&id)?, &caller.principal)
            .await?,
    ))
}

/// Changes the title, the pin, the virtual server, the language model or the allowed tools of a conversation.
#[utoipa::path(
    patch, path = "/api/v1/conversations/{id}", tag = "conversations", params(("id" = ConversationId, Path)),
    request_body = ConversationPatch, responses((status = 200, body = ConversationSummary))
)]
async fn change_conversation(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
    ApiJson(patch): ApiJson<ConversationPatch>,
) -> ApiResult<Json<ConversationSummary>> {
    let id = conversation(&id)?;
    let audited = state.auditing(&caller, "conversation.change", &id.to_string());
    let changed = change(&state, id, patch, &caller).await;
    audited.ended(&changed);
    Ok(Json(changed?))
}

async fn change(
    state: &ApiState,
    id: ConversationId,
    patch: ConversationPatch,
    caller: &Caller,
) -> Result<ConversationSummary, ConversationError> {
    let ConversationPatch {
        title,
        pinned,
        virtual_server,
        model,
        allowed_tools,
    } = patch;
    let conversations = &state.conversations;
    let principal = &caller.principal;
    let mut chosen = None;
    if let Some(tools) = allowed_tools {
        chosen = Some(
            conversations
                .preferences()
                .allow_tools(id, tools, principal)
                .await?,
        );
    }
    if let Some(model) = model {
        chosen = Some(
            conversations
                .preferences()
                .use_model(id, model, principal)
                .await?,
        );
    }
    if let Some(virtual_server) = virtual_server {
        chosen = Some(
            conversations
                .preferences()
                .use_virtual_server(id, virtual_server, principal)
                .await?,
        );
    }
    match chosen {
        Some(summary) if title.is_none() && pinned.is_none() => Ok(summary),
        _ => conversations.change(id, title, pinned, principal).await,
    }
}

/// Deletes a conversation and cancels its running call.
#[utoipa::path(
    delete, path = "/api/v1/conversations/{id}", tag = "conversations", params(("id" = ConversationId, Path)),
    responses((status = 204, description = "deleted"))
)]
async fn delete_conversation(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<StatusCode> {
    let id = conversation(&id)?;
    let audited = state.auditing(&caller, "conversation.delete", &id.to_string());
    let deleted = state.conversations.delete(id, &caller.principal).await;
    audited.ended(&deleted);
    deleted?;
    Ok(StatusCode::NO_CONTENT)
}

/// Sends a message. The answer arrives through `/api/v1/live`, topic `conversations/{id}`.
#[utoipa::path(
    post, path = "/api/v1/conversations/{id}/messages", tag = "conversations",
    params(("id" = ConversationId, Path)), request_body = SayRequest,
    responses((status = 202, body = SayAccepted))
)]
async fn say(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
    ApiJson(request): ApiJson<SayRequest>,
) -> ApiResult<impl IntoResponse> {
    let details = MessageDetails {
        attachments: attached(&state, &request.attachments, &caller).await?,
        replaces: request.replaces,
        client: request.client,
        ..MessageDetails::default()
    };
    let id = conversation(&id)?;
    let input = UserInput { text: request.text };
    let turn_id = state
        .conversations
        .say_with(id, input, details, &caller.principal)
        .await?;
    Ok((StatusCode::ACCEPTED, Json(SayAccepted { turn_id })))
}

/// Approves or denies the pending calls of the last turn. With `number`, the same turn continues; otherwise the result is the
/// next turn, as for a message.
#[utoipa::path(
    post, path = "/api/v1/conversations/{id}/approval", tag = "conversations",
    params(("id" = ConversationId, Path)), request_body = ApprovalDecision,
    responses((status = 202, body = SayAccepted))
)]
async fn decide(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
    ApiJson(decision): ApiJson<ApprovalDecision>,
) -> ApiResult<impl IntoResponse> {
    let id = conversation(&id)?;
    let action = if decision.approved {
        "conversation.approve"
    } else {
        "conversation.deny"
    };
    let audited = state.auditing(&caller, action, &id.to_string());
    let decided = state.conversations.decide(id, decision, &caller.principal).await;
    audited.ended(&decided);
    Ok((StatusCode::ACCEPTED, Json(SayAccepted { turn_id: decided? })))
}

/// Replies to the form of a running call. Only the server receives the values.
#[utoipa::path(
    post, path = "/api/v1/conversations/{id}/form", tag = "conversations",
    params(("id" = ConversationId, Path)), request_body = FormReply,
    responses((status = 204, description = "accepted"))
)]
async fn answer_form(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
    ApiJson(reply): ApiJson<FormReply>,
) -> ApiResult<StatusCode> {
    let id = conversation(&id)?;
    state
        .conversations
        .answer_form(id, reply, &caller.principal)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Returns the caller's own instructions for the language model.
#[utoipa::path(
    get, path = "/api/v1/instructions", tag = "conversations", responses((status = 200, body = OwnInstructions))
)]
async fn show_instructions(
    State(state): State<ApiState>,
    caller: Caller,
) -> ApiResult<Json<OwnInstructions>> {
    Ok(Json(
        state
            .conversations
            .preferences()
            .instructions(&caller.principal)?,
    ))
}

/// Replaces the caller's own instructions for the language model. An empty text deletes them.
#[utoipa::path(
    put, path = "/api/v1/instructions", tag = "conversations", request_body = OwnInstructions,
    responses((status = 200, body = OwnInstructions))
)]
async fn set_instructions(
    State(state): State<ApiState>,
    caller: Caller,
    ApiJson(instructions): ApiJson<OwnInstructions>,
) -> ApiResult<Json<OwnInstructions>> {
    let principal = &caller.principal;
    let audited = state.auditing(&caller, "instructions.change", &principal.name);
    let set = state
        .conversations
        .preferences()
        .set_instructions(&instructions.text, principal)
        .await;
    audited.ended(&set);
    Ok(Json(set?))
}

/// Cancels the running turn. The response says whether a turn was running.
#[utoipa::path(
    post, path = "/api/v1/conversations/{id}/cancel", tag = "conversations",
    params(("id" = ConversationId, Path)), responses((status = 200, body = Object))
)]
async fn cancel_turn(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<Json<Value>> {
    let cancelled = state
        .conversations
        .cancel(conversation(&id)?, &caller.principal)
        .await?;
    Ok(Json(json!({ "cancelled": cancelled })))
}

/// Ends the running turn as soon as no call runs that may change something. The response says whether a turn was running.
#[utoipa::path(
    post, path = "/api/v1/conversations/{id}/interrupt", tag = "conversations",
    params(("id" = ConversationId, Path)), responses((status = 200, body = Object))
)]
async fn interrupt_turn(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<Json<Value>> {
    let interrupted = state
        .conversations
        .interrupt(conversation(&id)?, &caller.principal)
        .await?;
    Ok(Json(json!({ "interrupted": interrupted })))
}

/// The documents that the caller attaches. The caller must have access to them.
async fn attached(state: &ApiState, ids: &[DocumentId], caller: &Caller) -> ApiResult<Vec<Attachment>> {
    if ids.len() > ATTACHMENTS_MAX {
        let detail = format!(
            "the question has {} attachments; the limit is {ATTACHMENTS_MAX}",
            ids.len()
        );
        return Err(ApiError::new(Code::InvalidField, detail));
    }
    Ok(state.documents.attachments(ids, &caller.principal).await?)
}

fn conversation(id: &str) -> ApiResult<ConversationId> {
    id.parse().map_err(|_| {
        ApiError::new(
            Code::ConversationNotFound,
            format!("conversation {id:?} does not exist or belongs to another user"),
        )
    })
}
