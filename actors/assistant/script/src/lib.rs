//! Runs JavaScript that calls tools, in a sandboxed process.
//!
//! A script runs until it can only wait. Then all its pending calls go to the node as one batch. With the same start and the same
//! answers, it makes the same calls. The node does not trust the process, so the node enforces the limits on calls and output.
//!
//! Rules by annotation and read-only keys treat `run_script` as read-only, and apply to its calls. Clients of 2026-07-28 get no forms
//! during a script, because answering one would run the script again.
//!
//! # Layout
//! - [`engine`]: QuickJS, in the process; `prelude.js`, `locale`: the functions that a script has
//! - [`messages`]: what the process and the node send each other
//! - [`report`]: what a script has done, as the result of a tool; `error`: the limits, and why a script fails

pub mod engine;
mod error;
mod locale;
pub mod messages;
pub mod report;
#[cfg(test)]
mod tests;

pub use error::{MEMORY_BYTES_MAX, MESSAGE_BYTES_MAX, ScriptError, WORK_SECONDS_MAX};
