//! The settings in JSON, YAML, TOML and INI files, each with the keys that lead to it: `database › port: 5432`. A line of such a file says
//! little without its section. Pure.

use std::collections::BTreeMap;
use std::ops::Range;

use serde_json::value::RawValue;
use serde_json::{Map, Value};

/// Larger files hold data, such as a lock file, and their lines would crowd out the answers in other files.
const LINES_MAX: usize = 200;
/// Nesting of the JSON objects that are read.
const DEPTH_MAX: usize = 16;
const KEY_SEPARATOR: &str = " › ";
/// Stands in place of the keys of a comment, which may look like a setting.
const COMMENT: &str = "in a comment";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    Ini,
    Json,
    Toml,
    Yaml,
}

impl Format {
    pub fn of(path: &str) -> Option<Self> {
        match path.rsplit_once('.')?.1.to_lowercase().as_str() {
            "cfg" | "conf" | "env" | "ini" | "properties" => Some(Self::Ini),
            "json" => Some(Self::Json),
            "toml" => Some(Self::Toml),
            "yaml" | "yml" => Some(Self::Yaml),
            _ => None,
        }
    }

    /// The settings and comments of a text; nothing if the text has a form that is not understood, such as a value of several lines.
    pub fn read(self, text: &str) -> Option<Vec<Setting>> {
        let mut settings = Vec::new();
        match self {
            Self::Ini | Self::Toml => read_sections(text, &mut settings)?,
            Self::Json => read_json(text, text, &[], &mut settings)?,
            Self::Yaml => read_yaml(text, &mut settings)?,
        }
        Some(settings)
    }
}

/// A value of a file, or a comment.
#[derive(Debug, PartialEq)]
pub(super) struct Setting {
    /// Empty for a comment.
    pub keys: String,
    /// The place of the value in the text, with its quotes.
    pub value: Range<usize>,
}

impl Setting {
    /// `value` is a part of `text`.
    fn new(keys: &[&str], value: &str, text: &str) -> Self {
        let begin = value.as_ptr() as usize - text.as_ptr() as usize;
        Self {
            keys: keys.join(KEY_SEPARATOR),
            value: begin..begin + value.len(),
        }
    }
}

/// One line for each setting and comment of a file; nothing if the file is no settings file that can be read.
pub(super) fn as_lines(path: &str, text: &str) -> Option<String> {
    let settings = Format::of(path)?.read(text)?;
    let line = |setting: &Setting| match (setting.keys.as_str(), &text[setting.value.clone()]) {
        ("", comment) => format!("{COMMENT}: {comment}"),
        (keys, "") => format!("{keys}: \"\""),
        (keys, value) => format!("{keys}: {value}"),
    };
    let lines: Vec<String> = settings.iter().map(line).collect();
    (lines.len() <= LINES_MAX).then(|| lines.join("\n"))
}

/// Whether the lines of a file name their sections, so that each line stands for itself.
pub(super) fn names_sections(path: &str, lines: &str) -> bool {
    Format::of(path).is_some() && lines.contains(KEY_SEPARATOR)
}

/// As [`as_lines`], for a JSON file that has been parsed.
pub(super) fn object_as_lines(members: &Map<String, Value>) -> Option<String> {
    as_lines(".json", &serde_json::to_string(members).ok()?)
}

fn read_json(json: &str, text: &str, keys: &[&str], settings: &mut Vec<Setting>) -> Option<()> {
    let items: Vec<&RawValue> = serde_json::from_str(json).unwrap_or_default();
    let mut members: Vec<(String, &RawValue)> = if json.trim_start().starts_with('{') {
        let members: BTreeMap<String, &RawValue> = serde_json::from_str(json).ok()?;
        members.into_iter().collect()
    } else if items.iter().any(|item| item.get().starts_with('{')) {
        (1_usize..).map(|number| number.to_string()).zip(items).collect()
    } else {
        settings.push(Setting::new(keys, json, text));
        return (!keys.is_empty()).then_some(());
    };
    if keys.len() == DEPTH_MAX {
        return None;
    }
    members.sort_by_key(|(_, value)| value.get().as_ptr() as usize);
    members.iter().try_for_each(|(key, value)| {
        read_json(value.get(), text, &[keys, &[key.as_str()]].concat(), settings)
    })
}

fn read_sections(text: &str, settings: &mut Vec<Setting>) -> Option<()> {
    let mut section = None;
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
        if line.starts_with(['#', ';']) {
            settings.extend(comment(line, text));
        } else if line.starts_with('[') {
            section = Some(line.strip_suffix(']')?.trim_matches(['[', ']', ' ']));
        } else {
            let (key, value) = line.split_once('=')?;
            let keys: Vec<&str> = section.into_iter().chain([key.trim_end()]).collect();
            settings.push(Setting::new(&keys, whole_value(value)?, text));
        }
    }
    Some(())
}

