//! The messages of the membership's actor, and its handle.

use troupe_protocol::cluster::MemberState;
use troupe_protocol::id::{ActorPath, NodeId};

use crate::log::Term;
use troupe_runtime::{Mailbox, System};

/// Messages to the membership's actor.
#[derive(Debug, strum::IntoStaticStr)]
pub(crate) enum MembershipMessage {
    Tick,
    /// The leader has changed, or is unknown.
    LeaderChanged(Option<(NodeId, Term)>),
    /// A member asked for its lease.
    Heard {
        node: NodeId,
        has_lease: bool,
    },
    /// The link to a member has ended.
    LinkEnded(NodeId),
    /// A member has announced that it stops.
    Left(NodeId),
    /// A member's new state was written to the log, or the write failed.
    Judged {
        node: NodeId,
        state: MemberState,
        is_written: bool,
    },
}

const MAILBOX_MESSAGES_MAX: u32 = 4_096;

/// The handle of the membership's actor.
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

    /// Records a heartbeat: a member has sent a lease renewal, which says whether it holds a lease.
    pub fn heard(&self, node: NodeId, has_lease: bool) {
        self.tell(MembershipMessage::Heard { node, has_lease });
    }

    /// A member has announced that it stops.
    pub fn left(&self, node: NodeId) {
        self.tell(MembershipMessage::Left(node));
    }

    /// A rejected message becomes a dead letter; the next heartbeat makes up for it.
    pub(super) fn tell(&self, message: MembershipMessage) {
        let _ = self.mailbox.tell(message);
    }
}
