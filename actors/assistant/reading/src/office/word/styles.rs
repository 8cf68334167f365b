//! How paragraphs and runs of Word are set, by their styles and by their own properties. Pure.

use std::collections::HashMap;

use crate::office::element::Element;
use crate::office::symbols;

/// Styles that are based on each other: they may form a circle.
pub const BASES_MAX: usize = 32;

/// What is not set is inherited.
#[derive(Debug, Clone, Default)]
pub struct Properties {
    pub is_hidden: Option<bool>,
    pub is_struck: Option<bool>,
    pub is_struck_twice: Option<bool>,
    /// 1 for superscript, -1 for subscript.
    pub script: Option<i8>,
    /// Above the baseline, in points.
    pub position: Option<f32>,
    /// Empty for a font with letters.
    pub symbol_font: Option<String>,
    /// From 0; 9 is body text.
    pub outline_level: Option<usize>,
    pub list: Option<u32>,
    pub list_level: Option<usize>,
    /// The style that names the list, by which the list may know the level.
    pub list_style: Option<String>,
}

impl Properties {
    /// Takes over what the properties of a run set.
    fn set_run(&mut self, run: &Element) {
        for property in &run.children {
            let value = property.attribute("val").unwrap_or_default();
            let is_on = property.flag("val").or(Some(true));
            match property.name.as_str() {
                "vanish" => self.is_hidden = is_on,
                "strike" => self.is_struck = is_on,
                "dstrike" => self.is_struck_twice = is_on,
                "vertAlign" => {
                    self.script = Some(i8::from(value == "superscript") - i8::from(value == "subscript"))
                }
                "position" => {
                    self.position = match value.strip_suffix("pt") {
                        Some(points) => points.parse().ok(),
                        None => value.parse().ok().map(|halves: f32| halves / 2.0),
                    }
                }
                "rFonts" => {
                    if let Some(font) = property.attribute("ascii") {
                        self.symbol_font =
                            Some(if symbols::is_symbolic(font) { font } else { "" }.to_owned());
                    }
                }
                _ => {}
            }
        }
    }

    /// Takes over what the style of a run sets. What the style of its paragraph switches on as well is off (ECMA-376, part 1, 17.7.3).
    pub fn set_style(&mut self, style: &Self) {
        let toggled =
            |first: Option<bool>, second: Option<bool>| Some((first == Some(true)) != (second == Some(true)));
        self.is_hidden = toggled(style.is_hidden, self.is_hidden);
        self.is_struck = toggled(style.is_struck, self.is_struck);
        self.is_struck_twice = style.is_struck_twice.or(self.is_struck_twice);
        self.script = style.script.or(self.script);
        self.position = style.position.or(self.position);
        self.symbol_font = style.symbol_font.clone().or(self.symbol_font.take());
    }

    /// Takes over what the properties of a paragraph set.
    fn set_paragraph(&mut self, paragraph: &Element, style: Option<&str>) {
        self.outline_level = paragraph.count("outlineLvl").or(self.outline_level);
        if let Some(list) = paragraph.child("numPr") {
            self.list = list.count("numId").or(self.list);
            self.list_level = list.count("ilvl").or(self.list_level);
            self.list_style = style.map(str::to_owned).or(self.list_style.take());
        }
    }
}

#[derive(Default)]
pub struct Styles {
    /// By their ids, with all that they inherit.
    known: HashMap<String, Properties>,
    /// That of paragraphs without a style.
    usual: String,
}

impl Styles {
    pub fn new(file: &Element) -> Self {
        let by_id: HashMap<&str, &Element> = file
            .all("style")
            .filter_map(|style| Some((style.attribute("styleId")?, style)))
            .collect();
        let mut styles = Self::default();
        for (id, style) in &by_id {
            let bases =
                std::iter::successors(Some(*style), |style| by_id.get(style.value("basedOn")?).copied());
            let mut properties = Properties::default();
            for base in Vec::from_iter(bases.take(BASES_MAX)).into_iter().rev() {
                properties.outline_level = base
                    .value("name")
                    .and_then(outline_level)
                    .or(properties.outline_level);
                base.all("pPr")
                    .for_each(|own| properties.set_paragraph(own, base.attribute("styleId")));
                base.all("rPr").for_each(|own| properties.set_run(own));
            }
            if style.flag("default") == Some(true) && style.attribute("type") == Some("paragraph") {
                styles.usual = (*id).to_owned();
            }
            styles.known.insert((*id).to_owned(), properties);
        }
        styles
    }

    pub fn get(&self, id: &str) -> Option<&Properties> {
        self.known.get(id)
    }

    pub fn of_paragraph(&self, paragraph: &Element) -> Properties {
        let own = paragraph.child("pPr");
        let id = own.and_then(|own| own.value("pStyle")).unwrap_or(&self.usual);
        let mut properties = self.get(id).cloned().unwrap_or_else(|| Properties {
            outline_level: outline_level(id),
            ..Properties::default()
        });
        if let Some(own) = own {
            properties.set_paragraph(own, None);
        }
        properties
    }

    /// The properties of a run, or of the mark at the end of a paragraph.
    pub fn of_run(&self, run: &Element, paragraph: &Properties) -> Properties {
        let mut properties = paragraph.clone();
        let Some(own) = run.child("rPr") else {
            return properties;
        };
        if let Some(style) = own.value("rStyle").and_then(|id| self.get(id)) {
            properties.set_style(style);
        }
        properties.set_run(own);
        properties
    }
}

/// The level of a built-in style, whose name is English in the files of every language.
fn outline_level(name: &str) -> Option<usize> {
    match name.to_ascii_lowercase().as_str() {
        "title" => Some(0),
        name => name
            .strip_prefix("heading")?
            .trim()
            .parse::<usize>()
            .ok()?
            .checked_sub(1),
    }
}
