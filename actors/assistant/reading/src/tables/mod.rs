//! The cells of tables, as people write them. Pure.
//!
//! # Layout
//! - [`markdown`]: tables in a document's text; [`rows`]: their rows; [`totals`]: rows with totals; [`groups`]: groups that are named once
//! - [`sheet`]: tables from rows; [`cell`]: a cell of a workbook; [`remarks`]: its value in the text
//! - [`figures`], [`dates`]: how numbers and dates are written; [`values`]: numbers to compute with
//! - [`unsure`]: doubts about the names or the extent of a table
//! - [`days`]: dates without a year; `months`: names of months and weekdays
//! - [`notation`]: decimal signs and the order of dates; `forms`: what a cell holds, and how it is written

pub mod blocks;
pub mod cell;
pub mod cell_value;
pub mod dates;
pub mod days;
pub mod figures;
pub(crate) mod forms;
pub mod groups;
pub mod markdown;
mod months;
pub mod notation;
pub mod raised_cents;
pub mod remarks;
pub mod rows;
pub mod sheet;
pub mod totals;
pub mod units;
pub mod unsure;
pub mod values;
