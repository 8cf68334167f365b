//! Keys, login codes and sessions, and which changes are possible. Pure: a change takes effect when the written records are read back.

mod key_record;
mod sessions;

use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use troupe_policy::{PolicyRecords, is_active};
use troupe_protocol::access::{KeyId, NewKey, Principal, Role, User, UserId};
use troupe_protocol::cluster::NodeName;
use troupe_protocol::time::Timestamp;
use ulid::Ulid;

pub(super) use key_record::KeyRecord;

use super::AccessError;
use super::directory::UserDirectory;
use super::first_start::is_of_joined;
use super::grants::GrantIndex;
use super::session::{SessionOwner, SessionRecord};
use super::token::{Token, TokenHash};
use super::view::{AccessView, ShownKey, ShownSession};

/// The most unused login codes. Beyond this, the oldest is removed.
pub const LOGIN_CODES_MAX: usize = 64;
/// How long a login code can be used.
pub const LOGIN_CODE_TTL: Duration = Duration::from_secs(10 * 60);

pub(super) const KEY_NAME_CHARS_MAX: usize = 64;
/// Without the colon, which distinguishes accounts (`oauth:…`) from keys.
const KEY_NAME_MARKS: &str = " ._-@/+'’&,()!#";
/// A session's last use is stored when the stored time is older than this: rarely, because each write involves all nodes.
const SESSION_WRITE_AFTER_MS: i64 = 60 * 60 * 1000;

/// A stored login code.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LoginCodeRecord {
    pub hash: TokenHash,
    pub key_id: KeyId,
    pub created_at: Timestamp,
}

/// A key that may be revoked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Revocation {
    pub key: KeyRecord,
    /// Another administrator key that must still exist, if this is an administrator's.
    pub remaining_admin: Option<KeyId>,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct ExpiredCredentials {
    pub sessions: Vec<TokenHash>,
    pub codes: Vec<TokenHash>,
}

/// Uses of keys and sessions that are not stored yet.
#[derive(Debug, Default)]
pub(super) struct FreshUsage {
    pub keys: Vec<(KeyId, Timestamp)>,
    pub sessions: Vec<SessionRecord>,
}

#[derive(Default)]
pub(super) struct AccessState {
    keys: BTreeMap<KeyId, KeyRecord>,
    sessions: HashMap<TokenHash, SessionRecord>,
    login_codes: HashMap<TokenHash, LoginCodeRecord>,
    directory: UserDirectory,
    pub(super) grants: GrantIndex,
    /// Whether the policy must be published again.
    has_new_policy: bool,
}

impl AccessState {
    /// Adds or replaces a stored key.
    pub(super) fn take_key(&mut self, key: KeyRecord) {
        self.keys.insert(key.id, key);
        self.has_new_policy = true;
    }

