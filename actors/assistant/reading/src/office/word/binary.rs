//! What the library leaves out of a text of Word 97 (DOC): the numbers of clauses, what styles raise, strike or hide, and text boxes. Pure.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::io::{Cursor, Read};

use super::lists::{Label, Lists};
use super::runs::font;
use super::structures::{changed, characters, read_lists, read_settings, read_styles};
use super::styles::Properties;
use crate::flow::OBJECT;
use crate::office::metafile::{long, short};
use crate::office::symbols;
use crate::seen::{Font, HIDDEN_TEXT};

/// The first version of Word with these structures.
const WORD_97: u16 = 0xC1;
/// Where the file's head has the places of structures in the table stream.
const STSH: usize = 162;
const PLC_BTE_CHPX: usize = 250;
const PLC_BTE_PAPX: usize = 258;
const CLX: usize = 418;
const PLF_LST: usize = 738;
const PLF_LFO: usize = 746;
/// Where it has the lengths of the body, footnotes, headers, macros, comments, endnotes, text boxes, and text boxes of headers.
const STORIES: [usize; 8] = [76, 80, 84, 88, 92, 96, 100, 104];

/// A paragraph of the body.
#[derive(Default)]
pub struct Setting {
    pub label: Option<Label>,
    /// For each character that is no blank; empty if all are plain.
    pub fonts: Vec<Font>,
}

#[derive(Default)]
pub struct Extras {
    /// In their order, by the letters of their text, which both readings share.
    settings: HashMap<String, VecDeque<Setting>>,
    /// The paragraphs of the text boxes.
    pub boxes: Vec<String>,
    unread: BTreeSet<&'static str>,
}

fn letters(text: &str) -> Option<String> {
    (!text.trim().is_empty()).then(|| text.replace(|letter: char| !letter.is_alphanumeric(), ""))
}

impl Extras {
    pub fn read(file: &[u8]) -> Option<Self> {
        let mut container = cfb::CompoundFile::open(Cursor::new(file)).ok()?;
        let has_objects = container
            .read_storage("ObjectPool")
            .is_ok_and(|mut objects| objects.next().is_some());
        let mut stream = |name: &str| {
            let mut bytes = Vec::new();
            container
                .open_stream(name)
                .ok()?
                .take(file.len() as u64)
                .read_to_end(&mut bytes)
                .ok()?;
            Some(bytes)
        };
        let main = stream("WordDocument").filter(|main| short(main, 2) >= Some(WORD_97))?;
        let table = stream(if short(&main, 10)? & 0x200 == 0 {
            "0Table"
        } else {
            "1Table"
        })?;
        let structure = |at: usize| {
            let start = long(&main, at)? as usize;
            let bytes = long(&main, at + 4)? as usize;
            // The levels of lists stand behind the length that the head gives.
            if bytes > 0 {
                table.get(start..).map(|rest| (rest, bytes))
            } else {
                None
            }
        };
        let lengths = STORIES.map(|at| long(&main, at).unwrap_or_default() as usize);
        let unread = [(lengths[4] > 0, "comments"), (has_objects, OBJECT)];
        let mut extras = Self {
            unread: unread
                .into_iter()
                .filter_map(|(has, what)| has.then_some(what))
                .collect(),
            ..Self::default()
        };
        let mut lists = Lists::default();
        let listed = structure(PLF_LST).zip(structure(PLF_LFO));
        lists.known = listed
            .and_then(|(definitions, lists)| read_lists(definitions.0, lists.0))
            .unwrap_or_default();
        let styles = read_styles(structure(STSH)?.0)?;
        let paragraphs = read_settings(&main, structure(PLC_BTE_PAPX)?, false)?;
        let runs = read_settings(&main, structure(PLC_BTE_CHPX)?, true)?;
        // For each field in hand, whether its result has begun.
        let mut units = Vec::new();
        let mut fields = Vec::new();
        let mut instructions = 0_usize;
        for (at, (offset, unit)) in characters(&main, structure(CLX)?.0)?.take(main.len()).enumerate() {
            match unit {
                0x13 => {
                    fields.push(false);
                    instructions += 1;
                }
                0x14 | 0x15 => {
                    instructions -= usize::from(fields.pop() == Some(false));
                    fields.extend((unit == 0x14).then_some(true));
                }
                _ if instructions > 0 => {}
                0x07 | 0x0D => {
                    let own = paragraphs
                        .range(offset + 1..)
                        .next()
                        .map_or(&main[..0], |(_, own)| own);
                    let style = styles.get(usize::from(short(own, 0).unwrap_or_default()));
                    let properties = changed(
                        style.cloned().unwrap_or_default(),
                        own.get(2..).unwrap_or_default(),
                        &[],
                    );
                    let run =
                        |offset: usize| runs.range(offset + 1..).next().map_or(&main[..0], |(_, own)| own);
                    let (text, fonts) = extras.runs(&std::mem::take(&mut units), run, &properties, &styles);
                    if at < lengths[0] {
                        let is_gone = text.is_empty()
                            && changed(properties.clone(), run(offset), &styles).is_hidden == Some(true);
                        let label = if is_gone { None } else { lists.next(&properties) };
                        if let Some(letters) = letters(&text) {
                            extras
                                .settings
                                .entry(letters)
                                .or_default()
                                .push_back(Setting { label, fonts });
                        }
                    } else if at >= lengths[..6].iter().sum() {
                        let mut shown = String::new();
                        push_run(&mut shown, &text, Font::default(), &mut fonts.into_iter());
                        extras.boxes.push(shown);
                    }
                }
                0x1E => units.push((offset, u16::from(b'-'))),
                0x1F => {}
                _ => units.push((offset, unit.max(u16::from(b' ')))),
            }
        }
        Some(extras)
    }

