//! The appointments of a day: "is Rex coming today?", "who's coming in tomorrow morning?", "is Dr Berg free on Friday at 11?" The answer lists what the
//! table has, because the table rarely says how long an appointment lasts. Pure.

use std::ops::Range;
use std::sync::LazyLock;

use jiff::Zoned;
use jiff::civil::Date;
use regex::Regex;
use troupe_protocol::text::counted;

use super::Asked;
use super::words::{listed, plain, plain_words};
use crate::conversation::answer::offers::capitalised;
use crate::conversation::topics::question::Question;
use crate::conversation::topics::whole_tables::{WholeTable, minute_of_day, nearest_rows};
use crate::nouns;
use crate::router::index::analysis;
use crate::router::planner::rules::entities::overlaps;
use crate::router::planner::rules::moment;
use crate::router::wording::phrases;
use troupe_models::pattern::constant;

/// "is Rex coming *today*", "is Dr Berg free *on Friday at 11*", "who's coming in *tomorrow morning*"
static ASKED: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?ix)^(?:
            (?:are|is)\ (.+?)\ (?:available|booked|busy|coming|due|expected|free)
            | who(?:['’]?s|\ is)(?:\ all)?\ (?:booked|coming|due|expected)
            | who\ comes
        )(?:\ in)?\ (.+)$",
    )
});
/// Tables with a row for each appointment, in the singular.
const VISITS: &[&str] = &[
    "appointment",
    "booking",
    "consultation",
    "lesson",
    "reservation",
    "session",
    "visit",
];
/// Words in the names of columns with other dates than that of the appointment.
const OTHER_DATES: &[&str] = &[
    "added",
    "birthday",
    "booked",
    "born",
    "cancelled",
    "changed",
    "created",
    "ordered",
    "paid",
    "updated",
];
const TITLES: &[&str] = &["doctor", "dr", "miss", "mr", "mrs", "ms"];
/// Parts of a day, with their hours.
const PARTS: &[(&str, Range<u16>)] = &[
    ("morning", 0..12),
    ("afternoon", 12..18),
    ("evening", 17..24),
    ("tonight", 17..24),
];
/// Words beside a day and a time.
const LITTLE: &[&str] = &["at", "in", "o'clock", "on", "the", "this"];

/// The time that a question asks for.
#[derive(Debug, PartialEq)]
struct Asking {
    day: Date,
    /// A part of the day with its hours.
    part: Option<&'static (&'static str, Range<u16>)>,
    /// The minutes from midnight to a time of day.
    minute: Option<u16>,
}

impl Asking {
    /// Nothing if the words say anything else.
    fn read(said: &str, now: &Zoned) -> Option<Self> {
        let moments = moment::moments(said, now);
        let days: Vec<Range<usize>> = moments.iter().map(|day| day.span.clone()).collect();
        let times = moment::with_bare_hours(said, moment::clock_times(said), &days);
        let words = phrases::words(said);
        let part = PARTS
            .iter()
            .find(|(name, _)| words.iter().any(|word| word.text == *name));
        let day = match moments.as_slice() {
            [] if part.is_some() => now.date(),
            [only] if only.is_day && !only.has_time && only.period.is_none() => only.at.date(),
            _ => return None,
        };
        let minute = match times.as_slice() {
            [] => None,
            [only] => minute_of_day(&only.to_24_hours()),
            _ => return None,
        };
        let is_known = |word: &phrases::Word| {
            let mut spans = days.iter().chain(times.iter().map(|time| &time.span));
            spans.any(|span| overlaps(span, &word.span))
                || LITTLE.contains(&word.text.as_str())
                || part.is_some_and(|(name, _)| word.text == *name)
        };
        words.iter().all(is_known).then_some(Self { day, part, minute })
    }

