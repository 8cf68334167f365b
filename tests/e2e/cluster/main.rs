//! Several nodes: joining, operation, monitoring, and every fault that a cluster must survive.

mod audit;
mod audit_delivery;
mod capacity;
mod departures;
mod discovery;
mod disks;
mod distances;
mod erasure;
mod faults;
mod homes;
mod join;
mod kills;
mod limits;
mod links;
mod long_calls;
mod machines;
mod monitoring;
mod moves;
mod operation;
mod packages;
mod placement;
mod replicas;
mod stalls;
mod unknown_outcomes;
mod withdrawals;
mod zones;
