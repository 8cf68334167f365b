//! Short forms and typing errors of everyday words. Names, quoted text, paths and addresses stay as they are.
//!
//! A wrong correction is worse than none: only words that neither the tools nor English know are corrected, and only where one
//! letter is missing, doubled, added or swapped with its neighbour.

use std::borrow::Cow;

use super::{paraphrases, phone_numbers};
use crate::routing::arguments::dictation;
use troupe_assistant::words::places as place;

/// Longer texts are no quickly typed questions, in bytes.
const QUESTION_BYTES_MAX: usize = 300;
/// Shorter words are corrected only where two letters are swapped, in bytes …
const SHORT_BYTES: usize = 5;
/// … and shorter ones never.
const CORRECTED_BYTES_MIN: usize = 4;

/// Short forms and frequent errors, with what they stand for.
const SHORT_FORMS: &[(&str, &str)] = &[
    ("2moro", "tomorrow"),
    ("adress", "address"),
    ("arent", "aren't"),
    ("avaliable", "available"),
    ("calender", "calendar"),
    ("calenders", "calendars"),
    ("commited", "committed"),
    ("didnt", "didn't"),
    ("doesnt", "doesn't"),
    ("dont", "don't"),
    ("emials", "emails"),
    ("hasnt", "hasn't"),
    ("hav", "have"),
    ("havent", "haven't"),
    ("hows", "how's"),
    ("isnt", "isn't"),
    ("msg", "message"),
    ("msgs", "messages"),
    ("plz", "please"),
    ("pls", "please"),
    ("rn", "right now"),
    ("teh", "the"),
    ("thru", "through"),
    ("tmr", "tomorrow"),
    ("tmrw", "tomorrow"),
    ("tmw", "tomorrow"),
    ("tommorow", "tomorrow"),
    ("tommorrow", "tomorrow"),
    ("u", "you"),
    ("ur", "your"),
    ("wanna", "want to"),
    ("wasnt", "wasn't"),
    ("wat", "what"),
    ("wats", "what's"),
    ("whats", "what's"),
    ("whatsthe", "what's the"),
    ("wen", "when"),
    ("wheres", "where's"),
    ("whens", "when's"),
    ("whos", "who's"),
    ("wich", "which"),
    ("wut", "what"),
    ("yr", "your"),
];
/// Commands of a shell that people type before a path, with what they ask for.
const COMMANDS: &[(&str, &str)] = &[
    ("cat", "read"),
    ("less", "read"),
    ("ls", "list the files in"),
    ("dir", "list the files in"),
    ("mkdir", "create the directory"),
];
/// Words that are corrected to. None is one letter away from another English word, but for those in [`OTHER_WORDS`].
const EVERYDAY: &[&str] = &[
    "address",
    "appointment",
    "appointments",
    "birthday",
    "branches",
    "calendar",
    "changes",
    "closed",
    "columns",
    "commits",
    "convert",
    "create",
    "current",
    "customer",
    "customers",
    "database",
    "delete",
    "describe",
    "difference",
    "directory",
    "document",
    "documents",
    "email",
    "emails",
    "events",
    "files",
    "file",
    "folder",
    "folders",
    "forecast",
    "holiday",
    "holidays",
    "inbox",
    "invoice",
    "issues",
    "list",
    "mail",
    "many",
    "meeting",
    "meetings",
    "member",
    "members",
    "message",
    "messages",
    "month",
    "much",
    "number",
    "open",
    "opening",
    "order",
    "orders",
    "owner",
    "password",
    "people",
    "phone",
    "please",
    "price",
    "project",
    "read",
    "repository",
    "schedule",
    "search",
    "send",
    "show",
    "status",
    "tables",
    "telephone",
    "temperature",
    "time",
    "today",
    "tomorrow",
    "uncommitted",
    "unread",
    "vacation",
    "weather",
    "weekend",
    "what",
    "when",
    "where",
    "which",
    "with",
    "write",
    "yesterday",
];
/// The same for verbs in all forms, and for days and months.
const VERBS_AND_DATES: &str = "arrive arrived arriving beginning believe borrow borrowed borrowing bought \
                               bringing brought cancel cancelled coming deliver delivered delivering \
                               driving finish finished forget forgot forgotten getting happen happened \
                               happening having invited leaving making opened ordered ordering putting \
                               receive received remember repair repaired return returned running sending \
                               shopping spending started starting stopped swimming taking talking visited \
                               visiting waiting working writing written monday tuesday wednesday thursday \
                               friday saturday sunday january february august september october november \
                               december";
