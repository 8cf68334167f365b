//! Decisions, without a node.

#![allow(clippy::unwrap_used)]

use serde_json::value::RawValue;
use troupe_protocol::access::{
    AccessRule, Account, Group, KeyId, KeyScope, NewAccessRule, Principal, Role, RuleCaller, RuleEffect,
    RuleId, ToolAnnotation, ToolAnnotations, User, UserId, UserKind,
};
use troupe_protocol::time::Timestamp;
use ulid::Ulid;

use super::*;

mod asking;
mod explanation;
mod gate;
mod virtual_servers;

/// Long ago.
fn then() -> Timestamp {
    Timestamp::from_unix_ms(0)
}

fn rule(
    effect: RuleEffect,
    subject: &str,
    server: &str,
    change: impl FnOnce(&mut NewAccessRule),
) -> AccessRule {
    let callers: Vec<RuleCaller> = vec![subject.parse().unwrap()];
    let mut definition = NewAccessRule::new(effect, callers, vec![server.to_owned()]);
    change(&mut definition);
    AccessRule {
        opens_virtual_servers: Vec::new(),
        id: RuleId::from_ulid(Ulid::generate()),
        definition,
        created_at: then(),
        created_by: "ada".to_owned(),
        is_of_owner: false,
    }
}

fn allow(subject: &str, server: &str) -> AccessRule {
    rule(RuleEffect::Allow, subject, server, |_| {})
}

fn deny(subject: &str, server: &str) -> AccessRule {
    rule(RuleEffect::Deny, subject, server, |_| {})
}

fn with_tools(mut rule: AccessRule, tools: &[&str]) -> AccessRule {
    rule.definition.tools = tools.iter().map(|tool| (*tool).to_owned()).collect();
    rule
}

/// Ada of the group sales, with one key.
struct Team {
    records: PolicyRecords,
    ada: Principal,
}

fn team(rules: Vec<AccessRule>) -> Team {
    let user = UserId::from_ulid(Ulid::generate());
    let key = KeyId::from_ulid(Ulid::generate());
    let records = PolicyRecords {
        rules,
        users: vec![User {
            id: user,
            name: "ada".to_owned(),
            kind: UserKind::Person,
            role: Role::User,
            is_deactivated: false,
            expires_at: None,
            groups: vec!["sales".to_owned()],
            claims: Vec::new(),
            accounts: Vec::new(),
            created_at: then(),
            created_by: "node".to_owned(),
        }],
        groups: vec![Group {
            delegation: Default::default(),
            name: "finance".to_owned(),
            claims: vec!["Finance EU".to_owned()],
            created_at: then(),
            created_by: "node".to_owned(),
        }],
        keys: vec![KeyFacts {
            id: key,
            name: "laptop".to_owned(),
            role: Role::User,
            user: Some(user),
            scope: KeyScope::default(),
            expires_at: None,
            is_self_made: false,
            is_of_node: false,
            sees_claims: false,
            grant: None,
            consent: None,
            acts_for: None,
            sponsor: None,
        }],
        ..PolicyRecords::default()
    };
    let ada = Principal::of_key("laptop", Role::User, key);
    Team { records, ada }
}

fn tool(name: &str) -> Action<'_> {
    Action::Tool {
        name,
        annotations: ToolAnnotations::UNKNOWN,
        arguments: Arguments::Any,
    }
}

fn reason(policy: &Policy, who: &Principal, server: &str, action: &Action<'_>) -> DecisionReason {
    let decision = policy.decide(&policy.caller(who), server, action);
    assert_eq!(
        decision.allowed,
        matches!(
            decision.reason,
            DecisionReason::Allowed | DecisionReason::Unrestricted | DecisionReason::Asks
        )
    );
    decision.reason
}

#[test]
fn identities_belong_to_users() {
    let Team { mut records, .. } = team(Vec::new());
    let user = records.users[0].id;
    let key = records.keys[0].id;
    let policy = Policy::new(records.clone());
    // The key may have had no user when the identity was stored.
    for identity in [user.identity(), key.to_string()] {
        let name = policy.user_of(&identity).map(|user| user.name.as_str());
        assert_eq!(name, Some("ada"), "{identity}");
    }
    records.keys[0].user = None;
    let policy = Policy::new(records);
    for identity in [key.to_string(), "name:anonymous".to_owned()] {
        assert_eq!(policy.user_of(&identity), None, "{identity}");
    }
}

