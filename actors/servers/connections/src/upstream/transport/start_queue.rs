//! The starts of a node's processes take turns, because many at once leave the node no processor time to renew its lease.
//!
//! A turn limits only the use of processors: it ends when the server is ready, or waits for something else.

use std::collections::VecDeque;
use std::fs;
use std::num::NonZero;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};
use troupe_processes::single_process::SingleProcess;
use troupe_runtime::blocking;

use crate::upstream::processes::process_tree::with_descendants;

/// More than one, because a start also reads files.
const TURNS_PER_PROCESSOR: usize = 2;
const TURNS_MIN: usize = 4;
/// Only Linux tells whether a process computes.
const SEES_WORK: bool = cfg!(target_os = "linux");
/// A start that goes on computing keeps no other from its turn for longer.
const TURN_DURATION_MAX: Duration = Duration::from_secs(if SEES_WORK { 5 } else { 1 });
const CHECK_INTERVAL: Duration = Duration::from_millis(25);
/// Checks in a row without work after which a start counts as waiting.
const CHECKS_AT_REST: u32 = 3;

/// Who starts next: the people in rotation, and the starts of each in their order. Pure.
#[derive(Debug)]
struct Rotation<T> {
    free_turns: usize,
    waiting: VecDeque<(String, VecDeque<T>)>,
}

impl<T> Rotation<T> {
    fn new(turns: usize) -> Self {
        Self {
            free_turns: turns,
            waiting: VecDeque::new(),
        }
    }

    fn push(&mut self, person: &str, start: T) {
        match self.waiting.iter_mut().find(|(other, _)| other == person) {
            Some((_, starts)) => starts.push_back(start),
            None => self
                .waiting
                .push_back((person.to_owned(), VecDeque::from([start]))),
        }
    }

    fn begin_turn(&mut self) -> Option<T> {
        let free_turns = self.free_turns.checked_sub(1)?;
        let (person, mut starts) = self.waiting.pop_front()?;
        let start = starts.pop_front()?;
        if !starts.is_empty() {
            self.waiting.push_back((person, starts));
        }
        self.free_turns = free_turns;
        Some(start)
    }

    fn end_turn(&mut self) {
        self.free_turns += 1;
    }
}

/// The starts of processes on this node.
#[derive(Debug)]
pub struct StartQueue(Mutex<Rotation<oneshot::Sender<StartTurn>>>);

/// Dropping this lets the next start begin.
#[derive(Debug)]
pub(in crate::upstream) struct StartTurn(Option<Arc<StartQueue>>);

impl Default for StartQueue {
    fn default() -> Self {
        let processors = std::thread::available_parallelism().map_or(1, NonZero::get);
        Self::new(TURNS_MIN.max(TURNS_PER_PROCESSOR * processors))
    }
}

impl StartQueue {
    pub(in crate::upstream) fn new(turns: usize) -> Self {
        Self(Mutex::new(Rotation::new(turns)))
    }

    pub(in crate::upstream) async fn wait_for_turn(self: &Arc<Self>, person: &str) -> StartTurn {
        let (sender, receiver) = oneshot::channel();
        self.0.lock().push(person, sender);
        self.hand_out_turns();
        // The queue outlives this future, and drops no sender.
        receiver.await.unwrap_or(StartTurn(None))
    }

    fn hand_out_turns(self: &Arc<Self>) {
        loop {
            let next = self.0.lock().begin_turn();
            let Some(next) = next else { return };
            if let Err(mut unwanted) = next.send(StartTurn(Some(Arc::clone(self)))) {
                // Its drop would nest a call for each cancelled start.
                unwanted.0 = None;
                self.0.lock().end_turn();
            }
        }
    }
}

impl Drop for StartTurn {
    fn drop(&mut self) {
        if let Some(queue) = self.0.take() {
            queue.0.lock().end_turn();
            queue.hand_out_turns();
        }
    }
}

/// Resolves when the latest process waits, such as for the network or a login, or has had the longest turn.
pub(in crate::upstream) async fn until_turn_is_over(processes: &SingleProcess) {
    let at_rest = async {
        let mut checks = 0;
        while checks < CHECKS_AT_REST {
            sleep(CHECK_INTERVAL).await;
            let is_working = match processes.ids().pop() {
                Some(process) if SEES_WORK => blocking(move || is_computing(process)).await.unwrap_or(false),
                _ => true,
            };
            checks = if is_working { 0 } else { checks + 1 };
        }
    };
    // Both outcomes end the turn.
    let _ = timeout(TURN_DURATION_MAX, at_rest).await;
}

/// Whether a thread of the process or of its descendants runs, or waits for a processor or the disk. Blocks.
fn is_computing(process: u32) -> bool {
    // A process that has ended has no threads.
    let threads_of = |process: u32| {
        fs::read_dir(format!("/proc/{process}/task"))
            .into_iter()
            .flatten()
            .flatten()
    };
    let mut threads = with_descendants(process).into_iter().flat_map(threads_of);
    threads.any(|thread| fs::read_to_string(thread.path().join("stat")).is_ok_and(|stat| is_runnable(&stat)))
}

/// The state follows the name, which may contain any character; see proc_pid_stat(5).
fn is_runnable(stat: &str) -> bool {
    let after_name = stat.rsplit_once(") ");
    after_name.is_some_and(|(_, fields)| fields.starts_with(['R', 'D']))
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn the_many_starts_of_one_person_delay_another_person_by_one_turn() {
        let mut rotation = Rotation::new(1);
        for start in ["ada 1", "ada 2", "ada 3", "bob 1"] {
            rotation.push(&start[..3], start);
        }
        let mut order = Vec::new();
        while let Some(start) = rotation.begin_turn() {
            assert_eq!(rotation.begin_turn(), None);
            order.push(start);
            rotation.end_turn();
        }
        assert_eq!(order, ["ada 1", "bob 1", "ada 2", "ada 3"]);
    }

    #[tokio::test]
    async fn a_cancelled_start_keeps_no_turn() {
        let queue = Arc::new(StartQueue::new(1));
        let first = queue.wait_for_turn("ada").await;
        assert!(queue.wait_for_turn("bob").now_or_never().is_none());
        drop(first);
        assert!(queue.wait_for_turn("cid").now_or_never().is_some());
    }

    #[test]
    fn the_name_of_a_process_does_not_decide_whether_it_computes() {
        assert!(is_runnable("7 (node) R 1 7"));
        assert!(!is_runnable("7 (a) R (b) S 1 7"));
    }
}
