//! Texts and slides of Word and PowerPoint. Slides are pages; a text of Word has none until it is printed.
//!
//! - `word`, `slides` with their `backgrounds`: DOCX and PPTX, from the trees of `element`; `legacy`: DOC and PPT
//! - `package`: what texts and slides refer to, such as a `chart` or a `metafile`
//! - `symbols`: the characters of symbol fonts
//!
//! Measured on public test files of Apache POI and Tika, against what LibreOffice shows (`pdftotext` of its PDF; for sheets, its CSV):
//!
//! | Format | Words missing | Numbers missing | Cause |
//! | --- | --- | --- | --- |
//! | DOCX | 0.1 % of 12,985 | 0 of 329 | |
//! | PPTX | 3.6 % of 1,033 | 19 of 184 | The reference splits or joins these words; 18 numbers are from a field with the current date |
//! | XLSX (`workbook`) | 0 of 3,410 | 3 of 4,039 | Rounding in the shown text; Arabic digits |

pub mod backgrounds;
mod chart;
mod element;
mod legacy;
mod metafile;
pub mod package;
mod slides;
pub mod symbols;
#[cfg(test)]
mod tests;
mod word;

use self::package::{Package, related};
use crate::archive::Archive;
use crate::blocks::{self, Block};
use crate::{Kind, ReadError, Sink, read_within};

pub fn read(kind: Kind, file: Vec<u8>, depth: usize, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    // The kind was told by names in the file, which may be those of an embedded one.
    if !file.starts_with(b"PK") {
        let container = cfb::CompoundFile::open(std::io::Cursor::new(&file));
        return if container.is_ok_and(|container| container.is_stream("Workbook")) {
            read_within(Kind::Xlsx, None, file, depth, sink)
        } else {
            legacy::read(&file, sink)
        };
    }
    let mut archive = Archive::open(file.clone())?;
    let relations = archive.relations("")?;
    let usual = if kind == Kind::Pptx {
        "ppt/presentation.xml"
    } else {
        "word/document.xml"
    };
    match related(&relations, "officeDocument").pop_first().unwrap_or(usual) {
        main if main.starts_with("xl/") => read_within(Kind::Xlsx, None, file, depth, sink),
        main if main.starts_with("ppt/") => slides::read(Package::new(archive, depth), main, sink),
        main => word::read(Package::new(archive, depth), main, sink),
    }
}

/// Speaker notes below their title: the audience does not see them.
fn notes(blocks: Vec<Block>) -> Option<Block> {
    let text = blocks::markdown(blocks);
    (!text.is_empty()).then(|| Block::Markdown(format!("Notes:\n{text}")))
}
