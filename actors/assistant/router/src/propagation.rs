//! Lets the request that changed or checked a server wait for this node's index.

use std::sync::Arc;

use serde_json::json;
use troupe_cluster::ClusterHandle;
use troupe_cluster::link::ServiceError;
use troupe_cluster::propagation::WAIT_FOR_TOOL_INDEX;
use troupe_protocol::error::Code;
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;
use troupe_tools::document::{ContentHash, ToolDocument};

use crate::messages::RouterContext;
use crate::sources::{ToolSource, ToolsDigest};
use crate::state::document;
use crate::{RouterHandle, RouterMessage};

impl RouterHandle {
    /// Answers the nodes that wait for this node's index.
    pub fn serve(&self, cluster: &ClusterHandle) {
        cluster.serve_with(
            WAIT_FOR_TOOL_INDEX,
            &self.shared,
            |router, checked, context| async move { router.wait_for_index(checked, context.deadline).await },
        );
    }
}

impl RouterContext {
    pub(crate) async fn wait_for_index(
        &self,
        checked: Option<ServerName>,
        deadline: Deadline,
    ) -> Result<(), ServiceError> {
        let refreshed = self.mailbox.ask(RouterMessage::Refresh, deadline).await;
        refreshed.map_err(|error| ServiceError::from(&error))?;
        match checked {
            // The tools of personal accounts are read for each search.
            Some(server) if !self.servers.has_personal_accounts(&server) => {
                self.wait_for_tools(&server, deadline).await
            }
            _ => Ok(()),
        }
    }

    /// Waits until the index has the tools that a server lists now.
    async fn wait_for_tools(&self, server: &ServerName, deadline: Deadline) -> Result<(), ServiceError> {
        let listed = match self.servers.present_tools_digest(server, deadline).await? {
            Some(digest) => digest,
            None => read_tools_digest(&*self.servers, server, deadline).await?,
        };
        let is_indexed = || {
            let index = self.index.load();
            digest_tools(index.tools().filter(|tool| *tool.server == *server.as_str())) == listed
        };
        let mut publications = self.publications.subscribe();
        if !is_indexed() {
            // With a full mailbox, the tools are read after the server's next event or pause.
            let _ = self.mailbox.tell(RouterMessage::Checked(server.clone()));
        }
        let indexed = publications.wait_for(|()| is_indexed());
        match tokio::time::timeout_at(deadline.instant(), indexed).await {
            Ok(_) => Ok(()),
            Err(_) => Err(ServiceError::new(
                Code::DeadlineExceeded,
                "the index has other tools than the server lists",
            )),
        }
    }
}

/// The digest of the tools that a server lists to this node.
pub(crate) async fn read_tools_digest(
    source: &dyn ToolSource,
    server: &ServerName,
    deadline: Deadline,
) -> Result<ToolsDigest, ServiceError> {
    let tools = source.tools(server, deadline).await;
    let tools = tools.map_err(|reason| ServiceError::new(Code::UpstreamUnreachable, reason))?;
    let document = document(server, "", &tools).with_read_only(&source.read_only_tools(server));
    Ok(digest_tools(document.tools.iter()))
}

/// Ignores the order of the tools, which some servers change with each list.
fn digest_tools<'a>(tools: impl Iterator<Item = &'a Arc<ToolDocument>>) -> ToolsDigest {
    let mut texts = Vec::new();
    for tool in tools {
        texts.push(
            json!([
                tool.name,
                tool.title,
                tool.description,
                tool.input_schema,
                tool.hints
            ])
            .to_string(),
        );
    }
    texts.sort();
    ContentHash::of(&texts.concat()).0
}
