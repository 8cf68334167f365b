//! What an authorization server publishes: its endpoints, and the keys with which it signs its tokens. An actor fetches both now and
//! then, and when a token has a key that is not known.

mod discovery;

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use jsonwebtoken::jwk::Jwk;
use serde_json::json;
use tokio::sync::watch;
use troupe_protocol::retry::Backoff;
use url::Url;

use self::discovery::{DiscoveryFailure, fetch};
use super::{ProviderKind, TokenError};
use crate::signing_keys;
use troupe_runtime::{Actor, ActorError, Context, Mailbox, TimerHandle};

const FETCH_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval of fetches. A key that the server withdraws is accepted for at most this long.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(300);
const BACKOFF: Backoff = Backoff {
    first: Duration::from_secs(10),
    max: RENEWAL_INTERVAL,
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
        signing_keys::find(&self.keys, kid)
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

/// Messages to the actor.
#[derive(strum::IntoStaticStr)]
pub(super) enum KeysMessage {
    /// Fetch the keys, once the pause is over.
    Renew,
    /// They were fetched, or not.
    Fetched(Result<Box<Keys>, DiscoveryFailure>),
    /// The pause after a fetch is over.
    Rested,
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
enum RefreshPhase {
    Fetching,
    Resting,
    /// Until this timer ends or new keys are requested.
    Idle(TimerHandle),
}

pub(super) struct IssuerKeys {
    issuer: String,
    provider: ProviderKind,
    known: Arc<watch::Sender<FetchedKeys>>,
    phase: RefreshPhase,
    /// New keys were requested since the last fetch began.
    is_wanted: bool,
    /// Failed fetches in a row.
    failures: u32,
}

impl IssuerKeys {
    pub fn new(issuer: String, provider: ProviderKind, known: Arc<watch::Sender<FetchedKeys>>) -> Self {
        Self {
            issuer,
            provider,
            known,
            phase: RefreshPhase::Resting,
            is_wanted: false,
            failures: 0,
        }
    }

    fn fetch(&mut self, ctx: &Context<Self>) {
        if let RefreshPhase::Idle(timer) = &self.phase {
            timer.cancel();
        }
        self.phase = RefreshPhase::Fetching;
        self.is_wanted = false;
        self.known.send_modify(|known| known.is_held_back = false);
        let issuer = self.issuer.clone();
        let provider = self.provider.clone();
        ctx.spawn_to_self("fetch the keys", async move {
            // The actor waits for the message, also after a panic.
            let fetching = AssertUnwindSafe(fetch(&issuer, &provider)).catch_unwind();
            let fetched = match tokio::time::timeout(FETCH_TIMEOUT, fetching).await {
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

    fn publish(&self, fetched: Result<Keys, DiscoveryFailure>) {
        if let Err(DiscoveryFailure { reason: error, .. }) = &fetched {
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
            KeysMessage::Renew if matches!(self.phase, RefreshPhase::Idle(_)) => self.fetch(ctx),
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
                self.phase = RefreshPhase::Resting;
                let _timer = ctx.send_after(rest, KeysMessage::Rested);
            }
            KeysMessage::Rested if self.is_wanted => self.fetch(ctx),
            KeysMessage::Rested => {
                let retries = self.failures.checked_sub(1);
                let pause = retries.map_or(RENEWAL_INTERVAL, |retries| {
                    BACKOFF.pause(retries, fastrand::f64())
                });
                self.phase = RefreshPhase::Idle(ctx.send_after(pause, KeysMessage::Renew));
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
