//! A client of OpenAI-compatible chat endpoints: Ollama, vLLM, llama.cpp, a cloud.
//!
//! It streams, takes a whole answer where the server sends one, puts tool calls together, tries again what may work the
//! second time, and counts what it costs. What is said and what follows from it is its callers' business.
//! Source: OpenAI API reference, "Create chat completion".
//!
//! # Layout
//! - [`request`]: what is asked; `parameters`: JSON Schemas that every endpoint accepts. Pure
//! - [`reply`]: what is answered, put together from its pieces; `thoughts`: what is no part of the answer; `written_calls`: calls
//!   within its text; [`repetition`]: answers without an end. Pure
//! - [`error`]: what goes wrong, and whether another attempt may help. Pure
//! - `adaptation`: what an endpoint refuses, and how requests change because of it; `context`: how much its model reads. Pure
//! - here: the client

mod adaptation;
mod context;
pub mod error;
mod parameters;
mod picture;
pub mod repetition;
pub mod reply;
pub mod request;
mod thoughts;
mod written_calls;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt};
use parking_lot::Mutex;
use reqwest::header::{CONTENT_TYPE, RETRY_AFTER};
use secrecy::{ExposeSecret, SecretString};
use sse_stream::SseByteStream;
use tokio::time::{Instant, sleep, timeout_at};
use troupe_protocol::language_model::{ModelApi, ModelUsage};
use url::Url;

pub use error::{EndpointError, Outage};
pub use picture::Picture;
pub use reply::{ChatReply, FunctionCall, NativeReply};
pub use request::{ChatMessage, ChatRequest, FunctionTool, ToolChoice};

use adaptation::{Adaptation, Habits};
use reply::Assembly;
use thoughts::Spoken;
use troupe_models::endpoint::below;
use troupe_models::endpoint::usage::{Account, EndpointTotals, Prices, TokenUsage};
use troupe_runtime::Deadline;

/// Largest answer that is read, in bytes as they come: a stream has some 250 for each token.
const ANSWER_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Bytes that are read of a refusal.
const REFUSAL_BYTES_MAX: usize = 16 * 1024;
/// Longest wait for a connection.
const CONNECT_WITHIN: Duration = Duration::from_secs(10);
/// How often one request changes because the endpoint refuses a part of it.
const CHANGES_MAX: u32 = 12;
/// After a failure, optional requests avoid the endpoint for this time.
const AVOIDED_AFTER_FAILURE: Duration = Duration::from_secs(5);
/// A request with a shorter deadline does not show that the endpoint is silent.
const SILENCE_MIN: Duration = Duration::from_secs(10);

/// Where the endpoint is and how to use it.
#[derive(Clone)]
pub struct EndpointSettings {
    /// The base, as `https://api.example.com/v1`; `/chat/completions` is added.
    pub base_url: Url,
    pub model: String,
    /// The key, sent as a bearer token.
    pub api_key: Option<SecretString>,
    /// How long the endpoint may be silent.
    pub timeout: Duration,
    /// What its tokens cost.
    pub prices: Prices,
    /// The name by which people choose the model.
    pub name: String,
    /// Nothing: the API that the provider at `base_url` recommends.
    pub api: Option<ModelApi>,
    /// Members that are added to each request.
    pub extra: serde_json::Map<String, serde_json::Value>,
}

impl EndpointSettings {
    /// A model without a key and without prices, known by its own name.
    pub fn new(base_url: Url, model: &str, timeout: Duration) -> Self {
        Self {
            base_url,
            model: model.to_owned(),
            api_key: None,
            timeout,
            prices: Prices::default(),
            name: model.to_owned(),
            api: None,
            extra: serde_json::Map::new(),
        }
    }
}

/// Asks one endpoint. Shared by all who need a language model.
pub struct ChatClient {
    settings: EndpointSettings,
    client: reqwest::Client,
    adaptation: Mutex<Adaptation>,
    /// How much the model reads at once, in tokens; 0 if unknown.
    context_tokens: AtomicU32,
    /// Whether the last answer began with thoughts without an opening tag.
    began_with_thoughts: AtomicBool,
    failed_at: Mutex<Option<Instant>>,
    /// Why the endpoint did not respond last; nothing if it did.
    outage: Mutex<Option<Outage>>,
    account: Account,
}

