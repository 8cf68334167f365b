//! The way back to a server's last definition that worked.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::ServerPatch;
use crate::difference::FieldChange;
use crate::time::Timestamp;

/// The last command or URL, with variables, headers and sandbox, under which a server answered.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct FormerDefinition {
    /// Time at which it was replaced.
    pub replaced_at: Timestamp,
    /// What going back changes, with credentials masked.
    pub changes: Vec<FieldChange>,
    /// The change that goes back, without the values in `missing`.
    pub patch: ServerPatch,
    /// Values that were deleted with the definition, and must be entered again.
    pub missing: Vec<MissingValue>,
    /// Whether the package has changed. The way back is then the undo of an upgrade, which also restores files and libraries.
    pub is_package_change: bool,
}

/// A value that must be entered again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MissingValue {
    /// Where it belongs.
    pub kind: MissingValueKind,
    /// Its name there.
    pub name: String,
}

/// Where a missing value belongs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum MissingValueKind {
    /// In `env` of the patch.
    Env,
    /// In `headers` of the patch.
    Header,
    /// In the vault.
    Secret,
    /// An OpenAPI document or gRPC descriptors, which only a change of the server can give.
    Document,
}
