//! Supervisors start actors, and restart them when they fail.
//!
//! `state` decides, `spec` describes what a supervisor starts, and this module carries out the decisions. A
//! supervisor is an actor like any other, so it appears in the console and is itself supervised. If the
//! restarts of its children exceed the restart intensity, the supervisor exits, and so escalates the failure.
//! When the root supervisor exits, the node stops.

mod spec;
mod state;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use tokio::task::JoinHandle;
use tokio::time::Instant;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::id::ActorPath;
use troupe_protocol::observe::ExitReason;

use super::context::Context;
use super::mailbox::{AskError, ControlMessage, Mailbox, Reply};
use super::record::ActorPhase;
use super::{Actor, ActorError, ChildEnded, Message};
use crate::deadline::Deadline;

pub use spec::{ChildSpec, SupervisorSpec};
use spec::{SpawnedActor, SupervisorContext};
use state::{RestartDecision, SupervisorState};
pub use state::{RestartIntensity, RestartPolicy, RestartStrategy};

/// Messages to a supervisor.
pub enum SupervisorMessage {
    /// Add a child and start it.
    StartChild(Box<ChildSpec>, Reply<Result<(), StartChildError>>),
    /// Stop a child and remove it; replies whether the child existed.
    StopChild(ActorPath, Reply<bool>),
    /// The back-off before a restart has elapsed.
    RestartDue(Vec<ActorPath>),
}

impl Message for SupervisorMessage {
    fn name(&self) -> &'static str {
        match self {
            Self::StartChild(..) => "StartChild",
            Self::StopChild(..) => "StopChild",
            Self::RestartDue(_) => "RestartDue",
        }
    }
}

/// Why a child was not started.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StartChildError {
    /// A child with this path already exists.
    #[error("component {0} is already running")]
    AlreadyRunning(ActorPath),
    /// The child could not be spawned.
    #[error("component {path} did not start ({error})")]
    Failed { path: ActorPath, error: String },
    /// The supervisor did not answer.
    #[error(transparent)]
    Supervisor(#[from] AskError),
}

impl Coded for StartChildError {
    fn code(&self) -> Code {
        match self {
            Self::AlreadyRunning(_) | Self::Failed { .. } => Code::ActorFailed,
            Self::Supervisor(error) => error.code(),
        }
    }
}

/// Starts and stops children of a running supervisor.
#[derive(Clone, Debug)]
pub struct SupervisorHandle {
    mailbox: Mailbox<SupervisorMessage>,
}

impl SupervisorHandle {
    /// The supervisor's path, which is the parent of its children's paths.
    pub fn path(&self) -> &ActorPath {
        self.mailbox.path()
    }

    /// Starts a child. The child may still be rebuilding its state when this returns; its messages are
    /// queued.
    pub async fn start_child(&self, child: ChildSpec, deadline: Deadline) -> Result<(), StartChildError> {
        self.mailbox
            .ask(
                |reply| SupervisorMessage::StartChild(Box::new(child), reply),
                deadline,
            )
            .await?
    }

    /// Stops a child and removes it. Returns whether the child existed; a stopped supervisor has no children.
    ///
    /// # Errors
    /// [`AskError`]; the child may still be stopped.
    pub async fn stop_child(&self, path: &ActorPath, deadline: Deadline) -> Result<bool, AskError> {
        let stopped = match self.ask_to_stop(path, deadline).await {
            // The supervisor has exited meanwhile, or is being restarted.
            Err(AskError::NoReply { .. }) => self.ask_to_stop(path, deadline).await,
            stopped => stopped,
        };
        match stopped {
            Err(AskError::Stopped { .. }) => Ok(false),
            stopped => stopped,
        }
    }

    async fn ask_to_stop(&self, path: &ActorPath, deadline: Deadline) -> Result<bool, AskError> {
        self.mailbox
            .ask(
                |reply| SupervisorMessage::StopChild(path.clone(), reply),
                deadline,
            )
            .await
    }
}

