//! A cluster with the keepers, the events that befall it, and a model of what each keeper has acknowledged.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use fastrand::Rng;
use futures::future::join_all;
use jiff::Timestamp;
use serde_json::{Value, json};
use tempfile::TempDir;
use troupe_tests::cli::Printed;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::cluster::servers::try_call;
use troupe_tests::{Api, Cluster, ClusterOptions, Node};

use super::keepers::{Keeper, Programs, note};
use super::notebook::{FROM_A_COPY, SlowCall, wait_copy};

pub const NODES_MIN: usize = 3;
/// A kill may cost what a server has written after its answer, in so long before it.
pub const LOSS_MAX: Duration = Duration::from_secs(10);
/// Keeps the number of notes of a long run small.
const WRITE_PAUSE: Duration = Duration::from_millis(100);
/// Longer than a copy waits for a moment between calls.
const SLOW_CALL_TAKES: Duration = Duration::from_millis(1_500);
/// Longer than a busy machine needs.
pub const DRAIN_TIMEOUT_MS: &str = "60000";
/// Servers move only at the events, so that the test knows which ones a kill hits.
const MOVE_BACK_AFTER_MS: &str = "86400000";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Event {
    Join,
    Drain,
    Move,
    RollingRestart,
    Removal,
    Kill,
    Restore,
}

/// The notes that each keeper must have, with the moments of their acknowledgements.
type Model = BTreeMap<Keeper, BTreeMap<u32, Instant>>;

/// Slow calls that write the same note.
struct SlowCalls {
    note: u32,
    calls: Vec<(Keeper, SlowCall)>,
}

/// What is known about a kill.
struct Kill {
    at: Instant,
    /// The notes before this one were in the copies.
    first_uncopied: u32,
    /// The latest event of the cluster before the kill.
    event_before: String,
}

pub struct Run {
    cluster: Cluster,
    random: Rng,
    /// The node of the bound keepers. It is never removed.
    bound_node: usize,
    model: Model,
    /// The model at the latest backup.
    backed_up: Model,
    next_note: u32,
    copied_within: Duration,
    history: Vec<String>,
    folder: TempDir,
}

impl Run {
    pub async fn start(mut random: Rng, copied_within: Duration) -> Self {
        // Writes to a folder in memory bind no server.
        let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let options = ClusterOptions::default()
            .environment("TROUPE_CLUSTER_DRAIN_TIMEOUT_MS", DRAIN_TIMEOUT_MS)
            .environment("TROUPE_UPSTREAM_MOVE_BACK_AFTER_MS", MOVE_BACK_AFTER_MS);
        let mut cluster = options.start_with_homes(NODES_MIN, folder.path()).await;
        // A key that belongs to no node, because any node may be removed.
        let key = json!({ "name": "tester", "role": "admin" });
        let made = cluster.nodes[0].api.post("/api/v1/keys", &key).await.ok();
        for node in &mut cluster.nodes {
            node.use_key(made["key"].as_str().unwrap());
        }
        Self {
            cluster,
            bound_node: random.usize(..NODES_MIN),
            random,
            model: Model::new(),
            backed_up: Model::new(),
            next_note: 0,
            copied_within,
            history: Vec::new(),
            folder,
        }
    }

    pub async fn play(&mut self, programs: &Programs, events: &[Event]) {
        self.register(programs).await;
        self.back_up().await;
        for (number, event) in events.iter().enumerate() {
            self.record(format!("event {number}: {event:?}"));
            self.write().await;
            match event {
                Event::Join => self.join().await,
                Event::Drain => self.drain().await,
                Event::Move => self.move_keeper().await,
                Event::RollingRestart => self.restart_all().await,
                Event::Removal => self.remove().await,
                Event::Kill => self.kill().await,
                Event::Restore => self.restore().await,
            }
            self.cluster.wait_stable().await;
            self.check().await;
            self.check_bindings().await;
        }
        self.restore_elsewhere().await;
    }

    /// Both keepers that their files bind get the same node, so that any other one can be removed.
    async fn register(&mut self, programs: &Programs) {
        let node = &self.cluster.nodes[self.bound_node];
        programs.register(node).await;
        let unnamed = Keeper::Unnamed.name();
        if self.cluster.node_of(unnamed).await != self.bound_node {
            let target = Cluster::name(self.bound_node);
            node.cli(&["server", "move", unnamed, &target]).await.ok();
        }
        self.write().await;
        let is_bound = |placement: &Value| placement["bound_by"].is_string();
        self.cluster.wait_placement(unnamed, "bound", is_bound).await;
        self.check_bindings().await;
    }

