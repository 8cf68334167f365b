//! Planners fill the arguments of one tool from a question. They do not choose the tool.
//!
//! # Layout
//! - `plan`: the trait, and the phrasebook as a planner; [`repair`]: what becomes of arguments that the schema does not accept
//! - [`embedded`]: a small language model in the node, with its [`file`](mod@file), its `prompt`, and the `support` that its values need
//! - [`bench`](mod@bench): `troupe bench arguments`

pub mod bench;
pub mod embedded;
pub mod file;
mod plan;
mod prompt;
pub mod repair;
mod support;

pub use plan::{Filled, Plan, PlanContext, PlanRequest, Planner, RulesPlanner};
pub use troupe_tools::{Arguments, schema};

pub use crate::routing::arguments::ValueSource;
