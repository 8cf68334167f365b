//! A document's text → passages: pieces that make sense by themselves, each with its page and its headings. Pure.
//!
//! A passage ends where the text does: at a heading, a paragraph, a sentence, a word, in this order. It never crosses a page,
//! so that what is cited is found where it is said to be. Tables are split between their rows, and each passage of one has the
//! doubts about the table and the names of the columns in its heading.

use std::ops::Range;

use text_splitter::{ChunkConfig, MarkdownSplitter, TextSplitter};
use troupe_protocol::text::shortened;

use troupe_reading::Kind;
use troupe_reading::sql::UnsureRows;
use troupe_reading::tables::blocks::{Block, blocks};
use troupe_reading::tables::markdown::{cells, push_row, push_rule};
use troupe_reading::tables::remarks;
use troupe_reading::tables::sheet::BETWEEN_GROUPS;
use troupe_reading::tables::unsure::Unsure;
use troupe_reading::tables::values::{DecimalSign, quantity_of};

/// How long a passage is, in characters, where the text allows: about what the embedding model reads of a text.
const PASSAGE_CHARS: Range<usize> = 500..900;
/// Passages of a long document are longer: it has about this many.
const PASSAGES_WANTED_MAX: usize = 60_000;
/// Longest row that is a passage in one piece, in characters.
const ROW_CHARS_MAX: usize = 8_000;
/// Passages that one document may have.
pub const PASSAGES_MAX: usize = 65_536;
/// Longest heading that is kept, in characters.
const HEADING_CHARS_MAX: usize = 160;
/// Longest names of columns that are kept, in characters.
const COLUMNS_CHARS_MAX: usize = 2_000;
/// What stands between the headings of a passage.
pub const BETWEEN_HEADINGS: &str = " › ";
/// What begins the names of columns, behind the headings.
const COLUMNS_MARK: &str = "| ";

/// The text of a document.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DocumentText {
    pub text: String,
    /// Where each page begins, in bytes; empty for a text without pages.
    pub pages: Vec<u32>,
}

impl DocumentText {
    /// Ends the current page. `pages`: how many there are in total.
    pub fn end_page(&mut self, pages: u32) {
        self.text.push_str("\n\n");
        if self.pages.len() < pages as usize {
            self.pages.push(self.text.len() as u32);
        }
    }
}

/// Where a passage is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PassageLocation {
    /// In bytes.
    pub start: u32,
    /// In bytes.
    pub end: u32,
    /// From 1.
    pub page: Option<u32>,
    /// The headings that it stands below; last, for rows of a table, the doubts about it and the names of the columns.
    pub heading: Option<String>,
}

impl PassageLocation {
    pub fn of<'a>(&self, text: &'a str) -> &'a str {
        text.get(self.start as usize..self.end as usize)
            .unwrap_or_default()
    }

    /// The headings without the names of columns, and what a passage says with them: rows with their doubts and their header.
    pub fn shown(&self, said: String) -> (Option<String>, String) {
        let said = remarks::shown(&said).into_owned();
        let heading = self.heading.clone().unwrap_or_default();
        let is_row = said.starts_with('|');
        let Some(at) = heading.find(COLUMNS_MARK) else {
            return (self.heading.clone(), said);
        };
        if !is_row || !heading.ends_with('|') {
            return (self.heading.clone(), said);
        }
        let names = cells(&heading[at..]);
        let mut text = String::new();
        let mut above = Vec::new();
        for line in heading[..at]
            .trim_end_matches(BETWEEN_HEADINGS)
            .split(BETWEEN_HEADINGS)
        {
            match Unsure::of(line) {
                Some(_) => text.extend([line, "\n\n"]),
                None => above.push(line),
            }
        }
        push_row(&mut text, names.iter().map(|name| &**name));
        push_rule(&mut text, names.len());
        (
            Some(above.join(BETWEEN_HEADINGS)).filter(|above| !above.is_empty()),
            text + &said,
        )
    }
}

/// Headings without lines above a table that help to find rows but name no place: the names of groups of columns, and amounts such as
/// "Opening balance: £2,315.62".
pub fn without_groups(headings: &str) -> String {
    let headings = headings.split(BETWEEN_HEADINGS);
    let headings = headings.filter(|heading| !heading.contains(BETWEEN_GROUPS) && !is_amount(heading));
    headings.collect::<Vec<_>>().join(BETWEEN_HEADINGS)
}

