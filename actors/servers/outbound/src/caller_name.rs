//! The caller in the headers of a server: a placeholder for its name, and headers of its client. Pure.

use http::{HeaderMap, HeaderName, HeaderValue};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use troupe_protocol::access::Principal;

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

/// What a server learns about the caller of one request.
#[derive(Clone)]
pub struct CallerHeaders {
    name: String,
    passed: Vec<(HeaderName, HeaderValue)>,
}

impl CallerHeaders {
    /// The caller's name, and those headers of its client that the server's entry names.
    pub fn new(name: String, principal: &Principal, pass_headers: &[String]) -> Self {
        let header = |name: &String| {
            let mut value = HeaderValue::from_bytes(principal.client_headers.get(name)?).ok()?;
            value.set_sensitive(true);
            Some((name.parse::<HeaderName>().ok()?, value))
        };
        let passed = pass_headers.iter().filter_map(header).collect();
        Self { name, passed }
    }
}

pub fn is_in(value: &[u8]) -> bool {
    value
        .windows(PLACEHOLDER.len())
        .any(|part| part == PLACEHOLDER.as_bytes())
}

/// The headers of a server's entry for this caller. They have precedence over those of the client.
pub fn filled_in(mut headers: HeaderMap, caller: Option<&CallerHeaders>) -> HeaderMap {
    let name = caller.map_or(OWN_NAME, |caller| caller.name.as_str());
    for value in headers.values_mut().filter(|value| is_in(value.as_bytes())) {
        let name = utf8_percent_encode(name, ENCODED).to_string();
        let text = String::from_utf8_lossy(value.as_bytes()).replace(PLACEHOLDER, &name);
        if let Ok(filled) = HeaderValue::try_from(text) {
            *value = filled;
            value.set_sensitive(true);
        }
    }
    for (name, value) in caller.iter().flat_map(|caller| &caller.passed) {
        headers.entry(name).or_insert_with(|| value.clone());
    }
    headers
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_adds_only_named_headers_and_replaces_none() {
        let mut principal = Principal::anonymous();
        for name in ["x-tenant", "x-user", "x-other"] {
            principal
                .client_headers
                .insert(name.to_owned(), PLACEHOLDER.into());
        }
        let caller = CallerHeaders::new(
            "ada".to_owned(),
            &principal,
            &["x-tenant".to_owned(), "x-user".to_owned()],
        );
        let mut entry = HeaderMap::new();
        entry.insert("x-user", HeaderValue::from_static(PLACEHOLDER));
        let sent = filled_in(entry, Some(&caller));
        assert_eq!(sent["x-user"], "ada");
        assert_eq!(sent["x-tenant"], PLACEHOLDER);
        assert_eq!(sent.len(), 2);
    }
}
