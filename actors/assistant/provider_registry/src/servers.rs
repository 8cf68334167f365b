//! Where language models are found: services with a known URL, and programs on this machine.

use std::time::Duration;

use futures::future::join_all;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep};
use troupe_outbound::http_client;
use troupe_protocol::error::innermost;
use troupe_protocol::language_model::{LanguageModelProvider, LocalModelServer, ModelApi};
use troupe_providers::{ChatClient, Outage, ProviderService};
use troupe_runtime::Deadline;
use url::Url;

use crate::LanguageModelError;

/// Name, title and base URL of services. Each URL has Chat Completions.
const PROVIDERS: [(&str, &str, &str); 9] = [
    ("anthropic", "Anthropic", "https://api.anthropic.com/v1"),
    ("deepseek", "DeepSeek", "https://api.deepseek.com/v1"),
    (
        "google",
        "Google Gemini",
        "https://generativelanguage.googleapis.com/v1beta/openai",
    ),
    ("groq", "Groq", "https://api.groq.com/openai/v1"),
    ("mistral", "Mistral", "https://api.mistral.ai/v1"),
    ("openai", "OpenAI", "https://api.openai.com/v1"),
    ("openrouter", "OpenRouter", "https://openrouter.ai/api/v1"),
    ("together", "Together AI", "https://api.together.xyz/v1"),
    ("xai", "xAI", "https://api.x.ai/v1"),
];

/// Programs that serve models, with their default ports.
const LOCAL_PROGRAMS: [(&str, u16); 4] = [
    ("Ollama", 11434),
    ("LM Studio", 1234),
    ("llama.cpp", 8080),
    ("vLLM", 8000),
];

/// What people copy with a base URL.
const CHAT_PATHS: [&str; 3] = ["/chat/completions", "/responses", "/messages"];

pub const LOCAL_ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
const REMOTE_ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
/// How long the status waits for the connected endpoint.
const CHECK_TIMEOUT: Duration = Duration::from_secs(2);
/// The longest timeout of a source of secrets.
const SIGN_IN_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a server may refuse to list its models while it loads one, as llama.cpp does.
const LOADING_TIMEOUT: Duration = Duration::from_secs(60);
pub const LOADING_PAUSE: Duration = Duration::from_secs(1);
/// Services list a few hundred models, each with some 200 bytes.
const LIST_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Most models that an error names. People choose their model from this list, so it has room for all of a large provider.
const MODELS_NAMED_MAX: usize = 120;

pub fn providers() -> Vec<LanguageModelProvider> {
    let provider = |(name, title, url): (&str, &str, &str)| LanguageModelProvider {
        name: name.to_owned(),
        title: title.to_owned(),
        url: url.to_owned(),
    };
    PROVIDERS.into_iter().map(provider).collect()
}

/// The base URL that a person gave, by itself or as the short name of a provider or local program.
pub fn base_url(given: &str) -> Result<Url, LanguageModelError> {
    let given = given.trim();
    let known = PROVIDERS
        .iter()
        .find(|(name, ..)| name.eq_ignore_ascii_case(given))
        .map(|(.., url)| (*url).to_owned());
    let local = || {
        let plain = |name: &str| name.to_lowercase().replace([' ', '.', '-'], "");
        let program = LOCAL_PROGRAMS
            .iter()
            .find(|(name, _)| plain(name) == plain(given));
        program.map(|(_, port)| local_url(*port))
    };
    let text = known.or_else(local).unwrap_or_else(|| given.to_owned());
    // Other queries may carry a key, and the URL is stored and shown in clear text.
    let url = Url::parse(&text).ok().filter(|url| {
        let has_other_query = url
            .query_pairs()
            .any(|(name, _)| name != ProviderService::API_VERSION);
        matches!(url.scheme(), "http" | "https") && url.host().is_some() && !has_other_query
    });
    let mut url = url.ok_or_else(|| LanguageModelError::InvalidUrl(given.to_owned()))?;
    let path = url.path().trim_end_matches('/');
    let path = match CHAT_PATHS
        .iter()
        .find_map(|end| path.strip_suffix(end))
        .unwrap_or(path)
    {
        "" if ProviderService::is_azure(&url) => "/openai/v1",
        "" if ProviderService::new(&url, None, None).api == ModelApi::Gemini => "/v1beta",
        "" => "/v1",
        path => path,
    };
    let path = path.to_owned();
    url.set_path(&path);
    Ok(url)
}

/// Whether this is the endpoint of a service with a known URL.
pub fn is_provider(url: &Url) -> bool {
    let mut providers = PROVIDERS
        .iter()
        .filter_map(|(.., provider)| Url::parse(provider).ok());
    providers.any(|provider| provider.host() == url.host())
}