/// Whether a line names an amount: "Section: 3" does not.
fn is_amount(line: &str) -> bool {
    let amount = line.split_once(": ").map(|(_, amount)| amount);
    let amount = amount.and_then(|amount| quantity_of(amount, DecimalSign::Point));
    amount.is_some_and(|amount| !amount.unit.is_empty() || amount.is_grouped || amount.decimals > 0)
}

/// The passages of a text, in their order.
pub fn cut(document: &DocumentText, kind: Kind) -> Vec<PassageLocation> {
    let text = document.text.as_str();
    let is_markdown = !matches!(kind, Kind::Text | Kind::Picture);
    let lengths = lengths(text);
    let unsure = UnsureRows::of(text);
    let mut headings = Headings::default();
    let mut places = Vec::new();
    for (page, range) in pages(document) {
        if kind == Kind::Pdf {
            headings.forget(text, range.start);
        }
        for block in blocks(text, range, is_markdown) {
            let (found, columns) = match &block {
                Block::Prose(range) => (prose(text, range, is_markdown, &lengths), None),
                Block::Table { names, caption, rows } => (
                    rows_of(text, rows, lengths.end),
                    Some((&text[names.clone()], &text[caption.clone()])),
                ),
            };
            for Range { start, end } in found {
                let passage = &text[start..end];
                let heading = match (is_markdown, columns) {
                    (false, _) => None,
                    (true, None) => headings.above(text, start, passage),
                    (true, Some((names, caption))) => {
                        let doubts = unsure.within(start..end).map(|(doubt, _)| doubt);
                        headings.above_row(text, start, names, caption, doubts)
                    }
                };
                let says_something =
                    |line: &str| line.contains(char::is_alphanumeric) && Unsure::of(line).is_none();
                if !passage.lines().any(says_something) {
                    continue;
                }
                places.push(PassageLocation {
                    start: start as u32,
                    end: end as u32,
                    page,
                    heading,
                });
                if places.len() >= PASSAGES_MAX {
                    return places;
                }
            }
        }
    }
    places
}

/// How long the passages of a text are, in characters.
fn lengths(text: &str) -> Range<usize> {
    let longest = PASSAGE_CHARS.end.max(text.len() / PASSAGES_WANTED_MAX);
    PASSAGE_CHARS.start * longest / PASSAGE_CHARS.end..longest
}

fn pages(document: &DocumentText) -> Vec<(Option<u32>, Range<usize>)> {
    let end = document.text.len();
    if document.pages.is_empty() {
        return vec![(None, 0..end)];
    }
    let begins = document.pages.iter().map(|begin| *begin as usize);
    let ends = begins.clone().skip(1).chain([end]);
    let ranges = begins.zip(ends).map(|(begin, end)| begin..end);
    (1..).map(Some).zip(ranges).collect()
}

fn prose(text: &str, range: &Range<usize>, is_markdown: bool, lengths: &Range<usize>) -> Vec<Range<usize>> {
    let config = ChunkConfig::new(lengths.clone());
    let begin = range.start;
    let place = |(at, passage): (usize, &str)| begin + at..begin + at + passage.len();
    if is_markdown {
        MarkdownSplitter::new(config)
            .chunk_indices(&text[range.clone()])
            .map(place)
            .collect()
    } else {
        TextSplitter::new(config)
            .chunk_indices(&text[range.clone()])
            .map(place)
            .collect()
    }
}

/// Rows of a table, as many together as fit.
fn rows_of(text: &str, rows: &Range<usize>, chars_max: usize) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut begin = rows.start;
    let mut chars = 0;
    let mut at = rows.start;
    for row in text[rows.clone()].split_inclusive('\n') {
        let of_row = row.chars().count();
        if chars > 0 && chars + of_row >= chars_max {
            found.push(begin..at);
            begin = at;
            chars = 0;
        }
        at += row.len();
        chars += of_row;
        // A line that is too long is no row.
        while chars > ROW_CHARS_MAX {
            let end = text[begin..]
                .char_indices()
                .nth(ROW_CHARS_MAX)
                .map_or(at, |(end, _)| begin + end);
            found.push(begin..end);
            begin = end;
            chars -= ROW_CHARS_MAX;
        }
    }
    found.push(begin..at);
    found.retain(|rows| !rows.is_empty());
    found
}

