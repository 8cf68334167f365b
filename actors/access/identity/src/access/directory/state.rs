//! The users, groups and rules there are, and which changes are possible. Pure.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use troupe_policy::ServerDefaults;
use troupe_protocol::access::{
    AccessRule, Delegation, Group, LinkedAccount, NewAccessRule, NewGroup, NewUser, RuleCaller, RuleEffect,
    RuleId, User, UserId, UserPatch,
};
use troupe_protocol::capacity::Capacity;
use troupe_protocol::time::Timestamp;
use ulid::Ulid;

use super::proofs::{ProofRecord, groups_of};
use crate::access::AccessError;
use crate::access::state::check_name;
use crate::access::token::TokenHash;

/// How long an invitation can be used.
pub const INVITATION_TTL: Duration = Duration::from_secs(7 * 24 * 3600);
/// The most callers, servers or tools of one rule, and claims of one group.
pub(super) const NAMES_MAX: usize = 100;
/// The longest of them, in characters.
const NAME_CHARS_MAX: usize = 256;
/// The longest note or condition of a rule, in bytes.
const TEXT_BYTES_MAX: usize = 2_048;

/// A stored invitation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::access) struct InvitationRecord {
    pub hash: TokenHash,
    pub user_id: UserId,
    pub created_at: Timestamp,
}

impl InvitationRecord {
    pub fn has_expired(&self, now: Timestamp) -> bool {
        let ttl_ms = i64::try_from(INVITATION_TTL.as_millis()).unwrap_or(i64::MAX);
        now.unix_ms() - self.created_at.unix_ms() >= ttl_ms
    }
}

#[derive(Debug, Default)]
pub(in crate::access) struct UserDirectory {
    pub rules: BTreeMap<RuleId, AccessRule>,
    pub users: BTreeMap<UserId, User>,
    /// The users to which accounts were linked, by the users that the accounts were before.
    linked: HashMap<UserId, UserId>,
    pub groups: BTreeMap<String, Group>,
    pub invitations: HashMap<TokenHash, InvitationRecord>,
    pub default: ServerDefaults,
    /// False while `default` is that of a release whose new servers were open.
    pub is_default_migrated: bool,
    /// The settings of this node.
    pub capacity: Capacity,
    /// By the own users of the accounts.
    pub proofs: HashMap<UserId, ProofRecord>,
}

impl UserDirectory {
    pub fn user_named(&self, name: &str) -> Result<&User, AccessError> {
        let found = self.users.values().find(|user| user.name == name);
        found.ok_or_else(|| AccessError::UserNotFound {
            name: name.to_owned(),
        })
    }

    /// The user with this id, or to which that one was linked.
    pub fn user(&self, id: UserId) -> Option<&User> {
        let linked = || self.users.get(self.linked.get(&id)?);
        self.users.get(&id).or_else(linked)
    }

    /// Adds or replaces a stored user.
    pub fn take_user(&mut self, user: User) {
        self.drop_user(user.id);
        let accounts = user.accounts.iter().map(|account| (account.id, user.id));
        self.linked.extend(accounts);
        self.users.insert(user.id, user);
    }

    pub fn drop_user(&mut self, id: UserId) {
        let dropped = self.users.remove(&id);
        for account in dropped.into_iter().flat_map(|user| user.accounts) {
            self.linked.remove(&account.id);
        }
    }

