//! The owner of a count: lends units and places, and recalls unused ones.
//!
//! What is lent for a minute and longer is written to the replicated store before it is lent, with the version of the record
//! as a guard: so a former owner cannot lend beside the next one, whatever it still has in hand. What is lent for a second,
//! and places for running calls, are in memory only. A new owner does not know of them, and waits until they have ended.

use troupe_cluster::ActorLocation;
use troupe_protocol::cluster::{Address, EntityKind};
use troupe_protocol::id::NodeId;
use troupe_runtime::Deadline;
use troupe_runtime::clock;
use troupe_store::replicated::RecordVersion;
use troupe_store::{RecordBatch, WriteError};

use crate::clock::now_ms;
use crate::context::LimitsContext;
use crate::definition::Quantity;
use crate::ledger::{QuotaLedger, QuotaTerms};
use crate::places::{ConcurrencySlots, HELD_MS};
use crate::wire::{
    LeaseRequest, OwnerRequest, OwnerResponse, SlotRequest, SpendRequest, UsageRequest, UsageResponse,
};

/// When to ask again if another node has become the owner.
const MOVED_MS: u64 = 50;
/// How often a write is tried again when another owner has written.
const ATTEMPTS_MAX: usize = 4;
/// Others are asked to give back not more often than this, as part of the period, and in milliseconds.
const RECALL_PART: u64 = 100;
const RECALL_MS_MIN: u64 = 100;
const RECALL_MS_MAX: u64 = 5_000;

/// A count as its owner has it.
#[derive(Default)]
pub(super) struct OwnedCount {
    state: CountState,
    recalled_at: u64,
}

#[derive(Default)]
enum CountState {
    /// To be read from the store, or asked of the others.
    #[default]
    Unknown,
    Recorded {
        ledger: QuotaLedger,
        /// Of the record that says the same; nothing if there is none.
        version: Option<RecordVersion>,
    },
    InMemory(QuotaLedger),
    Places(ConcurrencySlots),
}

impl OwnedCount {
    pub fn is_idle(&self, now: u64) -> bool {
        match &self.state {
            CountState::Unknown => true,
            CountState::Recorded { ledger, .. } | CountState::InMemory(ledger) => ledger.is_over(now),
            CountState::Places(places) => places.is_empty(now),
        }
    }
}

/// The owner, with a question in hand.
pub(super) struct CountOwner<'a> {
    pub limits: &'a LimitsContext,
    pub key: &'a str,
    /// When the owners of addresses last changed.
    pub changed_at: u64,
    pub deadline: Deadline,
}

