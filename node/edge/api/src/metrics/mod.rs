//! `/metrics`: metrics for Prometheus, read from existing counters on request. The exporter of
//! `troupe_telemetry` sends the same metrics.
//!
//! # Layout
//! - here: the node, its servers and endpoints
//! - `calls`, `cluster`, `actors`, `language_models`, `process`, `storage`: the metrics of these parts
//! - `text`: the formats

mod actors;
mod calls;
mod cluster;
mod language_models;
pub(crate) mod process;
mod storage;
mod text;

use std::collections::BTreeMap;

use axum::{
    extract::State,
    response::{IntoResponse, Response},
};
use http::{HeaderMap, header};
use troupe_edge::certificates::CertificateStore;
use troupe_multimodal::endpoint::usage::EndpointTotals;
use troupe_policy::call_records::CallRecordsHandle;
use troupe_protocol::{
    api::{NodeStatus, Severity, Warning, WarningCode},
    health::HealthStatus,
    metric::{MetricFamily, MetricKind, MetricLabels, MetricValue},
    server::name::BUILTIN_SERVER,
    time::Timestamp,
};

use crate::state::ApiState;
use crate::status;
use text::Format;

pub async fn metrics(State(state): State<ApiState>, headers: HeaderMap) -> Response {
    let format = Format::wanted(&headers);
    let text = text::write(&gather(&state).await, format);
    ([(header::CONTENT_TYPE, format.content_type())], text).into_response()
}

/// Metrics as they are gathered.
#[derive(Default)]
struct MetricsBuilder(Vec<MetricFamily>);

impl MetricsBuilder {
    fn gauge(&mut self, name: &'static str, help: &'static str, value: impl Into<MetricValue>) {
        self.family(MetricKind::Gauge, name, help).add(Vec::new(), value);
    }

    fn counter(&mut self, name: &'static str, help: &'static str, value: impl Into<MetricValue>) {
        self.family(MetricKind::Counter, name, help)
            .add(Vec::new(), value);
    }

    /// A metric whose series are added by the caller.
    fn family(&mut self, kind: MetricKind, name: &'static str, help: &'static str) -> &mut MetricFamily {
        let place = self.0.len();
        self.0.push(MetricFamily::new(kind, name, help));
        &mut self.0[place]
    }
}

/// One label.
fn label(name: &'static str, value: impl ToString) -> MetricLabels {
    vec![(name, value.to_string())]
}

fn unix_seconds(time: Timestamp) -> u64 {
    u64::try_from(time.unix_ms() / 1_000).unwrap_or_default()
}

/// All metrics of the node.
pub async fn gather(state: &ApiState) -> Vec<MetricFamily> {
    let cluster = state.cluster.status().await;
    let mut figures = MetricsBuilder::default();
    let status = status::status_within(state, &cluster).await;
    node(&mut figures, state, &status);
    storage::add(&mut figures, state, &status);
    capacity(&mut figures, state);
    servers(&mut figures, state);
    server_usage(&mut figures, state);
    warnings(&mut figures, state, &status.warnings).await;
    calls::add(&mut figures, &state.upstreams.gate().meter().figures());
    endpoints(&mut figures, state);
    language_models::add(&mut figures, &state.router.language_models().all());
    certificate(&mut figures, state);
    cluster::add(&mut figures, &cluster, state.cluster.lost_leases());
    let directory = state.system.directory();
    actors::add(&mut figures, &directory.reports(), &directory.totals());
    process::add(&mut figures, state.started.elapsed());
    figures.0
}

fn capacity(figures: &mut MetricsBuilder, state: &ApiState) {
    let usage = crate::capacity::usage(state);
    let used = figures.family(
        MetricKind::Gauge,
        "troupe_capacity_used",
        "What the cluster or this node uses of each limited resource: those of [capacity], and the active conversations and MCP \
         sessions of the node. server_connections counts the connections for single users or sessions at the server that is closest \
         to its maximum",
    );
    for usage in &usage {
        used.add(label("resource", usage.resource), usage.used as u64);
    }
    let limit = figures.family(
        MetricKind::Gauge,
        "troupe_capacity_limit",
        "The limit of each resource on this node",
    );
    for usage in &usage {
        limit.add(label("resource", usage.resource), usage.limit as u64);
    }
}

