//! Responses with an `Any` whose type the service's files do not import. The call has taken effect, so its response must not be lost:
//! the type comes from server reflection, or else the value is shown as Base64.

use std::collections::BTreeSet;
use std::time::Duration;

use prost::Message;
use prost_reflect::prost_types::FileDescriptorProto;
use prost_reflect::{DescriptorPool, DynamicMessage, ReflectMessage, Value};
use tonic::Status;

use super::call::json_of;
use super::channel::GrpcService;
use super::method::Method;
use super::reflection::files_of_types;

/// How deep one `Any` lies within others.
const DEPTH_MAX: usize = 8;
/// Types that are added during one call.
const TYPES_MAX: usize = 256;
const REFLECTION_TIMEOUT: Duration = Duration::from_secs(2);

/// The types that one call has met.
pub(super) struct ForeignTypes<'a> {
    service: &'a GrpcService,
    pool: DescriptorPool,
    requested: BTreeSet<String>,
    /// Types that stand in for unknown ones, with the single field `bytes value`.
    opaque: BTreeSet<String>,
}

impl<'a> ForeignTypes<'a> {
    pub fn new(service: &'a GrpcService, method: &Method) -> Self {
        Self {
            service,
            pool: method.output.parent_pool().clone(),
            requested: BTreeSet::new(),
            opaque: BTreeSet::new(),
        }
    }

    /// As [`json_of`].
    pub async fn json_of(
        &mut self,
        message: DynamicMessage,
        bytes_max: usize,
    ) -> Result<Option<String>, Status> {
        let failure = match json_of(&message, bytes_max) {
            Err(failure) => failure,
            json => return json,
        };
        let descriptor = message.descriptor();
        let bytes = message.encode_to_vec();
        loop {
            let mut unknown = BTreeSet::new();
            let message = self.decode(descriptor.full_name(), &bytes, DEPTH_MAX, &mut unknown);
            let new: Vec<String> = unknown.difference(&self.requested).cloned().collect();
            if new.is_empty() || self.requested.len() + new.len() > TYPES_MAX {
                return json_of(&message.ok_or(failure)?, bytes_max);
            }
            self.add(&new).await;
            self.requested.extend(new);
        }
    }

    /// A type that cannot be added stays unknown, and the conversion names it.
    async fn add(&mut self, names: &[String]) {
        let reflected = tokio::time::timeout(REFLECTION_TIMEOUT, files_of_types(self.service, names)).await;
        let reflected = reflected.ok().and_then(|files| files.ok()?.pool().ok());
        for pool in reflected.into_iter().chain([DescriptorPool::global()]) {
            let _ = self
                .pool
                .decode_file_descriptor_set(pool.encode_to_vec().as_slice());
        }
        for name in names {
            if self.pool.get_message_by_name(name).is_none()
                && self.pool.add_file_descriptor_proto(stand_in(name)).is_ok()
            {
                self.opaque.insert(name.clone());
            }
        }
    }

    /// Decodes a message with the types so far, and collects those that are missing.
    fn decode(
        &self,
        name: &str,
        bytes: &[u8],
        depth_left: usize,
        unknown: &mut BTreeSet<String>,
    ) -> Option<DynamicMessage> {
        let Some(descriptor) = self.pool.get_message_by_name(name) else {
            unknown.insert(name.to_owned());
            return None;
        };
        let mut message = DynamicMessage::new(descriptor);
        if self.opaque.contains(name) {
            message
                .try_set_field_by_name("value", Value::Bytes(bytes.to_vec().into()))
                .ok()?;
        } else {
            message.merge(bytes).ok()?;
            self.visit(&mut message, depth_left.checked_sub(1)?, unknown);
        }
        Some(message)
    }

    fn visit(
        &self,
        message: &mut DynamicMessage,
        depth_left: usize,
        unknown: &mut BTreeSet<String>,
    ) -> Option<()> {
        if message.descriptor().full_name() == "google.protobuf.Any" {
            let url = message.get_field_by_name("type_url")?;
            let value = message.get_field_by_name("value")?;
            let inner = self.decode(
                url.as_str()?.rsplit('/').next()?,
                value.as_bytes()?,
                depth_left,
                unknown,
            )?;
            return message
                .try_set_field_by_name("value", Value::Bytes(inner.encode_to_vec().into()))
                .ok();
        }
        let values = message.fields_mut().flat_map(|(_, value)| match value {
            Value::List(items) => items.iter_mut().collect(),
            Value::Map(entries) => entries.values_mut().collect(),
            value => vec![value],
        });
        for inner in values.filter_map(Value::as_message_mut) {
            self.visit(inner, depth_left, unknown);
        }
        Some(())
    }
}

/// A file that defines this type like `BytesValue`.
fn stand_in(full_name: &str) -> FileDescriptorProto {
    let (package, name) = full_name.rsplit_once('.').unwrap_or(("", full_name));
    let mut message = Vec::<u8>::new().descriptor().descriptor_proto().clone();
    message.name = Some(name.to_owned());
    FileDescriptorProto {
        name: Some(format!("unknown/{full_name}.proto")),
        package: Some(package.to_owned()),
        message_type: vec![message],
        ..FileDescriptorProto::default()
    }
}
