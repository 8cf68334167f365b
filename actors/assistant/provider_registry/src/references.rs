//! The key and the headers of a model as references to secrets.

use std::collections::{BTreeMap, BTreeSet};

use reqwest::header::HeaderName;
use troupe_protocol::access::{ClearText, SecretName, SecretTemplate};
use troupe_providers::sign_in::SignIn;
use troupe_store::Store;

use crate::record::{LanguageModelRecord, is_stored_key, tree};
use crate::{LanguageModelError, LanguageModelHandle};

const HEADERS_MAX: usize = 32;

/// The secrets to which models refer.
pub fn secrets_in_use(store: &Store) -> BTreeSet<SecretName> {
    let models = tree(store);
    let mut names = BTreeSet::new();
    for (_, record) in models.scan_versioned("").flatten() {
        names.extend(record.value.key_reference());
        names.extend(record.value.headers.values().flat_map(SecretTemplate::secrets));
    }
    names
}

impl LanguageModelHandle {
    /// The name of each model, with each secret that it uses or that would hold its key.
    pub fn secrets(&self) -> Vec<(String, SecretName)> {
        let mut all = Vec::new();
        for (key, record) in tree(&self.parts.store).scan_prefix("").flatten() {
            let of_headers = record.headers.values().flat_map(SecretTemplate::secrets);
            let secrets = of_headers.chain(SecretName::new(record.secret(&key)));
            all.extend(secrets.map(|secret| (record.name().to_owned(), secret)));
        }
        all
    }

    /// Nothing for a model without references.
    pub(super) fn sign_in(&self, record: &LanguageModelRecord) -> Option<SignIn> {
        let key = record
            .key_reference()
            .map(|name| SecretTemplate::of_secret(&name));
        (key.is_some() || !record.headers.is_empty()).then(|| SignIn {
            vault: self.parts.vault.clone(),
            key,
            headers: record.headers.clone(),
        })
    }
}

/// Headers as they are stored. Records and exported setups are not encrypted, so each value must refer to a secret.
pub(super) fn checked_headers(
    headers: &BTreeMap<String, ClearText>,
) -> Result<BTreeMap<String, SecretTemplate>, LanguageModelError> {
    let invalid = |detail: String| Err(LanguageModelError::Invalid(detail));
    if headers.len() > HEADERS_MAX {
        return invalid(format!("`headers` must have at most {HEADERS_MAX} entries"));
    }
    let mut checked = BTreeMap::new();
    for (name, value) in headers {
        if HeaderName::from_bytes(name.as_bytes()).is_err() {
            return invalid(format!("{name:?} in `headers` is not a valid header name"));
        }
        let template = SecretTemplate::new(value.expose())?;
        if template.secrets().is_empty() {
            return invalid(format!(
                "the header {name} must refer to a secret, as in \"Bearer ${{secret:NAME}}\"; store it with \
                 `troupe secret set NAME`"
            ));
        }
        for secret in template.secrets() {
            check_reference("headers", &secret)?;
        }
        checked.insert(name.clone(), template);
    }
    Ok(checked)
}

pub(super) fn check_reference(field: &'static str, secret: &SecretName) -> Result<(), LanguageModelError> {
    if secret.account_value().is_some() || is_stored_key(secret.as_str()) {
        return Err(LanguageModelError::Invalid(format!(
            "`{field}` cannot refer to `{secret}`, which belongs to an account or a model; choose another secret"
        )));
    }
    Ok(())
}
