//! Every actor of the node: reports, snapshots, commands.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::Arc;

use parking_lot::RwLock;
use tokio::sync::oneshot;
use tokio::time::Instant;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::id::{ActorId, ActorPath};
use troupe_protocol::observe::{
    ActorCommand, ActorDetail, ActorReport, ExitReason, Snapshot, WaitingMessage,
};

use super::mailbox::{ControlMessage, MailboxState};
use super::record::{ActorPhase, ActorRecord};
use crate::deadline::Deadline;
use crate::metrics::KindTotals;

/// How many stopped actors ("ghosts") stay listed, so that an operator can see why they exited.
pub const GHOSTS_MAX: usize = 256;
const WAITING_SHOWN_MAX: usize = 50;

/// An actor, with its message type erased.
pub(super) trait AnyActor: Send + Sync {
    fn record(&self) -> &ActorRecord;
    /// The number of queued messages, and when the oldest was queued.
    fn depth(&self) -> (u32, Option<Instant>);
    /// The oldest waiting messages.
    fn waiting(&self, messages_max: usize) -> Vec<WaitingMessage>;
    fn gate(&self) -> MailboxState;
    /// Sends a control message, which is handled before all queued messages.
    fn control(&self, control: ControlMessage);
    fn set_suspended(&self, suspended: bool);
    fn drain(&self);
    fn kill(&self);
    /// The actor will not restart: rejects new messages, and records queued ones as dead letters.
    fn close(&self);
    /// The actor will restart: messages stay queued.
    fn pause_for_restart(&self);
}

impl dyn AnyActor {
    fn report(&self) -> ActorReport {
        let (depth, oldest) = self.depth();
        self.record().report(depth, oldest, self.gate())
    }
}

/// Why a command was not carried out.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CommandError {
    /// There is no such actor.
    #[error("actor {0} does not exist on this node; see `troupe actor list`")]
    NotFound(String),
    /// The actor has ended.
    #[error(
        "actor {0} has stopped; restart the actor. If the restart fails, restart the supervisor of the actor"
    )]
    Stopped(ActorPath),
    #[error("actor {0} is not suspended, or no message waits for it; see `troupe actor show`")]
    NoStep(ActorPath),
}

impl Coded for CommandError {
    fn code(&self) -> Code {
        match self {
            Self::NotFound(_) => Code::ActorNotFound,
            Self::Stopped(_) => Code::ActorStopped,
            Self::NoStep(_) => Code::InvalidField,
        }
    }
}

#[derive(Default)]
struct DirectoryEntries {
    ports: BTreeMap<ActorId, Arc<dyn AnyActor>>,
    by_path: HashMap<ActorPath, ActorId>,
    ghosts: VecDeque<ActorId>,
    /// The metrics of removed actors, by kind.
    gone: BTreeMap<&'static str, KindTotals>,
}

impl DirectoryEntries {
    /// Registers the actor under its path. A stopped actor at that path is removed.
    fn put(&mut self, port: Arc<dyn AnyActor>) {
        let id = port.record().id;
        let path = port.record().path.clone();
        let before = self.by_path.insert(path, id);
        if let Some(before) = before.filter(|before| self.ghosts.contains(before)) {
            self.remove(before);
            self.ghosts.retain(|ghost| *ghost != before);
        }
        self.ports.insert(id, port);
    }

    fn remove(&mut self, id: ActorId) -> Option<Arc<dyn AnyActor>> {
        let port = self.ports.remove(&id)?;
        add_to(&mut self.gone, port.record());
        Some(port)
    }
}

fn add_to(totals: &mut BTreeMap<&'static str, KindTotals>, actor: &ActorRecord) {
    if let Some((kind, _)) = actor.kind.get() {
        totals.entry(*kind).or_default().add(&actor.metrics);
    }
}

/// Every actor of the node.
#[derive(Default)]
pub struct ActorDirectory {
    entries: RwLock<DirectoryEntries>,
}

impl ActorDirectory {
    pub(super) fn enter(&self, port: Arc<dyn AnyActor>) {
        self.entries.write().put(port);
    }

    /// Marks the actor as stopped. It stays listed until [`GHOSTS_MAX`] others have stopped after it.
    pub(super) fn bury(&self, id: ActorId) {
        let mut entries = self.entries.write();
        if entries.ghosts.contains(&id) {
            return;
        }
        entries.ghosts.push_back(id);
        if entries.ghosts.len() > GHOSTS_MAX
            && let Some(oldest) = entries.ghosts.pop_front()
            && let Some(port) = entries.remove(oldest)
        {
            let path = &port.record().path;
            if entries.by_path.get(path) == Some(&oldest) {
                entries.by_path.remove(path);
            }
        }
    }

    /// Registers an actor that starts or restarts.
    pub(super) fn revive(&self, port: &Arc<dyn AnyActor>) {
        let id = port.record().id;
        let mut entries = self.entries.write();
        entries.ghosts.retain(|ghost| *ghost != id);
        entries.put(Arc::clone(port));
    }

