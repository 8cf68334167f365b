//! The binary encoding of messages between nodes: the one place that uses bincode.
//!
//! bincode 2.0.1 is no longer maintained (RUSTSEC-2025-0141); keeping it behind these functions makes it
//! replaceable.
//!
//! Bytes are decoded by position, also by nodes of the release before. So a test holds the structure of every type that goes
//! through here to a file in `actors/cluster/src/pinned`.

use serde::de::{DeserializeOwned, Error as _};
use serde::ser::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Maximum size of a message between nodes in bytes. Larger data is sent as a blob (see ARCHITECTURE.md).
pub const MESSAGE_BYTES_MAX: usize = 256 * 1024;

/// Error while a message is encoded or decoded.
#[derive(Debug, thiserror::Error)]
pub enum WireError {
    /// The message exceeds [`MESSAGE_BYTES_MAX`].
    #[error("a message between nodes has {bytes} bytes; the limit is {MESSAGE_BYTES_MAX}")]
    TooLarge {
        /// Size of the message.
        bytes: usize,
    },
    /// The type of the message has no binary form.
    #[error("the data cannot be serialized ({0})")]
    Encode(#[from] bincode::error::EncodeError),
    /// The bytes are not a valid message.
    #[error("the data has an unexpected format ({0})")]
    Decode(#[from] bincode::error::DecodeError),
    /// Bytes follow after the message.
    #[error("the data has {bytes} unexpected bytes at its end")]
    Trailing {
        /// Number of these bytes.
        bytes: usize,
    },
}

fn configuration() -> impl bincode::config::Config {
    bincode::config::standard().with_limit::<MESSAGE_BYTES_MAX>()
}

/// Encodes a message.
///
/// # Errors
/// [`WireError::TooLarge`] above [`MESSAGE_BYTES_MAX`], [`WireError::Encode`] for types without a binary form.
pub fn encode<T: Serialize>(message: &T) -> Result<Vec<u8>, WireError> {
    let bytes = bincode::serde::encode_to_vec(message, configuration())?;
    if bytes.len() > MESSAGE_BYTES_MAX {
        return Err(WireError::TooLarge { bytes: bytes.len() });
    }
    Ok(bytes)
}

/// Decodes a message. No other bytes may follow.
///
/// # Errors
/// [`WireError::Decode`] for invalid bytes, [`WireError::Trailing`] for bytes after the message.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, WireError> {
    let (message, read) = bincode::serde::decode_from_slice(bytes, configuration())?;
    match bytes.len() - read {
        0 => Ok(message),
        left => Err(WireError::Trailing { bytes: left }),
    }
}

/// Maximum size of a message in the body of an HTTP request between nodes: above the largest picture that a node takes.
pub const BODY_BYTES_MAX: usize = 512 * 1024 * 1024;

/// As [`encode`], for the body of an HTTP request or response.
///
/// # Errors
/// When the type has no binary form.
pub fn encode_body<T: Serialize>(message: &T) -> Result<Vec<u8>, WireError> {
    Ok(bincode::serde::encode_to_vec(message, configuration())?)
}

/// Decodes what [`encode_body`] has made.
///
/// # Errors
/// [`WireError::Decode`] for invalid bytes.
pub fn decode_body<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, WireError> {
    Ok(
        bincode::serde::decode_from_slice(bytes, bincode::config::standard().with_limit::<BODY_BYTES_MAX>())?
            .0,
    )
}

/// A value that is JSON text within a binary message: for types that omit members or are distinguished by a member,
/// which the binary format does not support.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AsJson<T>(pub T);

impl<T: Serialize> Serialize for AsJson<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let text = serde_json::to_string(&self.0).map_err(S::Error::custom)?;
        serializer.serialize_str(&text)
    }
}

impl<'de, T: DeserializeOwned> Deserialize<'de> for AsJson<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        serde_json::from_str(&text).map(Self).map_err(D::Error::custom)
    }
}

/// For `#[serde(with)]`: bytes as bytes, not as a list of numbers.
pub mod as_bytes {
    use serde::{Deserialize, Deserializer, Serializer};

    /// # Errors
    /// Those of the serializer.
    pub fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(bytes)
    }

    /// # Errors
    /// Those of the deserializer.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
        <&[u8]>::deserialize(deserializer).map(<[u8]>::to_vec)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn encoding_round_trips(message: (u64, String, Vec<Option<i32>>)) {
            prop_assert_eq!(decode::<(u64, String, Vec<Option<i32>>)>(&encode(&message).unwrap()).unwrap(), message);
        }

        #[test]
        fn foreign_bytes_never_panic(bytes: Vec<u8>) {
            let _ = decode::<(u64, String, Vec<Option<i32>>)>(&bytes);
        }
    }

    #[test]
    fn a_message_over_the_limit_is_refused() {
        assert!(matches!(
            encode(&vec![7u8; MESSAGE_BYTES_MAX + 1]),
            Err(WireError::TooLarge { .. })
        ));
    }

    #[test]
    fn what_leaves_members_out_travels_as_json() {
        let anonymous = AsJson(crate::access::Principal::anonymous());
        let bytes = encode(&(anonymous.clone(), 7u8)).unwrap();
        assert_eq!(decode::<(AsJson<_>, u8)>(&bytes).unwrap(), (anonymous, 7));
    }

    #[test]
    fn bytes_after_the_message_are_refused() {
        let mut bytes = encode(&7u64).unwrap();
        bytes.push(0);
        assert!(matches!(
            decode::<u64>(&bytes),
            Err(WireError::Trailing { bytes: 1 })
        ));
    }
}
