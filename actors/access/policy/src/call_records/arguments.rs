//! What the record keeps of a call's arguments: nothing, a keyed hash, or all but secrets. Pure.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use sha2::{Digest, Sha256};
use troupe_protocol::jsonrpc::edit;

use super::secrets;

/// Longer arguments are hashed.
const ARGUMENTS_BYTES_MAX: usize = 16 * 1024;
/// A hash is kept as this and hex digits, which no JSON text begins with.
pub(super) const HASH: char = '#';
const HASH_BYTES: usize = 16;

/// How arguments are recorded.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ArgumentPolicy {
    /// Nothing.
    #[default]
    None,
    /// A hash, with which equal arguments can be found.
    Hashed,
    /// Everything, with secrets masked.
    Full,
}

/// The key of the hashes. Without it, hashes cannot be compared with those of guessed arguments.
#[derive(Clone)]
pub struct HashKey([u8; 32]);

impl HashKey {
    pub fn derive(cluster_key: &[u8; 32]) -> Self {
        let mut hash = Sha256::new();
        hash.update(b"troupe call records");
        hash.update(cluster_key);
        Self(hash.finalize().into())
    }

    fn hash(&self, arguments: &str) -> Box<str> {
        let mut hash = Sha256::new();
        hash.update(self.0);
        hash.update(arguments);
        let digest: [u8; 32] = hash.finalize().into();
        format!("{HASH}{}", hex::encode(&digest[..HASH_BYTES])).into()
    }
}

/// The recorded form of the arguments in these parameters: JSON, or [`HASH`] and hex digits.
pub(super) fn kept(policy: ArgumentPolicy, key: &HashKey, params: &RawValue) -> Option<Box<str>> {
    if policy == ArgumentPolicy::None {
        return None;
    }
    let arguments = edit::member(params, "arguments")?.get();
    if arguments.len() > ARGUMENTS_BYTES_MAX {
        return Some(key.hash(arguments));
    }
    let mut value: Value = serde_json::from_str(arguments).ok()?;
    if policy == ArgumentPolicy::Hashed {
        // Clients write the same members in any order, with or without spaces.
        value.sort_all_objects();
        return Some(key.hash(&value.to_string()));
    }
    secrets::mask(&mut value);
    Some(value.to_string().into())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn kept_of(policy: ArgumentPolicy, arguments: &str) -> Option<Box<str>> {
        let params = format!(r#"{{"name":"login","arguments":{arguments}}}"#);
        kept(
            policy,
            &HashKey::derive(&[7; 32]),
            &RawValue::from_string(params).unwrap(),
        )
    }

    #[test]
    fn full_arguments_have_no_secrets() {
        let kept = kept_of(ArgumentPolicy::Full, r#"{"user":"ana","password":"hunter2"}"#);
        assert_eq!(kept.as_deref(), Some(r#"{"user":"ana","password":"[masked]"}"#));
    }

    #[test]
    fn hashes_tell_only_whether_arguments_are_equal() {
        let hashed = |arguments| kept_of(ArgumentPolicy::Hashed, arguments).unwrap();
        assert_eq!(hashed(r#"{"id":7,"at":{}}"#), hashed(r#"{ "at": {}, "id": 7 }"#));
        assert_ne!(hashed(r#"{"id":7}"#), hashed(r#"{"id":8}"#));
        assert_eq!(hashed("{}").len(), 33);
        let long = format!(r#"{{"text":"{}"}}"#, "x".repeat(ARGUMENTS_BYTES_MAX));
        assert_eq!(kept_of(ArgumentPolicy::Full, &long), Some(hashed(&long)));
        assert_eq!(kept_of(ArgumentPolicy::None, "{}"), None);
    }
}
