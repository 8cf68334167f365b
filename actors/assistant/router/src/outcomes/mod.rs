//! What came of the calls that the router chose: learned from use, known to all nodes.
//!
//! Each node counts what happened in the conversations that it has, and adds it to records of its own; what counts is the
//! sum over all nodes. So nodes never write over each other, and a reset is a removal. State is **owned**: replicated.
//!
//! # Layout
//! - [`state`]: events → outcomes. Pure
//! - [`tally`]: outcomes with their decay, and what they say of a tool. Pure
//! - `storage`: the records
//! - here: [`Outcomes`], which answers, and the actor, which counts

pub mod state;
mod storage;
pub mod tally;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use serde_json::json;
use tokio::sync::broadcast;
use tokio::sync::broadcast::error::RecvError;
use troupe_protocol::event::FlowEvent;
use troupe_protocol::id::{ActorPath, NodeId};
use troupe_protocol::routing::ToolOutcomes;
use troupe_runtime::blocking;
use troupe_runtime::clock;
use troupe_runtime::{Actor, ActorError, ChildSpec, Context, Mailbox, System};
use troupe_store::replicated::nudge;
use troupe_store::{Store, WriteError};

use state::{CallOutcome, OutcomeTracker, ToolName};
use storage::OutcomeStore;
use tally::DecayedCounts;

/// Opens the tree of outcomes.
pub(super) fn open_tree(store: &Store) {
    storage::open_tree(store);
}

/// Messages that wait to be counted.
const MAILBOX_MESSAGES_MAX: u32 = 1_024;
/// Outcomes that come within this time are written together.
const WRITE_AFTER: Duration = Duration::from_secs(2);
/// The pause before they are written that could not be.
const WRITE_AGAIN_AFTER: Duration = Duration::from_secs(30);
/// Tools whose outcomes wait to be written; of others nothing is learned meanwhile.
const WAITING_TOOLS_MAX: usize = 1_000;

/// Tallies by server and tool.
type OutcomesView = HashMap<Arc<str>, HashMap<Arc<str>, DecayedCounts>>;

/// What came of calls, as far as this node knows. Cheap to clone.
#[derive(Clone)]
pub struct Outcomes {
    storage: OutcomeStore,
    view: Arc<ArcSwap<OutcomesView>>,
}

impl std::fmt::Debug for Outcomes {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Outcomes(of tools of {} servers)", self.view.load().len())
    }
}

impl Outcomes {
    /// Those of this store, none of them read yet.
    pub fn new(store: &Store, node: NodeId) -> Self {
        Self {
            storage: OutcomeStore::new(store, node),
            view: Arc::default(),
        }
    }

    /// What they say of a server, from -1 (its calls fail, or are not what people mean) to 1; 0 where nothing is known. Of
    /// the server as a whole: that one of its tools is called often says nothing against the one beside it.
    pub fn tool_prior(&self, server: &str) -> f32 {
        let mut of_server = DecayedCounts::default();
        if let Some(tools) = self.view.load().get(server) {
            tools.values().for_each(|tally| of_server.add(*tally));
        }
        of_server.tool_prior(clock::now())
    }

    /// All tools of which something is known, by name.
    pub fn list(&self) -> Vec<ToolOutcomes> {
        Self::report(&self.view.load())
    }

    /// As [`list`](Self::list), from the records. The view follows a reset at another node a moment later.
    pub async fn list_stored(&self) -> Vec<ToolOutcomes> {
        let storage = self.storage.clone();
        let listed = blocking(move || Self::report(&storage.read())).await;
        listed.unwrap_or_else(|_| self.list())
    }

    fn report(view: &OutcomesView) -> Vec<ToolOutcomes> {
        let now = clock::now();
        let tools = view
            .iter()
            .flat_map(|(server, tools)| tools.iter().map(move |(tool, tally)| (server, tool, tally)));
        let mut listed: Vec<ToolOutcomes> = tools
            .map(|(server, tool, tally)| tally.report(server, tool, now))
            .collect();
        listed.sort_by(|a, b| (&a.server, &a.tool).cmp(&(&b.server, &b.tool)));
        listed
    }

    /// Forgets what is known of a tool, of all tools of a server, or of everything; answers of how many tools.
    ///
    /// # Errors
    /// [`WriteError`] when a majority cannot be reached in time, or the disk fails.
    pub async fn reset(&self, server: Option<&str>, tool: Option<&str>) -> Result<usize, WriteError> {
        let count = self.storage.remove(server, tool).await?;
        self.read().await;
        Ok(count)
    }

