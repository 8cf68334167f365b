//! Rich text (RTF) as a word processor shows it. Pure.
//!
//! Source: Microsoft, "Rich Text Format (RTF) Specification", version 1.9.1.

mod code_pages;
mod format;
mod story;
mod tokens;

use std::collections::HashMap;
use std::mem::{replace, take};

use crate::charset::Encoding;
use crate::equation::Equation;
use crate::flow::{self, BULLET, Flow};
use crate::office::symbols;
use crate::seen::Font;
use crate::{ReadError, Sink, numbering};
use code_pages::WESTERN;
use story::Story;
use tokens::{Token, Tokens};

/// Groups that may stand within each other.
const GROUPS_MAX: usize = 1_000;

pub fn read(file: &[u8], sink: &mut Sink<'_>) -> Result<(), ReadError> {
    let mut reader = Reader::default();
    for token in Tokens(file) {
        match token {
            Token::Byte(_) | Token::Word(..) if reader.to_skip > 0 => reader.to_skip -= 1,
            Token::Byte(_) | Token::Word(..) if reader.group.target == Target::Skipped => {}
            Token::Byte(byte) => reader.run.push(byte),
            Token::Word(word, number) => reader.word(word, number),
            Token::Open if reader.groups.len() >= GROUPS_MAX => {
                return Err(ReadError::TooLarge(format!("{GROUPS_MAX} nested groups")));
            }
            Token::Open => reader.open(),
            Token::Close => reader.close(),
        }
    }
    while !reader.groups.is_empty() {
        reader.close();
    }
    reader.end_run();
    let body = reader.story.finish(&mut reader.flow);
    reader.flow.send(body, sink)
}

/// Where the text of a group goes.
#[derive(Clone, Copy, Default, PartialEq)]
enum Target {
    #[default]
    Page,
    /// Nowhere, with all groups within.
    Skipped,
    /// Nowhere, but a group within may be seen.
    Wrapper,
    FontTable,
    Styles,
    /// The number of a list item, or the instruction of a field.
    Aside,
}

/// What ends with a group.
#[derive(Clone, Copy, PartialEq)]
enum Role {
    Header,
    Footer,
    Footnote,
    Endnote,
    TextBox,
    Label,
    Instruction,
    /// With the number of runs before it.
    Object(usize),
    Equation,
}

/// What holds within a group.
#[derive(Clone, Copy, Default)]
struct Group {
    target: Target,
    role: Option<Role>,
    font: Font,
    is_deleted: bool,
    /// The number of the font.
    face: Option<i32>,
    /// Characters that stand for one in Unicode before them.
    fallbacks: Option<usize>,
    is_in_cell: bool,
    is_in_margin: bool,
    is_in_note: bool,
    heading: usize,
    list_depth: usize,
    style: i32,
}

#[derive(Default)]
struct Reader {
    flow: Flow,
    story: Story,
    outer_stories: Vec<Story>,
    group: Group,
    groups: Vec<Group>,
    /// Whether the next word may be one that only some programs know.
    is_optional: bool,
    /// The encoding of the whole file.
    encoding: Option<Encoding>,
    encodings: HashMap<i32, Encoding>,
    /// The names of the fonts that have symbols in the places of letters.
    symbol_fonts: HashMap<i32, String>,
    usual_face: i32,
    /// The levels of the styles of headings.
    headings: HashMap<i32, usize>,
    /// Bytes that are not decoded yet.
    run: Vec<u8>,
    /// The runs that were seen so far.
    runs: usize,
    /// The first half of a character beyond 16 bits.
    surrogate: Option<u16>,
    /// Characters to leave out, behind one in Unicode.
    to_skip: usize,
    aside: String,
    /// The number or bullet of the paragraph.
    label: Option<String>,
    equation: Equation,
    /// The footnotes and the endnotes so far.
    notes: [i64; 2],
    has_decimal_endnotes: bool,
    /// Whether the next note has a number, rather than a mark that stands in the text.
    is_note_numbered: bool,
}

