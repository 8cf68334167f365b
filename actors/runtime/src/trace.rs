//! Tracing of a request through the actors: which span (a "step") caused which, and how long each was queued
//! and ran.
//!
//! The trace context propagates implicitly: [`Mailbox`](super::Mailbox) and
//! [`Context::spawn`](super::Context::spawn) take it from the calling task. Work without a context (timers,
//! probes) is not recorded.
//!
//! The latest traces are stored here for the console. [`export`] defines what an exporter receives.
//!
//! Beyond [`TRACES_MAX`] requests a second, a step stays in its task until it ends, and is stored only if it failed, was slow, or
//! belongs to a stored trace.

use std::collections::VecDeque;
use std::fmt::Display;
use std::future::Future;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::Either;
use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::Instrument;
use troupe_protocol::id::{ActorPath, CorrelationId, SpanId};
use troupe_protocol::time::Timestamp;
use troupe_protocol::trace::{FORWARD_STEP, Outcome, Span, Trace, TraceContext, TraceParent, TraceSummary};

use crate::FastMap;
use crate::clock;

pub mod export;

use export::{AttributeValue, FinishedSpan, SpanExporter};

/// How many traces are retained; the oldest is evicted first.
pub const TRACES_MAX: usize = 1_000;
/// How many failed, slow or unfinished traces are retained in addition.
const NOTABLE_MAX: usize = 500;
/// An ordinary request does not evict a trace that is younger than this.
const RETENTION_MIN: Duration = Duration::from_secs(1);
const SLOW_FROM_US: u64 = 1_000_000;
/// How many spans of one trace are retained; further ones are only counted.
pub const SPANS_PER_TRACE_MAX: usize = 512;

tokio::task_local! {
    static CURRENT: TraceParent;
}

/// The current span of the calling task, if the task works for a traced request.
pub fn current() -> Option<TraceContext> {
    CURRENT.try_with(|current| current.context).ok()
}

/// Runs a future in the given span, if there is one.
pub fn within<F: Future>(
    context: Option<TraceContext>,
    future: F,
) -> impl Future<Output = F::Output> + use<F> {
    below(context.map(TraceContext::as_parent), future)
}

/// As [`within`], for a span of another program, whose sampling decision is kept.
pub fn below<F: Future>(parent: Option<TraceParent>, future: F) -> impl Future<Output = F::Output> + use<F> {
    match parent {
        Some(parent) => Either::Left(CURRENT.scope(parent, future)),
        None => Either::Right(future),
    }
}

/// As [`within`], for synchronous code.
pub fn entered<T>(context: Option<TraceContext>, work: impl FnOnce() -> T) -> T {
    match context {
        Some(context) => CURRENT.sync_scope(context.as_parent(), work),
        None => work(),
    }
}

/// A new correlation id.
pub fn new_correlation_id() -> CorrelationId {
    CorrelationId(fastrand::u128(1..))
}

/// See [`SpanId::is_sampled`].
fn new_span_id(is_sampled: bool) -> SpanId {
    let random = fastrand::u64(2..); // no ID is 0
    SpanId(if is_sampled { random | 1 } else { random & !1 })
}

/// The sampling decision of a parent span.
fn decision_of(cause: SpanId) -> bool {
    let of_current =
        CURRENT.try_with(|current| (current.context.span == cause).then_some(current.is_sampled));
    of_current.ok().flatten().unwrap_or_else(|| cause.is_sampled())
}

#[derive(Debug)]
struct SpanRecord {
    span: SpanId,
    parent: Option<SpanId>,
    actor: ActorPath,
    kind: &'static str,
    message: String,
    queued_at: Timestamp,
    waited_us: u64,
    began: Instant,
    ended: Option<(u64, Outcome)>,
}

#[derive(Debug, Default)]
struct RecordedTrace {
    spans: Vec<SpanRecord>,
    dropped: u32,
}

#[derive(Debug, Default)]
struct StoredTraces {
    traces: FastMap<CorrelationId, RecordedTrace>,
    /// The traces in the order of their storing, each with the time at which it was stored.
    order: VecDeque<(CorrelationId, Instant)>,
    notable: VecDeque<CorrelationId>,
}

