//! What a connection presents to its server.
//!
//! # Layout
//! - `oauth`: logins and their tokens; `account`: servers with personal accounts
//! - `inline_secrets`: secrets in URLs and command lines

pub(super) mod account;
pub(super) mod inline_secrets;
pub(super) mod oauth;
