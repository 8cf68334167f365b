//! A table of people and days, such as a duty rota, as rows: `Name`, `Day`, `Entry`, and as `_kind` what the mark stands for.

use std::collections::BTreeSet;

use jiff::ToSpan;
use jiff::civil::Date;
use serde_json::json;
use troupe_protocol::text::escape_markdown;

use super::roles::{self, FORMS, TERMS};
use crate::asking::Ask;
use crate::english::tense;
use crate::matcher::Sentence;
use crate::tables::conditions;
use crate::tables::schema::{Column, Kind, Miss, Table, literal, plain};

/// Most days of a grid, and of the time in a question.
const DAYS_MAX: i16 = 366;
/// The beginning of a document in which a legend is looked for, in characters.
const LEGEND_CHARS_MAX: usize = 20_000;

/// What the names of days are compared by: "fri 8 dec" for "Friday, 08 December".
fn key(day: &str) -> String {
    let words = day.split(|letter: char| !letter.is_alphanumeric());
    let short = |word: &str| match word.trim_end_matches(char::is_alphabetic).parse::<u16>() {
        Ok(number) => number.to_string(),
        Err(_) => word.to_lowercase().chars().take(3).collect(),
    };
    let words: Vec<_> = words
        .filter(|word| !matches!(*word, "" | "on"))
        .map(short)
        .collect();
    words.join(" ")
}

/// The ways to write a date.
fn keys(date: Date) -> Vec<String> {
    let formats = TERMS.terms.get("formats").into_iter().flatten();
    let formats = formats.flat_map(|format| [format.clone(), format!("%a {format}")]);
    formats
        .map(|format| key(&date.strftime(&format).to_string()))
        .collect()
}

/// The condition for the days that some words of a question name.
pub fn days(grid: &Table<'_>, when: &Sentence, question: &Sentence) -> Result<String, Miss> {
    let labels = grid.columns.last().map_or(&[][..], |days| &days.values);
    let labels: Vec<_> = labels.iter().map(|label| (key(label), literal(label))).collect();
    let of_date = |date: Date| {
        let keys = keys(date);
        (labels.iter().filter(move |(key, _)| keys.contains(key))).map(|(_, label)| label.as_str())
    };
    // "Friday" is the nearest one that the grid has, first in the direction of the tense.
    let wanted = key(when.whole());
    let ahead = 1 - 2 * i16::from(tense::looks_back(question.whole()));
    let offsets = (0..7).chain((1..DAYS_MAX).flat_map(|days| [-days, days]));
    let near = offsets.filter_map(|days| when.now.date().checked_add((ahead * days).days()).ok());
    let period = conditions::period(when).ok_or(Miss::Unfit)?;
    let mut near = near.filter(|date| period.first == period.last && keys(*date).contains(&wanted));
    let near = near.find(|date| of_date(*date).next().is_some());
    let [first, last] = near.map_or([period.first, period.last], |date| [date; 2]);
    (((last - first).get_days() < DAYS_MAX.into()).then_some(())).ok_or(Miss::Unfit)?;
    let dates = first.series(1.day()).take_while(|date| *date <= last);
    let found = Vec::from_iter(dates.flat_map(of_date).collect::<BTreeSet<_>>()).join(", ");
    let unknown = || {
        Miss::Unclear(format!(
            "The table has no day for “{}”.",
            escape_markdown(when.whole())
        ))
    };
    ((!found.is_empty()).then(|| format!("Day IN ({found})"))).ok_or_else(unknown)
}

/// The person, the day and the mark of each part of a grid, as SQL.
fn cells(table: &Table<'_>, ask: &Ask<'_>) -> Option<Vec<[String; 3]>> {
    let now = &ask.sentence.now;
    let role = |role| {
        Vec::from_iter(
            roles::columns(role, table, now)
                .iter()
                .map(|at| &table.columns[*at]),
        )
    };
    let person = role("text_person").first().copied();
    let shifts = role("text_shift");
    let columns = || table.visible().map(|(_, column)| column);
    let days: Vec<_> = columns()
        .filter(|column| roles::is("a_day", &column.name, now))
        .collect();
    if days.len() > 1 {
        let of_day = |day: &Column| Some([person?.sql(), literal(&day.name), roles::cell(day)]);
        return days.into_iter().map(of_day).collect();
    }
    let dated = columns().find(|column| column.kind == Kind::Date);
    let day = dated.or(role("any_day").first().copied())?;
    if shifts.len() < 2 {
        let others = role("any_remark");
        let people = columns().filter(|one| others.iter().chain([&day]).all(|other| other.name != one.name));
        let of_person = |person: &Column| [literal(&person.name), day.sql(), roles::cell(person)];
        let has_names = person.is_some_and(|person| person.name != day.name);
        return (!has_names).then(|| people.map(of_person).collect());
    }
    // A column for each shift, with names in the cells
    let names = |cell: &String| Vec::from_iter(cell.split([',', '/', '&']).map(|name| literal(name.trim())));
    let of_person = |name: String| {
        let case = |shift: &&Column| {
            let cells = shift.values.iter().filter(|cell| names(cell).contains(&name));
            let cells = Vec::from_iter(cells.map(|cell| literal(cell))).join(", ");
            format!("WHEN {} IN ({cells}) THEN {} ", shift.sql(), literal(&shift.name))
        };
        let mark = format!("CASE {}ELSE '' END", shifts.iter().map(case).collect::<String>());
        [name, day.sql(), mark]
    };
    let people: BTreeSet<_> = shifts
        .iter()
        .flat_map(|shift| &shift.values)
        .flat_map(names)
        .collect();
    let is_whole = shifts.iter().all(|shift| shift.values.len() >= shift.distinct);
    is_whole.then(|| people.into_iter().map(of_person).collect())
}

