//! Messages that need no tool: small talk, sums, today's date, and questions in a language that nothing here understands. Pure,
//! but for the examples, which are tried on the tools that are online.
//!
//! # Layout
//! - [`small_talk`]: greetings, thanks, "what can you do?"
//! - `sums`, `worded_sums`, `word_problems`, `amounts`, `price_changes`, `units`, `rates`, `unit_rates`, `bill`, `travel`,
//!   `chance`: what the node computes itself
//! - `calendar`, `dates`, `named_days`, `passed`, `intervals`, `times`, `zones`, `towns`, `clock_changes`: the calendar,
//!   lengths of time and time differences
//! - `language`: languages other than English; `phrasebook`: the simplest questions in four of them; `courtesies`: greetings, thanks and
//!   goodbyes in seven
//! - `introduction`: what the tools that are online can do, with examples that work
//! - `follow_ups`: questions that may come next

mod amounts;
mod bill;
mod calendar;
mod chance;
mod clock_changes;
mod courtesies;
mod dates;
mod follow_ups;
mod intervals;
mod introduction;
mod language;
mod named_days;
mod passed;
mod phrasebook;
mod price_changes;
mod rates;
pub mod small_talk;
mod sums;
mod times;
mod towns;
mod travel;
mod unit_rates;
mod units;
mod word_problems;
mod worded_sums;
mod zones;

use std::ops::Range;
use std::sync::LazyLock;

use jiff::Zoned;
use jiff::civil::Date;
use regex::Regex;
use troupe_protocol::access::Role;
use troupe_protocol::document::FoundPassage;
use troupe_protocol::text::escape_markdown;

use crate::conversation::parts::Surroundings;
use crate::documents::cited;
use crate::router::wording::{holidays, request};
use crate::thesaurus;
pub(super) use courtesies::answer as courtesy;
use language::Language;
pub(super) use phrasebook::{in_english, time as time_in_words};
use small_talk::SmallTalk;
use troupe_models::pattern::constant;
pub(super) use units::{asks_for_unit, in_unit_of, money_request};

/// "say that again"
static REPETITION: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:come again|repeat(?: (?:it|that|the answer|your answer))?|say (?:it|that) again|show(?: me)? (?:it|that) again|what (?:did you (?:just )?say|was (?:it|that) again))$",
    )
});

/// The answer to a message that needs no tool; nothing if it may need one.
pub(super) async fn answer(message: &str, now: &Zoned, around: &Surroundings<'_>) -> Option<String> {
    if let Some(told) = courtesies::answer(message).or_else(|| phrasebook::answer(message, now)) {
        return Some(told);
    }
    if let Some(talk) = small_talk::recognise(message) {
        return Some(match talk {
            SmallTalk::Capabilities => introduction::whole(around).await,
            SmallTalk::Identity => {
                let examples = introduction::short(around).await;
                let denial = match small_talk::asks_for_person(message) {
                    true => "No. ",
                    false => "",
                };
                format!(
                    "{denial}I am Troupe, a program. I answer questions with the tools that are connected here.{examples}"
                )
            }
            SmallTalk::Greeting => {
                let examples = introduction::short(around).await;
                format!("Hello! What can I do for you?{examples}")
            }
            SmallTalk::HowAreYou => "I'm fine, thank you. What can I do for you?".to_owned(),
            SmallTalk::Thanks => "You're welcome.".to_owned(),
            SmallTalk::Farewell => "Goodbye!".to_owned(),
            SmallTalk::Dismissal | SmallTalk::Remark => "All right.".to_owned(),
            SmallTalk::Complaint => {
                "I'm sorry. Please ask in other words, or ask “what can you do?” to see what I can answer."
                    .to_owned()
            }
            SmallTalk::Person => format!(
                "You are signed in as {}.",
                escape_markdown(&around.principal.name)
            ),
        });
    }
    let message = without_politeness(message);
    computed(message)
        .or_else(|| calendar::answer(message, now))
        .or_else(|| clock_changes::answer(message, now))
        .or_else(|| dates::answer(message, now))
        .or_else(|| intervals::answer(message, now))
        .or_else(|| zones::answer(message, now))
        .or_else(|| towns::answer(message, now))
}

