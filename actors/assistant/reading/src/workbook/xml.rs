//! Workbooks in the XML of Excel 2003 (SpreadsheetML), which many programs export as `.xls`.

use std::collections::HashMap;

use quick_xml::events::BytesStart;

use super::formats::{Format, days_of, truth};
use super::sheet::{COLUMNS_MAX, Sheet};
use super::text::{Font, Text, plain};
use super::totals::r1c1_sums_column;
use super::{begin, is_set, number};
use crate::archive::{Node, attribute, visit_xml};
use crate::comments::Comment;
use crate::{ReadError, Sink};

/// How errors call the file.
const NAME: &str = "XML";

type Styles = HashMap<String, (Format, Font)>;

pub fn read(xml: &str, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    let (styles, hidden) = survey(xml)?;
    begin(hidden.len(), sink)?;
    let mut hidden = hidden.into_iter();
    let mut table = None::<Table>;
    visit_xml(NAME, xml.as_bytes(), |node| match (node, &mut table) {
        (Node::Start("Worksheet", tag), _) => {
            let sheet = Sheet::new(
                &attribute(tag, "Name").unwrap_or_default(),
                hidden.next() == Some(true),
            );
            let last = table.replace(Table {
                sheet,
                ..Table::default()
            });
            last.map_or(Ok(()), |last| last.sheet.finish([], sink))
        }
        (node, Some(table)) => table.take(&node, &styles, sink),
        _ => Ok(()),
    })?;
    table.map_or(Ok(()), |last| last.sheet.finish([], sink))
}

/// The styles, and whether each sheet is hidden, which stands behind its rows.
fn survey(xml: &str) -> Result<(Styles, Vec<bool>), ReadError> {
    let mut styles = Styles::new();
    let mut hidden = Vec::new();
    let mut id = String::new();
    let mut is_state = false;
    let mut style = (Format::default(), Font::default());
    visit_xml(NAME, xml.as_bytes(), |node| {
        match node {
            Node::Start("Style", tag) => {
                id = attribute(tag, "ID").unwrap_or_default();
                let parent = attribute(tag, "Parent").and_then(|parent| styles.get(&parent));
                style = parent.cloned().unwrap_or_default();
            }
            Node::Start("NumberFormat", tag) => {
                style.0 = format(&attribute(tag, "Format").unwrap_or_default())
            }
            Node::Start("Font", tag) => style.1.is_struck = is_set(tag, "StrikeThrough"),
            Node::End("Style") => drop(styles.insert(std::mem::take(&mut id), std::mem::take(&mut style))),
            Node::Start("Worksheet", _) => hidden.push(false),
            Node::Start(name, _) => is_state = name == "Visible",
            Node::Text(state) if is_state && state.contains("Hidden") => {
                hidden
                    .last_mut()
                    .into_iter()
                    .for_each(|is_hidden| *is_hidden = true);
            }
            _ => {}
        }
        Ok(())
    })?;
    Ok((styles, hidden))
}

/// The format with this code, or with one of the names that the file format defines.
fn format(code: &str) -> Format {
    Format::coded(match code {
        "General Number" | "Yes/No" | "True/False" | "On/Off" => "",
        "General Date" => "yyyy-mm-dd h:mm",
        "Long Date" | "Medium Date" | "Short Date" => "yyyy-mm-dd",
        "Long Time" => "h:mm:ss AM/PM",
        "Medium Time" => "h:mm AM/PM",
        "Short Time" => "h:mm",
        "Fixed" => "0.00",
        "Standard" | "Currency" => "#,##0.00",
        "Euro Currency" => "\"€\"#,##0.00",
        "Percent" => "0.00%",
        "Scientific" => "0.00E+00",
        code => code,
    })
}

/// A sheet that is being read.
#[derive(Default)]
struct Table {
    sheet: Sheet,
    /// The style of each column, of the row and of the cell.
    columns: Vec<Option<String>>,
    row_style: Option<String>,
    style: Option<String>,
    is_hidden: bool,
    /// The column in hand, and the one behind its cell.
    column: usize,
    next_column: usize,
    /// The row behind the one in hand, which may stand for several empty ones.
    next_row: usize,
    formula: String,
    kind: String,
    text: Text,
    /// The fonts of the elements in hand within a text; none at first, for that of the cell.
    fonts: Vec<Option<Font>>,
    /// The author and the text of the comment in hand.
    comment: Option<(String, String)>,
}

