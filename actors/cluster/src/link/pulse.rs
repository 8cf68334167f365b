//! Pings and failure detection on a connection: round-trip times, clock skew, and when a silent peer counts
//! as dead.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use tokio::time::Instant;
use troupe_runtime::Ticker;

use super::connection::PeerConnection;
use super::settings::{BULK_BYTES_PER_US, BULK_FLIGHT_BYTES_MIN, LinkSettings};

/// The number of silent polls, while a response is expected, after which the silence counts as a stall.
const POLLS: u32 = 10;
/// From this silent poll on, the peer is pinged at every other poll. Most responses arrive before that, and a
/// lease renewal may have to wait for the Raft leader's next heartbeat.
const PING_FROM_POLL: u32 = 4;
/// A poll that comes after this many intervals indicates a stall of this node, not of the peer.
const LATE_POLLS: u32 = 2;
/// How often a round trip is measured at least.
const MEASURE_INTERVAL: Duration = Duration::from_secs(5);
/// Marks a value that was not measured yet.
const UNKNOWN: u64 = u64::MAX;

/// The measured round trips and clock of a peer.
#[derive(Debug)]
pub(super) struct LinkTiming {
    began: Instant,
    round_trip_us: AtomicU64,
    round_trip_us_min: AtomicU64,
    clock_skew_ms: AtomicI64,
}

impl LinkTiming {
    pub(super) fn new() -> Self {
        Self {
            began: Instant::now(),
            round_trip_us: AtomicU64::new(UNKNOWN),
            round_trip_us_min: AtomicU64::new(UNKNOWN),
            clock_skew_ms: AtomicI64::new(0),
        }
    }

    /// This node's monotonic clock, for pings.
    pub(super) fn now_us(&self) -> u64 {
        u64::try_from(self.began.elapsed().as_micros()).unwrap_or(UNKNOWN)
    }

    /// Records a pong, which carries the peer's wall clock.
    pub(super) fn heard(&self, sent_us: u64, peer_clock_us: i64, own_clock_us: i64) {
        let round_trip_us = self.now_us().saturating_sub(sent_us);
        self.round_trip_us.store(round_trip_us, Ordering::Relaxed);
        self.round_trip_us_min.fetch_min(round_trip_us, Ordering::Relaxed);
        let half_us = i64::try_from(round_trip_us / 2).unwrap_or(0);
        // The peer read its clock in the middle of the round trip, give or take half of it.
        let skew_us = peer_clock_us.saturating_add(half_us).saturating_sub(own_clock_us);
        self.clock_skew_ms.store(skew_us / 1_000, Ordering::Relaxed);
    }

    /// The last round trip, and the peer's clock minus ours.
    pub(super) fn last(&self) -> Option<(u64, i64)> {
        match self.round_trip_us.load(Ordering::Relaxed) {
            UNKNOWN => None,
            round_trip_us => Some((round_trip_us, self.clock_skew_ms.load(Ordering::Relaxed))),
        }
    }

    /// The shortest round trip: the distance, without the delays of busy nodes.
    pub(super) fn distance(&self) -> Option<Duration> {
        let round_trip_us = self.round_trip_us_min.load(Ordering::Relaxed);
        (round_trip_us != UNKNOWN).then(|| Duration::from_micros(round_trip_us))
    }

    /// How many bytes of large frames may be in flight: the bandwidth-delay product of a fast network.
    pub(super) fn bulk_flight_bytes_max(&self) -> usize {
        match self.round_trip_us_min.load(Ordering::Relaxed) {
            UNKNOWN => BULK_FLIGHT_BYTES_MIN,
            round_trip_us => usize::try_from(round_trip_us)
                .unwrap_or(usize::MAX)
                .saturating_mul(BULK_BYTES_PER_US),
        }
    }
}

/// Whether a peer is alive, decided at each check by the bytes received since the last one.
#[derive(Debug, Default)]
struct FailureDetector {
    bytes_heard: u64,
    silent_looks: u32,
    /// For how many further polls a peer may stall.
    stall_looks: u32,
}

/// The result of a check.
#[derive(Debug, PartialEq, Eq)]
enum Liveness {
    Alive,
    Wait,
    Ask,
    Dead,
}

impl FailureDetector {
    /// `was_late`: this node polled late, so it may not have read from the socket either. Such a poll does
    /// not count as silence.
    fn look(&mut self, bytes_heard: u64, was_late: bool) -> Liveness {
        let is_heard = bytes_heard != self.bytes_heard;
        self.bytes_heard = bytes_heard;
        if is_heard {
            self.silent_looks = 0;
            return Liveness::Alive;
        }
        if !was_late {
            self.silent_looks += 1;
        }
        match self.silent_looks {
            looks if looks >= POLLS + self.stall_looks => Liveness::Dead,
            POLLS.. => Liveness::Wait,
            looks if looks >= PING_FROM_POLL && (looks - PING_FROM_POLL).is_multiple_of(2) => Liveness::Ask,
            _ => Liveness::Wait,
        }
    }
}

