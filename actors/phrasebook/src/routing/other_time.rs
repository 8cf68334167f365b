//! Questions for another time than that of the clock. Tools that tell the time answer none of them.

use crate::english::phrases::{self, Word};
use troupe_assistant::words::places as place;

/// Whether a question means another time than that of the clock: "what time is my flight?", "how much time is left?"
pub fn is_meant(text: &str) -> bool {
    let words = phrases::words(text);
    is_time_of_event(text, &words) || is_amount_or_occasion(&words) || is_of_owner(text)
}

/// Whether a question is for the time of a person or thing: "Ada's time", "my best time", "the time of the winner".
pub fn is_of_owner(text: &str) -> bool {
    const OWNERS: [&str; 6] = ["her", "his", "its", "my", "our", "their"];
    const CONTRACTIONS: [&str; 12] = [
        "he's", "here's", "how's", "it's", "let's", "she's", "that's", "there's", "what's", "when's",
        "where's", "who's",
    ];
    /// Words beside "time" in questions for the clock: "my local time", "Ada's time zone".
    const OF_CLOCK: [&str; 7] = ["current", "local", "now", "present", "right", "zone", "zones"];
    /// "What is 3 pm *in* our time?"
    const BEFORE_ZONES: [&str; 4] = ["in", "into", "on", "to"];
    let words = phrases::words(text);
    let places = place::places(text);
    let word = |at: Option<usize>| at.and_then(|at| words.get(at));
    let said = |at: Option<usize>| word(at).map_or("", |word| word.text.as_str());
    let is_place = |owner: &Word| {
        let mut spans = places.iter().map(|place| &place.span);
        spans.any(|span| span.start < owner.span.end && owner.span.start < span.end)
    };
    let is_owner = |at: Option<usize>| {
        word(at).is_some_and(|owner| {
            let name = owner.text.as_str();
            let is_name = name.ends_with("'s") && !CONTRACTIONS.contains(&name) && !is_place(owner);
            is_name || (OWNERS.contains(&name) && places.is_empty())
        }) && !BEFORE_ZONES.contains(&said(at.and_then(|at| at.checked_sub(1))))
    };
    (0..words.len()).any(|at| {
        let (before, behind) = (at.checked_sub(1), Some(at + 1));
        let is_time = matches!(said(Some(at)), "time" | "times");
        let is_of_clock = OF_CLOCK.contains(&said(before)) || OF_CLOCK.contains(&said(behind));
        // "The time of day"
        let is_of_thing = said(behind) == "of"
            && places.is_empty()
            && !(at + 2..=at + 3).any(|at| matches!(said(Some(at)), "day" | "night" | "year"));
        is_time
            && !is_of_clock
            && (is_owner(before) || is_owner(before.and_then(|at| at.checked_sub(1))) || is_of_thing)
    })
}

/// "how *much time*", "the *last time*", "*time off*", "how many *times*"
fn is_amount_or_occasion(words: &[Word]) -> bool {
    const BEFORE: [&str; 13] = [
        "enough", "every", "first", "got", "have", "last", "less", "little", "more", "much", "next",
        "second", "some",
    ];
    const AFTER: [&str; 6] = ["left", "off", "remaining", "sheet", "sheets", "spent"];
    const COUNTING: [&str; 4] = ["few", "many", "several", "three"];
    words.windows(2).any(|pair| {
        let [first, second] = pair else { return false };
        match (first.text.as_str(), second.text.as_str()) {
            (before, "time") => BEFORE.contains(&before),
            ("time", after) => AFTER.contains(&after),
            (before, "times") => COUNTING.contains(&before),
            _ => false,
        }
    })
}

/// "what time is my flight?"
fn is_time_of_event(text: &str, words: &[Word]) -> bool {
    const VERBS: [&str; 8] = ["are", "did", "do", "does", "is", "should", "was", "will"];
    /// After them the question is for the time of the clock: "what time do you have?"
    const OF_CLOCK: [&str; 12] = [
        "at",
        "currently",
        "here",
        "in",
        "it",
        "midnight",
        "noon",
        "now",
        "right",
        "there",
        "we",
        "you",
    ];
    let of_event = words.windows(4).find(|four| {
        let [which, time, verb, _] = four else {
            return false;
        };
        matches!(which.text.as_str(), "what" | "which")
            && time.text == "time"
            && VERBS.contains(&verb.text.as_str())
    });
    let Some([.., subject]) = of_event else {
        return false;
    };
    let is_place = place::places(text)
        .iter()
        .any(|place| place.span.start == subject.span.start);
    let is_number = subject.text.starts_with(|first: char| first.is_ascii_digit());
    !is_place && !is_number && !OF_CLOCK.contains(&subject.text.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_times_are_not_that_of_the_clock() {
        for text in [
            "what time is my flight?",
            "what time does the meeting start?",
            "how much time do I have left?",
            "when was the last time we met?",
            "do I have time on Friday?",
            "how many times did it rain?",
            "what was Greta Holm's time?",
            "What’s Sydney Reed’s best time over 5 km?",
            "what was my time in the second lap",
            "what is the time of the winner?",
        ] {
            assert!(is_meant(text), "{text}");
        }
        for text in [
            "what time is it in Tokyo?",
            "if it's 3 pm in Rome, what time is it here?",
            "what time is 3 pm Rome in Oslo",
            "what time do you have",
            "time in Oslo",
            "do you have the time?",
            "what is the time right now?",
            "what's the time?",
            "what is Tokyo's time?",
            "what's Greta's local time",
            "what's the time of day?",
            "what is 3 pm in our time?",
        ] {
            assert!(!is_meant(text), "{text}");
        }
    }
}
