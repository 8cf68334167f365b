//! Servers that run on one node of the cluster: child processes, and servers that each person uses with a separate
//! [account](crate::upstream::account).
//!
//! All clients share one process. If the server's entry says so, each principal or session has a process, or each set of
//! capabilities ([`Profile`](troupe_protocol::mcp::Profile)).
//!
//! Each server has an owner, the node that its address `upstream/NAME` belongs to. The connection of one principal or session has
//! an [address](super::addresses) of its own. A process has its owners from the placement of its server or share; each replica of a stateless
//! server is an owner. Every other node forwards calls to an owner, byte for byte.
//! Each node has its own connections to other HTTP servers, but calls in a person's [session](super::session) take the same way.
//!
//! # Layout
//! - `server`: [`PlacedServer`], a server on any node, which is followed when it moves; `location`: its present owner
//! - `attempts`: how often a request is repeated while the owner changes, and after its loss
//! - `leaving`: running calls finish before the node gives its servers away
//! - `news`: the logs that this node publishes, and the news of other nodes
//!
//! Only its owners execute new calls of a server: a process starts only while the cluster locates the address on this node
//! ([`ClusterHandle::locate`](troupe_cluster::ClusterHandle::locate)). The cluster does so only after the previous
//! owner's host has finished or its lease has ended. A planned move cuts no call: a former process with running calls
//! stays until they have ended. Unless the server is stateless, its next process [waits](super::HomeManager) for that.

mod attempts;
pub(super) mod leaving;
mod location;
pub(super) mod news;
mod server;

pub(super) use news::{read_others, share_logs};
pub(super) use server::{PlacedServer, run_at_owner, runs_here, watch_remotely};
