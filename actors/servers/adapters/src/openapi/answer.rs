//! A response as the result of a tool.
//!
//! A second text has the headers that the operation declares, `Location`, `Link` and the usual ones for paging. JSON
//! that is no object is in `structuredContent.result`. The connection masks credentials in the result.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use reqwest::header::{CONTENT_TYPE, LOCATION};
use reqwest::{Response, StatusCode};
use serde_json::{Value, json};
use troupe_outbound::content_coding;
use troupe_outbound::http_error::result_with_status;
use troupe_protocol::{media_type::essence, text::decode_body};
use troupe_runtime::result_memory::ResultMeter;

use super::tool::is_text;

/// Headers that name a new resource, further pages or a pause. Few documents declare them.
const USUAL_HEADERS: [&str; 10] = [
    "location",
    "operation-location",
    "link",
    "content-range",
    "retry-after",
    "x-next-cursor",
    "x-next-page",
    "x-total",
    "x-total-count",
    "x-total-pages",
];
/// Headers that belong to the connection or to the shared account, even if they are declared.
const HIDDEN_HEADERS: [&str; 5] = [
    "authorization",
    "set-cookie",
    "content-length",
    "content-type",
    "date",
];

/// Reads the response, with the usual and the `declared` headers. Refusals and responses that are too large are results too, with
/// `isError`.
pub(super) async fn result_of(
    response: Response,
    bytes_max: usize,
    meter: ResultMeter<'_>,
    declared: &[String],
) -> Value {
    let is_shown = |name: &str| {
        (USUAL_HEADERS.contains(&name) || declared.iter().any(|declared| declared == name))
            && !HIDDEN_HEADERS.contains(&name)
    };
    let shown = response
        .headers()
        .iter()
        .filter(|(name, _)| is_shown(name.as_str()) && !response.status().is_redirection());
    let lines: Vec<String> = shown
        .map(|(name, value)| format!("{name}: {}", String::from_utf8_lossy(value.as_bytes())))
        .collect();
    let mut result = result_of_body(response, bytes_max, meter, &lines).await;
    if let Some(content) = result["content"].as_array_mut()
        && !lines.is_empty()
    {
        content.push(text_block(&lines.join("\n")));
    }
    result
}

/// The result of an operation whose response has an error status, or cannot be read.
fn failed_with_status(status: StatusCode, ending: &str) -> Value {
    let result = failed(&format!("the service returned HTTP {status}{ending}"));
    result_with_status(result, Some(status.as_u16()).filter(|status| *status >= 400))
}

async fn result_of_body(
    response: Response,
    bytes_max: usize,
    meter: ResultMeter<'_>,
    headers: &[String],
) -> Value {
    let status = response.status();
    let header = |name| {
        let value = response.headers().get(name)?;
        value.to_str().ok().map(str::to_owned)
    };
    let content_type = header(CONTENT_TYPE);
    let location = if status.is_redirection() {
        header(LOCATION)
    } else {
        None
    };
    let mut address = response.url().clone();
    let body = match whole(response, bytes_max, meter).await {
        Ok(body) => body,
        Err(why) => return failed_with_status(status, &format!(", but {why}")),
    };
    // Only redirects within the service are followed, since the request has its credentials.
    if let Some(location) = location {
        let location = address.join(&location).map_or(location, String::from);
        return json!({ "content": [text_block(&format!("HTTP {status}: the result is at {location}"))] });
    }
    address.set_query(None);
    let media_type = content_type.as_deref().map(essence).unwrap_or_default();
    let text = || decode_body(&body, content_type.as_deref());
    if !status.is_success() {
        let said = text();
        return match said.trim() {
            "" => failed_with_status(status, ""),
            said => failed_with_status(status, &format!("\n{said}")),
        };
    }
    if body.is_empty() {
        return json!({ "content": [text_block(&format!("HTTP {status}"))] });
    }
    let kind = media_type.split('/').next().unwrap_or_default();
    if matches!(kind, "image" | "audio") && !media_type.ends_with("+xml") {
        return json!({
            "content": [{ "type": kind, "data": STANDARD.encode(&body), "mimeType": media_type }],
        });
    }
    if is_text(&media_type) || std::str::from_utf8(&body).is_ok() {
        let text = text();
        let is_json = media_type.is_empty() || media_type.contains("json");
        let value = is_json
            .then(|| serde_json::from_str::<Value>(&text).ok())
            .flatten();
        let mut result = json!({ "content": [text_block(&text)] });
        // Structured content has to be an object. Some clients read nothing else, and some make it from the text if it is missing.
        result["structuredContent"] = match value {
            None => return result,
            Some(object @ Value::Object(_)) => object,
            Some(value) if headers.is_empty() => json!({ "result": value }),
            Some(value) => json!({ "result": value, "headers": headers }),
        };
        return result;
    }
    let media_type = if media_type.is_empty() {
        "application/octet-stream"
    } else {
        &media_type
    };
    let resource = json!({ "uri": address, "mimeType": media_type, "blob": STANDARD.encode(&body) });
    json!({ "content": [{ "type": "resource", "resource": resource }] })
}

/// A result that is an error.
pub(crate) fn failed(text: &str) -> Value {
    json!({ "content": [text_block(text)], "isError": true })
}

pub(crate) fn text_block(text: &str) -> Value {
    json!({ "type": "text", "text": text })
}

async fn whole(response: Response, bytes_max: usize, mut meter: ResultMeter<'_>) -> Result<Vec<u8>, String> {
    let too_large = || {
        format!(
            "the response exceeds {bytes_max} bytes. Request less data, or raise upstream.message_bytes_max \
             in cluster.toml"
        )
    };
    let mut response = content_coding::decode(response)?;
    let announced = response.content_length();
    if announced.is_some_and(|bytes| bytes > bytes_max as u64) {
        return Err(too_large());
    }
    let expected_max = announced.map_or(bytes_max, |bytes| bytes as usize);
    let mut body = Vec::new();
    loop {
        let room = meter.grow_to(body.len(), expected_max).await;
        room.map_err(|dropped| dropped.to_string())?;
        match response.chunk().await {
            Ok(Some(chunk)) if body.len() + chunk.len() > bytes_max => return Err(too_large()),
            Ok(Some(chunk)) => body.extend_from_slice(&chunk),
            Ok(None) => {
                meter.finish(body.len());
                return Ok(body);
            }
            Err(_) => return Err("the connection closed before the response was complete".to_owned()),
        }
    }
}
