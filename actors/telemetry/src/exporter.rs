//! The actor that sends what waits, and the handle that takes spans.

use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use opentelemetry_proto::tonic::collector::logs::v1::ExportLogsServiceRequest;
use opentelemetry_proto::tonic::collector::metrics::v1::ExportMetricsServiceRequest;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::common::v1::InstrumentationScope;
use opentelemetry_proto::tonic::logs::v1::{LogRecord, ResourceLogs, ScopeLogs};
use opentelemetry_proto::tonic::metrics::v1::{Metric, ResourceMetrics, ScopeMetrics};
use opentelemetry_proto::tonic::resource::v1::Resource;
use opentelemetry_proto::tonic::trace::v1::{ResourceSpans, ScopeSpans, Span};
use serde_json::json;
use troupe_protocol::access::AuditEvent;
use troupe_protocol::id::CorrelationId;
use troupe_protocol::metric::MetricFamily;
use troupe_runtime::trace::export::{FinishedSpan, SpanExporter};
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, ExitReason, Mailbox, System};

use crate::collector::{Collector, SignalEndpoint};
use crate::log_layer::{self, now_unix_ns};
use crate::otlp::metrics::{Period, metric_of};
use crate::otlp::{self, BATCH_ITEMS_MAX, logs, spans};
use crate::queue::Queue;
use crate::settings::{NodeIdentity, Signal, TelemetrySettings};

/// Spans that wait: those of several thousand calls.
const SPANS_MAX: usize = 16_384;
/// Between exports of spans and logs.
const EXPORT_PAUSE: Duration = Duration::from_secs(1);
/// For what waits when the node stops.
const LAST_EXPORT_TIMEOUT: Duration = Duration::from_secs(2);
const MAILBOX_MESSAGES_MAX: u32 = 16;

/// Reads all metrics of the node.
pub type MetricSource = Arc<dyn Fn() -> BoxFuture<'static, Vec<MetricFamily>> + Send + Sync>;

/// Messages to the actor.
#[derive(Debug, Clone, Copy, strum::IntoStaticStr)]
pub enum TelemetryMessage {
    /// The pause between two exports of a signal is over.
    ExportDue(Signal),
    Exported(Signal),
}

/// The exporter of a node. Cheap to clone.
#[derive(Debug, Clone)]
pub struct TelemetryHandle(Arc<ExportContext>);

impl TelemetryHandle {
    /// Exports these metrics from now on. Only the first source counts.
    pub fn read_metrics_with(&self, source: MetricSource) {
        // A node has one.
        let _ = self.0.metric_source.set(source);
    }

    pub fn exports_logs(&self) -> bool {
        self.0.logs.is_some()
    }

    /// Sends audit entries as log records, once.
    ///
    /// # Errors
    /// The reason why the collector has not accepted all of them, and the pause that it requests.
    pub async fn send_audit(&self, entries: &[AuditEvent]) -> Result<(), (String, Option<Duration>)> {
        let Some(outlet) = &self.0.logs else {
            return Err(("logs are not exported".to_owned(), None));
        };
        let batches = otlp::batches(entries.iter().map(logs::record_of_audit));
        for batch in batches {
            outlet
                .send_once(&self.0.collector, &self.0.logs_request(batch))
                .await?;
        }
        Ok(())
    }
}

/// The exporter, and how to start its actor. From now on the system's spans are exported, if traces are to be.
///
/// # Errors
/// When the HTTP client cannot be created.
pub fn actor(
    system: &System,
    path: ActorPath,
    settings: TelemetrySettings,
    node: &NodeIdentity,
) -> Result<(TelemetryHandle, ChildSpec), String> {
    let outlet = |signal, url: &Option<_>| {
        let is_compressed = settings.compressed.contains(&signal);
        url.clone()
            .map(|url| SignalEndpoint::new(signal, url, is_compressed))
    };
    let context = Arc::new(ExportContext {
        collector: Collector::new(&settings)?,
        resource: otlp::resource(node, &settings),
        traces: outlet(Signal::Traces, &settings.traces),
        metrics: outlet(Signal::Metrics, &settings.metrics),
        logs: outlet(Signal::Logs, &settings.logs),
        spans: Queue::new(SPANS_MAX),
        metric_source: OnceLock::new(),
        started_unix_ns: now_unix_ns(),
        settings,
    });
    if context.traces.is_some() {
        let exporter = Arc::clone(&context);
        system.traces().export_to(exporter);
    }
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    let handle = TelemetryHandle(Arc::clone(&context));
    let child = ChildSpec::actor(mailbox, move || TelemetryActor(Arc::clone(&context)));
    Ok((handle, child))
}

struct ExportContext {
    settings: TelemetrySettings,
    collector: Collector,
    resource: Resource,
    traces: Option<SignalEndpoint>,
    metrics: Option<SignalEndpoint>,
    logs: Option<SignalEndpoint>,
    spans: Queue<FinishedSpan>,
    metric_source: OnceLock<MetricSource>,
    started_unix_ns: u64,
}

impl fmt::Debug for ExportContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ExportContext({:?})", self.settings)
    }
}

impl SpanExporter for ExportContext {
    fn samples(&self, trace: CorrelationId, parent: Option<bool>) -> bool {
        self.settings.sampler.samples(trace, parent)
    }

    fn export(&self, span: FinishedSpan) {
        self.spans.push(span);
    }
}

