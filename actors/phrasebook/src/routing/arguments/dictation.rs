//! Text that a person dictates: "a file todo.txt with *buy milk and call Anna*", "report a bug: *the login fails*". It is taken
//! whole, whatever it says.

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

use super::entities::Piece;
use super::text;
use crate::english::request::{self, Wish};
use troupe_models::pattern::constant;

/// Words after which the text follows.
static MARK: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\b(?:that (?:says|reads)|which says|saying(?: that)?|containing|with (?:the |this )?(?:text|contents?|message|body|words?))\b\s*:?\s+",
    )
});
/// A colon that belongs to no time, address or path.
static COLON: LazyLock<Regex> = LazyLock::new(|| constant(r"[A-Za-z)]:\s+"));
/// A file that gets the text after "with".
static FILE_WITH: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)(?:^|\s)[\w./~-]+\.[a-z][a-z0-9]{0,4}\s+with\s+"));
/// What a reminder is about. A day may stand before it: "remind me *on Friday* to call Ann".
static REMINDER: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)\bremind (?:me|us)\b(?:\s+\S+){0,5}?\s+(?:to|that|about|of)\s+"));
/// "a task *to pay the rent*", but not "a task to the list".
static TASK: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i)\b(?:task|to-?do|reminder)\s+to\s+"));
/// What a note says: "make a note *that the code is 4471*".
static NOTED: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\b(?:add|create|leave|make|save|take|write)\s+(?:me\s+)?an?\s+(?:new\s+|quick\s+|short\s+)?(?:memo|note|reminder)\s+that\s+",
    )
});
/// "new task *call the bank*", but not "new task in the list".
static NEW_RECORD: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)^\s*(?:please\s+)?new\s+(?:memo|note|reminder|task|to-?do)\s+"));
/// Words after which a new record is described, not dictated.
const BEFORE_DETAILS: &[&str] = &[
    "about", "at", "called", "for", "from", "in", "named", "on", "that", "titled", "to", "with",
];
const BEFORE_LISTS: &[&str] = &["a", "an", "the", "my", "our", "this", "that"];
/// The message in a request such as "tell Bob *that lunch is ready*".
static TOLD: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\b(?:tell|email|e-mail|mail|message|text|inform|notify|write)\s+(?:to\s+)?\S+(?:\s+\S+){0,3}?\s+that\s+",
    )
});
/// How such a message begins; "that file" is none.
const BEFORE_VERBS: &[&str] = &["he", "i", "it", "she", "there", "they", "we", "you"];
/// To whom it goes stands behind the text.
static ADDRESSEE: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i)\s+(?:to|for)\s+\S+@\S+\s*$"));

/// The dictated text of a request, if it has one. Quoted text needs no such rule.
pub fn find(text: &str) -> Option<Piece> {
    let wish = request::wish(text);
    let mark = || MARK.find(text).map(|mark| mark.end());
    let colon = || COLON.find(text).map(|colon| colon.end());
    let file = || FILE_WITH.find(text).map(|file| file.end());
    let reminder = || REMINDER.find(text).map(|reminder| reminder.end());
    let told = || told(text);
    let noted = || NOTED.find(text).map(|noted| noted.end());
    let task = || task(text);
    let begin = match wish {
        Wish::Look => return None,
        Wish::Change => reminder()
            .or_else(mark)
            .or_else(told)
            .or_else(noted)
            .or_else(colon)
            .or_else(file)
            .or_else(task)
            .or_else(|| new_record(text))?,
        Wish::Unclear => colon()?,
    };
    let rest = text.get(begin..)?;
    let end = ADDRESSEE
        .find(rest)
        .map_or(rest.len(), |addressee| addressee.start());
    let said = rest[..end].trim_end();
    let is_quoted = said.contains(['"', '“', '`']) || said.starts_with('\'');
    (!said.is_empty() && !is_quoted).then(|| Piece {
        span: begin..begin + said.len(),
        text: said.to_owned(),
    })
}

/// Where the words begin after which a dictated text follows: "*saying* I'm late", "*with the text* buy milk".
pub fn mark(text: &str) -> Option<usize> {
    MARK.find(text).map(|mark| mark.start())
}

/// Whether a path at the end of a dictated text is no part of it: "saying we are closed *in /srv/site*", "saying hello *to notes.txt*".
pub fn is_beside(question: &str, dictated: &Piece, path: &Range<usize>) -> bool {
    const BEFORE_FOLDERS: &[&str] = &["at", "in", "inside", "under"];
    const BEFORE_FILES: &[&str] = &["in", "into", "on", "onto", "to"];
    const FAREWELLS: &[&str] = &["", "please", "pls", "thanks"];
    if path.start <= dictated.span.start || path.start >= dictated.span.end {
        return true;
    }
    let name = question[path.clone()].rsplit(['/', '\\']).next();
    let is_file = name.is_some_and(|name| name.trim_start_matches('.').contains('.'));
    let before = text::word_before(question, path.start);
    let leads = |words: &[&str]| words.contains(&before.as_str());
    let mut after = question[path.end..].split_whitespace().map(text::clean);
    (leads(BEFORE_FOLDERS) || (is_file && leads(BEFORE_FILES)))
        && after.all(|word| FAREWELLS.contains(&word.as_str()))
}