    /// Whether an appointment at this time of day is in the part that is meant.
    fn has(&self, minute: Option<u16>) -> bool {
        let hours = self.part.map(|(_, hours)| hours);
        hours.is_none_or(|hours| minute.is_some_and(|minute| hours.contains(&(minute / 60))))
    }

    /// "Thursday, 24 December 2026, in the morning"
    fn in_words(&self) -> String {
        let day = self.day.strftime("%A, %-d %B %Y");
        match self.part {
            Some((name, _)) if *name != "tonight" => format!("{day}, in the {name}"),
            _ => day.to_string(),
        }
    }
}

pub fn is_asked(question: &Question<'_>) -> bool {
    ASKED.is_match(question.text)
}

/// The appointments of a day, or those of a person or an animal; nothing if the table has others.
pub fn told(asked: &Asked<'_>) -> Option<String> {
    let whole = asked.whole;
    let found = ASKED.captures(asked.question.text)?;
    let noun = noun(&whole.table.name)?;
    let asking = Asking::read(found.get(2)?.as_str(), asked.now)?;
    let date = date_column(whole)?;
    let who = found.get(1).map(|who| who.as_str());
    let needed = who.map_or_else(Vec::new, names);
    // "Are we free tomorrow?"
    if who.is_some() && needed.is_empty() {
        return None;
    }
    let with_parents = whole.with_parents(asked.all);
    let is_theirs = |row: &usize| {
        let said = plain_words(&with_parents[*row].join(" "));
        needed.iter().all(|name| said.contains(name))
    };
    let theirs: Vec<usize> = (0..whole.cells.len()).filter(is_theirs).collect();
    let time = whole.time_column();
    let minute = |row: usize| minute_of_day(&whole.cells[row][time?]);
    if theirs.is_empty() || (time.is_none() && (asking.part.is_some() || asking.minute.is_some())) {
        return None;
    }
    let is_then = |row: &usize| {
        nearest_rows::day(&whole.cells[*row][date]) == Some(asking.day) && asking.has(minute(*row))
    };
    let mut rows: Vec<usize> = theirs.into_iter().filter(is_then).collect();
    rows.sort_by_key(|row| minute(*row));
    let (count, day) = (counted(rows.len(), noun), asking.in_words());
    let text = match who.map(capitalised) {
        None if rows.is_empty() => return None,
        None => format!("{count} on {day}"),
        Some(who) if rows.is_empty() => return Some(format!("{who} has no {noun} on {day}.")),
        Some(who) => format!("{who} has {count} on {day}"),
    };
    let at = asking.minute.map_or_else(String::new, |at| {
        let is_taken = rows.iter().any(|row| minute(*row) == Some(at));
        let found = if is_taken { "one" } else { "but none" };
        format!(", {found} at {:02}:{:02}", at / 60, at % 60)
    });
    Some(format!("{text}{at}:\n\n{}", listed(whole, &rows)))
}

/// What a row of the table is called; nothing if the rows are no appointments.
fn noun(table: &str) -> Option<&'static str> {
    let name = analysis::spaced(table).to_lowercase();
    let last = nouns::singular(name.rsplit(' ').next()?);
    VISITS.iter().copied().find(|noun| *noun == last)
}

/// The only column with the days of appointments: a stay has a first and a last day.
fn date_column(whole: &WholeTable) -> Option<usize> {
    let has_days = |place: &usize| {
        let mut cells = whole.cells.iter().map(|cells| cells[*place].as_str());
        cells.any(|cell| nearest_rows::day(cell).is_some())
    };
    let columns = &whole.table.columns;
    let mut dates =
        (0..columns.len()).filter(|place| !columns[*place].has_word(OTHER_DATES) && has_days(place));
    let date = dates.next()?;
    dates.next().is_none().then_some(date)
}

/// The words of a name, without titles.
fn names(who: &str) -> Vec<String> {
    let words = Question::read(who).words;
    let words = words.iter().map(|word| plain(&word.text));
    words.filter(|word| !TITLES.contains(&word.as_str())).collect()
}
