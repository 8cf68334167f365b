//! Which value of a new row belongs to which column: "Eva Holm from Kiel, phone 01632 960144, born 1990".
//!
//! # Layout
//! - [`amounts`]: rows with an amount of money
//! - here: values by the words before them and by their form

pub(super) mod amounts;

use jiff::Zoned;
use jiff::civil::Date;

use crate::conversation::topics::columns::{self, Table};
use crate::conversation::topics::insert::PHONES;
use crate::conversation::topics::whole_tables::WholeTable;
use crate::conversation::topics::{joins, row_changes};
use crate::nouns;
use crate::router::index::analysis;
use crate::router::planner::rules::moment;
use crate::router::wording::phrases::{self, Word};

/// Digits of the shortest phone number: shorter ones are amounts.
const PHONE_DIGITS_MIN: usize = 6;
/// Most values of one row.
const VALUES_MAX: usize = 20;
const MAILS: &[&str] = &["email", "mail"];
const PLACES: &[&str] = &["city", "country", "location", "place", "region", "town"];
const BIRTHS: &[&str] = &["birth", "birthday", "birthdate", "born", "dob"];
const MAKERS: &[&str] = &[
    "artist", "author", "brand", "composer", "creator", "director", "maker", "writer",
];
/// Columns that say what an appointment is for …
const PURPOSES: &[&str] = &["procedure", "purpose", "reason", "service", "treatment"];
/// … and with whom it is.
const STAFF: &[&str] = &[
    "coach",
    "dentist",
    "doctor",
    "employee",
    "hairdresser",
    "instructor",
    "mechanic",
    "staff",
    "stylist",
    "teacher",
    "therapist",
    "trainer",
    "vet",
];
const TITLES: &[&str] = &["Dr", "Miss", "Mr", "Mrs", "Ms"];
/// Words in the names of columns, and what people say before the values of such columns.
const LABELS: &[(&[&str], &[&str])] = &[
    (PHONES, &["cell", "mobile", "number", "phone", "tel", "telephone"]),
    (MAILS, &["email", "mail"]),
    (PLACES, &["from", "in", "lives in", "living in"]),
    (BIRTHS, &["birthday", "born", "born in", "born on"]),
    (MAKERS, &["by"]),
    (&["cost", "price"], &["cost", "costs", "price"]),
    (&["age"], &["age", "aged"]),
    (&["date", "day", "due"], &["on"]),
    (&["time"], &["at"]),
    (PURPOSES, &["for"]),
    (STAFF, &["with"]),
];
/// What people say before the name of a row that the new one refers to.
const REFERRING: &[&str] = &["belongs to", "for", "of", "owned by", "owner"];
/// Before a name or a number, they lead to a value, also where no column has one: "Eva *from* Kiel".
const LEADING: &[&str] = &["at", "by", "from", "in", "on"];
/// Between the name of a column and its value.
const FILLERS: &[&str] = &["are", "in", "is", "no", "number", "on"];
/// At the ends of values.
const CONJUNCTIONS: &[&str] = &["and", "with"];
/// Columns that say what a row is called.
const NAMES: &[&str] = &["item", "name", "product", "title"];
const ARTICLES: &[&str] = &["a", "an", "the"];

/// Why a row cannot be added.
#[derive(Debug, PartialEq)]
pub(in crate::conversation::topics) enum Unclear {
    /// No column, or several, can have this value.
    Value(String),
    /// The row refers to another one of this kind, which the message does not name.
    Reference(String),
    /// The rows that this column refers to are unknown: only a number can name one.
    Unread(String),
}

/// A column that a new row may fill.
#[derive(Debug)]
pub(in crate::conversation::topics) struct Column<'a> {
    column: &'a columns::Column,
    /// Phrases that lead to its value.
    labels: Vec<String>,
    /// The values of other rows in lower case.
    known: Vec<String>,
    /// The rows that it may refer to.
    referred: Option<Referred>,
}

#[derive(Debug)]
struct Referred {
    /// What such a row is: "customer".
    noun: String,
    /// The names of the rows in lower case, with their keys.
    rows: Vec<(String, String)>,
}

impl Referred {
    /// The key of the only row with this name, or with a part of it: "Ada" for "Ada Berg".
    fn key(&self, name: &str) -> Option<&str> {
        let lower = name.to_lowercase();
        let has_part = |known: &str| {
            lower
                .split(' ')
                .all(|part| known.split(' ').any(|known| known == part))
        };
        let is_name = name.starts_with(char::is_uppercase);
        let exact = only(self.rows.iter().filter(|(known, _)| *known == lower));
        let found = exact.or_else(|| only(self.rows.iter().filter(|(known, _)| is_name && has_part(known))));
        found.map(|(_, key)| key.as_str())
    }
}

