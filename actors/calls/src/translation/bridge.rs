//! Between the eras: what a reply needs so that a client of the other era can read it. Pure.
//!
//! Between peers of one era the bytes pass as they are, except for required members that are missing. The upstream knows its server
//! and adds what requests need; this module has the replies.

use std::borrow::Cow;

use serde_json::value::RawValue;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits};
use troupe_protocol::jsonrpc::{ErrorObject, code as jsonrpc_code};
use troupe_protocol::mcp::{Era, code as mcp_code, meta, method, wants_input};

use super::conformance;

/// A result that a legacy client has no way to take part in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the server requests user input, which requires a client with protocol version 2026-07-28")]
pub struct InputRequired;

/// The TTL of results without one, in milliseconds: not cacheable.
const TTL_MS: &str = "0";

/// A server's result for a client of this era.
///
/// # Errors
/// [`InputRequired`] where a modern server wants more input and the client is legacy.
pub fn result_for<'a>(
    client: Era,
    server: Era,
    method: &str,
    result: &'a RawValue,
) -> Result<Cow<'a, str>, InputRequired> {
    match (client, server) {
        // What is asked of the client instead is made here and is not to be kept.
        (Era::Modern, Era::Legacy) if wants_input(result) => Ok(Cow::Borrowed(result.get())),
        (Era::Modern, Era::Legacy) => Ok(completed(method, result.get())),
        // The member is required, and yet modern servers are about that forget it.
        (Era::Modern, Era::Modern) if !result.get().contains("\"resultType\"") => {
            Ok(completed(method, result.get()))
        }
        (Era::Legacy, Era::Modern) => as_legacy(method, result),
        _ => Ok(Cow::Borrowed(result.get())),
    }
}

/// A result of ours, or of a legacy server, with what every modern result has.
pub fn completed<'a>(method: &str, result: &'a str) -> Cow<'a, str> {
    let Some(members) = result.strip_prefix('{') else {
        return Cow::Borrowed(result);
    };
    // Only results that contain such a word are parsed.
    let has = |key: &str| {
        result.contains(key)
            && serde_json::from_str::<&RawValue>(result).is_ok_and(|raw| edit::member(raw, key).is_some())
    };
    let mut added = String::new();
    let mut add = |key: &str, value: &str| {
        if !has(key) {
            added.extend(["\"", key, "\":", value, ","]);
        }
    };
    add("resultType", "\"complete\"");
    if is_cacheable(method) {
        add("ttlMs", TTL_MS);
        add("cacheScope", "\"private\"");
    }
    if members.trim_start().starts_with('}') {
        added.pop();
    }
    Cow::Owned(["{", &added, members].concat())
}

/// Whether results of this method say how long they may be kept (2026-07-28, server/utilities/caching).
fn is_cacheable(method: &str) -> bool {
    matches!(
        method,
        method::DISCOVER
            | method::TOOLS_LIST
            | method::PROMPTS_LIST
            | method::RESOURCES_LIST
            | method::RESOURCES_TEMPLATES_LIST
            | method::RESOURCES_READ
            | method::SKILLS_LIST
            | method::SKILLS_GET
    )
}

/// The parameters of a legacy client's request for a modern server, which logs only for requests that say from which
/// level on. What the client itself says there counts.
pub(crate) fn with_log_level(params: Option<Box<RawValue>>, level: &str) -> Option<Box<RawValue>> {
    let empty = || RawValue::from_string("{}".to_owned()).ok();
    let params = params.or_else(empty)?;
    let meta = edit::member(&params, "_meta");
    if meta.is_some_and(|meta| edit::member(meta, meta::LOG_LEVEL).is_some()) {
        return Some(params);
    }
    let set = |object: &RawValue, key: &str, value: String| {
        let edits = ObjectEdits {
            set: vec![(key, Cow::Owned(value))],
            remove: Vec::new(),
        };
        edit::with_members(object, &edits)
    };
    let meta = meta.map(ToOwned::to_owned).or_else(empty)?;
    let changed = set(&meta, meta::LOG_LEVEL, format!("\"{level}\""));
    let changed = changed.and_then(|meta| set(&params, "_meta", meta));
    // Parameters that are not an object pass unchanged: the server reports the error.
    Some(
        changed
            .and_then(|text| RawValue::from_string(text).ok())
            .unwrap_or(params),
    )
}

