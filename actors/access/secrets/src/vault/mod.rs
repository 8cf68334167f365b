//! The vault: secrets sealed at rest, put by name and never shown again.
//!
//! Each secret is sealed with XChaCha20-Poly1305 under the vault's key, with its name as associated data, so that one
//! secret's bytes cannot be passed off as another's. The key is sealed with that of the cluster, or derived from
//! a passphrase with Argon2id (`key`), until a rotation (`rotation`) replaces it with one that only the members have (`ring`).
//!
//! Clear text exists here, in the answer to [`VaultHandle::resolve`], and in the upstream that asked; both are wiped when
//! dropped. Nothing in this folder has a `Debug`, `Display` or `Serialize` that shows it. What the vault does not do: decide
//! who may put a secret (the edge) or where one may go (the registry's templates).
//!
//! Templates may also refer to secrets that stay outside of Troupe. Their [sources](crate::secret_sources) give the values, which
//! are never stored here.
//!
//! State: replicated (tree `vault`): what is put at one node is known to all, and any of them may open it, since all have
//! the key. The times of use (tree `vault_usage`) stay with the node where they were. Both are read back at the start of
//! each life.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use secrecy::{ExposeSecret, SecretString};
use serde_json::json;
use troupe_protocol::access::{SecretInfo, SecretName};
use troupe_runtime::clock;
use troupe_store::life_cycle::{Audit, AuditedKind, LifeCycle, PersonalData, Restore};

use troupe_runtime::{
    Actor, ActorError, ActorPath, ChildSpec, Context, Deadline, ExitReason, Mailbox, Reply, System,
};
use troupe_store::replicated::{WRITE_TIMEOUT, nudge};
use troupe_store::{
    Change, RecordBatch, ReplicatedTree, Store, StoreError, TreeChange, TreeFeed, TypedTree, WriteError,
};

pub mod backup;
mod cipher;
mod error;
mod key;
mod messages;
mod ring;
mod rotation;
mod state;

#[cfg(test)]
mod tests;

pub use backup::{BackupKey, WrappedKey};
pub use error::VaultError;
pub use key::{ClusterKey, KeySource};
pub use messages::{VaultHandle, VaultMessage};
pub use ring::{KeyPeers, VaultKey};
pub use state::SECRET_PREFIX;

use state::{SecretUsage, VaultRecord, VaultState};

const MAILBOX_MESSAGES_MAX: u32 = 1024;
/// How often last use is written down, when there was any.
const USAGE_WRITE_INTERVAL: Duration = Duration::from_secs(60);
pub const VAULT_TREE: &str = "vault";
/// How the names of the secrets of personal accounts begin. They go on with `OWNER/SERVER/`.
pub const ACCOUNTS: &str = "mine/of/";
/// How the keys of their records begin.
pub const ACCOUNT_KEYS: &str = "secret/mine/of/";
const VAULT_SCHEMA: u16 = 1;
/// The vault's replicated trees.
pub const TREES: &[&str] = &[VAULT_TREE];
/// The records, by tree and key, that say how this cluster finds the vault's key.
pub const KEY_RECORDS: [(&str, &str); 1] = [(VAULT_TREE, state::META_KEY)];
const USAGE_TREE: &str = "vault_usage";
const USAGE_SCHEMA: u16 = 1;

const LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::ErasedByOwner,
    Audit::Changes(&[
        AuditedKind {
            prefix: "meta",
            fields: None,
            actions: ["secret.rotate_key", "secret.rotate_key", "secret.rotate_key"],
        },
        AuditedKind {
            prefix: ACCOUNT_KEYS,
            fields: None,
            actions: ["account.connect", "account.connect", "account.disconnect"],
        },
        AuditedKind {
            prefix: SECRET_PREFIX,
            fields: None,
            actions: ["secret.put", "secret.put", "secret.remove"],
        },
    ]),
);

/// Opens the trees of this family, for the list of all trees.
pub fn open_trees(store: &Store) -> Result<(), StoreError> {
    store.replicated::<VaultRecord>(VAULT_TREE, VAULT_SCHEMA, LIFE_CYCLE);
    store
        .tree::<SecretUsage>(USAGE_TREE, USAGE_SCHEMA, PersonalData::Retained)
        .map(drop)
}

