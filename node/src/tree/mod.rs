//! The supervision tree of a node: its actors, the order in which they start, and their dependencies. They stop in the reverse
//! order.
//!
//! # Layout
//! - here: the life of a node: store, then cluster, then services, and back;
//! - `cluster`: the node's membership; `services`: the actors that do its work;
//! - `ports`, `settings`: the input of the actors; `error`: why a node does not start;
//! - `routing`, `builtin`, `sealer`, `sources`, `key_peers`: services that depend on several others;
//!   `media`: speech, vision and embeddings; `documents`: parsing of files; `telemetry`: export of traces, metrics and logs.
//!
//! A start waits for the disk as little as possible: files that an earlier start has synced are not synced again, and
//! the start is counted (`cluster/node.json`) while the store opens.

mod builtin;
mod cluster;
mod documents;
mod error;
mod introductions;
mod key_peers;
mod media;
mod ports;
mod routing;
mod screen;
mod sealer;
pub(crate) mod services;
mod settings;
mod sources;
mod telemetry;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::stored_trees;
use secrecy::SecretString;
use tokio::time::Instant;
use troupe_runtime::blocking;

use troupe_blobs::BlobService;
use troupe_cluster::StartedCluster;
use troupe_cluster::identity::NodeRecord;
use troupe_cluster::log::LogHandle;
use troupe_connections::upstream::NodeMemory;
use troupe_identity::access::{self, FirstStart};
use troupe_processes::process::orphans;
use troupe_protocol::{cluster::NodeName, observe::ExitReason};
use troupe_runtime::result_memory;
use troupe_runtime::{
    ActorPath, ChildSpec, Deadline, RestartStrategy, Root, SupervisorHandle, SupervisorSpec, System,
    SystemConfig,
};
use troupe_secrets::vault;
use troupe_store::{DataFolder, Store, StoreError};

pub use error::{REMOVED, StartError};
pub use media::{model_folders, models};

use cluster::{JoinInput, JoinedCluster};
use services::ServiceDependencies;
use troupe_config::Config;
use troupe_edge::peer::PeerClient;
use troupe_edge_api::{ApiState, rest::blobs::PeerTransport};

/// Start timeout of a child of the root. A child may still rebuild its state afterwards.
const CHILD_START_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(30);

pub struct Node {
    /// The settings, and the handles of all services.
    pub state: ApiState,
    pub data: PathBuf,
    /// The administrator key that this start has created: the first one of the cluster, or that of a machine that has joined.
    pub first_start: Option<FirstStart>,
    /// Whether this start brought the node into a cluster of others.
    pub has_joined: bool,
    foundation: BaseServices,
}

impl Node {
    /// Starts all parts of a node; with a join string, in the cluster of the string. Returns before all parts have rebuilt their
    /// state, which `/readyz` reports.
    ///
    /// # Errors
    /// When the data folder or a port is not available, or the cluster rejects the node.
    pub async fn start(mut config: Config, join: Option<SecretString>) -> Result<Self, StartError> {
        let data = config.data_dir()?;
        let (store, restarted) = open_store(&data, config.node.name.chosen().cloned()).await?;
        let listener = ports::listen(&mut config)?;
        let port = ports::node_port(&config.cluster, &store).await?;
        let memory_bytes = NodeMemory::measure().map(|memory| memory.limit_bytes as usize);
        result_memory::set_budget(memory_bytes, config.upstream.message_bytes_max.count());
        let system = System::new(SystemConfig::default());
        let top = ActorPath::new("node");
        let JoinedCluster {
            started,
            record,
            has_joined,
        } = cluster::enter(JoinInput {
            config: &config,
            data: &data,
            store: &store,
            system: &system,
            path: top.child("cluster"),
            restarted,
            port,
            join: join.as_ref(),
        })
        .await?;
        let StartedCluster {
            handle: cluster,
            child,
            http,
            identity,
            links,
            log,
            ..
        } = started;
        // The log runs before the services, because they write through it.
        let spec = SupervisorSpec::new(&system, top.clone())
            .strategy(RestartStrategy::OneForOne)
            .intensity(settings::intensity(&config))
            .child(child);
        let supervisor = spec.handle();
        let root = system
            .start(spec)
            .await
            .map_err(|error| StartError::Tree(error.to_string()))?;
        let foundation = BaseServices {
            log: log.clone(),
            store: store.clone(),
            root,
        };
        let raised = async {
            cluster::catch_up(&cluster, &log, &links).await?;
            let node_name = cluster::name_of(&cluster, &record, &config)?;
            let first_start = prepare(&store, &node_name, has_joined).await?;
            let transport = Arc::new(PeerTransport(PeerClient::new(cluster.clone())));
            let ground = ServiceDependencies {
                system: &system,
                top: &top,
                store: &store,
                blobs: BlobService::new(&store, cluster.clone(), transport),
                cluster,
                cluster_key: identity.cluster_key(),
                node_name,
                generation: record.generation,
                listener,
            };
            let (state, children) = services::build(config, &ground, http).await?;
            start_all(&supervisor, children).await?;
            Ok((state, first_start))
        };
        match raised.await {
            Ok((state, first_start)) => Ok(Self {
                state,
                data,
                first_start,
                has_joined,
                foundation,
            }),
            Err(error) => {
                foundation.dismantle().await;
                Err(error)
            }
        }
    }

