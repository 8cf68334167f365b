//! Starts a process in a sandbox.

use std::sync::Arc;

use troupe_sandbox::{LaunchRequest, RunningSandbox};
use troupe_server_log::LogRing;

use super::process::{self, Pipes, ProcessTree};
use super::server_files::{ServerFiles, TemporaryFolder};

/// The third part of the result has to live as long as the process.
pub async fn start(
    files: &ServerFiles,
    mut request: LaunchRequest,
    log: &Arc<LogRing>,
) -> Result<(ProcessTree, Pipes, (RunningSandbox, TemporaryFolder)), String> {
    let scratch = files.temporary();
    let scratch = scratch.map_err(|error| format!("cannot create a temporary folder: {error}"))?;
    request.scratch.clone_from(&scratch.0);
    let log = Arc::clone(log);
    let is_installation = request.install_dir.is_some();
    let on_refusal = Arc::new(move |refusal: troupe_sandbox::Refusal| {
        if is_installation {
            // The permissions of the server do not apply to its installation.
            log.warn(&format!("the installation cannot use {}", refusal.subject()))
        } else {
            log.refused(refusal)
        }
    });
    let launch = files.launcher.prepare(request, on_refusal).await?;
    let (program, args) = launch.command();
    let (tree, pipes) = process::spawn_with_empty_env(program, |process| process.args(args))?;
    let running = launch.complete(tree.id()).await?;
    Ok((tree, pipes, (running, scratch)))
}
