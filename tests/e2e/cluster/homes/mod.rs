//! Servers keep their files, whatever happens to the nodes, in a random order.
//!
//! `HOMES_SEED` repeats the choices of a run, and `HOMES_EVENTS` sets the length of a long one.
//!
//! # Layout
//! - here: the order of the events
//! - [`run`]: the events, and the model of acknowledged writes
//! - [`keepers`]: the servers; [`notebook`]: the one with slow calls and late writes
//! - [`copies`]: copies and backups during slow calls, and without free space; [`costs`]: their benchmark
//! - [`kills`]: answered writes of several people, under random kills; [`answers`]: calls whose copy cannot be made
//! - [`renames`]: a file renames such a server
//! - [`shares`]: the people of a server on several nodes; [`sleeping`]: their benchmark

mod answers;
mod copies;
mod costs;
mod keepers;
mod kills;
mod notebook;
mod renames;
mod run;
mod shares;
mod sleeping;

use std::panic::{AssertUnwindSafe, resume_unwind};
use std::time::Duration;

use fastrand::Rng;
use futures::FutureExt;
use troupe_tests::cluster::SETTLED_WITHIN;

use keepers::Programs;
use run::{Event, LOSS_MAX, NODES_MIN, Run};

const NODES_MAX: usize = 5;
const EVENTS: [Event; 7] = [
    Event::Join,
    Event::Drain,
    Event::Move,
    Event::RollingRestart,
    Event::Removal,
    Event::Kill,
    Event::Restore,
];

fn number_in(variable: &str) -> Option<u64> {
    let value = std::env::var(variable).ok()?;
    Some(value.parse().expect("a number in the variable"))
}

/// Each kind of event once. The join precedes the removal, so that three nodes remain.
fn each_once(random: &mut Rng) -> Vec<Event> {
    let mut events = EVENTS.to_vec();
    random.shuffle(&mut events);
    let place = |wanted: Event| events.iter().position(|event| *event == wanted).unwrap();
    let join = place(Event::Join);
    let removal = place(Event::Removal);
    if removal < join {
        events.swap(join, removal);
    }
    events
}

/// So many events that keep three to five nodes.
fn any_events(random: &mut Rng, count: usize) -> Vec<Event> {
    let mut events = Vec::new();
    let mut nodes = NODES_MIN;
    while events.len() < count {
        let event = EVENTS[random.usize(..EVENTS.len())];
        match event {
            Event::Join if nodes == NODES_MAX => continue,
            Event::Removal if nodes == NODES_MIN => continue,
            Event::Join => nodes += 1,
            Event::Removal => nodes -= 1,
            _ => {}
        }
        events.push(event);
    }
    events
}

async fn play(seed: u64, plan: impl FnOnce(&mut Rng) -> Vec<Event>, copied_within: Duration) {
    let Some(programs) = Programs::find() else {
        return;
    };
    let seed = number_in("HOMES_SEED").unwrap_or(seed);
    eprintln!("HOMES_SEED={seed}");
    let mut random = Rng::with_seed(seed);
    let events = plan(&mut random);
    let mut run = Run::start(random, copied_within).await;
    let outcome = AssertUnwindSafe(run.play(&programs, &events))
        .catch_unwind()
        .await;
    if let Err(panic) = outcome {
        run.print().await;
        eprintln!("HOMES_SEED={seed}");
        resume_unwind(panic);
    }
}

#[tokio::test]
async fn servers_keep_their_files_through_each_kind_of_event() {
    // A busy machine may take longer for a copy than is promised.
    play(1, each_once, SETTLED_WITHIN).await;
}

#[tokio::test]
#[ignore = "long: make faults"]
async fn servers_keep_their_files_through_two_hundred_events() {
    let count = usize::try_from(number_in("HOMES_EVENTS").unwrap_or(200)).unwrap();
    play(fastrand::u64(..), |random| any_events(random, count), LOSS_MAX).await;
}
