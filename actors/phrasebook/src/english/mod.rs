//! English in running text, for sentences that have no fixed form.
//!
//! # Layout
//! - [`moment`]: dates and times; [`holidays`]: days with a name; [`tense`]: questions about the past
//! - [`spelling`], [`names`]: short forms, typing errors, misspelled names
//! - [`phrases`]: a text as words

pub mod holidays;
pub mod moment;
pub mod names;
pub mod phrases;
pub mod spelling;
pub mod tense;
