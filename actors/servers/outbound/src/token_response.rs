//! The responses of OAuth token endpoints, as servers really send them.

use serde_json::Value;

/// A response with a token in the form of RFC 6749, section 5.1. Other responses stay as they are.
///
/// Version 1 of Microsoft Entra ID sends `expires_in` as text. Some of Salesforce's responses have no `token_type`.
pub fn in_standard_form(body: Vec<u8>) -> Vec<u8> {
    let Ok(Value::Object(mut members)) = serde_json::from_slice(&body) else {
        return body;
    };
    if !members.contains_key("access_token") {
        return body;
    }
    if let Some(lifetime) = members.get_mut("expires_in")
        && let Some(text) = lifetime.as_str()
    {
        *lifetime = text.parse::<u64>().ok().into();
    }
    members.entry("token_type").or_insert("Bearer".into());
    Value::Object(members).to_string().into_bytes()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn only_responses_with_a_token_change() {
        let read = |sent: &Value| {
            serde_json::from_slice::<Value>(&in_standard_form(sent.to_string().into())).unwrap()
        };
        assert_eq!(
            read(&json!({ "access_token": "a", "expires_in": "3599", "issued_at": "1278448384422" })),
            json!({ "access_token": "a", "expires_in": 3599, "issued_at": "1278448384422", "token_type": "Bearer" })
        );
        for same in [
            json!({ "access_token": "a", "expires_in": 300, "refresh_expires_in": 0, "token_type": "bearer" }),
            json!({ "error": "invalid_grant", "expires_in": "1" }),
        ] {
            assert_eq!(read(&same), same);
        }
    }
}
