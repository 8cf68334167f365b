//! The client of an OpenAI-compatible endpoint, which replaces models of this node. [`usage`]: its costs.

pub mod usage;

use std::time::{Duration, SystemTime};

use parking_lot::Mutex;
use reqwest::{Client, RequestBuilder, Response, StatusCode};
use secrecy::{ExposeSecret, SecretString};
use serde::Deserialize;
use tokio::time::Instant;
use troupe_outbound::http_client;
use troupe_protocol::error::innermost;
use troupe_protocol::retry::{Backoff, REQUESTED_MAX, retry_after};
use url::Url;

use usage::{EndpointTotals, Prices, TokenUsage, UsageCounter};

/// Attempts, where the endpoint says that it is busy or does not answer.
const ATTEMPTS_MAX: u32 = 3;
const BACKOFF: Backoff = Backoff {
    first: Duration::from_millis(250),
    max: Duration::from_millis(500),
};
/// With a longer pause, a request fails instead, so that a model of the node can take it.
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// How much of a refusal is repeated.
const DETAIL_CHARS_MAX: usize = 200;

/// Errors of the endpoint.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EndpointError {
    /// The endpoint is unreachable or faulty.
    #[error("{0}")]
    Failed(String),
    /// The endpoint rejects this request. Other requests may succeed.
    #[error("{0}")]
    Refused(String),
}

/// Where the endpoint is.
#[derive(Clone)]
pub struct EndpointAddress {
    /// The base, as `https://api.example.com/v1`; paths are added.
    pub base_url: Url,
    /// The key, sent as a bearer token.
    pub api_key: Option<SecretString>,
    /// Timeout of a request.
    pub timeout: Duration,
    /// What its tokens cost, if it says how many there were.
    pub prices: Prices,
}

pub struct EndpointClient {
    address: EndpointAddress,
    client: Client,
    account: UsageCounter,
    /// The end of the pause that the endpoint has requested. It applies to all requests.
    paused_until: Mutex<Option<Instant>>,
}

/// What an answer says of its cost.
#[derive(Deserialize)]
struct ReportedUsage {
    #[serde(default)]
    usage: Option<TokenUsage>,
}

impl EndpointClient {
    /// For this address.
    ///
    /// # Errors
    /// When no HTTP client can be made.
    pub fn new(address: EndpointAddress) -> Result<Self, EndpointError> {
        let client = http_client::builder_for(&address.base_url)
            .no_gzip()
            .timeout(address.timeout)
            .redirect(reqwest::redirect::Policy::none())
            .build()
            .map_err(failed)?;
        let account = UsageCounter::default();
        Ok(Self {
            address,
            client,
            account,
            paused_until: Mutex::default(),
        })
    }

    /// What was asked since the start, and what it cost.
    pub fn totals(&self) -> EndpointTotals {
        self.account.totals()
    }

    /// Counts what an answer cost that is not paid by the token, in the currency's unit.
    pub fn pay(&self, cost: f64) {
        self.account.pay(cost);
    }

    /// What is left of the pause that the endpoint has requested with `Retry-After`.
    pub fn requested_pause(&self) -> Option<Duration> {
        let left = (*self.paused_until.lock())?.saturating_duration_since(Instant::now());
        (!left.is_zero()).then_some(left)
    }

    /// A request to this path below the base.
    pub fn post(&self, path: &str) -> RequestBuilder {
        let post = self.client.post(below(&self.address.base_url, path));
        match &self.address.api_key {
            Some(key) => post.bearer_auth(key.expose_secret()),
            None => post,
        }
    }

    /// Sends the request, with retries while the endpoint is busy or unreachable. All requests are idempotent.
    ///
    /// # Errors
    /// When the endpoint does not answer, rejects the request, or the response exceeds the limit in bytes.
    pub async fn ask(
        &self,
        request: impl Fn() -> RequestBuilder,
        bytes_max: usize,
    ) -> Result<Vec<u8>, EndpointError> {
        self.ask_up_to(ATTEMPTS_MAX, request, bytes_max).await
    }

    /// As [`Self::ask`], without retries.
    ///
    /// # Errors
    /// As there.
    pub async fn ask_once(
        &self,
        request: impl Fn() -> RequestBuilder,
        bytes_max: usize,
    ) -> Result<Vec<u8>, EndpointError> {
        self.ask_up_to(1, request, bytes_max).await
    }

    async fn ask_up_to(
        &self,
        attempts_max: u32,
        request: impl Fn() -> RequestBuilder,
        bytes_max: usize,
    ) -> Result<Vec<u8>, EndpointError> {
        if let Some(pause) = self.requested_pause() {
            if attempts_max == 1 || pause > PAUSE_MAX {
                let seconds = pause.as_secs() + 1;
                let text = format!("the endpoint is busy, and accepts requests again in {seconds} s");
                return Err(EndpointError::Failed(text));
            }
            tokio::time::sleep(BACKOFF.pause_at_least(Some(pause), 0, fastrand::f64())).await;
        }
        let mut retries = 0;
        loop {
            let answer = request().send().await;
            let may_be_busy = match &answer {
                Ok(response) => response.status() == 429 || response.status().is_server_error(),
                Err(error) => error.is_connect(),
            };
            if may_be_busy
                && let Ok(response) = &answer
                && let Some(pause) = retry_after(response.headers(), SystemTime::now())
            {
                *self.paused_until.lock() = Some(Instant::now() + pause.min(REQUESTED_MAX));
            }
            let pause = BACKOFF.pause_at_least(self.requested_pause(), retries, fastrand::f64());
            retries += 1;
            if !may_be_busy || retries == attempts_max || pause > PAUSE_MAX {
                let body = match answer {
                    Ok(response) => read(response, bytes_max).await,
                    Err(error) => Err(failed(error)),
                };
                self.count(&body);
                return body;
            }
            tokio::time::sleep(pause).await;
            self.account.retried();
        }
    }

