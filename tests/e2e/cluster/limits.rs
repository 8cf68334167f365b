//! Limits that three nodes share, while nodes are idle, drained, killed and cut off.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tokio::task::JoinSet;
use troupe_tests::api::Api;
use troupe_tests::network::{Network, isolated};
use troupe_tests::report::figure;
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Cluster, ClusterOptions, eventually};

const LIMIT: usize = 1_000;
const PERIOD: Duration = Duration::from_secs(60);
const PERIODS: u32 = 3;
/// Clients at each node, and how often each calls. Two nodes alone can use the whole limit, and catch up after a fault.
const CLIENTS: usize = 8;
const PAUSE: Duration = Duration::from_millis(480);
const CALL: &str = "/api/v1/servers/shop/tools/echo/call";

/// When a successful call was sent, and when it was answered.
type Call = (Instant, Instant);

async fn call(api: Api, is_over: Arc<AtomicBool>) -> Vec<Call> {
    let mut calls = Vec::new();
    while !is_over.load(Ordering::Relaxed) {
        let sent = Instant::now();
        let request = api
            .request(reqwest::Method::POST, CALL)
            .json(&json!({ "arguments": { "text": "all" } }));
        let answer = request.timeout(Duration::from_secs(10)).send().await;
        if answer.is_ok_and(|answer| answer.status().is_success()) {
            calls.push((sent, Instant::now()));
        }
        tokio::time::sleep_until((sent + PAUSE).into()).await;
    }
    calls
}

/// The most calls that certainly were within one period.
fn most_within_a_period(calls: &[Call]) -> usize {
    let within = |from: Instant| {
        let is_within = |(sent, answered): &&Call| *sent >= from && *answered < from + PERIOD;
        calls.iter().filter(is_within).count()
    };
    calls.iter().map(|(sent, _)| within(*sent)).max().unwrap_or(0)
}

async fn shop_in(cluster: &Cluster, upstream: &HttpUpstream, limit: &Value) {
    let first = &cluster.nodes[0];
    let body = json!({ "name": "shop", "url": upstream.url });
    first.api.post("/api/v1/servers", &body).await.ok();
    for node in &cluster.nodes {
        node.wait_online("shop").await;
    }
    first.api.put("/api/v1/limits/all", limit).await.ok();
}

#[test]
#[ignore = "long: make faults"]
fn a_limit_of_three_nodes_is_used_and_never_exceeded() {
    isolated(
        "limits::a_limit_of_three_nodes_is_used_and_never_exceeded",
        async {
            let network = Network::new(3);
            // The use of the limit is promised for the fastest failover.
            let options = ClusterOptions::default().stall_tolerance(Duration::ZERO);
            let mut cluster = options.network(&network).start(3).await;
            let upstream = HttpUpstream::start_at(network.router()).await;
            shop_in(&cluster, &upstream, &json!({ "calls": LIMIT, "per": "minute" })).await;
            cluster.wait_voters(3).await; // before, losing one may lose the majority
            let began = Instant::now();
            let is_over = Arc::new(AtomicBool::new(false));
            let mut clients = JoinSet::new();
            for api in cluster.apis() {
                for _ in 0..CLIENTS {
                    clients.spawn(call(api.clone(), Arc::clone(&is_over)));
                }
            }
            // Each node is killed once, so the owner of the count is among them; then one is cut off.
            for node in 0..3 {
                tokio::time::sleep(Duration::from_secs(12)).await;
                cluster.kill(node).await;
                tokio::time::sleep(Duration::from_secs(2)).await;
                cluster.nodes[node].start_again().await;
                cluster.wait_settled().await;
            }
            let leader = cluster.leader().await;
            network.isolate(leader);
            tokio::time::sleep(Duration::from_secs(15)).await;
            network.heal();
            tokio::time::sleep((PERIOD * PERIODS).saturating_sub(began.elapsed())).await;
            is_over.store(true, Ordering::Relaxed);
            let calls: Vec<Call> = clients.join_all().await.into_iter().flatten().collect();
            let most = most_within_a_period(&calls);
            let in_time = calls.iter().filter(|(sent, _)| *sent < began + PERIOD * PERIODS);
            let used = in_time.count() as f64 / (LIMIT as f64 * f64::from(PERIODS));
            figure("most calls within any minute", most, LIMIT);
            figure(
                "part of the limit that was used",
                format_args!("{used:.3}"),
                "0.95",
            );
            assert!(most <= LIMIT, "{most} calls within a minute");
            assert!(used >= 0.95, "only {used:.3} of the limit was used");
        },
    );
}

const USERS: usize = 8;
/// Longer than a node keeps a count that is not used.
const IDLE: Duration = Duration::from_secs(65);
const ANSWERED_WITHIN: Duration = Duration::from_secs(60);

#[derive(Debug, Clone, Copy)]
enum Event<'a> {
    Idle,
    Kill,
    KillAll,
    Drain,
    Partition(&'a Network),
    /// The limit is removed and set again.
    SetAgain,
}

/// Users with one call a day each.
struct Day {
    cluster: Cluster,
    keys: Vec<String>,
    calls: [usize; USERS],
}

fn daily() -> Value {
    json!({ "calls": 1, "per": "day", "each": "user" })
}

