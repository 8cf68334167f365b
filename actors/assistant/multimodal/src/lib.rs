//! Heavy work on media and text, away from the async threads.
//!
//! # Layout
//! - [`embedding`]: texts → vectors
//! - [`reranking`]: a question and passages → which answers it
//! - [`speech`]: speech → text, text → speech
//! - [`vision`]: pictures → text, and what is on them
//! - [`pool`]: the models of all nodes, and their actors
//! - [`models`]: which models there are, and how they come here; [`features`]: which of them a feature needs
//! - [`onnx`]: the runtime of all models; [`network`]: those that are put together here; [`files`]: where these are;
//!   [`worker`]: a model on a thread of its own; [`pattern`]: constant regular expressions; [`endpoint`]: who does it instead

pub mod embedding;
pub mod endpoint;
pub mod features;
pub mod files;
pub mod models;
pub mod network;
pub mod onnx;
pub mod pattern;
pub mod pool;
pub mod reranking;
pub mod speech;
pub mod vision;
pub mod worker;

#[cfg(test)]
mod tests;