    /// Prints what explains a failure.
    pub async fn print(&self) {
        eprintln!("--- history ---\n{}", self.history.join("\n"));
        self.cluster.print_servers().await;
    }

    fn record(&mut self, what: String) {
        self.history.push(format!("{} {what}", Timestamp::now()));
    }

    fn any_node(&mut self) -> usize {
        let live = self.cluster.live();
        live[self.random.usize(..live.len())]
    }

    fn any_node_but(&mut self, excluded: usize) -> usize {
        let mut others = self.cluster.live();
        others.retain(|node| *node != excluded);
        others[self.random.usize(..others.len())]
    }

    fn any_api(&mut self) -> Api {
        let node = self.any_node();
        self.cluster.nodes[node].api.clone()
    }

    fn any_keeper(&mut self) -> Keeper {
        Keeper::MOVABLE[self.random.usize(..Keeper::MOVABLE.len())]
    }

    /// A node that runs a keeper that can leave it.
    async fn any_busy_node(&mut self) -> usize {
        let keeper = self.any_keeper();
        self.cluster.node_of(keeper.name()).await
    }

    /// The keepers that can leave their node, each with that node.
    async fn places(&self) -> Vec<(Keeper, usize)> {
        let place = async |keeper: Keeper| (keeper, self.cluster.node_of(keeper.name()).await);
        join_all(Keeper::MOVABLE.map(place)).await
    }

    async fn movable_on(&self, node: usize) -> Vec<Keeper> {
        let places = self.places().await.into_iter();
        let here = places.filter(|(_, place)| *place == node);
        here.map(|(keeper, _)| keeper).collect()
    }

