//! The biggest, smallest, newest and oldest files, in all folders: "which file is the biggest?", "which file did I change last?", "the 3 oldest
//! photos".

use serde_json::json;
use troupe_protocol::text::escape_markdown;

use super::abilities::{self, Ability, PATH, Toolbox};
use super::paths;
use super::question::Question;
use super::{files, steps};
use crate::conversation::ahead::Lookup;
use crate::conversation::answer::file_info::{changed_at, size_bytes, size_in_words};
use crate::conversation::state::Routed;
use crate::router::planner::Arguments;
use crate::router::planner::rules::moment::number_word;
use crate::router::wording::phrases;

/// Files that are compared. Each takes a call.
const FILES_MAX: usize = 100;
/// Files of an answer, unless the question says how many.
const LISTED_MAX: usize = 5;

/// What files are compared by.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Measure {
    Size,
    Time,
}

/// Words for an extreme, and whether the highest value has it.
const EXTREMES: &[(&[&str], Measure, bool)] = &[
    (&["biggest", "heaviest", "largest"], Measure::Size, true),
    (&["smallest", "tiniest"], Measure::Size, false),
    (&["latest", "newest", "recent", "recently"], Measure::Time, true),
    (&["oldest"], Measure::Time, false),
];
/// With one of these verbs, "last" is an extreme: "the file that I changed last".
const CHANGES: &[&str] = &[
    "added", "change", "changed", "create", "created", "edit", "edited", "modified", "modify", "save",
    "saved", "touch", "touched", "update", "updated", "use", "used", "work", "worked", "write", "wrote",
];
/// Kinds of files, with their endings; without endings, all files.
const KINDS: &[(&[&str], &[&str])] = &[
    (&["document", "documents", "file", "files"], &[]),
    (&["pdf", "pdfs"], &["pdf"]),
    (
        &["image", "images", "photo", "photos", "picture", "pictures"],
        &["gif", "heic", "jpeg", "jpg", "png", "webp"],
    ),
    (&["video", "videos"], &["avi", "m4v", "mkv", "mov", "mp4", "webm"]),
    (&["spreadsheet", "spreadsheets"], &["csv", "ods", "xls", "xlsx"]),
];
/// Words that change nothing in what is compared.
const OTHERS: &[&str] = &[
    "a",
    "all",
    "and",
    "any",
    "anywhere",
    "are",
    "big",
    "computer",
    "did",
    "directories",
    "directory",
    "disk",
    "do",
    "drive",
    "everywhere",
    "find",
    "folder",
    "folders",
    "give",
    "have",
    "here",
    "how",
    "i",
    "i've",
    "in",
    "including",
    "is",
    "it",
    "large",
    "list",
    "me",
    "most",
    "my",
    "of",
    "old",
    "on",
    "one",
    "ones",
    "open",
    "our",
    "overall",
    "read",
    "show",
    "sub",
    "subdirectories",
    "subfolders",
    "that",
    "the",
    "there",
    "we",
    "what",
    "what's",
    "whats",
    "which",
    "with",
];
/// They lead to the name of a folder.
const LEADS: &[&str] = &["from", "in", "inside", "of", "within"];

/// Which files are wanted.
#[derive(Debug, PartialEq)]
struct Wanted {
    measure: Measure,
    is_highest: bool,
    endings: &'static [&'static str],
    /// The folder that the question names, in lower case.
    folder: Option<String>,
    count: usize,
    opens: bool,
}

