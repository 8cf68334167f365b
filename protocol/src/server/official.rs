//! What the official registry API (`/v0.1/servers…`) is asked and answers.
//!
//! Source: `docs/reference/api/openapi.yaml` (2025-12-01) of the repository `modelcontextprotocol/registry`.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::manifest::ServerJson;
use crate::time::Timestamp;

/// Default number of servers on a page.
pub const PAGE_SERVERS_DEFAULT: usize = 30;
/// Maximum number of servers on a page.
pub const PAGE_SERVERS_MAX: usize = 100;
/// Stands for the latest version.
pub const LATEST: &str = "latest";

/// Status of a version in the registry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum OfficialStatus {
    /// The version can be used.
    #[default]
    Active,
    /// The version should no longer be used.
    Deprecated,
    /// The version is deleted. It is still listed for clients that synchronise with `updated_since`.
    Deleted,
}

/// Registry metadata of a version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct OfficialMeta {
    /// Status of the version.
    pub status: OfficialStatus,
    /// Time of the last change of the status.
    pub status_changed_at: Timestamp,
    /// Time of the publication.
    pub published_at: Timestamp,
    /// Time of the last change of this metadata.
    pub updated_at: Timestamp,
    /// Whether this is the latest version of the server.
    pub is_latest: bool,
}

/// One version of a server.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ServerResponse {
    /// Manifest of the version.
    #[schema(value_type = ServerJson)]
    pub server: Arc<ServerJson>,
    /// Registry metadata.
    #[serde(rename = "_meta")]
    pub meta: ResponseMeta,
}

/// Registry metadata of a [`ServerResponse`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ResponseMeta {
    /// Registry metadata of the version.
    #[serde(rename = "io.modelcontextprotocol.registry/official")]
    pub official: OfficialMeta,
}

/// A page of versions.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ServerList {
    /// The versions.
    pub servers: Vec<ServerResponse>,
    /// Cursor of the next page, and number of versions on this page.
    pub metadata: ListMetadata,
}

/// Position and size of a page.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ListMetadata {
    /// Cursor of the next page; absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// Number of versions on this page.
    pub count: u32,
}

/// Query parameters of a list. They are texts, so that an error can name an invalid value.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct OfficialQuery {
    /// `metadata.nextCursor` of the previous page.
    pub cursor: Option<String>,
    /// Maximum number of versions: 1 to 100. Default: 30.
    pub limit: Option<String>,
    /// Part of the name, in upper or lower case.
    pub search: Option<String>,
    /// Only versions that changed at or after this time (RFC 3339), deleted versions included.
    pub updated_since: Option<String>,
    /// `latest`, or a single version.
    pub version: Option<String>,
    /// Whether to list deleted versions too: `true` or `false`. Default: false.
    pub include_deleted: Option<String>,
}
