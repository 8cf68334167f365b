//! Answers to "how many …": rows, the different values of a column, or numbers that are added up. Pure.
//!
//! In a log, each row is an event: a group that visits twice counts twice. People, places and goods count once.

use std::collections::HashSet;

use troupe_protocol::text::counted;

use super::amounts::{CALENDAR_UNITS, is_called, is_id};
use super::answer::{Asked, SHOWN_MAX};
use super::bounds::unit_of;
use super::condition::Condition;
use super::extremes::PEOPLE;
use super::groups::PERSONS;
use super::keys::{NUMBERS, names_things};
use super::question::{Operation, has};
use super::sizes::GROUPS;
use super::states::is_participle;
use super::table::{Holds, Row, stem};
use super::values::{DecimalSign, Number};
use super::vocabulary::name_in_english;

/// What columns are called whose values last from one date to the next, besides those with people.
const LASTING: &str = "account area article artist author breed brand category city class club coach colour color company country department doctor \
                       donor driver family film firm guard guide helper ingredient instructor kind leader location maker market material \
                       mechanic model nurse organisation organization partner pilot place play player port product project region restaurant \
                       room school shop site size skipper song sort species sponsor staff station status store street subject teacher team \
                       technician topic town trainer tutor type venue vet volunteer worker";
/// Words that ask for different values.
const DIFFERENT: &str = "different distinct unique kinds sorts types";
/// Dates of people rather than of events.
const DATES_OF_PEOPLE: &str = "birth birthday born employed hired joined";
/// Words for one of several people.
const SINGLE_PERSONS: &str = "child customer employee member person player pupil student";
/// Last words in the names of columns that are no nouns for their values, and nouns without a plural of their own.
const NO_NOUNS: &str = "at by child for from in name of on person to";
const UNCHANGED: &str = "crew equipment fish sheep staff";

