//! Many changes of users, groups and rules as one batch. Each is decided as the single change is.

use std::collections::{BTreeMap, HashSet};

use troupe_policy::Policy;
use troupe_protocol::access::{
    AccessDefault, AccessRule, NewAccessRule, NewGroup, NewUser, Role, RuleCaller, RuleId, User, UserKind,
    UserPatch,
};
use troupe_protocol::setup::{GroupSetup, Setup, UserSetup};
use troupe_store::RecordBatch;

use super::proofs::has_id_of_account;
use super::state::opening;
use crate::access::state::AccessState;
use crate::access::storage::AccessTrees;
use crate::access::{AccessError, AccessHandle, now};

const DERIVED_NAME_CHARS_MAX: usize = 56;

/// The users, groups and rules as they are after the changes in `batch`.
pub struct DirectoryDraft {
    kept: AccessTrees,
    state: AccessState,
    /// A rule without a name has one that is derived from its definition.
    rule_ids: BTreeMap<String, RuleId>,
    pub batch: RecordBatch,
}

impl DirectoryDraft {
    /// Reads the stored records. Blocks.
    ///
    /// # Errors
    /// When the store cannot read them.
    pub fn read(access: &AccessHandle) -> Result<Self, AccessError> {
        let state = access.kept.read()?;
        let (mut rule_ids, mut rules) = (BTreeMap::new(), Vec::from_iter(state.directory().rules.values()));
        rules.sort_by_key(|rule| rule.definition.name.is_none());
        for rule in rules {
            let first = rule.definition.name.clone().unwrap_or_else(|| derived_name(rule));
            let (mut name, mut number) = (first.clone(), 1);
            while rule_ids.contains_key(&name) {
                number += 1;
                name = format!("{first}-{number}");
            }
            rule_ids.insert(name, rule.id);
        }
        Ok(Self {
            kept: access.kept.clone(),
            state,
            rule_ids,
            batch: RecordBatch::default(),
        })
    }

    /// Sets `access`, `groups`, `users` and `rules`.
    pub fn export_into(&self, setup: &mut Setup) {
        let directory = self.state.directory();
        setup.access = Some(directory.default.clone());
        let groups = directory.groups.values();
        setup.groups = groups
            .map(|group| {
                (
                    group.name.clone(),
                    GroupSetup {
                        claims: group.claims.clone(),
                        owns: group.delegation.owns.clone(),
                        audits: group.delegation.audits,
                        plans: group.delegation.plans,
                    },
                )
            })
            .collect();
        let user_of = |user: &User| UserSetup {
            kind: Some(user.kind).filter(|kind| *kind != UserKind::Person),
            role: Some(user.role).filter(|role| *role != Role::User),
            groups: user.groups.clone(),
            is_deactivated: user.is_deactivated.then_some(true),
            account_id: has_id_of_account(user).then_some(user.id),
        };
        setup.users = directory
            .users
            .values()
            .map(|user| (user.name.clone(), user_of(user)))
            .collect();
        let rule_of = |(name, id): (&String, &RuleId)| {
            let definition = directory.rules.get(id)?.definition.clone();
            Some((
                name.clone(),
                NewAccessRule {
                    name: None,
                    ..definition
                },
            ))
        };
        setup.rules = self.rule_ids.iter().filter_map(rule_of).collect();
    }

    pub fn access_default(&self) -> &AccessDefault {
        &self.state.directory().default
    }

    pub fn policy(&mut self) -> Policy {
        self.state.directory_mut();
        Policy::new(self.state.take_policy().unwrap_or_default())
    }

    pub fn key_names(&self) -> HashSet<&str> {
        self.state.key_names()
    }

    /// # Errors
    /// As the single change; so for all further methods.
    pub fn put_default(&mut self, new: &AccessDefault) -> Result<(), AccessError> {
        let new = if new.closed {
            new.clone()
        } else {
            AccessDefault::default()
        };
        if self.state.directory().default != new {
            self.kept.directory.put_default(&mut self.batch, &new)?;
            self.state.directory_mut().default = new;
        }
        Ok(())
    }

    pub fn put_group(&mut self, name: &str, wanted: &GroupSetup, by: &str) -> Result<(), AccessError> {
        let new = NewGroup {
            name: name.to_owned(),
            claims: Some(wanted.claims.clone()),
            owns: Some(wanted.owns.clone()),
            audits: Some(wanted.audits),
            plans: Some(wanted.plans),
        };
        let group = self.state.directory().group(&new, by, now())?;
        if self.state.directory().groups.get(name) != Some(&group) {
            self.kept.directory.put_group(&mut self.batch, &group)?;
            self.state.directory_mut().groups.insert(new.name, group);
        }
        Ok(())
    }

