//! Rules that ask a person first.

use troupe_protocol::access::RuleApprover;
use troupe_protocol::mcp::method;
use troupe_protocol::server::ServerName;

use super::*;

fn ask(server: &str, tools: &[&str], approvers: &[&str]) -> AccessRule {
    let approvers = approvers.iter().map(|approver| approver.parse().unwrap());
    let approvers: Vec<RuleApprover> = approvers.collect();
    let asking = rule(RuleEffect::Ask, "everyone", server, |rule| {
        rule.approvers = approvers
    });
    with_tools(asking, tools)
}

#[test]
fn a_rule_that_asks_permits_nothing_by_itself() {
    let rules = vec![
        ask("*", &["delete"], &[]),
        with_tools(deny("everyone", "shop"), &["delete"]),
        with_tools(allow("everyone", "files"), &["read"]),
    ];
    let Team { records, ada } = team(rules);
    let policy = Policy::new(records);
    for (server, name, expected) in [
        ("crm", "delete", DecisionReason::Asks),
        ("crm", "get", DecisionReason::Unrestricted),
        ("shop", "delete", DecisionReason::Denied),
        ("files", "delete", DecisionReason::NotAllowed),
        ("files", "read", DecisionReason::Allowed),
    ] {
        assert_eq!(
            reason(&policy, &ada, server, &tool(name)),
            expected,
            "{server} {name}"
        );
    }
    assert_eq!(
        reason(&policy, &ada, "crm", &Action::Read),
        DecisionReason::Unrestricted
    );
}

