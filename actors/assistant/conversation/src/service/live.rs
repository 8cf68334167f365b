//! The actors of the conversations that this node has: started when a request needs one, and stopped when idle.

use std::sync::Arc;
use std::time::Duration;

use crate::eviction::AwakeActors;
use troupe_protocol::conversation::ConversationEvent;
use troupe_protocol::error::Code;
use troupe_protocol::id::ConversationId;
use troupe_runtime::fair_share::BudgetHolder;
use troupe_runtime::{
    AskError, ChildSpec, Deadline, Mailbox, Message, Reply, RestartPolicy, SendError, StartChildError,
};
use troupe_store::replicated::nudge;

use super::actor::ConversationActor;
use super::handle::{ANSWER_TIMEOUT, ConversationsHandle};
use crate::error::ConversationError;
use crate::eviction::{ActorActivity, AwakeActor, RequestInFlight, idle_time};
use crate::messages::ConversationMessage;
use crate::service::reconciler::ReconcilerMessage;
use crate::storage::record::ConversationKind;

/// Messages that wait for one conversation.
pub(crate) const MAILBOX_MESSAGES_MAX: u32 = 64;
/// How often idle actors are looked for.
const IDLE_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Starts, asks and stops the actors on this node.
#[derive(Clone, Copy)]
pub struct LocalActors<'a> {
    pub(crate) conversations: &'a ConversationsHandle,
}

