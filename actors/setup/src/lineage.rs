//! Tells apart unrelated files that are applied under one name, such as `sales/setup.toml` and `support/setup.toml`. Pure.
//!
//! Files that share an object with earlier files of their source continue their *lineage*; other files begin a new one. A prune
//! removes nothing from a lineage that its files do not continue.

use std::collections::BTreeSet;

use troupe_protocol::server::recipe::BUILTIN_CATALOG;
use troupe_protocol::setup::Setup;

use crate::difference::listed;
use crate::files::ParsedFiles;
use crate::{ApplyOptions, FOLDER_SOURCE, ObjectId, ObjectSources, SINGLE_TABLES, SetupError};

/// The lineages of their source that files continue.
pub(super) struct ContinuedLineages(BTreeSet<u32>);

impl ContinuedLineages {
    pub fn continued_by(order: &ApplyOptions, wanted: &Setup, sources: &ObjectSources) -> Self {
        let of_source = || sources.iter().filter(|(_, record)| record.source == order.source);
        let all: BTreeSet<u32> = of_source().map(|(_, record)| record.lineage).collect();
        // A cluster has one setup folder, so its name is no guess.
        let is_stated = order.source == FOLDER_SOURCE || wanted.former.sources.contains(&order.source);
        let ends_the_only_one = all.len() == 1 && is_emptied(&order.files);
        if is_stated || ends_the_only_one {
            return Self(all);
        }
        let shared = of_source().filter(|(id, _)| order.files.has(id) && !is_in_every_export(id));
        Self(shared.map(|(_, record)| record.lineage).collect())
    }

    /// Refuses to prune what may belong to other files.
    pub fn check_pruned(
        &self,
        source: &str,
        sources: &ObjectSources,
        pruned: &BTreeSet<ObjectId>,
    ) -> Result<(), SetupError> {
        let is_foreign = |id: &&ObjectId| {
            sources
                .get(*id)
                .is_some_and(|record| !self.0.contains(&record.lineage))
        };
        let foreign: Vec<&ObjectId> = pruned.iter().filter(is_foreign).collect();
        if foreign.is_empty() {
            return Ok(());
        }
        Err(SetupError::Invalid(format!(
            "nothing was changed, because the files share no object with those that applied these under the source {source}: \
             {}. If those are other files, choose another name with --source. If these files replace them, write \
             `sources = [{source:?}]` in the table [former]",
            listed(&foreign)
        )))
    }

    /// Joins the objects of the files and the continued lineages into one. `before` has the sources before the change.
    pub fn join(&self, order: &ApplyOptions, before: &ObjectSources, after: &mut ObjectSources) {
        let is_known = before.values().any(|record| record.source == order.source);
        let begun = if is_known { unused(before) } else { 0 };
        let lineage = self.0.first().copied().unwrap_or(begun);
        for (id, record) in after {
            if record.source == order.source && (order.files.has(id) || self.0.contains(&record.lineage)) {
                record.lineage = lineage;
            }
        }
    }
}

fn is_in_every_export((table, name): &ObjectId) -> bool {
    table == "catalogs" && name == BUILTIN_CATALOG
}

/// Whether the files have only comments, or are an export from which all objects were deleted.
fn is_emptied(files: &ParsedFiles) -> bool {
    let is_export = files.ids().any(is_in_every_export);
    let is_rest = |id: &ObjectId| is_in_every_export(id) || SINGLE_TABLES.contains(&id.0.as_str());
    files.ids().all(|id| is_export && is_rest(id))
}

/// A lineage that no source has.
pub(super) fn unused(sources: &ObjectSources) -> u32 {
    let highest = sources.values().map(|record| record.lineage).max();
    highest.unwrap_or_default().saturating_add(1)
}
