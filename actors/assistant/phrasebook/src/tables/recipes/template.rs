//! Templates as SQL and in words, which may follow behind ` --`. A template fits a table if all its names have a value.
//!
//! | Name | Value |
//! | --- | --- |
//! | A role, a term, a slot | The column, the first alternative that fits, the value as a text |
//! | `{role=rule}`, `{role!rule}` | The condition that a cell is, or is not, of the rule. Some cell has to be |
//! | `{role?}` | The cell, or its text if it is not of the column's type |
//! | `{title=rule}`, `{about!rule}` | Nothing. The title has, or the title and the names of the columns lack, a word of the rule |
//! | `{name#}` | Nothing, but the name must have a value |
//! | `{where}`, `{chosen}` | The conditions so far; the same, if there are any |
//! | `{named}`, `{measure}` | The column that the question names; the same, if its numbers can be added up |
//! | `{x}`, `{y}` | The amount in the rows that these slots select |
//! | `{days}` | The condition for the days of a grid that the slot `when` names |
//! | `{1}` | A value of the result |

use std::collections::BTreeSet;
use std::ops::Range;

use serde_json::Value;
use troupe_protocol::text::{escape_markdown, shortened};

use super::grid;
use super::roles::{self, Recipe, TERMS};
use crate::asking::only;
use crate::matcher::{Found, Sentence};
use crate::tables::answers;
use crate::tables::conditions::{self, Condition, Hints, Selection};
use crate::tables::schema::{Column, Miss, Table, literal, names};

/// Longest list in an answer, in characters.
const VALUE_CHARS_MAX: usize = 2_000;

/// A piece of SQL with its words and its first column.
type Part = Condition;

/// What the names in the templates of one reading stand for.
pub struct Scope<'s> {
    sentence: &'s Sentence,
    found: &'s Found<'s, Recipe>,
    table: &'s Table<'s>,
    /// The table that the conditions in the question are about.
    pub list: &'s Table<'s>,
    pub hints: Hints,
    pub amount: Part,
    pub selection: Selection,
    pub row: Vec<Value>,
    /// The year or quarter that is both in the question and in the name of a column.
    tag: Option<&'s str>,
    pub is_tag_unused: bool,
}

/// The words that are conditions.
pub fn free<'f>(found: &'f Found<'f, Recipe>) -> impl Iterator<Item = Range<usize>> + 'f {
    ["a", "b"].into_iter().filter_map(|slot| found.words(slot))
}

fn part(sql: impl Into<String>, said: impl Into<String>, column: Option<usize>) -> Part {
    let sql = sql.into();
    let said = said.into();
    Part { sql, said, column }
}

fn text(text: &str) -> Part {
    part(literal(text), escape_markdown(text), None)
}

impl<'s> Scope<'s> {
    pub fn new(sentence: &'s Sentence, found: &'s Found<'s, Recipe>, table: &'s Table<'s>) -> Self {
        let tags: Vec<_> = table.columns.iter().filter_map(roles::tag).collect();
        let tag = (free(found).flatten()).find(|at| tags.contains(&sentence.words[*at].lower));
        let is_taken = |at: &usize| Some(*at) == tag || free(found).all(|words| !words.contains(at));
        let taken = (0..sentence.words.len()).filter(is_taken);
        let mut hints = Hints::default();
        hints.taken.extend(taken.map(|at| at..at + 1));
        hints.keeps_period = found.recipe.keeps_period;
        Self {
            sentence,
            found,
            table,
            list: table,
            hints,
            amount: part("", "", None),
            selection: Selection::default(),
            row: Vec::new(),
            tag: tag.map(|at| &*sentence.words[at].lower),
            is_tag_unused: tag.is_some(),
        }
    }

    /// The column whose unit the figures have.
    pub fn unit(&self) -> Column {
        let column = self.amount.column.and_then(|at| self.table.columns.get(at));
        column.cloned().unwrap_or_default()
    }

    /// Adds a condition.
    pub fn require(&mut self, template: &str) -> Result<(), Miss> {
        let condition = Some(self.part(template)?).filter(|part| !matches!(&*part.sql, "" | "1"));
        self.selection.conditions.extend(condition.clone());
        self.hints.conditions.extend(condition);
        Ok(())
    }