impl CountOwner<'_> {
    pub async fn answer(
        &self,
        count: &mut OwnedCount,
        quantity: Quantity,
        question: &OwnerRequest,
    ) -> Result<OwnerResponse, WriteError> {
        match (question, quantity) {
            (OwnerRequest::Borrow(request), Quantity::Within(terms)) if terms.is_recorded() => {
                self.lend_recorded(count, terms, request).await
            }
            (OwnerRequest::Spend(spend), Quantity::Within(terms)) if terms.is_paid_afterwards() => {
                self.count_spent(count, terms, spend).await
            }
            (OwnerRequest::Borrow(request), Quantity::Within(terms)) => {
                Ok(self.if_owner(self.lend(count, terms, request).await))
            }
            (OwnerRequest::Hold(hold), Quantity::AtOnce { max }) => {
                Ok(self.if_owner(self.give_places(count, max, hold).await))
            }
            (OwnerRequest::Renewal, quantity) => self.in_use(count, quantity).await,
            // The definition of the limit has changed, and not all nodes apply the new one yet.
            _ => Ok(OwnerResponse::UnknownLimit),
        }
    }

    /// Lends nothing if another node has become the owner while this one asked the others.
    fn if_owner(&self, answer: OwnerResponse) -> OwnerResponse {
        let address = Address::new(EntityKind::Limit, self.key);
        match self.limits.cluster.locate(&address) {
            ActorLocation::Here(_) => answer,
            _ => OwnerResponse::Refused {
                retry_after_ms: MOVED_MS,
            },
        }
    }

    async fn lend_recorded(
        &self,
        count: &mut OwnedCount,
        terms: QuotaTerms,
        request: &LeaseRequest,
    ) -> Result<OwnerResponse, WriteError> {
        let mut attempts = 1;
        loop {
            // `count.kept` changes only after the write, because the request may be cancelled at any moment.
            let (mut ledger, version) = self.recorded(&count.state, terms).await?;
            ledger.terms = terms; // the limit may have been raised
            let mut answer = ledger.borrow(now_ms(), request);
            if is_short(answer, request.units) && may_recall(&mut count.recalled_at, terms.period_ms) {
                let others = ledger.other_borrowers(request.borrower.node);
                self.recall_units(&mut ledger, others).await;
                answer = ledger.borrow(now_ms(), request);
                if terms.recalls_always() && matches!(answer, OwnerResponse::Lent { .. }) {
                    // The next call may need what this recall left at other nodes, or what was lent since.
                    count.recalled_at = 0;
                }
            }
            let version = if !request.must_be_recorded(answer) {
                version
            } else {
                match self.write(&ledger, version).await {
                    Ok(version) => Some(version),
                    Err(error) => {
                        count.state = CountState::Unknown;
                        if matches!(error, WriteError::Conflict(_)) && attempts < ATTEMPTS_MAX {
                            attempts += 1;
                            continue;
                        }
                        return Err(error);
                    }
                }
            };
            count.state = CountState::Recorded { ledger, version };
            return Ok(answer);
        }
    }

    /// After a failed write, the node that has spent the units reports them again.
    async fn count_spent(
        &self,
        count: &mut OwnedCount,
        terms: QuotaTerms,
        spend: &SpendRequest,
    ) -> Result<OwnerResponse, WriteError> {
        // The count is unknown until the write has ended, because the request may be cancelled at any moment.
        let (mut ledger, version) = self.recorded(&std::mem::take(&mut count.state), terms).await?;
        ledger.terms = terms;
        ledger.spend(now_ms(), spend);
        let version = Some(self.write(&ledger, version).await?);
        let answer = ledger.renewal(now_ms());
        count.state = CountState::Recorded { ledger, version };
        Ok(answer)
    }

    async fn lend(&self, count: &mut OwnedCount, terms: QuotaTerms, request: &LeaseRequest) -> OwnerResponse {
        if !matches!(&count.state, CountState::InMemory(ledger) if ledger.terms.continues(terms)) {
            count.state = CountState::InMemory(self.unknown(terms));
        }
        let OwnedCount { state, recalled_at } = count;
        let CountState::InMemory(ledger) = state else {
            return OwnerResponse::UnknownLimit;
        };
        ledger.terms = terms;
        let answer = ledger.borrow(now_ms(), request);
        if !is_short(answer, request.units) || !may_recall(recalled_at, terms.period_ms) {
            return answer;
        }
        let others = ledger.other_borrowers(request.borrower.node);
        self.recall_units(ledger, others).await;
        ledger.borrow(now_ms(), request)
    }

    async fn recall_units(&self, ledger: &mut QuotaLedger, nodes: Vec<NodeId>) {
        for told in self.recall(nodes).await.0 {
            if let UsageResponse::Loans { borrower, closed } = told {
                ledger.close(now_ms(), borrower, &closed);
            }
        }
    }

    /// How much counts at the moment. All nodes first give back what they do not use.
    async fn in_use(&self, count: &mut OwnedCount, quantity: Quantity) -> Result<OwnerResponse, WriteError> {
        Ok(match quantity {
            Quantity::Within(terms) if terms.is_recorded() => {
                let (mut ledger, version) = self.recorded(&count.state, terms).await?;
                if !terms.is_paid_afterwards() {
                    let borrowers = ledger.borrowers();
                    self.recall_units(&mut ledger, borrowers).await;
                }
                ledger.terms = terms;
                let answer = ledger.renewal(now_ms());
                count.state = CountState::Recorded { ledger, version };
                answer
            }
            // The period is over before the answer arrives.
            Quantity::Within(_) => OwnerResponse::UnknownLimit,
            Quantity::AtOnce { .. } => {
                let mut nodes = self.limits.others();
                nodes.push(self.limits.cluster.node_id());
                let mut running = 0;
                for told in self.recall(nodes).await.0 {
                    let UsageResponse::Places(hold) = told else {
                        continue;
                    };
                    running += hold.places;
                    if let CountState::Places(places) = &mut count.state {
                        places.note(now_ms(), &hold);
                    }
                }
                OwnerResponse::InUse { units: running }
            }
        })
    }

    /// The ledger in memory, or else the recorded one.
    async fn recorded(
        &self,
        state: &CountState,
        terms: QuotaTerms,
    ) -> Result<(QuotaLedger, Option<RecordVersion>), WriteError> {
        match state {
            CountState::Recorded { ledger, version } if ledger.terms.continues(terms) => {
                Ok((ledger.clone(), *version))
            }
            _ => self.read(terms).await,
        }
    }

    /// The record of the former owner.
    async fn read(&self, terms: QuotaTerms) -> Result<(QuotaLedger, Option<RecordVersion>), WriteError> {
        let Some(found) = self.limits.trees.leases.get_versioned(self.key)? else {
            return Ok((QuotaLedger::new(terms), None));
        };
        let record = found.value;
        let age_ms = self.limits.age_ms(self.key, &record, self.deadline).await;
        let ledger = QuotaLedger::restore(terms, &record, age_ms, now_ms());
        Ok((ledger, Some(found.version)))
    }

    /// A ledger of which it is not known what a former owner has lent.
    fn unknown(&self, terms: QuotaTerms) -> QuotaLedger {
        let until = if self.limits.others().is_empty() {
            // This node may have been started again within the period.
            self.limits.started_at + terms.period_ms
        } else {
            self.changed_at + terms.forgotten_after_ms()
        };
        QuotaLedger::all_spent_until(terms, until, now_ms())
    }

    async fn write(
        &self,
        ledger: &QuotaLedger,
        version: Option<RecordVersion>,
    ) -> Result<RecordVersion, WriteError> {
        let leases = &self.limits.trees.leases;
        let at = clock::now();
        let record = ledger.record(now_ms(), fastrand::u64(..), at);
        let mut batch = RecordBatch::default();
        leases.guard_into(&mut batch, self.key, version);
        leases.put_into(&mut batch, self.key, &record)?;
        let store = &self.limits.trees.store;
        store.write_records(batch, self.deadline).await?;
        let written = leases.version_of(self.key, &record);
        written.ok_or(WriteError::OutcomeUnknown)
    }

    async fn give_places(&self, count: &mut OwnedCount, max: u64, hold: &SlotRequest) -> OwnerResponse {
        if !matches!(count.state, CountState::Places(_)) {
            count.state = CountState::Places(self.find_places(max, hold).await);
        }
        let OwnedCount { state, recalled_at } = count;
        let CountState::Places(places) = state else {
            return OwnerResponse::UnknownLimit;
        };
        places.max = max;
        let answer = places.hold(now_ms(), hold);
        if !is_short(answer, hold.more) || !may_recall(recalled_at, 0) {
            return answer;
        }
        let others = places.other_holders(hold.borrower.node);
        for told in self.recall(others).await.0 {
            if let UsageResponse::Places(hold) = told {
                places.note(now_ms(), &hold);
            }
        }
        places.give(now_ms(), hold)
    }

    /// Asks all nodes how many places they use. Where one does not answer, nothing new is given away until its places have
    /// ended.
    async fn find_places(&self, max: u64, hold: &SlotRequest) -> ConcurrencySlots {
        let mut nodes = self.limits.others();
        nodes.push(self.limits.cluster.node_id());
        nodes.retain(|node| *node != hold.borrower.node); // it says so itself
        let (told, is_complete) = self.recall(nodes).await;
        let unknown_until = if is_complete { 0 } else { self.changed_at + HELD_MS };
        let mut places = ConcurrencySlots::new(max, unknown_until);
        for told in told {
            if let UsageResponse::Places(hold) = told {
                places.note(now_ms(), &hold);
            }
        }
        places
    }

    /// Asks nodes to give back what they do not use; and whether all have answered.
    async fn recall(&self, nodes: Vec<NodeId>) -> (Vec<UsageResponse>, bool) {
        let request = UsageRequest::GiveBack {
            key: self.key.to_owned(),
        };
        self.limits.inquire(nodes, &request, self.deadline).await
    }
}

/// Whether needed units were refused.
fn is_short(answer: OwnerResponse, needed: u64) -> bool {
    needed > 0 && !matches!(answer, OwnerResponse::Lent { .. })
}

/// Whether unused units may be recalled again.
fn may_recall(recalled_at: &mut u64, period_ms: u64) -> bool {
    let pause_ms = (period_ms / RECALL_PART).clamp(RECALL_MS_MIN, RECALL_MS_MAX);
    let now = now_ms();
    let may = now >= *recalled_at + pause_ms;
    if may {
        *recalled_at = now;
    }
    may
}
