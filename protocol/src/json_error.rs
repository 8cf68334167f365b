//! Errors of JSON documents in words: the field that is wrong, and what it expects.

use serde::de::DeserializeOwned;

use crate::text::abridged;

/// A field's path and serde's message may both quote the input.
const QUOTING_BYTES_MAX: usize = 2 * 1024;

/// Why a JSON document cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum JsonError {
    /// The document is no JSON.
    #[error("{0}")]
    Syntax(String),
    /// The document has another structure. Names the field, the expected value and the position: `callers: expected a list, got
    /// "ada" (line 1 column 30)`.
    #[error("{0}")]
    Structure(String),
}

/// Reads a JSON document. The path is always tracked: to read again after an error would compile two deserializers for each type.
///
/// # Errors
/// Describes the first error in words.
pub fn read<T: DeserializeOwned>(json: &[u8]) -> Result<T, JsonError> {
    let mut json = serde_json::Deserializer::from_slice(json);
    let value = serde_path_to_error::deserialize(&mut json).map_err(describe)?;
    json.end().map_err(syntax_error)?;
    Ok(value)
}

fn syntax_error(error: serde_json::Error) -> JsonError {
    JsonError::Syntax(error.to_string())
}

fn describe(error: serde_path_to_error::Error<serde_json::Error>) -> JsonError {
    let field = abridged(&error.path().to_string(), QUOTING_BYTES_MAX).into_owned();
    let error = error.into_inner();
    if !error.is_data() {
        return syntax_error(error);
    }
    let text = error.to_string();
    let (message, place) = match text.rsplit_once(" at line ") {
        Some((message, place)) => (message, format!(" (line {place})")),
        None => (text.as_str(), String::new()),
    };
    let message = explained(&abridged(message, QUOTING_BYTES_MAX));
    let is_whole_document = field == ".";
    if is_whole_document {
        JsonError::Structure(format!("{message}{place}"))
    } else {
        JsonError::Structure(format!("{field}: {message}{place}"))
    }
}

/// A message of serde without the names of Rust types.
pub(crate) fn explained(message: &str) -> String {
    let types = ["invalid type: ", "invalid value: "];
    let types = types.iter().find_map(|start| message.strip_prefix(start));
    if let Some((got, expected)) = types.and_then(|types| types.rsplit_once(", expected ")) {
        return format!(
            "expected {}, got {}",
            describe_expected(expected),
            describe_got(got)
        );
    }
    let variant = message.strip_prefix("unknown variant ");
    match variant.and_then(|variant| variant.rsplit_once(", expected ")) {
        Some((got, expected)) => format!("expected {expected}, got {got}"),
        None => message.to_owned(),
    }
}

fn describe_expected(expected: &str) -> &str {
    match expected {
        "a sequence" => "a list",
        "a map" => "an object",
        "a boolean" => "true or false",
        "i8" | "i16" | "i32" | "i64" | "isize" | "u8" | "u16" | "u32" | "u64" | "usize" => "a whole number",
        "f32" | "f64" => "a number",
        expected if expected.starts_with("struct ") => "an object",
        expected => expected,
    }
}

fn describe_got(got: &str) -> String {
    match got {
        "map" => "an object".to_owned(),
        "sequence" => "a list".to_owned(),
        got => {
            let kinds = ["string ", "integer ", "floating point ", "boolean "];
            let value = kinds.iter().find_map(|kind| got.strip_prefix(kind));
            value.unwrap_or(got).replace('`', "")
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::access::NewAccessRule;
    use crate::known_fields::KnownFields;

    fn refused<T: DeserializeOwned>(json: &str) -> String {
        read::<T>(json.as_bytes()).err().unwrap().to_string()
    }

    #[test]
    fn the_wrong_field_is_named_with_what_it_expects() {
        let text =
            refused::<KnownFields<NewAccessRule>>(r#"{"effect":"deny","callers":"everyone","servers":[]}"#);
        assert!(
            text.starts_with(r#"callers: expected a list, got "everyone" (line 1 "#),
            "{text}"
        );
        let text = refused::<NewAccessRule>(r#"{"effect":"deny","callers":["everyone"],"servers":["a",7]}"#);
        assert!(text.starts_with("servers[1]: expected a string, got 7"), "{text}");
        let text = refused::<NewAccessRule>(r#"{"effect":"forbid"}"#);
        assert!(
            text.starts_with("effect: expected ") && text.contains(", got `forbid` (line 1 "),
            "{text}"
        );
    }

    #[test]
    fn a_document_that_is_no_json_has_no_field() {
        let text = refused::<NewAccessRule>(r#"{"effect":"#);
        assert!(text.contains("line 1 column 10"), "{text}");
    }

    #[test]
    fn nothing_may_follow_the_document() {
        let text = "trailing characters at line 1 column 5".to_owned();
        assert_eq!(read::<Vec<u8>>(b"[1] 2"), Err(JsonError::Syntax(text)));
    }

    #[test]
    fn raw_values_keep_their_bytes() {
        let raw: Vec<Box<serde_json::value::RawValue>> = read(br#"[{"n": 1.50}]"#).unwrap();
        assert_eq!(raw[0].get(), r#"{"n": 1.50}"#);
    }
}
