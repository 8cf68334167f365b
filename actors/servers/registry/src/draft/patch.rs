//! A change of a registered server.

use std::collections::BTreeMap;

use troupe_adapters::openapi::is_missing_credential_note;
use troupe_protocol::access::SecretTemplate;
use troupe_protocol::server::{
    GrpcSource, OpenApiDocument, OpenApiSource, ServerName, ServerPatch, Transport, TransportKind,
};

use super::{
    DraftTransport, DraftValue, DraftValues, NEEDS_COMMAND, NEEDS_URL, NO_BASE_URL, NO_DOCUMENT, NO_GRPC_URL,
    NOT_BOTH, descriptors_of, document_of, merge_values, note_missing_credentials,
};
use crate::error::RegistryError;

impl DraftTransport {
    fn kept(transport: &Transport) -> Self {
        let kept = |values: &BTreeMap<String, SecretTemplate>| {
            values
                .iter()
                .map(|(key, template)| (key.clone(), DraftValue::Keep(template.clone())))
                .collect()
        };
        match transport {
            Transport::Stdio {
                command,
                args,
                cwd,
                env,
            } => Self::Stdio {
                command: command.clone(),
                args: args.clone(),
                cwd: cwd.clone(),
                env: kept(env),
            },
            Transport::StreamableHttp { url, headers } => Self::StreamableHttp {
                url: url.clone(),
                headers: kept(headers),
            },
            Transport::Sse { url, headers } => Self::Sse {
                url: url.clone(),
                headers: kept(headers),
            },
            Transport::OpenApi {
                document,
                base_url,
                headers,
                security,
            } => Self::OpenApi {
                document: document.clone(),
                base_url: base_url.clone(),
                headers: kept(headers),
                security: kept(security),
            },
            Transport::Grpc {
                url,
                headers,
                descriptors,
            } => Self::Grpc {
                url: url.clone(),
                headers: kept(headers),
                descriptors: descriptors.clone(),
            },
        }
    }
}

impl DraftTransport {
    /// The same URL and headers with another transport.
    fn spoken_as(self, kind: TransportKind) -> Result<Self, RegistryError> {
        match (kind, self) {
            (
                TransportKind::StreamableHttp,
                Self::StreamableHttp { url, headers } | Self::Sse { url, headers },
            ) => Ok(Self::StreamableHttp { url, headers }),
            (TransportKind::Sse, Self::StreamableHttp { url, headers } | Self::Sse { url, headers }) => {
                Ok(Self::Sse { url, headers })
            }
            _ => {
                let detail = "can be set only for a server with a URL; allowed: `streamable-http`, `sse`";
                Err(RegistryError::field("transport", detail))
            }
        }
    }
}

/// The transport after a patch; nothing when the patch does not touch it.
pub(crate) fn patched_transport(
    server: &ServerName,
    current: Option<&Transport>,
    patch: &ServerPatch,
) -> Result<Option<DraftTransport>, RegistryError> {
    let touches_command = patch.args.is_some() || patch.cwd.is_some() || !patch.env.is_empty();
    let touches_url = !patch.headers.is_empty();
    let current = current.map(DraftTransport::kept);
    if let Some(source) = &patch.openapi {
        return patched_openapi(server, current, source, patch).map(Some);
    }
    if let Some(source) = &patch.grpc {
        return patched_grpc(current, source, patch).map(Some);
    }
    let mut transport = match (&patch.url, &patch.command, current) {
        (Some(_), Some(_), _) => {
            return Err(RegistryError::field("url", NOT_BOTH));
        }
        (Some(url), None, Some(DraftTransport::StreamableHttp { headers, .. })) => {
            DraftTransport::StreamableHttp {
                url: url.clone(),
                headers,
            }
        }
        (Some(url), None, Some(DraftTransport::Sse { headers, .. })) => DraftTransport::Sse {
            url: url.clone(),
            headers,
        },
        (Some(url), None, _) => DraftTransport::StreamableHttp {
            url: url.clone(),
            headers: DraftValues::new(),
        },
        (None, Some(command), Some(DraftTransport::Stdio { args, cwd, env, .. })) => DraftTransport::Stdio {
            command: command.clone(),
            args,
            cwd,
            env,
        },
        (None, Some(command), _) => DraftTransport::Stdio {
            command: command.clone(),
            args: Vec::new(),
            cwd: None,
            env: DraftValues::new(),
        },
        (None, None, _) if !touches_command && !touches_url && patch.transport.is_none() => return Ok(None),
        (None, None, Some(current)) => current,
        (None, None, None) => return Err(RegistryError::field("url", "is missing; set `url` or `command`")),
    };
    if let Some(kind) = patch.transport {
        transport = transport.spoken_as(kind)?;
    }
    match &mut transport {
        DraftTransport::Stdio { args, cwd, env, .. } => {
            if touches_url {
                return Err(RegistryError::field("headers", NEEDS_URL));
            }
            if let Some(new_args) = &patch.args {
                args.clone_from(new_args);
            }
            if let Some(new_cwd) = &patch.cwd {
                *cwd = Some(new_cwd.clone()).filter(|cwd| !cwd.is_empty());
            }
            merge_values("env", env, &patch.env)?;
        }
        DraftTransport::StreamableHttp { headers, .. }
        | DraftTransport::Sse { headers, .. }
        | DraftTransport::OpenApi { headers, .. }
        | DraftTransport::Grpc { headers, .. } => {
            if touches_command {
                let field = match (&patch.args, &patch.cwd) {
                    (Some(_), _) => "args",
                    (None, Some(_)) => "cwd",
                    (None, None) => "env",
                };
                return Err(RegistryError::field(field, NEEDS_COMMAND));
            }
            merge_values("headers", headers, &patch.headers)?;
        }
    }
    if let DraftTransport::OpenApi { document, .. } = &mut transport {
        forget_credential_notes(document, None, patch);
    }
    transport.check()?;
    Ok(Some(transport))
}