impl Reader {
    fn open(&mut self) {
        self.end_run();
        self.groups.push(self.group);
        self.group.role = None;
        self.to_skip = 0;
    }

    fn close(&mut self) {
        self.end_run();
        self.to_skip = 0;
        self.is_optional = false;
        // The last paragraph needs no end.
        if self.groups.len() == 1 {
            self.end_paragraph();
        }
        let Some(outer) = self.groups.pop() else { return };
        match replace(&mut self.group, outer).role {
            None => {}
            Some(Role::Label) => self.label = Some(label(&self.aside)),
            // Fields of this kind save no result. Word uses them for phonetic guides: `\o(\s\up 10(guide),words)`.
            Some(Role::Instruction) if self.aside.trim_start().starts_with("EQ ") => {
                let field = take(&mut self.aside);
                match field
                    .rsplit_once([',', ';'])
                    .filter(|(guide, _)| guide.contains(r"\s\up"))
                {
                    Some((_, words)) => self.push(words.trim_end_matches([')', ' '])),
                    None => self.flow.unread.extend(["an equation in a field"]),
                }
            }
            Some(Role::Instruction) => {}
            Some(Role::Object(runs)) => self
                .flow
                .unread
                .extend((runs == self.runs).then_some(flow::OBJECT)),
            Some(Role::Equation) => {
                if let Some(equation) = self.equation.end() {
                    self.flow.gap();
                    self.push(&equation);
                    self.flow.gap();
                }
            }
            Some(role) => self.end_story(role),
        }
    }

    fn begin_story(&mut self, role: Role) {
        self.flow.open();
        self.outer_stories.push(take(&mut self.story));
        let group = &mut self.group;
        group.role = Some(role);
        group.target = Target::Page;
        group.is_in_cell = false;
        group.heading = 0;
        group.font.look.is_raised = false;
        group.is_in_note = role == Role::Footnote;
        group.is_in_margin |= matches!(role, Role::Header | Role::Footer);
    }

    fn end_story(&mut self, role: Role) {
        let blocks =
            replace(&mut self.story, self.outer_stories.pop().unwrap_or_default()).finish(&mut self.flow);
        self.flow.close();
        match role {
            Role::Header => self.flow.headers.extend(blocks),
            Role::Footer => self.flow.footers.extend(blocks),
            Role::TextBox => self.flow.add(blocks),
            _ if self.group.font.look.is_hidden => {}
            _ => {
                let mut mark = String::new();
                if take(&mut self.is_note_numbered) {
                    let count = &mut self.notes[usize::from(role == Role::Endnote)];
                    *count += 1;
                    let is_roman = role == Role::Endnote && !self.has_decimal_endnotes;
                    mark = numbering::written(*count, if is_roman { "i" } else { "1" });
                }
                self.flow.note(&mark, blocks, self.group.is_in_cell);
            }
        }
    }

    fn end_run(&mut self) {
        if !self.run.is_empty() {
            let own = self
                .encodings
                .get(&self.group.face.unwrap_or(self.usual_face))
                .copied();
            // Programs that write one encoding throughout leave the usual font western.
            let own = own.filter(|own| self.group.face.is_some() || own.name() != WESTERN.name());
            let run = take(&mut self.run);
            self.push(&own.or(self.encoding).unwrap_or(WESTERN).decode(&run));
        }
    }

    fn push(&mut self, text: &str) {
        match self.group.target {
            Target::Page if self.equation.is_open() => self.equation.text(text),
            Target::Page => {
                let mut font = self.group.font;
                font.look.is_struck |= self.group.is_deleted;
                self.runs += usize::from(!text.trim().is_empty());
                self.place_label();
                match self.group.face.and_then(|face| self.symbol_fonts.get(&face)) {
                    Some(name) => self.flow.push(&symbols::shown(text, name), font),
                    None => self.flow.push(text, font),
                }
            }
            Target::FontTable => {
                let name = Some(text.trim().trim_end_matches(';')).filter(|name| symbols::is_symbolic(name));
                self.symbol_fonts
                    .extend(self.group.face.zip(name.map(str::to_owned)));
            }
            // The built-in styles have English names in every language.
            Target::Styles => {
                let name = text.trim().trim_end_matches(';').to_lowercase();
                let level = name.strip_prefix("heading ").and_then(|level| level.parse().ok());
                self.headings
                    .insert(self.group.style, level.unwrap_or(self.group.heading));
            }
            Target::Aside if !self.group.font.look.is_hidden => self.aside.push_str(text),
            _ => {}
        }
    }

