//! The flags that every command has.

use std::path::PathBuf;

use clap::Args;

/// Heading of the options that every command has.
const GENERAL_OPTIONS: &str = "General options";

/// The node that commands talk to, and the output format.
#[derive(Debug, Clone, Args)]
pub struct Target {
    /// Data folder of the node. It contains the node's address and API key [default: ~/.local/share/troupe; that of the
    /// system service, /var/lib/troupe, if only it runs or has data].
    #[arg(long, global = true, env = "TROUPE_DATA", value_name = "DIR", help_heading = GENERAL_OPTIONS)]
    pub data: Option<PathBuf>,
    /// URL of the node, such as http://127.0.0.1:7500 [default: that of `troupe login`, or else of the data folder].
    #[arg(long, global = true, env = "TROUPE_NODE", value_name = "URL", help_heading = GENERAL_OPTIONS)]
    pub node: Option<String>,
    /// API key for the node [default: the key in the data folder; with --node but no --data: no key].
    #[arg(
        long,
        global = true,
        env = "TROUPE_KEY",
        value_name = "KEY",
        hide_env_values = true,
        help_heading = GENERAL_OPTIONS
    )]
    pub key: Option<String>,
    /// Print JSON instead of text and tables.
    #[arg(long, global = true, help_heading = GENERAL_OPTIONS)]
    pub json: bool,
}
