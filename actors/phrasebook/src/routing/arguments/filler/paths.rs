//! Files and folders: names with spaces, and the two ends of a move: "rename *a.txt* to *b.txt*".

use std::sync::LazyLock;

use regex::Regex;
use serde_json::json;
use troupe_models::pattern::constant;

use super::introduced::{ARTICLES, NAMING, PREPOSITIONS};
use super::{ExtractedValue, Filler};
use crate::routing::arguments::entities::Piece;
use crate::routing::arguments::{dictation, mention, text};
use crate::routing::planner::source::ValueSource;
use troupe_assistant::tools::schema::Parameter;
use troupe_assistant::words::analysis;

/// Before a path, they lead to the new place or name of a file.
const BEFORE_DESTINATIONS: &[&str] = &["as", "into", "onto", "to"];
/// Most words that belong to the name of a file in front of its last one: "*summer price* list.txt".
const FIRST_WORDS_MAX: usize = 3;
/// They are no part of the name of a file.
const NO_NAMES: &[&str] = &["and", "file", "it", "or", "that", "with"];
/// Words that lead to the folder into which a file is moved.
const BEFORE_FOLDERS: &[&str] = &["into", "to"];
/// Words that say which folder is meant, not what the folder is called.
const NO_FOLDERS: &[&str] = &[
    "home", "main", "parent", "root", "same", "whole", "working", "empty", "other",
];
/// Words for a place that has no name.
const PLACES: &[&str] = &["directory", "folder", "here", "there", "this", "top"];
/// "move the *notes* folder to *archive*", "rename the folder *notes* to *personal*"
static FOLDER_MOVE: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?ix)\b(?:move|put|rename)\s+(?:(?:my|our|the)\s+)?
        (?:(?:directory|folder)\s+(?:called\s+|named\s+)?(?<after>[\w-]+(?:\ [\w-]+){0,2}?)|(?<before>[\w-]+(?:\ [\w-]+){0,2}?)\s+(?:directory|folder))
        \s+(?:as|in|inside|into|to)\s+(?:(?:my|our|the)\s+)?(?:(?:directory|folder)\s+)?
        (?<new>[\w/-]+(?:\ [\w-]+){0,2}?)(?:\s+(?:directory|folder))?(?:,?\s+please)?[\s.!?]*$",
    )
});

/// Which end of a move a parameter takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum End {
    Source,
    Destination,
}

impl End {
    fn of(parameter: &Parameter<'_>) -> Option<Self> {
        let name = analysis::spaced(parameter.name).to_lowercase();
        match name.split(' ').next().unwrap_or_default() {
            "from" | "old" | "source" | "src" => Some(Self::Source),
            "dest" | "destination" | "new" | "target" | "to" => Some(Self::Destination),
            _ => None,
        }
    }

    /// The end that a parameter of a tool takes, if another parameter takes the other one.
    fn of_pair(parameter: &Parameter<'_>, all: &[Parameter<'_>]) -> Option<Self> {
        let end = Self::of(parameter)?;
        let is_other = |other: &Parameter<'_>| Self::of(other).is_some_and(|other| other != end);
        all.iter().any(is_other).then_some(end)
    }
}

/// Whether a parameter is one end of a move: that of an earlier one says nothing about it.
pub(super) fn is_end_of_move(parameter: &Parameter<'_>, all: &[Parameter<'_>]) -> bool {
    End::of_pair(parameter, all).is_some()
}

/// Whether words are the name of a folder, and do not only point to one: "that", "the parent".
fn is_name_of_folder(words: &str) -> bool {
    let lists = [ARTICLES, NO_FOLDERS, NO_NAMES, PLACES, PREPOSITIONS];
    let is_listed = |word: &str| lists.iter().any(|list| list.contains(&word));
    !words.is_empty() && !words.to_lowercase().split(' ').any(is_listed)
}

