//! Messages of parsers, rewritten for people.

use toml::{Table, Value};
use troupe_protocol::text::nearest;

use crate::Config;

/// Describes what is valid: `must be a whole number, such as 30000`, with the default of the setting as an example. Other
/// messages stay as they are.
pub(super) fn describe_fault(message: &str, setting: Option<&str>) -> String {
    if let Some(expected) = expected_type(message) {
        let valid = format!("must be {}", valid_value(expected));
        let setting = if !valid.contains("such as") { setting } else { None };
        return match setting.and_then(default_of) {
            Some(default) => format!("{valid}, such as {default}"),
            None => valid,
        };
    }
    let variants = message
        .strip_prefix("unknown variant ")
        .and_then(|rest| rest.split_once(", expected "));
    match variants {
        Some((_, allowed)) => format!("must be {allowed}"),
        None => message.to_owned(),
    }
}

/// The type that a value of another type should have.
fn expected_type(message: &str) -> Option<&str> {
    if message == "wanted string or table" {
        return Some("string");
    }
    let mut types = ["invalid type: ", "invalid value: "].into_iter();
    let types = types.find_map(|start| message.strip_prefix(start))?;
    types.rsplit_once("expected ").map(|(_, expected)| expected)
}

/// A type name of serde in plain words.
fn valid_value(expected: &str) -> &str {
    match expected {
        "i64" | "u64" | "u32" | "u16" | "usize" | "integer" => "a whole number",
        "f64" | "floating point number" => "a number",
        "a boolean" => "true or false",
        "a string" | "string" => "a text in quotes",
        "a sequence" => "a list, such as [\"a\", \"b\"]",
        section if section.starts_with("struct ") => "a section, such as [edge]",
        other => other,
    }
}

/// Describes an unknown setting with the one that is meant, or with all of its section; `None` for other errors.
pub(super) fn unknown_setting(message: &str, section: Option<&str>) -> Option<String> {
    let names = message.strip_prefix("unknown field ")?;
    let mut names = names.split('`').skip(1).step_by(2);
    let unknown = names.next()?;
    let place = section.map_or_else(String::new, |section| format!(" in [{section}]"));
    let known: Vec<&str> = names.collect();
    Some(match nearest(unknown, known.iter().copied()) {
        Some(meant) => format!("unknown setting `{unknown}`{place}; did you mean `{meant}`?"),
        None => format!(
            "unknown setting `{unknown}`{place}; allowed: {}",
            known.join(", ")
        ),
    })
}

/// The default of a setting as it is written in the file, unless it is empty, 0, a section, or true or false.
fn default_of(setting: &str) -> Option<String> {
    let defaults = Value::Table(Table::try_from(Config::default()).ok()?);
    let default = setting
        .split('.')
        .try_fold(&defaults, |section, name| section.get(name))?;
    let is_empty = default.as_str() == Some("")
        || default.as_integer() == Some(0)
        || default.as_array().is_some_and(Vec::is_empty);
    let is_example = !is_empty && !default.is_table() && !default.is_bool();
    is_example.then(|| default.to_string())
}
