//! How often the tools of one server are read. Each read of changed tools makes entries in the log, so a server that keeps changing them
//! is followed at intervals. This is the generic cell rate algorithm. Pure.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::server::ServerName;

const INTERVAL: Duration = Duration::from_secs(10);
/// So many reads follow each other at once.
const BURST: u32 = 10;

/// For each server, when its reads so far would have ended at one per interval.
#[derive(Default)]
pub(super) struct ReadPacing(BTreeMap<ServerName, Instant>);

impl ReadPacing {
    /// Counts a read, and returns how long it has to wait.
    pub fn delay(&mut self, server: &ServerName, now: Instant) -> Duration {
        self.0.retain(|_, ends_at| *ends_at > now);
        let ends_at = self.0.entry(server.clone()).or_insert(now);
        *ends_at += INTERVAL;
        (*ends_at - now).saturating_sub(INTERVAL * BURST)
    }

    /// A person waits for the next read.
    pub fn reset(&mut self, server: &ServerName) {
        self.0.remove(server);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn only_a_server_that_keeps_changing_waits() {
        let [restless, calm] = ["restless", "calm"].map(|name| ServerName::new(name).unwrap());
        let mut pacing = ReadPacing::default();
        let began = Instant::now();
        let mut now = began;
        for _ in 0..BURST + 6 {
            now += pacing.delay(&restless, now);
        }
        assert_eq!(now - began, Duration::from_secs(60));
        assert_eq!(pacing.delay(&calm, now), Duration::ZERO);
        assert_eq!(pacing.delay(&restless, now + INTERVAL), Duration::ZERO);
    }
}
