//! Who gains and who loses by a change of the rules. Pure.
//!
//! No server is asked for its tools. Both policies decide on examples: each tool that a rule or key names, and one that none names.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use troupe_protocol::access::{
    AccessImpact, AffectedCalls, Principal, Role, RuleCaller, RuleEffect, ServerAccess, ToolAnnotation,
    ToolAnnotations, Via,
};
use troupe_protocol::mcp::names::split_name;
use troupe_protocol::pattern::without_server;
use troupe_protocol::virtual_server::{VirtualKind, WHOLE};
use troupe_registry::VirtualServer;

use super::action::{Action, Arguments, is_usable_at};
use super::caller::Caller;
use super::condition::strings_in;
use super::decision::Policy;
use super::rule::{CompiledRule, RuleMatch};
use crate::rules::overview::PolicyAnalysis;

/// The most examples that are decided for one change.
const DECISIONS_MAX: usize = 1_000_000;
/// Stands for the tools that no rule names: only `*` fits it.
const OTHER_TOOL: &str = "\0";

/// The callers and servers that a change may affect.
#[derive(Debug, Default)]
pub struct ImpactScope {
    /// Users, and keys.
    pub principals: Vec<Principal>,
    pub servers: BTreeSet<String>,
    /// Each with [`Via::shares_name`].
    pub virtual_servers: Vec<(Arc<VirtualServer>, bool)>,
    /// The servers that did not exist before; `virtual/NAME` for virtual servers.
    pub new_servers: BTreeSet<String>,
    /// Whether users or groups differ between the policies.
    pub has_changed_callers: bool,
}

/// Calls that the rules cannot tell apart, except by annotations and arguments.
struct CallClass<'a> {
    via: Option<Arc<Via>>,
    server: &'a str,
    /// The tool's name at its server and for clients; `None` for resources and prompts.
    tool: Option<(&'a str, &'a str)>,
}

/// How much of an example's calls a caller may make.
#[derive(Clone, Copy, PartialEq, Eq)]
enum AllowedShare {
    Nothing,
    /// The numbers of conditional rules that allow (`usize::MAX` if none is needed) and deny.
    Some {
        allowing: usize,
        denying: usize,
    },
}

impl AllowedShare {
    const ALL: Self = Self::Some {
        allowing: usize::MAX,
        denying: 0,
    };

    fn exceeds(self, other: Self) -> bool {
        match (self, other) {
            (Self::Nothing, _) => false,
            (_, Self::Nothing) => true,
            (
                Self::Some { allowing, denying },
                Self::Some {
                    allowing: others,
                    denying: denied,
                },
            ) => allowing > others || denying < denied,
        }
    }
}

/// How many of an example's calls a caller gains, or loses.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ChangedShare {
    Nothing,
    Part,
    /// Every call if the tool is read-only, and otherwise none.
    IfReadOnly,
    All,
}

/// What callers gain and lose when one policy replaces another.
pub fn impact_of(before: &Policy, after: &Policy, known: &ImpactScope) -> AccessImpact {
    let mut comparison = PolicyComparison {
        before,
        after,
        known,
        decisions: 0,
        impact: AccessImpact::default(),
    };
    for server in &known.servers {
        comparison.of_server(server);
    }
    for (server, shares_name) in &known.virtual_servers {
        comparison.of_virtual(server, *shares_name);
    }
    if comparison.decisions > DECISIONS_MAX {
        let warning = "the change affects too many callers and servers to list all of them";
        comparison.impact.warnings.push(warning.to_owned());
    }
    comparison.impact
}

/// The tools of a rule, and the texts in its condition that may be names of tools.
fn tools_named(compiled: &CompiledRule) -> impl Iterator<Item = &str> {
    let conditions = compiled.condition.iter().flatten();
    let by_name = conditions.filter(|condition| condition.is_about_tools && !condition.needs_arguments);
    let listed = compiled.rule.definition.tools.iter().map(String::as_str);
    listed.chain(by_name.flat_map(|condition| strings_in(&condition.expression)))
}

struct PolicyComparison<'a> {
    before: &'a Policy,
    after: &'a Policy,
    known: &'a ImpactScope,
    decisions: usize,
    impact: AccessImpact,
}

