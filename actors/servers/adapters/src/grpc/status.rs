//! The errors of a service, and of the connection to it.

use std::collections::BTreeMap;
use std::error::Error;
use std::panic::AssertUnwindSafe;
use std::sync::LazyLock;

use futures::FutureExt;
use prost::Message;
use prost_reflect::prost_types::Any;
use prost_reflect::{DescriptorPool, DynamicMessage};
use tonic::{Code, ConnectError, Status};
use troupe_outbound::BuiltinError;
use troupe_outbound::http_client::connection_cause;
use troupe_protocol::error::innermost;

use super::files::DescriptorFiles;
use super::proto::compile_texts;

/// Details of an error that are shown.
const DETAILS_MAX: usize = 20;

/// The types of details that many services add to errors. The descriptors of a service rarely contain them.
static COMMON_DETAILS: LazyLock<DescriptorPool> = LazyLock::new(|| {
    let text = include_str!("error_details.proto").to_owned();
    let texts = BTreeMap::from([("google/rpc/error_details.proto".to_owned(), text)]);
    let compiled = compile_texts(texts).and_then(|set| DescriptorFiles::of_text(&set)?.pool());
    // A test reads a detail.
    compiled.unwrap_or_default()
});

/// The members of `google.rpc.Status` that `Status` lacks.
#[derive(Clone, PartialEq, Message)]
struct StatusDetails {
    #[prost(message, repeated, tag = "3")]
    details: Vec<Any>,
}

/// The answer of a service. tonic panics if the details of an error are not valid Base64; then the answer is lost.
pub(super) async fn without_panic<T>(answer: impl Future<Output = Result<T, Status>>) -> Result<T, Status> {
    let answer = AssertUnwindSafe(answer).catch_unwind().await;
    answer.unwrap_or_else(|_| Err(Status::from_error("the service sent an invalid response".into())))
}

/// Whether the service itself sent the status.
pub(super) fn is_from_service(status: &Status) -> bool {
    status.source().is_none()
}

/// Whether there is no connection to the service. Then nothing was sent.
pub(super) fn is_not_connected(status: &Status) -> bool {
    let mut source = status.source();
    while let Some(error) = source {
        // hyper cancels requests that were still waiting when the connection closed.
        let is_cancelled = error
            .downcast_ref::<hyper::Error>()
            .is_some_and(hyper::Error::is_canceled);
        if is_cancelled || error.is::<ConnectError>() {
            return true;
        }
        source = error.source();
    }
    false
}

/// The status in words, such as `NOT_FOUND: no order 7`.
pub(super) fn describe(status: &Status) -> String {
    match status.source() {
        Some(source) if is_not_connected(status) => connection_cause(innermost(source)),
        Some(source) => innermost(source).to_string(),
        None if status.message().is_empty() => name_of(status.code()),
        None => format!("{}: {}", name_of(status.code()), status.message()),
    }
}

/// The status as the cause in an error, where the only colon is before the cause: `UNAVAILABLE (draining)`.
pub(super) fn as_cause(status: &Status) -> String {
    match status.source() {
        None if !status.message().is_empty() => format!("{} ({})", name_of(status.code()), status.message()),
        _ => describe(status),
    }
}

/// The status with its details, for the result of a tool. `Err` is for calls that did not reach the service, or whose result
/// is lost.
pub(super) fn text_for_caller(status: &Status, pool: &DescriptorPool) -> Result<String, BuiltinError> {
    if is_not_connected(status) {
        return Err(BuiltinError::Unreachable(as_cause(status)));
    }
    if !is_from_service(status) || status.code() == Code::Unavailable {
        return Err(BuiltinError::Lost(as_cause(status)));
    }
    let mut text = describe(status);
    let details = StatusDetails::decode(status.details()).unwrap_or_default();
    for detail in details.details.iter().take(DETAILS_MAX) {
        text.push('\n');
        text.push_str(&describe_detail(detail, pool));
    }
    Ok(text)
}

/// The HTTP status that corresponds to a failed call, if its code is about the credentials or the service
/// itself. UNKNOWN is not: gRPC libraries send it for any exception, also for one that an argument has caused.
pub(super) fn http_status(status: &Status) -> Option<u16> {
    match status.code() {
        Code::Unauthenticated => Some(401),
        Code::Internal | Code::DataLoss => Some(500),
        Code::Unimplemented => Some(501),
        Code::DeadlineExceeded => Some(504),
        _ => None,
    }
}

fn describe_detail(detail: &Any, pool: &DescriptorPool) -> String {
    let name = detail.type_url.rsplit('/').next().unwrap_or_default();
    let known = pool
        .get_message_by_name(name)
        .or_else(|| COMMON_DETAILS.get_message_by_name(name));
    let json = known.and_then(|message| {
        let detail = DynamicMessage::decode(message, detail.value.as_slice()).ok()?;
        serde_json::to_string(&detail).ok()
    });
    match json {
        Some(json) => format!("{name}: {json}"),
        None => name.to_owned(),
    }
}

/// The name of a code in the gRPC specification: `NOT_FOUND` for `NotFound`.
fn name_of(code: Code) -> String {
    let mut name = String::new();
    for c in format!("{code:?}").chars() {
        if c.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(c.to_ascii_uppercase());
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_code_of_a_status_accuses_the_service() {
        for (status, expected) in [
            (Status::unauthenticated(""), Some(401)),
            (Status::internal("no database"), Some(500)),
            (Status::not_found("UNAUTHENTICATED"), None),
        ] {
            assert_eq!(http_status(&status), expected, "{status}");
        }
    }
}
