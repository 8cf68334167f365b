//! The arguments that the condition of an access rule reads, and whether a tool has them.

use serde_json::Value;

/// An argument that a condition reads.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadArgument {
    /// The name of the argument.
    pub name: String,
    /// Whether the condition tests for the argument, as `has(arguments.amount)` does. It can then be checked without the argument.
    pub is_tested: bool,
}

/// Whether a tool with this input schema may have an argument with this name.
pub fn may_have_argument(input_schema: &Value, name: &str) -> bool {
    let Some(properties) = input_schema["properties"].as_object() else {
        return true;
    };
    let takes_others = matches!(
        input_schema["additionalProperties"],
        Value::Bool(true) | Value::Object(_)
    );
    properties.contains_key(name) || takes_others || input_schema["patternProperties"].is_object()
}
