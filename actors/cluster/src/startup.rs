//! Starts the cluster on this node: creates its components and their supervision tree.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;
use tokio::time::Instant;
use troupe_protocol::cluster::frame::{ClusterTiming, WIRE_VERSION_MAX, WIRE_VERSION_MIN};
use troupe_protocol::cluster::{Member, MemberState, NodeLabels, Role};
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::id::{ActorPath, NodeId};
use troupe_runtime::clock;
use troupe_runtime::{ChildSpec, RestartStrategy, SupervisorSpec, System, boxed_future};
use troupe_store::life_cycle::PersonalData;
use troupe_store::{Store, StoreError, TypedTree};

use crate::addresses::{self, MemberSearch};
use crate::admission::Admission;
use crate::connectivity;
use crate::context::{ClusterContext, PeerAccess};
use crate::dispatcher::{EntityService, ObserveService, RequestHandler};
use crate::entrance::{self, EntranceDependencies, MembersOnly};
use crate::handle::ClusterHandle;
use crate::host::NewWork;
use crate::identity::{
    ClusterIdentity, EnrolError, IdentityError, JoinSecretSource, JoinString, JoiningNode, NodeRecord,
};
use crate::lease::{self, LeaseDependencies, LeaseHandle, LeaseHolder, LeaseService, LeaseTiming};
use crate::link::{self, HttpStream, LinkSettings, LinksHandle, NodeLinks, NodePort, Service};
use crate::log::{self, LogError, LogHandle, LogSettings};
use crate::membership::{self, DetectionTiming, MembershipHandle};
use crate::placement;
use crate::propagation::{self, ClusterLogWriter};
use crate::reception::JoinHandler;
use crate::rpc;
use crate::trust::TrustRenewer;

/// The dependencies of the cluster on this node.
pub struct ClusterDependencies {
    pub system: System,
    /// The path of the cluster's supervisor in the supervision tree.
    pub path: ActorPath,
    /// The data folder, which holds the identity.
    pub data: PathBuf,
    /// The store; from the start on, its replicated trees go through the log.
    pub store: Store,
    /// The node's ID, name and generation.
    pub record: NodeRecord,
    /// The bound port for other nodes.
    pub port: NodePort,
    /// Where other nodes reach this one, as `host:port`.
    pub cluster_address: String,
    /// Where people and clients reach it, as `host:port`.
    pub edge_address: String,
    /// The version of the program.
    pub version: String,
    /// The labels and the zone of this node.
    pub labels: NodeLabels,
    /// The join string, for a node that belongs to no cluster.
    pub join: Option<JoinString>,
    /// Where members may listen, as `host:port`. A node without a majority looks for them there.
    pub discovery: Vec<String>,
    /// The secrets with which other nodes may join without a join string, if that is enabled.
    pub join_secrets: Option<JoinSecretSource>,
    /// How long this node trusts its keys and rules without a majority.
    pub isolation_max: Duration,
    /// The settings of the components.
    pub settings: ClusterSettings,
}

/// The settings of the cluster's components.
#[derive(Debug, Clone, Default)]
pub struct ClusterSettings {
    /// The stall that the other settings tolerate.
    pub stall_tolerance: Duration,
    /// The settings that must be the same on all nodes.
    pub shared_timing: ClusterTiming,
    pub link: LinkSettings,
    pub log: LogSettings,
    pub lease: LeaseTiming,
    pub detection: DetectionTiming,
}

/// The cluster on this node; its actors start with `child`.
#[derive(Debug)]
pub struct StartedCluster {
    /// The interface for the rest of the node.
    pub handle: ClusterHandle,
    /// The actors, which must start before anything that writes to replicated trees.
    pub child: ChildSpec,
    /// Streams with HTTP requests from other nodes; the receiver serves them.
    pub http: mpsc::Receiver<HttpStream>,
    /// This node's identity; holds the cluster's key.
    pub identity: Arc<ClusterIdentity>,
    pub links: LinksHandle,
    pub log: LogHandle,
}

