//! The difference between two objects, field by field, as plans and audit entries show it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

/// A change of one field.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FieldChange {
    /// Path of the field, such as `env.TZ`.
    pub field: String,
    /// Former value in JSON, shortened; `null` if the field is new.
    pub from: Option<String>,
    /// New value in JSON, shortened; `null` if the field is removed.
    pub to: Option<String>,
}

/// The fields that differ. `shown` writes the value of a field, without credentials and shortened.
pub fn field_changes(
    from: Option<&Value>,
    to: Option<&Value>,
    shown: &impl Fn(&str, &Value) -> String,
) -> Vec<FieldChange> {
    let mut fields = Vec::new();
    compare("", from, to, shown, &mut fields);
    fields
}

fn compare(
    path: &str,
    from: Option<&Value>,
    to: Option<&Value>,
    shown: &impl Fn(&str, &Value) -> String,
    fields: &mut Vec<FieldChange>,
) {
    if from == to {
        return;
    }
    let sides = || from.into_iter().chain(to);
    let keys: BTreeSet<&String> = sides()
        .filter_map(Value::as_object)
        .flat_map(|members| members.keys())
        .collect();
    let below = |part: &str| {
        if path.is_empty() {
            part.to_owned()
        } else {
            format!("{path}.{part}")
        }
    };
    let has_tables = |value: &Value| {
        value
            .as_array()
            .is_some_and(|items| items.first().is_some_and(Value::is_object))
    };
    // Only its name tells whether such a value is a credential.
    let is_pair = sides().any(|side| side["name"].is_string() && side["value"].is_string());
    if sides().all(Value::is_object) && !is_pair && (path.is_empty() || !keys.is_empty()) {
        for key in keys {
            compare(
                &below(key),
                from.and_then(|from| from.get(key)),
                to.and_then(|to| to.get(key)),
                shown,
                fields,
            );
        }
    } else if from.zip(to).is_some() && sides().all(has_tables) {
        for index in 0..sides()
            .filter_map(Value::as_array)
            .map(Vec::len)
            .max()
            .unwrap_or_default()
        {
            compare(
                &below(&index.to_string()),
                from.and_then(|from| from.get(index)),
                to.and_then(|to| to.get(index)),
                shown,
                fields,
            );
        }
    } else {
        let [from, to] = [from, to].map(|value| value.map(|value| shown(path, value)));
        fields.push(FieldChange {
            field: path.to_owned(),
            from,
            to,
        });
    }
}
