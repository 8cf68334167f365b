//! The nodes of server processes, and the files that move with them.
//!
//! The unit of placement is a server's first process, or a [share](troupe_protocol::cluster::Share) of the people who have their own
//! processes and homes. A share gets its placement when its first person calls. Most of this crate treats both alike, as a "server".
//!
//! **A server never answers from other files than before, unless an administrator has allowed it.** Two records
//! see to that:
//! - The server's [`Placement`](troupe_protocol::cluster::Placement), in the membership, says which nodes may run it. The leader
//!   decides; the target of a planned move carries it out.
//! - Its [`FilesRecord`] says which node holds its files. No process starts before its node has become that holder, whatever the
//!   placement says. So a wrong decision of the leader can stop a server, but cannot give it other files.
//!
//! # Layout
//! - `needs`: what a server asks of its nodes; `record`: who has its files; `plan`: the decisions. All pure
//! - `planner`: the leader's loop; `reconciler`: each node's loop; `moves`: planned moves; `rebalance`: which of them spread the servers
//! - `migration`: today's defaults for servers of earlier formats, on the nodes that have their files
//! - `memory`: what the processes use, and the limits on their memory; `memory_watch`: each node's loop for that
//! - `wire`: what nodes ask each other; `peers`: their answers
//! - `home`: private home folders: copied, taken over, set aside, backed up; `copies`: what such a copy consists of
//! - `report`: what people see; `context`: what all of these use; `parts`: how they reach each other; `error`
//!
//! State: replicated (placements; tree `server_files`). The files are local, with a copy on a second node.

mod context;
mod copies;
mod error;
mod home;
mod memory;
mod memory_watch;
mod migration;
mod moves;
mod needs;
mod parts;
mod peers;
mod plan;
mod planner;
mod rebalance;
mod reconciler;
mod record;
mod report;
mod wire;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::{Duration, SystemTime};

use troupe_blobs::BlobOwner;
use troupe_connections::upstream::HomeManager;
use troupe_policy::data_owner::{DataOwner, LocalErasure, MaintenanceStep, ResidualData, failed};
use troupe_protocol::api::Warning;
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::server::{ServerEntry, ServerMove, ServerName, ServerPlacement, ServerUsage};
use troupe_runtime::blocking;
use troupe_runtime::{
    Actor, ActorError, ActorPath, ChildSpec, Context, Deadline, Mailbox, NoMessage, System, boxed_future,
};

pub use context::PlacementDependencies;
pub use error::PlacementError;
pub use home::{CALLS_END_TIMEOUT, HomeSnapshots, SavedHome, SavedHomes};
pub use rebalance::{BalancingMove, RebalancePlan};
pub use record::{FilesRecord, homes_of, open_trees};

use context::PlacementContext;

/// Shows and changes where servers run. Cheap to clone.
#[derive(Clone)]
pub struct PlacementHandle(Arc<PlacementContext>);

impl std::fmt::Debug for PlacementHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("PlacementHandle")
    }
}

impl PlacementHandle {
    /// From now on, a process starts only with its files. Called before any server starts.
    pub fn new(parts: PlacementDependencies) -> Self {
        let shared = Arc::new(PlacementContext::new(parts));
        let homes: Weak<PlacementContext> = Arc::downgrade(&shared);
        shared
            .upstreams
            .local_servers()
            .keep_files_with(homes as Weak<dyn HomeManager>);
        let owner: Weak<PlacementContext> = Arc::downgrade(&shared);
        shared.blobs.register(owner as Weak<dyn BlobOwner>);
        Self(shared)
    }

    /// The actor at `path`. It starts after the connections to servers.
    pub fn child(&self, system: &System, path: ActorPath) -> ChildSpec {
        let shared = Arc::clone(&self.0);
        ChildSpec::actor(Mailbox::new(system, path, 1), move || {
            PlacementActor(Arc::clone(&shared))
        })
    }

    /// Where a server runs, and why; `None` unless it is a process with a placement.
    #[boxed_future]
    pub async fn describe(&self, name: &ServerName) -> Option<ServerPlacement> {
        self.0.reporter().describe(name).await
    }

    /// The servers that no other node can run. Asks the nodes.
    #[boxed_future]
    pub async fn takeover_warnings(&self) -> Vec<Warning> {
        self.0.reporter().takeover_warnings().await
    }

