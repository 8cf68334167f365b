//! Troupe's notices in the structured content of results for MCP clients.

use troupe_policy::guards::{has_notice, with_structured_notice};
use troupe_protocol::jsonrpc::{RawReply, edit};
use troupe_protocol::mcp::ListKind;
use troupe_runtime::Deadline;

use super::server::{LISTED_WITHIN, UpstreamHandle};

/// Whether the reply is a result with a notice. Reads only its beginning.
pub(super) fn is_with_notice(reply: &RawReply) -> bool {
    matches!(reply, RawReply::Result(result) if has_notice(result.get()))
}

impl UpstreamHandle {
    /// The tool's reply with its notices in its structured content, if the tool's output schema is known to allow that.
    pub(super) async fn with_structured_notice(&self, tool: &str, reply: RawReply) -> RawReply {
        let RawReply::Result(result) = &reply else {
            return reply;
        };
        if edit::member(result, "structuredContent").is_none() {
            return reply;
        }
        // As given: a client may have listed the tools before a guard removed the schema.
        let tools = self
            .list_as_given(ListKind::Tools, Deadline::within(LISTED_WITHIN))
            .await
            .unwrap_or_default();
        let Some(listed) = tools.iter().find(|listed| listed.name == tool) else {
            return reply;
        };
        let schema = edit::member(&listed.raw, "outputSchema").filter(|schema| schema.get() != "null");
        with_structured_notice(result, schema).map_or(reply, RawReply::Result)
    }
}
