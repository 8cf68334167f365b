//! Installs the packages of servers: those of npm and PyPI in a sandbox, and MCP bundles.
//!
//! # Layout
//! - [`installed`]: which installation a server uses; `installation::folder`: where that lies; [`installation`]: the run of npm or uv
//! - [`versions`]: what an installation has resolved; [`package_locks`]: the same, replicated for other nodes
//! - [`installations::bundle`]: MCP bundles; [`installations`]: the installations that run on this node
//! - [`project`]: the code that a team has deployed; `installation::project` installs it; `hidden_files`: changes that its server would not see

mod hidden_files;
pub mod installation;
pub mod installations;
pub mod installed;
pub mod package_locks;
pub mod project;
pub mod versions;
