//! Times in words: "It is 08:14 in Tokyo (Tuesday, 22 December)."

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use serde_json::Value;

use troupe_tools::results::capitalised;
use troupe_words::places as place;

/// A result that tells a time, or what a time is in another zone; nothing if it is about something else. The question gives the
/// names of places: people ask for San Francisco, and the tool speaks of Los Angeles.
pub fn describe(value: &Value, question: &str) -> Option<String> {
    if let (Some(source), Some(target)) = (value.get("source"), value.get("target")) {
        return converted(&Time::of(source, question)?, &Time::of(target, question)?);
    }
    let time = Time::of(value, question)?;
    let zone = if question.to_lowercase().contains("zone") {
        value["timezone"].as_str()
    } else {
        None
    };
    let zone = zone
        .map(|zone| format!(" The time zone is {zone}."))
        .unwrap_or_default();
    Some(format!(
        "It is {}{} ({}).{zone}",
        time.at.strftime("%H:%M"),
        time.place,
        time.at.strftime("%A, %-d %B")
    ))
}

fn converted(source: &Time, target: &Time) -> Option<String> {
    let days = (target.at.date() - source.at.date()).get_days();
    let day = match days {
        0 => "",
        1 => " the next day",
        -1 => " the day before",
        _ => return None,
    };
    Some(format!(
        "{}{} is {}{}{day}.",
        source.at.strftime("%H:%M"),
        source.place,
        target.at.strftime("%H:%M"),
        target.place,
    ))
}

/// With a capital at the beginning of each word.
fn title_case(name: &str) -> String {
    name.split(' ').map(capitalised).collect::<Vec<_>>().join(" ")
}

struct Time {
    at: DateTime,
    /// As it follows the time: " in Tokyo", " UTC".
    place: String,
}

impl Time {
    /// An object with a time zone, a time, and little else.
    fn of(value: &Value, question: &str) -> Option<Self> {
        const KNOWN: [&str; 5] = ["timezone", "datetime", "day_of_week", "is_dst", "utc_offset"];
        let object = value.as_object()?;
        if !object.keys().all(|key| KNOWN.contains(&key.as_str())) {
            return None;
        }
        let zone = object.get("timezone")?.as_str()?;
        let written = object.get("datetime")?.as_str()?;
        let at = local(written, zone)?;
        let places = place::places(question);
        let asked = places
            .iter()
            .find(|place| place.zone == zone && !place.name.contains('/'));
        let place = match (asked, zone) {
            (_, "UTC" | "Etc/UTC" | "GMT") => "UTC".to_owned(),
            (Some(place), _) => title_case(&place.name),
            (None, zone) => zone.rsplit('/').next().unwrap_or(zone).replace('_', " "),
        };
        let is_zone = place.len() <= 4 && place.chars().all(char::is_uppercase);
        Some(Self {
            at,
            place: if is_zone {
                format!(" {place}")
            } else {
                format!(" in {place}")
            },
        })
    }
}

/// The time on the clocks of a zone. Some servers give it with the offset there, some in UTC, some without any.
fn local(written: &str, zone: &str) -> Option<DateTime> {
    match (written.parse::<Timestamp>(), TimeZone::get(zone)) {
        (Ok(moment), Ok(zone)) => Some(moment.to_zoned_datetime(zone).datetime()),
        _ => written.get(..19)?.parse().ok(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn times_are_told_with_the_place_that_was_asked_for() {
        let time = |zone: &str, at: &str| json!({"timezone": zone, "datetime": at, "is_dst": false});
        let pacific = time("America/Los_Angeles", "2026-12-21T15:14:20-08:00");
        let answered = |question| describe(&pacific, question);
        let monday = "(Monday, 21 December).";
        assert_eq!(
            answered("time in san francisco?"),
            Some(format!("It is 15:14 in San Francisco {monday}"))
        );
        assert_eq!(
            answered("and there?"),
            Some(format!("It is 15:14 in Los Angeles {monday}"))
        );
        let summer = time("America/New_York", "2026-07-01T12:00:00Z");
        assert_eq!(
            describe(&summer, "time in New York").as_deref(),
            Some("It is 08:00 in New York (Wednesday, 1 July).")
        );
        let converted = json!({
            "source": time("Europe/Berlin", "2026-12-22T23:00:00+01:00"),
            "target": time("Asia/Tokyo", "2026-12-23T07:00:00+09:00"),
            "time_difference": "+8.0h",
        });
        assert_eq!(
            describe(&converted, "11 pm Berlin in Tokyo").as_deref(),
            Some("23:00 in Berlin is 07:00 in Tokyo the next day.")
        );
        assert_eq!(
            describe(&json!({"datetime": "2026-12-21T15:14:20", "price": 3}), ""),
            None
        );
    }
}
