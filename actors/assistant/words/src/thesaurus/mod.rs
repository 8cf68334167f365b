//! Words and phrases with about the same meaning. People ask for a "flat tyre" where their table says "Puncture". Pure.
//!
//! # Layout
//! - `*.txt`: the data, one group a line, its members separated by ` = `; lines that begin with `#` are headings
//! - `foreign`: German and French words for English ones
//! - `groups`: phrases by their stems; `vocabulary`: the phrases that a text or a table has
//! - `translation`: a question in the words of what it searches
//! - `synonyms`: single words that may stand for each other without a look at the text
//! - `words`: the spelling of all words
//!
//! | file | translates questions | synonyms |
//! | --- | --- | --- |
//! | `general.txt` | yes | yes |
//! | `home.txt`, `trade.txt`, `community.txt`, `mobility.txt`, `rules.txt` | yes | no: many members are synonyms in one trade only |
//! | `related.txt` | no: "dog" and "animal" | yes |
//! | `notes.txt` | no | only in quotations: "open" and "hours" |
//! | `verbs.txt` | no | only in quotations and tasks: "swept" and "sweep" |
//! | `foreign.txt` | no | only in German and French documents |

mod foreign;
mod groups;
mod synonyms;
#[cfg(test)]
mod tests;
mod translation;
mod vocabulary;
mod words;

pub use foreign::foreign;
pub use synonyms::{are_alike_in_notes, are_forms, synonyms};
pub use translation::{other_phrases, search_terms, translated};
pub use vocabulary::Vocabulary;
pub use words::knows;

const FOREIGN: &str = include_str!("foreign.txt");
const GENERAL: &str = include_str!("general.txt");
const TRADES: [&str; 5] = [
    include_str!("home.txt"),
    include_str!("trade.txt"),
    include_str!("community.txt"),
    include_str!("mobility.txt"),
    include_str!("rules.txt"),
];
const RELATED: &str = include_str!("related.txt");
const NOTES: &str = include_str!("notes.txt");
const VERBS: &str = include_str!("verbs.txt");

/// The groups of a file.
fn lines(file: &'static str) -> impl Iterator<Item = Vec<&'static str>> {
    let lines = file.lines().map(str::trim);
    let groups = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
    groups.map(|line| line.split(" = ").map(str::trim).collect())
}
