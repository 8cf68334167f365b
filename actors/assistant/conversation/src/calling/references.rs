//! Documents and results as arguments: `{"$insert": ID, "as": "text"}`, or `"as": "base64"`.
//!
//! The steps store the reference. Its content is read with a call of `read_document` or `read_result`, once for the plan and once
//! for the call, so that rights, rules, guards and call records apply as for any other read.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::value::to_raw_value;
use serde_json::{Value, json};
use troupe_outbound::ResultUse;
use troupe_policy::CallContext;
use troupe_protocol::access::Principal;
use troupe_protocol::approval::Approval;
use troupe_protocol::content_reference::{ContentEncoding, ContentReference, KEY};
use troupe_protocol::conversation::InsertedContent;
use troupe_protocol::conversation::ToolCall;
use troupe_protocol::document::DocumentId;
use troupe_protocol::error::Code;
use troupe_protocol::error::Coded;
use troupe_protocol::error::Problem;
use troupe_protocol::mcp::method;
use troupe_protocol::server::ServerName;
use troupe_router::responder::Toolbox;
use troupe_tool_calls::CallExtras;
use troupe_tools::Arguments;
use troupe_tools::SERVER_NAME;
use troupe_tools::results;

use super::toolbox::TurnTools;

/// References in one call, and the size of their contents together.
const REFERENCES_MAX: usize = 20;
pub const INSERTED_BYTES_MAX: usize = 16 << 20;
const PREVIEW_CHARS: usize = 200;
/// About what a reference adds to a request for approval.
pub(crate) const SUMMARY_BYTES: usize = 1_000;
/// If the arguments of a script's call are too large for a step, longer strings become documents.
const INLINE_BYTES_MAX: usize = 2_048;

/// What a built-in tool returns for [`ResultUse::Argument`].
#[derive(Debug, Serialize, Deserialize)]
pub struct ReferencedContent {
    name: String,
    size_bytes: usize,
    /// A text is not encoded, so that guards can read it.
    encoding: ContentEncoding,
    data: String,
    /// The text of a file that is not UTF-8, for guards.
    extracted_text: String,
    /// Shows whether a guard has changed the data or the text.
    checksum: u32,
}

impl ReferencedContent {
    pub fn new(name: String, bytes: &[u8], extracted_text: String) -> Self {
        let (encoding, data) = match std::str::from_utf8(bytes) {
            Ok(text) => (ContentEncoding::Text, text.to_owned()),
            Err(_) => (ContentEncoding::Base64, STANDARD.encode(bytes)),
        };
        Self {
            name,
            size_bytes: bytes.len(),
            encoding,
            checksum: checksum(&data, &extracted_text),
            data,
            extracted_text,
        }
    }

    fn text(&self) -> &str {
        match self.encoding {
            ContentEncoding::Text => &self.data,
            ContentEncoding::Base64 => &self.extracted_text,
        }
    }

    fn summary(&self, id: String) -> InsertedContent {
        let preview = match self.encoding {
            ContentEncoding::Text => self.data.chars().take(PREVIEW_CHARS).collect(),
            ContentEncoding::Base64 => String::new(),
        };
        InsertedContent {
            id,
            name: self.name.clone(),
            size_bytes: self.size_bytes as u64,
            preview,
        }
    }

    fn encode(self, wanted: ContentEncoding) -> Result<String, ReferenceError> {
        if checksum(&self.data, &self.extracted_text) != self.checksum {
            return Err(ReferenceError::Changed(self.name));
        }
        match (self.encoding, wanted) {
            (ContentEncoding::Text, ContentEncoding::Base64) => Ok(STANDARD.encode(self.data)),
            (ContentEncoding::Base64, ContentEncoding::Text) => Err(ReferenceError::NotText(self.name)),
            _ => Ok(self.data),
        }
    }
}

fn checksum(data: &str, text: &str) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(data.as_bytes());
    hasher.update(text.as_bytes());
    hasher.finalize()
}

