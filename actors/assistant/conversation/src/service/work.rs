//! The work of a turn that runs beside its actor: reading the screen and calling tools. The result comes back as a message.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use troupe_outbound::ResultUse;
use troupe_protocol::access::ToolAnnotations;
use troupe_protocol::conversation::ToolCall;
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::id::TurnId;

use super::actor::ConversationActor;
use super::call_work::{CallWork, ScriptSoFar};
use super::forms::form_asker;
use super::steps::StepLog;
use crate::ConversationMessage;
use crate::agent_loop::ResultId;
use crate::agent_loop::result_writer::ResultWriter;
use crate::state::ScreenRequest;
use troupe_runtime::result_memory::holding;
use troupe_runtime::{Context, Deadline};
use troupe_tool_calls::{CallExtras, long};
use troupe_tools::builtin::general::{WAIT_SECONDS_MAX, is_script, is_wait};

/// Longest wait for the content of the screen. Then the turn continues without it.
const CAPTURE_TIMEOUT: Duration = Duration::from_secs(10);

/// How the wait for a call begins.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum CallStart {
    Send,
    /// An earlier actor has begun this long call.
    Rejoin,
}

pub(crate) fn look(log: &mut StepLog, screen_request: ScreenRequest, ctx: &Context<ConversationActor>) {
    let Some(current) = log.current.as_mut() else {
        return;
    };
    let turn_id = current.turn_id;
    let principal = current.principal.clone();
    let screen_reader = Arc::clone(&log.shared.services.screen_reader);
    let deadline = current.deadline.earlier(Deadline::within(CAPTURE_TIMEOUT));
    // The look passes no gate, so a restricted key needs the right to the tool that does the same.
    let access = log.shared.approval_within(&current.scope).access;
    let reads = ToolAnnotations::of_hints([Some(true), None, None, None]);
    let may_look = !principal.is_restricted
        || access.shows_tool(&principal, troupe_tools::SERVER_NAME, "look_at_screen", reads);
    let work = async move {
        let seen = if may_look {
            screen_reader
                .look(&principal, screen_request.want, screen_request.age_max, deadline)
                .await
        } else {
            Err(Problem::new(
                Code::AccessDenied,
                "the API key may not call `look_at_screen`",
            ))
        };
        let seen = Box::new(seen.map(Box::new));
        ConversationMessage::Seen { turn_id, seen }
    };
    current
        .work
        .push(ctx.spawn_to_self("look at the screen", guarded(turn_id, work)));
}

pub(crate) fn call(log: &mut StepLog, number: u32, start: CallStart, ctx: &Context<ConversationActor>) {
    let call = log
        .state
        .last_turn()
        .and_then(|turn| turn.calls.get(number as usize));
    let script = call.filter(|call| is_script(&call.server, &call.tool));
    let mut script = script.map(|_| script_so_far(log, number));
    let forms = form_asker(log, number, ctx);
    let Some(current) = log.current.as_mut() else {
        return;
    };
    let Some(call) = call.cloned() else {
        return;
    };
    if let Some(script) = &mut script
        && let Some((waiting_number, waiting)) = current.waiting_script.take()
        && waiting_number == number
    {
        script.waiting = Some(waiting);
    }
    if !wait_of(&call).is_zero() {
        current.extend(wait_of(&call), ctx);
    }
    let turn_id = current.turn_id;
    let mailbox = ctx.mailbox().clone();
    let report = move |progress| {
        let message = ConversationMessage::CallProgressed {
            turn_id,
            number,
            progress,
        };
        // A full mailbox misses no more than a number on the screen.
        let _ = mailbox.tell(message);
    };
    let id = ResultId {
        turn: turn_id,
        call: number,
    };
    let result_writer = ResultWriter {
        contents: log.shared.trees.contents.clone(),
        conversation: log.id,
        id,
        kept_bytes: Arc::clone(&current.kept_bytes),
    };
    let result_use = if call.script.is_some() {
        ResultUse::Script
    } else {
        ResultUse::Reading
    };
    let work = CallWork {
        shared: Arc::clone(&log.shared),
        conversation: log.id,
        id,
        call,
        start,
        scope: current.scope.clone(),
        principal: current.principal.clone(),
        received: log.shared.received(log.id, log.state.turns()),
        deadline: current.deadline,
        extras: CallExtras {
            report: Some(Arc::new(report)),
            result_use,
            forms,
            long_call: log.state.last_turn().and_then(|turn| long::id_of(turn, number)),
            ..CallExtras::default()
        },
    };
    let work = guarded(turn_id, holding(Box::pin(work.run(script, result_writer))));
    current.work.push(ctx.spawn_to_self("call tool", work));
}

fn script_so_far(log: &StepLog, number: u32) -> ScriptSoFar {
    let calls = log.state.last_turn().into_iter().flat_map(|turn| &turn.calls);
    let made = (0..).zip(calls).filter(|(_, call)| call.script == Some(number));
    let standing = log.state.turns().filter(|turn| !turn.is_replaced);
    ScriptSoFar {
        made: made.map(|(number, call)| (number, call.clone())).collect(),
        turns: standing.map(|turn| turn.id).collect(),
        step: log.state.steps_written(),
        waiting: None,
        is_resumed: log.current.as_ref().is_some_and(|current| current.is_resumed),
    }
}

/// How long a call only waits.
pub(crate) fn wait_of(call: &ToolCall) -> Duration {
    let seconds = if is_wait(&call.server, &call.tool) {
        call.arguments["seconds"].as_u64()
    } else {
        None
    };
    Duration::from_secs(seconds.unwrap_or(0).min(WAIT_SECONDS_MAX))
}

/// Reports a panic in the work of a turn, which would otherwise wait for its end.
pub(crate) async fn guarded(
    turn_id: TurnId,
    work: impl Future<Output = ConversationMessage>,
) -> ConversationMessage {
    match AssertUnwindSafe(work).catch_unwind().await {
        Ok(message) => message,
        Err(_) => ConversationMessage::WorkPanicked { turn_id },
    }
}
