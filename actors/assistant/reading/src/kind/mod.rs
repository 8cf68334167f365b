//! Detects the kind of a file by its content, name and declared media type; `container`: what archives and old Office files hold.

mod container;

use image::ImageFormat;
use troupe_protocol::media_type::{self, essence};

use self::container::Found;
use super::charset;

/// Kinds of files that can be read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, strum::Display, strum::EnumString)]
#[strum(serialize_all = "snake_case")]
pub enum Kind {
    /// Pages with text, or pictures of it.
    Pdf,
    /// A text of Word, of any age.
    Docx,
    /// Slides of PowerPoint.
    Pptx,
    /// A workbook of Excel.
    Xlsx,
    /// A text, workbook or presentation of LibreOffice.
    OpenDocument,
    /// Rich text.
    Rtf,
    Html,
    /// Text with marks for headings, lists, tables.
    Markdown,
    Text,
    /// Rows with their names in the first.
    Csv,
    /// A mail with what is attached to it.
    Mail,
    /// A picture, whose text is read.
    Picture,
}

/// Why a file is of no kind that can be read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum KindError {
    /// The file type is not supported.
    #[error(
        "the file {name:?} is {is}. Supported: PDF, Word, Excel, PowerPoint, OpenDocument, RTF, HTML, \
         Markdown, text, CSV, EML and images"
    )]
    Unknown {
        name: String,
        /// What it looks like.
        is: &'static str,
    },
    /// The content does not match the declared media type.
    #[error("{name:?} was sent as {said}, but contains {is}; send the correct Content-Type, or none")]
    Mismatch {
        name: String,
        said: String,
        /// What it looks like.
        is: &'static str,
    },
}

/// What a file's first bytes show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Content {
    Pdf,
    Zip,
    /// The container of Office 97, and of newer files with a password.
    OldOffice,
    Picture(ImageFormat),
    Rtf,
    Text,
    Nothing,
    /// What it is.
    Other(&'static str),
}

/// Bytes that are checked to detect text.
const LOOKED_AT_BYTES: usize = 8 * 1024;
/// Before the mark of a PDF there may be so many bytes of something else (ISO 32000-1, annex H).
const PDF_MARK_WITHIN_BYTES: usize = 1024;

impl Content {
    fn of(file: &[u8], has_encoding: bool) -> Self {
        let head = &file[..file.len().min(LOOKED_AT_BYTES)];
        let may_have_pdf_mark = &head[..head.len().min(PDF_MARK_WITHIN_BYTES)];
        if head.is_empty() {
            return Self::Nothing;
        }
        if may_have_pdf_mark.windows(5).any(|bytes| bytes == b"%PDF-") {
            return Self::Pdf;
        }
        if head.starts_with(b"PK\x03\x04") {
            return Self::Zip;
        }
        if head.starts_with(&[0xD0, 0xCF, 0x11, 0xE0]) {
            return Self::OldOffice;
        }
        if head.starts_with(b"{\\rtf") {
            return Self::Rtf;
        }
        // The only control character of this signature is one that texts may have, too.
        if matches!(image::guess_format(head), Ok(ImageFormat::Png)) {
            return Self::Picture(ImageFormat::Png);
        }
        // First, since "BM" begins bitmaps, and texts too.
        if charset::is_text(head) {
            return Self::Text;
        }
        match (image::guess_format(head), container::of_other(head)) {
            (Ok(format), _) if format.reading_enabled() => Self::Picture(format),
            (_, Some(is)) => Self::Other(is),
            _ if has_encoding => Self::Text,
            _ if is_mostly_ascii(head) => Self::Other(
                "text with many control characters, or UTF-16 without a byte order mark: name its encoding to read it as text",
            ),
            _ => Self::Other("in an unknown format"),
        }
    }

    fn describe(self) -> &'static str {
        match self {
            Self::Pdf => "a PDF",
            Self::Zip => "an Office document",
            Self::OldOffice => "an Office file",
            Self::Picture(_) => "an image",
            Self::Text => "text",
            Self::Nothing => "empty",
            Self::Rtf => "rich text",
            Self::Other(is) => is,
        }
    }
}

/// Whether most bytes are printable, apart from zeros.
fn is_mostly_ascii(head: &[u8]) -> bool {
    let printable = head.iter().filter(|byte| matches!(byte, b' '..=b'~')).count();
    2 * printable > head.iter().filter(|byte| **byte != 0).count()
}

