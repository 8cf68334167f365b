//! Workbooks of Excel 2007 and later (XLSX).
//!
//! Source: ECMA-376, part 1, 18.

mod attached;

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};

use quick_xml::events::BytesStart;

use super::formats::{Format, days_of, truth};
use super::sheet::{Place, Sheet};
use super::text::{Font, Text, plain};
use super::totals::a1_sums_column;
use super::{UNKNOWN_FORMULA, begin, is_set, number};
use crate::archive::{Archive, Node, attribute};
use crate::comments::{self, Authors};
use crate::{ReadError, Sink};

/// Most bytes of the distinct texts of a workbook.
const TEXTS_BYTES_MAX: usize = 512 * 1024 * 1024;

pub fn read(file: Vec<u8>, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    let mut archive = Archive::open(file)?;
    let workbook = Workbook::read(&mut archive)?;
    begin(workbook.sheets.len(), sink)?;
    for (name, is_hidden, path) in &workbook.sheets {
        let mut sheet = Sheet::new(name, *is_hidden);
        attached::read(&mut archive, path, &workbook.people, &mut sheet)?;
        let mut rows = Rows::default();
        let outcome = archive.visit(path, |node| rows.take(&node, &workbook, &mut sheet, sink));
        sheet.keep_intact(outcome)?;
        sheet.finish([], sink)?;
    }
    Ok(())
}

/// What the sheets of a workbook share.
#[derive(Default)]
struct Workbook {
    /// Their names, whether they are hidden, and their paths.
    sheets: Vec<(String, bool, String)>,
    texts: Vec<Text>,
    /// The number of each style's format, and its font.
    styles: Vec<(usize, Font)>,
    formats: HashMap<usize, Format>,
    is_1904: bool,
    /// The authors of threads of comments.
    people: Authors,
}

impl Workbook {
    fn read(archive: &mut Archive) -> Result<Self, ReadError> {
        let mut names = archive.names().into_iter().map(|name| name.replace('\\', "/"));
        let path = names.find(|name| name.to_lowercase().ends_with("xl/workbook.xml"));
        let path = path.as_deref().unwrap_or("xl/workbook.xml");
        let relations = archive.relations(path)?;
        let path_of = |kind: &str, usual: &str| {
            let found = relations.values().find(|(other, _)| other == kind);
            found.map_or_else(|| usual.to_owned(), |(_, path)| path.clone())
        };
        let mut workbook = Self {
            people: comments::authors(archive, &relations),
            ..Self::default()
        };
        archive.visit(path, |node| {
            match node {
                Node::Start("workbookPr", tag) => workbook.is_1904 |= is_set(tag, "date1904"),
                Node::Start("sheet", tag) => {
                    let name = attribute(tag, "name").unwrap_or_default();
                    let is_hidden = attribute(tag, "state").is_some_and(|state| state != "visible");
                    let path = attribute(tag, "id").and_then(|id| relations.get(&id));
                    workbook
                        .sheets
                        .extend(path.map(|(_, path)| (name, is_hidden, path.clone())));
                }
                _ => {}
            }
            Ok(())
        })?;
        workbook.read_styles(archive, &path_of("styles", "xl/styles.xml"))?;
        workbook.read_texts(archive, &path_of("sharedStrings", "xl/sharedStrings.xml"))?;
        Ok(workbook)
    }

    fn read_styles(&mut self, archive: &mut Archive, path: &str) -> Result<(), ReadError> {
        let mut codes = HashMap::new();
        let mut fonts = Vec::new();
        let mut font = Font::default();
        let mut are_of_cells = false;
        archive.visit(path, |node| {
            match node {
                Node::Start("numFmt", tag) => {
                    codes.extend(number(tag, "numFmtId").zip(attribute(tag, "formatCode")))
                }
                Node::End("font") => fonts.push(std::mem::take(&mut font)),
                Node::Start("cellXfs", _) => are_of_cells = true,
                Node::End("cellXfs") => are_of_cells = false,
                Node::Start("xf", tag) if are_of_cells => {
                    let id = number(tag, "numFmtId").unwrap_or_default();
                    let format = || Format::numbered(id, codes.get(&id).map(String::as_str), self.is_1904);
                    self.formats.entry(id).or_insert_with(format);
                    let font = number(tag, "fontId").and_then(|id| fonts.get(id));
                    self.styles.push((id, font.copied().unwrap_or_default()));
                }
                Node::Start(name, tag) => change_font(&mut font, name, tag),
                _ => {}
            }
            Ok(())
        })
    }

    fn read_texts(&mut self, archive: &mut Archive, path: &str) -> Result<(), ReadError> {
        let mut runs = Runs::default();
        let mut bytes = 0;
        archive.visit(path, |node| {
            match node {
                Node::End("si") => {
                    bytes += runs.text.letters.len() + size_of::<Text>();
                    if bytes > TEXTS_BYTES_MAX {
                        return Err(ReadError::TooLarge(format!(
                            "{} MB of distinct texts",
                            TEXTS_BYTES_MAX >> 20
                        )));
                    }
                    self.texts.push(std::mem::take(&mut runs.text));
                }
                node => runs.take(&node),
            }
            Ok(())
        })
    }
}

fn change_font(font: &mut Font, property: &str, tag: &BytesStart<'_>) {
    match property {
        "strike" => font.is_struck = attribute(tag, "val").is_none() || is_set(tag, "val"),
        "vertAlign" => {
            let place = attribute(tag, "val").unwrap_or_default();
            font.is_raised = place == "superscript";
            font.is_lowered = place == "subscript";
        }
        _ => {}
    }
}

