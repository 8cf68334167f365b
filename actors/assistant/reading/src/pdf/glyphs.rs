//! The glyphs of a page, and the characters and widths that fonts give them. Pure.

use std::cell::{OnceCell, RefCell};
use std::collections::HashMap;
use std::ops::Range;
use std::rc::Rc;

use unpdf::parser::backend::{GlyphAdvance, PdfBackend, RawBackend, ResourceScope};

use super::geometry::Point;

/// The width of an average letter, and of one whose font gives none, in type sizes.
pub const USUAL_WIDTH: f32 = 0.5;
/// Average widths of fonts whose unit is the type size. Bitmap fonts may have any unit.
const USUAL_WIDTHS: Range<f32> = 0.1..2.0;
/// Strings up to this length are decoded once: some programs draw each glyph by itself.
const KEPT_BYTES_MAX: usize = 2;
/// The text of glyphs whose font does not name their characters.
const UNKNOWN: &str = "\u{FFFD}";

#[derive(Clone)]
pub struct Glyph {
    /// Its characters in [`Glyphs::text`].
    pub text: Range<usize>,
    /// Its ends on the baseline.
    pub start: Point,
    pub end: Point,
    pub size: f32,
    /// In degrees.
    pub direction: i16,
    /// The number of the text object that draws it.
    pub object: u32,
    pub is_bold: bool,
    pub is_invisible: bool,
    pub is_clipped: bool,
    pub is_struck: bool,
}

/// Glyphs in the order in which they are drawn.
#[derive(Default)]
pub struct Glyphs {
    pub all: Vec<Glyph>,
    pub text: String,
}

impl Glyphs {
    pub fn push(&mut self, mut glyph: Glyph, text: &str) {
        let numbers = [glyph.start.0, glyph.start.1, glyph.end.0, glyph.end.1, glyph.size];
        if numbers.iter().all(|number| number.is_finite()) && glyph.size > 0.0 {
            glyph.text = self.text.len()..self.text.len() + text.len();
            self.text.push_str(text);
            self.all.push(glyph);
        }
    }

    /// Whether a word or a part of a number is unknown. Lone unknown glyphs are bullets and spaces.
    pub fn has_unknown(&self) -> bool {
        let text = |glyph: &Glyph| &self.text[glyph.text.clone()];
        let is_part = |glyph: &Glyph| text(glyph) == UNKNOWN || text(glyph).starts_with(char::is_numeric);
        let touch = |one: &Glyph, next: &Glyph| {
            (next.start.0 - one.end.0).hypot(next.start.1 - one.end.1) < USUAL_WIDTH * one.size
        };
        self.text.contains(UNKNOWN)
            && self.all.windows(3).any(|three| {
                text(&three[1]) == UNKNOWN
                    && three.iter().all(is_part)
                    && three.windows(2).all(|two| touch(&two[0], &two[1]))
            })
    }

    /// As in the text layer of a scan, which may have a visible stamp.
    pub fn are_mostly_invisible(&self) -> bool {
        2 * self.all.iter().filter(|glyph| glyph.is_invisible).count() > self.all.len()
    }

    /// Makes one glyph with this text of the last ones, if they stand on one line.
    pub fn replace_from(&mut self, first: usize, text: &str) {
        let replaced = self.all.get(first..).unwrap_or_default();
        let Some(glyph) = replaced.first() else {
            return;
        };
        let Some(last) = replaced.last() else {
            return;
        };
        let across = last.start.0 - glyph.start.0;
        let down = last.start.1 - glyph.start.1;
        // An empty text stands for the hyphen of a divided word, which tells how to join the lines.
        if !text.is_empty() && across.abs().min(down.abs()) < glyph.size {
            let whole = Glyph {
                end: last.end,
                ..glyph.clone()
            };
            self.all.truncate(first);
            self.push(whole, text);
        }
    }
}

/// A decoded string.
pub struct Run {
    pub text: String,
    pub letters: Vec<Letter>,
}

pub struct Letter {
    pub text: Range<usize>,
    /// In type sizes.
    pub width: f32,
    pub is_word_space: bool,
}

