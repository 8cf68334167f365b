//! Servers at which each person uses an own account, for MCP clients: a caller without one gets a link to the page on which to
//! connect it.
//!
//! Clients that open addresses for servers (URL elicitation) are given it in the way of their revision: in 2025-11-25 as the error
//! -32042, in 2026-07-28 as a request for input. All others read it in the answer.

use std::collections::BTreeMap;

use serde_json::json;
use serde_json::value::RawValue;
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits};
use troupe_protocol::mcp::{Era, Profile, code, method};
use troupe_protocol::server::ServerName;

use super::ClientRequest;
use crate::answer::GatewayResponse;

/// The name of our request for input, by which a client answers it.
const INPUT: &str = "troupe-account";
const INPUT_RESPONSES: &str = "inputResponses";

/// Whether a request is answered for callers without an account, too.
pub(super) fn is_list(requested: &str) -> bool {
    matches!(
        requested,
        method::TOOLS_LIST
            | method::RESOURCES_LIST
            | method::RESOURCES_TEMPLATES_LIST
            | method::SKILLS_LIST
            | method::PROMPTS_LIST
            | method::PING
            | method::LOGGING_SET_LEVEL
    )
}

/// Whether the client shows its person an address in answer to this request. Who was there without connecting an account is not sent
/// there again.
pub(super) fn opens_addresses(request: &ClientRequest) -> bool {
    let may_wait = matches!(
        request.method.as_str(),
        method::TOOLS_CALL | method::PROMPTS_GET | method::RESOURCES_READ
    );
    let params = request.params.as_deref();
    let was_there = params.is_some_and(|params| params.get().contains(INPUT));
    let profile = match &request.session {
        Some(session) => session.profile,
        None => Profile::of(&request.client.capabilities),
    };
    may_wait && !was_there && profile.takes_url_elicitation()
}

/// The answer that has a client of this era show its person the address.
pub(super) fn answer(client: Era, server: &ServerName, url: &str, message: &str) -> GatewayResponse {
    match client {
        Era::Legacy => {
            let data = json!({
                "code": Code::AccountNeeded.to_string(),
                "elicitations": [{
                    "mode": "url",
                    "elicitationId": format!("account-{server}"),
                    "url": url,
                    "message": message,
                }],
            });
            let code = code::URL_ELICITATION_REQUIRED;
            GatewayResponse::Error {
                code,
                object: edit::error_object(code, message, Some(&data.to_string())).into(),
                not_begun: None,
            }
        }
        Era::Modern => {
            let params = json!({ "mode": "url", "url": url, "message": message });
            let request = json!({ "method": method::ELICITATION_CREATE, "params": params });
            let result = json!({ "resultType": "input_required", "inputRequests": { INPUT: request } });
            GatewayResponse::Result(result.to_string().into())
        }
    }
}

/// The parameters of a repeated request without the response to our own request for input, of which the server knows nothing.
pub(super) fn without_response(params: Option<Box<RawValue>>) -> Option<Box<RawValue>> {
    let params = params?;
    let changed = changed_params(&params);
    Some(changed.unwrap_or(params))
}

fn changed_params(params: &RawValue) -> Option<Box<RawValue>> {
    let responses = edit::member(params, INPUT_RESPONSES)?;
    let mut responses: BTreeMap<String, &RawValue> = serde_json::from_str(responses.get()).ok()?;
    responses.remove(INPUT)?;
    let mut edits = ObjectEdits::default();
    if responses.is_empty() {
        edits.remove.push(INPUT_RESPONSES)
    } else {
        let rest = serde_json::to_string(&responses).ok()?;
        edits.set.push((INPUT_RESPONSES, rest.into()));
    }
    RawValue::from_string(edit::with_members(params, &edits)?).ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn each_era_opens_the_address_in_its_own_way() {
        let server = ServerName::new("github").unwrap();
        let answer = |era| answer(era, &server, "https://troupe.example/#/accounts", "Connect it.");
        let GatewayResponse::Error { code, object, .. } = answer(Era::Legacy) else {
            panic!("a result");
        };
        let error: serde_json::Value = serde_json::from_str(&object).unwrap();
        assert_eq!(code, -32042);
        assert_eq!(
            error["data"]["elicitations"][0]["url"],
            "https://troupe.example/#/accounts"
        );
        let GatewayResponse::Result(result) = answer(Era::Modern) else {
            panic!("an error");
        };
        let result: serde_json::Value = serde_json::from_str(&result).unwrap();
        assert_eq!(result["resultType"], "input_required");
        assert_eq!(result["inputRequests"][INPUT]["params"]["mode"], "url");
    }

    #[test]
    fn the_server_gets_the_repeated_request_as_the_first_one_was() {
        let repeated = |responses: &str| {
            let text = format!(r#"{{"name":"issues","n":1e400,"inputResponses":{responses}}}"#);
            let params = without_response(RawValue::from_string(text).ok());
            params.unwrap().get().to_owned()
        };
        assert_eq!(
            repeated(r#"{"troupe-account":{"action":"accept"}}"#),
            r#"{"name":"issues","n":1e400}"#
        );
        let with_own = repeated(r#"{"troupe-account":{"action":"accept"},"x":{"n":1e400}}"#);
        assert!(
            with_own.contains(r#""inputResponses":{"x":{"n":1e400}}"#),
            "{with_own}"
        );
        assert!(without_response(None).is_none());
    }
}
