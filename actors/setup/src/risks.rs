//! What a change opens, leaves unprotected, stops or destroys. A change that may weaken a protection counts as one that does. Pure.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use troupe_protocol::access::{AccessImpact, NewAccessRule, Role, RuleCaller, RuleEffect, SecretTemplate};
use troupe_protocol::guard::GuardDefinition;
use troupe_protocol::limits::LimitDefinition;
use troupe_protocol::pattern::matches;
use troupe_protocol::server::{ClearText, NewServer, names_credential};
use troupe_protocol::setup::RiskKind::{self, Destroys, Opens, Stops, Unprotects};
use troupe_protocol::setup::{Setup, SetupRisk};
use troupe_registry::origin_of;
use troupe_secrets::sensitive::without_credentials;

use crate::Id;
use crate::files::Fault;

const WEAKENED: &str = "is removed, or may protect less";
const MOVED: &str = "keeps its credentials, but gets another address or command";

struct Risks<'a> {
    before: &'a Setup,
    after: &'a Setup,
    found: Vec<SetupRisk>,
}

/// `doubts` are names of tools that match nothing; `lost` has the belongings that objects lose, in words.
pub(super) fn risks_of(
    before: &Setup,
    after: &Setup,
    impact: &AccessImpact,
    doubts: &[Fault],
    lost: &BTreeMap<Id, Vec<String>>,
) -> Vec<SetupRisk> {
    let mut risks = Risks {
        before,
        after,
        found: Vec::new(),
    };
    risks.of_access(impact);
    risks.of_rules();
    risks.of_members();
    risks.of_protections();
    risks.of_servers();
    risks.of_models();
    for doubt in doubts {
        let [table, name, ..] = doubt.path.as_slice() else {
            continue;
        };
        let protects = match table.as_str() {
            "rules" => after
                .rules
                .get(name)
                .is_some_and(|rule| rule.effect != RuleEffect::Allow),
            other => matches!(other, "guards" | "limits"),
        };
        if protects {
            risks.add(Unprotects, table, name, &doubt.text);
        }
    }
    for ((table, name), belongings) in lost {
        let stays = table == "servers" && after.servers.contains_key(name);
        let verb = if stays { "loses" } else { "is removed with" };
        risks.add(
            Destroys,
            table,
            name,
            &format!("{verb} {}", belongings.join(", ")),
        );
    }
    risks.found.sort();
    risks.found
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
    move |server| {
        closed.is_none_or(|access| access.open_servers.iter().any(|open| open == server))
            && !names.contains(server)
            && !patterns.iter().any(|pattern| matches(pattern, server))
    }
}

