//! The replicated records of users, groups, rules and invitations, and the batches that change them.

use std::collections::BTreeSet;

use troupe_policy::ServerDefaults;
use troupe_protocol::access::{
    AccessDefault, AccessRule, Group, RuleApprover, RuleCaller, RuleId, User, UserId,
};
use troupe_store::life_cycle::{Audit, AuditedKind, LifeCycle, PersonalData, Restore};
use troupe_store::{RecordBatch, RecordChange, ReplicatedTree, Store, StoreError};

use super::proofs::{ProofRecord, StatementRecords};
use super::provisioning::ProvisionedTrees;
use super::state::{InvitationRecord, UserDirectory};
use crate::access::AccessError;
use crate::access::token::TokenHash;

/// The trees of this family.
pub(in crate::access) const DIRECTORY_TREES: [&str; 7] = [
    RULES_TREE,
    USERS_TREE,
    USER_NAMES_TREE,
    GROUPS_TREE,
    INVITATIONS_TREE,
    DEFAULT_TREE,
    PROOFS_TREE,
];
pub(in crate::access) const RULES_TREE: &str = "access_rules";
pub(in crate::access) const USERS_TREE: &str = "users";
/// The user that has a name, so that two nodes cannot create users of the same name.
const USER_NAMES_TREE: &str = "user_names";
pub(in crate::access) const GROUPS_TREE: &str = "groups";
const INVITATIONS_TREE: &str = "user_invitations";
const DEFAULT_TREE: &str = "access_default";
/// The record that every release reads. Release 0.6 writes it without the fields that it does not know.
const DEFAULT_KEY: &str = "servers";
/// A copy that keeps these fields. Without it, the cluster has not been migrated.
const COPY_KEY: &str = "whole";
pub(in crate::access) const PROOFS_TREE: &str = "account_proofs";
/// The accounts of removed users. Read from the store, and only for accounts without a user.
const BARRED_TREE: &str = "barred_accounts";
const BARRED_ACCOUNTS_MAX: usize = 100_000;
const SCHEMA: u16 = 1;

const RULES_LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::ErasedByOwner,
    Audit::Changes(&[AuditedKind {
        prefix: "",
        fields: Some(""),
        actions: ["access.add", "access.change", "access.remove"],
    }]),
);
const USERS_LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::ErasedByOwner,
    Audit::Changes(&[AuditedKind {
        prefix: "",
        fields: Some(""),
        actions: ["user.create", "user.change", "user.remove"],
    }]),
);
const USER_NAMES_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::ErasedByOwner, Audit::None);
const GROUPS_LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::Retained,
    Audit::Changes(&[AuditedKind {
        prefix: "",
        fields: Some(""),
        actions: ["group.put", "group.put", "group.remove"],
    }]),
);
/// An invitation that was used must not work again.
const INVITATIONS_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Keep, PersonalData::ErasedByOwner, Audit::None);
const DEFAULT_LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::None,
    Audit::Changes(&[AuditedKind {
        prefix: DEFAULT_KEY,
        fields: Some(""),
        actions: ["access.default", "access.default", "access.default"],
    }]),
);
const PROOFS_LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::ErasedByOwner, Audit::None);
const BARRED_LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::Retained,
    Audit::Changes(&[AuditedKind {
        prefix: "",
        fields: None,
        actions: ["account.bar", "account.bar", "account.admit"],
    }]),
);

/// The two records of the default, in the store or in a backup.
#[derive(Default)]
pub(in crate::access) struct DefaultRecords {
    shared: Option<ServerDefaults>,
    copy: Option<ServerDefaults>,
}

impl DefaultRecords {
    /// By tree and key.
    pub fn places() -> [(String, String); 2] {
        [DEFAULT_KEY, COPY_KEY].map(|key| (DEFAULT_TREE.to_owned(), key.to_owned()))
    }

