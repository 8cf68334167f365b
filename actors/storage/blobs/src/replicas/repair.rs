//! Keeps the number of copies. Each node looks after the blobs that it has: it asks who else has them, copies them to the first nodes
//! that lack them, and gives up its own copy when enough nodes ahead of it have one. All use the same order, so the first holders never
//! give theirs up.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::time::Duration;

use futures::stream::{self, StreamExt};
use parking_lot::Mutex;
use serde::Serialize;
use tokio::time::{Instant, sleep, timeout};
use troupe_protocol::api::{Remedy, Warning, WarningCode, WarningScope};
use troupe_protocol::cluster::MemberState;
use troupe_protocol::id::NodeId;
use troupe_protocol::text::counted;
use troupe_runtime::Deadline;
use troupe_store::BlobId;
use troupe_store::replicated::WRITE_TIMEOUT;

use super::BlobReplicas;
use super::layout::{ReplicaLayout, ReplicaNode};
use super::requests::INVENTORY_BLOBS_MAX;
use crate::{BlobError, BlobService};

/// How long a node may be away before its copies are made again: longer than a restart.
pub(super) const ABSENCE_MAX: Duration = Duration::from_secs(300);
/// Between passes without a cause, which find damaged and lost files.
const INTERVAL: Duration = Duration::from_secs(600);
/// The interval while a node is away, or a copy has failed.
const UNSETTLED_INTERVAL: Duration = Duration::from_secs(60);
/// Lets the other nodes learn of a change, and the reference of a new blob arrive.
const DELAY: Duration = Duration::from_secs(2);
/// A pause is this many times as long as its pass, within the unsettled interval.
const PAUSE_FACTOR: u32 = 20;
const COPIES_AT_ONCE_MAX: usize = 8;
const COPY_TIMEOUT: Duration = Duration::from_secs(60);

/// Since when nodes have not answered.
pub(super) type Absences = HashMap<NodeId, Instant>;

/// The result of a pass over the blobs of this node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub(crate) struct RepairCounts {
    pub files: usize,
    /// Blobs with fewer copies on reachable nodes than they should have.
    pub under_replicated: usize,
    /// Those of them with fewer than a new blob needs.
    pub below_majority: usize,
    /// Whether a node that is up has failed to store a copy.
    pub is_refused: bool,
    pub duration_ms: u64,
}

/// One pass.
struct RepairPass<'a> {
    replicas: BlobReplicas<'a>,
    layout: &'a ReplicaLayout,
    /// Only these nodes count, for a node that leaves.
    staying: Option<&'a BTreeSet<NodeId>>,
    /// Nodes that have failed to store a copy, and are not asked again.
    refusing: Mutex<HashSet<NodeId>>,
}

/// The copies of one blob after its repair.
#[derive(Default)]
struct CopyCounts {
    /// On reachable nodes.
    found: usize,
    /// On other nodes that are up, and ahead of this one.
    ahead: usize,
}

impl RepairPass<'_> {
    fn wanted(&self) -> usize {
        let nodes = self.staying.map_or(usize::MAX, BTreeSet::len);
        self.layout.wanted().min(nodes)
    }

    /// `has` says whether a node has the blob, if it has answered. The others are `presumed` to have theirs for a while.
    async fn repair(
        &self,
        id: &BlobId,
        has: impl Fn(NodeId) -> Option<bool>,
        presumed: &HashSet<NodeId>,
    ) -> CopyCounts {
        let own = self.replicas.service.0.cluster.node_id();
        let mut nodes = self.layout.ranked(id);
        nodes.retain(|node| self.staying.is_none_or(|staying| staying.contains(&node.id)));
        let mut counts = CopyCounts::default();
        let mut places = self.wanted();
        let mut is_ahead = true;
        for node in nodes {
            is_ahead &= node.id != own;
            let is_there = match has(node.id) {
                Some(true) => true,
                Some(false) => places > 0 && self.copy_to(node, id).await,
                None => false,
            };
            counts.found += usize::from(is_there);
            counts.ahead += usize::from(is_there && is_ahead && node.state == MemberState::Up);
            if is_there || presumed.contains(&node.id) {
                places = places.saturating_sub(1);
            }
        }
        counts
    }

    async fn copy_to(&self, node: ReplicaNode, id: &BlobId) -> bool {
        if node.state != MemberState::Up || self.refusing.lock().contains(&node.id) {
            return false;
        }
        let deadline = Deadline::within(COPY_TIMEOUT);
        let is_stored = self.replicas.copy_to(node.id, id, deadline).await;
        if !is_stored {
            self.refusing.lock().insert(node.id);
        }
        is_stored
    }

    /// Also returns the blobs of which this node's copy is surplus.
    async fn run(&self, absences: &mut Absences) -> Result<(RepairCounts, HashSet<BlobId>), BlobError> {
        let began = Instant::now();
        let find_own = |service: &BlobService| {
            let mut own = service.replicas().referenced()?;
            own.retain(|id| service.is_on_disk(id));
            Ok(Vec::from_iter(own))
        };
        let own = self.replicas.service.in_background(find_own).await?;
        let mut counts = RepairCounts {
            files: own.len(),
            ..RepairCounts::default()
        };
        let mut surplus = HashSet::new();
        for group in own.chunks(INVENTORY_BLOBS_MAX) {
            let inventories = &self.replicas.inventories(self.layout, group).await;
            let presumed = &self.presumed(absences, |node| inventories.contains_key(&node));
            let mut repairs = Vec::new();
            for (position, id) in group.iter().enumerate() {
                let has = move |node| Some(inventories.get(&node)?[position]);
                repairs.push(async move { (id, self.repair(id, has, presumed).await) });
            }
            let mut repaired = stream::iter(repairs).buffer_unordered(COPIES_AT_ONCE_MAX);
            while let Some((id, copies)) = repaired.next().await {
                counts.under_replicated += usize::from(copies.found < self.wanted());
                counts.below_majority += usize::from(copies.found < self.layout.required);
                if copies.ahead >= self.layout.wanted() {
                    surplus.insert(id.clone());
                }
            }
        }
        counts.is_refused = !self.refusing.lock().is_empty();
        counts.duration_ms = began.elapsed().as_millis() as u64;
        Ok((counts, surplus))
    }

    /// The nodes that have not been away for long.
    fn presumed(&self, absences: &mut Absences, has_answered: impl Fn(NodeId) -> bool) -> HashSet<NodeId> {
        let all = self.layout.nodes.iter().map(|node| node.id);
        let mut away: HashSet<NodeId> = all.filter(|node| !has_answered(*node)).collect();
        absences.retain(|node, _| away.contains(node));
        away.retain(|node| absences.entry(*node).or_insert_with(Instant::now).elapsed() < ABSENCE_MAX);
        if self.staying.is_some() {
            away.clear();
        }
        away
    }
}