impl ChatClient {
    /// A client of this endpoint.
    ///
    /// # Errors
    /// When the HTTP client cannot be made.
    pub fn new(settings: EndpointSettings) -> Result<Arc<Self>, EndpointError> {
        // Installing twice is refused, which is fine: one is in place.
        let _ = rustls::crypto::ring::default_provider().install_default();
        let client = reqwest::Client::builder()
            .no_gzip()
            .connect_timeout(CONNECT_WITHIN)
            .read_timeout(settings.timeout)
            .redirect(reqwest::redirect::Policy::none())
            .build()
            .map_err(EndpointError::Client)?;
        Ok(Arc::new(Self {
            settings,
            client,
            adaptation: Mutex::default(),
            context_tokens: AtomicU32::new(0),
            began_with_thoughts: AtomicBool::new(false),
            failed_at: Mutex::default(),
            outage: Mutex::default(),
            account: Account::default(),
        }))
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
        Some(self.context_tokens.load(Ordering::Relaxed)).filter(|tokens| *tokens > 0)
    }

    /// Takes note of how much the model reads at once.
    pub fn set_context_tokens(&self, tokens: u32) {
        self.context_tokens.store(tokens, Ordering::Relaxed);
    }

    /// Whether the endpoint failed a moment ago, so that asking it again would only take time.
    pub fn has_just_failed(&self) -> bool {
        let failed_at = *self.failed_at.lock();
        failed_at.is_some_and(|at| at.elapsed() < AVOIDED_AFTER_FAILURE)
    }

    /// Why the endpoint did not respond to the last request or check; nothing if it did.
    pub fn outage(&self) -> Option<Outage> {
        self.outage.lock().clone()
    }

