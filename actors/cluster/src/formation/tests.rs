//! Nodes that start together, each with its own view of the others, while answers are lost, nodes restart and volumes are
//! replaced. Every schedule follows from its seed.

use std::collections::BTreeSet;

use fastrand::Rng;
use troupe_protocol::id::NodeId;
use ulid::Ulid;

use super::state::{Formation, FormationStep, VotingRound};
use crate::identity::{FormationStatus, NewNode};

const SEEDS: u64 = 100;
/// Steps with faults, and all steps.
const FAULTY_STEPS: usize = 2_000;
const STEPS: usize = 8_000;

/// What a node does between two decisions: it asks one address after the other.
struct Questions {
    round: VotingRound,
    requests_votes: bool,
    left: Vec<usize>,
    heard: Vec<Option<FormationStatus>>,
    /// The cluster of a member that answered.
    cluster: Option<u32>,
}

struct Node {
    own: NewNode,
    formation: Formation,
    cluster: Option<u32>,
    questions: Option<Questions>,
    /// Which addresses DNS returns to this node.
    sees: BTreeSet<usize>,
}

struct World {
    random: Rng,
    initial_nodes: usize,
    /// Volumes that may still be lost.
    losses: u32,
    clusters: u32,
    nodes: Vec<Node>,
}

impl World {
    fn new(seed: u64, nodes: usize, initial_nodes: usize, losses: u32) -> Self {
        let mut world = Self {
            random: Rng::with_seed(seed),
            initial_nodes,
            losses,
            clusters: 0,
            nodes: Vec::new(),
        };
        for number in 0..nodes {
            let node = world.empty(number);
            world.nodes.push(node);
        }
        world
    }

    /// A node with a new volume.
    fn empty(&mut self, number: usize) -> Node {
        let own = NewNode {
            name: format!("node-{number}").parse().unwrap(),
            node: NodeId::from_ulid(Ulid(self.random.u128(..))),
        };
        Node {
            formation: Formation::new(own.clone(), self.initial_nodes, None),
            own,
            cluster: None,
            questions: None,
            sees: BTreeSet::from([number]),
        }
    }

    fn disturb(&mut self, number: usize) {
        let all = 0..self.nodes.len();
        if self.random.u8(..100) < 2 {
            let seen = all.filter(|other| *other == number || self.random.u8(..10) < 7);
            self.nodes[number].sees = seen.collect();
        }
        if self.random.u8(..100) == 0 {
            let node = &mut self.nodes[number];
            let vote = node.formation.vote().cloned();
            node.formation = Formation::new(node.own.clone(), self.initial_nodes, vote);
            node.questions = None;
        }
        if self.losses > 0 && self.random.u16(..1_000) < 3 {
            self.losses -= 1;
            self.nodes[number] = self.empty(number);
        }
    }

    fn begin_questions(&mut self, number: usize, requests_votes: bool) {
        let mut left: Vec<usize> = self.nodes[number].sees.iter().copied().collect();
        self.random.shuffle(&mut left);
        let node = &mut self.nodes[number];
        node.questions = Some(Questions {
            round: node.formation.begin_round(),
            requests_votes,
            left,
            heard: Vec::new(),
            cluster: None,
        });
    }

    fn answer(&mut self, from: &NewNode, to: usize, requests_vote: bool) -> FormationStatus {
        let node = &mut self.nodes[to];
        if node.cluster.is_some() {
            return FormationStatus::Member;
        }
        if requests_vote {
            node.formation.vote_requested(from);
        }
        node.formation.standing()
    }

    /// One request, or the decision after the last one.
    fn step(&mut self, number: usize, is_faulty: bool) {
        let Some(mut questions) = self.nodes[number].questions.take() else {
            return self.begin_questions(number, false);
        };
        if let Some(other) = questions.left.pop() {
            let own = self.nodes[number].own.clone();
            // A lost request has no effect; a lost response leaves the request's effect.
            let (is_lost, is_answer_lost) = if is_faulty {
                (self.random.u8(..100) < 5, self.random.u8(..100) < 3)
            } else {
                (false, false)
            };
            let answer = (!is_lost).then(|| self.answer(&own, other, questions.requests_votes));
            let answer = if !is_answer_lost { answer } else { None };
            if answer == Some(FormationStatus::Member) {
                questions.cluster = self.nodes[other].cluster;
            }
            questions.heard.push(answer);
            self.nodes[number].questions = Some(questions);
            return;
        }
        if questions.requests_votes {
            if self.nodes[number].formation.is_elected(&questions.heard) {
                let existing = self.nodes.iter().find_map(|node| node.cluster);
                assert_eq!(existing, None, "node-{number} creates a second cluster");
                self.nodes[number].cluster = Some(self.clusters);
                self.clusters += 1;
            }
            return;
        }
        match self.nodes[number]
            .formation
            .after_round(questions.round, &questions.heard)
        {
            FormationStep::Join => {
                let mut others = self.nodes.iter().map(|node| node.cluster);
                if others.any(|cluster| cluster == questions.cluster) {
                    self.nodes[number].cluster = questions.cluster;
                }
            }
            FormationStep::RequestVotes => self.begin_questions(number, true),
            FormationStep::Wait(_) => {}
        }
    }

    fn run(&mut self) {
        let nodes = self.nodes.len();
        for step in 0..STEPS {
            let number = self.random.usize(..nodes);
            let is_faulty = step < FAULTY_STEPS;
            if is_faulty {
                self.disturb(number);
            } else {
                self.nodes[number].sees = (0..nodes).collect();
            }
            if self.nodes[number].cluster.is_none() {
                self.step(number, is_faulty);
            }
        }
        let clusters: BTreeSet<_> = self.nodes.iter().map(|node| node.cluster).collect();
        assert!(clusters.len() == 1 && !clusters.contains(&None), "{clusters:?}");
    }
}

/// The rule holds while fewer nodes start than twice `initial_nodes`; each lost volume counts as a node more.
#[test]
fn nodes_that_start_together_create_one_cluster_under_any_schedule() {
    for (nodes, initial_nodes, losses) in [(1, 1, 0), (3, 2, 0), (3, 3, 2), (4, 3, 1), (5, 3, 0), (5, 5, 3)] {
        for seed in 0..SEEDS {
            println!("{nodes} nodes, initial_nodes = {initial_nodes}, seed {seed}"); // shown when the test fails
            World::new(seed, nodes, initial_nodes, losses).run();
        }
    }
}
