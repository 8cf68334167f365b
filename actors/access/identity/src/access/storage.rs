//! The replicated records of keys, login codes and sessions, the times of last use at this node, and the batches that
//! change them.

use std::collections::BTreeSet;
use std::time::Duration;

use troupe_protocol::access::{KeyId, Role, RuleCaller, User};
use troupe_protocol::capacity::Capacity;
use troupe_protocol::cluster::NodeName;
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_store::life_cycle::{Audit, AuditedKind, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{
    Change, RecordBatch, ReplicatedTree, Store, StoreError, TreeChange, TreeFeed, TypedTree, WriteError,
};

use super::AccessError;
use super::directory::{DIRECTORY_TREES, DirectoryTrees, PROOFS_TREE};
use super::first_start::is_of_joined;
use super::grants::{ClientTree, TokensRecord};
use super::revoked::FormerSecret;
use super::session::SessionRecord;
use super::state::{AccessState, KeyRecord, LoginCodeRecord};
use super::token::TokenHash;

/// The replicated trees of this family.
pub const TREES: &[&str] = &{
    let [rules, users, user_names, groups, invitations, default, proofs] = DIRECTORY_TREES;
    [
        KEYS_TREE,
        NAMES_TREE,
        SESSIONS_TREE,
        CODES_TREE,
        rules,
        users,
        user_names,
        groups,
        invitations,
        default,
        proofs,
    ]
};
pub(super) const KEYS_TREE: &str = "keys";
/// The key that has a name, so that two nodes cannot create keys of the same name. Keys of early releases have no record here.
const NAMES_TREE: &str = "key_names";
const SESSIONS_TREE: &str = "sessions";
const CODES_TREE: &str = "login_codes";
/// The codes and tokens of grants, by the IDs of their keys. Not in [`TREES`], because a renewal changes no rights.
const TOKENS_TREE: &str = "grant_tokens";
/// When keys were last used at this node; not replicated.
const USAGE_TREE: &str = "key_usage";
/// The secrets of revoked and rotated keys, as this node saw them go; not replicated.
const FORMER_SECRETS_TREE: &str = "former_key_secrets";
const SCHEMA: u16 = 1;
/// Names freed with one write.
const NAMES_FREED_AT_ONCE: usize = 256;
/// Rules changed with one write, in bytes: another one still fits.
const RULES_CHANGED_BYTES: usize = 64 * 1024;
/// Short, because requests with guessed login codes wait, too.
const LINEARIZE_TIMEOUT: Duration = Duration::from_millis(500);

const KEYS_LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::ErasedByOwner,
    Audit::Changes(&[AuditedKind {
        prefix: "",
        fields: Some(""),
        actions: ["key.create", "key.change", "key.revoke"],
    }]),
);
const NAMES_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::ErasedByOwner, Audit::None);
/// A session that has ended must not go on.
const SESSIONS_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Keep, PersonalData::ErasedByOwner, Audit::None);
/// A code that was used must not work again.
const CODES_LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::ErasedByOwner, Audit::None);
/// After a restore, used refresh tokens would work again, and the current ones would end their grants.
const TOKENS_LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::ErasedByOwner, Audit::None);

/// The trees. Cheap to clone.
#[derive(Clone)]
pub(super) struct AccessTrees {
    store: Store,
    keys: ReplicatedTree<KeyRecord>,
    names: ReplicatedTree<KeyId>,
    sessions: ReplicatedTree<SessionRecord>,
    codes: ReplicatedTree<LoginCodeRecord>,
    usage: TypedTree<Timestamp>,
    pub former_secrets: TypedTree<FormerSecret>,
    pub tokens: ReplicatedTree<TokensRecord>,
    pub clients: ClientTree,
    pub directory: DirectoryTrees,
    /// For the states that are read.
    pub capacity: Capacity,
}

impl AccessTrees {
    pub fn open(store: &Store) -> Result<Self, StoreError> {
        Ok(Self {
            store: store.clone(),
            keys: store.replicated(KEYS_TREE, SCHEMA, KEYS_LIFE_CYCLE),
            names: store.replicated(NAMES_TREE, SCHEMA, NAMES_LIFE_CYCLE),
            sessions: store.replicated(SESSIONS_TREE, SCHEMA, SESSIONS_LIFE_CYCLE),
            codes: store.replicated(CODES_TREE, SCHEMA, CODES_LIFE_CYCLE),
            usage: store.tree(USAGE_TREE, SCHEMA, PersonalData::ErasedByOwner)?,
            former_secrets: store.tree(FORMER_SECRETS_TREE, SCHEMA, PersonalData::ErasedByOwner)?,
            tokens: store.replicated(TOKENS_TREE, SCHEMA, TOKENS_LIFE_CYCLE),
            clients: ClientTree::open(store),
            directory: DirectoryTrees::open(store),
            capacity: Capacity::DEFAULT,
        })
    }

