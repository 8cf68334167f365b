//! A client of language models: local servers and cloud services, each by its API.
//!
//! It streams, takes a whole answer where the server sends one, puts tool calls together, tries again what may work the
//! second time, and counts what it costs. What is said and what follows from it is its callers' business.
//!
//! # Layout
//! - [`connected`], [`models`]: the models of a node, with the default and the fallback
//! - [`request`]: what is asked; `dialogue`: in the order that every API accepts; `parameters`: JSON Schemas that every endpoint
//!   accepts; `picture`: pictures that every provider accepts. Pure
//! - `service`: which API an endpoint has; [`sign_in`]: keys and headers from secrets
//! - `completions`: Chat Completions; `own_apis`: Responses, Anthropic and Gemini
//! - [`reply`]: what is answered, put together from its pieces; `native`: what goes back to the provider; `thoughts`: what is no part
//!   of the answer; `written_calls`: calls within its text; `repetition`: answers without an end; `ending`: why it ended. Pure
//! - `listener`: hands text on
//! - [`error`]: what goes wrong, and whether another attempt may help. Pure
//! - `adaptation`: what an endpoint refuses, and how requests change because of it; `quirks`: these changes as they are stored
//! - `context`: how much its model reads. Pure
//! - here: the client, with retries, outages and costs for all APIs

mod adaptation;
mod completions;
pub mod connected;
mod context;
mod dialogue;
mod ending;
pub mod error;
mod listener;
pub mod meter;
pub mod models;
mod native;
mod own_apis;
mod parameters;
mod picture;
mod quirks;
mod repetition;
pub mod reply;
pub mod request;
mod service;
pub mod sign_in;
mod thoughts;
mod written_calls;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use secrecy::{ExposeSecret, SecretString};
use serde_json::{Map, Value};
use sha2::{Digest, Sha256};
use tokio::time::{Instant, sleep, timeout_at};
use troupe_outbound::http_client;
use troupe_protocol::address::is_on_this_machine;
use troupe_protocol::language_model::{ModelApi, ModelUsage};
use url::Url;

pub use ending::FinishReason;
pub use error::{EndpointError, Outage};
pub use native::NativeReply;
pub use picture::Picture;
pub use reply::ChatReply;
pub use request::{ChatMessage, ChatRequest, FunctionCall, FunctionTool, ToolChoice};
pub use service::ProviderService;

use adaptation::RequestAttempt;
use context::{ContextLimit, KnownContext};
use dialogue::Dialogue;
use listener::TextListener;
use quirks::ProviderQuirks;
use reply::{PartialReply, WrittenCalls};
use sign_in::{Credentials, SignIn};
use thoughts::ThoughtFilter;
use troupe_multimodal::endpoint::usage::{EndpointTotals, Prices, TokenUsage, UsageCounter};
use troupe_runtime::Deadline;

/// Longest wait for a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// How often one request changes because the endpoint refuses a part of it.
const CHANGES_MAX: u32 = 12;
/// After a failure, optional requests avoid the endpoint for this time.
const AVOIDED_AFTER_FAILURE: Duration = Duration::from_secs(5);
/// A request with a shorter deadline does not show that the endpoint is silent.
const SILENCE_MIN: Duration = Duration::from_secs(10);

/// The arguments of a call.
type Arguments = Map<String, Value>;

/// Where the endpoint is and how to use it.
#[derive(Clone)]
pub struct EndpointSettings {
    /// The base, as `https://api.example.com/v1`; the API's path is added.
    pub base_url: Url,
    pub model: String,
    pub api_key: Option<SecretString>,
    pub sign_in: Option<SignIn>,
    /// What was read of `sign_in`; only the copy for one attempt has it.
    pub credentials: Option<Credentials>,
    /// How long a provider may be silent. A self-hosted model may read its request until the deadline.
    pub timeout: Duration,
    /// What its tokens cost.
    pub prices: Prices,
    /// The name by which people choose the model.
    pub name: String,
    /// Nothing: the API that the provider at `base_url` recommends.
    pub api: Option<ModelApi>,
    /// Members that are added to each request; `null` removes a member.
    pub extra: Map<String, Value>,
}

