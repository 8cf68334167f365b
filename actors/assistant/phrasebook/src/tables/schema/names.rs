//! Words for tables, columns and values.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::Deserialize;
use troupe_words::{analysis, letters, nouns, thesaurus};

use super::{Column, Kind, Table};
use crate::asking::only;
use crate::matcher::Forms;

const FILE: &str = include_str!("../../../sentences/tables.toml");
/// Numbers that may be years.
pub const YEARS: std::ops::RangeInclusive<i16> = 1700..=2100;

pub static FORMS: LazyLock<Forms<toml::Table>> = LazyLock::new(|| Forms::of(FILE));
static LISTS: LazyLock<Lists> = LazyLock::new(|| toml::from_str(FILE).unwrap_or_default());

#[derive(Default, Deserialize)]
struct Lists {
    names: BTreeMap<String, String>,
    groups: BTreeMap<String, Vec<String>>,
}

pub fn split(names: &str) -> Vec<&str> {
    names
        .split(',')
        .map(str::trim)
        .filter(|name| !name.is_empty())
        .collect()
}

/// A list under `[names]`.
pub fn list(name: &str) -> Vec<&'static str> {
    LISTS
        .names
        .get(name)
        .map(|names| split(names))
        .unwrap_or_default()
}

/// The line under `[groups]` that has these words.
pub fn group(name: &str, words: &str) -> Option<Vec<&'static str>> {
    let forms = [words.to_lowercase(), nouns::singular(words)];
    let mut groups = LISTS.groups.get(name)?.iter().map(|group| split(group));
    groups.find(|group| forms.iter().any(|form| group.contains(&form.as_str())))
}

/// The sign of a unit or a currency: "€" for "euros".
pub fn unit(words: &str) -> Option<&'static str> {
    group("unit", words)?.first().copied()
}

pub fn is_currency(unit: &str) -> bool {
    matches!(self::unit(unit), Some("€" | "$" | "£" | "chf"))
}

/// What values are compared by: their words in the singular, without capitals and accents.
pub fn keys(text: &str) -> Vec<String> {
    let text = letters::without_accents(text);
    let words = text
        .split(|letter: char| !letter.is_alphanumeric())
        .filter(|word| !word.is_empty());
    words
        .map(|word| {
            if word.len() > 3 {
                nouns::singular(word)
            } else {
                word.to_owned()
            }
        })
        .collect()
}

/// What names are compared by.
pub fn stems(text: &str) -> Vec<String> {
    let stems = analysis::stems(&analysis::spaced(&letters::unaccented(text)));
    stems.into_iter().map(|(_, stem)| stem).collect()
}

/// The stems that a question needs to name a column in full: not those of its unit, nor "of".
pub fn core(name: &str) -> Vec<String> {
    let name = name.split(['(', '[']).next().unwrap_or(name);
    let name = analysis::spaced(name);
    let words = name.split_whitespace().enumerate();
    let words =
        words.filter(|(at, word)| !analysis::terms(word).is_empty() && (*at == 0 || unit(word).is_none()));
    words.flat_map(|(_, word)| stems(word)).collect()
}

/// Whether a name has all words of a phrase.
pub fn has(name: &str, phrase: &str) -> bool {
    let name = stems(name);
    let phrase = stems(phrase);
    !phrase.is_empty() && phrase.iter().all(|stem| name.contains(stem))
}

/// Whether the name of a column has a word of a list under `[names]`.
pub fn is(column: &Column, name: &str) -> bool {
    let words = keys(&analysis::spaced(&column.name));
    list(name)
        .iter()
        .any(|known| words.contains(&keys(known).concat()))
}

pub(super) fn called(table: &Table<'_>, phrases: &[impl AsRef<str>]) -> Vec<usize> {
    let phrases: Vec<_> = phrases.iter().map(|phrase| stems(phrase.as_ref())).collect();
    let ranked = |(at, column): (usize, &Column)| {
        let name = stems(&column.name);
        let fitting = phrases.iter().enumerate();
        let fitting =
            fitting.filter(|(_, phrase)| !phrase.is_empty() && phrase.iter().all(|stem| name.contains(stem)));
        let others = |phrase: &[String]| {
            core(&column.name)
                .iter()
                .filter(|stem| !phrase.contains(stem))
                .count()
        };
        fitting.map(|(place, phrase)| (others(phrase), place, at)).min()
    };
    let mut found: Vec<_> = table.visible().filter_map(ranked).collect();
    found.sort_unstable();
    found.into_iter().map(|(_, _, at)| at).collect()
}

