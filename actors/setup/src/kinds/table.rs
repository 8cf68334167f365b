//! All objects of a kind in a draft: exporting and applying them. Blocks.

use troupe_protocol::setup::Setup;
use troupe_store::{RecordBatch, StoreError};

use super::{ChangeContext, ObjectKind, check_room, put};
use crate::SetupDependencies;
use crate::files::FileFault;

type ApplyContext = fn(&ChangeContext<'_>, &Setup, &[&str], &mut Setup, &mut RecordBatch) -> Vec<FileFault>;

/// A kind without its types, for the list of all kinds.
pub(crate) struct AnyKind {
    pub name: &'static str,
    pub export: fn(&SetupDependencies, &mut Setup) -> Result<(), StoreError>,
    pub apply: ApplyContext,
}

impl AnyKind {
    pub(super) const fn of<K: ObjectKind>() -> Self {
        Self {
            name: K::TABLE,
            export: export::<K>,
            apply: apply::<K>,
        }
    }
}

fn export<K: ObjectKind>(parts: &SetupDependencies, setup: &mut Setup) -> Result<(), StoreError> {
    for stored in K::tree(parts).scan_prefix("") {
        let (name, record) = stored?;
        if let Some(definition) = K::definition(record) {
            K::objects_mut(setup).insert(name, definition);
        }
    }
    Ok(())
}

/// Makes the changes in `state`, and adds them to the batch.
fn apply<K: ObjectKind>(
    context: &ChangeContext<'_>,
    wanted: &Setup,
    pruned: &[&str],
    state: &mut Setup,
    batch: &mut RecordBatch,
) -> Vec<FileFault> {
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
            Err(error) => faults.push(FileFault::at(&[K::TABLE, name], error)),
        }
    }
    if let Err(error) = check_room::<K>(context.parts, &set, pruned) {
        faults.push(FileFault::at(&[K::TABLE, ""], error));
    }
    faults
}
