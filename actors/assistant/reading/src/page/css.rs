//! The style sheets within a page, as far as they decide what people see in a desktop browser. Pure.
//!
//! Selectors of types, classes and ids count, also within ancestors. Rules with other selectors, such as `:hover`, are ignored.

use std::collections::HashMap;

/// The width of the window for `@media`.
const WINDOW_PIXELS: f32 = 1280.0;
/// Rules for one type, class or id.
const RULES_MAX: usize = 256;
/// Ancestors in which a selector is looked for.
const ANCESTORS_MAX: usize = 64;
const PROPERTIES: [&str; 14] = [
    "display",
    "visibility",
    "text-decoration",
    "text-decoration-line",
    "vertical-align",
    "list-style",
    "list-style-type",
    "white-space",
    "float",
    "position",
    "margin-left",
    "margin-right",
    "padding-left",
    "padding-right",
];

/// What selectors match in an element: `p`, `.price`, `#total`.
pub type Names = Vec<String>;
/// The values of properties, in lower case.
pub type Style = HashMap<&'static str, String>;

#[derive(Clone)]
struct Declaration {
    property: &'static str,
    value: String,
    is_important: bool,
}

struct Rule {
    /// From the outermost ancestor to the element; each with whether it is a child of the one before.
    selector: Vec<(Names, bool)>,
    /// The numbers of ids, classes and types, and the place in the page.
    rank: [usize; 4],
    declarations: Vec<Declaration>,
}

/// Rules by one of the names that their element must have.
#[derive(Default)]
pub struct Sheet {
    rules: HashMap<String, Vec<Rule>>,
    count: usize,
}

impl Sheet {
    pub fn add(&mut self, css: &str) {
        let mut parts = css.split("/*");
        let first = parts.next().unwrap_or_default().to_owned();
        let css = parts.fold(first, |css, part| {
            css + part.split_once("*/").map_or("", |(_, behind)| behind)
        });
        let css = css.replace("<!--", "").replace("-->", "");
        // For each open block: what stands before it, and whether its rules apply.
        let mut open: Vec<(&str, bool)> = Vec::new();
        for piece in css.split_inclusive(['{', '}']) {
            if let Some(before) = piece.strip_suffix('{') {
                let head = before.rsplit(';').next().unwrap_or_default().trim();
                let applies = open
                    .last()
                    .is_none_or(|(outer, applies)| *applies && outer.starts_with('@'));
                let is_met = match head.strip_prefix("@media") {
                    Some(media) => is_for_screen(media),
                    None => !head.starts_with('@') || head.starts_with("@layer"),
                };
                open.push((head, applies && is_met));
            } else if let Some((selectors, true)) = open.pop() {
                let declarations = declarations(piece.trim_end_matches('}'));
                // The commas in `:is(a, b)` end no selector.
                let mut depth = 0;
                let is_end = |letter: char| {
                    depth += i32::from(letter == '(') - i32::from(letter == ')');
                    letter == ',' && depth == 0
                };
                if !declarations.is_empty() {
                    for selector in selectors.split(is_end) {
                        self.add_rule(selector, &declarations);
                    }
                }
            }
        }
    }

    fn add_rule(&mut self, selector: &str, declarations: &[Declaration]) {
        let is_known =
            |letter: char| letter.is_alphanumeric() || letter.is_whitespace() || "-_.#>*\\:".contains(letter);
        if !selector.chars().all(is_known) || selector.replace("\\:", "").contains(':') {
            return;
        }
        self.count += 1;
        let mut steps = Vec::new();
        let mut rank = [0, 0, 0, self.count];
        let mut is_child = false;
        for step in selector.replace('>', " > ").replace('\\', "").split_whitespace() {
            if step == ">" {
                is_child = true;
                continue;
            }
            let mut names = Names::new();
            for name in step
                .replace('.', " .")
                .replace('#', " #")
                .split_whitespace()
                .filter(|name| *name != "*")
            {
                let kind = "#.".find(|sign| name.starts_with(sign)).unwrap_or(2);
                rank[kind] += 1;
                names.push(if kind == 2 {
                    name.to_lowercase()
                } else {
                    name.to_owned()
                });
            }
            steps.push((names, std::mem::take(&mut is_child)));
        }
        if let Some(name) = steps.last().and_then(|(names, _)| names.last()) {
            let rules = self.rules.entry(name.clone()).or_default();
            if rules.len() < RULES_MAX {
                rules.push(Rule {
                    selector: steps,
                    rank,
                    declarations: declarations.to_vec(),
                });
            }
        }
    }

    /// The style of the last element of a path from the root, with its own attribute `style`.
    pub fn style(&self, path: &[Names], own: &str) -> Style {
        let rules = path
            .last()
            .into_iter()
            .flatten()
            .filter_map(|name| self.rules.get(name))
            .flatten();
        let mut rules: Vec<&Rule> = rules.filter(|rule| rule.matches(path)).collect();
        rules.sort_by_key(|rule| rule.rank);
        let own = declarations(own);
        let mut all: Vec<&Declaration> = rules
            .iter()
            .flat_map(|rule| &rule.declarations)
            .chain(&own)
            .collect();
        all.sort_by_key(|declaration| declaration.is_important);
        all.iter()
            .map(|declaration| (declaration.property, declaration.value.clone()))
            .collect()
    }
}

impl Rule {
    fn matches(&self, path: &[Names]) -> bool {
        let mut elements = path.iter().rev().take(ANCESTORS_MAX);
        let mut is_next = true;
        self.selector.iter().rev().all(|(wanted, is_child)| {
            let fits = |names: &Names| wanted.iter().all(|name| names.contains(name));
            if std::mem::replace(&mut is_next, *is_child) {
                elements.next().is_some_and(fits)
            } else {
                elements.any(fits)
            }
        })
    }
}

/// Whether a list of media queries holds for the window.
pub fn is_for_screen(media: &str) -> bool {
    let holds = |condition: &str| {
        let condition = condition.trim().trim_matches(['(', ')']);
        match condition
            .split_once(':')
            .map(|(feature, value)| (feature.trim(), pixels(value)))
        {
            Some(("min-width", Some(width))) => width <= WINDOW_PIXELS,
            Some(("max-width", Some(width))) => width >= WINDOW_PIXELS,
            _ => matches!(condition, "" | "all" | "screen" | "only screen" | "not print"),
        }
    };
    media
        .to_lowercase()
        .split(',')
        .any(|query| query.split("and").all(holds))
}

/// A length, roughly.
pub fn pixels(length: &str) -> Option<f32> {
    let length = length.trim();
    let number = length.trim_end_matches(char::is_alphabetic);
    let factor = match &length[number.len()..] {
        "em" | "rem" => 16.0,
        "mm" => 3.8,
        "cm" => 38.0,
        "in" => 96.0,
        _ => 1.0,
    };
    Some(number.parse::<f32>().ok()? * factor)
}

fn declarations(block: &str) -> Vec<Declaration> {
    let declaration = |text: &str| {
        let (name, value) = text.split_once(':')?;
        let property = PROPERTIES
            .into_iter()
            .find(|known| known.eq_ignore_ascii_case(name.trim()))?;
        Some(Declaration {
            // The short forms set the same properties.
            property: property.trim_end_matches("-line").trim_end_matches("-type"),
            value: value.split('!').next()?.trim().to_lowercase(),
            is_important: value.contains('!'),
        })
    };
    let mut found: Vec<Declaration> = block.split(';').filter_map(declaration).collect();
    found.drain(..found.len().saturating_sub(2 * PROPERTIES.len()));
    found
}