pub struct Font {
    scope: ResourceScope,
    name: Vec<u8>,
    pub is_bold: bool,
    is_vertical: OnceCell<bool>,
    scale: OnceCell<f32>,
    kept: RefCell<HashMap<Vec<u8>, Rc<Run>>>,
}

impl Font {
    pub fn new(scope: ResourceScope, name: Vec<u8>, is_bold: bool) -> Self {
        Self {
            scope,
            name,
            is_bold,
            is_vertical: OnceCell::new(),
            scale: OnceCell::new(),
            kept: RefCell::default(),
        }
    }

    pub fn is_vertical(&self, backend: &RawBackend) -> bool {
        *self
            .is_vertical
            .get_or_init(|| backend.is_vertical_font(self.scope, &self.name))
    }

    /// How much larger the letters are than the type size says.
    pub fn scale(&self) -> f32 {
        self.scale.get().copied().unwrap_or(1.0)
    }

    pub fn decoded(&self, backend: &RawBackend, codes: &[u8]) -> Rc<Run> {
        if codes.len() > KEPT_BYTES_MAX {
            return Rc::new(self.decode(backend, codes));
        }
        if let Some(run) = self.kept.borrow().get(codes) {
            return Rc::clone(run);
        }
        let run = Rc::new(self.decode(backend, codes));
        self.kept.borrow_mut().insert(codes.to_vec(), Rc::clone(&run));
        run
    }

    fn decode(&self, backend: &RawBackend, codes: &[u8]) -> Run {
        let run = backend.decode_run(self.scope, &self.name, codes);
        let mut text = run.decoded.text;
        let glyphs = run.glyphs.unwrap_or_default();
        // Code 0 is the empty box for a character that the font lacks.
        let is_suppressed = run.decoded.suppressed.is_some() && codes.iter().any(|code| *code != 0);
        if is_suppressed {
            text = UNKNOWN.repeat(glyphs.len().max(1));
        }
        let width_of =
            |glyph: &GlyphAdvance| glyph.vertical.map_or(glyph.width, |down| -down.advance) / 1000.0;
        let letter = |text: Range<usize>, glyphs: &[GlyphAdvance]| Letter {
            text,
            width: glyphs.iter().map(width_of).sum(),
            is_word_space: glyphs.iter().any(|glyph| glyph.is_word_space),
        };
        let width: f32 = glyphs.iter().map(width_of).sum();
        let characters = text.char_indices().map(|(at, sign)| at..at + sign.len_utf8());
        let count = text.chars().count();
        let is_measured = width > 0.0 || (count == 1 && !glyphs.is_empty());
        let letters = match run.clusters {
            Some(clusters) if is_measured && !is_suppressed => {
                let mut letters = Vec::with_capacity(clusters.len());
                for one in clusters {
                    let mut letter = letter(one.text, glyphs.get(one.glyphs).unwrap_or_default());
                    if run.decoded.undecoded_codes > 0 && letter.text.is_empty() && letter.width > 0.0 {
                        letter.text = text.len()..text.len() + UNKNOWN.len();
                        text.push_str(UNKNOWN);
                    }
                    letters.push(letter);
                }
                letters
            }
            _ if count == 0 => vec![letter(0..0, &glyphs)],
            _ if is_measured && count == glyphs.len() => characters
                .zip(glyphs.chunks(1))
                .map(|(text, glyph)| letter(text, glyph))
                .collect(),
            _ => {
                let width = if is_measured {
                    width / count as f32
                } else {
                    USUAL_WIDTH
                };
                characters
                    .map(|text| Letter {
                        width,
                        ..letter(text, &[])
                    })
                    .collect()
            }
        };
        if width > 0.0 && self.scale.get().is_none() {
            let average = width / glyphs.len() as f32;
            let has_own_unit =
                !USUAL_WIDTHS.contains(&average) && backend.type3_font(self.scope, &self.name).is_some();
            self.scale
                .get_or_init(|| if has_own_unit { average / USUAL_WIDTH } else { 1.0 });
        }
        Run { text, letters }
    }
}
