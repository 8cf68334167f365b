//! Keys that users create for themselves. Pure.

use troupe_policy::{Caller, CallerUse, Policy};
use troupe_protocol::access::{NewKey, Principal, RuleCaller, RuleEffect};

use super::AccessError;
use super::state::AccessState;

/// The most keys of a user who creates another one. Administrators may create more for the user.
pub const OWN_KEYS_MAX: usize = 50;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum KeyKind {
    /// Its creator chooses its name and role.
    Plain,
    /// Rules judge it as its creator.
    Grant,
}

impl AccessState {
    /// Checks a key that a principal other than an administrator creates. The key belongs to the principal's user, and has no more rights.
    pub(super) fn own_key(
        &self,
        new: &NewKey,
        kind: KeyKind,
        by: &Principal,
        policy: &Policy,
    ) -> Result<NewKey, AccessError> {
        let refused = |reason: String| Err(AccessError::OwnKey(reason));
        let Some(user) = by.user.and_then(|id| self.directory().users.get(&id)) else {
            return refused(format!(
                "the {} belongs to no user and cannot create API keys. Ask an administrator to create the key",
                by.describe()
            ));
        };
        if new.user.as_ref().is_some_and(|name| *name != user.name) {
            return refused("only administrators can create API keys for other users".to_owned());
        }
        if new.role > by.role {
            return refused(format!(
                "the new API key cannot have a higher role than your own role `{}`",
                by.role
            ));
        }
        if self.dependents(user.id).0.len() >= OWN_KEYS_MAX {
            return refused(format!(
                "you have reached the limit of {OWN_KEYS_MAX} API keys; revoke unused keys"
            ));
        }
        let caller = policy.caller(by);
        check_creator(policy, &caller, new).map_err(AccessError::OwnKey)?;
        if kind == KeyKind::Plain {
            check_name_and_role(policy, &caller, new).map_err(AccessError::OwnKey)?;
        }
        Ok(NewKey {
            user: Some(user.name.clone()),
            ..new.clone()
        })
    }
}

fn is_named(policy: &Policy, caller: &RuleCaller) -> bool {
    policy
        .rules()
        .any(|rule| rule.definition.named().any(|named| named == caller))
}

/// A new key must not lift what restricts only the credential of its creator.
fn check_creator(policy: &Policy, caller: &Caller<'_>, new: &NewKey) -> Result<(), String> {
    if new.scope.has_one_purpose() {
        return Err("only administrators can create API keys for SCIM or for deploys".to_owned());
    }
    if caller.has_unstored_claims() && policy.caller_use(|_| true) >= CallerUse::Claims {
        return Err("access rules need your current claims; sign out, and sign in again".to_owned());
    }
    let Some(key) = caller.key() else {
        return Ok(());
    };
    if !key.scope.is_everything() || is_named(policy, &RuleCaller::Key(key.name.clone())) {
        return Err(format!(
            "the API key `{}` is restricted and cannot manage other keys. Sign in to the web UI, or use another key",
            key.name
        ));
    }
    if let Some(end) = key.expires_at
        && new.expires_at.is_none_or(|expires_at| expires_at > end)
    {
        return Err(format!(
            "`expires_at` must be {end} or earlier, because your API key expires then"
        ));
    }
    Ok(())
}

