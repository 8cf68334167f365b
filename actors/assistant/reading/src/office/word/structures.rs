//! The structures in a text of Word 97 (DOC) that hold its characters, styles and lists ([MS-DOC], section 2.9). Pure.

use std::collections::{BTreeMap, HashMap};

use super::lists::{LEVELS, Level, List, PATTERN_CHARS_MAX};
use super::styles::{BASES_MAX, Properties};
use crate::office::metafile::{long, short};
use crate::office::symbols;

const PAGE_BYTES: usize = 512;

/// The characters in UTF-16, each with its place in the main stream.
pub fn characters<'a>(main: &'a [u8], mut clx: &'a [u8]) -> Option<impl Iterator<Item = (usize, u16)> + 'a> {
    while clx.first() == Some(&1) {
        clx = clx.get(3 + usize::from(short(clx, 1)?)..)?;
    }
    let count = long(clx, 1)? as usize / 12;
    let pieces = clx.get(5..)?;
    let western = Vec::from_iter(
        encoding_rs::WINDOWS_1252
            .decode(&Vec::from_iter(0..=u8::MAX))
            .0
            .encode_utf16(),
    );
    let western: [u16; 256] = western.try_into().ok()?;
    let piece = move |at: usize| {
        let length = long(pieces, 4 * at + 4)?.checked_sub(long(pieces, 4 * at)?)? as usize;
        let place = long(pieces, 4 * count + 8 * at + 6)? as usize;
        let is_narrow = place & 0x4000_0000 != 0;
        let start = place & 0x3FFF_FFFF;
        Some((0..length).map_while(move |at| {
            if is_narrow {
                Some((start / 2 + at, western[usize::from(*main.get(start / 2 + at)?)]))
            } else {
                Some((start + 2 * at, short(main, start + 2 * at)?))
            }
        }))
    };
    Some((0..count).map_while(piece).flatten())
}

/// The properties of paragraphs or of runs, by the place where these end.
pub fn read_settings<'a>(
    main: &'a [u8],
    (pages, bytes): (&[u8], usize),
    of_runs: bool,
) -> Option<BTreeMap<usize, &'a [u8]>> {
    let count = bytes / 8;
    let mut settings = BTreeMap::new();
    for at in 0..count.min(main.len() / PAGE_BYTES) {
        let start = (long(pages, 4 * (count + 1 + at))? as usize & 0x3F_FFFF) * PAGE_BYTES;
        let page = main.get(start..start + PAGE_BYTES)?;
        let entries = usize::from(*page.last()?);
        for at in 0..entries {
            let words = usize::from(*page.get(4 * (entries + 1) + if of_runs { at } else { 13 * at })?);
            let own = match page.get(2 * words..)? {
                _ if words == 0 => &page[..0],
                [bytes, rest @ ..] if of_runs => rest.get(..usize::from(*bytes))?,
                [0, words, rest @ ..] => rest.get(..2 * usize::from(*words))?,
                rest => rest.get(1..2 * usize::from(*rest.first()?))?,
            };
            settings.insert(long(page, 4 * at + 4)? as usize, own);
        }
    }
    Some(settings)
}

/// The styles by their numbers, with all that they inherit.
pub fn read_styles(sheet: &[u8]) -> Option<Vec<Properties>> {
    let mut at = 2 + usize::from(short(sheet, 0)?);
    let head_bytes = usize::from(short(sheet, 4)?);
    let counted = |bytes, at: usize| <[u8]>::get(bytes, at + 2..at + 2 + usize::from(short(bytes, at)?));
    let mut styles = Vec::new();
    for _ in 0..short(sheet, 2)? {
        let style = counted(sheet, at)?;
        at += 2 + style.len().next_multiple_of(2);
        let own = || {
            let kind = short(style, 2)?;
            let start = head_bytes + 4 + 2 * usize::from(short(style, head_bytes)?);
            let first = counted(style, start)?;
            let settings = match kind & 0xF {
                1 => [
                    first.get(2..)?,
                    counted(style, start + 2 + first.len().next_multiple_of(2))?,
                ],
                2 => [first, &first[..0]],
                _ => return None,
            };
            Some((usize::from(kind >> 4), settings))
        };
        styles.push(own());
    }
    let inherited = styles.iter().map(|style| {
        let bases = std::iter::successors(*style, |(base, _)| *styles.get(*base)?);
        let settings = Vec::from_iter(bases.take(BASES_MAX).flat_map(|(_, settings)| settings));
        settings
            .into_iter()
            .rfold(Properties::default(), |properties, own| {
                changed(properties, own, &[])
            })
    });
    Some(inherited.collect())
}

