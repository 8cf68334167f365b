//! Starts a command without a sandbox, and keeps the node's secrets from it.
//!
//! Where that costs the command nothing, it always applies. Otherwise it waits until a caller who is no administrator may call.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use secrecy::ExposeSecret;
use troupe_outbound::programs::{container_tool, installs_packages};
use troupe_protocol::server::ServerName;
use troupe_runtime::blocking;
use troupe_sandbox::{ConfinedProcess, ConfinedProgram, ConfinementMeans};

use crate::CommandLine;
use crate::command_home::{CommandHome, HomeUse, is_own_entry};
use crate::environment::inherited;
use crate::personal_home::{needs_working_folder, use_home};
use crate::process::{self, Pipes, ProcessTree, SpawnError};
use crate::server_files::ServerFiles;
use crate::single_process::OwnFolders;

/// The folder of the recipes' data, in the data folder.
const SERVER_DATA: &str = "server-data";
/// The bit of a file's mode with which a program runs as its owner.
#[cfg(unix)]
const SET_USER_ID: u32 = 0o4000;

/// Why a command cannot be confined.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConfinementObstacle {
    #[error("its node has neither user namespaces nor Landlock")]
    NoMeans,
    #[error("the containers of {0} run outside of Troupe's control")]
    ContainerTool(String),
    #[error("{0} needs the rights of another user")]
    PrivilegedProgram(String),
}

/// Why a process can read the node's secrets. Only administrators may call it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SecretExposure {
    /// Nobody else could call it at its start. A new process can be confined.
    UntilShared,
    Unavoidable(ConfinementObstacle),
}

/// What has to live as long as a process without a sandbox. The default is for one in a sandbox.
#[derive(Default)]
pub struct SecretProtection {
    /// Absent if the process is confined, or an administrator has consented.
    pub exposure: Option<SecretExposure>,
    confined: Option<Box<ConfinedProcess>>,
    _home: Option<HomeUse>,
}

impl SecretProtection {
    /// For the server's log: why the process cannot use its home as usual.
    pub fn home_restriction(&self) -> Option<String> {
        let home = self.confined.as_ref()?.closed_home()?.display();
        Some(format!(
            "this command cannot create or replace files directly in {home}, and sees new ones there only after a restart. It is \
             shared, and without user namespaces Troupe has no other way to keep the node's secrets from it. Use a subfolder, or \
             see `troupe doctor`"
        ))
    }

    /// Keeps it up while the node's secret files change. Returns the reason when the process has to end instead.
    pub async fn lost(&self, process: Option<u32>) -> String {
        match self.confined.as_ref().zip(process) {
            Some((confined, process)) => Box::pin(confined.follow_secrets(process)).await,
            None => std::future::pending().await,
        }
    }
}

/// Who may call a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CommandCallers {
    Administrators,
    Anybody,
    /// With the consent that the command can read the node's secrets.
    Trusted,
}

/// `personal_home` replaces the node's home. `files` is absent in tests of connections alone.
pub async fn start(
    server: &ServerName,
    line: &CommandLine<'_>,
    callers: CommandCallers,
    personal_home: Option<&Path>,
    files: Option<&ServerFiles>,
) -> Result<(ProcessTree, Pipes, SecretProtection), SpawnError> {
    let refused = |reason: String| SpawnError::refused(line.command, reason);
    let Some(files) = files else {
        let (tree, pipes) = process::spawn(&program_of(line, None, None)?).map_err(refused)?;
        return Ok((tree, pipes, SecretProtection::default()));
    };
    let home = files.home.enter().await;
    let home = home.map_err(|error| refused(format!("its home folder cannot be prepared: {error}")))?;
    let mut protection = SecretProtection {
        _home: Some(home),
        ..SecretProtection::default()
    };
    let followed = files.home.follow(line);
    let followed = CommandLine {
        command: &followed.command,
        args: &followed.args,
        cwd: followed.cwd.as_deref(),
        env: &followed.env,
        bundle: line.bundle,
    };
    let program = program_of(&followed, Some(&files.home), personal_home)?;
    if callers != CommandCallers::Trusted {
        protection.exposure = Some(match means_for(&program.path, line.args, files).await {
            Err(obstacle) => SecretExposure::Unavoidable(obstacle),
            Ok(means) if callers == CommandCallers::Administrators && closes_home(means, files) => {
                SecretExposure::UntilShared
            }
            Ok(means) => {
                let given = line.bundle.map(Path::new).into_iter().chain(personal_home);
                let confining = confine(server, program, given.map(Path::to_owned).collect(), means, files);
                let (tree, pipes, confined) = confining.await.map_err(refused)?;
                protection.confined = Some(Box::new(confined));
                return Ok((tree, pipes, protection));
            }
        });
    }
    let (tree, pipes) = process::spawn(&program).map_err(refused)?;
    Ok((tree, pipes, protection))
}

