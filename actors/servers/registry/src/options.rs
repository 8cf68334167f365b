//! The options of a server beside its transport and manifest. A new server gets them as a patch to the defaults.

use troupe_protocol::server::{NewServer, Operation, ServerPatch};

use crate::draft::check::{
    checked_ca_certificate, checked_call_timeout, checked_calls_max, checked_labels, checked_start_timeout,
    checked_tool_times,
};
use crate::error::RegistryError;
use crate::placement::PlacementSettings;
use crate::{answer_within, deployment, process};

pub(crate) fn of_new(new: &NewServer) -> ServerPatch {
    ServerPatch {
        labels: Some(new.labels.clone()),
        pass_headers: Some(new.pass_headers.clone()),
        call_timeout_ms: new.call_timeout_ms,
        start_timeout_ms: new.start_timeout_ms,
        sharing: new.sharing,
        accounts: new.accounts,
        answer_within_ms: new.answer_within_ms,
        calls_max: new.calls_max,
        process_per_capabilities: new.process_per_capabilities,
        as_is: new.as_is,
        generation: new.generation,
        idle_stop_ms: new.idle_stop_ms,
        stateless: new.stateless,
        only_caches: new.only_caches,
        owners_deploy: new.owners_deploy,
        replicas: new.replicas,
        memory_bytes_max: new.memory_bytes_max,
        token_audience: new.token_audience.clone(),
        tool_timeouts_ms: new.tool_timeouts_ms.clone(),
        tool_answer_within_ms: new.tool_answer_within_ms.clone(),
        ca_certificate: new.ca_certificate.clone(),
        sandbox: new.sandbox.clone(),
        on: new.on.clone(),
        ..ServerPatch::default()
    }
}

/// Checks and sets the options of a patch. The operation has its final transport.
pub(crate) fn apply(operation: &mut Operation, patch: &ServerPatch) -> Result<(), RegistryError> {
    if let Some(labels) = &patch.labels {
        operation.labels = checked_labels(labels.clone())?;
    }
    if let Some(owner) = &patch.owner {
        operation.owner.clone_from(owner);
    }
    if let Some(call_timeout_ms) = patch.call_timeout_ms {
        operation.call_timeout_ms = checked_call_timeout(Some(call_timeout_ms))?;
    }
    if let Some(start_timeout_ms) = patch.start_timeout_ms {
        operation.start_timeout_ms = checked_start_timeout(Some(start_timeout_ms))?;
    }
    if let Some(sharing) = patch.sharing {
        operation.sharing = sharing;
        operation.sharing_chosen = Some(true);
    }
    if let Some(accounts) = patch.accounts {
        operation.accounts = accounts;
    }
    if let Some(audience) = &patch.token_audience {
        operation.token_audience = Some(audience.clone());
    }
    if !patch.tool_timeouts_ms.is_empty() {
        let before = std::mem::take(&mut operation.tool_timeouts_ms);
        operation.tool_timeouts_ms = checked_tool_times("tool_timeouts_ms", before, &patch.tool_timeouts_ms)?;
    }
    answer_within::change(operation, patch.answer_within_ms, &patch.tool_answer_within_ms)?;
    if let Some(is_separate) = patch.process_per_capabilities {
        operation.process_per_capabilities = is_separate;
    }
    if patch.ca_certificate.is_some() {
        operation.ca_certificate = checked_ca_certificate(patch.ca_certificate.as_deref())?;
    }
    process::change(operation, patch.sandbox.as_ref(), patch.idle_stop_ms)?;
    if let Some(names) = &patch.pass_headers {
        operation.pass_headers.clone_from(names);
    }
    PlacementSettings::of_patch(patch).apply(operation)?;
    if let Some(calls_max) = patch.calls_max {
        operation.calls_max = checked_calls_max(Some(calls_max))?;
    }
    deployment::change(operation, patch.owners_deploy)?;
    change_as_is(operation, patch.as_is)
}

fn change_as_is(operation: &mut Operation, wanted: Option<bool>) -> Result<(), RegistryError> {
    // Such values give the server personal accounts.
    let has_account_values = operation
        .transport
        .iter()
        .any(|transport| !transport.account_values().is_empty());
    let is_possible = operation.is_process() && (!operation.leaves_sharing_open() || has_account_values);
    if wanted == Some(true) && !is_possible {
        let detail = "can be set only for a command with personal accounts, or with --sharing per_principal or per_session";
        return Err(RegistryError::field("as_is", detail));
    }
    operation.as_is = is_possible && wanted.unwrap_or(operation.as_is);
    Ok(())
}
