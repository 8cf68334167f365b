//! Comments on texts, slides and cells, with their authors and dates.

use std::collections::HashMap;

use jiff::civil::DateTime;
use quick_xml::events::BytesStart;
use troupe_protocol::text::shortened_between_words;

use super::archive::{Archive, Node, attribute, one_line};

/// The names of authors by their ids. Presentations and workbooks keep them in files of their own.
pub type Authors = HashMap<String, String>;

/// Longest words that a comment quotes as its place, in characters.
const QUOTED_CHARS_MAX: usize = 100;

/// A comment, or a reply to one.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Comment {
    /// That of the file; comments of texts are found by it.
    pub id: String,
    /// What it belongs to: the cell `B7`, `slide 3`, or the words `“12 € per night”`.
    pub place: String,
    author: String,
    /// As in the file: `2026-05-14T09:30:00`.
    date: String,
    text: String,
}

impl Comment {
    /// A comment without a date; nothing without a text.
    pub fn new(place: String, author: String, text: String) -> Option<Self> {
        let comment = Self {
            place,
            author,
            text,
            ..Self::default()
        };
        comment.finished()
    }

    /// As it stands in its cell: `[Comment by Ada Berg (2026-05-14 09:30): Too dear?]`. `cell_value` distinguishes it from the value.
    pub fn in_cell(&self) -> String {
        format!("[Comment{}: {}]", self.origin(), self.text)
    }

    /// As it stands in a text: `Comment on “12 € per night” by Ada Berg (2026-05-14 09:30): Too dear?`. It answers by itself who commented on
    /// what.
    pub fn in_text(&self) -> String {
        format!("Comment{}: {}", self.about(), self.text)
    }

    /// As it stands in a list, whose title says that these are comments.
    fn in_list(&self) -> String {
        if self.about().is_empty() {
            self.text.clone()
        } else {
            self.in_text()
        }
    }

    /// Place, author and date, as far as they are known: ` on slide 3 by Ada Berg (2026-05-14 09:30)`.
    fn about(&self) -> String {
        let place = match self.place.as_str() {
            "" => String::new(),
            place => format!(" on {place}"),
        };
        place + &self.origin()
    }

    /// Author and date, as far as they are known: ` by Ada Berg (2026-05-14 09:30)`.
    fn origin(&self) -> String {
        let mut origin = String::new();
        if !self.author.is_empty() {
            origin.push_str(&format!(" by {}", self.author));
        }
        if let Some(date) = shown_date(&self.date) {
            origin.push_str(&format!(" ({date})"));
        }
        origin
    }

    /// The comment with its text in one line; nothing without a text. Excel also writes the author's name in front of the text.
    fn finished(mut self) -> Option<Self> {
        self.author = one_line(&self.author);
        let text = one_line(&self.text);
        let behind_name = if !self.author.is_empty() {
            text.strip_prefix(self.author.as_str())
                .and_then(|rest| rest.strip_prefix(':'))
        } else {
            None
        };
        self.text = behind_name.unwrap_or(&text).trim().to_owned();
        (!self.text.is_empty()).then_some(self)
    }
}

/// A date as in sheets: `2026-05-14 09:30`. The time zone is left out: Word marks local times as UTC.
fn shown_date(date: &str) -> Option<String> {
    let date = date.get(..19).unwrap_or(date).trim_end_matches('Z');
    let date: DateTime = date.parse().ok()?;
    let shown = date.strftime("%Y-%m-%d %H:%M").to_string();
    Some(shown.strip_suffix(" 00:00").unwrap_or(&shown).to_owned())
}

/// Words as the place of a comment: `“12 € per night”`. Empty without words.
pub fn quoted(words: &str) -> String {
    if words.is_empty() {
        String::new()
    } else {
        format!("“{}”", shortened_between_words(words, QUOTED_CHARS_MAX))
    }
}

/// A value with the comments on its cell.
pub fn beside(value: String, comments: &[Comment]) -> String {
    let comments = comments.iter().map(|comment| format!(" {}", comment.in_cell()));
    value + &comments.collect::<String>()
}

/// Comments under their title; empty without comments.
pub fn list(comments: &[Comment]) -> String {
    if comments.is_empty() {
        return String::new();
    }
    let lines = comments
        .iter()
        .map(|comment| format!("\n- {}", comment.in_list()));
    format!("\n\nComments:{}", lines.collect::<String>())
}

/// The authors in the files to which a presentation or a workbook refers.
pub fn authors(archive: &mut Archive, relations: &HashMap<String, (String, String)>) -> Authors {
    let mut authors = Authors::new();
    for (kind, path) in relations.values() {
        if !matches!(kind.as_str(), "commentAuthors" | "authors" | "person") {
            continue;
        }
        archive.visit_intact(path, |node| {
            if let Node::Start("cmAuthor" | "author" | "person", tag) = node {
                let name = first_of(tag, &["name", "displayName", "initials"]);
                authors.insert(first_of(tag, &["id"]), name);
            }
        });
    }
    authors
}

/// The comments in a file of Word, PowerPoint or Excel. Replies stand behind what they answer.
pub fn read(archive: &mut Archive, path: &str, authors: &Authors) -> Vec<Comment> {
    let mut reader = Reader::default();
    archive.visit_intact(path, |node| reader.take(&node, authors));
    reader.found.into_iter().filter_map(Comment::finished).collect()
}

