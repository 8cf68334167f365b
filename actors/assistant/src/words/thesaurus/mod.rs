//! Words and phrases with about the same meaning. People ask for a "flat tyre" where their table says "Puncture". Pure.
//!
//! # Layout
//! - `*.txt`: the data, one group a line, its members separated by ` = `; lines that begin with `#` are headings
//! - `foreign`: German and French words for English ones
//! - `groups`: phrases by their stems; `vocabulary`: the phrases that a text or a table has
//! - `translation`: a question in the words of what it searches
//! - `synonyms`: single words that may stand for each other without a look at the text
//! - `rows`: phrases for the states of rows, and verbs for what tables record or list as work
//! - `professions`: what people are called by what they do
//! - `words`: the spelling of all words
//!
//! | file | translates questions | synonyms |
//! | --- | --- | --- |
//! | `general.txt` | yes | yes |
//! | `home.txt`, `trade.txt`, `community.txt`, `mobility.txt`, `rules.txt` | yes | no: many members are synonyms in one trade only |
//! | `related.txt` | no: "dog" and "animal" | yes |
//! | `notes.txt` | no | only beside people's notes: "open" and "hours" |
//! | `verbs.txt` | no | only beside people's notes, and for who does something: "swept" and "sweep" |
//! | `records.txt`, `states.txt`, `work.txt` | no | only beside the rows of a table: "gave" and "donations" |
//! | `professions.txt` | no | no: "who fixes the tap" asks for the plumber |
//! | `foreign.txt` | no | only in German and French documents |

mod foreign;
mod groups;
mod professions;
mod rows;
mod synonyms;
#[cfg(test)]
mod tests;
mod translation;
mod vocabulary;
mod words;

pub use foreign::foreign;
pub use professions::professions;
pub use rows::{records, state_phrases, work};
pub use synonyms::{are_alike_in_notes, are_forms, synonyms};
pub use translation::{other_phrases, search_terms, translated, translations};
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
const PROFESSIONS: &str = include_str!("professions.txt");
const RECORDS: &str = include_str!("records.txt");
const STATES: &str = include_str!("states.txt");
const VERBS: &str = include_str!("verbs.txt");
const WORK: &str = include_str!("work.txt");

/// The groups of a file.
fn lines(file: &'static str) -> impl Iterator<Item = Vec<&'static str>> {
    let lines = file.lines().map(str::trim);
    let groups = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
    groups.map(|line| line.split(" = ").map(str::trim).collect())
}
