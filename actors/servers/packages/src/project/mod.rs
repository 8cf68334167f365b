//! The code of a deployed server: a ZIP archive of a Python or Node.js project.
//!
//! # Layout
//! - here: the archive, and the command that it runs; `manifest`: what its files declare; `store`: where archives are kept
//! - `lock_files`: whether they fit the manifest

mod lock_files;
mod manifest;
mod store;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::io::{self, Cursor, Read};
use std::path::Path;

use bytes::Bytes;
use troupe_outbound::runner::PackageTool;
use troupe_protocol::access::SecretTemplate;
use zip::ZipArchive;
use zip::result::ZipError;

use crate::installations::bundle::unpack;
use manifest::NodeProject;
pub(crate) use manifest::PythonProject;
pub use store::ProjectStore;

const TEXT_BYTES_MAX: u64 = 16 << 20;
const VERSION_CHARS_MAX: usize = 64;
pub(crate) const NPM_LOCK: &str = "package-lock.json";
pub(crate) const UV_LOCK: &str = "uv.lock";
pub(crate) const REQUIREMENTS: &str = "requirements.txt";
/// Without a file that Troupe reads beside them, other versions than these would be installed.
const OTHER_NODE_LOCKS: [&str; 5] = [
    "npm-shrinkwrap.json",
    "pnpm-lock.yaml",
    "yarn.lock",
    "bun.lock",
    "bun.lockb",
];
const OTHER_PYTHON_LOCKS: [&str; 4] = ["poetry.lock", "pdm.lock", "Pipfile.lock", "pylock.toml"];

/// Why a project cannot be deployed.
#[derive(Debug, thiserror::Error)]
pub enum ProjectError {
    #[error("the archive is no ZIP file that Troupe can read: {0}")]
    Archive(#[from] ZipError),
    #[error("{file} cannot be read: {reason}")]
    Unreadable { file: String, reason: String },
    #[error(
        "the folder has no pyproject.toml, requirements.txt or package.json; name the top folder of a Python or Node.js project"
    )]
    NoManifest,
    #[error("the folder has a Python and a Node.js project; put the server into a folder of its own")]
    TwoLanguages,
    #[error("Troupe does not read {file}; to install its versions, add a {wanted}")]
    OtherLock {
        file: &'static str,
        wanted: &'static str,
    },
    #[error("pyproject.toml has {0}, for which Troupe needs a lock file; run `uv lock`")]
    NeedsLock(&'static str),
    #[error("{file} does not have the declared dependency {dependency}; run `{command}`")]
    StaleLock {
        file: &'static str,
        dependency: String,
        command: &'static str,
    },
    #[error(
        "this version changes {}, which the server has changed too, so that it would keep its own. If that is the server's data, \
         name it in .gitignore; otherwise ship it under another name, and do not write to it",
        .0.join(", ")
    )]
    HiddenFiles(Vec<String>),
    #[error("the project has no script; name its command after --, such as `-- {example}`")]
    NoScript { example: &'static str },
    #[error("the project has the scripts {}; name one after --", .0.join(", "))]
    SeveralScripts(Vec<String>),
    #[error("the command must begin with a program, not with {0:?}")]
    NoProgram(String),
    #[error(
        "the command must not refer to a secret; an administrator can give the server a variable with it"
    )]
    NamesSecret,
    #[error(
        "a requirement must not refer to a variable; an administrator can give the server the registry's credentials"
    )]
    NamesVariable,
    #[error("the dependency {0} lies outside of the project's folder")]
    OutsideFolder(String),
}

impl From<ProjectError> for io::Error {
    fn from(error: ProjectError) -> Self {
        Self::other(error)
    }
}

/// Cheap to clone. Its methods block.
#[derive(Clone)]
pub struct ProjectArchive(Bytes);

/// How a project runs.
#[derive(Debug, PartialEq, Eq)]
pub struct ProjectPlan {
    pub tool: PackageTool,
    pub version: Option<String>,
    pub command: Vec<String>,
}

impl ProjectArchive {
    pub fn new(bytes: Bytes) -> Self {
        Self(bytes)
    }