impl Asked<'_> {
    /// How many of the rows fulfil the conditions.
    pub fn count(&self, rows: &[&Row<'_>]) -> String {
        let all = self.table.rows.len();
        match (rows.len(), self.meaning.conditions.is_empty()) {
            (count, true) => {
                let things = self.listed_things(count);
                let things = things.unwrap_or_else(|| counted(count, "row"));
                format!("{things}{}.", self.conditions())
            }
            (0, _) => format!("None of the {all} rows{}.", self.conditions()),
            (count, _) if self.question.is_share => {
                let all = self.whole().len();
                let decimals = if (100 * count).is_multiple_of(all) { 0 } else { 2 };
                let share = Number::of(100 * count).over(all);
                let share = share.in_words(decimals, DecimalSign::Point, false);
                format!("{count} of {all} rows{}, {share}%.", self.conditions())
            }
            (count, _) => format!("{count} of {all} rows{}.", self.conditions()),
        }
    }

    /// The count that a question asks for, or the sums and averages of other questions.
    pub fn counted_or_added(&self, rows: &[&Row<'_>]) -> Option<(String, Option<usize>)> {
        let question = self.question;
        // "How many litres did we get on average?"
        let averages = [Operation::Median, Operation::Average].into_iter();
        let mut averages =
            averages.filter(|operation| question.wants(*operation) && !question.wants_several());
        let average = averages.next();
        let operation = average.unwrap_or(Operation::Sum);
        if let Some(column) = self.counted_pieces() {
            let column = self.preferred(Some(column), |column| self.is_count(column));
            return self.added(rows, column?, operation);
        }
        if let Some(column) = self.counted() {
            return match self.table.columns[column].has_names() {
                false => self.added(rows, column, operation),
                _ if average.is_some() || self.is_value_of_one(column) => None,
                _ => Some((self.events_or_values(rows, column), None)),
            };
        }
        if !question.wants(Operation::Count) {
            return self.all_added(rows);
        }
        if self.lacks_holidays() {
            return None;
        }
        if let Some(column) = self.counted_by_verb().or_else(|| self.preferred_count()) {
            return self.added(rows, column, operation);
        }
        let is_of_text = self.meaning.conditions.is_empty() && !self.is_sheet;
        if average.is_some() || is_of_text || self.counts_portions(&self.phrase()) || self.counts_units() {
            return None;
        }
        let is_short = rows.len() <= SHOWN_MAX && !self.meaning.conditions.is_empty();
        let lines = if is_short { self.lines(rows) } else { String::new() };
        Some((format!("{}{lines}", self.count(rows)), None))
    }

    /// The column with numbers of people that the verb of a question names, if the rows are no people: "how many people have booked the tour?",
    /// beside "Booked".
    pub fn counted_by_verb(&self) -> Option<usize> {
        let is_of_people = has(PEOPLE, self.question.near(self.phrase().start, 0)) && self.person().is_none();
        let mut columns = self.meaning.named.iter().map(|named| named.column);
        let is_counted = |column: &usize| {
            is_participle(&self.name(*column).to_lowercase())
                && self.is_count(*column)
                && !self.meaning.is_condition(*column)
        };
        columns.find(is_counted).filter(|_| is_of_people)
    }

    /// Whether a question asks for a quantity, which the number of rows does not tell: "how many kilos of tea do we have?"
    fn counts_units(&self) -> bool {
        let phrase = self.phrase();
        let noun = self.question.near(phrase.start, 0);
        !phrase.is_empty() && !has(CALENDAR_UNITS, noun) && unit_of(noun).is_some()
    }

    /// Whether a question names a single row by what no other row has, so that there is nothing to count: "how many jobs has Ito led?", beside the
    /// column "Job" of a list of staff.
    fn is_value_of_one(&self, column: usize) -> bool {
        let is_key = |condition: &Condition| {
            let is_name = matches!(condition, Condition::Words { is_denied: false, .. });
            is_name && !self.is_repeated(condition.column())
        };
        self.is_repeated(column) && self.meaning.conditions.iter().any(is_key)
    }

    /// The rows of a log, or else the different values that they have in a column.
    fn events_or_values(&self, rows: &[&Row<'_>], column: usize) -> String {
        let cells = || rows.iter().filter_map(|row| row.cell(column));
        let values = cells().collect::<HashSet<&str>>().len();
        if values == cells().count() || !self.counts_events(column) {
            return self.distinct(rows, column);
        }
        let count = self.count(rows);
        // Groups of people that came twice may count once. Treatments and lessons do not.
        match is_called(self.table, column, GROUPS) {
            true => {
                let values = counted(values, "different value");
                format!("{count} These rows have {values} of {}.", self.name(column))
            }
            false => count,
        }
    }

    /// All rows with their number, if each is one of the things or people that a question counts: "12 rooms", beside a column "Room" that has
    /// another one in each row.
    fn listed_things(&self, count: usize) -> Option<String> {
        let (table, mut phrase) = (self.table, self.phrase());
        let has_all = |column: &usize| {
            let is_filled = table.rows.iter().all(|row| row.cell(*column).is_some());
            is_filled && !self.is_repeated(*column)
        };
        let people = self.question.near(phrase.start, 0);
        if count > 1 && has(PEOPLE, people) && !has(SINGLE_PERSONS, people) {
            let person = self.person().filter(has_all);
            return person.map(|_| format!("{count} {people}"));
        }
        let column = phrase.find_map(|at| self.meaning.named_at(at))?;
        let is_thing = table.columns[column].holds == Holds::Words || is_id(table, column);
        let is_listed = is_thing && self.says_name(column) && has_all(&column);
        let noun = self.noun(column, count).filter(|_| is_listed)?;
        Some(format!("{count} {noun}"))
    }

    /// What people call the values of a column, for so many: "bookings" for "Booking" and "Booking no." Nothing for names that may be no nouns.
    pub fn noun(&self, column: usize, count: usize) -> Option<String> {
        let name = name_in_english(self.name(column)).to_lowercase();
        let words: Vec<&str> = name.trim_end_matches('.').split(' ').collect();
        let words = match words.as_slice() {
            [noun @ .., last] if !noun.is_empty() && has(NUMBERS, last) => noun,
            words => words,
        };
        let is_word = |word: &&str| word.len() > 2 && word.bytes().all(|byte| byte.is_ascii_lowercase());
        let last = words
            .last()
            .filter(|last| !last.ends_with('s') && !has(NO_NOUNS, last))?;
        let noun = words.join(" ");
        let ending = match last.strip_suffix('y') {
            _ if count == 1 || has(UNCHANGED, last) => return words.iter().all(is_word).then_some(noun),
            Some(begin) if !begin.ends_with(['a', 'e', 'i', 'o', 'u']) => "ies",
            _ if ["ch", "sh", "x", "z"].iter().any(|end| last.ends_with(end)) => "es",
            _ => "s",
        };
        let noun = match ending {
            "ies" => noun.trim_end_matches('y'),
            _ => noun.as_str(),
        };
        words.iter().all(is_word).then(|| format!("{noun}{ending}"))
    }

    /// Whether each row of a log counts, although several have the same value in a column.
    pub fn counts_events(&self, column: usize) -> bool {
        let table = self.table;
        let is_of_event =
            |at: usize| table.columns[at].holds == Holds::Dates && !is_called(table, at, DATES_OF_PEOPLE);
        let asks_for_values = self.question.words.iter().any(|word| has(DIFFERENT, &word.text));
        let terms = &table.columns[column].terms;
        // Several rows may have the same room or order, while a seat is sold again for each show.
        let is_thing = names_things(self.name(column)) && !is_called(table, column, "seat");
        // "Group name" names groups.
        let persons = PERSONS
            .split(' ')
            .filter(|name| terms.len() == 1 || *name != "name");
        let mut lasting = persons.chain(LASTING.split(' '));
        !asks_for_values
            && !is_thing
            && self.is_repeated(column)
            && (0..table.columns.len()).any(is_of_event)
            && !lasting.any(|name| terms.contains(&stem(name)))
    }
}
