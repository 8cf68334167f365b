//! Creating, rotating, taking over and revoking API keys.

use std::collections::HashSet;
use std::time::Duration;

use secrecy::SecretString;
use troupe_protocol::access::{KeyId, KeyInfo, KeyRevocation, NewKey, Principal, Role};
use troupe_protocol::cluster::NodeName;
use troupe_runtime::clock;
use troupe_store::RecordBatch;

use super::descendants::DescendantsQuery;
use super::own_keys::KeyKind;
use super::state::KeyRecord;
use super::token::{Token, TokenKind};
use super::{AccessActor, AccessError};

const REVOCATION_ROUNDS_MAX: usize = 20;

impl AccessActor {
    pub(super) async fn create_key(
        &mut self,
        new: NewKey,
        by: Principal,
    ) -> Result<(KeyInfo, SecretString), AccessError> {
        let token = Token::generate(TokenKind::Key)?;
        let info = self
            .change(|access, batch| {
                let key = access.key_made_by(&new, KeyKind::Plain, &by, &token)?;
                access.put_new_key(batch, &key)
            })
            .await?;
        Ok((info, token.into_secret()))
    }

    /// The record of a new key, if the principal may create it.
    pub(super) fn key_made_by(
        &self,
        new: &NewKey,
        kind: KeyKind,
        by: &Principal,
        token: &Token,
    ) -> Result<KeyRecord, AccessError> {
        let mut new = if by.may(Role::Admin) {
            new.clone()
        } else {
            self.state.own_key(new, kind, by, &self.policy.load())?
        };
        if new.for_caller && new.user.is_none() {
            let user = by.user.and_then(|id| self.state.directory().user(id));
            new.user = user.map(|user| user.name.clone());
        }
        // Rules and limits name keys, so names are unique. A user cannot know which ones the others have taken.
        if !by.may(Role::Admin)
            && let Some(user) = &new.user
            && self.state.is_name_of_foreign_key(&new.name, user)
        {
            new.name = format!("{} ({user})", new.name);
        }
        let mut key = self.state.new_key(&new, &by.name, token, clock::now())?;
        if new.for_caller && key.user.is_none() {
            key.acts_for = Some(by.acts_for.unwrap_or(self.state.key_of(by)?));
        }
        key.is_self_made = !by.may(Role::Admin);
        let creator = by.key_id.and_then(|id| self.state.key(id));
        key.sees_claims =
            key.user.is_some() && (!key.is_self_made || creator.is_none_or(|creator| creator.sees_claims));
        key.sponsor = self.state.sponsor_of(&key, by);
        key.origin = Some(self.state.origin_of_key_by(by));
        Ok(key)
    }

    pub(super) fn put_new_key(
        &self,
        batch: &mut RecordBatch,
        key: &KeyRecord,
    ) -> Result<KeyInfo, AccessError> {
        if let Some(user) = key.user {
            self.trees.directory.require_user(batch, user)?;
        }
        // A key must not outlive a revocation of its parent that could not see it yet.
        if let Some(parent) = key.parent() {
            self.trees.keep_key(batch, parent)?;
        }
        self.trees.put_key(batch, key)?;
        let owner = key.user.and_then(|id| self.state.directory().user(id));
        Ok(key.info(owner.map(|user| user.name.clone())))
    }

    pub(super) async fn rotate_key(
        &mut self,
        id: KeyId,
        overlap: Duration,
    ) -> Result<(KeyInfo, SecretString), AccessError> {
        let token = Token::generate(TokenKind::Key)?;
        let info = self
            .change(|access, batch| {
                let key = access.trees.read_key(batch, id)?;
                let key = key.ok_or(AccessError::NotFound { id })?;
                if key.grant.is_some() {
                    return Err(AccessError::OfClient { name: key.name });
                }
                if key.has_expired(clock::now()) {
                    return Err(AccessError::Expired { name: key.name });
                }
                let rotated = key.rotated(&token, overlap, clock::now());
                access.trees.replace_key(batch, &rotated)?;
                if overlap.is_zero() {
                    let (sessions, codes) = access.state.sign_ins_of(id);
                    for hash in sessions {
                        access.trees.remove_session(batch, hash);
                    }
                    for hash in codes {
                        access.trees.remove_code(batch, hash);
                    }
                }
                let owner = rotated.user.and_then(|user| access.state.directory().user(user));
                Ok(rotated.info(owner.map(|user| user.name.clone())))
            })
            .await?;
        Ok((info, token.into_secret()))
    }

    pub(super) async fn take_over_key(&mut self, id: KeyId, by: &Principal) -> Result<KeyInfo, AccessError> {
        self.change(|access, batch| {
            let mut key = access
                .trees
                .read_key(batch, id)?
                .ok_or(AccessError::NotFound { id })?;
            if key.sponsor.is_none() {
                return Err(AccessError::Rule(format!(
                    "the key `{}` does not depend on its creator, so it cannot be taken over",
                    key.name
                )));
            }
            key.sponsor = access.state.sponsor_of(&key, by);
            if by.key_id != Some(id) {
                key.origin = Some(access.state.origin_of_key_by(by));
            }
            access.trees.replace_key(batch, &key)?;
            Ok(key.info(None))
        })
        .await
    }

