//! People write to real servers while nodes are killed at random moments, and every answered write is there afterwards.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use fastrand::Rng;
use futures::future::join_all;
use jiff::Timestamp;
use serde_json::Value;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::report::figure;
use troupe_tests::{Api, Cluster, ClusterOptions, eventually};

use super::keepers::{Keeper, Programs};
use super::notebook::wait_copy;
use super::number_in;
use super::shares::{Person, add_people};

const NODES: usize = 3;
const PEOPLE: usize = 3;
const KEEPERS: [Keeper; 2] = [Keeper::Memory, Keeper::Sqlite];
const CAUGHT_UP_WITHIN: Duration = Duration::from_secs(20);
const KILLED_WITHIN_MS: u64 = 1_500;
/// Keeps the number of notes of a long run small.
const WRITE_PAUSE_MS_MAX: u64 = 60;

/// One person at one server. Her calls come one after another, since `memory` itself loses parallel writes.
struct Writer<'a> {
    /// `None` for the administrator of the first node.
    person: Option<&'a Person>,
    keeper: Keeper,
    random: Rng,
    next_note: u32,
    answered: BTreeSet<u32>,
}

impl Writer<'_> {
    fn at(&self, cluster: &Cluster, node: usize) -> Api {
        let node = &cluster.nodes[node];
        self.person
            .map_or_else(|| node.api.clone(), |person| person.at(node))
    }

    async fn write_until(&mut self, api: Api, is_over: &Cell<bool>) {
        while !is_over.get() {
            self.next_note += 1;
            if self.keeper.try_write(&api, self.next_note).await.is_ok() {
                self.answered.insert(self.next_note);
            }
            tokio::time::sleep(Duration::from_millis(self.random.u64(..WRITE_PAUSE_MS_MAX))).await;
        }
    }

    /// Returns how many answered notes the server's first answer lacks.
    async fn count_lost(&mut self, api: Api) -> usize {
        let found = self.keeper.read(&api).await;
        let count_before = self.answered.len();
        self.answered.retain(|note| found.contains(note));
        count_before - self.answered.len()
    }
}

#[derive(Debug, Default)]
pub struct KillOutcome {
    pub answered: usize,
    pub lost: usize,
    /// The kills after which some people had to wait for the node.
    pub kills_behind: usize,
}

async fn is_behind(api: &Api) -> bool {
    let mut is_behind = false;
    for keeper in KEEPERS {
        let detail = api.try_get(&format!("/api/v1/servers/{}", keeper.name())).await;
        is_behind |= detail.is_none_or(|detail: Value| detail["placement"]["is_copy_behind"] == true);
    }
    is_behind
}

/// A copy that has only lost its second node catches up.
async fn stays_behind(api: &Api) -> bool {
    let since = Instant::now();
    eventually(
        "a complete copy, or the end of the wait",
        SETTLED_WITHIN,
        async || {
            let is_behind = is_behind(api).await;
            (!is_behind || since.elapsed() > CAUGHT_UP_WITHIN).then_some(is_behind)
        },
    )
    .await
}

/// A node that has the home of a writer, as far as it is known.
async fn busy_node(cluster: &Cluster, random: &mut Rng) -> usize {
    let server = KEEPERS[random.usize(..KEEPERS.len())].name();
    let placement = cluster.wait_placement(server, "placed", |_| true).await;
    let has_homes = |node: &usize| {
        let name = Cluster::name(*node);
        placement["nodes"][0] == name || placement["people"][&name].is_number()
    };
    let nodes: Vec<usize> = (0..NODES).filter(has_homes).collect();
    nodes[random.usize(..nodes.len())]
}

pub async fn write_through_kills(
    options: ClusterOptions,
    programs: &Programs,
    seed: u64,
    kills: usize,
) -> KillOutcome {
    eprintln!("HOMES_SEED={seed}");
    let mut random = Rng::with_seed(seed);
    let mut outcome = KillOutcome::default();
    let mut cluster = options.start(NODES).await;
    let playing = async |cluster: &mut Cluster| {
        programs.register_for_each_person(&cluster.nodes[0]).await;
        let people = add_people(&cluster.nodes[0], PEOPLE).await;
        let mut writers = Vec::new();
        for person in people.iter().map(Some).chain([None]) {
            writers.extend(KEEPERS.map(|keeper| Writer {
                person,
                keeper,
                random: random.fork(),
                next_note: 0,
                answered: BTreeSet::new(),
            }));
        }
        // Each node's own key would be another person in release 0.6.
        let key = std::fs::read_to_string(cluster.nodes[0].data().join("admin.key")).unwrap();
        cluster.nodes.iter_mut().for_each(|node| node.use_key(key.trim()));
        for writer in &writers {
            writer.keeper.prepare(&writer.at(cluster, 0)).await;
        }
        // Release 0.6 would lose the tables, and with them the count of lost notes.
        let since = Timestamp::now();
        let api = &cluster.nodes[0].api;
        Keeper::Sqlite.write(api, 0).await;
        wait_copy(api, Keeper::Sqlite.name(), since, SETTLED_WITHIN).await;
        for _ in 0..kills {
            let victim = busy_node(cluster, &mut random).await;
            let witness = (victim + 1) % NODES;
            let api = cluster.nodes[witness].api.clone();
            let is_complete = async || (!is_behind(&api).await).then_some(());
            eventually("complete copies", SETTLED_WITHIN, is_complete).await;

            let is_over = Cell::new(false);
            let apis: Vec<Api> = writers
                .iter()
                .map(|writer| writer.at(cluster, random.usize(..NODES)))
                .collect();
            let writing = writers
                .iter_mut()
                .zip(apis)
                .map(|(writer, api)| writer.write_until(api, &is_over));
            let killing = async {
                tokio::time::sleep(Duration::from_millis(random.u64(..KILLED_WITHIN_MS))).await;
                cluster.kill(victim).await;
                is_over.set(true);
            };
            tokio::join!(join_all(writing), killing);

            cluster.wait_settled().await;
            let waits_for_node = stays_behind(&api).await;
            if waits_for_node {
                outcome.kills_behind += 1;
                cluster.nodes[victim].start_again().await;
            }
            let reading = writers
                .iter_mut()
                .map(|writer| writer.count_lost(writer.at(cluster, witness)));
            outcome.lost += join_all(reading).await.iter().sum::<usize>();
            if !waits_for_node {
                cluster.nodes[victim].start_again().await;
            }
            cluster.wait_stable().await;
        }
        outcome.answered = outcome.lost + writers.iter().map(|writer| writer.answered.len()).sum::<usize>();
    };
    cluster.explained(playing).await;
    outcome
}

async fn assert_nothing_is_lost(seed: u64, kills: usize) {
    let Some(programs) = Programs::find() else {
        return;
    };
    let seed = number_in("HOMES_SEED").unwrap_or(seed);
    let outcome = write_through_kills(ClusterOptions::default(), &programs, seed, kills).await;
    figure(
        &format!("answered writes in {kills} kills"),
        format!("{outcome:?}"),
        "none lost",
    );
    assert!(outcome.answered > 0 && outcome.lost == 0, "{outcome:?}");
    assert!(outcome.kills_behind <= kills / 2, "{outcome:?}");
}

#[tokio::test]
async fn every_answered_write_survives_three_kills() {
    assert_nothing_is_lost(1, 3).await;
}

#[tokio::test]
#[ignore = "long: make faults"]
async fn every_answered_write_survives_a_hundred_kills() {
    let kills = usize::try_from(number_in("HOMES_EVENTS").unwrap_or(100)).unwrap();
    assert_nothing_is_lost(fastrand::u64(..), kills).await;
}
