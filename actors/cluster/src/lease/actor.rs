//! The actor that renews this node's lease, and grants leases to all members while this node leads.

mod turn;

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::json;
use tokio::time::Instant;
use troupe_protocol::cluster::Membership;
use troupe_protocol::id::NodeId;
use troupe_protocol::observe::ExitReason;
use troupe_protocol::wire;

use super::LeaseTiming;
use super::grantor::LeaseGrantor;
use super::holder::LeaseHolder;
use super::lapse::{LeaseLapse, is_sole_voter};
use super::messages::{LeaseHandle, LeaseMessage};
use super::wire::{LeaseNotice, RenewalRequest, RenewalResponse};
use crate::context::ClusterContext;
use crate::lease_clock::ClockReading;
use crate::link::{LinksHandle, Service};
use crate::log::{LogHandle, Term};
use crate::membership::MembershipHandle;
use troupe_runtime::{Actor, ActorError, ChildSpec, Context, Deadline, Reply, TimerHandle};

/// The longest interval between two ticks; and the shorter one while an epoch is being cleared.
const TICK_MAX: Duration = Duration::from_millis(50);
const TICK_CLEARING: Duration = Duration::from_millis(10);
/// How long the leader may take to have its leadership confirmed, or to apply committed entries.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(2);
/// Requests that may wait until this node can grant leases.
const EARLY_MAX: usize = 256;
/// How long the hosts may take to stop everything when the node stops.
const SETTLE_BEFORE_LEAVING: Duration = Duration::from_secs(2);

/// The dependencies of the lease's actor.
#[derive(Clone)]
pub(crate) struct LeaseDependencies {
    pub shared: Arc<ClusterContext>,
    pub log: LogHandle,
    pub links: LinksHandle,
    pub membership: MembershipHandle,
    pub timing: LeaseTiming,
    /// The time of the last confirmed round on which this node based leases; initially, when this process
    /// entered the cluster. Survives restarts of the actor.
    pub own_round_at: Arc<Mutex<Instant>>,
}

/// Owned state. A restart begins without a lease and has to settle first.
pub(crate) struct LeaseActor {
    parts: LeaseDependencies,
    own: LeaseHandle,
    holder: LeaseHolder,
    leader: Option<(NodeId, Term)>,
    grantor: Option<(Term, LeaseGrantor<Reply<RenewalResponse>>)>,
    /// Requests that came after the election, before this node could grant leases.
    early: Vec<LeaseRequest>,
    renewed_at: Option<Instant>,
    /// Whether the last renewal was granted; otherwise the next one is due sooner.
    is_granted: bool,
    timer: Option<TimerHandle>,
    /// When the next tick is due.
    tick_at: Option<Instant>,
    /// Total delay of the ticks since the last renewal: the time for which this node waited for a processor.
    waited: Duration,
    /// The clock reading at the last message, to detect a suspend.
    reading: ClockReading,
    /// When a suspend of the machine was last detected. Responses to requests from before that time are
    /// ignored.
    woke_at: Option<Instant>,
}

/// A node asks for its lease.
struct LeaseRequest {
    node: NodeId,
    renewal: RenewalRequest,
    reply: Reply<RenewalResponse>,
}

/// The lease's actor, for the cluster's supervisor.
pub(crate) fn child(handle: LeaseHandle, parts: LeaseDependencies) -> ChildSpec {
    ChildSpec::actor(handle.mailbox.clone(), move || {
        let membership = Arc::clone(&parts.log.membership().borrow());
        let lapses_before = parts.shared.view.load().lapses;
        LeaseActor {
            holder: LeaseHolder::new(parts.shared.node_id, membership).after_lapses(lapses_before + 1),
            own: handle.clone(),
            parts: parts.clone(),
            leader: None,
            grantor: None,
            early: Vec::new(),
            renewed_at: None,
            is_granted: false,
            timer: None,
            tick_at: None,
            waited: Duration::ZERO,
            reading: ClockReading::now(),
            woke_at: None,
        }
    })
}

