//! Replaces the references in a transport by secrets, tokens and documents.

use std::collections::BTreeMap;
use std::sync::Arc;

use secrecy::SecretString;
use troupe_adapters::grpc;
use troupe_adapters::openapi::{OpenApiAccess, TokenSource};
use troupe_protocol::access::SecretTemplate;
use troupe_protocol::error::Code;
use troupe_protocol::server::{GrpcDescriptors, ServerName, Transport};
use troupe_runtime::Deadline;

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
    let templates = match transport {
        Transport::Stdio { env, .. } => env,
        Transport::StreamableHttp { headers, .. }
        | Transport::Sse { headers, .. }
        | Transport::OpenApi { headers, .. }
        | Transport::Grpc { headers, .. } => headers,
    };
    let values = resolve_all(templates, secrets, deadline).await?;
    let mut texts = TextResolver::new(secrets, deadline);
    let endpoint = match transport.clone() {
        Transport::Stdio {
            command, args, cwd, ..
        } => {
            let command = texts.word(command).await?;
            let mut resolved_args = Vec::with_capacity(args.len());
            for arg in args {
                resolved_args.push(texts.word(arg).await?);
            }
            let cwd = match cwd {
                Some(cwd) => Some(texts.word(cwd).await?),
                None => None,
            };
            ResolvedEndpoint::Stdio {
                command,
                args: resolved_args,
                cwd,
                env: values,
                inline_secrets: texts.secrets(),
            }
        }
        Transport::StreamableHttp { url, .. } => {
            let url = texts.url(url).await?;
            ResolvedEndpoint::StreamableHttp {
                bearer: bearer_unless_given(server, &url, &values, bearers, deadline).await?,
                url,
                headers: values,
                inline_secrets: texts.secrets(),
            }
        }
        Transport::Sse { url, .. } => {
            let url = texts.url(url).await?;
            ResolvedEndpoint::Sse {
                bearer: bearer_unless_given(server, &url, &values, bearers, deadline).await?,
                url,
                headers: values,
                inline_secrets: texts.secrets(),
            }
        }
        Transport::OpenApi {
            document,
            base_url,
            security,
            ..
        } => {
            let bearer = bearer_unless_given(server, &base_url, &values, bearers, deadline).await?;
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
            let text = match document.text {
                Some(text) => text,
                None => secrets.document(server, &document.digest).await?,
            };
            ResolvedEndpoint::OpenApi {
                document: text,
                access: Arc::new(access),
                bearer,
            }
        }
        Transport::Grpc { url, descriptors, .. } => {
            let text = match descriptors {
                Some(GrpcDescriptors { text: Some(text), .. }) => Some(text),
                Some(descriptors) => Some(secrets.document(server, &descriptors.digest).await?),
                None => None,
            };
            let access = grpc::GrpcAccess { url, headers: values };
            ResolvedEndpoint::Grpc {
                descriptors: text,
                access: Arc::new(access),
            }
        }
    };
    // After the secrets were read: the connection may have heard of a change later than the vault.
    if !transport.account_values().is_empty() && !secrets.has_accounts_for(server, transport) {
        return Err(SecretFailure {
            code: Code::AccountNeeded,
            reason: "the account was given for another origin".to_owned(),
        });
    }
    Ok(endpoint)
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
