//! Figures of rankings (hits, reciprocal ranks, gain) and of times.
//!
//! The metrics are those of information retrieval (Manning, Raghavan, Schütze: Introduction to Information Retrieval,
//! chapter 8), with binary relevance: an answer is right or not.

use std::time::Duration;

use serde::Serialize;

/// Places that count for the gain.
const GAIN_PLACES: usize = 10;
/// Ranges of confidence, of equal width.
const CONFIDENCE_RANGES: usize = 10;

/// How well answers of one kind (servers, or tools) were ranked.
#[derive(Debug, Clone, Serialize)]
pub struct RankingFigures {
    /// Queries that name a right answer of this kind.
    pub queries: usize,
    /// … of which this many can be answered: one of their right answers is in the catalog.
    pub answerable: usize,
    /// Of all of them.
    #[serde(flatten)]
    pub of_all: RankingScores,
    /// Of those that can be answered.
    pub of_answerable: RankingScores,
}

/// Means over queries, each from 0 to 1.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
pub struct RankingScores {
    /// The share of queries with a right answer in the first place.
    pub hit_at_1: f64,
    /// … among the first three.
    pub hit_at_3: f64,
    /// … among the first five.
    pub hit_at_5: f64,
    /// Mean reciprocal rank of the first right answer.
    pub mrr: f64,
    /// Normalised discounted cumulative gain over ten places.
    pub ndcg_at_10: f64,
}

/// Where the right answers to one query stand.
#[derive(Debug, Clone, Default)]
pub(super) struct AnswerRanks {
    /// From 1, ascending.
    pub right: Vec<usize>,
    /// How many right answers the query names.
    pub named: usize,
    /// Whether one of them is in the catalog.
    pub answerable: bool,
}

impl AnswerRanks {
    /// The place of the first right answer.
    pub fn first(&self) -> Option<usize> {
        self.right.first().copied()
    }

    fn scores(&self) -> RankingScores {
        let Some(first) = self.first() else {
            return RankingScores::default();
        };
        let within = |places: usize| f64::from(u8::from(first <= places));
        let discounted = |place: usize| 1.0 / (place as f64 + 1.0).log2();
        let found = self.right.iter().filter(|&&place| place <= GAIN_PLACES);
        let gain: f64 = found.map(|&place| discounted(place)).sum();
        let best_gain: f64 = (1..=self.named.clamp(1, GAIN_PLACES)).map(discounted).sum();
        RankingScores {
            hit_at_1: within(1),
            hit_at_3: within(3),
            hit_at_5: within(5),
            mrr: 1.0 / first as f64,
            ndcg_at_10: gain / best_gain,
        }
    }
}

impl RankingFigures {
    /// The figures of these queries; nothing when there are none.
    pub(super) fn of(queries: &[AnswerRanks]) -> Option<Self> {
        if queries.is_empty() {
            return None;
        }
        let answerable: Vec<&AnswerRanks> = queries.iter().filter(|places| places.answerable).collect();
        Some(Self {
            queries: queries.len(),
            answerable: answerable.len(),
            of_all: mean(queries.iter()),
            of_answerable: mean(answerable.into_iter()),
        })
    }
}

fn mean<'a>(queries: impl ExactSizeIterator<Item = &'a AnswerRanks>) -> RankingScores {
    let count = queries.len().max(1) as f64;
    let sum = queries
        .map(AnswerRanks::scores)
        .fold(RankingScores::default(), |sum, one| RankingScores {
            hit_at_1: sum.hit_at_1 + one.hit_at_1,
            hit_at_3: sum.hit_at_3 + one.hit_at_3,
            hit_at_5: sum.hit_at_5 + one.hit_at_5,
            mrr: sum.mrr + one.mrr,
            ndcg_at_10: sum.ndcg_at_10 + one.ndcg_at_10,
        });
    RankingScores {
        hit_at_1: sum.hit_at_1 / count,
        hit_at_3: sum.hit_at_3 / count,
        hit_at_5: sum.hit_at_5 / count,
        mrr: sum.mrr / count,
        ndcg_at_10: sum.ndcg_at_10 / count,
    }
}

/// How far the confidence in what comes first can be relied on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
pub struct ConfidenceFigures {
    /// By how much the confidence differs from the share that is right, over ten ranges of it: the expected calibration
    /// error of Guo et al., "On Calibration of Modern Neural Networks" (2017), section 2.
    pub calibration_error: f64,
    /// Queries that the catalog cannot answer.
    pub unanswerable: usize,
    /// The share of these on which nothing would have been called.
    pub refused: f64,
}