impl EndpointSettings {
    /// A model without a key and without prices, known by its own name.
    pub fn new(base_url: Url, model: &str, timeout: Duration) -> Self {
        Self {
            base_url,
            model: model.to_owned(),
            api_key: None,
            sign_in: None,
            credentials: None,
            timeout,
            prices: Prices::default(),
            name: model.to_owned(),
            api: None,
            extra: Map::new(),
        }
    }

    pub fn service(&self) -> ProviderService<'_> {
        ProviderService {
            sign_in: self.sign_in.as_ref(),
            credentials: self.credentials.as_ref(),
            ..ProviderService::new(&self.base_url, self.api, self.api_key.as_ref())
        }
    }

    fn add_extra(&self, body: &mut Map<String, Value>) {
        for (name, value) in &self.extra {
            match value {
                Value::Null => body.shift_remove(name),
                value => body.insert(name.clone(), value.clone()),
            };
        }
    }

    /// Identifies the model in stored replies. A digest, because the URL may carry credentials.
    fn origin(&self) -> String {
        let service = self.service();
        let digest = Sha256::digest(format!("{} {} {}", service.api, service.url(""), self.model));
        hex::encode(&digest[..8])
    }
}

/// Ollama would take 1.0, at which a small model answers fewer questions; see docs/quality.md.
const SELF_HOSTED_TEMPERATURE: f64 = 0.2;

/// One attempt of a request, before it is written in an API.
struct PreparedRequest<'a> {
    request: &'a ChatRequest,
    dialogue: Dialogue<'a>,
    quirks: ProviderQuirks,
    /// For Chat Completions; `None` leaves it to the endpoint.
    temperature: Option<f64>,
}

struct HttpClients {
    client: reqwest::Client,
    /// Uses `client`.
    own_apis: genai::Client,
}

impl HttpClients {
    fn new(base_url: &Url, silence_max: Option<Duration>) -> Result<Self, EndpointError> {
        let mut builder = http_client::builder_for(base_url)
            .no_gzip()
            .connect_timeout(CONNECT_TIMEOUT)
            .redirect(reqwest::redirect::Policy::none());
        if let Some(silence_max) = silence_max {
            builder = builder.read_timeout(silence_max);
        }
        let client = builder
            .build()
            .map_err(|error| EndpointError::Client(error.to_string()))?;
        let own_apis = genai::Client::builder().with_reqwest(client.clone()).build();
        let own_apis = own_apis.map_err(|error| EndpointError::Client(error.to_string()))?;
        Ok(Self { client, own_apis })
    }
}

/// Asks one endpoint. Shared by all who need a language model.
pub struct ChatClient {
    settings: EndpointSettings,
    hosted: HttpClients,
    self_hosted: HttpClients,
    /// Whether the endpoint has answered as Ollama, LM Studio, llama.cpp or vLLM do.
    is_recognised: AtomicBool,
    /// Whether its server has ever read a call from the model's text.
    makes_structured_calls: AtomicBool,
    origin: String,
    context: Mutex<KnownContext>,
    /// Whether the last answer began with thoughts without an opening tag.
    began_with_thoughts: AtomicBool,
    failed_at: Mutex<Option<Instant>>,
    outage: Mutex<Option<Outage>>,
    account: UsageCounter,
}

impl ChatClient {
    /// A client of this endpoint.
    ///
    /// # Errors
    /// When the HTTP client cannot be made.
    pub fn new(settings: EndpointSettings) -> Result<Arc<Self>, EndpointError> {
        Ok(Arc::new(Self {
            origin: settings.origin(),
            hosted: HttpClients::new(&settings.base_url, Some(settings.timeout))?,
            self_hosted: HttpClients::new(&settings.base_url, None)?,
            settings,
            is_recognised: AtomicBool::new(false),
            makes_structured_calls: AtomicBool::new(false),
            context: Mutex::default(),
            began_with_thoughts: AtomicBool::new(false),
            failed_at: Mutex::default(),
            outage: Mutex::default(),
            account: UsageCounter::default(),
        }))
    }

