//! The full question behind a follow-up. "And in Paris?" replaces the place in the question before, and "I meant Osaka" does the same.
//! Any subject then reads the result as if it had been typed.

use std::ops::Range;

use troupe_protocol::document::has_document_extension;
use troupe_protocol::text::escape_markdown;
use troupe_words::analysis;

use super::follow_ups::{FORMS, Recipe};
use crate::asking::{Ask, ThingKind, only};
use crate::matcher::{Found, Sentence, values};

/// Longest value of a follow-up, and longest question that it changes, in words.
const VALUE_WORDS_MAX: usize = 6;
const QUESTION_WORDS_MAX: usize = 60;

pub struct Completed {
    pub question: String,
    /// What the person has to know.
    pub note: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Day,
    Time,
    Number,
    File,
    Ordinal,
    Extreme,
    Place,
    Name,
}

/// Some words of a question, with their kind.
type Value = (Kind, Range<usize>);

pub fn completed(ask: &Ask<'_>) -> Option<Completed> {
    let before = Sentence::exact(&ask.memo.question, &ask.sentence.now);
    let is_usable = (1..=QUESTION_WORDS_MAX).contains(&before.words.len());
    let mut forms = FORMS.matching(&ask.sentence);
    // The reading that takes most words as its frame: in "no wait, it's 4417", the value does not begin with "wait".
    forms.retain(|found| is_usable && found.words("new").is_some());
    let value = |found: &&Found<'_, Recipe>| {
        (
            found.words("old").is_none(),
            found.words("new").map(|words| words.len()),
        )
    };
    let changed = forms
        .iter()
        .min_by_key(value)
        .and_then(|found| changed(&before, found, ask));
    changed.or_else(|| {
        let question = without_pronoun(ask, &before).or_else(|| without_opener(&ask.sentence))?;
        Some(Completed { question, note: None })
    })
}

fn changed(before: &Sentence, found: &Found<'_, Recipe>, ask: &Ask<'_>) -> Option<Completed> {
    let new = found
        .part("new")
        .filter(|new| new.words.len() <= VALUE_WORDS_MAX && FORMS.longest("request", new, 0).is_none())?;
    let (preposition, value) = bare(&new);
    let kind = kind_of(&new, value.clone());
    if *found.recipe == Recipe::Bare && !matches!(kind, Some(Kind::Day | Kind::Place)) {
        return None;
    }
    let replaced = match (found.part("old"), kind) {
        (Some(old), _) => Some(position(before, old.written(bare(&old).1))?),
        (None, Some(kind)) => of_kind(before, kind, preposition),
        (None, None) => None,
    };
    let mut note = None;
    let question = match (replaced, preposition) {
        (Some(words), _) => replacing(before, words, new.part(value).whole()),
        (None, None) if kind == Some(Kind::Day) => format!("{} {}", before.whole(), new.whole()),
        (None, Some(_)) if matches!(kind, Some(Kind::Day | Kind::Time | Kind::Place)) => {
            format!("{} {}", before.whole(), new.whole())
        }
        (None, _) if *found.recipe == Recipe::Bare => return None,
        (None, _) => {
            let question = replacing(before, noun(before, preposition)?, new.part(value).whole());
            note = Some(format!("I read this as “{}”", escape_markdown(&question)));
            question
        }
    };
    // A correction takes nothing back.
    let made = if *found.recipe == Recipe::Correction {
        ask.previous()
    } else {
        None
    };
    let made = made
        .into_iter()
        .flat_map(|turn| &turn.calls)
        .filter(|call| call.may_change && !call.failed);
    let made: Vec<String> = made
        .map(|call| format!("{}/{}", call.server, escape_markdown(&call.tool)))
        .collect();
    if !made.is_empty() {
        note = Some(format!("before your correction, I called {}", made.join(", ")));
    }
    Some(Completed { question, note })
}

/// The preposition of a phrase, and its words without that, an article, and a closing "one" or "'s".
fn bare(phrase: &Sentence) -> (Option<&str>, Range<usize>) {
    let last = phrase.words.len().saturating_sub(1);
    let after = |rule, at| FORMS.longest(rule, phrase, at).filter(|end| *end <= last);
    let preposition = if after("article", 0).is_none() {
        after("preposition", 0)
    } else {
        None
    };
    let start = preposition.unwrap_or(0);
    let start = after("article", start).unwrap_or(start);
    let is_closed = last > start && ["one", "ones", "'s"].contains(&phrase.words[last].lower.as_str());
    let preposition = preposition.map(|_| phrase.words[0].lower.as_str());
    (preposition, start..phrase.words.len() - usize::from(is_closed))
}

fn kind_of(sentence: &Sentence, words: Range<usize>) -> Option<Kind> {
    let is = |kind| values::of_kind(kind, sentence, words.clone()).is_some();
    let says = |rule| FORMS.is(rule, &sentence.part(words.clone()));
    let all = sentence.words.get(words.clone())?;
    if all.first()?.is_punctuation() || all.last()?.is_punctuation() {
        return None;
    }
    let is_capital = |at: usize| {
        sentence.written(at..at + 1).starts_with(char::is_uppercase) && sentence.words[at].lower != "i"
    };
    let has_preposition = all.len() > 1 && FORMS.longest("preposition", sentence, words.start).is_some();
    Some(match () {
        () if has_preposition => return None,
        () if is("number") => Kind::Number,
        () if says("ordinal") => Kind::Ordinal,
        () if says("period") || is("date") => Kind::Day,
        () if is("time") => Kind::Time,
        () if is("file") => Kind::File,
        () if says("extreme") => Kind::Extreme,
        () if is("place") => Kind::Place,
        () if words.clone().all(is_capital) => Kind::Name,
        () => return None,
    })
}

