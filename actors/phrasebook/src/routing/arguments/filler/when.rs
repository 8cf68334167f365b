//! Zones, days and moments.

use std::ops::Range;

use jiff::civil::Date;
use jiff::{Timestamp, ToSpan, Zoned};
use serde_json::json;

use super::{ExtractedValue, Filler};
use crate::english::moment::{self, ClockTime, Moment};
use crate::english::request::{self, Wish};
use crate::routing::arguments::entities::overlaps;
use crate::routing::arguments::role::{self, Role};
use crate::routing::arguments::text;
use crate::routing::planner::source::ValueSource;
use troupe_assistant::tools::schema::Parameter;
use troupe_assistant::words::analysis;
use troupe_assistant::words::places::NamedPlace;

/// Most characters between a time of day and the place where it is that time: "8 am *in* New York".
const BESIDE_CHARS_MAX: usize = 12;
/// After these words a range has no end yet.
const OPEN_ENDED: [&str; 5] = ["from", "since", "after", "starting", "beginning"];

/// Which end of a range a parameter takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum End {
    First,
    Last,
}

impl End {
    fn of(parameter: &Parameter<'_>) -> Option<Self> {
        let name = analysis::spaced(parameter.name).to_lowercase();
        let has = |words: &[&str]| words.iter().any(|word| text::has_word(&name, word));
        if has(&["start", "begin", "from", "since", "after", "min", "first"]) {
            Some(Self::First)
        } else if has(&["end", "until", "till", "to", "before", "max", "last", "finish"]) {
            Some(Self::Last)
        } else {
            None
        }
    }
}

