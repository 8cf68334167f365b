//! Tokens with several users, nodes that take turns, and a vault that sometimes rejects writes. The clock is paused.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use rmcp::transport::auth::AuthError;
use secrecy::{ExposeSecret, SecretString};
use serde_json::json;
use tokio::time::sleep;
use troupe_protocol::access::SecretTemplate;
use troupe_protocol::error::Code;
use troupe_protocol::server::{ServerName, Transport};

use super::bearers::{BearerTokens, RenewalPriority, TokenRenewer};
use super::login::OAuthLogin;
use crate::bearers::TokenDependencies;
use crate::bearers::token::BearerToken;
use troupe_outbound::sources::{SecretFailure, SecretSource};
use troupe_runtime::Deadline;
use troupe_server_log::LogRing;

const URL: &str = "https://server.example/mcp";

fn now_s() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs()
}

fn login(token: &str, lineage: u64, received_at_s: u64) -> OAuthLogin {
    serde_json::from_value(json!({
        "server_url": URL, "lineage": lineage, "authority": { "issuer": null, "token_endpoint": "https://as.example/token" },
        "grant": "authorization_code", "client_id": "us", "client_secret": null, "redirect_uri": "http://localhost/",
        "scopes": [],
        "credentials": {
            "client_id": "us", "granted_scopes": [], "token_received_at": received_at_s, "issuer": null,
            "token_response": { "access_token": token, "token_type": "bearer", "refresh_token": "again" },
        },
    }))
    .unwrap()
}

/// A vault that all nodes share.
#[derive(Default)]
struct InMemoryVault {
    login: Mutex<Option<SecretString>>,
    /// Number of writes that fail.
    failures: AtomicUsize,
}

impl InMemoryVault {
    fn put(&self, login: &OAuthLogin) {
        *self.login.lock() = Some(login.sealed());
    }

    fn token(&self) -> Option<String> {
        let login = self.login.lock().clone()?;
        let token = OAuthLogin::read(&login, URL)?.access_token()?;
        Some(token.expose_secret().to_owned())
    }
}

impl SecretSource for InMemoryVault {
    fn has_accounts_for(&self, _: &ServerName, _: &Transport) -> bool {
        false
    }

    fn resolve<'a>(
        &'a self,
        _: &'a SecretTemplate,
        _: Deadline,
    ) -> BoxFuture<'a, Result<SecretString, SecretFailure>> {
        async { Ok(SecretString::from("")) }.boxed()
    }

    fn login<'a>(&'a self, _: &'a ServerName) -> BoxFuture<'a, Result<Option<SecretString>, SecretFailure>> {
        async { Ok(self.login.lock().clone()) }.boxed()
    }

    fn store_login<'a>(
        &'a self,
        _: &'a ServerName,
        login: SecretString,
        in_place_of: Option<SecretString>,
    ) -> BoxFuture<'a, Result<(), SecretFailure>> {
        let failure = |code| SecretFailure {
            code,
            reason: "not now".into(),
        };
        let fails = |failures: usize| failures.checked_sub(1);
        if self
            .failures
            .try_update(Ordering::SeqCst, Ordering::SeqCst, fails)
            .is_ok()
        {
            return async move { Err(failure(Code::NoQuorum)) }.boxed();
        }
        let mut stored = self.login.lock();
        let is_expected = match (&in_place_of, &*stored) {
            (Some(expected), Some(stored)) => expected.expose_secret() == stored.expose_secret(),
            (Some(_), None) => false,
            (None, _) => true,
        };
        if !is_expected {
            return async move { Err(failure(Code::WriteConflict)) }.boxed();
        }
        *stored = Some(login);
        async { Ok(()) }.boxed()
    }
}

struct Authority {
    takes: Duration,
    refuses: Option<fn() -> AuthError>,
    asked: AtomicUsize,
    /// The scopes of the last request.
    scopes: Mutex<Vec<String>>,
}

impl Authority {
    fn new() -> Self {
        Self {
            takes: Duration::from_millis(100),
            refuses: None,
            asked: AtomicUsize::new(0),
            scopes: Mutex::default(),
        }
    }

    fn asked(&self) -> usize {
        self.asked.load(Ordering::SeqCst)
    }
}

