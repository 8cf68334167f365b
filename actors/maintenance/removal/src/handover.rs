//! Copying the history of a drained node to two nodes that stay: its audit log, call records and stored results. The same
//! step has it hand over the files of chats.
//!
//! Several nodes may leave at once. A copy counts only if its node is still not draining when the copy is complete: a node that is
//! drained later hands over that copy with its own history.

use std::time::Duration;

use troupe_policy::data_owner::{MaintenanceStep, ServiceError, failed};
use troupe_protocol::access::{AuditId, AuditPage};
use troupe_protocol::cluster::{Member, MemberState};
use troupe_protocol::error::Code;
use troupe_protocol::id::NodeId;
use troupe_runtime::{Deadline, boxed_future};

use crate::Removals;

/// Longest time for copying a history. Call records may have a gigabyte.
const COPY_TIMEOUT: Duration = Duration::from_secs(3_600);
/// Longest time for writing one page of audit events.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);
const ATTEMPTS_MAX: usize = 5;
const ATTEMPT_PAUSE: Duration = Duration::from_millis(500);
/// Nodes that get a copy.
const REPLICAS: usize = 2;

/// The requests to other nodes. They use the API.
pub trait HandoverPeers: Sync {
    fn audit_page(&self, node: NodeId, cursor: Option<AuditId>) -> MaintenanceStep<'_, AuditPage>;

    /// Has another node run [`Removals::copy_here`].
    fn copy_at<'a>(&'a self, other: NodeId, leaving: &'a Member, deadline: Deadline) -> MaintenanceStep<'a>;
}

impl Removals {
    /// Copies the history of a drained member to other nodes. Does nothing if the member is down.
    ///
    /// # Errors
    /// `NodeUnreachable` when the history is not copied in full. The detail says how to keep it.
    #[boxed_future]
    pub async fn copy_history(
        &self,
        peers: &dyn HandoverPeers,
        leaving: &Member,
    ) -> Result<(), ServiceError> {
        let copying = async {
            for _ in 1..ATTEMPTS_MAX {
                if self.copy_to_replicas(peers, leaving).await.is_ok() {
                    return Ok(());
                }
                tokio::time::sleep(ATTEMPT_PAUSE).await;
            }
            self.copy_to_replicas(peers, leaving).await
        };
        let reason = match tokio::time::timeout(COPY_TIMEOUT, copying).await {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(error)) => error.detail,
            Err(_) => format!("timeout after {} s", COPY_TIMEOUT.as_secs()),
        };
        let detail = format!(
            "node {name} is drained, but its audit log, call records, kept results and files of chats were not copied to other nodes \
         ({reason}). Repeat the command, or export the data with `troupe audit --limit 500 --json` and \
         `troupe call export`. To remove the node without a copy, stop it first",
            name = leaving.name
        );
        Err(ServiceError::new(Code::NodeUnreachable, detail))
    }

    /// Follows the removal of a member that was down, so that the next removal takes no last copy.
    ///
    /// # Errors
    /// `NodeUnreachable` when copies are still missing.
    #[boxed_future]
    pub async fn replace_copies(&self, removed: &Member) -> Result<(), ServiceError> {
        let copying = async {
            let staying = self.cluster.staying().await.map_err(failed)?;
            for owner in self.owners.iter() {
                owner.replace_copies(&staying).await?;
            }
            Ok(())
        };
        copying.await.map_err(|error: ServiceError| {
            let detail = format!(
                "node {} is removed, but not all of its files have a new copy yet ({}). Troupe keeps trying",
                removed.name, error.detail
            );
            ServiceError::new(Code::NodeUnreachable, detail)
        })
    }

    async fn copy_to_replicas(
        &self,
        peers: &dyn HandoverPeers,
        leaving: &Member,
    ) -> Result<(), ServiceError> {
        let mut staying = self.cluster.staying().await.map_err(failed)?;
        staying.remove(&leaving.id);
        let membership = self.cluster.membership();
        let latest = membership.members.get(&leaving.id);
        if latest.is_none_or(|member| member.state == MemberState::Down) {
            return Ok(());
        }
        if staying.is_empty() {
            return Err(ServiceError::new(Code::NodeUnreachable, "no other node is up"));
        }
        // The next nodes by ID, which have most copies of call records already. One after the other: the second sees what the first has.
        let replicas = staying.range(leaving.id..).chain(staying.range(..leaving.id));
        let replicas: Vec<NodeId> = replicas.copied().take(REPLICAS).collect();
        for replica in replicas {
            if replica == self.cluster.node_id() {
                self.copy_here(peers, leaving.id).await?;
            } else {
                peers
                    .copy_at(replica, leaving, Deadline::within(COPY_TIMEOUT))
                    .await?;
            }
        }
        if !staying.is_subset(&self.cluster.staying().await.map_err(failed)?) {
            return Err(ServiceError::new(
                Code::NodeUnreachable,
                "other nodes left meanwhile",
            ));
        }
        Ok(())
    }

    /// Copies the history of a drained member to this node, as far as two staying nodes do not have it.
    ///
    /// # Errors
    /// When the member does not respond, or this node cannot store the copies.
    #[boxed_future]
    pub async fn copy_here(&self, peers: &dyn HandoverPeers, leaving: NodeId) -> Result<(), ServiceError> {
        let mut staying = self.cluster.staying().await.map_err(failed)?;
        staying.remove(&leaving);
        let mut cursor = None;
        loop {
            let page = peers.audit_page(leaving, cursor).await?;
            self.audit_log
                .adopt(page.items, Deadline::within(WRITE_TIMEOUT))
                .await
                .map_err(failed)?;
            cursor = page.next_cursor;
            if cursor.is_none() {
                break;
            }
        }
        for owner in self.owners.iter() {
            owner.take_over(leaving, &staying).await?;
        }
        tracing::info!(node = %leaving, "copied the audit log and call records of a leaving node");
        Ok(())
    }
}