/// The value of this kind in a question. Of several, the one behind the preposition; nothing if that does not decide.
fn of_kind(question: &Sentence, kind: Kind, preposition: Option<&str>) -> Option<Range<usize>> {
    let mut values = Vec::new();
    let mut at = 0;
    while at < question.words.len() {
        let mut ends = (at + 1..=question.words.len().min(at + VALUE_WORDS_MAX)).rev();
        let value = ends.find_map(|end| Some((kind_of(question, at..end)?, at..end)));
        // The first word of a sentence has a capital anyway.
        let value = value.filter(|(kind, _)| at > 0 || *kind != Kind::Name);
        let is_owner = question.words.get(at + 1).is_some_and(|next| next.lower == "'s");
        let value = value.or(is_owner.then_some((Kind::Name, at..at + 1)));
        at = value.as_ref().map_or(at + 1, |(_, words)| words.end);
        values.extend(value);
    }
    let is_name = |kind| matches!(kind, Kind::Place | Kind::Name);
    values.retain(|(other, _)| *other == kind || (is_name(*other) && is_name(kind)));
    let is_behind = |words: &Range<usize>| {
        preposition.is_some()
            && words.start.checked_sub(1).map(|at| &*question.words[at].lower) == preposition
    };
    let sole = |is_it: &dyn Fn(&Value) -> bool| {
        only(values.iter().filter(|value| is_it(value))).map(|(_, words)| words.clone())
    };
    sole(&|(_, words)| is_behind(words))
        .or_else(|| sole(&|(other, _)| *other == kind))
        .or_else(|| sole(&|_| true))
}

/// The words with a meaning that follow the last such preposition, or else the last article.
fn noun(question: &Sentence, preposition: Option<&str>) -> Option<Range<usize>> {
    let words = &question.words;
    let is_article = |at: usize| FORMS.longest("article", question, at).is_some();
    let mark = (0..words.len())
        .rfind(|at| preposition.map_or_else(|| is_article(*at), |wanted| words[*at].lower == wanted))?;
    let start = mark + 1 + usize::from(is_article(mark + 1));
    let length = words
        .get(start..)?
        .iter()
        .take_while(|word| !analysis::terms(&word.lower).is_empty())
        // "And pets?" does not replace the file of the question.
        .take_while(|word| preposition.is_some() || !has_document_extension(&word.lower))
        .count();
    // "When does the pool open": the verb stays.
    let has_verb = start + length == words.len()
        && words
            .iter()
            .any(|word| ["do", "does", "did"].contains(&&*word.lower));
    let length = length - usize::from(has_verb && length > 1);
    (length > 0).then_some(start..start + length)
}

/// Where a question has these words.
fn position(question: &Sentence, words: &str) -> Option<Range<usize>> {
    let count = Sentence::exact(words, &question.now).words.len();
    let mut places = (0..question.words.len()).map(|at| at..at + count);
    places.find(|place| question.written(place.clone()).to_lowercase() == words.to_lowercase())
}

fn replacing(sentence: &Sentence, words: Range<usize>, text: &str) -> String {
    let whole = sentence.span(0..sentence.words.len());
    let replaced = sentence.span(words);
    format!(
        "{}{text}{}",
        &sentence.text[whole.start..replaced.start],
        &sentence.text[replaced.end..whole.end]
    )
}

/// A question with the person or the place that was named last in place of "her" or "there".
fn without_pronoun(ask: &Ask<'_>, before: &Sentence) -> Option<String> {
    let sentence = &ask.sentence;
    FORMS.longest(
        "request",
        sentence,
        FORMS.longest("opener", sentence, 0).unwrap_or(0),
    )?;
    let last = sentence.words.len().checked_sub(1).filter(|last| *last > 0)?;
    if sentence.words[last].lower == "there" && FORMS.longest("question_word", sentence, last - 1).is_none() {
        let place = before.written(of_kind(before, Kind::Place, Some("in"))?);
        return Some(replacing(sentence, last..last + 1, &format!("in {place}")));
    }
    let (at, ending) = (0..=last).find_map(|at| Some((at, FORMS.entry("pronoun", sentence, at)?.0)))?;
    // In "does Ada take her bike", the name is there.
    if (1..at).any(|at| kind_of(sentence, at..at + 1) == Some(Kind::Name)) {
        return None;
    }
    let name = match ask.memo.thing(ThingKind::Person, None) {
        Some(person) => &person.name,
        None => before.written(of_kind(before, Kind::Name, None)?),
    };
    Some(replacing(
        sentence,
        at..at + 1,
        &format!("{name}{}", if at == last { "" } else { ending }),
    ))
}

/// "And when is Easter?" is a new question.
fn without_opener(sentence: &Sentence) -> Option<String> {
    let start = FORMS.longest("opener", sentence, 0)?;
    FORMS.longest("request", sentence, start)?;
    Some(sentence.part(start..sentence.words.len()).whole().to_owned())
}
