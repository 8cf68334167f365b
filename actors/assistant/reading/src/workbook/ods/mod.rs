//! OpenDocument spreadsheets (ODS), as LibreOffice writes them.
//!
//! Source: OpenDocument 1.3, part 3, 9.

mod styles;

use std::io::Cursor;

use jiff::{SignedDuration, Span, SpanRelativeTo};
use quick_xml::events::BytesStart;

use super::formats::{Format, days_of, truth};
use super::sheet::{COLUMNS_MAX, Sheet};
use super::text::{Font, Text, plain};
use super::totals::a1_sums_column;
use super::{CHART_DATA, EMBEDDED_OBJECT, PICTURE, begin, number};
use crate::archive::{Archive, Node, attribute, visit_xml};
use crate::comments::Annotation;
use crate::tables::cell::Cell;
use crate::{PICTURES_MAX, ReadError, Sink, picture};
use styles::Styles;

const CONTENT: &str = "content.xml";
/// The styles that LibreOffice gives to the totals of pivot tables and to their names, in every language.
const PIVOT_RESULT: &str = "Pivot_20_Table_20_Result";
const PIVOT_TITLE: &str = "Pivot_20_Table_20_Title";
/// Rows that LibreOffice allows.
const ROWS_MAX: usize = 16 * 1024 * 1024;

/// Whether an OpenDocument file is a spreadsheet, by the first element of its body: not every program writes the media type.
pub fn is_spreadsheet(file: &[u8]) -> bool {
    let mut is_in_body = false;
    let mut is_spreadsheet = false;
    if let Ok(mut archive) = zip::ZipArchive::new(Cursor::new(file))
        && let Ok(content) = archive.by_name(CONTENT)
    {
        let _ = visit_xml(CONTENT, content, |node| {
            match node {
                Node::Start(name, _) if is_in_body => {
                    is_spreadsheet = name == "spreadsheet";
                    return Err(ReadError::Stopped);
                }
                Node::Start("body", _) => is_in_body = true,
                _ => {}
            }
            Ok(())
        });
    }
    is_spreadsheet
}

pub fn read(file: Vec<u8>, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    // Pictures and charts are read while the content is.
    let mut attached = Archive::open(file)?;
    let mut archive = attached.clone();
    let mut styles = Styles::default();
    archive.visit_intact("styles.xml", |node| styles.take(&node));
    let mut sheets = 0;
    let mut outside = Outside::default();
    archive.visit(CONTENT, |node| {
        match node {
            node if sheets == 0 && !matches!(node, Node::Start("table", _)) => styles.take(&node),
            node if outside.takes(&node) => {}
            Node::Start("table", _) => sheets += 1,
            _ => {}
        }
        Ok(())
    })?;
    begin(sheets, sink)?;
    let mut table = None::<Table>;
    let mut outside = Outside::default();
    let mut pictures_left = PICTURES_MAX;
    archive.visit(CONTENT, |node| {
        match (&node, &mut table) {
            (node, table) if outside.takes(node) => {
                table.iter_mut().for_each(|table| table.take_drawn(node, &styles))
            }
            (Node::Start("table", tag), None) => table = Some(Table::new(tag, &styles)),
            (Node::End("table"), _) => {
                if let Some(table) = table.take() {
                    table.finish(&mut attached, &mut pictures_left, sink)?;
                }
            }
            (node, Some(table)) => table.take(node, &styles, sink)?,
            (_, None) => {}
        }
        Ok(())
    })
}

/// Tells what lies above the cells or belongs to no sheet: shapes, the copies of linked data, tracked changes.
#[derive(Default)]
struct Outside {
    depth: usize,
}

impl Outside {
    fn takes(&mut self, node: &Node<'_>) -> bool {
        let was_outside = self.depth > 0;
        match node {
            Node::Start(name, tag) => {
                // All shapes have a place in the stack of shapes, or a size; the elements of tables and texts have neither.
                let may_be_shape = !matches!(*name, "table-cell" | "table-row" | "p" | "span");
                let is_shape = || {
                    may_be_shape
                        && ["z-index", "width", "x1"]
                            .iter()
                            .any(|own| attribute(tag, own).is_some())
                };
                let is_named = matches!(
                    *name,
                    "shapes" | "frame" | "custom-shape" | "g" | "dde-links" | "tracked-changes" | "forms"
                );
                self.depth += usize::from(was_outside || is_named || (*name != "annotation" && is_shape()));
            }
            Node::End(_) => self.depth = self.depth.saturating_sub(1),
            Node::Text(_) => {}
        }
        was_outside || self.depth > 0
    }
}

