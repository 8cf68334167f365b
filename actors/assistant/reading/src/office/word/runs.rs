//! What stands within a paragraph of Word: runs, fields, links, equations, and what is anchored there.

use super::Reader;
use super::styles::Properties;
use crate::blocks::{self, Block, link};
use crate::office::element::Element;
use crate::office::symbols;
use crate::seen::{self, Font, Look};

/// A run so far from the baseline is raised or lowered. Programs that convert PDFs shift runs by less.
const SHIFT_POINTS_MIN: f32 = 1.5;
/// Fields within each other; more are fields without an end.
const FIELDS_MAX: usize = 32;

/// A paragraph that is being read.
pub struct Line {
    pub text: String,
    /// Text boxes, charts and comments, which follow the paragraph.
    pub behind: Vec<Block>,
    /// In points.
    baseline: f32,
}

impl Line {
    pub fn new(text: String, baseline: f32) -> Self {
        Self {
            text,
            behind: Vec::new(),
            baseline,
        }
    }
}

/// A field has an instruction, which is not shown, and then a result.
#[derive(Default)]
pub struct Field {
    instruction: String,
    has_result: bool,
    /// Where the result begins in the paragraph in hand.
    start: Option<usize>,
}

pub fn font(run: &Properties, baseline: f32) -> Font {
    let points = run.position.map_or(0.0, |position| position - baseline);
    let by_position = i8::from(points >= SHIFT_POINTS_MIN) - i8::from(points <= -SHIFT_POINTS_MIN);
    let shift = run.script.filter(|script| *script != 0).unwrap_or(by_position);
    let look = Look {
        is_raised: shift > 0,
        is_struck: run.is_struck == Some(true) || run.is_struck_twice == Some(true),
        is_hidden: run.is_hidden == Some(true),
    };
    Font {
        look,
        is_lowered: shift < 0,
    }
}

/// The address of a field such as `HYPERLINK "https://example.org"`.
fn address(instruction: &str) -> Option<&str> {
    let rest = instruction.trim_start().strip_prefix("HYPERLINK")?.trim_start();
    match rest.strip_prefix('"') {
        Some(quoted) => quoted.split('"').next(),
        None => rest.split(' ').next(),
    }
}

/// What a check box or a drop-down list of a form shows.
fn chosen(form: &Element) -> Option<&str> {
    if let Some(check_box) = form.child("checkBox") {
        let is_checked = check_box.switch("checked").or(check_box.switch("default"));
        return Some(if is_checked == Some(true) { "☒" } else { "☐" });
    }
    let list = form.child("ddList")?;
    let at = list.count("result").or(list.count("default")).unwrap_or_default();
    list.all("listEntry").nth(at)?.attribute("val")
}

impl Reader {
    /// The position of the run that is shifted least: a paragraph that is raised as a whole has no raised runs.
    pub(super) fn baseline(&self, paragraph: &Element, properties: &Properties) -> f32 {
        let runs = paragraph
            .within("r")
            .into_iter()
            .filter(|run| run.child("t").is_some());
        let mut least = None::<f32>;
        for position in runs.map(|run| self.styles.of_run(run, properties).position) {
            let Some(position) = position else { return 0.0 };
            least = least
                .filter(|least| least.abs() < position.abs())
                .or(Some(position));
        }
        least.unwrap_or_default()
    }

    /// Whether an element has text that is neither hidden nor deleted.
    pub(super) fn shows_text(&self, element: &Element, properties: &Properties) -> bool {
        match element.name.as_str() {
            "del" | "moveFrom" => false,
            "r" => {
                element.child("t").is_some()
                    && self.styles.of_run(element, properties).is_hidden != Some(true)
            }
            _ => element
                .children
                .iter()
                .any(|child| self.shows_text(child, properties)),
        }
    }

