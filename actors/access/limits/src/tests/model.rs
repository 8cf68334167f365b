//! Nodes that share a limit, played with delays, losses, idle minutes, kills, restarts, drains and partitions: more than
//! the limit is never spent within any period, and little of it is left unused.
#![allow(clippy::unwrap_used)]

use std::collections::VecDeque;

use fastrand::Rng;
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;
use ulid::Ulid;

use super::super::identity::BorrowerIdentity;
use super::super::ledger::{LedgerRecord, QuotaLedger, QuotaTerms, QuotaUnit};
use super::super::wire::{LeaseRequest, OwnerResponse};
use crate::local_quota::{LocalQuota, SpendOutcome};

const STEP_MS: u64 = 10;

struct Node {
    identity: BorrowerIdentity,
    /// What its clock shows beyond the true time.
    ahead_ms: u64,
    local_quota: LocalQuota,
    /// Cut off from all others until then.
    cut_until: u64,
    /// Starts again then.
    down_until: u64,
    question: Option<Question>,
    /// Calls that it is asked for in a step, on average.
    demand: f64,
}

/// A question on its way, or its answer.
struct Question {
    request: LeaseRequest,
    asked_at: u64,
    arrives_at: u64,
    answer: Option<OwnerResponse>,
}

/// What the replicated store has.
struct Written {
    record: LedgerRecord,
    at: u64,
}

struct World {
    rng: Rng,
    terms: QuotaTerms,
    now: u64,
    nodes: Vec<Node>,
    owner: usize,
    /// The count has no owner until then.
    vacant_until: u64,
    ledger: Option<QuotaLedger>,
    written: Option<Written>,
    spent: VecDeque<(u64, u64)>,
    total: u64,
    writes: u64,
    /// The most that was spent within a period.
    most: u64,
}

/// What happens to a node.
#[derive(Debug, Clone, Copy)]
enum Event {
    /// No node gets calls for some minutes.
    Idle,
    Kill,
    /// The node gives back what it has borrowed, and starts again.
    Restart,
    KillAll,
    /// The counts of the node move to another one.
    Drain,
    Partition,
}

const EVENTS: [Event; 6] = [
    Event::Idle,
    Event::Kill,
    Event::Restart,
    Event::KillAll,
    Event::Drain,
    Event::Partition,
];

/// What goes wrong, and how often.
#[derive(Clone, Copy)]
struct Faults {
    /// Mean time between events.
    every_ms: u64,
    /// Of a hundred messages.
    lost: u32,
}

const CALM: Faults = Faults {
    every_ms: u64::MAX,
    lost: 0,
};

impl World {
    fn new(seed: u64, terms: QuotaTerms, demands: &[f64]) -> Self {
        let mut rng = Rng::with_seed(seed);
        let node = |(number, demand): (usize, &f64)| {
            let identity = BorrowerIdentity::new(NodeId::from_ulid(Ulid(number as u128 + 1)), rng.u64(..));
            Node {
                ahead_ms: rng.u64(0..1_000_000_000),
                local_quota: LocalQuota::new(identity.clone(), terms.period_ms),
                identity,
                cut_until: 0,
                down_until: 0,
                question: None,
                demand: *demand,
            }
        };
        let nodes = demands.iter().enumerate().map(node).collect();
        Self {
            rng,
            terms,
            now: 0,
            nodes,
            owner: 0,
            vacant_until: 0,
            ledger: None,
            written: None,
            spent: VecDeque::new(),
            total: 0,
            writes: 0,
            most: 0,
        }
    }

    fn run(&mut self, until: u64, faults: Faults, events: &[Event]) {
        while self.now < until {
            self.now += STEP_MS;
            if faults.every_ms != u64::MAX && self.rng.u64(0..faults.every_ms / STEP_MS) == 0 {
                let event = events[self.rng.usize(0..events.len())];
                let number = self.rng.usize(0..self.nodes.len());
                self.disturb(event, number);
            }
            for number in 0..self.nodes.len() {
                if self.nodes[number].down_until <= self.now {
                    self.call(number);
                    self.carry(number, faults.lost);
                }
            }
        }
        assert!(self.most <= self.terms.units_max, "{} within a period", self.most);
    }

