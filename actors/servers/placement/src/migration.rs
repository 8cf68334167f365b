//! Gives servers of earlier formats today's defaults, once all members have format 7. A restore can bring such servers back, so
//! the loop never ends.
//!
//! A command is migrated by its home node. That node has the files that the command names, and they bind it there afterwards.
//! The leader migrates the servers that have no such node.

use std::sync::Arc;
use std::time::Duration;

use troupe_protocol::api::Severity;
use troupe_protocol::cluster::{ClusterFormat, Membership, PlacementUnit};
use troupe_protocol::id::NodeId;
use troupe_protocol::server::ServerEntry;
use troupe_registry::UseSoFar;
use troupe_registry::recipe::DefaultSharing;
use troupe_runtime::Deadline;

use crate::context::PlacementContext;
use crate::error::PlacementError;
use crate::needs::ServerRequirements;
use crate::record::FilesRecord;

/// The pause while a server waits for its placement, its claim or a leader.
const RETRY_AFTER: Duration = Duration::from_millis(250);
/// How long a restore waits. A server whose node is away is migrated when that node returns.
const RESTORE_TIMEOUT: Duration = Duration::from_secs(10);

/// Never returns.
pub(crate) async fn run(context: Arc<PlacementContext>) {
    let mut epochs = context.cluster.epochs();
    let mut servers = context.registry.subscribe();
    loop {
        epochs.mark_unchanged();
        servers = servers.resubscribe();
        if is_due(&context) && context.cluster.holds_lease() {
            let registry = context.registry.view();
            for entry in registry.awaiting_migration() {
                if let Err(error) = migrate(&context, entry).await {
                    tracing::debug!(server = %entry.name, %error, "cannot migrate a server yet");
                }
            }
        }
        tokio::select! {
            Ok(()) = epochs.changed() => {}
            _ = servers.recv() => {}
            () = tokio::time::sleep(RETRY_AFTER), if is_due(&context) => {}
        }
    }
}

/// Waits a while for the servers of a restore.
pub(crate) async fn wait_until_done(context: &PlacementContext, deadline: Deadline) {
    let deadline = deadline.earlier(Deadline::within(RESTORE_TIMEOUT));
    while is_due(context) && !deadline.is_over() {
        tokio::time::sleep(RETRY_AFTER).await;
    }
}

/// Until the last node is upgraded, one can go back to the previous release and find its servers unchanged.
fn is_due(context: &PlacementContext) -> bool {
    context.cluster.membership().format() >= ClusterFormat::V7
        && context.registry.view().awaiting_migration().next().is_some()
}

/// Does nothing if the server is another node's task, or is not ready.
async fn migrate(context: &PlacementContext, entry: &ServerEntry) -> Result<(), PlacementError> {
    if !entry.operation.awaits_migration() {
        return give_personal_default(context, entry).await;
    }
    let membership = context.cluster.membership();
    let needs = context.needs_of(entry).filter(|needs| !needs.is_stateless);
    let placement = needs.as_ref().and_then(|needs| context.placement_of(needs));
    let home = placement.as_ref().map_or(context.own, |placement| placement.home);
    let is_task_of_leader = match (&needs, &placement) {
        (None, _) => true,
        // No node may match, and then the server gets no placement.
        (Some(needs), None) => needs.on.is_some(),
        // It waits for a node that was removed, or that belongs to the cluster of a backup.
        (Some(_), Some(placement)) => placement.stays.is_some() && !membership.members.contains_key(&home),
    };
    let is_at_home = placement.is_some() && home == context.own;
    match &needs {
        Some(needs) if is_at_home && is_ready(needs, &membership) => {
            prepare_files(context, needs, &membership).await?;
        }
        _ if is_task_of_leader && context.cluster.leads() => {}
        _ => return Ok(()),
    }
    let name = &entry.name;
    let use_so_far = use_so_far(context, entry).await?;
    let migrated = context.registry.migrate(name, home, use_so_far).await?;
    announce_kept_sharing(context, entry, &migrated).await;
    let was_spread = needs.is_some_and(|needs| needs.spreads_people()) && membership.members.len() > 1;
    let node = context.cluster.name_of(context.own);
    let (severity, text) = if migrated.operation.sharing != entry.operation.sharing {
        let text = format!(
            "{name} now has --sharing per_principal, so that the windows of a user continue in that user's session. To give \
             each window its own, run `troupe server set {name} --sharing per_session`."
        );
        (Severity::Info, text)
    } else if entry.operation.has_unchosen_shared_session() && entry.operation.enabled {
        let text = format!(
            "If {name} issues session IDs, its users no longer share one session. To share one, run `troupe server set \
             {name} --sharing shared`."
        );
        (Severity::Info, text)
    } else if was_spread && entry.operation.sandbox.is_none() {
        let text = format!(
            "{name} now runs the processes of its users on {node}. It has no sandbox, so files that it wrote on other nodes \
             stay there; copy them to {node}."
        );
        (Severity::Warning, text)
    } else {
        let text = format!("{name} now has the defaults of a new server. The changelog of 0.7 lists them.");
        (Severity::Info, text)
    };
    context
        .announce(&PlacementUnit::first(name), severity, text)
        .await;
    Ok(())
}

