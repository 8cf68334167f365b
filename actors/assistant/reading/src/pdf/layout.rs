//! What a page draws → Markdown with headings, paragraphs, lists and tables. Pure. Lengths are in type sizes.

use std::collections::{BTreeMap, BTreeSet};

use super::drawing::Drawing;
use super::frames::Strokes;
use super::geometry::{Matrix, Point, Rules, median};
use super::glyphs::Glyph;
use super::grid::Grid;
use super::lines::{Line, begins_item, behind_bullet};
use super::phrases::Phrase;
use super::wrapping::{closed_up, is_wide, push_line};
use super::{COVERED_MIN, columns, lines, phrases, rows, table, words};

/// The lines of a paragraph are no further apart, nor further than this multiple of the usual pitch.
const PITCH_MAX: f32 = 2.6;
const PITCH_FACTOR_MAX: f32 = 1.2;
/// A heading is so much larger than the text, or bold.
const HEADING_SIZE_MIN: f32 = 1.12;
const HEADING_CHARS_MAX: usize = 160;
const BOLD_HEADING_CHARS_MAX: usize = 80;
const LEVEL_MAX: usize = 6;
/// The paragraphs of the header or footer of a page.
const MARGIN_PARAGRAPHS_MAX: usize = 4;
const SENTENCE_ENDS: [char; 7] = ['.', '!', '?', ':', '。', '！', '？'];

/// The size of a type in half points, and whether it is bold.
type Type = (u32, bool);

enum Block {
    Paragraph(String, Type),
    Table(Grid),
}

/// The types of the pages so far, by which headings are known.
#[derive(Default)]
pub struct Layout {
    /// Bytes in each type: of all text, and of running text.
    all: BTreeMap<Type, usize>,
    running: BTreeMap<Type, usize>,
    headings: BTreeSet<Type>,
    /// The table that ended the last page.
    open_table: Option<Grid>,
    /// The paragraphs above the first table of the last page, and whether any stood below its last one.
    header: Vec<String>,
    has_footer: bool,
    /// Whether text was left out that the pages do not show.
    pub has_hidden_text: bool,
}

impl Layout {
    /// The text of the next page.
    pub fn text(&mut self, drawing: Drawing) -> String {
        let Drawing {
            glyphs,
            lines,
            covered,
            ..
        } = drawing;
        // Invisible text on a picture is what text recognition has read in it.
        let is_text_layer = covered >= COVERED_MIN || glyphs.all.iter().all(|glyph| glyph.is_invisible);
        let mut directions: BTreeMap<i16, Vec<Glyph>> = BTreeMap::new();
        for glyph in glyphs.all {
            if glyph.is_invisible && !is_text_layer {
                self.has_hidden_text |= !glyphs.text[glyph.text].trim().is_empty()
            } else {
                directions.entry(glyph.direction).or_default().push(glyph)
            }
        }
        let mut directions: Vec<_> = directions.into_iter().collect();
        directions.sort_by_key(|(_, glyphs)| std::cmp::Reverse(glyphs.len()));
        let mut blocks = Vec::new();
        for (number, (direction, turned)) in directions.into_iter().enumerate() {
            let lines = if direction % 90 == 0 {
                lines.as_slice()
            } else {
                &[]
            };
            blocks.extend(self.blocks(Matrix::upright(direction), turned, &glyphs.text, lines));
            if number == 0 {
                mark_parts(&mut blocks);
                self.continue_table(&mut blocks);
            }
        }

        closed_up(self.markdown(blocks))
    }

    /// Repeats the names of the columns above a table that goes on from the last page: without them, sums would miss its rows.
    fn continue_table(&mut self, blocks: &mut [Block]) {
        let is_table = |block: &Block| matches!(block, Block::Table(grid) if grid.rows.len() + grid.names.len() > 1 || grid.has_amounts());
        let (above, rest) = blocks.split_at_mut(blocks.iter().position(is_table).unwrap_or_default());
        let header: Vec<String> = above.iter().map(without_page_number).collect();
        let is_repeated = header
            .iter()
            .all(|text| text.is_empty() || self.header.contains(text));
        if let (Some(before), Some(Block::Table(grid))) = (self.open_table.take(), rest.first_mut())
            && (is_repeated || is_margin(above))
        {
            if grid.continue_from(&before)
                || (is_repeated && !grid.names.is_empty() && grid.names == before.names)
            {
                // New bold text above it may be the title of another table.
                grid.has_unsure_extent |=
                    !is_repeated && matches!(above.last(), Some(Block::Paragraph(_, (_, true))));
                grid.is_behind_margin = self.has_footer || !above.is_empty();
                for block in above {
                    // A heading would end the table.
                    if let Block::Paragraph(_, set_in) = block {
                        *set_in = Type::default();
                    }
                }
            } else {
                grid.has_unsure_extent |= grid.names.is_empty() && grid.has_amounts();
            }
        }
        self.header = header;
        if let Some(last) = blocks.iter().rposition(is_table)
            && let Block::Table(grid) = &blocks[last]
            && blocks.len() - last <= 1 + MARGIN_PARAGRAPHS_MAX
        {
            self.open_table = Some(grid.clone());
            self.has_footer = last + 1 < blocks.len();
        }
    }

