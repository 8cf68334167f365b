//! An entry of a client's file changes the registered server of its name.

use std::sync::Arc;

use troupe_protocol::server::manifest::META_IMPORTED_PACKAGE;
use troupe_protocol::server::{Operation, RejectedImport, ServerPatch};

use super::ImportPlanner;
use crate::error::RegistryError;
use crate::import::reimport::{
    ServerSource, differences, keep_recipe_arguments, keep_upgraded_package, mark_imported, value_names,
};
use crate::import::{ImportItem, as_u32, sandbox};
use crate::proposal::EnteredValues;
use crate::record::ServerRecord;
use crate::state::updated;
use crate::{draft, server_data};

impl ImportPlanner<'_> {
    /// Takes over a changed entry of a client's file.
    pub(super) fn update(
        &mut self,
        record: &ServerRecord,
        mut item: ImportItem,
    ) -> Result<(), RegistryError> {
        let name = record.name.clone();
        let before = record.operation.transport.as_ref();
        let value_names = value_names(&mut item.transport);
        let upgraded = keep_upgraded_package(&mut item.transport, record);
        if let Some(package) = &upgraded {
            let note = format!(
                "it keeps {package} from `troupe catalog upgrade`, until its entry names another version"
            );
            self.note(item.index, &name, note);
        }
        let mut entered = self.entered.remove(&item.index);
        if let Some(entered) = &mut entered {
            self.use_recipe(&mut item, entered, &record.operation);
        }
        let sandboxed = entered.zip(self.sandbox.clone());
        let mut sealed = self.sealed(&name, &mut item, Some(record))?;
        let latest = record.latest().map(|version| &version.manifest.description);
        let is_given = item.manifest.description != draft::local_manifest(&name, None, None).description;
        let description = Some(item.manifest.description.clone());
        let description = description.filter(|text| is_given && latest != Some(text));
        let mut changes = match &sealed.transport {
            Some(transport) => differences(before, transport),
            None => Vec::new(),
        };
        changes.extend(description.is_some().then(|| "description".to_owned()));
        if sandboxed.is_some() && record.operation.sandbox.is_none() {
            changes.push("sandbox".to_owned());
            let note = "in the sandbox, the server no longer sees the files that it has kept in its package or in the home folder of the node's user";
            item.notes.push(note.to_owned());
        }
        if !item.enabled && item.shares_values && record.operation.enabled {
            let note = match &item.tool_rules {
                Some(rules) => {
                    format!(
                        "the file switches tools off, but the import adds no access rules; unless you have done so, run {rules}"
                    )
                }
                None => format!(
                    "the file disables the server, but the import does not; run `troupe server disable {name}`"
                ),
            };
            self.note(item.index, &name, note);
        }
        let source = ServerSource::of(record, self.file.as_deref());
        let may_replace = self.replace.contains(&name);
        if changes.is_empty() {
            if source == ServerSource::UnknownFile || (may_replace && source != ServerSource::SameFile) {
                self.adopt(record, &value_names);
            }
            self.keep(&name, record, sealed);
            return Ok(());
        }
        if !may_replace && let Some(objection) = source.objection() {
            self.report.rejected.push(RejectedImport {
                index: as_u32(item.index),
                name: name.to_string(),
                reason: format!(
                    "the server of this name {objection}, and differs in: {}. To keep both, rename the entry in the file",
                    changes.join(", ")
                ),
                would_replace: Some(name),
            });
            return Ok(());
        }
        // A server that waited for a value starts when nothing is missing any more.
        let waited = before.is_some_and(|before| {
            before
                .secrets()
                .iter()
                .any(|secret| secret.account_value().is_none() && !self.vault.contains(secret))
        });
        let granted = record.operation.sandbox.clone().unwrap_or_default();
        let mut patch = ServerPatch::default();
        if let Some((entered, limits)) = &sandboxed {
            patch = sandbox::patch(&name, entered, &granted, limits, &mut item.notes);
        }
        patch.description = description;
        patch.enabled = (item.enabled && waited && sealed.unset.is_empty()).then_some(true);
        let mut change = self
            .work
            .update(&name, &patch, sealed.transport.take(), self.now)?;
        server_data::check_new_secrets(&change.puts, &sealed.secrets)?;
        let records = change.puts.iter_mut();
        for published in records.flat_map(|put| &mut Arc::make_mut(put).versions) {
            let manifest = Arc::make_mut(&mut published.manifest);
            mark_imported(manifest, &value_names, self.file.as_deref());
            if upgraded.is_none() {
                manifest.meta.remove(META_IMPORTED_PACKAGE);
            }
        }
        item.notes.insert(0, format!("changed: {}", changes.join(", ")));
        self.report.updated_names.push(name.clone());
        self.accept(&name, &item, change, sealed);
        Ok(())
    }

    /// Records that a server which equals its entry is from this file.
    fn adopt(&mut self, record: &ServerRecord, value_names: &[String]) {
        let Some(file) = self.file.as_deref() else { return };
        let mut adopted = record.clone();
        for published in &mut adopted.versions {
            mark_imported(Arc::make_mut(&mut published.manifest), value_names, Some(file));
        }
        self.work.apply(updated(adopted, self.now));
        self.touched.insert(record.name.clone());
    }

    /// A registered server gets its recipe only when it enters the sandbox, so that an administrator's later changes stay.
    fn use_recipe(&self, item: &mut ImportItem, entered: &mut EnteredValues, stored: &Operation) {
        if stored.sandbox.is_none() && self.sandbox.is_some() {
            if let Some(recipe) = &mut entered.recipe
                && stored.sharing_chosen == Some(true)
            {
                recipe.sharing = None;
            }
            sandbox::add_arguments(item, entered);
        } else if let Some(recipe) = entered.recipe.take()
            && stored.sandbox.is_some()
        {
            keep_recipe_arguments(&mut item.transport, &recipe, stored);
        }
    }
}
