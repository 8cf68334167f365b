//! The `troupe` program: starts a node, or sends commands to a running one. A library, so that Cargo compiles this crate
//! while those below it are still being compiled; `main.rs` only calls [`main`].
//!
//! # Layout
//! - `bench`: benchmarks;
//! - `cli`: the command line; `exit`: the end of the process;
//! - `tree`: the supervision tree, which is the node; `stored_trees`: the list of what it stores;
//! - `trial_build`: the notice of an unoptimised program.
//!
//! Settings are in `config/`, the port for people and clients in `edge/`.

mod bench;
pub mod cli;
mod exit;
mod stored_trees;
#[cfg(test)]
mod tests;
mod tree;
mod trial_build;

use std::process::ExitCode;

/// Runs the command line.
pub fn main() -> ExitCode {
    // Before anything else: each start of a server waits for this, and it needs a process with one thread.
    if let [_, command, socket] = &std::env::args_os().take(4).collect::<Vec<_>>()[..]
        && command == troupe_sandbox::COMMAND
    {
        return troupe_sandbox::serve(&socket.to_string_lossy());
    }
    // Fails only if a provider is installed already, which serves as well.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    exit::end_process(cli::run())
}