/// A child that lives.
struct RunningChild {
    life: ractor::ActorCell,
    ended: JoinHandle<()>,
}

pub struct Supervisor {
    shared: Arc<SupervisorContext>,
    state: SupervisorState,
    running: HashMap<ActorPath, RunningChild>,
}

impl Actor for Supervisor {
    type Message = SupervisorMessage;
    const KIND: &'static str = "supervisor";
    const SUPERVISES: bool = true;

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let children: Vec<ChildSpec> = self.shared.children.lock().clone();
        for child in &children {
            self.state.add(child.path().clone(), child.restart);
        }
        for child in children {
            self.start_or_decide(&child, ctx).await;
        }
        Ok(())
    }

    async fn handle(&mut self, message: SupervisorMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            SupervisorMessage::StartChild(child, reply) => reply.send(self.start_child(*child, ctx).await),
            SupervisorMessage::StopChild(path, reply) => reply.send(self.stop_and_forget(&path).await),
            SupervisorMessage::RestartDue(paths) => self.start_again(&paths, ctx).await,
        }
        Ok(())
    }

    async fn child_ended(&mut self, ended: ChildEnded, ctx: &Context<Self>) -> Result<(), ActorError> {
        let path = self
            .running
            .iter()
            .find(|(_, running)| running.life.get_id() == ended.life);
        // A child that this supervisor stopped itself has already been removed from `running`.
        if let Some(path) = path.map(|(path, _)| path.clone()) {
            self.running.remove(&path);
            self.decide(&path, ctx).await;
        }
        Ok(())
    }

    async fn stopped(&mut self, reason: &ExitReason) {
        let will_return = !reason.is_clean();
        let children: Vec<ChildSpec> = self.shared.children.lock().clone();
        if self.shared.stops_together {
            let running = children
                .iter()
                .filter_map(|child| Some(end(child, self.running.remove(child.path())?)));
            let ends: Vec<_> = running.collect();
            futures::future::join_all(ends).await;
        }
        for child in children.iter().rev() {
            self.stop(child).await;
            if will_return {
                child.pause_for_restart();
            } else {
                child.close();
            }
        }
    }

    fn snapshot(&self) -> serde_json::Value {
        let shared = &self.shared;
        json!({
            "strategy": format!("{:?}", shared.strategy),
            "restarts_max": shared.intensity.restarts_max,
            "within_ms": shared.intensity.within.as_millis() as u64,
            "restarts_in_window": self.state.restarts_in_window(),
            "children": self.state.len(),
            "running": self.running.len(),
        })
    }
}

impl Supervisor {
    fn new(shared: Arc<SupervisorContext>) -> Self {
        let state = SupervisorState::new(shared.strategy, shared.intensity, shared.backoff);
        Self {
            shared,
            state,
            running: HashMap::new(),
        }
    }

    fn spec(&self, path: &ActorPath) -> Option<ChildSpec> {
        self.shared
            .children
            .lock()
            .iter()
            .find(|child| child.path() == path)
            .cloned()
    }

    async fn start(&mut self, child: &ChildSpec, ctx: &Context<Self>) -> Result<(), ActorError> {
        let SpawnedActor { life, ended } = child.spawn(Some(ctx.life.clone())).await?;
        self.running
            .insert(child.path().clone(), RunningChild { life, ended });
        Ok(())
    }

    async fn start_or_decide(&mut self, child: &ChildSpec, ctx: &Context<Self>) {
        if let Err(error) = self.start(child, ctx).await {
            let error = error.to_string();
            child.record().failed("start", error.clone());
            child.record().will_exit(ExitReason::StartFailed { error });
            Box::pin(self.decide(child.path(), ctx)).await;
        }
    }