    /// A user with another one as linked account, and that one: its record has to go.
    pub fn linked(&self, name: &str, account: &str) -> Result<(User, User), AccessError> {
        let mut user = self.user_named(name)?.clone();
        let linked = self.user_named(account)?.clone();
        let caller = RuleCaller::User(linked.name.clone());
        if user.id == linked.id {
            return Err(AccessError::Rule(format!(
                "user `{name}` cannot be linked to itself; enter the name of another account"
            )));
        }
        if !rules_naming(self.rules.values(), &caller).is_empty() {
            let reason = format!(
                "the account `{account}` cannot be linked, because access rules apply to `{caller}`. First \
                 remove these rules with `troupe access remove ID`"
            );
            return Err(AccessError::Rule(reason));
        }
        if let Some(end) = linked.expires_at
            && user.expires_at.is_none_or(|own| own > end)
        {
            return Err(AccessError::Rule(format!(
                "the link would lift the end date {end} of `{account}`; first give both the same with `troupe user until`"
            )));
        }
        user.accounts.push(LinkedAccount {
            id: linked.id,
            name: linked.name.clone(),
        });
        user.accounts.extend(linked.accounts.iter().cloned());
        let gained = linked.claims.iter().filter(|claim| !user.claims.contains(claim));
        user.claims = user.claims.iter().chain(gained).cloned().collect();
        if user.accounts.len() > NAMES_MAX {
            return Err(AccessError::Rule(format!(
                "user `{name}` has reached the limit of {NAMES_MAX} linked accounts; unlink an account first"
            )));
        }
        Ok((user, linked))
    }

    /// A user without this linked account. The account is a user of its own again from its next request on.
    pub fn without_account(&self, name: &str, account: &str) -> Result<User, AccessError> {
        let mut user = self.user_named(name)?.clone();
        let before = user.accounts.len();
        user.accounts.retain(|linked| linked.name != account);
        if user.accounts.len() == before {
            return Err(AccessError::NotLinked {
                user: user.name,
                account: account.to_owned(),
            });
        }
        // Without a proof of each remaining account, the groups cannot be told apart.
        if user
            .accounts
            .iter()
            .all(|linked| self.proofs.contains_key(&linked.id))
        {
            user.claims = groups_of(self.proofs_of(&user));
        }
        Ok(user)
    }

    pub fn rule(&self, id: RuleId) -> Result<&AccessRule, AccessError> {
        self.rules.get(&id).ok_or(AccessError::RuleNotFound { id })
    }

    /// The record of a new user.
    pub fn new_user(&self, new: &NewUser, by: &str, now: Timestamp) -> Result<User, AccessError> {
        check_name(&new.name)?;
        if self.user_named(&new.name).is_ok() {
            return Err(AccessError::UserExists {
                name: new.name.clone(),
            });
        }
        if self.users.len() >= self.capacity.users_max {
            return Err(AccessError::Full {
                entries: "users",
                command: "user remove NAME",
                max: self.capacity.users_max,
            });
        }
        self.check_groups(&new.groups)?;
        Ok(User {
            id: UserId::from_ulid(Ulid::generate()),
            name: new.name.clone(),
            kind: new.kind,
            role: new.role,
            is_deactivated: false,
            expires_at: new.expires_at,
            groups: new.groups.clone(),
            claims: Vec::new(),
            accounts: Vec::new(),
            created_at: now,
            created_by: by.to_owned(),
        })
    }

    pub fn changed_user(&self, name: &str, patch: &UserPatch) -> Result<User, AccessError> {
        let user = self.user_named(name)?;
        self.check_groups(patch.groups.as_deref().unwrap_or_default())?;
        Ok(patch.applied_to(user))
    }

    /// The users who join or leave a group, as they are afterwards.
    pub fn changed_members(&self, new: &NewGroup) -> Result<Vec<User>, AccessError> {
        let mut changed: BTreeMap<UserId, User> = BTreeMap::new();
        for name in new.leave.iter().chain(&new.join) {
            let known = self.user_named(name)?;
            if known.groups.contains(&new.name) != new.join.contains(name) {
                let mut user = known.clone();
                user.groups.retain(|group| *group != new.name);
                user.groups
                    .extend(new.join.contains(name).then(|| new.name.clone()));
                changed.insert(user.id, user);
            }
        }
        Ok(changed.into_values().collect())
    }