/// Collects a text or a value, without the phonetic guides of Japanese texts.
#[derive(Default)]
struct Runs {
    text: Text,
    font: Option<Font>,
    is_text: bool,
    is_phonetic: bool,
}

impl Runs {
    fn take(&mut self, node: &Node<'_>) {
        match node {
            Node::Start("t" | "v", _) => self.is_text = true,
            Node::End("t" | "v") => self.is_text = false,
            Node::Start("rPh", _) => self.is_phonetic = true,
            Node::End("rPh") => self.is_phonetic = false,
            Node::Start("rPr", _) => self.font = Some(Font::default()),
            Node::End("r") => self.font = None,
            Node::Start(name, tag) => self.font.iter_mut().for_each(|font| change_font(font, name, tag)),
            Node::Text(text) if self.is_text && !self.is_phonetic => {
                self.text.push(&unescaped(text), self.font)
            }
            _ => {}
        }
    }
}

/// Excel writes characters that XML lacks as `_x000D_`.
fn unescaped(text: &str) -> Cow<'_, str> {
    let mut plain = String::new();
    let mut rest = text;
    while let Some((before, begun)) = rest.split_once("_x") {
        plain.push_str(before);
        let code = begun
            .get(..5)
            .and_then(|code| u32::from_str_radix(code.strip_suffix('_')?, 16).ok());
        rest = match code.and_then(char::from_u32) {
            Some(letter) => {
                plain.push(if letter.is_control() { ' ' } else { letter });
                &begun[5..]
            }
            None => {
                plain.push_str("_x");
                begun
            }
        };
    }
    if plain.is_empty() {
        Cow::Borrowed(text)
    } else {
        Cow::Owned(plain + rest)
    }
}

/// The rows of a sheet that is being read.
#[derive(Default)]
struct Rows {
    is_hidden: bool,
    column: usize,
    kind: String,
    style: usize,
    value: Runs,
    formula: String,
    is_in_formula: bool,
    /// The number of the cell's shared formula, which only its first cell spells out, and those that sum up their columns.
    shared: Option<usize>,
    shared_sums: HashSet<usize>,
}

impl Rows {
    fn take(
        &mut self,
        node: &Node<'_>,
        workbook: &Workbook,
        sheet: &mut Sheet,
        sink: &mut Sink<'_>,
    ) -> Result<(), ReadError> {
        match node {
            Node::Start("row", tag) => {
                sheet.begin_row(number(tag, "r").map_or(sheet.next_row(), |row| row.saturating_sub(1)));
                self.is_hidden = is_set(tag, "hidden");
                self.column = 0;
            }
            Node::End("row") => sheet.end_row(self.is_hidden, sink)?,
            Node::Start("c", tag) => self.begin_cell(tag),
            Node::End("c") => self.end_cell(workbook, sheet),
            Node::Start("f", tag) => (self.is_in_formula, self.shared) = (true, number(tag, "si")),
            Node::End("f") => self.is_in_formula = false,
            Node::Text(text) if self.is_in_formula => self.formula.push_str(text),
            node => self.value.take(node),
        }
        Ok(())
    }

    fn begin_cell(&mut self, tag: &BytesStart<'_>) {
        self.kind.clear();
        self.formula.clear();
        self.style = 0;
        self.shared = None;
        self.value = Runs::default();
        let mut attributes = tag.attributes();
        attributes.with_checks(false);
        for attribute in attributes.flatten() {
            match attribute.key.as_ref() {
                "r" => self.column = Place::named(&attribute.value).map_or(self.column, |place| place.column),
                "s" => self.style = attribute.value.parse().unwrap_or_default(),
                "t" => self.kind.push_str(&attribute.value),
                _ => {}
            }
        }
    }

    fn end_cell(&mut self, workbook: &Workbook, sheet: &mut Sheet) {
        let (format, font) = workbook.styles.get(self.style).copied().unwrap_or_default();
        let value = self.value.text.letters.trim();
        let numeric = match self.kind.as_str() {
            "" | "n" => value.parse().ok(),
            "d" if !workbook.is_1904 => days_of(value),
            _ => None,
        };
        let mut cell = match (self.kind.as_str(), numeric) {
            (_, Some(numeric)) => {
                let general = Format::default();
                font.applied(
                    workbook
                        .formats
                        .get(&format)
                        .unwrap_or(&general)
                        .cell(numeric, None),
                )
            }
            ("s", _) => {
                let text = value.parse().ok().and_then(|at: usize| workbook.texts.get(at));
                text.map(|text| text.cell(font)).unwrap_or_default()
            }
            ("b", _) if !value.is_empty() => font.applied(truth(matches!(value, "1" | "true"))),
            // Without a stored value, the formula is shown. One that gives an empty text has that as its value.
            (kind, _) if value.is_empty() && !self.formula.is_empty() && kind != "str" => {
                plain(format!("={}", self.formula))
            }
            (kind, _) if value.is_empty() && self.shared.is_some() && kind != "str" => {
                plain(UNKNOWN_FORMULA.to_owned())
            }
            _ => self.value.text.cell(font),
        };
        cell.sums_column = if self.formula.is_empty() {
            self.shared
                .is_some_and(|shared| self.shared_sums.contains(&shared))
        } else {
            a1_sums_column(&self.formula, sheet.place(self.column))
        };
        if cell.sums_column {
            self.shared_sums.extend(self.shared);
        }
        sheet.put(self.column, cell);
        self.column += 1;
    }
}

#[cfg(test)]
mod tests;
