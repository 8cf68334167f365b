//! Fetching blobs from other nodes. The nodes are asked in turn, and a blob counts only if it matches its digest.

use std::collections::HashSet;
use std::fs::File;
use std::io;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};
use parking_lot::Mutex;
use tokio::time::timeout_at;
use troupe_protocol::id::NodeId;
use troupe_runtime::{Deadline, boxed_future};
use troupe_store::{BLOB_BYTES_MAX, BlobId};

use crate::unfinished::UnfinishedFile;
use crate::{BlobError, BlobPins, BlobService, id_of};

/// Timeout for one blob from one node.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
const REQUESTS_AT_ONCE_MAX: usize = 8;
/// Fetched blobs that become durable together.
const COMMITTED_TOGETHER_MAX: usize = 128;
/// Received bytes are written to the disk once there are so many.
const BUFFER_BYTES: usize = 1024 * 1024;

/// The content of a blob, as it arrives.
pub type BlobStream = BoxStream<'static, io::Result<Bytes>>;

/// The way to the blobs of other nodes.
pub trait BlobTransport: Send + Sync + 'static {
    /// Requests a blob; `None` if the node does not have it.
    fn request(
        &self,
        from: NodeId,
        id: &BlobId,
        deadline: Deadline,
    ) -> BoxFuture<'static, io::Result<Option<BlobStream>>>;
}

/// Where the content of a blob goes.
trait BlobDestination: Send + Sync {
    type Received: Send;

    /// Reads a response to its end; `None` if the content does not match the digest.
    fn receive<'a>(
        &'a self,
        id: &'a BlobId,
        response: BoundedResponse,
    ) -> BoxFuture<'a, Result<Option<Self::Received>, TransferError>>;
}

enum TransferError {
    /// Another node may do better.
    Peer(io::Error),
    /// No other node can help.
    Local(BlobError),
}

impl From<BlobError> for TransferError {
    fn from(error: BlobError) -> Self {
        Self::Local(error)
    }
}

/// A response within the limits of time and size.
struct BoundedResponse {
    pieces: BlobStream,
    deadline: Deadline,
    received_bytes: usize,
}

impl BoundedResponse {
    /// Fills the buffer up to at least this size. Returns whether the content has ended before.
    async fn fill(&mut self, buffer: &mut Vec<u8>, bytes: usize) -> Result<bool, TransferError> {
        while buffer.len() < bytes {
            let next = timeout_at(self.deadline.instant(), self.pieces.next()).await;
            let Some(piece) = next.map_err(|late| TransferError::Peer(late.into()))? else {
                return Ok(true);
            };
            let piece = piece.map_err(TransferError::Peer)?;
            self.received_bytes += piece.len();
            if self.received_bytes > BLOB_BYTES_MAX {
                return Err(TransferError::Peer(io::ErrorKind::FileTooLarge.into()));
            }
            buffer.extend_from_slice(&piece);
        }
        Ok(false)
    }
}

struct ToMemory;

impl BlobDestination for ToMemory {
    type Received = Bytes;

    fn receive<'a>(
        &'a self,
        id: &'a BlobId,
        mut response: BoundedResponse,
    ) -> BoxFuture<'a, Result<Option<Bytes>, TransferError>> {
        Box::pin(async move {
            let mut content = Vec::new();
            response.fill(&mut content, usize::MAX).await?;
            let content = Bytes::from(content);
            let is_intact = id_of(&content).await == *id;
            Ok(is_intact.then_some(content))
        })
    }
}

struct ToDisk {
    service: BlobService,
    leaves_reserve: bool,
}

impl BlobDestination for ToDisk {
    type Received = UnfinishedFile;

    fn receive<'a>(
        &'a self,
        id: &'a BlobId,
        mut response: BoundedResponse,
    ) -> BoxFuture<'a, Result<Option<UnfinishedFile>, TransferError>> {
        let leaves_reserve = self.leaves_reserve;
        Box::pin(async move {
            let mut begun: Option<(UnfinishedFile, File)> = None;
            loop {
                let mut buffer = Vec::new();
                let has_ended = response.fill(&mut buffer, BUFFER_BYTES).await?;
                let write = move |service: &BlobService| {
                    if leaves_reserve {
                        service.reserve().check_space(buffer.len() as u64)?;
                    }
                    let (unfinished, mut file) = match begun {
                        Some(begun) => begun,
                        None => UnfinishedFile::create(service.files())?,
                    };
                    unfinished.append(&mut file, &buffer)?;
                    let found = has_ended.then(|| unfinished.id()).transpose()?;
                    Ok((unfinished, file, found))
                };
                let (unfinished, file, found) = self.service.in_background(write).await?;
                if let Some(found) = found {
                    return Ok((found == *id).then_some(unfinished));
                }
                begun = Some((unfinished, file));
            }
        })
    }
}

/// The nodes to ask. One that has failed goes to the end, so that only a few requests wait for a node that is down.
struct SourceNodes {
    nodes: Mutex<Vec<NodeId>>,
    /// For all requests together.
    deadline: Option<Deadline>,
}

impl SourceNodes {
    fn new(nodes: &[NodeId], deadline: Option<Deadline>) -> Self {
        Self {
            nodes: Mutex::new(nodes.to_vec()),
            deadline,
        }
    }
}

