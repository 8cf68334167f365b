//! Starts a server in its sandbox.
//!
//! # Layout
//! - here: what a server gets; `packages`: the installation, a step of its own
//! - `versions`: what an installation has resolved, for other nodes

mod packages;
mod versions;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use secrecy::{ExposeSecret, SecretString};
use troupe_outbound::KeptFiles;
use troupe_outbound::runner::Runner;
use troupe_protocol::server::{Sandbox, ServerName};
use troupe_sandbox::{Request, Running};

use super::environment::{certificate_files, for_sandbox};
use super::process::{self, Pipes, ProcessTree, SpawnError};
use super::server_files::{ServerFiles, Temporary};
use crate::upstream::lifecycle::connect::ConnectionDependencies;
use crate::upstream::log::LogRing;
use crate::upstream::transport::endpoint::UpstreamSettings;
use packages::Destination;

/// Extensions of the files that interpreters run.
const SCRIPTS: [&str; 9] = ["cjs", "jar", "js", "mjs", "php", "py", "rb", "sh", "ts"];
const PACKAGES: &str = "packages";
const NO_FOLDER: &str = "this node has no folder for sandboxes";

/// The command line of a server.
pub(super) struct CommandLine<'a> {
    pub command: &'a str,
    pub args: &'a [String],
    pub cwd: Option<&'a str>,
    pub env: &'a BTreeMap<String, SecretString>,
    /// The folder of the MCP bundle whose manifest has this command line.
    pub bundle: Option<&'a str>,
}

/// What has to live as long as the process.
pub(super) struct Confinement {
    pub running: Running,
    _package: Option<packages::Installed>,
    _temporary: Option<Temporary>,
    _scratch: Temporary,
}

pub(super) async fn spawn(
    line: &CommandLine<'_>,
    allowed: &Sandbox,
    dependencies: &ConnectionDependencies,
) -> Result<(ProcessTree, Pipes, Confinement), SpawnError> {
    let refused = |reason: String| SpawnError::Sandbox(reason);
    let files = dependencies.settings.server_files.as_deref();
    let files = files.ok_or_else(|| refused(NO_FOLDER.to_owned()))?;
    let (folder, kept) = (
        files.of(dependencies.calls.server()),
        dependencies.options.kept_files,
    );
    let home = match (kept, &dependencies.identity) {
        (KeptFiles::All { registered_at }, user) if !user.is_one_client() => {
            let user = user.home_owner();
            Some(folder.join(format!("homes/{}-{user}", registered_at.unix_ms())))
        }
        _ => None,
    };
    // A copy for each account or client would fill the disk.
    let is_trial = !matches!(kept, KeptFiles::All { .. });
    let may_copy_package = is_trial || (home.is_some() && dependencies.identity.digest().is_none());
    let temporary = home.is_none().then(|| files.temporary()).transpose();
    let temporary =
        temporary.map_err(|error| refused(format!("cannot create a temporary folder: {error}")))?;
    let scratch = temporary.as_ref().map_or(&folder, |temporary| &temporary.0);

    let mut request = Request {
        program: process::find(line.command, line.cwd, line.env)?,
        args: line.args.to_vec(),
        cwd: line.cwd.map(PathBuf::from),
        env: for_sandbox(false),
        private: home.unwrap_or_else(|| scratch.join("private")),
        provided: certificate_files(),
        may_copy_package,
        allowed: allowed.clone(),
        ..Request::default()
    };
    // The node's folder is none of the server's.
    request.env.remove("TMPDIR");
    let own_variables = line
        .env
        .iter()
        .map(|(name, value)| (name.clone(), value.expose_secret().to_owned()));
    request.env.extend(own_variables);
    let mut package = None;
    if let Some(runner) = Runner::of(line.command, line.args) {
        let packages = if kept == KeptFiles::Nothing {
            scratch
        } else {
            &folder
        }
        .join(PACKAGES);
        let locks = dependencies.settings.package_locks.as_deref();
        let destination = Destination {
            server: dependencies.calls.server(),
            packages,
            locks: locks.filter(|_| kept != KeptFiles::Nothing),
            is_trial: kept == KeptFiles::Packages,
        };
        let installed = packages::install(&runner, line, &destination, files, &dependencies.log).await?;
        installed.run_with(&mut request);
        request.package = Some(installed.folder().to_owned());
        request.args = runner.args;
        package = Some(installed);
    } else if let Some(bundle) = line.bundle {
        request.provided.push(bundle.into());
        request.package = Some(bundle.into());
        // Its manifest must not choose which other programs are readable.
        let is_name = !line.command.contains('/');
        request
            .programs
            .extend(which::which(line.command).ok().filter(|_| is_name));
    } else {
        request.programs = [request.program.clone()]
            .into_iter()
            .chain(script_of(line.args, line.cwd))
            .collect();
    }
    let (tree, pipes, (running, scratch)) =
        start(files, request, &dependencies.log).await.map_err(refused)?;
    if let Some(warning) = running.warning() {
        dependencies.log.warn(warning);
    }
    let confinement = Confinement {
        running,
        _package: package,
        _temporary: temporary,
        _scratch: scratch,
    };
    Ok((tree, pipes, confinement))
}

/// Installs the packages of a registered server, without starting it.
pub(super) async fn install(
    server: &ServerName,
    line: &CommandLine<'_>,
    settings: &UpstreamSettings,
    log: &Arc<LogRing>,
) -> Result<(), SpawnError> {
    let Some(runner) = Runner::of(line.command, line.args) else {
        return Ok(());
    };
    let files = settings.server_files.as_deref();
    let files = files.ok_or_else(|| SpawnError::Sandbox(NO_FOLDER.to_owned()))?;
    let destination = Destination {
        server,
        packages: files.of(server).join(PACKAGES),
        locks: settings.package_locks.as_deref(),
        is_trial: false,
    };
    packages::install(&runner, line, &destination, files, log).await?;
    Ok(())
}

pub(super) fn script_of(args: &[String], cwd: Option<&str>) -> Option<PathBuf> {
    let is_script = |path: &&Path| {
        path.extension()
            .is_some_and(|own| SCRIPTS.iter().any(|known| own == *known))
    };
    let script = args.iter().map(Path::new).find(is_script)?;
    Some(Path::new(cwd.unwrap_or_default()).join(script))
}

/// The third part of the result has to live as long as the process.
async fn start(
    files: &ServerFiles,
    mut request: Request,
    log: &Arc<LogRing>,
) -> Result<(ProcessTree, Pipes, (Running, Temporary)), String> {
    let scratch = files.temporary();
    let scratch = scratch.map_err(|error| format!("cannot create a temporary folder: {error}"))?;
    request.scratch.clone_from(&scratch.0);
    let (log, is_installation) = (Arc::clone(log), request.installs_in.is_some());
    let on_refusal = Arc::new(move |refusal: troupe_sandbox::Refusal| match is_installation {
        // The permissions of the server do not apply to its installation.
        true => log.warn(&format!("the installation cannot use {}", refusal.subject())),
        false => log.refused(refusal),
    });
    let launch = files.launcher.prepare(request, on_refusal).await?;
    let (program, args) = launch.command();
    let (tree, pipes) = process::spawn_bare(program, |process| process.args(args))?;
    let running = launch.complete(tree.id()).await?;
    Ok((tree, pipes, (running, scratch)))
}
