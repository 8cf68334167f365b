//! Several nodes: joining, operation, monitoring, and every fault that a cluster must survive.

mod departures;
mod discovery;
mod disks;
mod faults;
mod join;
mod kills;
mod limits;
mod machines;
mod monitoring;
mod moves;
mod operation;
mod withdrawals;

/// Held by tests that load a whole cluster: two of them at once would time out.
static ALONE: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
