//! The date as of which the libraries of a sandboxed package are resolved.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::catalog::InstalledVersion;
use crate::time::Timestamp;

/// How the libraries of a sandboxed package are resolved. Each value has a lock of its own.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Libraries {
    /// Time after which releases are left out. Default: the installation chooses it.
    pub as_of: Option<Timestamp>,
    /// Revision of the server at which an upgrade resolved them anew.
    pub revision: Option<u64>,
}

impl Libraries {
    /// Whether no recipe, setup file or upgrade has set anything.
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// The last upgrade of a server, another change of its package, or the undoing of one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LastUpgrade {
    /// Time of the upgrade, which also names the snapshot of the home folders.
    pub at: Timestamp,
    /// The libraries before it.
    pub former_libraries: Libraries,
    /// Time of the upgrade that this one has undone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undoes: Option<Timestamp>,
    /// The command to which an undo returns, unless the server's catalogue entry has it. Only administrators see it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former_command: Option<Box<FormerCommand>>,
    /// Whether the server's node takes the snapshot before the next start. An upgrade takes it by itself.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_snapshot: bool,
}

/// The command of a server before its package was changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FormerCommand {
    /// The program, such as `npx`.
    pub command: String,
    /// Its arguments.
    pub args: Vec<String>,
    /// The version of the server's catalogue entry, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub installed: Option<InstalledVersion>,
}

/// The package with which a sandboxed server has answered.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct InstalledPackage {
    /// Name of the package; `null` if the command names it by a URL.
    pub name: Option<String>,
    /// Installed version of the package.
    pub version: Option<String>,
    /// Time after which releases were left out; `null` if Troupe has set none.
    pub libraries_as_of: Option<Timestamp>,
    /// Reason for that time, or for its absence.
    pub date_source: DateSource,
    /// A version of the package that was passed over, because it was released after that time.
    pub newer_version: Option<String>,
}

/// Reason for the date of an installation's libraries.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum DateSource {
    /// The installation has no record of a date.
    #[default]
    Unknown,
    /// A recipe, a setup file or an upgrade has given the date.
    Given,
    /// The setting `upstream.library_age_days_min`.
    MinimumAge,
    /// The command names a version that was released later.
    NamedVersion,
    /// The server crashed with newer libraries, and answered with those of its release.
    Fallback,
    /// The settings of npm or uv have a date or a minimum age of their own.
    ToolSettings,
    /// The registry gives no release dates.
    NoDates,
    /// A deployed project has a lock file.
    LockFile,
}

impl InstalledPackage {
    /// The deployed code with this SHA-256.
    pub fn of_deployed(code: &str) -> Self {
        Self {
            name: Some("deployed version".to_owned()),
            version: Some(super::deployment::short_code(code).to_owned()),
            ..Self::default()
        }
    }

    /// Such as `mcp-server-time 2025.9.25, with libraries as of 2025-09-25`.
    pub fn summary(&self) -> String {
        let package = match (&self.name, &self.version) {
            (Some(name), Some(version)) => format!("{name} {version}"),
            _ => "a package from a URL".to_owned(),
        };
        let date = self.libraries_as_of.map(Timestamp::day).unwrap_or_default();
        let libraries = match self.date_source {
            DateSource::Unknown => "libraries of an unknown date".to_owned(),
            DateSource::Given | DateSource::MinimumAge => format!("libraries as of {date}"),
            DateSource::NamedVersion => format!("libraries as of its release on {date}"),
            DateSource::Fallback => {
                format!("libraries as of its release on {date}, because it crashed with newer ones")
            }
            DateSource::ToolSettings => "libraries as of the date in the settings of npm or uv".to_owned(),
            DateSource::LockFile => "the libraries of its lock file".to_owned(),
            DateSource::NoDates => {
                "the newest libraries, because the registry gives no release dates".to_owned()
            }
        };
        match &self.newer_version {
            Some(newer) => format!(
                "{package}, with {libraries}. Version {newer} is newer, and was passed over; to get it, name it in the command"
            ),
            None => format!("{package}, with {libraries}"),
        }
    }
}