impl<'a> Column<'a> {
    /// The columns of a table without its key. `known` are the tables with their rows.
    pub fn all(table: &'a Table, known: &[WholeTable]) -> Vec<Self> {
        let tables: Vec<Table> = known.iter().map(|whole| whole.table.clone()).collect();
        let key = row_changes::key(table);
        let rows = known.iter().find(|whole| whole.table.name == table.name);
        let column = |column: &'a columns::Column| {
            let referred = joins::referred(column, table, &tables).and_then(|(parent, key)| {
                let parent = known.iter().find(|whole| whole.table.name == parent.name)?;
                let labels = parent.labels(key).into_iter();
                Some(Referred {
                    noun: nouns::singular(&parent.table.name),
                    rows: labels.map(|(key, label)| (label.to_lowercase(), key)).collect(),
                })
            });
            let mut labels = vec![analysis::spaced(&column.name).to_lowercase()];
            let alike = LABELS.iter().filter(|(names, _)| column.has_word(names));
            labels.extend(alike.flat_map(|(_, said)| said.iter().map(|said| (*said).to_owned())));
            if let Some(referred) = &referred {
                labels.push(referred.noun.clone());
                labels.extend(REFERRING.iter().map(|said| (*said).to_owned()));
            }
            let place =
                rows.and_then(|rows| rows.table.columns.iter().position(|own| own.name == column.name));
            let cells = rows.zip(place).into_iter().flat_map(|(rows, place)| {
                let cells = rows.cells.iter().filter_map(move |cells| cells.get(place));
                cells.map(|cell| cell.to_lowercase())
            });
            Self {
                column,
                labels,
                known: cells.collect(),
                referred,
            }
        };
        let own = table.columns.iter().filter(|column| Some(*column) != key);
        own.map(column).collect()
    }

    /// Whether it refers to a row of another table, known or not.
    fn refers(&self) -> bool {
        self.referred.is_some() || (self.column.is_number() && self.column.has_word(&["id"]))
    }

    /// Whether it refers to rows that were not read, such as those of a large table.
    fn is_unread(&self) -> bool {
        self.refers() && self.referred.is_none()
    }

    /// A number that is the key of another row. A known table must have the row.
    fn numbered(&self, value: &str) -> Option<String> {
        let is_number = !value.is_empty() && value.chars().all(|c| c.is_ascii_digit());
        let is_known = match &self.referred {
            Some(referred) => referred.rows.iter().any(|(_, key)| key == value),
            None => self.refers(),
        };
        (is_number && is_known).then(|| value.to_owned())
    }

    /// The value as SQL has it; nothing if the column cannot have it.
    fn literal(&self, value: &str) -> Option<String> {
        // "Dr Berg" is "Berg" if other rows have it so.
        let plain = without_title(value).filter(|name| self.known.contains(&name.to_lowercase()));
        let value = plain.unwrap_or(value);
        let text = || format!("'{}'", value.replace('\\', "").replace('\'', "''"));
        let digits = value.chars().filter(char::is_ascii_digit).count();
        let has_letters = value.contains(char::is_alphabetic);
        let column = self.column;
        if self.refers() {
            let key = self.referred.as_ref()?.key(value)?;
            let is_number = key.chars().all(|c| c.is_ascii_digit());
            return Some(match is_number {
                true => key.to_owned(),
                false => format!("'{}'", key.replace('\'', "''")),
            });
        }
        if column.has_word(MAILS) {
            return value.contains('@').then(text);
        }
        if column.has_word(PHONES) {
            return (digits >= PHONE_DIGITS_MIN && !has_letters).then(text);
        }
        if column.is_number() {
            let is_short = digits < PHONE_DIGITS_MIN && value.parse::<f64>().is_ok_and(f64::is_finite);
            return is_short.then(|| value.to_owned());
        }
        if column.has_word(&["time"]) && column.is_date() {
            let times = moment::clock_times(value);
            let time = match times.as_slice() {
                [time] if time.span == (0..value.len()) => time.clone(),
                [] => moment::hour_alone(value)?,
                _ => return None,
            };
            return Some(format!("'{}'", time.to_24_hours()));
        }
        if column.is_date() {
            if value.parse::<Date>().is_ok() {
                return Some(text());
            }
            let moments = moment::moments(value, &Zoned::now());
            let [day] = moments.as_slice() else { return None };
            // The year of a birthday is none that a calendar would choose.
            let has_year = !column.has_word(BIRTHS) || digits > 4;
            let is_day = day.is_day && !day.has_time && day.span == (0..value.len());
            return (is_day && has_year).then(|| format!("'{}'", day.to_date()));
        }
        (column.is_text() && has_letters && !value.contains('@')).then(text)
    }

    /// Whether it has names and other texts, and no values of a certain form.
    fn has_free_text(&self) -> bool {
        self.column.is_text()
            && !self.column.has_word(MAILS)
            && !self.column.has_word(PHONES)
            && !self.refers()
    }
}

