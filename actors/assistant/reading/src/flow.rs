//! Running text → Markdown: paragraphs, lists, tables and notes, for the readers of HTML, RTF and OpenDocument. Pure.
//!
//! The order is that of a printed page: headers, body, footnotes, footers.

use std::collections::{BTreeSet, HashSet};
use std::mem::take;

use crate::blocks::{self, Block, Writer};
use crate::seen::{self, Font};
use crate::{Part, ReadError, Sink, TEXT_BYTES_MAX};

/// The label of a list item without a number.
pub const BULLET: &str = "-";
/// How a document names an object of another program among the parts that were not read.
pub const OBJECT: &str = "an embedded object";
/// Rows or columns that one cell may span.
const SPAN_MAX: usize = 1_000;
/// Lists that are indented within each other.
const INDENTS_MAX: usize = 8;

/// The words of blocks in one line.
pub fn line(blocks: &[Block]) -> String {
    blocks::in_line(blocks.to_vec(), &mut Vec::new())
}

/// A cell of a table, with the rows and columns that it spans.
#[derive(Debug, Clone)]
pub struct Cell {
    pub blocks: Vec<Block>,
    pub rows: usize,
    pub columns: usize,
}

/// The body, a cell, a note or a text box that is being written.
#[derive(Default)]
struct Story {
    blocks: Vec<Block>,
    paragraph: String,
    /// The end of the paragraph, which is all in one font.
    run: String,
    font: Font,
    has_gap: bool,
    /// The number or bullet of the next paragraph, with the depth of its list.
    label: Option<(String, usize)>,
    /// What follows the paragraph.
    behind: Vec<Block>,
}

#[derive(Default)]
pub struct Flow {
    story: Story,
    outer: Vec<Story>,
    pub headers: Vec<Block>,
    notes: Vec<Block>,
    pub footers: Vec<Block>,
    pub unread: BTreeSet<&'static str>,
    /// The size of what the file has once and the text several times.
    copied_bytes: usize,
}

impl Flow {
    /// Adds text, with one blank for each stretch of white space.
    pub fn push(&mut self, text: &str, font: Font) {
        if font.look.is_hidden {
            if !text.trim().is_empty() {
                self.unread.insert(seen::HIDDEN_TEXT);
            }
            return;
        }
        for letter in text.chars() {
            let last = self.last();
            if letter.is_ascii_whitespace() {
                if last.is_some_and(|last| !last.is_ascii_whitespace()) {
                    self.story.run.push(' ');
                }
                continue;
            }
            let is_apart = last.is_some_and(|last| !last.is_whitespace() && !"([“‘".contains(last));
            if take(&mut self.story.has_gap)
                && is_apart
                && !font.look.is_raised
                && !".,;:!?)]”’".contains(letter)
            {
                self.story.run.push(' ');
            }
            if font != self.story.font {
                self.end_run();
                self.story.font = font;
            }
            self.story.run.push(letter);
        }
    }

    /// Adds text that is written out already, or whose white space counts.
    pub fn push_written(&mut self, text: &str) {
        self.end_run();
        self.story.paragraph.push_str(text);
    }

    /// Separates words and numbers, as the edge of a box does.
    pub fn gap(&mut self) {
        self.story.has_gap = true;
    }

    fn last(&self) -> Option<char> {
        self.story
            .run
            .chars()
            .next_back()
            .or_else(|| self.story.paragraph.chars().next_back())
    }

    fn end_run(&mut self) {
        let Story {
            paragraph, run, font, ..
        } = &mut self.story;
        // The raised cents of "2 99 €" belong to the number.
        let is_cents =
            font.look.is_raised && run.trim_end().len() == 2 && run.trim_end().parse::<u8>().is_ok();
        if is_cents
            && paragraph
                .strip_suffix(' ')
                .is_some_and(|before| before.ends_with(|last: char| last.is_ascii_digit()))
        {
            paragraph.pop();
        }
        font.push(paragraph, run);
        run.clear();
    }

    /// Sets the number or the [`BULLET`] of the next paragraph.
    pub fn label(&mut self, label: &str, depth: usize) {
        self.end_item();
        self.story.label = Some((label.trim().to_owned(), depth)).filter(|(label, _)| !label.is_empty());
    }

    /// Ends an item of a list. An empty item still shows its number.
    pub fn end_item(&mut self) {
        let number = self.story.label.take().filter(|(label, _)| label != BULLET);
        self.story
            .blocks
            .extend(number.map(|(number, _)| Block::Paragraph(number)));
    }

    /// Takes the current paragraph out of the text.
    pub fn take_paragraph(&mut self) -> String {
        self.end_run();
        take(&mut self.story.paragraph)
    }

    /// Ends a paragraph, or the heading of a level from 1.
    pub fn end_paragraph(&mut self, heading: usize) {
        let paragraph = self.take_paragraph();
        if !paragraph.trim().is_empty() {
            let mut words = paragraph.trim().replace(" \n", "\n");
            let label = self.story.label.take();
            if let Some((number, _)) = label.as_ref().filter(|(label, _)| label != BULLET) {
                words = format!("{number} {words}");
            }
            self.story.blocks.push(match label {
                _ if heading > 0 => Block::Heading(heading, words),
                Some((label, depth)) if label == BULLET => Block::Item(depth.min(INDENTS_MAX), words),
                _ => Block::Paragraph(words),
            });
        }
        self.story.blocks.append(&mut self.story.behind);
    }

