//! Words of a question that name columns, or the document. Pure.

use super::condition::{is_same, says};
use super::matching::{NEUTRAL, Named, ROWS};
use super::occasions;
use super::question::{Question, has};
use super::sides;
use super::table::{Column, Holds, Table, stems};
use crate::nouns;

/// The columns that a question names. A word that fits several is for the one of which most is named.
pub fn named(question: &Question, table: &Table<'_>) -> Vec<Named> {
    let mut found: Vec<Named> = Vec::new();
    for (column, Column { terms, .. }) in table.columns.iter().enumerate() {
        let is_named = |at: &usize| {
            let word = &question.words[*at];
            let is_said = terms.contains(&word.stem) || is_compound(&word.text, terms);
            !word.is_filler && is_said && (!word.is_used || terms.len() > 1)
        };
        let words: Vec<usize> = (0..question.words.len()).filter(is_named).collect();
        // "staff" alone names rows, not their staff numbers.
        let says_much = |at: &usize| {
            let word = &question.words[*at];
            !word.is_used && !has(ROWS, &word.text) && !has(NEUTRAL, &word.text)
        };
        let is_said = words.iter().any(says_much) || (!words.is_empty() && words.len() >= terms.len());
        if is_said && !occasions::is_other(question, table, column) {
            found.push(Named { column, words });
        }
    }
    let missing = |named: &Named| {
        table.columns[named.column]
            .terms
            .len()
            .saturating_sub(named.words.len())
    };
    // "How much rent …" asks for the "Monthly rent" rather than for "Rented by".
    let is_no_amount = |named: &Named| {
        let is_asked = question.asks_how_much() && named.words.contains(&2);
        is_asked && table.columns[named.column].holds != Holds::Numbers
    };
    // "How many hours …" asks for "Hours per week" rather than for "Hourly rate".
    let is_no_count = |named: &Named| {
        let counted = named.words.iter().find(|at| question.near(**at, -1) == "many");
        counted.is_some_and(|at| !has_noun(&table.columns[named.column], question.near(*at, 0)))
    };
    found.sort_by_key(|named| {
        (
            std::cmp::Reverse(named.words.len()),
            is_no_amount(named) || is_no_count(named),
            missing(named),
        )
    });
    let mut claimed: Vec<usize> = Vec::new();
    found.retain(|named| {
        let is_new = named.words.iter().any(|at| !claimed.contains(at));
        claimed.extend(&named.words);
        is_new
    });
    found.retain(|named| !is_value(question, table, named) && !is_verb(question, table, named));
    for meant in &question.meant {
        let mut words = meant.words.clone();
        let column = meant.column;
        let same = found.iter().filter(|named| named.column == column);
        words.extend(same.flat_map(|named| named.words.iter().copied()));
        words.sort_unstable();
        words.dedup();
        found.retain(|named| named.column != column && !named.words.iter().all(|at| words.contains(at)));
        found.insert(0, Named { column, words });
    }
    sides::choose(question, table, &mut found);
    found
}

/// Whether the name of a column has a noun in the singular or the plural, rather than another word with the same stem.
fn has_noun(column: &Column, noun: &str) -> bool {
    let mut words = column.name.split(|letter: char| !letter.is_alphanumeric());
    words.any(|word| nouns::singular(word) == nouns::singular(noun))
}

/// Whether a word with a hyphen names a column: "stand-in" beside "Stand-in".
fn is_compound(word: &str, terms: &[String]) -> bool {
    word.contains('-') && stems(word).iter().all(|part| terms.contains(part))
}

/// Whether the only word that names a column of names is a verb: "borrowed" beside "Borrower", "how much did we invoice?" beside "Invoice".
fn is_verb(question: &Question, table: &Table<'_>, named: &Named) -> bool {
    let column = &table.columns[named.column];
    let is_name = |text: &str| {
        let name = column.name.to_lowercase();
        name.split(|letter: char| !letter.is_alphanumeric())
            .any(|part| part == text)
    };
    match named.words.as_slice() {
        [at] => {
            let text = question.near(*at, 0);
            let is_charged = question.charging() == Some(*at);
            column.has_names() && (is_charged || (text.ends_with("ed") && !is_name(text)))
        }
        _ => false,
    }
}

/// Whether the only word that names a column is a value of another: "open" beside "Opened", "city bikes" beside "City".
fn is_value(question: &Question, table: &Table<'_>, named: &Named) -> bool {
    let [at] = named.words.as_slice() else {
        return false;
    };
    let word = &question.words[*at];
    let is_other_form = !has_noun(&table.columns[named.column], &word.text);
    let is_cell = |cell: &str| cell.eq_ignore_ascii_case(&word.text);
    // "home" beside a column "Home/Away"
    let is_choice = table.columns[named.column].name.contains('/')
        && table
            .rows
            .iter()
            .any(|row| row.cell(named.column).is_some_and(is_cell));
    is_choice
        || (is_other_form && has_cell(table, Some(named.column), is_cell))
        || is_part_of_value(question, table, *at, Some(named.column))
}

/// Whether a word and others of the question are a value together: "city bikes".
fn is_part_of_value(question: &Question, table: &Table<'_>, at: usize, except: Option<usize>) -> bool {
    let word = &question.words[at];
    let is_said = |part: &str| {
        let has_letters = part.contains(char::is_alphanumeric);
        !has_letters || question.words.iter().any(|word| is_same(part, word))
    };
    has_cell(table, except, |cell| {
        says(cell, word, table.sign)
            && cell.split_whitespace().count() > 1
            && cell.split_whitespace().all(is_said)
    })
}

/// Whether a column of words has such a cell, apart from one column.
pub fn has_cell(table: &Table<'_>, except: Option<usize>, is_wanted: impl Fn(&str) -> bool) -> bool {
    let is_searched =
        |column: &usize| Some(*column) != except && table.columns[*column].holds == Holds::Words;
    let columns: Vec<usize> = (0..table.columns.len()).filter(is_searched).collect();
    let mut rows = table.rows.iter();
    rows.any(|row| {
        let mut cells = columns.iter().filter_map(|column| row.cell(*column));
        cells.any(&is_wanted)
    })
}

/// The words that name the document: two or more in the same order as in its name, as "household expenses". They are no condition.
pub fn of_document(question: &Question, table: &Table<'_>, document: &str) -> Vec<usize> {
    let name = stems(document);
    let is_pair = |at: usize| {
        let pair = question.words.get(at).zip(question.words.get(at + 1));
        pair.is_some_and(|(one, next)| {
            name.windows(2)
                .any(|name| name[0] == one.stem && name[1] == next.stem)
        })
    };
    let is_named = |at: &usize| is_pair(*at) || at.checked_sub(1).is_some_and(is_pair);
    let named = (0..question.words.len()).filter(is_named);
    named
        .filter(|at| !is_part_of_value(question, table, *at, None))
        .collect()
}
