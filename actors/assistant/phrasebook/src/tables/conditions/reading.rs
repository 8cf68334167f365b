//! Tokens as conditions, from left to right.

use troupe_protocol::text::escape_markdown;

use super::tokens::{Rank, Token};
use super::{Condition, Hints, Selection, among, one_of};
use crate::asking::only;
use crate::matcher::Sentence;
use crate::tables::schema::names::{self, FORMS};
use crate::tables::schema::{Column, Kind, Miss, ROW, Table, literal};

/// Words that may stand between a column and its value, or between "not" and a condition.
const LINKS: &str = "be do we that by verb";

pub struct Reader<'a> {
    pub table: &'a Table<'a>,
    pub sentence: &'a Sentence,
    pub hints: &'a Hints,
    pub found: Selection,
}

pub fn conditions(
    table: &Table<'_>,
    sentence: &Sentence,
    hints: &Hints,
    found: Selection,
) -> Result<Selection, Miss> {
    let mut reader = Reader {
        table,
        sentence,
        hints,
        found,
    };
    reader.join_values();
    // Columns come last, because a value or a time may need them.
    for tags in ["value time number", "column"] {
        for at in 0..reader.found.tokens.len() {
            let token = reader.found.tokens[at].clone();
            let conditions = match token.tag {
                _ if token.is_used || !token.is(tags) => continue,
                "value" => vec![reader.value(at, &token)?],
                "time" if !reader.is_number(at, &token) => reader.time(at, &token)?,
                "column" => match reader.flag(at, &token) {
                    Some(condition) => vec![condition],
                    None => continue,
                },
                _ => vec![reader.number(at, &token)?],
            };
            reader.add(at, conditions)?;
        }
    }
    Ok(reader.found)
}

