//! What people add to a PDF: the values of a form, typed text, comments and attached files. Pure.
//!
//! Source: ISO 32000-1, 12.5 "Annotations" and 12.7 "Interactive forms".

use std::collections::{HashMap, HashSet};

use unpdf::parser::backend::PageId;
use unpdf::parser::raw::{PdfDict, PdfObject, RawDocument, stream};

use super::geometry::Area;
use crate::blocks::Block;
use crate::comments::Comment;
use crate::{flow, seen};

/// Of one page: each is compared with all glyphs.
const ANNOTATIONS_MAX: usize = 2000;
/// How far a field inherits from its parents.
const PARENTS_MAX: usize = 32;
/// Flags of an annotation ("Hidden", "NoView"), and of a field.
const NOT_SHOWN: i64 = 1 << 1 | 1 << 5;
const PASSWORD: i64 = 1 << 13;
const PUSH_BUTTON: i64 = 1 << 16;
/// The characters from code 128 on, where the encoding of text strings differs from Latin-1 (annex D).
const FROM_128: &str = "•†‡…—–ƒ⁄‹›−‰„“”‘’‚™ﬁﬂŁŒŠŸŽıłœšž €";

pub enum Annotation {
    /// Text that the page shows in this area.
    Typed(Area, String),
    Comment(Comment),
    /// As a noun phrase.
    Unread(String),
}

#[derive(Default)]
pub struct Annotations {
    pub by_page: HashMap<PageId, Vec<Annotation>>,
    /// What belongs to no page.
    pub unread: Vec<String>,
}

pub fn of(document: &RawDocument) -> Annotations {
    let mut found = Annotations::default();
    let mut on_pages = HashSet::new();
    for page in document.pages().into_values() {
        let Ok(entries) = document.get_dict(page) else {
            continue;
        };
        let all = Entries { entries, document }.list("Annots");
        on_pages.extend(all.iter().map(|one| std::ptr::from_ref(one.entries)));
        let mut read: Vec<_> = all.into_iter().filter_map(annotation).collect();
        if read.len() > ANNOTATIONS_MAX {
            read.truncate(ANNOTATIONS_MAX);
            let rest = format!("form fields and annotations after the first {ANNOTATIONS_MAX}");
            read.push(Annotation::Unread(rest));
        }
        found.by_page.insert(page, read);
    }
    let Ok(entries) = document.catalog() else {
        return found;
    };
    let catalog = Entries { entries, document };
    for field in leaves(catalog.within("AcroForm"), "Fields") {
        if !on_pages.contains(&std::ptr::from_ref(field.entries)) && !field.value().is_empty() {
            found.unread.push("form fields that no page shows".to_owned());
        }
    }
    if catalog.get("NeedsRendering") == Some(&PdfObject::Bool(true)) {
        found.unread.push("a dynamic form (XFA)".to_owned());
    }
    let files = catalog
        .within("Names")
        .and_then(|names| names.within("EmbeddedFiles"));
    let files = leaves(files, "Kids").into_iter().chain(files);
    found
        .unread
        .extend(files.flat_map(|files| files.list("Names")).map(attached));
    found
}

/// The ends of a tree, whose first level is the list of this name.
fn leaves<'a>(root: Option<Entries<'a>>, list: &str) -> Vec<Entries<'a>> {
    let mut left = root.map(|root| root.list(list)).unwrap_or_default();
    let mut found = Vec::new();
    let mut known = HashSet::new();
    while let Some(node) = left.pop() {
        // Damaged files may contain cycles.
        if known.insert(std::ptr::from_ref(node.entries)) {
            let kids = node.list("Kids");
            found.extend(kids.is_empty().then_some(node));
            left.extend(kids);
        }
    }
    found
}

/// Nothing for what has no content of its own, such as a link, an empty field or a highlight.
fn annotation(entries: Entries<'_>) -> Option<Annotation> {
    let unread = |what: &str| Some(Annotation::Unread(what.to_owned()));
    let kind = entries.get("Subtype")?.as_name()?;
    let text = match kind {
        b"Link" | b"Popup" => return None,
        b"FileAttachment" => return unread(&attached(entries.within("FS")?)),
        b"Widget" => shown_in(entries),
        _ => entries.text("Contents"),
    };
    if entries.number("F") & NOT_SHOWN != 0 {
        return if text.contains(char::is_alphanumeric) {
            unread(seen::HIDDEN_TEXT)
        } else {
            None
        };
    }
    match (kind, text.is_empty()) {
        (b"Widget" | b"FreeText", false) => match entries.area() {
            Some(area) => Some(Annotation::Typed(area, text)),
            None => {
                if text.contains(char::is_alphanumeric) {
                    unread(seen::HIDDEN_TEXT)
                } else {
                    None
                }
            }
        },
        (_, false) => Comment::new(String::new(), entries.text("T"), text).map(Annotation::Comment),
        (b"Widget", _) if entries.inherited("V")?.as_dict().is_some() => unread("a signature"),
        (b"FreeText", _) if entries.get("RC").is_some() => unread("a text box"),
        (b"Stamp" | b"Watermark", _) => unread("a stamp"),
        (b"Ink", _) => unread("handwriting"),
        (b"Sound" | b"Movie" | b"Screen" | b"RichMedia" | b"3D", _) => unread(flow::OBJECT),
        _ => None,
    }
}

