//! Sessions: opening, ending and expiry. Pure.

use troupe_protocol::access::{Principal, UserId};
use troupe_protocol::time::Timestamp;

use super::{AccessState, ExpiredCredentials, FreshUsage, SESSION_WRITE_AFTER_MS, principal_of_user};
use crate::access::AccessError;
use crate::access::session::{SessionOwner, SessionRecord};
use crate::access::token::{Token, TokenHash};
use crate::access::view::AccessView;

impl AccessState {
    /// Adds or replaces a stored session. A session without its key is never shown, and expires.
    pub(in crate::access) fn take_session(&mut self, session: SessionRecord) {
        self.sessions.insert(session.hash, session);
    }

    pub(in crate::access) fn drop_session(&mut self, hash: TokenHash) {
        self.sessions.remove(&hash);
    }

    /// The record of a new session, and the sessions of the same account that end because its role has changed.
    pub(in crate::access) fn new_session(
        &self,
        principal: &Principal,
        token: &Token,
        now: Timestamp,
    ) -> Result<(SessionRecord, Vec<TokenHash>), AccessError> {
        let owner = self.owner_of(principal, now)?;
        let all = self.sessions.values();
        let own = all.filter(|session| session.owner.identity() == owner.identity());
        let (outdated, own): (Vec<_>, Vec<_>) = own.partition(|session| session.owner.is_outdated_by(&owner));
        let all_max = self.directory.capacity.browser_sessions_max;
        // A tenth, so that one owner cannot keep the others from signing in.
        for (whose, count, max) in [
            ("this user or key", own.len(), all_max / 10),
            ("the cluster", self.sessions.len() - outdated.len(), all_max),
        ] {
            if count >= max {
                return Err(AccessError::SessionsFull { whose, max });
            }
        }
        Ok((
            SessionRecord {
                hash: token.hash(),
                owner,
                created_at: now,
                last_seen_at: now,
            },
            outdated.iter().map(|session| session.hash).collect(),
        ))
    }

    /// Removes a session; returns whether the session existed.
    pub(in crate::access) fn close_session(&mut self, token: TokenHash) -> bool {
        self.sessions.remove(&token).is_some()
    }

    /// Takes the times of last use from the view; returns those that should be stored.
    pub(in crate::access) fn take_fresh_usage(&mut self, view: &AccessView) -> FreshUsage {
        let mut fresh = FreshUsage::default();
        for key in self.keys.values_mut() {
            let Some(current) = view.current_key(&key.hash) else {
                continue;
            };
            if current.last_used_at > key.last_used_at
                && let Some(at) = current.last_used_at
            {
                key.last_used_at = Some(at);
                fresh.keys.push((key.id, at));
            }
        }
        for session in self.sessions.values() {
            let Some(current) = view.current_session(&session.hash) else {
                continue;
            };
            if current.last_seen_at.unix_ms() - session.last_seen_at.unix_ms() > SESSION_WRITE_AFTER_MS {
                fresh.sessions.push(current);
            }
        }
        fresh
    }

    /// Expired sessions and login codes. Uses at this node that are not stored yet count.
    pub(in crate::access) fn expired(&self, view: &AccessView, now: Timestamp) -> ExpiredCredentials {
        let is_over = |session: &&SessionRecord| {
            let seen = view.current_session(&session.hash);
            let expired = seen.as_ref().unwrap_or(session).has_expired(now);
            expired || self.principal_of(&session.owner).is_none()
        };
        let sessions = self.sessions.values().filter(is_over);
        let codes = self.login_codes.values().filter(|code| code.has_expired(now));
        ExpiredCredentials {
            sessions: sessions.map(|session| session.hash).collect(),
            codes: codes.map(|code| code.hash).collect(),
        }
    }

    /// The owner of a new session of this principal.
    fn owner_of(&self, principal: &Principal, now: Timestamp) -> Result<SessionOwner, AccessError> {
        if let Some(account) = &principal.account {
            return Ok(SessionOwner::of_account(principal, account, now));
        }
        if let (None, Some(user_id)) = (principal.key_id, principal.user) {
            return Ok(SessionOwner::User { user_id });
        }
        let key_id = self.key_of(principal)?;
        Ok(SessionOwner::Key { key_id })
    }

    /// The principal of a session; `None` if its key is revoked, its user is deactivated, or its account has no role.
    pub(super) fn principal_of(&self, owner: &SessionOwner) -> Option<Principal> {
        match owner {
            SessionOwner::Key { key_id } => self.principal_of_key(self.keys.get(key_id)?),
            SessionOwner::User { user_id } => self.active_user(*user_id).map(principal_of_user),
            SessionOwner::Account { account } => {
                let user = account
                    .account
                    .as_ref()
                    .and_then(|account| UserId::of_account(&account.id));
                let mut principal = account.as_ref().clone();
                let proof = user.and_then(|id| self.directory.proofs.get(&id));
                if let (Some(proof), Some(account)) = (proof, &mut principal.account) {
                    principal.role = principal.role.min(proof.role?);
                    account.groups.clone_from(&proof.groups);
                }
                match user.filter(|id| self.directory.user(*id).is_some()) {
                    Some(id) => self.active_user(id).map(|user| principal.belonging_to(user)),
                    None => Some(principal),
                }
            }
        }
    }
}
