//! Limits over several nodes in one process.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::time::Duration;

use tempfile::TempDir;
use tokio::time::Instant;
use troupe_cluster::testkit::Net;
use troupe_protocol::access::Principal;
use troupe_protocol::limits::{Limit, LimitDefinition, LimitPeriod, LimitShare, WhenUnavailable};
use troupe_runtime::clock;
use troupe_runtime::{Root, SystemConfig, testkit};
use troupe_store::replicated::testkit::{TestLog, join, part};
use troupe_store::{Store, WriteError};

use super::*;

mod model;
mod tokens;

/// Ends a test that hangs.
const HANGS_AFTER: Duration = Duration::from_secs(60);

struct Bed {
    net: Net,
    log: Arc<TestLog>,
    nodes: Vec<(LimitsHandle, Root)>,
    stores: Vec<Store>,
    _folders: Vec<TempDir>,
}

impl Bed {
    async fn new(nodes: usize) -> Self {
        let net = Net::new(nodes, nodes);
        let folders: Vec<TempDir> = (0..nodes).map(|_| tempfile::tempdir().unwrap()).collect();
        let stores: Vec<Store> = folders
            .iter()
            .map(|folder| Store::open(folder.path()).unwrap())
            .collect();
        let log = join(&stores);
        let mut bed = Self {
            net,
            log,
            nodes: Vec::new(),
            stores,
            _folders: folders,
        };
        for number in 0..nodes {
            let node = bed.start(number).await;
            bed.nodes.push(node);
        }
        bed
    }

    async fn start(&self, number: usize) -> (LimitsHandle, Root) {
        let system = System::new(SystemConfig::default());
        let path = ActorPath::new("node/limits");
        let (handle, child) = actor(&system, path, &self.stores[number], self.net.node(number)).unwrap();
        (handle, testkit::start(&system, vec![child]).await.unwrap())
    }

    async fn set(&self, name: &str, definition: LimitDefinition) {
        check_limit(name, &definition).unwrap();
        let limit = Limit {
            name: name.to_owned(),
            definition,
            updated_at: clock::now(),
            updated_by: Principal::node().name,
        };
        self.nodes[0].0.tree().put(name, &limit).await.unwrap();
        self.refresh().await;
    }

    async fn remove(&self, name: &str) {
        self.nodes[0].0.tree().remove(name).await.unwrap();
        self.refresh().await;
    }

    async fn refresh(&self) {
        for (limits, _) in &self.nodes {
            limits.refresh().await;
        }
    }

    async fn call(&self, number: usize) -> Result<CallAllowance, LimitReached> {
        self.call_as(number, "ana").await
    }

    async fn call_as(&self, number: usize, user: &str) -> Result<CallAllowance, LimitReached> {
        let call = LimitedCall {
            user,
            key: None,
            is_member: &|_| false,
            server: "shop",
            tool: "order",
            via: None,
            is_further_search: false,
        };
        match self.nodes[number].0.admission(&call) {
            Admission::Allowed(allowance) => Ok(allowance),
            Admission::Refused(reached) => Err(reached),
            Admission::Asking(answer) => answer.await,
        }
    }

    /// Calls in turn at these nodes; how many were allowed.
    async fn calls(&self, nodes: &[usize], calls: usize) -> usize {
        let mut allowed = 0;
        for number in nodes.iter().cycle().take(calls) {
            allowed += usize::from(self.call(*number).await.is_ok());
        }
        allowed
    }

    /// What a minute without calls does at a node.
    async fn rest(&self, number: usize) {
        let context = &self.nodes[number].0.context;
        let rules = context.rules.load_full();
        rules.forget_idle();
        context.report(rules.unreported()).await;
    }

    /// Stops a node and starts it again. A killed node gives nothing back.
    async fn restart(&mut self, number: usize, is_killed: bool) {
        let (limits, root) = self.nodes.remove(number);
        if is_killed {
            limits.context.rules.store(Arc::default());
        }
        let _ = root.shutdown().await;
        let node = self.start(number).await;
        self.nodes.insert(number, node);
    }

    /// Moves all counts away from a node, which goes on taking calls.
    async fn drain(&self, number: usize) {
        let others: Vec<usize> = (0..self.nodes.len()).filter(|other| *other != number).collect();
        self.net.up(&others).await;
    }

