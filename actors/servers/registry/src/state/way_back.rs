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
use crate::secrets::SecretSealer;

/// A server before a change, with what that change may delete.
pub struct FormerServer {
    pub entry: Arc<ServerEntry>,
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
            secrets,
            document,
        })
    }
}

/// A change that is to be taken back.
#[derive(Debug)]
pub struct WayBack {
    pub former: FormerServer,
    pub patch: ServerPatch,
    /// Whether `troupe catalog upgrade --undo` must still find the files from before the change.
    pub keeps_undo: bool,
}

/// What was taken back.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TakenBack {
    /// The command or URL, with its variables or headers.
    Transport,
    /// Also the other options, which do not fit the former kind of server.
    Everything,
}