/// The first of these attributes that has a value.
fn first_of(tag: &BytesStart<'_>, names: &[&str]) -> String {
    let mut values = names.iter().filter_map(|name| attribute(tag, name));
    values.find(|value| !value.trim().is_empty()).unwrap_or_default()
}

#[derive(Default)]
struct Reader {
    found: Vec<Comment>,
    /// The places of the comments in hand. On slides, replies stand within a comment, in front of its text.
    open: Vec<usize>,
    /// The authors that the file itself lists, as for notes of Excel.
    authors: Vec<String>,
    is_author: bool,
    is_text: bool,
    is_phonetic: bool,
}

impl Reader {
    fn take(&mut self, node: &Node<'_>, authors: &Authors) {
        match node {
            Node::Start("author", _) => {
                self.authors.push(String::new());
                self.is_author = true;
            }
            Node::End("author") => self.is_author = false,
            Node::Text(name) if self.is_author => {
                if let Some(author) = self.authors.last_mut() {
                    author.push_str(name);
                }
            }
            Node::Start("comment" | "cm" | "reply" | "threadedComment", tag) => {
                let comment = self.comment(tag, authors);
                self.open.push(self.found.len());
                self.found.push(comment);
            }
            Node::End("comment" | "cm" | "reply" | "threadedComment") => {
                self.open.pop();
            }
            Node::Start("rPh", _) => self.is_phonetic = true,
            Node::End("rPh") => self.is_phonetic = false,
            Node::Start("t" | "text", _) => self.is_text = true,
            Node::End("t" | "text") => self.is_text = false,
            Node::End("p" | "br" | "tab") => self.push(" "),
            Node::Text(text) if self.is_text && !self.is_phonetic => self.push(text),
            _ => {}
        }
    }

    /// A comment that begins, with its author and date.
    fn comment(&self, tag: &BytesStart<'_>, authors: &Authors) -> Comment {
        let id = first_of(tag, &["authorId", "personId"]);
        let own = id.parse::<usize>().ok().and_then(|at| self.authors.get(at));
        let author = own.or_else(|| authors.get(&id)).cloned();
        Comment {
            id: first_of(tag, &["id"]),
            place: first_of(tag, &["ref"]),
            author: author.unwrap_or_else(|| first_of(tag, &["author", "initials"])),
            date: first_of(tag, &["date", "dt", "created", "dT"]),
            text: String::new(),
        }
    }

    fn push(&mut self, text: &str) {
        let comment = self.open.last().and_then(|at| self.found.get_mut(*at));
        if let Some(comment) = comment {
            comment.text.push_str(text);
        }
    }
}

/// A comment of OpenDocument that is being read.
#[derive(Default)]
pub struct Annotation {
    comment: Comment,
    field: Field,
}

/// To what the text in hand belongs.
#[derive(Default)]
enum Field {
    #[default]
    None,
    Author,
    Date,
    Text,
}

impl Annotation {
    pub fn take(&mut self, node: &Node<'_>) {
        match node {
            Node::Start("creator", _) => self.field = Field::Author,
            Node::Start("date", _) => self.field = Field::Date,
            Node::Start("p", _) => self.field = Field::Text,
            Node::End("creator" | "date") => self.field = Field::None,
            Node::End("p") => {
                self.comment.text.push(' ');
                self.field = Field::None;
            }
            Node::End("s" | "tab" | "line-break") => self.comment.text.push(' '),
            Node::Text(text) => match self.field {
                Field::None => {}
                Field::Author => self.comment.author.push_str(text),
                Field::Date => self.comment.date.push_str(text),
                Field::Text => self.comment.text.push_str(text),
            },
            _ => {}
        }
    }

    /// The comment; nothing without a text. `place`: the cell or the slide that it belongs to.
    pub fn finish(self, place: String) -> Option<Comment> {
        let comment = Comment {
            place,
            ..self.comment
        };
        comment.finished()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_are_shown_as_in_sheets() {
        for (date, wanted) in [
            ("2007-10-23T09:14:49.723", Some("2007-10-23 09:14")),
            ("2019-10-11T05:43:39Z", Some("2019-10-11 05:43")),
            ("2019-10-11T05:43Z", Some("2019-10-11 05:43")),
            ("2026-05-14T09:30:00+02:00", Some("2026-05-14 09:30")),
            ("2026-05-14", Some("2026-05-14")),
            ("0000-00-00T00:00:00Z", None),
            ("", None),
        ] {
            assert_eq!(shown_date(date).as_deref(), wanted, "{date}");
        }
    }

    #[test]
    fn author_in_front_of_the_text_is_not_repeated() {
        let comment = |author: &str, text: &str| Comment {
            author: author.to_owned(),
            text: text.to_owned(),
            ..Comment::default()
        };
        let shown = |comment: Comment| comment.finished().map(|comment| comment.in_cell());
        for (author, text, wanted) in [
            (
                "Ada Berg",
                "Ada Berg:\nnew in May",
                Some("[Comment by Ada Berg: new in May]"),
            ),
            ("", ": new", Some("[Comment: : new]")),
            ("Ada Berg", "Ada Berg:\n", None),
        ] {
            assert_eq!(shown(comment(author, text)).as_deref(), wanted, "{text:?}");
        }
    }
}