    /// Whether this is a server that people run themselves: by its kind, or else as far as its URL tells.
    pub fn is_self_hosted(&self) -> bool {
        let url = &self.settings.base_url;
        let is_local =
            self.is_recognised.load(Ordering::Relaxed) || url.scheme() == "http" || is_on_this_machine(url);
        is_local && self.settings.service().api == ModelApi::ChatCompletions
    }

    /// Takes note that the endpoint is a kind of server that people run themselves.
    pub fn recognise_as_self_hosted(&self) {
        self.is_recognised.store(true, Ordering::Relaxed);
    }

    pub fn makes_structured_calls(&self) -> bool {
        self.makes_structured_calls.load(Ordering::Relaxed)
    }

    /// From now on, no text of the model is a call.
    pub fn note_structured_calls(&self) {
        self.makes_structured_calls.store(true, Ordering::Relaxed);
    }

    fn begin_reply(&self) -> PartialReply {
        if !self.is_self_hosted() {
            return PartialReply::new(ThoughtFilter::of_hosted_model(), WrittenCalls::Text);
        }
        let spoken = ThoughtFilter::after(self.began_with_thoughts.load(Ordering::Relaxed));
        if self.makes_structured_calls() {
            PartialReply::new(spoken, WrittenCalls::TextUnlessRepeated)
        } else {
            PartialReply::new(spoken, WrittenCalls::Made)
        }
    }

    /// The model that answers.
    pub fn model(&self) -> &str {
        &self.settings.model
    }

    /// The name by which people choose the model.
    pub fn name(&self) -> &str {
        &self.settings.name
    }

    /// These tokens with their cost.
    pub fn priced(&self, usage: TokenUsage) -> ModelUsage {
        ModelUsage {
            model: self.name().to_owned(),
            input_tokens: usage.input_tokens,
            cached_input_tokens: usage.cached_input_tokens,
            output_tokens: usage.output_tokens,
            cost: usage.cost_billionths(self.settings.prices) as f64 / 1e9,
            estimated: usage.is_estimate,
        }
    }

    /// Where the endpoint is and how it is used.
    pub fn settings(&self) -> &EndpointSettings {
        &self.settings
    }

    /// How long the endpoint may be silent.
    pub fn timeout(&self) -> Duration {
        self.settings.timeout
    }

    /// How much the model reads at once, in tokens, if that is known.
    pub fn context_tokens(&self) -> Option<u32> {
        self.context.lock().tokens(Instant::now())
    }

    /// Takes note of how much the model reads at once.
    pub fn set_context_tokens(&self, tokens: u32) {
        self.context
            .lock()
            .learn(ContextLimit::Stated(tokens), Instant::now());
    }

    /// Whether the endpoint failed a moment ago, so that asking it again would only take time.
    pub fn has_just_failed(&self) -> bool {
        let failed_at = *self.failed_at.lock();
        failed_at.is_some_and(|at| at.elapsed() < AVOIDED_AFTER_FAILURE)
    }

    /// Why the last request or check failed; nothing if it succeeded.
    pub fn outage(&self) -> Option<Outage> {
        self.outage.lock().clone()
    }

    /// Takes note of the result of a check that did not ask the model. It ends only the outage of an endpoint that was down.
    pub fn checked(&self, outage: Option<Outage>) {
        let mut known = self.outage.lock();
        if outage.is_some() || known.as_ref().is_some_and(Outage::is_down) {
            *known = outage;
        }
    }

    /// What was asked since the start, and what it cost.
    pub fn totals(&self) -> EndpointTotals {
        self.account.totals()
    }

