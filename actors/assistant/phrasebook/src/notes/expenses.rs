//! Expenses: the form of a tool that records them, or else a new row in the columns and formats of a file.

use jiff::ZonedDateTime;
use jiff::civil::Date;
use serde_json::Value;
use troupe_protocol::text::{escape_markdown, spreadsheet_text};
use troupe_tools::schema;
use troupe_words::analysis;

use super::records::{FORMS, Found, has_all};
use crate::asking::{Ask, Outcome, Unread};
use crate::english::moment;
use crate::files::folders;
use crate::matcher::{Sentence, values};

/// The last rows of a file, which show its formats and categories.
const ROWS_MAX: usize = 200;
const DATES: &str = "%F|%Y/%m/%d|%d.%m.%Y|%-d.%-m.%Y|%d/%m/%Y|%-d/%-m/%Y|%m/%d/%Y|%-m/%-d/%Y|%-d %B %Y";

/// The value of the first word of a name or a cell that is in a list.
fn meaning(list: &str, text: &str, now: &ZonedDateTime) -> Option<&'static str> {
    let words = Sentence::exact(&format!("{} {text}", analysis::spaced(text)), now);
    (0..words.words.len()).find_map(|at| Some(FORMS.entry(list, &words, at)?.0))
}

/// The day of an expense; nothing if the message says more than an expense.
fn day(found: &Found<'_>, now: &ZonedDateTime) -> Option<Date> {
    let is_paid = !found.value("amount")?.starts_with('-');
    if !is_paid {
        return None;
    }
    let thing = found.part("thing")?;
    let goes_on = meaning("further", thing.whole(), now).is_some() || thing.whole().contains([',', ';']);
    (!goes_on && moment::moments(thing.whole(), now).is_empty()).then_some(())?;
    let Some(day) = found.text("day") else {
        return Some(now.date());
    };
    let day = values::moment(day, now).filter(|day| day.period.is_none())?;
    day.nearest(now.date(), true).filter(|day| *day <= now.date())
}

pub async fn record(ask: &Ask<'_>, found: &Found<'_>) -> Result<Option<Outcome>, Unread> {
    let now = &ask.sentence.now;
    let Some(day) = day(found, now) else {
        return Ok(None);
    };
    if let Some(form) = form(ask, found, day) {
        return Ok(Some(form));
    }
    let listing = folders::list(ask.tools).await;
    let [file] = listing.named("expenses.csv")[..] else {
        return listing.unread.map_or(Ok(None), Err);
    };
    let old = folders::read(ask.tools, file).await?;
    let name = file.shown();
    let Some(row) = row(found, day, old.text(), now) else {
        let reason = format!("I cannot tell how this fits the columns, dates or currency of {name}.");
        return Ok(Some(Outcome::declined(reason)));
    };
    let end = if old.text().contains("\r\n") { "\r\n" } else { "\n" };
    let new = format!("{}{end}{row}{end}", old.text().trim_end_matches(['\r', '\n']));
    Ok(folders::change(ask.tools, &old, &new).map(|mut planned| {
        let what = format!("the row “{}” to {name}", escape_markdown(&row));
        planned.note = Some(format!("this call adds {what}"));
        let outcome = Outcome::calls(vec![planned]).told(format!("I added {what}."));
        outcome
            .noting(|memo| (memo.amount, memo.date) = (found.value("amount").map(str::to_owned), Some(day)))
    }))
}

fn form(ask: &Ask<'_>, found: &Found<'_>, day: Date) -> Option<Outcome> {
    let now = &ask.sentence.now;
    let mut tools = ask.tools.node.tools().iter();
    let tool =
        tools.find(|tool| FORMS.is("recording", &Sentence::exact(&analysis::spaced(&tool.name), now)))?;
    let input_schema = tool.input_schema.read();
    let mut arguments = serde_json::Map::new();
    for parameter in schema::parameters(&input_schema) {
        let value = match meaning("column", parameter.name, now) {
            Some("amount") => found.value("amount").and_then(|amount| amount.parse().ok()),
            Some("date") => Some(Value::from(day.to_string())),
            Some("category") => found.value("thing").map(Value::from),
            role => role.and_then(|role| found.value(role)).map(Value::from),
        };
        arguments.extend(value.map(|value| (parameter.name.to_owned(), value)));
    }
    let faulty = schema::faulty_arguments(&input_schema, &arguments);
    arguments.retain(|name, _| !faulty.contains(name));
    let text = "Check the expense in this form.";
    Some(Outcome::form(text, tool, arguments, "an expense"))
}

