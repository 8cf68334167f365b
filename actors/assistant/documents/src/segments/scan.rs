//! Projections of segments that are not in memory. Each node projects those whose files it has, so a further node adds speed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{self, StreamExt, TryStreamExt};
use troupe_cluster::Rpc;
use troupe_protocol::id::NodeId;
use troupe_protocol::wire::MESSAGE_BYTES_MAX;
use troupe_runtime::{Deadline, blocking};

use super::{READS_AT_ONCE, SegmentStore, SegmentUnavailable, StoredSegment};
use crate::index::projection::{ProjectionQuery, SegmentProjection};
use crate::index::{IndexSegment, SearchQuery};

/// The answer lacks the segments that the node does not have, and those for which the message has no room. From format 7 on.
const PROJECT: Rpc<(ProjectionQuery, Vec<StoredSegment>), Vec<Option<SegmentProjection>>> =
    Rpc::new("document_projections");
const TIMEOUT: Duration = Duration::from_secs(10);
const ANSWER_BYTES_MAX: usize = MESSAGE_BYTES_MAX * 3 / 4;
/// What a projection usually takes by itself, and for each passage.
const SEGMENT_BYTES: usize = 800;
const PASSAGE_BYTES: usize = 24;

/// The positions of segments that are projected together, at this node unless another is named.
type ScanBatch = (Option<NodeId>, Vec<usize>);

impl SegmentStore {
    pub(super) fn answer_peers(self: &Arc<Self>) {
        let cluster = &self.files.cluster;
        cluster.serve_with(PROJECT, self, |store, (query, wanted), _| async move {
            Ok(store.project_for_peer(&Arc::new(query), &wanted).await)
        });
    }

    async fn project_for_peer(
        &self,
        query: &Arc<ProjectionQuery>,
        wanted: &[StoredSegment],
    ) -> Vec<Option<SegmentProjection>> {
        let mut projections = Vec::new();
        let mut bytes_left = ANSWER_BYTES_MAX;
        for stored in wanted {
            let mut projection = None;
            if self.files.blobs.has(&stored.id) {
                projection = self.project(stored, query).await.ok();
            }
            let fitting = projection.filter(|projection| projection.bytes() <= bytes_left);
            bytes_left -= fitting.as_ref().map_or(0, SegmentProjection::bytes);
            projections.push(fitting);
        }
        projections
    }

    /// The projections of the segments at these positions.
    pub(super) async fn scan(
        &self,
        wanted: &[StoredSegment],
        positions: Vec<usize>,
        question: &SearchQuery,
    ) -> Result<Vec<(usize, Arc<IndexSegment>)>, SegmentUnavailable> {
        let query = Arc::new(ProjectionQuery::of(question, self.compares_vectors()));
        let batches = self.batches(wanted, positions).into_iter();
        let scans = Vec::from_iter(batches.map(|batch| self.scan_batch(wanted, batch, &query)));
        let nodes = self.files.cluster.membership().members.len();
        stream::iter(scans)
            .buffer_unordered(READS_AT_ONCE.max(nodes))
            .try_concat()
            .await
    }

    /// The nodes take turns, so that all work at the same time.
    fn batches(&self, wanted: &[StoredSegment], positions: Vec<usize>) -> Vec<ScanBatch> {
        let replicas = self.files.blobs.replicas();
        let holders = replicas.first_holders(positions.iter().map(|at| &wanted[*at].id));
        let own = self.files.cluster.node_id();
        let is_spread = replicas.is_supported();
        let mut open: BTreeMap<Option<NodeId>, (usize, Vec<usize>)> = BTreeMap::new();
        let mut batches = Vec::new();
        for (at, holder) in positions.into_iter().zip(holders) {
            let node = holder.filter(|node| is_spread && *node != own);
            let (bytes, batch) = open.entry(node).or_default();
            *bytes += SEGMENT_BYTES + wanted[at].passages as usize * PASSAGE_BYTES;
            batch.push(at);
            if *bytes > ANSWER_BYTES_MAX / 2 {
                batches.extend(open.remove(&node).map(|(_, batch)| (node, batch)));
            }
        }
        batches.extend(open.into_iter().map(|(node, (_, batch))| (node, batch)));
        batches
    }

    /// What another node does not return is read from any node that has it, and projected here.
    async fn scan_batch(
        &self,
        wanted: &[StoredSegment],
        (node, positions): ScanBatch,
        query: &Arc<ProjectionQuery>,
    ) -> Result<Vec<(usize, Arc<IndexSegment>)>, SegmentUnavailable> {
        let mut returned = Vec::new();
        if let Some(node) = node {
            let cluster = &self.files.cluster;
            let segments = Vec::from_iter(positions.iter().map(|at| wanted[*at].clone()));
            let request = (ProjectionQuery::clone(query), segments);
            let deadline = Deadline::within(cluster.with_stall(TIMEOUT));
            returned = cluster
                .ask_node(node, PROJECT, &request, deadline)
                .await
                .unwrap_or_default();
        }
        let mut returned = returned.into_iter();
        let mut projections = Vec::new();
        for at in positions {
            let projection = match returned.next().flatten() {
                Some(projection) => projection,
                None => self.project(&wanted[at], query).await?,
            };
            projections.push((at, Arc::new(projection.into())));
        }
        Ok(projections)
    }

    async fn project(
        &self,
        stored: &StoredSegment,
        query: &Arc<ProjectionQuery>,
    ) -> Result<SegmentProjection, SegmentUnavailable> {
        let is_comparable = stored.is_comparable;
        // This node may hold it without the vectors that the asking one compares.
        let is_complete =
            |segment: &Arc<IndexSegment>| segment.has_vectors() || !(is_comparable && query.has_vector());
        let segment = match self.in_memory(&stored.id).filter(is_complete) {
            Some(segment) => segment,
            None => Arc::new(self.read_file(&stored.id).await?),
        };
        let query = Arc::clone(query);
        let projected = blocking(move || SegmentProjection::of(&segment, &query, is_comparable)).await;
        projected.map_err(|_| SegmentUnavailable(stored.id.clone()))
    }
}
