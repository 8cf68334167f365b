//! The client of an OpenAI-compatible endpoint, which replaces models of this node. [`usage`]: its costs.

pub mod usage;

use std::time::Duration;

use reqwest::{Client, RequestBuilder, Response, StatusCode};
use secrecy::{ExposeSecret, SecretString};
use serde::Deserialize;
use troupe_protocol::error::innermost;
use url::Url;

use usage::{Account, EndpointTotals, Prices, TokenUsage};

/// Attempts, where the endpoint says that it is busy or does not answer.
const ATTEMPTS_MAX: u32 = 3;
/// Before the second attempt; twice as long before the third.
const PAUSE: Duration = Duration::from_millis(250);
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
pub struct Address {
    /// The base, as `https://api.example.com/v1`; paths are added.
    pub base_url: Url,
    /// The key, sent as a bearer token.
    pub api_key: Option<SecretString>,
    /// Timeout of a request.
    pub timeout: Duration,
    /// What its tokens cost, if it says how many there were.
    pub prices: Prices,
}

pub struct Caller {
    address: Address,
    client: Client,
    account: Account,
}

/// What an answer says of its cost.
#[derive(Deserialize)]
struct ReportedUsage {
    #[serde(default)]
    usage: Option<TokenUsage>,
}

impl Caller {
    /// For this address.
    ///
    /// # Errors
    /// When no HTTP client can be made.
    pub fn new(address: Address) -> Result<Self, EndpointError> {
        // Installing twice is refused, which is fine: one is in place.
        let _ = rustls::crypto::ring::default_provider().install_default();
        let client = Client::builder()
            .no_gzip()
            .timeout(address.timeout)
            .redirect(reqwest::redirect::Policy::none())
            .build()
            .map_err(failed)?;
        let account = Account::default();
        Ok(Self {
            address,
            client,
            account,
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
        let mut attempt = 1;
        loop {
            let answer = request().send().await;
            let may_be_busy = match &answer {
                Ok(response) => response.status() == 429 || response.status().is_server_error(),
                Err(error) => error.is_connect(),
            };
            if !may_be_busy || attempt == attempts_max {
                let body = match answer {
                    Ok(response) => read(response, bytes_max).await,
                    Err(error) => Err(failed(error)),
                };
                self.count(&body);
                return body;
            }
            tokio::time::sleep(PAUSE * attempt).await;
            attempt += 1;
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
    use super::*;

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
