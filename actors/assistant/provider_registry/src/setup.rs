//! Language models as a setup has them. They are stored without a trial, so that a setup applies while an endpoint is down.

use troupe_protocol::access::SecretName;
use troupe_protocol::language_model::{ConnectLanguageModel, LanguageModelPatch};
use troupe_protocol::setup::{AssistantSetup, ModelSetup, Setup};
use troupe_store::RecordBatch;

use crate::list::{self, ModelList};
use crate::record::LanguageModelRecord;
use crate::references::checked_headers;
use crate::{LanguageModelError, LanguageModelHandle, servers};

pub struct ModelsDraft {
    handle: LanguageModelHandle,
    before: ModelList,
    list: ModelList,
}

impl ModelsDraft {
    pub fn read(handle: &LanguageModelHandle) -> Result<Self, LanguageModelError> {
        let list = handle.list()?;
        Ok(Self {
            handle: handle.clone(),
            before: list.clone(),
            list,
        })
    }

    /// Sets `assistant` and `language_models`.
    pub fn export_into(&self, setup: &mut Setup) {
        setup.assistant = Some(AssistantSetup {
            default_model: self.list.default_name().map(str::to_owned),
            fallback_model: self.list.settings.fallback.clone(),
            instructions: self.list.settings.instructions.clone(),
        });
        let records = self.list.records.iter();
        setup.language_models = records
            .map(|(key, record)| (record.name().to_owned(), setup_of(key, record)))
            .collect();
    }

    pub fn put(&mut self, name: &str, wanted: &ModelSetup) -> Result<(), LanguageModelError> {
        list::check(&ConnectLanguageModel {
            url: wanted.url.clone(),
            model: None,
            name: Some(name.to_owned()),
            api_key: None,
            api_key_secret: None,
            headers: None,
            api: wanted.api,
            extra: Some(wanted.extra.clone()),
            prices: wanted.prices,
            context_override: wanted.context_override,
        })?;
        let model = wanted.model.clone().unwrap_or_else(|| name.to_owned());
        let record = LanguageModelRecord {
            url: servers::base_url(&wanted.url)?.into(),
            name: (model != name).then(|| name.to_owned()),
            model,
            has_key: wanted.api_key_secret.is_some(),
            key_secret: wanted.api_key_secret.as_ref().map(ToString::to_string),
            headers: checked_headers(&wanted.headers)?,
            api: wanted.api,
            extra: wanted.extra.clone(),
            prices: wanted.prices,
            context_override: wanted.context_override,
            ..LanguageModelRecord::default()
        };
        let is_same = |(key, known): (&String, &LanguageModelRecord)| {
            known.name() == name && setup_of(key, known) == setup_of(key, &record)
        };
        if !self.list.records.iter().any(is_same) {
            self.list.put(record, false)?;
        }
        Ok(())
    }

    pub fn remove(&mut self, name: &str) -> Result<(), LanguageModelError> {
        self.list.remove(name)
    }

    pub fn put_settings(&mut self, wanted: &AssistantSetup) -> Result<(), LanguageModelError> {
        self.list.change(&LanguageModelPatch {
            default: wanted.default_model.clone(),
            fallback: Some(wanted.fallback_model.clone()),
            instructions: Some(wanted.instructions.clone().unwrap_or_default()),
        })
    }

    pub fn changes_into(&self, batch: &mut RecordBatch) -> Result<(), LanguageModelError> {
        self.handle.changes_into(batch, &self.before, &self.list)
    }

    /// Lets this node use the stored models.
    pub async fn refresh(&self) {
        self.handle.use_stored(None).await;
    }
}

fn setup_of(key: &str, record: &LanguageModelRecord) -> ModelSetup {
    ModelSetup {
        url: record.url.clone(),
        model: record.name.as_ref().map(|_| record.model.clone()),
        api_key_secret: if record.has_key {
            SecretName::new(record.secret(key)).ok()
        } else {
            None
        },
        headers: record
            .headers
            .iter()
            .map(|(name, value)| (name.clone(), value.as_str().into()))
            .collect(),
        api: record.api,
        extra: record.extra.clone(),
        prices: record.prices,
        context_override: record.context_override,
    }
}
