//! Writes the servers of an import.

use std::sync::Arc;

use troupe_protocol::server::{ImportReport, ImportSource, ServerName};
use troupe_runtime::{blocking, clock};
use troupe_store::{WriteError, retry_on_conflict};

use super::RegistryActor;
use crate::error::RegistryError;
use crate::import::{self, ImportContext};
use crate::messages::RegistryEvent;
use crate::package_change;
use crate::record::ServerRecord;

impl RegistryActor {
    pub(super) async fn import(
        &mut self,
        source: ImportSource,
        context: ImportContext,
        owner: &str,
    ) -> Result<ImportReport, RegistryError> {
        let is_dry_run = source.dry_run;
        let accompanying = context.accompanying.clone();
        // Thousands of entries are read: not on a thread that others wait for.
        let read = blocking(move || import::read(&source, &context)).await;
        let read = read.map_err(|_| {
            RegistryError::import("an internal error occurred while the file was read; report this error")
        })??;
        let mut earlier = Vec::new();
        let written = retry_on_conflict!({
            self.refresh().await?;
            let mut plan = import::plan(&self.state, read.clone(), owner, clock::now(), &*self.sealer);
            let store = &self.storage.aside.store;
            for (name, note) in package_change::record_in(&mut plan.change, &self.state, store) {
                plan.add_note(&name, note);
            }
            if is_dry_run {
                return Ok(plan.report);
            }
            self.record_data_paths(self.node, &mut plan.change, &plan.secrets);
            let records = accompanying.of(&plan.change, &self.state)?;
            let parts = self.sealed_parts(&plan.change, plan.secrets, records).await?;
            let outcome = self.write(parts).await;
            let mut told = self
                .catch_up()
                .await
                .map_err(|error| RegistryError::store(&error))?;
            if matches!(outcome, Err(WriteError::Conflict(_))) {
                // Servers that were already written are skipped by the next attempt, but count as imported.
                let is_written =
                    |record: &&Arc<ServerRecord>| self.state.servers().get(&record.name) == Some(*record);
                let written = plan.change.puts.iter().filter(is_written);
                earlier.extend(written.map(|record| record.name.clone()));
                self.tell(std::mem::take(&mut told));
            }
            outcome.map(|()| (plan.report, told))
        });
        let (report, told) = written.map_err(|error| RegistryError::store(&error))?;
        let report = with_earlier(report, earlier);
        let count = report.imported;
        self.tell(if count > 0 {
            vec![RegistryEvent::Imported { count }]
        } else {
            told
        });
        Ok(report)
    }
}

/// A report that counts what was imported before the import had to be planned again.
fn with_earlier(report: ImportReport, mut earlier: Vec<ServerName>) -> ImportReport {
    earlier.retain(|name| !report.names.contains(name));
    let count = u32::try_from(earlier.len()).unwrap_or(u32::MAX);
    let mut skipped_names = report.skipped_names;
    skipped_names.retain(|name| !earlier.contains(name));
    ImportReport {
        imported: report.imported + count,
        skipped: report.skipped.saturating_sub(count),
        skipped_names,
        names: earlier.into_iter().chain(report.names).collect(),
        ..report
    }
}
