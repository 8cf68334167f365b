//! Archives of XML, as Office and OpenDocument files are.

use std::borrow::Cow;
use std::collections::HashMap;
use std::io::{BufRead, BufReader, Cursor, Read};
use std::sync::Arc;

use quick_xml::events::{BytesRef, BytesStart, Event};
use quick_xml::{Reader, XmlVersion, escape};
use zip::ZipArchive;

use super::{ReadError, TEXT_BYTES_MAX};

/// Most bytes of one unpacked file: a small one may unpack to any size.
const UNPACKED_BYTES_MAX: u64 = 2 * 1024 * 1024 * 1024;
/// Largest picture that is unpacked, in bytes.
const PICTURE_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// What comes next in a file of XML. Names are without their prefixes.
pub enum Node<'a> {
    Start(&'a str, &'a BytesStart<'a>),
    End(&'a str),
    Text(&'a str),
}

/// What a file of an Office document refers to: by id, the last part of the relation's type, and the path or the address.
pub type Relations = HashMap<String, (String, String)>;

/// Clones share the bytes, so that one file can be read in the middle of another.
#[derive(Clone)]
pub struct Archive(ZipArchive<Cursor<Arc<[u8]>>>);

impl Archive {
    pub fn open(file: Vec<u8>) -> Result<Self, ReadError> {
        let archive = ZipArchive::new(Cursor::new(Arc::from(file)));
        archive
            .map(Self)
            .map_err(|error| ReadError::Damaged(error.to_string()))
    }

    /// The names of all files.
    pub fn names(&self) -> Vec<String> {
        self.0.file_names().flatten().map(Cow::into_owned).collect()
    }

    /// The name of a file in the archive. Some programs write other cases, or backslashes.
    fn stored_name(&self, path: &str) -> Option<String> {
        if self.0.index_for_name(path).is_some() {
            return Some(path.to_owned());
        }
        let is_meant = |name: &String| name.replace('\\', "/").eq_ignore_ascii_case(path);
        self.names().into_iter().find(is_meant)
    }

    /// Goes through a file of XML; nothing where there is none. What is read of a damaged one stands.
    pub fn visit(
        &mut self,
        path: &str,
        mut visit: impl FnMut(Node<'_>) -> Result<(), ReadError>,
    ) -> Result<(), ReadError> {
        let Some(name) = self.stored_name(path) else {
            return Ok(());
        };
        let file = self.0.by_name(&name);
        let file = file.map_err(|error| ReadError::Damaged(format!("{path}: {error}")))?;
        visit_xml(path, file, &mut visit)
    }

    /// Goes through a file of XML that the document can do without. What was read before a fault stands.
    pub fn visit_intact(&mut self, path: &str, mut visit: impl FnMut(Node<'_>)) {
        let _ = self.visit(path, |node| {
            visit(node);
            Ok(())
        });
    }

    /// The text in a file of XML, by paragraphs (`p`).
    pub fn paragraphs(&mut self, path: &str) -> Result<Vec<String>, ReadError> {
        let mut paragraphs = vec![String::new()];
        let mut is_text = false;
        self.visit(path, |node| {
            match node {
                Node::Start("t", _) => is_text = true,
                Node::End("t") => is_text = false,
                Node::End("p") => paragraphs.push(String::new()),
                Node::Text(text) if is_text => {
                    if let Some(paragraph) = paragraphs.last_mut() {
                        paragraph.push_str(text);
                    }
                }
                _ => {}
            }
            Ok(())
        })?;
        paragraphs.retain(|paragraph| !paragraph.trim().is_empty());
        Ok(paragraphs)
    }

    /// The relations of a file; those of the archive itself for an empty path.
    pub fn relations(&mut self, path: &str) -> Result<Relations, ReadError> {
        let (folder, name) = path.rsplit_once('/').unwrap_or(("", path));
        let mut found = HashMap::new();
        self.visit(&resolved_path(folder, &format!("_rels/{name}.rels")), |node| {
            if let Node::Start("Relationship", tag) = node
                && let (Some(id), Some(target)) = (attribute(tag, "Id"), attribute(tag, "Target"))
            {
                let kind = attribute(tag, "Type").unwrap_or_default();
                let kind = kind.rsplit('/').next().unwrap_or_default().to_owned();
                let target = match attribute(tag, "TargetMode").as_deref() {
                    Some("External") => target,
                    _ => resolved_path(folder, &target),
                };
                found.insert(id, (kind, target));
            }
            Ok(())
        })?;
        Ok(found)
    }

    /// A picture or another embedded file; nothing where there is none, or one that is too large.
    pub fn picture(&mut self, path: &str) -> Option<Vec<u8>> {
        let name = self.stored_name(path)?;
        let file = self.0.by_name(&name).ok()?;
        let mut picture = Vec::new();
        file.take(PICTURE_BYTES_MAX + 1).read_to_end(&mut picture).ok()?;
        (picture.len() as u64 <= PICTURE_BYTES_MAX).then_some(picture)
    }
}

/// Goes through XML in UTF-8. Errors call it by `name`.
pub fn visit_xml(
    name: &str,
    xml: impl Read,
    mut visit: impl FnMut(Node<'_>) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    let damaged = |error: &dyn std::fmt::Display| ReadError::Damaged(format!("{name}: {error}"));
    let xml = as_utf8(BufReader::new(xml)).map_err(|error| damaged(&error))?;
    let mut reader = Reader::from_reader(xml.take(0));
    let config = reader.config_mut();
    config.expand_empty_elements = true;
    config.allow_dangling_amp = true;
    config.allow_unmatched_ends = true;
    config.check_end_names = false;
    let mut buffer = Vec::new();
    loop {
        buffer.clear();
        let is_first = reader.buffer_position() == 0;
        // One text or tag is in memory as a whole.
        reader.get_mut().set_limit(TEXT_BYTES_MAX as u64);
        let event = reader.read_event_into(&mut buffer);
        if reader.get_ref().limit() == 0 {
            return Err(if is_first {
                damaged(&"no XML")
            } else {
                too_much_text()
            });
        }
        if reader.buffer_position() > UNPACKED_BYTES_MAX {
            let limit = format!("{} GB of unpacked content", UNPACKED_BYTES_MAX >> 30);
            return Err(ReadError::TooLarge(limit));
        }
        match event {
            Ok(Event::Start(tag)) => visit(Node::Start(tag.local_name().as_ref(), &tag))?,
            Ok(Event::End(tag)) => visit(Node::End(tag.local_name().as_ref()))?,
            Ok(Event::Text(text)) => visit(Node::Text(&text.xml10_content()))?,
            Ok(Event::CData(text)) => visit(Node::Text(&text.xml10_content()))?,
            Ok(Event::GeneralRef(reference)) => visit(Node::Text(&resolved(&reference)))?,
            Ok(Event::Eof) => return Ok(()),
            Ok(_) => {}
            Err(error) => return Err(damaged(&error)),
        }
    }
}

/// The error for a text beyond its limit.
pub fn too_much_text() -> ReadError {
    ReadError::TooLarge(format!("{} MB of text", TEXT_BYTES_MAX >> 20))
}

/// XML in UTF-8. Office files may have UTF-16 instead.
fn as_utf8<'a>(mut xml: impl BufRead + 'a) -> std::io::Result<Box<dyn BufRead + 'a>> {
    let Some((encoding, 2)) = encoding_rs::Encoding::for_bom(xml.fill_buf()?) else {
        return Ok(Box::new(xml));
    };
    let mut bytes = Vec::new();
    xml.take(2 * TEXT_BYTES_MAX as u64).read_to_end(&mut bytes)?;
    Ok(Box::new(Cursor::new(encoding.decode(&bytes).0.into_owned())))
}

/// The value of an attribute, whose name is given without its prefix.
pub fn attribute(tag: &BytesStart<'_>, name: &str) -> Option<String> {
    let mut attributes = tag.attributes();
    attributes.with_checks(false);
    let found = attributes
        .flatten()
        .find(|attribute| attribute.key.local_name().as_ref() == name)?;
    let value = found
        .normalized_value(XmlVersion::Implicit1_0)
        .map(Cow::into_owned);
    Some(value.unwrap_or_else(|_| found.value.to_string()))
}

/// A text in one line, without the blanks with which files are laid out.
pub fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn resolved(reference: &BytesRef<'_>) -> String {
    let name: &str = reference;
    match reference.resolve_char_ref() {
        Ok(Some(letter)) => letter.to_string(),
        _ => escape::resolve_predefined_entity(name)
            .unwrap_or_default()
            .to_owned(),
    }
}

/// A path as seen from a folder.
fn resolved_path(folder: &str, target: &str) -> String {
    let target = target.replace('\\', "/");
    let mut path: Vec<&str> = if target.starts_with('/') {
        Vec::new()
    } else {
        folder.split('/').filter(|part| !part.is_empty()).collect()
    };
    for part in target.split('/') {
        match part {
            "" | "." => {}
            ".." => {
                path.pop();
            }
            part => path.push(part),
        }
    }
    path.join("/")
}

/// An archive with these files.
#[cfg(test)]
#[allow(clippy::unwrap_used)]
pub fn zipped(files: &[(&str, &str)]) -> Vec<u8> {
    use std::io::Write;

    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in files {
        let options = zip::write::SimpleFileOptions::default();
        archive.start_file(*name, options).unwrap();
        archive.write_all(content.as_bytes()).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

#[cfg(test)]
mod tests {
    use super::resolved_path;

    #[test]
    fn paths_are_seen_from_their_folder() {
        assert_eq!(
            resolved_path("xl/worksheets", "../drawings/drawing1.xml"),
            "xl/drawings/drawing1.xml"
        );
        assert_eq!(
            resolved_path("xl", "/xl/worksheets/sheet1.xml"),
            "xl/worksheets/sheet1.xml"
        );
        assert_eq!(
            resolved_path("xl", "worksheets\\sheet1.xml"),
            "xl/worksheets/sheet1.xml"
        );
    }
}