const DOCX: &str = "application/vnd.openxmlformats-officedocument.wordprocessingml.document";
const PPTX: &str = "application/vnd.openxmlformats-officedocument.presentationml.presentation";
const XLSX: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";
const DOC: &str = "application/msword";
const PPT: &str = "application/vnd.ms-powerpoint";
const XLS: &str = "application/vnd.ms-excel";
const OPEN_DOCUMENT: &str = "application/vnd.oasis.opendocument.";

impl Kind {
    /// The kind of a file with this name, which is said to be of this media type. Looks at its first bytes only, and of
    /// archives at their directory. The file may still be damaged.
    ///
    /// # Errors
    /// [`KindError`] when the type is not supported, or does not match the declared one.
    pub fn of(name: &str, said: Option<&str>, file: &[u8]) -> Result<Self, KindError> {
        let encoding = said.and_then(charset_of);
        let said = said.map(essence).filter(|said| !is_empty_word(said));
        let content = Content::of(file, encoding.is_some());
        let by_said = said.as_deref().and_then(Self::of_media_type);
        let unknown = |is| KindError::Unknown {
            name: name.to_owned(),
            is,
        };
        let packed = |found: Found| found.map_err(unknown);
        let kind = match content {
            Content::Pdf => Self::Pdf,
            Content::Zip => packed(container::of_archive(file))?,
            Content::OldOffice => packed(container::of_old_office(file))?,
            Content::Picture(_) => Self::Picture,
            Content::Rtf => Self::Rtf,
            Content::Text if is_xml_workbook(file) => return Ok(Self::Xlsx),
            Content::Text => {
                let named = Self::of_name(name).filter(|kind| kind.is_text());
                let said = by_said.filter(|kind| kind.is_text() && *kind != Self::Text);
                match said.or(named).unwrap_or_else(|| Self::of_text(file)) {
                    Self::Text if is_tab_separated(file, encoding) => Self::Csv,
                    kind => kind,
                }
            }
            Content::Nothing | Content::Other(_) => return Err(unknown(content.describe())),
        };
        let fits = by_said.is_none_or(|by_said| by_said == kind || (by_said.is_text() && kind.is_text()));
        match (fits, said) {
            (false, Some(said)) => Err(KindError::Mismatch {
                name: name.to_owned(),
                said,
                is: content.describe(),
            }),
            _ => Ok(kind),
        }
    }

    /// The media type by which it is known.
    pub fn media_type(self, file: &[u8]) -> &'static str {
        match self {
            Self::Pdf => "application/pdf",
            Self::Docx | Self::Pptx | Self::Xlsx if !file.starts_with(b"PK") => match self {
                Self::Docx => DOC,
                Self::Pptx => PPT,
                _ => XLS,
            },
            Self::Docx => DOCX,
            Self::Pptx => PPTX,
            Self::Xlsx => XLSX,
            Self::OpenDocument => {
                let head = &file[..file.len().min(256)];
                let has = |name: &[u8]| head.windows(name.len()).any(|bytes| bytes == name);
                match (
                    has(b"opendocument.spreadsheet"),
                    has(b"opendocument.presentation"),
                ) {
                    (true, _) => "application/vnd.oasis.opendocument.spreadsheet",
                    (_, true) => "application/vnd.oasis.opendocument.presentation",
                    _ => "application/vnd.oasis.opendocument.text",
                }
            }
            Self::Rtf => "application/rtf",
            Self::Html => "text/html",
            Self::Markdown => "text/markdown",
            Self::Text => "text/plain",
            Self::Csv => "text/csv",
            Self::Mail => "message/rfc822",
            Self::Picture => image::guess_format(file).map_or("image/png", |format| format.to_mime_type()),
        }
    }

    fn is_text(self) -> bool {
        matches!(
            self,
            Self::Html | Self::Markdown | Self::Text | Self::Csv | Self::Mail | Self::Rtf
        )
    }

    /// The kind that is said to have this media type.
    pub fn of_media_type(said: &str) -> Option<Self> {
        Some(match essence(said).as_str() {
            "application/pdf" => Self::Pdf,
            DOCX | DOC => Self::Docx,
            PPTX | PPT => Self::Pptx,
            XLSX | XLS => Self::Xlsx,
            "application/rtf" | "text/rtf" => Self::Rtf,
            said if said.starts_with(OPEN_DOCUMENT) => Self::OpenDocument,
            "text/html" | "application/xhtml+xml" => Self::Html,
            "text/markdown" => Self::Markdown,
            "text/csv" => Self::Csv,
            "message/rfc822" => Self::Mail,
            said if said.starts_with("image/") => Self::Picture,
            said if said.starts_with("text/") => Self::Text,
            _ => return None,
        })
    }

    fn of_name(name: &str) -> Option<Self> {
        let (_, ending) = name.rsplit_once('.')?;
        Some(match ending.to_ascii_lowercase().as_str() {
            "html" | "htm" | "xhtml" => Self::Html,
            "md" | "markdown" => Self::Markdown,
            "csv" | "tsv" | "tab" => Self::Csv,
            "eml" | "mht" | "mhtml" => Self::Mail,
            "txt" | "text" | "log" => Self::Text,
            _ => return None,
        })
    }

    /// The kind of a text without a known file extension.
    fn of_text(file: &[u8]) -> Self {
        let head = charset::decoded(&file[..file.len().min(256)], None);
        let head = head.trim_start().to_ascii_lowercase();
        if head.starts_with("<!doctype html") || head.starts_with("<html") {
            Self::Html
        } else {
            Self::Text
        }
    }
}