/// A new key must not gain by the name or role that its creator has chosen.
fn check_name_and_role(policy: &Policy, caller: &Caller<'_>, new: &NewKey) -> Result<(), String> {
    if is_named(policy, &RuleCaller::Key(new.name.clone())) {
        return Err(format!(
            "an access rule applies to keys with the name `{}`; choose another name",
            new.name
        ));
    }
    let own_role = caller.principal.role;
    let user_role = caller.user().map_or(own_role, |user| user.role);
    let role = new.role.min(user_role);
    let named = RuleCaller::Role(role);
    let gains = policy.rules().any(|rule| {
        rule.definition.effect != RuleEffect::Deny && rule.definition.named().any(|other| *other == named)
    });
    let escapes = own_role != user_role && is_named(policy, &RuleCaller::Role(own_role));
    if role != own_role && (gains || escapes) {
        return Err(format!(
            "`role` must be `{own_role}`, your own role, because access rules depend on the role"
        ));
    }
    // The condition of an owner binds the new key at the owner's server instead.
    if policy.caller_use(|rule| !rule.is_of_owner) == CallerUse::Credential {
        let reason = "only administrators can create API keys, because the condition of an access rule depends on the caller";
        return Err(reason.to_owned());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_protocol::access::{AccessRule, NewAccessRule, NewUser, Role, RuleCaller, RuleEffect, RuleId};
    use troupe_protocol::time::Timestamp;
    use ulid::Ulid;

    use super::super::token::{Token, TokenKind};
    use super::*;

    fn at(ms: i64) -> Timestamp {
        Timestamp::from_unix_ms(ms)
    }

    /// Ada, an operator with one key, and what she may create.
    struct Ada {
        state: AccessState,
        principal: Principal,
    }

    impl Ada {
        fn new(change: impl FnOnce(&mut NewKey)) -> Self {
            let mut state = AccessState::default();
            let new = NewUser {
                role: Role::Operator,
                ..NewUser::named("ada")
            };
            let user = state.directory().new_user(&new, "node", at(0)).unwrap();
            let id = user.id;
            state.directory_mut().users.insert(id, user);
            let mut laptop = NewKey::new("laptop", Role::Operator);
            laptop.user = Some("ada".to_owned());
            change(&mut laptop);
            let token = Token::generate(TokenKind::Key).unwrap();
            let key = state.new_key(&laptop, "node", &token, at(0)).unwrap();
            let principal = Principal {
                user: Some(id),
                ..Principal::of_key("laptop", Role::Operator, key.id)
            };
            state.take_key(key);
            Self { state, principal }
        }

        fn with_rule(mut self, change: impl FnOnce(&mut NewAccessRule)) -> Self {
            let callers = vec![RuleCaller::Everyone];
            let mut definition = NewAccessRule::new(RuleEffect::Deny, callers, vec!["crm".to_owned()]);
            change(&mut definition);
            let id = RuleId::from_ulid(Ulid::generate());
            let rule = AccessRule {
                opens_virtual_servers: Vec::new(),
                id,
                definition,
                created_at: at(0),
                created_by: "node".to_owned(),
                is_of_owner: false,
            };
            self.state.directory_mut().rules.insert(id, rule);
            self
        }

        fn creates(mut self, change: impl FnOnce(&mut NewKey)) -> Result<NewKey, AccessError> {
            let policy = Policy::new(self.state.take_policy().unwrap());
            let mut new = NewKey::new("phone", Role::Operator);
            change(&mut new);
            self.state.own_key(&new, KeyKind::Plain, &self.principal, &policy)
        }
    }

    #[test]
    fn a_user_creates_keys_that_belong_to_the_user_and_permit_no_more() {
        let ada = || Ada::new(|_| {});
        assert_eq!(ada().creates(|_| {}).unwrap().user.as_deref(), Some("ada"));
        assert!(ada().creates(|new| new.role = Role::User).is_ok());
        assert!(ada().creates(|new| new.role = Role::Admin).is_err());
        assert!(ada().creates(|new| new.user = Some("bob".to_owned())).is_err());
        let mut stranger = ada();
        stranger.principal.user = None;
        assert_eq!(
            stranger.creates(|_| {}).unwrap_err().to_string(),
            "the API key `laptop` belongs to no user and cannot create API keys. Ask an administrator \
             to create the key"
        );
    }

    #[test]
    fn a_restricted_key_creates_none_and_one_that_expires_none_that_lasts_longer() {
        assert!(
            Ada::new(|key| key.scope.read_only = true)
                .creates(|_| {})
                .is_err()
        );
        let ada = || Ada::new(|key| key.expires_at = Some(at(10)));
        assert!(ada().creates(|_| {}).is_err());
        assert!(ada().creates(|new| new.expires_at = Some(at(11))).is_err());
        assert!(ada().creates(|new| new.expires_at = Some(at(10))).is_ok());
    }

    #[test]
    fn no_access_rule_is_avoided_with_another_key() {
        let by =
            |caller: &str| Ada::new(|_| {}).with_rule(|rule| rule.callers = vec![caller.parse().unwrap()]);
        assert!(by("user:ada").creates(|_| {}).is_ok());
        assert!(
            by("key:laptop").creates(|_| {}).is_err(),
            "the rule is about the caller's key"
        );
        assert!(
            by("key:phone").creates(|_| {}).is_err(),
            "the rule would be about the new key"
        );
        assert!(by("role:operator").creates(|_| {}).is_ok());
        assert!(by("role:operator").creates(|new| new.role = Role::User).is_ok());
        let allowing = Ada::new(|_| {}).with_rule(|rule| {
            rule.effect = RuleEffect::Allow;
            rule.callers = vec![RuleCaller::Role(Role::User)];
        });
        assert!(allowing.creates(|new| new.role = Role::User).is_err());
        let condition =
            |text: &str| Ada::new(|_| {}).with_rule(|rule| rule.condition = Some(text.to_owned()));
        assert!(condition("arguments.amount > 1").creates(|_| {}).is_ok());
        assert!(condition("caller.key == 'laptop'").creates(|_| {}).is_err());
        assert!(
            condition("caller.user == 'bob' || 'hr' in caller.groups")
                .creates(|_| {})
                .is_ok()
        );
        assert!(condition("caller.user == caller['key']").creates(|_| {}).is_err());
    }
}
