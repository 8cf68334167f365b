//! A server to be registered: checked, with its secrets still in clear text.
//!
//! Drafts live only between a request and the sealing of their secrets ([`crate::draft::seal`]); they are never stored.

pub(crate) mod check;
pub(crate) mod derive;
pub(crate) mod missing;
mod patch;
pub(crate) mod seal;

use std::collections::BTreeMap;
use std::sync::Arc;

use troupe_adapters::openapi::{DOCUMENT_BYTES_MAX, DescriptionStore, missing_credential_note};
use troupe_protocol::access::SecretTemplate;
use troupe_protocol::server::{
    ClearText, GrpcDescriptors, GrpcSource, NewServer, OpenApiDocument, OpenApiSource, ServerJson,
    ServerName, Transport, TransportKind,
};

use crate::error::RegistryError;
use derive::SuppliedValues;
use missing::{MissingValue, name_values, named};

pub(crate) use patch::patched_transport;

/// The refusal of settings that a server with a URL does not have.
const NEEDS_COMMAND: &str = "can be set only for a server with a command, but this server has a URL";

/// The refusal of headers for a server with a command.
const NEEDS_URL: &str = "can be set only for a server with a URL. For a server with a command, use `env`";

/// The refusal of a URL together with a command.
const NOT_BOTH: &str = "cannot be combined with `command`; set either a URL or a command";

/// What to do about a missing part of an OpenAPI document's or gRPC service's server.
const NO_DOCUMENT: &str = "is missing; set `openapi.document` to the document, or `openapi.url` to its URL";
const NO_BASE_URL: &str = "is missing; set the URL of the API, such as https://api.example.com/v1";
const NO_GRPC_URL: &str = "is missing; set the address of the service, such as http://127.0.0.1:50051";

/// The value of a header or variable.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum DraftValue {
    Seal(ClearText),
    /// To be kept as it is: it refers to secrets, or is public.
    Keep(SecretTemplate),
}

/// Headers or variables by name.
pub(crate) type DraftValues = BTreeMap<String, DraftValue>;

/// How a server is reached.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum DraftTransport {
    Stdio {
        command: String,
        args: Vec<String>,
        cwd: Option<String>,
        env: DraftValues,
    },
    StreamableHttp {
        url: String,
        headers: DraftValues,
    },
    Sse {
        url: String,
        headers: DraftValues,
    },
    OpenApi {
        document: OpenApiDocument,
        base_url: String,
        headers: DraftValues,
        security: DraftValues,
    },
    Grpc {
        url: String,
        headers: DraftValues,
        descriptors: Option<GrpcDescriptors>,
    },
}

/// A server to register.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ServerDraft {
    pub name: ServerName,
    pub manifest: ServerJson,
    pub transport: Option<DraftTransport>,
    pub enabled: bool,
}

impl ServerDraft {
    /// Checks what a user wants registered.
    pub fn from_new(new: NewServer) -> Result<Self, RegistryError> {
        let name = draft_name(&new)?;
        let enabled = new.enabled;
        let manifest = match &new.manifest {
            Some(manifest) => (**manifest).clone(),
            None => local_manifest(&name, new.title.clone(), new.description.clone()),
        };
        manifest.validate()?;
        let (mut transport, missing) = transport_of(new)?;
        let is_complete = transport.is_some() && missing.is_empty();
        if enabled == Some(true) && !missing.is_empty() {
            let detail = format!(
                "cannot be true until these values are set: {}",
                labels_of(&missing)
            );
            return Err(RegistryError::field("enabled", detail));
        }
        if let Some(transport) = &mut transport {
            name_values(transport, &named(&missing, &name)?);
        }
        if enabled == Some(true) && transport.is_none() {
            return Err(RegistryError::NoTransport {
                name: name.to_string(),
            });
        }
        Ok(Self {
            name,
            manifest,
            transport,
            enabled: enabled.unwrap_or(is_complete),
        })
    }
}

/// The transport of a server that a user wants to try before saving, its values in clear as literal templates.
///
/// Never to be stored or shown: it exists for the duration of a test.
///
/// # Errors
/// As for registering it.
pub fn transport_to_test(new: NewServer) -> Result<Transport, RegistryError> {
    if let Some(manifest) = &new.manifest {
        manifest.validate()?;
    }
    let of_manifest = || new.manifest.as_ref().map(|manifest| manifest.name.clone());
    let name = new.name.clone().or_else(of_manifest).unwrap_or_default();
    let (transport, missing) = transport_of(new)?;
    if !missing.is_empty() {
        return Err(RegistryError::field(
            "manifest",
            format!("requires these values: {}", labels_of(&missing)),
        ));
    }
    let in_clear = |values: DraftValues| {
        let templates = values.into_iter().map(|(key, value)| match value {
            DraftValue::Seal(text) => (key, SecretTemplate::literal(text.expose())),
            DraftValue::Keep(template) => (key, template),
        });
        templates.collect()
    };
    Ok(match transport.ok_or(RegistryError::NoTransport { name })? {
        DraftTransport::Stdio {
            command,
            args,
            cwd,
            env,
        } => Transport::Stdio {
            command,
            args,
            cwd,
            env: in_clear(env),
        },
        DraftTransport::StreamableHttp { url, headers } => Transport::StreamableHttp {
            url,
            headers: in_clear(headers),
        },
        DraftTransport::Sse { url, headers } => Transport::Sse {
            url,
            headers: in_clear(headers),
        },
        DraftTransport::OpenApi {
            document,
            base_url,
            headers,
            security,
        } => Transport::OpenApi {
            document,
            base_url,
            headers: in_clear(headers),
            security: in_clear(security),
        },
        DraftTransport::Grpc {
            url,
            headers,
            descriptors,
        } => Transport::Grpc {
            url,
            headers: in_clear(headers),
            descriptors,
        },
    })
}