    /// Ends a paragraph. A field that never comes to its result must not take the rest of the text.
    pub(super) fn end_line(&mut self) {
        for field in &mut self.fields {
            field.has_result = true;
            field.start = None;
        }
        self.comments.push_words(" ");
    }

    /// The children of a paragraph, of a run, or of what stands between them.
    pub(super) fn inline(&mut self, parent: &Element, properties: &Properties, line: &mut Line) {
        if parent.name == "oMathPara" {
            return self.push(&parent.equation(), properties, line);
        }
        for element in &parent.children {
            let name = element.name.as_str();
            let start = line.text.len();
            match name {
                "pPr" | "rPr" | "sdtPr" | "sdtEndPr" => {}
                "r" => self.inline(element, &self.styles.of_run(element, properties), line),
                "t" | "delText" => {
                    let font = properties.symbol_font.as_deref().unwrap_or_default();
                    self.push(&symbols::shown(&element.text, font), properties, line);
                }
                "tab" | "ptab" => self.push("\t", properties, line),
                "br" | "cr" => self.push("\n", properties, line),
                "noBreakHyphen" => self.push("-", properties, line),
                "sym" => {
                    let code = element
                        .attribute("char")
                        .and_then(|code| u32::from_str_radix(code, 16).ok());
                    let symbol = code.and_then(char::from_u32).unwrap_or(' ').to_string();
                    self.push(
                        &symbols::shown(&symbol, element.attribute("font").unwrap_or_default()),
                        properties,
                        line,
                    );
                }
                "oMath" | "oMathPara" => {
                    let equation = element.equation();
                    let is_joined =
                        line.text.ends_with(char::is_numeric) && equation.starts_with(char::is_numeric);
                    self.push(
                        &format!("{}{equation}", if is_joined { " " } else { "" }),
                        properties,
                        line,
                    );
                }
                "ruby" => {
                    element
                        .all("rubyBase")
                        .for_each(|base| self.inline(base, properties, line));
                    element
                        .all("rt")
                        .for_each(|guide| self.push(&format!("({})", guide.words()), properties, line));
                }
                "del" | "moveFrom" => {
                    let outer = std::mem::replace(&mut self.is_deleted, true);
                    self.inline(element, properties, line);
                    self.is_deleted = outer;
                }
                "hyperlink" | "fldSimple" => {
                    self.inline(element, properties, line);
                    let address = element
                        .target(&["id"], &self.relations)
                        .or(element.attribute("instr").and_then(address));
                    link(&mut line.text, start, address.unwrap_or_default());
                }
                "fldChar" => self.field(element, properties, line),
                "instrText" => {
                    if let Some(field) = self.fields.last_mut() {
                        field.instruction.push_str(&element.text);
                    }
                }
                "commentRangeStart" | "commentRangeEnd" => self.comments.mark(element),
                "commentReference" => line
                    .behind
                    .extend(self.comments.take(element).map(Block::Comment)),
                "footnoteReference" | "endnoteReference" | "drawing" | "pict" | "object"
                    if properties.is_hidden == Some(true) =>
                {
                    self.package.leave_out(seen::HIDDEN_TEXT);
                }
                "footnoteReference" | "endnoteReference" if !self.is_in_note => self.note(element, line),
                "textpath" => line.behind.extend(
                    element
                        .attribute("string")
                        .map(|text| Block::Paragraph(text.to_owned())),
                ),
                "txbxContent" | "tbl" | "p" => {
                    let outer = std::mem::take(&mut self.fields);
                    self.block(element, &mut line.behind);
                    self.fields = outer;
                }
                "drawing" | "pict" | "object" => self.drawing(element, properties, line),
                _ if !self.is_deleted && self.package.take(element, &self.relations, &mut line.behind) => {}
                _ => self.inline(element, properties, line),
            }
        }
    }

