//! Answers the questions of other nodes. `checks` has the part of a report that may be slow.

mod checks;

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use troupe_cluster::dispatcher::decode;
use troupe_cluster::{EntityContext, ServiceError};
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::error::Coded;
use troupe_protocol::text::shortened;
use troupe_protocol::time::Timestamp;
use troupe_protocol::wire::AsJson;
use troupe_runtime::Deadline;

use crate::context::PlacementContext;
use crate::error::PlacementError;
use crate::home::share_snapshots;
use crate::plan::NodeReport;
use crate::rebalance::facts;
use crate::wire::{KEEP_NEWEST, METHOD, PlacementRequest, json};
use checks::ServerChecks;

const REASON_CHARS_MAX: usize = 200;

pub(crate) fn serve(shared: &Arc<PlacementContext>) {
    let weak = Arc::downgrade(shared);
    let checks = Arc::new(ServerChecks::default());
    let answer = move |question: Bytes, context: EntityContext| -> BoxFuture<'static, _> {
        let shared = weak.upgrade();
        let checks = Arc::clone(&checks);
        Box::pin(async move {
            let AsJson(question) = decode(&question)?;
            let shared = shared.ok_or_else(ServiceError::stopping)?;
            let answer = shared
                .responder()
                .answer(question, &checks, context.deadline)
                .await;
            answer.map_err(|error| ServiceError::new(error.code(), error.to_string()))
        })
    };
    shared.cluster.serve_bytes(METHOD, Arc::new(answer));
    let weak = Arc::downgrade(shared);
    shared
        .cluster
        .serve(KEEP_NEWEST, move |(AsJson((unit, version)), enclosed), _| {
            let shared = weak.upgrade();
            async move {
                let shared = shared.ok_or_else(ServiceError::stopping)?;
                let kept = shared.keeper().keep(&unit, version, enclosed).await;
                kept.map_err(|error| ServiceError::new(error.code(), error.to_string()))
            }
        });
}

/// Answers the requests of other nodes.
#[derive(Clone, Copy)]
pub(crate) struct PeerResponder<'a> {
    pub context: &'a PlacementContext,
}

impl PeerResponder<'_> {
    async fn answer(
        self,
        question: PlacementRequest,
        checks: &ServerChecks,
        deadline: Deadline,
    ) -> Result<Bytes, PlacementError> {
        match question {
            PlacementRequest::Reports(servers) => json(&self.own_reports(&servers, checks, deadline).await?),
            PlacementRequest::Release(server, epoch) => {
                self.context
                    .cluster
                    .operations()
                    .wait_for_epoch(epoch, deadline)
                    .await?;
                json(&self.context.handover().release(&server).await?)
            }
            PlacementRequest::Copy(server) => json(&self.context.handover().copy_for_backup(&server).await?),
            PlacementRequest::Keep(server, copy) => json(&self.context.copies().fetch(&server, &copy).await?),
            PlacementRequest::Piece(server, id, offset) => Ok(self
                .context
                .archives()
                .read_piece(&server, &id, offset)
                .await?
                .into()),
            PlacementRequest::Revert(server) => json(&self.context.reverter().revert_here(&server).await?),
            PlacementRequest::Facts(servers) => json(&facts::of_servers(self.context, &servers).await?),
            PlacementRequest::Place(share) => {
                self.context.wanted_shares.lock().insert(share);
                self.context.share_wanted.notify_one();
                json(&())
            }
            PlacementRequest::CloseNewest(unit, files) => {
                json(&self.context.keeper().close(&unit, &files).await?)
            }
            PlacementRequest::Snapshot(share, at) => {
                json(&share_snapshots::copy_of_snapshot(self.context, &share, at).await?)
            }
            PlacementRequest::RestoreSnapshot(share, at, kept_as) => {
                json(&share_snapshots::restore_here(self.context, &share, at, kept_as).await?)
            }
        }
    }

    async fn own_reports(
        self,
        servers: &[(PlacementUnit, Timestamp)],
        checks: &ServerChecks,
        deadline: Deadline,
    ) -> Result<Vec<Option<NodeReport>>, PlacementError> {
        // Without a lease, this node may have missed that a server was elsewhere, and still have its former process.
        if !self.context.cluster.holds_lease() {
            return Err(PlacementError::NotHere);
        }
        // The other half is for the answer, with whatever is known by then.
        let deadline = Deadline::within(deadline.remaining() / 2);
        let entry_of = |(name, registered_at): &(PlacementUnit, Timestamp)| {
            let entry = self.context.registry.view().get(name.server.as_str());
            entry.filter(|entry| entry.created_at == *registered_at)
        };
        if servers.iter().any(|server| entry_of(server).is_none())
            && let Err(error) = self.context.registry.linearized_view(deadline).await
        {
            tracing::debug!(%error, "cannot report on the newest servers yet");
        }
        checks.forget_removed_servers(self.context);
        // The units of a server share its check.
        let mut begun = HashMap::new();
        for entry in servers.iter().filter_map(entry_of) {
            begun
                .entry(entry.name.clone())
                .or_insert_with(|| checks.begin(self.context, entry));
        }
        let mut found = HashMap::new();
        for (server, check) in begun {
            found.extend(check.findings(deadline).await.map(|findings| (server, findings)));
        }
        checks.log_late_ones();
        let memory = self.context.usage.lock().pressure();
        let mut reports = Vec::with_capacity(servers.len());
        for (name, _) in servers {
            reports.push(found.get(&name.server).map(|findings| {
                let is_started = self.context.is_started_here(name) && self.may_have_started(name);
                NodeReport {
                    cannot_run: findings
                        .cannot_run
                        .as_ref()
                        .map(|reason| shortened(reason, REASON_CHARS_MAX)),
                    is_started,
                    is_idle: match name.share {
                        Some(_) => !is_started,
                        None => self.context.upstreams.local_servers().is_idle_here(name),
                    },
                    has_home_folder: findings.has_home_folder,
                    memory,
                }
            }));
        }
        Ok(reports)
    }

    /// A connection that only waits for the server's first placement has not started it.
    fn may_have_started(self, name: &PlacementUnit) -> bool {
        self.context.placed(name).is_ok()
            || self
                .context
                .upstreams
                .local_servers()
                .processes(name)
                .are_running()
    }
}
