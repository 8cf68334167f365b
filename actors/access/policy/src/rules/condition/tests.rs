#![allow(clippy::unwrap_used)]
use troupe_protocol::access::Principal;

use super::*;
use crate::Policy;

fn holds(condition: &str, arguments: &str) -> Result<bool, String> {
    let policy = Policy::default();
    let ada = Principal::anonymous();
    let arguments = RawValue::from_string(arguments.to_owned()).unwrap();
    Condition::compile(condition).unwrap().holds(&ConditionInput {
        caller: &policy.caller(&ada),
        attributes: policy.caller(&ada).attributes(),
        server: "crm",
        tool: Some("refund"),
        arguments: Some(&arguments),
    })
}

#[test]
fn conditions_read_arguments_caller_server_and_tool() {
    for (condition, arguments, expected) in [
        ("arguments.amount <= 100", r#"{"amount":100}"#, true),
        ("arguments.amount <= 100", r#"{"amount":100.5}"#, false),
        (
            "arguments.amount <= 100",
            r#"{"amount":18446744073709551615}"#,
            false,
        ),
        ("arguments.path.startsWith('/tmp/')", r#"{"path":"/tmp/a"}"#, true),
        ("!has(arguments.force) || !arguments.force", "{}", true),
        (
            "arguments.to.all(to, to.endsWith('@example.org'))",
            r#"{"to":["a@example.org","b@evil"]}"#,
            false,
        ),
        (
            "caller.role == 'user' && server == 'crm' && tool == 'refund'",
            "{}",
            true,
        ),
        ("arguments.path.matches('^[a-z]+$')", r#"{"path":"abc"}"#, true),
    ] {
        assert_eq!(
            holds(condition, arguments),
            Ok(expected),
            "{condition} {arguments}"
        );
    }
}

#[test]
fn what_cannot_be_checked_whole_fails() {
    let limit = "arguments.amount <= 100";
    for arguments in [
        "{}",
        r#"{"amount":"a lot"}"#,
        r#"{"amount":1,"amount":1000}"#,
        r#"{"amount":1,"Amount":1000}"#,
    ] {
        assert!(holds(limit, arguments).is_err(), "{arguments}");
    }
    let long = format!(r#"{{"amount":1,"text":"{}"}}"#, "a".repeat(ARGUMENTS_BYTES_MAX));
    assert!(holds(limit, &long).is_err());
    assert!(holds("arguments.amount", r#"{"amount":1}"#).is_err());
}

#[test]
fn values_that_cannot_be_compared_fail() {
    let arguments = r#"{"text":"NaN","zero":0.0,"name":"a","names":["a"],"none":null}"#;
    for (condition, expected) in [
        ("double(arguments.text) > 100.0", None),
        ("100 <= arguments.zero / arguments.zero", None),
        ("[arguments.text].exists(text, double(text) < 1)", None),
        ("{'a': double(arguments.text) >= 1}.a", None),
        ("arguments.zero < 1 && arguments.name >= 'a'", Some(true)),
        ("arguments.names in {'a': 1}", None),
        ("arguments.none in {'a': 1}", None),
        ("'a' in arguments.name", None),
        ("arguments.name in {'a': 1} && 'name' in arguments", Some(true)),
        ("arguments.names in [['a']]", Some(true)),
        ("'b' in arguments.names || 'b' in arguments", Some(false)),
    ] {
        assert_eq!(holds(condition, arguments).ok(), expected, "{condition}");
    }
}

#[test]
fn paths_are_compared_in_every_form_of_the_function() {
    let arguments = r#"{"path":"/a/../b/x","all":["/a/x","/b/y"],"number":1,"none":[]}"#;
    for (condition, expected) in [
        ("arguments.path.isWithin('/a')", Some(false)),
        ("isWithin(arguments.path, '/b')", Some(true)),
        ("arguments.all.isWithin(['/a', '/b'])", Some(true)),
        ("arguments.all.isWithin('/c')", Some(false)),
        ("arguments.all.exists(path, path.isWithin('/a'))", Some(true)),
        // Neither answer is safe for both allow and deny rules.
        ("arguments.all.isWithin('/a')", None),
        ("!arguments.all.isWithin('/a')", None),
        ("arguments.number.isWithin('/a')", None),
        ("arguments.none.isWithin('/a')", None),
    ] {
        assert_eq!(holds(condition, arguments).ok(), expected, "{condition}");
    }
}

#[test]
fn unknown_functions_are_refused() {
    let check = |condition: &str| {
        check_condition(&NewAccessRule {
            condition: Some(condition.to_owned()),
            ..NewAccessRule::new(troupe_protocol::access::RuleEffect::Deny, Vec::new(), Vec::new())
        })
    };
    for wrong in [
        "arguments.path.within('/a')",
        "clean(arguments.path) == 'a'",
        "arguments.path.isWithin()",
    ] {
        assert!(check(wrong).is_err(), "{wrong}");
    }
    let right = "has(arguments.a) && size(arguments.a) > int(arguments.b) && type(dyn(arguments.c)) == string \
            && arguments.d.all(d, d.matches('x') || d.contains('y') || d.size() == 1 || d.isWithin('/a'))";
    assert_eq!(check(right), Ok(()));
}

#[test]
fn mistakes_show_when_a_rule_is_added() {
    for (wrong, reason) in [
        (
            "arguments.amount <=",
            "invalid condition: found the end, expected an expression at character 20",
        ),
        ("args.amount <= 1", "unknown variable"),
        ("arguments.a.all(x, arguments.b.all(y, x == y))", "nested"),
    ] {
        let refused = Condition::compile(wrong).unwrap_err();
        assert!(refused.contains(reason), "{wrong}: {refused}");
    }
    for deep in ["(", "[", "{1:", "-("] {
        assert!(Condition::compile(&format!("{}1", deep.repeat(2_000))).is_err());
    }
}