    /// Ignores other records.
    pub fn take(&mut self, change: &RecordChange) -> Result<(), String> {
        match (change.tree.as_str(), change.key.as_str()) {
            (DEFAULT_TREE, DEFAULT_KEY) => self.shared = change.value()?,
            (DEFAULT_TREE, COPY_KEY) => self.copy = change.value()?,
            _ => {}
        }
        Ok(())
    }

    pub fn is_migrated(&self) -> bool {
        self.copy.is_some()
    }

    pub fn merged(&self) -> ServerDefaults {
        let copy = self.copy.clone().unwrap_or_default();
        let default = AccessDefault {
            admins: copy.default.admins,
            ..self.shared.as_ref().unwrap_or(&copy).default.clone()
        };
        copy.with_default(default)
    }
}

#[derive(Clone)]
pub(in crate::access) struct DirectoryTrees {
    rules: ReplicatedTree<AccessRule>,
    users: ReplicatedTree<User>,
    names: ReplicatedTree<UserId>,
    groups: ReplicatedTree<Group>,
    invitations: ReplicatedTree<InvitationRecord>,
    default: ReplicatedTree<ServerDefaults>,
    store: Store,
    proofs: ReplicatedTree<ProofRecord>,
    barred: ReplicatedTree<UserId>,
    pub provisioned: ProvisionedTrees,
}

impl DirectoryTrees {
    pub fn open(store: &Store) -> Self {
        Self {
            rules: store.replicated(RULES_TREE, SCHEMA, RULES_LIFE_CYCLE),
            users: store.replicated(USERS_TREE, SCHEMA, USERS_LIFE_CYCLE),
            names: store.replicated(USER_NAMES_TREE, SCHEMA, USER_NAMES_LIFE_CYCLE),
            groups: store.replicated(GROUPS_TREE, SCHEMA, GROUPS_LIFE_CYCLE),
            invitations: store.replicated(INVITATIONS_TREE, SCHEMA, INVITATIONS_LIFE_CYCLE),
            default: store.replicated(DEFAULT_TREE, SCHEMA, DEFAULT_LIFE_CYCLE),
            store: store.clone(),
            proofs: store.replicated(PROOFS_TREE, SCHEMA, PROOFS_LIFE_CYCLE),
            barred: store.replicated(BARRED_TREE, SCHEMA, BARRED_LIFE_CYCLE),
            provisioned: ProvisionedTrees::open(store),
        }
    }

    pub fn read(&self) -> Result<UserDirectory, StoreError> {
        let mut directory = UserDirectory::default();
        for record in self.rules.scan_prefix("") {
            let rule = record?.1;
            directory.rules.insert(rule.id, rule);
        }
        for record in self.users.scan_prefix("") {
            directory.take_user(record?.1);
        }
        for record in self.groups.scan_prefix("") {
            let group = record?.1;
            directory.groups.insert(group.name.clone(), group);
        }
        for record in self.invitations.scan_prefix("") {
            let invitation = record?.1;
            directory.invitations.insert(invitation.hash, invitation);
        }
        self.take(DEFAULT_TREE, DEFAULT_KEY, &mut directory)?;
        for record in self.proofs.scan_prefix("") {
            let proof = record?.1;
            directory.proofs.insert(proof.account, proof);
        }
        Ok(directory)
    }

    pub fn all_users(&self) -> impl Iterator<Item = Result<User, StoreError>> + use<> {
        self.users
            .scan_prefix("")
            .map(|record| record.map(|(_, user)| user))
    }

