//! How well a table suits a question beside other tables, as far as words tell. Pure.
//!
//! Many tables mention a translator or a customer. The cheapest translator stands in the list of translators, though, what a customer paid in the
//! bank statement, and what the customer was charged in the list of jobs.

use std::cmp::Reverse;
use std::ops::Range;

use super::amounts::{called, is_id, numeric};
use super::answer::Asked;
use super::bookkeeping::{charged, lists_transfers};
use super::kinds::BEHIND_NOUNS;
use super::matching::ADJECTIVES;
use super::people::name_columns;
use super::question::{Question, Word, has};
use super::states::is_participle;

/// Words that choose a thing or a person by a quality of its own.
const QUALITIES: &str = "cheapest dearest priciest oldest youngest newest tallest shortest longest heaviest lightest fastest quickest slowest \
                         strongest weakest deepest widest narrowest nearest furthest farthest";
/// Words before the figure by which rows are compared.
const EXTREMES: &str = "fewest highest least lowest most";

/// How well a table suits a question. The first difference between two tables decides.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Relevance {
    /// Whether its rows are what the question asks for, rather than something that mentions it.
    pub lists_asked: bool,
    /// Whether it has a column with the figure that the question names.
    pub has_figure: bool,
    /// How many words of the question it leaves unexplained.
    pub unexplained: Reverse<usize>,
}

impl Question {
    /// The noun for what is asked for by a quality of its own: "the cheapest translator", "which machine is the oldest?", "which members are from
    /// Kiel?" Empty in other questions.
    fn described(&self) -> Range<usize> {
        let is_rated = |at: usize| has("least most", self.near(at, 0)) && has(ADJECTIVES, self.near(at, 1));
        let mut operations = self.operations.iter().map(|(at, _)| *at);
        let quality = operations.find(|at| has(QUALITIES, self.near(*at, 0)) || is_rated(*at));
        if let Some(at) = quality {
            return self.noun_of(at + usize::from(is_rated(at)));
        }
        let noun = self.noun_at(1);
        let [verb, next] = [0, 1].map(|offset| self.near(noun.end, offset));
        // "Which rooms are booked in May?" asks for bookings.
        let is_described = self.near(0, 0) == "which"
            && self.operations.is_empty()
            && has("are can is", verb)
            && !is_participle(next);
        if is_described { noun } else { 0..0 }
    }
}

impl Asked<'_> {
    /// How well this table suits the question beside others.
    pub fn relevance(&self) -> Relevance {
        Relevance {
            lists_asked: self.lists_asked(),
            has_figure: self.has_figure(),
            unexplained: Reverse(self.meaning.left_out.len()),
        }
    }

    /// Whether the rows are what the question asks for.
    fn lists_asked(&self) -> bool {
        let (question, table) = (self.question, self.table);
        let is_statement = || lists_transfers(table, self.document);
        if question.asks_for_transfers() {
            return is_statement();
        }
        if question.asks_for_charges() {
            let has_sums = called(table, "revenue turnover").next().is_some();
            return (has_sums || charged(table).is_some()) && !is_statement();
        }
        self.ranks_rows()
            || question.asks_for_tasks(table)
            || question.busiest(table).is_some()
            || question.described().any(|at| self.lists(at))
    }

    /// Whether each row is what a noun of the question names. A list of translators says so in its name, has another translator in each row, or says
    /// what each person translates.
    fn lists(&self, at: usize) -> bool {
        let (word, table) = (&self.question.words[at], self.table);
        let is_in_name = |name: &str| says_what_rows_are(name, &word.text);
        let named = self.meaning.named_at(at);
        let is_in_each_row = match named.filter(|column| table.columns[*column].has_names()) {
            Some(column) => !self.is_repeated(column),
            None => self.says_what_people_do(word),
        };
        is_in_each_row || is_in_name(self.document) || is_in_name(&table.title)
    }

    /// Whether the table has a row for each person and a column about what a noun says of these: "Translates into" for "translator".
    fn says_what_people_do(&self, noun: &Word) -> bool {
        let text = noun.text.trim_end_matches('s');
        let names = name_columns(self.table);
        let mut columns = self.table.columns.iter();
        (text.ends_with("er") || text.ends_with("or"))
            && columns.any(|column| column.terms.contains(&noun.stem))
            && !names.is_empty()
            && !names.iter().any(|column| self.is_repeated(*column))
    }

    /// Whether the noun behind "most" or "highest" names a column with numbers: "who translated the most words?", beside "Words".
    fn has_figure(&self) -> bool {
        let (question, table) = (self.question, self.table);
        let is_most = |at: &usize| has(EXTREMES, question.near(*at, -1));
        let nouns = (1..question.words.len()).filter(is_most);
        let named: Vec<usize> = nouns.filter_map(|at| self.meaning.named_at(at)).collect();
        numeric(table).any(|column| named.contains(&column) && !is_id(table, column))
    }
}

/// Whether a name says that each row is what a noun means: "members" in "choir members 2026.csv", but not in "member fees.csv".
fn says_what_rows_are(name: &str, noun: &str) -> bool {
    let name = name.to_lowercase();
    let words = name.split(|letter: char| !letter.is_alphanumeric());
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    let is_noun = |word: &str| word.trim_end_matches('s') == noun.trim_end_matches('s');
    let is_behind = |word: &&str| word.bytes().all(|byte| byte.is_ascii_digit()) || has(BEHIND_NOUNS, word);
    let mut places = words.iter().enumerate();
    places.any(|(at, word)| is_noun(word) && words.get(at + 1).is_none_or(is_behind))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_noun_of_a_name_says_what_rows_are() {
        for (name, noun, is_said) in [
            ("choir members 2026.csv", "member", true),
            ("Members", "members", true),
            ("Members of the choir", "member", true),
            ("member fees.csv", "member", false),
            ("Ponte Translations Price list", "translator", false),
        ] {
            assert_eq!(says_what_rows_are(name, noun), is_said, "{name}");
        }
    }

    #[test]
    fn noun_with_a_quality_is_found() {
        let described = |question: &str| {
            let question = Question::read(question);
            let words = &question.words[question.described()];
            words.first().map(|word| word.text.clone()).unwrap_or_default()
        };
        for (question, noun) in [
            ("cheapest translator for English?", "translator"),
            ("which machine is the most valuable?", "machine"),
            ("what is our oldest boat?", "boat"),
            ("which members are from Kiel?", "members"),
            ("which rooms are booked in May?", ""),
            ("which translator translated the most words?", ""),
            ("how many boats are there?", ""),
        ] {
            assert_eq!(described(question), noun, "{question}");
        }
    }
}
