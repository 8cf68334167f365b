//! Web pages as a browser shows them, without what belongs to the site. Pure.

mod css;
mod layout;

use html5ever::tendril::TendrilSink;
use markup5ever_rcdom::{Handle, NodeData, RcDom};

use crate::blocks::Block;
use crate::equation::Equation;
use crate::flow::{self, BULLET, Cell, Flow};
use crate::seen::Font;
use crate::{ReadError, Sink, numbering};
use css::{Names, Sheet, Style};
use layout::{Display, GAP_PIXELS_MIN, Inherited, display, inherit};

/// Nested elements in a web page. The parser's time grows with the square of their number; browsers stop at 512.
const NESTED_ELEMENTS_MAX: usize = 5_000;
/// So many nodes with 64 MiB of text take up to 900 MB, which the reading process has.
const NODES_MAX: usize = 3_000_000;
/// A shorter image in the address of an element is an icon, in bytes.
const IMAGE_BYTES_MIN: usize = 4096;
/// A table with longer cells only arranges the page, in characters.
const CELL_CHARS_MAX: usize = 600;
/// Classes of one element.
const CLASSES_MAX: usize = 64;

/// The nesting depth of elements that only an end tag closes.
fn nested_elements(page: &str) -> usize {
    let mut open = 0_usize;
    let mut deepest = 0;
    for tag in page.split('<').skip(1) {
        let (is_end, tag) = tag.strip_prefix('/').map_or((false, tag), |tag| (true, tag));
        let name = tag.split(|letter: char| !letter.is_ascii_alphanumeric()).next();
        match name.unwrap_or_default().to_ascii_lowercase().as_str() {
            "article" | "blockquote" | "center" | "div" | "ol" | "section" | "span" | "table" | "ul" => {}
            _ => continue,
        }
        open = if is_end { open.saturating_sub(1) } else { open + 1 };
        deepest = deepest.max(open);
    }
    deepest
}

/// The number of elements, attributes and texts.
fn nodes(page: &str) -> usize {
    let mut count = 0;
    for piece in page.split('<').skip(1) {
        let (tag, text) = piece.split_once('>').unwrap_or_default();
        if tag.starts_with(|first: char| first != '/') {
            count += 1 + tag.matches('=').count();
        }
        count += usize::from(!text.is_empty());
    }
    count
}

pub fn read(page: &str, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    if nested_elements(page) > NESTED_ELEMENTS_MAX {
        return Err(ReadError::TooLarge(format!(
            "{NESTED_ELEMENTS_MAX} nested elements"
        )));
    }
    if nodes(page) > NODES_MAX {
        let limit = format!("{NODES_MAX} HTML nodes (elements, attributes and texts)");
        return Err(ReadError::TooLarge(limit));
    }
    let dom = html5ever::parse_document(RcDom::default(), Default::default()).one(page);
    let mut reader = Reader::default();
    walk(&dom.document, |node| {
        if let Some(style) = node.filter(|node| tag_of(node) == "style")
            && css::is_for_screen(&attribute(style, "media").unwrap_or_default())
        {
            reader.sheet.add(&own_text(style));
        }
        node.is_some_and(|node| tag_of(node) != "style")
    });
    walk(&dom.document, |node| match node {
        Some(node) => reader.enter(node),
        None => {
            reader.leave();
            true
        }
    });
    drop(dom);
    let body = reader.flow.take_blocks();
    reader.flow.send(body, sink)
}

/// Visits the nodes below a root, without recursion. Where a visit gives `true`, the node's children follow, and then `None`.
fn walk(root: &Handle, mut visit: impl FnMut(Option<&Handle>) -> bool) {
    let mut left: Vec<Option<Handle>> = root.children.borrow().iter().rev().cloned().map(Some).collect();
    while let Some(step) = left.pop() {
        if let (true, Some(node)) = (visit(step.as_ref()), step) {
            left.push(None);
            left.extend(node.children.borrow().iter().rev().cloned().map(Some));
        }
    }
}

/// An element that has begun.
struct Open {
    node: Handle,
    inherited: Inherited,
    display: Display,
    /// Whether each child is a box.
    is_flexible: bool,
    has_gap_behind: bool,
}

#[derive(Default)]
struct Reader {
    sheet: Sheet,
    flow: Flow,
    open: Vec<Open>,
    path: Vec<Names>,
    /// For each open list: the number of its next item, and the step to the one behind it.
    lists: Vec<(i64, i64)>,
    tables: Vec<Vec<Vec<Cell>>>,
    equation: Equation,
}

impl Reader {
    fn inherited(&self) -> Inherited {
        self.open.last().map(|open| open.inherited).unwrap_or_default()
    }

