//! The styles of OpenDocument, as far as they decide what people see. Pure.

use std::collections::HashMap;

use quick_xml::events::BytesStart;

use crate::archive::attribute;
use crate::seen::Font;

/// Parents in which a property is looked for.
const PARENTS_MAX: usize = 32;
const PROPERTIES: [&str; 10] = [
    "parent-style-name",
    "list-style-name",
    "text-position",
    "text-line-through-style",
    "text-line-through-type",
    "display",
    "background-objects-visible",
    "display-date-time",
    "display-footer",
    "display-header",
];

/// By family and name.
#[derive(Default)]
pub struct Styles {
    known: HashMap<String, HashMap<&'static str, String>>,
    current: String,
}

impl Styles {
    /// Takes the element of a style, or one with its properties.
    pub fn take(&mut self, element: &str, tag: &BytesStart<'_>) {
        if element.ends_with("style") {
            let [family, name] = ["family", "name"].map(|name| attribute(tag, name).unwrap_or_default());
            self.current = format!("{family} {name}");
            self.known.remove(&self.current);
        }
        let properties = PROPERTIES
            .into_iter()
            .filter_map(|name| Some((name, attribute(tag, name)?)));
        self.known
            .entry(self.current.clone())
            .or_default()
            .extend(properties);
    }

    /// Ends a style, so that other properties are not taken for its own.
    pub fn end(&mut self) {
        self.current.clear();
    }

    /// A property of a style, or of its nearest parent that has it.
    pub fn property<'a>(&'a self, family: &str, mut name: &'a str, property: &str) -> Option<&'a str> {
        for _ in 0..PARENTS_MAX {
            let style = self.known.get(&format!("{family} {name}"))?;
            match style.get(property) {
                Some(value) => return Some(value),
                None => name = style.get("parent-style-name")?,
            }
        }
        None
    }

    /// The font of text in a style, within text in another font.
    pub fn font(&self, family: &str, name: &str, mut font: Font) -> Font {
        let property = |property: &str| self.property(family, name, property);
        // "super 58%", "-33% 58%"
        if let Some(position) =
            property("text-position").and_then(|position| position.split(['%', ' ']).next())
        {
            let lift = position.parse::<f32>().unwrap_or_default();
            font.look.is_raised = position == "super" || lift > 0.0;
            font.is_lowered = position == "sub" || lift < 0.0;
        }
        if let Some(line) = property("text-line-through-style").or_else(|| property("text-line-through-type"))
        {
            font.look.is_struck = line != "none";
        }
        if let Some(display) = property("display") {
            font.look.is_hidden = matches!(display, "none" | "false");
        }
        font
    }
}
