//! Values in text files that a message changes: "change the wifi password to …". The edit replaces one line, and the question for approval shows
//! the line before and after it.

use std::sync::{Arc, LazyLock};

use regex::Regex;
use serde_json::json;
use troupe_protocol::text::escape_markdown;

use super::abilities::{self, Ability, EDITS, PATH, Toolbox};
use super::continuation::DATE;
use super::question::{ContentWord, Question};
use super::settings_files::Format;
use super::{additions, declined, file_texts, files, likeness, paths, setting_changes, steps};
use crate::conversation::ahead::Lookup;
use crate::conversation::state::Routed;
use crate::router::index::document::ToolDocument;
use crate::router::wording::phrases;
use troupe_models::pattern::constant;

/// "change the wifi password from x to y"
static CHANGE: LazyLock<Regex> = LazyLock::new(|| {
    constant(r"(?i)^(?:change|correct|set|update) (?:(?:my|our|the) )?(.+?)(?: from (.+?))? to (.+)$")
});
/// Files with the same name that are read.
const NAMESAKES_MAX: usize = 4;
static NUMBER: LazyLock<Regex> = LazyLock::new(|| constant(r"\d+(?:[.,:]\d+)*"));

/// A line that has a value, with the line that replaces it.
#[derive(Debug, PartialEq)]
struct Edit<'a> {
    path: &'a str,
    old: &'a str,
    new: String,
    /// Words before the value that the message does not have.
    others: usize,
}

/// The edit that a message asks for; nothing if no line certainly has the value.
pub(super) async fn answer(
    question: &Question<'_>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    // "Set the port *in config.json* to 80", "set the port to 80 *in config.json*"
    let file = paths::IN_FILE
        .captures(question.text)
        .and_then(|found| found.get(1));
    let file = file.map(|file| file.as_str());
    let without_file = paths::IN_FILE.replace(question.text, "");
    let found = CHANGE.captures(&without_file)?;
    let about = Question::read(found.get(1)?.as_str());
    let before = found.get(2).map(|before| before.as_str());
    let value = found.get(3)?.as_str().trim_matches(additions::QUOTES);
    for edit in toolbox.all(Ability::EditFile) {
        let Some(read) = toolbox.at(&edit.server, Ability::ReadFile) else {
            continue;
        };
        if let Some((file, format)) = file.and_then(|file| Some((file, Format::of(file)?))) {
            let texts = written_texts(file, &read, toolbox, lookup).await;
            let changes = texts.iter().filter_map(|(path, text)| {
                let change = setting_changes::replacement(format, text, &about.words, before, value)?;
                Some((path, change))
            });
            let changes: Vec<_> = changes.collect();
            if let [(path, change)] = changes.as_slice() {
                let old = format!(
                    "{}: {}",
                    change.keys,
                    change.old_value.trim_matches(additions::QUOTES)
                );
                let new = format!("{}: {value}", change.keys);
                return planned(&edit, path, [change.old, &change.new], [&old, &new], lookup);
            }
            if texts.is_empty() {
                continue;
            }
            return Some(declined(format!(
                "I changed nothing: I cannot tell which setting in {} is meant, or the value does not fit its type. Name the \
                 setting with its section, and the file with its folder.",
                escape_markdown(file)
            )));
        }
        let Some((mut texts, _)) = file_texts::texts(&read, toolbox, lookup).await else {
            continue;
        };
        texts.retain(|(path, _)| file.is_none_or(|file| paths::ends_with(path, file)));
        if let Some(change) = only_change(&texts, &about.words, before, value) {
            let lines = [change.old, &change.new];
            return planned(&edit, change.path, lines, lines, lookup);
        }
    }
    None
}

/// The call that replaces a text with another one, with a note that shows the old and the new value.
fn planned(
    edit: &Arc<ToolDocument>,
    path: &str,
    [old, new]: [&str; 2],
    [shown_old, shown_new]: [&str; 2],
    lookup: &Lookup<'_>,
) -> Option<Routed> {
    let edits = json!([{"oldText": old, "newText": new}]);
    let arguments = abilities::arguments(edit, &[(PATH, json!(path)), (EDITS, edits)])?;
    let note = format!(
        "this call changes “{}” to “{}” in {}",
        escape_markdown(shown_old),
        escape_markdown(shown_new),
        escape_markdown(paths::file_name(path))
    );
    let routed = steps::changes(
        vec![(Arc::clone(edit), arguments)],
        files::SUBJECT,
        &lookup.around,
    );
    Some(steps::noted(routed, &note))
}

/// The files of this name with their texts as they are written, also those with JSON; none if the name has too many files.
async fn written_texts(
    file: &str,
    read: &ToolDocument,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Vec<(String, String)> {
    let mut named = files::all(&read.server, toolbox, lookup)
        .await
        .unwrap_or_default();
    named.retain(|path| paths::ends_with(path, file));
    let mut texts = Vec::new();
    for path in named.iter().filter(|_| named.len() <= NAMESAKES_MAX) {
        let Some(arguments) = abilities::arguments(read, &[(PATH, json!(path))]) else {
            continue;
        };
        let result = lookup.result(read, &arguments).await.unwrap_or_default();
        let text = result["content"][0]["text"].as_str();
        texts.extend(text.map(|text| (path.clone(), text.to_owned())));
    }
    texts
}

/// The change of the only line that has the value best.
fn only_change<'a>(
    texts: &'a [(String, String)],
    words: &[ContentWord],
    before: Option<&str>,
    value: &str,
) -> Option<Edit<'a>> {
    let mut edits: Vec<Edit<'a>> = Vec::new();
    for (path, text) in texts.iter().filter(|(path, _)| additions::is_text(path)) {
        let found = text
            .lines()
            .filter_map(|line| change(path, line, words, before, value));
        // The edit has to fit this line only.
        edits.extend(found.filter(|edit| text.matches(edit.old).count() == 1));
    }
    let fewest = edits.iter().map(|edit| edit.others).min()?;
    edits.retain(|edit| edit.others == fewest);
    match edits.len() {
        1 => edits.pop(),
        _ => None,
    }
}