/// What a query says of the confidence in what came first.
#[derive(Debug, Clone, Copy)]
pub(super) struct JudgedConfidence {
    pub confidence: f32,
    pub is_right: bool,
    pub answerable: bool,
    pub is_called: bool,
}

impl ConfidenceFigures {
    pub(super) fn of(queries: &[JudgedConfidence]) -> Self {
        let mut ranges = [(0.0, 0.0); CONFIDENCE_RANGES];
        for query in queries {
            let at = (f64::from(query.confidence) * CONFIDENCE_RANGES as f64) as usize;
            let (confidence, right) = &mut ranges[at.min(CONFIDENCE_RANGES - 1)];
            *confidence += f64::from(query.confidence);
            *right += f64::from(u8::from(query.is_right));
        }
        let apart: f64 = ranges
            .iter()
            .map(|(confidence, right)| (confidence - right).abs())
            .sum();
        let unanswerable: Vec<_> = queries.iter().filter(|query| !query.answerable).collect();
        let refused = unanswerable.iter().filter(|query| !query.is_called).count();
        Self {
            calibration_error: apart / queries.len().max(1) as f64,
            unanswerable: unanswerable.len(),
            refused: refused as f64 / unanswerable.len().max(1) as f64,
        }
    }
}

/// Times of one step over all queries, in milliseconds.
#[derive(Debug, Clone, Copy, Default, Serialize)]
pub struct TimeFigures {
    pub p50_ms: f64,
    /// 99 of 100 take no longer.
    pub p99_ms: f64,
}

impl TimeFigures {
    pub fn of(mut times: Vec<Duration>) -> Self {
        times.sort_unstable();
        let percentile = |share: f64| {
            let at = ((times.len() as f64 * share) as usize).min(times.len().saturating_sub(1));
            times.get(at).map_or(0.0, |time| milliseconds(*time))
        };
        Self {
            p50_ms: percentile(0.50),
            p99_ms: percentile(0.99),
        }
    }
}

/// A time in milliseconds.
pub(super) fn milliseconds(time: Duration) -> f64 {
    time.as_secs_f64() * 1e3
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn several_right_answers_share_the_gain_and_one_makes_a_hit() {
        let both_first = AnswerRanks {
            right: vec![1, 2],
            named: 2,
            answerable: true,
        };
        let one_late = AnswerRanks {
            right: vec![4],
            named: 2,
            answerable: true,
        };
        assert!((both_first.scores().ndcg_at_10 - 1.0).abs() < 1e-9);
        let late = one_late.scores();
        assert_eq!((late.hit_at_1, late.hit_at_3, late.hit_at_5), (0.0, 0.0, 1.0));
        assert!((late.mrr - 0.25).abs() < 1e-9);
        // 1/log2(5) of the best that two can have, 1 + 1/log2(3).
        assert!((late.ndcg_at_10 - 0.264_1).abs() < 1e-3, "{late:?}");
    }

    #[test]
    fn what_cannot_be_answered_counts_among_all_only() {
        let found = AnswerRanks {
            right: vec![1],
            named: 1,
            answerable: true,
        };
        let cannot_be = AnswerRanks {
            named: 1,
            ..AnswerRanks::default()
        };
        let figures = RankingFigures::of(&[found, cannot_be]);
        let figures = figures.as_ref();
        assert_eq!(figures.map(|f| (f.queries, f.answerable)), Some((2, 1)));
        assert_eq!(
            figures.map(|f| (f.of_all.hit_at_1, f.of_answerable.hit_at_1)),
            Some((0.5, 1.0))
        );
        assert!(RankingFigures::of(&[]).is_none());
    }

    #[test]
    fn confidence_is_compared_with_what_was_right() {
        let judged = |confidence, is_right, answerable| JudgedConfidence {
            confidence,
            is_right,
            answerable,
            is_called: confidence > 0.5,
        };
        let queries = [
            judged(0.75, true, true),
            judged(0.75, false, true),
            judged(0.05, false, false),
            judged(1.0, false, false),
        ];
        let figures = ConfidenceFigures::of(&queries);
        // 1.5 against 1 of two, 0.05 and 1 against 0, over four.
        assert!(
            (figures.calibration_error - 1.55 / 4.0).abs() < 1e-6,
            "{figures:?}"
        );
        assert_eq!((figures.unanswerable, figures.refused), (2, 0.5));
    }

    #[test]
    fn percentiles_of_times() {
        let times = (1..=100).map(Duration::from_millis).collect();
        let figures = TimeFigures::of(times);
        assert_eq!((figures.p50_ms, figures.p99_ms), (51.0, 100.0));
        assert!(TimeFigures::of(Vec::new()).p99_ms.abs() < f64::EPSILON);
    }
}
