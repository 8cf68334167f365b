//! Requests that a person must first allow at a web address, between a server of 2025-11-25 and a client of 2026-07-28.
//! Pure.
//!
//! The server rejects the request with the error -32042 and the addresses. The client's revision has no such error: there
//! the addresses are the result, and the client repeats its request once the person has been there.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::value::RawValue;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits};
use troupe_protocol::jsonrpc::{ErrorObject, RawReply};
use troupe_protocol::mcp::{Profile, code, method};

/// Addresses that one rejection may name.
const ADDRESSES_MAX: usize = 16;
const INPUT_RESPONSES: &str = "inputResponses";

/// The reply of a legacy server as a modern client like this reads it.
pub fn for_modern(profile: Profile, reply: RawReply) -> RawReply {
    let RawReply::Error(object) = &reply else {
        return reply;
    };
    let error = ErrorObject::read(object).filter(|error| error.code == code::URL_ELICITATION_REQUIRED);
    let Some(error) = error else { return reply };
    let requests = error.data.as_deref().and_then(requests_of);
    let text = match requests {
        Some(requests) if profile.takes_url_elicitation() => {
            let result = format!(r#"{{"resultType":"input_required","inputRequests":{requests}}}"#);
            RawValue::from_string(result).map(RawReply::Result)
        }
        _ => {
            let required = r#"{"requiredCapabilities":{"elicitation":{"url":{}}}}"#;
            let object = edit::error_object(code::MISSING_CLIENT_CAPABILITY, &error.message, Some(required));
            RawValue::from_string(object).map(RawReply::Error)
        }
    };
    text.unwrap_or(reply)
}

/// The member `inputRequests` for these addresses; nothing if there are none.
fn requests_of(data: &RawValue) -> Option<String> {
    let elicitations: Vec<&RawValue> =
        serde_json::from_str(edit::member(data, "elicitations")?.get()).ok()?;
    let mut requests = "{".to_owned();
    for (index, params) in elicitations.into_iter().take(ADDRESSES_MAX).enumerate() {
        edit::member(params, "url")?;
        let id = edit::string_member(params, "elicitationId");
        // 2026-07-28 has no such member.
        let edits = ObjectEdits {
            set: vec![("mode", Cow::Borrowed("\"url\""))],
            remove: vec!["elicitationId"],
        };
        if index > 0 {
            requests.push(',');
        }
        edit::push_string(
            &mut requests,
            &id.unwrap_or_else(|| format!("url-{index}").into()),
        );
        requests.extend([":{\"method\":\"", method::ELICITATION_CREATE, "\",\"params\":"]);
        requests.push_str(&edit::with_members(params, &edits)?);
        requests.push('}');
    }
    requests.push('}');
    (requests != "{}").then_some(requests)
}

/// The parameters of a repeated request without the client's responses, which a legacy server does not know.
///
/// # Errors
/// [`UrlDeclined`] if the person did not go to one of the addresses.
pub fn repeated(params: Option<Box<RawValue>>) -> Result<Option<Box<RawValue>>, UrlDeclined> {
    let Some(given) = params else { return Ok(None) };
    let is_repeated = given.get().contains(INPUT_RESPONSES);
    if !is_repeated {
        return Ok(Some(given));
    }
    let Some(responses) = edit::member(&given, INPUT_RESPONSES) else {
        return Ok(Some(given));
    };
    if is_any_declined(responses) {
        return Err(UrlDeclined);
    }
    let edits = ObjectEdits {
        set: Vec::new(),
        remove: vec![INPUT_RESPONSES],
    };
    let text = edit::with_members(&given, &edits);
    let without = text.and_then(|text| RawValue::from_string(text).ok());
    Ok(Some(without.unwrap_or(given)))
}

fn is_any_declined(responses: &RawValue) -> bool {
    let responses: BTreeMap<String, &RawValue> = serde_json::from_str(responses.get()).unwrap_or_default();
    let actions = responses
        .values()
        .filter_map(|response| edit::string_member(response, "action"));
    actions
        .into_iter()
        .any(|action| matches!(&*action, "decline" | "cancel"))
}

/// The person did not go to an address that the server needs them to visit.
#[derive(Debug, PartialEq, Eq)]
pub struct UrlDeclined;

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use troupe_protocol::mcp::ClientCapabilities;

    const REJECTION: &str = r#"{"code":-32042,"message":"Sign in first.","data":{"elicitations":[
        {"mode":"url","elicitationId":"e1","url":"https://host.example/sign-in","message":"Sign in"}]}}"#;

    fn raw(text: &str) -> Box<RawValue> {
        RawValue::from_string(text.to_owned()).unwrap()
    }

    fn translated(capabilities: &str, error: &str) -> RawReply {
        let profile = Profile::of(&ClientCapabilities::new(raw(capabilities)));
        for_modern(profile, RawReply::Error(raw(error)))
    }

    #[test]
    fn addresses_to_visit_become_input_requests() {
        let RawReply::Result(result) = translated(r#"{"elicitation":{"url":{}}}"#, REJECTION) else {
            panic!("an error")
        };
        let result: serde_json::Value = serde_json::from_str(result.get()).unwrap();
        let expected = serde_json::json!({ "resultType": "input_required", "inputRequests": { "e1": {
            "method": "elicitation/create",
            "params": { "mode": "url", "url": "https://host.example/sign-in", "message": "Sign in" },
        } } });
        assert_eq!(result, expected);
    }

    #[test]
    fn a_client_that_cannot_open_addresses_learns_which_capability_is_missing() {
        let RawReply::Error(error) = translated(r#"{"elicitation":{}}"#, REJECTION) else {
            panic!("a result")
        };
        let error: serde_json::Value = serde_json::from_str(error.get()).unwrap();
        assert_eq!(
            (&error["code"], &error["message"]),
            (&(-32021).into(), &"Sign in first.".into())
        );
        assert!(error["data"]["requiredCapabilities"]["elicitation"]["url"].is_object());
    }

    #[test]
    fn other_errors_stay_as_they_are() {
        let other = r#"{"code":-32602,"message":"no","data":1e400}"#;
        let RawReply::Error(error) = translated(r#"{"elicitation":{"url":{}}}"#, other) else {
            panic!("a result")
        };
        assert_eq!(error.get(), other);
    }

    #[test]
    fn a_repeated_request_reaches_the_server_as_the_first_one_did() {
        let params = |action: &str| {
            let text =
                format!(r#"{{"name":"files","n":1e400,"inputResponses":{{"e1":{{"action":"{action}"}}}}}}"#);
            Some(raw(&text))
        };
        let sent = repeated(params("accept")).unwrap().unwrap();
        assert_eq!(sent.get(), r#"{"name":"files","n":1e400}"#);
        assert_eq!(repeated(params("decline")).unwrap_err(), UrlDeclined);
        assert!(repeated(None).unwrap().is_none());
    }
}
