//! The choice itself: ranking, which of the best can be filled, decision, arguments. No I/O but the planner's.

pub mod evidence;
pub mod reason;

use std::sync::Arc;
use std::time::Duration;

use troupe_protocol::routing::{Candidate, Decision, PlannerKind, Route};

use super::arguments as rules;
use super::planner::{Filled, Plan, PlanContext, PlanRequest, Planner};
use super::preserving::Preserved;
use super::removal;
use evidence::Evidence;
use reason::ChoiceReason;
use troupe_assistant::router::selection::{self, Ranked};
use troupe_assistant::tools::ToolDocument;
use troupe_assistant::tools::effect::destroys;

/// Fits lie between this and its negative, in logits: what is shown is a share.
const FIT_MAX: f32 = 10.0;
/// Candidates in an explanation.
const EXPLAINED_CANDIDATES: usize = 5;

/// What came of a question.
#[derive(Debug, Clone)]
pub struct Routing {
    pub decision: Decision,
    /// The chosen tool; the nearest when none is called.
    pub tool: Option<Arc<ToolDocument>>,
    /// Its arguments, when it is to be called.
    pub plan: Option<Plan>,
    /// All that was considered, best first.
    pub candidates: Vec<Candidate>,
    /// Those that may be meant, when none is called.
    pub offered: Vec<OfferedTool>,
    pub reason: ChoiceReason,
}

/// A tool that may be meant, with what the rules find for it in the question.
#[derive(Debug, Clone)]
pub struct OfferedTool {
    pub tool: Arc<ToolDocument>,
    pub plan: Plan,
    /// How likely it fits.
    pub confidence: f32,
}

impl Routing {
    /// As it is shown and kept; nothing when there is no tool at all.
    pub fn to_route(&self) -> Option<Route> {
        let tool = self.tool.as_ref()?;
        let empty = Filled::default();
        let filled = match &self.plan {
            Some(Plan::Filled(filled) | Plan::Missing { filled, .. }) => filled,
            Some(Plan::Refused { .. }) | None => &empty,
        };
        let mut why = self.reason.to_string();
        if let Some(note) = &filled.note {
            why.push_str(&format!(" Note: {note}."));
        }
        Some(Route {
            server: tool.server.to_string(),
            tool: tool.name.clone(),
            arguments: serde_json::Value::Object(filled.arguments.clone()),
            confidence: self
                .candidates
                .first()
                .map_or(0.0, |candidate| candidate.confidence),
            decision: self.decision,
            candidates: self.candidates.clone(),
            planner: filled.planner,
            sources: filled.explained_sources(),
            why,
            by_search: false,
        })
    }
}

/// The question and what is known beside it.
#[derive(Debug, Clone, Copy)]
pub struct RouteRequest<'a> {
    pub question: &'a str,
    /// What the tools were searched with.
    pub search_text: &'a str,
    /// What is known beside it.
    pub context: &'a PlanContext,
    pub now: &'a jiff::Zoned,
    /// How long the planner may take.
    pub within: Duration,
}

impl<'a> RouteRequest<'a> {
    /// The question for the arguments of one tool.
    fn plan_of(&self, tool: &'a ToolDocument) -> PlanRequest<'a> {
        PlanRequest {
            question: self.question,
            tool,
            context: self.context,
            now: self.now,
            within: self.within,
        }
    }
}

/// Chooses among ranked tools and fills the chosen one's arguments. A tool that deletes, moves or overwrites is neither called nor
/// offered if the question asks for something else.
pub async fn choose(mut ranked: Vec<Ranked>, request: RouteRequest<'_>, planner: &dyn Planner) -> Routing {
    if !removal::is_wished(request.question) {
        ranked.retain(|ranked| !destroys(&ranked.tool));
    }
    if let Some(preserved) = Preserved::by(request.question) {
        ranked.retain(|ranked| preserved.is_respected_by(&ranked.tool));
    }
    let ranked = settle(ranked, request);
    let decision = selection::decide(&ranked);
    let tool = ranked.first().map(|first| Arc::clone(&first.tool));
    let plan = match (&tool, decision) {
        (Some(tool), Decision::Call) => {
            let request = request.plan_of(tool);
            Some(noting_unused(planner.fill(request).await, request))
        }
        _ => None,
    };
    let offered = match decision {
        Decision::Ask | Decision::OfferNearest => offered(&ranked, request),
        Decision::Call | Decision::Nothing => Vec::new(),
    };
    let reason = ChoiceReason::of_ranking(&ranked, decision);
    let candidates = ranked
        .iter()
        .take(EXPLAINED_CANDIDATES)
        .map(Ranked::to_candidate)
        .collect();
    Routing {
        decision,
        tool,
        plan,
        candidates,
        offered,
        reason,
    }
}

fn offered(ranked: &[Ranked], request: RouteRequest<'_>) -> Vec<OfferedTool> {
    let count = selection::offered(ranked.iter().map(|ranked| ranked.confidence));
    let filled = |ranked: &Ranked| OfferedTool {
        tool: Arc::clone(&ranked.tool),
        plan: rules::plan(request.plan_of(&ranked.tool)),
        confidence: ranked.confidence,
    };
    ranked.iter().take(count).map(filled).collect()
}

/// The rules leave out what they find no argument for: the person has to know.
fn noting_unused(plan: Plan, request: PlanRequest<'_>) -> Plan {
    match plan {
        Plan::Filled(filled) if filled.planner == PlannerKind::Rules && filled.note.is_none() => {
            let (_, usage) = rules::read(request);
            let note = usage.note();
            Plan::Filled(Filled { note, ..filled })
        }
        plan => plan,
    }
}

/// Orders ranked tools by all that speaks for them, and tells how likely each is meant.
fn settle(ranked: Vec<Ranked>, request: RouteRequest<'_>) -> Vec<Ranked> {
    let best = ranked.first().map_or(0.0, |first| first.score);
    let weigh = |ranked: Ranked| {
        let (plan, usage) = rules::read(request.plan_of(&ranked.tool));
        let evidence = Evidence::of(&ranked, best, request, &plan, &usage);
        (evidence.fit(), evidence, ranked)
    };
    let mut weighed: Vec<(f32, Evidence, Ranked)> = ranked.into_iter().map(weigh).collect();
    weighed.sort_by(|(a, ..), (b, ..)| b.total_cmp(a));
    let fits: Vec<f32> = weighed.iter().map(|(fit, ..)| *fit).collect();
    let settled = weighed.into_iter().enumerate();
    let settled = settled.map(|(place, (fit, evidence, ranked))| {
        let rival = fits.get(usize::from(place == 0)).copied();
        Ranked {
            score: ((fit + FIT_MAX) / (2.0 * FIT_MAX)).clamp(0.0, 1.0),
            confidence: evidence.confidence(rival.map_or(f32::MAX, |rival| fit - rival)),
            ..ranked
        }
    });
    settled.collect()
}

#[cfg(test)]
mod tests;
