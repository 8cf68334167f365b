//! Where the files of stored results are. From format 7 on, they are [replicated](troupe_blobs::BlobReplicas) as all other contents, until
//! their records expire.
//!
//! Release 0.6 asks only the two nodes that a record names. So during an upgrade, the copy is made before the record names the file. If no
//! node takes it in time, the record names the node for the copy, which fetches the content as soon as it sees the record. Before one of
//! the two nodes leaves the cluster, another node takes its place in the record.

use std::collections::{BTreeSet, HashSet};
use std::time::Duration;

use bytes::Bytes;
use troupe_blobs::{BlobError, BlobOwner};
use troupe_protocol::cluster::{MemberState, Membership};
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_store::{BlobId, RecordBatch, ReplicatedTree, TreeChange, WriteError, retry_on_conflict};

use super::record::StoredResult;
use super::{ResultsContext, ResultsError};

/// How many nodes are asked, one after the other, and the timeout for each. The caller waits meanwhile.
const ASKED_NODES_MAX: usize = 3;
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);
const COPY_TIMEOUT: Duration = Duration::from_secs(60);
/// Pause before a failed copy is repeated. Each further pause is twice as long, up to the maximum.
const RETRY_AFTER: Duration = Duration::from_secs(5);
const RETRY_AFTER_MAX: Duration = Duration::from_secs(300);

/// The nodes for the copy of a result of `own`: the others that are up, in random order.
pub(super) fn nodes_for_copy(membership: &Membership, own: NodeId) -> Vec<NodeId> {
    let others = membership.eligible().map(|member| member.id);
    let mut others: Vec<NodeId> = others.filter(|id| *id != own).collect();
    fastrand::shuffle(&mut others);
    others
}

/// The file that a record names.
pub(super) struct NeededFile {
    blob: BlobId,
    until: Timestamp,
}

impl NeededFile {
    /// `None` for a call that has not ended with a file.
    pub fn of(record: StoredResult) -> Option<Self> {
        Some(Self {
            blob: record.blob.parse().ok()?,
            until: record.expires_at,
        })
    }
}

impl BlobOwner for ResultsContext {
    fn placed(&self) -> Result<HashSet<BlobId>, BlobError> {
        let now = clock::now();
        self.recorded.read(|by_key| {
            let files = by_key.values().flatten().filter(|file| file.until > now);
            files.map(|file| file.blob.clone()).collect()
        })
    }
}

/// The changed records whose copy belongs on `own`.
pub(super) fn to_copy(
    records: &ReplicatedTree<StoredResult>,
    own: NodeId,
    changed: &TreeChange,
) -> Vec<StoredResult> {
    let now = clock::now();
    let is_due = |stored: &StoredResult| stored.copy == Some(own) && stored.expires_at > now;
    // A record that cannot be read has no copy.
    match changed {
        TreeChange::Everything => {
            let records = records.scan_prefix("").filter_map(Result::ok);
            records.map(|(_, stored)| stored).filter(is_due).collect()
        }
        TreeChange::Keys(keys) => {
            let records = keys
                .iter()
                .filter_map(|changed| records.get(&changed.key).ok().flatten());
            records.filter(is_due).collect()
        }
    }
}

/// The record with `own` in the place of a node that does not stay; `None` if two staying nodes have the result without `own`.
fn held_by(stored: &StoredResult, own: NodeId, staying: &BTreeSet<NodeId>) -> Option<StoredResult> {
    let mut stored = stored.clone();
    let copy_stays = stored.copy.is_some_and(|copy| staying.contains(&copy));
    match (staying.contains(&stored.node), copy_stays) {
        _ if stored.is_on(own) => {}
        (true, true) => return None,
        (false, true) => stored.node = own,
        (_, false) => stored.copy = Some(own),
    }
    Some(stored)
}

/// Finds the files of results, and keeps each on two nodes during an upgrade.
#[derive(Clone, Copy)]
pub struct ResultCopies<'a> {
    pub(super) context: &'a ResultsContext,
}