/// Why the cluster could not be started on this node.
#[derive(Debug, thiserror::Error)]
pub enum ClusterStartError {
    /// The identity cannot be read or made.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The cluster did not admit this node.
    #[error(transparent)]
    Enrol(#[from] EnrolError),
    /// The log cannot be opened.
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl Coded for ClusterStartError {
    fn code(&self) -> Code {
        match self {
            Self::Identity(error) => error.code(),
            Self::Enrol(error) => error.code(),
            Self::Log(error) => error.code(),
            Self::Store(error) => error.code(),
        }
    }
}

/// Whether this node founded or joined its cluster; kept in the store.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum JoinRecord {
    Founded,
    Joined { peers: BTreeMap<NodeId, String> },
}

const ENTRY_TREE: &str = "cluster";
const ENTRY_KEY: &str = "entry";

/// The tree that has the [`JoinRecord`] under [`ENTRY_KEY`].
pub(super) fn entry(store: &Store) -> Result<TypedTree<JoinRecord>, StoreError> {
    store.tree(ENTRY_TREE, 1, PersonalData::None)
}

/// Founds a cluster, joins one, or rejoins the one to which this node belongs.
#[boxed_future]
pub async fn start(parts: ClusterDependencies) -> Result<StartedCluster, ClusterStartError> {
    let (identity, entry) = enter(&parts).await?;
    let system = parts.system.clone();
    let path = parts.path.clone();
    let node_id = parts.record.id;
    let NodeLinks {
        handle: links,
        child: links_child,
        http,
    } = link::links(
        &system,
        path.child("links"),
        Arc::clone(&identity),
        parts.record.generation,
        parts.port.clone(),
        LinkSettings {
            timing: Some(parts.settings.shared_timing),
            ..parts.settings.link.clone()
        },
    );
    let log = LogHandle::open(
        node_id,
        parts.store.clone(),
        Arc::new(links.clone()),
        parts.settings.log.clone(),
    )
    .await?;
    if entry == JoinRecord::Founded {
        log.initialize().await?;
    }
    let holder = LeaseHolder::new(node_id, Arc::clone(&log.membership().borrow()));
    let shared = Arc::new(ClusterContext::new(holder.view()));
    parts.store.set_replication(Arc::new(ClusterLogWriter {
        log: log.clone(),
        shared: Arc::downgrade(&shared),
    }));
    connect(&parts, &identity, &links, &log, &shared);
    let lease = LeaseHandle::new(&system, path.child("lease"));
    let membership = MembershipHandle::new(&system, path.child("membership"));
    serve(&links, &log, &shared, &lease, &system, &path.child("dispatcher"));

    let handle = ClusterHandle::from(Arc::clone(&shared));
    observe(&handle, &log);
    let connectivity = connectivity_child(&parts, &handle);
    let lease_parts = LeaseDependencies {
        shared: Arc::clone(&shared),
        log: log.clone(),
        links: links.clone(),
        membership: membership.clone(),
        timing: LeaseTiming {
            silence_before_election: Duration::from_millis(parts.settings.log.election_max_ms),
            ..parts.settings.lease
        },
        own_round_at: Arc::new(Mutex::new(Instant::now())),
    };
    let entrance_parts = EntranceDependencies {
        cluster: handle.clone(),
        search: MemberSearch {
            discovery: parts.discovery.clone(),
            own: parts.port.address(),
        },
        log: log.clone(),
        links: links.clone(),
        trust: TrustRenewer::new(handle.clone(), &parts.store, parts.isolation_max)?,
        own: own_member(&parts),
        labels: parts.labels.clone(),
        is_founder: entry == JoinRecord::Founded,
        first_peers: match entry {
            JoinRecord::Founded => BTreeMap::new(),
            JoinRecord::Joined { peers } => peers,
        },
    };
    let spec = SupervisorSpec::new(&system, path.clone())
        .strategy(RestartStrategy::OneForOne)
        .child(links_child)
        .child(log::child(&system, path.child("log"), log.clone()))
        .child(membership::child(
            membership,
            log.clone(),
            links.clone(),
            parts.settings.detection,
        ))
        .child(lease::child(lease.clone(), lease_parts))
        .child(placement::child(&system, path.child("placement"), shared, lease))
        .child(connectivity)
        .child(entrance::child(&system, path.child("entrance"), entrance_parts));
    Ok(StartedCluster {
        handle,
        child: ChildSpec::supervisor(spec),
        http,
        identity,
        links,
        log,
    })
}

/// Gives the components access to other nodes, and installs the links' handler of joins and filter of peers.
fn connect(
    parts: &ClusterDependencies,
    identity: &Arc<ClusterIdentity>,
    links: &LinksHandle,
    log: &LogHandle,
    shared: &Arc<ClusterContext>,
) {
    let admission = Admission::new(
        Arc::clone(identity),
        log.clone(),
        parts.store.clone(),
        parts.settings.shared_timing,
    );
    links.enrol_with(Arc::new(JoinHandler {
        admission: admission.clone(),
        cluster: Arc::downgrade(shared),
        secrets: parts.join_secrets.clone(),
    }));
    let reach = PeerAccess {
        links: links.clone(),
        log: log.clone(),
        admission,
        cluster_address: parts.cluster_address.clone(),
        voters_max: parts.settings.log.voters_max,
        silent_after: parts.settings.detection.silent_after,
        stall_tolerance: parts.settings.stall_tolerance,
    };
    let _ = shared.reach.set(reach); // it is set only here
    links.guard_with(Arc::new(MembersOnly {
        own: shared.node_id,
        memberships: log.membership(),
        shared: Arc::downgrade(shared),
    }));
}

/// Loads this node's identity; without one, founds or joins a cluster.
async fn enter(parts: &ClusterDependencies) -> Result<(Arc<ClusterIdentity>, JoinRecord), ClusterStartError> {
    let kept = entry(&parts.store)?;
    let node = parts.record.id;
    if let Some(identity) = ClusterIdentity::load(&parts.data, node)? {
        if parts.join.is_some() {
            tracing::warn!("this node already belongs to a cluster, so the join string is ignored");
        }
        // Without an entry, the node joined but stopped before it could store its peers. The other nodes dial
        // it.
        let entry = kept.get(ENTRY_KEY)?.unwrap_or(JoinRecord::Joined {
            peers: BTreeMap::new(),
        });
        return Ok((identity, entry));
    }
    let Some(join) = &parts.join else {
        kept.put(ENTRY_KEY, &JoinRecord::Founded).await?;
        return Ok((ClusterIdentity::create(&parts.data, node)?, JoinRecord::Founded));
    };
    let applicant = JoiningNode {
        node,
        name: parts.record.name.clone(),
        generation: parts.record.generation,
        version: parts.version.clone(),
        wire_versions: (WIRE_VERSION_MIN, WIRE_VERSION_MAX),
        cluster_address: parts.cluster_address.clone(),
        edge_address: parts.edge_address.clone(),
        timing: Some(parts.settings.shared_timing),
    };
    let (identity, grant) = ClusterIdentity::enrol(&parts.data, &applicant, join).await?;
    let others = grant.members.into_iter().filter(|member| member.id != node);
    let entry = JoinRecord::Joined {
        peers: others.map(|member| (member.id, member.cluster_address)).collect(),
    };
    kept.put(ENTRY_KEY, &entry).await?;
    Ok((identity, entry))
}

fn own_member(parts: &ClusterDependencies) -> Member {
    Member {
        id: parts.record.id,
        name: parts.record.name.clone(),
        generation: parts.record.generation,
        role: Role::Voter,
        state: MemberState::Up,
        cluster_address: parts.cluster_address.clone(),
        edge_address: parts.edge_address.clone(),
        version: parts.version.clone(),
        joined_at: clock::now(),
    }
}

fn serve(
    links: &LinksHandle,
    log: &LogHandle,
    shared: &Arc<ClusterContext>,
    lease: &LeaseHandle,
    system: &System,
    path: &ActorPath,
) {
    links.serve(Service::Log, Arc::new(log.clone()));
    links.serve(Service::Lease, Arc::new(LeaseService(lease.clone())));
    let answerer = RequestHandler {
        shared: Arc::clone(shared),
        system: system.clone(),
        path: path.clone(),
    };
    links.serve(Service::Observe, Arc::new(ObserveService(answerer.clone())));
    links.serve(Service::Entity, Arc::new(EntityService(answerer)));
}

fn connectivity_child(parts: &ClusterDependencies, handle: &ClusterHandle) -> ChildSpec {
    let path = parts.path.child("connectivity");
    let settings = &parts.settings;
    let noticed_within = settings.lease.lasts.max(settings.detection.silent_after);
    connectivity::child(&parts.system, path, handle.clone(), noticed_within)
}

/// Answers what other nodes ask about this one.
fn observe(handle: &ClusterHandle, log: &LogHandle) {
    serve_placed_counts(handle);
    serve_finish_work(handle);
    addresses::serve(handle);
    propagation::serve(handle, log);
    lease::serve_leaders(handle, log);
}

fn serve_placed_counts(handle: &ClusterHandle) {
    handle.serve_with(
        rpc::PLACED_COUNTS,
        &handle.shared.to_arc(),
        |shared, (), _| async move { Ok(shared.hosts.counts()) },
    );
}

/// Has this node finish its running work when another node is about to drain it.
fn serve_finish_work(handle: &ClusterHandle) {
    for (rpc, new_work) in [
        (rpc::FINISH_WORK, NewWork::Waits),
        (rpc::AWAIT_WORK, NewWork::Runs),
    ] {
        handle.serve_with(
            rpc,
            &handle.shared.to_arc(),
            move |shared, (), context| async move {
                shared.hosts.finish_work(new_work, context.deadline).await;
                Ok(true)
            },
        );
    }
}
