//! Simulates lease holders and grantors under delays, losses, pauses, elections and changes of the
//! membership, and checks at every step that no address is served by two nodes.
#![allow(clippy::unwrap_used)]

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use fastrand::Rng;
use tokio::time::Instant;
use troupe_protocol::cluster::{
    Address, EntityKind, Epoch, Generation, Member, MemberState, Membership, Role,
};
use troupe_protocol::id::NodeId;
use troupe_protocol::time::Timestamp;

use crate::lease::LeaseTiming;
use crate::lease::grantor::{GrantorEffect, LeaseGrantor, TurnBegin};
use crate::lease::holder::LeaseHolder;
use crate::lease::wire::{RenewalRequest, RenewalResponse};
use crate::lease::witness::last_round_at;
use crate::log::{LeaderWords, Term};
use crate::view::{ActorLocation, OwnershipView};
use event::Event;

mod disturbance;
mod elections;
mod event;
mod tests;

const NODES: usize = 4;
/// The number of voters: the first nodes vote, the others follow.
const VOTERS: usize = 3;
const ADDRESSES: usize = 12;

fn id(node: usize) -> NodeId {
    NodeId::from_ulid(ulid::Ulid(node as u128 + 1))
}

fn membership(epoch: u64, up: &BTreeSet<usize>) -> Arc<Membership> {
    let member = |node: usize| {
        let member = Member {
            id: id(node),
            name: format!("node-{node}").parse().unwrap(),
            generation: Generation(1),
            role: Role::Voter,
            state: if up.contains(&node) {
                MemberState::Up
            } else {
                MemberState::Down
            },
            cluster_address: String::new(),
            edge_address: String::new(),
            version: String::new(),
            joined_at: Timestamp::from_unix_ms(0),
        };
        (id(node), member)
    };
    Arc::new(Membership {
        epoch: Epoch(epoch),
        members: (0..NODES).map(member).collect(),
        ..Membership::default()
    })
}

/// A node's state as a Raft voter.
#[derive(Default)]
struct Voter {
    term: u64,
    leads: bool,
    /// When it last followed a leader.
    heard_at: u64,
    /// When the last round was sent that others followed while this node led.
    followed_at: u64,
}

struct Node {
    holder: LeaseHolder,
    voter: Voter,
    words: LeaderWords,
    /// The voters' last contact with earlier leaders, as reported to this node in its term.
    last_words: BTreeMap<NodeId, Instant>,
    /// The last round on which this node based leases.
    own_round_at: u64,
    turn: Option<(u64, LeaseGrantor<(usize, u64)>)>,
    /// The addresses whose actors run on this node.
    acting: BTreeSet<usize>,
    /// The addresses that this node owns, with the view and the lease from which they follow. Cached because
    /// they are read in every step.
    here: Option<(OwnershipView, bool, BTreeSet<usize>)>,
    settling: u64,
    paused_until: u64,
    was_paused: bool,
}

impl Node {
    fn here(&mut self, now: Instant) -> &BTreeSet<usize> {
        let held = self.holder.until().is_some_and(|until| until > now);
        let view = self.holder.view();
        let known = self.here.take();
        let known = known.filter(|(former, was_held, _)| *was_held == held && is_same(former, &view));
        let (_, _, here) = self.here.insert(known.unwrap_or_else(|| {
            let is_here = |key: &usize| matches!(view.locate(&address(*key), held), ActorLocation::Here(_));
            let here = (0..ADDRESSES).filter(is_here).collect();
            (view, held, here)
        }));
        here
    }
}

fn is_same(a: &OwnershipView, b: &OwnershipView) -> bool {
    let same_owners = || a.owners.iter().zip(&b.owners).all(|(a, b)| Arc::ptr_eq(a, b));
    a.cleared == b.cleared && a.owners.len() == b.owners.len() && same_owners()
}

