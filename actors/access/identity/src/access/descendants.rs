//! Which keys were created with a key or by a user, also through keys that are revoked since. Pure.
//!
//! A revoked key leaves no record, so each key stores its whole ancestry. Keys from before release 0.6 have only the name of their
//! creator, which another key or user may have had: what follows from a name is a guess, and is never revoked.

use std::collections::{BTreeMap, HashSet};

use serde::{Deserialize, Serialize};
use troupe_protocol::access::{
    KeptKey, KeptKeyReason, KeyId, KeyInfo, KeyRevocation, Principal, Role, UserId,
};
use troupe_protocol::time::Timestamp;

use super::state::{AccessState, KeyRecord};

/// The most revoked ancestors that a key names. A program that creates its successor every day forgets those in the middle.
const REVOKED_ANCESTORS_MAX: usize = 64;

/// The credentials from which a key descends.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct KeyOrigin {
    /// The oldest first; the last one has created the key.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    keys: Vec<KeyId>,
    /// The users who have created the key or one of those.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    users: Vec<UserId>,
}

/// The key or user whose descendants are meant. It need not exist any more.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyAncestor {
    Key(KeyId),
    User(UserId),
}

/// Which keys to revoke.
#[derive(Debug, Clone)]
pub struct DescendantsQuery {
    pub ancestor: KeyAncestor,
    /// The name of a revoked ancestor, for guesses.
    pub former_name: Option<String>,
    pub since: Option<Timestamp>,
    /// Who is no administrator reaches only the keys of the own user.
    pub by: Principal,
}

/// Whether a key is known to descend from the ancestor.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum KeyDescent {
    Recorded,
    Guessed,
}

impl KeyRecord {
    /// The key with which this one was created, as far as that is recorded.
    pub(super) fn parent(&self) -> Option<KeyId> {
        self.known_origin().keys.last().copied()
    }

    /// The users from whom the key is recorded to descend, apart from its owner.
    pub(super) fn other_creators(&self) -> Vec<UserId> {
        let mut users = self.known_origin().users;
        users.retain(|id| Some(*id) != self.user);
        users
    }

    /// Earlier releases have recorded parts of the origin for other purposes.
    fn known_origin(&self) -> KeyOrigin {
        self.origin.clone().unwrap_or_else(|| {
            let consenting = self.consent.as_ref().and_then(|consent| consent.key);
            KeyOrigin {
                keys: self.acts_for.into_iter().chain(consenting).collect(),
                users: Vec::from_iter(self.sponsor),
            }
        })
    }
}

impl AccessState {
    /// The origin of a key that this principal creates.
    pub(super) fn origin_of_key_by(&self, by: &Principal) -> KeyOrigin {
        let parent = by.key_id.and_then(|id| self.key(id));
        let mut origin = parent.map(KeyRecord::known_origin).unwrap_or_default();
        origin.keys.extend(by.key_id);
        if let Some(user) = by.user.filter(|user| !origin.users.contains(user)) {
            origin.users.push(user);
        }
        let mut revoked = origin.keys.clone();
        revoked.retain(|id| self.key(*id).is_none());
        let excess = revoked.len().saturating_sub(REVOKED_ANCESTORS_MAX);
        let forgotten: Vec<KeyId> = revoked
            .into_iter()
            .skip(REVOKED_ANCESTORS_MAX / 2)
            .take(excess)
            .collect();
        origin.keys.retain(|id| !forgotten.contains(id));
        origin
    }

    /// The keys that a revocation ends, and the descendants that it leaves.
    pub(super) fn plan_revocation(&self, query: &DescendantsQuery, now: Timestamp) -> KeyRevocation {
        let mut found = self.descendants(query);
        found.retain(|id, _| self.key(*id).is_some_and(|key| !key.has_expired(now)));
        match query.ancestor {
            KeyAncestor::Key(id) => drop(found.insert(id, KeyDescent::Recorded)),
            KeyAncestor::User(user) => {
                found.retain(|id, _| self.key(*id).is_some_and(|key| !self.is_of(key, user)))
            }
        }
        let mut revoked = Vec::new();
        let mut kept = Vec::new();
        for (id, descent) in found {
            let Some(key) = self.key(id).filter(|key| self.may_revoke(&query.by, key)) else {
                continue;
            };
            if query.ancestor == KeyAncestor::Key(id) {
                revoked.push(key);
            } else if descent == KeyDescent::Guessed {
                kept.push((key, KeptKeyReason::Guessed));
            } else if query.by.key_id == Some(id) {
                kept.push((key, KeptKeyReason::InUse));
            } else if query.since.is_some_and(|since| key.created_at < since) {
                kept.push((key, KeptKeyReason::Earlier));
            } else {
                revoked.push(key);
            }
        }
        let ending: HashSet<KeyId> = revoked.iter().map(|key| key.id).collect();
        // The oldest, because a thief's keys are younger than the stolen one.
        if self.lasting_admin_besides(&ending).is_none()
            && let Some(position) = revoked.iter().position(|key| self.is_lasting_admin(key))
        {
            kept.push((revoked.remove(position), KeptKeyReason::LastAdministrator));
        }
        // A client that shares the data of a key ends with that key in any case.
        let ending: HashSet<KeyId> = revoked.iter().map(|key| key.id).collect();
        let dependent = kept.extract_if(.., |(key, _)| {
            key.grant.is_some() && key.acts_for.is_some_and(|id| ending.contains(&id))
        });
        revoked.extend(dependent.map(|(key, _)| key));
        revoked.sort_by_key(|key| key.id);
        kept.sort_by_key(|(key, _)| key.id);
        let kept = kept.into_iter().map(|(key, reason)| KeptKey {
            key: self.key_info(key),
            reason,
        });
        KeyRevocation {
            revoked: revoked.into_iter().map(|key| self.key_info(key)).collect(),
            kept: kept.collect(),
            own: Vec::new(),
        }
    }

