//! The first administrator key of a cluster, and the administrator key of each node that joins.

use std::path::{Path, PathBuf};

use secrecy::{ExposeSecret, SecretString};
use troupe_protocol::access::{KeyInfo, NewKey, Principal, Role};
use troupe_protocol::cluster::NodeName;
use troupe_runtime::clock;
use troupe_store::life_cycle::PersonalData;
use troupe_store::{RecordBatch, Store, StoreError, TypedTree, WriteError, files};
use zeroize::Zeroizing;

use super::AccessError;
use super::state::KeyRecord;
use super::storage::AccessTrees;
use super::token::{Token, TokenKind};

const KEY_FILE: &str = "admin.key";
const FIRST_KEY_NAME: &str = "admin";
/// Keys that may be named after one node.
const NAMES_MAX: u32 = 100;
/// Whether this node has, or had, an administrator key of its own.
const GIVEN_TREE: &str = "own_key";
const GIVEN_SCHEMA: u16 = 1;
const GIVEN_KEY: &str = "given";

/// The administrator key that was created for a node.
pub struct FirstStart {
    /// The administrator key, to be shown once.
    pub key: SecretString,
    /// The description of the key.
    pub info: KeyInfo,
    /// The file with the key, which the owner of the data folder can read.
    pub path: PathBuf,
}

impl FirstStart {
    fn new(token: Token, key: &KeyRecord, path: PathBuf) -> Self {
        Self {
            key: token.into_secret(),
            info: key.info(None),
            path,
        }
    }

    /// The principal of the key, for the first login code.
    pub fn principal(&self) -> Principal {
        Principal::of_key(self.info.name.clone(), self.info.role, self.info.id)
    }
}

/// Creates the administrator key of a cluster without keys, and writes the key to `admin.key` in the data folder. `None` if the cluster
/// has keys. For the node that creates the cluster. `first_records` are written with the key, so a cluster gets them exactly once.
///
/// A key file without keys in the store is from an interrupted first start: its key is used.
///
/// # Errors
/// When the store fails, or an existing `admin.key` holds something else or may be read by others.
pub async fn prepare(
    store: &Store,
    mut first_records: RecordBatch,
) -> Result<Option<FirstStart>, AccessError> {
    let trees = AccessTrees::open(store)?;
    if !trees.has_no_keys()? {
        return Ok(None);
    }
    trees.directory.put_first_default(&mut first_records)?;
    let path = store.folder().join(KEY_FILE);
    let token = read_or_make(&path)?;
    match make_key(&trees, &token, FIRST_KEY_NAME, first_records).await {
        // The cluster has keys that this node had not received yet: the key in the file is invalid.
        Err(AccessError::Write(WriteError::Conflict(_))) => {
            files::remove(&path)?;
            Ok(None)
        }
        made => Ok(Some(FirstStart::new(token, &made?, path))),
    }
}

/// Creates an administrator key for a node that has joined a cluster, named after the node and written to `admin.key` in its data
/// folder, so that commands on that machine work. Each node gets one key: `None` if the node has or had such a key. Call this after the
/// node has caught up with the log, at each start at which [`prepare`] returned `None`.
///
/// # Errors
/// As [`prepare`]. Without a majority, the next start tries again, and this is no error.
pub async fn prepare_joined(store: &Store, name: &NodeName) -> Result<Option<FirstStart>, AccessError> {
    if let Err(error) = migrate_default(&AccessTrees::open(store)?).await {
        tracing::debug!(%error, "cannot migrate the default for new servers yet");
    }
    let given = given(store)?;
    if given.contains(GIVEN_KEY)? {
        return Ok(None);
    }
    let path = store.folder().join(KEY_FILE);
    if path.exists() {
        given.put(GIVEN_KEY, &true).await?;
        return Ok(None);
    }
    let token = Token::generate(TokenKind::Key)?;
    let key = match make_joined_key(&AccessTrees::open(store)?, &token, name).await {
        Err(AccessError::Write(error @ (WriteError::NoQuorum { .. } | WriteError::OutcomeUnknown))) => {
            tracing::warn!(%error, "cannot create an administrator key for this node; the node tries again at its next start");
            return Ok(None);
        }
        made => made?,
    };
    // If the node stops here, this key stays unused, and the next start creates another.
    let token = write_key(&path, token)?;
    given.put(GIVEN_KEY, &true).await?;
    Ok(Some(FirstStart::new(token, &key, path)))
}