impl Wanted {
    /// Reads a question; nothing if one of its words has no place.
    fn read(question: &Question<'_>) -> Option<Self> {
        let words = phrases::words(question.text);
        let word = |at: usize| words.get(at).map_or("", |word| word.text.as_str());
        let has_change = words.iter().any(|word| CHANGES.contains(&word.text.as_str()));
        let mut kind: Option<&'static [&'static str]> = None;
        let (mut extreme, mut folder, mut count) = (None, None, None);
        let mut is_plural = false;
        for at in 0..words.len() {
            let said = word(at);
            let known = EXTREMES.iter().find(|(names, ..)| names.contains(&said));
            let known = known.map(|(_, measure, is_highest)| (*measure, *is_highest));
            if let Some(known) =
                known.or_else(|| (said == "last" && has_change).then_some((Measure::Time, true)))
            {
                if extreme.replace(known).is_some_and(|before| before != known) {
                    return None;
                }
            } else if let Some((_, endings)) = kind_of(said).filter(|_| !is_folder(word(at + 1))) {
                is_plural |= said.ends_with('s');
                // "PDF files" are PDFs.
                if kind.is_none() || !endings.is_empty() {
                    kind = Some(*endings);
                }
            } else if let Some(number) = said.parse().ok().or_else(|| number_of(said)) {
                count = Some(number);
            } else if !OTHERS.contains(&said) && !CHANGES.contains(&said) && said != "top" {
                let is_led = |at: usize| LEADS.contains(&word(at));
                let is_article = matches!(word(at.checked_sub(1)?), "my" | "our" | "the");
                let leads = at.checked_sub(1 + usize::from(is_article)).is_some_and(is_led);
                if !leads || folder.replace(said.to_owned()).is_some() {
                    return None;
                }
            }
        }
        let (measure, is_highest) = extreme?;
        let several = if is_plural { LISTED_MAX } else { 1 };
        Some(Self {
            measure,
            is_highest,
            endings: kind?,
            folder,
            count: count.unwrap_or(several).clamp(1, FILES_MAX),
            opens: matches!(word(0), "open" | "read"),
        })
    }

    /// Whether a file is of the kind that is wanted, and in the folder.
    fn includes(&self, path: &str) -> bool {
        let path = path.to_lowercase();
        let mut parts: Vec<&str> = path.split(['/', '\\']).collect();
        let name = parts.pop().unwrap_or_default();
        let ending = name.rsplit('.').next().unwrap_or_default();
        let is_in = |folder: &String| parts.iter().any(|part| part == folder);
        (self.endings.is_empty() || self.endings.contains(&ending)) && self.folder.as_ref().is_none_or(is_in)
    }
}

