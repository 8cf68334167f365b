//! Read-only SQL over the tables of a text.
//!
//! # Layout
//! - [`columns`]: types and values of cells; [`names`]: of tables and columns
//! - `written`: the tables of a text; `survey`: their types, totals and groups
//! - [`database`]: the tables of one text in SQLite
//! - [`query`]: one statement, within limits; `functions`: what it may call beside those of SQLite

pub mod columns;
pub mod database;
mod functions;
pub mod names;
pub mod query;
pub(crate) mod survey;
#[cfg(test)]
mod tests;
mod written;