    /// The blocks of the glyphs that run in one direction.
    fn blocks(
        &mut self,
        upright: Matrix,
        mut glyphs: Vec<Glyph>,
        text: &str,
        drawn: &[[Point; 2]],
    ) -> Vec<Block> {
        for glyph in &mut glyphs {
            (glyph.start, glyph.end) = (upright.apply(glyph.start), upright.apply(glyph.end));
        }
        let drawn = drawn.iter().map(|line| line.map(|end| upright.apply(end)));
        words::strike(&mut glyphs, &Rules::among(drawn.clone()));
        let mut words = words::of(&glyphs, text);
        self.has_hidden_text |= words.iter().any(|word| word.is_clipped);
        words.retain(|word| !word.is_clipped);
        let mut strokes = Strokes::among(drawn.clone());
        let mut phrases = phrases::of(&words, &strokes.borders);
        if phrases::is_from_right(text) {
            for phrase in &mut phrases {
                (phrase.left, phrase.right) = (-phrase.right, -phrase.left);
                phrase.seams.clear();
            }
            strokes = Strokes::among(drawn.map(|line| line.map(|(x, y)| (-x, y))));
        }
        for phrase in &phrases {
            *self.all.entry(type_of(phrase)).or_default() += phrase.text.len();
        }
        let mut blocks = Vec::new();
        for part in columns::parts(&phrases, &strokes) {
            let lines = lines::of(part);
            let edge = lines.iter().map(Line::right).fold(f32::MIN, f32::max);
            let mut done = 0;
            for table in table::find(&lines, &strokes, self.open_table.as_ref()) {
                push_paragraphs(&lines[done..table.lines.start], edge, &mut blocks);
                blocks.push(Block::Table(table.grid));
                done = table.lines.end;
            }
            push_paragraphs(&lines[done..], edge, &mut blocks);
        }
        blocks
    }

    fn markdown(&mut self, blocks: Vec<Block>) -> String {
        for block in &blocks {
            if let Block::Paragraph(text, set_in) = block
                && (text.len() > HEADING_CHARS_MAX || text.ends_with('.'))
            {
                *self.running.entry(*set_in).or_default() += text.len();
            }
        }
        let usual = |bytes: &BTreeMap<Type, usize>| {
            bytes
                .iter()
                .max_by_key(|(_, bytes)| **bytes)
                .map(|(set_in, _)| *set_in)
        };
        let (body_size, is_body_bold) = usual(&self.all).max(usual(&self.running)).unwrap_or_default();
        let is_heading = |text: &str, (size, is_bold): Type| {
            let chars_max = match size as f32 >= HEADING_SIZE_MIN * body_size as f32 {
                true if text.ends_with('.') => BOLD_HEADING_CHARS_MAX / 2,
                true => HEADING_CHARS_MAX,
                false if is_bold && !is_body_bold && size >= body_size && !text.ends_with([':', '.']) => {
                    BOLD_HEADING_CHARS_MAX
                }
                false => 0,
            };
            text.chars().nth(chars_max).is_none()
                && text.contains(char::is_alphabetic)
                && !text.ends_with([',', ';'])
                && behind_bullet(text).is_none()
        };
        self.headings
            .extend(blocks.iter().filter_map(|block| match block {
                Block::Paragraph(text, set_in) if is_heading(text, *set_in) => Some(*set_in),
                _ => None,
            }));
        let mut page = String::new();
        for block in blocks {
            match block {
                Block::Paragraph(text, set_in) if is_heading(&text, set_in) => {
                    let level = self.headings.range(set_in..).take(LEVEL_MAX).count();
                    page.extend([&"#".repeat(level), " ", &text.replace('\n', " ")]);
                }
                Block::Paragraph(text, _) => match behind_bullet(&text) {
                    Some(item) => page.extend(["- ", item]),
                    None => page.push_str(&text),
                },
                Block::Table(grid) => page.push_str(&rows::text(grid)),
            }
            page.push_str("\n\n");
        }
        page.truncate(page.trim_end().len());
        page
    }
}

/// Whether these blocks are few and short enough for the header of a page, or for a heading within a table.
fn is_margin(blocks: &[Block]) -> bool {
    let is_short = |block: &Block| match block {
        Block::Paragraph(text, _) => text.len() < HEADING_CHARS_MAX && !text.ends_with(SENTENCE_ENDS),
        Block::Table(_) => false,
    };
    blocks.len() <= MARGIN_PARAGRAPHS_MAX && blocks.iter().all(is_short)
}

