//! JSON as people read it best: a few values as a sentence, lists of objects as a table.

use serde_json::Value;
use troupe_tools::results::shapes::{
    found_paths, listing, nothing, sentence, single_value, tree, wrapped_rows,
};
use troupe_tools::results::values::wide_table;

use super::{clock, graph};

/// A value as people read it best, if that is not as it is.
pub fn describe(value: &Value, question: &str) -> Option<String> {
    match value {
        Value::Object(object) => clock::describe(value, question)
            .or_else(|| sentence(object))
            .or_else(|| graph::describe(object))
            .or_else(|| nothing(object))
            .or_else(|| wrapped_rows(object)),
        Value::Array(rows) => tree(rows)
            .or_else(|| single_value(rows))
            .or_else(|| graph::describe_entities(rows))
            .or_else(|| wide_table(rows)),
        Value::String(text) => listing(text).or_else(|| found_paths(text)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn folders_are_a_nested_list() {
        let notes =
            json!({"name": "notes", "type": "directory", "children": [{"name": "a.md", "type": "file"}]});
        let listed = describe(&json!([notes, {"name": "b.txt", "type": "file"}]), "");
        assert_eq!(listed.unwrap(), "- notes/\n  - a.md\n- b.txt");
    }

    #[test]
    fn a_few_values_are_a_sentence_and_many_objects_a_table() {
        let answered = |value: Value| describe(&value, "").unwrap_or_default();
        assert_eq!(
            answered(json!({"employee": "Anna", "days_left": 12})),
            "Employee: Anna, days left: 12."
        );
        assert_eq!(answered(json!({"result": "Done"})), "Done");
        assert_eq!(answered(json!({"text": "one\ntwo"})), "");
        let issues = json!({"issues": [{"id": 1, "title": "a", "labels": ["x"]}, {"id": 2, "title": null}], "total": 7});
        assert_eq!(
            answered(issues),
            "| id | title |\n| --- | --- |\n| 1 | a |\n| 2 | – |\n\nTotal: 7."
        );
        assert_eq!(answered(json!([{"orders": 12}])), "Orders: 12.");
        assert_eq!(answered(json!({"issues": [], "total": 0})), "Nothing found.");
        let many: Vec<Value> = (0..50).map(|id| json!({"id": id})).collect();
        assert!(answered(json!(many)).ends_with("| 19 |\n\n… and 30 more rows."));
        assert!(answered(json!(many[..21])).ends_with("| 19 |\n\n… and 1 more row."));
    }

    #[test]
    fn a_listing_says_how_many_files_there_are() {
        let answered = |text: &str| describe(&json!(text), "");
        assert_eq!(
            answered("[DIR] src\n[FILE] a.txt\n[FILE] b_c.txt").as_deref(),
            Some("1 folder: src\n\n2 files: a.txt, b_c.txt")
        );
        assert_eq!(answered("[FILE] a.txt\nand more"), None);
        assert_eq!(answered("[x](y) z"), None);
        assert_eq!(
            answered("/data/a.txt\n/data/b.txt\n").as_deref(),
            Some("2 matches:\n\n1. /data/a.txt\n2. /data/b.txt")
        );
        assert_eq!(answered("/data/a.txt\nis missing"), None);
    }
}
