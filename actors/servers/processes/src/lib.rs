//! The child processes of servers and of their installations.
//!
//! # Layout
//! - [`process`]: starts and signals a process with its descendants; [`sandboxed`]: the same in a sandbox
//! - [`environment`]: the variables that it inherits; [`server_files`]: its folders; [`command_home`]: its home in a service
//! - `personal_home`: the home of a further person without a sandbox
//! - [`single_process`]: one process at a time; [`process::orphans`]: ends processes that outlive their node

pub mod command_home;
pub mod confined;
pub mod environment;
mod personal_home;
pub mod process;
pub mod sandboxed;
pub mod server_files;
pub mod single_process;

use std::collections::BTreeMap;

use secrecy::SecretString;

/// The command line of a server.
pub struct CommandLine<'a> {
    pub command: &'a str,
    pub args: &'a [String],
    pub cwd: Option<&'a str>,
    pub env: &'a BTreeMap<String, SecretString>,
    /// The folder of the MCP bundle whose manifest has this command line.
    pub bundle: Option<&'a str>,
}
