//! Files as users upload them, valid and damaged; and the search of a data folder.

use std::fmt::Write as _;
use std::io::{ErrorKind, Read};
use std::path::{Path, PathBuf};

use flate2::bufread::MultiGzDecoder;
use flate2::{Compress, Compression, FlushCompress};

/// Lines of a page, below each other.
const LINE_POINTS: u32 = 14;

/// The files below a folder that contain an ASCII word, also within gzip and Zstandard. Follows no links. A running node may remove files meanwhile.
pub fn files_containing(folder: &Path, word: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        match entry.file_type() {
            Ok(kind) if kind.is_dir() => found.extend(files_containing(&path, word)),
            Ok(kind) if kind.is_file() => match std::fs::read(&path) {
                Ok(bytes) if contains(&bytes, word) => found.push(path),
                Err(error) if error.kind() != ErrorKind::NotFound => {
                    panic!("cannot read {}: {error}", path.display())
                }
                _ => {}
            },
            _ => {}
        }
    }
    found
}

fn contains(bytes: &[u8], word: &str) -> bool {
    // Other files give nothing, and an unfinished one gives its beginning.
    let mut unpacked = Vec::new();
    let _ = MultiGzDecoder::new(bytes).read_to_end(&mut unpacked);
    let _ = zstd::stream::copy_decode(bytes, &mut unpacked);
    String::from_utf8_lossy(bytes).contains(word) || String::from_utf8_lossy(&unpacked).contains(word)
}

/// A PDF with these pages, each of a few lines of text.
pub fn pdf(pages: &[String]) -> Vec<u8> {
    let mut objects = vec!["<< /Type /Catalog /Pages 2 0 R >>".to_owned()];
    let kids: Vec<String> = (0..pages.len())
        .map(|page| format!("{} 0 R", 4 + 2 * page))
        .collect();
    objects.push(format!(
        "<< /Type /Pages /Kids [{}] /Count {} >>",
        kids.join(" "),
        pages.len()
    ));
    objects.push("<< /Type /Font /Subtype /Type1 /BaseFont /Helvetica >>".to_owned());
    for (number, page) in pages.iter().enumerate() {
        let contents = 5 + 2 * number;
        objects.push(format!(
            "<< /Type /Page /Parent 2 0 R /MediaBox [0 0 595 842] /Contents {contents} 0 R \
             /Resources << /Font << /F1 3 0 R >> >> >>"
        ));
        let mut stream = format!("BT /F1 11 Tf {LINE_POINTS} TL 50 790 Td\n");
        for line in page.lines() {
            let line = line.replace('\\', "\\\\").replace('(', "\\(").replace(')', "\\)");
            let _ = writeln!(stream, "({line}) Tj T*");
        }
        stream.push_str("ET");
        objects.push(format!(
            "<< /Length {} >>\nstream\n{stream}\nendstream",
            stream.len()
        ));
    }
    pdf_of(&objects)
}

/// A PDF whose pages are their own children, for ever.
pub fn endless_pdf() -> Vec<u8> {
    pdf_of(&[
        "<< /Type /Catalog /Pages 2 0 R >>".to_owned(),
        "<< /Type /Pages /Kids [2 0 R 3 0 R] /Count 2 /Parent 3 0 R >>".to_owned(),
        "<< /Type /Pages /Kids [2 0 R] /Count 1 /Parent 2 0 R >>".to_owned(),
    ])
}

fn pdf_of(objects: &[String]) -> Vec<u8> {
    let mut file = "%PDF-1.4\n".to_owned();
    let mut places = Vec::new();
    for (number, object) in (1..).zip(objects) {
        places.push(file.len());
        let _ = write!(file, "{number} 0 obj\n{object}\nendobj\n");
    }
    let start = file.len();
    let _ = write!(file, "xref\n0 {}\n0000000000 65535 f \n", places.len() + 1);
    for place in &places {
        let _ = writeln!(file, "{place:010} 00000 n ");
    }
    let size = places.len() + 1;
    let _ = write!(
        file,
        "trailer\n<< /Size {size} /Root 1 0 R >>\nstartxref\n{start}\n%%EOF\n"
    );
    file.into_bytes()
}

