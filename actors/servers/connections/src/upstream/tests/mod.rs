//! Connections to small real servers: shell scripts over stdio, axum over HTTP.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

mod accounts;
pub(crate) mod bed;
mod bundles;
mod connection_keys;
mod eras;
mod http;
mod lifecycle;
mod long;
mod moves;
mod oauth;
mod parallel;
mod placed;
mod sse;
#[cfg(unix)]
mod starts;
mod stdio;
#[cfg(unix)]
mod suspension;
mod withdrawn;
