//! What is done about tools that fit about equally well: the better standing goes first, and of twins one is offered.
//!
//! Two entries with the same tool may be two replicas or two accounts. A search lists them once; before a call,
//! the person chooses.

use super::RankedTool;
use troupe_tools::document::ToolDocument;

/// What the best standing adds to a score, and the worst takes from it, as a share. A tool that is ahead by more than twice
/// this stays ahead whatever else speaks for others.
const STANDING_SHARE: f32 = 0.01;

/// Lets tools that stand better go before others that fit about equally well. `tool_prior` is from -1 to 1.
pub fn break_ties(ranked: &mut [RankedTool], tool_prior: impl Fn(&ToolDocument) -> f32) {
    for one in ranked.iter_mut() {
        one.score *= 1.0 + STANDING_SHARE * tool_prior(&one.tool).clamp(-1.0, 1.0);
    }
    ranked.sort_by(|a, b| b.score.total_cmp(&a.score));
}

/// Of tools that are the same but for their server leaves the first and notes the others with it.
pub fn join_twins(ranked: Vec<RankedTool>) -> Vec<RankedTool> {
    let mut joined: Vec<RankedTool> = Vec::with_capacity(ranked.len());
    for one in ranked {
        let first = joined.iter_mut().find(|first| are_twins(&first.tool, &one.tool));
        match first {
            Some(first) => first.same_at.push(one.tool.server.clone()),
            None => joined.push(one),
        }
    }
    joined
}

fn are_twins(a: &ToolDocument, b: &ToolDocument) -> bool {
    a.server != b.server
        && a.name == b.name
        && a.description == b.description
        && a.title == b.title
        && a.input_schema == b.input_schema
}
