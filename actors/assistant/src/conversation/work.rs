//! The work of a turn that runs beside its actor: routing, filling arguments, calling tools. The result comes
//! back as a message.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::FutureExt;
use troupe_protocol::access::Principal;
use troupe_protocol::conversation::Turn;
use troupe_protocol::id::TurnId;

use super::actor::{ConversationActor, CurrentTurn};
use super::ahead::CallAhead;
use super::approval::ApprovalPolicy;
use super::attached::{self, Attached};
use super::caller::ToolCaller;
use super::counted_once::CountedOnce;
use super::offer::Submission;
use super::parts::Surroundings;
use super::shared::ConversationContext;
use super::state::{Effect, FillTask, Glance, Routed};
use super::thinking_work::Keeping;
use super::topics::{self, Shown, overwriting};
use super::{ConversationMessage, ConversationsHandle, fill, understanding};
use crate::router::RouterHandle;
use crate::router::planner::{Arguments, PlanContext};
use crate::router::tool_effect::may_change_something;
use troupe_runtime::{Context, Deadline};

/// Longest wait for the content of the screen. Then the turn continues without it.
const LOOK_WITHIN: Duration = Duration::from_secs(10);
/// How long choosing and filling a tool may take.
const ROUTE_WITHIN: Duration = Duration::from_secs(30);
/// How long a resumed question waits for the servers to be found again before it is routed.
const INDEX_WITHIN: Duration = Duration::from_secs(10);

/// The tools of a turn, as the person may use them.
pub(super) struct Workplace {
    pub router: RouterHandle,
    pub caller: Arc<dyn ToolCaller>,
    pub policy: ApprovalPolicy,
    pub principal: Principal,
}

impl Workplace {
    /// Ready once the servers and the person's accounts at them are known.
    pub fn of(shared: &ConversationContext, current: &CurrentTurn) -> impl Future<Output = Self> + use<> {
        let (router, caller) = shared.within(&current.scope);
        let policy = shared.approval_within(&current.scope);
        let (principal, is_resumed) = (current.principal.clone(), current.is_resumed);
        async move {
            if is_resumed {
                wait_for_servers(&router).await;
            }
            let router = router.with_accounts_of(&principal).await;
            Self {
                router,
                caller,
                policy,
                principal,
            }
        }
    }

    pub fn around<'a>(&'a self, context: &'a PlanContext, deadline: Deadline) -> Surroundings<'a> {
        Surroundings {
            router: &self.router,
            policy: &self.policy,
            principal: &self.principal,
            context,
            deadline,
        }
    }
}

impl ConversationActor {
    pub(super) fn look(&mut self, glance: Glance, ctx: &Context<Self>) {
        let Some(current) = self.current.as_mut() else {
            return;
        };
        let (turn_id, principal) = (current.turn_id, current.principal.clone());
        let eyes = Arc::clone(&self.shared.services.eyes);
        let deadline = current.deadline.earlier(Deadline::within(LOOK_WITHIN));
        let work = async move {
            let seen = eyes.look(&principal, glance.want, glance.age_max, deadline).await;
            let seen = Box::new(seen.map(Box::new));
            ConversationMessage::Seen { turn_id, seen }
        };
        current
            .work
            .push(ctx.spawn_to_self("look at the screen", guarded(turn_id, work)));
    }

    pub(super) fn route(&mut self, question: String, mut context: PlanContext, ctx: &Context<Self>) {
        let Some(current) = self.current.as_mut() else {
            return;
        };
        context.earlier.extend(topics::named_directory(&question));
        let (turn_id, place) = (current.turn_id, Workplace::of(&self.shared, current));
        let documents = self.shared.services.documents.clone();
        let reranker = self.shared.services.reranker.clone();
        let deadline = current.deadline.earlier(Deadline::within(ROUTE_WITHIN));
        let attached = Attached::of(self.state.turns());
        let shown = Shown {
            corrected: self.state.corrected_question(),
            ..Shown::of(self.state.earlier_turns())
        };
        let made_ahead = Arc::clone(&current.made_ahead);
        let work = async move {
            let place = place.await;
            let (around, caller) = (
                place.around(&context, deadline),
                CountedOnce::new(Arc::clone(&place.caller)),
            );
            let (routed, made) = understanding::routed(
                &question, &around, &attached, &documents, &caller, &reranker, &shown,
            )
            .await;
            *made_ahead.lock() = made;
            let routed = overwriting::checked(routed, &question, &around, &caller).await;
            let routed = Some(Box::new(routed));
            ConversationMessage::Routed { turn_id, routed }
        };
        current
            .work
            .push(ctx.spawn_to_self("route", guarded(turn_id, work)));
    }

