//! The models: the router with all tools, the router with each virtual server or language model, and the models for speech and embeddings.

use axum::{
    Json,
    extract::{Path, State},
};
use troupe_edge::Caller;
use troupe_multimodal::embedding::OwnModel;
use troupe_multimodal::speech::language::LanguageHint;
use troupe_protocol::{
    conversation::Scope,
    openai::models::{Model, ModelList},
    routing::ModelState,
    server::ServerName,
};

use super::{
    error::{HandlerResult, OpenAiRefusal},
    voices,
};
use crate::state::OpenAiState;
use crate::voices::{BETTER_SPEECH, SPEECH};

/// The model that can use all tools.
pub const ROUTER: &str = "troupe";
/// Another name of the node's own embedding model.
const OWN_EMBEDDING_ELSEWHERE: &str = "all-minilm-l6-v2";
/// OpenAI's names, which many programs send unless they are configured otherwise. They stand for the node's own models.
const EMBEDDING_ALIASES: [&str; 3] = [
    "text-embedding-3-small",
    "text-embedding-3-large",
    "text-embedding-ada-002",
];
const TRANSCRIPTION_ALIASES: [&str; 3] = ["whisper-1", "gpt-4o-transcribe", "gpt-4o-mini-transcribe"];
/// The model for speech recognition.
pub const TRANSCRIPTION: &str = "moonshine-tiny-en";
/// The multilingual model for speech recognition.
pub const WIDER_TRANSCRIPTION: &str = "whisper-base";
/// Creation date of the models that belong to every node: the first second of 2026.
const BUILT_IN_SINCE: i64 = 1_767_225_600;

/// All models.
pub async fn list(State(state): State<OpenAiState>, caller: Caller) -> Json<ModelList> {
    Json(all(&state, &caller).into())
}

/// One model.
pub async fn show(
    State(state): State<OpenAiState>,
    caller: Caller,
    Path(id): Path<String>,
) -> HandlerResult<Json<Model>> {
    let model = all(&state, &caller).into_iter().find(|model| model.id == id);
    model.map(Json).ok_or_else(|| no_model(&state, &id))
}

fn all(state: &OpenAiState, caller: &Caller) -> Vec<Model> {
    let mut models = vec![Model::new(ROUTER, BUILT_IN_SINCE)];
    let virtual_servers = state.virtual_servers.view();
    // A virtual server with the name of the router cannot be selected.
    let others = virtual_servers
        .values()
        .filter(|server| server.name.as_str() != ROUTER)
        .filter(|server| {
            state
                .gateway
                .directory()
                .shows_virtual_server(&caller.principal, &server.name)
        });
    let chats = others.map(|server| {
        let created = server.updated_at.unix_ms().div_euclid(1_000);
        Model::new(server.name.as_str(), created)
    });
    models.extend(chats);
    for name in state.router.language_models().all().names() {
        let id = if is_taken(state, name) {
            format!("{ROUTER}/{name}")
        } else {
            name.to_owned()
        };
        models.push(Model::new(&id, BUILT_IN_SINCE));
    }
    if state.router.embedder().is_ready() {
        models.push(Model::new(state.router.embedder().model(), BUILT_IN_SINCE));
    }
    let speech = &state.speech;
    for (status, name) in [
        (speech.hears(LanguageHint::Usual), TRANSCRIPTION),
        (speech.has_languages(), WIDER_TRANSCRIPTION),
        (speech.speaks(), SPEECH),
        (speech.has_voices(), BETTER_SPEECH),
    ] {
        if status.state == ModelState::Ready {
            models.push(Model::new(name, BUILT_IN_SINCE));
        }
    }
    models
}

/// What the `model` of a chat selects.
pub struct ModelSelection {
    /// The tools that the chat can use.
    pub scope: Scope,
    /// The name of the language model; nothing for the default.
    pub language_model: Option<String>,
}

/// Reads `TOOLS`, `LANGUAGE_MODEL` or `TOOLS/LANGUAGE_MODEL`, where `TOOLS` is `troupe` or a virtual server.
pub fn select(state: &OpenAiState, model: &str) -> HandlerResult<ModelSelection> {
    let selection = |scope, name: Option<&str>| {
        let language_model = name.map(str::to_owned);
        Ok(ModelSelection {
            scope,
            language_model,
        })
    };
    if let Some(scope) = scope(state, model) {
        return selection(scope, None);
    }
    if is_speech(state, model) {
        let reason =
            format!("must be `{ROUTER}` for questions; `{model}` is a speech model (POST /v1/audio/…)");
        return Err(OpenAiRefusal::at("model", reason));
    }
    if is_embedding(state, model) {
        let reason = format!(
            "must be `{ROUTER}` for questions; `{model}` is an embedding model (POST /v1/embeddings)"
        );
        return Err(OpenAiRefusal::at("model", reason));
    }
    let connected = state.router.language_models().all();
    if connected.named(model).is_some() {
        return selection(Scope::All, Some(model));
    }
    let parts = model
        .split_once('/')
        .filter(|(_, name)| connected.named(name).is_some());
    match parts.and_then(|(tools, name)| Some((scope(state, tools)?, name))) {
        Some((scope, name)) => selection(scope, Some(name)),
        None => Err(no_model(state, model)),
    }
}

fn scope(state: &OpenAiState, tools: &str) -> Option<Scope> {
    if tools == ROUTER {
        return Some(Scope::All);
    }
    let name: ServerName = tools.parse().ok()?;
    state.virtual_servers.get(tools).map(|_| Scope::Virtual { name })
}

/// Whether the name of a language model means something else here.
fn is_taken(state: &OpenAiState, name: &str) -> bool {
    scope(state, name).is_some() || is_speech(state, name) || is_embedding(state, name)
}

fn no_model(state: &OpenAiState, model: &str) -> OpenAiRefusal {
    let connected = state.router.language_models().all();
    let known: Vec<&str> = [ROUTER].into_iter().chain(connected.names()).collect();
    OpenAiRefusal::no_model(model, &known)
}

fn is_speech(state: &OpenAiState, model: &str) -> bool {
    [SPEECH, BETTER_SPEECH].contains(&model)
        || voices::is_alias(model)
        || transcription(state, model).is_some()
}

/// The speech recognition model for the name that a client sends. OpenAI's models are multilingual, so their names stand for the
/// multilingual model if it is installed.
pub fn transcription(state: &OpenAiState, model: &str) -> Option<&'static str> {
    let has_languages = || state.speech.has_languages().state == ModelState::Ready;
    match model {
        TRANSCRIPTION => Some(TRANSCRIPTION),
        WIDER_TRANSCRIPTION => Some(WIDER_TRANSCRIPTION),
        alias if TRANSCRIPTION_ALIASES.contains(&alias) => Some(if has_languages() {
            WIDER_TRANSCRIPTION
        } else {
            TRANSCRIPTION
        }),
        _ => None,
    }
}

/// Whether this names the embedding model.
pub fn is_embedding(state: &OpenAiState, model: &str) -> bool {
    let name = state.router.embedder().model();
    model.eq_ignore_ascii_case(name)
        || EMBEDDING_ALIASES.contains(&model)
        || name == OwnModel::English.name() && model.eq_ignore_ascii_case(OWN_EMBEDDING_ELSEWHERE)
}