    /// A paragraph's text as the library has it, without what a run hides by itself, and the fonts of its characters.
    fn runs<'a>(
        &mut self,
        units: &[(usize, u16)],
        run: impl Fn(usize) -> &'a [u8],
        paragraph: &Properties,
        styles: &[Properties],
    ) -> (String, Vec<Font>) {
        let mut text = String::new();
        let mut set = Vec::new();
        for units in units.chunk_by(|first, next| run(first.0) == run(next.0)) {
            let own = run(units[0].0);
            let words = String::from_utf16_lossy(&Vec::from_iter(units.iter().map(|(_, unit)| *unit)));
            let count = words.chars().filter(|letter| !letter.is_whitespace()).count();
            let properties = changed(paragraph.clone(), own, styles);
            self.unread
                .extend((count > 0 && properties.is_hidden == Some(true)).then_some(HIDDEN_TEXT));
            if changed(Properties::default(), own, &[]).is_hidden != Some(true) {
                text.push_str(&words);
                set.extend((count > 0).then_some((properties, count)));
            }
        }
        let positions = set.iter().map(|(run, _)| run.position.unwrap_or_default());
        let baseline = positions
            .min_by(|first, next| first.abs().total_cmp(&next.abs()))
            .unwrap_or_default();
        let fonts = Vec::from_iter(
            set.iter()
                .flat_map(|(run, count)| std::iter::repeat_n(font(run, baseline), *count)),
        );
        let is_plain = fonts.iter().all(|font| *font == Font::default());
        (text, if is_plain { Vec::new() } else { fonts })
    }

    /// How the next paragraph with this text is set.
    pub fn setting(&mut self, text: &str) -> Option<Setting> {
        self.settings.get_mut(&letters(text)?)?.pop_front()
    }

    /// What was not read, when all paragraphs have taken their settings.
    pub fn unread(mut self) -> BTreeSet<&'static str> {
        let is_lost = |left: &Setting| matches!(left.label, Some(Label::Number(_))) || !left.fonts.is_empty();
        if self.settings.values().flatten().any(is_lost) {
            self.unread.insert("the numbers or styles of some paragraphs");
        }
        self.unread
    }
}

/// Adds a run, whose characters are set in its own font or else in the next of these fonts.
pub fn push_run(text: &mut String, run: &str, own: Font, fonts: &mut impl Iterator<Item = Font>) {
    let letters = Vec::from_iter(run.chars().map(|letter| {
        let styled = if letter.is_whitespace() {
            None
        } else {
            fonts.next()
        };
        (
            letter,
            styled
                .filter(|styled| own == Font::default() || styled.look.is_hidden)
                .unwrap_or(own),
        )
    }));
    for alike in letters.chunk_by(|first, next| first.1 == next.1) {
        let words = String::from_iter(alike.iter().map(|(letter, _)| letter));
        alike[0].1.push(text, &symbols::shown(&words, ""));
    }
}
