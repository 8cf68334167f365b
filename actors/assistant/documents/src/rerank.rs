//! Reranking: where there is a model for it, it judges the statements of the best passages together with the question. A passage that was
//! found by its words and its meaning need not answer. It counts as much as its best statement. Pure.

use super::quoting::QuoteCandidate;

/// Passages whose statements are judged.
pub const RERANK_TOP_K: usize = 12;
/// What it counts that a passage answers the question, besides how well it was found.
const RERANK_WEIGHT: f32 = 0.2;
/// How sure the model ever is, one way or the other.
const LOGIT_MAX: f32 = 11.0;

/// How well a passage fits, from 0 to 1: it was found with this score, and answers the question with this one.
pub fn score(found: f32, answers: f32) -> f32 {
    let answers = ((answers + LOGIT_MAX) / (2.0 * LOGIT_MAX)).clamp(0.0, 1.0);
    (1.0 - RERANK_WEIGHT) * found + RERANK_WEIGHT * answers
}

/// The score of a passage that was not read again: it stays behind those that were.
pub fn unread(found: f32) -> f32 {
    score(found, -LOGIT_MAX)
}

/// The new scores of passages that were found with these scores, in their order. `logits`: how well each candidate answers.
pub fn scores(found: &[f32], candidates: &[QuoteCandidate], logits: &[f32]) -> Vec<f32> {
    let mut best: Vec<Option<f32>> = vec![None; found.len()];
    for (candidate, logit) in candidates.iter().zip(logits) {
        if let Some(best) = best.get_mut(candidate.statement.source) {
            *best = Some(best.map_or(*logit, |best| best.max(*logit)));
        }
    }
    let scores = found.iter().zip(best);
    scores
        .map(|(found, best)| best.map_or_else(|| unread(*found), |best| score(*found, best)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::quoting;

    #[test]
    fn passage_counts_as_its_best_statement() {
        let statements = [0, 1, 0].map(|passage| quoting::statements(passage, "", None, "It is red."));
        let candidates = quoting::weighed(&[], statements.concat());
        let scores = scores(&[0.5, 0.5, 0.5], &candidates, &[-9.0, 1.0, 7.0]);
        assert_eq!(scores, [score(0.5, 7.0), score(0.5, 1.0), unread(0.5)]);
    }

    #[test]
    fn answering_passage_precedes_a_slightly_better_match() {
        assert!(score(0.6, 8.0) > score(0.7, -8.0));
        assert!(score(0.6, 8.0) < score(0.9, -8.0));
        assert_eq!(score(1.0, 40.0), 1.0);
        assert_eq!(score(0.0, -40.0), 0.0);
        assert!(unread(0.5) <= score(0.5, -40.0));
    }
}
