//! Notes of memory servers: "remember that …", "where is the spare key?", "forget the note about the key".

use std::borrow::Cow;
use std::sync::{Arc, LazyLock};

use jiff::Zoned;
use regex::Regex;
use serde_json::{Value, json};

use super::abilities::{self, Ability, DELETIONS, ENTITY_NAMES, QUERY, Toolbox};
use super::question::{ContentWord, Question};
use super::shown::Shown;
use super::steps::{self, Step};
use super::{Finding, file_texts, known_notes, likeness, reminders, stated_facts, told_notes};
use crate::conversation::ahead::Lookup;
use crate::conversation::state::Routed;
use crate::router::index::document::ToolDocument;
use crate::router::planner::Arguments;
use crate::router::wording::request;
use troupe_models::pattern::constant;

pub(super) const SUBJECT: &str = "notes";
/// Searches with a single word for one message.
const SEARCHES_MAX: usize = 3;
/// Longest name of a note, in characters.
const NAME_CHARS_MAX: usize = 60;

static SAVE: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:remember|memori[sz]e|note(?: down)?|keep in mind|don['’]t forget|(?:add|make|save|take|write)(?: down)? a (?:memo|note)|(?:add|put|save|store|write)(?: this| it)? (?:in|into|to) (?:(?:my|the|your) )?(?:memory|notes))(?: that\b|:)?\s+(.+)$",
    )
});
/// "called party that says bring a cake"
static TITLED: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r#"(?i)^(?:called|named|titled) ["'“‘]?(.+?)["'”’]?(?: (?:saying|that (?:reads|says)|with the text):?|:) (.+)$"#,
    )
});
static READ_ALL: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:what (?:did i (?:ask|tell) you to remember|do you (?:know|remember) about (?:me|us)|do you remember|did i (?:just )?tell you|have you noted)|search my memory for (?:me|myself|us)|(?:list|show|tell)(?: me)? (?:all|everything|what)(?: that)? you (?:know|remember)|(?:list|read|show)(?: me)?(?: all| everything)?(?: in| of)? (?:my|the|your) (?:memories|memory|notes)|what(?:'s|’s| is) in (?:my|the|your) (?:memory|notes)|(?:what|which) notes (?:are there|do (?:i|we|you) have))$",
    )
});
static FIND: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:search my memory for|do you (?:know|remember)|what did i (?:note|say|tell you|write down) about|(?:find|search|show)(?: me)? (?:my|the) notes? (?:about|for|on))\s+(.+)$",
    )
});
/// "my shoe size is 39, keep that in mind"
static SAVE_THAT: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(.+?)[,;.:]? (?:(?:and|so) )?(?:please )?(?:(?:bear|keep) (?:it|that|this) in mind|don['’]t forget (?:it|that|this)|make a note of (?:it|that|this)|note (?:it|that|this) down|remember (?:it|that|this))$",
    )
});
static FORGET: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^(?:(?:delete|erase|forget|remove) (?:(?:my|that|the|your) )?(?:memo|notes?) (?:about|for|of|on|that|with)|forget (?:(?:all|everything|what) (?:i|we)(?: have|['’]ve)? (?:said|told you) )?about|forget (?:my|that|the))\s+(.+)$",
    )
});

/// "forget Anna's address", "forget Anna Berg"
static FORGET_OWNED: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)^forget ((?:\p{L}{3,}['’]s|\p{L}{4,}s) \p{L}.*|(?-i:\p{Lu}\p{Ll}{2,}(?: \p{Lu}\p{L}+){0,2}))$",
    )
});

