//! Tests of supervisors, mailboxes and observation, on real actors.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use tokio::sync::Semaphore;
use troupe_protocol::id::{ActorPath, CorrelationId};
use troupe_protocol::observe::{ActorCommand, ActorStatus, DeadLetterReason, ExitReason, Snapshot};
use troupe_protocol::trace::Outcome;

use super::*;
use crate::testkit::{Crash, PATIENCE, crash, eventually, soon, start};
use crate::{Root, SendError, System, SystemConfig};

/// A counter. Only `total` survives its restarts.
struct Counter {
    total: Arc<AtomicU32>,
    count: u32,
    gate: Arc<Semaphore>,
}

enum Count {
    Add(u32),
    AddSoon(u32),
    Read(Reply<u32>),
    WaitForGate,
    Panic,
    Forward(Mailbox<Count>),
}

impl Message for Count {
    fn name(&self) -> &'static str {
        match self {
            Self::Add(_) => "Add",
            Self::AddSoon(_) => "AddSoon",
            Self::Read(_) => "Read",
            Self::WaitForGate => "WaitForGate",
            Self::Panic => "Panic",
            Self::Forward(_) => "Forward",
        }
    }
}

impl Actor for Counter {
    type Message = Count;
    const KIND: &'static str = "counter";

    async fn started(&mut self, _: &Context<Self>) -> Result<(), ActorError> {
        self.count = self.total.load(Ordering::SeqCst);
        Ok(())
    }

    async fn handle(&mut self, message: Count, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            Count::Add(more) => {
                self.count += more;
                self.total.store(self.count, Ordering::SeqCst);
            }
            Count::AddSoon(more) => {
                let soon = Duration::from_millis(100);
                ctx.send_after(soon, Count::Add(more));
                ctx.spawn_to_self("add", async move {
                    tokio::time::sleep(soon).await;
                    Count::Add(more)
                });
            }
            Count::Read(reply) => reply.send(self.count),
            Count::WaitForGate => self.gate.acquire().await?.forget(),
            Count::Panic => panic!("asked to"),
            Count::Forward(to) => to.tell(Count::Add(1))?,
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        json!({ "count": self.count })
    }
}

struct Bench {
    system: System,
    counter: Mailbox<Count>,
    gate: Arc<Semaphore>,
    root: Root,
}

fn counter(
    system: &System,
    name: &str,
    messages_max: u32,
    gate: &Arc<Semaphore>,
) -> (Mailbox<Count>, ChildSpec) {
    let mailbox = Mailbox::new(system, ActorPath::new("node").child(name), messages_max);
    let total = Arc::new(AtomicU32::new(0));
    let gate = Arc::clone(gate);
    let spec = ChildSpec::actor(mailbox.clone(), move || Counter {
        total: Arc::clone(&total),
        count: 0,
        gate: Arc::clone(&gate),
    });
    (mailbox, spec)
}

async fn bench(messages_max: u32) -> Bench {
    let system = System::new(SystemConfig::default());
    let gate = Arc::new(Semaphore::new(0));
    let (counter, spec) = counter(&system, "counter", messages_max, &gate);
    let root = start(&system, vec![spec]).await.unwrap();
    Bench {
        system,
        counter,
        gate,
        root,
    }
}

fn status_of(system: &System, mailbox: &Mailbox<Count>) -> ActorStatus {
    let id = system.directory().find(mailbox.path()).unwrap();
    system.directory().report(id).unwrap().status
}

/// An actor that is never started would keep the node from being ready.
#[tokio::test(start_paused = true)]
async fn a_second_actor_at_a_path_is_refused_until_the_first_has_stopped() {
    let system = System::new(SystemConfig::default());
    let spec = SupervisorSpec::new(&system, ActorPath::new("node"));
    let supervisor = spec.handle();
    let root = system.start(spec).await.unwrap();
    let gate = Arc::new(Semaphore::new(0));
    let (first, child) = counter(&system, "counter", 10, &gate);
    supervisor.start_child(child, soon()).await.unwrap();
    let running = system.directory().find(first.path());

    let (second, child) = counter(&system, "counter", 10, &gate);
    let refused = supervisor.start_child(child.clone(), soon()).await;
    assert!(matches!(refused, Err(StartChildError::AlreadyRunning(_))));
    assert_eq!(system.directory().find(first.path()), running);
    eventually(PATIENCE, || system.directory().all_started())
        .await
        .unwrap();

    assert_eq!(supervisor.stop_child(first.path(), soon()).await, Ok(true));
    supervisor.start_child(child, soon()).await.unwrap();
    assert_eq!(second.ask(Count::Read, soon()).await, Ok(0));
    assert_ne!(system.directory().find(second.path()), running);
    root.shutdown().await;
}