impl Filler<'_> {
    pub(super) fn path(&self, parameter: &Parameter<'_>, all: &[Parameter<'_>]) -> Option<ExtractedValue> {
        let end = End::of_pair(parameter, all);
        if let (Some(end), Some(found)) = (end, FOLDER_MOVE.captures(self.entities.text)) {
            let name = match end {
                End::Source => found.name("before").or(found.name("after")),
                End::Destination => found.name("new"),
            };
            let piece = text::piece(self.entities.text, name?.range());
            return is_name_of_folder(&piece.text).then(|| ExtractedValue::text(piece));
        }
        let paths = self.entities.paths.iter();
        let paths = paths.filter(|path| mention::fits(&path.text, parameter.name));
        let paths = paths.map(|path| self.whole_name(path, end.is_some()));
        let is_at_end = |path: &Piece| {
            let before = text::word_before(self.entities.text, path.span.start);
            let is_new = BEFORE_DESTINATIONS.contains(&before.as_str());
            match end {
                Some(End::Source) => !is_new,
                // "Move a.txt b.txt"
                Some(End::Destination) => is_new || all.iter().any(|other| self.is_filled_source(other)),
                None => true,
            }
        };
        let paths: Vec<Piece> = paths
            .filter(|path| self.is_free(&path.span) && is_at_end(path))
            .collect();
        let outside = paths.iter().find(|path| self.is_outside(&path.span));
        let is_beside = |path: &&Piece| {
            let mut dictated = self.dictated.iter();
            dictated.all(|dictated| dictation::is_beside(self.entities.text, dictated, &path.span))
        };
        let path = outside.or_else(|| paths.iter().find(is_beside));
        match path {
            Some(path) => Some(ExtractedValue {
                value: json!(path.text),
                spans: vec![path.span.clone()],
                source: ValueSource::Path(path.text.clone()),
            }),
            None => {
                let named = self.named_path(parameter, all);
                named.or_else(|| self.last_folder().filter(|_| end == Some(End::Destination)))
            }
        }
    }

    /// The folder at the end of a move: "move a.txt into *docs*".
    fn last_folder(&self) -> Option<ExtractedValue> {
        let question = self.entities.text;
        let file = self.entities.paths.first()?;
        let rest = question.get(file.span.end..)?;
        let words: Vec<String> = rest.split_whitespace().map(text::clean).collect();
        let [lead, articles @ .., name] = words.as_slice() else {
            return None;
        };
        let is_folder = BEFORE_FOLDERS.contains(&lead.as_str())
            && articles.iter().all(|word| ARTICLES.contains(&word.as_str()))
            && is_name_of_folder(name)
            && !question.to_lowercase().contains("rename");
        let piece = text::piece(question, text::spans(question).pop()?);
        (is_folder && self.is_nothing_else(&piece.span)).then(|| ExtractedValue::text(piece))
    }

    fn is_filled_source(&self, parameter: &Parameter<'_>) -> bool {
        End::of(parameter) == Some(End::Source) && self.has(parameter)
    }

    /// The path with the first words of its name: "a file called *shopping* list.txt".
    fn whole_name(&self, path: &Piece, is_moved: bool) -> Piece {
        let question = self.entities.text;
        if path.text.contains(['/', '\\']) {
            return path.clone();
        }
        let words = text::spans(&question[..path.span.start]);
        let word = |back: usize| {
            let span = words.len().checked_sub(back).and_then(|at| words.get(at));
            span.map(|span| (span.start, text::clean(&question[span.clone()])))
        };
        let is_name = |word: &str| {
            let lists = [ARTICLES, NO_NAMES, PREPOSITIONS];
            let is_plain = word.chars().all(|c| c.is_alphanumeric() || c == '-');
            is_plain && !word.is_empty() && !lists.iter().any(|list| list.contains(&word))
        };
        for count in 1..=FIRST_WORDS_MAX {
            let Some((begin, _)) = word(count).filter(|(_, first)| is_name(first)) else {
                break;
            };
            let leads = word(count + 1).is_some_and(|(_, lead)| {
                let lead = lead.as_str();
                NAMING.contains(&lead) || (is_moved && BEFORE_DESTINATIONS.contains(&lead))
            });
            if leads {
                return text::piece(question, begin..path.span.end);
            }
        }
        path.clone()
    }

    /// A path that is written as a word: quoted, or beside "folder".
    fn named_path(&self, parameter: &Parameter<'_>, all: &[Parameter<'_>]) -> Option<ExtractedValue> {
        let mut quoted = self.entities.quoted.iter();
        let quoted = quoted.find(|piece| {
            self.is_free(&piece.span)
                && !piece.text.contains(' ')
                && mention::fits(&piece.text, parameter.name)
        });
        if let Some(piece) = quoted {
            return Some(ExtractedValue::text(piece.clone()));
        }
        let tool = self.request.tool;
        let about = analysis::terms(&format!("{} {}", analysis::spaced(&tool.name), tool.description));
        // What follows "to" is no source: "move it to the archive folder".
        let is_source = End::of_pair(parameter, all) == Some(End::Source);
        let is_at_end = |piece: &Piece| {
            let mut before = self.entities.text[..piece.span.start].split_whitespace().rev();
            let lead = before.find(|word| !ARTICLES.contains(&text::clean(word).as_str()));
            !is_source || !lead.is_some_and(|lead| BEFORE_DESTINATIONS.contains(&text::clean(lead).as_str()))
        };
        let is_name = |piece: &Piece| {
            let terms = analysis::terms(&piece.text);
            self.is_nothing_else(&piece.span)
                && !NO_FOLDERS.contains(&piece.text.to_lowercase().as_str())
                && !terms.iter().any(|term| about.contains(term))
        };
        let beside = |name: &'static str| {
            let folder = Parameter {
                name,
                ..parameter.clone()
            };
            let named = self.introduced(&folder, all);
            let named = named.filter(|piece| self.is_nothing_else(&piece.span));
            named.or_else(|| text::beside_noun(self.entities.text, &folder, is_name))
        };
        let piece = ["folder", "directory"].into_iter().find_map(beside)?;
        is_at_end(&piece).then(|| ExtractedValue::text(piece))
    }
}
