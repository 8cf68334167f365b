//! How far an answer can be trusted: by how many words of the question the quoted text accounts for, and by how close the runner-up is. Pure.

use std::collections::BTreeMap;

use troupe_protocol::document::{DocumentId, FoundPassage, Passage};

use super::asked::{Terms, WEEKDAYS, is_in, topic, words};
use super::content::{FoundTerms, coverage, is_general, says_little};
use super::persons::are_introduced;
use super::quotation::Quotation;
use super::readings::Readings;
use super::{
    Chosen, Judgements, as_written, asks_about_header, by_form, chosen, foreign_texts, has_all_names,
    is_unclear,
};
use crate::documents::tables::values::month_of;
use crate::router::index::analysis;

/// The highest confidence.
const CONFIDENCE_MAX: f32 = 0.95;
/// By how much an equally good runner-up lowers it.
const RIVAL_SHARE: f32 = 0.3;
/// The confidence in the closest passage, which does not have what was asked.
const HINT: f32 = 0.15;
/// The confidence in an answer that was found by its form, whatever its words are.
const FORMAL: f32 = 0.8;
/// The confidence in a statement in another language than the question.
const TRANSLATED: f32 = 0.6;
/// Below this confidence, an answer begins with a hedge. Of 146 answers to everyday questions, seven lay below it, and six of these were wrong.
const SURE_MIN: f32 = 0.5;
const HEDGE: &str = "I am not sure that this answers your question.";
/// A statement that the reranking model rates so, in logits, is sure although it may have other words than the question.
const JUDGED_LOGIT_MIN: f32 = 1.0;
/// The highest confidence if a question does not say whom it is about, or if the quotation may be about others.
const NAMELESS_MAX: f32 = 0.2;
/// The highest confidence if the quotation may be about another kind of the thing that a question names.
const OTHER_KIND_MAX: f32 = 0.4;
/// Words before a noun and its qualifier.
const BEFORE_NOUNS: &str = "a an for my of our the";
/// Qualifiers that texts leave out.
const WEAK_QUALIFIERS: &str = "actual annual current exact full general latest main monthly normal official regular standard total usual whole yearly";
/// Words that need no place in an answer: people in general, and articles and the like of German and French questions.
const QUIET: &str = "guest guests people person persons der die das den dem des ein eine einen einem einer ist sind und für von im zu wie was wann \
                     wo wer welche les des une est sont pour dans quel quelle quand combien";
/// Words for several days of the week.
const DAYS: [(&str, &str); 3] = [
    ("weekend weekends", "saturday sunday"),
    ("weekday weekdays", "monday tuesday wednesday thursday friday"),
    ("daily", WEEKDAYS),
];

/// The confidence in an answer that accounts for this share of a question, beside a runner-up. Both are from 0 to 1.
pub fn confidence_of(share: f32, rival: f32) -> f32 {
    let closeness = if share > 0.0 {
        (rival / share).min(1.0)
    } else {
        0.0
    };
    CONFIDENCE_MAX * share.min(1.0) * (1.0 - RIVAL_SHARE * closeness)
}

/// The confidence in the answer that these passages give, from 0 to 1.
pub fn confidence(question: &str, passages: &[FoundPassage], judgements: &Judgements) -> f32 {
    let question = &*as_written(question, passages);
    let quoted = match chosen(question, passages, judgements) {
        Chosen::Answers(quoted) => quoted,
        Chosen::Hint(..) => return HINT,
        Chosen::Nothing => return 0.0,
    };
    let by_form = by_form::chosen(question, passages, judgements);
    if asks_about_header(question) || matches!(by_form, Some(Chosen::Answers(_))) {
        return FORMAL;
    }
    let readings = Readings::of(question, passages);
    let is_quoted = |(number, quotation): (usize, Quotation<'_>)| {
        let mut quoted = quoted.iter();
        quoted.any(|(of, other)| *of == number && other.text == quotation.text)
    };
    if foreign_texts::quotation(&readings, passages).is_some_and(is_quoted) {
        return TRANSLATED;
    }
    let found_terms = FoundTerms::of(passages.iter().map(|found| found.passage.text.as_str()));
    let topic = topic(question);
    let mut asked = vec![topic.as_deref().unwrap_or(question)];
    let others = readings.translations().iter().chain(readings.implied());
    asked.extend(others.map(String::as_str));
    let share = |text: &str| {
        let shares = asked.iter().map(|asked| accounted(asked, text, &found_terms));
        shares.fold(0.0, f32::max)
    };
    // Two documents that each have a part of the question do not answer it together.
    let mut by_document: BTreeMap<DocumentId, String> = BTreeMap::new();
    for (_, quotation) in &quoted {
        let text = by_document
            .entry(quotation.found.passage.document_id)
            .or_default();
        text.push_str(&with_place(question, quotation, passages));
        text.push(' ');
    }
    let own = by_document.values().map(|text| share(text)).fold(0.0, f32::max);
    let others = passages.iter().filter(|found| {
        let id = found.passage.document_id;
        quoted
            .iter()
            .all(|(_, quotation)| quotation.found.passage.document_id != id)
    });
    let rivals = others
        .map(|found| Quotation::of(question, found, &found_terms))
        .filter(|rival| {
            rival.has_value && !rival.text.is_empty() && !judgements.is_over(question, &rival.text)
        })
        .map(|rival| share(&with_place(question, &rival, passages)));
    let mut confidence = confidence_of(own, rivals.fold(0.0, f32::max));
    if by_document.values().all(|text| lacks_qualifier(question, text)) {
        confidence = confidence.min(OTHER_KIND_MAX);
    }
    let mut logits = quoted
        .iter()
        .filter_map(|(_, quotation)| judgements.best_of(quotation.found));
    let is_known = |(_, quotation): &(usize, Quotation<'_>)| {
        let place = place(quotation);
        are_introduced(question, &quotation.text, &place, quotation.found, passages)
    };
    match logits.any(|logit| logit >= JUDGED_LOGIT_MIN) {
        _ if is_nameless(question) || !quoted.iter().any(is_known) => confidence.min(NAMELESS_MAX),
        true => confidence.max(SURE_MIN),
        false => confidence,
    }
}

