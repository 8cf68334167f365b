//! Reads the tools of a URL again after a sign of a new deployment: a session has ended, or a call has failed.
//!
//! Any error counts, because servers report an unknown tool in many ways. The check costs one list. Only if
//! that list has changed do all nodes discard their caches and notify their clients.

use std::time::Duration;

use futures::future::join_all;
use troupe_outbound::UpstreamError;
use troupe_protocol::mcp::{Descriptor, ListKind};
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;

use super::UpstreamConnectionPool;
use super::list_news::{ListNews, RENEWAL_TIMEOUT};
use crate::upstream::pooled_server::lists::read_pages;
use crate::upstream::stored_lists::StoredLists;
use crate::upstream::stored_lists::record::{ListKey, is_same_list};

/// The shortest time between two checks, however many calls fail.
const RECHECK_PAUSE: Duration = Duration::from_secs(5);

impl UpstreamConnectionPool {
    /// Follows a server's error for a call of this tool.
    pub fn note_tool_error(&self, server: &ServerName, tool: &str) {
        let Some(stored) = &self.settings.stored_lists else {
            return;
        };
        if !self.has_shared_url(server) {
            return;
        }
        let connections = self.connections_to(server);
        let mut lists = connections
            .iter()
            .filter_map(|connection| connection.lists.get(ListKind::Tools));
        let is_listed = lists.any(|tools| has_tool(&tools, tool));
        stored.queue_recheck(server, is_listed.then_some(tool));
    }

    /// Whether this is an MCP server at a URL that needs no personal account.
    fn has_shared_url(&self, server: &ServerName) -> bool {
        let transport = self.servers.find(server).and_then(|found| found.transport);
        !self.is_placed(server) && transport.is_some_and(|transport| !transport.is_described())
    }

    /// Reads the shared list of tools without using or changing a cache.
    async fn read_current_tools(&self, server: &ServerName) -> Result<Vec<Descriptor>, UpstreamError> {
        let deadline = Deadline::within(RENEWAL_TIMEOUT);
        let shared = match self.pooled_server(server) {
            Some(shared) => shared,
            None => self.ensure(server, deadline).await?,
        };
        let mut tools = read_pages(&shared, ListKind::Tools, deadline).await?.items;
        tools.retain(|tool| shared.lists.fault_of(&tool.name).is_none());
        Ok(tools)
    }

    /// Checks the queued servers. Never returns.
    pub(super) async fn keep_rechecking(&self, lists: &StoredLists) {
        loop {
            let servers = lists.wait_for_rechecks().await;
            let mut checks = Vec::new();
            for server in servers {
                checks.push(self.recheck_tools(lists, server));
            }
            join_all(checks).await;
            tokio::time::sleep(RECHECK_PAUSE).await;
        }
    }

    async fn recheck_tools(&self, lists: &StoredLists, server: ServerName) {
        let stored = lists.get(&ListKey::shared(&server, ListKind::Tools)).await;
        let read = self.read_current_tools(&server).await;
        // Removed only now: if the read itself finds its session ended, that must not cause another check.
        let recheck = lists.take_recheck(&server);
        // The health check reports a server that does not answer.
        let Some((tools, recheck)) = read.ok().zip(recheck) else {
            return;
        };
        let lacks_tool = recheck.failed_tools.iter().any(|name| !has_tool(&tools, name));
        let former = recheck.former.or(stored);
        let differs = former.is_some_and(|former| !is_same_list(&former.items, &tools));
        if lacks_tool || differs {
            self.send_list_news(ListNews::Outdated(server.clone())).await;
            self.send_list_news(ListNews::Changed(server, ListKind::Tools))
                .await;
        }
    }
}

fn has_tool(tools: &[Descriptor], name: &str) -> bool {
    tools.iter().any(|tool| tool.name == name)
}
