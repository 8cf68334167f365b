//! Installs the packages of `npx` and `uvx`, in a sandbox of its own: with the public network and the server's hosts, but without its paths and
//! secrets. The server can only read the result.
//!
//! # Layout
//! - here: one run of a tool; `npm`, `uv`: what each is asked; `settings`: the settings that they have outside the sandbox
//! - `project`: a deployed project, with either tool
//! - `dates`: the date as of which versions are resolved; `interpreter`: what an installation depends on

mod dates;
pub(crate) mod folder;
mod interpreter;
mod npm;
pub(crate) mod project;
mod settings;
mod uv;

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures::StreamExt;
use tokio::io::AsyncRead;
use tokio_util::codec::{FramedRead, LinesCodec};
use troupe_outbound::runner::{PackageRunner, PackageTool};
use troupe_protocol::server::Sandbox;
use troupe_protocol::upstream::LogSource;
use troupe_sandbox::{HostRule, LaunchRequest};

use crate::installation::folder::InstallationFolder;
use crate::package_locks::PackageLock;
use crate::project::ProjectStore;
pub use dates::{LibraryDate, PackageRelease, VersionResolution};
pub use interpreter::{Interpreter, python_folder};
use project::ProjectInstallation;
use settings::{InstallerSettings, Variables, all_of, hosts_in, link};
use troupe_processes::CommandLine;
use troupe_processes::environment::certificate_files;
use troupe_processes::process::{SpawnError, find};
use troupe_processes::sandboxed::start;
use troupe_processes::server_files::ServerFiles;
use troupe_server_log::{LOG_LINE_BYTES_MAX, LogRing};

/// Packages download from anywhere. The registries are named, because a company's DNS may lead them to a mirror.
const HOSTS: [&str; 4] = ["*", "registry.npmjs.org", "pypi.org", "files.pythonhosted.org"];

/// The versions to install.
#[derive(Clone, Copy)]
pub enum WantedVersions<'a> {
    Locked(&'a PackageLock),
    AsOf(LibraryDate),
}

pub struct Installation<'a> {
    pub runner: &'a PackageRunner,
    pub log: &'a Arc<LogRing>,
    pub interpreters: Vec<PathBuf>,
    pub folder: InstallationFolder,
    line: &'a CommandLine<'a>,
    files: &'a ServerFiles,
    tool: PathBuf,
    /// The server's hosts, and the names of its variables that install scripts get.
    allowed: &'a Sandbox,
}

impl<'a> Installation<'a> {
    /// The caller chooses the folder.
    pub fn new(
        runner: &'a PackageRunner,
        line: &'a CommandLine<'a>,
        allowed: &'a Sandbox,
        files: &'a ServerFiles,
        log: &'a Arc<LogRing>,
    ) -> Result<Self, SpawnError> {
        if let Some(refusal) = runner.refusal() {
            return Err(SpawnError::Packages(refusal));
        }
        Ok(Self {
            tool: find(&runner.tool.beside(line.command), line.cwd, line.env)?,
            interpreters: match runner.tool {
                PackageTool::Npm => find("node", None, line.env).into_iter().collect(),
                PackageTool::Uv => settings::uv::pythons(runner, line),
            },
            folder: InstallationFolder(PathBuf::new()),
            allowed,
            runner,
            log,
            line,
            files,
        })
    }

    /// What decides the result on this node, beside the versions. It may contain secrets.
    pub fn key(&self) -> String {
        let runner = self.runner;
        let key = format!(
            "{:?}",
            (&self.tool, &runner.options, &runner.packages, &runner.program)
        );
        if self.allowed.install_env.is_empty() {
            return key;
        }
        format!("{key} {:?}", self.script_variables())
    }

    fn script_variables(&self) -> Variables {
        self.own(|name| self.allowed.install_env.iter().any(|given| given == name))
    }

