//! Lines that are added to a text file by its name: "add eggs to my shopping.txt", "append to todo.txt: feed the cat". The rest of the file
//! stays as it is.

use std::sync::{Arc, LazyLock};

use regex::Regex;
use serde_json::{Value, json};
use troupe_protocol::text::escape_markdown;

use super::abilities::{self, Ability, EDITS, PATH, Toolbox};
use super::list_edits::checkboxes;
use super::question::Question;
use super::shown::Shown;
use super::{declined, files, paths, steps};
use crate::conversation::ahead::Lookup;
use crate::conversation::state::Routed;
use crate::router::wording::request;
use troupe_models::pattern::constant;

/// Endings of files to which a line can be added whatever they say.
const TEXT_ENDINGS: &[&str] = &["log", "markdown", "md", "org", "rst", "text", "txt"];
/// They say that something is added, not what.
pub(super) const POINTERS: &[&str] = &[
    "a line",
    "a new line",
    "another line",
    "it",
    "something",
    "that",
    "them",
    "these",
    "this",
    "those",
];
pub(super) const QUOTES: [char; 7] = ['"', '\'', '`', '“', '”', '‘', '’'];
/// Most lines at the end of a file that an edit repeats.
const LINES_MAX: usize = 20;

/// "add eggs to my shopping.txt"
static TEXT_FIRST: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r#"(?i)^(?:add|append|insert|put) (?:(?:a|another|the)(?: new)? (?:entry|item|line)(?: saying| that says)?:? )?(.+?) (?:at the (?:bottom|end) of|in|into|on|onto|to)(?: the (?:bottom|end) of)? (?:(?:my|our|the) )?(?:file )?["'`]?([\w./\\~-]*\w\.[a-z][a-z0-9]{0,7})["'`]?(?: please)?$"#,
    )
});
/// "add a line to todo.txt: feed the cat"
static FILE_FIRST: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r#"(?i)^(?:add|append|insert|put)(?: (?:a|another|the)(?: new)? (?:entry|item|line))? (?:at the (?:bottom|end) of|in|into|to) (?:(?:my|our|the) )?(?:file )?["'`]?([\w./\\~-]*\w\.[a-z][a-z0-9]{0,7})["'`]?(?::| saying:?| that says:?) (.+)$"#,
    )
});

/// "write a note called jobs.txt that says …"
static NEW_FILE: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r#"(?i)^(?:add|create|make|save|take|write)(?: (?:down|me))? (?:a|another|the)(?: new)? (?:document|letter|list|memo|note|text)(?: file)?(?: (?:as|called|named|titled))? ["'`]?([\w./\\~-]*\w\.[a-z][a-z0-9]{0,7})["'`]?(?: (?:containing|saying|that (?:reads|says)|with(?: the (?:content|text|words?))?):?|:) (.+)$"#,
    )
});

/// A request for a note or a list with the name of a file, as a request for that file; nothing if it names none.
pub(super) fn as_new_file(message: &str) -> Option<String> {
    let found = NEW_FILE.captures(request::core(message))?;
    is_text(&found[1]).then(|| format!("write a file {} that says {}", &found[1], &found[2]))
}

/// Whether a message adds a line to a file that it names.
pub(super) fn is_wished(question: &Question<'_>) -> bool {
    addition(question.text).is_some()
}

/// The edit that a message asks for; nothing if it adds no line to a file, or if no server edits files.
pub(super) async fn answer(
    question: &Question<'_>,
    shown: &Shown,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let (line, file) = addition(question.text)?;
    let around = lookup.around;
    let editors = toolbox.all(Ability::EditFile);
    for edit in &editors {
        let listed = match file.contains(['/', '\\']) {
            true => None,
            false => paths::listed(file, edit, shown, toolbox, lookup).await,
        };
        let path = listed.unwrap_or_else(|| file.to_owned());
        let Some((read, arguments)) = files::opened(&edit.server, &path, toolbox) else {
            continue;
        };
        let Some(text) = lookup.text(&read, &arguments).await else {
            continue;
        };
        let edits = added(&text, &[line])?;
        let arguments = abilities::arguments(edit, &[(PATH, json!(path)), (EDITS, edits)])?;
        return Some(steps::changes(
            vec![(Arc::clone(edit), arguments)],
            files::SUBJECT,
            &around,
        ));
    }
    let (file, line) = (escape_markdown(file), escape_markdown(line));
    (!editors.is_empty()).then(|| {
        declined(format!(
            "I can't read {file}, so I added nothing. To create the file, say “create a file {file} that says {line}”."
        ))
    })
}

