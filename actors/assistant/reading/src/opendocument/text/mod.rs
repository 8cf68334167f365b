//! The XML of a text or a presentation → its blocks. Pure.

mod ends;

use std::collections::HashMap;

use quick_xml::events::BytesStart;

use super::anchored::Anchored;
use super::lists::Lists;
use super::styles::Styles;
use crate::archive::{Node, attribute};
use crate::blocks::Block;
use crate::comments::{Annotation, Comment};
use crate::equation::Equation;
use crate::flow::{Cell, Flow};
use crate::office::backgrounds::ShownTexts;
use crate::seen::Font;

/// Equal cells or rows that one element stands for: more are the unused end of an embedded sheet.
const REPEATED_MAX: usize = 1_000;

/// What an element passes on to the elements within.
#[derive(Clone, Copy, Default)]
struct Inherited {
    font: Font,
    /// Within a hidden section, row or shape, which no style can show.
    is_removed: bool,
    /// Within a paragraph. Other text only lays out the file.
    is_text: bool,
    is_on_slide: bool,
    /// On a master page, which has the headers and footers.
    is_master: bool,
    is_in_cell: bool,
    is_citation: bool,
    is_deletion: bool,
    heading: usize,
}

/// What happens at the end of an element.
enum End {
    Nothing,
    Paragraph,
    List,
    Shape {
        is_in_line: bool,
    },
    Note,
    Header,
    Footer,
    /// A master page, or a footer or date for slides, with its name.
    Shared(String),
    /// With its name, and the names of the shared texts that it shows.
    Slide(String, Vec<String>),
    Table,
    /// With the number of equal rows.
    Row(usize),
    Cell {
        rows: usize,
        columns: usize,
        equal: usize,
    },
}

#[derive(Default)]
pub struct Text {
    /// The slides so far.
    slides: usize,
    /// The comments on the current slide.
    pub comments: Vec<Comment>,
    pub flow: Flow,
    styles: Styles,
    lists: Lists,
    open: Vec<(Inherited, End)>,
    /// Open elements whose content is left out.
    skipped: usize,
    tables: Vec<Vec<Vec<Cell>>>,
    equation: Equation,
    /// The comment that is being read, with its name.
    comment: Option<(String, Annotation)>,
    anchored: Anchored,
    /// The mark of the current note.
    citation: String,
    /// The runs of tracked deletions by their ids, and the id of the current change.
    deleted: HashMap<String, Vec<(String, Font)>>,
    change: String,
    /// Within a deletion that stands in the text.
    is_deleting: bool,
    /// What the file refers to: an element with its path.
    pub referred: Option<(String, String)>,
    shared: HashMap<String, Vec<Block>>,
    shown: ShownTexts,
}

impl Text {
    pub fn depth(&self) -> usize {
        self.open.len()
    }

    fn inherited(&self) -> Inherited {
        self.open
            .last()
            .map(|(inherited, _)| *inherited)
            .unwrap_or_default()
    }

    pub fn take(&mut self, node: Node<'_>) {
        if let Some((name, mut comment)) = self.comment.take() {
            if matches!(node, Node::End("annotation")) {
                return self.end_comment(name, comment);
            }
            comment.take(&node);
            self.comment = Some((name, comment));
            return;
        }
        match node {
            Node::Start(..) if self.skipped > 0 => self.skipped += 1,
            Node::End(_) if self.skipped > 0 => self.skipped -= 1,
            Node::Text(_) if self.skipped > 0 => {}
            Node::Start(name, _) if name == "math" || self.equation.is_open() => self.equation.start(name),
            Node::Text(text) if self.equation.is_open() => self.equation.text(text),
            Node::End(_) if self.equation.is_open() => {
                if let Some(equation) = self.equation.end() {
                    self.flow.push(&equation, self.inherited().font);
                }
            }
            Node::Start(name, tag) if self.is_skipped(name, tag) => self.skipped = 1,
            Node::Start("annotation", tag) => {
                self.comment = Some((attribute(tag, "name").unwrap_or_default(), Annotation::default()))
            }
            Node::Start(name, tag) => {
                let mut inherited = self.inherit(name, tag);
                let end = self.start(name, tag, &mut inherited);
                self.open.push((inherited, end));
            }
            Node::End(name) => {
                if name == "style" {
                    self.styles.end();
                }
                if let Some((inherited, end)) = self.open.pop() {
                    self.end(end, inherited);
                }
            }
            Node::Text(text) => self.push(text),
        }
    }