impl Actor for LeaseActor {
    type Message = LeaseMessage;
    const KIND: &'static str = "lease";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        self.publish();
        let mut memberships = self.parts.log.membership();
        let mut leaders = self.parts.log.leader();
        let own = self.own.clone();
        ctx.spawn("follow the log", async move {
            memberships.mark_changed();
            leaders.mark_changed();
            loop {
                tokio::select! {
                    Ok(()) = memberships.changed() => {
                        memberships.mark_unchanged();
                        own.tell_surely(|| LeaseMessage::Applied(Arc::clone(&memberships.borrow()))).await;
                    }
                    Ok(()) = leaders.changed() => {
                        leaders.mark_unchanged();
                        own.tell_surely(|| LeaseMessage::LeaderChanged(*leaders.borrow())).await;
                    }
                    else => break,
                }
            }
        });
        ctx.mailbox().tell(LeaseMessage::Tick)?;
        Ok(())
    }

    async fn handle(&mut self, message: LeaseMessage, ctx: &Context<Self>) -> Result<(), ActorError> {
        let now = Instant::now();
        let reading = ClockReading::now();
        let suspended_for = reading.suspended_since(self.reading);
        self.reading = reading;
        if !suspended_for.is_zero() && !self.holder.is_alone() {
            self.woke(suspended_for, now, ctx);
        }
        match message {
            LeaseMessage::Tick => self.tick(now, ctx),
            // A tick is lost when the mailbox is full, and with it all later ticks.
            _ if self.tick_at.is_some_and(|tick_at| tick_at + TICK_MAX < now) => self.tick(now, ctx),
            _ => {}
        }
        match message {
            LeaseMessage::Tick => {}
            LeaseMessage::Applied(membership) => {
                let effects = self.with_grantor(|grantor| grantor.applied(&membership, now));
                self.adopt(membership);
                self.perform(effects, ctx);
            }
            LeaseMessage::LeaderChanged(leader) => self.leader_changed(leader, now, ctx),
            LeaseMessage::CaughtUp { term, elected_at } => self.caught_up(term, elected_at, ctx),
            LeaseMessage::Witnessed { term, last_round_at } => {
                if self.grantor.as_ref().is_some_and(|(turn, _)| *turn == term) {
                    let effects = self.with_grantor(|grantor| grantor.witnessed(last_round_at, now));
                    self.perform(effects, ctx);
                }
            }
            LeaseMessage::RoundDone { term, confirmed } => {
                let confirmed = confirmed.filter(|sent_at| Some(*sent_at) >= self.woke_at);
                if self.grantor.as_ref().is_some_and(|(turn, _)| *turn == term) {
                    let mut own_round_at = self.parts.own_round_at.lock();
                    *own_round_at = confirmed.map_or(*own_round_at, |at| at.max(*own_round_at));
                    drop(own_round_at);
                    let effects = self.with_grantor(|grantor| grantor.round_done(confirmed, now));
                    self.perform(effects, ctx);
                }
            }
            LeaseMessage::Settled { epoch, lapses } => {
                if self.holder.has_settled(epoch, lapses) {
                    self.renew(now, ctx);
                }
            }
            LeaseMessage::Answered { asked_at, verdict } => {
                let verdict = if Some(asked_at) >= self.woke_at {
                    verdict
                } else {
                    None
                };
                self.answered(asked_at, verdict, now);
            }
            LeaseMessage::Cleared(epoch) => {
                if self.holder.clear(epoch) {
                    self.publish();
                }
            }
            LeaseMessage::Asked { node, renewal, reply } => {
                self.parts.membership.heard(node, renewal.has_lease);
                self.asked(LeaseRequest { node, renewal, reply }, now, ctx);
            }
            LeaseMessage::Left(node) => {
                self.parts.membership.left(node);
                let effects = self.with_grantor(|grantor| grantor.left(node, now));
                self.perform(effects, ctx);
            }
        }
        Ok(())
    }

    /// A node that stops releases its lease once its placed actors have stopped, so that other nodes need not
    /// wait for the lease to expire.
    async fn stopped(&mut self, reason: &ExitReason) {
        if !reason.is_clean() {
            return;
        }
        let shared = &self.parts.shared;
        shared.lease.set(None);
        let view = shared.view.load_full();
        let settled = shared.hosts.settle(&view, false);
        let is_settled = tokio::time::timeout(SETTLE_BEFORE_LEAVING, settled).await.is_ok();
        let Some((leader, _)) = self.leader.filter(|(leader, _)| *leader != shared.node_id) else {
            return;
        };
        if is_settled && let Ok(notice) = wire::encode(&LeaseNotice::Leaving) {
            let _ = self.parts.links.tell(leader, Service::Lease, notice.into());
        }
    }

    fn snapshot(&self) -> serde_json::Value {
        let now = Instant::now();
        let remaining = self
            .holder
            .until()
            .map(|until| until.saturating_duration_since(now));
        let grantor = self.grantor.as_ref().map(|(term, grantor)| {
            let holders = grantor
                .holders()
                .map(|(node, settled)| json!({ "node": node, "settled": settled }));
            json!({ "term": term, "cleared": grantor.certain(), "holders": holders.collect::<Vec<_>>() })
        });
        let view = self.holder.view();
        json!({
            "remaining_ms": remaining.map(|remaining| remaining.as_millis() as u64),
            "epoch": view.epoch(),
            "cleared": view.cleared,
            "lapses": view.lapses,
            "leader": self.leader.map(|(leader, _)| leader),
            "gives": grantor,
        })
    }
}

