//! Explanations for a server without a tool, and for a tool without arguments.

use super::*;

#[test]
fn rules_for_single_tools_are_named() {
    let Team { records, ada } = team(vec![
        with_tools(deny("everyone", "shop"), &["delete_*"]),
        with_tools(deny("user:bob", "shop"), &["refund"]),
        deny("everyone", "crm"),
    ]);
    let policy = Policy::new(records);
    let caller = policy.caller(&ada);
    let text = policy.explainer().rules_for_tools(&caller, "shop").unwrap();
    assert!(
        text.starts_with("deny delete_* (rule ") && !text.contains("refund"),
        "{text}"
    );
    assert_eq!(
        policy.explainer().rules_for_tools(&caller, "crm"),
        None,
        "the answer covers that rule"
    );
}

#[test]
fn a_condition_on_arguments_is_named_if_it_can_change_the_decision() {
    let on_amount = |effect: RuleEffect| {
        rule(effect, "everyone", "shop", |rule| {
            rule.condition = Some("arguments.amount > 100".to_owned());
        })
    };
    for (rules, expected) in [
        (vec![on_amount(RuleEffect::Deny)], Some(0)),
        (vec![on_amount(RuleEffect::Allow)], Some(0)),
        (vec![on_amount(RuleEffect::Ask)], Some(0)),
        (
            vec![on_amount(RuleEffect::Ask), on_amount(RuleEffect::Deny)],
            Some(1),
        ),
        (
            vec![allow("everyone", "shop"), on_amount(RuleEffect::Allow)],
            None,
        ),
        (
            vec![allow("everyone", "shop"), on_amount(RuleEffect::Deny)],
            Some(1),
        ),
        (vec![allow("everyone", "shop")], None),
        (Vec::new(), None),
    ] {
        let wanted = expected.map(|at: usize| (rules[at].definition.effect, rules[at].id));
        let Team { records, ada } = team(rules);
        let policy = Policy::new(records);
        let found = policy
            .explainer()
            .rule_on_arguments(&policy.caller(&ada), "shop", &tool("refund"));
        assert_eq!(found, wanted);
    }
}
