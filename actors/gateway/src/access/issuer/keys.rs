//! What an authorization server publishes: its endpoints, and the keys with which it signs its tokens. An actor fetches both now and
//! then, and when a token has a key that is not known.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use jsonwebtoken::jwk::{Jwk, JwkSet, PublicKeyUse};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use tokio::sync::watch;
use troupe_protocol::retry::Backoff;
use url::Url;

use super::claims::is_same_issuer;
use super::{Provider, TokenError};
use crate::upstream::http_client::{self, NotFetched};
use troupe_runtime::{Actor, ActorError, Context, Mailbox, Message, TimerHandle};

const ANSWERED_WITHIN: Duration = Duration::from_secs(5);
const FETCHED_WITHIN: Duration = Duration::from_secs(10);
const DOCUMENT_BYTES_MAX: usize = 256 * 1024;
/// Interval of fetches. A key that the server withdraws is accepted for at most this long.
const RENEWED_EVERY: Duration = Duration::from_secs(300);
const BACKOFF: Backoff = Backoff {
    first: Duration::from_secs(10),
    max: RENEWED_EVERY,
};
/// Shortest pause between two fetches: tokens with unknown keys cause fetches, and anyone can send such tokens.
const PAUSE: Duration = Duration::from_secs(2);
/// The longest wait for keys that are being fetched, the pause before included.
const WAIT_MAX: Duration = Duration::from_secs(15);

/// The keys and metadata of the server at one moment.
#[derive(Default)]
pub(super) struct Keys {
    keys: Vec<Jwk>,
    /// How the server names itself in its tokens.
    pub issuer: String,
    pub authorization_endpoint: Option<Url>,
    pub token_endpoint: Option<Url>,
    pub userinfo_endpoint: Option<Url>,
    pub introspection_endpoint: Option<Url>,
    /// Whether it has OpenID Connect.
    pub is_openid: bool,
    /// The scopes that it names.
    pub scopes: Vec<String>,
    /// Whether clients can send their secret in a header; otherwise they send it in the form.
    pub takes_basic: bool,
    /// Whether its responses to a sign-in have the parameter `iss`.
    pub names_itself: bool,
}

impl Keys {
    /// The key of this id; where a token names none, the only one that there is.
    pub fn find(&self, kid: Option<&str>) -> Option<&Jwk> {
        match kid {
            Some(kid) => self
                .keys
                .iter()
                .find(|key| key.common.key_id.as_deref() == Some(kid)),
            None => self.keys.first().filter(|_| self.keys.len() == 1),
        }
    }
}

/// What came of all fetches so far.
#[derive(Clone, Default)]
pub(super) struct FetchedKeys {
    /// How many there were.
    fetches: u64,
    pub(super) keys: Option<Arc<Keys>>,
    /// Why the last one failed, if it did.
    failure: Option<String>,
    /// The server has requested a pause, so no request waits for the next fetch.
    is_held_back: bool,
}

/// Why a fetch failed.
pub(super) struct Failure {
    reason: String,
    /// The pause that the server requested.
    requested: Option<Duration>,
}

impl From<String> for Failure {
    fn from(reason: String) -> Self {
        Self {
            reason,
            requested: None,
        }
    }
}

/// Messages to the actor.
#[derive(strum::IntoStaticStr)]
pub(super) enum KeysMessage {
    /// Fetch the keys, once the pause is over.
    Renew,
    /// They were fetched, or not.
    Fetched(Result<Box<Keys>, Failure>),
    /// The pause after a fetch is over.
    Rested,
}

impl Message for KeysMessage {
    fn name(&self) -> &'static str {
        self.into()
    }
}

/// Reads the keys, and requests new ones.
pub(super) struct KeysHandle {
    pub mailbox: Mailbox<KeysMessage>,
    pub known: watch::Receiver<FetchedKeys>,
}

impl KeysHandle {
    /// Whether these are the latest keys.
    pub fn are_current(&self, keys: &Arc<Keys>) -> bool {
        let known = self.known.borrow();
        known.keys.as_ref().is_some_and(|known| Arc::ptr_eq(known, keys))
    }

