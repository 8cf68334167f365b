//! Starts a server in its sandbox.
//!
//! # Layout
//! - here: what a server gets; `test_run`: what it gets in a test; `roots`: the folders of its client

pub(super) mod roots;
mod test_run;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use secrecy::ExposeSecret;
use troupe_outbound::programs::{is_for_installation, script_of};
use troupe_outbound::runner::PackageRunner;
use troupe_outbound::{ConnectOptions, FilePersistence};
use troupe_packages::versions;
use troupe_processes::CommandLine;
use troupe_processes::sandboxed::start;
use troupe_protocol::server::{InstalledPackage, Operation, Sandbox, ServerName};
use troupe_registry::{package_locks, server_data};
use troupe_sandbox::{LaunchRequest, RunningSandbox};

use super::private_folder::PrivateFolder;
use crate::upstream::transport::dependencies::ConnectionDependencies;
use crate::upstream::transport::endpoint::UpstreamSettings;
pub(in crate::upstream) use test_run::TestRun;
use troupe_packages::installation::{Installation, PackageRelease};
pub(in crate::upstream) use troupe_packages::installed::{InstallAttempt, InstallConfirmation};
use troupe_packages::installed::{InstallDestination, InstalledFiles};
use troupe_processes::environment::{certificate_files, for_sandbox};
use troupe_processes::process;
use troupe_processes::process::{Pipes, ProcessTree, SpawnError};
use troupe_processes::server_files::{ServerFiles, TemporaryFolder};
use troupe_server_log::LogRing;

const PACKAGES: &str = "packages";
const NO_FOLDER: &str = "this node has no folder for sandboxes";

/// What has to live as long as the process.
pub(super) struct Confinement {
    pub running: RunningSandbox,
    package: Option<InstalledFiles>,
    _scratch: TemporaryFolder,
}

impl Confinement {
    pub fn confirmation(&self) -> Option<Arc<InstallConfirmation>> {
        Some(Arc::clone(&self.package.as_ref()?.confirmation))
    }
}

pub(super) async fn spawn(
    line: &CommandLine<'_>,
    allowed: &Sandbox,
    private: Option<&PrivateFolder>,
    dependencies: &ConnectionDependencies,
) -> Result<(ProcessTree, Pipes, Confinement), SpawnError> {
    let refused = |reason: String| SpawnError::Sandbox(reason);
    let files = dependencies.settings.server_files.as_deref();
    let (files, private) = files.zip(private).ok_or_else(|| refused(NO_FOLDER.to_owned()))?;
    // Before the download, which would be in vain.
    check_hides_no_data(line).map_err(refused)?;
    check_hosts(files, allowed).await?;
    let folder = files.of(dependencies.calls.server());
    let kept = dependencies.options.file_persistence;
    let temporary = private.temporary.as_ref();
    // A copy for each account or client would fill the disk.
    let is_trial = !matches!(kept, FilePersistence::All { .. });
    let may_copy_package = is_trial || dependencies.identity.is_shared();
    let scratch = temporary.map_or(&folder, |temporary| &temporary.0);

    let mut request = LaunchRequest {
        program: process::find(line.command, line.cwd, line.env)?,
        args: line.args.to_vec(),
        cwd: line.cwd.map(PathBuf::from),
        env: for_sandbox(false),
        private: private.path.clone(),
        provided: certificate_files(),
        may_copy_package,
        allowed: allowed.clone(),
        ..LaunchRequest::default()
    };
    // The node's folder is none of the server's.
    request.env.remove("TMPDIR");
    let own_variables = line
        .env
        .iter()
        .map(|(name, value)| (name.clone(), value.expose_secret().to_owned()));
    request.env.extend(own_variables);
    if let Some(test) = &dependencies.test {
        let isolated = test.isolate(&dependencies.options.test_files, &mut request).await;
        isolated.map_err(|error| refused(format!("cannot copy its files for the test: {error}")))?;
    }
    let mut package = None;
    if let Some(runner) = PackageRunner::of(line.command, line.args) {
        let server = dependencies.calls.server();
        let mut destination = destination(server, files, &dependencies.options, &dependencies.settings);
        destination.attempt = dependencies.install_attempt;
        if kept == FilePersistence::Nothing {
            let folder = dependencies.test.as_ref().map_or(scratch, |test| &test.folder.0);
            destination.packages = folder.join(PACKAGES);
            destination.locks = None;
        }
        let installation = Installation::new(&runner, line, allowed, files, &dependencies.log)?;
        let installed = destination.provide(installation).await.map_err(not_installed)?;
        if runner.project().is_some() {
            // They may be the credentials of a registry.
            request.env.retain(|name, _| !is_for_installation(name));
        }
        installed.run_with(&mut request).await.map_err(not_installed)?;
        request.args = runner.args;
        package = Some(installed);
    } else if let Some(bundle) = line.bundle {
        request.provided.push(bundle.into());
        request.package = Some(bundle.into());
        // Its manifest must not choose which other programs are readable.
        let is_name = !line.command.contains('/');
        if is_name {
            request.programs.extend(which::which(line.command).ok());
        }
    } else {
        request.programs = [request.program.clone()]
            .into_iter()
            .chain(script_of(line.args, line.cwd))
            .collect();
    }
    let (tree, pipes, (running, scratch)) =
        start(files, request, &dependencies.log).await.map_err(refused)?;
    if let Some(test) = &dependencies.test {
        test.note_start();
    }
    *dependencies.startup.fallback_date.lock() = package.as_ref().and_then(|package| package.fallback_date);
    // The value may be a secret, so the log cannot have it.
    for (name, value) in line.env {
        if name != "HOME"
            && !is_for_installation(name)
            && running.refusals().hides(Path::new(value.expose_secret()))
        {
            dependencies.log.warn(&format!(
                "the sandbox hides the path in the variable {name}; allow the server to read or write it"
            ));
        }
    }
    if let Some(warning) = running.warning() {
        dependencies.log.warn(warning);
    }
    let confinement = Confinement {
        running,
        package,
        _scratch: scratch,
    };
    Ok((tree, pipes, confinement))
}

