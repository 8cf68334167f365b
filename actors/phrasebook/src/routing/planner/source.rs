//! The source of an argument's value. Decisions use the variant; the text that people read is made from it.

use serde_json::Value;

/// Where the value of an argument came from.
#[derive(Debug, Clone, PartialEq)]
pub enum ValueSource {
    /// A place in the question, as the time zone it lies in.
    TimeZone {
        place: String,
        /// The IANA name of its time zone.
        zone: String,
    },
    /// A place in the question.
    Place(String),
    /// A date or a moment in the question.
    Date {
        /// As the question has it.
        text: String,
        /// As the tool takes it.
        value: String,
    },
    /// A time of day in the question.
    ClockTime(String),
    /// A URL in the question.
    Url(String),
    /// An email address in the question.
    Email(String),
    /// A path in the question.
    Path(String),
    /// An SQL statement in the question.
    SqlStatement,
    /// A repository in the question, such as `acme/web`, or its owner.
    Repository(String),
    /// Free text in the question; several pieces for a list.
    Text(Vec<String>),
    /// A number in the question.
    Number(f64),
    /// All numbers in the question.
    Numbers,
    /// All URLs, email addresses, paths or quoted texts in the question.
    Items,
    /// The name of a flag, or an allowed value, that the question mentions.
    Mention(String),
    /// A reply to a question of Troupe.
    Reply(Value),
    /// A language model, by name.
    LanguageModel(String),
    /// An earlier turn of the conversation.
    Conversation,
    /// The default in the tool's schema.
    SchemaDefault,
    /// The default that the tool's description names.
    DescribedDefault,
    /// The schema allows one value only.
    OnlyChoice,
}

impl ValueSource {
    /// Whether the person gave the value just now. Defaults and earlier turns are no sign of what is meant.
    pub fn is_given(&self) -> bool {
        !matches!(
            self,
            Self::Conversation | Self::SchemaDefault | Self::DescribedDefault | Self::OnlyChoice
        )
    }

    /// Whether the value may just as well be the rest of a text before it: "buy milk and *eggs*".
    pub fn may_continue_text(&self) -> bool {
        matches!(
            self,
            Self::Text(_) | Self::Number(_) | Self::Numbers | Self::ClockTime(_) | Self::Date { .. }
        )
    }
}

impl std::fmt::Display for ValueSource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::TimeZone { place, zone } => write!(f, "place \"{place}\" → {zone}"),
            Self::Place(place) => write!(f, "place \"{place}\""),
            Self::Date { text, value } => write!(f, "\"{text}\" → {value}"),
            Self::ClockTime(text) => write!(f, "\"{text}\""),
            Self::Url(url) => write!(f, "URL {url}"),
            Self::Email(address) => write!(f, "email address {address}"),
            Self::Path(path) => write!(f, "path {path}"),
            Self::SqlStatement => f.write_str("SQL statement in the question"),
            Self::Repository(mention) => write!(f, "repository {mention}"),
            Self::Text(pieces) => write!(f, "\"{}\"", pieces.join("\", \"")),
            Self::Number(number) => write!(f, "number {number}"),
            Self::Numbers => f.write_str("numbers in the question"),
            Self::Items => f.write_str("items in the question"),
            Self::Mention(words) => write!(f, "\"{words}\" in the question"),
            Self::Reply(value) => write!(f, "your reply: {value}"),
            Self::LanguageModel(model) => write!(f, "chosen by {model}"),
            Self::Conversation => f.write_str("earlier in this conversation"),
            Self::SchemaDefault => f.write_str("default value"),
            Self::DescribedDefault => f.write_str("default value from the tool's description"),
            Self::OnlyChoice => f.write_str("only allowed value"),
        }
    }
}
