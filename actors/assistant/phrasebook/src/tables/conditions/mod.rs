//! The conditions in a question. Each of its words has to find a place.
//!
//! # Layout
//! - `tokens`: what each word is in one table; `times`: days, months and years
//! - `reading`, `numbers`: tokens as conditions
//! - here: what goes in and comes out, and the words that remain

mod numbers;
mod reading;
mod times;
mod tokens;

use std::ops::Range;

use serde::{Deserialize, Serialize};
use troupe_protocol::text::escape_markdown;

pub use times::Period;
pub use tokens::{Rank, Token};

use crate::asking::only;
use crate::matcher::Sentence;
use crate::tables::schema::names::{self, FORMS};
use crate::tables::schema::{Miss, Table, literal};

/// Values that a condition names in an answer.
const VALUES_SAID_MAX: usize = 5;

/// What a recipe or the answer before already knows.
#[derive(Debug, Clone, Default)]
pub struct Hints {
    /// Words that have a place …
    pub taken: Vec<Range<usize>>,
    /// … and what they stand for.
    pub conditions: Vec<Condition>,
    /// The column that a time refers to, unless the question names one.
    pub date: Option<usize>,
    /// With it, rows last from `date` to this column.
    pub until: Option<usize>,
    /// Whether a time becomes no condition, but only [`Selection::period`].
    pub keeps_period: bool,
    /// The column for "how much", "biggest" and "over 500", unless the question names one.
    pub amount: Option<usize>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Condition {
    pub sql: String,
    /// In Markdown: "Customer: Miller".
    pub said: String,
    pub column: Option<usize>,
}

#[derive(Debug, Clone, Default)]
pub struct Selection {
    pub conditions: Vec<Condition>,
    /// The word at which each condition stands.
    pub places: Vec<usize>,
    pub period: Option<Period>,
    /// The columns that are named without a value.
    pub columns: Vec<usize>,
    pub tokens: Vec<Token>,
    /// Whether a verb was passed over that no list has.
    pub has_unknown_verb: bool,
    /// How well the question fits the table.
    pub fit: i32,
}

impl Selection {
    pub fn sql(&self) -> String {
        let all: Vec<_> = self
            .conditions
            .iter()
            .map(|condition| format!("({})", condition.sql))
            .collect();
        if all.is_empty() {
            "1".to_owned()
        } else {
            all.join(" AND ")
        }
    }

    pub fn said(&self) -> String {
        let all = self.conditions.iter().map(|condition| condition.said.as_str());
        all.filter(|said| !said.is_empty()).collect::<Vec<_>>().join("; ")
    }

