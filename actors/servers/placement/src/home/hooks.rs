//! What the connections to servers ask before a process starts, and around each call.

use futures::future::BoxFuture;
use tokio::time::Instant;
use troupe_connections::upstream::{HomeManager, WriteEvidence};
use troupe_protocol::cluster::PlacementUnit;
use troupe_protocol::server::ServerName;

use super::snapshot;
use crate::context::PlacementContext;
use crate::error::PlacementError;
use crate::needs::has_working_folder;

impl PlacementContext {
    fn reason_of(&self, error: PlacementError) -> String {
        match error {
            PlacementError::Cluster(error) => self.cluster.describe(&error),
            error => error.to_string(),
        }
    }

    /// Such a folder places its server without a check. If its file system hangs, the start must not hold up a thread of the runtime.
    async fn wait_for_working_folder(&self, unit: &PlacementUnit) {
        let entry = self.registry.view().get(unit.server.as_str());
        if entry.is_some_and(|entry| has_working_folder(&entry)) {
            self.upstreams.packages().cannot_run(&unit.server).await;
        }
    }
}

impl HomeManager for PlacementContext {
    fn before_start<'a>(&'a self, unit: &'a PlacementUnit) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            let preparing = async {
                self.acquirer().wait_until_ready(unit).await?;
                self.wait_for_working_folder(unit).await;
                self.acquirer().bind_if_writes_are_unseen(unit).await
            };
            preparing.await.map_err(|error| self.reason_of(error))?;
            let taken = snapshot::take_before_changed_package(self, unit).await;
            taken.map_err(|error| {
                format!("its package has changed, and its home folder cannot be copied for the undo: {error}")
            })
        })
    }

    fn has_written<'a>(
        &'a self,
        unit: &'a PlacementUnit,
        evidence: WriteEvidence,
    ) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            let noted = self.acquirer().note_writes(unit, evidence).await;
            noted.map_err(|error| self.reason_of(error))
        })
    }

    fn has_common_files(&self, server: &ServerName) -> bool {
        self.common_file_of(server).is_some()
    }

    fn before_call<'a>(&'a self, unit: &'a PlacementUnit, owner: &'a str) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            self.answers().before_call(unit, owner).await;
        })
    }

    fn before_answer<'a>(
        &'a self,
        unit: &'a PlacementUnit,
        owner: &'a str,
        call_began: Instant,
    ) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            let secured = self.answers().before_answer(unit, owner, call_began).await;
            secured.map_err(|error| self.reason_of(error))
        })
    }
}
