//! The arguments that conditions read. A condition with a misspelt argument cannot be checked, so administrators are warned. Pure.

use std::collections::BTreeMap;

use cel::common::ast::{Expr, IdedExpr, LiteralValue, operators};
use troupe_protocol::condition::ReadArgument;

use super::condition::{ARGUMENTS, Condition, parts_of};

/// The arguments that a condition reads, by name; none if the condition is invalid.
pub fn arguments_read_by(condition: &str) -> Vec<ReadArgument> {
    let mut found = BTreeMap::new();
    if let Ok(condition) = Condition::compile(condition) {
        gather(&condition.expression, &mut found);
    }
    let found = found.into_iter();
    found
        .map(|(name, is_tested)| ReadArgument { name, is_tested })
        .collect()
}

/// Gathers the arguments in an expression, and whether it tests for them.
fn gather(expression: &IdedExpr, found: &mut BTreeMap<String, bool>) {
    match &expression.expr {
        Expr::Select(select) if are_arguments(&select.operand) => {
            *found.entry(select.field.clone()).or_default() |= select.test;
        }
        Expr::Call(call) => match (call.func_name.as_str(), call.args.as_slice()) {
            (operators::INDEX, [object, name]) if are_arguments(object) => note(name, false, found),
            (operators::IN, [name, object]) if are_arguments(object) => note(name, true, found),
            _ => {}
        },
        _ => {}
    }
    for part in parts_of(expression) {
        gather(part, found);
    }
}

fn are_arguments(expression: &IdedExpr) -> bool {
    matches!(&expression.expr, Expr::Ident(name) if name == ARGUMENTS)
}

/// Notes an argument whose name is written as a text.
fn note(name: &IdedExpr, is_test: bool, found: &mut BTreeMap<String, bool>) {
    if let Expr::Literal(LiteralValue::String(name)) = &name.expr {
        *found.entry(name.inner().to_owned()).or_default() |= is_test;
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use troupe_protocol::condition::may_have_argument;

    use super::*;

    #[test]
    fn arguments_are_found_in_every_form() {
        for (condition, expected) in [
            ("arguments.amount > 100", vec![("amount", false)]),
            (
                "has(arguments.force) && arguments['a b'] == 1",
                vec![("a b", false), ("force", true)],
            ),
            ("'to' in arguments && arguments.to.size() > 1", vec![("to", true)]),
            (
                "arguments.to.all(to, to.endsWith(arguments.host))",
                vec![("host", false), ("to", false)],
            ),
            ("arguments.order.amount > 1", vec![("order", false)]),
            ("caller.role == 'user' && tool == 'amount'", Vec::new()),
            ("arguments.amount >", Vec::new()),
        ] {
            let read = arguments_read_by(condition);
            let read: Vec<(&str, bool)> = read
                .iter()
                .map(|argument| (argument.name.as_str(), argument.is_tested))
                .collect();
            assert_eq!(read, expected, "{condition}");
        }
    }

    #[test]
    fn a_schema_says_which_arguments_a_tool_may_have() {
        let listed = json!({ "type": "object", "properties": { "amount": { "type": "number" } } });
        assert!(may_have_argument(&listed, "amount") && !may_have_argument(&listed, "amout"));
        let mut open = listed;
        open["additionalProperties"] = json!(true);
        assert!(may_have_argument(&open, "amout"));
        assert!(may_have_argument(&json!({ "type": "object" }), "amount"));
    }
}
