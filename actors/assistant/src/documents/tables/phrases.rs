//! Everyday phrases that mean a column without its name: "put aside" for "Saved", "days off" for "Holiday left". Pure.

use std::borrow::Cow;

use super::amounts::{called, in_unit, is_called, is_rate, numeric, planned, stock};
use super::areas::with_signs;
use super::bounds::unit_of;
use super::flows::is_about_flow;
use super::joining::{entered, year_entered};
use super::matching::Named;
use super::question::{Operation, Question, has};
use super::table::{Holds, Table};
use super::weekdays::with_all_weekdays;

/// Signs and phrases that are read as other words, and words that say nothing.
const SPELLINGS: [(&str, &str); 25] = [
    (" % of ", " percentage of "),
    (" so far", " "),
    ("Since when ", "When since "),
    ("since when ", "when since "),
    ("!=", " not "),
    ("≠", " not "),
    (">=", " at least "),
    ("≥", " at least "),
    ("<=", " at most "),
    ("≤", " at most "),
    (">", " over "),
    ("<", " under "),
    (" part time", " part-time"),
    (" full time", " full-time"),
    ("longest-serving", "longest serving"),
    ("best-selling", "most sold"),
    ("bestselling", "most sold"),
    (" best selling ", " most sold "),
    (" sell better ", " sell more "),
    (" sells better ", " sells more "),
    (" sold better ", " sold more "),
    (" tied up in ", " the value of "),
    (" bring in with ", " earn with "),
    (" bring in?", " earn?"),
    (" brought in?", " earned?"),
];
/// Phrases that change nothing about a question.
const ASIDES: [&str; 4] = ["in the end", "at the end of the day", "all in all", "by the way"];
/// Small numbers in words, from 2.
const NUMBERS: [&str; 9] = [
    "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten",
];
/// Columns with what was put aside for a goal.
const SAVED: &str = "saved savings raised collected";
/// Words for time off work, beside a number of days.
const DAYS_OFF: &str = "day days off holiday holidays vacation annual left remaining taken took used";
/// Words that say how long people have belonged to a company or club.
const WITH_US: &str = "here house building company firm business club association member members employee employees employed serving standing";
const BELONGING: &str = "been worked working served serving standing employed belonged lived living";
/// Units in which vehicles count their way.
const DISTANCES: &str = "km kilometres kilometers mile miles";
/// People who are new in a company or club.
pub const PEOPLE: &str = "member members employee employees colleague colleagues people staff";
/// Words of a question for a reason that describe what changed.
const CHANGES: &str = "why more less higher lower high low expensive cheaper cheap much cost costs rise rose risen increase increased drop \
                       dropped fall fell fallen up down over under budget exceed exceeded go went than plan planned";

/// A text with signs and some phrases as plain words.
pub fn spelled_out(text: &str) -> String {
    let replaced = |text: String, (phrase, words): &(&str, &str)| text.replace(phrase, words);
    let text = with_signs(&with_all_weekdays(&without_asides(text)));
    let mut text = with_currencies(&text);
    // "Did we make a loss?" asks about the whole table.
    if text.to_lowercase().contains("which ") {
        text = text
            .replace(" make a loss", " have a profit under 0")
            .replace(" made a loss", " had a profit under 0");
    }
    SPELLINGS.iter().fold(text, replaced)
}

/// A text in which a currency sign belongs to the number beside it: "1000€" for "1000 €".
fn with_currencies(text: &str) -> String {
    let is_sign = |word: &str| matches!(word.trim_end_matches(['?', '!', '.', ',']), "€" | "$" | "£" | "¥");
    let is_digit = |letter: char| letter.is_ascii_digit();
    let mut words: Vec<String> = Vec::new();
    for word in text.split(' ') {
        let belongs_before = words.last().is_some_and(|before| {
            (is_sign(word) && before.ends_with(is_digit)) || (is_sign(before) && word.starts_with(is_digit))
        });
        match words.last_mut().filter(|_| belongs_before) {
            Some(before) => before.push_str(word),
            None => words.push(word.to_owned()),
        }
    }
    words.join(" ")
}

