//! The context length of a model. Without it, a server may silently drop a part of a question.
//!
//! Many services report it in their list of models. Ollama (for loaded models), LM Studio and llama.cpp have their own endpoints for
//! it.

use futures::future::join_all;
use serde_json::Value;
use troupe_protocol::language_model::ModelApi;
use troupe_providers::{ChatClient, ProviderService};

use crate::servers::{self, GetError, own_name};

/// Enough for long results and conversations.
const TOKENS_ENOUGH: u32 = 16_000;

/// The context length that an endpoint reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReadContext {
    pub tokens: u32,
    pub server: ModelServerKind,
}

/// The kinds of servers whose context length is a setting.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ModelServerKind {
    Ollama,
    LmStudio,
    LlamaCpp,
    Vllm,
    #[default]
    Other,
}

impl ModelServerKind {
    /// Whether the context length may change with a restart of the server.
    pub fn may_change(self) -> bool {
        self != Self::Other
    }
}

/// Advice for a context that is too short.
pub fn advice(tokens: u32, server: ModelServerKind) -> Option<String> {
    if tokens >= TOKENS_ENOUGH {
        return None;
    }
    let remedy = match server {
        ModelServerKind::Ollama => "Start Ollama with OLLAMA_CONTEXT_LENGTH=32768.",
        ModelServerKind::LmStudio => "Load the model with a context length of 32768 in LM Studio.",
        ModelServerKind::LlamaCpp => "Start llama-server with --ctx-size 32768.",
        ModelServerKind::Vllm => "Start vLLM with a larger --max-model-len.",
        ModelServerKind::Other => {
            "Choose a model with a longer context; with Ollama, start it with OLLAMA_CONTEXT_LENGTH=32768."
        }
    };
    Some(format!(
        "The model reads at most {tokens} tokens at once. Troupe therefore shortens long results and conversations. {remedy}"
    ))
}

/// Asks the endpoint for the context length; nothing if it does not report one. The client learns whether the endpoint
/// responds, and its kind.
pub async fn read(client: &ChatClient) -> Option<ReadContext> {
    let context = ask(client).await?;
    if context.server != ModelServerKind::Other {
        client.recognise_as_self_hosted();
    }
    Some(context)
}

async fn ask(client: &ChatClient) -> Option<ReadContext> {
    let service = client.settings().service();
    let model = client.model();
    let base_url = service.base_url;
    let listed = match service.api {
        ModelApi::Anthropic | ModelApi::Gemini => servers::model_at(service, model).await.map(Some),
        ModelApi::ChatCompletions | ModelApi::Responses => {
            let models = servers::models_of(service).await;
            models.map(|models| models.into_iter().find(|listed| listed.id() == own_name(model)))
        }
    };
    client.checked(listed.as_ref().err().and_then(GetError::outage));
    if let Ok(Some(listed)) = listed
        && let Some(tokens) = listed.context_tokens()
    {
        let server = if listed.max_model_len.is_some() {
            ModelServerKind::Vllm
        } else {
            ModelServerKind::Other
        };
        return Some(ReadContext { tokens, server });
    }
    if servers::is_provider(base_url) || ProviderService::is_azure(base_url) {
        return None;
    }
    // These paths are outside the OpenAI-compatible endpoint.
    let base = base_url.path().trim_end_matches('/');
    let root = base.strip_suffix("/v1").unwrap_or(base);
    let own = [
        (ModelServerKind::Ollama, "/api/ps"),
        (ModelServerKind::LmStudio, "/api/v0/models"),
        (ModelServerKind::LlamaCpp, "/props"),
    ];
    let asked = own.map(async |(server, path)| {
        let mut url = base_url.clone();
        url.set_path(&format!("{root}{path}"));
        let answer = servers::get(service, url, servers::LOCAL_ANSWER_TIMEOUT).await;
        let tokens = tokens_in(&answer.ok()?, server, model)?;
        Some(ReadContext { tokens, server })
    });
    join_all(asked).await.into_iter().flatten().next()
}

/// The context length in a server's own answer.
fn tokens_in(answer: &Value, server: ModelServerKind, model: &str) -> Option<u32> {
    let entry = |list: &str, name: &str| {
        let mut entries = answer.get(list)?.as_array()?.iter();
        entries.find(|entry| {
            entry[name]
                .as_str()
                .is_some_and(|name| own_name(name) == own_name(model))
        })
    };
    let tokens = match server {
        ModelServerKind::Ollama => entry("models", "name")?.get("context_length"),
        ModelServerKind::LmStudio => entry("data", "id")?.get("loaded_context_length"),
        ModelServerKind::LlamaCpp => answer.pointer("/default_generation_settings/n_ctx"),
        ModelServerKind::Vllm | ModelServerKind::Other => None,
    };
    u32::try_from(tokens?.as_u64()?).ok().filter(|tokens| *tokens > 0)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_server_tells_the_context_in_its_own_way() {
        let ollama = json!({ "models": [{ "name": "qwen3:latest", "context_length": 4096, "size": 1 }] });
        assert_eq!(tokens_in(&ollama, ModelServerKind::Ollama, "qwen3"), Some(4_096));
        assert_eq!(tokens_in(&ollama, ModelServerKind::Ollama, "llama4"), None);
        let studio = json!({ "data": [{ "id": "qwen3", "loaded_context_length": 8192, "max_context_length": 65536 }] });
        assert_eq!(
            tokens_in(&studio, ModelServerKind::LmStudio, "qwen3"),
            Some(8_192)
        );
        let llama = json!({ "default_generation_settings": { "n_ctx": 2048 } });
        assert_eq!(tokens_in(&llama, ModelServerKind::LlamaCpp, "any"), Some(2_048));
    }

    #[test]
    fn a_short_context_comes_with_the_setting_to_change() {
        let advice = |tokens| advice(tokens, ModelServerKind::Ollama);
        assert!(
            advice(4_096).is_some_and(|text| text.contains("4096") && text.contains("OLLAMA_CONTEXT_LENGTH"))
        );
        assert_eq!(advice(32_768), None);
    }
}
