//! The engine on its own thread: loaded with the first question, and unloaded when idle.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use serde_json::Value;
use tokio_util::sync::CancellationToken;
use troupe_multimodal::onnx::ModelError;
use troupe_multimodal::worker::{IDLE_MAX, ModelWorker, Priority};
use troupe_phrasebook::routing::planner::{embedded::LocalModel, file};
use troupe_providers::ChatMessage;

use crate::engine::{Engine, EngineError, Speaker};

/// The model that the planner asks.
pub struct LanguageModel(ModelWorker<Engine>);

impl LanguageModel {
    /// The model in this file, which is read with the first question.
    pub fn new(path: PathBuf) -> Arc<Self> {
        let load = move || Engine::load(&path, file::SHA256).map_err(as_model_error);
        Arc::new(Self(ModelWorker::new("language model", IDLE_MAX, load)))
    }
}

impl LocalModel for LanguageModel {
    fn name(&self) -> &str {
        file::MODEL
    }

    fn complete(
        &self,
        chat: Vec<ChatMessage>,
        schema: Value,
        within: Duration,
    ) -> BoxFuture<'_, Result<String, String>> {
        let until = Instant::now() + within;
        let given_up = CancellationToken::new();
        let is_wanted = {
            let given_up = given_up.clone();
            move || !given_up.is_cancelled() && Instant::now() < until
        };
        let chat: Vec<(Speaker, String)> = chat.into_iter().map(spoken).collect();
        Box::pin(async move {
            let _waits = given_up.drop_guard();
            let work = self.0.run(Priority::Live, move |engine| {
                let written = engine.complete(&chat, &schema, &is_wanted);
                written.map_err(as_model_error)
            });
            match tokio::time::timeout(within, work).await {
                Ok(written) => written.map_err(|error| error.to_string()),
                Err(_) => Err("the model did not answer in time".to_owned()),
            }
        })
    }
}

fn spoken(message: ChatMessage) -> (Speaker, String) {
    match message {
        ChatMessage::System(text) => (Speaker::System, text),
        ChatMessage::User(text) | ChatMessage::Tool { text, .. } => (Speaker::User, text),
        ChatMessage::Assistant { text, .. } => (Speaker::Assistant, text),
        ChatMessage::Picture(_) => (Speaker::User, String::new()),
    }
}

fn as_model_error(error: EngineError) -> ModelError {
    match error {
        EngineError::Model { path, reason } => ModelError::Model { path, reason },
        other => ModelError::Run(other.to_string()),
    }
}
