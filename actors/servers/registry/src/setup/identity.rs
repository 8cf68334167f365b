//! Changes in which a server or a user keeps its dependent records: renames, removals and restores.

use std::collections::BTreeMap;
use std::sync::Arc;

use troupe_protocol::access::{SecretName, SecretTemplate, User};
use troupe_protocol::server::{Operation, ServerName};
use troupe_runtime::clock;
use troupe_secrets::vault::ACCOUNTS;
use troupe_store::life_cycle::ServerRemoval;
use troupe_store::replicated::RawRecord;

use super::RegistryDraft;
use crate::dependents::{account_of, failed, secret_in, summary_of};
use crate::draft::{LOCAL_NAMESPACE, local_manifest, seal};
use crate::error::RegistryError;
use crate::record::ServerRecord;
use crate::soft_deleted::{DeletionReason, SoftDeleted};
use crate::state::{request_restart, updated};

const FORMER_NAMES_MAX: usize = 8;

impl RegistryDraft {
    /// What the changes so far take from servers and users.
    pub fn taken(&self) -> &[SoftDeleted] {
        &self.dependents.taken
    }

    /// Gives a server another name, before any other change of it. Its own secrets `server/OLD/…` become `server/NEW/…`.
    ///
    /// # Errors
    /// When there is no such server, the new name is taken, or the server's files cannot follow.
    pub fn rename(&mut self, old: &ServerName, new: &ServerName) -> Result<(), RegistryError> {
        let mut record = ServerRecord::clone(self.state.get(old)?);
        Self::check_rename(&record)?;
        let description = self.description(old);
        let former_manifest = record.manifest_name().to_owned();
        let mut removal = self.state.remove(old, clock::now())?;
        if former_manifest == format!("{LOCAL_NAMESPACE}{old}") {
            let [from, to] = [old, new].map(|name| local_manifest(name, None, None));
            for version in &mut record.versions {
                let manifest = Arc::make_mut(&mut version.manifest);
                manifest.name.clone_from(&to.name);
                if manifest.description == from.description {
                    manifest.description.clone_from(&to.description);
                }
            }
        } else {
            // The manifest stays published.
            removal.remembers = Vec::new();
            removal.forgets = Vec::new();
        }
        for part in self
            .storage
            .parts(&self.state, &removal, BTreeMap::new())
            .map_err(failed)?
        {
            self.batch.changes.extend(part.batch.changes);
        }
        let unshared = removal.dropped_secrets.clone();
        self.state.apply(removal);
        self.state.check_new(new, record.manifest_name())?;

        let mut secrets = vec![(seal::login_secret(old)?, seal::login_secret(new)?)];
        for secret in &record.own_secrets {
            let name = secret
                .as_str()
                .replacen(&format!("/{old}/"), &format!("/{new}/"), 1);
            secrets.push((secret.clone(), secret_named(name)?));
        }
        let mut operation = with_secrets_renamed(&record.operation, &secrets)?;
        operation.folder = Some(record.operation.folder_of(old).to_owned());
        operation.former_names.retain(|name| name != new.as_str());
        operation.former_names.insert(0, old.to_string());
        operation.former_names.truncate(FORMER_NAMES_MAX);
        let own_secrets = seal::own_secrets(new, &operation);
        let is_remembered = self.state.deleted().contains_key(record.manifest_name());
        let forgotten = is_remembered.then(|| record.manifest_name().to_owned());
        let shared: Vec<SecretName> = record
            .own_secrets
            .iter()
            .filter(|secret| !unshared.contains(secret))
            .cloned()
            .collect();
        record.name = new.clone();
        record.operation = operation;
        record.own_secrets = own_secrets;
        let mut change = updated(record, clock::now());
        change.forgets.extend(forgotten);
        self.take(new.as_str(), change)?;

        for (from, to) in &secrets {
            if self.dependents.secret(from).map_err(failed)?.is_some() {
                self.copy_secret(from, to)?;
            }
            if !shared.contains(from) {
                self.batch.append(self.sealer.forget(from));
            }
        }
        self.move_dependents(old, new)?;
        self.descriptions.insert(old.clone(), None);
        self.descriptions.insert(new.clone(), description);
        Ok(())
    }

    fn check_rename(record: &ServerRecord) -> Result<(), RegistryError> {
        let operation = &record.operation;
        let is_shared = operation.sharing.is_shared() && operation.accounts.are_shared();
        let follows_name = !operation.stays_with_files && !operation.stateless && operation.on.is_none();
        if operation.is_process() && follows_name && !is_shared {
            let detail = "cannot be changed until all nodes are upgraded, because it decides on which node each user's \
                          process has its files";
            return Err(RegistryError::field("name", detail));
        }
        Ok(())
    }