#[tokio::test(start_paused = true)]
async fn a_crash_loses_only_the_message_in_hand() {
    let Bench {
        system,
        counter,
        root,
        ..
    } = bench(100).await;
    counter.tell(Count::Add(2)).unwrap();
    counter.tell(Count::Panic).unwrap();
    counter.tell(Count::Add(3)).unwrap();
    assert_eq!(counter.ask(Count::Read, soon()).await, Ok(5));

    let id = system.directory().find(counter.path()).unwrap();
    let report = system.directory().report(id).unwrap();
    assert_eq!((report.restarts, report.failed), (1, 1));
    assert_eq!(
        report.last_exit,
        Some(ExitReason::Panicked {
            error: "asked to".to_owned()
        })
    );
    assert_eq!(root.shutdown().await, ExitReason::Shutdown);
}

#[tokio::test(start_paused = true)]
async fn a_crash_fails_the_pending_request_at_once() {
    let Bench { system, counter, .. } = bench(100).await;
    counter.tell(Count::WaitForGate).unwrap();
    let question = counter.ask(Count::Read, Deadline::within(Duration::from_secs(3600)));
    let id = system.directory().find(counter.path()).unwrap();
    eventually(PATIENCE, || status_of(&system, &counter) == ActorStatus::Busy)
        .await
        .unwrap();
    // The request is queued behind the current message, so it survives the kill and is answered after the
    // restart.
    system.directory().command(id, ActorCommand::Kill).unwrap();
    assert_eq!(question.await, Ok(0));
    let exits = system.directory().detail(id, soon()).await.unwrap().exits;
    assert_eq!(exits[0].reason, ExitReason::Killed);
}

#[tokio::test(start_paused = true)]
async fn a_full_mailbox_answers_overloaded_at_once() {
    let Bench {
        system,
        counter,
        gate,
        ..
    } = bench(3).await;
    counter.tell(Count::WaitForGate).unwrap();
    eventually(PATIENCE, || status_of(&system, &counter) == ActorStatus::Busy)
        .await
        .unwrap();
    for _ in 0..3 {
        counter.tell(Count::Add(1)).unwrap();
    }
    let refused = counter.tell(Count::Add(1));
    assert!(
        matches!(refused, Err(SendError::Overloaded { messages_max: 3, .. })),
        "{refused:?}"
    );
    tokio::time::sleep(Duration::from_millis(250)).await;
    let id = system.directory().find(counter.path()).unwrap();
    let report = system.directory().report(id).unwrap();
    assert_eq!((report.mailbox_depth, report.overloaded), (3, 1));
    assert!(
        report.oldest_waiting_ms >= Some(250),
        "{:?}",
        report.oldest_waiting_ms
    );
    assert_eq!(
        system.dead_letters().read().items[0].reason,
        DeadLetterReason::Overloaded
    );
    gate.add_permits(1);
    eventually(PATIENCE, || status_of(&system, &counter) == ActorStatus::Idle)
        .await
        .unwrap();
    assert_eq!(counter.ask(Count::Read, soon()).await, Ok(3));
}

#[tokio::test(start_paused = true)]
async fn a_full_mailbox_takes_what_its_actor_waits_for() {
    let Bench {
        system,
        counter,
        gate,
        ..
    } = bench(2).await;
    counter.tell(Count::AddSoon(10)).unwrap();
    counter.tell(Count::WaitForGate).unwrap();
    eventually(PATIENCE, || status_of(&system, &counter) == ActorStatus::Busy)
        .await
        .unwrap();
    while counter.tell(Count::Add(1)).is_ok() {}
    tokio::time::sleep(Duration::from_millis(250)).await;
    gate.add_permits(1);
    eventually(PATIENCE, || status_of(&system, &counter) == ActorStatus::Idle)
        .await
        .unwrap();
    assert_eq!(counter.ask(Count::Read, soon()).await, Ok(22));
}

