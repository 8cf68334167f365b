//! What a client can do for a legacy server, in a few bits.
//!
//! A legacy server learns the capabilities of its client once, when the connection starts, and its lists may depend on
//! them (2025-11-25, basic/lifecycle, "Capability Negotiation"). So only clients that can do the same share a
//! connection and its lists. A modern server learns the capabilities with each request.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::extensions::ExtensionSet;
use super::{ClientCapabilities, method};
use crate::jsonrpc::{edit, string_of};

/// The capabilities and extensions of a client that servers of the legacy generation can use.
///
/// A profile is sent to other nodes as one byte, which only says whether the client has extensions. Calls contain the
/// extensions themselves ([`Profile::with_extensions_in`]); without them, a client with extensions counts as a client
/// with MCP Apps.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[serde(from = "u8", into = "u8")]
pub struct Profile(u8, ExtensionSet);

impl From<Profile> for u8 {
    fn from(Profile(abilities, extensions): Profile) -> Self {
        match extensions {
            ExtensionSet::NONE => abilities,
            _ => abilities | Profile::HAS_EXTENSIONS,
        }
    }
}

impl From<u8> for Profile {
    fn from(byte: u8) -> Self {
        let extensions = match byte & Self::HAS_EXTENSIONS {
            0 => ExtensionSet::NONE,
            _ => ExtensionSet::APPS,
        };
        Self(byte & !Self::HAS_EXTENSIONS, extensions)
    }
}

impl Profile {
    /// The profile of a client without capabilities.
    pub const NONE: Self = Self(0, ExtensionSet::NONE);

    const ELICITATION_FORM: u8 = 1;
    const ELICITATION_URL: u8 = 1 << 1;
    const SAMPLING: u8 = 1 << 2;
    const SAMPLING_TOOLS: u8 = 1 << 3;
    const SAMPLING_CONTEXT: u8 = 1 << 4;
    const ROOTS: u8 = 1 << 5;
    const ROOTS_CHANGES: u8 = 1 << 6;
    /// Marks a client with extensions, only in the one-byte form.
    const HAS_EXTENSIONS: u8 = 1 << 7;

    /// The profile of a client with MCP Apps and all capabilities that servers with several clients can use.
    pub fn all_shared() -> Self {
        let abilities = Self::ELICITATION_FORM
            | Self::ELICITATION_URL
            | Self::SAMPLING
            | Self::SAMPLING_TOOLS
            | Self::SAMPLING_CONTEXT;
        Self(abilities, ExtensionSet::APPS)
    }

    /// The profile for these capabilities. Capabilities of the wrong type count as absent.
    pub fn of(capabilities: &ClientCapabilities) -> Self {
        let Ok(all) = serde_json::from_str::<&RawValue>(capabilities.as_str()) else {
            return Self::NONE;
        };
        let object = |of: &RawValue, key: &str| {
            edit::member(of, key)
                .filter(|value| value.get().starts_with('{'))
                .map(ToOwned::to_owned)
        };
        let mut bits = 0;
        if let Some(elicitation) = object(all, "elicitation") {
            let form = object(&elicitation, "form");
            let url = object(&elicitation, "url");
            // An empty object is how revisions before 2025-11-25 say that forms are understood.
            if form.is_some() || url.is_none() {
                bits |= Self::ELICITATION_FORM;
            }
            if url.is_some() {
                bits |= Self::ELICITATION_URL;
            }
        }
        if let Some(sampling) = object(all, "sampling") {
            bits |= Self::SAMPLING;
            if object(&sampling, "tools").is_some() {
                bits |= Self::SAMPLING_TOOLS;
            }
            if object(&sampling, "context").is_some() {
                bits |= Self::SAMPLING_CONTEXT;
            }
        }
        if object(all, "roots").is_some() {
            bits |= Self::ROOTS;
        }
        let extensions = edit::member(all, "extensions").map(ExtensionSet::of);
        Self(bits, extensions.unwrap_or_default())
    }

    /// Adds the extensions from these capabilities (JSON text) to a profile from another node.
    #[must_use]
    pub fn with_extensions_in(self, capabilities: &str) -> Self {
        if self.1 == ExtensionSet::NONE {
            return self;
        }
        let all = serde_json::from_str::<&RawValue>(capabilities).ok();
        let extensions = all.and_then(|all| edit::member(all, "extensions"));
        extensions.map_or(self, |extensions| Self(self.0, ExtensionSet::of(extensions)))
    }

    /// The profile of a client that cannot answer requests at the moment.
    #[must_use]
    pub fn without_abilities(self) -> Self {
        Self(0, self.1)
    }

    /// Whether a server may send requests to the client.
    pub fn can_be_asked(self) -> bool {
        self.0 != 0
    }

    /// The profile with `roots`.
    #[must_use]
    pub fn with_roots(self) -> Self {
        Self(self.0 | Self::ROOTS, self.1)
    }

