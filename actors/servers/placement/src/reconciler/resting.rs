//! The shares for which this node has nothing to do. Sleeping people must cost no work, however many they are.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::cluster::{Membership, Placement, PlacementUnit};
use troupe_protocol::server::ServerEntry;
use troupe_store::replicated::{TreeChange, TreeFeed};

use crate::context::PlacementContext;
use crate::record::key_of;

/// Long enough for the removal of the copies that a change has outdated.
const ACTIVE_FOR: Duration = Duration::from_secs(45);
/// A copy that no record came to name is found by then.
const REST_MAX: Duration = Duration::from_secs(900);

pub(super) struct RestingShares {
    records: TreeFeed,
    /// The keys of the records that have changed since the last round.
    changed_keys: Vec<String>,
    membership: Arc<Membership>,
    shares: HashMap<PlacementUnit, ShareActivity>,
}

struct ShareActivity {
    /// Of its placement and of its server's entry.
    revisions: (u64, u64),
    active_at: Instant,
}

impl RestingShares {
    pub fn new(context: &PlacementContext) -> Self {
        Self {
            records: context.files.follow(),
            changed_keys: Vec::new(),
            membership: context.cluster.membership(),
            shares: HashMap::new(),
        }
    }

    pub fn begin_round(&mut self, membership: &Arc<Membership>) {
        self.changed_keys.clear();
        match self.records.drain() {
            Some(TreeChange::Keys(keys)) => self
                .changed_keys
                .extend(keys.into_iter().map(|record| record.key)),
            Some(TreeChange::Everything) => self.shares.clear(),
            None => {}
        }
        if !Arc::ptr_eq(&self.membership, membership) {
            let are_members_same = self.membership.members == membership.members;
            self.shares
                .retain(|share, _| are_members_same && membership.placements.contains_key(&share.key()));
            self.membership = Arc::clone(membership);
        }
    }

    /// For work that has failed, and has to be tried again.
    pub fn wake(&mut self, share: &PlacementUnit) {
        self.shares.remove(share);
    }

    pub fn is_resting(
        &mut self,
        context: &PlacementContext,
        share: &PlacementUnit,
        entry: &ServerEntry,
        placement: &Placement,
    ) -> bool {
        let revisions = (placement.revision, entry.revision);
        let has_new_record = !self.changed_keys.is_empty() && {
            let key = key_of(entry.operation.folder_of(&entry.name), entry.created_at);
            self.changed_keys.contains(&share.key_under(&key))
        };
        let known = self
            .shares
            .get(share)
            .filter(|known| known.revisions == revisions);
        let quiet_for = known
            .map(|known| known.active_at.elapsed())
            .filter(|time| *time < REST_MAX);
        let local = context.local(share);
        if let Some(quiet_for) = quiet_for
            && !has_new_record
            && !context.upstreams.local_servers().is_awake_here(share)
            && !local.copy_state.lock().take_pending_work()
        {
            return quiet_for > ACTIVE_FOR;
        }
        let active_at = Instant::now();
        self.shares
            .insert(share.clone(), ShareActivity { revisions, active_at });
        false
    }
}