impl LocalActors<'_> {
    /// The conversations of this node with an unfinished turn. Idle actors do not count, because they make room. Reads the disk.
    pub fn active_count(self) -> usize {
        let unfinished = self.conversations.shared.trees.unfinished().unwrap_or_default();
        unfinished
            .iter()
            .filter(|(id, _)| self.conversations.dispatcher().is_here(*id))
            .count()
    }

    /// Wakes the reconciler when conversations have changed, until it ends.
    pub(crate) async fn nudge_reconciler(self) {
        let feed = self.conversations.shared.trees.follow();
        nudge(feed, self.conversations.shared.reconciler.clone(), || {
            ReconcilerMessage::RecordsChanged
        })
        .await;
    }

    /// Conversations may have come to this node: those that were interrupted go on here.
    pub(crate) fn take_over(self) {
        // A refused message becomes a dead letter; the next request to a conversation resumes it, too.
        let _ = self
            .conversations
            .shared
            .reconciler
            .tell(ReconcilerMessage::TakeOver);
    }

    /// Starts the actors of this node's interrupted conversations, which then continue by themselves.
    pub(crate) async fn resume_unfinished(self) -> Result<(), ConversationError> {
        for (id, _) in self.conversations.shared.trees.unfinished()? {
            if !self.conversations.dispatcher().is_here(id) {
                continue;
            }
            if self.conversations.shared.record(id).is_some() {
                self.actor(id, StartReason::Resume).await?;
            } else if !self.conversations.shared.trees.has(id)? {
                self.conversations.shared.trees.end(id).await?;
            }
        }
        self.repair_summaries().await
    }

    /// Starts the actors of conversations that are listed without turns but have some: each corrects its summary. Release 0.1
    /// left such records behind when it was killed between its two writes.
    async fn repair_summaries(self) -> Result<(), ConversationError> {
        for id in self.conversations.shared.trees.index.without_turns()? {
            if self.conversations.dispatcher().is_here(id) && self.conversations.shared.trees.has_steps(id)? {
                self.actor(id, StartReason::Resume).await?;
            }
        }
        Ok(())
    }

    /// Stops idle actors, as long as the reconciler lives.
    pub(crate) async fn stop_idle_actors(self) {
        loop {
            tokio::time::sleep(IDLE_POLL_INTERVAL).await;
            let mut awake = self.conversations.shared.awake.lock().await;
            for actor in awake.take_idle(tokio::time::Instant::now()) {
                put_to_sleep(&actor);
            }
            self.conversations.shared.count_awake(&awake);
            // Under the lock: an actor that is starting holds its channel already.
            self.conversations.shared.drop_unused_channels(&awake);
        }
    }

    /// Removes a conversation that this node has.
    pub(crate) async fn remove_here(self, id: ConversationId) -> Result<(), ConversationError> {
        let actor = self.conversations.shared.take_awake(id).await;
        if let Some(actor) = actor {
            self.conversations
                .shared
                .supervisor
                .stop_child(actor.mailbox.path(), Deadline::within(ANSWER_TIMEOUT))
                .await?;
        }
        let unfinished = self.conversations.shared.unfinished_state(id);
        self.conversations.shared.trees.remove(id).await?;
        if let Some(state) = unfinished {
            self.conversations.shared.cancel_long_calls(&state);
        }
        if let Some(channel) = self.conversations.shared.channels.lock().remove(&id) {
            // Sending fails without watchers, which is no error.
            let _ = channel.send(Arc::new(ConversationEvent::Deleted));
        }
        if let Some(files) = &self.conversations.shared.services.files {
            files.release(id).await;
        }
        Ok(())
    }

    pub(crate) async fn ask_actor<T: Send>(
        self,
        id: ConversationId,
        question: impl FnOnce(Reply<T>) -> ConversationMessage,
    ) -> Result<T, ConversationError> {
        let deadline = Deadline::within(ANSWER_TIMEOUT);
        let (reply, answer) = Reply::channel();
        let (mailbox, _in_flight) = self.actor(id, StartReason::Request).await?;
        let message = question(reply);
        let name = Message::name(&message);
        let actor = mailbox.path().clone();
        mailbox.tell(message).map_err(|error| match error {
            SendError::Overloaded { actor, messages_max } => AskError::Overloaded { actor, messages_max },
            SendError::Stopped { actor } => AskError::Stopped { actor },
        })?;
        match tokio::time::timeout_at(deadline.instant(), answer).await {
            Ok(Ok(answer)) => Ok(answer),
            Ok(Err(_)) => Err(AskError::NoReply { actor, message: name }.into()),
            Err(_) => Err(AskError::DeadlineExceeded { actor, message: name }.into()),
        }
    }

    /// Starts an actor, after stopping a former one that was idle and is about to end.
    async fn start(self, spec: ChildSpec) -> Result<(), ConversationError> {
        let supervisor = &self.conversations.shared.supervisor;
        let deadline = Deadline::within(ANSWER_TIMEOUT);
        let path = match supervisor.start_child(spec.clone(), deadline).await {
            Err(StartChildError::AlreadyRunning(path)) => path,
            started => return Ok(started?),
        };
        supervisor.stop_child(&path, deadline).await?;
        Ok(supervisor.start_child(spec, deadline).await?)
    }

    /// The conversation's mailbox; its actor is started if need be, and does not stop before the second value is dropped.
    async fn actor(
        self,
        id: ConversationId,
        need: StartReason,
    ) -> Result<(Mailbox<ConversationMessage>, RequestInFlight), ConversationError> {
        let mut awake = self.conversations.shared.awake.lock().await;
        // Checked under the lock, under which conversations are removed that move to another node.
        if !self.conversations.dispatcher().is_here(id) {
            let detail = format!("conversation {id} runs on another node or is moving to this node; retry");
            return Err(ConversationError::Elsewhere {
                code: Code::PlacedElsewhere,
                detail,
            });
        }
        let active_max = self.conversations.shared.services.settings.active_max;
        // Interrupted turns continue in any case, since they were accepted before.
        let admit = |awake: &AwakeActors, owner| {
            let is_admitted = need == StartReason::Resume || awake.admits_work(owner, active_max);
            is_admitted.then_some(()).ok_or(ConversationError::TooManyAtWork)
        };
        if let Some(actor) = awake.get(id) {
            if actor.activity.is_idle() {
                admit(&awake, actor.owner)?;
            }
            return Ok((actor.mailbox.clone(), actor.activity.request()));
        }
        let record = self.conversations.shared.record(id);
        let owner = BudgetHolder::named(record.as_ref().map(|record| &record.owner));
        admit(&awake, owner)?;
        if awake.len() >= active_max
            && let Some(actor) = awake.take_longest_idle()
        {
            put_to_sleep(&actor);
        }
        let kind = record.map_or(ConversationKind::Saved, |record| record.kind());
        let activity = ActorActivity::new(idle_time(kind), tokio::time::Instant::now());
        let in_flight = activity.request();
        let path = self.conversations.shared.supervisor.path().child(id);
        let mailbox = Mailbox::new(&self.conversations.shared.system, path, MAILBOX_MESSAGES_MAX);
        let of_actor = (Arc::clone(&self.conversations.shared), Arc::clone(&activity));
        let spec = ChildSpec::actor(mailbox.clone(), move || {
            let (shared, activity) = of_actor.clone();
            ConversationActor::new(id, shared, activity)
        })
        .restart(RestartPolicy::Transient);
        self.start(spec).await?;
        let started = AwakeActor {
            mailbox: mailbox.clone(),
            activity,
            owner,
        };
        awake.insert(id, started);
        self.conversations.shared.count_awake(&awake);
        Ok((mailbox, in_flight))
    }
}

/// Why an actor is started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum StartReason {
    /// A request waits for its answer.
    Request,
    /// An interrupted turn continues.
    Resume,
}

/// Stops an idle actor that no request can reach. Its mailbox has room; if it has ended already, the message becomes a dead letter.
fn put_to_sleep(actor: &AwakeActor) {
    let _ = actor.mailbox.tell(ConversationMessage::Sleep);
}
