//! Finds crashes of nodes that were back before the others counted them as down, as under a service manager.
//!
//! A file in the data folder exists while the node runs, so the node finds it after a crash.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use troupe_cluster::Rpc;
use troupe_protocol::cluster::Membership;
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;
use troupe_runtime::blocking;
use troupe_store::files;

use super::{EventsHandle, NODE};

const RPC: Rpc<(), bool> = Rpc::new("has_crashed");
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Notes crashes of this node, and asks the others about theirs.
#[derive(Clone, Copy)]
pub(crate) struct CrashDetector<'a> {
    pub(crate) handle: &'a EventsHandle,
}

impl CrashDetector<'_> {
    fn marker(self) -> PathBuf {
        self.handle.store.folder().join("running")
    }

    /// Tells other nodes whether the last run of this node ended in a crash.
    pub(super) fn serve(self) {
        let has_crashed = self.marker().exists();
        self.handle
            .cluster
            .serve(RPC, move |(), _| async move { Ok(has_crashed) });
    }

    /// A failure costs at most the type of one event.
    pub(super) async fn mark_running(self, is_running: bool) {
        let marker = self.marker();
        let marking = move || {
            if is_running {
                drop(files::write_private(&marker, &[]))
            } else {
                drop(std::fs::remove_file(&marker))
            }
        };
        let _ = blocking(marking).await;
    }

    /// The members that are back from a crash without an event. `None` while a restarted member does not answer yet.
    pub(super) async fn crashed_unnoticed(self, membership: &Membership) -> Option<BTreeSet<NodeId>> {
        let mut crashed = BTreeSet::new();
        for member in membership.eligible() {
            let announced = self
                .handle
                .states
                .get(&format!("{NODE}{}", member.name))
                .ok()?
                .unwrap_or_default();
            let has_restarted = announced
                .strip_prefix("up ")
                .is_some_and(|run| run != member.generation.to_string());
            if has_restarted
                && self
                    .handle
                    .cluster
                    .ask_node(member.id, RPC, &(), Deadline::within(RESPONSE_TIMEOUT))
                    .await
                    .ok()?
            {
                crashed.insert(member.id);
            }
        }
        Some(crashed)
    }
}
