//! A principal with what the records say of it: its key, its user, its groups.
//!
//! A right is given to a credential, and a restriction binds its person: rules that deny or ask also judge each credential by the
//! person's present role and last claims.

use std::collections::{BTreeMap, HashMap};

use serde::{Deserialize, Serialize};
use troupe_protocol::access::{
    Delegation, Grant, Group, KeyId, KeyScope, Principal, Role, RuleCaller, User, UserId, Via,
};
use troupe_protocol::pattern::matches;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use url::Url;

/// Whether a user is neither deactivated nor past the end date.
pub fn is_active(user: &User) -> bool {
    !user.is_deactivated && !has_expired(user)
}

/// Whether the end date of a user has passed.
pub fn has_expired(user: &User) -> bool {
    user.expires_at.is_some_and(|end| end <= clock::now())
}

/// What decisions need to know of a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyFacts {
    pub id: KeyId,
    pub name: String,
    pub role: Role,
    /// The owner, if the key has one.
    pub user: Option<UserId>,
    /// For a key without an owner: the key whose data it shares.
    pub acts_for: Option<KeyId>,
    /// For a key without an owner: the user on whose role it depends.
    pub sponsor: Option<UserId>,
    pub scope: KeyScope,
    pub expires_at: Option<Timestamp>,
    /// Whether its user created the key, and so chose its name and role.
    pub is_self_made: bool,
    /// Whether a node has created the key for its `admin.key`.
    pub is_of_node: bool,
    /// Whether the key gains from its user's last claims. Keys of releases before 0.5 do not.
    pub sees_claims: bool,
    pub grant: Option<Grant>,
    /// Absent for grants of releases before 0.5.
    pub consent: Option<ConsentFacts>,
}

/// Who has connected a client. Stored with the key of the grant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConsentFacts {
    /// The name of the consenting principal.
    pub name: String,
    /// The key with which that principal had signed in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<KeyId>,
    /// For rules, the client has its user's role, up to this one.
    pub role_max: Role,
    /// Whether the client has redeemed its code with a signature of its site. Its user could forge any other proof.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_verified: bool,
}

/// What identity providers last said about a user.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PersonFacts {
    /// The claims for conditions, each as JSON text.
    pub claims: BTreeMap<String, String>,
    /// By the names of the groups.
    pub removals: BTreeMap<String, GroupRemoval>,
}

/// SCIM has removed a user from a group. Earlier claims no longer make the user a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GroupRemoval {
    pub at: Timestamp,
    /// Whether the user's stored claims are later.
    pub is_superseded: bool,
}

/// The attributes of `caller` in a condition that differ between a credential and its person.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct CallerAttributes<'a> {
    pub name: &'a str,
    pub key: &'a str,
    pub role: Role,
    pub claims: Option<&'a BTreeMap<String, String>>,
}

/// Who calls. Cheap to copy.
#[derive(Debug, Clone, Copy)]
pub struct Caller<'a> {
    /// What the request proved.
    pub principal: &'a Principal,
    pub(super) key: Option<&'a KeyFacts>,
    pub(super) user: Option<&'a User>,
    pub(super) person: Option<&'a PersonFacts>,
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

    /// The role that rules see. A connected client has its person's, although it never administers.
    pub fn role(&self) -> Role {
        match (self.consent(), self.user) {
            (Some(consent), Some(user)) => consent.role_max.min(user.role),
            (Some(consent), None) => consent.role_max,
            (None, _) => self.principal.role,
        }
    }

    pub fn grant(&self) -> Option<&'a Grant> {
        self.key?.grant.as_ref()
    }

    pub(super) fn consent(&self) -> Option<&'a ConsentFacts> {
        self.key?.consent.as_ref()
    }

    /// The claims of the token, or else the person's last ones.
    fn claims(&self) -> Option<&'a BTreeMap<String, String>> {
        match &self.principal.account {
            Some(account) => Some(&account.claims),
            None => self.person.map(|person| &person.claims),
        }
    }

    /// Whether the caller has claims that a key of its user would lack: its sign-in is older than release 0.5.
    pub fn has_unstored_claims(&self) -> bool {
        self.claims().is_some_and(|claims| !claims.is_empty())
            && self.person.is_none_or(|person| person.claims.is_empty())
    }

    /// What the condition of an allow rule sees.
    pub(super) fn attributes(&self) -> CallerAttributes<'a> {
        let mut attributes = CallerAttributes {
            name: &self.principal.name,
            key: self.key.map_or("", |key| &key.name),
            role: self.role(),
            claims: if self.key.is_none_or(|key| key.sees_claims) {
                self.claims()
            } else {
                None
            },
        };
        if let Some(consent) = self.consent() {
            attributes.name = &consent.name;
            attributes.key = if consent.key.is_some() { &consent.name } else { "" };
        }
        attributes
    }

    /// A condition that denies or asks applies if it holds for one of these.
    pub(super) fn binding_attributes(&self) -> Vec<CallerAttributes<'a>> {
        let own = self.attributes();
        let with_claims = CallerAttributes {
            claims: self.claims(),
            ..own
        };
        let mut all = vec![own, with_claims];
        all.extend(self.user.map(|user| CallerAttributes {
            role: user.role,
            ..with_claims
        }));
        if let Some(key) = self.key.filter(|key| key.consent.is_some()) {
            all.push(CallerAttributes {
                name: &key.name,
                key: &key.name,
                ..with_claims
            });
        }
        all.dedup();
        all
    }

    /// Whether a restriction of this caller applies.
    pub fn is_bound_by(&self, named: &RuleCaller) -> bool {
        match named {
            RuleCaller::Role(role) => self.is(named) || self.user.is_some_and(|user| user.role == *role),
            RuleCaller::Client(site) => self.grant().is_some_and(|grant| {
                // The two differ if the client's document was out of reach.
                let claimed = Url::parse(&grant.client_id).ok();
                matches(site, &grant.site)
                    || claimed
                        .as_ref()
                        .and_then(Url::host_str)
                        .is_some_and(|host| matches(site, host))
            }),
            _ => self.is(named),
        }
    }

    /// Whether a right of this caller applies.
    pub fn is(&self, named: &RuleCaller) -> bool {
        match named {
            RuleCaller::Everyone => true,
            RuleCaller::User(name) => self.user.is_some_and(|user| user.name == *name),
            RuleCaller::Group(name) => self.is_member_of(name),
            RuleCaller::Key(name) => self.key.is_some_and(|key| key.name == *name),
            RuleCaller::Role(role) => self.role() == *role,
            RuleCaller::Client(site) => {
                self.consent().is_some_and(|consent| consent.is_verified)
                    && self.grant().is_some_and(|grant| matches(site, &grant.site))
            }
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
        if let Some(removal) = self.person.and_then(|person| person.removals.get(group)) {
            let is_superseded = match &self.principal.account {
                Some(account) => account.stated_at > Some(removal.at),
                None => removal.is_superseded,
            };
            if !is_superseded {
                return false;
            }
        }
        // The claims of a token are newer than those of the last sign-in.
        let claims = match (&self.principal.account, self.user) {
            (Some(account), _) => &account.groups,
            (None, Some(user)) => &user.claims,
            (None, None) => return false,
        };
        let group = if !claims.is_empty() {
            self.groups.get(group)
        } else {
            None
        };
        group.is_some_and(|group| group.claims.iter().any(|claim| claims.contains(claim)))
    }
}