    /// Fills the empty folder. Returns the program within it, or the name of a project's program.
    pub async fn install(
        &self,
        versions: WantedVersions<'_>,
        projects: Option<&ProjectStore>,
    ) -> io::Result<(PathBuf, VersionResolution)> {
        if let Some((code, projects)) = self.runner.project().zip(projects) {
            self.log.begin_phase("installing the deployed project");
            let project = ProjectInstallation {
                installation: self,
                archive: projects.read(code).await?,
                versions,
            };
            let program = self.runner.program.clone().unwrap_or_default();
            return Ok((program.into(), Box::pin(project.install(code)).await?));
        }
        self.log
            .begin_phase(&format!("installing {}", self.runner.packages.join(" ")));
        match self.runner.tool {
            PackageTool::Npm => Box::pin(npm::install(self, versions)).await,
            PackageTool::Uv => Box::pin(uv::install(self, versions)).await,
        }
    }

    /// Asks the server's own registry for the latest version of its package, and installs nothing.
    pub async fn latest_release(mut self) -> io::Result<PackageRelease> {
        let name = self.runner.registry_package();
        let name = name.ok_or_else(|| io::Error::other("the package is from no registry"))?;
        let folder = self.files.temporary()?;
        fs::create_dir_all(&folder.0)?;
        self.folder = InstallationFolder(folder.0.clone());
        let release = match self.runner.tool {
            PackageTool::Npm => {
                let (download, _) = Box::pin(settings::npm::of(&self)).await?;
                Box::pin(npm::newest_release(&self, name, &download)).await?
            }
            PackageTool::Uv => Box::pin(uv::latest_release(&self, name)).await?,
        };
        release.ok_or_else(|| io::Error::other(format!("the registry names no version of {name}")))
    }

    /// Runs the tool to its end, with a home of its own. Returns its standard output.
    async fn run(&self, args: Vec<String>, settings: &InstallerSettings) -> io::Result<String> {
        let private = self.files.temporary()?;
        create_home(&private.0, settings)?;
        self.run_in(&private.0, args, settings).await
    }

    async fn run_in(
        &self,
        private: &Path,
        args: Vec<String>,
        settings: &InstallerSettings,
    ) -> io::Result<String> {
        let named = args
            .iter()
            .chain(settings.env.values())
            .flat_map(|text| hosts_in(text));
        let registries = named
            .chain(settings.hosts.iter().cloned())
            .chain(self.allowed.allow_hosts.iter().cloned())
            .filter(|host| host.parse::<HostRule>().is_ok());
        let allowed = Sandbox {
            allow_hosts: HOSTS.map(str::to_owned).into_iter().chain(registries).collect(),
            ..Sandbox::default()
        };
        let request = LaunchRequest {
            program: self.tool.clone(),
            args,
            cwd: Some(self.folder.0.clone()),
            env: settings.env.clone(),
            private: private.to_owned(),
            programs: [&self.tool]
                .into_iter()
                .chain(&self.interpreters)
                .cloned()
                .collect(),
            provided: [certificate_files(), settings.readable.clone()].concat(),
            install_dir: Some(self.folder.0.clone()),
            allowed,
            ..LaunchRequest::default()
        };
        let (mut tree, pipes, _running) = start(self.files, request, self.log)
            .await
            .map_err(io::Error::other)?;
        drop(pipes.stdin);
        let output = async {
            if settings.logs_output {
                self.keep_lines(pipes.stdout).await;
                return Ok(String::new());
            }
            all_of(pipes.stdout).await
        };
        let (failure, output, ()) = tokio::join!(tree.failure(), output, self.keep_lines(pipes.stderr));
        match failure {
            None => output,
            Some(status) => Err(io::Error::other(format!(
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

fn create_home(private: &Path, settings: &InstallerSettings) -> io::Result<()> {
    let home = private.join("home");
    fs::create_dir_all(&home)?;
    fs::write(home.join(".npmrc"), &settings.npmrc)?;
    for (place, target) in &settings.links {
        link(&home.join(place), target)?;
    }
    Ok(())
}
