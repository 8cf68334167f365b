//! Who takes part in something: "how many people signed up for the beginners' weekend?" The rows of bookings answer, with the names of what they refer
//! to. Pure.

use std::sync::LazyLock;

use regex::Regex;

use super::Asked;
use super::unfinished::DROPPED;
use super::words::{listed, named_rows, plain};
use crate::conversation::topics::likeness;
use crate::conversation::topics::question::{ContentWord, Question};
use crate::conversation::topics::row_changes::STATES;
use crate::conversation::topics::whole_tables::WholeTable;
use crate::nouns;
use crate::router::index::analysis;
use troupe_models::pattern::constant;

/// "how many people signed up for *the regatta*", "who is coming to *the regatta*"
static ASKED: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?ix)^(?:how\ many(?:\ (?:adults|children|guests|kids|members|others|participants|people|persons|ppl|students))?|who(?:['’]?s|\ all|\ else)?)
            (?:\ (?:already|are|been|currently|did|had|has|have|is|was|were|will\ be))*
            \ (?:attend(?:ed|ing)?|book(?:ed|ing)?|com(?:e|ing)|enrol(?:l?ed)?|going|join(?:ed|ing)?|participat(?:ed|ing)|registered|sign(?:ed|ing)?\ up|signed|taking\ part)
            (?:\ (?:already|for|in|into|on|onto|to))*
            (?:\ (?:our|the))?\ (.+?)(?:\ (?:already|now|so\ far|yet))*$",
    )
});
/// Tables with a row for each sign-up, in the singular.
const SIGN_UPS: &[&str] = &[
    "attendance",
    "attendee",
    "booking",
    "enrollment",
    "enrolment",
    "participant",
    "participation",
    "registration",
    "reservation",
    "signup",
];

pub fn is_asked(question: &Question<'_>) -> bool {
    thing(question.text).is_some()
}

/// What people signed up for. "Who comes from Exeter?" asks for a place.
fn thing(question: &str) -> Option<&str> {
    let thing = ASKED.captures(question)?.get(1)?.as_str();
    (!thing.starts_with("from ")).then_some(thing)
}

/// The number of sign-ups for something, with their rows; nothing if the table has other rows, or does not know the thing.
pub fn told(asked: &Asked<'_>) -> Option<String> {
    let whole = asked.whole;
    let thing = thing(asked.question.text)?;
    let table = analysis::spaced(&whole.table.name).to_lowercase();
    if !table
        .split(' ')
        .any(|part| SIGN_UPS.contains(&plain(part).as_str()))
    {
        return None;
    }
    let about = Question::read(thing);
    if about.words.is_empty() {
        return None;
    }
    let inner = Asked {
        question: &about,
        whole,
        all: asked.all,
        now: asked.now,
    };
    let mut rows = match named_rows(&inner, |_| false) {
        Some((rows, _)) => rows,
        None => with_typing_errors(&inner)?,
    };
    rows.retain(|row| !is_dropped(whole, *row));
    let count = whole.cells.len();
    Some(match rows.len() {
        0 => format!("None of the {count} rows ({thing})."),
        found => format!("{found} of {count} rows ({thing}).\n\n{}", listed(whole, &rows)),
    })
}

/// The rows with all words in about the same spelling; none if only a table that the rows refer to has them: nobody has signed up.
fn with_typing_errors(asked: &Asked<'_>) -> Option<Vec<usize>> {
    let has_all = |cells: &Vec<String>| {
        let said = cells.join(" ");
        let is_in = |word: &ContentWord| likeness::in_text(word, &said) >= likeness::SLIP;
        asked.question.words.iter().all(is_in)
    };
    let whole = asked.whole;
    let rows = whole.with_parents(asked.all);
    let found: Vec<usize> = (0..rows.len()).filter(|row| has_all(&rows[*row])).collect();
    let is_parent = |other: &&WholeTable| whole.names.contains(&nouns::singular(&other.table.name));
    let mut parents = asked.all.iter().filter(is_parent);
    let is_known = !found.is_empty() || parents.any(|parent| parent.cells.iter().any(has_all));
    is_known.then_some(found)
}

/// Whether a row says that it was cancelled.
pub(super) fn is_dropped(whole: &WholeTable, row: usize) -> bool {
    let mut cells = whole.table.columns.iter().zip(&whole.cells[row]);
    cells.any(|(column, cell)| column.has_word(STATES) && DROPPED.contains(&cell.to_lowercase().as_str()))
}
