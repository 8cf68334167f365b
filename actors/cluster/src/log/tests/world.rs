//! Nodes with real stores, connected by a network in memory.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{RecvTimeoutError, sync_channel};
use std::time::{Duration, Instant};

use tempfile::TempDir;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use troupe_protocol::cluster::{Generation, Member, MemberState, Role};
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_runtime::testkit::PATIENCE;
use troupe_store::life_cycle::LifeCycle;
use troupe_store::{ReplicatedTree, Store, StoreError};

use super::super::*;
use super::faulty_network::{MemoryTransport, Network, RunningLog};

/// A wait that takes longer than this ends the test process.
const HANGS_AFTER: Duration = Duration::from_secs(240);

pub fn id(number: u128) -> NodeId {
    NodeId::from_ulid(ulid::Ulid(number))
}

pub fn within(seconds: u64) -> Deadline {
    Deadline::within(Duration::from_secs(seconds))
}

pub fn member(number: u128) -> Member {
    Member {
        id: id(number),
        name: format!("node-{number}").parse().unwrap(),
        generation: Generation(1),
        role: if number == 1 { Role::Voter } else { Role::Learner },
        state: MemberState::Up,
        cluster_address: format!("127.0.0.1:{number}"),
        edge_address: String::new(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        joined_at: Timestamp::from_unix_ms(number as i64),
    }
}

pub fn unhurried() -> LogSettings {
    crate::timing::unhurried().log
}

pub struct Node {
    pub log: LogHandle,
    pub store: Store,
    tasks: JoinSet<()>,
}

impl Node {
    pub fn values(&self) -> ReplicatedTree<String> {
        self.store.replicated("values", 1, LifeCycle::TEST)
    }

    pub async fn put(&self, key: &str, value: &str) -> Result<CommittedWrite, LogError> {
        self.put_within(key, value, 60).await
    }

    /// Writes as soon as a majority has a leader, however long the election takes. Until then writes are refused or have an
    /// unknown outcome; repeating this write changes nothing.
    pub async fn put_eventually(&self, key: &str, value: &str) {
        let until = Instant::now() + PATIENCE;
        loop {
            match self.put(key, value).await {
                Err(LogError::NoQuorum { .. } | LogError::OutcomeUnknown { .. })
                    if Instant::now() < until =>
                {
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
                written => {
                    written.unwrap();
                    return;
                }
            }
        }
    }

    pub async fn put_within(&self, key: &str, value: &str, seconds: u64) -> Result<CommittedWrite, LogError> {
        let mut batch = troupe_store::RecordBatch::default();
        self.values().put_into(&mut batch, key, &value.to_owned())?;
        self.log.write(LogCommand::Records(batch), within(seconds)).await
    }

    pub fn get(&self, key: &str) -> Option<String> {
        self.values().get(key).unwrap()
    }

    pub fn all(&self) -> BTreeMap<String, String> {
        self.values().scan_prefix("").map(Result::unwrap).collect()
    }

    /// The number of voters; 0 during a configuration change, which needs a majority of the former voters too.
    fn voters(&self) -> usize {
        let metrics = self.log.core.raft().metrics();
        let metrics = metrics.borrow();
        match metrics
            .membership_config
            .membership()
            .get_joint_config()
            .as_slice()
        {
            [voters] => voters.len(),
            _ => 0,
        }
    }

    pub fn leads(&self) -> bool {
        self.log
            .leader()
            .borrow()
            .is_some_and(|(leader, _)| leader == self.log.node_id())
    }
}

pub struct World {
    pub nodes: BTreeMap<u128, Node>,
    folders: BTreeMap<u128, PathBuf>,
    temporary: Vec<TempDir>,
    pub network: Network,
    pub settings: LogSettings,
}

impl World {
    pub fn new(settings: LogSettings) -> Self {
        Self {
            nodes: BTreeMap::new(),
            folders: BTreeMap::new(),
            temporary: Vec::new(),
            network: Network::default(),
            settings,
        }
    }

    /// A cluster with this number of members, in which all intended voters vote.
    pub async fn of(members: u128, settings: LogSettings) -> Self {
        Self::new(settings).grown(members).await
    }

    /// As [`of`](Self::of), with the data of all nodes in this folder.
    pub async fn in_folder(folder: &Path, members: u128, settings: LogSettings) -> Self {
        let mut world = Self::new(settings);
        world.place_in(folder, members);
        world.grown(members).await
    }

    /// Restarts the cluster whose data is in this folder.
    pub async fn again(folder: &Path, members: u128, settings: LogSettings) -> Self {
        let mut world = Self::new(settings);
        world.place_in(folder, members);
        for number in 1..=members {
            world.start(number).await;
        }
        world
    }

    fn place_in(&mut self, folder: &Path, members: u128) {
        let place = |number: u128| (number, folder.join(number.to_string()));
        self.folders = (1..=members).map(place).collect();
    }

    async fn grown(mut self, members: u128) -> Self {
        let world = &mut self;
        world.start(1).await;
        let first = &world.nodes[&1];
        first.log.initialize().await.unwrap();
        first
            .log
            .change(MemberCommand::Add(member(1)), within(60))
            .await
            .unwrap();
        for number in 2..=members {
            world.join(number).await;
        }
        world.settled().await;
        self
    }

    pub async fn join(&mut self, number: u128) {
        self.start(number).await;
        let other = self.nodes.iter().find(|(other, _)| **other != number).unwrap().1;
        let add = MemberCommand::Add(member(number));
        other.log.change(add, within(60)).await.unwrap();
    }

    /// Starts a node on the data that it has, if any.
    pub async fn start(&mut self, number: u128) {
        unless_it_hangs(&format!("node {number} starts"), self.open(number)).await;
    }

    async fn open(&mut self, number: u128) {
        let folder = self.folders.entry(number).or_insert_with(|| {
            let folder = tempfile::tempdir().unwrap();
            let path = folder.path().to_owned();
            self.temporary.push(folder);
            path
        });
        let store = open_when_free(folder).await;
        let transport = MemoryTransport {
            own: id(number),
            network: Arc::clone(&self.network),
        };
        let opened = LogHandle::open(
            id(number),
            store.clone(),
            Arc::new(transport),
            self.settings.clone(),
        );
        let log = opened.await.unwrap();
        let running = RunningLog {
            log: log.clone(),
            stopped: CancellationToken::new(),
        };
        self.network.lock().running.insert(id(number), running);
        let mut tasks = JoinSet::new();
        let running = log.clone();
        tasks.spawn(async move { running.run().await });
        self.nodes.insert(number, Node { log, store, tasks });
    }

    /// Copies the disk of a running node. No writes may happen meanwhile.
    pub fn copy_disk(&self, number: u128) -> TempDir {
        let copy = tempfile::tempdir().unwrap();
        copy_folder(&self.folders[&number], copy.path());
        copy
    }

    /// Starts a stopped node on a copy of its disk.
    pub async fn start_from(&mut self, number: u128, copy: TempDir) {
        self.folders.insert(number, copy.path().to_owned());
        self.temporary.push(copy);
        self.start(number).await;
    }

    pub fn folder(&self, number: u128) -> &Path {
        &self.folders[&number]
    }

    /// Stops a node without notice to the others.
    pub async fn stop(&mut self, number: u128) {
        let running = self.network.lock().running.remove(&id(number)).unwrap();
        running.stopped.cancel();
        drop(running);
        let mut node = self.nodes.remove(&number).unwrap();
        unless_it_hangs(&format!("the tasks of node {number} end"), node.tasks.shutdown()).await;
        unless_it_hangs(
            &format!("the log of node {number} shuts down"),
            node.log.shut_down(),
        )
        .await;
    }

    pub async fn stop_all(&mut self) {
        let numbers: Vec<u128> = self.nodes.keys().copied().collect();
        for number in numbers {
            self.stop(number).await;
        }
    }

    pub fn cut(&self, some: &[u128], others: &[u128]) {
        let mut network = self.network.lock();
        for some in some {
            for other in others {
                network.cut.insert((id(*some), id(*other)));
                network.cut.insert((id(*other), id(*some)));
            }
        }
    }

    pub fn heal(&self) {
        let mut network = self.network.lock();
        network.cut.clear();
        network.loss = 0.0;
        network.delay_ms_max = 0;
    }

    /// The node that leads a majority.
    pub async fn leader(&self) -> u128 {
        let until = Instant::now() + PATIENCE;
        while Instant::now() < until {
            for (number, node) in self.nodes.iter().filter(|(_, node)| node.leads()) {
                if node.log.confirm_leadership(within(2)).await.is_ok() {
                    return *number;
                }
            }
            tokio::time::sleep(Duration::from_millis(25)).await;
        }
        panic!("no node leads a majority after {PATIENCE:?}");
    }

    /// Returns once all intended voters vote and all nodes have applied the same entries.
    pub async fn settled(&self) {
        let wanted = super::super::state::voters_wanted(self.nodes.len(), self.settings.voters_max);
        eventually("all voters vote, and all nodes have applied the same", || {
            let statuses: Vec<_> = self.nodes.values().map(|node| node.log.status()).collect();
            let voters = self.nodes.values().map(|node| {
                let membership = node.log.membership().borrow().clone();
                let roles = membership.members.values().map(|member| member.role);
                (roles.filter(|role| *role == Role::Voter).count(), node.voters())
            });
            let same = statuses.windows(2).all(|pair| pair[0].applied == pair[1].applied);
            same && voters.into_iter().all(|count| count == (wanted, wanted))
        })
        .await;
    }

    /// Fails unless all nodes hold the same records.
    pub async fn same_everywhere(&self) -> BTreeMap<String, String> {
        for node in self.nodes.values() {
            node.log.linearize(within(60)).await.unwrap();
        }
        let mut all = self.nodes.values().map(|node| (node, node.all()));
        let (_, first) = all.next().unwrap();
        for (node, other) in all {
            let differs = |key: &&String| first.get(*key) != other.get(*key);
            let keys: BTreeSet<&String> = first.keys().chain(other.keys()).filter(differs).collect();
            let statuses: Vec<_> = self.nodes.values().map(|node| node.log.status()).collect();
            assert!(
                keys.is_empty(),
                "{:?} differs at {keys:?}: {statuses:#?}",
                node.log
            );
        }
        let mut memberships = self
            .nodes
            .values()
            .map(|node| node.log.membership().borrow().clone());
        let first_membership = memberships.next().unwrap();
        assert!(memberships.all(|other| other == first_membership));
        first
    }
}

fn copy_folder(from: &Path, to: &Path) {
    let mut entries: Vec<_> = std::fs::read_dir(from).unwrap().map(Result::unwrap).collect();
    // Copy the count of commits before the database, which must not have fewer commits.
    entries.sort_by_key(std::fs::DirEntry::file_name);
    for entry in entries {
        let to = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            std::fs::create_dir(&to).unwrap();
            copy_folder(&entry.path(), &to);
        } else {
            std::fs::copy(entry.path(), to).unwrap();
        }
    }
}

/// Waits until a condition holds. Counts polls, not time, so that a stall of the machine fails no test.
pub async fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    const LOOKS_MAX: u32 = 4_800;
    for _ in 0..LOOKS_MAX {
        if holds() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(25)).await;
    }
    panic!("not within two minutes: {what}");
}