impl Reader<'_> {
    pub fn written(&self, token: &Token) -> &str {
        self.sentence.written(token.words.clone())
    }

    /// The nearest token before this one that is no link.
    pub fn before(&self, at: usize, also: &str) -> Option<usize> {
        self.found.tokens[..at]
            .iter()
            .rposition(|token| !token.is(LINKS) && !token.is(also))
    }

    /// The token that follows without a word between.
    pub fn behind(&self, at: usize) -> Option<usize> {
        let tokens = &self.found.tokens;
        (tokens.get(at + 1)?.words.start == tokens[at].words.end).then_some(at + 1)
    }

    /// The columns of this kind that a token names.
    pub fn named(
        &self,
        at: Option<usize>,
        fits: impl Fn(usize, &Column) -> bool,
    ) -> Option<(usize, Vec<usize>)> {
        let token = self.found.tokens.get(at?).filter(|token| token.is("column"))?;
        let columns: Vec<_> = token
            .columns
            .iter()
            .copied()
            .filter(|at| fits(*at, &self.table.columns[*at]))
            .collect();
        (!columns.is_empty()).then_some((at?, columns))
    }

    pub fn take(&mut self, (at, columns): (usize, Vec<usize>)) -> Vec<usize> {
        self.found.tokens[at].is_used = true;
        columns
    }

    fn add(&mut self, at: usize, mut conditions: Vec<Condition>) -> Result<(), Miss> {
        let tokens = &mut self.found.tokens;
        tokens[at].is_used = true;
        let before = tokens[..at]
            .iter()
            .rposition(|token| !token.is(LINKS) && (!token.is_used || token.is("value time number")));
        if let Some(not) = before.filter(|before| tokens[*before].is("not none")) {
            let [condition] = conditions.as_mut_slice() else {
                return Err(Miss::Unfit);
            };
            tokens[not].is_used = true;
            condition.sql = format!("NOT coalesce({}, 0)", condition.sql);
            condition.said = match condition.said.split_once(": ") {
                Some((name, "yes")) => format!("{name}: no"),
                Some((name, value)) => format!("{name}: not {value}"),
                None => format!("not {}", condition.said),
            };
        } else if tokens[at].is("value time") {
            // No row has two values in one column.
            let is_rival = |known: &Condition| {
                !known.sql.starts_with("NOT") && conditions.iter().any(|new| new.column == known.column)
            };
            if self.found.conditions[self.hints.conditions.len()..]
                .iter()
                .any(is_rival)
            {
                return Err(Miss::Unfit);
            }
        }
        self.found
            .places
            .extend(conditions.iter().map(|_| tokens[at].words.start));
        self.found.conditions.extend(conditions);
        Ok(())
    }

    /// "Kiel and Riga" are two values of one column, and "Lund Ada" is one.
    fn join_values(&mut self) {
        for at in (1..self.found.tokens.len()).rev() {
            // A join may have removed this token.
            let Some(first) = self.found.tokens.get(at).and_then(|_| self.before(at, "and or")) else {
                continue;
            };
            let is_one_name = self.behind(first) == Some(at);
            let tokens = &mut self.found.tokens;
            let is_list = tokens[first + 1..at].iter().any(|token| token.is("and or"))
                || self
                    .sentence
                    .written(tokens[first].words.end..tokens[at].words.start)
                    == ",";
            let mut joined = Vec::new();
            for (column, values) in tokens[first].columns.iter().zip(&tokens[first].values) {
                let others = tokens[at]
                    .columns
                    .iter()
                    .zip(&tokens[at].values)
                    .find(|(other, _)| *other == column);
                let Some((_, others)) = others else { continue };
                let both = values
                    .iter()
                    .filter(|value| is_list || (is_one_name && others.contains(value)));
                let both: Vec<_> = both.chain(others.iter().filter(|_| is_list)).cloned().collect();
                joined.extend((!both.is_empty()).then_some((*column, both)));
            }
            if !joined.is_empty() {
                (tokens[first].columns, tokens[first].values) = joined.into_iter().unzip();
                tokens[first].words.end = tokens[at].words.end;
                tokens.drain(first + 1..=at);
            }
        }
    }

    fn value(&mut self, at: usize, token: &Token) -> Result<Condition, Miss> {
        let has_it = |column: usize, _: &Column| token.columns.contains(&column);
        let named = self
            .named(self.before(at, "not"), has_it)
            .or_else(|| self.named(self.behind(at), has_it));
        let mut columns = named.map_or_else(|| token.columns.clone(), |named| self.take(named));
        // "from Kiel" is about the column "From", if there is one.
        let preposition = token
            .words
            .start
            .checked_sub(1)
            .map_or("", |at| self.sentence.words[at].lower.as_str());
        let mut own = self.table.called(&[preposition]);
        own.retain(|at| {
            matches!(preposition, "from" | "to" | "for" | "by") && self.table.columns[*at].kind == Kind::Text
        });
        let is_direction = matches!(preposition, "from" | "to");
        if columns.iter().any(|at| own.contains(at)) || (is_direction && !own.is_empty()) {
            columns.retain(|at| own.contains(at));
        }
        if is_direction || columns.is_empty() {
            one_of(self.table, &columns)?;
        }
        // "Tea" beside "Green tea" and "Black tea" may be one value or three.
        let words = names::keys(self.written(token));
        let is_quoted = self.sentence.words[token.words.start].is_quoted;
        let has_them = |value: &&String| {
            names::keys(value)
                .windows(words.len().max(1))
                .any(|part| part == words)
        };
        let wider = columns
            .iter()
            .flat_map(|at| &self.table.columns[*at].values)
            .filter(has_them)
            .count();
        let is_figure = self.found.tokens.iter().any(|token| token.is("count sum avg"))
            && FORMS.longest("state", self.sentence, token.words.start).is_none();
        if is_figure && !is_quoted && token.rank == Rank::Value && wider > token.values.concat().len() + 1 {
            let word = escape_markdown(self.written(token));
            return Err(Miss::Unclear(format!(
                "“{word}” is a value and a part of others. For this value alone, put it in quotes."
            )));
        }
        let found = token
            .columns
            .iter()
            .zip(&token.values)
            .filter(|(column, _)| columns.contains(column));
        let condition = |(at, values): (&usize, &Vec<String>)| {
            let mut condition = among(self.table, *at, values);
            let column = &self.table.columns[*at];
            // The survey has not read all values that may have these words.
            if column.values.len() < column.distinct && token.rank < Rank::Value {
                let words = literal(&format!(" {} ", self.written(token).to_lowercase()));
                condition.sql += &format!(" OR instr(' ' || lower({}) || ' ', {words})", column.sql());
            }
            condition
        };
        let either = |one: Condition, other: Condition| Condition {
            sql: format!("{} OR {}", one.sql, other.sql),
            said: format!("{} or {}", one.said, other.said),
            ..one
        };
        let condition = found.map(condition).reduce(either).ok_or(Miss::Unfit)?;
        Ok(self.beside(at, &condition).unwrap_or(condition))
    }

    /// "after Jon Berg" is the row that follows his only row in a document.
    fn beside(&mut self, at: usize, condition: &Condition) -> Option<Condition> {
        let tokens = &mut self.found.tokens;
        let word = tokens[..at].iter().rposition(|token| !token.is_used)?;
        let (step, _) = FORMS.entry("neighbour", self.sentence, tokens[word].words.start)?;
        let asks_for_row = tokens.iter().any(|token| token.is("who which"))
            && !tokens.iter().any(|token| token.is("count often much sum all"));
        (asks_for_row && self.table.columns.iter().any(|column| column.name == ROW)).then_some(())?;
        tokens[word].is_used = true;
        tokens[..word]
            .iter_mut()
            .filter(|token| token.is("next"))
            .for_each(|token| token.is_used = true);
        let from = &self.table.from;
        let sql = &condition.sql;
        Some(Condition {
            sql: format!("{ROW} = (SELECT max({ROW}) {step} FROM {from} WHERE {sql} HAVING count(*) = 1)"),
            said: format!(
                "the row {} {}",
                if step == "+ 1" { "after" } else { "before" },
                condition.said
            ),
            column: Some(0),
        })
    }

    fn time(&mut self, at: usize, token: &Token) -> Result<Vec<Condition>, Miss> {
        let time = token.time.as_ref().ok_or(Miss::Unfit)?;
        let is_time = |_, column: &Column| column.kind == Kind::Date || names::is_year(column);
        let named = (0..at)
            .rev()
            .chain(self.behind(at))
            .find_map(|at| self.named(Some(at), is_time));
        let named = named
            .map(|named| one_of(self.table, &self.take(named)))
            .transpose()?;
        let mut dates: Vec<_> = self
            .table
            .visible()
            .filter(|(_, column)| column.kind == Kind::Date)
            .collect();
        // "In May" is about birthdays only if the question says so.
        dates.retain(|(_, column)| !names::is(column, "birth"));
        let date = named
            .filter(|_| self.hints.until.is_none())
            .or(self.hints.date)
            .or(dates.first().map(|(at, _)| *at));
        let said = self.sentence.written(token.words.clone());
        match date.filter(|at| self.table.columns[*at].kind == Kind::Date) {
            Some(date) => {
                let period = time.settled(self.table, date, self.hints, self.sentence, said)?;
                let is_readable =
                    !self.table.columns[date].is_mixed && self.found.period.replace(period).is_none();
                let condition =
                    (!self.hints.keeps_period).then(|| period.condition(self.table, date, self.hints.until));
                is_readable
                    .then(|| condition.into_iter().collect())
                    .ok_or(Miss::Unfit)
            }
            None => {
                self.found.period = time.by_tense(self.sentence);
                if self.hints.keeps_period {
                    Ok(Vec::new())
                } else {
                    time.without_dates(self.table, named, self.sentence, said)
                }
            }
        }
    }

    /// A column as a condition: "paid orders", "no days left", "without a phone".
    fn flag(&self, at: usize, token: &Token) -> Option<Condition> {
        let index = *only(&token.columns)?;
        let column = &self.table.columns[index];
        let tokens = &self.found.tokens;
        let yes = names::list("yes");
        let no = names::list("no");
        let is_in = |list: &[&str], value: &String| list.contains(&value.to_lowercase().as_str());
        let has_marks = !column.values.is_empty()
            && column
                .values
                .iter()
                .all(|value| is_in(&yes, value) || is_in(&no, value));
        let word = self.sentence.words[token.words.start].lower.as_str();
        let is_participle = word.ends_with("ed")
            || matches!(
                word.trim_start_matches("un"),
                "paid" | "done" | "sent" | "sold" | "active" | "available"
            );
        let is_bit = column.range.iter().all(|end| matches!(end.as_i64(), Some(0 | 1)));
        let is_bit = is_bit && (is_participle || !word.ends_with('s')) && !names::is(column, "quantity");
        let is_absent = self
            .before(at, "")
            .is_some_and(|before| tokens[before].is("none"));
        let asks_for_time = tokens
            .iter()
            .any(|token| token.is("when first last next per calendar"));
        let sql = match column.kind {
            Kind::Text if has_marks && !tokens.iter().any(|token| token.is("per")) => {
                let values: Vec<_> = column
                    .values
                    .iter()
                    .filter(|value| is_in(&yes, value))
                    .cloned()
                    .collect();
                among(self.table, index, &values).sql
            }
            Kind::Number if is_bit || is_absent => format!("{} <> 0", column.sql()),
            _ if is_absent || (column.kind == Kind::Date && is_participle && !asks_for_time) => {
                format!("{} <> ''", column.sql())
            }
            _ => return None,
        };
        Some(Condition {
            sql,
            said: format!("{}: yes", column.said()),
            column: Some(index),
        })
    }
}
