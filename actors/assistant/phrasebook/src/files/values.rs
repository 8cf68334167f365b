//! The values of a settings file, each with its place.

use std::mem::discriminant;
use std::ops::Range;

use jsonc_parser::ast;
use jsonc_parser::common::Ranged;
use serde_json::Value;
use toml_edit::{Document, Item};

use super::entries::{lines, spliced};

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Format {
    Json,
    Toml,
    Yaml,
    Ini,
}

pub struct Setting {
    /// The sections, then its own name.
    pub keys: Vec<String>,
    /// The bytes of the value, with its quotes.
    pub place: Range<usize>,
}

impl Format {
    pub fn of(extension: &str) -> Option<Self> {
        match extension {
            "json" | "jsonc" => Some(Self::Json),
            "toml" => Some(Self::Toml),
            "yaml" | "yml" => Some(Self::Yaml),
            "ini" | "cfg" | "conf" | "env" | "properties" => Some(Self::Ini),
            _ => None,
        }
    }

    /// Nothing if the text is not well formed.
    pub fn settings(self, text: &str) -> Option<Vec<Setting>> {
        // Spaces in place of a byte order mark keep all places.
        let spaced = text.replace('\u{feff}', "   ");
        Some(match self {
            Self::Json => {
                let parsed = jsonc_parser::parse_to_ast(&spaced, &Default::default(), &Default::default());
                of_json(&parsed.ok()?.value?, Vec::new())
            }
            Self::Toml => of_toml(Document::parse(spaced).ok()?.as_item(), Vec::new()),
            Self::Yaml | Self::Ini => by_line(text, self == Self::Yaml),
        })
    }

    /// The text with another value of the same type; nothing if anything else would change. `truth` is the value as `true` or `false`.
    pub fn changed(self, text: &str, setting: &Setting, value: &str, truth: Option<&str>) -> Option<String> {
        let Setting { keys, place } = setting;
        let old = text.get(place.clone())?;
        let bare = value.to_owned();
        let escaped = Value::from(value).to_string();
        let ways = match old.chars().next() {
            Some('"') if self != Self::Ini => vec![escaped],
            Some(quote @ ('"' | '\'')) => vec![format!("{quote}{value}{quote}"), escaped],
            Some('[' | '{') => return None,
            _ if matches!(old, "true" | "false") => vec![truth?.to_owned()],
            _ if old.parse::<f64>().is_ok() => vec![value.parse::<f64>().ok().map(|_| bare)?],
            _ if self == Self::Yaml || old == "null" => vec![bare, escaped],
            _ => vec![bare],
        };
        let yaml = |text: &str| yaml_serde::from_str::<Value>(text.trim_start_matches('\u{feff}')).ok();
        ways.into_iter().find_map(|way| {
            let new = spliced(text, [place.clone()], &way);
            let is_it =
                |one: &Setting| one.keys == *keys && one.place == (place.start..place.start + way.len());
            let is_alone = self != Self::Yaml || differences(&yaml(text)?, &yaml(&new)?) <= 1;
            (is_alone && self.settings(&new)?.iter().any(is_it)).then_some(new)
        })
    }
}

/// Values that differ. Another type or structure counts as several.
fn differences(old: &Value, new: &Value) -> usize {
    let pair = |(old, new)| differences(old, new);
    match (old, new) {
        (Value::Object(old), Value::Object(new)) if old.keys().eq(new.keys()) => {
            old.values().zip(new.values()).map(pair).sum()
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            old.iter().zip(new).map(pair).sum()
        }
        (Value::Object(_) | Value::Array(_), _) => 2,
        _ if old.is_null() || discriminant(old) == discriminant(new) => usize::from(old != new),
        _ => 2,
    }
}

fn of_json(value: &ast::Value<'_>, keys: Vec<String>) -> Vec<Setting> {
    let below = |value: &ast::Value<'_>, key: &str| of_json(value, [&keys[..], &[key.to_owned()]].concat());
    let place = value.start()..value.end();
    match value {
        ast::Value::Object(ast::Object { properties, .. }) => properties
            .iter()
            .flat_map(|one| below(&one.value, one.name.as_str()))
            .collect(),
        ast::Value::Array(ast::Array { elements, .. })
            if elements.iter().any(|one| one.as_object().is_some()) =>
        {
            (1..)
                .zip(elements)
                .flat_map(|(at, one)| below(one, &at.to_string()))
                .collect()
        }
        _ => vec![Setting { keys, place }],
    }
}

fn of_toml(item: &Item, keys: Vec<String>) -> Vec<Setting> {
    let below = |(key, item): (&str, &Item)| of_toml(item, [&keys[..], &[key.to_owned()]].concat());
    match (item.as_table_like(), item.as_array_of_tables()) {
        (Some(table), _) => table.iter().flat_map(below).collect(),
        (_, Some(tables)) => tables
            .iter()
            .flat_map(|table| table.iter())
            .flat_map(below)
            .collect(),
        _ => Vec::from_iter(item.span().map(|place| Setting { keys, place })),
    }
}

/// Lines of the form `key: value` in YAML, or `key = value` below `[section]`.
fn by_line(text: &str, is_yaml: bool) -> Vec<Setting> {
    // The keys above, each with its indent. A key with a value has text below it, and no keys.
    let mut found = Vec::new();
    let mut above = Vec::<(usize, &str, bool)>::new();
    for (start, line) in lines(text) {
        let line = line.trim_end();
        let rest = line.trim_start_matches([' ', '\t', '-']);
        if !is_yaml && let Some(section) = rest.strip_prefix('[') {
            above = vec![(0, section.split(']').next().unwrap_or(section), false)];
            continue;
        }
        let parts = if is_yaml {
            rest.split_once(": ").or(rest.strip_suffix(':').zip(Some("")))
        } else {
            rest.split_once(['=', ':'])
        };
        let Some((key, value)) = parts else {
            continue;
        };
        if rest.starts_with(['#', ';']) {
            continue;
        }
        let indent = line.len() - rest.len();
        let key = key.trim().trim_matches(['"', '\'']);
        let closed = |quote| Some(value.trim_start().strip_prefix(quote)?.find(quote)? + value.find(quote)?);
        let closed = closed('"').or(closed('\'')).unwrap_or(0);
        let signs = value.match_indices(|sign| sign == '#' || (sign == ';' && !is_yaml));
        let is_comment = |at: &usize| *at > closed && value[..*at].ends_with([' ', '\t']);
        let end = signs.map(|(at, _)| at).find(is_comment).unwrap_or(value.len());
        let at = start + line.len() - value.trim_start().len();
        let bare = value[..end].trim();
        above.retain(|(outer, ..)| !is_yaml || *outer < indent);
        if above.iter().all(|(.., has_value)| !has_value) {
            let keys = above.iter().map(|(_, key, _)| *key).chain([key]);
            let keys = keys.map(str::to_owned).collect();
            let place = at..at + bare.len();
            let has_value = !bare.is_empty() && !bare.starts_with(['&', '#']);
            above.extend(is_yaml.then_some((indent, key, has_value)));
            let is_scalar = !is_yaml || (has_value && !bare.starts_with(['|', '>', '*']));
            found.extend(is_scalar.then_some(Setting { keys, place }));
        }
    }
    found
}
