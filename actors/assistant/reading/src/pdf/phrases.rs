//! Words → phrases: a line of a paragraph, or of a cell. Pure. Lengths are in type sizes.

use std::collections::BTreeMap;

use unicode_normalization::UnicodeNormalization;
use unpdf::parser::bidi::{contains_rtl, reorder_bidi};

use super::geometry::Rules;
use super::words::{OVERLAP_MAX, SHIFT_MAX, SPACE_MIN, Word, are_two_names};
use super::wrapping::is_wide;
use crate::seen::{Look, push_run};
use crate::tables::values::{is_period, year_of};

/// A wider gap ends a phrase, …
const SPACE_MAX: f32 = 0.9;
/// … or this one in justified text.
const EVEN_SPACE_MAX: f32 = 12.0;
/// The space between two words of a cell is no wider, unless it is drawn.
const PLAIN_SPACE_MAX: f32 = 0.42;
/// A gap between two text objects that has no space ends a phrase from this width: cells may stand as close as words.
const CELL_GAP_MIN: f32 = 0.2;
/// A page draws its spaces if one of so many words has one.
const SPACED_WORDS_RATIO: usize = 20;
/// How far a superscript stands above the baseline of its text.
const RAISED: (f32, f32) = (0.18, 0.65);
/// The mark of a footnote has no more letters and digits.
const MARK_CHARS_MAX: usize = 2;
/// Words of one size whose baselines differ by less stand on one line.
pub const BASELINE_SLACK: f32 = 0.35;
/// Phrases that a word is compared with.
const CANDIDATES_MAX: usize = 64;
/// The places at which a table may divide one phrase.
const SEAMS_MAX: usize = 256;
/// A line of running text is at least so wide.
const PROSE_WIDTH_MIN: f32 = 9.0;

pub struct Phrase {
    pub text: String,
    pub left: f32,
    pub right: f32,
    pub y: f32,
    pub size: f32,
    /// Its place in the order of drawing.
    pub order: usize,
    pub is_bold: bool,
    pub seams: Vec<Seam>,
}

/// The gap between two words of a phrase, which may turn out to lie between two columns.
pub struct Seam {
    /// The byte at which the second word begins.
    pub at: usize,
    pub left: f32,
    pub right: f32,
    /// Whether it is no ordinary space.
    pub is_loose: bool,
}

impl Seam {
    fn between(last: &Word, word: &Word, at: usize) -> Self {
        let gap = (word.left - last.right) / word.size;
        let is_one_space = word.spaces_before == 1 && word.object == last.object && gap < SPACE_MAX;
        Self {
            at,
            left: last.right.min(word.left),
            right: word.left,
            is_loose: (gap > PLAIN_SPACE_MAX && !is_one_space)
                || (gap < SPACE_MIN && are_two_names(&last.text, &word.text)),
        }
    }
}

impl Phrase {
    pub fn is_value(&self) -> bool {
        is_figure(&self.text)
    }

    pub fn is_prose(&self) -> bool {
        self.right - self.left >= PROSE_WIDTH_MIN * self.size
            && (self.text.split(' ').nth(3).is_some() || self.text.contains(is_wide))
            && !self.is_value()
    }

    pub fn is_level_with(&self, other: &Self) -> bool {
        (self.y - other.y).abs() < BASELINE_SLACK * self.size.min(other.size)
    }
}

/// Whether a text is an amount, a date or the like.
pub fn is_figure(text: &str) -> bool {
    let count = |is_kind: fn(char) -> bool| text.chars().filter(|&sign| is_kind(sign)).count();
    let digits = count(char::is_numeric);
    digits > 0 && count(char::is_alphabetic) <= digits.max(3)
}

/// Whether a text is a year, a range or the like, also with the mark of a footnote.
pub fn names_period(text: &str) -> bool {
    let digits = text
        .split(|sign: char| !sign.is_ascii_digit() && !matches!(sign, '.' | ','))
        .next();
    is_period(text.trim_start_matches(['$', '€', '£'])) || digits.and_then(year_of).is_some()
}

/// Words from left to right, and the last of them that is no superscript or subscript.
struct Chain<'a> {
    words: Vec<&'a Word>,
    base: &'a Word,
}