impl BlobService {
    /// Makes sure that this node has a blob intact: fetches it, durably, from the first of `nodes` that has it. The caller needs or
    /// has pinned the blob.
    ///
    /// # Errors
    /// [`BlobError::Missing`], or when the disk fails.
    #[boxed_future]
    pub async fn fetch(&self, id: &BlobId, nodes: &[NodeId], deadline: Deadline) -> Result<(), BlobError> {
        let pins = self.pin(std::slice::from_ref(id));
        let wanted = id.clone();
        let is_intact = move |service: &Self| Ok(service.open_intact(&wanted)?.is_some());
        if self.in_background(is_intact).await? {
            return Ok(());
        }
        let destination = ToDisk {
            service: self.clone(),
            leaves_reserve: false,
        };
        let sources = SourceNodes::new(nodes, Some(deadline));
        let file = self.receive(id, &sources, &destination).await?;
        self.commit_fetched(vec![(id.clone(), file)], pins).await
    }

    /// Pins all these blobs, and fetches the missing ones, durably, from the first of `nodes` that has each. Each request has its own
    /// timeout.
    ///
    /// # Errors
    /// [`BlobError::Missing`], or when the blobs would use the disk's reserve, or the disk fails.
    #[boxed_future]
    pub async fn fetch_all(&self, ids: &[BlobId], nodes: &[NodeId]) -> Result<BlobPins, BlobError> {
        let pins = self.pin(ids);
        let fetched = self.fetch_missing(ids, nodes).await;
        fetched.map_err(|error| self.reserve().as_lack_of_space(error))?;
        Ok(pins)
    }

    async fn fetch_missing(&self, ids: &[BlobId], nodes: &[NodeId]) -> Result<(), BlobError> {
        let mut missing: HashSet<BlobId> = ids.iter().cloned().collect();
        let find_missing = move |service: &Self| {
            missing.retain(|id| !service.is_on_disk(id));
            service.commit(&[])?;
            Ok(Vec::from_iter(missing))
        };
        let missing = self.in_background(find_missing).await?;
        let mut others = nodes.to_vec();
        others.retain(|node| *node != self.0.cluster.node_id());
        let sources = &SourceNodes::new(&others, None);
        let destination = &ToDisk {
            service: self.clone(),
            leaves_reserve: true,
        };
        for group in missing.chunks(COMMITTED_TOGETHER_MAX) {
            let mut requests = Vec::new();
            for id in group {
                requests.push(async move {
                    let file = self.receive(id, sources, destination).await?;
                    Ok::<_, BlobError>((id.clone(), file))
                });
            }
            let responses = stream::iter(requests).buffer_unordered(REQUESTS_AT_ONCE_MAX);
            let written: Vec<(BlobId, UnfinishedFile)> = responses.try_collect().await?;
            self.commit_fetched(written, self.pin(group)).await?;
        }
        Ok(())
    }

    /// The commit holds pins of its own, because it goes on when its caller is cancelled.
    async fn commit_fetched(
        &self,
        written: Vec<(BlobId, UnfinishedFile)>,
        pins: BlobPins,
    ) -> Result<(), BlobError> {
        let commit = move |service: &Self| {
            let _pinned = pins;
            Ok(service.commit(&written)?)
        };
        self.in_background(commit).await
    }

    /// The content of a blob from the first of `nodes` that has it. This node does not store it.
    ///
    /// # Errors
    /// [`BlobError::Missing`].
    #[boxed_future]
    pub async fn read_from(
        &self,
        id: &BlobId,
        nodes: &[NodeId],
        deadline: Deadline,
    ) -> Result<Bytes, BlobError> {
        let sources = SourceNodes::new(nodes, Some(deadline));
        self.receive(id, &sources, &ToMemory).await
    }

    /// The other nodes that are up, for blobs that every node keeps.
    pub fn other_nodes(&self) -> Vec<NodeId> {
        let membership = self.0.cluster.membership();
        let nodes = membership.eligible().map(|member| member.id);
        nodes.filter(|node| *node != self.0.cluster.node_id()).collect()
    }

    async fn receive<D: BlobDestination>(
        &self,
        id: &BlobId,
        sources: &SourceNodes,
        destination: &D,
    ) -> Result<D::Received, BlobError> {
        let nodes = sources.nodes.lock().clone();
        for node in nodes {
            let mut deadline = Deadline::within(self.0.cluster.with_stall(REQUEST_TIMEOUT));
            if let Some(of_all) = sources.deadline {
                deadline = deadline.earlier(of_all);
            }
            let received = match self.0.transport.request(node, id, deadline).await {
                Ok(Some(pieces)) => {
                    let response = BoundedResponse {
                        pieces,
                        deadline,
                        received_bytes: 0,
                    };
                    destination.receive(id, response).await
                }
                Ok(None) => continue,
                Err(error) => Err(TransferError::Peer(error)),
            };
            match received {
                Ok(Some(received)) => return Ok(received),
                Ok(None) => tracing::warn!(%node, %id, "another node has returned a damaged file"),
                Err(TransferError::Local(error)) => return Err(error),
                Err(TransferError::Peer(error)) => {
                    tracing::debug!(%node, %id, %error, "cannot fetch a file from another node");
                    sources.nodes.lock().sort_by_key(|other| *other == node);
                }
            }
        }
        Err(BlobError::Missing { id: id.clone() })
    }
}
