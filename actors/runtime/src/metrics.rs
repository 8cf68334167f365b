//! An actor's metrics. Recording costs a few atomic additions per message, and takes no contended lock.

use std::sync::atomic::{AtomicU32, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use troupe_protocol::metric::Distribution;
use troupe_protocol::observe::{HistogramBar, Latency};

/// Sub-buckets per power of two: a bucket's bounds are at most 25 % apart.
const STEPS: usize = 4;
/// Powers of two covered above the first bucket: up to 2^31 µs, about 36 minutes; longer times fall into the last.
const OCTAVES: usize = 30;
const BUCKETS: usize = STEPS * OCTAVES;
/// Powers of two, in microseconds, at which the buckets of a [`Distribution`] end: from 0.1 ms to a minute.
const BOUNDS_LOG2_US: [u32; 10] = [7, 10, 12, 14, 16, 18, 20, 22, 24, 26];

/// Durations in microseconds, counted in exponential buckets.
#[derive(Debug)]
pub struct Histogram {
    buckets: [AtomicU32; BUCKETS],
    max_us: AtomicU64,
    sum_us: AtomicU64,
}

impl Default for Histogram {
    fn default() -> Self {
        Self {
            buckets: [const { AtomicU32::new(0) }; BUCKETS],
            max_us: AtomicU64::new(0),
            sum_us: AtomicU64::new(0),
        }
    }
}

impl Histogram {
    pub fn record(&self, time: Duration) {
        let us = u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        self.buckets[bucket_of(us)].fetch_add(1, Relaxed);
        self.sum_us.fetch_add(us, Relaxed);
        if us > self.max_us.load(Relaxed) {
            self.max_us.fetch_max(us, Relaxed);
        }
    }

    /// The usual percentiles.
    pub fn latency(&self) -> Latency {
        let counts: Vec<u64> = self
            .buckets
            .iter()
            .map(|bucket| u64::from(bucket.load(Relaxed)))
            .collect();
        let count: u64 = counts.iter().sum();
        let max_us = self.max_us.load(Relaxed);
        let percentile = |hundredths: u64| {
            let wanted = (count * hundredths).div_ceil(100).max(1);
            let mut seen = 0;
            for (bucket, in_bucket) in counts.iter().enumerate() {
                seen += in_bucket;
                if seen >= wanted {
                    return upper_bound_us(bucket).min(max_us);
                }
            }
            0
        };
        Latency {
            count,
            p50_us: percentile(50),
            p95_us: percentile(95),
            p99_us: percentile(99),
            max_us,
        }
    }

    /// Adds this histogram, in seconds, to the total of several actors.
    fn add_to(&self, total: &mut Distribution) {
        const US_PER_SECOND: f64 = 1e6;
        if total.counts.is_empty() {
            let seconds = |log2: u32| (1_u64 << log2) as f64 / US_PER_SECOND;
            total.bounds = BOUNDS_LOG2_US.map(seconds).to_vec();
            total.counts = vec![0; BOUNDS_LOG2_US.len() + 1];
        }
        total.sum += self.sum_us.load(Relaxed) as f64 / US_PER_SECOND;
        for (bucket, count) in self.buckets.iter().enumerate() {
            let upper_us = upper_bound_us(bucket);
            let place = BOUNDS_LOG2_US.partition_point(|log2| upper_us >= 1_u64 << *log2);
            total.counts[place] += u64::from(count.load(Relaxed));
        }
    }

    /// The buckets that are not empty.
    pub fn bars(&self) -> Vec<HistogramBar> {
        let bars = self
            .buckets
            .iter()
            .enumerate()
            .map(|(bucket, count)| HistogramBar {
                up_to_us: upper_bound_us(bucket),
                count: u64::from(count.load(Relaxed)),
            });
        bars.filter(|bar| bar.count > 0).collect()
    }
}

/// Buckets 0 to 3 hold 0 to 3 µs; above, each power of two is cut into [`STEPS`].
fn bucket_of(us: u64) -> usize {
    if us < STEPS as u64 {
        return us as usize;
    }
    let octave = us.ilog2() as usize; // at least 2
    let step = (us >> (octave - 2)) as usize & (STEPS - 1);
    ((octave - 1) * STEPS + step).min(BUCKETS - 1)
}

fn upper_bound_us(bucket: usize) -> u64 {
    if bucket < STEPS {
        return bucket as u64;
    }
    let octave = bucket / STEPS + 1;
    let step = (bucket % STEPS) as u64;
    ((STEPS as u64 + step + 1) << (octave - 2)) - 1
}

/// The metrics of one actor, across its restarts.
#[derive(Debug, Default)]
pub struct Metrics {
    pub handled: AtomicU64,
    /// Messages refused because the mailbox was full.
    pub overloaded: AtomicU64,
    /// Handlers that ended in an error or a panic.
    pub failed: AtomicU64,
    /// Calls that used the actor's connection without a message.
    pub calls: AtomicU64,
    pub calls_failed: AtomicU64,
    /// Jobs that wait for a thread of the actor, outside its mailbox.
    pub jobs_waiting: AtomicU32,
    /// Starts after the first.
    pub restarts: AtomicU32,
    /// Time in the mailbox.
    pub waiting: Histogram,
    /// Time in the handler.
    pub handling: Histogram,
}

/// The summed metrics of all actors of one kind, including removed ones.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct KindTotals {
    pub handled: u64,
    pub overloaded: u64,
    pub failed: u64,
    pub restarts: u64,
    /// Time in mailboxes, in seconds.
    pub waiting: Distribution,
    /// Time in handlers, in seconds.
    pub handling: Distribution,
}

