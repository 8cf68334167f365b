//! The order in which people read lines, and which of them stand in one row. Pure.
//!
//! Columns of prose are read one after the other, tables row by row. A turned page is read as if it were straight.

use super::Line;
use super::regions::{Corners, size};

/// Lines shorter than this many times their height say nothing about how the page is turned.
const TELLING_LENGTH_MIN: f32 = 3.0;
/// From how many times its height on a line is prose rather than a cell.
const PROSE_LENGTH_MIN: f32 = 10.0;
/// Narrowest gap between columns, in heights of a line; rectangles are wider than their text.
const GUTTER_MIN: f32 = 0.5;
/// From which gap on, in heights, rows belong to different parts of the page, whatever columns there are below: a header.
const PART_GAP_MIN: f32 = 1.2;
/// Lines that a column has at least.
const COLUMN_LINES_MIN: usize = 2;
/// From which share of neighbours at the same height on two columns are those of a table.
const ALIGNED_SHARE_MIN: f32 = 0.7;
/// How far apart the middles of two lines in one row may be, in heights.
const ROW_SHIFT_MAX: f32 = 0.4;
/// From which gap on, in heights, what stands in one row are two things rather than two words.
const CELL_GAP_MIN: f32 = 1.0;

/// How many gaps, the widest first, are tried for whether they part columns.
const GAPS_TRIED_MAX: usize = 3;

/// A line on the straightened page.
#[derive(Debug, Clone, Copy)]
struct LinePosition {
    line: usize,
    left: f32,
    right: f32,
    middle: f32,
    height: f32,
}

/// The lines as they are read.
pub fn reading(lines: Vec<Line>) -> Vec<Line> {
    let turn = slope(&lines);
    let places = lines
        .iter()
        .enumerate()
        .map(|(line, found)| place(line, &found.corners, turn));
    let mut order = Vec::with_capacity(lines.len());
    arrange(places.collect(), &mut order);
    let mut lines: Vec<Option<Line>> = lines.into_iter().map(Some).collect();
    order
        .iter()
        .filter_map(|place| lines[place.line].take())
        .collect()
}

/// All text: a row of the picture is a line, and what stands far apart in it is parted by a tab.
pub fn text(lines: &[Line]) -> String {
    let turn = slope(lines);
    let mut text = String::new();
    let mut before: Option<LinePosition> = None;
    for (number, line) in lines.iter().enumerate() {
        let here = place(number, &line.corners, turn);
        text.push_str(match before {
            None => "",
            Some(before) if !is_one_row(&before, &here) || here.left < before.left => "\n",
            Some(before) if here.left - before.right > CELL_GAP_MIN * here.height => "\t",
            Some(_) => " ",
        });
        text.push_str(&line.text);
        before = Some(here);
    }
    text
}

/// How the lines are turned: the median, in radians.
fn slope(lines: &[Line]) -> f32 {
    let long = lines.iter().filter(|line| {
        let (width, height) = size(&line.corners);
        width > height * TELLING_LENGTH_MIN
    });
    let angles = long.map(|line| {
        let [left, right, ..] = line.corners;
        (right.1 - left.1).atan2(right.0 - left.0)
    });
    median(angles.collect())
}

fn place(line: usize, corners: &Corners, turn: f32) -> LinePosition {
    let (sine, cosine) = turn.sin_cos();
    let straight = corners.map(|(x, y)| (x * cosine + y * sine, y * cosine - x * sine));
    let of = |pick: fn(f32, f32) -> f32, side: fn(&(f32, f32)) -> f32| {
        straight.iter().map(side).reduce(pick).unwrap_or_default()
    };
    let top = of(f32::min, |corner| corner.1);
    let bottom = of(f32::max, |corner| corner.1);
    LinePosition {
        line,
        left: of(f32::min, |corner| corner.0),
        right: of(f32::max, |corner| corner.0),
        middle: (top + bottom) / 2.0,
        height: bottom - top,
    }
}

fn arrange(mut places: Vec<LinePosition>, order: &mut Vec<LinePosition>) {
    if places.len() >= 2 * COLUMN_LINES_MIN {
        let height = median(places.iter().map(|place| place.height).collect());
        let gap = widest_gap(&mut places);
        let is_part = gap.is_some_and(|(_, width)| width >= PART_GAP_MIN * height);
        if !is_part && let Some(gutter) = gutter(&mut places) {
            let (left, right) = places.into_iter().partition(|place| place.right <= gutter);
            arrange(left, order);
            return arrange(right, order);
        }
        if let Some((gap, _)) = gap {
            let (upper, lower) = places.into_iter().partition(|place| place.middle < gap);
            arrange(upper, order);
            return arrange(lower, order);
        }
    }
    places.sort_by(|one, other| one.middle.total_cmp(&other.middle));
    while let Some(first) = places.first().copied() {
        let (mut row, rest): (Vec<LinePosition>, _) =
            places.into_iter().partition(|place| is_one_row(&first, place));
        row.sort_by(|one, other| one.left.total_cmp(&other.left));
        order.extend(row);
        places = rest;
    }
}

fn is_one_row(one: &LinePosition, other: &LinePosition) -> bool {
    (one.middle - other.middle).abs() <= ROW_SHIFT_MAX * one.height.min(other.height)
}

