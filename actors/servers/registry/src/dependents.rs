//! What other families store under a server's name. It follows each change of the server, in the same write.

use std::collections::{BTreeMap, BTreeSet};

use troupe_protocol::access::{SecretName, User};
use troupe_protocol::server::ServerName;
use troupe_secrets::vault::{ACCOUNT_KEYS, ACCOUNTS, SECRET_PREFIX, VAULT_TREE};
use troupe_store::life_cycle::ServerRemoval;
use troupe_store::replicated::RawRecord;
use troupe_store::{RecordBatch, StoreError};

use crate::accounts::origin::account_origin;
use crate::draft::seal::login_secret;
use crate::error::RegistryError;
use crate::record::ServerRecord;
use crate::soft_deleted::{DeletionReason, SoftDeleted, SoftDeletedTree};
use crate::state::{RegistryChange, RegistryState};

/// The owner and the server of the account that has the secret with this name.
pub fn account_of(secret: &str) -> Option<(&str, &str)> {
    let mut parts = secret.strip_prefix(ACCOUNTS)?.split('/');
    Some((parts.next()?, parts.next()?))
}

/// The name of the secret in a record.
pub(crate) fn secret_in(record: &RawRecord) -> Option<&str> {
    if record.tree == VAULT_TREE {
        record.key.strip_prefix(SECRET_PREFIX)
    } else {
        None
    }
}

pub(crate) fn failed(error: StoreError) -> RegistryError {
    RegistryError::store(&error)
}

pub(crate) fn account_in(record: &RawRecord) -> Option<(&str, &str)> {
    account_of(secret_in(record)?)
}

fn origin_of(record: &ServerRecord) -> String {
    account_origin(record.operation.transport.as_ref())
}

/// The dependent records as they are after the changes in `batch`.
pub(crate) struct DependentRecords {
    pub aside: SoftDeletedTree,
    /// The secrets of accounts by server, read at the first use.
    accounts: Option<BTreeMap<String, Vec<RawRecord>>>,
    /// Holds while `accounts` is complete.
    all_accounts_seen: RecordBatch,
    pub added_secrets: BTreeSet<String>,
    pub taken: Vec<SoftDeleted>,
    pub batch: RecordBatch,
}

impl DependentRecords {
    pub fn new(aside: &SoftDeletedTree) -> Self {
        Self {
            aside: aside.clone(),
            accounts: None,
            all_accounts_seen: RecordBatch::default(),
            added_secrets: BTreeSet::new(),
            taken: Vec::new(),
            batch: RecordBatch::default(),
        }
    }

    fn accounts(&mut self) -> Result<&mut BTreeMap<String, Vec<RawRecord>>, StoreError> {
        if self.accounts.is_none() {
            self.all_accounts_seen = self.aside.unless_connected()?;
            let mut accounts: BTreeMap<String, Vec<RawRecord>> = BTreeMap::new();
            for record in self.aside.store.raw_records(VAULT_TREE, ACCOUNT_KEYS)? {
                let server = account_in(&record).map(|(_, server)| server.to_owned());
                accounts
                    .entry(server.unwrap_or_default())
                    .or_default()
                    .push(record);
            }
            self.accounts = Some(accounts);
        }
        Ok(self.accounts.get_or_insert_default())
    }

    pub fn has_accounts_at(&mut self, server: &ServerName) -> Result<bool, StoreError> {
        Ok(self
            .accounts()?
            .get(server.as_str())
            .is_some_and(|accounts| !accounts.is_empty()))
    }

    /// Removes the accounts at a server, and its records in the trees that are declared so.
    pub fn take(
        &mut self,
        server: &ServerName,
        kinds: &[ServerRemoval],
    ) -> Result<Vec<RawRecord>, StoreError> {
        let mut records = self.accounts()?.remove(server.as_str()).unwrap_or_default();
        let declared = self.aside.store.life_cycles();
        for tree in declared.trees_with(|tree| tree.server_removal.is_some_and(|kind| kinds.contains(&kind)))
        {
            records.extend(self.aside.store.raw_records(tree, &format!("{server}/"))?);
        }
        for record in &records {
            record.remove_into(&mut self.batch);
        }
        Ok(records)
    }

    /// Makes the batch fail if an account was connected that it has not seen.
    pub fn require_all_accounts(&mut self) {
        self.batch.append(self.all_accounts_seen.clone());
    }

    pub fn secret(&self, name: &SecretName) -> Result<Option<RawRecord>, StoreError> {
        let key = format!("{SECRET_PREFIX}{name}");
        let records = self.aside.store.raw_records(VAULT_TREE, &key)?;
        Ok(records.into_iter().find(|record| record.key == key))
    }

    pub fn put(&mut self, record: RawRecord) -> Result<(), StoreError> {
        record.put_into(&mut self.batch);
        if let Some((_, server)) = account_in(&record) {
            let server = server.to_owned();
            self.accounts()?.entry(server).or_default().push(record);
        } else if let Some(secret) = secret_in(&record) {
            self.added_secrets.insert(secret.to_owned());
        }
        Ok(())
    }