    /// The profile without `roots`.
    #[must_use]
    pub fn without_roots(self) -> Self {
        Self(self.0 & !Self::ROOTS, self.1)
    }

    /// The profile for a server with a single client, which is notified of changes of the client's `roots`.
    #[must_use]
    pub fn of_one_client(self) -> Self {
        if self.has(Self::ROOTS) {
            Self(self.0 | Self::ROOTS_CHANGES, self.1)
        } else {
            self
        }
    }

    /// The profile without capabilities that the first revisions lack. Forms, sampling without tools, and roots remain.
    #[must_use]
    pub fn of_first_revisions(self) -> Self {
        let newer = Self::ELICITATION_URL | Self::SAMPLING_TOOLS | Self::SAMPLING_CONTEXT;
        Self(self.0 & !newer, ExtensionSet::NONE)
    }

    /// Whether the server receives the `roots` of a single client and notifications of their changes.
    pub fn has_roots_of_one_client(self) -> bool {
        self.has(Self::ROOTS_CHANGES)
    }

    /// Whether the client has neither capabilities nor extensions.
    pub fn is_none(self) -> bool {
        self == Self::NONE
    }

    /// Whether the client can ask the user to open a URL.
    pub fn takes_url_elicitation(self) -> bool {
        self.has(Self::ELICITATION_URL)
    }