#[test]
fn without_rules_everything_is_permitted() {
    let Team { records, ada } = team(Vec::new());
    let policy = Policy::new(records);
    for who in [&ada, &Principal::anonymous(), &Principal::node()] {
        assert_eq!(
            reason(&policy, who, "crm", &tool("delete")),
            DecisionReason::Unrestricted
        );
    }
}

#[test]
fn a_deny_rule_wins_and_an_allow_rule_closes_its_server_to_all_others() {
    let rules = vec![
        allow("group:sales", "crm"),
        with_tools(deny("everyone", "crm"), &["delete_*"]),
        deny("user:ada", "pay*"),
    ];
    let Team { records, ada } = team(rules);
    let policy = Policy::new(records);
    let anonymous = Principal::anonymous();
    assert_eq!(
        reason(&policy, &ada, "crm", &tool("get_order")),
        DecisionReason::Allowed
    );
    assert_eq!(
        reason(&policy, &ada, "crm", &tool("delete_order")),
        DecisionReason::Denied
    );
    assert_eq!(
        reason(&policy, &ada, "crm", &Action::Read),
        DecisionReason::Allowed
    );
    assert_eq!(
        reason(&policy, &anonymous, "crm", &tool("get_order")),
        DecisionReason::NotAllowed
    );
    assert_eq!(
        reason(&policy, &anonymous, "crm", &Action::Anything),
        DecisionReason::NotAllowed
    );
    assert_eq!(
        reason(&policy, &anonymous, "wiki", &tool("edit")),
        DecisionReason::Unrestricted
    );
    assert_eq!(
        reason(&policy, &ada, "payroll", &Action::Anything),
        DecisionReason::Denied
    );
    assert_eq!(
        reason(&policy, &anonymous, "payroll", &tool("show")),
        DecisionReason::Unrestricted
    );
}

#[test]
fn rules_can_name_annotations_of_tools() {
    let reading = |rule: &mut NewAccessRule| rule.annotations = vec![ToolAnnotation::ReadOnly];
    let Team { records, ada } = team(vec![rule(RuleEffect::Allow, "everyone", "*", reading)]);
    let policy = Policy::new(records);
    let read_only = Action::Tool {
        name: "get",
        annotations: ToolAnnotations::READ,
        arguments: Arguments::Any,
    };
    assert_eq!(reason(&policy, &ada, "crm", &read_only), DecisionReason::Allowed);
    assert_eq!(
        reason(&policy, &ada, "crm", &Action::Read),
        DecisionReason::Allowed
    );
    assert_eq!(
        reason(&policy, &ada, "crm", &tool("get")),
        DecisionReason::NotAllowed
    );
    assert_eq!(
        reason(&policy, &ada, "troupe", &tool("call_tool")),
        DecisionReason::Unrestricted,
        "it calls only what the caller may"
    );
}