async fn distinct(table: &Table<'_>, column: &str, from: &str) -> Result<Vec<String>, Miss> {
    let sql = format!("SELECT DISTINCT {column} FROM {from} WHERE code <> ''");
    let rows = table.source.select(&sql).await?;
    let values = rows.rows.iter().flatten().map(plain);
    (!rows.is_cut).then(|| values.collect()).ok_or(Miss::Unfit)
}

/// The text of the document, which may have a legend such as "E = early, N = night".
async fn legend(ask: &Ask<'_>, table: &Table<'_>) -> Result<String, Miss> {
    let Some(tool) = ask.tools.built_in("read_document") else {
        return Ok(String::new());
    };
    if table.document.is_empty() {
        return Ok(String::new());
    }
    let document = (&["document"][..], json!(table.document));
    let arguments = [document, (&["length"][..], json!(LEGEND_CHARS_MAX))];
    Ok(ask
        .tools
        .read(&tool, &arguments)
        .await?
        .text()
        .replace(['\\', '*'], ""))
}

/// What a legend says about a code. In the title of a CSV file, its entries have lost their commas.
fn explained<'l>(legend: &'l str, code: &str) -> Option<&'l str> {
    let is_end = |letter: char| ",;()|\n".contains(letter);
    let mut entries = legend.match_indices('=').map(|(at, _)| legend.split_at(at));
    let is_gap = |letter: char| letter == ' ' || is_end(letter);
    let (_, rest) = entries.find(|(left, _)| left.trim_end().rsplit(is_gap).next() == Some(code))?;
    let rest = rest[1..].split(is_end).next()?;
    match rest.split_once('=') {
        Some((meaning, _)) => Some(meaning.trim().rsplit_once(' ')?.0),
        None => Some(rest.trim()),
    }
}

/// The rows of a grid whose marks this list explains.
pub async fn rows<'a>(list: &str, ask: &Ask<'_>, table: &Table<'a>) -> Result<Table<'a>, Miss> {
    let cells = cells(table, ask).filter(|cells| (2..=DAYS_MAX as usize).contains(&cells.len()));
    let cells = cells.ok_or(Miss::Unfit)?.into_iter();
    let from = &table.from;
    let cells =
        cells.map(|[name, day, mark]| format!("SELECT {name} Name, {day} Day, {mark} code FROM {from}"));
    let cells = Vec::from_iter(cells).join(" UNION ALL ");
    let cells = format!("(SELECT * FROM ({cells}) WHERE Name NOT IN ('', '-', '–') AND Name NOT LIKE '%=%')");
    let codes = distinct(table, "code", &cells).await?;
    let legend = legend(ask, table).await?;
    let mut marks = String::new();
    let mut kinds = String::new();
    let mut known = Vec::new();
    for code in &codes {
        let entry = explained(&legend, code);
        let meaning = entry.unwrap_or(code);
        let words = Sentence::exact(meaning, &ask.sentence.now);
        let kind = (0..words.words.len()).find_map(|at| Some(FORMS.entry(list, &words, at)?.0));
        // Hours such as "9–17", and whatever else the legend of a rota explains
        let is_work = entry.is_some() || (code.contains(['-', '–']) && code.starts_with(char::is_numeric));
        let kind = kind
            .or((list == "rota" && is_work).then_some("work"))
            .ok_or(Miss::Unfit)?;
        let mark = if meaning.chars().count() > 2 {
            meaning
        } else {
            kind
        };
        marks += &format!("WHEN {} THEN {} ", literal(code), literal(mark));
        kinds += &format!("WHEN {} THEN '{kind}' ", literal(code));
        known.push(kind);
    }
    // Beside a mark for absence, an empty cell says nothing.
    let blank = match list {
        "rota" if !known.is_empty() => "off",
        _ if !known.contains(&"present") => return Err(Miss::Unfit),
        _ if known.contains(&"absent") => "blank",
        _ => "absent",
    };
    let mut grid = table.clone();
    grid.from = format!(
        "(WITH cells AS {cells} SELECT Name, CASE code {marks}ELSE '{blank}' END Entry, Day, \
         CASE code {kinds}ELSE '{blank}' END _kind FROM cells WHERE Day IN (SELECT Day FROM cells WHERE code <> ''))"
    );
    grid.columns = ["Name", "Entry", "Day"]
        .map(|name| Column::new(name, Kind::Text))
        .into();
    grid.totals.clear();
    grid.survey(&ask.sentence).await?;
    grid.columns[2].values = distinct(table, "Day", &cells).await?;
    Ok(grid)
}