pub(crate) struct ResolvedReferences {
    pub inserted: Vec<InsertedContent>,
    /// The arguments with texts instead of Base64, if any content was encoded.
    pub readable: Option<Value>,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum ReferenceError {
    #[error(r#"a reference must be the object {{"$insert": ID, "as": "text"}} or have "as": "base64" ({0})"#)]
    Malformed(#[from] serde_json::Error),
    #[error(
        "a call may insert {REFERENCES_MAX} documents or results, with {INSERTED_BYTES_MAX} bytes together"
    )]
    TooLarge,
    #[error(r#"{0} is not a text in UTF-8; insert it with "as": "base64""#)]
    NotText(String),
    #[error("a guard has changed the content of {0}, so it cannot be inserted")]
    Changed(String),
    #[error("inserting this content requires the right to call troupe/{0} without an approval")]
    NotPermitted(&'static str),
    #[error(
        r#"the reference to {0} is within a longer text or malformed, so the tool would not get the content. The whole argument must be {{"$insert": "{0}", "as": "text"}} or have "as": "base64"; join texts in a script"#
    )]
    WithinText(String),
    #[error("cannot insert {id}: {reason}")]
    Unreadable { id: String, reason: String },
}

impl Coded for ReferenceError {
    fn code(&self) -> Code {
        match self {
            Self::Changed(_) | Self::NotPermitted(_) => Code::CallForbidden,
            _ => Code::ArgumentsInvalid,
        }
    }
}

/// The built-in tool that reads what this ID names, and the name of its argument.
fn reading_tool(id: &str) -> (&'static str, &'static str) {
    if id.starts_with("r_") {
        ("read_result", "result")
    } else {
        ("read_document", "document")
    }
}

/// Also the ID of a reference in quotes, which a model writes where the schema asks for a string.
fn referenced_id(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(ContentReference::parse(text)?.id),
        _ => value[KEY].as_str().map(str::to_owned),
    }
}

/// The built-in tools that the references in these arguments call.
pub(crate) fn reads(value: &Value) -> Vec<&'static str> {
    if let Some(id) = referenced_id(value) {
        return vec![reading_tool(&id).0];
    }
    match value {
        Value::Array(items) => items.iter().flat_map(reads).collect(),
        Value::Object(members) => members.values().flat_map(reads).collect(),
        _ => Vec::new(),
    }
}

pub(crate) fn are_in(arguments: &Value) -> bool {
    !reads(arguments).is_empty()
}

/// The IDs of the references that are malformed or only a part of a string. Nothing resolves them.
pub(crate) fn ids_within_texts(value: &Value) -> Vec<String> {
    match value {
        Value::String(text) => {
            let ids = ContentReference::ids_within(text).into_iter();
            ids.map(str::to_owned).collect()
        }
        Value::Array(items) => items.iter().flat_map(ids_within_texts).collect(),
        Value::Object(members) => members.values().flat_map(ids_within_texts).collect(),
        _ => Vec::new(),
    }
}

/// The values within this one that match.
fn find(value: &mut Value, matches: fn(&Value) -> bool) -> Vec<&mut Value> {
    let children: Vec<&mut Value> = match value {
        Value::Array(items) => items.iter_mut().collect(),
        Value::Object(members) => members.values_mut().collect(),
        _ => Vec::new(),
    };
    let mut found = Vec::new();
    for child in children {
        if matches(child) {
            found.push(child);
        } else {
            found.extend(find(child, matches));
        }
    }
    found
}

/// Replaces the references by their contents.
pub(crate) async fn resolve(
    arguments: &mut Value,
    tools: &TurnTools,
) -> Result<ResolvedReferences, ReferenceError> {
    let mut inserted = Vec::new();
    let mut bytes = 0;
    let mut readable = arguments.clone();
    let mut has_encoded = false;
    let is_reference = |value: &Value| referenced_id(value).is_some();
    for (value, text) in find(arguments, is_reference)
        .into_iter()
        .zip(find(&mut readable, is_reference))
    {
        let reference = match &*value {
            Value::String(text) => serde_json::from_str(text)?,
            object => ContentReference::deserialize(object)?,
        };
        let content = read(&reference.id, tools).await?;
        bytes += content.size_bytes;
        if inserted.len() == REFERENCES_MAX || bytes > INSERTED_BYTES_MAX {
            return Err(ReferenceError::TooLarge);
        }
        inserted.push(content.summary(reference.id));
        has_encoded |= reference.encoding == ContentEncoding::Base64;
        *text = content.text().into();
        *value = content.encode(reference.encoding)?.into();
    }
    Ok(ResolvedReferences {
        inserted,
        readable: has_encoded.then_some(readable),
    })
}