    /// Adds blocks behind the current paragraph.
    pub fn add(&mut self, blocks: impl IntoIterator<Item = Block>) {
        match self.last() {
            Some(_) => self.story.behind.extend(blocks),
            None => self.story.blocks.extend(blocks),
        }
    }

    /// Begins a cell, a note or a text box, which [`Flow::close`] ends.
    pub fn open(&mut self) {
        self.outer.push(take(&mut self.story));
    }

    pub fn close(&mut self) -> Vec<Block> {
        let blocks = self.take_blocks();
        self.story = self.outer.pop().unwrap_or_default();
        blocks
    }

    /// Ends the paragraph, and takes what was written since the last call or since [`Flow::open`].
    pub fn take_blocks(&mut self) -> Vec<Block> {
        self.end_paragraph(0);
        self.end_item();
        take(&mut self.story).blocks
    }

    /// Adds a footnote, and its mark unless the text has that already.
    pub fn note(&mut self, mark: &str, note: Vec<Block>, is_in_cell: bool) {
        let mut behind = Vec::new();
        let note = blocks::in_line(note, &mut behind);
        if is_in_cell {
            self.add([Block::Note(note)]);
        } else if mark.is_empty() {
            self.notes.push(Block::Paragraph(note));
        } else {
            self.end_run();
            blocks::push_mark(&mut self.story.paragraph, mark);
            self.notes.push(blocks::note(mark, &note));
        }
        self.notes.append(&mut behind);
    }

    /// Counts text that is repeated. Whether there is room for it.
    pub fn may_copy(&mut self, bytes: usize) -> bool {
        self.copied_bytes = self.copied_bytes.saturating_add(bytes + size_of::<String>());
        self.copied_bytes <= TEXT_BYTES_MAX
    }

    /// Writes a table. It is text from now on, so that nested tables need no recursion.
    pub fn table(&mut self, rows: Vec<Vec<Cell>>) -> Block {
        // By column: the rows that a cell from above still spans.
        let mut spanned: Vec<usize> = Vec::new();
        let mut writer = Writer::default();
        for row in rows {
            let mut cells = Vec::new();
            let mut row = row.into_iter();
            loop {
                while let Some(rows) = spanned
                    .get_mut(cells.len())
                    .filter(|rows| **rows > 0 && self.may_copy(0))
                {
                    *rows -= 1;
                    cells.push(vec![Block::Above]);
                }
                let Some(mut cell) = row.next() else { break };
                for _ in
                    (0..cell.columns.clamp(1, SPAN_MAX)).take_while(|column| *column == 0 || self.may_copy(0))
                {
                    spanned.resize(spanned.len().max(cells.len() + 1), 0);
                    spanned[cells.len()] = cell.rows.clamp(1, SPAN_MAX) - 1;
                    cells.push(take(&mut cell.blocks));
                }
            }
            writer.row(cells);
        }
        writer.end_table();
        Block::Markdown(writer.text)
    }

    /// The Markdown of a page with its headers, notes and footers.
    pub fn page(&mut self, body: Vec<Block>) -> Result<String, ReadError> {
        if self.copied_bytes > TEXT_BYTES_MAX {
            return Err(ReadError::TooLarge(format!(
                "{} MB of repeated cells",
                TEXT_BYTES_MAX >> 20
            )));
        }
        // Sections repeat their headers.
        let once = |margin: &mut Vec<Block>| {
            let mut known = HashSet::new();
            margin.retain(|block| known.insert(blocks::markdown(vec![block.clone()])));
            take(margin)
        };
        let parts = [
            once(&mut self.headers),
            body,
            take(&mut self.notes),
            once(&mut self.footers),
        ];
        Ok(blocks::markdown(parts.into_iter().flatten().collect()))
    }

    /// Hands on the whole text, and names what was left out.
    pub fn send(mut self, body: Vec<Block>, sink: &mut Sink<'_>) -> Result<(), ReadError> {
        sink(Part::Text(self.page(body)?))?;
        self.unread
            .iter()
            .try_for_each(|what| sink(Part::Unread((*what).to_owned())))
    }
}

/// The text that a reader hands on, and what it names as not read.
#[cfg(test)]
#[allow(clippy::unwrap_used)]
pub fn collected(read: impl FnOnce(&mut Sink<'_>) -> Result<(), ReadError>) -> (String, Vec<String>) {
    let mut text = String::new();
    let mut unread = Vec::new();
    read(&mut |part| {
        match part {
            Part::Text(words) => text.push_str(&words),
            Part::PageEnd => text.push_str("\n\n"),
            Part::Unread(what) => unread.push(what),
            _ => {}
        }
        Ok(())
    })
    .unwrap();
    (text.trim_end().to_owned(), unread)
}