    /// The plan, and the descendants that a plain revocation of the key would end.
    pub(super) fn preview_revocation(&self, query: &DescendantsQuery, now: Timestamp) -> KeyRevocation {
        let key = match query.ancestor {
            KeyAncestor::Key(id) => self.key(id).filter(|key| self.may_revoke(&query.by, key)),
            KeyAncestor::User(_) => None,
        };
        let own = key.map(|key| self.own_descendants(key, query.by.key_id, now));
        KeyRevocation {
            own: own.into_iter().flatten().map(|key| self.key_info(key)).collect(),
            ..self.plan_revocation(query, now)
        }
    }

    /// The descendants that end with a key: those of its user or, without a user, those that share its data. The oldest first.
    ///
    /// Whoever revokes a key with its successor trusts the successor, so the key `in_use` stays with what it has created. So does
    /// the last administrator key.
    pub(super) fn own_descendants(
        &self,
        ancestor: &KeyRecord,
        in_use: Option<KeyId>,
        now: Timestamp,
    ) -> Vec<&KeyRecord> {
        let is_own = |key: &KeyRecord| match ancestor.user {
            Some(user) => self.is_of(key, self.resolved(user)),
            None => key.acts_for == Some(ancestor.acts_for.unwrap_or(ancestor.id)),
        };
        let is_trusted = |key: &KeyRecord| {
            let mut origin = key.known_origin().keys;
            origin.push(key.id);
            let mut later = origin.into_iter().skip_while(|id| *id != ancestor.id).skip(1);
            later.any(|id| Some(id) == in_use)
        };
        let descends = |key: &KeyRecord| key.known_origin().keys.contains(&ancestor.id);
        let mut own: Vec<&KeyRecord> = self
            .keys()
            .filter(|key| is_own(key) && descends(key) && !is_trusted(key) && !key.has_expired(now))
            .collect();
        own.sort_by_key(|key| key.id);
        let ending = own.iter().map(|key| key.id).chain([ancestor.id]).collect();
        if self.lasting_admin_besides(&ending).is_none()
            && let Some(position) = own.iter().position(|key| self.is_lasting_admin(key))
        {
            own.remove(position);
        }
        own
    }

    /// An administrator key that never expires, and is not among these.
    pub(super) fn lasting_admin_besides(&self, ending: &HashSet<KeyId>) -> Option<KeyId> {
        let mut others = self.keys().filter(|key| !ending.contains(&key.id));
        others.find(|key| self.is_lasting_admin(key)).map(|key| key.id)
    }

    pub(super) fn key_info(&self, key: &KeyRecord) -> KeyInfo {
        let user = key.user.and_then(|id| self.directory().user(id));
        KeyInfo {
            is_user_deactivated: self.principal_of_key(key).is_none(),
            ..key.info(user.map(|user| user.name.clone()))
        }
    }

    fn may_revoke(&self, by: &Principal, key: &KeyRecord) -> bool {
        let is_own = !by.is_restricted && by.user.is_some_and(|user| self.is_of(key, user));
        by.may(Role::Admin) || is_own || by.key_id == Some(key.id)
    }

