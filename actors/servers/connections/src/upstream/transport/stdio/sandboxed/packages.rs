//! Installs the packages of `npx` and `uvx`, in a sandbox of its own: with the network, but without the server's permissions and
//! secrets. The server can only read the result.
//!
//! Each installation has a folder and a lock file, which names the program once the folder is complete. An installation holds the lock
//! alone; running processes share it.
//!
//! Versions that another node has resolved get a folder of their own, because a process may still use the one that this node resolved.

mod settings;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use futures::StreamExt;
use serde::Deserialize;
use sha2::{Digest, Sha256};
use tokio::io::AsyncRead;
use tokio_util::codec::{FramedRead, LinesCodec};
use troupe_protocol::server::{Sandbox, ServerName};
use troupe_protocol::upstream::LogSource;
use troupe_sandbox::{HostRule, Request};

use super::{CommandLine, start, versions};
use crate::upstream::log::{LOG_LINE_BYTES_MAX, LogRing};
use crate::upstream::transport::stdio::environment::certificate_files;
use crate::upstream::transport::stdio::package_locks::{INSTALLATIONS_KEPT, LockError, PackageLocks};
use crate::upstream::transport::stdio::process::{SpawnError, find};
use crate::upstream::transport::stdio::server_files::{ServerFiles, remove_folder};
use settings::{Settings, hosts_in, link};
use troupe_outbound::runner::{Runner, Tool};

const LOCK_AGAIN_AFTER: Duration = Duration::from_millis(100);
/// Packages download from anywhere. The registries are named, because a company's DNS may lead them to a mirror.
const HOSTS: [&str; 4] = ["*", "registry.npmjs.org", "pypi.org", "files.pythonhosted.org"];
/// Where and how npm installs, whatever its settings say.
const NPM_OPTIONS: &str = "--prefix=. --global=false --location=project --save --package-lock --lockfile-version=3 --cache=~/.npm \
    --no-audit --no-fund --no-update-notifier";

pub(super) struct Installed {
    folder: PathBuf,
    program: PathBuf,
    interpreters: Vec<PathBuf>,
    _lock: File,
}

impl Installed {
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    pub fn run_with(&self, request: &mut Request) {
        request.program = self.folder.join(&self.program);
        request.programs.clone_from(&self.interpreters);
        request.provided.push(self.folder.clone());
        let path = request.env.entry("PATH".to_owned()).or_default();
        *path = format!(
            "{}:{path}",
            request.program.parent().unwrap_or(&self.folder).display()
        );
    }
}

/// For whom packages are installed, and where.
pub(super) struct Destination<'a> {
    pub server: &'a ServerName,
    /// The folder of the server's installations.
    pub packages: PathBuf,
    /// `None` if the versions concern no other node.
    pub locks: Option<&'a PackageLocks>,
    pub is_trial: bool,
}

pub(super) async fn install(
    runner: &Runner,
    line: &CommandLine<'_>,
    destination: &Destination<'_>,
    files: &ServerFiles,
    log: &Arc<LogRing>,
) -> Result<Installed, SpawnError> {
    if let Some(refusal) = runner.refusal() {
        return Err(SpawnError::Packages(refusal));
    }
    let tool = find(&runner.tool.beside(line.command), line.cwd, line.env)?;
    let interpreters = match runner.tool {
        Tool::Npm => find("node", None, line.env).into_iter().collect(),
        Tool::Uv => settings::uv::pythons(runner, line),
    };
    let digest = Sha256::digest(format!(
        "{:?}",
        (&tool, &runner.options, &runner.packages, &runner.program)
    ));
    let mut installation = Installation {
        runner,
        line,
        files,
        log,
        tool,
        interpreters,
        folder: destination.packages.join(hex::encode(&digest[..8])),
        versions: None,
    };
    let locked = installation.agreed(destination).await;
    let (lock, program) = locked.map_err(|error| SpawnError::Packages(error.to_string()))?;
    Ok(Installed {
        folder: installation.folder,
        program,
        interpreters: installation.interpreters,
        _lock: lock,
    })
}

