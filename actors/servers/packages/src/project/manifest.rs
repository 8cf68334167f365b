//! What `pyproject.toml` and `package.json` declare.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;

use super::{ProjectArchive, ProjectError, unreadable};

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(crate) struct PythonProject {
    project: PythonMetadata,
    build_system: Option<BuildSystem>,
    tool: PythonTools,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct PythonMetadata {
    version: Option<String>,
    requires_python: Option<String>,
    dependencies: Vec<String>,
    dynamic: Vec<String>,
    scripts: BTreeMap<String, IgnoredAny>,
}

#[derive(Deserialize)]
struct BuildSystem {
    requires: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PythonTools {
    uv: UvSettings,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct UvSettings {
    sources: Option<IgnoredAny>,
    index: Option<IgnoredAny>,
}

impl PythonProject {
    /// `folder` is empty, or ends with `/`.
    pub fn read(archive: &ProjectArchive, folder: &str) -> Result<Option<Self>, ProjectError> {
        let file = format!("{folder}pyproject.toml");
        let parse = |text: String| toml::from_str(&text).map_err(|error| unreadable(&file, error));
        archive.text(&file)?.map(parse).transpose()
    }

    pub(super) fn version(&self) -> Option<String> {
        self.project.version.clone()
    }

    pub fn required_python(&self) -> Option<&str> {
        self.project.requires_python.as_deref()
    }

    pub(super) fn has_dependencies(&self) -> bool {
        !self.project.dependencies.is_empty() || !self.project.scripts.is_empty()
    }

    pub(super) fn declared(&self) -> &[String] {
        &self.project.dependencies
    }

    /// The requirements of a project without a lock file.
    pub fn dependencies(&self) -> Result<String, ProjectError> {
        // A package of the same name in the node's registry would be another one.
        if self.tool.uv.sources.is_some() || self.tool.uv.index.is_some() {
            return Err(ProjectError::NeedsLock("sources or indexes of its own"));
        }
        if self.project.dynamic.iter().any(|field| field == "dependencies") {
            return Err(ProjectError::NeedsLock("dynamic dependencies"));
        }
        Ok(self.project.dependencies.join("\n"))
    }

    /// Whether the project itself is installed, beside its dependencies.
    pub fn is_package(&self) -> bool {
        self.build_system.is_some() || !self.project.scripts.is_empty()
    }

    pub fn build_requirements(&self) -> String {
        let declared = self
            .build_system
            .as_ref()
            .map(|system| system.requires.join("\n"));
        declared.unwrap_or_else(|| "setuptools".to_owned())
    }

    pub(super) fn only_script(self) -> Result<Vec<String>, ProjectError> {
        let scripts = Vec::from_iter(self.project.scripts.into_keys());
        match scripts.len() {
            0 => Err(ProjectError::NoScript {
                example: "python server.py",
            }),
            1 => Ok(scripts),
            _ => Err(ProjectError::SeveralScripts(scripts)),
        }
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct NodeProject {
    pub version: Option<String>,
    dependencies: BTreeMap<String, IgnoredAny>,
    bin: Option<NodePrograms>,
    scripts: BTreeMap<String, String>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum NodePrograms {
    One(String),
    ByName(BTreeMap<String, String>),
}

impl NodeProject {
    pub fn read(archive: &ProjectArchive) -> Result<Option<Self>, ProjectError> {
        let file = "package.json";
        let parse = |text: String| serde_json::from_str(&text).map_err(|error| unreadable(file, error));
        archive.text(file)?.map(parse).transpose()
    }

    pub fn has_dependencies(&self) -> bool {
        !self.dependencies.is_empty()
    }

    /// Its only program, or else its script `start`.
    pub fn only_script(mut self) -> Result<Vec<String>, ProjectError> {
        let mut files = match self.bin {
            Some(NodePrograms::One(file)) => vec![file],
            Some(NodePrograms::ByName(files)) => files.into_values().collect(),
            None => Vec::new(),
        };
        files.dedup();
        match (&files[..], self.scripts.remove("start")) {
            ([file], _) => Ok(vec!["node".to_owned(), file.clone()]),
            ([], Some(start)) => Ok(vec!["sh".to_owned(), "-c".to_owned(), start]),
            ([], None) => Err(ProjectError::NoScript {
                example: "node server.js",
            }),
            _ => Err(ProjectError::SeveralScripts(
                files.iter().map(|file| format!("`node {file}`")).collect(),
            )),
        }
    }
}
