//! What an installation needs of its interpreter. It is made again when that changes.

use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use troupe_outbound::runner::PackageTool;

use super::super::versions::entries;
use super::{Installation, Variables};

#[derive(PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Interpreter {
    /// No script has run, so the files are those of the registry.
    AnyNode,
    /// Scripts build native modules for one major version.
    Node {
        major: String,
    },
    /// A virtual environment has links to its Python, and a folder for its minor version.
    Python {
        program: PathBuf,
        has_standard_library: bool,
        /// The sandbox shows only the Pythons that uv can choose.
        can_be_chosen: bool,
    },
    MissingPython,
}

impl Interpreter {
    /// As it is now, for an installed folder.
    pub async fn of(installation: &Installation<'_>) -> io::Result<Self> {
        if installation.runner.tool == PackageTool::Uv {
            return Ok(python_of(installation).unwrap_or(Self::MissingPython));
        }
        if !installation.folder.of_scripts().exists() {
            return Ok(Self::AnyNode);
        }
        let (version, _) = installation
            .ask_program("node", &["--version".to_owned()], Variables::new())
            .await?;
        let major = version.split('.').next().unwrap_or_default().to_owned();
        Ok(Self::Node { major })
    }

    /// Whether an installation of release 0.4, which has recorded no interpreter, can run.
    pub fn is_complete(&self) -> bool {
        !matches!(
            self,
            Self::MissingPython
                | Self::Python {
                    has_standard_library: false,
                    ..
                }
        )
    }
}

fn python_of(installation: &Installation<'_>) -> Option<Interpreter> {
    let libraries = installation.folder.0.join(python_folder(&installation.folder.0)?);
    let program = libraries
        .ancestors()
        .nth(2)?
        .join("bin/python")
        .canonicalize()
        .ok()?;
    let version = libraries.file_name()?;
    let prefix = program.ancestors().nth(2)?;
    let has_library = |folder: &&str| prefix.join(folder).join(version).join("os.py").exists();
    let mut pythons = installation
        .interpreters
        .iter()
        .flat_map(|python| python.canonicalize());
    Some(Interpreter::Python {
        has_standard_library: ["lib", "lib64"].iter().any(has_library),
        can_be_chosen: pythons.any(|python| {
            python
                .ancestors()
                .nth(2)
                .is_some_and(|own| program.starts_with(own))
        }),
        program,
    })
}

/// The relative path of `tools/NAME/lib/python3.11` in an installation of uv.
pub fn python_folder(installation: &Path) -> Option<PathBuf> {
    let mut folders = entries(installation.join("tools")).flat_map(|tool| entries(tool.join("lib")));
    let folder = folders.find(|folder| folder.join("site-packages").is_dir())?;
    Some(folder.strip_prefix(installation).ok()?.to_owned())
}
