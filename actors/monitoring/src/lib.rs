//! What the console shows of the past.
//!
//! # Layout
//! - [`history`]: calls in steps of time, and the warnings that follow from them
//! - [`events`]: what happened in the cluster, reports of failovers, the drill and the webhook

pub mod events;
pub mod history;
