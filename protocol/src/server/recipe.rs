//! What an entry of the built-in catalogue says beyond `server.json`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::manifest::ServerJson;
use super::operation::Sharing;
use super::sandbox::Sandbox;
use crate::time::Timestamp;

/// The name under which a new cluster has the built-in catalogue.
pub const BUILTIN_CATALOG: &str = "builtin";
/// The key of a [`Recipe`] in the `_meta` of a manifest. Only the built-in catalogue may have it, because it grants permissions.
pub const META_RECIPE: &str = "troupe.registry/recipe";
/// The key of the time of a recipe's test. Not a field of the recipe, because stored manifests have it here.
const META_TESTED_AT: &str = "troupe.registry/tested-at";
/// The key of the sharing that a recipe chooses. Not a field of the recipe, because stored manifests have it here.
const META_SHARING: &str = "troupe.registry/sharing";

/// How a well-known server is installed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Recipe {
    /// Category of the server, such as `Databases`.
    pub category: String,
    /// Whether Troupe's tests install and start this version. They cannot test a hosted server.
    pub is_tested: bool,
    /// Whether the server keeps data in its private home folder.
    pub keeps_files: bool,
    /// Permissions that the installation grants.
    pub permissions: Sandbox,
    /// The permission that the value of an input gets, by the input's name.
    pub inputs: BTreeMap<String, InputPermission>,
}

/// The permission that a server gets for the value of an input.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum InputPermission {
    /// Reading the path.
    Read,
    /// Reading and changing the path.
    Write,
    /// Reading and changing the folder of the file, which may not exist yet.
    WriteFolder,
    /// Connections to the host of the URL, or to `HOST[:PORT]`.
    Host,
}

impl ServerJson {
    /// The time as of which the libraries of a recipe were tested.
    pub fn tested_at(&self) -> Option<Timestamp> {
        self.recipe()?;
        serde_json::from_str(self.meta.get(META_TESTED_AT)?.as_str()).ok()
    }

    /// The sharing that a recipe chooses for a new server.
    pub fn recipe_sharing(&self) -> Option<Sharing> {
        self.recipe()?;
        serde_json::from_str(self.meta.get(META_SHARING)?.as_str()).ok()
    }

    /// The recipe, if this is an entry of the built-in catalogue.
    pub fn recipe(&self) -> Option<Recipe> {
        serde_json::from_str(self.meta.get(META_RECIPE)?.as_str()).ok()
    }
}