impl Filler<'_> {
    /// Two zones are told apart by name: a source takes the place after "from" or that of the time, a target the one after "to"
    /// or the other.
    pub(super) fn time_zone(&self, parameter: &Parameter<'_>) -> Option<ExtractedValue> {
        // "Lunch with the Tokyo office on Friday" says nothing about the clock.
        if !parameter.required && !self.entities.moments.is_empty() {
            return None;
        }
        let places = self.entities.places.iter();
        let free: Vec<&NamedPlace> = places.filter(|place| self.is_free(&place.span)).collect();
        let name = parameter.name.to_lowercase();
        let has_word = |words: &[&str]| words.iter().any(|word| text::has_word(&name, word));
        let word_before = |place: &NamedPlace| text::word_before(self.entities.text, place.span.start);
        let after = |words: &[&str]| {
            let mut free = free.iter().copied();
            free.find(|place| words.contains(&word_before(place).as_str()))
        };
        let of_time = self.place_of_time();
        // After a conversion, "and for Madrid?" asks for the same moment in another place.
        let context = self.request.context;
        let is_other_target = context.follows_up
            && context.earlier.contains_key(parameter.name)
            && self.entities.clock_times.is_empty()
            && free.len() == 1
            && after(&["from"]).is_none();
        let place = if has_word(&["target", "to", "dest", "destination", "output"]) {
            // With one place left and a source still open, something must say that it is the target.
            after(&["to", "into"]).or_else(|| {
                let mut others = free.iter().copied().filter(|place| Some(*place) != of_time);
                others.next_back().filter(|_| {
                    free.len() > 1 || !self.used.is_empty() || of_time.is_some() || is_other_target
                })
            })
        } else if has_word(&["source", "from", "origin", "input"]) {
            let is_target = |place: &&NamedPlace| ["to", "into"].contains(&word_before(place).as_str());
            // The only place may just as well be the target: "8 am here, what time is it in Tokyo?"
            let is_ambiguous = is_other_target || (free.len() == 1 && self.entities.clock_times.len() == 1);
            let first = || {
                free.iter()
                    .copied()
                    .find(|place| !is_target(place) && !is_ambiguous)
            };
            after(&["from"])
                .or(of_time.filter(|place| !is_target(place)))
                .or_else(first)
        } else {
            free.first().copied()
        };
        let place = place?;
        Some(ExtractedValue {
            value: json!(place.zone),
            spans: vec![place.span.clone()],
            source: ValueSource::TimeZone {
                place: place.name.clone(),
                zone: place.zone.clone(),
            },
        })
    }

    /// The place beside the time of day: "in Tokyo when it's 8 am in *New York*".
    fn place_of_time(&self) -> Option<&NamedPlace> {
        let [time] = self.entities.clock_times.as_slice() else {
            return None;
        };
        let distance = |place: &&NamedPlace| {
            if place.span.start >= time.span.end {
                place.span.start - time.span.end
            } else {
                // What stands before the time belongs to it less: "Tokyo, 8 am".
                (time.span.start.saturating_sub(place.span.end)) * 2
            }
        };
        let places = self.entities.places.iter();
        places
            .min_by_key(distance)
            .filter(|place| distance(place) <= BESIDE_CHARS_MAX)
    }

    /// A day or a moment. Where the tool takes both ends of a range, one day or one period gives both.
    pub(super) fn moment(
        &self,
        role: Role,
        parameter: &Parameter<'_>,
        all: &[Parameter<'_>],
    ) -> Option<ExtractedValue> {
        let end = End::of(parameter);
        let is_date =
            |p: &Parameter<'_>| matches!(role::of(p, self.request.tool), Role::Date | Role::DateTime);
        let is_range = end.is_some()
            && all
                .iter()
                .any(|other| End::of(other).is_some_and(|other| Some(other) != end) && is_date(other));
        match end.filter(|_| is_range) {
            None => self.single_moment(role),
            Some(end) if self.entities.moments.is_empty() => self.same_day(role, end, all),
            Some(end) => self.end_of_range(role, end, parameter),
        }
    }

    /// A day, with the time if there is one, as the person says it: "next Monday at 10".
    pub(super) fn date_in_words(&self) -> Option<ExtractedValue> {
        let text = self.entities.text;
        let is_meant = |span: &Range<usize>| self.is_free(span) && self.ends_dictation(span);
        let mut moments = self.entities.moments.iter().map(|moment| &moment.span);
        let mut times = self.entities.clock_times.iter().map(|time| &time.span);
        let day = moments.find(|span| is_meant(span));
        let time = times.find(|span| is_meant(span));
        let said = |span: &Range<usize>| {
            let said = &text[span.clone()];
            let is_led_to = said.get(..3).is_some_and(|word| word.eq_ignore_ascii_case("on "));
            said[if is_led_to { 3 } else { 0 }..].to_owned()
        };
        let value = match (day.map(said), time.map(said)) {
            (Some(day), Some(time)) => format!("{day} at {time}"),
            (day, time) => day.or(time)?,
        };
        Some(ExtractedValue {
            value: json!(value),
            spans: day.into_iter().chain(time).cloned().collect(),
            source: ValueSource::Date {
                text: value.clone(),
                value,
            },
        })
    }

    /// Whether a date is no part of a dictated text, or stands at its end: "call Ann *on Friday* at 10".
    fn ends_dictation(&self, span: &Range<usize>) -> bool {
        const LITTLE: [&str; 4] = ["at", "by", "in", "on"];
        let dictated = self.dictated.as_ref();
        let Some(dictated) = dictated.filter(|dictated| overlaps(&dictated.span, span)) else {
            return true;
        };
        let text = self.entities.text;
        let moments = self.entities.moments.iter().map(|moment| &moment.span);
        let times = self.entities.clock_times.iter().map(|time| &time.span);
        let dates: Vec<&Range<usize>> = moments.chain(times).collect();
        let words = text::spans(text).into_iter();
        let mut later = words.filter(|word| word.start >= span.end && word.end <= dictated.span.end);
        later.all(|word| {
            let is_date = dates.iter().any(|date| overlaps(date, &word));
            is_date || LITTLE.contains(&text::clean(&text[word]).as_str())
        })
    }

    /// The other end of a range that is known already, for replies such as "11" or "an hour".
    fn same_day(&self, role: Role, end: End, all: &[Parameter<'_>]) -> Option<ExtractedValue> {
        let text = self.entities.text;
        if request::is_request(text) {
            return None;
        }
        let earlier = &self.request.context.earlier;
        let other = all
            .iter()
            .filter(|other| End::of(other).is_some_and(|other| other != end))
            .find_map(|other| earlier.get(other.name)?.as_str()?.parse::<Timestamp>().ok())?;
        let other = other.to_zoned(self.request.now.time_zone().clone());
        let times = &self.entities.clock_times;
        let time = times.first().cloned().or_else(|| moment::hour_alone(text));
        let (at, span) = match (time, moment::duration(text, true)) {
            (_, Some((span, minutes))) if end == End::Last => (later(&other, minutes)?, span),
            (Some(time), _) => (at_time(&other, &time)?, time.span),
            _ => return None,
        };
        let value = self.written(role, &at);
        Some(ExtractedValue {
            value: json!(value),
            source: ValueSource::Date {
                text: text[span.clone()].to_owned(),
                value,
            },
            spans: vec![span],
        })
    }

    fn single_moment(&self, role: Role) -> Option<ExtractedValue> {
        let mut moments = self.entities.moments.iter();
        let moment = moments.find(|moment| moment.is_day && self.is_free(&moment.span));
        if role == Role::Date || moment.is_some_and(|moment| moment.has_time) {
            return Some(self.extracted(role, moment?, moment?.at.clone(), None));
        }
        // "tomorrow at 9:15"
        let mut times = self.entities.clock_times.iter();
        let time = times.find(|time| self.is_free(&time.span));
        match (moment, time) {
            (Some(moment), Some(time)) => {
                let at = at_time(&moment.at, time)?;
                Some(self.extracted(role, moment, at, Some(time)))
            }
            (Some(moment), None) => Some(self.extracted(role, moment, moment.at.clone(), None)),
            (None, _) => None,
        }
    }

    fn end_of_range(&self, role: Role, end: End, parameter: &Parameter<'_>) -> Option<ExtractedValue> {
        let moments = &self.entities.moments;
        let looks = request::wish(self.entities.text) == Wish::Look;
        let word_before = |moment: &Moment| text::word_before(self.entities.text, moment.span.start);
        let is_last_only = |moment: &Moment| {
            matches!(word_before(moment).as_str(), "until" | "till" | "before" | "by") && moments.len() == 1
        };
        let (moment, day) = match (end, moments.as_slice()) {
            (End::First, [first, ..]) if !is_last_only(first) => (first, first.first_day()),
            (End::Last, [_, second, ..]) => (second, second.last_day()),
            (End::Last, [only]) if is_last_only(only) => (only, only.last_day()),
            // One day is both, if the tool needs both, or lists what there is on that day.
            (End::Last, [only])
                if (parameter.required || !only.is_day || looks)
                    && !OPEN_ENDED.contains(&word_before(only).as_str()) =>
            {
                (only, only.last_day())
            }
            _ => return None,
        };
        if role == Role::Date {
            let at = at_midnight(day, &moment.at)?;
            return Some(self.extracted(role, moment, at, None));
        }
        if moment.has_time {
            return Some(self.extracted(role, moment, moment.at.clone(), None));
        }
        let at = at_midnight(day, &moment.at)?;
        let times = &self.entities.clock_times;
        let time = match (end, times.as_slice()) {
            (End::First, [first, ..]) => Some(first),
            (End::Last, [_, second, ..]) => Some(second),
            // It begins then, and only a duration says when it ends.
            (End::Last, [first]) => {
                let (span, minutes) = moment::duration(self.entities.text, false)?;
                let at = later(&at_time(&at, first)?, minutes)?;
                let found = self.extracted(role, moment, at, None);
                let spans = found.spans.into_iter().chain([span]).collect();
                return Some(ExtractedValue { spans, ..found });
            }
            (_, []) => None,
        };
        let at = match (end, time) {
            (_, Some(time)) => at_time(&at, time)?,
            (End::First, None) => at,
            (End::Last, None) => last_second(&at)?,
        };
        Some(self.extracted(role, moment, at, time))
    }

    /// A moment as tools take it.
    fn written(&self, role: Role, at: &Zoned) -> String {
        match role {
            Role::Date => at.date().to_string(),
            _ => at.timestamp().to_string(),
        }
    }

    fn extracted(&self, role: Role, moment: &Moment, at: Zoned, time: Option<&ClockTime>) -> ExtractedValue {
        let value = self.written(role, &at);
        let time = time.map(|time| time.span.clone());
        ExtractedValue {
            value: json!(value),
            spans: [moment.span.clone()].into_iter().chain(time).collect(),
            source: ValueSource::Date {
                text: self.entities.text[moment.span.clone()].to_owned(),
                value,
            },
        }
    }
}

fn later(at: &Zoned, minutes: i64) -> Option<Zoned> {
    at.checked_add(minutes.minutes()).ok()
}

fn at_midnight(date: Date, beside: &Zoned) -> Option<Zoned> {
    date.to_zoned(beside.time_zone().clone()).ok()
}

fn at_time(day: &Zoned, time: &ClockTime) -> Option<Zoned> {
    let at = day.date().at(time.hour as i8, time.minute as i8, 0, 0);
    at.to_zoned(day.time_zone().clone()).ok()
}

fn last_second(day: &Zoned) -> Option<Zoned> {
    let at = day.date().at(23, 59, 59, 0);
    at.to_zoned(day.time_zone().clone()).ok()
}