    /// Takes note of the result of a check that did not ask the model. It does not end the outage of a silent model.
    pub fn checked(&self, outage: Option<Outage>) {
        let mut known = self.outage.lock();
        if outage.is_some() || *known != Some(Outage::Late) {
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
    /// or left out.
    ///
    /// # Errors
    /// When there is no usable answer in time.
    pub async fn complete(
        &self,
        request: &ChatRequest,
        on_text: &mut (dyn FnMut(&str) + Send),
        deadline: Deadline,
    ) -> Result<ChatReply, EndpointError> {
        let began = Instant::now();
        let (mut retries, mut changes, mut has_told) = (0, 0, false);
        let mut offered = self.adaptation.lock().accepted(request);
        if offered.is_empty() && !request.tools.is_empty() {
            return Err(EndpointError::NoFunction);
        }
        let error = loop {
            let habits = self.adaptation.lock().habits();
            let body = self.body(request, habits, &offered);
            let mut tell = |text: &str| {
                has_told = true;
                on_text(text);
            };
            let asked = timeout_at(deadline.instant(), self.ask(request, &body, &mut tell)).await;
            let error = match asked.unwrap_or(Err(EndpointError::Late)) {
                Ok(reply) => return Ok(self.answered(request, reply, body.len())),
                Err(EndpointError::Arguments { function, detail }) => {
                    let own = request.function(&function).map(|tool| tool.name.clone());
                    let function = own.unwrap_or(function);
                    EndpointError::Arguments { function, detail }
                }
                Err(error) => error.or_too_long(body.len()),
            };
            let learned = self
                .adaptation
                .lock()
                .learn(&error, request, habits, &mut offered);
            if learned && changes < CHANGES_MAX {
                changes += 1;
                continue;
            }
            let pause = error.pause_before_retry(retries, fastrand::f64());
            match pause.filter(|pause| !has_told && *pause < deadline.remaining()) {
                Some(pause) => sleep(pause).await,
                None => break error,
            }
            retries += 1;
            self.account.retried();
        };
        match &error {
            EndpointError::TooLong { tokens_max } => self.set_context_tokens(*tokens_max),
            EndpointError::Arguments { .. } => {}
            _ => *self.failed_at.lock() = Some(Instant::now()),
        }
        // An answer that began and broke off came from a running server.
        self.note_outage(error.outage().filter(|_| !has_told), began.elapsed());
        self.account.failed();
        Err(error)
    }

    /// Takes note of what a failed request of this duration shows about the endpoint.
    fn note_outage(&self, outage: Option<Outage>, took: Duration) {
        if outage != Some(Outage::Late) || took >= SILENCE_MIN.min(self.settings.timeout) {
            *self.outage.lock() = outage;
        }
    }

    fn answered(&self, request: &ChatRequest, mut reply: ChatReply, bytes_sent: usize) -> ChatReply {
        *self.outage.lock() = None;
        if let Some(tokens) = context::cut_at(reply.usage, bytes_sent) {
            let model = self.model();
            tracing::warn!(
                model,
                tokens,
                "the language model read only a part of a request, because its context length is too small. \
                 Configure a larger context length at the model server"
            );
            self.set_context_tokens(tokens);
        }
        if reply.began_with_thoughts || !(reply.text.is_empty() || reply.is_cut_off) {
            self.began_with_thoughts
                .store(reply.began_with_thoughts, Ordering::Relaxed);
        }
        reply.usage = reply.usage.or_estimated(bytes_sent, reply.bytes());
        self.account.add(reply.usage, self.settings.prices);
        reply.calls = reply
            .calls
            .into_iter()
            .map(|call| request.restored(call))
            .collect();
        reply
    }

    fn body(&self, request: &ChatRequest, habits: Habits, offered: &[usize]) -> Bytes {
        let mut body = request.to_json(&self.settings.model, habits, offered);
        habits.apply(&mut body);
        serde_json::Value::Object(body).to_string().into()
    }

    async fn ask(
        &self,
        request: &ChatRequest,
        body: &Bytes,
        tell: &mut (dyn FnMut(&str) + Send),
    ) -> Result<ChatReply, EndpointError> {
        let mut post = self
            .client
            .post(below(&self.settings.base_url, "/chat/completions"))
            .header(CONTENT_TYPE, "application/json")
            .body(body.clone());
        if let Some(key) = &self.settings.api_key {
            post = post.bearer_auth(key.expose_secret());
        }
        let response = post.send().await.map_err(EndpointError::unreachable)?;
        if !response.status().is_success() {
            return Err(refusal(response).await);
        }
        let is_stream = header(&response, &CONTENT_TYPE).is_some_and(|kind| kind.contains("event-stream"));
        if is_stream {
            let spoken = Spoken::after(self.began_with_thoughts.load(Ordering::Relaxed));
            read_stream(response, request, Assembly::new(spoken), tell).await
        } else {
            let body = read_start(response, ANSWER_BYTES_MAX).await?;
            let reply = reply::whole(&body, request)?;
            if !reply.text.is_empty() {
                tell(&reply.text);
            }
            Ok(reply)
        }
    }
}

async fn read_stream(
    response: reqwest::Response,
    request: &ChatRequest,
    mut assembly: Assembly,
    tell: &mut (dyn FnMut(&str) + Send),
) -> Result<ChatReply, EndpointError> {
    let mut bytes_read = 0;
    let bytes = response
        .bytes_stream()
        .map_err(EndpointError::in_body)
        .and_then(move |chunk| {
            bytes_read += chunk.len();
            std::future::ready(if bytes_read > ANSWER_BYTES_MAX {
                Err(EndpointError::TooLarge(ANSWER_BYTES_MAX))
            } else {
                Ok(chunk)
            })
        });
    let mut events = SseByteStream::new(Box::pin(bytes));
    let (mut told_bytes, mut is_over) = (0, false);
    while !is_over && let Some(event) = events.next().await {
        let Some(data) = event.map_err(EndpointError::of_stream)?.data else {
            continue;
        };
        if data.trim() == "[DONE]" {
            is_over = true;
            continue;
        }
        let said = assembly.take(&data)?;
        if said.begins_anew {
            told_bytes = 0;
        }
        if !said.text.is_empty() {
            told_bytes += said.text.len();
            tell(&said.text);
        }
        is_over = assembly.is_endless();
    }
    // Some servers end without the last word; then the reason for the end is what shows that it is whole.
    if !is_over && !assembly.is_complete() {
        return Err(EndpointError::Interrupted);
    }
    let reply = assembly.finish(request)?;
    if let Some(rest) = reply.text.get(told_bytes..).filter(|rest| !rest.is_empty()) {
        tell(rest);
    }
    Ok(reply)
}

async fn refusal(response: reqwest::Response) -> EndpointError {
    let status = response.status().as_u16();
    let retry_after = header(&response, &RETRY_AFTER).and_then(error::read_retry_after);
    let body = read_start(response, REFUSAL_BYTES_MAX).await.unwrap_or_default();
    EndpointError::refused(status, &body, retry_after)
}

/// The body up to a bound; beyond it, an error.
async fn read_start(mut response: reqwest::Response, bytes_max: usize) -> Result<Vec<u8>, EndpointError> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(EndpointError::in_body)? {
        if body.len() + chunk.len() > bytes_max {
            return Err(EndpointError::TooLarge(bytes_max));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

fn header<'a>(response: &'a reqwest::Response, name: &reqwest::header::HeaderName) -> Option<&'a str> {
    response.headers().get(name)?.to_str().ok()
}

#[cfg(test)]
pub(crate) use parameters::tests::rules;
#[cfg(test)]
pub(crate) mod tests;
