//! OpenAPI documents as MCP servers: each operation is a tool, and a call of the tool sends the HTTP request that the
//! operation describes.
//!
//! # Layout
//! - `prepare`: a document that a user registers, fetched, completed and checked
//!   - `parse`: JSON and YAML as a value
//!   - `bundle`: the files to which a document refers, in one document
//!   - `swagger`: Swagger 2.0 as OpenAPI 3.0
//! - `storage`: the documents of registered servers, replicated
//! - `document`: a document and its references
//! - `tool`, `body`, `names`: operations as tools, with their arguments; `selection`: which of them
//! - `schema`, `keywords`: schemas as self-contained JSON Schema 2020-12
//! - `server`: the service as a server that is called like those that are part of the node
//! - `request`, `payload`, `style`, `security`: a call as an HTTP request: body, parameters, credentials
//! - `answer`: the response as a tool's result
//!
//! Documents are read as JSON, not with a typed crate: typed models drop keywords of JSON Schema that clients need, and refuse
//! a whole document for one oddity. Documents are stored in pieces beside the registry's record, which names the document by
//! its digest. Servers made from [gRPC services](crate::grpc) use the storage, the names and the schemas too.
//!
//! Sources: Swagger 2.0; the OpenAPI Specification 3.0.4, 3.1.1 and 3.2.0; RFC 6570 for the styles of parameters.

mod answer;
mod body;
mod bundle;
mod document;
mod keywords;
mod names;
mod parse;
mod payload;
mod prepare;
mod request;
mod schema;
mod security;
mod selection;
mod server;
mod storage;
mod style;
mod swagger;
mod tool;

pub(crate) use answer::{failed, text_block};
pub use document::{DOCUMENT_BYTES_MAX, Document, DocumentError};
pub(crate) use names::free_name;
pub use parse::value_of_yaml;
pub(crate) use prepare::bounded;
pub use prepare::{FetchOptions, ServiceSummary, check_credentials, in_one_piece, prepare, token_url};
pub(crate) use schema::{SCHEMA_BYTES_MAX, Schemas};
pub use security::{is_missing_credential_note, missing_credential_note};
pub use server::{OpenApiAccess, OpenApiServer, TokenSource};
pub use storage::{DescriptionStore, TREES};
pub(crate) use tool::{DESCRIPTION_BYTES_MAX, SCHEMAS_BYTES_MAX, TOOLS_MAX, cut, describe};

#[cfg(test)]
mod tests;
