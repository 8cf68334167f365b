//! Whether each call that a rule, guard or limit has restricted is still restricted as much, by whichever object. Future callers and
//! servers count too, so patterns are compared, and not their present matches.

use std::collections::BTreeSet;

use troupe_protocol::access::{NewAccessRule, Role, RuleCaller, RuleEffect};
use troupe_protocol::guard::{GuardAction, GuardDefinition, GuardPlace};
use troupe_protocol::limits::{LimitDefinition, LimitShare, WhenUnavailable};
use troupe_protocol::setup::RiskKind::{Opens, Unprotects};
use troupe_protocol::setup::{Setup, SetupRisk, UserSetup};
use troupe_protocol::virtual_server::VirtualItem;

use super::risk;
use crate::rights::{covers_calls, selects_all};

const WEAKENED: &str = "is removed, or may protect less";

pub(super) fn risks(before: &Setup, after: &Setup) -> Vec<SetupRisk> {
    let mut risks = of_members(before, after);
    for (name, rule) in &before.rules {
        if rule.effect == RuleEffect::Allow
            || after.rules.get(name) == Some(rule)
            || is_rule_covered(rule, before, after)
        {
            continue;
        }
        risks.push(match rule.effect {
            RuleEffect::Deny => risk(Opens, "rules", name, "is removed, or may deny less"),
            _ => risk(Unprotects, "rules", name, WEAKENED),
        });
    }
    for (name, guard) in &before.guards {
        if after.guards.get(name) != Some(guard) && !is_guard_covered(guard, before, after) {
            risks.push(risk(Unprotects, "guards", name, WEAKENED));
        }
    }
    for (name, former) in &before.limits {
        // Under another name, a limit counts from zero.
        if !after
            .limits
            .get(name)
            .is_some_and(|limit| limit_covers(limit, former))
        {
            risks.push(risk(Unprotects, "limits", name, WEAKENED));
        }
    }
    for (name, former) in &before.expectations {
        if !after
            .expectations
            .values()
            .any(|expectation| expectation == former)
        {
            risks.push(risk(Unprotects, "expectations", name, WEAKENED));
        }
    }
    for (name, former) in &before.virtual_servers {
        for item in after
            .virtual_servers
            .get(name)
            .iter()
            .flat_map(|server| &server.items)
        {
            if let Some(freed) = freed_by(item, &former.items, &after.virtual_servers[name].items) {
                let text = format!("the fixed or hidden arguments of {} change", freed.name);
                risks.push(risk(Unprotects, "virtual_servers", name, &text));
            }
        }
    }
    risks
}

/// Each entry as a list of its own. An empty list, which selects everything, is its only part.
fn parts<T: Clone>(list: &[T]) -> Vec<Vec<T>> {
    if list.is_empty() {
        return vec![Vec::new()];
    }
    list.chunks(1).map(<[T]>::to_vec).collect()
}

/// The parts of a list of servers, without the servers that the change removes.
fn remaining_servers(servers: &[String], before: &Setup, after: &Setup) -> Vec<Vec<String>> {
    let has = |setup: &Setup, name: &String| {
        setup.servers.contains_key(name) || setup.virtual_servers.contains_key(name)
    };
    let mut remaining = parts(servers);
    remaining.retain(|part| part.iter().all(|name| has(after, name) || !has(before, name)));
    remaining
}

fn is_rule_covered(former: &NewAccessRule, before: &Setup, after: &Setup) -> bool {
    let mut part = former.clone();
    for caller in &former.callers {
        let mut names = vec![RuleCaller::Everyone, caller.clone()];
        if let RuleCaller::User(name) = caller
            && before.users.contains_key(name)
        {
            let Some(user) = after.users.get(name) else {
                continue;
            };
            names.extend(callers_of(user));
        }
        let binds = |rule: &&NewAccessRule| {
            is_as_strict(rule, former) && names.iter().any(|name| rule.callers.contains(name))
        };
        let rules: Vec<_> = after.rules.values().filter(binds).collect();
        for servers in remaining_servers(&former.servers, before, after) {
            // A pattern that also fits the servers behind a virtual server sees other names of tools.
            let needs_name = servers
                .iter()
                .any(|name| after.virtual_servers.contains_key(name))
                && (!former.tools.is_empty() || former.condition.is_some());
            part.servers = servers;
            for tools in parts(&former.tools) {
                part.tools = tools;
                if !rules.iter().any(|rule| {
                    covers_calls(rule, &part) && (!needs_name || has_all(&rule.servers, &part.servers))
                }) {
                    return false;
                }
            }
        }
    }
    true
}

fn is_as_strict(rule: &NewAccessRule, former: &NewAccessRule) -> bool {
    match (rule.effect, former.effect) {
        (RuleEffect::Deny, _) => true,
        (RuleEffect::Ask, RuleEffect::Ask) => {
            // Without named approvers, administrators and owners decide.
            has_all(&former.approvers, &rule.approvers)
                && rule.approvers.is_empty() == former.approvers.is_empty()
                && (rule.in_person || !former.in_person)
        }
        _ => false,
    }
}

fn callers_of(user: &UserSetup) -> BTreeSet<RuleCaller> {
    let groups = user.groups.iter().cloned().map(RuleCaller::Group);
    groups
        .chain([RuleCaller::Role(user.role.unwrap_or(Role::User))])
        .collect()
}

