//! What the words outside the conditions ask for.

use troupe_protocol::text::escape_markdown;

use crate::matcher::Sentence;
use crate::tables::conditions::{self, Hints, Selection, Token, one_of};
use crate::tables::schema::{Column, Kind, Miss, Table, names};

/// Words that say what kind of answer is wanted.
const HEADS: &str = "which who when where count often much";
pub const EXTREMES: &str = "max min most least best worst first last next";
pub const SUMS: &str = "sum avg median";

pub struct Question<'a> {
    pub table: &'a Table<'a>,
    pub sentence: &'a Sentence,
    pub hints: &'a Hints,
    pub selection: Selection,
    /// A tag of [`HEADS`], `whether`, or nothing for a noun alone.
    pub head: &'static str,
    /// The token for what is counted or listed: "orders" in "how many unpaid orders".
    pub noun: Option<Token>,
}

/// What rows are grouped by.
pub struct Group {
    pub sql: String,
    pub said: String,
}

impl<'a> Question<'a> {
    pub fn read(table: &'a Table<'a>, sentence: &'a Sentence, hints: &'a Hints) -> Result<Self, Miss> {
        let mut selection = conditions::with_operators(table, sentence, hints)?;
        let tokens = &mut selection.tokens;
        // "the average number of points" counts nothing.
        for at in 1..tokens.len() {
            let is_measure = tokens[at].is("column")
                && tokens[at]
                    .columns
                    .iter()
                    .all(|column| table.columns[*column].is_measure());
            if tokens[at - 1].is("count") && is_measure && !tokens[at].is_used {
                tokens[at - 1].tag = "much";
            }
        }
        let heads = || tokens.iter().enumerate().filter(|(_, token)| token.is(HEADS));
        let head = heads().find(|(_, token)| !token.is("which")).or(heads().next());
        // A second question word begins a clause about the same rows, or another question.
        let has_second = heads()
            .filter(|(_, token)| !token.is("which who where"))
            .any(|(at, _)| head.is_some_and(|(head, _)| head != at));
        let is_clause = |at: usize| {
            tokens[..at]
                .iter()
                .any(|token| token.is("column title rows people value"))
        };
        let head = head
            .filter(|(at, token)| !(token.is("which who where") && is_clause(*at)))
            .or(heads().next().filter(|(at, _)| !is_clause(*at)));
        let start = head.map_or(0, |(at, _)| at + 1);
        let mut noun: Option<&Token> = None;
        for token in tokens[start..]
            .iter()
            .skip_while(|token| token.is("be all distinct"))
        {
            // In "customers ordered", the second word is a verb although it may name a column.
            let is_verb = token.is_verb && !sentence.written(token.words.clone()).ends_with('s');
            let is_apart = |noun: &Token| {
                noun.words.end < token.words.start
                    || is_verb
                    || (noun.is("column title") && !noun.is_used && token.is("value"))
            };
            if !token.is("column title rows people value not label calendar taken")
                || noun.is_some_and(is_apart)
            {
                break;
            }
            noun = Some(token);
        }
        let first_verb = tokens
            .iter()
            .position(|token| token.is("be do we that which who"));
        let head = match (head, first_verb) {
            (Some((_, token)), _) => token.tag,
            (None, Some(0)) if tokens[0].is("be do") => "whether",
            // A statement is no question.
            (None, Some(at)) if tokens[at].is("be do we") => return Err(Miss::Unfit),
            (None, _) => "",
        };
        let noun = noun.cloned();
        let count = |tags: &str| tokens.iter().filter(|token| token.is(tags)).count();
        if has_second || count(EXTREMES) > 1 || count("per") > 1 || count("avg median share") > 1 {
            return Err(Miss::Unfit);
        }
        Ok(Self {
            table,
            sentence,
            hints,
            selection,
            head,
            noun,
        })
    }

    /// The first free token with one of these tags.
    pub fn find(&self, tags: &str) -> Option<usize> {
        self.selection
            .tokens
            .iter()
            .position(|token| !token.is_used && token.is(tags))
    }

    pub fn take(&mut self, tags: &str) -> Option<Token> {
        let at = self.find(tags)?;
        Some(self.take_at(at))
    }

    pub fn take_at(&mut self, at: usize) -> Token {
        self.selection.tokens[at].is_used = true;
        self.selection.tokens[at].clone()
    }

