//! A table of a database with its parents as one table, and how many words of a question it has.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use super::database::{Field, Relation};
use super::words::{Asked, Mask, singular};
use crate::asking::Unread;
use crate::tables::schema::{Column, Kind, Source, Table, literal, plain, quoted};

/// Rows of each table in which the words of a question are looked for. Only the choice of the table depends on them.
const SEARCHED_ROWS_MAX: usize = 10_000;
const SEARCHED_TABLES_MAX: usize = 100;
const JOINS_MAX: usize = 12;

/// The words of the question that the cells of a column have, by the names of table and column.
pub type Hits<'d> = HashMap<(&'d str, &'d str), Mask>;

/// More words go before fewer joins, and these before a table that is named.
pub type Rank = (u32, Reverse<usize>, bool);

/// The `GLOB` pattern for a whole word in [`padded`] text. SQLite knows the capitals of English letters only.
pub fn pattern(word: &str) -> String {
    let word = word.replace(|letter: char| !letter.is_ascii_alphanumeric(), "?");
    literal(&format!("*[^a-z0-9]{word}[^a-z0-9]*"))
}

pub fn padded(column: &str) -> String {
    format!("' ' || lower(coalesce({column}, '')) || ' '")
}

/// Searches all tables with one call.
pub async fn hits<'d>(tables: &'d [Relation<'_>], asked: &Asked) -> Result<Hits<'d>, Unread> {
    let mut words = Vec::new();
    let mut selects = Vec::new();
    let mut hits = Hits::new();
    for (at, word) in asked.values() {
        let one = singular(word);
        let other = if one == *word { one + "s" } else { one };
        words.extend([word, &other].map(|word| format!("({at}, {})", pattern(word))));
    }
    let texts = |table: &'d Relation<'_>| table.fields.iter().filter(|field| !field.is_number());
    for (at, table) in tables.iter().enumerate().take(SEARCHED_TABLES_MAX) {
        let test = |field: &Field| format!(" || max({} GLOB _p)", padded(&quoted(&field.name)));
        let tests: String = texts(table).map(test).collect();
        let rows = format!("SELECT * FROM {} LIMIT {SEARCHED_ROWS_MAX}", quoted(&table.name));
        let select = format!("SELECT {at} t, _n, ''{tests} c FROM _w, ({rows}) GROUP BY _n");
        selects.extend((!tests.is_empty()).then_some(select));
    }
    let words = words.join(", ");
    let selects = selects.join(" UNION ALL ");
    let sql = format!("SELECT * FROM (WITH _w(_n, _p) AS (VALUES {words}) {selects}) WHERE c LIKE '%1%'");
    if !words.is_empty() && !selects.is_empty() {
        for row in tables[0].server.select(&sql).await?.rows {
            if let [table, word, marks] = &row[..]
                && let Some(table) = table.as_u64().and_then(|at| tables.get(at as usize))
            {
                for (field, mark) in texts(table).zip(plain(marks).chars()) {
                    let bit = Mask::from(mark == '1').wrapping_shl(word.as_u64().unwrap_or(0) as u32);
                    *hits.entry((&table.name, &field.name)).or_default() |= bit;
                }
            }
        }
    }
    Ok(hits)
}

/// A table with names in place of its keys, and with the columns of its parents and their parents that the question needs.
pub fn joined<'a>(
    all: &[Relation<'a>],
    table: &Relation<'a>,
    asked: &Asked,
    hits: &Hits<'_>,
) -> (Rank, Table<'a>) {
    let words_of = |table: &Relation<'_>, field: &Field| {
        asked.in_name(&field.name) | hits.get(&(&*table.name, &*field.name)).unwrap_or(&0)
    };
    let all_words = |table: &Relation<'_>| {
        let words = table.fields.iter().map(|field| words_of(table, field));
        words.fold(asked.in_name(&table.name), |all, words| all | words)
    };
    // "Owner" is no word for customers where owners exist.
    let names = table.fields.iter().map(Field::role);
    let names: Vec<_> = names.chain(all.iter().map(|table| table.name.clone())).collect();
    let is_free = |word: &&String| names.iter().all(|name| singular(name) != singular(word));
    let other = |name: &str| asked.instead_of(name).filter(is_free);
    let said = |name: &str| other(name).map_or(name.to_owned(), |word| singular(word));

    let own = all_words(table);
    let mut selected = Vec::new();
    let mut columns = Vec::<Column>::new();
    let mut add = |sql: String, name: &str, is_number: bool, is_hidden: bool| {
        let mut column = Column::new(said(name), if is_number { Kind::Number } else { Kind::Text });
        let is_taken = |name: &str| columns.iter().any(|other| other.name.eq_ignore_ascii_case(name));
        while is_taken(&column.name) {
            column.name.push('_');
        }
        selected.push(format!("{sql} AS {}", column.sql()));
        columns.push(Column { is_hidden, ..column });
    };
    let mut from = format!("{} t0", quoted(&table.name));
    let mut covered = own;
    let mut joins = 0;
    // Each table has its distance from the first one, and what it is to its child.
    let mut tables = vec![(table, 0, String::new())];
    let mut next = 0;
    while let Some((child, depth, role)) = tables.get(next).cloned() {
        for field in &child.fields {
            let sql = format!("t{next}.{}", quoted(&field.name));
            let parent = field.parent.map(|at| &all[at]);
            let mut is_resolved = false;
            if let Some(parent) = parent
                && depth < 2
                && tables.len() <= JOINS_MAX
            {
                let alias = format!("t{}", tables.len());
                let name = quoted(&parent.name);
                let key = quoted(parent.key().unwrap_or_default());
                from += &format!(" LEFT JOIN {name} {alias} ON {alias}.{key} = {sql}");
                let gained = all_words(parent) & !own;
                let mut role = field.role();
                covered |= gained;
                joins += usize::from(gained != 0);
                if asked.has(&parent.name) && !asked.has(&role) {
                    role = singular(&parent.name);
                }
                let part = |field: &&Field| format!("coalesce({alias}.{}, '')", quoted(&field.name));
                let label: Vec<_> = parent.label().iter().map(part).collect();
                if !label.is_empty() {
                    let label = format!("nullif(trim({}), '')", label.join(" || ' ' || "));
                    let mut name = role.clone();
                    name.extend(role.eq_ignore_ascii_case(&field.name).then_some(" name"));
                    add(label, &name, false, depth > 0 && gained == 0);
                    is_resolved = !asked.has("id") && words_of(child, field) == asked.in_name(&field.name);
                }
                tables.push((parent, depth + 1, role));
            }
            let is_label = child.label().iter().any(|label| label.name == field.name);
            let is_needed = words_of(child, field) & !own & !asked.in_name(&child.name) != 0;
            if depth == 0 {
                add(sql, &field.name, field.is_number(), is_resolved);
            } else if is_needed && !is_label && parent.is_none() {
                add(sql, &format!("{role} {}", field.role()), field.is_number(), false);
            }
        }
        next += 1;
    }
    if table.fields.iter().all(|field| !field.is_key) {
        add("t0.rowid".to_owned(), "rowid", true, true);
    }
    let from = format!("(SELECT {} FROM {from})", selected.join(", "));
    let origin = format!("table {} of {}", table.name, table.server.tool.server);
    let mut found = Table::new(Arc::new(table.server), from, said(&table.name), origin, columns);
    found.is_named = asked.has(&found.title);
    ((covered.count_ones(), Reverse(joins), found.is_named), found)
}
