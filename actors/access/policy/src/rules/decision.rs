//! The rules, and what they decide. Pure but for the clock, which only keys and rules with an end need.

use std::collections::{HashMap, HashSet};
use std::fmt;

use troupe_protocol::access::{
    AccessDefault, AccessRule, Group, KeyId, Principal, RuleEffect, RuleId, ServerAccess, ToolAnnotations,
    User, UserId, Via,
};
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_protocol::time::Timestamp;
use troupe_runtime::FastMap;
use troupe_runtime::clock;

use super::action::{Action, Arguments, beyond_scope, covers};
use super::asking;
use super::caller::{Caller, KeyFacts, PersonFacts, has_expired, is_active};
use super::condition::CallerUse;
use super::rule::{AllowVerdict, CompiledRule, RuleMatch};
use super::server_access::ServerDefaults;
use crate::rules::explanation::PolicyExplainer;
use crate::rules::overview::PolicyAnalysis;

/// The records from which a [`Policy`] is made.
#[derive(Debug, Clone, Default)]
pub struct PolicyRecords {
    pub rules: Vec<AccessRule>,
    pub users: Vec<User>,
    pub people: HashMap<UserId, PersonFacts>,
    pub groups: Vec<Group>,
    pub keys: Vec<KeyFacts>,
    pub default: ServerDefaults,
}

/// Who may call what, at one moment. The default permits everything.
#[derive(Debug, Default)]
pub struct Policy {
    rules: Vec<CompiledRule>,
    /// The rules about each server that a rule names without `*`.
    of_server: FastMap<String, Vec<usize>>,
    /// The rules about all other servers.
    general: Vec<usize>,
    /// Whether a rule requires approval of calls.
    has_asking_rules: bool,
    /// The servers that rules name in `after`.
    pub(super) marking_servers: Vec<String>,
    users: FastMap<UserId, User>,
    /// The users whose end date had passed when the policy was made. Only for comparing policies: decisions ask the clock.
    expired: HashSet<UserId>,
    people: HashMap<UserId, PersonFacts>,
    /// The users to which accounts were linked, by the users that the accounts were before.
    linked: HashMap<UserId, UserId>,
    pub(super) groups: HashMap<String, Group>,
    /// All keys; nothing where keys are not known.
    keys: Option<FastMap<KeyId, KeyFacts>>,
    /// Whether a rule or the scope of a key looks at annotations.
    looks_at_annotations: bool,
    pub(super) defaults: ServerDefaults,
}

/// Whether a caller may do something, and why.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Decision {
    pub allowed: bool,
    /// The rule that decides, if one does.
    pub rule: Option<RuleId>,
    pub reason: DecisionReason,
}

/// Why a decision is as it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DecisionReason {
    /// No rule covers the server.
    Unrestricted,
    /// The server serves administrators and their clients, and the caller is one.
    Administrator,
    /// An allow rule covers it.
    Allowed,
    /// It is permitted once a person has approved it.
    Asks,
    /// A deny rule covers it.
    Denied,
    /// The condition of a rule that denies or asks cannot be checked.
    Unclear,
    /// The server has allow rules, and none covers it.
    NotAllowed,
    /// The server has no allow rule, and serves only administrators and their clients.
    AdminsOnly,
    /// The server has no allow rule, and is closed.
    ClosedByDefault,
    /// The key's scope does not cover it.
    OutOfScope,
    /// The key is for read-only tools, and the server does not mark this one so.
    NotReadOnly,
    KeyRevoked,
    KeyExpired,
    UserDeactivated,
    UserExpired,
}

impl fmt::Display for DecisionReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unrestricted => "no access rule applies",
            Self::Administrator => "the server serves administrators and their clients",
            Self::AdminsOnly => "no access rule allows the call, and the server serves only administrators and their clients",
            Self::Allowed => "an access rule allows the call",
            Self::Asks => "an access rule requires that a person approves this call first",
            Self::Denied => "an access rule denies the call",
            Self::Unclear => "the condition of an access rule cannot be checked for these arguments",
            Self::NotAllowed => "no access rule allows the call",
            Self::ClosedByDefault => "no access rule allows the call, and the server is closed by default",
            Self::OutOfScope => "the scope of the API key does not include the call",
            Self::NotReadOnly => {
                "the API key permits only read-only tools, and the server does not mark this tool as read-only"
            }
            Self::KeyRevoked => "the API key was revoked",
            Self::KeyExpired => "the API key has expired",
            Self::UserDeactivated => "the user is deactivated",
            Self::UserExpired => "the end date of the user has passed",
        })
    }
}

