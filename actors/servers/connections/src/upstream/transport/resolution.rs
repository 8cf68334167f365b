//! Replaces the references in a transport by secrets, tokens and documents.

use std::collections::BTreeMap;
use std::sync::Arc;

use secrecy::{ExposeSecret, SecretString};
use troupe_adapters::grpc;
use troupe_adapters::openapi::{OpenApiAccess, TokenSource};
use troupe_protocol::access::SecretTemplate;
use troupe_protocol::error::Code;
use troupe_protocol::server::{GrpcDescriptors, ServerName, Transport};
use troupe_runtime::Deadline;
use troupe_secrets::sensitive::GivenCredentials;

use super::credentials;
use super::endpoint::ResolvedEndpoint;
use troupe_logins::{BearerToken, BearerTokens};
use troupe_outbound::inline_secrets::TextResolver;

use troupe_outbound::sources::{SecretFailure, SecretSource};

/// The transport with all secrets and documents in place of their references.
pub(in crate::upstream) async fn resolve(
    server: &ServerName,
    transport: &Transport,
    secrets: &dyn SecretSource,
    bearers: &BearerTokens,
    deadline: Deadline,
) -> Result<ResolvedEndpoint, SecretFailure> {
    let templates = value_templates(transport);
    let values = resolve_all(templates, secrets, deadline).await?;
    let mut given = GivenCredentials::default();
    credentials::add_values(&mut given, templates, &values);
    let mut texts = TextResolver::new(secrets, deadline);
    let endpoint = match transport.clone() {
        Transport::Stdio {
            command, args, cwd, ..
        } => {
            let command = texts.word(command).await?;
            let resolved_args = resolve_args(args, &mut texts).await?;
            let cwd = match cwd {
                Some(cwd) => Some(texts.word(cwd).await?),
                None => None,
            };
            given.add_arguments(&resolved_args);
            let inline_secrets = inline_secrets(texts, &mut given);
            ResolvedEndpoint::Stdio {
                command,
                args: resolved_args,
                cwd,
                env: values,
                inline_secrets,
                credentials: given.into_secrets(),
            }
        }
        Transport::StreamableHttp { url, .. } => {
            let url = texts.url(url).await?;
            given.add_url(&url);
            let inline_secrets = inline_secrets(texts, &mut given);
            ResolvedEndpoint::StreamableHttp {
                bearer: bearer_unless_given(server, &url, &values, bearers, deadline).await?,
                url,
                headers: values,
                inline_secrets,
                credentials: given.into_secrets(),
            }
        }
        Transport::Sse { url, .. } => {
            let url = texts.url(url).await?;
            given.add_url(&url);
            let inline_secrets = inline_secrets(texts, &mut given);
            ResolvedEndpoint::Sse {
                bearer: bearer_unless_given(server, &url, &values, bearers, deadline).await?,
                url,
                headers: values,
                inline_secrets,
                credentials: given.into_secrets(),
            }
        }
        Transport::OpenApi {
            document,
            base_url,
            security,
            ..
        } => {
            let bearer = bearer_unless_given(server, &base_url, &values, bearers, deadline).await?;
            given.add_url_password(&base_url);
            let access = OpenApiAccess {
                server: Some(server.to_string()),
                bearer: bearer.clone().map(|bearer| bearer as Arc<dyn TokenSource>),
                base_url: Some(base_url),
                operations: document.operations,
                ca_certificate: None,
                document_url: document.url.clone(),
                headers: values,
                security: resolve_all(&security, secrets, deadline).await?,
            };
            for (scheme, value) in &access.security {
                given.add_security_scheme(scheme, value.expose_secret());
            }
            let text = match document.text {
                Some(text) => text,
                None => secrets.document(server, &document.digest).await?,
            };
            ResolvedEndpoint::OpenApi {
                document: text,
                access: Arc::new(access),
                credentials: given.into_secrets(),
                bearer,
            }
        }
        Transport::Grpc { url, descriptors, .. } => {
            let text = descriptor_text(server, descriptors, secrets).await?;
            let access = grpc::GrpcAccess { url, headers: values };
            ResolvedEndpoint::Grpc {
                descriptors: text,
                access: Arc::new(access),
                credentials: given.into_secrets(),
            }
        }
    };
    // After the secrets were read: the connection may have heard of a change later than the vault.
    check_accounts(server, transport, secrets)?;
    Ok(endpoint)
}

async fn resolve_args(args: Vec<String>, texts: &mut TextResolver<'_>) -> Result<Vec<String>, SecretFailure> {
    let mut resolved = Vec::with_capacity(args.len());
    for arg in args {
        resolved.push(texts.word(arg).await?);
    }
    Ok(resolved)
}

async fn descriptor_text(
    server: &ServerName,
    descriptors: Option<GrpcDescriptors>,
    secrets: &dyn SecretSource,
) -> Result<Option<Arc<str>>, SecretFailure> {
    Ok(match descriptors {
        Some(GrpcDescriptors { text: Some(text), .. }) => Some(text),
        Some(descriptors) => Some(secrets.document(server, &descriptors.digest).await?),
        None => None,
    })
}

fn check_accounts(
    server: &ServerName,
    transport: &Transport,
    secrets: &dyn SecretSource,
) -> Result<(), SecretFailure> {
    if !transport.account_values().is_empty() && !secrets.has_accounts_for(server, transport) {
        return Err(SecretFailure {
            code: Code::AccountNeeded,
            reason: "the account was given for another origin".into(),
        });
    }
    Ok(())
}

/// The variables of a command, or the headers of any other server.
fn value_templates(transport: &Transport) -> &BTreeMap<String, SecretTemplate> {
    match transport {
        Transport::Stdio { env, .. } => env,
        Transport::StreamableHttp { headers, .. }
        | Transport::Sse { headers, .. }
        | Transport::OpenApi { headers, .. }
        | Transport::Grpc { headers, .. } => headers,
    }
}

/// The secrets that were put into a URL or a command line. Adds the credentials among them.
fn inline_secrets(texts: TextResolver<'_>, given: &mut GivenCredentials) -> Vec<SecretString> {
    let secrets = texts.secrets();
    for secret in &secrets {
        given.add_inline_secret(secret.expose_secret());
    }
    secrets
}

/// The token of a login, for an entry that sets no credentials itself.
async fn bearer_unless_given(
    server: &ServerName,
    url: &str,
    headers: &BTreeMap<String, SecretString>,
    bearers: &BearerTokens,
    deadline: Deadline,
) -> Result<Option<Arc<BearerToken>>, SecretFailure> {
    let is_given = headers
        .keys()
        .any(|name| name.eq_ignore_ascii_case("authorization"));
    if is_given {
        Ok(None)
    } else {
        bearers.get(server, url, deadline).await
    }
}

async fn resolve_all(
    templates: &BTreeMap<String, SecretTemplate>,
    secrets: &dyn SecretSource,
    deadline: Deadline,
) -> Result<BTreeMap<String, SecretString>, SecretFailure> {
    let mut values = BTreeMap::new();
    for (name, template) in templates {
        values.insert(name.clone(), secrets.resolve(template, deadline).await?);
    }
    Ok(values)
}
