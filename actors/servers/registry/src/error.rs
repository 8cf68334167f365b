//! What can be wrong with a request to the registry.

use troupe_protocol::access::TemplateError;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::server::{FieldError, InvalidServerName, ServerName};

/// Why the registry did not do what was asked.
#[derive(Debug, thiserror::Error)]
pub enum RegistryError {
    /// The name is no slug.
    #[error(transparent)]
    InvalidName(#[from] InvalidServerName),
    /// The server is part of every node.
    #[error("the server `troupe` is part of every node and cannot be registered, changed or removed")]
    BuiltIn,
    /// The name is taken.
    #[error(
        "server {name} is already registered; choose another name, or change the server with `troupe server \
         set {name}`"
    )]
    Exists { name: ServerName },
    /// A virtual server has this name.
    #[error(
        "{name} is the name of a virtual server, whose allow rules and keys would apply to the new server; choose another name"
    )]
    NameOfVirtualServer { name: ServerName },
    /// Another server has this manifest.
    #[error(
        "the manifest {manifest_name} is already registered as server {name}; publish a new version of that \
         server"
    )]
    ManifestTaken {
        /// The name in the manifest.
        manifest_name: String,
        /// The server that has it.
        name: ServerName,
    },
    /// There is no such server.
    #[error("server {name:?} is not registered; see `troupe server list`")]
    NotFound { name: String },
    /// The version exists with other content.
    #[error(
        "version {version} of the manifest {manifest_name} is already published with different content; \
         publish a new version"
    )]
    VersionExists {
        /// The name in the manifest.
        manifest_name: String,
        version: String,
    },
    /// There is no such version.
    #[error(
        "the manifest {manifest_name} has no version {version:?}; GET /v0.1/servers/NAME/versions lists the versions"
    )]
    VersionNotFound {
        /// The name in the manifest.
        manifest_name: String,
        version: String,
    },
    /// The manifest does not follow the schema.
    #[error("invalid manifest: {0}")]
    Manifest(#[from] FieldError),
    /// The manifest of a patch names another server.
    #[error("`manifest.name` is {given:?}, but must be {expected:?}, the name in the earlier versions")]
    OtherManifest {
        given: String,
        /// What would be right.
        expected: String,
    },
    /// A field of the request is wrong.
    #[error("`{field}` {detail}")]
    Field {
        field: String,
        /// What is wrong and what would be right, as a predicate of the field: "must not be empty".
        detail: String,
    },
    /// A reference to a secret cannot be read.
    #[error("`{field}`: {source}")]
    Template {
        /// The header or variable.
        field: String,
        source: TemplateError,
    },
    /// The server is disabled.
    #[error("server {name} is disabled; enable the server with `troupe server enable {name}`")]
    Disabled { name: ServerName },
    /// It cannot be enabled, since nothing says how to reach it.
    #[error("server {name} has neither a command nor a URL; set a command or a URL first")]
    NoTransport { name: String },
    /// The imported text is not of its format.
    #[error("cannot import: {detail}")]
    Import {
        /// What is wrong and what would be right.
        detail: String,
    },
    /// An entry of a catalogue lacks something.
    #[error("{0}")]
    NotInstallable(String),
    /// The server keeps its data in the folder that it got without the sandbox.
    #[error(
        "the sandbox would hide the data of {name} in {path}. Copy it to a place outside the node's data folder, and \
         {remedy}"
    )]
    DataHidden {
        name: ServerName,
        path: String,
        /// How the server gets the new path.
        remedy: String,
    },
    /// A parameter of a list is wrong.
    #[error("`{parameter}` {detail}")]
    Query {
        parameter: &'static str,
        /// What is wrong and what would be right, as a predicate of the parameter: "must be true or false".
        detail: String,
    },
    /// A limit would be passed.
    #[error("{0}")]
    Limit(String),
    /// A secret could not be sealed or removed.
    #[error("cannot store the secrets of the server ({detail})")]
    Vault { code: Code, detail: String },
    /// A reference to a source of secrets outside of Troupe cannot be used.
    #[error("{detail}")]
    SecretReference { code: Code, detail: String },
    /// The change was not stored, or its outcome is unknown.
    #[error("{detail}")]
    Store { code: Code, detail: String },
    /// The registry did not answer.
    #[error("the server registry is unavailable ({detail})")]
    Unavailable { code: Code, detail: String },
}

impl RegistryError {
    /// Whether this is said because of what is registered, not because of what was asked: it may be otherwise at other
    /// nodes.
    pub(super) fn is_of_the_state(&self) -> bool {
        matches!(
            self,
            Self::Exists { .. }
                | Self::NameOfVirtualServer { .. }
                | Self::ManifestTaken { .. }
                | Self::NotFound { .. }
                | Self::Disabled { .. }
                | Self::VersionExists { .. }
                | Self::VersionNotFound { .. }
        )
    }

    pub(super) fn field(field: impl Into<String>, detail: impl Into<String>) -> Self {
        Self::Field {
            field: field.into(),
            detail: detail.into(),
        }
    }

    /// The failure of something that is stored with a server.
    pub fn store(error: &impl Coded) -> Self {
        Self::Store {
            code: error.code(),
            detail: error.to_string(),
        }
    }

    pub(super) fn import(detail: impl Into<String>) -> Self {
        Self::Import {
            detail: detail.into(),
        }
    }
}

impl Coded for RegistryError {
    fn code(&self) -> Code {
        match self {
            Self::InvalidName(_) => Code::InvalidServerName,
            Self::BuiltIn => Code::ServerIsBuiltIn,
            Self::Exists { .. } | Self::NameOfVirtualServer { .. } | Self::ManifestTaken { .. } => {
                Code::ServerExists
            }
            Self::NotFound { .. } => Code::ServerNotFound,
            Self::VersionExists { .. } => Code::VersionExists,
            Self::VersionNotFound { .. } => Code::VersionNotFound,
            Self::Manifest(_) | Self::OtherManifest { .. } => Code::InvalidManifest,
            Self::Field { .. } | Self::Query { .. } | Self::Limit(_) | Self::DataHidden { .. } => {
                Code::InvalidField
            }
            Self::Template { .. } => Code::InvalidSecretTemplate,
            Self::Disabled { .. } => Code::ServerDisabled,
            Self::NoTransport { .. } => Code::NoTransport,
            Self::Import { .. } => Code::InvalidImport,
            Self::NotInstallable(_) => Code::NotInstallable,
            Self::Vault { code, .. }
            | Self::SecretReference { code, .. }
            | Self::Store { code, .. }
            | Self::Unavailable { code, .. } => *code,
        }
    }
}
