//! What the registry knows of personal accounts.
//!
//! # Layout
//! - `origin`: for which address or program they were given; [`untested`]: those that no server has accepted yet

pub(crate) mod origin;
pub mod untested;
