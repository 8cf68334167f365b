//! An actor's status, metrics and history, which survive its restarts.

use std::collections::VecDeque;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use troupe_protocol::id::{ActorId, ActorPath, CorrelationId};
use troupe_protocol::observe::{
    ActorExit, ActorReport, ActorStatus, CurrentMessage, ExitReason, LastError, RecentMessage,
};
use troupe_protocol::time::Timestamp;

use super::mailbox::MailboxState;
use crate::clock;
use crate::metrics::Metrics;

/// How many exits are retained for each actor.
const EXITS_MAX: usize = 16;
/// How many handled messages are retained for each actor.
const RECENT_MAX: usize = 32;
/// The shortest time over which a rate is measured.
const RATE_OVER: Duration = Duration::from_millis(1_500);

/// The phase of an actor's life cycle.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ActorPhase {
    Starting,
    Running,
    Restarting,
    Stopped,
}

#[derive(Debug, Clone, Copy)]
struct RecentEntry {
    message: &'static str,
    ended: Instant,
    waited: Duration,
    handled: Duration,
    correlation_id: Option<CorrelationId>,
}

/// The data that changes with every message. Its lock is rarely contended: only the actor and reports take
/// it.
#[derive(Debug, Default)]
struct MessageStats {
    current: Option<(&'static str, Instant)>,
    recent: VecDeque<RecentEntry>,
}

#[derive(Debug)]
struct LifecycleStats {
    phase: ActorPhase,
    pending_exit: Option<ExitReason>,
    exits: VecDeque<ActorExit>,
    last_error: Option<LastError>,
    last_snapshot: Option<serde_json::Value>,
}

/// The message rate. It is computed between two reports, so that it costs the actor nothing.
#[derive(Debug)]
struct MessageRate {
    at: Instant,
    count: u64,
    per_second: f64,
}

impl MessageRate {
    fn with(&mut self, count: u64) -> f64 {
        let elapsed = self.at.elapsed();
        if elapsed >= RATE_OVER {
            let per_second = count.saturating_sub(self.count) as f64 / elapsed.as_secs_f64();
            self.per_second = (per_second * 100.0).round() / 100.0;
            self.at += elapsed;
            self.count = count;
        }
        self.per_second
    }
}

/// The runtime's record of one actor.
#[derive(Debug)]
pub struct ActorRecord {
    pub id: ActorId,
    pub path: ActorPath,
    pub messages_max: u32,
    pub metrics: Metrics,
    pub tasks: AtomicU32,
    /// The actor's kind, and whether it is a supervisor; set at its first start.
    pub kind: OnceLock<(&'static str, bool)>,
    suspended: AtomicBool,
    started_at: Timestamp,
    work: Mutex<MessageStats>,
    life: Mutex<LifecycleStats>,
    rate: Mutex<MessageRate>,
}

impl ActorRecord {
    pub fn new(id: ActorId, path: ActorPath, messages_max: u32) -> Self {
        let life = LifecycleStats {
            phase: ActorPhase::Starting,
            pending_exit: None,
            exits: VecDeque::new(),
            last_error: None,
            last_snapshot: None,
        };
        Self {
            id,
            path,
            messages_max,
            metrics: Metrics::default(),
            tasks: AtomicU32::new(0),
            kind: OnceLock::new(),
            suspended: AtomicBool::new(false),
            started_at: clock::now(),
            work: Mutex::new(MessageStats::default()),
            life: Mutex::new(life),
            rate: Mutex::new(MessageRate {
                at: Instant::now(),
                count: 0,
                per_second: 0.0,
            }),
        }
    }

    pub fn is_suspended(&self) -> bool {
        self.suspended.load(Ordering::Acquire)
    }

    pub fn set_suspended(&self, suspended: bool) {
        self.suspended.store(suspended, Ordering::Release);
    }

    pub fn phase(&self) -> ActorPhase {
        self.life.lock().phase
    }

    pub fn set_phase(&self, phase: ActorPhase) {
        self.life.lock().phase = phase;
        if phase != ActorPhase::Running {
            self.work.lock().current = None;
        }
    }

    pub fn begin_message(&self, message: &'static str, began: Instant) {
        self.work.lock().current = Some((message, began));
    }

    pub fn end_message(
        &self,
        message: &'static str,
        began: Instant,
        waited: Duration,
        correlation_id: Option<CorrelationId>,
    ) {
        let ended = Instant::now();
        let handled = ended - began;
        self.metrics.handled.fetch_add(1, Ordering::Relaxed);
        self.metrics.waiting.record(waited);
        self.metrics.handling.record(handled);
        let mut work = self.work.lock();
        work.current = None;
        if work.recent.len() == RECENT_MAX {
            work.recent.pop_back();
        }
        work.recent.push_front(RecentEntry {
            message,
            ended,
            waited,
            handled,
            correlation_id,
        });
    }

