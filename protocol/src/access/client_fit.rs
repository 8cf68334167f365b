//! Settings of a key that adapt `/mcp` to the key's client.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

const DROPPED_ARGUMENTS_MAX: usize = 16;
const ARGUMENT_BYTES_MAX: usize = 128;

/// Settings that adapt tool lists and calls to the MCP client of a key.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ClientFit {
    /// Length of the longest tool name that `/mcp` lists, from 32 to 128 characters. Default: 64.
    pub name_length_max: Option<u32>,
    /// Whether only the built-in tools that can work on the node are listed.
    pub usable_tools_only: bool,
    /// Arguments that the client adds to its tool calls, and that Troupe removes. At most 16.
    pub dropped_arguments: Vec<String>,
    /// With `usable_tools_only`: whether the tools for documents are listed only while the cluster has a document.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub hides_unused_document_tools: bool,
}

impl ClientFit {
    /// Valid values of `name_length_max`.
    pub const NAME_LENGTHS: RangeInclusive<u32> = 32..=128;

    /// Whether nothing is set.
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// Checks the bounds.
    ///
    /// # Errors
    /// Names the field and its valid values.
    pub fn check(&self) -> Result<(), String> {
        if let Some(length) = self.name_length_max
            && !Self::NAME_LENGTHS.contains(&length)
        {
            let (min, max) = Self::NAME_LENGTHS.into_inner();
            return Err(format!("`name_length_max` is {length}; allowed: {min} to {max}"));
        }
        let is_name = |name: &String| (1..=ARGUMENT_BYTES_MAX).contains(&name.len());
        let names = &self.dropped_arguments;
        if names.len() > DROPPED_ARGUMENTS_MAX || !names.iter().all(is_name) {
            return Err(format!(
                "`dropped_arguments` takes at most {DROPPED_ARGUMENTS_MAX} names of 1 to {ARGUMENT_BYTES_MAX} bytes"
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::{NewKey, Principal, Role};

    #[test]
    fn lengths_and_names_are_bounded() {
        let is_valid = |length, names: Vec<String>| {
            let fit = ClientFit {
                name_length_max: Some(length),
                dropped_arguments: names,
                ..ClientFit::default()
            };
            fit.check().is_ok()
        };
        assert!(is_valid(32, vec![]) && is_valid(128, vec!["a".repeat(128); 16]));
        assert!(!is_valid(31, vec![]) && !is_valid(129, vec![]));
        for names in [
            vec![String::new()],
            vec!["a".repeat(129)],
            vec!["a".to_owned(); 17],
        ] {
            assert!(!is_valid(64, names));
        }
    }

    #[test]
    fn defaults_are_left_out() {
        let principal = serde_json::to_string(&Principal::anonymous()).unwrap();
        assert_eq!(principal, r#"{"name":"anonymous","role":"user"}"#);
        let new = serde_json::to_string(&NewKey::new("a", Role::User)).unwrap();
        assert_eq!(new, r#"{"name":"a","role":"user","tools":"full"}"#);
    }
}