impl ResultCopies<'_> {
    /// Copies the results of a leaving node to this node, unless two of the `staying` nodes have them. Returns the number of results
    /// that are not copied, because no node returned their content.
    ///
    /// # Errors
    /// When the records cannot be changed.
    pub async fn copy_results_of(
        self,
        leaving: NodeId,
        staying: &BTreeSet<NodeId>,
    ) -> Result<u64, ResultsError> {
        if self.context.blobs.replicas().is_supported() {
            return Ok(0);
        }
        let now = clock::now();
        let records = self.context.records.scan_prefix("").filter_map(Result::ok);
        let records = records.filter(|(_, stored)| stored.is_on(leaving) && stored.expires_at > now);
        let ids: Vec<String> = records.map(|(id, _)| id).collect();
        let mut missing = 0;
        for id in ids {
            missing += u64::from(!self.take_over(&id, staying).await?);
        }
        Ok(missing)
    }

    /// Has another node copy a file of this node now. Returns the node that has stored it.
    pub(super) async fn have_copied(self, blob: &BlobId) -> Option<NodeId> {
        let nodes = nodes_for_copy(&self.context.cluster.membership(), self.context.cluster.node_id());
        for node in nodes.into_iter().take(ASKED_NODES_MAX) {
            let deadline = Deadline::within(self.context.cluster.with_stall(RESPONSE_TIMEOUT));
            match self.context.blobs.copy_result_to(node, blob, deadline).await {
                Ok(true) => return Some(node),
                answer => tracing::debug!(%node, ?answer, "another node has not copied a kept result"),
            }
        }
        None
    }

    /// Makes this node one of the two that have a result, if it is needed. Returns `false` if the content cannot be fetched.
    async fn take_over(self, id: &str, staying: &BTreeSet<NodeId>) -> Result<bool, WriteError> {
        let tree = &self.context.records;
        // The other node of the result may be leaving, too.
        retry_on_conflict!({
            let Some(known) = tree.get_versioned(id)? else {
                return Ok(true);
            };
            let Some(stored) = held_by(&known.value, self.context.cluster.node_id(), staying) else {
                return Ok(true);
            };
            if !self.copy(&known.value).await {
                return Ok(false);
            }
            if stored == known.value {
                return Ok(true);
            }
            let mut batch = RecordBatch::default();
            tree.guard_into(&mut batch, id, Some(known.version));
            tree.put_into(&mut batch, id, &stored)?;
            self.context.write(batch).await.map(|()| true)
        })
    }

    /// Copies the content of these results to this node. Failed copies are repeated until the results expire.
    pub(super) async fn copy_all(self, mut results: Vec<StoredResult>) {
        let mut pause = RETRY_AFTER;
        loop {
            let mut failed = Vec::new();
            for result in results {
                if !self.copy(&result).await {
                    failed.push(result);
                }
            }
            let now = clock::now();
            failed.retain(|stored| stored.expires_at > now);
            if failed.is_empty() {
                return;
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(RETRY_AFTER_MAX);
            results = failed;
        }
    }

    /// Copies the content of a result to this node. Returns `false` if a later attempt may succeed.
    async fn copy(self, stored: &StoredResult) -> bool {
        let Ok(blob) = stored.blob.parse::<BlobId>() else {
            return true;
        };
        self.context.blobs.recorded([&blob]);
        if self.context.blobs.has(&blob) {
            return true;
        }
        let nodes = nodes_with(
            stored,
            &self.context.cluster.membership(),
            self.context.cluster.node_id(),
        );
        match self
            .context
            .blobs
            .fetch(&blob, &nodes, Deadline::within(COPY_TIMEOUT))
            .await
        {
            Ok(()) => true,
            Err(BlobError::Missing { .. }) => false,
            Err(error) => {
                tracing::warn!(%error, "cannot store the copy of a kept result");
                false
            }
        }
    }

    /// The file of a stored result: from this node, or from one that has it.
    pub(super) async fn file_of(self, stored: &StoredResult, deadline: Deadline) -> Option<Bytes> {
        let blob: BlobId = stored.blob.parse().ok()?;
        let replicas = self.context.blobs.replicas();
        if replicas.is_supported() {
            let reading = tokio::time::timeout_at(deadline.instant(), replicas.read_once(&blob));
            return reading.await.ok()?.ok();
        }
        if let Ok(Some(content)) = self.context.blobs.read(&blob).await {
            return Some(content);
        }
        let nodes = nodes_with(
            stored,
            &self.context.cluster.membership(),
            self.context.cluster.node_id(),
        );
        self.context.blobs.read_from(&blob, &nodes, deadline).await.ok()
    }

    /// Whether a file that cannot be read may return with a node.
    pub(super) async fn may_return(self, stored: &StoredResult) -> bool {
        let replicas = self.context.blobs.replicas();
        match stored.blob.parse::<BlobId>() {
            Ok(blob) if replicas.is_supported() => !replicas.is_lost(&blob).await,
            _ => {
                let membership = self.context.cluster.membership();
                membership.members.keys().any(|node| stored.is_on(*node))
            }
        }
    }
}