impl Decision {
    fn of(reason: DecisionReason, rule: Option<&AccessRule>) -> Self {
        Self {
            allowed: matches!(
                reason,
                DecisionReason::Unrestricted
                    | DecisionReason::Administrator
                    | DecisionReason::Allowed
                    | DecisionReason::Asks
            ),
            rule: rule.map(|rule| rule.id),
            reason,
        }
    }
}

impl Policy {
    /// The policy of these records.
    pub fn new(records: PolicyRecords) -> Self {
        let PolicyRecords {
            rules,
            users,
            people,
            groups,
            keys,
            default,
        } = records;
        let rules: Vec<CompiledRule> = rules.into_iter().map(CompiledRule::new).collect();
        let patterns = rules.iter().flat_map(|rule| &rule.rule.definition.servers);
        let named: HashSet<&String> = patterns.filter(|pattern| !pattern.contains('*')).collect();
        let about = |server: &str| {
            let covers = |(_, rule): &(usize, &CompiledRule)| rule.is_about(server);
            rules
                .iter()
                .enumerate()
                .filter(covers)
                .map(|(at, _)| at)
                .collect()
        };
        let of_server = named.into_iter().map(|server| (server.clone(), about(server)));
        let of_server = of_server.collect();
        let is_general = |rule: &CompiledRule| {
            let mut patterns = rule.rule.definition.servers.iter();
            patterns.any(|pattern| pattern.contains('*'))
        };
        let general = rules.iter().enumerate().filter(|(_, rule)| is_general(rule));
        let general = general.map(|(at, _)| at).collect();
        let has_annotations = |rule: &CompiledRule| !rule.rule.definition.annotations.is_empty();
        Self {
            looks_at_annotations: rules.iter().any(has_annotations)
                || keys.iter().any(|key| key.scope.read_only),
            has_asking_rules: rules
                .iter()
                .any(|rule| rule.rule.definition.effect == RuleEffect::Ask),
            marking_servers: rules
                .iter()
                .flat_map(|rule| rule.rule.definition.after.clone())
                .collect(),
            defaults: default,
            of_server,
            general,
            people,
            rules,
            expired: users
                .iter()
                .filter(|user| has_expired(user))
                .map(|user| user.id)
                .collect(),
            linked: users.iter().flat_map(links_of).collect(),
            users: users.into_iter().map(|user| (user.id, user)).collect(),
            groups: groups
                .into_iter()
                .map(|group| (group.name.clone(), group))
                .collect(),
            keys: Some(keys.into_iter().map(|key| (key.id, key)).collect()),
        }
    }

    /// The records from which the policy was made.
    pub fn records(&self) -> PolicyRecords {
        PolicyRecords {
            rules: self.rules().cloned().collect(),
            users: self.users().cloned().collect(),
            people: self.people.clone(),
            groups: self.groups().cloned().collect(),
            keys: self.keys().cloned().collect(),
            default: self.defaults.clone(),
        }
    }

    /// Access to new servers.
    pub fn access_default(&self) -> &AccessDefault {
        &self.defaults.default
    }

    /// Whether a decision about this caller can depend on the called tool.
    pub(crate) fn is_selective(&self, caller: &Caller<'_>) -> bool {
        !self.rules.is_empty()
            || self.closes_servers_to(caller)
            || caller.key.is_some_and(|key| !key.scope.is_everything())
    }

    /// Whether some call needs the approval of a person.
    pub fn has_asking_rules(&self) -> bool {
        self.has_asking_rules
    }

    /// Whether a rule may ask the callers of this tool themselves, whatever they have read.
    pub fn may_ask_callers(
        &self,
        via: Option<&Via>,
        server: &str,
        tool: &str,
        annotations: ToolAnnotations,
    ) -> bool {
        let action = Action::Tool {
            name: tool,
            annotations,
            arguments: Arguments::Any,
        };
        let asks = |compiled: &CompiledRule| {
            let definition = &compiled.rule.definition;
            let is_at_server = || compiled.is_about(server) && covers(&compiled.rule, server, &action);
            let is_through = |via: &Via| {
                compiled.is_about_virtual(via, server)
                    && compiled.covered_through(via, server, action).next().is_some()
            };
            definition.effect == RuleEffect::Ask
                && definition.lets_chat_approve()
                && definition.after.is_empty()
                && (is_at_server() || via.is_some_and(is_through))
        };
        self.has_asking_rules && self.rules_about(via, server).any(asks)
    }

