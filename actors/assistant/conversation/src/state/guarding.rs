//! Calls that are refused or asked for again, and the limits of a turn. A guard stops only the call that it is about, and says why.

use troupe_protocol::approval::Approval;
use troupe_protocol::conversation::{ProposedCall, ToolCall, TurnStatus};
use troupe_protocol::error::{Code, Problem};

use super::{ConversationState, RunningCall};
use crate::state::FORBIDDEN;
use troupe_tools::builtin::general::is_wait;

/// Equal calls in a row: with equal results, the next is refused; if none was made, the model has to answer.
const REPEATS_MAX: usize = 3;

/// Checks the calls of the running turn against its limits and its earlier calls.
#[derive(Clone, Copy)]
pub struct CallChecks<'a> {
    pub(crate) state: &'a ConversationState,
}

impl<'a> CallChecks<'a> {
    /// The calls of the running turn with their states. The turn may not have the last outcome yet; the state has it.
    fn calls(self) -> impl DoubleEndedIterator<Item = (&'a ToolCall, &'a RunningCall)> {
        let running = self.state.turns.back().zip(self.state.running.as_ref());
        running
            .into_iter()
            .flat_map(|(turn, running)| turn.calls.iter().zip(&running.calls))
    }

    /// The calls that count for the limit. Scripts have a limit of their own.
    fn calls_counted(self) -> usize {
        let calls = self
            .state
            .running
            .iter()
            .flat_map(|running| &running.calls[running.calls_before..]);
        calls.filter(|call| !call.in_script).count()
    }

    /// Why a call is not made. `before` are the calls of the same reply that precede it.
    pub(super) fn refusal(
        self,
        call: &ProposedCall,
        approval: Approval,
        before: &[ProposedCall],
    ) -> Option<Problem> {
        let denied = Code::CallDenied.to_string();
        let is_denied = |made: &ToolCall| {
            made.problem
                .as_ref()
                .is_some_and(|problem| problem.code == denied)
        };
        if approval == Approval::Deny {
            Some(Problem::new(Code::CallForbidden, FORBIDDEN))
        } else if self
            .calls()
            .any(|(made, _)| is_same(made, call) && is_denied(made))
        {
            Some(Problem::new(Code::CallDenied, "the call was rejected before"))
        } else if call.in_script {
            None
        } else if self.calls_counted() + before.len() >= self.state.limits.calls_max {
            Some(Problem::new(Code::CallForbidden, self.calls_limit()))
        } else if self.goes_in_circles(call) && !before.iter().any(|call| is_wait(&call.server, &call.tool)) {
            let detail = format!(
                "the same call had the same result {REPEATS_MAX} times in a row. To wait for a change, call troupe__wait first"
            );
            Some(Problem::new(Code::CallForbidden, detail))
        } else {
            None
        }
    }

    fn goes_in_circles(self, call: &ProposedCall) -> bool {
        let in_a_row = self.calls().rev().take_while(|(made, _)| is_same(made, call));
        let made = in_a_row.filter(|(made, _)| made.started_at.is_some());
        let outcomes: Vec<_> = made.take(REPEATS_MAX).map(|(_, state)| &state.outcome).collect();
        outcomes.len() == REPEATS_MAX && outcomes.windows(2).all(|pair| pair[0] == pair[1])
    }

    /// Whether a call may repeat a change, and so needs an approval whatever the settings say. A model words a new answer
    /// differently, so after a replaced turn the tool alone decides.
    pub(super) fn may_repeat_change(self, call: &ProposedCall) -> bool {
        let before = self.state.turns.iter().rev().skip(1);
        let for_request =
            before.take_while(|turn| turn.is_replaced || turn.status == TurnStatus::ApprovalNeeded);
        let mut replaced = for_request
            .filter(|turn| turn.is_replaced)
            .flat_map(|turn| &turn.calls);
        let is_unsure = |state: &RunningCall| state.outcome.as_ref().is_some_and(|outcome| outcome.is_unsure);
        (call.may_change || call.needs_approval)
            && (replaced.any(|made| made.may_change && made.server == call.server && made.tool == call.tool)
                || self
                    .calls()
                    .any(|(made, state)| is_same(made, call) && is_unsure(state)))
    }

    /// Why the language model may call no further tool in this turn.
    pub fn limit_reached(self) -> Option<String> {
        let running = self.state.running.as_ref()?;
        let limits = &self.state.limits;
        if running.replies + 1 >= limits.replies_max {
            Some(format!(
                "the limit of {} replies per question is reached (conversation.replies_max)",
                limits.replies_max
            ))
        } else if running.tokens >= limits.tokens_max {
            Some(format!(
                "the limit of {} tokens per question is reached (conversation.tokens_max)",
                limits.tokens_max
            ))
        } else if self.calls_counted() >= limits.calls_max {
            Some(self.calls_limit())
        } else if self.insists() {
            Some(format!("the same call was refused {REPEATS_MAX} times"))
        } else {
            None
        }
    }

    fn calls_limit(self) -> String {
        format!(
            "the limit of {} calls per question is reached (conversation.calls_max)",
            self.state.limits.calls_max
        )
    }

    /// Whether the model requests a refused call again and again. Small models do.
    fn insists(self) -> bool {
        let direct = self.calls().rev().filter(|(_, state)| !state.in_script);
        let refused = direct
            .take(REPEATS_MAX)
            .filter(|(call, _)| call.started_at.is_none());
        let last: Vec<_> = refused
            .map(|(call, _)| (&call.server, &call.tool, &call.arguments))
            .collect();
        last.len() == REPEATS_MAX && last.windows(2).all(|pair| pair[0] == pair[1])
    }
}

fn is_same(made: &ToolCall, call: &ProposedCall) -> bool {
    (&made.server, &made.tool, &made.arguments) == (&call.server, &call.tool, &call.arguments)
}
