//! New rows. A value goes to the column that a word beside it names, or to the only column that can have it.

use troupe_protocol::text::escape_markdown;
use troupe_words::places;

use super::cells::{self, Cell, Column, Shape};
use super::changes::{Reading, write};
use super::forms::Recipe;
use super::rows::{self, Place};
use crate::asking::{Ask, Outcome, only};
use crate::matcher::{Found, Sentence};
use crate::tables::schema::{Miss, names, quoted};
use crate::tables::sources::words::{is_synonym, plays};

/// The memo has the message whose row lacks a reference, up to the place of the reply.
pub const WAITING: &str = "databases";
const COLUMNS_MAX: usize = 40;

/// The columns of a table, with the values so far.
struct Draft<'d>(Place<'d>, Vec<(Column<'d>, Option<Cell>)>);

/// Some words, and the column that is named for them.
type Part<'d> = (Option<&'d str>, Sentence);

/// "New customer: Eva Holm, Kiel". The first value is the name.
pub async fn add(ask: &Ask<'_>, place: Place<'_>, words: &Sentence) -> Reading {
    let mut draft = Draft::of(place).await?;
    let mut parts = draft.parts(words);
    // A model may follow its brand.
    let mut texts = place.0.fields.iter().filter(|field| field.is_text());
    let first = texts.find(|field| !field.is_key);
    let leads = |name: &str| plays(name, "name") || first.is_some_and(|first| first.name == name);
    match (parts.first_mut(), &place.0.label()[..]) {
        (Some((column @ None, _)), [name]) if leads(&name.name) => *column = Some(&name.name),
        (Some((column @ None, name)), [forename, surname]) if name.words.len() == 2 => {
            let second = (Some(&*surname.name), name.part(1..2));
            *column = Some(&*forename.name);
            *name = name.part(0..1);
            parts.push(second);
        }
        _ => {}
    }
    draft.fill(parts).await?;
    draft.insert(ask)
}

/// "Book Rex in for a vaccination on 4 May at 10:15".
pub async fn book(ask: &Ask<'_>, places: &[Place<'_>], who: &Sentence, found: &Found<'_, Recipe>) -> Reading {
    let mut drafts = Vec::new();
    let is_name = who.whole().starts_with(char::is_uppercase);
    for place in places.iter().filter(|place| plays(&place.0.name, "booking")) {
        let draft = Draft::of(*place).await?;
        let named = only(draft.free(|column| is_name && column.field.is_text() && column.plays("booked")));
        drafts.extend(only(draft.referring(who).await?).or(named).map(|at| (draft, at)));
    }
    let (mut draft, at) = only(drafts).ok_or(Miss::Unfit)?;
    draft.put(vec![at], who).await?;
    let day = found.value("day").unwrap_or_default();
    let time = found.text("time");
    let are_one = draft.free(|column| column.shape() == Shape::DayWithTime && !column.plays("stamp"));
    let between = if are_one.is_empty() { ", at" } else { "" };
    let when = time.map_or(day.to_owned(), |time| format!("{day}{between} {time}"));
    let mut parts = draft.parts(&Sentence::exact(&when, &who.now));
    parts.extend(found.part("others").iter().flat_map(|words| draft.parts(words)));
    let column = cells::called(draft.0, "for").map(|field| &*field.name);
    let is_news = |words: &Sentence| !is_synonym(words.whole(), &draft.0.0.name);
    parts.extend(found.part("purpose").filter(is_news).map(|words| (column, words)));
    draft.fill(parts).await?;
    draft.insert(ask)
}

impl<'d> Draft<'d> {
    async fn of(place: Place<'d>) -> Result<Self, Miss> {
        let mut columns = Vec::new();
        for field in place.0.fields.iter().take(COLUMNS_MAX) {
            columns.push((Column::read(place, field).await?, None));
        }
        Ok(Self(place, columns))
    }