    pub fn part(&mut self, template: &str) -> Result<Part, Miss> {
        if let Some((sql, said)) = template.split_once(" --") {
            let sql = self.part(sql)?;
            let said = self.part(said.trim_start())?.said;
            return Ok(Part { said, ..sql });
        }
        let mut pieces = template.split('{');
        let first = pieces.next().unwrap_or_default();
        let mut whole = part(first, first, None);
        for (name, rest) in pieces.filter_map(|piece| piece.split_once('}')) {
            let value = self.named(name.trim_end_matches('#'))?;
            let value = if name.ends_with('#') {
                part("", "", None)
            } else {
                value
            };
            whole.sql.extend([&value.sql, rest]);
            whole.said.extend([&value.said, rest]);
            whole.column = whole.column.or(value.column);
        }
        Ok(whole)
    }

    fn named(&mut self, name: &str) -> Result<Part, Miss> {
        if let Some(alternatives) = TERMS.terms.get(name) {
            let mut parts = alternatives.iter().map(|template| self.part(template));
            let fitting = parts.find(|part| !matches!(part, Err(Miss::Unfit)));
            return fitting.unwrap_or(Err(Miss::Unfit));
        } else if name.contains('_') && !name.contains(['=', '!']) {
            return self.role(name);
        } else if name == "days"
            && let Some(when) = self.found.part("when")
        {
            let sql = grid::days(self.table, &when, self.sentence)?;
            return Ok(part(sql, escape_markdown(when.whole()), None));
        }
        self.value(name).ok_or(Miss::Unfit)
    }

    fn value(&mut self, name: &str) -> Option<Part> {
        let table = self.table;
        let period = self.selection.period;
        let named = &self.selection.columns;
        Some(match name {
            "days" => part("", "", None),
            "today" => text(&self.sentence.now.date().to_string()),
            "first" => text(&period?.first.to_string()),
            "last" => text(&period?.last.to_string()),
            "day" => text(&period.filter(|days| days.first == days.last)?.first.to_string()),
            "from" => part(&table.from, "", None),
            "list" => part(&self.list.from, "", None),
            "key" => part(roles::key(table, self.list)?.0.sql(), "", None),
            "booked" => self.column(roles::key(table, self.list)?.1),
            "label" => self.column(table.label()?),
            "amount" => self.column(table.amount()?),
            "named" => self.column(only(named).copied()?),
            "measure" => self.column(
                only(named)
                    .copied()
                    .filter(|at| table.columns[*at].is_measure())?,
            ),
            "chosen" if self.selection.conditions.is_empty() => return None,
            "where" | "chosen" => part(self.selection.sql(), "", None),
            "products" => self.products()?,
            "x" | "y" => self.sides()?.into_iter().nth(usize::from(name == "y"))?,
            _ => match (name.split_once(['=', '!']), name.parse::<usize>()) {
                (Some((role, rule)), _) => self.among(role, rule, name.contains('='))?,
                (_, Err(_)) => text(self.found.value(name)?),
                (_, Ok(number)) => match self.row.get(number.checked_sub(1)?)? {
                    Value::Null => return None,
                    Value::String(value) => text(&shortened(value, VALUE_CHARS_MAX)),
                    figure => part("", answers::shown(&self.unit(), figure), None),
                },
            },
        })
    }

    fn column(&self, at: usize) -> Part {
        let column = &self.table.columns[at];
        part(column.sql(), column.said(), Some(at))
    }

