//! A change before it is written.

use troupe_protocol::server::{ServerName, ServerPatch};
use troupe_runtime::clock;

use super::registration::{Secrets, missing_secrets, split};
use crate::draft::{self, seal};
use crate::error::RegistryError;
use crate::secrets::SecretSealer;
use crate::state::accompanying::RecordsByServer;
use crate::state::{RegistryChange, RegistryState};

/// A change, the secrets that are to be sealed for it, and the records that go with it.
pub(super) struct PlannedChange {
    pub change: RegistryChange,
    pub secrets: Secrets,
    pub records: RecordsByServer,
}

impl From<RegistryChange> for PlannedChange {
    fn from(change: RegistryChange) -> Self {
        Self {
            change,
            secrets: Vec::new(),
            records: Vec::new(),
        }
    }
}

pub(super) fn plan_update(
    state: &RegistryState,
    name: &ServerName,
    patch: &ServerPatch,
    sealer: &dyn SecretSealer,
) -> Result<PlannedChange, RegistryError> {
    let record = state.get(name)?;
    let draft = draft::patched_transport(name, record.operation.transport.as_ref(), patch)?;
    let (transport, mut secrets) = split(name, draft, Some(record.revision + 1))?;
    seal::check_references(transport.as_ref(), sealer)?;
    let in_use = transport.as_ref().or(record.operation.transport.as_ref());
    secrets.extend(missing_secrets(patch, in_use, sealer)?);
    let change = state.update(name, patch, transport, clock::now())?;
    Ok(PlannedChange {
        secrets,
        ..change.into()
    })
}
