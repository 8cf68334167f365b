//! Secrets: where they are stored, where else they come from, and how they are recognised in texts.
//!
//! # Layout
//! - [`vault`]: encrypted secrets of the cluster
//! - [`secret_sources`]: secrets outside of Troupe
//! - [`sensitive`]: the patterns of secrets and personal data, for guards, logs and call records

pub mod secret_sources;
pub mod sensitive;
pub mod vault;
