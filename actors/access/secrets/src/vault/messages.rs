//! Messages to the vault, and the handle for sending them.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use futures::StreamExt;
use futures::stream::{self, BoxStream};
use secrecy::{ExposeSecret, SecretString};
use troupe_protocol::access::{SecretInfo, SecretName, SecretTemplate, TemplatePart};
use troupe_runtime::{Deadline, Mailbox, Reply, boxed_future};
use troupe_store::{Change, RecordBatch, ReplicatedTree, TreeChange, TreeFeed, WriteError};
use zeroize::Zeroizing;

use super::ring::VaultKey;
use super::state::{VaultRecord, append, name_of, record_key};
use super::{VaultError, cipher};
use crate::secret_sources::SecretSources;

/// How long putting and removing may take; a durable write, with room for a slow disk.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);

/// Secrets removed with one write.
const REMOVALS_AT_ONCE: usize = 512;

/// Messages to the vault.
#[derive(strum::IntoStaticStr)]
pub enum VaultMessage {
    Put {
        name: SecretName,
        value: SecretString,
        reply: Reply<Result<SecretInfo, VaultError>>,
    },
    /// Seal and keep, if the value so far is the expected one.
    Replace {
        name: SecretName,
        /// The clear text that is expected.
        expected: SecretString,
        /// The clear text that takes its place.
        value: SecretString,
        reply: Reply<Result<SecretInfo, VaultError>>,
    },
    Remove {
        name: SecretName,
        /// Whether this node has seen all that was acknowledged before.
        is_up_to_date: bool,
        reply: Reply<Result<(), VaultError>>,
    },
    /// A secret that was to be kept was written, or not.
    Kept {
        name: SecretName,
        written: Result<(), WriteError>,
        /// The answer to who put it.
        reply: Reply<Result<SecretInfo, VaultError>>,
    },
    /// The removal of a secret was written, or not.
    Removed {
        written: Result<(), WriteError>,
        /// The answer to who removed it.
        reply: Reply<Result<(), VaultError>>,
    },
    /// Seal, and let the caller write the records.
    Seal {
        name: SecretName,
        value: SecretString,
        /// The records to write.
        reply: Reply<Result<RecordBatch, VaultError>>,
    },
    /// Take what has changed at other nodes.
    CatchUp,
    /// As `CatchUp`, and say when it is done.
    Refresh { reply: Reply<()> },
    /// Fill in a template.
    Resolve {
        template: SecretTemplate,
        user: String,
        reply: Reply<Result<SecretString, VaultError>>,
    },
    /// Write down what was used; the vault's own timer.
    WriteUsage,
}

/// The way to the vault. Cheap to clone.
#[derive(Clone)]
pub struct VaultHandle {
    mailbox: Mailbox<VaultMessage>,
    view: Arc<ArcSwap<Vec<SecretInfo>>>,
    pub(super) secrets: ReplicatedTree<VaultRecord>,
    key: VaultKey,
    sources: SecretSources,
}

impl VaultHandle {
    pub(super) fn new(
        mailbox: Mailbox<VaultMessage>,
        view: Arc<ArcSwap<Vec<SecretInfo>>>,
        secrets: ReplicatedTree<VaultRecord>,
        key: VaultKey,
    ) -> Self {
        Self {
            mailbox,
            view,
            secrets,
            key,
            sources: SecretSources::default(),
        }
    }

    /// The handle with which templates may refer to secrets of these sources, too.
    #[must_use]
    pub fn with_sources(self, sources: SecretSources) -> Self {
        Self { sources, ..self }
    }

    /// The sources of secrets outside of Troupe.
    pub fn sources(&self) -> &SecretSources {
        &self.sources
    }

    pub(super) fn key(&self) -> &VaultKey {
        &self.key
    }

    /// Seals a secret and keeps it, in place of one with the same name. It is durable when this returns.
    ///
    /// # Errors
    /// When it is above [`SECRET_BYTES_MAX`](crate::secret_sources::SECRET_BYTES_MAX), the vault is full, or the store fails.
    #[boxed_future]
    pub async fn put(&self, name: SecretName, value: SecretString) -> Result<SecretInfo, VaultError> {
        let put = || {
            let name = name.clone();
            let value = value.clone();
            self.change(move |reply| VaultMessage::Put { name, value, reply })
        };
        self.key.retrying(put).await
    }

