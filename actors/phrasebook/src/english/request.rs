//! What a request asks for: to see something, or to have something changed.

use super::phrases::{self, Phrases, Word};
use troupe_assistant::tools::effect as tool_effect;

/// What a person wants.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wish {
    /// To see or know something.
    Look,
    /// To have something created, sent, changed or removed.
    Change,
    /// The words do not say.
    Unclear,
}

#[derive(Clone, Copy, PartialEq)]
enum Opening {
    /// "could you please"
    Polite,
    /// "hi", "no": only where it is set apart, or a request follows.
    Remark,
    /// "remind me what": only before a question.
    BeforeQuestion,
}

const OPENINGS: [Phrases<Opening>; 3] = [
    (
        Opening::Polite,
        &[
            "please",
            "pls",
            "can you",
            "could you",
            "would you",
            "will you",
            "can you tell me",
            "could you tell me",
            "do you know",
            "tell me",
            "let me know",
            "i want to know",
            "i'd like to know",
            "i would like to know",
            "i want to",
            "i'd like to",
            "i would like to",
            "i need to",
            "i want you to",
            "i need you to",
            "can i",
            "can we",
            "could i",
            "may i",
            "kindly",
            "troupe",
            "hey troupe",
            "just",
            "now",
            "then",
            "also",
        ],
    ),
    (
        Opening::Remark,
        &[
            "hi",
            "hello",
            "hey",
            "hi there",
            "hello there",
            "good morning",
            "good afternoon",
            "good evening",
            "yes",
            "yeah",
            "no",
            "nope",
            "nah",
            "ok",
            "okay",
            "alright",
            "thanks",
            "thank you",
            "great",
            "perfect",
            "sorry",
            "well",
            "oh",
            "oh wait",
            "no wait",
            "so",
            "actually",
            "never mind",
            "wait",
            "hold on",
            "hang on",
            "oops",
            "hmm",
            "um",
            "ah",
            "btw",
            "by the way",
            "one more thing",
            "one more question",
            "another question",
            "quick question",
            "different question",
        ],
    ),
    (
        Opening::BeforeQuestion,
        &[
            "remind me",
            "i wonder",
            "any idea",
            "show me",
            "let me see",
            "check",
        ],
    ),
];
/// How questions begin …
const QUESTION_WORDS: &[&str] = &[
    "am", "any", "are", "can", "could", "did", "do", "does", "had", "has", "have", "how", "how's", "is",
    "should", "was", "were", "what", "what's", "whats", "when", "when's", "where", "where's", "which", "who",
    "who's", "whose", "whom", "why", "will", "would", "isn't", "aren't", "doesn't", "don't", "didn't",
    "hasn't", "haven't", "won't", "what're", "how're", "where're", "who're",
];
/// … and requests to show something.
const LOOKING: &[&str] = &[
    "analyse",
    "analyze",
    "browse",
    "calculate",
    "cat",
    "check",
    "compare",
    "compute",
    "convert",
    "count",
    "describe",
    "display",
    "explain",
    "fetch",
    "find",
    "get",
    "give",
    "grep",
    "inspect",
    "list",
    "look",
    "lookup",
    "ls",
    "print",
    "query",
    "read",
    "search",
    "see",
    "show",
    "summarise",
    "summarize",
    "tell",
    "translate",
    "view",
    "preview",
    "verify",
    "validate",
    "select",
];
/// Requests to change something, beside those that tools are named after.
const CHANGING: &[&str] = &[
    "answer", "assign", "call", "change", "clean", "comment", "draft", "email", "empty", "erase", "file",
    "fork", "forward", "inform", "invite", "lock", "log", "mail", "make", "mark", "message", "note",
    "notify", "pause", "play", "raise", "record", "register", "remember", "remind", "rename", "reply",
    "report", "request", "reserve", "resume", "schedule", "share", "skip", "switch", "tag", "text", "turn",
    "unlock", "wipe",
];
/// Nouns after which a verb is none: "order status".
const NOUNS_BESIDE_VERBS: &[&str] = &[
    "history", "info", "list", "status", "summary", "of", "about", "from", "in",
];
/// What is written down with its name in front: "todo: buy stamps", "new task call the bank" …
const RECORDS: &[&str] = &[
    "appointment",
    "bug",
    "do",
    "event",
    "idea",
    "issue",
    "meeting",
    "memo",
    "note",
    "reminder",
    "task",
    "ticket",
    "todo",
];
/// … and what else is created with "new" in front.
const NEW_THINGS: &[&str] = &[
    "branch",
    "contact",
    "directory",
    "document",
    "file",
    "folder",
    "list",
    "page",
    "project",
];
/// Longest name in front of a record, in words.
const LABEL_WORDS_MAX: usize = 3;
/// They say nothing of what is wanted.
const UNCLEAR: &[&str] = &["run", "execute", "use", "do", "start", "try"];

