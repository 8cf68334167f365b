//! The difference between two setups, field by field. Pure.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use troupe_protocol::difference::{FieldChange, field_changes};
use troupe_protocol::setup::{Setup, SetupAction, SetupChange, SetupReport};
use troupe_protocol::text::shortened;
use troupe_secrets::sensitive::without_credentials;

use super::{ObjectId, SINGLE_TABLES};

const VALUE_CHARS_MAX: usize = 300;
/// Failed expectations, doubtful names, and the objects in a note.
pub(super) const FINDINGS_SHOWN_MAX: usize = 20;

pub(super) type SetupObjects = BTreeMap<ObjectId, Value>;

pub(super) fn objects_of(setup: &Setup) -> SetupObjects {
    let Value::Object(tables) = json!(setup) else {
        return SetupObjects::new();
    };
    let mut objects = SetupObjects::new();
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

pub(super) fn between(before: &SetupObjects, after: &SetupObjects) -> Vec<SetupChange> {
    let ids: BTreeSet<&ObjectId> = before.keys().chain(after.keys()).collect();
    let change_of = |id: &ObjectId| {
        let from = before.get(id);
        let to = after.get(id);
        let mut fields = Vec::new();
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

/// Reports a change that no export shows, as the first field of its object.
pub(super) fn add_field(report: &mut SetupReport, (table, name): &ObjectId, field: FieldChange) {
    let changes = &mut report.changes;
    match changes.binary_search_by(|change| (&change.table, &change.name).cmp(&(table, name))) {
        Ok(position) => changes[position].fields.insert(0, field),
        Err(position) => {
            let change = SetupChange {
                table: table.clone(),
                name: name.clone(),
                action: SetupAction::Change,
                fields: vec![field],
            };
            changes.insert(position, change);
        }
    }
}

pub(super) fn listed(ids: &[&ObjectId]) -> String {
    let shown = ids.iter().take(FINDINGS_SHOWN_MAX);
    let shown = Vec::from_iter(shown.map(|(table, name)| format!("{table} {name}"))).join(", ");
    match ids.len().saturating_sub(FINDINGS_SHOWN_MAX) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}
