//! Keeping traces, and exporting them.

#![allow(clippy::unwrap_used)]
use super::*;
use std::time::Duration;

use crate::testkit::{soon, start};
use crate::{Actor, ActorError, ChildSpec, Context, Mailbox, Message, Reply, System, SystemConfig};

fn step(actor: &ActorPath) -> TraceStep<'_> {
    TraceStep {
        actor,
        kind: "test",
        message: &"Hello",
        waited: Duration::ZERO,
    }
}

#[derive(Debug, Default)]
struct Exported(Mutex<Vec<FinishedSpan>>);

impl SpanExporter for Exported {
    fn samples(&self, trace: CorrelationId, parent: Option<bool>) -> bool {
        parent.unwrap_or(trace.0 != 1)
    }

    fn export(&self, span: FinishedSpan) {
        self.0.lock().push(span);
    }
}

#[tokio::test]
async fn the_decision_on_the_export_holds_for_the_whole_trace() {
    let store = TraceStore::default();
    let exported = Arc::new(Exported::default());
    let actor = ActorPath::new("node/a");
    assert!(store.outgoing().is_none());
    store.export_to(Arc::clone(&exported) as Arc<dyn SpanExporter>);
    for (id, is_sampled) in [(1, false), (2, true)] {
        let first = store.begin(CorrelationId(id), None, step(&actor));
        let cause = first.context().span;
        assert_eq!(cause.is_sampled(), is_sampled);
        store
            .begin(CorrelationId(id), Some(cause), step(&actor))
            .end(Outcome::Done);
        drop(first);
    }
    // A caller's span ID may have any lowest bit: the flags of its `traceparent` decide.
    let parent = TraceParent::parse("00-00000000000000000000000000000003-b7ad6b7169203331-00");
    let below_unsampled = async {
        let cause = current().unwrap();
        let span = store.begin(cause.correlation_id, Some(cause.span), step(&actor));
        span.run(async { store.outgoing().unwrap() }, |_| Outcome::Done)
            .await
    };
    assert!(!below(parent, below_unsampled).await.is_sampled);
    let exported = exported.0.lock();
    let ends: Vec<_> = exported
        .iter()
        .map(|span| (span.correlation_id.0, span.outcome.clone()))
        .collect();
    assert_eq!(ends, [(2, Outcome::Done), (2, Outcome::Cancelled)]);
    assert_eq!(exported[0].parent, Some(exported[1].span));
}

#[tokio::test(start_paused = true)]
async fn only_the_latest_thousand_traces_are_kept() {
    let store = TraceStore::default();
    let actor = ActorPath::new("node/a");
    for id in 1..=TRACES_MAX as u128 + 1 {
        store
            .begin(CorrelationId(id), None, step(&actor))
            .end(Outcome::Done);
        tokio::time::advance(Duration::from_millis(1)).await;
    }
    assert!(store.get(CorrelationId(1)).is_none());
    assert_eq!(store.latest(usize::MAX).len(), TRACES_MAX);
    assert_eq!(
        store.latest(1)[0].correlation_id,
        CorrelationId(TRACES_MAX as u128 + 1)
    );
}

#[tokio::test(start_paused = true)]
async fn beyond_a_thousand_requests_a_second_only_failed_and_slow_ones_are_stored() {
    let store = TraceStore::default();
    let actor = ActorPath::new("node/a");
    let request = |id, outcome| {
        let first = store.begin(CorrelationId(id), None, step(&actor));
        store
            .begin(CorrelationId(id), Some(first.context().span), step(&actor))
            .end(outcome);
        first
    };
    for id in 1..=TRACES_MAX as u128 {
        request(id, Outcome::Done).end(Outcome::Done);
    }
    let error = "T3001".to_owned();
    request(2_001, Outcome::Done).end(Outcome::Done);
    request(2_002, Outcome::Failed { error }).end(Outcome::Done);
    let slow = request(2_003, Outcome::Done);
    tokio::time::advance(Duration::from_micros(SLOW_FROM_US)).await;
    slow.end(Outcome::Done);

    assert!(store.get(CorrelationId(2_001)).is_none());
    let latest = store.latest(2);
    let latest: Vec<_> = latest
        .iter()
        .map(|trace| {
            (
                trace.correlation_id.0,
                trace.spans,
                trace.failed,
                trace.duration_us,
            )
        })
        .collect();
    assert_eq!(latest, [(2_003, 1, false, SLOW_FROM_US), (2_002, 2, true, 0)]);
    assert_eq!(store.get(CorrelationId(2_002)).unwrap().roots.len(), 1);
}

