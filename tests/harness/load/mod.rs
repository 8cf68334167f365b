//! Load on a cluster during faults: clients that write, read and call, and record the results.
//!
//! # Layout
//! - here: loads that run until they are stopped; one account for each attempt
//! - [`registry`]: writers and readers of the registry, whose history can be checked
//! - [`calls`]: callers of tools

pub mod calls;
pub mod registry;

use std::future::Future;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::cluster::SETTLED_WITHIN;
use crate::wait::eventually;

/// An attempt that takes so long hangs: nodes give up their wait for a new owner much earlier.
pub const ATTEMPT_WITHIN: Duration = Duration::from_secs(60);
/// Between two attempts of a client. A request to a debug build takes milliseconds of processor time, and other tests run too.
pub const PAUSE: Duration = Duration::from_millis(200);

/// The beat of a load. All its clients act on the same beat, so that their requests meet although they are few.
#[derive(Clone)]
pub struct Pace {
    stop: CancellationToken,
    began: Instant,
    every: Duration,
    /// When the latest successful attempt began.
    succeeded: Arc<Mutex<Option<Instant>>>,
}

impl Pace {
    /// Waits for the next beat and returns its number; nothing when the load is stopped.
    pub async fn beat(&self) -> Option<u32> {
        let beat = u32::try_from(self.began.elapsed().as_millis() / self.every.as_millis()).ok()? + 1;
        let due = tokio::time::sleep_until((self.began + self.every * beat).into());
        self.stop.run_until_cancelled(due).await.map(|()| beat)
    }

    /// Makes an attempt at this node, and notes when it began and ended.
    pub async fn attempt(&self, node: usize, work: impl Future<Output = Result<(), String>>) -> Attempt {
        let began = Instant::now();
        let outcome = work.await;
        if outcome.is_ok() {
            let mut succeeded = self.succeeded.lock().expect("no client panics");
            *succeeded = (*succeeded).max(Some(began));
        }
        Attempt {
            began,
            ended: Instant::now(),
            node,
            outcome,
        }
    }
}

/// Clients at work until [`Self::finish`].
pub struct Load<Account> {
    pace: Pace,
    clients: Vec<JoinHandle<Account>>,
}

impl<Account: Send + 'static> Load<Account> {
    /// Starts so many clients; each is given its number, and ends with the beats.
    pub fn start<Working>(clients: usize, every: Duration, client: impl Fn(usize, Pace) -> Working) -> Self
    where
        Working: Future<Output = Account> + Send + 'static,
    {
        let pace = Pace {
            stop: CancellationToken::new(),
            began: Instant::now(),
            every,
            succeeded: Arc::default(),
        };
        let clients = (0..clients).map(|number| tokio::spawn(client(number, pace.clone())));
        Self {
            clients: clients.collect(),
            pace,
        }
    }

    /// Waits until an attempt has succeeded that began after this call.
    pub async fn wait_success(&self, what: &str) {
        let now = Some(Instant::now());
        eventually(what, SETTLED_WITHIN, async || {
            (*self.pace.succeeded.lock().expect("no client panics") > now).then_some(())
        })
        .await;
    }

    /// Stops the clients and answers what each kept.
    pub async fn finish(self) -> Vec<Account> {
        self.pace.stop.cancel();
        let mut accounts = Vec::new();
        for client in self.clients {
            accounts.push(client.await.expect("a client does not panic"));
        }
        accounts
    }
}

/// One attempt of a client.
#[derive(Debug, Clone)]
pub struct Attempt {
    pub began: Instant,
    pub ended: Instant,
    /// Which node it went to first.
    pub node: usize,
    pub outcome: Result<(), String>,
}

impl Attempt {
    /// How long it took.
    pub fn length(&self) -> Duration {
        self.ended - self.began
    }
}

/// All attempts of a load, in the order in which they ended.
#[derive(Debug, Default)]
pub struct Account {
    pub attempts: Vec<Attempt>,
}

impl Account {
    /// The accounts of several clients as one.
    pub fn of(accounts: Vec<Vec<Attempt>>) -> Self {
        let mut attempts: Vec<Attempt> = accounts.into_iter().flatten().collect();
        attempts.sort_by_key(|attempt| attempt.ended);
        Self { attempts }
    }

    pub fn succeeded(&self) -> usize {
        let succeeded = self.attempts.iter().filter(|attempt| attempt.outcome.is_ok());
        succeeded.count()
    }

    /// What went wrong, each with the moment after `since` and the node.
    pub fn failures(&self, since: Instant) -> Vec<String> {
        let failed = self.attempts.iter().filter_map(|attempt| {
            let reason = attempt.outcome.as_ref().err()?;
            let at = attempt.ended.saturating_duration_since(since);
            Some(format!("after {at:.1?} at node-{}: {reason}", attempt.node))
        });
        failed.collect()
    }

    /// The attempts that began between these moments.
    pub fn between(&self, from: Instant, until: Instant) -> Self {
        let within = |attempt: &&Attempt| (from..until).contains(&attempt.began);
        Self {
            attempts: self.attempts.iter().filter(within).cloned().collect(),
        }
    }

    /// How long those took that succeeded.
    pub fn lengths(&self) -> Vec<Duration> {
        let succeeded = self.attempts.iter().filter(|attempt| attempt.outcome.is_ok());
        succeeded.map(Attempt::length).collect()
    }

    /// The attempts that took so long or longer: what became of each, with the moment after `since` at which it ended.
    pub fn slower_than(&self, limit: Duration, since: Instant) -> Vec<String> {
        let slow = self.attempts.iter().filter(|attempt| attempt.length() >= limit);
        slow.map(|attempt| {
            let at = attempt.ended.saturating_duration_since(since);
            let node = attempt.node;
            let length = attempt.length();
            let outcome = &attempt.outcome;
            format!("{length:.2?} until {at:.1?} at node-{node}: {outcome:?}")
        })
        .collect()
    }

    /// Panics if nothing was attempted, or anything failed.
    pub fn assert_all_succeeded(&self, what: &str, since: Instant) {
        let failures = self.failures(since);
        assert!(self.succeeded() > 0, "{what}: nothing succeeded: {failures:#?}");
        assert!(
            failures.is_empty(),
            "{what}: {} of {} failed: {failures:#?}",
            failures.len(),
            self.attempts.len()
        );
    }
}
