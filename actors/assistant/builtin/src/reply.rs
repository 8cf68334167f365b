//! The arguments and results of the tools.

use serde::Deserialize;
use serde_json::value::to_raw_value;
use serde_json::{Value, json};
use std::fmt;
use troupe_outbound::BuiltinError;
use troupe_policy::guards::{with_notice, with_structured_notice};
use troupe_protocol::access::EarlierRead;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::jsonrpc::RawReply;
use troupe_providers::Picture;

pub(crate) fn read<T: for<'de> Deserialize<'de>>(arguments: Value) -> Result<T, BuiltinError> {
    serde_json::from_value(arguments).map_err(|error| BuiltinError::InvalidArguments(error.to_string()))
}

pub(crate) fn said(text: &str) -> Value {
    json!({ "content": [{ "type": "text", "text": text }] })
}

/// Declares that a result has no data, so that it does not count for rules with `after`.
pub(crate) fn empty_list(mut result: Value) -> Value {
    result["_meta"][EarlierRead::EMPTY_LIST] = true.into();
    result
}

/// The finished result with these notices behind its text and in its structured content. Scripts report them, too.
pub(crate) fn with_notices(result: Value, notices: Vec<String>) -> Value {
    if notices.is_empty() {
        return result;
    }
    add_notices(&result, notices).unwrap_or(result)
}

fn add_notices(result: &Value, notices: Vec<String>) -> Option<Value> {
    let reply = RawReply::Result(to_raw_value(result).ok()?);
    let RawReply::Result(result) = notices.into_iter().fold(reply, with_notice) else {
        return None;
    };
    let result = with_structured_notice(&result, None).unwrap_or(result);
    serde_json::from_str(result.get()).ok()
}

pub(crate) fn failed(text: &str) -> Value {
    json!({ "content": [{ "type": "text", "text": text }], "isError": true })
}

/// A failure with its stable code.
pub(crate) fn refused(code: Code, reason: impl fmt::Display) -> Value {
    failed(&format!("{reason} ({code})"))
}

pub(crate) fn failure(error: &(impl Coded + fmt::Display)) -> Value {
    refused(error.code(), error)
}

pub(crate) fn stopping() -> Value {
    failed("the node is stopping; retry later")
}

/// A text, and the picture that it is about.
pub(crate) fn shown(text: &str, picture: Option<Picture>) -> Value {
    let image =
        |picture: Picture| json!({ "type": "image", "mimeType": picture.media_type, "data": picture.data });
    let content = std::iter::once(json!({ "type": "text", "text": text })).chain(picture.map(image));
    json!({ "content": content.collect::<Vec<_>>() })
}

/// A result for programs, with the same for clients that read text only: as JSON, or in words.
pub(crate) fn structured(text: Value, content: Value) -> Value {
    let text = match text {
        Value::String(words) => words,
        json => json.to_string(),
    };
    json!({ "content": [{ "type": "text", "text": text }], "structuredContent": content })
}