impl StoredTraces {
    fn has_room(&self, now: Instant) -> bool {
        let is_old = |(_, stored): &(CorrelationId, Instant)| now - *stored >= RETENTION_MIN;
        self.order.len() < TRACES_MAX || self.order.front().is_some_and(is_old)
    }

    /// Stores a span. Returns the evicted trace, so that the caller frees it outside the lock.
    fn add(&mut self, correlation_id: CorrelationId, record: SpanRecord) -> Option<RecordedTrace> {
        let recorded = self.traces.entry(correlation_id).or_insert_with(|| {
            self.order.push_back((correlation_id, Instant::now()));
            RecordedTrace::default()
        });
        if recorded.spans.len() < SPANS_PER_TRACE_MAX {
            // A span that is stored when it ends arrives after its children, so insert it before them.
            let caused = recorded
                .spans
                .iter()
                .position(|step| step.parent == Some(record.span));
            recorded
                .spans
                .insert(caused.unwrap_or(recorded.spans.len()), record);
        } else {
            recorded.dropped += 1;
        }
        self.evict()
    }

    /// Removes a trace if there are too many.
    fn evict(&mut self) -> Option<RecordedTrace> {
        let (oldest, _) = (self.order.len() > TRACES_MAX).then(|| self.order.pop_front())??;
        let recorded = self.traces.remove(&oldest)?;
        let is_notable =
            |step: &SpanRecord| step.failed() || step.ended.is_none() || step.handled_us() >= SLOW_FROM_US;
        if !recorded.spans.iter().any(is_notable) {
            return Some(recorded);
        }
        self.traces.insert(oldest, recorded);
        self.notable.push_back(oldest);
        let oldest = (self.notable.len() > NOTABLE_MAX).then(|| self.notable.pop_front())??;
        self.traces.remove(&oldest)
    }
}

/// The traces of a node.
#[derive(Debug, Default)]
pub struct TraceStore {
    stored: Mutex<StoredTraces>,
    exporter: OnceLock<Arc<dyn SpanExporter>>,
    /// The running steps that are exported when they end.
    to_export: Mutex<FastMap<SpanId, FinishedSpan>>,
}

/// A step that has begun. It is recorded as cancelled if it is dropped before it ended.
pub struct OpenSpan<'a> {
    store: &'a TraceStore,
    context: TraceContext,
    cause: Option<SpanId>,
    step: TraceStep<'a>,
    began: Instant,
    ended: bool,
    is_stored: bool,
    is_exported: bool,
}

/// The description of a span that begins.
pub(super) struct TraceStep<'a> {
    pub actor: &'a ActorPath,
    pub kind: &'static str,
    /// Formatted only if the span is stored or exported.
    pub message: &'a (dyn Display + Sync),
    pub waited: Duration,
}

impl TraceStore {
    /// Sets the exporter of spans. Later calls have no effect.
    pub fn export_to(&self, exporter: Arc<dyn SpanExporter>) {
        // A node has only one exporter.
        let _ = self.exporter.set(exporter);
    }

    /// Whether spans are exported.
    pub fn is_exported(&self) -> bool {
        self.exporter.get().is_some()
    }

    /// The trace context for a request to another program, so that its spans join the trace; `None` without
    /// an exporter.
    pub fn outgoing(&self) -> Option<TraceParent> {
        self.exporter.get()?;
        current().map(TraceContext::as_parent)
    }

    /// Sets an attribute of the calling task's current span, if that span is exported. Attributes leave the
    /// node: they must not contain people's data.
    pub fn annotate<V: Into<AttributeValue>>(&self, key: &'static str, value: impl FnOnce() -> V) {
        let Some(step) = self.exporter.get().and_then(|_| current()) else {
            return;
        };
        if let Some(span) = self.to_export.lock().get_mut(&step.span) {
            span.attributes.retain(|(known, _)| *known != key);
            span.attributes.push((key, value().into()));
        }
    }

