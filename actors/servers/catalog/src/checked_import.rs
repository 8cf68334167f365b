//! Imports servers, and takes back each command or URL with which a working server does not start.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use troupe_connections::health::HealthHandle;
use troupe_protocol::access::Principal;
use troupe_protocol::server::{ImportReport, ImportSource, RejectedImport, ServerEntry, ServerName};
use troupe_registry::{FailedChange, FormerServer, ImportContext};
use troupe_runtime::Deadline;

use crate::checked_change::{CheckedChange, READ_TIMEOUT, endpoint};
use crate::installer::CatalogInstaller;
use crate::{CatalogError, Catalogs};

/// Each way back is a message to the registry, whose mailbox is bounded.
const CONCURRENT_CHECKS_MAX: usize = 8;

impl CatalogInstaller {
    /// Imports servers, and checks each changed one as [`Self::change_checked`] does. An entry that was taken back counts as
    /// rejected. Goes on if the caller leaves.
    ///
    /// # Errors
    /// When the file cannot be read, or the servers cannot be stored.
    pub async fn import_checked(
        &self,
        source: ImportSource,
        context: ImportContext,
        by: &Principal,
        wait: Duration,
        health: &HealthHandle,
    ) -> Result<ImportReport, CatalogError> {
        let import = CheckedImport {
            catalogs: Arc::clone(&self.catalogs),
            health: health.clone(),
            by: by.clone(),
            wait,
        };
        self.run_to_end(async move { import.run(source, context).await })
            .await
    }
}

struct CheckedImport {
    catalogs: Arc<Catalogs>,
    health: HealthHandle,
    by: Principal,
    wait: Duration,
}

impl CheckedImport {
    async fn run(&self, source: ImportSource, context: ImportContext) -> Result<ImportReport, CatalogError> {
        let registry = &self.catalogs.parts.registry;
        let working = self.read_working_servers(&source, &context).await?;
        let mut report = registry.import(source, context, &self.by).await?;
        if working.is_empty() {
            return Ok(report);
        }
        let view = registry.linearized_view(Deadline::within(READ_TIMEOUT)).await?;
        let mut checks = Vec::new();
        for former in working {
            let name = &former.entry.name;
            // As a needed login, a value that the report asks for is no failure.
            let lacks_value = report
                .missing_secrets
                .iter()
                .any(|secret| secret.servers.contains(name));
            if let Some(changed) = view.get(name.as_str())
                && report.updated_names.contains(name)
                && !lacks_value
                && !only_enters_sandbox(&former.entry, &changed)
            {
                checks.push(self.check(former, changed));
            }
        }
        while !checks.is_empty() {
            let later = checks.split_off(checks.len().min(CONCURRENT_CHECKS_MAX));
            for (name, outcome) in join_all(std::mem::replace(&mut checks, later)).await {
                if let Err(error) = outcome {
                    reject_entry(&mut report, &name, &error);
                }
            }
        }
        Ok(report)
    }

    /// The working servers that the import is going to change.
    async fn read_working_servers(
        &self,
        source: &ImportSource,
        context: &ImportContext,
    ) -> Result<Vec<FormerServer>, CatalogError> {
        let registry = &self.catalogs.parts.registry;
        let dry_run = ImportSource {
            dry_run: true,
            ..source.clone()
        };
        let mut names = registry
            .import(dry_run, context.clone(), &self.by)
            .await?
            .updated_names;
        // A file can have several versions of one server.
        names.sort();
        names.dedup();
        let mut working = Vec::new();
        if names.is_empty() {
            return Ok(working);
        }
        let view = registry.linearized_view(Deadline::within(READ_TIMEOUT)).await?;
        for name in names {
            let entry = view.get(name.as_str());
            let former = self.change_of(name).read_if_working(entry).await?;
            working.extend(former);
        }
        Ok(working)
    }

    async fn check(
        &self,
        former: FormerServer,
        changed: Arc<ServerEntry>,
    ) -> (ServerName, Result<(), CatalogError>) {
        let change = self.change_of(changed.name.clone());
        let import = FailedChange::Import(Arc::clone(&changed));
        let outcome = change.check_or_go_back(former, &changed, import, self.wait).await;
        (change.name, outcome)
    }

    fn change_of(&self, name: ServerName) -> CheckedChange {
        CheckedChange {
            catalogs: Arc::clone(&self.catalogs),
            health: self.health.clone(),
            name,
        }
    }
}

/// Whether a command has only gained the sandbox, and arguments such as those of its recipe. That is a restriction, and stays.
fn only_enters_sandbox(former: &ServerEntry, changed: &ServerEntry) -> bool {
    let (Some((former_command, former_args)), Some((command, args))) = (endpoint(former), endpoint(changed))
    else {
        return false;
    };
    former.operation.sandbox.is_none()
        && changed.operation.sandbox.is_some()
        && former_command == command
        && former_args.iter().all(|argument| args.contains(argument))
}

/// Counts the entry of a changed server as rejected, and drops the notes on that change.
fn reject_entry(report: &mut ImportReport, name: &ServerName, error: &CatalogError) {
    let note = report.notes.iter().find(|note| note.name == *name);
    report.rejected.push(RejectedImport {
        index: note.map_or(0, |note| note.index),
        name: name.to_string(),
        reason: error.to_string(),
        would_replace: None,
    });
    report.rejected.sort_by_key(|rejected| rejected.index);
    report.imported = report.imported.saturating_sub(1);
    report.names.retain(|other| other != name);
    report.updated_names.retain(|other| other != name);
    report.notes.retain(|note| note.name != *name);
}
