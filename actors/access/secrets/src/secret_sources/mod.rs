//! Secrets that stay outside of Troupe: in HashiCorp Vault or OpenBao, in files, in environment variables, or printed by a command.
//!
//! `cluster.toml` defines each source and the paths that may be read there. Entries of servers, guards and models, which only
//! administrators write, refer to a secret as `${secret:SOURCE:PATH#FIELD}`. The [vault](crate::vault) resolves such references
//! together with those to its own secrets.
//!
//! # Layout
//! - here: [`SecretSources`], which reads secrets and remembers them; `cache`: the values in memory, pure
//! - `source`: one source; `command`, `files`, `vault_server`: where it has its secrets; `value`: fields of a secret
//! - `refresh`: the actor that reads the secrets in use again, so that servers get changed values
//! - `settings`, `error`
//!
//! State: cached. Values are in memory only. When a source does not answer, its last values are used for a bounded time.

mod cache;
mod command;
mod error;
mod files;
mod refresh;
mod settings;
mod source;
#[cfg(test)]
mod tests;
mod value;
mod vault_server;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::StreamExt;
use futures::future::join_all;
use futures::stream::BoxStream;
use parking_lot::Mutex;
use secrecy::SecretString;
use tokio::sync::broadcast;
use tokio::time::Instant;
use tokio_stream::wrappers::BroadcastStream;
use troupe_protocol::access::{SecretName, SecretSourceInfo, SourceReference};
use troupe_runtime::{Deadline, boxed_future};

pub use error::{SourceError, SourceFailure};
pub use refresh::{SecretsInUse, child};
pub use settings::{SourcePlace, SourceSettings, VaultLogin, VaultServerSettings};

use cache::SecretCache;
use source::ExternalSource;

/// The largest secret, in bytes.
pub const SECRET_BYTES_MAX: usize = 32 * 1024;

/// Changes that wait for a slow listener, which then takes all secrets for changed.
const CHANGES_MAX: usize = 256;

/// The sources of `cluster.toml`. Cheap to clone.
#[derive(Clone)]
pub struct SecretSources(Arc<ExternalSources>);

struct ExternalSources {
    by_name: BTreeMap<String, ExternalSource>,
    cache: Mutex<SecretCache>,
    changes: broadcast::Sender<SecretName>,
}

/// No sources.
impl Default for SecretSources {
    fn default() -> Self {
        Self::of(BTreeMap::new())
    }
}

impl SecretSources {
    /// Sources with these settings. None is asked for anything yet.
    ///
    /// # Errors
    /// When a CA file cannot be used; says which.
    pub fn new(settings: Vec<SourceSettings>) -> Result<Self, String> {
        let mut by_name = BTreeMap::new();
        for settings in settings {
            by_name.insert(settings.name.clone(), ExternalSource::new(settings)?);
        }
        Ok(Self::of(by_name))
    }

    fn of(by_name: BTreeMap<String, ExternalSource>) -> Self {
        Self(Arc::new(ExternalSources {
            by_name,
            cache: Mutex::default(),
            changes: broadcast::Sender::new(CHANGES_MAX),
        }))
    }

    /// Whether there is no source.
    pub fn is_empty(&self) -> bool {
        self.0.by_name.is_empty()
    }

    /// Whether a reference may be used. Asks no source.
    ///
    /// # Errors
    /// When its source is not defined, or does not allow the path.
    pub fn check(&self, name: &SecretName) -> Result<(), SourceError> {
        self.find(name).map(drop)
    }

    /// The value of a secret.
    ///
    /// # Errors
    /// When the source does not have the secret, does not allow it, or does not answer and the last value is too old.
    #[boxed_future]
    pub async fn read(&self, name: &SecretName, deadline: Deadline) -> Result<SecretString, SourceError> {
        let (source, reference) = self.find(name)?;
        let current_for = source.current_for();
        let current = || self.0.cache.lock().current(name, Instant::now(), current_for);
        if let Some(value) = current() {
            return Ok(value);
        }
        let deadline = deadline.earlier(source.deadline());
        let read = match source.permit(deadline).await {
            // Another request may have read the secret meanwhile.
            Ok(_permit) => match current() {
                Some(value) => return Ok(value),
                None => source.read(reference, deadline).await,
            },
            Err(failure) => Err(failure),
        };
        self.settle(name, source, read)
    }

