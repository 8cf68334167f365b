//! Secrets that stay outside of Troupe: references to them, and the sources that have them.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

const SOURCE_NAME_CHARS_MAX: usize = 40;

/// A reference to a secret in a source that `cluster.toml` defines, such as `corp:apps/github#token`.
///
/// Names of secrets in Troupe's own vault contain no colon.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SourceReference<'a> {
    /// The name of the source: `corp` of `[secrets.corp]`.
    pub source: &'a str,
    /// Location of the secret in the source: a path, a file or a variable.
    pub path: &'a str,
    /// Field of the secret, if the secret has several.
    pub field: Option<&'a str>,
}

impl<'a> SourceReference<'a> {
    /// Reads `SOURCE:PATH` or `SOURCE:PATH#FIELD`. A path cannot lead upwards.
    pub fn parse(text: &'a str) -> Option<Self> {
        let (source, rest) = text.split_once(':')?;
        let (path, field) = match rest.split_once('#') {
            Some((path, field)) => (path, Some(field)),
            None => (rest, None),
        };
        let is_valid = is_source_name(source) && is_source_path(path) && field.is_none_or(is_part);
        is_valid.then_some(Self { source, path, field })
    }
}

/// Whether a source can have this name: a-z, 0-9, `-` and `_`, first a letter or digit.
pub fn is_source_name(name: &str) -> bool {
    let is_allowed = |c: u8| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, b'-' | b'_');
    let begins_well = name.bytes().next().is_some_and(|c| c.is_ascii_alphanumeric());
    begins_well && name.len() <= SOURCE_NAME_CHARS_MAX && name.bytes().all(is_allowed)
}

/// Whether references can have this path: parts of letters, digits, `.`, `_` and `-`, separated by `/`.
pub fn is_source_path(path: &str) -> bool {
    path.split('/')
        .all(|part| is_part(part) && part != "." && part != "..")
}

fn is_part(part: &str) -> bool {
    let is_allowed = |c: u8| c.is_ascii_alphanumeric() || matches!(c, b'.' | b'_' | b'-');
    !part.is_empty() && part.bytes().all(is_allowed)
}

/// Type of a secret source.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SecretSourceKind {
    /// HashiCorp Vault or OpenBao.
    Vault,
    /// A folder with a file for each secret.
    Files,
    /// Environment variables of the node.
    Environment,
    /// A command that prints a secret.
    Command,
}

/// A secret source in lists, with its availability.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SecretSourceInfo {
    /// Name of the source: `corp` for `[secrets.corp]` in `cluster.toml`.
    pub name: String,
    /// Type of the source.
    pub kind: SecretSourceKind,
    /// URL, folder or program of the source; absent for environment variables.
    pub location: Option<String>,
    /// Paths that references may use.
    pub paths: Vec<String>,
    /// Whether the source responds to the node that received the request.
    pub available: bool,
    /// Reason why the source is not available.
    pub error: Option<String>,
    /// Servers that use secrets of the source, such as `server/github`; at most 100.
    #[serde(default)]
    pub used_by: Vec<String>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reference_has_a_source_a_path_and_perhaps_a_field() {
        let reference = SourceReference::parse("corp:apps/github#token");
        let expected = SourceReference {
            source: "corp",
            path: "apps/github",
            field: Some("token"),
        };
        assert_eq!(reference, Some(expected));
        let variable = SourceReference::parse("env:_GITHUB_TOKEN");
        assert_eq!(
            variable.map(|reference| (reference.path, reference.field)),
            Some(("_GITHUB_TOKEN", None))
        );
    }

    #[test]
    fn a_reference_cannot_leave_its_source() {
        for wrong in [
            "apps/github",
            ":apps",
            "corp:",
            "corp:/apps",
            "corp:apps/",
            "corp:apps//github",
            "corp:../sys/health",
            "corp:apps/./github",
            "corp:apps/..",
            "corp:apps?version=1",
            "corp:apps%2F..",
            "corp:apps#",
            "corp:apps#a#b",
            "corp:apps#a/b",
            "Corp:apps",
            "mine/of:apps",
            "a:b:c",
        ] {
            assert_eq!(SourceReference::parse(wrong), None, "{wrong}");
        }
    }
}
