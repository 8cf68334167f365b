//! The definitions that count as accepted once a guard holds changed tools: those that servers list when the guard is set.
//!
//! Without these records, the first list after the change of a tool would count, and the change would pass unseen.

use troupe_protocol::guard::GuardDefinition;
use troupe_protocol::mcp::Descriptor;
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{RecordBatch, StoreError};

use super::tool_pinning::{EMPTY_LIST_MARKER, ToolDefinition, ToolRecord, key_of};
use super::{GuardError, GuardsContext, GuardsHandle, TOOLS_AT_ONCE_MAX, definition};

impl GuardsHandle {
    /// Whether this definition makes a guard hold the changed tools of a server that no guard has held so far.
    pub fn begins_to_hold(&self, definition: &GuardDefinition, server: &ServerName) -> bool {
        definition::holds_tools_of(definition, server) && !self.holds_tools_of(server)
    }

    /// Records the definitions that a server lists now as accepted, in place of those of an earlier guard.
    ///
    /// # Errors
    /// When the store fails or the write is not taken.
    pub async fn accept_listed(&self, server: &ServerName, tools: &[Descriptor]) -> Result<(), GuardError> {
        if tools.is_empty() {
            let record = ToolRecord::new(server, EMPTY_LIST_MARKER, ToolDefinition::none());
            self.context
                .trees
                .tools
                .put(&key_of(server, EMPTY_LIST_MARKER), &record)
                .await?;
        }
        for tools in tools.chunks(TOOLS_AT_ONCE_MAX) {
            let batch = self.context.accepting(server, tools)?;
            let deadline = Deadline::within(WRITE_TIMEOUT);
            self.context.trees.store.write_records(batch, deadline).await?;
        }
        Ok(())
    }
}

impl GuardsContext {
    /// The records that differ from what these tools are now.
    fn accepting(&self, server: &ServerName, tools: &[Descriptor]) -> Result<RecordBatch, StoreError> {
        let mut batch = RecordBatch::default();
        for tool in tools {
            let key = key_of(server, &tool.name);
            let record = ToolRecord::new(server, &tool.name, ToolDefinition::of_tool(&tool.raw));
            if self.trees.tools.get(&key)?.as_ref() != Some(&record) {
                self.trees.tools.put_into(&mut batch, &key, &record)?;
            }
        }
        Ok(batch)
    }
}
