//! Turns the values of a draft into templates, and says which secrets are to be sealed for that.
//!
//! A changed value gets a new secret name, so that a comparison of two transports shows the change without showing
//! the secret.

use std::collections::BTreeMap;

use troupe_outbound::caller_name;
use troupe_protocol::access::{SecretName, SecretTemplate};
use troupe_protocol::server::{
    ClearText, GrpcDescriptors, OpenApiDocument, Operation, ServerName, Transport,
};

use super::{DraftTransport, DraftValue, DraftValues};
use crate::error::RegistryError;
use crate::secrets::SecretSealer;

/// A transport that refers to secrets, and the secrets it needs sealed before it may be stored.
#[derive(Debug)]
pub(crate) struct SealedTransport {
    pub transport: Transport,
    pub secrets: Vec<(SecretName, ClearText)>,
}

/// Splits the secrets off a transport. They are named `server/NAME/header/KEY` and `server/NAME/env/KEY`, when a server
/// is changed with its new revision after that (`….2`): so the old value stays until the change is stored, and a
/// comparison of the transports shows that the value has changed.
pub(crate) fn seal(
    server: &ServerName,
    draft: DraftTransport,
    revision: Option<u64>,
) -> Result<SealedTransport, RegistryError> {
    let mut secrets = Vec::new();
    let transport = match draft {
        DraftTransport::Stdio {
            command,
            args,
            cwd,
            env,
        } => {
            let env = seal_values(server, "env", env, revision, &mut secrets)?;
            Transport::Stdio {
                command,
                args,
                cwd,
                env,
            }
        }
        DraftTransport::StreamableHttp { url, headers } => {
            let headers = seal_values(server, "header", headers, revision, &mut secrets)?;
            Transport::StreamableHttp { url, headers }
        }
        DraftTransport::Sse { url, headers } => {
            let headers = seal_values(server, "header", headers, revision, &mut secrets)?;
            Transport::Sse { url, headers }
        }
        DraftTransport::OpenApi {
            document,
            base_url,
            headers,
            security,
        } => {
            let headers = seal_values(server, "header", headers, revision, &mut secrets)?;
            let security = seal_values(server, "scheme", security, revision, &mut secrets)?;
            Transport::OpenApi {
                // The text is kept apart.
                document: OpenApiDocument {
                    text: None,
                    ..document
                },
                base_url,
                headers,
                security,
            }
        }
        DraftTransport::Grpc {
            url,
            headers,
            descriptors,
        } => Transport::Grpc {
            url,
            headers: seal_values(server, "header", headers, revision, &mut secrets)?,
            // The descriptor set is stored separately.
            descriptors: descriptors.map(|descriptors| GrpcDescriptors {
                text: None,
                ..descriptors
            }),
        },
    };
    let words = match &transport {
        Transport::Stdio { args, .. } => args.as_slice(),
        Transport::StreamableHttp { url, .. }
        | Transport::Sse { url, .. }
        | Transport::Grpc { url, .. }
        | Transport::OpenApi { base_url: url, .. } => std::slice::from_ref(url),
    };
    if words.iter().any(|word| caller_name::has_unfilled(word, false)) {
        let is_command = matches!(transport, Transport::Stdio { .. });
        return Err(unfilled_caller(if is_command { "args" } else { "url" }));
    }
    Ok(SealedTransport { transport, secrets })
}

fn unfilled_caller(field: &'static str) -> RegistryError {
    let detail = "has a ${caller:…} that Troupe cannot fill. Only headers can have ${caller:name} and ${caller:groups}; a \
                  deployed server finds its caller in the _meta of each call";
    RegistryError::field(field, detail)
}

fn seal_values(
    server: &ServerName,
    kind: &str,
    values: DraftValues,
    revision: Option<u64>,
    secrets: &mut Vec<(SecretName, ClearText)>,
) -> Result<BTreeMap<String, SecretTemplate>, RegistryError> {
    let mut templates = BTreeMap::new();
    for (key, value) in values {
        let text = match &value {
            DraftValue::Keep(template) => template.as_str(),
            DraftValue::Seal(text) => text.expose(),
        };
        if caller_name::has_unfilled(text, kind == "header") {
            return Err(unfilled_caller(match kind {
                "header" => "headers",
                "env" => "env",
                _ => "openapi.security",
            }));
        }
        let template = match value {
            DraftValue::Keep(template) => template,
            DraftValue::Seal(text) => {
                let name = own_secret_name(server, kind, &key, revision)?;
                let template = SecretTemplate::of_secret(&name);
                secrets.push((name, text));
                template
            }
        };
        templates.insert(key, template);
    }
    Ok(templates)
}