    fn count(&self, answer: &Result<Vec<u8>, EndpointError>) {
        match answer {
            // Sound says nothing of tokens.
            Ok(body) => {
                let reported = serde_json::from_slice(body)
                    .ok()
                    .and_then(|reported: ReportedUsage| reported.usage);
                self.account
                    .add(reported.unwrap_or_default(), self.address.prices);
            }
            Err(_) => self.account.failed(),
        }
    }
}

/// The URL of a path below a base URL, whose query stays: Azure's has the API's version.
pub fn below(base: &Url, path: &str) -> Url {
    let mut url = base.clone();
    url.set_path(&format!("{}{path}", base.path().trim_end_matches('/')));
    url
}

async fn read(mut response: Response, bytes_max: usize) -> Result<Vec<u8>, EndpointError> {
    let status = response.status();
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(failed)? {
        if body.len() + chunk.len() > bytes_max {
            let text = format!("the response exceeds {bytes_max} bytes");
            return Err(EndpointError::Failed(text));
        }
        body.extend_from_slice(&chunk);
    }
    if !status.is_success() {
        let detail: String = String::from_utf8_lossy(&body)
            .chars()
            .take(DETAIL_CHARS_MAX)
            .collect();
        let text = match detail.trim() {
            "" => format!("HTTP {status}"),
            detail => format!("HTTP {status} ({detail})"),
        };
        return Err(match status {
            StatusCode::BAD_REQUEST
            | StatusCode::PAYLOAD_TOO_LARGE
            | StatusCode::UNPROCESSABLE_ENTITY
            | StatusCode::INTERNAL_SERVER_ERROR => EndpointError::Refused(text),
            _ => EndpointError::Failed(text),
        });
    }
    Ok(body)
}

fn failed(error: reqwest::Error) -> EndpointError {
    // The address may carry credentials.
    let error = error.without_url();
    EndpointError::Failed(innermost(&error).to_string())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::sync::Arc;

    use tokio_util::task::AbortOnDropHandle;

    use super::*;

    /// An endpoint that refuses its first request with this `Retry-After`, and the times of its requests.
    #[expect(clippy::disallowed_methods, reason = "a peer of the test, which ends with it")]
    async fn busy_for(
        seconds: &'static str,
    ) -> (EndpointClient, Arc<Mutex<Vec<Instant>>>, AbortOnDropHandle<()>) {
        let times = Arc::<Mutex<Vec<Instant>>>::default();
        let seen = Arc::clone(&times);
        let answer = move || {
            seen.lock().push(Instant::now());
            let status = match seen.lock().len() {
                1 => StatusCode::TOO_MANY_REQUESTS,
                _ => StatusCode::OK,
            };
            std::future::ready((status, [("retry-after", seconds)]))
        };
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let caller = EndpointClient::new(EndpointAddress {
            base_url: format!("http://{}", listener.local_addr().unwrap())
                .parse()
                .unwrap(),
            api_key: None,
            timeout: Duration::from_secs(60),
            prices: Prices::default(),
        });
        let app = axum::Router::new().fallback(answer);
        let serving = tokio::spawn(async { axum::serve(listener, app).await.unwrap() });
        (caller.unwrap(), times, AbortOnDropHandle::new(serving))
    }

    #[tokio::test]
    async fn a_request_is_repeated_after_a_short_requested_pause() {
        let (caller, times, _serving) = busy_for("1").await;
        caller.ask(|| caller.post("/embeddings"), 100).await.unwrap();
        let times = times.lock();
        assert!(times[1] >= times[0] + Duration::from_secs(1), "{times:?}");
    }

    #[tokio::test]
    async fn no_request_is_sent_during_a_long_requested_pause() {
        let (caller, times, _serving) = busy_for("900").await;
        for expected in ["HTTP 429", "accepts requests again in"] {
            let error = caller.ask(|| caller.post("/embeddings"), 100).await.unwrap_err();
            assert!(error.to_string().contains(expected), "{error}");
        }
        assert_eq!(times.lock().len(), 1);
    }

    #[test]
    fn a_path_goes_before_the_query_of_the_base_url() {
        for (base, url) in [
            ("http://gpu:8000/v1/", "http://gpu:8000/v1/embeddings"),
            ("http://gpu:8000", "http://gpu:8000/embeddings"),
            (
                "https://x/openai?api-version=1",
                "https://x/openai/embeddings?api-version=1",
            ),
        ] {
            assert_eq!(below(&Url::parse(base).unwrap(), "/embeddings").as_str(), url);
        }
    }
}
