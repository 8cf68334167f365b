//! The progress of the running turn and of its calls.

use troupe_protocol::conversation::ToolCall;
use troupe_protocol::error::Problem;
use troupe_protocol::event::FlowStep;

use super::effect::{CallOutcome, TurnEffect};
use super::sight::ScreenState;

#[derive(Debug, Clone, Default)]
pub(super) struct RunningTurn {
    /// How many steps are written.
    pub steps: usize,
    /// How many steps and calls precede the last pause. The limits of a turn count from there.
    pub steps_before: usize,
    pub calls_before: usize,
    /// How often the turn has asked for an approval.
    pub approvals: u32,
    /// As many as the turn has.
    pub calls: Vec<RunningCall>,
    /// What the model has written of the answer.
    pub said: String,
    /// How much of that stands with calls.
    pub remarked_bytes: usize,
    pub replies: u32,
    pub tokens: u64,
    /// Whether the model cannot be asked any more.
    pub is_without_model: bool,
    pub notes: Vec<String>,
    /// The note that calls were not approved, until the message turns out to be a decision on them.
    pub undecided: Option<String>,
    pub sight: ScreenState,
    /// The tools that the person has allowed for this answer, as `SERVER/TOOL`.
    pub allowed_tools: Vec<String>,
    /// Whether the person has spoken. The turn then ends with its running change.
    pub is_interrupted: bool,
}

#[derive(Debug, Clone)]
pub(super) struct RunningCall {
    pub safe_to_repeat: bool,
    /// Whether it waits for those before it.
    pub in_turn: bool,
    pub is_begun: bool,
    pub attempts: u32,
    pub outcome: Option<CallOutcome>,
    /// Whether a language model asked for something that cannot be called.
    pub is_mistake: bool,
    pub in_script: bool,
}

impl RunningCall {
    pub fn new(safe_to_repeat: bool) -> Self {
        Self {
            safe_to_repeat,
            in_turn: false,
            is_begun: false,
            attempts: 0,
            outcome: None,
            is_mistake: false,
            in_script: false,
        }
    }

    /// Ends it without a result, and has that written down.
    pub fn fail(
        &mut self,
        number: u32,
        call: &ToolCall,
        problem: Problem,
        may_have_had_effects: bool,
    ) -> TurnEffect {
        let outcome = CallOutcome::of_failure(call, problem.clone(), may_have_had_effects);
        self.outcome.get_or_insert(outcome);
        TurnEffect::Write(FlowStep::McpCallFailed {
            call: number,
            problem,
            may_have_had_effects,
        })
    }
}

impl RunningTurn {
    /// What came of a call; what is known already stays.
    pub fn end(&mut self, number: u32, outcome: CallOutcome) {
        if let Some(call) = self.calls.get_mut(number as usize) {
            call.outcome.get_or_insert(outcome);
        }
    }

    /// Adds a note to the answer, once.
    pub fn note(&mut self, note: String) {
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    /// What the model has written since its last call.
    pub fn take_remark(&mut self) -> Option<String> {
        let start = std::mem::replace(&mut self.remarked_bytes, self.said.len());
        let remark = self.said.get(start..)?.trim();
        (!remark.is_empty()).then(|| remark.to_owned())
    }

    /// Whether a call has failed or was refused. A model's mistakes are no calls.
    pub fn has_failures(&self) -> bool {
        let mut outcomes = self
            .calls
            .iter()
            .filter(|call| !call.is_mistake)
            .flat_map(|call| &call.outcome);
        outcomes.any(|outcome| !outcome.is_result)
    }

    pub fn is_calling(&self) -> bool {
        self.calls.iter().any(|call| call.outcome.is_none())
    }

    /// Whether the calls that this one comes after went well; nothing while one of them has not ended.
    pub fn went_well_before(&self, number: u32) -> Option<bool> {
        let until_it = self.calls.get(..=number as usize)?;
        let mut went_well = true;
        for pair in until_it.windows(2).rev().take_while(|pair| pair[1].in_turn) {
            went_well &= !pair[0].outcome.as_ref()?.has_failed;
        }
        Some(went_well)
    }
}