    fn is_skipped(&self, name: &str, tag: &BytesStart<'_>) -> bool {
        let Inherited {
            is_master,
            is_deletion,
            is_on_slide,
            ..
        } = self.inherited();
        match name {
            // "ruby-text" is a phonetic guide, and "number" a label that is computed.
            "forms" | "label-separator" | "change-info" | "ruby-text" | "number" | "covered-table-cell"
            | "handout-master" => true,
            // Placeholders only say what to fill in, and no page has the number that was saved.
            "notes" | "page-number" | "page-count" => is_master || (name != "notes" && is_on_slide),
            "date" | "time" => {
                is_master
                    && attribute(tag, "date-value")
                        .or_else(|| attribute(tag, "time-value"))
                        .is_none()
            }
            "frame" => is_deletion || is_master && attribute(tag, "class").is_some(),
            "note" | "annotation" => is_deletion,
            _ => {
                (name.starts_with("header") || name.starts_with("footer"))
                    && attribute(tag, "display").is_some_and(|shown| shown == "false")
            }
        }
    }

    /// What holds within an element.
    fn inherit(&self, name: &str, tag: &BytesStart<'_>) -> Inherited {
        let mut inherited = self.inherited();
        let is = |name: &str, wanted: &str| attribute(tag, name).is_some_and(|value| value == wanted);
        let family = match name {
            "p" | "h" => "paragraph",
            "span" | "a" => "text",
            "table" => "table",
            _ => "",
        };
        if !family.is_empty() {
            let style = attribute(tag, "style-name").unwrap_or_default();
            inherited.font = self.styles.font(family, &style, inherited.font);
        }
        inherited.is_removed |= match name {
            "section" | "hidden-text" => is("display", "none") || is("is-hidden", "true"),
            "table-row" => is("visibility", "collapse") || is("visibility", "filter"),
            "table" | "note" | "frame" => inherited.font.look.is_hidden,
            _ => false,
        };
        inherited.font.look.is_hidden |= inherited.is_removed;
        inherited
    }

    fn start(&mut self, name: &str, tag: &BytesStart<'_>, inherited: &mut Inherited) -> End {
        let value = |name: &str| attribute(tag, name).unwrap_or_default();
        let count = |name: &str| value(name).parse().unwrap_or(1_usize).min(REPEATED_MAX);
        match name {
            "s" => self.push(" "),
            "tab" => self.push(crate::seen::GAP),
            "p" | "h" | "line-break" if inherited.is_deletion => {
                inherited.is_text = true;
                if let Some(runs) = self.deleted.get_mut(&self.change).filter(|runs| !runs.is_empty()) {
                    runs.push((" ".to_owned(), Font::default()));
                }
            }
            _ if inherited.is_deletion => {}
            "line-break" if !inherited.font.look.is_hidden => self.flow.push_written("\n"),
            "p" => return self.begin_paragraph(tag, 0, inherited),
            "h" => return self.begin_paragraph(tag, count("outline-level"), inherited),
            "hidden-paragraph" if value("is-hidden") == "true" => self.hide_paragraph(),
            "style" | "text-properties" | "table-properties" | "drawing-page-properties" => {
                self.styles.take(name, tag)
            }
            "changed-region" => self.change = value("id"),
            "deletion" => {
                inherited.is_deletion = true;
                self.deleted.insert(self.change.clone(), Vec::new());
            }
            "change" => {
                for (run, mut font) in self.deleted.remove(&value("change-id")).unwrap_or_default() {
                    font.look.is_struck = true;
                    font.look.is_hidden |= inherited.font.look.is_hidden;
                    self.flow.push(&run, font);
                }
            }
            "change-start" | "change-end" if self.deleted.contains_key(&value("change-id")) => {
                self.is_deleting = name == "change-start"
            }
            "annotation-end" => self.anchored.end(&value("name")),
            "note-citation" => (inherited.is_citation, self.citation) = (true, String::new()),
            "note-body" => return self.begin_story(End::Note, inherited),
            "header" | "header-left" | "header-first" if !inherited.is_text => {
                return self.begin_story(End::Header, inherited);
            }
            "footer" | "footer-left" | "footer-first" if !inherited.is_text => {
                return self.begin_story(End::Footer, inherited);
            }
            "master-page" => {
                inherited.is_master = true;
                return self.begin_story(End::Shared(format!("master-page {}", value("name"))), inherited);
            }
            "header-decl" | "footer-decl" | "date-time-decl" => {
                let end = self.begin_story(
                    End::Shared(format!("{} {}", name.trim_end_matches("-decl"), value("name"))),
                    inherited,
                );
                inherited.is_text = value("source") != "current-date";
                return end;
            }
            "page" => return self.begin_slide(tag, inherited),
            "image" | "object" | "object-ole" | "plugin" | "applet" | "floating-frame" => {
                let is_shown = !inherited.is_removed && (name != "image" || !inherited.is_master);
                self.referred = is_shown.then(|| (name.to_owned(), value("href")));
            }
            "table" => {
                self.tables.push(Vec::new());
                return End::Table;
            }
            "table-row" if !inherited.is_removed => {
                self.tables
                    .last_mut()
                    .into_iter()
                    .for_each(|rows| rows.push(Vec::new()));
                return End::Row(count("number-rows-repeated"));
            }
            "table-cell" if !inherited.is_removed => {
                inherited.is_in_cell = true;
                let [rows, columns, equal] = [
                    "number-rows-spanned",
                    "number-columns-spanned",
                    "number-columns-repeated",
                ]
                .map(count);
                return self.begin_story(End::Cell { rows, columns, equal }, inherited);
            }
            _ if tag.name().as_ref().starts_with("draw:") => return self.begin_shape(name, tag, inherited),
            _ => {
                self.lists.start(name, tag);
                if matches!(name, "list" | "numbered-paragraph") {
                    return End::List;
                }
            }
        }
        End::Nothing
    }