    /// Discards a value that was read up to this time and then refused, so that the next read asks the source.
    pub fn refused(&self, name: &SecretName, read_at: Instant) {
        self.0.cache.lock().refused(name, read_at);
    }

    /// References whose secrets have another value from now on; `None` when changes were missed.
    pub fn changes(&self) -> BoxStream<'static, Option<SecretName>> {
        BroadcastStream::new(self.0.changes.subscribe())
            .map(Result::ok)
            .boxed()
    }

    /// All sources by name, and whether they answer now.
    pub async fn list(&self) -> Vec<SecretSourceInfo> {
        join_all(self.0.by_name.values().map(ExternalSource::info)).await
    }

    /// All sources by name, each with the reason if it did not answer the latest request. Asks no source.
    pub fn outages(&self) -> impl Iterator<Item = (&str, Option<String>)> {
        let sources = self.0.by_name.iter();
        sources.map(|(name, source)| (name.as_str(), source.outage()))
    }

    fn find<'a>(&self, name: &'a SecretName) -> Result<(&ExternalSource, SourceReference<'a>), SourceError> {
        let undefined = |source: &str| SourceError::Undefined {
            name: source.to_owned(),
            defined: self.0.by_name.keys().cloned().collect(),
        };
        let reference = name.source_reference().ok_or_else(|| undefined(name.as_str()))?;
        let source = self.0.by_name.get(reference.source);
        let source = source.ok_or_else(|| undefined(reference.source))?;
        if !source.settings.allows(reference.path) {
            return Err(SourceError::NotAllowed {
                name: reference.source.to_owned(),
                path: reference.path.to_owned(),
            });
        }
        Ok((source, reference))
    }

    /// Remembers what a source answered. In place of an answer, the last value counts as long as it may be used.
    fn settle(
        &self,
        name: &SecretName,
        source: &ExternalSource,
        read: Result<SecretString, SourceFailure>,
    ) -> Result<SecretString, SourceError> {
        source.log(&read);
        let now = Instant::now();
        let failure = match read {
            Ok(value) => {
                self.answered(name, Some(&value), now);
                return Ok(value);
            }
            Err(SourceFailure::Unavailable(reason)) => {
                let last = self.0.cache.lock().last(name, now, source.settings.stale_max);
                if let Some(value) = last {
                    return Ok(value);
                }
                SourceFailure::Unavailable(reason)
            }
            Err(failure) => {
                self.answered(name, None, now);
                failure
            }
        };
        Err(SourceError::Failed {
            name: name.clone(),
            failure,
        })
    }

    fn answered(&self, name: &SecretName, value: Option<&SecretString>, now: Instant) {
        let has_changed = self.0.cache.lock().answered(name, value, now);
        if has_changed {
            // Without servers there is no listener.
            let _ = self.0.changes.send(name.clone());
        }
    }

    /// Forgets the secrets to which nothing refers any more.
    fn retain(&self, in_use: &BTreeSet<SecretName>) {
        self.0.cache.lock().retain(in_use);
    }

    /// Renews logins, and reads the secrets in use again whose time has come.
    async fn refresh(&self) {
        join_all(self.0.by_name.values().map(|source| self.refresh_source(source))).await;
    }

    async fn refresh_source(&self, source: &ExternalSource) {
        source.renew_login().await;
        let name = &source.settings.name;
        let every = source.read_every();
        let due = self.0.cache.lock().due(name, Instant::now(), every);
        for names in due.chunks(source.settings.requests_max.max(1)) {
            let reads = names.iter().map(|name| self.read_again(name, source));
            let answers = join_all(reads).await;
            // The next round asks a source again that does not answer.
            if answers.contains(&false) {
                return;
            }
        }
    }

    /// Says whether the source answers.
    async fn read_again(&self, name: &SecretName, source: &ExternalSource) -> bool {
        let Some(reference) = name.source_reference() else {
            return true;
        };
        let deadline = source.deadline();
        let read = match source.permit(deadline).await {
            Ok(_permit) => source.read(reference, deadline).await,
            Err(failure) => Err(failure),
        };
        let answers = !matches!(read, Err(SourceFailure::Unavailable(_)));
        // Servers that need the secret get the error when they start.
        let _ = self.settle(name, source, read);
        answers
    }

    /// For the console.
    fn snapshot(&self) -> serde_json::Value {
        let names: Vec<&String> = self.0.by_name.keys().collect();
        serde_json::json!({ "sources": names, "secrets": self.0.cache.lock().len() })
    }
}
