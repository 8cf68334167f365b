//! Columns that a reranking model judged beside a question: the one that is meant where the question does not say its name. Pure.
//!
//! The model reads short texts such as "Aran desk lamp: In stock." Only the order of its scores counts: their level depends on the
//! question.

use std::ops::RangeInclusive;

use super::amounts::{adds_up, is_called, is_id, is_rate, row_totals};
use super::answer::Asked;
use super::bounds::{is_currency, unit_of};
use super::condition::Condition;
use super::flows::{asks_for_cost, may_be_money};
use super::matching::{Meaning, Named};
use super::question::{Operation, Question, has};
use super::table::{Column, Holds, Table};

/// Tables whose columns are judged for one question …
pub const TABLES_MAX: usize = 12;
/// … and columns of one table …
const COLUMNS_MAX: usize = 16;
/// … and of all tables. The model reads some 40 in a batch.
const ALL_COLUMNS_MAX: usize = 96;
/// Longest subject, in characters.
const SUBJECT_CHARS_MAX: usize = 80;
/// How far a column has to lead another one, in logits.
pub const LEAD_MIN: f32 = 0.3;
/// What it counts that a question names a value of a row, in logits.
pub const VALUE_LEAD: f32 = 3.0;
/// Columns whose sum over several rows says nothing, unless a question names the operation.
const PRICES: &str = "price fee charge rate";

/// A table whose columns are to be judged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Candidate {
    /// Where its first and its last row begin in the text, in bytes.
    rows: RangeInclusive<usize>,
    /// The values that the question names, or else the title.
    subject: String,
    /// Whether the question names a value of a row.
    pub has_values: bool,
    columns: Vec<String>,
}

impl Candidate {
    /// Nothing for a table without rows. `document`: the name of the document.
    pub fn of(table: &Table<'_>, meaning: &Meaning, document: &str) -> Option<Self> {
        let (first, last) = (table.rows.first()?.at, table.rows.last()?.at);
        let value = |condition: &Condition| {
            let is_of_words = matches!(condition, Condition::Words { is_denied: false, .. });
            let row = table.rows.iter().find(|row| condition.holds(table, row))?;
            let cell = row.cell(condition.column()).filter(|_| is_of_words)?;
            Some(cell.to_owned())
        };
        let values: Vec<String> = meaning.conditions.iter().filter_map(value).collect();
        let has_values = !values.is_empty();
        let subject = match (has_values, table.title.trim()) {
            (true, _) => values.join(", "),
            (false, "") => {
                let name = document.rsplit_once('.').map_or(document, |(name, _)| name);
                name.replace(['-', '_'], " ")
            }
            (false, title) => title.to_owned(),
        };
        let names = table.columns.iter().map(|column| column.name.clone());
        Some(Self {
            rows: first.min(last)..=first.max(last),
            subject: subject.chars().take(SUBJECT_CHARS_MAX).collect(),
            has_values,
            columns: names.filter(|name| !name.is_empty()).take(COLUMNS_MAX).collect(),
        })
    }

    /// What the model judges, one text for each column.
    pub fn texts(&self) -> Vec<String> {
        let text = |column: &String| format!("{}: {column}.", self.subject);
        self.columns.iter().map(text).collect()
    }
}

/// Leaves as many tables as the model judges in a few batches, the first ones.
pub fn limit<Id>(candidates: &mut Vec<(Id, Candidate)>) {
    candidates.truncate(TABLES_MAX);
    let mut columns = 0;
    candidates.retain(|(_, candidate)| {
        columns += candidate.columns.len();
        columns <= ALL_COLUMNS_MAX
    });
}

/// How well the columns of a table answer a question, in logits.
#[derive(Debug, Clone, PartialEq)]
pub struct TableScores {
    rows: RangeInclusive<usize>,
    /// By their names.
    columns: Vec<(String, f32)>,
    pub best: f32,
    /// How far its best column leads those of all other tables.
    pub lead: f32,
}

impl TableScores {
    /// The scores of these tables, in their order. `logits`: one for each of their texts.
    pub fn all(candidates: &[Candidate], logits: &[f32]) -> Vec<Self> {
        let mut begin = 0;
        let mut scores = Vec::new();
        for candidate in candidates {
            let own = logits.iter().copied().skip(begin);
            let columns: Vec<(String, f32)> = candidate.columns.iter().cloned().zip(own).collect();
            begin += candidate.columns.len();
            let best = columns.iter().map(|(_, score)| *score);
            scores.push(Self {
                rows: candidate.rows.clone(),
                best: best.fold(f32::NEG_INFINITY, f32::max),
                columns,
                lead: 0.0,
            });
        }
        let best: Vec<f32> = scores.iter().map(|scores| scores.best).collect();
        for (at, scores) in scores.iter_mut().enumerate() {
            let others = best.iter().enumerate().filter(|(other, _)| *other != at);
            let second = others.map(|(_, best)| *best).fold(f32::NEG_INFINITY, f32::max);
            scores.lead = scores.best - second;
        }
        scores
    }

