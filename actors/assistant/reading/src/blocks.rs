//! Paragraphs, lists and tables of texts and slides → Markdown. Pure.

use crate::archive::one_line;
use crate::comments::Comment;
use crate::seen;
use crate::tables::cell_value::{push_note, value_of};
use crate::tables::sheet::RowWriter;
use crate::tables::values::is_value;

const HEADING_LEVEL_MAX: usize = 6;
/// Longest text of a merged cell that each of its rows repeats.
const REPEATED_BYTES_MAX: usize = 200;

/// The cells of a row, each with its content.
pub type Row = Vec<Vec<Block>>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Block {
    Paragraph(String),
    /// With its level, from 1.
    Heading(usize, String),
    /// An item with a bullet, and its level from 0.
    Item(usize, String),
    Table(Vec<Row>),
    Comment(Comment),
    /// A footnote in a cell, which stands behind the value so that searches find it with its row.
    Note(String),
    /// In a cell that continues the one above.
    Above,
    /// A chart, or a file whose text is part of the document.
    Markdown(String),
    /// The text of an embedded object, whose headings end with it.
    Object(String),
}

/// Makes a link of the text from `start` on.
pub fn link(text: &mut String, start: usize, address: &str) {
    let Some(linked) = text.get(start..) else { return };
    let words = linked.trim();
    let is_address = address
        .trim_end_matches('/')
        .ends_with(words.trim_end_matches('/'))
        && words.contains('.');
    if words.is_empty() || is_address || words.contains(['[', ']', '\n', '~']) || !address.contains(':') {
        return;
    }
    let linked = linked.replacen(words, &format!("[{words}]({})", address.replace(' ', "%20")), 1);
    text.replace_range(start.., &linked);
}

/// Adds the mark of a footnote. Brackets keep a letter apart from the word before it.
pub fn push_mark(text: &mut String, mark: &str) {
    seen::push_raised(text, &format!("[{mark}]"));
}

/// A footnote behind its mark.
pub fn note(mark: &str, text: &str) -> Block {
    Block::Paragraph(format!("{} {text}", seen::raised(&format!("[{mark}]"))))
}

/// Blocks in one line, as a cell or a footnote has them. Tables and charts that need lines of their own go `behind`.
pub fn in_line(blocks: Vec<Block>, behind: &mut Vec<Block>) -> String {
    let mut texts = Vec::new();
    let mut notes = String::new();
    for block in blocks {
        match block {
            Block::Paragraph(text) | Block::Heading(_, text) | Block::Item(_, text) => texts.push(text),
            Block::Comment(comment) => notes.extend([" ", &comment.in_cell()]),
            Block::Note(note) => push_note(&mut notes, &note),
            Block::Above => {}
            Block::Table(rows) if rows.len() < 2 || rows.iter().all(|row| row.len() < 2) => {
                texts.extend(rows.into_iter().flatten().map(|cell| in_line(cell, behind)));
            }
            block => behind.push(block),
        }
    }
    let mut line = String::new();
    for text in texts
        .iter()
        .chain([&notes])
        .flat_map(|text| text.lines())
        .map(str::trim)
        .filter(|text| !text.is_empty())
    {
        // "12" above "250" is not "12 250".
        let is_digit = |letter: char| letter.is_ascii_digit();
        if line.ends_with(is_digit) && text.starts_with(is_digit) {
            line.push(';');
        }
        line.extend([if line.is_empty() { "" } else { " " }, text]);
    }
    line
}

/// The Markdown of these blocks.
pub fn markdown(blocks: Vec<Block>) -> String {
    let mut writer = Writer::default();
    writer.extend(blocks);
    writer.text
}

#[derive(Default)]
pub struct Writer {
    /// Each block ends with an empty line.
    pub text: String,
    heading: String,
    is_in_list: bool,
    rows: RowWriter,
    /// The last row.
    above: Vec<String>,
    /// What follows the table in hand.
    behind: Vec<Block>,
}

impl Writer {
    pub fn extend(&mut self, blocks: Vec<Block>) {
        for block in blocks {
            match block {
                Block::Paragraph(text) | Block::Note(text) | Block::Markdown(text) => self.write(text.trim()),
                Block::Above => {}
                Block::Heading(_, text) | Block::Item(_, text) if text.trim().is_empty() => {}
                Block::Heading(level, text) => {
                    self.heading = format!(
                        "{} {}",
                        "#".repeat(level.clamp(1, HEADING_LEVEL_MAX)),
                        one_line(&text)
                    );
                    self.write(&self.heading.clone());
                }
                Block::Item(level, text) => {
                    let indent = if self.is_in_list { level } else { 0 };
                    self.write(&format!("{}- {}", "  ".repeat(indent), text.trim()));
                }
                Block::Table(rows) => {
                    rows.into_iter().for_each(|row| self.row(row));
                    self.end_table();
                }
                Block::Comment(comment) => self.write(&comment.in_text()),
                Block::Object(text) => {
                    self.write(text.trim());
                    if text.lines().any(|line| line.starts_with('#')) {
                        self.write(&self.heading.clone());
                    }
                }
            }
        }
    }

    pub fn row(&mut self, row: Row) {
        let mut above = std::mem::take(&mut self.above).into_iter();
        let mut cells = Vec::new();
        for cell in row {
            let continues = cell.contains(&Block::Above);
            let above = above.next();
            let own = in_line(cell, &mut self.behind);
            // A name holds for each of its rows, while an amount counts once.
            let is_name = |above: &String| above.len() <= REPEATED_BYTES_MAX && !is_value(&value_of(above));
            cells.push(
                above
                    .filter(|above| continues && own.is_empty() && is_name(above))
                    .unwrap_or(own),
            );
        }
        self.above.clone_from(&cells);
        // In a text, an empty row does not end its table.
        if cells.iter().any(|cell| !cell.is_empty()) {
            self.rows.row(cells);
        }
        self.text.extend(self.rows.take_beyond(crate::CHUNK_BYTES));
    }

    pub fn end_table(&mut self) {
        let rest = std::mem::take(&mut self.rows).finish();
        self.is_in_list = false;
        self.above = Vec::new();
        self.write(rest.trim_matches('\n'));
        if !self.text.is_empty() && !self.text.ends_with("\n\n") {
            self.text.push('\n');
        }
        let behind = std::mem::take(&mut self.behind);
        self.extend(behind);
    }

    fn write(&mut self, text: &str) {
        if text.is_empty() {
            return;
        }
        let mark = text.trim_start().split(' ').next().unwrap_or_default();
        let is_item = mark == "-"
            || mark
                .strip_suffix('.')
                .is_some_and(|number| number.parse::<u32>().is_ok());
        if is_item && self.is_in_list && self.text.ends_with("\n\n") {
            self.text.pop();
        }
        self.is_in_list = is_item;
        self.text.extend([text, "\n\n"]);
    }
}
