//! The invariants of ARCHITECTURE.md, as far as they can be read off the sources.

mod circles;
mod conventions;
mod dependencies;
mod sizes;
mod sources;
