//! Why the descriptors of a service cannot be used.

use troupe_protocol::error::{Code, Coded};

use crate::openapi::DOCUMENT_BYTES_MAX;

/// Why the descriptors of a service cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DescriptorsError {
    #[error("the gRPC descriptors have {0} bytes; the limit is {DOCUMENT_BYTES_MAX}")]
    TooLarge(usize),
    #[error("`grpc.descriptors` and `grpc.protos` cannot be combined; set only one of these fields")]
    Both,
    #[error("`grpc.descriptors` is not valid Base64: {0}")]
    Encoding(String),
    #[error(
        "invalid descriptor set: {0}. To write a complete descriptor set, use `protoc --include_imports \
         --include_source_info --descriptor_set_out=FILE`"
    )]
    Invalid(String),
    #[error("the .proto files cannot be compiled: {0}")]
    Source(String),
    #[error(
        "the gRPC service has no unary or server-streaming method; Troupe does not support other methods"
    )]
    NoMethods,
    /// The work failed, not the descriptors.
    #[error("an internal error occurred while the gRPC descriptors were read; report this error")]
    Internal,
}

impl Coded for DescriptorsError {
    fn code(&self) -> Code {
        match self {
            Self::Internal => Code::Internal,
            _ => Code::GrpcInvalid,
        }
    }
}