/// What a message that names notes leads to; nothing if it names none. `is_open` tells whether no other tool fits.
pub(super) async fn answer(
    question: &Question<'_>,
    is_open: bool,
    shown: &Shown,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let around = lookup.around;
    let reminder =
        reminders::asked(question.text).filter(|_| is_open && toolbox.first(Ability::CreateTask).is_none());
    if let Some(text) = reminder {
        let text = reminders::dated(&text, &Zoned::now());
        let routed = known_notes::saved(&text, None, toolbox, lookup).await?;
        return Some(steps::noted(routed, reminders::NOTE));
    }
    let noted = saved(question.text).or_else(|| stated_facts::read(question.text));
    if let Some(text) = noted.filter(|_| is_open) {
        let corrected = shown.corrected.as_deref().map(Question::read);
        let wrong = corrected.as_ref().and_then(|question| saved(question.text));
        let now = Zoned::now();
        let said = |text: &str| reminders::dated(&titled(text), &now).into_owned();
        let (text, wrong) = (said(text), wrong.map(said));
        return known_notes::saved(&text, wrong.as_deref(), toolbox, lookup).await;
    }
    if READ_ALL.is_match(question.text) {
        let read = toolbox.first(Ability::ReadNotes)?;
        return Some(steps::calls(vec![(read, Arguments::new())], SUBJECT, &around));
    }
    let forgotten = FORGET.captures(question.text).or_else(|| {
        let found = FORGET_OWNED.captures(question.text)?;
        (!request::is_question(&found[1])).then_some(found)
    });
    if let Some(found) = forgotten {
        let about = Question::read(found.get(1)?.as_str());
        let notes = match search(&about, toolbox, lookup).await {
            Search::Unavailable => return None,
            Search::Nothing => Vec::new(),
            // Only what the message names is deleted.
            Search::Found { mut notes, .. } => {
                notes.retain(|note| about.is_in(&note.to_string()));
                notes
            }
        };
        return match notes.is_empty() {
            true => Some(Routed::Said(format!("There is no note about “{}”.", about.text))),
            false => Some(steps::changes(
                vec![deletion(&notes, &about, toolbox)?],
                SUBJECT,
                &around,
            )),
        };
    }
    let found = FIND.captures(question.text)?;
    let about = Question::read(found.get(1)?.as_str());
    match find(&about, toolbox, lookup).await {
        Finding::Found(routed) => Some(*routed),
        // Notes may be files, too.
        Finding::Nothing => match file_texts::find(&about, true, toolbox, lookup).await {
            Finding::Found(routed) => Some(*routed),
            _ => Some(Routed::Said(format!("I have no note about “{}”.", about.text))),
        },
        Finding::Unavailable => None,
    }
}

/// The sentence that a message asks to remember.
pub(super) fn saved(message: &str) -> Option<&str> {
    if let Some(found) = SAVE.captures(message) {
        return Some(found.get(1)?.as_str());
    }
    let text = SAVE_THAT.captures(message)?.get(1)?.as_str();
    (!request::is_request(text)).then_some(text)
}

/// A note with its title in front: "called party that says bring a cake" is "party: bring a cake".
fn titled(text: &str) -> Cow<'_, str> {
    match TITLED.captures(text) {
        Some(found) => Cow::Owned(format!("{}: {}", &found[1], &found[2])),
        None => Cow::Borrowed(text),
    }
}

/// The notes that have all words of a question.
pub(super) async fn find(question: &Question<'_>, toolbox: &Toolbox, lookup: &mut Lookup<'_>) -> Finding {
    match search(question, toolbox, lookup).await {
        Search::Unavailable => Finding::Unavailable,
        Search::Nothing => told_notes::with_accents(question, toolbox, lookup).await,
        Search::Found { step, .. } => {
            Finding::Found(Box::new(steps::calls(vec![step], SUBJECT, &lookup.around)))
        }
    }
}

enum Search {
    Unavailable,
    Nothing,
    /// The search that finds notes, and those that are meant.
    Found {
        step: Step,
        notes: Vec<Value>,
    },
}

/// Searches for all words together, then for each: some servers find only what has the query as it is.
async fn search(question: &Question<'_>, toolbox: &Toolbox, lookup: &mut Lookup<'_>) -> Search {
    let mut by_length: Vec<&ContentWord> = question.words.iter().collect();
    by_length.sort_by_key(|word| std::cmp::Reverse(word.stem().len()));
    let said: Vec<&str> = question.words.iter().map(|word| word.text.as_str()).collect();
    let mut queries = vec![said.join(" ")];
    queries.extend(
        by_length
            .iter()
            .take(SEARCHES_MAX)
            .map(|word| word.stem().to_owned()),
    );
    if said.is_empty() {
        return Search::Unavailable;
    }
    let mut outcome = Search::Unavailable;
    for tool in toolbox.all(Ability::SearchNotes) {
        for query in &queries {
            let Some((arguments, notes)) = notes(&tool, query, lookup).await else {
                break;
            };
            outcome = Search::Nothing;
            let meant = notes.into_iter().filter(|note| is_meant(note, question));
            let meant: Vec<Value> = meant.collect();
            if !meant.is_empty() {
                return Search::Found {
                    notes: meant,
                    step: (Arc::clone(&tool), arguments),
                };
            }
        }
    }
    outcome
}