/// A text without phrases that say nothing. Their words may mean something by themselves.
pub fn without_asides(text: &str) -> String {
    ASIDES.iter().fold(text.to_owned(), |text, aside| {
        let text = text.replace(&format!(" {aside} "), " ");
        let text = text.replace(&format!(" {aside}?"), "?");
        let rest = text.strip_suffix(aside).filter(|rest| rest.ends_with(' '));
        let rest = rest.map(|rest| rest.trim_end().to_owned());
        rest.unwrap_or(text)
    })
}

/// A small number, in digits or words.
pub fn small_number(text: &str) -> Option<usize> {
    let in_words = || NUMBERS.iter().position(|number| *number == text);
    text.parse().ok().or_else(|| Some(in_words()? + 2))
}

impl Question {
    /// The question with the columns that its phrases mean in this table.
    pub fn phrased(&self, table: &Table<'_>) -> Cow<'_, Self> {
        let question = match self.with_families(table) {
            Some(question) => Cow::Owned(question.with_phrases(table).into_owned()),
            None => self.with_phrases(table),
        };
        let reworded = question
            .in_own_unit(table)
            .or_else(|| question.not_done(table))
            .or_else(|| question.for_rate(table))
            .or_else(|| question.for_usual(table))
            .or_else(|| question.vacant(table))
            .or_else(|| question.whether_owed(table))
            .or_else(|| question.attending(table))
            .or_else(|| question.unfinished(table));
        reworded.map_or(question, Cow::Owned)
    }

    fn with_phrases(&self, table: &Table<'_>) -> Cow<'_, Self> {
        let days_off = self.days_off(table);
        let with_us = self.time_with_us(table);
        let (has_days_off, is_with_us) = (days_off.is_some(), with_us.is_some());
        let is_often = self.asks_how_often(table);
        let days = self.days(table).filter(|_| !has_days_off);
        let has_days = days.is_some();
        let account = self.of_account(table);
        let is_paid = account.as_ref().filter(|_| self.asks_for_payments());
        let filled = is_paid.map(|named| named.column);
        let lists_rows = self.lists_rows(table);
        let phrases = [
            days_off,
            days,
            self.balance_due(table),
            with_us,
            self.put_aside(table),
            self.left_in_stock(table),
            self.budgeted(table),
            self.reason(table),
            self.joining(table),
            self.price_of_unit(table),
            self.distance(table),
            self.most_of_unit(table),
            self.busiest(table),
            self.earned(table),
            self.profit(table),
            account,
            self.due(table),
            self.tasks(table),
            self.occasion(table),
        ];
        let meant: Vec<Named> = phrases.into_iter().flatten().collect();
        if meant.is_empty() && !is_often && !lists_rows {
            return Cow::Borrowed(self);
        }
        let mut question = self.clone();
        question.meant = meant;
        question.filled = filled;
        if lists_rows {
            question.words[0].say("list");
            question.leave_out_event();
        }
        if has_days_off || is_often {
            question
                .operations
                .retain(|(_, operation)| *operation != Operation::Count);
        }
        if has_days {
            for (_, operation) in &mut question.operations {
                if *operation == Operation::Count {
                    *operation = Operation::Sum;
                }
            }
        }
        if is_often {
            let end = if self.near(1, 0) == "often" { 2 } else { 3 };
            question.use_words(1..end);
            // No word behind the last one says what is counted: the rows are.
            let last = self.words.len().saturating_sub(1);
            question.operations.push((last, Operation::Count));
        }
        if is_with_us {
            // Who has been there the longest joined first.
            for (at, operation) in &mut question.operations {
                let word = &mut question.words[*at];
                if word.text == "longest" {
                    word.say("earliest");
                    *operation = Operation::Smallest;
                }
            }
        }
        Cow::Owned(question)
    }

    /// The words of a list in the question.
    fn among(&self, list: &str) -> Vec<usize> {
        let is_listed = |at: &usize| has(list, self.near(*at, 0));
        (0..self.words.len()).filter(is_listed).collect()
    }

    /// "how much have we put aside for the boat?", beside "Saved" or a plan
    fn put_aside(&self, table: &Table<'_>) -> Option<Named> {
        let is_aside = |at: &usize| {
            has("aside away", self.near(*at, 0)) && has("put putting set setting", self.near(*at, -1))
        };
        let at = (1..self.words.len()).find(is_aside)?;
        let column = called(table, SAVED).next().or_else(|| planned(table, "plan"))?;
        let words = vec![at - 1, at];
        Some(Named { column, words })
    }

    /// "how many days off does Ito have left?", beside "Holiday left"
    fn days_off(&self, table: &Table<'_>) -> Option<Named> {
        let is_off = |at: &usize| {
            let word = self.near(*at, 0);
            (word == "off" && has("day days", self.near(*at, -1)))
                || has("holiday holidays vacation", word)
                || (word == "leave" && has("of annual", self.near(*at, -1)))
        };
        // "How many people are on holiday?" asks for no days.
        let is_of_people = has(PEOPLE, self.near(2, 0));
        let is_asked = self.near(0, 0) == "how" && self.near(1, 0) == "many" && !is_of_people;
        let at = (2..self.words.len()).find(is_off).filter(|_| is_asked)?;
        let states = ["left remaining", "taken took used"];
        let state = states.into_iter().find(|state| !self.among(state).is_empty());
        let is_in_state = |column: &usize| state.is_none_or(|state| is_called(table, *column, state));
        let mut columns = called(table, "holiday vacation leave off").filter(is_in_state);
        let column = columns.next()?;
        let mut words = self.among(DAYS_OFF);
        if !words.contains(&at) {
            words.push(at);
        }
        columns.next().is_none().then_some(Named { column, words })
    }

    /// "how many days was Ito ill?", beside "Working days"
    fn days(&self, table: &Table<'_>) -> Option<Named> {
        let is_asked =
            self.near(0, 0) == "how" && self.near(1, 0) == "many" && has("day days", self.near(2, 0));
        let mut columns = called(table, "day").filter(|column| !is_rate(table, *column));
        let column = columns.next().filter(|_| is_asked)?;
        let words = vec![2];
        columns.next().is_none().then_some(Named { column, words })
    }

    /// Whether "to be" speaks of what has not happened: "waiting to be collected", "still has to be paid".
    pub fn is_awaited(&self, at: usize) -> bool {
        let [second, first] = [self.near(at, -2), self.near(at, -1)];
        let is_to_be = self.near(at, 0) == "to" && self.near(at, 1) == "be";
        let is_still = second == "still" && has("have has need needs", first);
        is_to_be && (has("waiting yet still", first) || is_still)
    }

    /// "who has been with us the longest?", "how long has Ito worked here?", "since when has Ito lived here?", beside "Joined"
    fn time_with_us(&self, table: &Table<'_>) -> Option<Named> {
        let is_extreme = self.words.iter().any(|word| word.text == "longest");
        let is_duration =
            self.near(0, 0) == "how" && self.near(1, 0) == "long" && has("has have", self.near(2, 0));
        let mut words = self.among(BELONGING);
        let others = self.among(WITH_US);
        // "who has been in the choir the longest?"
        let is_club = |at: &usize| {
            let [been, inside, article] = [-3, -2, -1].map(|offset| self.near(*at, offset));
            let word = &self.words[*at];
            been == "been" && inside == "in" && has("the our this", article) && !word.is_specific
        };
        let club = (3..self.words.len()).find(is_club);
        let is_with_us = !others.is_empty() || club.is_some() || !self.among("us").is_empty();
        let is_since = self.near(0, 0) == "when" && self.near(1, 0) == "since";
        let is_asked = is_since || ((is_extreme || is_duration) && !words.is_empty());
        if !is_asked || !is_with_us {
            return None;
        }
        words.extend(others);
        words.extend(club);
        words.extend(self.among("time"));
        if is_duration || is_since {
            words.push(1);
        }
        let column = entered(table).or_else(|| year_entered(table))?;
        Some(Named { column, words })
    }

    /// "how much jam do we have left?", beside "In stock"
    fn left_in_stock(&self, table: &Table<'_>) -> Option<Named> {
        let is_asked = self.near(0, 0) == "how" && has("much many", self.near(1, 0));
        let is_left = |at: &usize| has("left remaining", self.near(*at, 0));
        // "How much jam do we have?" does not ask for its price.
        let is_owned = |at: &usize| {
            self.near(*at, 0) == "have"
                && self.near(*at, -1) == "we"
                && self.near(*at, 1).is_empty()
                && self.asks_how_much()
        };
        let all = 2..self.words.len();
        let at = all.clone().find(is_left).or_else(|| all.clone().find(is_owned))?;
        let column = stock(table).filter(|_| is_asked)?;
        let words = vec![at];
        Some(Named { column, words })
    }

    /// "what is the budget for paint?", beside "Plan"
    fn budgeted(&self, table: &Table<'_>) -> Option<Named> {
        let is_compared = !self
            .among("over above under below within exceed exceeds exceeded than")
            .is_empty();
        let is_spent = self.words.iter().any(|word| is_about_flow(&word.text));
        if !has("how what", self.near(0, 0)) || is_compared || is_spent || self.wants(Operation::Count) {
            return None;
        }
        (1..self.words.len()).find_map(|at| {
            let word = &self.words[at];
            let column = planned(table, &word.text)?;
            let is_name = table.columns[column].terms.contains(&word.stem);
            let words = vec![at];
            (!is_name).then_some(Named { column, words })
        })
    }

    /// "why was the heating more expensive?", beside "Note"
    fn reason(&self, table: &Table<'_>) -> Option<Named> {
        let is_note = |column: &usize| {
            let names = "note reason comment remark explanation cause";
            table.columns[*column].holds == Holds::Words && is_called(table, *column, names)
        };
        let is_asked = self.near(0, 0) == "why";
        let column = (0..table.columns.len()).find(is_note).filter(|_| is_asked)?;
        let words = self.among(CHANGES);
        Some(Named { column, words })
    }

    /// "what does a kilo of clay cost?", beside "Price per kg"
    fn price_of_unit(&self, table: &Table<'_>) -> Option<Named> {
        (1..self.words.len()).find_map(|at| {
            let unit = unit_of(self.near(at, 0)).filter(|_| has("a an one per each", self.near(at, -1)))?;
            let is_of_unit = |column: &usize| {
                let name = table.columns[*column].name.to_lowercase();
                let each = ["per ", "/"].iter().find_map(|sign| name.split_once(sign));
                let each = each.map_or("", |(_, each)| each.trim());
                unit_of(each.trim_end_matches(')')) == Some(unit)
            };
            let column = called(table, "price cost fee charge rate").find(is_of_unit)?;
            let words = vec![at];
            Some(Named { column, words })
        })
    }

    /// "who drove the furthest?", beside "Km"
    fn distance(&self, table: &Table<'_>) -> Option<Named> {
        let is_distance = |column: &usize| {
            let name = table.columns[*column].name.trim().to_lowercase();
            has("km kilometres kilometers miles", &name)
        };
        let mut words = self.among("furthest farthest");
        let column = numeric(table).find(is_distance).filter(|_| !words.is_empty())?;
        words.extend(self.among("drove ran walked cycled rode travelled traveled went"));
        Some(Named { column, words })
    }

    /// "which car has done the most miles?", beside "Mileage"; "who worked the most hours?", beside "Duration (h)"
    fn most_of_unit(&self, table: &Table<'_>) -> Option<Named> {
        let is_most = |at: &usize| has("most least fewest", self.near(*at, -1));
        let at = (1..self.words.len()).find(is_most)?;
        let unit = self.near(at, 0);
        let of_distance = || {
            let mut columns = called(table, "mileage odometer mile").filter(|_| has(DISTANCES, unit));
            columns.next().filter(|_| columns.next().is_none())
        };
        let column = in_unit(table, unit).or_else(of_distance)?;
        let mut words = self.among("clocked covered done drive driven drove run");
        words.push(at);
        Some(Named { column, words })
    }

    /// "how often did Ito order?", where each row has a date
    fn asks_how_often(&self, table: &Table<'_>) -> bool {
        let is_past = |at: usize| has("did has have had was were", self.near(at, 0));
        let is_often = self.near(1, 0) == "often" && is_past(2);
        let is_times = self.near(1, 0) == "many" && self.near(2, 0) == "times" && is_past(3);
        let mut columns = table.columns.iter();
        self.near(0, 0) == "how"
            && (is_often || is_times)
            && columns.any(|column| column.holds == Holds::Dates)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn phrases_and_small_numbers_are_spelled_out() {
        assert_eq!(
            spelled_out("our best-selling lamp >= 5"),
            "our most sold lamp  at least  5"
        );
        let numbers = ["3", "three", "ten", "lamp"].map(small_number);
        assert_eq!(numbers, [Some(3), Some(3), Some(10), None]);
    }
}
