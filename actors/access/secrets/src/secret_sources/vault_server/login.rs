//! Logins at a Vault server: by a token in a file, AppRole, or the service account of a Kubernetes pod.

use std::time::Duration;

use http::{Method, StatusCode};
use secrecy::SecretString;
use serde::Deserialize;
use serde_json::json;
use tokio::time::Instant;
use troupe_runtime::Deadline;
use zeroize::Zeroizing;

use super::client::VaultClient;
use super::lockout::LockoutGuard;
use crate::secret_sources::settings::VaultLogin;
use crate::secret_sources::{SourceFailure, files};

/// Tells about the token of the request.
pub(super) const LOOKUP_SELF: &str = "auth/token/lookup-self";

/// A token and its lease.
#[derive(Clone)]
pub(super) struct Login {
    pub token: SecretString,
    pub is_renewable: bool,
    /// How long the token is valid; unlimited without one.
    pub lease: Option<Duration>,
    since: Instant,
}

#[derive(Deserialize)]
struct LoginAnswer {
    auth: Auth,
}

#[derive(Deserialize)]
struct Auth {
    client_token: String,
    /// In seconds; 0 for a token without an end.
    #[serde(default)]
    lease_duration: u64,
    #[serde(default)]
    renewable: bool,
}

#[derive(Deserialize)]
struct LookupAnswer {
    data: TokenData,
}

#[derive(Deserialize)]
struct TokenData {
    /// In seconds; 0 for a token without an end.
    #[serde(default)]
    ttl: u64,
    #[serde(default)]
    renewable: bool,
}

impl Login {
    fn new(token: SecretString, lease_s: u64, is_renewable: bool) -> Self {
        Self {
            token,
            is_renewable,
            lease: (lease_s > 0).then(|| Duration::from_secs(lease_s)),
            since: Instant::now(),
        }
    }

    /// The login in the answer to a login or renewal.
    pub fn of_answer(body: &[u8]) -> Result<Self, SourceFailure> {
        let answer: LoginAnswer = serde_json::from_slice(body).map_err(|_| {
            SourceFailure::Unavailable("the response of the source to the login contains no token".to_owned())
        })?;
        let Auth {
            client_token,
            lease_duration,
            renewable,
        } = answer.auth;
        Ok(Self::new(client_token.into(), lease_duration, renewable))
    }

    /// Whether the lease has ended.
    pub fn is_over(&self, now: Instant) -> bool {
        self.lease.is_some_and(|lease| self.age(now) >= lease)
    }

    /// Whether two thirds of the lease are over.
    pub fn is_due(&self, now: Instant) -> bool {
        self.lease.is_some_and(|lease| self.age(now) >= lease * 2 / 3)
    }

    fn age(&self, now: Instant) -> Duration {
        now.saturating_duration_since(self.since)
    }
}

/// Logs in.
pub(super) async fn log_in(
    client: &VaultClient,
    method: &VaultLogin,
    guard: &LockoutGuard,
    deadline: Deadline,
) -> Result<Login, SourceFailure> {
    let (mount, credentials) = match method {
        VaultLogin::Token { file } => {
            let token = files::read_credential(file).await?;
            return with_token(client, token.as_str().into(), deadline).await;
        }
        VaultLogin::AppRole {
            mount,
            role_id,
            secret_id_file,
        } => {
            let mut credentials = json!({ "role_id": role_id });
            if let Some(file) = secret_id_file {
                credentials["secret_id"] = files::read_credential(file).await?.as_str().into();
            }
            (mount, credentials)
        }
        VaultLogin::Kubernetes {
            mount,
            role,
            token_file,
        } => {
            let jwt = files::read_credential(token_file).await?;
            (mount, json!({ "role": role, "jwt": jwt.as_str() }))
        }
    };
    let body = Zeroizing::new(credentials.to_string());
    let path = format!("auth/{mount}/login");
    let send = client.send(Method::POST, &path, None, Some(&body), deadline);
    let answer = match method {
        VaultLogin::AppRole { secret_id_file, .. } => {
            guard
                .attempt(&path, &body, secret_id_file.as_deref(), send)
                .await?
        }
        // The server locks out no other method.
        _ => send.await?,
    };
    match answer.status {
        StatusCode::OK => Login::of_answer(&answer.body),
        _ => Err(failed(&path, &answer.reason())),
    }
}

/// A token that the node was given. The server says how long it is valid.
async fn with_token(
    client: &VaultClient,
    token: SecretString,
    deadline: Deadline,
) -> Result<Login, SourceFailure> {
    let answer = client
        .send(Method::GET, LOOKUP_SELF, Some(&token), None, deadline)
        .await?;
    if answer.status != StatusCode::OK {
        return Err(failed(LOOKUP_SELF, &answer.reason()));
    }
    let found: LookupAnswer = serde_json::from_slice(&answer.body)
        .map_err(|_| failed(LOOKUP_SELF, "the response contains no data of the token"))?;
    Ok(Login::new(token, found.data.ttl, found.data.renewable))
}

fn failed(path: &str, reason: &str) -> SourceFailure {
    SourceFailure::Unavailable(format!("the login at {path} failed ({reason})"))
}
