//! Detects the kind of archives, old Office files and other binary files. Pure.

use super::Kind;

/// The directory of an archive is within so many bytes of its end.
const DIRECTORY_BYTES: usize = 512 * 1024;
/// Entries in the directory of an old Office file: their length, and that of their names in bytes.
const ENTRY_BYTES: usize = 128;
const ENTRY_NAME_BYTES: usize = 64;

/// A supported kind, or the name of the file's type with a way to convert it.
pub type Found = Result<Kind, &'static str>;

/// An archive, by the names in its directory, which stand at its end uncompressed.
pub fn of_archive(file: &[u8]) -> Found {
    let directory = &file[file.len().saturating_sub(DIRECTORY_BYTES)..];
    // Some programs write backslashes.
    let slashed = |byte: &u8| if *byte == b'\\' { b'/' } else { *byte };
    let directory: Vec<u8> = directory.iter().map(slashed).collect();
    let has = |name: &[u8]| directory.windows(name.len()).any(|bytes| bytes == name);
    // OpenDocument and EPUB begin with their media type, uncompressed.
    let begins_with = |media_type: &[u8]| {
        let head = &file[..file.len().min(256)];
        head.windows(media_type.len()).any(|bytes| bytes == media_type)
    };
    let known: [(&[u8], Found); 7] = [
        (b"word/document", Ok(Kind::Docx)),
        (b"ppt/presentation", Ok(Kind::Pptx)),
        (
            b"xl/workbook.bin",
            Err("a binary Excel workbook (XLSB): save it as XLSX"),
        ),
        (b"xl/workbook", Ok(Kind::Xlsx)),
        (
            b"Index/Document.iwa",
            Err("a Pages, Numbers or Keynote document: export it as PDF"),
        ),
        (
            b"Index/MasterSlide",
            Err("a Keynote presentation: export it as PDF"),
        ),
        (b"visio/document", Err("a Visio drawing: save it as PDF")),
    ];
    if begins_with(b"application/epub+zip") {
        return Err("an EPUB book: convert it to PDF");
    }
    if begins_with(b"application/vnd.oasis.opendocument.")
        || (has(b"content.xml") && has(b"META-INF/manifest.xml"))
    {
        return Ok(Kind::OpenDocument);
    }
    let found = known
        .into_iter()
        .find_map(|(name, kind)| has(name).then_some(kind));
    found.unwrap_or(Err("a ZIP archive: unpack it and add its files"))
}

/// A file in the container of Office 97, which newer programs use for files with a password.
pub fn of_old_office(file: &[u8]) -> Found {
    let known: [(&str, Found); 7] = [
        (
            "EncryptedPackage",
            Err("an Office file with a password: save it without a password"),
        ),
        (
            "__properties_version1.0",
            Err("an Outlook message (MSG): save it as EML or PDF"),
        ),
        ("WordDocument", Ok(Kind::Docx)),
        ("PowerPoint Document", Ok(Kind::Pptx)),
        ("Workbook", Ok(Kind::Xlsx)),
        ("Book", Ok(Kind::Xlsx)),
        ("VisioDocument", Err("a Visio drawing: save it as PDF")),
    ];
    let (entries, _) = file.as_chunks::<ENTRY_BYTES>();
    let names: Vec<&str> = entries
        .iter()
        .filter_map(|entry| {
            known
                .iter()
                .map(|(name, _)| *name)
                .find(|name| is_named(entry, name))
        })
        .collect();
    let found = known.into_iter().find(|(name, _)| names.contains(name));
    found.map_or(
        Err("an old Office file of an unknown program: save it as PDF"),
        |(_, kind)| kind,
    )
}

/// Whether a directory entry has this name in any case, written with two bytes a character and an end mark.
fn is_named(entry: &[u8; ENTRY_BYTES], name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let written = name.encode_utf16().chain([0]).flat_map(u16::to_le_bytes);
    let length = (name.len() as u16 + 1) * 2;
    entry[ENTRY_NAME_BYTES..].starts_with(&length.to_le_bytes())
        && written.eq(entry.iter().map(u8::to_ascii_lowercase).take(usize::from(length)))
}

/// The name of an unsupported binary file type, by its first bytes.
pub fn of_other(head: &[u8]) -> Option<&'static str> {
    let brand = head.get(4..12).unwrap_or_default();
    Some(match (brand.strip_prefix(b"ftyp"), head) {
        (Some(b"heic" | b"heix" | b"hevc" | b"heim" | b"heis" | b"mif1" | b"msf1"), _) => {
            "an HEIC photo: save it as JPEG"
        }
        (Some(b"avif" | b"avis"), _) => "an AVIF image: save it as JPEG or PNG",
        (Some(_), _) | (_, [0x1A, 0x45, 0xDF, 0xA3, ..]) => {
            "a video or recording: only its transcript can be added"
        }
        (_, [b'I', b'D', b'3', ..] | [b'O', b'g', b'g', b'S', ..] | [b'f', b'L', b'a', b'C', ..]) => {
            "a recording: only its transcript can be added"
        }
        (_, [0x1F, 0x8B, ..] | [b'7', b'z', 0xBC, 0xAF, ..] | [b'R', b'a', b'r', b'!', ..]) => {
            "an archive: unpack it and add its files"
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A file in the old container whose directory has this name.
    fn old(name: &str) -> Vec<u8> {
        let mut file = vec![0; 1024];
        file[..4].copy_from_slice(&[0xD0, 0xCF, 0x11, 0xE0]);
        let written: Vec<u8> = name.encode_utf16().flat_map(u16::to_le_bytes).collect();
        file[640..640 + written.len()].copy_from_slice(&written);
        file[704] = written.len() as u8 + 2;
        file
    }

    #[test]
    fn old_office_files_are_told_by_their_directories() {
        assert_eq!(of_old_office(&old("WordDocument")), Ok(Kind::Docx));
        assert_eq!(of_old_office(&old("Workbook")), Ok(Kind::Xlsx));
        assert_eq!(of_old_office(&old("WORKBOOK")), Ok(Kind::Xlsx));
        assert_eq!(of_old_office(&old("PowerPoint Document")), Ok(Kind::Pptx));
        for (name, way_out) in [
            ("EncryptedPackage", "without a password"),
            ("__properties_version1.0", "save it as EML"),
            ("Other", "save it as PDF"),
        ] {
            assert!(
                of_old_office(&old(name)).is_err_and(|is| is.contains(way_out)),
                "{name}"
            );
        }
    }

    #[test]
    fn archives_are_told_by_their_names() {
        assert_eq!(
            of_archive(b"PK\x03\x04..mimetypeapplication/vnd.oasis.opendocument.text"),
            Ok(Kind::OpenDocument)
        );
        assert_eq!(of_archive(b"PK\x03\x04..xl/workbook.xml"), Ok(Kind::Xlsx));
        for (file, way_out) in [
            (b"PK\x03\x04..mimetypeapplication/epub+zip".as_slice(), "PDF"),
            (b"PK\x03\x04..xl/workbook.bin", "XLSX"),
            (b"PK\x03\x04..holiday.jpg", "unpack"),
        ] {
            assert!(
                of_archive(file).is_err_and(|is| is.contains(way_out)),
                "{way_out}"
            );
        }
    }
}
