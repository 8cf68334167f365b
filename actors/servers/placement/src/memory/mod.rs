//! The memory of the processes of servers. Pure.
//!
//! # Layout
//! - `policy`: which processes end; `ledger`: the figures and warnings

mod ledger;
pub(crate) mod policy;
#[cfg(test)]
mod tests;

pub(crate) use ledger::UsageLedger;
pub(crate) use policy::MemoryPressure;
