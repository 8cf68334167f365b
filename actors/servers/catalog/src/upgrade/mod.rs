//! Plans and tests an upgrade: to another version, to newer libraries, or back.
//!
//! # Layout
//! - here: the steps, and the test; `entry`: another version of a catalogue's entry; `package`: of a package that a command names

mod entry;
mod package;

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;
use troupe_connections::upstream::LockedVersions;
use troupe_outbound::TestFiles;
use troupe_placement::HomeSnapshots;
use troupe_protocol::mcp::ToolDescriptor;
use troupe_protocol::server::catalog::{Difference, Upgrade, UpgradeReport};
use troupe_protocol::server::official::LATEST;
use troupe_protocol::server::{
    DateSource, Deployment, FormerCommand, LastUpgrade, Libraries, Operation, ServerEntry, ServerName,
};
use troupe_protocol::time::Timestamp;
use troupe_registry::install::Replacement;
use troupe_registry::package_locks::runner_of;
use troupe_registry::{Installation, RegistryError, server_data};
use troupe_runtime::Deadline;
use troupe_runtime::clock;

use crate::installer::CatalogInstaller;
use crate::installer::{InstallClaim, TestVerdict, not_installable};
use crate::switch::VersionSwitch;
use crate::{CatalogError, Catalogs};

const LIST_TIMEOUT: Duration = Duration::from_secs(30);
/// The end of today, in any time zone, is no mistake.
const DATE_AHEAD_MAX: Duration = Duration::from_hours(48);
const UNKNOWN_VERSION: &str = "unknown";

/// Code that is stored, with the command line that runs it.
pub(crate) struct StoredProject {
    pub line: (String, Vec<String>),
    pub deployment: Deployment,
}

/// What a server changes to.
pub(crate) struct UpgradeTarget<'a> {
    pub request: &'a Upgrade,
    /// Present for a deploy.
    pub project: Option<&'a StoredProject>,
    /// The setup that has the server.
    pub setup_source: Option<&'a str>,
}

impl CatalogInstaller {
    /// Changes the version or the libraries of a server. The installed ones run until the new ones have passed their test.
    /// `setup_source` names the setup that has the server.
    ///
    /// # Errors
    /// As [`Self::install`]; the server is as before then, unless the error says otherwise.
    pub async fn upgrade(
        self: &Arc<Self>,
        name: &ServerName,
        request: &Upgrade,
        setup_source: Option<&str>,
    ) -> Result<UpgradeReport, CatalogError> {
        let claim = self.claim(name)?;
        let server = self.catalogs.parts.registry.view().get(name.as_str());
        let server = server.ok_or_else(|| RegistryError::NotFound {
            name: name.to_string(),
        })?;
        // A setup leaves the code of a deployed server alone.
        let is_deployed = !server.operation.deployments.is_empty();
        let target = UpgradeTarget {
            request,
            project: None,
            setup_source: if is_deployed { None } else { setup_source },
        };
        self.replace(claim, &server, target).await
    }

    pub(crate) async fn replace(
        &self,
        claim: InstallClaim,
        server: &Arc<ServerEntry>,
        target: UpgradeTarget<'_>,
    ) -> Result<UpgradeReport, CatalogError> {
        let UpgradeTarget {
            request,
            project,
            setup_source,
        } = target;
        let name = &server.name;
        let upgrader = Upgrader {
            installer: self,
            catalogs: &self.catalogs,
            server,
            request,
            project,
            homes: self.catalogs.parts.placement.snapshots(server),
            installed: self
                .catalogs
                .parts
                .upstreams
                .packages()
                .locked_versions(name, &server.operation)
                .await,
        };
        let Some(mut plan) = upgrader.plan().await? else {
            return Ok(upgrader.unchanged());
        };
        // The registry would refuse only after the test, and not in a dry run.
        server_data::check_fits_sandbox(name, &plan.installation.operation)?;
        let restores = upgrader.snapshot_to_restore()?;
        upgrader.test(&mut plan, restores).await?;
        let Replacement {
            installation,
            mut report,
            ..
        } = plan;
        let operation = installation.operation.clone();
        if !request.dry_run {
            let switch = VersionSwitch {
                catalogs: Arc::clone(&self.catalogs),
                former: Arc::clone(server),
                is_undo: request.undo,
                restores,
            };
            report
                .notes
                .extend(switch.run_to_end(installation, claim, &self.switches).await?);
        } else if let Some(at) = restores {
            report.notes.push(format!(
                "the home folder would be replaced by that of {at}; the newer files would be kept for seven days"
            ));
        }
        upgrader.compare_libraries(&operation, &mut report).await;
        if let Some(source) = setup_source
            && (request.undo || !request.restore_files)
        {
            let note = upgrader.note_for_setup(source, &operation, &report);
            report.notes.push(note);
        }
        Ok(report)
    }
}