/// Whether a note has all words of a question.
pub(super) fn is_meant(note: &Value, question: &Question<'_>) -> bool {
    let note = note.to_string();
    question.is_answered_by(&note) || likeness::has_meanings(&note, &question.words)
}

/// The notes that a search finds; nothing if its result cannot be read as a list of notes.
pub(super) async fn notes(
    tool: &ToolDocument,
    query: &str,
    lookup: &mut Lookup<'_>,
) -> Option<(Arguments, Vec<Value>)> {
    let arguments = abilities::arguments(tool, &[(QUERY, json!(query))])?;
    let notes = listed(lookup.value(tool, &arguments).await?)?;
    Some((arguments, notes))
}

/// The notes and relations of a result; nothing if it has no list.
pub(super) fn listed(result: Value) -> Option<Vec<Value>> {
    match result {
        Value::Array(notes) => Some(notes),
        Value::Object(graph) => {
            let lists: Vec<Vec<Value>> = graph
                .into_iter()
                .filter_map(|(_, value)| match value {
                    Value::Array(list) => Some(list),
                    _ => None,
                })
                .collect();
            lists.into_iter().reduce(|mut all, more| {
                all.extend(more);
                all
            })
        }
        _ => None,
    }
}

/// The call that deletes what notes say about a question: whole notes, or some observations of notes that say more.
fn deletion(notes: &[Value], about: &Question<'_>, toolbox: &Toolbox) -> Option<Step> {
    let name = |note: &Value| note.get("name").and_then(Value::as_str).map(str::to_owned);
    let said = |note: &Value| {
        let observations = note.get("observations").and_then(Value::as_array);
        let texts = observations.into_iter().flatten().filter_map(Value::as_str);
        texts.map(str::to_owned).collect::<Vec<String>>()
    };
    let is_whole = |note: &&Value| {
        let is_named = name(note).is_some_and(|name| about.is_in(&name));
        is_named || said(note).len() <= 1
    };
    let whole: Vec<String> = notes.iter().filter(is_whole).filter_map(name).collect();
    if !whole.is_empty() {
        let delete = toolbox.first(Ability::DeleteNotes)?;
        let arguments = abilities::arguments(&delete, &[(ENTITY_NAMES, json!(whole))])?;
        return Some((delete, arguments));
    }
    let deletion = |note: &Value| {
        let observations = said(note).into_iter().filter(|text| about.is_in(text));
        let observations: Vec<String> = observations.collect();
        let name = name(note)?;
        (!observations.is_empty()).then(|| json!({"entityName": name, "observations": observations}))
    };
    let deletions: Vec<Value> = notes.iter().filter_map(deletion).collect();
    let delete = toolbox.first(Ability::DeleteObservations)?;
    let arguments = abilities::arguments(&delete, &[(DELETIONS, json!(deletions))])?;
    (!deletions.is_empty()).then_some((delete, arguments))
}

/// Who or what a sentence is about: "my sister Ida" in "my sister Ida lives in Aarhus"; nothing if it has no known verb.
pub(super) fn subject(text: &str) -> Option<&str> {
    const VERBS: &[&str] = &[
        " is ",
        " are ",
        " was ",
        " has ",
        " = ",
        ": ",
        " am ",
        " can ",
        " comes ",
        " costs ",
        " goes ",
        " go ",
        " hates ",
        " have ",
        " likes ",
        " live ",
        " lives ",
        " loves ",
        " need ",
        " needs ",
        " owes ",
        " owns ",
        " plays ",
        " prefers ",
        " speaks ",
        " studies ",
        " wants ",
        " wears ",
        " were ",
        " will ",
        " works ",
    ];
    let end = VERBS.iter().filter_map(|verb| text.find(*verb)).min()?;
    let subject = &text[..end];
    Some(subject.strip_prefix("the ").unwrap_or(subject).trim())
}