/// The line that a message adds, and the file.
fn addition(text: &str) -> Option<(&str, &str)> {
    let (line, file) = match FILE_FIRST.captures(text) {
        Some(found) => (found.get(2)?, found.get(1)?),
        None => {
            let found = TEXT_FIRST.captures(text)?;
            (found.get(1)?, found.get(2)?)
        }
    };
    let (line, file) = (line.as_str().trim_matches(QUOTES).trim(), file.as_str());
    // "Add eggs to a.txt and milk to b.txt" are two requests.
    let names_file = |word: &str| {
        let parts = word.rsplit_once('.');
        parts.is_some_and(|(name, ending)| !name.is_empty() && ending.starts_with(char::is_alphabetic))
    };
    let is_clear = is_text(file)
        && !line.is_empty()
        && !POINTERS.contains(&line.to_lowercase().as_str())
        && !line.split_whitespace().any(names_file);
    is_clear.then_some((line, file))
}

/// Whether lines can be added to a file whatever it says.
pub(super) fn is_text(path: &str) -> bool {
    let ending = path.rsplit('.').next().unwrap_or_default().to_lowercase();
    TEXT_ENDINGS.contains(&ending.as_str())
}

/// The edit that adds lines at the end of a text. It repeats as many of the last lines as it takes to be unambiguous; nothing for an
/// empty text.
pub(super) fn added(text: &str, lines: &[&str]) -> Option<Value> {
    let end = text.trim_end();
    let begins = end.rmatch_indices('\n').map(|(at, _)| at + 1).chain([0]);
    let last = begins
        .take(LINES_MAX)
        .map(|begin| &end[begin..])
        .find(|last| !last.trim().is_empty() && text.matches(*last).count() == 1)?;
    let form = last.lines().next_back()?;
    let lines: Vec<String> = lines.iter().map(|line| in_form_of(form, line)).collect();
    let newline = newline_of(text);
    Some(json!([{"oldText": last, "newText": format!("{last}{newline}{}", lines.join(newline))}]))
}

/// The line ending of a text. An edit of several lines must have the same one.
pub(super) fn newline_of(text: &str) -> &'static str {
    if text.contains("\r\n") { "\r\n" } else { "\n" }
}

/// A line in the form of the last one: "- eggs" is followed by "- butter", and "- [x] eggs" by "- [ ] butter".
fn in_form_of(last: &str, line: &str) -> String {
    if let Some(mark) = checkboxes::open_mark(last) {
        return format!("{mark}{line}");
    }
    const MARKS: [&str; 2] = ["- ", "* "];
    let mark = MARKS.iter().find(|mark| last.starts_with(**mark));
    format!("{}{line}", mark.copied().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_for_a_file_is_recognised() {
        for (message, found) in [
            (
                "add 'call the plumber' to my chores.txt",
                Some(("call the plumber", "chores.txt")),
            ),
            (
                "append water the roses to jobs.md",
                Some(("water the roses", "jobs.md")),
            ),
            (
                "put bread 2.50 at the end of lists/shopping.txt",
                Some(("bread 2.50", "lists/shopping.txt")),
            ),
            (
                "add a line to jobs.txt: mow the lawn",
                Some(("mow the lawn", "jobs.txt")),
            ),
            ("add a new line to jobs.txt", None),
            ("add it to jobs.txt", None),
            ("add eggs to a.txt and milk to b.txt", None),
            ("add a file jobs.txt with mow the lawn", None),
            ("put a file jobs.txt in there", None),
            ("write hello to jobs.txt", None),
            ("add a button to index.html", None),
            ("add lunch to the calendar", None),
        ] {
            assert_eq!(addition(message), found, "{message}");
        }
    }

    #[test]
    fn a_note_with_the_name_of_a_file_is_a_file() {
        for (message, file) in [
            (
                "Please write a note called roof.txt that says The roofer comes on Monday",
                Some("write a file roof.txt that says The roofer comes on Monday"),
            ),
            (
                "make a new list trip.md: tent, stove",
                Some("write a file trip.md that says tent, stove"),
            ),
            ("write a note that says call the roofer", None),
            ("add a note to roof.txt", None),
        ] {
            assert_eq!(as_new_file(message).as_deref(), file, "{message}");
        }
    }

    #[test]
    fn the_rest_of_the_file_stays() {
        assert_eq!(
            added("rye\nmilk\n", &["jam"]),
            Some(json!([{"oldText": "milk", "newText": "milk\njam"}]))
        );
        assert_eq!(
            added("- milk\n- rye\n- milk", &["jam"]),
            Some(json!([{"oldText": "- rye\n- milk", "newText": "- rye\n- milk\n- jam"}]))
        );
        assert_eq!(
            added("- [x] milk", &["jam"]),
            Some(json!([{"oldText": "- [x] milk", "newText": "- [x] milk\n- [ ] jam"}]))
        );
        assert_eq!(added("\n", &["jam"]), None);
    }
}