fn labels_of(missing: &[MissingValue]) -> String {
    let labels: Vec<&str> = missing.iter().map(|value| value.label.as_str()).collect();
    labels.join(", ")
}

fn draft_name(new: &NewServer) -> Result<ServerName, RegistryError> {
    let name = match (&new.name, &new.manifest) {
        (Some(name), _) => ServerName::new(name)?,
        (None, Some(manifest)) => ServerName::from_any(manifest.short_name()).ok_or_else(|| {
            RegistryError::field(
                "name",
                "is missing, and `manifest.name` contains no valid server name; set a name",
            )
        })?,
        (None, None) => return Err(RegistryError::field("name", "is missing")),
    };
    if name.is_builtin() {
        Err(RegistryError::BuiltIn)
    } else {
        Ok(name)
    }
}

/// The manifest of a server that was registered without one.
pub(crate) fn local_manifest(
    name: &ServerName,
    title: Option<String>,
    description: Option<String>,
) -> ServerJson {
    ServerJson {
        schema: Some(troupe_protocol::server::manifest::SCHEMA_URL.to_owned()),
        name: format!("{LOCAL_NAMESPACE}{name}"),
        title,
        description: description.unwrap_or_else(|| format!("MCP server {name}")),
        version: "1.0.0".to_owned(),
        ..ServerJson::default()
    }
}

/// What the names of manifests begin with that we keep ourselves.
pub(crate) const LOCAL_NAMESPACE: &str = "local/";

fn transport_of(new: NewServer) -> Result<(Option<DraftTransport>, Vec<MissingValue>), RegistryError> {
    if let Some(source) = new.grpc {
        if new.url.is_some() || new.command.is_some() || new.openapi.is_some() || !new.env.is_empty() {
            let detail = "cannot be combined with `url`, `command`, `openapi` or `env`";
            return Err(RegistryError::field("grpc", detail));
        }
        let transport = DraftTransport::Grpc {
            descriptors: descriptors_of(&source)?,
            url: source
                .url
                .ok_or_else(|| RegistryError::field("grpc.url", NO_GRPC_URL))?,
            headers: draft_values("headers", new.headers)?,
        };
        transport.check()?;
        return Ok((Some(transport), Vec::new()));
    }
    if let Some(source) = new.openapi {
        if new.url.is_some() || new.command.is_some() || !new.env.is_empty() {
            let detail = "cannot be combined with `url`, `command` or `env`";
            return Err(RegistryError::field("openapi", detail));
        }
        let mut document =
            document_of(&source)?.ok_or_else(|| RegistryError::field("openapi.document", NO_DOCUMENT))?;
        let mut security = DraftValues::new();
        merge_values("openapi.security", &mut security, &source.security)?;
        let headers = draft_values("headers", new.headers)?;
        if headers.is_empty() {
            let name = new.name.as_deref().unwrap_or("NAME");
            note_missing_credentials(&mut document, name, &source.missing_credentials);
        }
        let base_url = source.base_url;
        let transport = DraftTransport::OpenApi {
            document,
            base_url: base_url.ok_or_else(|| RegistryError::field("openapi.base_url", NO_BASE_URL))?,
            headers,
            security,
        };
        transport.check()?;
        return Ok((Some(transport), Vec::new()));
    }
    let transport = match (new.url, new.command) {
        (Some(_), Some(_)) => {
            return Err(RegistryError::field("url", NOT_BOTH));
        }
        (Some(url), None) => {
            let of_commands = [
                ("args", !new.args.is_empty()),
                ("cwd", new.cwd.is_some()),
                ("env", !new.env.is_empty()),
            ];
            if let Some((field, _)) = of_commands.iter().find(|(_, is_set)| *is_set) {
                return Err(RegistryError::field(*field, NEEDS_COMMAND));
            }
            let headers = draft_values("headers", new.headers)?;
            match new.transport.unwrap_or(TransportKind::StreamableHttp) {
                TransportKind::StreamableHttp => DraftTransport::StreamableHttp { url, headers },
                TransportKind::Sse => DraftTransport::Sse { url, headers },
                TransportKind::Stdio => {
                    let detail = "must be `streamable-http` or `sse` for a server with a URL";
                    return Err(RegistryError::field("transport", detail));
                }
            }
        }
        (None, Some(command)) => {
            if !new.headers.is_empty() {
                return Err(RegistryError::field("headers", NEEDS_URL));
            }
            DraftTransport::Stdio {
                command,
                args: new.args,
                cwd: new.cwd,
                env: draft_values("env", new.env)?,
            }
        }
        (None, None) => {
            let manifest = new.manifest.ok_or_else(|| {
                RegistryError::field(
                    "url",
                    "is missing; set `url`, `command`, or a `manifest` with remotes or packages",
                )
            })?;
            let given = SuppliedValues {
                headers: draft_values("headers", new.headers)?,
                env: draft_values("env", new.env)?,
            };
            let derived = derive::transport(&manifest, &given);
            if let Some(transport) = &derived.transport {
                transport.check()?;
            }
            return Ok((derived.transport, derived.missing));
        }
    };
    transport.check()?;
    Ok((Some(transport), Vec::new()))
}

