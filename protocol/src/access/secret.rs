//! Names of secrets, templates that refer to them, and values as users enter them.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use thiserror::Error;
use utoipa::ToSchema;

use super::secret_source::SourceReference;
use crate::id::travels_as_string;
use crate::server_name::ServerName;
use crate::time::Timestamp;

const SECRET_NAME_BYTES_MAX: usize = 200;
const TEMPLATE_BYTES_MAX: usize = 32 * 1024;
const REFERENCE_OPEN: &str = "${secret:";
/// Secrets whose names begin with this belong to people and programs, not to the administrators: `${secret:mine/token}` stands
/// for the token of the account with which a call is made.
const OF_ACCOUNTS: &str = "mine/";

/// Error in a [`SecretName`] or [`SecretTemplate`].
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum TemplateError {
    /// The name of a secret is invalid.
    #[error(
        "invalid secret name {name:?}. Use 1 to {SECRET_NAME_BYTES_MAX} characters (a-z A-Z 0-9 . _ - /), and \
         begin with a letter or digit"
    )]
    Name {
        /// The given name (shortened).
        name: String,
    },
    /// A reference to a secret source is invalid.
    #[error(
        "invalid reference {name:?} to an external secret. Write SOURCE:PATH or SOURCE:PATH#FIELD, such as \
         corp:apps/github#token"
    )]
    SourceReference {
        /// The given reference (shortened).
        name: String,
    },
    /// The closing brace of `${` is missing.
    #[error(
        "the secret reference at byte {at} has no closing brace; write ${{secret:NAME}}, or $$ for a literal $"
    )]
    Unclosed {
        /// Position of the reference, in bytes.
        at: usize,
    },
    /// `${…}` does not contain a reference to a secret.
    #[error("invalid secret reference at byte {at}; write ${{secret:NAME}}, or $$ for a literal $")]
    UnknownReference {
        /// Position of the reference, in bytes.
        at: usize,
    },
    /// The text looks like a misspelt reference to a secret.
    #[error("invalid secret reference {text:?}; write ${{secret:NAME}}")]
    NearMiss {
        /// The given text (shortened).
        text: String,
    },
    /// The text is too long.
    #[error(
        "the value has {bytes} bytes; the limit for values with a secret reference is {TEMPLATE_BYTES_MAX}"
    )]
    TooLong {
        /// Size of the text.
        bytes: usize,
    },
}

/// The name of a secret, such as `github-token` or `server/github/header/Authorization`. A name with a colon refers to
/// a secret source outside of Troupe ([`SourceReference`]), such as `corp:apps/github#token`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SecretName(String);

impl SecretName {
    /// Checks a name.
    ///
    /// # Errors
    /// [`TemplateError::Name`] when it is empty, too long, or has a character that is not allowed;
    /// [`TemplateError::SourceReference`] when it has a colon and is no reference to a source.
    pub fn new(name: impl Into<String>) -> Result<Self, TemplateError> {
        let name = name.into();
        if name.contains(':') {
            if name.len() <= SECRET_NAME_BYTES_MAX && SourceReference::parse(&name).is_some() {
                return Ok(Self(name));
            }
            return Err(TemplateError::SourceReference {
                name: name.chars().take(SECRET_NAME_BYTES_MAX).collect(),
            });
        }
        let allowed = |c: u8| c.is_ascii_alphanumeric() || matches!(c, b'.' | b'_' | b'-' | b'/');
        let begins_well = name.bytes().next().is_some_and(|c| c.is_ascii_alphanumeric());
        if begins_well && name.len() <= SECRET_NAME_BYTES_MAX && name.bytes().all(allowed) {
            return Ok(Self(name));
        }
        Err(TemplateError::Name {
            name: name.chars().take(SECRET_NAME_BYTES_MAX).collect(),
        })
    }

    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The name of the value that each person enters for a server, if the name refers to one: `token` for `mine/token`.
    pub fn account_value(&self) -> Option<&str> {
        self.0.strip_prefix(OF_ACCOUNTS)
    }

