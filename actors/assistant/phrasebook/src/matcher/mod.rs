//! Sentences as data: patterns with slots, and the matcher that reads them. A pattern matches a whole message or not at all.
//!
//! | In a pattern | Matches |
//! | --- | --- |
//! | `word` | The word in any case. Contractions are written out: `what is`, `do not`, `anna 's` |
//! | `(a\|b c)`, `[a\|b]` | One of these; one of these or nothing |
//! | `<name>` | The pattern of this name under `[rules]` |
//! | `{name}` | A slot: any words, as few as possible |
//! | `{name:kind}` | A slot of a kind: a rule, a list under `[lists.KIND]`, or one of `values` |
//!
//! Punctuation in a message is skipped unless the pattern has it. The rules and lists of `sentences/common.toml` hold in all files.
//!
//! # Layout
//! - `sentence`: a message as words; [`values`]: numbers, dates and the other built-in kinds of slots
//! - `pattern`: the syntax; `search`: the matcher; `forms`: a file of patterns with their recipes

mod forms;
mod pattern;
mod search;
mod sentence;
pub mod values;

#[cfg(test)]
mod tests;

pub use forms::{Forms, Found};
pub use sentence::{Sentence, Word};
