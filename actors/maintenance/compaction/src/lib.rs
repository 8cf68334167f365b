//! Compaction: deleted data leaves the disk of every node within a stated time.
//!
//! The owners of data delete it, and their sweeps remove its files. A compaction runs or awaits these sweeps, and then rewrites what
//! still has former contents: the log with its snapshot, the database, and the history of calls. It treats all deletions alike.
//!
//! The leader gives the nodes their turns, one at a time. Each node decides whether it is due. After a change of the leader, two nodes
//! may compact together, which only costs speed.
//!
//! # Layout
//! - here: [`CompactionHandle`], and the actor that gives turns; `rounds`: the messages between nodes
//! - `work`: the compaction of this node; `state`: when it is due, pure
//!
//! State: local (`compacted` in the data folder).

mod rounds;
mod state;
mod work;

use std::sync::Arc;

use troupe_cluster::ServiceError;
use troupe_protocol::{api::Warning, cluster::NodeCompaction, time::Timestamp};
use troupe_runtime::clock;
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Mailbox, NoMessage, System};

pub use work::CompactionDependencies;
use work::Compactor;

/// Compacts the nodes, and reports on this one. Cheap to clone.
#[derive(Clone)]
pub struct CompactionHandle(Arc<Compactor>);

impl CompactionHandle {
    pub fn new(parts: CompactionDependencies) -> Self {
        let compactor = Arc::new(Compactor::new(parts));
        rounds::serve(&compactor);
        Self(compactor)
    }

    /// The actor at `path`.
    pub fn child(&self, system: &System, path: ActorPath) -> ChildSpec {
        let compactor = Arc::clone(&self.0);
        ChildSpec::actor(Mailbox::new(system, path, 1), move || {
            CompactionActor(Arc::clone(&compactor))
        })
    }

    /// Compacts all nodes now.
    ///
    /// # Errors
    /// Names the nodes that are down or have failed; the others have compacted.
    pub async fn compact_all(&self) -> Result<Vec<NodeCompaction>, ServiceError> {
        rounds::ask_leader(&self.0).await
    }

    /// What was deleted before this time is not on this node's disk. Before the first compaction, the first start of this release.
    pub fn compacted_at(&self) -> Timestamp {
        self.0.schedule.lock().compacted_at
    }

    /// Whether this node's compaction has failed or is overdue.
    pub fn warning(&self) -> Option<Warning> {
        self.0.schedule.lock().warning(clock::now())
    }
}

struct CompactionActor(Arc<Compactor>);

impl Actor for CompactionActor {
    type Message = NoMessage;
    const KIND: &'static str = "compaction";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        ctx.spawn_untraced("give turns", rounds::give_turns(Arc::clone(&self.0)));
        Ok(())
    }

    async fn handle(&mut self, message: NoMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {}
    }

    fn snapshot(&self) -> serde_json::Value {
        serde_json::json!({ "compacted_at": self.0.schedule.lock().compacted_at })
    }
}
