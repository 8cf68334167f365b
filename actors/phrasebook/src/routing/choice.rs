//! Short replies to what Troupe asked: yes and no, and which of the offered tools. Pure.

use troupe_protocol::routing::Candidate;

use super::offers;
use crate::english::phrases::{self, Phrases};

#[derive(Clone, Copy, PartialEq)]
enum Word {
    Yes,
    No,
    /// Goes with both.
    Filler,
}

const PHRASES: [Phrases<Word>; 3] = [
    (
        Word::Yes,
        &[
            "yes",
            "y",
            "yep",
            "yeah",
            "yup",
            "ja",
            "oui",
            "si",
            "sí",
            "ok",
            "okay",
            "k",
            "sure",
            "sure thing",
            "of course",
            "certainly",
            "absolutely",
            "definitely",
            "fine",
            "alright",
            "all right",
            "go ahead",
            "go on",
            "go for it",
            "do it",
            "do that",
            "do so",
            "please do",
            "proceed",
            "continue",
            "approve",
            "approved",
            "i approve",
            "confirm",
            "confirmed",
            "i confirm",
            "correct",
            "exactly",
            "that's right",
            "that's correct",
            "sounds good",
            "looks good",
            "why not",
            "by all means",
            "make it so",
        ],
    ),
    (
        Word::No,
        &[
            "no",
            "n",
            "nope",
            "nah",
            "nein",
            "non",
            "no way",
            "no thanks",
            "no thank you",
            "not now",
            "not yet",
            "don't",
            "do not",
            "don't do it",
            "do not do it",
            "don't do that",
            "do not do that",
            "please don't",
            "please don't do it",
            "please do not",
            "please do not do it",
            "rather not",
            "i'd rather not",
            "better not",
            "stop",
            "stop it",
            "wait",
            "hold on",
            "cancel",
            "cancel it",
            "cancel that",
            "abort",
            "deny",
            "denied",
            "reject",
            "rejected",
            "never mind",
            "nevermind",
            "forget it",
            "forget that",
            "leave it",
            "leave that",
            "skip it",
            "skip that",
            "none",
            "none of them",
            "none of these",
            "neither",
        ],
    ),
    (
        Word::Filler,
        &[
            "please",
            "thanks",
            "thank you",
            "just",
            "now",
            "then",
            "and",
            "it",
            "that",
            "so",
            "well",
            "oh",
            "um",
            "hmm",
            "troupe",
        ],
    ),
];
/// Words for places in a list.
const PLACES: [&[&str]; 5] = [
    &["1", "first", "one", "1st"],
    &["2", "second", "two", "2nd"],
    &["3", "third", "three", "3rd"],
    &["4", "fourth", "four", "4th"],
    &["5", "fifth", "five", "5th"],
];
/// They may stand beside the place.
const BESIDE_PLACES: &[&str] = &[
    "the", "number", "no", "option", "choice", "tool", "please", "take", "use", "i", "mean", "meant", "want",
    "go", "with", "it's", "yes", "ok", "one",
];

/// Whether a message approves or denies; nothing if it is about something else, or says both.
pub fn consent(text: &str) -> Option<bool> {
    if text.trim_end().ends_with('?') {
        return None;
    }
    let words = phrases::meanings(text, &PHRASES)?;
    match (words.contains(&Word::Yes), words.contains(&Word::No)) {
        (true, false) => Some(true),
        (false, true) => Some(false),
        _ => None,
    }
}

/// What a reply to offered tools says.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Choice<'a> {
    Tool(&'a Candidate),
    /// None of them.
    Nothing,
}

/// The candidate that a reply names: by its place in the list, by its name, or with a yes, which means the first. Nothing if
/// the reply is about something else.
pub(super) fn choice<'a>(reply: &str, candidates: &'a [Candidate]) -> Option<Choice<'a>> {
    let offered = offers::named(candidates);
    if let Some(place) = place(reply) {
        return offered.get(place).map(Choice::Tool);
    }
    let plain = reply.trim().trim_end_matches('.').to_lowercase();
    let is_named = |candidate: &&Candidate| {
        let tool = candidate.tool.to_lowercase();
        plain == tool || plain == format!("{}/{tool}", candidate.server)
    };
    if let Some(candidate) = candidates.iter().find(is_named) {
        return Some(Choice::Tool(candidate));
    }
    match consent(reply)? {
        true => offered.first().map(Choice::Tool),
        false => Some(Choice::Nothing),
    }
}

/// The place in a list that a reply names, from 0: "2", "the second one".
fn place(reply: &str) -> Option<usize> {
    let words: Vec<String> = phrases::words(reply).into_iter().map(|word| word.text).collect();
    let place_of = |word: &String| PLACES.iter().position(|names| names.contains(&word.as_str()));
    let (at, place) = words
        .iter()
        .enumerate()
        .find_map(|(at, word)| Some((at, place_of(word)?)))?;
    let mut others = words.iter().enumerate().filter(|(other, _)| *other != at);
    others
        .all(|(_, word)| BESIDE_PLACES.contains(&word.as_str()))
        .then_some(place)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consent_is_clear_or_none() {
        for (reply, is_approved) in [
            ("yeah sure", Some(true)),
            ("Yes, please go ahead!", Some(true)),
            ("OK.", Some(true)),
            ("nah, leave it", Some(false)),
            ("No.", Some(false)),
            ("please don't do it", Some(false)),
            ("not sure", None),
            ("sure?", None),
            ("yes and no", None),
            ("yes, but at 10", None),
            ("thanks", None),
        ] {
            assert_eq!(consent(reply), is_approved, "{reply}");
        }
    }

    #[test]
    fn an_offered_tool_is_chosen_by_place_name_or_yes() {
        let candidate = |tool: &str, confidence| Candidate {
            server: "s".to_owned(),
            tool: tool.to_owned(),
            score: 1.0,
            lexical_score: 1.0,
            dense_score: None,
            confidence,
        };
        let candidates = [
            candidate("first", 0.4),
            candidate("second", 0.3),
            candidate("third", 0.1),
        ];
        for (reply, tool) in [
            ("2", Some("second")),
            ("the second one, please", Some("second")),
            ("Number 1.", Some("first")),
            ("yes", Some("first")),
            ("s/third", Some("third")),
            ("3", None),
            ("one more thing", None),
            ("what time is it?", None),
        ] {
            let chosen = choice(reply, &candidates);
            let expected = candidates
                .iter()
                .find(|candidate| Some(candidate.tool.as_str()) == tool);
            assert_eq!(chosen, expected.map(Choice::Tool), "{reply}");
        }
        assert_eq!(choice("none of these", &candidates), Some(Choice::Nothing));
    }
}