/// The vault's handle, and how to start it. `key` comes from [`VaultKey::open`], which says clearly when it does not fit.
///
/// # Errors
/// When the store cannot open the vault's trees.
pub fn actor(
    system: &System,
    path: ActorPath,
    store: &Store,
    key: VaultKey,
    secrets_max: usize,
) -> Result<(VaultHandle, ChildSpec), VaultError> {
    let secrets = store.replicated::<VaultRecord>(VAULT_TREE, VAULT_SCHEMA, LIFE_CYCLE);
    let usage = store.tree::<SecretUsage>(USAGE_TREE, USAGE_SCHEMA, PersonalData::Retained)?;
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    let view = Arc::new(ArcSwap::from_pointee(load(&secrets, &usage)?.list()));
    let handle = VaultHandle::new(mailbox.clone(), Arc::clone(&view), secrets.clone(), key.clone());
    let store = store.clone();
    let factory = move || VaultActor {
        feed: store.follow(TREES),
        store: store.clone(),
        secrets: secrets.clone(),
        usage: usage.clone(),
        key: key.clone(),
        view: Arc::clone(&view),
        state: VaultState::default(),
        secrets_max,
        writes_usage: false,
    };
    Ok((handle, ChildSpec::actor(mailbox, factory)))
}

fn load(
    secrets: &ReplicatedTree<VaultRecord>,
    usage: &TypedTree<SecretUsage>,
) -> Result<VaultState, StoreError> {
    let mut state = VaultState::default();
    for record in secrets.scan_prefix(state::SECRET_PREFIX) {
        if let (_, VaultRecord::Secret(secret)) = record? {
            let usage = usage.get(secret.name.as_str())?.unwrap_or_default();
            state.restore(secret, usage);
        }
    }
    Ok(state)
}

struct VaultActor {
    store: Store,
    feed: TreeFeed,
    secrets: ReplicatedTree<VaultRecord>,
    usage: TypedTree<SecretUsage>,
    key: VaultKey,
    view: Arc<ArcSwap<Vec<SecretInfo>>>,
    state: VaultState,
    secrets_max: usize,
    /// Whether a timer to write the usage is under way.
    writes_usage: bool,
}

impl Actor for VaultActor {
    type Message = VaultMessage;
    const KIND: &'static str = "vault";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let nudges = nudge(self.store.follow(TREES), ctx.mailbox().clone(), || {
            VaultMessage::CatchUp
        });
        ctx.spawn("follow the replicated secrets", nudges);
        ctx.spawn("fetch new keys", self.key.clone().follow());
        self.state = load(&self.secrets, &self.usage)?;
        self.publish();
        Ok(())
    }

    async fn handle(&mut self, message: VaultMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            VaultMessage::Put { name, value, reply } => match self.seal(name.clone(), &value) {
                Ok(batch) => {
                    self.write(ctx, batch, |written| VaultMessage::Kept { name, written, reply });
                }
                Err(error) => reply.send(Err(error)),
            },
            VaultMessage::Replace {
                name,
                expected,
                value,
                reply,
            } => match self.replacement(&name, &expected, &value) {
                Ok(batch) => {
                    self.write(ctx, batch, |written| VaultMessage::Kept { name, written, reply });
                }
                Err(error) => reply.send(Err(error)),
            },
            VaultMessage::Kept { name, written, reply } => {
                self.catch_up().await?;
                reply.send(written.map_err(VaultError::from).and_then(|()| {
                    // Removed at another node in the same moment.
                    self.state.info(&name).ok_or(VaultError::NotFound { name })
                }));
            }
            VaultMessage::Remove {
                name,
                is_up_to_date,
                reply,
            } => {
                self.catch_up().await?;
                if self.state.contains(&name) {
                    let batch = self.removal(&name);
                    self.write(ctx, batch, |written| VaultMessage::Removed { written, reply });
                } else if is_up_to_date {
                    reply.send(Err(VaultError::NotFound { name }));
                } else {
                    self.look_again(ctx, name, reply);
                }
            }
            VaultMessage::Removed { written, reply } => {
                self.catch_up().await?;
                reply.send(written.map_err(VaultError::from));
            }
            VaultMessage::Seal { name, value, reply } => reply.send(self.seal(name, &value)),
            VaultMessage::CatchUp => self.catch_up().await?,
            VaultMessage::Refresh { reply } => {
                self.catch_up().await?;
                reply.send(());
            }
            VaultMessage::Resolve {
                template,
                user,
                reply,
            } => {
                self.catch_up().await?; // the caller may refer to a secret that was just written
                let now = clock::now();
                let key = &self.key;
                reply.send(self.state.resolve(
                    |name, sealed| key.decrypt(name, sealed),
                    &template,
                    &user,
                    now,
                ));
                if !self.writes_usage && self.state.has_fresh_usage() {
                    self.writes_usage = true;
                    let _timer = ctx.send_after(USAGE_WRITE_INTERVAL, VaultMessage::WriteUsage);
                }
            }
            VaultMessage::WriteUsage => {
                self.writes_usage = false;
                self.write_usage().await;
                self.publish();
            }
        }
        Ok(())
    }

    async fn stopped(&mut self, _: &ExitReason) {
        self.write_usage().await;
    }

    fn snapshot(&self) -> serde_json::Value {
        json!({
            "secrets": self.state.len(),
            "secrets_max": self.secrets_max,
            "key": self.key.describe(),
            "resolved": self.state.resolved(),
            "missed": self.state.missed(),
        })
    }
}

