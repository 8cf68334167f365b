//! Words as the value of a column, in the form that its other cells have.

use jiff::civil::{Date, Time};
use troupe_protocol::text::escape_markdown;
use troupe_words::letters;

use super::forms::FORMS;
use super::rows::{self, Place, Row};
use crate::asking::only;
use crate::english::moment::hour_alone;
use crate::matcher::{Sentence, values};
use crate::tables::schema::{Miss, Source, literal, plain, quoted};
use crate::tables::sources::database::Field;
use crate::tables::sources::words::{plays, singular};

/// Different values of a column that show its form.
const SAMPLES_MAX: usize = 200;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Shape {
    Parent,
    Flag,
    Number,
    Day,
    DayWithTime,
    Time,
    Text,
}

pub struct Column<'d> {
    pub place: Place<'d>,
    pub field: &'d Field,
    pub samples: Vec<String>,
}

/// A value in SQL, and as people read it.
pub type Cell = (String, String);

impl<'d> Column<'d> {
    pub async fn read(place: Place<'d>, field: &'d Field) -> Result<Self, Miss> {
        let name = quoted(&field.name);
        let table = quoted(&place.0.name);
        let mut samples = Vec::new();
        if field.parent.is_none() {
            let texts = format!("SELECT DISTINCT substr({name}, 1, 100) FROM {table} WHERE {name} <> ''");
            let sql = format!("{texts} LIMIT {SAMPLES_MAX}");
            let found = place.0.server.select(&sql).await?;
            samples.extend(found.rows.iter().flatten().map(plain));
        }
        Ok(Self {
            place,
            field,
            samples,
        })
    }

    pub fn shape(&self) -> Shape {
        let field = self.field;
        let first = self.samples.first().map_or("", String::as_str);
        let is_like = |role: &str| first.is_empty() && (self.plays(role) || plays(&field.declared, role));
        let is_day = first.get(..10).is_some_and(|day| day.parse::<Date>().is_ok());
        let are_bits = field.is_number() && self.samples.iter().all(|text| text == "0" || text == "1");
        match field.parent {
            Some(_) => Shape::Parent,
            _ if are_bits && (self.plays("flag") || plays(&field.declared, "flag")) => Shape::Flag,
            _ if field.is_number() => Shape::Number,
            _ if is_day && first.len() > 10 || is_like("moment") => Shape::DayWithTime,
            _ if is_day || is_like("day") => Shape::Day,
            _ if is_like("time") || first.contains(':') && first.parse::<Time>().is_ok() => Shape::Time,
            _ => Shape::Text,
        }
    }

    pub fn plays(&self, role: &str) -> bool {
        plays(&self.field.name, role)
    }

    /// A value of the column that differs at most in capitals and accents.
    pub fn known(&self, text: &str) -> Option<&String> {
        self.samples.iter().find(|known| letters::are_same(known, text))
    }

    /// Whether the name has this unit, or has no unit and stands for such amounts.
    pub fn takes(&self, unit: &str, words: &Sentence) -> bool {
        let name = Sentence::exact(&self.field.role(), &words.now);
        let own = (0..name.words.len()).find_map(|at| FORMS.entry("unit", &name, at));
        own.map_or_else(|| self.plays(unit), |(own, _)| own == unit)
    }

    /// The rows that some words name in the table that the column refers to.
    pub async fn parents(&self, words: &Sentence) -> Result<Vec<Row<'d>>, Miss> {
        match self.field.parent {
            Some(at) => rows::find((&self.place.1[at], self.place.1), words, true).await,
            None => Ok(Vec::new()),
        }
    }

    pub async fn cell(&self, words: &Sentence) -> Result<Cell, Miss> {
        let text = words.written(0..words.words.len());
        let parents = self.parents(words).await?;
        let cell = match self.shape() {
            Shape::Parent if FORMS.is("nobody", words) => Some(("NULL".to_owned(), "none".to_owned())),
            Shape::Parent if !parents.is_empty() => {
                let (row, ()) = rows::one(words, parents.into_iter().map(|row| (row, ())).collect())?;
                let key = row.0.0.key().and_then(|key| row.sql(key));
                key.map(|key| (key, text.to_owned()))
            }
            Shape::Flag if FORMS.is("yes", words) => Some(("1".to_owned(), "yes".to_owned())),
            Shape::Flag if FORMS.is("no", words) => Some(("0".to_owned(), "no".to_owned())),
            Shape::Number => match amount(words) {
                Some((_, Some(unit))) if !self.takes(unit, words) => None,
                amount => amount.map(|(amount, _)| (amount.clone(), amount)),
            },
            _ => self.text(words).map(|text| (literal(&text), text)),
        };
        let text = escape_markdown(text);
        let column = escape_markdown(&self.field.role());
        cell.ok_or(Miss::Unclear(match self.shape() {
            Shape::Parent => format!("I found no {column} “{text}”, so I changed nothing."),
            Shape::Text => format!("If all of “{text}” is the {column}, please put it in quotes."),
            _ => format!("“{text}” does not fit the column {column}, so I changed nothing."),
        }))
    }

    /// The words as the text of a cell. A word that begins a condition or a further value is no part of it.
    pub fn text(&self, words: &Sentence) -> Option<String> {
        let count = words.words.len();
        let text = words.written(0..words.words.len());
        let day = |end| values::moment(words.written(0..end), &words.now).filter(|day| day.period.is_none());
        let time = |start| {
            let start = FORMS.longest("at", words, start).unwrap_or(start);
            let hour = || Some(hour_alone(words.written(start..count))?.to_24_hours());
            values::of_kind("time", words, start..count).or_else(hour)
        };
        let sample = self.samples.first().map_or("", String::as_str);
        let seconds = sample.splitn(3, ':').nth(2).map_or("", |_| ":00");
        let between = sample.chars().nth(10).unwrap_or(' ');
        let rule = if self.plays("prose") { "clause" } else { "addition" };
        let is_small = |at: &usize| words.written(*at..at + 1).starts_with(char::is_lowercase);
        let goes_on = |at: usize| FORMS.longest(rule, words, at).is_some();
        let is_one = !(0..count).filter(is_small).any(goes_on);
        match self.shape() {
            Shape::Day => Some(day(count)?.to_date()),
            Shape::Time => Some(time(0)? + seconds),
            Shape::DayWithTime => (1..count)
                .find_map(|at| Some(format!("{}{between}{}{seconds}", day(at)?.to_date(), time(at)?))),
            Shape::Text => self.known(text).cloned().or(is_one.then(|| text.to_owned())),
            _ => None,
        }
    }
}

/// The number that some words are, and its unit.
pub fn amount(words: &Sentence) -> Option<(String, Option<&'static str>)> {
    let last = words.words.len().checked_sub(1)?;
    let (range, unit) = match [0, last].map(|at| FORMS.entry("unit", words, at)) {
        [Some((unit, _)), _] => (1..last + 1, Some(unit)),
        [_, Some((unit, _))] => (0..last, Some(unit)),
        _ => (0..last + 1, None),
    };
    Some((values::number(words.written(range))?, unit))
}

/// The one column that some words name: in full, or else by the first word, or else by a role.
pub fn called<'d>(place: Place<'d>, name: &str) -> Option<&'d Field> {
    let name = singular(name);
    let rank = |field: &Field| match singular(&field.role()) {
        own if own == name => 3,
        own if own.starts_with(&format!("{name} ")) => 2,
        own => u8::from(plays(&own, &format!("called {name}"))),
    };
    let best = place.0.fields.iter().map(rank).fold(1, u8::max);
    only(place.0.fields.iter().filter(|field| rank(field) == best))
}