/// The phrases in the order of drawing. `borders` are the vertical lines.
pub fn of(words: &[Word], borders: &Rules) -> Vec<Phrase> {
    // A stamp or a footer from another program says nothing about the page.
    let draws_spaces =
        SPACED_WORDS_RATIO * words.iter().filter(|word| word.spaces_before > 0).count() > words.len();
    let mut from_left: Vec<&Word> = words.iter().collect();
    from_left.sort_by(|one, other| one.left.total_cmp(&other.left));
    let mut chains: Vec<Chain<'_>> = Vec::new();
    // The last chains that came to each height.
    let mut by_height: BTreeMap<i32, [usize; 3]> = BTreeMap::new();
    for word in from_left {
        let heights = (word.y - word.size).floor() as i32..=(word.y + word.size).ceil() as i32;
        let near = by_height
            .range(heights)
            .take(CANDIDATES_MAX)
            .flat_map(|(_, near)| near);
        if near.clone().any(|&at| is_copy(&chains[at], word)) {
            continue;
        }
        let fitting = near.filter_map(|&at| Some((at, distance(&chains[at], word, draws_spaces, borders)?)));
        let at = match fitting.min_by(|one, other| one.1.total_cmp(&other.1)) {
            Some((at, _)) => at,
            None => {
                chains.push(Chain {
                    words: Vec::new(),
                    base: word,
                });
                chains.len() - 1
            }
        };
        let chain = &mut chains[at];
        chain.words.push(word);
        if word.size > 0.9 * chain.base.size || (word.y - chain.base.y).abs() < SHIFT_MAX * word.size {
            chain.base = word;
        }
        let last = by_height.entry(chain.base.y as i32).or_insert([at; 3]);
        if !last.contains(&at) {
            *last = [last[1], last[2], at];
        }
    }
    let mut phrases: Vec<Phrase> = chains.iter().filter_map(|chain| phrase(&chain.words)).collect();
    phrases.sort_by_key(|phrase| phrase.order);
    for (order, phrase) in phrases.iter_mut().enumerate() {
        phrase.order = order;
    }
    phrases
}

/// Whether a word is drawn once more in the same place, as bold type and shadows are.
fn is_copy(chain: &Chain<'_>, word: &Word) -> bool {
    chain.words.last().is_some_and(|last| {
        let slack = SHIFT_MAX * word.size;
        (last.left - word.left).abs() < slack && (last.y - word.y).abs() < slack && last.text == word.text
    })
}

/// How badly a word continues a chain; `None` if it does not.
fn distance(chain: &Chain<'_>, word: &Word, draws_spaces: bool, borders: &Rules) -> Option<f32> {
    let last = chain.words.last()?;
    let base = chain.base;
    let size = base.size.max(word.size);
    let gap = (word.left - last.right) / size;
    let shift = (word.y - base.y).abs() / size;
    let is_next = word.order == last.order + 1;
    let is_script = base.size.min(word.size) < 0.9 * size && gap < 0.5;
    let has_space = word.spaces_before > 0 || last.has_space_behind;
    let is_ideograph = |word: &Word| word.text.starts_with(is_wide) && word.text.chars().nth(1).is_none();
    let is_mid_sentence = || {
        word.spaces_before == 1
            && word.object == last.object
            && last.text.ends_with(char::is_lowercase)
            && word.text.starts_with(char::is_lowercase)
            && !word.text.contains(char::is_numeric)
    };
    let gap_max = match () {
        () if is_next && (word.is_evenly_spaced || is_mid_sentence()) => EVEN_SPACE_MAX,
        () if is_next && is_ideograph(last) && is_ideograph(word) => SPACE_MAX,
        () if draws_spaces && !has_space && word.object != last.object => CELL_GAP_MIN,
        () if word.order.abs_diff(last.order) > 2 => 0.5,
        () => SPACE_MAX,
    };
    let shift_max = if is_script || (is_next && gap < SPACE_MIN) {
        RAISED.1
    } else {
        BASELINE_SLACK
    };
    // A subscript may stand below the superscript before it.
    let overlap_max = if is_next && is_script { 1.0 } else { OVERLAP_MAX };
    if !(-overlap_max..gap_max).contains(&gap) || shift > shift_max {
        return None;
    }
    let mut between = borders.between(last.right, word.left);
    let is_divided =
        gap > SPACE_MIN && between.any(|border| (border.from..border.to).contains(&(word.y - 0.3 * size)));
    (!is_divided).then_some(if is_next { 0.0 } else { 1.0 + gap.abs() + shift })
}

