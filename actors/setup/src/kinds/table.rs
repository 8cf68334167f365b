//! All objects of a kind in a draft: exporting and applying them. Blocks.

use troupe_protocol::setup::Setup;
use troupe_store::{RecordBatch, StoreError};

use super::{Context, Kind, check_room, put};
use crate::SetupParts;
use crate::files::Fault;

type Apply = fn(&Context<'_>, &Setup, &[&str], &mut Setup, &mut RecordBatch) -> Vec<Fault>;

/// A kind without its types, for the list of all kinds.
pub(crate) struct Table {
    pub name: &'static str,
    pub export: fn(&SetupParts, &mut Setup) -> Result<(), StoreError>,
    pub apply: Apply,
}

impl Table {
    pub(super) const fn of<K: Kind>() -> Self {
        Self {
            name: K::TABLE,
            export: export::<K>,
            apply: apply::<K>,
        }
    }
}

fn export<K: Kind>(parts: &SetupParts, setup: &mut Setup) -> Result<(), StoreError> {
    for stored in K::tree(parts).scan_prefix("") {
        let (name, record) = stored?;
        if let Some(definition) = K::definition(record) {
            K::objects_mut(setup).insert(name, definition);
        }
    }
    Ok(())
}

/// Makes the changes in `state`, and adds them to the batch.
fn apply<K: Kind>(
    context: &Context<'_>,
    wanted: &Setup,
    pruned: &[&str],
    state: &mut Setup,
    batch: &mut RecordBatch,
) -> Vec<Fault> {
    let objects = K::objects_mut(state);
    let mut set = Vec::new();
    let mut faults = Vec::new();
    for name in pruned {
        K::remove_into(context.parts, batch, name);
        objects.remove(*name);
    }
    for (name, definition) in K::objects(wanted) {
        match put::<K>(context, batch, name, definition).map(|record| record.and_then(K::definition)) {
            Ok(Some(stored)) => {
                objects.insert(name.clone(), stored);
                set.push(name.as_str());
            }
            Ok(None) => drop(objects.remove(name)),
            Err(error) => faults.push(Fault::at(&[K::TABLE, name], error)),
        }
    }
    if let Err(error) = check_room::<K>(context.parts, &set, pruned) {
        faults.push(Fault::at(&[K::TABLE, ""], error));
    }
    faults
}