    /// The new record of a group. An existing group keeps its creator, and the fields that the request does not have.
    pub fn group(&self, new: &NewGroup, by: &str, now: Timestamp) -> Result<Group, AccessError> {
        check_name(&new.name)?;
        let known = self.groups.get(&new.name);
        let claims = new.claims.as_ref().or(known.map(|group| &group.claims));
        let claims = claims.cloned().unwrap_or_default();
        check_names("claims", &claims)?;
        let former = known.map(|group| group.delegation.clone()).unwrap_or_default();
        let mut owns = new.owns.clone().unwrap_or(former.owns);
        owns.sort();
        owns.dedup();
        let delegation = Delegation {
            owns,
            audits: new.audits.unwrap_or(former.audits),
            plans: new.plans.unwrap_or(former.plans),
        };
        if known.is_none() && self.groups.len() >= self.capacity.groups_max {
            return Err(AccessError::Full {
                entries: "groups",
                command: "group remove NAME",
                max: self.capacity.groups_max,
            });
        }
        Ok(Group {
            name: new.name.clone(),
            claims,
            delegation,
            created_at: known.map_or(now, |group| group.created_at),
            created_by: known.map_or_else(|| by.to_owned(), |group| group.created_by.clone()),
        })
    }

    /// The owners of a server without it: a later server of this name is not theirs.
    pub fn without_server(&self, server: &str) -> Vec<Group> {
        let is_server = |name: &String| name == server;
        let owners = self
            .groups
            .values()
            .filter(|group| group.delegation.owns.iter().any(is_server));
        let mut owners: Vec<Group> = owners.cloned().collect();
        for group in &mut owners {
            group.delegation.owns.retain(|name| !is_server(name));
        }
        owners
    }

    /// Refuses to remove a user or group that the access rules of administrators name.
    pub fn check_unnamed(&self, caller: &RuleCaller) -> Result<(), AccessError> {
        let own_lists = self.server_lists_ending_with(caller);
        let staying = self
            .rules
            .values()
            .filter(|rule| !rule.is_of_owner && !own_lists.contains(&rule.id));
        let uses = rules_naming(staying, caller);
        if uses.is_empty() {
            Ok(())
        } else {
            Err(AccessError::InUse {
                name: caller.to_string(),
                uses,
            })
        }
    }

    /// The members of a group without it.
    pub fn without_group(&self, name: &str) -> Result<Vec<User>, AccessError> {
        self.check_groups(&[name.to_owned()])?;
        let members = self
            .users
            .values()
            .filter(|user| user.groups.iter().any(|group| group == name));
        let without = members.map(|user| {
            let mut user = user.clone();
            user.groups.retain(|group| group != name);
            user
        });
        Ok(without.collect())
    }

    /// The record of a new rule. Users, groups and keys that the rule names must exist: a misspelt name would open or close a server to
    /// the wrong callers. If the same rule exists, or one with its name or ID, the record is that rule's.
    pub fn new_rule(
        &self,
        new: &NewAccessRule,
        key_names: &HashSet<&str>,
        by: &str,
        now: Timestamp,
    ) -> Result<AccessRule, AccessError> {
        if let Some(known) = new.name.as_deref().and_then(|name| self.rule_named(name)) {
            let name = known.definition.name.clone();
            return self.rule_after(
                Some(known),
                &NewAccessRule { name, ..new.clone() },
                key_names,
                by,
                now,
            );
        }
        if let Some(known) = self.server_list_replaced_by(new) {
            let mut replacing = new.clone();
            replacing.name.clone_from(&known.definition.name);
            if new.note.is_empty() {
                replacing.note.clone_from(&known.definition.note);
            }
            return self.rule_after(Some(known), &replacing, key_names, by, now);
        }
        let is_same = |known: &&AccessRule| {
            (new.name.is_none() || known.definition.name.is_none()) && known.definition.is_same_as(new)
        };
        let Some(known) = self.rules.values().find(is_same) else {
            return self.rule_after(None, new, key_names, by, now);
        };
        let mut kept = known.definition.clone();
        kept.name = kept.name.or(new.name.clone());
        if !new.note.is_empty() {
            kept.note.clone_from(&new.note);
        }
        self.rule_after(Some(known), &kept, key_names, by, now)
    }

