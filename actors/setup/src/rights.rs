//! The part of a plan that declares who gets which access and which rights. Pure.

use std::collections::{BTreeMap, BTreeSet};

use troupe_policy::{ImpactScope, Policy, is_active};
use troupe_protocol::access::{AccessImpact, NewAccessRule, Role, RuleCaller, RuleEffect};
use troupe_protocol::pattern::{matches, matches_any};
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_protocol::setup::{GroupSetup, Setup, SetupAction, SetupChange, UserSetup};

use crate::ObjectId;

/// Longer lists of callers are shown as groups.
const CALLERS_LISTED_MAX: usize = 20;

/// The calls that callers gain and lose.
pub(super) fn impact_of(
    before: &Policy,
    after: &Policy,
    mut known: ImpactScope,
    changes: &[SetupChange],
) -> AccessImpact {
    // The policies compare rules, not items. So all that a virtual server offers with other items counts as gained.
    let mut refilled = ImpactScope::default();
    for change in changes {
        let has_other_items = change.fields.iter().any(|field| field.field.starts_with("items"));
        match (change.table.as_str(), change.action) {
            ("servers", SetupAction::Add) => known.new_servers.extend([change.name.clone()]),
            ("virtual_servers", SetupAction::Add) => {
                known.new_servers.extend([format!("virtual/{}", change.name)])
            }
            ("virtual_servers", SetupAction::Change) if has_other_items => {
                refilled.new_servers.insert(format!("virtual/{}", change.name));
                let same = known
                    .virtual_servers
                    .iter()
                    .find(|(server, _)| server.name.as_str() == change.name);
                refilled.virtual_servers.extend(same.cloned());
            }
            ("users" | "groups", _) => known.has_changed_callers = true,
            _ => {}
        }
    }
    let mut impact = after.analysis().impact_since(before, known);
    if !refilled.virtual_servers.is_empty() {
        let offered = after.analysis().impact_since(before, refilled);
        impact.gains.extend(offered.gains);
        impact.warnings.extend(offered.warnings);
    }
    impact
}

/// The impact with groups in place of long lists of users; `None` if it has no long list.
pub(super) fn by_group(impact: &AccessImpact, policy: &Policy) -> Option<AccessImpact> {
    let mut all = impact.gains.iter().chain(&impact.losses);
    if all.all(|affected| affected.callers.len() <= CALLERS_LISTED_MAX) {
        return None;
    }
    let mut members: BTreeMap<RuleCaller, Vec<RuleCaller>> = BTreeMap::new();
    for user in policy.users().filter(|user| is_active(user)) {
        let groups = policy.groups_of(user).into_iter().map(RuleCaller::Group);
        for group in groups.chain([RuleCaller::Everyone]) {
            members
                .entry(group)
                .or_default()
                .push(RuleCaller::User(user.name.clone()));
        }
    }
    let mut members = Vec::from_iter(members);
    members.sort_by_key(|(_, users)| std::cmp::Reverse(users.len()));
    let mut short = impact.clone();
    let all = short.gains.iter_mut().chain(&mut short.losses);
    for affected in all.filter(|affected| affected.callers.len() > CALLERS_LISTED_MAX) {
        let whole = BTreeSet::from_iter(std::mem::take(&mut affected.callers));
        let mut rest = whole.clone();
        for (group, users) in &members {
            if users.iter().all(|user| whole.contains(user)) && users.iter().any(|user| rest.contains(user)) {
                affected.callers.push(group.clone());
                for user in users {
                    rest.remove(user);
                }
            }
        }
        affected.callers.extend(rest);
    }
    Some(short)
}

/// What a group permits beyond calls.
fn delegated(group: &GroupSetup) -> Vec<String> {
    let mut rights: Vec<_> = group
        .owns
        .iter()
        .map(|server| format!("owner of {server}"))
        .collect();
    rights.extend(group.audits.then(|| "auditor".to_owned()));
    rights.extend(group.plans.then(|| "planner".to_owned()));
    rights
}

