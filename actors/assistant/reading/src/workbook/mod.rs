//! Workbooks: each sheet is a page with its tables, comments and text boxes. A cell has a shown text and a stored value.
//!
//! Rows are handed on one by one: a sheet of a million rows takes no more memory than a small one, apart from its distinct texts.
//!
//! # Layout
//! - `xlsx`, `xls`, `ods`, `xml` (Excel 2003): the file formats
//! - `formats`: numbers by their formats; `text`: texts by their fonts; `totals`: formulas and pivot tables that sum up a column
//! - `sheet`: cells → rows → parts

mod formats;
pub mod ods;
mod sheet;
mod text;
mod totals;
mod xls;
mod xlsx;
mod xml;

use quick_xml::events::BytesStart;

use crate::archive::attribute;
use crate::flow::OBJECT as EMBEDDED_OBJECT;
use crate::{ReadError, Sink, announce, charset};

/// What the readers list as not read.
const CHART_DATA: &str = "the data of a chart";
const PICTURE: &str = "a picture";
/// What a formula without a stored value shows, if the file does not spell it out.
const UNKNOWN_FORMULA: &str = "=…";

/// Reads a workbook of Excel, of any age. `charset` is the encoding that was declared for one in XML.
pub fn read(file: Vec<u8>, charset: Option<&str>, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    match file.as_slice() {
        [b'P', b'K', ..] => xlsx::read(file, sink),
        [0xD0, 0xCF, ..] => xls::read(file, sink),
        _ => {
            let text = charset::reported(&file, charset.or_else(|| charset::of_page(&file)), sink)?;
            xml::read(&text, sink)
        }
    }
}

/// Whether the workbook is neither a ZIP archive nor a compound file.
pub fn is_xml(file: &[u8]) -> bool {
    !matches!(file, [b'P', b'K', ..] | [0xD0, 0xCF, ..])
}

/// Announces the sheets as pages.
fn begin(sheets: usize, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    match sheets {
        0 => Err(ReadError::Damaged("the workbook has no sheets".to_owned())),
        _ => announce(sheets, "sheets", sink),
    }
}

/// An attribute that is an index or a count. None is so large that sums of them overflow.
fn number(tag: &BytesStart<'_>, name: &str) -> Option<usize> {
    Some(attribute(tag, name)?.trim().parse::<u32>().ok()? as usize)
}

fn is_set(tag: &BytesStart<'_>, name: &str) -> bool {
    matches!(attribute(tag, name).as_deref(), Some("1" | "true"))
}

#[cfg(test)]
mod tests;
