//! The difference between two setups, field by field. Pure.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use troupe_protocol::setup::{FieldChange, Setup, SetupAction, SetupChange};
use troupe_protocol::text::shortened;
use troupe_secrets::sensitive::without_credentials;

use super::{Id, SINGLE_TABLES};

const VALUE_CHARS_MAX: usize = 300;

pub(super) type Objects = BTreeMap<Id, Value>;

pub(super) fn objects_of(setup: &Setup) -> Objects {
    let (Value::Object(tables), mut objects) = (json!(setup), Objects::new()) else {
        return Objects::new();
    };
    for (table, content) in tables {
        match content {
            Value::Object(named) if !SINGLE_TABLES.contains(&table.as_str()) => {
                objects.extend(
                    named
                        .into_iter()
                        .map(|(name, object)| ((table.clone(), name), object)),
                );
            }
            single => drop(objects.insert((table, String::new()), single)),
        }
    }
    objects
}

pub(super) fn between(before: &Objects, after: &Objects) -> Vec<SetupChange> {
    let ids: BTreeSet<&Id> = before.keys().chain(after.keys()).collect();
    let change_of = |id: &Id| {
        let (from, to, mut fields) = (before.get(id), after.get(id), Vec::new());
        let action = match (from, to) {
            _ if from == to => return None,
            (None, _) => SetupAction::Add,
            (_, None) => SetupAction::Remove,
            _ => SetupAction::Change,
        };
        if action != SetupAction::Remove {
            compare("", from, to, &mut fields);
        }
        Some(SetupChange {
            table: id.0.clone(),
            name: id.1.clone(),
            action,
            fields,
        })
    };
    ids.into_iter().filter_map(change_of).collect()
}

fn compare(path: &str, from: Option<&Value>, to: Option<&Value>, fields: &mut Vec<FieldChange>) {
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
                fields,
            );
        }
    } else {
        let shown = |value: &Value| shortened(&without_credentials(path, value).to_string(), VALUE_CHARS_MAX);
        let (from, to) = (from.map(shown), to.map(shown));
        fields.push(FieldChange {
            field: path.to_owned(),
            from,
            to,
        });
    }
}
