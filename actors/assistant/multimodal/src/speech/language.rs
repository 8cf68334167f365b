//! In which language people speak.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// Languages have codes of so many letters (ISO 639).
const LETTERS: std::ops::RangeInclusive<usize> = 2..=3;

/// A language by its code, as `en`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Language(String);

/// What is known of the spoken language.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum LanguageHint {
    /// What people here usually speak.
    #[default]
    Usual,
    /// It may be any.
    Any,
    In(Language),
}

/// It is no language.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("invalid language {0:?}: expected two or three letters, such as \"en\" or \"de\"")]
pub struct NoLanguage(String);

impl Language {
    pub fn english() -> Self {
        Self("en".to_owned())
    }

    /// Whether it is English, for which there is a model that is fast.
    pub fn is_english(&self) -> bool {
        *self == Self::english()
    }
}

impl FromStr for Language {
    type Err = NoLanguage;

    /// Also `de-AT` and `de_AT`, without where it is spoken.
    fn from_str(text: &str) -> Result<Self, NoLanguage> {
        let code = text
            .split(['-', '_'])
            .next()
            .unwrap_or_default()
            .to_ascii_lowercase();
        // As the models call them.
        let code = match code.as_str() {
            "eng" => "en".to_owned(),
            "nb" => "no".to_owned(),
            "fil" => "tl".to_owned(),
            "jv" => "jw".to_owned(),
            _ => code,
        };
        let is_code = LETTERS.contains(&code.len()) && code.bytes().all(|letter| letter.is_ascii_lowercase());
        if is_code {
            Ok(Self(code))
        } else {
            Err(NoLanguage(text.to_owned()))
        }
    }
}

impl fmt::Display for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn language_codes_may_have_a_region() {
        let read = |text: &str| text.parse::<Language>().map(|language| language.to_string());
        for (text, code) in [
            ("en", "en"),
            ("DE", "de"),
            ("pt-BR", "pt"),
            ("zh_Hant", "zh"),
            ("haw", "haw"),
            ("nb-NO", "no"),
        ] {
            assert_eq!(read(text).as_deref(), Ok(code));
        }
        for wrong in ["", "e", "english", "d3", "-"] {
            assert_eq!(read(wrong), Err(NoLanguage(wrong.to_owned())));
        }
    }
}