    /// Takes a record that has changed.
    pub fn take(&self, tree: &str, key: &str, directory: &mut UserDirectory) -> Result<(), StoreError> {
        match tree {
            RULES_TREE => match (self.rules.get(key)?, key.parse()) {
                (Some(rule), _) => drop(directory.rules.insert(rule.id, rule)),
                (None, Ok(id)) => drop(directory.rules.remove(&id)),
                (None, Err(_)) => {}
            },
            USERS_TREE => match (self.users.get(key)?, key.parse()) {
                (Some(user), _) => directory.take_user(user),
                (None, Ok(id)) => directory.drop_user(id),
                (None, Err(_)) => {}
            },
            GROUPS_TREE => match self.groups.get(key)? {
                Some(group) => drop(directory.groups.insert(group.name.clone(), group)),
                None => drop(directory.groups.remove(key)),
            },
            INVITATIONS_TREE => match (self.invitations.get(key)?, TokenHash::from_hex(key)) {
                (Some(invitation), _) => drop(directory.invitations.insert(invitation.hash, invitation)),
                (None, Some(hash)) => drop(directory.invitations.remove(&hash)),
                (None, None) => {}
            },
            DEFAULT_TREE => {
                let records = DefaultRecords {
                    copy: self.default.get(COPY_KEY)?,
                    shared: self.default.get(DEFAULT_KEY)?,
                };
                directory.is_default_migrated = records.is_migrated();
                directory.default = records.merged();
            }
            PROOFS_TREE => match (self.proofs.get(key)?, key.parse()) {
                (Some(proof), _) => drop(directory.proofs.insert(proof.account, proof)),
                (None, Ok(id)) => drop(directory.proofs.remove(&id)),
                (None, Err(_)) => {}
            },
            _ => {}
        }
        Ok(())
    }

    /// Creates a user, unless another user has the name or the ID.
    pub fn put_new_user(&self, batch: &mut RecordBatch, user: &User) -> Result<(), StoreError> {
        self.names.guard_into(batch, &user.name, None);
        self.users.guard_into(batch, &user.id.to_string(), None);
        self.names.put_into(batch, &user.name, &user.id)?;
        self.users.put_into(batch, &user.id.to_string(), user)
    }

    /// Stores what follows from a statement about an account, unless another node does so at the same time. `before` is the account's
    /// user until now.
    pub fn put_met(
        &self,
        batch: &mut RecordBatch,
        met: &StatementRecords,
        before: Option<&User>,
    ) -> Result<(), AccessError> {
        match before {
            None => self.put_new_user(batch, &met.user)?,
            Some(before) if *before == met.user => self.require_user(batch, before.id)?,
            Some(_) => self.replace_user(batch, &met.user)?,
        }
        Ok(self.put_proof(batch, &met.proof)?)
    }

    /// Stores a proof, unless another node changes it at the same time.
    pub fn put_proof(&self, batch: &mut RecordBatch, proof: &ProofRecord) -> Result<(), StoreError> {
        let key = proof.account.to_string();
        let known = self.proofs.get_versioned(&key)?;
        self.proofs
            .guard_into(batch, &key, known.map(|known| known.version));
        self.proofs.put_into(batch, &key, proof)
    }

    /// Changes a user unless another node does so at the same time.
    pub fn replace_user(&self, batch: &mut RecordBatch, user: &User) -> Result<(), AccessError> {
        self.require_user(batch, user.id)?;
        Ok(self.users.put_into(batch, &user.id.to_string(), user)?)
    }

    /// Makes a batch fail if a user changes meanwhile.
    pub fn require_user(&self, batch: &mut RecordBatch, id: UserId) -> Result<(), AccessError> {
        let key = id.to_string();
        let known = self.users.get_versioned(&key)?;
        let known = known.ok_or_else(|| AccessError::UserNotFound { name: key.clone() })?;
        self.users.guard_into(batch, &key, Some(known.version));
        Ok(())
    }

    /// All users, and whether each holds its name: a restored backup may bring a second user of the same name.
    pub fn names_held(&self) -> Result<Vec<(User, bool)>, StoreError> {
        let users = self.users.scan_prefix("").map(|record| {
            let user = record?.1;
            let holder = self.names.get(&user.name)?.filter(|holder| *holder != user.id);
            let other = match holder {
                Some(holder) => self.users.get(&holder.to_string())?,
                None => None,
            };
            let holds_name = other.is_none_or(|other| other.name != user.name);
            Ok((user, holds_name))
        });
        users.collect()
    }

