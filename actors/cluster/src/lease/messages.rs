//! The messages of the lease's actor, and its handle.

use std::sync::Arc;

use tokio::time::Instant;
use troupe_protocol::cluster::{Epoch, Membership};
use troupe_protocol::id::{ActorPath, NodeId};

use super::wire::{RenewalRequest, RenewalResponse};
use crate::log::Term;
use troupe_runtime::{AskError, Deadline, Mailbox, Reply, System};

/// Messages to the lease's actor.
#[derive(Debug, strum::IntoStaticStr)]
pub(crate) enum LeaseMessage {
    Tick,
    /// This node has applied a new membership.
    Applied(Arc<Membership>),
    /// The leader has changed, or is unknown.
    LeaderChanged(Option<(NodeId, Term)>),
    /// This node leads and has applied everything that was committed before.
    CaughtUp {
        term: Term,
        elected_at: Instant,
    },
    /// The voters say that no leader before this term began a confirmed round after this time.
    Witnessed {
        term: Term,
        last_round_at: Instant,
    },
    /// A confirmation round has ended. `confirmed` is when its heartbeats were sent, if a majority
    /// acknowledged this node as the term's leader.
    RoundDone {
        term: Term,
        confirmed: Option<Instant>,
    },
    /// The hosts have settled for this epoch, after this number of lapses.
    Settled {
        epoch: Epoch,
        lapses: u64,
    },
    /// The leader's answer to the renewal sent at that time, if there was one.
    Answered {
        asked_at: Instant,
        verdict: Option<RenewalResponse>,
    },
    /// The leader says that an epoch is cleared.
    Cleared(Epoch),
    /// To the leader: a node asks for its lease.
    Asked {
        node: NodeId,
        renewal: RenewalRequest,
        reply: Reply<RenewalResponse>,
    },
    /// To the leader: a node has stopped all its placed actors and leaves.
    Left(NodeId),
}

const MAILBOX_MESSAGES_MAX: u32 = 1_024;

/// The handle of the lease's actor.
#[derive(Debug, Clone)]
pub(crate) struct LeaseHandle {
    pub(super) mailbox: Mailbox<LeaseMessage>,
}

impl LeaseHandle {
    pub fn new(system: &System, path: ActorPath) -> Self {
        Self {
            mailbox: Mailbox::new(system, path, MAILBOX_MESSAGES_MAX),
        }
    }

    /// The hosts have settled for this epoch, after this number of lapses.
    pub fn settled(&self, epoch: Epoch, lapses: u64) {
        self.tell(LeaseMessage::Settled { epoch, lapses });
    }

    /// A node asks for its lease.
    pub(super) async fn asked(
        &self,
        node: NodeId,
        renewal: RenewalRequest,
        deadline: Deadline,
    ) -> Result<RenewalResponse, AskError> {
        let question = |reply| LeaseMessage::Asked { node, renewal, reply };
        self.mailbox.ask(question, deadline).await
    }

    /// Sends a message that must not be lost; waits while the mailbox is full.
    pub(super) async fn tell_surely(&self, message: impl Fn() -> LeaseMessage) {
        self.mailbox.tell_surely(message).await;
    }

    /// A rejected message becomes a dead letter; the next renewal or tick makes up for it.
    pub(super) fn tell(&self, message: LeaseMessage) {
        let _ = self.mailbox.tell(message);
    }
}