impl KindTotals {
    /// Adds an actor.
    pub fn add(&mut self, actor: &Metrics) {
        self.handled += actor.handled.load(Relaxed);
        self.overloaded += actor.overloaded.load(Relaxed);
        self.failed += actor.failed.load(Relaxed);
        self.restarts += u64::from(actor.restarts.load(Relaxed));
        actor.waiting.add_to(&mut self.waiting);
        actor.handling.add_to(&mut self.handling);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn actors_of_a_kind_are_counted_together() {
        let mut total = KindTotals::default();
        for us in [100, 128, 2_000, 3_000_000_000] {
            let actor = Metrics::default();
            actor.handled.fetch_add(1, Relaxed);
            actor.handling.record(Duration::from_micros(us));
            total.add(&actor);
        }
        let handling = &total.handling;
        assert_eq!((total.handled, handling.count()), (4, 4));
        assert_eq!((handling.bounds[0], handling.counts[0]), (0.000_128, 1));
        assert_eq!((handling.counts[1], handling.counts[2]), (1, 1));
        assert_eq!(handling.counts.last(), Some(&1), "longer than all bounds");
        assert!((handling.sum - 3_000.002_228).abs() < 1e-6, "{}", handling.sum);
    }

    #[test]
    fn every_time_falls_into_the_bucket_whose_bounds_enclose_it() {
        for us in (0..10_000).chain([1 << 20, (1 << 20) - 1, (1 << 31) - 1]) {
            let bucket = bucket_of(us);
            assert!(us <= upper_bound_us(bucket), "{us} is above bucket {bucket}");
            assert!(
                bucket == 0 || us > upper_bound_us(bucket - 1),
                "{us} is below bucket {bucket}"
            );
        }
        assert_eq!(bucket_of(u64::MAX), BUCKETS - 1);
    }

    #[test]
    fn percentiles_are_within_a_quarter() {
        let histogram = Histogram::default();
        (1..=1000).for_each(|us| histogram.record(Duration::from_micros(us)));
        let latency = histogram.latency();
        assert_eq!((latency.count, latency.max_us), (1000, 1000));
        assert!((500..=625).contains(&latency.p50_us), "{latency:?}");
        assert!((990..=1000).contains(&latency.p99_us), "{latency:?}");
    }

    #[test]
    fn an_empty_histogram_says_zero() {
        assert_eq!(Histogram::default().latency(), Latency::default());
    }
}
