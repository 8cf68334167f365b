//! The difference between two setups, field by field. Pure.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use troupe_protocol::difference::field_changes;
use troupe_protocol::setup::{Setup, SetupAction, SetupChange};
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
            let shown = |field: &str, value: &Value| {
                shortened(&without_credentials(field, value).to_string(), VALUE_CHARS_MAX)
            };
            fields = field_changes(from, to, &shown);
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
