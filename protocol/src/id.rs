//! Identifiers as newtypes, so that one kind is never passed for another.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use ulid::Ulid;

/// The text is not a valid ID.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("invalid {kind} {text:?} (expected {expected})")]
pub struct InvalidId {
    /// Type of the expected ID.
    pub kind: &'static str,
    /// The given text, shortened to 80 characters.
    pub text: String,
    /// Description of valid IDs.
    pub expected: &'static str,
}

impl InvalidId {
    pub(crate) fn new(kind: &'static str, text: &str, expected: &'static str) -> Self {
        Self {
            kind,
            text: text.chars().take(80).collect(),
            expected,
        }
    }
}

/// Declares an ID backed by a [`Ulid`]: 128 bits, sortable by creation time.
macro_rules! ulid_id {
    ($(#[$doc:meta])* $name:ident, $kind:literal) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(Ulid);

        impl $name {
            /// The ID with these bits.
            pub fn from_ulid(ulid: Ulid) -> Self {
                Self(ulid)
            }

            /// The bits of the ID.
            pub fn as_ulid(self) -> Ulid {
                self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }

        impl FromStr for $name {
            type Err = InvalidId;
            fn from_str(text: &str) -> Result<Self, InvalidId> {
                Ulid::from_string(text)
                    .map(Self)
                    .map_err(|_| InvalidId::new($kind, text, "a ULID such as 01KB3Z5V9G8M4N2P6Q7R8S9T0W"))
            }
        }

        travels_as_string!($name);
    };
}

pub(crate) use ulid_id;

ulid_id!(
    /// The ID of a conversation.
    ConversationId,
    "conversation ID"
);
ulid_id!(
    /// The ID of a turn: a question and its answer within a conversation.
    TurnId,
    "turn ID"
);
ulid_id!(
    /// The ID of a node. The data folder keeps it from the first start on.
    NodeId,
    "node ID"
);

/// The ID of a request in all actors that handle it: 128 bits, written as 32 hexadecimal digits.
///
/// It has the format of a trace ID of W3C Trace Context, so that `traceparent` headers can carry it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CorrelationId(pub u128);

impl CorrelationId {
    /// The id as it is written, in ASCII: every answer carries one.
    pub fn to_hex(self) -> [u8; 32] {
        let mut digits = [0; 32];
        // The room is that of 16 bytes: there is no other way to fail.
        let _ = hex::encode_to_slice(self.0.to_be_bytes(), &mut digits);
        digits
    }
}

impl fmt::Display for CorrelationId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(std::str::from_utf8(&self.to_hex()).map_err(|_| fmt::Error)?)
    }
}

impl FromStr for CorrelationId {
    type Err = InvalidId;
    fn from_str(text: &str) -> Result<Self, InvalidId> {
        let invalid = || {
            InvalidId::new(
                "correlation ID",
                text,
                "32 lower-case hexadecimal digits that are not all 0",
            )
        };
        let well_formed = text.len() == 32 && text.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f'));
        let bits = u128::from_str_radix(text, 16).map_err(|_| invalid())?;
        if well_formed && bits != 0 {
            Ok(Self(bits))
        } else {
            Err(invalid())
        }
    }
}

travels_as_string!(CorrelationId);

/// The ID of a step of a trace: 64 bits, written as 16 hexadecimal digits (the parent ID of W3C Trace Context).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SpanId(pub u64);

impl SpanId {
    /// Whether the trace of this step is exported, according to the lowest bit of the ID. Valid only for steps of
    /// Troupe nodes.
    pub fn is_sampled(self) -> bool {
        self.0 & 1 == 1
    }
}

impl fmt::Display for SpanId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl FromStr for SpanId {
    type Err = InvalidId;
    fn from_str(text: &str) -> Result<Self, InvalidId> {
        let invalid = || InvalidId::new("span ID", text, "16 hexadecimal digits");
        if text.len() != 16 {
            return Err(invalid());
        }
        u64::from_str_radix(text, 16).map(Self).map_err(|_| invalid())
    }
}

travels_as_string!(SpanId);

/// The ID of an actor on its node. It stays the same when the actor restarts, and changes when the node restarts.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, utoipa::ToSchema,
)]
#[serde(transparent)]
pub struct ActorId(pub u64);

impl fmt::Display for ActorId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl FromStr for ActorId {
    type Err = InvalidId;
    fn from_str(text: &str) -> Result<Self, InvalidId> {
        text.parse()
            .map(Self)
            .map_err(|_| InvalidId::new("actor ID", text, "a whole number"))
    }
}

/// Path of an actor in the supervision tree, such as `node/upstreams/everything`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ActorPath(std::sync::Arc<str>);

impl ActorPath {
    /// The path with this text. Empty segments are dropped, so the path is always well formed.
    pub fn new(text: impl AsRef<str>) -> Self {
        let segments: Vec<&str> = text
            .as_ref()
            .split('/')
            .filter(|segment| !segment.is_empty())
            .collect();
        Self(segments.join("/").into())
    }

    /// The path of a child of this actor.
    pub fn child(&self, name: impl fmt::Display) -> Self {
        Self::new(format!("{}/{name}", self.0))
    }

    /// The path of the supervisor, or nothing for the root.
    pub fn parent(&self) -> Option<Self> {
        self.0.rsplit_once('/').map(|(parent, _)| Self(parent.into()))
    }

    /// The last segment.
    pub fn name(&self) -> &str {
        self.0.rsplit('/').next().unwrap_or(&self.0)
    }

    /// The whole path.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for ActorPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for ActorPath {
    type Err = InvalidId;
    fn from_str(text: &str) -> Result<Self, InvalidId> {
        let path = Self::new(text);
        if path.0.is_empty() {
            return Err(InvalidId::new(
                "actor path",
                text,
                "names separated by slashes, such as node/registry",
            ));
        }
        Ok(path)
    }
}

travels_as_string!(ActorPath);

/// Implements serde, TypeScript and OpenAPI for IDs that are strings in JSON.
macro_rules! travels_as_string {
    ($name:ident) => {
        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let text = std::borrow::Cow::<'de, str>::deserialize(deserializer)?;
                text.parse().map_err(serde::de::Error::custom)
            }
        }

        impl utoipa::PartialSchema for $name {
            fn schema() -> utoipa::openapi::RefOr<utoipa::openapi::schema::Schema> {
                <String as utoipa::PartialSchema>::schema()
            }
        }

        impl utoipa::ToSchema for $name {}
    };
}
pub(crate) use travels_as_string;

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_correlation_id_reads_what_it_writes_and_nothing_looser() {
        let id = CorrelationId(0xfeed);
        assert_eq!(id.to_string().parse::<CorrelationId>().unwrap(), id);
        for id in [id, CorrelationId(u128::MAX - 0xabcdef), CorrelationId(1)] {
            assert_eq!(id.to_hex(), id.to_string().as_bytes());
        }
        for wrong in [
            "",
            "feed",
            "+000000000000000000000000000feed",
            &"0".repeat(32),
            &"F".repeat(32),
        ] {
            assert!(wrong.parse::<CorrelationId>().is_err(), "{wrong:?} was accepted");
        }
    }

    #[test]
    fn an_actor_path_knows_its_family() {
        let path = ActorPath::new("node//upstreams/").child("everything");
        assert_eq!(path.as_str(), "node/upstreams/everything");
        assert_eq!(path.name(), "everything");
        assert_eq!(path.parent().unwrap().as_str(), "node/upstreams");
        assert_eq!(ActorPath::new("node").parent(), None);
    }
}
