//! Messages to the actor of limits, and the handle that reads and applies limits.

use std::fmt;
use std::sync::Arc;

use troupe_protocol::limits::Limit;
use troupe_runtime::Tick;
use troupe_runtime::{Mailbox, Reply};
use troupe_store::ReplicatedTree;
use troupe_store::TreeFeed;
use troupe_store::apply_changes::apply_here;

use crate::account::LimitAccount;
use crate::context::LimitsContext;

/// Messages to the actor.
#[derive(strum::IntoStaticStr)]
pub enum LimitsMessage {
    /// Apply the changes in the store.
    CatchUp,
    /// As `CatchUp`, with a reply when that is done.
    Refresh { reply: Reply<()> },
    /// A quota lease of this node is nearly used up.
    Refill(BorrowedCount),
    /// Report the number of running calls to the owners, and remove unused counts.
    Tick(Tick),
}

/// A count that needs another quota lease.
pub struct BorrowedCount(pub(super) Arc<LimitAccount>);

/// Reads and applies limits. Cheap to clone.
#[derive(Clone)]
pub struct LimitsHandle {
    pub(super) mailbox: Mailbox<LimitsMessage>,
    pub(super) context: Arc<LimitsContext>,
}

impl fmt::Debug for LimitsHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LimitsHandle").finish_non_exhaustive()
    }
}

impl LimitsHandle {
    /// All limits, by name.
    pub fn list(&self) -> Vec<Limit> {
        let rules = self.context.rules.load();
        rules.all().map(|rule| rule.limit.clone()).collect()
    }

    /// The stored records, which `troupe_setup` writes.
    pub fn tree(&self) -> ReplicatedTree<Limit> {
        self.context.trees.limits.clone()
    }

    /// Applies all limits that this node has received. Returns whether the actor answered.
    pub async fn refresh(&self) -> bool {
        apply_here(&self.mailbox, |reply| LimitsMessage::Refresh { reply })
            .await
            .is_ok()
    }

    /// The changes of the records that [`refresh`](Self::refresh) applies.
    pub fn follow_records(&self) -> TreeFeed {
        self.context.trees.follow()
    }

    /// Requests another quota lease, without delaying calls.
    pub(super) fn refill(&self, account: &Arc<LimitAccount>) {
        // If the actor has no time, the next call that needs more asks by itself.
        let _ = self
            .mailbox
            .tell(LimitsMessage::Refill(BorrowedCount(Arc::clone(account))));
    }
}