    pub fn put_user(&mut self, name: &str, wanted: &UserSetup, by: &str) -> Result<(), AccessError> {
        let (directory, groups) = (self.state.directory(), wanted.groups.clone());
        let (kind, role) = (wanted.kind.unwrap_or_default(), wanted.role.unwrap_or(Role::User));
        let known = directory.user_named(name).ok();
        let holder = wanted.account_id.and_then(|id| directory.user(id));
        if wanted.account_id.is_some() && holder.map(|user| user.id) != known.map(|user| user.id) {
            let reason = match holder {
                Some(other) => format!("`account_id` belongs to the user {}", other.name),
                None => format!("`account_id` is not that of the existing user {name}"),
            };
            return Err(AccessError::Rule(reason));
        }
        let user = match known {
            None => {
                let new = directory.new_user(
                    &NewUser {
                        name: name.to_owned(),
                        kind,
                        role,
                        groups,
                    },
                    by,
                    now(),
                )?;
                let user = User {
                    id: wanted.account_id.unwrap_or(new.id),
                    is_deactivated: wanted.is_deactivated == Some(true),
                    ..new
                };
                self.kept.directory.put_new_user(&mut self.batch, &user)?;
                user
            }
            Some(known) => {
                let patch = UserPatch {
                    role: Some(role),
                    is_deactivated: wanted.is_deactivated,
                    groups: Some(groups),
                };
                let user = User {
                    kind,
                    ..directory.changed_user(name, &patch)?
                };
                if user == *known {
                    return Ok(());
                }
                self.kept.replace_user(&self.state, &mut self.batch, &user)?;
                user
            }
        };
        self.state.directory_mut().take_user(user);
        Ok(())
    }

    /// `opens` are those of its servers that can only be virtual servers. The rule may name keys that do not exist, because a setup
    /// has no keys.
    pub fn put_rule(
        &mut self,
        name: &str,
        wanted: &NewAccessRule,
        opens: &[String],
        by: &str,
    ) -> Result<(), AccessError> {
        let (directory, wanted) = (
            self.state.directory(),
            NewAccessRule {
                name: Some(name.to_owned()),
                ..wanted.clone()
            },
        );
        let known = self.rule_ids.get(name).and_then(|id| directory.rules.get(id));
        if known.is_some_and(|known| known.definition == wanted) {
            return Ok(());
        }
        let keys = wanted.named().filter_map(|named| match named {
            RuleCaller::Key(name) => Some(name.as_str()),
            _ => None,
        });
        let rule = directory.rule_after(known, &wanted, &keys.collect(), by, now())?;
        // A name alone must not open anything.
        let is_same = known.is_some_and(|known| known.definition.is_same_as(&wanted));
        let rule = opening(rule, if is_same { &[] } else { opens });
        self.kept.directory.put_rule(&mut self.batch, &rule)?;
        self.rule_ids.insert(name.to_owned(), rule.id);
        self.state.directory_mut().rules.insert(rule.id, rule);
        Ok(())
    }

    pub fn forget_server(&mut self, name: &str) -> Result<(), AccessError> {
        for group in self.state.directory().without_server(name) {
            self.kept.directory.put_group(&mut self.batch, &group)?;
            self.state
                .directory_mut()
                .groups
                .insert(group.name.clone(), group);
        }
        Ok(())
    }

    pub fn remove_rule(&mut self, name: &str) {
        if let Some(id) = self.rule_ids.remove(name) {
            self.kept.directory.remove_rule(&mut self.batch, id);
            self.state.directory_mut().rules.remove(&id);
        }
    }

    pub fn remove_user(&mut self, name: &str) -> Result<User, AccessError> {
        let user = self.kept.remove_user(&self.state, &mut self.batch, name)?;
        self.follow_owner_rules(&RuleCaller::User(name.to_owned()));
        self.state.directory_mut().drop_user(user.id);
        Ok(user)
    }

    pub fn remove_group(&mut self, name: &str) -> Result<(), AccessError> {
        let members = self.kept.remove_group(&self.state, &mut self.batch, name)?;
        self.follow_owner_rules(&RuleCaller::Group(name.to_owned()));
        let directory = self.state.directory_mut();
        members.into_iter().for_each(|user| directory.take_user(user));
        directory.groups.remove(name);
        Ok(())
    }

    /// Changes the rules of owners as the batch does when this user or group is removed.
    fn follow_owner_rules(&mut self, gone: &RuleCaller) {
        let directory = self.state.directory_mut();
        for rule in directory.owner_rules_without(gone, now()) {
            directory.rules.insert(rule.id, rule);
        }
    }
}

/// Such as `allow-sales-crm`.
fn derived_name(rule: &AccessRule) -> String {
    let rule = &rule.definition;
    let caller = rule.callers.first().map(ToString::to_string).unwrap_or_default();
    let server = rule
        .servers
        .first()
        .map_or("all", |server| if server == "*" { "all" } else { server });
    let text = format!(
        "{} {} {server}",
        rule.effect,
        caller.rsplit(':').next().unwrap_or_default()
    );
    let words: Vec<_> = text
        .split(|c: char| !c.is_ascii_alphanumeric())
        .filter(|word| !word.is_empty())
        .collect();
    words
        .join("-")
        .to_lowercase()
        .chars()
        .take(DERIVED_NAME_CHARS_MAX)
        .collect()
}