    /// Renames a user that does not hold its name.
    pub fn rename_user(&self, batch: &mut RecordBatch, user: &User, name: String) -> Result<(), AccessError> {
        let renamed = User { name, ..user.clone() };
        // A restore may have left the name with a user that is gone.
        let holder = self.names.get_versioned(&renamed.name)?;
        self.names
            .guard_into(batch, &renamed.name, holder.map(|holder| holder.version));
        self.names.put_into(batch, &renamed.name, &renamed.id)?;
        self.replace_user(batch, &renamed)
    }

    /// The records of a user, by tree and key.
    pub fn records_of(user: &User) -> [(String, String); 2] {
        [
            (USERS_TREE.to_owned(), user.id.to_string()),
            (USER_NAMES_TREE.to_owned(), user.name.clone()),
        ]
    }

    pub fn remove_user(&self, batch: &mut RecordBatch, user: &User) {
        self.users.remove_into(batch, &user.id.to_string());
        self.free_name(batch, &user.name);
    }

    pub fn free_name(&self, batch: &mut RecordBatch, name: &str) {
        self.names.remove_into(batch, name);
    }

    pub fn is_barred(&self, account: UserId) -> Result<bool, StoreError> {
        self.barred.contains(&account.to_string())
    }

    pub fn guard_withdrawals(&self, batch: &mut RecordBatch) -> Result<(), StoreError> {
        self.users.guard_all_into(batch)?;
        self.rules.guard_all_into(batch)?;
        self.guard_default(batch)?;
        for user in self.all_users() {
            for account in user?.account_ids() {
                if !self.is_barred(account)? {
                    self.barred.guard_into(batch, &account.to_string(), None);
                }
            }
        }
        self.provisioned.guard_withdrawals(batch)
    }

    /// The records of all barred accounts, by tree and key.
    pub fn barred_records(&self) -> Result<Vec<(String, String)>, StoreError> {
        self.barred
            .keys_with_prefix("")
            .map(|key| Ok((BARRED_TREE.to_owned(), key?)))
            .collect()
    }

    /// Keeps the accounts of a user out after the user's removal.
    pub fn bar_accounts(&self, batch: &mut RecordBatch, user: &User) -> Result<(), AccessError> {
        for account in user.account_ids() {
            if self.barred.len()? >= BARRED_ACCOUNTS_MAX {
                return Err(AccessError::Rule(format!(
                    "the limit of {BARRED_ACCOUNTS_MAX} accounts of removed users is reached; leave the user \
                     deactivated instead"
                )));
            }
            self.barred.put_into(batch, &account.to_string(), &account)?;
        }
        Ok(())
    }

    /// Ends the bar on the accounts of a user whom an administrator makes active.
    pub fn admit_accounts(&self, batch: &mut RecordBatch, user: &User) -> Result<(), StoreError> {
        for account in user.account_ids() {
            if self.is_barred(account)? {
                self.barred.remove_into(batch, &account.to_string());
            }
        }
        Ok(())
    }

    pub fn remove_proof(&self, batch: &mut RecordBatch, account: UserId) {
        self.proofs.remove_into(batch, &account.to_string());
    }

    pub fn put_group(&self, batch: &mut RecordBatch, group: &Group) -> Result<(), StoreError> {
        self.groups.put_into(batch, &group.name, group)
    }

    /// Makes a batch fail unless a group is stored as its writer has seen it.
    pub fn require_group(
        &self,
        batch: &mut RecordBatch,
        name: &str,
        seen: Option<&Group>,
    ) -> Result<(), StoreError> {
        let version = match self.groups.get_versioned(name)? {
            Some(stored) if Some(&stored.value) == seen => Some(stored.version),
            _ => seen.and_then(|seen| self.groups.version_of(name, seen)),
        };
        self.groups.guard_into(batch, name, version);
        Ok(())
    }