    /// The actor that counts, at `path`. `flow` gives what happens in the conversations of this node.
    pub fn child(
        &self,
        system: &System,
        path: ActorPath,
        flow: impl Fn() -> broadcast::Receiver<FlowEvent> + Send + Sync + 'static,
    ) -> ChildSpec {
        let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
        let outcomes = self.clone();
        let flow = Arc::new(flow);
        ChildSpec::actor(mailbox, move || OutcomesActor {
            outcomes: outcomes.clone(),
            flow: Arc::clone(&flow) as Arc<dyn Fn() -> broadcast::Receiver<FlowEvent> + Send + Sync>,
            waiting: HashMap::new(),
            is_writing: false,
        })
    }

    /// Reads all records again.
    async fn read(&self) {
        let storage = self.storage.clone();
        if let Ok(view) = blocking(move || storage.read()).await {
            self.view.store(Arc::new(view));
        }
    }
}

/// Messages of the counter to itself.
#[derive(Debug, strum::IntoStaticStr)]
pub enum OutcomesMessage {
    /// This came of calls.
    Came(Vec<(ToolName, CallOutcome)>),
    /// Records have changed, here or at another node.
    Changed,
    /// It is time to write.
    WriteDue,
    /// What was to be written is; or this is not.
    Written(HashMap<ToolName, DecayedCounts>),
}

/// Counts outcomes and writes them down.
struct OutcomesActor {
    outcomes: Outcomes,
    flow: Arc<dyn Fn() -> broadcast::Receiver<FlowEvent> + Send + Sync>,
    /// Not written yet.
    waiting: HashMap<ToolName, DecayedCounts>,
    is_writing: bool,
}

impl Actor for OutcomesActor {
    type Message = OutcomesMessage;
    const KIND: &'static str = "outcomes";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let changes = self.outcomes.storage.follow();
        ctx.spawn(
            "follow outcomes",
            nudge(changes, ctx.mailbox().clone(), || OutcomesMessage::Changed),
        );
        self.outcomes.read().await;
        let mailbox = ctx.mailbox().clone();
        let mut flow = (self.flow)();
        ctx.spawn("follow conversations", async move {
            let mut follower = OutcomeTracker::default();
            loop {
                let outcomes = match flow.recv().await {
                    Ok(event) => follower.see(&event),
                    Err(RecvError::Lagged(_)) => continue, // some calls are not counted
                    Err(RecvError::Closed) => return,
                };
                if !outcomes.is_empty() {
                    let _ = mailbox.tell(OutcomesMessage::Came(outcomes)); // as above
                }
            }
        });
        Ok(())
    }

    async fn handle(&mut self, message: OutcomesMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            OutcomesMessage::Came(outcomes) => {
                self.count(outcomes);
                self.write_after(WRITE_AFTER, ctx);
            }
            OutcomesMessage::Changed => self.outcomes.read().await,
            OutcomesMessage::WriteDue => self.write(ctx),
            OutcomesMessage::Written(left) => {
                self.is_writing = false;
                let pause = if left.is_empty() {
                    WRITE_AFTER
                } else {
                    WRITE_AGAIN_AFTER
                };
                for (tool, tally) in left {
                    self.waiting.entry(tool).or_default().add(tally);
                }
                self.write_after(pause, ctx);
            }
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        json!({
            "tools": self.outcomes.list(),
            "tools_waiting": self.waiting.len(),
        })
    }
}

impl OutcomesActor {
    fn count(&mut self, outcomes: Vec<(ToolName, CallOutcome)>) {
        for (tool, outcome) in outcomes {
            if self.waiting.len() < WAITING_TOOLS_MAX || self.waiting.contains_key(&tool) {
                self.waiting
                    .entry(tool)
                    .or_default()
                    .add(DecayedCounts::of(outcome, clock::now()));
            }
        }
    }

    fn write_after(&mut self, pause: Duration, ctx: &Context<Self>) {
        if !self.waiting.is_empty() && !std::mem::replace(&mut self.is_writing, true) {
            ctx.send_after(pause, OutcomesMessage::WriteDue);
        }
    }

    fn write(&mut self, ctx: &Context<Self>) {
        let storage = self.outcomes.storage.clone();
        let mut waiting = std::mem::take(&mut self.waiting);
        ctx.spawn_to_self("write outcomes", async move {
            if let Err(error) = storage.add(&mut waiting, clock::now()).await {
                tracing::info!(%error, tools = waiting.len(), "cannot store the outcomes of calls yet");
            }
            OutcomesMessage::Written(waiting)
        });
    }
}

#[cfg(test)]
mod tests;
