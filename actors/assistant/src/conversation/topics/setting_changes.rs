//! The change of one value in a settings file: "set the database port in config.json to 6000". The rest of the file keeps its bytes. Pure.

use serde_json::Value;

use super::likeness;
use super::question::ContentWord;
use super::settings_files::{Format, Setting};
use crate::router::index::analysis;

/// A part of a text that occurs only once, and its replacement.
#[derive(Debug, PartialEq)]
pub(super) struct Replacement<'a> {
    pub old: &'a str,
    pub new: String,
    /// The keys that lead to the value.
    pub keys: String,
    pub old_value: &'a str,
}

/// The change of the only setting that these words name; nothing if the setting has another value than `before`, or cannot take `value`.
pub(super) fn replacement<'a>(
    format: Format,
    text: &'a str,
    words: &[ContentWord],
    before: Option<&str>,
    value: &str,
) -> Option<Replacement<'a>> {
    let Setting { keys, value: span } = only_named(format.read(text)?, words)?;
    let old_value = &text[span.clone()];
    if before.is_some_and(|before| before != old_value.trim_matches(['"', '\''])) {
        return None;
    }
    let written = written(format, old_value, value)?;
    // JSON may have all its settings in one line.
    let separators = text[..span.start].rmatch_indices(['\n', '{', ',']);
    let mut begins = separators.map(|(at, _)| at + 1).chain([0]);
    let begin = begins.find(|begin| text.matches(&text[*begin..span.end]).count() == 1)?;
    Some(Replacement {
        old: &text[begin..span.end],
        new: format!("{}{written}", &text[begin..span.start]),
        keys,
        old_value,
    })
}

/// The setting whose keys have all words, and fewer other words than the keys of all other settings.
fn only_named(mut settings: Vec<Setting>, words: &[ContentWord]) -> Option<Setting> {
    let length = |setting: &Setting| analysis::spaced(&setting.keys).split(' ').count();
    settings.retain(|setting| {
        let is_in_keys = |word: &ContentWord| likeness::in_text(word, &setting.keys) >= likeness::SAME;
        !words.is_empty() && words.iter().all(is_in_keys)
    });
    let shortest = settings.iter().map(length).min()?;
    settings.retain(|setting| length(setting) == shortest);
    settings.pop().filter(|_| settings.is_empty())
}

/// The value in the notation of the old one; nothing if the file would become invalid.
fn written(format: Format, old: &str, value: &str) -> Option<String> {
    let is_plain = !value.contains(['"', '\'', '\\', '#', '\n']);
    match (old.chars().next(), format) {
        (Some('[' | '{'), _) => None,
        (Some('"'), Format::Json | Format::Toml | Format::Yaml) => Some(Value::from(value).to_string()),
        (Some(quote @ ('"' | '\'')), _) => is_plain.then(|| format!("{quote}{value}{quote}")),
        (_, Format::Json | Format::Toml) => {
            let parsed: Value = serde_json::from_str(value).ok()?;
            (parsed.is_number() || parsed.is_boolean()).then(|| value.to_owned())
        }
        (_, Format::Ini | Format::Yaml) => {
            let begins_plainly = value.starts_with(|c: char| c.is_alphanumeric() || matches!(c, '/' | '.'));
            (is_plain && begins_plainly && !value.contains(": ")).then(|| value.to_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conversation::topics::question::Question;

    const JSON: &str = "{\n  \"server\": {\n    \"port\": 80\n  },\n  \"database\": {\n    \"port\": 80,\n    \"user\": \"app\"\n  }\n}";
    const INI: &str = "[smtp]\nport = 587\n[imap]\n# port = 143\nport = 587\n";

    fn changed(format: Format, text: &str, subject: &str, value: &str) -> Option<String> {
        let change = replacement(format, text, &Question::read(subject).words, None, value)?;
        Some(text.replacen(change.old, &change.new, 1))
    }

    #[test]
    fn only_the_named_value_changes() {
        for (format, text, subject, value, expected) in [
            (
                Format::Json,
                JSON,
                "database port",
                "6000",
                JSON.replace("80,", "6000,"),
            ),
            (
                Format::Json,
                JSON,
                "server port",
                "81",
                JSON.replace("80\n", "81\n"),
            ),
            (Format::Json, JSON, "user", "a\"b", JSON.replace("app", "a\\\"b")),
            (
                Format::Ini,
                INI,
                "imap port",
                "993",
                INI.replace("143\nport = 587", "143\nport = 993"),
            ),
            (
                Format::Toml,
                "font_size = 15 # pt",
                "font size",
                "18",
                "font_size = 18 # pt".to_owned(),
            ),
            (
                Format::Yaml,
                "log:\n  level: info",
                "log level",
                "debug",
                "log:\n  level: debug".to_owned(),
            ),
        ] {
            assert_eq!(changed(format, text, subject, value), Some(expected), "{subject}");
        }
    }

    #[test]
    fn an_unclear_setting_or_an_unfit_value_changes_nothing() {
        for (format, text, subject, value) in [
            (Format::Ini, INI, "port", "25"),
            (Format::Json, JSON, "redis port", "6379"),
            (Format::Json, JSON, "database port", "six"),
            (Format::Toml, "hosts = [1]", "hosts", "2"),
            (Format::Yaml, "level: info", "level", "a: b"),
        ] {
            assert_eq!(changed(format, text, subject, value), None, "{subject}");
        }
        let words = Question::read("user").words;
        assert!(replacement(Format::Json, JSON, &words, Some("app"), "web").is_some());
        assert_eq!(replacement(Format::Json, JSON, &words, Some("root"), "web"), None);
    }
}
