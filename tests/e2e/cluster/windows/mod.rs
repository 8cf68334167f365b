//! Windows of an agent, each with its own `troupe connect`, are separate callers although they have one key.
//!
//! # Layout
//! - [`workbench`]: the server
//! - [`state`]: what a window has for itself; [`files`]: roots and homes
//! - [`questions`]: who is asked; [`notices`]: who is told of lost state
//! - [`lifetime`]: when processes, sessions and records begin and end

mod files;
mod lifetime;
mod notices;
mod questions;
mod state;
mod workbench;
