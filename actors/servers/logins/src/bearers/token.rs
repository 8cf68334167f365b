//! The OAuth token for one server, renewed while it is in use.
//!
//! A single task renews the token, so a refresh token is used once, however many connections and calls need a new
//! token. Nodes take turns: the first one renews the token, and the others read the new one from the vault. They
//! renew it themselves only if none appears.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use reqwest::header::HeaderValue;
use rmcp::transport::auth::AuthError;
use secrecy::{ExposeSecret, SecretString};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};
use troupe_adapters::openapi::TokenSource;
use troupe_protocol::error::Code;
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;

use super::TokenDependencies;
use crate::login::OAuthLogin;
use crate::schedule::{LoginId, RenewalHistory, TURNS_MAX};
use troupe_server_log::LogRing;

/// Timeout of a renewal.
const RENEW_TIMEOUT: Duration = Duration::from_secs(45);
/// How long a rejected request waits to learn whether the token can be renewed.
const OUTCOME_TIMEOUT: Duration = Duration::from_secs(10);
/// Delay before a failed write of a login is repeated.
const KEEP_AGAIN_AFTER: Duration = Duration::from_secs(5);
/// Maximum time for these attempts when the token is no longer in use.
const KEEP_ALONE_MAX: Duration = Duration::from_secs(600);
/// Time to wait for each node with a higher priority when a token is needed immediately.
const TURN: Duration = Duration::from_secs(2);
/// Interval at which the vault is checked for a new token in this time.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Maximum number of scopes that are requested automatically for one login.
const REFUSED_MAX: usize = 64;
/// Minimum pause of the task between two checks.
const PAUSE_MIN: Duration = Duration::from_secs(1);

/// The token for one server. Reading it needs no message.
pub struct BearerToken {
    server: ServerName,
    dependencies: TokenDependencies,
    held: Mutex<StoredLogin>,
    history: Arc<Mutex<RenewalHistory>>,
    header: ArcSwapOption<HeaderValue>,
    wanted: Arc<Notify>,
    /// Number of requests to the task, and the last one that it has handled.
    asked: AtomicU64,
    served: watch::Sender<u64>,
    is_renewal_wanted: AtomicBool,
    /// Scopes that the server requires and the task has not handled yet.
    lacking: Mutex<Vec<String>>,
    /// Scopes that the authorization server refused for this login. They are not requested again.
    refused: Mutex<(u64, Vec<String>)>,
    /// Logs that redact the token.
    logs: Mutex<Vec<Weak<LogRing>>>,
}

/// A login, and its version in the vault.
struct StoredLogin {
    login: OAuthLogin,
    /// The current login in its stored form.
    sealed: SecretString,
    /// The stored login at the last check.
    stored: SecretString,
}

impl StoredLogin {
    fn is_stored(&self) -> bool {
        is_same(&self.sealed, &self.stored)
    }
}

fn is_same(one: &SecretString, other: &SecretString) -> bool {
    one.expose_secret() == other.expose_secret()
}

/// The stored login compared with the current one.
enum VaultLookup {
    /// The vault has the known login.
    Known,
    /// The vault had another login or token, which is now in use.
    Newer,
    /// The vault has no login for this server, or cannot be read.
    Nothing,
}

impl BearerToken {
    /// Creates the token of a stored login and starts the task that renews it.
    pub(crate) fn start(
        server: ServerName,
        dependencies: TokenDependencies,
        login: OAuthLogin,
        sealed: SecretString,
        history: Arc<Mutex<RenewalHistory>>,
    ) -> Arc<Self> {
        let bearer = Arc::new(Self {
            server,
            dependencies,
            held: Mutex::new(StoredLogin {
                login: login.clone(),
                sealed: sealed.clone(),
                stored: sealed.clone(),
            }),
            history,
            header: ArcSwapOption::empty(),
            wanted: Arc::default(),
            asked: AtomicU64::new(0),
            served: watch::Sender::new(0),
            is_renewal_wanted: AtomicBool::new(false),
            lacking: Mutex::default(),
            refused: Mutex::default(),
            logs: Mutex::default(),
        });
        bearer.take(login, &sealed, &sealed);
        bearer.spawn();
        bearer
    }

