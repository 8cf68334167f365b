//! Notes about work on many files.

use std::time::{Duration, Instant};

use crate::output::Output;

const INTERVAL: Duration = Duration::from_secs(2);

pub(super) struct ProgressNotes {
    output: Output,
    noted_at: Instant,
}

impl ProgressNotes {
    pub fn new(output: Output) -> Self {
        Self {
            output,
            noted_at: Instant::now(),
        }
    }

    pub fn note(&mut self, verb: &str, done: usize, total: usize) {
        if done > 0 && self.noted_at.elapsed() >= INTERVAL {
            self.noted_at = Instant::now();
            self.output.note(&format!("{verb} {done} of {total}"));
        }
    }
}