    pub fn follow(&self) -> TreeFeed {
        self.store.follow(&[TREES, &[TOKENS_TREE]].concat())
    }

    /// Whether only the tokens of grants have changed.
    pub fn is_of_tokens(change: &TreeChange) -> bool {
        matches!(change, TreeChange::Keys(keys) if keys.iter().all(|at| at.tree == TOKENS_TREE))
    }

    pub fn has_no_keys(&self) -> Result<bool, StoreError> {
        self.keys.is_empty()
    }

    pub fn read(&self) -> Result<AccessState, StoreError> {
        let mut state = AccessState::default();
        for record in self.keys.scan_prefix("") {
            state.take_key(self.with_usage(record?.1)?);
        }
        for record in self.sessions.scan_prefix("") {
            state.take_session(record?.1);
        }
        for record in self.codes.scan_prefix("") {
            state.take_code(record?.1);
        }
        for record in self.tokens.scan_prefix("") {
            let (id, tokens) = record?;
            if let Ok(id) = id.parse() {
                state.grants.take(id, Some(tokens));
            }
        }
        *state.directory_mut() = self.directory.read()?;
        state.directory_mut().capacity = self.capacity;
        Ok(state)
    }

    /// Applies changed records to a state. Returns the removed keys.
    pub fn catch_up(&self, change: TreeChange, state: &mut AccessState) -> Result<Vec<KeyId>, StoreError> {
        let keys = match change {
            TreeChange::Everything => {
                *state = self.read()?;
                return Ok(Vec::new());
            }
            TreeChange::Keys(keys) => keys,
        };
        let mut gone = Vec::new();
        let changed: BTreeSet<(&str, &str)> = keys
            .iter()
            .map(|at| (at.tree.as_str(), at.key.as_str()))
            .collect();
        for (tree, key) in changed {
            match tree {
                KEYS_TREE => match (self.keys.get(key)?, key.parse()) {
                    (Some(record), _) => state.take_key(self.with_usage(record)?),
                    (None, Ok(id)) => {
                        state.drop_key(id);
                        if !self.keys.contains(key)? {
                            gone.push(id);
                        }
                    }
                    (None, Err(_)) => {}
                },
                SESSIONS_TREE => match (self.sessions.get(key)?, TokenHash::from_hex(key)) {
                    (Some(session), _) => state.take_session(session),
                    (None, Some(hash)) => state.drop_session(hash),
                    (None, None) => {}
                },
                CODES_TREE => match (self.codes.get(key)?, TokenHash::from_hex(key)) {
                    (Some(code), _) => state.take_code(code),
                    (None, Some(hash)) => state.drop_code(hash),
                    (None, None) => {}
                },
                TOKENS_TREE => {
                    if let Ok(id) = key.parse() {
                        state.grants.take(id, self.tokens.get(key)?);
                    }
                }
                PROOFS_TREE => {
                    // Most proofs only get a later time, which needs no new policy.
                    let facts =
                        |state: &AccessState| Some(state.directory().proofs.get(&key.parse().ok()?)?.facts());
                    let before = facts(state);
                    self.directory.take(tree, key, state.directory_for_proofs())?;
                    if facts(state) != before {
                        state.directory_mut();
                    }
                }
                _ => self.directory.take(tree, key, state.directory_mut())?,
            }
        }
        Ok(gone)
    }

    /// Creates a key, unless another key has the name.
    pub fn put_key(&self, batch: &mut RecordBatch, key: &KeyRecord) -> Result<(), StoreError> {
        self.names.guard_into(batch, &key.name, None);
        self.names.put_into(batch, &key.name, &key.id)?;
        self.keys.put_into(batch, &key.id.to_string(), key)
    }