    /// The reference to a secret source outside of Troupe, if the name is one.
    pub fn source_reference(&self) -> Option<SourceReference<'_>> {
        SourceReference::parse(&self.0)
    }
}

impl fmt::Display for SecretName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for SecretName {
    type Err = TemplateError;
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::new(text)
    }
}

travels_as_string!(SecretName);

/// A part of a [`SecretTemplate`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TemplatePart {
    /// Literal text, in which `$$` is already replaced by `$`.
    Literal(String),
    /// The value of this secret.
    Secret(SecretName),
}

/// A text in which `${secret:NAME}` stands for the value of a secret and `$$` for a dollar sign: `Bearer ${secret:github-token}`.
///
/// A single `$` that opens nothing stands for itself. The text is checked when it is made, so that a template that exists is
/// well formed; whether its secrets exist is known when it is resolved.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct SecretTemplate(String);

impl SecretTemplate {
    /// Checks a template.
    ///
    /// # Errors
    /// An unclosed or unknown reference, a bad secret name, or a text above 32 KiB.
    pub fn new(text: impl Into<String>) -> Result<Self, TemplateError> {
        let text = text.into();
        parse(&text)?;
        Ok(Self(text))
    }

    /// A template for exactly this text, with its dollar signs escaped.
    pub fn literal(text: &str) -> Self {
        Self(text.replace('$', "$$"))
    }

    /// A template that consists of this secret.
    pub fn of_secret(name: &SecretName) -> Self {
        Self(format!("{REFERENCE_OPEN}{name}}}"))
    }

    /// Whether a user's text refers to a secret and is therefore a template. Other texts are literals, which are
    /// encrypted.
    pub fn is_meant_by(text: &str) -> bool {
        text.contains(REFERENCE_OPEN)
    }

    /// Refuses a literal that was probably meant as a reference to a secret: `${secrets:NAME}`, `${{ secrets.NAME }}`,
    /// `$(secret:NAME)`.
    ///
    /// # Errors
    /// [`TemplateError::NearMiss`].
    pub fn check_literal(text: &str) -> Result<(), TemplateError> {
        match near_miss(text) {
            Some(near) if !Self::is_meant_by(text) => Err(TemplateError::NearMiss {
                text: near.chars().take(SECRET_NAME_BYTES_MAX).collect(),
            }),
            _ => Ok(()),
        }
    }

    /// The template as written, with references in place of values.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The parts of the template in order.
    pub fn parts(&self) -> Vec<TemplatePart> {
        parse(&self.0).unwrap_or_default() // never the default: checked when made
    }

    /// The secrets to which the template refers, in order, with repetitions.
    pub fn secrets(&self) -> Vec<SecretName> {
        let secret = |part| match part {
            TemplatePart::Secret(name) => Some(name),
            TemplatePart::Literal(_) => None,
        };
        self.parts().into_iter().filter_map(secret).collect()
    }
}

/// The first part of a text that looks like a reference to a secret, up to its closing bracket.
fn near_miss(text: &str) -> Option<&str> {
    text.match_indices('$').find_map(|(at, _)| {
        let rest = &text[at..];
        let in_brackets = rest.strip_prefix("${").or_else(|| rest.strip_prefix("$("))?;
        let word = in_brackets.trim_start_matches(['{', ' ']);
        let end = word.find(|c: char| !c.is_ascii_alphabetic())?;
        let is_secret = ["secret", "secrets"]
            .iter()
            .any(|name| word[..end].eq_ignore_ascii_case(name));
        let names_one = word[end..].trim_start().starts_with([':', '.', '/']);
        let close = rest.find(['}', ')']).map_or(rest.len(), |close| close + 1);
        (is_secret && names_one).then(|| &rest[..close])
    })
}

