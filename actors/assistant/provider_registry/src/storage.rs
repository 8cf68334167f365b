//! Reads and writes the list of models, together with their API keys.

use secrecy::SecretString;
use troupe_protocol::access::{SecretName, SecretTemplate};
use troupe_providers::sign_in::SECRET_USER;
use troupe_runtime::Deadline;
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{RecordBatch, StoreError, retry_on_conflict};

use crate::list::ModelList;
use crate::record::{LanguageModelRecord, SETTINGS_KEY, secret_of, settings_tree, tree};
use crate::{LanguageModelError, LanguageModelHandle};

/// The API key of the model under a key.
pub(super) type NewKey = (String, SecretString);

impl LanguageModelHandle {
    pub(super) fn list(&self) -> Result<ModelList, StoreError> {
        Ok(self.guarded_list()?.0)
    }

    /// The key of the model with this name, and its record.
    pub fn stored_model(&self, name: &str) -> Option<(String, serde_json::Value)> {
        let mut records = self.list().ok()?.records.into_iter();
        let (key, record) = records.find(|(_, record)| record.name() == name)?;
        Some((key, serde_json::json!(record)))
    }

    /// The list, and a batch that is written only while the list is unchanged.
    fn guarded_list(&self) -> Result<(ModelList, RecordBatch), StoreError> {
        let models = tree(&self.parts.store);
        let settings = settings_tree(&self.parts.store);
        let mut list = ModelList::default();
        let mut batch = RecordBatch::default();
        for found in models.scan_versioned("") {
            let (key, record) = found?;
            models.guard_into(&mut batch, &key, Some(record.version));
            list.records.insert(key, record.value);
        }
        let stored = settings.get_versioned(SETTINGS_KEY)?;
        let version = stored.as_ref().map(|stored| stored.version);
        settings.guard_into(&mut batch, SETTINGS_KEY, version);
        list.settings = stored.map(|stored| stored.value).unwrap_or_default();
        Ok((list, batch))
    }

    /// Changes the list for all nodes. Models that are gone or no longer use their stored key lose their secrets.
    pub(super) async fn write(
        &self,
        change: impl Fn(&mut ModelList) -> Result<Option<NewKey>, LanguageModelError> + Send + Sync,
    ) -> Result<(), LanguageModelError> {
        let store = &self.parts.store;
        retry_on_conflict!({
            let (before, mut batch) = self.guarded_list()?;
            let mut after = before.clone();
            let new_key = change(&mut after)?;
            if after == before {
                return Ok(());
            }
            self.changes_into(&mut batch, &before, &after)?;
            if let Some((key, api_key)) = new_key {
                let name = SecretName::new(secret_of(&key))?;
                batch.append(self.parts.vault.seal(name, api_key).await?);
            }
            store.write_records(batch, Deadline::within(WRITE_TIMEOUT)).await
        })?;
        Ok(())
    }

    pub(super) fn changes_into(
        &self,
        batch: &mut RecordBatch,
        before: &ModelList,
        after: &ModelList,
    ) -> Result<(), LanguageModelError> {
        let models = tree(&self.parts.store);
        for (key, former) in &before.records {
            let record = after.records.get(key);
            if record.is_none() {
                models.remove_into(batch, key);
            }
            let mut remaining = after.records.iter();
            let is_used = remaining.any(|(own, other)| other.has_key && other.secret(own) == secret_of(key));
            if former.has_key && record != Some(former) && !is_used {
                batch.append(self.parts.vault.forget(&SecretName::new(secret_of(key))?));
            }
        }
        for (key, record) in &after.records {
            let former = before.records.get(key);
            if former.is_none() {
                models.guard_into(batch, key, None);
            }
            if former != Some(record) {
                models.put_into(batch, key, record)?;
            }
        }
        if after.settings != before.settings {
            settings_tree(&self.parts.store).put_into(batch, SETTINGS_KEY, &after.settings)?;
        }
        Ok(())
    }

    /// The API key of the model that is stored under this key.
    pub(super) async fn api_key(
        &self,
        key: &str,
        record: &LanguageModelRecord,
    ) -> Result<SecretString, LanguageModelError> {
        let template = SecretTemplate::new(format!("${{secret:{}}}", record.secret(key)))?;
        let deadline = Deadline::within(WRITE_TIMEOUT);
        let api_key = self
            .parts
            .vault
            .resolve_for(&template, SECRET_USER, deadline)
            .await?;
        if tree(&self.parts.store).get(key)?.as_ref() == Some(record) {
            Ok(api_key)
        } else {
            // The secret may belong to another endpoint by now.
            Err(LanguageModelError::Replaced)
        }
    }
}