/// The folders that a process of this command line has for itself, apart from a personal home.
pub fn own_folders(line: &CommandLine<'_>, files: &ServerFiles) -> OwnFolders {
    let default = files.home.working_folder();
    let is_common = line.cwd.is_some() || needs_working_folder(line.command, line.args, default.as_deref());
    OwnFolders {
        working: (!is_common).then(|| default.unwrap_or_else(|| ".".into())),
        data: files.data_folder().map(Path::to_owned),
    }
}

/// Why this node cannot confine a command, as far as its entry shows.
pub async fn obstacle_of(command: &str, files: &ServerFiles) -> Option<ConfinementObstacle> {
    let name = command.to_owned();
    let found = blocking(move || which::which(name)).await;
    let program = found.ok().and_then(Result::ok).unwrap_or_else(|| command.into());
    means_for(&program, &[], files).await.err()
}

async fn means_for(
    program: &Path,
    args: &[String],
    files: &ServerFiles,
) -> Result<ConfinementMeans, ConfinementObstacle> {
    let name_of = |path: &Path| {
        path.file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned()
    };
    let name = name_of(program);
    if let Some(tool) = container_tool(&name, args) {
        return Err(ConfinementObstacle::ContainerTool(tool.to_owned()));
    }
    // The program of a snap is a link to `snap`, which starts it through a privileged helper.
    if sets_user_id(program) || program.canonicalize().is_ok_and(|real| name_of(&real) == "snap") {
        return Err(ConfinementObstacle::PrivilegedProgram(name));
    }
    files
        .launcher
        .confiner
        .means()
        .await
        .ok_or(ConfinementObstacle::NoMeans)
}

#[cfg(unix)]
fn sets_user_id(program: &Path) -> bool {
    use std::os::unix::fs::MetadataExt;
    program
        .metadata()
        .is_ok_and(|file| file.mode() & SET_USER_ID != 0)
}

#[cfg(not(unix))]
fn sets_user_id(_: &Path) -> bool {
    false
}

/// Whether a confined command may be unable to create files in its home.
fn closes_home(means: ConfinementMeans, files: &ServerFiles) -> bool {
    means == ConfinementMeans::Landlock || files.home.is_data_folder()
}

fn program_of(
    line: &CommandLine<'_>,
    home: Option<&CommandHome>,
    personal_home: Option<&Path>,
) -> Result<ConfinedProgram, SpawnError> {
    let default = home.and_then(CommandHome::working_folder);
    let cwd = match line.cwd {
        Some(cwd) => Some(default.unwrap_or_default().join(cwd)),
        None if personal_home.is_some()
            && !needs_working_folder(line.command, line.args, default.as_deref()) =>
        {
            personal_home.map(Path::to_owned)
        }
        None => default,
    };
    if let Some(cwd) = cwd.as_deref().filter(|cwd| !cwd.is_dir()) {
        let reason = format!(
            "its working directory {} does not exist on this node",
            cwd.display()
        );
        return Err(SpawnError::refused(line.command, reason));
    }
    let own = line.env.iter();
    let own = own.map(|(name, value)| (name.into(), value.expose_secret().into()));
    let mut env = inherited(installs_packages(line.command, line.args), std::env::vars_os())
        .chain(home.into_iter().flat_map(CommandHome::variables))
        .collect();
    if let Some(personal_home) = personal_home {
        use_home(&mut env, &Vec::from_iter(line.env.keys()), personal_home);
    }
    Ok(ConfinedProgram {
        path: process::find(line.command, cwd.as_deref().and_then(Path::to_str), line.env)?,
        args: line.args.to_vec(),
        env: env.into_iter().chain(own).collect(),
        cwd,
    })
}

