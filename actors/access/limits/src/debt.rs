//! A node's side of a limit whose units are known only afterwards: what it has spent, and the owner has not confirmed. Pure.

use super::identity::BorrowerIdentity;
use super::wire::{OwnerRequest, OwnerResponse, SpendRequest};

#[derive(Debug)]
pub(super) struct UnreportedUsage {
    identity: BorrowerIdentity,
    /// The report without an answer. It is repeated unchanged, because the owner may have counted it.
    sent: Option<SpendRequest>,
    unsent_units: u64,
}

impl UnreportedUsage {
    pub fn new(identity: BorrowerIdentity) -> Self {
        Self {
            identity,
            sent: None,
            unsent_units: 0,
        }
    }

    pub fn add(&mut self, units: u64) {
        self.unsent_units = self.unsent_units.saturating_add(units);
    }

    pub fn is_paid(&self) -> bool {
        self.sent.is_none() && self.unsent_units == 0
    }

    /// The next report; without one, the question of how much counts.
    pub fn question(&mut self) -> OwnerRequest {
        if self.sent.is_none() && self.unsent_units > 0 {
            self.sent = Some(SpendRequest {
                borrower: self.identity.borrower,
                number: self.identity.next_number(),
                units: std::mem::take(&mut self.unsent_units),
            });
        }
        self.sent.map_or(OwnerRequest::Renewal, OwnerRequest::Spend)
    }

    pub fn answered(&mut self, spend: &SpendRequest, answer: OwnerResponse) {
        if matches!(answer, OwnerResponse::Renewal { .. }) {
            self.sent.take_if(|sent| sent == spend);
        }
    }
}
