//! Files → their text, page by page, and SQL over the tables in it. Pure: bytes in, parts out; no actor.
//!
//! Files are untrusted. A node reads each in a separate process, so that a file that takes too much memory or time, or crashes the
//! reader, affects nothing else.
//!
//! # Layout
//! - [`kind`]: what kind of file it is; `charset`: text in any encoding
//! - `pdf`, `office` (Word, PowerPoint), `workbook` (Excel, ODS), `opendocument`, `rtf`, `page`, `delimited`, `mail`, `picture`: reading each
//! - [`seen`]: raised, struck and hidden text; `flow`: running text; `numbering`: numbers of clauses; `equation`: equations
//! - `blocks`: paragraphs, lists and tables, and their Markdown
//! - `archive`: XML in archives; `comments`: comments of Office files
//! - [`tables`]: cells, rows and totals; [`sql`]: the tables of a text as a database
//! - [`rendering`]: a page of a PDF as a picture
//! - [`frames`]: what was read, on its way between processes; [`omissions`]: what was not read, and where
//! - here: the parts of a document, and the choice of the reader

mod archive;
mod blocks;
mod charset;
mod comments;
mod delimited;
mod equation;
mod flow;
pub mod frames;
pub mod kind;
mod mail;
mod numbering;
mod office;
pub mod omissions;
mod opendocument;
mod page;
mod pdf;
mod picture;
pub mod rendering;
mod rtf;
pub mod seen;
pub mod sql;
pub mod tables;
mod workbook;

use serde::{Deserialize, Serialize};

pub use charset::{ENCODING_EXAMPLES, encoding_named, is_unicode};
pub use delimited::{as_markdown, separator_of};
pub use kind::{Kind, KindError, charset_of};

/// The most text that one document may have: as tables, the largest files that are taken.
pub const TEXT_BYTES_MAX: usize = 128 * 1024 * 1024;
const SOFT_HYPHEN: char = '\u{ad}';
/// Text that is handed on at once.
const CHUNK_BYTES: usize = 256 * 1024;
/// The most pages, slides or sheets.
pub const PAGES_MAX: usize = 10_000;
/// Pictures that are read of one text, presentation or workbook.
const PICTURES_MAX: usize = 32;
/// How deep files may hold files.
const DEPTH_MAX: usize = 3;

/// A part of a document, in reading order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Part {
    /// The number of pages, each of which ends with [`Part::PageEnd`]. Texts without pages have no such part.
    Pages(u32),
    /// Text of the current page: Markdown, unless the kind is text.
    Text(String),
    /// A picture on the current page, for text recognition.
    Picture(Vec<u8>),
    PageEnd,
    /// The name of the encoding in which a text was read.
    Encoding(String),
    /// Something that the file has and the text lacks, as a noun phrase: "hidden text", "an embedded Visio drawing". It is on
    /// the current page, if there is one.
    Unread(String),
    /// A whole sentence about how the file was read, to be shown with the document.
    Remark(String),
}

/// Why a file cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum ReadError {
    /// The file needs a password.
    #[error("the file is protected by a password. Save the file without a password")]
    Locked,
    #[error("the file is damaged ({0}). If another program can open the file, save it again there")]
    Damaged(String),
    /// The content has several readings. With the place, and what to do.
    #[error("{0}")]
    Unclear(String),
    /// The content exceeds a limit.
    #[error("the file has more than {0}; split the file")]
    TooLarge(String),
    /// Reading took too long or too much memory.
    #[error("{0}")]
    TooMuch(String),
    /// Reading could not start; a retry may succeed.
    #[error("Troupe cannot open the file: {0}")]
    NotBegun(String),
    /// The receiver stopped.
    #[error("reading the file was cancelled")]
    Stopped,
    /// A fault in Troupe, not in the file.
    #[error("an internal error occurred while Troupe indexed the file; upload the file again")]
    NotIndexed,
}

pub type Sink<'a> = dyn FnMut(Part) -> Result<(), ReadError> + 'a;

/// Reads a file. Its parts are given as they come. `charset` names the encoding of a text; only a byte order mark overrides it.
///
/// # Errors
/// [`ReadError`]; the parts that were sent before it remain valid.
pub fn read(kind: Kind, charset: Option<&str>, file: Vec<u8>, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    let mut text_bytes = 0;
    let mut bounded = |mut part: Part| {
        if let Part::Text(text) = &mut part {
            text_bytes += text.len();
            // Soft hyphens would hide words from searches.
            if text.contains(SOFT_HYPHEN) {
                *text = text.replace(SOFT_HYPHEN, "");
            }
            if text.contains(seen::GAP) {
                *text = seen::close_gaps(text);
            }
        }
        if text_bytes > TEXT_BYTES_MAX {
            return Err(archive::too_much_text());
        }
        sink(part)
    };
    read_within(kind, charset, file, 0, &mut bounded)
}

/// Says how many pages follow. `noun` is what the format calls them.
fn announce(pages: usize, noun: &str, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    if pages > PAGES_MAX {
        Err(ReadError::TooLarge(format!("{PAGES_MAX} {noun}")))
    } else {
        sink(Part::Pages(pages as u32))
    }
}

/// The encoding in which a file will be read, if the whole file is one text. `charset` is the encoding that was named for it.
pub fn encoding_of(kind: Kind, charset: Option<&str>, file: &[u8]) -> Option<&'static str> {
    let is_markup = kind == Kind::Html || (kind == Kind::Xlsx && workbook::is_xml(file));
    let named = match kind {
        Kind::Markdown | Kind::Text | Kind::Csv => charset,
        _ if is_markup => charset.or_else(|| charset::of_page(file)),
        _ => return None,
    };
    Some(charset::encoding_of(file, named).name())
}

fn read_within(
    kind: Kind,
    charset: Option<&str>,
    file: Vec<u8>,
    depth: usize,
    sink: &mut Sink<'_>,
) -> Result<(), ReadError> {
    match kind {
        Kind::Pdf => pdf::read(file, sink),
        Kind::Xlsx => workbook::read(file, charset, sink),
        Kind::Docx | Kind::Pptx => office::read(kind, file, depth, sink),
        Kind::OpenDocument if workbook::ods::is_spreadsheet(&file) => workbook::ods::read(file, sink),
        Kind::OpenDocument => opendocument::read(file, depth, sink),
        Kind::Rtf => rtf::read(&file, sink),
        Kind::Html => {
            let text = charset::reported(&file, charset.or_else(|| charset::of_page(&file)), sink)?;
            drop(file);
            page::read(&text, sink)
        }
        Kind::Markdown | Kind::Text => {
            let text = charset::reported(&file, charset, sink)?;
            sink(Part::Text(text))
        }
        Kind::Csv => delimited::read(&charset::reported(&file, charset, sink)?, sink),
        Kind::Mail => mail::read(&file, depth, sink),
        Kind::Picture => picture::read(file, sink),
    }
}

#[cfg(test)]
mod tests;
