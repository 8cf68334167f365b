//! Secrets in URLs and command lines: `https://mcp.example.com/mcp?key=${secret:NAME}`, `--token=${secret:NAME}`.
//!
//! Texts without a reference stay as they are, dollar signs included.

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use secrecy::{ExposeSecret, SecretString};
use troupe_protocol::access::{SecretTemplate, TemplatePart};
use troupe_protocol::error::Code;
use troupe_protocol::failure::Failure;

use crate::sources::{SecretFailure, SecretSource};
use troupe_runtime::Deadline;

/// Characters that would end a path or a query, or have another meaning there. `%` stays: a value may be encoded
/// already.
const IN_PATH: &AsciiSet = &CONTROLS
    .add(b' ')
    .add(b'"')
    .add(b'#')
    .add(b'<')
    .add(b'>')
    .add(b'?');
const IN_QUERY: &AsciiSet = &CONTROLS
    .add(b' ')
    .add(b'"')
    .add(b'#')
    .add(b'&')
    .add(b'+')
    .add(b'<')
    .add(b'>');

/// Inserts secrets into texts and collects them, so that the server's log can hide them.
pub struct TextResolver<'a> {
    source: &'a dyn SecretSource,
    deadline: Deadline,
    secrets: Vec<SecretString>,
}

impl<'a> TextResolver<'a> {
    pub fn new(source: &'a dyn SecretSource, deadline: Deadline) -> Self {
        Self {
            source,
            deadline,
            secrets: Vec::new(),
        }
    }

    /// The inserted secrets, in the form in which the texts contain them.
    pub fn secrets(self) -> Vec<SecretString> {
        self.secrets
    }

    /// Resolves a part of a command line.
    pub async fn word(&mut self, text: String) -> Result<String, SecretFailure> {
        self.resolve(text, |_, secret| secret.to_owned()).await
    }

    /// Resolves a URL. A secret within the path or the query is percent-encoded where needed.
    pub async fn url(&mut self, text: String) -> Result<String, SecretFailure> {
        self.resolve(text, |before, secret| {
            let has_path = before
                .split_once("://")
                .is_some_and(|(_, rest)| rest.contains('/'));
            match (before.contains('?'), has_path) {
                (true, _) => utf8_percent_encode(secret, IN_QUERY).to_string(),
                (false, true) => utf8_percent_encode(secret, IN_PATH).to_string(),
                // A host, or the beginning of the URL.
                (false, false) => secret.to_owned(),
            }
        })
        .await
    }

    async fn resolve(
        &mut self,
        text: String,
        written: impl Fn(&str, &str) -> String,
    ) -> Result<String, SecretFailure> {
        if !SecretTemplate::is_meant_by(&text) {
            return Ok(text);
        }
        let template = SecretTemplate::new(text).map_err(|error| SecretFailure {
            code: Code::InvalidSecretTemplate,
            reason: Failure::quoted(error).into(),
        })?;
        let mut resolved = String::new();
        for part in template.parts() {
            match part {
                TemplatePart::Literal(text) => resolved.push_str(&text),
                TemplatePart::Secret(name) => {
                    let template = SecretTemplate::of_secret(&name);
                    let secret = self.source.resolve(&template, self.deadline).await?;
                    let text = written(&resolved, secret.expose_secret());
                    resolved.push_str(&text);
                    if text != secret.expose_secret() {
                        self.secrets.push(text.into());
                    }
                    self.secrets.push(secret);
                }
            }
        }
        Ok(resolved)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::time::Duration;

    use futures::future::BoxFuture;
    use troupe_protocol::server::{ServerName, Transport};

    use super::*;

    /// Each secret's value is `a+b/c&d`, but that of `host`.
    struct Secrets;

    impl SecretSource for Secrets {
        fn has_accounts_for(&self, _: &ServerName, _: &Transport) -> bool {
            false
        }

        fn resolve<'a>(
            &'a self,
            template: &'a SecretTemplate,
            _: Deadline,
        ) -> BoxFuture<'a, Result<SecretString, SecretFailure>> {
            let value = match template.as_str() {
                "${secret:host}" => "https://h.example",
                _ => "a+b/c&d",
            };
            Box::pin(std::future::ready(Ok(value.into())))
        }
    }

    #[tokio::test]
    async fn secrets_are_put_into_urls_and_arguments() {
        let mut texts = TextResolver::new(&Secrets, Deadline::within(Duration::from_secs(5)));
        let url = |text: &str| text.to_owned();
        assert_eq!(
            texts
                .url(url("https://h/mcp?k=${secret:key}&x=$5"))
                .await
                .unwrap(),
            "https://h/mcp?k=a%2Bb/c%26d&x=$5"
        );
        assert_eq!(
            texts.url(url("${secret:host}/mcp")).await.unwrap(),
            "https://h.example/mcp"
        );
        assert_eq!(
            texts.word(url("--key=${secret:key}")).await.unwrap(),
            "--key=a+b/c&d"
        );
        assert_eq!(
            texts.word(url("costs $$5 ${HOME}")).await.unwrap(),
            "costs $$5 ${HOME}"
        );
        assert!(texts.word(url("${secret:a b}")).await.is_err());
        let secrets = texts.secrets();
        assert!(
            secrets
                .iter()
                .any(|secret| secret.expose_secret() == "a%2Bb/c%26d")
        );
    }
}
