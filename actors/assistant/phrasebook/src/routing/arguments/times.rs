//! Days and times of day as the start and the end of something.

use std::ops::Range;

use jiff::civil::{Date, Time};
use jiff::{SignedDuration, ZonedDateTime};

use super::question::{Kind, Mention};
use super::sheet::Sheet;
use super::vocabulary::Role;
use crate::asking::only;
use crate::english::moment::{self, Moment};

const END_OF_DAY: Time = Time::constant(23, 59, 59, 0);

impl Sheet<'_> {
    /// `started` is the start that an earlier message has given: "until 11" is on its day.
    pub fn times(&mut self, started: Option<&ZonedDateTime>) -> Option<()> {
        let question = self.question;
        let mut days = Vec::new();
        let mut clocks = Vec::new();
        for Mention { words, kind } in &question.mentions {
            match kind {
                Kind::Day(day) => days.push((&**day, words.clone())),
                Kind::Clock(time) => clocks.push((*time, words.clone())),
                _ => {}
            }
        }
        if let ([slot], [(_, day)]) = (self.open(&[Role::DateInWords]).as_slice(), days.as_slice()) {
            let clock = clocks
                .first()
                .map(|(_, clock)| clock)
                .filter(|clock| (day.end..day.end + 2).contains(&clock.start));
            let words = day.start..clock.map_or(day.end, |clock| clock.end);
            self.set(*slot, question.text(&words).into(), words);
            return Some(());
        }
        let open = self.open(&[Role::Date, Role::DateTime]).into_iter();
        let (ends, starts): (Vec<usize>, Vec<usize>) = open.partition(|slot| self.slots[*slot].follows("to"));
        let start = only(self.foremost(starts));
        let end = only(self.foremost(ends));
        if self.slots[start.or(end)?].role == Role::Date {
            clocks.clear();
        }
        let is_reply = started.is_some();
        let mut begin = started.cloned();
        match (days.as_slice(), clocks.as_slice()) {
            ([], []) => {
                if is_reply && let Some(hour) = moment::hour_alone(question.sentence.whole()) {
                    return self.set_time(
                        end?,
                        started?.date(),
                        hour.to_24_hours().parse().ok()?,
                        &(0..question.count()),
                    );
                }
            }
            ([], [(time, words)]) => return self.set_time(end?, started?.date(), *time, words),
            ([(day, words)], []) => return self.one_day(start, end, day, words),
            ([(first, first_words), (last, last_words)], []) if first.at <= last.at => {
                let (start, end) = start.zip(end)?;
                let time = |day: &Moment, or| if day.has_time { day.at.time() } else { or };
                self.is_timed(start, first).then_some(())?;
                self.set_time(start, first.first_day(), time(first, Time::MIN), first_words);
                return self.set_time(end, last.last_day(), time(last, END_OF_DAY), last_words);
            }
            ([(day, day_words)], [(time, words), later @ ..]) if day.is_day && later.len() < 2 => {
                let slot = start.or(if is_reply { end } else { None })?;
                let date = day.at.date();
                self.set_time(slot, date, *time, day_words);
                self.taken[words.clone()].fill(true);
                if let [(until, words)] = later {
                    return self.set_time(end.filter(|_| until > time)?, date, *until, words);
                }
                begin = self.at(date, *time);
            }
            _ => return None,
        }
        let (bytes, minutes) = moment::duration(&question.sentence.text, is_reply)?;
        let words =
            Some(question.words_at(&bytes)).filter(|words| !words.is_empty() && self.is_free(words))?;
        let until = begin?.checked_add(SignedDuration::from_mins(minutes)).ok()?;
        self.set_time(end?, until.date(), until.time(), &words)
    }

    /// A day or a period without a time of day.
    fn one_day(
        &mut self,
        start: Option<usize>,
        end: Option<usize>,
        day: &Moment,
        words: &Range<usize>,
    ) -> Option<()> {
        let before = self.question.before(words.start);
        let is_whole = day.period.is_some() || !day.has_time;
        let (from, until) = if is_whole {
            (Time::MIN, END_OF_DAY)
        } else {
            (day.at.time(), day.at.time())
        };
        let is_reply = start.is_none() && words.len() == self.question.count();
        if matches!(before, "until" | "to") || is_reply {
            return self.set_time(
                end.filter(|end| self.is_timed(*end, day))?,
                day.last_day(),
                until,
                words,
            );
        }
        // Whether the day itself counts is open.
        let start =
            start.filter(|start| self.is_timed(*start, day) && !matches!(before, "before" | "after"))?;
        let is_open = matches!(before, "since" | "from") || !is_whole;
        match end.filter(|_| !is_open && (!day.is_day || !self.profile.acts)) {
            Some(end) => {
                self.set_time(start, day.first_day(), from, words);
                self.set_time(end, day.last_day(), until, words)
            }
            None if is_open => self.set_time(start, day.first_day(), from, words),
            None if day.is_day && self.slots[start].role == Role::Date => {
                self.set_time(start, day.at.date(), from, words)
            }
            None => None,
        }
    }

    /// A meeting "tomorrow" does not start at midnight.
    fn is_timed(&self, slot: usize, day: &Moment) -> bool {
        self.slots[slot].role == Role::Date || day.has_time || !self.profile.acts
    }

    fn at(&self, date: Date, time: Time) -> Option<ZonedDateTime> {
        date.to_datetime(time)
            .to_zoned_datetime(self.question.sentence.now.time_zone().clone())
            .ok()
    }

    fn set_time(&mut self, slot: usize, date: Date, time: Time, words: &Range<usize>) -> Option<()> {
        let at = self.at(date, time)?;
        let described = &self.slots[slot].described;
        let text = match self.slots[slot].role {
            Role::Date => date.to_string(),
            _ if described.contains("dd hh:mm:ss") => at.strftime("%F %T").to_string(),
            _ if described.contains("dd hh:mm") => at.strftime("%F %H:%M").to_string(),
            _ => at.timestamp().strftime("%FT%TZ").to_string(),
        };
        self.set(slot, text.into(), words.clone());
        Some(())
    }
}