/// Removes notes about credentials that a patch sets. New headers may contain any of them.
fn forget_credential_notes(
    document: &mut OpenApiDocument,
    source: Option<&OpenApiSource>,
    patch: &ServerPatch,
) {
    let has_headers = patch.headers.values().any(Option::is_some);
    let set = source.into_iter().flat_map(|source| &source.security);
    let set: Vec<&str> = set
        .filter(|(_, value)| value.is_some())
        .map(|(scheme, _)| scheme.as_str())
        .collect();
    document.notes.retain(|note| {
        let is_of_set = |scheme: &&str| is_missing_credential_note(note, Some(scheme));
        !(set.iter().any(is_of_set) || has_headers && is_missing_credential_note(note, None))
    });
}

/// A server's document, address or credentials after a patch of them; a server of another kind becomes one of a document.
fn patched_openapi(
    server: &ServerName,
    current: Option<DraftTransport>,
    source: &OpenApiSource,
    patch: &ServerPatch,
) -> Result<DraftTransport, RegistryError> {
    if patch.url.is_some() || patch.command.is_some() {
        let detail = "cannot be combined with `url` or `command`";
        return Err(RegistryError::field("openapi", detail));
    }
    let given = document_of(source)?;
    let is_new = given.is_some();
    let (mut document, base_url, mut headers, mut security) = match current {
        Some(DraftTransport::OpenApi {
            document,
            base_url,
            headers,
            security,
        }) => {
            let base_url = source.base_url.clone().unwrap_or(base_url);
            (given.unwrap_or(document), base_url, headers, security)
        }
        _ => {
            let base_url = source.base_url.clone();
            (
                given.ok_or_else(|| RegistryError::field("openapi.document", NO_DOCUMENT))?,
                base_url.ok_or_else(|| RegistryError::field("openapi.base_url", NO_BASE_URL))?,
                DraftValues::new(),
                DraftValues::new(),
            )
        }
    };
    merge_values("headers", &mut headers, &patch.headers)?;
    merge_values("openapi.security", &mut security, &source.security)?;
    if is_new && headers.is_empty() {
        let is_missing = |scheme: &&String| !security.contains_key(*scheme);
        let missing: Vec<String> = source
            .missing_credentials
            .iter()
            .filter(is_missing)
            .cloned()
            .collect();
        note_missing_credentials(&mut document, server.as_str(), &missing);
    }
    forget_credential_notes(&mut document, Some(source), patch);
    let transport = DraftTransport::OpenApi {
        document,
        base_url,
        headers,
        security,
    };
    transport.check()?;
    Ok(transport)
}

/// The URL, metadata or descriptors of a gRPC service after a patch; a server of another kind becomes a gRPC service.
fn patched_grpc(
    current: Option<DraftTransport>,
    source: &GrpcSource,
    patch: &ServerPatch,
) -> Result<DraftTransport, RegistryError> {
    if patch.url.is_some() || patch.command.is_some() || patch.openapi.is_some() {
        let detail = "cannot be combined with `url`, `command` or `openapi`";
        return Err(RegistryError::field("grpc", detail));
    }
    let (url, mut headers, mut descriptors) = match current {
        Some(DraftTransport::Grpc {
            url,
            headers,
            descriptors,
        }) => (Some(url), headers, descriptors),
        _ => (None, DraftValues::new(), None),
    };
    let url = source.url.clone().or(url);
    if source.descriptors.is_some() {
        descriptors = descriptors_of(source)?;
    }
    merge_values("headers", &mut headers, &patch.headers)?;
    let transport = DraftTransport::Grpc {
        url: url.ok_or_else(|| RegistryError::field("grpc.url", NO_GRPC_URL))?,
        headers,
        descriptors,
    };
    transport.check()?;
    Ok(transport)
}
