//! Results that are too large for a conversation: they are [kept](crate::stored_results), and the client gets a link.

use serde_json::json;
use serde_json::value::RawValue;
use troupe_protocol::jsonrpc::edit;
use troupe_protocol::mcp::{Era, code};
use troupe_protocol::time::Timestamp;

/// How the address of a stored result begins.
pub(crate) const RESULT_SCHEME: &str = "troupe-result://";
/// How much of a result's text stays in the result.
const BEGINNING_CHARS: usize = 1_000;
/// Most stored results in the cluster; further ones are passed on whole.
pub(super) const KEPT_MAX: usize = 10_000;

/// A large result.
pub(super) struct LargeResult<'a> {
    pub tool: &'a str,
    pub result: &'a RawValue,
}

impl LargeResult<'_> {
    /// The result with its beginning and a link in place of its content.
    pub fn link(&self, id: &str, expires_at: Timestamp, era: Era) -> Box<RawValue> {
        let bytes = self.result.get().len();
        let text = format!(
            "{}\n\n[The result is shortened. The linked resource contains all {bytes} bytes until {expires_at}.]",
            truncated(self.result)
        );
        let link = json!({
            "type": "resource_link",
            "uri": format!("{RESULT_SCHEME}{id}"),
            "name": format!("{}-result.json", self.tool),
            "mimeType": "application/json",
            "description": format!("The whole result of {}. Available until {expires_at}.", self.tool),
            "size": bytes,
        });
        let mut result = json!({ "content": [{ "type": "text", "text": text }, link] });
        if edit::member(self.result, "isError").is_some_and(|is_error| is_error.get() == "true") {
            result["isError"] = true.into();
        }
        if era == Era::Modern {
            result["resultType"] = "complete".into();
        }
        RawValue::from_string(result.to_string()).unwrap_or_else(|_| self.result.to_owned())
    }
}

/// The beginning of the texts in a result, or else of its structured content.
fn truncated(result: &RawValue) -> String {
    let content = edit::member(result, "content").map_or("[]", RawValue::get);
    let items: Vec<&RawValue> = serde_json::from_str(content).unwrap_or_default();
    let texts = items
        .into_iter()
        .filter_map(|item| edit::string_member(item, "text"));
    let mut beginning = String::new();
    for text in texts {
        if !beginning.is_empty() {
            beginning.push('\n');
        }
        let left = BEGINNING_CHARS.saturating_sub(beginning.chars().count());
        beginning.extend(text.chars().take(left));
        if left == 0 {
            break;
        }
    }
    match edit::member(result, "structuredContent") {
        Some(structured) if beginning.is_empty() => structured.get().chars().take(BEGINNING_CHARS).collect(),
        _ => beginning,
    }
}

/// The answer to `resources/read` for a stored result.
pub(super) fn contents(uri: &str, content: &[u8], era: Era) -> Option<Box<RawValue>> {
    let text = std::str::from_utf8(content).ok()?;
    let mut result = json!({ "contents": [{ "uri": uri, "mimeType": "application/json", "text": text }] });
    if era == Era::Modern {
        result["resultType"] = "complete".into();
    }
    RawValue::from_string(result.to_string()).ok()
}

/// The error for an address at which there is nothing to read.
pub(super) fn not_found(uri: &str) -> Box<RawValue> {
    let data = json!({ "uri": uri }).to_string();
    let message = "the result has expired or belongs to another caller; repeat the call";
    let error = edit::error_object(code::RESOURCE_NOT_FOUND, message, Some(&data));
    RawValue::from_string(error).unwrap_or_else(|_| RawValue::NULL.to_owned())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_link_has_the_beginning_of_the_result() {
        let text = "é".repeat(5_000);
        let result = json!({ "content": [{ "type": "text", "text": text }], "isError": true });
        let result = RawValue::from_string(result.to_string()).unwrap();
        let large = LargeResult {
            tool: "export",
            result: &result,
        };
        let link = large.link("01X", Timestamp::default(), Era::Modern);
        let link: serde_json::Value = serde_json::from_str(link.get()).unwrap();
        let shown = link["content"][0]["text"].as_str().unwrap();
        assert_eq!(shown.matches('é').count(), BEGINNING_CHARS);
        assert_eq!(link["content"][1]["uri"], "troupe-result://01X");
        assert_eq!(link["isError"], true);
        assert_eq!(link["resultType"], "complete");
    }

    #[test]
    fn a_result_without_text_begins_with_its_structured_content() {
        let result = r#"{"content":[],"structuredContent":{"rows":[1]}}"#;
        assert_eq!(
            truncated(serde_json::from_str(result).unwrap()),
            r#"{"rows":[1]}"#
        );
    }

    #[test]
    fn a_kept_result_is_read_as_it_was() {
        let read = contents("troupe-result://01X", b"{\"content\":[]}", Era::Legacy).unwrap();
        let read: serde_json::Value = serde_json::from_str(read.get()).unwrap();
        assert_eq!(read["contents"][0]["text"], "{\"content\":[]}");
    }
}
