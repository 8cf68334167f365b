//! Installs a deployed project. Its dependencies are fetched with the credentials of the registries, and then its own code is built
//! without them.

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;
use troupe_outbound::runner::PackageTool;
use troupe_processes::server_files::remove_folder;
use troupe_protocol::server::{DateSource, InstalledPackage};
use troupe_protocol::time::Timestamp;
use troupe_runtime::blocking;

use super::{
    Installation, InstallerSettings, VersionResolution, WantedVersions, create_home, npm, settings, uv,
};
use crate::project::{NPM_LOCK, ProjectArchive, ProjectError, PythonProject, REQUIREMENTS, UV_LOCK};

/// Where `uv tool` would put it, so that it is read like the installation of a package.
const ENVIRONMENT: &str = "tools/project";
const PYTHON_SOURCES: &str = "project";
const BUILD_TOOLS: &str = "build-tools";
const UV_EXPORT: &str =
    "export --frozen --offline --no-header --no-annotate --no-default-groups --no-emit-project --no-editable";

/// The working directory and the folder of programs in the installation of a project.
pub(crate) fn folders(tool: PackageTool, installation: &Path) -> (PathBuf, PathBuf) {
    match tool {
        PackageTool::Npm => (installation.to_owned(), installation.join("node_modules/.bin")),
        PackageTool::Uv => (
            installation.join(PYTHON_SOURCES),
            installation.join(ENVIRONMENT).join("bin"),
        ),
    }
}

pub(super) struct ProjectInstallation<'a> {
    pub installation: &'a Installation<'a>,
    pub archive: ProjectArchive,
    pub versions: WantedVersions<'a>,
}

fn words(line: &str) -> Vec<String> {
    line.split(' ').map(str::to_owned).collect()
}

