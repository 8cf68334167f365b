//! All keys that a vault has had, and how a node gets them.
//!
//! A node can find the first key in the replicated records (`key`). Every later key is random and in no record, because a removed
//! node could read it there. It is in each member's file `vault.keys`, and travels only over the links between members. The record
//! `meta` names the current key by a known text that this key has sealed.
//!
//! Keys travel all together, so a node that has the current key has every earlier one. None is dropped: what was set aside, calls that
//! wait for approval and older backups still need them.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use secrecy::{ExposeSecret, SecretString};
use troupe_protocol::cluster::Membership;
use troupe_protocol::id::NodeId;
use troupe_runtime::blocking;
use troupe_store::replicated::Conflict;
use troupe_store::{RecordBatch, ReplicatedTree, Store, WriteError, files, retry_on_conflict};
use zeroize::Zeroizing;

use super::cipher::{self, MasterKey, SealedBytes};
use super::key::{CHECK_NAME, FirstKey, KEY_FILE_PREFIX, KeySource};
use super::state::{META_KEY, SealedSecret, VaultMeta, VaultRecord, append};
use super::{VAULT_SCHEMA, VAULT_TREE, VaultError};

const KEYS_FILE: &str = "vault.keys";
/// No secret can have this name: it has a space.
const KEYS_NAME: &str = "vault keys";
const FETCH_AGAIN_AFTER: Duration = Duration::from_secs(1);

/// The members of the cluster, as the vault needs them.
pub trait KeyPeers: Send + Sync {
    /// The members, as far as this node has applied the log.
    fn membership(&self) -> Arc<Membership>;

    /// What [`VaultKey::exchange`] returns at a member; `None` if it fails or the member does not answer.
    fn exchange(&self, node: NodeId, offered: SecretString) -> BoxFuture<'_, Option<SecretString>>;
}

/// Keys of one vault. Never shown.
#[derive(Clone)]
pub struct MasterKeys(Vec<Arc<MasterKey>>);

impl From<MasterKey> for MasterKeys {
    fn from(key: MasterKey) -> Self {
        Self(vec![Arc::new(key)])
    }
}

impl MasterKeys {
    pub(super) fn from_text(text: &str) -> Option<Self> {
        let mut keys = Vec::new();
        for key in text.split(',') {
            keys.push(Arc::new(MasterKey::from_text(key)?));
        }
        Some(Self(keys))
    }

    pub(super) fn to_text(&self) -> Zeroizing<String> {
        let mut text = Zeroizing::new(String::new());
        for key in &self.0 {
            if !text.is_empty() {
                append(&mut text, ",");
            }
            append(&mut text, &key.to_text());
        }
        text
    }

    pub(super) fn count(&self) -> usize {
        self.0.len()
    }

    fn with(&self, others: Self) -> Self {
        let mut all = self.0.clone();
        all.extend(others.0.into_iter().filter(|key| !self.0.contains(key)));
        Self(all)
    }

    /// The key that is current according to this record.
    pub(super) fn current(&self, meta: &VaultMeta) -> Option<Arc<MasterKey>> {
        let check = meta.rotated_check.as_ref().unwrap_or(&meta.check);
        let mut keys = self.0.iter().rev();
        keys.find(|key| cipher::open(key, CHECK_NAME, check).is_ok())
            .cloned()
    }

    fn decrypt(&self, name: &str, sealed: &SealedBytes) -> Result<Zeroizing<String>, VaultError> {
        let mut keys = self.0.iter().rev();
        let clear = keys.find_map(|key| cipher::open(key, name, sealed).ok());
        clear.ok_or_else(|| VaultError::Tampered {
            name: name.to_owned(),
        })
    }

    /// The same secret under the key `to`.
    pub(super) fn reencrypt(
        &self,
        mut secret: SealedSecret,
        to: &MasterKey,
    ) -> Result<SealedSecret, VaultError> {
        let name = secret.name.as_str();
        if cipher::open(to, name, &secret.sealed).is_err() {
            let sealed = cipher::seal(to, name, self.decrypt(name, &secret.sealed)?.as_bytes())?;
            let former = std::mem::replace(&mut secret.sealed, sealed);
            secret.first_nonce.get_or_insert(former.nonce);
        }
        Ok(secret)
    }
}