    fn disturb(&mut self, event: Event, number: usize) {
        let until = self.now + self.rng.u64(1_000..20_000);
        match event {
            Event::Idle => {
                for _ in 0..self.rng.u8(1..4) {
                    self.now += MINUTE_MS;
                    (0..self.nodes.len()).for_each(|number| self.rest(number));
                }
                return;
            }
            Event::KillAll => {
                return (0..self.nodes.len()).for_each(|number| self.disturb(Event::Kill, number));
            }
            Event::Restart => {
                let clock = self.clock(number);
                self.nodes[number].local_quota.suspend(clock);
                self.report(number);
                return self.disturb(Event::Kill, number);
            }
            Event::Kill => {
                let node = &mut self.nodes[number];
                node.down_until = until;
                node.identity = BorrowerIdentity::new(node.identity.borrower.node, self.rng.u64(..));
                self.drop_local_quota(number);
            }
            Event::Partition => self.nodes[number].cut_until = until,
            Event::Drain => {}
        }
        if number == self.owner {
            self.ledger = None;
            self.owner = (number + 1) % self.nodes.len();
            self.vacant_until = self.now + self.rng.u64(1_000..2_500);
        }
    }

    /// What a node does once a minute.
    fn rest(&mut self, number: usize) {
        let clock = self.clock(number);
        let node = &mut self.nodes[number];
        node.question = None;
        if node.local_quota.is_idle(clock) {
            self.drop_local_quota(number);
        } else {
            self.report(number);
        }
    }

    fn drop_local_quota(&mut self, number: usize) {
        let node = &mut self.nodes[number];
        node.local_quota = LocalQuota::new(node.identity.clone(), self.terms.period_ms);
        node.question = None;
    }

    fn report(&mut self, number: usize) {
        let clock = self.clock(number);
        if self.nodes[number].local_quota.has_reports(clock) {
            self.ask_and_wait(number, 0);
        }
    }

    /// One call, which waits for the owner if need be.
    fn call_and_wait(&mut self, number: usize, units: u64) {
        if self.nodes[number].down_until > self.now {
            return;
        }
        let clock = self.clock(number);
        if self.nodes[number].local_quota.look(clock, units) == SpendOutcome::Empty {
            self.ask_and_wait(number, units);
        }
        let clock = self.clock(number);
        if let SpendOutcome::Taken { .. } = self.nodes[number].local_quota.take(clock, units) {
            self.spend(units);
        }
    }

    fn ask(&mut self, number: usize, units: u64) {
        let clock = self.clock(number);
        let node = &mut self.nodes[number];
        node.question = Some(Question {
            request: node.local_quota.request(clock, units),
            asked_at: clock,
            arrives_at: self.now + self.rng.u64(0..30),
            answer: None,
        });
    }

    fn ask_and_wait(&mut self, number: usize, units: u64) {
        self.ask(number, units);
        while self.nodes[number].question.is_some() {
            self.now += STEP_MS;
            self.carry(number, 0);
        }
    }

    fn clock(&self, number: usize) -> u64 {
        self.now + self.nodes[number].ahead_ms
    }

    fn is_reachable(&self, number: usize) -> bool {
        let node = &self.nodes[number];
        node.cut_until <= self.now && node.down_until <= self.now
    }

    fn call(&mut self, number: usize) {
        let wanted = self.nodes[number].demand;
        let calls = wanted as u64 + u64::from(self.rng.f64() < wanted.fract());
        for _ in 0..calls {
            let node = &mut self.nodes[number];
            let clock = self.now + node.ahead_ms;
            let ask_for = match node.local_quota.take(clock, 1) {
                SpendOutcome::Taken { refill } => {
                    self.spend(1);
                    refill.then_some(1)
                }
                SpendOutcome::Empty => Some(1),
                SpendOutcome::Refused { .. } | SpendOutcome::Unavailable { .. } => None,
            };
            if let Some(units) = ask_for
                && self.nodes[number].question.is_none()
            {
                self.ask(number, units);
            }
        }
    }