/// A model's name without what endpoints add to it.
pub fn own_name(model: &str) -> &str {
    let name = model.strip_prefix("models/").unwrap_or(model);
    name.strip_suffix(":latest").unwrap_or(name)
}

fn local_url(port: u16) -> String {
    format!("http://127.0.0.1:{port}/v1")
}

/// The programs on this machine that answer at their default ports.
pub async fn find_local() -> Vec<LocalModelServer> {
    find_at(&LOCAL_PROGRAMS).await
}

/// Those of these programs that answer at these ports.
pub async fn find_at(programs: &[(&str, u16)]) -> Vec<LocalModelServer> {
    let find = async |(program, port): &(&str, u16)| {
        let url = local_url(*port);
        let base_url = Url::parse(&url).ok()?;
        let models = list(ProviderService::new(&base_url, None, None), LOCAL_ANSWER_TIMEOUT)
            .await
            .ok()?;
        Some(LocalModelServer {
            program: (*program).to_owned(),
            url,
            models: chat_models(&models).map(str::to_owned).collect(),
        })
    };
    let found = join_all(programs.iter().map(find)).await;
    found.into_iter().flatten().collect()
}

/// The only model of an endpoint that can chat.
pub async fn only_model(service: ProviderService<'_>) -> Result<String, LanguageModelError> {
    // A deployment at Azure is one model, and has no list.
    if let Some((_, deployment)) = service.base_url.path().split_once("/openai/deployments/") {
        return Ok(deployment.to_owned());
    }
    let until = Instant::now() + LOADING_TIMEOUT;
    let models = loop {
        match models_of(service).await {
            Err(GetError::Status(503)) if Instant::now() < until => sleep(LOADING_PAUSE).await,
            listed => break listed.map_err(|failure| failure.explained(service))?,
        }
    };
    let names: Vec<&str> = chat_models(&models).collect();
    match names.as_slice() {
        [] => Err(LanguageModelError::NoModel),
        [only] => Ok((*only).to_owned()),
        _ => Err(LanguageModelError::SeveralModels(named(&names))),
    }
}

/// Why an endpoint does not respond at the moment or has refused the last request, and what to do. An endpoint without a list of
/// models is available.
pub async fn problem_of(client: &ChatClient) -> Option<LanguageModelError> {
    let service = client.settings().service();
    let check = request(service, service.url("/models"), CHECK_TIMEOUT);
    // A slow source of secrets says nothing about the endpoint.
    let checked = tokio::time::timeout(2 * CHECK_TIMEOUT, check).await;
    let failure = checked.ok().and_then(Result::err);
    client.checked(failure.as_ref().and_then(GetError::outage));
    match failure {
        Some(failure @ (GetError::Status(401) | GetError::SignIn(_))) => Some(failure.explained(service)),
        _ => Some(LanguageModelError::of_outage(client.outage()?, service.base_url)),
    }
}

/// The models of an endpoint for the person who asked for an unknown one; nothing if it has the model, or does not tell.
pub async fn models_instead_of(model: &str, service: ProviderService<'_>) -> Option<String> {
    let models = models_of(service).await.ok()?;
    let is_known = models.iter().any(|listed| listed.id() == own_name(model));
    let names: Vec<&str> = chat_models(&models).collect();
    (!is_known && !names.is_empty()).then(|| named(&names))
}

fn named(names: &[&str]) -> String {
    let mut text = names[..names.len().min(MODELS_NAMED_MAX)].join(", ");
    if names.len() > MODELS_NAMED_MAX {
        text.push_str(&format!(" and {} more", names.len() - MODELS_NAMED_MAX));
    }
    text
}

fn chat_models(models: &[ListedModel]) -> impl Iterator<Item = &str> {
    models
        .iter()
        .filter(|model| model.generates_content())
        .map(ListedModel::id)
        .filter(|id| is_chat_model(id))
}

/// All models of an endpoint.
pub async fn models_of(service: ProviderService<'_>) -> Result<Vec<ListedModel>, GetError> {
    list(service, REMOTE_ANSWER_TIMEOUT).await
}

/// One model of Anthropic or Gemini, also by an alias that their lists omit.
pub async fn model_at(service: ProviderService<'_>, model: &str) -> Result<ListedModel, GetError> {
    let url = service.url(&format!("/models/{}", own_name(model)));
    get(service, url, REMOTE_ANSWER_TIMEOUT).await
}