/// The index of a column, row or cell, which is `next` unless the element has one.
fn index(tag: &BytesStart<'_>, next: usize) -> usize {
    number(tag, "Index").map_or(next, |index| index.saturating_sub(1))
}

impl Table {
    fn take(&mut self, node: &Node<'_>, styles: &Styles, sink: &mut Sink<'_>) -> Result<(), ReadError> {
        let further = |tag: &BytesStart<'_>, name| number(tag, name).unwrap_or_default();
        match (node, &mut self.comment) {
            (Node::Start("Comment", tag), _) => {
                self.comment = Some((attribute(tag, "Author").unwrap_or_default(), String::new()));
            }
            (Node::End("Comment"), comment) => {
                let place = self.sheet.place(self.column.min(COLUMNS_MAX));
                let comment = comment
                    .take()
                    .and_then(|(author, text)| Comment::new(place.to_string(), author, text));
                self.sheet.comments.entry(place).or_default().extend(comment);
            }
            (Node::Text(words), Some((_, text))) => text.push_str(words),
            (_, Some(_)) => {}
            (Node::Start("Column", tag), _) => {
                let first = index(tag, self.columns.len()).min(COLUMNS_MAX);
                let end = COLUMNS_MAX.min(first + 1 + further(tag, "Span"));
                self.columns.resize(first, None);
                self.columns.resize(end, attribute(tag, "StyleID"));
                if is_set(tag, "Hidden") {
                    self.sheet.hide_columns(first..end);
                }
            }
            (Node::Start("Row", tag), _) => {
                let row = index(tag, self.next_row);
                self.sheet.begin_row(row);
                self.next_row = row + 1 + further(tag, "Span");
                self.next_column = 0;
                self.is_hidden = is_set(tag, "Hidden");
                self.row_style = attribute(tag, "StyleID");
            }
            (Node::End("Row"), _) => self.sheet.end_row(self.is_hidden, sink)?,
            (Node::Start("Cell", tag), _) => {
                self.column = index(tag, self.next_column);
                self.next_column = self.column + 1 + further(tag, "MergeAcross");
                let place = self.sheet.place(self.column);
                self.sheet
                    .merged
                    .extend(number(tag, "MergeDown").map(|rows| (place, place.row + rows)));
                self.formula = attribute(tag, "Formula").unwrap_or_default();
                self.style = attribute(tag, "StyleID");
                self.kind = String::new();
                self.text = Text::default();
            }
            (Node::End("Cell"), _) => self.end_cell(styles),
            (Node::Start("Data", tag), _) => {
                (self.kind, self.fonts) = (attribute(tag, "Type").unwrap_or_default(), vec![None])
            }
            (Node::Start(name, _), _) if !self.fonts.is_empty() => {
                let mut font = self.fonts.last().copied().flatten().unwrap_or_default();
                font.is_struck |= *name == "S";
                font.is_raised |= *name == "Sup";
                font.is_lowered |= *name == "Sub";
                self.fonts.push(Some(font));
            }
            (Node::End(_), _) => drop(self.fonts.pop()),
            (Node::Text(text), _) => self
                .fonts
                .last()
                .into_iter()
                .for_each(|font| self.text.push(text, *font)),
            _ => {}
        }
        Ok(())
    }

    fn end_cell(&mut self, styles: &Styles) {
        let of_column = self.columns.get(self.column).and_then(Option::as_ref);
        let style = self.style.as_ref().or(self.row_style.as_ref()).or(of_column);
        let general = Default::default();
        let (format, font) = style.and_then(|id| styles.get(id)).unwrap_or(&general);
        let value = self.text.letters.trim();
        let typed = match self.kind.as_str() {
            "Number" => value.parse().ok().map(|number| format.cell(number, None)),
            "DateTime" => days_of(value).map(|days| {
                if format.is_of_time() {
                    format.cell(days, None)
                } else {
                    Format::of_date(value).cell(days, None)
                }
            }),
            "Boolean" => Some(truth(value == "1")),
            _ => None,
        };
        let mut cell = match typed {
            Some(cell) => font.applied(cell),
            // Without a stored value, the formula is shown.
            None if value.is_empty() && self.kind != "String" => plain(self.formula.clone()),
            None => self.text.cell(*font),
        };
        cell.sums_column = r1c1_sums_column(&self.formula, self.sheet.place(self.column));
        self.sheet.put(self.column, cell);
    }
}