    /// What is written down of the calls that have read what an answer says.
    pub(super) fn read_ahead(&self, routed: &Routed) -> Vec<Effect> {
        let made = self.current.as_ref().map(|current| current.made_ahead.lock());
        let calls = made.iter().flat_map(|made| made.iter());
        let calls = calls.filter_map(CallAhead::behind_answer);
        match routed {
            Routed::Said(_) | Routed::Explained { route: None, .. } => self.state.found(calls.collect()),
            Routed::Calls(_) => self.state.read(calls),
            _ => Vec::new(),
        }
    }

    pub(super) fn fill(&mut self, task: Box<FillTask>, ctx: &Context<Self>) {
        let Some(current) = self.current.as_mut() else {
            return;
        };
        let (turn_id, place) = (current.turn_id, Workplace::of(&self.shared, current));
        let reranker = self.shared.services.reranker.clone();
        let shown = Shown::of(self.state.earlier_turns());
        let made_ahead = Arc::clone(&current.made_ahead);
        let deadline = current.deadline.earlier(Deadline::within(ROUTE_WITHIN));
        let work = async move {
            let (place, context) = (place.await, PlanContext::default());
            let Workplace {
                router,
                caller,
                policy,
                principal,
            } = &place;
            let mut task = task;
            task.question = router.corrected(&task.question);
            let around = place.around(&context, deadline);
            let mut tool = router.tool(&task.server, &task.tool, principal);
            if let Some(known) = &tool
                && understanding::is_new_question(&task, known, &around).await
            {
                tool = None;
            }
            // "And when does he leave?" is completed before it is searched for.
            let document = shown.document.as_ref();
            let follows_document = document.is_some_and(|found| found.followed_by(&task.question).is_some());
            // So is "and Hamburg?": a search of documents takes whole questions.
            let is_for_documents = follows_document || attached::is_search(&task.server, &task.tool);
            let is_for_topics = tool.as_deref().is_some_and(topics::is_for_topics);
            if task.context.follows_up && (is_for_documents || is_for_topics) {
                tool = None;
            }
            let routed = match tool {
                Some(tool) => {
                    let now = jiff::Zoned::now();
                    fill::go_on(&task, &tool, &**router.planner(), policy, &now, ROUTE_WITHIN).await
                }
                None => None, // it is gone meanwhile, or not meant
            };
            let routed = match routed {
                Some(routed) => {
                    let supplied =
                        understanding::supplied(&task, routed, &around, &**caller, &reranker, &shown).await;
                    *made_ahead.lock() = supplied.1;
                    let routed = overwriting::checked(supplied.0, &task.question, &around, &**caller).await;
                    Some(Box::new(routed))
                }
                None => None,
            };
            ConversationMessage::Routed { turn_id, routed }
        };
        current
            .work
            .push(ctx.spawn_to_self("fill arguments", guarded(turn_id, work)));
    }

    pub(super) fn run(&mut self, submission: Box<Submission>, ctx: &Context<Self>) {
        let Some(current) = self.current.as_mut() else {
            return;
        };
        let (turn_id, place) = (current.turn_id, Workplace::of(&self.shared, current));
        let deadline = current.deadline;
        let request = self.state.request_behind(&submission).to_owned();
        let work = async move {
            let (place, context) = (place.await, PlanContext::default());
            let Workplace {
                router,
                caller,
                policy,
                principal,
            } = &place;
            let Some(tool) = router.tool(&submission.server, &submission.tool, principal) else {
                return ConversationMessage::Routed {
                    turn_id,
                    routed: None,
                };
            };
            let around = place.around(&context, deadline);
            let routed = fill::submitted(&submission, &tool, policy);
            let routed = Some(Box::new(
                overwriting::checked(routed, &request, &around, &**caller).await,
            ));
            ConversationMessage::Routed { turn_id, routed }
        };
        current
            .work
            .push(ctx.spawn_to_self("run a form", guarded(turn_id, work)));
    }