/// Collects the paragraphs of a cell or a shape.
#[derive(Default)]
struct Paragraphs {
    text: Text,
    /// The fonts of the paragraph and the spans in hand.
    fonts: Vec<Font>,
    is_phonetic: bool,
}

impl Paragraphs {
    fn take(&mut self, node: &Node<'_>, styles: &Styles, of_cell: Font) {
        let font = self.fonts.last().copied();
        match node {
            Node::Start("p" | "h", _) => {
                if !self.text.letters.is_empty() {
                    self.text.push("\n", None);
                }
                self.fonts.push(of_cell);
            }
            Node::Start("span", tag) => {
                let name = attribute(tag, "style-name").unwrap_or_default();
                self.fonts.push(styles.font(&name, font.unwrap_or_default()));
            }
            Node::End("p" | "h" | "span") => drop(self.fonts.pop()),
            Node::Start("ruby-text", _) => self.is_phonetic = true,
            Node::End("ruby-text") => self.is_phonetic = false,
            Node::Start("s" | "tab" | "line-break", _) => self.text.push(" ", font),
            Node::Text(text) if font.is_some() && !self.is_phonetic => self.text.push(text, font),
            _ => {}
        }
    }
}

/// What the start of a cell's element says.
#[derive(Default)]
struct Begun {
    repeated: usize,
    style: String,
    font: Font,
    /// The number, and the format that its type calls for.
    number: Option<(f64, Format)>,
    truth: Option<bool>,
    text: Option<String>,
    formula: String,
}

/// A sheet that is being read.
#[derive(Default)]
struct Table {
    sheet: Sheet,
    /// The default style of each column.
    columns: Vec<String>,
    /// How many rows the element in hand stands for, whether they are hidden, and their default style.
    rows: usize,
    is_hidden: bool,
    row_style: Option<String>,
    /// Whether the row has the name of a total: other rows have results, too, in the last column.
    has_pivot_title: bool,
    row: usize,
    column: usize,
    cells: Vec<(usize, Cell)>,
    begun: Begun,
    paragraphs: Paragraphs,
    comment: Option<Annotation>,
    drawn: Paragraphs,
    /// The paths of pictures and of embedded objects.
    pictures: Vec<String>,
    objects: Vec<String>,
}

fn is_hidden(tag: &BytesStart<'_>) -> bool {
    attribute(tag, "visibility").is_some_and(|visibility| visibility != "visible")
}

/// The number of days for a duration such as `PT37H30M00S`.
fn days_in(duration: &str) -> Option<f64> {
    let duration = duration
        .parse::<Span>()
        .ok()?
        .to_duration(SpanRelativeTo::days_are_24_hours());
    Some(duration.ok()?.div_duration_f64(SignedDuration::from_hours(24)))
}

impl Table {
    fn new(tag: &BytesStart<'_>, styles: &Styles) -> Self {
        let [name, style] = ["name", "style-name"].map(|name| attribute(tag, name).unwrap_or_default());
        Self {
            sheet: Sheet::new(&name, styles.hides_sheet(&style)),
            ..Self::default()
        }
    }

