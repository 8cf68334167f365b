//! What the cells of a table are.

use jiff::civil::Date;
use serde_json::Value;
use troupe_words::analysis;

use super::{Column, Kind, Table, literal, names, plain, quoted};
use crate::asking::Unread;
use crate::matcher::Sentence;

/// Columns of a table that questions can use.
const COLUMNS_MAX: usize = 200;
/// Texts that are read of one table, and the length of each.
const VALUES_MAX: usize = 900;
const VALUE_CHARS_MAX: usize = 100;
/// The beginning of a word by which similar values are found.
const BEGINNING_CHARS: usize = 4;

impl Table<'_> {
    /// Counts the rows, and reads the ranges and the texts of the columns.
    ///
    /// # Errors
    /// When the source cannot be read.
    pub async fn survey(&mut self, sentence: &Sentence) -> Result<(), Unread> {
        self.columns
            .iter_mut()
            .skip(COLUMNS_MAX)
            .for_each(|column| column.is_hidden = true);
        let figures = |(at, column): (usize, &Column)| {
            let cell = format!("nullif({}, '')", column.sql());
            let end = if column.kind == Kind::Number {
                cell.clone()
            } else {
                format!("substr({cell}, 1, 30)")
            };
            let mixed = column.misfits.as_ref().map_or("0".to_owned(), |name| {
                format!("max({} GLOB '*[0-9]*')", quoted(name))
            });
            format!(
                ", count({cell}) AS f{at}, count(DISTINCT {cell}) AS d{at}, min({end}) AS a{at}, max({end}) AS z{at}, {mixed} AS m{at}"
            )
        };
        let sql = format!(
            "SELECT count(*) AS n{} FROM {}",
            self.visible().map(figures).collect::<String>(),
            self.from
        );
        let found = self.source.select(&sql).await?;
        self.rows = found.count(0);
        for (at, column) in (1..)
            .step_by(5)
            .zip(self.columns.iter_mut().filter(|column| !column.is_hidden))
        {
            column.filled = found.count(at);
            column.distinct = found.count(at + 1);
            column.range = [found.value(at + 2).clone(), found.value(at + 3).clone()];
            column.is_mixed = found.count(at + 4) > 0;
            column.values.clear();
            if column.range.iter().all(|value| day(value).is_some()) {
                column.kind = Kind::Date;
            }
            if column.kind == Kind::Number && column.unit.is_empty() {
                let last = column
                    .name
                    .rsplit([' ', '(', '[', '_'])
                    .next()
                    .unwrap_or_default()
                    .trim_end_matches([')', ']']);
                if last.len() < column.name.len() && names::unit(last).is_some() {
                    column.unit = last.to_owned();
                }
            }
        }
        self.read_values(sentence).await
    }

    async fn read_values(&mut self, sentence: &Sentence) -> Result<(), Unread> {
        let texts: Vec<_> = self
            .visible()
            .filter(|(_, column)| column.kind == Kind::Text)
            .collect();
        let Some(limit) = VALUES_MAX.checked_div(texts.len()) else {
            return Ok(());
        };
        let words = sentence
            .words
            .iter()
            .filter(|word| !analysis::terms(&word.lower).is_empty());
        let beginnings = words.flat_map(|word| {
            [
                word.lower.chars().take(BEGINNING_CHARS).collect(),
                word.lower.clone(),
            ]
        });
        let hits: String = beginnings
            .map(|text| format!(" + (instr(lower(v), {}) > 0)", literal(&text)))
            .collect();
        let select = |(at, column): &(usize, &Column)| {
            let values = format!("SELECT DISTINCT {} AS v FROM {}", column.sql(), self.from);
            let order = if column.distinct > limit {
                format!("ORDER BY 0 * length(v){hits} DESC, length(v)")
            } else {
                String::new()
            };
            format!(
                "SELECT * FROM (SELECT {at} AS c, v FROM ({values}) WHERE length(v) BETWEEN 1 AND {VALUE_CHARS_MAX} {order} LIMIT {limit})"
            )
        };
        let sql = texts.iter().map(select).collect::<Vec<_>>().join(" UNION ALL ");
        for row in self.source.select(&sql).await?.rows {
            if let [at, value] = row.as_slice()
                && let Some(column) = at
                    .as_u64()
                    .and_then(|at| self.columns.get_mut(usize::try_from(at).ok()?))
            {
                column.values.push(plain(value));
            }
        }
        Ok(())
    }
}

/// The day with which a value begins.
pub fn day(value: &Value) -> Option<Date> {
    value
        .as_str()?
        .get(..10)
        .filter(|day| day.matches('-').count() == 2)?
        .parse()
        .ok()
}
