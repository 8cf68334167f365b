//! The join string, which an operator copies from a member to a new node.
//!
//! A join string has the addresses of members, the fingerprint of their authority, and a single-use token. It
//! is base64url without padding of: version (1 byte), expiry (8 bytes, seconds since 1970), fingerprint (32),
//! token (32), addresses (each a length in 1 byte and the text), and the first 4 bytes of the SHA-256 of all
//! that, which detect a truncated or mistyped string.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use troupe_protocol::error::{Code, Coded};
use zeroize::Zeroizing;

/// How long an invitation is valid.
pub const INVITATION_VALID_FOR: Duration = Duration::from_secs(3600);

const VERSION: u8 = 1;
const ADDRESSES_MAX: usize = 16;
const CHECK_BYTES: usize = 4;
const SECRET_BYTES: usize = 32;

/// An invitation: a secret with which one node can join. It has no `Debug`, and [`Display`](fmt::Display) prints the secret.
#[derive(Clone)]
pub struct JoinString {
    addresses: Vec<String>,
    fingerprint: [u8; SECRET_BYTES],
    token: Zeroizing<[u8; SECRET_BYTES]>,
    valid_until_s: i64,
}

/// The SHA-256 of an invitation's token; the cluster stores only this hash.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct TokenHash([u8; SECRET_BYTES]);

/// Why a join string is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum JoinStringError {
    #[error(
        "invalid join string. Run `troupe node invite` on a member of the cluster, and copy the whole string"
    )]
    Foreign,
    /// Truncated or mistyped.
    #[error("the join string is incomplete or damaged; copy the whole string")]
    Damaged,
    /// Made by a later version.
    #[error(
        "another release of Troupe created the join string (format {0} instead of {VERSION}). Install the \
         release that the cluster runs"
    )]
    Version(u8),
    #[error("the join string expired {minutes} min ago; create another with `troupe node invite`")]
    Expired { minutes: i64 },
    /// The addresses cannot be encoded.
    #[error(
        "a join string can have 1 to {ADDRESSES_MAX} addresses of up to 255 bytes each, but {0} were given"
    )]
    Addresses(usize),
}

impl Coded for JoinStringError {
    fn code(&self) -> Code {
        match self {
            Self::Foreign | Self::Damaged | Self::Version(_) | Self::Expired { .. } => Code::JoinRefused,
            Self::Addresses(_) => Code::InvalidField,
        }
    }
}

impl JoinString {
    pub(super) fn new(
        addresses: Vec<String>,
        fingerprint: [u8; SECRET_BYTES],
        token: [u8; SECRET_BYTES],
        now: jiff::Timestamp,
        valid_for: Duration,
    ) -> Result<Self, JoinStringError> {
        let are_short = addresses
            .iter()
            .all(|address| u8::try_from(address.len()).is_ok());
        if addresses.is_empty() || addresses.len() > ADDRESSES_MAX || !are_short {
            return Err(JoinStringError::Addresses(addresses.len()));
        }
        let valid_for_s = i64::try_from(valid_for.as_secs()).unwrap_or(i64::MAX);
        Ok(Self {
            addresses,
            fingerprint,
            token: Zeroizing::new(token),
            valid_until_s: now.as_second().saturating_add(valid_for_s),
        })
    }

    /// Has the new node try this address of a member first.
    #[must_use]
    pub fn via(mut self, address: String) -> Self {
        self.addresses.retain(|known| *known != address);
        self.addresses.insert(0, address);
        self.addresses.truncate(ADDRESSES_MAX);
        self
    }

    /// Where members listen, as `host:port`.
    pub fn addresses(&self) -> &[String] {
        &self.addresses
    }

    /// The SHA-256 of the authority's certificate.
    pub(super) fn fingerprint(&self) -> &[u8; SECRET_BYTES] {
        &self.fingerprint
    }

    pub(super) fn token(&self) -> &[u8; SECRET_BYTES] {
        &self.token
    }

    /// The hash under which the cluster stores the token.
    pub fn token_hash(&self) -> TokenHash {
        TokenHash::of(self.token.as_slice())
    }