    /// The one column with a role. Of several, the year or another word of the question may choose one.
    fn role(&mut self, name: &str) -> Result<Part, Miss> {
        let role = name.trim_end_matches('?');
        let columns = &self.table.columns;
        let mut found = roles::columns(role, self.table, &self.sentence.now);
        let tags: Vec<_> = columns.iter().map(roles::tag).collect();
        found.retain(|at| self.tag.is_none() || tags[*at].is_none() || tags[*at].as_deref() == self.tag);
        self.is_tag_unused &= found.iter().all(|at| tags[*at].is_none());
        // "Budget 2026" goes with "Actual 2026", and "Budget 2027" with nothing.
        let asked = names::keys(self.sentence.whole());
        let rank = |at: &usize| {
            let partners = tags.iter().filter(|tag| tag.is_some() && **tag == tags[*at]);
            let words = names::keys(&columns[*at].name).into_iter();
            (
                partners.count(),
                words
                    .filter(|word| word.len() > 3 && asked.contains(word))
                    .count(),
            )
        };
        let best = found.iter().map(rank).max();
        found.retain(|at| Some(rank(at)) == best);
        found.truncate(if role.starts_with("text") { 1 } else { usize::MAX });
        let at = conditions::one_of(self.table, &found)?;
        let cell = (role != name).then(|| part(roles::cell(&columns[at]), columns[at].said(), Some(at)));
        Ok(cell.unwrap_or_else(|| self.column(at)))
    }

    fn among(&self, role: &str, rule: &str, is_wanted: bool) -> Option<Part> {
        let table = self.table;
        let now = &self.sentence.now;
        if matches!(role, "title" | "about") {
            let names = table.visible().filter(|_| role == "about");
            let names = names.map(|(_, column)| &column.name).chain([&table.title]);
            let is_there = (names.flat_map(|name| names::keys(name))).any(|word| roles::is(rule, &word, now));
            return (is_there == is_wanted).then(|| part("", "", None));
        }
        roles::columns(role, table, now).into_iter().find_map(|at| {
            let column = &table.columns[at];
            let flags = vec!["0".to_owned(), "1".to_owned()];
            let values = if roles::is_flag(column) {
                &flags
            } else {
                &column.values
            };
            let values = values.iter().filter(|value| roles::is(rule, value, now));
            let (sql, said): (Vec<_>, Vec<_>) =
                values.map(|one| (literal(one), escape_markdown(one))).unzip();
            let list = sql.join(", ");
            let not = if is_wanted { "" } else { "not " };
            let said = format!("{}: {not}{}", column.said(), said.join(", "));
            let sql = format!("coalesce({}, '') || '' {not}IN ({list})", column.sql());
            (!list.is_empty()).then(|| part(sql, said, Some(at)))
        })
    }

    /// The price of a row in an order with a column for each product and a row of prices.
    fn products(&self) -> Option<Part> {
        let table = self.table;
        let prices = self.among("text_person", "price_row", true)?.sql;
        let others = roles::columns("number_other", table, &self.sentence.now);
        let products = (table.visible()).filter(|(at, column)| column.is_measure() && !others.contains(at));
        let (columns, cells): (Vec<_>, Vec<_>) = products.map(|(at, column)| (at, column.sql())).unzip();
        let from = &table.from;
        let price = |cell| format!("iif({cell} > 0, {cell} * (SELECT {cell} FROM {from} WHERE {prices}), 0)");
        let prices: Vec<_> = cells.iter().map(price).collect();
        Some(part(prices.join(" + "), "", Some(*columns.first()?)))
    }

    /// The two amounts of a comparison. They differ either in their column or in the values of the same conditions.
    fn sides(&mut self) -> Option<[Part; 2]> {
        let side = |slot: &str| {
            let words = self.found.words(slot)?;
            let mut hints = self.hints.clone();
            hints.taken.retain(|taken| !words.contains(&taken.start));
            let mut rows = conditions::read(self.table, self.sentence, &hints).ok()?;
            rows.columns.retain(|at| self.table.columns[*at].is_measure());
            let amount = (rows.columns.first()).map_or(self.amount.clone(), |at| self.column(*at));
            let said = format!("{}; {}", self.column(amount.column?).said, rows.said());
            let sql = format!("CASE WHEN {} THEN {} END", rows.sql(), amount.sql);
            let columns: BTreeSet<_> = rows.conditions.iter().map(|one| one.column).collect();
            let side = part(sql, said.trim_end_matches("; "), amount.column);
            (rows.columns.len() < 2).then(|| (side, rows.sql(), columns))
        };
        let (x, rows_x, of_x) = side("x")?;
        let (y, rows_y, of_y) = side("y")?;
        self.amount.column = x.column;
        (of_x == of_y && (x.column == y.column) != (rows_x == rows_y)).then_some([x, y])
    }
}
