//! The parts of a page in reading order: what stands above columns, each column, and what stands below. Pure.
//!
//! Places alone do not tell columns of text from columns of a table. The order of drawing does: programs finish a column of text before
//! they begin the next one, and draw tables row by row. So a column may end wherever drawing goes on further up and to the right.

use super::frames::Strokes;
use super::geometry::{Area, Rule};
use super::phrases::Phrase;

/// A part of so many lines is no cell.
const TALL_LINES_MIN: usize = 8;
/// The lines of the names above figures.
const NAME_LINES_MAX: usize = 4;
/// The space between columns, in type sizes.
const GUTTER_MIN: f32 = 0.5;
/// Splits of one page, and the phrases that are looked at to find one.
const SPLITS_MAX: usize = 64;
const LOOKED_AT_MAX: usize = 200_000;

/// `phrases` and each part are in the order of drawing.
pub fn parts<'a>(phrases: &'a [Phrase], strokes: &Strokes) -> Vec<Vec<&'a Phrase>> {
    let mut parts = Vec::new();
    let mut open = vec![phrases.iter().collect::<Vec<_>>()];
    let mut splits = 0;
    while let Some(part) = open.pop() {
        match (splits < SPLITS_MAX)
            .then(|| split(&part, strokes).or_else(|| split_off_box(&part, strokes)))
            .flatten()
        {
            Some(four) => {
                open.extend(four.into_iter().rev().filter(|part| !part.is_empty()));
                splits += 1;
            }
            None => parts.push(part),
        }
    }
    parts
}

/// What stands above, left, right and below.
fn split<'a>(phrases: &[&'a Phrase], strokes: &Strokes) -> Option<[Vec<&'a Phrase>; 4]> {
    let mut looked_at = 0;
    for at in 1..phrases.len() {
        let (before, after) = phrases.split_at(at);
        let last = before[at - 1];
        let next = after[0];
        if next.left < last.right || next.y > last.y - last.size / 2.0 || looked_at > LOOKED_AT_MAX {
            continue;
        }
        let top = next.y - next.size;
        let bottom = last.y + last.size / 2.0;
        let is_left = |phrase: &&&Phrase| phrase.right < next.left && (top..bottom).contains(&phrase.y);
        let left = &before[at - before.iter().rev().take_while(is_left).count()..];
        let edge = left.iter().map(|phrase| phrase.right).fold(last.right, f32::max);
        let is_right = |phrase: &&&Phrase| phrase.left > edge + GUTTER_MIN * last.size;
        let right = &after[..after.iter().take_while(is_right).count()];
        let gutter = right.iter().map(|phrase| phrase.left).fold(next.left, f32::min);
        looked_at += left.len() + right.len();
        let above = &before[..at - left.len()];
        let below = &after[right.len()..];
        let is_near = |phrase: &Phrase, y: f32| (phrase.y - y).abs() < 3.0 * phrase.size;
        let end = right.iter().map(|phrase| phrase.y).fold(last.y, f32::max);
        let is_after_row = left
            .first()
            .zip(above.last())
            .is_some_and(|(first, above)| above.left > edge && is_near(above, first.y));
        let is_before_row = below.first().is_some_and(|below| is_near(below, end))
            && below
                .iter()
                .take(TALL_LINES_MIN)
                .find(|below| below.right > gutter)
                .is_some_and(|below| below.left > edge);
        if right.is_empty()
            || !are_columns(left, right, is_after_row || is_before_row)
            || are_cells(left, right, (edge, gutter), strokes)
        {
            continue;
        }
        // The left column may begin further up.
        let is_higher =
            |pair: &&[&Phrase]| pair[0].right < gutter && pair[0].y < pair[1].y + 4.0 * pair[1].size;
        let first = above.len()
            - before[..=above.len().min(at - 1)]
                .windows(2)
                .rev()
                .take_while(is_higher)
                .count();
        let first = first
            + (first..above.len())
                .take_while(|&at| at > 0 && before[at].is_level_with(before[at - 1]))
                .count();
        let start = before[first..].iter().map(|phrase| phrase.y).fold(top, f32::min);
        let mut four = [const { Vec::new() }; 4];
        for (number, &phrase) in phrases.iter().enumerate() {
            let part = match () {
                () if (first..at).contains(&number) => 1,
                () if (at..at + right.len()).contains(&number) => 2,
                () if phrase.y < start + phrase.size || (phrase.y < top && number < first) => 0,
                () if phrase.y > bottom => 3,
                () if phrase.left < edge => 1,
                () => 2,
            };
            four[part].push(phrase);
        }
        if !share_rules(&four[1], &four[2], strokes) {
            return Some(four);
        }
        looked_at += phrases.len();
    }
    None
}

/// What stands above a box that text flows around, the box, and the rest. A box is drawn before or after all that text.
fn split_off_box<'a>(phrases: &[&'a Phrase], strokes: &Strokes) -> Option<[Vec<&'a Phrase>; 4]> {
    let passes = phrases.chunk_by(|one, next| next.y > one.y - TALL_LINES_MIN as f32 * one.size);
    passes.take(SPLITS_MAX).find_map(|pass| {
        let orders = pass.first()?.order..=pass.last()?.order;
        let area = Area::around(
            pass.iter()
                .flat_map(|phrase| [(phrase.left, phrase.y), (phrase.right, phrase.y)]),
        );
        let others = phrases
            .iter()
            .copied()
            .filter(|phrase| !orders.contains(&phrase.order));
        let beside: Vec<&Phrase> = others
            .clone()
            .filter(|phrase| (area.low.1..area.high.1).contains(&phrase.y))
            .collect();
        let is_box = beside.len() > 2
            && beside
                .iter()
                .all(|phrase| phrase.right < area.low.0 || phrase.left > area.high.0)
            && 2 * beside.iter().filter(|phrase| phrase.is_prose()).count() > beside.len()
            && (!are_level(&baselines(&beside), &baselines(pass))
                || 2 * pass.iter().filter(|phrase| phrase.is_prose()).count() > pass.len())
            && !share_rules(&beside, pass, strokes);
        is_box.then(|| {
            let (above, rest) = others.partition(|phrase| phrase.y < area.low.1 - phrase.size);
            [above, pass.to_vec(), rest, Vec::new()]
        })
    })
}