struct World {
    rng: Rng,
    start: Instant,
    now: u64,
    events: BTreeMap<(u64, u64), Event>,
    scheduled: u64,
    nodes: Vec<Node>,
    memberships: Vec<Arc<Membership>>,
    term: u64,
    leader: usize,
    with_pauses: bool,
    /// Whether messages are lost and late.
    is_rough: bool,
    /// Pairs of nodes whose messages are lost, and until when.
    cuts: VecDeque<(usize, usize, u64)>,
    timing: LeaseTiming,
    /// The longest interval between two heartbeats of the leader.
    heartbeat_ms: u64,
    /// The maximum delay of messages that are neither lost nor late.
    delay_ms_max: u64,
    /// The maximum time from a leader's election until it grants leases.
    catching_up_ms_max: u64,
    asks_answered: u64,
    hand_overs: u64,
    last_actor: BTreeMap<usize, usize>,
}

impl World {
    fn new(seed: u64, with_pauses: bool) -> Self {
        let memberships = vec![membership(1, &(0..NODES).collect())];
        let start = Instant::now();
        let node = |node: usize| Node {
            holder: LeaseHolder::new(id(node), Arc::clone(&memberships[0])),
            voter: Voter::default(),
            words: LeaderWords::new(start),
            last_words: BTreeMap::new(),
            own_round_at: 0,
            turn: None,
            acting: BTreeSet::new(),
            here: None,
            settling: 0,
            paused_until: 0,
            was_paused: false,
        };
        let mut world = Self {
            rng: Rng::with_seed(seed),
            start,
            now: 1,
            events: BTreeMap::new(),
            scheduled: 0,
            nodes: (0..NODES).map(node).collect(),
            memberships: memberships.clone(),
            term: 0,
            leader: 0,
            with_pauses,
            is_rough: true,
            cuts: VecDeque::new(),
            timing: LeaseTiming::default(),
            heartbeat_ms: 150,
            delay_ms_max: 20,
            catching_up_ms_max: 150,
            asks_answered: 0,
            hand_overs: 0,
            last_actor: BTreeMap::new(),
        };
        world.elect();
        for node in 0..NODES {
            world.settle(node);
            world.after(0, 150, Event::Renew(node));
        }
        world
    }

    fn instant(&self, ms: u64) -> Instant {
        self.start + Duration::from_millis(ms)
    }

    fn after(&mut self, min: u64, max: u64, event: Event) {
        let at = self.now + self.rng.u64(min..=max);
        self.scheduled += 1;
        self.events.insert((at, self.scheduled), event);
    }

    fn send(&mut self, from: usize, to: usize, event: Event) {
        if self.is_cut(from, to) || (self.is_rough && self.rng.u8(..) < 10) {
            return;
        }
        let slow = self.is_rough && self.rng.u8(..) < 20;
        let delay_max = if slow { 700 } else { self.delay_ms_max };
        self.after(0, delay_max, event);
    }

    fn is_cut(&self, from: usize, to: usize) -> bool {
        let is_it = |(a, b, until): &(usize, usize, u64)| *a == from && *b == to && *until > self.now;
        from != to && self.cuts.iter().any(is_it)
    }

    fn is_paused(&self, node: usize) -> bool {
        self.nodes[node].paused_until > self.now
    }

    fn change_membership(&mut self) {
        let up = (0..NODES).filter(|_| self.rng.u8(..) < 190).collect();
        let epoch = self.memberships.len() + 1;
        self.memberships.push(membership(epoch as u64, &up));
        for at in 0..NODES {
            let slow = self.rng.u8(..) < 40;
            self.after(0, if slow { 500 } else { 20 }, Event::Apply { at, epoch });
        }
    }

    /// The hosts get new instructions, which replace the earlier ones.
    fn settle(&mut self, at: usize) {
        let now = self.instant(self.now);
        let node = &mut self.nodes[at];
        node.settling += 1;
        let event = Event::Settled {
            at,
            settling: node.settling,
            view: Arc::new(node.holder.view()),
            held: node.holder.until().is_some_and(|until| until > now),
        };
        let grace = self.timing.grace.as_millis() as u64;
        self.after(0, grace - 2, event);
    }