    /// The node that owns the count of a limit for all.
    fn owner(&self, name: &str) -> usize {
        let address = Address::new(EntityKind::Limit, rules::key_of(name, ""));
        let owns = |number: &usize| matches!(self.net.node(*number).locate(&address), ActorLocation::Here(_));
        (0..self.nodes.len()).find(owns).unwrap()
    }

    async fn end(self) {
        for (_, root) in self.nodes {
            let _ = root.shutdown().await;
        }
        part(&self.stores);
    }
}

fn calls_per(calls: u64, per: LimitPeriod) -> LimitDefinition {
    LimitDefinition {
        calls: Some(calls),
        per: Some(per),
        ..LimitDefinition::default()
    }
}

#[tokio::test]
async fn a_limit_holds_for_all_nodes_together() {
    let bed = Bed::new(3).await;
    assert_eq!(
        bed.calls(&[0, 1, 2], 30).await,
        30,
        "without a limit everything is allowed"
    );
    bed.set("all", calls_per(100, LimitPeriod::Minute)).await;
    assert_eq!(bed.calls(&[0, 1, 2], 200).await, 100);
    let reached = bed.call(0).await.unwrap_err();
    assert!(
        reached
            .reason
            .contains("limit \"all\" (100 calls per minute) is reached"),
        "{reached}"
    );
    assert!((50_000..=61_000).contains(&reached.retry_after_ms), "{reached:?}");
    bed.end().await;
}

#[tokio::test]
async fn a_small_limit_is_used_up_to_the_last_call_at_any_node() {
    for calls in [4, 10] {
        let bed = Bed::new(3).await;
        bed.set("all", calls_per(calls, LimitPeriod::Minute)).await;
        for number in (0..calls).map(|call| call as usize % 2) {
            let allowed = bed.call(number).await;
            assert!(allowed.is_ok(), "{calls} calls: {:?}", allowed.err());
        }
        assert!(bed.call(0).await.is_err());
        assert!(bed.call(2).await.is_err());
        bed.end().await;
    }
}

#[tokio::test]
async fn a_node_gets_what_others_have_borrowed_and_not_used() {
    let bed = Bed::new(3).await;
    bed.set("all", calls_per(100, LimitPeriod::Day)).await;
    assert_eq!(bed.calls(&[0, 1], 2).await, 2);
    assert_eq!(bed.calls(&[2], 200).await, 98);
    bed.end().await;
}

#[tokio::test]
async fn the_next_owner_counts_what_was_lent() {
    let bed = Bed::new(3).await;
    bed.set("all", calls_per(1_000, LimitPeriod::Minute)).await;
    let owner = bed.owner("all");
    let others: Vec<usize> = (0..3).filter(|number| *number != owner).collect();
    let before = bed.calls(&[0, 1, 2], 300).await;
    assert_eq!(before, 300);
    bed.net.kill(owner);
    bed.net.up(&others).await;
    let after = bed.calls(&others, 1_000).await;
    assert!(before + after <= 1_000, "{before} and {after}");
    assert!(before + after >= 800, "{before} and {after}");
    bed.end().await;
}

#[tokio::test]
async fn a_node_without_a_majority_spends_only_what_it_has_borrowed() {
    let bed = Bed::new(2).await;
    bed.set("all", calls_per(1_000, LimitPeriod::Minute)).await;
    let owner = bed.owner("all");
    assert_eq!(bed.calls(&[owner], 1).await, 1);
    bed.log.refuse(Some(|| WriteError::NoQuorum {
        reason: "cut off".to_owned(),
    }));
    let allowed = bed.calls(&[owner], 500).await;
    assert!((1..=250).contains(&allowed), "{allowed}");
    let refused = bed.call(owner).await.unwrap_err();
    assert!(refused.reason.contains("cannot be checked"), "{refused}");
    let lenient = LimitDefinition {
        when_unavailable: WhenUnavailable::Allow,
        ..calls_per(1_000, LimitPeriod::Minute)
    };
    bed.log.refuse(None);
    bed.set("all", lenient).await;
    bed.log.refuse(Some(|| WriteError::NoQuorum {
        reason: "cut off".to_owned(),
    }));
    assert_eq!(bed.calls(&[owner], 1_500).await, 1_500);
    bed.end().await;
}