    /// The columns without a value that pass a test.
    fn free(&self, test: impl Fn(&Column<'_>) -> bool) -> Vec<usize> {
        let passes = |at: &usize| self.1[*at].1.is_none() && test(&self.1[*at].0);
        (0..self.1.len()).filter(passes).collect()
    }

    /// The free columns whose tables have a row with this name.
    async fn referring(&self, words: &Sentence) -> Result<Vec<usize>, Miss> {
        let mut columns = Vec::new();
        for at in self.free(|_| true) {
            columns.extend(self.1[at].0.parents(words).await?.first().map(|_| at));
        }
        Ok(columns)
    }

    async fn put(&mut self, columns: Vec<usize>, words: &Sentence) -> Result<(), Miss> {
        let Some(at) = only(columns) else {
            let names: Vec<_> = self.1.iter().map(|(column, _)| column.field.role()).collect();
            let mut text = format!("I can't tell which column “{}” belongs to.", words.whole());
            text += &format!(
                " Write one of these names before the value: {}.",
                names.join(", ")
            );
            return Err(Miss::Unclear(escape_markdown(&text)));
        };
        self.1[at].1 = Some(self.1[at].0.cell(words).await?);
        Ok(())
    }

    /// Divides words at commas, and at words in lower case that name a column: "phone", "by", "624 pages".
    fn parts(&self, words: &Sentence) -> Vec<Part<'d>> {
        let ends = |at: usize| ["", ",", ";"].contains(&words.written(at..at + 1));
        let cue = |at: usize, end: usize| {
            let name = Some(words.written(at..end)).filter(|name| name.starts_with(char::is_lowercase))?;
            let field = cells::called(self.0, name)?;
            (!ends(end - 1) && !words.words[at].is_quoted).then_some((Some(&*field.name), end))
        };
        let mut parts = Vec::new();
        let mut column = None;
        let mut start = 0;
        let mut at = 0;
        while at <= words.words.len() {
            let part = words.part(start..at);
            let mut next = None;
            let is_amount = column.is_none() && cells::amount(&part).is_some();
            match cue(at, at + 2).or_else(|| cue(at, at + 1)) {
                _ if ends(at) => start = at + 1,
                Some(cue) if !ends(cue.1) => (next, start) = cue,
                Some(cue) if is_amount => (column, start) = cue,
                _ => {
                    at += 1;
                    continue;
                }
            }
            parts.extend((!part.words.is_empty()).then_some((column, part)));
            column = next;
            at = start;
        }
        parts
    }

    async fn fill(&mut self, mut parts: Vec<Part<'_>>) -> Result<(), Miss> {
        // Values whose column is certain go first; each leaves fewer columns for the others.
        let is_hidden = |part: &Sentence| self.free(|column| shows(column, part)).is_empty();
        parts.sort_by_key(|(name, part)| (name.is_none(), is_hidden(part)));
        for (name, part) in parts {
            let mut columns = self.free(|column| name == Some(&column.field.name));
            if name.is_none() {
                columns = self.free(|column| shows(column, &part));
                columns.extend(self.referring(&part).await?);
                if columns.is_empty() {
                    columns = self.free(|column| could_have(column, &part));
                }
            }
            self.put(columns, &part).await?;
        }
        Ok(())
    }

    fn insert(self, ask: &Ask<'_>) -> Reading {
        let mut names = Vec::new();
        let mut values = Vec::new();
        let mut fields = Vec::new();
        for (Column { field, .. }, cell) in self.1 {
            let is_needed = field.is_required || field.is_key;
            let is_counted = field.is_key && field.declared == "INTEGER";
            if let Some((value, text)) = cell {
                names.push(quoted(&field.name));
                values.push(value);
                fields.push((field.role(), text));
            } else if !field.has_default && (field.parent.is_some() || is_needed && !is_counted) {
                let role = escape_markdown(&field.role());
                let question = format!("The new row has no {role}. Reply with the {role}.");
                let message = format!("{}, {}", ask.sentence.whole(), field.role());
                return Ok(Outcome::question(question).noting(|memo| memo.keep(WAITING, &message)));
            }
        }
        let table = &self.0.0.name;
        let names = names.join(", ");
        let values = values.join(", ");
        let sql = format!("INSERT INTO {} ({names}) VALUES ({values})", quoted(table));
        let shown = rows::shown(fields.into_iter());
        let table = escape_markdown(table);
        let row = format!("a row with {shown} to the table {table}");
        write(ask, self.0, &sql, &format!("adds {row}"), format!("Added {row}."))
    }
}

/// Whether a value shows by itself that it belongs to a column.
fn shows(column: &Column<'_>, words: &Sentence) -> bool {
    let text = words.whole();
    let is_phone = text.starts_with(['0', '+', '(']) && text.matches(char::is_numeric).count() >= 6;
    let is_year = text.parse().is_ok_and(|year: u16| (1000..2200).contains(&year));
    let is_town = column.plays("called_city") && places::zone_of(text).is_some();
    match (cells::amount(words), column.shape()) {
        _ if is_phone => column.plays("called_phone"),
        _ if text.contains('@') => column.plays("called_email"),
        _ if column.plays("place") && names::group("country", text).is_some() => column.plays("country"),
        (Some((_, Some(unit))), _) => column.takes(unit, words),
        (Some(_), _) => is_year && column.plays("year"),
        (_, Shape::Text) => is_town || column.known(text).is_some(),
        _ => column.text(words).is_some() && !column.plays("stamp"),
    }
}

/// Whether a value is like those of a column.
fn could_have(column: &Column<'_>, words: &Sentence) -> bool {
    let look = |text: &str| {
        [
            text.starts_with(char::is_uppercase),
            text.contains(char::is_numeric),
        ]
    };
    let is_like = |sample: &String| look(sample) == look(words.whole());
    let is_like = column.samples.is_empty() || column.samples.iter().any(is_like);
    let shape = cells::amount(words).map_or(Shape::Text, |_| Shape::Number);
    let is_misplaced = column.plays("place") && names::group("country", words.whole()).is_some();
    column.shape() == shape && is_like && !is_misplaced && !column.plays("special") && !column.field.is_key
}
