//! A node's side of a limit whose units are known only afterwards: what it has spent, and the owner has not confirmed. Pure.

use super::identity::Identity;
use super::wire::{Answer, Question, Spend};

#[derive(Debug)]
pub(super) struct Debt {
    identity: Identity,
    /// The report without an answer. It is repeated unchanged, because the owner may have counted it.
    sent: Option<Spend>,
    unsent_units: u64,
}

impl Debt {
    pub fn new(identity: Identity) -> Self {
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
    pub fn question(&mut self) -> Question {
        if self.sent.is_none() && self.unsent_units > 0 {
            self.sent = Some(Spend {
                borrower: self.identity.borrower,
                number: self.identity.next_number(),
                units: std::mem::take(&mut self.unsent_units),
            });
        }
        self.sent.map_or(Question::Renewal, Question::Spend)
    }

    pub fn answered(&mut self, spend: &Spend, answer: Answer) {
        if matches!(answer, Answer::Renewal { .. }) {
            self.sent.take_if(|sent| sent == spend);
        }
    }
}