async fn list(service: ProviderService<'_>, timeout: Duration) -> Result<Vec<ListedModel>, GetError> {
    let mut url = service.url("/models");
    // These lists have pages, of 1,000 models at most.
    match service.api {
        ModelApi::Anthropic => url.set_query(Some("limit=1000")),
        ModelApi::Gemini => url.set_query(Some("pageSize=1000")),
        ModelApi::ChatCompletions | ModelApi::Responses => {}
    }
    Ok(get::<ModelList>(service, url, timeout).await?.into_models())
}

/// A list of models; Together sends the bare array.
#[derive(Deserialize)]
#[serde(untagged)]
enum ModelList {
    Object {
        data: Vec<ListedModel>,
    },
    Gemini {
        models: Vec<ListedModel>,
    },
    Array(Vec<ListedModel>),
    /// Programs in Go, such as Ollama, write an empty list as `null`. Only an object with this member matches.
    Empty {
        #[serde(rename = "data")]
        _data: (),
    },
}

impl ModelList {
    fn into_models(self) -> Vec<ListedModel> {
        match self {
            Self::Object { data: models } | Self::Gemini { models } | Self::Array(models) => models,
            Self::Empty { .. } => Vec::new(),
        }
    }
}

/// A model in such a list. Each service names the length of the context in its own way.
#[derive(Debug, Deserialize)]
pub struct ListedModel {
    id: Option<String>,
    /// Gemini's ID; a title elsewhere.
    name: Option<String>,
    #[serde(default, rename = "supportedGenerationMethods")]
    gemini_methods: Option<Vec<String>>,
    #[serde(default, rename = "inputTokenLimit")]
    gemini_context: Option<u32>,
    /// Of OpenRouter and Together.
    #[serde(default)]
    context_length: Option<u32>,
    /// Of Groq.
    #[serde(default)]
    context_window: Option<u32>,
    /// Of Mistral.
    #[serde(default)]
    max_context_length: Option<u32>,
    /// Of Anthropic.
    #[serde(default)]
    max_input_tokens: Option<u32>,
    /// Of vLLM.
    #[serde(default)]
    pub max_model_len: Option<u32>,
}

impl ListedModel {
    /// Its name in requests.
    pub fn id(&self) -> &str {
        own_name(self.id.as_deref().or(self.name.as_deref()).unwrap_or_default())
    }

    fn generates_content(&self) -> bool {
        let methods = self.gemini_methods.as_ref();
        methods.is_none_or(|methods| methods.iter().any(|method| method == "generateContent"))
    }

    /// How much the model reads at once, if the list tells.
    pub fn context_tokens(&self) -> Option<u32> {
        let known = [
            self.gemini_context,
            self.context_length,
            self.context_window,
            self.max_context_length,
            self.max_input_tokens,
            self.max_model_len,
        ];
        known.into_iter().flatten().find(|tokens| *tokens > 0)
    }
}

/// Why an endpoint did not answer a simple request.
#[derive(Debug)]
pub enum GetError {
    Unreachable(String),
    Status(u16),
    Unexpected(String),
    /// The key or a header cannot be read. The text follows "the endpoint".
    SignIn(String),
}

impl GetError {
    fn unreachable(error: reqwest::Error) -> Self {
        Self::Unreachable(innermost(&error.without_url()).to_string())
    }

    /// Whether the endpoint is down. Other errors are responses.
    pub fn outage(&self) -> Option<Outage> {
        match self {
            Self::Unreachable(detail) => Some(Outage::Unreachable(detail.clone())),
            Self::Status(status @ 502..=504) => Some(Outage::Status(*status)),
            Self::Status(_) | Self::Unexpected(_) | Self::SignIn(_) => None,
        }
    }

    /// Why the models of an endpoint cannot be listed.
    fn explained(self, service: ProviderService<'_>) -> LanguageModelError {
        let url = service.base_url.to_string();
        let has_key = service.has_credentials();
        let detail = match self {
            Self::Unreachable(detail) => return LanguageModelError::Unreachable { url, detail },
            Self::SignIn(text) => return LanguageModelError::Endpoint(text),
            Self::Status(401 | 403) if !has_key => return LanguageModelError::KeyNeeded { url },
            Self::Status(status @ (401 | 403)) => {
                let detail = format!("HTTP {status}");
                return LanguageModelError::KeyRejected { url, detail };
            }
            Self::Status(status) => format!("HTTP {status}"),
            Self::Unexpected(detail) => detail,
        };
        LanguageModelError::NoModelList { url, detail }
    }
}

