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

/// The content of a file in `sentences/`.
#[allow(
    clippy::expect_used,
    reason = "the file is part of the program, and tests read it"
)]
pub fn parsed<T: serde::de::DeserializeOwned>(file: &'static str) -> T {
    toml::from_str(file).expect("a file of sentences is well formed")
}