#[tokio::test]
async fn calls_at_once_are_counted_over_all_nodes_until_they_end() {
    let bed = Bed::new(3).await;
    let definition = LimitDefinition {
        calls_at_once: Some(5),
        ..LimitDefinition::default()
    };
    bed.set("parallel", definition).await;
    let mut running = Vec::new();
    for number in [0, 1, 2, 0, 1, 2, 0, 1, 2] {
        running.extend(bed.call(number).await.ok());
    }
    assert_eq!(running.len(), 5);
    running.pop();
    let until = Instant::now() + HANGS_AFTER;
    while running.len() < 5 {
        assert!(
            Instant::now() < until,
            "the place of a call that has ended stays taken"
        );
        running.extend(bed.call(2).await.ok());
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert!(bed.call(0).await.is_err());
    bed.end().await;
}

#[tokio::test]
async fn each_person_has_a_limit_and_a_refused_call_counts_for_no_other() {
    let bed = Bed::new(1).await;
    let each = LimitDefinition {
        each: LimitShare::User,
        ..calls_per(3, LimitPeriod::Hour)
    };
    bed.set("each", each).await;
    bed.set("all", calls_per(5, LimitPeriod::Hour)).await;
    let mut allowed = Vec::new();
    for user in ["ana", "ana", "ana", "ana", "ana", "bob", "bob", "bob"] {
        allowed.push(bed.call_as(0, user).await.is_ok());
    }
    assert_eq!(allowed, [true, true, true, false, false, true, true, false]);
    bed.remove("all").await;
    assert!(bed.call_as(0, "bob").await.is_ok());
    bed.end().await;
}

#[tokio::test]
async fn lists_say_how_much_is_in_use() {
    let bed = Bed::new(3).await;
    bed.set("all", calls_per(1_000, LimitPeriod::Hour)).await;
    let each = LimitDefinition {
        each: LimitShare::User,
        ..calls_per(100, LimitPeriod::Day)
    };
    bed.set("each", each).await;
    let at_once = LimitDefinition {
        calls_at_once: Some(5),
        ..LimitDefinition::default()
    };
    bed.set("parallel", at_once).await;
    assert_eq!(bed.calls(&[0, 1, 2], 30).await, 30);
    let running = bed.call_as(0, "bob").await.unwrap();
    let limits = &bed.nodes[1].0;
    let listed = limits.with_usage(limits.list()).await;
    let usages = listed.into_iter().map(|listed| listed.usage.unwrap());
    let usages: Vec<_> = usages.map(|usage| (usage.amount, usage.subject)).collect();
    assert_eq!(
        usages,
        [(31.0, None), (30.0, Some("ana".to_owned())), (1.0, None)]
    );
    drop(running);
    bed.end().await;
}

#[tokio::test]
async fn a_call_that_costs_more_than_the_budget_is_refused_without_a_time_to_retry() {
    let bed = Bed::new(1).await;
    let budget = |cost| LimitDefinition {
        cost: Some(cost),
        per: Some(LimitPeriod::Day),
        prices: BTreeMap::from([("shop__*".to_owned(), 1.0)]),
        ..LimitDefinition::default()
    };
    bed.set("budget", budget(0.1)).await;
    for _ in 0..2 {
        let refused = bed.call(0).await.unwrap_err();
        assert!(
            refused
                .reason
                .starts_with("the price of one call exceeds the limit \"budget\" ("),
            "{refused}"
        );
        assert!(refused.reason.ends_with("; raise the limit"), "{refused}");
        assert_eq!(refused.retry_after_ms, u64::MAX);
    }
    bed.set("budget", budget(1.0)).await;
    assert!(bed.call(0).await.is_ok());
    bed.end().await;
}

#[tokio::test]
async fn a_restart_does_not_free_what_was_spent() {
    let mut bed = Bed::new(1).await;
    bed.set("all", calls_per(10, LimitPeriod::Day)).await;
    assert_eq!(bed.calls(&[0], 20).await, 10);
    bed.restart(0, true).await;
    assert_eq!(bed.calls(&[0], 5).await, 0);
    bed.end().await;
}

#[tokio::test]
async fn a_limit_per_second_slides() {
    let bed = Bed::new(2).await;
    bed.set("fast", calls_per(20, LimitPeriod::Second)).await;
    let began = Instant::now();
    let mut calls = Vec::new();
    while calls.len() < 60 {
        assert!(began.elapsed() < HANGS_AFTER, "{} of 60 calls", calls.len());
        for number in [0, 1] {
            let asked = began.elapsed();
            if bed.call(number).await.is_ok() {
                calls.push((asked, began.elapsed()));
            }
        }
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    // A call counts at a moment between its two times. The limit reads a clock in milliseconds.
    for window in calls.windows(21) {
        let apart = window[20].1 - window[0].0;
        assert!(apart >= Duration::from_millis(990), "21 calls within {apart:?}");
    }
    bed.end().await;
}

#[tokio::test]
async fn eight_users_get_one_call_each_over_idle_minutes_restarts_and_drains() {
    let mut bed = Bed::new(3).await;
    let daily = LimitDefinition {
        each: LimitShare::User,
        ..calls_per(1, LimitPeriod::Day)
    };
    bed.set("daily", daily).await;
    for seed in 0..20 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let mut calls = [0; 8];
        for _ in 0..8 {
            for (user, calls) in calls.iter_mut().enumerate() {
                let called = bed.call_as(rng.usize(0..3), &format!("user-{seed}-{user}")).await;
                *calls += usize::from(called.is_ok());
            }
            for _ in 0..2 {
                match (rng.u8(0..4), rng.usize(0..3)) {
                    (0, number) => bed.restart(number, rng.bool()).await,
                    (1, number) => bed.drain(number).await,
                    _ => {
                        for number in 0..3 {
                            bed.rest(number).await;
                        }
                    }
                }
            }
        }
        assert_eq!(calls, [1; 8], "seed {seed}");
    }
    bed.end().await;
}

#[tokio::test]
async fn a_node_that_stops_gives_back_what_it_has_not_spent() {
    let mut bed = Bed::new(3).await;
    bed.set("all", calls_per(640, LimitPeriod::Day)).await;
    for number in 0..3 {
        assert_eq!(bed.calls(&[number], 1).await, 1);
        bed.restart(number, false).await;
    }
    assert_eq!(bed.calls(&[0], 700).await, 637);
    bed.end().await;
}

#[tokio::test]
async fn a_lowered_or_raised_limit_applies_to_the_next_call() {
    let bed = Bed::new(2).await;
    bed.set("all", calls_per(1_000, LimitPeriod::Day)).await;
    assert_eq!(bed.calls(&[0, 1], 2).await, 2);
    bed.set("all", calls_per(3, LimitPeriod::Day)).await;
    assert_eq!(bed.calls(&[0, 1], 20).await, 1);
    bed.set("all", calls_per(5, LimitPeriod::Day)).await;
    assert_eq!(bed.calls(&[0, 1], 20).await, 2);
    bed.end().await;
}

#[tokio::test]
async fn a_lowered_limit_on_calls_at_once_admits_no_call_while_too_many_run() {
    let bed = Bed::new(1).await;
    let at_once = |calls| LimitDefinition {
        calls_at_once: Some(calls),
        ..LimitDefinition::default()
    };
    bed.set("parallel", at_once(5)).await;
    let mut running = Vec::new();
    for _ in 0..5 {
        running.push(bed.call(0).await.unwrap());
    }
    bed.set("parallel", at_once(2)).await;
    for _ in 0..3 {
        running.pop();
        assert!(bed.call(0).await.is_err(), "{} calls run", running.len());
    }
    bed.end().await;
}

#[tokio::test]
async fn a_limit_that_is_set_again_or_removed_and_set_again_goes_on_counting() {
    for calls in [1, 640] {
        let bed = Bed::new(1).await;
        let daily = calls_per(calls, LimitPeriod::Day);
        bed.set("all", daily.clone()).await;
        assert_eq!(bed.calls(&[0], 1).await, 1);
        bed.set("all", daily.clone()).await;
        bed.remove("all").await;
        bed.rest(0).await;
        bed.set("all", daily).await;
        assert_eq!(bed.calls(&[0], 700).await as u64, calls - 1);
        bed.end().await;
    }
}

#[tokio::test]
async fn costs_do_not_count_as_calls_when_a_budget_becomes_a_limit_on_calls() {
    let bed = Bed::new(1).await;
    let budget = LimitDefinition {
        cost: Some(100.0),
        per: Some(LimitPeriod::Day),
        prices: BTreeMap::from([("shop__*".to_owned(), 1.0)]),
        ..LimitDefinition::default()
    };
    bed.set("all", budget).await;
    assert_eq!(bed.calls(&[0], 1).await, 1);
    bed.set("all", calls_per(3, LimitPeriod::Day)).await;
    assert_eq!(bed.calls(&[0], 10).await, 3);
    bed.end().await;
}