    fn rule_named(&self, name: &str) -> Option<&AccessRule> {
        let by_name = || {
            self.rules
                .values()
                .find(|rule| rule.definition.name.as_deref() == Some(name))
        };
        name.parse()
            .ok()
            .and_then(|id| self.rules.get(&id))
            .or_else(by_name)
    }

    /// The record of a rule with this definition, in place of `known`.
    pub fn rule_after(
        &self,
        known: Option<&AccessRule>,
        new: &NewAccessRule,
        key_names: &HashSet<&str>,
        by: &str,
        now: Timestamp,
    ) -> Result<AccessRule, AccessError> {
        let invalid = |reason: String| Err(AccessError::Rule(reason));
        if let Some(name) = new.name.as_deref() {
            check_name(name)?;
            if let Ok(id) = name.parse() {
                return Err(AccessError::RuleNotFound { id });
            }
        }
        if new.callers.is_empty() || new.servers.is_empty() {
            return invalid("an access rule needs at least one caller and one server".to_owned());
        }
        for named in new.named() {
            match named {
                RuleCaller::User(name) => drop(self.user_named(name)?),
                RuleCaller::Group(name) => self.check_groups(std::slice::from_ref(name))?,
                RuleCaller::Key(name) if !key_names.contains(name.as_str()) => {
                    return invalid(format!("key `{name}` does not exist; see `troupe key list`"));
                }
                RuleCaller::Key(_) | RuleCaller::Everyone | RuleCaller::Role(_) => {}
                RuleCaller::Client(site) => check_site(site)?,
            }
        }
        if new.callers.len().max(new.approvers.len()) > NAMES_MAX {
            return invalid(format!(
                "an access rule can have at most {NAMES_MAX} callers and {NAMES_MAX} approvers"
            ));
        }
        check_names("servers", &new.servers)?;
        check_servers(&new.servers)?;
        super::server_lists::check(new)?;
        check_names("after", &new.after)?;
        check_servers(&new.after)?;
        if new.effect == RuleEffect::Allow && !new.after.is_empty() {
            return invalid(
                "`after` requires the effect `ask` or `deny`, because a read must not give a right"
                    .to_owned(),
            );
        }
        check_names("tools", &new.tools)?;
        let condition_bytes = new.condition.as_ref().map_or(0, String::len);
        if new.note.len().max(condition_bytes) > TEXT_BYTES_MAX {
            return invalid(format!(
                "the note and the condition of an access rule can have at most {TEXT_BYTES_MAX} bytes each"
            ));
        }
        troupe_policy::check_condition(new).map_err(AccessError::Rule)?;
        troupe_policy::check_approvers(new).map_err(AccessError::Rule)?;
        if let Some(known) = known {
            let mut rule = AccessRule {
                definition: new.clone(),
                is_of_owner: known.is_of_owner && known.definition.is_same_as(new),
                ..known.clone()
            };
            rule.opens_virtual_servers
                .retain(|name| new.effect == RuleEffect::Allow && new.servers.contains(name));
            return Ok(rule);
        }
        if self.rules.len() >= self.capacity.access_rules_max {
            return Err(AccessError::Full {
                entries: "access rules",
                command: "access remove ID",
                max: self.capacity.access_rules_max,
            });
        }
        Ok(AccessRule {
            id: RuleId::from_ulid(Ulid::generate()),
            definition: new.clone(),
            opens_virtual_servers: Vec::new(),
            created_at: now,
            created_by: by.to_owned(),
            is_of_owner: false,
        })
    }

    /// Invitations of this user that are replaced by a new one, and all that have expired.
    pub fn outdated_invitations(&self, user: UserId, now: Timestamp) -> Vec<TokenHash> {
        let all = self.invitations.values();
        let outdated = all.filter(|invitation| invitation.user_id == user || invitation.has_expired(now));
        outdated.map(|invitation| invitation.hash).collect()
    }

    /// The user with this invitation, unless it has expired.
    pub fn invited(&self, code: &TokenHash, now: Timestamp) -> Option<&User> {
        let known = self
            .invitations
            .get(code)
            .filter(|known| known.hash.matches(code));
        let known = known.filter(|invitation| !invitation.has_expired(now))?;
        self.users.get(&known.user_id)
    }

