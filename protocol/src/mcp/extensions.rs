//! Extensions that clients declare in `capabilities.extensions`, such as MCP Apps.
//!
//! A [`Profile`](super::Profile) is copied with every call, so it holds the number of a set instead of the set itself. Numbers are
//! valid within one process.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, LazyLock, PoisonError, RwLock};

use serde_json::Value;
use serde_json::value::RawValue;

/// The extension of clients that show user interfaces of servers (MCP Apps).
pub const APPS: &str = "io.modelcontextprotocol/ui";
/// The extension of servers that offer Agent Skills as resources.
pub const SKILLS: &str = "io.modelcontextprotocol/skills";
/// The declaration of a client with MCP Apps, if the client's own declaration is unknown.
const APPS_ONLY: &str = r#"{"io.modelcontextprotocol/ui":{"mimeTypes":["text/html;profile=mcp-app"]}}"#;
/// The extension for tasks. Troupe translates them between the protocol generations, so it does not pass on the
/// declarations of clients.
pub const TASKS: &str = "io.modelcontextprotocol/tasks";

/// Whether these capabilities have the extension [`TASKS`].
pub fn has_tasks(capabilities: &serde_json::Value) -> bool {
    capabilities["extensions"][TASKS].is_object()
}

/// Maximum number of different sets, and of different texts for them. Further clients count as clients with MCP Apps or
/// without extensions.
const SETS_MAX: usize = 64;
const TEXTS_MAX: usize = 512;
/// Maximum size of a set in bytes.
const SET_BYTES_MAX: usize = 4 * 1024;

static KNOWN: LazyLock<RwLock<Known>> = LazyLock::new(RwLock::default);

struct Known {
    /// The sets by number.
    sets: Vec<Arc<str>>,
    /// The number of the set for each text that clients have sent.
    numbers: HashMap<Box<str>, ExtensionSet>,
}

impl Default for Known {
    fn default() -> Self {
        Self {
            sets: vec!["{}".into(), APPS_ONLY.into()],
            numbers: HashMap::new(),
        }
    }
}

/// The extensions of a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub(super) struct ExtensionSet(u8);

impl ExtensionSet {
    pub const NONE: Self = Self(0);
    pub const APPS: Self = Self(1);

    /// The set for the value of `capabilities.extensions`. An invalid value counts as absent.
    pub fn of(declared: &RawValue) -> Self {
        let text = declared.get();
        let known = KNOWN.read().unwrap_or_else(PoisonError::into_inner);
        if let Some(number) = known.numbers.get(text) {
            return *number;
        }
        drop(known);
        let Ok(mut extensions) = serde_json::from_str::<BTreeMap<String, Value>>(text) else {
            return Self::NONE;
        };
        extensions.retain(|name, settings| settings.is_object() && name != TASKS);
        if extensions.is_empty() {
            return Self::NONE;
        }
        let has_apps = extensions.contains_key(APPS);
        let set = serde_json::to_string(&extensions).unwrap_or_default();
        KNOWN
            .write()
            .unwrap_or_else(PoisonError::into_inner)
            .number(text, &set)
            .unwrap_or(if has_apps { Self::APPS } else { Self::NONE })
    }

    /// The set as the value of `capabilities.extensions`.
    pub fn to_json(self) -> Arc<str> {
        let known = KNOWN.read().unwrap_or_else(PoisonError::into_inner);
        let set = known.sets.get(usize::from(self.0));
        set.map_or_else(|| "{}".into(), Arc::clone)
    }

    /// The name of the set on this node.
    pub fn name(self) -> String {
        match self {
            Self::APPS => "apps".to_owned(),
            Self(number) => format!("extensions_{number}"),
        }
    }
}

impl Known {
    fn number(&mut self, text: &str, set: &str) -> Option<ExtensionSet> {
        let known = self.sets.iter().position(|known| **known == *set);
        let index = match known {
            Some(index) => index,
            None if self.sets.len() < SETS_MAX && set.len() <= SET_BYTES_MAX => {
                self.sets.push(set.into());
                self.sets.len() - 1
            }
            None => return None,
        };
        let number = ExtensionSet(u8::try_from(index).ok()?);
        if self.numbers.len() < TEXTS_MAX && text.len() <= SET_BYTES_MAX {
            self.numbers.insert(text.into(), number);
        }
        Some(number)
    }
}
