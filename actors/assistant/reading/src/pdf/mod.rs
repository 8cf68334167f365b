//! PDF: the text of each page, and the pictures of those that are scans. `unpdf` parses the file and decodes its fonts and pictures;
//! the layout is ours.
//!
//! - `repair`, `fonts`: characters that `unpdf` does not know
//! - `drawing`, `glyphs`, `paths`, `geometry`: what a page draws, and where
//! - `annotations`: values of forms, comments and attached files; `typed`: their place among the glyphs
//! - `words`, `phrases`, `columns`, `lines`, `frames`, `table`: the steps from glyphs to the lines of a table, in this order
//! - `cells`, `header`, `grid`, `rows`: from these lines to columns, names, cells and Markdown
//! - `layout`: these steps together, paragraphs and headings; `wrapping`: words that lines divide
//!
//! # Why the layout is ours
//! PDFium is the best of the other engines, but it gives lines of text, not cells: an amount behind an empty cell loses its column.
//! Tables would still need this layout, and a node without the library would need a second engine. Poppler keeps either rows or columns
//! of text, not both. The faults of `unpdf` are in its layout, not in its parser; `hayro` only draws pages for models.
//!
//! | | Troupe | Layout of `unpdf` 0.52 | PDFium 161 | Poppler 22.12 | Poppler, `-layout` |
//! | --- | --- | --- | --- | --- | --- |
//! | Numbers lost, of 4,268 | 0 | 97 | 0 | 0 | 0 |
//! | Whole rows, of 678 | 678 | 505 | 631 | 33 | 516 |
//! | Broken sequences of four words, of 21,740 | 0 | 1,639 | 0 | 1,526 | 4,000 |
//! | 30 public files: numbers missing, of the 91 that Poppler reads | 0 | 5 | 1 | – | 0 |
//! | The same: words missing, of 659 | 12 | 7 | 9 | – | 0 |
//!
//! The first three rows count sheets of `tests/e2e/assistant/printed_pages.rs`, 60 for each of the seeds 4 and 5. The layout was
//! developed with other seeds of that generator, so these rows favour Troupe. Of the 12 missing words, 7 are invisible, 3 are errors of
//! Poppler, and 2 belong to controls of a form. `benches/pdf.rs` measures the time.
//!
//! # Restrictions
//! - Page numbers, headers and footers stay in the text, and so does text that a shape covers. The invisible text of a scan is read.
//! - A form field gives its value, without the format in which a viewer shows it. Comments follow the text of their page.
//! - Only the pictures of scans are read. Other pictures, JPEG 2000, stamps, handwriting and attached files are named as not read.
//! - Logos, lone symbols that their font does not name, and letters that are drawn as shapes are left out without a note.
//! - Two short blocks side by side with the same line spacing may become a table. Dense forms do not always keep their columns.
//! - Below the names, a cell that spans several columns stands in one of them. Formulas of several lines are read line by line.
//! - A hyphen at the end of a line between two small letters is removed, also that of "well-known".

mod annotations;
mod cells;
mod columns;
mod drawing;
mod fonts;
mod frames;
mod geometry;
mod glyphs;
mod grid;
mod header;
mod layout;
mod lines;
mod paths;
mod phrases;
mod repair;
mod rows;
mod table;
mod typed;
mod words;
mod wrapping;

use std::cell::LazyCell;
use std::ops::ControlFlow;

use unpdf::parser::backend::{PdfBackend, RawBackend};
use unpdf::{Error, ErrorKind, PageSelection, PageStreamOptions, ParseEvent, PdfParser};

use self::annotations::{Annotation, Annotations};
use super::{Part, ReadError, Sink, announce, picture, seen};

const UNDECODED: &str = "text that cannot be decoded";
/// A page with fewer letters is taken for a picture, if it has one …
const LETTERS_MIN: usize = 24;
/// … and one that pictures cover to this share, if it has fewer than these: a fax header or a stamp hides no scan. The text layer
/// of a scan that was read before has more.
const COVERED_MIN: f32 = 0.2;
const SCAN_LETTERS_MAX: usize = 200;
/// Pictures that cover less of a page are logos.
const LOGOS_COVER_MAX: f32 = 0.02;
/// Smaller pictures hold no text that could be read, in pixels.
const PICTURE_SIDE_MIN: u32 = 64;
/// Scans come in strips at times; of a page so many pictures are read.
const PICTURES_MAX: usize = 16;