#[test]
fn conditions_decide_calls_and_leave_the_tool_in_lists() {
    let small = |rule: &mut NewAccessRule| rule.condition = Some("arguments.amount <= 100".to_owned());
    let large = |rule: &mut NewAccessRule| rule.condition = Some("arguments.amount > 100".to_owned());
    for rule in [
        rule(RuleEffect::Allow, "everyone", "shop", small),
        rule(RuleEffect::Deny, "everyone", "shop", large),
    ] {
        let effect = rule.definition.effect;
        let Team { records, ada } = team(vec![rule]);
        let policy = Policy::new(records);
        let allowed = |arguments: Arguments<'_>| {
            let action = Action::Tool {
                name: "refund",
                annotations: ToolAnnotations::UNKNOWN,
                arguments,
            };
            policy.decide(&policy.caller(&ada), "shop", &action).allowed
        };
        let given = |text: &str| {
            let arguments = RawValue::from_string(text.to_owned()).unwrap();
            allowed(Arguments::Given(Some(&arguments)))
        };
        assert!(allowed(Arguments::Any), "{effect}");
        assert!(given(r#"{"amount":100}"#), "{effect}");
        assert!(!given(r#"{"amount":101}"#), "{effect}");
        assert!(!given(r#"{"amount":"1"}"#), "{effect}");
        assert!(!allowed(Arguments::Given(None)), "{effect}");
    }
}

#[test]
fn revoked_expired_and_restricted_keys_and_deactivated_users_are_refused() {
    let decided = |change: fn(&mut PolicyRecords), action: &Action<'_>| {
        let Team { mut records, ada } = team(vec![allow("user:ada", "crm")]);
        change(&mut records);
        reason(&Policy::new(records), &ada, "crm", action)
    };
    assert_eq!(decided(|_| {}, &tool("get")), DecisionReason::Allowed);
    assert_eq!(
        decided(|all| all.keys.clear(), &tool("get")),
        DecisionReason::KeyRevoked
    );
    let ended = |all: &mut PolicyRecords| all.keys[0].expires_at = Some(then());
    assert_eq!(decided(ended, &tool("get")), DecisionReason::KeyExpired);
    let deactivated = |all: &mut PolicyRecords| all.users[0].is_deactivated = true;
    assert_eq!(
        decided(deactivated, &tool("get")),
        DecisionReason::UserDeactivated
    );
    assert_eq!(
        decided(|all| all.users.clear(), &tool("get")),
        DecisionReason::UserDeactivated
    );
    let scope = |all: &mut PolicyRecords| all.keys[0].scope.tools = vec!["get_*".to_owned()];
    assert_eq!(decided(scope, &tool("get_order")), DecisionReason::Allowed);
    assert_eq!(decided(scope, &tool("set_order")), DecisionReason::OutOfScope);
    assert_eq!(decided(scope, &Action::Read), DecisionReason::OutOfScope);
    let read_only = |all: &mut PolicyRecords| all.keys[0].scope.read_only = true;
    assert_eq!(
        decided(read_only, &tool("get_order")),
        DecisionReason::NotReadOnly
    );
    assert_eq!(decided(read_only, &Action::Read), DecisionReason::Allowed);
}

#[test]
fn a_key_for_virtual_servers_works_only_at_their_addresses() {
    let Team { mut records, ada } = team(Vec::new());
    let admitted = |records: &PolicyRecords| {
        let policy = PolicyHandle::default();
        policy.publish(Policy::new(records.clone()));
        [Some("desk-eu"), Some("shop"), None].map(|at| policy.admits_at(&ada, at))
    };
    assert_eq!(admitted(&records), [true; 3]);
    records.keys[0].scope.virtual_servers = vec!["desk*".to_owned()];
    assert_eq!(admitted(&records), [true, false, false]);
}

#[test]
fn accounts_are_in_the_groups_of_their_claims() {
    let Team { records, .. } = team(vec![allow("group:finance", "ledger")]);
    let policy = Policy::new(records);
    let account = |groups: &[&str]| {
        let account = Account {
            id: "1".to_owned(),
            until: then(),
            terms: String::new(),
            groups: groups.iter().map(|group| (*group).to_owned()).collect(),
            claims: Default::default(),
            stated_at: None,
            subject: None,
        };
        Principal::of_account("oauth:bob", Role::User, account)
    };
    let bob = account(&["Finance EU"]);
    let eve = account(&["finance"]);
    assert_eq!(
        reason(&policy, &bob, "ledger", &tool("sum")),
        DecisionReason::Allowed
    );
    assert_eq!(
        reason(&policy, &eve, "ledger", &tool("sum")),
        DecisionReason::NotAllowed
    );
    assert_eq!(policy.caller(&bob).groups().collect::<Vec<_>>(), ["finance"]);
}

#[test]
fn rules_about_single_tools_hide_tools_from_their_callers() {
    let some = |subject: &str, server: &str| with_tools(deny(subject, server), &["delete"]);
    let rules = vec![
        allow("user:ada", "crm"),
        some("user:ada", "shop"),
        some("user:bob", "files"),
    ];
    let Team { records, ada } = team(rules);
    let policy = Policy::new(records);
    let shown = ["crm", "shop", "files"].map(|server| policy.shows_all_tools(&policy.caller(&ada), server));
    assert_eq!(shown, [true, false, true]);
}

#[test]
fn the_matching_rules_decide_among_hundreds() {
    let mut rules: Vec<AccessRule> = (0..300)
        .map(|n| allow("group:sales", &format!("server-{n}")))
        .collect();
    rules.extend((0..10).map(|n| with_tools(deny("group:interns", "*"), &[&format!("delete_{n}")])));
    let Team { records, ada } = team(rules);
    let policy = Policy::new(records);
    assert_eq!(
        reason(&policy, &ada, "server-7", &tool("get")),
        DecisionReason::Allowed
    );
    assert_ne!(
        reason(&policy, &ada, "server-300", &tool("get")),
        DecisionReason::Allowed
    );
}