/// English words that are near one of these.
const OTHER_WORDS: &[&str] = &[
    "binging", "brining", "canceled", "chancel", "change", "combing", "commit", "comping", "concert",
    "covert", "crate", "cremate", "crete", "currents", "deplete", "deriving", "director", "diving", "even",
    "evens", "finnish", "flies", "halving", "heaving", "issuers", "item", "mali", "marking", "masking",
    "massage", "massages", "melting", "munch", "pairs", "pleas", "retuned", "settle", "sopping", "stared",
    "staring", "startled", "stated", "stating", "stats", "statues", "statutes", "stratus", "tablets",
    "tacking", "tales", "tanking", "tasking", "vocation", "whether", "woking", "writhing",
];
/// Before them a word may be the name of a city.
const BEFORE_CITIES: &[&str] = &[
    "in", "at", "for", "to", "from", "and", "near", "new", "of", "about", "time", "weather",
];
/// Large cities, to which their misspelled names are corrected.
const CITIES: &[&str] = &[
    "amsterdam",
    "auckland",
    "bangkok",
    "barcelona",
    "beijing",
    "berlin",
    "brussels",
    "budapest",
    "chicago",
    "copenhagen",
    "dublin",
    "frankfurt",
    "hamburg",
    "helsinki",
    "houston",
    "istanbul",
    "johannesburg",
    "lisbon",
    "london",
    "madrid",
    "melbourne",
    "montreal",
    "moscow",
    "munich",
    "nairobi",
    "paris",
    "seattle",
    "shanghai",
    "singapore",
    "stockholm",
    "sydney",
    "tokyo",
    "toronto",
    "vancouver",
    "vienna",
    "warsaw",
    "york",
    "zurich",
];

/// The question in its usual form, with short forms written out and typing errors corrected. `is_known` tells the words that tools
/// use.
pub fn corrected(question: &str, is_known: impl Fn(&str) -> bool) -> Cow<'_, str> {
    let spelled = phone_numbers::written_out(spelled(question, &is_known));
    match paraphrases::usual_form(&spelled, is_known) {
        Some(usual) => Cow::Owned(usual),
        None => spelled,
    }
}

fn spelled(question: &str, is_known: impl Fn(&str) -> bool) -> Cow<'_, str> {
    // Code and SQL have short words of their own.
    let is_code =
        question.contains(['\n', '=', '{', '*', ';']) || question.to_lowercase().contains("select ");
    if question.len() > QUESTION_BYTES_MAX || is_code {
        return Cow::Borrowed(question);
    }
    if let Some(request) = command(question) {
        return Cow::Owned(request);
    }
    let end = dictation::find(question).map_or(question.len(), |piece| piece.span.start);
    let mut text = String::new();
    let (mut copied, mut is_quoted, mut before) = (0, false, "");
    for (begin, token) in tokens(&question[..end]) {
        let quotes = token.matches(['"', '`', '“', '”']).count();
        let was_quoted = is_quoted;
        is_quoted ^= quotes % 2 == 1;
        let may_be_city = BEFORE_CITIES.iter().any(|word| word.eq_ignore_ascii_case(before));
        before = token;
        let word = token.trim_end_matches(['?', '!', ',', '.', ';', ':']);
        let is_plain = quotes == 0 && !was_quoted && word.chars().all(|c| c.is_alphanumeric() || c == '\'');
        let Some(corrected) = Some(word)
            .filter(|_| is_plain)
            .and_then(|word| correction(word, may_be_city, &is_known))
        else {
            continue;
        };
        text.push_str(&question[copied..begin]);
        text.push_str(&corrected);
        copied = begin + word.len();
    }
    if copied == 0 {
        return Cow::Borrowed(question);
    }
    text.push_str(&question[copied..]);
    Cow::Owned(text)
}

/// What a command with one path asks for: "ls /srv".
fn command(question: &str) -> Option<String> {
    let (name, path) = question.trim().split_once(' ')?;
    let is_path = path.contains(['/', '\\', '.']) && !path.contains(char::is_whitespace);
    let (_, request) = COMMANDS.iter().find(|(command, _)| *command == name)?;
    is_path.then(|| format!("{request} {path}"))
}

