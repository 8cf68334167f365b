//! The styles of an OpenDocument spreadsheet. Pure.
//!
//! The file has the text that each cell shows. Its number styles become format codes only as far as these tell what a number stands for,
//! and whether its sign is shown.

use std::collections::HashMap;

use crate::archive::{Node, attribute};
use crate::workbook::formats::Format;
use crate::workbook::text::Font;

/// How many styles may inherit from each other.
const ANCESTORS_MAX: usize = 16;

/// What a style sets itself.
#[derive(Default)]
struct Style {
    parent: Option<String>,
    number_style: Option<String>,
    is_struck: Option<bool>,
    /// Whether the text is raised, and whether it is lowered.
    position: Option<(bool, bool)>,
    is_hidden: bool,
}

#[derive(Default)]
pub struct Styles {
    styles: HashMap<String, Style>,
    /// The codes and the formats of number styles.
    formats: HashMap<String, (String, Format)>,
    /// The name of the style in hand.
    name: String,
    /// The code of the number style in hand.
    code: Option<String>,
    is_elapsed: bool,
    is_literal: bool,
}

fn is_number_style(name: &str) -> bool {
    matches!(
        name,
        "number-style" | "currency-style" | "percentage-style" | "date-style" | "time-style"
    )
}

impl Styles {
    pub fn take(&mut self, node: &Node<'_>) {
        match (node, &mut self.code) {
            (Node::Start(name, tag), _) if is_number_style(name) => {
                self.name = attribute(tag, "name").unwrap_or_default();
                self.is_elapsed =
                    attribute(tag, "truncate-on-overflow").is_some_and(|value| value == "false");
                self.code = Some(if *name == "percentage-style" { "%" } else { "" }.to_owned());
            }
            (Node::End(name), Some(code)) if is_number_style(name) => {
                let format = Format::coded(code);
                self.formats
                    .insert(self.name.clone(), (std::mem::take(code), format));
                self.code = None;
            }
            // The style for positive numbers; the one in hand is for the others.
            (Node::Start("map", tag), Some(code)) => {
                let other = attribute(tag, "apply-style-name").and_then(|name| self.formats.get(&name));
                if let Some((other, _)) = other.filter(|(other, _)| !other.contains(';')) {
                    code.insert_str(code.rfind(';').map_or(0, |at| at + 1), &format!("{other};"));
                }
            }
            (Node::Start("text", _), Some(_)) => self.is_literal = true,
            (Node::End("text"), _) => self.is_literal = false,
            (Node::Text(text), Some(code)) if self.is_literal => {
                let signs = text
                    .chars()
                    .filter(|letter| !letter.is_whitespace() && *letter != ';');
                code.extend(signs.flat_map(|letter| ['\\', letter]));
            }
            (Node::Start(name, _), Some(code)) => code.push_str(match *name {
                "number" | "scientific-number" | "fraction" => "0",
                "hours" | "minutes" | "seconds" if self.is_elapsed => "[h]",
                "year" => "yy",
                "month" => "mmm",
                "day" => "d",
                // Like a month, a weekday is only a part of a date.
                "day-of-week" | "quarter" | "week-of-year" => "mmm",
                "hours" => "h",
                "minutes" | "seconds" => "s",
                _ => "",
            }),
            (Node::Start("style", tag), None) => {
                self.name = attribute(tag, "name").unwrap_or_default();
                let style = Style {
                    parent: attribute(tag, "parent-style-name"),
                    number_style: attribute(tag, "data-style-name"),
                    ..Style::default()
                };
                self.styles.insert(self.name.clone(), style);
            }
            (Node::End("style"), None) => self.name.clear(),
            (Node::Start("text-properties" | "table-properties", tag), None) => {
                if let Some(style) = self.styles.get_mut(&self.name) {
                    style.is_hidden |= attribute(tag, "display").is_some_and(|value| value == "false");
                    let line = attribute(tag, "text-line-through-style")
                        .or_else(|| attribute(tag, "text-line-through-type"));
                    style.is_struck = line.map(|line| line != "none");
                    // `super 58%`, `sub 58%` or `-33% 58%`.
                    style.position = attribute(tag, "text-position").map(|position| {
                        let is_raised = position.starts_with("super")
                            || position.starts_with(|first| matches!(first, '1'..='9'));
                        (
                            is_raised,
                            position.starts_with("sub") || position.starts_with('-'),
                        )
                    });
                }
            }
            _ => {}
        }
    }

    /// A style and those from which it inherits.
    fn line(&self, name: &str) -> impl Iterator<Item = &Style> {
        let parent = |style: &&Style| self.styles.get(style.parent.as_ref()?);
        std::iter::successors(self.styles.get(name), parent).take(ANCESTORS_MAX)
    }

    /// The font of a text in this style, within a text in the font `around`.
    pub fn font(&self, name: &str, around: Font) -> Font {
        let position = self.line(name).find_map(|style| style.position);
        let (is_raised, is_lowered) = position.unwrap_or((around.is_raised, around.is_lowered));
        Font {
            is_struck: self
                .line(name)
                .find_map(|style| style.is_struck)
                .unwrap_or(around.is_struck),
            is_raised,
            is_lowered,
        }
    }

    pub fn format(&self, name: &str) -> Option<&Format> {
        let name = self.line(name).find_map(|style| style.number_style.as_ref())?;
        self.formats.get(name).map(|(_, format)| format)
    }

    pub fn hides_sheet(&self, name: &str) -> bool {
        self.line(name).any(|style| style.is_hidden)
    }

    pub fn inherits(&self, name: &str, ancestor: &str) -> bool {
        name == ancestor
            || self
                .line(name)
                .any(|style| style.parent.as_deref() == Some(ancestor))
    }
}
