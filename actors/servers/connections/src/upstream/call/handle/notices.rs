//! Troupe's notices in the structured content of results for MCP clients.

use troupe_policy::guards::{has_notice, with_declared_notice, with_structured_notice};
use troupe_policy::stored_results::LongCallOutcome;
use troupe_protocol::access::Principal;
use troupe_protocol::jsonrpc::{RawReply, edit};
use troupe_protocol::long_call::LongCall;
use troupe_protocol::mcp::ListKind;
use troupe_runtime::{Deadline, boxed_future};

use super::UpstreamsHandle;
use super::server::{LIST_TIMEOUT, UpstreamHandle};
use crate::upstream::connection_key::OnBehalfOf;

/// Whether the reply is a result with a notice. Reads only its beginning.
pub(super) fn is_with_notice(reply: &RawReply) -> bool {
    matches!(reply, RawReply::Result(result) if has_notice(result.get()))
}

impl UpstreamsHandle {
    /// The outcome of a long call with its notices in the structured content, for a client that gets it as the result of a task.
    #[boxed_future]
    pub async fn with_structured_notice(
        &self,
        call: &LongCall,
        principal: &Principal,
        mut outcome: LongCallOutcome,
        is_notice_declared: bool,
    ) -> LongCallOutcome {
        if !outcome.reply.as_ref().is_ok_and(is_with_notice) {
            return outcome;
        }
        let on_behalf_of = OnBehalfOf::principal(principal);
        let connected = self
            .get_for(&call.server, &on_behalf_of, Deadline::within(LIST_TIMEOUT))
            .await;
        outcome.reply = match (outcome.reply, connected) {
            (Ok(reply), Ok(upstream)) => Ok(upstream
                .with_structured_notice(&call.tool, reply, is_notice_declared)
                .await),
            (reply, _) => reply,
        };
        outcome
    }
}

impl UpstreamHandle {
    /// The tool's reply with its notices in its structured content, if the tool's output schema is known to allow that.
    pub(super) async fn with_structured_notice(
        &self,
        tool: &str,
        reply: RawReply,
        is_notice_declared: bool,
    ) -> RawReply {
        let RawReply::Result(result) = &reply else {
            return reply;
        };
        if edit::member(result, "structuredContent").is_none() {
            return reply;
        }
        // As given: a client may have listed the tools before a guard removed the schema.
        let tools = self
            .list_as_given(ListKind::Tools, Deadline::within(LIST_TIMEOUT))
            .await
            .unwrap_or_default();
        let Some(listed) = tools.iter().find(|listed| listed.name == tool) else {
            return reply;
        };
        let mut schema = edit::member(&listed.raw, "outputSchema").filter(|schema| schema.get() != "null");
        let is_builtin = self.connection().is_none();
        if is_notice_declared && !is_builtin && schema.and_then(with_declared_notice).is_some() {
            schema = None;
        }
        with_structured_notice(result, schema).map_or(reply, RawReply::Result)
    }
}