/// Checks that the command names no data that the sandbox would hide. The registry cannot check the values of existing secrets.
fn check_hides_no_data(line: &CommandLine<'_>) -> Result<(), String> {
    let refusal = |place: &str| {
        format!(
            "it would hide the data that {place} names, below server-data/ in the node's data folder. Copy the data to a place \
             outside that folder, and give the server that path instead"
        )
    };
    for (name, value) in line.env {
        if server_data::is_in_own_folder(value.expose_secret()) {
            return Err(refusal(&format!("the variable {name}")));
        }
    }
    if line
        .args
        .iter()
        .any(|argument| server_data::is_in_own_folder(argument))
    {
        return Err(refusal("an argument"));
    }
    Ok(())
}

/// Installs the packages of a registered server, without starting it.
pub(super) async fn install(
    server: &ServerName,
    line: &CommandLine<'_>,
    options: &ConnectOptions,
    settings: &UpstreamSettings,
    log: &Arc<LogRing>,
) -> Result<(), SpawnError> {
    let Some(runner) = PackageRunner::of(line.command, line.args) else {
        return Ok(());
    };
    let Some(allowed) = &options.sandbox else {
        return Ok(());
    };
    let files = settings.server_files.as_deref();
    let files = files.ok_or_else(|| SpawnError::Sandbox(NO_FOLDER.to_owned()))?;
    check_hosts(files, allowed).await?;
    let installation = Installation::new(&runner, line, allowed, files, log)?;
    let installed = destination(server, files, options, settings)
        .provide(installation)
        .await;
    installed.map_err(not_installed)?;
    Ok(())
}

/// The latest version of a command's package, from the registry that its installation would ask.
pub(in crate::upstream) async fn latest_release(
    line: &CommandLine<'_>,
    settings: &UpstreamSettings,
    log: &Arc<LogRing>,
) -> Result<PackageRelease, String> {
    let runner = PackageRunner::of(line.command, line.args).ok_or("the command runs no package")?;
    let files = settings.server_files.as_deref().ok_or(NO_FOLDER)?;
    let allowed = Sandbox::default();
    let installation =
        Installation::new(&runner, line, &allowed, files, log).map_err(|error| error.to_string())?;
    installation
        .latest_release()
        .await
        .map_err(|error| error.to_string())
}

fn destination(
    server: &ServerName,
    files: &ServerFiles,
    options: &ConnectOptions,
    settings: &UpstreamSettings,
) -> InstallDestination {
    InstallDestination {
        server: server.clone(),
        packages: files.of(server).join(PACKAGES),
        locks: settings.package_locks.clone(),
        projects: settings.projects.clone(),
        is_trial: !matches!(options.file_persistence, FilePersistence::All { .. }),
        libraries: options.libraries,
        library_age_min: settings.library_age_min,
        attempt: InstallAttempt::default(),
    }
}

async fn check_hosts(files: &ServerFiles, allowed: &Sandbox) -> Result<(), SpawnError> {
    let launcher = &files.launcher;
    if allowed.allow_hosts.is_empty()
        || launcher.can_allow_hosts(launcher.support().await.map_err(SpawnError::Sandbox)?)
    {
        return Ok(());
    }
    let steps = launcher.namespace_remedies().await.unwrap_or_default();
    Err(SpawnError::HostsNotEnforceable { steps })
}

fn not_installed(error: std::io::Error) -> SpawnError {
    SpawnError::Packages(error.to_string())
}

/// The versions with which a server has answered under some settings, also in a test.
#[derive(Debug)]
pub struct LockedVersions {
    pub package: InstalledPackage,
    /// The versions of all packages, by name.
    pub all: BTreeMap<String, Vec<String>>,
}

pub(in crate::upstream) async fn locked_versions(
    server: &ServerName,
    operation: &Operation,
    settings: &UpstreamSettings,
) -> Option<LockedVersions> {
    let runner = package_locks::runner_of(operation)?;
    let digest = package_locks::digest(&runner, operation.libraries);
    // A start reports a lock that cannot be read.
    let lock = settings
        .package_locks
        .as_ref()?
        .find(server, &digest)
        .await
        .ok()??;
    Some(LockedVersions {
        package: lock
            .package
            .unwrap_or_else(|| versions::package_in(&runner, &lock.text)),
        all: versions::by_name(runner.tool, &lock.text),
    })
}