fn node(figures: &mut MetricsBuilder, state: &ApiState, status: &NodeStatus) {
    let build = figures.family(
        MetricKind::Gauge,
        "troupe_build_info",
        "Always 1; the labels say which version runs",
    );
    let version = ("version", env!("CARGO_PKG_VERSION").to_owned());
    build.add(vec![version, ("node", state.node_name.to_string())], true);
    figures.gauge(
        "troupe_uptime_milliseconds",
        "Deprecated: use process_start_time_seconds",
        status.uptime_ms,
    );
    figures.gauge("troupe_ready", "Whether the node accepts requests", status.ready);
    figures.gauge(
        "troupe_calls_in_flight",
        "Running calls to MCP servers",
        status.calls_in_flight,
    );
    figures.gauge(
        "troupe_connections_open",
        "Open client connections",
        state.connections.open() as u64,
    );
    figures.gauge(
        "troupe_sessions_open",
        "Open sessions of legacy MCP clients",
        state.sessions.open_count() as u64,
    );
    figures.counter(
        "troupe_sessions_evicted",
        "Sessions of legacy MCP clients that ended to make room for new ones",
        state.sessions.evicted_count(),
    );
    figures.gauge(
        "troupe_tools",
        "Tools in the index",
        u64::from(state.router.status().progress.tools),
    );
    figures.counter(
        "troupe_connections_refused",
        "Client connections rejected because the limit was reached",
        state.connections.refused() as u64,
    );
    figures.counter(
        "troupe_dead_letters",
        "Messages between actors that could not be delivered",
        status.dead_letters,
    );
    figures.counter(
        "troupe_audit_events_lost",
        "Audit events that could not be stored",
        state.audit_log.lost(),
    );
    figures.counter(
        "troupe_call_records_lost",
        "Calls that could not be recorded",
        state.call_records.as_ref().map_or(0, CallRecordsHandle::lost),
    );
    let by_status = figures.family(
        MetricKind::Gauge,
        "troupe_servers",
        "Registered servers by status",
    );
    let counts = &status.servers;
    for (status, count) in [
        ("online", counts.online),
        ("degraded", counts.degraded),
        ("offline", counts.offline),
        ("testing", counts.testing),
        ("disabled", counts.disabled),
    ] {
        by_status.add(label("status", status), u64::from(count));
    }
}

/// Which servers respond to health checks. All nodes know the same.
fn servers(figures: &mut MetricsBuilder, state: &ApiState) {
    let up = figures.family(
        MetricKind::Gauge,
        "troupe_server_up",
        "Whether an enabled server responds to health checks",
    );
    let health = state.health.view();
    for server in state.registry.view().enabled() {
        match health.get(&server.name).map(|report| report.status) {
            Some(HealthStatus::Online | HealthStatus::Degraded) => {
                up.add(label("server", &server.name), true)
            }
            Some(HealthStatus::Offline) => up.add(label("server", &server.name), false),
            Some(HealthStatus::Testing | HealthStatus::Disabled) | None => {}
        }
    }
}

/// What cannot be measured has no series.
fn server_usage(figures: &mut MetricsBuilder, state: &ApiState) {
    let usages = state.placement.local_usage();
    let memory = figures.family(
        MetricKind::Gauge,
        "troupe_server_memory_bytes",
        "Memory of a server's processes on this node, with shared pages counted once and without cached files",
    );
    for (server, usage) in &usages {
        if let Some(bytes) = usage.memory_bytes {
            memory.add(label("server", server), bytes);
        }
    }
    let time = figures.family(
        MetricKind::Counter,
        "troupe_server_cpu_seconds",
        "CPU time of a server's processes on this node",
    );
    for (server, usage) in &usages {
        if let Some(ms) = usage.cpu_ms {
            time.add(label("server", server), ms as f64 / 1e3);
        }
    }
    if let Some(bytes) = state.placement.memory_limit_bytes() {
        figures.gauge(
            "troupe_memory_limit_bytes",
            "Memory for this node and its servers: the limit of its container, or else that of the machine",
            bytes,
        );
    }
}

