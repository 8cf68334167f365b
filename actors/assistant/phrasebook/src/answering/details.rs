//! Questions for a value of the last answer: "in which room?"

use jiff::civil::Date;
use troupe_protocol::text::{counted, escape_markdown};
use troupe_words::{analysis, thesaurus};

use super::follow_ups::{FORMS, Recipe};
use crate::asking::{Ask, Memo, Outcome, only};
use crate::english::moment;

pub fn answer(ask: &Ask<'_>) -> Option<Outcome> {
    let Ask { memo, sentence, .. } = ask;
    FORMS.matching(sentence).iter().find_map(|found| {
        let (text, lacking) = match found.recipe {
            Recipe::Field => return field(found.text("field")?, memo).map(Outcome::aside),
            Recipe::Time => (time(memo), "time"),
            Recipe::Weekday => (
                memo.date
                    .map(|date| date.strftime("%-d %B %Y is a %A.").to_string()),
                "date",
            ),
            Recipe::Days => (
                memo.date.and_then(|date| distance(sentence.now.date(), date)),
                "date",
            ),
            Recipe::Correction | Recipe::Other | Recipe::Bare => return None,
        };
        let declined = || {
            Outcome::declined(format!(
                "I see no single {lacking} in my last answer. Ask the question in full."
            ))
        };
        Some(text.map_or_else(declined, Outcome::aside))
    })
}

fn distance(today: Date, date: Date) -> Option<String> {
    let days = today.until(date).ok()?.get_days();
    let date = date.strftime("%-d %B %Y");
    let length = counted(days.unsigned_abs() as usize, "day");
    Some(match days {
        0 => format!("{date} is today."),
        1.. => format!("{date} is in {length}."),
        _ => format!("{date} was {length} ago."),
    })
}

/// The only time of day, or the only two.
fn time(memo: &Memo) -> Option<String> {
    let values = memo.fields.iter().map(|(_, value)| value.as_str());
    let text = values
        .map(str::to_owned)
        .reduce(|one, other| one + "; " + &other)
        .or(memo.quote.clone())?;
    let times: Vec<&str> = moment::clock_times(&text)
        .into_iter()
        .filter_map(|time| text.get(time.span))
        .collect();
    (1..=2)
        .contains(&times.len())
        .then(|| format!("At {}.", escape_markdown(&times.join(" and "))))
}

/// The one column that has all these words, or a quoted name such as "room 4".
fn field(words: &str, memo: &Memo) -> Option<String> {
    let wanted = analysis::terms(words);
    let is_alike = |one: &String, other: &String| {
        one == other || thesaurus::synonyms(one).iter().any(|known| known == other)
    };
    let has_all = |all: &[String], some: &[String]| {
        !some.is_empty() && some.iter().all(|term| all.iter().any(|own| is_alike(term, own)))
    };
    // "Phone" is the column for "phone number", but not for "phone bill".
    let essential = wanted
        .strip_suffix(&["number".to_owned()])
        .filter(|rest| !rest.is_empty())
        .unwrap_or(&wanted);
    let mut named = memo
        .fields
        .iter()
        .filter(|(name, _)| has_all(&analysis::terms(name), essential));
    if let (Some((name, value)), None) = (named.next(), named.next()) {
        return Some(escape_markdown(&format!("{name}: {value}")));
    }
    let quoted: Vec<&str> = memo
        .quote
        .as_ref()?
        .split_whitespace()
        .map(|word| word.trim_matches(|sign: char| !sign.is_alphanumeric()))
        .collect();
    let is_label = |word: &str| word.starts_with(|first: char| first.is_numeric() || first.is_uppercase());
    let named = quoted
        .windows(2)
        .filter(|pair| analysis::terms(pair[0]) == wanted && is_label(pair[1]));
    let name = only(named)?.join(" ");
    Some(format!(
        "{}.",
        escape_markdown(&troupe_tools::results::capitalised(&name))
    ))
}