    fn take(&mut self, node: &Node<'_>, styles: &Styles, sink: &mut Sink<'_>) -> Result<(), ReadError> {
        match (node, &mut self.comment) {
            (Node::Start("annotation", _), _) => self.comment = Some(Annotation::default()),
            (Node::End("annotation"), comment) => {
                let place = self.sheet.place(self.column.min(COLUMNS_MAX));
                let comment = comment
                    .take()
                    .and_then(|comment| comment.finish(place.to_string()));
                self.sheet.comments.entry(place).or_default().extend(comment);
            }
            (node, Some(comment)) => comment.take(node),
            (Node::Start("table-column", tag), _) => {
                let first = self.columns.len();
                let end = COLUMNS_MAX.min(first + number(tag, "number-columns-repeated").unwrap_or(1));
                self.columns
                    .resize(end, attribute(tag, "default-cell-style-name").unwrap_or_default());
                if is_hidden(tag) {
                    self.sheet.hide_columns(first..end);
                }
            }
            (Node::Start("table-row", tag), _) => {
                self.rows = number(tag, "number-rows-repeated").unwrap_or(1);
                self.row_style = attribute(tag, "default-cell-style-name");
                self.is_hidden = is_hidden(tag);
                self.has_pivot_title = false;
                self.column = 0;
                self.sheet.begin_row(self.row);
            }
            (Node::End("table-row"), _) => self.end_rows(sink)?,
            (Node::Start("table-cell" | "covered-table-cell", tag), _) => self.begin_cell(tag, styles),
            (Node::End("table-cell" | "covered-table-cell"), _) => self.end_cell(styles),
            (node, _) => self.paragraphs.take(node, styles, self.begun.font),
        }
        Ok(())
    }

    fn take_drawn(&mut self, node: &Node<'_>, styles: &Styles) {
        match node {
            Node::Start("image", tag) => {
                let path = attribute(tag, "href").filter(|path| path.starts_with("Pictures/"));
                self.pictures.extend(path);
            }
            Node::Start("object" | "object-ole", tag) => self.objects.extend(attribute(tag, "href")),
            node => self.drawn.take(node, styles, Font::default()),
        }
    }

    fn begin_cell(&mut self, tag: &BytesStart<'_>, styles: &Styles) {
        let mut begun = Begun {
            repeated: 1,
            ..Begun::default()
        };
        let mut style = None;
        let mut is_text = false;
        let mut is_share = false;
        let mut attributes = tag.attributes();
        attributes.with_checks(false);
        for found in attributes.flatten() {
            let name = found.key.local_name();
            let value = &*found.value;
            let count = || value.parse::<u32>().map_or(1, |count| count as usize);
            match name.as_ref() {
                "number-columns-repeated" => begun.repeated = count(),
                "number-rows-spanned" if count() > 1 => {
                    self.sheet
                        .merged
                        .insert(self.sheet.place(self.column), self.row + count() - 1);
                }
                "style-name" => style = Some(value.to_owned()),
                "value-type" => {
                    is_text |= matches!(value, "string" | "error");
                    is_share |= value == "percentage";
                }
                "value" => begun.number = value.parse().ok().map(|number| (number, Format::default())),
                "date-value" => begun.number = days_of(value).map(|days| (days, Format::of_date(value))),
                "time-value" => begun.number = days_in(value).map(|days| (days, Format::coded("[h]:mm:ss"))),
                "boolean-value" => begun.truth = Some(value == "true"),
                "string-value" => begun.text = attribute(tag, "string-value"),
                "formula" => begun.formula = attribute(tag, "formula").unwrap_or_default(),
                _ => {}
            }
        }
        let typed = |(number, format)| (number, if is_share { Format::coded("0.00%") } else { format });
        begun.number = if !is_text { begun.number.map(typed) } else { None };
        let default = || self.row_style.as_ref().or(self.columns.get(self.column)).cloned();
        begun.style = style.or_else(default).unwrap_or_default();
        begun.font.is_struck = styles.font(&begun.style, Font::default()).is_struck;
        if is_text {
            begun.text.get_or_insert_default();
        }
        self.begun = begun;
        self.paragraphs = Paragraphs::default();
    }