    /// The depth of a list is known only behind the label of its item.
    fn place_label(&mut self) {
        if let Some(label) = self.label.take() {
            self.flow.label(&label, self.group.list_depth);
        }
    }

    fn end_paragraph(&mut self) {
        self.place_label();
        self.flow.end_paragraph(self.group.heading);
        if !self.group.is_in_cell {
            self.story.settle(&mut self.flow);
        }
    }

    fn word(&mut self, word: &str, number: Option<i32>) {
        self.end_run();
        let is_optional = replace(&mut self.is_optional, word == "*");
        if !self.destination(word) {
            if is_optional && (word != "cs" || self.group.target == Target::Styles) {
                self.group.target = Target::Skipped;
            } else {
                self.format(word, number)
            }
        }
    }

    /// Takes a word that says what its group is. Whether it is one.
    fn destination(&mut self, word: &str) -> bool {
        let is_new = self.group.role.is_none();
        match word {
            "colortbl" | "info" | "pict" | "listtable" | "listoverridetable" | "revtbl" | "sp"
            | "shprslt" | "nonshppict" | "nonesttables" | "mmathPict" | "xe" | "tc" | "pn" | "ftnsep"
            | "ftnsepc" | "aftnsep" | "aftnsepc" => {
                self.group.target = Target::Skipped;
            }
            "fonttbl" => self.group.target = Target::FontTable,
            "stylesheet" => self.group.target = Target::Styles,
            "shpinst" | "do" | "upr" if self.group.target == Target::Page => {
                self.group.target = Target::Wrapper
            }
            "shpinst" => {}
            "result" | "ud" if self.group.target == Target::Wrapper => self.group.target = Target::Page,
            "object" if is_new => {
                (self.group.target, self.group.role) = (Target::Wrapper, Some(Role::Object(self.runs)))
            }
            "annotation" => {
                self.flow.unread.insert("comments");
                self.group.target = Target::Skipped;
            }
            "header" | "headerl" | "headerr" | "headerf" if is_new => self.begin_story(Role::Header),
            "footer" | "footerl" | "footerr" | "footerf" if is_new => self.begin_story(Role::Footer),
            "footnote" if is_new => self.begin_story(Role::Footnote),
            "shptxt" | "dptxbxtext" if is_new => self.begin_story(Role::TextBox),
            "listtext" | "pntext" | "fldinst" if is_new => {
                self.aside.clear();
                self.group.target = Target::Aside;
                self.group.role = Some(if word == "fldinst" {
                    Role::Instruction
                } else {
                    Role::Label
                });
            }
            // No page has the number that was saved.
            "fldrslt"
                if self.group.is_in_margin
                    && matches!(
                        self.aside.split_whitespace().next(),
                        Some("PAGE" | "NUMPAGES" | "SECTIONPAGES")
                    ) =>
            {
                self.group.target = Target::Skipped;
            }
            _ if is_new
                && word.starts_with('m')
                && (self.equation.is_open() || word.starts_with("moMath")) =>
            {
                self.equation.start(&word[1..]);
                self.group.role = Some(Role::Equation);
            }
            _ => return false,
        }
        true
    }
}

/// The number of a list item, or [`BULLET`]. Fonts of symbols have their bullets in the place of any character.
fn label(shown: &str) -> String {
    let shown = shown.trim();
    let is_bullet = shown.chars().count() == 1
        && !shown.starts_with(|only: char| only.is_numeric() || only.is_ascii_uppercase());
    if is_bullet { BULLET } else { shown }.to_owned()
}

#[cfg(test)]
mod tests;