    /// The principal with its key, user and groups.
    pub fn caller<'a>(&'a self, principal: &'a Principal) -> Caller<'a> {
        let keys = self.keys.as_ref();
        let key = principal.key_id.and_then(|id| keys?.get(&id));
        let of_account = || UserId::of_account(&principal.account.as_ref()?.id);
        let user = key
            .and_then(|key| key.user)
            .or(principal.user)
            .or_else(of_account)
            .and_then(|id| self.user(id));
        Caller {
            principal,
            key,
            user,
            person: user.and_then(|user| self.people.get(&user.id)),
            groups: &self.groups,
        }
    }

    /// Whether the caller may do this at the server.
    pub fn decide(&self, caller: &Caller<'_>, server: &str, action: &Action<'_>) -> Decision {
        if let Some(reason) = self.lost_right(caller) {
            return Decision::of(reason, None);
        }
        if caller.key.is_some_and(|key| key.scope.has_one_purpose()) {
            return Decision::of(DecisionReason::OutOfScope, None);
        }
        let key = if !is_routing(server, action) {
            caller.key
        } else {
            None
        };
        if let Some(reason) = key.and_then(|key| beyond_scope(key, caller.via(), server, action)) {
            return Decision::of(reason, None);
        }
        self.decide_by_rules(caller, server, action)
    }

    /// Whether callers are shown the same servers and tools as before.
    pub(super) fn shows_the_same(&self, before: &Self) -> bool {
        if self.defaults != before.defaults {
            return false;
        }
        // Without rules, only the role of a user counts.
        if self.rules.is_empty() && before.rules.is_empty() {
            let keeps_role = |user: &User| before.user(user.id).is_none_or(|former| former.role == user.role);
            return !self.has_servers_for_admins() || self.users().all(keeps_role);
        }
        let is_same = |user: &User| before.user(user.id).is_none() || self.has_same_user(before, user.id);
        self.rules().eq(before.rules()) && self.groups == before.groups && self.users().all(is_same)
    }

    /// Whether this caller may use everything.
    pub(crate) fn permits_everything(&self, caller: &Caller<'_>) -> bool {
        !self.is_selective(caller) && self.lost_right(caller).is_none()
    }

    /// Whether the caller is shown all tools of a server, if the server is shown at all: nothing tells the tools apart.
    pub(crate) fn shows_all_tools(&self, caller: &Caller<'_>, server: &str) -> bool {
        let is_about_some = |rule: &CompiledRule| {
            let definition = &rule.rule.definition;
            let is_whole = definition.tools.is_empty() && definition.annotations.is_empty();
            let hides_some =
                definition.effect != RuleEffect::Ask && (!is_whole || definition.condition.is_some());
            hides_some && rule.is_for(caller)
        };
        let is_scoped = |key: &KeyFacts| key.scope.read_only || !key.scope.tools.is_empty();
        !caller.key.is_some_and(is_scoped) && !self.rules_about(caller.via(), server).any(is_about_some)
    }

    /// The rule with this id.
    pub fn rule(&self, id: RuleId) -> Option<&AccessRule> {
        self.rules().find(|rule| rule.id == id)
    }

    /// Whether the principal may still act at all.
    pub fn is_known(&self, principal: &Principal) -> bool {
        self.lost_right(&self.caller(principal)).is_none()
    }

    /// Whether the owner of this [identity](Principal::identity) may still act. Sessions know no more of their owners.
    pub fn knows_identity(&self, identity: &str) -> bool {
        let Some(keys) = &self.keys else {
            return true;
        };
        if let Ok(id) = identity.parse::<KeyId>() {
            let now = clock::now();
            return keys
                .get(&id)
                .is_some_and(|key| key.expires_at.is_none_or(|end| end > now));
        }
        self.user_of(identity).is_none_or(is_active)
    }

    /// The user to whom this [identity](Principal::identity) belongs, if there is one.
    pub fn user_of(&self, identity: &str) -> Option<&User> {
        let id = match identity.parse::<KeyId>() {
            Ok(key) => self.keys.as_ref()?.get(&key)?.user,
            Err(_) => UserId::of_account(identity.strip_prefix("account:")?),
        };
        self.user(id?)
    }