    fn spend(&mut self, units: u64) {
        self.total += units;
        self.spent.push_back((self.now, units));
        while self
            .spent
            .front()
            .is_some_and(|(at, _)| at + self.terms.period_ms <= self.now)
        {
            self.spent.pop_front();
        }
        let spent: u64 = self.spent.iter().map(|(_, units)| units).sum();
        self.most = self.most.max(spent);
    }

    /// Brings a question to the owner, or its answer back.
    fn carry(&mut self, number: usize, lost: u32) {
        let is_due = |question: &Question| question.arrives_at <= self.now;
        if !self.nodes[number].question.as_ref().is_some_and(is_due) {
            return;
        }
        let Some(mut question) = self.nodes[number].question.take() else {
            return;
        };
        let clock = self.now + self.nodes[number].ahead_ms;
        let is_lost = !self.is_reachable(number)
            || !self.is_reachable(self.owner)
            || self.vacant_until > self.now
            || self.rng.u32(0..100) < lost;
        if is_lost {
            // The asker gives up, whether or not the owner has heard it.
            self.nodes[number].local_quota.unanswered(clock, 500);
        } else if let Some(answer) = question.answer {
            let local_quota = &mut self.nodes[number].local_quota;
            local_quota.answered(clock, question.asked_at, &question.request, answer);
        } else {
            question.answer = Some(self.answer(&question.request));
            question.arrives_at = self.now + self.rng.u64(0..60);
            self.nodes[number].question = Some(question);
        }
    }

    /// What the owner does, as in `owner`: recall from others before a refusal, write before answering.
    fn answer(&mut self, request: &LeaseRequest) -> OwnerResponse {
        let clock = self.now + self.nodes[self.owner].ahead_ms;
        let mut ledger = self.ledger.take().unwrap_or_else(|| match &self.written {
            None => QuotaLedger::new(self.terms),
            Some(written) => {
                // The next owner has applied the record some time after it was written.
                let age_ms = (self.now - written.at).saturating_sub(self.rng.u64(0..300));
                QuotaLedger::restore(self.terms, &written.record, age_ms, clock)
            }
        });
        let mut answer = ledger.borrow(clock, request);
        if request.units > 0 && matches!(answer, OwnerResponse::Refused { .. }) {
            for other in ledger.other_borrowers(request.borrower.node) {
                let is_other = |node: &Node| node.identity.borrower.node == other;
                let number = self.nodes.iter().position(is_other).unwrap();
                if self.is_reachable(number) {
                    let node = &mut self.nodes[number];
                    if node.question.is_none() {
                        node.local_quota.give_up(self.now + node.ahead_ms);
                    }
                    let closed = node.local_quota.give_back(self.now + node.ahead_ms);
                    ledger.close(clock, node.local_quota.borrower(), &closed);
                }
            }
            answer = ledger.borrow(clock, request);
        }
        if request.must_be_recorded(answer) {
            self.writes += 1;
            self.written = Some(Written {
                record: ledger.record(clock, self.writes, Timestamp::default()),
                at: self.now,
            });
        }
        self.ledger = Some(ledger);
        answer
    }
}

const MINUTE_MS: u64 = 60_000;

fn per_minute(units_max: u64) -> QuotaTerms {
    QuotaTerms {
        units_max,
        period_ms: MINUTE_MS,
        unit: QuotaUnit::Calls,
    }
}

fn per_day(units_max: u64) -> QuotaTerms {
    QuotaTerms {
        period_ms: 24 * 60 * MINUTE_MS,
        ..per_minute(units_max)
    }
}

/// Which part of the limit was used in so many minutes.
fn used(world: &World, minutes: u64) -> f64 {
    world.total as f64 / (world.terms.units_max * minutes) as f64
}

#[test]
fn a_limit_is_used_up_and_never_exceeded() {
    for (units_max, demands) in [
        (1_000, [1.0, 1.0, 1.0]),
        (1_000, [0.01, 3.0, 0.0]),
        (100, [0.1, 0.1, 0.1]),
        (10, [0.01, 0.02, 0.01]),
    ] {
        for seed in 0..4 {
            let mut world = World::new(seed, per_minute(units_max), &demands);
            world.run(20 * MINUTE_MS, CALM, &[]);
            let used = used(&world, 20);
            assert!(used >= 0.95, "{used} of {units_max} for {demands:?}, seed {seed}");
        }
    }
}