/// A gain that the impact cannot show.
pub(super) struct GainedRight {
    pub text: String,
    /// The table and name of the user or group, if it gains a role or a delegation.
    pub promoted: Option<(&'static str, String)>,
}

pub(super) fn gained(before: &Setup, after: &Setup) -> Vec<GainedRight> {
    let mut gains = Vec::new();
    let mut add = |promoted, text| gains.push(GainedRight { text, promoted });
    let is_active = |user: &&UserSetup| user.is_deactivated != Some(true);
    for (name, user) in after.users.iter().filter(|(_, user)| is_active(user)) {
        let former = before.users.get(name).filter(is_active);
        if let Some(role) = user.role
            && role > former.and_then(|former| former.role).unwrap_or(Role::User)
        {
            add(
                Some(("users", name.clone())),
                format!("user:{name} gains the role {role}"),
            );
        }
        if let Some(end) = former.and_then(|former| former.expires_at)
            && let Some(later) = user.expires_at.filter(|later| *later > end)
        {
            add(
                Some(("users", name.clone())),
                format!("user:{name} has access until {later}, and not {end}"),
            );
        }
        for group in user
            .groups
            .iter()
            .filter(|group| former.is_none_or(|former| !former.groups.contains(group)))
        {
            for right in after.groups.get(group).into_iter().flat_map(delegated) {
                add(
                    Some(("users", name.clone())),
                    format!("user:{name} becomes {right}, as a member of {group}"),
                );
            }
        }
    }
    for (name, group) in &after.groups {
        let former = before.groups.get(name).cloned().unwrap_or_default();
        let had = delegated(&former);
        let has = delegated(group);
        for right in has.iter().filter(|right| !had.contains(right)) {
            add(
                Some(("groups", name.clone())),
                format!("each member of group:{name} becomes {right}"),
            );
        }
        for claim in group.claims.iter().filter(|claim| !former.claims.contains(claim)) {
            add(
                (!has.is_empty()).then(|| ("groups", name.clone())),
                format!("accounts with the claim {claim} gain all rights of group:{name}"),
            );
        }
    }
    // The impact counts conditions without comparing them, and describes the present only.
    for (name, rule) in after
        .rules
        .iter()
        .filter(|(_, rule)| rule.effect == RuleEffect::Allow)
    {
        let former = before.rules.get(name);
        let is_beyond_impact =
            rule.condition.is_some() || former.is_some_and(|former| former.expires_at.is_some());
        if is_beyond_impact && !former.is_some_and(|former| allows_all(former, rule)) {
            add(
                None,
                format!("the rule {name} may allow more calls: {}", rule.describe()),
            );
        }
    }
    gains
}

/// Whether an object gives a caller a role, a delegation or calls.
pub(super) fn gives_rights(setup: &Setup, (table, name): &ObjectId, is_open: impl Fn(&str) -> bool) -> bool {
    match table.as_str() {
        "users" => setup.users.get(name).is_some_and(|user| {
            user.is_deactivated != Some(true) && (user.role.is_some() || !user.groups.is_empty())
        }),
        "groups" => setup
            .groups
            .get(name)
            .is_some_and(|group| *group != GroupSetup::default()),
        "rules" => setup
            .rules
            .get(name)
            .is_some_and(|rule| rule.effect == RuleEffect::Allow),
        "servers" => is_open(name),
        _ => false,
    }
}

/// Tells whether every caller may use a server without an allow rule.
pub(super) fn openness(setup: &Setup) -> impl Fn(&str) -> bool {
    let allowing = setup
        .rules
        .values()
        .filter(|rule| rule.effect == RuleEffect::Allow);
    let (patterns, names): (BTreeSet<&str>, BTreeSet<&str>) = allowing
        .flat_map(|rule| rule.servers.iter().map(String::as_str))
        .partition(|server| server.contains('*'));
    let closed = setup.access.as_ref().filter(|access| access.closed);
    let restricted = setup.access.iter().flat_map(|access| access.restricted_servers());
    let restricted: BTreeSet<&str> = restricted.map(String::as_str).collect();
    move |server| {
        closed.is_none_or(|access| access.open_servers.iter().any(|open| open == server))
            && !restricted.contains(server)
            && !names.contains(server)
            && !patterns.iter().any(|pattern| matches(pattern, server))
    }
}

/// Whether a rule certainly applies to all calls to which another rule applies, whatever their effects and callers.
pub(super) fn covers_calls(rule: &NewAccessRule, other: &NewAccessRule) -> bool {
    let end_of = |rule: &NewAccessRule| rule.expires_at.map_or(i64::MAX, |end| end.unix_ms());
    let has_annotations = !other.annotations.is_empty()
        && other
            .annotations
            .iter()
            .all(|annotation| rule.annotations.contains(annotation));
    // What the rule leaves out must be left out by the other, too.
    let mut excepted = rule
        .except_servers
        .iter()
        .flat_map(|names| names.iter().map(String::as_str).chain([BUILTIN_SERVER]));
    selects_all(&rule.servers, &other.servers)
        && excepted.all(|server| !other.is_about(server))
        && selects_all(&rule.tools, &other.tools)
        && selects_all(&rule.after, &other.after)
        && (rule.annotations.is_empty() || has_annotations)
        && (rule.condition.is_none() || rule.condition == other.condition)
        && end_of(rule) >= end_of(other)
}

/// Whether a rule certainly allows all that an allow rule does.
pub(super) fn allows_all(rule: &NewAccessRule, other: &NewAccessRule) -> bool {
    rule.effect == RuleEffect::Allow
        && (rule.callers.contains(&RuleCaller::Everyone)
            || other.callers.iter().all(|caller| rule.callers.contains(caller)))
        && covers_calls(rule, other)
}

/// Whether patterns select all that others do. An empty list selects everything.
pub(super) fn selects_all(patterns: &[String], others: &[String]) -> bool {
    patterns.is_empty() || (!others.is_empty() && others.iter().all(|other| matches_any(patterns, other)))
}
