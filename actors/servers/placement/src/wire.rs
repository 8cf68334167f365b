//! What nodes ask each other. The questions are JSON, so that later releases can add to them.

use std::time::Duration;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use troupe_cluster::ClusterError;
use troupe_cluster::ClusterHandle;
use troupe_cluster::Rpc;
use troupe_cluster::dispatcher::encode;
use troupe_protocol::cluster::Epoch;
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_protocol::wire::AsJson;
use troupe_runtime::Deadline;
use troupe_store::BlobId;

use crate::error::PlacementError;
use crate::home::newest::{EnclosedBlob, NewestVersion};
use crate::needs::ServerRequirements;
use crate::plan::NodeReport;
use crate::rebalance::facts::LocalFacts;
use crate::record::{FilesRecord, HomeCopy};

/// The response depends on the variant of the request, so each variant has a function here that names its type.
pub(crate) const METHOD: &str = "server_placement";
/// Has the second node store the newest version of a home, with some of its blobs. From format 7 on.
pub(crate) const KEEP_NEWEST: Rpc<VersionWithBlobs, ()> = Rpc::new("home_version");
type VersionWithBlobs = (AsJson<(PlacementUnit, NewestVersion)>, Vec<EnclosedBlob>);
const REPORT_TIMEOUT: Duration = Duration::from_secs(2);
/// So that the reports fit into one message.
const REPORTS_AT_ONCE_MAX: usize = 200;
/// For work on a whole home folder, which may wait for running calls.
const WORK_TIMEOUT: Duration = Duration::from_secs(3_600);
const PIECE_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum PlacementRequest {
    /// For each server and time of its registration, a [`NodeReport`]; none for a server that the node does not know, or is still
    /// checking.
    Reports(Vec<(PlacementUnit, Timestamp)>),
    /// Waits until the server, which left the node by this epoch, has no process there. Then, a last [`HomeCopy`], if it has a home.
    Release(PlacementUnit, Epoch),
    /// A [`HomeCopy`] of the home that the node holds, as it is now, if there is one.
    Copy(PlacementUnit),
    /// Has the node get this copy.
    Keep(PlacementUnit, HomeCopy),
    /// The bytes of a copy from an offset on, as they are.
    Piece(PlacementUnit, BlobId, u64),
    /// Has the holder of the server's files bring back the last copy that was made between calls.
    Revert(PlacementUnit),
    /// For each server of the node, its [`LocalFacts`].
    Facts(Vec<PlacementUnit>),
    /// Has the leader place a share. From format 7 on, as all requests about shares are.
    Place(PlacementUnit),
    /// A [`HomeCopy`] of the node's earliest snapshot of a share from this time on, if there is one.
    Snapshot(PlacementUnit, Timestamp),
    /// Has the holder of a share bring back its homes of the first time, and keep the replaced ones under the second.
    RestoreSnapshot(PlacementUnit, Timestamp, Timestamp),
    /// A [`HomeCopy`] of this record's copy with its newer versions. The node accepts no further ones of that claim.
    CloseNewest(PlacementUnit, Box<FilesRecord>),
}

pub(crate) fn json(value: &impl Serialize) -> Result<Bytes, PlacementError> {
    Ok(encode(&AsJson(value)).map_err(ClusterError::Refused)?)
}

/// Sends requests to other nodes.
#[derive(Clone, Copy)]
pub(crate) struct PeerRequester<'a> {
    pub cluster: &'a ClusterHandle,
}

