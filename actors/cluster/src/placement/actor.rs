//! The actor that tells the hosts of placed actors which addresses this node owns.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use tokio::time::Instant;
use troupe_protocol::cluster::Epoch;
use troupe_protocol::id::ActorPath;

use crate::context::ClusterContext;
use crate::lease::LeaseHandle;
use crate::lease_clock::LeaseClock;
use troupe_runtime::{Actor, ActorError, ChildSpec, Context, Mailbox, System};

/// Messages to the placement's actor.
#[derive(Debug, strum::IntoStaticStr)]
pub(crate) enum PlacementMessage {
    /// The ownership view or the lease has changed, or a host has registered.
    Changed,
    /// The hosts have settled for this epoch, after this number of lapses.
    Settled(HostsReconciled),
}

/// The hosts have carried out the instruction with this number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct HostsReconciled {
    number: u64,
    epoch: Epoch,
    /// How often the lease had been lost.
    lapses: u64,
}

const MAILBOX_MESSAGES_MAX: u32 = 256;
/// How long to wait, after the lease has expired, for the lease's actor to publish that.
const EXPIRY_NOTICE_TIMEOUT: Duration = Duration::from_millis(20);
/// How often to poll for a new lease, in order to watch its expiry.
const LEASE_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Cached state: everything is in the view.
pub(crate) struct PlacementActor {
    shared: Arc<ClusterContext>,
    lease: LeaseHandle,
    settlings: ReconcileProgress,
}

/// The instructions to the hosts, and which of them are carried out.
///
/// A host finishes a hand-over even after a newer instruction. So the hosts follow the latest instruction only when all earlier
/// ones are finished too.
#[derive(Default)]
struct ReconcileProgress {
    last_number: u64,
    under_way: BTreeMap<u64, Instant>,
    last_done: Option<HostsReconciled>,
}

impl ReconcileProgress {
    /// Begins an instruction; returns its number.
    fn begin(&mut self) -> u64 {
        self.last_number += 1;
        self.under_way.insert(self.last_number, Instant::now());
        self.last_number
    }

    /// Marks an instruction as done. Returns the latest finished instruction, unless an earlier one is still
    /// in progress.
    fn done(&mut self, settled: HostsReconciled) -> Option<HostsReconciled> {
        self.under_way.remove(&settled.number);
        let last = self.last_done.filter(|last| last.number > settled.number);
        self.last_done = Some(last.unwrap_or(settled));
        let first_under_way = self.under_way.first_key_value().map(|(number, _)| *number);
        self.last_done
            .filter(|last| first_under_way.is_none_or(|first| first > last.number))
    }
}

/// The placement's actor, for the cluster's supervisor.
pub(crate) fn child(
    system: &System,
    path: ActorPath,
    shared: Arc<ClusterContext>,
    lease: LeaseHandle,
) -> ChildSpec {
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    ChildSpec::actor(mailbox, move || PlacementActor {
        shared: Arc::clone(&shared),
        lease: lease.clone(),
        settlings: ReconcileProgress::default(),
    })
}

impl Actor for PlacementActor {
    type Message = PlacementMessage;
    const KIND: &'static str = "placement";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        let mut epochs = self.shared.epochs.subscribe();
        let mut hosts = self.shared.hosts.changes();
        let own = ctx.mailbox().clone();
        let shared = Arc::clone(&self.shared);
        ctx.spawn("follow the lease", async move {
            epochs.mark_changed();
            let mut was_held = false;
            loop {
                tokio::select! {
                    changed = epochs.changed() => match changed {
                        Ok(()) => was_held = shared.lease.is_held(),
                        Err(_) => break,
                    },
                    changed = hosts.changed() => if changed.is_err() { break },
                    () = end_of_lease(&shared.lease, &mut was_held) => {}
                }
                own.tell_surely(|| PlacementMessage::Changed).await;
            }
        });
        Ok(())
    }

    async fn handle(&mut self, message: PlacementMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        match message {
            PlacementMessage::Changed => self.settle(ctx),
            PlacementMessage::Settled(settled) => {
                if let Some(HostsReconciled { epoch, lapses, .. }) = self.settlings.done(settled) {
                    self.lease.settled(epoch, lapses);
                }
            }
        }
        Ok(())
    }

    fn snapshot(&self) -> serde_json::Value {
        let settling_since = self.settlings.under_way.values().next();
        json!({
            "epoch": self.shared.view.load().epoch(),
            "settled": self.settlings.last_done.map(|settled| settled.epoch),
            "settling_for_ms": settling_since.map(|since| since.elapsed().as_millis() as u64),
            "placed": self.shared.hosts.counts(),
        })
    }
}

/// Returns when a held lease has expired and the lease's actor has not published that in time.
async fn end_of_lease(lease: &LeaseClock, was_held: &mut bool) {
    loop {
        if let Some(ends_at) = lease.ends_at() {
            *was_held = true;
            tokio::time::sleep_until(ends_at).await;
        } else if *was_held {
            tokio::time::sleep(EXPIRY_NOTICE_TIMEOUT).await;
            *was_held = lease.is_held();
            if !*was_held {
                return;
            }
        } else {
            tokio::time::sleep(LEASE_POLL_INTERVAL).await;
        }
    }
}

impl PlacementActor {
    /// Instructs the hosts to keep only what this node may own now.
    fn settle(&mut self, ctx: &Context<Self>) {
        let number = self.settlings.begin();
        let shared = Arc::clone(&self.shared);
        let own = ctx.mailbox().clone();
        ctx.spawn("settle", async move {
            let view = shared.view.load_full();
            let lease_held = shared.lease.is_held();
            shared.hosts.settle(&view, lease_held).await;
            let settled = HostsReconciled {
                number,
                epoch: view.epoch(),
                lapses: view.lapses,
            };
            own.tell_surely(|| PlacementMessage::Settled(settled)).await;
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_instruction_is_settled_once_all_earlier_ones_are_done() {
        let settled = |number, lapses| HostsReconciled {
            number,
            epoch: Epoch(number),
            lapses,
        };
        let mut settlings = ReconcileProgress::default();
        let first = settlings.begin();
        let second = settlings.begin();
        let third = settlings.begin();
        assert_eq!(
            settlings.done(settled(second, 1)),
            None,
            "the first is still giving away"
        );
        assert_eq!(settlings.done(settled(first, 0)), Some(settled(second, 1)));
        assert_eq!(settlings.done(settled(third, 1)), Some(settled(third, 1)));
    }

    #[tokio::test(start_paused = true)]
    async fn the_end_of_a_lease_is_noticed_without_a_message() {
        let lease = LeaseClock::default();
        let mut was_held = false;
        lease.set(Some(Instant::now() + Duration::from_millis(300)));
        let early = tokio::time::timeout(Duration::from_millis(200), end_of_lease(&lease, &mut was_held));
        assert!(early.await.is_err(), "it is held");
        lease.set(Some(Instant::now() + Duration::from_millis(300)));
        let began = Instant::now();
        end_of_lease(&lease, &mut was_held).await;
        assert!(!lease.is_held());
        assert!(
            began.elapsed() < Duration::from_millis(330),
            "{:?}",
            began.elapsed()
        );
        let again = tokio::time::timeout(Duration::from_secs(9), end_of_lease(&lease, &mut was_held));
        assert!(again.await.is_err(), "it has ended once");
    }
}
