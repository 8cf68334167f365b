//! English in running text, for sentences that have no fixed form.
//!
//! # Layout
//! - [`moment`]: dates and times; [`holidays`]: days with a name; [`tense`]: questions about the past
//! - [`contractions`], [`spelling`], [`names`]: short forms, typing errors, misspelled names
//! - [`phrases`]: messages of set phrases; [`request`]: whether a request is to show or to change something

pub mod contractions;
pub mod holidays;
pub mod moment;
pub mod names;
pub mod phrases;
pub mod question_form;
pub mod request;
pub mod spelling;
pub mod tense;