fn attached(file: Entries<'_>) -> String {
    let name = file.get("UF").or(file.get("F")).map(text_of);
    format!("the attachment {}", name.as_deref().unwrap_or("without a name"))
}

/// What a field of a form shows.
fn shown_in(field: Entries<'_>) -> String {
    let flags = field.inherited("Ff").and_then(PdfObject::as_i64).unwrap_or(0);
    let is_button = field.inherited("FT").and_then(PdfObject::as_name) == Some(b"Btn");
    if flags & (PASSWORD | PUSH_BUTTON) != 0 {
        return String::new();
    }
    if !is_button {
        return field.value();
    }
    // Radio buttons share one value, and each has an appearance for its own.
    let looks = field.within("AP").and_then(|looks| looks.within("N"));
    let value = field.inherited("V").and_then(PdfObject::as_name);
    let value = value.filter(|value| looks.is_none_or(|looks| looks.entries.contains_key(*value)));
    match field.get("AS").and_then(PdfObject::as_name).or(value) {
        None | Some(b"Off" | b"") => "☐".to_owned(),
        Some(_) => "☒".to_owned(),
    }
}

/// A dictionary whose references are followed.
#[derive(Clone, Copy)]
struct Entries<'a> {
    entries: &'a PdfDict,
    document: &'a RawDocument,
}

impl<'a> Entries<'a> {
    fn get(self, key: &str) -> Option<&'a PdfObject> {
        Some(self.document.resolve(self.entries.get(key.as_bytes())?))
    }

    fn within(self, key: &str) -> Option<Self> {
        let entries = self.get(key)?.as_dict()?;
        Some(Self { entries, ..self })
    }

    /// The items of an array. Anything else is its only item.
    fn items(self, object: Option<&'a PdfObject>) -> impl Iterator<Item = &'a PdfObject> {
        let items = object.map(|object| object.as_array().unwrap_or(std::slice::from_ref(object)));
        items
            .into_iter()
            .flatten()
            .map(|item| self.document.resolve(item))
    }

    fn list(self, key: &str) -> Vec<Self> {
        let items = self.items(self.get(key)).filter_map(PdfObject::as_dict);
        items.map(|entries| Self { entries, ..self }).collect()
    }

    fn number(self, key: &str) -> i64 {
        self.get(key).and_then(PdfObject::as_i64).unwrap_or(0)
    }

    fn text(self, key: &str) -> String {
        self.get(key).map(text_of).unwrap_or_default()
    }

    fn area(self) -> Option<Area> {
        let numbers = self.items(self.get("Rect")).filter_map(PdfObject::as_f32);
        let [left, bottom, right, top] = <[f32; 4]>::try_from(Vec::from_iter(numbers)).ok()?;
        let area = Area::around([(left, bottom), (right, top)]);
        (area.width() * area.height()).is_normal().then_some(area)
    }

    fn inherited(self, key: &str) -> Option<&'a PdfObject> {
        let fields = std::iter::successors(Some(self), |field| field.within("Parent"));
        fields.take(PARENTS_MAX).find_map(|field| field.get(key))
    }

    /// The text of a field. A list may hold codes for the words that it shows.
    fn value(self) -> String {
        let words_for = |value: &PdfObject| {
            let mut options = self.items(self.inherited("Opt"));
            let words = options.find_map(|option| match Vec::from_iter(self.items(Some(option)))[..] {
                [code, words] if code == value => Some(words),
                _ => None,
            });
            text_of(words.unwrap_or(value))
        };
        Vec::from_iter(self.items(self.inherited("V")).map(words_for)).join(", ")
    }
}

/// A text string or stream in one line (7.9.2.2 "Text string type").
fn text_of(object: &PdfObject) -> String {
    let bytes = match object {
        PdfObject::Str(bytes) => bytes.clone(),
        PdfObject::Stream(text) => stream::decompress(text).unwrap_or_default(),
        _ => return String::new(),
    };
    let letter = |byte: &u8| {
        let own = byte
            .checked_sub(128)
            .and_then(|at| FROM_128.chars().nth(at.into()));
        own.unwrap_or(char::from(*byte))
    };
    let text: String = match encoding_rs::Encoding::for_bom(&bytes) {
        Some((encoding, _)) => encoding.decode(&bytes).0.into_owned(),
        None => bytes.iter().map(letter).collect(),
    };
    flow::line(&[Block::Paragraph(text.replace('\r', "\n").replace('\0', ""))])
}