/// The answer to a message that continues with the previous answer: "times 2", "and tomorrow?"
pub(super) fn continued(message: &str, previous_answer: &str, now: &Zoned) -> Option<String> {
    let message = without_politeness(message);
    if REPETITION.is_match(request::core(message).trim_end_matches(['?', '!', '.', ' '])) {
        return Some(previous_answer.to_owned());
    }
    worded_sums::continued(message, previous_answer)
        .or_else(|| bill::continued(message, previous_answer))
        .or_else(|| units::continued(message, previous_answer))
        .or_else(|| zones::continued(message, previous_answer, now))
        .or_else(|| dates::continued(message, previous_answer, now))
        .or_else(|| {
            let question = with_date(message, previous_answer)?;
            counted_days(&question, now)
        })
}

/// The answer to a question for a date, an age or a length of time that names all of its dates.
pub(super) fn counted_days(message: &str, now: &Zoned) -> Option<String> {
    dates::answer(message, now).or_else(|| intervals::answer(message, now))
}

/// The days that a text calls by a name, such as Boxing Day, each with its next date.
pub(super) fn holidays_in(text: &str, today: Date) -> Vec<(Range<usize>, Date)> {
    holidays::in_text(text, today)
}

/// Whether a message goes on with the result of a sum: "plus 5".
pub(super) fn continues_sum(message: &str, previous_answer: &str) -> bool {
    worded_sums::continued(message, previous_answer).is_some()
}

/// The answer to a sum or a conversion of units: numbers, which are the same in every language.
pub(super) fn computed(message: &str) -> Option<String> {
    let message = without_politeness(message);
    let core = request::core(message);
    sums::answer(message)
        .or_else(|| sums::answer(core))
        .or_else(|| units::answer(core))
        .or_else(|| bill::answer(core))
        .or_else(|| amounts::answer(core))
        .or_else(|| rates::answer(core))
        .or_else(|| word_problems::answer(core))
        .or_else(|| price_changes::answer(core))
        .or_else(|| chance::answer(core))
        .or_else(|| times::answer(core))
        .or_else(|| travel::answer(core))
        .or_else(|| unit_rates::answer(core))
}

/// The message with the date that the previous answer names: "how old is someone born *then*", "how long ago was *that*".
fn with_date(message: &str, previous_answer: &str) -> Option<String> {
    let day = previous_answer.strip_prefix("That is ")?.strip_suffix('.')?;
    let (_, date) = day.split_once(", ")?;
    let message = message.trim_end_matches(['?', '!', '.', ' ']);
    if let Some(said) = message.strip_suffix(" then") {
        return Some(format!("{said} on {date}"));
    }
    let said = message.strip_suffix(" that")?;
    said.to_lowercase()
        .starts_with("how long ago ")
        .then(|| format!("{said} {date}"))
}

/// The message without a last word that is only polite: "180 C in fahrenheit pls".
fn without_politeness(message: &str) -> &str {
    const WORDS: [&str; 5] = [" please", " pls", " plz", " thanks", " thx"];
    let trimmed = message.trim_end_matches(['?', '!', '.', ' ']);
    let before = |word: &&str| {
        let (before, last) = trimmed.split_at_checked(trimmed.len().checked_sub(word.len())?)?;
        last.eq_ignore_ascii_case(word).then_some(before)
    };
    let before = WORDS.iter().find_map(before);
    before.map_or(message, |before| before.trim_end_matches([',', '?', ' ']))
}

/// Questions that the tools which are online answer, each by another server.
pub(super) async fn examples(around: &Surroundings<'_>, examples_max: usize) -> Vec<String> {
    introduction::examples(around, examples_max).await
}

/// Questions that may follow these, the latest last.
pub(super) async fn follow_ups(questions: &[String], around: &Surroundings<'_>) -> Vec<String> {
    follow_ups::after(questions, around).await
}

