//! Probers in the cluster: each enabled server has one, on the node that owns its address `prober/NAME`; the others copy
//! its reports. Reports of other nodes are cached: after a restart they are received again, or probed again.

use std::sync::Arc;

use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use troupe_cluster::EntityRequest;
use troupe_cluster::shared_status::StatusRpc;
use troupe_protocol::cluster::{Address, EntityKind, Epoch};
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::health::HealthReport;
use troupe_protocol::id::NodeId;
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_protocol::wire::AsJson;

use super::board::HealthTable;
use super::messages::{HealthError, ProberMessage, ReconcilerMessage};
use super::reconciler::RunningProbers;
use troupe_cluster::dispatcher::OwnershipCheck;
use troupe_cluster::shared_status::{StatusPage, StatusReader};
use troupe_cluster::{ActorLocation, ClusterHandle, EntityContext, EntityHost, ServiceError};
use troupe_runtime::{AskError, Deadline, Mailbox};

/// Under which other nodes are asked for their reports.
pub(super) const RPC: StatusRpc = StatusRpc::new("health");
/// How long the reconciler may take to stop probers that belong to other nodes.
const SETTLE_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(5);
/// Bytes of tool names that are sent to other nodes.
const TOOL_NAMES_BYTES_MAX: usize = 16 * 1024;

pub(super) fn address_of(name: &ServerName) -> Address {
    Address::new(EntityKind::Prober, name.as_str())
}

/// Whether this node probes the server.
pub(super) fn is_here(cluster: &ClusterHandle, name: &ServerName) -> bool {
    matches!(cluster.locate(&address_of(name)), ActorLocation::Here(_))
}

/// Whether the node that probes the server is undecided. The former one may continue: probing twice does no harm.
pub(super) fn is_undecided(cluster: &ClusterHandle, name: &ServerName) -> bool {
    matches!(cluster.locate(&address_of(name)), ActorLocation::Nowhere(_))
}

/// What a node lets the others know of a server that it probes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum HealthNews {
    /// All that is known, and the names of its tools.
    Report(Box<HealthReport>, String),
    /// A probe that found nothing else new.
    Probed(ProbeSummary),
}

/// How a probe ended that found nothing else new.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct ProbeSummary {
    at: Option<Timestamp>,
    last_active: Option<Timestamp>,
    latency_ms: Option<f64>,
    uptime_24h: Option<f64>,
}

impl HealthNews {
    /// The news after a report has changed, with its key.
    pub fn of(name: &ServerName, before: &HealthReport, now: &HealthReport) -> (String, Self) {
        let probed = ProbeSummary {
            at: now.last_probe,
            last_active: now.last_active,
            latency_ms: now.latency_ms,
            uptime_24h: now.uptime_24h,
        };
        let mut as_before = now.clone();
        as_before.last_probe = before.last_probe;
        as_before.last_active = before.last_active;
        as_before.latency_ms = before.latency_ms;
        as_before.uptime_24h = before.uptime_24h;
        if as_before == *before {
            return (format!("{name} probed"), Self::Probed(probed));
        }
        let cut = now.tool_names.floor_char_boundary(TOOL_NAMES_BYTES_MAX);
        let names = now.tool_names[..cut].to_owned();
        (name.to_string(), Self::Report(Box::new(now.clone()), names))
    }

    /// Brings a report up to date.
    pub fn apply(self, report: &mut HealthReport) {
        match self {
            Self::Report(news, tool_names) => {
                *report = *news;
                report.tool_names = tool_names.into();
            }
            Self::Probed(probed) => {
                report.last_probe = probed.at;
                report.last_active = probed.last_active;
                report.latency_ms = probed.latency_ms;
                report.uptime_24h = probed.uptime_24h;
            }
        }
    }
}

/// Takes over what other nodes find.
pub(super) struct NewsReader {
    pub board: Arc<HealthTable>,
    pub running: RunningProbers,
}

impl StatusReader for NewsReader {
    fn heard(&self, node: NodeId, page: &StatusPage) {
        for (key, text) in &page.entries {
            let news: (ServerName, HealthNews) = match serde_json::from_str(text) {
                Ok(news) => news,
                // Of a node with a newer program, perhaps.
                Err(error) => {
                    tracing::debug!(%node, key, %error, "cannot decode a health report from another node");
                    continue;
                }
            };
            // Reports of this node's own prober are newer than those of a former one.
            if !self.running.lock().contains_key(&news.0) {
                self.board.hear(&news.0, news.1);
            }
        }
    }

    /// The reports of its servers stay until their next prober has new ones.
    fn lost(&self, _: NodeId) {}
}