    fn note(&mut self, reference: &Element, line: &mut Line) {
        let kind = usize::from(reference.name == "endnoteReference");
        let Some((note, mark)) = self.notes[kind].take(reference, self.is_deleted) else {
            return;
        };
        std::mem::swap(&mut self.relations, &mut self.notes[kind].relations);
        let outer = (
            std::mem::take(&mut self.fields),
            std::mem::take(&mut self.comments),
        );
        self.is_in_note = true;
        let mut behind = Vec::new();
        let text = blocks::in_line(self.content(&note), &mut behind);
        self.is_in_note = false;
        (self.fields, self.comments) = outer;
        std::mem::swap(&mut self.relations, &mut self.notes[kind].relations);
        let written = &mut self.notes[kind].written;
        if self.is_in_cell {
            line.behind.push(Block::Note(text));
        } else if mark.is_empty() {
            written.push(Block::Paragraph(text));
        } else {
            blocks::push_mark(&mut line.text, &mark);
            written.push(blocks::note(&mark, &text));
        }
        written.append(&mut behind);
    }

    fn drawing(&mut self, drawing: &Element, properties: &Properties, line: &mut Line) {
        // The numbers on both sides of an image or an object are two.
        if line.text.ends_with(|letter: char| letter.is_ascii_digit()) && drawing.child("anchor").is_none() {
            line.text.push(' ');
        }
        let object = ["OLEObject", "objectEmbed", "objectLink"]
            .into_iter()
            .find_map(|name| drawing.child(name));
        let frame = drawing.children.iter().find_map(|frame| frame.child("docPr"));
        match object {
            _ if frame.is_some_and(|frame| frame.flag("hidden") == Some(true)) => {
                self.package.hide(&drawing.words());
            }
            Some(_) if self.is_deleted => {}
            Some(object) => {
                let preview = drawing.find("imagedata").or(drawing.find("blip"));
                let preview = preview.and_then(|image| image.target(&["id", "embed"], &self.relations));
                line.behind
                    .extend(self.package.object(object, preview, &self.relations));
            }
            None => self.inline(drawing, properties, line),
        }
    }

    fn field(&mut self, mark: &Element, properties: &Properties, line: &mut Line) {
        match mark.attribute("fldCharType") {
            Some("begin") if self.fields.len() < FIELDS_MAX => {
                if let Some(chosen) = mark.child("ffData").and_then(chosen) {
                    self.push(chosen, properties, line);
                }
                self.fields.push(Field::default());
            }
            Some("separate") => {
                if let Some(field) = self.fields.last_mut() {
                    field.has_result = true;
                    field.start = Some(line.text.len());
                }
            }
            Some("end") => {
                let field = self.fields.pop().unwrap_or_default();
                if let Some((start, address)) = field.start.zip(address(&field.instruction)) {
                    link(&mut line.text, start, address);
                }
                // Word works these out for each page, and stores no result.
                let (name, rest) = field
                    .instruction
                    .trim()
                    .split_once(' ')
                    .unwrap_or((field.instruction.trim(), ""));
                match name {
                    _ if field.has_result => {}
                    "MACROBUTTON" => self.push(
                        rest.trim_start().split_once(' ').unwrap_or_default().1,
                        properties,
                        line,
                    ),
                    "AUTONUM" | "AUTONUMLGL" | "AUTONUMOUT" | "LISTNUM" | "EQ" | "SYMBOL" => {
                        self.package.leave_out(&format!("a field of the type {name}"));
                        self.push(" ", properties, line);
                    }
                    _ => {}
                }
            }
            _ => {}
        }
    }

    fn push(&mut self, run: &str, properties: &Properties, line: &mut Line) {
        if run.is_empty() || self.fields.iter().any(|field| !field.has_result) {
            return;
        }
        let mut font = font(properties, line.baseline);
        font.look.is_struck |= self.is_deleted;
        if font.look.is_hidden {
            self.package.hide(run)
        } else {
            self.comments.push_words(run);
            font.push(&mut line.text, run);
        }
    }
}