/// The kind of files that a word means.
fn kind_of(word: &str) -> Option<&'static (&'static [&'static str], &'static [&'static str])> {
    KINDS.iter().find(|(names, _)| names.contains(&word))
}

fn is_folder(word: &str) -> bool {
    matches!(word, "directory" | "folder")
}

fn number_of(word: &str) -> Option<usize> {
    let number = number_word(word).filter(|number| *number > 1)?;
    usize::try_from(number).ok()
}

/// Whether a question compares all files.
pub(super) fn is_asked(question: &Question<'_>) -> bool {
    Wanted::read(question).is_some()
}

/// The files that a question is for; nothing if it compares no files, or if no server describes files.
pub(super) async fn answer(
    question: &Question<'_>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let wanted = Wanted::read(question)?;
    for describe in toolbox.all(Ability::DescribeFile) {
        let Some(mut paths) = files::all(&describe.server, toolbox, lookup).await else {
            continue;
        };
        paths.retain(|path| wanted.includes(path));
        if paths.len() > FILES_MAX {
            let text = format!(
                "There are {} such files. I can compare at most {FILES_MAX}. Name a folder, such as “in the photos folder”.",
                paths.len()
            );
            return Some(Routed::Said(text));
        }
        let arguments = paths
            .iter()
            .map(|path| abilities::arguments(&describe, &[(PATH, json!(path))]));
        let arguments: Option<Vec<Arguments>> = arguments.collect();
        let details = lookup.texts(&describe, &arguments?).await;
        let described = paths.into_iter().zip(details);
        let measured =
            described.filter_map(|(path, details)| Some((value_of(&details?, wanted.measure)?, path)));
        let mut measured: Vec<(String, String)> = measured.collect();
        measured.sort();
        if wanted.is_highest {
            measured.reverse();
        }
        measured.truncate(wanted.count);
        let Some((_, first)) = measured.first() else {
            continue;
        };
        if wanted.opens
            && measured.len() == 1
            && let Some(step) = files::opened(&describe.server, first, toolbox)
        {
            return Some(steps::calls(vec![step], files::SUBJECT, &lookup.around));
        }
        return Some(Routed::Said(in_words(&measured, &wanted)));
    }
    None
}

/// The size or the time of a file. Higher values come later in the alphabet.
fn value_of(details: &str, measure: Measure) -> Option<String> {
    match measure {
        Measure::Time => changed_at(details),
        Measure::Size => size_bytes(details).map(|bytes| format!("{bytes:020}")),
    }
}

fn in_words(files: &[(String, String)], wanted: &Wanted) -> String {
    let value = |value: &str| match wanted.measure {
        Measure::Time => value.to_owned(),
        Measure::Size => size_in_words(value.parse().unwrap_or_default()),
    };
    let name = |path: &str| escape_markdown(paths::file_name(path));
    if let [(measured, path)] = files {
        let (name, value) = (name(path), value(measured));
        return match (wanted.measure, wanted.is_highest) {
            (Measure::Time, true) => format!("{name} was changed last, on {value} (`{path}`)."),
            (Measure::Time, false) => format!("{name} is the oldest: last changed on {value} (`{path}`)."),
            (Measure::Size, true) => format!("{name} is the biggest, with {value} (`{path}`)."),
            (Measure::Size, false) => format!("{name} is the smallest, with {value} (`{path}`)."),
        };
    }
    let lines = files
        .iter()
        .map(|(measured, path)| format!("- {}: {} (`{path}`)", name(path), value(measured)));
    lines.collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn wanted(message: &str) -> Option<Wanted> {
        Wanted::read(&Question::read(message))
    }

    #[test]
    fn questions_that_compare_files_are_recognised() {
        for (message, measure, is_highest, count) in [
            ("which file is the biggest?", Measure::Size, true, 1),
            (
                "what's the largest file I have, including subfolders",
                Measure::Size,
                true,
                1,
            ),
            ("show me the largest files", Measure::Size, true, 5),
            ("the 3 smallest files", Measure::Size, false, 3),
            ("which file did I change last", Measure::Time, true, 1),
            ("what file have I edited recently", Measure::Time, true, 1),
            ("what's my newest file", Measure::Time, true, 1),
            ("whats the oldest document in there", Measure::Time, false, 1),
        ] {
            let wanted = wanted(message).unwrap_or_else(|| panic!("{message}"));
            assert_eq!(
                (wanted.measure, wanted.is_highest, wanted.count),
                (measure, is_highest, count),
                "{message}"
            );
        }
        for message in [
            "which file did Anna change last",
            "which city is the largest",
            "what's the latest commit",
            "open the last file",
            "when did I change the newest file",
            "the biggest and the oldest file",
            "biggest number in the file",
        ] {
            assert_eq!(wanted(message), None, "{message}");
        }
    }

    #[test]
    fn a_question_may_name_a_folder_and_a_kind() {
        assert!(
            wanted("the newest file in the photos folder")
                .unwrap()
                .includes("/photos/a.txt")
        );
        let wanted = wanted("what's the biggest photo in my Holiday folder?").unwrap();
        assert!(wanted.includes("/data/holiday/2026/beach.JPG"));
        assert!(!wanted.includes("/data/holiday/notes.txt") && !wanted.includes("/data/home/cat.jpg"));
    }

    #[test]
    fn sizes_and_times_are_read() {
        let details = "size: 1400\ncreated: Mon Mar 02 2026 08:00:00 GMT+0000\nmodified: Tue Dec 22 2026 16:55:07 GMT+0000 (UTC)";
        assert_eq!(changed_at(details).as_deref(), Some("2026-12-22 16:55:07"));
        assert_eq!(
            changed_at("Modified: 2026-03-01T08:15:00Z").as_deref(),
            Some("2026-03-01 08:15:00")
        );
        assert_eq!(changed_at("size: 81"), None);
        assert!(value_of(details, Measure::Size) > value_of("size: 900", Measure::Size));
        let files = [(
            value_of(details, Measure::Size).unwrap(),
            "/data/a.txt".to_owned(),
        )];
        assert_eq!(
            in_words(&files, &wanted("the biggest file").unwrap()),
            "a.txt is the biggest, with 1.4 kB (`/data/a.txt`)."
        );
    }
}
