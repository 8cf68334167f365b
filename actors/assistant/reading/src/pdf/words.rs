//! Glyphs → words. Pure. Glyphs are upright here, and lengths without a unit in their names are in type sizes.

use unicode_normalization::UnicodeNormalization;
use unpdf::parser::bidi::contains_rtl;

use super::geometry::{Rules, median};
use super::glyphs::Glyph;

/// A wider gap is a space.
pub const SPACE_MIN: f32 = 0.14;
/// Letters may be spaced out by up to this much.
const LETTER_SPACING_MAX: f32 = 0.6;
/// How far kerning moves a letter back.
pub const OVERLAP_MAX: f32 = 0.35;
/// Baselines and copies of a glyph differ by less.
pub const SHIFT_MAX: f32 = 0.12;
/// Where a line crosses letters, above their baseline.
const STRIKE_HEIGHTS: (f32, f32) = (0.15, 0.5);
/// Glyphs that are compared with the lines of a page.
const COMPARISONS_MAX: usize = 20_000_000;

/// Glyphs of one look without a space between them.
pub struct Word {
    /// From left to right.
    pub text: String,
    pub left: f32,
    pub right: f32,
    pub y: f32,
    pub size: f32,
    /// Its place in the order of drawing.
    pub order: usize,
    pub object: u32,
    /// Spaces that are drawn before it, and whether one is drawn behind it.
    pub spaces_before: usize,
    pub has_space_behind: bool,
    /// Whether the space before it is as wide as another one beside it, as in justified text.
    pub is_evenly_spaced: bool,
    pub is_bold: bool,
    pub is_struck: bool,
    pub is_clipped: bool,
}

/// Marks the glyphs that a line crosses. The lines of tables and charts reach beyond the text, and strike nothing.
pub fn strike(glyphs: &mut [Glyph], rules: &Rules) {
    if rules.all().is_empty() {
        return;
    }
    let mut by_height: Vec<usize> = (0..glyphs.len()).collect();
    by_height.sort_by(|&one, &other| glyphs[one].start.1.total_cmp(&glyphs[other].start.1));
    let largest = glyphs.iter().map(|glyph| glyph.size).fold(0.0, f32::max);
    let mut comparisons = 0;
    for rule in rules.all() {
        let below = |depth: f32| by_height.partition_point(|&at| glyphs[at].start.1 < rule.at + depth);
        let near = by_height
            .get(below(0.0)..below(largest * STRIKE_HEIGHTS.1))
            .unwrap_or_default();
        comparisons += near.len();
        if comparisons > COMPARISONS_MAX {
            return;
        }
        let is_crossed = |at: &usize| {
            let Glyph { start, end, size, .. } = glyphs[*at];
            (STRIKE_HEIGHTS.0..STRIKE_HEIGHTS.1).contains(&((start.1 - rule.at) / size))
                && (rule.from..rule.to).contains(&start.0.midpoint(end.0))
        };
        let crossed: Vec<usize> = near.iter().copied().filter(is_crossed).collect();
        let is_at = |x: f32| {
            crossed
                .iter()
                .any(|&at| (glyphs[at].start.0 - x).abs() < 1.5 * glyphs[at].size)
        };
        let width: f32 = crossed
            .iter()
            .map(|&at| glyphs[at].end.0 - glyphs[at].start.0)
            .sum();
        if is_at(rule.from) && is_at(rule.to) && 2.0 * width > rule.to - rule.from {
            crossed.iter().for_each(|&at| glyphs[at].is_struck = true);
        }
    }
}

