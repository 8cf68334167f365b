//! What a placement places: the first process of a server, or a share of its people.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::address::fnv;
use crate::server::ServerName;

/// The number of shares of each server. It decides where homes are stored, so it is part of the format.
const SHARES: u8 = 32;

/// Number of a part of a server's people, whose processes and home folders are on one node. From format 7 on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, ToSchema)]
#[serde(transparent)]
pub struct Share(u8);

impl Share {
    /// The share of the person or session with this digest.
    pub fn of(digest: &str) -> Self {
        Self(fnv(digest.bytes()).to_be_bytes()[3] % SHARES)
    }

    /// The share of the home folder with this name; `None` for the home that all callers share.
    pub fn of_home(home: &str) -> Option<Self> {
        let (_, owner) = home.split_once('-').filter(|(_, owner)| *owner != "shared")?;
        Some(Self::of(owner))
    }

    /// All shares of a server.
    pub fn all() -> impl Iterator<Item = Self> {
        (0..SHARES).map(Self)
    }
}

impl fmt::Display for Share {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The key of a placement is neither `SERVER` nor `SERVER/SHARE`.
#[derive(Debug, thiserror::Error)]
#[error("{0:?} names neither a server nor a share")]
pub struct InvalidUnit(String);

impl FromStr for Share {
    type Err = InvalidUnit;

    fn from_str(text: &str) -> Result<Self, InvalidUnit> {
        let number = text.parse().ok().filter(|number| *number < SHARES);
        number.map(Self).ok_or_else(|| InvalidUnit(text.to_owned()))
    }
}

/// Processes that run, move and fail over together, with their files. Sent as its [key](Self::key).
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct PlacementUnit {
    /// The server.
    pub server: ServerName,
    /// `None` for its first process, and the processes that have no personal home.
    pub share: Option<Share>,
}

impl PlacementUnit {
    /// The unit with this share of a server's people, or with its first process.
    pub fn new(server: &ServerName, share: Option<Share>) -> Self {
        Self {
            server: server.clone(),
            share,
        }
    }

    /// The unit with the first process of a server.
    pub fn first(server: &ServerName) -> Self {
        Self::new(server, None)
    }

    /// The key of its placement: `SERVER` or `SERVER/SHARE`.
    pub fn key(&self) -> String {
        self.key_under(self.server.as_str())
    }

    /// The same with something else in the place of the server's name.
    pub fn key_under(&self, server: &str) -> String {
        match self.share {
            Some(share) => format!("{server}/{share}"),
            None => server.to_owned(),
        }
    }
}

/// The server's name in the key of a placement.
pub fn server_in(key: &str) -> &str {
    key.split_once('/').map_or(key, |(server, _)| server)
}

impl FromStr for PlacementUnit {
    type Err = InvalidUnit;

    fn from_str(key: &str) -> Result<Self, InvalidUnit> {
        Ok(Self {
            server: ServerName::new(server_in(key)).map_err(|_| InvalidUnit(key.to_owned()))?,
            share: key.split_once('/').map(|(_, share)| share.parse()).transpose()?,
        })
    }
}

impl TryFrom<String> for PlacementUnit {
    type Error = InvalidUnit;

    fn try_from(key: String) -> Result<Self, InvalidUnit> {
        key.parse()
    }
}

impl From<PlacementUnit> for String {
    fn from(unit: PlacementUnit) -> Self {
        unit.key()
    }
}

impl fmt::Display for PlacementUnit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.share {
            Some(share) => write!(f, "share {share} of {}", self.server),
            None => self.server.fmt(f),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_first_process_is_sent_as_its_servers_name() {
        for key in ["notes", "notes/0", "notes/31"] {
            let unit: PlacementUnit = key.parse().unwrap();
            assert_eq!(serde_json::to_value(unit).unwrap(), key);
        }
        for key in ["notes/32", "notes/", "notes/1/2", "/1"] {
            assert!(key.parse::<PlacementUnit>().is_err(), "{key}");
        }
    }

    #[test]
    fn people_fill_all_shares_evenly() {
        let mut counts = [0; SHARES as usize];
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..6_400 {
            counts[usize::from(Share::of(&format!("{:016x}", random.u64(..))).0)] += 1;
        }
        assert!(
            counts.iter().all(|count| (150..250).contains(count)),
            "{counts:?}"
        );
    }

    #[test]
    fn the_share_of_a_stored_home_never_changes() {
        assert_eq!(Share::of_home("1700000000000-shared"), None);
        assert_eq!(Share::of_home("1700000000000-0123456789abcdef"), Some(Share(19)));
    }
}