impl TokenRenewer for Authority {
    fn renewed<'a>(
        &'a self,
        _: &'a ServerName,
        before: &'a OAuthLogin,
    ) -> BoxFuture<'a, Result<OAuthLogin, AuthError>> {
        let number = self.asked.fetch_add(1, Ordering::SeqCst) + 1;
        *self.scopes.lock() = before.scopes_wanted().cloned().collect();
        async move {
            sleep(self.takes).await;
            match self.refuses {
                Some(refusal) => Err(refusal()),
                None => {
                    let renewed = login(&format!("renewed-{number}"), before.lineage, now_s());
                    let mut renewed = serde_json::to_value(renewed).unwrap();
                    renewed["grant"] = serde_json::to_value(before).unwrap()["grant"].take();
                    Ok(serde_json::from_value(renewed).unwrap())
                }
            }
        }
        .boxed()
    }
}

fn server() -> ServerName {
    ServerName::new("guarded").unwrap()
}

/// The tokens of a node with this turn.
fn node(stored: &Arc<InMemoryVault>, authority: &Arc<Authority>, turn: u32) -> BearerTokens {
    BearerTokens::on(TokenDependencies {
        secrets: Arc::clone(stored) as Arc<dyn SecretSource>,
        renewals: Arc::clone(authority) as Arc<dyn TokenRenewer>,
        priority: Arc::new(move |_| RenewalPriority {
            turn,
            can_store: true,
        }),
    })
}

async fn bearer_of(node: &BearerTokens) -> Arc<BearerToken> {
    let deadline = Deadline::within(Duration::from_secs(60));
    node.get(&server(), URL, deadline).await.unwrap().unwrap()
}

fn token_of(bearer: &BearerToken) -> String {
    let header = bearer.header().unwrap();
    header
        .to_str()
        .unwrap()
        .strip_prefix("Bearer ")
        .unwrap()
        .to_owned()
}

fn logged_in(token: &str) -> Arc<InMemoryVault> {
    let stored = Arc::new(InMemoryVault::default());
    stored.put(&login(token, 1, now_s() - 100));
    stored
}

#[tokio::test(start_paused = true)]
async fn several_holders_on_several_nodes_use_a_refresh_token_once() {
    let stored = logged_in("first");
    let authority = Arc::new(Authority::new());
    let nodes = [0, 1, 2].map(|turn| node(&stored, &authority, turn));
    let mut bearers = Vec::new();
    for node in &nodes {
        let one = bearer_of(node).await;
        let other = bearer_of(node).await;
        assert!(Arc::ptr_eq(&one, &other), "connections of one node share a token");
        bearers.extend([one, other]);
    }
    bearers.iter().for_each(|bearer| bearer.challenge());
    sleep(Duration::from_secs(60)).await;
    assert_eq!(authority.asked(), 1);
    assert!(bearers.iter().all(|bearer| token_of(bearer) == "renewed-1"));
    assert_eq!(stored.token().as_deref(), Some("renewed-1"));
}

#[tokio::test(start_paused = true)]
async fn if_a_node_misses_its_turn_the_next_one_renews() {
    let stored = logged_in("first");
    let authority = Arc::new(Authority::new());
    let third = node(&stored, &authority, 2);
    let bearer = bearer_of(&third).await;
    let refused = bearer.header();
    let is_renewed = bearer.renewed(refused.as_ref(), Deadline::within(Duration::from_secs(30)));
    assert!(is_renewed.await);
    assert_eq!(token_of(&bearer), "renewed-1");
}

#[tokio::test(start_paused = true)]
async fn a_renewal_does_not_overwrite_a_newer_login() {
    let stored = logged_in("first");
    let authority = Arc::new(Authority {
        takes: Duration::from_secs(5),
        ..Authority::new()
    });
    let node = node(&stored, &authority, 0);
    let bearer = bearer_of(&node).await;
    bearer.challenge();
    sleep(Duration::from_secs(2)).await;
    // A user logs in again, with another account.
    stored.put(&login("of another account", 2, now_s() - 50));
    sleep(Duration::from_secs(30)).await;
    assert_eq!(authority.asked(), 1);
    assert_eq!(stored.token().as_deref(), Some("of another account"));
    assert_eq!(token_of(&bearer), "of another account");

    // The server is removed.
    bearer.challenge();
    sleep(Duration::from_secs(2)).await;
    *stored.login.lock() = None;
    sleep(Duration::from_secs(30)).await;
    assert_eq!(authority.asked(), 2);
    assert_eq!(stored.token(), None);
}

