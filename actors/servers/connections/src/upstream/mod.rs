//! Live connections to MCP servers: processes and HTTP servers, both eras of the protocol.
//!
//! # Layout
//! - `call`: from the caller, through [`UpstreamsHandle`], to a connection; `transport`: from there to the server
//! - `parts`: the handle's other jobs, such as logins and lists
//! - `placed`: the detour to servers that run on one node of the cluster, such as child processes
//! - `session`: callers' MCP sessions at servers with a URL, which outlive their connections; windows; the notice of lost state
//! - `long`: calls that continue without their caller
//! - `to_client`: the server's questions and updates; `credentials`: secrets and accounts
//! - `lifecycle`: the actors that connect; `messages`: their messages
//! - `failure`, `logs`: what went wrong; `disclosure`: the same for people who do not administer servers
//! - `refusals`: what a sandbox has refused, for callers and administrators
//!
//! A call does not pass through a mailbox. The caller's own task inserts it into the call table, passes it to the
//! connection and waits; the actor is needed only when there is no connection. Every call is nonetheless listed,
//! traced, limited by a deadline and cancellable.
//!
//! The sessions and the last lists are replicated. All other state is cached: after a restart of the node, it is rebuilt from the registry.

mod call;
mod credentials;
mod disclosure;
mod failure;
mod lifecycle;
mod logs;
mod long;
mod messages;
mod parts;
mod placed;
mod refusals;
mod session;
#[cfg(any(test, feature = "testkit"))]
pub mod testkit;
mod to_client;
mod transport;

pub use call::call_timeout::CallTimeout;
pub use call::calls::CallerId;
pub use call::connection_key::{ConnectionOwner, OnBehalfOf};
pub use call::handle::{
    ConnectionTest, HomeProcesses, OwnProblem, PathUse, UpstreamHandle, UpstreamsHandle, WeakUpstreams,
};
pub use call::lists::{FOR_LISTS, StoredLists, is_same_list};
pub(crate) use call::pooled_server::busy::BUSY_RESULT;
pub use call::process_tree::mapped_inodes;
pub use call::processes::{HomeManager, ServerProcesses};
pub use call::retry::is_idempotent;
pub use credentials::account::{AccountKey, CONNECT_TOOL, TokenExchange, is_secret_of_owner};
pub use messages::{CallOptions, UpstreamEvent};
pub use params::{Envelope, Params};
pub use session::{StoredSessions, WindowEvent};
pub use to_client::questions::{QuestionsTo, ServerQuestion};
pub use to_client::watch::{ResourceWatch, WatchError};
pub use transport::endpoint::UpstreamSettings;
pub use transport::http::ParamHeaders;
pub use transport::stdio::sandboxed::LockedVersions;
use troupe_policy::params;
pub use troupe_policy::stored_results::LongCallOutcome;

#[cfg(test)]
pub(crate) mod tests;
