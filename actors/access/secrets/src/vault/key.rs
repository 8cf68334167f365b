//! Where the vault's first key comes from, and the check that it is the right one before anything is sealed or opened with it.
//!
//! The record `meta` of the vault's tree holds a known text, sealed with the key, and how the key is come by: derived from a
//! passphrase, or kept there itself, sealed with the cluster's key. So a wrong key is found at the start of the node,
//! not at the first use of a secret.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use secrecy::{ExposeSecret, SecretString};
use troupe_protocol::text::BYTE_ORDER_MARK;
use troupe_runtime::Deadline;
use troupe_runtime::blocking;
use troupe_store::replicated::{RecordVersion, WRITE_TIMEOUT};
use troupe_store::{RecordBatch, ReplicatedTree, Store, files, retry_on_conflict};
use zeroize::Zeroizing;

use super::cipher::{self, KeyDerivation, MasterKey, SealedBytes};
use super::error::VaultError;
use super::state::{META_KEY, VaultMeta, VaultRecord};
use super::{VAULT_SCHEMA, VAULT_TREE};

/// What the key file's line begins with.
pub(super) const KEY_FILE_PREFIX: &str = "troupe-vault-key-1:";
/// The shortest passphrase that is taken.
pub(super) const PASSPHRASE_CHARS_MIN: usize = 12;

const KEY_FILE: &str = "vault.key";
/// No secret can have this name: it has a space.
pub(super) const CHECK_NAME: &str = "vault check";
const CHECK_TEXT: &str = "the key fits";
pub(super) const WRAPPED_NAME: &str = "vault key";
const CLUSTER: &str = "cluster key";

/// The key that only the nodes of a cluster have. Wiped when dropped, and never shown.
#[derive(Clone)]
pub struct ClusterKey(Arc<MasterKey>);

impl ClusterKey {
    /// The key with these bytes.
    pub fn new(bytes: [u8; 32]) -> Self {
        Self(Arc::new(MasterKey::of(Zeroizing::new(bytes))))
    }
}

impl std::fmt::Debug for ClusterKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ClusterKey(…)")
    }
}

/// Where the vault's key comes from (a setting of the node).
#[derive(Debug, Clone)]
pub enum KeySource {
    /// The file `vault.key` in the data folder, made at first start: a node that is not in a cluster.
    File,
    /// The vault itself, sealed with the cluster's key. That of a vault with a key file is taken over.
    Cluster(ClusterKey),
    /// A passphrase, the same at all nodes.
    Passphrase(SecretString),
}

/// The key with which a vault was created, verified. Never shown.
pub(super) struct FirstKey {
    pub master: Arc<MasterKey>,
    pub source: &'static str,
}

/// The vault's record `meta`, as it was read.
struct MetaRecord {
    tree: ReplicatedTree<VaultRecord>,
    known: Option<VaultMeta>,
    version: Option<RecordVersion>,
    store: Store,
}

impl MetaRecord {
    fn read(store: &Store) -> Result<Self, VaultError> {
        // Without this record a second key would be made.
        let tree = store
            .replicated::<VaultRecord>(VAULT_TREE, VAULT_SCHEMA, super::LIFE_CYCLE)
            .strict();
        let record = tree.get_versioned(META_KEY)?;
        let version = record.as_ref().map(|record| record.version);
        let known = record.and_then(|record| match record.value {
            VaultRecord::Meta(meta) => Some(meta),
            VaultRecord::Secret(_) => None,
        });
        Ok(Self {
            tree,
            known,
            version,
            store: store.clone(),
        })
    }

    fn fits(&self, master: &MasterKey) -> bool {
        self.known.as_ref().is_none_or(|meta| fits(meta, master))
    }

    /// Writes the record, if it is still what was read.
    async fn write(&self, meta: VaultMeta) -> Result<(), VaultError> {
        let mut batch = RecordBatch::default();
        self.tree.guard_into(&mut batch, META_KEY, self.version);
        self.tree
            .put_into(&mut batch, META_KEY, &VaultRecord::Meta(meta))?;
        let deadline = Deadline::within(WRITE_TIMEOUT);
        Ok(self.store.write_records(batch, deadline).await?)
    }
}

impl FirstKey {
    /// Reads, makes or derives the key and checks that it is the one of this store.
    pub(super) async fn open(store: &Store, source: KeySource) -> Result<Self, VaultError> {
        let path = store.folder().join(KEY_FILE);
        // If another node was first, the next attempt opens what that node wrote.
        let written = retry_on_conflict!({
            let meta = MetaRecord::read(store)?;
            let opened = match &source {
                KeySource::File => Self::open_with_file(meta, &path).await,
                KeySource::Cluster(key) => Self::open_with_cluster(meta, key, &path).await,
                KeySource::Passphrase(passphrase) => {
                    Self::open_with_passphrase(meta, passphrase.clone()).await
                }
            };
            match opened {
                Err(VaultError::Write(error)) => Err(error),
                opened => return opened,
            }
        });
        Ok(written?)
    }

    async fn open_with_file(meta: MetaRecord, path: &Path) -> Result<Self, VaultError> {
        let master = match &meta.known {
            Some(_) => key_in_file(&meta, path)?,
            None => match read_key(path)? {
                Some(master) => master, // the first start was cut off after the file
                None => make_key(path)?,
            },
        };
        let key = Self::new(master, KEY_FILE);
        if meta.known.is_none() {
            meta.write(key.meta(None, None)?).await?;
        }
        Ok(key)
    }

