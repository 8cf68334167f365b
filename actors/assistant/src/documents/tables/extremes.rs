//! Answers that name the rows with the largest or the smallest values, or the first and the last ones. Pure.

use troupe_protocol::text::counted;

use super::amounts::{called, is_age, is_best_low, is_called, is_id, is_rate, measure, years};
use super::answer::{Asked, SHOWN_MAX};
use super::matching::ADJECTIVES;
use super::question::{Operation, has};
use super::states::is_participle;
use super::sum::Sum;
use super::table::Row;
use super::values::{Number, date_of};

/// Words that measure something else than money.
const MEASURED: &str = "longest shortest tallest heaviest lightest strongest weakest fastest quickest slowest deepest widest narrowest furthest \
                        farthest nearest oldest youngest";
pub const PEOPLE: &str = "member members employee employees staff person people customer customers player players pupil pupils student students \
                      child children";
/// Marks up to this one may have either end as the best.
const MARK_MAX: usize = 6;

impl Asked<'_> {
    /// The rows with the largest and with the smallest values, as far as the question asks for them.
    pub fn extremes(&self, rows: &[&Row<'_>]) -> Option<(String, Option<usize>)> {
        let mut asked = self.question.operations.iter().copied();
        let is_extreme = |operation: Operation| matches!(operation, Operation::Largest | Operation::Smallest);
        let (at, operation) = asked.find(|(_, operation)| is_extreme(*operation))?;
        let (mut text, first) = self.extreme(rows, at, operation)?;
        let other = asked.find(|(_, other)| is_extreme(*other) && *other != operation);
        if let Some((at, operation)) = other {
            let (other, _) = self.extreme(rows, at, operation)?;
            text = format!("{text}\n\n{other}");
        }
        Some((text, first))
    }

    /// The rows for a word such as "largest", which stands at this place in the question.
    fn extreme(&self, rows: &[&Row<'_>], at: usize, operation: Operation) -> Option<(String, Option<usize>)> {
        let word = self.question.near(at, 0);
        if let Some(between) = &self.question.between
            && has("farthest furthest most", word)
            && !has(ADJECTIVES, self.question.near(at, 1))
            && self.meaning.named_at(at + 1).is_none()
        {
            return self.largest_difference(rows, [between.column, between.other]);
        }
        let column = match has("first last", word) {
            true => self.time_column(at)?,
            false => {
                // "the largest invoice", beside a column with their numbers
                let mut named = self.meaning.named.iter();
                let names_rows = named.any(|named| self.table.columns[named.column].is_key);
                let column = self.figures(Operation::Largest);
                let column = column.or_else(|| self.oldest_by_date(word));
                let column = column.or_else(|| self.lasting(word));
                // "The minimum order" is a rule, unless the table says what is compared.
                let is_rule = has("minimum maximum", word) && !names_rows;
                if column.is_none() && (is_rule || has(MEASURED, word)) {
                    return None;
                }
                let column = column.or_else(|| self.worth());
                let column = column.or_else(|| measure(self.table).filter(|_| names_rows));
                self.preferred_extreme(column.or_else(|| self.size(word)))?
            }
        };
        let is_judged = has("best worst", word);
        if is_judged && !self.meaning.named.iter().any(|named| named.column == column) {
            return None;
        }
        // The best mark is 1 in some countries, and 6 in others.
        let is_mark = is_called(self.table, column, "mark grade") || {
            let mut words = self.question.words.iter();
            words.any(|word| has("mark marks grade grades", &word.text))
        };
        let mut marks = rows.iter().filter_map(|row| self.table.quantity(row, column));
        if is_judged && is_mark && marks.all(|mark| mark.number <= Number::of(MARK_MAX)) {
            return None;
        }
        // The oldest person has the earliest date of birth, and the best time is the shortest.
        let is_turned = (self.question.is_about_age(at) && !is_age(self.table, column))
            || (is_judged && is_best_low(self.table, column));
        let is_largest = (operation == Operation::Largest) != is_turned;
        let value = |row: &Row<'_>| match self.table.quantity(row, column) {
            Some(quantity) => Some((quantity.number, None)),
            None => Some((
                Number::ZERO,
                Some(date_of(row.cell(column)?, self.table.is_day_first)?),
            )),
        };
        let mut found: Vec<_> = rows.iter().filter_map(|row| Some((value(row)?, *row))).collect();
        found.sort_by(|(one, _), (other, _)| {
            if is_largest {
                other.cmp(one)
            } else {
                one.cmp(other)
            }
        });
        let rank = self.question.rank;
        let (best, first) = found.get(rank.saturating_sub(1))?;
        let equals = match rank {
            1 => found.iter().take_while(|(value, _)| value == best).count(),
            _ => 1,
        };
        let shown = self.question.wanted.max(equals.min(SHOWN_MAX));
        let what = match (is_largest, best.1) {
            (true, Some(_)) if shown == 1 => "latest",
            (false, Some(_)) if shown == 1 => "earliest",
            (true, _) => "largest",
            (false, _) => "smallest",
        };
        let (all, name) = (found.len(), self.name(column));
        // "The earliest Arrival is", but "the earliest date in “Joined” is"
        let is_verb = || name.to_lowercase().split(' ').any(is_participle);
        let named = match best.1.is_some() && is_verb() {
            true => format!("date in “{name}”"),
            false => name.to_owned(),
        };
        let mut text = match shown {
            1 => format!(
                "The {}{what} {named} is {} ({})",
                self.question.ordinal(),
                first.cell(column).unwrap_or_default(),
                self.row_without(first, &[column])
            ),
            _ => {
                let lines = found
                    .iter()
                    .take(shown)
                    .map(|(_, row)| format!("- {}", self.row_without(row, &[])));
                let lines = lines.collect::<Vec<_>>().join("\n");
                format!("The rows with the {what} {name}:\n\n{lines}")
            }
        };
        let more = equals.saturating_sub(shown);
        if more > 0 {
            let have = if more == 1 { "has" } else { "have" };
            text.push_str(&format!(
                "\n\n{} {have} the same value.",
                counted(more, "more row")
            ));
        }
        text.push_str(&format!(
            "{}Compared: {}{}.",
            if shown == 1 { ". " } else { "\n\n" },
            counted(all, "row"),
            self.conditions()
        ));
        Some((text, Some(first.at)))
    }

    /// The row in which two columns differ most: "which category went furthest over budget?"
    fn largest_difference(&self, rows: &[&Row<'_>], columns: [usize; 2]) -> Option<(String, Option<usize>)> {
        let differences = rows.iter().filter_map(|row| {
            let [one, other] = columns.map(|column| self.table.quantity(row, column));
            let (one, other) = (one?.number, other?.number);
            Some((one.max(other).minus(one.min(other)), *row))
        });
        let (_, row) = differences.max_by_key(|(difference, _)| *difference)?;
        let [one, other] = columns.map(|column| Sum::of(self.table, &[row], column));
        let [name, other_name] = columns.map(|column| self.name(column));
        let text = format!(
            "The largest difference between {name} and {other_name} is {} ({}). Compared: {}{}.",
            one?.apart(&other?),
            self.row_without(row, &[]),
            counted(rows.len(), "row"),
            self.conditions()
        );
        Some((text, Some(row.at)))
    }

    /// The column with the size of "the smallest flat" or "the biggest hall", where no column says what it is worth.
    fn size(&self, word: &str) -> Option<usize> {
        let only = |names: &&str| {
            let is_size = |column: &usize| !is_id(self.table, *column) && !is_rate(self.table, *column);
            let mut columns = called(self.table, names).filter(is_size);
            columns.next().filter(|_| columns.next().is_none())
        };
        let mut names = ["size area", "seat capacity", "person people member"].iter();
        let column = names.find_map(only);
        column.filter(|_| has("largest biggest smallest", word))
    }

    /// The column with the dates of "the oldest order". People are older by their dates of birth only.
    fn oldest_by_date(&self, word: &str) -> Option<usize> {
        let mut words = self.question.words.iter();
        let is_of_people = words.any(|word| word.text == "who" || has(PEOPLE, &word.text));
        self.meaning.dates.filter(|_| word == "oldest" && !is_of_people)
    }

    /// The column that says how long something lasted, in "who was ill the longest?"
    fn lasting(&self, word: &str) -> Option<usize> {
        let mut columns =
            called(self.table, "day night hour week minute").filter(|column| !is_rate(self.table, *column));
        let column = columns.next().filter(|_| has("longest shortest", word))?;
        columns.next().is_none().then_some(column)
    }

    /// The column with the time by which rows are the first or the last. Nothing if the word belongs to the name of another
    /// column, as "first language".
    fn time_column(&self, at: usize) -> Option<usize> {
        let named = &self.meaning.named;
        let column = self.meaning.dates.or_else(|| years(self.table, named))?;
        let is_name = named
            .iter()
            .any(|named| named.column != column && named.words.contains(&at));
        (!is_name).then_some(column)
    }
}
