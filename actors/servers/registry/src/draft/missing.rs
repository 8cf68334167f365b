//! Values that an entry needs and does not contain: placeholders in the files of MCP clients, required inputs of manifests.
//!
//! The entry refers to such a value as a secret, which the user sets. The secret's name contains the server's name; until the
//! server has one, the name begins with [`PENDING`].

use troupe_protocol::access::{SecretName, SecretTemplate};
use troupe_protocol::server::{ServerName, Transport};

use super::seal::{own_secret_name, secret_key};
use super::{DraftTransport, DraftValue, DraftValues};
use crate::error::RegistryError;

const PENDING: &str = "${secret:pending/";
/// The kind of values that have an example in the file.
pub(crate) const EXAMPLE: &str = "value";
/// A variable that the entry itself sets.
const OWN_VARIABLE: &str = "own-variable";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MissingValue {
    /// The part of the secret's name after the server's: `env` or `input`.
    kind: &'static str,
    pub name: String,
    /// The value in words, such as `header Authorization`.
    pub label: String,
    /// The purpose or the form of the value.
    pub hint: Option<String>,
}

impl MissingValue {
    pub fn new(kind: &'static str, name: &str, label: impl Into<String>, hint: Option<String>) -> Self {
        Self {
            kind,
            name: input_name(name),
            label: label.into(),
            hint: hint.filter(|hint| !hint.trim().is_empty()),
        }
    }

    /// The description for the user who has to set the value.
    pub fn description(&self) -> String {
        let label = self.label.strip_prefix("the ").unwrap_or(&self.label);
        match &self.hint {
            Some(hint) => format!("{label}: {hint}"),
            None => label.to_owned(),
        }
    }

    /// Whether servers of one file need the same value. Equal examples stand for different values.
    pub fn is_shared(&self) -> bool {
        self.kind != EXAMPLE
    }

    /// Equal for equal placeholders of one file.
    pub fn key(&self) -> String {
        format!("{}/{}", self.kind, self.name)
    }

    /// The reference that stands for the value in a template.
    pub fn reference(&self) -> String {
        format!("{PENDING}{}}}", self.key())
    }

    /// The secret that holds the value for a server.
    pub fn secret(&self, server: &ServerName) -> Result<SecretName, RegistryError> {
        own_secret_name(server, self.kind, &self.name, None)
    }
}

/// The name of an option or variable as the name of a value.
pub(crate) fn input_name(name: &str) -> String {
    secret_key(name.trim_start_matches('-'))
}

/// The reference to a variable that the same entry sets.
pub(crate) fn own_variable(name: &str) -> String {
    format!("{PENDING}{OWN_VARIABLE}/{}}}", secret_key(name))
}

/// A text as a template: every dollar sign stands for itself.
pub(crate) fn escaped(text: &str) -> String {
    text.replace('$', "$$")
}

/// A template as an argument, URL or path, where texts without a reference are taken literally.
pub(crate) fn inline(template: String) -> String {
    let literal = template.replace("$$", "$");
    let refers = SecretTemplate::is_meant_by(&template) || SecretTemplate::is_meant_by(&literal);
    if refers { template } else { literal }
}

/// The missing values of a server with the secrets that are to hold them.
pub(crate) fn named<'a>(
    missing: &'a [MissingValue],
    server: &ServerName,
) -> Result<Vec<(&'a MissingValue, SecretName)>, RegistryError> {
    let secrets = missing.iter();
    secrets
        .map(|value| value.secret(server).map(|secret| (value, secret)))
        .collect()
}

/// Writes the names of these secrets into the transport.
pub(crate) fn name_values(transport: &mut DraftTransport, names: &[(&MissingValue, SecretName)]) {
    let templates = names
        .iter()
        .map(|(missing, name)| (*missing, format!("${{secret:{name}}}")));
    fill_values(transport, &templates.collect::<Vec<_>>());
}

