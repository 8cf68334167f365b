//! Starts nodes as processes on this machine and measures processes. The benchmarks (`troupe-bench`) and the end-to-end
//! tests (`troupe-tests`) share it.
//!
//! It depends on no other crate of Troupe: a change of the product must not relink the end-to-end tests.
//!
//! # Layout
//! - [`node`]: the command that starts a node; readiness
//! - [`process`]: CPU time, memory and state of a process; signals
//! - [`address`]: free ports
//! - [`statistics`]: percentiles and medians

pub mod address;
pub mod node;
pub mod process;
pub mod statistics;