    fn check_groups(&self, names: &[String]) -> Result<(), AccessError> {
        match names.iter().find(|name| !self.groups.contains_key(*name)) {
            Some(name) => Err(AccessError::GroupNotFound { name: name.clone() }),
            None => Ok(()),
        }
    }
}

/// An allow rule that also opens the virtual servers with these names.
pub(super) fn opening(mut rule: AccessRule, names: &[String]) -> AccessRule {
    if rule.definition.effect == RuleEffect::Allow {
        rule.opens_virtual_servers.extend_from_slice(names);
        rule.opens_virtual_servers.sort();
        rule.opens_virtual_servers.dedup();
    }
    rule
}

/// The rules that name this user or group as caller, approver or in a condition, in words.
pub(super) fn rules_naming<'a>(
    rules: impl Iterator<Item = &'a AccessRule>,
    caller: &RuleCaller,
) -> Vec<String> {
    let naming = rules.filter(|rule| {
        rule.definition.named().any(|named| named == caller) || is_in_condition(&rule.definition, caller)
    });
    naming
        .map(|rule| {
            let definition = &rule.definition;
            let servers = definition.servers.join(", ");
            let name = definition.name.clone().unwrap_or_else(|| rule.id.to_string());
            format!("access rule {name} ({} {servers})", definition.effect)
        })
        .collect()
}

/// Whether the condition of the rule names this user or group.
pub(super) fn is_in_condition(rule: &NewAccessRule, caller: &RuleCaller) -> bool {
    let (name, fact) = match caller {
        RuleCaller::User(name) => (name, "caller.user"),
        RuleCaller::Group(name) => (name, "caller.groups"),
        RuleCaller::Everyone | RuleCaller::Key(_) | RuleCaller::Role(_) | RuleCaller::Client(_) => {
            return false;
        }
    };
    let condition = rule.condition.as_deref().unwrap_or_default();
    let has_name = condition.contains(&format!("\"{name}\"")) || condition.contains(&format!("'{name}'"));
    condition.contains(fact) && has_name
}

/// Refuses names that no server can have, such as a list in one text: the rule would cover no call.
fn check_servers(patterns: &[String]) -> Result<(), AccessError> {
    let is_possible = |c: char| matches!(c, 'a'..='z' | '0'..='9' | '.' | '_' | '-' | '*');
    match patterns.iter().find(|pattern| !pattern.chars().all(is_possible)) {
        Some(pattern) => Err(AccessError::Rule(format!(
            "invalid server name {pattern:?} in `servers`; use a-z 0-9 . _ - and * (any characters)"
        ))),
        None => Ok(()),
    }
}

/// Refuses the name of a product: the rule would cover no call.
fn check_site(site: &str) -> Result<(), AccessError> {
    if site
        .parse()
        .is_ok_and(|address: std::net::IpAddr| address.is_loopback())
    {
        return Err(AccessError::Rule(
            "clients at a loopback address have the site localhost; use client:localhost".to_owned(),
        ));
    }
    let is_site = site.contains(['.', '*']) || site.ends_with(':') || site == "localhost";
    if is_site && site.len() <= NAME_CHARS_MAX {
        return Ok(());
    }
    Err(AccessError::Rule(format!(
        "`{site:.64}` is not the site of a client; use a host such as chatgpt.com, as `troupe key list` shows it"
    )))
}

fn check_names(field: &str, names: &[String]) -> Result<(), AccessError> {
    let is_wrong = |name: &String| name.is_empty() || name.chars().count() > NAME_CHARS_MAX;
    if names.len() > NAMES_MAX || names.iter().any(is_wrong) {
        let reason = format!(
            "`{field}` can have at most {NAMES_MAX} names, each with 1 to {NAME_CHARS_MAX} characters"
        );
        return Err(AccessError::Rule(reason));
    }
    Ok(())
}
