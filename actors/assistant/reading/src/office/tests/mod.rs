//! Files that are written here, element by element.

#![allow(clippy::unwrap_used)]

mod slides;
mod word;

use std::io::{Cursor, Write};

use zip::write::SimpleFileOptions;

use crate::{Kind, Part, ReadError};

fn packed(files: &[(&str, &[u8])]) -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let options = SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
    for (name, content) in files {
        archive.start_file(*name, options).unwrap();
        archive.write_all(content).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

/// Relations by id, kind and target.
fn relations(relations: &[(&str, &str, &str)]) -> Vec<u8> {
    let relations = relations.iter().map(|(id, kind, target)| {
        let mode = if target.contains(':') { "External" } else { "Internal" };
        format!("<Relationship Id='{id}' Type='http://purl.oclc.org/ooxml/{kind}' Target='{target}' TargetMode='{mode}'/>")
    });
    format!("<Relationships>{}</Relationships>", String::from_iter(relations)).into_bytes()
}

/// The text, with a form feed behind each page, and what was not read.
fn read(kind: Kind, file: Vec<u8>) -> Result<(String, Vec<String>), ReadError> {
    let mut text = String::new();
    let mut unread = Vec::new();
    crate::read(kind, None, file, &mut |part| {
        match part {
            Part::Text(more) => text.push_str(&more),
            Part::PageEnd => text.push('\u{c}'),
            Part::Picture(_) => text.push_str("\n\n(image)"),
            Part::Unread(what) => unread.push(what),
            _ => {}
        }
        Ok(())
    })?;
    Ok((text, unread))
}

/// A drawing (EMF) with these texts at these places; each character is 10 wide.
fn drawing(texts: &[(u32, u32, &str)]) -> Vec<u8> {
    let mut words = vec![1, 44, 0, 0, 0, 0, 0, 0, 0, 0, u32::from_le_bytes(*b" EMF")];
    for (x, y, text) in texts {
        let count = text.len() as u32;
        let widths = 76 + 4 * count.div_ceil(2);
        words.extend([
            84,
            widths + 4 * count,
            0,
            0,
            0,
            0,
            0,
            0,
            0,
            *x,
            *y,
            count,
            76,
            0,
            0,
            0,
            0,
            0,
            widths,
        ]);
        let pairs = text.as_bytes().chunks(2);
        words.extend(pairs.map(|pair| u32::from_le_bytes([pair[0], 0, *pair.get(1).unwrap_or(&0), 0])));
        words.extend(text.bytes().map(|_| 10));
    }
    words.into_iter().flat_map(u32::to_le_bytes).collect()
}

#[test]
fn drawings_give_their_lines_and_whole_numbers() {
    let emf = drawing(&[
        (0, 0, "Kiel"),
        (100, 0, "1"),
        (110, 0, "250"),
        (150, 0, "7"),
        (0, 20, "Riga"),
    ]);
    assert_eq!(super::metafile::text(&emf).unwrap(), "Kiel 1250 7\nRiga");
    let wmf = b"\x01\0\x09\0\0\x03\0\0\0\0\0\0\0\0\0\0\0\0\x08\0\0\0\x21\x05\x03\0Fee\0\x05\0\0\0\
                \x08\0\0\0\x32\x0a\x05\0\x40\0\x02\0\0\x0012";
    assert_eq!(super::metafile::text(wmf).unwrap(), "Fee 12");
    for end in 0..emf.len() {
        assert_eq!(super::metafile::text(&emf[..end]).is_some(), end >= 44);
    }
}

#[test]
fn clauses_of_word_97_have_the_numbers_of_the_page() {
    let file = include_bytes!("../../../samples/clauses.doc");
    let (text, unread) = read(Kind::Docx, file.to_vec()).unwrap();
    let wanted = "# § 1 Rent|1.1 The rent is ~~800~~ 900¹ euros.|# § 2 Notice|2.1 It is due if|(a) Same|Same|(b) Same|- Item|VII. Last|In a box";
    assert_eq!(text.trim().replace("\n\n", "|"), wanted);
    assert_eq!(unread, ["comments", "hidden text"]);
}

#[test]
fn damaged_structures_of_word_97_do_no_harm() {
    let file = include_bytes!("../../../samples/clauses.doc");
    let damaged = (0..file.len()).step_by(13).filter(|at| file[*at] != 0).map(|at| {
        let mut file = file.to_vec();
        file[at] = !file[at];
        super::word::binary::Extras::read(&file).is_some()
    });
    assert!(damaged.filter(|is_read| *is_read).count() > 100);
}

#[test]
fn files_of_office_97_are_read() {
    let text = "# Fees\n\nThe mooring fee is 12.50 euros a day.\n\n";
    let doc = include_bytes!("../../../samples/fees.doc");
    assert_eq!(read(Kind::Docx, doc.to_vec()), Ok((text.to_owned(), Vec::new())));
    let ppt = include_bytes!("../../../samples/fees.ppt");
    assert_eq!(
        read(Kind::Pptx, ppt.to_vec()).unwrap().0,
        format!("## Slide 1\n\n{text}\u{c}")
    );
}