/// Where two columns part that are read one after the other.
fn gutter(places: &mut [LinePosition]) -> Option<f32> {
    let height = median(places.iter().map(|place| place.height).collect());
    places.sort_by(|one, other| one.left.total_cmp(&other.left));
    let mut gaps = Vec::new();
    let mut right = f32::MIN;
    for (number, place) in places.iter().enumerate() {
        if number > 0 && place.left - right > GUTTER_MIN * height {
            gaps.push((place.left - right, right, number));
        }
        right = right.max(place.right);
    }
    gaps.sort_by(|one, other| other.0.total_cmp(&one.0));
    let parts_columns = |&&(_, _, number): &&(f32, f32, usize)| {
        let (left, right) = places.split_at(number);
        are_columns(left, right)
    };
    gaps.iter()
        .take(GAPS_TRIED_MAX)
        .find(parts_columns)
        .map(|&(_, right, _)| right)
}

fn are_columns(left: &[LinePosition], right: &[LinePosition]) -> bool {
    let (few, many) = if left.len() < right.len() {
        (left, right)
    } else {
        (right, left)
    };
    if few.len() < COLUMN_LINES_MIN {
        return false;
    }
    let is_prose = |column: &[LinePosition]| {
        let lengths = column
            .iter()
            .map(|place| (place.right - place.left) / place.height);
        median(lengths.collect()) >= PROSE_LENGTH_MIN
    };
    let aligned = few
        .iter()
        .filter(|place| many.iter().any(|other| is_one_row(place, other)));
    let share = aligned.count() as f32 / few.len() as f32;
    share < ALIGNED_SHARE_MIN || (is_prose(left) && is_prose(right))
}

/// The middle of the widest gap between rows, and how wide it is.
fn widest_gap(places: &mut [LinePosition]) -> Option<(f32, f32)> {
    places.sort_by(|one, other| one.middle.total_cmp(&other.middle));
    let gap =
        |pair: &[LinePosition]| pair[1].middle - pair[0].middle - (pair[0].height + pair[1].height) / 2.0;
    let apart = places
        .windows(2)
        .filter(|pair| !is_one_row(&pair[0], &pair[1]))
        .max_by(|one, other| gap(one).total_cmp(&gap(other)))?;
    Some(((apart[0].middle + apart[1].middle) / 2.0, gap(apart)))
}

fn median(mut values: Vec<f32>) -> f32 {
    values.sort_by(f32::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A line whose left upper corner is here, on a page that is turned by this many degrees.
    fn line(text: &str, left: f32, top: f32, width: f32, degrees: f32) -> Line {
        let (sine, cosine) = degrees.to_radians().sin_cos();
        let turned = |x: f32, y: f32| (x * cosine - y * sine, x * sine + y * cosine);
        Line {
            text: text.to_owned(),
            confidence: 1.0,
            corners: [
                turned(left, top),
                turned(left + width, top),
                turned(left + width, top + 24.0),
                turned(left, top + 24.0),
            ],
        }
    }

    fn read(lines: Vec<Line>) -> String {
        text(&reading(lines))
    }

    #[test]
    fn columns_are_read_one_after_the_other_below_their_title() {
        for degrees in [0.0, 3.0, -3.0] {
            let lines = [
                ("d", 500.0, 100.0, 380.0),
                ("b", 60.0, 100.0, 380.0),
                ("title", 60.0, 20.0, 800.0),
                ("e", 500.0, 128.0, 380.0),
                ("c", 60.0, 128.0, 380.0),
                ("f", 500.0, 156.0, 300.0),
            ];
            let lines = lines.map(|(text, left, top, width)| line(text, left, top, width, degrees));
            assert_eq!(read(lines.into()), "title\nb\nc\nd\ne\nf", "{degrees}");
        }
    }

    #[test]
    fn a_header_goes_across_the_columns_below_it() {
        let mut lines = vec![
            line("Tidewatch", 20.0, 12.0, 112.0, 0.0),
            line("Signed in", 856.0, 12.0, 144.0, 0.0),
        ];
        for (row, (menu, text)) in [("One", "all of this is one text"), ("Two", "and so is this")]
            .iter()
            .enumerate()
        {
            lines.push(line(menu, 20.0, 82.0 + row as f32 * 41.0, 70.0, 0.0));
            lines.push(line(text, 216.0, 76.0 + row as f32 * 25.0, 470.0, 0.0));
        }
        let text = read(lines);
        assert_eq!(
            text,
            "Tidewatch\tSigned in\nOne\nTwo\nall of this is one text\nand so is this"
        );
    }

    #[test]
    fn tables_are_read_row_by_row() {
        let cells = (0..12).rev().map(|cell: u8| {
            let row = f32::from(cell / 3);
            let column = f32::from(cell % 3);
            line(
                &cell.to_string(),
                60.0 + column * 200.0,
                100.0 + row * 30.0,
                90.0,
                2.0,
            )
        });
        let text = read(cells.collect());
        assert_eq!(text, "0\t1\t2\n3\t4\t5\n6\t7\t8\n9\t10\t11");
    }

    #[test]
    fn words_that_were_found_apart_are_one_line_and_a_menu_is_not_part_of_the_text() {
        let lines = vec![
            line("there", 268.0, 101.0, 70.0, 0.0),
            line("Hello", 200.0, 100.0, 60.0, 0.0),
            line("all of this is one text", 200.0, 140.0, 400.0, 0.0),
            line("and goes on for three lines", 200.0, 180.0, 400.0, 0.0),
            line("Home", 10.0, 118.0, 60.0, 0.0),
            line("Help", 10.0, 158.0, 60.0, 0.0),
        ];
        let text = read(lines);
        assert_eq!(
            text,
            "Home\nHelp\nHello there\nall of this is one text\nand goes on for three lines"
        );
        assert_eq!(read(Vec::new()), "");
    }
}