/// Whether a text is a workbook in the XML of Excel 2003, which is sent under many names and media types.
fn is_xml_workbook(file: &[u8]) -> bool {
    // Without its zero bytes, UTF-16 reads like the other encodings.
    let head = file
        .iter()
        .take(LOOKED_AT_BYTES)
        .filter(|byte| matches!(byte, 1..=0x7F));
    let head: String = head.map(|byte| char::from(*byte)).collect();
    let root = head.split('<').skip(1).find(|tag| !tag.starts_with(['?', '!']));
    head.trim_start().starts_with('<')
        && root.is_some_and(|root| {
            let name = root.split_whitespace().next().unwrap_or_default();
            name.ends_with("Workbook") && root.contains("urn:schemas-microsoft-com:office:spreadsheet")
        })
}

/// Whether a text is a table, as the "Unicode text" of spreadsheet programs: each line has the same number of tabs.
fn is_tab_separated(file: &[u8], encoding: Option<&str>) -> bool {
    let head = &file[..file.len().min(LOOKED_AT_BYTES)];
    let text = charset::decoded(head, encoding);
    // The last line may be cut.
    let whole = match text.rsplit_once('\n') {
        Some((whole, _)) if head.len() < file.len() => whole,
        _ => text.as_str(),
    };
    let lines = whole.lines().filter(|line| !line.trim().is_empty());
    let tabs: Vec<usize> = lines.map(|line| line.matches('\t').count()).collect();
    let first = tabs.first().copied().unwrap_or_default();
    first > 0 && tabs.len() > 1 && !whole.starts_with('\t') && tabs.iter().all(|count| *count == first)
}

/// Media types that do not identify a file. Windows declares CSV files as workbooks, and rich text as Word files.
fn is_empty_word(said: &str) -> bool {
    matches!(
        said,
        "" | "application/octet-stream"
            | "application/x-www-form-urlencoded"
            | "binary/octet-stream"
            | DOC
            | PPT
            | XLS
    )
}