struct Installation<'a> {
    runner: &'a Runner,
    line: &'a CommandLine<'a>,
    files: &'a ServerFiles,
    log: &'a Arc<LogRing>,
    tool: PathBuf,
    interpreters: Vec<PathBuf>,
    folder: PathBuf,
    /// The versions to install; `None` to resolve them.
    versions: Option<String>,
}

impl Installation<'_> {
    /// As [`Self::locked`], with the versions of the cluster. If it has none, it gets those of this node.
    async fn agreed(&mut self, destination: &Destination<'_>) -> io::Result<(File, PathBuf)> {
        let Some(locks) = destination.locks else {
            return self.locked().await;
        };
        let (server, is_trial) = (destination.server, destination.is_trial);
        let digest = versions::digest(self.runner);
        // An error returns below, where it is reported.
        let mut agreed = locks.agree(server, &digest, is_trial, None).await.ok().flatten();
        if agreed.is_none() {
            let installed = self.locked().await?;
            let outcome = match self.own_versions() {
                Ok(own) => locks.agree(server, &digest, is_trial, Some(own.as_str())).await,
                Err(error) => Err(error),
            };
            match outcome {
                Ok(versions) => agreed = versions,
                Err(error) => {
                    let text = format!("other nodes may install other versions of the packages: {error}");
                    self.log.note(&text);
                    return Ok(installed);
                }
            }
        }
        if agreed != self.own_versions().ok() {
            let digest = Sha256::digest(format!("{:?}", (self.folder.file_name(), &agreed)));
            self.folder.set_file_name(hex::encode(&digest[..8]));
        }
        self.versions = agreed;
        self.locked().await
    }

    /// Fails while the folder is incomplete: an installation that is under way may still resolve other versions.
    fn own_versions(&self) -> Result<String, LockError> {
        if fs::metadata(self.folder.with_extension("lock"))?.len() == 0 {
            return Err(io::Error::from(io::ErrorKind::NotFound).into());
        }
        versions::read(self.runner.tool, &self.folder)
    }

    /// The shared lock and the program. Installs first if necessary.
    async fn locked(&self) -> io::Result<(File, PathBuf)> {
        let (path, packages) = (
            self.folder.with_extension("lock"),
            self.folder.parent().unwrap_or(&self.folder),
        );
        fs::create_dir_all(packages)?;
        let mut lock = File::options().create(true).append(true).open(&path)?;
        let program = || {
            fs::read_to_string(&path)
                .ok()
                .filter(|program| !program.is_empty() && self.folder.is_dir())
        };
        loop {
            if program().is_some() && lock.try_lock_shared().is_ok() {
                if let Some(program) = program() {
                    lock.set_modified(SystemTime::now())?;
                    return Ok((lock, program.into()));
                }
                lock.unlock()?;
            } else if lock.try_lock().is_err() {
                tokio::time::sleep(LOCK_AGAIN_AFTER).await;
            } else {
                if program().is_none() {
                    lock.set_len(0)?;
                    let (folder, packages) = (self.folder.clone(), packages.to_owned());
                    tokio::task::spawn_blocking(move || make_room(&folder, &packages)).await??;
                    self.log
                        .note(&format!("installing {}", self.runner.packages.join(" ")));
                    let program = match self.runner.tool {
                        Tool::Npm => self.with_npm().await?,
                        Tool::Uv => self.with_uv().await?,
                    };
                    lock.write_all(program.as_os_str().as_encoded_bytes())?;
                }
                lock.unlock()?;
            }
        }
    }

    /// The scripts of packages run in a second step, without the credentials of registries.
    async fn with_npm(&self) -> io::Result<PathBuf> {
        let (command, packages): (&str, &[String]) = match &self.versions {
            Some(lock) => {
                versions::write_for_npm(lock, &self.folder)?;
                ("ci", &[])
            }
            None => {
                fs::write(self.folder.join("package.json"), "{}")?;
                ("install", self.runner.packages.as_slice())
            }
        };
        let (download, scripts) = settings::npm::of(self).await?;
        let mut args = npm_line(command, &download.options);
        args.extend(["--ignore-scripts".to_owned(), "--".to_owned()]);
        args.extend_from_slice(packages);
        self.run(args, &download).await?;
        // The link to the settings of the server's project.
        let _ = fs::remove_file(self.folder.join(".npmrc"));
        let lock: NpmLock = serde_json::from_slice(&fs::read(self.folder.join("package-lock.json"))?)?;
        self.run_scripts(&lock, &scripts).await?;
        let program = self.runner.program.as_deref().or_else(|| lock.default_program());
        let unknown = || {
            io::Error::other(
                "the package has no program, or several; name one: npx --package PACKAGE PROGRAM",
            )
        };
        Ok(Path::new("node_modules/.bin").join(program.ok_or_else(unknown)?))
    }

    /// `npm rebuild` fails with any package, whereas npx removes an optional package whose script fails.
    async fn run_scripts(&self, lock: &NpmLock, settings: &Settings) -> io::Result<()> {
        let (mut required, mut optional) = (Vec::new(), Vec::new());
        for (path, package) in &lock.packages {
            let folder = self.folder.join(path);
            if (package.has_install_script && folder.is_dir()) || folder.join("binding.gyp").exists() {
                let list = if package.optional {
                    &mut optional
                } else {
                    &mut required
                };
                list.push(format!("./{path}"));
            }
        }
        if !required.is_empty() {
            self.run(npm_line("rebuild", &required), settings).await?;
        }
        for path in optional {
            if self
                .run(npm_line("rebuild", std::slice::from_ref(&path)), settings)
                .await
                .is_err()
            {
                self.log.note(&format!(
                    "the optional package {path} cannot be built, and is left out"
                ));
                // A script can have replaced any folder by a link.
                let (own, real) = (self.folder.canonicalize()?, self.folder.join(path).canonicalize());
                if let Some(real) = real.ok().filter(|real| real.starts_with(&own)) {
                    remove_folder(&real);
                }
            }
        }
        Ok(())
    }

    async fn with_uv(&self) -> io::Result<PathBuf> {
        let settings = settings::uv::of(self).await?;
        // The server cannot write compiled files later.
        let words = ["tool", "install", "--link-mode=copy", "--compile-bytecode"].map(str::to_owned);
        let mut args = [&words[..], &settings.options].concat();
        if let Some(lock) = &self.versions {
            fs::write(self.folder.join("constraints.txt"), lock)?;
            args.push("--constraints=constraints.txt".to_owned());
        }
        for package in &self.runner.packages {
            // uv would demand the latest version, whatever the constraints say.
            let name = package
                .strip_suffix("@latest")
                .filter(|_| self.versions.is_some());
            args.push(name.unwrap_or(package.as_str()).to_owned());
        }
        self.run(args, &settings).await?;
        let named = self.runner.program.iter().chain(&self.runner.packages).next();
        let name = named
            .and_then(|named| named.split(['@', '=', '<', '>', '~', '[']).next())
            .unwrap_or_default();
        let entries = |folder: &str| versions::entries(self.folder.join(folder));
        let named = entries("tools")
            .map(|tool| tool.join("bin").join(name))
            .find(|program| program.is_file());
        let only = <[PathBuf; 1]>::try_from(entries("bin").collect::<Vec<_>>())
            .ok()
            .map(|[program]| program);
        let program = named
            .or(only)
            .and_then(|program| Some(program.strip_prefix(&self.folder).ok()?.to_owned()));
        program.ok_or_else(|| {
            io::Error::other(format!(
                "the package has no program {name}; name one: uvx --from PACKAGE PROGRAM"
            ))
        })
    }

    /// Runs the tool to its end.
    async fn run(&self, args: Vec<String>, settings: &Settings) -> io::Result<()> {
        let private = self.files.temporary()?;
        let home = private.0.join("home");
        fs::create_dir(&home)?;
        fs::write(home.join(".npmrc"), &settings.npmrc)?;
        for (place, target) in &settings.links {
            link(&home.join(place), target)?;
        }
        let named = args
            .iter()
            .chain(settings.env.values())
            .flat_map(|text| hosts_in(text));
        let registries = named
            .chain(settings.hosts.iter().cloned())
            .filter(|host| host.parse::<HostRule>().is_ok());
        let allowed = Sandbox {
            allow_hosts: HOSTS.map(str::to_owned).into_iter().chain(registries).collect(),
            ..Sandbox::default()
        };
        let request = Request {
            program: self.tool.clone(),
            args,
            cwd: Some(self.folder.clone()),
            env: settings.env.clone(),
            private: private.0.clone(),
            programs: [&self.tool]
                .into_iter()
                .chain(&self.interpreters)
                .cloned()
                .collect(),
            provided: [certificate_files(), settings.readable.clone()].concat(),
            installs_in: Some(self.folder.clone()),
            allowed,
            ..Request::default()
        };
        let (mut tree, pipes, _running) = start(self.files, request, self.log)
            .await
            .map_err(io::Error::other)?;
        drop(pipes.stdin);
        let output = async { tokio::join!(self.keep_lines(pipes.stdout), self.keep_lines(pipes.stderr)) };
        match tokio::join!(tree.failure(), output) {
            (None, _) => Ok(()),
            (Some(status), _) => Err(io::Error::other(format!(
                "{status}; last output: {}",
                self.log.last_words()
            ))),
        }
    }

    async fn keep_lines(&self, output: impl AsyncRead + Unpin) {
        let mut lines = FramedRead::new(output, LinesCodec::new_with_max_length(LOG_LINE_BYTES_MAX));
        while let Some(Ok(line)) = lines.next().await {
            self.log.push(LogSource::Stderr, None, &line);
        }
        // The tool must not wait for a reader.
        let _ = tokio::io::copy(&mut lines.into_inner(), &mut tokio::io::sink()).await;
    }
}

