//! What an answer leaves for the next message. It is stored with the turn; a memo that a later release cannot read counts as empty.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Stored with each answer, so empty fields are left out.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Memo {
    /// The question in full, which "and in Paris?" changes.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub question: String,
    /// The figure of the answer, for "half of that": a number, perhaps with a unit or a currency behind a space.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub amount: Option<String>,
    /// Its day, for "what day of the week is that?"
    #[serde(skip_serializing_if = "Option::is_none")]
    pub date: Option<jiff::civil::Date>,
    /// The line or the sentence that it quotes, for "at what time?"
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quote: Option<String>,
    /// The columns and values of its only row, for "in which room?"
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<(String, String)>,
    /// What it names, in its order, for "it", "her" and "the second one".
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub things: Vec<Thing>,
    /// What to say after the calls.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub told: Option<Told>,
    /// What only one subject reads, by the subject's name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub own: BTreeMap<String, Value>,
    /// Values for the whole conversation, by the name of their argument: `repo_path`.
    #[serde(skip_serializing_if = "serde_json::Map::is_empty")]
    pub lasting: serde_json::Map<String, Value>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Thing {
    pub kind: ThingKind,
    /// As the answer names it.
    pub name: String,
    /// The server that has it, and its path or ID there. Both may be empty.
    pub server: String,
    pub id: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ThingKind {
    File,
    Folder,
    Task,
    Person,
    /// Any other line or row.
    Entry,
}

/// The sentence for calls that have succeeded.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Told {
    pub text: String,
    /// The hash of their tools and arguments: the sentence is true of no other calls.
    pub calls: [u8; 32],
}

impl Memo {
    pub fn own<T: DeserializeOwned>(&self, subject: &str) -> Option<T> {
        T::deserialize(self.own.get(subject)?).ok()
    }

    pub fn keep(&mut self, subject: &str, value: &impl Serialize) {
        self.own
            .extend(serde_json::to_value(value).map(|value| (subject.to_owned(), value)));
    }

    /// The thing of this kind at a place of the list `ordinal`. Without a place, the only one.
    pub fn thing(&self, kind: ThingKind, ordinal: Option<&str>) -> Option<&Thing> {
        let thing = match ordinal {
            Some("last") => self.things.last(),
            Some(place) => self.things.get(place.parse::<usize>().ok()?.checked_sub(1)?),
            None => super::only(self.things.iter().filter(|thing| thing.kind == kind)),
        };
        thing.filter(|thing| thing.kind == kind)
    }
}

impl Told {
    pub fn hash<'a>(calls: impl Iterator<Item = (&'a str, &'a str, &'a Value)>) -> [u8; 32] {
        let calls = calls.map(|(server, tool, arguments)| format!("{server}/{tool} {arguments}\n"));
        troupe_tools::document::ContentHash::of(&calls.collect::<String>()).0
    }
}