    /// Whether the migration is going to give this command `--sharing shared`, or `--as-is` if it separates its callers.
    pub fn will_keep_files_in_place(&self, server: &ServerEntry) -> bool {
        server.operation.awaits_personal_default() && migration::may_have_files_of_people(&self.0, server)
    }

    /// The servers that wait for a node, or whose files are at risk.
    pub fn warnings(&self) -> Vec<Warning> {
        self.0.reporter().warnings()
    }

    /// What a server's processes use on all its nodes; `None` unless it is a process with a placement.
    #[boxed_future]
    pub async fn usage(&self, name: &ServerName) -> Option<ServerUsage> {
        memory_watch::usage(&self.0, name).await
    }

    /// What each enabled command uses on this node.
    pub fn local_usage(&self) -> BTreeMap<ServerName, ServerUsage> {
        memory_watch::usage_of_all_here(&self.0)
    }

    /// The memory that this node and its servers may use, if the system tells.
    pub fn memory_limit_bytes(&self) -> Option<u64> {
        memory_watch::limit_bytes_here(&self.0)
    }

    /// The servers that take too much memory, and the nodes that have too little. Asks all nodes.
    #[boxed_future]
    pub async fn memory_warnings(&self) -> Vec<Warning> {
        memory_watch::warnings(&self.0).await
    }

    /// Makes a node the home of a server, and returns when the server runs there. The shares that wait for a node move too; if only they
    /// wait, the first process stays.
    ///
    /// # Errors
    /// When files would stay behind, the node cannot run the server, or its start fails there.
    pub async fn move_server(
        &self,
        name: &ServerName,
        request: &ServerMove,
    ) -> Result<ServerPlacement, PlacementError> {
        self.0.mover().move_server(name, request).await?;
        self.describe(name)
            .await
            .ok_or_else(|| PlacementError::NotPlaced(name.clone()))
    }

    /// The moves that would spread the servers evenly now, without those in `failed`.
    ///
    /// # Errors
    /// Without a majority, or when a node that is up does not report.
    #[boxed_future]
    pub async fn plan_rebalance(
        &self,
        includes_used: bool,
        failed: &[PlacementUnit],
    ) -> Result<RebalancePlan, PlacementError> {
        rebalance::plan(&self.0, includes_used, failed).await
    }

    /// Makes a move of a [`RebalancePlan`], and returns when it has ended.
    ///
    /// # Errors
    /// [`PlacementError::MoveFailed`] when the server is on its former node; others when the outcome is open.
    #[boxed_future]
    pub async fn move_for_balance(&self, planned: &BalancingMove) -> Result<(), PlacementError> {
        self.0.mover().move_for_balance(planned).await
    }

    /// A note on a lopsided cluster, if a rebalance could move a server.
    #[boxed_future]
    pub async fn balance_note(&self) -> Option<Warning> {
        rebalance::note(&self.0).await
    }

    /// A warning about the files that this node has set aside, until they are deleted.
    pub fn set_aside_warning(&self) -> Option<Warning> {
        home::set_aside::warning(&self.0)
    }

    /// After a failover from a copy that was made during a call, brings back the last one made between calls. The files that it
    /// replaces are set aside.
    ///
    /// # Errors
    /// When there is no such copy, or the server's node does not answer.
    pub async fn revert_files(&self, name: &ServerName) -> Result<(), PlacementError> {
        self.0.reverter().revert_files(name).await
    }

    /// The homes of a server on this node, for an upgrade; `None` if it has none here.
    pub fn snapshots(&self, server: &ServerEntry) -> Option<HomeSnapshots> {
        HomeSnapshots::of(&self.0, server)
    }

    /// Deletes expired dependent records and renews the copies of changed homes, ahead of the timers.
    ///
    /// # Errors
    /// When this node's disk fails, or no majority takes the change.
    pub async fn sweep(&self) -> Result<(), PlacementError> {
        let servers = self.units_with_homes();
        let mut copies = Vec::new();
        for name in &servers {
            copies.push(self.0.copier().hasten_copy(name));
        }
        futures::future::join_all(copies).await;
        home::expiry::delete_expired(&self.0).await
    }