    pub fn valid_until(&self) -> jiff::Timestamp {
        jiff::Timestamp::from_second(self.valid_until_s).unwrap_or(jiff::Timestamp::MAX)
    }

    /// Fails if the join string has expired.
    pub fn check_time(&self, now: jiff::Timestamp) -> Result<(), JoinStringError> {
        match now.as_second() - self.valid_until_s {
            late_s if late_s > 0 => Err(JoinStringError::Expired { minutes: late_s / 60 }),
            _ => Ok(()),
        }
    }
}

impl fmt::Display for JoinString {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut bytes = Zeroizing::new(vec![VERSION]);
        bytes.extend_from_slice(&self.valid_until_s.to_be_bytes());
        bytes.extend_from_slice(&self.fingerprint);
        bytes.extend_from_slice(self.token.as_slice());
        for address in &self.addresses {
            bytes.push(u8::try_from(address.len()).unwrap_or(u8::MAX));
            bytes.extend_from_slice(address.as_bytes());
        }
        let check = Sha256::digest(bytes.as_slice());
        bytes.extend_from_slice(&check[..CHECK_BYTES]);
        f.write_str(&URL_SAFE_NO_PAD.encode(bytes.as_slice()))
    }
}

impl FromStr for JoinString {
    type Err = JoinStringError;

    fn from_str(text: &str) -> Result<Self, JoinStringError> {
        // Terminals and mail programs wrap long lines.
        let text: Zeroizing<String> = Zeroizing::new(text.split_whitespace().collect());
        let bytes = URL_SAFE_NO_PAD
            .decode(text.as_bytes())
            .map(Zeroizing::new)
            .map_err(|_| JoinStringError::Foreign)?;
        let (content, check) = bytes
            .split_last_chunk::<CHECK_BYTES>()
            .ok_or(JoinStringError::Foreign)?;
        let is_whole = Sha256::digest(content)[..CHECK_BYTES] == check[..];
        let (version, rest) = content.split_first().ok_or(JoinStringError::Foreign)?;
        if !is_whole {
            // The first byte distinguishes a truncated join string from other text, except in one case of
            // 256.
            return Err(match *version {
                VERSION => JoinStringError::Damaged,
                _ => JoinStringError::Foreign,
            });
        }
        if *version != VERSION {
            return Err(JoinStringError::Version(*version));
        }
        Self::read(rest).ok_or(JoinStringError::Damaged)
    }
}

impl JoinString {
    fn read(content: &[u8]) -> Option<Self> {
        let (valid_until_s, rest) = content.split_first_chunk()?;
        let (fingerprint, rest) = rest.split_first_chunk()?;
        let (token, mut rest) = rest.split_first_chunk()?;
        let mut addresses = Vec::new();
        while let Some((length, after)) = rest.split_first() {
            let (address, after) = after.split_at_checked(usize::from(*length))?;
            addresses.push(std::str::from_utf8(address).ok()?.to_owned());
            rest = after;
        }
        let is_counted = !addresses.is_empty() && addresses.len() <= ADDRESSES_MAX;
        is_counted.then_some(Self {
            addresses,
            fingerprint: *fingerprint,
            token: Zeroizing::new(*token),
            valid_until_s: i64::from_be_bytes(*valid_until_s),
        })
    }
}

impl TokenHash {
    pub(super) fn of(token: &[u8]) -> Self {
        Self(Sha256::digest(token).into())
    }
}

impl fmt::Display for TokenHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl From<TokenHash> for String {
    fn from(hash: TokenHash) -> Self {
        hash.to_string()
    }
}

impl TryFrom<String> for TokenHash {
    type Error = String;
    fn try_from(text: String) -> Result<Self, String> {
        let bytes = hex::decode(&text).map_err(|error| error.to_string())?;
        let bytes = bytes.try_into();
        bytes
            .map(Self)
            .map_err(|_| format!("a token hash must have {SECRET_BYTES} bytes in hex"))
    }
}