#[test]
fn a_dropped_step_is_cancelled_and_a_long_trace_is_cut() {
    let store = TraceStore::default();
    let actor = ActorPath::new("node/a");
    for _ in 0..SPANS_PER_TRACE_MAX + 7 {
        drop(store.begin(CorrelationId(1), None, step(&actor)));
    }
    let trace = store.get(CorrelationId(1)).unwrap();
    assert_eq!((trace.roots.len(), trace.spans_dropped), (SPANS_PER_TRACE_MAX, 7));
    assert!(
        trace
            .roots
            .iter()
            .all(|root| root.span.outcome == Outcome::Cancelled)
    );
}

#[test]
fn calls_of_mcp_clients_are_named_after_their_tools() {
    let store = TraceStore::default();
    let edge = ActorPath::new("node/edge");
    let server = ActorPath::new("node/upstreams/time@none");
    let begin = |id, actor, kind, message: &'static str| {
        let step = TraceStep {
            actor,
            kind,
            message: &message,
            waited: Duration::ZERO,
        };
        store.begin(CorrelationId(id), None, step).end(Outcome::Done);
    };
    for (id, route, kind, message, title) in [
        (
            1,
            "POST /mcp",
            "upstream",
            "tools/call get_time",
            "time: get_time",
        ),
        (2, "POST /mcp", "upstream", "tools/list", "POST /mcp"),
        (
            3,
            "POST /api/v1/ask",
            "upstream",
            "tools/call get_time",
            "POST /api/v1/ask",
        ),
        (
            4,
            "POST /mcp",
            FORWARD_STEP,
            "tools/call get_time",
            "time: get_time",
        ),
    ] {
        begin(id, &edge, "http", route);
        begin(id, &server, kind, message);
        assert_eq!(store.latest(1)[0].title, title);
    }
}

struct Follower;

/// Asks for the trace in which the follower's background work runs.
struct Follow(Reply<Option<TraceContext>>);

impl Message for Follow {
    fn name(&self) -> &'static str {
        "Follow"
    }
}

impl Actor for Follower {
    type Message = Follow;
    const KIND: &'static str = "follower";

    async fn handle(&mut self, Follow(reply): Follow, ctx: &Context<Self>) -> Result<(), ActorError> {
        ctx.spawn_untraced("follow", async move { reply.send(current()) });
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        serde_json::Value::Null
    }
}

#[tokio::test]
async fn untraced_work_is_no_step_of_the_request() {
    let system = System::new(SystemConfig::default());
    let mailbox = Mailbox::new(&system, ActorPath::new("node/follower"), 8);
    let child = ChildSpec::actor(mailbox.clone(), || Follower);
    let _root = start(&system, vec![child]).await.unwrap();
    let edge = ActorPath::new("node/edge");
    let id = CorrelationId(7);
    let work = async { mailbox.ask(Follow, soon()).await };
    let context = system
        .trace(&edge, "http", "POST /ask", id, work, |_| Outcome::Done)
        .await;
    assert_eq!(context, Ok(None));
    let trace = system.traces().get(id).unwrap();
    let steps = &trace.roots[0].children;
    assert!(steps.iter().all(|step| step.children.is_empty()), "{trace:?}");
}
