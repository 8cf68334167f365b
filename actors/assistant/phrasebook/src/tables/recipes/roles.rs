//! The file of recipes, and the columns that have its roles.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use jiff::ZonedDateTime;
use serde::Deserialize;
use troupe_words::analysis;

use crate::matcher::{Forms, Sentence};
use crate::tables::schema::{Column, Kind, Table, names, quoted};

const FILE: &str = include_str!("../../../sentences/recipes.toml");

pub static FORMS: LazyLock<Forms<Recipe>> = LazyLock::new(|| Forms::of(FILE));
pub static TERMS: LazyLock<Terms> = LazyLock::new(|| toml::from_str(FILE).unwrap_or_default());

#[derive(Default, Deserialize)]
pub struct Terms {
    pub terms: BTreeMap<String, Vec<String>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Recipe {
    pub grid: Option<String>,
    pub implies: String,
    pub of_list: bool,
    pub unless: Vec<String>,
    #[serde(rename = "where")]
    pub conditions: Vec<String>,
    pub date: String,
    pub amount: String,
    pub lasts: bool,
    pub keeps_period: bool,
    pub select: Option<String>,
    pub answers: Vec<String>,
    pub order: Option<String>,
}

/// Whether a rule covers a text, as written or in the singular.
pub fn is(rule: &str, text: &str, now: &ZonedDateTime) -> bool {
    let forms = [text.to_owned(), names::keys(text).join(" ")];
    (forms.iter()).any(|text| FORMS.is(rule, &Sentence::exact(text, now)))
}

/// The year or quarter in the name of a column: "Budget 2026".
pub fn tag(column: &Column) -> Option<String> {
    let is_year = |word: &str| word.parse().is_ok_and(|year| names::YEARS.contains(&year));
    let mut words = names::keys(&column.name).into_iter();
    words.find(|word| matches!(&**word, "q1" | "q2" | "q3" | "q4") || is_year(word))
}

/// Whether a column has nothing but 0 and 1.
pub fn is_flag(column: &Column) -> bool {
    column.range.iter().all(|end| *end == 0 || *end == 1)
}

/// A cell, or its text if it is not of the column's type.
pub fn cell(column: &Column) -> String {
    let misfits = column.misfits.as_deref().map_or("NULL".to_owned(), quoted);
    format!("trim(coalesce({}, {misfits}, ''))", column.sql())
}

/// The columns that have the type and one of the names of a role.
pub fn columns(role: &str, table: &Table<'_>, now: &ZonedDateTime) -> Vec<usize> {
    let fits = |column: &Column| match role.split('_').next() {
        Some("date") => column.kind == Kind::Date || column.filled == 0,
        Some("number") => column.kind == Kind::Number && !column.is_mixed,
        Some("signed") => column.range[0].as_f64().is_some_and(|least| least < 0.0),
        Some("text") => column.kind == Kind::Text || is_flag(column),
        _ => true,
    };
    let is_called = |column: &Column| {
        let name = column.name.split(['(', '[']).next().unwrap_or_default();
        let is_extra = |word: &str| word == column.unit || Some(word.to_lowercase()) == tag(column);
        let words: Vec<_> = name.split([' ', '_']).filter(|word| !is_extra(word)).collect();
        is(role, &analysis::spaced(&words.join(" ")), now)
    };
    let found = table
        .visible()
        .filter(|(_, column)| fits(column) && is_called(column));
    found.map(|(at, _)| at).collect()
}

/// The first column of a list of the same document, such as that of all rooms, and the column of bookings that refers to it.
pub fn key<'t>(bookings: &Table<'_>, list: &'t Table<'_>) -> Option<(&'t Column, usize)> {
    let (_, key) = list
        .visible()
        .next()
        .filter(|(_, key)| key.distinct == list.rows)?;
    let has_days = list.visible().any(|(_, column)| column.kind == Kind::Date);
    let booked = bookings.column(&key.name).map(|booked| (key, booked));
    if !has_days && list.document == bookings.document {
        booked
    } else {
        None
    }
}