fn phrase(words: &[&Word]) -> Option<Phrase> {
    let first = *words.first()?;
    let largest = words.iter().map(|word| word.size).fold(0.0, f32::max);
    // The type that most of the width is set in; the initial of a paragraph or a large amount is an exception.
    let width = |is_large: bool| {
        let words = words
            .iter()
            .filter(|word| (word.size > 0.9 * largest) == is_large);
        words.map(|word| word.right - word.left).sum::<f32>()
    };
    let is_large = 3.0 * width(true) >= width(false);
    let main = words
        .iter()
        .find(|word| (word.size > 0.9 * largest) == is_large)?;
    let is_mark = |word: &Word, base: &Word| {
        word.size < 0.8 * base.size
            && base.y - word.y > RAISED.0 * base.size
            && word.text.chars().filter(|sign| sign.is_alphanumeric()).count() <= MARK_CHARS_MAX
    };
    let begins_with_mark = is_mark(first, main);
    let mut text = String::new();
    let mut before = None::<&Word>;
    let mut is_raised = false;
    let mut seams = Vec::with_capacity(words.len() - 1);
    let mut base = if begins_with_mark { main } else { first };
    for (at, &word) in words.iter().enumerate() {
        let rise = (base.y - word.y) / base.size;
        let is_smaller = word.size < 0.9 * base.size;
        let touches = before.is_some_and(|last| word.left - last.right < SPACE_MIN * base.size);
        // Words that stand apart may be a little higher by chance, as in a filled form or a scan.
        is_raised = is_mark(word, base)
            || ((touches || is_raised)
                && rise
                    > if is_smaller {
                        SHIFT_MAX
                    } else {
                        BASELINE_SLACK - SHIFT_MAX
                    });
        let is_subscript = touches && is_smaller && rise < 0.0;
        if !is_raised && !is_subscript {
            base = word;
        }
        if let Some(last) = before.replace(word) {
            let gap = (word.left - last.right) / last.size.max(word.size);
            let has_space = gap > 0.03
                && (last.has_space_behind || (word.spaces_before > 0 && word.order == last.order + 1));
            let is_spaced_out = last.text.ends_with(is_wide) && word.text.starts_with(is_wide) && !has_space;
            // A mark before a number, or a subscript behind it, is no part of it.
            let are_two_numbers = last.text.ends_with(char::is_numeric)
                && word.text.starts_with(char::is_numeric)
                && !is_raised
                && (word.y - last.y).abs() > SHIFT_MAX * word.size.min(last.size);
            let is_behind_mark = at == 1 && begins_with_mark && !is_raised;
            if ((gap > SPACE_MIN || has_space) && !is_spaced_out) || are_two_numbers || is_behind_mark {
                text.push(' ');
            }
            if !is_raised && !is_subscript && !word.is_struck && seams.len() < SEAMS_MAX {
                seams.push(Seam::between(last, word, text.len()));
            }
        }
        let look = Look {
            is_raised,
            is_struck: word.is_struck,
            is_hidden: false,
        };
        if look == Look::default() {
            text.push_str(&word.text)
        } else {
            push_run(&mut text, &word.text, look)
        }
    }
    if !text.is_ascii() {
        let read: String = in_reading_order(&text).nfc().collect();
        if read != text {
            text = read;
            seams = Vec::new();
        }
    }
    Some(Phrase {
        text,
        left: first.left,
        right: words.iter().map(|word| word.right).fold(first.right, f32::max),
        y: main.y,
        size: main.size,
        order: words.iter().map(|word| word.order).min()?,
        is_bold: words.iter().all(|word| word.is_bold),
        seams,
    })
}

/// Whether most letters are of a script that is written from the right.
pub fn is_from_right(text: &str) -> bool {
    let letters = text.chars().filter(|letter| letter.is_alphabetic());
    let side = |letter: char| {
        if contains_rtl(letter.encode_utf8(&mut [0; 4])) {
            1
        } else {
            -1
        }
    };
    contains_rtl(text) && letters.map(side).sum::<i64>() > 0
}

fn in_reading_order(text: &str) -> String {
    if !contains_rtl(text) {
        return text.to_owned();
    }
    // The first strong character gives the direction of the line.
    let mark = if is_from_right(text) {
        '\u{200F}'
    } else {
        '\u{200E}'
    };
    let text = reorder_bidi(&format!("{mark}{text}")).replace(mark, "");
    // Some fonts name the shape of a bracket, others its meaning.
    let opening = text.find('(');
    let closing = text.find(')');
    if closing.is_none() || closing > opening || text.rfind('(') < text.rfind(')') {
        return text;
    }
    text.chars()
        .map(|sign| match sign {
            '(' => ')',
            ')' => '(',
            sign => sign,
        })
        .collect()
}