/// The keys of this node, and their file.
struct KeyRing {
    keys: ArcSwap<MasterKeys>,
    /// Locked while the file is written.
    path: Mutex<PathBuf>,
    /// Seals the file of a vault with a passphrase, whose data folder must not be enough to read the secrets.
    file_key: Option<Arc<MasterKey>>,
}

impl KeyRing {
    fn read(path: PathBuf, first: Arc<MasterKey>, is_sealed: bool) -> Result<Self, VaultError> {
        let mut keys = MasterKeys(vec![Arc::clone(&first)]);
        if let Some(text) = files::read_private(&path)?.map(Zeroizing::new) {
            let stored = if is_sealed {
                let sealed = serde_json::from_str::<SealedBytes>(&text).ok();
                let clear = sealed.and_then(|sealed| cipher::open(&first, KEYS_NAME, &sealed).ok());
                clear.and_then(|clear| MasterKeys::from_text(&clear))
            } else {
                text.trim()
                    .strip_prefix(KEY_FILE_PREFIX)
                    .and_then(MasterKeys::from_text)
            };
            keys = keys.with(stored.ok_or_else(|| VaultError::KeysUnreadable { path: path.clone() })?);
        }
        Ok(Self {
            keys: ArcSwap::from_pointee(keys),
            path: Mutex::new(path),
            file_key: is_sealed.then_some(first),
        })
    }

    /// Blocks. A key is neither used nor passed on before it is durable.
    fn add(&self, keys: MasterKeys) -> Result<(), VaultError> {
        let path = self.path.lock();
        let known = self.keys.load_full();
        let all = known.with(keys);
        if all.count() == known.count() {
            return Ok(());
        }
        let text = all.to_text();
        let content = Zeroizing::new(match &self.file_key {
            Some(key) => serde_json::json!(cipher::seal(key, KEYS_NAME, text.as_bytes())?).to_string(),
            None => format!("{KEY_FILE_PREFIX}{}\n", *text),
        });
        files::write_private(&path, content.as_bytes())?;
        self.keys.store(Arc::new(all));
        Ok(())
    }
}

/// The key with which secrets are encrypted now.
pub(super) struct CurrentKey {
    pub key: Arc<MasterKey>,
    /// With all earlier keys.
    pub keys: Arc<MasterKeys>,
    pub meta: VaultMeta,
    /// Fails after a rotation, so that a node that lags behind writes nothing with a former key.
    pub batch: RecordBatch,
}

/// The keys of a vault, verified. Never shown. Cheap to clone.
#[derive(Clone)]
pub struct VaultKey {
    ring: Arc<KeyRing>,
    tree: ReplicatedTree<VaultRecord>,
    source: &'static str,
    pub(super) store: Store,
    pub(super) peers: Option<Arc<dyn KeyPeers>>,
}

impl VaultKey {
    /// Reads, makes or derives the first key and checks it, and reads the later ones. In a cluster, call it once this node has caught
    /// up with the log.
    ///
    /// # Errors
    /// When the key file is missing although there are secrets, when others may read it, or when key or passphrase are
    /// not the right ones.
    pub async fn open(store: &Store, source: KeySource) -> Result<Self, VaultError> {
        let has_passphrase = matches!(source, KeySource::Passphrase(_));
        let first = FirstKey::open(store, source).await?;
        let ring = KeyRing::read(store.folder().join(KEYS_FILE), first.master, has_passphrase)?;
        Ok(Self {
            ring: Arc::new(ring),
            tree: store
                .replicated::<VaultRecord>(VAULT_TREE, VAULT_SCHEMA, super::LIFE_CYCLE)
                .strict(),
            source: first.source,
            store: store.clone(),
            peers: None,
        })
    }