impl PeerRequester<'_> {
    pub async fn release_at(
        self,
        node: NodeId,
        server: &PlacementUnit,
        epoch: Epoch,
    ) -> Result<Option<HomeCopy>, PlacementError> {
        self.ask(node, PlacementRequest::Release(server.clone(), epoch))
            .await
    }

    pub async fn copy_at(
        self,
        node: NodeId,
        server: &PlacementUnit,
    ) -> Result<Option<HomeCopy>, PlacementError> {
        self.ask(node, PlacementRequest::Copy(server.clone())).await
    }

    pub async fn replicate_to(
        self,
        node: NodeId,
        server: &PlacementUnit,
        copy: HomeCopy,
    ) -> Result<(), PlacementError> {
        self.ask(node, PlacementRequest::Keep(server.clone(), copy)).await
    }

    pub async fn keep_newest_at(
        self,
        node: NodeId,
        server: &PlacementUnit,
        version: NewestVersion,
        enclosed: Vec<EnclosedBlob>,
    ) -> Result<(), PlacementError> {
        let request = (AsJson((server.clone(), version)), enclosed);
        let deadline = Deadline::within(WORK_TIMEOUT);
        Ok(self
            .cluster
            .ask_node(node, KEEP_NEWEST, &request, deadline)
            .await?)
    }

    pub async fn close_newest_at(
        self,
        node: NodeId,
        server: &PlacementUnit,
        files: &FilesRecord,
    ) -> Result<HomeCopy, PlacementError> {
        self.ask(
            node,
            PlacementRequest::CloseNewest(server.clone(), Box::new(files.clone())),
        )
        .await
    }

    pub async fn revert_at(self, node: NodeId, server: &PlacementUnit) -> Result<(), PlacementError> {
        self.ask(node, PlacementRequest::Revert(server.clone())).await
    }

    pub async fn snapshot_at(
        self,
        node: NodeId,
        share: &PlacementUnit,
        at: Timestamp,
    ) -> Result<Option<HomeCopy>, PlacementError> {
        self.ask(node, PlacementRequest::Snapshot(share.clone(), at))
            .await
    }

    pub async fn restore_snapshot_at(
        self,
        node: NodeId,
        share: &PlacementUnit,
        at: Timestamp,
        kept_as: Timestamp,
    ) -> Result<(), PlacementError> {
        self.ask(
            node,
            PlacementRequest::RestoreSnapshot(share.clone(), at, kept_as),
        )
        .await
    }

    /// Failures are ignored, because a start that waits for the placement asks again.
    pub async fn ask_for_placement(self, share: &PlacementUnit) {
        if let Some(leader) = self.cluster.log().and_then(|log| log.status().leader) {
            let asking = self.ask::<()>(leader, PlacementRequest::Place(share.clone()));
            let _ = tokio::time::timeout(REPORT_TIMEOUT, asking).await;
        }
    }

    /// Asks for work on a server's files.
    async fn ask<A: DeserializeOwned>(
        self,
        node: NodeId,
        question: PlacementRequest,
    ) -> Result<A, PlacementError> {
        let question = AsJson(question);
        let deadline = Deadline::within(WORK_TIMEOUT);
        let AsJson(answer) = self
            .cluster
            .ask_node(node, Rpc::new(METHOD), &question, deadline)
            .await?;
        Ok(answer)
    }

    pub async fn reports_of(
        self,
        node: NodeId,
        servers: &[ServerRequirements],
    ) -> Result<Vec<Option<NodeReport>>, PlacementError> {
        let mut reports = Vec::with_capacity(servers.len());
        for servers in servers.chunks(REPORTS_AT_ONCE_MAX) {
            let servers = servers
                .iter()
                .map(|needs| (needs.name.clone(), needs.registered_at));
            let question = AsJson(PlacementRequest::Reports(servers.collect()));
            let asking = self.cluster.ask_node(
                node,
                Rpc::new(METHOD),
                &question,
                Deadline::within(REPORT_TIMEOUT),
            );
            let answer: AsJson<Vec<Option<NodeReport>>> = asking.await?;
            reports.extend(answer.0);
        }
        Ok(reports)
    }

    pub async fn facts_of(
        self,
        node: NodeId,
        servers: &[PlacementUnit],
    ) -> Result<Vec<LocalFacts>, PlacementError> {
        let mut facts = Vec::with_capacity(servers.len());
        for servers in servers.chunks(REPORTS_AT_ONCE_MAX) {
            let question = AsJson(PlacementRequest::Facts(servers.to_vec()));
            let deadline = Deadline::within(REPORT_TIMEOUT);
            let answer: AsJson<Vec<LocalFacts>> = self
                .cluster
                .ask_node(node, Rpc::new(METHOD), &question, deadline)
                .await?;
            facts.extend(answer.0);
        }
        Ok(facts)
    }

    pub async fn piece_of(
        self,
        node: NodeId,
        server: &PlacementUnit,
        id: &BlobId,
        offset: u64,
    ) -> Result<Bytes, PlacementError> {
        let question = json(&PlacementRequest::Piece(server.clone(), id.clone(), offset))?;
        let deadline = Deadline::within(PIECE_TIMEOUT);
        Ok(self
            .cluster
            .ask_node_bytes(node, METHOD, question, deadline)
            .await?)
    }
}
