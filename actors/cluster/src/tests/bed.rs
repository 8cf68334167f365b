//! Nodes with hosts for placed actors, and a record of which node served which address and when.

mod host;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use secrecy::ExposeSecret;
use tempfile::TempDir;
use tokio::task::JoinSet;
use tokio::time::Instant;
use troupe_protocol::cluster::{Address, EntityKind, Member, MemberState, NodeLabels, Role};
use troupe_protocol::id::{ActorPath, NodeId};
use troupe_runtime::blocking;

use host::{Account, Host, StoppedNode};

use crate::identity::{JoinString, NodeRecord};
use crate::link::{LinksHandle, NodePort, Peer, Service};
use crate::timing::unhurried;
use crate::{ClusterDependencies, ClusterError, ClusterHandle, start};
use troupe_runtime::testkit::PATIENCE;
pub use troupe_runtime::testkit::soon;
use troupe_runtime::{Deadline, Root, SupervisorSpec, System, SystemConfig};
use troupe_store::{Store, StoreError};

/// How many addresses there are. Node IDs are random: one of four nodes owns none in one of 100 million runs.
pub const KEYS: usize = 64;

pub fn address(key: usize) -> Address {
    Address::new(EntityKind::Conversation, format!("k{key}"))
}

/// Waits until a condition holds, and returns the time that this took.
pub async fn wait_until(holds: impl Fn() -> bool) -> Option<Duration> {
    let began = Instant::now();
    while began.elapsed() < PATIENCE {
        if holds() {
            return Some(began.elapsed());
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    None
}

pub struct Node {
    pub cluster: ClusterHandle,
    store: Option<Store>,
    data: TempDir,
    name: String,
    links: LinksHandle,
    root: Option<Root>,
}

impl Node {
    pub fn id(&self) -> NodeId {
        self.cluster.node_id()
    }
}

/// Opens a store as soon as the tasks of its former owner have released the folder.
async fn open_store(folder: PathBuf) -> Store {
    let began = Instant::now();
    loop {
        let folder = folder.clone();
        let opened = blocking(move || Store::open(&folder));
        match opened.await.unwrap() {
            Err(StoreError::InUse { .. }) if began.elapsed() < PATIENCE => {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            opened => return opened.unwrap(),
        }
    }
}

#[derive(Default)]
pub struct Bed {
    nodes: Vec<Node>,
    pub account: Account,
}

impl Bed {
    pub fn node(&self, number: usize) -> &Node {
        &self.nodes[number]
    }

    pub async fn found(&mut self, name: &str) {
        self.start(name, None).await.unwrap();
    }

    pub async fn join(&mut self, name: &str) {
        assert!(self.node(0).cluster.ready(soon()).await);
        let join = self.invitation(0).await;
        self.start(name, Some(join)).await.unwrap();
    }

    pub async fn invitation(&self, node: usize) -> String {
        let within = soon();
        let invited = self.node(node).cluster.operations().invite(within).await.unwrap();
        invited.join.expose_secret().to_owned()
    }

    pub async fn start(&mut self, name: &str, join: Option<String>) -> Result<(), String> {
        let data = tempfile::tempdir().unwrap();
        let node = self.run(name, data, join).await?;
        self.nodes.push(node);
        Ok(())
    }

    /// Starts the node with its folder again.
    pub async fn restart(&mut self, number: usize) {
        let former = self.nodes.remove(number);
        let node = self.run(&former.name, former.data, None).await.unwrap();
        self.nodes.insert(number, node);
    }

    async fn run(&self, name: &str, data: TempDir, join: Option<String>) -> Result<Node, String> {
        let system = System::new(SystemConfig::default());
        let folder = data.path().to_owned();
        let record = NodeRecord::begin_start(&folder, None, Some(name.parse().unwrap())).unwrap();
        let store = open_store(folder).await;
        let any: SocketAddr = ([127, 0, 0, 1], 0).into();
        let port = NodePort::bind(any).await.unwrap();
        let join: Option<JoinString> = join.map(|join| join.parse().unwrap());
        let parts = ClusterDependencies {
            isolation_max: Duration::from_secs(3_600),
            discovery: Vec::new(),
            system: system.clone(),
            path: ActorPath::new("node/cluster"),
            data: data.path().to_owned(),
            store: store.clone(),
            record,
            cluster_address: port.address().to_string(),
            port,
            edge_address: "127.0.0.1:1".to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            labels: NodeLabels::default(),
            join,
            join_secrets: None,
            settings: unhurried(),
        };
        let started = start(parts).await.map_err(|error| error.to_string())?;
        let host = Host {
            node: started.handle.node_id(),
            account: self.account.clone(),
        };
        started.handle.host(EntityKind::Conversation, Arc::new(host));
        let top = SupervisorSpec::new(&system, ActorPath::new("node")).child(started.child);
        let root = system.start(top).await.map_err(|error| error.to_string())?;
        Ok(Node {
            cluster: started.handle,
            store: Some(store),
            data,
            name: name.to_owned(),
            links: started.links,
            root: Some(root),
        })
    }

    pub async fn stop(&mut self, number: usize) {
        let node = &mut self.nodes[number];
        node.root.take().unwrap().shutdown().await;
        // The log keeps its files open until it has ended.
        if let Some(log) = node.cluster.log() {
            log.shut_down().await;
        }
        // A real node's process would exit. Here, reference cycles must be broken to release the folder.
        node.store.take().unwrap().end_replication();
        for service in [Service::Log, Service::Lease, Service::Entity, Service::Observe] {
            node.links.serve(service, Arc::new(StoppedNode));
        }
        node.links.enrol_with(Arc::new(StoppedNode));
        node.cluster = ClusterHandle::alone(node.id());
        tokio::time::sleep(Duration::from_millis(50)).await;
    }

    pub async fn end(&mut self) {
        for number in 0..self.nodes.len() {
            if self.nodes[number].root.is_some() {
                self.stop(number).await;
            }
        }
    }

    /// Waits until all nodes hold their leases and see this number of members up.
    pub async fn await_up(&self, members: usize) {
        let is_up = || {
            self.nodes.iter().all(|node| {
                let membership = node.cluster.membership();
                let up = membership
                    .members
                    .values()
                    .filter(|member| member.state == MemberState::Up);
                up.count() == members && node.cluster.holds_lease()
            })
        };
        let waited = wait_until(is_up).await;
        assert!(waited.is_some(), "{}", self.describe().await);
    }

    /// Waits until this number of members votes, by their roles and by the log's own configuration.
    pub async fn await_voters(&self, voters: usize) {
        let votes = || {
            self.nodes.iter().all(|node| {
                let membership = node.cluster.membership();
                let voting = membership
                    .members
                    .values()
                    .filter(|member| member.role == Role::Voter);
                let configured = node.cluster.log().map(|log| log.status().voters as usize);
                voting.count() == voters && configured == Some(voters)
            })
        };
        let waited = wait_until(votes).await;
        assert!(waited.is_some(), "{}", self.describe().await);
    }

    /// How often the first three nodes have lost their leases.
    pub fn lapses(&self) -> u64 {
        self.nodes.iter().take(3).map(|node| node.cluster.lapses()).sum()
    }

    pub async fn describe(&self) -> String {
        let mut text = String::new();
        for node in &self.nodes {
            text += &format!("{}: {:#?}\n", node.name, node.cluster.status().await);
        }
        text
    }

    /// Waits until a node serves each address.
    pub async fn settle_in(&self) {
        for key in 0..KEYS {
            self.ask(0, key, soon()).await.unwrap();
        }
    }

    pub async fn ask(&self, node: usize, key: usize, deadline: Deadline) -> Result<NodeId, ClusterError> {
        self.node(node).cluster.ask(&address(key), &(), deadline).await
    }

    /// A key that the node owns.
    pub async fn key_of(&self, number: usize) -> usize {
        for key in 0..KEYS {
            let owner = self.ask(number, key, soon()).await.unwrap();
            if owner == self.node(number).id() {
                return key;
            }
        }
        panic!("{} owns nothing", self.node(number).name);
    }

    pub async fn leader_or_follower(&self, is_leader: bool) -> usize {
        let leaders = self.node(0).cluster.log().unwrap().leader();
        let leader = leaders.borrow().unwrap().0;
        let found = (0..self.nodes.len()).find(|number| (self.node(*number).id() == leader) == is_leader);
        found.unwrap()
    }

    /// Cuts a node off from all others.
    pub fn isolate(&self, number: usize) {
        self.node(number).links.connect_to(Vec::new());
    }

    pub fn reconnect(&self, number: usize) {
        let own = self.node(number).id();
        let membership = self.node(number).cluster.membership();
        let peer = |member: &Member| Peer {
            id: member.id,
            address: member.cluster_address.clone(),
        };
        let peers = membership
            .members
            .values()
            .filter(|member| member.id != own)
            .map(peer);
        self.node(number).links.connect_to(peers.collect());
    }

    /// Sends requests for all addresses from every node, continuously.
    pub fn load(&self) -> Load {
        let load = Load {
            tasks: JoinSet::new(),
            answered: Arc::default(),
            failed: Arc::default(),
            is_over: Arc::default(),
        };
        self.nodes.iter().fold(load, |mut load, node| {
            let cluster = node.cluster.clone();
            let answered = Arc::clone(&load.answered);
            let failed = Arc::clone(&load.failed);
            let is_over = Arc::clone(&load.is_over);
            load.tasks.spawn(async move {
                for key in (0..KEYS).cycle() {
                    if is_over.load(Ordering::Relaxed) {
                        break;
                    }
                    let within = soon();
                    let answer: Result<NodeId, _> = cluster.ask(&address(key), &(), within).await;
                    match answer {
                        Ok(_) => answered.fetch_add(1, Ordering::Relaxed),
                        Err(_) => failed.fetch_add(1, Ordering::Relaxed),
                    };
                    tokio::time::sleep(Duration::from_millis(20)).await;
                }
            });
            load
        })
    }
}

pub struct Load {
    tasks: JoinSet<()>,
    answered: Arc<AtomicU64>,
    failed: Arc<AtomicU64>,
    is_over: Arc<AtomicBool>,
}

impl Load {
    pub fn failures(&self) -> u64 {
        self.failed.load(Ordering::Relaxed)
    }

    /// Waits until this many more requests are answered.
    pub async fn await_answers(&self, more: u64) {
        let answered = || self.answered.load(Ordering::Relaxed);
        let wanted = answered() + more;
        assert!(
            wait_until(|| answered() >= wanted).await.is_some(),
            "{}",
            answered()
        );
    }

    pub async fn stop(mut self) {
        self.is_over.store(true, Ordering::Relaxed);
        while self.tasks.join_next().await.is_some() {}
    }
}
