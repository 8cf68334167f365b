//! Where the value of an argument came from.

use std::fmt::{Display, Formatter, Result};

use serde_json::Value;
use troupe_protocol::routing::ArgumentSource;
use troupe_tools::Arguments;

#[derive(Debug, Clone, PartialEq)]
pub enum ValueSource {
    /// These words of the message.
    Said(String),
    /// A language model, by name.
    LanguageModel(String),
    /// An earlier turn.
    Conversation,
    /// The tool's schema.
    Default,
}

impl ValueSource {
    pub fn is_said(&self) -> bool {
        matches!(self, Self::Said(_))
    }
}

impl Display for ValueSource {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Said(words) => write!(f, "\"{words}\""),
            Self::LanguageModel(model) => write!(f, "chosen by {model}"),
            Self::Conversation => f.write_str("earlier in this conversation"),
            Self::Default => f.write_str("default value"),
        }
    }
}

/// The sources as a route shows them: `"Tokyo" → Asia/Tokyo`.
pub fn explained(sources: &[(String, ValueSource)], arguments: &Arguments) -> Vec<ArgumentSource> {
    let explain = |(argument, source): &(String, ValueSource)| ArgumentSource {
        argument: argument.clone(),
        found: match (source, arguments.get(argument).and_then(Value::as_str)) {
            (ValueSource::Said(words), Some(value)) if words != value => format!("{source} → {value}"),
            _ => source.to_string(),
        },
    };
    sources.iter().map(explain).collect()
}