/// The line with its new value; nothing if it lacks a word that its file lacks too, or if its value is unclear.
fn change<'a>(
    path: &'a str,
    line: &'a str,
    words: &[ContentWord],
    before: Option<&str>,
    value: &str,
) -> Option<Edit<'a>> {
    let (label, new) = replaced(line, before, value)?;
    let lower = label.to_lowercase();
    let is_labelled = words.iter().any(|word| lower.contains(word.stem()));
    let has = |text: &str, word: &ContentWord| likeness::in_text(word, text) >= likeness::MEANING;
    if !is_labelled || !words.iter().all(|word| has(label, word) || has(path, word)) {
        return None;
    }
    let said = phrases::words(label);
    let others = said.iter().filter(|said| {
        words
            .iter()
            .all(|word| likeness::of(word, &said.text) < likeness::MEANING)
    });
    let others = others.count();
    (new != line).then_some(Edit {
        path,
        old: line,
        others,
        new,
    })
}

/// Whether a value between two parts of a line is a whole number or word: "4" is none in "45" and "4.50".
fn is_whole(left: &str, value: &str, right: &str) -> bool {
    let continues = |edge: Option<char>, next: Option<char>, second: Option<char>| {
        let is_digit = |c: Option<char>| c.is_some_and(|c| c.is_ascii_digit());
        let is_letter = |c: Option<char>| c.is_some_and(char::is_alphanumeric);
        let is_mark = matches!(next, Some('.' | ',' | ':'));
        (is_letter(edge) && is_letter(next)) || (is_mark && is_digit(edge) && is_digit(second))
    };
    let (mut before, mut after) = (left.chars().rev(), right.chars());
    !continues(value.chars().next(), before.next(), before.next())
        && !continues(value.chars().next_back(), after.next(), after.next())
}

/// What a line says before its value, and the line with another value.
fn replaced<'a>(line: &'a str, before: Option<&str>, value: &str) -> Option<(&'a str, String)> {
    if let Some(before) = before {
        let parts = line.match_indices(before);
        let parts = parts.map(|(at, _)| (&line[..at], &line[at + before.len()..]));
        let mut places = parts.filter(|(left, right)| is_whole(left, before, right));
        let (left, right) = places.next()?;
        let new = format!("{left}{value}{right}");
        return places.next().is_none().then_some((left, new));
    }
    if let Some((label, old)) = line.rsplit_once(": ")
        && !old.contains(", ")
    {
        return Some((label, format!("{label}: {value}")));
    }
    // "Dentist on 3 May at 9:30" has a date and a time.
    let same_kind = [&*DATE, &*NUMBER].into_iter().find(|kind| {
        let found = kind.find(value);
        found.is_some_and(|found| found.range() == (0..value.len()))
    })?;
    let mut places = same_kind.find_iter(line);
    let only = places.next()?;
    let new = format!("{}{value}{}", &line[..only.start()], &line[only.end()..]);
    places.next().is_none().then_some((&line[..only.start()], new))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_with_the_value_is_replaced() {
        let texts = [
            (
                "/data/router.txt".to_owned(),
                "Password: wet-otter\nGuest password: dry-otter\nReset: hold for 10 seconds, then wait"
                    .to_owned(),
            ),
            (
                "/data/vet.txt".to_owned(),
                "Minka sees the vet on 3 May 2027 at 9:30".to_owned(),
            ),
        ];
        for (message, line) in [
            (
                "change the router password to blue-newt",
                Some("Password: blue-newt"),
            ),
            (
                "set the guest password to blue-newt",
                Some("Guest password: blue-newt"),
            ),
            (
                "change Minka's vet from 9:30 to 10:15",
                Some("Minka sees the vet on 3 May 2027 at 10:15"),
            ),
            (
                "update the vet to 5 May 2027",
                Some("Minka sees the vet on 5 May 2027 at 9:30"),
            ),
            ("change the reset to 20 seconds", None),
            ("change the garage code to 1234", None),
        ] {
            let found = CHANGE.captures(message).unwrap_or_else(|| panic!("{message}"));
            let about = Question::read(&found[1]);
            let before = found.get(2).map(|before| before.as_str());
            let edit = only_change(&texts, &about.words, before, &found[3]);
            assert_eq!(edit.map(|edit| edit.new).as_deref(), line, "{message}");
        }
    }

    #[test]
    fn only_a_whole_value_is_replaced() {
        for (line, new) in [
            ("Fee: 45 euros", None),
            ("Fee: 4.50 euros", None),
            ("Fee: 1,4 euros", None),
            ("Fee: 4 euros", Some("Fee: 5 euros")),
            ("45 euros for 4.", Some("45 euros for 5.")),
        ] {
            let replaced = replaced(line, Some("4"), "5").map(|(_, new)| new);
            assert_eq!(replaced.as_deref(), new, "{line}");
        }
        assert_eq!(replaced("Colour: bluegreen", Some("blue"), "red"), None);
    }
}