    /// The keys that are known. Waits only where there are none, for the next fetch.
    pub async fn current(&self) -> Result<Arc<Keys>, TokenError> {
        if let Some(keys) = &self.known.borrow().keys {
            return Ok(Arc::clone(keys));
        }
        self.renewed().await
    }

    /// The keys after another fetch, because a token names an unknown key.
    pub async fn renewed(&self) -> Result<Arc<Keys>, TokenError> {
        let mut known = self.known.clone();
        let fetches = known.borrow().fetches;
        // A full mailbox has such a message already.
        let _ = self.mailbox.tell(KeysMessage::Renew);
        let fetched = known.wait_for(|known| known.fetches > fetches || known.is_held_back);
        // After a timeout, the known keys count.
        let _ = tokio::time::timeout(WAIT_MAX, fetched).await;
        let known = self.known.borrow().clone();
        let failure = known.failure.unwrap_or_else(|| {
            "the authorization server has not responded yet; retry in a few seconds".to_owned()
        });
        known.keys.ok_or(TokenError::NoKeys(failure))
    }
}

/// What the actor is doing.
enum Phase {
    Fetching,
    Resting,
    /// Until this timer ends or new keys are requested.
    Idle(TimerHandle),
}

pub(super) struct IssuerKeys {
    issuer: String,
    provider: Provider,
    known: Arc<watch::Sender<FetchedKeys>>,
    phase: Phase,
    /// New keys were requested since the last fetch began.
    is_wanted: bool,
    /// Failed fetches in a row.
    failures: u32,
}

impl IssuerKeys {
    pub fn new(issuer: String, provider: Provider, known: Arc<watch::Sender<FetchedKeys>>) -> Self {
        Self {
            issuer,
            provider,
            known,
            phase: Phase::Resting,
            is_wanted: false,
            failures: 0,
        }
    }

    fn fetch(&mut self, ctx: &Context<Self>) {
        if let Phase::Idle(timer) = &self.phase {
            timer.cancel();
        }
        (self.phase, self.is_wanted) = (Phase::Fetching, false);
        self.known.send_modify(|known| known.is_held_back = false);
        let (issuer, provider) = (self.issuer.clone(), self.provider.clone());
        ctx.spawn_to_self("fetch the keys", async move {
            // The actor waits for the message, also after a panic.
            let fetching = AssertUnwindSafe(fetch(&issuer, &provider)).catch_unwind();
            let fetched = match tokio::time::timeout(FETCHED_WITHIN, fetching).await {
                Ok(fetched) => fetched.unwrap_or_else(|_| {
                    Err(
                        "an internal error occurred while the keys were read; report this error"
                            .to_owned()
                            .into(),
                    )
                }),
                Err(_) => Err("the authorization server did not respond in time"
                    .to_owned()
                    .into()),
            };
            KeysMessage::Fetched(fetched.map(Box::new))
        });
    }

    fn publish(&self, fetched: Result<Keys, Failure>) {
        if let Err(Failure { reason: error, .. }) = &fetched {
            tracing::warn!(
                issuer = self.issuer,
                error,
                "cannot fetch the authorization server's keys"
            );
        }
        self.known.send_modify(|known| {
            known.fetches += 1;
            known.failure = fetched.as_ref().err().map(|failure| failure.reason.clone());
            known.is_held_back = fetched.as_ref().is_err_and(|failure| failure.requested.is_some());
            if let Ok(keys) = fetched {
                known.keys = Some(Arc::new(keys));
            }
        });
    }
}