impl VaultActor {
    /// Writes outside of the actor, so that other requests do not wait for a majority.
    fn write(
        &self,
        ctx: &Context<Self>,
        batch: RecordBatch,
        message: impl FnOnce(Result<(), WriteError>) -> VaultMessage + Send + 'static,
    ) {
        let store = self.store.clone();
        ctx.spawn_to_self("write a secret", async move {
            let deadline = Deadline::within(WRITE_TIMEOUT);
            message(store.write_records(batch, deadline).await)
        });
    }

    fn removal(&self, name: &SecretName) -> RecordBatch {
        let mut batch = RecordBatch::default();
        self.secrets.remove_into(&mut batch, &state::record_key(name));
        batch
    }

    /// What was put at another node a moment ago may not have come here yet.
    fn look_again(&self, ctx: &Context<Self>, name: SecretName, reply: Reply<Result<(), VaultError>>) {
        let store = self.store.clone();
        ctx.spawn_to_self("catch up before a refusal", async move {
            match store.linearize(Deadline::within(WRITE_TIMEOUT)).await {
                Ok(()) => VaultMessage::Remove {
                    name,
                    is_up_to_date: true,
                    reply,
                },
                Err(error) => VaultMessage::Removed {
                    written: Err(error),
                    reply,
                },
            }
        });
    }

    /// The sealed secret, to be written.
    fn seal(&self, name: SecretName, value: &SecretString) -> Result<RecordBatch, VaultError> {
        let clear = value.expose_secret();
        self.state.refuse_put(&name, clear.len(), self.secrets_max)?;
        let current = self.key.current()?;
        let sealed = cipher::seal(&current.key, name.as_str(), clear.as_bytes())?;
        let secret = self.state.next_secret(name, sealed, clock::now());
        let mut batch = current.batch;
        let key = state::record_key(&secret.name);
        self.secrets
            .put_into(&mut batch, &key, &VaultRecord::Secret(secret))?;
        Ok(batch)
    }

    /// The sealed secret, to be written if the current record is unchanged.
    fn replacement(
        &self,
        name: &SecretName,
        expected: &SecretString,
        value: &SecretString,
    ) -> Result<RecordBatch, VaultError> {
        let changed = || VaultError::Changed { name: name.clone() };
        let key = state::record_key(name);
        let there = self.secrets.get_versioned(&key)?.ok_or_else(changed)?;
        let VaultRecord::Secret(secret) = there.value else {
            return Err(changed());
        };
        let clear = self.key.decrypt(name.as_str(), &secret.sealed)?;
        if clear.as_str() != expected.expose_secret() {
            return Err(changed());
        }
        let mut batch = self.seal(name.clone(), value)?;
        self.secrets.guard_into(&mut batch, &key, Some(there.version));
        Ok(batch)
    }

    /// Takes what has changed, here or at other nodes.
    async fn catch_up(&mut self) -> Result<(), VaultError> {
        match self.feed.drain() {
            None => return Ok(()),
            Some(TreeChange::Everything) => {
                self.write_usage().await;
                self.state = load(&self.secrets, &self.usage)?;
            }
            Some(TreeChange::Keys(keys)) => {
                for changed in keys {
                    self.take(&changed.key).await?;
                }
            }
        }
        self.publish();
        Ok(())
    }

    async fn take(&mut self, key: &str) -> Result<(), VaultError> {
        match self.secrets.get(key)? {
            Some(VaultRecord::Secret(secret)) => self.state.put(secret),
            Some(VaultRecord::Meta(_)) => {}
            None => {
                let Some(name) = state::name_of(key) else {
                    return Ok(());
                };
                if self.state.remove(&name) && !self.secrets.contains(key)? {
                    self.usage.remove(name.as_str()).await?;
                }
            }
        }
        Ok(())
    }

    async fn write_usage(&mut self) {
        let changes = self.state.take_fresh_usage();
        let changes = changes
            .into_iter()
            .filter(|(name, _)| self.usage.is_writable(name.as_str()).unwrap_or(true))
            .map(|(name, usage)| Change::Put(name.as_str().to_owned(), usage))
            .collect();
        if let Err(error) = self.usage.batch(changes).await {
            tracing::warn!(%error, "cannot store when secrets were last used");
        }
    }

    fn publish(&self) {
        self.view.store(Arc::new(self.state.list()));
    }
}