    /// Removes the key with its sessions, login codes and grants in one write.
    pub(super) async fn revoke_key(&mut self, id: KeyId) -> Result<KeyInfo, AccessError> {
        self.change(|access, batch| {
            let revocation = access.state.revocation(id)?;
            if let Some(remaining) = revocation.remaining_admin {
                access.trees.keep_key(batch, remaining)?;
            }
            access.remove_key_with_sign_ins(batch, &revocation.key);
            Ok(revocation.key.info(None))
        })
        .await
    }

    /// Removes the key with [its own descendants](super::state::AccessState::own_descendants), and returns those.
    pub(super) async fn revoke_with_own_descendants(
        &mut self,
        id: KeyId,
        in_use: Option<KeyId>,
    ) -> Result<Vec<KeyInfo>, AccessError> {
        let first = self.change(|access, batch| {
            let key = access.state.revocation(id)?.key;
            access.remove_key_with_sign_ins(batch, &key);
            let own = access.remove_own_descendants(batch, &key, in_use)?;
            Ok((key, own))
        });
        let (key, mut revoked) = first.await?;
        // Another node may have created a descendant just before that write.
        for _ in 0..REVOCATION_ROUNDS_MAX {
            if self.state.own_descendants(&key, in_use, clock::now()).is_empty() {
                return Ok(revoked);
            }
            let round = self.change(|access, batch| access.remove_own_descendants(batch, &key, in_use));
            revoked.extend(round.await?);
        }
        Err(AccessError::TooMany(format!(
            "the key is revoked, but its descendants create keys as fast as they are revoked; run `troupe key revoke {id} --descendants`"
        )))
    }

    fn remove_own_descendants(
        &self,
        batch: &mut RecordBatch,
        ancestor: &KeyRecord,
        in_use: Option<KeyId>,
    ) -> Result<Vec<KeyInfo>, AccessError> {
        let own = self.state.own_descendants(ancestor, in_use, clock::now());
        for key in &own {
            self.remove_key_with_sign_ins(batch, key);
        }
        let ending = || own.iter().copied().chain([ancestor]);
        if ending().any(|key| self.state.is_lasting_admin(key))
            && let Some(remaining) = self
                .state
                .lasting_admin_besides(&ending().map(|key| key.id).collect())
        {
            self.trees.keep_key(batch, remaining)?;
        }
        Ok(own.iter().map(|key| self.state.key_info(key)).collect())
    }

    fn remove_key_with_sign_ins(&self, batch: &mut RecordBatch, key: &KeyRecord) {
        self.trees.remove_key(batch, key);
        for other in self.state.keys() {
            if other.grant.is_some() && other.acts_for == Some(key.id) {
                self.trees.remove_key(batch, other);
            }
        }
        let (sessions, codes) = self.state.sign_ins_of(key.id);
        for hash in sessions {
            self.trees.remove_session(batch, hash);
        }
        for hash in codes {
            self.trees.remove_code(batch, hash);
        }
    }

    /// Repeats until no descendant is left, because one of them may create another at the same time.
    pub(super) async fn revoke_descendants(
        &mut self,
        query: &DescendantsQuery,
    ) -> Result<KeyRevocation, AccessError> {
        self.trees.linearize_for_write().await?;
        let mut revoked = Vec::new();
        for _ in 0..REVOCATION_ROUNDS_MAX {
            let round = self.change(|access, batch| {
                let plan = access.state.plan_revocation(query, clock::now());
                let ending: HashSet<KeyId> = plan.revoked.iter().map(|key| key.id).collect();
                for key in ending.iter().filter_map(|id| access.state.key(*id)) {
                    access.remove_key_with_sign_ins(batch, key);
                }
                if !ending.is_empty()
                    && let Some(remaining) = access.state.lasting_admin_besides(&ending)
                {
                    access.trees.keep_key(batch, remaining)?;
                }
                Ok(plan)
            });
            let round = round.await?;
            if round.revoked.is_empty() {
                return Ok(KeyRevocation { revoked, ..round });
            }
            revoked.extend(round.revoked);
        }
        Err(AccessError::TooMany(
            "the descendants create keys as fast as they are revoked; repeat the request".to_owned(),
        ))
    }

    pub(super) async fn revoke_keys_of_node(&mut self, node: &NodeName) -> Result<Vec<KeyInfo>, AccessError> {
        // The node may have created a key a moment ago. If it was the leader, it is handing over right now.
        self.trees.linearize_for_write().await?;
        self.catch_up().await?;
        let mut revoked = Vec::new();
        for id in self.state.keys_of_node(node) {
            match self.revoke_key(id).await {
                Ok(key) => revoked.push(key),
                Err(AccessError::NotFound { .. }) => {} // revoked meanwhile
                Err(error @ AccessError::LastAdmin { .. }) => {
                    tracing::warn!(%node, %error, "cannot delete the key of a removed node");
                }
                Err(error) => return Err(error),
            }
        }
        Ok(revoked)
    }
}