    /// Seals a secret and keeps it in place of this value, and of no other. It is durable when this returns.
    ///
    /// # Errors
    /// As [`put`](Self::put), and [`VaultError::Changed`] when another value, or none, is there.
    pub async fn replace(
        &self,
        name: SecretName,
        expected: SecretString,
        value: SecretString,
    ) -> Result<SecretInfo, VaultError> {
        let replace = || {
            let name = name.clone();
            let expected = expected.clone();
            let value = value.clone();
            self.ask(
                move |reply| VaultMessage::Replace {
                    name,
                    expected,
                    value,
                    reply,
                },
                Deadline::within(WRITE_TIMEOUT),
            )
        };
        self.key.retrying(replace).await
    }

    /// Seals a secret and gives the records that keep it, to be written in one batch with what refers to it. Until then
    /// nothing has happened. The batch has a conflict if the key is rotated meanwhile.
    ///
    /// # Errors
    /// As [`put`](Self::put), but for the writing.
    pub async fn seal(&self, name: SecretName, value: SecretString) -> Result<RecordBatch, VaultError> {
        let seal = || {
            let name = name.clone();
            let value = value.clone();
            self.ask(
                move |reply| VaultMessage::Seal { name, value, reply },
                Deadline::within(WRITE_TIMEOUT),
            )
        };
        self.key.retrying(seal).await
    }

    /// The records that forget a secret, if there, to be written in one batch with what no longer refers to it.
    pub fn forget(&self, name: &SecretName) -> RecordBatch {
        let mut batch = RecordBatch::default();
        self.secrets.remove_into(&mut batch, &record_key(name));
        batch
    }

    /// The records that keep a secret under a second name, unless it changes before they are written.
    ///
    /// # Errors
    /// When there is no such secret, or it does not open.
    pub fn copy(&self, from: &SecretName, to: &SecretName) -> Result<RecordBatch, VaultError> {
        let not_found = || VaultError::NotFound { name: from.clone() };
        let stored = self
            .secrets
            .get_versioned(&record_key(from))?
            .ok_or_else(not_found)?;
        let VaultRecord::Secret(mut secret) = stored.value else {
            return Err(not_found());
        };
        let clear = self.key.decrypt(from.as_str(), &secret.sealed)?;
        let current = self.key.current()?;
        secret.sealed = cipher::seal(&current.key, to.as_str(), clear.as_bytes())?;
        secret.name = to.clone();
        secret.first_nonce = None;
        let mut batch = current.batch;
        self.secrets
            .guard_into(&mut batch, &record_key(from), Some(stored.version));
        self.secrets
            .put_into(&mut batch, &record_key(to), &VaultRecord::Secret(secret))?;
        Ok(batch)
    }

    /// Forgets a secret.
    ///
    /// # Errors
    /// When there is none with this name, or the store fails.
    pub async fn remove(&self, name: &SecretName) -> Result<(), VaultError> {
        let name = name.clone();
        self.change(|reply| VaultMessage::Remove {
            name,
            is_up_to_date: false,
            reply,
        })
        .await
    }