/// One request for one server.
struct Upgrader<'a> {
    installer: &'a CatalogInstaller,
    catalogs: &'a Catalogs,
    server: &'a ServerEntry,
    request: &'a Upgrade,
    project: Option<&'a StoredProject>,
    homes: Option<HomeSnapshots>,
    installed: Option<LockedVersions>,
}

impl Upgrader<'_> {
    fn invalid(&self, what: &str) -> CatalogError {
        CatalogError::Invalid(format!("server {} {what}", self.server.name))
    }

    fn asks_for_latest(&self) -> bool {
        self.request
            .version
            .as_deref()
            .is_none_or(|version| version == LATEST)
    }

    /// The version of the server's catalogue entry, or else of its package.
    fn version(&self) -> String {
        let operation = &self.server.operation;
        if operation.origin.is_some() && self.former_command().is_none() {
            return self.server.manifest.version.clone();
        }
        let version = self.catalogs.package_version(self.server);
        version.unwrap_or_else(|| UNKNOWN_VERSION.to_owned())
    }

    fn unchanged(&self) -> UpgradeReport {
        UpgradeReport {
            from: self.version(),
            to: self.version(),
            ..UpgradeReport::default()
        }
    }

    fn last_upgrade(&self) -> Option<&LastUpgrade> {
        self.server.operation.last_upgrade.as_ref()
    }

    /// The command to which this request returns.
    fn former_command(&self) -> Option<&FormerCommand> {
        if !self.request.undo {
            return None;
        }
        self.last_upgrade()?.former_command.as_deref()
    }

    /// `None` if the server already has the version.
    async fn plan(&self) -> Result<Option<Replacement>, CatalogError> {
        let request = self.request;
        let operation = &self.server.operation;
        if request.libraries_as_of.is_some() && !request.libraries {
            return Err(CatalogError::Invalid(
                "`libraries_as_of` requires `libraries`".to_owned(),
            ));
        }
        if let Some(date) = request.libraries_as_of
            && date > clock::now().plus(DATE_AHEAD_MAX)
        {
            return Err(CatalogError::Invalid(format!(
                "the date {} is in the future; for the newest libraries, use --as-of now",
                date.day()
            )));
        }
        let has_previous_version = operation
            .origin
            .as_ref()
            .is_some_and(|origin| origin.previous.is_some());
        let keeps_version = if request.undo {
            !has_previous_version
        } else {
            request.restore_files
        };
        let plan = match (self.former_command(), &operation.origin) {
            _ if let Some(project) = self.project => self.with_project(project)?,
            (Some(former), _) => Some(self.with_former_command(former)?),
            _ if request.libraries || keeps_version => Some(self.with_same_command()?),
            (None, Some(origin)) => self.with_other_version(origin).await?,
            (None, None) => self.with_other_package_version().await?,
        };
        let Some(mut plan) = plan else { return Ok(None) };
        plan.installation.operation.libraries = self.libraries_after(&plan);
        if request.undo && !request.restore_files && operation.is_process() {
            let mut note =
                "the server's files stay as the upgrade has left them; check that it finds its data"
                    .to_owned();
            if self.last_upgrade().is_some_and(|last| self.has_snapshot(last.at)) {
                let name = &self.server.name;
                note.push_str(&format!(
                    ". After the undo, `troupe catalog upgrade {name} --restore-files` brings back the earlier home folder"
                ));
            }
            plan.report.notes.push(note);
        }
        Ok(Some(plan))
    }

    /// Newer libraries, their undoing, or earlier files.
    fn with_same_command(&self) -> Result<Replacement, CatalogError> {
        let request = self.request;
        if request.undo && self.server.operation.last_upgrade.is_none() {
            return Err(self.invalid("has no upgrade to undo"));
        }
        let has_other_change = !request.values.is_empty()
            || request.sandbox.is_some()
            || (request.version.is_some() && !request.undo);
        if has_other_change || (request.libraries && (request.undo || request.restore_files)) {
            return Err(self.invalid("cannot get other libraries or files together with other changes; make them one after the other"));
        }
        let mut installation = Installation::of_server(self.server, self.server.revision);
        if request.libraries {
            if runner_of(&self.server.operation).is_none() {
                return Err(self
                    .invalid("has no libraries that Troupe installs; that needs npx or uvx, and --sandbox"));
            }
            // An undo goes one step back.
            if let Some(origin) = &mut installation.operation.origin {
                origin.previous = None;
            }
        }
        Ok(Replacement {
            installation,
            report: self.unchanged(),
            has_other_recipient: false,
        })
    }

    fn libraries_after(&self, plan: &Replacement) -> Libraries {
        let operation = &self.server.operation;
        if self.request.undo {
            return self
                .last_upgrade()
                .map(|last| last.former_libraries)
                .unwrap_or_default();
        }
        let usual = clock::now().minus(self.catalogs.parts.upstreams.packages().library_age_min());
        let present = self
            .installed
            .as_ref()
            .and_then(|installed| installed.package.libraries_as_of);
        // An earlier date would take back the fixes that the server has.
        let later = present.filter(|present| *present > usual);
        let as_of = if self.request.libraries {
            // With a given date, a crash fails the upgrade instead of bringing older libraries.
            Some(
                self.request
                    .libraries_as_of
                    .or(later)
                    .unwrap_or(usual)
                    .min(clock::now()),
            )
        } else if plan.report.from != plan.report.to && operation.is_process() {
            plan.installation.tested_at().or(later)
        } else {
            return operation.libraries;
        };
        Libraries {
            as_of,
            revision: Some(self.server.revision),
        }
    }

    fn has_snapshot(&self, at: Timestamp) -> bool {
        self.homes.as_ref().is_some_and(|homes| homes.folder(at).exists())
    }

    fn snapshot_to_restore(&self) -> Result<Option<Timestamp>, CatalogError> {
        if !self.request.restore_files {
            return Ok(None);
        }
        let at = match self.last_upgrade() {
            Some(last) if self.request.undo => Some(last.at),
            Some(LastUpgrade { undoes: None, .. }) => {
                return Err(
                    self.invalid("can get its earlier files only with its earlier version; add --undo")
                );
            }
            Some(last) => last.undoes,
            None => {
                return Err(self.invalid(
                    "has no upgrade to undo. The files from before earlier upgrades stay for seven days in servers/.upgrades in the data folder",
                ));
            }
        };
        if !at.is_some_and(|at| self.has_snapshot(at)) {
            return Err(self.invalid(
                "has no files from before an upgrade on its present node. The node that ran it during the upgrade keeps them for \
                 seven days; move the server there, or leave out --restore-files",
            ));
        }
        Ok(at)
    }

    async fn test(&self, plan: &mut Replacement, restores: Option<Timestamp>) -> Result<(), CatalogError> {
        let report = &mut plan.report;
        let operation = &plan.installation.operation;
        let is_unconfined = operation.is_process() && operation.sandbox.is_none();
        if self.request.dry_run && (plan.has_other_recipient || !report.missing.is_empty()) {
            report
                .notes
                .push("the new version was not started, so its tools are unknown".to_owned());
            return Ok(());
        }
        if self.request.dry_run && is_unconfined {
            report
                .notes
                .push("not tested: without the sandbox, a start could change the server's files".to_owned());
            return Ok(());
        }
        let old_tools = self.present_tools().await;
        let home = self.homes.as_ref().and_then(|homes| homes.shared_home(restores));
        let files = home.map_or(TestFiles::Empty, TestFiles::CopyOf);
        let new_tools = match self.installer.test(&plan.installation, files).await? {
            TestVerdict::Passed(tools) => {
                report.is_tested = true;
                Some(tools)
            }
            TestVerdict::ChangesPaths(tools) => {
                let note = "not tested on its allowed paths: the new version changes them at its start, which an undo does not take back. It has started on a copy of them";
                report.notes.push(note.to_owned());
                Some(tools)
            }
            TestVerdict::MayChangePaths(reason) => {
                report.notes.push(format!(
                    "not tested: a test cannot change the allowed paths, and the new version does not start without that: {reason}"
                ));
                None
            }
            TestVerdict::NeedsLogin => None,
            TestVerdict::Failed(reason, refusal) => {
                return Err(self.failed_test(&reason, is_unconfined).with_refusal(refusal));
            }
        };
        report.tools = old_tools
            .zip(new_tools)
            .map(|(old, new)| Difference::of(definitions(&old), definitions(&new)));
        if report.tools.is_none() {
            report.notes.push(
                "the tools were not compared, because a version is offline or requires a login".to_owned(),
            );
        }
        Ok(())
    }

    async fn present_tools(&self) -> Option<Arc<Vec<ToolDescriptor>>> {
        let deadline = Deadline::within(LIST_TIMEOUT);
        let upstream = self
            .catalogs
            .parts
            .upstreams
            .get(&self.server.name, deadline)
            .await
            .ok()?;
        upstream.tools(deadline).await.ok()
    }

    /// The reason comes last, because the web UI finds an advised permission there.
    fn failed_test(&self, reason: &str, is_unconfined: bool) -> CatalogError {
        let name = &self.server.name;
        let can_restore = self.request.undo
            && !self.request.restore_files
            && self.last_upgrade().is_some_and(|last| self.has_snapshot(last.at));
        let state = if is_unconfined {
            "keeps its version, but without the sandbox the test may have changed its files"
        } else if can_restore {
            "is unchanged. If the earlier version cannot read the present files, add --restore-files"
        } else if self.request.libraries {
            "is unchanged. To try older libraries, give an earlier date to --as-of"
        } else {
            "is unchanged"
        };
        let change = if self.project.is_some() {
            "new version"
        } else {
            "upgrade"
        };
        not_installable(format!(
            "the {change} failed its test, and {name} {state}: {reason}"
        ))
    }

    async fn compare_libraries(&self, operation: &Operation, report: &mut UpgradeReport) {
        let new = self
            .catalogs
            .parts
            .upstreams
            .packages()
            .locked_versions(&self.server.name, operation)
            .await;
        // The manifest of a server that was added by its command has a version of its own.
        if operation.origin.is_none() || self.former_command().is_some() {
            let locked = new.as_ref().and_then(|new| new.package.version.clone());
            let named = || Some(runner_of(operation)?.pinned_version()?.to_owned());
            report.to = locked
                .or_else(named)
                .unwrap_or_else(|| UNKNOWN_VERSION.to_owned());
        }
        let Some(new) = new else { return };
        if self.request.libraries_as_of.is_some() && new.package.date_source != DateSource::Given {
            report.notes.push(format!(
                "the given date does not apply to {}",
                new.package.summary()
            ));
        }
        if let Some(old) = &self.installed {
            let mut difference = Difference::of(old.all.clone(), new.all.clone());
            for name in &mut difference.changed {
                *name = format!(
                    "{name} from {} to {}",
                    old.all[name].join(", "),
                    new.all[name].join(", ")
                );
            }
            report.libraries = Some(difference);
        }
        report.package = Some(new.package);
    }
}

fn definitions(tools: &[ToolDescriptor]) -> impl Iterator<Item = (String, Option<Value>)> {
    tools
        .iter()
        .map(|tool| (tool.name.clone(), serde_json::from_str(tool.raw.get()).ok()))
}
