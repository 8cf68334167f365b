//! The cluster format: a number for everything that nodes store and send to each other.
//!
//! A rolling upgrade runs two adjacent releases side by side. So a cluster writes records, log entries and messages in the
//! newest format that *all* members understand, and a node may use something new only after asking
//! [`Membership::format`](super::Membership::format). The format of a member follows from the version of its program, which
//! every release has announced since the first; so all nodes derive the same number from the same membership.
//!
//! To add something that an earlier release cannot read: raise [`ClusterFormat::CURRENT`], name the first release in
//! [`ClusterFormat::of_release`], and compare with the new number where it is written or sent.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::error::Code;

/// The format that a node or a cluster can read and write.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, ToSchema)]
#[cfg_attr(test, derive(ts_rs::TS), ts(export))]
#[serde(transparent)]
pub struct ClusterFormat(pub u16);

impl ClusterFormat {
    /// The format of release 0.1.
    pub const V1: Self = Self(1);
    /// The format of release 0.2.
    pub const V2: Self = Self(2);
    /// The format of release 0.3.
    pub const V3: Self = Self(3);
    /// The newest format that this program understands.
    pub const CURRENT: Self = Self::V3;

    /// The newest format that a release understands, limited to [`CURRENT`](Self::CURRENT). A version that is not a number
    /// counts as the first release, so that nothing new is sent to an unknown program.
    pub fn of_release(version: &str) -> Self {
        let mut numbers = version
            .split(['.', '-', '+'])
            .map(|part| part.parse::<u32>().ok());
        match (numbers.next().flatten(), numbers.next().flatten()) {
            (Some(0), Some(0 | 1)) | (None, _) | (_, None) => Self::V1,
            (Some(0), Some(2)) => Self::V2,
            _ => Self::V3,
        }
    }

    /// The code for a response to other nodes. Nodes of [`V1`](Self::V1) cannot read messages with unknown codes, so
    /// they receive [`Code::Internal`] instead.
    pub fn code(self, code: Code) -> Code {
        if self >= Self::V2 || CODES_OF_V1.contains(&(code as u16)) {
            code
        } else {
            Code::Internal
        }
    }
}

/// The error codes of release 0.1.
const CODES_OF_V1: [u16; 105] = [
    1001, 1002, 1003, 1004, 1005, 1006, 1007, 1008, 1009, 1010, 1011, 1012, 1013, 2001, 2002, 2003, 2004,
    2005, 2006, 2007, 2008, 2009, 2010, 2011, 2012, 2013, 2014, 2015, 2016, 3001, 3002, 3003, 3004, 3005,
    3006, 3007, 3008, 3009, 3010, 3011, 3013, 3014, 3015, 3017, 4001, 4002, 4003, 4004, 4005, 4006, 4007,
    4008, 4009, 4010, 4011, 5001, 5002, 5003, 5004, 5005, 5006, 5007, 5008, 5009, 5010, 5011, 5020, 5021,
    6001, 6002, 6003, 6004, 6101, 6102, 6103, 6104, 7001, 7002, 7003, 7004, 7005, 7006, 8001, 8002, 8003,
    8004, 8005, 8006, 8007, 8008, 8009, 8010, 8011, 8012, 8013, 9001, 9002, 9003, 9004, 9005, 9006, 9007,
    9008, 9009, 9010,
];

/// The first release does not report a format.
impl Default for ClusterFormat {
    fn default() -> Self {
        Self::V1
    }
}

impl fmt::Display for ClusterFormat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn releases_map_to_formats() {
        for (version, format) in [
            ("0.1.0", ClusterFormat::V1),
            ("0.1.9", ClusterFormat::V1),
            ("0.2.0", ClusterFormat::V2),
            ("0.2.0-rc.1", ClusterFormat::V2),
            ("0.3.0", ClusterFormat::V3),
            ("0.10.3", ClusterFormat::V3),
            ("1.0.0", ClusterFormat::V3),
            ("", ClusterFormat::V1),
            ("unknown", ClusterFormat::V1),
        ] {
            assert_eq!(ClusterFormat::of_release(version), format, "{version}");
        }
    }

    #[test]
    fn the_first_release_gets_only_its_own_codes() {
        let codes = Code::TABLE.iter().map(|entry| entry.code);
        for code in codes {
            let sent = ClusterFormat::V1.code(code);
            assert!(CODES_OF_V1.contains(&(sent as u16)), "{code} is sent as {sent}");
            assert_eq!(ClusterFormat::V2.code(code), code);
        }
    }

    #[test]
    fn this_release_has_the_current_format() {
        assert_eq!(
            ClusterFormat::of_release(env!("CARGO_PKG_VERSION")),
            ClusterFormat::CURRENT
        );
    }
}