/// Whether a text lacks the word that says which kind of a thing a question means: "parental" in "how many weeks of parental leave do we get?"
fn lacks_qualifier(question: &str, text: &str) -> bool {
    let said = Terms::of(text);
    let term = |word: &str| analysis::terms(word).into_iter().find(|term| !is_general(term));
    words(&question.to_lowercase()).windows(3).any(|phrase| {
        is_in(BEFORE_NOUNS, phrase[0])
            && !is_in(WEAK_QUALIFIERS, phrase[1])
            && term(phrase[1]).is_some_and(|qualifier| !said.has(&qualifier))
            && term(phrase[2]).is_some_and(|noun| said.has(&noun))
    })
}

/// The confidence in an answer that quotes files, each with its name and the quoted text: as if these were passages of documents.
pub fn confidence_in_quotes(question: &str, files: &[(String, String)]) -> f32 {
    let quoted = |(number, (name, text)): (u128, &(String, String))| FoundPassage {
        passage: Passage {
            document_id: DocumentId::from_ulid(ulid::Ulid(number)),
            number: 0,
            page: None,
            heading: None,
            start: 0,
            end: text.len() as u32,
            text: text.clone(),
        },
        name: name.clone(),
        // Only the words count.
        score: 0.0,
    };
    let passages: Vec<FoundPassage> = (1..).zip(files).map(quoted).collect();
    confidence(question, &passages, &Judgements::default())
}

/// The confidence in an answer that lists rows, notes or tasks: by the share of the question that it accounts for.
pub fn confidence_in_rows(question: &str, answer: &str) -> f32 {
    confidence_of(coverage(question, answer, &FoundTerms::default()), 0.0)
}

/// An answer with a hedge in front if its confidence is low. One that names only the closest passage says so itself.
pub fn hedged(answer: String, confidence: f32) -> String {
    // People see the confidence in hundredths.
    let is_sure = (100.0 * confidence).round() >= 100.0 * SURE_MIN;
    match !is_sure && !is_unclear(&answer) {
        true => format!("{HEDGE}\n\n{answer}"),
        false => answer,
    }
}

/// An answer without the hedge in front.
pub fn without_hedge(answer: &str) -> &str {
    answer.strip_prefix(HEDGE).map_or(answer, str::trim_start)
}

/// An answer with a note in front of its sources. Answers without sources need none.
pub fn with_note(answer: String, note: Option<&str>) -> String {
    let sources = answer.find("\n\n[1] ");
    match note.zip(sources) {
        Some((note, sources)) => format!("{}\n\n{note}{}", &answer[..sources], &answer[sources..]),
        None => answer,
    }
}

/// The share of a question that a text accounts for; nothing if the question has only words such as "who are they".
fn accounted(question: &str, text: &str, found: &FoundTerms) -> f32 {
    let says_something = |text: &str| analysis::terms(text).iter().any(|term| !says_little(term));
    let is_quiet = |word: &str| {
        let word = word.trim_matches(|letter: char| !letter.is_alphanumeric());
        is_in(QUIET, &word.to_lowercase())
    };
    let loud: Vec<&str> = question
        .split_whitespace()
        .filter(|word| !is_quiet(word))
        .collect();
    let loud = loud.join(" ");
    let asked = if says_something(&loud) {
        loud.as_str()
    } else {
        question
    };
    match says_something(asked) {
        true => coverage(asked, text, found),
        false => 0.0,
    }
}