/// Before this node can add a server, which would otherwise count as one of an earlier release. A running node tries again.
async fn migrate_default(trees: &AccessTrees) -> Result<(), AccessError> {
    if trees.directory.read()?.is_default_migrated {
        return Ok(());
    }
    trees.linearize().await?;
    let mut batch = RecordBatch::default();
    let directory = trees.directory.read()?;
    trees.directory.change_defaults(&mut batch, &directory, |_| {})?;
    Ok(trees.write(batch).await?)
}

/// Lets a stopped node whose `admin.key` is gone get a new key at its next start, as if it had just joined.
///
/// # Errors
/// When the store fails.
pub async fn request_new_key(store: &Store) -> Result<(), StoreError> {
    given(store)?.remove(GIVEN_KEY).await.map(drop)
}

/// Whether an administrator key was created for this node.
pub(super) fn given(store: &Store) -> Result<TypedTree<bool>, StoreError> {
    store.tree(GIVEN_TREE, GIVEN_SCHEMA, PersonalData::None)
}

async fn make_joined_key(
    trees: &AccessTrees,
    token: &Token,
    name: &NodeName,
) -> Result<KeyRecord, AccessError> {
    let first = format!("{FIRST_KEY_NAME}@{name}");
    for number in 1..=NAMES_MAX {
        let name = match number {
            1 => first.clone(),
            _ => format!("{first} {number}"),
        };
        match make_key(trees, token, &name, RecordBatch::default()).await {
            // A removed node of the same name had this key.
            Err(AccessError::Exists { .. } | AccessError::Write(WriteError::Conflict(_))) => {}
            made => return made,
        }
    }
    Err(AccessError::Exists { name: first })
}

/// Whether a key was made for a node when that node joined.
pub(super) fn is_of_any_joined(key: &KeyRecord) -> bool {
    let node = key.name.strip_prefix(FIRST_KEY_NAME);
    node.is_some_and(|node| node.starts_with('@')) && key.created_by == Principal::node().name
}

/// Whether a key is one that was made for the node with this name when it joined.
pub(super) fn is_of_joined(key: &KeyRecord, node: &NodeName) -> bool {
    let of_node = format!("{FIRST_KEY_NAME}@{node}");
    let is_named = match key.name.strip_prefix(&of_node) {
        Some("") => true,
        Some(rest) => rest
            .strip_prefix(' ')
            .is_some_and(|number| number.parse::<u32>().is_ok()),
        None => false,
    };
    is_named && key.created_by == Principal::node().name
}

fn read_or_make(path: &Path) -> Result<Token, AccessError> {
    let unusable = || AccessError::KeyFile {
        path: path.to_owned(),
    };
    let text = match files::read_private(path)?.map(Zeroizing::new) {
        Some(text) => text,
        None => return write_key(path, Token::generate(TokenKind::Key)?),
    };
    Token::parse(TokenKind::Key, text.trim()).ok_or_else(unusable)
}

fn write_key(path: &Path, token: Token) -> Result<Token, AccessError> {
    let text = token.into_secret();
    let line = Zeroizing::new(format!("{}\n", text.expose_secret()));
    files::write_private(path, line.as_bytes())?;
    Token::parse(TokenKind::Key, text.expose_secret()).ok_or_else(|| AccessError::KeyFile {
        path: path.to_owned(),
    })
}

async fn make_key(
    trees: &AccessTrees,
    token: &Token,
    name: &str,
    mut batch: RecordBatch,
) -> Result<KeyRecord, AccessError> {
    let by = Principal::node().name;
    let key = trees
        .read()?
        .new_key(&NewKey::new(name, Role::Admin), &by, token, clock::now())?;
    trees.put_key(&mut batch, &key)?;
    trees.write(batch).await?;
    Ok(key)
}
