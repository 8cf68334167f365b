//! The OpenAPI document of a command, and the node's notes about it.

use troupe_protocol::server::{OpenApiSource, ServerDetail, Transport};

use crate::Readers;
use crate::error::CliError;
use crate::output::Output;

/// The document in a file, with the files to which it refers, or the URL from which the node fetches it.
pub(super) async fn source(
    place: Option<&str>,
    readers: &dyn Readers,
    output: Output,
) -> Result<Option<OpenApiSource>, CliError> {
    let Some(place) = place else {
        return Ok(None);
    };
    if place.starts_with("http://") || place.starts_with("https://") {
        return Ok(Some(OpenApiSource {
            url: Some(place.to_owned()),
            ..OpenApiSource::default()
        }));
    }
    Ok(Some(OpenApiSource {
        document: Some(readers.openapi_file(place, output).await?),
        ..OpenApiSource::default()
    }))
}

/// A server's status, and the parts of its OpenAPI document or gRPC service that were left out.
pub(super) fn with_notes(status: String, server: &ServerDetail) -> String {
    let (what, notes) = match &server.operation.transport {
        Some(Transport::OpenApi { document, .. }) => ("OpenAPI document", document.notes.as_slice()),
        Some(Transport::Grpc {
            descriptors: Some(descriptors),
            ..
        }) => ("gRPC service", descriptors.notes.as_slice()),
        _ => ("", [].as_slice()),
    };
    if notes.is_empty() {
        return status;
    }
    format!("{status}\nnotes on the {what}:\n  {}", notes.join("\n  "))
}
