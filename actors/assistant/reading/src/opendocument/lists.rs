//! The numbers of headings, clauses and list items, which OpenDocument leaves to the reader. Pure.

use std::collections::HashMap;

use quick_xml::events::BytesStart;

use crate::archive::attribute;
use crate::flow::BULLET;
use crate::numbering;

const LEVELS_MAX: usize = 10;
/// Longest text around a number, in characters.
const AFFIX_CHARS_MAX: usize = 100;

/// How a level of a list is numbered.
#[derive(Clone, Default)]
struct Level {
    /// The label, with `%2%` for the number of level 2.
    pattern: String,
    /// For [`numbering::written`]; empty for a level without numbers.
    format: String,
    start: i64,
}

/// A list that has begun.
struct Open {
    style: String,
    /// Its place in [`Lists::counts`].
    counts: usize,
    /// Whether the current item still has to show its label.
    is_label_due: bool,
    start: Option<i64>,
}

#[derive(Default)]
pub struct Lists {
    /// By the name of their style and their depth, from 0.
    levels: HashMap<(String, usize), Level>,
    /// The style whose levels are being read.
    style: String,
    /// The style of headings.
    outline: String,
    /// For each list, with those that continue it: the last number of each level.
    counts: Vec<[Option<i64>; LEVELS_MAX]>,
    by_id: HashMap<String, usize>,
    by_style: HashMap<String, usize>,
    open: Vec<Open>,
    suspended: Vec<Vec<Open>>,
}

fn number(tag: &BytesStart<'_>, name: &str) -> Option<i64> {
    attribute(tag, name)?.parse::<u32>().ok().map(i64::from)
}

fn is_true(tag: &BytesStart<'_>, name: &str) -> bool {
    attribute(tag, name).is_some_and(|value| value == "true")
}

impl Lists {
    pub fn start(&mut self, element: &str, tag: &BytesStart<'_>) {
        match element {
            "list-style" => self.style = attribute(tag, "name").unwrap_or_default(),
            "outline-style" => {
                self.style = attribute(tag, "name").unwrap_or_else(|| "Outline".to_owned());
                self.outline = self.style.clone();
            }
            "list-level-style-number"
            | "outline-level-style"
            | "list-level-style-bullet"
            | "list-level-style-image" => {
                let level = (number(tag, "level").unwrap_or(1) as usize).clamp(1, LEVELS_MAX);
                let defined = if element.ends_with("bullet") || element.ends_with("image") {
                    Level {
                        pattern: BULLET.to_owned(),
                        ..Level::default()
                    }
                } else {
                    numbered(level, tag)
                };
                self.levels.insert((self.style.clone(), level - 1), defined);
            }
            "list" | "numbered-paragraph" => self.begin_list(tag),
            "list-item" | "list-header" => {
                if let Some(list) = self.open.last_mut() {
                    list.is_label_due = element == "list-item";
                    list.start = number(tag, "start-value");
                }
            }
            _ => {}
        }
    }

    fn begin_list(&mut self, tag: &BytesStart<'_>) {
        let outer = self.open.last();
        let style = attribute(tag, "style-name")
            .or_else(|| Some(outer?.style.clone()))
            .unwrap_or_default();
        let id = attribute(tag, "id").or_else(|| attribute(tag, "list-id"));
        let continued = match attribute(tag, "continue-list").or_else(|| attribute(tag, "list-id")) {
            Some(id) => self.by_id.get(&id),
            None => {
                if is_true(tag, "continue-numbering") || style == self.outline {
                    self.by_style.get(&style)
                } else {
                    None
                }
            }
        };
        let known = outer.map(|outer| outer.counts).or(continued.copied());
        let counts = known.unwrap_or_else(|| self.new_counts());
        self.by_id.extend(id.map(|id| (id, counts)));
        self.by_style.insert(style.clone(), counts);
        self.open.push(Open {
            style,
            counts,
            is_label_due: true,
            start: number(tag, "start-value"),
        });
    }

    fn new_counts(&mut self) -> usize {
        self.counts.push(Default::default());
        self.counts.len() - 1
    }

    /// Sets the open lists aside for a note or a text box, until [`Lists::resume`].
    pub fn suspend(&mut self) {
        self.suspended.push(std::mem::take(&mut self.open));
    }

    pub fn resume(&mut self) {
        self.open = self.suspended.pop().unwrap_or_default();
    }

    pub fn end_list(&mut self) {
        self.open.pop();
    }

    /// The label of a paragraph that begins, with its depth. `own_style` is the list style of the paragraph's style.
    pub fn label(
        &mut self,
        tag: &BytesStart<'_>,
        heading: usize,
        own_style: Option<&str>,
    ) -> Option<(String, usize)> {
        let depth = self.open.len().saturating_sub(1);
        let (style, counts, depth, start) = match self.open.last_mut() {
            Some(list) => {
                std::mem::take(&mut list.is_label_due).then_some(())?;
                let style = Some(list.style.as_str())
                    .filter(|style| !style.is_empty())
                    .or(own_style);
                (
                    style.unwrap_or_default().to_owned(),
                    list.counts,
                    depth,
                    list.start,
                )
            }
            None if heading > 0 && own_style != Some("") && !is_true(tag, "is-list-header") => {
                let counts = self
                    .by_style
                    .get(&self.outline)
                    .copied()
                    .unwrap_or_else(|| self.new_counts());
                self.by_style.insert(self.outline.clone(), counts);
                (
                    self.outline.clone(),
                    counts,
                    heading - 1,
                    number(tag, "start-value"),
                )
            }
            None => return None,
        };
        let depth = depth.min(LEVELS_MAX - 1);
        let level = |depth: usize| self.levels.get(&(style.clone(), depth));
        let Some(own) = level(depth) else {
            return Some((BULLET.to_owned(), depth));
        };
        let counts = self.counts.get_mut(counts)?;
        let start = start.or(is_true(tag, "restart-numbering").then_some(own.start));
        counts[depth] = start.or(counts[depth].map(|last| last + 1));
        counts[depth + 1..].fill(None);
        let mut label = own.pattern.clone();
        for (at, count) in counts.iter_mut().enumerate().take(depth + 1) {
            let Some(level) = level(at) else { continue };
            let count = *count.get_or_insert(level.start);
            let place = format!("%{}%", at + 1);
            label = if level.format.is_empty() {
                label.replace(&format!("{place}.%"), "%").replace(&place, "")
            } else {
                label.replace(&place, &numbering::written(count, &level.format))
            };
        }
        Some((label, depth))
    }
}

fn numbered(level: usize, tag: &BytesStart<'_>) -> Level {
    let text =
        |name: &str| attribute(tag, name).map(|text| text.chars().take(AFFIX_CHARS_MAX).collect::<String>());
    let shown = (number(tag, "display-levels").unwrap_or(1) as usize).clamp(1, level);
    let numbers: Vec<String> = (level + 1 - shown..=level)
        .map(|level| format!("%{level}%"))
        .collect();
    let [prefix, suffix, format] =
        ["num-prefix", "num-suffix", "num-format"].map(|name| text(name).unwrap_or_default());
    let format = match format.as_str() {
        "a" if !is_true(tag, "num-letter-sync") => "ab",
        "A" if !is_true(tag, "num-letter-sync") => "AB",
        // "01, 02, 03, ..."
        format => format.split(',').next().unwrap_or_default(),
    };
    Level {
        pattern: text("num-list-format").unwrap_or_else(|| prefix + &numbers.join(".") + &suffix),
        format: format.to_owned(),
        start: number(tag, "start-value").unwrap_or(1),
    }
}