fn row(found: &Found<'_>, day: Date, text: &str, now: &ZonedDateTime) -> Option<String> {
    let head = text.lines().next()?;
    let thing = found.text("thing")?;
    let count = |mark: &u8| head.matches(char::from(*mark)).count();
    let delimiter = (*b"\t;,").into_iter().max_by_key(count)?;
    let mut reader = csv::ReaderBuilder::new();
    reader.flexible(true).delimiter(delimiter);
    let mut reader = reader.from_reader(text.as_bytes());
    let rows: Vec<_> = reader.records().flatten().collect();
    let names = reader.headers().ok()?;
    let roles: Vec<_> = names.iter().map(|name| meaning("column", name, now)).collect();
    let place = |role| roles.iter().position(|known| *known == Some(role));
    place("category").or(place("thing")).and(place("date"))?;
    let is_same = |row: &&csv::StringRecord| row.iter().any(|cell| cell.eq_ignore_ascii_case(thing));
    let same = rows.iter().rfind(is_same);
    let mut cells = Vec::new();
    for (at, name) in names.iter().enumerate() {
        let others = rows.iter().rev().take(ROWS_MAX).filter_map(|row| row.get(at));
        let others: Vec<_> = others.map(str::trim).filter(|cell| !cell.is_empty()).collect();
        let last = *others.first().unwrap_or(&"");
        let said = found.value("currency");
        let own = meaning("currency", &format!("{name} {last}"), now);
        cells.push(match roles[at].filter(|role| place(role) == Some(at)) {
            Some("date") => dated(&others, day)?,
            Some("amount") if own.zip(said).is_some_and(|(own, said)| own != said) => return None,
            Some("amount") => written(&others, found.value("amount")?.parse().ok()?),
            Some("currency") => said.unwrap_or(last).to_owned(),
            Some("category") => spreadsheet_text(
                same.and_then(|row| row.get(at))
                    .unwrap_or(category(thing, &others, now)),
            ),
            Some("thing") => spreadsheet_text(thing),
            Some(_) => return None,
            None => String::new(),
        });
    }
    let mut writer = csv::WriterBuilder::new();
    let mut writer = writer.delimiter(delimiter).from_writer(Vec::new());
    place("amount").and(writer.write_record(cells).ok())?;
    let row = String::from_utf8(writer.into_inner().ok()?).ok()?;
    Some(row.trim_end_matches('\n').to_owned())
}

/// The category that a thing names, or that holds things of its kind, or else a new one.
fn category<'c>(thing: &'c str, known: &[&'c str], now: &ZonedDateTime) -> &'c str {
    let within = |text: &str| known.iter().copied().find(|name| has_all(text, name));
    let of_kind = meaning("kind", thing, now).and_then(within);
    within(thing).or(of_kind).unwrap_or(thing)
}

/// The day as the others are written; nothing if day and month could be swapped.
fn dated(others: &[&str], day: Date) -> Option<String> {
    let shown = |format: &str, day: Date| day.strftime(format).to_string();
    let is_in = |format, text: &str| Date::strptime(format, text).is_ok_and(|day| shown(format, day) == text);
    let fits = |format: &&'static str| others.iter().all(|other| is_in(*format, other));
    let first = DATES.split('|').find(fits)?;
    let last = DATES.rsplit('|').find(fits)?;
    let is_clear = others.is_empty() || first.replace('-', "") == last.replace('-', "");
    is_clear.then(|| shown(first, day))
}

/// The amount with the decimal mark, the currency and the sign of the others.
fn written(others: &[&str], amount: f64) -> String {
    let last = others.first().unwrap_or(&"").replace('-', "");
    let before = last.split_once(char::is_numeric).unwrap_or_default().0;
    let after = last.rsplit_once(char::is_numeric).unwrap_or_default().1;
    let decimals = |other: &&str| Some(other.rsplit_once(',')?.1.matches(char::is_numeric).count());
    let has_comma = others.iter().filter_map(decimals).any(|digits| digits < 3);
    // A few negative amounts are refunds. In a bank statement, most are negative.
    let negative = others.iter().filter(|other| other.contains('-')).count();
    let sign = if 2 * negative > others.len() { "-" } else { "" };
    let digits = format!("{amount:.2}").replace('.', if has_comma { "," } else { "." });
    format!("{sign}{before}{digits}{after}")
}