/// The standard name of the encoding that a media type declares.
pub fn charset_of(said: &str) -> Option<&'static str> {
    charset::encoding_named(&media_type::charset(said)?)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    const PNG: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR";

    #[test]
    fn a_file_is_what_it_holds() {
        let of = |name, said, file| Kind::of(name, said, file).unwrap();
        assert_eq!(of("x", None, b"%PDF-1.7"), Kind::Pdf);
        assert_eq!(of("x", Some("application/octet-stream"), PNG), Kind::Picture);
        assert_eq!(of("a.md", None, b"# A"), Kind::Markdown);
        assert_eq!(
            of("a.md", Some("text/plain; charset=utf-8"), b"# A"),
            Kind::Markdown
        );
        assert_eq!(of("a.csv", None, b"a,b"), Kind::Csv);
        assert_eq!(of("cars.txt", None, b"BMW and others"), Kind::Text);
        assert_eq!(of("page", None, b" <!DOCTYPE html><p>x"), Kind::Html);
        assert_eq!(of("report.xls", None, b"\xFF\xFE<\0h\0t\0m\0l\0>\0"), Kind::Html);
        assert_eq!(of("main.rs", None, b"fn main() {}"), Kind::Text);
        assert_eq!(of("x", None, b"PK\x03\x04..word/document.xml"), Kind::Docx);
        assert_eq!(of("x", None, b"PK\x03\x04..xl\\workbook.xml"), Kind::Xlsx);
        assert_eq!(of("x", Some("text/html"), b"<p>x</p>"), Kind::Html);
    }

    #[test]
    fn what_it_is_not_is_said() {
        let error = |name, said, file| Kind::of(name, said, file).unwrap_err();
        assert!(matches!(
            error("a.pdf", Some("application/pdf"), PNG),
            KindError::Mismatch { is: "an image", .. }
        ));
        assert!(matches!(
            error("a.txt", Some("text/plain"), b"%PDF-1.4"),
            KindError::Mismatch { .. }
        ));
        assert!(matches!(
            error("a.pdf", None, b""),
            KindError::Unknown { is: "empty", .. }
        ));
        assert!(matches!(
            error("a", None, b"\x00\x01\x02"),
            KindError::Unknown { .. }
        ));
        let unknown = error("a", None, b"\x00\x01\x02").to_string();
        assert!(unknown.contains("is in an unknown format."), "{unknown}");
        assert!(matches!(
            error("a.zip", None, b"PK\x03\x04..."),
            KindError::Unknown { .. }
        ));
        for (name, file, way_out) in [
            (
                "a.doc",
                [0xD0, 0xCF, 0x11, 0xE0, 1, 2].as_slice(),
                "save it as PDF",
            ),
            (
                "iphone.heic",
                b"\0\0\0\x18ftypheic\0\0\0\0mif1heic",
                "an HEIC photo: save it as JPEG",
            ),
            (
                "a.avif",
                b"\0\0\0\x18ftypavif\0\0\0\0mif1avif",
                "save it as JPEG or PNG",
            ),
        ] {
            assert!(error(name, None, file).to_string().contains(way_out), "{name}");
        }
    }

    #[test]
    fn text_with_the_same_tabs_in_each_line_is_a_table() {
        let utf16 = |text: &str| -> Vec<u8> {
            let units = "\u{feff}".encode_utf16().chain(text.encode_utf16());
            units.flat_map(u16::to_le_bytes).collect()
        };
        let table = "Month\tCost EUR\r\nJan 2026\t131.84\r\n";
        let long = format!("{table}{}", "Feb 2026\t120.64\r\n".repeat(2_000));
        for (text, kind) in [
            (table, Kind::Csv),
            (long.as_str(), Kind::Csv),
            ("Keys:\tunder the mat\nCall Ada", Kind::Text),
            ("\tfirst\n\tsecond", Kind::Text),
            ("one line\twith a tab", Kind::Text),
        ] {
            for file in [utf16(text), text.as_bytes().to_vec()] {
                assert_eq!(Kind::of("costs.txt", None, &file).unwrap(), kind, "{text:.60}");
                let said = Kind::of("costs.txt", Some("text/plain"), &file);
                assert_eq!(said.unwrap(), kind, "{text:.60}");
            }
        }
        assert_eq!(
            Kind::of("costs.md", None, table.as_bytes()).unwrap(),
            Kind::Markdown
        );
    }

    #[test]
    fn media_types_of_windows_do_not_hide_the_kind() {
        let of = |name, said, file| Kind::of(name, Some(said), file).unwrap();
        assert_eq!(of("a.csv", XLS, b"a,b"), Kind::Csv);
        assert_eq!(of("a.rtf", DOC, b"{\\rtf1 a}"), Kind::Rtf);
        assert_eq!(of("a.txt", "text/plain; charset=windows-1251", b"a"), Kind::Text);
        assert_eq!(of("report.xls", XLS, b"<html><table>"), Kind::Html);
    }

    #[test]
    fn declared_encodings_are_told_from_media_types() {
        assert_eq!(
            charset_of("text/plain; charset=\"windows-1251\""),
            Some("windows-1251")
        );
        assert_eq!(charset_of("text/csv;header=present;CHARSET=gbk"), Some("GBK"));
        assert_eq!(charset_of("text/plain; charset=utf8"), Some("UTF-8"));
        for usual in [
            "text/plain",
            "text/plain; charset=us-ascii",
            "text/plain; charset=a b",
        ] {
            assert_eq!(charset_of(usual), None, "{usual}");
        }
    }
}
