//! A further person's process may be unable to write where the first process does: beside its package, or into a file that is locked.

use troupe_policy::guards::with_notice;
use troupe_policy::is_server_error;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::method;

use super::paths_in;
use crate::upstream::failure::sharing_advice;
use crate::upstream::pooled_server::PooledServer;
use crate::upstream::transport::connection::TransportCall;

/// How Node.js, the C library and SQLite name such failures.
const WRITE_FAILURES: [&str; 6] = [
    "EACCES",
    "EROFS",
    "[Errno 13]",
    "Read-only file system",
    "readonly database",
    "database is locked",
];

/// Adds the way to one shared process. A call that names a path has more likely failed at that path.
pub(super) fn with_sharing_notice(
    pooled_server: &PooledServer,
    call: &TransportCall<'_>,
    reply: RawReply,
) -> RawReply {
    if call.method != method::TOOLS_CALL || !pooled_server.is_private() || !is_server_error(&reply) {
        return reply;
    }
    let (RawReply::Result(text) | RawReply::Error(text)) = &reply;
    let has_failed_to_write = WRITE_FAILURES.iter().any(|failure| text.get().contains(failure))
        && pooled_server.config.options.lock().personal.is_some()
        && paths_in(call.params.map_or("", |params| params.get())).is_empty();
    if has_failed_to_write {
        with_notice(reply, format!("{}.", sharing_advice(&pooled_server.name)))
    } else {
        reply
    }
}