    /// Takes a node. Whether its children are read.
    fn enter(&mut self, node: &Handle) -> bool {
        let tag = tag_of(node);
        let outer = self.inherited();
        if let NodeData::Text { contents } = &node.data {
            self.text(&contents.borrow(), outer);
        }
        // "rp" and "rt" are phonetic guides; "defs" and "desc" are parts of drawings.
        if matches!(
            tag,
            "" | "head"
                | "title"
                | "script"
                | "style"
                | "noscript"
                | "template"
                | "nav"
                | "rp"
                | "rt"
                | "defs"
                | "desc"
                | "metadata"
                | "datalist"
                | "noembed"
                | "noframes"
        ) {
            return false;
        }
        if self.equation.is_open() {
            self.equation.start(tag);
            return true;
        }
        let id = attribute(node, "id");
        let classes = attribute(node, "class").unwrap_or_default();
        let classes = classes
            .split_whitespace()
            .take(CLASSES_MAX)
            .map(|class| format!(".{class}"));
        self.path.push(
            classes
                .chain(id.map(|id| format!("#{id}")))
                .chain([tag.to_owned()])
                .collect(),
        );
        let style = self
            .sheet
            .style(&self.path, &attribute(node, "style").unwrap_or_default());
        let inherited = inherit(outer, node, &style);
        let mut open = Open {
            node: node.clone(),
            inherited,
            display: Display::Inline,
            is_flexible: style
                .get("display")
                .is_some_and(|display| display.ends_with("flex") || display.ends_with("grid")),
            has_gap_behind: false,
        };
        if !inherited.is_removed {
            open.display = display(tag, &style);
            let has_gap = |properties: [&str; 2]| {
                let mut lengths = properties
                    .into_iter()
                    .filter_map(|property| css::pixels(style.get(property)?));
                lengths.any(|length| length >= GAP_PIXELS_MIN)
            };
            let is_box =
                open.display == Display::Box || self.open.last().is_some_and(|outer| outer.is_flexible);
            // A number that links into the page is the mark of a note.
            let is_mark = attribute(node, "href").is_some_and(|to| to.starts_with('#'))
                && own_text(node).parse::<u16>().is_ok();
            open.has_gap_behind = is_box || is_mark || has_gap(["margin-right", "padding-right"]);
            if open.display == Display::Block {
                self.end_block(outer);
            } else if is_box || has_gap(["margin-left", "padding-left"]) {
                self.flow.gap();
            }
            self.begin(node, inherited, &style);
        }
        self.open.push(open);
        // What these hold is for other browsers, or is shown on a click.
        let is_replaced = matches!(tag, "iframe" | "object" | "video" | "audio" | "select");
        if is_replaced {
            self.leave();
        }
        !is_replaced
    }

    fn text(&mut self, text: &str, inherited: Inherited) {
        let font = inherited.font;
        if self.equation.is_open() {
            self.equation.text(text);
        } else if inherited.is_code && font == Font::default() {
            self.flow.push_written(text);
        } else {
            for line in text.split_inclusive('\n') {
                self.flow.push(line, font);
                if inherited.keeps_lines && line.ends_with('\n') && !font.look.is_hidden {
                    self.flow.push_written("\n");
                }
            }
        }
    }

    fn begin(&mut self, node: &Handle, inherited: Inherited, style: &Style) {
        let number = |name: &str| {
            attribute(node, name)
                .and_then(|number| number.trim().parse::<i32>().ok())
                .map(i64::from)
        };
        match tag_of(node) {
            "br" => self.flow.push_written("\n"),
            "math" => self.equation.start("math"),
            "iframe" | "frame" => self.flow.unread.extend(["an embedded web page"]),
            "object" | "embed" | "video" | "audio" => self.flow.unread.extend([flow::OBJECT]),
            "img" if attribute(node, "src").is_some_and(|image| image.len() >= IMAGE_BYTES_MIN) => {
                self.flow.unread.extend(["an embedded image"]);
            }
            "ol" | "ul" | "menu" => {
                let children = node.children.borrow();
                let items = children.iter().filter(|child| tag_of(child) == "li").count() as i64;
                let (first, step) = attribute(node, "reversed").map_or((1, 1), |_| (items, -1));
                self.lists.push((number("start").unwrap_or(first), step));
            }
            "li" if style.get("display").is_none_or(|display| display == "list-item") => {
                let mut alone = (1, 1);
                let depth = self.lists.len().saturating_sub(1);
                let (next, step) = self.lists.last_mut().unwrap_or(&mut alone);
                let own = number("value").unwrap_or(*next);
                *next = own + *step;
                match inherited.marker {
                    _ if inherited.font.look.is_hidden => {}
                    "" => {}
                    BULLET => self.flow.label(BULLET, depth),
                    marker => self
                        .flow
                        .label(&format!("{}.", numbering::written(own, marker)), depth),
                }
            }
            "table" => self.tables.push(Vec::new()),
            "tr" => self
                .tables
                .last_mut()
                .into_iter()
                .for_each(|rows| rows.push(Vec::new())),
            "td" | "th" => self.flow.open(),
            "input" => {
                let kind = attribute(node, "type").unwrap_or_default().to_lowercase();
                if !matches!(
                    kind.as_str(),
                    "hidden" | "password" | "checkbox" | "radio" | "range" | "color"
                ) {
                    self.flow
                        .push(&attribute(node, "value").unwrap_or_default(), inherited.font);
                }
            }
            "select" => {
                let mut chosen: Option<Handle> = None;
                walk(node, |child| {
                    let option = child.filter(|child| tag_of(child) == "option");
                    if option
                        .is_some_and(|option| chosen.is_none() || attribute(option, "selected").is_some())
                    {
                        chosen = option.cloned();
                    }
                    true
                });
                self.flow
                    .push(&chosen.as_ref().map(own_text).unwrap_or_default(), inherited.font);
            }
            _ => {}
        }
    }