#[test]
fn events_and_losses_never_raise_a_limit() {
    let faults = Faults {
        every_ms: 15_000,
        lost: 10,
    };
    for seed in 0..40 {
        let units_max = [3, 50, 1_000][seed as usize % 3];
        let mut world = World::new(seed, per_minute(units_max), &[0.5, 2.0, 0.1, 0.5]);
        world.run(20 * MINUTE_MS, faults, &EVENTS);
        assert!(world.total > 0);
    }
}

#[test]
fn a_kill_now_and_then_leaves_little_unused() {
    let faults = Faults {
        every_ms: 2 * MINUTE_MS,
        lost: 1,
    };
    for seed in 0..10 {
        let mut world = World::new(seed, per_minute(1_000), &[1.0, 1.0, 1.0]);
        world.run(30 * MINUTE_MS, faults, &[Event::Kill, Event::Partition]);
        let used = used(&world, 30);
        assert!(used >= 0.95, "{used}, seed {seed}");
    }
}

#[test]
fn light_use_costs_few_writes() {
    // Three nodes with a call every two seconds each, of a thousand a minute.
    let mut world = World::new(1, per_minute(1_000), &[0.005, 0.005, 0.005]);
    world.run(60 * MINUTE_MS, CALM, &[]);
    assert!(world.total > 5_000, "{}", world.total);
    let writes_per_minute = world.writes / 60;
    assert!(writes_per_minute <= 12, "{writes_per_minute} writes a minute");
}

/// The calls that each of eight users gets of one a day. All see the same events, and call at different nodes. `releases` says
/// which nodes are old.
fn daily_calls(seed: u64) -> Vec<u64> {
    let mut rng = Rng::with_seed(seed);
    let mut events = [EVENTS, EVENTS, [Event::Idle; 6]].concat();
    rng.shuffle(&mut events);
    let events: Vec<(Event, usize)> = events.into_iter().map(|event| (event, rng.usize(0..3))).collect();
    let calls_of = |user: usize| {
        let mut world = World::new(rng.u64(..), per_day(1), &[0.0; 3]);
        world.owner = user % 3;
        for (event, number) in &events {
            world.disturb(*event, *number);
            for _ in 0..rng.u8(0..4) {
                world.now += rng.u64(0..10_000);
                world.call_and_wait(rng.usize(0..3), 1);
            }
        }
        // All nodes are back, and the day is far from over.
        world.disturb(Event::Idle, 0);
        (0..3).for_each(|number| world.call_and_wait(number, 1));
        world.total
    };
    (0..8).map(calls_of).collect()
}

#[test]
fn eight_users_with_one_call_a_day_get_eight_calls() {
    for seed in 0..200 {
        assert_eq!(daily_calls(seed), [1; 8], "seed {seed}");
    }
}

#[test]
fn a_daily_budget_is_spent_to_the_last_call_if_no_node_is_killed() {
    for seed in 0..200 {
        let mut world = World::new(seed, per_day(1_000), &[0.0; 3]);
        for _ in 0..20 {
            let number = world.rng.usize(0..3);
            world.call_and_wait(number, 10);
            let event = [Event::Idle, Event::Restart, Event::Drain, Event::Partition][world.rng.usize(0..4)];
            let number = world.rng.usize(0..3);
            world.disturb(event, number);
            world.now += 30_000;
        }
        (0..100).for_each(|_| world.call_and_wait(0, 10));
        assert_eq!(world.total, 1_000, "seed {seed}");
    }
}

#[test]
fn a_unit_whose_answer_was_lost_can_be_spent_at_another_node() {
    let mut world = World::new(0, per_day(1), &[0.0; 3]);
    let clock = world.clock(1);
    let request = world.nodes[1].local_quota.request(clock, 1);
    assert!(matches!(world.answer(&request), OwnerResponse::Lent { .. }));
    world.call_and_wait(2, 1);
    assert_eq!(world.total, 1);
}
