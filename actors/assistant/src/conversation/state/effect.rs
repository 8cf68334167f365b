//! What goes into the state machine and what comes out of it.

use serde_json::Value;
use troupe_gateway::guards::CHANGED_KEY;
use troupe_protocol::approval::Approval;
use troupe_protocol::conversation::{ProposedCall, ReplacedText, ToolOffer, Turn};
use troupe_protocol::error::Problem;
use troupe_protocol::event::FlowStep;
use troupe_protocol::id::TurnId;
use troupe_protocol::routing::{Decision, Route};

use super::sight::Glance;
use crate::conversation::approval::ApprovalPolicy;
use crate::conversation::offer::Submission;
use crate::conversation::{answer, topics};
use crate::router::index::document::ToolDocument;
use crate::router::planner::{Arguments, PlanContext};
use crate::router::tool_effect::may_change_something;

/// What is to be done, in order.
#[derive(Debug, Clone, PartialEq)]
pub enum Effect {
    /// Write this step down, then apply it.
    Write(FlowStep),
    /// Read the caller's screen.
    Look(Glance),
    /// Choose a tool for the question.
    Route {
        question: String,
        /// What is known beside it.
        context: PlanContext,
    },
    /// Fill a tool that is known already.
    Fill(Box<FillTask>),
    /// Call the tool of a form that was filled in.
    Run(Box<Submission>),
    /// Have the language model go on.
    Think {
        /// Whether it may call tools, or has to answer with what is there.
        may_call: bool,
    },
    /// Have the language model say whether the message approves the calls that wait.
    Judge,
    /// Call a tool, beside the other calls.
    Call {
        /// Which call of the turn.
        number: u32,
        server: String,
        tool: String,
        arguments: Arguments,
    },
    /// See what follows from what is written by now.
    GoOn,
    /// Stop all that the turn is doing.
    Abort,
    /// Forget a turn, on the disk too.
    Drop(TurnId),
}

impl Effect {
    /// The step, if it is to be written.
    pub fn into_step(self) -> Option<FlowStep> {
        match self {
            Self::Write(step) => Some(step),
            _ => None,
        }
    }
}

/// A tool that was chosen in the turn before and is to be filled now.
#[derive(Debug, Clone, PartialEq)]
pub struct FillTask {
    pub server: String,
    pub tool: String,
    /// The question that led to it.
    pub question: String,
    /// What was said now.
    pub reply: String,
    /// What is filled already.
    pub arguments: Arguments,
    /// What was asked for; empty when the tool itself was.
    pub missing: Vec<String>,
    /// The confidence with which the tool was chosen. An argument says nothing about the choice.
    pub confidence: f32,
    /// Whether the message may be nothing but a value for the tool of the turn before: "Tokyo?"
    pub is_bare: bool,
    /// What is known beside it.
    pub context: PlanContext,
}

/// A call that was chosen and filled.
#[derive(Debug, Clone, PartialEq)]
pub struct PlannedCall {
    /// The choice, with the arguments.
    pub route: Route,
    /// The part of the question that it answers; nothing if it is all of it.
    pub question: Option<String>,
    /// Whether it may be made twice.
    pub safe_to_repeat: bool,
    /// Whether it may change something.
    pub may_change: bool,
    /// Whether it may be made unasked.
    pub approval: Approval,
    /// Something people should see.
    pub note: Option<String>,
    /// The text that it replaces.
    pub replaces: Option<ReplacedText>,
}

impl PlannedCall {
    /// A call of this tool, by what it says of itself and the operator has set.
    pub fn new(route: Route, tool: &ToolDocument, policy: &ApprovalPolicy) -> Self {
        Self {
            route,
            question: None,
            safe_to_repeat: tool.hints.is_safe_to_repeat(),
            may_change: may_change_something(tool),
            approval: policy.of(tool),
            note: None,
            replaces: None,
        }
    }

    /// What the answer says beside the call.
    pub fn notes(&self) -> impl Iterator<Item = String> {
        let replaced = self.replaces.as_ref().map(answer::of_replaced);
        self.note.clone().into_iter().chain(replaced)
    }

    /// As it is kept and shown while it waits.
    pub fn proposed(&self) -> ProposedCall {
        ProposedCall {
            server: self.route.server.clone(),
            tool: self.route.tool.clone(),
            arguments: self.route.arguments.clone(),
            question: self.question.clone(),
            safe_to_repeat: self.safe_to_repeat,
            needs_approval: self.approval == Approval::Ask,
            may_change: self.may_change,
            replaces: self.replaces.clone(),
        }
    }
}

/// What a routing came to.
#[derive(Debug, Clone, PartialEq)]
pub enum Routed {
    /// Make these calls, which do not need each other.
    Calls(Vec<PlannedCall>),
    /// The answer needs no tool.
    Said(String),
    Missing {
        route: Route,
        names: Vec<String>,
        question: String,
        /// The tool as a form.
        offer: Box<ToolOffer>,
    },
    /// The arguments cannot be had.
    Refused { route: Route, reason: String },
    /// No tool is to be called unasked.
    NoCall {
        /// The nearest, if any.
        route: Option<Route>,
        decision: Decision,
        /// Those that may be meant, best first.
        offered: Vec<ToolOffer>,
    },
    /// No tool answers, for a reason that the person should know.
    Explained {
        text: String,
        /// The nearest tool, with the candidates that a reply can choose.
        route: Option<Route>,
        /// The forms that may help.
        offered: Vec<ToolOffer>,
    },
}

/// What the language model came to. `said` is all that it has written of the answer in this turn, which watchers have heard.
#[derive(Debug, Clone, PartialEq)]
pub enum Thought {
    /// The answer is complete.
    Answered { said: String },
    /// It has nothing to say about the results of its calls.
    Silent { said: String },
    /// It wants these calls, and their results.
    Calls {
        /// What it wrote until now.
        said: String,
        planned: Vec<PlannedCall>,
        /// Calls that cannot be made, and why.
        refused: Vec<(ProposedCall, Problem)>,
    },
    /// The message approves the calls that wait, denies them, or says something else.
    Judged(Option<bool>),
    /// The person has reached a limit on tokens or cost.
    Limited { said: String, problem: Problem },
    /// It could not be asked: go on without it.
    Failed {
        /// What it wrote until then.
        said: String,
        /// What people should know.
        note: String,
    },
}

/// What came of a call.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Outcome {
    pub text: String,
    /// Whether the text names what it is about, and needs no heading.
    pub is_sentence: bool,
    pub has_failed: bool,
    /// Whether it may have had unknown effects.
    pub is_unsure: bool,
    pub problem: Option<Problem>,
}

impl Outcome {
    /// What the result of this call says to the question, or to a part of it. After a change, the text says what was done.
    pub fn of_result(result: &Value, turn: &Turn, number: u32) -> Self {
        let question = super::asked(turn, number);
        // The notice that a guard has changed the arguments is a part of the result that templates leave out.
        let is_as_asked = result["_meta"].get(CHANGED_KEY).is_none();
        let text = match is_as_asked {
            true => answer::of_result(result, question),
            false => answer::of_whole_result(result),
        };
        let call = turn.calls.get(number as usize).filter(|_| is_as_asked);
        let change = call.and_then(|call| topics::told_change(call, result, &text));
        Self {
            is_sentence: change.is_some() || answer::is_sentence(result, question),
            text: change.unwrap_or(text),
            has_failed: answer::is_error(result),
            is_unsure: false,
            problem: None,
        }
    }
}
