//! One reading of a message, and the files that its slots name.

use std::sync::LazyLock;

use jiff::ZonedDateTime;
use serde::Deserialize;
use troupe_protocol::text::escape_markdown;
use troupe_router::responder::{PlannedCall, ReadCall};

use super::folders::{self, File, Listing, Text};
use crate::asking::{Ask, Outcome, Thing, ThingKind, Unread};
use crate::matcher::{Forms, Found, Sentence};

type Book = LazyLock<Forms<Recipe>>;
pub static FILES: Book = LazyLock::new(|| Forms::of(include_str!("../../sentences/files.toml")));
pub static LISTS: Book = LazyLock::new(|| Forms::of(include_str!("../../sentences/lists.toml")));

/// Lines of an answer that lists files or entries.
pub const LINES_MAX: usize = 200;
/// The key in the memo of what "it" means, if the answer names several files.
pub const LISTED: &str = "folder";

#[derive(Deserialize)]
pub struct Recipe {
    pub does: Action,
    pub list: Option<String>,
    pub reason: Option<String>,
    #[serde(default)]
    pub loose: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    Show,
    ListFolder,
    Tree,
    Measure,
    ReadSetting,
    ChangeValue,
    Rename,
    Move,
    Create,
    Write,
    Overwrite,
    ShowList,
    Has,
    Clear,
    Add,
    Remove,
    Tick,
    Swap,
    Refuse,
}

pub enum Stop {
    /// Another reading or another subject may be meant.
    Unfit,
    With(Box<Outcome>),
}

pub type Tried<T = Outcome> = Result<T, Stop>;

impl From<Unread> for Stop {
    fn from(unread: Unread) -> Self {
        Self::With(Box::new(unread.into()))
    }
}

pub fn fits(condition: bool) -> Tried<()> {
    condition.then_some(()).ok_or(Stop::Unfit)
}

pub fn unchanged(reason: String) -> Stop {
    Stop::With(Box::new(Outcome::declined(reason + ", so I changed nothing.")))
}

pub struct Request<'a> {
    pub ask: &'a Ask<'a>,
    pub listing: &'a Listing,
    pub found: &'a Found<'a, Recipe>,
}

impl Request<'_> {
    pub fn does(&self, action: Action) -> bool {
        self.found.recipe.does == action
    }

    pub fn has(&self, slot: &str) -> bool {
        self.found.words(slot).is_some()
    }

    pub fn words(&self, text: &str) -> Sentence {
        Sentence::exact(text, &self.ask.sentence.now)
    }

    /// The words of a slot, if they can be taken literally.
    pub fn literal(&self, slot: &str) -> Tried<Sentence> {
        let words = self.found.part(slot).ok_or(Stop::Unfit)?;
        fits(!contains(&FILES, "unclear", &words)).map(|()| words)
    }

    /// The text of a slot, if it is the text to write and no description of it.
    pub fn dictated(&self, slot: &str) -> Tried<&str> {
        fits(self.has("says") || FILES.longest("described", &self.literal(slot)?, 0).is_none())?;
        self.found.text(slot).ok_or(Stop::Unfit)
    }

    /// The file of the message; nothing if it names none. "It" may be a folder.
    pub fn file(&self) -> Tried<Option<File>> {
        let file = if let Some(name) = self.found.text("file") {
            Some(only(self.listing.named(name))?)
        } else if let Some(place) = self.found.value("ordinal") {
            let thing = |kind| self.ask.memo.thing(kind, Some(place)).map(File::from);
            thing(ThingKind::File).or_else(|| thing(ThingKind::Folder))
        } else if self.has("it") {
            shown(self.ask)
        } else {
            return Ok(None);
        };
        fits(file.is_some()).map(|()| file)
    }

    /// The folder of the message; nothing if it names none.
    pub fn folder(&self) -> Tried<Option<File>> {
        let folder = match self.found.text("folder") {
            Some(name) => only(self.listing.named(name))?,
            None if self.has("there") => shown(self.ask).ok_or(Stop::Unfit)?,
            None => return Ok(None),
        };
        fits(folder.is_folder).map(|()| Some(folder))
    }

    /// The call that gives a file a new text.
    pub fn change(&self, old: &Text, new: &str, told: String) -> Tried {
        let call = folders::change(self.ask.tools, old, new);
        calling(call, told, &old.file).map_err(|_| unchanged(format!("I cannot edit {}", old.file)))
    }
}

/// The file or folder of the last answer.
pub fn shown(ask: &Ask<'_>) -> Option<File> {
    let only = |kind| ask.memo.thing(kind, None).cloned();
    let thing: Option<Thing> = ask.memo.own(LISTED).or_else(|| only(ThingKind::File));
    let thing = thing.or_else(|| only(ThingKind::Folder))?;
    (!ask.has_new_attachments() && !thing.server.is_empty()).then(|| File::from(&thing))
}

pub fn only(files: Vec<&File>) -> Tried<File> {
    if files.len() > 1 {
        let paths = bullets(files.iter().map(|file| escape_markdown(&file.path)));
        let outcome = Outcome::declined(format!("Several files fit. Say it again with one name:\n{paths}"));
        return Err(Stop::With(Box::new(naming(outcome, &files))));
    }
    files.first().copied().cloned().ok_or(Stop::Unfit)
}

/// Whether a rule matches anywhere in some words.
pub fn contains(forms: &Forms<Recipe>, rule: &str, words: &Sentence) -> bool {
    (0..words.words.len()).any(|at| forms.longest(rule, words, at).is_some())
}

pub fn quoted(text: &str) -> String {
    format!("“{}”", escape_markdown(text))
}

/// A list in Markdown, with a line break before each line.
pub fn bullets(lines: impl ExactSizeIterator<Item = String>) -> String {
    let rest = lines.len().checked_sub(LINES_MAX).filter(|rest| *rest > 0);
    let rest = rest.map(|rest| format!("and {rest} more"));
    let lines = lines.take(LINES_MAX).chain(rest);
    lines.flat_map(|line| ["\n- ".to_owned(), line]).collect()
}

pub fn naming(outcome: Outcome, files: &[&File]) -> Outcome {
    let things = files.iter().take(LINES_MAX).map(|file| file.thing());
    outcome.noting(|memo| memo.things.extend(things))
}

pub fn answered(text: String, file: &File, read: &ReadCall) -> Outcome {
    naming(Outcome::said(text).with_sources([read.clone()], 1.0), &[file])
}

pub fn calling(call: Option<PlannedCall>, told: String, file: &File) -> Tried {
    let outcome = Outcome::calls(vec![call.ok_or(Stop::Unfit)?]);
    Ok(naming(outcome.told(told), &[file]))
}

/// Whether a request says, without any condition, that this file is to get this text in place of its own.
pub fn asks_to_replace(request: &str, file: &str, text: &str) -> bool {
    let sentence = Sentence::read(request, &ZonedDateTime::default());
    FILES.matching(&sentence).iter().any(|found| {
        let is_clear = |words: Sentence| !contains(&FILES, "unclear", &words);
        found.recipe.does == Action::Overwrite
            && found.text("implied").is_none()
            && found.text("new").map(folders::own_name) == Some(file)
            && found.text("text").is_none_or(|said| said.trim() == text.trim())
            && found.part("text").is_none_or(is_clear)
    })
}
