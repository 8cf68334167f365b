//! Plans the change to another version of the package that a sandboxed server's command names, to deployed code, or back to a former command.

use troupe_protocol::server::catalog::{Difference, UpgradeReport};
use troupe_protocol::server::deployment::short_code;
use troupe_protocol::server::{FormerCommand, Operation};
use troupe_registry::install::Replacement;
use troupe_registry::is_downgrade;
use troupe_registry::package_locks::runner_of;
use troupe_runtime::clock;

use super::{StoredProject, Upgrader};
use crate::CatalogError;
use crate::installer::not_installable;
use crate::version_check::{UnknownVersion, package_of};

impl Upgrader<'_> {
    /// `None` if the server keeps its version.
    pub(super) async fn with_other_package_version(&self) -> Result<Option<Replacement>, CatalogError> {
        let Self { server, request, .. } = *self;
        package_of(server).map_err(|reason| self.invalid(&format!("cannot be upgraded: {reason}")))?;
        if !request.values.is_empty() {
            return Err(self.invalid("has no inputs, because it is from no catalogue; leave out --set"));
        }
        let installed = self.version();
        let mut notes = Vec::new();
        let version = match &request.version {
            Some(version) if !self.asks_for_latest() => version.clone(),
            _ => self.latest_version(&installed, &mut notes).await?,
        };
        if version == installed && request.sandbox.is_none() {
            return Ok(None);
        }
        let mut plan = Replacement::with_version(server, &version, request.sandbox.as_ref())?;
        plan.report.from = installed;
        plan.report.to = version;
        plan.report.notes = notes;
        Ok(Some(plan))
    }

    async fn latest_version(&self, installed: &str, notes: &mut Vec<String>) -> Result<String, CatalogError> {
        let packages = self.catalogs.parts.upstreams.packages();
        let latest = packages.latest_release(&self.server.name).await;
        let latest =
            latest.map_err(|reason| not_installable(UnknownVersion::NoAnswer(reason).to_string()))?;
        if is_downgrade(installed, &latest.version) {
            return Ok(installed.to_owned());
        }
        let usual = clock::now().minus(packages.library_age_min());
        if let Some(released_at) = latest.at.filter(|at| *at > usual) {
            notes.push(format!(
                "version {} was released on {}, and is younger than upstream.library_age_days_min",
                latest.version,
                released_at.day()
            ));
        }
        Ok(latest.version)
    }

    /// `None` if the server runs this code and command.
    pub(super) fn with_project(&self, project: &StoredProject) -> Result<Option<Replacement>, CatalogError> {
        let mut plan =
            Replacement::with_deployment(self.server, project.line.clone(), project.deployment.clone())?;
        plan.report.from = self.version();
        plan.report.to = short_code(&project.deployment.code).to_owned();
        let is_new = plan.installation.operation.transport != self.server.operation.transport;
        Ok(is_new.then_some(plan))
    }

    pub(super) fn with_former_command(&self, former: &FormerCommand) -> Result<Replacement, CatalogError> {
        let Self { server, request, .. } = *self;
        if request.libraries || !request.values.is_empty() {
            return Err(self
                .invalid("cannot undo a change together with other changes; make them one after the other"));
        }
        let registry = self.catalogs.parts.registry.view();
        let installed = former.installed.as_ref();
        let manifest = installed.and_then(|installed| registry.manifest(&server.name, &installed.version));
        let mut plan =
            Replacement::with_former_command(server, former, manifest.as_deref(), request.sandbox.as_ref())?;
        plan.report.from = self.version();
        Ok(plan)
    }

    /// What to change in the files of a setup, whose next apply would otherwise take the upgrade back.
    pub(super) fn note_for_setup(&self, source: &str, new: &Operation, report: &UpgradeReport) -> String {
        let package = |operation| runner_of(operation)?.packages.into_iter().next();
        let packages = package(&self.server.operation).zip(package(new));
        let effect = format!(
            "the next apply of the setup {source} would take this back. In its table [servers.{}]",
            self.server.name
        );
        let mut changes = Vec::new();
        match packages {
            Some((old, new_package)) if new.origin.is_none() && old != new_package => {
                changes.push(format!("replace {old:?} by {new_package:?} in the line `args`"));
            }
            Some(_) if report.endpoint == Difference::default() && new.origin.is_none() => {}
            _ => return format!("{effect}, replace the lines by those of `troupe export`"),
        }
        if report.permissions != Difference::default() {
            changes.push("copy its `sandbox` from `troupe export`".to_owned());
        }
        if let Some(date) = report
            .package
            .as_ref()
            .and_then(|package| package.libraries_as_of)
        {
            changes.push(format!(
                "set `libraries_as_of = \"{date}\"` if the table has that line"
            ));
        }
        if changes.is_empty() {
            changes.push("compare the lines with those of `troupe export`".to_owned());
        }
        format!("{effect}, {}", changes.join(", and "))
    }
}
