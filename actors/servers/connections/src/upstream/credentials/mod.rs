//! What a connection presents to its server.
//!
//! # Layout
//! - `account`: servers with personal accounts
//! - `resolution`: secrets and tokens in place of their references

pub(super) mod account;
pub(super) mod resolution;