/// The judgement of `troupe status`. All nodes have the same warnings about calls.
async fn warnings(figures: &mut MetricsBuilder, state: &ApiState, others: &[Warning]) {
    let of_calls = status::call_warnings(state).await;
    let failing = state.history.failing_servers().await;
    let by_server = figures.family(
        MetricKind::Gauge,
        "troupe_server_failing",
        "Whether an enabled server does not serve its calls, or keeps crashing; errors of tools do not count",
    );
    let registry = state.registry.view();
    for server in registry
        .enabled()
        .map(|entry| entry.name.as_str())
        .chain([BUILTIN_SERVER])
    {
        by_server.add(label("server", server), failing.contains(server));
    }
    let always = [
        WarningCode::CallsFailing,
        WarningCode::CallsSlow,
        WarningCode::CallersRefused,
        WarningCode::CallsDropped,
    ];
    let mut counts = BTreeMap::from(always.each_ref().map(|code| (code.as_str(), 0_u64)));
    let all = of_calls.iter().map(|found| &found.warning).chain(others);
    for warning in all.filter(|warning| warning.severity > Severity::Info) {
        *counts.entry(warning.code.as_str()).or_default() += 1;
    }
    let by_code = figures.family(
        MetricKind::Gauge,
        "troupe_warnings",
        "Warnings of this node and its cluster, by code",
    );
    for (code, count) in counts {
        by_code.add(label("code", code), count);
    }
}

/// Requests to the configured endpoints, by purpose.
fn endpoints(figures: &mut MetricsBuilder, state: &ApiState) {
    let asked: Vec<(&str, EndpointTotals)> = [
        ("planner", state.language_model.totals()),
        ("embedding", state.router.embedder().endpoint_totals()),
        ("speech", state.speech.endpoint_totals()),
        ("vision", state.vision.endpoint_totals()),
    ]
    .into_iter()
    .filter_map(|(name, totals)| Some((name, totals?)))
    .collect();
    if asked.is_empty() {
        return;
    }
    type MetricGetter = fn(&EndpointTotals) -> u64;
    let counters: [(&str, &str, MetricGetter); 5] = [
        (
            "troupe_endpoint_requests_answered",
            "Successful requests to model endpoints. The endpoint planner is the sum of all language models",
            |totals| totals.answered,
        ),
        (
            "troupe_endpoint_requests_failed",
            "Failed requests to model endpoints",
            |totals| totals.failed,
        ),
        (
            "troupe_endpoint_retries",
            "Retries of requests to model endpoints",
            |totals| totals.retries,
        ),
        (
            "troupe_endpoint_input_tokens",
            "Tokens sent to model endpoints",
            |totals| totals.input_tokens,
        ),
        (
            "troupe_endpoint_output_tokens",
            "Tokens received from model endpoints",
            |totals| totals.output_tokens,
        ),
    ];
    for (name, help, figure) in counters {
        let family = figures.family(MetricKind::Counter, name, help);
        for (endpoint, totals) in &asked {
            family.add(label("endpoint", endpoint), figure(totals));
        }
    }
    let costs = figures.family(
        MetricKind::Counter,
        "troupe_endpoint_cost",
        "Cost of requests to model endpoints at the configured prices",
    );
    for (endpoint, totals) in &asked {
        costs.add(label("endpoint", endpoint), totals.cost);
    }
}

/// The TLS certificate, if the port has one.
fn certificate(figures: &mut MetricsBuilder, state: &ApiState) {
    let Some(status) = state.certificates.as_ref().map(CertificateStore::status) else {
        return;
    };
    if let Some(expires_at) = status.expires_at {
        figures.gauge(
            "troupe_certificate_expires_timestamp_seconds",
            "Expiry time of the TLS certificate, in seconds since 1970",
            unix_seconds(expires_at),
        );
    }
    figures.gauge(
        "troupe_certificate_failed",
        "Whether the latest attempt to replace the TLS certificate failed",
        status.failure.is_some(),
    );
}
