//! Which columns a question wants to have added, compared or counted. Pure.

use std::ops::Range;

use super::amounts::{
    has_id_name, in_unit, is_id, is_rate, meant, measure, only_figures, pieces, stock, worth,
};
use super::answer::Asked;
use super::bounds::unit_of;
use super::keys::has_plural;
use super::orders::terms_to_say;
use super::question::{Operation, has};
use super::sides::{sides, unclear};
use super::table::{Column, Holds, stem};
use crate::nouns;

/// Words that say what is counted.
const PHRASE_WORDS_MAX: usize = 4;
/// Words that ask for the first or the last date.
const TIMES: &str = "latest newest earliest oldest youngest";
/// Words in the names of columns that a question about their count leaves out.
const COUNT_WORDS: &str = "number of per no nr count total name id code";
/// Periods in the names of columns such as "Hours per week".
const PERIODS: &str = "day week month year";

impl Asked<'_> {
    /// The column whose figures are asked for.
    pub fn figures(&self, operation: Operation) -> Option<usize> {
        let is_whole = |column: usize| {
            let terms = self.table.columns[column].terms.len();
            let mut named = self.meaning.named.iter();
            terms > 1 && named.any(|named| named.column == column && named.words.len() >= terms)
        };
        // "the latest order", but not "the largest order"
        let is_about_time = self.question.operations.iter().any(|(at, _)| {
            has(TIMES, self.question.near(*at, 0)) || has("recent recently", self.question.near(at + 1, 0))
        });
        let is_fit = |column: &usize| match self.table.columns[*column].holds {
            // The sum of unit prices says nothing, unless it is asked for by name.
            Holds::Numbers => {
                let adds_up = operation != Operation::Sum || !is_rate(self.table, *column);
                (adds_up || is_whole(*column)) && !self.only_identifies(*column, operation)
            }
            Holds::Dates => operation == Operation::Largest && is_about_time,
            Holds::Words => false,
        };
        let named: Vec<usize> = self
            .meaning
            .named
            .iter()
            .map(|named| named.column)
            .filter(is_fit)
            .collect();
        let free = named
            .iter()
            .copied()
            .filter(|column| !self.meaning.is_condition(*column))
            .min_by_key(|column| !self.is_behind_operation(*column));
        let words = self.question.words.iter().enumerate();
        // "How much did Sales spend?" is not about sales.
        let mut words = words.filter(|(at, _)| !self.meaning.values.contains(at));
        free.or_else(|| self.total())
            .or_else(|| {
                let column = words.find_map(|(_, word)| meant(self.table, &word.text, is_fit))?;
                let column = self.our_price(column);
                // The most expensive order has the largest amount, the most expensive product the largest price.
                let is_of_rows = is_rate(self.table, column) && !self.names_values();
                worth(self.table).filter(|_| is_of_rows).or(Some(column))
            })
            .or_else(|| named.first().copied())
    }

    /// Whether a question asks for an amount, and the table has none: a list of tasks does not say what the repair of the gate cost.
    pub fn lacks_amounts(&self) -> bool {
        let (question, columns) = (self.question, &self.table.columns);
        let added = [Operation::Median, Operation::Average, Operation::Sum];
        let added = added.into_iter().find(|operation| question.wants(*operation));
        if let Some(operation) = added.filter(|_| !question.wants(Operation::Count)) {
            let column = self.figures(operation).or_else(|| self.worth());
            return column.or_else(|| measure(self.table)).is_none() && self.rivals().is_empty();
        }
        let mut words = question.words.iter();
        let is_of_money =
            question.asks_how_much() || words.any(|word| has("cost costs price prices", &word.text));
        let is_figure = |column: usize| columns[column].holds == Holds::Numbers && !is_id(self.table, column);
        is_of_money && self.meaning.named.is_empty() && !(0..columns.len()).any(is_figure)
    }

    /// Whether a column is named right behind a word such as "lowest": "which savings goal has the lowest progress?"
    fn is_behind_operation(&self, column: usize) -> bool {
        let mut named = self.meaning.named.iter();
        let Some(named) = named.find(|named| named.column == column) else {
            return false;
        };
        let mut operations = self.question.operations.iter();
        operations.any(|(at, _)| named.words.iter().any(|word| (at + 1..at + 4).contains(word)))
    }

    /// Whether the numbers of a column only identify rows. "The highest staff number" asks for them, and "the largest order" does not.
    fn only_identifies(&self, column: usize, operation: Operation) -> bool {
        let terms = &self.table.columns[column].terms;
        let mut named = self.meaning.named.iter();
        let is_whole = named.any(|named| named.column == column && named.words.len() >= terms.len());
        let is_asked = operation == Operation::Largest && is_whole && has_id_name(self.table, column);
        is_id(self.table, column) && !is_asked
    }

    /// The columns that may be meant, if several are: "amount" beside "Amount net" and "Amount gross".
    pub fn rivals(&self) -> Vec<usize> {
        let (question, table) = (self.question, self.table);
        if let Some(sides) = unclear(question, table) {
            return sides.to_vec();
        }
        let added = [Operation::Median, Operation::Average, Operation::Sum];
        let Some(operation) = added.into_iter().find(|operation| question.wants(*operation)) else {
            return Vec::new();
        };
        if question.wants(Operation::Count) {
            return Vec::new();
        }
        let is_fit = |column: &usize| {
            let is_rate = operation == Operation::Sum && is_rate(table, *column);
            table.columns[*column].holds == Holds::Numbers
                && !is_rate
                && !is_id(table, *column)
                && !self.meaning.is_condition(*column)
        };
        let fitting = (0..table.columns.len()).filter(is_fit);
        let Some(column) = self.figures(operation) else {
            // The reranking model chooses among them.
            let is_clear = self.scores.is_some() || self.worth().or_else(|| measure(table)).is_some();
            return fitting.filter(|_| !is_clear).collect();
        };
        let terms = &table.columns[column].terms;
        let mut named = self.meaning.named.iter();
        let Some(named) = named.find(|named| named.column == column && named.words.len() < terms.len())
        else {
            return Vec::new();
        };
        let is_named = |column: &usize| {
            let other = &table.columns[*column].terms;
            let mut words = named.words.iter().map(|at| &question.words[*at].stem);
            other.len() == terms.len() && words.all(|word| other.contains(word))
        };
        fitting.filter(is_named).collect()
    }

    /// Whether the question has the whole name of a column of words, as "product".
    fn names_values(&self) -> bool {
        self.meaning.named.iter().any(|named| {
            let column = &self.table.columns[named.column];
            column.holds == Holds::Words && named.words.len() >= column.terms.len()
        })
    }

    /// A column whose name says what to compute, as "Total".
    pub fn total(&self) -> Option<usize> {
        let words = &self.question.words;
        let is_said = |term: &String| words.iter().any(|word| word.is_used && word.stem == *term);
        let columns = self.table.columns.iter();
        let mut numbers = columns
            .enumerate()
            .filter(|(_, column)| column.holds == Holds::Numbers);
        let total = numbers.find(|(_, column)| !column.terms.is_empty() && column.terms.iter().all(is_said));
        total.map(|(at, _)| at)
    }

    /// The words behind "how many", which say what is counted.
    pub fn phrase(&self) -> Range<usize> {
        let question = self.question;
        let mut operations = question.operations.iter();
        let Some((at, _)) = operations.find(|(_, operation)| *operation == Operation::Count) else {
            return 0..0;
        };
        // "the number of chairs", "how many of the customers"
        let is_value = |at: usize| self.meaning.values.contains(&at);
        let skipped = match (question.near(at + 1, 0), question.near(at + 2, 0)) {
            ("of", "the") => 2,
            ("of", _) => 1,
            ("more" | "less" | "fewer", _) if question.is_difference => 1,
            // "how many bars of soap", but not "how many litres of milk"
            (noun, "of") if is_value(at + 3) && unit_of(noun).is_none() => {
                2 * usize::from(self.meaning.named_at(at + 1).is_none())
            }
            _ => 0,
        };
        let begin = at + 1 + skipped;
        let all = question.words.len();
        let is_end = |at: &usize| question.words[*at].is_filler && question.near(*at, 0) != "of";
        let end = (begin..all).find(is_end).unwrap_or(all.max(begin));
        begin..end.min(begin + PHRASE_WORDS_MAX)
    }

    /// The column that is counted: "how many passengers", "how many different ports".
    pub fn counted(&self) -> Option<usize> {
        let mut phrase = self.phrase();
        // "how many litres", beside a column "Volume (l)"
        let unit = in_unit(self.table, self.question.near(phrase.start, 0));
        let unit = unit.filter(|column| !phrase.is_empty() && !self.meaning.is_condition(*column));
        if unit.is_some() && !self.question.is_share {
            return unit;
        }
        let named = |at: usize| Some((at, self.meaning.named_at(at)?));
        let first = phrase.find_map(named)?;
        // "How many course places" counts places, not courses.
        let is_plural = |at: usize| nouns::is_plural(self.question.near(at, 0));
        let head = phrase.next().filter(|at| is_plural(*at) && !is_plural(first.0));
        let (at, column) = head.and_then(named).unwrap_or(first);
        if self.question.is_share {
            return None;
        }
        let is_counted = match self.table.columns[column].holds {
            // "how many invoices", beside a column "Invoice"
            Holds::Numbers => {
                let Column {
                    name,
                    may_be_key,
                    names_things,
                    ..
                } = &self.table.columns[column];
                let is_plural = has_plural(self.question.near(at, 0), name);
                let counts_rows = *may_be_key && (*names_things || is_plural);
                !counts_rows && (*names_things || !is_id(self.table, column))
            }
            Holds::Words => true,
            Holds::Dates => false,
        };
        let is_of_side = || sides(self.table).is_some_and(|sides| sides.contains(&column));
        let is_whole = self.says_name(column) || is_of_side();
        // "how many customers except Miller"
        let mut conditions = self.meaning.conditions.iter();
        let is_free = conditions.all(|condition| condition.column() != column || condition.is_denied());
        (is_counted && is_whole && is_free).then_some(column)
    }

    /// Whether the question has all words in the name of a column, apart from "number of", "per week" and the size of packs. "How many orders" counts rows
    /// rather than adding up order values.
    pub fn says_name(&self, column: usize) -> bool {
        let is_said = |term: &String| {
            COUNT_WORDS.split(' ').any(|word| stem(word) == *term)
                || self.question.words.iter().any(|word| word.stem == *term)
        };
        let terms = match terms_to_say(self.table, column) {
            [name @ .., per, period] if per == "per" && has(PERIODS, period) && !name.is_empty() => name,
            terms => terms,
        };
        terms.iter().all(is_said)
    }

    /// The column with the number of pieces, if pieces are counted: "how many chairs were sold", "how many lamps are in stock".
    pub fn counted_pieces(&self) -> Option<usize> {
        let (question, phrase) = (self.question, self.phrase());
        let is_sold = |at: usize| has("did sold sell ordered bought purchased", question.near(at, 0));
        let is_of_sales = (phrase.start..question.words.len()).any(is_sold);
        let stock = stock(self.table).filter(|_| !is_of_sales);
        let column = pieces(self.table).or(stock)?;
        if phrase.is_empty() || question.is_share {
            return None;
        }
        let first = question.near(phrase.start, 0);
        let is_of_pieces = has("pieces units", first) || (has("items articles", first) && is_of_sales);
        let is_value = self.meaning.values.contains(&phrase.start);
        let mut behind = phrase.skip_while(|at| self.meaning.values.contains(at));
        let is_noun = behind.next().is_none_or(is_sold);
        let mut named = self.meaning.named.iter();
        let is_stock = stock == Some(column)
            && !self.meaning.is_condition(column)
            && named.any(|named| named.column == column);
        ((is_value && is_noun) || is_of_pieces || is_stock).then_some(column)
    }

    /// The columns with numbers that a question lists with "and"; none if it lists none: "average age and wage".
    pub fn listed_figures(&self, operation: Operation) -> Vec<usize> {
        let question = self.question;
        let is_fit = |column: usize| {
            self.table.columns[column].holds == Holds::Numbers
                && !self.meaning.is_condition(column)
                && (operation != Operation::Sum || !is_rate(self.table, column))
                && !self.only_identifies(column, operation)
        };
        let named = self.meaning.named.iter();
        let mut found: Vec<(usize, usize)> = named
            .filter_map(|named| Some((named.words.iter().copied().min()?, named.column)))
            .collect();
        // "the sum of Quantity and Total", but not "the total quantity"
        if let Some(total) = self.total() {
            let terms = &self.table.columns[total].terms;
            let is_total = |at: &usize| {
                terms.contains(&question.words[*at].stem) && self.meaning.named_at(at + 1).is_none()
            };
            let at = (0..question.words.len()).rfind(is_total);
            found.extend(at.map(|at| (at, total)));
        }
        found.retain(|(_, column)| is_fit(*column));
        found.sort_unstable();
        let is_list = match found.as_slice() {
            [first, .., last] => question.has_and(first.0..last.0),
            _ => false,
        };
        found
            .into_iter()
            .filter(|_| is_list)
            .map(|(_, column)| column)
            .collect()
    }

    /// The column that is meant where a question names none.
    pub fn worth(&self) -> Option<usize> {
        only_figures(self.table).or_else(|| worth(self.table))
    }
}