async fn confine(
    server: &ServerName,
    program: ConfinedProgram,
    given: Vec<PathBuf>,
    means: ConfinementMeans,
    files: &ServerFiles,
) -> Result<(ProcessTree, Pipes, ConfinedProcess), String> {
    let variables = program.env.iter().map(|(_, value)| value.to_string_lossy());
    let paths = program.cwd.iter().chain([&program.path]);
    let named = variables.chain(paths.map(|path| path.to_string_lossy()));
    let own = OwnFiles {
        words: named
            .map(String::from)
            .chain(program.args.iter().cloned())
            .collect(),
        server_folder: files.of(server),
        given: files
            .home
            .folder()
            .into_iter()
            .chain(files.home.remaining())
            .chain(given)
            .collect(),
        has_data_folder_as_home: files.home.is_data_folder(),
    };
    let kept = blocking(move || own.in_data_folder()).await;
    let kept = kept.map_err(|error| error.to_string())?;
    let launch = files.launcher.confiner.prepare(means, program, kept).await?;
    let (launcher, args) = launch.command();
    let (tree, pipes) = process::spawn_with_empty_env(launcher, |process| process.args(args))?;
    let confined = launch.complete(tree.id()).await?;
    Ok((tree, pipes, confined))
}

/// What decides which entries of the data folder are a command's own.
struct OwnFiles {
    /// Its program, arguments, working directory and variables.
    words: Vec<String>,
    /// `DATA/servers/NAME`.
    server_folder: PathBuf,
    /// Its home and its bundle.
    given: Vec<PathBuf>,
    has_data_folder_as_home: bool,
}

impl OwnFiles {
    /// Blocks.
    fn in_data_folder(&self) -> BTreeSet<PathBuf> {
        let real = |path: &Path| path.canonicalize().ok();
        let Some(data) = self.server_folder.ancestors().nth(2).and_then(real) else {
            return BTreeSet::new();
        };
        let mut kept: BTreeSet<PathBuf> = self.given.iter().filter_map(|path| real(path)).collect();
        for entry in entries(&data).filter(|entry| entry.file_name().is_some_and(|name| !is_own_entry(name)))
        {
            // A link reveals nothing, and leads from the former place of a command's file to the new one.
            if self.has_data_folder_as_home || entry.is_symlink() || self.names(&entry) {
                kept.insert(entry);
            }
        }
        // Those of other servers, and of the people who had a home in the sandbox, are not its own.
        let homes = real(&self.server_folder.join("homes"));
        for folder in [data.join(SERVER_DATA)].into_iter().chain(homes) {
            kept.extend(entries(&folder).filter(|entry| self.names(entry)));
        }
        kept.retain(|path| path.starts_with(&data) && *path != data);
        kept
    }

    /// By the last two parts of the path, because a word may be the line of a shell, and may reach the data folder through a link.
    fn names(&self, entry: &Path) -> bool {
        let outer = entry.ancestors().nth(2).unwrap_or(entry);
        let end = entry.strip_prefix(outer).unwrap_or(entry).to_string_lossy();
        self.words.iter().any(|word| word.contains(&*end))
    }
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let listing = fs::read_dir(folder).into_iter().flatten().flatten();
    listing.map(|entry| entry.path())
}
