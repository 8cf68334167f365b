//! Commands for operators: nodes, actors, events, logs and records.

pub mod status;
pub mod record;
mod node_leave;
pub mod node;
pub mod log;
pub mod event;
pub mod call;
pub mod actor;