/// The words in the order of drawing. `text` has the characters of the glyphs.
pub fn of(glyphs: &[Glyph], text: &str) -> Vec<Word> {
    let letters = |glyph: &Glyph| &text[glyph.text.clone()];
    let is_space = |glyph: &Glyph| !glyph.text.is_empty() && letters(glyph).chars().all(char::is_whitespace);
    let gap = |one: &Glyph, next: &Glyph| (next.start.0 - one.end.0) / one.size;
    let goes_on = |one: &Glyph, next: &Glyph| {
        (next.start.1 - one.start.1).abs() < SHIFT_MAX * one.size
            && (next.size - one.size).abs() < SHIFT_MAX * one.size
            && next.start.0 > one.start.0 - OVERLAP_MAX * one.size
            && gap(one, next) < LETTER_SPACING_MAX
            && (one.object == next.object || gap(one, next) < SPACE_MIN)
    };
    let draws_spaces = glyphs.iter().any(is_space);
    let mut words = Vec::<Word>::new();
    let mut spaces = 0;
    for run in glyphs.chunk_by(goes_on) {
        let pairs = run.windows(2).filter(|pair| !pair.iter().any(is_space));
        // Single digits with gaps are numbers of their own, unless the page draws its spaces.
        let may_be_spaced_out = run.len() > 2
            && (draws_spaces
                || run
                    .iter()
                    .all(|glyph| letters(glyph).contains(char::is_uppercase)));
        let spacing = may_be_spaced_out.then(|| median(pairs.map(|pair| gap(&pair[0], &pair[1]))));
        let space_min = SPACE_MIN + spacing.flatten().unwrap_or_default().max(0.0);
        let mut before: Option<&Glyph> = None;
        for (at, glyph) in run.iter().enumerate() {
            if is_space(glyph) {
                // Some programs draw a space and move back over it.
                if run
                    .get(at + 1)
                    .is_none_or(|next| next.start.0 - glyph.start.0 > 0.05 * glyph.size)
                {
                    before = None;
                    spaces += 1;
                    if let Some(word) = words.last_mut() {
                        word.has_space_behind |= (glyph.start.0 - word.right).abs() < word.size;
                    }
                }
                continue;
            }
            let last = before.replace(glyph);
            let is_another =
                |last: &Glyph| last.object != glyph.object && are_two_names(letters(last), letters(glyph));
            let last = last.filter(|last| {
                gap(last, glyph) < space_min && last.is_struck == glyph.is_struck && !is_another(last)
            });
            if let (Some(last), Some(word)) = (last, words.last_mut()) {
                let is_on_top = glyph.start.0 < last.start.0 + 0.4 * (last.end.0 - last.start.0);
                match (accent(letters(last)), accent(letters(glyph))) {
                    _ if is_on_top && letters(last) == letters(glyph) => {}
                    (Some(mark), None) if is_on_top => {
                        word.text.pop();
                        word.text.extend([&letters(glyph).replace('ı', "i"), mark]);
                    }
                    (None, Some(mark)) if is_on_top => word.text.push_str(mark),
                    _ => push_letters(&mut word.text, letters(glyph)),
                }
                word.right = word.right.max(glyph.end.0);
                word.is_clipped &= glyph.is_clipped;
                continue;
            }
            let mut text = String::new();
            push_letters(&mut text, letters(glyph));
            words.push(Word {
                text,
                left: glyph.start.0,
                right: glyph.end.0.max(glyph.start.0),
                y: glyph.start.1,
                size: glyph.size,
                order: words.len(),
                object: glyph.object,
                spaces_before: std::mem::take(&mut spaces),
                has_space_behind: false,
                is_evenly_spaced: false,
                is_bold: glyph.is_bold,
                is_struck: glyph.is_struck,
                is_clipped: glyph.is_clipped,
            });
        }
    }
    mark_even_spaces(&mut words);
    words.retain(|word| !word.text.is_empty());
    words
}

/// Whether texts that touch may be the names of two narrow columns.
pub fn are_two_names(one: &str, next: &str) -> bool {
    one.ends_with(char::is_lowercase) && next.starts_with(char::is_uppercase)
}

fn mark_even_spaces(words: &mut [Word]) {
    for at in 2..words.len() {
        let [first, second, third] = &mut words[at - 2..=at] else {
            continue;
        };
        let is_even = ((second.left - first.right) - (third.left - second.right)).abs() < 0.06 * second.size;
        let has_words = [&*first, second, third]
            .iter()
            .filter(|word| word.text.contains(char::is_alphabetic))
            .count()
            > 1;
        if is_even && has_words && (second.spaces_before, third.spaces_before) == (1, 1) {
            second.is_evenly_spaced = true;
            third.is_evenly_spaced = true;
        }
    }
}

fn push_letters(text: &mut String, letters: &str) {
    if letters.len() == 1 {
        return text.push_str(letters);
    }
    // Lines are reversed as a whole later.
    if contains_rtl(letters) && !letters.contains(|letter: char| letter.is_ascii_alphanumeric()) {
        return text.extend(letters.chars().rev());
    }
    for letter in letters.chars() {
        match letter {
            // Ligatures, and radicals that fonts name instead of the same ideographs.
            '\u{FB00}'..='\u{FB06}' | '\u{2F00}'..='\u{2FDF}' => text.extend(letter.nfkc()),
            '\u{2010}' | '\u{2011}' => text.push('-'),
            '\u{FFFD}' | '\u{FEFF}' | '\u{200B}' => {}
            _ if letter.is_control() => text.push(' '),
            _ => text.push(letter),
        }
    }
}

/// The combining form of an accent: TeX draws accents and their letters one above the other.
fn accent(letters: &str) -> Option<&'static str> {
    Some(match letters {
        "`" => "\u{300}",
        "´" => "\u{301}",
        "ˆ" => "\u{302}",
        "˜" => "\u{303}",
        "¯" => "\u{304}",
        "˘" => "\u{306}",
        "˙" => "\u{307}",
        "¨" => "\u{308}",
        "˚" => "\u{30A}",
        "˝" => "\u{30B}",
        "ˇ" => "\u{30C}",
        "¸" => "\u{327}",
        _ => return None,
    })
}