fn is_verb(word: &str) -> bool {
    LOOKING.contains(&word) || CHANGING.contains(&word) || tool_effect::is_changing_verb(word)
}

fn is_question_word(word: &str) -> bool {
    QUESTION_WORDS.contains(&word)
}

/// Whether these words begin as requests and questions do.
fn begins_request(words: &[Word]) -> bool {
    words.len() > 1
        && words
            .first()
            .is_some_and(|first| is_question_word(&first.text) || is_verb(&first.text))
}

/// Whether these words are a request, perhaps with other openings before it: "then put butter on it".
fn leads_to_request(words: &[Word]) -> bool {
    const OPENINGS_MAX: usize = 4;
    let mut rest = words;
    for _ in 0..OPENINGS_MAX {
        if begins_request(rest) {
            return true;
        }
        match phrases::first_phrase(rest, &OPENINGS) {
            Some((_, count)) => rest = &rest[count..],
            None => return false,
        }
    }
    false
}

/// The request without greetings and polite words before it. All of the text if nothing else is left.
pub fn core(text: &str) -> &str {
    let words = phrases::words(text);
    let mut at = 0;
    while let Some((opening, count)) = phrases::first_phrase(&words[at..], &OPENINGS) {
        let rest = &words[at + count..];
        let (Some(last), Some(next)) = (words.get(at + count - 1), rest.first()) else {
            break;
        };
        let between = &text[last.span.end..next.span.start];
        let goes = match opening {
            Opening::Polite => true,
            Opening::Remark => {
                between.contains([',', '.', '!', ';', ':', '–', '\n']) || leads_to_request(rest)
            }
            Opening::BeforeQuestion => is_question_word(&next.text),
        };
        if !goes {
            break;
        }
        at += count;
    }
    let Some(last) = at.checked_sub(1).and_then(|last| words.get(last)) else {
        return text.trim();
    };
    let rest = text[last.span.end..].trim_start_matches([',', '!', ';', ':', '–', ' ', '\n', '\t']);
    rest.strip_prefix(". ").unwrap_or(rest).trim()
}

/// Whether a text begins as a request or a question of its own, not as the answer to one.
pub fn is_request(text: &str) -> bool {
    begins_request(&phrases::words(core(text)))
}

/// Whether a text begins as a question or as a wish to see something.
pub fn is_question(text: &str) -> bool {
    let words = phrases::words(core(text));
    let begins = |first: &Word| is_question_word(&first.text) || LOOKING.contains(&first.text.as_str());
    words.len() > 1 && words.first().is_some_and(begins)
}

/// Whether a request names something to create instead of saying so with a verb: "new note buy stamps", "todo: buy stamps".
pub fn creates(text: &str) -> bool {
    let core = core(text);
    let words = phrases::words(core);
    if let [first, second, ..] = words.as_slice()
        && first.text == "new"
    {
        let second = second.text.as_str();
        return RECORDS.contains(&second) || NEW_THINGS.contains(&second);
    }
    let Some((label, _)) = core.split_once(": ") else {
        return false;
    };
    let label = phrases::words(label);
    let (Some(first), Some(last)) = (label.first(), label.last()) else {
        return false;
    };
    let is_name = label.len() == 1 || !(is_verb(&first.text) || is_question_word(&first.text));
    is_name && label.len() <= LABEL_WORDS_MAX && RECORDS.contains(&last.text.as_str())
}

