//! The numbers of Word's clauses and list items, counted as Word does (ECMA-376, part 1, 17.9). Pure.

use std::collections::HashMap;

use super::styles::{Properties, Styles};
use crate::numbering::written;
use crate::office::element::Element;
use crate::office::symbols;

pub const LEVELS: usize = 9;
/// Longest pattern of a number, such as `§ %1`.
pub const PATTERN_CHARS_MAX: usize = 255;

/// What stands in front of a paragraph.
pub enum Label {
    /// With its level.
    Bullet(usize),
    Number(String),
}

#[derive(Clone, Default)]
pub struct Level {
    pub start: i64,
    pub format: String,
    pub pattern: String,
    /// Whether all numbers in the pattern are written in digits.
    pub is_legal: bool,
    /// Only so many of the levels above begin this one again.
    pub restarted_by: Option<usize>,
    pub style: Option<String>,
}

impl Level {
    fn new(level: &Element) -> Self {
        let pattern = level.value("lvlText").unwrap_or_default();
        Self {
            start: level.count::<i32>("start").unwrap_or_default().into(),
            format: level.value("numFmt").unwrap_or_default().to_owned(),
            pattern: symbols::shown(&String::from_iter(pattern.chars().take(PATTERN_CHARS_MAX)), ""),
            is_legal: level.switch("isLgl") == Some(true),
            restarted_by: level.count("lvlRestart"),
            style: level.value("pStyle").map(str::to_owned),
        }
    }
}

#[derive(Default)]
pub struct List {
    /// Lists with the same definition go on counting from each other.
    pub definition: u32,
    pub levels: [Level; LEVELS],
    /// The levels that begin again where the list first uses them.
    pub restarts: [bool; LEVELS],
}

#[derive(Default)]
pub struct Lists {
    /// By their ids.
    pub known: HashMap<u32, List>,
    /// The last number of each level, by definition.
    counts: HashMap<u32, [Option<i64>; LEVELS]>,
}

impl Lists {
    pub fn new(file: &Element, styles: &Styles) -> Self {
        let by_id = |name: &'static str, id: &str| -> HashMap<u32, &Element> {
            file.all(name)
                .filter_map(|element| Some((element.number(id)?, element)))
                .collect()
        };
        let definitions = by_id("abstractNum", "abstractNumId");
        let lists = by_id("num", "numId");
        let place = |level: &Element| level.number::<usize>("ilvl").filter(|at| *at < LEVELS);
        let mut known = HashMap::new();
        for (id, own) in &lists {
            let named: u32 = own.count("abstractNumId").unwrap_or_default();
            // A definition may only name a style, whose list has the levels.
            let linked = || {
                let style = styles.get(definitions.get(&named)?.value("numStyleLink")?)?;
                lists.get(&style.list?)?.count("abstractNumId")
            };
            let mut list = List {
                definition: linked().unwrap_or(named),
                ..List::default()
            };
            for level in definitions
                .get(&list.definition)
                .into_iter()
                .flat_map(|found| found.all("lvl"))
            {
                if let Some(at) = place(level) {
                    list.levels[at] = Level::new(level);
                }
            }
            for (at, change) in own
                .all("lvlOverride")
                .filter_map(|change| Some((place(change)?, change)))
            {
                if let Some(level) = change.child("lvl") {
                    list.levels[at] = Level::new(level);
                }
                if let Some(start) = change.count::<i32>("startOverride") {
                    list.levels[at].start = start.into();
                    list.restarts[at] = true;
                }
            }
            known.insert(*id, list);
        }
        Self {
            known,
            counts: HashMap::new(),
        }
    }

    /// Counts a paragraph, if it belongs to a list.
    pub fn next(&mut self, paragraph: &Properties) -> Option<Label> {
        let list = self.known.get_mut(&paragraph.list.filter(|list| *list != 0)?)?;
        let by_style = || {
            list.levels
                .iter()
                .position(|level| level.style.is_some() && level.style == paragraph.list_style)
        };
        let at = paragraph
            .list_level
            .or_else(by_style)
            .unwrap_or_default()
            .min(LEVELS - 1);
        let counts = self.counts.entry(list.definition).or_default();
        for (other, (count, level)) in counts.iter_mut().zip(&list.levels).enumerate() {
            if other <= at && std::mem::take(&mut list.restarts[other]) {
                *count = None;
            }
            *count = match *count {
                None if other <= at => Some(level.start),
                Some(count) if other == at => Some(count + 1),
                _ if other > at && level.restarted_by.is_none_or(|levels| at < levels) => None,
                count => count,
            };
        }
        let own = &list.levels[at];
        if own.format == "bullet" {
            return Some(Label::Bullet(at));
        }
        let mut label = own.pattern.clone();
        for (place, (count, level)) in (1..).zip(counts.iter().zip(&list.levels)) {
            let is_digits = own.is_legal && level.format != "decimalZero";
            let format = if is_digits { "decimal" } else { &level.format };
            label = label.replace(
                &format!("%{place}"),
                &number(count.unwrap_or(level.start), format),
            );
        }
        Some(Label::Number(label))
    }
}

/// A number in one of Word's formats. Formats that spell numbers out give digits.
pub fn number(number: i64, format: &str) -> String {
    let of = |signs: &str| {
        let sign = usize::try_from(number - 1)
            .ok()
            .and_then(|at| signs.chars().nth(at));
        sign.map_or_else(|| number.to_string(), String::from)
    };
    match format {
        "none" | "bullet" => String::new(),
        "decimalZero" => written(number, "01"),
        "lowerLetter" => written(number, "a"),
        "upperLetter" => written(number, "A"),
        "lowerRoman" => written(number, "i"),
        "upperRoman" => written(number, "I"),
        "ordinal" => format!("{number}."),
        "chicago" => of("*†‡§"),
        "russianLower" => of("абвгдежзиклмнопрстуфхцчшщыэюя"),
        "russianUpper" => of("АБВГДЕЖЗИКЛМНОПРСТУФХЦЧШЩЫЭЮЯ"),
        "decimalEnclosedCircle" | "decimalEnclosedCircleChinese" => of("①②③④⑤⑥⑦⑧⑨⑩⑪⑫⑬⑭⑮⑯⑰⑱⑲⑳"),
        "ideographTraditional" => of("甲乙丙丁戊己庚辛壬癸"),
        "ganada" => of("가나다라마바사아자차카타파하"),
        "aiueoFullWidth" => of("アイウエオカキクケコサシスセソタチツテト"),
        "chineseCounting" | "chineseCountingThousand" | "japaneseCounting" | "taiwaneseCountingThousand"
            if (1..100).contains(&number) =>
        {
            let digit = |digit: i64| {
                "一二三四五六七八九"
                    .chars()
                    .zip(1..)
                    .find(|(_, at)| *at == digit)
                    .map(|(sign, _)| sign)
            };
            let signs = [
                if number >= 20 { digit(number / 10) } else { None },
                (number >= 10).then_some('十'),
                digit(number % 10),
            ];
            signs.into_iter().flatten().collect()
        }
        _ => number.to_string(),
    }
}