/// The document of a source; nothing when it has none.
fn document_of(source: &OpenApiSource) -> Result<Option<OpenApiDocument>, RegistryError> {
    let Some(text) = &source.document else {
        return Ok(None);
    };
    check_size("openapi.document", text)?;
    Ok(Some(OpenApiDocument {
        digest: DescriptionStore::digest(text),
        bytes: text.len() as u64,
        url: source.url.clone(),
        operations: source.operations.clone().unwrap_or_default(),
        notes: source.notes.clone(),
        text: Some(Arc::from(text.as_str())),
    }))
}

/// Puts notes about missing credentials before those about the document. Servers with headers need none: the headers may
/// contain the credentials.
fn note_missing_credentials(document: &mut OpenApiDocument, server: &str, schemes: &[String]) {
    let notes = schemes
        .iter()
        .map(|scheme| missing_credential_note(server, scheme));
    document.notes.splice(0..0, notes);
}

/// The descriptors of a gRPC service; nothing for server reflection.
fn descriptors_of(source: &GrpcSource) -> Result<Option<GrpcDescriptors>, RegistryError> {
    let Some(text) = source.descriptors.as_ref().filter(|text| !text.is_empty()) else {
        return Ok(None);
    };
    check_size("grpc.descriptors", text)?;
    Ok(Some(GrpcDescriptors {
        digest: DescriptionStore::digest(text),
        bytes: text.len() as u64,
        notes: source.notes.clone(),
        text: Some(Arc::from(text.as_str())),
    }))
}

fn check_size(field: &str, text: &str) -> Result<(), RegistryError> {
    if text.len() > DOCUMENT_BYTES_MAX {
        let detail = format!("has {} bytes; the limit is {DOCUMENT_BYTES_MAX}", text.len());
        return Err(RegistryError::field(field, detail));
    }
    Ok(())
}

/// The description of a service that is stored beside its entry: an OpenAPI document, or gRPC descriptors.
pub(crate) fn description_in(openapi: Option<&OpenApiSource>, grpc: Option<&GrpcSource>) -> Option<String> {
    let document = openapi.and_then(|source| source.document.clone());
    let descriptors = grpc.and_then(|source| source.descriptors.clone());
    document.or(descriptors).filter(|text| !text.is_empty())
}

/// Takes values as a user gives them: those that refer to secrets are kept, all others are to be sealed.
pub(crate) fn draft_values(
    field: &str,
    values: BTreeMap<String, ClearText>,
) -> Result<DraftValues, RegistryError> {
    values
        .into_iter()
        .map(|(key, value)| Ok((key.clone(), draft_value(field, &key, value)?)))
        .collect()
}

fn draft_value(field: &str, key: &str, value: ClearText) -> Result<DraftValue, RegistryError> {
    if !value.is_template() {
        return Ok(DraftValue::Seal(value));
    }
    let template = SecretTemplate::new(value.expose());
    template
        .map(DraftValue::Keep)
        .map_err(|source| RegistryError::Template {
            field: format!("{field}.{key}"),
            source,
        })
}

fn merge_values(
    field: &str,
    values: &mut DraftValues,
    changes: &BTreeMap<String, Option<ClearText>>,
) -> Result<(), RegistryError> {
    for (key, change) in changes {
        match change {
            Some(value) => {
                values.insert(key.clone(), draft_value(field, key, value.clone())?);
            }
            None => {
                values.remove(key);
            }
        }
    }
    Ok(())
}

impl DraftTransport {
    /// The environment variables of a process, or the headers of a remote server.
    pub fn values_mut(&mut self) -> &mut DraftValues {
        match self {
            Self::Stdio { env, .. } => env,
            Self::StreamableHttp { headers, .. }
            | Self::Sse { headers, .. }
            | Self::OpenApi { headers, .. }
            | Self::Grpc { headers, .. } => headers,
        }
    }
}

#[cfg(test)]
mod tests;
