//! Questions that do not begin with a question word, in the form that the rest understands: "price of the lamp" becomes "what is the price of the
//! lamp", and "with whom does Ada share the office?" becomes "who does Ada share the office with?" Pure.
//!
//! `abroad`: the same in German and French

mod abroad;
#[cfg(test)]
mod tests;

use std::collections::HashSet;
use std::sync::LazyLock;

use super::phrases::{self, Word};
use super::{contractions, request};
use troupe_assistant::words::analysis;
use troupe_assistant::words::thesaurus;

/// Longest noun phrase that asks for something, in words.
const WORDS_MAX: usize = 16;
/// Signs of labels, quotations, code and paths.
const OTHER_SIGNS: [char; 8] = [':', ';', '"', '“', '`', '=', '/', '\n'];
/// Openings with which people say what they want to know: "I need the wifi password". "I need a new phone" asks for nothing.
const WISHES: &[&str] = &["i need", "i'm looking for", "looking for", "need", "we need"];
/// What people look up. "Wifi password" asks for the password, and "milk" for nothing.
const VALUES: &str = "address age agenda allergy amount area average balance birthday budget capacity charge code colour color contact cost \
                      date deadline deposit diet discount dosage dose duration email expense extension fax fee height hour iban income \
                      instruction invoice length licence license location login mail mean median menu mobile name number parking passcode \
                      password penalty percentage phone pin postcode price profit quantity rate recipe rent revenue salary schedule share \
                      size speed status stock sum surname tax telephone temperature time timetable title total turnover username value vat \
                      volume wage warranty website weight width wifi zip";
/// Words that choose one of several things, or compute something.
const EXTREMES: &str = "average biggest cheapest dearest earliest fastest fewest greatest heaviest highest largest latest least lightest longest \
                        lowest maximum median minimum most nearest newest oldest shortest slowest smallest tallest youngest";
/// People for whom questions ask with "who".
const ROLES: &str = "accountant author boss caretaker chair chairman chairperson chairwoman cleaner coach director doctor driver employee \
                     guest landlady landlord leader manager member organiser owner player president pupil secretary student teacher \
                     tenant trainer treasurer vet winner";
/// Things for which questions ask with "when".
const EVENTS: &str = "appointment class concert course delivery game holiday inspection lesson match meeting party practice race rehearsal \
                      session shift training trip visit";
/// Nouns and particles before "of" that name no value: "a bottle of milk", "out of milk".
const NO_THINGS: &str = "afraid all bag bags because bit bottle bottles bottom bowl box boxes bunch can cans carton cartons cup cups dozen full \
                         glass glasses half hearing instead jar jars kilo kilos kind litre litres loaf lot lots made middle most none off \
                         one ones out pack packet packets packs pair pairs piece pieces pint pints plenty pound pounds side sort speaking \
                         thinking tin tins tired top";
/// First words of remarks, "great price", and of requests, "forget Ada's address", beside those that name tools.
const REMARKS: &str = "and avoid bad but correct cut decrease double extend fair fill fine fix forget good great increase keep lovely lower nice no \
                       not or pick reduce right round same so split strange such wrong";
const DEFINITE: &str = "her his my our the their your";
const DETERMINERS: &str = "a all an both each every her his its my our the their your";
const PREPOSITIONS: &str = "about above across after against at before behind below between by during except excluding for from in including \
                            inside into near of on outside over per since than till to under until up with within without";
/// First words of clauses that describe a thing: "the price of the lamp *that* we bought".
const SUBJECTS: &str = "he i it she that there they these this those we when where which who whom whose you";
/// Verbs of statements: "the wifi password *is* blue".
const VERBS: &str = "am are be became could did do does had has have is looks must need needs rose seems should was went were will would";
/// Words for a time behind a noun: "the total *today*".
const NOW: &str = "currently now today tonight yesterday";
const PERIODS: &str = "april august autumn december february friday january july june march monday month november october quarter \
                       saturday season september spring summer sunday thursday tuesday wednesday week weekend winter year";