    /// The scores of this table; nothing if it was not judged.
    pub fn of<'s>(all: &'s [Self], table: &Table<'_>) -> Option<&'s Self> {
        let at = table.rows.first()?.at;
        let has_columns = |scores: &Self| {
            let mut columns = table.columns.iter();
            columns.any(|column| scores.column(&column.name).is_some())
        };
        all.iter()
            .find(|scores| scores.rows.contains(&at) && has_columns(scores))
    }

    fn column(&self, name: &str) -> Option<f32> {
        let found = self.columns.iter().find(|(column, _)| column == name);
        found.map(|(_, score)| *score)
    }
}

impl Asked<'_> {
    /// The best-judged column of a fitting type, in place of the one that the rules chose. That one stays if the question says its whole
    /// name, or if the lead of the other is tiny. Where the rules chose none, the table has to lead all others.
    pub fn preferred(&self, chosen: Option<usize>, is_fit: impl Fn(usize) -> bool) -> Option<usize> {
        let Some(scores) = self.scores else {
            return chosen;
        };
        if chosen.is_some_and(|column| self.is_literal(column)) {
            return chosen;
        }
        let score = |column: usize| scores.column(self.name(column));
        let fitting =
            (0..self.table.columns.len()).filter(|at| is_fit(*at) && !self.meaning.is_condition(*at));
        let judged = fitting.filter_map(|column| Some((column, score(column)?)));
        let Some((best, best_score)) = judged.max_by(|(_, one), (_, other)| one.total_cmp(other)) else {
            return chosen;
        };
        let Some(own) = chosen else {
            return (scores.lead >= LEAD_MIN).then_some(best);
        };
        let is_ahead = score(own).is_some_and(|score| best_score - score >= LEAD_MIN);
        Some(if is_ahead { best } else { own })
    }

    /// Whether the question says the whole name of a column, apart from its unit, or means it with a phrase.
    fn is_literal(&self, column: usize) -> bool {
        let length = self.table.columns[column].terms_before_unit.max(1);
        let mut named = self.meaning.named.iter();
        // "How much is left?" means the stock, and "that we sell" the retail price.
        let is_meant = self.question.meant.iter().any(|meant| meant.column == column);
        let is_named = named.any(|named| named.column == column && named.words.len() >= length);
        is_meant || self.is_our_price(column) || (!self.is_reworded && is_named)
    }

    /// The column that is added up, averaged or the like, in place of this one.
    pub fn preferred_figures(&self, chosen: Option<usize>, operation: Operation) -> Option<usize> {
        let table = self.table;
        let is_of_money = asks_for_cost(self.question);
        // "How much did we take?" asks for no tickets.
        let has_money = (is_of_money || self.question.asks_how_much())
            && chosen.is_some_and(|column| has_currency(table, column));
        let is_chosen_rate = chosen.is_some_and(|column| is_rate(table, column));
        // A part of the total is meant only if the question names the part, and a plan is no cost.
        let is_final = |column: usize| {
            is_called(table, column, "total") || (is_of_money && is_called(table, column, "actual"))
        };
        if chosen.is_some_and(is_final) {
            return chosen;
        }
        self.preferred(chosen, |column| {
            let is_figure = match operation {
                Operation::Sum => adds_up(table, column) && !is_called(table, column, PRICES),
                _ => {
                    let holds_numbers = table.columns[column].holds == Holds::Numbers;
                    holds_numbers && !is_id(table, column) && is_rate(table, column) == is_chosen_rate
                }
            };
            is_figure
                && (!is_of_money || may_be_money(table, column))
                && (!has_money || has_currency(table, column))
        })
    }

    /// The column whose largest or smallest value is wanted, in place of this one.
    pub fn preferred_extreme(&self, chosen: Option<usize>) -> Option<usize> {
        let columns = &self.table.columns;
        match chosen.map(|column| columns[column].holds) {
            // The model reads names only, and cannot know that a column has the sum of the other ones.
            _ if chosen.is_some() && chosen == row_totals(self.table) => chosen,
            Some(Holds::Dates) => self.preferred(chosen, |column| columns[column].holds == Holds::Dates),
            _ => self.preferred_figures(chosen, Operation::Largest),
        }
    }

    /// The columns that are looked up: the best-judged one in place of those that the question does not name.
    pub fn preferred_values(&self, asked: Vec<usize>) -> Vec<usize> {
        let table = self.table;
        let Some(first) = asked.first().copied() else {
            return asked;
        };
        let holds = table.columns[first].holds;
        // Of several dates that may be meant, all are shown.
        if holds != Holds::Numbers || asked.iter().any(|column| self.is_literal(*column)) {
            return asked;
        }
        let is_fit = |column: usize| table.columns[column].holds == holds && !is_id(table, column);
        match self.preferred(Some(first), is_fit) {
            Some(best) if best != first => vec![best],
            _ => asked,
        }
    }

    /// The column with a number of things: "how many tickets did we sell?", beside "Tickets sold". Nothing where the model was not asked.
    pub fn preferred_count(&self) -> Option<usize> {
        self.scores?;
        let phrase = self.phrase();
        let noun = self.question.near(phrase.start, 0);
        let column = self
            .meaning
            .named_at(phrase.start)
            .filter(|_| !phrase.is_empty())?;
        let name = self.name(column).to_lowercase();
        let mut parts = name.split(|letter: char| !letter.is_alphanumeric());
        // A column "Ticket priority" counts no tickets.
        let is_counted = parts.any(|part| part == noun) && !self.meaning.is_condition(column);
        let is_best = self.preferred(Some(column), |column| self.is_count(column)) == Some(column);
        (is_counted && self.is_count(column) && is_best).then_some(column)
    }

    /// Whether the numbers of a column may say how many there are, rather than what these cost.
    pub fn is_count(&self, column: usize) -> bool {
        let table = self.table;
        table.columns[column].holds == Holds::Numbers
            && !is_id(table, column)
            && !is_rate(table, column)
            && !is_called(table, column, "price cost value amount fee revenue takings")
            && !has_currency(table, column)
    }

    /// Whether a column that the question names in the plural adds up: "the theatre's takings in November".
    pub fn is_said_to_add_up(&self, column: usize) -> bool {
        let is_plural = |at: &usize| self.question.near(*at, 0).ends_with('s');
        let mut named = self.meaning.named.iter();
        self.scores.is_some()
            && self.is_literal(column)
            && adds_up(self.table, column)
            && !is_called(self.table, column, PRICES)
            && named.any(|named| named.column == column && named.words.iter().any(is_plural))
    }

    /// Whether the question names a value of a row, or a column as if it were one.
    pub fn has_values(&self) -> bool {
        let mut conditions = self.meaning.conditions.iter();
        let has_value = conditions.any(|condition| match condition {
            Condition::Words { is_denied, .. } => !is_denied,
            Condition::State { .. } | Condition::Filled { .. } => true,
            _ => false,
        });
        has_value || self.meaning.named.iter().any(|named| self.is_place(named))
    }

    /// Whether a column is named like a place: "in the UK", where each country has a column.
    fn is_place(&self, named: &Named) -> bool {
        let Column { terms, holds, .. } = &self.table.columns[named.column];
        let is_located = |at: &usize| {
            let before = if self.question.near(*at, -1) == "the" {
                -2
            } else {
                -1
            };
            has("at from in", self.question.near(*at, before))
        };
        *holds == Holds::Numbers && named.words.len() >= terms.len() && named.words.iter().any(is_located)
    }
}

