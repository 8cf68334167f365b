//! Servers of HashiCorp Vault and OpenBao: the KV engine.
//!
//! - here: reading secrets with a login that is renewed; `login`: logins and their leases; `lockout`: the pause after a rejected login
//! - `engine`: versions of the KV engine; `client`: HTTP
//!
//! A token ends after its lease unless it is renewed. The actor of the [sources](super) renews it in time. A token that ended
//! nevertheless is replaced when a secret is read.

mod client;
mod engine;
mod lockout;
mod login;

use std::time::Duration;

use http::{Method, StatusCode};
use secrecy::{ExposeSecret, SecretString};
use tokio::sync::Mutex;
use tokio::time::Instant;
use troupe_runtime::Deadline;

use super::settings::{VaultLogin, VaultServerSettings};
use super::{SourceFailure, value};
use client::{VaultClient, VaultResponse};
use engine::KvVersion;
use lockout::LockoutGuard;
use login::Login;

/// A lease that is renewed to less than this part of the former one nears its maximum: time for another login.
const LEASE_PART_MIN: u32 = 2;

pub(super) struct VaultServer {
    client: VaultClient,
    /// Where the KV engine is mounted.
    mount: String,
    /// Of the engine, as far as known. A request that fails finds out.
    version: parking_lot::Mutex<KvVersion>,
    method: VaultLogin,
    /// The login in use. The request that holds the lock logs in for all others.
    login: Mutex<Option<Login>>,
    guard: LockoutGuard,
}

impl VaultServer {
    /// # Errors
    /// When the CA file cannot be used.
    pub fn new(settings: VaultServerSettings) -> Result<Self, String> {
        Ok(Self {
            client: VaultClient::new(&settings)?,
            mount: settings.mount,
            version: parking_lot::Mutex::new(KvVersion::Two),
            method: settings.login,
            login: Mutex::default(),
            guard: LockoutGuard::default(),
        })
    }

    /// A field of the current value of a secret.
    pub async fn read(
        &self,
        secret: &str,
        field: Option<&str>,
        deadline: Deadline,
    ) -> Result<SecretString, SourceFailure> {
        let mut version = *self.version.lock();
        let mut path = version.path(&self.mount, secret);
        let mut answer = self.get_secret(&path, deadline).await?;
        // The path of the other version leads to no secret, and policies do not allow it.
        if matches!(answer.status, StatusCode::NOT_FOUND | StatusCode::FORBIDDEN)
            && let Some(mounted) = self.mounted_version(deadline).await
            && mounted != version
        {
            version = mounted;
            *self.version.lock() = mounted;
            path = version.path(&self.mount, secret);
            answer = self.get_secret(&path, deadline).await?;
        }
        match answer.status {
            StatusCode::OK => {
                let fields = version.fields_in(&answer.body).ok_or_else(|| {
                    let reason = format!(
                        "the source returned no data for `{path}`; check that `{}` is a KV engine",
                        self.mount
                    );
                    SourceFailure::Missing(reason)
                })?;
                value::of_object(fields, field)
            }
            StatusCode::NOT_FOUND => Err(SourceFailure::Missing(format!(
                "the source has no secret at `{path}`, or the latest version is deleted ({})",
                answer.reason()
            ))),
            StatusCode::FORBIDDEN => Err(SourceFailure::Denied(format!(
                "the policy of this node's login does not allow reading `{path}` ({})",
                answer.reason()
            ))),
            _ => Err(answer.failure()),
        }
    }

    /// The answer to the request for a secret. A token that ended is replaced.
    async fn get_secret(&self, path: &str, deadline: Deadline) -> Result<VaultResponse, SourceFailure> {
        let token = self.token(deadline).await?;
        let answer = self.get(path, &token, deadline).await?;
        // The server answers an ended token and a path that the policy denies alike.
        if answer.status != StatusCode::FORBIDDEN || self.is_valid(&token, deadline).await? {
            return Ok(answer);
        }
        self.forget(&token).await;
        let token = self.token(deadline).await?;
        self.get(path, &token, deadline).await
    }

    /// The version of the KV engine, if the server tells. Each login may ask that can read a secret of the engine.
    async fn mounted_version(&self, deadline: Deadline) -> Option<KvVersion> {
        let token = self.token(deadline).await.ok()?;
        let path = format!("sys/internal/ui/mounts/{}", self.mount);
        let answer = self.get(&path, &token, deadline).await.ok()?;
        KvVersion::of_mount(&answer.body)
    }

    /// Whether the server answers and accepts the login.
    pub async fn check(&self, deadline: Deadline) -> Result<(), SourceFailure> {
        let token = self.token(deadline).await?;
        if !self.is_valid(&token, deadline).await? {
            self.forget(&token).await;
            self.token(deadline).await?;
        }
        Ok(())
    }

    /// Renews the lease of the token, if most of it is over.
    pub async fn renew_login(&self, deadline: Deadline) -> Result<(), SourceFailure> {
        let due = self.login.lock().await.clone();
        let Some(login) = due.filter(|login| login.is_due(Instant::now())) else {
            return Ok(());
        };
        let renewed = match self.renewed(&login, deadline).await? {
            Some(renewed) => renewed,
            None => self.log_in(deadline).await?,
        };
        *self.login.lock().await = Some(renewed);
        Ok(())
    }

    /// The login with a renewed lease; nothing when only another login helps.
    async fn renewed(&self, login: &Login, deadline: Deadline) -> Result<Option<Login>, SourceFailure> {
        if !login.is_renewable {
            return Ok(None);
        }
        let renewal = self.client.send(
            Method::POST,
            "auth/token/renew-self",
            Some(&login.token),
            Some("{}"),
            deadline,
        );
        let answer = renewal.await?;
        match answer.status {
            StatusCode::OK => {
                let renewed = Login::of_answer(&answer.body)?;
                let least = login.lease.map_or(Duration::ZERO, |lease| lease / LEASE_PART_MIN);
                let is_long = renewed.lease.is_none_or(|lease| lease >= least);
                Ok(is_long.then_some(renewed))
            }
            StatusCode::FORBIDDEN | StatusCode::BAD_REQUEST => Ok(None),
            _ => Err(answer.failure()),
        }
    }

    async fn get(
        &self,
        path: &str,
        token: &SecretString,
        deadline: Deadline,
    ) -> Result<VaultResponse, SourceFailure> {
        self.client
            .send(Method::GET, path, Some(token), None, deadline)
            .await
    }

    async fn token(&self, deadline: Deadline) -> Result<SecretString, SourceFailure> {
        let mut login = self.login.lock().await;
        if let Some(login) = login.as_ref().filter(|login| !login.is_over(Instant::now())) {
            return Ok(login.token.clone());
        }
        let made = self.log_in(deadline).await?;
        let token = made.token.clone();
        *login = Some(made);
        Ok(token)
    }

    async fn log_in(&self, deadline: Deadline) -> Result<Login, SourceFailure> {
        login::log_in(&self.client, &self.method, &self.guard, deadline).await
    }

    async fn is_valid(&self, token: &SecretString, deadline: Deadline) -> Result<bool, SourceFailure> {
        let answer = self.get(login::LOOKUP_SELF, token, deadline).await?;
        match answer.status {
            StatusCode::OK => Ok(true),
            StatusCode::FORBIDDEN => Ok(false),
            _ => Err(answer.failure()),
        }
    }

    async fn forget(&self, token: &SecretString) {
        let mut login = self.login.lock().await;
        login.take_if(|login| login.token.expose_secret() == token.expose_secret());
    }
}