/// The text of a paragraph as it is on each page.
fn without_page_number(block: &Block) -> String {
    match block {
        Block::Paragraph(text, _) if !text.contains(char::is_alphabetic) => String::new(),
        Block::Paragraph(text, _) if text.to_lowercase().contains("page") => {
            text.replace(char::is_numeric, "")
        }
        Block::Paragraph(text, _) => text.clone(),
        Block::Table(_) => String::new(),
    }
}

/// Marks a table and the rows without names that follow it in the same columns: they may be one table.
fn mark_parts(blocks: &mut [Block]) {
    for at in 1..blocks.len() {
        let (above, rest) = blocks.split_at_mut(at);
        let near = above.iter().rev().take(MARGIN_PARAGRAPHS_MAX + 1);
        let between = near
            .take_while(|block| matches!(block, Block::Paragraph(..)))
            .count();
        let (above, between) = above.split_at_mut(at - between);
        if let (Some(Block::Table(before)), Some(Block::Table(grid))) = (above.last_mut(), rest.first_mut())
            && is_margin(between)
            && grid.has_amounts()
            && grid.columns.len() > 2
            && grid.continue_from(before)
        {
            before.has_unsure_extent = true;
            grid.has_unsure_extent = true;
        }
    }
}

fn type_of(phrase: &Phrase) -> Type {
    ((2.0 * phrase.size).round() as u32, phrase.is_bold)
}

/// `edge`: where the longest line of the column ends.
fn push_paragraphs(lines: &[Line<'_>], edge: f32, blocks: &mut Vec<Block>) {
    let pitches = lines.windows(2).filter(|pair| {
        pair[0].phrases().any(Phrase::is_prose)
            && !pair[0]
                .phrases()
                .any(|phrase| phrase.text.ends_with(SENTENCE_ENDS))
    });
    let usual_pitch = median(pitches.map(|pair| pair[1].pitch_from(&pair[0]))).unwrap_or(1.3);
    for (at, line) in lines.iter().enumerate() {
        let text = line.text();
        let longest = line.phrases().max_by_key(|phrase| phrase.text.len());
        let set_in = longest.map(type_of).unwrap_or_default();
        let set_in = (set_in.0, set_in.1 && line.cells.len() == 1);
        if let Some(Block::Paragraph(paragraph, before)) = blocks.last_mut() {
            let is_open = !paragraph.ends_with(SENTENCE_ENDS);
            let is_mid_sentence = is_open && text.starts_with(char::is_lowercase) && !begins_item(&text);
            let goes_on = match at.checked_sub(1).map(|above| &lines[above]) {
                // From the column before.
                None => is_mid_sentence && *before == set_in,
                Some(above) => {
                    let pitch = line.pitch_from(above);
                    let is_close = pitch < PITCH_MAX.min(PITCH_FACTOR_MAX * usual_pitch.max(1.1));
                    let is_full = is_full(above, line, &text, edge);
                    // A sentence may go on with a number that looks like that of an item.
                    let is_item = begins_item(&text)
                        && !(is_open
                            && is_full
                            && text.starts_with(char::is_numeric)
                            && !begins_item(paragraph));
                    let is_alike = before.0.abs_diff(set_in.0) <= before.0 / 20
                        && (before.1 == set_in.1 || is_mid_sentence);
                    let ends_with_figure = |text: &str| text.ends_with(char::is_numeric);
                    let is_label = has_value_apart(above)
                        || has_value_apart(line)
                        || (ends_with_figure(paragraph)
                            && ends_with_figure(&text)
                            && text.starts_with(char::is_uppercase));
                    is_close
                        && is_alike
                        && !is_item
                        && !is_label
                        && (is_full || is_mid_sentence || paragraph.ends_with('-'))
                }
            };
            if goes_on {
                push_line(paragraph, &text);
                before.1 &= set_in.1;
                continue;
            }
        }
        blocks.push(Block::Paragraph(text, set_in));
    }
}

/// Whether a line has a value far from its other text.
fn has_value_apart(line: &Line<'_>) -> bool {
    let mut pairs = line.cells.windows(2);
    pairs.any(|pair| pair[1].left - pair[0].right > 2.0 * line.size && pair.iter().any(lines::Cell::is_value))
}

/// Whether a line ends because the first word of the next one had no room.
fn is_full(line: &Line<'_>, next: &Line<'_>, next_text: &str, edge: f32) -> bool {
    let word = next_text
        .chars()
        .take_while(|letter| *letter != ' ' && !is_wide(*letter))
        .count();
    let width = line.right() - line.left();
    let needed = (0.6 * word as f32 + 1.5) * line.size;
    let is_centred = (line.left() + line.right() - next.left() - next.right()).abs() < line.size;
    line.phrases().any(Phrase::is_prose)
        && (edge - line.right() < needed.max(0.1 * width)
            || (is_centred && edge - line.right() < width / 2.0))
}
