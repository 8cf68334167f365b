//! Counts the ends of a connection's process that Troupe has not asked for. Pure.
//!
//! The next process's `UpstreamInfo` carries the count to the server's prober, which may be on another node.

use troupe_protocol::crash_series::CrashSeries;
use troupe_protocol::time::Timestamp;

#[derive(Debug, Default)]
pub(super) struct CrashCounter {
    series: Option<CrashSeries>,
    is_down: bool,
}

impl CrashCounter {
    pub fn crashed(&mut self, now: Timestamp) {
        self.series = Some(CrashSeries::next(self.series, now));
        self.is_down = true;
    }

    /// The next process has started. Returns the crashes before it.
    pub fn restarted(&mut self, now: Timestamp) -> Option<CrashSeries> {
        let series = self.series.as_mut()?;
        if std::mem::take(&mut self.is_down) {
            series.down_ms += u64::try_from(now.unix_ms() - series.last_at.unix_ms()).unwrap_or(0);
        }
        self.series
    }
}

#[cfg(test)]
mod tests {
    use troupe_protocol::crash_series::CRASH_SERIES_PAUSE_MS;

    use super::*;

    #[test]
    fn a_long_pause_begins_a_new_series() {
        let mut counter = CrashCounter::default();
        assert_eq!(counter.restarted(Timestamp::from_unix_ms(0)), None);
        let mut crash_at = |ms: i64| {
            counter.crashed(Timestamp::from_unix_ms(ms));
            counter.restarted(Timestamp::from_unix_ms(ms + 300));
            // The start after an idle stop adds no time.
            let series = counter.restarted(Timestamp::from_unix_ms(ms + 900));
            series.map(|series| (series.count, series.down_ms))
        };
        assert_eq!(crash_at(1_000), Some((1, 300)));
        assert_eq!(crash_at(13_000), Some((2, 600)));
        assert_eq!(crash_at(13_000 + CRASH_SERIES_PAUSE_MS), Some((1, 300)));
    }
}
