//! Tokens for a server in exchange for the access token of a caller (RFC 8693). The caller then need not log in at
//! the server.
//!
//! The vault keeps the access token of a caller until the next one arrives, because another node may handle the
//! caller's session. The token from the authorization server becomes the value `token` of the caller's account.

use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use reqwest::header::{CONTENT_TYPE, HeaderValue};
use secrecy::{ExposeSecret, SecretString};
use serde::Deserialize;
use sha2::{Digest, Sha256};
use tokio::sync::OnceCell;
use tokio::time::Instant;
use troupe_outbound::http_client;
use troupe_outbound::token_response::in_standard_form;
use troupe_protocol::access::{Principal, SecretName, SecretTemplate};
use troupe_runtime::Deadline;
use url::{Url, form_urlencoded};

use super::UpstreamConnectionPool;
use crate::upstream::account::{ACCOUNTS, AccountKey, owner_of};

const GRANT: &str = "urn:ietf:params:oauth:grant-type:token-exchange";
const ACCESS_TOKEN: &str = "urn:ietf:params:oauth:token-type:access_token";
/// The name of the account's value that holds the token.
const TOKEN_VALUE: &str = "token";
/// Replaces the server name for the secret with the access token that a caller last presented to Troupe.
const PRESENTED: &str = "-/token";
/// Timeout of the authorization server for one answer.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
const ANSWER_BYTES_MAX: usize = 256 * 1024;
/// How long before their expiry tokens are exchanged again.
const EXCHANGE_BEFORE: Duration = Duration::from_secs(60);
/// The assumed lifetime of tokens without an expiry.
const LIFETIME_DEFAULT: Duration = Duration::from_secs(300);
/// How long the calls of the account use the old token after a failed exchange.
const RETRY_AFTER: Duration = Duration::from_secs(5);
/// Maximum number of callers and accounts in a node's memory.
const REMEMBERED_MAX: usize = 10_000;
/// Maximum number of tokens that a node remembers per caller: one for each client of the caller.
const TOKENS_MAX: usize = 16;

/// The authorization server that exchanges tokens, and Troupe's client there.
pub struct TokenExchange {
    pub issuer: String,
    pub client_id: String,
    pub client_secret: Option<SecretString>,
}

/// The time of the next exchange of an account's token. Locked during an exchange, so that many calls cause only one.
type TokenRenewal = Arc<tokio::sync::Mutex<Option<Instant>>>;

/// A node's state of exchanges.
#[derive(Default)]
pub(in crate::upstream) struct TokenExchanges {
    settings: OnceLock<TokenExchange>,
    endpoint: OnceCell<Url>,
    presented: Mutex<PresentedTokens>,
    renewals: Mutex<HashMap<AccountKey, TokenRenewal>>,
}

/// Digests of the tokens that callers have presented to this node, by identity. Each token is stored once, although
/// the clients of a caller take turns.
#[derive(Default)]
struct PresentedTokens(HashMap<String, VecDeque<[u8; 32]>>);

impl PresentedTokens {
    fn contains(&self, identity: &str, digest: &[u8; 32]) -> bool {
        self.0
            .get(identity)
            .is_some_and(|digests| digests.contains(digest))
    }

    fn insert(&mut self, identity: String, digest: [u8; 32]) {
        if self.0.len() >= REMEMBERED_MAX {
            self.0.clear();
        }
        let digests = self.0.entry(identity).or_default();
        if digests.len() >= TOKENS_MAX {
            digests.pop_front();
        }
        digests.push_back(digest);
    }

    /// Makes the next token of a caller be stored, even if it is known: the stored one was rejected.
    fn forget(&mut self, identity: &str) {
        self.0.remove(identity);
    }
}

#[derive(Deserialize)]
struct ExchangeMetadata {
    token_endpoint: Url,
}

#[derive(Deserialize)]
struct ExchangedToken {
    access_token: String,
    expires_in: Option<u64>,
}

#[derive(Deserialize)]
struct ExchangeRefusal {
    error: String,
    #[serde(default)]
    error_description: String,
}

impl UpstreamConnectionPool {
    /// Exchanges access tokens of callers at this authorization server. Only the first call counts.
    pub fn exchange_tokens(&self, settings: TokenExchange) {
        let _ = self.exchanges.settings.set(settings);
    }

