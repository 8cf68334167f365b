//! Comments and footnotes of Word, and the places to which they belong.

use std::collections::{HashMap, HashSet};

use super::lists;
use crate::archive::{Archive, Relations, one_line};
use crate::blocks::Block;
use crate::comments::{self, Authors, Comment};
use crate::office::element::Element;
use crate::office::package::Package;

/// Of the words that a comment is attached to, so many are kept: the end of a range may be missing.
const WORDS_BYTES_MAX: usize = 1_000;

#[derive(Default)]
pub struct Comments {
    /// Those without a place so far, by their ids, each with its place in the file and its words.
    waiting: HashMap<String, (usize, Comment, String)>,
    /// The ids of those whose words go on.
    open: HashSet<String>,
}

impl Comments {
    pub fn read(archive: &mut Archive, path: Option<String>) -> Self {
        let found = path.map(|path| comments::read(archive, &path, &Authors::new()));
        let found = found.into_iter().flatten().enumerate();
        Self {
            waiting: found
                .map(|(at, comment)| (comment.id.clone(), (at, comment, String::new())))
                .collect(),
            ..Self::default()
        }
    }

    /// Begins or ends the words of a comment.
    pub fn mark(&mut self, mark: &Element) {
        let id = mark.attribute("id").unwrap_or_default();
        if mark.name == "commentRangeStart" {
            self.open.insert(id.to_owned())
        } else {
            self.open.remove(id)
        };
    }

    pub fn push_words(&mut self, more: &str) {
        self.open.retain(|id| {
            self.waiting.get_mut(id).is_some_and(|(_, _, words)| {
                words.extend(more.chars().take(WORDS_BYTES_MAX));
                words.len() < WORDS_BYTES_MAX
            })
        });
    }

    /// The comment to which an element refers.
    pub fn take(&mut self, reference: &Element) -> Option<Comment> {
        self.waiting.remove(reference.attribute("id")?).map(placed)
    }

    /// Those to which nothing refers, as a list in Markdown.
    pub fn rest(&mut self) -> String {
        let mut rest = Vec::from_iter(std::mem::take(&mut self.waiting).into_values());
        rest.sort_by_key(|(at, _, _)| *at);
        comments::list(&Vec::from_iter(rest.into_iter().map(placed)))
    }
}

fn placed((_, mut comment, words): (usize, Comment, String)) -> Comment {
    comment.place = comments::quoted(&one_line(&words));
    comment
}

/// The footnotes or the endnotes of a text.
pub struct Notes {
    format: String,
    next: i64,
    /// Those to which the text has not yet referred, by their ids.
    waiting: HashMap<String, Element>,
    pub relations: Relations,
    pub written: Vec<Block>,
}

impl Notes {
    /// `settings`: those of the document for this kind of notes.
    pub fn read(
        package: &mut Package,
        path: Option<String>,
        settings: Option<&Element>,
        usual_format: &str,
    ) -> Self {
        let (file, relations) = path
            .map(|path| (package.tree(&path), package.relations(&path)))
            .unwrap_or_default();
        let notes = file.children.into_iter();
        Self {
            format: settings
                .and_then(|own| own.value("numFmt"))
                .unwrap_or(usual_format)
                .to_owned(),
            next: settings
                .and_then(|own| own.count::<i32>("numStart"))
                .unwrap_or(1)
                .into(),
            waiting: notes
                .filter_map(|note| Some((note.attribute("id")?.to_owned(), note)))
                .collect(),
            relations,
            written: Vec::new(),
        }
    }

    /// The note to which an element refers, and its mark. That is empty where the author has typed one, or has deleted the note.
    pub fn take(&mut self, reference: &Element, is_deleted: bool) -> Option<(Element, String)> {
        let note = self.waiting.remove(reference.attribute("id")?)?;
        if is_deleted || reference.flag("customMarkFollows") == Some(true) {
            return Some((note, String::new()));
        }
        self.next += 1;
        Some((note, lists::number(self.next - 1, &self.format)))
    }
}
