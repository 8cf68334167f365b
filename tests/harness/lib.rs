//! The harness of the end-to-end tests: it starts real `troupe` processes and talks to them from outside, as a
//! person, an API client or an MCP client would. Nothing here links against the node. The crate `troupe-testbed`, which the
//! benchmarks use too, starts and measures processes.
//!
//! # Layout
//! - [`binary`]: which `troupe` binary is tested
//! - [`node`]: a running node: start, wait until ready, kill, restart, its log on failure
//! - [`api`]: the HTTP API as JSON, as a stranger sees it
//! - [`cli`]: the command line, against a running node
//! - [`conformance`]: the suite of the protocol's authors, and the fixture that passes it
//! - [`chromium`]: a real browser that a node may look through, and pages for it
//! - [`cluster`]: several nodes that form one cluster; [`network`]: a network that a test may cut; [`machine`]: machines
//!   whose clock and disk it may set
//! - [`conversation`]: where conversations are, and how their turns end
//! - [`dns`]: a DNS server whose answers a test sets; [`forward`]: a door that leads elsewhere
//! - [`history`]: what clients asked of a cluster and were answered, and whether that can be true
//! - [`load`]: clients that write, read and call while things happen, and keep account of it
//! - [`mcp`]: MCP clients of both eras (rmcp); [`wire`]: the same by hand, each message to a node of choice
//! - [`nginx`]: a reverse proxy, [`prometheus`]: metrics and alerts, both configured as the documentation shows;
//!   [`collector`]: a stand-in for an OpenTelemetry collector; [`vault`]: a server with secrets
//! - [`parts`]: the real MCP servers and the models that tests use, and when they may be skipped
//! - [`catalog_file`]: the catalogue that the user of a benchmark provides
//! - [`journal`], [`upstream`]: servers of the harness's own: one that writes down its life, one that outlives nodes;
//!   [`server`]: programs of others; [`issue_tracker`]: a stand-in for a service at which each person has an account
//! - [`ledger`]: a server that holds calls, and lists those that it saw
//! - [`events`]: event streams, read by hand; [`files`]: documents, good and bad
//! - [`process`]: CPU time, memory and state of a process; signals
//! - [`registries`]: stand-ins for the MCP registry, npm and PyPI
//! - [`report`]: measured figures, said on the terminal
//! - [`scene`]: nodes, servers and traffic as most of the cluster's tests want them, and what must hold
//! - [`stage`]: a language model and its tools, which stand still where a test wants
//! - [`wait`]: waiting for something to become true, within a deadline
//! - [`window`]: a window of an agent, with its own `troupe connect`

pub mod api;
pub mod binary;
pub mod catalog_file;
pub mod chromium;
pub mod cli;
pub mod cluster;
pub mod collector;
pub mod conformance;
pub mod conversation;
pub mod dns;
pub mod events;
pub mod files;
pub mod forward;
pub mod history;
pub mod issue_tracker;
pub mod journal;
pub mod ledger;
pub mod load;
pub mod machine;
pub mod mailpit;
pub mod mcp;
pub mod network;
pub mod nginx;
pub mod node;
pub mod parts;
pub mod process;
pub mod prometheus;
pub mod registries;
pub mod report;
pub mod scene;
pub mod server;
pub mod stage;
pub mod upstream;
pub mod vault;
pub mod wait;
pub mod window;
pub mod wire;
pub mod workplace;

pub use api::{Answer, Api};
pub use cluster::{Cluster, ClusterOptions};
pub use collector::CollectorStandIn;
pub use events::Events;
pub use nginx::{Nginx, ProxyKind};
pub use node::{Node, NodeOptions};
pub use prometheus::Prometheus;
pub use server::ServerProcess;
pub use wait::eventually;
