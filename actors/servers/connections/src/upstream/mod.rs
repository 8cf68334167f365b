//! Live connections to MCP servers: processes and HTTP servers, both eras of the protocol.
//!
//! # Layout
//! A module uses only those that follow it in this list.
//! - `assembly`: puts the parts together; `host`: answers other nodes for the servers that run here
//! - `call`: [`UpstreamsHandle`], and the steps of a call; `long`: calls that continue without their caller. These two use each
//!   other, because a long call branches off from the steps, and its runner takes the same steps on the server's node
//! - `lifecycle`: the actors that connect
//! - `watch`: subscriptions to resources at servers; `disclosure`: errors for people who do not administer servers
//! - `placed`: the way to servers that run on one node of the cluster, such as child processes
//! - `pool`: all connections of this node
//! - `remote`: a server on another node
//! - `pooled_server`: one connection as its callers see it
//! - `transport`: messages to and from a server
//! - `stored_lists`, `session`: the last lists of servers, and callers' MCP sessions at them
//! - `in_flight`: the calls that run; `processes`: the processes of a server; `subscriptions`: what clients have subscribed to
//! - `account`: personal accounts; `logs`, `failure`, `events`: what has happened
//! - `connection_key`: who shares a connection; `retry`: which lost calls are repeated
//!
//! A call does not pass through a mailbox. The caller's own task inserts it into the call table, passes it to the
//! connection and waits; the actor is needed only when there is no connection. Every call is nonetheless listed,
//! traced, limited by a deadline and cancellable.
//!
//! The sessions and the last lists are replicated. All other state is cached: after a restart of the node, it is rebuilt from the registry.

mod account;
mod addresses;
mod assembly;
mod call;
mod connection_key;
mod disclosure;
mod events;
mod failure;
mod host;
mod in_flight;
mod lifecycle;
mod logs;
mod long;
mod placed;
mod pool;
mod pooled_server;
mod processes;
mod remote;
mod retry;
mod session;
mod stored_lists;
mod subscriptions;
#[cfg(any(test, feature = "testkit"))]
pub mod testkit;
mod transport;
mod watch;

pub use account::{AccountKey, is_secret_of_owner};
pub use call::handle::windows::WindowEvent;
pub use call::handle::{
    ConnectionTest, HomeProcesses, LocalProcess, OwnProblem, PathUse, UpstreamHandle, UpstreamsHandle,
    WeakUpstreams,
};
pub use connection_key::{ConnectionOwner, FOR_LISTS, OnBehalfOf};
pub use events::UpstreamEvent;
pub use in_flight::CallerId;
pub use in_flight::options::{CallOptions, CallTimeout};
pub use in_flight::questions::{QuestionsTo, ServerQuestion};
pub use lifecycle::without_account::CONNECT_TOOL;
pub use params::{Envelope, Params};
pub use pool::token_exchange::TokenExchange;
pub(crate) use pooled_server::busy::BusyState;
pub use processes::node_memory::NodeMemory;
pub use processes::process_tree::mapped_inodes;
pub use processes::usage::TreeUsage;
pub use processes::{HomeManager, ServerProcesses, WatchedWrites, WriteEvidence};
pub use retry::is_idempotent;
pub use session::StoredSessions;
pub use stored_lists::StoredLists;
pub use stored_lists::record::is_same_list;
pub use transport::endpoint::UpstreamSettings;
pub use transport::http::ParamHeaders;
pub use transport::stdio::sandboxed::LockedVersions;
use troupe_policy::params;
pub use troupe_processes::server_files::folder_of_share;
pub use watch::{ResourceWatch, WatchError};

pub use troupe_policy::stored_results::LongCallOutcome;

#[cfg(test)]
pub(crate) mod tests;
