//! The trace of a client that names its step in the message (`_meta.traceparent`, SEP-414) instead of an HTTP header. Used only
//! if traces are exported.

use troupe_protocol::{
    jsonrpc::{Message, edit},
    mcp::meta,
    trace::{Outcome, TraceParent},
};
use troupe_runtime::trace;

use crate::McpState;

/// Clients choose the IDs of their requests.
const ID_BYTES_MAX: usize = 128;

/// The client's step, unless the request already belongs to its trace.
pub fn parent_of(state: &McpState, message: &Message<'_>) -> Option<TraceParent> {
    if !state.system.traces().is_exported() {
        return None;
    }
    let [parent] = edit::find_in(message.params?, "_meta", [meta::TRACEPARENT]);
    let parent = TraceParent::parse(parent?.get().trim_matches('"'))?;
    let is_known =
        trace::current().is_some_and(|current| current.correlation_id == parent.context.correlation_id);
    (!is_known).then_some(parent)
}

/// Handles a message as a step below that of the client.
pub async fn within<T, E>(
    state: &McpState,
    parent: TraceParent,
    message: &Message<'_>,
    answer: impl Future<Output = Result<T, E>>,
) -> Result<T, E> {
    let outcome_of = |answered: &Result<T, E>| match answered {
        Ok(_) => Outcome::Done,
        Err(_) => Outcome::Failed {
            error: "the message was rejected".to_owned(),
        },
    };
    let title = message.method().to_owned();
    let trace = parent.context.correlation_id;
    let answer = async {
        if let Some(id) = message.id.map(|id| id.get().trim_matches('"')) {
            let id = || &id[..id.floor_char_boundary(ID_BYTES_MAX)];
            state.system.traces().annotate("jsonrpc.request.id", id);
        }
        answer.await
    };
    let step = state
        .system
        .trace(&state.edge_path, "mcp", title, trace, answer, outcome_of);
    trace::below(Some(parent), step).await
}