fn as_legacy<'a>(method: &str, result: &'a RawValue) -> Result<Cow<'a, str>, InputRequired> {
    const MODERN_MEMBERS: [&str; 3] = ["resultType", "ttlMs", "cacheScope"];
    if wants_input(result) {
        return Err(InputRequired);
    }
    let mut edits = ObjectEdits {
        set: Vec::new(),
        remove: MODERN_MEMBERS.to_vec(),
    };
    // Every result says which server gave it, icons included. Older clients know that from `initialize`.
    if result.get().contains(meta::SERVER_INFO)
        && let Some(meta) = edit::member(result, "_meta")
    {
        let without = ObjectEdits {
            set: Vec::new(),
            remove: vec![meta::SERVER_INFO],
        };
        match edit::with_members(meta, &without) {
            Some(meta) if meta != "{}" => edits.set.push(("_meta", Cow::Owned(meta))),
            _ => edits.remove.push("_meta"),
        }
    }
    match method {
        method::TOOLS_LIST => {
            let tools = conformance::tools_for_legacy(result);
            edits.set.extend(tools.map(|tools| ("tools", Cow::Owned(tools))));
        }
        // Only objects were allowed; the same is in `content` as text.
        method::TOOLS_CALL if result.get().contains("structuredContent") => {
            let content = edit::member(result, "structuredContent");
            if content.is_some_and(|content| !content.get().starts_with('{')) {
                edits.remove.push("structuredContent");
            }
        }
        _ => {}
    }
    Ok(edit::with_members(result, &edits).map_or(Cow::Borrowed(result.get()), Cow::Owned))
}

