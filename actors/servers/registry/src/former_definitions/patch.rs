//! The change of a server that goes back to a former definition. Pure.

use std::collections::BTreeMap;
use std::mem::discriminant;

use troupe_protocol::access::{SecretName, SecretTemplate};
use troupe_protocol::server::{
    ClearText, GrpcSource, MissingValue, MissingValueKind, OpenApiSource, Sandbox, SandboxChange,
    ServerPatch, Transport, TransportKind,
};

use super::Definition;
use crate::draft::seal;

type Values = BTreeMap<String, SecretTemplate>;

/// The patch, and the values that it lacks.
pub(super) fn between(
    present: &Definition,
    former: &Definition,
    has_secret: &dyn Fn(&SecretName) -> bool,
) -> (ServerPatch, Vec<MissingValue>) {
    let mut builder = PatchBuilder {
        has_secret,
        patch: ServerPatch::default(),
        missing: Vec::new(),
    };
    if former.transport != present.transport {
        builder.restore_target(&present.transport, &former.transport);
        builder.restore_values(&present.transport, &former.transport);
    }
    if former.ca_certificate != present.ca_certificate {
        builder.patch.ca_certificate = Some(former.ca_certificate.clone().unwrap_or_default());
    }
    if former.sandbox != present.sandbox {
        builder.patch.sandbox = Some(sandbox_change(present.sandbox.clone(), former.sandbox.clone()));
    }
    (builder.patch, builder.missing)
}

struct PatchBuilder<'a> {
    has_secret: &'a dyn Fn(&SecretName) -> bool,
    patch: ServerPatch,
    missing: Vec<MissingValue>,
}

impl PatchBuilder<'_> {
    fn restore_target(&mut self, present: &Transport, former: &Transport) {
        let patch = &mut self.patch;
        match former {
            Transport::Stdio {
                command, args, cwd, ..
            } => {
                patch.command = Some(command.clone());
                patch.args = Some(args.clone());
                patch.cwd = Some(cwd.clone().unwrap_or_default());
            }
            Transport::StreamableHttp { url, .. } | Transport::Sse { url, .. } => {
                let is_sse = matches!(former, Transport::Sse { .. });
                patch.url = Some(url.clone());
                patch.transport = Some(if is_sse {
                    TransportKind::Sse
                } else {
                    TransportKind::StreamableHttp
                });
            }
            Transport::OpenApi {
                document,
                base_url,
                security,
                ..
            } => {
                let kept = match present {
                    Transport::OpenApi {
                        document: own,
                        security,
                        ..
                    } if own.digest == document.digest => security,
                    _ => return self.lacks(MissingValueKind::Document, "OpenAPI document"),
                };
                let removed = kept.keys().map(|scheme| (scheme.clone(), None));
                let templates = security
                    .iter()
                    .map(|(scheme, value)| (scheme.clone(), Some(value.as_str().into())));
                patch.openapi = Some(OpenApiSource {
                    base_url: Some(base_url.clone()),
                    security: removed.chain(templates).collect(),
                    ..OpenApiSource::default()
                });
            }
            Transport::Grpc { url, descriptors, .. } => {
                let has_descriptors =
                    matches!(present, Transport::Grpc { descriptors: own, .. } if own == descriptors);
                if descriptors.is_some() && !has_descriptors {
                    return self.lacks(MissingValueKind::Document, "gRPC descriptors");
                }
                patch.grpc = Some(GrpcSource {
                    url: Some(url.clone()),
                    ..GrpcSource::default()
                });
            }
        }
    }

    fn restore_values(&mut self, present: &Transport, former: &Transport) {
        // A server that becomes one of another kind starts without values.
        let is_url = |transport: &Transport| {
            matches!(
                transport,
                Transport::StreamableHttp { .. } | Transport::Sse { .. }
            )
        };
        let is_same_kind =
            discriminant(present) == discriminant(former) || (is_url(present) && is_url(former));
        let none = Values::new();
        let kept = if is_same_kind { values_of(present) } else { &none };
        if matches!(former, Transport::Stdio { .. }) {
            self.patch.env = self.values(MissingValueKind::Env, kept, values_of(former));
        } else {
            self.patch.headers = self.values(MissingValueKind::Header, kept, values_of(former));
        }
        let in_values = Vec::from_iter(values_of(former).values().flat_map(SecretTemplate::secrets));
        for secret in former.secrets() {
            let is_entered = in_values.contains(&secret) && seal::server_of(&secret).is_some();
            if self.is_gone(&secret) && !is_entered {
                self.lacks(MissingValueKind::Secret, secret.as_str());
            }
        }
    }

    fn values(
        &mut self,
        kind: MissingValueKind,
        present: &Values,
        former: &Values,
    ) -> BTreeMap<String, Option<ClearText>> {
        let added = present.keys().filter(|name| !former.contains_key(*name));
        let mut values = BTreeMap::from_iter(added.map(|name| (name.clone(), None)));
        for (name, template) in former
            .iter()
            .filter(|(name, template)| present.get(*name) != Some(template))
        {
            let is_deleted = |secret: &SecretName| seal::server_of(secret).is_some() && self.is_gone(secret);
            if template.secrets().iter().any(is_deleted) {
                self.lacks(kind, name);
            } else {
                values.insert(name.clone(), Some(template.as_str().into()));
            }
        }
        values
    }

    fn is_gone(&self, secret: &SecretName) -> bool {
        secret.source_reference().is_none() && secret.account_value().is_none() && !(self.has_secret)(secret)
    }

    fn lacks(&mut self, kind: MissingValueKind, name: &str) {
        let name = name.to_owned();
        self.missing.push(MissingValue { kind, name });
    }
}

fn values_of(transport: &Transport) -> &Values {
    match transport {
        Transport::Stdio { env, .. } => env,
        Transport::StreamableHttp { headers, .. }
        | Transport::Sse { headers, .. }
        | Transport::OpenApi { headers, .. }
        | Transport::Grpc { headers, .. } => headers,
    }
}

fn sandbox_change(present: Option<Sandbox>, former: Option<Sandbox>) -> SandboxChange {
    let Some(former) = former else {
        return SandboxChange {
            enabled: Some(false),
            ..SandboxChange::default()
        };
    };
    let present = SandboxChange::from(present.unwrap_or_default());
    SandboxChange {
        disallow: [
            present.allow_read,
            present.allow_write,
            present.allow_hosts,
            present.install_env,
        ]
        .concat(),
        ..former.into()
    }
}