fn parse(text: &str) -> Result<Vec<TemplatePart>, TemplateError> {
    if text.len() > TEMPLATE_BYTES_MAX {
        return Err(TemplateError::TooLong { bytes: text.len() });
    }
    let mut parts = Vec::new();
    let mut literal = String::new();
    let mut rest = text;
    while let Some(before_dollar) = rest.find('$') {
        let at = text.len() - rest.len() + before_dollar;
        literal.push_str(&rest[..before_dollar]);
        rest = &rest[before_dollar..];
        if let Some(after) = rest.strip_prefix("$$") {
            literal.push('$');
            rest = after;
        } else if rest.starts_with("${") {
            let (name, after) = reference(rest, at)?;
            if !literal.is_empty() {
                parts.push(TemplatePart::Literal(std::mem::take(&mut literal)));
            }
            parts.push(TemplatePart::Secret(name));
            rest = after;
        } else {
            literal.push('$');
            rest = &rest[1..];
        }
    }
    literal.push_str(rest);
    if !literal.is_empty() {
        parts.push(TemplatePart::Literal(literal));
    }
    Ok(parts)
}

/// Reads the reference `${secret:NAME}` at the start of `rest`. Returns the name and the text after the reference.
fn reference(rest: &str, at: usize) -> Result<(SecretName, &str), TemplateError> {
    let close = rest.find('}').ok_or(TemplateError::Unclosed { at })?;
    let name = rest[..close]
        .strip_prefix(REFERENCE_OPEN)
        .ok_or(TemplateError::UnknownReference { at })?;
    Ok((SecretName::new(name)?, &rest[close + 1..]))
}

impl fmt::Display for SecretTemplate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for SecretTemplate {
    type Err = TemplateError;
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::new(text)
    }
}

travels_as_string!(SecretTemplate);

/// A secret in lists, without its value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SecretInfo {
    /// Name of the secret.
    pub name: SecretName,
    /// Creation time.
    pub created_at: Timestamp,
    /// Time of the last change of the value.
    pub updated_at: Timestamp,
    /// Last use of the secret, to within a minute.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_used_at: Option<Timestamp>,
    /// Servers that use the secret, such as `server/github`; at most 100.
    #[serde(default)]
    pub used_by: Vec<String>,
    /// In the response to a new value: servers that restart or reconnect with the value; at most 100.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restarted: Vec<ServerName>,
}

/// The result of a rotation of the secrets' key. A node that was removed before may still have the values that it names and counts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SecretsKeyRotation {
    /// Names of the secrets, except those of personal accounts.
    pub secrets: Vec<SecretName>,
    /// Number of secrets of personal accounts.
    pub account_secrets: u64,
    /// Number of secrets that are damaged, and therefore keep their former key.
    pub damaged_secrets: u64,
}

/// The value of a header or variable as entered by a user: a literal, which is stored encrypted, or a template that
/// refers to secrets (`Bearer ${secret:NAME}`).
///
/// `Debug` hides the value. Nodes never return it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(transparent)]
pub struct ClearText(String);

impl ClearText {
    /// The value in clear text.
    pub fn expose(&self) -> &str {
        &self.0
    }

    /// Whether the value refers to secrets. Such a value is stored as written.
    pub fn is_template(&self) -> bool {
        SecretTemplate::is_meant_by(&self.0)
    }
}

impl From<String> for ClearText {
    fn from(text: String) -> Self {
        Self(text)
    }
}

impl From<&str> for ClearText {
    fn from(text: &str) -> Self {
        Self(text.to_owned())
    }
}