/// Whether a request is to create something that is written down: "make a note that …", "create a calendar event", and what
/// [`creates`] finds.
pub fn names_new_record(text: &str) -> bool {
    const VERBS: [&str; 3] = ["add", "create", "make"];
    /// What follows them is where it belongs: "add a label to the issue".
    const PREPOSITIONS: [&str; 6] = ["for", "from", "in", "of", "on", "to"];
    /// Words before the record: "a new calendar *event*".
    const WORDS_BEFORE_MAX: usize = 3;
    let words = phrases::words(core(text));
    let begins = words
        .first()
        .is_some_and(|first| VERBS.contains(&first.text.as_str()));
    let mut named = words
        .iter()
        .skip(1)
        .take(WORDS_BEFORE_MAX + 1)
        .map(|word| word.text.as_str())
        .take_while(|word| !PREPOSITIONS.contains(word));
    creates(text) || (begins && named.any(|word| RECORDS.contains(&word)))
}

/// What a request asks for.
pub fn wish(text: &str) -> Wish {
    let core = core(text);
    let words = phrases::words(core);
    let word = |at: usize| words.get(at).map(|word| word.text.as_str()).unwrap_or_default();
    let (first, second) = (word(0), word(1));
    let is_noun = NOUNS_BESIDE_VERBS.contains(&second);
    match first {
        "" => Wish::Unclear,
        "new" => Wish::Change,
        "open" if matches!(second, "a" | "an" | "new") => Wish::Change,
        "open" => Wish::Look,
        first if UNCLEAR.contains(&first) => Wish::Unclear,
        // "tell Bob that lunch is ready"
        "tell" if !matches!(second, "" | "me" | "us") => Wish::Change,
        "delete" | "insert" | "drop" | "update" => Wish::Change,
        first if is_question_word(first) || LOOKING.contains(&first) => Wish::Look,
        _ if is_verb(first) && !is_noun => Wish::Change,
        // "bug: the login fails"
        _ if core.contains(": ") => Wish::Unclear,
        // "weather in Oslo", "git log of /srv/app"
        _ => Wish::Look,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn openings_are_left_out_where_a_request_follows() {
        for (text, rest) in [
            ("Could you please tell me the time in Rome?", "the time in Rome?"),
            ("hi, what's the weather in Paris", "what's the weather in Paris"),
            ("no, what time is it in Oslo?", "what time is it in Oslo?"),
            ("remind me what the status is", "what the status is"),
            ("remind me to call Tom", "remind me to call Tom"),
            ("no files in /tmp", "no files in /tmp"),
            ("oh wait, show my notes", "show my notes"),
            ("by the way what time is it in Oslo?", "what time is it in Oslo?"),
            ("ok then put tea on it", "put tea on it"),
            ("ok so btw what's on the list", "what's on the list"),
            ("wait for the build", "wait for the build"),
            ("please run ./build.sh", "run ./build.sh"),
            ("hello", "hello"),
        ] {
            assert_eq!(core(text), rest, "{text}");
        }
    }

    #[test]
    fn looking_is_told_from_changing() {
        for (text, wanted) in [
            ("what is in the calendar?", Wish::Look),
            ("calendar events from 1 to 5 March", Wish::Look),
            ("open notes.txt", Wish::Look),
            ("open a ticket for the printer", Wish::Change),
            ("can you delete the old branch?", Wish::Change),
            ("order status of 12", Wish::Look),
            ("tell us the time", Wish::Look),
            ("tell Bob that lunch is ready", Wish::Change),
            ("put lunch in the calendar", Wish::Change),
            ("run SELECT 1", Wish::Unclear),
            ("delete from orders where id = 3", Wish::Change),
        ] {
            assert_eq!(wish(text), wanted, "{text}");
        }
    }

    #[test]
    fn a_name_in_front_asks_to_create() {
        for text in [
            "note: wifi",
            "to-do: buy stamps",
            "shopping note: milk",
            "new task call the bank",
            "please new folder x",
        ] {
            assert!(creates(text) && names_new_record(text), "{text}");
        }
        assert!(names_new_record("make a note that it rains") && names_new_record("create a calendar event"));
        assert!(!names_new_record("add a label to the issue") && !names_new_record("which notes are new?"));
        for text in [
            "new york time",
            "new emails",
            "delete note: wifi",
            "find task: x",
            "time: 10",
        ] {
            assert!(!creates(text), "{text}");
        }
    }

    #[test]
    fn a_reply_is_no_request() {
        for text in ["Li Chen", "/srv/app", "the long way home", "Tokyo"] {
            assert!(!is_request(text), "{text}");
        }
        for text in ["show the git log", "what time is it?", "ok, list my files"] {
            assert!(is_request(text), "{text}");
        }
    }
}
