//! What a page draws: glyphs and straight lines with their places, and how much pictures cover. Pure.
//!
//! Source: ISO 32000-1, 8 "Graphics" and 9.4 "Text objects".

use std::borrow::Cow;
use std::collections::HashMap;
use std::rc::Rc;
use std::sync::LazyLock;

use regex::bytes::Regex;
use unpdf::parser::backend::{
    ContentOp, ObjectId, PageId, PaintedXObject, PdfBackend, PdfValue, RawBackend, ResourceScope,
    get_number_from_value,
};

use super::geometry::{Area, Matrix, Point};
use super::glyphs::{Font, Glyph, Glyphs};
use super::paths::Path;

/// How deep forms may hold forms.
const DEPTH_MAX: usize = 16;
/// Operators of the forms of one page: each form may draw the next one many times.
const FORM_OPERATORS_MAX: usize = 4_000_000;
/// On a page with more painted areas, white text is taken to stand on one.
const GROUNDS_MAX: usize = 2000;

/// The content parser of `unpdf` knows no dictionaries. Without its brackets, the one with a replacement text is a list of operands.
static REPLACEMENT: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r"(?s-u)<<([^<>]*/ActualText\s*(?:<[^>]*>|\((?:\\.|[^\\)])*\))[^<>]*)>>").ok()
});

#[derive(Default)]
pub struct Drawing {
    pub glyphs: Glyphs,
    pub lines: Vec<[Point; 2]>,
    /// The share of the page that pictures cover.
    pub covered: f32,
    /// Whether content or characters could not be decoded.
    pub is_incomplete: bool,
}

/// Runs the content of a page.
pub fn of(backend: &RawBackend, page: PageId) -> unpdf::Result<Drawing> {
    let content = backend.page_content_with_losses(page)?;
    let paper = backend.crop_box(page);
    let paper = Area::around([(paper.llx, paper.lly), (paper.urx, paper.ury)]);
    let mut pen = Pen {
        backend,
        paper,
        state: State::on(paper),
        drawing: Drawing::default(),
        fonts: HashMap::new(),
        path: Path::default(),
        grounds: Vec::new(),
        is_clipping: false,
        line_start: Matrix::IDENTITY,
        place: Matrix::IDENTITY,
        object: 0,
        operators_left: FORM_OPERATORS_MAX,
        open_forms: Vec::new(),
    };
    pen.drawing.is_incomplete = content.undecodable_streams > 0;
    pen.run(&operators(backend, &content.data)?, page.into());
    pen.drawing.is_incomplete |= pen.drawing.glyphs.has_unknown();
    for struck in backend.struck_out_areas(page) {
        let y = struck.lly + struck.height() / 2.0;
        pen.drawing.lines.push([(struck.llx, y), (struck.urx, y)]);
    }
    Ok(pen.drawing)
}

fn operators(backend: &RawBackend, content: &[u8]) -> unpdf::Result<Vec<ContentOp>> {
    let opened = REPLACEMENT
        .as_ref()
        .map(|found| found.replace_all(content, b" $1 "));
    backend.decode_content(&opened.unwrap_or(Cow::Borrowed(content)))
}

/// The graphics state, as far as text needs it.
#[derive(Clone)]
struct State {
    matrix: Matrix,
    clip: Area,
    font: Option<Rc<Font>>,
    size: f32,
    letter_spacing: f32,
    word_spacing: f32,
    stretch: f32,
    leading: f32,
    rise: f32,
    mode: u8,
    /// Of the paint that fills.
    is_white: bool,
    is_transparent: bool,
}

impl State {
    fn on(paper: Area) -> Self {
        Self {
            matrix: Matrix::IDENTITY,
            clip: paper,
            font: None,
            size: 1.0,
            letter_spacing: 0.0,
            word_spacing: 0.0,
            stretch: 1.0,
            leading: 0.0,
            rise: 0.0,
            mode: 0,
            is_white: false,
            is_transparent: false,
        }
    }
}

struct Pen<'a> {
    backend: &'a RawBackend,
    paper: Area,
    state: State,
    drawing: Drawing,
    fonts: HashMap<ResourceScope, HashMap<Vec<u8>, Rc<Font>>>,
    path: Path,
    /// What is painted, so that white text can be seen on it.
    grounds: Vec<Area>,
    is_clipping: bool,
    line_start: Matrix,
    place: Matrix,
    /// Counts the text objects.
    object: u32,
    operators_left: usize,
    open_forms: Vec<ObjectId>,
}

