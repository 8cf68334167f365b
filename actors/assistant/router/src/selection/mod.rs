//! From signals to a ranking, and from a ranking to a decision. Pure.
//!
//! **Fusion** is a weighted sum of the signals, each divided by the best of its kind in this search. When it was chosen,
//! it found .87 / .79 / .45 of 1,373 kept queries (hit@1 of tools, namespaces, servers), reciprocal rank fusion .82 / .75
//! / .42: ranks throw away by how much a tool is ahead, which is what tells the one right tool from its neighbours.
//! The server as a whole counts half as much as the tool: it settles which of two like-named tools is meant. Today:
//! .90 / .83 / .48, by words alone .82 / .82 / .45.
//!
//! **Confidence** is a logistic function of absolute signals: the cosine, the coverage of the question's intent, and of the
//! tool's name (never of the fused score, which is relative). Its coefficients were fitted on one half of these queries and
//! of queries put to catalogs that cannot answer them. On the other half (709 and 469) it differs by .05 from the share that
//! is right (expected calibration error; .04 without a model), 82 % of what is called is right (79 %), and of what cannot be
//! answered 92 % is not called (81 %).
//!
//! The weights are few and set by hand. Each either helps on two of the three kept sets of questions or is neutral
//! there; a ranker trained on one set found less on the others. A cross-encoder on the best twelve tools puts one
//! question in a hundred more right, but takes a third of a second, while a call should begin within 30 ms.

mod ties;

use std::sync::Arc;

use troupe_protocol::routing::{Candidate, Decision, ToolMatch};

use super::index::question::QueryTerm;
use super::index::{RankingSignals, ToolIndex, ToolQuery};
pub use ties::{break_ties, join_twins};
use troupe_tools::document::ToolDocument;

/// The share of the words against the meaning, where both are known.
const LEXICAL_SHARE: f32 = 0.5;
/// What the server as a whole counts, against the tool's 1.
const SERVER_SHARE: f32 = 0.5;
/// What a tool's name counts when the question says all of it, against 1 for all else: siblings (`key_get`, `key_list`)
/// speak of the same things, and their names tell them apart.
const NAME_SHARE: f32 = 0.15;

/// `[cosine, coverage, coverage of the tool's name, constant]` where there is a vector.
const CONFIDENCE_WITH_MODEL: [f32; 4] = [4.1, 2.5, 1.5, -3.7];
/// `[coverage, coverage of the tool's name, constant]` by words alone.
const CONFIDENCE_BY_WORDS: [f32; 3] = [4.5, 1.5, -2.88];

/// `[cosine, constant]` where the words of a question say next to nothing.
const CONFIDENCE_BY_MEANING: [f32; 2] = [5.0, -3.2];
/// When the tool that fits a question's words best speaks of less than this of it, the words are none of the tools' language: those that
/// both have mean something else. Only a model that knows many languages can tell what is asked then.
const KNOWN_COVERAGE_MIN: f32 = 0.15;
/// A question that has so much of a tool's name names it.
const NAMED_COVERAGE_MIN: f32 = 0.75;

/// From this confidence on a tool is called: it is more likely right than not.
pub const CALL_CONFIDENCE_MIN: f32 = 0.5;
/// From this confidence on a tool is offered. Of what can be answered 5 % stays below, of what cannot 72 % (44 % by words).
pub const OFFER_CONFIDENCE_MIN: f32 = 0.2;
/// Two tools whose scores differ by less than this share are as good as each other.
const TIE_SHARE: f32 = 0.02;

#[derive(Debug, Clone)]
pub struct RankedTool {
    pub tool: Arc<ToolDocument>,
    pub score: f32,
    /// The share of the best lexical score.
    pub lexical: f32,
    pub dense: Option<f32>,
    /// How likely it fits.
    pub confidence: f32,
    /// Whether it is of a server that others win against.
    pub yields: bool,
    /// Other servers that have the very same tool, best first.
    pub same_at: Vec<Arc<str>>,
}

