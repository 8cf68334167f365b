//! A key and further headers that refer to secrets. They are read for each request, because they may expire; the sources of the
//! secrets cache them.

use std::collections::BTreeMap;

use reqwest::header::HeaderValue;
use secrecy::{ExposeSecret, SecretString};
use tokio::time::Instant;
use troupe_protocol::access::SecretTemplate;
use troupe_runtime::Deadline;
use troupe_secrets::vault::VaultHandle;

use super::error::EndpointError;

/// Shown as the user of the secrets.
pub const SECRET_USER: &str = "language-model";

/// Where the credentials of a model come from.
#[derive(Clone)]
pub struct SignIn {
    pub vault: VaultHandle,
    pub key: Option<SecretTemplate>,
    pub headers: BTreeMap<String, SecretTemplate>,
}

/// The values of a [`SignIn`] for one request.
#[derive(Clone)]
pub struct Credentials {
    pub(super) key: Option<SecretString>,
    /// The names are in lower case.
    pub(super) headers: BTreeMap<String, SecretString>,
    read_at: Instant,
}

impl SignIn {
    /// The current values.
    ///
    /// # Errors
    /// When a secret cannot be read, or cannot be sent in a header.
    pub async fn read(&self, deadline: Deadline) -> Result<Credentials, EndpointError> {
        let key = match &self.key {
            Some(template) => Some(self.value_of(template, deadline).await?),
            None => None,
        };
        let mut headers = BTreeMap::new();
        for (name, template) in &self.headers {
            let value = self.value_of(template, deadline).await?;
            headers.insert(name.to_ascii_lowercase(), value);
        }
        let read_at = Instant::now();
        Ok(Credentials {
            key,
            headers,
            read_at,
        })
    }

    async fn value_of(
        &self,
        template: &SecretTemplate,
        deadline: Deadline,
    ) -> Result<SecretString, EndpointError> {
        let value = self.vault.resolve_for(template, SECRET_USER, deadline).await;
        let value = value.map_err(|error| EndpointError::SignIn(error.to_string()))?;
        if HeaderValue::from_str(value.expose_secret()).is_err() {
            let reason = "the secret of the key or of a header is not a single line of text";
            return Err(EndpointError::SignIn(reason.to_owned()));
        }
        Ok(value)
    }

    /// Discards values that the endpoint has refused with this status. Returns whether their sources may have newer ones.
    pub(super) fn renew(&self, refused: &Credentials, status: u16) -> bool {
        // Bedrock refuses an expired key with 403.
        if !matches!(status, 401 | 403) {
            return false;
        }
        let templates = self.key.iter().chain(self.headers.values());
        let mut names: Vec<_> = templates.flat_map(SecretTemplate::secrets).collect();
        names.retain(|name| name.source_reference().is_some());
        for name in &names {
            self.vault.sources().refused(name, refused.read_at);
        }
        !names.is_empty()
    }
}

impl Credentials {
    /// The error without these values. An endpoint may repeat a token without the `Bearer` before it.
    pub(super) fn hidden_in(&self, error: EndpointError) -> EndpointError {
        let values = self.key.iter().chain(self.headers.values());
        let words = values.flat_map(|value| value.expose_secret().split(' '));
        words.fold(error, EndpointError::without_key)
    }
}