    fn move_dependents(&mut self, old: &ServerName, new: &ServerName) -> Result<(), RegistryError> {
        for mut record in self
            .dependents
            .take(
                old,
                &[
                    ServerRemoval::SetAside,
                    ServerRemoval::SetAsideAndReset,
                    ServerRemoval::Delete,
                ],
            )
            .map_err(failed)?
        {
            if let Some(secret) = secret_in(&record) {
                let (owner, _) = account_of(secret).unwrap_or_default();
                let [from, to] = [old, new].map(|server| format!("{ACCOUNTS}{owner}/{server}/"));
                let renamed = secret_named(secret.replacen(&from, &to, 1))?;
                self.copy_secret(&secret_named(secret.to_owned())?, &renamed)?;
                continue;
            }
            record.key = record.key.replacen(old.as_str(), new.as_str(), 1);
            if let Some(server) = record.value.get_mut("server") {
                *server = new.as_str().into();
            }
            self.dependents.put(record).map_err(failed)?;
        }
        self.dependents.require_all_accounts();
        self.take_dependents();
        Ok(())
    }

    fn copy_secret(&mut self, from: &SecretName, to: &SecretName) -> Result<(), RegistryError> {
        let copy = self.sealer.copy(from, to)?;
        // A token that is renewed meanwhile makes the copy worthless.
        self.batch.guards.extend(copy.guards);
        for record in copy.changes.into_iter().filter_map(RawRecord::of) {
            self.dependents.put(record).map_err(failed)?;
        }
        Ok(())
    }

    fn take_dependents(&mut self) {
        self.batch.append(std::mem::take(&mut self.dependents.batch));
    }

    /// Sets the record and the accounts of a removed user aside.
    ///
    /// # Errors
    /// When the store cannot read.
    pub fn set_user_aside(&mut self, user: &User) -> Result<(), RegistryError> {
        self.dependents.remove_user(&self.state, user).map_err(failed)?;
        self.take_dependents();
        Ok(())
    }

    /// What removals have set aside, and can still return. Of several for one name, the one with the most to lose comes last.
    ///
    /// # Errors
    /// When the store cannot read.
    pub fn offers(&self) -> Result<Vec<SoftDeleted>, RegistryError> {
        let mut all = self.dependents.aside.all().map_err(failed)?;
        all.retain(|summary| {
            let server = self.state.servers().get(summary.name.as_str());
            let is_offered = match summary.reason {
                DeletionReason::ServerRemoved => server.is_none_or(|server| summary.at <= server.created_at),
                DeletionReason::UserRemoved => true,
                DeletionReason::OriginChanged | DeletionReason::Superseded => false,
            };
            is_offered && summary.can_return()
        });
        all.sort_by_key(|summary| (summary.accounts, summary.has_login, summary.at));
        Ok(all)
    }

    /// Brings back an [offer](Self::offers), after the changes of its servers. Accounts do not return if their server is gone or has
    /// another origin.
    ///
    /// # Errors
    /// When the server is not registered, or has accounts or a login of its own.
    pub fn restore(&mut self, offer: &SoftDeleted) -> Result<(), RegistryError> {
        if let Some(registered_at) = offer.registered_at {
            let name = ServerName::new(offer.name.as_str())?;
            let mut record = ServerRecord::clone(self.state.get(&name)?);
            if self.dependents.has_accounts_at(&name).map_err(failed)?
                || self.sealer.contains(&seal::login_secret(&name)?)
            {
                let detail =
                    "belongs to a server that has accounts or a login of its own by now; remove it first";
                return Err(RegistryError::field("name", detail));
            }
            let displaced = summary_of(DeletionReason::Superseded, &record);
            record.created_at = registered_at;
            record.operation.has_agent_defaults = offer.has_agent_defaults;
            record.operation.has_personal_default &= offer.has_personal_default;
            if offer.folder.is_some() {
                self.dependents
                    .soft_delete(displaced, Vec::new())
                    .map_err(failed)?;
                self.take_dependents();
                record.operation.folder.clone_from(&offer.folder);
            }
            request_restart(&mut record.operation, clock::now());
            self.take(name.as_str(), updated(record, clock::now()))?;
        }
        let left = self.dependents.bring_back(&self.state, offer).map_err(failed)?;
        if !left.is_empty() {
            self.notes.push(format!(
                "{}: some personal accounts are not restored, because their server is gone or has another origin",
                offer.name
            ));
        }
        if !left.is_empty() && offer.registered_at.is_some() {
            let waiting = SoftDeleted {
                reason: DeletionReason::OriginChanged,
                folder: None,
                ..offer.clone()
            };
            self.dependents
                .aside
                .put(&mut self.dependents.batch, &waiting, left)
                .map_err(failed)?;
        }
        self.take_dependents();
        Ok(())
    }
}

fn secret_named(name: String) -> Result<SecretName, RegistryError> {
    SecretName::new(name).map_err(|source| RegistryError::Template {
        field: "name".to_owned(),
        source,
    })
}

/// References can be in the URL, the arguments, the values and the inputs of a catalogue's entry.
fn with_secrets_renamed(
    operation: &Operation,
    secrets: &[(SecretName, SecretName)],
) -> Result<Operation, RegistryError> {
    let invalid = |error: serde_json::Error| RegistryError::field("name", error.to_string());
    let mut text = serde_json::to_string(operation).map_err(invalid)?;
    for (from, to) in secrets {
        text = text.replace(
            SecretTemplate::of_secret(from).as_str(),
            SecretTemplate::of_secret(to).as_str(),
        );
    }
    serde_json::from_str(&text).map_err(invalid)
}

#[cfg(test)]
mod tests;
