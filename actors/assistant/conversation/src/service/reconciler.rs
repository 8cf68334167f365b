//! Starts the conversations that were interrupted when their node stopped, and has the events of conversations brought
//! here that other nodes have.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use troupe_protocol::id::ConversationId;
use troupe_protocol::long_call::LongCallId;
use troupe_runtime::Ticker;
use troupe_runtime::clock;

use super::watch;
use crate::ConversationsHandle;
use crate::storage::record::ConversationKind;
use troupe_runtime::{Actor, ActorError, Context};
use troupe_tool_calls::long;

/// How often expired conversations are deleted.
const SWEEP_INTERVAL: Duration = Duration::from_secs(60);
/// After how many of these sweeps the saved conversations are looked at again, which are far more.
const SAVED_SWEEP_AFTER: u32 = 60;

/// Starts the conversations that were interrupted.
pub(crate) struct ConversationReconciler {
    conversations: ConversationsHandle,
}

impl ConversationReconciler {
    pub fn new(conversations: ConversationsHandle) -> Self {
        Self { conversations }
    }
}

/// Messages of the reconciler.
#[derive(strum::IntoStaticStr)]
pub(crate) enum ReconcilerMessage {
    /// Conversations may have come to this node.
    TakeOver,
    /// Conversations were opened, changed or deleted, perhaps on other nodes.
    RecordsChanged,
    /// The client no longer waits for an answer of this conversation.
    Abandon(ConversationId),
    /// The turn of this call was stopped or deleted.
    CancelLongCall(LongCallId),
    /// A conversation that may be on another node has a watcher on this one.
    Follow(ConversationId),
}

impl Actor for ConversationReconciler {
    type Message = ReconcilerMessage;
    const KIND: &'static str = "conversations";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        self.resume(ctx);
        ctx.spawn_untraced("delete expired conversations", sweep(self.conversations.clone()));
        let conversations = self.conversations.clone();
        ctx.spawn("follow the replicated conversations", async move {
            conversations.local_actors().nudge_reconciler().await
        });
        let conversations = self.conversations.clone();
        ctx.spawn("stop idle conversations", async move {
            conversations.local_actors().stop_idle_actors().await;
        });
        self.conversations.shared.catch_up()?;
        let shared = Arc::clone(&self.conversations.shared);
        let mut epochs = shared.services.cluster.epochs();
        ctx.spawn("follow the cluster", async move {
            while epochs.changed().await.is_ok() {
                shared.follow_all();
            }
        });
        Ok(())
    }

    async fn handle(&mut self, message: ReconcilerMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            ReconcilerMessage::TakeOver => self.resume(ctx),
            ReconcilerMessage::RecordsChanged => self.conversations.shared.catch_up()?,
            ReconcilerMessage::Abandon(id) => {
                let conversations = self.conversations.clone();
                ctx.spawn("cancel abandoned work", async move {
                    conversations.ephemeral().cancel_abandoned(id).await;
                });
            }
            ReconcilerMessage::CancelLongCall(id) => {
                if let Some(upstreams) = self.conversations.shared.services.caller.upstreams().cloned() {
                    ctx.spawn(
                        "cancel a long call",
                        async move { long::cancel(&upstreams, id).await },
                    );
                }
            }
            ReconcilerMessage::Follow(id) => {
                // Goes on until the last watcher leaves: as a step of the question, it would end as cancelled.
                ctx.spawn_untraced("bring events here", watch::follow(self.conversations.clone(), id));
            }
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        let shared = &self.conversations.shared;
        json!({ "awake": shared.awake_count(), "watchers_of_flow": shared.flow.receiver_count() })
    }
}

impl ConversationReconciler {
    fn resume(&self, ctx: &Context<Self>) {
        let conversations = self.conversations.clone();
        // In the background: the supervisor, which starts the other actors, waits until this one has started.
        ctx.spawn("resume", async move {
            if let Err(error) = conversations.local_actors().resume_unfinished().await {
                tracing::error!(%error, "cannot resume interrupted conversations");
            }
        });
    }
}

async fn sweep(conversations: ConversationsHandle) {
    let mut until_saved = 0;
    let mut missing = HashSet::new();
    let mut ticker = Ticker::new(SWEEP_INTERVAL);
    loop {
        ticker.tick().await;
        missing = sweep_files(&conversations, &missing).await;
        for kind in [ConversationKind::ByThread, ConversationKind::SingleQuestion] {
            conversations.ephemeral().sweep(kind, clock::now()).await;
        }
        if until_saved > 0 {
            until_saved -= 1;
        } else if !conversations
            .ephemeral()
            .sweep(ConversationKind::Saved, clock::now())
            .await
        {
            until_saved = SAVED_SWEEP_AFTER;
        }
    }
}

/// Deletes files that have outlived their conversation, as when a node stopped while deleting it. Returns the conversations that
/// are missing. One must be missing in two sweeps, because a restore may write its files first.
async fn sweep_files(
    conversations: &ConversationsHandle,
    missing_before: &HashSet<ConversationId>,
) -> HashSet<ConversationId> {
    let shared = &conversations.shared;
    let Some(files) = &shared.services.files else {
        return HashSet::new();
    };
    let mut missing = files.conversations();
    missing
        .retain(|id| conversations.dispatcher().is_here(*id) && matches!(shared.trees.has(*id), Ok(false)));
    for id in missing.intersection(missing_before) {
        files.release(*id).await;
    }
    missing
}