    /// Asks and waits for the answer. Its text is also handed to `on_text` piece by piece, as it comes. If the answer
    /// [began with thoughts](ChatReply::began_with_thoughts), the pieces may contain them.
    ///
    /// Overload, server faults and lost connections are tried again within the deadline, after the time that the endpoint
    /// names or a growing pause; not once some text has been handed on. What the endpoint refuses of the request is rewritten
    /// or left out. `spent` gets the tokens of each attempt, whether or not there is an answer.
    ///
    /// # Errors
    /// When there is no usable answer in time.
    pub async fn complete(
        &self,
        request: &ChatRequest,
        on_text: &mut (dyn FnMut(&str) + Send),
        spent: &mut TokenUsage,
        deadline: Deadline,
    ) -> Result<ChatReply, EndpointError> {
        let temperature = self.is_self_hosted().then_some(SELF_HOSTED_TEMPERATURE);
        self.complete_with_retries(request, temperature, on_text, spent, deadline)
            .await
    }

    /// As [`Self::complete`], for a single call of a function. With Chat Completions the temperature is 0, which small models need.
    ///
    /// # Errors
    /// As there.
    pub async fn complete_exactly(
        &self,
        request: &ChatRequest,
        deadline: Deadline,
    ) -> Result<ChatReply, EndpointError> {
        self.complete_with_retries(
            request,
            Some(0.0),
            &mut |_| (),
            &mut TokenUsage::default(),
            deadline,
        )
        .await
    }

    async fn complete_with_retries(
        &self,
        request: &ChatRequest,
        temperature: Option<f64>,
        on_text: &mut (dyn FnMut(&str) + Send),
        spent: &mut TokenUsage,
        deadline: Deadline,
    ) -> Result<ChatReply, EndpointError> {
        let began = Instant::now();
        let api = self.settings.service().api;
        let mut retries = 0;
        let mut changes = 0;
        let mut has_told = false;
        // Self-hosted servers make a grammar of a schema, or drop keywords without an error.
        let mut attempt = RequestAttempt::first(request, &self.origin, !self.is_self_hosted());
        let mut settings = self.settings.clone();
        let mut has_renewed = false;
        let error = loop {
            if attempt.offered.is_empty() && !request.tools.is_empty() {
                break EndpointError::NoFunction;
            }
            settings.credentials = match self.settings.service().read_credentials(deadline).await {
                Ok(credentials) => credentials,
                Err(error) => break error,
            };
            let asked = PreparedRequest {
                request,
                dialogue: Dialogue::of(request, &self.origin, &attempt),
                quirks: attempt.quirks(),
                temperature,
            };
            let mut tell = |text: &str| {
                has_told = true;
                on_text(text);
            };
            let mut listener = TextListener::new(self.begin_reply(), &mut tell);
            listener.assembly.parts.learnt_quirks = attempt.learnt_quirks.clone();
            let heard = timeout_at(deadline.instant(), self.ask(&settings, &asked, &mut listener)).await;
            let answer = heard
                .unwrap_or(Err(EndpointError::Late))
                .and_then(|()| listener.finish(request));
            let text_bytes = asked.dialogue.text_bytes();
            let usage = listener.assembly.paid(text_bytes, answer.as_ref().err());
            spent.add(usage);
            let error = match answer {
                Ok(mut reply) => {
                    reply.usage = usage;
                    reply.notes.extend(attempt.notes(request));
                    return Ok(self.answered(request, reply, text_bytes));
                }
                Err(error) => error,
            };
            self.account.add_tokens(usage, self.settings.prices);
            if has_told {
                break error;
            }
            if !has_renewed
                && error
                    .status()
                    .is_some_and(|status| settings.service().renew(status))
            {
                has_renewed = true;
                continue;
            }
            if let Some(limit) = error.context_limit(text_bytes) {
                break self.too_long(limit);
            }
            if changes < CHANGES_MAX && attempt.learn(&error, request, api) {
                changes += 1;
                continue;
            }
            if error.status() == Some(413) {
                break self.too_long(ContextLimit::below(text_bytes));
            }
            let pause = error.pause_before_retry(retries, began.elapsed(), fastrand::f64());
            match pause.filter(|pause| *pause < deadline.remaining()) {
                Some(pause) => sleep(pause).await,
                None => break error,
            }
            retries += 1;
            self.account.retried();
        };
        let error = match &settings.credentials {
            Some(credentials) => credentials.hidden_in(error),
            None => error,
        };
        Err(self.failed(request, error, began.elapsed()))
    }