impl<'a> PolicyComparison<'a> {
    fn of_server(&mut self, server: &str) {
        if !self.differs(None, server) && !self.known.new_servers.contains(server) {
            return;
        }
        let before = self.before;
        let after = self.after;
        self.note_state(server, |policy| policy.analysis().is_closed(server));
        let rules = before
            .rules_about(None, server)
            .chain(after.rules_about(None, server));
        let of_rules: Vec<&str> = rules.flat_map(tools_named).collect();
        let servers = &self.known.servers;
        let is_of_other_server = |tool: &str| {
            without_server(tool, server).is_none()
                && split_name(tool, |other| servers.contains(other)).is_some()
        };
        self.compare(server, |caller| {
            let of_key = caller.key().into_iter().flat_map(|key| &key.scope.tools);
            let of_key = of_key
                .map(String::as_str)
                .filter(|tool| !is_of_other_server(tool));
            let named = of_rules.iter().copied().chain(of_key);
            let named = named.map(|tool| without_server(tool, server).unwrap_or(tool));
            let tools: BTreeSet<&str> = named.filter(|tool| *tool != "*").chain([OTHER_TOOL]).collect();
            let tools = tools.into_iter().map(|tool| Some((tool, tool))).chain([None]);
            tools
                .map(|tool| CallClass {
                    via: None,
                    server,
                    tool,
                })
                .collect()
        });
    }

    fn of_virtual(&mut self, server: &VirtualServer, shares_name: bool) {
        let items = &server.definition.items;
        let whole = Via::new(&server.name, shares_name, items);
        let behind = server.servers();
        let name = format!("virtual/{}", server.name);
        if !self.known.new_servers.contains(&name)
            && !behind
                .iter()
                .any(|behind| self.differs(Some(&whole), behind.as_str()))
        {
            return;
        }
        self.note_state(&name, |policy| {
            let mut rules = policy.rules_about(None, server.name.as_str());
            rules.any(|compiled| {
                compiled.rule.definition.effect == RuleEffect::Allow && compiled.is_about_virtual(&whole, "")
            })
        });
        let ways: Vec<Arc<Via>> = items
            .iter()
            .map(|item| Arc::new(Via::new(&server.name, shares_name, [item])))
            .collect();
        let policies = [self.before, self.after];
        self.compare(&name, |caller| {
            let mut examples = Vec::new();
            for (item, via) in items.iter().zip(&ways) {
                let is_tool = item.kind() == VirtualKind::Tool;
                let mut tools = BTreeSet::from([is_tool.then(|| (item.name.as_str(), item.exposed_name()))]);
                // Rules and scopes can tell the tools of a whole server apart.
                if is_tool && item.is_whole() {
                    let behind = item.server.as_str();
                    let rules = policies
                        .iter()
                        .flat_map(|policy| policy.rules_about(Some(via), behind));
                    let of_key = caller.key().into_iter().flat_map(|key| &key.scope.tools);
                    for tool in rules.flat_map(tools_named).chain(of_key.map(String::as_str)) {
                        let own_name = without_server(tool, behind)
                            .or_else(|| without_server(tool, server.name.as_str()));
                        let tool = own_name.unwrap_or(tool);
                        if !server.names(&item.server, VirtualKind::Tool, tool) {
                            tools.insert(Some((tool, tool)));
                        }
                    }
                }
                examples.extend(tools.into_iter().map(|tool| CallClass {
                    via: Some(Arc::clone(via)),
                    server: item.server.as_str(),
                    tool,
                }));
            }
            examples
        });
    }

    fn differs(&self, via: Option<&Via>, server: &str) -> bool {
        let [before, after] = [self.before, self.after]
            .map(|policy| policy.rules_about(via, server).map(|compiled| &compiled.rule));
        self.known.has_changed_callers
            || !before.eq(after)
            || self.before.defaults.access(server) != self.after.defaults.access(server)
    }

    fn note_state(&mut self, name: &str, is_closed: impl Fn(&Policy) -> bool) {
        match (is_closed(self.before), is_closed(self.after)) {
            _ if self.known.new_servers.contains(name) => {}
            (false, true) => self.impact.closed.push(name.to_owned()),
            (true, false) => self.impact.opened.push(name.to_owned()),
            _ => {}
        }
    }