    /// Removes the keys that were made for these nodes, unless no administrator would be left.
    pub fn remove_keys_of_nodes(
        &self,
        batch: &mut RecordBatch,
        nodes: &[NodeName],
    ) -> Result<(), StoreError> {
        let keys: Result<Vec<KeyRecord>, StoreError> = self
            .keys
            .scan_prefix("")
            .map(|record| record.map(|(_, key)| key))
            .collect();
        let is_of_nodes = |key: &KeyRecord| nodes.iter().any(|node| is_of_joined(key, node));
        let (gone, kept): (Vec<KeyRecord>, Vec<KeyRecord>) = keys?.into_iter().partition(is_of_nodes);
        if kept.iter().any(|key| key.role == Role::Admin) {
            for key in &gone {
                self.remove_key(batch, key);
            }
        }
        Ok(())
    }

    /// All keys, and whether each holds its name: a restored backup may bring a second key of the same name.
    pub fn names_held(&self) -> Result<Vec<(KeyRecord, bool)>, StoreError> {
        let keys = self.keys.scan_prefix("").map(|record| {
            let key = record?.1;
            let holder = self.names.get(&key.name)?;
            Ok((key.clone(), holder.is_none_or(|holder| holder == key.id)))
        });
        keys.collect()
    }

    /// Frees names that a restore has left with a key of another name, or with none.
    pub async fn free_unused_names(&self) -> Result<(), WriteError> {
        let mut batch = RecordBatch::default();
        for record in self.names.scan_versioned("") {
            let (name, holder) = record?;
            let id = holder.value.to_string();
            let is_used = match self.keys.get(&id)? {
                Some(key) => key.name == name,
                None => self.keys.contains(&id)?, // the record cannot be read
            };
            if !is_used {
                self.names.guard_into(&mut batch, &name, Some(holder.version));
                self.names.remove_into(&mut batch, &name);
            }
            if batch.changes.len() >= NAMES_FREED_AT_ONCE {
                self.write(std::mem::take(&mut batch)).await?;
            }
        }
        if batch.is_empty() {
            Ok(())
        } else {
            self.write(batch).await
        }
    }

    /// Renames a key that does not hold its name, if it is still there. The rules for the old name go with it.
    pub async fn rename_key(&self, key: &KeyRecord, name: String) -> Result<(), WriteError> {
        let callers = [&key.name, &name].map(|name| RuleCaller::Key(name.clone()));
        let mut batch = self.move_rules(&callers).await?;
        if self.require_key(&mut batch, key.id)? {
            let renamed = KeyRecord { name, ..key.clone() };
            self.put_key(&mut batch, &renamed)?;
            self.write(batch).await?;
        }
        Ok(())
    }

    /// Renames a user that does not hold its name. The rules for the old name go with it.
    pub async fn rename_user(&self, user: &User, name: String) -> Result<(), AccessError> {
        let callers = [&user.name, &name].map(|name| RuleCaller::User(name.clone()));
        let mut batch = self.move_rules(&callers).await?;
        self.directory.rename_user(&mut batch, user, name)?;
        Ok(self.write(batch).await?)
    }

    /// Lets the rules for the first caller apply to the second instead, with the batch that this gives. Of very many rules,
    /// the first are written at once.
    async fn move_rules(&self, [from, to]: &[RuleCaller; 2]) -> Result<RecordBatch, WriteError> {
        let mut batch = RecordBatch::default();
        for rule in self.directory.moved_rules(from, to)? {
            if batch.bytes() > RULES_CHANGED_BYTES {
                self.write(std::mem::take(&mut batch)).await?;
            }
            batch.append(rule);
        }
        Ok(batch)
    }

    /// The records of a key, by tree and key.
    pub fn records_of(id: KeyId, name: String) -> [(String, String); 2] {
        [
            (KEYS_TREE.to_owned(), id.to_string()),
            (NAMES_TREE.to_owned(), name),
        ]
    }

    pub fn remove_key(&self, batch: &mut RecordBatch, key: &KeyRecord) {
        self.keys.remove_into(batch, &key.id.to_string());
        self.names.remove_into(batch, &key.name);
        if key.grant.is_some() {
            self.tokens.remove_into(batch, &key.id.to_string());
        }
    }

    /// Makes a batch fail unless a key exists. Returns whether the key exists now.
    pub fn require_key(&self, batch: &mut RecordBatch, id: KeyId) -> Result<bool, StoreError> {
        Ok(self.read_key(batch, id)?.is_some())
    }

    /// As [`Self::require_key`]; a key that was revoked meanwhile is an error.
    pub fn keep_key(&self, batch: &mut RecordBatch, id: KeyId) -> Result<(), AccessError> {
        self.require_key(batch, id)?
            .then_some(())
            .ok_or(AccessError::NotFound { id })
    }

