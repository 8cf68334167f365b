//! How good rankings are, by the metrics of information retrieval (Manning, Raghavan, Schütze: Introduction to Information
//! Retrieval, chapter 8). The gain of a text is its relevance, as the evaluation program of TREC counts it.

use std::collections::HashMap;

use serde::Serialize;

use troupe_router::bench::TimeFigures;

pub const PLACES: usize = 10;

/// Means over questions, each from 0 to 1, and what a search takes.
#[derive(Debug, Clone, Copy, Default, Serialize)]
pub struct RetrievalFigures {
    /// Normalised discounted cumulative gain over ten places.
    pub ndcg_at_10: f64,
    /// The share of the relevant texts that is among the first ten.
    pub recall_at_10: f64,
    /// Reciprocal rank of the first relevant text; 0 if it is not among the first ten.
    pub mrr_at_10: f64,
    /// The duration of a search, without computing the question's vector.
    pub search: TimeFigures,
}

/// The metrics of one ranking.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct RankingMetrics {
    pub ndcg: f64,
    pub recall: f64,
    pub reciprocal_rank: f64,
}

impl RankingMetrics {
    /// A ranking of documents, best first, by how relevant each is; those that are not named are not.
    pub fn of(ranked: &[usize], relevant: &HashMap<usize, u32>) -> Self {
        let found = ranked.iter().take(PLACES).enumerate();
        let found: Vec<(usize, u32)> = found
            .filter_map(|(place, document)| Some((place, *relevant.get(document)?)))
            .collect();
        let mut best: Vec<u32> = relevant.values().copied().collect();
        best.sort_unstable_by(|a, b| b.cmp(a));
        let best_gain = gain(best.into_iter().take(PLACES).enumerate());
        Self {
            ndcg: gain(found.iter().copied()) / best_gain.max(f64::MIN_POSITIVE),
            recall: found.len() as f64 / relevant.len().max(1) as f64,
            reciprocal_rank: found
                .first()
                .map_or(0.0, |(place, _)| 1.0 / (*place as f64 + 1.0)),
        }
    }
}

/// The discounted cumulative gain of relevances, ordered by rank.
fn gain(relevances: impl Iterator<Item = (usize, u32)>) -> f64 {
    relevances
        .map(|(place, relevance)| f64::from(relevance) / (place as f64 + 2.0).log2())
        .sum()
}

impl RetrievalFigures {
    pub(super) fn of(queries: &[RankingMetrics], search: TimeFigures) -> Self {
        let mean = |of: fn(&RankingMetrics) -> f64| {
            queries.iter().map(of).sum::<f64>() / queries.len().max(1) as f64
        };
        Self {
            ndcg_at_10: mean(|judged| judged.ndcg),
            recall_at_10: mean(|judged| judged.recall),
            mrr_at_10: mean(|judged| judged.reciprocal_rank),
            search,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_more_relevant_gains_more_the_further_up_it_is() {
        let relevant = HashMap::from([(7, 2), (8, 1)]);
        let best = RankingMetrics::of(&[7, 8, 1], &relevant);
        assert!((best.ndcg - 1.0).abs() < 1e-9 && (best.recall - 1.0).abs() < 1e-9);
        // (1 + 2/log2(3)) of (2 + 1/log2(3)).
        let turned = RankingMetrics::of(&[8, 7], &relevant);
        assert!((turned.ndcg - 0.859_7).abs() < 1e-3, "{turned:?}");
        // 2/log2(4) of the same; one of two.
        let late = RankingMetrics::of(&[1, 2, 7], &relevant);
        assert!((late.ndcg - 0.380_1).abs() < 1e-3, "{late:?}");
        assert!((late.recall - 0.5).abs() < 1e-9 && (late.reciprocal_rank - 1.0 / 3.0).abs() < 1e-9);
    }

    #[test]
    fn what_comes_after_ten_places_does_not_count() {
        let ranked: Vec<usize> = (0..20).collect();
        let judged = RankingMetrics::of(&ranked, &HashMap::from([(10, 1)]));
        assert_eq!(
            (judged.ndcg, judged.recall, judged.reciprocal_rank),
            (0.0, 0.0, 0.0)
        );
    }
}