pub fn read(file: Vec<u8>, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    let mut annotations = Annotations::default();
    let file = repair::repaired(file, |document| annotations = annotations::of(document));
    let backend = RawBackend::load_bytes(&file).map_err(|error| unreadable(&error))?;
    let pages = backend.pages();
    if pages.is_empty() {
        return Err(ReadError::Damaged("the PDF has no pages".to_owned()));
    }
    announce(pages.len(), "pages", sink)?;
    // Only scans need it.
    let parser = LazyCell::new(|| PdfParser::from_bytes(&file).ok());
    let mut layout = layout::Layout::default();
    let mut failure = None;
    let mut is_any_read = false;
    for (number, page) in pages {
        // One bad page costs only itself.
        let mut drawing = drawing::of(&backend, page).unwrap_or_else(|error| {
            failure.get_or_insert(error);
            drawing::Drawing {
                is_incomplete: true,
                ..drawing::Drawing::default()
            }
        });
        let mut unread = Vec::from_iter(drawing.is_incomplete.then(|| UNDECODED.to_owned()));
        let mut comments = String::new();
        let mut typed_letters = 0;
        for annotation in annotations.by_page.remove(&page).unwrap_or_default() {
            match annotation {
                Annotation::Typed(area, text) => {
                    typed_letters += describe_letters(&text);
                    typed::insert(
                        &mut drawing.glyphs,
                        area,
                        &text,
                        backend.page_rotation(page) as i16,
                    );
                }
                Annotation::Comment(comment) => comments.extend(["\n\n", &comment.in_text()]),
                Annotation::Unread(what) => unread.push(what),
            }
        }
        let covered = drawing.covered;
        let has_text_layer = covered >= COVERED_MIN && drawing.glyphs.are_mostly_invisible();
        let text = layout.text(drawing);
        if std::mem::take(&mut layout.has_hidden_text) {
            unread.push(seen::HIDDEN_TEXT.to_owned());
        }
        // What is typed on a scan does not make it a text.
        let letters = || describe_letters(&text).saturating_sub(typed_letters);
        let is_scan = (covered > 0.0 && letters() < LETTERS_MIN)
            || (covered >= COVERED_MIN && letters() < SCAN_LETTERS_MAX);
        let (pictures, are_all_read) = match is_scan.then(|| parser.as_ref()).flatten() {
            Some(parser) => pictures_on(parser, number),
            None => (Vec::new(), has_text_layer),
        };
        if covered > LOGOS_COVER_MAX && !are_all_read {
            unread.push("images".to_owned());
        }
        is_any_read |= !text.is_empty() || !pictures.is_empty();
        sink(Part::Text(text + &comments))?;
        pictures.into_iter().map(Part::Picture).try_for_each(&mut *sink)?;
        unread.into_iter().map(Part::Unread).try_for_each(&mut *sink)?;
        sink(Part::PageEnd)?;
    }
    if !is_any_read && let Some(error) = failure.as_ref() {
        return Err(unreadable(error));
    }
    if backend.integrity().pages_incomplete() {
        sink(Part::Unread("pages that are damaged".to_owned()))?;
    }
    annotations
        .unread
        .into_iter()
        .map(Part::Unread)
        .try_for_each(sink)
}

/// Single signs are what text recognition leaves of a scan that it could not read.
fn describe_letters(text: &str) -> usize {
    let words = text.split(|sign: char| !sign.is_alphanumeric());
    let words = words.filter(|word| word.chars().nth(1).is_some());
    words.flat_map(str::chars).count()
}

/// The pictures on a page that can be read, and whether it has no others but small ones.
fn pictures_on(parser: &PdfParser, page: u32) -> (Vec<Vec<u8>>, bool) {
    let options = PageStreamOptions {
        parallel: false,
        extract_text: false,
        extract_resources: true,
        min_image_dimension: PICTURE_SIDE_MIN,
        pages: PageSelection::Pages(vec![page]),
        ..PageStreamOptions::default()
    };
    let mut pictures = Vec::new();
    let mut are_decoded = true;
    // A picture that cannot be read costs only itself.
    let _ = parser.for_each_page(options, |event| {
        if let ParseEvent::PageParsed(page) = event {
            are_decoded &= page.unsupported_image_count == 0;
            pictures.extend(page.images.into_iter().map(|(_, image)| image.data));
        }
        ControlFlow::Continue(())
    });
    are_decoded &= pictures.iter().all(|image| picture::dimensions(image).is_some());
    pictures.retain(|image| picture::is_readable(image));
    let are_all = are_decoded && (1..=PICTURES_MAX).contains(&pictures.len());
    pictures.truncate(PICTURES_MAX);
    (pictures, are_all)
}

fn unreadable(error: &Error) -> ReadError {
    match error.kind() {
        ErrorKind::Encrypted | ErrorKind::InvalidPassword => ReadError::Locked,
        _ => ReadError::Damaged(error.to_string()),
    }
}

#[cfg(test)]
mod tests;