#[test]
fn a_call_is_denied_if_a_condition_cannot_be_checked() {
    let mut refunds = ask("shop", &["refund"], &[]);
    refunds.definition.condition = Some("arguments.amount > 100".to_owned());
    let Team { records, ada } = team(vec![refunds]);
    let policy = Policy::new(records);
    for (arguments, expected) in [
        (r#"{"amount":101}"#, DecisionReason::Asks),
        (r#"{"amount":100}"#, DecisionReason::Unrestricted),
        ("{}", DecisionReason::Unclear),
    ] {
        let given = RawValue::from_string(arguments.to_owned()).unwrap();
        let action = Action::Tool {
            name: "refund",
            annotations: ToolAnnotations::UNKNOWN,
            arguments: Arguments::Given(Some(&given)),
        };
        assert_eq!(reason(&policy, &ada, "shop", &action), expected, "{arguments}");
    }
}

#[test]
fn callers_approve_their_own_calls_only_if_the_rule_allows_it() {
    let rules = vec![
        ask("crm", &[], &[]),
        ask("shop", &[], &["caller"]),
        ask("files", &[], &["group:sales"]),
    ];
    let [by_admins, by_callers, by_sales] = [0, 1, 2].map(|at: usize| rules[at].id);
    let Team { records, ada } = team(rules);
    let policy = Policy::new(records);
    let identity = policy.caller(&ada).identity();
    let admin = Principal::of_key("admin", Role::Admin, KeyId::from_ulid(Ulid::generate()));
    let may = |who: &Principal, rule, identity: &str| {
        policy.may_approve(who, &policy.rule(rule).unwrap().definition, identity, "crm")
    };
    assert!(may(&admin, by_admins, &identity) && may(&admin, by_callers, &identity));
    assert!(!may(&admin, by_sales, "name:bob"), "others were named");
    assert!(may(&admin, by_sales, &identity), "the caller is the only member");
    assert!(!may(&ada, by_admins, &identity) && !may(&ada, by_admins, "name:bob"));
    assert!(may(&ada, by_callers, &identity) && !may(&ada, by_callers, "name:bob"));
    assert!(!may(&ada, by_sales, &identity) && may(&ada, by_sales, "name:bob"));
}

#[test]
fn owners_do_not_approve_calls_to_another_server_behind_a_virtual_namesake() {
    let rule = ask("crm", &[], &[]);
    let Team { mut records, ada } = team(vec![rule.clone()]);
    records.groups[0].delegation.owns = vec!["crm".to_owned()];
    records.users[0].groups = vec![records.groups[0].name.clone()];
    let policy = Policy::new(records);
    for (server, is_owner) in [("crm", true), ("payroll", false)] {
        assert_eq!(
            policy.may_approve(&ada, &rule.definition, "name:bob", server),
            is_owner
        );
        let asked = policy.approvers_of(&rule.definition, "name:bob", server);
        assert_eq!(asked.contains(&"group:finance".parse().unwrap()), is_owner);
    }
}

#[test]
fn administrators_decide_once_no_named_approver_can() {
    let rule = ask("crm", &[], &["key:boss", "caller"]);
    let id = rule.id;
    let Team { mut records, ada } = team(vec![rule]);
    let admin = Principal::of_key("admin", Role::Admin, KeyId::from_ulid(Ulid::generate()));
    let decided_by_admin = |records: &PolicyRecords| {
        let policy = Policy::new(records.clone());
        let may = policy.may_approve(
            &admin,
            &policy.rule(id).unwrap().definition,
            &policy.caller(&ada).identity(),
            "crm",
        );
        let lost = policy
            .rule(id)
            .and_then(|rule| policy.lost_approvers(&rule.definition, None));
        assert_eq!(lost.as_deref(), may.then_some("key:boss"));
        may
    };
    assert!(decided_by_admin(&records), "the key is revoked");
    records.keys.push(KeyFacts {
        id: KeyId::from_ulid(Ulid::generate()),
        name: "boss".to_owned(),
        role: Role::User,
        user: None,
        scope: KeyScope::default(),
        expires_at: None,
        is_self_made: false,
        grant: None,
        consent: None,
        acts_for: None,
        sponsor: None,
        is_of_node: false,
        sees_claims: true,
    });
    assert!(!decided_by_admin(&records));
    records.keys[1].expires_at = Some(then());
    assert!(decided_by_admin(&records), "the key has expired");
}

#[test]
fn approvers_that_match_no_active_user_are_lost() {
    let Team { mut records, .. } = team(Vec::new());
    let is_lost = |records: &PolicyRecords, approver: &str| {
        let rule = ask("crm", &[], &[approver]).definition;
        Policy::new(records.clone()).lost_approvers(&rule, None).is_some()
    };
    assert!(is_lost(&records, "group:managers") && is_lost(&records, "role:operator"));
    for is_deactivated in [false, true] {
        records.users[0].is_deactivated = is_deactivated;
        for approver in ["group:sales", "user:ada", "key:laptop", "role:user", "everyone"] {
            assert_eq!(is_lost(&records, approver), is_deactivated, "{approver}");
        }
    }
}

#[test]
fn a_rule_that_is_newer_than_the_plan_asks_the_caller() {
    let rules = vec![ask("*", &[], &[]), ask("crm", &[], &["caller"])];
    let Team { records, ada } = team(rules);
    let policy = Policy::new(records);
    let asks = |server, planned_ms| {
        let planned_at = Timestamp::from_unix_ms(planned_ms);
        policy.asks_caller_since(&ada, server, &tool("delete"), planned_at)
    };
    assert!(asks("crm", 0), "the plan did not know the rule");
    assert!(!asks("crm", 1), "the conversation has asked");
    assert!(!asks("shop", 0), "administrators approve");
}

#[test]
fn the_gate_lets_a_call_in_with_its_approval() {
    let rules = vec![
        ask("crm", &["delete"], &[]),
        ask("*", &[], &["caller"]),
        ask("crm", &["get"], &[]),
    ];
    let ids = [rules[0].id, rules[1].id];
    let Team { records, ada } = team(rules);
    let gate = CallGate::default();
    let policy = PolicyHandle::default();
    policy.publish(Policy::new(records));
    gate.follow(policy);
    let server = ServerName::new("crm").unwrap();
    let params = RawValue::from_string(r#"{"name":"delete"}"#.to_owned()).unwrap();
    let source = &CallSource::Mcp;
    let call = CallContext::new(source, &ada, &server, method::TOOLS_CALL, Some(&params));
    let Err(CallRefused::NeedsApproval(needed)) = gate.enter(&call) else {
        panic!("the call needs no approval");
    };
    assert_eq!(
        (&needed.rules[..], needed.user.as_deref()),
        (&ids[..], Some("ada"))
    );
    let approved = |rules: &[RuleId]| ApprovalProof {
        rules: rules.to_vec(),
        by: "grace".to_owned(),
    };
    let enters = |approved: &ApprovalProof| {
        let approved = Some(approved);
        gate.enter(&CallContext { approved, ..call }).is_ok()
    };
    assert!(enters(&approved(&ids)));
    for id in ids {
        assert!(!enters(&approved(&[id])), "each rule must be satisfied");
    }
}
