//! This node's term as leader, in which it grants leases.

use std::sync::Arc;

use bytes::Bytes;
use tokio::time::Instant;
use troupe_protocol::cluster::Epoch;
use troupe_protocol::wire;

use super::{CONFIRM_TIMEOUT, EARLY_MAX, LeaseActor, LeaseRequest};
use crate::handle::ClusterHandle;
use crate::lease::grantor::{GrantorEffect, LeaseGrantor, TurnBegin};
use crate::lease::messages::LeaseMessage;
use crate::lease::wire::{LeaseNotice, RenewalResponse};
use crate::lease::witness;
use crate::link::Service;
use crate::log::Term;
use troupe_runtime::{Context, Deadline, Reply};

impl LeaseActor {
    pub(super) fn asked(&mut self, asked: LeaseRequest, now: Instant, ctx: &Context<Self>) {
        let leader = self.leader.map(|(leader, _)| leader);
        let LeaseRequest { node, renewal, reply } = asked;
        if let Some((_, grantor)) = self.grantor.as_mut() {
            let effects = grantor.asked(node, renewal, reply, now);
            self.perform(effects, ctx);
        } else if leader == Some(self.parts.shared.node_id) && self.early.len() < EARLY_MAX {
            self.early.push(LeaseRequest { node, renewal, reply });
        } else {
            reply.send(RenewalResponse::NotLeader(leader));
        }
    }

    /// Starts granting leases once all entries that were committed before this term are applied.
    pub(super) fn catch_up(&self, term: Term, elected_at: Instant, ctx: &Context<Self>) {
        let log = self.parts.log.clone();
        let own = self.own.clone();
        ctx.spawn("catch up", async move {
            while log.leader().borrow().is_some_and(|(_, current)| current == term) {
                if log.linearize(Deadline::within(CONFIRM_TIMEOUT)).await.is_ok() {
                    own.tell_surely(|| LeaseMessage::CaughtUp { term, elected_at })
                        .await;
                    break;
                }
            }
        });
    }

    pub(super) fn caught_up(&mut self, term: Term, elected_at: Instant, ctx: &Context<Self>) {
        let is_still_leader = self.leader == Some((self.parts.shared.node_id, term));
        if !is_still_leader || self.grantor.is_some() {
            return;
        }
        let applied = Arc::clone(&self.parts.log.membership().borrow());
        let begin = TurnBegin {
            elected_at,
            after_silence: self.parts.log.elected_after_silence(term),
            own_round_at: *self.parts.own_round_at.lock(),
        };
        let mut grantor = LeaseGrantor::new(self.parts.timing, begin, &applied);
        let now = Instant::now();
        let effects = grantor.tick(now);
        self.grantor = Some((term, grantor));
        self.perform(effects, ctx);
        for early in std::mem::take(&mut self.early) {
            self.asked(early, now, ctx);
        }
        self.renew(now, ctx);
        self.ask_voters(term, ctx);
    }

    /// Asks the voters when they last heard from an earlier leader. Without their answers, this leader only
    /// waits longer for its predecessors' leases to expire.
    fn ask_voters(&self, term: Term, ctx: &Context<Self>) {
        let cluster = ClusterHandle::from(Arc::clone(&self.parts.shared));
        let log = self.parts.log.clone();
        let own = self.own.clone();
        ctx.spawn("ask the voters", async move {
            if let Some(last_round_at) = witness::ask_voters(cluster, log, term).await {
                own.tell(LeaseMessage::Witnessed { term, last_round_at });
            }
        });
    }

    pub(super) fn perform(
        &mut self,
        effects: Vec<GrantorEffect<Reply<RenewalResponse>>>,
        ctx: &Context<Self>,
    ) {
        for effect in effects {
            match effect {
                GrantorEffect::StartRound { is_urgent } => self.start_round(is_urgent, ctx),
                GrantorEffect::Answer(reply, verdict) => reply.send(verdict),
                GrantorEffect::Announce(epoch) => self.announce(epoch),
            }
        }
    }

    fn start_round(&self, is_urgent: bool, ctx: &Context<Self>) {
        let Some((term, _)) = self.grantor else { return };
        let log = self.parts.log.clone();
        let own = self.own.clone();
        ctx.spawn("confirm leadership", async move {
            let deadline = Deadline::within(CONFIRM_TIMEOUT);
            let confirmed = if is_urgent {
                log.confirm_leadership_now(deadline).await
            } else {
                log.confirm_leadership(deadline).await
            };
            let confirmed = confirmed.ok().filter(|confirmed| confirmed.term == term);
            let confirmed = confirmed.map(|confirmed| confirmed.sent_at);
            own.tell_surely(|| LeaseMessage::RoundDone { term, confirmed })
                .await;
        });
    }

    fn announce(&mut self, epoch: Epoch) {
        if self.holder.clear(epoch) {
            self.publish();
        }
        let Ok(notice) = wire::encode(&LeaseNotice::Cleared(epoch)) else {
            return;
        };
        let notice = Bytes::from(notice);
        let membership = Arc::clone(&self.parts.shared.view.load().membership);
        let others = membership
            .members
            .keys()
            .filter(|member| **member != self.parts.shared.node_id);
        for member in others {
            // A lost notice is repeated with the next renewal.
            let _ = self.parts.links.tell(*member, Service::Lease, notice.clone());
        }
    }
}