/// A server's error for a client of another era: the code for a resource that does not exist has changed.
pub fn error_for<'a>(client: Era, server: Era, method: &str, error: &'a RawValue) -> Cow<'a, str> {
    let is_about = |code: i64| ErrorObject::read(error).filter(|error| error.code == code);
    let code = match (client, server) {
        (Era::Modern, _) if is_about(mcp_code::RESOURCE_NOT_FOUND).is_some() => jsonrpc_code::INVALID_PARAMS,
        // The address in `data` tells a missing resource from other wrong parameters (2026-07-28, server/resources).
        (Era::Legacy, Era::Modern)
            if method == method::RESOURCES_READ
                && is_about(jsonrpc_code::INVALID_PARAMS)
                    .and_then(|error| error.data)
                    .is_some_and(|data| edit::member(&data, "uri").is_some()) =>
        {
            mcp_code::RESOURCE_NOT_FOUND
        }
        _ => return Cow::Borrowed(error.get()),
    };
    let edits = ObjectEdits {
        set: vec![("code", Cow::Owned(code.to_string()))],
        remove: Vec::new(),
    };
    edit::with_members(error, &edits).map_or(Cow::Borrowed(error.get()), Cow::Owned)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn raw(text: &str) -> &RawValue {
        serde_json::from_str(text).unwrap()
    }

    #[test]
    fn between_peers_of_one_era_nothing_changes() {
        let odd = r#"{ "x" : 1e400 , "resultType":"complete"}"#;
        for era in [Era::Legacy, Era::Modern] {
            assert!(
                matches!(result_for(era, era, "tools/list", raw(odd)), Ok(Cow::Borrowed(same)) if same == odd)
            );
        }
    }

    #[test]
    fn a_modern_result_without_a_type_is_complete() {
        let result = result_for(Era::Modern, Era::Modern, "tools/call", raw(r#"{"content":[]}"#)).unwrap();
        assert_eq!(result, r#"{"resultType":"complete","content":[]}"#);
    }

    #[test]
    fn legacy_results_get_the_members_of_modern_ones() {
        let of = |method, text| {
            result_for(Era::Modern, Era::Legacy, method, raw(text))
                .unwrap()
                .into_owned()
        };
        assert_eq!(
            of("tools/call", r#"{"content":[]}"#),
            r#"{"resultType":"complete","content":[]}"#
        );
        assert_eq!(of("tools/call", "{}"), r#"{"resultType":"complete"}"#);
        assert_eq!(of("tools/call", "{ }"), r#"{"resultType":"complete" }"#);
        assert_eq!(
            of("tools/list", r#"{"tools":[],"ttlMs":5}"#),
            r#"{"resultType":"complete","cacheScope":"private","tools":[],"ttlMs":5}"#
        );
        assert_eq!(
            of("tools/call", r#"{"content":["resultType"]}"#),
            r#"{"resultType":"complete","content":["resultType"]}"#
        );
    }

    #[test]
    fn modern_results_lose_members_unknown_to_legacy_clients() {
        let of = |text| result_for(Era::Legacy, Era::Modern, "tools/list", raw(text)).map(Cow::into_owned);
        let result = r#"{"resultType":"complete","tools":[{"x":1e400}],"ttlMs":5,"cacheScope":"public"}"#;
        assert_eq!(of(result).unwrap(), r#"{"tools":[{"x":1e400}]}"#);
        assert_eq!(
            of(r#"{"resultType":"input_required","requestState":"x"}"#),
            Err(InputRequired)
        );
    }

    #[test]
    fn older_clients_get_results_that_they_can_read() {
        let of = |method, text| {
            result_for(Era::Legacy, Era::Modern, method, raw(text))
                .unwrap()
                .into_owned()
        };
        let called = r#"{"content":[],"structuredContent":[1],"_meta":{"io.modelcontextprotocol/serverInfo":{"name":"x"}}}"#;
        assert_eq!(of("tools/call", called), r#"{"content":[]}"#);
        let kept = r#"{"structuredContent":{"a":1},"_meta":{"x":1}}"#;
        assert_eq!(of("tools/call", kept), kept);
        assert_eq!(
            of(
                "tools/list",
                r#"{"tools":[{"name":"a","outputSchema":{"type":"array"}},{"name":"b"}]}"#
            ),
            r#"{"tools":[{"name":"a"},{"name":"b"}]}"#
        );
    }

    #[test]
    fn a_legacy_clients_level_goes_with_its_requests() {
        let level = |params: Option<&str>| {
            let params = params.map(|text| raw(text).to_owned());
            with_log_level(params, "info").unwrap().get().to_owned()
        };
        let key = "io.modelcontextprotocol/logLevel";
        assert_eq!(level(None), format!(r#"{{"_meta":{{"{key}":"info"}}}}"#));
        assert_eq!(
            level(Some(r#"{"name":"x","_meta":{"progressToken":1}}"#)),
            format!(r#"{{"name":"x","_meta":{{"progressToken":1,"{key}":"info"}}}}"#)
        );
        let own = format!(r#"{{"_meta":{{"{key}":"error"}}}}"#);
        assert_eq!(level(Some(&own)), own);
        assert_eq!(level(Some("[1]")), "[1]");
    }

    #[test]
    fn the_code_of_a_missing_resource_is_that_of_the_clients_revision() {
        let error = r#"{"code":-32002,"message":"gone","data":{"uri":"x"}}"#;
        let read = "resources/read";
        assert_eq!(error_for(Era::Legacy, Era::Legacy, read, raw(error)), error);
        let modern = error_for(Era::Modern, Era::Legacy, read, raw(error));
        assert_eq!(modern, r#"{"code":-32602,"message":"gone","data":{"uri":"x"}}"#);
        assert_eq!(error_for(Era::Legacy, Era::Modern, read, raw(&modern)), error);
        let wrong = r#"{"code":-32602,"message":"wrong"}"#;
        assert_eq!(error_for(Era::Legacy, Era::Modern, read, raw(wrong)), wrong);
    }
}
