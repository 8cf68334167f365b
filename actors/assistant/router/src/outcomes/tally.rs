//! How often a tool did what was wanted, with a decay: what happened long ago says little of today.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use troupe_protocol::routing::ToolOutcomes;
use troupe_protocol::time::Timestamp;

use super::state::CallOutcome;

/// After this time an outcome counts half.
const HALF_LIFE: Duration = Duration::from_secs(14 * 24 * 3_600);
/// What a correction counts against a failure: a server may fail for a while, but what people did not mean they will not
/// mean tomorrow, and the call that they correct was counted as a success.
const CORRECTION_WEIGHT: f64 = 2.0;
/// Outcomes that say as much as knowing nothing: a single one says little.
const DOUBT: f64 = 4.0;

/// Decayed counts as of a moment.
#[derive(Debug, Clone, Copy, PartialEq, Default, Serialize, Deserialize)]
pub struct DecayedCounts {
    /// When they were as they are here.
    pub at: Timestamp,
    pub succeeded: f64,
    /// Calls that failed, or that the tool answered with an error.
    pub failed: f64,
    /// Calls after which the person wanted something else.
    pub corrected: f64,
}

impl DecayedCounts {
    /// A single outcome.
    pub fn of(outcome: CallOutcome, at: Timestamp) -> Self {
        let count = |counted| if outcome == counted { 1.0 } else { 0.0 };
        Self {
            at,
            succeeded: count(CallOutcome::Succeeded),
            failed: count(CallOutcome::Failed),
            corrected: count(CallOutcome::Corrected),
        }
    }

    /// The same, later.
    #[must_use]
    pub fn decayed(self, now: Timestamp) -> Self {
        let passed_ms = (now.unix_ms() - self.at.unix_ms()).max(0) as f64;
        let share = 0.5_f64.powf(passed_ms / HALF_LIFE.as_millis() as f64);
        Self {
            at: self.at.max(now),
            succeeded: self.succeeded * share,
            failed: self.failed * share,
            corrected: self.corrected * share,
        }
    }

    pub fn add(&mut self, other: Self) {
        let now = self.at.max(other.at);
        let own = self.decayed(now);
        let other = other.decayed(now);
        *self = Self {
            at: now,
            succeeded: own.succeeded + other.succeeded,
            failed: own.failed + other.failed,
            corrected: own.corrected + other.corrected,
        };
    }

    /// How many outcomes are left of all.
    pub fn weight(&self) -> f64 {
        self.succeeded + self.failed + self.corrected
    }

    /// What they say of the tool, from -1 to 1; near 0 while they are few.
    pub fn tool_prior(self, now: Timestamp) -> f32 {
        let Self {
            succeeded,
            failed,
            corrected,
            ..
        } = self.decayed(now);
        let against = failed + CORRECTION_WEIGHT * corrected;
        ((succeeded - against) / (succeeded + against + DOUBT)) as f32
    }

    /// As it is shown.
    pub fn report(self, server: &str, tool: &str, now: Timestamp) -> ToolOutcomes {
        let decayed = self.decayed(now);
        ToolOutcomes {
            server: server.to_owned(),
            tool: tool.to_owned(),
            succeeded: decayed.succeeded,
            failed: decayed.failed,
            corrected: decayed.corrected,
            standing: self.tool_prior(now),
            last_at: self.at,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(days: i64) -> Timestamp {
        Timestamp::from_unix_ms(days * 24 * 3_600 * 1_000)
    }

    #[test]
    fn an_outcome_counts_half_after_a_fortnight() {
        let mut tally = DecayedCounts::of(CallOutcome::Succeeded, at(0));
        tally.add(DecayedCounts::of(CallOutcome::Failed, at(14)));
        assert!((tally.succeeded - 0.5).abs() < 1e-9 && (tally.failed - 1.0).abs() < 1e-9);
        tally.add(DecayedCounts::of(CallOutcome::Succeeded, at(0)));
        assert!(
            (tally.succeeded - 1.0).abs() < 1e-9,
            "what comes late has decayed as well"
        );
        assert_eq!(tally.decayed(at(0)), tally, "clocks differ between nodes");
    }

    #[test]
    fn few_outcomes_say_little_and_a_correction_outweighs_the_success_before_it() {
        let tool_prior = |succeeded: f64, failed: f64, corrected: f64| {
            let tally = DecayedCounts {
                at: at(0),
                succeeded,
                failed,
                corrected,
            };
            tally.tool_prior(at(0))
        };
        assert!(tool_prior(0.0, 0.0, 0.0).abs() < f32::EPSILON);
        assert!(tool_prior(1.0, 0.0, 0.0) < 0.25);
        assert!(tool_prior(50.0, 0.0, 0.0) > 0.9);
        assert!(tool_prior(1.0, 0.0, 1.0) < 0.0);
        assert!(tool_prior(0.0, 50.0, 0.0) < -0.9);
    }
}