/// Last words of statements without an auxiliary verb: "rent for May *paid*".
const DONE: &str = "arrived booked cancelled changed confirmed done finished ordered paid received sent";
/// Participles behind amounts: "the total *paid* to Miller".
const PARTICIPLES: &str = "due earned left needed owed paid received remaining sold spent used";
const AMOUNTS: &str = "amount balance days deposit hours money quantity stock sum total";
/// Nouns whose first word is a verb elsewhere: "start date", but not "start the timer".
const COMPOUNDS: [(&str, &str); 12] = [
    ("call", "charges"),
    ("email", "address"),
    ("email", "addresses"),
    ("file", "size"),
    ("mail", "address"),
    ("order", "date"),
    ("order", "number"),
    ("order", "total"),
    ("order", "value"),
    ("report", "date"),
    ("start", "date"),
    ("start", "time"),
];
/// Words behind a preposition with which a question begins: "by *when* …"
const ASKING: &str = "how what when where which who whom whose";
/// Prepositions that stand last in everyday questions: "who … with?"
const BEFORE_WHOM: &str = "about at by for from of to with";

static VALUE_TERMS: LazyLock<HashSet<String>> =
    LazyLock::new(|| analysis::terms(VALUES).into_iter().collect());

/// The question that a message asks, in full; nothing if the message has this form already, or is a request or a statement.
pub fn in_full(message: &str) -> Option<String> {
    let text = without_wish(request::core(message)).trim_end_matches(['?', '!', '.', ' ']);
    let question = abroad::in_english(text)
        .or_else(|| with_preposition_last(text))
        .or_else(|| of_noun_phrase(text))?;
    let has_mark = message.trim_end().ends_with('?');
    let mark = if has_mark { "?" } else { "" };
    Some(format!("{question}{mark}"))
}

/// Whether a message asks something: "In which month …", "Dogs allowed?" Those that [`in_full`] completes are no questions before.
pub fn is_question(message: &str) -> bool {
    request::is_question(message) || message.trim_end().ends_with('?') || is_led(message)
}

/// Whether a message begins as a question does, but behind a preposition, or in German or French: "by when …", "bis wann …"
fn is_led(message: &str) -> bool {
    let words = phrases::words(request::core(message));
    let [first, second, _, ..] = words.as_slice() else {
        return false;
    };
    (has(PREPOSITIONS, &first.text) && has(ASKING, &second.text)) || abroad::is_question(&words)
}

fn without_wish(text: &str) -> &str {
    let words = phrases::words(text);
    let Some((_, count)) = phrases::first_phrase(&words, &[((), WISHES)]) else {
        return text;
    };
    let is_known = |next: &&Word| has(DEFINITE, &next.text) || next.text.ends_with("'s");
    let next = words.get(count).filter(is_known);
    next.map_or(text, |next| &text[next.span.start..])
}

/// "Who did we lend it to" for "to whom did we lend it", and "how long …" for "for how long …".
fn with_preposition_last(text: &str) -> Option<String> {
    let words = phrases::words(text);
    let [first, second, third, ..] = words.as_slice() else {
        return None;
    };
    match (first.text.as_str(), second.text.as_str()) {
        ("for", "how") => Some(text[second.span.start..].to_owned()),
        (preposition, "who" | "whom") if has(BEFORE_WHOM, preposition) => {
            Some(format!("who {} {preposition}", &text[third.span.start..]))
        }
        _ => None,
    }
}

/// The question for what a noun phrase names: "what is the wifi password" for "wifi password".
fn of_noun_phrase(text: &str) -> Option<String> {
    let words = phrases::words(text);
    let is_short = (2..=WORDS_MAX).contains(&words.len());
    if !is_short || text.contains(OTHER_SIGNS) || is_request(text, &words) || has_verb(text, &words) {
        return None;
    }
    let begin = words
        .iter()
        .take_while(|word| has(DETERMINERS, &word.text))
        .count();
    let end = (begin + 1..words.len()).find(|at| ends_thing(&words, *at));
    let end = end.unwrap_or(words.len());
    let thing = words.get(begin..end)?;
    let (first, head) = (thing.first()?, thing.last()?);
    let is_of = matches!(words.get(end..), Some([next, _, ..]) if next.text == "of");
    // "A rating of 5"
    let is_measured =
        is_of && words.get(end + 1).is_some_and(has_digit) && !has("cost fee price", &head.text);
    let is_event = has("last next", &first.text) && has(EVENTS, &head.text);
    let is_extreme = thing.len() > 1 && thing.iter().any(|word| has(EXTREMES, &word.text));
    let is_asked = is_value(&head.text) || is_event || is_extreme || (is_of && !has(NO_THINGS, &head.text));
    let is_described = words.iter().any(|word| has(SUBJECTS, &word.text));
    let is_done = words.last().is_some_and(|last| has(DONE, &last.text));
    let is_told = is_done && !is_described && end + 1 < words.len();
    if !is_asked || is_measured || is_told || !is_thing(thing) {
        return None;
    }
    let is_plural = is_plural(&head.text);
    let opening = match (first.text.as_str(), is_person(&head.text)) {
        ("next", _) if is_event => "when is",
        ("last", _) if is_event => "when was",
        (_, true) if is_plural => "who are",
        (_, true) => "who is",
        _ if is_plural => "what are",
        _ => "what is",
    };
    // "What is Anna Berg's extension", but "what is the extension of Anna Berg"
    let is_owned = thing.iter().any(|word| word.text.ends_with("'s"));
    let is_definite = begin > 0 || first.text.ends_with("'s") || (is_owned && is_name(text, first));
    let article = if is_definite { "" } else { "the " };
    let phrase = match words.first()? {
        first if is_name(text, first) => text.to_owned(),
        first => format!("{}{}", first.text, &text[first.span.end..]),
    };
    Some(format!("{opening} {article}{phrase}"))
}

