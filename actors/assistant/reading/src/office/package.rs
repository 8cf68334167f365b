//! What texts and slides refer to: images, charts, diagrams and embedded files, and the list of what was not read.

use std::collections::{BTreeSet, HashSet};
use std::io::{Cursor, Read};

use mail_parser::MessageParser;

use super::element::{self, Element};
use super::{chart, metafile};
use crate::archive::{Archive, Relations, one_line, too_much_text};
use crate::blocks::Block;
use crate::seen;
use crate::{DEPTH_MAX, Kind, PICTURES_MAX, Part, ReadError, Sink, TEXT_BYTES_MAX, picture, read_within};

/// Embedded files that are read.
const EMBEDDED_FILES_MAX: usize = 1_000;
/// Images that wait for the end of their page.
const PICTURES_BYTES_MAX: usize = 256 * 1024 * 1024;
/// Longest name of a program in the list of what was not read.
const PROGRAM_CHARS_MAX: usize = 40;

pub struct Package {
    pub archive: Archive,
    /// How deep the document itself is embedded.
    depth: usize,
    /// The paths of what was read: each is read once.
    pub known: HashSet<String>,
    pictures: Vec<Vec<u8>>,
    pictures_left: usize,
    files_left: usize,
    embedded_text_bytes: usize,
    unread: BTreeSet<String>,
    /// The limit that a part has exceeded.
    excess: Option<ReadError>,
}

/// The paths of one kind of relation, in a fixed order.
pub fn related<'a>(relations: &'a Relations, kind: &str) -> BTreeSet<&'a str> {
    let related = relations.values().filter(|(found, _)| found == kind);
    related.map(|(_, path)| path.as_str()).collect()
}

impl Package {
    pub fn new(archive: Archive, depth: usize) -> Self {
        Self {
            archive,
            depth,
            known: HashSet::new(),
            pictures: Vec::new(),
            pictures_left: PICTURES_MAX,
            files_left: EMBEDDED_FILES_MAX,
            embedded_text_bytes: 0,
            unread: BTreeSet::new(),
            excess: None,
        }
    }

    pub fn leave_out(&mut self, what: &str) {
        self.unread.insert(what.to_owned());
    }

    /// Leaves out text that people do not see.
    pub fn hide(&mut self, text: &str) {
        if !text.trim().is_empty() {
            self.leave_out(seen::HIDDEN_TEXT);
        }
    }

    /// The result of reading a part without which the rest can still be read.
    pub fn spare<T: Default>(&mut self, path: &str, read: Result<T, ReadError>) -> T {
        read.unwrap_or_else(|error| {
            match error {
                ReadError::TooLarge(_) => self.excess = Some(error),
                _ => self.leave_out(&format!("a damaged part ({path})")),
            }
            T::default()
        })
    }

    pub fn tree(&mut self, path: &str) -> Element {
        self.spare(path, element::tree(&self.archive, path))
    }

    pub fn relations(&mut self, path: &str) -> Relations {
        let relations = self.archive.relations(path);
        self.spare(path, relations)
    }

    /// Fails if this text or a part has exceeded a limit.
    pub fn check(&mut self, text: &str) -> Result<(), ReadError> {
        if text.len() > TEXT_BYTES_MAX {
            Err(too_much_text())
        } else {
            self.excess.take().map_or(Ok(()), Err)
        }
    }

    /// Hands on the text of a page, its images, and what was left out.
    pub fn send(&mut self, mut text: String, sink: &mut Sink<'_>) -> Result<(), ReadError> {
        self.check(&text)?;
        text.truncate(text.trim_end().len());
        sink(Part::Text(text))?;
        let unread = std::mem::take(&mut self.unread).into_iter().map(Part::Unread);
        self.pictures
            .drain(..)
            .map(Part::Picture)
            .chain(unread)
            .try_for_each(sink)
    }