/// Whether a question asks for a day on which something happened, and the table has none: "on which day did we deliver the most milk?",
/// beside dates of birth.
pub fn lacks_days(question: &Question, table: &Table<'_>) -> bool {
    let is_day =
        |at: usize| has("day date", question.near(at, 0)) && has("which what", question.near(at, -1));
    let has_days = |column: usize| {
        let is_of_birth = is_called(table, column, "born birth birthday");
        (table.columns[column].holds == Holds::Dates && !is_of_birth) || is_called(table, column, "day date")
    };
    let is_of_birth = || {
        question
            .words
            .iter()
            .any(|word| has("born birth birthday", &word.text))
    };
    (1..question.words.len()).any(is_day) && !is_of_birth() && !(0..table.columns.len()).any(has_days)
}

/// Whether a column has amounts of money, by its name or its cells.
pub fn has_currency(table: &Table<'_>, column: usize) -> bool {
    let name = table.columns[column].name.to_lowercase();
    let words = name.split(|letter: char| letter.is_whitespace() || matches!(letter, '(' | ')' | '[' | ']'));
    let first = table.rows.iter().find_map(|row| table.quantity(row, column));
    let in_cells = first.and_then(|quantity| unit_of(&quantity.unit.to_lowercase()));
    words.filter_map(unit_of).chain(in_cells).any(is_currency)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wide_tables_leave_room_for_fewer_others() {
        let judged = |columns: usize| {
            let candidate = Candidate {
                rows: 0..=1,
                subject: String::new(),
                has_values: false,
                columns: vec![String::new(); columns],
            };
            let mut candidates: Vec<(usize, Candidate)> = (0..20).map(|id| (id, candidate.clone())).collect();
            limit(&mut candidates);
            candidates.len()
        };
        assert_eq!([4, 8, COLUMNS_MAX].map(judged), [TABLES_MAX, 12, 6]);
    }
}
