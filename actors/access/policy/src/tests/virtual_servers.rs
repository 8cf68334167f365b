//! Rules and keys that name virtual servers or full tool names, the default for new servers, and the impact of changes.

use std::sync::Arc;

use serde_json::json;
use troupe_protocol::access::{AccessDefault, AffectedCalls, Via};
use troupe_protocol::virtual_server::VirtualItem;
use troupe_registry::VirtualServer;

use super::*;

/// The tool `create` of the server `tickets`, named `report`.
fn item() -> VirtualItem {
    serde_json::from_value(json!({ "server": "tickets", "name": "create", "as": "report" })).unwrap()
}

fn at_desk(who: &Principal, shares_name: bool) -> Principal {
    who.through(Via::new(&"desk".parse().unwrap(), shares_name, [&item()]))
}

/// An allow rule as this release stores it.
fn opening(subject: &str) -> AccessRule {
    AccessRule {
        opens_virtual_servers: vec!["desk".to_owned()],
        ..allow(subject, "desk")
    }
}

#[test]
fn rules_about_a_virtual_server_decide_only_calls_through_it() {
    use DecisionReason::{Allowed, Asks, Denied, NotAllowed, Unrestricted};
    let closed = || allow("role:admin", "tickets");
    let on_server = rule(RuleEffect::Deny, "everyone", "*", |rule| {
        rule.condition = Some("server != 'tickets'".to_owned())
    });
    let cases = [
        (vec![deny("user:ada", "desk")], Denied, Unrestricted),
        (vec![deny("user:ada", "de*")], Denied, Unrestricted),
        (
            vec![with_tools(deny("user:ada", "desk"), &["report"])],
            Denied,
            Unrestricted,
        ),
        (
            vec![with_tools(deny("user:ada", "desk"), &["create"])],
            Denied,
            Unrestricted,
        ),
        (
            vec![with_tools(deny("user:ada", "desk"), &["desk__report"])],
            Denied,
            Unrestricted,
        ),
        (
            vec![with_tools(deny("user:ada", "desk"), &["other"])],
            Unrestricted,
            Unrestricted,
        ),
        (
            vec![rule(RuleEffect::Ask, "user:ada", "desk", |_| {})],
            Asks,
            Unrestricted,
        ),
        (vec![opening("user:bob")], NotAllowed, Unrestricted),
        (vec![opening("user:ada"), closed()], Allowed, NotAllowed),
        (
            vec![with_tools(opening("user:ada"), &["report"]), closed()],
            Allowed,
            NotAllowed,
        ),
        (
            vec![with_tools(opening("user:ada"), &["create"])],
            NotAllowed,
            Unrestricted,
        ),
        (
            vec![opening("user:ada"), deny("group:sales", "tickets")],
            Denied,
            Denied,
        ),
        // Rules of earlier releases open nothing, and their patterns keep their meaning.
        (vec![allow("user:ada", "desk"), closed()], NotAllowed, NotAllowed),
        (vec![allow("user:bob", "desk")], NotAllowed, Unrestricted),
        (
            vec![allow("role:admin", "*"), allow("user:ada", "tickets")],
            Allowed,
            Allowed,
        ),
        (
            vec![allow("role:admin", "d*"), on_server],
            Unrestricted,
            Unrestricted,
        ),
        (
            vec![with_tools(deny("user:ada", "tickets"), &["tickets__create"])],
            Denied,
            Denied,
        ),
        (
            vec![with_tools(deny("user:ada", "*"), &["*__cre*"])],
            Denied,
            Denied,
        ),
        (
            vec![with_tools(deny("user:ada", "*"), &["shop__create"])],
            Unrestricted,
            Unrestricted,
        ),
    ];
    for (rules, through, directly) in cases {
        let Team { records, ada } = team(rules.clone());
        let policy = Policy::new(records);
        let reasons =
            [at_desk(&ada, false), ada].map(|who| reason(&policy, &who, "tickets", &tool("create")));
        assert_eq!(reasons, [through, directly], "{rules:?}");
    }
}

#[test]
fn a_virtual_server_opens_only_its_items_and_only_under_a_name_of_its_own() {
    let Team { mut records, ada } = team(vec![opening("user:ada")]);
    records.default = AccessDefault {
        closed: true,
        admins: false,
        open_servers: vec!["old".to_owned()],
    }
    .into();
    let policy = Policy::new(records);
    let of = |who: &Principal, server, name| reason(&policy, who, server, &tool(name));
    assert_eq!(
        of(&at_desk(&ada, false), "tickets", "create"),
        DecisionReason::Allowed
    );
    assert_eq!(
        of(&at_desk(&ada, false), "tickets", "delete"),
        DecisionReason::ClosedByDefault
    );
    assert_eq!(
        of(&at_desk(&ada, true), "tickets", "create"),
        DecisionReason::ClosedByDefault
    );
    assert_eq!(of(&ada, "old", "any"), DecisionReason::Unrestricted);
    assert_eq!(of(&ada, "troupe", "current_time"), DecisionReason::Unrestricted);
}

