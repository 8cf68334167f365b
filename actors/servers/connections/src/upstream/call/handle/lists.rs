//! The tools, resources and prompts of one server.

use std::sync::Arc;

use troupe_outbound::UpstreamError;
use troupe_protocol::mcp::{Descriptor, ListKind, PromptDescriptor, ResourceDescriptor, ToolDescriptor};
use troupe_runtime::{Deadline, boxed_future};

use super::server::{CallTarget, UpstreamHandle};

impl UpstreamHandle {
    /// The server's list of this kind, as [guards](troupe_policy::guards) show it. Cached until the server announces a change.
    ///
    /// # Errors
    /// [`UpstreamError`].
    #[boxed_future]
    pub async fn list(
        &self,
        kind: ListKind,
        deadline: Deadline,
    ) -> Result<Arc<Vec<Descriptor>>, UpstreamError> {
        let things = self.list_as_given(kind, deadline).await?;
        match self.gate().guards() {
            Some(guards) => Ok(guards.shown_list(self.name(), kind, things)),
            None => Ok(things),
        }
    }

    /// The list with unchanged entries.
    ///
    /// # Errors
    /// [`UpstreamError`].
    pub async fn list_as_given(
        &self,
        kind: ListKind,
        deadline: Deadline,
    ) -> Result<Arc<Vec<Descriptor>>, UpstreamError> {
        match &self.target {
            CallTarget::Live { pooled_server, .. } => pooled_server.list(kind, deadline).await,
            CallTarget::Placed(placed) => placed.list(kind, deadline).await,
            CallTarget::Builtin(builtin) if kind == ListKind::Tools => Ok(builtin.server.tools()),
            CallTarget::Builtin(_) => Ok(Arc::default()),
        }
    }

    /// The server's tools.
    ///
    /// # Errors
    /// [`UpstreamError`].
    pub async fn tools(&self, deadline: Deadline) -> Result<Arc<Vec<ToolDescriptor>>, UpstreamError> {
        self.list(ListKind::Tools, deadline).await
    }

    /// The server's resources.
    ///
    /// # Errors
    /// [`UpstreamError`].
    pub async fn resources(&self, deadline: Deadline) -> Result<Arc<Vec<ResourceDescriptor>>, UpstreamError> {
        self.list(ListKind::Resources, deadline).await
    }

    /// The server's prompts.
    ///
    /// # Errors
    /// [`UpstreamError`].
    pub async fn prompts(&self, deadline: Deadline) -> Result<Arc<Vec<PromptDescriptor>>, UpstreamError> {
        self.list(ListKind::Prompts, deadline).await
    }
}
