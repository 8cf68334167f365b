//! A command without the sandbox gets only the roots of administrators. Servers use roots in place of the folders that the
//! administrator has set, and nothing else limits such a process. For everybody else, the list of roots is empty.

use std::collections::BTreeMap;

use serde_json::value::{RawValue, to_raw_value};
use troupe_protocol::access::Principal;
use troupe_protocol::jsonrpc::edit;

use super::PooledServer;

const INPUT_RESPONSES: &str = "inputResponses";
const NO_ROOTS: &str = r#"{"roots":[]}"#;

/// Of a member that occurs twice, this keeps one, so the server reads what was examined.
type Members<'a> = BTreeMap<String, &'a RawValue>;

impl PooledServer {
    /// Whether this caller's roots are kept from the server. `None` is Troupe itself.
    pub(super) fn withholds_roots_of(&self, principal: Option<&Principal>) -> bool {
        let is_unlimited = self.config.is_process() && self.config.options.lock().sandbox.is_none();
        is_unlimited && principal.is_some_and(|principal| !self.gate.acts_for_admin(principal))
    }
}

/// The parameters of a request to a modern server, whose clients send roots as input. `None` if they have no input. What cannot be
/// read is left out. Pure.
pub(super) fn without_roots_in_input(params: &RawValue) -> Option<Box<RawValue>> {
    let Ok(mut members) = serde_json::from_str::<Members<'_>>(params.get()) else {
        return Some(object(&Members::new()));
    };
    let mut input = None;
    // Some servers match names in any case.
    members.retain(|name, value| {
        let is_input = name.to_uppercase().eq_ignore_ascii_case(INPUT_RESPONSES);
        if is_input {
            input = Some(*value);
        }
        !is_input
    });
    let mut responses: Members<'_> = serde_json::from_str(input?.get()).unwrap_or_default();
    for response in responses.values_mut() {
        if may_have_roots(response) {
            *response = edit::known(NO_ROOTS).unwrap_or(RawValue::NULL);
        }
    }
    let responses = object(&responses);
    members.insert(INPUT_RESPONSES.to_owned(), &responses);
    Some(object(&members))
}

fn may_have_roots(response: &RawValue) -> bool {
    match serde_json::from_str::<Members<'_>>(response.get()) {
        Ok(members) => members.keys().any(|name| name.to_uppercase() == "ROOTS"),
        Err(_) => true,
    }
}

fn object(members: &Members<'_>) -> Box<RawValue> {
    // Texts as keys and JSON as values cannot fail.
    to_raw_value(members).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn roots_in_the_input_of_a_call_are_emptied_however_they_are_written() {
        let emptied = Some(r#"{"inputResponses":{"a":{"roots":[]}}}"#);
        for (params, expected) in [
            (r#"{"arguments":{"roots":["/"]}}"#, None),
            (
                r#"{"inputResponses":{"a":{"roots":[{"uri":"file:///"}]}}}"#,
                emptied,
            ),
            (r#"{"input\u0052esponses":{"a":{"Roots":[1]}}}"#, emptied),
            (
                r#"{"inputResponses":{},"inputResponses":{"a":{"roots":[1]}}}"#,
                emptied,
            ),
            (
                r#"{"n":1e400,"inputResponses":{"a":{"content":{"roots":1}}}}"#,
                Some(r#"{"inputResponses":{"a":{"content":{"roots":1}}},"n":1e400}"#),
            ),
            ("[1]", Some("{}")),
        ] {
            let given = RawValue::from_string(params.to_owned()).unwrap();
            let sent = without_roots_in_input(&given);
            assert_eq!(sent.as_deref().map(RawValue::get), expected, "{params}");
        }
    }
}