    /// Stores the access token of this issuer that a caller has presented, if a server needs it. Tokens of other
    /// issuers are not exchanged: the authorization server could use them.
    pub async fn note_access_token(&self, principal: &Principal, issuer: &str, token: &str) {
        let exchanges = &self.exchanges;
        let settings = exchanges.settings.get();
        if settings.is_none_or(|settings| settings.issuer != issuer) {
            return;
        }
        let identity = principal.identity();
        let digest: [u8; 32] = Sha256::digest(token).into();
        let is_stored = exchanges.presented.lock().contains(&identity, &digest);
        if is_stored || !self.servers.has_token_audiences() {
            return;
        }
        let Some(secret) = presented_secret(&identity) else {
            return;
        };
        let secrets = &self.secrets;
        match secrets.store_for_account(&secret, token.into(), None).await {
            Ok(()) => exchanges.presented.lock().insert(identity, digest),
            Err(failure) => tracing::warn!(reason = %failure.reason, "cannot store an access token"),
        }
    }
}

impl UpstreamConnectionPool {
    /// Makes sure that the caller's account has a valid token, if tokens for this server are exchanged. Without an
    /// access token of the caller, the account keeps its token.
    pub async fn exchange_for(&self, identity: &str, account: &AccountKey, deadline: Deadline) {
        let Some(settings) = self.exchanges.settings.get() else {
            return;
        };
        let Some(audience) = self.servers.token_audience(&account.server) else {
            return;
        };
        let renewal = self.exchanges.renewal_of(account);
        let Ok(mut renew_at) = tokio::time::timeout_at(deadline.instant(), renewal.lock()).await else {
            return;
        };
        if renew_at.is_some_and(|renew_at| renew_at > Instant::now()) {
            return;
        }
        let exchanged = self.exchange(settings, identity, &audience, account, deadline);
        match exchanged.await {
            Ok(lifetime) => *renew_at = lifetime.map(|lifetime| Instant::now() + lifetime),
            Err(reason) => {
                *renew_at = Some(Instant::now() + RETRY_AFTER);
                self.exchanges.presented.lock().forget(identity);
                tracing::warn!(server = %account.server, reason, "cannot exchange a caller's access token");
            }
        }
    }

    /// Exchanges the token that the caller last presented; returns how long the new one is used. `None` without a
    /// token.
    async fn exchange(
        &self,
        settings: &TokenExchange,
        identity: &str,
        audience: &str,
        account: &AccountKey,
        deadline: Deadline,
    ) -> Result<Option<Duration>, String> {
        let presented = presented_secret(identity).filter(|secret| self.secrets.contains(secret));
        let Some(presented) = presented else {
            return Ok(None);
        };
        let template = SecretTemplate::of_secret(&presented);
        let token = self.secrets.resolve_for_account(&template, deadline).await;
        let token = token.map_err(|failure| failure.reason.to_string())?;
        let endpoint = self.exchanges.endpoint(settings).await?;
        let exchanged = request(settings, endpoint, &token, audience).await?;
        let value = account.value(TOKEN_VALUE).map_err(|error| error.to_string())?;
        let kept = self
            .secrets
            .store_for_account(&value, exchanged.access_token.into(), None);
        kept.await.map_err(|failure| failure.reason.to_string())?;
        let lifetime = exchanged.expires_in.map_or(LIFETIME_DEFAULT, Duration::from_secs);
        Ok(Some(lifetime.saturating_sub(EXCHANGE_BEFORE.min(lifetime / 4))))
    }
}

impl TokenExchanges {
    fn renewal_of(&self, account: &AccountKey) -> TokenRenewal {
        let mut renewals = self.renewals.lock();
        if renewals.len() >= REMEMBERED_MAX {
            renewals.retain(|_, renewal| Arc::strong_count(renewal) > 1);
        }
        Arc::clone(renewals.entry(account.clone()).or_default())
    }

    /// The endpoint that exchanges tokens.
    async fn endpoint(&self, settings: &TokenExchange) -> Result<&Url, String> {
        self.endpoint
            .get_or_try_init(|| token_endpoint(&settings.issuer))
            .await
    }
}

async fn token_endpoint(issuer: &str) -> Result<Url, String> {
    let issuer = issuer.trim_end_matches('/');
    let url = Url::parse(&format!("{issuer}/.well-known/openid-configuration"));
    let url = url.map_err(|error| format!("oauth.issuer is not a valid URL ({error})"))?;
    let fetched = http_client::fetch(url, RESPONSE_TIMEOUT, ANSWER_BYTES_MAX).await;
    let (text, _) =
        fetched.map_err(|error| format!("cannot fetch the metadata of oauth.issuer ({error})"))?;
    let metadata: ExchangeMetadata = serde_json::from_slice(&text)
        .map_err(|error| format!("cannot read the metadata of oauth.issuer ({error})"))?;
    Ok(metadata.token_endpoint)
}