/// A rule or limit also narrows when its group or role loses members.
fn of_members(before: &Setup, after: &Setup) -> Vec<SetupRisk> {
    let mut bound: BTreeSet<RuleCaller> = before
        .limits
        .values()
        .filter_map(|limit| limit.group.clone().map(RuleCaller::Group))
        .collect();
    for rule in before
        .rules
        .values()
        .filter(|rule| rule.effect != RuleEffect::Allow)
    {
        bound.extend(rule.callers.iter().cloned());
    }
    let mut risks = Vec::new();
    for (name, user) in &after.users {
        let former = before.users.get(name).map(callers_of).unwrap_or_default();
        for left in former
            .difference(&callers_of(user))
            .filter(|left| bound.contains(left))
        {
            risks.push(risk(
                Unprotects,
                "users",
                name,
                &format!("leaves {left}, which a rule or limit restricts"),
            ));
        }
    }
    for (name, group) in &after.groups {
        let loses_claim = before
            .groups
            .get(name)
            .is_some_and(|former| !has_all(&group.claims, &former.claims));
        if loses_claim && bound.contains(&RuleCaller::Group(name.clone())) {
            risks.push(risk(
                Unprotects,
                "groups",
                name,
                "loses a claim, and a rule or limit restricts the group",
            ));
        }
    }
    risks
}

pub(super) fn places_of(guard: &GuardDefinition) -> &[GuardPlace] {
    if guard.places.is_empty() {
        return &[GuardPlace::Arguments, GuardPlace::Results];
    }
    &guard.places
}

fn is_guard_covered(former: &GuardDefinition, before: &Setup, after: &Setup) -> bool {
    for servers in remaining_servers(&former.servers, before, after) {
        for find in parts(&former.find) {
            for place in places_of(former) {
                let covers = |guard: &GuardDefinition| {
                    (selects_all(&guard.servers, &servers)
                        || guard.servers.iter().any(|pattern| pattern == "*"))
                        && selects_all(&guard.tools, &former.tools)
                        && places_of(guard).contains(place)
                        && has_all(&guard.find, &find)
                        && acts_as_strictly(guard, former, *place)
                };
                if !after.guards.values().any(covers) {
                    return false;
                }
            }
        }
    }
    true
}

fn acts_as_strictly(guard: &GuardDefinition, former: &GuardDefinition, place: GuardPlace) -> bool {
    let strictness = |action: GuardAction| match action.at(place) {
        GuardAction::Note => 0,
        GuardAction::MaskResults | GuardAction::Mask => 1,
        GuardAction::Refuse => 2,
    };
    let keeps_webhook = former.webhook.as_ref().is_none_or(|old| {
        guard.webhook.as_ref().is_some_and(|new| {
            new.url == old.url
                && (new.secret.is_some() || old.secret.is_none())
                && (new.when_unavailable == WhenUnavailable::Refuse || new == old)
        })
    });
    keeps_webhook
        && strictness(guard.action) >= strictness(former.action)
        && is_within(guard.keep_results_over_bytes, former.keep_results_over_bytes)
        && guard.hold_changed_tools >= former.hold_changed_tools
        && guard.hold_new_tools >= former.hold_new_tools
}

/// Whether all that passes a limit would have passed the former one.
fn limit_covers(limit: &LimitDefinition, former: &LimitDefinition) -> bool {
    let periods = former
        .per
        .zip(limit.per)
        .map_or(1, |(old, new)| old.ms().div_ceil(new.ms()));
    let count = |max: Option<u64>| max.map(|max| max.saturating_mul(periods));
    let cost = |max: Option<f64>| max.map(|max| max * periods as f64);
    let shared_by = |each| match each {
        LimitShare::Key => 0,
        LimitShare::User => 1,
        LimitShare::Together => 2,
    };
    let filters = [
        (&limit.user, &former.user),
        (&limit.group, &former.group),
        (&limit.key, &former.key),
        (&limit.server, &former.server),
        (&limit.tool, &former.tool),
        (&limit.model, &former.model),
    ];
    filters
        .iter()
        .all(|(new, old)| selects_all(new.as_slice(), old.as_slice()))
        && shared_by(limit.each) >= shared_by(former.each)
        && (limit.when_unavailable == WhenUnavailable::Refuse
            || former.when_unavailable == WhenUnavailable::Allow)
        && limit.prices.keys().eq(former.prices.keys())
        && limit
            .prices
            .values()
            .zip(former.prices.values())
            .all(|(new, old)| new >= old)
        && is_within(limit.calls_at_once, former.calls_at_once)
        && is_within(count(limit.calls), former.calls)
        && is_within(count(limit.tokens), former.tokens)
        && is_within(cost(limit.cost), former.cost)
        && is_within(cost(limit.model_cost), former.model_cost)
}

/// A former item with fixed or hidden arguments, whose tool this item offers with other arguments.
fn freed_by<'a>(
    item: &VirtualItem,
    former: &'a [VirtualItem],
    present: &[VirtualItem],
) -> Option<&'a VirtualItem> {
    let is_same_tool =
        |one: &VirtualItem, other: &VirtualItem| one.server == other.server && one.name == other.name;
    if item.is_whole() {
        return former.iter().find(|old| {
            old.server == item.server
                && old.conceals_any()
                && !present.iter().any(|new| is_same_tool(old, new))
        });
    }
    let is_kept = |old: &VirtualItem| {
        old.hidden.is_subset(&item.hidden)
            && old
                .fixed
                .iter()
                .all(|(name, value)| item.fixed.get(name) == Some(value))
    };
    let mut same = former.iter().filter(|old| is_same_tool(old, item));
    if same.clone().any(is_kept) {
        return None;
    }
    same.next()
}

fn has_all<T: PartialEq>(all: &[T], part: &[T]) -> bool {
    part.iter().all(|item| all.contains(item))
}

fn is_within<T: PartialOrd>(max: Option<T>, former: Option<T>) -> bool {
    former.is_none_or(|former| max.is_some_and(|max| max <= former))
}