    /// Removes an actor that was not started because another one has its path.
    pub(super) fn refuse(&self, refused: ActorId, holder: &ActorRecord) {
        let mut entries = self.entries.write();
        entries.ghosts.retain(|ghost| *ghost != refused);
        entries.remove(refused);
        entries.by_path.insert(holder.path.clone(), holder.id);
    }

    fn port(&self, id: ActorId) -> Result<Arc<dyn AnyActor>, CommandError> {
        self.entries
            .read()
            .ports
            .get(&id)
            .cloned()
            .ok_or_else(|| CommandError::NotFound(id.to_string()))
    }

    /// The actor at this path.
    pub fn find(&self, path: &ActorPath) -> Option<ActorId> {
        self.entries.read().by_path.get(path).copied()
    }

    /// The number of actors, without the stopped ones.
    pub fn len(&self) -> usize {
        let entries = self.entries.read();
        entries.ports.len() - entries.ghosts.len()
    }

    /// Whether there is no actor.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn report(&self, id: ActorId) -> Option<ActorReport> {
        self.port(id).ok().map(|port| port.report())
    }

    /// Reports of all actors, by id.
    pub fn reports(&self) -> Vec<ActorReport> {
        let ports: Vec<Arc<dyn AnyActor>> = self.entries.read().ports.values().cloned().collect();
        ports.iter().map(|port| port.report()).collect()
    }

    /// The metrics of all actors since the node started, by kind.
    pub fn totals(&self) -> BTreeMap<&'static str, KindTotals> {
        let entries = self.entries.read();
        let mut totals = entries.gone.clone();
        for port in entries.ports.values() {
            add_to(&mut totals, port.record());
        }
        totals
    }

    /// Whether no actor is starting or restarting.
    pub fn all_started(&self) -> bool {
        let entries = self.entries.read();
        entries
            .ports
            .values()
            .all(|port| matches!(port.record().phase(), ActorPhase::Running | ActorPhase::Stopped))
    }

    /// All details of one actor. Waits for a snapshot of its state until the deadline at most.
    pub async fn detail(&self, id: ActorId, deadline: Deadline) -> Result<ActorDetail, CommandError> {
        let port = self.port(id)?;
        let snapshot = snapshot(port.as_ref(), deadline).await;
        let record = port.record();
        let is_child = |path: &ActorPath| path.parent().as_ref() == Some(&record.path);
        let mut children: Vec<ActorPath> = self
            .entries
            .read()
            .by_path
            .keys()
            .filter(|path| is_child(path))
            .cloned()
            .collect();
        children.sort();
        Ok(ActorDetail {
            report: port.report(),
            snapshot,
            waiting_histogram: record.metrics.waiting.bars(),
            handling_histogram: record.metrics.handling.bars(),
            exits: record.exits(),
            recent: record.recent(),
            parent: record.path.parent(),
            children,
            waiting_messages: port.waiting(WAITING_SHOWN_MAX),
            when_suspended: None,
        })
    }

    /// Sends an operator's command to an actor. `Ok` means that the command was accepted; it may take effect
    /// later.
    pub fn command(&self, id: ActorId, command: ActorCommand) -> Result<(), CommandError> {
        let port = self.port(id)?;
        let record = port.record();
        tracing::info!(actor = %record.path, %command, "command");
        if record.phase() == ActorPhase::Stopped {
            return Err(CommandError::Stopped(record.path.clone()));
        }
        match command {
            ActorCommand::Restart => port.control(ControlMessage::Stop(ExitReason::RestartRequested)),
            ActorCommand::Suspend => port.set_suspended(true),
            ActorCommand::Resume => port.set_suspended(false),
            ActorCommand::Drain => port.drain(),
            ActorCommand::Kill => port.kill(),
            ActorCommand::Step if record.is_suspended() && port.depth().0 > 0 => {
                port.control(ControlMessage::Step)
            }
            ActorCommand::Step => return Err(CommandError::NoStep(record.path.clone())),
        }
        Ok(())
    }

    /// Injects a crash, as if the actor's next handler had failed; for tests.
    #[cfg(any(test, feature = "testkit"))]
    pub(crate) fn crash(&self, id: ActorId, crash: crate::testkit::Crash) -> Result<(), CommandError> {
        self.port(id)?.control(ControlMessage::Crash(crash));
        Ok(())
    }
}

async fn snapshot(port: &dyn AnyActor, deadline: Deadline) -> Snapshot {
    let last = || port.record().last_snapshot();
    if port.record().phase() == ActorPhase::Stopped {
        return Snapshot::PostMortem { state: last() };
    }
    let (reply, answer) = oneshot::channel();
    port.control(ControlMessage::Snapshot(reply));
    match tokio::time::timeout_at(deadline.instant(), answer).await {
        Ok(Ok(state)) => Snapshot::Alive { state },
        Ok(Err(_)) => Snapshot::PostMortem { state: last() },
        Err(_) => Snapshot::Timeout { state: last() },
    }
}
