//! Events of the model, and how nodes react.

use super::*;

/// A scheduled event. Times are in milliseconds.
pub(super) enum Event {
    Renew(usize),
    /// A node learns of a new leader, and renews at once.
    LearnsLeader(usize),
    Asked {
        at: usize,
        from: usize,
        renewal: RenewalRequest,
        asked_ms: u64,
    },
    Answered {
        at: usize,
        asked_ms: u64,
        verdict: RenewalResponse,
    },
    Cleared {
        at: usize,
        epoch: Epoch,
    },
    /// The leader's round reaches the voters, which may no longer follow it.
    RoundReached {
        at: usize,
        term: u64,
        sent_ms: u64,
    },
    RoundDone {
        at: usize,
        term: u64,
        confirmed: Option<Instant>,
    },
    Apply {
        at: usize,
        epoch: usize,
    },
    Elected {
        at: usize,
        term: u64,
    },
    AskedForSilence {
        at: usize,
        leader: usize,
        term: u64,
    },
    ToldSilence {
        at: usize,
        from: usize,
        term: u64,
        silence: Duration,
    },
    Deposed {
        at: usize,
        term: u64,
    },
    Settled {
        at: usize,
        settling: u64,
        view: Arc<OwnershipView>,
        held: bool,
    },
}

impl Event {
    /// The node to which it happens.
    pub(super) fn node(&self) -> usize {
        match self {
            Self::Renew(at)
            | Self::LearnsLeader(at)
            | Self::Asked { at, .. }
            | Self::Answered { at, .. }
            | Self::Cleared { at, .. }
            | Self::RoundReached { at, .. }
            | Self::RoundDone { at, .. }
            | Self::Apply { at, .. }
            | Self::Elected { at, .. }
            | Self::AskedForSilence { at, .. }
            | Self::ToldSilence { at, .. }
            | Self::Deposed { at, .. }
            | Self::Settled { at, .. } => *at,
        }
    }
}

impl World {
    pub(super) fn happen(&mut self, event: Event) {
        let now = self.instant(self.now);
        match event {
            Event::Renew(at) => {
                let every = self.timing.renew_every.as_millis() as u64;
                self.after(every, every, Event::Renew(at));
                self.renew(at);
            }
            Event::LearnsLeader(at) => self.renew(at),
            Event::Asked {
                at,
                from,
                renewal,
                asked_ms,
            } => {
                let effects = self.nodes[at]
                    .turn
                    .as_mut()
                    .map(|(_, grantor)| grantor.asked(id(from), renewal, (from, asked_ms), now));
                self.perform(at, effects.unwrap_or_default());
            }
            Event::Answered {
                at,
                asked_ms,
                verdict: RenewalResponse::Granted { lasts_us, cleared },
            } => {
                let until = self.instant(asked_ms) + Duration::from_micros(lasts_us);
                let holder = &mut self.nodes[at].holder;
                let is_new = holder.granted(until, now);
                let has_cleared = holder.clear(cleared);
                if is_new || has_cleared {
                    self.settle(at);
                }
            }
            Event::Answered { .. } => {}
            Event::Cleared { at, epoch } => {
                if self.nodes[at].holder.clear(epoch) {
                    self.settle(at);
                }
            }
            Event::RoundReached { at, term, sent_ms } => {
                let leads = self.nodes[at].voter.term == term;
                let confirmed = leads && self.follow(at, term, sent_ms);
                let confirmed = confirmed.then(|| self.instant(sent_ms));
                self.after(0, self.delay_ms_max, Event::RoundDone { at, term, confirmed });
            }
            Event::RoundDone { at, term, confirmed } => {
                let node = &mut self.nodes[at];
                let start = self.start;
                let turn = node.turn.as_mut().filter(|(turn, _)| *turn == term);
                if let Some(sent_at) = confirmed
                    && turn.is_some()
                {
                    let sent_ms = sent_at.duration_since(start).as_millis() as u64;
                    node.own_round_at = node.own_round_at.max(sent_ms);
                }
                let effects = turn.map(|(_, grantor)| grantor.round_done(confirmed, now));
                self.perform(at, effects.unwrap_or_default());
            }
            Event::Apply { at, epoch } => self.apply(at, epoch),
            Event::Elected { at, term } if term == self.nodes[at].voter.term => {
                self.apply(at, self.memberships.len());
                let applied = self.memberships.last().unwrap();
                let begin = TurnBegin {
                    elected_at: now,
                    after_silence: true,
                    own_round_at: self.instant(self.nodes[at].own_round_at),
                };
                let grantor = LeaseGrantor::new(self.timing, begin, applied);
                self.nodes[at].turn = Some((term, grantor));
                self.ask_voters(at, term);
                for node in 0..NODES {
                    self.after(0, self.delay_ms_max, Event::LearnsLeader(node));
                }
            }
            Event::Elected { .. } => {}
            Event::AskedForSilence { at, leader, term } => self.tell_silence(at, leader, term),
            Event::ToldSilence {
                at,
                from,
                term,
                silence,
            } => self.told_silence(at, from, term, silence),
            Event::Deposed { at, term } => {
                let node = &mut self.nodes[at];
                node.turn = node.turn.take().filter(|(turn, _)| *turn != term);
            }
            Event::Settled {
                at,
                settling,
                view,
                held,
            } if settling == self.nodes[at].settling => {
                let node = &mut self.nodes[at];
                let is_owned =
                    |key: &usize| matches!(view.locate(&address(*key), held), ActorLocation::Here(_));
                node.acting.retain(is_owned);
                node.holder.has_settled(view.epoch(), view.lapses);
            }
            Event::Settled { .. } => {}
        }
    }
}