async fn request(
    settings: &TokenExchange,
    endpoint: &Url,
    token: &SecretString,
    audience: &str,
) -> Result<ExchangedToken, String> {
    let form = form_of(settings, token, audience);
    let mut request = http_client::for_address(endpoint)?
        .post(endpoint.clone())
        .timeout(RESPONSE_TIMEOUT)
        .header(
            CONTENT_TYPE,
            HeaderValue::from_static("application/x-www-form-urlencoded"),
        );
    if let Some(secret) = &settings.client_secret {
        // Both are encoded as in a form (RFC 6749, section 2.3.1).
        let encoded = |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
        request = request.basic_auth(
            encoded(&settings.client_id),
            Some(encoded(secret.expose_secret())),
        );
    }
    let response = request.body(form).send().await;
    let response = response.map_err(|error| http_client::describe(&error))?;
    let is_success = response.status().is_success();
    let body = http_client::body_of(response, ANSWER_BYTES_MAX).await;
    let body = body.map_err(|error| error.to_string())?;
    if is_success {
        // The parser's error may contain the token.
        return serde_json::from_slice(&in_standard_form(body))
            .map_err(|_| "the response of the authorization server contains no access token".to_owned());
    }
    let refused: Option<ExchangeRefusal> = serde_json::from_slice(&body).ok();
    Err(match refused {
        Some(refused) => format!("{} {}", refused.error, refused.error_description)
            .trim_end()
            .to_owned(),
        None => "the authorization server rejected the exchange".to_owned(),
    })
}

fn form_of(settings: &TokenExchange, token: &SecretString, audience: &str) -> String {
    let mut form = form_urlencoded::Serializer::new(String::new());
    form.append_pair("grant_type", GRANT)
        .append_pair("subject_token", token.expose_secret())
        .append_pair("subject_token_type", ACCESS_TOKEN)
        .append_pair("requested_token_type", ACCESS_TOKEN)
        .append_pair("audience", audience);
    if settings.client_secret.is_none() {
        form.append_pair("client_id", &settings.client_id);
    }
    form.finish()
}

/// The secret with the access token that a caller last presented.
fn presented_secret(identity: &str) -> Option<SecretName> {
    let owner = owner_of(identity)?;
    SecretName::new(format!("{ACCOUNTS}{owner}/{PRESENTED}")).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use troupe_protocol::server::ServerName;

    #[test]
    fn an_exchange_names_token_and_audience_and_a_public_client_itself() {
        let mut settings = TokenExchange {
            issuer: "https://id.example.org".to_owned(),
            client_id: "troupe".to_owned(),
            client_secret: None,
        };
        let form = form_of(&settings, &SecretString::from("a.b+c"), "https://mcp.example.org");
        assert!(form.contains("subject_token=a.b%2Bc&"), "{form}");
        assert!(
            form.ends_with("&audience=https%3A%2F%2Fmcp.example.org&client_id=troupe"),
            "{form}"
        );
        settings.client_secret = Some(SecretString::from("hush"));
        assert!(!form_of(&settings, &SecretString::from("a"), "b").contains("client_id"));
    }

    #[test]
    fn the_tokens_of_a_callers_clients_are_stored_once() {
        let mut presented = PresentedTokens::default();
        let ada = "account:ada";
        let desktop = [1; 32];
        let editor = [2; 32];
        presented.insert(ada.to_owned(), desktop);
        presented.insert(ada.to_owned(), editor);
        assert!(presented.contains(ada, &desktop) && presented.contains(ada, &editor));
        assert!(!presented.contains("account:bob", &editor));
        for number in 0..TOKENS_MAX {
            presented.insert(ada.to_owned(), [3 + number as u8; 32]);
        }
        assert!(!presented.contains(ada, &editor), "the oldest make room");
        presented.forget(ada);
        assert!(!presented.contains(ada, &[3; 32]));
    }

    #[test]
    fn no_server_can_take_the_place_of_presented_tokens() {
        assert!(ServerName::new("-").is_err());
        assert!(presented_secret("name:anonymous").is_none());
    }
}