    #[expect(
        clippy::disallowed_methods,
        reason = "the task ends with the token; a renewal that is under way must not end with who asked for it"
    )]
    fn spawn(self: &Arc<Self>) {
        tokio::spawn(keep_fresh(Arc::downgrade(self), Arc::clone(&self.wanted)));
    }

    /// The `Authorization` header for requests.
    pub fn header(&self) -> Option<HeaderValue> {
        self.header.load().as_deref().cloned()
    }

    /// Identifies the login: all its tokens have the same value.
    pub fn lineage(&self) -> u64 {
        self.held.lock().login.lineage
    }

    /// Requests an immediate renewal, because the server rejected the token.
    pub fn challenge(&self) {
        self.ask();
    }

    /// Requests a renewal because the server rejected the token, and waits for the outcome.
    ///
    /// # Errors
    /// If an outage prevents the renewal, so that nobody is told to log in again.
    pub async fn check_renewal(&self) -> Result<(), RenewalUnavailable> {
        let mut served = self.served.subscribe();
        let question = self.ask();
        let answered = served.wait_for(|served| *served >= question);
        let is_late = timeout(OUTCOME_TIMEOUT, answered).await.is_err();
        if is_late || self.history.lock().waits_for_outage() {
            return Err(RenewalUnavailable);
        }
        Ok(())
    }

    /// Requests a renewal, unless the token has changed since it was rejected. Returns whether there is another token
    /// now.
    pub async fn renewed(&self, refused: Option<&HeaderValue>, deadline: Deadline) -> bool {
        let is_another = || self.header.load().as_deref() != refused;
        if is_another() {
            return true;
        }
        let mut served = self.served.subscribe();
        let question = self.ask();
        let answered = served.wait_for(|served| *served >= question);
        // Whether in time or not: what counts is the token.
        let _ = tokio::time::timeout_at(deadline.instant(), answered).await;
        is_another()
    }

    /// Requests a token with these scopes, if that needs no user. Otherwise the scopes are stored for the next login.
    /// Returns whether there is another token now.
    pub async fn extended(&self, scopes: &[String], deadline: Deadline) -> bool {
        let before = self.header();
        self.lacking.lock().extend(scopes.iter().cloned());
        let mut served = self.served.subscribe();
        let question = self.wake();
        let answered = served.wait_for(|served| *served >= question);
        // Whether in time or not: what counts is the token.
        let _ = tokio::time::timeout_at(deadline.instant(), answered).await;
        self.header() != before
    }

    /// Reads a newer login from the vault, if there is one, and renews the token if necessary.
    pub(crate) async fn current(&self, deadline: Deadline) {
        self.read_vault().await;
        if !self.is_due() {
            return;
        }
        let refused = self.header();
        self.renewed(refused.as_ref(), deadline).await;
    }

    /// Redacts the token and its successors in a log.
    pub fn redact_in(&self, log: &Arc<LogRing>) {
        let mut logs = self.logs.lock();
        logs.retain(|log| log.strong_count() > 0);
        if !logs.iter().any(|known| known.as_ptr() == Arc::as_ptr(log)) {
            logs.push(Arc::downgrade(log));
        }
        drop(logs);
        if let Some(token) = self.held.lock().login.access_token() {
            log.redact_also(token);
        }
    }

    /// Whether the token has to be renewed before its next use.
    pub(crate) fn is_due(&self) -> bool {
        self.pause().is_zero()
    }

    fn ask(&self) -> u64 {
        self.is_renewal_wanted.store(true, Ordering::SeqCst);
        self.wake()
    }

    /// Wakes the task. Returns the number of the request.
    fn wake(&self) -> u64 {
        let question = self.asked.fetch_add(1, Ordering::SeqCst) + 1;
        self.wanted.notify_one();
        question
    }

    fn pause(&self) -> Duration {
        let validity = self.held.lock().login.validity();
        let turn = (self.dependencies.priority)(&self.server).turn;
        self.history.lock().pause(validity, turn, Instant::now())
    }

    fn is_stored(&self) -> bool {
        self.held.lock().is_stored()
    }

    fn take(&self, login: OAuthLogin, sealed: &SecretString, stored: &SecretString) {
        let token = login.access_token();
        let header = token.as_ref().and_then(|token| {
            let mut header = HeaderValue::from_str(&format!("Bearer {}", token.expose_secret())).ok()?;
            header.set_sensitive(true);
            Some(Arc::new(header))
        });
        if let Some(token) = token {
            let logs = self.logs.lock();
            for log in logs.iter().filter_map(Weak::upgrade) {
                log.redact_also(token.clone());
            }
        }
        let id = login.id();
        *self.held.lock() = StoredLogin {
            login,
            sealed: sealed.clone(),
            stored: stored.clone(),
        };
        self.header.store(header);
        let mut history = self.history.lock();
        if history.login != id {
            *history = RenewalHistory::of(id);
        }
    }

    /// Handles requests and due renewals.
    async fn run(&self, is_asked: bool) {
        let is_asked = match self.read_vault().await {
            VaultLookup::Nothing => return,
            VaultLookup::Newer => false,
            VaultLookup::Known => is_asked,
        };
        if !self.is_stored() {
            self.keep().await;
        }
        self.extend_scopes().await;
        let is_due = self.is_due();
        let may_be_tried = self.history.lock().until_allowed(Instant::now()) == Some(Duration::ZERO);
        if !may_be_tried || !(is_asked || is_due) {
            return;
        }
        let priority = (self.dependencies.priority)(&self.server);
        let is_over = {
            let validity = self.held.lock().login.validity();
            validity.is_some_and(|validity| validity.remaining.is_zero())
        };
        if is_asked || is_over {
            if self.waited_for_others(priority.turn).await {
                return;
            }
        } else if !priority.can_store {
            // A token that cannot be stored would be lost with this node, and the current one is still valid.
            return;
        }
        self.renew().await;
    }

    /// Waits for the nodes with a higher priority. Returns whether one has renewed the token.
    async fn waited_for_others(&self, turn: u32) -> bool {
        let until = Instant::now() + TURN * turn.min(TURNS_MAX);
        while Instant::now() < until {
            tokio::time::sleep(POLL_INTERVAL).await;
            if !matches!(self.read_vault().await, VaultLookup::Known) {
                return true;
            }
        }
        false
    }

    /// Handles the scopes that the server requires.
    async fn extend_scopes(&self) {
        let wanted = std::mem::take(&mut *self.lacking.lock());
        let login = self.held.lock().login.clone();
        let lacking = login.lacks(&wanted);
        if lacking.is_empty() {
            return;
        }
        if !login.is_unattended() {
            tracing::warn!(server = %self.server, scopes = lacking.join(" "), "the login lacks permissions");
            self.put(login.needing(lacking));
            self.keep().await;
            return;
        }
        {
            let mut refused = self.refused.lock();
            if refused.0 != login.lineage {
                *refused = (login.lineage, Vec::new());
            }
            if lacking.iter().all(|scope| refused.1.contains(scope)) || refused.1.len() >= REFUSED_MAX {
                return;
            }
            // Recorded before the outcome is known, because granted scopes are not requested again either.
            refused.1.extend(lacking.iter().cloned());
        }
        let wider = login.asking_for(lacking);
        match timeout(
            RENEW_TIMEOUT,
            self.dependencies.renewals.renewed(&self.server, &wider),
        )
        .await
        {
            Ok(Ok(renewed)) => {
                let id = renewed.id();
                self.put(renewed);
                self.history.lock().renewed(id, Instant::now());
                self.keep().await;
            }
            Ok(Err(error)) => {
                tracing::warn!(server = %self.server, %error, "the login lacks permissions and cannot be extended");
            }
            Err(_) => tracing::warn!(server = %self.server, "cannot extend the login: timeout"),
        }
    }

    /// Replaces the current login. The new one is not stored yet.
    fn put(&self, login: OAuthLogin) {
        let sealed = login.sealed();
        let stored = self.held.lock().stored.clone();
        self.take(login, &sealed, &stored);
    }

    async fn renew(&self) {
        let login = self.held.lock().login.clone();
        let renewed = timeout(
            RENEW_TIMEOUT,
            self.dependencies.renewals.renewed(&self.server, &login),
        )
        .await;
        let now = Instant::now();
        match renewed {
            Ok(Ok(renewed)) => {
                let id = renewed.id();
                self.put(renewed);
                self.history.lock().renewed(id, now);
                self.keep().await;
            }
            Ok(Err(error)) => {
                tracing::warn!(server = %self.server, %error, "cannot renew the login");
                match error {
                    // There is no refresh token, or it is no longer valid.
                    AuthError::AuthorizationRequired | AuthError::TokenRefreshRejected(_) => {
                        self.history.lock().refused();
                    }
                    AuthError::TokenRefreshFailed(_) => {
                        self.history.lock().failed_in_outage(now, fastrand::f64())
                    }
                    _ => self.history.lock().failed(now, fastrand::f64()),
                }
                // Another node may have renewed the token meanwhile, which invalidates this refresh token.
                self.read_vault().await;
            }
            Err(_) => {
                tracing::warn!(server = %self.server, "cannot renew the login: timeout");
                self.history.lock().failed_in_outage(now, fastrand::f64());
            }
        }
    }

    /// Stores the login, if the vault still has its predecessor.
    async fn keep(&self) {
        let (sealed, stored) = {
            let held = self.held.lock();
            (held.sealed.clone(), held.stored.clone())
        };
        let written = self
            .dependencies
            .secrets
            .store_login(&self.server, sealed.clone(), Some(stored));
        match written.await {
            Ok(()) => self.held.lock().stored = sealed,
            Err(failure) if failure.code == Code::WriteConflict => {
                self.read_vault().await;
            }
            Err(failure) => {
                tracing::warn!(server = %self.server, reason = %failure.reason, "cannot store the renewed login yet");
            }
        }
    }

    /// Reads a login or token that another node or a user has stored.
    async fn read_vault(&self) -> VaultLookup {
        let Ok(Some(found)) = self.dependencies.secrets.login(&self.server).await else {
            return VaultLookup::Nothing;
        };
        let mut held = self.held.lock();
        if is_same(&found, &held.stored) {
            return VaultLookup::Known;
        }
        let Some(login) = OAuthLogin::read(&found, &held.login.server_url) else {
            return VaultLookup::Nothing;
        };
        held.stored = found.clone();
        if is_same(&found, &held.sealed) {
            return VaultLookup::Known;
        }
        let ours = held.login.id();
        let theirs = login.id();
        if theirs.lineage == ours.lineage && theirs.received_at_s < ours.received_at_s {
            // This node has a newer token that is not stored yet.
            return VaultLookup::Known;
        }
        drop(held);
        self.take(login, &found, &found);
        VaultLookup::Newer
    }
}

