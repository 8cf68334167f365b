//! The list of connected models with its settings, and the changes to it. Pure.

use std::collections::BTreeMap;

use troupe_protocol::language_model::{ConnectLanguageModel, LanguageModelPatch};
use troupe_providers::models::{NAME_BYTES_MAX, NotConnected};

use crate::LanguageModelError;
use crate::record::{FIRST_KEY, LanguageModelRecord, ModelSettings, secret_of};

const MODELS_MAX: usize = 100;
const INSTRUCTIONS_BYTES_MAX: usize = 32 * 1024;
const EXTRA_BYTES_MAX: usize = 16 * 1024;
const PRICE_MAX: f64 = 1_000_000.0;
const CONTEXT_TOKENS_MIN: u32 = 1_000;

/// What is stored about language models.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct ModelList {
    /// By the keys of their records. A model keeps its key, because the key names its secret.
    pub records: BTreeMap<String, LanguageModelRecord>,
    pub settings: ModelSettings,
}

impl ModelList {
    /// Keys and records, the default first, then by name.
    pub fn in_order(&self) -> Vec<(&String, &LanguageModelRecord)> {
        let default = self.default_name();
        let mut records: Vec<_> = self.records.iter().collect();
        records.sort_by_key(|&(_, record)| (Some(record.name()) != default, record.name()));
        records
    }

    pub fn default_name(&self) -> Option<&str> {
        let first = self.records.values().next().map(LanguageModelRecord::name);
        self.settings.default.as_deref().or(first)
    }

    fn key_of(&self, name: &str) -> Result<String, NotConnected> {
        let found = self.records.iter().find(|(_, record)| record.name() == name);
        let names = self.records.values().map(LanguageModelRecord::name);
        let key = found.map(|(key, _)| key.clone());
        key.ok_or_else(|| NotConnected::new(name, names))
    }

    /// Adds a model, in place of one with the same name, and in place of the default if `replaces_default`. Returns its key.
    pub fn put(
        &mut self,
        mut record: LanguageModelRecord,
        replaces_default: bool,
    ) -> Result<String, LanguageModelError> {
        let name = record.name().to_owned();
        check_name(&name)?;
        let revisions = self.records.values().map(|record| record.revision);
        record.revision = revisions.max().unwrap_or(0) + 1;
        let mut default = self.default_name().map(str::to_owned);
        if replaces_default
            && let Some(former) = default.replace(name.clone()).filter(|former| *former != name)
        {
            self.records.retain(|_, record| record.name() != former);
            if self.settings.fallback == Some(former) {
                self.settings.fallback = Some(name.clone());
            }
        }
        let further = (2..=MODELS_MAX).map(|number| format!("{FIRST_KEY}-{number}"));
        let keys = std::iter::once(FIRST_KEY.to_owned()).chain(further);
        // The secret that a key names must not belong to another model.
        let is_used = |key: &String| {
            self.records
                .iter()
                .any(|(own, other)| own == key || other.key_secret == Some(secret_of(key)))
        };
        let free = || {
            keys.filter(|key| !is_used(key))
                .min_by_key(|key| record.key_secret != Some(secret_of(key)))
        };
        let key = self.key_of(&name).ok().or_else(free).ok_or_else(|| {
            invalid(format!(
                "the maximum of {MODELS_MAX} language models is reached; remove a model first"
            ))
        })?;
        self.records.insert(key.clone(), record);
        self.set_default(default);
        Ok(key)
    }

    /// Gives a model the headers of a stored model at the same URL, preferably of the same name. Headers follow no model to
    /// another URL.
    pub fn keep_headers(&self, wanted: &mut LanguageModelRecord) -> Result<(), LanguageModelError> {
        let former = self
            .records
            .values()
            .find(|record| record.name() == wanted.name());
        if former.is_some_and(|former| former.url != wanted.url && !former.headers.is_empty()) {
            return Err(invalid(format!(
                "the model `{}` has headers for its former URL; change the URL with `troupe llm add`, and \
                 add --header or --no-headers",
                wanted.name()
            )));
        }
        let mut records = former.into_iter().chain(self.records.values());
        if let Some(record) = records.find(|record| record.url == wanted.url) {
            wanted.headers.clone_from(&record.headers);
        }
        Ok(())
    }

    /// Removes a model. The fallback, or else another model, succeeds the default.
    pub fn remove(&mut self, name: &str) -> Result<(), LanguageModelError> {
        let key = self.key_of(name)?;
        self.settings.fallback.take_if(|fallback| fallback == name);
        let default = self.default_name().filter(|default| *default != name);
        let default = default.or(self.settings.fallback.as_deref()).map(str::to_owned);
        self.records.remove(&key);
        self.set_default(default);
        Ok(())
    }

    /// Removes all models. The instructions stay.
    pub fn clear(&mut self) {
        self.records.clear();
        self.settings.default = None;
        self.settings.fallback = None;
    }

