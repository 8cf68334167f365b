//! Checks a new server, and separates its secrets.

use troupe_protocol::access::SecretName;
use troupe_protocol::server::{ClearText, NewServer, Operation, ServerName, ServerPatch, Transport};

use crate::draft::check::check_accounts;
use crate::draft::{DraftTransport, ServerDraft, seal};
use crate::error::RegistryError;
use crate::secrets::SecretSealer;
use crate::state::accompanying::AccompanyingRecords;
use crate::state::{Installation, Registration};
use crate::{install, options, package_locks};

pub(crate) type Secrets = Vec<(SecretName, ClearText)>;

/// Checks a new server. `adapt` can change its values before they are sealed.
pub(crate) fn registration_of(
    new: NewServer,
    owner: String,
    sealer: &dyn SecretSealer,
    adapt: impl FnOnce(&mut DraftTransport),
) -> Result<(Registration, Secrets), RegistryError> {
    let (registration, secrets) = with_unchecked_references(new, owner, adapt)?;
    seal::check_references(registration.operation.transport.as_ref(), sealer)?;
    Ok((registration, secrets))
}

impl Installation {
    /// A new server that is tested before it is saved.
    ///
    /// # Errors
    /// When a setting is invalid.
    pub fn of_new(new: NewServer, owner: &str) -> Result<Self, RegistryError> {
        let (mut new, secrets) = with_unchecked_references(new, owner.to_owned(), |_| {})?;
        check_accounts(&mut new.operation, None)?;
        Ok(Self {
            name: new.name,
            operation: new.operation,
            secrets,
            missing: Vec::new(),
            accompanying: AccompanyingRecords::default(),
            manifest: new.manifest,
            replaces_revision: None,
        })
    }
}

fn with_unchecked_references(
    new: NewServer,
    owner: String,
    adapt: impl FnOnce(&mut DraftTransport),
) -> Result<(Registration, Secrets), RegistryError> {
    let patch = options::of_new(&new);
    let origin = new.origin.clone();
    let libraries_as_of = new.libraries_as_of;
    let mut draft = ServerDraft::from_new(new)?;
    if let Some(origin) = &origin {
        install::check_origin(origin, &draft.manifest)?;
    }
    if let Some(transport) = &mut draft.transport {
        adapt(transport);
    }
    let (transport, secrets) = split(&draft.name, draft.transport, None)?;
    let mut operation = Operation {
        enabled: draft.enabled,
        transport,
        owner,
        origin,
        ..Operation::default()
    };
    options::apply(&mut operation, &patch)?;
    if libraries_as_of.is_some() && package_locks::runner_of(&operation).is_none() {
        let detail = "can be set only for npx or uvx in the sandbox; remove it";
        return Err(RegistryError::field("libraries_as_of", detail));
    }
    operation.libraries.as_of = libraries_as_of;
    let registration = Registration {
        name: draft.name,
        manifest: draft.manifest,
        operation,
    };
    Ok((registration, secrets))
}

/// Splits the secrets off what a draft says of the transport.
pub(super) fn split(
    name: &ServerName,
    draft: Option<DraftTransport>,
    revision: Option<u64>,
) -> Result<(Option<Transport>, Secrets), RegistryError> {
    let sealing = draft.map(|draft| seal::seal(name, draft, revision)).transpose()?;
    Ok(sealing.map_or((None, Vec::new()), |sealing| {
        (Some(sealing.transport), sealing.secrets)
    }))
}

/// The values in a patch for secrets that the server refers to. None of them replaces a secret.
pub(super) fn missing_secrets(
    patch: &ServerPatch,
    transport: Option<&Transport>,
    sealer: &dyn SecretSealer,
) -> Result<Secrets, RegistryError> {
    let used = Vec::from_iter(transport.into_iter().flat_map(Transport::secrets));
    let check = |(name, value): (&SecretName, &ClearText)| {
        let is_stored = name.source_reference().is_none() && name.account_value().is_none();
        if is_stored && used.contains(name) && !sealer.contains(name) {
            return Ok((name.clone(), value.clone()));
        }
        let detail = format!(
            "has {name}, which the server does not lack; use `troupe secret set` to replace a secret"
        );
        Err(RegistryError::field("missing_secrets", detail))
    };
    patch.missing_secrets.iter().map(check).collect()
}
