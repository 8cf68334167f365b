//! The last definitions under which each server has answered. Replicated, from format 7 on.
//!
//! A definition names its secrets and does not keep them, so that a replaced credential is really gone.
//!
//! # Layout
//! - here: the record, and the choice of the way back; `patch`: the change that goes back

mod patch;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use troupe_protocol::access::SecretName;
use troupe_protocol::difference::{FieldChange, field_changes};
use troupe_protocol::server::{FormerDefinition, Operation, Sandbox, ServerEntry, ServerPatch, Transport};
use troupe_protocol::time::Timestamp;
use troupe_secrets::sensitive::without_credentials;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore, ServerRemoval};
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError};

use crate::package_locks::installs_the_same;

const LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Replace, PersonalData::Retained, Audit::None).by_server(ServerRemoval::Delete);
/// The newest one may be the server's present definition.
const DEFINITIONS_MAX: usize = 2;

/// The record under `SERVER/working`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct WorkingDefinitions {
    /// Tells the server from others of its name.
    registered_at: Timestamp,
    /// The newest first, each with the time at which it was last in use.
    definitions: Vec<(Timestamp, Definition)>,
}

/// The settings that decide whether a server starts.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct Definition {
    transport: Transport,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ca_certificate: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sandbox: Option<Sandbox>,
}

pub fn tree(store: &Store) -> ReplicatedTree<WorkingDefinitions> {
    store.replicated("former_definitions", 1, LIFE_CYCLE)
}

fn key_of(server: &ServerEntry) -> String {
    format!("{}/working", server.name)
}

fn stored(store: &Store, server: &ServerEntry) -> Result<Vec<(Timestamp, Definition)>, StoreError> {
    let record = tree(store).get(&key_of(server))?;
    let own = record.filter(|record| record.registered_at == server.created_at);
    Ok(own.map(|record| record.definitions).unwrap_or_default())
}

/// Adds to a batch that a server has worked as `before`, until it became `after`.
///
/// # Errors
/// When the store cannot read, or the record is too large.
pub fn remember(
    store: &Store,
    batch: &mut RecordBatch,
    before: &ServerEntry,
    after: &ServerEntry,
) -> Result<(), StoreError> {
    let Some(working) = Definition::of(&before.operation) else {
        return Ok(());
    };
    let mut definitions = stored(store, before)?;
    let is_known = definitions.first().is_some_and(|(_, newest)| *newest == working);
    if is_known && Definition::of(&after.operation).as_ref() == Some(&working) {
        return Ok(());
    }
    definitions.retain(|(_, known)| *known != working);
    definitions.insert(0, (after.updated_at, working));
    definitions.truncate(DEFINITIONS_MAX);
    let record = WorkingDefinitions {
        registered_at: before.created_at,
        definitions,
    };
    tree(store).put_into(batch, &key_of(before), &record)
}

/// The way back to the last other definition that worked. `has_secret` tells what the vault still has.
///
/// # Errors
/// When the store cannot read.
pub fn way_back(
    store: &Store,
    server: &ServerEntry,
    has_secret: &dyn Fn(&SecretName) -> bool,
) -> Result<Option<FormerDefinition>, StoreError> {
    let Some(present) = Definition::of(&server.operation) else {
        return Ok(None);
    };
    let mut definitions = stored(store, server)?.into_iter();
    let former = definitions.find(|(_, known)| *known != present);
    if let Some(upgrade) = &server.operation.last_upgrade
        && former
            .as_ref()
            .is_none_or(|(replaced_at, former)| *replaced_at < upgrade.at || !former.has_package_of(server))
    {
        let mut undone = present.clone();
        if let (Some(former), Transport::Stdio { command, args, .. }) =
            (&upgrade.former_command, &mut undone.transport)
        {
            command.clone_from(&former.command);
            args.clone_from(&former.args);
        }
        return Ok(Some(FormerDefinition {
            replaced_at: upgrade.at,
            changes: present.changes_to(&undone),
            patch: ServerPatch::default(),
            missing: Vec::new(),
            is_package_change: true,
        }));
    }
    Ok(former.map(|(replaced_at, former)| {
        let (patch, missing) = patch::between(&present, &former, has_secret);
        FormerDefinition {
            replaced_at,
            changes: present.changes_to(&former),
            patch,
            missing,
            is_package_change: false,
        }
    }))
}

impl Definition {
    fn of(operation: &Operation) -> Option<Self> {
        Some(Self {
            transport: operation.transport.clone()?,
            ca_certificate: operation.ca_certificate.clone(),
            sandbox: operation.sandbox.clone(),
        })
    }

    fn has_package_of(&self, server: &ServerEntry) -> bool {
        let operation = Operation {
            transport: Some(self.transport.clone()),
            ..Operation::default()
        };
        installs_the_same(&operation, &server.operation)
    }

    fn changes_to(&self, other: &Self) -> Vec<FieldChange> {
        let [from, to] = [self, other].map(|definition| {
            let mut fields = json!(definition.transport);
            fields["sandbox"] = json!(definition.sandbox);
            fields["ca_certificate"] = json!(definition.ca_certificate);
            fields
        });
        let shown = |field: &str, value: &Value| without_credentials(field, value).to_string();
        let mut changes = field_changes(Some(&from), Some(&to), &shown);
        for change in &mut changes {
            describe_stored_value(&mut change.from, "the present value");
            describe_stored_value(&mut change.to, "the former value");
        }
        changes
    }
}

/// The name under which the vault has the value of a variable or header says nothing to a person.
fn describe_stored_value(shown: &mut Option<String>, description: &str) {
    if let Some(shown) = shown
        .as_mut()
        .filter(|shown| shown.starts_with("\"${secret:server/"))
    {
        description.clone_into(shown);
    }
}
