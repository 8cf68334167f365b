//! Read-only SQL over the tables of a text.
//!
//! The only table of `Orders 2024.csv` is `orders_2024`; the sheet Customers of `crm.xlsx` is `crm__customers`, and the second table of
//! `report.pdf` is `report__2`. A cell has its stored value, whatever its format shows; durations are hours, and dates are ISO text.
//! Numbers with leading zeros stay text. A cell of another type or unit than its column is `NULL`, and `NAME_text` has its text. Totals
//! and struck text are left out. `_row` is the position from 1, and `_hidden` marks hidden rows.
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

pub use written::UnsureRows;
