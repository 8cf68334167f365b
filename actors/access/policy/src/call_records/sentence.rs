//! Why a call ended as it did, in words. Only the record is read, so that a rule that has changed since is not quoted as the cause.
//! Pure.

use troupe_protocol::call_record::{CallRecord, CallRecordOutcome, Decider, DeciderKind};
use troupe_protocol::error::Code;

/// What decided the call. Records of permitted calls, and those of 0.3, have no more than the ID of a rule.
pub fn decider_of(record: &CallRecord) -> Option<Decider> {
    if record.decided_by.is_some() {
        return record.decided_by.clone();
    }
    let rule = record.rule.as_ref()?;
    let reason = match (record.outcome, code_of(record)) {
        (CallRecordOutcome::Answered, _) => match &record.approved_by {
            Some(approver) => format!("{approver} approved it, as an access rule required"),
            None => "an access rule allowed it".to_owned(),
        },
        // A later step has failed, even if its error is about rights.
        (CallRecordOutcome::Lost, _) => return None,
        (_, Some(Code::AccessDenied)) => "an access rule denied it".to_owned(),
        (_, Some(code @ (Code::ApprovalNeeded | Code::ApprovalRejected))) => cause_of(code),
        // The rule has permitted the call, and something else has ended it.
        _ => return None,
    };
    Some(Decider {
        kind: DeciderKind::Rule,
        name: rule.clone(),
        rule: Some(rule.clone()),
        reason,
    })
}

/// The sentence names nothing that the record lacks, so a record without users and rules gives a sentence without them.
pub fn sentence_of(record: &CallRecord) -> String {
    let code = code_of(record);
    let reason = decider_of(record).map(|decider| decider.reason);
    let rejection = record
        .http_status
        .map(|status| format!("the server returned HTTP {status}"));
    let cause = reason.or(rejection).or_else(|| code.map(cause_of));
    match (record.outcome, cause) {
        (CallRecordOutcome::Answered, Some(cause)) => format!("The server answered the call; {cause}."),
        (CallRecordOutcome::Answered, None) => "The server answered the call.".to_owned(),
        (CallRecordOutcome::ToolError, _) => match &record.error {
            Some(error) => format!("The server returned an error: \"{error}\"."),
            None => "The server returned an error.".to_owned(),
        },
        (CallRecordOutcome::Refused, Some(cause)) => format!("Troupe refused the call, because {cause}."),
        (CallRecordOutcome::Refused, None) => "Troupe refused the call.".to_owned(),
        (CallRecordOutcome::Cancelled, Some(cause)) => format!("Troupe ended the running call, because {cause}."),
        (CallRecordOutcome::Cancelled, None) => {
            "The caller stopped waiting, or an operator cancelled the call, before the server answered.".to_owned()
        }
        (CallRecordOutcome::Lost, _) if code == Some(Code::CallOutcomeUnknown) => {
            "The outcome is unknown, because the node that ran the call failed; check at the server whether the call took effect."
                .to_owned()
        }
        (CallRecordOutcome::Lost, Some(cause)) => match &record.error {
            Some(error) => format!("The caller got no result, because {cause}: \"{error}\"."),
            None => format!("The caller got no result, because {cause}."),
        },
        (CallRecordOutcome::Lost, None) => "The caller got no result.".to_owned(),
    }
}

fn code_of(record: &CallRecord) -> Option<Code> {
    record.code.as_ref()?.parse().ok()
}

/// What a code alone says of the cause.
fn cause_of(code: Code) -> String {
    let cause = match code {
        Code::AccessDenied => "the caller had no right to it",
        Code::LimitReached => "a limit did not admit it",
        Code::GuardRefused => "a guard did not pass its arguments or its result",
        Code::ToolHeld => "the tool's changed definition had not been accepted",
        Code::ApprovalNeeded => "it lacked the approval that an access rule required",
        Code::ApprovalRejected => "an approver rejected it",
        _ => return format!("of error {code} ({})", code.entry().title),
    };
    cause.to_owned()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    /// A record as 0.3 wrote it.
    fn record(outcome: &str, code: Option<&str>) -> CallRecord {
        let id = "01KB3Z5V9G8M4N2P6Q7R8S9T0W";
        let record = json!({
            "id": id, "at": "2026-12-01T00:00:00Z", "duration_us": 1, "node": id, "principal": "ada", "server": "shop",
            "method": "tools/call", "outcome": outcome, "code": code, "rule": id,
        });
        serde_json::from_value(record).unwrap()
    }

    #[test]
    fn a_rule_that_permitted_the_call_is_not_blamed_for_its_end() {
        for (outcome, code, is_by_rule, words) in [
            ("answered", None, true, "an access rule allowed it"),
            ("refused", Some("T4012"), true, "an access rule denied it"),
            ("cancelled", Some("T4012"), true, "ended the running call"),
            ("refused", Some("T4201"), true, "lacked the approval"),
            ("refused", Some("T4013"), false, "a limit"),
            ("refused", Some("T4211"), false, "a guard"),
            ("tool_error", None, false, "returned an error"),
            ("cancelled", None, false, "stopped waiting"),
            ("lost", Some("T3003"), false, "of error T3003 (server timeout)"),
            ("lost", Some("T4012"), false, "had no right"),
            ("lost", Some("T3021"), false, "outcome is unknown"),
            ("lost", Some("T0001"), false, "no result."),
        ] {
            let record = record(outcome, code);
            let sentence = sentence_of(&record);
            assert!(sentence.contains(words), "{sentence}");
            assert_eq!(decider_of(&record).is_some(), is_by_rule, "{sentence}");
        }
    }
}