    pub(super) fn key(&self, id: KeyId) -> Option<&KeyRecord> {
        self.keys.get(&id)
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &KeyRecord> {
        self.keys.values()
    }

    pub(super) fn key_records(&self) -> Vec<KeyRecord> {
        self.keys.values().cloned().collect()
    }

    pub(super) fn drop_key(&mut self, id: KeyId) {
        self.keys.remove(&id);
        self.has_new_policy = true;
    }

    pub(super) fn directory(&self) -> &UserDirectory {
        &self.directory
    }

    /// For changes of users, groups and rules that were read from the store.
    pub(super) fn directory_mut(&mut self) -> &mut UserDirectory {
        self.has_new_policy = true;
        &mut self.directory
    }

    /// The same for a change on which the policy may not depend.
    pub(super) fn directory_for_proofs(&mut self) -> &mut UserDirectory {
        &mut self.directory
    }

    /// The records for a new policy, if they have changed since the last call.
    pub(super) fn take_policy(&mut self) -> Option<PolicyRecords> {
        if !std::mem::take(&mut self.has_new_policy) {
            return None;
        }
        Some(PolicyRecords {
            rules: self.directory.rules.values().cloned().collect(),
            users: self.directory.users.values().cloned().collect(),
            groups: self.directory.groups.values().cloned().collect(),
            keys: self.keys.values().map(KeyRecord::facts).collect(),
            people: self.directory.people(),
            default: self.directory.default.clone(),
        })
    }

    pub(super) fn key_names(&self) -> HashSet<&str> {
        self.keys.values().map(|key| key.name.as_str()).collect()
    }

    /// The keys, sessions and login codes of a user.
    pub(super) fn dependents(&self, user: UserId) -> (Vec<KeyRecord>, Vec<TokenHash>, Vec<TokenHash>) {
        let keys: Vec<KeyRecord> = self
            .keys
            .values()
            .filter(|key| self.is_of(key, user))
            .cloned()
            .collect();
        let has_key = |id: KeyId| keys.iter().any(|key| key.id == id);
        let is_own = |owner: &SessionOwner| match owner {
            SessionOwner::Key { key_id } => has_key(*key_id),
            SessionOwner::User { user_id } => self.resolved(*user_id) == user,
            SessionOwner::Account { account } => {
                let account = account.account.as_ref();
                let id = account.and_then(|account| UserId::of_account(&account.id));
                id.is_some_and(|id| self.resolved(id) == user)
            }
        };
        let sessions = self.sessions.values().filter(|session| is_own(&session.owner));
        let sessions = sessions.map(|session| session.hash).collect();
        let codes = self.login_codes.values().filter(|code| has_key(code.key_id));
        let codes = codes.map(|code| code.hash).collect();
        (keys, sessions, codes)
    }

    /// The keys without an owner that depend on this user.
    pub(super) fn sponsored_by(&self, user: UserId) -> impl Iterator<Item = &KeyRecord> {
        let keys = self.keys.values();
        keys.filter(move |key| key.sponsor.is_some_and(|id| self.resolved(id) == user))
    }

    /// Another administrator key that never expires, if the user has such a key.
    pub(super) fn admin_without(&self, user: UserId) -> Result<Option<KeyId>, AccessError> {
        let admins = || self.keys.values().filter(|key| self.is_lasting_admin(key));
        let Some(own) = admins().find(|key| self.is_of(key, user)) else {
            return Ok(None);
        };
        let another = admins().find(|key| !self.is_of(key, user));
        another
            .map(|key| Some(key.id))
            .ok_or(AccessError::LastAdmin { id: own.id })
    }

    /// Whether this is an active administrator key that never expires, and whose role no authorization server or end date can take.
    pub(super) fn is_lasting_admin(&self, key: &KeyRecord) -> bool {
        let user = key.user.or(key.sponsor).and_then(|id| self.directory.user(id));
        let can_end =
            user.is_some_and(|user| user.expires_at.is_some() || self.directory.standing(user).is_some());
        let principal = if !can_end {
            self.principal_of_key(key)
        } else {
            None
        };
        key.expires_at.is_none() && principal.is_some_and(|principal| principal.role == Role::Admin)
    }

    /// The principal of a key; `None` if the owner is deactivated.
    pub(super) fn principal_of_key(&self, key: &KeyRecord) -> Option<Principal> {
        let principal = key.principal();
        let Some(id) = key.user.or(key.sponsor) else {
            return Some(principal);
        };
        let user = self.active_user(id)?;
        let role = principal.role.min(user.role);
        let principal = Principal { role, ..principal };
        Some(match key.user {
            Some(_) => principal.belonging_to(user),
            None => principal,
        })
    }

    /// The sponsor of a new key. Without one, an administrator could keep a role that the authorization server has taken.
    pub(super) fn sponsor_of(&self, key: &KeyRecord, by: &Principal) -> Option<UserId> {
        let creator = by.user.or_else(|| self.keys.get(&by.key_id?)?.sponsor)?;
        let creator = self.directory.user(creator)?;
        let has_account = self.directory.proofs_of(creator).next().is_some();
        (has_account && key.user.is_none() && key.role > Role::User).then_some(creator.id)
    }

    fn active_user(&self, id: UserId) -> Option<&User> {
        self.directory.user(id).filter(|user| is_active(user))
    }

    /// The user to which this one was linked, or itself.
    pub(super) fn resolved(&self, id: UserId) -> UserId {
        self.directory.user(id).map_or(id, |user| user.id)
    }

    pub(super) fn is_of(&self, key: &KeyRecord, user: UserId) -> bool {
        key.user.is_some_and(|id| self.resolved(id) == user)
    }

    /// Adds or replaces a stored login code.
    pub(super) fn take_code(&mut self, code: LoginCodeRecord) {
        self.login_codes.insert(code.hash, code);
    }

    pub(super) fn drop_code(&mut self, hash: TokenHash) {
        self.login_codes.remove(&hash);
    }

    pub(super) fn is_name_of_foreign_key(&self, name: &str, user: &str) -> bool {
        let is_own = |id| self.directory.user(id).is_some_and(|owner| owner.name == user);
        let mut keys = self.keys.values();
        keys.any(|key| key.name == name && !key.user.is_some_and(is_own))
    }

    /// The record of a new key.
    pub(super) fn new_key(
        &self,
        new: &NewKey,
        by: &str,
        token: &Token,
        now: Timestamp,
    ) -> Result<KeyRecord, AccessError> {
        check_name(&new.name)?;
        new.client.check().map_err(AccessError::Rule)?;
        let has_owner = new.user.is_some() || new.for_caller;
        if new.scope.has_one_purpose() && (new.role != Role::User || has_owner || new.scope.mixes_purposes())
        {
            let reason =
                "a key for SCIM or for deploys must have the role `user`, no owner and no other restriction";
            return Err(AccessError::Rule(reason.to_owned()));
        }
        if new.role == Role::Admin && !new.scope.is_everything() {
            return Err(AccessError::ScopedAdmin);
        }
        if self.keys.values().any(|key| key.name == new.name) {
            return Err(AccessError::Exists {
                name: new.name.clone(),
            });
        }
        let max = self.directory.capacity.keys_max;
        if self.keys.len() >= max {
            return Err(AccessError::Full {
                entries: "keys",
                command: "key revoke KEY",
                max,
            });
        }
        let user = new.user.as_ref().map(|name| self.directory.user_named(name));
        let user = user.transpose()?.map(|user| user.id);
        Ok(KeyRecord {
            id: KeyId::from_ulid(Ulid::generate()),
            name: new.name.clone(),
            role: new.role,
            tools: new.tools,
            client: new.client.clone(),
            acts_for: None,
            hash: token.hash(),
            hint: token.hint(),
            created_at: now,
            created_by: by.to_owned(),
            user,
            sponsor: None,
            origin: None,
            is_self_made: false,
            scope: new.scope.clone(),
            expires_at: new.expires_at,
            old_secret: None,
            grant: None,
            consent: None,
            sees_claims: false,
            last_used_at: None,
        })
    }

    /// The keys that were made for the node with this name when it joined.
    pub(super) fn keys_of_node(&self, node: &NodeName) -> Vec<KeyId> {
        let of_node = self.keys.values().filter(|key| is_of_joined(key, node));
        of_node.map(|key| key.id).collect()
    }

    /// Refuses to revoke the last administrator key.
    pub(super) fn revocation(&self, id: KeyId) -> Result<Revocation, AccessError> {
        let key = self.keys.get(&id).ok_or(AccessError::NotFound { id })?;
        let is_another_admin = |other: &&KeyRecord| other.id != id && self.is_lasting_admin(other);
        let remaining_admin = match key.role {
            Role::Admin if self.is_lasting_admin(key) => {
                let another = self.keys.values().find(is_another_admin);
                Some(another.ok_or(AccessError::LastAdmin { id })?.id)
            }
            _ => None,
        };
        Ok(Revocation {
            key: key.clone(),
            remaining_admin,
        })
    }

    /// The sessions and login codes of a key.
    pub(super) fn sign_ins_of(&self, id: KeyId) -> (Vec<TokenHash>, Vec<TokenHash>) {
        let sessions = self.sessions.values().filter(|session| session.owner.is_key(id));
        let codes = self.login_codes.values().filter(|code| code.key_id == id);
        (
            sessions.map(|session| session.hash).collect(),
            codes.map(|code| code.hash).collect(),
        )
    }

    /// The record of a new login code, and the codes that are removed to make room.
    pub(super) fn new_login_code(
        &self,
        principal: &Principal,
        token: &Token,
        now: Timestamp,
    ) -> Result<(LoginCodeRecord, Vec<TokenHash>), AccessError> {
        let key_id = self.key_of(principal)?;
        let mut oldest_first: Vec<&LoginCodeRecord> = self.login_codes.values().collect();
        oldest_first.sort_by_key(|code| (code.created_at, code.hash));
        let too_many = (oldest_first.len() + 1).saturating_sub(LOGIN_CODES_MAX);
        let code = LoginCodeRecord {
            hash: token.hash(),
            key_id,
            created_at: now,
        };
        let evicted = oldest_first.iter().take(too_many).map(|code| code.hash);
        Ok((code, evicted.collect()))
    }

    /// The principal that a login code signs in.
    pub(super) fn redeem(&self, code: TokenHash, now: Timestamp) -> Result<Principal, AccessError> {
        let known = self
            .login_codes
            .get(&code)
            .filter(|known| known.hash.matches(&code));
        if let Some(code) = known {
            let key = (!code.has_expired(now))
                .then(|| self.keys.get(&code.key_id))
                .flatten();
            let is_valid = |key: &&KeyRecord| key.end_of_sign_in(code.created_at).is_none_or(|end| now < end);
            return key
                .filter(is_valid)
                .and_then(|key| self.principal_of_key(key))
                .ok_or(AccessError::LoginCode);
        }
        let invited = self
            .directory
            .invited(&code, now)
            .and_then(|user| self.active_user(user.id));
        let invited = invited.map(principal_of_user);
        invited.ok_or(AccessError::LoginCode)
    }

    /// The next view.
    pub(super) fn view(&self, before: &AccessView) -> AccessView {
        let keys = self.keys.values().map(|record| ShownKey {
            record,
            principal: self.principal_of_key(record),
            user: record
                .user
                .and_then(|id| Some(self.directory.user(id)?.name.clone())),
        });
        let sessions = self.sessions.values().filter_map(|record| {
            let key = match record.owner {
                SessionOwner::Key { key_id } => self.keys.get(&key_id),
                _ => None,
            };
            Some(ShownSession {
                record,
                principal: self.principal_of(&record.owner)?,
                ends_at: key.and_then(|key| key.end_of_sign_in(record.created_at)),
            })
        });
        let view = AccessView::next(before, keys, sessions, &self.directory);
        view.tokens.store(self.grants.index());
        view
    }

    pub(super) fn keys_len(&self) -> usize {
        self.keys.len()
    }

    pub(super) fn sessions_len(&self) -> usize {
        self.sessions.len()
    }

    pub(super) fn login_codes_len(&self) -> usize {
        self.login_codes.len()
    }

    /// The key of a principal that signs in or creates a key. A grant does neither.
    pub(super) fn key_of(&self, principal: &Principal) -> Result<KeyId, AccessError> {
        let id = principal.key_id.ok_or_else(|| AccessError::NoKey {
            name: principal.name.clone(),
        })?;
        let key = self.keys.get(&id).ok_or(AccessError::NotFound { id })?;
        match key.grant {
            Some(_) => Err(AccessError::OfClient {
                name: key.name.clone(),
            }),
            None => Ok(id),
        }
    }
}

fn principal_of_user(user: &User) -> Principal {
    Principal::of_user(user.name.clone(), user.role, user.id).belonging_to(user)
}

impl LoginCodeRecord {
    fn has_expired(&self, now: Timestamp) -> bool {
        let ttl_ms = i64::try_from(LOGIN_CODE_TTL.as_millis()).unwrap_or(i64::MAX);
        now.unix_ms() - self.created_at.unix_ms() >= ttl_ms
    }
}

pub(super) fn check_name(name: &str) -> Result<(), AccessError> {
    let allowed = |c: char| c.is_alphanumeric() || KEY_NAME_MARKS.contains(c);
    let reserved = [Principal::anonymous().name, Principal::node().name]
        .iter()
        .any(|reserved| reserved == name);
    let chars = name.chars().count();
    if (1..=KEY_NAME_CHARS_MAX).contains(&chars)
        && name.chars().all(allowed)
        && name.trim() == name
        && !reserved
    {
        return Ok(());
    }
    Err(AccessError::Name {
        name: name.chars().take(KEY_NAME_CHARS_MAX).collect(),
    })
}

#[cfg(test)]
mod tests;
