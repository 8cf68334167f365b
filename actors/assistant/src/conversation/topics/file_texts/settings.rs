//! A JSON file as lines that can be searched and quoted: `database › port: 5432`. Pure.

use serde_json::{Map, Value};

/// Larger files hold data, such as a lock file, and their lines would crowd out the answers in other files.
const LINES_MAX: usize = 200;

/// One line for each value, with the keys that lead to the value; nothing if there are too many values.
pub(super) fn as_lines(settings: &Map<String, Value>) -> Option<String> {
    let mut lines = Vec::new();
    for (key, value) in settings {
        collect(key, value, &mut lines)?;
    }
    Some(lines.join("\n"))
}

fn collect(keys: &str, value: &Value, lines: &mut Vec<String>) -> Option<()> {
    let mut below = |key: &str, value: &Value| collect(&format!("{keys} › {key}"), value, lines);
    match value {
        Value::Object(members) => members.iter().try_for_each(|(key, value)| below(key, value)),
        Value::Array(items) if items.iter().any(Value::is_object) => {
            let mut numbered = (1_usize..).zip(items);
            numbered.try_for_each(|(number, item)| below(&number.to_string(), item))
        }
        plain => {
            lines.push(format!("{keys}: {}", in_one_line(plain)));
            (lines.len() <= LINES_MAX).then_some(())
        }
    }
}

fn in_one_line(value: &Value) -> String {
    match value {
        Value::String(text) if !text.is_empty() && !text.contains('\n') => text.clone(),
        Value::Array(items) if !items.is_empty() => {
            items.iter().map(in_one_line).collect::<Vec<_>>().join(", ")
        }
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn lines_of(settings: &Value) -> Option<String> {
        as_lines(settings.as_object().unwrap())
    }

    #[test]
    fn each_value_has_a_line_with_its_keys() {
        let settings = json!({
            "database": {"hosts": ["db1", "db2"], "port": 5432},
            "debug": false,
            "motto": "first\nsecond",
            "users": [{"name": "root"}],
        });
        let expected = [
            "database › hosts: db1, db2",
            "database › port: 5432",
            "debug: false",
            r#"motto: "first\nsecond""#,
            "users › 1 › name: root",
        ];
        assert_eq!(lines_of(&settings), Some(expected.join("\n")));
    }

    #[test]
    fn a_file_with_too_many_values_is_left_out() {
        let with = |count: usize| json!({"packages": vec![json!({"version": 1}); count]});
        assert!(lines_of(&with(LINES_MAX)).is_some());
        assert_eq!(lines_of(&with(LINES_MAX + 1)), None);
    }
}