impl ExportContext {
    fn described(&self) -> (Option<Resource>, Option<InstrumentationScope>) {
        (Some(self.resource.clone()), Some(otlp::scope()))
    }

    fn outlet(&self, signal: Signal) -> Option<&SignalEndpoint> {
        let outlet = match signal {
            Signal::Traces => &self.traces,
            Signal::Metrics => &self.metrics,
            Signal::Logs => &self.logs,
        };
        outlet.as_ref()
    }

    /// The time between two exports.
    fn pause(&self, signal: Signal) -> Duration {
        match signal {
            Signal::Metrics => self.settings.metric_interval,
            Signal::Traces | Signal::Logs => EXPORT_PAUSE,
        }
    }

    /// Sends the spans or logs that wait, or all metrics.
    async fn export(&self, signal: Signal) {
        let Some(outlet) = self.outlet(signal) else { return };
        match signal {
            Signal::Traces => {
                self.export_queue(outlet, &self.spans, spans::span_of, Self::spans_request)
                    .await
            }
            Signal::Logs => {
                self.export_queue(outlet, &log_layer::WAITING, logs::record_of, Self::logs_request)
                    .await
            }
            Signal::Metrics => self.export_metrics(outlet).await,
        }
    }

    /// Takes one batch at a time, so that a collector that is away costs only this batch.
    async fn export_queue<T, I: prost::Message, R: prost::Message>(
        &self,
        outlet: &SignalEndpoint,
        queue: &Queue<T>,
        item_of: fn(T) -> I,
        request_of: fn(&Self, Vec<I>) -> R,
    ) {
        loop {
            let waiting = queue.take(BATCH_ITEMS_MAX);
            let is_last = waiting.len() < BATCH_ITEMS_MAX;
            let batches = otlp::batches(waiting.into_iter().map(item_of));
            for batch in batches {
                outlet
                    .send(&self.collector, batch.len(), &request_of(self, batch))
                    .await;
            }
            if is_last {
                return;
            }
        }
    }

    async fn export_metrics(&self, outlet: &SignalEndpoint) {
        let Some(source) = self.metric_source.get() else {
            return;
        };
        let families = source().await;
        let period = Period {
            started_unix_ns: self.started_unix_ns,
            read_unix_ns: now_unix_ns(),
        };
        let batches = otlp::batches(
            families
                .into_iter()
                .filter_map(|family| metric_of(family, period)),
        );
        for batch in batches {
            outlet
                .send(&self.collector, batch.len(), &self.metrics_request(batch))
                .await;
        }
    }

    fn spans_request(&self, spans: Vec<Span>) -> ExportTraceServiceRequest {
        let (resource, scope) = self.described();
        ExportTraceServiceRequest {
            resource_spans: vec![ResourceSpans {
                resource,
                scope_spans: vec![ScopeSpans {
                    scope,
                    spans,
                    ..Default::default()
                }],
                ..Default::default()
            }],
        }
    }

    fn logs_request(&self, log_records: Vec<LogRecord>) -> ExportLogsServiceRequest {
        let (resource, scope) = self.described();
        ExportLogsServiceRequest {
            resource_logs: vec![ResourceLogs {
                resource,
                scope_logs: vec![ScopeLogs {
                    scope,
                    log_records,
                    ..Default::default()
                }],
                ..Default::default()
            }],
        }
    }

    fn metrics_request(&self, metrics: Vec<Metric>) -> ExportMetricsServiceRequest {
        let (resource, scope) = self.described();
        ExportMetricsServiceRequest {
            resource_metrics: vec![ResourceMetrics {
                resource,
                scope_metrics: vec![ScopeMetrics {
                    scope,
                    metrics,
                    ..Default::default()
                }],
                ..Default::default()
            }],
        }
    }
}

struct TelemetryActor(Arc<ExportContext>);

impl Actor for TelemetryActor {
    type Message = TelemetryMessage;
    const KIND: &'static str = "telemetry";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        for signal in [Signal::Traces, Signal::Metrics, Signal::Logs] {
            if self.0.outlet(signal).is_some() {
                ctx.send_after(self.0.pause(signal), TelemetryMessage::ExportDue(signal));
            }
        }
        Ok(())
    }

    async fn handle(&mut self, message: TelemetryMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        let context = Arc::clone(&self.0);
        match message {
            TelemetryMessage::ExportDue(signal) => {
                ctx.spawn_to_self("export telemetry", async move {
                    context.export(signal).await;
                    TelemetryMessage::Exported(signal)
                });
            }
            TelemetryMessage::Exported(signal) => {
                ctx.send_after(context.pause(signal), TelemetryMessage::ExportDue(signal));
            }
        }
        Ok(())
    }

    async fn stopped(&mut self, _: &ExitReason) {
        let last = [Signal::Traces, Signal::Metrics, Signal::Logs].map(|signal| self.0.export(signal));
        let _ = tokio::time::timeout(LAST_EXPORT_TIMEOUT, join_all(last)).await;
    }

    fn snapshot(&self) -> serde_json::Value {
        let lost = |outlet: &Option<SignalEndpoint>| outlet.as_ref().map(SignalEndpoint::lost);
        json!({
            "spans_lost": lost(&self.0.traces).map(|lost| lost + self.0.spans.lost()),
            "metrics_lost": lost(&self.0.metrics),
            "log_events_lost": lost(&self.0.logs).map(|lost| lost + log_layer::WAITING.lost()),
        })
    }
}
