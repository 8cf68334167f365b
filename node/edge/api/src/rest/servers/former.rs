//! The last definition of a server that worked.

use std::sync::Arc;

use axum::{Json, extract::State};
use troupe_edge::{ApiPath, ApiResult};
use troupe_protocol::cluster::ClusterFormat;
use troupe_protocol::health::{HealthReport, HealthStatus};
use troupe_protocol::server::{FormerDefinition, ServerEntry, ServerName};
use troupe_registry::{RegistryError, former_definitions};
use troupe_store::{RecordBatch, WriteError};

use super::names::named;
use crate::state::ApiState;

/// Returns the last other definition under which a server answered, with the change that goes back to it; `null` if there is none.
#[utoipa::path(
    get, path = "/api/v1/servers/{name}/former", tag = "servers", params(("name" = ServerName, Path)),
    responses((status = 200, body = Option<FormerDefinition>))
)]
pub(super) async fn show_former(
    State(state): State<ApiState>,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<Option<FormerDefinition>>> {
    let entry = state.registry.view().get(named(&name)?.as_str());
    let entry = entry.ok_or(RegistryError::NotFound { name })?;
    let has_secret = |secret: &_| state.vault.contains(secret);
    Ok(Json(former_definitions::way_back(
        &state.store,
        &entry,
        &has_secret,
    )?))
}

/// The servers that have answered under the definitions that they have before a change.
pub(crate) struct WorkingServers(Vec<Arc<ServerEntry>>);

impl WorkingServers {
    /// Of one server, or else of all.
    pub fn before_change(state: &ApiState, only: Option<&ServerName>) -> Self {
        let registry = state.registry.view();
        let mut entries = match only {
            Some(name) => Vec::from_iter(registry.get(name.as_str())),
            None => registry.enabled().cloned().collect(),
        };
        let health = state.health.view();
        entries.retain(|entry| {
            health
                .get(&entry.name)
                .is_some_and(|report| has_worked(entry, report))
        });
        Self(entries)
    }

    /// Stores the definitions of those that have changed. The change is made by now, so a failure only costs the way back.
    pub async fn remember(self, state: &ApiState) {
        if state.cluster.membership().format() >= ClusterFormat::V7
            && let Err(error) = self.store(state).await
        {
            tracing::warn!(%error, "cannot store the former definition of a server");
        }
    }

    async fn store(self, state: &ApiState) -> Result<(), WriteError> {
        let registry = state.registry.view();
        let mut batch = RecordBatch::default();
        for before in &self.0 {
            if let Some(after) = registry.get(before.name.as_str())
                && after.created_at == before.created_at
                && after.revision != before.revision
            {
                former_definitions::remember(&state.store, &mut batch, before, &after)?;
            }
        }
        if batch.is_empty() {
            return Ok(());
        }
        state.store.write_whole(batch).await
    }
}

/// A report may still be about an earlier definition.
fn has_worked(entry: &ServerEntry, report: &HealthReport) -> bool {
    let is_up = matches!(report.status, HealthStatus::Online | HealthStatus::Degraded);
    let passed_at = if is_up {
        report.last_probe.max(report.since)
    } else {
        None
    };
    passed_at.max(report.last_active) >= Some(entry.updated_at)
}
