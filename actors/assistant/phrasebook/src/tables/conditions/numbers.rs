//! Numbers as conditions.

use troupe_protocol::text::escape_markdown;

use super::reading::Reader;
use super::tokens::{Token, with_unit};
use super::{Condition, among, one_of};
use crate::tables::schema::{Column, Kind, Miss, names};

impl Reader<'_> {
    /// Whether what looks like a year is compared, counts something or identifies a row: "over 2000", "2000 points", "invoice 2001".
    pub fn is_number(&self, at: usize, token: &Token) -> bool {
        let Ok(number) = token.number.parse::<f64>() else {
            return false;
        };
        let fits = |_, column: &Column| !names::is_year(column) && is_in_range(column, number);
        let before = at.checked_sub(1).filter(|before| self.behind(*before).is_some());
        before.is_some_and(|before| self.found.tokens[before].is("compare"))
            || self
                .named(before, fits)
                .or(self.named(self.behind(at), fits))
                .is_some()
    }

    pub fn number(&mut self, at: usize, token: &Token) -> Result<Condition, Miss> {
        let tokens = &self.found.tokens;
        let mut first = at;
        let mut last = at;
        let mut unit = token.unit;
        let mut implied = Vec::new();
        let operator = at.checked_sub(1).map(|before| &tokens[before]);
        let mut test = None;
        match (operator, &tokens[at + 1..]) {
            (Some(operator), [and, upper, ..])
                if self.written(operator).eq_ignore_ascii_case("between")
                    && and.is("and")
                    && !upper.number.is_empty() =>
            {
                first = at - 1;
                last = at + 2;
                unit = unit.or(upper.unit);
                test = Some(format!("between {} and {}", token.number, upper.number));
            }
            (Some(operator), _) if operator.is("compare") => {
                first = at - 1;
                implied = operator.names[1..].to_vec();
                test = Some(format!("{} {}", operator.names[0], token.number));
            }
            (_, [bound, ..]) if bound.is("bound") => {
                (last, test) = (at + 1, Some(format!("{} {}", bound.names[0], token.number)))
            }
            _ => {}
        }
        self.found.tokens[first..=last]
            .iter_mut()
            .for_each(|token| token.is_used = true);
        let Some(test) = test else {
            return self.equal(at, token);
        };
        let is_number =
            |_, column: &Column| column.is_measure() || (column.kind == Kind::Number && !column.is_unique());
        let is_measure = |_, column: &Column| column.is_measure();
        let behind = self
            .behind(last)
            .filter(|at| self.found.tokens[*at].is("column title rows people value"));
        let is_ordinal = |_, column: &Column| {
            column.kind == Kind::Number && (names::is(column, "rank") || names::is_year(column))
        };
        let before = self.before(first, "not");
        let named = match behind {
            // "more than 2 orders" counts rows.
            Some(_) => Some(self.named(behind, is_measure).ok_or(Miss::Unfit)?),
            None => self
                .named(before, is_number)
                .or(self.named(before, is_ordinal))
                .or(self.named(Some(last + 1), is_measure)),
        };
        let has_unit = |at: &usize| unit.is_none_or(|unit| with_unit(self.table, unit).contains(at));
        let named = named.filter(|(_, columns)| {
            behind.is_some()
                || columns
                    .iter()
                    .any(|at| has_unit(at) || self.table.columns[*at].unit.is_empty())
        });
        let is_other = self.named(before, |_, column| is_numeric_text(column));
        let mut columns = match (named, unit.map(|unit| with_unit(self.table, unit))) {
            (Some(named), _) => self.take(named),
            _ if is_other.is_some() => return Err(Miss::Unfit),
            (None, Some(columns)) if !columns.is_empty() => columns,
            _ if !implied.is_empty() => names::first_called(self.table, &implied, Column::is_measure),
            _ if unit.is_some_and(|unit| !names::is_currency(unit)) => Vec::new(),
            _ => self
                .hints
                .amount
                .map_or_else(|| names::amounts(self.table), |amount| vec![amount]),
        };
        if let Some(amount) = self
            .hints
            .amount
            .or(self.table.amount())
            .filter(|amount| unit.is_some() && columns.contains(amount))
        {
            columns = vec![amount];
        }
        let at = one_of(self.table, &columns)?;
        let column = &self.table.columns[at];
        if !has_unit(&at) && !column.unit.is_empty() {
            let words = escape_markdown(
                self.sentence
                    .written(token.words.start..self.found.tokens[last].words.end),
            );
            let own = escape_markdown(&column.unit);
            return Err(Miss::Unclear(format!(
                "I cannot compare “{words}” with “{}”, which is in {own}.",
                column.said()
            )));
        }
        let condition = Condition {
            sql: format!("nullif({}, '') {test}", column.sql()),
            said: format!("{}: {}", column.said(), escape_markdown(&test)),
            column: Some(at),
        };
        (!column.is_mixed).then_some(condition).ok_or(Miss::Unfit)
    }

    /// "room 8", "3 bedrooms", "invoice 1001"
    fn equal(&mut self, at: usize, token: &Token) -> Result<Condition, Miss> {
        let number: f64 = token.number.parse().map_err(|_| Miss::Unfit)?;
        let values = |column: &Column| -> Vec<String> {
            let ends_with_it = |value: &&String| {
                names::keys(value).last() == Some(&token.number) && value.split_whitespace().count() == 1
            };
            column.values.iter().filter(ends_with_it).cloned().collect()
        };
        let fits = |_, column: &Column| {
            let has_unit = token
                .unit
                .is_none_or(|unit| names::unit(&column.unit).or(names::unit(&column.name)) == Some(unit));
            has_unit && (is_in_range(column, number) || !values(column).is_empty())
        };
        let before = self.before(at, "not");
        let behind = self.named(self.behind(at), |at, column| {
            column.is_measure() && fits(at, column)
        });
        let joined = self.named(before.filter(|before| self.behind(*before) == Some(at)), fits);
        let columns = match joined.or(behind).or(self.named(before, fits)) {
            Some(named) => self.take(named),
            None if token.unit.is_some() => self
                .table
                .visible()
                .filter(|(at, column)| fits(*at, column))
                .map(|(at, _)| at)
                .collect(),
            None if before.is_some_and(|before| {
                self.found.tokens[before].is_title && self.behind(before) == Some(at)
            }) =>
            {
                let first = self
                    .table
                    .visible()
                    .next()
                    .filter(|(at, column)| !column.is_measure() && fits(*at, column));
                first.into_iter().map(|(at, _)| at).collect()
            }
            None => Vec::new(),
        };
        let at = one_of(self.table, &columns)?;
        let column = &self.table.columns[at];
        Ok(match column.kind {
            Kind::Number => Condition {
                sql: format!("{} = {}", column.sql(), token.number),
                said: format!("{}: {}", column.said(), token.number),
                column: Some(at),
            },
            _ => among(self.table, at, &values(column)),
        })
    }
}

fn is_numeric_text(column: &Column) -> bool {
    column.kind == Kind::Text
        && column
            .values
            .iter()
            .all(|value| value.starts_with(char::is_numeric))
}

fn is_in_range(column: &Column, number: f64) -> bool {
    column.range[0]
        .as_f64()
        .zip(column.range[1].as_f64())
        .is_some_and(|(min, max)| (min..=max).contains(&number))
}