impl LeaseActor {
    fn with_grantor<T: Default>(
        &mut self,
        change: impl FnOnce(&mut LeaseGrantor<Reply<RenewalResponse>>) -> T,
    ) -> T {
        self.grantor
            .as_mut()
            .map(|(_, grantor)| change(grantor))
            .unwrap_or_default()
    }

    /// The machine was suspended while the other nodes kept running. Resets this node's state as holder and
    /// as grantor.
    fn woke(&mut self, suspended_for: Duration, now: Instant, ctx: &Context<Self>) {
        let suspended_ms = suspended_for.as_millis() as u64;
        tracing::warn!(
            suspended_ms,
            "the machine was suspended, and the lease of this node expired"
        );
        self.woke_at = Some(now);
        self.holder.lapse();
        self.publish();
        self.is_granted = false;
        if let Some((term, _)) = self.grantor.take() {
            self.catch_up(term, now, ctx);
        }
        self.renew(now, ctx);
    }

    fn tick(&mut self, now: Instant, ctx: &Context<Self>) {
        let since = |earlier: Option<Instant>| {
            earlier.map_or(Duration::ZERO, |earlier| now.saturating_duration_since(earlier))
        };
        self.waited += since(self.tick_at);
        let until = self.holder.until();
        if self.holder.expire(now) {
            let membership = self.holder.view().membership;
            let lapse = LeaseLapse {
                waited: self.waited,
                overdue: since(until),
                lasts: self.parts.timing.lasts,
                is_sole_voter: is_sole_voter(self.parts.shared.node_id, &membership),
            };
            tracing::warn!("{lapse}");
            self.publish();
        }
        let effects = self.with_grantor(|grantor| grantor.tick(now));
        self.perform(effects, ctx);
        if self.renewal_due().is_none_or(|due| due <= now) {
            self.renew(now, ctx);
        }
        let is_clearing = self
            .grantor
            .as_ref()
            .is_some_and(|(_, grantor)| grantor.is_clearing());
        let mut next = if is_clearing { TICK_CLEARING } else { TICK_MAX };
        let ends_at = if !self.holder.is_alone() {
            self.holder.until()
        } else {
            None
        };
        for due in [self.renewal_due(), ends_at].into_iter().flatten() {
            next = next.min(due.saturating_duration_since(now) + Duration::from_millis(1));
        }
        if let Some(timer) = self.timer.take() {
            timer.cancel();
        }
        self.tick_at = Some(now + next);
        self.timer = Some(ctx.send_after(next, LeaseMessage::Tick));
    }