    pub fn failed(&self, message: &'static str, error: String) {
        self.metrics.failed.fetch_add(1, Ordering::Relaxed);
        tracing::error!(actor = %self.path, message, error, "an actor failed to handle a message");
        let at = clock::now();
        self.life.lock().last_error = Some(LastError {
            at,
            message: message.to_owned(),
            error,
        });
    }

    /// Sets the reason for the coming exit. The first reason wins.
    pub fn will_exit(&self, reason: ExitReason) {
        self.life.lock().pending_exit.get_or_insert(reason);
    }

    pub fn pending_exit(&self) -> Option<ExitReason> {
        self.life.lock().pending_exit.clone()
    }

    /// Records an exit and returns its reason. An actor that set no reason was killed.
    pub fn exited(&self) -> ExitReason {
        let mut life = self.life.lock();
        let reason = life.pending_exit.take().unwrap_or(ExitReason::Killed);
        if life.exits.len() == EXITS_MAX {
            life.exits.pop_back();
        }
        life.exits.push_front(ActorExit {
            at: clock::now(),
            reason: reason.clone(),
        });
        reason
    }

    pub fn keep_snapshot(&self, snapshot: serde_json::Value) {
        self.life.lock().last_snapshot = Some(snapshot);
    }

    pub fn last_snapshot(&self) -> Option<serde_json::Value> {
        self.life.lock().last_snapshot.clone()
    }

    pub fn exits(&self) -> Vec<ActorExit> {
        self.life.lock().exits.iter().cloned().collect()
    }

    pub fn recent(&self) -> Vec<RecentMessage> {
        let now = clock::precise();
        let to_message = |recent: &RecentEntry| {
            let ago = jiff::SignedDuration::try_from(recent.ended.elapsed()).unwrap_or_default();
            RecentMessage {
                message: recent.message.to_owned(),
                at: (now - ago).into(),
                waited_us: recent.waited.as_micros() as u64,
                handled_us: recent.handled.as_micros() as u64,
                correlation_id: recent.correlation_id,
            }
        };
        self.work.lock().recent.iter().map(to_message).collect()
    }

    pub fn report(&self, depth: u32, oldest: Option<Instant>, gate: MailboxState) -> ActorReport {
        let current = self.work.lock().current;
        let life = self.life.lock();
        let (kind, supervisor) = self.kind.get().copied().unwrap_or(("unstarted", false));
        let status = match life.phase {
            ActorPhase::Starting => ActorStatus::Starting,
            ActorPhase::Restarting => ActorStatus::Restarting,
            ActorPhase::Stopped => ActorStatus::Stopped,
            ActorPhase::Running if self.is_suspended() => ActorStatus::Suspended,
            ActorPhase::Running if gate == MailboxState::Draining => ActorStatus::Draining,
            ActorPhase::Running if current.is_some() => ActorStatus::Busy,
            ActorPhase::Running => ActorStatus::Idle,
        };
        let [handled, calls] =
            [&self.metrics.handled, &self.metrics.calls].map(|count| count.load(Ordering::Relaxed));
        ActorReport {
            node: None,
            id: self.id,
            path: self.path.clone(),
            kind: kind.to_owned(),
            supervisor,
            status,
            current: current.map(|(message, since)| CurrentMessage {
                message: message.to_owned(),
                since_ms: since.elapsed().as_millis() as u64,
            }),
            mailbox_depth: depth + self.metrics.jobs_waiting.load(Ordering::Relaxed),
            mailbox_messages_max: self.messages_max,
            oldest_waiting_ms: oldest.map(|queued_at| queued_at.elapsed().as_millis() as u64),
            handled,
            calls,
            calls_failed: self.metrics.calls_failed.load(Ordering::Relaxed),
            per_second: self.rate.lock().with(handled + calls),
            overloaded: self.metrics.overloaded.load(Ordering::Relaxed),
            failed: self.metrics.failed.load(Ordering::Relaxed),
            waiting: self.metrics.waiting.latency(),
            handling: self.metrics.handling.latency(),
            restarts: self.metrics.restarts.load(Ordering::Relaxed),
            last_error: life.last_error.clone(),
            last_exit: life.exits.front().map(|exit| exit.reason.clone()),
            started_at: self.started_at,
            tasks: self.tasks.load(Ordering::Relaxed),
            work: None,
            server: None,
            server_trouble: None,
        }
    }
}
