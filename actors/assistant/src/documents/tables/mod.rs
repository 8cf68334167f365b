//! The cells of tables, as people write them. Pure.
//!
//! # Layout
//! - [`markdown`]: tables in a document's text; [`rows`]: their rows; [`totals`]: rows with totals
//! - [`values`]: numbers and dates in cells; [`days`]: dates without a year; `months`: names of months and weekdays
//! - [`notation`]: decimal signs and the order of dates

pub mod days;
pub mod markdown;
mod months;
pub mod notation;
pub mod rows;
pub mod totals;
pub mod values;
