//! Benchmarks for developers: `troupe bench gateway`, `cluster`, `company` and `questions`. They start the running program again,
//! as nodes and as servers, and measure it from outside.
//!
//! Each report compares its figures with goals, which it calls limits. No test and no step of CI fails because of a measured time.
//!
//! `node` links this crate and prints its reports; this crate does not depend on `node`.
//!
//! # Layout
//! - [`gateway`]: a proxied call compared with a direct call and calls through plain proxies; memory, start, server restarts
//! - [`cluster`]: links, writes, failover, proxied calls and idle load of clusters
//! - [`company`]: thousands of people with their servers and chats, in a cluster that grows
//! - [`questions`]: what a question takes on the disk, and what returns when it is deleted
//! - [`fixture`]: the MCP server that is called; `target`: how a caller reaches it; `load`: concurrent callers
//! - `node`: nodes of the benchmarks; `proxy`: the reverse proxies for comparison
//! - [`report`]: figures, their limits, and text

pub mod cluster;
pub mod company;
pub mod fixture;
pub mod gateway;
mod load;
mod node;
mod proxy;
pub mod questions;
pub mod report;
mod target;

use std::{fmt::Display, io, path::PathBuf};

/// Why a benchmark stopped.
#[derive(Debug, thiserror::Error)]
pub enum BenchError {
    /// An argument is out of range.
    #[error("{0}")]
    Usage(String),
    /// A process, a call or a measurement failed.
    #[error("{0}")]
    Failed(String),
}

impl From<io::Error> for BenchError {
    fn from(error: io::Error) -> Self {
        Self::Failed(error.to_string())
    }
}

/// Receives a line at the start of each step.
pub type Progress<'a> = &'a dyn Fn(&str);

/// Names the step that failed.
fn failed<E: Display>(step: &str) -> impl Fn(E) -> BenchError {
    move |error| BenchError::Failed(format!("{step}: {error}"))
}

fn program() -> Result<PathBuf, BenchError> {
    std::env::current_exe().map_err(failed("path of the running program"))
}

/// Reads a measuring time. A bare number is in seconds.
fn seconds(text: &str) -> Result<f64, &'static str> {
    match text.parse::<jiff::SignedDuration>() {
        Ok(duration) => Ok(duration.as_secs_f64()),
        Err(_) => text
            .parse()
            .map_err(|_| "must be a number of seconds, or a duration such as 500ms or 2m"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_measuring_time_may_have_a_unit() {
        assert_eq!(["0.5", "500ms", "2m"].map(seconds), [Ok(0.5), Ok(0.5), Ok(120.0)]);
        assert!(seconds("soon").is_err());
    }
}