    async fn open_with_cluster(
        meta: MetaRecord,
        cluster: &ClusterKey,
        path: &Path,
    ) -> Result<Self, VaultError> {
        let wrapped = meta.known.as_ref().and_then(|meta| meta.wrapped_key.as_ref());
        if let Some(wrapped) = wrapped {
            let text = cipher::open(&cluster.0, WRAPPED_NAME, wrapped);
            let master = text.ok().and_then(|text| MasterKey::from_text(&text));
            let master = master.filter(|master| meta.fits(master));
            return master
                .map(|master| Self::new(master, CLUSTER))
                .ok_or(VaultError::ClusterKeyWrong);
        }
        // A vault from before there was a cluster keeps its key, so that its secrets need not be sealed again.
        let master = match &meta.known {
            Some(_) => key_in_file(&meta, path)?,
            None => match read_key(path)? {
                Some(master) => master,
                None => MasterKey::generate()?,
            },
        };
        let wrapped = cipher::seal(&cluster.0, WRAPPED_NAME, master.to_text().as_bytes())?;
        let key = Self::new(master, CLUSTER);
        meta.write(key.meta(None, Some(wrapped))?).await?;
        Ok(key)
    }

    async fn open_with_passphrase(meta: MetaRecord, passphrase: SecretString) -> Result<Self, VaultError> {
        if passphrase.expose_secret().chars().count() < PASSPHRASE_CHARS_MIN {
            return Err(VaultError::PassphraseShort);
        }
        let derivation = match &meta.known {
            Some(meta) => meta.derivation.clone().ok_or(VaultError::PassphraseUnneeded)?,
            None => KeyDerivation::new()?,
        };
        let failed = |_| VaultError::Crypto {
            doing: "derive the key from the passphrase",
            reason: "an internal error occurred; report this error".to_owned(),
        };
        for spelling in passphrase_spellings(&passphrase) {
            let costs = derivation.clone();
            let derived = blocking(move || MasterKey::derive(&spelling, &costs)).await;
            let key = Self::new(derived.map_err(failed)??, "passphrase");
            if meta.fits(&key.master) {
                if meta.known.is_none() {
                    meta.write(key.meta(Some(derivation), None)?).await?;
                }
                return Ok(key);
            }
        }
        Err(VaultError::PassphraseWrong)
    }

    fn new(master: MasterKey, source: &'static str) -> Self {
        Self {
            master: Arc::new(master),
            source,
        }
    }

    fn meta(
        &self,
        derivation: Option<KeyDerivation>,
        wrapped_key: Option<SealedBytes>,
    ) -> Result<VaultMeta, VaultError> {
        Ok(VaultMeta {
            derivation,
            check: check(&self.master)?,
            wrapped_key,
            rotated_check: None,
        })
    }
}

/// A passphrase as it is given, and with its byte order mark removed or added. A stored key may be derived
/// from a file with a mark, which is invisible.
pub(super) fn passphrase_spellings(passphrase: &SecretString) -> [SecretString; 2] {
    let given = passphrase.expose_secret();
    let other = match given.strip_prefix(BYTE_ORDER_MARK) {
        Some(unmarked) => unmarked.into(),
        None => [BYTE_ORDER_MARK, given].concat().into(),
    };
    [passphrase.clone(), other]
}

/// Whether a key is the first one of this vault.
fn fits(meta: &VaultMeta, master: &MasterKey) -> bool {
    cipher::open(master, CHECK_NAME, &meta.check).is_ok()
}

/// What [`fits`] compares a key with.
pub(super) fn check(master: &MasterKey) -> Result<SealedBytes, VaultError> {
    cipher::seal(master, CHECK_NAME, CHECK_TEXT.as_bytes())
}

/// The key in the file, for a vault that was made with one.
fn key_in_file(meta: &MetaRecord, path: &Path) -> Result<MasterKey, VaultError> {
    let known = meta.known.as_ref();
    if known.is_some_and(|meta| meta.derivation.is_some()) {
        return Err(VaultError::PassphraseNeeded);
    }
    let Some(master) = read_key(path)? else {
        return Err(VaultError::KeyMissing {
            path: path.to_owned(),
        });
    };
    if meta.fits(&master) {
        return Ok(master);
    }
    Err(VaultError::KeyWrong {
        path: path.to_owned(),
    })
}

fn read_key(path: &Path) -> Result<Option<MasterKey>, VaultError> {
    let Some(text) = files::read_private(path)?.map(Zeroizing::new) else {
        return Ok(None);
    };
    let key = text
        .trim()
        .strip_prefix(KEY_FILE_PREFIX)
        .and_then(MasterKey::from_text);
    key.map(Some).ok_or_else(|| VaultError::KeyUnreadable {
        path: PathBuf::from(path),
    })
}

fn make_key(path: &Path) -> Result<MasterKey, VaultError> {
    let master = MasterKey::generate()?;
    let line = Zeroizing::new(format!("{KEY_FILE_PREFIX}{}\n", *master.to_text()));
    files::write_private(path, line.as_bytes())?;
    Ok(master)
}