impl fmt::Debug for ClearText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use proptest::prelude::*;

    fn literal(text: &str) -> TemplatePart {
        TemplatePart::Literal(text.to_owned())
    }

    fn secret(name: &str) -> TemplatePart {
        TemplatePart::Secret(SecretName::new(name).unwrap())
    }

    #[test]
    fn a_template_falls_into_literals_and_secrets() {
        let template =
            SecretTemplate::new("Bearer ${secret:a}${secret:server/x/b} costs $$5 or $6 $").unwrap();
        assert_eq!(
            template.parts(),
            [
                literal("Bearer "),
                secret("a"),
                secret("server/x/b"),
                literal(" costs $5 or $6 $")
            ]
        );
        assert_eq!(template.secrets().len(), 2);
    }

    #[test]
    fn an_escaped_reference_is_literal() {
        assert_eq!(
            SecretTemplate::new("$${secret:a}").unwrap().parts(),
            [literal("${secret:a}")]
        );
    }

    #[test]
    fn a_literal_that_looks_like_a_reference_is_refused() {
        for near in [
            "${secrets:env:TOKEN}",
            "Bearer ${Secret:token}",
            "${{ secrets.TOKEN }}",
            "$(secret:token)",
            "${secret/token}",
        ] {
            let refused = SecretTemplate::check_literal(near).unwrap_err().to_string();
            assert!(refused.ends_with("write ${secret:NAME}"), "{refused}");
        }
        for other in [
            "",
            "pa$secret:1",
            "${SECRET}",
            "${secret_key}",
            "${HOME}/secrets:a",
            "$5",
            "${secret:token}",
        ] {
            assert_eq!(SecretTemplate::check_literal(other), Ok(()), "{other}");
        }
    }

    #[test]
    fn a_wrong_reference_says_where() {
        assert_eq!(
            SecretTemplate::new("é ${secret:a").unwrap_err(),
            TemplateError::Unclosed { at: 3 }
        );
        assert_eq!(
            SecretTemplate::new("x${API_KEY}").unwrap_err(),
            TemplateError::UnknownReference { at: 1 }
        );
        assert!(matches!(
            SecretTemplate::new("${secret:a b}").unwrap_err(),
            TemplateError::Name { .. }
        ));
        assert!(matches!(
            SecretTemplate::new("${secret:}").unwrap_err(),
            TemplateError::Name { .. }
        ));
        let long = format!("${{secret:a}}{}", "x".repeat(TEMPLATE_BYTES_MAX));
        assert_eq!(
            SecretTemplate::new(&long).unwrap_err().to_string(),
            format!(
                "the value has {} bytes; the limit for values with a secret reference is {TEMPLATE_BYTES_MAX}",
                long.len()
            )
        );
    }

    #[test]
    fn a_template_refers_to_sources_outside_of_troupe() {
        let template = SecretTemplate::new("Bearer ${secret:corp:apps/github#token}").unwrap();
        let secrets = template.secrets();
        assert_eq!(secrets[0].as_str(), "corp:apps/github#token");
        assert_eq!(secrets[0].source_reference().unwrap().source, "corp");
        assert_eq!(SecretName::new("corp/apps").unwrap().source_reference(), None);
        assert!(matches!(
            SecretTemplate::new("${secret:corp:../apps}").unwrap_err(),
            TemplateError::SourceReference { .. }
        ));
        assert!(SecretName::new(format!("corp:{}", "a".repeat(200))).is_err());
    }

    #[test]
    fn a_name_is_checked_when_it_is_read() {
        assert!(serde_json::from_str::<SecretName>(r#""a/b-c.d_E""#).is_ok());
        for bad in ["", "/a", "-a", "a b", "a\u{e9}", "a}", &"a".repeat(201)] {
            assert!(SecretName::new(bad).is_err(), "{bad:?} was taken");
        }
    }

    proptest! {
        #[test]
        fn a_literal_is_itself(text in ".{0,200}") {
            let template = SecretTemplate::literal(&text);
            prop_assert_eq!(SecretTemplate::new(template.as_str()).unwrap(), template.clone());
            let expected = if text.is_empty() { vec![] } else { vec![literal(&text)] };
            prop_assert_eq!(template.parts(), expected);
        }

        #[test]
        fn no_text_makes_the_parser_panic(text in "[$\\{\\}a-z:é]{0,60}|(\\$\\{secret:[a-z]{0,3}\\}?){0,5}") {
            let _ = SecretTemplate::check_literal(&text);
            let _ = SecretTemplate::new(text);
        }
    }
}