const WORD_TYPES: &str = r#"<?xml version="1.0"?><Types xmlns="http://schemas.openxmlformats.org/package/2006/content-types"><Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/><Override PartName="/word/document.xml" ContentType="application/vnd.openxmlformats-officedocument.wordprocessingml.document.main+xml"/></Types>"#;
const WORD_RELATIONS: &str = r#"<?xml version="1.0"?><Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships"><Relationship Id="rId1" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/officeDocument" Target="word/document.xml"/></Relationships>"#;

/// An empty block that ends a deflated file (RFC 1951, section 3.2.6).
const LAST_BLOCK: [u8; 2] = [3, 0];

/// A DOCX whose text takes so many megabytes when it is unpacked, and a thousandth of that before.
pub fn bomb_docx(megabytes: usize) -> Vec<u8> {
    let mut piece = Vec::with_capacity(64 * 1024);
    let mut packing = Compress::new(Compression::fast(), false);
    // Emptied out fully, it refers to nothing before it: so it may be there again and again.
    packing
        .compress_vec(&vec![b' '; 1 << 20], &mut piece, FlushCompress::Full)
        .expect("there is room");
    assert!(packing.total_in() == 1 << 20 && piece.len() < piece.capacity());
    let mut packed = piece.repeat(megabytes);
    packed.extend(LAST_BLOCK);
    let stored = |text: &str| Packed {
        bytes: text.as_bytes().to_vec(),
        length: text.len(),
        method: 0,
    };
    let text = Packed {
        bytes: packed,
        length: megabytes << 20,
        method: 8,
    };
    zip(&[
        ("[Content_Types].xml", stored(WORD_TYPES)),
        ("_rels/.rels", stored(WORD_RELATIONS)),
        ("word/document.xml", text),
    ])
}

/// A file as it lies in an archive.
struct Packed {
    bytes: Vec<u8>,
    /// Unpacked, in bytes.
    length: usize,
    /// 0: as it is; 8: deflated.
    method: u16,
}

/// An archive of these files. The checksums of those that are deflated are wrong.
fn zip(files: &[(&str, Packed)]) -> Vec<u8> {
    let mut archive = Vec::new();
    let mut directory = Vec::new();
    for (name, file) in files {
        let packed = &file.bytes;
        let start = archive.len() as u32;
        let mut crc = flate2::Crc::new();
        crc.update(packed);
        let mut common = Vec::new();
        common.extend([20, 0, 0, 0]);
        common.extend(file.method.to_le_bytes());
        common.extend([0; 4]);
        common.extend(crc.sum().to_le_bytes());
        common.extend((packed.len() as u32).to_le_bytes());
        common.extend((file.length as u32).to_le_bytes());
        common.extend((name.len() as u16).to_le_bytes());
        common.extend([0, 0]);
        archive.extend(b"PK\x03\x04");
        archive.extend(&common);
        archive.extend(name.as_bytes());
        archive.extend(packed);
        directory.extend(b"PK\x01\x02");
        directory.extend([20, 0]);
        directory.extend(&common);
        directory.extend([0; 10]);
        directory.extend(start.to_le_bytes());
        directory.extend(name.as_bytes());
    }
    let start = archive.len() as u32;
    archive.extend(&directory);
    archive.extend(b"PK\x05\x06\0\0\0\0");
    archive.extend((files.len() as u16).to_le_bytes());
    archive.extend((files.len() as u16).to_le_bytes());
    archive.extend((directory.len() as u32).to_le_bytes());
    archive.extend(start.to_le_bytes());
    archive.extend([0, 0]);
    archive
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bomb_is_as_large_as_it_says() {
        let archive = bomb_docx(5);
        assert!(archive.len() < 100_000);
        // The files before it speak of it, too.
        let name = b"word/document.xml";
        let head_bytes = 30 + name.len();
        let is_head = |bytes: &[u8]| bytes.starts_with(b"PK\x03\x04") && bytes.ends_with(name);
        let at = archive.windows(head_bytes).position(is_head).unwrap() + head_bytes;
        let mut decoder = flate2::read::DeflateDecoder::new(&archive[at..]);
        let unpacked = std::io::copy(&mut decoder, &mut std::io::sink()).unwrap();
        assert_eq!(unpacked, 5 << 20);
    }
}