    fn apply(&mut self, at: usize, epoch: usize) {
        let membership = Arc::clone(&self.memberships[epoch - 1]);
        let now = self.instant(self.now);
        let is_new = self.nodes[at].holder.adopt(Arc::clone(&membership));
        if !is_new {
            return;
        }
        self.settle(at);
        let effects = self.nodes[at]
            .turn
            .as_mut()
            .map(|(_, grantor)| grantor.applied(&membership, now));
        self.perform(at, effects.unwrap_or_default());
    }

    fn perform(&mut self, at: usize, effects: Vec<GrantorEffect<(usize, u64)>>) {
        for effect in effects {
            match effect {
                GrantorEffect::StartRound { is_urgent } => {
                    let term = self.nodes[at].turn.as_ref().unwrap().0;
                    // A round that is not urgent waits for the leader's next heartbeat.
                    let wait_max = if is_urgent { 2 } else { self.heartbeat_ms };
                    let wait = self.rng.u64(0..=wait_max);
                    let sent_ms = self.now + wait;
                    let reach = self.delay_ms_max;
                    self.after(wait, wait + reach, Event::RoundReached { at, term, sent_ms });
                }
                GrantorEffect::Answer((to, asked_ms), verdict) => {
                    self.send(
                        at,
                        to,
                        Event::Answered {
                            at: to,
                            asked_ms,
                            verdict,
                        },
                    );
                }
                GrantorEffect::Announce(epoch) => {
                    for to in 0..NODES {
                        self.send(at, to, Event::Cleared { at: to, epoch });
                    }
                }
            }
        }
    }

    fn renew(&mut self, at: usize) {
        let mut renewal = self.nodes[at].holder.renewal();
        // Sometimes a node steps aside for a cut link.
        renewal.has_lease &= !self.is_rough || self.rng.u8(..) < 230;
        // Sometimes a node believes that an old leader still leads.
        let is_right = !self.is_rough || self.rng.u8(..) < 240;
        let to = if is_right {
            self.leader
        } else {
            self.rng.usize(..NODES)
        };
        let asked_ms = self.now;
        let asked = Event::Asked {
            at: to,
            from: at,
            renewal,
            asked_ms,
        };
        self.send(at, to, asked);
    }

    fn step(&mut self) {
        for at in 0..NODES {
            if self.nodes[at].paused_until > self.now {
                continue;
            }
            let now = self.instant(self.now);
            if self.nodes[at].holder.expire(now) {
                self.settle(at);
            }
            let effects = self.nodes[at].turn.as_mut().map(|(_, grantor)| grantor.tick(now));
            self.perform(at, effects.unwrap_or_default());
        }
        while let Some(entry) = self.events.first_entry() {
            if entry.key().0 > self.now {
                break;
            }
            let event = entry.remove();
            let at = event.node();
            let paused_until = self.nodes[at].paused_until;
            if paused_until > self.now && !matches!(event, Event::RoundReached { .. }) {
                self.after(paused_until - self.now, paused_until - self.now + 1, event);
            } else {
                self.happen(event);
            }
        }
        self.disturb();
        self.act();
        self.now += 1;
    }

    /// Sends a request for every address to every node, and checks that at most one node serves it.
    fn act(&mut self) {
        let now = self.instant(self.now);
        for key in 0..ADDRESSES {
            let mut actors = Vec::new();
            for (at, node) in self.nodes.iter_mut().enumerate() {
                if node.paused_until > self.now {
                    continue;
                }
                let is_here = node.here(now).contains(&key);
                if is_here {
                    node.acting.insert(key);
                }
                // A process that was paused during its work continues until it notices the pause. It accepts
                // no new requests.
                if is_here || (node.acting.contains(&key) && !node.was_paused) {
                    actors.push(at);
                }
            }
            assert!(
                actors.len() <= 1,
                "{actors:?} act for {key} at {} ms:\n{:#?}",
                self.now,
                actors
                    .iter()
                    .map(|at| &self.nodes[*at].holder)
                    .collect::<Vec<_>>()
            );
            if let Some(actor) = actors.first() {
                self.asks_answered += 1;
                let former = self.last_actor.insert(key, *actor);
                self.hand_overs += u64::from(former.is_some_and(|former| former != *actor));
            }
        }
    }
}

fn address(key: usize) -> Address {
    Address::new(EntityKind::Session, key.to_string())
}
