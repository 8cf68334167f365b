//! Corrects a PDF before it is read: fonts whose characters `unpdf` does not know. Pure.
//!
//! Corrected objects are appended: ISO 32000-1, 7.5.6 "Incremental updates".

use std::collections::BTreeMap;

use unpdf::parser::raw::{PdfDict, PdfObject, RawDocument, xref};

use super::fonts;

/// What a PDF begins with, at times after the header of a message or a printer.
const MARK: &[u8] = b"%PDF-";
const MARK_WITHIN_BYTES: usize = 1024;
/// Objects that are looked at; files of 10,000 pages have fewer.
const OBJECTS_MAX: u32 = 2_000_000;
/// Appended streams have numbers from here, above those of any file.
const STREAMS_FROM: u32 = 8_000_000;

/// The file with its corrections; as it was, if it needs none. `inspect` gets its objects, if it has any: they are parsed here anyway.
pub fn repaired(mut file: Vec<u8>, inspect: impl FnOnce(&RawDocument)) -> Vec<u8> {
    let mut begins = file.windows(MARK.len()).take(MARK_WITHIN_BYTES);
    if let Some(begin) = begins.position(|bytes| bytes == MARK) {
        file.drain(..begin);
    }
    if let Ok(document) = RawDocument::load(&file) {
        inspect(&document);
        file.extend(update_of(&file, &document).unwrap_or_default());
    }
    file
}

fn update_of(file: &[u8], document: &RawDocument) -> Option<Vec<u8>> {
    // What is appended to an encrypted file would have to be encrypted, too.
    if document.is_encrypted() {
        return None;
    }
    // Damaged files may not say how many objects they have.
    let size = document.trailer().get(b"Size".as_slice());
    let size = size
        .and_then(PdfObject::as_i64)
        .and_then(|size| u32::try_from(size).ok());
    let size = size.unwrap_or(OBJECTS_MAX).min(OBJECTS_MAX);
    let mut update = Update::default();
    for number in 1..size {
        let Some(PdfObject::Dict(object)) = document.get_object((number, 0)) else {
            continue;
        };
        if let Some(corrected) = fonts::readable(object, document, &mut update) {
            let mut body = Vec::new();
            write(&PdfObject::Dict(corrected), &mut body);
            update.objects.insert(number, body);
        }
    }
    (!update.objects.is_empty()).then(|| update.written(file, document))
}

/// What is appended to a file.
#[derive(Default)]
pub struct Update {
    objects: BTreeMap<u32, Vec<u8>>,
    streams: BTreeMap<String, u32>,
}

impl Update {
    /// A reference to the stream of this name, which is made at its first use.
    pub fn stream(&mut self, name: &str, content: impl FnOnce() -> String) -> PdfObject {
        let next = STREAMS_FROM + self.streams.len() as u32;
        let number = *self.streams.entry(name.to_owned()).or_insert(next);
        self.objects.entry(number).or_insert_with(|| {
            let content = content();
            format!("<</Length {}>>stream\n{content}\nendstream", content.len()).into_bytes()
        });
        PdfObject::Reference(number, 0)
    }

    fn written(self, file: &[u8], document: &RawDocument) -> Vec<u8> {
        let mut update = b"\n".to_vec();
        let mut places = String::new();
        for (number, body) in self.objects {
            let place = file.len() + update.len();
            places.push_str(&format!("{number} 1\n{place:010} 00000 n \n"));
            update.extend(format!("{number} 0 obj\n").bytes());
            update.extend(body);
            update.extend(b"\nendobj\n");
        }
        // Without a usable table, all objects of a file are searched for.
        let before = xref::find_startxref(file).ok();
        let Some(before) = before else {
            return update;
        };
        if document.xref_reconstructed() {
            return update;
        }
        let table = file.len() + update.len();
        update.extend(format!("xref\n{places}trailer\n").bytes());
        let kept = document.trailer().iter();
        let kept = kept.filter(|(key, _)| matches!(key.as_slice(), b"Root" | b"Info" | b"ID" | b"Size"));
        let mut trailer: PdfDict = kept.map(|(key, value)| (key.clone(), value.clone())).collect();
        trailer.insert(b"Prev".to_vec(), PdfObject::Integer(before as i64));
        write(&PdfObject::Dict(trailer), &mut update);
        update.extend(format!("\nstartxref\n{table}\n%%EOF\n").bytes());
        update
    }
}

/// Writes an object as a file holds it. Streams are written by [`Update::stream`].
fn write(object: &PdfObject, to: &mut Vec<u8>) {
    match object {
        PdfObject::Null | PdfObject::Stream(_) => to.extend(b"null"),
        PdfObject::Bool(value) => to.extend(value.to_string().bytes()),
        PdfObject::Integer(value) => to.extend(value.to_string().bytes()),
        PdfObject::Real(value) => to.extend(value.to_string().bytes()),
        PdfObject::Reference(number, generation) => to.extend(format!("{number} {generation} R").bytes()),
        PdfObject::Str(text) => to.extend(format!("<{}>", hex::encode(text)).bytes()),
        PdfObject::Name(name) => write_name(name, to),
        PdfObject::Array(items) => {
            to.push(b'[');
            for item in items {
                write(item, to);
                to.push(b' ');
            }
            to.push(b']');
        }
        PdfObject::Dict(entries) => {
            to.extend(b"<<");
            for (key, value) in entries {
                write_name(key, to);
                to.push(b' ');
                write(value, to);
            }
            to.extend(b">>");
        }
    }
}

fn write_name(name: &[u8], to: &mut Vec<u8>) {
    to.push(b'/');
    for &byte in name {
        match byte {
            b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z' | b'-' | b'_' | b'+' | b'.' | b',' => to.push(byte),
            _ => to.extend(format!("#{byte:02X}").bytes()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::pdf_with;
    use super::*;

    const FONT: &str = "<</Type/Font/Subtype/Type1/BaseFont/Helvetica/Encoding/WinAnsiEncoding>>";

    #[test]
    fn files_that_need_nothing_stay_as_they_are() {
        let repaired = |file| repaired(file, |_| {});
        let file = pdf_with("BT /F1 12 Tf 40 260 Td (The pier is closed.) Tj ET", &[FONT]);
        assert_eq!(repaired(file.clone()), file);
        let sent = [b"From: harbour\r\n\r\n".as_slice(), &file].concat();
        assert_eq!(repaired(sent), file);
        assert_eq!(repaired(b"%PDF-".to_vec()), b"%PDF-");
    }
}
