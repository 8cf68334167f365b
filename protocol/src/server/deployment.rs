//! Servers that run a project whose code was sent to the cluster.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::register::ClearText;
use super::sandbox::SandboxChange;
use crate::time::Timestamp;

/// Maximum size of a project's archive.
pub const PROJECT_BYTES_MAX: usize = 32 << 20;

/// Request to deploy a Python or Node.js project. Not `Debug`, because the archive is large.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeployRequest {
    /// ZIP archive of the project's folder in Base64, at most 32 MiB before the encoding.
    pub archive: String,
    /// Program and arguments, which run in the project's folder. Default: those of the last deploy that named any, or else the
    /// project's only script.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub command: Vec<String>,
    /// Environment variables of a new server.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, ClearText>,
    /// Permissions of a new server's sandbox.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sandbox: Option<SandboxChange>,
}

/// A deploy that has succeeded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Deployment {
    /// SHA-256 of the archive.
    pub code: String,
    /// Version that the project declares, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// The command, if the deploy has named one or kept one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub command: Vec<String>,
    /// Time of the deploy.
    pub at: Timestamp,
    /// User who deployed, or `key:NAME` for a key without a user.
    pub by: String,
}

/// The start of an archive's SHA-256, which names a version for people.
pub fn short_code(code: &str) -> &str {
    code.get(..8).unwrap_or(code)
}