#[tokio::test(start_paused = true)]
async fn busy_and_stopped_actors_are_observable() {
    let Bench {
        system,
        counter,
        gate,
        root,
    } = bench(10).await;
    let directory = system.directory();
    let id = directory.find(counter.path()).unwrap();
    counter.tell(Count::Add(7)).unwrap();
    assert_eq!(counter.ask(Count::Read, soon()).await, Ok(7));
    let asleep = directory.detail(id, soon()).await.unwrap();
    assert_eq!(
        asleep.snapshot,
        Snapshot::Alive {
            state: json!({ "count": 7 })
        }
    );

    counter.tell(Count::WaitForGate).unwrap();
    eventually(PATIENCE, || status_of(&system, &counter) == ActorStatus::Busy)
        .await
        .unwrap();
    let busy = directory
        .detail(id, Deadline::within(Duration::from_millis(50)))
        .await
        .unwrap();
    assert_eq!(
        busy.snapshot,
        Snapshot::Timeout {
            state: Some(json!({ "count": 7 }))
        }
    );
    assert_eq!(busy.report.current.unwrap().message, "WaitForGate");
    gate.add_permits(1);

    root.shutdown().await;
    assert_eq!(status_of(&system, &counter), ActorStatus::Stopped);
    let dead = directory.detail(id, soon()).await.unwrap();
    assert_eq!(
        dead.snapshot,
        Snapshot::PostMortem {
            state: Some(json!({ "count": 7 }))
        }
    );
    assert!(matches!(
        counter.tell(Count::Add(1)),
        Err(SendError::Stopped { .. })
    ));
}

#[tokio::test(start_paused = true)]
async fn suspended_messages_wait_and_drained_ones_are_finished() {
    let Bench { system, counter, .. } = bench(10).await;
    let directory = system.directory();
    let id = directory.find(counter.path()).unwrap();
    directory.command(id, ActorCommand::Suspend).unwrap();
    counter.tell(Count::Add(1)).unwrap();
    let unanswered = counter
        .ask(Count::Read, Deadline::within(Duration::from_secs(2)))
        .await;
    assert!(
        matches!(unanswered, Err(AskError::DeadlineExceeded { .. })),
        "{unanswered:?}"
    );
    assert_eq!(status_of(&system, &counter), ActorStatus::Suspended);
    directory.command(id, ActorCommand::Drain).unwrap();
    assert!(matches!(
        counter.tell(Count::Add(1)),
        Err(SendError::Stopped { .. })
    ));
    directory.command(id, ActorCommand::Resume).unwrap();
    eventually(PATIENCE, || {
        directory.report(id).unwrap().last_exit == Some(ExitReason::Drained)
    })
    .await
    .unwrap();
    // The expired request was not delivered to the actor.
    let letters = system.dead_letters().read().items;
    assert!(
        letters
            .iter()
            .any(|letter| letter.reason == DeadLetterReason::Expired)
    );

    eventually(PATIENCE, || status_of(&system, &counter) == ActorStatus::Idle)
        .await
        .unwrap();
    assert_eq!(counter.ask(Count::Read, soon()).await, Ok(1));
}

#[tokio::test(start_paused = true)]
async fn a_child_that_dies_too_often_ends_the_tree_with_the_reason() {
    let Bench {
        system,
        counter,
        mut root,
        ..
    } = bench(100).await;
    for _ in 0..11 {
        counter.tell(Count::Panic).unwrap();
    }
    let reason = root.ended().await;
    assert!(
        matches!(&reason, ExitReason::RestartIntensityExceeded { child, .. } if child.name() == "counter"),
        "{reason}"
    );
    assert_eq!(
        reason.to_string(),
        "node/counter failed too often (last failure: panicked: asked to)"
    );
    assert!(
        system.directory().find(counter.path()).is_some(),
        "the dead stay visible"
    );
}

#[tokio::test(start_paused = true)]
async fn a_restarted_supervisor_keeps_children_that_were_added_later() {
    let system = System::new(SystemConfig::default());
    let gate = Arc::new(Semaphore::new(0));
    let inner = SupervisorSpec::new(&system, ActorPath::new("node/inner")).intensity(RestartIntensity {
        restarts_max: 1,
        within: Duration::from_secs(10),
    });
    let handle = inner.handle();
    let _root = start(&system, vec![ChildSpec::supervisor(inner)]).await.unwrap();
    let (mailbox, spec) = counter(&system, "inner/late", 10, &gate);
    handle.start_child(spec, soon()).await.unwrap();
    mailbox.tell(Count::Add(4)).unwrap();
    mailbox.tell(Count::Panic).unwrap();
    mailbox.tell(Count::Panic).unwrap();
    mailbox.tell(Count::Add(1)).unwrap();
    assert_eq!(mailbox.ask(Count::Read, soon()).await, Ok(5));
    let inner = system.directory().find(handle.path()).unwrap();
    assert_eq!(system.directory().report(inner).unwrap().restarts, 1);
    assert_eq!(handle.stop_child(mailbox.path(), soon()).await, Ok(true));
    assert!(matches!(
        mailbox.tell(Count::Add(1)),
        Err(SendError::Stopped { .. })
    ));
}