/// Watches a connection until it ends, and ends it when the peer is silent.
///
/// While a response is expected, the connection is polled often. Otherwise the peer is pinged now and then,
/// so that an idle cluster sends almost nothing. Any data from the peer, including its own requests, proves
/// that it is alive.
pub(super) async fn watch(connection: Arc<PeerConnection>, settings: LinkSettings) {
    let look_every = Duration::from_millis(settings.silence_ms_max.max(50)) / POLLS;
    let stall = Duration::from_millis(settings.stall_tolerance_ms);
    let stall_looks = stall.div_duration_f64(look_every).ceil() as u32;
    let ask_every = Duration::from_millis(settings.idle_ping_interval_ms);
    let mut bytes_heard = connection.traffic().bytes_in();
    connection.ping();
    loop {
        connection.watched(false);
        if !connection.expects_something() {
            tokio::select! {
                () = connection.ended().cancelled() => return,
                () = connection.expecting() => {}
                () = tokio::time::sleep(ask_every) => {
                    let bytes_in = connection.traffic().bytes_in();
                    if std::mem::replace(&mut bytes_heard, bytes_in) != bytes_in {
                        continue;
                    }
                    connection.ping();
                }
            }
        }
        connection.watched(true);
        if !detect_failure(&connection, look_every, stall_looks).await {
            return;
        }
    }
}

/// Polls until the peer has sent data and no response is outstanding. False when the connection has ended.
async fn detect_failure(connection: &PeerConnection, look_every: Duration, stall_looks: u32) -> bool {
    let mut detector = FailureDetector {
        bytes_heard: connection.traffic().bytes_in(),
        silent_looks: 0,
        stall_looks,
    };
    let mut ticks = Ticker::immediate(look_every);
    ticks.tick().await;
    let mut last_look = Instant::now();
    loop {
        tokio::select! {
            () = connection.ended().cancelled() => return false,
            _ = ticks.tick() => {}
        }
        let was_late = last_look.elapsed() > look_every * LATE_POLLS;
        last_look = Instant::now();
        match detector.look(connection.traffic().bytes_in(), was_late) {
            Liveness::Alive if !connection.expects_something() => return true,
            Liveness::Alive | Liveness::Wait => {}
            Liveness::Ask => connection.ping(),
            Liveness::Dead => {
                let silence_ms = (look_every * detector.silent_looks).as_millis();
                connection.end(&format!("the other node sent no data for {silence_ms} ms"));
                return false;
            }
        }
    }
}

/// Measures the round trip and the peer's clock every now and then, however busy or idle the link is, until it ends.
pub(super) async fn measure(connection: &PeerConnection) {
    let mut ticks = Ticker::immediate(MEASURE_INTERVAL);
    loop {
        tokio::select! {
            () = connection.ended().cancelled() => return,
            _ = ticks.tick() => connection.ping(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_peer_is_dead_after_several_punctual_checks() {
        let mut detector = FailureDetector::default();
        assert_eq!(detector.look(10, false), Liveness::Alive);
        let verdicts: Vec<Liveness> = (1..POLLS).map(|_| detector.look(10, false)).collect();
        use Liveness::{Ask, Wait};
        assert_eq!(verdicts, [Wait, Wait, Wait, Ask, Wait, Ask, Wait, Ask, Wait]);
        assert_eq!(detector.look(10, false), Liveness::Dead);
    }

    #[test]
    fn a_tolerated_stall_delays_the_verdict_and_causes_no_further_pings() {
        let mut detector = FailureDetector {
            silent_looks: POLLS - 1,
            stall_looks: 80,
            ..FailureDetector::default()
        };
        assert!((0..80).all(|_| detector.look(0, false) == Liveness::Wait));
        assert_eq!(detector.look(0, false), Liveness::Dead);
    }

    #[test]
    fn a_paused_node_declares_no_peer_dead() {
        let mut detector = FailureDetector::default();
        for _ in 0..20 {
            assert_ne!(detector.look(0, true), Liveness::Dead);
        }
        assert_eq!(detector.look(1, true), Liveness::Alive);
    }

    #[tokio::test(start_paused = true)]
    async fn round_trips_and_clocks_are_measured() {
        let pulse = LinkTiming::new();
        assert_eq!(pulse.last(), None);
        assert_eq!(pulse.bulk_flight_bytes_max(), BULK_FLIGHT_BYTES_MIN);
        let sent_us = pulse.now_us();
        tokio::time::advance(Duration::from_millis(4)).await;
        pulse.heard(sent_us, 9_000_000, 5_000_000);
        assert_eq!(pulse.last(), Some((4_000, 4_002)));
        assert_eq!(pulse.bulk_flight_bytes_max(), 4_000 * BULK_BYTES_PER_US);
    }
}
