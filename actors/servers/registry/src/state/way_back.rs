//! What is needed to take back a change of a server's command or URL.

use std::fmt;
use std::sync::Arc;

use secrecy::ExposeSecret;
use troupe_adapters::openapi::DescriptionStore;
use troupe_protocol::access::SecretName;
use troupe_protocol::error::Coded;
use troupe_protocol::server::{ClearText, ServerEntry, ServerPatch, Transport};
use troupe_store::Store;

use crate::draft::seal;
use crate::error::RegistryError;
use crate::record::PublishedVersion;
use crate::secrets::SecretSealer;

/// A server before a change, with what that change may delete.
pub struct FormerServer {
    pub entry: Arc<ServerEntry>,
    pub(crate) versions: Vec<PublishedVersion>,
    pub(crate) secrets: Vec<(SecretName, ClearText)>,
    /// Its OpenAPI document or gRPC descriptors.
    pub(crate) document: Option<String>,
}

impl fmt::Debug for FormerServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "FormerServer({})", self.entry.name)
    }
}

impl FormerServer {
    pub(crate) fn read(
        entry: Arc<ServerEntry>,
        versions: Vec<PublishedVersion>,
        store: &Store,
        sealer: &dyn SecretSealer,
    ) -> Result<Self, RegistryError> {
        let mut secrets = Vec::new();
        for name in seal::own_secrets(&entry.name, &entry.operation) {
            if let Some(value) = sealer.value_of(&name) {
                secrets.push((name, value.expose_secret().into()));
            }
        }
        let digest = match &entry.operation.transport {
            Some(Transport::OpenApi { document, .. }) => Some(&document.digest),
            Some(Transport::Grpc { descriptors, .. }) => descriptors.as_ref().map(|set| &set.digest),
            _ => None,
        };
        let document = digest.map(|digest| DescriptionStore::new(store).get(&entry.name, digest));
        let document = document.transpose().map_err(|error| RegistryError::Store {
            code: error.code(),
            detail: error.to_string(),
        })?;
        Ok(Self {
            entry,
            versions,
            secrets,
            document,
        })
    }
}

/// A change that is to be taken back.
#[derive(Debug)]
pub struct WayBack {
    pub former: FormerServer,
    pub change: FailedChange,
    /// Whether `troupe catalog upgrade --undo` must still find the files from before the change.
    pub keeps_undo: bool,
}

/// How a server got the command or URL with which it does not start.
#[derive(Debug)]
pub enum FailedChange {
    Patch(Box<ServerPatch>),
    /// An import, with the server as that has left it.
    Import(Arc<ServerEntry>),
}

impl WayBack {
    /// The server's revision, if nothing has followed the change.
    pub(crate) fn revision(&self) -> u64 {
        match &self.change {
            FailedChange::Patch(_) => self.former.entry.revision + 1,
            FailedChange::Import(changed) => changed.revision,
        }
    }

    /// The options of the change that stay, because they may be restrictions.
    pub(crate) fn other_options(&self) -> ServerPatch {
        let before = &self.former.entry.operation;
        match &self.change {
            // Without a transport, an update ignores the fields that describe one. The certificates belong to the URL.
            FailedChange::Patch(patch) => ServerPatch {
                ca_certificate: None,
                ..ServerPatch::clone(patch)
            },
            // An import only widens a sandbox that exists.
            FailedChange::Import(_) if before.sandbox.is_some() => ServerPatch::default(),
            FailedChange::Import(changed) => {
                let after = &changed.operation;
                ServerPatch {
                    sandbox: after.sandbox.clone().map(Into::into),
                    sharing: (after.sandbox.is_some() && after.sharing != before.sharing)
                        .then_some(after.sharing),
                    ..ServerPatch::default()
                }
            }
        }
    }
}

/// What was taken back.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TakenBack {
    /// The command or URL, with its variables or headers.
    Transport,
    /// Also the other options, which do not fit the former kind of server.
    Everything,
}