/// The other nodes that have the content. Nodes that are down come last: the membership may be out of date.
fn nodes_with(stored: &StoredResult, membership: &Membership, own: NodeId) -> Vec<NodeId> {
    let nodes = [Some(stored.node), stored.copy].into_iter().flatten();
    let mut nodes: Vec<NodeId> = nodes.filter(|node| *node != own).collect();
    let is_down = |node: &NodeId| {
        let member = membership.members.get(node);
        member.is_none_or(|member| member.state == MemberState::Down)
    };
    nodes.sort_by_key(is_down);
    nodes
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_cluster::ClusterHandle;
    use troupe_store::Store;
    use troupe_store::replicated::RecordKey;
    use ulid::Ulid;

    use super::super::{TREE, tree};
    use super::*;

    /// In the year 2096.
    const EXPIRES_AT_MS: i64 = 4_000_000_000_000;

    fn node(number: u128) -> NodeId {
        NodeId::from_ulid(Ulid(number))
    }

    fn stored(copy: Option<NodeId>) -> StoredResult {
        StoredResult {
            node: node(1),
            copy,
            blob: "a".repeat(64),
            bytes: None,
            identity: "name:ana".into(),
            server: "crm".parse().unwrap(),
            server_registered_at: None,
            tool: "export".into(),
            expires_at: Timestamp::from_unix_ms(EXPIRES_AT_MS),
            connected_client: None,
            call: None,
        }
    }

    #[test]
    fn a_copy_is_on_another_node_that_is_up() {
        let alone = ClusterHandle::alone(node(1)).membership();
        assert!(nodes_for_copy(&alone, node(1)).is_empty());
        assert_eq!(nodes_for_copy(&alone, node(2)), [node(1)]);
    }

    #[test]
    fn staying_nodes_take_the_places_of_those_that_leave() {
        let staying = [3, 4, 5].map(node).into();
        for copy in [None, Some(node(2))] {
            let first = held_by(&stored(copy), node(3), &staying).unwrap();
            assert_eq!(held_by(&first, node(3), &staying).as_ref(), Some(&first));
            let second = held_by(&first, node(4), &staying).unwrap();
            assert!(second.is_on(node(3)) && second.is_on(node(4)), "{second:?}");
            assert_eq!(held_by(&second, node(5), &staying), None);
        }
    }

    #[test]
    fn a_node_that_is_down_is_asked_last() {
        let only_second_is_up = ClusterHandle::alone(node(2)).membership();
        let nodes = |own| nodes_with(&stored(Some(node(2))), &only_second_is_up, own);
        assert_eq!(nodes(node(3)), [node(2), node(1)]);
        assert_eq!(nodes(node(2)), [node(1)]);
    }

    #[tokio::test]
    async fn a_node_copies_the_results_that_name_it() {
        let folder = tempfile::tempdir().unwrap();
        let records = tree(&Store::open(folder.path()).unwrap());
        for (id, copy) in [("01A", None), ("01B", Some(node(2))), ("01C", Some(node(3)))] {
            records.put(id, &stored(copy)).await.unwrap();
        }
        let keys = ["01A", "01B", "01C"].map(|key| RecordKey {
            tree: TREE.to_owned(),
            key: key.to_owned(),
        });
        for changed in [TreeChange::Everything, TreeChange::Keys(keys.to_vec())] {
            assert_eq!(to_copy(&records, node(2), &changed), [stored(Some(node(2)))]);
        }
    }
}
