//! Live connections to MCP servers: processes and HTTP servers, both eras of the protocol.
//!
//! # Layout
//! - `handle`: how the rest of the node reaches servers, all of them ([`UpstreamsHandle`]) or one ([`UpstreamHandle`])
//! - `starter`: the actor that starts and stops the others, on demand and as the registry changes
//! - `actor`: the actor of one server, which connects and reconnects; `state` decides when
//! - `pooled_server`: one connection as its callers see it; `calls`: the calls in flight; `lists`: cached lists; `log`
//! - `call_timeout`: how long calls may take; `hang`: replaces a process that no longer responds
//! - `connection_key`: who shares a connection
//! - `connect`, `era`: connecting, protocol detection and handshake; `older_era`: servers of both protocol generations
//! - `connection` over `stdio` or `http`: sends requests; `frame` encodes them, `incoming` interprets messages,
//!   `answer_id` finds the call of an unreadable response
//! - `inline_secrets`: secrets in URLs and command lines
//! - `disclosure`: errors and log lines for people who do not administer servers
//! - `startup`: progress and timeout of a start; package tools such as `npx` install servers first
//! - `crash`: the error that explains a server's end; `web_server`: detects programs that are web servers instead of
//!   MCP servers over stdio; [`programs`]: how to install programs that start servers
//! - [`orphans`]: ends processes that outlive their node
//! - `placed`: servers that run on one node of the cluster, such as child processes; `account`: servers with personal accounts
//! - `circuit`: the circuit breaker; `retry`: which lost calls are repeated; `not_connected`: calls that find no
//!   connection; `flood`: the rate limit for notifications; `forbidden`: requests that modern servers must not send
//! - `watch`: subscriptions to resources, shared by all clients
//! - `roots`: the roots of a client with its own connection; `of_session`: events of the session for such connections
//! - [`builtin`](BuiltinServer): servers that are part of the node; `local_call`: limits and progress of their calls
//!
//! A call does not pass through a mailbox. The caller's own task inserts it into the call table, passes it to the
//! connection and waits; the actor is needed only when there is no connection. Every call is nonetheless listed,
//! traced, limited by a deadline and cancellable.
//!
//! All state here is cached. After a restart of the node, it is rebuilt from the registry.

mod account;
mod actor;
mod answer_id;
mod builtin;
mod call_timeout;
mod calls;
mod circuit;
mod connect;
mod connection;
mod connection_context;
mod connection_key;
mod connection_pool;
mod crash;
mod disclosure;
mod endpoint;
mod era;
mod error;
mod flood;
mod forbidden;
mod frame;
mod greeting;
mod handle;
mod hang;
mod http;
mod incoming;
mod inline_secrets;
mod lists;
mod local_call;
mod log;
mod messages;
mod not_connected;
mod oauth;
mod of_session;
mod older_era;
pub mod orphans;
mod placed;
mod pooled_server;
pub mod programs;
mod questions;
mod retry;
mod roots;
mod sources;
mod starter;
mod startup;
mod state;
mod stdio;
mod trial;
mod watch;
mod web_server;

pub use account::{AccountKey, CONNECT_TOOL, TokenExchange, is_secret_at_server, is_secret_of_owner};
pub use builtin::{BuiltinError, BuiltinServer};
pub use call_timeout::CallTimeout;
pub(crate) use calls::CallerId;
pub use connection_key::{OnBehalfOf, Owner};
pub use endpoint::UpstreamSettings;
pub use error::UpstreamError;
pub(crate) use error::retry_in;
pub use handle::{OwnProblem, Trial, UpstreamHandle, UpstreamsHandle, WeakUpstreams};
pub use http::ParamHeaders;
pub use http::client as http_client;
pub(crate) use http::{caller_name, trust};
pub use local_call::LocalCall;
pub use log::{LOG_LINE_BYTES_MAX, LOG_LINES_MAX};
pub use messages::{CallOptions, UpstreamEvent};
pub(crate) use oauth::Bearer;
pub use oauth::{CompletedLogin, LoginError, client_document};
#[cfg(test)]
pub(crate) use questions::tests::question as question_for_test;
pub use questions::{Question, QuestionsTo};
pub(crate) use retry::is_harmless;
pub use sources::{
    ConnectOptions, RegisteredServer, SecretChange, SecretFailure, SecretSource, ServerChange, ServerSource,
};
pub use stdio::installations::Installations;
pub use stdio::process::ProcessLimits;
pub use watch::{Watch, WatchError};

#[cfg(test)]
pub(crate) mod tests;
