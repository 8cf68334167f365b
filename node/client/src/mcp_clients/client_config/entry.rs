//! Troupe's entry in a client's configuration file: the command line of `troupe connect`.

use std::path::Path;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use troupe_protocol::access::KeyId;

use super::{catalogue::EntryStyle, document::ConfigDocument};
use crate::mcp_clients::client_key;
use crate::mcp_clients::connect::LEGACY_URLS_FLAG;

/// Names under which the program is installed.
const PROGRAM_NAMES: [&str; 2] = ["troupe", "troupe-mcp"];
pub const KEY_VARIABLE: &str = "TROUPE_KEY";

/// The command that a client starts.
#[derive(Debug, Clone)]
pub struct ConnectCommand {
    pub program: String,
    pub arguments: Vec<String>,
    /// Only if `troupe connect` cannot read the key from the data folder.
    pub key: Option<String>,
}

/// What happened to the entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EntryChange {
    Added,
    Updated,
    Unchanged,
    Removed,
}

impl ConnectCommand {
    fn members(&self, style: EntryStyle) -> Value {
        let Self {
            program, arguments, ..
        } = self;
        match style {
            EntryStyle::Plain => json!({ "command": program, "args": arguments }),
            EntryStyle::Typed => json!({ "type": "stdio", "command": program, "args": arguments }),
            EntryStyle::Copilot => {
                json!({ "type": "stdio", "command": program, "args": arguments, "tools": ["*"] })
            }
            EntryStyle::Opencode => {
                let words: Vec<&String> = [program].into_iter().chain(arguments).collect();
                json!({ "type": "local", "command": words })
            }
        }
    }

    /// Takes the key of an existing entry with the same arguments. The key of another entry may be for another node.
    pub fn keep_key(&mut self, entry: &Value, style: EntryStyle) {
        let mut arguments: Vec<&str> = self.arguments.iter().map(String::as_str).collect();
        let mut existing = words(entry);
        // Entries that a release before 0.5 has written lack this flag.
        arguments.retain(|word| *word != LEGACY_URLS_FLAG);
        existing.retain(|word| *word != LEGACY_URLS_FLAG);
        if existing.ends_with(&arguments) {
            self.key = entry[style.variables()][KEY_VARIABLE].as_str().map(str::to_owned);
        }
    }

    /// Whether an entry is for the same node as this command.
    pub fn has_same_node(&self, entry: &Value) -> bool {
        let own: Vec<&str> = self.arguments.iter().map(String::as_str).collect();
        let words = words(entry);
        ["--node", "--data"]
            .into_iter()
            .all(|flag| word_after(&words, flag) == word_after(&own, flag))
    }

    /// The single server of an entry, if the entry is for the same node as this command.
    pub fn server_on_same_node<'a>(&self, entry: &'a Value) -> Option<&'a str> {
        if !self.has_same_node(entry) {
            return None;
        }
        word_after(&words(entry), "connect").filter(|word| !word.starts_with('-'))
    }

    /// Writes the entry at this path. In an existing entry of Troupe's, members that other people have added stay.
    ///
    /// # Errors
    /// Says what is wrong with the file, or that another entry has this name.
    pub fn write(
        &self,
        document: &mut dyn ConfigDocument,
        path: [&str; 2],
        style: EntryStyle,
    ) -> Result<EntryChange, String> {
        let [servers, name] = path;
        let variables = style.variables();
        let mut members = self.members(style);
        let Some(existing) = document.get(&path)? else {
            if let Some(key) = &self.key {
                members[variables] = json!({ KEY_VARIABLE: key });
            }
            document.set(&path, &members)?;
            return Ok(EntryChange::Added);
        };
        if !starts_troupe(&existing) {
            return Err(format!(
                "the file already has an entry {name:?} for another program; choose another name with --name"
            ));
        }
        let mut change = EntryChange::Unchanged;
        for (member, value) in members.as_object().into_iter().flatten() {
            if existing.get(member) != Some(value) {
                document.set(&[servers, name, member.as_str()], value)?;
                change = EntryChange::Updated;
            }
        }
        let key_path = [servers, name, variables, KEY_VARIABLE];
        let existing_key = existing[variables][KEY_VARIABLE].as_str();
        if existing_key != self.key.as_deref() {
            match &self.key {
                Some(key) => document.set(&key_path, &json!(key))?,
                None => document.remove(&key_path)?,
            }
            change = EntryChange::Updated;
        }
        Ok(change)
    }
}

/// The command line of an entry, in any style.
fn words(entry: &Value) -> Vec<&str> {
    let command = &entry["command"];
    let arguments = &entry["args"];
    let lists = [command, arguments]
        .into_iter()
        .filter_map(Value::as_array)
        .flatten();
    let words = lists.filter_map(Value::as_str);
    command.as_str().into_iter().chain(words).collect()
}

fn word_after<'a>(words: &[&'a str], before: &str) -> Option<&'a str> {
    words.iter().copied().skip_while(|word| *word != before).nth(1)
}

/// Whether an entry runs `troupe connect`, directly or through a program such as `uvx`.
pub fn starts_troupe(entry: &Value) -> bool {
    let words = words(entry);
    // The file of this program may have another name, such as one with its version.
    let own_path = std::env::current_exe().ok();
    let program = words.iter().position(|word| {
        let name = Path::new(word).file_name().and_then(|name| name.to_str());
        name.is_some_and(|name| PROGRAM_NAMES.contains(&name)) || own_path.as_deref() == Some(Path::new(word))
    });
    program.is_some_and(|at| words[at..].contains(&"connect"))
}

/// The key that `troupe client add` created for an entry.
pub fn own_key(entry: &Value) -> Option<KeyId> {
    word_after(&words(entry), client_key::FLAG)?.parse().ok()
}

/// The node that an entry names without a data folder.
pub fn other_node(entry: &Value) -> Option<&str> {
    let words = words(entry);
    if words.contains(&"--data") {
        return None;
    }
    word_after(&words, "--node")
}

/// The program of an entry, if it is named by its path and does not exist.
pub fn missing_program(entry: &Value) -> Option<&str> {
    let program = words(entry).into_iter().next()?;
    let path = Path::new(program);
    (path.is_absolute() && !path.exists()).then_some(program)
}

pub fn have_same_key(entry: &Value, other: &Value, style: EntryStyle) -> bool {
    let variables = style.variables();
    own_key(entry) == own_key(other) && entry[variables][KEY_VARIABLE] == other[variables][KEY_VARIABLE]
}