    pub fn remove_group(&self, batch: &mut RecordBatch, name: &str) {
        self.groups.remove_into(batch, name);
    }

    pub fn put_rule(&self, batch: &mut RecordBatch, rule: &AccessRule) -> Result<(), StoreError> {
        self.rules.put_into(batch, &rule.id.to_string(), rule)
    }

    pub fn remove_rule(&self, batch: &mut RecordBatch, id: RuleId) {
        self.rules.remove_into(batch, &id.to_string());
    }

    /// Replaces the default, unless another node does so at the same time.
    pub fn put_default(&self, batch: &mut RecordBatch, default: &ServerDefaults) -> Result<(), StoreError> {
        self.guard_default(batch)?;
        self.default.put_into(batch, DEFAULT_KEY, default)?;
        self.default.put_into(batch, COPY_KEY, default)
    }

    fn guard_default(&self, batch: &mut RecordBatch) -> Result<(), StoreError> {
        for key in [DEFAULT_KEY, COPY_KEY] {
            let known = self.default.get_versioned(key)?;
            self.default
                .guard_into(batch, key, known.map(|known| known.version));
        }
        Ok(())
    }

    /// The default of a new cluster. It is no change, so the audit log has no entry.
    pub fn put_first_default(&self, batch: &mut RecordBatch) -> Result<(), StoreError> {
        self.default
            .put_into(batch, COPY_KEY, &AccessDefault::for_admins().into())
    }

    pub fn store(&self) -> &Store {
        &self.store
    }

    pub fn stored_servers(&self) -> Result<BTreeSet<String>, StoreError> {
        troupe_registry::stored_servers(&self.store)
    }

    /// Lets the rules for one caller apply to another instead: a batch for each rule.
    pub fn moved_rules(&self, from: &RuleCaller, to: &RuleCaller) -> Result<Vec<RecordBatch>, StoreError> {
        let mut moved = Vec::new();
        for record in self.rules.scan_versioned("") {
            let (id, mut rule) = record?;
            let definition = &mut rule.value.definition;
            if !definition.named().any(|named| named == from) {
                continue;
            }
            let approvers = definition
                .approvers
                .iter_mut()
                .filter_map(|approver| match approver {
                    RuleApprover::Caller => None,
                    RuleApprover::Other(other) => Some(other),
                });
            let named = definition.callers.iter_mut().chain(approvers);
            for caller in named.filter(|caller| **caller == *from) {
                caller.clone_from(to);
            }
            let mut batch = RecordBatch::default();
            self.rules.guard_into(&mut batch, &id, Some(rule.version));
            self.rules.put_into(&mut batch, &id, &rule.value)?;
            moved.push(batch);
        }
        Ok(moved)
    }

    pub fn put_invitation(
        &self,
        batch: &mut RecordBatch,
        invitation: &InvitationRecord,
    ) -> Result<(), StoreError> {
        self.invitations
            .put_into(batch, &invitation.hash.to_hex(), invitation)
    }

    pub fn remove_invitation(&self, batch: &mut RecordBatch, hash: TokenHash) {
        self.invitations.remove_into(batch, &hash.to_hex());
    }

    /// Removes an invitation, with a batch that fails if the invitation is used meanwhile. Returns whether the invitation exists now.
    pub fn use_up_invitation(&self, batch: &mut RecordBatch, hash: TokenHash) -> Result<bool, StoreError> {
        let key = hash.to_hex();
        let Some(known) = self.invitations.get_versioned(&key)? else {
            return Ok(false);
        };
        self.invitations.guard_into(batch, &key, Some(known.version));
        self.invitations.remove_into(batch, &key);
        Ok(true)
    }
}
