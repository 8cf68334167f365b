//! A small language model in the node, which writes the arguments of calls.
//!
//! Empty without the feature `engine`: llama.cpp takes minutes to compile, and needs cmake and libclang. Nothing else in the
//! workspace depends on it but the program, and that only with its feature `embedded-llm`.
//!
//! Build with `--features embedded-llm`, and run `troupe model fetch qwen2.5-coder-0.5b`. Of 100 test questions, the model gets the
//! arguments of 78 exactly right; the phrasebook alone gets 46, and asks for most others (`troupe bench arguments --pairs
//! tests/arguments/pairs.jsonl`). It takes one core for some seconds per question, and 800 MB until five minutes after the last one.
//!
//! # Layout
//! - `engine`: llama.cpp: a chat and a JSON Schema in, JSON out
//! - `model`: the engine on a thread of its own, as the planner asks it

#[cfg(feature = "engine")]
pub mod engine;
#[cfg(feature = "engine")]
mod model;

#[cfg(feature = "engine")]
pub use model::LanguageModel;