/// Ends the test process when this hangs, also when all threads of the runtime are blocked, and reports what hangs.
pub async fn unless_it_hangs<T>(what: &str, awaited: impl Future<Output = T>) -> T {
    let (running, ended) = sync_channel::<()>(1);
    let what = what.to_owned();
    std::thread::spawn(move || {
        if ended.recv_timeout(HANGS_AFTER) == Err(RecvTimeoutError::Timeout) {
            report_hang(&what);
            std::process::abort();
        }
    });
    let output = awaited.await;
    drop(running);
    output
}

/// Prints what hangs, and where in the kernel each thread waits. Writes past the capture of the test runner.
fn report_hang(what: &str) {
    use std::io::Write;
    let mut terminal = std::io::stderr().lock();
    let _ = writeln!(terminal, "not within {HANGS_AFTER:?}: {what}");
    let threads = std::fs::read_dir("/proc/self/task").into_iter().flatten();
    for thread in threads.flatten() {
        let read = |file: &str| std::fs::read_to_string(thread.path().join(file)).unwrap_or_default();
        let _ = writeln!(terminal, "  {}: {}", read("comm").trim(), read("wchan").trim());
    }
}

/// Opens a store. The tasks of a stopped node release it a moment after the shutdown.
pub async fn open_when_free(folder: &Path) -> Store {
    let until = Instant::now() + PATIENCE;
    loop {
        match Store::open(folder) {
            Ok(store) => return store,
            Err(StoreError::InUse { .. } | StoreError::Unreadable { .. }) if Instant::now() < until => {
                tokio::time::sleep(Duration::from_millis(25)).await;
            }
            Err(error) => panic!("not released by its former node within {PATIENCE:?}: {error}"),
        }
    }
}