    /// Adds the gains and losses of all callers at one server.
    fn compare<'e>(&mut self, name: &str, examples_for: impl Fn(&Caller<'e>) -> Vec<CallClass<'e>>)
    where
        'a: 'e,
    {
        let before = self.before;
        let after = self.after;
        let known = self.known;
        let is_new = known.new_servers.contains(name);
        let mut found: BTreeMap<RuleCaller, [String; 2]> = BTreeMap::new();
        for principal in &known.principals {
            if self.decisions > DECISIONS_MAX {
                break;
            }
            let caller = after.caller(principal);
            let examples = examples_for(&caller);
            let shares: Vec<[ChangedShare; 2]> = examples
                .iter()
                .map(|example| self.shares(principal, example, is_new))
                .collect();
            let calls = [0, 1].map(|side| describe(&examples, |at| shares[at][side]));
            let user = caller.user().or_else(|| before.caller(principal).user());
            let user = user.map(|user| RuleCaller::User(user.name.clone()));
            match (caller.key(), user) {
                // Users come before their keys.
                (Some(_), Some(user)) if found.get(&user) == Some(&calls) => {}
                (Some(key), _) => drop(found.insert(RuleCaller::Key(key.name.clone()), calls)),
                (None, Some(user)) => drop(found.insert(user, calls)),
                (None, None) => drop(found.insert(RuleCaller::Everyone, calls)),
            }
        }
        for (side, all) in [&mut self.impact.gains, &mut self.impact.losses]
            .into_iter()
            .enumerate()
        {
            let mut by_calls: BTreeMap<&String, Vec<RuleCaller>> = BTreeMap::new();
            for (caller, calls) in found.iter().filter(|(_, calls)| !calls[side].is_empty()) {
                by_calls.entry(&calls[side]).or_default().push(caller.clone());
            }
            for (calls, callers) in by_calls {
                match all
                    .iter_mut()
                    .find(|same| same.calls == *calls && same.callers == callers)
                {
                    Some(same) => same.servers.push(name.to_owned()),
                    None => all.push(AffectedCalls {
                        callers,
                        servers: vec![name.to_owned()],
                        calls: calls.clone(),
                    }),
                }
            }
        }
    }

    /// The gain and the loss of a principal.
    fn shares(&mut self, principal: &Principal, example: &CallClass<'_>, is_new: bool) -> [ChangedShare; 2] {
        let sides = [self.before, self.after].map(|policy| {
            let principal = Principal {
                via: example.via.clone(),
                role: policy.analysis().role_of(principal),
                ..principal.clone()
            };
            (policy, principal)
        });
        let needs_annotations = sides
            .iter()
            .any(|(policy, principal)| policy.needs_annotations(principal, example.server));
        let reaches = annotations_to_try(needs_annotations).map(|annotations| {
            let action = example.tool.map_or(Action::Read, |(name, _)| Action::Tool {
                name,
                annotations,
                arguments: Arguments::Any,
            });
            [0, 1].map(|side| match &sides[side] {
                _ if is_new && side == 0 => AllowedShare::Nothing,
                (policy, principal) => policy.analysis().reach(principal, example.server, &action),
            })
        });
        let reaches: Vec<[AllowedShare; 2]> = reaches.collect();
        self.decisions += reaches.len();
        [(1, 0), (0, 1)].map(|(more, less)| {
            let is_whole = |reach: &[AllowedShare; 2]| {
                reach[more] == AllowedShare::ALL && reach[less] == AllowedShare::Nothing
            };
            let is_changed = |reach: &[AllowedShare; 2]| reach[more].exceeds(reach[less]);
            let follows_read_only = |(annotations, reach): (ToolAnnotations, &[AllowedShare; 2])| {
                if annotations.has(ToolAnnotation::ReadOnly) {
                    is_whole(reach)
                } else {
                    !is_changed(reach)
                }
            };
            if reaches.iter().all(is_whole) {
                ChangedShare::All
            } else if !reaches.iter().any(is_changed) {
                ChangedShare::Nothing
            } else if annotations_to_try(needs_annotations)
                .zip(&reaches)
                .all(follows_read_only)
            {
                ChangedShare::IfReadOnly
            } else {
                ChangedShare::Part
            }
        })
    }
}