    /// Whether the identity is that of a removed user or a revoked key. A policy that has not been loaded knows of no removal.
    pub fn is_removed(&self, identity: &str) -> bool {
        let Some(keys) = &self.keys else {
            return false;
        };
        match identity.parse::<KeyId>() {
            Ok(key) => !keys.contains_key(&key),
            Err(_) => identity.starts_with("account:") && self.user_of(identity).is_none(),
        }
    }

    /// All users, in no order.
    pub fn users(&self) -> impl Iterator<Item = &User> {
        self.users.values()
    }

    /// The user with this id, or to which that one was linked.
    pub fn user(&self, id: UserId) -> Option<&User> {
        let linked = || self.users.get(self.linked.get(&id)?);
        self.users.get(&id).or_else(linked)
    }

    pub fn key(&self, id: KeyId) -> Option<&KeyFacts> {
        self.keys.as_ref()?.get(&id)
    }

    /// All keys, in no order.
    pub fn keys(&self) -> impl Iterator<Item = &KeyFacts> {
        self.keys.iter().flat_map(HashMap::values)
    }

    /// The groups in which rules see a user, by name. Every list of members follows from this.
    pub fn groups_of(&self, user: &User) -> Vec<String> {
        let principal = Principal::of_user("", user.role, user.id);
        let mut groups: Vec<String> = self.caller(&principal).groups().map(str::to_owned).collect();
        groups.sort();
        groups
    }

    /// All groups, in no order.
    pub fn groups(&self) -> impl Iterator<Item = &Group> {
        self.groups.values()
    }

    /// All rules, the oldest first.
    pub fn rules(&self) -> impl Iterator<Item = &AccessRule> {
        self.rules.iter().map(|rule| &rule.rule)
    }

    /// Whether a condition looks at the caller, or cannot be read.
    pub(super) fn has_conditions_on_callers(&self) -> bool {
        let mut conditions = self.rules.iter().filter_map(|rule| rule.condition.as_ref());
        conditions.any(|condition| match condition {
            Ok(condition) => condition.is_about_callers,
            Err(_) => true,
        })
    }

    /// The most that the conditions of these rules read of callers. An unreadable condition may read all.
    pub fn caller_use(&self, is_meant: impl Fn(&AccessRule) -> bool) -> CallerUse {
        let rules = self.rules.iter().filter(|compiled| is_meant(&compiled.rule));
        let conditions = rules.filter_map(|compiled| compiled.condition.as_ref());
        let uses = conditions.map(|condition| {
            condition
                .as_ref()
                .map_or(CallerUse::Credential, |condition| condition.caller_use)
        });
        uses.max().unwrap_or_default()
    }

    /// Whether a decision about a tool of this server needs its annotations.
    pub(crate) fn needs_annotations(&self, principal: &Principal, server: &str) -> bool {
        let of_rule = |rule: &CompiledRule| !rule.rule.definition.annotations.is_empty();
        let is_read_only = || {
            let key = self.caller(principal).key;
            key.is_some_and(|key| key.scope.read_only)
        };
        self.looks_at_annotations
            && (is_read_only() || self.rules_about(principal.via.as_deref(), server).any(of_rule))
    }

    /// Whether no caller can have lost a right since `before`: there are new keys, users and groups at most.
    pub(super) fn keeps_rights_of(&self, before: &Self) -> bool {
        let keeps_key = |key: &KeyFacts| {
            let keys = self.keys.as_ref();
            keys.is_some_and(|keys| keys.get(&key.id) == Some(key))
        };
        let keeps_group = |(name, group): (&String, &Group)| self.groups.get(name) == Some(group);
        self.rules().eq(before.rules())
            && self.defaults == before.defaults
            && before.groups.iter().all(keeps_group)
            && before.users().all(|user| self.has_same_user(before, user.id))
            && before.keys().all(keeps_key)
    }

    fn has_same_user(&self, other: &Self, id: UserId) -> bool {
        self.user(id) == other.user(id)
            && self.people.get(&id) == other.people.get(&id)
            && self.expired.contains(&id) == other.expired.contains(&id)
    }

    /// The first end date of a user that had not passed when the policy was made.
    pub fn next_end_date(&self) -> Option<Timestamp> {
        let users = self.users().filter(|user| !self.expired.contains(&user.id));
        users.filter_map(|user| user.expires_at).min()
    }