/// Empties the folder of a new installation, and removes the oldest ones that no process uses.
fn make_room(folder: &Path, packages: &Path) -> io::Result<()> {
    let files = fs::read_dir(packages)?.flatten().map(|entry| entry.path());
    let mut locks: Vec<PathBuf> = files.filter(|file| file.extension().is_some()).collect();
    locks.sort_by_cached_key(|lock| lock.metadata().and_then(|lock| lock.modified()).ok());
    for lock in locks.iter().rev().skip(INSTALLATIONS_KEPT) {
        if let Some(_locked) = File::open(lock).ok().filter(|file| file.try_lock().is_ok()) {
            fs::remove_file(lock)?;
            remove_folder(&lock.with_extension(""));
        }
    }
    remove_folder(folder);
    fs::create_dir(folder)
}

/// Of two options with the same name, npm takes the last.
fn npm_line(command: &str, args: &[String]) -> Vec<String> {
    let args = args.iter().map(String::as_str);
    [command]
        .into_iter()
        .chain(args)
        .chain(NPM_OPTIONS.split(' '))
        .map(str::to_owned)
        .collect()
}

/// `package-lock.json`.
#[derive(Deserialize)]
struct NpmLock {
    packages: BTreeMap<String, NpmPackage>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct NpmPackage {
    dependencies: BTreeMap<String, String>,
    bin: BTreeMap<String, String>,
    has_install_script: bool,
    optional: bool,
}

impl NpmLock {
    /// As npx chooses: the only program, or the one with the name of the package.
    fn default_program(&self) -> Option<&str> {
        let (name, _) = self.packages.get("")?.dependencies.first_key_value()?;
        let programs = &self.packages.get(&format!("node_modules/{name}"))?.bin;
        let (first, file) = programs.first_key_value()?;
        let named = programs
            .get_key_value(name.rsplit('/').next()?)
            .map(|(program, _)| program);
        named
            .or(programs.values().all(|other| other == file).then_some(first))
            .map(String::as_str)
    }
}
