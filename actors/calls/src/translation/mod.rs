//! Lists and results of servers as their clients must see them. Pure.
//!
//! # Layout
//! - [`bridge`]: replies between the eras; [`conformance`]: descriptors that every client can read
//! - [`merge`]: the lists of many servers in pages; [`exposed_list`]: one server's part of them; [`readdress`]: addresses in results
//! - [`instructions`]: what servers tell language models

pub mod bridge;
mod conformance;
pub(crate) mod exposed_list;
pub mod instructions;
pub mod merge;
pub mod readdress;