    fn end_block(&mut self, inherited: Inherited) {
        if inherited.is_code && self.tables.is_empty() {
            let code = self.flow.take_paragraph();
            self.flow.add(
                (!code.trim().is_empty()).then(|| Block::Markdown(format!("```\n{}\n```", code.trim_end()))),
            );
        }
        self.flow.end_paragraph(inherited.heading);
    }

    fn leave(&mut self) {
        if self.equation.is_open() {
            let Some(equation) = self.equation.end() else {
                return;
            };
            self.flow.push(&equation, self.inherited().font);
        }
        self.path.pop();
        let Some(Open {
            node,
            inherited,
            display,
            has_gap_behind,
            ..
        }) = self.open.pop().filter(|open| !open.inherited.is_removed)
        else {
            return;
        };
        if display == Display::Block {
            self.end_block(inherited);
        } else if has_gap_behind {
            self.flow.gap();
        }
        match tag_of(&node) {
            "a" => self.end_link(&node, inherited.font),
            "ol" | "ul" | "menu" => drop(self.lists.pop()),
            "li" => self.flow.end_item(),
            "td" | "th" => {
                let span = |name: &str| {
                    attribute(&node, name)
                        .and_then(|span| span.trim().parse().ok())
                        .unwrap_or(1)
                };
                let mut cell = Cell {
                    blocks: self.flow.close(),
                    rows: span("rowspan"),
                    columns: span("colspan"),
                };
                cell.blocks.shrink_to_fit();
                match self.tables.last_mut().and_then(|rows| rows.last_mut()) {
                    Some(row) => row.push(cell),
                    None => self.flow.add(cell.blocks),
                }
            }
            // The cells of the next rows take the place of these nodes in memory.
            "tr" => node.children.borrow_mut().clear(),
            "table" => self.end_table(),
            _ => {}
        }
    }

    /// Of the addresses of links only those of people are kept, where the words lack them.
    fn end_link(&mut self, link: &Handle, font: Font) {
        let address = attribute(link, "href").unwrap_or_default();
        let person = address
            .strip_prefix("mailto:")
            .or_else(|| address.strip_prefix("tel:"));
        if let Some(person) = person.and_then(|person| person.split('?').next()) {
            let person = person.replace("%40", "@").replace("%20", " ");
            let mut words = String::new();
            walk(link, |node| {
                if let Some(NodeData::Text { contents }) = node.map(|node| &node.data) {
                    words.push_str(&contents.borrow());
                }
                true
            });
            if !words.contains(&person) {
                self.flow.push(&format!(" ({person})"), font);
            }
        }
    }

    fn end_table(&mut self) {
        let rows = self.tables.pop().unwrap_or_default();
        let is_value = |cell: &Cell| {
            !cell
                .blocks
                .iter()
                .any(|block| matches!(block, Block::Markdown(_)))
                && flow::line(&cell.blocks).chars().count() <= CELL_CHARS_MAX
        };
        // A single cell is a frame.
        if rows.iter().flatten().nth(1).is_some() && rows.iter().flatten().all(is_value) {
            let table = self.flow.table(rows);
            self.flow.add([table]);
        } else {
            self.flow
                .add(rows.into_iter().flatten().flat_map(|cell| cell.blocks));
        }
    }
}

/// The name of an element; empty for other nodes.
fn tag_of(node: &Handle) -> &str {
    match &node.data {
        NodeData::Element { name, .. } => &name.local,
        _ => "",
    }
}

/// The text of an element, without that of the elements within.
fn own_text(node: &Handle) -> String {
    let mut text = String::new();
    for child in node.children.borrow().iter() {
        if let NodeData::Text { contents } = &child.data {
            text.push_str(&contents.borrow());
        }
    }
    text
}

fn attribute(node: &Handle, wanted: &str) -> Option<String> {
    let NodeData::Element { attrs, .. } = &node.data else {
        return None;
    };
    let attributes = attrs.borrow();
    let found = attributes
        .iter()
        .find(|attribute| &*attribute.name.local == wanted);
    found.map(|attribute| attribute.value.to_string())
}

#[cfg(test)]
mod tests;