/// The columns for the first of these names that fits any: the one with just this name, or else all that have it.
pub fn first_called(table: &Table<'_>, names: &[&str], fits: impl Fn(&Column) -> bool) -> Vec<usize> {
    let of_name = |name: &&str| {
        let mut found = called(table, &[name]);
        found.retain(|at| fits(&table.columns[*at]));
        if core(&table.columns[*found.first()?].name) == core(name) {
            found.truncate(1);
        }
        Some(found)
    };
    names.iter().find_map(of_name).unwrap_or_default()
}

pub(super) fn column(table: &Table<'_>, words: &str) -> Option<usize> {
    let words = words
        .split_whitespace()
        .filter(|word| !analysis::terms(word).is_empty());
    let words = words.collect::<Vec<_>>().join(" ");
    let translated = thesaurus::translated(&words, &vocabulary(table));
    only(first_called(table, &[&words, &translated], |_| true))
}

pub fn vocabulary(table: &Table<'_>) -> thesaurus::Vocabulary {
    let mut vocabulary = thesaurus::Vocabulary::default();
    vocabulary.add_name(&analysis::spaced(&table.title));
    table
        .visible()
        .for_each(|(_, column)| vocabulary.add_name(&analysis::spaced(&column.name)));
    table
        .visible()
        .flat_map(|(_, column)| &column.values)
        .for_each(|value| vocabulary.add_cell(value));
    vocabulary
}

/// Whether the title has no word that says what the rows are.
pub fn is_untitled(table: &Table<'_>) -> bool {
    let empty = [list("untitled"), list("format")].concat();
    let words = analysis::spaced(&table.title).to_lowercase();
    words
        .split(|letter: char| !letter.is_alphabetic())
        .all(|word| word.is_empty() || empty.contains(&word))
}

fn is_text(column: &Column) -> bool {
    column.kind == Kind::Text
}

pub(super) fn label(table: &Table<'_>) -> Option<usize> {
    let named = first_called(table, &list("label"), is_text).first().copied();
    named.or_else(|| Some(table.visible().find(|(_, column)| is_text(column))?.0))
}

/// The columns with names of people or firms.
pub fn people(table: &Table<'_>) -> Vec<usize> {
    let found = table
        .visible()
        .filter(|(_, column)| is_text(column) && is(column, "person") && !is(column, "key"));
    found.map(|(at, _)| at).collect()
}

/// The columns that "how much" may mean.
pub fn amounts(table: &Table<'_>) -> Vec<usize> {
    let measures = || table.visible().filter(|(_, column)| column.is_measure());
    let named = first_called(table, &list("amount"), Column::is_measure);
    let money = measures()
        .filter(|(_, column)| is_currency(&column.unit))
        .map(|(at, _)| at)
        .collect();
    let all = measures().map(|(at, _)| at).collect();
    [named, money, all]
        .into_iter()
        .find(|found| !found.is_empty())
        .unwrap_or_default()
}

/// Whether a column has years as numbers.
pub fn is_year(column: &Column) -> bool {
    let is_year = |value: &serde_json::Value| {
        value
            .as_i64()
            .is_some_and(|year| i16::try_from(year).is_ok_and(|year| YEARS.contains(&year)))
    };
    let is_amount =
        !column.unit.is_empty() || ["amount", "quantity", "rate"].iter().any(|list| is(column, list));
    let are_near = column.range[1].as_i64() <= Some(2040) && column.range[0].as_i64() >= Some(1850);
    column.range.iter().all(is_year) && !is_amount && (are_near || is(column, "year"))
}

pub(super) fn is_measure(column: &Column) -> bool {
    // "Order" and "Order no." identify rows. "Orders", "Order value" and "Number of orders" do not.
    let name = analysis::spaced(column.name.split('(').next().unwrap_or_default()).to_lowercase();
    let words: Vec<&str> = name
        .split(|letter: char| !letter.is_alphanumeric())
        .filter(|word| !word.is_empty())
        .collect();
    let is_key = words.last().is_none_or(|last| list("key").contains(last)) && !words.contains(&"per");
    let is_key = is_key || column.name.contains('#') || is_year(column);
    column.kind == Kind::Number && (!is_key || !column.unit.is_empty())
}