    /// Begins a step. `cause` is the step that sent the message.
    pub(super) fn begin<'a>(
        &'a self,
        correlation_id: CorrelationId,
        cause: Option<SpanId>,
        step: TraceStep<'a>,
    ) -> OpenSpan<'a> {
        let exporter = self.exporter.get();
        let decided = cause.map(decision_of);
        let is_sampled = match exporter {
            Some(exporter) => exporter.samples(correlation_id, decided),
            // Other nodes may export the trace.
            None => decided.unwrap_or(true),
        };
        let span = new_span_id(is_sampled);
        let mut open = OpenSpan {
            store: self,
            context: TraceContext { correlation_id, span },
            cause,
            step,
            began: Instant::now(),
            ended: false,
            is_stored: false,
            is_exported: exporter.is_some() && is_sampled,
        };
        if open.is_exported {
            let exported = open.for_export();
            self.to_export.lock().insert(span, exported);
        }
        let mut stored = self.stored.lock();
        open.is_stored = stored.has_room(open.began) || stored.traces.contains_key(&correlation_id);
        let evicted = open
            .is_stored
            .then(|| stored.add(correlation_id, open.record(None)));
        drop((stored, evicted));
        open
    }

    /// Records an event in an actor's handler, as a child of the calling task's current span.
    pub fn note(
        &self,
        correlation_id: CorrelationId,
        actor: &ActorPath,
        kind: &'static str,
        event: &'static str,
        outcome: Outcome,
    ) {
        let cause = current().filter(|context| context.correlation_id == correlation_id);
        let step = TraceStep {
            actor,
            kind,
            message: &event,
            waited: Duration::ZERO,
        };
        self.begin(correlation_id, cause.map(|context| context.span), step)
            .end(outcome);
    }

    /// One trace, if it is still kept.
    pub fn get(&self, correlation_id: CorrelationId) -> Option<Trace> {
        let stored = self.stored.lock();
        let recorded = stored.traces.get(&correlation_id)?;
        let spans = recorded.spans.iter().map(SpanRecord::to_span).collect();
        Some(Trace::from_spans(correlation_id, spans, recorded.dropped))
    }

    /// The traces begun last, newest first.
    pub fn latest(&self, traces_max: usize) -> Vec<TraceSummary> {
        let stored = self.stored.lock();
        let newest_first = stored.order.iter().rev().take(traces_max);
        newest_first
            .filter_map(|(id, _)| stored.traces.get(id).map(|recorded| summary(*id, recorded)))
            .collect()
    }
}

fn summary(correlation_id: CorrelationId, recorded: &RecordedTrace) -> TraceSummary {
    let first = recorded.spans.first();
    let began = first.map(|record| record.began);
    let end_us =
        |record: &SpanRecord| began.map_or(0, |began| micros(record.began - began)) + record.handled_us();
    let was_repeated = |attempt: &SpanRecord| {
        let ended = attempt.began + Duration::from_micros(attempt.handled_us());
        let repeats = |later: &SpanRecord| {
            later.began > ended && later.parent == attempt.parent && later.message == attempt.message
        };
        attempt.kind == FORWARD_STEP && recorded.spans.iter().any(repeats)
    };
    TraceSummary {
        nodes: Vec::new(),
        correlation_id,
        title: title_of(recorded),
        started_at: first.map_or(Timestamp::from_unix_ms(0), |record| record.queued_at),
        duration_us: recorded.spans.iter().map(end_us).max().unwrap_or(0),
        spans: recorded.spans.len() as u32 + recorded.dropped,
        failed: recorded
            .spans
            .iter()
            .any(|step| step.failed() && !was_repeated(step)),
    }
}

/// The first span's message. All calls of MCP clients share one route, so their title names the server and
/// what is called instead.
fn title_of(recorded: &RecordedTrace) -> String {
    let Some(first) = recorded.spans.first() else {
        return String::new();
    };
    let is_call = |record: &&SpanRecord| {
        matches!(record.kind, "upstream" | FORWARD_STEP) && record.message.contains(' ')
    };
    match recorded.spans.iter().find(is_call) {
        Some(call) if first.message.starts_with("POST /mcp") => {
            let called = call.message.strip_prefix("tools/call ");
            // The name of a connection that serves only one client has a suffix.
            let server = call.actor.name().split('@').next().unwrap_or_default();
            format!("{server}: {}", called.unwrap_or(&call.message))
        }
        _ => first.message.clone(),
    }
}

