//! gRPC services as servers: what a user sends to register one, and the descriptors that belong to an entry.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A gRPC service. Each unary and server-streaming method becomes a tool. Troupe uses server reflection to find the
/// methods, unless the request contains descriptors or `.proto` files.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct GrpcSource {
    /// The URL of the service: `https` for TLS, `http` for a connection without TLS.
    pub url: Option<String>,
    /// Descriptor set (`FileDescriptorSet` with all imports) in Base64, at most 32 MiB. In a change, an empty text
    /// switches back to server reflection.
    pub descriptors: Option<String>,
    /// Text of `.proto` files, by the paths under which the files import each other.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub protos: BTreeMap<String, String>,
    /// Methods that were left out. Only within the node.
    #[serde(skip)]
    #[schema(ignore)]
    pub notes: Vec<String>,
}

impl fmt::Debug for GrpcSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes = self.descriptors.as_ref().map(String::len);
        write!(f, "GrpcSource({:?}, {bytes:?} bytes)", self.url)
    }
}

/// The descriptors of a gRPC service. The descriptor set itself is stored separately, because entries must be small.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct GrpcDescriptors {
    /// First hexadecimal digits of the SHA-256 of the descriptor set in Base64.
    pub digest: String,
    /// Size of the descriptor set in Base64, in bytes.
    pub bytes: u64,
    /// First 20 methods that were left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// Descriptor set in Base64. Only until it is stored.
    #[serde(skip)]
    #[schema(ignore)]
    pub text: Option<Arc<str>>,
}

impl fmt::Debug for GrpcDescriptors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "GrpcDescriptors({}, {} bytes)", self.digest, self.bytes)
    }
}