    /// Guards the records that a revocation, deactivation or erasure would change.
    pub fn guard_withdrawals(&self, batch: &mut RecordBatch) -> Result<(), StoreError> {
        self.keys.guard_all_into(batch)?;
        self.directory.guard_withdrawals(batch)
    }

    /// The record of a key. The batch fails if the key is revoked, rotated or restored meanwhile.
    pub fn read_key(&self, batch: &mut RecordBatch, id: KeyId) -> Result<Option<KeyRecord>, StoreError> {
        let id = id.to_string();
        let known = self.keys.get_versioned(&id)?;
        if let Some(known) = &known {
            self.keys.guard_into(batch, &id, Some(known.version));
        }
        Ok(known.map(|known| known.value))
    }

    /// Changes a key that keeps its name.
    pub fn replace_key(&self, batch: &mut RecordBatch, key: &KeyRecord) -> Result<(), StoreError> {
        self.keys.put_into(batch, &key.id.to_string(), key)
    }

    pub fn put_session(&self, batch: &mut RecordBatch, session: &SessionRecord) -> Result<(), StoreError> {
        self.sessions.put_into(batch, &session.hash.to_hex(), session)
    }

    pub fn remove_session(&self, batch: &mut RecordBatch, hash: TokenHash) {
        self.sessions.remove_into(batch, &hash.to_hex());
    }

    /// Makes a batch fail if a session changes meanwhile. Returns the session.
    pub fn require_session(
        &self,
        batch: &mut RecordBatch,
        hash: TokenHash,
    ) -> Result<Option<SessionRecord>, StoreError> {
        let key = hash.to_hex();
        let Some(known) = self.sessions.get_versioned(&key)? else {
            return Ok(None);
        };
        self.sessions.guard_into(batch, &key, Some(known.version));
        Ok(Some(known.value))
    }

    pub fn put_code(&self, batch: &mut RecordBatch, code: &LoginCodeRecord) -> Result<(), StoreError> {
        self.codes.put_into(batch, &code.hash.to_hex(), code)
    }

    pub fn remove_code(&self, batch: &mut RecordBatch, hash: TokenHash) {
        self.codes.remove_into(batch, &hash.to_hex());
    }

    /// Removes a code, with a batch that fails if the code is used meanwhile. Returns whether the code exists now.
    pub fn use_up_code(&self, batch: &mut RecordBatch, hash: TokenHash) -> Result<bool, StoreError> {
        let key = hash.to_hex();
        let Some(known) = self.codes.get_versioned(&key)? else {
            return Ok(false);
        };
        self.codes.guard_into(batch, &key, Some(known.version));
        self.codes.remove_into(batch, &key);
        Ok(true)
    }

    pub async fn write(&self, batch: RecordBatch) -> Result<(), WriteError> {
        // A change of a large group writes each of its members.
        if batch.check().is_err() {
            return self.store.write_whole(batch).await;
        }
        self.store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await
    }

    /// Waits until the local records include all writes that were acknowledged before.
    pub async fn linearize(&self) -> Result<(), WriteError> {
        self.store.linearize(Deadline::within(LINEARIZE_TIMEOUT)).await
    }

    /// The same, as patient as a write: it outlasts a change of the leader.
    pub async fn linearize_for_write(&self) -> Result<(), WriteError> {
        self.store.linearize(Deadline::within(WRITE_TIMEOUT)).await
    }

    /// See [`Store::show_everywhere`].
    pub async fn show_everywhere(&self) {
        self.store.show_everywhere().await;
    }

    /// Stores when keys were used at this node.
    pub async fn write_usage(&self, used: Vec<(KeyId, Timestamp)>) -> Result<(), StoreError> {
        let used = used.into_iter().map(|(id, at)| (id.to_string(), at));
        let writable = used.filter(|(id, _)| self.usage.is_writable(id).unwrap_or(true));
        let puts = writable.map(|(id, at)| Change::Put(id, at));
        self.usage.batch(puts.collect()).await
    }

    pub async fn forget_usage(&self, keys: Vec<KeyId>) -> Result<(), StoreError> {
        let removals = keys.into_iter().map(|id| Change::Remove(id.to_string()));
        self.usage.batch(removals.collect()).await
    }

    fn with_usage(&self, key: KeyRecord) -> Result<KeyRecord, StoreError> {
        let here = self.usage.get(&key.id.to_string())?;
        Ok(KeyRecord {
            last_used_at: key.last_used_at.max(here),
            ..key
        })
    }
}
