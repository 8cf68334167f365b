//! Answers from single rows that a question describes, and sums that a question asks for without saying so. Pure.

use std::borrow::Cow;

use super::amounts::{adds_up, is_called, is_flow, meant, measure, worth, years};
use super::answer::{Asked, SHOWN_MAX};
use super::bookkeeping::turnover;
use super::condition::{Condition, says};
use super::naming::has_cell;
use super::question::{LISTED_MAX, Operation, has};
use super::recurring::is_for_long;
use super::sum::Sum;
use super::table::{Column, Holds, Row};
use super::values::quantity_of;

/// Words at the beginning of a question among which a column is named if it has no verb: "the revenue in March".
const NOUN_WORDS_MAX: usize = 3;
/// First words of questions that want something else than a figure.
const OTHER_BEGINNINGS: &str = "which who whose whom when where why list show is are was were do does did has have had can may in on at \
                                for from";
/// Names of columns whose numbers may answer "when".
const TIME_UNITS: &str = "day hour month time week year";

impl Asked<'_> {
    /// A row that a question describes, with what it asks for.
    pub fn looked_up(&self, rows: &[&Row<'_>]) -> Option<(String, Option<usize>)> {
        let (question, meaning) = (self.question, &self.meaning);
        let is_described = meaning.conditions.iter().all(|condition| {
            let is_of_words = matches!(condition, Condition::Words { .. });
            is_of_words && !condition.is_denied()
        });
        // "What was the reading in March?", where a single row is of March
        let is_only = rows.len() == 1
            && has("what how when", question.near(0, 0))
            && question.comparisons.is_empty()
            && question.denials.is_empty()
            && meaning.unclear.is_empty();
        if !is_only && (!is_described || question.restricts()) {
            return None;
        }
        let is_asked = |column: &usize| !meaning.is_condition(*column);
        let named = meaning.named.iter().map(|named| named.column);
        let mut asked: Vec<usize> = named.filter(is_asked).collect();
        // "How old is …", "when did …", "what does … cost?"
        let first = question.near(0, 0);
        let is_of_time = first == "when";
        let is_date = |column: &usize| self.table.columns[*column].holds == Holds::Dates;
        // "When was the desk shipped?" asks for the day on which that happened.
        let happened = meaning.conditions.iter().find_map(|condition| match condition {
            Condition::Filled {
                column,
                is_filled: true,
            } if is_date(column) => Some(*column),
            _ => None,
        });
        if let Some(column) = happened.filter(|_| is_of_time) {
            asked = vec![column];
        }
        // "When is patient Miller coming in?" asks for no number of a patient.
        if is_of_time && asked.iter().any(is_date) {
            asked.retain(is_date);
        }
        // "When was the batch roasted?" asks for no "Roasted kg".
        let is_quantity = |column: &usize| {
            let is_time = is_called(self.table, *column, TIME_UNITS)
                || years(self.table, &meaning.named) == Some(*column);
            self.table.columns[*column].holds == Holds::Numbers && !is_time
        };
        // The day may be asked for although the month is said.
        if is_of_time && asked.iter().all(is_quantity) {
            let dates = self.dates_asked();
            if !dates.is_empty() {
                asked = dates;
            }
        }
        let is_open = |column: &usize| is_asked(column) && !(is_of_time && is_date(column));
        if asked.is_empty() && has("how when what", first) {
            let mut words = question.words.iter();
            let found = words.find_map(|word| meant(self.table, &word.text, is_open));
            asked.extend(
                found
                    .into_iter()
                    .flat_map(|column| self.alike(column))
                    .filter(is_open)
                    .map(|column| self.our_price(column)),
            );
            asked.dedup();
        }
        // "How much rent do we get for the green container?" asks for no name of a container.
        let is_number = |column: &usize| self.table.columns[*column].holds == Holds::Numbers;
        if question.asks_how_much() && asked.iter().any(is_number) {
            asked.retain(is_number);
        }
        if asked.is_empty() && question.asks_how_much() {
            asked.extend(self.worth().or_else(|| measure(self.table)).filter(is_asked));
        }
        self.values(rows, &self.preferred_values(asked))
    }

    /// The columns that a word means as well as this one: "Purchase price" and "Sale price".
    fn alike(&self, column: usize) -> Vec<usize> {
        let columns = &self.table.columns;
        let is_alike = |other: &usize| {
            let (one, other) = (&columns[column], &columns[*other]);
            let last = |column: &Column| {
                column
                    .terms
                    .get(column.terms_before_unit.wrapping_sub(1))
                    .cloned()
            };
            one.holds == other.holds && last(one) == last(other)
        };
        (0..columns.len()).filter(is_alike).collect()
    }

    /// What the table itself states as a sum: "the total due", or what all that it lists costs.
    pub fn stated_sum(&self) -> Option<(String, Option<usize>)> {
        let (question, meaning) = (self.question, &self.meaning);
        if !meaning.conditions.is_empty() || !meaning.unclear.is_empty() {
            return None;
        }
        // "How much does the trip cost?"
        let is_cost =
            question.asks_how_much() || question.words.iter().any(|word| has("cost costs", &word.text));
        let is_of_rows = |at: &usize| {
            let word = &question.words[*at];
            has_cell(self.table, None, |cell| says(cell, word, self.table.sign))
        };
        let is_of_all = is_cost
            && question.operations.is_empty()
            && has("how what", question.near(0, 0))
            && self.table.parts == 1
            && self.table.prices.is_none()
            && !meaning.row_words.is_empty()
            && !meaning.row_words.iter().any(is_of_rows);
        let named = self.table.named_total(question);
        let is_named = named.is_some();
        let row = named.or_else(|| self.table.totals.last().filter(|_| is_of_all))?;
        let name = row.cells.iter().find(|cell| !cell.is_empty())?;
        let is_number = |cell: &&Cow<'_, str>| quantity_of(cell, self.table.sign).is_some();
        let last = row.cells.iter().rfind(is_number)?;
        // Of several figures the one that the question is about.
        let number = match is_named || row.cells.iter().filter(is_number).count() == 1 {
            true => last,
            false => {
                let column = self.figures(Operation::Sum).or_else(|| self.worth())?;
                row.cells.get(column).filter(is_number)?
            }
        };
        Some((format!("{name}: {number}"), Some(row.at)))
    }

    /// The sum of what a question wants together: "what do all … cost?", "the price of the soup and the bread together".
    pub fn together(&self, rows: &[&Row<'_>]) -> Option<(String, Option<usize>)> {
        let (question, meaning) = (self.question, &self.meaning);
        let mut words = question.words.iter();
        // "How much money did we make in April?"
        let verb = if question.near(2, 0) == "money" { 3 } else { 2 };
        // "How much did we invoice to Miller?", where several rows have the name
        let is_of_several = question.asks_how_much()
            && has("did have has", question.near(verb, 0))
            && rows.len() > 1
            && !meaning.conditions.is_empty();
        // "How much gas did we use from March to May?"
        let is_of_range = question.asks_how_much() && question.periods.iter().any(|period| period.is_range);
        let is_of_owner = question.asks_what_all_cost() && rows.len() > 1 && !meaning.conditions.is_empty();
        let is_asked = has("what how", question.near(0, 0))
            && meaning.unclear.is_empty()
            && (is_of_several
                || is_of_range
                || is_of_owner
                || words.clone().any(|word| has("all together both", &word.text)));
        if !is_asked {
            return None;
        }
        let is_fit = |column: &usize| {
            let is_added = adds_up(self.table, *column) || (is_of_owner && is_for_long(self.table, *column));
            is_added && !meaning.is_condition(*column)
        };
        let mut named = meaning.named.iter().map(|named| named.column);
        // "How much has come in for the new roof?"
        let of_several = || worth(self.table).or_else(|| measure(self.table));
        let column = named
            .find(is_fit)
            .or_else(|| words.find_map(|word| meant(self.table, &word.text, is_fit)))
            .or_else(|| of_several().filter(|column| is_of_several && is_fit(column)))?;
        let column = self.preferred_figures(Some(column), Operation::Sum)?;
        let (text, first) = self.added(rows, column, Operation::Sum)?;
        let lines = match is_of_owner && rows.len() <= LISTED_MAX {
            true => self.lines(rows),
            false => String::new(),
        };
        Some((text + &lines, first))
    }

    /// The sum of a column that adds up, where a question asks for its value: "the revenue in March", "how much gas did we use since
    /// April?"
    pub fn summed(&self, rows: &[&Row<'_>]) -> Option<(String, Option<usize>)> {
        let (question, meaning) = (self.question, &self.meaning);
        // "Actual costs since April", without a verb
        let is_noun = (0..NOUN_WORDS_MAX).any(|at| meaning.named_at(at).is_some());
        let is_noun = is_noun && !has(OTHER_BEGINNINGS, question.near(0, 0));
        let is_asked = (has("what how", question.near(0, 0)) || is_noun)
            && meaning.unclear.is_empty()
            && (!meaning.conditions.is_empty() || self.asks_for_all());
        if !is_asked {
            return None;
        }
        let is_much = question.asks_how_much();
        let is_cost = self.asks_for_all();
        let is_fit = |column: &usize| {
            let is_added = is_flow(self.table, *column)
                || ((is_much || is_cost) && adds_up(self.table, *column))
                || self.is_said_to_add_up(*column);
            is_added && !meaning.is_condition(*column)
        };
        let column = meaning.named.iter().map(|named| named.column).find(is_fit);
        // "How much did we budget for food in March and April?"
        let is_of_money = is_much && has("did do does have money", question.near(2, 0));
        let mut words = question.words.iter();
        let column = column
            .or_else(|| self.worth().filter(|_| is_of_money))
            .or_else(|| words.find_map(|word| turnover(self.table, &word.text)))?;
        let column = self.preferred_figures(Some(column), Operation::Sum)?;
        self.by_time(rows)
            .or_else(|| self.added(rows, column, Operation::Sum))
    }

    /// Whether a question asks for all that a column has: "how much do we get in fees?", "how much rent do I get?", "what do the wages cost
    /// us?"
    fn asks_for_all(&self) -> bool {
        let question = self.question;
        // Behind "much" a word in the singular says the same.
        let is_plural =
            |at: &usize| question.near(*at, 0).ends_with('s') || (*at == 2 && question.asks_how_much());
        let mut named = self.meaning.named.iter();
        let is_ours = |at: usize| {
            has("do did have", question.near(at, 0)) && has("we i they", question.near(at + 1, 0))
        };
        let is_ours = is_ours(2) || (is_ours(3) && self.meaning.named_at(2).is_some());
        let is_cost = question.near(0, 0) == "what"
            && has("do did", question.near(1, 0))
            && question.words.iter().any(|word| word.text == "cost");
        (is_cost || (question.asks_how_much() && (is_ours || question.near(2, 0) == "money")))
            && named.any(|named| adds_up(self.table, named.column) && named.words.iter().any(is_plural))
    }

    /// The rows of which a share is asked for: those of the same time.
    pub fn whole(&self) -> Vec<&Row<'_>> {
        if let Some(column) = self.question.rate {
            return self.decided(column);
        }
        let conditions = &self.meaning.conditions;
        let is_of_time = |condition: &&Condition| condition.is_of_time();
        let mut times: Vec<&Condition> = conditions.iter().filter(is_of_time).collect();
        if times.len() == conditions.len() {
            times.clear();
        }
        let holds = |row: &&Row<'_>| times.iter().all(|time| time.holds(self.table, row));
        self.table.rows.iter().filter(holds).collect()
    }

    /// The part of a sum: "what percentage of the revenue came from Kiel?"
    pub fn share_of_sum(&self, rows: &[&Row<'_>]) -> Option<(String, Option<usize>)> {
        let meaning = &self.meaning;
        if !self.question.is_share || meaning.conditions.is_empty() || !meaning.unclear.is_empty() {
            return None;
        }
        let is_fit = |column: &usize| adds_up(self.table, *column) && !meaning.is_condition(*column);
        let mut named = self.phrase().filter_map(|at| meaning.named_at(at));
        let column = named.find(is_fit)?;
        let (part, all) = (
            Sum::of(self.table, rows, column)?,
            Sum::of(self.table, &self.whole(), column)?,
        );
        let share = part.sum.percent_of(all.sum)?.in_words(2, self.table.sign, false);
        let (name, conditions) = (self.name(column), self.conditions());
        let (part, all) = (part.total(), all.total());
        Some((
            format!("{share}% of the sum of {name}: {part} of {all}{conditions}."),
            None,
        ))
    }

    /// The percentage that a row has: "what percentage of the target did Germany achieve?"
    pub fn stated_share(&self, rows: &[&Row<'_>]) -> Option<(String, Option<usize>)> {
        let is_percentage = |column: &usize| {
            let mut rows = self.table.rows.iter();
            let first = rows.find_map(|row| self.table.quantity(row, *column));
            !self.meaning.is_condition(*column) && first.is_some_and(|quantity| quantity.unit == "%")
        };
        if !self.question.is_share || rows.len() != 1 || !self.meaning.unclear.is_empty() {
            return None;
        }
        let mut named = self.meaning.named.iter().map(|named| named.column);
        // "What percentage of the roof have we finished?"
        let is_of_row = self.phrase().any(|at| self.meaning.values.contains(&at));
        let is_progress = |column: &usize| {
            let name = self.name(*column).to_lowercase();
            is_percentage(column) && has("progress done complete completed achieved reached", &name)
        };
        let mut columns = 0..self.table.columns.len();
        let column = named.find(is_percentage);
        let column = column.or_else(|| columns.find(is_progress).filter(|_| is_of_row))?;
        self.values(rows, &[column])
    }

    /// What a few rows have in these columns, with the rest of the rows.
    pub fn values(&self, rows: &[&Row<'_>], columns: &[usize]) -> Option<(String, Option<usize>)> {
        let has_few = (1..=SHOWN_MAX).contains(&rows.len());
        if self.meaning.conditions.is_empty() || columns.is_empty() || !has_few {
            return None;
        }
        let lines = rows.iter().map(|row| {
            let values = columns
                .iter()
                .filter_map(|column| Some(format!("{}: {}", self.name(*column), row.cell(*column)?)));
            let values = values.collect::<Vec<_>>().join(", ");
            (!values.is_empty()).then(|| format!("{values} ({})", self.row_without(row, columns)))
        });
        let lines: Vec<String> = lines.collect::<Option<_>>()?;
        Some((lines.join("\n\n"), None))
    }
}
