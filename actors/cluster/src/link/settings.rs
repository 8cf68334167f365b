//! The settings and limits of links.

use std::time::Duration;

use troupe_protocol::cluster::frame::{ClusterTiming, WIRE_VERSION_MAX, WIRE_VERSION_MIN};

/// The settings of links. The defaults suit one machine and a data centre alike.
#[derive(Debug, Clone)]
pub struct LinkSettings {
    /// The failure detector's timeout, in milliseconds: a peer that owes a response and is silent for this
    /// long counts as dead.
    pub silence_ms_max: u64,
    /// How much longer a peer may stall, in milliseconds.
    pub stall_tolerance_ms: u64,
    /// How often an idle peer is pinged, in milliseconds.
    pub idle_ping_interval_ms: u64,
    /// The send window: bytes in flight that the peer has not consumed yet.
    pub window_bytes: u32,
    /// The longest pause before a peer is dialled again, in milliseconds.
    pub redial_ms_max: u64,
    /// The oldest and the newest version of the wire protocol to offer.
    pub wire_versions: (u16, u16),
    /// The timing settings that peers must share, if any.
    pub timing: Option<ClusterTiming>,
    /// The version of the program, as the hello names it.
    pub version: Option<String>,
}

impl Default for LinkSettings {
    fn default() -> Self {
        Self {
            silence_ms_max: 500,
            stall_tolerance_ms: 0,
            idle_ping_interval_ms: 2_500,
            window_bytes: 1024 * 1024,
            redial_ms_max: 2_000,
            wire_versions: (WIRE_VERSION_MIN, WIRE_VERSION_MAX),
            timing: None,
            version: Some(env!("CARGO_PKG_VERSION").to_owned()),
        }
    }
}

/// The timeout from a TCP connection to an open link, and of each step on the way.
pub(super) const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum number of concurrent unauthenticated handshakes; one more aborts the oldest.
pub(super) const HANDSHAKES_MAX: usize = 128;
/// Streams for HTTP that may wait to be served.
pub(super) const HTTP_STREAMS_MAX: usize = 256;
/// The pause before the first repeated attempt to dial.
pub(super) const REDIAL_MS_MIN: u64 = 50;
/// The extra delay before the node with the higher ID dials. The other node dials at once, and two
/// simultaneous connections would close each other.
pub(super) const HIGHER_ID_DIALS_AFTER: Duration = Duration::from_secs(2);
/// A connection that stayed open for this long resets the reconnect back-off.
pub(super) const PROVEN_AFTER: Duration = Duration::from_secs(2);
/// Frames up to this size go ahead of larger ones.
pub(super) const SMALL_BYTES_MAX: usize = 4 * 1024;
/// Larger frames are sent in pieces of this size, so that small ones can be interleaved. With its headers, a
/// piece fills one TLS record.
pub(super) const PIECE_BYTES_MAX: usize = 16 * 1024 - 128;
/// The smallest window for pieces of large frames, in bytes: enough for a fast local network, and small
/// enough to delay nothing (twice as much doubles the wait of a small request behind large ones).
pub(super) const BULK_FLIGHT_BYTES_MIN: usize = 33 * 1024;
/// The bandwidth for which the window of large frames is sized.
pub(super) const BULK_BYTES_PER_US: usize = 500;
/// The maximum number of concurrent requests of one peer; one more is refused.
pub(super) const SERVING_MAX: usize = 4_096;
/// The maximum total size of the concurrent requests of one peer; more are refused.
pub(super) const SERVING_BYTES_MAX: usize = 64 * 1024 * 1024;
/// The credit of one stream: bytes of parts that its reader has not consumed yet.
pub(super) const STREAM_BYTES_MAX: usize = 256 * 1024;
/// The minimum credit that a part costs, so that the number of parts is bounded too.
pub(super) const PART_BYTES_MIN: usize = 64;