#[test]
fn a_key_can_name_a_virtual_server_and_its_tools() {
    for (scope, shares_name, is_allowed) in [
        (json!({ "servers": ["desk"] }), false, true),
        (json!({ "servers": ["desk"], "tools": ["report"] }), false, true),
        (
            json!({ "virtual_servers": ["desk"], "tools": ["report"] }),
            false,
            true,
        ),
        (json!({ "servers": ["desk"] }), true, false),
        (json!({ "servers": ["d*"] }), false, false),
        (json!({ "tools": ["report"] }), false, false),
    ] {
        let Team { mut records, ada } = team(Vec::new());
        records.keys[0].scope = serde_json::from_value(scope.clone()).unwrap();
        let policy = Policy::new(records);
        let through = reason(&policy, &at_desk(&ada, shares_name), "tickets", &tool("create"));
        assert_eq!(through == DecisionReason::Unrestricted, is_allowed, "{scope}");
        assert_eq!(
            reason(&policy, &ada, "tickets", &tool("delete")),
            DecisionReason::OutOfScope
        );
    }
}

#[test]
fn a_change_names_who_gains_and_who_loses_what() {
    let Team { records, ada } = team(Vec::new());
    let desk = VirtualServer {
        name: "desk".parse().unwrap(),
        definition: serde_json::from_value(json!({ "items": [item()] })).unwrap(),
        updated_at: then(),
        updated_by: "ada".to_owned(),
    };
    let known = ImpactScope {
        new_servers: Default::default(),
        has_changed_callers: false,
        principals: vec![Principal::of_user("ada", Role::User, records.users[0].id), ada],
        servers: ["tickets".to_owned(), "wiki".to_owned()].into(),
        virtual_servers: vec![(Arc::new(desk), false)],
    };
    let policy = |rules: &[AccessRule]| {
        Policy::new(PolicyRecords {
            rules: rules.to_vec(),
            ..records.clone()
        })
    };
    let line = |affected: &AffectedCalls| {
        assert_eq!(
            affected.callers,
            [RuleCaller::User("ada".to_owned())],
            "the key is like its user"
        );
        format!("{}: {}", affected.servers.join(" "), affected.calls)
    };
    let small = rule(RuleEffect::Allow, "everyone", "wiki", |rule| {
        rule.tools = vec!["edit".to_owned()];
        rule.condition = Some("arguments.size < 9".to_owned());
    });
    let read_only = rule(RuleEffect::Allow, "everyone", "wiki", |rule| {
        rule.annotations = vec![ToolAnnotation::ReadOnly]
    });
    let only_drafts = rule(RuleEffect::Deny, "user:ada", "wiki", |rule| {
        rule.tools = vec!["*".to_owned()];
        rule.condition = Some(r#"!(tool in ["drafts"])"#.to_owned());
    });
    let cases: [(AccessRule, &[&str], &[&str]); 8] = [
        (only_drafts, &[], &["wiki: all tools except drafts"]),
        (
            with_tools(allow("user:ada", "wiki"), &["drafts"]),
            &["wiki"],
            &["wiki: resources, prompts, all tools except drafts"],
        ),
        (
            small,
            &["wiki"],
            &["wiki: resources, prompts, all tools except edit; some calls of edit"],
        ),
        (read_only, &["wiki"], &["wiki: some calls of all tools"]),
        (
            allow("user:bob", "tickets"),
            &["tickets"],
            &[
                "tickets: resources, prompts, all tools",
                "virtual/desk: all tools",
            ],
        ),
        (
            opening("user:bob"),
            &["virtual/desk"],
            &["virtual/desk: all tools"],
        ),
        (
            with_tools(deny("group:sales", "*"), &["delete_*"]),
            &[],
            &["tickets wiki: delete_*"],
        ),
        (deny("user:bob", "wiki"), &[], &[]),
    ];
    for (rule, closed, losses) in cases {
        let without = policy(&[]);
        let with = policy(&[rule]);
        let added = impact_of(&without, &with, &known);
        let removed = impact_of(&with, &without, &known);
        assert_eq!(added.losses.iter().map(line).collect::<Vec<_>>(), losses);
        assert_eq!(added.closed, closed);
        assert!(added.gains.is_empty() && removed.losses.is_empty());
        assert_eq!((removed.gains, removed.opened), (added.losses, added.closed));
    }
}