fn read_yaml(text: &str, settings: &mut Vec<Setting>) -> Option<()> {
    let mut parents: Vec<(usize, &str)> = Vec::new();
    for line in text.lines().filter(|line| !matches!(line.trim(), "" | "---")) {
        let entry = line.trim();
        if entry.starts_with('#') {
            settings.extend(comment(entry, text));
            continue;
        }
        let item = entry.strip_prefix("- ");
        // An item may have the indentation of its list's key.
        let depth = line.len() - line.trim_start().len() + usize::from(item.is_some());
        parents.retain(|(parent, _)| *parent < depth);
        let mut keys: Vec<&str> = parents.iter().map(|(_, key)| *key).collect();
        let value = match (item, entry.split_once(": ")) {
            (None, Some((key, value))) if !value.trim_start().starts_with('#') => {
                keys.push(key);
                value
            }
            (None, pair) => {
                parents.push((depth, pair.map(|(key, _)| key).or(entry.strip_suffix(':'))?));
                continue;
            }
            (Some(item), None) if !keys.is_empty() && !item.ends_with(':') => item,
            // The members of an object in a list belong together.
            (Some(_), _) => return None,
        };
        let value = whole_value(value).filter(|value| !value.starts_with(['|', '>', '&']))?;
        settings.push(Setting::new(&keys, value, text));
    }
    Some(())
}

fn comment(line: &str, text: &str) -> Option<Setting> {
    let words = line.trim_start_matches(['#', ';', ' ']);
    (!words.is_empty()).then(|| Setting::new(&[], words, text))
}

/// The rest of a line without its comment; nothing if the value continues in the next line.
fn whole_value(rest: &str) -> Option<&str> {
    let rest = rest.trim();
    let closing = match rest.chars().next() {
        Some('[') => ']',
        Some('{') => '}',
        Some(quote @ ('"' | '\'')) => quote,
        _ => return rest.split(" #").next().map(str::trim_end),
    };
    let is_end = |at: &usize| {
        let after = rest[at + 1..].trim_start();
        *at > 0 && (after.is_empty() || after.starts_with('#'))
    };
    let end = rest.match_indices(closing).map(|(at, _)| at).find(is_end)?;
    (!rest.starts_with("\"\"\"") && !rest.starts_with("'''")).then(|| &rest[..=end])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_value_has_a_line_with_its_keys() {
        for (path, text, expected) in [
            (
                "app.json",
                r#"{"debug": false, "database": {"hosts": ["a", "b"], "port": 5432}, "users": [{"name": "root"}]}"#,
                "debug: false\ndatabase › hosts: [\"a\", \"b\"]\ndatabase › port: 5432\nusers › 1 › name: \"root\"",
            ),
            (
                "mail.INI",
                "user=\r\n[smtp]\r\nport = 587 # TLS\r\n\r\n[imap]\r\n; port = 143\r\nport = 993\r\n",
                "user: \"\"\nsmtp › port: 587\nin a comment: port = 143\nimap › port: 993",
            ),
            (
                "editor.toml",
                "[theme]\ncolour = \"a #1\" # dark",
                "theme › colour: \"a #1\"",
            ),
            (
                "app.yaml",
                "---\nlogging: # all\n  # level: debug\n  level: warning\nhosts:\n- a\n- b\nport: 80",
                "in a comment: level: debug\nlogging › level: warning\nhosts: a\nhosts: b\nport: 80",
            ),
        ] {
            assert_eq!(as_lines(path, text).as_deref(), Some(expected), "{path}");
        }
    }

    #[test]
    fn other_forms_are_not_read() {
        for (path, text) in [
            ("notes.txt", "port = 80"),
            ("app.json", "{\"port\": 80"),
            ("app.json", "[1, 2]"),
            ("app.toml", "hosts = [\n  \"a\",\n]"),
            ("app.toml", "text = \"\"\"\na = 1\n\"\"\""),
            ("nginx.conf", "server {\n  listen 80;\n}"),
            ("app.yaml", "text: |\n  port: 80"),
            ("app.yaml", "users:\n  - name: root\n    id: 0"),
        ] {
            assert_eq!(as_lines(path, text), None, "{text}");
        }
    }

    #[test]
    fn a_file_with_too_many_values_is_left_out() {
        let lines = |count: usize| {
            let packages = json!({"packages": vec![json!({"version": 1}); count]});
            object_as_lines(packages.as_object().unwrap())
        };
        assert!(lines(LINES_MAX).is_some());
        assert_eq!(lines(LINES_MAX + 1), None);
    }
}