/// For a command of format 6, which needs nothing of its node.
async fn give_personal_default(
    context: &PlacementContext,
    entry: &ServerEntry,
) -> Result<(), PlacementError> {
    if context.cluster.leads() {
        let use_so_far = use_so_far(context, entry).await?;
        let migrated = context
            .registry
            .migrate(&entry.name, context.own, use_so_far)
            .await?;
        announce_kept_sharing(context, entry, &migrated).await;
    }
    Ok(())
}

async fn use_so_far(context: &PlacementContext, entry: &ServerEntry) -> Result<UseSoFar, PlacementError> {
    // After a start or a restore, the policy may still lack users.
    if !context.access.refresh().await {
        return Err(PlacementError::Undecided);
    }
    Ok(UseSoFar {
        has_sessions_of_people: context.upstreams.has_sessions_of_people(&entry.name),
        may_have_files_of_people: may_have_files_of_people(context, entry),
    })
}

/// Whether today's processes and homes for each person would hide files that a command may have kept for others than the node's administrator.
pub(crate) fn may_have_files_of_people(context: &PlacementContext, entry: &ServerEntry) -> bool {
    let operation = &entry.operation;
    let is_separated = operation.is_process() && operation.separates_callers() && !operation.stateless;
    if !operation.leaves_sharing_open() && !is_separated {
        return false;
    }
    let policy = context.access.policy().load();
    let name = entry.name.as_str();
    let has_people =
        policy.may_serve_further_people(name) || (context.is_open && policy.may_serve_others(name));
    let is_sandboxed = operation.sandbox.is_some();
    has_people
        && match context.registry.default_sharing_of(operation) {
            // Such people have had their own homes already.
            DefaultSharing::PerPerson { process, .. } if is_separated && is_sandboxed => {
                !process.data_places.is_empty()
            }
            DefaultSharing::PerPerson { may_keep_files, .. } => may_keep_files,
            DefaultSharing::NamedData { .. } => is_separated && !is_sandboxed,
            DefaultSharing::Stateless => false,
        }
}

async fn announce_kept_sharing(context: &PlacementContext, before: &ServerEntry, after: &ServerEntry) {
    let name = &after.name;
    let text = if after.operation.as_is && !before.operation.as_is {
        format!(
            "{name} now has --as-is, so that the processes of its users find their files where they are. If a setup file has this \
             server, add `as_is = true` there."
        )
    } else if before.operation.leaves_sharing_open() && !after.operation.leaves_sharing_open() {
        format!(
            "{name} now has --sharing shared, because it may have kept files for its users. They go on sharing one process and \
             its files. If a setup file has this server, add `sharing = \"shared\"` there."
        )
    } else {
        return;
    };
    context
        .announce(&PlacementUnit::first(name), Severity::Info, text)
        .await;
}

/// Whether the homes that format 3 has left are claimed, or can be gathered.
fn is_ready(needs: &ServerRequirements, membership: &Membership) -> bool {
    if !needs.is_sandboxed || needs.stays_with_files {
        true
    } else if needs.spreads_people() {
        membership.members.keys().all(|node| membership.is_alive(*node))
    } else {
        needs.files.is_some()
    }
}

async fn prepare_files(
    context: &PlacementContext,
    needs: &ServerRequirements,
    membership: &Membership,
) -> Result<(), PlacementError> {
    let before = context.files.get(&needs.key())?;
    let others = membership.members.keys().copied();
    let others = others.filter(|node| *node != context.own).collect();
    match record_for_migration(needs, before.as_ref(), context.own, others) {
        Some(after) if Some(&after) != before.as_ref() => {
            if after.claims > before.as_ref().map_or(0, |before| before.claims) {
                // A claim without its folder would count as a loss, also for a server that has never run.
                std::fs::create_dir_all(context.folders(&needs.name)?.homes())?;
            }
            context
                .write_files(&needs.key(), before.as_ref(), &after, None)
                .await
        }
        _ => Ok(()),
    }
}

/// The record with which the migrated server finds its files at its home.
fn record_for_migration(
    needs: &ServerRequirements,
    before: Option<&FilesRecord>,
    home: NodeId,
    others: Vec<NodeId>,
) -> Option<FilesRecord> {
    let mut files = before.cloned();
    if needs.is_sandboxed && needs.spreads_people() {
        let files = files.get_or_insert_with(|| FilesRecord::new(home));
        files.holder = home;
        files.claims = files.claims.max(1);
        files.forget_copy();
        files.scattered_on = others;
    }
    // Only the first write was recorded. The server may have moved since, because that write did not bind it.
    if let Some(files) = &mut files
        && files.written_on.is_some()
        && needs.bound_to().is_none()
    {
        files.written_on = Some(home);
    }
    files
}