    /// The keepers that have to answer.
    fn available(&self) -> &'static [Keeper] {
        if self.cluster.nodes[self.bound_node].is_started() {
            &Keeper::ALL
        } else {
            &Keeper::MOVABLE
        }
    }

    fn new_note(&mut self) -> u32 {
        self.next_note += 1;
        self.next_note - 1
    }

    /// Writes the next note to each keeper that has to answer.
    async fn write(&mut self) {
        self.write_to(self.available()).await;
    }

    async fn write_to(&mut self, keepers: &[Keeper]) {
        let note = self.new_note();
        self.record(format!("write note {note}"));
        let apis: Vec<Api> = keepers.iter().map(|_| self.any_api()).collect();
        let writes = keepers.iter().zip(&apis);
        join_all(writes.map(|(keeper, api)| keeper.write(api, note))).await;
        acknowledge(&mut self.model, keepers, note);
    }

    /// Runs a command at a node, during slow calls, and writes notes until it has ended. No write may fail.
    async fn write_during(&mut self, node: usize, command: &[&str]) -> Printed {
        let api = self.any_api();
        let slow = self.begin_slow_calls(node, Some(SLOW_CALL_TAKES)).await;
        let has_ended = Cell::new(false);
        let running = async {
            let printed = self.cluster.nodes[node].cli(command).await;
            has_ended.set(true);
            printed
        };
        let writing = async {
            while !has_ended.get() {
                let note = self.next_note;
                self.next_note += 1;
                join_all(Keeper::ALL.map(|keeper| keeper.write(&api, note))).await;
                acknowledge(&mut self.model, &Keeper::ALL, note);
                tokio::time::sleep(WRITE_PAUSE).await;
            }
        };
        let (printed, ()) = tokio::join!(running, writing);
        self.end_slow_calls(slow).await;
        printed
    }

    /// Returns when each has written half of the next note. They pass through this node.
    async fn begin_slow_calls(&mut self, node: usize, takes: Option<Duration>) -> SlowCalls {
        let number = self.new_note();
        self.record(format!("write note {number} slowly"));
        let api = &self.cluster.nodes[node].api;
        let begin = async |keeper: Keeper| {
            (
                keeper,
                keeper.notebook(api).add_slowly(&note(number), takes).await,
            )
        };
        SlowCalls {
            note: number,
            calls: join_all(Keeper::SLOW.map(begin)).await,
        }
    }

    async fn end_slow_calls(&mut self, slow: SlowCalls) {
        for (keeper, call) in slow.calls {
            call.succeeds().await;
            acknowledge(&mut self.model, &[keeper], slow.note);
        }
    }

    /// A copy or a backup has only what is in files.
    async fn wait_saved(&mut self) {
        let api = self.any_api();
        for keeper in [Keeper::Late, Keeper::Unnamed] {
            keeper.notebook(&api).wait_saved().await;
        }
    }

    /// Each keeper has exactly the notes of the model. Those whose files are away do not answer.
    async fn check(&mut self) {
        let api = self.any_api();
        let available = self.available();
        let refuses = async |keeper: Keeper| {
            if !available.contains(&keeper) {
                let answer = try_call(&api, keeper.name(), "read", &json!({})).await;
                assert!(answer.is_err(), "{keeper:?} without its files: {answer:?}");
            }
        };
        tokio::join!(
            self.check_at(&api, available),
            join_all(Keeper::BOUND.map(refuses))
        );
    }

    async fn check_at(&self, api: &Api, keepers: &[Keeper]) {
        let check = async |keeper: &Keeper| {
            let expected: BTreeSet<u32> = self.model[keeper].keys().copied().collect();
            assert_eq!(keeper.read(api).await, expected, "the notes of {keeper:?}");
        };
        join_all(keepers.iter().map(check)).await;
    }

    /// Just the keepers with files outside a sandbox are bound, to the node that they began on.
    async fn check_bindings(&self) {
        let check = async |keeper: Keeper| {
            let placement = self
                .cluster
                .wait_placement(keeper.name(), "placed", |_| true)
                .await;
            let is_bound = Keeper::BOUND.contains(&keeper);
            assert_eq!(
                placement["bound_by"].is_string(),
                is_bound,
                "{keeper:?}: {placement}"
            );
            if is_bound {
                let node = Cluster::name(self.bound_node);
                assert_eq!(placement["nodes"], json!([node]), "{keeper:?}");
            }
        };
        join_all(Keeper::ALL.map(check)).await;
    }

    async fn join(&mut self) {
        let before = self.places().await;
        let node = self.cluster.join_with_home(self.folder.path()).await;
        self.record(format!("node-{node} joined"));
        self.cluster.wait_stable().await;
        assert_eq!(self.places().await, before, "a join moved a keeper");
    }

    async fn drain(&mut self) {
        let node = self.any_busy_node().await;
        let name = Cluster::name(node);
        let witness = self.any_node_but(node);
        let leaving = self.movable_on(node).await;
        let event_before = self.cluster.latest_event().await;
        self.record(format!("drain {name} with {leaving:?}"));
        let printed = self.write_during(witness, &["node", "drain", &name]).await;
        if node == self.bound_node {
            let refusal = printed.failed();
            for words in ["T8015", "2 servers", Keeper::Unnamed.name()] {
                assert!(refusal.contains(words), "{refusal}");
            }
        } else {
            printed.ok();
        }
        let staying = self.movable_on(node).await;
        assert!(staying.is_empty(), "{staying:?} stay on the drained node");
        self.check().await;
        for keeper in leaving {
            self.cluster
                .wait_server_event(keeper.name(), &event_before, "moved")
                .await;
        }
        self.write().await;
        self.cluster.nodes[witness]
            .cli(&["node", "undrain", &name])
            .await
            .ok();
    }

    async fn move_keeper(&mut self) {
        let server = self.any_keeper().name();
        let from = self.cluster.node_of(server).await;
        let to = self.any_node_but(from);
        let witness = self.any_node();
        let target = Cluster::name(to);
        let event_before = self.cluster.latest_event().await;
        self.record(format!("move {server} from node-{from} to {target}"));
        self.write_during(witness, &["server", "move", server, &target])
            .await
            .ok();
        assert_eq!(self.cluster.node_of(server).await, to);
        self.cluster
            .wait_server_event(server, &event_before, "moved")
            .await;
    }

    async fn restart_all(&mut self) {
        let mut nodes = self.cluster.live();
        self.random.shuffle(&mut nodes);
        for node in nodes {
            self.record(format!("restart node-{node}"));
            let witness = self.any_node_but(node);
            let slow = self.begin_slow_calls(witness, Some(SLOW_CALL_TAKES)).await;
            // Some keepers have not saved this note yet.
            self.write().await;
            let code = self.cluster.nodes[node].stop(SETTLED_WITHIN).await;
            assert_eq!(code, Some(0), "an orderly stop");
            self.end_slow_calls(slow).await;
            self.check().await;
            // The files that the stopped node still has are now outdated.
            self.write().await;
            self.cluster.nodes[node].start_again().await;
            self.cluster.wait_stable().await;
        }
    }

    async fn remove(&mut self) {
        let mut node = self.any_busy_node().await;
        if node == self.bound_node {
            node = self.any_node_but(node);
        }
        let name = Cluster::name(node);
        let witness = self.any_node_but(node);
        self.record(format!("remove {name}"));
        let slow = self.begin_slow_calls(witness, Some(SLOW_CALL_TAKES)).await;
        self.cluster.nodes[witness]
            .cli(&["node", "remove", &name, "--yes"])
            .await
            .ok();
        self.end_slow_calls(slow).await;
        self.cluster.nodes[node].wait_exit(SETTLED_WITHIN).await;
        self.cluster.nodes[node].wipe();
    }

    /// Kills a node during slow calls, right after a note.
    async fn kill(&mut self) {
        let node = self.any_busy_node().await;
        let witness = self.any_node_but(node);
        let mut hit = self.movable_on(node).await;
        hit.retain(|keeper| Keeper::SANDBOXED.contains(keeper));
        let event_before = self.cluster.latest_event().await;
        let slow = self.begin_slow_calls(witness, None).await;
        self.wait_saved().await;
        // A copy that is taken from now on has all earlier notes.
        let first_uncopied = self.next_note;
        let began = Timestamp::now();
        // Without a sandbox, nothing would warn of a note that a process had no time to save.
        self.write_to(&Keeper::MOVABLE).await;
        let api = self.cluster.nodes[node].api.clone();
        for keeper in &hit {
            wait_copy(&api, keeper.name(), began, self.copied_within).await;
        }
        self.write_to(&Keeper::MOVABLE).await;
        self.record(format!("kill node-{node} with {hit:?}"));
        let kill = Kill {
            at: Instant::now(),
            first_uncopied,
            event_before,
        };
        self.cluster.kill(node).await;
        self.cluster.wait_settled().await;
        for (keeper, call) in slow.calls {
            if hit.contains(&keeper) {
                call.fails().await;
            } else {
                keeper.notebook(&self.any_api()).release().await;
                call.succeeds().await;
                acknowledge(&mut self.model, &[keeper], slow.note);
            }
        }
        for keeper in hit {
            self.accept_late_loss(keeper, &kill).await;
        }
        self.check().await;
        self.write().await;
        self.cluster.nodes[node].start_again().await;
    }

    /// Takes the notes that the keeper had not saved when it answered out of the model, if it lacks them.
    async fn accept_late_loss(&mut self, keeper: Keeper, kill: &Kill) {
        let found = keeper.read(&self.any_api()).await;
        let event: Value = self
            .cluster
            .wait_server_event(keeper.name(), &kill.event_before, FROM_A_COPY)
            .await;
        let names_revert = event["text"].to_string().contains("troupe server revert-files");
        assert_eq!(event["severity"] == "warning", names_revert, "{event}");
        assert!(names_revert || !Keeper::SLOW.contains(&keeper), "{event}");
        let notes = self.model.entry(keeper).or_default();
        let lost: Vec<u32> = notes
            .keys()
            .copied()
            .filter(|note| !found.contains(note))
            .collect();
        for note in &lost {
            let age = kill.at - notes.remove(note).unwrap();
            assert!(
                keeper == Keeper::Late && age <= LOSS_MAX && *note >= kill.first_uncopied,
                "{keeper:?} lost note {note}, written {age:?} before the kill; it has {found:?}"
            );
        }
        self.record(format!("{keeper:?} lost {lost:?}: {}", event["text"]));
    }

    fn backup_file(&self) -> String {
        self.folder.path().join("cluster.backup").display().to_string()
    }

    async fn back_up(&mut self) {
        let node = self.any_node();
        let file = self.backup_file();
        self.wait_saved().await;
        self.record(format!("back up at node-{node}"));
        self.cluster.nodes[node].back_up(&file).await;
        self.backed_up = self.model.clone();
    }

    /// Restores the backup from before the latest events, and makes the next one.
    async fn restore(&mut self) {
        let node = self.any_node();
        let file = self.backup_file();
        self.record(format!("restore at node-{node}"));
        self.cluster.nodes[node]
            .cli(&["restore", &file, "--replace-everything"])
            .await
            .ok();
        // A backup has no files outside sandboxes, and a restore leaves them alone.
        for keeper in Keeper::SANDBOXED {
            self.model.insert(keeper, self.backed_up[&keeper].clone());
        }
        self.check().await;
        self.write().await;
        self.back_up().await;
    }

    /// The cluster is lost, and a new one has only its backup.
    async fn restore_elsewhere(&mut self) {
        self.write().await;
        self.back_up().await;
        self.record("restore in a new cluster".to_owned());
        for node in self.cluster.live() {
            self.cluster.kill(node).await;
        }
        let new = Node::start().await;
        let file = self.backup_file();
        new.cli_with_passphrase(&["restore", &file, "--replace-everything"])
            .await
            .ok();
        self.check_at(&new.api, &Keeper::MOVABLE).await;
    }
}

fn acknowledge(model: &mut Model, keepers: &[Keeper], note: u32) {
    for keeper in keepers {
        let notes = model.entry(*keeper).or_default();
        if *keeper != Keeper::Fileless {
            notes.insert(note, Instant::now());
        }
    }
}
