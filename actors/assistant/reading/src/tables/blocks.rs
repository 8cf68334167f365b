//! The tables of a Markdown text, and the text between them. Pure.

use std::ops::Range;

use crate::tables::markdown::is_rule;
use crate::tables::unsure::Unsure;

/// Text that is split into passages at once, in bytes: the time for that grows faster than the text.
const PROSE_BYTES_MAX: usize = 32 * 1024;
/// Longest line above a table that is taken for its title, in characters.
const CAPTION_CHARS_MAX: usize = 100;

/// A part of a text, in bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Block {
    Prose(Range<usize>),
    Table {
        /// The names of the columns.
        names: Range<usize>,
        /// The line above the table, if it may be its title.
        caption: Range<usize>,
        rows: Range<usize>,
    },
}

/// The parts of a range of a text, in their order.
pub fn blocks(text: &str, range: Range<usize>, is_markdown: bool) -> Vec<Block> {
    let Some(within) = text.get(range.clone()) else {
        return Vec::new();
    };
    let mut found = Vec::new();
    let mut prose = range.start..range.start;
    let mut caption = range.start..range.start;
    let mut begins_paragraph = true;
    let mut lines = Lines {
        rest: within,
        at: range.start,
    };
    while let Some(line) = lines.next() {
        if !is_markdown || !text[line.clone()].starts_with('|') {
            prose.end = line.end;
            // A doubt stands between a table and its title.
            let is_blank = text[line.clone()].trim().is_empty() || Unsure::of(&text[line.clone()]).is_some();
            let is_below_title =
                begins_paragraph && is_note(&text[line.clone()]) && is_title(&text[caption.clone()]);
            if !is_blank && !is_below_title {
                caption = line;
            }
            begins_paragraph = is_blank;
            let is_paragraph_end = text[..prose.end].ends_with("\n\n") || prose.len() > 2 * PROSE_BYTES_MAX;
            if prose.len() > PROSE_BYTES_MAX && is_paragraph_end {
                push_prose(&mut found, text, &mut prose);
            }
            continue;
        }
        let mut ahead = lines;
        let rule = ahead.next().filter(|rule| is_rule(&text[rule.clone()]));
        let mut rows = rule.map_or(line.end..line.end, |rule| rule.end..rule.end);
        while rows.start > line.end
            && let Some(row) = ahead.next().filter(|row| text[row.clone()].starts_with('|'))
        {
            rows.end = row.end;
        }
        if rows.is_empty() {
            prose.end = line.end;
            continue;
        }
        push_prose(&mut found, text, &mut prose);
        let is_title = is_title(&text[caption.clone()]);
        found.push(Block::Table {
            names: line,
            caption: if is_title { caption } else { rows.start..rows.start },
            rows: rows.clone(),
        });
        lines = Lines {
            rest: &text[rows.end..range.end],
            at: rows.end,
        };
        prose = rows.end..rows.end;
        caption = rows.end..rows.end;
    }
    push_prose(&mut found, text, &mut prose);
    found
}

/// Ends the text in hand; pieces of a long line end at a letter.
fn push_prose(found: &mut Vec<Block>, text: &str, prose: &mut Range<usize>) {
    while prose.len() > 3 * PROSE_BYTES_MAX {
        let end = (0..=prose.start + PROSE_BYTES_MAX)
            .rev()
            .find(|end| text.is_char_boundary(*end));
        let end = end.unwrap_or(prose.end);
        found.push(Block::Prose(prose.start..end));
        prose.start = end;
    }
    if prose.start < prose.end {
        found.push(Block::Prose(prose.clone()));
    }
    prose.start = prose.end;
}

/// Whether a line says how to read or fill in the table below it, so that a title above the line is that of the table: "please sign each entry".
fn is_note(line: &str) -> bool {
    let first = line.split_whitespace().next().unwrap_or_default();
    let first = first.trim_end_matches([':', ',']).to_lowercase();
    line.starts_with(char::is_lowercase) || matches!(first.as_str(), "nb" | "please" | "ps")
}

