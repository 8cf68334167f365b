//! The calls that count for one subject.

use super::{Alert, HealthEvaluator, RECENT_US, RETENTION_US};
use crate::history::counting::{RECENT_CALLS_MAX, STEPS_S};
use crate::history::recent_calls::{AlertSubject, CallSample, SECOND_US, in_order, keep_latest, total};

const STEP_US: i64 = STEPS_S[0].0 * SECOND_US;
/// A step also has calls that ended so long before it.
const COUNTING_DELAY_US: i64 = 2 * SECOND_US;

pub struct ObservedCalls {
    /// The last calls, one by one.
    pub recent_calls: Vec<CallSample>,
    /// Empty if the list of recent calls has all calls.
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
        let mut recent_calls = self.recent_by_subject.of(subject);
        let mut steps = Vec::new();
        recent_calls.retain(|call| self.now_us - call.at_us < RETENTION_US);
        recent_calls.extend_from_slice(before.evidence());
        recent_calls.retain(|call| call.at_us > before.ended_us.max(since_us));
        in_order(&mut recent_calls);
        if recent_calls.len() >= RECENT_CALLS_MAX {
            let after_us = (before.ended_us + COUNTING_DELAY_US).max(since_us - STEP_US);
            steps = self.steps.of(subject);
            steps.retain(|calls| calls.at_us > after_us && counts(calls));
        }
        recent_calls.retain(counts);
        keep_latest(&mut recent_calls);
        ObservedCalls { recent_calls, steps }
    }
}

impl ObservedCalls {
    /// From the list of recent calls, which is exact, unless the steps have more.
    fn after(&self, at_us: i64) -> Vec<CallSample> {
        let [recent_calls, steps] =
            [&self.recent_calls, &self.steps].map(|calls| those(calls, |calls| calls.at_us > at_us));
        if total(&steps) > total(&recent_calls) {
            steps
        } else {
            recent_calls
        }
    }

    /// The minutes up to the last call, so that silence does not change a share. Empty unless that call is recent.
    pub fn last_minutes(&self, now_us: i64) -> Vec<CallSample> {
        let last = self
            .recent_calls
            .last()
            .filter(|last| now_us - last.at_us < RECENT_US);
        last.map_or_else(Vec::new, |last| self.after(last.at_us - RECENT_US))
    }

    /// The bad calls since the last success.
    pub fn run(&self) -> &[CallSample] {
        let success = self.recent_calls.iter().rposition(|call| !call.is_bad());
        &self.recent_calls[success.map_or(0, |at| at + 1)..]
    }
}

pub fn those(calls: &[CallSample], is_kept: impl Fn(&CallSample) -> bool) -> Vec<CallSample> {
    calls.iter().filter(|calls| is_kept(calls)).cloned().collect()
}