impl RankedTool {
    /// As it appears in an explanation.
    pub fn to_candidate(&self) -> Candidate {
        Candidate {
            server: self.tool.server.to_string(),
            tool: self.tool.name.clone(),
            score: self.score,
            lexical_score: self.lexical,
            dense_score: self.dense,
            confidence: self.confidence,
        }
    }

    /// Why a route with this decision leads to it.
    pub fn explain(&self, decision: Decision) -> String {
        let meaning = self
            .dense
            .map(|cosine| format!(", semantic score {cosine:.2}"))
            .unwrap_or_default();
        let scores = format!(
            "keyword score {:.2}{meaning}, confidence {:.0} %",
            self.lexical,
            self.confidence * 100.0
        );
        let tool = format!("{}/{}", self.tool.server, self.tool.name);
        match decision {
            Decision::Call => format!("{tool} is the best match ({scores})."),
            Decision::Ask => format!("{tool} matches ({scores}), but another tool matches about as well."),
            _ => {
                format!(
                    "{tool} is the closest match, but not close enough to call it without asking ({scores})."
                )
            }
        }
    }

    /// As the answer to a search.
    pub fn to_match(&self) -> ToolMatch {
        ToolMatch {
            server: self.tool.server.to_string(),
            tool: self.tool.name.clone(),
            title: self.tool.title.clone(),
            description: self.tool.description.clone(),
            input_schema: self.tool.input_schema.read(),
            score: self.score,
            lexical_score: self.lexical,
            dense_score: self.dense,
            same_at: self.same_at.iter().map(ToString::to_string).collect(),
        }
    }

    /// Whether another is as good, and it is not for Troupe to choose: the call may change something. One that lets others
    /// go first is no rival, whatever its score.
    pub fn is_tied_with(&self, other: &Self) -> bool {
        !self.tool.hints.read_only && !other.yields && other.score >= self.score * (1.0 - TIE_SHARE)
    }
}

/// The best tools for a question among those `allowed`, best first; tools without any signal are left out.
pub fn rank(
    index: &ToolIndex,
    query: &ToolQuery,
    limit: usize,
    allowed: impl Fn(&ToolDocument) -> bool,
) -> Vec<RankedTool> {
    let terms = index.terms(query);
    let signals = index.signals(query, &terms, allowed);
    let best = BestSignals {
        is_foreign: query.knows_languages && is_foreign(index, &terms, &signals),
        ..BestSignals::of(&signals)
    };
    let scored: Vec<(f32, &RankingSignals)> = signals
        .iter()
        .map(|signal| (best.fuse(signal), signal))
        .filter(|(score, _)| *score > 0.0)
        .collect();
    let to_ranked = |(score, signal): (f32, &RankingSignals)| {
        Some(RankedTool {
            tool: Arc::clone(index.numbered(signal.number)?),
            score,
            lexical: share(signal.lexical, best.lexical),
            dense: signal.dense,
            confidence: match signal.dense {
                Some(cosine) if best.is_foreign => confidence_by_meaning(cosine),
                cosine => confidence(
                    cosine,
                    index.coverage(&terms, signal.number),
                    index.name_coverage(&terms, signal.number),
                ),
            },
            yields: signal.prior < 0.0,
            same_at: Vec::new(),
        })
    };
    first(scored, limit).into_iter().filter_map(to_ranked).collect()
}

/// Whether a question's words say nothing about tools, and its meaning is known all the same. Who names a tool speaks its language,
/// however much else they say.
fn is_foreign(index: &ToolIndex, terms: &[QueryTerm], signals: &[RankingSignals]) -> bool {
    let understood = signals.iter().filter(|signal| signal.dense.is_some());
    let best = understood.max_by(|a, b| a.lexical.total_cmp(&b.lexical));
    best.is_some_and(|best| {
        index.coverage(terms, best.number) < KNOWN_COVERAGE_MIN
            && index.name_coverage(terms, best.number) < NAMED_COVERAGE_MIN
    })
}

