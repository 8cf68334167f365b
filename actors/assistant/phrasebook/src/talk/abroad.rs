//! The time, the date and sums in German, French, Spanish and Italian.

use troupe_protocol::text::escape_markdown;
use troupe_words::places;

use super::languages::{Asks, FORMS, KNOWN, Language};
use crate::asking::{Ask, Outcome};
use crate::matcher::Sentence;
use crate::sums;

/// `typed` has the words of `plain` with their accents.
pub async fn answer(ask: &Ask<'_>, plain: &Sentence, typed: &Sentence) -> Option<Outcome> {
    let found = FORMS.matching(plain).into_iter().next()?;
    let code = found.value("language")?;
    let language = KNOWN.languages.iter().find(|language| language.code == code)?;
    let now = &plain.now;
    match found.recipe.asks {
        Asks::Sum => sums::answer(&ask.with(&in_english(&found.part("sum")?, language))).await,
        Asks::Time => {
            let (place, there) = match found.words("place").map(|words| typed.written(words)) {
                Some(place) => (place.to_owned(), now.in_tz(&places::zone_of(place)?).ok()?),
                None => (now.strftime("%:Q").to_string(), now.clone()),
            };
            let text = language
                .time
                .replace("{time}", &there.strftime("%H:%M").to_string());
            Some(Outcome::said(text.replace("{place}", &escape_markdown(&place))))
        }
        Asks::Date => {
            let nth = |names: &str, number: i8| {
                Some(names.split(' ').nth(usize::try_from(number).ok()?)?.to_owned())
            };
            let text = found.filled(&language.date, |name| match name {
                "weekday" => nth(&language.weekdays, now.weekday().to_monday_zero_offset()),
                "month" => nth(&language.months, now.month() - 1),
                "day" => Some(now.day().to_string()),
                _ => Some(now.year().to_string()),
            })?;
            Some(Outcome::said(text).noting(|memo| memo.date = Some(now.date())))
        }
    }
}

fn in_english(sum: &Sentence, language: &Language) -> String {
    let signs = format!("{}_signs", language.code);
    let mut words = vec!["what is".to_owned()];
    let mut at = 0;
    while let Some(word) = sum.words.get(at) {
        let sign = FORMS.entry(&signs, sum, at);
        words.push(sign.map_or_else(|| with_decimal_point(&word.lower), |(sign, _)| sign.to_owned()));
        at = sign.map_or(at + 1, |(_, end)| end);
    }
    words.join(" ")
}

/// These languages write 1200.5 as "1.200,5".
fn with_decimal_point(word: &str) -> String {
    let are_thousands = word
        .split('.')
        .skip(1)
        .all(|group| group.chars().take_while(char::is_ascii_digit).count() == 3);
    if are_thousands && !word.starts_with("0.") {
        word.replace('.', "").replace(',', ".")
    } else {
        word.to_owned()
    }
}
