//! The language models of all nodes: status, settings, connection and disconnection.

use axum::{Json, extract::State};
use http::StatusCode;
use troupe_edge::{ApiError, ApiJson, ApiPath, ApiResult, Caller};
use troupe_protocol::{
    api::{PAGE_ITEMS_MAX, Page},
    error::Code,
    language_model::{
        ConnectLanguageModel, LanguageModel, LanguageModelPatch, LanguageModelStatus, LocalModelServer,
        ModelChoice,
    },
};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(
            show_language_model,
            connect_language_model,
            change_language_models,
            disconnect_language_model
        ))
        .routes(routes!(list_language_models, add_language_model))
        .routes(routes!(show_one_language_model, remove_language_model))
        .routes(routes!(find_local_models))
}

/// Returns the connected language models with their settings, and providers of other models.
#[utoipa::path(
    get, path = "/api/v1/language-model", tag = "node", responses((status = 200, body = LanguageModelStatus))
)]
async fn show_language_model(State(state): State<ApiState>) -> ApiResult<Json<LanguageModelStatus>> {
    Ok(Json(state.language_model.checked_status().await?))
}

/// Tests a language model, then uses it on all nodes in place of the default model. The API key is stored encrypted.
///
/// A large model may take minutes to load. If the response contains a `trial`, repeat the `GET` request until the
/// response contains no `trial`, or a `trial` with a `problem`.
#[utoipa::path(
    put, path = "/api/v1/language-model", tag = "node", request_body = ConnectLanguageModel,
    responses((status = 200, body = LanguageModelStatus))
)]
async fn connect_language_model(
    State(state): State<ApiState>,
    caller: Caller,
    ApiJson(wanted): ApiJson<ConnectLanguageModel>,
) -> ApiResult<Json<LanguageModelStatus>> {
    let audited = state.auditing(&caller, "language_model.connect", &wanted.url);
    let connected = state.language_model.connect(wanted, state.work_deadline()).await;
    audited.ended(&connected);
    connected?;
    Ok(Json(state.language_model.status()?))
}

/// Changes the default model, the fallback model or the instructions for all conversations.
#[utoipa::path(
    patch, path = "/api/v1/language-model", tag = "node", request_body = LanguageModelPatch,
    responses((status = 200, body = LanguageModelStatus))
)]
async fn change_language_models(
    State(state): State<ApiState>,
    caller: Caller,
    ApiJson(patch): ApiJson<LanguageModelPatch>,
) -> ApiResult<Json<LanguageModelStatus>> {
    let fallback = patch.fallback.as_ref();
    let changes = [
        patch.default.as_ref().map(|name| format!("default {name}")),
        fallback.map(|name| format!("fallback {}", name.as_deref().unwrap_or("none"))),
        patch.instructions.as_ref().map(|_| "instructions".to_owned()),
    ];
    let changes: Vec<String> = changes.into_iter().flatten().collect();
    let audited = state.auditing(&caller, "language_model.change", &changes.join(", "));
    let changed = state.language_model.change(&patch).await;
    audited.ended(&changed);
    changed?;
    Ok(Json(state.language_model.status()?))
}

/// Lists the names of the language models that a conversation can use, the default first.
#[utoipa::path(
    get, path = "/api/v1/language-models", tag = "conversations", responses((status = 200, body = Page<ModelChoice>))
)]
async fn list_language_models(State(state): State<ApiState>) -> Json<Page<ModelChoice>> {
    let models = state.router.language_models().all();
    let choices = models.all.iter().enumerate().map(|(place, model)| ModelChoice {
        name: model.name().to_owned(),
        is_default: place == 0,
    });
    Json(Page::slice(choices, None, Some(PAGE_ITEMS_MAX)))
}

/// Tests a language model, then adds it on all nodes. It replaces a model of the same name.
///
/// The response may contain a `trial`, as for `PUT /api/v1/language-model`.
#[utoipa::path(
    post, path = "/api/v1/language-models", tag = "node", request_body = ConnectLanguageModel,
    responses((status = 200, body = LanguageModelStatus))
)]
async fn add_language_model(
    State(state): State<ApiState>,
    caller: Caller,
    ApiJson(wanted): ApiJson<ConnectLanguageModel>,
) -> ApiResult<Json<LanguageModelStatus>> {
    let target = match wanted.name.as_ref().or(wanted.model.as_ref()) {
        Some(name) => format!("{name} at {}", wanted.url),
        None => wanted.url.clone(),
    };
    let audited = state.auditing(&caller, "language_model.add", &target);
    let added = state.language_model.add(wanted, state.work_deadline()).await;
    audited.ended(&added);
    added?;
    Ok(Json(state.language_model.status()?))
}

/// Returns one connected language model.
#[utoipa::path(
    get, path = "/api/v1/language-models/{name}", tag = "node", params(("name" = String, Path)),
    responses((status = 200, body = LanguageModel))
)]
async fn show_one_language_model(
    State(state): State<ApiState>,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<LanguageModel>> {
    let mut models = state.language_model.status()?.models.into_iter();
    models.find(|model| model.name == name).map(Json).ok_or_else(|| {
        let detail = format!("the language model {name:.100} is not connected; see `troupe llm list`");
        ApiError::new(Code::NotFound, detail)
    })
}

/// Disconnects one language model and deletes its API key. Its conversations continue with the default model.
#[utoipa::path(
    delete, path = "/api/v1/language-models/{name}", tag = "node", params(("name" = String, Path)),
    responses((status = 204, description = "disconnected"))
)]
async fn remove_language_model(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<StatusCode> {
    let audited = state.auditing(&caller, "language_model.remove", &name);
    let removed = state.language_model.remove(&name).await;
    audited.ended(&removed);
    removed?;
    Ok(StatusCode::NO_CONTENT)
}

/// Disconnects all language models and deletes their API keys. The phrasebook answers questions again.
#[utoipa::path(
    delete, path = "/api/v1/language-model", tag = "node",
    responses((status = 204, description = "disconnected"))
)]
async fn disconnect_language_model(State(state): State<ApiState>, caller: Caller) -> ApiResult<StatusCode> {
    let audited = state.auditing(&caller, "language_model.disconnect", "");
    let disconnected = state.language_model.disconnect().await;
    audited.ended(&disconnected);
    disconnected?;
    Ok(StatusCode::NO_CONTENT)
}

/// Looks for Ollama, LM Studio, llama.cpp and vLLM on the node's machine, at their default ports.
#[utoipa::path(
    get, path = "/api/v1/language-model/local", tag = "node",
    responses((status = 200, body = Vec<LocalModelServer>))
)]
async fn find_local_models(State(state): State<ApiState>) -> Json<Vec<LocalModelServer>> {
    Json(state.language_model.find_local().await)
}
