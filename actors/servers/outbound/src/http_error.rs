//! An HTTP error whose body is a JSON-RPC error is the server's reply, and has the status in its data.
//! The failed result of an OpenAPI or gRPC service has it in `_meta`.

use serde_json::Value;
use serde_json::value::RawValue;
use troupe_protocol::failure::{Failure, FailureCause};
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits};

const STATUS_MEMBER: &str = "troupe/httpStatus";

/// A JSON-RPC error with the status that it came with. `None` if the status may be about the request, or the data is no object.
pub fn with_status(error: &RawValue, status: u16) -> Option<Box<RawValue>> {
    if !matches!(status, 401 | 500..) {
        return None;
    }
    let with = |object: &RawValue, name: &str, value: String| {
        edit::with_members(
            object,
            &ObjectEdits {
                set: vec![(name, value.into())],
                ..ObjectEdits::default()
            },
        )
    };
    let data = edit::member(error, "data")
        .filter(|data| data.get() != "null")
        .or(edit::known("{}"))?;
    let data = with(data, STATUS_MEMBER, status.to_string())?;
    RawValue::from_string(with(error, "data", data)?).ok()
}

/// The status that [`with_status`] has added.
pub fn status_of(error: &RawValue) -> Option<u16> {
    edit::member(edit::member(error, "data")?, STATUS_MEMBER)?
        .get()
        .parse()
        .ok()
}

/// The failed result of a tool, with the status of its service.
pub fn result_with_status(mut result: Value, status: Option<u16>) -> Value {
    if let Some(status) = status {
        result["_meta"][STATUS_MEMBER] = status.into();
    }
    result
}

/// The status that [`result_with_status`] has added.
pub fn status_of_result(result: &RawValue) -> Option<u16> {
    let [status] = edit::find_in(result, "_meta", [STATUS_MEMBER]);
    status?.get().parse().ok()
}

/// A JSON-RPC error as a failure, with its HTTP status if it has one.
pub fn rejection(error: &RawValue) -> Failure {
    let http_status = status_of(error);
    let message = edit::string_member(error, "message").unwrap_or(error.get().into());
    Failure::of_response(FailureCause::Rejected { http_status }, message)
}

/// The same for a `request` that opens a session.
pub fn handshake_rejection(request: &str, error: &RawValue) -> Failure {
    let cause = FailureCause::HandshakeRejected {
        request: request.to_owned(),
        http_status: status_of(error),
    };
    Failure {
        cause,
        ..rejection(error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_has_only_the_status_that_was_added() {
        let result =
            serde_json::json!({ "content": [{ "type": "text", "text": "HTTP 500" }], "isError": true });
        for status in [None, Some(503)] {
            let marked =
                serde_json::value::to_raw_value(&result_with_status(result.clone(), status)).unwrap();
            assert_eq!(status_of_result(&marked), status);
        }
    }

    #[test]
    fn a_reply_keeps_its_data_beside_the_status() {
        let error = edit::known(r#"{"code":1,"message":"down","data":{"n":1.50}}"#).unwrap();
        let marked = with_status(error, 503).unwrap();
        assert!(marked.get().contains(r#""n":1.50"#), "{marked}");
        let failure = rejection(&marked);
        assert_eq!(
            (failure.http_status(), failure.server_text.as_str()),
            (Some(503), "down")
        );
        assert!(with_status(error, 400).is_none());
        assert!(with_status(edit::known(r#"{"code":1,"data":"text"}"#).unwrap(), 503).is_none());
    }
}
