//! MCP servers as registry entries.
//!
//! # Layout
//! - [`name`]: the slug by which everything here calls a server
//! - [`manifest`]: the official `server.json` (schema 2025-12-11), unknown fields kept
//! - [`operation`]: our part: is it enabled, how is it reached, which secrets does it use
//! - [`placement`]: the nodes of a process; `passed_headers`: the headers of clients that a server may get
//! - [`usage`]: the memory and processor time of processes
//! - [`grpc`]: gRPC services and their descriptors
//! - [`audience`]: how much of an entry a person sees; `redaction`: how much of its failures
//! - `hidden_args`: command lines without the credentials in them
//! - [`validate`]: what is wrong with a manifest or a name, and in which field
//! - [`official`]: what the official registry API answers; [`pages`]: how its list is read
//! - [`list`]: the console's list and detail
//! - [`register`]: what a user sends to register, change or import servers
//! - [`deployment`]: a team's own code
//! - [`account`]: the accounts that people and programs have at servers
//! - [`catalog`]: servers that can be installed; [`sandbox`]: the isolation of processes; [`libraries`]: the dates of their packages
//!
//! Storing, searching and importing live in `troupe_registry`; how servers fare in [`crate::health`].

pub mod account;
pub mod audience;
pub mod catalog;
pub mod deployment;
mod former;
pub mod grpc;
mod hidden_args;
pub mod libraries;
pub mod list;
pub mod manifest;
pub mod official;
pub mod operation;
pub mod pages;
mod passed_headers;
pub mod placement;
pub mod recipe;
mod redaction;
pub mod register;
pub mod usage;
pub mod validate;

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub use account::{AccountLogin, AccountLoginStarted, AccountValue, AccountValues, ServerAccount};
pub use audience::Audience;
pub use deployment::{DeployRequest, Deployment};
pub use former::{FormerDefinition, MissingValue, MissingValueKind};
pub use grpc::{GrpcDescriptors, GrpcSource};
pub use hidden_args::names_credential;
pub use libraries::{DateSource, FormerCommand, InstalledPackage, LastUpgrade, Libraries};
pub use list::{ServerDetail, ServerPage, ServerQuery, ServerSort, ServerSummary, StatusCounts};
pub use manifest::{
    AdvertisedTool, Argument, ArgumentKind, Icon, Input, KeyValueInput, Package, PackageTransport, RawJson,
    Remote, Repository, ServerJson, TransportKind,
};
pub use name::{InvalidServerName, ServerName};
pub use official::{OfficialMeta, OfficialQuery, OfficialStatus, ServerList, ServerResponse};
pub use operation::{Accounts, McpGeneration, OpenApiDocument, Operation, Sharing, Transport};
pub use passed_headers::may_pass_header;
pub use placement::{DataPath, ServerMove, ServerPlacement};
pub use register::{
    ClearText, ImportFormat, ImportNote, ImportReport, ImportSource, MissingSecret, NewServer, OpenApiSource,
    RejectedImport, ServerPatch,
};
pub use sandbox::{Restriction, Sandbox, SandboxChange, SandboxSupport};
pub use usage::ServerUsage;
pub use validate::{Fault, FieldError};

use crate::time::Timestamp;
pub use crate::{sandbox, server_name as name};

/// A registered server, with its latest manifest and its settings.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ServerEntry {
    /// Name of the server on this cluster, and prefix of its tools (`name__tool`).
    pub name: ServerName,
    /// Latest published version of the server's `server.json`.
    #[schema(value_type = ServerJson)]
    pub manifest: Arc<ServerJson>,
    /// Settings of the server.
    pub operation: Operation,
    /// Registry metadata of the latest version.
    pub official: OfficialMeta,
    /// Number of changes of the entry, from 1.
    pub revision: u64,
    /// Time of the registration.
    pub created_at: Timestamp,
    /// Time of the last change.
    pub updated_at: Timestamp,
}

impl ServerEntry {
    /// The name for people: the title, or the name if there is no title.
    pub fn title(&self) -> &str {
        self.manifest.title.as_deref().unwrap_or(self.name.as_str())
    }
}