fn language_of(message: &str, around: &Surroundings<'_>) -> Option<Language> {
    let is_known = |word: &str| thesaurus::knows(word) || around.router.knows(word);
    language::of(message, is_known)
}

/// What an answer from documents is to a question in a language other than English.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Abroad {
    Answer,
    /// It speaks of the same, but may have another price.
    Passage,
    Nothing,
}

/// How an answer from documents fits a question in a language other than English. By their words, the answer has to be in that language. A
/// multilingual model finds passages by their meaning.
pub(super) fn fit_abroad(message: &str, answer: &str, around: &Surroundings<'_>) -> Abroad {
    let Some(language) = language_of(message, around) else {
        return Abroad::Nothing;
    };
    let answer = cited::without_hedge(answer);
    // Without the names of the documents
    let said = answer.split("\n\n[1] ").next().unwrap_or_default();
    let is_same_language = !cited::is_unclear(answer) && language.is_answered_by(message, said);
    let is_found = match around.router.embedder().knows_languages() {
        true => !cited::finds_nothing(answer),
        false => is_same_language,
    };
    // The first of several quotations is taken for the answer.
    let first = said.split("\n\n").next().unwrap_or_default();
    match is_found {
        true if is_same_language && language.may_be_other_price(message, first) => Abroad::Passage,
        true => Abroad::Answer,
        false => Abroad::Nothing,
    }
}

/// The price that a question in another language asks for, if only one row or sentence of these passages has it.
pub(super) fn price_abroad(
    message: &str,
    passages: &[FoundPassage],
    around: &Surroundings<'_>,
) -> Option<String> {
    let language = language_of(message, around)?;
    cited::only_price(passages, |text| {
        language.is_answered_by(message, text) && !language.may_be_other_price(message, text)
    })
}

/// The words that say what a question in another language is about: without a multilingual model, the others count as missing in passages.
pub(super) fn content_words(message: &str, around: &Surroundings<'_>) -> Option<String> {
    if around.router.embedder().knows_languages() {
        return Some(message.to_owned());
    }
    let words = language_of(message, around)?.content_words(message);
    (!words.is_empty()).then(|| words.join(" "))
}

/// What to tell a person whose language is not understood; nothing if the message is in English, or may be.
pub(super) fn foreign(message: &str, around: &Surroundings<'_>) -> Option<String> {
    if language::is_asked_for(message) {
        return Some(language::OFFERED.to_owned());
    }
    let language = language_of(message, around)?;
    let has_multilingual_model = around.router.embedder().knows_languages();
    let may_connect = around.principal.may(Role::Admin);
    Some(language::explained(language, has_multilingual_model, may_connect))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_question_continues_with_the_date_before() {
        let previous = "That is Tuesday, 2 February 1999.";
        for (message, question) in [
            (
                "how old is a person born then?",
                Some("how old is a person born on 2 February 1999"),
            ),
            ("how long ago was that", Some("how long ago was 2 February 1999")),
            ("who said that?", None),
        ] {
            assert_eq!(with_date(message, previous).as_deref(), question, "{message}");
        }
        assert_eq!(with_date("who was born then?", "It is 3 °C in Oslo."), None);
    }

    #[test]
    fn an_answer_is_repeated() {
        let now = Zoned::now();
        for message in [
            "say that again please",
            "Can you repeat that?",
            "what was that again",
        ] {
            let answer = continued(message, "It is 3 °C in Oslo.", &now);
            assert_eq!(answer.as_deref(), Some("It is 3 °C in Oslo."), "{message}");
        }
        assert_eq!(continued("repeat the test", "It is 3 °C in Oslo.", &now), None);
    }

    #[test]
    fn polite_words_at_the_end_change_nothing() {
        assert_eq!(without_politeness("12 km in miles, please?"), "12 km in miles");
        assert_eq!(without_politeness("7 times 8 thx"), "7 times 8");
        assert_eq!(without_politeness("What is it?"), "What is it?");
        assert_eq!(without_politeness("pls"), "pls");
        assert_eq!(
            computed("200 C in fahrenheit pls").as_deref(),
            Some("200 C = 392 fahrenheit")
        );
    }
}