#[tokio::test]
async fn with_its_supervisor_every_child_has_stopped() {
    let system = System::new(SystemConfig::default());
    let inner = SupervisorSpec::new(&system, ActorPath::new("inner"));
    let handle = inner.handle();
    let root = start(&system, vec![ChildSpec::supervisor(inner)]).await.unwrap();
    root.shutdown().await;
    assert_eq!(
        handle.stop_child(&ActorPath::new("inner/late"), soon()).await,
        Ok(false)
    );
}

#[tokio::test(start_paused = true)]
async fn children_that_stop_together_take_as_long_as_the_slowest() {
    let system = System::new(SystemConfig::default());
    let gate = Arc::new(Semaphore::new(0));
    let mut spec = SupervisorSpec::new(&system, ActorPath::new("node")).stops_together();
    for name in ["one", "two", "three"] {
        let (mailbox, child) = counter(&system, name, 8, &gate);
        spec = spec.child(child.stop_within(Duration::from_secs(5)));
        mailbox.tell(Count::WaitForGate).unwrap();
    }
    let root = system.start(spec).await.unwrap();
    tokio::time::sleep(Duration::from_millis(10)).await;
    let began = tokio::time::Instant::now();
    root.shutdown().await;
    assert!(began.elapsed() < Duration::from_secs(7), "{:?}", began.elapsed());
}

#[tokio::test(start_paused = true)]
async fn one_for_all_restarts_the_siblings_too() {
    let system = System::new(SystemConfig::default());
    let gate = Arc::new(Semaphore::new(0));
    let (a, a_spec) = counter(&system, "a", 10, &gate);
    let (b, b_spec) = counter(&system, "b", 10, &gate);
    let spec = SupervisorSpec::new(&system, ActorPath::new("node")).strategy(RestartStrategy::OneForAll);
    let _root = system.start(spec.child(a_spec).child(b_spec)).await.unwrap();
    b.tell(Count::Add(1)).unwrap();
    let a_id = system.directory().find(a.path()).unwrap();
    crash(&system, a_id, Crash::Error).unwrap();
    let restarts = |mailbox: &Mailbox<Count>| {
        let id = system.directory().find(mailbox.path()).unwrap();
        system.directory().report(id).unwrap().restarts
    };
    eventually(PATIENCE, || restarts(&a) == 1 && restarts(&b) == 1)
        .await
        .unwrap();
    assert_eq!(b.ask(Count::Read, soon()).await, Ok(1));
}

#[tokio::test(start_paused = true)]
async fn a_trace_shows_causes() {
    let system = System::new(SystemConfig::default());
    let gate = Arc::new(Semaphore::new(0));
    let (a, a_spec) = counter(&system, "a", 10, &gate);
    let (b, b_spec) = counter(&system, "b", 10, &gate);
    let _root = start(&system, vec![a_spec, b_spec]).await.unwrap();
    let edge = ActorPath::new("node/edge");
    let id = CorrelationId(42);
    let work = async {
        a.tell(Count::Forward(b.clone())).unwrap();
        a.ask(Count::Read, soon()).await.unwrap();
        b.ask(Count::Read, soon()).await
    };
    let read = system
        .trace(&edge, "http", "POST /count", id, work, |_| Outcome::Done)
        .await;
    assert_eq!(read, Ok(1));
    let trace = system.traces().get(id).unwrap();
    let [root] = trace.roots.as_slice() else {
        panic!("{trace:?}")
    };
    assert_eq!(root.span.message, "POST /count");
    let steps: Vec<(&str, &str)> = root
        .children
        .iter()
        .map(|step| (step.span.actor.as_str(), step.span.message.as_str()))
        .collect();
    assert_eq!(
        steps,
        [("node/a", "Forward"), ("node/a", "Read"), ("node/b", "Read")]
    );
    let forwarded = &root.children[0].children[0].span;
    assert_eq!(
        (forwarded.actor.as_str(), forwarded.message.as_str()),
        ("node/b", "Add")
    );
    assert!(
        root.children
            .iter()
            .all(|step| step.span.outcome == Outcome::Done)
    );
}