/// Where such a message begins.
fn told(text: &str) -> Option<usize> {
    let begin = TOLD.find(text)?.end();
    let rest = text.get(begin..)?;
    let first = text::clean(rest.split_whitespace().next()?);
    let subject = first.split('\'').next().unwrap_or_default();
    let is_statement = BEFORE_VERBS.contains(&subject) || text::has_auxiliary(rest);
    is_statement.then_some(begin)
}

/// Where the text of a task begins.
fn task(text: &str) -> Option<usize> {
    let begin = TASK.find(text)?.end();
    let first = text.get(begin..)?.split_whitespace().next()?;
    let is_list = first.starts_with(char::is_uppercase) || BEFORE_LISTS.contains(&&*text::clean(first));
    (!is_list).then_some(begin)
}

/// Where the text of a new record begins.
fn new_record(text: &str) -> Option<usize> {
    let begin = NEW_RECORD.find(text)?.end();
    let first = text.get(begin..)?.split_whitespace().next()?;
    (!BEFORE_DETAILS.contains(&&*text::clean(first))).then_some(begin)
}

/// Words that lead to a value.
const BEFORE_VALUES: &[&str] = &["and", "at", "by", "for", "from", "in", "on", "to", "until"];

/// The dictated text without what other arguments took at its end: "dentist *on Friday at 9:15*".
pub fn without(text: &str, dictated: &Piece, used: &[Range<usize>]) -> Option<Piece> {
    let begin = dictated.span.start;
    let mut end = dictated.span.end;
    while let Some(last) = used
        .iter()
        .filter(|used| used.start > begin && used.end <= end)
        .find(|used| !text[used.end..end].contains(char::is_alphanumeric))
    {
        end = last.start;
        let rest = text[begin..end].trim_end();
        let word = rest.rsplit(char::is_whitespace).next().unwrap_or_default();
        let is_little = BEFORE_VALUES.contains(&word.to_lowercase().as_str());
        end = begin
            + if is_little {
                rest.len() - word.len()
            } else {
                rest.len()
            };
    }
    let said = text[begin..end].trim_end();
    (!said.is_empty()).then(|| Piece {
        span: begin..begin + said.len(),
        text: said.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_other_arguments_took_is_no_part_of_the_text() {
        let request = "add an event: dentist in Leeds on Friday at 9:15";
        let dictated = find(request).unwrap_or_else(|| panic!("nothing is dictated"));
        let span = |value: &str| {
            let at = request.find(value).unwrap_or_default();
            at..at + value.len()
        };
        let rest = without(request, &dictated, &[span("Friday"), span("9:15")]);
        assert_eq!(rest.map(|piece| piece.text).as_deref(), Some("dentist in Leeds"));
    }

    #[test]
    fn a_path_at_the_end_may_say_where_the_text_goes() {
        for (request, path, is_free) in [
            ("commit it saying We are closed in /srv/site", "/srv/site", true),
            ("commit it saying Move it to /srv/site", "/srv/site", false),
            ("commit it saying Fix /srv/site first", "/srv/site", false),
            ("write a note saying hello to notes.txt please", "notes.txt", true),
            ("commit /srv/site saying We are closed", "/srv/site", true),
        ] {
            let dictated = find(request).unwrap_or_else(|| panic!("nothing is dictated"));
            let begin = request.find(path).unwrap_or_default();
            let found = is_beside(request, &dictated, &(begin..begin + path.len()));
            assert_eq!(found, is_free, "{request}");
        }
    }

    #[test]
    fn dictated_text_is_taken_whole() {
        for (request, dictated) in [
            (
                "Create a file todo.txt with buy milk and call Anna",
                Some("buy milk and call Anna"),
            ),
            ("write a file a.txt that says eggs, flour", Some("eggs, flour")),
            (
                "report a bug: login fails on Safari",
                Some("login fails on Safari"),
            ),
            ("send a mail saying I'm late to bob@example.org", Some("I'm late")),
            ("remind me to call Ann on Friday", Some("call Ann on Friday")),
            ("remind me tomorrow about the visa", Some("the visa")),
            ("add a task to pay the rent", Some("pay the rent")),
            ("add a task to the shopping list", None),
            (
                "make a note that the printer code is 4471",
                Some("the printer code is 4471"),
            ),
            ("new note buy stamps", Some("buy stamps")),
            ("new note called wifi", None),
            ("tell Bob that I'm late", Some("I'm late")),
            ("email Ann that the build is green", Some("the build is green")),
            ("email Ann that file", None),
            ("create a file todo.txt with 'buy milk'", None),
            ("write \"hello\" to a.txt", None),
            ("what does the file a.txt with the log say?", None),
            ("move a.txt to b.txt", None),
            ("create an event at 9:15", None),
        ] {
            let found = find(request).map(|piece| piece.text);
            assert_eq!(found.as_deref(), dictated, "{request}");
        }
    }
}
