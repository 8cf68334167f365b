//! Where the router learns of servers and their tools. A trait, so that neither registry nor connections are needed to
//! test it.

use std::sync::Arc;

use futures::future::BoxFuture;
use futures::stream::BoxStream;
use troupe_cluster::ServiceError;
use troupe_protocol::access::Principal;
use troupe_protocol::capacity::Capacity;
use troupe_protocol::mcp::ToolDescriptor;
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;

pub type ToolsDigest = [u8; 32];

/// A server whose tools should be found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LiveServer {
    pub name: ServerName,
    /// What it is for.
    pub description: String,
    /// Whether it can be asked for its tools now. Of one that was not needed yet, and is reached when it is, the tools are
    /// found that any node last read.
    pub is_connected: bool,
}

/// The tools that a server lists to one account.
#[derive(Debug, Clone)]
pub struct AccountTools {
    pub server: ServerName,
    /// What the server is for.
    pub description: String,
    /// `None` if the server does not answer.
    pub tools: Option<Arc<Vec<ToolDescriptor>>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ToolChange {
    /// Which servers are live may be different.
    Servers,
    /// This server's tools may be different.
    Tools(ServerName),
    /// This server is no longer registered.
    Removed(ServerName),
}

/// Knows which servers are live and what tools they have.
pub trait ToolSource: Send + Sync + 'static {
    /// The servers that can be called, from views in memory: not those that are disabled or known to be down.
    fn live(&self) -> Vec<LiveServer>;

    /// Whether a server is registered, live or not.
    fn is_registered(&self, server: &ServerName) -> bool;

    /// Tells a server from a removed one of the same name.
    fn registered_at(&self, _server: &ServerName) -> Option<Timestamp> {
        None
    }

    /// Waits until [`is_registered`](Self::is_registered) knows all that this node has stored. Returns whether it does.
    fn catch_up(&self) -> BoxFuture<'_, bool> {
        Box::pin(std::future::ready(true))
    }

    fn tools<'a>(
        &'a self,
        server: &'a ServerName,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<Arc<Vec<ToolDescriptor>>, String>>;

    /// The digest of the tools that a server has now, if [`tools`](Self::tools) may still return a former list.
    fn present_tools_digest<'a>(
        &'a self,
        _server: &'a ServerName,
        _deadline: Deadline,
    ) -> BoxFuture<'a, Result<Option<ToolsDigest>, ServiceError>> {
        Box::pin(std::future::ready(Ok(None)))
    }

    /// The names of the tools that the server's recipe knows to be read-only.
    fn read_only_tools(&self, _server: &ServerName) -> Vec<String> {
        Vec::new()
    }

    /// Limits the tools that are indexed.
    fn capacity(&self) -> Capacity {
        Capacity::DEFAULT
    }

    /// Whether each person uses a separate account at a server.
    fn has_personal_accounts(&self, _server: &ServerName) -> bool {
        false
    }

    /// The tools of the servers at which the principal has an account.
    fn account_tools<'a>(
        &'a self,
        _principal: &'a Principal,
        _deadline: Deadline,
    ) -> BoxFuture<'a, Vec<AccountTools>> {
        Box::pin(std::future::ready(Vec::new()))
    }

    /// The repository for which a server was started, if the principal may see its command line.
    fn repository(&self, _server: &str, _principal: &Principal) -> Option<String> {
        None
    }

    /// Changes from now on.
    fn changes(&self) -> BoxStream<'static, ToolChange>;
}