/// A sentence as the list of entities that memory servers take; nothing if it asks for a reminder.
pub(super) fn note(text: &str) -> Option<Value> {
    const POINTERS: [&str; 5] = ["it", "that", "them", "these", "this"];
    // "Remember to call Ann" asks to be reminded, and "remember that" says nothing by itself.
    let lower = text.to_lowercase();
    if lower.starts_with("to ") || POINTERS.contains(&lower.as_str()) {
        return None;
    }
    let name: String = subject(text)
        .unwrap_or_else(|| text.strip_prefix("the ").unwrap_or(text).trim())
        .chars()
        .take(NAME_CHARS_MAX)
        .collect();
    Some(json!([{"name": name, "entityType": "note", "observations": [text]}]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_note_is_taken_as_it_was_said() {
        let saved = |message| SAVE.captures(message).map(|found| found[1].to_owned());
        for (message, text) in [
            (
                "remember that Anna's birthday is on 4 March",
                Some("Anna's birthday is on 4 March"),
            ),
            (
                "note: the spare key is at Mrs Hansen's",
                Some("the spare key is at Mrs Hansen's"),
            ),
            (
                "save a note that the bin goes out on Monday",
                Some("the bin goes out on Monday"),
            ),
            ("add to memory: Ben plays chess", Some("Ben plays chess")),
            ("do you remember Anna", None),
            ("which notes are there", None),
        ] {
            assert_eq!(saved(message).as_deref(), text, "{message}");
        }
        assert_eq!(
            note("the spare key is at Mrs Hansen's"),
            Some(
                json!([{"name": "spare key", "entityType": "note", "observations": ["the spare key is at Mrs Hansen's"]}])
            )
        );
        assert_eq!(subject("my brother Tom lives in Graz"), Some("my brother Tom"));
        assert_eq!(subject("good luck with the exam"), None);
        assert_eq!(
            titled("called party that says bring a cake"),
            "party: bring a cake"
        );
        assert_eq!(titled("the party is at eight"), "the party is at eight");
        assert_eq!(note("to call Anna"), None);
        assert_eq!(note("that"), None);
        let noted = |message| SAVE_THAT.captures(message).map(|found| found[1].to_owned());
        for (message, text) in [
            (
                "my locker is number 12, please remember that",
                Some("my locker is number 12"),
            ),
            (
                "the bins go out on Monday. Don't forget it",
                Some("the bins go out on Monday"),
            ),
            ("I don't remember", None),
        ] {
            assert_eq!(noted(message).as_deref(), text, "{message}");
        }
    }

    #[test]
    fn questions_for_notes_are_recognised() {
        for message in [
            "what did I ask you to remember",
            "what did I just tell you",
            "search my memory for me",
            "show my notes",
        ] {
            assert!(READ_ALL.is_match(message), "{message}");
        }
        assert!(
            !READ_ALL.is_match("show my notes.txt") && !READ_ALL.is_match("what do you remember about Ben")
        );
        for message in [
            "forget the note about the spare key",
            "forget what I told you about the locker",
            "forget everything we said about the party",
            "forget the locker",
        ] {
            assert!(FORGET.is_match(message), "{message}");
        }
        assert!(!FORGET.is_match("forget it") && !FORGET.is_match("forget that"));
        assert!(
            FORGET_OWNED.is_match("forget annas shoe size") && FORGET_OWNED.is_match("forget Ben's address")
        );
        assert!(!FORGET_OWNED.is_match("forget it's late") && !FORGET_OWNED.is_match("forget about it"));
        assert!(FIND.is_match("do you remember the wifi password") && !FIND.is_match("do you like jazz"));
    }

    #[test]
    fn of_a_note_that_says_more_only_a_part_is_deleted() {
        let toolbox = Toolbox::of(Vec::new());
        let notes = [json!({"name": "Ben", "observations": ["plays chess", "lives in Kiel"]})];
        // Without a tool for a part, the note stays as it is.
        assert!(deletion(&notes, &Question::read("chess"), &toolbox).is_none());
    }
}
