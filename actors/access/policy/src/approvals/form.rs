//! The question in the form that the caller's own MCP client shows (`elicitation/create`). Pure.
//!
//! Servers of 2026-07-28 answer that they want input, and the client repeats the call with it. Troupe does the same in their
//! place; [`REQUEST_STATE`] marks the repeated call and names the approval, so that no answer counts for another call.

use serde_json::json;
use serde_json::value::RawValue;
use troupe_protocol::call_approval::{ApprovalId, CallApproval};
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits};
use troupe_protocol::text::shortened;

/// Marks a call that comes back with the answer. The ID of the approval follows.
const REQUEST_STATE: &str = "troupe-approval:";
/// The name of the question among the inputs.
const INPUT: &str = "approval";
/// How much of the arguments a form shows.
const ARGUMENT_CHARS_MAX: usize = 2_000;

/// What the person at the client answered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FormAnswer {
    Approved,
    Rejected,
    /// The form was closed, or the client could not show it.
    Nothing,
}

impl FormAnswer {
    /// Reads the result of `elicitation/create`.
    pub fn of_result(result: &RawValue) -> Self {
        match edit::string_member(result, "action").as_deref() {
            Some("accept") => Self::Approved,
            Some("decline") => Self::Rejected,
            _ => Self::Nothing,
        }
    }

    /// Reads the response to the request `elicitation/create`.
    pub fn of_response(line: &str) -> Self {
        let response: Option<&RawValue> = serde_json::from_str(line).ok();
        let result = response.and_then(|response| edit::member(response, "result"));
        result.map_or(Self::Nothing, Self::of_result)
    }
}

/// The parameters of `elicitation/create`.
pub fn params(approval: &CallApproval) -> Option<Box<RawValue>> {
    let arguments = approval.arguments.to_string();
    let details = match &approval.after {
        // Private data could follow the part that is shown.
        Some(read) => format!(
            "This client has received {read}, and the call could pass that data on.\n\nArguments: {arguments}"
        ),
        None => format!("Arguments: {}", shortened(&arguments, ARGUMENT_CHARS_MAX)),
    };
    let message = format!(
        "Approve the call to the tool {} at server {}?\n\n{details}",
        approval.tool, approval.server
    );
    let schema = json!({ "type": "object", "properties": {} });
    let params = json!({ "message": message, "requestedSchema": schema });
    RawValue::from_string(params.to_string()).ok()
}

/// The result that asks a client of 2026-07-28 for the answer.
pub fn input_required(approval: ApprovalId, params: &RawValue) -> Option<Box<RawValue>> {
    let result = format!(
        r#"{{"resultType":"input_required","requestState":"{REQUEST_STATE}{approval}","inputRequests":{{"{INPUT}":{{"method":"elicitation/create","params":{params}}}}}}}"#
    );
    RawValue::from_string(result).ok()
}

/// Takes the answer out of the parameters of a repeated call, with the approval that it is about; the server gets the parameters as
/// in the first call.
pub fn take_answer(params: &mut Option<Box<RawValue>>) -> Option<(ApprovalId, FormAnswer)> {
    let given = params
        .as_deref()
        .filter(|given| given.get().contains(REQUEST_STATE))?;
    let approval = edit::string_member(given, "requestState")?;
    let approval = approval.strip_prefix(REQUEST_STATE)?.parse().ok()?;
    let answer = edit::member(given, "inputResponses").and_then(|responses| edit::member(responses, INPUT));
    let answer = answer.map_or(FormAnswer::Nothing, FormAnswer::of_result);
    let edits = ObjectEdits {
        remove: vec!["requestState", "inputResponses"],
        ..ObjectEdits::default()
    };
    let without = edit::with_members(given, &edits);
    *params = without.and_then(|text| RawValue::from_string(text).ok());
    Some((approval, answer))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use ulid::Ulid;

    use super::*;

    #[test]
    fn the_repeated_call_reaches_the_server_as_the_first_one() {
        let approval = ApprovalId::from_ulid(Ulid(7));
        let form = RawValue::from_string("{}".to_owned()).unwrap();
        let asked = input_required(approval, &form).unwrap();
        let state = edit::string_member(&asked, "requestState").unwrap();
        let repeated = |action: &str| {
            let text = format!(
                r#"{{"name":"pay","arguments":{{"n":1e400}},"requestState":"{state}","inputResponses":{{"approval":{{"action":"{action}"}}}}}}"#
            );
            Some(RawValue::from_string(text).unwrap())
        };
        for (action, expected) in [
            ("accept", FormAnswer::Approved),
            ("decline", FormAnswer::Rejected),
            ("cancel", FormAnswer::Nothing),
        ] {
            let mut params = repeated(action);
            assert_eq!(take_answer(&mut params), Some((approval, expected)));
            assert_eq!(params.unwrap().get(), r#"{"name":"pay","arguments":{"n":1e400}}"#);
        }
    }

    #[test]
    fn the_input_of_servers_is_not_taken() {
        let text = r#"{"name":"pay","requestState":"s1","inputResponses":{"approval":{"action":"accept"}}}"#;
        let mut params = Some(RawValue::from_string(text.to_owned()).unwrap());
        assert_eq!(take_answer(&mut params), None);
        assert_eq!(params.unwrap().get(), text);
    }

    #[test]
    fn a_client_that_refuses_the_form_has_answered_nothing() {
        let refused = r#"{"jsonrpc":"2.0","id":1,"error":{"code":-32601,"message":"no"}}"#;
        assert_eq!(FormAnswer::of_response(refused), FormAnswer::Nothing);
        let accepted = r#"{"jsonrpc":"2.0","id":1,"result":{"action":"accept","content":{}}}"#;
        assert_eq!(FormAnswer::of_response(accepted), FormAnswer::Approved);
    }
}