    /// Why the caller has lost all rights, if so.
    pub(super) fn lost_right(&self, caller: &Caller<'_>) -> Option<DecisionReason> {
        let keys = self.keys.as_ref()?;
        if let Some(id) = caller.principal.key_id {
            let Some(key) = keys.get(&id) else {
                return Some(DecisionReason::KeyRevoked);
            };
            if key.expires_at.is_some_and(|end| end <= clock::now()) {
                return Some(DecisionReason::KeyExpired);
            }
        }
        let belongs_to_user =
            caller.principal.user.is_some() || caller.key.is_some_and(|key| key.user.is_some());
        // An account may not be noted as a user yet.
        match caller.user {
            Some(user) if user.is_deactivated => Some(DecisionReason::UserDeactivated),
            Some(user) => has_expired(user).then_some(DecisionReason::UserExpired),
            None => belongs_to_user.then_some(DecisionReason::UserDeactivated),
        }
    }

    /// The rules about a server, and about the virtual server through which a request reaches it.
    pub(super) fn rules_about<'a>(
        &'a self,
        via: Option<&'a Via>,
        server: &'a str,
    ) -> impl Iterator<Item = &'a CompiledRule> {
        let of_virtual = via.into_iter().flat_map(move |via| {
            let rules = self.rules_naming(via.name.as_str());
            rules.filter(move |rule| !rule.is_about(server) && rule.is_about_virtual(via, server))
        });
        self.rules_naming(server).chain(of_virtual)
    }

    fn rules_naming<'a>(&'a self, server: &'a str) -> impl Iterator<Item = &'a CompiledRule> {
        let named = self.of_server.get(server);
        let rules = named.unwrap_or(&self.general).iter().map(|at| &self.rules[*at]);
        rules.filter(move |rule| named.is_some() || rule.is_about(server))
    }

    fn decide_by_rules(&self, caller: &Caller<'_>, server: &str, action: &Action<'_>) -> Decision {
        let via = caller.via();
        let is_routing = is_routing(server, action);
        let mut allowing = AllowVerdict::default();
        let mut asked_by = None;
        for compiled in self.rules_about(via, server) {
            let rule = &compiled.rule;
            if is_routing && !via.is_some_and(|via| compiled.is_about_virtual(via, server)) {
                continue;
            }
            if rule.definition.effect == RuleEffect::Allow {
                allowing.take(compiled, caller, server, action);
                continue;
            }
            match (rule.definition.effect, compiled.applies(caller, server, action)) {
                (RuleEffect::Deny, RuleMatch::Yes) => {
                    return Decision::of(DecisionReason::Denied, Some(rule));
                }
                (RuleEffect::Deny | RuleEffect::Ask, RuleMatch::Unclear) => {
                    return Decision::of(DecisionReason::Unclear, Some(rule));
                }
                (RuleEffect::Ask, RuleMatch::Yes) => {
                    asked_by = Some(asked_by.map_or(rule, |other| asking::stricter(other, rule)));
                }
                (_, RuleMatch::No | RuleMatch::Perhaps) | (RuleEffect::Allow, _) => {}
            }
        }
        let access = self.defaults.access(server);
        let is_served = access == ServerAccess::Admins && self.acts_for_admin(caller);
        match allowing.outcome(access, is_served) {
            Err(reason) => Decision::of(reason, None),
            Ok(_) if asked_by.is_some() => Decision::of(DecisionReason::Asks, asked_by),
            Ok(Some(rule)) => Decision::of(DecisionReason::Allowed, Some(rule)),
            Ok(None) if is_served => Decision::of(DecisionReason::Administrator, None),
            Ok(None) => Decision::of(DecisionReason::Unrestricted, None),
        }
    }

    pub fn analysis(&self) -> PolicyAnalysis<'_> {
        PolicyAnalysis { policy: self }
    }

    pub fn explainer(&self) -> PolicyExplainer<'_> {
        PolicyExplainer { policy: self }
    }
}

/// Whether the action only finds or calls other tools. Only rules about a virtual server restrict it.
pub(super) fn is_routing(server: &str, action: &Action<'_>) -> bool {
    server == BUILTIN_SERVER && action.is_routing()
}

fn links_of(user: &User) -> impl Iterator<Item = (UserId, UserId)> {
    user.accounts.iter().map(|account| (account.id, user.id))
}