/// Whether two sides are parts of the same rows: between their lines, rules run from the middle of one to that of the other.
fn share_rules(one: &[&Phrase], other: &[&Phrase], strokes: &Strokes) -> bool {
    let [one, other] = [one, other].map(|side| {
        Area::around(
            side.iter()
                .map(|phrase| (phrase.left.midpoint(phrase.right), phrase.y)),
        )
    });
    let shared = one.within(other);
    let is_shared = |rule: &&Rule| {
        [one, other]
            .iter()
            .all(|side| rule.covers(side.low.0.midpoint(side.high.0)))
    };
    strokes
        .rules
        .between(shared.low.1, shared.high.1)
        .filter(is_shared)
        .nth(1)
        .is_some()
}

/// Whether two sides are cells of a drawn table: a border in the gap between them meets three rules that cross the gap.
fn are_cells(left: &[&Phrase], right: &[&Phrase], (edge, gutter): (f32, f32), strokes: &Strokes) -> bool {
    let y = right[0].y;
    let start = left.iter().map(|phrase| phrase.left).fold(edge, f32::min);
    let mut borders = strokes
        .borders
        .between(edge, gutter)
        .filter(|border| border.covers(y));
    // Two tables side by side have a border each.
    borders.next().is_some_and(|border| {
        let rules = strokes.rules.between(border.from - 1.0, border.to + 1.0);
        let mut crossing = rules.filter(|rule| rule.covers(start.midpoint(edge)) && rule.covers(gutter));
        crossing.nth(2).is_some() && borders.all(|other| other.at - border.at < GUTTER_MIN * right[0].size)
    })
}

/// Whether two sides are texts of their own. `has_rows_around`: what is drawn before or after them has a part on each side, too.
fn are_columns(left: &[&Phrase], right: &[&Phrase], has_rows_around: bool) -> bool {
    let left_lines = baselines(left);
    let right_lines = baselines(right);
    let is_tall = left_lines.len() >= TALL_LINES_MIN;
    let prose = |side: &[&Phrase]| side.iter().filter(|phrase| phrase.is_prose()).count();
    let values = right.iter().filter(|phrase| phrase.is_value()).count();
    if left_lines.len() < 2 {
        return false;
    }
    // Rows of figures without labels are the other half of the rows at their left. Their names may have more lines.
    let rows = right.chunk_by(|one, next| one.is_level_with(next));
    let unlabelled = rows.filter(|row| row.len() > 1 && row[0].is_value()).count();
    if 2 * unlabelled > left_lines.len()
        && (left_lines.len()..=left_lines.len() + NAME_LINES_MAX).contains(&right_lines.len())
        && are_level(&right_lines, &left_lines)
        && left[0].text != right[0].text
    {
        return false;
    }
    if has_rows(left) && has_rows(right) {
        return true;
    }
    if has_rows_around && (!is_tall || (prose(right) == 0 && values > 0 && !has_rows(right))) {
        // Short sections in columns, or a table of nothing but text: the order is the same.
        return left_lines.len() > 2
            && prose(left) + 1 >= left.len()
            && prose(right) + 1 >= right.len().max(3)
            && values == 0;
    }
    let are_lines_level = are_level(&left_lines, &right_lines);
    let begins_with_words = right.first().is_some_and(|first| !first.is_value());
    // Values on the lines of the left side belong to them, however they are drawn.
    if are_lines_level && 2 * values >= right_lines.len() && !has_rows(right) {
        return false;
    }
    let is_flowing = is_tall && 4 * prose(left) > 3 * left.len();
    (prose(left) > 0 && prose(right) > 0 && (is_tall || values == 0))
        || (right_lines.len() > 1 && (!are_lines_level || is_flowing))
        || (right_lines.len() > 1 && begins_with_words && (has_rows(left) || has_rows(right)))
}

/// Whether most of the other lines are level with one of these lines, or below them all.
fn are_level(lines: &[&Phrase], others: &[&Phrase]) -> bool {
    let is_level = |other: &&&Phrase| {
        let at = lines.partition_point(|line| line.y < other.y - 0.1 * other.size);
        lines
            .get(at)
            .is_none_or(|line| line.y < other.y + 0.1 * other.size)
    };
    4 * others.iter().filter(is_level).count() > 3 * others.len()
}

/// One phrase of each line, from the top.
fn baselines<'a>(side: &[&'a Phrase]) -> Vec<&'a Phrase> {
    let mut lines = side.to_vec();
    lines.sort_by(|one, other| one.y.total_cmp(&other.y));
    lines.dedup_by(|one, other| one.is_level_with(other));
    lines
}

/// Whether several rows are drawn cell by cell.
fn has_rows(side: &[&Phrase]) -> bool {
    let rows = side.chunk_by(|one, next| one.is_level_with(next));
    rows.filter(|row| row.len() > 1).nth(1).is_some()
}
