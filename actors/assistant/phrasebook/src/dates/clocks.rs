//! Times of day and time zones.

use jiff::ZonedDateTime;
use jiff::civil::Time;
use troupe_protocol::text::escape_markdown;

use super::days::{FORMS, Recipe, describe, length};
use crate::asking::Outcome;
use crate::matcher::Found;

const DAY_MINUTES: i64 = 24 * 60;
/// Changes of a zone's rules that are searched for one of its clocks.
const TRANSITIONS_MAX: usize = 4;

/// The name of the place in a slot, with capitals.
pub fn name(found: &Found<'_, Recipe>, slot: &str) -> Option<String> {
    let words = found
        .text(slot)?
        .split(' ')
        .map(troupe_tools::results::capitalised);
    Some(escape_markdown(&words.collect::<Vec<_>>().join(" ")))
}

/// The time at the place of a question, or else here. Nothing if its region is elsewhere: "Paris, Texas".
pub fn there(found: &Found<'_, Recipe>, now: &ZonedDateTime) -> Option<ZonedDateTime> {
    let Some(zone) = found.value("place") else {
        return Some(now.clone());
    };
    found
        .value("region")
        .is_none_or(|region| region == zone)
        .then(|| now.in_tz(zone).ok())?
}

fn hours_and_minutes(minutes: i64) -> String {
    length(&[(minutes / 60, "hour"), (minutes % 60, "minute")])
}

pub fn hours(found: &Found<'_, Recipe>) -> Option<Outcome> {
    let from = found.value("from")?;
    let to = found.value("to")?;
    let minutes = from
        .parse::<Time>()
        .ok()?
        .duration_until(to.parse().ok()?)
        .as_mins();
    let next_day = if minutes < 0 { " the next day" } else { "" };
    let minutes = minutes.rem_euclid(DAY_MINUTES);
    // Only a multiple of three minutes is an exact decimal of an hour.
    let amount = match minutes % 3 {
        0 => format!("{}.{:02} hours", minutes / 60, minutes % 60 * 5 / 3),
        _ => format!("{minutes} minutes"),
    };
    let text = format!(
        "{} between {from} and {to}{next_day} ({minutes} minutes).",
        hours_and_minutes(minutes)
    );
    Some(Outcome::said(text).noting(|memo| memo.amount = Some(amount)))
}

pub fn difference(found: &Found<'_, Recipe>, there: &ZonedDateTime) -> Option<Outcome> {
    let other = there.in_tz(found.value("other")?).ok()?;
    let minutes = there.offset().duration_since(other.offset()).as_mins();
    let first = name(found, "place")?;
    let second = name(found, "other")?;
    let by = hours_and_minutes(minutes.abs());
    Some(Outcome::said(match minutes {
        0 => format!("{first} and {second} have the same time now."),
        1.. => format!("{first} is {by} ahead of {second} now."),
        _ => format!("{first} is {by} behind {second} now."),
    }))
}

/// The next change of the clocks.
pub fn change(found: &Found<'_, Recipe>, there: &ZonedDateTime) -> Option<Outcome> {
    let zone = there.time_zone();
    let next = zone
        .following(there.timestamp())
        .take(TRANSITIONS_MAX)
        .find_map(|transition| {
            let before = zone.to_offset(
                transition
                    .timestamp()
                    .checked_sub(jiff::SignedDuration::from_secs(1))
                    .ok()?,
            );
            let minutes = transition.offset().duration_since(before).as_mins();
            let way = if minutes > 0 { "forward" } else { "back" };
            let is_meant = minutes != 0 && found.value("way").is_none_or(|wanted| wanted == way);
            is_meant.then(|| {
                (
                    way,
                    hours_and_minutes(minutes.abs()),
                    before.to_datetime(transition.timestamp()).date(),
                )
            })
        });
    let place = name(found, "place").or_else(|| zone.iana_name().map(escape_markdown))?;
    let Some((way, by, date)) = next else {
        return Some(Outcome::said(format!("The clocks in {place} do not change.")));
    };
    let text = format!("The clocks in {place} go {way} by {by} on {}.", describe(date));
    Some(Outcome::said(text).noting(|memo| memo.date = Some(date)))
}

pub fn zone(found: &Found<'_, Recipe>, there: &ZonedDateTime) -> Option<Outcome> {
    let place = name(found, "place")?;
    let zone = found.value("place")?;
    let offset = there.strftime("UTC%:z");
    // Many zones have only digits for a short name.
    let short =
        Some(there.strftime("%Z, ").to_string()).filter(|short| short.starts_with(char::is_alphabetic));
    let short = short.unwrap_or_default();
    Some(Outcome::said(format!(
        "{place} is in the time zone {zone} (now {short}{offset})."
    )))
}

pub fn unknown_zone(found: &Found<'_, Recipe>, now: &ZonedDateTime) -> Option<Outcome> {
    // "The meeting" and "my server" are no places; a file may know their zone.
    let words = found.part("name");
    if words.is_some_and(|words| FORMS.longest("my", &words, 0).is_some() || FORMS.is("it", &words)) {
        return None;
    }
    Some(Outcome::declined(match name(found, "name") {
        Some(name) => format!("I do not know the time zone of {name}. Ask for a large city nearby."),
        None => format!(
            "I need a city to name a time zone. Troupe's clock is set to {}.",
            now.strftime("%:Q")
        ),
    }))
}