/// The headings of a Markdown text above the current position, which only moves forward.
#[derive(Default)]
struct Headings {
    /// Up to where the text was looked at, in bytes.
    at: usize,
    is_in_code: bool,
    /// Levels and words, from the outermost.
    above: Vec<(usize, String)>,
}

impl Headings {
    /// Reads the lines that begin before this position.
    fn advance(&mut self, text: &str, to: usize) {
        while self.at < to {
            let line = text[self.at..].split_inclusive('\n').next().unwrap_or_default();
            if line.trim_start().starts_with("```") {
                self.is_in_code = !self.is_in_code;
            } else if !self.is_in_code
                && let Some((level, heading)) = heading_of(line)
            {
                self.above.retain(|(above, _)| *above < level);
                self.above.push((level, heading));
            }
            self.at += line.len().max(1);
        }
    }

    /// Forgets the headings before a position. In a PDF, headings are detected by their font and may be wrong beyond their page.
    fn forget(&mut self, text: &str, at: usize) {
        self.advance(text, at);
        self.above.clear();
    }

    /// Those above a passage; one with which it begins is among them.
    fn above(&mut self, text: &str, start: usize, passage: &str) -> Option<String> {
        let opening = passage
            .split_inclusive('\n')
            .take_while(|line| line.trim().is_empty() || heading_of(line).is_some());
        let from = start + opening.map(str::len).sum::<usize>();
        self.advance(text, from.max(start + 1));
        self.joined(None)
    }

    /// Those above a row of a table, with the line right above the table, the doubts about it and the names of its columns.
    fn above_row(
        &mut self,
        text: &str,
        start: usize,
        names: &str,
        caption: &str,
        doubts: impl Iterator<Item = Unsure>,
    ) -> Option<String> {
        self.advance(text, start);
        let above = self.joined(Some(caption.trim()).filter(|caption| !caption.is_empty()));
        let names = cells(names);
        let mut chars = 0;
        let kept = names.iter().take_while(|name| {
            chars += name.chars().count() + 3;
            chars <= COLUMNS_CHARS_MAX
        });
        let mut columns: String = doubts
            .flat_map(|doubt| [doubt.sentence(), BETWEEN_HEADINGS])
            .collect();
        push_row(&mut columns, kept.map(|name| &**name));
        let columns = columns.trim_end();
        Some(match above {
            Some(above) => format!("{}{BETWEEN_HEADINGS}{columns}", above.replace(COLUMNS_MARK, "")),
            None => columns.to_owned(),
        })
    }

    fn joined(&self, caption: Option<&str>) -> Option<String> {
        let above = self.above.iter().map(|(_, heading)| heading.as_str());
        let above: Vec<&str> = above.chain(caption).collect();
        (!above.is_empty()).then(|| shortened(&above.join(BETWEEN_HEADINGS), HEADING_CHARS_MAX))
    }
}

