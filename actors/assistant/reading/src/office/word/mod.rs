//! Texts of Word (DOCX): the headers, the body, the footnotes and endnotes, the footers, and comments without a place.

pub mod binary;
mod lists;
mod remarks;
mod runs;
mod structures;
mod styles;

use std::collections::HashSet;

pub use self::lists::Label;
use self::lists::Lists;
use self::remarks::{Comments, Notes};
use self::runs::{Field, Line};
use self::styles::Styles;
use super::element::{self, Element};
use super::package::{Package, related};
use crate::archive::Relations;
use crate::blocks::{self, Block, Row, Writer};
use crate::seen::{self, Look};
use crate::{ReadError, Sink};

/// What may be too long to hold at once.
const CONTAINERS: [&str; 6] = ["document", "body", "tbl", "sdt", "sdtContent", "customXml"];
/// Word's own limit.
const COLUMNS_MAX: usize = 63;
/// The outline level of text that is no heading.
const BODY_LEVEL: usize = 9;

struct Reader {
    package: Package,
    /// Those of the part in hand.
    relations: Relations,
    styles: Styles,
    lists: Lists,
    comments: Comments,
    /// Footnotes and endnotes.
    notes: [Notes; 2],
    /// The fields in hand, the innermost last.
    fields: Vec<Field>,
    /// Whether a tracked deletion is in hand.
    is_deleted: bool,
    is_in_cell: bool,
    is_in_note: bool,
    /// A large first letter, which is a paragraph of its own in the file.
    initial: String,
    has_even_margins: bool,
    /// The paths of the headers and of the footers, and whether pages show them.
    margins: [Vec<(String, bool)>; 2],
    /// Those for the first page of a section, which later sections inherit.
    first_margins: [Option<String>; 2],
}

pub fn read(mut package: Package, path: &str, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    let relations = package.relations(path);
    let names = HashSet::<String>::from_iter(package.archive.names());
    // Some programs write these parts without their relations.
    let part = |kind: &str| {
        let usual = Some(format!("word/{kind}.xml")).filter(|path| names.contains(path));
        related(&relations, kind).pop_first().map(str::to_owned).or(usual)
    };
    let mut tree = |kind: &str| part(kind).map(|path| package.tree(&path)).unwrap_or_default();
    let styles = Styles::new(&tree("styles"));
    let settings = tree("settings");
    let mut reader = Reader {
        lists: Lists::new(&tree("numbering"), &styles),
        styles,
        comments: Comments::read(&mut package.archive, part("comments")),
        notes: [("footnote", "decimal"), ("endnote", "lowerRoman")].map(|(kind, format)| {
            Notes::read(
                &mut package,
                part(&format!("{kind}s")),
                settings.child(&format!("{kind}Pr")),
                format,
            )
        }),
        fields: Vec::new(),
        is_deleted: false,
        is_in_cell: false,
        is_in_note: false,
        initial: String::new(),
        has_even_margins: settings.switch("evenAndOddHeaders") == Some(true),
        margins: Default::default(),
        first_margins: Default::default(),
        relations: relations.clone(),
        package,
    };
    let mut body = reader.body(path)?;
    reader
        .notes
        .iter_mut()
        .for_each(|notes| body.extend(std::mem::take(&mut notes.written)));
    let [headers, footers] = std::mem::take(&mut reader.margins).map(|paths| reader.margins(&paths));
    let mut text = body.text;
    text.insert_str(0, &headers);
    text.extend([&footers, reader.comments.rest().trim_start()]);
    reader.package.send(text, sink)
}

impl Reader {
    fn body(&mut self, path: &str) -> Result<Writer, ReadError> {
        let mut writer = Writer::default();
        element::stream(&self.package.archive.clone(), path, &CONTAINERS, |element| {
            match element.name.as_str() {
                "tr" => writer.row(self.row(&element)),
                "tbl" => writer.end_table(),
                _ => writer.extend(self.content(&element)),
            }
            self.package.check(&writer.text)
        })?;
        Ok(writer)
    }

    /// Headers or footers, each text once.
    fn margins(&mut self, paths: &[(String, bool)]) -> String {
        let shown = HashSet::<&String>::from_iter(
            paths
                .iter()
                .filter(|(_, is_shown)| *is_shown)
                .map(|(path, _)| path),
        );
        let mut text = String::new();
        let mut known_paths = HashSet::new();
        let mut known_texts = HashSet::new();
        for (path, _) in paths.iter().filter(|(path, _)| known_paths.insert(path)) {
            let margin = self.package.tree(path);
            if !shown.contains(path) {
                self.package.hide(&margin.words());
                continue;
            }
            self.relations = self.package.relations(path);
            for block in self.content(&margin) {
                let block = match block {
                    Block::Heading(_, words) => Block::Paragraph(words),
                    block => block,
                };
                text.extend(
                    Some(blocks::markdown(vec![block])).filter(|new| known_texts.insert(new.clone())),
                );
            }
        }
        text
    }

