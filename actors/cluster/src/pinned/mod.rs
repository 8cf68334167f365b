//! Compatibility tests for the structure of all messages between nodes and all entries of the log.
//!
//! These bytes are decoded by position, and a rolling upgrade runs two releases side by side: a field that is
//! added, removed or moved makes one release's data unreadable to the other. So each module that declares
//! such types compares them with a file in this folder:
//!
//! ```ignore
//! Pinned::new("upstream").with::<Question>("question").with::<Answered>("answer").check();
//! ```
//!
//! A new variant at the end of an enum is recorded by a test run with `INSTA_UPDATE=always`; nothing else can be.

#![allow(clippy::unwrap_used, reason = "for tests")]

mod structure;

use std::path::PathBuf;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

const ADVICE: &str = "Nodes of two releases run side by side and decode these bytes by position. \
    Leave existing fields and variants as they are. Add a variant at the end of an enum, and send or write it only after \
    `membership.format().require(…)` with the ClusterFormat of this release";

/// The types of one module, which are compared with the file of that name.
pub struct Pinned {
    name: &'static str,
    examples: Vec<String>,
    types: Map<String, Value>,
}

impl Pinned {
    /// The file with this name.
    pub fn new(name: &'static str) -> Self {
        let examples = [
            "a",
            "01ARZ3NDEKTSV4RRFFQ69G5FAV",
            "0123456789abcdef0123456789abcdef",
            "0123456789abcdef",
            "T1001",
            "2025-01-01T00:00:00Z",
            "null",
            "[]",
            "{}",
        ];
        Self {
            name,
            examples: Vec::from(examples.map(str::to_owned)),
            types: Map::new(),
        }
    }

    /// A value that one of the types holds as JSON text.
    pub fn example(mut self, value: &impl Serialize) -> Self {
        self.examples.push(serde_json::to_string(value).unwrap());
        self
    }

    /// A type, and its name in the file.
    pub fn with<T: DeserializeOwned>(mut self, role: &str) -> Self {
        let structure = structure::structure_of::<T>(&self.examples);
        self.types.insert(role.to_owned(), structure);
        self
    }

    /// Fails when the types are not as the file says.
    #[track_caller]
    pub fn check(self) {
        let file = PathBuf::from(env!("CARGO_MANIFEST_DIR"))
            .join("src/pinned")
            .join(self.name)
            .with_extension("yaml");
        let pinned = std::fs::read_to_string(&file).unwrap_or_else(|_| "{}".to_owned());
        let pinned: Map<String, Value> = yaml_serde::from_str(&pinned).unwrap();
        let mut broken = Vec::new();
        for (role, before) in &pinned {
            let now = self.types.get(role).unwrap_or(&Value::Null);
            compare(role, before, now, &mut broken);
        }
        assert!(broken.is_empty(), "{}\n{ADVICE}.", broken.join("\n"));
        if pinned == self.types {
            return;
        }
        let may_record = std::env::var("INSTA_UPDATE").is_ok_and(|update| update == "always");
        assert!(
            may_record,
            "{} has something new. {ADVICE}. Then record it: INSTA_UPDATE=always",
            self.name
        );
        std::fs::write(&file, yaml_serde::to_string(&self.types).unwrap()).unwrap();
    }
}

/// Collects the incompatible differences between `before` and `now`. An enum may have more variants than
/// before.
fn compare(path: &str, before: &Value, now: &Value, broken: &mut Vec<String>) {
    let (Value::Object(fields), Value::Object(fields_now)) = (before, now) else {
        if before != now {
            broken.push(format!("{path} was {before} and is {now}."));
        }
        return;
    };
    let is_enum = fields.keys().next().is_some_and(|name| name.starts_with("0 "));
    let mut now = fields_now.iter();
    for (name, before) in fields {
        match now.next() {
            Some((name_now, now)) if name_now == name => {
                compare(&format!("{path}.{name}"), before, now, broken);
            }
            Some((name_now, _)) => return broken.push(format!("{path}.{name} is now {name_now}.")),
            None => return broken.push(format!("{path}.{name} is missing.")),
        }
    }
    if !is_enum && let Some((name, _)) = now.next() {
        broken.push(format!("{path}.{name} is new: a struct takes no more fields."));
    }
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;
    use serde_json::json;

    use super::*;

    #[derive(Deserialize)]
    #[expect(dead_code, reason = "only their structure counts")]
    enum Message {
        Nothing,
        Id(troupe_protocol::id::NodeId),
        Inner {
            inner: Option<Inner>,
            list: Vec<(u8, Inner)>,
        },
    }

    #[derive(Deserialize)]
    #[expect(dead_code, reason = "only their structure counts")]
    enum Inner {
        First(u64),
        Second(bool, String),
    }

    fn broken(before: &Value, now: &Value) -> Vec<String> {
        let mut broken = Vec::new();
        compare("message", before, now, &mut broken);
        broken
    }

    #[test]
    fn every_variant_and_field_is_found() {
        let pinned = Pinned::new("test").with::<Message>("message");
        let inner = json!({ "0 First": "u64", "1 Second": ["bool", "text"] });
        let expected = json!({
            "0 Nothing": "nothing",
            "1 Id": "text",
            "2 Inner": { "inner": { "optional": inner }, "list": { "list of": ["u8", inner] } },
        });
        assert_eq!(pinned.types["message"], expected);
    }

    #[test]
    fn only_variants_at_the_end_are_compatible() {
        let before = json!({ "0 A": { "x": "u8", "y": "u8" }, "1 B": "nothing" });
        let more = json!({ "0 A": { "x": "u8", "y": "u8" }, "1 B": "nothing", "2 C": "u8" });
        assert_eq!(broken(&before, &more), [""; 0]);
        for (now, expected) in [
            (
                json!({ "0 A": { "x": "u8", "y": "u8" } }),
                "message.1 B is missing.",
            ),
            (
                json!({ "0 B": "nothing", "1 A": { "x": "u8", "y": "u8" } }),
                "message.0 A is now 0 B.",
            ),
            (
                json!({ "0 A": { "y": "u8", "x": "u8" }, "1 B": "nothing" }),
                "message.0 A.x is now y.",
            ),
            (
                json!({ "0 A": { "x": "u8", "y": "u16" }, "1 B": "nothing" }),
                "message.0 A.y was \"u8\" and is \"u16\".",
            ),
            (
                json!({ "0 A": { "x": "u8", "y": "u8", "z": "u8" }, "1 B": "nothing" }),
                "message.0 A.z is new: a struct takes no more fields.",
            ),
        ] {
            assert_eq!(broken(&before, &now), [expected]);
        }
    }
}