impl Risks<'_> {
    fn add(&mut self, kind: RiskKind, table: &str, name: &str, text: &str) {
        self.found.push(SetupRisk {
            kind,
            table: table.to_owned(),
            name: name.to_owned(),
            text: text.to_owned(),
        });
    }

    fn of_access(&mut self, impact: &AccessImpact) {
        let (before, after) = (self.before, self.after);
        let is_open = openness(after);
        let is_usable = |name: &str| {
            before
                .servers
                .get(name)
                .is_some_and(|server| target_of(server).is_some())
        };
        for name in after.servers.keys() {
            if !is_usable(name) && before.servers.get(name) != after.servers.get(name) && is_open(name) {
                self.add(
                    Opens,
                    "servers",
                    name,
                    "is new, and open to every user: no allow rule names it",
                );
            }
        }
        for name in &impact.opened {
            let (table, name) = match name.strip_prefix("virtual/") {
                Some(name) => ("virtual_servers", name),
                None => ("servers", name.as_str()),
            };
            self.add(Opens, table, name, "becomes open to every user");
        }
        // The list of gains is incomplete.
        for warning in &impact.warnings {
            self.add(Opens, "access", "", warning);
        }
        let is_closed = |setup: &Setup| setup.access.as_ref().is_some_and(|access| access.closed);
        if is_closed(before) && !is_closed(after) {
            self.add(
                Unprotects,
                "access",
                "",
                "new servers are no longer closed by default",
            );
        }
    }

    fn of_rules(&mut self) {
        // A rule may have moved to another name.
        let is_covered = |name: &str, rule: &NewAccessRule, by: &Setup| {
            let mut others = by.rules.get(name).into_iter().chain(by.rules.values());
            others.any(|other| rule_covers(other, rule))
        };
        let (before, after) = (self.before, self.after);
        for (name, rule) in &before.rules {
            match rule.effect {
                RuleEffect::Allow => {}
                _ if is_covered(name, rule, after) => {}
                RuleEffect::Deny => self.add(Opens, "rules", name, "is removed, or may deny less"),
                RuleEffect::Ask => self.add(Unprotects, "rules", name, WEAKENED),
            }
        }
        for (name, rule) in &after.rules {
            let is_for_all = rule.callers.contains(&RuleCaller::Everyone)
                || rule.callers.contains(&RuleCaller::Role(Role::User));
            if rule.effect == RuleEffect::Allow && is_for_all && !is_covered(name, rule, before) {
                let text = format!("allows every user calls at {}", rule.servers.join(", "));
                self.add(Opens, "rules", name, &text);
            }
        }
    }

    /// A rule or limit also narrows when its group loses members.
    fn of_members(&mut self) {
        let (before, after) = (self.before, self.after);
        let mut bound: BTreeSet<&String> = before
            .limits
            .values()
            .filter_map(|limit| limit.group.as_ref())
            .collect();
        for rule in before
            .rules
            .values()
            .filter(|rule| rule.effect != RuleEffect::Allow)
        {
            for caller in &rule.callers {
                if let RuleCaller::Group(group) = caller {
                    bound.insert(group);
                }
            }
        }
        for (name, former, user) in kept(&before.users, &after.users) {
            for group in &former.groups {
                if bound.contains(group) && !user.groups.contains(group) {
                    let text = format!("leaves the group {group}, which a rule or limit restricts");
                    self.add(Unprotects, "users", name, &text);
                }
            }
        }
        for (name, former, group) in kept(&before.groups, &after.groups) {
            if bound.contains(name) && !has_all(&group.claims, &former.claims) {
                self.add(
                    Unprotects,
                    "groups",
                    name,
                    "loses a claim, and a rule or limit restricts the group",
                );
            }
        }
    }

    fn of_protections(&mut self) {
        let (before, after) = (self.before, self.after);
        for (name, former) in &before.guards {
            if !after.guards.values().any(|guard| guard_covers(guard, former)) {
                self.add(Unprotects, "guards", name, WEAKENED);
            }
        }
        for (name, former) in &before.limits {
            // Under another name, a limit counts from zero.
            if !after
                .limits
                .get(name)
                .is_some_and(|limit| limit_covers(limit, former))
            {
                self.add(Unprotects, "limits", name, WEAKENED);
            }
        }
        for (name, former) in &before.expectations {
            if !after
                .expectations
                .values()
                .any(|expectation| expectation == former)
            {
                self.add(Unprotects, "expectations", name, WEAKENED);
            }
        }
        for (name, former) in &before.virtual_servers {
            let Some(server) = after.virtual_servers.get(name) else {
                self.add(Stops, "virtual_servers", name, "is removed");
                continue;
            };
            for item in former
                .items
                .iter()
                .filter(|item| !item.fixed.is_empty() || !item.hidden.is_empty())
            {
                let stays = server.items.iter().any(|new| {
                    (&new.server, &new.name, &new.fixed, &new.hidden)
                        == (&item.server, &item.name, &item.fixed, &item.hidden)
                });
                if !stays {
                    let text = format!("the fixed or hidden arguments of {} change", item.name);
                    self.add(Unprotects, "virtual_servers", name, &text);
                }
            }
        }
    }

    fn of_servers(&mut self) {
        let (before, after) = (self.before, self.after);
        for (name, former) in before
            .servers
            .iter()
            .filter(|(_, server)| server.enabled != Some(false))
        {
            match after.servers.get(name) {
                None => self.add(Stops, "servers", name, "is removed"),
                Some(server) if server.enabled != former.enabled => {
                    self.add(
                        Stops,
                        "servers",
                        name,
                        "is disabled, or waits for a missing secret",
                    );
                }
                Some(_) => {}
            }
        }
        for (name, former, server) in kept(&before.servers, &after.servers) {
            if let Some(old) = &former.sandbox
                && !server.sandbox.as_ref().is_some_and(|new| {
                    has_all(&old.allow_read, &new.allow_read)
                        && has_all(&old.allow_write, &new.allow_write)
                        && has_all(&old.allow_hosts, &new.allow_hosts)
                        && has_all(&old.install_env, &new.install_env)
                })
            {
                self.add(
                    Unprotects,
                    "servers",
                    name,
                    "its sandbox is removed, or permits more",
                );
            }
            if target_of(former) != target_of(server) && has_credentials(server) {
                self.add(Unprotects, "servers", name, MOVED);
            }
            let entered = account_values(former);
            if let Some(value) = account_values(server).difference(&entered).next() {
                let text = format!("works only for users who enter the personal value {value}");
                self.add(Stops, "servers", name, &text);
            }
        }
    }

    fn of_models(&mut self) {
        let (before, after) = (self.before, self.after);
        let default_of = |setup: &Setup| setup.assistant.as_ref()?.default_model.clone();
        if let Some(name) = default_of(before)
            && (default_of(after).is_none() || !after.language_models.contains_key(&name))
        {
            self.add(
                Stops,
                "language_models",
                &name,
                "is removed, or no model is the default any more",
            );
        }
        for (name, former, model) in kept(&before.language_models, &after.language_models) {
            let has_credentials = model.api_key_secret.is_some() || !model.headers.is_empty();
            if has_credentials && origin_of(&former.url) != origin_of(&model.url) {
                self.add(Unprotects, "language_models", name, MOVED);
            }
        }
    }
}