    /// The files of copies that this node is going to remove. Their chunks go afterwards. Blocks.
    pub fn outdated_copies(&self) -> Vec<PathBuf> {
        let servers = self.units_with_homes();
        servers
            .iter()
            .flat_map(|name| self.0.handover().outdated_copies(name))
            .collect()
    }

    fn units_with_homes(&self) -> Vec<PlacementUnit> {
        let mut units = self.0.all_units();
        units
            .retain(|needs| (needs.is_sandboxed || needs.is_share()) && self.0.placement_of(needs).is_some());
        units.into_iter().map(|needs| needs.name).collect()
    }

    /// The private home folders as they are now, for a backup.
    ///
    /// # Errors
    /// When this node's disk fails.
    pub async fn save_homes(&self) -> Result<SavedHomes, PlacementError> {
        self.0.backups().save_homes().await
    }

    /// Makes a home of a backup the server's files. `archive` has its content, if the backup has.
    ///
    /// # Errors
    /// When this node's disk fails, or no majority takes the change.
    pub async fn restore_home(
        &self,
        saved: &SavedHome,
        archive: Option<&Path>,
    ) -> Result<(), PlacementError> {
        self.0.backups().restore_home(saved, archive).await
    }

    /// Removes the private homes of these identities from this node, and the copies with them, except those made from `spared_from`
    /// on. Returns false while a server's only copy has such a home: its holder replaces the copy, and a later call removes it.
    ///
    /// # Errors
    /// When this node's disk fails, or no majority takes a change.
    pub async fn erase_homes(
        &self,
        identities: &[String],
        spared_from: Option<SystemTime>,
    ) -> Result<bool, PlacementError> {
        self.0.eraser().erase_homes(identities, spared_from).await
    }

    /// Waits until the servers on nodes that are up have their restored files, and today's defaults.
    ///
    /// # Errors
    /// At the deadline.
    pub async fn restored(&self, deadline: Deadline) -> Result<(), PlacementError> {
        self.0.backups().restored(deadline).await?;
        migration::wait_until_done(&self.0, deadline).await;
        Ok(())
    }
}

struct PlacementActor(Arc<PlacementContext>);

impl Actor for PlacementActor {
    type Message = NoMessage;
    const KIND: &'static str = "server_placement";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        peers::serve(&self.0);
        memory_watch::serve(&self.0);
        ctx.spawn_untraced(
            "watch the memory of servers",
            memory_watch::run(Arc::clone(&self.0)),
        );
        ctx.spawn_untraced("place servers", planner::run(Arc::clone(&self.0)));
        ctx.spawn_untraced("look after servers", reconciler::run(Arc::clone(&self.0)));
        ctx.spawn_untraced("migrate servers", migration::run(Arc::clone(&self.0)));
        ctx.spawn_untraced(
            "delete expired belongings",
            home::expiry::run(Arc::clone(&self.0)),
        );
        Ok(())
    }

    async fn handle(&mut self, message: NoMessage, _: &Context<Self>) -> Result<(), ActorError> {
        match message {}
    }

    fn snapshot(&self) -> serde_json::Value {
        let cluster = &self.0.cluster;
        serde_json::json!({
            "leads": cluster.leads(),
            "servers": cluster.membership().servers_on(cluster.node_id()),
        })
    }
}

impl DataOwner for PlacementHandle {
    fn sweep(&self) -> MaintenanceStep<'_> {
        Box::pin(async { self.sweep().await.map_err(failed) })
    }

    fn compact(&self) -> MaintenanceStep<'_, ResidualData> {
        let placement = self.clone();
        Box::pin(async move {
            Ok(blocking(move || ResidualData {
                files: placement.outdated_copies().into_iter().collect(),
                notes: Vec::new(),
            })
            .await?)
        })
    }

    fn erase_local<'a>(&'a self, local: &'a LocalErasure) -> MaintenanceStep<'a, bool> {
        let spared_from = local.spared_from.map(|time| {
            SystemTime::UNIX_EPOCH + Duration::from_millis(u64::try_from(time.unix_ms()).unwrap_or(0))
        });
        Box::pin(async move {
            self.erase_homes(&local.erasure.identities(), spared_from)
                .await
                .map_err(failed)
        })
    }

    fn receives_copies(&self) -> bool {
        true
    }
}