    async fn start_child(&mut self, child: ChildSpec, ctx: &Context<Self>) -> Result<(), StartChildError> {
        let path = child.path().clone();
        if let Some(holder) = self.spec(&path) {
            if holder.record().id != child.record().id {
                let directory = child.system.directory();
                directory.refuse(child.record().id, holder.record());
            }
            return Err(StartChildError::AlreadyRunning(path));
        }
        match self.start(&child, ctx).await {
            Ok(()) => {
                self.state.add(path, child.restart);
                self.shared.children.lock().push(child);
                Ok(())
            }
            Err(error) => {
                child.close();
                Err(StartChildError::Failed {
                    path,
                    error: error.to_string(),
                })
            }
        }
    }

    async fn start_again(&mut self, paths: &[ActorPath], ctx: &Context<Self>) {
        for path in paths {
            let Some(child) = self.spec(path) else { continue };
            if !self.running.contains_key(path) {
                self.start_or_decide(&child, ctx).await;
            }
        }
    }

    async fn stop_and_forget(&mut self, path: &ActorPath) -> bool {
        let Some(child) = self.spec(path) else {
            return false;
        };
        self.stop(&child).await;
        self.forget(&child);
        true
    }

    fn forget(&mut self, child: &ChildSpec) {
        self.state.remove(child.path());
        self.shared
            .children
            .lock()
            .retain(|known| known.path() != child.path());
        child.close();
    }

    /// Stops a child if it runs: after its current message, or with a kill if that takes too long.
    async fn stop(&mut self, child: &ChildSpec) {
        if let Some(running) = self.running.remove(child.path()) {
            end(child, running).await;
        }
    }

    async fn decide(&mut self, path: &ActorPath, ctx: &Context<Self>) {
        let Some(child) = self.spec(path) else { return };
        let reason = child.record().exited();
        let is_expected = matches!(
            reason,
            ExitReason::Normal | ExitReason::Shutdown | ExitReason::Drained | ExitReason::RestartRequested
        );
        if is_expected {
            tracing::debug!(actor = %path, %reason, "actor ended");
        } else {
            tracing::warn!(actor = %path, %reason, "actor ended");
        }
        match self
            .state
            .child_ended(path, &reason, Instant::now(), fastrand::f64())
        {
            RestartDecision::Forget => self.forget(&child),
            RestartDecision::GiveUp(reason) => ctx.stop_with(reason),
            RestartDecision::Restart { children, after } => self.restart(&children, after, ctx).await,
        }
    }

    async fn restart(&mut self, paths: &[ActorPath], after: Duration, ctx: &Context<Self>) {
        for path in paths.iter().rev() {
            let Some(child) = self.spec(path) else { continue };
            self.stop(&child).await;
            child.pause_for_restart();
        }
        if after.is_zero() {
            Box::pin(self.start_again(paths, ctx)).await;
        } else {
            ctx.send_after(after, SupervisorMessage::RestartDue(paths.to_vec()));
        }
    }
}

async fn end(child: &ChildSpec, RunningChild { life, mut ended }: RunningChild) {
    child.port.set_suspended(false);
    child.port.control(ControlMessage::Stop(ExitReason::Shutdown));
    if tokio::time::timeout(child.stop_within, &mut ended).await.is_err() {
        tracing::warn!(actor = %child.path(), "actor did not stop in time; killing it");
        life.kill();
        let _ = tokio::time::timeout(KILL_TIMEOUT, ended).await;
    }
    child.record().exited();
}

/// How long to wait for a killed child to exit: it may be inside code that does not yield.
const KILL_TIMEOUT: Duration = Duration::from_secs(1);

impl ChildSpec {
    fn pause_for_restart(&self) {
        if self.record().phase() != ActorPhase::Stopped {
            self.record().set_phase(ActorPhase::Restarting);
            self.port.pause_for_restart();
        }
    }

    fn close(&self) {
        self.record().set_phase(ActorPhase::Stopped);
        self.port.close();
        self.system.directory().bury(self.record().id);
    }
}

#[cfg(test)]
mod tests;
