//! A document or result as the argument of a tool: `{"$insert": ID, "as": "text"}`, or `"as": "base64"`.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::error::{Code, Coded};

/// The member that has the ID.
pub const KEY: &str = "$insert";

/// Stands for the content of a document or result.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ContentReference {
    /// The document or result.
    #[serde(rename = "$insert")]
    pub id: String,
    /// How the tool gets the content.
    #[serde(rename = "as")]
    pub encoding: ContentEncoding,
}

/// How bytes become a string.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ContentEncoding {
    /// They are UTF-8 already.
    Text,
    /// With the standard alphabet and padding.
    Base64,
}

impl ContentReference {
    /// The reference that is the whole of this text. Forms and commands send a value as text if the schema asks for one.
    pub fn parse(text: &str) -> Option<Self> {
        if !text.trim_start().starts_with('{') {
            return None;
        }
        serde_json::from_str(text).ok()
    }

    /// The words that follow [`KEY`] in a text that is not itself a reference, however they are quoted.
    pub fn ids_within(text: &str) -> Vec<&str> {
        if Self::parse(text).is_some() {
            return Vec::new();
        }
        let is_of_id = |letter: char| letter.is_alphanumeric() || letter == '_';
        let rests = text.split(KEY).skip(1);
        let words = rests.filter_map(|rest| {
            rest.split(|letter| !is_of_id(letter))
                .find(|word| !word.is_empty())
        });
        words.collect()
    }

    fn is_in(value: &Value) -> bool {
        match value {
            Value::String(text) => Self::parse(text).is_some(),
            Value::Array(items) => items.iter().any(Self::is_in),
            Value::Object(members) => {
                (members.contains_key(KEY) && Self::deserialize(value).is_ok())
                    || members.values().any(Self::is_in)
            }
            _ => false,
        }
    }
}

/// A reference where nothing resolves it.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the argument {argument:?} uses {KEY}, which works only in a chat; pass the content itself. The tool was not called"
)]
pub struct ReferenceOutsideChat {
    argument: String,
}

impl Coded for ReferenceOutsideChat {
    fn code(&self) -> Code {
        Code::ArgumentsInvalid
    }
}

/// Checks the arguments of a call that is made outside a chat.
///
/// # Errors
/// If one has a reference, which the tool would take for the content.
pub fn check_absent(arguments: &Map<String, Value>) -> Result<(), ReferenceOutsideChat> {
    for (name, value) in arguments {
        if ContentReference::is_in(value) {
            return Err(ReferenceOutsideChat {
                argument: name.clone(),
            });
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn references_within_a_text_are_found() {
        let whole = r#"{"$insert": "r_1", "as": "text"}"#;
        let text = format!("Grüße {whole}, and {{ as: 'base64', $insert: 'r_2' }}. Use $insert.");
        assert_eq!(ContentReference::ids_within(&text), ["r_1", "r_2"]);
        assert_eq!(ContentReference::ids_within(r#"{"$insert": "r_1"}"#), ["r_1"]);
        assert!(ContentReference::ids_within(whole).is_empty());
    }

    #[test]
    fn only_a_complete_reference_is_refused() {
        let is_refused = |value: Value| check_absent(&Map::from_iter([("a".to_owned(), value)])).is_err();
        let reference = json!({ "$insert": "r_1", "as": "text" });
        assert!(is_refused(json!([{ "content": reference }])));
        assert!(is_refused(json!(reference.to_string())));
        // Tools may have an operator of the same name.
        for data in [
            json!({ "$insert": "row" }),
            json!({ "$insert": "row", "as": "first" }),
            json!({ "$insert": "row", "as": "text", "at": 3 }),
            json!(["$insert", "text"]),
            json!(r#"["$insert", "text"]"#),
            json!(format!("Write {reference}")),
        ] {
            assert!(!is_refused(data.clone()), "{data}");
        }
    }
}
