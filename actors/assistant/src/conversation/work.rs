//! The work of a turn that runs beside its actor: reading the screen and calling tools. The result comes back as a message.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use futures::FutureExt;
use serde_json::Value;
use troupe_protocol::access::Principal;
use troupe_protocol::id::{ConversationId, TurnId};

use super::actor::{ConversationActor, CurrentTurn};
use super::shared::ConversationContext;
use super::state::{Glance, RESULT_BYTES_MAX};
use super::storage::contents::{ContentName, Contents, PreparedContent};
use super::thinking::Reading;
use super::{ConversationMessage, ConversationsHandle};
use crate::tools::Arguments;
use troupe_runtime::{Context, Deadline};

/// Longest wait for the content of the screen. Then the turn continues without it.
const LOOK_WITHIN: Duration = Duration::from_secs(10);
/// Large results and pictures that one turn keeps, on every node.
const KEPT_BYTES_MAX: usize = 32 * 1024 * 1024;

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
        let has_model = services.router.language_models().is_any();
        let keeping = has_model.then(|| Keeping::of(&self.shared, self.id, current, number));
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
            let forbidden =
                known.and_then(|tool| approval.refuses_start(&tool, &arguments, &principal, planned_at));
            ConversationsHandle::until_here(&cluster, id).await;
            let began = Instant::now();
            let outcome = match forbidden {
                Some(failure) => Err(failure),
                None => {
                    caller
                        .call_reporting(&server, &tool, arguments, &principal, deadline, report)
                        .await
                }
            };
            let duration = began.elapsed();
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

/// Keeps a result for the model, if its step cannot hold it or if it has pictures.
struct Keeping {
    contents: Contents,
    key: String,
    kept_bytes: Arc<AtomicUsize>,
}

impl Keeping {
    pub fn of(shared: &ConversationContext, id: ConversationId, current: &CurrentTurn, call: u32) -> Self {
        Self {
            contents: shared.trees.contents.clone(),
            key: Contents::key(id, current.turn_id, ContentName::Result(call)),
            kept_bytes: Arc::clone(&current.kept_bytes),
        }
    }

    pub async fn keep(self, result: &Value) -> Option<PreparedContent> {
        if !Reading::has_pictures(result) && result.to_string().len() <= RESULT_BYTES_MAX {
            return None;
        }
        let reading = Reading::of(result).await;
        if self.kept_bytes.fetch_add(reading.bytes(), Ordering::Relaxed) > KEPT_BYTES_MAX {
            return None;
        }
        stored(&self.contents, self.key, &reading).await
    }
}

/// Without the value, a responder reads what the steps have.
pub(super) async fn stored(
    contents: &Contents,
    key: String,
    value: &(impl serde::Serialize + Sync),
) -> Option<PreparedContent> {
    let prepared = contents.prepare(key, value).await;
    prepared
        .inspect_err(|error| tracing::warn!(%error, "cannot store a content of a conversation"))
        .ok()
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