    /// Forgets these secrets, as far as they are there.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn remove_all(&self, names: &[SecretName]) -> Result<(), VaultError> {
        for names in names.chunks(REMOVALS_AT_ONCE) {
            let removals = names.iter().map(|name| Change::Remove(record_key(name)));
            self.secrets.batch(removals.collect()).await?;
        }
        if !names.is_empty() {
            self.refresh().await;
        }
        Ok(())
    }

    /// Encrypts a text that is stored outside the vault. It opens only for the same `purpose`.
    ///
    /// # Errors
    /// When this node lacks the current key, or the operating system has no random numbers.
    pub fn seal_text(&self, purpose: &str, clear: &str) -> Result<String, VaultError> {
        let sealed = cipher::seal(&self.key.current()?.key, purpose, clear.as_bytes())?;
        Ok(serde_json::json!(sealed).to_string())
    }

    /// Decrypts what [`seal_text`](Self::seal_text) returned.
    ///
    /// # Errors
    /// When the text was changed, or sealed with another key or purpose.
    pub fn open_text(&self, purpose: &str, sealed: &str) -> Result<Zeroizing<String>, VaultError> {
        let sealed = serde_json::from_str(sealed).map_err(|_| VaultError::Tampered {
            name: purpose.to_owned(),
        })?;
        self.key.decrypt(purpose, &sealed)
    }

    /// Whether a secret has this value.
    pub fn has_value(&self, name: &SecretName, value: &SecretString) -> bool {
        self.value_of(name)
            .is_some_and(|clear| clear.expose_secret() == value.expose_secret())
    }

    /// The value of a secret, if it is set and opens. This does not count as a use.
    pub fn value_of(&self, name: &SecretName) -> Option<SecretString> {
        let Ok(Some(VaultRecord::Secret(secret))) = self.secrets.get(&record_key(name)) else {
            return None;
        };
        let clear = self.key.decrypt(name.as_str(), &secret.sealed).ok()?;
        Some(SecretString::from(clear.as_str()))
    }

    /// Names of the secrets that are set or removed from now on, at any node, and of those whose source has another value; `None`
    /// when changes were missed.
    pub fn changes(&self) -> BoxStream<'static, Option<SecretName>> {
        let next = |mut feed: TreeFeed| async move { feed.next().await.map(|change| (change, feed)) };
        let names = |change| {
            stream::iter(match change {
                TreeChange::Everything => vec![None],
                TreeChange::Keys(keys) => {
                    let names = keys.iter().filter_map(|changed| name_of(&changed.key));
                    names.map(Some).collect()
                }
            })
        };
        let own = stream::unfold(self.secrets.follow(), next).flat_map(names);
        stream::select(own, self.sources.changes()).boxed()
    }

    /// Has the list show all records that this node has applied. Returns whether the actor answered.
    pub async fn refresh(&self) -> bool {
        let refreshed = self.mailbox.ask(
            |reply| VaultMessage::Refresh { reply },
            Deadline::within(WRITE_TIMEOUT),
        );
        refreshed.await.is_ok()
    }

    async fn ask<T: Send>(
        &self,
        question: impl FnOnce(Reply<Result<T, VaultError>>) -> VaultMessage,
        deadline: Deadline,
    ) -> Result<T, VaultError> {
        self.mailbox.ask(question, deadline).await?
    }

    async fn change<T: Send>(
        &self,
        question: impl FnOnce(Reply<Result<T, VaultError>>) -> VaultMessage,
    ) -> Result<T, VaultError> {
        self.ask(question, Deadline::within(WRITE_TIMEOUT)).await
    }

    /// All secrets by name, without their values. Reads local state.
    pub fn list(&self) -> Vec<SecretInfo> {
        self.view.load().as_ref().clone()
    }

    /// The number of stored secrets.
    pub fn count(&self) -> usize {
        self.view.load().len()
    }

    /// Whether there is a secret with this name, or a source that may have it. Sends no request.
    pub fn contains(&self, name: &SecretName) -> bool {
        if name.source_reference().is_some() {
            return self.sources.check(name).is_ok();
        }
        self.view
            .load()
            .binary_search_by(|info| info.name.cmp(name))
            .is_ok()
    }

    /// The secret of this name in the vault, without its value. Reads local state.
    pub fn info(&self, name: &SecretName) -> Option<SecretInfo> {
        let view = self.view.load();
        let index = view.binary_search_by(|info| info.name.cmp(name)).ok()?;
        view.get(index).cloned()
    }

    /// Fills in a template. `user` says what for (`server/github`), and shows in the list of secrets.
    ///
    /// # Errors
    /// [`VaultError::NotFound`] with the name of the first secret that does not exist; [`VaultError::Source`] when a source does not
    /// give a secret.
    #[boxed_future]
    pub async fn resolve_for(
        &self,
        template: &SecretTemplate,
        user: &str,
        deadline: Deadline,
    ) -> Result<SecretString, VaultError> {
        let is_own = |name: &SecretName| name.source_reference().is_none();
        if template.secrets().iter().all(is_own) {
            return self.resolve_own(template, user, deadline).await;
        }
        let mut filled = Zeroizing::new(String::new());
        for part in template.parts() {
            let value = match part {
                TemplatePart::Literal(text) => {
                    append(&mut filled, &text);
                    continue;
                }
                TemplatePart::Secret(name) if is_own(&name) => {
                    let template = SecretTemplate::of_secret(&name);
                    self.resolve_own(&template, user, deadline).await?
                }
                TemplatePart::Secret(name) => self.sources.read(&name, deadline).await?,
            };
            append(&mut filled, value.expose_secret());
        }
        Ok(SecretString::from(filled.as_str()))
    }

    /// Fills in a template that refers to secrets of the vault only.
    async fn resolve_own(
        &self,
        template: &SecretTemplate,
        user: &str,
        deadline: Deadline,
    ) -> Result<SecretString, VaultError> {
        let resolve = || {
            let template = template.clone();
            let user = user.to_owned();
            self.ask(
                move |reply| VaultMessage::Resolve {
                    template,
                    user,
                    reply,
                },
                deadline,
            )
        };
        self.key.retrying(resolve).await
    }

    /// Fills in a template that no server uses.
    ///
    /// # Errors
    /// As [`resolve_for`](Self::resolve_for).
    #[boxed_future]
    pub async fn resolve(
        &self,
        template: &SecretTemplate,
        deadline: Deadline,
    ) -> Result<SecretString, VaultError> {
        self.resolve_for(template, "", deadline).await
    }
}