    /// Begins a paragraph, or with a level above 0 a heading.
    fn begin_paragraph(&mut self, tag: &BytesStart<'_>, level: usize, inherited: &mut Inherited) -> End {
        inherited.is_text = true;
        inherited.heading = inherited.heading.max(level);
        let style = attribute(tag, "style-name").unwrap_or_default();
        let list_style = self.styles.property("paragraph", &style, "list-style-name");
        if !inherited.is_removed
            && let Some((label, depth)) = self.lists.label(tag, level, list_style)
            && !inherited.font.look.is_hidden
        {
            self.flow.label(&label, depth);
        }
        End::Paragraph
    }

    /// Begins a slide, with the shared texts that it shows.
    fn begin_slide(&self, tag: &BytesStart<'_>, inherited: &mut Inherited) -> End {
        let value = |name: &str| attribute(tag, name).unwrap_or_default();
        inherited.is_on_slide = true;
        let style = value("style-name");
        let shared = [
            ("master-page", "master-page-name", "background-objects-visible"),
            ("header", "use-header-name", "display-header"),
            ("date-time", "use-date-time-name", "display-date-time"),
            ("footer", "use-footer-name", "display-footer"),
        ];
        let shown = shared
            .iter()
            .filter(|(.., switch)| self.styles.property("drawing-page", &style, switch) != Some("false"));
        End::Slide(
            value("name"),
            shown
                .map(|(kind, name, _)| format!("{kind} {}", value(name)))
                .collect(),
        )
    }

    fn begin_shape(&mut self, name: &str, tag: &BytesStart<'_>, inherited: &mut Inherited) -> End {
        let value = |name: &str| attribute(tag, name).unwrap_or_default();
        let is_in_line = value("anchor-type") == "as-char" || name == "a";
        let end = self.begin_story(End::Shape { is_in_line }, inherited);
        let outer = self.inherited();
        if value("class") == "title" || (outer.heading > 0 && !outer.is_text) {
            inherited.heading = 2;
        }
        end
    }

    /// Begins text that stands apart from the current paragraph and its list.
    fn begin_story(&mut self, end: End, inherited: &mut Inherited) -> End {
        self.flow.open();
        self.lists.suspend();
        (inherited.is_text, inherited.heading, inherited.font) = Default::default();
        inherited.font.look.is_hidden = inherited.is_removed;
        end
    }

    /// A field hides the paragraph in which it stands.
    fn hide_paragraph(&mut self) {
        for (inherited, _) in self
            .open
            .iter_mut()
            .rev()
            .take_while(|(inherited, _)| inherited.is_text)
        {
            inherited.is_removed = true;
            inherited.font.look.is_hidden = true;
        }
        let before = self.flow.take_paragraph();
        self.flow.push(&before, self.inherited().font);
    }

    fn push(&mut self, text: &str) {
        let mut inherited = self.inherited();
        if inherited.is_citation {
            self.citation.push_str(text);
        } else if inherited.is_text && inherited.is_deletion {
            self.deleted
                .entry(self.change.clone())
                .or_default()
                .push((text.to_owned(), inherited.font));
        } else if inherited.is_text {
            inherited.font.look.is_struck |= self.is_deleting;
            self.anchored
                .push_words(if inherited.font.look.is_hidden { "" } else { text });
            self.flow.push(text, inherited.font);
        }
    }
}
