//! Settings that must be equal on all nodes, and the steps after an upgrade.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The settings that must be equal on all nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SharedSettings {
    /// The settings, by name.
    pub settings: Vec<SharedSetting>,
    /// Names of the nodes that were not compared, because they did not respond or run another release.
    pub unanswered: Vec<String>,
}

/// A setting that must be equal on all nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SharedSetting {
    /// Name of the setting, such as `oauth.issuer`.
    pub name: String,
    /// The value without credentials, by the name of each node.
    pub values: BTreeMap<String, String>,
    /// Whether the values differ, also in a hidden part.
    pub differs: bool,
}

/// What to check after an upgrade.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UpgradeStep {
    /// The last release with the former behaviour.
    pub from: String,
    /// What has changed, and what to do.
    pub text: String,
    /// Names of the objects that the step concerns.
    pub objects: Vec<String>,
}