    /// When the next renewal is due; `None` before the first.
    fn renewal_due(&self) -> Option<Instant> {
        let renew_every = if self.is_granted {
            self.parts.timing.renew_every
        } else {
            self.parts.timing.renew_every / 2
        };
        Some(self.renewed_at? + renew_every)
    }

    fn leader_changed(&mut self, leader: Option<(NodeId, Term)>, now: Instant, ctx: &Context<Self>) {
        if self.leader == leader {
            return;
        }
        self.leader = leader;
        self.grantor = None;
        for early in self.early.drain(..) {
            early
                .reply
                .send(RenewalResponse::NotLeader(leader.map(|(leader, _)| leader)));
        }
        self.is_granted = false;
        let Some((leader, term)) = leader else { return };
        if leader == self.parts.shared.node_id {
            self.catch_up(term, now, ctx);
        } else {
            self.renew(now, ctx);
        }
    }

    /// Sends a renewal to the leader. Several may be in flight: a lost one must not delay the next.
    fn renew(&mut self, now: Instant, ctx: &Context<Self>) {
        let Some((leader, _)) = self.leader else { return };
        self.renewed_at = Some(now);
        let mut renewal = self.holder.renewal();
        renewal.has_lease &= !self.parts.shared.steps_aside();
        let deadline = Deadline::at(now + self.parts.timing.lasts);
        let own = self.own.clone();
        let node = self.parts.shared.node_id;
        let links = self.parts.links.clone();
        ctx.spawn("renew", async move {
            let verdict = if leader == node {
                own.asked(node, renewal, deadline).await.ok()
            } else {
                ask_leader(&links, leader, &renewal, deadline).await
            };
            own.tell(LeaseMessage::Answered {
                asked_at: now,
                verdict,
            });
        });
    }

    fn answered(&mut self, asked_at: Instant, verdict: Option<RenewalResponse>, now: Instant) {
        let Some(RenewalResponse::Granted { lasts_us, cleared }) = verdict else {
            self.is_granted = false;
            return;
        };
        self.is_granted = true;
        self.waited = Duration::ZERO;
        let until = asked_at + Duration::from_micros(lasts_us);
        let lapses_before = self.holder.view().lapses;
        let is_new = self.holder.granted(until, now);
        let has_lapsed = self.holder.view().lapses != lapses_before;
        let is_news = self.holder.clear(cleared) || is_new || has_lapsed;
        if is_news {
            self.publish();
        } else {
            self.show_lease();
        }
    }

    fn adopt(&mut self, membership: Arc<Membership>) {
        let view = self.holder.view();
        let is_replaced = membership.epoch <= view.epoch() && membership != view.membership;
        if is_replaced {
            // The leader's state has replaced this node's, so all that this node knew of later epochs is
            // invalid.
            self.holder = LeaseHolder::new(view.node_id, membership).after_lapses(view.lapses + 1);
            self.publish();
        } else if self.holder.adopt(membership) {
            self.publish();
        }
    }

    fn show_lease(&self) {
        let lease = &self.parts.shared.lease;
        match self.holder.until() {
            Some(_) if self.holder.is_alone() => lease.hold_for_ever(),
            until => lease.set_as_of(until, self.reading),
        }
    }

    /// Publishes the ownership view and the lease.
    fn publish(&self) {
        let shared = &self.parts.shared;
        let view = self.holder.view();
        let epoch = view.epoch();
        // A lost lease is withdrawn before the new view is published; a new lease is published after the
        // view.
        if self.holder.until().is_none() {
            shared.lease.set(None);
        }
        shared.view.store(Arc::new(view));
        self.show_lease();
        shared.epochs.send_replace((epoch, shared.lease.is_held()));
    }
}

async fn ask_leader(
    links: &LinksHandle,
    leader: NodeId,
    renewal: &RenewalRequest,
    deadline: Deadline,
) -> Option<RenewalResponse> {
    let question = wire::encode(renewal).ok()?;
    let answer = links.ask(leader, Service::Lease, question.into(), deadline).await;
    wire::decode(&answer.ok()?).ok()
}