impl Actor for IssuerKeys {
    type Message = KeysMessage;
    const KIND: &'static str = "issuer";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        self.fetch(ctx);
        Ok(())
    }

    async fn handle(&mut self, message: KeysMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            KeysMessage::Renew if matches!(self.phase, Phase::Idle(_)) => self.fetch(ctx),
            KeysMessage::Renew => self.is_wanted = true,
            KeysMessage::Fetched(fetched) => {
                let requested = fetched.as_ref().err().and_then(|failure| failure.requested);
                // Tokens with unknown keys shorten the backoff, but not a requested pause.
                let rest = requested.map_or(PAUSE, |_| {
                    BACKOFF.pause_at_least(requested, self.failures, fastrand::f64())
                });
                self.is_wanted |= requested.is_some();
                self.failures = if fetched.is_ok() {
                    0
                } else {
                    self.failures.saturating_add(1)
                };
                self.publish(fetched.map(|keys| *keys));
                self.phase = Phase::Resting;
                let _timer = ctx.send_after(rest, KeysMessage::Rested);
            }
            KeysMessage::Rested if self.is_wanted => self.fetch(ctx),
            KeysMessage::Rested => {
                let retries = self.failures.checked_sub(1);
                let pause = retries.map_or(RENEWED_EVERY, |retries| BACKOFF.pause(retries, fastrand::f64()));
                self.phase = Phase::Idle(ctx.send_after(pause, KeysMessage::Renew));
            }
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        let known = self.known.borrow();
        json!({
            "issuer": self.issuer,
            "keys": known.keys.as_ref().map_or(0, |keys| keys.keys.len()),
            "fetches": known.fetches,
            "failure": known.failure,
        })
    }
}

/// The metadata of an authorization server (RFC 8414, section 2; OpenID Connect Discovery 1.0, section 3).
#[derive(Deserialize)]
struct Metadata {
    issuer: String,
    jwks_uri: Option<Url>,
    authorization_endpoint: Option<Url>,
    token_endpoint: Option<Url>,
    userinfo_endpoint: Option<Url>,
    introspection_endpoint: Option<Url>,
    scopes_supported: Option<Vec<String>>,
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
    authorization_response_iss_parameter_supported: Option<bool>,
    /// Required of servers with OpenID Connect, unknown to others.
    id_token_signing_alg_values_supported: Option<Vec<String>>,
}

impl Metadata {
    /// An address without encryption.
    fn open_address(&self) -> Option<&Url> {
        let addresses = [
            &self.authorization_endpoint,
            &self.token_endpoint,
            &self.userinfo_endpoint,
            &self.introspection_endpoint,
            &self.jwks_uri,
        ];
        addresses
            .into_iter()
            .flatten()
            .find(|url| url.scheme() != "https")
    }

    fn with_keys(self, keys: Vec<Jwk>) -> Keys {
        let methods = self.token_endpoint_auth_methods_supported;
        let is_basic = |method: &String| method == "client_secret_basic";
        Keys {
            keys,
            issuer: self.issuer,
            authorization_endpoint: self.authorization_endpoint,
            token_endpoint: self.token_endpoint,
            userinfo_endpoint: self.userinfo_endpoint,
            introspection_endpoint: self.introspection_endpoint,
            is_openid: self.id_token_signing_alg_values_supported.is_some(),
            scopes: self.scopes_supported.unwrap_or_default(),
            takes_basic: methods.is_none_or(|methods| methods.iter().any(is_basic)),
            names_itself: self.authorization_response_iss_parameter_supported == Some(true),
        }
    }
}

/// The endpoints of GitHub, which signs no tokens. They are the same at each GitHub server.
fn of_github(issuer: &Url) -> Keys {
    let at = |path: &str| {
        let mut url = issuer.clone();
        url.set_path(path);
        url
    };
    Keys {
        issuer: at("/login/oauth").into(),
        authorization_endpoint: Some(at("/login/oauth/authorize")),
        token_endpoint: Some(at("/login/oauth/access_token")),
        ..Keys::default()
    }
}

