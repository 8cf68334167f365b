//! Values of secrets: text, or a field of a JSON object. Errors name fields, never values.

use std::collections::BTreeMap;

use secrecy::SecretString;
use serde_json::value::RawValue;

use super::{SECRET_BYTES_MAX, SourceFailure};

/// The text, or the field of the JSON object in it.
pub(super) fn of_text(text: &str, field: Option<&str>) -> Result<SecretString, SourceFailure> {
    match field {
        Some(_) => of_object(text, field),
        None => checked(text),
    }
}

/// The field of a JSON object; without a name, its only field.
pub(super) fn of_object(object: &str, field: Option<&str>) -> Result<SecretString, SourceFailure> {
    let fields: BTreeMap<String, &RawValue> = serde_json::from_str(object).map_err(|_| {
        missing("the secret is not a JSON object and has no fields; omit #FIELD in the reference")
    })?;
    let value = match field {
        Some(name) => fields
            .get(name)
            .ok_or_else(|| missing(format!("the secret has no field `{name}`")))?,
        None if fields.len() == 1 => fields
            .values()
            .next()
            .ok_or_else(|| missing("the secret has no fields"))?,
        None => {
            let count = fields.len();
            return Err(missing(format!(
                "the secret has {count} fields; add the name of a field to the reference, as in SOURCE:PATH#FIELD"
            )));
        }
    };
    let json = value.get();
    match json.as_bytes().first() {
        Some(b'"') => {
            let text: String = serde_json::from_str(json)
                .map_err(|_| missing("the value of the field is not valid Unicode text"))?;
            let text = zeroize::Zeroizing::new(text);
            checked(&text)
        }
        Some(b'{' | b'[' | b'n') | None => Err(missing("the value of the field is not a string")),
        // A number, or true or false.
        Some(_) => checked(json),
    }
}

fn checked(text: &str) -> Result<SecretString, SourceFailure> {
    match text.len() {
        0 => Err(missing("the secret is empty")),
        bytes if bytes > SECRET_BYTES_MAX => Err(missing(format!(
            "the secret exceeds the limit of {SECRET_BYTES_MAX} bytes"
        ))),
        _ => Ok(SecretString::from(text)),
    }
}

fn missing(reason: impl Into<String>) -> SourceFailure {
    SourceFailure::Missing(reason.into())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use secrecy::ExposeSecret;

    use super::*;

    const OBJECT: &str = r#"{"token":"planted \"x\"","port":5432,"tls":{"a":1},"none":null}"#;

    fn read(object: &str, field: Option<&str>) -> Result<String, String> {
        let value = of_object(object, field).map_err(|error| error.to_string())?;
        Ok(value.expose_secret().to_owned())
    }

    #[test]
    fn a_field_is_text_or_a_number() {
        assert_eq!(read(OBJECT, Some("token")).unwrap(), "planted \"x\"");
        assert_eq!(read(OBJECT, Some("port")).unwrap(), "5432");
        assert_eq!(read(r#"{"token":"alpha"}"#, None).unwrap(), "alpha");
        assert_eq!(of_text("{}", None).unwrap().expose_secret(), "{}");
    }

    #[test]
    fn missing_fields_are_named_without_values() {
        for (object, field, reason) in [
            (OBJECT, Some("key"), "no field `key`"),
            (OBJECT, None, "4 fields"),
            (OBJECT, Some("tls"), "not a string"),
            (OBJECT, Some("none"), "not a string"),
            ("planted", Some("token"), "not a JSON object"),
            (r#"{"token":""}"#, None, "empty"),
        ] {
            let error = read(object, field).unwrap_err();
            assert!(error.contains(reason) && !error.contains("planted"), "{error}");
        }
        let large = "x".repeat(SECRET_BYTES_MAX + 1);
        assert!(of_text(&large, None).is_err());
    }
}
