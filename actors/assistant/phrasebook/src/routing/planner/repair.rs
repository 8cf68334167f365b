//! Arguments that the tool's schema does not accept, from any planner: optional ones are left out,
//! required ones asked for. Pure.

use super::{Filled, Plan, schema};
use troupe_tools::document::ToolDocument;
use troupe_tools::form;

/// The plan with what can be kept of these arguments.
pub fn without_faults(tool: &ToolDocument, mut filled: Filled) -> Plan {
    let input_schema = tool.input_schema.read();
    for name in schema::faulty_arguments(&input_schema, &filled.arguments) {
        filled.arguments.shift_remove(&name);
        filled.sources.retain(|(argument, _)| *argument != name);
    }
    let names: Vec<String> = schema::parameters(&input_schema)
        .iter()
        .filter(|parameter| parameter.required && !filled.arguments.contains_key(parameter.name))
        .map(|parameter| parameter.name.to_owned())
        .collect();
    if !names.is_empty() {
        let question = form::ask_for(&input_schema, &names);
        return Plan::Missing {
            filled,
            names,
            question,
        };
    }
    // What is left belongs to no single argument, as "one of these two".
    let faults = schema::faults(&input_schema, &filled.arguments);
    if faults.is_empty() {
        Plan::Filled(filled)
    } else {
        Plan::Refused {
            reason: format!("the question contains invalid arguments ({})", faults.join("; ")),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;
    use troupe_tools::document::ToolHints;

    #[test]
    fn optional_faults_are_left_out_and_required_ones_asked_for() {
        let tool = ToolDocument {
            server: "s".into(),
            name: "t".to_owned(),
            title: None,
            description: String::new(),
            input_schema: json!({"type": "object", "required": ["city"], "additionalProperties": false,
                "properties": {"city": {"type": "string", "minLength": 2}, "days": {"type": "integer", "maximum": 7}}})
            .into(),
            hints: ToolHints::default(),
        };
        let of = |arguments: serde_json::Value| {
            let arguments = arguments.as_object().unwrap().clone();
            without_faults(
                &tool,
                Filled {
                    arguments,
                    ..Filled::default()
                },
            )
        };
        let Plan::Filled(filled) = of(json!({"city": "Oslo", "days": 99, "unit": "c"})) else {
            panic!("not filled")
        };
        assert_eq!(
            serde_json::Value::Object(filled.arguments),
            json!({"city": "Oslo"})
        );
        let Plan::Missing { names, filled, .. } = of(json!({"city": "", "days": 3})) else {
            panic!("not asked for")
        };
        assert_eq!((names, filled.arguments.len()), (vec!["city".to_owned()], 1));
    }
}