impl Day {
    async fn begin(cluster: Cluster, upstream: &HttpUpstream) -> Self {
        shop_in(&cluster, upstream, &daily()).await;
        cluster.wait_voters(3).await;
        let api = &cluster.nodes[0].api;
        let mut keys = Vec::new();
        for user in 0..USERS {
            let name = format!("user-{user}");
            api.post("/api/v1/users", &json!({ "name": name })).await.ok();
            let new = json!({ "name": name, "role": "user", "user": name });
            let made = api.post("/api/v1/keys", &new).await.ok();
            keys.push(made["key"].as_str().unwrap().to_owned());
        }
        Self {
            cluster,
            keys,
            calls: [0; USERS],
        }
    }

    /// Calls until the limit has decided.
    async fn call(&mut self, user: usize, node: usize) {
        let api = self.cluster.nodes[node].api.with_key(Some(&self.keys[user]));
        let is_allowed = eventually("a decision of the limit", ANSWERED_WITHIN, async || {
            let answer = api.post(CALL, &json!({ "arguments": { "text": "once" } })).await;
            (answer.status == 200 || answer.text.contains("is reached")).then_some(answer.status == 200)
        });
        self.calls[user] += usize::from(is_allowed.await);
    }

    /// Each user calls twice at a node of their own, then at the other nodes that run.
    async fn call_all(&mut self, without: Option<usize>) {
        for user in 0..USERS {
            for node in [0, 0, 1, 2].map(|step| (user + step) % 3) {
                if Some(node) != without {
                    self.call(user, node).await;
                }
            }
        }
    }

    /// Lets the events happen in the order of a seed, with calls while each lasts and after it.
    async fn play(&mut self, seed: u64, mut events: Vec<Event<'_>>) {
        let mut rng = fastrand::Rng::with_seed(seed);
        rng.shuffle(&mut events);
        for event in events {
            let node = rng.usize(0..3);
            let name = Cluster::name(node);
            match event {
                Event::Idle => {
                    tokio::time::sleep(IDLE).await;
                    continue; // the next event finds the counts forgotten
                }
                Event::Kill => {
                    self.cluster.kill(node).await;
                    self.cluster.wait_settled().await;
                    self.call_all(Some(node)).await;
                    self.cluster.nodes[node].start_again().await;
                }
                Event::KillAll => {
                    for node in 0..3 {
                        self.cluster.kill(node).await;
                    }
                    self.cluster.nodes.iter_mut().for_each(|node| node.launch());
                    for node in &mut self.cluster.nodes {
                        node.wait_ready().await;
                    }
                }
                Event::Drain => {
                    let witness = (node + 1) % 3;
                    self.cluster.nodes[witness]
                        .cli(&["node", "drain", &name])
                        .await
                        .ok();
                    self.call_all(None).await;
                    self.cluster.nodes[witness]
                        .cli(&["node", "undrain", &name])
                        .await
                        .ok();
                }
                Event::Partition(network) => {
                    network.isolate(node);
                    self.call_all(Some(node)).await;
                    for (key, calls) in self.keys.iter().zip(&mut self.calls) {
                        let api = self.cluster.nodes[node].api.with_key(Some(key));
                        let answer = api
                            .post(CALL, &json!({ "arguments": { "text": "cut off" } }))
                            .await;
                        *calls += usize::from(answer.status == 200);
                    }
                    network.heal();
                }
                Event::SetAgain => {
                    let api = &self.cluster.nodes[node].api;
                    api.delete("/api/v1/limits/all").await.ok();
                    api.put("/api/v1/limits/all", &daily()).await.ok();
                }
            }
            self.cluster.wait_settled().await;
            self.call_all(None).await;
            assert_eq!(self.calls, [1; USERS], "after {event:?} at {name}, seed {seed}");
        }
    }
}

#[tokio::test]
async fn one_call_a_day_stays_one_over_a_drain_a_kill_and_a_new_definition() {
    let upstream = HttpUpstream::start().await;
    let mut day = Day::begin(Cluster::start(3).await, &upstream).await;
    for user in 0..USERS {
        day.call(user, user % 3).await;
    }
    day.play(0, vec![Event::SetAgain]).await;
    day.play(1, vec![Event::Drain, Event::Kill]).await;
    assert_eq!(upstream.calls(), USERS as u64);
}

#[test]
#[ignore = "long: make faults"]
fn one_call_a_day_stays_one_over_idle_minutes_kills_drains_and_a_partition() {
    isolated(
        "limits::one_call_a_day_stays_one_over_idle_minutes_kills_drains_and_a_partition",
        async {
            let network = Network::new(3);
            let cluster = ClusterOptions::default().network(&network).start(3).await;
            let upstream = HttpUpstream::start_at(network.router()).await;
            let mut day = Day::begin(cluster, &upstream).await;
            day.call_all(None).await;
            day.play(0, vec![Event::Idle]).await;
            let events = [Event::Kill, Event::Drain, Event::Partition(&network)];
            day.play(1, events.to_vec()).await;
            day.play(2, [events, [Event::Idle, Event::KillAll, Event::Drain]].concat())
                .await;
            day.call_all(None).await;
            figure("calls of eight users with one a day", upstream.calls(), USERS);
            assert_eq!(day.calls, [1; USERS]);
            assert_eq!(upstream.calls(), USERS as u64);
        },
    );
}