    /// `named` is the command that replaces the project's only script, unless it is empty.
    ///
    /// # Errors
    /// When the project's files do not say what to install or to run.
    pub fn plan(&self, named: &[String]) -> Result<ProjectPlan, ProjectError> {
        let node = NodeProject::read(self)?;
        let python = PythonProject::read(self, "")?;
        let has_requirements = self.has(REQUIREMENTS)?;
        let needs_python = has_requirements || python.as_ref().is_some_and(PythonProject::has_dependencies);
        // The other manifest may only hold the settings of a tool.
        let (tool, version, script) = match (node, python) {
            (None, None) if !has_requirements => return Err(ProjectError::NoManifest),
            (Some(node), _) if needs_python && node.has_dependencies() => {
                return Err(ProjectError::TwoLanguages);
            }
            (Some(node), _) if !needs_python => {
                self.check_locks(&OTHER_NODE_LOCKS, &[NPM_LOCK])?;
                lock_files::check_npm(self)?;
                (PackageTool::Npm, node.version.clone(), node.only_script())
            }
            (_, python) => {
                self.check_locks(&OTHER_PYTHON_LOCKS, &[UV_LOCK, REQUIREMENTS])?;
                let python = python.unwrap_or_default();
                lock_files::check_uv(self, &python)?;
                (PackageTool::Uv, python.version(), python.only_script())
            }
        };
        let command = if named.is_empty() { script? } else { named.to_vec() };
        check_command(&command)?;
        Ok(ProjectPlan {
            tool,
            version: version.map(|version| version.chars().take(VERSION_CHARS_MAX).collect()),
            command,
        })
    }

    fn check_locks(&self, others: &[&'static str], read: &[&'static str]) -> Result<(), ProjectError> {
        for file in read {
            if self.has(file)? {
                return Ok(());
            }
        }
        for file in others {
            if self.has(file)? {
                return Err(ProjectError::OtherLock {
                    file,
                    wanted: read[0],
                });
            }
        }
        Ok(())
    }

    pub(crate) fn checksums(&self) -> Result<HashMap<String, u32>, ProjectError> {
        let mut archive = self.open()?;
        let mut checksums = HashMap::new();
        for index in 0..archive.len() {
            let entry = archive.by_index(index)?;
            let path = entry.enclosed_name();
            checksums.extend(path.map(|path| (path.to_string_lossy().into_owned(), entry.crc32())));
        }
        Ok(checksums)
    }

    fn open(&self) -> Result<ZipArchive<Cursor<&[u8]>>, ZipError> {
        ZipArchive::new(Cursor::new(&self.0[..]))
    }

    pub(crate) fn has(&self, file: &str) -> Result<bool, ProjectError> {
        Ok(self.open()?.index_for_name(file).is_some())
    }

    pub(crate) fn text(&self, file: &str) -> Result<Option<String>, ProjectError> {
        let mut archive = self.open()?;
        let entry = match archive.by_name(file) {
            Err(ZipError::FileNotFound) => return Ok(None),
            entry => entry?,
        };
        let mut bytes = Vec::new();
        let read = entry.take(TEXT_BYTES_MAX + 1).read_to_end(&mut bytes);
        if read.map_err(|error| unreadable(file, error))? as u64 > TEXT_BYTES_MAX {
            return Err(unreadable(
                file,
                format!("it has more than {TEXT_BYTES_MAX} bytes"),
            ));
        }
        let text = troupe_protocol::text::decode_unicode(&bytes).map_err(|error| unreadable(file, error))?;
        Ok(Some(text))
    }

    pub(crate) fn unpack(&self, folder: &Path) -> io::Result<()> {
        unpack(Cursor::new(&self.0[..]), folder)
    }
}

fn unreadable(file: &str, reason: impl ToString) -> ProjectError {
    ProjectError::Unreadable {
        file: file.to_owned(),
        reason: reason.to_string(),
    }
}

/// The command becomes part of the server's entry, where it must set no option of the installation, and reach no secret.
fn check_command(command: &[String]) -> Result<(), ProjectError> {
    if command.iter().any(|word| SecretTemplate::is_meant_by(word)) {
        return Err(ProjectError::NamesSecret);
    }
    let program = command.first().map_or("", String::as_str);
    if program.is_empty() || program.starts_with('-') {
        return Err(ProjectError::NoProgram(program.to_owned()));
    }
    Ok(())
}
