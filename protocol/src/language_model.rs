//! The language models that answer questions: connecting them for the whole cluster, and their usage.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::access::{ClearText, SecretName};
use crate::error::Problem;
use crate::known_fields::stated;

/// The connected language models, and services that offer others.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LanguageModelStatus {
    /// Default model; absent if the phrasebook answers questions.
    pub connected: Option<LanguageModel>,
    /// Reason why the default model cannot be used at the moment.
    pub problem: Option<String>,
    /// Advice for better or faster answers.
    pub advice: Option<String>,
    /// All connected models, the default first.
    #[serde(default)]
    pub models: Vec<LanguageModel>,
    /// Name of the model that answers when another model fails.
    pub fallback: Option<String>,
    /// The administrator's instructions for all conversations.
    pub instructions: Option<String>,
    /// Model that is being tested, or the last model that could not be connected.
    pub trial: Option<LanguageModelTrial>,
    /// Services with a known URL.
    pub providers: Vec<LanguageModelProvider>,
}

/// A test of a language model before it is connected. Large models take minutes to load.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LanguageModelTrial {
    /// Base URL of the endpoint.
    pub url: String,
    /// Name of the model, once it is known.
    pub model: Option<String>,
    /// Reason why the model was not connected; absent during the test.
    pub problem: Option<Problem>,
}

/// A connected language model.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LanguageModel {
    /// Name by which people choose the model.
    #[serde(default)]
    pub name: String,
    /// Base URL of the endpoint, such as `http://127.0.0.1:11434/v1`.
    pub url: String,
    /// Name of the model at the endpoint.
    pub model: String,
    /// Whether an API key is stored for the endpoint.
    pub has_key: bool,
    /// Name of the secret from which the API key is read, if the model refers to one.
    pub api_key_secret: Option<SecretName>,
    /// Names of the further headers of each request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub header_names: Vec<String>,
    /// Whether `router.planner_url` in the node's configuration file sets the model. This model is the default on
    /// that node.
    pub is_from_file: bool,
    /// Context length in tokens, if it is known.
    pub context_tokens: Option<u32>,
    /// Context length that an administrator has set in place of the reported one.
    pub context_override: Option<u32>,
    /// API that an administrator has chosen.
    pub api: Option<ModelApi>,
    /// Members that are added to each request.
    #[schema(value_type = Option<Object>)]
    pub extra: Option<serde_json::Map<String, serde_json::Value>>,
    /// Prices of the model's tokens.
    pub prices: Option<ModelPrices>,
    /// Reason why the model cannot be used at the moment, or why its last request failed.
    pub problem: Option<String>,
    /// Advice for better or faster answers.
    pub advice: Option<String>,
}

/// Prices of a million tokens, in any currency.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ModelPrices {
    /// Price of input tokens.
    pub input: f64,
    /// Price of input tokens that the provider reads from its prompt cache. Default: `input`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cached_input: Option<f64>,
    /// Price of output tokens, including reasoning.
    pub output: f64,
}

/// A language model that a conversation can use.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ModelChoice {
    /// Name of the model.
    pub name: String,
    /// Whether the model answers unless another model is chosen.
    pub is_default: bool,
}

/// Changes to the settings of all language models. Absent fields keep their values.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LanguageModelPatch {
    /// Name of the model that answers unless another model is chosen.
    pub default: Option<String>,
    /// Name of the model that answers when another model fails; `null` for none.
    #[serde(default, deserialize_with = "stated")]
    #[schema(value_type = Option<String>)]
    pub fallback: Option<Option<String>>,
    /// Instructions for all conversations, at most 32,768 bytes. An empty text removes the instructions.
    pub instructions: Option<String>,
}

/// The API by which Troupe talks to a model.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    ToSchema,
    strum::Display,
    strum::EnumString,
    strum::VariantNames,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum ModelApi {
    /// OpenAI's Chat Completions API, which local servers and most services offer.
    ChatCompletions,
    /// OpenAI's Responses API.
    Responses,
    /// Anthropic's Messages API.
    Anthropic,
    /// Google's Gemini API.
    Gemini,
}

/// Tokens and cost of requests to a language model.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ModelUsage {
    /// Name of the model that answered last.
    pub model: String,
    /// Tokens that were sent, including cached ones.
    pub input_tokens: u64,
    /// Input tokens that the provider read from its prompt cache.
    pub cached_input_tokens: u64,
    /// Tokens that the model wrote, including its reasoning.
    pub output_tokens: u64,
    /// Cost in the currency of the model's prices; 0 without prices.
    pub cost: f64,
    /// Whether tokens were estimated, because the endpoint did not report them.
    pub estimated: bool,
}

impl ModelUsage {
    /// Input and output tokens together.
    pub fn tokens(&self) -> u64 {
        self.input_tokens.saturating_add(self.output_tokens)
    }

    /// Adds a later request.
    pub fn add(&mut self, later: &Self) {
        self.model.clone_from(&later.model);
        self.input_tokens = self.input_tokens.saturating_add(later.input_tokens);
        self.cached_input_tokens = self.cached_input_tokens.saturating_add(later.cached_input_tokens);
        self.output_tokens = self.output_tokens.saturating_add(later.output_tokens);
        // In billionths, so that sums have no long tail of digits.
        self.cost = ((self.cost + later.cost) * 1e9).round() / 1e9;
        self.estimated |= later.estimated;
    }
}

/// A service that offers language models.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LanguageModelProvider {
    /// Short name, such as `openai`.
    pub name: String,
    /// Full name.
    pub title: String,
    /// Base URL of the endpoint.
    pub url: String,
}

/// Request to connect a language model.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ConnectLanguageModel {
    /// Base URL of an OpenAI-compatible endpoint, or the short name of a provider.
    pub url: String,
    /// Name of the model. It may be left out if the endpoint offers a single model.
    pub model: Option<String>,
    /// Name by which people choose the model. Default: `model`.
    pub name: Option<String>,
    /// API key. If it is left out, the key stored for the same URL is used.
    pub api_key: Option<String>,
    /// In place of `api_key`: name of a secret that is read for each request, such as `vertex:token`.
    pub api_key_secret: Option<SecretName>,
    /// Further headers of each request. Each value refers to a secret, such as `Bearer ${secret:NAME}`. If the field is
    /// left out, the headers stored for the same URL are used.
    pub headers: Option<BTreeMap<String, ClearText>>,
    /// API of the endpoint. Default: that of the provider at `url`, otherwise `chat_completions`.
    pub api: Option<ModelApi>,
    /// Members that are added to each request, such as `{"reasoning_effort": "low"}`. `null` removes a member.
    #[schema(value_type = Option<Object>)]
    pub extra: Option<serde_json::Map<String, serde_json::Value>>,
    /// Prices of the model's tokens. Default: the model is free.
    pub prices: Option<ModelPrices>,
    /// Context length in tokens. Default: the length that the endpoint reports.
    pub context_override: Option<u32>,
}

/// Leaves out the API key, so that logs do not contain it.
impl std::fmt::Debug for ConnectLanguageModel {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ConnectLanguageModel")
            .field("url", &self.url)
            .field("model", &self.model)
            .finish_non_exhaustive()
    }
}

/// A model server on the node's machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LocalModelServer {
    /// Program that uses this port by default, such as `Ollama`.
    pub program: String,
    /// Base URL of the endpoint.
    pub url: String,
    /// Names of its models.
    pub models: Vec<String>,
}
