//! `[console]`: the history of calls, and events.

use serde::{Deserialize, Serialize};
use troupe_monitoring::events::Webhook;
use troupe_monitoring::history::ErrorMessages;

use crate::{ConfigError, HttpUrl};

/// `[console]`
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ConsoleConfig {
    /// The lowest role that sees the error messages of servers: operator, admin, or none to keep no messages.
    pub error_messages: ErrorMessages,
    /// Where events are sent.
    pub webhook_url: HttpUrl,
    /// Name of the secret that signs these requests.
    pub webhook_secret: String,
}

impl ConsoleConfig {
    /// The webhook, if there is one.
    ///
    /// # Errors
    /// When the name of its secret is invalid.
    pub fn webhook(&self) -> Result<Option<Webhook>, ConfigError> {
        webhook("console", &self.webhook_url, &self.webhook_secret)
    }
}

/// The webhook in a section of the settings.
pub(crate) fn webhook(section: &str, url: &HttpUrl, secret: &str) -> Result<Option<Webhook>, ConfigError> {
    let secret = (!secret.is_empty()).then(|| secret.parse());
    let wrong = format!("{section}.webhook_secret must be the name of a secret; see `troupe secret list`");
    let secret = secret.transpose().map_err(|_| ConfigError::Conflict(wrong))?;
    Ok(url.get().map(|url| Webhook { url, secret }))
}
