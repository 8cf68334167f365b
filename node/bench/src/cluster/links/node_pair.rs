//! Two nodes with a link between them.

use std::{
    net::SocketAddr,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::task::JoinSet;
use troupe_cluster::{
    identity::{
        ClusterIdentity, EnrolDesk, EnrolGrant, INVITATION_VALID_FOR, JoinRefusal, JoiningNode,
        KeyFingerprint, TokenHash,
    },
    link::{
        LinkContext, LinkService, LinkSettings, LinksHandle, NodePort, Peer, Service, ServiceError, links,
    },
};
use troupe_protocol::{
    cluster::Generation,
    id::{ActorPath, NodeId},
};
use troupe_runtime::clock;
use troupe_runtime::{ActorError, Deadline, Root, SupervisorSpec, System, SystemConfig};
use ulid::Ulid;

use super::{REQUEST_TIMEOUT, RequestTimes, load};

/// Large requests that compete with a small one: their number and size.
const BULK_REQUESTS: usize = 128;
const BULK_BYTES: usize = 256 * 1024;

struct EchoService;

impl LinkService for EchoService {
    fn ask(
        &self,
        _: NodeId,
        request: Bytes,
        _: LinkContext,
    ) -> BoxFuture<'static, Result<Bytes, ServiceError>> {
        Box::pin(std::future::ready(Ok(request)))
    }

    fn tell(&self, _: NodeId, _: Bytes) {}
}

/// Admits the second node.
struct AdmitAll;

impl EnrolDesk for AdmitAll {
    fn admit(
        &self,
        _: TokenHash,
        _: KeyFingerprint,
        _: JoiningNode,
    ) -> BoxFuture<'static, Result<EnrolGrant, JoinRefusal>> {
        Box::pin(std::future::ready(Ok(EnrolGrant::default())))
    }

    fn knows(&self, _: TokenHash) -> bool {
        true
    }
}

struct LinkedNode {
    links: LinksHandle,
    address: SocketAddr,
    root: Root,
}

pub struct NodePair {
    one: LinkedNode,
    two: LinkedNode,
    to: NodeId,
}

impl NodePair {
    pub async fn start(folder: &Path) -> Result<Self, ActorError> {
        let from = NodeId::from_ulid(Ulid(1));
        let to = NodeId::from_ulid(Ulid(2));
        let founder = ClusterIdentity::create(&folder.join("one"), from)?;
        let one = LinkedNode::start(Arc::clone(&founder)).await?;
        one.links.enrol_with(Arc::new(AdmitAll));
        let addresses = vec![one.address.to_string()];
        let (join, _) = founder.invite(addresses, clock::precise(), INVITATION_VALID_FOR)?;
        let applicant = JoiningNode {
            node: to,
            name: "two".parse()?,
            generation: Generation(1),
            version: String::new(),
            wire_versions: LinkSettings::default().wire_versions,
            cluster_address: String::new(),
            edge_address: String::new(),
            timing: None,
        };
        let (newcomer, _) = ClusterIdentity::enrol(&folder.join("two"), &applicant, &join).await?;
        let two = LinkedNode::start(newcomer).await?;
        let peer = Peer {
            id: to,
            address: two.address.to_string(),
        };
        one.links.connect_to(vec![peer]);
        let linked = async {
            while !one.links.is_up(to) {
                tokio::time::sleep(Duration::from_millis(2)).await;
            }
        };
        tokio::time::timeout(REQUEST_TIMEOUT, linked).await?;
        Ok(Self { one, two, to })
    }

    /// Sends this request from the first node to the second.
    pub fn asker(
        &self,
        request: Bytes,
    ) -> impl Fn() -> BoxFuture<'static, Result<usize, ActorError>> + Clone + Send + 'static {
        let links = self.one.links.clone();
        let to = self.to;
        move || {
            let links = links.clone();
            let request = request.clone();
            Box::pin(async move {
                let deadline = Deadline::within(REQUEST_TIMEOUT);
                let answer = links.ask(to, Service::Bench, request, deadline).await?;
                Ok(answer.len())
            })
        }
    }

    /// Sends a small request repeatedly while 32 MiB of large requests are in flight.
    pub async fn ask_behind_bulk(&self, small: Bytes, time: Duration) -> Result<RequestTimes, ActorError> {
        let is_over = Arc::new(AtomicBool::new(false));
        let mut bulk = JoinSet::new();
        let ask_large = self.asker(Bytes::from(vec![7; BULK_BYTES]));
        for _ in 0..BULK_REQUESTS {
            let ask_large = ask_large.clone();
            let is_over = Arc::clone(&is_over);
            bulk.spawn(async move {
                while !is_over.load(Ordering::Relaxed) {
                    ask_large().await?;
                }
                Ok::<_, ActorError>(())
            });
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
        let times = load(1, time, self.asker(small)).await;
        is_over.store(true, Ordering::Relaxed);
        for ended in bulk.join_all().await {
            ended?;
        }
        times
    }

    pub async fn stop(self) {
        self.one.root.shutdown().await;
        self.two.root.shutdown().await;
    }
}

impl LinkedNode {
    async fn start(identity: Arc<ClusterIdentity>) -> Result<Self, ActorError> {
        let system = System::new(SystemConfig::default());
        let port = NodePort::bind(SocketAddr::from(([127, 0, 0, 1], 0))).await?;
        let address = port.address();
        let path = ActorPath::new("node/links");
        let made = links(
            &system,
            path,
            identity,
            Generation(1),
            port,
            LinkSettings::default(),
        );
        made.handle.serve(Service::Bench, Arc::new(EchoService));
        let spec = SupervisorSpec::new(&system, ActorPath::new("node")).child(made.child);
        Ok(Self {
            links: made.handle,
            address,
            root: system.start(spec).await?,
        })
    }
}