impl BlobReplicas<'_> {
    async fn pass(self, staying: Option<&BTreeSet<NodeId>>) -> Result<RepairCounts, BlobError> {
        if !self.is_supported() {
            return Ok(RepairCounts::default());
        }
        let mut absences = self.state().repairing.lock().await;
        let layout = self.layout();
        let pass = RepairPass {
            replicas: self,
            layout: &layout,
            staying,
            refusing: Mutex::default(),
        };
        let (counts, surplus) = pass.run(&mut absences).await?;
        if staying.is_some() {
            return Ok(counts);
        }
        *self.state().last_repair.lock() = Some(counts);
        if !surplus.is_empty() {
            *self.state().surplus.lock() = Some((layout, surplus));
            let swept = self.service.sweep().await;
            // What other nodes have said is not true for long.
            *self.state().surplus.lock() = None;
            swept?;
        }
        Ok(counts)
    }

    /// The warning about copies that the last pass could not make. A node that is down has a warning of its own.
    pub fn warning(self) -> Option<Warning> {
        let counts = (*self.state().last_repair.lock())?;
        (counts.is_refused && counts.under_replicated > 0).then(|| {
            let reason = format!(
                "other nodes have failed to store their copies of {} of chats, documents or results",
                counted(counts.under_replicated, "file")
            );
            let advice = "free space on the other nodes, or add a node; the copies follow within a minute";
            Warning::new(
                WarningCode::CopiesMissing,
                WarningScope::Node,
                "Files have too few copies",
                reason,
            )
            .with_remedy(Remedy::manual("Make room for the copies", advice))
        })
    }

    /// Gives the blobs of this node their copies now.
    ///
    /// # Errors
    /// When a blob stays on fewer disks than a majority of the voters.
    pub async fn repair(self) -> Result<(), BlobError> {
        match self.pass(None).await?.below_majority {
            0 => Ok(()),
            files => Err(BlobError::NotReplicated { files }),
        }
    }

    pub(super) async fn hand_over(self, staying: &BTreeSet<NodeId>) -> Result<(), BlobError> {
        let store = &self.service.0.store;
        let caught_up = store.linearize(Deadline::within(WRITE_TIMEOUT)).await;
        caught_up.map_err(BlobError::Behind)?;
        match self.pass(Some(staying)).await?.under_replicated {
            0 => Ok(()),
            files => Err(BlobError::NotReplicated { files }),
        }
    }

    /// Repairs after the start, after each change of the members, and from time to time.
    pub(crate) async fn keep_repairing(self) {
        let mut epochs = self.service.0.cluster.epochs();
        loop {
            sleep(DELAY).await;
            let layout = self.layout();
            let began = Instant::now();
            let interval = match self.pass(None).await {
                Ok(counts) if counts.under_replicated == 0 => INTERVAL,
                Ok(_) => UNSETTLED_INTERVAL,
                Err(error) => {
                    tracing::debug!(%error, "cannot repair the copies of files yet");
                    UNSETTLED_INTERVAL
                }
            };
            let pause = (began.elapsed() * PAUSE_FACTOR).min(UNSETTLED_INTERVAL);
            let due = async {
                sleep(pause).await;
                self.state().repair_due.notified().await;
            };
            let changed = async { while self.layout() == layout && epochs.changed().await.is_ok() {} };
            let _ = timeout(
                interval,
                futures::future::select(Box::pin(due), Box::pin(changed)),
            )
            .await;
        }
    }
}
