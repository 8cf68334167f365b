//! The messages of the membership's actor, and its handle.

use troupe_protocol::cluster::MemberState;
use troupe_protocol::id::{ActorPath, NodeId};

use crate::log::Term;
use troupe_runtime::{Mailbox, System};

/// Messages to the membership's actor.
#[derive(Debug, strum::IntoStaticStr)]
pub(crate) enum MembershipMessage {
    Tick,
    /// Another node leads, or none.
    LeaderChanged(Option<(NodeId, Term)>),
    /// A member asked for its lease.
    Heard {
        node: NodeId,
        has_lease: bool,
    },
    /// The link to a member has ended.
    LinkEnded(NodeId),
    /// A member said that it stops.
    Left(NodeId),
    /// A judgement was written to the log, or could not be.
    Judged {
        node: NodeId,
        state: MemberState,
        is_written: bool,
    },
}

const MAILBOX_MESSAGES_MAX: u32 = 4_096;

/// Reaches the membership's actor.
#[derive(Debug, Clone)]
pub(crate) struct MembershipHandle {
    pub(super) mailbox: Mailbox<MembershipMessage>,
}

impl MembershipHandle {
    pub fn new(system: &System, path: ActorPath) -> Self {
        Self {
            mailbox: Mailbox::new(system, path, MAILBOX_MESSAGES_MAX),
        }
    }

    /// A member asked for its lease, of which it has one or none.
    pub fn heard(&self, node: NodeId, has_lease: bool) {
        self.tell(MembershipMessage::Heard { node, has_lease });
    }

    /// A member said that it stops.
    pub fn left(&self, node: NodeId) {
        self.tell(MembershipMessage::Left(node));
    }

    /// A refusal is on record as a dead letter; the next sign of life makes up for it.
    pub(super) fn tell(&self, message: MembershipMessage) {
        let _ = self.mailbox.tell(message);
    }
}
