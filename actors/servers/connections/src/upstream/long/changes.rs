//! Calls of tools that are not read-only make the results of their caller's open long calls at that server out of date.

use std::time::Duration;

use troupe_protocol::access::{ToolAnnotation, ToolAnnotations};
use troupe_protocol::long_call::LongCallId;
use troupe_protocol::mcp::{ListKind, method};
use troupe_runtime::Deadline;

use crate::upstream::call::handle::UpstreamHandle;
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::params::Envelope;

/// How long a call waits for the list of tools, which is usually cached.
const LIST_TIMEOUT: Duration = Duration::from_secs(2);

impl UpstreamHandle {
    /// The other long calls that this request makes out of date if it changes something. Reads only memory.
    pub(in crate::upstream) fn open_long_calls(
        &self,
        requested: &str,
        options: &CallOptions,
    ) -> Vec<LongCallId> {
        if requested != method::TOOLS_CALL {
            return Vec::new();
        }
        let Some(results) = self.gate().stored_results() else {
            return Vec::new();
        };
        let Some(principal) = &options.principal else {
            return Vec::new();
        };
        let mut open = results.changes().open_calls(self.name(), principal);
        open.retain(|id| Some(*id) != options.long_call);
        open
    }

    /// Marks these [open calls](Self::open_long_calls), unless the called tool is read-only. Precedes the sending of the call.
    pub(in crate::upstream) async fn note_change(&self, envelope: Envelope<'_>, open: Vec<LongCallId>) {
        if let Some(results) = self.gate().stored_results()
            && !self.is_read_only(&envelope.name().unwrap_or_default()).await
        {
            results.changes().note_change(&open).await;
        }
    }

    /// Whether the server lists the tool as read-only. Without a list, no tool is.
    pub(super) async fn is_read_only(&self, tool: &str) -> bool {
        let listing = self.list_as_given(ListKind::Tools, Deadline::within(LIST_TIMEOUT));
        let tools = listing.await.unwrap_or_default();
        let listed = tools.iter().find(|listed| listed.name == tool);
        listed.is_some_and(|listed| ToolAnnotations::of_tool(&listed.raw).has(ToolAnnotation::ReadOnly))
    }
}