/// The `limit` best, best first; of equals the one that comes first in the index.
fn first(mut scored: Vec<(f32, &RankingSignals)>, limit: usize) -> Vec<(f32, &RankingSignals)> {
    let order = |(a, of_a): &(f32, &RankingSignals), (b, of_b): &(f32, &RankingSignals)| {
        b.total_cmp(a).then(of_a.number.cmp(&of_b.number))
    };
    if limit == 0 {
        return Vec::new();
    }
    if limit < scored.len() {
        scored.select_nth_unstable_by(limit - 1, order);
        scored.truncate(limit);
    }
    scored.sort_unstable_by(order);
    scored
}

/// What follows from a ranking.
pub fn decide(ranked: &[RankedTool]) -> Decision {
    let Some(first) = ranked.first() else {
        return Decision::Nothing;
    };
    if first.confidence < OFFER_CONFIDENCE_MIN {
        return Decision::Nothing;
    }
    if first.confidence < CALL_CONFIDENCE_MIN {
        return Decision::OfferNearest;
    }
    let tied = ranked
        .get(1)
        .is_some_and(|second| first.is_tied_with(second) && second.confidence >= CALL_CONFIDENCE_MIN);
    if tied { Decision::Ask } else { Decision::Call }
}

fn confidence(cosine: Option<f32>, coverage: f32, name_coverage: f32) -> f32 {
    let logit = match cosine {
        Some(cosine) => {
            let [per_cosine, per_coverage, per_name_coverage, constant] = CONFIDENCE_WITH_MODEL;
            per_cosine * cosine + per_coverage * coverage + per_name_coverage * name_coverage + constant
        }
        None => {
            let [per_coverage, per_name_coverage, constant] = CONFIDENCE_BY_WORDS;
            per_coverage * coverage + per_name_coverage * name_coverage + constant
        }
    };
    logistic(logit)
}

fn confidence_by_meaning(cosine: f32) -> f32 {
    let [per_cosine, constant] = CONFIDENCE_BY_MEANING;
    logistic(per_cosine * cosine + constant)
}

/// The probability of these logits.
pub fn logistic(logit: f32) -> f32 {
    1.0 / (1.0 + (-logit).exp())
}

/// The best value of each signal in one search.
struct BestSignals {
    /// Words count for nothing where the meaning is known.
    is_foreign: bool,
    lexical: f32,
    dense: f32,
    server_lexical: f32,
    server_dense: f32,
}

impl BestSignals {
    fn of(signals: &[RankingSignals]) -> Self {
        let best = |of: fn(&RankingSignals) -> f32| signals.iter().map(of).fold(0.0, f32::max);
        Self {
            is_foreign: false,
            lexical: best(|s| s.lexical),
            dense: best(|s| s.dense.unwrap_or_default()),
            server_lexical: best(|s| s.server_lexical),
            server_dense: best(|s| s.server_dense.unwrap_or_default()),
        }
    }

    /// From 0 to 1, before the prior.
    fn fuse(&self, signal: &RankingSignals) -> f32 {
        let tool = self.mix(
            share(signal.lexical, self.lexical),
            signal.dense.map(|cosine| share(cosine, self.dense)),
        );
        let server = self.mix(
            share(signal.server_lexical, self.server_lexical),
            signal.server_dense.map(|cosine| share(cosine, self.server_dense)),
        );
        if tool == 0.0 {
            return 0.0;
        }
        let fit = (tool + SERVER_SHARE * server) / (1.0 + SERVER_SHARE);
        if self.is_foreign {
            return (fit + signal.prior).max(f32::MIN_POSITIVE);
        }
        ((fit + NAME_SHARE * signal.name) / (1.0 + NAME_SHARE) + signal.prior).max(f32::MIN_POSITIVE)
    }

    fn mix(&self, lexical: f32, dense: Option<f32>) -> f32 {
        match dense {
            Some(dense) if self.is_foreign => dense,
            Some(dense) => LEXICAL_SHARE * lexical + (1.0 - LEXICAL_SHARE) * dense,
            None => lexical,
        }
    }
}

fn share(value: f32, best: f32) -> f32 {
    if best > 0.0 { value / best } else { 0.0 }
}

#[cfg(test)]
mod tests;