/// Whether a line may be the title of the table below it: a sentence is text of its own.
fn is_title(line: &str) -> bool {
    let line = line.trim();
    let is_sentence = line.ends_with(['.', '!', '?', '。']) && !line.starts_with("Table");
    !line.is_empty()
        && !is_sentence
        && !line.starts_with(['#', '>', '-', '*'])
        && line.chars().count() <= CAPTION_CHARS_MAX
}

/// The lines of a text, as ranges.
#[derive(Clone, Copy)]
struct Lines<'a> {
    rest: &'a str,
    at: usize,
}

impl Iterator for Lines<'_> {
    type Item = Range<usize>;

    fn next(&mut self) -> Option<Range<usize>> {
        let line = self.rest.split_inclusive('\n').next()?;
        let range = self.at..self.at + line.len();
        self.rest = &self.rest[line.len()..];
        self.at = range.end;
        Some(range)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_stand_between_texts() {
        let text = "Fees\n\n| a |\n| - |\n| 1 |\n| 2 |\nMore\n| no table |\n";
        let found = blocks(text, 0..text.len(), true);
        let [
            Block::Prose(first),
            Block::Table { names, caption, rows },
            Block::Prose(last),
        ] = found.as_slice()
        else {
            panic!("{found:?}");
        };
        let said = [first, names, caption, rows, last].map(|range| &text[range.clone()]);
        assert_eq!(
            said,
            [
                "Fees\n\n",
                "| a |\n",
                "Fees\n",
                "| 1 |\n| 2 |\n",
                "More\n| no table |\n"
            ]
        );
        assert_eq!(blocks(text, 0..text.len(), false), [Block::Prose(0..text.len())]);
    }

    #[test]
    fn sentence_above_a_table_is_not_its_title() {
        for (line, is_caption) in [
            ("Cats are allowed.", false),
            ("Keys", true),
            ("Table 1. Keys by door.", true),
        ] {
            let text = format!("{line}\n\n| a |\n| - |\n| 1 |\n");
            let found = blocks(&text, 0..text.len(), true);
            let Some(Block::Table { caption, .. }) = found.last() else {
                panic!("{found:?}");
            };
            assert_eq!(!caption.is_empty(), is_caption, "{line}");
        }
    }

    #[test]
    fn note_below_the_title_is_none() {
        for (lines, title) in [
            ("Boats 2026\n\nplease sign each entry! Ada", "Boats 2026"),
            ("Boats 2026\n\nPlease sign each entry", "Boats 2026"),
            ("Boats 2026\n\nPier East", "Pier East"),
            ("## Boats\n\nall prices in euros", "all prices in euros"),
            (
                "Boats 2026\n\n[This table may be a part of a larger one.]",
                "Boats 2026",
            ),
            ("[This table may be a part of a larger one.]", ""),
            ("The boats lie at the pier and\nin the shed", "in the shed"),
        ] {
            let text = format!("{lines}\n\n| a |\n| - |\n| 1 |\n");
            let found = blocks(&text, 0..text.len(), true);
            let Some(Block::Table { caption, .. }) = found.last() else {
                panic!("{found:?}");
            };
            assert_eq!(text[caption.clone()].trim(), title, "{lines}");
        }
    }

    #[test]
    fn long_texts_are_split_and_lose_nothing() {
        for text in ["ä".repeat(200_000), "One more line.\n\n".repeat(20_000)] {
            let mut end = 0;
            for block in blocks(&text, 0..text.len(), true) {
                let Block::Prose(range) = block else {
                    panic!("{block:?}")
                };
                assert!(range.start == end && range.len() <= 3 * PROSE_BYTES_MAX);
                end = range.end;
            }
            assert_eq!(end, text.len());
        }
    }
}