    pub fn change(&mut self, patch: &LanguageModelPatch) -> Result<(), LanguageModelError> {
        if let Some(default) = &patch.default {
            self.key_of(default)?;
            self.set_default(Some(default.clone()));
        }
        if let Some(fallback) = &patch.fallback {
            fallback.as_deref().map(|name| self.key_of(name)).transpose()?;
            self.settings.fallback.clone_from(fallback);
        }
        if let Some(text) = patch.instructions.as_deref().map(str::trim) {
            if text.len() > INSTRUCTIONS_BYTES_MAX {
                return Err(invalid(format!(
                    "`instructions` must be at most {INSTRUCTIONS_BYTES_MAX} bytes long, not {}",
                    text.len()
                )));
            }
            self.settings.instructions = (!text.is_empty()).then(|| text.to_owned());
        }
        Ok(())
    }

    /// The first model needs no setting to be the default.
    fn set_default(&mut self, name: Option<String>) {
        let first = self.records.values().next().map(LanguageModelRecord::name);
        self.settings.default = name.filter(|name| Some(name.as_str()) != first);
    }
}

/// Refuses invalid settings of a model before its trial.
pub(super) fn check(wanted: &ConnectLanguageModel) -> Result<(), LanguageModelError> {
    wanted.name.as_deref().map(check_name).transpose()?;
    let prices = wanted.prices.unwrap_or_default();
    let cached = prices.cached_input.unwrap_or_default();
    for (field, price) in [
        ("input", prices.input),
        ("cached_input", cached),
        ("output", prices.output),
    ] {
        if !(0.0..=PRICE_MAX).contains(&price) {
            return Err(invalid(format!(
                "`prices.{field}` must be from 0 to {PRICE_MAX}, not {price}"
            )));
        }
    }
    if let Some(tokens) = wanted
        .context_override
        .filter(|tokens| *tokens < CONTEXT_TOKENS_MIN)
    {
        return Err(invalid(format!(
            "`context_override` must be at least {CONTEXT_TOKENS_MIN} tokens, not {tokens}"
        )));
    }
    if serde_json::to_vec(&wanted.extra).is_ok_and(|extra| extra.len() > EXTRA_BYTES_MAX) {
        return Err(invalid(format!(
            "`extra` must be at most {EXTRA_BYTES_MAX} bytes of JSON"
        )));
    }
    Ok(())
}

fn check_name(name: &str) -> Result<(), LanguageModelError> {
    // Clients drop a path segment of dots, so such a model could not be removed.
    if name.len() <= NAME_BYTES_MAX
        && name.contains(char::is_alphanumeric)
        && !name.contains(char::is_control)
    {
        return Ok(());
    }
    Err(invalid(format!(
        "`name` must be one line of at most {NAME_BYTES_MAX} bytes with a letter or digit"
    )))
}

fn invalid(detail: String) -> LanguageModelError {
    LanguageModelError::Invalid(detail)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn put(list: &mut ModelList, model: &str, replaces_default: bool) -> String {
        let record = LanguageModelRecord {
            model: model.to_owned(),
            ..LanguageModelRecord::default()
        };
        list.put(record, replaces_default).unwrap()
    }

    fn names(list: &ModelList) -> Vec<&str> {
        let records = list.in_order().into_iter();
        records.map(|(_, record)| record.name()).collect()
    }

    #[test]
    fn a_single_model_is_stored_as_in_release_0_2() {
        let mut list = ModelList::default();
        for model in ["one", "other", "other"] {
            assert_eq!(put(&mut list, model, true), FIRST_KEY);
            assert_eq!(list.settings, ModelSettings::default());
        }
        assert_eq!(
            (names(&list), list.records[FIRST_KEY].revision),
            (vec!["other"], 3)
        );
        assert_ne!(put(&mut list, "second", false), FIRST_KEY);
    }

    #[test]
    fn the_default_changes_only_when_it_is_replaced_chosen_or_removed() {
        let mut list = ModelList::default();
        for model in ["m", "c", "x"] {
            put(&mut list, model, false);
        }
        assert_eq!(names(&list), ["m", "c", "x"]);
        let patch = LanguageModelPatch {
            fallback: Some(Some("x".to_owned())),
            ..LanguageModelPatch::default()
        };
        list.change(&patch).unwrap();
        list.remove("m").unwrap();
        assert_eq!(put(&mut list, "a", false), FIRST_KEY);
        assert_eq!(names(&list), ["x", "a", "c"]);
        put(&mut list, "c", true);
        assert_eq!(names(&list), ["c", "a"]);
        assert_eq!(list.settings.fallback.as_deref(), Some("c"));
        let error = list.change(&patch).unwrap_err().to_string();
        assert!(error.ends_with("connected models: a, c"), "{error}");
    }
}
