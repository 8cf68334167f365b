//! A principal with what the records say of it: its key, its user, its groups.

use std::collections::HashMap;

use troupe_protocol::access::{
    Delegation, Group, KeyId, KeyScope, Principal, Role, RuleCaller, User, UserId, Via,
};
use troupe_protocol::time::Timestamp;

/// What decisions need to know of a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyFacts {
    pub id: KeyId,
    pub name: String,
    pub role: Role,
    /// The owner, if the key has one.
    pub user: Option<UserId>,
    pub scope: KeyScope,
    pub expires_at: Option<Timestamp>,
    /// Whether its user created the key, and so chose its name and role.
    pub is_self_made: bool,
}

/// Who calls. Cheap to copy.
#[derive(Debug, Clone, Copy)]
pub struct Caller<'a> {
    /// What the request proved.
    pub principal: &'a Principal,
    pub(super) key: Option<&'a KeyFacts>,
    pub(super) user: Option<&'a User>,
    pub(super) groups: &'a HashMap<String, Group>,
}

impl<'a> Caller<'a> {
    /// The key that proved the principal, if one did.
    pub fn key(&self) -> Option<&'a KeyFacts> {
        self.key
    }

    /// The person or program behind the principal, if it is known.
    pub fn user(&self) -> Option<&'a User> {
        self.user
    }

    /// The virtual server through which the caller makes this request.
    pub fn via(&self) -> Option<&'a Via> {
        self.principal.via.as_deref()
    }

    /// Whether a rule that names this caller applies.
    pub fn is(&self, named: &RuleCaller) -> bool {
        match named {
            RuleCaller::Everyone => true,
            RuleCaller::User(name) => self.user.is_some_and(|user| user.name == *name),
            RuleCaller::Group(name) => self.is_member_of(name),
            RuleCaller::Key(name) => self.key.is_some_and(|key| key.name == *name),
            RuleCaller::Role(role) => self.principal.role == *role,
        }
    }

    /// Names of all groups of which the caller is a member.
    pub fn groups(&self) -> impl Iterator<Item = &'a str> {
        let caller = *self;
        let names = caller.groups.keys().map(String::as_str);
        names.filter(move |name| caller.is_member_of(name))
    }

    /// What the caller's groups permit beyond the role. A restricted key gets nothing: it could lift its restrictions.
    pub fn delegation(&self) -> Delegation {
        let mut all = Delegation::default();
        if self.key.is_some_and(|key| !key.scope.is_everything()) {
            return all;
        }
        for Group { name, delegation, .. } in self.groups.values() {
            if (delegation.audits || delegation.plans || !delegation.owns.is_empty())
                && self.is_member_of(name)
            {
                all.owns.extend_from_slice(&delegation.owns);
                all.audits |= delegation.audits;
                all.plans |= delegation.plans;
            }
        }
        all.owns.sort();
        all.owns.dedup();
        all
    }

    /// Whether the caller is in this group.
    pub fn is_member_of(&self, group: &str) -> bool {
        if self
            .user
            .is_some_and(|user| user.groups.iter().any(|name| name == group))
        {
            return true;
        }
        // The claims of a token are newer than those of the last sign-in.
        let claims = match (&self.principal.account, self.user) {
            (Some(account), _) => &account.groups,
            (None, Some(user)) => &user.claims,
            (None, None) => return false,
        };
        let group = self.groups.get(group).filter(|_| !claims.is_empty());
        group.is_some_and(|group| group.claims.iter().any(|claim| claims.contains(claim)))
    }
}