/// Every combination of the four hints, or only one if they make no difference.
pub(super) fn annotations_to_try(are_needed: bool) -> impl Iterator<Item = ToolAnnotations> {
    (0..if are_needed { 16_u8 } else { 1 })
        .map(|bits| ToolAnnotations::of_hints([1, 2, 4, 8].map(|bit| Some(bits & bit != 0))))
}

impl PolicyAnalysis<'_> {
    /// The role of a user or key under this policy. A token brings its own.
    pub(super) fn role_of(self, principal: &Principal) -> Role {
        if principal.account.is_some() {
            return principal.role;
        }
        let caller = self.policy.caller(principal);
        let roles = caller
            .key()
            .map(|key| key.role)
            .into_iter()
            .chain(caller.user().map(|user| user.role));
        roles.min().unwrap_or(principal.role)
    }

    /// Whether the principal may make this call with some arguments.
    pub(super) fn reaches(self, principal: &Principal, server: &str, action: &Action<'_>) -> bool {
        self.reach(principal, server, action) != AllowedShare::Nothing
    }

    /// Whether the calls of users need an allow rule.
    pub fn is_closed(self, server: &str) -> bool {
        let mut rules = self.policy.rules_about(None, server);
        self.policy.defaults.access(server) != ServerAccess::Open
            || rules.any(|compiled| compiled.rule.definition.closes(server))
    }

    fn reach(self, principal: &Principal, server: &str, action: &Action<'_>) -> AllowedShare {
        let caller = self.policy.caller(principal);
        let address = principal.virtual_server().map(|name| name.as_str());
        if !caller.key().is_none_or(|key| is_usable_at(key, address))
            || !self.policy.decide(&caller, server, action).allowed
        {
            return AllowedShare::Nothing;
        }
        let is_served = self.policy.serves_as_admin(&caller, server);
        let mut allowing = 0_usize;
        let mut denying = 0;
        for compiled in self.policy.rules_about(caller.via(), server) {
            match (
                compiled.rule.definition.effect,
                compiled.applies(&caller, server, action),
            ) {
                (RuleEffect::Allow, _) if is_served && compiled.is_about(server) => {}
                (RuleEffect::Allow, RuleMatch::Yes) => allowing = usize::MAX,
                (RuleEffect::Allow, RuleMatch::Perhaps) => allowing = allowing.saturating_add(1),
                (RuleEffect::Deny, RuleMatch::Perhaps) => denying += 1,
                _ => {}
            }
        }
        AllowedShare::Some {
            allowing: if allowing == 0 { usize::MAX } else { allowing },
            denying,
        }
    }
}

/// "resources, prompts, all tools except a; some calls of a". Empty if no example has a share.
fn describe(examples: &[CallClass<'_>], share_of: impl Fn(usize) -> ChangedShare) -> String {
    let phrase = |share: ChangedShare| {
        let mut with = Vec::new();
        let mut without = Vec::new();
        let mut parts = Vec::new();
        for (at, example) in examples.iter().enumerate() {
            match (example.tool, share_of(at) == share) {
                (Some((_, name)), true) => with.push(name),
                (Some((_, name)), false) => without.push(name),
                (None, true) => parts = vec!["resources, prompts".to_owned()],
                (None, false) => {}
            }
        }
        match (with.is_empty(), without.is_empty()) {
            (true, _) => {}
            (false, true) => parts.push("all tools".to_owned()),
            _ if with.contains(&OTHER_TOOL) || (with.contains(&WHOLE) && !without.contains(&WHOLE)) => {
                parts.push(format!("all tools except {}", without.join(" and ")))
            }
            _ => {
                let named = with.iter().map(|name| {
                    if *name == WHOLE {
                        "the tools of a whole server"
                    } else {
                        name
                    }
                });
                parts.push(Vec::from_iter(named).join(", "));
            }
        }
        parts.join(", ")
    };
    let mut phrases = Vec::new();
    for (before, share, after) in [
        ("", ChangedShare::All, ""),
        ("", ChangedShare::IfReadOnly, ", if marked as read-only"),
        ("some calls of ", ChangedShare::Part, ""),
    ] {
        let calls = phrase(share);
        if !calls.is_empty() {
            phrases.push(format!("{before}{calls}{after}"));
        }
    }
    phrases.join("; ")
}