/// Writes these templates into the transport.
pub(crate) fn fill_values(transport: &mut DraftTransport, templates: &[(&MissingValue, String)]) {
    let named = |text: &str| {
        let fill = |text: String, (missing, template): &(&MissingValue, String)| {
            text.replace(&missing.reference(), template)
        };
        templates.iter().fold(text.to_owned(), fill)
    };
    let name_text = |text: &mut String| {
        if text.contains(PENDING) {
            *text = inline(named(text));
        }
    };
    let name_drafts = |values: &mut DraftValues| {
        for value in values.values_mut() {
            if let DraftValue::Keep(template) = value
                && template.as_str().contains(PENDING)
                && let Ok(template) = SecretTemplate::new(named(template.as_str()))
            {
                *value = DraftValue::Keep(template);
            }
        }
    };
    match transport {
        DraftTransport::Stdio {
            command,
            args,
            cwd,
            env,
        } => {
            [command].into_iter().chain(args).chain(cwd).for_each(name_text);
            name_drafts(env);
        }
        DraftTransport::StreamableHttp { url, headers } | DraftTransport::Sse { url, headers } => {
            name_text(url);
            name_drafts(headers);
        }
        DraftTransport::OpenApi { .. } | DraftTransport::Grpc { .. } => {}
    }
}

/// Replaces references to variables of the same entry by what these variables hold.
pub(crate) fn fill_own_variables(transport: &mut Transport) {
    let Transport::Stdio {
        command,
        args,
        cwd,
        env,
    } = transport
    else {
        return;
    };
    let variables: Vec<(String, String)> = env
        .iter()
        .map(|(name, template)| (own_variable(name), template.as_str().to_owned()))
        .collect();
    let filled = |text: &str| {
        variables
            .iter()
            .fold(text.to_owned(), |text, (reference, value)| {
                text.replace(reference, value)
            })
    };
    for text in [command].into_iter().chain(args).chain(cwd) {
        if text.contains(PENDING) {
            *text = inline(filled(text));
        }
    }
    for template in env.values_mut() {
        if template.as_str().contains(PENDING)
            && let Ok(value) = SecretTemplate::new(filled(template.as_str()))
        {
            *template = value;
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn missing_values_become_secrets_of_the_server() {
        let server = ServerName::new("shop").unwrap();
        let key = MissingValue::new("env", "API KEY", "API KEY", None);
        let mut transport = DraftTransport::Stdio {
            command: "x".into(),
            args: vec![format!("--key={}", key.reference()), "$5".into()],
            cwd: None,
            env: DraftValues::from([(
                "KEY".into(),
                DraftValue::Keep(SecretTemplate::new(key.reference()).unwrap()),
            )]),
        };
        name_values(&mut transport, &[(&key, key.secret(&server).unwrap())]);
        let text = format!("{transport:?}");
        assert_eq!(
            text.matches("${secret:server/shop/env/API-KEY}").count(),
            2,
            "{text}"
        );
    }

    #[test]
    fn arguments_take_over_variables_of_their_entry() {
        let mut transport = Transport::Stdio {
            command: "x".into(),
            args: vec![own_variable("KEY"), own_variable("PLAIN")],
            cwd: None,
            env: BTreeMap::from([
                ("KEY".into(), SecretTemplate::new("${secret:a}").unwrap()),
                ("PLAIN".into(), SecretTemplate::literal("$1")),
            ]),
        };
        fill_own_variables(&mut transport);
        let Transport::Stdio { args, .. } = transport else {
            unreachable!()
        };
        assert_eq!(args, ["${secret:a}", "$1"]);
    }

    #[test]
    fn a_literal_never_becomes_a_reference() {
        assert_eq!(inline(escaped("costs $5")), "costs $5");
        let smuggled = inline(escaped("${secret:other}"));
        assert!(SecretTemplate::new(smuggled).unwrap().secrets().is_empty());
    }
}
