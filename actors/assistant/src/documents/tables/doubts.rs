//! Questions that a table cannot answer for certain: they get the words that are unclear instead of a figure. Pure.

use troupe_protocol::text::shortened_between_words;

use super::amounts::is_id;
use super::answer::Asked;
use super::computed::Computed;
use super::condition::Condition;
use super::matching::Named;
use super::question::{Operation, has};
use super::relevance::Relevance;
use super::shown::COLUMNS_SHOWN_MAX;
use super::table::Holds;

/// How well an answer without a figure fits, beside one with a figure.
const REFUSAL_SHARE: f32 = 0.5;
/// Longest example of a cell, in characters.
const EXAMPLE_CHARS_MAX: usize = 40;

impl Asked<'_> {
    /// The words because of which nothing can be computed; none if all is clear.
    pub fn doubts(&self, group: Option<usize>) -> Vec<usize> {
        let (question, meaning) = (self.question, &self.meaning);
        let holds = |column: usize| self.table.columns[column].holds;
        let is_extreme = question.wants(Operation::Largest) || question.wants(Operation::Smallest);
        let is_average = question.wants(Operation::Average);
        let is_counted = question.wants(Operation::Count);
        let is_median = question.wants(Operation::Median);
        let is_figure = is_average || is_median || question.wants(Operation::Sum);
        let is_added = is_figure && !is_counted;
        let mut doubts = meaning.unclear.clone();
        if group.is_none() {
            let asks_for_values = has("which who", question.near(0, 0));
            let is_sold = |at: usize| has("sold sells sell bought", question.near(at, 0));
            // "The most expensive lamp that we sell" has the highest price.
            let is_priced =
                |at: usize| has("expensive cheap cheapest dearest priciest", question.near(at, 0));
            let is_of_pieces =
                (0..question.words.len()).any(is_sold) && !(0..question.words.len()).any(is_priced);
            let is_mixed = is_extreme && (is_average || is_median || is_counted || is_of_pieces);
            if is_mixed || (is_added && !is_extreme && asks_for_values) {
                doubts.extend(question.operations.iter().map(|(at, _)| *at));
            }
            // "per month", without a column of months
            let is_group = |at: &usize| has("per each every", question.near(*at, 0)) && !self.is_in_name(*at);
            doubts.extend((0..question.words.len()).filter(is_group));
        }
        // The largest order of each customer is not the customer with the largest orders.
        let is_of_each = (0..question.words.len()).any(|at| has("per each every", question.near(at, 0)));
        if is_of_each && group.is_some() && is_extreme && !is_figure && !is_counted {
            doubts.extend(question.operations.iter().map(|(at, _)| *at));
        }
        let is_open = |named: &&Named| {
            let is_whole = named.words.len() >= self.table.columns[named.column].terms.len();
            is_whole && !meaning.is_condition(named.column) && Some(named.column) != group
        };
        let figures = meaning
            .named
            .iter()
            .map(|named| named.column)
            .filter(|column| holds(*column) == Holds::Numbers && !is_id(self.table, *column))
            .filter(|column| !meaning.is_condition(*column))
            .count();
        let has_figures = figures > 0;
        let has_both = question.wants(Operation::Largest) && question.wants(Operation::Smallest);
        // "The highest price and the lowest stock" are two questions.
        let is_double = has_both && (group.is_some() || figures > 1);
        // Of groups, only one figure each is computed.
        let is_beyond_groups = group.is_some()
            && (is_median || question.rank > 1 || !self.listed_figures(Operation::Average).is_empty());
        // A share is one of rows, not of money or of different values.
        let is_share_of_others = question.is_share
            && (is_figure || is_extreme || group.is_some() || has_figures || self.is_share_of_values());
        if is_double || is_beyond_groups || is_share_of_others {
            doubts.extend(question.operations.iter().map(|(at, _)| *at));
        }
        // "How much did the tools cost altogether?" is about the rows with tools.
        let is_of_money = question.asks_how_much()
            || question
                .words
                .iter()
                .any(|word| has("cost costs come came", &word.text));
        let (phrase, counted) = (self.phrase(), self.counted());
        let pieces = self.counted_pieces().or_else(|| self.counted_by_verb());
        for named in meaning.named.iter().filter(is_open) {
            let first = named.words.iter().copied().min().unwrap_or_default();
            // "all bookings", "all the bookings"
            let article = isize::from(has("my our the", question.near(first, -1)));
            let is_all = has("all any every each", question.near(first, -1 - article));
            let has_words = holds(named.column) == Holds::Words;
            let lacks_figures =
                has_words && is_added && !is_extreme && !has_figures && !is_all && !is_of_money;
            let has_formulas = has_words && (is_added || is_extreme) && self.has_formulas(named.column);
            // "How many orders have a discount?"
            let is_beside = |at: &usize| !phrase.contains(at) && !question.words[*at].is_used;
            // "How many places are there in the clubs?", where each row is a club
            let is_row = has_words && !self.is_repeated(named.column);
            // "How many guests were on the courts?"
            let is_everywhere = has("the all our", question.near(first, -1))
                && has("on in at to of from for", question.near(first, -2))
                && question.near(first, 0).ends_with('s');
            let is_unused = is_counted
                && group.is_none()
                && !is_row
                && !is_everywhere
                && pieces != Some(named.column)
                && counted != Some(named.column)
                && holds(named.column) != Holds::Dates
                && named.words.iter().any(is_beside);
            if lacks_figures || has_formulas || is_unused {
                doubts.extend(&named.words);
            }
        }
        // "How many customers did not order a desk?" is not about rows without a desk, unless each customer has a single row.
        let has_several =
            |column: &usize| self.table.columns[*column].has_names() && self.is_repeated(*column);
        let counted = counted.filter(has_several);
        let is_of_rows = counted.is_some_and(|column| {
            let mut conditions = meaning.conditions.iter();
            conditions.any(|condition| condition.is_denied() && condition.column() != column)
        });
        if is_of_rows || (is_counted && self.lacks_absences()) {
            doubts.extend(self.denied_words());
        }
        doubts
    }

    /// Whether "per" and the word behind it say what a column or the whole table is about: "Yearly premium", "Costs per pupil".
    fn is_in_name(&self, at: usize) -> bool {
        let column = self.meaning.named_at(at + 1);
        let title = self.table.title.to_lowercase();
        column.is_some_and(|column| self.is_per_time(column))
            || self.repeats_figures(at + 1)
            || title.contains(&format!("per {}", self.question.near(at, 1)))
    }

    /// Whether a share is one of values that several rows have: "what percentage of the customers …"
    fn is_share_of_values(&self) -> bool {
        let column = self.phrase().find_map(|at| self.meaning.named_at(at));
        column.is_some_and(|column| {
            let terms = self.table.columns[column].terms.len();
            let is_whole = self
                .meaning
                .named
                .iter()
                .any(|named| named.column == column && named.words.len() >= terms);
            is_whole && !self.meaning.is_condition(column) && self.is_repeated(column)
        })
    }

    /// "not" and the like, with the values behind them.
    fn denied_words(&self) -> Vec<usize> {
        let mut words = Vec::new();
        for denial in &self.question.denials {
            let value = self.meaning.values.iter().find(|at| *at > denial);
            words.extend(*denial..=*value.unwrap_or(denial));
        }
        words
    }

    /// The unclear words of a question for rows. "Which customers did not order a desk?" is not about rows without a desk.
    pub fn doubts_of_list(&self) -> Vec<usize> {
        let meaning = &self.meaning;
        let is_denied = meaning.conditions.iter().any(Condition::is_denied);
        let asks_for_values = meaning.named.iter().any(|named| {
            let column = &self.table.columns[named.column];
            let is_whole = column.holds == Holds::Words && named.words.len() >= column.terms.len();
            is_whole && !meaning.is_condition(named.column) && self.is_repeated(named.column)
        });
        match is_denied && asks_for_values {
            true => self.denied_words(),
            false => meaning.unclear.clone(),
        }
    }

    /// Whether a column has formulas whose values are not stored.
    fn has_formulas(&self, column: usize) -> bool {
        let mut cells = self.table.rows.iter().filter_map(|row| row.cell(column));
        cells.any(|cell| cell.starts_with('='))
    }

    /// Asks which of these columns is meant.
    pub fn asked_back(&self, columns: &[usize]) -> Option<Computed> {
        let is_about_table = !self.meaning.conditions.is_empty() || !self.meaning.row_words.is_empty();
        let names: Vec<&str> = columns.iter().map(|column| self.name(*column)).collect();
        is_about_table.then(|| Computed {
            text: format!(
                "Nothing was computed: the question may refer to several columns. Name one of these in the question: {}.",
                names.join(", ")
            ),
            at: self.table.rows.first().map_or(0, |row| row.at),
            fit: REFUSAL_SHARE * self.meaning.fit.share,
            has_rows: false,
            needs_passage: false,
            is_named: self.meaning.is_named,
            is_refusal: true,
            has_values: self.has_values(),
            relevance: Relevance::default(),
            judged: self.scores.map(|scores| scores.best),
        })
    }

    /// Names the words that are unclear; nothing if the question is hardly about this table.
    pub fn refusal(&self, doubts: &[usize]) -> Option<Computed> {
        let (words, meaning) = (&self.question.words, &self.meaning);
        if meaning.conditions.is_empty() && meaning.row_words.is_empty() && self.total().is_none() {
            return None;
        }
        let mut doubts = doubts.to_vec();
        doubts.sort_unstable();
        doubts.dedup();
        let mut spans: Vec<std::ops::Range<usize>> = Vec::new();
        for at in &doubts {
            match spans.last_mut() {
                Some(span) if words[span.end..*at].iter().all(|word| word.is_filler) => span.end = at + 1,
                _ => spans.push(*at..at + 1),
            }
        }
        let phrase = |span: std::ops::Range<usize>| {
            let words: Vec<&str> = words[span].iter().map(|word| word.written.as_str()).collect();
            format!("“{}”", words.join(" "))
        };
        let phrases: Vec<String> = spans.into_iter().map(phrase).collect();
        let columns: Vec<&str> = (0..self.table.columns.len())
            .map(|column| self.name(column))
            .filter(|name| !name.is_empty())
            .take(COLUMNS_SHOWN_MAX)
            .collect();
        let verb = if phrases.len() == 1 { "is" } else { "are" };
        let unclear = || {
            format!(
                "Nothing was computed: {} {verb} unclear in this table. Its columns are {}. Use their names and values in the question.",
                phrases.join(", "),
                columns.join(", ")
            )
        };
        Some(Computed {
            text: self.lack_of_numbers(&doubts).unwrap_or_else(unclear),
            at: self.table.rows.first().map_or(0, |row| row.at),
            fit: REFUSAL_SHARE * meaning.fit.share,
            has_rows: false,
            needs_passage: false,
            is_named: meaning.is_named,
            is_refusal: true,
            has_values: self.has_values(),
            relevance: Relevance::default(),
            judged: self.scores.map(|scores| scores.best),
        })
    }

    /// What stands in the column that a question wants to have added up or compared, if only its name is doubtful and it has no numbers.
    fn lack_of_numbers(&self, doubts: &[usize]) -> Option<String> {
        let is_doubtful = |named: &&Named| {
            let mut words = doubts.iter();
            let column = &self.table.columns[named.column];
            column.holds == Holds::Words && words.all(|at| named.words.contains(at))
        };
        let column = self.meaning.named.iter().find(is_doubtful)?.column;
        let operations = &self.question.operations;
        let is_counted = operations.is_empty() || self.question.wants(Operation::Count);
        let mut cells = self.table.rows.iter().filter_map(|row| row.cell(column));
        let cell = cells.next().filter(|_| !is_counted)?;
        let what = match cell.starts_with('=') {
            true => "formulas without stored values",
            false => "text instead of numbers",
        };
        Some(format!(
            "Nothing was computed: the column “{}” contains {what}, for example “{}”.",
            self.name(column),
            shortened_between_words(cell, EXAMPLE_CHARS_MAX)
        ))
    }
}