    /// Reads what an element refers to. Returns whether that is all of the element.
    pub fn take(&mut self, element: &Element, relations: &Relations, blocks: &mut Vec<Block>) -> bool {
        let path = element
            .target(&["id", "embed", "link", "dm"], relations)
            .unwrap_or_default();
        match element.name.as_str() {
            "blip" | "imagedata" | "chart" | "relIds"
                if path.is_empty() || !self.known.insert(path.to_owned()) => {}
            "blip" | "imagedata" => blocks.extend(self.image(path)),
            "chart" => {
                blocks.push(Block::Markdown(chart::markdown(&self.tree(path))));
                for shapes in related(&self.relations(path), "chartUserShapes") {
                    blocks.extend(self.paragraphs(shapes).map(Block::Paragraph));
                }
            }
            "relIds" => blocks.extend(self.paragraphs(path).map(|text| Block::Item(0, text))),
            "altChunk" => match self
                .archive
                .picture(path)
                .and_then(|file| self.embedded(path, file))
            {
                Some(text) => blocks.push(Block::Markdown(text)),
                None => self.leave_out("an inserted file"),
            },
            "subDoc" => self.leave_out("a linked subdocument"),
            "contentPart" => self.leave_out("handwriting"),
            "videoFile" | "audioFile" | "quickTimeFile" | "wavAudioFile" => {
                self.leave_out("a video or recording")
            }
            "control" => self.leave_out("an ActiveX control"),
            "graphicData" => {
                let known = [
                    "pic",
                    "chart",
                    "relIds",
                    "tbl",
                    "oleObj",
                    "wsp",
                    "wgp",
                    "wpc",
                    "lockedCanvas",
                ];
                let is_known =
                    |child: &Element| known.contains(&child.name.as_str()) || child.name == "contentPart";
                if !element.children.iter().all(is_known) {
                    self.leave_out("a graphic of an unknown kind");
                }
                return false;
            }
            _ => return false,
        }
        true
    }

    fn paragraphs(&mut self, path: &str) -> impl Iterator<Item = String> + use<> {
        let paragraphs = self.archive.paragraphs(path);
        self.spare(path, paragraphs).into_iter()
    }

    /// An embedded object. Its preview stands in where the file cannot be read, and has the caption of an icon.
    pub fn object(&mut self, object: &Element, preview: Option<&str>, relations: &Relations) -> Vec<Block> {
        let path = object.target(&["id"], relations).unwrap_or_default();
        if !path.is_empty() && !self.known.insert(path.to_owned()) {
            return Vec::new();
        }
        let program = object
            .attribute("ProgID")
            .or(object.attribute("progId"))
            .unwrap_or_default();
        let text = self.object_text(path);
        if text.is_none() {
            let name = [object.attribute("name"), Some(program)]
                .into_iter()
                .flatten()
                .find(|name| !name.is_empty());
            let name =
                name.map(|name| format!(" ({})", String::from_iter(name.chars().take(PROGRAM_CHARS_MAX))));
            self.leave_out(&format!("an embedded object{}", name.unwrap_or_default()));
        }
        let is_icon =
            object.flag("showAsIcon") == Some(true) || object.attribute("DrawAspect") == Some("Icon");
        let has_text = text.as_ref().is_some_and(|text| !text.trim().is_empty());
        // The preview of an equation has its signs in no order.
        let preview = if (is_icon || !has_text) && !program.starts_with("Equation") {
            preview
        } else {
            None
        };
        let preview = preview.and_then(|path| self.image(path));
        preview.into_iter().chain(text.map(Block::Object)).collect()
    }

    /// The text of the file that an embedded object is or wraps.
    pub fn object_text(&mut self, path: &str) -> Option<String> {
        let file = self.archive.picture(path)?;
        let (name, file) = unwrapped(&file).unwrap_or((path.to_owned(), file));
        self.embedded(&name, file)
    }

