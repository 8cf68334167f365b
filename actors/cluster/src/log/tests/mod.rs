//! Several logs in one process, over a network in memory, each with a real store.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

mod alone;
mod backup;
mod conformance;
mod disk;
mod faults;
mod faulty_network;
mod figures;
mod growth;
mod installing;
mod kill;
mod pinned;
#[cfg(target_os = "linux")]
mod power;
mod restored;
mod snapshots;
mod stand;
mod stored_format;
mod world;