/// What is between blanks, with where it begins.
fn tokens(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let begin_of = move |token: &str| token.as_ptr() as usize - text.as_ptr() as usize;
    text.split_whitespace().map(move |token| (begin_of(token), token))
}

fn correction(word: &str, may_be_city: bool, is_known: &impl Fn(&str) -> bool) -> Option<String> {
    let lower = word.to_lowercase();
    let is_name = word.starts_with(char::is_uppercase);
    if let Some((_, meant)) = SHORT_FORMS.iter().find(|(short, _)| *short == lower) {
        return (!is_known(&lower)).then(|| (*meant).to_owned());
    }
    let mut further = VERBS_AND_DATES.split(' ');
    let is_word = is_known(&lower)
        || OTHER_WORDS.contains(&lower.as_str())
        || EVERYDAY.contains(&lower.as_str())
        || further.any(|known| known == lower);
    // "The customer's address" is not for customers.
    let is_plain = lower.bytes().all(|byte| byte.is_ascii_alphanumeric());
    if lower.len() < CORRECTED_BYTES_MIN || !is_plain || is_word || place::zone_of(&lower).is_some() {
        return None;
    }
    let near = |known: &[&'static str]| known.iter().find(|known| is_slip(&lower, known)).copied();
    if let Some(city) = near(CITIES).filter(|_| may_be_city) {
        let mut letters = city.chars();
        let first = letters.next().map(|first| first.to_ascii_uppercase());
        return Some(first.into_iter().chain(letters).collect());
    }
    let further = || VERBS_AND_DATES.split(' ').find(|known| is_slip(&lower, known));
    near(EVERYDAY)
        .or_else(further)
        .filter(|_| !is_name)
        .map(str::to_owned)
}

/// Whether a word is another one with a letter missing, added, or swapped with its neighbour.
fn is_slip(word: &str, meant: &str) -> bool {
    let is_longer_form = word.starts_with(meant) || meant.starts_with(word);
    if word.as_bytes().first() != meant.as_bytes().first() || is_longer_form {
        // "pariss" and "londonn" are slips all the same.
        return word.len() == meant.len() + 1
            && word.starts_with(meant)
            && word.as_bytes().last() == meant.as_bytes().last();
    }
    let is_near = strsim::osa_distance(word, meant) == 1;
    let is_swap = word.len() == meant.len() && {
        let sorted = |word: &str| {
            let mut letters: Vec<char> = word.chars().collect();
            letters.sort_unstable();
            letters
        };
        sorted(word) == sorted(meant)
    };
    is_near && (is_swap || (word.len() != meant.len() && meant.len() > SHORT_BYTES))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typing_errors_are_corrected_and_names_stay() {
        let corrected = |text| corrected(text, |word| word == "runbook").into_owned();
        for (typed, meant) in [
            ("wat tiem is it in tokyo?", "what time is it in tokyo?"),
            ("whats the wether in londn", "what's the weather in London"),
            ("wheather in Pariss tmrw", "weather in Paris tomorrow"),
            ("time in new yrok", "time in new York"),
            ("lsit the databse tabels", "list the database tables"),
            ("who hasnt paid yet", "who hasn't paid yet"),
            ("whats imrans phone nubmer", "what's imrans phone number"),
            ("wehn is the brithday party", "when is the birthday party"),
            ("read \"tiem\" and tiem.txt", "read \"tiem\" and tiem.txt"),
            ("what time is it in Bolton", "what time is it in Bolton"),
            ("show the runbook", "show the runbook"),
            ("the customer's address", "the customer's address"),
            ("ls /srv/data", "list the files in /srv/data"),
            ("cat pictures", "cat pictures"),
            ("send a massage to Tiem", "send a massage to Tiem"),
            (
                "how much are the sleeping tablets?",
                "how much are the sleeping tablets?",
            ),
            (
                "how many crates are left in crete",
                "how many crates are left in crete",
            ),
            ("when was the last crate sold", "when was the last crate sold"),
            ("what helps against fruit flies", "what helps against fruit flies"),
            ("show me the stats", "show me the stats"),
            ("who is comming to the picnic?", "who is coming to the picnic?"),
            ("what happend last wednsday", "what happened last wednesday"),
            ("who borowed the drill", "who borrowed the drill"),
            ("which finnish films are there", "which finnish films are there"),
            ("is he combing the dog", "is he combing the dog"),
        ] {
            assert_eq!(corrected(typed), meant, "{typed}");
        }
    }
}
