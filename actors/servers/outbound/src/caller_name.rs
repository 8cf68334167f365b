//! What a server learns about its caller: placeholders in its headers, headers of the client, and `_meta` for a deployed server. Pure.

use std::collections::BTreeMap;

use http::{HeaderMap, HeaderName, HeaderValue};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};
use troupe_protocol::access::Principal;

const PLACEHOLDER_START: &str = "${caller:";
const NAME: &str = "${caller:name}";
const GROUPS: &str = "${caller:groups}";
const META_KEY: &str = "troupe/caller";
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

/// Who calls, as servers get it.
#[derive(Clone, Serialize)]
pub struct CallerIdentity {
    pub name: String,
    /// Sorted.
    pub groups: Vec<String>,
}

/// What the headers of one request say about its caller.
#[derive(Clone)]
pub struct CallerHeaders {
    identity: CallerIdentity,
    passed: Vec<(HeaderName, HeaderValue)>,
}

impl CallerHeaders {
    /// The caller, and those headers of its client that the server's entry names.
    pub fn new(identity: CallerIdentity, principal: &Principal, pass_headers: &[String]) -> Self {
        let header = |name: &String| {
            let mut value = HeaderValue::from_bytes(principal.client_headers.get(name)?).ok()?;
            value.set_sensitive(true);
            Some((name.parse::<HeaderName>().ok()?, value))
        };
        let passed = pass_headers.iter().filter_map(header).collect();
        Self { identity, passed }
    }
}

pub fn is_in(value: &[u8]) -> bool {
    let value = String::from_utf8_lossy(value);
    value.contains(NAME) || value.contains(GROUPS)
}

/// Whether a text has a placeholder for the caller that would reach the server as it is.
pub fn has_unfilled(text: &str, is_header: bool) -> bool {
    let is_filled = |rest: &str| is_header && (rest.starts_with(NAME) || rest.starts_with(GROUPS));
    let mut starts = text.match_indices(PLACEHOLDER_START);
    starts.any(|(at, _)| !is_filled(&text[at..]))
}

/// The parameters of a request with this caller in `_meta`, in place of any that the client has named.
pub fn params_with_caller(params: Option<&RawValue>, caller: Option<&CallerIdentity>) -> Box<RawValue> {
    // What cannot be read here must not pass, because the server might find a caller in it.
    fn members(object: Option<&RawValue>) -> BTreeMap<String, &RawValue> {
        let members = object.and_then(|object| serde_json::from_str(object.get()).ok());
        members.unwrap_or_default()
    }
    let caller = caller.and_then(|caller| to_raw_value(caller).ok());
    let mut params = members(params);
    let mut meta = members(params.remove("_meta"));
    meta.remove(META_KEY);
    meta.extend(caller.as_deref().map(|caller| (META_KEY.to_owned(), caller)));
    let meta = to_raw_value(&meta).ok();
    params.extend(meta.as_deref().map(|meta| ("_meta".to_owned(), meta)));
    to_raw_value(&params).unwrap_or_default()
}

/// The headers of a server's entry for this caller. They have precedence over those of the client.
pub fn filled_in(mut headers: HeaderMap, caller: Option<&CallerHeaders>) -> HeaderMap {
    let identity = caller.map(|caller| &caller.identity);
    let encoded = |name: &str| utf8_percent_encode(name, ENCODED).to_string();
    for value in headers.values_mut().filter(|value| is_in(value.as_bytes())) {
        let name = encoded(identity.map_or(OWN_NAME, |identity| &identity.name));
        let groups = identity.iter().flat_map(|identity| &identity.groups);
        let groups = Vec::from_iter(groups.map(|group| encoded(group))).join(",");
        let text = String::from_utf8_lossy(value.as_bytes()).replace(NAME, &name);
        if let Ok(filled) = HeaderValue::try_from(text.replace(GROUPS, &groups)) {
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

    fn ada() -> CallerIdentity {
        CallerIdentity {
            name: "ada".to_owned(),
            groups: vec!["a,b".to_owned(), "sales".to_owned()],
        }
    }

    #[test]
    fn a_client_adds_only_named_headers_and_replaces_none() {
        let mut principal = Principal::anonymous();
        for name in ["x-tenant", "x-user", "x-other"] {
            principal.client_headers.insert(name.to_owned(), NAME.into());
        }
        let caller = CallerHeaders::new(ada(), &principal, &["x-tenant".to_owned(), "x-user".to_owned()]);
        let mut entry = HeaderMap::new();
        entry.insert("x-user", HeaderValue::from_static(NAME));
        entry.insert("x-groups", HeaderValue::from_static(GROUPS));
        let sent = filled_in(entry, Some(&caller));
        assert_eq!(sent["x-user"], "ada");
        assert_eq!(sent["x-tenant"], NAME);
        assert_eq!(sent["x-groups"], "a%2Cb,sales");
        assert_eq!(sent.len(), 3);
    }

    #[test]
    fn no_client_names_the_caller() {
        let own = r#""troupe/caller":{"name":"ada","groups":["a,b","sales"]}"#;
        for (params, expected) in [
            (
                r#"{"n":1.50,"_meta":{"troupe/caller":1,"a":2}}"#,
                format!(r#"{{"_meta":{{"a":2,{own}}},"n":1.50}}"#),
            ),
            (
                r#"{"_meta":{},"\u005fmeta":{"troupe\/caller":1}}"#,
                format!(r#"{{"_meta":{{{own}}}}}"#),
            ),
            (
                r#"{"\ud800":1,"_meta":{"troupe/caller":1}}"#,
                format!(r#"{{"_meta":{{{own}}}}}"#),
            ),
        ] {
            let params = RawValue::from_string(params.to_owned()).ok();
            let sent = params_with_caller(params.as_deref(), Some(&ada()));
            assert_eq!(sent.get(), expected);
            let anonymous = params_with_caller(params.as_deref(), None);
            assert!(!anonymous.get().contains("caller"));
        }
    }
}