impl ProjectInstallation<'_> {
    pub async fn install(self, code: &str) -> io::Result<VersionResolution> {
        let (libraries_as_of, date_source) = match self.installation.runner.tool {
            PackageTool::Npm => self.with_npm().await?,
            PackageTool::Uv => self.with_uv().await?,
        };
        let package = InstalledPackage {
            libraries_as_of,
            date_source,
            ..InstalledPackage::of_deployed(code)
        };
        Ok(VersionResolution {
            package: Some(package),
            fallback_date: None,
        })
    }

    fn folder(&self) -> &Path {
        &self.installation.folder.0
    }

    async fn unpack(&self, folder: PathBuf) -> io::Result<()> {
        let archive = self.archive.clone();
        blocking(move || archive.unpack(&folder)).await?
    }

    /// The date as of which versions are resolved, and the reason.
    fn date(&self, has_lock_file: bool, settings: &InstallerSettings) -> (Option<Timestamp>, DateSource) {
        match self.versions {
            _ if has_lock_file => (None, DateSource::LockFile),
            _ if settings.has_date => (None, DateSource::ToolSettings),
            WantedVersions::AsOf(date) => (Some(date.as_of), date.source),
            WantedVersions::Locked(lock) => {
                let package = lock.package.clone().unwrap_or_default();
                (package.libraries_as_of, package.date_source)
            }
        }
    }

    async fn with_npm(&self) -> io::Result<(Option<Timestamp>, DateSource)> {
        let installation = self.installation;
        self.unpack(self.folder().to_owned()).await?;
        // The project's own settings could run a program, or send the credentials elsewhere.
        let _ = fs::remove_file(self.folder().join(".npmrc"));
        let (download, mut scripts) = settings::npm::of(installation).await?;
        let has_lock_file = self.archive.has(NPM_LOCK)?;
        let date = self.date(has_lock_file, &download);
        let mut options = download.options.clone();
        options.extend(words("--ignore-scripts --include=dev --install-links=false"));
        if download.may_have_credentials() {
            // npm runs the code of a repository while it fetches it.
            options.push("--allow-git=none".to_owned());
        }
        let command = match self.versions {
            _ if has_lock_file => "ci",
            WantedVersions::Locked(lock) => {
                fs::write(self.folder().join(NPM_LOCK), &lock.text)?;
                "ci"
            }
            WantedVersions::AsOf(_) => {
                options.extend(date.0.map(|date| format!("--before={date}")));
                "install"
            }
        };
        installation
            .run(npm::npm_line(command, &options), &download)
            .await?;
        npm::run_scripts(installation, &mut scripts).await?;
        scripts.logs_output = true;
        let build = npm::npm_line("run", &words("build --if-present --loglevel=error"));
        installation.run(build, &scripts).await.map_err(build_failed)?;
        Ok(date)
    }

    async fn with_uv(&self) -> io::Result<(Option<Timestamp>, DateSource)> {
        let installation = self.installation;
        let download = settings::uv::of(installation).await?;
        let mut build = installation.settings_of_variables(false).await;
        build.env.extend(installation.script_variables());
        let pythons = download.env.get_key_value("UV_PYTHON_INSTALL_DIR");
        build
            .env
            .extend(pythons.map(|(name, folder)| (name.clone(), folder.clone())));
        let project = PythonProject::read(&self.archive, "")?.unwrap_or_default();
        let has_lock_file = self.archive.has(UV_LOCK)?;
        let requirements = match self.archive.text(REQUIREMENTS)? {
            _ if has_lock_file => self.export(&build).await?,
            Some(text) => text,
            None => project.dependencies()?,
        };
        let (mut local, fetched) = split_local(&requirements)?;
        if project.is_package() && !local.contains(&String::new()) {
            local.push(String::new());
        }

        // Until the code is unpacked, uv cannot run any of it.
        let mut create = words(&format!("venv --no-project {ENVIRONMENT}"));
        create.extend(
            project
                .required_python()
                .map(|python| format!("--python={python}")),
        );
        installation.run(create, &download).await?;
        let mut date = self.date(has_lock_file, &download);
        if !local.is_empty() {
            let options = vec![format!("--target={BUILD_TOOLS}")];
            self.fetch(&self.build_requirements(&local)?, options, date.0, &download)
                .await?;
        }
        let mut options = Vec::new();
        if has_lock_file {
            options.push("--no-deps".to_owned());
        } else if let WantedVersions::Locked(lock) = self.versions {
            let constraints = self.write(&lock.text)?.into_temp_path().keep()?;
            options.push(format!("--constraints={}", constraints.display()));
        }
        // From here on, each start of the environment's Python runs the `.pth` files of the dependencies.
        let compiles_apart = download.may_have_credentials();
        options.extend((!compiles_apart).then(|| "--compile-bytecode".to_owned()));
        if self.fetch(&fetched, options, date.0, &download).await? != date.0 {
            date = (None, DateSource::NoDates);
        }
        if compiles_apart {
            let compile =
                format!("run --no-project --python={ENVIRONMENT} python -m compileall -qq {ENVIRONMENT}/lib");
            // Packages may have files that are no valid Python.
            let _ = installation.run(words(&compile), &build).await;
        }

        let sources = self.folder().join(PYTHON_SOURCES);
        // Fails if the build of a dependency has left a link there.
        fs::create_dir(&sources)?;
        self.unpack(sources).await?;
        if !local.is_empty() {
            self.build(&local, build).await.map_err(build_failed)?;
        }
        Ok(date)
    }

    fn build_requirements(&self, folders: &[String]) -> Result<String, ProjectError> {
        let of_folder = |folder: &String| {
            let project = PythonProject::read(&self.archive, folder)?;
            Ok(project.unwrap_or_default().build_requirements() + "\n")
        };
        folders.iter().map(of_folder).collect()
    }

    /// A file with a new name, because the build of a dependency may have left a link.
    fn write(&self, requirements: &str) -> io::Result<NamedTempFile> {
        let mut file = NamedTempFile::with_suffix_in(".txt", self.folder())?;
        file.write_all(requirements.as_bytes())?;
        Ok(file)
    }

    /// The requirements in `uv.lock`.
    async fn export(&self, settings: &InstallerSettings) -> io::Result<String> {
        let private = self.installation.files.temporary()?;
        create_home(&private.0, settings)?;
        let sources = private.0.join("home").join(PYTHON_SOURCES);
        self.unpack(sources.clone()).await?;
        let mut args = words(UV_EXPORT);
        args.push(format!("--directory={}", sources.display()));
        self.installation.run_in(&private.0, args, settings).await
    }

    /// Installs requirements from the node's registries. Returns the date that was used.
    async fn fetch(
        &self,
        requirements: &str,
        options: Vec<String>,
        date: Option<Timestamp>,
        settings: &InstallerSettings,
    ) -> io::Result<Option<Timestamp>> {
        // uv would put the value of any of its variables into a URL.
        if requirements.contains("${") {
            return Err(ProjectError::NamesVariable.into());
        }
        let file = self.write(requirements)?;
        let mut args = words(&format!(
            "pip install --link-mode=copy --python={ENVIRONMENT}/bin/python"
        ));
        args.push(format!("--requirements={}", file.path().display()));
        args.extend(options);
        if settings.may_have_credentials() {
            // A requirement can name any code, and its build could read them.
            args.push("--no-build".to_owned());
        }
        uv::run_as_of(self.installation, args, requirements, date, settings).await
    }

    /// Installs the packages in these folders of the project, without the network.
    async fn build(&self, local: &[String], mut settings: InstallerSettings) -> io::Result<()> {
        let tools = self.folder().join(BUILD_TOOLS);
        settings
            .env
            .insert("PYTHONPATH".to_owned(), tools.display().to_string());
        let path = settings.env.entry("PATH".to_owned()).or_default();
        *path = format!("{}:{path}", tools.join("bin").display());
        let mut args = words(
            "pip install --link-mode=copy --compile-bytecode --offline --no-deps --no-sources --no-build-isolation",
        );
        args.push(format!("--python={ENVIRONMENT}/bin/python"));
        args.extend(local.iter().map(|folder| format!("./{PYTHON_SOURCES}/{folder}")));
        self.installation.run(args, &settings).await?;
        remove_folder(&tools);
        Ok(())
    }
}

fn build_failed(error: io::Error) -> io::Error {
    io::Error::other(format!("the project's build failed: {error}"))
}

/// The project's own folders among requirements, each empty or with a final `/`, and the other requirements.
fn split_local(requirements: &str) -> Result<(Vec<String>, String), ProjectError> {
    let mut local = Vec::new();
    let mut fetched = String::new();
    for line in requirements.lines() {
        let path = line.trim().trim_start_matches("-e ");
        if !path.starts_with('.') {
            fetched.extend([line, "\n"]);
            continue;
        }
        let path = path.split(';').next().unwrap_or_default().trim();
        if path.split('/').any(|part| part == "..") {
            return Err(ProjectError::OutsideFolder(path.to_owned()));
        }
        let parts = path.split('/').filter(|part| !matches!(*part, "" | "."));
        local.push(parts.flat_map(|part| [part, "/"]).collect());
    }
    Ok((local, fetched))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_folders_of_a_project_are_not_fetched() {
        let split = split_local("-e .\n./libs/core ; os_name == 'posix'\nmcp==1.0 \\\n    --hash=sha256:0a");
        let expected = (
            vec![String::new(), "libs/core/".to_owned()],
            "mcp==1.0 \\\n    --hash=sha256:0a\n".to_owned(),
        );
        assert_eq!(split.ok(), Some(expected));
        assert!(split_local("../other").is_err());
    }
}