    /// Waits until the tree ends by itself, which happens only when a supervisor gives up.
    pub async fn ended(&mut self) -> ExitReason {
        self.foundation.root.ended().await
    }

    /// Waits until the cluster has removed this node.
    pub fn removed(&self) -> impl Future<Output = ()> + use<> {
        cluster::removed(self.state.cluster.clone())
    }

    /// Waits until a write to the disk has failed. From then on the node only serves reads.
    pub fn store_failed(&self) -> impl Future<Output = StoreError> + use<> {
        let mut failure = self.foundation.store.failure();
        async move {
            let failed = failure.wait_for(Option::is_some).await;
            let error = failed.ok().and_then(|error| error.clone());
            match error {
                Some(error) => error,
                None => std::future::pending().await, // the store was closed
            }
        }
    }

    /// Stops in order: other nodes take over the work of this node, new requests are refused, running requests finish, and all
    /// actors stop.
    pub async fn shutdown(self) -> ExitReason {
        self.state.leaving.cancel();
        let drain_within = self.state.config.cluster.drain_timeout_ms.millis();
        cluster::hand_over(&self.state.cluster, drain_within).await;
        // While other nodes can still fetch files from this one.
        let kept = self.state.guards.stored_results();
        kept.wait_for_ends(Deadline::within(LONG_CALLS_TIMEOUT)).await;
        let deadline = Instant::now() + self.state.config.node.shutdown_timeout_ms.millis();
        self.state.stopping.cancel();
        // Forwarded requests of other nodes count as running requests.
        let connections = || self.state.connections.open() + self.state.peer_connections.open();
        let drained = async {
            while connections() > 0 {
                tokio::time::sleep(std::time::Duration::from_millis(10)).await;
            }
        };
        if tokio::time::timeout_at(deadline, drained).await.is_err() {
            tracing::warn!(
                connections = connections(),
                "closing connections that did not end in time"
            );
        }
        if !matches!(
            tokio::time::timeout(LONG_CALLS_TIMEOUT, kept.give_up_running()).await,
            Ok(Ok(()))
        ) {
            tracing::warn!("cannot store yet that the running long calls have an unknown outcome");
        }
        self.foundation.dismantle().await
    }
}

/// Timeout for each step of a shutdown that concerns long calls.
const LONG_CALLS_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(2);

/// The parts that start before the services and stop after them.
struct BaseServices {
    store: Store,
    log: LogHandle,
    root: Root,
}

impl BaseServices {
    /// Stops all actors and then the log, and releases the data folder.
    async fn dismantle(self) -> ExitReason {
        let reason = self.root.shutdown().await;
        self.log.shut_down().await;
        self.store.end_replication();
        reason
    }
}

/// Opens the store and, because both wait for the disk, counts the start at the same time; that of a node that has never
/// been started is counted later, when the store tells what it knows of it.
async fn open_store(data: &Path, name: Option<NodeName>) -> Result<(Store, Option<NodeRecord>), StartError> {
    let ended = |panic: tokio::task::JoinError| {
        StartError::Tree(format!("internal error while opening the data folder ({panic})"))
    };
    let path = data.to_owned();
    let folder = blocking(move || DataFolder::take(&path));
    let folder = folder.await.map_err(ended)??;
    let path = data.to_owned();
    let record = blocking(move || NodeRecord::begin_next_start(&path, name));
    // Before servers start again. The lock guarantees that no other node runs them.
    let path = data.to_owned();
    let orphans = blocking(move || orphans::end_orphans(&path));
    // Recovery after a crash reads the whole log, so it does not run on the runtime's threads.
    let store = blocking(move || {
        let store = Store::open_in(folder)?;
        stored_trees::open(&store)?;
        store.inspector().inspect_in_background();
        Ok::<_, StoreError>(store)
    });
    let (store, record, orphans) = tokio::join!(store, record, orphans);
    let orphans = orphans.map_err(ended)?;
    if !orphans.is_empty() {
        let programs = orphans.join(", ");
        tracing::warn!(%programs, "ended MCP server processes that were left over from the last run of this node");
    }
    Ok((store.map_err(ended)??, record.map_err(ended)??))
}

/// Creates the records that every cluster has, and a key for commands on this machine.
async fn prepare(
    store: &Store,
    node_name: &NodeName,
    has_joined: bool,
) -> Result<Option<FirstStart>, StartError> {
    if !has_joined {
        let replicated = [
            troupe_registry::TREES,
            vault::TREES,
            access::TREES,
            troupe_conversation::TREES,
        ]
        .concat();
        store.former_trees().adopt(&replicated).await?;
        let records = troupe_catalog::first_records(store)?;
        if let Some(first) = access::prepare(store, records).await? {
            return Ok(Some(first));
        }
    }
    // At every start, because the start of a joining node may have been interrupted.
    Ok(access::prepare_joined(store, node_name).await?)
}

async fn start_all(supervisor: &SupervisorHandle, children: Vec<ChildSpec>) -> Result<(), StartError> {
    for child in children {
        let started = supervisor.start_child(child, Deadline::within(CHILD_START_TIMEOUT));
        started
            .await
            .map_err(|error| StartError::Tree(error.to_string()))?;
    }
    Ok(())
}