#[cfg(test)]
mod tests {
    use super::super::tests::{HELVETICA, drawn, lines_in, pdf_with};

    /// The lines of a page with these texts and annotations, which have the numbers from 6.
    fn lines(texts: &[(u32, u32, &str)], annotations: &[&str]) -> Vec<String> {
        lines_in(pdf_with(&drawn(texts), &[&[HELVETICA], annotations].concat()))
    }

    #[test]
    fn values_and_ticks_stand_beside_their_labels() {
        let found = lines(
            &[
                (20, 260, "Deposit:"),
                (36, 200, "Shore power"),
                (36, 140, "Winter storage"),
            ],
            &[
                "<</Subtype/Widget/FT/Btn/Rect[20 137 32 149]/AS/Off>>",
                "<</Subtype/Widget/FT/Btn/Rect[20 197 32 209]/AS/Yes>>",
                "<</Subtype/Widget/Rect[62 254 200 272]/Parent 9 0 R>>",
                "<</FT/Tx/T(Text2)/V(850 \\240)>>",
                "<</Subtype/Widget/FT/Btn/Ff 65536/Rect[20 20 90 40]>>",
                "<</Subtype/Widget/FT/Tx/Ff 8192/Rect[20 50 90 70]/V(secret)>>",
            ],
        );
        assert_eq!(found, ["Deposit: 850 €", "☒ Shore power", "☐ Winter storage"]);
    }

    #[test]
    fn values_of_words_are_no_column_of_their_own() {
        let labels = [
            "Name of the owner of the boat",
            "Port in which the boat is kept",
            "Yard that has built the boat",
        ];
        let values = [
            "Ada Berg of North Quay",
            "Kiel on the Baltic Sea",
            "Holm and Sons of Husum",
        ];
        let texts = Vec::from_iter(
            [260, 240, 220]
                .into_iter()
                .zip(labels)
                .map(|(y, label)| (20, y, label)),
        );
        let field = |(y, value)| {
            format!(
                "<</Subtype/Widget/FT/Tx/Rect[200 {y} 380 {}]/V({value})>>",
                y + 18
            )
        };
        let fields = Vec::from_iter([254, 234, 214].into_iter().zip(values).map(field));
        let found = lines(&texts, &Vec::from_iter(fields.iter().map(String::as_str)));
        for (label, value) in labels.into_iter().zip(values) {
            let is_row = |line: &String| line.replace(" |", "").contains(&format!("{label} {value}"));
            assert!(found.iter().any(is_row), "{found:?}");
        }
    }

    #[test]
    fn chosen_words_are_read_instead_of_their_codes() {
        for (value, shown) in [
            ("(DEHAM)", "Port: Hamburg"),
            ("[(DEKEL)(NLRTM)]", "Port: Kiel, Rotterdam"),
            ("<FEFF6E2F>", "Port: 港"),
        ] {
            let field = format!(
                "<</Subtype/Widget/FT/Ch/Rect[46 254 200 272]/V {value}\
                 /Opt[[(DEKEL)(Kiel)][(DEHAM)(Hamburg)][(NLRTM)(Rotterdam)]]>>"
            );
            assert_eq!(lines(&[(20, 260, "Port: __________")], &[&field]), [shown]);
        }
    }

    #[test]
    fn typed_text_and_comments_are_read_and_the_rest_is_named() {
        let found = lines(
            &[(20, 260, "Price:")],
            &[
                "<</FT/Tx/T(Lost)/V(12)/Kids[6 0 R 13 0 R]>>",
                "<</Subtype/FreeText/Rect[50 254 140 272]/Contents(4,350.00)>>",
                "<</Subtype/Text/Rect[300 254 316 270]/T(Ada)/Contents(Delivery moved.)>>",
                "<</Subtype/Highlight/Rect[20 254 50 270]>>",
                "<</Subtype/Stamp/Rect[20 20 90 50]>>",
                "<</Subtype/FreeText/F 2/Rect[20 60 90 80]/Contents(Draft)>>",
                "<</Subtype/FileAttachment/Rect[20 90 30 99]/FS<</F(fees.xlsx)>>>>",
                "<</Parent 6 0 R>>",
            ],
        );
        assert_eq!(
            found,
            [
                "Price: 4,350.00",
                "Comment by Ada: Delivery moved.",
                "[a stamp]",
                "[hidden text]",
                "[the attachment fees.xlsx]",
                "[form fields that no page shows]"
            ]
        );
    }
}