/// What the node of a prober is asked.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum ProbeRequest {
    Probe,
}

impl EntityRequest for ProbeRequest {
    type Response = ProbeResponse;
    type Partial = ();
}

type ProbeResponse = Result<AsJson<HealthReport>, (Code, String)>;

/// Has the node that probes a server do so at once.
pub(super) async fn probe_elsewhere(
    cluster: &ClusterHandle,
    name: &ServerName,
    deadline: Deadline,
) -> Result<Arc<HealthReport>, HealthError> {
    let answered: ProbeResponse = cluster
        .ask(&address_of(name), &ProbeRequest::Probe, deadline)
        .await
        .map_err(|error| elsewhere(Coded::code(&error), error.to_string()))?;
    answered
        .map(|AsJson(report)| Arc::new(report))
        .map_err(|(code, detail)| elsewhere(code, detail))
}

fn elsewhere(code: Code, detail: String) -> HealthError {
    HealthError::Elsewhere { code, detail }
}

/// This node's part in probing the cluster's servers.
pub(super) struct ProbersHost {
    pub reconciler: Mailbox<ReconcilerMessage>,
    pub running: RunningProbers,
}

impl EntityHost for ProbersHost {
    type Request = ProbeRequest;

    fn ask(
        &self,
        key: String,
        ProbeRequest::Probe: ProbeRequest,
        context: EntityContext,
    ) -> BoxFuture<'static, Result<ProbeResponse, ServiceError>> {
        let reconciler = self.reconciler.clone();
        Box::pin(async move {
            let name = ServerName::new(&key)
                .map_err(|error| ServiceError::new(Code::InvalidServerName, error.to_string()))?;
            let answered: ProbeResponse = match probe_here(&reconciler, name, context.deadline).await {
                Ok(report) => Ok(AsJson(HealthReport::clone(&report))),
                Err(error) => Err((error.code(), error.to_string())),
            };
            Ok(answered)
        })
    }

    fn settle(&self, _: Epoch, _: OwnershipCheck) -> BoxFuture<'static, ()> {
        let reconciler = self.reconciler.clone();
        Box::pin(async move {
            let settled = reconciler.ask(ReconcilerMessage::Settle, Deadline::within(SETTLE_TIMEOUT));
            match settled.await {
                // A reconciler that has stopped has no probers.
                Ok(_) | Err(AskError::Stopped { .. }) => {}
                Err(error) => {
                    tracing::warn!(%error, "health checks for servers of other nodes may still run on this node");
                }
            }
        })
    }

    fn count(&self) -> usize {
        self.running.lock().len()
    }
}

/// Has this node's own prober probe a server at once.
pub(super) async fn probe_here(
    reconciler: &Mailbox<ReconcilerMessage>,
    name: ServerName,
    deadline: Deadline,
) -> Result<Arc<HealthReport>, HealthError> {
    let prober = reconciler
        .ask(|reply| ReconcilerMessage::FindProber { name, reply }, deadline)
        .await??;
    Ok(prober
        .ask(|reply| ProberMessage::ProbeNow { reply }, deadline)
        .await?)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use troupe_cluster::pinned::Pinned;
    use troupe_protocol::health::HealthStatus;

    #[test]
    fn an_unchanged_report_is_sent_in_few_bytes() {
        let name = ServerName::new("time").unwrap();
        let before = HealthReport {
            status: HealthStatus::Online,
            latency_ms: Some(1.0),
            tool_names: "now".into(),
            ..HealthReport::default()
        };
        let mut now = before.clone();
        now.latency_ms = Some(2.0);
        now.last_probe = Some(Timestamp::from_unix_ms(5));
        let (key, news) = HealthNews::of(&name, &before, &now);
        assert!(
            key == "time probed" && matches!(news, HealthNews::Probed(_)),
            "{news:?}"
        );
        let mut told = before.clone();
        news.apply(&mut told);
        assert_eq!(told, now);

        now.status = HealthStatus::Offline;
        let (key, news) = HealthNews::of(&name, &before, &now);
        assert_eq!(key, "time");
        let json = serde_json::to_string(&news).unwrap();
        let mut told = HealthReport::default();
        serde_json::from_str::<HealthNews>(&json)
            .unwrap()
            .apply(&mut told);
        assert_eq!(told, now);
    }

    #[test]
    fn messages_are_pinned() {
        Pinned::new("health")
            .example(&HealthReport::default())
            .with::<ProbeRequest>("question")
            .with::<ProbeResponse>("answer")
            .check();
    }
}