    /// The member `capabilities` of `initialize` for this profile. Support for forms alone is written as an empty
    /// object, because revisions before 2025-11-25 define no members there, and some servers reject them.
    pub fn to_capabilities(self) -> String {
        let group = |is_there: u8, key: &str, members: &[(u8, &str)]| {
            let members: Vec<String> = members
                .iter()
                .filter(|(bit, _)| self.has(*bit))
                .map(|(_, member)| (*member).to_owned())
                .collect();
            self.has(is_there)
                .then(|| format!("\"{key}\":{{{}}}", members.join(",")))
        };
        let elicitation: &[(u8, &str)] = if self.has(Self::ELICITATION_URL) {
            &[
                (Self::ELICITATION_FORM, r#""form":{}"#),
                (Self::ELICITATION_URL, r#""url":{}"#),
            ]
        } else {
            &[]
        };
        let sampling = [
            (Self::SAMPLING_TOOLS, r#""tools":{}"#),
            (Self::SAMPLING_CONTEXT, r#""context":{}"#),
        ];
        let roots = [(Self::ROOTS_CHANGES, r#""listChanged":true"#)];
        let groups = [
            group(
                Self::ELICITATION_FORM | Self::ELICITATION_URL,
                "elicitation",
                elicitation,
            ),
            group(Self::SAMPLING, "sampling", &sampling),
            group(Self::ROOTS, "roots", &roots),
            (self.1 != ExtensionSet::NONE).then(|| format!("\"extensions\":{}", self.1.to_json())),
        ];
        format!(
            "{{{}}}",
            groups.into_iter().flatten().collect::<Vec<_>>().join(",")
        )
    }

    /// Whether the client supports this request from a server.
    pub fn admits(self, asked: &str, params: Option<&RawValue>) -> bool {
        let has = |key: &str| params.is_some_and(|params| edit::member(params, key).is_some());
        match asked {
            method::ELICITATION_CREATE => {
                let mode = params.and_then(|params| edit::member(params, "mode"));
                let is_url = mode.and_then(string_of).is_some_and(|mode| mode == "url");
                self.has(if is_url {
                    Self::ELICITATION_URL
                } else {
                    Self::ELICITATION_FORM
                })
            }
            method::SAMPLING_CREATE_MESSAGE if has("tools") || has("toolChoice") => {
                self.has(Self::SAMPLING_TOOLS)
            }
            method::SAMPLING_CREATE_MESSAGE => self.has(Self::SAMPLING),
            method::ROOTS_LIST => self.has(Self::ROOTS),
            _ => false,
        }
    }

    /// Names of the bits, lowest first.
    const NAMES: [&str; 7] = [
        "form",
        "url",
        "sampling",
        "sampling_tools",
        "sampling_context",
        "roots",
        "roots_changes",
    ];

    fn has(self, any_of: u8) -> bool {
        self.0 & any_of != 0
    }
}

impl fmt::Display for Profile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = Self::NAMES.iter().enumerate();
        let able: Vec<&str> = names
            .filter(|(bit, _)| self.has(1 << bit))
            .map(|(_, name)| *name)
            .collect();
        f.write_str(&able.join("+"))?;
        match self.1 {
            ExtensionSet::NONE => Ok(()),
            extensions if able.is_empty() => f.write_str(&extensions.name()),
            extensions => write!(f, "+{}", extensions.name()),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn profile(capabilities: &str) -> Profile {
        let raw = RawValue::from_string(capabilities.to_owned()).unwrap();
        Profile::of(&ClientCapabilities::new(raw))
    }

    fn raw(text: &str) -> Box<RawValue> {
        RawValue::from_string(text.to_owned()).unwrap()
    }

    #[test]
    fn a_profile_announces_what_the_client_declared() {
        for (declared, announced) in [
            ("{}", "{}"),
            (r#"{"elicitation":{}}"#, r#"{"elicitation":{}}"#),
            (r#"{"elicitation":{"form":{}}}"#, r#"{"elicitation":{}}"#),
            (
                r#"{"elicitation":{"url":{},"form":{}}}"#,
                r#"{"elicitation":{"form":{},"url":{}}}"#,
            ),
            (r#"{"elicitation":{"url":{}}}"#, r#"{"elicitation":{"url":{}}}"#),
            (
                r#"{"roots":{"listChanged":true},"sampling":{"tools":{}},"experimental":{"x":{}}}"#,
                r#"{"sampling":{"tools":{}},"roots":{}}"#,
            ),
            (r#"{"sampling":true,"roots":null}"#, "{}"),
        ] {
            assert_eq!(profile(declared).to_capabilities(), announced, "{declared}");
        }
        assert!(profile("{}").is_none());
        assert_eq!(
            profile(r#"{"elicitation":{},"roots":{}}"#).to_string(),
            "form+roots"
        );
        let only = profile(r#"{"roots":{}}"#).of_one_client();
        assert_eq!(only.to_capabilities(), r#"{"roots":{"listChanged":true}}"#);
        assert!(profile("{}").of_one_client().is_none());
        assert_eq!(profile(r#"{"sampling":{}}"#), profile(r#"{"sampling":{"x":1}}"#));
        let newer = profile(r#"{"elicitation":{"form":{},"url":{}},"sampling":{"tools":{}}}"#);
        assert_eq!(
            newer.of_first_revisions().to_capabilities(),
            r#"{"elicitation":{},"sampling":{}}"#
        );
    }

    #[test]
    fn extensions_reach_the_server_except_those_that_are_translated() {
        let announced = |extensions: &str| {
            let declared = profile(&format!(r#"{{"roots":{{}},"extensions":{extensions}}}"#));
            declared.to_capabilities()
        };
        let both = r#"{"a.example/b":{"c":[1]},"io.modelcontextprotocol/ui":{"mimeTypes":["text/html"]}}"#;
        assert_eq!(
            announced(both),
            format!(r#"{{"roots":{{}},"extensions":{both}}}"#)
        );
        for nothing in ["{}", "null", "7", r#"{"io.modelcontextprotocol/tasks":{}}"#] {
            assert_eq!(announced(nothing), r#"{"roots":{}}"#, "{nothing}");
        }
        let one = r#"{"x/a":{},"x/b":{}}"#;
        let other = r#"{ "x/b": {}, "x/a": {} }"#;
        let of = |extensions: &str| profile(&format!(r#"{{"extensions":{extensions}}}"#));
        assert_eq!(of(one), of(other));
        assert!(!of(one).is_none() && !of(one).can_be_asked());
    }

    #[test]
    fn a_profile_travels_as_one_byte() {
        let shows_apps = profile(r#"{"sampling":{},"extensions":{"io.modelcontextprotocol/ui":{}}}"#);
        let byte = u8::from(shows_apps);
        assert_eq!(byte, Profile::SAMPLING | Profile::HAS_EXTENSIONS);
        assert_eq!(
            Profile::from(byte).to_capabilities(),
            r#"{"sampling":{},"extensions":{"io.modelcontextprotocol/ui":{"mimeTypes":["text/html;profile=mcp-app"]}}}"#
        );
        let capabilities = r#"{"sampling":{},"extensions":{"a.example/b":{}}}"#;
        let other = Profile::from(u8::from(profile(capabilities)));
        assert_eq!(other.with_extensions_in(capabilities), profile(capabilities));
        let plain = profile(r#"{"elicitation":{},"roots":{}}"#);
        assert_eq!(Profile::from(u8::from(plain)), plain);
    }

    #[test]
    fn only_what_was_declared_may_be_asked() {
        let forms = profile(r#"{"elicitation":{}}"#);
        let form = raw(r#"{"message":"?"}"#);
        let page = raw(r#"{"mode":"url","url":"x"}"#);
        assert!(forms.admits("elicitation/create", Some(&form)));
        assert!(!forms.admits("elicitation/create", Some(&page)));
        assert!(!forms.admits("sampling/createMessage", None));
        assert!(!forms.admits("unheard/of", None));
        let model = profile(r#"{"sampling":{}}"#);
        assert!(model.admits("sampling/createMessage", Some(&raw("{}"))));
        assert!(!model.admits("sampling/createMessage", Some(&raw(r#"{"tools":[]}"#))));
        assert!(profile(r#"{"roots":{}}"#).admits("roots/list", None));
    }
}