    fn end_cell(&mut self, styles: &Styles) {
        let begun = std::mem::take(&mut self.begun);
        let text = std::mem::take(&mut self.paragraphs.text);
        let first = self.column;
        self.column += begun.repeated;
        let formula = begun.formula.find('=').map_or("", |at| &begun.formula[at..]);
        let is_empty = text.letters.trim().is_empty();
        for column in first..self.column.min(COLUMNS_MAX) {
            let mut cell = match (&begun.number, begun.truth, &begun.text) {
                (Some((number, of_type)), ..) => {
                    let shown = if !is_empty {
                        Some(text.letters.trim().to_owned())
                    } else {
                        None
                    };
                    let fits = |format: &&Format| !is_empty && format.is_of_time() == of_type.is_of_time();
                    let format = styles.format(&begun.style).filter(fits).unwrap_or(of_type);
                    begun.font.applied(format.cell(*number, shown))
                }
                (_, Some(is_true), _) => begun.font.applied(truth(is_true)),
                _ if !is_empty => text.cell(begun.font),
                (.., Some(text)) if !text.trim().is_empty() => Text::from(text.clone()).cell(begun.font),
                // Without a stored value, the formula is shown.
                (.., None) if !formula.is_empty() => {
                    plain(formula.replace("[.", "").replace(":.", ":").replace(']', ""))
                }
                _ => return,
            };
            cell.sums_column = a1_sums_column(formula, self.sheet.place(column))
                || (self.has_pivot_title && styles.inherits(&begun.style, PIVOT_RESULT));
            self.has_pivot_title |= styles.inherits(&begun.style, PIVOT_TITLE);
            self.cells.push((column, cell));
        }
    }

    fn end_rows(&mut self, sink: &mut Sink<'_>) -> Result<(), ReadError> {
        let mut cells = std::mem::take(&mut self.cells);
        let first = self.row;
        self.row += self.rows;
        if cells.is_empty() {
            return if self.rows == 1 {
                self.sheet.end_row(self.is_hidden, sink)
            } else {
                Ok(())
            };
        }
        if self.row > ROWS_MAX {
            return Err(ReadError::TooLarge(format!("{ROWS_MAX} rows in a sheet")));
        }
        for row in first..self.row {
            self.sheet.begin_row(row);
            let cells = if row + 1 == self.row {
                std::mem::take(&mut cells)
            } else {
                cells.clone()
            };
            cells
                .into_iter()
                .for_each(|(column, cell)| self.sheet.put(column, cell));
            self.sheet.end_row(self.is_hidden, sink)?;
        }
        Ok(())
    }

    fn finish(
        mut self,
        archive: &mut Archive,
        pictures_left: &mut usize,
        sink: &mut Sink<'_>,
    ) -> Result<(), ReadError> {
        let drawn = self.drawn.text.cell(Font::default()).shown;
        self.sheet.boxes.extend(drawn.lines().map(str::to_owned));
        self.objects.sort_unstable();
        self.objects.dedup();
        for path in &self.objects {
            embedded(
                archive,
                path.trim_start_matches("./").trim_end_matches('/'),
                &mut self.sheet,
            );
        }
        if self.pictures.len() > *pictures_left {
            self.pictures.truncate(*pictures_left);
            self.sheet.unread.insert(PICTURE);
        }
        *pictures_left -= self.pictures.len();
        let pictures = self.pictures.iter().filter_map(|path| archive.picture(path));
        self.sheet
            .finish(pictures.filter(|picture| picture::is_readable(picture)), sink)
    }
}

/// Reads the titles of a chart; its data is that of a sheet, unless it has a table of its own. Other objects are not read.
fn embedded(archive: &mut Archive, folder: &str, sheet: &mut Sheet) {
    let mut is_chart = false;
    let mut is_title = false;
    let mut titles = Paragraphs::default();
    let styles = Styles::default();
    archive.visit_intact(&format!("{folder}/{CONTENT}"), |node| match node {
        Node::Start("chart", _) => is_chart = true,
        Node::Start("title" | "subtitle", _) => is_title = is_chart,
        Node::End("title" | "subtitle") => is_title = false,
        Node::Start("series", tag) => {
            let is_own = attribute(tag, "values-cell-range-address")
                .is_none_or(|cells| cells.starts_with("local-table"));
            sheet.unread.extend(is_own.then_some(CHART_DATA));
        }
        node if is_title => titles.take(&node, &styles, Font::default()),
        _ => {}
    });
    sheet.boxes.extend(titles.text.letters.lines().map(str::to_owned));
    sheet.unread.extend((!is_chart).then_some(EMBEDDED_OBJECT));
}
