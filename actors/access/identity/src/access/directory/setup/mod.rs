//! Many changes of users, groups and rules as one batch. Each is decided as the single change is, and fails as that does.
//!
//! # Layout
//! - here: the draft and its export
//! - [`users`], [`groups`], [`rules`]: their changes
//! - [`demotions`]: the rights that a table does not give again
//! - [`references`]: what follows the rename or removal of another object

mod demotions;
mod groups;
mod references;
mod rules;
mod users;

use std::collections::{BTreeMap, BTreeSet, HashSet};

use troupe_policy::{Policy, ServerDefaults};
use troupe_protocol::access::{AccessRule, NewAccessRule, Role, RuleCaller, RuleId, User, UserKind};
use troupe_protocol::setup::{GroupSetup, Setup, UserSetup};
use troupe_runtime::clock;
use troupe_store::RecordBatch;

pub use self::demotions::StatedRights;
use crate::access::state::AccessState;
use crate::access::storage::AccessTrees;
use crate::access::{AccessError, AccessHandle};

const DERIVED_NAME_CHARS_MAX: usize = 56;

/// The users, groups and rules as they are after the changes in `batch`.
pub struct DirectoryDraft {
    trees: AccessTrees,
    state: AccessState,
    /// A rule without a name has one that is derived from its definition.
    rule_ids: BTreeMap<String, RuleId>,
    /// Otherwise every account has the role user, which says nothing about the person.
    providers_state_roles: bool,
    /// The groups whose members an identity provider manages.
    provisioned_groups: HashSet<String>,
    /// `None` if it is yet to be migrated.
    stored_default: Option<ServerDefaults>,
    /// The servers that existed before the draft, by their present names.
    former_servers: BTreeSet<String>,
    pub batch: RecordBatch,
    /// The servers that an export lists if they differ from the default. A plan compares only those that its files list.
    pub listed_servers: BTreeSet<String>,
    /// The rights of each user as its file last had them. The caller sets them, and stores them afterwards.
    pub rights_in_files: BTreeMap<String, StatedRights>,
    /// Where the result differs from what the setup says or suggests.
    pub notes: Vec<String>,
}

impl DirectoryDraft {
    /// Reads the stored records. Blocks.
    ///
    /// # Errors
    /// When the store cannot read them.
    pub fn read(access: &AccessHandle, providers_state_roles: bool) -> Result<Self, AccessError> {
        let mut state = access.trees.read()?;
        let directory = state.directory_mut();
        let stored_default = directory.is_default_migrated.then(|| directory.default.clone());
        directory.default = access.trees.directory.defaults(directory)?;
        let mut rule_ids = BTreeMap::new();
        let mut rules = Vec::from_iter(state.directory().rules.values());
        rules.sort_by_key(|rule| rule.definition.name.is_none());
        for rule in rules {
            let first = rule.definition.name.clone().unwrap_or_else(|| derived_name(rule));
            let mut name = first.clone();
            let mut number = 1;
            while rule_ids.contains_key(&name) {
                number += 1;
                name = format!("{first}-{number}");
            }
            rule_ids.insert(name, rule.id);
        }
        Ok(Self {
            trees: access.trees.clone(),
            state,
            rule_ids,
            providers_state_roles,
            provisioned_groups: access.trees.directory.provisioned.group_names()?,
            stored_default,
            former_servers: access.trees.directory.stored_servers()?,
            batch: RecordBatch::default(),
            listed_servers: BTreeSet::new(),
            rights_in_files: BTreeMap::new(),
            notes: Vec::new(),
        })
    }

    /// Lets an export list each server that would get other callers in another cluster.
    pub fn list_exceptions(&mut self) {
        let directory = self.state.directory();
        let exceptions = directory.default.exceptions(&directory.all_rules());
        self.listed_servers = &exceptions & &self.former_servers;
    }

    /// Sets `access`, `groups`, `users` and `rules`.
    pub fn export_into(&self, setup: &mut Setup) {
        let directory = self.state.directory();
        setup.access = Some(directory.default.to_setup(&self.listed_servers));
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
            expires_at: user.expires_at,
            account_id: user.has_id_of_account().then_some(user.id),
            account: None,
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

    /// The ID of the rule that a setup calls `name`, if that name is only derived.
    pub fn unnamed_rule_id(&self, name: &str) -> Option<RuleId> {
        let rule = self.state.directory().rules.get(self.rule_ids.get(name)?)?;
        rule.definition.name.is_none().then_some(rule.id)
    }

    pub fn rules(&self) -> Vec<AccessRule> {
        self.state.directory().rules.values().cloned().collect()
    }

    pub fn policy(&mut self) -> Policy {
        self.state.directory_mut();
        Policy::new(self.state.take_policy().unwrap_or_default())
    }

    pub fn key_names(&self) -> HashSet<&str> {
        self.state.key_names()
    }

    /// The users and groups that an identity provider manages, by table and name.
    ///
    /// # Errors
    /// When the store cannot read.
    pub fn provisioned(&self) -> Result<BTreeSet<(String, String)>, AccessError> {
        let mut ids = BTreeSet::new();
        for name in &self.provisioned_groups {
            ids.insert(("groups".to_owned(), name.clone()));
        }
        for user in self.state.directory().users.values() {
            if self.trees.directory.provisioned.is_inactive(user)?.is_some() {
                ids.insert(("users".to_owned(), user.name.clone()));
            }
        }
        Ok(ids)
    }

    /// Changes the rules as the batch does when this user or group is removed.
    fn follow_removal(&mut self, gone: &RuleCaller) {
        let directory = self.state.directory_mut();
        for id in directory.server_lists_ending_with(gone) {
            directory.rules.remove(&id);
        }
        for rule in directory.owner_rules_without(gone, clock::now()) {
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
    let caller = caller.rsplit(':').next().unwrap_or_default();
    let text = match rule.except_servers {
        Some(_) => format!("only {caller}"),
        None => format!("{} {caller} {server}", rule.effect),
    };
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