impl Pen<'_> {
    fn run(&mut self, operators: &[ContentOp], scope: ResourceScope) {
        let mut saved = Vec::new();
        let mut marked = Vec::new();
        let mut numbers = Vec::new();
        for ContentOp {
            operator, operands, ..
        } in operators
        {
            numbers.clear();
            numbers.extend(operands.iter().filter_map(get_number_from_value));
            match (operator.as_str(), numbers.as_slice(), operands.as_slice()) {
                ("q", ..) => saved.push(self.state.clone()),
                ("Q", ..) => self.state = saved.pop().unwrap_or_else(|| self.state.clone()),
                ("cm", &[a, b, c, d, e, f], _) => {
                    self.state.matrix = Matrix([a, b, c, d, e, f]).then(self.state.matrix)
                }
                ("Tf", &[size], [PdfValue::Name(name), _]) => {
                    self.state.font = Some(self.font(scope, name));
                    self.state.size = size;
                }
                ("Tj", _, [.., text]) => self.show(text),
                ("TJ", _, [.., PdfValue::Array(parts)]) => parts.iter().for_each(|part| self.show(part)),
                ("'" | "\"", spacing, [.., text]) => {
                    if let &[words, letters] = spacing {
                        self.state.word_spacing = words;
                        self.state.letter_spacing = letters;
                    }
                    self.set_text("T*", &[]);
                    self.show(text);
                }
                ("BMC" | "BDC", ..) => marked.push((self.drawing.glyphs.all.len(), replacement(operands))),
                ("EMC", ..) => {
                    if let Some((first, Some(text))) = marked.pop() {
                        self.drawing.glyphs.replace_from(first, &text);
                    }
                }
                ("Do", _, [.., PdfValue::Name(name)]) => self.paint(scope, name),
                ("BI", ..) => self.cover(),
                ("sh", ..) => self.grounds.push(self.state.clip),
                ("g" | "rg", parts, _) => self.state.is_white = parts.iter().all(|part| *part >= 1.0),
                ("k" | "cs" | "sc" | "scn", ..) => self.state.is_white = false,
                ("gs", _, [PdfValue::Name(name)]) => {
                    if let Some(alpha) = self
                        .backend
                        .ext_gstate(scope, name)
                        .and_then(|set| set.fill_alpha)
                    {
                        self.state.is_transparent = alpha <= 0.0;
                    }
                }
                (operator, numbers, _) if operator == "BT" || operator.starts_with('T') => {
                    self.set_text(operator, numbers)
                }
                (operator, numbers, _) => self.trace(operator, numbers),
            }
        }
    }

    fn font(&mut self, scope: ResourceScope, name: &[u8]) -> Rc<Font> {
        let fonts = self.fonts.entry(scope).or_insert_with(|| {
            let fonts = self.backend.page_fonts(scope).unwrap_or_default().into_iter();
            let fonts = fonts.map(|font| {
                let is_bold = font.bold || font.base_font.contains("Bold");
                (font.name.clone(), Rc::new(Font::new(scope, font.name, is_bold)))
            });
            fonts.collect()
        });
        let known = fonts.get(name).cloned();
        known.unwrap_or_else(|| Rc::new(Font::new(scope, name.to_vec(), false)))
    }

    fn set_text(&mut self, operator: &str, numbers: &[f32]) {
        let state = &mut self.state;
        let start = match (operator, numbers) {
            ("BT", _) => {
                self.object += 1;
                Matrix::IDENTITY
            }
            ("Tm", &[a, b, c, d, e, f]) => Matrix([a, b, c, d, e, f]),
            ("Td", &[x, y]) => self.line_start.moved(x, y),
            ("TD", &[x, y]) => {
                state.leading = -y;
                self.line_start.moved(x, y)
            }
            ("T*", _) => self.line_start.moved(0.0, -state.leading),
            ("Tc", &[spacing]) => return state.letter_spacing = spacing,
            ("Tw", &[spacing]) => return state.word_spacing = spacing,
            ("Tz", &[percent]) => return state.stretch = percent / 100.0,
            ("TL", &[leading]) => return state.leading = leading,
            ("Ts", &[rise]) => return state.rise = rise,
            ("Tr", &[mode]) => return state.mode = mode as u8,
            _ => return,
        };
        self.line_start = start;
        self.place = start;
    }

    /// Draws a string, or moves back by a number.
    fn show(&mut self, part: &PdfValue) {
        let state = &self.state;
        let Some(font) = &state.font else { return };
        let (x, y) = if font.is_vertical(self.backend) {
            (0.0, -1.0)
        } else {
            (state.stretch, 0.0)
        };
        let PdfValue::Str(codes) = part else {
            let back = get_number_from_value(part).unwrap_or_default() / 1000.0 * state.size;
            return self.place = self.place.moved(-back * x, back * y);
        };
        let run = font.decoded(self.backend, codes);

        let matrix = self.place.then(state.matrix);
        let at = |along: f32| matrix.apply((along * x, along * y + state.rise));
        let direction = matrix.direction((x * state.size, y * state.size));
        let size = matrix.height() * state.size.abs() * font.scale();
        let mut along = 0.0;
        for letter in &run.letters {
            let width = letter.width * state.size;
            let start = at(along);
            let end = at(along + width);
            let is_on_paper = || {
                self.grounds.len() < GROUNDS_MAX
                    && !self
                        .grounds
                        .iter()
                        .any(|ground| ground.is_near(start, 2.0 * size))
            };
            let glyph = Glyph {
                text: 0..0,
                start,
                end,
                size,
                direction,
                object: self.object,
                is_bold: font.is_bold || state.mode == 2,
                is_invisible: state.mode == 3
                    || (state.mode == 0 && (state.is_transparent || (state.is_white && is_on_paper()))),
                is_clipped: !state.clip.is_near(start, size) && !state.clip.is_near(end, size),
                is_struck: false,
            };
            self.drawing.glyphs.push(glyph, &run.text[letter.text.clone()]);
            let spacing = state.letter_spacing
                + if letter.is_word_space {
                    state.word_spacing
                } else {
                    0.0
                };
            along += width + if y == 0.0 { spacing } else { -spacing };
        }
        self.place = self.place.moved(along * x, along * y);
    }

    fn paint(&mut self, scope: ResourceScope, name: &[u8]) {
        if self.open_forms.len() >= DEPTH_MAX || self.operators_left == 0 {
            return self.drawing.is_incomplete = true;
        }
        match self.backend.xobject(scope, name) {
            Some(PaintedXObject::Image) => self.cover(),
            Some(PaintedXObject::Form(form)) if !self.open_forms.contains(&form.id) => {
                let Some(Ok(operators)) = form.content.map(|content| operators(self.backend, &content))
                else {
                    return self.drawing.is_incomplete = true;
                };
                self.operators_left = self.operators_left.saturating_sub(operators.len() + 1);
                let outside = self.state.clone();
                self.state.matrix = Matrix(form.matrix).then(outside.matrix);
                if let Some(bounds) = form.bbox {
                    let corners =
                        self.state
                            .matrix
                            .corners(bounds.llx, bounds.lly, bounds.width(), bounds.height());
                    self.state.clip = outside.clip.within(Area::around(corners));
                }
                self.open_forms.push(form.id);
                self.run(&operators, ResourceScope::form(scope.page, form.id));
                self.open_forms.pop();
                self.state = outside;
            }
            _ => {}
        }
    }

    fn cover(&mut self) {
        let picture = Area::around(self.state.matrix.corners(0.0, 0.0, 1.0, 1.0)).within(self.paper);
        self.grounds.push(picture);
        self.drawing.covered +=
            picture.width() * picture.height() / (self.paper.width() * self.paper.height());
    }

    /// Builds and paints paths.
    fn trace(&mut self, operator: &str, numbers: &[f32]) {
        self.path.build(operator, numbers, self.state.matrix);
        match operator {
            "W" | "W*" => return self.is_clipping = true,
            "S" | "s" | "B" | "B*" | "b" | "b*" => {
                self.drawing.lines.extend(self.path.straight_sides());
                self.grounds.push(self.path.bounds());
            }
            "f" | "F" | "f*" if !self.state.is_white => {
                self.drawing.lines.extend(self.path.thin_areas());
                self.grounds.push(self.path.bounds());
            }
            "f" | "F" | "f*" | "n" => {}
            _ => return,
        }
        let path = std::mem::take(&mut self.path);
        if std::mem::take(&mut self.is_clipping) && path.is_straight() {
            self.state.clip = self.state.clip.within(path.bounds());
        }
    }
}

/// The text that marked glyphs stand for (14.9.4 "Replacement text").
fn replacement(operands: &[PdfValue]) -> Option<String> {
    operands.windows(2).find_map(|pair| match pair {
        [PdfValue::Name(name), PdfValue::Str(text)] if name == b"ActualText" => {
            Some(encoding_rs::WINDOWS_1252.decode(text).0.into_owned())
        }
        _ => None,
    })
}