#[derive(Debug, thiserror::Error)]
#[error("the token cannot be renewed, because the authorization server is unavailable; retry later")]
pub struct RenewalUnavailable;

impl Drop for BearerToken {
    fn drop(&mut self) {
        // Wakes the task, which then ends.
        self.wanted.notify_one();
    }
}

/// Renews the token while it is in use, and continues until the last token is stored.
async fn keep_fresh(bearer: Weak<BearerToken>, wanted: Arc<Notify>) {
    let mut alone_since: Option<Instant> = None;
    let mut not_stored: Option<Arc<BearerToken>> = None;
    loop {
        let Some(held) = bearer.upgrade() else { return };
        let pause = held.pause().max(PAUSE_MIN);
        let pause = if not_stored.is_some() {
            KEEP_AGAIN_AFTER
        } else {
            pause
        };
        // Released, so that the waiting task does not keep the token alive.
        drop(held);
        let _ = timeout(pause, wanted.notified()).await;
        let Some(held) = bearer.upgrade() else { return };
        let asked = held.asked.load(Ordering::SeqCst);
        let is_asked = held.is_renewal_wanted.swap(false, Ordering::SeqCst);
        held.run(is_asked).await;
        held.served.send_replace(asked);
        not_stored = (!held.is_stored()).then(|| Arc::clone(&held));
        // References of this task and of `not_stored`.
        let is_alone = not_stored.is_some() && Arc::strong_count(&held) <= 2;
        alone_since = if is_alone {
            alone_since.or(Some(Instant::now()))
        } else {
            None
        };
        if alone_since.is_some_and(|since| since.elapsed() > KEEP_ALONE_MAX) {
            not_stored = None;
        }
    }
}

impl OAuthLogin {
    /// Identifies the login and its current token.
    pub(crate) fn id(&self) -> LoginId {
        LoginId {
            lineage: self.lineage,
            received_at_s: self.received_at_s(),
        }
    }
}

impl TokenSource for BearerToken {
    fn header(&self) -> Option<HeaderValue> {
        Self::header(self)
    }

    fn renewed<'a>(&'a self, refused: Option<&'a HeaderValue>, deadline: Deadline) -> BoxFuture<'a, bool> {
        Box::pin(Self::renewed(self, refused, deadline))
    }
}