/// What the words before a value name.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Label {
    /// A column, by its place.
    Column(usize),
    /// A column, by a word that may also stand before an amount: "for 4".
    Led(usize),
    /// A column that the table lacks.
    Unknown,
}

/// A value as a message has it.
#[derive(Debug, PartialEq)]
struct Said<'a> {
    label: Option<Label>,
    value: &'a str,
}

/// The names of the columns with the values that a message has for them.
pub(in crate::conversation::topics) fn read(
    said: &str,
    table: &Table,
    columns: &[Column<'_>],
) -> Result<Vec<(String, String)>, Unclear> {
    let parts = parts(said, columns);
    let mut found: Vec<Option<String>> = columns.iter().map(|_| None).collect();
    let unclear = |value: &str| Unclear::Value(value.to_owned());
    for part in &parts {
        let Some(label) = part.label else { continue };
        let place = match label {
            Label::Column(place) | Label::Led(place) if found[place].is_none() => place,
            _ => return Err(unclear(part.value)),
        };
        let column = &columns[place];
        let numbered = column.numbered(part.value);
        let numbered = numbered.filter(|_| matches!(label, Label::Column(_)));
        match numbered.or_else(|| column.literal(part.value)) {
            Some(literal) => found[place] = Some(literal),
            None if column.is_unread() => {}
            None => return Err(unclear(part.value)),
        }
    }
    let mut open = columns.iter().zip(&found).filter(|(_, value)| value.is_none());
    if let Some((column, _)) = open.find(|(column, _)| column.is_unread()) {
        let name = analysis::spaced(&column.column.name).to_lowercase();
        return Err(Unclear::Unread(name));
    }
    let own = table.label().and_then(|label| {
        let is_it = |column: &Column<'_>| column.column == label;
        columns.iter().position(is_it)
    });
    for (at, part) in parts.iter().enumerate().filter(|(_, part)| part.label.is_none()) {
        let value = part.value;
        let free: Vec<(usize, String)> = (0..columns.len())
            .filter(|place| found[*place].is_none())
            .filter_map(|place| Some((place, columns[place].literal(value)?)))
            .collect();
        let is_named = own.is_some_and(|own| columns[own].column.has_word(NAMES));
        let is_reference = |(place, _): &&(usize, String)| columns[*place].refers();
        let is_form = |(place, _): &&(usize, String)| !columns[*place].has_free_text();
        let is_known = |(place, _): &&(usize, String)| columns[*place].known.contains(&value.to_lowercase());
        let is_own = |(place, _): &&(usize, String)| at == 0 && Some(*place) == own;
        let own_first = free.iter().find(is_own);
        let chosen = match own_first {
            Some(first) if is_named => Some(first),
            _ => only(free.iter().filter(is_reference))
                .or_else(|| only(free.iter().filter(is_form)))
                .or_else(|| only(free.iter().filter(is_known)))
                .or(own_first.filter(|_| !value.contains(|c: char| c.is_ascii_digit())))
                // "Great fun" is no name of a town.
                .or_else(|| only(free.iter()).filter(|_| value.starts_with(char::is_uppercase))),
        };
        let (place, literal) = chosen.ok_or_else(|| unclear(value))?;
        found[*place] = Some(literal.clone());
    }
    let values = completed(columns, found)?;
    match values.is_empty() {
        true => Err(unclear(said)),
        false => Ok(values),
    }
}

/// The names of the columns with their values; an error if the row lacks one that it refers to.
fn completed(columns: &[Column<'_>], found: Vec<Option<String>>) -> Result<Vec<(String, String)>, Unclear> {
    let missing = columns
        .iter()
        .zip(&found)
        .find(|(column, value)| column.refers() && value.is_none());
    if let Some((column, _)) = missing {
        let noun = column.referred.as_ref().map(|referred| referred.noun.clone());
        return Err(Unclear::Reference(
            noun.unwrap_or_else(|| column.column.name.clone()),
        ));
    }
    let values = columns.iter().zip(found);
    let values = values.filter_map(|(column, value)| Some((column.column.name.clone(), value?)));
    Ok(values.collect())
}

fn without_title(name: &str) -> Option<&str> {
    let (first, rest) = name.split_once(' ')?;
    TITLES.contains(&first.trim_end_matches('.')).then_some(rest)
}

fn only<'a, T>(mut found: impl Iterator<Item = &'a T>) -> Option<&'a T> {
    let first = found.next()?;
    found.next().is_none().then_some(first)
}

