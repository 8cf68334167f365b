//! The vault as the connection of one account sees it.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::BoxStream;
use secrecy::SecretString;
use troupe_protocol::access::TemplatePart;
use troupe_protocol::access::{SecretName, SecretTemplate, TemplateError};
use troupe_protocol::error::Code;
use troupe_protocol::failure::Failure;
use troupe_protocol::server::{ServerName, Transport};
use troupe_runtime::Deadline;

use super::AccountKey;
use troupe_outbound::sources::{SecretChange, SecretFailure, SecretSource};

/// Timeout of the vault for reading the login of an account.
const LOGIN_READ_TIMEOUT: Duration = Duration::from_secs(10);

/// Resolves references to the caller's values, and the login at the server, for one account.
pub(in crate::upstream) struct AccountSecrets {
    pub secrets: Arc<dyn SecretSource>,
    pub account: AccountKey,
    /// Values that are tried in place of the stored ones.
    pub given: Vec<(SecretName, SecretString)>,
}

impl AccountSecrets {
    fn filled(&self, template: &SecretTemplate) -> Result<SecretTemplate, TemplateError> {
        let mut filled = String::new();
        for part in self.account.fill(template)?.parts() {
            let part = match part {
                TemplatePart::Literal(text) => SecretTemplate::literal(&text),
                TemplatePart::Secret(name) => match self.given.iter().find(|(given, _)| *given == name) {
                    Some((_, value)) => SecretTemplate::literal(secrecy::ExposeSecret::expose_secret(value)),
                    None => SecretTemplate::of_secret(&name),
                },
            };
            filled.push_str(part.as_str());
        }
        SecretTemplate::new(filled)
    }
}

impl SecretSource for AccountSecrets {
    fn resolve<'a>(
        &'a self,
        template: &'a SecretTemplate,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<SecretString, SecretFailure>> {
        Box::pin(async move {
            let template = self.filled(template).map_err(|error| invalid(&error))?;
            let resolved = self.secrets.resolve_for_account(&template, deadline).await;
            let is_missing =
                |secret: &SecretName| self.account.owns(secret) && !self.secrets.contains(secret);
            resolved.map_err(|failure| match failure.code {
                Code::SecretNotFound if template.secrets().iter().any(is_missing) => SecretFailure {
                    code: Code::AccountNeeded,
                    reason: "the account is not connected".into(),
                },
                _ => failure,
            })
        })
    }

    fn secret_changes(&self) -> BoxStream<'static, SecretChange> {
        self.secrets.secret_changes()
    }

    fn login<'a>(
        &'a self,
        _server: &'a ServerName,
    ) -> BoxFuture<'a, Result<Option<SecretString>, SecretFailure>> {
        Box::pin(async move {
            let name = self.account.login().map_err(|error| invalid(&error))?;
            if !self.secrets.contains(&name) {
                return Ok(None);
            }
            let template = SecretTemplate::of_secret(&name);
            let deadline = Deadline::within(LOGIN_READ_TIMEOUT);
            self.secrets
                .resolve_for_account(&template, deadline)
                .await
                .map(Some)
        })
    }

    fn store_login<'a>(
        &'a self,
        _server: &'a ServerName,
        login: SecretString,
        in_place_of: Option<SecretString>,
    ) -> BoxFuture<'a, Result<(), SecretFailure>> {
        Box::pin(async move {
            let name = self.account.login().map_err(|error| invalid(&error))?;
            self.secrets.store_for_account(&name, login, in_place_of).await
        })
    }

    fn contains(&self, secret: &SecretName) -> bool {
        self.secrets.contains(secret)
    }

    fn has_accounts_for(&self, server: &ServerName, transport: &Transport) -> bool {
        self.secrets.has_accounts_for(server, transport)
    }

    fn document<'a>(
        &'a self,
        server: &'a ServerName,
        digest: &'a str,
    ) -> BoxFuture<'a, Result<Arc<str>, SecretFailure>> {
        self.secrets.document(server, digest)
    }
}

fn invalid(error: &TemplateError) -> SecretFailure {
    SecretFailure {
        code: Code::InvalidSecretTemplate,
        reason: Failure::quoted(error).into(),
    }
}