/// Fetches the metadata of the server, and the keys from the address in the metadata.
async fn fetch(issuer: &str, provider: &Provider) -> Result<Keys, Failure> {
    let address = Url::parse(issuer)
        .map_err(|error| format!("oauth.issuer is {issuer:?}, which is not a valid URL ({error})"))?;
    if matches!(provider, Provider::GitHub { .. }) {
        return Ok(of_github(&address));
    }
    let (mut why, mut other_name) = (Vec::new(), None);
    for metadata_address in metadata_addresses(&address) {
        match get::<Metadata>(&metadata_address).await {
            Ok(metadata) if is_same_issuer(&metadata.issuer, issuer) => {
                if address.scheme() == "https"
                    && let Some(open) = metadata.open_address()
                {
                    return Err(format!(
                        "the metadata of the authorization server contains the unencrypted URL {open}; \
                         configure the server to publish https:// URLs"
                    )
                    .into());
                }
                let set: JwkSet = match &metadata.jwks_uri {
                    Some(jwks_uri) => get(jwks_uri).await?,
                    None => JwkSet { keys: Vec::new() },
                };
                let signs = |key: &Jwk| !matches!(key.common.public_key_use, Some(PublicKeyUse::Encryption));
                return Ok(metadata.with_keys(set.keys.into_iter().filter(signs).collect()));
            }
            Ok(metadata) => {
                let named = metadata.issuer;
                let right = match named.contains('{') {
                    // Microsoft Entra answers so for addresses that are not of one tenant.
                    true => "the address of one tenant, with its ID".to_owned(),
                    false => format!("{named:?}"),
                };
                other_name = Some(format!(
                    "oauth.issuer is {issuer:?}, but the server at this address reports the issuer {named:?}; \
                     set oauth.issuer to {right}"
                ));
            }
            Err(failure) if failure.requested.is_some() => return Err(failure),
            Err(failure) => why.push(failure.reason),
        }
    }
    Err(other_name
        .unwrap_or_else(|| {
            format!(
                "{}. Check oauth.issuer and the connection from this node to the authorization server",
                why.join("; ")
            )
        })
        .into())
}

async fn get<T: DeserializeOwned>(address: &Url) -> Result<T, Failure> {
    let fetched = http_client::fetch(address.clone(), ANSWERED_WITHIN, DOCUMENT_BYTES_MAX).await;
    let (body, _) = fetched.map_err(|error| match error {
        NotFetched::Unreachable(reason) => format!("the request to {address} failed ({reason})").into(),
        NotFetched::Status(_, requested) => Failure {
            reason: format!("the request to {address} failed ({error})"),
            requested,
        },
        NotFetched::TooLarge { .. } => {
            format!("the response from {address} exceeds {DOCUMENT_BYTES_MAX} bytes").into()
        }
    })?;
    serde_json::from_slice(&body)
        .map_err(|error| format!("the response from {address} is invalid ({error})").into())
}

/// Where an authorization server may describe itself. MCP's clients look there in another order (specification 2026-07-28,
/// authorization, authorization server metadata discovery); the documents of OpenID Connect come first here because only they name
/// the user info endpoint.
fn metadata_addresses(issuer: &Url) -> Vec<Url> {
    let path = issuer.path().trim_end_matches('/');
    let mut paths = vec![format!("{path}/.well-known/openid-configuration")];
    if !path.is_empty() {
        paths.push(format!("/.well-known/openid-configuration{path}"));
    }
    paths.push(format!("/.well-known/oauth-authorization-server{path}"));
    let at = |path: String| {
        let mut url = issuer.clone();
        url.set_path(&path);
        url
    };
    paths.into_iter().map(at).collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_server_may_describe_itself_in_two_or_three_places() {
        let addresses = |issuer: &str| {
            let addresses = metadata_addresses(&issuer.parse().unwrap());
            addresses.into_iter().map(String::from).collect::<Vec<_>>()
        };
        assert_eq!(
            addresses("https://id.example/"),
            [
                "https://id.example/.well-known/openid-configuration",
                "https://id.example/.well-known/oauth-authorization-server"
            ]
        );
        assert_eq!(
            addresses("https://id.example/realms/one"),
            [
                "https://id.example/realms/one/.well-known/openid-configuration",
                "https://id.example/.well-known/openid-configuration/realms/one",
                "https://id.example/.well-known/oauth-authorization-server/realms/one"
            ]
        );
    }
}