/// Reads JSON from an endpoint.
pub async fn get<T: DeserializeOwned>(
    service: ProviderService<'_>,
    url: Url,
    timeout: Duration,
) -> Result<T, GetError> {
    let mut response = request(service, url, timeout).await?;
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(GetError::unreachable)? {
        if body.len() + chunk.len() > LIST_BYTES_MAX {
            let detail = format!("the response has more than {LIST_BYTES_MAX} bytes");
            return Err(GetError::Unexpected(detail));
        }
        body.extend_from_slice(&chunk);
    }
    let unexpected = |_| GetError::Unexpected("the response is not a list of models".to_owned());
    serde_json::from_slice(&body).map_err(unexpected)
}

/// Sends a GET request and checks the status of the response. The timeout includes the body.
async fn request(
    service: ProviderService<'_>,
    url: Url,
    timeout: Duration,
) -> Result<reqwest::Response, GetError> {
    let client = http_client::builder_for(&url)
        .no_gzip()
        .timeout(timeout)
        .redirect(reqwest::redirect::Policy::none())
        .build()
        .map_err(GetError::unreachable)?;
    let mut has_renewed = false;
    loop {
        let read = service.read_credentials(Deadline::within(SIGN_IN_TIMEOUT)).await;
        let credentials = read.map_err(|error| GetError::SignIn(error.to_string()))?;
        let service = ProviderService {
            credentials: credentials.as_ref(),
            ..service
        };
        let request = service.authorized(client.get(url.clone()));
        let response = request.send().await.map_err(GetError::unreachable)?;
        match response.status() {
            status if status.is_success() => return Ok(response),
            status if !has_renewed && service.renew(status.as_u16()) => has_renewed = true,
            status => return Err(GetError::Status(status.as_u16())),
        }
    }
}

fn is_chat_model(id: &str) -> bool {
    let id = id.to_lowercase();
    let others = [
        "embed",
        "whisper",
        "tts",
        "dall-e",
        "moderation",
        "rerank",
        "transcribe",
        "image",
        "realtime",
    ];
    !others.iter().any(|other| id.contains(other))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_base_url_may_be_a_name() {
        let url = |given| base_url(given).map(String::from);
        assert_eq!(url("OpenAI").unwrap(), "https://api.openai.com/v1");
        assert_eq!(url("lm studio").unwrap(), "http://127.0.0.1:1234/v1");
        assert_eq!(url("llama.cpp").unwrap(), "http://127.0.0.1:8080/v1");
        assert_eq!(url(" http://gpu:8000/v1/ ").unwrap(), "http://gpu:8000/v1");
        assert_eq!(url("http://gpu:8000").unwrap(), "http://gpu:8000/v1");
        assert_eq!(url("https://x/api/chat/completions").unwrap(), "https://x/api");
        assert_eq!(
            url("https://x.openai.azure.com/").unwrap(),
            "https://x.openai.azure.com/openai/v1"
        );
        assert_eq!(
            url("https://x/openai/deployments/d/chat/completions?api-version=1").unwrap(),
            "https://x/openai/deployments/d?api-version=1"
        );
        for wrong in ["opnai", "ftp://x/v1", "https://x/v1?key=1", ""] {
            assert!(url(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn the_context_is_read_from_every_kind_of_list() {
        for (list, tokens) in [
            (
                r#"{"data": [{"id": "m", "context_length": 8192, "pricing": {}}]}"#,
                Some(8_192),
            ),
            (
                r#"[{"id": "m", "name": "Title", "context_length": 8192}]"#,
                Some(8_192),
            ),
            (
                r#"{"models": [{"name": "models/m", "inputTokenLimit": 4096}]}"#,
                Some(4_096),
            ),
            (r#"{"data": [{"id": "m", "max_model_len": 4096}]}"#, Some(4_096)),
            (
                r#"{"object": "list", "data": [{"id": "m", "owned_by": "library"}]}"#,
                None,
            ),
        ] {
            let models = serde_json::from_str::<ModelList>(list).unwrap().into_models();
            assert_eq!(
                (models[0].id(), models[0].context_tokens()),
                ("m", tokens),
                "{list}"
            );
        }
    }

    #[test]
    fn null_is_an_empty_list() {
        let list = |text| serde_json::from_str::<ModelList>(text).map(ModelList::into_models);
        assert!(list(r#"{"object": "list", "data": null}"#).unwrap().is_empty());
        assert!(list(r#"{"error": "unknown path"}"#).is_err());
    }

    #[test]
    fn only_models_that_chat_are_offered() {
        assert!(is_chat_model("qwen3:8b") && is_chat_model("gpt-5-mini"));
        assert!(!is_chat_model("nomic-embed-text") && !is_chat_model("whisper-1"));
    }
}
