//! The exporter of traces, metrics and logs, if a collector is configured.

use std::sync::Arc;

use troupe_config::{AuditConfig, ConfigError, TelemetryConfig};
use troupe_edge_api::{ApiState, metrics};
use troupe_monitoring::events::AuditReceiver;
use troupe_protocol::{cluster::NodeName, id::NodeId};
use troupe_runtime::{ActorPath, ChildSpec, System};
use troupe_telemetry::{NodeIdentity, TelemetryHandle};

use super::StartError;

/// The exporter's handle and actor; `None` if nothing is exported.
pub fn child(
    system: &System,
    top: &ActorPath,
    config: &TelemetryConfig,
    (id, name): (NodeId, &NodeName),
) -> Result<Option<(TelemetryHandle, ChildSpec)>, StartError> {
    let resolved = config.resolve()?;
    for warning in resolved.warnings {
        tracing::warn!("{warning}");
    }
    let Some(settings) = resolved.settings else {
        return Ok(None);
    };
    let node = NodeIdentity {
        id,
        name: name.to_string(),
    };
    let built = troupe_telemetry::actor(system, top.child("telemetry"), settings, &node);
    let built =
        built.map_err(|error| StartError::Tree(format!("the telemetry export failed to start ({error})")))?;
    Ok(Some(built))
}

/// Where audit entries are delivered.
pub fn audit_receivers(
    config: &AuditConfig,
    exporter: Option<&TelemetryHandle>,
) -> Result<Vec<AuditReceiver>, ConfigError> {
    let mut receivers = Vec::from_iter(config.webhook()?.map(AuditReceiver::Webhook));
    if config.otlp {
        let Some(exporter) = exporter.filter(|exporter| exporter.exports_logs()) else {
            let wrong = "audit.otlp needs a collector for logs; set telemetry.endpoint, with \"logs\" in telemetry.signals";
            return Err(ConfigError::Conflict(wrong.to_owned()));
        };
        receivers.push(AuditReceiver::Collector(exporter.clone()));
    }
    Ok(receivers)
}

/// Exports what `/metrics` shows.
pub fn read_metrics(exporter: &TelemetryHandle, state: &ApiState) {
    let state = state.downgrade();
    exporter.read_metrics_with(Arc::new(move || {
        let state = state.upgrade();
        Box::pin(async move {
            match state {
                Some(state) => metrics::gather(&state).await,
                None => Vec::new(),
            }
        })
    }));
}