/// A quotation with all that accounts for words of a question: its headings, the name of the document, names that stand elsewhere in the document,
/// and the days that "weekend" includes.
fn with_place(question: &str, quotation: &Quotation<'_>, passages: &[FoundPassage]) -> String {
    let found = quotation.found;
    let mut text = format!("{} {}", quotation.text, place(quotation));
    let lower = text.to_lowercase();
    let said = words(&lower);
    let days = DAYS
        .iter()
        .filter(|(names, _)| said.iter().any(|word| is_in(names, word)));
    let days: Vec<&str> = days.map(|(_, days)| *days).collect();
    let is_name = |word: &&str| {
        let lower = word.to_lowercase();
        let is_time = is_in(WEEKDAYS, &lower) || month_of(&lower).is_some();
        word.starts_with(char::is_uppercase) && word.contains(char::is_lowercase) && !is_time
    };
    let names = words(question).into_iter().skip(1).filter(is_name);
    let names = names.filter(|_| has_all_names(question, found, passages));
    for more in days.into_iter().chain(names) {
        text.push(' ');
        text.push_str(more);
    }
    text
}

/// What leads to a quotation: its headings and the name of the document.
fn place(quotation: &Quotation<'_>) -> String {
    let found = quotation.found;
    let above = found.passage.heading.as_deref().unwrap_or_default();
    format!("{} {above} {}", quotation.headings.join(" "), found.name)
}

/// Whether a question is about a person whom it does not name: "when does he leave?"
fn is_nameless(question: &str) -> bool {
    let question = question.to_lowercase();
    let asked = words(&question);
    let pronoun = asked
        .iter()
        .position(|word| is_in("he her hers him his she", word));
    pronoun.is_some_and(|at| {
        let mut before = asked[..at].iter().flat_map(|word| analysis::terms(word));
        before.all(|term| says_little(&term))
    })
}

#[cfg(test)]
mod tests {
    use super::super::NOTHING_FOUND;
    use super::super::tests::found;
    use super::*;

    fn of(question: &str, text: &str) -> f32 {
        confidence(question, &[found(text, 1, 0.6)], &Judgements::default())
    }

    #[test]
    fn confidence_grows_with_the_words_that_the_text_accounts_for() {
        let rules = "The sauna is open on weekends. A lost key costs 35 euros.";
        for (question, low, high) in [
            ("what does a lost key cost?", 0.9, 1.0),
            ("is the sauna open on Sunday?", 0.9, 1.0),
            ("who are they?", 0.0, 0.05),
        ] {
            let confidence = of(question, rules);
            assert!((low..=high).contains(&confidence), "{question} {confidence}");
        }
        let half = of("is the sauna heated?", rules);
        assert!(half < 0.7, "{half}");
    }

    #[test]
    fn text_about_another_kind_of_thing_is_quoted_with_a_hedge() {
        let rules = "A lost locker key costs 35 euros.";
        let other = of("what does the garage key cost if it is lost?", rules);
        assert!(other > 0.0 && other < SURE_MIN, "{other}");
        assert!(of("what does the locker key cost?", rules) > 0.9);
    }

    #[test]
    fn runner_up_lowers_the_confidence() {
        let [alone, behind, equal] = [0.0, 0.4, 0.8].map(|rival| confidence_of(0.8, rival));
        assert!(alone > behind && behind > equal && equal > 0.5);
        assert!(confidence_of(0.0, 0.5) <= 0.0);
    }

    #[test]
    fn question_about_an_unnamed_person_is_answered_with_a_hedge() {
        let leave = "Call the manager before you leave.";
        for (question, is_unnamed) in [
            ("and when does he leave?", true),
            ("what is her job?", true),
            ("does the tenant keep his dog?", false),
            ("when does Omar leave?", false),
        ] {
            assert_eq!(is_nameless(question), is_unnamed, "{question}");
        }
        let confidence = of("when does he leave?", leave);
        assert!(confidence <= NAMELESS_MAX, "{confidence}");
        for (confidence, is_hedged) in [(0.2, true), (0.49, true), (0.496, false), (0.6, false)] {
            let answer = hedged(leave.to_owned(), confidence);
            assert_eq!(answer != leave, is_hedged, "{confidence}");
            assert_eq!(without_hedge(&answer), leave, "{confidence}");
        }
        assert_eq!(hedged(NOTHING_FOUND.to_owned(), 0.0), NOTHING_FOUND);
    }

    #[test]
    fn notes_stand_between_the_text_and_the_sources() {
        let noted = |answer: &str| with_note(answer.to_owned(), Some("Ada is ill."));
        assert_eq!(
            noted("Tea at four. [1]\n\n[1] a.txt\n[2] b.txt"),
            "Tea at four. [1]\n\nAda is ill.\n\n[1] a.txt\n[2] b.txt"
        );
        assert_eq!(noted(NOTHING_FOUND), NOTHING_FOUND);
    }
}
