//! Texts with a fixed form. They are parsed while the file is read, so that errors name their place.

use serde::{Deserialize, Deserializer, Serialize, de};
use troupe_multimodal::speech::language::Language;
use troupe_protocol::cluster::NodeName;
use troupe_protocol::language_model::ModelApi;

/// Which log lines are written, as `tracing_subscriber::EnvFilter` reads it.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(transparent)]
pub struct LogFilter(String);

impl LogFilter {
    /// Reads a filter.
    ///
    /// # Errors
    /// Describes a valid filter when `text` is invalid: `must be …`.
    pub fn parse(text: &str) -> Result<Self, String> {
        if let Some((word, level)) = misspelt_level(text) {
            return Err(format!(
                "must have valid log levels; did you mean {level:?} instead of {word:?}?"
            ));
        }
        match tracing_subscriber::EnvFilter::try_new(text) {
            Ok(_) => Ok(Self(text.to_owned())),
            Err(_) => Err(
                "must be a log level (off, error, warn, info, debug or trace), or MODULE=LEVEL pairs \
                 separated by commas"
                    .to_owned(),
            ),
        }
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// A word that resembles a level, and that level. The logger would take the word for a module and log nothing else.
fn misspelt_level(filter: &str) -> Option<(&str, &'static str)> {
    const LEVELS: [&str; 6] = ["off", "error", "warn", "info", "debug", "trace"];
    const EDITS_MAX: usize = 2;
    let is_misspelt = |word: &str, level: &str| {
        let edits = strsim::damerau_levenshtein(word, level);
        edits > 0 && (word.starts_with(level) || edits <= EDITS_MAX && 2 * edits < word.len())
    };
    let words = filter.split(',').map(str::trim);
    let mut words = words.filter(|word| word.chars().all(char::is_alphabetic));
    words.find_map(|word| {
        let typed = word.to_lowercase();
        let level = LEVELS.into_iter().find(|level| is_misspelt(&typed, level))?;
        Some((word, level))
    })
}

impl Default for LogFilter {
    fn default() -> Self {
        Self("info".to_owned())
    }
}

impl<'de> Deserialize<'de> for LogFilter {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Self::parse(&text).map_err(de::Error::custom)
    }
}

/// An `http:` or `https:` URL, or nothing.
#[derive(Debug, Clone, PartialEq, Default, Serialize)]
#[serde(transparent)]
pub struct HttpUrl(String);

impl HttpUrl {
    /// A default value.
    pub(super) fn constant(url: &'static str) -> Self {
        Self(url.to_owned())
    }

    /// The text as configured; empty if it is not set.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The URL, unless the setting is empty.
    pub fn get(&self) -> Option<url::Url> {
        url::Url::parse(&self.0).ok()
    }
}

impl<'de> Deserialize<'de> for HttpUrl {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let is_http = url::Url::parse(&text).is_ok_and(|url| matches!(url.scheme(), "http" | "https"));
        if text.is_empty() || is_http {
            return Ok(Self(text));
        }
        Err(de::Error::custom(
            "must be a URL with http:// or https://, such as https://example.org",
        ))
    }
}

/// A language by its code, or nothing.
#[derive(Debug, Clone, PartialEq, Default, Serialize)]
#[serde(transparent)]
pub struct SpokenLanguage(String);

impl SpokenLanguage {
    /// The language, unless the setting is empty.
    pub fn get(&self) -> Option<Language> {
        self.0.parse().ok()
    }
}

impl<'de> Deserialize<'de> for SpokenLanguage {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        if text.is_empty() || text.parse::<Language>().is_ok() {
            return Ok(Self(text));
        }
        Err(de::Error::custom(
            "must be a language code of two or three letters, such as \"en\"",
        ))
    }
}

/// The API of a language model, or nothing.
#[derive(Debug, Clone, PartialEq, Default, Serialize)]
#[serde(transparent)]
pub struct ApiChoice(String);

impl ApiChoice {
    /// The API, unless the setting is empty.
    pub fn get(&self) -> Option<ModelApi> {
        self.0.parse().ok()
    }
}

impl<'de> Deserialize<'de> for ApiChoice {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let choice = Self(String::deserialize(deserializer)?);
        if choice.0.is_empty() || choice.get().is_some() {
            Ok(choice)
        } else {
            Err(de::Error::custom(
                "must be chat_completions, responses, anthropic or gemini",
            ))
        }
    }
}

/// A JSON object as text, or nothing. TOML has no `null`.
#[derive(Debug, Clone, PartialEq, Default, Serialize)]
#[serde(transparent)]
pub struct JsonObject(String);

impl JsonObject {
    /// The members, unless the setting is empty.
    pub fn get(&self) -> Option<serde_json::Map<String, serde_json::Value>> {
        serde_json::from_str(&self.0).ok()
    }
}

impl<'de> Deserialize<'de> for JsonObject {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let object = Self(String::deserialize(deserializer)?);
        if object.0.is_empty() || object.get().is_some() {
            Ok(object)
        } else {
            Err(de::Error::custom(
                r#"must be a JSON object, such as '{"reasoning_effort": "low"}'"#,
            ))
        }
    }
}

/// A node's name, or nothing.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct NameChoice(Option<NodeName>);

impl NameChoice {
    /// Reads a name.
    ///
    /// # Errors
    /// Describes a valid name when `text` is invalid: `must be …`.
    pub fn parse(text: &str) -> Result<Self, String> {
        if text.is_empty() {
            return Ok(Self(None));
        }
        match text.parse::<NodeName>() {
            Ok(name) => Ok(Self(Some(name))),
            Err(error) => Err(format!("must be {}", error.expected)),
        }
    }

    /// The configured name, if any.
    pub fn chosen(&self) -> Option<&NodeName> {
        self.0.as_ref()
    }
}

impl Serialize for NameChoice {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.0.as_ref().map_or("", NodeName::as_str))
    }
}

impl<'de> Deserialize<'de> for NameChoice {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Self::parse(&text).map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::LogFilter;

    #[test]
    fn a_misspelt_log_level_is_refused() {
        for (filter, level) in [
            ("debgu", "debug"),
            ("warning", "warn"),
            ("troupe=debug,inof", "info"),
        ] {
            let error = LogFilter::parse(filter).err().unwrap_or_default();
            assert!(
                error.contains(&format!("did you mean {level:?}")),
                "{filter}: {error}"
            );
        }
        for filter in [
            "info",
            "DEBUG",
            "hyper",
            "ort",
            "troupe",
            "info,troupe_connections::health=debug",
            "3",
        ] {
            assert!(LogFilter::parse(filter).is_ok(), "{filter}");
        }
    }
}