/// Level and words of a line that is a heading.
fn heading_of(line: &str) -> Option<(usize, String)> {
    let line = line.trim();
    let level = line.bytes().take_while(|byte| *byte == b'#').count();
    let words = line.get(level..)?.strip_prefix(' ')?;
    let words = words.trim_matches(|c: char| c.is_whitespace() || matches!(c, '#' | '*' | '_'));
    ((1..=6).contains(&level) && !words.is_empty()).then(|| (level, shortened(words, HEADING_CHARS_MAX)))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    fn document(text: &str) -> DocumentText {
        DocumentText {
            text: text.to_owned(),
            pages: Vec::new(),
        }
    }

    fn headings(text: &str, kind: Kind) -> Vec<Option<String>> {
        let places = cut(&document(text), kind);
        places.into_iter().map(|place| place.heading).collect()
    }

    #[test]
    fn a_passage_knows_the_headings_above_it() {
        let long = "Either party may end this agreement with a notice of thirty days. ".repeat(12);
        let text = format!(
            "# Contract\n\n{long}\n\n## Notice\n\n{long}\n\n```\n# no heading\n```\n\n## Law\n\n{long}"
        );
        let found = headings(&text, Kind::Markdown);
        assert_eq!(found.first().unwrap().as_deref(), Some("Contract"));
        assert!(found.contains(&Some("Contract › Notice".to_owned())), "{found:?}");
        assert_eq!(found.last().unwrap().as_deref(), Some("Contract › Law"));
        assert!(
            !found
                .iter()
                .flatten()
                .any(|heading| heading.contains("no heading"))
        );
    }

    #[test]
    fn rows_stay_whole_and_know_their_columns() {
        let rows = (0..200)
            .map(|n| format!("| person {n} | {n} |\n"))
            .collect::<String>();
        let text = format!("# Crew\n\nSince May\n\n| name | age |\n| --- | --- |\n{rows}\nThe end.");
        let places = cut(&document(&text), Kind::Csv);
        assert!(places.len() > 4);
        for place in &places[1..places.len() - 1] {
            let said = place.of(&text);
            assert!(said.starts_with("| person") && said.ends_with("|\n"), "{said}");
            assert_eq!(
                place.heading.as_deref(),
                Some("Crew › Since May › | name | age |")
            );
            let (heading, shown) = place.shown(said.to_owned());
            assert_eq!(heading.as_deref(), Some("Crew › Since May"));
            assert!(
                shown.starts_with("| name | age |\n| --- | --- |\n| person"),
                "{shown}"
            );
        }
        let first = &places[0];
        let last = &places[places.len() - 1];
        assert_eq!(
            (first.of(&text), last.of(&text)),
            ("# Crew\n\nSince May", "The end.")
        );
        assert_eq!(
            last.shown("| a".to_owned()),
            (Some("Crew".to_owned()), "| a".to_owned())
        );
    }

    #[test]
    fn every_passage_of_an_unsure_table_says_so() {
        let doubt = Unsure::Extent.sentence();
        let names = "| name | age |\n| --- | --- |\n";
        let rows = "| Ada Berg | 41 |\n".repeat(200);
        let first = format!("{doubt}\n\n{names}{rows}\n\n");
        let document = DocumentText {
            text: format!("{first}{names}{rows}"),
            pages: vec![0, first.len() as u32],
        };
        let places = cut(&document, Kind::Pdf);
        assert!(places.len() > 4);
        assert_eq!(places.last().unwrap().page, Some(2));
        for place in places {
            let (heading, shown) = place.shown(place.of(&document.text).to_owned());
            assert_eq!(heading, None);
            assert!(shown.starts_with(&format!("{doubt}\n\n{names}| Ada")), "{shown}");
        }
    }

    #[test]
    fn groups_of_columns_name_no_place() {
        for (headings, shown) in [
            ("Members › Plot ¦ Rent", "Members"),
            ("Members › Since May", "Members › Since May"),
            ("Plot ¦ Rent", ""),
            ("Statement › Opening balance: £2,315.62", "Statement"),
            ("Section: 3", "Section: 3"),
        ] {
            assert_eq!(without_groups(headings), shown);
        }
    }

    #[test]
    fn a_passage_is_on_one_page() {
        let text = "one\n\ntwo\n\n\n\n".to_owned();
        let pages = vec![0, 5, 10];
        let places = cut(
            &DocumentText {
                text: text.clone(),
                pages,
            },
            Kind::Pdf,
        );
        let said: Vec<_> = places.iter().map(|place| (place.page, place.of(&text))).collect();
        assert_eq!(said, [(Some(1), "one"), (Some(2), "two")]);
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]
        #[test]
        fn passages_are_in_order_and_within_the_text(text in "(#{0,3} ?[a-zäß.]{0,20}[ \n]{0,3}){0,200}") {
            for kind in [Kind::Markdown, Kind::Text, Kind::Csv] {
                let mut before = 0;
                for place in cut(&document(&text), kind) {
                    prop_assert!(place.start >= before && place.start < place.end);
                    prop_assert!(!place.of(&text).is_empty());
                    prop_assert!(place.of(&text).chars().count() < PASSAGE_CHARS.end);
                    before = place.end;
                }
            }
        }
    }
}
