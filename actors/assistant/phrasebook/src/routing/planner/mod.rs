//! Planners fill the arguments of one tool from a question, so that a benchmark can compare the phrasebook
//! with a language model. They do not choose the tool.
//!
//! # Layout
//! - `plan`: the trait, and the phrasebook as a planner; [`repair`]: what becomes of arguments that the schema does not accept
//! - [`bench`](mod@bench): `troupe bench arguments`

pub mod bench;
mod plan;
pub mod repair;

pub use plan::{Filled, Plan, PlanContext, PlanRequest, Planner, RulesPlanner};
pub use troupe_tools::{Arguments, schema};

pub use crate::routing::arguments::ValueSource;
