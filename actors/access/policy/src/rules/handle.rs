//! The current policy, and notifications of its changes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use arc_swap::{ArcSwap, Guard};
use tokio::sync::watch;
use troupe_protocol::access::{Principal, ToolAnnotations};

use super::action::{Action, Arguments, is_usable_at};
use super::decision::Policy;

/// The current policy, published by the access actor. Cheap to clone.
#[derive(Debug, Clone)]
pub struct PolicyHandle(Arc<PublishedPolicy>);

#[derive(Debug)]
struct PublishedPolicy {
    policy: ArcSwap<Policy>,
    /// Counts the changes.
    changes: watch::Sender<u64>,
    /// Counts those after which callers may be shown other servers or tools.
    list_changes: watch::Sender<u64>,
    /// Counts those that may have taken a right from a caller.
    withdrawals: watch::Sender<u64>,
    is_out_of_date: AtomicBool,
}

impl Default for PolicyHandle {
    fn default() -> Self {
        Self(Arc::new(PublishedPolicy {
            policy: ArcSwap::default(),
            changes: watch::Sender::new(0),
            list_changes: watch::Sender::new(0),
            withdrawals: watch::Sender::new(0),
            is_out_of_date: AtomicBool::new(false),
        }))
    }
}

impl PolicyHandle {
    /// The current policy.
    pub fn load(&self) -> Guard<Arc<Policy>> {
        self.0.policy.load()
    }

    /// The current policy, to be held for a while.
    pub fn load_full(&self) -> Arc<Policy> {
        self.0.policy.load_full()
    }

    /// Whether the principal may call a tool with some arguments.
    pub fn shows_tool(
        &self,
        principal: &Principal,
        server: &str,
        name: &str,
        annotations: ToolAnnotations,
    ) -> bool {
        let policy = self.load();
        let action = Action::Tool {
            name,
            annotations,
            arguments: Arguments::Any,
        };
        policy.decide(&policy.caller(principal), server, &action).allowed
    }

    /// Whether the principal may use the address of this virtual server, or with `None` any other address. Keys can be restricted to
    /// virtual servers.
    pub fn admits_at(&self, principal: &Principal, virtual_server: Option<&str>) -> bool {
        let policy = self.load();
        let key = policy.caller(principal).key();
        key.is_none_or(|key| is_usable_at(key, virtual_server))
    }

    /// Whether the principal is shown all tools of a server, if the server is shown at all.
    pub fn shows_all_tools(&self, principal: &Principal, server: &str) -> bool {
        let policy = self.load();
        policy.shows_all_tools(&policy.caller(principal), server)
    }

    /// See [`Policy::acts_for_admin`].
    pub fn acts_for_admin(&self, principal: &Principal) -> bool {
        let policy = self.load();
        policy.acts_for_admin(&policy.caller(principal))
    }

    /// See [`Policy::may_serve_others`].
    pub fn may_serve_others(&self, server: &str) -> bool {
        self.load().may_serve_others(server)
    }

    /// Replaces the policy.
    pub fn publish(&self, policy: Policy) {
        let policy = Arc::new(policy);
        let before = self.0.policy.swap(Arc::clone(&policy));
        self.0.changes.send_modify(|changes| *changes += 1);
        if !policy.keeps_rights_of(&before) {
            self.0.withdrawals.send_modify(|changes| *changes += 1);
        }
        if !policy.shows_the_same(&before) {
            self.0.list_changes.send_modify(|changes| *changes += 1);
        }
    }

    /// Sets whether the node has been cut off for too long to trust the policy. If that is new, streams and running calls are
    /// decided again, and the result is true.
    pub fn set_out_of_date(&self, is_out_of_date: bool) -> bool {
        let is_new = self.0.is_out_of_date.swap(is_out_of_date, Ordering::AcqRel) != is_out_of_date;
        if is_new {
            self.0.changes.send_modify(|changes| *changes += 1);
            self.0.withdrawals.send_modify(|changes| *changes += 1);
        }
        is_new
    }

    pub(crate) fn is_out_of_date(&self) -> bool {
        self.0.is_out_of_date.load(Ordering::Acquire)
    }

    /// Changes from now on that may have taken a right from a caller. Running calls are then decided again.
    pub(crate) fn withdrawals(&self) -> watch::Receiver<u64> {
        self.0.withdrawals.subscribe()
    }

    /// All changes from now on.
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.0.changes.subscribe()
    }

    /// Changes from now on after which callers may be shown other servers or tools.
    pub fn list_changes(&self) -> watch::Receiver<u64> {
        self.0.list_changes.subscribe()
    }

    /// Has clients list again, although no rule has changed.
    pub fn announce_list_change(&self) {
        self.0.list_changes.send_modify(|changes| *changes += 1);
    }
}
