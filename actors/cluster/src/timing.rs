//! The timings of a cluster, and what the stall tolerance adds to them. Pure.
//!
//! The tolerance extends only the reactions to silence. A closed connection still causes an election as soon as the voters are free to
//! vote, which is safe because a new leader waits for the leases of its predecessor.
//!
//! | Reaction to silence | After the tolerance plus (defaults) | Which covers |
//! | --- | --- | --- |
//! | A voter stands for election | 1.5 heartbeats and a margin (225 ms) | The time since the last heartbeat |
//! | A link closes | `link_silence_ms` (500 ms) | The time before the peer is pinged |
//! | A member is down | 2 election timeouts (600 ms) | The time since its last renewal |
//! | A lease ends | 2.5 election timeouts (750 ms) | The age of its round, and the election after a leader has fallen silent |

use std::time::Duration;

use troupe_protocol::cluster::frame::ClusterTiming;

use crate::ClusterSettings;
use crate::lease::LeaseTiming;
use crate::link::LinkSettings;
use crate::log::LogSettings;
use crate::membership::DetectionTiming;

/// The timings that people can set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// How long any node may stall without an election or a lost lease; 0 for the fastest failover.
    pub stall_tolerance_ms: u64,
    pub lease_ms: u64,
    pub heartbeat_ms: u64,
    pub election_timeout_ms: u64,
    pub detection_ms: u64,
    pub link_silence_ms: u64,
}

impl Timing {
    pub const DEFAULT: Self = Self {
        stall_tolerance_ms: 4_000,
        lease_ms: 1_100,
        heartbeat_ms: 130,
        election_timeout_ms: 300,
        detection_ms: 900,
        link_silence_ms: 500,
    };

    /// The longest round trip between nodes that leaves a margin: a vote must return in time, and the renewal of a lease takes up to
    /// three round trips.
    pub fn round_trip_ms_max(self) -> u64 {
        (self.vote_ms() * 2 / 3).min(self.extended_lease_ms() / 5)
    }

    /// These timings, raised to suit this round trip.
    #[must_use]
    pub fn for_round_trip(self, round_trip_ms: u64) -> Self {
        let tolerance_ms = (round_trip_ms * 3).next_multiple_of(1_000);
        Self {
            stall_tolerance_ms: self.stall_tolerance_ms.max(tolerance_ms),
            election_timeout_ms: self.election_timeout_ms.max(round_trip_ms.next_multiple_of(100)),
            ..self
        }
    }

    /// How long a candidate waits for votes: as long as openraft allows. Voters stand one after the other, so they need no wide range of
    /// random timeouts.
    fn vote_ms(self) -> u64 {
        self.election_timeout_ms * 11 / 6
    }

    /// Follows only from the settings that all nodes share.
    fn extended_lease_ms(self) -> u64 {
        let tolerant_ms = self.stall_tolerance_ms + self.election_timeout_ms * 5 / 2;
        self.lease_ms.max(tolerant_ms)
    }

    /// Settings of links, log, leases and failure detection.
    pub fn settings(self) -> ClusterSettings {
        let ms = Duration::from_millis;
        let election_max_ms = 2 * self.election_timeout_ms;
        let lease = ms(self.lease_ms);
        let detection = ms(self.detection_ms.max(self.stall_tolerance_ms + election_max_ms));
        let default_detection = DetectionTiming::default();
        ClusterSettings {
            stall_tolerance: ms(self.stall_tolerance_ms),
            shared_timing: ClusterTiming {
                lease_ms: self.lease_ms,
                election_timeout_ms: self.election_timeout_ms,
                stall_tolerance_ms: Some(self.stall_tolerance_ms),
            },
            link: LinkSettings {
                silence_ms_max: self.link_silence_ms,
                stall_tolerance_ms: self.stall_tolerance_ms,
                ..LinkSettings::default()
            },
            log: LogSettings {
                heartbeat_ms: self.heartbeat_ms,
                election_min_ms: self.vote_ms(),
                election_max_ms,
                stall_tolerance_ms: self.stall_tolerance_ms,
                leaderless_ms_max: LogSettings::default().leaderless_ms_max + self.stall_tolerance_ms,
                ..LogSettings::default()
            },
            lease: LeaseTiming {
                lasts: ms(self.extended_lease_ms()),
                renew_every: lease * 2 / 9,
                round_serves: lease / 28,
                // A voter grants no vote for the longest election timeout after it has heard from a leader.
                silence_before_election: ms(election_max_ms),
                ..LeaseTiming::default()
            },
            detection: DetectionTiming {
                silent_after: detection,
                silent_after_link_end: default_detection.silent_after_link_end.min(ms(self.detection_ms)),
                deaf_after: detection + ms(700),
                ..default_detection
            },
        }
    }
}

/// The timings of tests that need real time.
#[cfg(test)]
pub(crate) fn unhurried() -> ClusterSettings {
    Timing::DEFAULT.settings()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tolerating(stall_tolerance_ms: u64) -> Timing {
        Timing {
            stall_tolerance_ms,
            ..Timing::DEFAULT
        }
    }

    #[test]
    fn the_defaults_suit_300_ms_and_the_advice_suits_longer_round_trips() {
        assert!(Timing::DEFAULT.round_trip_ms_max() > 300);
        for round_trip_ms in 1..4_000 {
            let timing = tolerating(0).for_round_trip(round_trip_ms);
            assert!(round_trip_ms < timing.round_trip_ms_max(), "{round_trip_ms}");
        }
    }

    #[test]
    fn a_tolerated_stall_reaches_no_limit_and_a_lease_ends_within_another_second() {
        for stall_ms in (1_000..=20_000).step_by(111) {
            let settings = tolerating(stall_ms).settings();
            let ClusterSettings { log, lease, .. } = &settings;
            let stall = settings.stall_tolerance;
            let heartbeat = Duration::from_millis(log.heartbeat_ms) * 3 / 2;
            assert!(stall + heartbeat < log.silence_tolerated());
            assert!(stall + lease.renew_every < settings.detection.silent_after);
            let remains = lease.lasts - lease.round_serves - lease.renew_every - heartbeat;
            assert!(log.silence_tolerated() < remains);
            assert!(lease.lasts + lease.grace < stall + Duration::from_secs(1));
        }
    }

    #[test]
    fn a_longer_setting_outlasts_the_tolerance() {
        let timing = Timing {
            lease_ms: 10_000,
            detection_ms: 5_000,
            ..Timing::DEFAULT
        };
        let settings = timing.settings();
        assert_eq!(settings.lease.lasts, Duration::from_secs(10));
        assert_eq!(settings.detection.silent_after, Duration::from_secs(5));
    }
}