/// Shows the guards of a call its arguments before they are encoded. They cannot mask a part of a file, so a change is a refusal.
pub(crate) async fn check_guards(
    call: &ToolCall,
    readable: &Value,
    tools: &TurnTools,
) -> Result<(), Box<Problem>> {
    let Some(upstreams) = tools.caller.upstreams() else {
        return Ok(());
    };
    let server = ServerName::new(&call.server)
        .map_err(|error| Problem::new(Code::InvalidServerName, error.to_string()))?;
    let params = to_raw_value(&json!({ "name": call.tool, "arguments": readable }))
        .map_err(|error| Problem::new(Code::Internal, error.to_string()))?;
    let principal = Principal {
        via: tools.policy.via.clone(),
        ..tools.calling_principal()
    };
    let source = upstreams.source();
    let request = CallContext::new(&source, &principal, &server, method::TOOLS_CALL, Some(&params));
    if upstreams.gate().guards_change(&request, tools.deadline).await? {
        return Err(Problem::new(
            Code::GuardRefused,
            "a guard would change the arguments of a call that sends a file",
        )
        .into());
    }
    Ok(())
}

async fn read(id: &str, tools: &TurnTools) -> Result<ReferencedContent, ReferenceError> {
    let (name, argument) = reading_tool(id);
    let is_permitted = tools
        .tool(SERVER_NAME, name)
        .is_some_and(|tool| tools.policy.of(&tool) == Approval::Auto && !tools.is_asked_after_read(&tool));
    if !is_permitted {
        return Err(ReferenceError::NotPermitted(name));
    }
    let extras = CallExtras {
        result_use: ResultUse::Argument,
        is_further: true,
        ..CallExtras::default()
    };
    let arguments = Arguments::from_iter([(argument.to_owned(), id.into())]);
    let principal = tools.calling_principal();
    let unreadable = |reason| ReferenceError::Unreadable {
        id: id.to_owned(),
        reason,
    };
    let called = tools
        .caller
        .call_with(SERVER_NAME, name, arguments, &principal, tools.deadline, extras);
    let result = called
        .await
        .map_err(|failure| unreadable(failure.problem.detail))?;
    ReferencedContent::deserialize(&result["structuredContent"]).map_err(|_| {
        // The tool's text ends with a code, and this error adds its own.
        let own_code = format!(" ({})", Code::ArgumentsInvalid);
        unreadable(results::of_result(&result).trim_end_matches(&own_code).to_owned())
    })
}

/// The strings that become documents if the arguments are too large for a step.
pub(crate) fn long_strings(arguments: &mut Value) -> Vec<&mut Value> {
    let mut found = find(arguments, |value| {
        value.as_str().is_some_and(|text| text.len() > INLINE_BYTES_MAX)
    });
    found.truncate(REFERENCES_MAX);
    found
}

pub(crate) fn to_text_of(document: DocumentId) -> Value {
    json!({ KEY: document, "as": ContentEncoding::Text })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn content_is_inserted_exactly_or_not_at_all() {
        let content = |bytes: &[u8]| ReferencedContent::new("a".to_owned(), bytes, String::new());
        assert_eq!(
            content(b"\xef\xbb\xbfa\r\n")
                .encode(ContentEncoding::Text)
                .unwrap(),
            "\u{feff}a\r\n"
        );
        assert_eq!(content(b"abc").encode(ContentEncoding::Base64).unwrap(), "YWJj");
        assert_eq!(content(b"\xff").encode(ContentEncoding::Base64).unwrap(), "/w==");
        assert!(matches!(
            content(b"\xff").encode(ContentEncoding::Text),
            Err(ReferenceError::NotText(_))
        ));
        let masked = ReferencedContent {
            data: "***".to_owned(),
            ..content(b"abc")
        };
        assert!(matches!(
            masked.encode(ContentEncoding::Text),
            Err(ReferenceError::Changed(_))
        ));
    }

    #[test]
    fn a_text_that_mentions_a_reference_is_none() {
        let reference = json!({ "$insert": "r_1", "as": "text" });
        assert!(!are_in(&json!({ "a": format!("Write {reference}"), "b": "r_1" })));
        assert_eq!(reads(&json!({ "a": [{ "b": reference }] })), ["read_result"]);
    }
}