impl SpanRecord {
    fn handled_us(&self) -> u64 {
        self.ended
            .as_ref()
            .map_or_else(|| micros(self.began.elapsed()), |(handled_us, _)| *handled_us)
    }

    fn failed(&self) -> bool {
        self.ended
            .as_ref()
            .is_some_and(|(_, outcome)| is_failure(outcome))
    }

    fn to_span(&self) -> Span {
        Span {
            node: None,
            span: self.span,
            parent: self.parent,
            actor: self.actor.clone(),
            kind: self.kind.to_owned(),
            message: self.message.clone(),
            queued_at: self.queued_at,
            waited_us: self.waited_us,
            handled_us: self.handled_us(),
            outcome: self
                .ended
                .as_ref()
                .map_or(Outcome::Running, |(_, outcome)| outcome.clone()),
        }
    }
}

impl OpenSpan<'_> {
    /// The trace context for messages that are sent during this span.
    pub fn context(&self) -> TraceContext {
        self.context
    }

    pub fn end(mut self, outcome: Outcome) {
        self.finish(outcome);
    }

    fn finish(&mut self, outcome: Outcome) {
        self.ended = true;
        let handled_us = micros(self.began.elapsed());
        let exported = self
            .is_exported
            .then(|| self.store.to_export.lock().remove(&self.context.span));
        if let (Some(mut span), Some(exporter)) = (exported.flatten(), self.store.exporter.get()) {
            span.handled_us = handled_us;
            span.outcome = outcome.clone();
            exporter.export(span);
        }
        let TraceContext { correlation_id, span } = self.context;
        let mut stored = self.store.stored.lock();
        let recorded = stored.traces.get_mut(&correlation_id);
        if self.is_stored {
            let record =
                recorded.and_then(|trace| trace.spans.iter_mut().rfind(|record| record.span == span));
            if let Some(record) = record {
                record.ended = Some((handled_us, outcome));
            }
        } else if recorded.is_some() || is_failure(&outcome) || handled_us >= SLOW_FROM_US {
            let evicted = stored.add(correlation_id, self.record(Some((handled_us, outcome))));
            drop((stored, evicted));
        }
    }

    fn queued_at(&self) -> jiff::Timestamp {
        let now = clock::precise();
        now.checked_sub(self.began.elapsed() + self.step.waited)
            .unwrap_or(now)
    }

    fn record(&self, ended: Option<(u64, Outcome)>) -> SpanRecord {
        SpanRecord {
            span: self.context.span,
            parent: self.cause,
            actor: self.step.actor.clone(),
            kind: self.step.kind,
            message: self.step.message.to_string(),
            queued_at: self.queued_at().into(),
            waited_us: micros(self.step.waited),
            began: self.began,
            ended,
        }
    }

    fn for_export(&self) -> FinishedSpan {
        FinishedSpan {
            correlation_id: self.context.correlation_id,
            span: self.context.span,
            parent: self.cause,
            actor: self.step.actor.clone(),
            kind: self.step.kind,
            message: self.step.message.to_string().into(),
            queued_at_unix_ns: u64::try_from(self.queued_at().as_nanosecond()).unwrap_or_default(),
            waited_us: micros(self.step.waited),
            handled_us: 0,
            outcome: Outcome::Running,
            attributes: Vec::new(),
        }
    }

    /// Runs a future in this span, and ends the span with the outcome of the future's output.
    pub(super) async fn run<F: Future>(
        self,
        future: F,
        outcome_of: impl FnOnce(&F::Output) -> Outcome,
    ) -> F::Output {
        let log_span = tracing::debug_span!("step", correlation_id = %self.context.correlation_id);
        let output = CURRENT
            .scope(self.context.as_parent(), future.instrument(log_span))
            .await;
        self.end(outcome_of(&output));
        output
    }
}

impl Drop for OpenSpan<'_> {
    fn drop(&mut self) {
        if !self.ended {
            self.finish(Outcome::Cancelled);
        }
    }
}

fn is_failure(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Failed { .. } | Outcome::Panicked { .. })
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests;