    async fn ask(
        &self,
        settings: &EndpointSettings,
        asked: &PreparedRequest<'_>,
        listener: &mut TextListener<'_>,
    ) -> Result<(), EndpointError> {
        let http = if self.is_self_hosted() {
            &self.self_hosted
        } else {
            &self.hosted
        };
        // Boxed, because callers would otherwise have room for both in their futures.
        match self.settings.service().api {
            ModelApi::ChatCompletions => {
                Box::pin(completions::ask(&http.client, settings, asked, listener)).await
            }
            _ => Box::pin(own_apis::ask(&http.own_apis, settings, asked, listener)).await,
        }
    }

    fn too_long(&self, limit: ContextLimit) -> EndpointError {
        // A guess holds only for the caller.
        if let ContextLimit::Stated(tokens) = limit {
            self.set_context_tokens(tokens);
        }
        let tokens_max = limit.tokens();
        EndpointError::TooLong { tokens_max }
    }

    /// Takes note of a request that failed after this time. Returns the error for the caller.
    fn failed(&self, request: &ChatRequest, error: EndpointError, took: Duration) -> EndpointError {
        let key = self.settings.api_key.as_ref();
        let mut error = error.without_key(key.map_or("", |key| key.expose_secret()));
        match &mut error {
            EndpointError::Arguments { function, .. } => {
                if let Some(tool) = request.function(function) {
                    function.clone_from(&tool.name);
                }
            }
            EndpointError::TooLong { .. } | EndpointError::NoFunction | EndpointError::Filtered => {}
            _ => *self.failed_at.lock() = Some(Instant::now()),
        }
        let outage = error.outage(request);
        if outage != Some(Outage::Late) || took >= SILENCE_MIN.min(self.settings.timeout) {
            *self.outage.lock() = outage;
        }
        self.account.failed();
        error
    }

    fn answered(&self, request: &ChatRequest, mut reply: ChatReply, text_bytes: usize) -> ChatReply {
        *self.outage.lock() = None;
        if reply.has_structured_calls {
            self.note_structured_calls();
        }
        // Only local servers drop a part without a word.
        let may_cut = self.settings.service().api == ModelApi::ChatCompletions;
        if may_cut && let Some(tokens) = context::cut_at(reply.usage, text_bytes) {
            let model = self.model();
            tracing::warn!(
                model,
                tokens,
                "the language model read only a part of a request, because its context length is too small. \
                 Configure a larger context length at the model server"
            );
            self.context
                .lock()
                .learn(ContextLimit::Guessed(tokens), Instant::now());
            reply.notes.push(format!(
                "the model server read only about {tokens} tokens of this conversation, because its context length is too small"
            ));
        }
        if reply.began_with_thoughts || (!reply.text.is_empty() && reply.ending == FinishReason::Complete) {
            self.began_with_thoughts
                .store(reply.began_with_thoughts, Ordering::Relaxed);
        }
        self.account.add(reply.usage, self.settings.prices);
        if let Some(native) = &mut reply.native {
            native.origin.clone_from(&self.origin);
        }
        reply.calls = reply
            .calls
            .into_iter()
            .map(|call| request.restored(call))
            .collect();
        reply
    }
}

#[cfg(test)]
mod tests;
