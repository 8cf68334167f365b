//! `/v1`: the OpenAI API, for clients that support it. A question is a chat message; the answer comes from the router and the
//! tool that it calls.
//!
//! - Passages that a program adds to the question become an attached file. Files come as `data:`
//!   URLs, do not appear among the documents, and are deleted a day after the last question that includes them.
//! - System and developer messages reach only a language model, after Troupe's own instructions.
//! - `usage` sums all requests to the language model. Without one, four bytes count as one token.
//! - OpenAI's names of models for speech and embeddings stand for the local models.
//!
//! # Layout
//! - [`chat`]: `/v1/chat/completions`; [`stream`]: a turn as chunks, pure; [`thread`]: identifies the conversation of a chat,
//!   pure
//! - [`responses`]: responses that continue each other, `/v1/responses`
//! - [`realtime`]: conversations over a WebSocket, `/v1/realtime`
//! - [`turn`]: a question in progress, for all endpoints; [`pieces`]: its events as a stream
//! - [`housekeeping`]: requests that chat programs make by themselves; [`plain_reply`]: a language model without tools
//! - [`models`]: the list of models, `/v1/models`: `troupe`, each virtual server, the embedding model
//! - [`audio`]: transcripts, `/v1/audio/transcriptions`; [`speech`]: `/v1/audio/speech`; [`voices`]: its models and voices
//! - [`embeddings`][]: `/v1/embeddings`
//! - [`error`]: errors in the format of this API; [`state`]: the handles of the handlers
//!
//! Authentication, roles, body limits and traces are the same as for all other paths.

mod audio;
mod chat;
mod embeddings;
mod error;
mod housekeeping;
mod models;
mod pieces;
mod plain_reply;
mod realtime;
mod responses;
mod speech;
mod state;
mod stream;
mod thread;
mod turn;
mod voices;

use axum::{
    Router,
    extract::Request,
    middleware::{self, Next},
    routing::{get, post},
};
use troupe_edge::consistency::wait_until_visible;

pub use state::{OpenAiContext, OpenAiState, SharedBudgets};

/// The routes of the OpenAI API.
pub fn routes(state: OpenAiState) -> Router {
    // Only a deletion waits; the other routes read, or lead turns.
    let wait_for_nodes = middleware::from_fn_with_state(state.edge.clone(), wait_until_visible);
    Router::new()
        .route("/v1/models", get(models::list))
        .route("/v1/models/{*id}", get(models::show))
        .route("/v1/chat/completions", post(chat::complete))
        .route("/v1/responses", post(responses::create))
        .route(
            "/v1/responses/{id}",
            get(responses::show)
                .delete(responses::delete)
                .route_layer(wait_for_nodes),
        )
        .route("/v1/responses/{id}/input_items", get(responses::input_items))
        .route("/v1/completions", post(chat::complete_text))
        .route("/v1/embeddings", post(embeddings::embed))
        .route("/v1/audio/transcriptions", post(audio::transcribe))
        .route("/v1/audio/speech", post(speech::speak))
        .route("/v1/realtime", get(realtime::open))
        .with_state(state)
}

/// Gives errors at the paths of this API its format, those of the common layers included.
pub fn with_own_errors(router: Router) -> Router {
    router.layer(middleware::from_fn(async |request: Request, next: Next| {
        let is_openai = error::is_face(request.uri().path());
        let response = next.run(request).await;
        if is_openai {
            error::reshaped(response)
        } else {
            response
        }
    }))
}