    /// The key that can be rotated, and fetched from these members.
    #[must_use]
    pub fn with_peers(mut self, peers: Arc<dyn KeyPeers>) -> Self {
        self.peers = Some(peers);
        self
    }

    /// Stores the keys that a member offers, if any, and returns all keys of this node. For members only.
    ///
    /// # Errors
    /// When the keys cannot be stored.
    pub async fn exchange(&self, offered: &str) -> Result<SecretString, VaultError> {
        if !offered.is_empty() {
            let keys =
                MasterKeys::from_text(offered).ok_or_else(|| not_stored("they are malformed".to_owned()))?;
            let ring = Arc::clone(&self.ring);
            let added = blocking(move || ring.add(keys)).await;
            added.map_err(|error| not_stored(error.to_string()))??;
        }
        Ok(SecretString::from(self.ring.keys.load().to_text().as_str()))
    }

    /// Where the first key comes from, for people.
    pub(super) fn describe(&self) -> &'static str {
        self.source
    }

    pub(super) fn current(&self) -> Result<CurrentKey, VaultError> {
        let record = self.tree.get_versioned(META_KEY)?.ok_or(VaultError::KeyAbsent)?;
        let VaultRecord::Meta(meta) = record.value else {
            return Err(VaultError::KeyAbsent);
        };
        let keys = self.ring.keys.load_full();
        let key = keys.current(&meta).ok_or(VaultError::KeyAbsent)?;
        let mut batch = RecordBatch::default();
        self.tree.guard_into(&mut batch, META_KEY, Some(record.version));
        Ok(CurrentKey {
            key,
            keys,
            meta,
            batch,
        })
    }

    pub(super) fn decrypt(&self, name: &str, sealed: &SealedBytes) -> Result<Zeroizing<String>, VaultError> {
        let clear = self.ring.keys.load().decrypt(name, sealed);
        // Only a node that has the current key knows that the text is damaged.
        clear.or_else(|_| self.current()?.keys.decrypt(name, sealed))
    }

    /// Gets the current key from the members, unless this node has it.
    async fn fetch(&self) -> Result<(), VaultError> {
        let Err(VaultError::KeyAbsent) = self.current().map(drop) else {
            return self.current().map(drop);
        };
        let Some(peers) = &self.peers else {
            return self.current().map(drop);
        };
        let membership = peers.membership();
        let mut answers = FuturesUnordered::new();
        for node in membership.members.keys() {
            answers.push(peers.exchange(*node, SecretString::from("")));
        }
        while let Some(answer) = answers.next().await {
            let Some(keys) = answer else { continue };
            self.exchange(keys.expose_secret()).await?;
            if self.current().is_ok() {
                return Ok(());
            }
        }
        Err(VaultError::KeyAbsent)
    }

    /// Fetches each key that this node has missed, without waiting for its first use. Runs until cancelled.
    pub(super) async fn follow(self) {
        let mut feed = self.tree.follow();
        loop {
            if let Err(error) = self.fetch().await {
                tracing::debug!(%error, "cannot fetch the key of the secrets");
                tokio::time::sleep(FETCH_AGAIN_AFTER).await;
            } else if feed.next().await.is_none() {
                return;
            }
            feed.drain();
        }
    }

    /// Repeats work that has lacked the current key, or has met a concurrent write such as a rotation.
    pub(super) async fn retrying<T, F>(&self, attempt: impl Fn() -> F) -> Result<T, VaultError>
    where
        F: Future<Output = Result<T, VaultError>>,
    {
        let written = retry_on_conflict!({
            let conflict = match attempt().await {
                Err(VaultError::Write(WriteError::Conflict(conflict))) => conflict,
                // A rotation has replaced the key that this node has.
                Err(VaultError::KeyAbsent) => Conflict::at(VAULT_TREE, META_KEY),
                outcome => return outcome,
            };
            self.fetch().await?;
            Err(conflict.into())
        });
        Ok(written?)
    }
}

fn not_stored(reason: String) -> VaultError {
    VaultError::Crypto {
        doing: "store the keys of the secrets",
        reason,
    }
}
