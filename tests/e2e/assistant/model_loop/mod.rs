//! The loop that a language model leads, seen from the model's side: a stand-in records each request and replies by script.

mod content_costs;
pub mod contents;
mod destroyed_nodes;
mod failures;
mod offers;
mod responses_api;
mod results;
pub mod script;
mod telemetry;
mod transcript;