/// The objects that exist before and after.
fn kept<'a, T>(
    before: &'a BTreeMap<String, T>,
    after: &'a BTreeMap<String, T>,
) -> impl Iterator<Item = (&'a String, &'a T, &'a T)> {
    before
        .iter()
        .filter_map(move |(name, former)| Some((name, former, after.get(name)?)))
}

fn has_all<T: PartialEq>(all: &[T], part: &[T]) -> bool {
    part.iter().all(|item| all.contains(item))
}

/// As [`has_all`], for lists in which no entry means everything.
fn selects_all<T: PartialEq>(all: &[T], part: &[T]) -> bool {
    all.is_empty() || (!part.is_empty() && has_all(all, part))
}

/// Whether a rule certainly does all that another rule does.
pub(super) fn rule_covers(rule: &NewAccessRule, other: &NewAccessRule) -> bool {
    let end_of = |rule: &NewAccessRule| rule.expires_at.map_or(i64::MAX, |end| end.unix_ms());
    rule.effect == other.effect
        && has_all(&rule.servers, &other.servers)
        && (rule.callers.contains(&RuleCaller::Everyone) || has_all(&rule.callers, &other.callers))
        && selects_all(&rule.tools, &other.tools)
        && selects_all(&rule.annotations, &other.annotations)
        && (rule.condition.is_none() || rule.condition == other.condition)
        && rule.approvers == other.approvers
        && (rule.in_person || !other.in_person)
        && end_of(rule) >= end_of(other)
}

fn guard_covers(guard: &GuardDefinition, former: &GuardDefinition) -> bool {
    let rest = GuardDefinition {
        servers: former.servers.clone(),
        tools: former.tools.clone(),
        find: former.find.clone(),
        ..guard.clone()
    };
    rest == *former
        && selects_all(&guard.servers, &former.servers)
        && selects_all(&guard.tools, &former.tools)
        && has_all(&guard.find, &former.find)
}

fn limit_covers(limit: &LimitDefinition, former: &LimitDefinition) -> bool {
    fn is_within<T: PartialOrd>(max: Option<T>, former: Option<T>) -> bool {
        former.is_none_or(|former| max.is_some_and(|max| max <= former))
    }
    let rest = LimitDefinition {
        calls: former.calls,
        calls_at_once: former.calls_at_once,
        cost: former.cost,
        tokens: former.tokens,
        model_cost: former.model_cost,
        ..limit.clone()
    };
    rest == *former
        && is_within(limit.calls, former.calls)
        && is_within(limit.calls_at_once, former.calls_at_once)
        && is_within(limit.cost, former.cost)
        && is_within(limit.tokens, former.tokens)
        && is_within(limit.model_cost, former.model_cost)
}

/// What receives a server's credentials: an origin, or a command line.
fn target_of(server: &NewServer) -> Option<String> {
    let of_openapi = server
        .openapi
        .as_ref()
        .and_then(|source| source.base_url.as_ref());
    let of_grpc = server.grpc.as_ref().and_then(|source| source.url.as_ref());
    match server.url.as_ref().or(of_openapi).or(of_grpc) {
        Some(url) => Some(origin_of(url)),
        None => Some(json!([server.command.as_ref()?, server.args, server.cwd]).to_string()),
    }
}

/// The names of the values that each user enters for a personal account.
fn account_values(server: &NewServer) -> BTreeSet<String> {
    let values = server
        .headers
        .values()
        .chain(server.env.values())
        .map(ClearText::expose);
    let texts = values.chain(server.url.iter().chain(&server.args).map(String::as_str));
    let secrets = texts.filter_map(|text| SecretTemplate::new(text).ok());
    let secrets = secrets.flat_map(|template| template.secrets());
    secrets
        .filter_map(|secret| secret.account_value().map(str::to_owned))
        .collect()
}

fn has_credentials(server: &NewServer) -> bool {
    let mut texts = server.url.iter().chain(&server.args);
    let written = json!({ "url": server.url, "args": server.args });
    server.accounts.is_some()
        || without_credentials("", &written) != written
        || server.token_audience.is_some()
        || !server.headers.is_empty()
        || server
            .openapi
            .as_ref()
            .is_some_and(|source| !source.security.is_empty())
        || server
            .env
            .iter()
            .any(|(name, value)| value.is_template() || names_credential(name))
        || texts.any(|text| SecretTemplate::is_meant_by(text))
}