    /// Whether a condition is about this column.
    pub fn selects_by(&self, column: usize) -> bool {
        self.conditions
            .iter()
            .any(|condition| condition.column == Some(column))
    }
}

/// The conditions in words that ask for no figure of their own.
///
/// # Errors
/// When a word has no place.
pub fn read(table: &Table<'_>, sentence: &Sentence, hints: &Hints) -> Result<Selection, Miss> {
    let selection = with_operators(table, sentence, hints)?;
    let is_placed = |token: &Token| {
        token.is_used
            || token.is("be do we that by and all which who verb title rows people label column taken")
    };
    selection
        .tokens
        .iter()
        .all(is_placed)
        .then_some(selection)
        .ok_or(Miss::Unfit)
}

/// The conditions in a question. Its words for sums, extremes and groups stay free.
///
/// # Errors
/// When another word has no place.
pub fn with_operators(table: &Table<'_>, sentence: &Sentence, hints: &Hints) -> Result<Selection, Miss> {
    let mut tokens = tokens::read(table, sentence, &hints.taken);
    // In "export.csv", nothing says what the rows are. Then the question does: "how many *singles* are from 2011?"
    let head = tokens.iter().position(|token| token.is("count which"));
    let noun = head.and_then(|head| {
        Some(
            head + 1
                + tokens[head + 1..]
                    .iter()
                    .position(|token| !token.is("be sum first last count"))?,
        )
    });
    let noun = if table.is_alone && names::is_untitled(table) {
        noun
    } else {
        None
    };
    if noun.is_some_and(|at| tokens[at].rank == Rank::PartOfValue) {
        // The word may mean these values, or all rows.
        return Err(Miss::Unfit);
    }
    if let Some(noun) = noun.filter(|at| tokens[*at].is("unknown") && !tokens[at - 1].is("be")) {
        tokens[noun].tag = "title";
        tokens[noun].is_title = true;
    }
    // In "the most bronze medals", the noun behind the column says what the column counts.
    tag_counted_nouns(&mut tokens, table, sentence);
    let is_won = |at: &usize| {
        FORMS
            .longest("winning", sentence, tokens[*at].words.start)
            .is_some()
            && tokens[*at].is("state")
    };
    let is_amount =
        |token: &Token| token.is("column") && token.columns.iter().all(|at| table.columns[*at].is_measure());
    let won = (0..tokens.len())
        .filter(is_won)
        .find(|at| matches!(&tokens[at + 1..], [most, what, ..] if most.is("most least") && is_amount(what)));
    won.into_iter().for_each(|at| tokens[at].tag = "verb");
    let verb = (0..tokens.len()).find(|at| is_verb(&tokens, *at, sentence));
    tokens
        .iter_mut()
        .skip(verb.unwrap_or(usize::MAX))
        .take(1)
        .for_each(|token| token.tag = "verb");
    let fit = |token: &Token| match token.tag {
        "column" | "value" if token.rank >= Rank::Value => 2,
        "column" | "value" => 1,
        _ => 0,
    };
    let fit = tokens.iter().map(fit).sum::<i32>() + 3 * i32::from(tokens.iter().any(|token| token.is_title));
    let is_about_table =
        fit > 0 || !hints.conditions.is_empty() || !hints.taken.is_empty() || sentence.words.is_empty();
    // "Her" before any name or noun refers to a person that the question does not name.
    let is_named = |token: &&Token| token.is("value column title people who");
    let named = tokens.iter().find(is_named).map(|token| token.words.start);
    let has_pronoun = (0..named.unwrap_or(sentence.words.len()))
        .any(|at| FORMS.longest("pronoun", sentence, at).is_some() && !hints.taken.contains(&(at..at + 1)));
    if has_pronoun || tokens.iter().any(|token| token.is("unknown")) {
        return Err(Miss::Unfit);
    }
    let selection = Selection {
        conditions: hints.conditions.clone(),
        places: vec![usize::MAX; hints.conditions.len()],
        tokens,
        has_unknown_verb: verb.is_some(),
        fit: fit - i32::from(verb.is_some()),
        ..Selection::default()
    };
    let mut selection = reading::conditions(table, sentence, hints, selection)
        .map_err(|miss| if is_about_table { miss } else { Miss::Unfit })?;
    // The status of a row answers "is it ready?" also if no row is.
    let status = if selection.tokens.first().is_some_and(|token| token.is("be")) {
        only(table.called(&names::list("state")))
    } else {
        None
    };
    let last = selection.tokens.last_mut().filter(|token| token.is("state"));
    if let Some((token, status)) = last.zip(status) {
        token.tag = "column";
        token.columns = vec![status];
    }
    let mut free = selection.tokens.iter().filter(|token| !token.is_used);
    if let Some(token) = free
        .clone()
        .find(|token| token.is("state refused beside not none or number compare bound"))
    {
        let word = escape_markdown(sentence.written(token.words.clone()));
        let is_clear = fit >= 3 && token.is("state refused beside or");
        return Err(if is_clear {
            Miss::Unclear(format!("I cannot apply “{word}” to this table."))
        } else {
            Miss::Unfit
        });
    }
    selection.columns = free
        .by_ref()
        .filter(|token| token.is("column"))
        .flat_map(|token| token.columns.clone())
        .collect();
    Ok(selection)
}

fn tag_counted_nouns(tokens: &mut [Token], table: &Table<'_>, sentence: &Sentence) {
    for at in 2..tokens.len() {
        let [extreme, column, noun] = &tokens[at - 2..=at] else {
            continue;
        };
        let is_measure =
            column.is("column") && column.columns.iter().all(|at| table.columns[*at].is_measure());
        let word = sentence.written(noun.words.clone());
        let is_noun = noun.is("unknown")
            && (word.ends_with('s') || word == "amount")
            && column.words.end == noun.words.start;
        if extreme.is("most least sum count") && is_measure && is_noun {
            tokens[at].tag = "label";
        }
    }
}

/// Whether an unknown word is the verb between a subject and a value: "who *bakes* the bread?", "how much gas did we *burn*?"
fn is_verb(tokens: &[Token], at: usize, sentence: &Sentence) -> bool {
    let token = &tokens[at];
    let before = &tokens[..at];
    let word = sentence.written(token.words.clone());
    if !token.is("unknown")
        || !word.chars().all(char::is_lowercase)
        || word.starts_with("un")
        || word.ends_with("est")
        || word.ends_with("ly")
    {
        return false;
    }
    let next = tokens.get(at + 1);
    let subject = before
        .iter()
        .rposition(|token| token.is("do"))
        .map(|at| &before[at + 1..]);
    let follows_do = subject.is_some_and(|subject| {
        subject.iter().any(|token| token.is("we value"))
            && subject
                .iter()
                .all(|token| token.is("we value column title first last") && !token.is_verb)
    });
    let follows_question = match before {
        [question] => question.is("who"),
        [question, noun] => {
            question.is("which") && noun.is("column title") && token.words.start == noun.words.end
        }
        _ => false,
    };
    // A verb has an object, and no preposition: "who *resigned* in May" selects.
    let object = sentence
        .words
        .get(token.words.end)
        .map_or("", |word| word.lower.as_str());
    let has_object = next.is_some_and(|next| {
        next.is("value most least")
            && (next.words.start == token.words.end || matches!(object, "the" | "our" | "my"))
    });
    follows_do || (follows_question && has_object && (word.ends_with('s') || word.ends_with("ed")))
}

/// The period that is all that some words say.
pub fn period(sentence: &Sentence) -> Option<Period> {
    let starts = [Some(0), FORMS.longest("before_time", sentence, 0)]
        .into_iter()
        .flatten();
    let mut times = starts.filter_map(|at| times::Time::read(sentence, at));
    times
        .find(|(_, end)| *end == sentence.words.len())?
        .0
        .by_tense(sentence)
}

/// The rows with one of these values.
fn among(table: &Table<'_>, at: usize, values: &[String]) -> Condition {
    let column = &table.columns[at];
    let literals: Vec<_> = values.iter().map(|value| literal(value)).collect();
    let said: Vec<_> = values
        .iter()
        .take(VALUES_SAID_MAX)
        .map(|value| escape_markdown(value))
        .collect();
    let more = if values.len() > VALUES_SAID_MAX {
        ", …"
    } else {
        ""
    };
    Condition {
        sql: format!("{} IN ({})", column.sql(), literals.join(", ")),
        said: format!("{}: {}{more}", column.said(), said.join(", ")),
        column: Some(at),
    }
}

/// The one of these columns that a word names.
///
/// # Errors
/// When there are several, or none.
pub fn one_of(table: &Table<'_>, columns: &[usize]) -> Result<usize, Miss> {
    let names: Vec<_> = columns
        .iter()
        .take(VALUES_SAID_MAX)
        .map(|at| format!("“{}”", table.columns[*at].said()))
        .collect();
    match columns {
        [] => Err(Miss::Unfit),
        [only] => Ok(*only),
        _ => Err(Miss::Unclear(format!(
            "Several columns fit: {}. Please name one.",
            names.join(", ")
        ))),
    }
}
