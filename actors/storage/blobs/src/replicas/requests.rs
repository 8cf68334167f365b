//! What nodes ask of each other about copies. These requests exist from format 7 on.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use troupe_cluster::{EntityContext, Rpc, ServiceError};
use troupe_protocol::cluster::{ClusterFormat, MemberState};
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;
use troupe_store::BlobId;

use super::BlobReplicas;
use super::layout::ReplicaLayout;
use crate::{BlobError, BlobService};

/// A new blob, which then waits for its reference. Without a content, the receiver fetches it from the sender.
const STORE: Rpc<(BlobId, Option<Bytes>), ()> = Rpc::new("blob_store");
/// A further copy of a blob that has a reference. It waits for none, so that it goes as soon as that is removed.
const COPY: Rpc<BlobId, ()> = Rpc::new("blob_copy");
/// The answer says of each blob whether the node has it.
const INVENTORY: Rpc<Vec<BlobId>, Vec<bool>> = Rpc::new("blob_inventory");
/// The question names the nodes that stay.
const HAND_OVER: Rpc<BTreeSet<NodeId>, ()> = Rpc::new("blob_hand_over");

/// A content up to this size travels with its request, which saves a round trip.
pub(super) const INLINE_BYTES_MAX: usize = 64 * 1024;
/// The blobs of one question, which must fit into a message.
pub(super) const INVENTORY_BLOBS_MAX: usize = 2_000;
const INVENTORY_TIMEOUT: Duration = Duration::from_secs(10);
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(3_600);

impl BlobReplicas<'_> {
    pub(crate) fn answer_peers(self) {
        let shared = &self.service.0;
        let cluster = &shared.cluster;
        cluster.serve_with(STORE, shared, |shared, (id, content), context| async move {
            let service = BlobService(shared);
            let stored = service.replicas().store_for_peer(&id, content, &context).await;
            stored.map_err(|error| ServiceError::from(&error))
        });
        cluster.serve_with(COPY, shared, |shared, id: BlobId, context| async move {
            let service = BlobService(shared);
            let copying = async {
                service.reserve().check_space(0)?;
                service.fetch(&id, &[context.from], context.deadline).await
            };
            copying.await.map_err(|error| ServiceError::from(&error))
        });
        cluster.serve_with(INVENTORY, shared, |shared, ids: Vec<BlobId>, _| async move {
            let look = move |service: &BlobService| Ok(ids.iter().map(|id| service.is_on_disk(id)).collect());
            let found = BlobService(shared).in_background(look).await;
            found.map_err(|error| ServiceError::from(&error))
        });
        cluster.serve_with(HAND_OVER, shared, |shared, staying, _| async move {
            let service = BlobService(shared);
            let copied = service.replicas().hand_over(&staying).await;
            copied.map_err(|error| ServiceError::from(&error))
        });
    }

    async fn store_for_peer(
        self,
        id: &BlobId,
        content: Option<Bytes>,
        context: &EntityContext,
    ) -> Result<(), BlobError> {
        match content {
            Some(content) => self.store_here(id, content).await,
            None => {
                self.service.reserve().check_space(0)?;
                self.service.copy_from_peer(id, context).await
            }
        }
    }

    /// A full node refuses, so that the next one takes the blob.
    async fn store_here(self, id: &BlobId, content: Bytes) -> Result<(), BlobError> {
        self.service.reserve().check_space(content.len() as u64)?;
        Ok(self.service.put(id, content).await?)
    }

    /// Has another node fetch a referenced blob from this one, and returns whether it did.
    pub(super) async fn copy_to(self, node: NodeId, id: &BlobId, deadline: Deadline) -> bool {
        let copied = self.service.0.cluster.ask_node(node, COPY, id, deadline).await;
        copied
            .inspect_err(|error| tracing::debug!(%node, %id, %error, "a node has not copied a file"))
            .is_ok()
    }

    /// Has a node store a new blob, and returns whether it did. Another node fetches a large content from this one.
    pub(super) async fn store_at(
        self,
        node: NodeId,
        id: &BlobId,
        content: Bytes,
        deadline: Deadline,
    ) -> bool {
        let cluster = &self.service.0.cluster;
        let stored = if node == cluster.node_id() {
            let stored = self.store_here(id, content).await;
            stored.map_err(|error| error.to_string())
        } else {
            let request = (id.clone(), (content.len() <= INLINE_BYTES_MAX).then_some(content));
            let stored = cluster.ask_node(node, STORE, &request, deadline).await;
            stored.map_err(|error| error.to_string())
        };
        stored
            .inspect_err(|error| tracing::debug!(%node, %id, error, "a node has not stored a file"))
            .is_ok()
    }

    /// Which of these blobs each node has. Nodes that are down or do not answer are absent.
    pub(super) async fn inventories(
        self,
        layout: &ReplicaLayout,
        ids: &[BlobId],
    ) -> HashMap<NodeId, Vec<bool>> {
        let cluster = &self.service.0.cluster;
        let deadline = Deadline::within(cluster.with_stall(INVENTORY_TIMEOUT));
        let question = &ids.to_vec();
        let mut asked = Vec::new();
        for node in layout.nodes.iter().filter(|node| node.state != MemberState::Down) {
            asked.push(async move {
                let found = cluster
                    .ask_node(node.id, INVENTORY, question, deadline)
                    .await
                    .ok()?;
                (found.len() == question.len()).then_some((node.id, found))
            });
        }
        join_all(asked).await.into_iter().flatten().collect()
    }

    /// Those of these blobs that no reachable node has.
    pub async fn unreachable(self, ids: &[BlobId]) -> HashSet<BlobId> {
        let mut missing = HashSet::new();
        for group in ids.chunks(INVENTORY_BLOBS_MAX) {
            let inventories = self.inventories(&self.layout(), group).await;
            for (position, id) in group.iter().enumerate() {
                if !inventories.values().any(|found| found[position]) {
                    missing.insert(id.clone());
                }
            }
        }
        missing
    }

    /// Whether all members have answered that they lack this blob, so that no node's return can bring it back.
    pub async fn is_lost(self, id: &BlobId) -> bool {
        let layout = self.layout();
        let inventories = self.inventories(&layout, std::slice::from_ref(id)).await;
        inventories.len() == layout.nodes.len() && !inventories.values().any(|found| found[0])
    }

    /// Has a leaving node copy its blobs, until each has all its copies among the nodes that stay.
    ///
    /// # Errors
    /// When that node does not answer, or the others cannot store the copies.
    pub async fn take_over(self, leaving: NodeId, staying: &BTreeSet<NodeId>) -> Result<(), ServiceError> {
        let cluster = &self.service.0.cluster;
        let membership = cluster.membership();
        let member = membership.members.get(&leaving);
        if member.is_none_or(|member| member.format() < ClusterFormat::V7) {
            return Ok(());
        }
        let deadline = Deadline::within(HAND_OVER_TIMEOUT);
        let copied = cluster.ask_node(leaving, HAND_OVER, staying, deadline).await;
        copied.map_err(|error| ServiceError::from(&error))
    }
}