    pub(super) fn call(
        &mut self,
        number: u32,
        (server, tool): (String, String),
        arguments: Arguments,
        ctx: &Context<Self>,
    ) {
        let Some(current) = self.current.as_mut() else {
            return;
        };
        let CurrentTurn {
            turn_id, deadline, ..
        } = *current;
        let principal: Principal = current.principal.clone();
        let (router, caller) = self.shared.within(&current.scope);
        let services = &self.shared.services;
        // Settings and access rules may have changed since the call was planned.
        let turn = self.state.last_turn();
        let planned = turn.and_then(|turn| turn.calls.get(number as usize));
        let planned_at = planned.and_then(|call| call.started_at);
        let approval = self.shared.approval_within(&current.scope);
        let made = {
            let mut made = current.made_ahead.lock();
            let place = made
                .iter()
                .position(|call| call.answers(&server, &tool, &arguments));
            place.map(|place| made.swap_remove(place))
        };
        // A language model reads results itself.
        let is_picked = services.router.planner().chat().is_none();
        let asked = turn
            .and_then(|turn| asked_last(turn, number))
            .filter(|_| is_picked);
        let keeping = (!is_picked).then(|| Keeping::of(&self.shared, self.id, current, number));
        let reranker = services.reranker.clone();
        let (cluster, id) = (services.cluster.clone(), self.id);
        let mailbox = ctx.mailbox().clone();
        let report = Arc::new(move |progress| {
            let message = ConversationMessage::CallProgressed {
                turn_id,
                number,
                progress,
            };
            // A full mailbox misses no more than a number on the screen.
            let _ = mailbox.tell(message);
        });
        let work = async move {
            let router = router.with_accounts_of(&principal).await;
            let known = router.tool(&server, &tool, &principal);
            let asked = asked.filter(|_| known.as_deref().is_some_and(|tool| !may_change_something(tool)));
            let forbidden =
                known.and_then(|tool| approval.refuses_start(&tool, &arguments, &principal, planned_at));
            ConversationsHandle::until_here(&cluster, id).await;
            let began = Instant::now();
            let (outcome, duration) = match (forbidden, made) {
                (Some(failure), _) => (Err(failure), began.elapsed()),
                (None, Some(made)) => (made.outcome, made.duration),
                (None, None) => {
                    let call = caller.call_reporting(&server, &tool, arguments, &principal, deadline, report);
                    (call.await, began.elapsed())
                }
            };
            let outcome = match (outcome, asked) {
                (Ok(result), Some(asked)) => Ok(topics::with_picked(result, &asked, &reranker).await),
                (outcome, _) => outcome,
            };
            let kept = match (&outcome, keeping) {
                (Ok(result), Some(keeping)) => keeping.keep(result).await,
                _ => None,
            };
            ConversationMessage::CallEnded {
                turn_id,
                number,
                outcome,
                kept,
                duration_ms: duration.as_millis() as u64,
            }
        };
        current
            .work
            .push(ctx.spawn_to_self("call tool", guarded(turn_id, work)));
    }
}

/// The question that a call answers. Of calls that lead to each other, only the last one answers.
fn asked_last(turn: &Turn, number: u32) -> Option<String> {
    let call = turn.calls.get(number as usize)?;
    let is_last = turn.calls.len() == number as usize + 1;
    let whole = is_last.then(|| turn.question.clone());
    call.question.clone().or(whole)
}

/// After a restart the servers come back one by one; a question that is routed at once would find none.
async fn wait_for_servers(router: &RouterHandle) {
    let until = tokio::time::Instant::now() + INDEX_WITHIN;
    while router.status().progress.servers <= 1 && tokio::time::Instant::now() < until {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// Reports a panic in the work of a turn, which would otherwise wait for its end.
pub(super) async fn guarded(
    turn_id: TurnId,
    work: impl Future<Output = ConversationMessage>,
) -> ConversationMessage {
    match AssertUnwindSafe(work).catch_unwind().await {
        Ok(message) => message,
        Err(_) => ConversationMessage::WorkPanicked { turn_id },
    }
}
