//! Rules that leave their callers only some servers (`except_servers`). Pure.

use std::collections::{BTreeSet, HashSet};

use troupe_protocol::access::{AccessRule, NewAccessRule, RuleCaller, RuleEffect, RuleId};
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;

use super::state::UserDirectory;
use crate::access::AccessError;

const SERVERS_MAX: usize = 1_000;

impl UserDirectory {
    /// The list that a new one without a name replaces. A second list for the same callers would only intersect with the first.
    pub(super) fn server_list_replaced_by(&self, new: &NewAccessRule) -> Option<&AccessRule> {
        if new.name.is_some() || new.except_servers.is_none() {
            return None;
        }
        let callers = BTreeSet::from_iter(&new.callers);
        let mut lists = self
            .rules
            .values()
            .filter(|rule| rule.definition.except_servers.is_some());
        lists.find(|rule| BTreeSet::from_iter(&rule.definition.callers) == callers)
    }

    /// The record of a list whose caller may be created in the same write.
    pub(super) fn server_list(
        &self,
        mut list: NewAccessRule,
        by: &str,
        now: Timestamp,
    ) -> Result<AccessRule, AccessError> {
        let known = self.server_list_replaced_by(&list);
        if let Some(known) = known {
            list = NewAccessRule {
                except_servers: list.except_servers,
                ..known.definition.clone()
            };
        }
        let for_everyone = NewAccessRule {
            callers: vec![RuleCaller::Everyone],
            ..list.clone()
        };
        let checked = self.rule_after(known, &for_everyone, &HashSet::new(), by, now)?;
        Ok(AccessRule {
            definition: list,
            ..checked
        })
    }

    /// The lists and grants that are removed with a user, because they name no other caller.
    pub(super) fn server_lists_ending_with(&self, gone: &RuleCaller) -> Vec<RuleId> {
        if !matches!(gone, RuleCaller::User(_)) {
            return Vec::new();
        }
        let is_own = |rule: &&AccessRule| {
            (rule.definition.except_servers.is_some() || rule.definition.is_grant())
                && rule.definition.callers.iter().all(|caller| caller == gone)
        };
        self.rules.values().filter(is_own).map(|rule| rule.id).collect()
    }

    /// The lists that have this server, without it: a later server of this name was not chosen.
    pub(super) fn server_lists_without(&self, server: &str) -> Vec<AccessRule> {
        let mut changed = Vec::new();
        for known in self.rules.values() {
            if known
                .definition
                .except_servers
                .iter()
                .flatten()
                .any(|name| name == server)
            {
                let mut rule = known.clone();
                rule.definition
                    .except_servers
                    .get_or_insert_default()
                    .retain(|name| name != server);
                changed.push(rule);
            }
        }
        changed
    }
}

/// Refuses a list in a rule that says anything else than "only these servers".
pub(super) fn check(rule: &NewAccessRule) -> Result<(), AccessError> {
    let Some(servers) = &rule.except_servers else {
        return Ok(());
    };
    let is_whole = rule.tools.is_empty()
        && rule.annotations.is_empty()
        && rule.after.is_empty()
        && rule.condition.is_none();
    if rule.effect != RuleEffect::Deny || rule.servers != ["*"] || !is_whole {
        let reason = "`except_servers` requires the effect `deny`, \"*\" as `servers`, and no `tools`, `annotations`, `condition` or `after`";
        return Err(AccessError::Rule(reason.to_owned()));
    }
    if servers.len() > SERVERS_MAX {
        return Err(AccessError::Rule(format!(
            "`except_servers` can have at most {SERVERS_MAX} names"
        )));
    }
    for name in servers {
        ServerName::new(name).map_err(|error| {
            AccessError::Rule(format!("`except_servers` takes names, and no patterns: {error}"))
        })?;
    }
    Ok(())
}