#[tokio::test(start_paused = true)]
async fn a_token_that_could_not_be_stored_is_stored_later_even_without_users() {
    let stored = logged_in("first");
    let authority = Arc::new(Authority::new());
    stored.failures.store(3, Ordering::SeqCst);
    let node = node(&stored, &authority, 0);
    let bearer = bearer_of(&node).await;
    bearer.challenge();
    // Long enough for the renewal to start, but not to end.
    sleep(Duration::from_millis(50)).await;
    drop(bearer);
    sleep(Duration::from_secs(60)).await;
    assert_eq!(authority.asked(), 1);
    assert_eq!(stored.token().as_deref(), Some("renewed-1"));
}

#[tokio::test(start_paused = true)]
async fn a_permanently_rejected_renewal_is_not_repeated() {
    let stored = logged_in("first");
    let authority = Arc::new(Authority {
        refuses: Some(|| AuthError::TokenRefreshRejected("invalid_grant".to_owned())),
        ..Authority::new()
    });
    let node = node(&stored, &authority, 0);
    for _ in 0..20 {
        // The same with repeated connections.
        let bearer = bearer_of(&node).await;
        bearer.challenge();
        sleep(Duration::from_secs(120)).await;
    }
    assert_eq!(authority.asked(), 1);

    let bearer = bearer_of(&node).await;
    stored.put(&login("second", 2, now_s()));
    sleep(Duration::from_secs(60)).await;
    assert_eq!(token_of(&bearer), "second", "a new login is found");
}

#[tokio::test(start_paused = true)]
async fn pauses_between_renewals_grow_while_the_authorization_server_is_down() {
    let stored = logged_in("first");
    let authority = Arc::new(Authority {
        refuses: Some(|| AuthError::TokenRefreshFailed("503".to_owned())),
        ..Authority::new()
    });
    let node = node(&stored, &authority, 0);
    let bearer = bearer_of(&node).await;
    for _ in 0..3_600 {
        bearer.challenge();
        sleep(Duration::from_secs(1)).await;
    }
    let asked = authority.asked();
    assert!((5..=30).contains(&asked), "asked {asked} times within an hour");
}

#[tokio::test(start_paused = true)]
async fn no_token_appears_in_a_log_even_if_it_is_newer_than_the_connection() {
    let stored = logged_in("the-first-one");
    let authority = Arc::new(Authority::new());
    let node = node(&stored, &authority, 0);
    let bearer = bearer_of(&node).await;
    let log = Arc::new(LogRing::default());
    bearer.redact_in(&log);
    bearer.challenge();
    sleep(Duration::from_secs(5)).await;
    assert_eq!(log.clean("the-first-one, renewed-1"), "[secret], [secret]");
}

#[tokio::test(start_paused = true)]
async fn missing_scopes_are_requested_by_the_next_login() {
    let stored = logged_in("first");
    let authority = Arc::new(Authority::new());
    let node = node(&stored, &authority, 0);
    let bearer = bearer_of(&node).await;
    let scopes = ["mcp:write", "mcp:write"].map(str::to_owned);
    let deadline = Deadline::within(Duration::from_secs(60));
    assert!(!bearer.extended(&scopes, deadline).await);
    assert_eq!((token_of(&bearer).as_str(), authority.asked()), ("first", 0));
    let sealed = stored.login.lock().clone().unwrap();
    let login = OAuthLogin::read(&sealed, URL).unwrap();
    assert!(login.is_missing_scopes());
    assert_eq!(login.scopes_wanted().collect::<Vec<_>>(), ["mcp:write"]);
    // The token is still renewed.
    assert!(bearer.renewed(bearer.header().as_ref(), deadline).await);
    assert_eq!(authority.asked(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_login_with_client_credentials_requests_missing_scopes_once() {
    let mut login = serde_json::to_value(login("first", 1, now_s() - 100)).unwrap();
    login["grant"] = "client_credentials".into();
    let stored = Arc::new(InMemoryVault::default());
    let authority = Arc::new(Authority::new());
    stored.put(&serde_json::from_value(login).unwrap());
    let node = node(&stored, &authority, 0);
    let bearer = bearer_of(&node).await;
    let deadline = Deadline::within(Duration::from_secs(60));
    let scopes = ["mcp:write".to_owned()];
    assert!(bearer.extended(&scopes, deadline).await);
    assert_eq!(authority.scopes.lock().as_slice(), scopes);
    assert_eq!(stored.token().unwrap(), "renewed-1");
    assert!(
        !bearer.extended(&scopes, deadline).await,
        "the scopes were already requested"
    );
    assert_eq!(authority.asked(), 1);
}
