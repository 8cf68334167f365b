//! Commands for operators: nodes, actors, events, logs and records.

pub mod actor;
pub mod call;
mod call_summary;
pub mod event;
pub mod log;
pub mod node;
mod node_leave;
mod rebalance;
pub mod record;
pub mod status;
pub mod warning;
