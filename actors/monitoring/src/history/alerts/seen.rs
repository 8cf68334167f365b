//! The calls that count for one subject.

use super::{Alert, HealthEvaluator, KEPT_US, RECENT_US};
use crate::history::counting::{STEPS_S, TRAIL_CALLS_MAX};
use crate::history::recent_calls::{AlertSubject, CallSample, SECOND_US, in_order, keep_latest, total};

const STEP_US: i64 = STEPS_S[0].0 * SECOND_US;
/// A step also has calls that ended so long before it.
const COUNTED_WITHIN_US: i64 = 2 * SECOND_US;

pub struct ObservedCalls {
    /// The last calls, one by one.
    pub trail: Vec<CallSample>,
    /// Empty if the trail has all calls.
    pub steps: Vec<CallSample>,
}

impl HealthEvaluator<'_> {
    /// The calls since `since_us` and since the last warning, with the stored evidence.
    pub(super) fn seen(
        &self,
        subject: &AlertSubject,
        before: &Alert,
        since_us: i64,
        counts: impl Fn(&CallSample) -> bool,
    ) -> ObservedCalls {
        let mut trail = self.trails.of(subject);
        let mut steps = Vec::new();
        trail.retain(|call| self.now_us - call.at_us < KEPT_US);
        trail.extend_from_slice(before.evidence());
        trail.retain(|call| call.at_us > before.ended_us.max(since_us));
        in_order(&mut trail);
        if trail.len() >= TRAIL_CALLS_MAX {
            let after_us = (before.ended_us + COUNTED_WITHIN_US).max(since_us - STEP_US);
            steps = self.steps.of(subject);
            steps.retain(|calls| calls.at_us > after_us && counts(calls));
        }
        trail.retain(counts);
        keep_latest(&mut trail);
        ObservedCalls { trail, steps }
    }
}

impl ObservedCalls {
    /// From the trail, which is exact, unless the steps have more.
    fn after(&self, at_us: i64) -> Vec<CallSample> {
        let [trail, steps] =
            [&self.trail, &self.steps].map(|calls| those(calls, |calls| calls.at_us > at_us));
        if total(&steps) > total(&trail) {
            steps
        } else {
            trail
        }
    }

    /// The minutes up to the last call, so that silence does not change a share. Empty unless that call is recent.
    pub fn last_minutes(&self, now_us: i64) -> Vec<CallSample> {
        let last = self.trail.last().filter(|last| now_us - last.at_us < RECENT_US);
        last.map_or_else(Vec::new, |last| self.after(last.at_us - RECENT_US))
    }

    /// The bad calls since the last success.
    pub fn run(&self) -> &[CallSample] {
        let success = self.trail.iter().rposition(|call| !call.is_bad());
        &self.trail[success.map_or(0, |at| at + 1)..]
    }
}

pub fn those(calls: &[CallSample], is_kept: impl Fn(&CallSample) -> bool) -> Vec<CallSample> {
    calls.iter().filter(|calls| is_kept(calls)).cloned().collect()
}