    /// Notes the headers and footers of a section.
    fn section(&mut self, section: &Element) {
        let has_title_page = section.switch("titlePg") == Some(true);
        let kinds = self.margins.iter_mut().zip(&mut self.first_margins);
        for ((margins, first), name) in kinds.zip(["headerReference", "footerReference"]) {
            for reference in section.all(name) {
                let kind = reference.attribute("type").unwrap_or_default();
                let is_shown =
                    (kind != "first" || has_title_page) && (kind != "even" || self.has_even_margins);
                let path = reference.target(&["id"], &self.relations);
                margins.extend(path.map(|path| (path.to_owned(), is_shown)));
                if kind == "first" {
                    *first = path.map(str::to_owned);
                }
            }
            margins.extend(first.clone().map(|inherited| (inherited, has_title_page)));
        }
    }

    fn content(&mut self, element: &Element) -> Vec<Block> {
        let mut blocks = Vec::new();
        self.block(element, &mut blocks);
        blocks
    }

    fn block(&mut self, element: &Element, blocks: &mut Vec<Block>) {
        match element.name.as_str() {
            "p" | "oMathPara" => self.paragraph(element, blocks),
            "tbl" => blocks.push(Block::Table(
                element
                    .within("tr")
                    .into_iter()
                    .map(|row| self.row(row))
                    .collect(),
            )),
            "sectPr" => self.section(element),
            "commentRangeStart" | "commentRangeEnd" => self.comments.mark(element),
            "del" | "moveFrom" => {
                let outer = std::mem::replace(&mut self.is_deleted, true);
                element
                    .children
                    .iter()
                    .for_each(|child| self.block(child, blocks));
                self.is_deleted = outer;
            }
            _ if self.package.take(element, &self.relations, blocks) => {}
            _ => element
                .children
                .iter()
                .for_each(|child| self.block(child, blocks)),
        }
    }

    fn row(&mut self, row: &Element) -> Row {
        let columns =
            |settings: Option<&Element>, name: &str| Some(settings?.count::<usize>(name)?.min(COLUMNS_MAX));
        let mut cells = vec![Vec::new(); columns(row.child("trPr"), "gridBefore").unwrap_or_default()];
        let outer = (self.is_deleted, std::mem::replace(&mut self.is_in_cell, true));
        self.is_deleted |= row.at(&["trPr", "del"]).is_some();
        for cell in row.within("tc") {
            let end = cells.len() + columns(cell.child("tcPr"), "gridSpan").unwrap_or(1).max(1);
            let mut content = self.content(cell);
            let merged = cell
                .at(&["tcPr", "vMerge"])
                .filter(|merged| merged.attribute("val") != Some("restart"));
            content.extend(merged.map(|_| Block::Above));
            cells.push(content);
            cells.resize(end, Vec::new());
        }
        (self.is_deleted, self.is_in_cell) = outer;
        cells
    }

    fn paragraph(&mut self, paragraph: &Element, blocks: &mut Vec<Block>) {
        let properties = self.styles.of_paragraph(paragraph);
        let own = paragraph.child("pPr");
        let mark = own.map_or_else(|| properties.clone(), |own| self.styles.of_run(own, &properties));
        let has = |path: &[&str]| own.and_then(|own| own.at(path)).is_some();
        let is_deleted = self.is_deleted || has(&["rPr", "del"]) || has(&["rPr", "moveFrom"]);
        let is_gone = (is_deleted || mark.is_hidden == Some(true) || has(&["sectPr"]))
            && !self.shows_text(paragraph, &properties);
        // Before the runs, whose text boxes count on from here.
        let label = if is_gone {
            None
        } else {
            self.lists.next(&properties)
        };
        let mut line = Line::new(
            std::mem::take(&mut self.initial),
            self.baseline(paragraph, &properties),
        );
        self.inline(paragraph, &properties, &mut line);
        self.end_line();
        let mut text = line.text;
        if let Some(section) = own.and_then(|own| own.child("sectPr")) {
            self.section(section);
        }
        if let Some(Label::Number(number)) = &label {
            let mut labelled = String::new();
            let look = Look {
                is_raised: false,
                ..runs::font(&mark, 0.0).look
            };
            if look.is_hidden {
                self.package.hide(number)
            } else {
                seen::push_run(&mut labelled, number, look)
            }
            text = format!("{} {}", labelled.trim(), text.trim_start());
        }
        let frame = own.and_then(|own| own.child("framePr")?.attribute("dropCap"));
        match (
            properties.outline_level.filter(|level| *level < BODY_LEVEL),
            label,
        ) {
            _ if matches!(frame, Some("drop" | "margin")) => self.initial = text,
            (Some(level), _) => blocks.push(Block::Heading(level + 1, text)),
            (_, Some(Label::Bullet(level))) => blocks.push(Block::Item(level, text)),
            _ => blocks.push(Block::Paragraph(text)),
        }
        blocks.append(&mut line.behind);
    }
}
