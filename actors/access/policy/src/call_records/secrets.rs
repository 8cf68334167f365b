//! Masks secrets in recorded values. Pure.

use serde_json::Value;
use troupe_secrets::sensitive::{MaskPurpose, Masker};

/// Masks all secrets in a value.
pub(crate) fn mask(value: &mut Value) {
    if let Some(masked) = Masker::of_secrets(MaskPurpose::Record)
        .json(&value.to_string())
        .masked
    {
        *value = serde_json::from_str(&masked).unwrap_or_default();
    }
}

/// A text without its secrets; nothing if it has none.
pub(super) fn masked(text: &str) -> Option<String> {
    Masker::of_secrets(MaskPurpose::Record).text(text)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const MASKED: &str = "[masked]";

    #[test]
    fn secrets_are_found_by_the_names_before_them() {
        let mut value = json!({
            "user": "ana",
            "Api-Key": "1234",
            "max_tokens": 5,
            "nested": [{ "access_token": 5, "password": null }],
            "headers": [{ "name": "Authorization", "value": "x" }, { "name": "Accept", "value": "y" }],
            "command": ["login", "--password", "hunter2", "--verbose"],
        });
        mask(&mut value);
        assert_eq!(
            value,
            json!({
                "user": "ana",
                "Api-Key": MASKED,
                "max_tokens": 5,
                "nested": [{ "access_token": MASKED, "password": null }],
                "headers": [{ "name": "Authorization", "value": MASKED }, { "name": "Accept", "value": "y" }],
                "command": ["login", "--password", MASKED, "--verbose"],
            })
        );
    }

    #[test]
    fn secrets_are_found_within_texts() {
        for (text, expected) in [
            ("use sk-0123456789abcdef, please", "use [masked], please"),
            (
                "curl -H 'Authorization: Bearer abc.def'",
                "curl -H 'Authorization: Bearer [masked]'",
            ),
            ("Authorization: Basic YTpi", "Authorization: Basic [masked]"),
            (
                r#"{"password":"hunter2","id":7}"#,
                r#"{"password":"[masked]","id":7}"#,
            ),
            (r#"{"pin":1234}"#, r#"{"pin":[masked]}"#),
            ("PASSWORD=hunter2 make", "PASSWORD=[masked] make"),
            ("https://a:b@c/d", "https://[masked]@c/d"),
            (
                "https://c/d?id=7&sig=abc&x=y",
                "https://c/d?id=7&sig=[masked]&x=y",
            ),
            ("eyJhbGciOi.eyJzdWIi.c2ln", MASKED),
            ("-----BEGIN PRIVATE KEY-----\nMII", MASKED),
            ("Grüße: ghp_0123456789abcdef…", "Grüße: [masked]…"),
        ] {
            assert_eq!(masked(text).as_deref(), Some(expected), "{text}");
        }
    }

    #[test]
    fn other_texts_stay() {
        for text in [
            "",
            "https://c/d?mail=a@b",
            "install sk-learn: it is free",
            "mailto:a@b.c",
            "at 10:30, 5 tokens = 1 word",
            "the password of the day",
        ] {
            assert_eq!(masked(text), None, "{text}");
        }
    }
}
