//! An entry of a registry becomes another version of its server.

use troupe_protocol::server::{ServerJson, ServerName, ServerPatch, Transport};

use super::ImportPlanner;
use super::secrets::SealedEntry;
use crate::draft::derive::{self, SuppliedValues};
use crate::draft::missing::{name_values, named};
use crate::draft::seal;
use crate::error::RegistryError;
use crate::import::ImportItem;
use crate::record::ServerRecord;
use crate::state::PublishOutcome;

impl ImportPlanner<'_> {
    /// Publishes another version of a registry's entry.
    pub(super) fn publish(
        &mut self,
        record: &ServerRecord,
        mut item: ImportItem,
    ) -> Result<(), RegistryError> {
        let name = record.name.clone();
        let is_sandboxed = self.sandbox.is_some() && self.entered.contains_key(&item.index);
        if is_sandboxed && record.operation.sandbox.is_none() {
            let note =
                format!("the server stays without the sandbox; run `troupe server set {name} --sandbox`");
            self.note(item.index, &name, note);
        }
        if self.work.check_version(record, &item.manifest)? == PublishOutcome::Known {
            self.keep(&name, record, SealedEntry::default());
            return Ok(());
        }
        // The server runs what its latest version says, unless it was changed by hand.
        let before = record.operation.transport.as_ref();
        let follows = match record.latest() {
            Some(latest) => derived(&name, &latest.manifest)?.as_ref() == before,
            None => false,
        };
        let mut sealed = self.sealed(&name, &mut item, None)?;
        let mut change = self.work.publish(&name, item.manifest.clone(), self.now)?;
        let is_latest = change
            .puts
            .iter()
            .filter_map(|record| record.latest())
            .any(|latest| latest.manifest.version == item.manifest.version);
        if is_latest && follows {
            self.work.apply(change);
            let transport = sealed.transport.take();
            item.notes
                .insert(0, format!("changed: version {}", item.manifest.version));
            change = self
                .work
                .update(&name, &ServerPatch::default(), transport, self.now)?;
        } else {
            if is_latest && before.is_some() {
                let note = "the import keeps the command or URL that was set in Troupe";
                item.notes.push(note.to_owned());
            }
            sealed = SealedEntry::default();
        }
        self.report.updated_names.push(name.clone());
        self.accept(&name, &item, change, sealed);
        Ok(())
    }
}

/// The transport that a manifest describes, as it is registered.
fn derived(name: &ServerName, manifest: &ServerJson) -> Result<Option<Transport>, RegistryError> {
    let derived = derive::transport(manifest, &SuppliedValues::default());
    let Some(mut draft) = derived.transport else {
        return Ok(None);
    };
    name_values(&mut draft, &named(&derived.missing, name)?);
    Ok(Some(seal::seal(name, draft, None)?.transport))
}
