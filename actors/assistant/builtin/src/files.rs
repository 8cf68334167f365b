//! The tools that hand out files. A conversation keeps the files of their results like those of any other tool.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde_json::value::to_raw_value;
use serde_json::{Value, json};
use tokio::time::Instant;
use troupe_connections::upstream::{CallOptions, OnBehalfOf};
use troupe_outbound::UpstreamError;
use troupe_policy::CallContext;
use troupe_protocol::access::{Principal, Via};
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::method;
use troupe_protocol::server::{Audience, ServerName};
use troupe_reading::Kind;
use troupe_runtime::Deadline;

use crate::reply::{failure, refused, stopping};
use crate::services::BuiltinServices;
use troupe_documents::file_name;
use troupe_tools::results::table::for_spreadsheets;

/// The characters of a file name that are escaped in its address.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'.').remove(b'-').remove(b'_');

#[derive(Deserialize)]
pub struct CreateFile {
    name: String,
    text: String,
}

#[derive(Deserialize)]
pub struct ReadResource {
    server: ServerName,
    uri: String,
}

pub fn create(arguments: CreateFile) -> Value {
    let name = match file_name(&arguments.name) {
        Ok(name) if name.contains(['/', '\\']) => {
            return refused(
                Code::InvalidField,
                "the file name contains a slash; send a name such as report.csv",
            );
        }
        Ok(name) => name,
        Err(error) => return failure(&error),
    };
    let guessed = mime_guess::from_path(&name).first_or_text_plain();
    let media_type = guessed.essence_str();
    let kind = Kind::of_media_type(media_type);
    let is_binary = matches!(
        kind,
        Some(Kind::Pdf | Kind::Docx | Kind::Pptx | Kind::Xlsx | Kind::OpenDocument | Kind::Picture)
    );
    if is_binary && media_type != "image/svg+xml" {
        let reason = format!(
            "{name} would not open, because this tool writes only text; use a format such as .csv, .md, .html or .svg"
        );
        return refused(Code::InvalidField, reason);
    }
    let written = match kind {
        Some(Kind::Csv) => for_spreadsheets(&arguments.text),
        _ => Ok((arguments.text.into_bytes(), 0)),
    };
    let (bytes, formulas) = match written {
        Ok(written) => written,
        Err(error) => return refused(Code::InvalidField, error),
    };
    let mut said = format!("Created {name}.");
    if formulas > 0 {
        said += &format!(
            " Cells that got an apostrophe, so that a spreadsheet does not run them as formulas: {formulas}."
        );
    }
    let resource = json!({
        "uri": format!("file:///{}", utf8_percent_encode(&name, ESCAPED)),
        "mimeType": media_type,
        // As a text, the model would read again what it has written.
        "blob": STANDARD.encode(bytes),
    });
    json!({ "content": [{ "type": "text", "text": said }, { "type": "resource", "resource": resource }] })
}

/// Reads a resource as the caller: rules, limits, guards and the record apply to it as to a client's `resources/read`.
pub async fn resource(
    services: &BuiltinServices,
    arguments: ReadResource,
    principal: &Principal,
    deadline: Deadline,
) -> Value {
    let Some(upstreams) = (services.upstreams)() else {
        return stopping();
    };
    let ReadResource { server, uri } = arguments;
    let Some(principal) = reader_of(services, &server, &uri, principal) else {
        let reason = format!("this virtual server does not offer the resource {uri:?} of {server}");
        return refused(Code::NotFound, reason);
    };
    let source = upstreams.source();
    let params = to_raw_value(&json!({ "uri": uri })).ok();
    let read = async {
        let request = CallContext::new(
            &source,
            &principal,
            &server,
            method::RESOURCES_READ,
            params.as_deref(),
        );
        // A server is not started for callers without access to it.
        upstreams.gate().check_server(&request)?;
        let began = Instant::now();
        let on_behalf_of = OnBehalfOf::principal(&principal);
        let connected = upstreams.get_for_call(&request, &on_behalf_of, began, deadline);
        let upstream = connected.await?;
        let timeout = upstreams.request_timeout(&server, method::RESOURCES_READ, None);
        let mut options = CallOptions::on_behalf_of(principal.clone(), deadline).with_timeout(timeout);
        options.source = source.clone();
        upstream
            .request(method::RESOURCES_READ, params.clone(), options)
            .await
    };
    let reply: Result<RawReply, UpstreamError> = read.await;
    let read: Value = match reply {
        Ok(RawReply::Result(read)) => serde_json::from_str(read.get()).unwrap_or_default(),
        Ok(RawReply::Error(error)) => {
            return refused(
                Code::UpstreamError,
                format!("server {server} cannot read {uri:?}: {error}"),
            );
        }
        Err(error) => return failure(&upstreams.diagnostics().error_for(Audience::Others, error)),
    };
    let Some(contents) = read["contents"]
        .as_array()
        .filter(|contents| !contents.is_empty())
    else {
        return refused(
            Code::UpstreamError,
            format!("server {server} returned no content for {uri:?}"),
        );
    };
    let embedded = |resource: &Value| json!({ "type": "resource", "resource": resource });
    json!({ "content": contents.iter().map(embedded).collect::<Vec<_>>() })
}

/// The caller as the reader of this resource; nothing within a virtual server that does not offer it.
fn reader_of(
    services: &BuiltinServices,
    server: &ServerName,
    uri: &str,
    principal: &Principal,
) -> Option<Principal> {
    let Some(via) = &principal.via else {
        return Some(principal.clone());
    };
    let offering = services.virtual_servers.get(via.name.as_str())?;
    offering.find_resource(&offering.exposed_uri(server, uri)?)?;
    Some(principal.through(Via::new(&via.name, via.shares_name, &offering.definition.items)))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_name_is_that_of_a_text_file() {
        let is_refused = |name: &str| {
            let name = name.to_owned();
            let text = "text".to_owned();
            create(CreateFile { name, text })["isError"] == true
        };
        for name in ["", "A/B.txt", "two\nlines.txt", "totals.xlsx"] {
            assert!(is_refused(name), "{name}");
        }
        assert!(!is_refused("chart.svg") && !is_refused("Größe 1.md"));
    }
}
