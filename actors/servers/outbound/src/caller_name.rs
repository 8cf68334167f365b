//! The placeholder for the caller's name in the headers of a server. Pure.

use http::{HeaderMap, HeaderValue};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

const PLACEHOLDER: &str = "${caller:name}";
/// For handshakes, lists and health checks.
const OWN_NAME: &str = "troupe:node";
/// A name must not add a field to a header that has several.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'@')
    .remove(b':')
    .remove(b'+');

pub fn is_in(value: &[u8]) -> bool {
    value
        .windows(PLACEHOLDER.len())
        .any(|part| part == PLACEHOLDER.as_bytes())
}

pub fn filled_in(mut headers: HeaderMap, caller: Option<&str>) -> HeaderMap {
    for value in headers.values_mut().filter(|value| is_in(value.as_bytes())) {
        let name = utf8_percent_encode(caller.unwrap_or(OWN_NAME), ENCODED).to_string();
        let text = String::from_utf8_lossy(value.as_bytes()).replace(PLACEHOLDER, &name);
        if let Ok(filled) = HeaderValue::try_from(text) {
            *value = filled;
            value.set_sensitive(true);
        }
    }
    headers
}