    /// What a change that was decided on `state` does to the dependent records of each server.
    pub fn follow(
        &mut self,
        state: &RegistryState,
        change: &RegistryChange,
    ) -> Result<BTreeMap<ServerName, RecordBatch>, RegistryError> {
        let mut batches = BTreeMap::new();
        for record in &change.puts {
            match state.servers().get(&record.name) {
                None => drop(
                    self.take(&record.name, &[ServerRemoval::SetAsideAndReset])
                        .map_err(failed)?,
                ),
                Some(before) if origin_of(before) != origin_of(record) => {
                    self.change_origin(before, record).map_err(failed)?;
                }
                Some(_) => continue,
            }
            batches.insert(record.name.clone(), std::mem::take(&mut self.batch));
        }
        for record in change.removes.iter().filter_map(|name| state.servers().get(name)) {
            self.remove_server(record, &change.dropped_secrets)
                .map_err(failed)?;
            batches.insert(record.name.clone(), std::mem::take(&mut self.batch));
        }
        Ok(batches)
    }

    /// The caller removes the `dropped` secrets.
    fn remove_server(&mut self, record: &ServerRecord, dropped: &[SecretName]) -> Result<(), StoreError> {
        let mut summary = summary_of(DeletionReason::ServerRemoved, record);
        let mut items = self.take(
            &record.name,
            &[ServerRemoval::SetAside, ServerRemoval::SetAsideAndReset],
        )?;
        self.take(&record.name, &[ServerRemoval::Delete])?;
        for name in dropped {
            let Some(secret) = self.secret(name)? else {
                continue;
            };
            if login_secret(&record.name).is_ok_and(|login| login == *name) {
                summary.has_login = true;
            } else {
                summary.secrets += 1;
            }
            items.push(secret);
        }
        self.soft_delete(summary, items)
    }

    fn change_origin(&mut self, before: &ServerRecord, after: &ServerRecord) -> Result<(), StoreError> {
        let accounts = self.take(&before.name, &[])?;
        self.require_all_accounts();
        let summary = SoftDeleted {
            folder: None,
            ..summary_of(DeletionReason::OriginChanged, before)
        };
        self.soft_delete(summary, accounts)?;
        let origin = origin_of(after);
        for earlier in self
            .aside
            .under(DeletionReason::OriginChanged, after.name.as_str())?
        {
            if earlier.registered_at == Some(after.created_at)
                && earlier.origins.get(after.name.as_str()) == Some(&origin)
            {
                for account in self.aside.take(&mut self.batch, &earlier)? {
                    self.put(account)?;
                }
            }
        }
        Ok(())
    }

    pub fn remove_user(&mut self, state: &RegistryState, user: &User) -> Result<(), StoreError> {
        let ids = user.linked().into_iter().chain([user.id]);
        let owners: Vec<String> = ids.map(|id| id.identity().replace(':', ".")).collect();
        let is_theirs = |record: &mut RawRecord| {
            account_in(record).is_some_and(|(owner, _)| owners.iter().any(|own| own == owner))
        };
        let mut summary = SoftDeleted::new(DeletionReason::UserRemoved, &user.name);
        summary.user = Some(user.clone());
        let mut items: Vec<RawRecord> = Vec::new();
        for (server, accounts) in self.accounts()? {
            let count = items.len();
            items.extend(accounts.extract_if(.., is_theirs));
            if let Some(record) = state.servers().get(server.as_str())
                && items.len() > count
            {
                summary.origins.insert(server.clone(), origin_of(record));
            }
        }
        for item in &items {
            item.remove_into(&mut self.batch);
        }
        self.soft_delete(summary, items)
    }

    pub fn soft_delete(&mut self, mut summary: SoftDeleted, items: Vec<RawRecord>) -> Result<(), StoreError> {
        if items.is_empty() && summary.folder.is_none() && summary.user.is_none() {
            return Ok(());
        }
        summary.accounts = items.iter().filter_map(account_in).collect::<BTreeSet<_>>().len();
        self.aside.put(&mut self.batch, &summary, items)?;
        self.taken.push(summary);
        Ok(())
    }

    /// Puts back what was set aside, but replaces no secret. Returns the accounts whose server is gone or has another origin.
    pub fn bring_back(
        &mut self,
        state: &RegistryState,
        summary: &SoftDeleted,
    ) -> Result<Vec<RawRecord>, StoreError> {
        let mut left = Vec::new();
        for item in self.aside.take(&mut self.batch, summary)? {
            let is_set = match account_in(&item) {
                Some((_, server)) => {
                    let origin = state.servers().get(server).map(|record| origin_of(record));
                    if origin.is_none() || origin.as_ref() != summary.origins.get(server) {
                        left.push(item);
                        continue;
                    }
                    let present = self.accounts()?.get(server);
                    present.is_some_and(|present| present.iter().any(|known| known.key == item.key))
                }
                None => match secret_in(&item).and_then(|name| SecretName::new(name).ok()) {
                    Some(name) => self.secret(&name)?.is_some(),
                    None => false,
                },
            };
            if !is_set {
                self.put(item)?;
            }
        }
        for mut other in self.aside.under(summary.reason, &summary.name)? {
            if other.id != summary.id {
                other.reason = DeletionReason::Superseded;
                self.aside.put(&mut self.batch, &other, Vec::new())?;
            }
        }
        Ok(left)
    }
}

pub(crate) fn summary_of(reason: DeletionReason, record: &ServerRecord) -> SoftDeleted {
    let operation = &record.operation;
    let may_have_homes = operation.sandbox.is_some() || operation.has_personal_default;
    let has_folder = may_have_homes || operation.folder.is_some();
    SoftDeleted {
        folder: has_folder.then(|| operation.folder_of(&record.name).to_owned()),
        registered_at: Some(record.created_at),
        has_agent_defaults: operation.has_agent_defaults,
        has_personal_default: operation.has_personal_default,
        origins: BTreeMap::from([(record.name.to_string(), origin_of(record))]),
        ..SoftDeleted::new(reason, record.name.as_str())
    }
}