/// The name of a server's own secret. Characters that names of secrets cannot have become hyphens.
pub(crate) fn own_secret_name(
    server: &ServerName,
    kind: &str,
    key: &str,
    revision: Option<u64>,
) -> Result<SecretName, RegistryError> {
    let key = secret_key(key);
    let suffix = revision
        .map(|revision| format!(".{revision}"))
        .unwrap_or_default();
    let name = format!("server/{server}/{kind}/{key}{suffix}");
    SecretName::new(name).map_err(|source| RegistryError::Template {
        field: format!("{kind}.{key}"),
        source,
    })
}

/// A name in the characters that names of secrets may have.
pub(crate) fn secret_key(name: &str) -> String {
    let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    let characters = name.chars().map(|c| if fits(c) { c } else { '-' });
    characters.take(100).collect()
}

/// The secret that holds what a login at a server gave.
///
/// # Errors
/// None with the names that servers can have.
pub fn login_secret(server: &ServerName) -> Result<SecretName, RegistryError> {
    own_secret_name(server, "oauth", "login", None)
}

/// The server that a secret of this name is sealed for.
pub(crate) fn server_of(secret: &SecretName) -> Option<ServerName> {
    let name = secret.as_str().strip_prefix("server/")?.split('/').next()?;
    ServerName::new(name).ok()
}

/// Refuses references to sources outside of Troupe that cannot be used.
pub(crate) fn check_references(
    transport: Option<&Transport>,
    sealer: &dyn SecretSealer,
) -> Result<(), RegistryError> {
    let secrets = transport.into_iter().flat_map(Transport::secrets);
    let mut outside = secrets.filter(|name| name.source_reference().is_some());
    outside.try_for_each(|name| sealer.check_reference(&name))
}

/// The server's own secrets among those that it refers to, or needs to undo an upgrade.
pub(crate) fn own_secrets(server: &ServerName, operation: &Operation) -> Vec<SecretName> {
    let former = operation.last_upgrade.as_ref();
    let former = former.and_then(|last| last.former_command.as_ref());
    let versions = operation
        .origin
        .iter()
        .flat_map(|origin| origin.previous.iter().chain([&origin.installed]));
    let values =
        versions.flat_map(|version| version.values.values().chain(version.added_args.iter().flatten()));
    let of_inputs = values
        .chain(former.into_iter().flat_map(|former| &former.args))
        .filter_map(|value| SecretTemplate::new(value.as_str()).ok())
        .flat_map(|value| value.secrets());
    let prefix = format!("server/{server}/");
    let mut names: Vec<SecretName> = Vec::new();
    for name in operation
        .transport
        .iter()
        .flat_map(Transport::secrets)
        .chain(of_inputs)
    {
        if name.as_str().starts_with(&prefix) && !names.contains(&name) {
            names.push(name);
        }
    }
    names
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn literals_are_split_off_and_templates_are_kept() {
        let name = ServerName::new("github").unwrap();
        let headers = BTreeMap::from([
            (
                "Authorization".to_owned(),
                DraftValue::Seal("Bearer planted".into()),
            ),
            (
                "X!Key".to_owned(),
                DraftValue::Keep(SecretTemplate::new("${secret:shared}").unwrap()),
            ),
        ]);
        let sealing = seal(
            &name,
            DraftTransport::StreamableHttp {
                url: "https://h/".into(),
                headers,
            },
            None,
        )
        .unwrap();
        let stored = serde_json::to_string(&sealing.transport).unwrap();
        assert!(!stored.contains("planted"), "{stored}");
        assert!(
            stored.contains("${secret:server/github/header/Authorization}"),
            "{stored}"
        );
        assert!(stored.contains("${secret:shared}"), "{stored}");
        assert_eq!(sealing.secrets.len(), 1);
        assert_eq!(sealing.secrets[0].1.expose(), "Bearer planted");
        assert!(!format!("{sealing:?}").contains("planted"));
        let own = own_secrets(
            &name,
            &Operation {
                transport: Some(sealing.transport.clone()),
                ..Operation::default()
            },
        );
        assert_eq!(
            own.iter().map(SecretName::as_str).collect::<Vec<_>>(),
            ["server/github/header/Authorization"]
        );
    }
}