/// The parts between commas and semicolons. A comma between two digits belongs to a number: "12,50".
fn separated(said: &str) -> Vec<&str> {
    let bytes = said.as_bytes();
    let is_digit = |at: usize| bytes.get(at).is_some_and(u8::is_ascii_digit);
    let (mut parts, mut begin) = (Vec::new(), 0);
    for (at, mark) in said.match_indices([',', ';']) {
        let is_in_number = mark == "," && at > 0 && is_digit(at - 1) && is_digit(at + 1);
        if !is_in_number {
            parts.push(&said[begin..at]);
            begin = at + 1;
        }
    }
    parts.push(&said[begin..]);
    parts
}

/// The values of a message, separated by commas and by words for columns.
fn parts<'a>(said: &'a str, columns: &[Column<'_>]) -> Vec<Said<'a>> {
    let mut parts = Vec::new();
    for part in separated(said) {
        let words = phrases::words(part);
        let (mut begin, mut label, mut at) = (0, None, 0);
        while at < words.len() {
            let Some((named, length)) = label_at(part, &words[at..], columns, at == 0) else {
                at += 1;
                continue;
            };
            parts.extend(value(&part[begin..words[at].span.start], label));
            at += length;
            let is_filler = |word: &&Word| FILLERS.contains(&word.text.as_str());
            at += words[at..].iter().take_while(|word| is_filler(word)).count();
            begin = words.get(at).map_or(part.len(), |word| word.span.start);
            label = Some(named);
            // The first word after a label belongs to its value.
            at += 1;
        }
        parts.extend(value(&part[begin..], label));
    }
    parts.truncate(VALUES_MAX);
    parts
}

/// The value in a part of a message, without the words around it.
fn value(part: &str, label: Option<Label>) -> Option<Said<'_>> {
    let is_mark = |c: char| c.is_whitespace() || matches!(c, ':' | '=' | '"' | '“' | '”');
    let mut value = part.trim_matches(is_mark);
    while let Some((before, last)) = value.rsplit_once(' ')
        && CONJUNCTIONS.contains(&last.to_lowercase().as_str())
    {
        value = before.trim_end();
    }
    while let Some((first, rest)) = value.split_once(' ')
        && (CONJUNCTIONS.contains(&first) || ARTICLES.contains(&first))
    {
        value = rest.trim_start();
    }
    (!value.is_empty() && !CONJUNCTIONS.contains(&value)).then_some(Said { label, value })
}

/// The column that the next words name, and the number of these words. `is_first` tells whether they begin a part.
fn label_at(part: &str, words: &[Word], columns: &[Column<'_>], is_first: bool) -> Option<(Label, usize)> {
    let written = &part[words.first()?.span.clone()];
    // "Anna Price" has a name, and "Phone 01632 960144" a label.
    if written.starts_with(char::is_uppercase) && !is_first {
        return None;
    }
    let next_is_value = |at: usize| {
        let next = words.get(at).map(|word| &part[word.span.clone()]);
        next.is_some_and(|next| next.starts_with(|c: char| c.is_uppercase() || c.is_ascii_digit()))
    };
    let mut found: Option<(Label, usize)> = None;
    for (place, column) in columns.iter().enumerate() {
        for label in &column.labels {
            let length = label.split(' ').count();
            let is_here =
                length < words.len() && label.split(' ').zip(words).all(|(said, word)| said == word.text);
            // "Death in a small town" has no place.
            let is_led = LEADING.contains(&label.as_str()) || REFERRING.contains(&label.as_str());
            // "For a check-up" says why, and "for Rex" for whom.
            let fits = match label.as_str() {
                "for" if column.column.has_word(PURPOSES) => !next_is_value(length),
                "with" => next_is_value(length),
                _ => !is_led || next_is_value(length),
            };
            if is_here && fits && found.is_none_or(|(_, known)| length > known) {
                let is_loose = is_led && label != "owner";
                let named = if is_loose {
                    Label::Led(place)
                } else {
                    Label::Column(place)
                };
                found = Some((named, length));
            }
        }
    }
    let leads = LEADING.contains(&words.first()?.text.as_str()) && next_is_value(1);
    found.or_else(|| leads.then_some((Label::Unknown, 1)))
}

#[cfg(test)]
mod tests;
