//! The cluster format: a number for everything that nodes store and send to each other.
//!
//! A rolling upgrade runs two adjacent releases side by side. So a cluster writes records, log entries and messages in the
//! newest format that *all* members understand, and a node may use something new only after asking
//! [`Membership::format`](super::Membership::format). The format of a member follows from the version of its program, which
//! every release has announced since the first; so all nodes derive the same number from the same membership.
//!
//! To add something that the previous release cannot read, compare the membership's format with [`ClusterFormat::V7`] before
//! it is written or sent. What [`ClusterFormat::OLDEST_PEER`] has needs no check, also while the membership of an old data
//! folder names an earlier format: nodes that would act on that get no link
//! ([`Membership::obsolete_member`](super::Membership::obsolete_member)).

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The format that a node or a cluster can read and write.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, ToSchema)]
#[serde(transparent)]
pub struct ClusterFormat(pub u16);

impl ClusterFormat {
    /// The format of release 0.1.
    pub const V1: Self = Self(1);
    /// The format of release 0.2.
    pub const V2: Self = Self(2);
    /// The format of release 0.6.
    pub const V6: Self = Self(6);
    /// The format of release 0.7: all stored servers get the same defaults.
    pub const V7: Self = Self(7);
    /// The newest format that this program understands.
    pub const CURRENT: Self = Self::V7;
    /// The oldest format of a node that may run beside this program.
    pub const OLDEST_PEER: Self = Self::V6;

    /// The newest format that a release understands, limited to [`CURRENT`](Self::CURRENT). A version that is not a number
    /// counts as the first release, so that nothing new is sent to an unknown program.
    pub fn of_release(version: &str) -> Self {
        let mut numbers = version
            .split(['.', '-', '+'])
            .map(|part| part.parse::<u16>().ok());
        match (numbers.next().flatten(), numbers.next().flatten()) {
            (Some(0), Some(0 | 1)) | (None, _) | (_, None) => Self::V1,
            (Some(0), Some(minor)) => Self(minor).min(Self::CURRENT),
            _ => Self::CURRENT,
        }
    }

    /// The first release that understands this format, such as `0.4`.
    pub fn first_release(self) -> String {
        format!("0.{}", self.0)
    }
}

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
            ("0.5.0", ClusterFormat(5)),
            ("0.6.0", ClusterFormat::V6),
            ("0.7.0", ClusterFormat::V7),
            ("0.10.3", ClusterFormat::CURRENT),
            ("1.0.0", ClusterFormat::CURRENT),
            ("", ClusterFormat::V1),
            ("unknown", ClusterFormat::V1),
        ] {
            assert_eq!(ClusterFormat::of_release(version), format, "{version}");
        }
    }

    #[test]
    fn each_format_names_its_first_release() {
        for format in (1..=ClusterFormat::CURRENT.0).map(ClusterFormat) {
            assert_eq!(ClusterFormat::of_release(&format.first_release()), format);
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