/// Whether a phrase begins as a request or a question does: "email Ada", but not "email of Ada".
fn is_request(text: &str, words: &[Word]) -> bool {
    let word = |at: usize| words.get(at).map_or("", |word| word.text.as_str());
    let is_noun = word(1) == "of" || COMPOUNDS.contains(&(word(0), word(1)));
    request::is_question(text) || request::creates(text) || (request::is_request(text) && !is_noun)
}

/// Whether a text is a statement rather than a noun phrase. Verbs of clauses do not count: "the price of the lamp that we have".
fn has_verb(text: &str, words: &[Word]) -> bool {
    let is_verb = |word: &Word| {
        // As written: "Will" is a name.
        let written = text.get(word.span.clone()).unwrap_or_default();
        has(VERBS, written) || contractions::first_word(&word.text).is_some()
    };
    let mut main = words.iter().take_while(|word| !has(SUBJECTS, &word.text));
    // "IT budget"
    let is_subject = |first: &Word| has(SUBJECTS, &first.text) && text.get(first.span.clone()) != Some("IT");
    words.first().is_some_and(is_subject) || main.any(is_verb)
}

/// Whether the words for a thing end before this one: "the total | for March", "the amount | paid".
fn ends_thing(words: &[Word], at: usize) -> bool {
    let word = |at: usize| words.get(at).map_or("", |word| word.text.as_str());
    let before = at.checked_sub(1).map_or("", word);
    has(PREPOSITIONS, word(at))
        || has(SUBJECTS, word(at))
        || has(NOW, word(at))
        || (has("last next", word(at)) && has(PERIODS, word(at + 1)))
        || (has(PARTICIPLES, word(at)) && has(AMOUNTS, before))
}

/// Whether these words can stand for a thing: in "fix the menu", an article follows the verb.
fn is_thing(words: &[Word]) -> bool {
    let is_other =
        |word: &Word| has_digit(word) || has(DETERMINERS, &word.text) || has("one ones", &word.text);
    let is_lead = |first: &Word| has(REMARKS, &first.text) || has(PREPOSITIONS, &first.text);
    !words.iter().any(is_other) && !words.first().is_some_and(is_lead)
}

fn has_digit(word: &Word) -> bool {
    word.text.contains(|letter: char| letter.is_ascii_digit())
}

/// Whether a noun is for something that people look up. "Named" is no form of "name".
fn is_value(noun: &str) -> bool {
    let terms = analysis::terms(noun);
    has(VALUES, noun) || (!noun.ends_with("ed") && terms.iter().any(|term| VALUE_TERMS.contains(term)))
}

fn is_plural(noun: &str) -> bool {
    noun.ends_with('s') && !["is", "ss", "us"].iter().any(|ending| noun.ends_with(ending))
}

fn is_person(noun: &str) -> bool {
    has(ROLES, noun) || noun.strip_suffix('s').is_some_and(|one| has(ROLES, one))
}

/// Whether the first word of a text keeps its capital within a sentence: "Anna", "VAT".
fn is_name(text: &str, first: &Word) -> bool {
    let written = text.get(first.span.clone()).unwrap_or_default();
    let word = first.text.as_str();
    let lists = [DETERMINERS, EXTREMES, VALUES, "last next"];
    let is_common = lists.iter().any(|list| has(list, word)) || thesaurus::knows(word);
    let is_abbreviation = written.chars().skip(1).any(char::is_uppercase);
    let is_capital = written.starts_with(char::is_uppercase);
    is_capital && (is_abbreviation || word.ends_with("'s") || !is_common)
}

fn has(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}