/// Properties after a list of changes (Sprm).
pub fn changed(mut properties: Properties, changes: &[u8], styles: &[Properties]) -> Properties {
    let mut at = 0;
    while let Some((code, &first)) = short(changes, at).zip(changes.get(at + 2)) {
        let number = short(changes, at + 2).unwrap_or_default();
        // With the highest bit, the value is relative to that of the style.
        let toggled =
            |before: Option<bool>| Some((first & 1 == 1) != (first >= 0x80 && before == Some(true)));
        match code {
            0x260A => properties.list_level = Some(usize::from(first)),
            0x460B => properties.list = Some(number.into()),
            0x083C => properties.is_hidden = toggled(properties.is_hidden),
            0x0837 => properties.is_struck = toggled(properties.is_struck),
            0x2A53 => properties.is_struck_twice = Some(first == 1),
            0x2A48 => properties.script = Some(i8::from(first == 1) - i8::from(first == 2)),
            0x4845 => properties.position = Some(f32::from(number as i16) / 2.0),
            0x4A30 => styles
                .get(usize::from(number))
                .into_iter()
                .for_each(|style| properties.set_style(style)),
            _ => {}
        }
        at += 2 + [1, 1, 2, 4, 2, 2, 1 + usize::from(first), 3][usize::from(code >> 13)];
    }
    properties
}

pub fn read_lists(definitions: &[u8], lists: &[u8]) -> Option<HashMap<u32, List>> {
    let count = usize::from(short(definitions, 0)?);
    let (heads, mut rest) = definitions.get(2..)?.split_at_checked(28 * count)?;
    let mut defined = HashMap::new();
    for head in heads.chunks(28) {
        let mut levels: [Level; LEVELS] = Default::default();
        for level in levels.iter_mut().take(if head[26] & 1 == 0 { LEVELS } else { 1 }) {
            *level = read_level(&mut rest)?;
        }
        defined.insert(long(head, 0)?, levels);
    }
    let (heads, mut rest) = lists
        .get(4..)?
        .split_at_checked(16 * usize::from(short(lists, 0)?))?;
    let mut known = HashMap::new();
    for (id, head) in (1..).zip(heads.chunks(16)) {
        let definition = long(head, 0)?;
        let mut list = List {
            definition,
            levels: defined.get(&definition).cloned().unwrap_or_default(),
            ..List::default()
        };
        rest = rest.get(4..).unwrap_or_default();
        for _ in 0..head[12] {
            let start = long(rest, 0)? as i32;
            let flags = long(rest, 4)?;
            let at = (flags as usize & 0xF).min(LEVELS - 1);
            rest = rest.get(8..)?;
            list.restarts[at] = flags & 0x10 != 0;
            if flags & 0x20 != 0 {
                list.levels[at] = read_level(&mut rest)?;
            } else if list.restarts[at] {
                list.levels[at].start = start.into();
            }
        }
        known.insert(id, list);
    }
    Some(known)
}

/// Takes a level (LVL) from the front.
fn read_level(rest: &mut &[u8]) -> Option<Level> {
    let head: [u8; 28] = *rest.first_chunk()?;
    let start = head.len() + usize::from(head[24]) + usize::from(head[25]);
    let count = usize::from(short(rest, start)?);
    let units = (1..=count.min(PATTERN_CHARS_MAX)).map_while(|at| short(rest, start + 2 * at));
    let pattern =
        String::from_iter(
            char::decode_utf16(units)
                .flatten()
                .map(|letter| match letter as usize {
                    level @ ..LEVELS => format!("%{}", level + 1),
                    _ => letter.to_string(),
                }),
        );
    *rest = rest.get(start + 2 + 2 * count..)?;
    let format = match head[4] {
        1 => "upperRoman",
        2 => "lowerRoman",
        3 => "upperLetter",
        4 => "lowerLetter",
        5 => "ordinal",
        11 | 37 | 39 => "chineseCounting",
        18 => "decimalEnclosedCircle",
        22 => "decimalZero",
        23 => "bullet",
        58 => "russianLower",
        59 => "russianUpper",
        255 => "none",
        _ => "decimal",
    };
    Some(Level {
        start: (long(&head, 0)? as i32).into(),
        format: format.to_owned(),
        pattern: symbols::shown(&pattern, ""),
        is_legal: head[5] & 0x04 != 0,
        restarted_by: (head[5] & 0x08 != 0).then_some(head[26].into()),
        style: None,
    })
}