    pub fn column(&self, at: usize) -> &'a Column {
        &self.table.columns[at]
    }

    /// The columns of this kind that the token at a place names, if it is free.
    pub fn columns_at(&self, at: usize, fits: impl Fn(&Column) -> bool) -> Vec<usize> {
        let token = self
            .selection
            .tokens
            .get(at)
            .filter(|token| !token.is_used && token.is("column"));
        token
            .into_iter()
            .flat_map(|token| token.columns.clone())
            .filter(|at| fits(self.column(*at)))
            .collect()
    }

    /// Takes the first column of this kind that is named from a token on. Nouns count before verbs such as "spend".
    pub fn take_column(
        &mut self,
        from: usize,
        fits: impl Fn(&Column) -> bool,
    ) -> Result<Option<usize>, Miss> {
        let found = (from..self.selection.tokens.len()).map(|at| (at, self.columns_at(at, &fits)));
        let found = found
            .filter(|(_, columns)| !columns.is_empty())
            .min_by_key(|(at, _)| self.selection.tokens[*at].is_verb);
        let Some((at, mut columns)) = found else {
            return Ok(None);
        };
        if let Some(amount) = self
            .hints
            .amount
            .filter(|amount| columns.contains(amount) || self.selection.tokens[at].is_verb)
        {
            columns = vec![amount];
        }
        let column = one_of(self.table, &columns)?;
        let same = self
            .selection
            .tokens
            .iter_mut()
            .filter(|token| token.is("column") && token.columns.contains(&column));
        same.for_each(|token| token.is_used = true);
        self.take_at(at);
        Ok(Some(column))
    }

    /// The column of numbers that the question names, or else compares, or else the amount of the table.
    pub fn measure(&mut self) -> Result<usize, Miss> {
        if let Some(column) = self.take_column(0, Column::is_measure)? {
            return Ok(column);
        }
        let named = self
            .selection
            .tokens
            .iter()
            .filter(|token| token.is("column"))
            .flat_map(|token| token.columns.clone());
        let compared = named.rev().find(|at| self.column(*at).is_measure());
        self.hints
            .amount
            .or(compared)
            .map_or_else(|| one_of(self.table, &names::amounts(self.table)), Ok)
    }

    /// The column of dates or years that the question names, or else the first.
    pub fn date(&mut self) -> Result<usize, Miss> {
        let named = self.take_column(0, |column| column.kind == Kind::Date || names::is_year(column))?;
        let first = |fits: fn(&Column) -> bool| {
            self.table
                .visible()
                .find(|(_, column)| fits(column) && !names::is(column, "birth"))
        };
        let first = first(|column| column.kind == Kind::Date).or_else(|| first(names::is_year));
        named
            .or(self.hints.date)
            .or(first.map(|(at, _)| at))
            .ok_or(Miss::Unfit)
    }

    /// Takes the column, or the day, month or year, at a place.
    pub fn group(&mut self, at: usize) -> Result<Option<Group>, Miss> {
        let columns = self.columns_at(at, |column| !column.is_measure());
        if !columns.is_empty() {
            self.take_at(at);
            return Ok(Some(Group::of(self.column(one_of(self.table, &columns)?))));
        }
        if !self
            .selection
            .tokens
            .get(at)
            .is_some_and(|token| token.is("calendar") && !token.is_used)
        {
            return Ok(None);
        }
        let token = self.take_at(at);
        let date = self.date()?;
        let date = self.column(date);
        let word = escape_markdown(self.sentence.written(token.words));
        let group = Group {
            sql: format!("substr({}, 1, {})", date.sql(), token.names[0]),
            said: format!("{word} of {}", date.said()),
        };
        (date.kind == Kind::Date)
            .then_some(Some(group))
            .ok_or(Miss::Unfit)
    }

    /// Whether a word only says what the rows are, or repeats a condition.
    pub fn is_spare(&self, token: &Token) -> bool {
        let names_rows = |at: &usize| {
            let is_first = self.table.visible().next().is_some_and(|(first, _)| first == *at)
                || self.table.label() == Some(*at);
            (is_first && self.column(*at).is_unique() && !self.column(*at).is_measure())
                || self.selection.selects_by(*at)
        };
        token.is_title || token.is_verb || token.columns.iter().any(names_rows)
    }

    /// Makes sure that no word which asks for something is left.
    pub fn finish(&self) -> Result<(), Miss> {
        let is_placed = |token: &Token| match token.tag {
            "column" => self.is_spare(token),
            "people" => self.table.person().is_some(),
            _ => token.is(HEADS) || token.is("be do we that by and all verb title rows label taken"),
        };
        let tokens = &self.selection.tokens;
        // "Customers who did not order tea" is about all rows of each customer.
        let is_negated = tokens.iter().any(|token| token.is("do"))
            && self
                .selection
                .conditions
                .iter()
                .any(|condition| condition.sql.starts_with("NOT"));
        let is_about_groups = self.head == "who"
            || self
                .noun
                .iter()
                .any(|noun| noun.is("column") && !noun.is_title && !self.column(noun.columns[0]).is_unique());
        let is_anchored = self.selection.fit > 0
            || !self.hints.conditions.is_empty()
            || !self.hints.taken.is_empty()
            || self.table.is_alone;
        let is_done =
            tokens.iter().all(|token| token.is_used || is_placed(token)) && !(is_negated && is_about_groups);
        (is_done && is_anchored).then_some(()).ok_or(Miss::Unfit)
    }
}

impl Group {
    pub fn of(column: &Column) -> Self {
        Self {
            sql: column.sql(),
            said: column.said(),
        }
    }
}