    fn descendants(&self, query: &DescendantsQuery) -> BTreeMap<KeyId, KeyDescent> {
        let mut ancestors = BTreeMap::new();
        let mut names: HashSet<String> = query.former_name.iter().cloned().collect();
        let mut user = None;
        // Names are used again, but a key is not older than its ancestor.
        let mut born_ms = 0;
        match query.ancestor {
            KeyAncestor::Key(id) => {
                ancestors.insert(id, KeyDescent::Recorded);
                born_ms = id.as_ulid().timestamp_ms();
            }
            KeyAncestor::User(id) => {
                user = Some(id);
                let own = self.keys().filter(|key| self.is_of(key, id));
                ancestors.extend(own.map(|key| (key.id, KeyDescent::Recorded)));
                if let Some(user) = self.directory().user(id) {
                    let accounts = user
                        .accounts
                        .iter()
                        .map(|account| &account.name)
                        .chain([&user.name]);
                    names.extend(accounts.map(|name| format!("oauth:{name}")));
                    names.insert(user.name.clone());
                }
            }
        }
        names.extend(
            ancestors
                .keys()
                .filter_map(|id| Some(self.key(*id)?.name.clone())),
        );
        // Keys come in the order of their creation, so a further round is needed only where clocks differ.
        loop {
            let before = ancestors.clone();
            for key in self.keys() {
                let known = ancestors.get(&key.id).copied();
                let origin = key.known_origin();
                let through = |descent| origin.keys.iter().any(|id| ancestors.get(id) == Some(&descent));
                let is_of_user = origin.users.iter().any(|id| Some(self.resolved(*id)) == user);
                let is_named = key.origin.is_none()
                    && names.contains(&key.created_by)
                    && key.id.as_ulid().timestamp_ms() >= born_ms;
                if known == Some(KeyDescent::Recorded) || is_of_user || through(KeyDescent::Recorded) {
                    ancestors.insert(key.id, KeyDescent::Recorded);
                } else if known.is_some() || is_named || through(KeyDescent::Guessed) {
                    ancestors.insert(key.id, KeyDescent::Guessed);
                } else {
                    continue;
                }
                names.insert(key.name.clone());
            }
            if ancestors == before {
                return ancestors;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_protocol::access::NewKey;

    use super::super::token::{Token, TokenKind};
    use super::*;

    fn at(ms: i64) -> Timestamp {
        Timestamp::from_unix_ms(ms)
    }

    /// Adds an administrator key. Without `is_recorded`, it is like one of an earlier release.
    fn add(state: &mut AccessState, name: &str, by: &Principal, is_recorded: bool) -> Principal {
        let token = Token::generate(TokenKind::Key).unwrap();
        let created_at = at(state.keys_len() as i64);
        let mut key = state
            .new_key(&NewKey::new(name, Role::Admin), &by.name, &token, created_at)
            .unwrap();
        key.origin = is_recorded.then(|| state.origin_of_key_by(by));
        // IDs of the same millisecond have no order.
        key.id = KeyId::from_ulid(ulid::Ulid::from_parts(
            created_at.unix_ms() as u64,
            key.id.as_ulid().random(),
        ));
        let principal = key.principal();
        state.take_key(key);
        principal
    }

    fn plan(state: &AccessState, ancestor: &Principal, since: Option<Timestamp>) -> String {
        let query = DescendantsQuery {
            ancestor: KeyAncestor::Key(ancestor.key_id.unwrap()),
            former_name: None,
            since,
            by: Principal::node(),
        };
        let plan = state.plan_revocation(&query, at(1_000));
        let revoked = plan.revoked.iter().map(|key| key.name.clone());
        let kept = plan
            .kept
            .iter()
            .map(|kept| format!("{}:{:?}", kept.key.name, kept.reason));
        revoked.chain(kept).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn descendants_are_found_through_revoked_keys_and_guesses_are_kept() {
        let mut state = AccessState::default();
        let first = add(&mut state, "first", &Principal::node(), false);
        let stolen = add(&mut state, "stolen", &first, false);
        let old = add(&mut state, "old", &stolen, false);
        add(&mut state, "of-old", &old, true);
        let child = add(&mut state, "child", &stolen, true);
        add(&mut state, "early", &child, true);
        add(&mut state, "late", &child, true);
        state.drop_key(child.key_id.unwrap());
        assert_eq!(
            plan(&state, &stolen, None),
            "stolen early late old:Guessed of-old:Guessed"
        );
        assert_eq!(
            plan(&state, &stolen, Some(at(6))),
            "stolen late old:Guessed of-old:Guessed early:Earlier"
        );
        assert_eq!(plan(&state, &child, None), "early late");
    }

    #[test]
    fn the_last_administrator_key_stays() {
        let mut state = AccessState::default();
        let first = add(&mut state, "first", &Principal::node(), false);
        add(&mut state, "second", &first, true);
        assert_eq!(plan(&state, &first, None), "second first:LastAdministrator");
    }

    #[test]
    fn a_long_chain_keeps_its_beginning_and_its_living_keys() {
        let mut state = AccessState::default();
        add(&mut state, "other", &Principal::node(), false);
        let mut chain = vec![add(&mut state, "0", &Principal::node(), true)];
        for number in 1..300 {
            let parent = chain[number - 1].clone();
            chain.push(add(&mut state, &number.to_string(), &parent, true));
            if number != 151 {
                state.drop_key(parent.key_id.unwrap());
            }
        }
        assert_eq!(plan(&state, &chain[0], None).split(' ').count(), 2);
        assert!(plan(&state, &chain[150], None).contains("299"));
        let last = state.key(chain[299].key_id.unwrap()).unwrap();
        assert!(last.known_origin().keys.len() <= REVOKED_ANCESTORS_MAX + 2);
    }
}
