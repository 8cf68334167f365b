//! Whole jobs in a chat: results as values, scripts, and approvals that pause a turn.

mod approvals;
mod chat;
mod failover;
mod long_calls;
mod model;
mod office;
mod private_reads;
mod regenerating;
mod scripts;
mod small_model;
mod subjects;
mod tokens;
mod unannotated;
mod voice;
mod whole_values;
