//! Starts a command for its caller: in the sandbox or confined, and with the person's own home and places for data.

use std::sync::Arc;

use troupe_processes::CommandLine;
use troupe_processes::confined::{self, SecretProtection};
use troupe_processes::process::{Pipes, ProcessTree, SpawnError};

use super::private_folder::PrivateFolder;
use super::sandboxed::{self, Confinement};
use crate::upstream::transport::dependencies::ConnectionDependencies;

/// What has to live as long as the process.
#[derive(Default)]
pub(super) struct ProcessSurroundings {
    pub confinement: Option<Confinement>,
    pub protection: SecretProtection,
    pub private: Option<PrivateFolder>,
}

pub(super) async fn spawn(
    line: &CommandLine<'_>,
    dependencies: &ConnectionDependencies,
) -> Result<(ProcessTree, Pipes, ProcessSurroundings), SpawnError> {
    let options = &dependencies.options;
    let files = dependencies.settings.server_files.as_deref();
    let no_home = |error| {
        SpawnError::refused(
            line.command,
            format!("its home folder cannot be created: {error}"),
        )
    };
    let mut surroundings = ProcessSurroundings::default();
    if let Some(files) = files
        && (options.sandbox.is_some() || options.personal.is_some())
    {
        surroundings.private = Some(PrivateFolder::of(dependencies, files).map_err(no_home)?);
    }
    let private = surroundings.private.as_ref();
    let mut args = line.args.to_vec();
    let mut env = line.env.clone();
    let mut personal_home = None;
    if let Some((personal, private)) = options.personal.as_ref().zip(private) {
        let home = private.create_home().map_err(no_home)?;
        personal.adapt(&mut args, &mut env, &home);
        personal_home = Some(home);
    }
    let line = CommandLine {
        args: &args,
        env: &env,
        ..*line
    };
    if let Some(allowed) = &options.sandbox {
        let (tree, pipes, confinement) =
            Box::pin(sandboxed::spawn(&line, allowed, private, dependencies)).await?;
        surroundings.confinement = Some(confinement);
        return Ok((tree, pipes, surroundings));
    }
    let process = Arc::clone(&dependencies.startup.single_process);
    process.personal_home.lock().clone_from(&personal_home);
    if let Some(files) = files {
        *process.own_folders.lock() = confined::own_folders(&line, files);
    }
    let server = dependencies.calls.server();
    let starting = confined::start(
        server,
        &line,
        dependencies.callers,
        personal_home.as_deref(),
        files,
    );
    let (mut tree, pipes, protection) = Box::pin(starting).await?;
    tree.show_end_to(move |id| process.take_last_look(id));
    surroundings.protection = protection;
    Ok((tree, pipes, surroundings))
}