    /// The text of a drawing. Other images are kept for text recognition.
    pub fn image(&mut self, path: &str) -> Option<Block> {
        let Some(file) = self.archive.picture(path) else {
            self.leave_out("a linked or missing image");
            return None;
        };
        let text = metafile::text(&file);
        match &text {
            Some(text) if text.trim().is_empty() => self.leave_out("a drawing in the format EMF or WMF"),
            Some(_) => {}
            None => self.keep(file),
        }
        let lines = Vec::from_iter(text?.lines().map(one_line).filter(|line| !line.is_empty()));
        Some(Block::Paragraph(lines.join("\n")))
    }

    fn keep(&mut self, file: Vec<u8>) {
        if !picture::is_readable(&file) {
            return;
        }
        if self.pictures_left == 0 || self.pictures.iter().map(Vec::len).sum::<usize>() > PICTURES_BYTES_MAX {
            return self.leave_out(&format!(
                "images after the first {}",
                PICTURES_MAX - self.pictures_left
            ));
        }
        self.pictures_left -= 1;
        self.pictures.push(file);
    }

    /// The text of an embedded file, by the reader of its kind.
    fn embedded(&mut self, name: &str, mut file: Vec<u8>) -> Option<String> {
        self.files_left = self
            .files_left
            .checked_sub(1)
            .filter(|_| self.depth < DEPTH_MAX)?;
        let mut kind = Kind::of(name, None, &file).ok()?;
        let mut charset = None;
        if kind == Kind::Text && name.ends_with(".xml") {
            return None;
        }
        // A web archive (MHT) is a page in the form of an email without a sender.
        if kind == Kind::Mail {
            let mail = MessageParser::default()
                .parse(&file)
                .filter(|mail| mail.from().is_none());
            if let Some(page) = mail.and_then(|mail| Some(mail.body_html(0)?.into_owned())) {
                kind = Kind::Html;
                charset = Some("utf-8");
                file = page.into_bytes();
            }
        }
        let mut text = String::new();
        let read = read_within(kind, charset, file, self.depth + 1, &mut |part| {
            match part {
                Part::Text(more) => {
                    self.embedded_text_bytes += more.len();
                    if self.embedded_text_bytes > TEXT_BYTES_MAX {
                        self.excess = Some(too_much_text());
                        return Err(ReadError::Stopped);
                    }
                    // The slides of an embedded presentation are not those of the document.
                    let is_slide = kind == Kind::Pptx && more.starts_with("## ");
                    text.push_str(if is_slide {
                        more.split_once('\n').unwrap_or_default().1
                    } else {
                        &more
                    });
                }
                Part::PageEnd => text.push_str("\n\n"),
                Part::Picture(file) => self.keep(file),
                Part::Unread(what) => self.leave_out(&what),
                _ => {}
            }
            Ok(())
        });
        read.ok().map(|()| text)
    }
}

/// The name and the content of the file that an OLE object only wraps.
fn unwrapped(object: &[u8]) -> Option<(String, Vec<u8>)> {
    let mut container = cfb::CompoundFile::open(Cursor::new(object)).ok()?;
    let mut stream = |name: &str| {
        let mut bytes = Vec::new();
        let stream = container.open_stream(name).ok()?;
        stream.take(object.len() as u64).read_to_end(&mut bytes).ok()?;
        Some(bytes)
    };
    if let Some(file) = ["Package", "package_stream", "CONTENTS"]
        .into_iter()
        .find_map(&mut stream)
    {
        return Some((String::new(), file));
    }
    // Any attached file: its name, its path, a temporary path with its length, and the content with its length.
    let attached = stream("\u{1}Ole10Native")?;
    let mut fields = attached.get(6..)?.splitn(3, |byte| *byte == 0);
    let name = String::from_utf8_lossy(fields.next()?).into_owned();
    let (path_bytes, rest) = fields.nth(1)?.get(4..)?.split_first_chunk()?;
    let (bytes, rest) = rest
        .get(u32::from_le_bytes(*path_bytes) as usize..)?
        .split_first_chunk()?;
    Some((name, rest.get(..u32::from_le_bytes(*bytes) as usize)?.to_vec()))
}
